# The members read their size from a file, so a change restarts none of them.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}-size
  labels: {{ include "etcd.labels" . }}
data:
  cluster-size: {{ .Values.size | quote }}
