#!/usr/bin/python3
"""craft restore: a cluster back from its object store, a deleted topic back within its grace time,
and the active controller's backups and purges. docs/operators/restore.md."""
import json
import os
import shutil
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime
from functools import partial
from pathlib import Path
from typing import Any

import zstandard
from confluent_kafka import OFFSET_INVALID, Consumer, TopicPartition

import released
import tiers
import txn
from cli_lib import FAILED, USAGE, at, json_at
from guarded import ALLOW, DENY, Guarded
from lib import (BIN, DIR, Cluster, Error, External, case, create_topic, main, produce_all,
                 read_all, views, wait_for)
from load import Writer
from mock_s3 import MockS3
from queues import TOPIC, Queue
from released import bucket
from restore_lib import SINGLE_COPIES, SMALL, archive_of, backups, nodes, restore, store_settings
from wire import Connection

OFFSETS = "__consumer_offsets"


def seconds(date: str | None) -> float:
    return datetime.fromisoformat(date.replace("Z", "+00:00")).timestamp() if date else 0


def connect(cluster: Cluster, _node: int) -> Connection:
    return Connection("127.0.0.1", cluster.open_ports()[0])


def state(cluster: Cluster) -> Any:
    with Connection("127.0.0.1", cluster.open_ports()[0]) as connection:
        return connection.call("DescribeArchives", 0)


def wait_for_backup(cluster: Cluster) -> None:
    """Until a restore would have all that has been acknowledged so far."""
    now_ms = time.time() * 1000
    wait_for(lambda: state(cluster)["CopiedUpToMs"] > now_ms, 60, "a backup has all records")


def stored_offsets(store: str | MockS3) -> dict[str, bytes]:
    if isinstance(store, str):
        return {key: Path(store, key).read_bytes() for key in tiers.keys(store, ".offsets")}
    with store.lock:
        return {key: body for key, body in store.objects.items() if key.endswith(".offsets")}


def offset_taken_ms(store: str | MockS3, group: str, least: int) -> int:
    """Waits for a backup in which all offsets of the group have got so far; returns its time."""
    def find() -> int | None:
        for key, body in stored_offsets(store).items():
            entries = zstandard.ZstdDecompressor().decompressobj().decompress(body[8:-8])
            found = entries.split(len(group).to_bytes(2, "big") + group.encode())[1:]
            if found and all(int.from_bytes(entry[20:28], "big") >= least for entry in found):
                return int(key[-24:-8], 16) % 2**62
        return None
    return int(wait_for(find, 60, f"a backup of the offsets of {group}"))


def wait_for_offsets(cluster: Cluster, store: str | MockS3, group: str, least: int) -> None:
    """Until a restore would have them."""
    taken_ms, archive = offset_taken_ms(store, group, least), archive_of(cluster)
    wait_for(lambda: round(seconds(backups(cluster, archive)[0]["recordsUpTo"]) * 1000) >= taken_ms,
             60, "a backup of the metadata states a later time")


def wait_for_rounds(cluster: Cluster, count: int) -> None:
    """Until that many more backups have been confirmed, with or without an upload."""
    for _ in range(count):
        wait_for_backup(cluster)


def fill(cluster: Cluster, topic: str, numbers: range) -> None:
    """A restored partition refuses at first, and a retry must not be overtaken."""
    produce_all(cluster, topic, ({"value": str(n).encode(), "partition": 0} for n in numbers),
                **{"max.in.flight": 1})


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
        for group, least in (("ahead", 10**9), ("plain-reader", 5), ("ledger", 11)):
            wait_for_offsets(old, old.store, group, least)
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
    with nodes("paged-old", s3.settings(), [1], offsets_topic_num_partitions="1") as old:
        archive = archive_of(old)
        topic = tiers.new_topic(old, "paged", replicas=1)
        fill(old, topic, range(5))
        for offset in range(4):
            commit(old, "reader", topic, offset)
            wait_for_offsets(old, s3, "reader", offset)
        # The older metadata backup may need the one before the newest, and has a spare.
        wait_for(lambda: len(stored_offsets(s3)) in (2, 3), 60, "the oldest offsets are deleted")
        for key in stored_offsets(s3):
            with s3.lock:
                del s3.objects[key]
        wait_for_offsets(old, s3, "reader", 3)  # although they have not changed
        wait_for_backup(old)
    with nodes("paged-new", s3.settings(), [1]) as new:
        restore(new, archive)
        assert committed(new, "reader", topic, 1) == [3]


