{{/* The pod template. It must not depend on the size or on the state of the cluster, because a change restarts all members. */}}
{{- define "etcd.pod" -}}
{{- $name := .Release.Name }}
{{- $client := include "etcd.scheme" (list . "client") }}
{{- $peer := include "etcd.scheme" (list . "peer") -}}
metadata:
  labels: {{ include "etcd.labels" . }}
  annotations:
    prometheus.io/scrape: "true"
    prometheus.io/port: "2381"
spec:
  {{- include "etcd.podSettings" . | nindent 2 }}
  terminationGracePeriodSeconds: 30
  {{- with .Values.affinity }}
  affinity: {{- toYaml . | nindent 4 }}
  {{- end }}
  topologySpreadConstraints:
    - maxSkew: 1
      topologyKey: kubernetes.io/hostname
      whenUnsatisfiable: DoNotSchedule
      labelSelector:
        matchLabels: {{ include "etcd.labels" . }}
  containers:
    - name: etcd
      image: {{ .Values.image | quote }}
      env:
        - name: POD_NAME
          valueFrom: {fieldRef: {fieldPath: metadata.name}}
        - name: POD_NAMESPACE
          valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
        # This ConfigMap is created after the cluster has formed. Members that start later never found another one.
        - name: ETCD_INITIAL_CLUSTER_STATE
          valueFrom: {configMapKeyRef: {name: {{ $name }}-founded, key: initial-cluster-state, optional: true}}
        {{- if eq $client "https" }}
        # For `kubectl exec … etcdctl`.
        - {name: ETCDCTL_CACERT, value: /etc/etcd/client/ca.crt}
        - {name: ETCDCTL_CERT, value: /etc/etcd/client/tls.crt}
        - {name: ETCDCTL_KEY, value: /etc/etcd/client/tls.key}
        {{- end }}
      command: [etcd]
      args:
        - --name=$(POD_NAME)
        - --data-dir=/var/lib/etcd/data
        - --listen-peer-urls={{ $peer }}://0.0.0.0:2380
        - --listen-client-urls={{ $client }}://0.0.0.0:2379
        - --listen-metrics-urls=http://0.0.0.0:2381
        - --initial-advertise-peer-urls={{ $peer }}://$(POD_NAME).{{ $name }}-peers:2380
        - --advertise-client-urls={{ $client }}://$(POD_NAME).{{ $name }}-peers.$(POD_NAMESPACE).svc:2379
        - --discovery-srv={{ $name }}-peers.$(POD_NAMESPACE).svc.{{ .Values.clusterDomain }}.
        - --initial-cluster-token={{ $name }}.$(POD_NAMESPACE)
        - --cluster-size-file=/etc/etcd/size/cluster-size
        {{- if eq $client "https" }}
        - --client-cert-auth
        - --trusted-ca-file=/etc/etcd/client/ca.crt
        - --cert-file=/etc/etcd/client/tls.crt
        - --key-file=/etc/etcd/client/tls.key
        {{- end }}
        {{- if eq $peer "https" }}
        - --peer-client-cert-auth
        - --peer-trusted-ca-file=/etc/etcd/peer/ca.crt
        - --peer-cert-file=/etc/etcd/peer/tls.crt
        - --peer-key-file=/etc/etcd/peer/tls.key
        {{- end }}
        {{- range .Values.extraArgs }}
        - {{ toYaml . | indent 10 | trim }}
        {{- end }}
      ports:
        - {name: client, containerPort: 2379}
        - {name: peer, containerPort: 2380}
        - {name: metrics, containerPort: 2381}
      # A member does not respond while it opens or converts its database. It has 30 minutes for that.
      startupProbe:
        httpGet: {path: /livez, port: metrics}
        periodSeconds: 5
        failureThreshold: 360
      livenessProbe:
        httpGet: {path: /livez, port: metrics}
        periodSeconds: 10
        timeoutSeconds: 5
        failureThreshold: 6
      # Only a voter with a leader is ready, so a rollout waits until a new member votes.
      readinessProbe:
        httpGet: {path: /readyz, port: metrics}
        periodSeconds: 5
        timeoutSeconds: 5
      resources: {{- toYaml .Values.resources | nindent 8 }}
      {{- include "etcd.containerSettings" . | nindent 6 }}
      volumeMounts:
        - {name: data, mountPath: /var/lib/etcd}
        - {name: size, mountPath: /etc/etcd/size, readOnly: true}
        {{- range $port := list "client" "peer" }}
        {{- if include "etcd.secret" (list $ $port) }}
        - {name: {{ $port }}-tls, mountPath: /etc/etcd/{{ $port }}, readOnly: true}
        {{- end }}
        {{- end }}
  volumes:
    - name: size
      configMap: {name: {{ $name }}-size}
    {{- range $port := list "client" "peer" }}
    {{- with include "etcd.secret" (list $ $port) }}
    - name: {{ $port }}-tls
      # The mode is 0440.
      secret: {secretName: {{ quote . }}, defaultMode: 288}
    {{- end }}
    {{- end }}
{{- end }}

{{/* The settings that the pods of the members and of the Job share. */}}
{{- define "etcd.podSettings" -}}
# Otherwise, a Service named etcd sets variables such as ETCD_PORT, which etcd reads as flags.
enableServiceLinks: false
automountServiceAccountToken: false
securityContext:
  runAsNonRoot: true
  runAsUser: 2379
  runAsGroup: 2379
  fsGroup: 2379
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- range $key := list "imagePullSecrets" "nodeSelector" "tolerations" }}
{{- with get $.Values $key }}
{{ $key }}: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}
{{- end }}

{{- define "etcd.containerSettings" -}}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}
