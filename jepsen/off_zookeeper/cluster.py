"""Three ZooKeepers, brokers that run either Apache Kafka or craft, and craft's controllers. The
environment's KAFKA_RELEASE names the release, whose jars include its ZooKeeper."""
import os
import sys
from pathlib import Path
from typing import Any

from drivers.craft import Cluster as CraftCluster
from drivers.driver import CRAFT, Death, Node, Refused
from drivers.kafka import JVM, TOOL
from isolate import must, scratch
from network import Network

ZOOKEEPERS = 3
ZOOKEEPER_PORT = 2181
AWAIT_SESSION = os.path.join(os.path.dirname(__file__), "await_session.py")
LOGGING = Path(__file__).resolve().with_name("log4j.properties").as_uri()
KRAFT_SETTINGS = ("process.roles", "node.id", "controller.listener.names", "controller.quorum.")
SETTINGS = {
    # The defaults of Apache Kafka 2.1, which most faults outlast.
    "zookeeper.session.timeout.ms": "6000", "replica.lag.time.max.ms": "10000",
    "zookeeper.connection.timeout.ms": "300000",  # Apache Kafka would exit during a cut
    "leader.imbalance.check.interval.seconds": "5",  # both kinds of broker soon lead again
    "transaction.abort.timed.out.transaction.cleanup.interval.ms": "1000",
    "log.cleaner.dedupe.buffer.size": str(8 << 20)}


def host_of(node: Node) -> str:
    return node.address.rpartition(":")[0]


def old_config(node: Node) -> str:
    """Of Apache Kafka or ZooKeeper; node.config is craft's."""
    return os.path.join(node.disk.path, "old.properties")


class Cluster(CraftCluster):
    start_deadline_s = 300  # six JVMs start at once
    recovery_deadline_s = 120

    def __init__(self, nodes: list[Node], network: Network, bins: list[str],
                 settings: dict[str, str]) -> None:
        super().__init__(nodes, network, bins, SETTINGS | settings)
        self.zookeepers = [node for node in nodes if node.is_zookeeper]
        self.connect = ",".join(node.address for node in self.zookeepers)
        self.replaced: set[str] = set()  # brokers whose program is craft
        self.disabled = {node.name for node in self.controllers}  # start() leaves these alone

    def is_craft(self, node: Node) -> bool:
        return node.is_controller or node.name in self.replaced

    # ---- settings ----
    def format(self, node: Node, founds: bool) -> None:
        """The controllers get their settings from plan(), and format their disks themselves."""
        if node.is_zookeeper:
            os.mkdir(node.data)
            Path(node.data, "myid").write_text(str(self.zookeepers.index(node) + 1))
            Path(old_config(node)).write_text("\n".join(self.zookeeper_lines(node)))
        elif node.is_broker:
            Path(old_config(node)).write_text("\n".join(self.kafka_lines(node)))

    def zookeeper_lines(self, node: Node) -> list[str]:
        return ["tickTime=1000", "initLimit=10", "syncLimit=4", f"dataDir={node.data}",
                f"clientPort={ZOOKEEPER_PORT}", "maxClientCnxns=0", "admin.enableServer=false",
                "preAllocSize=1024", *(f"server.{number}={host_of(one)}:2888:3888"
                                       for number, one in enumerate(self.zookeepers, 1))]

    def kafka_lines(self, node: Node) -> list[str]:
        return [f"broker.id={node.id}", f"zookeeper.connect={self.connect}",
                *(line for line in self.properties(node).splitlines()
                  if not line.startswith(KRAFT_SETTINGS))]

    def plan(self) -> None:
        """Writes craft's settings as an operator does, and enables the controllers."""
        voters = ",".join(f"{node.id}@{node.address}" for node in self.controllers)
        for node in self.brokers:
            must(CRAFT, "migrate", "plan", "--rolling", "--broker", old_config(node),
                 "--write", scratch("plan"), "--controllers", voters)
        for role, nodes in ("broker", self.brokers), ("controller", self.controllers):
            for node in nodes:
                text = Path(scratch("plan", f"{role}-{node.id}.properties")).read_text()
                Path(node.config).write_text(
                    text.replace(f"/var/lib/craft/controller-{node.id}", node.data))
        self.disabled.clear()

    # ---- processes ----
    def command(self, node: Node) -> list[str]:
        if self.is_craft(node):
            return super().command(node)
        java = ["env", f"KAFKA_JVM_PERFORMANCE_OPTS={' '.join(JVM)}",
                f"KAFKA_OPTS=-Dlog4j.configuration={LOGGING}", TOOL, "--class"]
        if node.is_zookeeper:
            return [*java, "org.apache.zookeeper.server.quorum.QuorumPeerMain", old_config(node)]
        return [sys.executable, AWAIT_SESSION, self.connect, str(node.id),
                *java, "kafka.Kafka", old_config(node)]

    def start(self, node: Node) -> None:
        if node.name not in self.disabled:
            super().start(node)

    def note_death(self, node: Node, death: Death) -> None:
        """Apache Kafka does not stop while it is cut off, and is then killed."""
        if self.is_craft(node):
            super().note_death(node, death)

    # ---- queries ----
    def topics(self, broker: Node) -> Any:
        """Only some of the brokers may report topic ids."""
        return [{**topic, "topicId": ""} for topic in super().topics(broker)]

    def do_brokers_serve(self) -> bool:
        try:
            return not any(map(self.fenced, self.brokers))
        except Refused:
            return False
