#!/usr/bin/python3
"""craft restore: a cluster back from its object store, a deleted topic back within its grace time,
and the active controller's backups and purges. docs/restore.md."""
import json
import os
import shutil
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import datetime
from typing import Any

from confluent_kafka import Consumer, TopicPartition
from confluent_kafka.admin import AdminClient

import tiers
import txn
from cli_lib import FAILED, USAGE, at, json_at
from guarded import Guarded
from lib import (DIR, Cluster, Error, External, Node, case, create_topic, free_port_base, main,
                 metric, produce_all, read_all, scope, settings_of, views, wait_for)
from load import Writer
from mock_s3 import MockS3
from wire import Connection

OFFSETS = "__consumer_offsets"
SMALL = {"offsets.topic.num.partitions": "3", "transaction.state.log.num.partitions": "1",
         "group.initial.rebalance.delay.ms": "0"}
SINGLE_COPIES = {"offsets.topic.replication.factor": "1", "transaction.state.log.min.isr": "1",
                 "transaction.state.log.replication.factor": "1"}


def store_settings(store: str | list[str]) -> dict[str, str]:
    return dict(line.split("=", 1) for line in tiers.settings(store))


class Nodes(External):
    """Brokers with these ids, of which the first is the controller too."""

    def __init__(self, name: str, store: str | list[str], ids: list[int],
                 extra: dict[str, str]) -> None:
        super().__init__()
        self.dir = os.path.join(DIR, name)
        shutil.rmtree(self.dir, ignore_errors=True)
        os.makedirs(self.dir)
        base = free_port_base(2, len(ids))
        self.ports = [base + 1 + n for n in range(len(ids))]
        self.http_port = base + 1002
        quorum = f"127.0.0.1:{base + 1001}"
        common = {**store_settings(store), **SMALL, **SINGLE_COPIES, **extra,
                  "controller.quorum.voters": f"{ids[0]}@{quorum}",
                  "controller.listener.names": "CONTROLLER"}
        self.servers = [
            Node(f"{self.dir}/node-{id}", {
                **settings_of("broker", common), "process.roles": "broker", "node.id": id,
                "listeners": f"PLAINTEXT://127.0.0.1:{port}"}) for id, port in zip(ids, self.ports)]
        first = self.servers[0].settings
        first |= {**common, "process.roles": "broker,controller"}
        first["listeners"] += f",CONTROLLER://{quorum}"
        first["craft.http.listener"] = f"127.0.0.1:{self.http_port}"

    @property
    def bootstrap(self) -> str:
        return ",".join(f"127.0.0.1:{port}" for port in self.open_ports())

    def open_ports(self) -> list[int]:
        return [port for node, port in zip(self.servers, self.ports) if node.process]

    def metadata(self, topic: str | None = None) -> Any:
        client = AdminClient({"bootstrap.servers": self.bootstrap, "log_level": 0})
        found = client.list_topics(topic, timeout=5)
        return found.topics[topic] if topic else found

    def wait_until_serving(self) -> None:
        def all_see_all() -> bool:
            for port in self.open_ports():
                with Connection("127.0.0.1", port) as connection:
                    brokers = connection.call("Metadata", 7, Topics=[])["Brokers"]
                    if len(brokers) != len(self.open_ports()):
                        return False
            return True
        wait_for(all_see_all, 90, "all brokers serve")

    def metric(self, name: str) -> float:
        return metric(self.servers[0], name)


@contextmanager
def nodes(name: str, store: str | list[str], ids: list[int], **settings: str) -> Iterator[Nodes]:
    with scope():
        made = Nodes(name, store, ids, {key.replace("_", "."): v for key, v in settings.items()})
        for node in made.servers:
            node.format()
            node.start()
        made.wait_until_serving()
        yield made


def archive_of(cluster: Cluster) -> str:
    def own() -> list[str]:
        return [row["archive"] for row in json_at(cluster, "restore") if row["own"]]
    return str(wait_for(own, 60, "the cluster has an archive")[0])


def seconds(date: str | None) -> float:
    return datetime.fromisoformat(date.replace("Z", "+00:00")).timestamp() if date else 0


def state(cluster: Cluster) -> Any:
    with Connection("127.0.0.1", cluster.open_ports()[0]) as connection:
        return connection.call("DescribeArchives", 0)


def wait_for_backup(cluster: Cluster) -> None:
    """Until a restore would have all that has been acknowledged so far."""
    now_ms = time.time() * 1000
    wait_for(lambda: state(cluster)["CopiedUpToMs"] > now_ms, 60, "a backup has all records")


