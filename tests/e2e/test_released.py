#!/usr/bin/python3
"""Clusters that a released version has written (released/) are opened by the programs of today:
every record, offset, group and setting is there, and everybody goes on where he was."""
import tiers
from lib import (Cluster, Error, case, create_topic, enter_own_network, main, produce_all, read_all,
                 wait_for)
from released import contents
from released.clusters import NEW_GROUPS, compare, opened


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


enter_own_network()
main(own_clusters=True)
