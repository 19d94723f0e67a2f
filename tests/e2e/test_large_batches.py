#!/usr/bin/python3
"""Batches so large that threads write them, on brokers with several loops and fetchers."""
import glob
import random
from typing import Any

from confluent_kafka import Producer
from confluent_kafka.admin import ConfigResource

from batches import AT_ATTRIBUTES, GZIP, LZ4, NONE, ZSTD, batch
from lib import Cluster, admin, case, main, new_topic, read_all, unique, wait_for
from wire import Connection

VALUE_BYTES = 300_000
PARTITIONS = 4
AT_CODEC = AT_ATTRIBUTES + 1
FILLING = random.Random(1).randbytes(VALUE_BYTES)


def value(number: int) -> bytes:
    return b"%08d" % number + FILLING


def numbers(cluster: Cluster, topic: str) -> dict[int, list[int]]:
    """Of the values in each partition, all of which are whole."""
    found = read_all(cluster, topic, **{"check.crcs": True})
    assert all(m.value()[8:] == FILLING for messages in found.values() for m in messages)
    return {p: [int(m.value()[:8]) for m in messages] for p, messages in found.items()}


def log_of(cluster: Cluster, node: str, topic: str, partition: int) -> bytes:
    parts = []
    for path in sorted(glob.glob(f"{cluster.dir}/{node}/{topic}-{partition}/*.log")):
        with open(path, "rb") as segment:
            parts.append(segment.read())
    return b"".join(parts)


def wait_for_equal_replicas(cluster: Cluster, topic: str) -> None:
    wait_for(lambda: all(len({log_of(cluster, node, topic, p) for node in cluster.brokers}) == 1
                         for p in range(PARTITIONS)), 60, "replicas with the same bytes")


def producer_of(cluster: Cluster, **config: Any) -> Producer:
    return Producer({"bootstrap.servers": cluster.bootstrap, "enable.idempotence": True,
                     "message.timeout.ms": 60000, "log_level": 0, **config})


def batch_of(record: bytes, codec: int = NONE) -> bytes:
    return bytes(batch([1000], codec=codec, value=record))


def to_partition_0(topic: str, records: bytes, acks: int) -> dict[str, Any]:
    return {"Acks": acks, "TimeoutMs": 30000, "TransactionalId": None,
            "TopicData": [{"Name": topic, "PartitionData": [{"Index": 0, "Records": records}]}]}


@case
def they_are_stored_once_and_in_order_while_brokers_go(cluster: Cluster) -> None:
    topic = new_topic(cluster, "large", PARTITIONS, min_insync_replicas=2, segment_bytes=4 << 20)
    producer = producer_of(cluster)
    told: list[Any] = []
    count = 0
    for node, leave in ("broker-1", cluster.kill), ("broker-2", cluster.stop):
        for _ in range(120):
            producer.produce(topic, value(count), partition=count % PARTITIONS,
                             on_delivery=lambda error, _: told.append(error))
            count += 1
        wait_for(lambda: producer.poll(0.01) >= 0 and len(told) > count - 110, 60, "first acks")
        leave(node)
        assert producer.flush(90) == 0
        cluster.start(node)
        cluster.wait_until_whole()
    assert told == [None] * count, {str(error) for error in told}
    assert numbers(cluster, topic) == {p: list(range(p, count, PARTITIONS))
                                       for p in range(PARTITIONS)}
    wait_for_equal_replicas(cluster, topic)
    assert "craft-io" in {name for name, _ in cluster.node("broker-3").threads()}


@case
def transactions_of_them_are_whole(cluster: Cluster) -> None:
    topic = new_topic(cluster, "transactions", PARTITIONS)
    producer = producer_of(cluster, **{"transactional.id": unique("large")})
    producer.init_transactions(60)
    for first in range(0, 60, 12):
        producer.begin_transaction()
        for number in range(first, first + 12):
            producer.produce(topic, value(number), partition=number % PARTITIONS)
        assert producer.flush(60) == 0
        (producer.abort_transaction if first % 24 else producer.commit_transaction)(60)
    producer = producer_of(cluster)
    for p in range(PARTITIONS):  # readers know the end by a record
        producer.produce(topic, value(72 + p), partition=p)
    assert producer.flush(60) == 0
    committed = [*range(12), *range(24, 36), *range(48, 60), *range(72, 76)]
    expected = {p: committed[p::PARTITIONS] for p in range(PARTITIONS)}
    wait_for(lambda: numbers(cluster, topic) == expected, 30, "what was committed")


@case
def who_asks_for_no_acks_may_close_at_once(cluster: Cluster) -> None:
    topic = new_topic(cluster, "unanswered")
    batches = [batch_of(value(number)) for number in range(40)]
    with Connection("127.0.0.1", cluster.port(cluster.leader_of(topic, 0))) as leader:
        answer = leader.call("Produce", 9, **to_partition_0(topic, batches[0], -1))
        assert answer["Responses"][0]["PartitionResponses"][0]["ErrorCode"] == 0
        for records in batches[1:]:
            leader.send("Produce", 9, **to_partition_0(topic, records, 0))
    wait_for(lambda: numbers(cluster, topic) == {0: list(range(40))}, 30, "all of them")


@case
def they_get_the_codec_that_their_topic_wants_by_then(cluster: Cluster) -> None:
    topic = new_topic(cluster, "codecs", compression_type="lz4")
    node = cluster.leader_of(topic, 0)
    client = admin(cluster)
    with Connection("127.0.0.1", cluster.port(node)) as leader:
        for number, (name, codec) in enumerate((("lz4", LZ4), ("zstd", ZSTD), ("producer", GZIP))):
            resource = ConfigResource("topic", topic, {"compression.type": name})
            client.alter_configs([resource])[resource].result(30)
            before = len(log_of(cluster, node, topic, 0))
            records = batch_of(b"%d" % number * VALUE_BYTES, GZIP)
            leader.call("Produce", 9, **to_partition_0(topic, records, -1))
            assert log_of(cluster, node, topic, 0)[before + AT_CODEC] & 7 == codec, name
    found = read_all(cluster, topic, **{"check.crcs": True})[0]
    assert [m.value() for m in found] == [b"%d" % number * VALUE_BYTES for number in range(3)]


main(needs_nodes=True, overrides=["num.network.threads=2", "num.replica.fetchers=3"])
