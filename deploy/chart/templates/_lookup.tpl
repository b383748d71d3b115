{{/*
The objects of this release in Kubernetes, as JSON. A missing object is empty. This is the only file that reads them.

"connected" is false for tools that only render. They get an empty result for a list, while Kubernetes returns a list
object even if it has no items.
*/}}
{{- define "etcd.lookup" -}}
{{- $name := .Release.Name }}
{{- $namespace := .Release.Namespace }}
{{- $pods := list }}
{{- $statefulSet := lookup "apps/v1" "StatefulSet" $namespace $name }}
{{- range until (dig "spec" "replicas" 0 $statefulSet | int) }}
{{- $pods = append $pods (lookup "v1" "Pod" $namespace (printf "%s-%d" $name .)) }}
{{- end }}
{{- dict
  "connected" (not (empty (lookup "apps/v1" "StatefulSet" $namespace "")))
  "statefulSet" $statefulSet
  "pods" $pods
  "job" (lookup "batch/v1" "Job" $namespace (printf "%s-wait" $name))
  "founded" (lookup "v1" "ConfigMap" $namespace (printf "%s-founded" $name))
  | toJson }}
{{- end }}
