#!/usr/bin/python3
"""cleanup.policy=compact on a real cluster: what is left of keyed records, on leaders and
followers, and what coordinators find in their logs afterwards."""
import glob
import os
import shutil
import time
from typing import Any

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import ConfigResource

from lib import (Cluster, admin, case, committed_offsets, main, new_topic, produce_all, read_all,
                 unique, wait_for)
from moves import move, raw
from txn import producer_of, read_to_end

KEYS = 40
QUICK: dict[str, Any] = {"segment_ms": 50, "min_cleanable_dirty_ratio": 0.01}
COMPACTED = "cleaner: log compacted partition="


def set_config(cluster: Cluster, topic: str, **config: object) -> None:
    resource = ConfigResource(ConfigResource.Type.TOPIC, topic,
                              set_config={k.replace("_", "."): str(v) for k, v in config.items()})
    client = admin(cluster)
    client.alter_configs([resource])[resource].result(20)


def write(cluster: Cluster, topic: str, rounds: int, first: int = 0) -> dict[bytes, bytes]:
    """Every key once a round, each round in a segment of its own."""
    newest = {}
    for n in range(first, first + rounds):
        records = [{"key": b"key %d" % key, "value": b"%d of %d" % (n, key)} for key in range(KEYS)]
        newest.update({r["key"]: r["value"] for r in records})
        produce_all(cluster, topic, records, **{"enable.idempotence": True})
        time.sleep(0.06)  # longer than segment.ms
    return newest


def wait_until_compact(cluster: Cluster, topic: str, records_max: int) -> dict[bytes, bytes]:
    """The last values, when no more records than that are left."""
    def look() -> dict[bytes, bytes] | None:
        messages = read_all(cluster, topic)[0]
        few = len(messages) <= records_max
        return {m.key(): m.value() for m in messages} if few else None
    return wait_for(look, 60, f"{topic} has at most {records_max} records")


@case
def the_newest_record_of_each_key_stays(cluster: Cluster) -> None:
    topic = new_topic(cluster, "keyed", cleanup_policy="compact", **QUICK)
    newest = write(cluster, topic, 12)
    # The active segment has one round, the others one record a key at most.
    assert wait_until_compact(cluster, topic, 2 * KEYS) == newest
    end = newest and read_all(cluster, topic)[0][-1].offset()
    assert end == 12 * KEYS - 1, end
    for node in cluster.brokers:
        wait_for(lambda: COMPACTED + topic in cluster.log_text(node), 30, f"{node} compacts, too")
        assert cluster.node(node).yields_in("craft-cleaner")


@case
def whoever_leads_next_has_the_same(cluster: Cluster) -> None:
    topic = new_topic(cluster, "led", cleanup_policy="compact", **QUICK)
    newest = write(cluster, topic, 8)
    wait_until_compact(cluster, topic, 2 * KEYS)
    leader = cluster.leader_of(topic, 0)
    cluster.kill(leader)
    newest.update(write(cluster, topic, 3, first=8))
    assert wait_until_compact(cluster, topic, 2 * KEYS) == newest
    cluster.start(leader)
    cluster.wait_until_whole()
    assert wait_until_compact(cluster, topic, 2 * KEYS) == newest


@case
def deleted_keys_go(cluster: Cluster) -> None:
    topic = new_topic(cluster, "deleted", cleanup_policy="compact", delete_retention_ms=1, **QUICK)
    write(cluster, topic, 2)
    produce_all(cluster, topic, [{"key": b"key %d" % key, "value": None} for key in range(KEYS)])

    def all_gone() -> bool:
        # Something has to come for a segment to be closed, and for a second look at the log.
        produce_all(cluster, topic, [{"key": b"other", "value": b"%f" % time.time()}])
        return {m.key() for m in read_all(cluster, topic)[0]} == {b"other"}
    wait_for(all_gone, 60, "the deleted keys have gone, and their markers")


@case
def a_policy_takes_effect_at_once(cluster: Cluster) -> None:
    topic = new_topic(cluster, "changed", **QUICK)
    newest = write(cluster, topic, 6)
    assert len(read_all(cluster, topic)[0]) == 6 * KEYS
    set_config(cluster, topic, cleanup_policy="compact,delete", **QUICK)
    newest.update(write(cluster, topic, 1, first=6))
    assert wait_until_compact(cluster, topic, 2 * KEYS) == newest