def offsets_keys(store: str | MockS3) -> list[str]:
    if isinstance(store, str):
        return tiers.keys(store, ".offsets")
    with store.lock:
        return [key for key in store.objects if key.endswith(".offsets")]


def wait_for_offsets(cluster: Cluster, store: str | MockS3, generation: int) -> None:
    """Until the offsets that groups have committed so far are in the store."""
    def uploaded(partition: int, end: int) -> bool:
        names = [key.split("/")[-2:] for key in offsets_keys(store)]
        return any(int(index) == partition and name.startswith(f"{generation}-") and
                   int(name[-24:-8], 16) >= end for index, name in names)
    for partition in range(3):
        end = wait_for(lambda: tiers.offset(cluster, OFFSETS, partition, "latest") + 1, 60,
                       "the end of the coordinator's log") - 1
        wait_for(lambda: end == 0 or uploaded(partition, end), 60, "a backup of the offsets")


def wait_for_rounds(cluster: Cluster, count: int) -> None:
    """Until that many more backups have been confirmed, with or without an upload."""
    for _ in range(count):
        wait_for_backup(cluster)


def restore(cluster: Cluster, *words: str) -> Any:
    return json_at(cluster, "restore", *words, "--yes", "--timeout", "60")


def fill(cluster: Cluster, topic: str, numbers: range) -> None:
    produce_all(cluster, topic, ({"value": str(n).encode(), "partition": 0} for n in numbers))


def values(cluster: Cluster, topic: str) -> list[int]:
    return [int(message.value()) for message in read_all(cluster, topic)[0]]


def committed(cluster: Cluster, group: str, topic: str, partitions: int) -> list[int]:
    consumer = Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": group})
    try:
        wanted = [TopicPartition(topic, p) for p in range(partitions)]
        return [tp.offset for tp in wait_for(lambda: consumer.committed(wanted, 30), 60, group)]
    finally:
        consumer.close()


def commit(cluster: Cluster, group: str, topic: str, offset: int) -> None:
    consumer = Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": group})
    try:
        wait_for(lambda: consumer.commit(offsets=[TopicPartition(topic, 0, offset)],
                                         asynchronous=False), 60, "a commit")
    finally:
        consumer.close()


def topic_id(cluster: Cluster, topic: str) -> str:
    rows = json_at(cluster, "topic", "list")
    return str(next(row["topicId"] for row in rows if row["name"] == topic))


def damage(path: str) -> None:
    with open(path, "r+b") as file:
        file.seek(-20, os.SEEK_END)
        byte = file.read(1)[0]
        file.seek(-1, os.SEEK_CUR)
        file.write(bytes([byte ^ 1]))


# ---- the drill ----

def pay(topic: str) -> None:
    """A process of its own, which dies with the cluster. Transactions over two partitions, of which
    every third is aborted, and a group that reads them. Prints the commits with their times."""
    cluster = External()
    producer = txn.producer_of(cluster, "payer")
    consumer = Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": "ledger",
                         "auto.offset.reset": "earliest", "auto.commit.interval.ms": 100})
    consumer.subscribe([topic])
    for number in range(100000):
        producer.begin_transaction()
        for partition in range(2):
            producer.produce(topic, str(number).encode(), partition=partition)
        if number % 3 == 2:
            producer.flush(60)
            producer.abort_transaction(60)
        else:
            producer.commit_transaction(60)
            print(json.dumps([time.time(), number]), flush=True)
        consumer.consume(100, 0.01)


def committed_numbers(cluster: Cluster, topic: str) -> list[int]:
    return [int(value) for value in txn.read_to_end(cluster, topic)]


