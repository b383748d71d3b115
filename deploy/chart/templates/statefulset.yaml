{{- $running := include "etcd.running" . | fromJson }}
{{- $size := int .Values.size }}
{{- $template := include "etcd.pod" . }}
{{- /* Comments and the layout do not count, because they restart no pod. */}}
{{- $templateHash := fromYaml $template | toJson | sha256sum }}
{{- if and $running.connected .Values.runningSize }}
  {{- fail "runningSize is only for tools that cannot read from Kubernetes: remove it" }}
{{- end }}
{{- if not .Values.allowUnsafeChange }}
  {{- include "etcd.check" (dict "root" . "running" $running "templateHash" $templateHash) }}
{{- end -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
  labels: {{ include "etcd.labels" . }}
  {{- if $running.connected }}
  # For the checks of the next upgrade.
  annotations:
    etcd-rs/revision: {{ .Release.Revision | quote }}
    etcd-rs/max-voters: {{ max $size $running.maxVoters | quote }}
    etcd-rs/template-hash: {{ $templateHash | quote }}
  {{- end }}
spec:
  serviceName: {{ .Release.Name }}-peers
  # The same number as in the ConfigMap {{ .Release.Name }}-size.
  replicas: {{ $size }}
  # All pods must start in parallel, because a member of a new cluster waits for the others.
  podManagementPolicy: Parallel
  # A restarted pod has a new address, and name servers may return the old one for this long.
  minReadySeconds: 30
  {{- if and (not $running.connected) (lt $size (int $running.maxVoters)) }}
  # The quorum needs all remaining pods during a shrink. A changed template waits until runningSize is {{ $size }}.
  updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: {{ $size }}}}
  {{- else }}
  updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: 0}}
  {{- end }}
  selector:
    matchLabels: {{ include "etcd.labels" . }}
  template: {{- $template | nindent 4 }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.storage.size }}}
