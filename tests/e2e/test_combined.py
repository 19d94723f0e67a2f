#!/usr/bin/python3
"""Nodes that are broker and controller in one process, as small sites have them."""
import json
import os
import subprocess
import time
from collections import Counter

from kafka import KafkaConsumer, KafkaProducer

from lib import (BIN, Cluster, Node, case, create_topic, enter_own_network, fresh_dir, http_get,
                 main, produce_all, read_all, refusal, scrape, unique)

PAGES = "craft.http.listener=127.0.0.1:0"

# config/server.properties of Apache Kafka 4.1, without its comments; only log.dirs is ours.
OF_KAFKA = """
process.roles=broker,controller
node.id=1
controller.quorum.bootstrap.servers=localhost:9093
listeners=PLAINTEXT://:9092,CONTROLLER://:9093
inter.broker.listener.name=PLAINTEXT
advertised.listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093
controller.listener.names=CONTROLLER
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL,\
SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL
num.network.threads=3
num.io.threads=8
socket.send.buffer.bytes=102400
socket.receive.buffer.bytes=102400
socket.request.max.bytes=104857600
log.dirs={dir}
num.partitions=1
num.recovery.threads.per.data.dir=2
offsets.topic.replication.factor=1
share.coordinator.state.topic.replication.factor=1
share.coordinator.state.topic.min.isr=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
log.retention.hours=168
log.segment.bytes=1073741824
log.retention.check.interval.ms=300000
"""


def values(cluster: Cluster, topic: str) -> Counter[bytes]:
    return Counter(message.value() for partition in read_all(cluster, topic).values()
                   for message in partition)


def write(cluster: Cluster, topic: str, what: str, count: int = 200) -> list[bytes]:
    sent = [f"{what} {i}".encode() for i in range(count)]
    produce_all(cluster, topic, ({"value": value, "partition": i % 3}
                                 for i, value in enumerate(sent)), acks="all")
    return sent


def states(cluster: Cluster) -> dict[str, str]:
    return {row["node"]: row["state"] for row in
            json.loads(cluster.script("status", "--format", "json")[1])}


def kill_each_kind(cluster: Cluster, victims: list[str]) -> None:
    """What was acknowledged before, while and after a node is away is read, once."""
    topic = create_topic(cluster, unique("kept"), partitions=3, min_insync_replicas=2)
    sent = write(cluster, topic, "first")
    for victim in victims:
        active = cluster.active_controller()
        victim = active if victim == "active" else victim
        cluster.kill(victim)
        sent += write(cluster, topic, f"without {victim}")
        assert cluster.active_controller() != victim
        cluster.start(victim)
        cluster.wait_until_whole()
        sent += write(cluster, topic, f"with {victim}")
    assert values(cluster, topic) == Counter(sent)


@case
def three_serve_every_client() -> None:
    cluster = Cluster("three", controllers=0, brokers=3, combined=3, overrides=[PAGES])
    cluster.start()
    assert Counter(states(cluster).values()) == {"leader": 1, "follower": 2}
    topic = create_topic(cluster, "greetings", partitions=3)
    subprocess.run(["kcat", "-b", cluster.bootstrap, "-P", "-t", topic], input=b"by kcat\n",
                   check=True, timeout=30)
    servers = cluster.bootstrap.split(",")
    producer = KafkaProducer(bootstrap_servers=servers)
    producer.send(topic, b"by kafka-python").get(30)
    producer.close()
    consumer = KafkaConsumer(topic, bootstrap_servers=servers, auto_offset_reset="earliest",
                             group_id=unique("readers"), consumer_timeout_ms=30000)
    found = {next(consumer).value for _ in range(2)}
    consumer.close()
    assert found == {b"by kcat", b"by kafka-python"}, found

    # Tools know such nodes: each is restarted once.
    plan = cluster.craft_json("upgrade", "plan", "--bootstrap-server", cluster.bootstrap)
    restarts = [row["node"] for row in plan if row["node"] is not None]
    leader = int(cluster.active_controller().rsplit("-", 1)[1])
    assert sorted(restarts) == [1, 2, 3] and restarts[-1] == leader, plan
    status, out, err = cluster.craft("doctor", "--bootstrap-server", cluster.bootstrap, timeout=60)
    assert status == 0, out + err
    write(cluster, topic, "to each of them", 3)
    pages_tell_of_both(cluster)
    cluster.stop()
    for node in cluster.nodes:
        assert "clean=1" in cluster.log_text(node), node