@case
def all_disks_are_destroyed_under_load() -> None:
    lag_s = 10
    old = tiers.TieredCluster("old", controllers=1, brokers=3, overrides=[
        f"craft.remote.max.lag.ms={lag_s * 1000}", *(f"{k}={v}" for k, v in SMALL.items())])
    old.start()
    archive = archive_of(old)
    topic = tiers.new_topic(old, "payments", 2, retention_ms=-1)
    plain = create_topic(old, "plain")
    fill(old, plain, range(5))
    commit(old, "ahead", topic, 10**9)
    commit(old, "plain-reader", plain, 5)
    at(old, "quota", "set", "user", "alice", "producer_byte_rate=1000000")
    payments = os.path.join(DIR, "payments")
    with open(payments, "w") as out, open(payments + ".log", "w") as log:
        payer = subprocess.Popen([sys.executable, __file__, "--pay", topic], stdout=out, stderr=log,
                                 env={**os.environ, "CRAFT_BOOTSTRAP": old.bootstrap})
    try:
        wait_for(lambda: min(committed(old, "ledger", topic, 2)) > 10, 90, "the group commits")
        wait_for_offsets(old, old.store, 1)
        wait_for_backup(old)
        assert payer.poll() is None, f"see {payments}.log"
        destroyed = time.time()
        old.kill()
    finally:
        payer.kill()
        payer.wait()
    with open(payments) as lines:
        acknowledged = [json.loads(line) for line in lines if line.endswith("\n")]
    for name in os.listdir(old.dir):
        if os.path.isdir(os.path.join(old.dir, name)):
            shutil.rmtree(os.path.join(old.dir, name))

    with nodes("new", old.store, [11, 12]) as new:
        shown, complaint = at(new, "restore", archive, text="no\n", status=FAILED)
        assert "Tiered topics have all records that were acknowledged before" in shown, shown
        assert "replication factor is lowered" in complaint and "nothing was changed" in complaint
        assert len(tiers.keys(os.path.join(old.store, archive), ".claim")) == 1
        plan = json_at(new, "restore", archive, "--dry-run")
        assert "Restored." in at(new, "restore", archive, "--timeout", "60", text="yes\r\n")[0]
        assert restore(new, archive)["alreadyRestored"]
        assert all(views(new, topic))

        stated = seconds(plan["recordsUpTo"])
        print(f"the stated time is {destroyed - stated:.1f} s before the loss")
        assert destroyed - stated <= lag_s
        producer = txn.producer_of(new, "payer")
        for partition in range(2):
            txn.write(producer, topic, [-3], partition=partition)
        found = wait_for(lambda: (all_ := committed_numbers(new, topic)).count(-3) == 2 and all_,
                         60, "new transactions follow the restored ones")
        due = [number for when, number in acknowledged if when < stated]
        assert due and all(found.count(number) == 2 for number in due), (due, found)
        assert all(number % 3 != 2 and found.count(number) <= 2 for number in found), found

        ends = [p["endOffset"] for p in plan["partitions"] if p["topic"] == topic]
        assert all(10 < at_ <= end for at_, end in zip(committed(new, "ledger", topic, 2), ends))
        assert committed(new, "ahead", topic, 1) == ends[:1]
        assert committed(new, "plain-reader", plain, 1) == [0] and values(new, plain) == []
        assert (plan["groups"], plan["quotas"]) == (3, 1), plan
        assert "alice" in at(new, "quota", "list")[0]
        assert "retention.ms" in at(new, "topic", "configs", topic)[0]
        wait_for(lambda: {key.split("/")[0] for key in tiers.keys(old.store)} == {archive}, 60,
                 "the new cluster's own archive is gone")


@case
def offsets_are_pruned_and_restored_when_pages_of_listings_are_short() -> None:
    s3 = MockS3()
    s3.page_size = 1  # S3 may end a page early, as it does among many delete markers
    with nodes("paged-old", s3.settings(), [1]) as old:
        archive = archive_of(old)
        topic = tiers.new_topic(old, "paged", replicas=1)
        fill(old, topic, range(5))
        for offset in (1, 2, 3):
            commit(old, "reader", topic, offset)
            wait_for_offsets(old, s3, 1)
        wait_for(lambda: len(offsets_keys(s3)) == 2, 60, "the oldest offsets are deleted")
        wait_for_backup(old)
    with nodes("paged-new", s3.settings(), [1]) as new:
        restore(new, archive)
        assert committed(new, "reader", topic, 1) == [3]


# ---- generations ----

