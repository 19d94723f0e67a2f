{{- if .Values.podMonitor }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
{{ include "craft.metadata" (list . .Release.Name) }}
spec:
  selector:
    matchExpressions: [{key: app, operator: In, values: [{{ .Release.Name }}-controller, {{ .Release.Name }}-broker]}]
  podMetricsEndpoints:
    - port: http
      scheme: {{ include "craft.scheme" . }}
      relabelings: # as the shipped alerts expect
        - {targetLabel: job, replacement: craft}
        - {targetLabel: cluster, replacement: "{{ .Release.Namespace }}/{{ .Release.Name }}"}
      {{- with .Values.metricsSecret }}
      authorization: {credentials: {name: {{ quote . }}, key: token}}
      {{- end }}
      {{- with .Values.tlsSecret }}
      tlsConfig:
        ca: {secret: {name: {{ $.Values.caSecret | default . | quote }}, key: ca.crt}}
        serverName: {{ $.Release.Name }}-broker.{{ $.Release.Namespace }}.svc
      {{- end }}
{{- end }}
