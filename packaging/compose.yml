# Three controllers and three brokers on one machine, to try craft: docs/operators/containers.md.
# Clients in the network of the file begin at broker-1:9092, those of the machine at localhost:19091.
# Everybody who reaches the ports may do everything.
x-arguments:
  # Voters that are settings: a controller whose volume is lost must not begin anew in an empty one.
  - &voters --override=controller.quorum.voters=3001@controller-1:9093,3002@controller-2:9093,3003@controller-3:9093
  - &cluster --override=craft.format.cluster.id=4L6g3nShT-eMCtK--X86sw
  - &listen --override=listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,HOST:PLAINTEXT
  - &controller --config=/etc/craft/controller.properties
  - &broker --config=/etc/craft/broker.properties

x-node: &node
  image: craft:0.3.0
  pull_policy: never
  restart: unless-stopped
  stop_grace_period: 2m

x-controller: &a-controller
  <<: *node
  healthcheck:
    test: [CMD, craft, ready, --timeout, "2", --bootstrap-controller, "localhost:9093"]
    interval: 10s
    start_period: 60s

services:
  controller-1:
    <<: *a-controller
    command: [craft-controller, *controller, *cluster, *voters, --override=node.id=3001]
    volumes: ["controller-1:/var/lib/craft"]
  controller-2:
    <<: *a-controller
    command: [craft-controller, *controller, *cluster, *voters, --override=node.id=3002]
    volumes: ["controller-2:/var/lib/craft"]
  controller-3:
    <<: *a-controller
    command: [craft-controller, *controller, *cluster, *voters, --override=node.id=3003]
    volumes: ["controller-3:/var/lib/craft"]
  broker-1:
    <<: *node
    command:
      - craft-broker
      - *broker
      - *cluster
      - *voters
      - *listen
      - --override=node.id=1
      - --override=listeners=PLAINTEXT://:9092,HOST://:19091
      - --override=advertised.listeners=PLAINTEXT://broker-1:9092,HOST://localhost:19091
    ports: ["127.0.0.1:19091:19091"]
    volumes: ["broker-1:/var/lib/craft"]
  broker-2:
    <<: *node
    command:
      - craft-broker
      - *broker
      - *cluster
      - *voters
      - *listen
      - --override=node.id=2
      - --override=listeners=PLAINTEXT://:9092,HOST://:19092
      - --override=advertised.listeners=PLAINTEXT://broker-2:9092,HOST://localhost:19092
    ports: ["127.0.0.1:19092:19092"]
    volumes: ["broker-2:/var/lib/craft"]
  broker-3:
    <<: *node
    command:
      - craft-broker
      - *broker
      - *cluster
      - *voters
      - *listen
      - --override=node.id=3
      - --override=listeners=PLAINTEXT://:9092,HOST://:19093
      - --override=advertised.listeners=PLAINTEXT://broker-3:9092,HOST://localhost:19093
    ports: ["127.0.0.1:19093:19093"]
    volumes: ["broker-3:/var/lib/craft"]

volumes:
  controller-1:
  controller-2:
  controller-3:
  broker-1:
  broker-2:
  broker-3:
