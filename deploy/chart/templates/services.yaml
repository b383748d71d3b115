# For clients. It connects to a member that is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  labels: {{ include "etcd.labels" . }}
spec:
  selector: {{ include "etcd.labels" . }}
  ports:
    - {name: client, port: 2379}
---
# For members. It creates a DNS name for each pod, such as {{ .Release.Name }}-0.{{ .Release.Name }}-peers, and the SRV records in which they find
# each other. The records must exist before the pods are ready, because a member only becomes ready in a cluster.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-peers
  labels: {{ include "etcd.labels" . }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{ include "etcd.labels" . }}
  ports:
    - {name: client, port: 2379}
    - {name: {{ include "etcd.peerPortName" . }}, port: 2380}
    - {name: metrics, port: 2381}
