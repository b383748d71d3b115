# Allows maintenance to stop only one member at a time, so that the cluster keeps its majority.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .Release.Name }}
  labels: {{ include "etcd.labels" . }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{ include "etcd.labels" . }}
{{- if .Values.networkPolicy }}
---
# Only members can connect to the peer port. Clients need the label {{ .Release.Name }}-client=true and must be in this namespace.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ .Release.Name }}
  labels: {{ include "etcd.labels" . }}
spec:
  podSelector:
    matchLabels: {{ include "etcd.labels" . }}
  policyTypes: [Ingress, Egress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {{ include "etcd.labels" . }}
      ports:
        - {port: 2379}
        - {port: 2380}
    - from:
        - podSelector:
            matchLabels:
              {{ .Release.Name }}-client: "true"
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
            matchLabels: {{ include "etcd.labels" . }}
      ports:
        - {port: 2379}
        - {port: 2380}
    - ports:
        - {port: 53, protocol: UDP}
        - {port: 53, protocol: TCP}
{{- end }}