def pages_tell_of_both(cluster: Cluster) -> None:
    active = cluster.node(cluster.active_controller())
    samples = scrape(active)
    assert samples.value("kafka_controller_kafkacontroller_activecontrollercount") == 1
    assert samples.value("kafka_controller_kafkacontroller_activebrokercount") == 3
    assert samples.value("kafka_server_kafkaserver_brokerstate") == 3
    assert {"PLAINTEXT", "CONTROLLER"} <= set(
        samples.by("kafka_server_socket_server_metrics_connection_count", "listener"))
    assert {"Produce", "BrokerHeartbeat"} <= set(
        samples.by("kafka_network_requestmetrics_requests_total", "request"))
    assert http_get(active, "/health/ready") == (200, "ready\n")


@case
def three_survive_kills() -> None:
    cluster = Cluster("kills", controllers=0, brokers=3, combined=3)
    cluster.start()
    kill_each_kind(cluster, ["broker-1", "active", "active"])
    cluster.kill()
    cluster.start()
    cluster.wait_until_whole()
    cluster.stop()


@case
def beside_separate_ones() -> None:
    cluster = Cluster("mixed", controllers=2, brokers=3, combined=1)
    cluster.start()
    kill_each_kind(cluster, ["broker-1", "broker-2", "active"])
    cluster.stop()


@case
def logins_hold_between_them() -> None:
    """Brokers log in at each other by SCRAM, controllers show certificates: in one process."""
    cluster = Cluster("locked", controllers=0, brokers=3, combined=3, secure=True)
    cluster.start()
    topic = create_topic(cluster, "kept", partitions=3)
    sent = write(cluster, topic, "locked")
    assert values(cluster, topic) == Counter(sent)
    cluster.stop()


@case
def one_becomes_a_broker_alone() -> None:
    """The site grows: controllers of their own take over."""
    cluster = Cluster("grown", controllers=2, brokers=2, combined=1)
    cluster.start()
    topic = create_topic(cluster, "kept", partitions=3, replicas=2)
    sent = write(cluster, topic, "before")
    status, _, err = cluster.craft("quorum", "remove", "1", "--bootstrap-server",
                                   cluster.bootstrap)
    assert status == 0, err
    cluster.stop("broker-1")
    path = os.path.join(cluster.dir, "broker-1.properties")
    with open(path) as file:
        lines = [line.split(",CONTROLLER://")[0].strip() for line in file]
    with open(path, "w") as file:
        file.write("\n".join([*lines, "process.roles=broker"]))
    cluster.node("broker-1").start()
    cluster.wait_until_whole()
    sent += write(cluster, topic, "after")
    assert values(cluster, topic) == Counter(sent)
    cluster.stop()


@case
def all_stop_at_once() -> None:
    """As when the machines of a site are switched off: nobody waits for a quorum that has gone."""
    cluster = Cluster("off", controllers=0, brokers=3, combined=3)
    cluster.start()
    topic = create_topic(cluster, "kept", partitions=3)
    sent = write(cluster, topic, "before")
    cluster.stop()
    for node in cluster.nodes:
        log = cluster.log_text(node)
        assert "controlled shutdown timed out" not in log, node
        assert log.index("replicas: closed") < log.index("daemon: stopped"), node
    cluster.start()
    assert values(cluster, topic) == Counter(sent)


@case
def settings_of_kafka_are_taken_as_they_are() -> None:
    node = Node(fresh_dir("kafka") + "/server")
    data, path = node.path, node.properties
    with open(path, "w") as file:
        file.write(OF_KAFKA.format(dir=data))
    wrong = refusal(f"{BIN}/craft-controller", "--config", path, statuses=[2])
    assert "run craft-broker with these settings" in wrong, wrong
    node.format("--standalone")
    craft = f"{BIN}/craft"
    server = ["--bootstrap-server", "localhost:9092"]
    create = [craft, "topic", "create", "greetings", "--if-not-exists", *server]
    for time_of_day, end in ("morning", node.kill), ("evening", node.stop):
        node.start()
        subprocess.run([craft, "ready", "--timeout", "30", *server], check=True, timeout=60)
        subprocess.run(create, check=True, timeout=30)
        subprocess.run([craft, "produce", "greetings", *server], input=f"{time_of_day}\n",
                       text=True, check=True, timeout=30, capture_output=True)
        began = time.monotonic()
        end()
    assert time.monotonic() - began < 8
    assert "ERROR" not in node.log(since_start=False)
    found = subprocess.run([craft, "log", "dump", f"{data}/greetings-0"], capture_output=True,
                           text=True, timeout=30).stdout
    assert "morning" in found and "evening" in found, found


enter_own_network()
main(own_clusters=True)