@case
def an_old_cluster_that_still_runs_harms_nothing() -> None:
    store = tiers.new_store()
    with nodes("first", store, [1], craft_remote_deleted_topic_grace_ms="0",
               log_retention_ms="1500") as first, nodes("second", store, [2]) as second:
        archive = archive_of(first)
        kept, doomed = (tiers.new_topic(first, name, 1, 1, retention_ms=-1)
                        for name in ("kept", "doomed"))
        commit(first, "reader", kept, 7)
        fill(first, doomed, range(100))
        fill(first, kept, range(100))
        wait_for_backup(first)
        assert "own archive" in at(first, "restore", archive, "--yes", status=FAILED)[1]
        assert "has topics of its own" in at(first, "restore", archive_of(second), "--yes",
                                             status=FAILED)[1]
        assert "no backup of an archive" in at(second, "restore", "A" * 21 + "Q", "--yes",
                                               status=FAILED)[1]
        at(second, "restore", "nonsense", status=USAGE)
        wait_for_offsets(first, store, 1)

        # The old cluster replaces and deletes objects of this topic all the time.
        rolling = tiers.new_topic(first, "rolling", 1, 1)
        writer = Writer(first, rolling, 1)
        writer.start()
        wait_for(lambda: tiers.offset(first, rolling, 0, "earliest") > 0, 60, "retention works")
        plan = restore(second, archive)
        at(first, "topic", "delete", doomed)
        first.servers[0].wait_for_line("has taken this cluster's archive over")
        assert state(first)["Superseded"] and first.metric("craft_archive_superseded") == 1
        assert "archive over" in at(first, "restore", "--topic", doomed, "--yes", status=FAILED)[1]
        wait_for_rounds(second, 3)
        writer.stopping.set()
        writer.join()
        reach = next(p for p in plan["partitions"] if p["topic"] == rolling)
        assert values(second, rolling) == list(range(reach["startOffset"], reach["endOffset"]))
        assert values(second, kept) == values(second, doomed) == list(range(100))

        commit(second, "reader", kept, 150)
        fill(second, kept, range(100, 200))
        wait_for_backup(second)
        with nodes("third", store, [3]) as third:
            wait_for_offsets(second, store, 2)
            restore(third, archive)  # while the second one runs
            wait_for(lambda: state(second)["Superseded"], 60, "the second one is superseded")
            assert state(third)["Generation"] == 3 and not state(third)["Superseded"]
            assert values(third, kept) == list(range(200))
            assert committed(third, "reader", kept, 1) == [150]
            commit(third, "reader", kept, 160)
            third.servers[0].stop()
            third.servers[0].start()
            third.wait_until_serving()
            assert committed(third, "reader", kept, 1) == [160]


# ---- secrets and rights ----

def call_restore(node: Guarded, user: str, archive: bytes) -> Any:
    def settled() -> Any:
        response = node.broker(user).call("RestoreArchive", 0, ArchiveId=archive, TimeoutMs=30000)
        return response if response["ErrorCode"] != 7 else None  # REQUEST_TIMED_OUT: not yet
    return wait_for(settled, 60, "a response to RestoreArchive")


@case
def a_guarded_cluster_comes_back_from_an_encrypted_backup() -> None:
    store = tiers.new_store()
    passphrase = "craft.remote.backup.passphrase"
    with Guarded("guarded-old", settings={**store_settings(store), passphrase: "right"}) as old:
        old.deny("operator", ("ALL", "CLUSTER", "kafka-cluster"))
        old.allow("bob", ("READ", "TOPIC", "secret-topic"))
        old.create_topic("secret-topic")

        def described() -> Any:
            return old.broker("admin").call("DescribeArchives", 0)
        for _ in range(2):
            now_ms = time.time() * 1000
            wait_for(lambda: described()["CopiedUpToMs"] > now_ms, 60, "another backup")
        archive = bytes(described()["ArchiveId"])
    backups = sorted(tiers.keys(store, ".backup"),
                     key=lambda key: (int(key.split("-")[-2]), key))
    damage(os.path.join(store, backups[-1]))
    owners = os.path.join(store, backups[0].split("/")[0], "owners")

    with Guarded("guarded-new", ["operator", "bob"],
                 {**store_settings(store), passphrase: "wrong"}) as new:
        new.allow("operator", ("ALTER", "CLUSTER", "kafka-cluster"))
        new.allow("bob", ("DESCRIBE", "CLUSTER", "kafka-cluster"))
        assert call_restore(new, "bob", archive)["ErrorCode"] == Error.CLUSTER_AUTHORIZATION_FAILED
        assert "encrypted with another" in call_restore(new, "operator", archive)["ErrorMessage"]
        assert len(os.listdir(owners)) == 1
        new.restart({passphrase: "right"})
        response = call_restore(new, "operator", archive)
        assert response["ErrorCode"] == 0 and response["Acls"] == 2, response
        assert response["Warnings"] == ["The newest backup is damaged. This is the one before it."]
        wait_for(lambda: "secret-topic" in new.topics(), 60, "the topic is back")
        assert len(os.listdir(owners)) == 2
        assert call_restore(new, "operator",
                            archive)["ErrorCode"] == Error.CLUSTER_AUTHORIZATION_FAILED


