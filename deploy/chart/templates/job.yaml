{{- /*
Helm waits for this Job, and the Job waits until the cluster has its size. It stays as the record of that for the next
upgrade. It only reads the metrics ports, so it needs no certificate, no user and no access to Kubernetes.
*/}}
{{- if (include "etcd.running" . | fromJson).connected }}
{{- $name := .Release.Name -}}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-wait
  labels: {{ include "etcd.labels" . }}
  annotations:
    helm.sh/hook: post-install,post-upgrade,post-rollback
    helm.sh/hook-weight: "0"
    etcd-rs/revision: {{ .Release.Revision | quote }}
spec:
  activeDeadlineSeconds: 86400
  template:
    metadata:
      # With the label of the members, the Services would select this pod.
      labels: {app.kubernetes.io/name: {{ $name }}-wait}
    spec:
      {{- include "etcd.podSettings" . | nindent 6 }}
      restartPolicy: OnFailure
      containers:
        - name: wait
          image: {{ .Values.image | quote }}
          command: [etcdctl, endpoint, wait]
          args:
            - --voters={{ .Values.size }}
            {{- range until (int .Values.size) }}
            - --endpoints=http://{{ $name }}-{{ . }}.{{ $name }}-peers:2381
            {{- end }}
          resources:
            requests: {cpu: 10m, memory: 32Mi}
          {{- include "etcd.containerSettings" . | nindent 10 }}
{{- end }}
