"""Brokers of Apache Kafka on a ZooKeeper, and three controllers that have no settings yet."""
from __future__ import annotations

from typing import Any

from nodes import APACHE, AUTHORIZER, MixedNode, Nodes

from lib import wait_for  # isort: skip (nodes.py finds it)
from zookeeper import ZooKeeper  # isort: skip

CHROOT = "/kafka"


def authorizer_of(release: tuple[int, ...]) -> str:
    return ("kafka.security.authorizer.AclAuthorizer" if release >= (2, 4) else
            "kafka.security.auth.SimpleAclAuthorizer")


class OnZooKeeper(Nodes):
    def __init__(self, name: str, release: str, server: ZooKeeper, brokers: int = 3) -> None:
        self.server = server
        self.zookeeper = server.client
        self.connect = server.address + CHROOT
        self.protocol = release.rsplit(".", 1)[0]
        self.release = tuple(map(int, self.protocol.split(".")))
        self.authorizer = authorizer_of(self.release)
        super().__init__(name, release, brokers=(APACHE,) * brokers, controller_count=3,
                         **AUTHORIZER)

    def format(self, dynamic: bool) -> None:
        """ZooKeeper gives the cluster its id."""
        for node in self.brokers:
            self.write_old(node)

    def write_old(self, node: MixedNode, **changes: Any) -> None:
        node.write_properties(**{
            "process_roles": None, "node_id": None, "broker_id": node.id,
            "controller_quorum_voters": None, "controller_listener_names": None,
            "zookeeper_connect": self.connect, "authorizer_class_name": self.authorizer,
            "password_encoder_secret": "the secret",
            "inter_broker_protocol_version": self.protocol, **changes})

    def start(self) -> None:
        for node in self.brokers:
            node.start(APACHE)
        self.wait_until_served()

    def runs_kafka(self) -> bool:
        return self.brokers[0].kind == APACHE

    def before_start(self, node: MixedNode) -> None:
        """A broker ends at once if ZooKeeper still has the session of the one that was killed."""
        if node.role == "broker" and self.server.runs():
            with self.server.client() as client:
                wait_for(lambda: not client.exists(f"{CHROOT}/brokers/ids/{node.id}"), 60,
                         f"the end of the session of {node.name}")

    def processes(self) -> list[Any]:
        return [*[self.server] * self.server.runs(), *super().processes()]