def must(cluster: Cluster, *words: str) -> None:
    status, _, err = cluster.craft(*words, "--bootstrap-server", cluster.bootstrap)
    assert status == 0, err


def committed_keys(cluster: Cluster, topic: str) -> set[str]:
    """Of records whose value is their key; the filler is left out."""
    return set(read_to_end(cluster, topic)) - {"filler"}


def compact_on(cluster: Cluster, topic: str, nodes: list[str], rounds: int) -> None:
    """Writes until each of these brokers has compacted the topic so many more times."""
    def done_by(node: str) -> int:
        return cluster.log_text(node).count(COMPACTED + topic)
    before = {node: done_by(node) for node in nodes}
    producer = Producer({"bootstrap.servers": cluster.bootstrap, "log_level": 0})

    def done() -> bool:
        producer.produce(topic, key=b"filler", value=b"filler")
        producer.flush(30)
        return all(done_by(node) >= before[node] + rounds for node in nodes)
    wait_for(done, 60, f"{rounds} rounds of compaction")


@case
def a_follower_that_was_away_gets_tombstones_and_markers(cluster: Cluster) -> None:
    topic = new_topic(cluster, "away", cleanup_policy="compact", delete_retention_ms=1, **QUICK)
    away = cluster.leader_of(topic, 0)
    others = [node for node in cluster.brokers if node != away]
    produce_all(cluster, topic, [{"key": b"deleted", "value": b"deleted"}])
    producer = producer_of(cluster, unique("away"))
    producer.begin_transaction()
    producer.produce(topic, key=b"aborted", value=b"aborted")
    producer.flush(30)
    cluster.stop(away)
    producer.abort_transaction(60)
    produce_all(cluster, topic, [{"key": b"deleted", "value": None}])
    producer.begin_transaction()
    producer.produce(topic, key=b"committed", value=b"committed")
    producer.commit_transaction(60)
    compact_on(cluster, topic, others, 6)
    for node in others:  # each must remember that it has kept the tombstones
        cluster.stop(node)
        cluster.start(node)
        wait_for(lambda: len(cluster.metadata(topic).partitions[0].isrs) == 2, 60, "its return")
    cluster.start(away)
    cluster.wait_until_whole()
    must(cluster, "partition", "elect", topic)
    wait_for(lambda: cluster.leader_of(topic, 0) == away, 30, f"{away} leads again")
    compact_on(cluster, topic, cluster.brokers, 4)
    assert committed_keys(cluster, topic) == {"committed"}
    assert f"copied again partition={topic}" not in cluster.log_text(away)


@case
def a_replica_that_starts_with_an_old_part_is_copied_again(cluster: Cluster) -> None:
    """As after a backup is restored, or a restart while a new disk is filled."""
    topic = new_topic(cluster, "old", cleanup_policy="compact", delete_retention_ms=1, **QUICK)
    node = cluster.leader_of(topic, 0)
    produce_all(cluster, topic, [{"key": b"deleted", "value": b"deleted"}])
    log, = glob.glob(f"{cluster.dir}/{node}*/**/{topic}-0", recursive=True)
    backup = shutil.copytree(log, f"{cluster.dir}/{topic}-backup",
                             ignore=shutil.ignore_patterns("*index", "*.tmp"))
    produce_all(cluster, topic, [{"key": b"deleted", "value": None}])
    compact_on(cluster, topic, cluster.brokers, 6)
    cluster.kill(node)
    shutil.rmtree(log)
    os.rename(backup, log)
    cluster.start(node)
    cluster.wait_until_whole()
    must(cluster, "partition", "elect", topic)
    wait_for(lambda: cluster.leader_of(topic, 0) == node, 30, f"{node} leads again")
    assert committed_keys(cluster, topic) == set()


def lead_by_first(cluster: Cluster, topic: str, replicas: list[int]) -> None:
    move(cluster, topic, {0: replicas})
    cluster.craft("partition", "elect", topic, "--bootstrap-server", cluster.bootstrap)
    wait_for(lambda: cluster.leader_of(topic, 0) == f"broker-{replicas[0]}", 30, "the first leads")


