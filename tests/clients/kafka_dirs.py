#!/usr/bin/python3
"""Partition directories that Apache Kafka wrote open here whole, and ours open there.

    tests/clients/kafka_dirs.py           written by 3.9 and 4.4, and read by them
    tests/clients/kafka_dirs.py 4.4.0     by one release

A cluster of one broker writes topics of several kinds: every codec, many segments, committed and
aborted transactions, compacted keys, a group's offsets. Others begin with segments of the message
formats before version 2 (the README of tests/unit/store/fixtures). It stops, the files of its
partitions take the place of those in a cluster of the other make, and everything must read the same
there; a transactional producer goes on with its id. The jars come from Maven Central
(scripts/kafka-tool.sh); where they cannot be had, this is skipped.
"""
from __future__ import annotations

import os
import shutil
import subprocess
import sys
import time
from collections.abc import Callable
from typing import Any

from confluent_kafka import OFFSET_INVALID, Consumer, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

from ends import finish

from lib import KAFKA_TOOL, ROOT, Cluster, Node, free_port_base, fresh_dir, wait_for

RELEASES = ("3.9.1", "4.4.0")
SKIPPED = 77
CODECS = ("none", "gzip", "snappy", "lz4", "zstd")
GROUP = "shop"
TRANSACTIONAL_ID = "payments"
ONE_OF_EACH = {
    "offsets.topic.num.partitions": 1, "offsets.topic.replication.factor": 1,
    "transaction.state.log.num.partitions": 1, "transaction.state.log.replication.factor": 1,
    "transaction.state.log.min.isr": 1, "group.initial.rebalance.delay.ms": 0,
    "log.cleaner.backoff.ms": 100,
}
OLD_TOPICS = ("v0", "v1", "v0-keys", "v1-keys")
TOPICS = {
    "codecs": {},
    "segments": {"segment.bytes": "1048576"},
    "transactions": {},
    "compacted": {"cleanup.policy": "compact", "segment.bytes": "1048576",
                  "min.cleanable.dirty.ratio": "0.01"},
    **{name: {"retention.ms": "-1"} for name in OLD_TOPICS},
}
PARTITIONS = [f"{name}-0" for name in [*TOPICS, "__consumer_offsets", "__transaction_state"]]
OLD_FORMATS = os.path.join(ROOT, "tests/unit/store/fixtures/old-formats")
Records = list[tuple[Any, ...]]


class Ours:
    """One controller and one broker of ours."""

    def __init__(self) -> None:
        overrides = [f"{name}={value}" for name, value in ONE_OF_EACH.items()]
        self.cluster = Cluster("ours", controllers=1, brokers=1, overrides=overrides)
        self.bootstrap = self.cluster.bootstrap
        self.data = os.path.join(self.cluster.dir, "broker-1")

    def start(self) -> None:
        self.cluster.start()

    def stop(self) -> None:
        self.cluster.stop()


class Apache(Node):
    """One process of Apache Kafka that is controller and broker."""

    def __init__(self, release: str) -> None:
        self.data = os.path.join(fresh_dir(f"apache-{release}"), "data")
        port = free_port_base(1, 1)
        self.bootstrap = f"127.0.0.1:{port}"
        settings = {
            **ONE_OF_EACH, "process.roles": "broker,controller", "node.id": 1,
            "listeners": f"PLAINTEXT://{self.bootstrap},CONTROLLER://127.0.0.1:{port + 1000}",
            "controller.listener.names": "CONTROLLER",
            "controller.quorum.voters": f"1@127.0.0.1:{port + 1000}",
        }
        super().__init__(self.data, settings, kafka=release)
        self.format()

    def start(self) -> None:
        self.launch()
        client = AdminClient({"bootstrap.servers": self.bootstrap, "log_level": 0})
        wait_for(lambda: client.list_topics(timeout=5).brokers, 120, "Apache Kafka to serve")


Side = Ours | Apache


# ---- writing ----
def create_topics(side: Side) -> None:
    client = AdminClient({"bootstrap.servers": side.bootstrap})
    topics = [NewTopic(name, 1, 1, config=config) for name, config in TOPICS.items()]
    for future in client.create_topics(topics).values():
        future.result(30)


def produce(side: Side, topic: str, records: list[tuple[Any, Any]], **config: Any) -> None:
    errors: list[Any] = []

    def done(error: Any, _: Any) -> None:
        if error:
            errors.append(error)
    producer = Producer({"bootstrap.servers": side.bootstrap, "linger.ms": 20, **config})
    for number, (key, value) in enumerate(records):
        producer.produce(topic, key=key, value=value, headers=[("n", str(number))],
                         on_delivery=done)
        producer.poll(0)
    assert producer.flush(60) == 0 and not errors, errors


def transactional(side: Side) -> Producer:
    producer = Producer({"bootstrap.servers": side.bootstrap,
                         "transactional.id": TRANSACTIONAL_ID})
    producer.init_transactions(60)
    return producer


def in_transaction(producer: Producer, value: str, end: Callable[[float], None]) -> None:
    producer.begin_transaction()
    for number in range(10):
        producer.produce("transactions", key=str(number), value=value)
    producer.flush(30)
    end(30)


