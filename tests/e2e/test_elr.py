"""Eligible leader replicas (KIP-966) on a real cluster: who left an ISR that got too small is
waited for when the last one of it has crashed."""
import glob
import os
import shutil
import struct
from typing import Any, Callable

from lib import NEVER, Cluster, case, main, new_topic, produce_all, read_all, unique, wait_for
from own_nodes import must, tool

FEATURE = "eligible.leader.replicas.version"


def partition(cluster: Cluster, topic: str) -> Any:
    return cluster.craft_json("topic", "describe", topic, "--bootstrap-server",
                              cluster.bootstrap)[0]["partitions"][0]


def is_so(cluster: Cluster, topic: str, **wanted: list[int]) -> bool:
    found = partition(cluster, topic)
    return all(sorted(found.get(name, [])) == value for name, value in wanted.items())


def finalized(cluster: Cluster) -> int:
    rows = cluster.craft_json("feature", "describe", "--bootstrap-server", cluster.bootstrap)
    return next(int(row["finalized"]) for row in rows if row["feature"] == FEATURE)


@case
def new_clusters_have_them(cluster: Cluster) -> None:
    assert finalized(cluster) == 1
    status, _, err = cluster.craft("config", "set", "broker", "1", "min.insync.replicas=2",
                                   "--bootstrap-server", cluster.bootstrap)
    assert status == 1 and "whole cluster" in err, err


@case
def the_clusters_number_counts(cluster: Cluster) -> None:
    """Not that of a broker's file, and its log says so."""
    status, _, err = cluster.craft("config", "set", "defaults", "min.insync.replicas=1",
                                   "--bootstrap-server", cluster.bootstrap)
    assert status == 0, err
    wait_for(lambda: all("cluster=1 file=2" in cluster.log_text(node) for node in cluster.brokers),
             20, "brokers to say which one counts")


@case
def who_has_everything_is_waited_for(cluster: Cluster) -> None:
    topic = new_topic(cluster, "elr", min_insync_replicas=2)
    produce_all(cluster, topic, [{"value": b"%d" % i} for i in range(100)])
    first = partition(cluster, topic)
    last, *others = first["replicas"]
    for node in others:
        cluster.stop(f"broker-{node}")
    # All brokers but one are gone: it is asked, and nobody else is.
    where = cluster.address(f"broker-{last}")
    found = cluster.craft_json("topic", "describe", topic, "--bootstrap-server",
                               where)[0]["partitions"][0]
    assert found["isr"] == [last] and found["eligibleLeaderReplicas"], found
    cluster.kill(f"broker-{last}")
    cluster.start(f"broker-{last}")
    cluster.start(f"broker-{others[-1]}")
    wait_for(lambda: partition(cluster, topic)["leader"] == others[-1], 30,
             "the one that left in order leads")
    cluster.start(f"broker-{others[0]}")
    cluster.wait_until_whole()
    wait_for(lambda: is_so(cluster, topic, isr=sorted(first["replicas"]), lastKnownElr=[],
                           eligibleLeaderReplicas=[]), 30, "all are in sync again")
    assert len(read_all(cluster, topic)[0]) == 100


def keep_batches(path: str, count: int) -> None:
    with open(path, "r+b") as segment:
        for _ in range(count):
            segment.seek(struct.unpack(">qi", segment.read(12))[1], os.SEEK_CUR)
        segment.truncate()


@case
def after_a_power_cut_the_longest_log_leads(cluster: Cluster) -> None:
    """The broker that starts last is the last leader. Only broker 1 has synced everything."""
    topic = new_topic(cluster, "power", partitions=3, min_insync_replicas=2, flush_messages=NEVER)
    produce_all(cluster, topic, [{"value": b"%d" % i, "partition": i % 3} for i in range(30)],
                **{"batch.num.messages": 1})
    cluster.kill()
    for node in cluster.brokers[1:]:
        segments = glob.glob(f"{cluster.dir}/{node}*/**/{topic}-*/*.log", recursive=True)
        assert len(segments) == 3, segments
        for segment in segments:
            keep_batches(segment, 4)
    for node in cluster.nodes:
        cluster.start(node)
    cluster.wait_until_whole()
    assert [len(records) for records in read_all(cluster, topic).values()] == [10, 10, 10]
    logs = "".join(cluster.log_text(node) for node in cluster.controllers)
    assert logs.count(f"unclean election topic={topic} ") == 3, logs


