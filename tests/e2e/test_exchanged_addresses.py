#!/usr/bin/python3
"""Nodes and commands recover after the nodes' addresses have led to each other. Each node
advertises a relay, which stands for its host name: a change affects only new connections."""
import os
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager

from lib import BIN, IS_FULL, Node, case, free_port, main, wait_for
from own_nodes import Site, listeners, must, site, tool
from relay import ByteRelay
from released.builds import bin_of
from released.cases import case_with_last_release

from harness.metrics import scrape  # isort: skip

LOGIN = ('org.apache.kafka.common.security.plain.PlainLoginModule required '
         'username="node" password="secret" user_node="secret";')
ONE_OFFSETS_LOG = {"offsets.topic.replication.factor": "1", "offsets.topic.num.partitions": "1"}
WRONG_PEER = "another node responds at its address"


class Relayed:
    """Three brokers, of which the first `voters` are controllers too. CLIENT has no relay."""

    def __init__(self, at: Site, voters: int, protocol: str = "PLAINTEXT") -> None:
        self.to_controllers = [ByteRelay(free_port()) for _ in range(voters)]
        self.to_brokers = [ByteRelay(free_port()) for _ in range(3)]
        common = {
            "controller.quorum.voters": ",".join(
                f"{i}@{relay.address}" for i, relay in enumerate(self.to_controllers, 1)),
            "controller.listener.names": "CONTROLLER", "inter.broker.listener.name": "NODES",
            "listener.security.protocol.map":
                f"CONTROLLER:{protocol},NODES:{protocol},CLIENT:PLAINTEXT",
            "craft.disk.reserve.bytes": "0", "controlled.shutdown.enable": "false",
            "craft.http.listener": "127.0.0.1:0", **ONE_OFFSETS_LOG}
        self.nodes: list[Node] = []
        for i, relay in enumerate(self.to_brokers):
            client = listeners(CLIENT=free_port())
            node = at.add(i + 1, {**common, "process.roles": "broker",
                                  "listeners": f"{client},{listeners(NODES=relay.port)}",
                                  "advertised.listeners": f"{client},NODES://{relay.address}"})
            if i < voters:
                own = self.to_controllers[i]
                node.settings["process.roles"] += ",controller"
                node.settings["listeners"] += "," + listeners(CONTROLLER=own.port)
                node.settings["advertised.listeners"] += f",CONTROLLER://{own.address}"
                node.settings["controller.quorum.election.timeout.ms"] = "300"
            self.nodes.append(node)
        self.via = ["-b", self.nodes[0].address, "--timeout", "60"]

    def start(self) -> None:
        for node in self.nodes:
            node.format()
            node.start()

    def wait_until_serving(self) -> None:
        for node in self.nodes:
            node.wait_for_line("lifecycle: unfenced")

    def create(self, *replicas: str) -> None:
        """The topic `a`, whose writes need all replicas."""
        must("kafka-topics", "--bootstrap-server", self.nodes[0].address, "--create", "--topic",
             "a", "--replica-assignment", ",".join(replicas), "--config", "min.insync.replicas=3")
        last = self.nodes[int(replicas[0][-1]) - 1]
        wait_for(lambda: os.path.isdir(f"{last.path}/a-0"), 60, "the replica")

    def write(self, partition: int) -> None:
        subprocess.run([f"{BIN}/craft", "produce", "a", "--partition", str(partition), *self.via],
                       input=b"hello\n", check=True, timeout=90)

    def reports_wrong_address(self) -> bool:
        """By the last broker's own health check."""
        samples = scrape(self.nodes[-1])
        return bool(samples.value("craft_health_finding", check="advertised address"))


@contextmanager
def exchanged(relays: list[ByteRelay]) -> Iterator[None]:
    right = [relay.port for relay in relays]
    for relay, port in zip(relays, right[1:] + right[:1]):
        relay.port = port
    yield
    for relay, port in zip(relays, right):
        relay.port = port


