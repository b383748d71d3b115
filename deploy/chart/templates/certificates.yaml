{{- /* All members share one certificate for each port. Its names are wildcards, so it does not depend on the size. */}}
{{- $name := .Release.Name }}
{{- $service := printf "%s.svc" .Release.Namespace }}
{{- $domain := printf "%s.%s" $service .Values.clusterDomain }}
{{- range $port := list "client" "peer" }}
{{- with (get $.Values.tls $port).issuerRef }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}-{{ $port }}
  labels: {{ include "etcd.labels" $ }}
spec:
  secretName: {{ include "etcd.secret" (list $ $port) | quote }}
  issuerRef: {{- toYaml . | nindent 4 }}
  privateKey: {algorithm: ECDSA, rotationPolicy: Always}
  usages: [digital signature, server auth, client auth]
  dnsNames:
    - "*.{{ $name }}-peers"
    - "*.{{ $name }}-peers.{{ $domain }}"
    {{- if eq $port "client" }}
    - "*.{{ $name }}-peers.{{ $service }}"
    - {{ $name }}
    - {{ $name }}.{{ $.Release.Namespace }}
    - {{ $name }}.{{ $service }}
    - {{ $name }}.{{ $domain }}
  # For `kubectl exec` and `kubectl port-forward`.
  ipAddresses: [127.0.0.1]
    {{- end }}
{{- end }}
{{- end }}
