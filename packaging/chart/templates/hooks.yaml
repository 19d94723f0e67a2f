{{- if .Values.drain }}
{{- $role := dict "root" . "name" "broker" "values" .Values.brokers }}
{{- $name := print .Release.Name "-broker" }}
{{- $servers := list }}
{{- range until (min 3 .Values.brokers.replicas | int) }}
  {{- $servers = printf "%s-%d.%s.%s.svc:9092" $name . $name $.Release.Namespace | append $servers }}
{{- end }}
{{- range $step, $when := dict "drain" "pre" "unregister" "post" }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $.Release.Name }}-{{ $step }}
  annotations:
    helm.sh/hook: {{ $when }}-upgrade,{{ $when }}-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
      {{- include "craft.podSecurity" $ | nindent 6 }}
      {{- include "craft.placement" $role }}
      {{- include "craft.volumes" $role | nindent 6 }}
      containers:
        - name: {{ $step }}
          {{- include "craft.container" $role | nindent 10 }}
          {{- /* Kubernetes reads $$ as $, and would expand $(NAME). */}}
          args: [bash, -c, {{ $.Files.Get "files/scale.sh" | replace "$" "$$" | quote }}, scale.sh, {{ $step }}, {{ quote $.Values.brokers.replicas }}]
          env: [{name: CRAFT_BOOTSTRAP_SERVER, value: {{ join "," $servers | quote }}}]
          resources: {requests: {cpu: 100m, memory: 128Mi}, limits: {memory: 1Gi}}
{{- end }}
{{- end }}
