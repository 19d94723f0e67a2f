#!/usr/bin/python3
"""With no setting but shorter waits, a cluster keeps every acknowledged record; and the feature
level that brings these defaults."""
import glob
import os
import shutil
from pathlib import Path

from confluent_kafka import KafkaError, Producer

from cli_lib import at, craft, json_at
from lib import BIN, Cluster, Error, case, main, produce_all, read_all, unique, wait_for
from load import without_a_failed_write
from moves import raw

SYNCS = os.path.join(os.path.dirname(os.path.realpath(BIN)), "tests/e2e/syncs.so")
DEFAULTS, ELR = "craft.defaults.version", "eligible.leader.replicas.version"
WAITS = ["craft.unclean.recovery.wait.ms=1000", "offsets.topic.num.partitions=3"]
RECORDS = 100


def new_cluster(name: str) -> Cluster:
    """Its nodes log their syncs, for cut_power()."""
    cluster = Cluster(name, controllers=1, overrides=WAITS)
    Path(cluster.dir + ".syncs").unlink(missing_ok=True)
    cluster.wrapper = ["env", f"LD_PRELOAD={SYNCS}", f"SYNCS_LOG={cluster.dir}.syncs",
                       f"ASAN_OPTIONS={os.environ.get('ASAN_OPTIONS', '')}:"
                       "verify_asan_link_order=0"]
    cluster.start()
    return cluster


def cut_power(cluster: Cluster, topic: str, *nodes: str) -> None:
    """The topic's segments keep only what was synced. Everything else was written back."""
    for node in nodes:
        cluster.pause(node)
    for node in nodes:
        cluster.kill(node)
    syncs = [line.split(" ", 2) for line in Path(cluster.dir + ".syncs").read_text().splitlines()]
    for node in nodes:
        [segment] = glob.glob(f"{os.path.realpath(cluster.dir)}/{node}/{topic}-0/*.log")
        synced = max((int(size) for _, size, path in syncs if path == segment), default=0)
        os.truncate(segment, min(synced, os.path.getsize(segment)))