def flip_last_offset(directory: str) -> None:
    """Of the last batch; all have the same size."""
    with open(f"{directory}/{0:020}.log", "r+b") as segment:
        size = 12 + struct.unpack(">qi", segment.read(12))[1]
        segment.seek(26 - size, os.SEEK_END)
        segment.write(b"\x04")


def lose_last_batches(directory: str) -> None:
    keep_batches(f"{directory}/{0:020}.log", 4)


def damage_an_eligible_replica(cluster: Cluster, damage: Callable[[str], None]) -> None:
    """Brokers 2 and 1 stop last, so both are eligible. Broker 2 returns first, without records."""
    topic = new_topic(cluster, "damaged", min_insync_replicas=2)
    produce_all(cluster, topic, [{"value": b"x"}] * 10, **{"batch.num.messages": 1})
    for node in reversed(cluster.brokers):
        cluster.stop(node)
    damage(*glob.glob(f"{cluster.dir}/broker-2*/**/{topic}-0", recursive=True))
    assert any(topic in line and "at the clean stop it ended at 10" in line
               for line in cluster.refuses("broker-2").splitlines())
    for node in ("broker-2", "broker-3", "broker-1"):
        cluster.start(node)
    cluster.wait_until_whole()
    assert len(read_all(cluster, topic)[0]) == 10


@case
def a_replica_with_a_damaged_end_is_not_eligible(cluster: Cluster) -> None:
    damage_an_eligible_replica(cluster, flip_last_offset)


@case
def a_shortened_replica_is_not_eligible(cluster: Cluster) -> None:
    damage_an_eligible_replica(cluster, lose_last_batches)


@case
def a_removed_replica_is_not_eligible(cluster: Cluster) -> None:
    damage_an_eligible_replica(cluster, shutil.rmtree)


@case
def repair_commands_need_no_leader(cluster: Cluster) -> None:
    """Each would wait for its whole --timeout, which is longer than it is given here."""
    brokers = "--bootstrap-server", cluster.address("broker-2")
    controllers = "--bootstrap-controller", cluster.address("controller-1")
    topics = [unique("unled") for _ in range(3)]
    for topic in topics:
        must("kafka-topics", "--create", "--topic", topic, "--replica-assignment", "1:2,2:3",
             "--config", "min.insync.replicas=1", *brokers)
    cluster.kill("broker-2")
    wait_for(lambda: 2 not in cluster.unfenced(), 30, "broker 2 to leave the ISRs")
    cluster.kill("broker-1")
    cluster.start("broker-2")
    wait_for(lambda: cluster.unfenced() == {2, 3}, 30, "broker 1 to be fenced")
    cluster.settle()
    for topic, where in zip(topics, (brokers, controllers)):
        said = must("craft", "partition", "elect", topic, "--unclean", "--timeout", "600", *where)
        assert "may be lost" in said and "not needed" in said, said
    must("kafka-transactions", *brokers, "describe-producers", "--topic", topics[2],
         "--partition", "1")
    must("craft", "consume", topics[2], "--partition", "1", "--until-end", "--timeout", "600",
         *brokers)
    aborted = tool("craft", "txn", "abort", "--hanging", "--timeout", "600", *brokers)
    assert aborted.returncode == 1 and f"{topics[2]}-0 has no leader" in aborted.stderr, aborted
    deleted = tool("craft", "records", "delete", topics[2], "--before-offset", "0", "--timeout",
                   "2", *brokers)
    assert "deleted" in deleted.stdout and "1 of 2 partitions failed" in deleted.stderr, deleted
    assert "Successfully" in must("kafka-leader-election", "--election-type", "unclean", "--topic",
                                  topics[2], "--partition", "0", *brokers)
    cluster.start("broker-1")
    cluster.wait_until_whole()


main(needs_nodes=True, overrides=["min.insync.replicas=2"])
