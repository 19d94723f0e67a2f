#!/usr/bin/python3
"""A cluster of Apache Kafka 4.4 with a share group and a streams group at work moves to craft node
by node and back, with no feature switched off.

    tests/clients/mixed_groups.py

One controller and two brokers; java/QueueAndStream.java is the clients, and says what is checked.
While the brokers are of different kinds, each leads the partitions that the other coordinates.
The jars come from Maven Central (scripts/kafka-tool.sh); where they cannot be had, this is skipped.
CRAFT_BIN is where our programs are (build/bin).
"""
from __future__ import annotations

import base64
import os
import subprocess
from typing import Any

from ends import finish
from moving import page_of, safe_plan
from nodes import APACHE, MixedNode, Nodes, run
from run import java  # type: ignore[attr-defined]  # mypy reads tests/run.py

from crossing import elect_preferred  # isort: skip (ends.py finds it)
from lib import create_topic, wait_for  # isort: skip
from wire import Connection  # isort: skip

PARTITIONS = 6
SETTINGS: dict[str, Any] = {
    "share.coordinator.state.topic.num.partitions": 4,
    "share.coordinator.state.topic.replication.factor": 2,
    "share.coordinator.state.topic.min.isr": 1,
    # Each kind of coordinator also loads logs that the other has snapshotted and pruned.
    "share.coordinator.snapshot.update.records.per.snapshot": 20,
    "share.coordinator.state.topic.prune.interval.ms": 2000,
    "group.share.delivery.count.limit": 10,
    "auto.leader.rebalance.enable": "false"}


def routes(cluster: Nodes) -> list[tuple[int, int]]:
    """For each partition its leader and its share coordinator."""
    with Connection("127.0.0.1", cluster.brokers[0].port) as connection:
        topic = connection.call("Metadata", 12, Topics=[{"Name": "work"}])["Topics"][0]
        leaders = {p["PartitionIndex"]: p["LeaderId"] for p in topic["Partitions"]}
        topic_id = base64.urlsafe_b64encode(topic["TopicId"]).decode().rstrip("=")
        found = connection.call("FindCoordinator", 6, KeyType=2, CoordinatorKeys=[
            f"queue:{topic_id}:{p}" for p in range(PARTITIONS)])["Coordinators"]
    return [(leaders[p], found[p]["NodeId"]) for p in range(PARTITIONS)]


def cross_routes(cluster: Nodes) -> None:
    """Makes the preferred leader of each partition the broker that is not its coordinator."""
    wait_for(lambda: {coordinator for _, coordinator in routes(cluster)} == {1, 2}, 60,
             "coordinators on both brokers")
    with Connection("127.0.0.1", cluster.brokers[0].port) as connection:
        connection.call("AlterPartitionReassignments", 0, TimeoutMs=20000, Topics=[
            {"Name": "work", "Partitions": [
                {"PartitionIndex": p, "Replicas": [3 - coordinator, coordinator]}
                for p, (_, coordinator) in enumerate(routes(cluster))]}])


def group_types(cluster: Nodes) -> dict[str, str]:
    types = {}
    for node in cluster.brokers:
        with Connection("127.0.0.1", node.port) as connection:
            types.update({group["GroupId"]: group["GroupType"].lower()
                          for group in connection.call("ListGroups", 5)["Groups"]})
    return types


def check(release: str) -> None:
    command = java(release, "QueueAndStream")
    cluster: Any
    with Nodes("moving-groups", release, brokers=(APACHE,) * 2, **SETTINGS) as cluster:
        cluster.start()
        create_topic(cluster, "work", PARTITIONS, 2)
        create_topic(cluster, "counts", 1, 2)
        cluster.craft("config", "set", "group", "queue", "share.auto.offset.reset=earliest")
        command[1:1] = ["-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"]
        with open(os.path.join(cluster.dir, "clients.log"), "w", encoding="utf-8") as log, \
                subprocess.Popen([*command, cluster.bootstrap, os.path.join(cluster.dir, "state")],
                                 stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log,
                                 text=True) as clients:
            try:
                move_there_and_back(cluster, clients)
            finally:
                clients.kill()


def move_there_and_back(cluster: Nodes, clients: Any) -> None:
    def catch_up() -> None:
        print(file=clients.stdin, flush=True)
        line = clients.stdout.readline().strip()
        print(f"    {', '.join(map(str, cluster.nodes))}: {line}", flush=True)
        assert line.startswith("caught up"), line

    def move(node: MixedNode, block: str) -> None:
        page_of(node).run_block(block)
        cluster.wait_until_served()
        elect_preferred(cluster)
        wait_for(lambda: set(routes(cluster)) == {(1, 2), (2, 1)}, 60, "calls in both directions")
        catch_up()
        types = group_types(cluster)
        assert (types["queue"], types["stream"]) == ("share", "streams"), types

    catch_up()
    cross_routes(cluster)
    by_id = {node.id: node for node in cluster.nodes}
    while (plan := safe_plan(cluster))["commands"]:
        move(by_id.pop(plan["node"]), "systemctl stop kafka")
    assert not by_id, plan
    for node in cluster.nodes:
        move(node, "systemctl stop craft-")


if __name__ == "__main__":
    finish([run("4.4.0", check, "share and streams groups, to craft and back")])
