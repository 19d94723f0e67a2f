#!/usr/bin/python3
"""Clusters that a released version has written (released/) are opened by the programs of today:
every record, offset, group and setting is there, and everybody goes on where he was."""
from typing import Any

import tiers
from lib import (Cluster, Error, case, create_topic, enter_own_network, main, produce_all, read_all,
                 wait_for)
from released import contents, expected, sites, unpack
from released.clusters import NEW_GROUPS, compare, stored


def everybody_goes_on(cluster: Cluster, wanted: dict[str, Any]) -> None:
    """The producer's last batch is known, its next one is taken; groups read on."""
    producer = wanted["producer: id"]
    assert contents.produce_sequence(cluster, producer, 20, 10) == (0, 20), "it came before"
    refused = contents.produce_sequence(cluster, producer, 40, 10)
    assert refused[0] == Error.OUT_OF_ORDER_SEQUENCE_NUMBER, refused
    assert contents.produce_sequence(cluster, producer, 30, 10) == (0, 30)
    read = sum(wanted[f"classic: codec-zstd-{p}"][0] for p in (0, 1))
    there = sum(wanted[f"codec-zstd-{p}: records"] for p in (0, 1))
    produce_all(cluster, "codec-zstd", contents.records(500, 10))
    contents.commit_as_classic_member(cluster, "classic", "codec-zstd", there + 10 - read)
    ends = [wanted[f"codec-zstd-{p}: log end"] + 5 for p in (0, 1)]
    found = contents.observe_groups(cluster)
    assert [found[f"classic: codec-zstd-{p}"][0] for p in (0, 1)] == ends, found
    contents.commit_as_consumer_member(cluster, "modern", "codec-gzip", {0: 90})
    assert contents.observe_groups(cluster)["modern: codec-gzip-0"][0] == 90


def levels_are_raised(cluster: Cluster) -> None:
    """A release after another, and nothing else changes."""
    before = contents.observe(cluster)
    for release, level in {"4.1": 27, "4.2": 29, "4.3": 30, "4.4": 33}.items():
        contents.craft(cluster, "feature", "upgrade", f"metadata.version={release}")
        found = cluster.craft_json("feature", "describe", "--bootstrap-server", cluster.bootstrap)
        assert [row["finalized"] for row in found if row["feature"] == "metadata.version"] == \
            [level], found
    cluster.stop()
    cluster.start()
    cluster.wait_until_whole()
    compare(contents.observe(cluster), {**before, "feature metadata.version": 33})


def refused_by_version(cluster: Cluster) -> list[bool]:
    """Requests that need a feature. They name no member, so that they change nothing."""
    with contents.connect(cluster, "broker-1") as connection:
        return [connection.call(api, 1, GroupId="new")["ErrorCode"] == Error.UNSUPPORTED_VERSION
                for api in ("ShareGroupHeartbeat", "ShareFetch", "ShareAcknowledge",
                            "StreamsGroupHeartbeat")]


def new_groups_are_switched_on_and_off(cluster: Cluster) -> None:
    assert all(refused_by_version(cluster))
    with contents.connect(cluster, "broker-1") as connection:
        connection.call("FindCoordinator", 6, KeyType=2, CoordinatorKeys=[f"new:{'A' * 22}:0"])
    contents.craft(cluster, "feature", "upgrade", *NEW_GROUPS)
    wait_for(lambda: not any(refused_by_version(cluster)), 30, "share and streams groups are on")
    contents.craft(cluster, "feature", "downgrade", "share.version=0", "streams.version=0")
    wait_for(lambda: all(refused_by_version(cluster)), 30, "they are off again")
    assert "__share_group_state" not in cluster.metadata().topics


def its_topic_is_tiered_only_with_a_store(cluster: Cluster) -> None:
    """cf807b4 accepted remote.storage.enable=true, and did nothing."""
    def restart(overrides: list[str]) -> None:
        cluster.stop()
        cluster.options += [word for line in overrides for word in ("--override", line)]
        cluster.start()
        cluster.wait_until_whole()

    def values() -> list[bytes]:
        return [message.value() for message in read_all(cluster, "tiered")[0]]
    written = values()
    assert len(written) == 10
    contents.craft(cluster, "config", "set", "topic", "tiered", "local.retention.ms=1")
    create_topic(cluster, "expiring", retention_ms=1)
    restart(tiers.SHORT_INTERVALS)
    for checks in 1, 2:  # so that retention has been through all logs
        produce_all(cluster, "expiring", contents.records(0, 1, 1))
        wait_for(lambda: tiers.offset(cluster, "expiring", 0, "earliest") == checks, 60,
                 "retention")
    assert tiers.offset(cluster, "tiered", 0, "earliest-local") == 0 and values() == written
    restart(tiers.settings(tiers.new_store()))
    tiers.wait_until_local_start(cluster, "tiered", 0, len(written))
    assert values() == written


