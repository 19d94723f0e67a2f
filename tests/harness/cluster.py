"""Clusters that `craft cluster` starts."""
from __future__ import annotations

import glob
import json
import os
import re
import shutil
import ssl
import subprocess
from collections.abc import Iterable, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

from confluent_kafka.admin import AdminClient

from harness import barrier
from harness.base import BIN, DIR, EXTERNAL, ROOT, wait_for
from harness.node import KILLED, REFUSALS, Node, Orphan, end_nodes, inherit_orphans
from harness.roles import reads
from ports import free_port, free_port_base
from wire import Connection

# Records of tests have any timestamp; retention would delete them 30 s after the start.
NOTHING_IS_OLD = "log.initial.task.delay.ms=3600000"
NEVER = 2**63 - 1
UNSYNCED = f"log.flush.interval.messages={NEVER}"  # as in Apache Kafka


class Member(Node):
    """A node whose settings `craft cluster` writes."""

    def __init__(self, cluster: Cluster, name: str) -> None:
        super().__init__(os.path.join(os.path.realpath(cluster.dir), name))
        self.cluster = cluster

    @property
    def roles(self) -> str:
        role = self.name.split("-")[0]
        is_combined = role == "broker" and self.name in self.cluster.voters
        return "broker,controller" if is_combined else role

    def tolerated(self) -> Sequence[int]:
        return () if self.name in self.cluster.up else (0, *REFUSALS)

    def start(self) -> None:
        """With its file as it is, which Cluster.start() would write again."""
        self.launch()
        Path(self.path + ".pid").write_text(f"{self.pid}\n")
        self.cluster.up.add(self.name)

    def adopt(self) -> None:
        """Takes over the process of its pid file, unless the command has seen its exit."""
        with suppress(FileNotFoundError, ChildProcessError):
            pid = int(Path(self.path + ".pid").read_text())
            if self.process is None or self.pid != pid:
                successor = Orphan(pid)
                try:
                    self.reap(0)
                finally:
                    self.process = successor


