#!/usr/bin/python3
"""Compacted topics in the object store, against a model of what each key was last set to."""
import random
import subprocess
import time
from typing import Any

from confluent_kafka import Producer
from kafka import KafkaConsumer, TopicPartition

import lib
import tiers
from lib import Cluster, case, main, produce_all, read_all, unique, wait_for
from txn import producer_of

KEYS = 30
COMPACTED: dict[str, Any] = {"cleanup_policy": "compact", "min_cleanable_dirty_ratio": 0,
                             "segment_ms": 100}
REMOTE_ROUND = "tiered: remote records compacted partition="
LOCAL_ROUND = "cleaner: log compacted partition="

State = dict[bytes, bytes]


def alter(cluster: Cluster, *words: str) -> None:
    subprocess.run([lib.BIN + "/kafka-configs", "--bootstrap-server", cluster.bootstrap, "--alter",
                    *words], check=True, capture_output=True, timeout=60)


def configure(cluster: Cluster, topic: str, settings: str) -> None:
    alter(cluster, "--topic", topic, "--add-config", settings)


def records_of(cluster: Cluster, topic: str) -> list[tuple[bytes, bytes | None]]:
    """Without the filler. Its last record also shows the reader where the log ends."""
    produce_all(cluster, topic, [{"key": b"filler", "value": b""}])
    messages = read_all(cluster, topic, **{"isolation.level": "read_committed"})[0]
    return [(m.key(), m.value()) for m in messages if m.key() != b"filler"]


def state_of(records: list[tuple[bytes, bytes | None]]) -> State:
    return {key: value for key, value in dict(records).items() if value is not None}


def wait_until_compact(cluster: Cluster, topic: str, model: State) -> None:
    """Until only the model's records are left. Every read on the way must add up to it."""
    def is_compact() -> bool:
        records = records_of(cluster, topic)
        assert state_of(records) == model, (state_of(records), model)
        return len(records) == len(model)
    wait_for(is_compact, 90, f"{topic} has one record for each key, and no tombstone")


def write_transactions(producer: Producer, topic: str, model: State, dice: random.Random) -> None:
    for _ in range(6):
        changes = [(b"key %d" % dice.randrange(KEYS),
                    None if dice.random() < 0.25 else b"%d" % dice.getrandbits(40))
                   for _ in range(KEYS)]
        producer.begin_transaction()
        for key, value in changes:
            producer.produce(topic, key=key, value=value)
        producer.flush(60)
        if dice.random() < 0.3:
            producer.abort_transaction(60)
            continue
        producer.commit_transaction(60)
        after = state_of([*model.items(), *changes])
        model.clear()
        model.update(after)
    # A commit returns before its marker is written, but the next transaction waits for that.
    producer.begin_transaction()
    producer.produce(topic, key=b"filler", value=b"")
    producer.commit_transaction(60)


def rounds(cluster: Cluster, topic: str, kind: str) -> int:
    return sum(cluster.log_text(node).count(kind + topic) for node in cluster.brokers)


def fill_for_rounds(cluster: Cluster, topic: str, kind: str, count: int) -> None:
    goal = rounds(cluster, topic, kind) + count

    def done() -> bool:
        produce_all(cluster, topic, [{"key": b"filler", "value": b""}])
        return rounds(cluster, topic, kind) >= goal
    wait_for(done, 60, f"{count} rounds of compaction")


def lead_with(cluster: Cluster, topic: str, node: str) -> None:
    """`node` is the preferred leader."""
    def leads() -> bool:
        cluster.craft("partition", "elect", topic, "--bootstrap-server", cluster.bootstrap)
        return cluster.leader_of(topic, 0) == node
    wait_for(leads, 60, f"{node} leads")


@case
def the_model_holds_across_leaders_and_a_replica_that_was_away(cluster: Cluster) -> None:
    """The first leader misses tombstones and markers that are gone when it returns."""
    topic = tiers.new_topic(cluster, "model", delete_retention_ms=1000, **COMPACTED)
    dice = random.Random(1)
    model: State = {}
    producer = producer_of(cluster, unique("model"))
    first = cluster.leader_of(topic, 0)
    write_transactions(producer, topic, model, dice)
    fill_for_rounds(cluster, topic, REMOTE_ROUND, 1)
    write_transactions(producer, topic, model, dice)
    cluster.kill(first)
    write_transactions(producer, topic, model, dice)
    wait_until_compact(cluster, topic, model)
    cluster.start(first)
    cluster.wait_until_whole()
    lead_with(cluster, topic, first)
    wait_until_compact(cluster, topic, model)
    assert rounds(cluster, topic, LOCAL_ROUND) == 0
    wait_for(lambda: len(tiers.keys(STORE, ".segment")) <= 2, 60, "replaced segments are deleted")


