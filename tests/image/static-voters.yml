# packaging/kubernetes.yml as it was before the chart. A cluster made from it must upgrade.
apiVersion: v1
kind: ConfigMap
metadata: {name: craft}
data:
  # One for each cluster: craft format --new-id
  cluster: 4L6g3nShT-eMCtK--X86sw
  # Voters that are settings: a controller whose volume is lost must not begin anew in an empty one.
  voters: 3000@craft-controller-0.craft-controller:9093,3001@craft-controller-1.craft-controller:9093,3002@craft-controller-2.craft-controller:9093
---
apiVersion: v1
kind: Service
metadata: {name: craft-controller}
spec:
  clusterIP: None
  publishNotReadyAddresses: true # they find each other before they are ready
  selector: {app: craft-controller}
  ports: [{name: controller, port: 9093}]
---
# Clients begin at craft-broker:9092.
apiVersion: v1
kind: Service
metadata: {name: craft-broker}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: craft-broker}
  ports: [{name: kafka, port: 9092}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: craft-controller}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app: craft-controller}}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: craft-broker}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app: craft-broker}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: craft-controller}
spec:
  serviceName: craft-controller
  replicas: 3
  podManagementPolicy: Parallel # all begin together; an update still takes one after the other
  minReadySeconds: 10
  selector: {matchLabels: {app: craft-controller}}
  template:
    metadata: {labels: {app: craft-controller}}
    spec:
      terminationGracePeriodSeconds: 180
      securityContext: {runAsNonRoot: true, runAsUser: 1000, runAsGroup: 1000, fsGroup: 1000}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector: {matchLabels: {app: craft-controller}}
      containers:
        - name: controller
          image: craft:0.10.0
          args:
            - craft-controller
            - --config=/etc/craft/controller.properties
            - --override=craft.format.cluster.id=$(CLUSTER)
            - --override=controller.quorum.voters=$(VOTERS)
            - --override=node.id=300$(INDEX)
            - --override=craft.http.listener=:9404
          env:
            - name: CLUSTER
              valueFrom: {configMapKeyRef: {name: craft, key: cluster}}
            - name: VOTERS
              valueFrom: {configMapKeyRef: {name: craft, key: voters}}
            - name: INDEX
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}}
          ports: [{name: controller, containerPort: 9093}, {name: http, containerPort: 9404}]
          # It waits for others, or reads its logs, for as long as it takes: only a loop that stands still is ended.
          startupProbe: {httpGet: {path: /health/live, port: http}, periodSeconds: 5, failureThreshold: 720}
          livenessProbe: {httpGet: {path: /health/live, port: http}, periodSeconds: 10, timeoutSeconds: 10, failureThreshold: 6}
          readinessProbe: {httpGet: {path: /health/ready, port: http}, periodSeconds: 10, timeoutSeconds: 5}
          # Delays a stop, by a minute at most, while the other nodes cannot do without this one.
          lifecycle: {preStop: {httpGet: {path: "/health/may-stop?wait=60&outage=accept", port: http}}}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts: [{name: data, mountPath: /var/lib/craft}]
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 10Gi}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: craft-broker}
spec:
  serviceName: craft-broker
  replicas: 3
  podManagementPolicy: Parallel # all begin together; an update still takes one after the other
  minReadySeconds: 10
  selector: {matchLabels: {app: craft-broker}}
  template:
    metadata: {labels: {app: craft-broker}}
    spec:
      terminationGracePeriodSeconds: 180
      securityContext: {runAsNonRoot: true, runAsUser: 1000, runAsGroup: 1000, fsGroup: 1000}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector: {matchLabels: {app: craft-broker}}
      containers:
        - name: broker
          image: craft:0.10.0
          args:
            - craft-broker
            - --config=/etc/craft/broker.properties
            - --override=craft.format.cluster.id=$(CLUSTER)
            - --override=controller.quorum.voters=$(VOTERS)
            - --override=node.id=$(INDEX)
            - --override=craft.http.listener=:9404
            - --override=advertised.listeners=PLAINTEXT://$(POD).craft-broker.$(NAMESPACE).svc:9092
          env:
            - name: CLUSTER
              valueFrom: {configMapKeyRef: {name: craft, key: cluster}}
            - name: VOTERS
              valueFrom: {configMapKeyRef: {name: craft, key: voters}}
            - name: INDEX
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}}
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
          ports: [{name: kafka, containerPort: 9092}, {name: http, containerPort: 9404}]
          startupProbe: {httpGet: {path: /health/live, port: http}, periodSeconds: 5, failureThreshold: 720}
          livenessProbe: {httpGet: {path: /health/live, port: http}, periodSeconds: 10, timeoutSeconds: 10, failureThreshold: 6}
          # An update and a drained machine wait until the replicas here are in sync.
          # A load balancer checks /health/serving instead, which stays 200 without a quorum.
          readinessProbe: {httpGet: {path: /health/ready, port: http}, periodSeconds: 10, timeoutSeconds: 5}
          # Delays a stop, by a minute at most, while the other nodes cannot do without this one.
          lifecycle: {preStop: {httpGet: {path: "/health/may-stop?wait=60&outage=accept", port: http}}}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts: [{name: data, mountPath: /var/lib/craft}]
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 100Gi}}
