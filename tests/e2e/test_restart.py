#!/usr/bin/python3
"""The whole cluster goes down, cleanly and not, and comes back with everything it had promised."""
import glob
import subprocess

from confluent_kafka import Consumer
from confluent_kafka.admin import ConfigResource

from batches import batch
from lib import (Cluster, admin, case, committed_offsets, create_topic, main, new_topic,
                 produce_all, read_all, unique, wait_for)
from load import Load
from released.contents import SEQUENCED, new_producer_id, produce_sequence
from wire import Connection, request

COUNT = 2000


def numbers(first, last):
    return [{"value": str(i).encode()} for i in range(first, last)]


def values(cluster, topic):
    return sorted(int(m.value()) for ms in read_all(cluster, topic).values() for m in ms)


def read_and_commit(cluster, topic, group, count):
    """Reads so many records as a member of the group and commits what it has read."""
    consumer = Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": group,
                         "auto.offset.reset": "earliest", "enable.auto.commit": False,
                         "session.timeout.ms": 10000})
    consumer.subscribe([topic])
    found = []
    while len(found) < count:
        batch = consumer.consume(count - len(found), 30)
        assert batch, f"{len(found)} of {count} records"
        found += [int(m.value()) for m in batch if not m.error()]
    consumer.commit(asynchronous=False)
    consumer.close()
    return found


def committed(cluster, topic, group, partitions):
    consumer = Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": group})
    found = committed_offsets(consumer, topic, partitions)
    consumer.close()
    return found


def everything_survives(cluster, go_down):
    topic = new_topic(cluster, "survivor", partitions=3, retention_ms=345600000)
    group = unique("survivors")
    produce_all(cluster, topic, numbers(0, COUNT), **{"enable.idempotence": True})
    first = read_and_commit(cluster, topic, group, COUNT // 2)
    offsets = committed(cluster, topic, group, 3)
    go_down()
    cluster.start()
    cluster.wait_until_whole()
    assert values(cluster, topic) == list(range(COUNT))
    assert committed(cluster, topic, group, 3) == offsets
    resource = ConfigResource("topic", topic)
    client = admin(cluster)
    settings = client.describe_configs([resource])[resource].result(20)
    assert settings["retention.ms"].value == "345600000"
    produce_all(cluster, topic, numbers(COUNT, COUNT + 100), **{"enable.idempotence": True})
    second = read_and_commit(cluster, topic, group, COUNT + 100 - COUNT // 2)
    assert sorted(first + second) == list(range(COUNT + 100)), "the group read each of them once"


@case
def a_clean_restart_keeps_everything(cluster):
    everything_survives(cluster, cluster.stop)


@case
def kill_9_of_all_keeps_everything(cluster):
    everything_survives(cluster, cluster.kill)


@case
def kill_9_of_all_under_load(cluster):
    def crash():
        cluster.kill()
        cluster.start()
    with Load(cluster) as load:
        load.fault("kill -9 of all six and start", crash, deadline_s=60)
        cluster.wait_until_whole()


@case
def an_acknowledged_topic_survives_kill_9(cluster):
    names = [unique("durable") for _ in range(5)]
    for name in names:
        create_topic(cluster, name, 2)
    cluster.kill()
    cluster.start()
    assert set(names) <= set(cluster.metadata().topics)


@case
def a_broker_stops_in_order_while_an_answer_is_half_sent(_: Cluster) -> None:
    """The socket's loop still has the segment's file when the logs are closed."""
    cluster = Cluster("half-sent", controllers=1, brokers=1,
                      overrides=["num.network.threads=2", "socket.send.buffer.bytes=16384"])
    cluster.start()
    topic = new_topic(cluster, "large", replicas=1)
    produce_all(cluster, topic, [{"value": b"x" * 500_000}] * 20)
    partition = {"Partition": 0, "FetchOffset": 0, "PartitionMaxBytes": 1 << 30}
    with Connection("127.0.0.1", cluster.port("broker-1")) as reader:
        reader.socket.sendall(request("Fetch", 4, ReplicaId=-1, MaxBytes=1 << 30,
                                      Topics=[{"Topic": topic, "Partitions": [partition]}]))
        assert int.from_bytes(reader.socket.recv(4), "big") > 10_000_000
        cluster.stop()
    assert "BUG" not in cluster.log_text("broker-1"), cluster.log_text("broker-1")[-500:]


@case
def a_damaged_header_fails_a_fetch_and_is_logged_once(_: Cluster) -> None:
    """As a message of format 0, the first batch seems to hold only its first offset."""
    magic_at, corrupt_message = 16, 2
    cluster = Cluster("damaged", controllers=1, brokers=1)
    cluster.start()
    topic = new_topic(cluster, "damaged", replicas=1)
    with Connection("127.0.0.1", cluster.port("broker-1")) as writer:
        data = [{"Name": topic, "PartitionData": [{"Index": 0, "Records": batch([-1] * 4)}]}]
        for _batch in range(2):
            writer.call("Produce", 7, Acks=1, TimeoutMs=30000, TopicData=data)
    cluster.stop("broker-1")
    [segment] = glob.glob(f"{cluster.dir}/**/{topic}-0/*.log", recursive=True)
    with open(segment, "r+b") as file:
        file.seek(magic_at)
        file.write(b"\0")
    cluster.start("broker-1")
    with Connection("127.0.0.1", cluster.port("broker-1")) as reader:
        def error_at(offset: int) -> int:
            wanted = [{"Partition": 0, "FetchOffset": offset, "PartitionMaxBytes": 1 << 20}]
            response = reader.call("Fetch", 4, ReplicaId=-1, MaxBytes=1 << 20,
                                   Topics=[{"Topic": topic, "Partitions": wanted}])
            return int(response["Responses"][0]["Partitions"][0]["ErrorCode"])
        wait_for(lambda: error_at(8) == 0, 30, "the broker to lead both batches")
        assert [error_at(offset) for offset in (1, 3, 4)] == [corrupt_message, corrupt_message, 0]
    wait_for(lambda: "log is damaged" in cluster.log_text("broker-1"), 30, "the verification")
    cluster.stop()
    assert cluster.log_text("broker-1").count(f"log is damaged partition={topic}-0 offset=") == 1


@case
def producers_that_outlive_a_restore_of_all_disks_share_no_id(_: Cluster) -> None:
    """The backup is from before the first producer id, and is restored twice."""
    cluster = Cluster("restored", controllers=1, brokers=1)
    cluster.start()
    create_topic(cluster, SEQUENCED, 1, 1, message_timestamp_after_max_ms=2**63 - 1)
    cluster.stop()
    backup = subprocess.check_output(["tar", "-cS", *cluster.nodes], cwd=cluster.dir)
    cluster.start()
    producers = [new_producer_id(cluster)]
    for _restore in range(2):
        cluster.kill()
        for node in cluster.nodes:
            cluster.node(node).wipe()
        subprocess.run(["tar", "-x"], input=backup, cwd=cluster.dir, check=True)
        cluster.start()
        producers.append(new_producer_id(cluster))
    cluster.wait_until_whole()
    responses = [produce_sequence(cluster, producer, 0, 1) for producer in producers]
    assert responses == [(0, 0), (0, 1), (0, 2)], (producers, responses)


main(needs_nodes=True)
