{{- define "craft.tls" }}
{{- if .Values.tlsSecret }}
config.providers=dir
config.providers.dir.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider
config.providers.dir.param.allowed.paths=/mnt/secrets
ssl.keystore.type=PEM
ssl.keystore.key=${dir:/mnt/secrets/tls:tls.key}
ssl.keystore.certificate.chain=${dir:/mnt/secrets/tls:tls.crt}
ssl.truststore.type=PEM
ssl.truststore.location=/mnt/secrets/tls/ca.crt
{{- end }}
{{- end }}

{{/* For the hooks, and for commands in a pod. */}}
{{- define "craft.adminProperties" -}}
security.protocol={{ include "craft.protocol" . }}
{{- include "craft.tls" . }}
{{- if .Values.saslSecret }}
sasl.mechanism=PLAIN
sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="${dir:/mnt/secrets/sasl:admin}";
{{- end }}
{{- end }}

{{/* Takes a role. */}}
{{- define "craft.serverProperties" -}}
{{- $v := .root.Values }}
{{- $protocol := include "craft.protocol" .root }}
{{- $ports := dict "CONTROLLER" 9093 }}
{{- if eq .name "broker" }}
  {{- $ports = empty $v.tlsSecret | ternary (dict "PLAINTEXT" 9092) (dict "CLIENT" 9092 "NODES" 9091) }}
  {{- if $v.external.type }}{{ $_ := set $ports "EXTERNAL" 9094 }}{{ end }}
{{- end }}
{{- $listeners := list }}
{{- range $name, $port := $ports }}{{ $listeners = printf "%s://:%d" $name $port | append $listeners }}{{ end }}
{{- $names := append (keys $ports) "CONTROLLER" | uniq | sortAlpha -}}
process.roles={{ .name }}
log.dirs=/var/lib/craft/data
listeners={{ join "," $listeners }}
listener.security.protocol.map={{ join (printf ":%s," $protocol) $names }}:{{ $protocol }}
controller.listener.names=CONTROLLER
craft.http.listener={{ include "craft.scheme" .root }}://:9404
{{- if and $v.tlsSecret (eq .name "broker") }}
inter.broker.listener.name=NODES
{{- end }}
{{- include "craft.tls" .root }}
{{- if $v.saslSecret }}
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:node;User:admin
sasl.mechanism.controller.protocol=PLAIN
sasl.mechanism.inter.broker.protocol=PLAIN
  {{- range $names }}
    {{- $ofNodes := has . (list "CONTROLLER" "NODES") }}
listener.name.{{ lower . }}.sasl.enabled.mechanisms=PLAIN{{ if not $ofNodes }},SCRAM-SHA-256,SCRAM-SHA-512{{ end }}
listener.name.{{ lower . }}.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required
    {{- if $ofNodes }} username="node" password="${dir:/mnt/secrets/sasl:node}" user_node="${dir:/mnt/secrets/sasl:node}"
    {{- end }} user_admin="${dir:/mnt/secrets/sasl:admin}";
  {{- end }}
{{- else if $v.tlsSecret }}
  {{- range $names }}
listener.name.{{ lower . }}.ssl.client.auth=required
  {{- end }}
listener.name.https.ssl.client.auth=requested
{{- end }}
{{- range list $v.settings .values.settings }}
  {{- range $name, $value := . }}
    {{- if has $name (list "node.id" "process.roles" "log.dir" "log.dirs" "metadata.log.dir" "listeners" "listener.security.protocol.map" "controller.listener.names" "advertised.listeners" "controller.quorum.voters" "controller.quorum.bootstrap.servers" "craft.console.hosts") }}
      {{- fail (printf "settings: the chart sets %s itself" $name) }}
    {{- else if or (kindIs "map" $value) (kindIs "slice" $value) }}
      {{- fail (printf "settings: %s must be a single value; with --set, escape the dots in its name" $name) }}
    {{- else if and $v.saslSecret (eq $name "super.users") }}
      {{- $value = printf "User:node;User:admin;%s" $value }}
    {{- end }}
    {{- /* A large number would otherwise be printed with an exponent. */}}
{{ $name }}={{ kindIs "string" $value | ternary $value (toJson $value) }}
  {{- end }}
{{- end }}
{{- end }}
