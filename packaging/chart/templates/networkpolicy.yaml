{{- if dig "networkPolicy" true (.Values | toJson | fromJson) }}
# Whoever reaches the listener of a controller without security can change the metadata.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
{{ include "craft.metadata" (list . (print .Release.Name "-controller")) }}
spec:
  podSelector: {matchLabels: {app: {{ .Release.Name }}-controller}}
  policyTypes: [Ingress]
  ingress:
    # On any port, because a service mesh may tunnel the traffic.
    - from:
        - podSelector:
            matchExpressions: [{key: app, operator: In, values: [{{ .Release.Name }}-controller, {{ .Release.Name }}-broker]}]
    - ports: [{port: 9404}]
      {{- with .Values.networkPolicyHttpFrom }}
      from: {{ toJson . }}
      {{- end }}
{{- end }}
