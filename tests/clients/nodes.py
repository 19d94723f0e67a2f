"""Clusters whose nodes are Apache Kafka's or ours, and may change from one to the other: a node is
a directory, a port and a file of settings that both kinds read."""
from __future__ import annotations

import os
import shutil
import socket
import subprocess
import traceback
from collections.abc import Callable, Iterable
from typing import Any

from confluent_kafka import KafkaException
from confluent_kafka.admin import AdminClient

import ends  # noqa: F401  finds lib

from lib import (BIN, DIR, KAFKA_TOOL, SKIPPED, Node, end_nodes, free_port_base, scope, settings_of,
                 wait_for, wait_until_agreed)
from harness.machine import enter_world  # isort: skip

TOOL = KAFKA_TOOL
CLUSTER_ID = "bWFkZUJ5S2Fma2FDcmFmdA"
JOINING_MAX = 3
OURS = "craft"
APACHE = "apache"
AUTHORIZER: Any = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS"}


class MixedNode(Node):
    """`kind` is who runs it. Its file is written only by write_properties(), or by a migration."""

    cluster_id = CLUSTER_ID

    def __init__(self, cluster: Nodes, name: str, kind: str) -> None:
        super().__init__(os.path.join(cluster.dir, name))
        self.cluster = cluster
        self.role, number = name.split("-")
        self.number = int(number)
        self.port = cluster.port_base + self.number + (1000 if self.role == "controller" else 0)
        self.data = self.path
        self.become(kind)

    @property
    def id(self) -> int:
        return self.number + (3000 if self.role == "controller" else 0)

    @property
    def roles(self) -> str:
        return self.role

    @property
    def address(self) -> str:
        return f"127.0.0.1:{self.port}"

    def __str__(self) -> str:
        return f"{self.name} of {self.kind}"

    def write_properties(self, **changes: Any) -> None:
        """The usual ones with `changes`, whose dots are "_"; None takes one out."""
        listener = "CONTROLLER" if self.role == "controller" else "PLAINTEXT"
        settings = {
            "process.roles": self.role, "node.id": self.id, "log.dirs": self.data,
            "listeners": f"{listener}://{self.address}",
            "controller.listener.names": "CONTROLLER",
            **settings_of(self.role, self.cluster.settings),
            **{name.replace("_", "."): value for name, value in changes.items()},
        }
        with open(self.properties, "w", encoding="utf-8") as file:
            file.writelines(f"{name}={value}\n" for name, value in settings.items()
                            if value is not None)

    def become(self, kind: str) -> None:
        assert self.process is None, f"{self.name} runs"
        self.kind = kind
        self.kafka = self.cluster.environment["KAFKA_RELEASE"] if kind == APACHE else None
        self.log_path = f"{self.path}.{kind}.log"

    def start(self, kind: str | None = None) -> None:
        self.become(kind or self.kind)
        self.cluster.before_start(self)
        self.options["env"] = self.cluster.environment
        self.launch()