# ---- one topic ----

@case
def a_deleted_topic_comes_back_within_its_grace_time() -> None:
    with nodes("undelete", tiers.new_store(), [1, 2]) as cluster:
        archive_of(cluster)
        topic = tiers.new_topic(cluster, "orders", 1, 2, max_message_bytes=54321)
        first_id = topic_id(cluster, topic)
        fill(cluster, topic, range(100))
        tiers.wait_until_tiered(cluster, topic, 0, 100)
        # The second broker misses the deletion, and keeps records that were never copied.
        at(cluster, "config", "set", "topic", topic, "remote.log.copy.disable=true",
           "local.retention.bytes=-2")
        fill(cluster, topic, range(100, 110))
        away = cluster.servers[1]
        away.kill()
        wait_for(lambda: cluster.metadata(topic).partitions[0].isrs == [1], 60, "it is fenced")
        at(cluster, "topic", "delete", topic)

        assert "no deleted topic" in at(cluster, "restore", "--topic", "x", status=FAILED)[1]
        create_topic(cluster, topic, 1, 1)
        assert "name is taken" in at(cluster, "restore", "--topic", topic, status=FAILED)[1]
        at(cluster, "topic", "delete", topic)
        assert first_id in at(cluster, "restore", "--topic", topic, "--dry-run")[0]
        end = restore(cluster, "--topic", topic)["partitions"][0]["endOffset"]
        assert 100 <= end <= 110 and topic_id(cluster, topic) == first_id
        assert "54321" in at(cluster, "topic", "configs", topic)[0]
        fill(cluster, topic, range(1000, 1020))
        expected = [*range(end), *range(1000, 1020)]
        assert values(cluster, topic) == expected

        away.start()
        cluster.wait_until_serving()
        wait_for(lambda: len(cluster.metadata(topic).partitions[0].isrs) == 2, 60, "both in sync")
        plan = os.path.join(cluster.dir, "plan.json")
        with open(plan, "w") as file:
            json.dump({"version": 1,
                       "partitions": [{"topic": topic, "partition": 0, "replicas": [2]}]}, file)
        at(cluster, "partition", "reassign", "apply", plan)
        wait_for(lambda: cluster.metadata(topic).partitions[0].leader == 2, 60, "the second leads")
        assert values(cluster, topic) == expected


def plant(store: str, key: str) -> str:
    os.makedirs(os.path.dirname(os.path.join(store, key)), exist_ok=True)
    with open(os.path.join(store, key), "w") as file:
        file.write("x")
    return key


@case
def the_controller_keeps_its_archive_tidy() -> None:
    store = tiers.new_store()
    with nodes("tidy", store, [1], craft_remote_deleted_topic_grace_ms="500") as cluster:
        archive = archive_of(cluster)
        kept, doomed = (tiers.new_topic(cluster, name, 1, 1) for name in ("kept", "doomed"))
        for topic in (kept, doomed):
            fill(cluster, topic, range(10))
            tiers.wait_until_tiered(cluster, topic, 0, 10)
        prefix = f"{archive}/topics/{topic_id(cluster, doomed)}/0/"
        foreign = [plant(store, prefix + name) for name in (f"2-0-{0:016}.segment", "notes")]

        def left() -> list[str]:
            return [key for key in tiers.keys(store) if key.startswith(prefix)]
        at(cluster, "topic", "delete", doomed)
        wait_for(lambda: left() == foreign, 60, "the deleted topic is purged")
        assert "no deleted topic" in at(cluster, "restore", "--topic", doomed, status=FAILED)[1]
        plant(store, f"{prefix}1-0-{0:016}.segment")
        wait_for(lambda: left() == foreign, 60, "a late object is purged")
        wait_for(lambda: cluster.metric("craft_archive_foreign_keys") == 2, 60, "they are reported")

        def is_idle() -> bool:
            before = tiers.keys(store, ".backup")
            wait_for_rounds(cluster, 3)
            return len(before) == 2 and tiers.keys(store, ".backup") == before
        wait_for(is_idle, 60, "an idle cluster uploads nothing")

        owners = os.path.join(store, archive, "owners")
        os.rename(owners, cluster.dir + "/owners")
        cluster.servers[0].wait_for_line("the store has no claim of this cluster under")
        assert cluster.metric("craft_archive_backup_failing") == 1
        assert "no claim" in state(cluster)["Problem"]
        os.rename(cluster.dir + "/owners", owners)
        cluster.servers[0].wait_for_line("backups work again")
        assert values(cluster, kept) == list(range(10))