def share_call(cluster: Cluster, api: str, **fields: Any) -> Any:
    """The only partition of the response, once it has no error."""
    def attempt() -> Any:
        with Connection("127.0.0.1", cluster.open_ports()[0]) as connection:
            response = connection.call(api, 0, **fields)
        topics = response["Groups"][0]["Topics"] if "Groups" in response else response["Responses"]
        return topics and topics[0]["Partitions"][0]["ErrorCode"] == 0 and topics[0]["Partitions"]
    return wait_for(attempt, 60, api)[0]


def alter_users(cluster: Cluster, **changes: Any) -> None:
    with connect(cluster, 1) as connection:
        response = connection.call("AlterUserScramCredentials", 0, **changes)
    assert response["Results"][0]["ErrorCode"] == 0, response


@case
def an_earlier_backup_comes_back_from_a_damaged_copy() -> None:
    store = tiers.new_store()
    with nodes("before", store, [1], log_retention_hours="1000",
               craft_remote_delete_delay_ms="3600000") as old:
        archive = archive_of(old)
        topic, ledger = (tiers.new_topic(old, name, 1, 1) for name in ("jobs", "ledger"))
        folders = [Path(store, archive, "topics", topic_id(old, name)) for name in (topic, ledger)]
        produce_all(old, topic, ({"value": str(n), "timestamp": int(time.time() - 2e6) * 1000}
                                 for n in range(10)))
        commit(old, "reader", topic, 3)
        user = {"Name": "leaver", "Mechanism": 1}
        alter_users(old, Upsertions=[{**user, "Iterations": 4096, "Salt": b"s",
                                      "SaltedPassword": bytes(32)}])
        queue = Queue(partial(connect, old), topic)
        queue.register()
        queue.finish_all_but(4, 7, until=9)
        wait_for_offsets(old, store, "reader", 3)
        wait_for_offsets(old, store, queue.group, 4)

        # The open transaction stops the copy within the committed one, and so the stated time.
        payer, other = txn.producer_of(old, "payer"), txn.producer_of(old, "other")
        payer.begin_transaction()
        other.begin_transaction()
        for producer, value in ((payer, "debit"), (other, "open"), (payer, "credit")):
            producer.produce(ledger, value)
            producer.flush(60)
        payer.commit_transaction(60)
        for group in ("reader", "late"):
            commit(old, group, topic, 9)
            offset_taken_ms(store, group, 9)
        tiers.wait_until_tiered(old, ledger, 0, 1)
        create_topic(old, "last", 1, 1)
        count = len(old.metadata().topics)
        chosen = wait_for(lambda: [row["backup"] for row in backups(old, archive)
                                   if row["topics"] == count], 60, "a backup has all topics")[0]
        alter_users(old, Deletions=[user])
        at(old, "topic", "delete", topic)
        wait_for(lambda: backups(old, archive)[0]["topics"] < count, 60, "a later backup")
        other.abort_transaction(60)
        del payer, other, producer

    for manifest in folders[0].glob("*/*.manifest"):
        manifest.unlink()
    folders[1].rename(Path(old.dir, "away"))
    with nodes("after", store, [1]) as new:
        words = [archive, "--backup", chosen]
        assert "no such backup" in at(new, "restore", archive, "--backup", "x", status=FAILED)[1]
        for mode in ("--dry-run", "--yes"):
            assert f"{ledger}-0 from offset 0" in at(new, "restore", *words, mode, status=FAILED)[1]
        assert len(tiers.keys(os.path.join(store, archive), ".claim")) == 1
        plan = json_at(new, "restore", *words, "--dry-run", "--accept-loss", "--newest-offsets")
        first = {"topic": ledger, "partition": 0, "startOffset": 0, "endOffset": 1}
        assert plan["losses"] == [first] and "log start" not in str(plan["warnings"]), plan
        Path(old.dir, "away").rename(folders[1])

        out, said = at(new, "restore", *words, "--dry-run")
        assert "PRODUCER ID" in out and "user leaver returns that was removed" in said, said
        plan = restore(new, *words)
        [torn] = [row for row in plan["transactions"] if row["cut"]]
        assert first.items() <= torn.items() and plan["shareGroups"] == 1, plan
        assert txn.read_to_end(new, ledger) == []
        assert committed(new, "reader", topic, 1) == [3] and committed(new, "late", topic, 1) == [0]
        assert share_call(new, "DescribeShareGroupOffsets",
                          Groups=[{"GroupId": queue.group, "Topics": None}])["StartOffset"] == 4
        assert "3600000000" in at(new, "topic", "configs", topic)[0]
        fill(new, topic, range(10, 20))
        tiers.wait_until_tiered(new, topic, 0, 20)
        assert values(new, topic) == list(range(20))
        queue.move_to(partial(connect, new))
        assert queue.finish_all_but(until=19) == [4, 7, *range(10, 20)]
        at(new, "topic", "delete", ledger)
        plan = restore(new, "--topic", ledger, "--as", "books")
        assert {row["topic"] for row in plan["transactions"]} == {"books"}, plan


