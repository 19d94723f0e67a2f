#!/usr/bin/python3
"""Makes the stored cluster of Apache Kafka 2.1.1. Needs Java 8 (scripts/kafka-tool.sh).

    tests/clients/record_old_cluster.py tests/e2e/zookeeper/kafka-2.1.1.tar.xz

Two brokers with two log directories each go through the protocol versions and message formats of
0.9.0, 0.10.2 and 2.1, as a cluster of that age has. There is no cluster id in meta.properties, and
topics have no ids. The archive holds:

    broker-1, broker-1.2, broker-2, broker-2.2     the log directories after a clean stop
    tree.json        every znode then, as `craft migrate` saves them
    expected.json    the records of each topic (offset, timestamp type, timestamp, key, value), and
                     the offsets of each group

    history      messages of format 0, then 1, then batches of format 2
    v0, v1       one format in every codec; they begin with a compressed message and end with a
                 message that is shorter than the header of a batch
    v1-append    format 1 with LogAppendTime
    payments     an aborted and a committed transaction
    risky        unclean.leader.election.enable=true; broker 1 stopped before its last records

Each protocol version has a group that has joined, committed and left. The coordinator compressed
the records of the second one. Broker 2 stopped last, and is the only member of every ISR.
"""
from __future__ import annotations

import json
import os
import subprocess
import sys
from typing import Any

from confluent_kafka import Consumer, Producer

from ends import finish
from nodes import run
from on_zookeeper import CHROOT, OnZooKeeper

from lib import DIR, create_topic, produce_all, read_all, wait_for  # isort: skip (ends.py finds it)
from zookeeper import ZooKeeper  # isort: skip

RELEASE = "2.1.1"
FIRST_TIMESTAMP = 1_500_000_000_000
TOPICS = ("history", "v0", "v1", "v1-append", "payments", "risky")


class Recording:
    def __init__(self, cluster: OnZooKeeper) -> None:
        self.cluster: Any = cluster
        self.written = 0
        self.groups: dict[str, dict[str, int]] = {}

    def restart(self, version: str, **settings: Any) -> None:
        for node in self.cluster.brokers:
            node.stop()
            self.cluster.write_old(node, log_dirs=f"{node.data},{node.data}.2",
                                   inter_broker_protocol_version=version,
                                   log_message_format_version=version, log_retention_hours=-1,
                                   log_cleaner_enable="false", **settings)
        self.cluster.start()

    def create(self, topic: str, **config: Any) -> None:
        create_topic(self.cluster, topic, replicas=2, retention_ms=-1, segment_bytes=1500, **config)
        self.cluster.lasting.add(topic)

    def write(self, topic: str) -> None:
        for codec in ("gzip", "none", "snappy", "lz4"):
            records = [{"key": f"k{n % 4}", "value": f"{codec} {n} " * 8,
                        "timestamp": FIRST_TIMESTAMP + 1000 * n}
                       for n in range(self.written, self.written + 6)]
            self.written += len(records)
            config: Any = {"compression.type": codec, "linger.ms": 500}
            produce_all(self.cluster, topic, records, **config)
        produce_all(self.cluster, topic, [{"key": "k", "value": "v",
                                           "timestamp": FIRST_TIMESTAMP + 1000 * self.written}])
        self.written += 1

    def consume(self, group: str) -> None:
        consumer = Consumer({"bootstrap.servers": self.cluster.bootstrap, "group.id": group,
                             "enable.auto.commit": False, "auto.offset.reset": "earliest"})
        consumer.subscribe(["history"])
        for _ in range(10 + len(self.groups)):
            message = wait_for(lambda: consumer.poll(1), 60, f"a record for {group}")
        consumer.commit(message, asynchronous=False)
        consumer.close()
        self.groups[group] = {"history-0": message.offset() + 1}

    def pay(self) -> None:
        producer = Producer({"bootstrap.servers": self.cluster.bootstrap,
                             "transactional.id": "teller"})
        producer.init_transactions(60)
        for end in producer.abort_transaction, producer.commit_transaction:
            producer.begin_transaction()
            producer.produce("payments", key="k", value=end.__name__)
            assert producer.flush(60) == 0
            end(60)
        producer.begin_transaction()  # the last record is no marker, for read_all()
        producer.abort_transaction(60)
        produce_all(self.cluster, "payments", [{"key": "k", "value": "plain"}])

    def live(self) -> None:
        self.restart("0.9.0")
        self.create("history")
        self.write("history")
        self.consume("of-0.9.0")
        self.restart("0.10.2", offsets_topic_compression_codec=1)
        self.write("history")
        self.consume("of-0.10.2")
        self.restart("2.1")
        self.write("history")
        self.consume("of-2.1")
        self.create("v0", message_format_version="0.9.0")
        self.create("v1", message_format_version="0.10.2")
        self.create("v1-append", message_format_version="0.10.2",
                    message_timestamp_type="LogAppendTime")
        self.create("payments")
        self.create("risky", unclean_leader_election_enable="true")
        for topic in ("v0", "v0", "v1", "v1", "v1-append", "risky"):
            self.write(topic)
        self.pay()
        self.cluster.wait_until_served()
        self.cluster.brokers[0].stop()
        self.write("risky")

    def expected(self) -> dict[str, Any]:
        return {"groups": self.groups, "topics": {
            topic: [[m.offset(), *m.timestamp(), m.key().decode(), m.value().decode()]
                    for m in read_all(self.cluster, topic)[0]] for topic in TOPICS}}


def tree_of(server: ZooKeeper) -> dict[str, Any]:
    tree = {}
    with server.client() as client:
        paths = [f"/{name}" for name in client.get_children(CHROOT)]
        while paths:
            path = paths.pop()
            data, stat = client.get(CHROOT + path)
            tree[path] = {"version": stat.version, "czxid": stat.czxid, "mtime": stat.mtime,
                          "ephemeral_owner": stat.ephemeralOwner,
                          **({} if data is None else {"data": data.decode()})}
            paths += [f"{path}/{name}" for name in client.get_children(CHROOT + path)]
    return tree


def record(release: str) -> None:
    cluster: Any
    with ZooKeeper(os.path.join(DIR, "zookeeper"), data=False) as server, \
            OnZooKeeper("old", release, server, brokers=2) as cluster:
        recording = Recording(cluster)
        recording.live()
        expected = recording.expected()
        cluster.brokers[1].stop()
        for name, content in ("expected.json", expected), ("tree.json", tree_of(server)):
            with open(os.path.join(cluster.dir, name), "w", encoding="utf-8") as file:
                json.dump(content, file, indent=0, sort_keys=True)
        subprocess.run(["tar", "-cJf", os.path.abspath(sys.argv[1]), "--sort=name", "--owner=0",
                        "--group=0", "-C", cluster.dir, "broker-1", "broker-1.2", "broker-2",
                        "broker-2.2", "tree.json", "expected.json"], check=True)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    finish([run(RELEASE, record, "is recorded")])
