#!/usr/bin/python3
"""A stored cluster of Apache Kafka 2.1.1 moves to craft: message formats 0 and 1, no cluster id in
meta.properties, no topic ids. tests/clients/record_old_cluster.py says what it holds."""
from __future__ import annotations

import glob
import json
import os
import re
import shutil
import struct
import subprocess
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from confluent_kafka import Consumer, TopicPartition
from kafka.record import MemoryRecords

from cli_lib import at, craft, json_lines
from lib import BIN, Cluster, case, http_get, main, produce_all, read_all, scrape, wait_for
from wire import Connection
from zookeeper import committed, unpack

OLD_TOPICS = ("history", "v0", "v1", "v1-append")
OVERRIDES = ("log.cleaner.backoff.ms=100", "group.initial.rebalance.delay.ms=0",
             "unclean.leader.election.interval.ms=100", "log.retention.check.interval.ms=100",
             "log.initial.task.delay.ms=0", "log.retention.ms=-1",
             "craft.http.listener=127.0.0.1:0")


class Old:
    """The stored cluster after `craft migrate copy`; only the controller runs."""

    def __init__(self, name: str, cluster_id: str | None = None) -> None:
        self.cluster = Cluster(name, controllers=1, brokers=2, log_dirs=2, overrides=OVERRIDES)
        self.dir = self.cluster.dir
        unpack(self.dir, stored="kafka-2.1.1.tar.xz")
        expected = json.loads(self.text("expected.json"))
        self.topics, self.groups = expected["topics"], expected["groups"]
        self.id = json.loads(json.loads(self.text("tree.json"))["/cluster/id"]["data"])["id"]
        self.write("cluster.conf", f"cluster-id={cluster_id or self.id}\n")
        if cluster_id is None:
            self.copy()
        self.cluster.start("controller-1")

    def copy(self) -> None:
        address = self.cluster.address("controller-1")
        self.write("first.properties",
                   f"process.roles=controller\nnode.id=3001\nlisteners=CONTROLLER://{address}\n"
                   f"controller.listener.names=CONTROLLER\nlog.dirs={self.dir}/controller-1\n"
                   f"controller.quorum.bootstrap.servers={address}\n")
        craft("migrate", "copy", "--state", f"{self.dir}/craft-migration", "--standalone",
              "--controller", f"{self.dir}/first.properties", "--tree", f"{self.dir}/tree.json")

    def text(self, name: str) -> str:
        with open(f"{self.dir}/{name}", encoding="utf-8") as file:
            return file.read()

    def write(self, name: str, text: str) -> None:
        with open(f"{self.dir}/{name}", "w", encoding="utf-8") as file:
            file.write(text)

    def serve(self) -> Cluster:
        self.cluster.start()
        self.cluster.wait_until_whole()
        return self.cluster

    def refused(self, broker: str) -> str:
        """It ends by itself; the line that says why."""
        return [line for line in self.cluster.refuses(broker).splitlines()
                if " stopping " in line][-1]

    def replica(self, broker: int, topic: str) -> str:
        path, = glob.glob(f"{self.dir}/broker-{broker}*/{topic}-0")
        return path

    def segments(self, broker: int, topic: str) -> list[str]:
        return sorted(glob.glob(f"{self.replica(broker, topic)}/*.log"))

    def log(self, broker: int, topic: str) -> bytes:
        return b"".join(map(bytes_of, self.segments(broker, topic)))

    def read(self, topic: str) -> list[list[Any]]:
        return [[m.offset(), *m.timestamp(), m.key().decode(), m.value().decode()]
                for m in read_all(self.cluster, topic, **{"check.crcs": True})[0]]

    def expect(self, *topics: str) -> None:
        for topic in topics:
            assert self.read(topic) == self.topics[topic], topic


def bytes_of(path: str) -> bytes:
    with open(path, "rb") as file:
        return file.read()


def starts(segment: bytes) -> list[int]:
    """The position of each batch or message."""
    found = [0]
    while found[-1] < len(segment):
        found.append(found[-1] + 12 + struct.unpack_from(">i", segment, found[-1] + 8)[0])
    return found[:-1]


def stored_records(pattern: str) -> Iterator[Any]:
    for path in glob.glob(pattern):
        batches = MemoryRecords(bytes_of(path))
        while batches.has_next():
            yield from batches.next_batch()


def offset_at(cluster: Cluster, topic: str, timestamp: int) -> int:
    consumer = Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": "search"})
    try:
        found, = consumer.offsets_for_times([TopicPartition(topic, 0, timestamp)], 30)
        assert found.error is None, found.error
        return int(found.offset)
    finally:
        consumer.close()