def write(cluster: Cluster, topic: str, count: int = RECORDS) -> None:
    for _ in range(2):  # the first write to a log does not go through the journal
        produce_all(cluster, topic, [{"value": b"x"}] * (count // 2))


def count_of(cluster: Cluster, topic: str) -> int:
    return sum(map(len, read_all(cluster, topic).values()))


def filled(cluster: Cluster, *words: str) -> str:
    topic = unique("t")
    at(cluster, "topic", "create", topic, *words)
    write(cluster, topic)
    return topic


def in_effect(cluster: Cluster, topic: str) -> list[tuple[str, str]]:
    rows = json_at(cluster, "config", "get", "topic", topic, "flush.messages",
                   "min.insync.replicas")
    return [(row["value"], row["source"]) for row in rows]


def attempt(cluster: Cluster, topic: str) -> int:
    """The error code of one write that is not retried."""
    errors: list[KafkaError | None] = []
    producer = Producer({"bootstrap.servers": cluster.bootstrap, "retries": 0, "log_level": 0})
    producer.produce(topic, b"x", on_delivery=lambda error, _: errors.append(error))
    producer.flush(60)
    return int(errors[0].code()) if errors[0] else 0


def start_without_the_others(cluster: Cluster, *nodes: str) -> None:
    for node in nodes:
        cluster.start(node)
    wait_for(lambda: cluster.unfenced() >= {int(node[-1]) for node in nodes}, 60, "their return")


@case
def a_new_disk_loses_nothing() -> None:
    cluster = new_cluster("disk")
    created = filled(cluster, "--partitions", "3")
    write(cluster, "automatic")
    assert in_effect(cluster, "automatic") == [("1", "default"), ("2", "default")]
    assert json_at(cluster, "config", "get", "defaults") == []
    cluster.kill("broker-1")
    shutil.rmtree(f"{cluster.dir}/broker-1")
    cluster.start("broker-1")
    cluster.wait_until_whole()
    assert [count_of(cluster, topic) for topic in (created, "automatic")] == [RECORDS] * 2


@case
def one_replica_acknowledges_nothing_alone() -> None:
    cluster = new_cluster("alone")
    topic = filled(cluster, "--assignment", "1:2:3")
    cluster.stop("broker-3")
    cluster.stop("broker-2")
    cluster.settle()
    assert attempt(cluster, topic) == Error.NOT_ENOUGH_REPLICAS
    cut_power(cluster, topic, "broker-1")
    start_without_the_others(cluster, "broker-1")
    start_without_the_others(cluster, "broker-2", "broker-3")
    cluster.wait_until_whole()
    assert count_of(cluster, topic) == RECORDS


@case
def a_group_skips_nothing_after_a_power_cut_of_all_brokers() -> None:
    cluster = new_cluster("group")
    topic = filled(cluster)
    consume = ("consume", topic, "--group", "g", "--from-beginning", "--max-messages", str(RECORDS))
    assert len(at(cluster, *consume)[0].splitlines()) == RECORDS
    cut_power(cluster, topic, *cluster.brokers)
    cluster.start()
    cluster.wait_until_whole()
    write(cluster, topic)
    assert len(at(cluster, *consume)[0].splitlines()) == RECORDS
    assert count_of(cluster, topic) == 2 * RECORDS


def lose_power_and_leave_the_second_copy_away(cluster: Cluster, restarts: bool) -> None:
    topic = unique("t")
    at(cluster, "topic", "create", topic, "--assignment", "1:2:3")
    cluster.stop("broker-3")
    write(cluster, topic)
    cluster.kill("broker-2")
    cut_power(cluster, topic, "broker-1")
    if restarts:
        start_without_the_others(cluster, "broker-2")
        cluster.stop("broker-2")
    start_without_the_others(cluster, "broker-1", "broker-3")
    cluster.leader_of(topic, 0)
    wait_for(lambda: len(cluster.metadata(topic).partitions[0].isrs) == 2, 60, "an ISR of two")
    write(cluster, topic)
    assert count_of(cluster, topic) == 2 * RECORDS
    cluster.start("broker-2")
    cluster.wait_until_whole()
    assert count_of(cluster, topic) == 2 * RECORDS


@case
def an_election_without_a_late_broker_loses_nothing() -> None:
    lose_power_and_leave_the_second_copy_away(new_cluster("late"), restarts=True)


@case
def nor_does_one_without_eligible_replicas() -> None:
    cluster = new_cluster("no-elr")
    at(cluster, "feature", "downgrade", f"{ELR}=0")
    lose_power_and_leave_the_second_copy_away(cluster, restarts=False)


@case
def the_level_changes_under_load_and_a_move_stops_no_writes() -> None:
    cluster = new_cluster("level")
    topic = filled(cluster)
    with without_a_failed_write(cluster, topic):
        at(cluster, "feature", "downgrade", f"{DEFAULTS}=0")
        cluster.settle()
        assert in_effect(cluster, topic) == [(str(2**63 - 1), "default"), ("1", "default")]
        assert len(cluster.metadata(filled(cluster)).partitions[0].replicas) == 3  # by the files
        at(cluster, "feature", "upgrade", "--latest")
        assert in_effect(cluster, topic) == [("1", "default"), ("2", "default")]

    at(cluster, "config", "set", "defaults", "min.insync.replicas=3")
    single = filled(cluster, "--assignment", "1")
    cluster.stop("broker-3")
    with raw(cluster) as admin:
        assert admin.alter_reassignments({(single, 0): [3]}) == {(single, 0): 0}
    cluster.settle()
    assert [attempt(cluster, name) for name in (single, topic)] == [0, Error.NOT_ENOUGH_REPLICAS]
    where = "--bootstrap-server", cluster.address("broker-1")
    craft("feature", "downgrade", f"{DEFAULTS}=0", *where)
    cluster.settle()
    assert attempt(cluster, single) == Error.NOT_ENOUGH_REPLICAS
    assert "cannot be removed" in craft("config", "unset", "defaults", "min.insync.replicas",
                                        *where, status=1)[1]
    craft("feature", "upgrade", "--latest", *where)
    craft("config", "unset", "defaults", "min.insync.replicas", *where)
    cluster.settle()
    assert [attempt(cluster, name) for name in (single, topic)] == [0, 0]

    # A file's value is stored when its broker registers, and again after a deletion.
    cluster.start("broker-3", overrides=["min.insync.replicas=1"])
    cluster.wait_until_whole()
    at(cluster, "config", "set", "defaults", "min.insync.replicas=2")
    at(cluster, "config", "unset", "defaults", "min.insync.replicas")
    wait_for(lambda: [row["value"] for row in json_at(cluster, "config", "get", "defaults")] ==
             ["1"], 30, "the file's minimum to be stored")


main(own_clusters=True)
