"""--bootstrap: the clients and the checks of their history, against a cluster that is running.

The user makes the faults. Everything that the test creates has a name that begins with --prefix and
a random part, and only names that begin with both are ever changed or deleted. A dead-letter
topic has "dlq." before them.
"""
import argparse
import contextlib
import dataclasses
import os
import re
import secrets
import subprocess
import time
from collections.abc import Callable
from typing import Any, cast

from clients import CLIENT
from disk import Disk
from drivers.driver import Driver, Node, Refused
from failure import Unusable
from features import Control
from nemesis.fault import Family
from nemesis.schedule import Nemesis
from network import Network
from sites import contain
from sites.site import Site
from trial import Options, Trial, wait_until_well
from verdict import INVALID, NO_FAULT, UNKNOWN, VALID, leader_flags
from watcher import Watcher
from workloads import GROUP, OFFSETS_TOPIC

ASK_S = 10
LIST_EVERY_S = 5  # the list of all topics may be long
LETTERS = "dlq."  # brokers want this before the name of a dead-letter topic
PREFIX = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,79}")


class NoNetwork(Network):
    """Clients run on this machine, and nothing is cut."""

    def create(self) -> None:
        pass

    def add(self, name: str) -> str:
        return ""

    def inside(self, name: str) -> list[str]:
        return []


class NotOurs:
    """Stands for the process of a broker that somebody else runs."""

    def poll(self) -> None:
        return None


class UsersCluster(Driver):
    """Only answers queries, and only about the test's own topics and the leaders of the groups'
    offsets."""

    def __init__(self, servers: str, access: tuple[str, ...], prefix: str) -> None:
        super().__init__([], NoNetwork(), [], {})
        self.servers, self.access, self.prefix = servers, access, prefix
        self.listed: list[str] = []
        self.listed_s = 0.0
        try:
            brokers = self.ask("broker", "list", "-b", servers, timeout_s=ASK_S)
        except Refused as error:
            raise Unusable(f"--bootstrap {servers}: {error}") from None
        self.nodes += [Node(f"broker-{row['id']}", int(row["id"]), f"{row['host']}:{row['port']}",
                            cast(Disk, None), "", process=cast(Any, NotOurs()))
                       for row in brokers if not row["fenced"]]

    def format(self, node: Node, founds: bool) -> None:
        raise AssertionError("the cluster is the user's")

    def command(self, node: Node) -> list[str]:
        raise AssertionError("the cluster is the user's")

    @property
    def bootstrap(self) -> str:
        return self.servers

    @property
    def everywhere(self) -> str:
        """The user may have stopped the bootstrap server."""
        return ",".join([self.servers, *(node.address for node in self.nodes)])

    def try_topic(self) -> None:
        """Missing rights show at once, and not as a test in which nothing happened."""
        try:
            self.tell("topic", "create", self.prefix + "first", "--replication-factor",
                      str(self.replication_factor), "-b", self.servers)
        except Refused as error:
            raise Unusable(f"{error} (--prefix chooses other names)") from None

    def own(self, kind: str, column: str, servers: str, timeout_s: int,
            also: str | None = None) -> list[str]:
        """The test's topics or groups; and `also`, if the user may see it."""
        return [row[column] for row in self.ask(kind, "list", "-b", servers, timeout_s=timeout_s)
                if row[column].startswith((self.prefix, LETTERS + self.prefix))
                or row[column] == also]

    def describe(self, names: list[str], servers: str) -> list[Any]:
        found = self.ask("topic", "describe", *names, "-b", servers) if names else []
        return [{**topic, "name": topic["name"].removeprefix(self.prefix)} for topic in found]

    def topics(self, broker: Node) -> Any:
        if not self.listed or time.monotonic() > self.listed_s + LIST_EVERY_S:
            self.listed = self.own("topic", "name", broker.address, 2, also=OFFSETS_TOPIC)
            self.listed_s = time.monotonic()
        try:
            return self.describe(self.listed, broker.address)
        except Refused:
            self.listed = []  # one of them may have been deleted
            raise

    def unready(self) -> str | None:
        try:
            topics = self.describe(self.own("topic", "name", self.everywhere, ASK_S),
                                   self.everywhere)
        except Refused as error:
            return str(error)
        behind = [f"{topic['name']}-{row['partition']}" for topic in topics
                  for row in topic["partitions"]
                  if row["leader"] < 0 or len(row["isr"]) < len(row["replicas"])]
        return f"replicas are not in sync: {' '.join(behind)}" if behind else None

    def delete_own(self) -> None:
        for kind, column in ("group", "groupId"), ("topic", "name"):
            try:
                names = self.own(kind, column, self.everywhere, ASK_S)
                if names:
                    self.tell(kind, "delete", *names, "--if-exists", "-b", self.everywhere)
            except Refused as error:
                print(f"LEFT in the cluster: {kind}s named {self.prefix}*: {error}", flush=True)