def join_and_leave(cluster: Cluster, group: str) -> None:
    consumer = Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": group,
                         "group.instance.id": "static", "enable.auto.commit": False,
                         "auto.offset.reset": "earliest"})
    consumer.subscribe(["history"])
    consumer.commit(wait_for(lambda: consumer.poll(1), 60, "a record"), asynchronous=False)
    consumer.close()


def value_versions(old: Old, key_version: int, group: str = "") -> set[int]:
    return {struct.unpack_from(">h", record.value)[0]
            for record in stored_records(f"{old.dir}/broker-2*/__consumer_offsets-*/*.log")
            if record.key[:2] == struct.pack(">h", key_version) and group.encode() in record.key}


# ---- message formats 0 and 1 ----
@case
def old_messages_are_read_everywhere() -> None:
    old = Old("read")
    cluster = old.serve()
    old.expect(*old.topics)
    for group, offsets in old.groups.items():
        assert committed(cluster.bootstrap, group, offsets) == offsets, group
    assert all(group in at(cluster, "group", "list")[0] for group in old.groups)
    for topic in OLD_TOPICS:
        rows = old.topics[topic]
        lines = at(cluster, "consume", topic, "--from-beginning", "--until-end")[0].splitlines()
        assert lines == [row[4] for row in rows], topic
        dumped = json_lines(craft("log", "dump", "--format", "json",
                                  *old.segments(2, topic))[0])
        assert [(r["offset"], r["value"]) for r in dumped if "offset" in r] == \
            [(row[0], row[4]) for row in rows], topic
        theirs = subprocess.check_output([f"{BIN}/kafka-dump-log", "--print-data-log", "--files",
                                          ",".join(old.segments(2, topic))], text=True)
        assert re.findall(r"^\| offset: (\d+) .* payload: (.*)$", theirs, re.M) == \
            [(str(row[0]), row[4]) for row in rows], theirs
    for topic, offset in ("v1", 0), ("v1", 3), ("v1", 8), ("v1", 21), ("v1", 49), ("history", 28):
        assert offset_at(cluster, topic, old.topics[topic][offset][2]) == offset, (topic, offset)
    assert offset_at(cluster, "v1-append", old.topics["v1-append"][20][2]) == 18
    assert offset_at(cluster, "history", 1) == 25  # format 0 has no timestamps
    assert offset_at(cluster, "v0", 1) == -1


@case
def old_messages_are_replicated_and_moved() -> None:
    old = Old("copied")
    for topic in OLD_TOPICS:
        shutil.rmtree(old.replica(1, topic))
    cluster = old.serve()
    for topic in OLD_TOPICS:
        before = old.replica(2, topic)
        log = old.log(2, topic)
        assert old.log(1, topic) == log, topic
        other = f"{old.dir}/broker-2" + ("" if "broker-2.2" in before else ".2")
        with Connection("127.0.0.1", cluster.port("broker-2")) as connection:
            connection.call("AlterReplicaLogDirs", 2, Dirs=[
                {"Path": other, "Topics": [{"Name": topic, "Partitions": [0]}]}])
        wait_for(lambda: not os.path.exists(before) and old.log(2, topic) == log, 30,
                 f"{topic} to be moved")
    cluster.kill("broker-1")
    old.expect(*OLD_TOPICS)
    cluster.kill("broker-2")  # recovery reads every message
    old.serve()
    old.expect(*OLD_TOPICS)


@case
def a_follower_without_epochs_drops_what_the_leader_never_had() -> None:
    """The leader lacks the last two messages, of which one is compressed."""
    old = Old("diverged")
    last = old.segments(2, "v1")[-1]
    os.truncate(last, starts(bytes_of(last))[-2])
    os.unlink(os.path.join(os.path.dirname(old.replica(2, "v1")), ".kafka_cleanshutdown"))
    old.cluster.start("broker-2")
    produce_all(old.cluster, "v1", [{"key": "k", "value": "new"}], acks=1)
    for _ in range(8):
        produce_all(old.cluster, "v1", [{"key": "k", "value": "newer"}], acks=1)
    old.serve()
    assert old.log(1, "v1") == old.log(2, "v1")


@case
def a_log_may_begin_inside_of_a_compressed_message() -> None:
    old = Old("trimmed")
    cluster = old.serve()
    cluster.stop("broker-1")
    shutil.rmtree(old.replica(1, "v1"))
    at(cluster, "records", "delete", "v1", "--before-offset", "3")
    old.topics["v1"] = rows = old.topics["v1"][3:]
    assert offset_at(cluster, "v1", rows[0][2] - 2000) == 3
    old.serve()
    old.expect("v1")
    at(cluster, "config", "set", "topic", "v1", "cleanup.policy=compact",
       "min.cleanable.dirty.ratio=0.01")
    wait_for(lambda: all(old.log(broker, "v1")[16] == 2 for broker in (1, 2)), 30, "compaction")
    cluster.stop("broker-2")
    newest = {row[3]: row for row in rows}
    assert {row[3]: row for row in old.read("v1")} == newest
    at(cluster, "config", "set", "topic", "v0", "retention.ms=1")
    wait_for(lambda: offset_at(cluster, "v0", -2) == offset_at(cluster, "v0", -1), 30,
             "retention of messages without timestamps")
    assert not old.read("v0")