@case
def the_restore_lag_grows_while_a_new_controller_knows_no_time() -> None:
    with nodes("lag", tiers.new_store(), [1, 2]) as cluster:
        at(cluster, "topic", "create", "orphan", "--assignment", "2", "--config",
           "remote.storage.enable=true")
        wait_for_backup(cluster)
        cluster.servers.pop().stop()
        cluster.servers[0].stop()
        cluster.servers[0].start()
        cluster.wait_until_serving()
        wait_for(lambda: cluster.metric("craft_archive_restore_lag_seconds") > 1, 60, "the lag")
        assert state(cluster)["CopiedUpToMs"] == -1


@case
def metadata_that_were_set_back_delete_nothing() -> None:
    cluster = tiers.TieredCluster("set-back", controllers=1, brokers=1)
    cluster.start()
    archive_of(cluster)
    text = os.path.join(DIR, "exported")
    with open(text, "w") as file:
        file.write(at(cluster, "metadata", "export")[0])
    log_dir = os.path.join(cluster.dir, "controller-1")
    cluster.stop("controller-1")
    shutil.copytree(log_dir, log_dir + "-image")
    cluster.start("controller-1")
    topic = tiers.new_topic(cluster, "later", 50, 1)  # more records than a start writes
    fill(cluster, topic, range(10))
    wait_for_backup(cluster)
    cluster.stop()
    before = tiers.keys(cluster.store)
    shutil.rmtree(os.path.join(log_dir, "__cluster_metadata-0"))
    importing = ["metadata", "import", text, "--log-dir", log_dir]
    status, _, complaint = cluster.craft(*importing)
    assert status == FAILED and "Use craft restore" in complaint, complaint
    assert cluster.craft(*importing, "--with-archive")[0] == 0
    shutil.rmtree(log_dir)
    os.rename(log_dir + "-image", log_dir)
    cluster.start("controller-1")
    wait_for(lambda: "deletions are held" in cluster.log_text("controller-1"), 60,
             "the controller finds the later backup")
    cluster.stop("controller-1")
    backups = len(tiers.keys(cluster.store, ".backup"))
    cluster.start("controller-1")
    wait_for(lambda: len(tiers.keys(cluster.store, ".backup")) >= backups + 2, 60, "two backups")
    assert all(key in tiers.keys(cluster.store) for key in before if not key.endswith(".probe"))


@case
def a_missing_store_is_reported_and_stops_nothing() -> None:
    store = os.path.join(tiers.new_store(), "missing")
    with nodes("missing", store, [1]) as cluster:
        cluster.servers[0].wait_for_line("archive: no backup")
        assert store in state(cluster)["Problem"]
        assert store in at(cluster, "restore", status=FAILED)[1]
        os.mkdir(store)
        archive_of(cluster)


@case
def a_broker_stops_while_it_uploads_offsets() -> None:
    s3 = MockS3()
    cluster = Cluster("stopping", controllers=1, brokers=1, overrides=[
        *tiers.settings(s3.settings()), "craft.remote.timeout.ms=60000",
        "controlled.shutdown.enable=false",  # it is the coordinator to the end
        *(f"{k}={v}" for k, v in {**SMALL, **SINGLE_COPIES}.items())])
    cluster.start()
    s3.inject("stall", "PUT", ".offsets", times=None)
    commit(cluster, "reader", create_topic(cluster, "plain", 1, 1), 1)
    wait_for(lambda: ".offsets" in str(s3.requests), 60, "an upload of the offsets")
    cluster.stop("broker-1")


@case
def wrong_keys_are_logged_once_and_refuse_a_restore() -> None:
    s3 = MockS3()
    cluster = Cluster("keys", controllers=1, brokers=1, overrides=[
        *tiers.settings(s3.settings()), "craft.remote.s3.secret.access.key=wrong"])
    cluster.start()
    wait_for(lambda: len(s3.requests) > 3, 60, "the controller has tried several times")
    assert cluster.log_text("controller-1").count("archive: no backup") == 1
    complaint = at(cluster, "restore", "A" * 21 + "Q", "--yes", status=FAILED)[1]
    assert "the secret key is wrong" in complaint


if sys.argv[1:2] == ["--pay"]:
    pay(sys.argv[2])
else:
    main(own_clusters=True)