@case
def a_log_is_compacted_before_during_and_after_tiering(cluster: Cluster) -> None:
    topic = lib.new_topic(cluster, "phases", delete_retention_ms=1000, **COMPACTED)
    model: State = {}

    def write(phase: bytes, deleted: int) -> None:
        changes: list[tuple[bytes, bytes | None]] = [
            (b"key %d" % key, phase) for _ in range(2) for key in range(deleted, KEYS)]
        changes.append((b"key %d" % deleted, None))
        produce_all(cluster, topic, [{"key": key, "value": value} for key, value in changes])
        model.update(state_of(changes))
        model.pop(b"key %d" % deleted, None)

    produce_all(cluster, topic, [{"key": b"oldest", "value": b"stays"}])
    model[b"oldest"] = b"stays"
    write(b"local", 0)
    fill_for_rounds(cluster, topic, LOCAL_ROUND, 3)
    configure(cluster, topic, "remote.storage.enable=true")
    write(b"remote", 1)
    wait_until_compact(cluster, topic, model)
    tiers.wait_until_local_start(cluster, topic, 0, 1)
    configure(cluster, topic, "remote.storage.enable=false,craft.remote.recall=true")
    write(b"recalled", 2)
    wait_until_compact(cluster, topic, model)
    assert tiers.offset(cluster, topic, 0, "earliest-local") == 0


@case
def a_compacted_log_enters_the_store_in_one_commit(cluster: Cluster) -> None:
    """Another leader could not continue it. A remote segment is made of at most 32 local ones, and
    under the limit each would be a commit of its own."""
    limit = "remote.log.manager.copy.max.bytes.per.second"
    brokers = ["--entity-type", "brokers", "--entity-default"]
    topic = lib.new_topic(cluster, "whole", replicas=1, cleanup_policy="compact", segment_ms=1,
                          min_cleanable_dirty_ratio=1)
    now = int(time.time() * 1000)
    producer = Producer({"bootstrap.servers": cluster.bootstrap, "linger.ms": 0})
    for i in range(50):
        producer.produce(topic, key=b"k", value=bytes(200), timestamp=now + 10 * i)
        assert producer.flush(60) == 0
    alter(cluster, *brokers, "--add-config", f"{limit}=3000")
    try:
        configure(cluster, topic, "remote.storage.enable=true")
        end = wait_for(lambda: tiers.offset(cluster, topic, 0, "latest-tiered") + 1, 60, "a commit")
        assert end == 50, end
    finally:
        alter(cluster, *brokers, "--delete-config", limit)


@case
def young_records_stay_and_old_ones_do_not_wait_for_the_ratio(cluster: Cluster) -> None:
    topic = tiers.new_topic(cluster, "lags", cleanup_policy="compact", min_cleanable_dirty_ratio=1,
                            min_compaction_lag_ms=3600000, max_compaction_lag_ms=7200000)
    hour = 3600000
    now = int(time.time() * 1000)

    def write(key: bytes, age: int) -> None:
        produce_all(cluster, topic, [{"key": key, "value": value, "timestamp": now - age}
                                     for value in (b"1", b"2")])
        tiers.wait_until_tiered(cluster, topic, 0, tiers.offset(cluster, topic, 0, "latest"))

    write(b"overdue", 3 * hour)
    write(b"young", 0)
    wait_for(lambda: records_of(cluster, topic) == [
        (b"overdue", b"2"), (b"young", b"1"), (b"young", b"2")], 60, "only the overdue record goes")
    configure(cluster, topic, "min.compaction.lag.ms=0,min.cleanable.dirty.ratio=0")
    wait_until_compact(cluster, topic, {b"overdue": b"2", b"young": b"2"})


@case
def retention_removes_old_keys_of_a_compacted_topic(cluster: Cluster) -> None:
    day = 86400000
    topic = tiers.new_topic(cluster, "both", retention_ms=30 * day, min_cleanable_dirty_ratio=0,
                            cleanup_policy="compact,delete")
    now = int(time.time() * 1000)
    produce_all(cluster, topic, [{"key": b"old", "value": b"1", "timestamp": now - 20 * day}])
    tiers.wait_until_tiered(cluster, topic, 0, 1)
    produce_all(cluster, topic, [{"key": b"new", "value": value} for value in (b"1", b"2")])
    wait_until_compact(cluster, topic, {b"old": b"1", b"new": b"2"})
    configure(cluster, topic, f"retention.ms={10 * day}")
    wait_for(lambda: tiers.offset(cluster, topic, 0, "earliest") == 1, 60, "the old key expires")
    wait_until_compact(cluster, topic, {b"new": b"2"})


@case
def kafka_python_reads_to_an_end_that_compaction_has_emptied(cluster: Cluster) -> None:
    """Records without keys go in the first round. The first and the last batch stay, empty."""
    topic = tiers.new_topic(cluster, "emptied", 2, min_cleanable_dirty_ratio=0)
    for key in None, b"kept", None:
        produce_all(cluster, topic, [{"partition": 0, "key": key, "value": b"v"},
                                     {"partition": 1, "value": b"v"}])
    configure(cluster, topic, "cleanup.policy=compact")
    consumer = KafkaConsumer(bootstrap_servers=cluster.bootstrap, max_partition_fetch_bytes=1,
                             fetch_max_wait_ms=10)
    for index, expected in enumerate(([b"kept"], [])):
        tiers.wait_until_local_start(cluster, topic, index, 3)
        partition = TopicPartition(topic, index)
        consumer.assign([partition])
        consumer.seek(partition, 0)
        keys: list[bytes] = []

        def is_at_end() -> bool:
            keys.extend(record.key for record in consumer.poll(20).get(partition, []))
            return bool(consumer.position(partition) == 3)
        wait_for(is_at_end, 60, "the end of the log")
        assert keys == expected, keys
    consumer.close()


STORE = tiers.new_store()
main(needs_nodes=True, controllers=1,
     overrides=[*tiers.settings(STORE), "log.cleaner.backoff.ms=100",
                "offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1"])
