"""Ordinary clusters, as people start them from the variables of an image, for test_layouts.py."""
import os
import re
import shutil
import subprocess
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path

import yaml  # type: ignore[import]

from lib import ROOT, Node, check_output, end_nodes, free_port, fresh_dir

DEADLINE_S = 60
OTHER_USER = "nobody"


@dataclass(frozen=True)
class Release:
    bin: str
    commit: str = ""  # empty: the working tree

    def shipped(self, path: str) -> str:
        if not self.commit:
            return Path(ROOT, path).read_text()
        return subprocess.check_output(["git", "show", f"{self.commit}:{path}"], cwd=ROOT,
                                       text=True)


@dataclass
class Service:
    """Its addresses are written HOST:PORT as in a Compose file, and the site maps them."""

    variables: dict[str, str]
    options: list[str] = field(default_factory=list)


Services = dict[str, Service]  # by host name


@dataclass
class Layout:
    """late: the brokers that start only after a client has asked for a topic.
    cordoned: this broker is cordoned while one more topic is created."""

    services: Callable[[Release], Services]
    late: tuple[str, ...] = ()
    cordoned: int | None = None
    is_of_other_user: bool = False


def nodes(controllers: int, brokers: int, combined: bool = False, prefix: str = "KAFKA_",
          **of_brokers: int) -> Callable[[Release], Services]:
    """Static voters. With `combined` the controllers are the first brokers."""
    voters = [number + (0 if combined else 100) for number in range(1, controllers + 1)]
    services = {}
    for number in sorted({*voters, *range(1, brokers + 1)}):
        host = f"node-{number}"
        roles = {"broker": f"PLAINTEXT://{host}:9092"} if number <= brokers else {}
        roles |= {"controller": f"CONTROLLER://{host}:9093"} if number in voters else {}
        variables = {"NODE_ID": number, "PROCESS_ROLES": ",".join(roles),
                     "LISTENERS": ",".join(roles.values()),
                     "CONTROLLER_LISTENER_NAMES": "CONTROLLER",
                     "CONTROLLER_QUORUM_VOTERS": ",".join(f"{i}@node-{i}:9093" for i in voters),
                     **(of_brokers if "broker" in roles else {})}
        services[host] = Service({prefix + name: str(value) for name, value in variables.items()})
    return lambda _: services


def compose_file(release: Release) -> Services:
    found = yaml.safe_load(release.shipped("packaging/compose.yml"))["services"]
    services = {}
    for host, service in found.items():
        variables = {name: str(value) for name, value in service["environment"].items()}
        variables.setdefault("KAFKA_LISTENERS", variables["KAFKA_ADVERTISED_LISTENERS"])
        services[host] = Service(variables, service.get("command", [])[2:])
    return services


def image_alone(_: Release) -> Services:
    return {"node": Service({"KAFKA_LISTENERS": "PLAINTEXT://node:9092,CONTROLLER://node:9093"})}


ONE_REPLICA = {"OFFSETS_TOPIC_REPLICATION_FACTOR": 1, "TRANSACTION_STATE_LOG_MIN_ISR": 1,
               "TRANSACTION_STATE_LOG_REPLICATION_FACTOR": 1,
               "SHARE_COORDINATOR_STATE_TOPIC_REPLICATION_FACTOR": 1,
               "SHARE_COORDINATOR_STATE_TOPIC_MIN_ISR": 1}
LAYOUTS = {
    "one_combined_node": Layout(image_alone),
    "three_combined_nodes": Layout(nodes(3, 3, True)),
    "three_controllers_and_one_broker": Layout(nodes(3, 1, False, "KAFKA_", **ONE_REPLICA)),
    "three_controllers_and_three_brokers": Layout(nodes(3, 3)),
    "brokers_that_start_one_by_one":
        Layout(nodes(1, 3, OFFSETS_TOPIC_REPLICATION_FACTOR=3), late=("node-2", "node-3")),
    "a_cordoned_broker": Layout(nodes(3, 3), cordoned=3),
    "the_shipped_compose_file": Layout(compose_file),
    "bitnamis_variables": Layout(nodes(3, 3, True, "KAFKA_CFG_")),
    "nodes_of_another_user":
        Layout(nodes(1, 1, True, "KAFKA_", **ONE_REPLICA), is_of_other_user=True),
}


class Site:
    """The nodes of a layout, on free ports of loopback."""

    def __init__(self, name: str, layout: Layout) -> None:
        self.dir, self.layout = fresh_dir(name), layout
        self.ports: dict[str, int] = {}
        self.nodes: dict[str, Node] = {}
        self.brokers: list[str] = []
        self.release = Release("")
        # Without root, the nodes are those of another user anyway.
        self.user = OTHER_USER if layout.is_of_other_user and os.geteuid() == 0 else None

    def mapped(self, own_host: str, text: str) -> str:
        def local(address: re.Match[str]) -> str:
            name = f"{address[1] or own_host}:{address[2]}"
            return f"127.0.0.1:{self.ports.get(name) or self.ports.setdefault(name, free_port())}"
        return re.sub(r"([\w-]*):(\d{4,5})\b", local, text)

    def install(self, release: Release) -> None:
        """Stops the nodes, and gives them the programs and the shipped files of a release."""
        self.stop()
        self.release, self.brokers = release, []
        for host, service in self.layout.services(release).items():
            [prefix] = [each for each in ("KAFKA_", "KAFKA_CFG_")
                        if each + "LISTENERS" in service.variables]
            path = os.path.join(self.dir, host)
            os.makedirs(path, exist_ok=True)
            if self.user:
                shutil.chown(path, self.user)
            env = {name: value for name, value in os.environ.items() if "SAN_OPTIONS" in name}
            env |= {name: self.mapped(host, value) for name, value in service.variables.items()}
            env[prefix + "LOG_DIRS"] = path
            options = [self.mapped(host, option) for option in service.options]
            self.nodes[host] = Node(path, command=[f"{release.bin}/craft", "run", *options],
                                    env=env, user=self.user, group=self.user and "nogroup")
            self.brokers += [host] * ("broker" in env.get(prefix + "PROCESS_ROLES", "broker"))

    @property
    def bootstrap(self) -> str:
        return self.mapped(self.brokers[0], ":9092")

    def craft(self, *words: str, text: str = "") -> "subprocess.CompletedProcess[str]":
        address = [] if words[0] == "log" else ["-b", self.bootstrap]
        run = subprocess.run([f"{self.release.bin}/craft", *words, *address], input=text, text=True,
                             capture_output=True, timeout=3 * DEADLINE_S)
        check_output(words, run.stderr)
        return run

    def must(self, *words: str) -> str:
        run = self.craft(*words)
        assert run.returncode == 0, (self.dir, run)
        return run.stdout

    def start(self, but: tuple[str, ...] = ()) -> None:
        for host, node in self.nodes.items():
            if host not in but and not node.runs():
                node.launch()
        for host, node in self.nodes.items():
            if host not in but:
                node.wait_for_line("lifecycle: unfenced" if host in self.brokers else ": listening")
        self.must("ready", "--brokers", str(len(self.brokers) - len(but)), "--timeout",
                  str(DEADLINE_S))

    def stop(self) -> None:
        """Brokers stop first, while they have a quorum."""
        end_nodes(self.nodes[host] for host in self.brokers)
        end_nodes(self.nodes.values())
