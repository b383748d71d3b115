# Generated from deploy/chart by `cargo xtask manifests`.
# For clients. It connects to a member that is ready.
apiVersion: v1
kind: Service
metadata:
  name: etcd
  labels: {app.kubernetes.io/name: etcd}
spec:
  selector: {app.kubernetes.io/name: etcd}
  ports:
    - {name: client, port: 2379}
---
# For members. It creates a DNS name for each pod, such as etcd-0.etcd-peers, and the SRV records in which they find
# each other. The records must exist before the pods are ready, because a member only becomes ready in a cluster.
apiVersion: v1
kind: Service
metadata:
  name: etcd-peers
  labels: {app.kubernetes.io/name: etcd}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: etcd}
  ports:
    - {name: client, port: 2379}
    - {name: etcd-server, port: 2380}
    - {name: metrics, port: 2381}
