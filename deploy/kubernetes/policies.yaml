# Generated from deploy/chart by `cargo xtask manifests`.
# Only members can connect to the peer port. Clients need the label etcd-client=true and must be in this namespace.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: etcd
  labels: {app.kubernetes.io/name: etcd}
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: etcd}
  policyTypes: [Ingress, Egress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: etcd}
      ports:
        - {port: 2379}
        - {port: 2380}
    - from:
        - podSelector:
            matchLabels:
              etcd-client: "true"
      ports:
        - {port: 2379}
    # Metrics and health checks, for Prometheus in all namespaces. This port does not serve keys.
    - from:
        - namespaceSelector: {}
      ports:
        - {port: 2381}
  egress:
    - to:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: etcd}
      ports:
        - {port: 2379}
        - {port: 2380}
    - ports:
        - {port: 53, protocol: UDP}
        - {port: 53, protocol: TCP}
---
# Allows maintenance to stop only one member at a time, so that the cluster keeps its majority.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: etcd
  labels: {app.kubernetes.io/name: etcd}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: etcd}
