#!/usr/bin/python3
"""Each way to move replicas spreads every topic over the brokers."""
import json
import subprocess
from collections import Counter
from pathlib import Path
from typing import Any

from cli_lib import at, json_at, topic_of
from lib import BIN, DIR, Cluster, case, main, views, wait_for

PARTITIONS = 6
EVERY_BROKER = (1, 2, 3, 4)


def only_topics(cluster: Cluster, *assignments: str) -> list[str]:
    for name in cluster.metadata().topics:
        at(cluster, "topic", "delete", name)
    return [topic_of(cluster, "spread", "--assignment", ",".join([two] * (PARTITIONS // 2)))
            for two in assignments]


def in_halves(cluster: Cluster) -> list[str]:
    """The totals are even, but each topic is on two of the four brokers."""
    return only_topics(cluster, "1:2,2:1", "3:4,4:3")


def wait_until_spread(cluster: Cluster, topics: list[str], brokers: tuple[int, ...]) -> None:
    def is_even(partitions: list[Any]) -> bool:
        replicas = Counter(id for p in partitions for id in p["ReplicaNodes"])
        leaders = Counter(p["LeaderId"] for p in partitions)
        return replicas.total() == 2 * len(partitions) and all(
            set(counts) == set(brokers) and max(counts.values()) - min(counts.values()) <= 1
            for counts in (replicas, leaders))

    def all_are_even() -> bool:
        each = [list(views(cluster, topic)[0].values()) for topic in topics]
        return all(map(is_even, [*each, sum(each, [])]))
    wait_for(all_are_even, 60, "each topic, and their sum, is even")


@case
def by_a_rebalance(cluster: Cluster) -> None:
    topics = in_halves(cluster)
    at(cluster, "rebalance", "apply")
    wait_until_spread(cluster, topics, EVERY_BROKER)
    assert json_at(cluster, "rebalance", "plan")["partitions"] == []


@case
def by_generate(cluster: Cluster) -> None:
    topics = in_halves(cluster)
    path = Path(DIR, "generate.json")
    path.write_text(json.dumps({"version": 1, "topics": [{"topic": t} for t in topics]}))
    output = subprocess.check_output(
        [BIN + "/kafka-reassign-partitions", "--bootstrap-server", cluster.bootstrap, "--generate",
         "--broker-list", "1,2,3,4", "--topics-to-move-json-file", path], text=True, timeout=60)
    path.write_text(output.splitlines()[-1])
    at(cluster, "rebalance", "apply", str(path))
    wait_until_spread(cluster, topics, EVERY_BROKER)


@case
def but_a_drain_moves_only_the_replicas_of_its_broker(cluster: Cluster) -> None:
    """Broker 3 has all that broker 4 has, so an even spread would move the other partitions."""
    topic, = only_topics(cluster, "1:2,3:4")
    at(cluster, "broker", "drain", "4", "--wait")
    at(cluster, "broker", "drain", "4", "--undo")
    for index, p in cluster.metadata(topic).partitions.items():
        assert set(p.replicas) in ([{1, 3}, {2, 3}] if index % 2 else [{1, 2}]), p.replicas


@case
def by_the_balancer(cluster: Cluster) -> None:
    topics = in_halves(cluster)
    at(cluster, "config", "set", "defaults", "craft.balancer.interval.ms=200",
       "craft.balancer.max.moves=20", "craft.balancer.enable=true")
    wait_until_spread(cluster, topics, EVERY_BROKER)
    wait_for(lambda: json_at(cluster, "rebalance", "status")["state"] == "balanced", 60,
             "the balancer finds no more moves")


main(needs_nodes=True, brokers=4, cluster_wide="craft.balancer.disk.percent=100")
