{{- $v := .Values }}
{{- if and (or $v.saslSecret $v.external.type) (not $v.tlsSecret) }}
  {{- fail "saslSecret and external need tlsSecret" }}
{{- end }}
{{- $voters := list }}
{{- $servers := list }}
{{- $peers := list }}
{{- range $role := list "controller" "broker" }}
  {{- $name := printf "%s-%s" $.Release.Name $role }}
  {{- range until (index $v (print $role "s") "replicas" | int) }}
    {{- $host := printf "%s-%d.%s%s" $name . $name (include "craft.domain" $) }}
    {{- $peers = printf "%s://%s:9404" (include "craft.scheme" $) $host | append $peers }}
    {{- if eq $role "controller" }}
      {{- $voters = printf "300%d@%s:9093" . $host | append $voters }}
      {{- $servers = printf "%s:9093" $host | append $servers }}
    {{- end }}
  {{- end }}
{{- end }}
{{- $protocol := include "craft.protocol" . }}
{{- with (lookup "v1" "ConfigMap" .Release.Namespace .Release.Name).data }}
  {{- if or (ne .cluster $v.clusterId) (ne .voters (join "," $voters)) (ne (.protocol | default "PLAINTEXT") $protocol) }}
    {{- fail "clusterId, controllers.replicas and the use of TLS and SASL cannot change in an existing cluster" }}
  {{- end }}
{{- end -}}
# Pods read these when they start, so a change of the number of brokers restarts none.
apiVersion: v1
kind: ConfigMap
metadata: {name: {{ .Release.Name }}}
data:
  # One for each cluster: craft format --new-id
  cluster: {{ required "clusterId is required: `craft format --new-id` prints one" $v.clusterId | quote }}
  protocol: {{ $protocol }}
  voters: {{ join "," $voters }}
  servers: {{ join "," $servers }}
  # Every controller and broker. A quorum is founded only if all of them report an empty volume.
  peers: {{ join "," $peers }}
