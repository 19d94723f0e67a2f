{{- if .Values.drain }}
{{- /* Argo CD runs the pre-upgrade hook before the first sync too, when nothing exists yet. */}}
{{- $role := dict "root" . "name" "broker" "values" .Values.brokers "optional" true }}
{{- $throttle := dig "drainThrottle" 50000000 (.Values | toJson | fromJson) | int64 }}
{{- $steps := dict "drain" "pre-upgrade,pre-rollback" "unregister" "post-upgrade,post-rollback" }}
{{- /* The check follows the drain, which may remove the broker that is down. A rollback has none, since it cannot set a value. */}}
{{- if dig "checkBeforeUpgrade" true (.Values | toJson | fromJson) }}
{{- $_ := set $steps "check" "pre-upgrade" }}
{{- end }}
{{- range $step, $when := $steps }}
---
apiVersion: batch/v1
kind: Job
{{- $hook := dict "helm.sh/hook" $when "helm.sh/hook-weight" (ternary "1" "0" (eq $step "check")) "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
{{ include "craft.metadata" (list $ (printf "%s-%s" $.Release.Name $step) $hook) }}
spec:
  backoffLimit: 0
  template:
    {{- with $.Values.labels }}
    metadata: {labels: {{ toJson . }}}
    {{- end }}
    spec:
      restartPolicy: Never
      {{- include "craft.podSecurity" $ | nindent 6 }}
      {{- include "craft.placement" $role }}
      {{- include "craft.volumes" $role | nindent 6 }}
      containers:
        - name: {{ $step }}
          {{- include "craft.container" $role | nindent 10 }}
          {{- /* Kubernetes reads $$ as $, and would expand $(NAME). */}}
          args: [bash, -c, {{ $.Files.Get "files/scale.sh" | replace "$" "$$" | quote }}, scale.sh, {{ $step }}, {{ quote $.Values.brokers.replicas }}, {{ quote $throttle }}]
          env:
            - {name: CRAFT_BOOTSTRAP_SERVER, value: {{ include "craft.bootstrapServers" $ | quote }}}
            - name: INSTALLED_CLUSTER
              valueFrom: {configMapKeyRef: {name: {{ $.Release.Name }}, key: cluster, optional: true}}
            - name: INSTALLED_BROKERS
              valueFrom: {configMapKeyRef: {name: {{ $.Release.Name }}, key: brokers, optional: true}}
          resources: {requests: {cpu: 100m, memory: 128Mi}, limits: {memory: 1Gi}}
{{- end }}
{{- end }}
