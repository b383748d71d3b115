{{/*
The state of the cluster before this change, as JSON:

  connected     whether Helm can read from Kubernetes
  founded       whether the ConfigMap exists that bars a second founding
  replicas      the number of pods; 0 before the installation
  maxVoters     the most voters that the cluster may have. It exceeds `replicas` until a shrink is complete
  ready         for each pod, whether it is ready
  rolling       whether Kubernetes has yet to restart pods for an earlier change
  templateHash  the hash of the pod template; empty if Helm has not written the StatefulSet
  peerTls       whether the peer port uses TLS
*/}}
{{- define "etcd.running" -}}
{{- $found := include "etcd.lookup" . | fromJson }}
{{- if not $found.connected }}
  {{- $size := int .Values.runningSize }}
  {{- dict "connected" false "founded" (gt $size 0) "replicas" $size "maxVoters" $size | toJson }}
{{- else }}
  {{- $set := $found.statefulSet }}
  {{- $annotations := dig "metadata" "annotations" dict $set }}
  {{- $replicas := dig "spec" "replicas" 0 $set | int }}

  {{- /* The Job of a revision succeeds when the cluster has the size of that revision. */}}
  {{- $maxVoters := max $replicas (get $annotations "etcd-rs/max-voters") }}
  {{- $jobRevision := dig "metadata" "annotations" "etcd-rs/revision" "" $found.job }}
  {{- if and (dig "status" "succeeded" 0 $found.job) (eq $jobRevision (get $annotations "etcd-rs/revision")) }}
    {{- $maxVoters = $replicas }}
  {{- end }}

  {{- $ready := list }}
  {{- range $pod := $found.pods }}
    {{- $isReady := false }}
    {{- range dig "status" "conditions" list $pod }}
      {{- if and (eq .type "Ready") (eq .status "True") }}{{ $isReady = true }}{{ end }}
    {{- end }}
    {{- $ready = append $ready (and $isReady (not (dig "metadata" "deletionTimestamp" "" $pod))) }}
  {{- end }}

  {{- $isSeen := ge (dig "status" "observedGeneration" 0 $set | int) (dig "metadata" "generation" 0 $set | int) }}
  {{- $isUpdated := ge (dig "status" "updatedReplicas" 0 $set | int) $replicas }}

  {{- dict
    "connected" true
    "founded" (not (empty $found.founded))
    "replicas" $replicas
    "maxVoters" $maxVoters
    "ready" $ready
    "rolling" (not (and $isSeen $isUpdated))
    "templateHash" (get $annotations "etcd-rs/template-hash")
    "peerTls" (dig "spec" "template" dict $set | toJson | contains "--listen-peer-urls=https:")
    | toJson }}
{{- end }}
{{- end }}