class Cluster:
    """A cluster under build/test, driven through scripts/cluster.sh. Its directory stays.

    `broker` and `controller` are settings of that role, as NAME=VALUE. Each of `overrides` goes to
    the roles that read it. A node that is not in `up` may exit with an error, but not crash."""

    wrapper: Sequence[str] = ()  # a command that runs cluster.sh
    paused: frozenset[str] = frozenset()

    def __init__(self, name: str = "cluster", controllers: int = 3, brokers: int = 3,
                 overrides: Iterable[str] = (), log_dirs: int = 1, racks: int = 0,
                 port_base: int | None = None, secure: bool = False, combined: int = 0,
                 broker: Iterable[str] = (), controller: Iterable[str] = ()) -> None:
        self.dir = os.path.join(DIR, name)
        self.secure = os.path.join(self.dir, "secure") if secure else None
        self.controllers = [f"controller-{i}" for i in range(1, controllers + 1)]
        self.brokers = [f"broker-{i}" for i in range(1, brokers + 1)]
        self.nodes = self.controllers + self.brokers
        self.voters = self.controllers + self.brokers[:combined]
        self.port_base = port_base or free_port_base(controllers, brokers)
        self.up: set[str] = set()  # nodes that must be alive
        self.members: dict[str, Member] = {}
        self.added: list[Node] = []
        self.role_settings = {"broker": list(broker), "controller": list(controller)}
        self.options = ["--controllers", str(controllers), "--brokers", str(brokers),
                        "--port-base", str(self.port_base), "--bin", BIN,
                        "--log-dirs", str(log_dirs), "--racks", str(racks)]
        if combined:
            self.options += ["--combined", str(combined)]
        if secure:
            self.options.append("--secure")
        for override in [NOTHING_IS_OLD, *overrides]:
            self.options += ["--override", override]
        subprocess.run([ROOT + "/scripts/cluster.sh", "kill", "--dir", self.dir],
                       capture_output=True)  # left by a test that could not clean up
        shutil.rmtree(self.dir, ignore_errors=True)
        inherit_orphans()
        for node in self.nodes:
            self.node(node)

    def node(self, name: str) -> Member:
        if name not in self.members:
            self.members[name] = Member(self, name)
        return self.members[name]

    def add(self, role: str, id: int, name: str, port: int | None = None, **settings: Any) -> Node:
        """A further node, neither formatted nor started; dots are '_' in settings."""
        listener = "CONTROLLER" if role == "controller" else "PLAINTEXT"
        node = Node(os.path.join(self.dir, name), {
            "process.roles": role, "node.id": id, "controller.listener.names": "CONTROLLER",
            "listeners": f"{listener}://127.0.0.1:{port or free_port()}",
            "controller.quorum.bootstrap.servers": ",".join(map(self.quorum_address, self.voters)),
            **{key.replace("_", "."): value for key, value in settings.items()}})
        [node.cluster_id] = re.findall(r"^cluster-id=(.*)$",
                                       Path(self.dir, "cluster.conf").read_text(), re.M)
        self.added.append(node)
        return node

    @property
    def bootstrap(self) -> str:
        return ",".join(self.address(node) for node in self.brokers)

    def address(self, node: str) -> str:
        return f"127.0.0.1:{self.port(node)}"

    def port(self, node: str) -> int:
        kind, number = node.rsplit("-", 1)
        return self.port_base + int(number) + (1000 if kind == "controller" else 0)

    def quorum_address(self, node: str) -> str:
        """Where a controller is asked as such; some are brokers, too."""
        is_broker = node in self.brokers
        return f"127.0.0.1:{self.port(node) + (3000 if is_broker else 0)}"

    @property
    def login(self) -> dict[str, str]:
        """What a client by librdkafka is configured with to get in."""
        if self.secure is None:
            return {}
        with open(f"{self.secure}/admin.conf") as conf:
            return dict(line.strip().split("=", 1) for line in conf)

    def command_config(self, asks_controllers: bool = False) -> str:
        """Controllers want a certificate where brokers want a password."""
        other = f"{self.secure}/admin-controllers.properties"
        return other if asks_controllers and os.path.exists(other) else \
            f"{self.secure}/admin.properties"

    def log(self, node: str) -> str:
        return os.path.join(self.dir, node + ".log")

    def log_text(self, node: str) -> str:
        with open(self.log(node), errors="replace") as log:
            return log.read()

    def script(self, *words: str) -> tuple[int, str]:
        """Runs cluster.sh: (exit status, output)."""
        try:
            run = subprocess.run([*self.wrapper, ROOT + "/scripts/cluster.sh", *words, "--dir",
                                  self.dir], capture_output=True, text=True, timeout=150)
        finally:
            if {"start", "restart"} & set(words):
                named = set(words) & set(self.nodes)
                for node in named or [Path(path).stem for path in glob.glob(f"{self.dir}/*.pid")]:
                    self.node(node).adopt()
        return run.returncode, run.stdout + run.stderr

    def must(self, *words: str) -> str:
        status, output = self.script(*words)
        assert status == 0, f"cluster.sh {' '.join(words)}: exit {status}\n{output}"
        return output

    def runs(self, node: str) -> bool:
        return self.node(node).runs()

    def targets(self, node: str | None) -> set[str]:
        return {node} if node else set(self.nodes)

    def options_of(self, node: str, overrides: Iterable[str] = ()) -> list[str]:
        """`options` with only the settings of that node's roles."""
        roles = self.node(node).roles
        # Without any override, `craft cluster` would take those of the node before.
        options, lines = [], ["controller.listener.names=CONTROLLER"]
        words = iter(self.options)
        for word in words:
            if word == "--override":
                lines.append(next(words))
            else:
                options.append(word)
        lines = [line for line in [*lines, *overrides] if reads(roles, line.split("=")[0])]
        lines += [line for role in roles.split(",") for line in self.role_settings[role]]
        return options + [word for line in lines for word in ("--override", line)]

    def start(self, node: str | None = None, quiet: bool = True,
              overrides: Sequence[str] = ()) -> str:
        """Returns when the node listens, or without one when the whole cluster serves.
        `overrides` are for this start only."""
        missing = [node] if node else [each for each in self.nodes if not self.runs(each)]
        last = (missing or self.nodes)[-1]
        for other in missing:  # one command gives all its nodes the same settings
            if self.node(other).roles != self.node(last).roles:
                self.must("start", other, *self.options_of(other, overrides))
        output = self.must("start", *([node] if node else []), *self.options_of(last, overrides),
                           *(["--quiet"] if quiet else []))
        self.up |= self.targets(node)
        if node is None:
            self.settle()
        return output

    def refuses(self, node: str) -> str:
        """Starts a node that must exit with an error; returns what it logged."""
        member = self.node(node)
        before = len(member.log())
        status, output = self.script("start", node, *self.options_of(node))
        if member.process is not None:
            return member.exits(*REFUSALS)[before:]
        log = member.log()[before:]  # the command has seen the exit
        assert status == 1 and re.search(r"stopped code=[12]", log), output
        return log

    def take_down(self, verb: str, node: str | None, status: int) -> None:
        targets = self.targets(node)
        alive = self.up & targets
        self.up -= targets
        self.paused -= targets
        self.must(verb, *([node] if node else []))
        for member in map(self.node, sorted(targets)):
            if member.name in alive:
                member.exits(status)
            else:
                member.reap(status)

    def stop(self, node: str | None = None) -> None:
        for name in self.targets(node):
            self.node(name).wait_until_stoppable()
        self.take_down("stop", node, 0)

    def kill(self, node: str | None = None) -> None:
        self.take_down("kill", node, KILLED)

    def pause(self, node: str) -> None:
        self.must("pause", node)
        self.paused |= {node}

    def resume(self, node: str) -> None:
        self.must("resume", node)
        self.paused -= {node}

    def craft(self, *words: str, timeout: float = 10) -> tuple[int, str, str]:
        """Runs the command-line tool: (exit status, standard output, standard error)."""
        if self.secure and any(word.startswith("--bootstrap-") for word in words):
            words += "--command-config", self.command_config("--bootstrap-controller" in words)
        run = subprocess.run([BIN + "/craft", *words], capture_output=True, text=True,
                             timeout=timeout)
        return run.returncode, run.stdout, run.stderr

    def craft_json(self, *words: str) -> Any:
        status, out, err = self.craft(*words, "--format", "json")
        assert status == 0, f"craft {' '.join(words)}: exit {status}: {err}"
        return json.loads(out)

    def quorum(self, address: str) -> Any:
        """What a controller says of the quorum, well or not; None: it does not know a leader."""
        try:
            _, out, _ = self.craft("quorum", "status", "--bootstrap-controller", address,
                                   "--timeout", "5", "--format", "json")
        except subprocess.TimeoutExpired:
            return None
        return json.loads(out) if out else None

    def active_controller(self) -> str:
        """The node that leads the quorum, from the first running controller that knows."""
        def ask() -> str | None:
            for node in self.voters:
                quorum = self.quorum(self.quorum_address(node)) if node in self.up else None
                if quorum:
                    id = quorum["leaderId"]
                    leader = f"controller-{id - 3000}" if id > 3000 else f"broker-{id}"
                    if leader in self.up:
                        return leader
            return None
        return wait_for(ask, 30, "a controller that leads")

    def leader_of(self, topic: str, partition: int) -> str:
        """The node that leads a partition."""
        def ask() -> str | None:
            found = self.metadata(topic).partitions[partition].leader
            node = f"broker-{found}"
            return node if node in self.up else None
        return wait_for(ask, 30, f"a leader of {topic}-{partition}")

    def metadata(self, topic: str | None = None) -> Any:
        running = ",".join(self.address(node) for node in self.brokers if node in self.up)
        client = AdminClient({"bootstrap.servers": running, "log_level": 0, **self.login})
        cluster = client.list_topics(topic, timeout=5)
        return cluster.topics[topic] if topic else cluster

    def awake_ports(self) -> list[int]:
        return [self.port(node) for node in self.brokers if node in self.up - self.paused]

    def open_ports(self) -> list[int]:
        """Of the brokers that are awake and ask for no login."""
        return [] if self.secure else self.awake_ports()

    def connect(self, port: int) -> Connection:
        """To a broker, without SASL."""
        connection = barrier.connect(port)
        if self.secure:
            login = self.login
            context = ssl.create_default_context(cafile=login["ssl.ca.location"])
            if certificate := login.get("ssl.certificate.location"):
                context.load_cert_chain(certificate, login.get("ssl.key.location"))
            connection.socket = context.wrap_socket(connection.socket, server_hostname="127.0.0.1")
        return connection

    def settle(self) -> None:
        """Returns when every broker that is up and not paused has applied all metadata that was
        committed before the call. They must be able to reach a quorum."""
        ports = self.awake_ports if self.secure else self.open_ports

        def committed() -> int:
            if self.secure:
                awake = [node for node in self.voters if node in self.up - self.paused]
                quorum = self.quorum(",".join(map(self.quorum_address, awake)))
                return max(0, quorum["highWatermark"])
            with self.connect(ports()[0]) as broker:
                return barrier.high_watermark(broker)
        if ports():
            end = wait_for(committed, barrier.TIMEOUT_S, "the high watermark of the quorum")
            barrier.wait_until_applied(end, lambda: map(self.connect, ports()))

    def unfenced(self) -> set[int]:
        """The ids of the brokers that serve, according to the controller. Brokers learn later."""
        for node in self.brokers:
            if node not in self.up:
                continue
            try:
                # Exit status 1 if one of them is not well; then the list is there as well.
                out = self.craft("broker", "list", "--bootstrap-server", self.address(node),
                                 "--format", "json")[1]
                return {broker["id"] for broker in json.loads(out) if not broker["fenced"]}
            except (ValueError, subprocess.TimeoutExpired):
                continue
        return set()

    def wait_until_fenced(self, broker: int) -> None:
        """Also waits until the running brokers know it. One of them must serve."""
        wait_for(lambda: (serving := self.unfenced()) and broker not in serving, 30,
                 f"broker {broker} to be fenced")
        self.settle()

    def wait_until_unfenced(self, broker: int, deadline_s: float = 30) -> None:
        """Also waits until the running brokers know it."""
        wait_for(lambda: broker in self.unfenced(), deadline_s, f"broker {broker} to be unfenced")
        self.settle()

    def wait_until_whole(self, deadline_s: float = 60) -> None:
        """Every broker serves, every replica is in sync, and all brokers know it."""
        everybody = set(range(1, len(self.brokers) + 1))

        def whole() -> bool:
            topics = self.metadata().topics.values()
            return self.unfenced() == everybody and all(
                len(p.isrs) == len(p.replicas) and p.leader > 0
                for t in topics for p in t.partitions.values())
        wait_for(lambda: self.unfenced() == everybody, deadline_s, "all brokers unfenced")
        self.settle()  # a view from before a failure looks whole too
        wait_for(whole, deadline_s, "all brokers unfenced, all replicas in sync")
        self.settle()

    def check(self) -> None:
        """Nobody died by itself, no log tells of a bug."""
        for node in [*self.members.values(), *self.added]:
            node.check()
        dead = sorted(node for node in self.up if not self.runs(node))
        assert not dead, f"ended by itself: {', '.join(dead)}; see {self.dir}"

    def end(self) -> None:
        try:
            end_nodes([*self.members.values(), *self.added])
        finally:
            self.up = set()
            self.paused = frozenset()


class External(Cluster):
    """A running cluster of any make, only to be talked to."""

    def __init__(self) -> None:
        self.secure = None
        self.nodes = self.brokers = self.controllers = []
        self.members, self.added = {}, []
        self.up = set()

    @property
    def bootstrap(self) -> str:
        return EXTERNAL or ""

    def metadata(self, topic: str | None = None) -> Any:
        client = AdminClient({"bootstrap.servers": self.bootstrap, "log_level": 0})
        cluster = client.list_topics(topic, timeout=5)
        return cluster.topics[topic] if topic else cluster

    def start(self, node: str | None = None, quiet: bool = True,
              overrides: Sequence[str] = ()) -> str:
        return ""

    def stop(self, node: str | None = None) -> None:
        pass
