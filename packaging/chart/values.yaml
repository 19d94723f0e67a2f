# Required, and fixed for the life of the cluster: craft format --new-id
clusterId: ""

image: craft:0.4.0
imagePullSecrets: []

controllers:
  replicas: 3 # fixed at installation, as are storage and storageClass
  storage: 10Gi
  storageClass: ""
  resources:
    requests: {cpu: 250m, memory: 1Gi}
    limits: {memory: 1Gi}
  nodeSelector: {}
  tolerations: []
  settings: {}

brokers:
  replicas: 3
  storage: 100Gi
  storageClass: ""
  resources: # the page cache counts towards the limit
    requests: {cpu: "1", memory: 4Gi}
    limits: {memory: 4Gi}
  nodeSelector: {}
  tolerations: []
  settings: {}

# Of all nodes. Those of a role take precedence.
settings:
  default.replication.factor: 3
  min.insync.replicas: 2

# Hooks move the replicas off the brokers that an upgrade or rollback removes.
drain: true

# broker.rack is the pod's label topology.kubernetes.io/zone, and pods spread over the zones.
racksFromZones: false

# A Secret with tls.crt, tls.key and ca.crt. Without saslSecret, clients need a certificate of that CA.
tlsSecret: ""
# A Secret with the passwords `node` and `admin`. It enables ACLs, and needs tlsSecret.
saslSecret: ""

# Broker N gets a Service, and is advertised at host:firstPort+N. Needs tlsSecret.
external:
  type: "" # NodePort or LoadBalancer
  host: "" # $(INDEX) stands for N
  firstPort: 30092
  annotations: {} # $(INDEX) as above

# Names of the console besides those of the brokers' Service, such as that of an Ingress.
consoleHosts: []

# A PodMonitor for the Prometheus Operator. Pods always have the prometheus.io annotations.
podMonitor: false
