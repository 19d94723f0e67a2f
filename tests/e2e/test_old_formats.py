#!/usr/bin/python3
"""Segments of the message formats before version 2, written by Apache Kafka (the fixture's README
says how): consumers read what they read there, and they are compacted."""
import json
import os
import shutil
import struct
from typing import Any

from confluent_kafka import Consumer, TopicPartition

from cli_lib import at
from lib import Cluster, case, main, produce_all, wait_for
from queues import ACCEPT, Queue, acquired
from wire import Connection

FIXTURE = os.path.join(os.path.dirname(os.path.abspath(__file__)),
                       "../unit/store/fixtures/old-formats")
TOPICS = ("v0", "v1", "v0-keys", "v1-keys")


def read(cluster: Cluster, topic: str) -> list[list[Any]]:
    """What the fixture's expected.json has of each record."""
    consumer = Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": "reader",
                         "enable.auto.commit": False, "enable.partition.eof": True,
                         "auto.offset.reset": "error", "check.crcs": True})
    consumer.assign([TopicPartition(topic, 0, 0)])
    found: list[list[Any]] = []
    while True:
        message = consumer.poll(30)
        assert message is not None, f"{topic}: {len(found)} records, and no end"
        if message.error():
            assert message.error().name() == "_PARTITION_EOF", message.error()
            consumer.close()
            return found
        found.append([message.offset(), *message.timestamp(),
                      *(text if text is None else text.decode()
                        for text in (message.key(), message.value()))])


@case
def records_are_what_they_were(cluster: Cluster) -> None:
    with open(os.path.join(FIXTURE, "expected.json"), encoding="utf-8") as file:
        expected = json.load(file)
    for topic in TOPICS:
        at(cluster, "topic", "create", topic, "--assignment", "1", "--config", "retention.ms=-1")
    cluster.stop("broker-1")
    for topic in TOPICS:
        theirs = os.path.join(FIXTURE, f"{topic}-0")
        for name in os.listdir(theirs):
            shutil.copy(os.path.join(theirs, name),
                        os.path.join(cluster.dir, "broker-1", f"{topic}-0", name))
    for name in os.listdir(os.path.join(cluster.dir, "broker-1")):
        if name.endswith("-offset-checkpoint"):
            os.unlink(os.path.join(cluster.dir, "broker-1", name))
    cluster.start("broker-1")
    for topic in TOPICS:
        found = wait_for(lambda: read(cluster, topic), 30, f"{topic} to be there")
        assert found == expected[topic], f"{topic}: {found}"


@case
def they_are_compacted(cluster: Cluster) -> None:
    """Into the newest format; the last segment stays what it is until it is closed."""
    for topic in ("v0-keys", "v1-keys"):
        at(cluster, "config", "set", "topic", topic, "cleanup.policy=compact", "segment.ms=1",
           "min.cleanable.dirty.ratio=0.01")
        for value in (b"new", b"newest"):
            produce_all(cluster, topic, [{"key": b"k1", "value": value}])
        newest = {row[3]: row[4] for row in read(cluster, topic)}
        wait_for(lambda: len(read(cluster, topic)) <= 8, 30, f"{topic} to be compacted")
        assert {row[3]: row[4] for row in read(cluster, topic)} == newest


def last_offset_in(records: bytes) -> int:
    """An old message has the offset of its last record, a batch that of its first."""
    offset, size, _, magic = struct.unpack_from(">qiib", records)
    if 12 + size < len(records):
        return last_offset_in(records[12 + size:])
    assert 12 + size == len(records)
    return int(offset + (struct.unpack_from(">i", records, 23)[0] if magic == 2 else 0))


@case
def a_share_group_gets_each_record_once(cluster: Cluster) -> None:
    """Of old messages, and of what compaction has left of them."""
    def dial(node: int) -> Connection:
        return Connection("127.0.0.1", cluster.port(f"broker-{node}"))

    for topic in TOPICS:
        queue, last = Queue(dial, topic), read(cluster, topic)[-1][0]
        delivered: list[int] = []
        with queue.member() as member:
            def work() -> bool:
                got = member.fetch(MaxRecords=3, ShareAcquireMode=1)
                for first, final, _ in acquired(got):
                    assert final <= last_offset_in(got["Records"])
                    delivered.extend(range(first, final + 1))
                    assert member.acknowledge((first, final, ACCEPT)) == 0
                return last in delivered
            wait_for(work, 60, f"all of {topic}")
        queue.wait_for_start(last + 1)
        assert delivered == sorted(set(delivered)), delivered
        assert {row[0] for row in read(cluster, topic)} <= set(delivered), delivered


main(needs_nodes=True, overrides=["log.cleaner.backoff.ms=100",
                                  "share.coordinator.state.topic.num.partitions=1"])