@case
def a_bucket_of_release_aac41f76_is_restored_whole() -> None:
    store = os.path.join(tiers.new_store(), "bucket")
    released.unpack("aac41f76-bucket", "bucket", store)
    archive = tiers.keys(store)[0].split("/")[0]
    with nodes("released", store, [1], craft_remote_deleted_topic_grace_ms=str(2**42)) as new:
        warnings = restore(new, archive)["warnings"]
        expected = ["(2) have no backup", "skip input", "no limit"]
        assert all(words in text for words, text in zip(expected, warnings, strict=True)), warnings
        restore(new, "--topic", "deleted")
        wait_for_backup(new)  # the leaders have applied their retention
        seen = json.loads(Path(released.HERE, "aac41f76-bucket.json").read_text())
        assert bucket.observe(new) == seen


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
        wait_for_offsets(first, store, "reader", 7)

        # The old cluster replaces and deletes objects of this topic all the time.
        rolling = tiers.new_topic(first, "rolling", 1, 1)
        writer = Writer(first, rolling, 1)
        writer.start()
        wait_for(lambda: tiers.offset(first, rolling, 0, "earliest") > 0, 60, "retention works")
        plan = restore(second, archive, "--keep-records")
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
            wait_for_offsets(second, store, "reader", 150)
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
def a_wrong_retention_is_undone_from_an_earlier_backup() -> None:
    s3 = MockS3()
    with nodes("undo", s3.settings(), [1, 2], craft_remote_delete_delay_ms="3600000",
               craft_remote_timeout_ms="60000") as cluster, ThreadPoolExecutor() as pool:
        archive_of(cluster)
        at(cluster, "config", "set", "defaults", "log.retention.ms=3600000")
        topic = tiers.new_topic(cluster, "orders", 3, 2, max_message_bytes=54321)
        old_id = topic_id(cluster, topic)
        create_topic(cluster, "plain", 1, 1)
        produce_all(cluster, topic, ({"value": "0", "partition": p} for p in range(3)))
        wait_for_backup(cluster)
        at(cluster, "records", "delete", f"{topic}:2", "--before-offset", "1")
        fill(cluster, topic, range(1, 20))
        wait_for_backup(cluster)
        backup = json_at(cluster, "restore", "--list-backups")[0]["backup"]
        at(cluster, "config", "set", "defaults", "log.retention.ms=1")
        wait_for(lambda: tiers.offset(cluster, topic, 0, "earliest") == 20, 60, "all expire")

        def segments(partition: int) -> list[str]:
            return [key for key in list(s3.objects)
                    if f"{old_id}/{partition}/" in key and key.endswith(".segment")]
        for key in segments(1):
            del s3.objects[key]
        for source, of, name, why in ((topic, "none", "a", "no such backup"),
                                      ("none", backup, "a", "no topic none"),
                                      ("plain", backup, "a", "no tiered records"),
                                      (topic, backup, topic, "name is taken"),
                                      (topic, backup, OFFSETS, "internal topic"),
                                      (old_id, backup, "a", "a-1 from offset 0 to 1")):
            assert why in at(cluster, "restore", "--topic", source, "--backup", of, "--as", name,
                             "--yes", status=FAILED)[1]
        words = "--topic", topic, "--backup", backup, "--as", "before", "--accept-loss"
        assert "New topic before" in at(cluster, "restore", *words, "--dry-run")[0]

        # One download is garbled, and purges run while no topic has the copied segments.
        def purges() -> int:
            return str(s3.requests).count("garbage%2Ftopics")
        s3.inject("wrong bytes", "GET", segments(0)[0])
        s3.inject("stall", "PUT", ".manifest", times=None)
        restoring = pool.submit(restore, cluster, *words)
        cluster.servers[0].wait_for_line("copying a topic")
        first = purges()
        wait_for(lambda: purges() > first + 2, 60, "a whole purge")
        s3.heal()
        assert restoring.result()["backup"] == backup
        assert "garbage/topics" not in str(list(s3.objects))

        for key in segments(0):
            del s3.objects[key]
        fill(cluster, "before", range(20, 25))
        tiers.wait_until_tiered(cluster, "before", 0, 25)
        assert values(cluster, "before") == list(range(25))
        assert [tiers.offset(cluster, "before", p, "latest") for p in (1, 2)] == [1, 1]
        assert "54321" in at(cluster, "topic", "configs", "before")[0]
        at(cluster, "archive", "verify", "before", "--read")


