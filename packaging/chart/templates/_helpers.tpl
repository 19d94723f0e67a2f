{{/* With --reuse-values a release lacks the values that are newer than it, even their defaults.
     Templates must therefore work without them. */}}

{{/* Of every listener. */}}
{{- define "craft.protocol" -}}
{{ if .Values.saslSecret }}SASL_SSL{{ else if .Values.tlsSecret }}SSL{{ else }}PLAINTEXT{{ end }}
{{- end }}

{{- define "craft.scheme" -}}
{{ if .Values.tlsSecret }}https{{ else }}http{{ end }}
{{- end }}

{{/* What follows a Service's name. A wildcard certificate needs the long form. */}}
{{- define "craft.domain" -}}
{{ if .Values.tlsSecret }}.{{ .Release.Namespace }}.svc{{ end }}
{{- end }}

{{- define "craft.bootstrapServers" -}}
{{- $name := print .Release.Name "-broker" }}
{{- $servers := list }}
{{- range until (min 3 .Values.brokers.replicas | int) }}
  {{- $servers = printf "%s-%d.%s.%s.svc:9092" $name . $name $.Release.Namespace | append $servers }}
{{- end }}
{{- join "," $servers }}
{{- end }}

{{/* An object's metadata. Takes the root, the name, and optionally annotations. */}}
{{- define "craft.metadata" -}}
{{- $metadata := dict "name" (index . 1) }}
{{- with (first .).Values.labels }}{{ $_ := set $metadata "labels" . }}{{ end }}
{{- range slice . 2 | compact }}{{ $_ := set $metadata "annotations" . }}{{ end -}}
metadata:
  {{- toYaml $metadata | nindent 2 }}
{{- end }}

{{- define "craft.serviceAccount" -}}
{{ with .Values.serviceAccount }}{{ .name | default (.create | default false | ternary $.Release.Name "") }}{{ end }}
{{- end }}

{{- define "craft.podSecurity" -}}
automountServiceAccountToken: false
enableServiceLinks: false
{{- with .Values.imagePullSecrets }}
imagePullSecrets: {{ toJson . }}
{{- end }}
{{- $context := dict "runAsNonRoot" true "fsGroupChangePolicy" "OnRootMismatch" "seccompProfile" (dict "type" "RuntimeDefault") }}
{{- if not .Values.openshift }}
  {{- range list "runAsUser" "runAsGroup" "fsGroup" }}{{ $_ := set $context . 1000 }}{{ end }}
{{- end }}
{{- range $name, $value := .Values.podSecurityContext }}{{ $_ := set $context $name $value }}{{ end }}
securityContext:
  {{- toYaml $context | nindent 2 }}
{{- end }}

{{/* The rest take a role: a dict of "root", "name" and "values". */}}
{{- define "craft.placement" -}}
{{- with .values.nodeSelector }}
      nodeSelector: {{ toJson . }}
{{- end }}
{{- with .values.tolerations }}
      tolerations: {{ toJson . }}
{{- end }}
{{- with .values.priorityClassName }}
      priorityClassName: {{ quote . }}
{{- end }}
{{- end }}

{{- define "craft.spreading" -}}
{{- $own := dict "matchLabels" (dict "app" (printf "%s-%s" .root.Release.Name .name)) }}
{{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $own }}
{{- $apart := dict "preferredDuringSchedulingIgnoredDuringExecution" (list (dict "weight" 100 "podAffinityTerm" $term)) }}
{{- if eq (.values.antiAffinity | default "") "required" }}
  {{- $apart = dict "requiredDuringSchedulingIgnoredDuringExecution" (list $term) }}
{{- end }}
{{- $affinity := dict "podAntiAffinity" $apart }}
{{- range $name, $value := .values.affinity }}{{ $_ := set $affinity $name $value }}{{ end }}
{{- $constraints := .values.topologySpreadConstraints | default list }}
{{- if and .root.Values.racksFromZones (not $constraints) }}
  {{- $constraints = list (dict "maxSkew" 1 "topologyKey" "topology.kubernetes.io/zone" "whenUnsatisfiable" "DoNotSchedule" "labelSelector" $own) }}
{{- end -}}
affinity:
  {{- toYaml $affinity | nindent 2 }}
{{- with $constraints }}
topologySpreadConstraints: {{ toJson . }}
{{- end }}
{{- end }}

{{/* A role with "optional" gets volumes whose sources need not exist. */}}
{{- define "craft.volumes" -}}
{{- $v := .root.Values }}
{{- $optional := empty .optional | ternary "" ", optional: true" -}}
volumes:
  - {name: config, configMap: {name: {{ .root.Release.Name }}-{{ .name }}{{ $optional }}}}
  - {name: tmp, emptyDir: {}}
  {{- if $v.caSecret }}
  - name: tls
    projected:
      sources:
        - secret: {name: {{ quote $v.tlsSecret }}, items: [{key: tls.crt, path: tls.crt}, {key: tls.key, path: tls.key}]{{ $optional }}}
        - secret: {name: {{ quote $v.caSecret }}, items: [{key: ca.crt, path: ca.crt}]{{ $optional }}}
  {{- else if $v.tlsSecret }}
  - {name: tls, secret: {secretName: {{ quote $v.tlsSecret }}{{ $optional }}}}
  {{- end }}
  {{- with $v.saslSecret }}
  - {name: sasl, secret: {secretName: {{ quote . }}{{ $optional }}}}
  {{- end }}
{{- end }}

{{- define "craft.container" -}}
image: {{ .values.image | default .root.Values.image }}
{{- with .root.Values.imagePullPolicy }}
imagePullPolicy: {{ . }}
{{- end }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
volumeMounts:
  - {name: config, mountPath: /mnt/shared/config}
  - {name: tmp, mountPath: /tmp}
  {{- if .root.Values.tlsSecret }}
  - {name: tls, mountPath: /mnt/secrets/tls}
  {{- end }}
  {{- if .root.Values.saslSecret }}
  - {name: sasl, mountPath: /mnt/secrets/sasl}
  {{- end }}
{{- end }}
