#!/usr/bin/python3
"""The controllers of a cluster of Apache Kafka become ours, one by one, under writes, and go back.

    tests/clients/mixed_controllers.py           all cases
    tests/clients/mixed_controllers.py static    those whose names hold a word

Brokers of both kinds follow whoever leads; topics come and go all the time. Every kind of
controller leads while the others follow, and all of them have the same metadata in the end, by
Apache Kafka's own reading of their logs. The jars come from Maven Central (scripts/kafka-tool.sh);
where they cannot be had, this is skipped. CRAFT_BIN is where our programs are (build/bin).
"""
from __future__ import annotations

import json
import os
import subprocess
import sys
import threading
import time
from collections.abc import Callable
from typing import Any

from confluent_kafka import KafkaException
from confluent_kafka.admin import AdminClient, NewTopic
from ends import finish
from nodes import APACHE, OURS, MixedNode, Nodes, run

from lib import BIN, unique, wait_for  # isort: skip (ends.py finds it)
from load import Load  # isort: skip

RELEASE = os.environ.get("KAFKA_RELEASE", "4.4.0")
# What Apache Kafka switches on for new clusters and we do not have.
CASES: list[Callable[[str], None]] = []


def case(function: Callable[[str], None]) -> Callable[[str], None]:
    CASES.append(function)
    return function


class Admin(threading.Thread):
    """Topics come, one after the other, and every second one goes again."""

    def __init__(self, cluster: Nodes) -> None:
        super().__init__(daemon=True)
        self.client = AdminClient({"bootstrap.servers": cluster.bootstrap, "log_level": 0})
        self.made: set[str] = set()
        self.gone: set[str] = set()
        self.stopping = threading.Event()

    def run(self) -> None:
        number = 0
        while not self.stopping.is_set():
            name = f"admin-{number}"
            try:
                self.client.create_topics([NewTopic(name, 2, 2)])[name].result(15)
                self.made.add(name)
                if number % 2:
                    self.made.discard(name)
                    self.client.delete_topics([name])[name].result(15)
                    self.gone.add(name)
            except (KafkaException, TimeoutError):
                self.made.discard(name)  # whether it is there is open
            number += 1
            time.sleep(0.2)

    def check(self) -> None:
        self.stopping.set()
        self.join(60)
        names = set(self.client.list_topics(timeout=20).topics)
        assert self.made <= names, f"topics are lost: {self.made - names}"
        assert not self.gone & names, f"deleted topics are back: {self.gone & names}"
        print(f"    {len(self.made)} topics made, {len(self.gone)} made and deleted", flush=True)


# ---- who leads ----
def leader(cluster: Nodes) -> MixedNode | None:
    """As any controller of ours knows it, else a broker."""
    ours = [node for node in cluster.controllers if node.process and node.kind == OURS]
    where = ("--bootstrap-controller", ours[0].address) if ours else \
        ("--bootstrap-server", cluster.bootstrap)
    run = subprocess.run([f"{BIN}/craft", "quorum", "status", *where, "--format", "json"],
                         capture_output=True, text=True, timeout=30)
    known = json.loads(run.stdout)["leaderId"] if run.stdout.startswith("{") else -1
    return next((node for node in cluster.controllers if node.process and node.id == known), None)


def let_lead(cluster: Nodes, kind: str) -> MixedNode:
    """Whoever else leads is started again, until one of that kind is elected."""
    for _ in range(12):
        node: MixedNode = wait_for(lambda: leader(cluster), 60, "a controller to lead")
        if node.kind == kind:
            return node
        node.stop()
        wait_for(lambda: leader(cluster) not in (None, node), 60, "another controller to lead")
        node.start()
        cluster.wait_until_served()
    raise AssertionError(f"no controller of {kind} was elected in 12 elections")


def use(cluster: Nodes, load: Load, what: str) -> None:
    """A new topic takes records, whose leaders the active controller has elected."""
    name = unique(f"under-{what.replace(' ', '-')}")
    client = AdminClient({"bootstrap.servers": cluster.bootstrap, "log_level": 0})
    client.create_topics([NewTopic(name, 3, 2)])[name].result(60)
    load.fault(f"{what} leads", cluster.wait_until_served, 120)