def opened(commit: str, name: str) -> Cluster:
    wanted = expected(commit)[name]
    cluster = stored(commit, name)
    cluster.start()
    cluster.wait_until_whole()
    compare(contents.observe(cluster), wanted)
    cluster.stop()
    cluster.start()
    cluster.wait_until_whole()
    compare(contents.observe(cluster), wanted)
    everybody_goes_on(cluster, wanted)
    return cluster


@case
def a_cluster_of_72b5ae2_that_was_stopped() -> None:
    cluster = opened("72b5ae2", "clean")
    new_groups_are_switched_on_and_off(cluster)
    levels_are_raised(cluster)


@case
def a_cluster_of_72b5ae2_that_was_killed() -> None:
    levels_are_raised(opened("72b5ae2", "killed"))


@case
def a_cluster_of_cf807b4_that_was_killed() -> None:
    cluster = opened("cf807b4", "killed")
    new_groups_are_switched_on_and_off(cluster)
    its_topic_is_tiered_only_with_a_store(cluster)


@case
def a_cluster_of_aac41f76_that_was_killed_with_journals_and_a_bucket() -> None:
    cluster = opened("aac41f76", "killed")
    assert all("journal: replayed" in cluster.log_text(node) for node in cluster.brokers)
    assert tiers.offset(cluster, "tiered", 0, "earliest-local") == 10


def its_move_between_log_directories_ends(cluster: Cluster) -> None:
    assert all("journal: replayed" in cluster.log_text(node) for node in cluster.brokers)
    assert tiers.offset(cluster, "tiered", 0, "earliest-local") == 10

    def is_future() -> dict[str, bool]:
        return {path: log["IsFutureKey"]
                for path, logs in contents.copies_of_trimmed(cluster).items() for log in logs}
    [target] = [path for path, future in is_future().items() if future]
    before = contents.read_whole(cluster, "trimmed", 1)
    contents.craft(cluster, "config", "unset", "broker", "1", contents.MOVE_RATE)
    wait_for(lambda: is_future() == {target: False}, 60, "the move ends")
    cluster.wait_until_whole()
    for node in cluster.brokers[1:]:
        cluster.stop(node)
    cluster.settle()
    compare(contents.read_whole(cluster, "trimmed", 1), before)


@case
def a_cluster_of_27660609_that_was_killed_during_a_move_between_log_directories() -> None:
    its_move_between_log_directories_ends(opened("27660609", "killed"))


@case
def a_cluster_of_efee0bc8_that_was_killed_during_a_move_between_log_directories() -> None:
    its_move_between_log_directories_ends(opened("efee0bc8", "killed"))


@case
def a_mirror_of_efee0bc8_goes_on_and_its_held_records_come_back() -> None:
    clusters = sites.clusters()
    for name, cluster in clusters.items():
        unpack("efee0bc8-sites", f"stored-{name}", cluster.dir)
    primary, standby = clusters.values()
    standby.start()
    assert sites.read(standby, "orders") == sites.MIRRORED
    assert sites.read(standby, "own") == sites.OLD + sites.SINCE
    wait_for(lambda: sites.conflicts(standby) == expected("efee0bc8-sites")["conflicts"], 60,
             "broker 1 to hold again")
    contents.craft(standby, "partition", "recover", "--all")
    standby.wait_until_whole()
    assert sites.read(standby, "own") == sites.OLD + sites.HELD
    primary.start()
    sites.produce(primary, "orders", sites.MIRRORED)
    sites.commit_and_await_copy(primary, standby, 70)
    contents.craft(standby, "mirror", "promote", "dr")
    sites.produce(standby, "orders", [b"here"])
    assert sites.read(standby, "orders") == sites.MIRRORED * 2 + [b"here"]


enter_own_network()
main(own_clusters=True)
