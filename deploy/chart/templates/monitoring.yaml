{{- $labels := merge (include "etcd.labels" . | fromYaml) .Values.monitoring.labels }}
{{- if .Values.monitoring.podMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ .Release.Name }}
  labels: {{- toYaml $labels | nindent 4 }}
spec:
  selector:
    matchLabels: {{ include "etcd.labels" . }}
  podMetricsEndpoints:
    - port: metrics
      # The alerts expect one job for each cluster, with "etcd" in its name.
      relabelings:
        - {action: replace, targetLabel: job, replacement: etcd/{{ .Release.Namespace }}/{{ .Release.Name }}}
{{- end }}
{{- with .Values.monitoring.rules }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $.Release.Name }}
  labels: {{- toYaml $labels | nindent 4 }}
spec: {{- . | nindent 2 }}
{{- end }}
