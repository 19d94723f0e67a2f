{{- /* Names, selectors and claims are immutable in existing clusters. */}}
{{- range $kind := list "controller" "broker" }}
{{- $v := $.Values }}
{{- $own := index $v (print $kind "s") }}
{{- $role := dict "root" $ "name" $kind "values" $own }}
{{- $name := printf "%s-%s" $.Release.Name $kind }}
{{- $isBroker := eq $kind "broker" }}
{{- $portName := ternary "kafka" "controller" $isBroker }}
{{- $port := ternary 9092 9093 $isBroker }}
{{- $http := printf "port: http, scheme: %s" (include "craft.scheme" $ | upper) }}
{{- $properties := include "craft.serverProperties" $role }}
---
apiVersion: v1
kind: ConfigMap
{{ include "craft.metadata" (list $ $name) }}
data:
  server.properties: |
    {{- $properties | nindent 4 }}
  admin.properties: |
    {{- include "craft.adminProperties" $ | nindent 4 }}
  start.sh: |
    {{- $.Files.Get "files/start.sh" | trim | nindent 4 }}
---
apiVersion: v1
kind: Service
{{ include "craft.metadata" (list $ $name) }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true # nodes find each other before they are ready
  selector: {app: {{ $name }}}
  ports: [{name: {{ $portName }}, port: {{ $port }}}, {name: http, port: 9404}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
{{ include "craft.metadata" (list $ $name) }}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app: {{ $name }}}}
---
apiVersion: apps/v1
kind: StatefulSet
{{ include "craft.metadata" (list $ $name) }}
spec:
  serviceName: {{ $name }}
  replicas: {{ $own.replicas }}
  podManagementPolicy: Parallel # all start together; an update still restarts one at a time
  minReadySeconds: 10
  selector: {matchLabels: {app: {{ $name }}}}
  template:
    metadata:
      labels:
        {{- toYaml (merge (dict "app" $name) ($own.podLabels | default dict) ($v.labels | default dict)) | nindent 8 }}
      annotations:
        {{- $notes := dict "prometheus.io/scrape" "true" "prometheus.io/port" "9404" "prometheus.io/scheme" (include "craft.scheme" $) }}
        {{- toYaml (merge (dict "checksum/settings" (sha256sum $properties)) ($own.podAnnotations | default dict) $notes) | nindent 8 }}
    spec:
      terminationGracePeriodSeconds: 180
      {{- with include "craft.serviceAccount" $ }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      {{- include "craft.podSecurity" $ | nindent 6 }}
      {{- include "craft.placement" $role }}
      {{- include "craft.spreading" $role | nindent 6 }}
      {{- include "craft.volumes" $role | nindent 6 }}
        {{- range $own.extraVolumes }}
        - {{ toJson . }}
        {{- end }}
      containers:
        - name: {{ $kind }}
          {{- include "craft.container" $role | nindent 10 }}
            - {name: data, mountPath: /var/lib/craft}
            {{- range $own.extraVolumeMounts }}
            - {{ toJson . }}
            {{- end }}
          args: [bash, /mnt/shared/config/start.sh{{ if not $isBroker }}, --peers=$(PEERS){{ end }}]
          env:
            - name: INDEX
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}}
            - name: CLUSTER_ID
              valueFrom: {configMapKeyRef: {name: {{ $.Release.Name }}-identity, key: cluster}}
            {{- if $isBroker }}
            {{- $service := printf "%s.$(NAMESPACE).svc" $name }}
            {{- $host := printf "%s-$(INDEX).%s" $name $service }}
            - name: NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - {name: KAFKA_NODE_ID, value: $(INDEX)}
            - name: KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS
              valueFrom: {configMapKeyRef: {name: {{ $.Release.Name }}-identity, key: servers}}
            - name: KAFKA_ADVERTISED_LISTENERS
              value: {{ if $v.tlsSecret }}NODES://{{ $host }}:9091,CLIENT{{ else }}PLAINTEXT{{ end }}://{{ $host }}:9092
            - name: KAFKA_CRAFT_CONSOLE_HOSTS
              value: {{ concat (list $name (print $name ".$(NAMESPACE)") $service (print $service ".cluster.local")) $v.consoleHosts | join "," }}
            - {name: CRAFT_BOOTSTRAP_SERVER, value: "{{ $host }}:9092"}
            {{- if $v.racksFromZones }}
            - name: KAFKA_BROKER_RACK
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
            {{- end }}
            {{- if $v.external.type }}
            - {name: EXTERNAL_HOST, value: {{ required "external.host is required" $v.external.host | quote }}}
            - {name: EXTERNAL_FIRST_PORT, value: {{ quote $v.external.firstPort }}}
            {{- end }}
            {{- else }}
            - {name: KAFKA_NODE_ID, value: 300$(INDEX)}
            - name: KAFKA_CONTROLLER_QUORUM_VOTERS
              valueFrom: {configMapKeyRef: {name: {{ $.Release.Name }}-identity, key: voters}}
            - name: KAFKA_ADVERTISED_LISTENERS
              value: CONTROLLER://{{ $name }}-$(INDEX).{{ $name }}{{ include "craft.domain" $ }}:9093
            - name: PEERS
              valueFrom: {configMapKeyRef: {name: {{ $.Release.Name }}, key: peers}}
            {{- end }}
            {{- with $v.metricsSecret }}
            - name: KAFKA_CRAFT_HTTP_METRICS_TOKEN
              valueFrom: {secretKeyRef: {name: {{ quote . }}, key: token}}
            {{- end }}
            {{- range $own.env }}
            - {{ toJson . }}
            {{- end }}
          {{- with $own.envFrom }}
          envFrom: {{ toJson . }}
          {{- end }}
          ports: [{name: {{ $portName }}, containerPort: {{ $port }}}, {name: http, containerPort: 9404}]
          resources:
            {{- toYaml $own.resources | nindent 12 }}
          # Only a stalled main loop is restarted, not a node that waits for others or loads its logs.
          startupProbe: {httpGet: {path: /health/live, {{ $http }}}, periodSeconds: 5, failureThreshold: 720}
          livenessProbe: {httpGet: {path: /health/live, {{ $http }}}, periodSeconds: 10, timeoutSeconds: 10, failureThreshold: 6}
          readinessProbe: {httpGet: {path: /health/ready, {{ $http }}}, periodSeconds: 10, timeoutSeconds: 5}
          # Delays a stop, by a minute at most, while the other nodes cannot do without this one.
          {{- if $v.tlsSecret }}
          # The lease of a secured cluster needs credentials, which the kubelet lacks.
          lifecycle:
            preStop:
              exec:
                command:
                  - bash
                  - -c
                  - >-
                    craft may-stop $KAFKA_NODE_ID --wait 60 --accept-outage
                    --bootstrap-server {{ include "craft.bootstrapServers" $ }}
                    --command-config /mnt/shared/config/admin.properties
          {{- else }}
          lifecycle: {preStop: {httpGet: {path: "/health/may-stop?wait=60&outage=accept", {{ $http }}}}}
          {{- end }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $own.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources: {requests: {storage: {{ $own.storage }}}}
{{- end }}