# ---- the first start ----
@case
def the_cluster_id_comes_from_the_controllers() -> None:
    old = Old("id")
    old.cluster.stop("controller-1")
    with ThreadPoolExecutor() as pool:
        early = pool.submit(old.cluster.start, "broker-1")
        wait_for(lambda: "server: listening" in old.cluster.log_text("broker-1"), 30, "broker 1")
        old.cluster.start("controller-1")
        early.result()
    old.serve()
    assert old.cluster.metadata().cluster_id == old.id
    for name in ("broker-1", "broker-1.2", "broker-2", "broker-2.2"):
        assert {f"cluster.id={old.id}", "version=0"} <= set(
            old.text(f"{name}/meta.properties").split()), name


@case
def pages_describe_the_metadata_log_that_was_opened_with_the_id() -> None:
    broker = Old("pages").serve().node("broker-1")
    status, report = http_get(broker, "/health/quorum")
    assert status == 200 and {"node=1", "leader=3001"} <= set(report.split()), report
    assert scrape(broker).value("kafka_server_raftmetrics_current_leader") == 3001


@case
def the_id_of_another_cluster_is_not_taken() -> None:
    old = Old("other", cluster_id="b3RoZXJDbHVzdGVyT2ZPdQ")
    assert "knows none of the 6 partitions" in old.refused("broker-2")
    assert "cluster.id" not in old.text("broker-2/meta.properties")
    assert old.segments(2, "history")


@case
def a_broker_in_the_isr_does_not_start_without_its_volume() -> None:
    old = Old("unmounted")
    old.cluster.start("broker-1")
    os.rename(f"{old.dir}/broker-2.2", f"{old.dir}/volume")
    os.mkdir(f"{old.dir}/broker-2.2")
    for _ in range(2):
        said = old.refused("broker-2")
        assert "is in the ISR of 6 partitions" in said and "payments-0" in said, said
    assert os.path.exists(f"{old.dir}/broker-2/.kafka_cleanshutdown")
    shutil.rmtree(f"{old.dir}/broker-2.2")
    os.rename(f"{old.dir}/volume", f"{old.dir}/broker-2.2")
    old.serve()
    old.expect(*old.topics)


@case
def no_unclean_election_before_every_replica_has_served() -> None:
    old = Old("unclean")
    cluster = old.cluster
    cluster.start("broker-1")
    wait_for(lambda: cluster.unfenced() == {1}, 30, "broker 1 to serve")
    cluster.settle()
    assert cluster.metadata("risky").partitions[0].leader == -1
    old.serve()
    old.expect("risky")
    cluster.stop("broker-1")  # from here on the setting counts
    produce_all(cluster, "risky", [{"key": "k", "value": "lost"}])
    cluster.stop("broker-2")
    cluster.start("broker-1")
    assert cluster.leader_of("risky", 0) == "broker-1"


@case
def an_operator_may_give_a_broker_up() -> None:
    old = Old("given-up")
    old.cluster.start("broker-1")
    wait_for(lambda: old.cluster.unfenced() == {1}, 30, "broker 1 to serve")
    old.cluster.settle()
    at(old.cluster, "partition", "elect", "risky:0", "--unclean")
    assert old.cluster.leader_of("risky", 0) == "broker-1"


# ---- the way back ----
@case
def only_what_the_old_release_reads_is_written() -> None:
    old = Old("back")
    shutil.copytree(old.replica(2, "v0"), f"{old.dir}/broker-2/deleted-long-ago-0")
    shutil.rmtree(f"{old.dir}/broker-1.2")  # a new disk
    cluster = old.serve()
    join_and_leave(cluster, "new")
    assert value_versions(old, 2, "new") == {2} and value_versions(old, 1, "new") == {3}
    assert "version=0" in old.text("broker-1.2/meta.properties").split()
    assert glob.glob(f"{old.dir}/broker-2/__craft_strays-0/deleted-long-ago-0.*-stray/*.log")
    for path in glob.glob(f"{old.dir}/broker-*/*/"):
        assert path.rstrip("/").rsplit("-", 1)[1].isdigit(), f"Kafka 2.1 stops at {path}"
    at(cluster, "feature", "upgrade", "--latest")
    join_and_leave(cluster, "later")
    assert value_versions(old, 2, "later") == {3}
    cluster.stop("broker-1")
    old.serve()
    assert "version=1" in old.text("broker-1.2/meta.properties").split()


main(own_clusters=True)