def wait_for_assignment(queue: Queue, topics: int) -> None:
    """A worker stays subscribed. It joins again with each heartbeat, to get all its assignment."""
    def is_assigned() -> bool:
        response = queue.call(1, "ShareGroupHeartbeat", 1, GroupId=queue.group, MemberId="worker",
                              SubscribedTopicNames=[queue.topic])
        return not response["ErrorCode"] and len(
            response["Assignment"]["TopicPartitions"]) == topics
    wait_for(is_assigned, 60, f"an assignment of {topics} topics")


@case
def groups_go_on_in_a_restored_topic_where_they_were() -> None:
    with nodes("positions", tiers.new_store(), [1]) as cluster:
        archive_of(cluster)
        topic = tiers.new_topic(cluster, "jobs", 1, 1, local_retention_bytes=-2)
        fill(cluster, topic, range(10))
        tiers.wait_until_tiered(cluster, topic, 0, 10)
        queue = Queue(partial(connect, cluster), topic)
        queue.alter(TOPIC, topic, {"remote_log_copy_disable": "true"})
        fill(cluster, topic, range(10, 15))
        queue.register()
        wait_for_assignment(queue, 1)
        queue.finish_all_but(4, until=14)
        commit(cluster, "behind", topic, 3)
        commit(cluster, "ahead", topic, 15)
        epoch = queue.described(topic)["Partitions"][0]["LeaderEpoch"]

        at(cluster, "topic", "delete", topic)
        wait_for_assignment(queue, 0)
        create_topic(cluster, topic, 1, 1)
        cluster.servers[0].stop()
        cluster.servers[0].start()
        cluster.wait_until_serving()
        assert committed(cluster, "behind", topic, 1) == [OFFSET_INVALID]
        wait_for_assignment(queue, 1)
        at(cluster, "topic", "delete", topic)
        wait_for_assignment(queue, 0)

        assert restore(cluster, "--topic", topic)["partitions"][0]["endOffset"] == 10
        wait_for_assignment(queue, 1)
        assert committed(cluster, "behind", topic, 1) == [3]
        assert committed(cluster, "ahead", topic, 1) == [10]
        fill(cluster, topic, range(10, 13))
        assert queue.finish_all_but(until=12) == [4, 10, 11, 12]
        # A consumer validates the leader epoch of its committed offset.
        ended = queue.call(1, "OffsetForLeaderEpoch", 4, ReplicaId=-1, Topics=[
            {"Topic": topic, "Partitions": [{"LeaderEpoch": epoch}]}])
        assert ended["Topics"][0]["Partitions"][0]["EndOffset"] == 10, ended