def write(side: Side) -> None:
    for codec in CODECS:
        produce(side, "codecs", [(codec, b"%d" % n * 50) for n in range(100)],
                **{"compression.type": codec})
    produce(side, "segments", [(None, os.urandom(1000)) for _ in range(3500)])
    producer = transactional(side)
    for value in "first", "second", "third":
        in_transaction(producer, value, producer.commit_transaction)
        in_transaction(producer, "never", producer.abort_transaction)
    for turn in range(4):
        produce(side, "compacted", [(f"key {n % 50}", b"%d" % turn * 2000) for n in range(700)])
    produce(side, "compacted", [("key 7", None)])
    for topic in OLD_TOPICS:
        produce(side, topic, [("new", b"in the newest format")])
    consumer = Consumer({"bootstrap.servers": side.bootstrap, "group.id": GROUP})
    wait_for(lambda: consumer.commit(offsets=[TopicPartition("codecs", 0, 123)],
                                     asynchronous=False), 60, "the group's commit")
    consumer.close()


def wait_until_compacted(side: Side) -> None:
    wait_for(lambda: len(read(side, "compacted", "read_uncommitted")) < 1400, 60,
             "what is old to go")


# ---- reading ----
def read(side: Side, topic: str, isolation: str) -> Records:
    consumer = Consumer({"bootstrap.servers": side.bootstrap, "group.id": "reader",
                         "enable.auto.commit": False, "auto.offset.reset": "error",
                         "enable.partition.eof": True, "isolation.level": isolation,
                         "check.crcs": True})
    low, _ = consumer.get_watermark_offsets(TopicPartition(topic, 0), timeout=30)
    consumer.assign([TopicPartition(topic, 0, low)])
    found: Records = []
    deadline = time.monotonic() + 60
    while True:
        assert time.monotonic() < deadline, f"{topic}: {len(found)} records, and no end"
        message = consumer.poll(1)
        if message is None:
            continue
        if message.error():
            if message.error().name() == "_PARTITION_EOF":
                consumer.close()
                return found
            raise KafkaException(message.error())
        found.append((message.offset(), message.key(), message.value(), message.headers(),
                      message.timestamp()))


def read_everything(side: Side) -> dict[str, Any]:
    found: dict[str, Any] = {f"{topic} {isolation}": read(side, topic, isolation)
                             for topic in TOPICS
                             for isolation in ("read_committed", "read_uncommitted")}
    consumer = Consumer({"bootstrap.servers": side.bootstrap, "group.id": GROUP})
    committed = wait_for(lambda: consumer.committed([TopicPartition("codecs", 0)], timeout=10), 60,
                         "the group's offsets")
    found["group"] = committed[0].offset
    consumer.close()
    return found


# ---- moving ----
def is_of_the_log(name: str) -> bool:
    """Everything but the topic's id, which is the other cluster's."""
    return name != "partition.metadata"


def replace_files(old: str, new: str) -> None:
    for name in filter(is_of_the_log, os.listdir(new)):
        os.unlink(os.path.join(new, name))
    for name in filter(is_of_the_log, os.listdir(old)):
        shutil.copy2(os.path.join(old, name), os.path.join(new, name))


def begin_with_old_formats(side: Side) -> None:
    """Nobody writes them any more: the topics get the files that somebody did write."""
    side.start()
    create_topics(side)
    side.stop()
    for topic in OLD_TOPICS:
        replace_files(os.path.join(OLD_FORMATS, f"{topic}-0"),
                      os.path.join(side.data, f"{topic}-0"))
    for name in os.listdir(side.data):
        if name.endswith("-offset-checkpoint"):
            os.unlink(os.path.join(side.data, name))


def move_partitions(source: Side, target: Side) -> None:
    for partition in PARTITIONS:
        replace_files(*(os.path.join(side.data, partition) for side in (source, target)))
    for name in os.listdir(target.data):
        if name.endswith("-offset-checkpoint"):
            shutil.copy2(os.path.join(source.data, name), os.path.join(target.data, name))


def check_move(source: Side, target: Side, names_topic_ids: bool) -> None:
    begin_with_old_formats(source)
    source.start()
    write(source)
    wait_until_compacted(source)
    source.stop()
    target.start()
    create_topics(target)
    write(target)  # so that internal topics are there
    target.stop()
    source.start()
    written = read_everything(source)
    source.stop()
    move_partitions(source, target)
    target.start()
    found = read_everything(target)
    assert written["group"] == 123
    if names_topic_ids:  # the offset is of the other cluster's topic; a migration keeps the ids
        written["group"] = OFFSET_INVALID
    for name, records in written.items():
        assert found[name] == records, f"{name} is not what it was"
    assert len(written["transactions read_committed"]) == 30
    assert all(len(written[f"{topic} read_committed"]) == 25 for topic in OLD_TOPICS)
    producer = transactional(target)
    in_transaction(producer, "fourth", producer.commit_transaction)
    assert len(read(target, "transactions", "read_committed")) == 40
    target.stop()


def run(what: str, source: Side, target: Side, names_topic_ids: bool = False) -> str:
    try:
        check_move(source, target, names_topic_ids)
    except (AssertionError, KafkaException) as error:
        print(f"FAIL     {what}: {str(error)[:2000]}", flush=True)
        return "failed"
    finally:
        source.stop()
        target.stop()
    print(f"ok       {what}", flush=True)
    return "passed"


def main() -> None:
    ends = []
    for release in sys.argv[1:] or RELEASES:
        fetch = subprocess.run([KAFKA_TOOL, "--fetch"], capture_output=True, text=True,
                               env={**os.environ, "KAFKA_RELEASE": release})
        if fetch.returncode == SKIPPED:
            print(f"SKIPPED  Apache Kafka {release}: {fetch.stderr.strip()}", flush=True)
            ends.append("skipped")
            continue
        ends.append(run(f"{release} writes, we read", Apache(release), Ours(), release >= "4.1"))
        ends.append(run(f"we write, {release} reads", Ours(), Apache(release)))
    finish(ends)


if __name__ == "__main__":
    main()