class RunningTrial(Trial):
    possible: dict[str, Any] = {}

    def __init__(self, options: Options, cluster: UsersCluster) -> None:
        self.cluster = cluster
        flags = [*options.load.flags, "--prefix", cluster.prefix, *cluster.access]
        super().__init__(dataclasses.replace(options, driver=UsersCluster,
                                             load=dataclasses.replace(options.load, flags=flags)))

    def make_network(self) -> Network:
        return self.cluster.network

    def make_driver(self) -> Driver:
        return self.cluster

    def try_faults(self) -> list[Family]:
        return []

    def start_members(self) -> None:
        self.cluster.try_topic()
        print(f"{len(self.cluster.nodes)} brokers; the test's topics and groups are named "
              f"{self.cluster.prefix}*\nmake your faults in the next "
              f"{self.options.load.time_limit_s} s", flush=True)

    def recover(self) -> None:
        """Only the user knows whether the faults are over, so no recovery is no anomaly."""
        limit_s = self.options.load.final_time_limit_s
        print(f"end your faults now: waiting up to {limit_s} s for all replicas", flush=True)
        missing = wait_until_well(self.cluster, limit_s)
        self.fault_may_last = missing is not None
        self.verdict.add("recovery", UNKNOWN if missing else VALID,
                         missing or "all replicas of the test's topics are in sync")

    def check_nodes(self, nemesis: Nemesis) -> None:
        pass

    def check_disks(self) -> None:
        self.verdict.add("scope", VALID, "only what clients saw is checked: the processes, disks "
                         "and faults are the user's")

    def check_faults(self, nemesis: Nemesis, watcher: Watcher) -> None:
        self.verdict.add("faults", VALID, f"yours; {watcher.changes()} leader changes and "
                         f"{watcher.shrinks} ISR shrinks were seen", {"struck": {}, "absent": []})
        if not (watcher.changes() or watcher.shrinks or self.fault_may_last):
            self.verdict.warnings.append(NO_FAULT)

    def leader_flags(self, watcher: Watcher) -> list[str]:
        return ["--unknown-faults", *leader_flags(watcher, self.cluster.prefix + GROUP)]

    def removal_flags(self, nemesis: Nemesis, stopped_s: float) -> list[str]:
        return []

    def keep_disks(self) -> None:
        pass

    def clean_up(self) -> None:
        for program in self.clients.programs:
            program.kill()
            program.wait()
        if self.verdict.status == INVALID or self.has_partial_reads():
            print(f"kept as evidence: the topics and groups named {self.cluster.prefix}*")
        else:
            self.cluster.delete_own()


class Running(Site):
    where = "with --bootstrap"
    without_nemesis = "your faults"
    families: dict[str, Any] = {}
    control = Control.CLIENTS
    own_options = ("command_config", "prefix")
    refused_options = ("profile", "replay", "driver", "bin", "controllers", "brokers", "set",
                       "feature", "durable", "disk_mb", "file_system")

    def __init__(self, arguments: argparse.Namespace) -> None:
        if not PREFIX.fullmatch(arguments.prefix):
            raise Unusable(f"--prefix {arguments.prefix}: up to 80 letters, digits, '.', '_' and "
                           "'-', beginning with a letter or digit")
        self.servers, self.prefix = arguments.bootstrap, arguments.prefix
        self.access: tuple[str, ...] = ()
        self.cleanup = contextlib.ExitStack()
        if arguments.command_config is not None:
            self.access = ("--command-config", os.path.abspath(arguments.command_config))
            check = subprocess.run([CLIENT, "--check-config", *self.access], capture_output=True,
                                   text=True)
            if check.returncode != 0:
                raise Unusable(check.stderr.strip().removeprefix("jepsen-client: "))

    def run(self, body: Callable[[], int]) -> int:
        return contain.run(body, self.cleanup)

    def trial(self, options: Options) -> Trial:
        prefix = f"{self.prefix}{secrets.token_hex(6)}-"
        trial = RunningTrial(options, UsersCluster(self.servers, self.access, prefix))
        self.cleanup.callback(trial.clean_up)
        return trial
