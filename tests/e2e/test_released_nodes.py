#!/usr/bin/python3
"""Nodes of the released versions beside those of today: rolling upgrades and downgrades."""
import os
from functools import partial
from typing import Any

from lib import BIN, Cluster, enter_own_network, main, wait_for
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


enter_own_network()
main(own_clusters=True)
