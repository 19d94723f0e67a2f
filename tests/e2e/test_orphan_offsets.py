#!/usr/bin/python3
"""Topics are deleted and created while a coordinator of their offsets is down, or lags."""
import glob
import subprocess

from lib import BIN, Cluster, Error, Node, case, create_topic, free_port, fresh_dir, main, wait_for
from probes import errors
from relay import ByteRelay
from streams_session import coordinator
from wire import Connection


def commit(broker: Connection, topics: list[str]) -> set[int]:
    return errors(broker.call("OffsetCommit", 8, GroupId="g", Topics=[
        {"Name": topic, "Partitions": [{"CommittedOffset": 500}]} for topic in topics]))


def committed(broker: Connection) -> dict[str, int]:
    topics = broker.call("OffsetFetch", 7, GroupId="g", Topics=None)["Topics"]
    return {topic["Name"]: topic["Partitions"][0]["CommittedOffset"] for topic in topics}


def dumped_offsets(cluster: Cluster) -> str:
    """The tool skips a value that has more bytes than Kafka's schema."""
    segment, = glob.glob(f"{cluster.dir}/broker-*/__consumer_offsets-0/*.log")
    return subprocess.run([f"{BIN}/kafka-dump-log", "--offsets-decoder", "--files", segment],
                          check=True, capture_output=True, text=True).stdout


@case
def a_new_topic_does_not_inherit_offsets() -> None:
    cluster = Cluster(controllers=1, brokers=2, overrides=[
        "offsets.topic.num.partitions=1", "offsets.topic.replication.factor=1"])
    cluster.start()
    topics = [create_topic(cluster, name, replicas=1) for name in ("kept", "again", "meanwhile")]
    with coordinator(cluster.bootstrap, "g") as broker:
        assert not commit(broker, topics)
    down = cluster.leader_of("__consumer_offsets", 0)
    other, = set(cluster.brokers) - {down}
    cluster.stop(down)
    assert dumped_offsets(cluster).count('"version":"3","data":{"offset":500') == len(topics)
    with cluster.connect(cluster.port(other)) as broker:
        assert not errors(broker.call("DeleteTopics", 5, TopicNames=topics[1:], TimeoutMs=20000))
        assert not errors(broker.call("CreateTopics", 5, timeoutMs=20000, Topics=[
            {"Name": "meanwhile", "NumPartitions": 1, "ReplicationFactor": 1}]))
    cluster.start(down)
    with coordinator(cluster.bootstrap, "g") as broker:
        create_topic(cluster, "again", replicas=1)
        assert committed(broker) == {"kept": 500}


def launch(number: int, roles: str, listeners: str, voter: str) -> Node:
    node = Node(fresh_dir(f"node-{number}"), {
        "process.roles": roles, "node.id": number, "listeners": listeners,
        "controller.listener.names": "CONTROLLER", "controller.quorum.voters": f"1@{voter}",
        "broker.session.timeout.ms": 120000})
    if "controller" in roles:
        node.settings["advertised.listeners"] = f"PLAINTEXT://{node.address},CONTROLLER://{voter}"
    node.format()
    node.launch()
    return node


def connect(port: int) -> Connection:
    connection: Connection = wait_for(lambda: Connection("127.0.0.1", port), 60, "the node listens")
    return connection


def create(controller: Connection, topic: str, replicas: list[int]) -> bool:
    return not errors(controller.call("CreateTopics", 5, timeoutMs=0, Topics=[
        {"Name": topic, "NumPartitions": -1, "ReplicationFactor": -1,
         "Assignments": [{"BrokerIds": replicas}]}]))


def known_topics(broker: Connection) -> set[str]:
    return {topic["Name"] for topic in broker.call("Metadata", 12, Topics=None)["Topics"]}


@case
def a_broker_that_is_elected_while_its_metadata_lag_keeps_all_offsets() -> None:
    """Broker 2 replicates the offsets of topics that it has not learned of."""
    port, relayed = free_port(), free_port()
    relay = ByteRelay(relayed)
    launch(1, "broker,controller", f"PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{relayed}",
           relay.address)
    controller, first = connect(relayed), connect(port)
    port = free_port()
    follower = launch(2, "broker", f"PLAINTEXT://127.0.0.1:{port}", relay.address)
    second = connect(port)
    wait_for(lambda: len(first.call("Metadata", 12)["Brokers"]) == 2, 60, "both brokers serve")
    assert create(controller, "__consumer_offsets", [1, 2]) and create(controller, "again", [1])
    wait_for(lambda: "again" in known_topics(second), 60, "broker 2 knows the first topics")

    relay.flows.clear()
    assert not errors(controller.call("DeleteTopics", 5, TopicNames=["again"], TimeoutMs=0))
    assert create(controller, "again", [1]) and create(controller, "new", [1])
    wait_for(lambda: not commit(first, ["again", "new"]), 60, "the commit")
    assert not errors(controller.call("AlterPartitionReassignments", 0, TimeoutMs=0, Topics=[
        {"Name": "__consumer_offsets", "Partitions": [{"Replicas": [2]}]}]))
    wait_for(lambda: commit(first, ["new"]) == {Error.NOT_COORDINATOR}, 60, "broker 1 resigns")
    assert "new" not in known_topics(second)
    assert errors(second.call("OffsetFetch", 7, GroupId="g")) == {Error.NOT_COORDINATOR}

    relay.flows.set()
    with coordinator(follower.address, "g") as broker:
        assert committed(broker) == {"again": 500, "new": 500}


main(own_clusters=True)
