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

{{- define "craft.podSecurity" -}}
automountServiceAccountToken: false
enableServiceLinks: false
{{- with .Values.imagePullSecrets }}
imagePullSecrets: {{ toJson . }}
{{- end }}
securityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- end }}

{{/* These three take a role: a dict of "root", "name" and "values". */}}
{{- define "craft.placement" -}}
{{- with .values.nodeSelector }}
      nodeSelector: {{ toJson . }}
{{- end }}
{{- with .values.tolerations }}
      tolerations: {{ toJson . }}
{{- end }}
{{- end }}

{{- define "craft.volumes" -}}
volumes:
  - {name: config, configMap: {name: {{ .root.Release.Name }}-{{ .name }}}}
  - {name: tmp, emptyDir: {}}
  {{- with .root.Values.tlsSecret }}
  - {name: tls, secret: {secretName: {{ quote . }}}}
  {{- end }}
  {{- with .root.Values.saslSecret }}
  - {name: sasl, secret: {secretName: {{ quote . }}}}
  {{- end }}
{{- end }}

{{- define "craft.container" -}}
image: {{ .root.Values.image }}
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