class Nodes:
    """Formatted by Apache Kafka's own tool. Nothing runs at first. What lib.py does with a Cluster
    works with this one, too. `dynamic`: the first controller is the only voter, and others can
    join it (KIP-853)."""

    login: dict[str, str] = {}

    def __init__(self, name: str, release: str, controllers: str = APACHE,
                 brokers: tuple[str, ...] = (APACHE,), controller_count: int = 1,
                 dynamic: bool = False, **settings: Any) -> None:
        self.dir = os.path.join(DIR, name)
        self.environment = {**os.environ, "KAFKA_RELEASE": release}
        ports = max(controller_count, JOINING_MAX) if dynamic else controller_count
        self.port_base = free_port_base(ports, len(brokers))
        quorum = "bootstrap.servers" if dynamic else "voters"
        voters = ",".join(("" if dynamic else f"{3000 + i}@")
                          + f"127.0.0.1:{self.port_base + 1000 + i}"
                          for i in range(1, ports + 1))
        replicas = min(3, len(brokers))
        self.settings = {
            f"controller.quorum.{quorum}": voters, "group.initial.rebalance.delay.ms": 0,
            "offsets.topic.num.partitions": 3, "offsets.topic.replication.factor": replicas,
            "transaction.state.log.num.partitions": 3,
            "transaction.state.log.replication.factor": replicas,
            "transaction.state.log.min.isr": 1,
            "log.cleaner.dedupe.buffer.size": 8 << 20,  # the default is half of these JVMs' heap
            **settings}
        self.controllers = [MixedNode(self, f"controller-{i}", controllers)
                            for i in range(1, controller_count + 1)]
        self.brokers = [MixedNode(self, f"broker-{i}", kind) for i, kind in enumerate(brokers, 1)]
        self.nodes = self.controllers + self.brokers
        self.lasting: set[str] = set()  # topics; on ZooKeeper a broker listens before it knows any
        shutil.rmtree(self.dir, ignore_errors=True)
        os.makedirs(self.dir)
        self.format(dynamic)

    def __enter__(self) -> Nodes:
        return self

    def __exit__(self, *_: object) -> None:
        self.end()

    def format(self, dynamic: bool) -> None:
        for node in self.nodes:
            node.write_properties()
            joins = ["--standalone" if node is self.nodes[0] else "--no-initial-controllers"]
            self.tool("kafka-storage", "format", "-t", CLUSTER_ID, "-c", node.properties,
                      *(joins if dynamic and node.role == "controller" else []))

    @property
    def bootstrap(self) -> str:
        return ",".join(node.address for node in self.brokers)

    def tool(self, *words: str, ok: bool = True) -> str:
        """One of Apache Kafka's own; its output."""
        run = subprocess.run([TOOL, *words], env=self.environment, capture_output=True, text=True,
                             timeout=120)
        assert not ok or run.returncode == 0, f"{words}: {run.stdout}{run.stderr}"
        return run.stdout + run.stderr

    def craft(self, *words: str, ok: bool = True, typed: str = "") -> str:
        """Our command line; its output."""
        run = subprocess.run([f"{BIN}/craft", *words, "--bootstrap-server", self.bootstrap],
                             capture_output=True, text=True, input=typed, timeout=90)
        assert not ok or run.returncode == 0, f"craft {' '.join(words)}: {run.stdout}{run.stderr}"
        return run.stdout if ok else run.stdout + run.stderr

    def processes(self) -> list[Any]:
        """All that run; each can be killed and started."""
        return [node for node in self.nodes if node.process]

    def before_start(self, node: MixedNode) -> None:
        """Waits for what it needs to start: nothing, without ZooKeeper."""

    def start(self) -> None:
        for node in self.nodes:
            node.start()
        self.wait_until_served()

    def open_ports(self) -> list[int]:
        return [node.port for node in self.brokers if node.process]

    def settle(self) -> None:
        """Brokers on ZooKeeper have no metadata log."""
        wait_until_agreed(self)

    def metadata(self, topic: str | None = None) -> Any:
        running = ",".join(node.address for node in self.brokers if node.process)
        cluster = AdminClient({"bootstrap.servers": running, "log_level": 0}).list_topics(
            topic, timeout=5)
        return cluster.topics[topic] if topic else cluster

    def wait_until_served(self) -> None:
        """Every running node listens, and each broker says that all serve, with all replicas in
        sync. The word of one is not enough: it may not have missed the dead yet."""
        running = {node.id for node in self.brokers if node.process}

        def served() -> bool:
            for node in self.nodes:
                node.check()
            for node in self.nodes:
                if node.process:
                    socket.create_connection(("127.0.0.1", node.port), 5).close()
            views = [AdminClient({"bootstrap.servers": node.address, "log_level": 0}).list_topics(
                timeout=5) for node in self.brokers if node.process]
            return all(set(view.brokers) == running and self.lasting <= set(view.topics) and all(
                len(p.isrs) == len(p.replicas) and p.leader > 0
                for t in view.topics.values() for p in t.partitions.values()) for view in views)
        wait_for(served, 300, f"brokers {running} to serve, all replicas in sync")

    def replace(self, node: MixedNode, kind: str) -> None:
        """The node goes on as the other kind, with its id and its directory."""
        node.stop()
        node.start(kind)
        self.wait_until_served()

    def end(self) -> None:
        end_nodes(self.nodes)


def fetch_jars(release: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run([TOOL, "--fetch"], capture_output=True, text=True,
                          env={**os.environ, "KAFKA_RELEASE": release})


def enter_world_with(releases: Iterable[str]) -> None:
    """Their jars are fetched first, since the namespaces have no route to Maven Central."""
    for release in releases:
        fetch_jars(release)
    enter_world()


def run(release: str, check: Callable[[str], None], what: str) -> str:
    """How it ended; the jars of that release are fetched before."""
    fetch = fetch_jars(release)
    if fetch.returncode == SKIPPED:
        print(f"SKIPPED  Apache Kafka {release}: {fetch.stderr.strip()}", flush=True)
        return "skipped"
    print(f"         Apache Kafka {release}", flush=True)
    try:
        with scope():
            check(release)
    except (AssertionError, KafkaException, subprocess.SubprocessError):
        print(f"FAIL     {release} {what}: {traceback.format_exc()[-5000:]}", flush=True)
        return "failed"
    print(f"ok       {release} {what}", flush=True)
    return "passed"