def nodes_recover_with_sasl_and_one_certificate() -> None:
    with site("secured") as at:
        cluster = Relayed(at, 3, "SASL_SSL")
        for node in cluster.nodes:
            node.settings |= {
                **at.stores, "sasl.enabled.mechanisms": "PLAIN",
                "sasl.mechanism.inter.broker.protocol": "PLAIN",
                "sasl.mechanism.controller.protocol": "PLAIN",
                "listener.name.nodes.plain.sasl.jaas.config": LOGIN,
                "listener.name.controller.plain.sasl.jaas.config": LOGIN}
        with exchanged(cluster.to_brokers):
            with exchanged(cluster.to_controllers):
                cluster.start()
                for node in cluster.nodes:
                    node.wait_for_line(WRONG_PEER)
            cluster.wait_until_serving()
            cluster.create("1:2:3")
            wait_for(cluster.reports_wrong_address, 60, "the finding")
        cluster.write(0)
        wait_for(lambda: not cluster.reports_wrong_address(), 60, "the finding's end")


if IS_FULL:  # it waits for two health checks
    case(nodes_recover_with_sasl_and_one_certificate)


@case_with_last_release
def a_follower_recovers_beside_leaders_of_release(commit: str) -> None:
    with site("released") as at:
        cluster = Relayed(at, 1)
        for node in cluster.nodes[:2]:
            node.command = [f"{bin_of(commit)}/craft-broker", "--config", node.properties]
        with exchanged(cluster.to_brokers[:2]):
            cluster.start()
            cluster.wait_until_serving()
            cluster.create("1:3", "2:3")
            for relay in cluster.to_brokers[:2]:
                cluster.nodes[2].wait_for_line(f'peer={relay.address} reason="{WRONG_PEER}')
        cluster.write(0)
        cluster.write(1)


@case
def a_mirror_and_a_consumer_recover() -> None:
    with site("source") as at:
        source = Relayed(at, 1)
        port = free_port()
        target = at.add(9, {"process.roles": "broker,controller", "craft.disk.reserve.bytes": "0",
                            "listeners": listeners(PLAINTEXT=free_port(), CONTROLLER=port),
                            "controller.listener.names": "CONTROLLER", **ONE_OFFSETS_LOG,
                            "controller.quorum.voters": f"9@127.0.0.1:{port}"})
        target.cluster_id = "MjIyMjIyMjIyMjIyMjIyMg"
        target.format()
        target.start()
        source.start()
        source.wait_until_serving()
        source.create("2")
        first, leader, _ = source.to_brokers
        consume = ["consume", "a", "--from-beginning", "--until-end"]
        must("craft", "mirror", "create", "m", "--source", first.address, "-b", target.address)
        target.stop()
        source.write(0)
        with exchanged(source.to_brokers[1:]):
            target.start()
            wait_for(lambda: WRONG_PEER in tool("craft", "mirror", "status", "m", "-b",
                                                target.address).stdout, 60, "the mirror's problem")
        wait_for(lambda: tool("craft", *consume, "-b", target.address).stdout == "hello\n", 60,
                 "the copy")
        target.stop()
        with exchanged(source.to_brokers[1:]):
            dials = len(leader.sockets)
            consumer = subprocess.Popen([f"{BIN}/craft", *consume, "-b", first.address,
                                         "--timeout", "60"], stdout=subprocess.PIPE)
            wait_for(lambda: len(leader.sockets) > dials, 60, "the consumer's connection")
        assert consumer.communicate(timeout=90)[0] == b"hello\n"


@case
def a_broker_with_an_outdated_voter_id_finds_the_leader() -> None:
    with site("outdated") as at:
        common = {"controller.listener.names": "CONTROLLER", "craft.disk.reserve.bytes": "0"}
        port = free_port()
        at.add(2, {**common, "process.roles": "controller", "listeners": listeners(CONTROLLER=port),
                   "controller.quorum.bootstrap.servers": f"127.0.0.1:{port}"}
               ).format("--standalone")
        at.add(9, {**common, "process.roles": "broker",
                   "listeners": listeners(PLAINTEXT=free_port()),
                   "controller.quorum.voters": f"1@127.0.0.1:{port}"}).format()
        for node in at.nodes:
            node.start()
        at.nodes[1].wait_for_line("lifecycle: unfenced")


main(own_clusters=True)