def begin(name: str, release: str) -> Nodes:
    settings: dict[str, Any] = {"metadata.log.max.record.bytes.between.snapshots": 20000}
    cluster = Nodes(name, release, brokers=(APACHE, OURS, OURS), controller_count=3, **settings)
    cluster.start()
    return cluster


@case
def static_voters(release: str) -> None:
    cluster: Any = begin("mixed-controllers", release)
    admin = Admin(cluster)
    admin.start()
    with Load(cluster) as load:
        for node in cluster.controllers:
            load.fault(f"{node.name} becomes ours", lambda: cluster.replace(node, OURS), 120)
            use(cluster, load, f"{let_lead(cluster, OURS).name} of ours")
        for back, node in enumerate(cluster.controllers, 1):
            load.fault(f"{node.name} goes back", lambda: cluster.replace(node, APACHE), 120)
            if back > 1:  # ours ask for votes sooner: while there are two, one of them leads
                use(cluster, load, f"{let_lead(cluster, APACHE).name} of Apache Kafka")
    admin.check()
    cluster.end()


# ---- voters that are records ----
def observe(cluster: Nodes, number: int) -> MixedNode:
    """A controller of ours, new and formatted by our own tool, follows the log."""
    node = MixedNode(cluster, f"controller-{number}", OURS)
    node.write_properties()
    node.format("--no-initial-controllers")
    cluster.controllers.append(node)
    cluster.nodes.append(node)
    node.start()
    return node


def restart(node: MixedNode) -> None:
    node.stop()
    node.start()


def change(cluster: Nodes, verb: str, nodes: list[MixedNode]) -> None:
    """Controllers become voters, or are none any more."""
    said = {"add": "added controller", "remove": "removed controller"}[verb]
    for node in nodes:
        wait_for(lambda: said in cluster.craft("quorum", verb, str(node.id), ok=False), 60,
                 f"craft quorum {verb} {node.id}")


@case
def joining_voters(release: str) -> None:
    """There, back, and there for good."""
    cluster: Any = Nodes("joining-controllers", release, brokers=(OURS, OURS, OURS), dynamic=True)
    cluster.start()
    theirs = cluster.controllers[0]
    with Load(cluster) as load:
        ours = [observe(cluster, number) for number in (2, 3)]
        load.fault("ours join", lambda: change(cluster, "add", ours), 90)
        use(cluster, load, f"{let_lead(cluster, OURS).name} of ours")
        load.fault("ours leave", lambda: change(cluster, "remove", ours), 90)
        assert let_lead(cluster, APACHE) is theirs
        use(cluster, load, f"{theirs.name} of Apache Kafka")
        load.fault("ours join again", lambda: change(cluster, "add", ours), 90)
        use(cluster, load, f"{let_lead(cluster, OURS).name} of ours again")
        refusal = cluster.craft("feature", "upgrade", "craft.metadata.encoding=1", ok=False)
        assert f"controller {theirs.id}" in refusal, refusal
        load.fault("theirs leaves", lambda: change(cluster, "remove", [theirs]), 90)
        theirs.stop()
        cluster.craft("quorum", "unregister", str(theirs.id))
        cluster.craft("feature", "upgrade", "craft.metadata.encoding=1")
        for node in ours:
            load.fault(f"{node.name} starts again", lambda: restart(node), 90)
    cluster.wait_until_served()
    cluster.end()


@case
def removed_under_kafka(_: str) -> None:
    """Its registration stays, and 3.9 has no record that would remove it."""
    cluster: Any = Nodes("removed-controller", "3.9.1", controller_count=2, dynamic=True)
    cluster.start()
    first, gone = cluster.controllers
    change(cluster, "add", [gone])
    change(cluster, "remove", [gone])
    gone.stop()
    cluster.craft("topic", "create", "kept")
    for node in *cluster.brokers, first:
        cluster.replace(node, OURS)
    assert "stays registered" in cluster.craft("quorum", "unregister", str(gone.id))
    cluster.craft("migrate", "finalize", "--yes")
    print(cluster.craft("feature", "describe"), flush=True)
    assert "unregistered" in cluster.craft("quorum", "unregister", str(gone.id))  # needs the latest
    assert "kept" in cluster.craft("topic", "list")
    cluster.end()


if __name__ == "__main__":
    finish([run(RELEASE, function, function.__name__) for function in CASES
            if len(sys.argv) == 1 or any(word in function.__name__ for word in sys.argv[1:])])
