{{- $external := .Values.external }}
{{- if $external.type }}
{{- range until (int .Values.brokers.replicas) }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $.Release.Name }}-external-{{ . }}
  annotations: {{ toJson $external.annotations | replace "$(INDEX)" (toString .) }}
spec:
  type: {{ $external.type }}
  publishNotReadyAddresses: true # a broker leads partitions before it is ready, and without a quorum
  selector: {statefulset.kubernetes.io/pod-name: {{ $.Release.Name }}-broker-{{ . }}}
  ports:
    - port: {{ add $external.firstPort . }}
      targetPort: 9094
      {{- if eq $external.type "NodePort" }}
      nodePort: {{ add $external.firstPort . }}
      {{- end }}
{{- end }}
{{- end }}
