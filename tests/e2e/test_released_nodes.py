#!/usr/bin/python3
"""Nodes of the released versions beside those of today: rolling upgrades and downgrades."""
import glob
import os
import time
from datetime import datetime, timezone
from functools import partial
from typing import Any

import tiers
from confluent_kafka import Producer
from lib import BIN, Cluster, enter_own_network, main, read_all, wait_for
from load import Load
from released import contents, expected
from released.builds import TESTED, bin_of
from released.cases import case_with
from released.clusters import NEW_GROUPS, compare, stored


def features_wait_for_old_nodes(cluster: Cluster) -> None:
    for feature in NEW_GROUPS:
        status, _, err = cluster.craft("feature", "upgrade", feature, "--bootstrap-server",
                                       cluster.bootstrap, timeout=30)
        assert status == 1 and "does not support" in err, err


def lease_warning(cluster: Cluster) -> str:
    status, _, err = cluster.craft("may-stop", "1", "--wait", "60", "--accept-outage",
                                   "-b", cluster.bootstrap, timeout=90)
    assert status == 0, err
    return err


def restart_from(cluster: Cluster, node: str, directory: str) -> None:
    cluster.stop(node)
    cluster.options[cluster.options.index("--bin") + 1] = directory
    cluster.start(node)
    with open(f"{cluster.dir}/{node}.pid") as pid:
        assert os.path.samefile(os.path.dirname(os.readlink(f"/proc/{int(pid.read())}/exe")),
                                directory)
    cluster.wait_until_whole()


@case_with(TESTED[-1])
def a_secured_cluster_upgrades_under_load(commit: str) -> None:
    cluster = Cluster("secured", secure=True, overrides=["offsets.topic.num.partitions=4"])
    cluster.options[cluster.options.index("--bin") + 1] = bin_of(commit)
    cluster.start()
    with Load(cluster) as load:
        for node in cluster.nodes:
            load.fault(f"{node} is upgraded", partial(restart_from, cluster, node, BIN))


@case_with(*TESTED)
def upgrade_node_by_node_and_back(commit: str) -> None:
    old = bin_of(commit)
    cluster = stored(commit, "clean")
    programs = cluster.options.index("--bin") + 1
    restart = partial(restart_from, cluster)
    cluster.options[programs] = old
    cluster.start()
    cluster.wait_until_whole()
    if not contents.is_since(commit, "efee0bc8"):
        assert "older releases grant no leases" in lease_warning(cluster)
    with Load(cluster) as load:
        for directory, nodes in ((BIN, cluster.nodes), (old, cluster.nodes[::-1])):
            for node in nodes:
                load.fault(f"{node} from {directory}", partial(restart, node, directory))
                if commit == "cf807b4" and (node != nodes[-1] or directory == old):
                    features_wait_for_old_nodes(cluster)
            if directory == BIN:  # the old nodes will replay this lease
                assert not lease_warning(cluster)
    found = contents.observe(cluster)
    wanted = expected(commit)["clean"]
    compare({what: found.get(what) for what in wanted}, wanted)


@case_with("cf807b4")
def the_balancer_waits_for_old_brokers_and_old_controllers_follow_its_log(commit: str) -> None:
    old = bin_of(commit)
    cluster = Cluster("balancer", brokers=2, overrides=["broker.heartbeat.interval.ms=100"])
    programs = cluster.options.index("--bin") + 1

    def restart(node: str, directory: str) -> None:
        cluster.stop(node)
        cluster.options[programs] = directory
        cluster.start(node)

    def state() -> Any:
        return cluster.craft_json("rebalance", "status", "-b", cluster.bootstrap)["state"]

    def leaders() -> set[int]:
        return {p.leader for p in cluster.metadata("t").partitions.values()}
    cluster.options[programs] = old
    cluster.start()
    contents.craft(cluster, "topic", "create", "t", "--assignment", "1,1")
    restart("broker-1", BIN)
    restart("controller-1", BIN)
    restart("controller-2", BIN)
    cluster.stop("controller-3")  # so that a new one is active when it returns
    cluster.active_controller()
    contents.craft(cluster, "config", "set", "defaults", "craft.balancer.enable=true",
                   "craft.balancer.interval.ms=200", "craft.balancer.disk.percent=100")
    wait_for(lambda: state() == "no-sizes", 60, "the balancer waits for the old broker")
    restart("broker-2", BIN)
    # One broker alone is balanced too: while the other, which has no replicas, is fenced.
    wait_for(lambda: leaders() == {1, 2} and state() == "balanced", 60, "the brokers are even")
    restart("broker-2", old)
    restart("controller-3", old)
    cluster.wait_until_whole()
    cluster.stop("controller-1")  # nothing is committed now without the old controller
    contents.craft(cluster, "topic", "create", "later", "--assignment", "2")
    wait_for(lambda: leaders() == {1, 2}, 60, "the old broker leads what was moved to it")


@case_with("0741cf94")
def expired_records_are_removed_from_an_object_that_spans_many_segments(commit: str) -> None:
    """The procedure of the release notes."""
    cluster = tiers.TieredCluster("joined", controllers=1, brokers=1)
    cluster.options[cluster.options.index("--bin") + 1] = bin_of(commit)
    cluster.start()
    configure = partial(contents.craft, cluster, "config", "set", "topic", "t")
    contents.craft(cluster, "topic", "create", "t", "--assignment", "1")
    configure("segment.ms=3600000", "file.delete.delay.ms=0", "retention.ms=-1")
    now, day = int(time.time()), 86400
    values = [b"<day %d>" % number for number in range(30)]
    producer = Producer({"bootstrap.servers": cluster.bootstrap})
    for number, value in enumerate(values):  # one at a time, so that each gets a segment
        producer.produce("t", value, timestamp=(now - (29 - number) * day) * 1000)
        assert producer.flush(60) == 0
    del producer

    def files_with(value: bytes) -> list[str]:
        def has(path: str) -> bool:
            try:
                with open(path, "rb") as file:
                    return value in file.read()
            except FileNotFoundError:
                return False
        return list(filter(has, glob.glob(f"{cluster.store}/*/topics/*/0/*.segment") +
                           glob.glob(f"{cluster.dir}/broker-1/t-0/*")))

    def served() -> list[bytes]:
        return [message.value() for message in read_all(cluster, "t")[0]]
    configure("remote.storage.enable=true", "local.retention.bytes=1")
    wait_for(lambda: set(files_with(values[0])) == set(files_with(values[28])), 60, "one object")
    for node in cluster.nodes:
        restart_from(cluster, node, BIN)
    configure(f"retention.ms={(7 * day - day // 2) * 1000}")
    assert served() == values

    limit = datetime.fromtimestamp(now - 7 * day + day // 2, timezone.utc)
    contents.craft(cluster, "records", "delete", "t", "--before-datetime", f"{limit:%FT%TZ}")
    assert served() == values[23:]
    assert files_with(values[22])

    configure("remote.storage.enable=false", "craft.remote.recall=true")
    wait_for(lambda: tiers.offset(cluster, "t", 0, "earliest-local") == 23 and
             not glob.glob(f"{cluster.store}/*/topics/*/0/*.segment"), 60, "the recall")
    configure("remote.storage.enable=true", "craft.remote.recall=false")
    wait_for(lambda: not files_with(values[22]), 60, "the expired records are erased")
    assert served() == values[23:]


enter_own_network()
main(own_clusters=True)
