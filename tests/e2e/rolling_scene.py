"""A controller and a broker in a rolling migration, on a real ZooKeeper without Apache Kafka."""
from __future__ import annotations

import atexit
import contextlib
import functools
import json
import os
import shutil
from collections.abc import Callable, Iterator
from typing import Any

from batches import batch
from cli_lib import craft
from lib import DIR, unique, wait_for
from ports import free_port
from wire import Connection
from zookeeper import ZooKeeper

from harness.node import Node  # isort: skip

STATE = "/brokers/topics/{}/partitions/{}/state"


def state(leader: int, epoch: int, isr: list[int]) -> bytes:
    return json.dumps({"version": 1, "controller_epoch": 1, "leader": leader,
                       "leader_epoch": epoch, "isr": isr}).encode()


def records(topic: str) -> dict[str, Any]:
    return {"Acks": 1, "TimeoutMs": 30000, "TopicData": [
        {"Name": topic, "PartitionData": [{"Index": 0, "Records": bytes(batch([-1]))}]}]}


def make_replica_hold(leader: Node, holder: Node, address: str, dirs: list[str],
                      start: Callable[[Node], None]) -> None:
    """Broker 1 returns alone with an old image of `dirs` and takes a write, so broker 2 holds the
    committed records of the topic `held`."""
    def produce() -> None:
        craft("produce", "held", "-b", address, text="record\n")

    def isr() -> set[int]:
        with Connection(*address.split(":")) as connection:
            [topic] = connection.call("Metadata", 7, Topics=[{"Name": "held"}])["Topics"]
        return set(topic["Partitions"][0]["IsrNodes"])
    craft("topic", "create", "held", "--assignment", "1:2", "-b", address)
    produce()
    leader.stop()
    for path in dirs:
        shutil.copytree(path, f"{path}.image")
    start(leader)
    leader.wait_for_line("unfenced")
    wait_for(lambda: isr() == {1, 2}, 30, "both replicas in the ISR")
    for _ in range(2):  # so that a follower has the high watermark of the first
        produce()
    holder.stop()
    wait_for(lambda: isr() == {1}, 30, "broker 1 alone in the ISR")
    leader.stop()
    for path in dirs:
        shutil.rmtree(path)
        os.rename(f"{path}.image", path)
    start(leader)
    leader.wait_for_line("unfenced")
    produce()
    start(holder)
    holder.wait_for_line("unfenced")
    wait_until_held(address)


def wait_until_held(address: str) -> None:
    """`craft partition recover` finds a holder only once its bootstrap server lists that broker."""
    wait_for(lambda: "held" in craft("partition", "recover", "--all", "--dry-run", "-b",
                                     address)[0].split(), 30, "the hold")


class Scene:
    """Broker 1 is craft. Broker 2 is Kafka's controller, and exists only as znodes."""

    def __init__(self, directory: str, connect: str, client: Any) -> None:
        self.client = client
        self.kafka_port = free_port()
        self.port, quorum = free_port(), f"127.0.0.1:{free_port()}"
        shared = {"craft.migration.rolling": "true", "zookeeper.connect": connect,
                  "controller.quorum.voters": f"3001@{quorum}",
                  "controller.listener.names": "CONTROLLER"}
        self.controller = Node(f"{directory}/controller", {
            **shared, "process.roles": "controller", "node.id": 3001,
            "listeners": f"CONTROLLER://{quorum}", "log.dirs": f"{directory}/controller"})
        self.broker = Node(f"{directory}/broker", {
            **shared, "node.id": 1, "listeners": f"PLAINTEXT://127.0.0.1:{self.port}",
            "log.dirs": f"{directory}/broker", "controlled.shutdown.enable": "false",
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "allow.everyone.if.no.acl.found": "true"})
        self.words = ["--zookeeper", connect, "--config", self.controller.properties]
        for path in ("/brokers/topics", "/config/topics", "/config/changes",
                     "/isr_change_notification"):
            client.ensure_path(path)
        self.put("/cluster/id", version="1", id=self.broker.cluster_id)
        self.put("/brokers/ids/2", version=4,
                 endpoints=[f"PLAINTEXT://127.0.0.1:{self.kafka_port}"])
        client.create("/controller", b'{"version":1,"brokerid":2}', ephemeral=True)

    def put(self, path: str, **fields: Any) -> None:
        self.client.create(path, json.dumps({"version": 1, **fields}).encode(), makepath=True)

    def add_topic(self, name: str, *replicas: int) -> None:
        self.put(f"/brokers/topics/{name}", partitions={0: replicas})
        self.client.create(STATE.format(name, 0), state(replicas[0], 0, list(replicas)),
                           makepath=True)

    def deny_cluster_action(self) -> None:
        self.put("/kafka-acl/Cluster/kafka-cluster", acls=[
            {"principal": "User:*", "permissionType": kind, "operation": operation, "host": "*"}
            for kind, operation in (("Allow", "All"), ("Deny", "ClusterAction"))])

    def is_registered(self) -> bool:
        return bool(self.client.exists("/brokers/ids/1"))

    def start_controller(self) -> None:
        self.controller.start()
        self.controller.wait_for_line("caught up")

    def start_broker(self) -> None:
        self.broker.format()
        self.broker.start()
        self.broker.wait_for_line("unfenced")

    def start_other_broker(self, number: int) -> Node:
        path = f"{self.broker.path}{number}"
        other = Node(path, {**self.broker.settings, "node.id": number, "log.dirs": path,
                            "listeners": f"PLAINTEXT://127.0.0.1:{free_port()}"})
        other.format()
        other.start()
        other.wait_for_line("unfenced")
        return other

    def machine_words(self, broker: Node) -> list[str]:
        """For `replace` and `revert` of a broker, on a machine where Kafka cannot start."""
        old = f"{broker.path}.old"
        with open(old, "w", encoding="utf-8") as file:
            file.write(f"broker.id={broker.id}\nlog.dirs={broker.path}\n"
                       f"zookeeper.connect={self.words[1]}\n")
        return ["--broker", old, "--config", broker.properties, "--start-craft", "true",
                "--stop-craft", f"kill {broker.pid}" if broker.runs() else "true",
                "--stop-kafka", "true", "--start-kafka", "false"]

    def call(self, api: str, version: int, **fields: Any) -> Any:
        with Connection("127.0.0.1", self.port) as connection:
            return connection.call(api, version, **fields)

    def produce(self, topic: str) -> int:
        [response] = self.call("Produce", 7, **records(topic))["Responses"]
        return int(response["PartitionResponses"][0]["ErrorCode"])

    def strays(self) -> list[str]:
        """They are where Apache Kafka ignores them."""
        return [name.split("-")[0] for name in os.listdir(f"{self.broker.path}/__craft_strays-0")]

    def leader(self, topic: str) -> int | None:
        [found] = self.call("Metadata", 7, Topics=[{"Name": topic}],
                            AllowAutoTopicCreation=False)["Topics"]
        return int(found["Partitions"][0]["LeaderId"]) if found["Partitions"] else None


@functools.cache
def server() -> ZooKeeper:
    started = ZooKeeper(f"{DIR}/zookeeper", data=False)
    atexit.register(started.stop)
    return started


@contextlib.contextmanager
def new_scene() -> Iterator[Scene]:
    name = unique("rolling")
    os.makedirs(f"{DIR}/{name}")
    with server().client() as client:
        client.chroot = client.create(f"/{name}")
        scene = Scene(f"{DIR}/{name}", f"{server().address}/{name}", client)
        yield scene
        scene.broker.stop()
        scene.controller.stop()
