{{/*
Fails if this change would stop a voter that the quorum needs.
Takes a dict: "root", "running" (see etcd.running), and the new "templateHash".
*/}}
{{- define "etcd.check" -}}
{{- $running := .running }}
{{- $name := .root.Release.Name }}
{{- $size := int .root.Values.size }}
{{- $replicas := int $running.replicas }}
{{- $voters := int $running.maxVoters }}
{{- $quorum := div $voters 2 | add1 }}

{{- if lt $size $quorum }}
  {{- if lt $replicas $voters }}
    {{- fail (printf "the cluster is still shrinking from %d to %d members: wait until the Job %s-wait is complete" $voters $replicas $name) }}
  {{- end }}
  {{- fail (printf "cannot shrink from %d to %d members: the quorum needs %d. The safe steps are 7 to 5, and 5 to 3" $voters $size $quorum) }}
{{- end }}

{{- if and $running.connected $replicas }}
  {{- if ne $running.peerTls (eq (include "etcd.scheme" (list .root "peer")) "https") }}
    {{- fail "cannot turn tls.peer on or off: the members know each other by their present URLs" }}
  {{- end }}

  {{- if lt $size $replicas }}
    {{- if $running.rolling }}
      {{- fail (printf "cannot shrink while pods are being restarted: wait for `kubectl rollout status statefulset/%s`" $name) }}
    {{- end }}
    {{- $remaining := without (slice $running.ready 0 $size) false | len }}
    {{- if lt $remaining $quorum }}
      {{- fail (printf "cannot shrink now: %d of the remaining pods are ready, and the quorum needs %d" $remaining $quorum) }}
    {{- end }}
  {{- end }}

  {{- if ne .templateHash $running.templateHash }}
    {{- if lt $size $replicas }}
      {{- fail "cannot shrink and change the pods at once, because a restart would cost the quorum: change only the size first" }}
    {{- else if lt $size $voters }}
      {{- fail (printf "cannot change the pods while the cluster shrinks from %d to %d members: wait until the Job %s-wait is complete" $voters $size $name) }}
    {{- end }}

    {{- /* A rollout begins with the last pod, and waits for each one. It ignores the pods that it has not reached. */}}
    {{- $down := list }}
    {{- range $ordinal, $isReady := $running.ready }}
      {{- if not $isReady }}
        {{- $down = append $down (printf "%s-%d" $name $ordinal) }}
      {{- else if and $down (ge (len $down) (div $size 2)) }}
        {{- fail (printf "cannot change the pods now: the quorum needs %s-%d, because these pods are not ready: %s" $name $ordinal (join ", " $down)) }}
      {{- end }}
    {{- end }}
  {{- end }}
{{- end }}
{{- end }}