@case
def a_restored_topic_is_no_weaker_than_it_was() -> None:
    with nodes("weaker", tiers.new_store(), [1, 2], default_replication_factor="2",
               authorizer_class_name="org.apache.kafka.metadata.authorizer.StandardAuthorizer",
               super_users="User:ANONYMOUS") as cluster:
        archive_of(cluster)
        topic = tiers.new_topic(cluster, "pay.board", 1, 2)
        fill(cluster, topic, range(10))
        tiers.wait_until_tiered(cluster, topic, 0, 10)
        with connect(cluster, 1) as connection:
            created = connection.call("CreateAcls", 2, Creations=[
                {"ResourceType": 2, "ResourceName": name, "ResourcePatternType": pattern,
                 "Principal": "User:bob", "Host": "*", "Operation": 3, "PermissionType": permission}
                for name, pattern, permission in (("pay.", 4, ALLOW), (topic, 3, DENY))])
        assert not any(result["ErrorCode"] for result in created["Results"]), created
        at(cluster, "topic", "delete", topic)
        words = "restore", "--topic", topic, "--as", "pay.copy"

        def wait_until_plan_says(text: str) -> None:
            command = [BIN + "/craft", *words, "--dry-run", "-b", cluster.bootstrap]
            wait_for(lambda: text in subprocess.run(command, capture_output=True, text=True,
                                                    timeout=60).stderr, 60, text)
        at(cluster, "config", "set", "broker", "2", "cordoned.log.dirs=*")
        wait_until_plan_says("sets default.replication.factor")
        at(cluster, *words, "--yes", status=FAILED)
        at(cluster, "config", "unset", "broker", "2", "cordoned.log.dirs")
        wait_until_plan_says("gets an ACL of the old one: DENY READ for User:bob")
        at(cluster, *words, "--yes")
        cluster.settle()
        assert len(cluster.metadata("pay.copy").partitions[0].replicas) == 2
        for name, status in ("pay.other", 0), ("pay.copy", FAILED):
            at(cluster, "acl", "check", "User:bob", "read", "topic", name, status=status)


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

        # Only the deletion has these records copied, and then the name is taken again.
        busy = "busy"
        at(cluster, "topic", "create", busy, "--assignment", "1:2", "--config",
           "remote.storage.enable=true", "--config", "remote.copy.lag.ms=3600000")
        fill(cluster, busy, range(300))
        at(cluster, "topic", "delete", busy)
        create_topic(cluster, busy, 1, 1)
        fill(cluster, busy, range(300, 305))
        restore(cluster, "--topic", busy, "--as", "saved")
        assert values(cluster, "saved") + values(cluster, busy) == list(range(305))

        # The second broker runs on, and sees only that the topic id has changed its name.
        away.pause()
        with Connection("127.0.0.1", cluster.ports[0]) as connection:
            # This change ends the fetch of metadata that it has under way.
            connection.call("DeleteTopics", 5, TopicNames=[busy])
            connection.call("DeleteTopics", 5, TopicNames=["saved"], TimeoutMs=1)
            response = connection.call("RestoreArchive", 0, Topic="saved", NewName="renamed")
        away.resume()
        assert response["Topics"][0]["Name"] == "renamed", response
        wait_for(lambda: list(Path(cluster.dir).glob("node-2/renamed-0")), 60, "its new log")
        fill(cluster, "renamed", range(300, 310))
        assert values(cluster, "renamed") == list(range(310))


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
