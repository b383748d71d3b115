{{/* The label of all objects and of the members. A StatefulSet cannot change its selector, so it must stay the only one. */}}
{{- define "etcd.labels" -}}
{app.kubernetes.io/name: {{ .Release.Name }}}
{{- end }}

{{/* The Secret of a port, or nothing if the port has no TLS. Takes a list: the root, and "client" or "peer". */}}
{{- define "etcd.secret" -}}
{{- $root := first . }}
{{- $port := last . }}
{{- with get $root.Values.tls $port }}
{{- if or .secretName .issuerRef }}{{ .secretName | default (printf "%s-%s-tls" $root.Release.Name $port) }}{{ end }}
{{- end }}
{{- end }}

{{/* The URL scheme of a port. Takes the same list. */}}
{{- define "etcd.scheme" -}}
{{ if include "etcd.secret" . }}https{{ else }}http{{ end }}
{{- end }}

{{/* The name of the peer port in the Service. Kubernetes derives the name of the SRV records from it. */}}
{{- define "etcd.peerPortName" -}}
etcd-server{{ if include "etcd.secret" (list . "peer") }}-ssl{{ end }}
{{- end }}