@case
def a_new_replica_is_copied_from_one_leader(cluster: Cluster) -> None:
    """Broker 1 still has a record whose tombstone broker 2 has removed."""
    topic = new_topic(cluster, "copied", cleanup_policy="compact", delete_retention_ms=1,
                      follower_replication_throttled_replicas="0:3", segment_ms=50,
                      min_cleanable_dirty_ratio=0)
    lead_by_first(cluster, topic, [2, 1])
    must(cluster, "config", "set", "broker", "1", "log.cleaner.threads=0")
    must(cluster, "config", "set", "broker", "3", "follower.replication.throttled.rate=1")
    produce_all(cluster, topic, [{"key": b"deleted", "value": b"deleted"}])
    produce_all(cluster, topic, [{"key": b"%d" % n + 200000 * b".", "value": b"filler"}
                                 for n in range(10)])
    produce_all(cluster, topic, [{"key": b"deleted", "value": None}])
    compact_on(cluster, topic, ["broker-2"], 6)
    lead_by_first(cluster, topic, [1, 2])
    with raw(cluster) as client:
        assert set(client.alter_reassignments({(topic, 0): [3, 1, 2]}).values()) == {0}
    wait_for(lambda: any(os.path.getsize(path) > 0 for path in glob.glob(
        f"{cluster.dir}/broker-3*/**/{topic}-0/*.log", recursive=True)), 30, "the copy has begun")
    cluster.stop("broker-1")
    must(cluster, "config", "set", "broker", "3", "follower.replication.throttled.rate=1000000000")
    cluster.start("broker-1")
    must(cluster, "config", "set", "broker", "1", "log.cleaner.threads=1")
    move(cluster, topic, {0: [3]})
    assert committed_keys(cluster, topic) == set()
    assert not [line for line in cluster.log_text("broker-3").splitlines()
                if "records are set aside" in line and topic in line]


def commit(cluster: Cluster, group: str, topic: str, offsets: range) -> None:
    consumer = Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": group})
    for offset in offsets:
        consumer.commit(offsets=[TopicPartition(topic, 0, offset)], asynchronous=False)
    consumer.close()


def committed(cluster: Cluster, group: str, topic: str) -> int:
    consumer = Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": group})
    try:
        return committed_offsets(consumer, topic)[0]
    finally:
        consumer.close()


def write_in_transactions(cluster: Cluster, topic: str, name: str, count: int) -> None:
    producer = Producer({"bootstrap.servers": cluster.bootstrap, "transactional.id": name})
    producer.init_transactions(30)
    for n in range(count):
        producer.begin_transaction()
        producer.produce(topic, key=b"k", value=b"%d" % n)
        producer.flush(30)  # an abort takes back what was not sent yet
        if n % 3:
            producer.commit_transaction(30)
        else:
            producer.abort_transaction(30)


@case
def coordinators_live_on_compacted_logs(cluster: Cluster) -> None:
    topic = new_topic(cluster, "source", cleanup_policy="compact", **QUICK)
    group, name = unique("group"), unique("txn")
    commit(cluster, group, topic, range(1, 3))
    write_in_transactions(cluster, topic, name, 2)
    for internal in ("__consumer_offsets", "__transaction_state"):
        set_config(cluster, internal, cleanup_policy="compact", **QUICK)
    commit(cluster, group, topic, range(3, 60))
    write_in_transactions(cluster, topic, name, 20)
    for internal in ("__consumer_offsets", "__transaction_state"):
        wait_for(lambda: any(COMPACTED + internal in cluster.log_text(n) for n in cluster.brokers),
                 30, f"{internal} is compacted")
    cluster.stop()
    cluster.start()
    cluster.wait_until_whole()
    assert committed(cluster, group, topic) == 59
    write_in_transactions(cluster, topic, name, 3)
    produce_all(cluster, topic, [{"key": b"end", "value": b""}])  # a reader sees no marker
    messages = read_all(cluster, topic, **{"isolation.level": "read_committed"})[0]
    assert messages[-2].value() == b"2", [m.value() for m in messages]


main(needs_nodes=True,
     overrides=["log.cleaner.backoff.ms=100", "offsets.topic.num.partitions=1",
                "transaction.state.log.num.partitions=1"])
