{{- /*
The bar against a second founding. It must not exist before the first one is complete, so Helm creates it after the Job
has succeeded. As a hook, it outlives the release like the volumes. Helm deletes a hook before it creates it again, so it is
only rendered while it is missing. Other tools get a plain object as soon as runningSize is set.
*/}}
{{- $running := include "etcd.running" . | fromJson }}
{{- if ternary (not $running.founded) $running.founded $running.connected -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}-founded
  labels: {{ include "etcd.labels" . }}
  {{- if $running.connected }}
  annotations:
    helm.sh/hook: post-install,post-upgrade
    helm.sh/hook-weight: "1"
  {{- end }}
data:
  initial-cluster-state: existing
{{- end }}
