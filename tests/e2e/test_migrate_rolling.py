#!/usr/bin/python3
"""A controller and a broker in a rolling migration, on a real ZooKeeper. The test writes what
Apache Kafka's controller would; tests/clients/kafka_rolling.py has the real one."""
from __future__ import annotations

import contextlib
import glob
import json
import os
import select
from collections.abc import Iterator
from typing import Any

from cli_lib import FAILED, craft
from lib import DIR, case, enter_own_network, main, unique, wait_for
from ports import free_port
from wire import Connection
from zookeeper import ZooKeeper

from harness.errors import Error  # isort: skip
from harness.node import Node  # isort: skip

STATE = "/brokers/topics/{}/partitions/{}/state"


def state(leader: int, epoch: int, isr: list[int]) -> bytes:
    return json.dumps({"version": 1, "controller_epoch": 1, "leader": leader,
                       "leader_epoch": epoch, "isr": isr}).encode()


class Scene:
    """Broker 1 is craft. Broker 2 is Kafka's controller, and exists only as znodes."""

    def __init__(self, directory: str, server: ZooKeeper, client: Any) -> None:
        self.client = client
        self.port, quorum = free_port(), f"127.0.0.1:{free_port()}"
        shared = {"craft.migration.rolling": "true", "zookeeper.connect": server.address,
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
        self.words = ["--zookeeper", server.address, "--config", self.controller.properties]
        for path in "/brokers/topics", "/config/topics", "/config/changes":
            client.ensure_path(path)
        self.put("/cluster/id", version="1", id=self.broker.cluster_id)
        self.put("/brokers/ids/2", version=4, endpoints=[f"PLAINTEXT://127.0.0.1:{free_port()}"])
        self.put("/controller", brokerid=2)

    def put(self, path: str, **fields: Any) -> None:
        self.client.create(path, json.dumps({"version": 1, **fields}).encode(), makepath=True)

    def add_topic(self, name: str, broker: int, count: int = 1) -> None:
        path = f"/brokers/topics/{name}"
        with self.client.transaction() as multi:
            multi.create(path, json.dumps({
                "version": 1, "partitions": {n: [broker] for n in range(count)}}).encode())
            multi.create(f"{path}/partitions")
            for number in range(count):
                multi.create(f"{path}/partitions/{number}")
                multi.create(STATE.format(name, number), state(broker, 0, [broker]))

    def start_controller(self) -> None:
        self.controller.start()
        self.controller.wait_for_line("caught up")

    def start_broker(self) -> None:
        self.broker.format()
        self.broker.start()
        self.broker.wait_for_line("unfenced")

    def call(self, api: str, version: int, **fields: Any) -> Any:
        with Connection("127.0.0.1", self.port) as connection:
            return connection.call(api, version, **fields)

    def leader(self, topic: str) -> int | None:
        [found] = self.call("Metadata", 7, Topics=[{"Name": topic}],
                            AllowAutoTopicCreation=False)["Topics"]
        return int(found["Partitions"][0]["LeaderId"]) if found["Partitions"] else None


@contextlib.contextmanager
def new_scene() -> Iterator[Scene]:
    directory = f"{DIR}/{unique('rolling')}"
    with ZooKeeper(directory, data=False) as server, server.client() as client:
        scene = Scene(directory, server, client)
        yield scene
        scene.broker.stop()
        scene.controller.stop()


def check_deletions(scene: Scene) -> None:
    """Only a topic that Kafka's controller has deleted loses its logs."""
    for name in "deleted", "vanished":
        scene.add_topic(name, 1)
        wait_for(lambda: glob.glob(f"{scene.broker.path}/{name}-0/*.log"), 30, name)
    scene.controller.pause()
    scene.client.set(STATE.format("deleted", 0), state(-1, 1, [1]))
    with Connection("127.0.0.1", scene.port) as connection:
        connection.send("StopReplica", 0, DeletePartitions=True,
                        UngroupedPartitions=[{"TopicName": "deleted", "PartitionIndex": 0}])
        assert scene.leader("deleted") == 1
        assert not select.select([connection.socket], [], [], 0)[0], "acknowledged by a leader"
        scene.controller.resume()
        [stopped] = connection.answer("StopReplica", 0)["PartitionErrors"]
    assert (stopped["TopicName"], scene.leader("deleted")) == ("deleted", -1)
    for name in "deleted", "vanished":
        # From the leaves up, as zkCli does, and slowly enough for the quorum to see that.
        scene.client.delete(STATE.format(name, 0))
        wait_for(lambda: scene.leader(name) == -1, 30, "the loss of the state")
        scene.client.delete(f"/brokers/topics/{name}", recursive=True)
        wait_for(lambda: not os.path.exists(f"{scene.broker.path}/{name}-0"), 30, "the removal")
    strays = [name for name in os.listdir(scene.broker.path) if name.endswith("-stray")]
    assert [name.split("-")[0] for name in strays] == ["vanished"], strays


def check_permissions(scene: Scene) -> None:
    expected = {"LeaderAndIsr": 0, "UpdateMetadata": 0, "StopReplica": 0,
                "ControlledShutdown": Error.NOT_CONTROLLER, "AlterPartition": Error.NOT_CONTROLLER}

    def codes() -> dict[str, int]:
        return {api: scene.call(api, 2)["ErrorCode"] for api in expected}
    assert codes() == expected
    scene.put("/kafka-acl/Cluster/kafka-cluster", acls=[
        {"principal": "User:*", "permissionType": kind, "operation": operation, "host": "*"}
        for kind, operation in (("Allow", "All"), ("Deny", "ClusterAction"))])
    wait_for(lambda: set(codes().values()) == {Error.CLUSTER_AUTHORIZATION_FAILED}, 30, "denial")


@case
def a_broker_under_kafkas_controller() -> None:
    with new_scene() as scene:
        scene.start_controller()
        scene.start_broker()
        metadata = scene.call("Metadata", 7, Topics=[{"Name": "auto"}], AllowAutoTopicCreation=True)
        assert metadata["ControllerId"] == 2
        wait_for(lambda: scene.client.exists("/brokers/topics/auto"), 30, "the assignment")
        assert not scene.client.get_children("/brokers/topics/auto")
        check_deletions(scene)
        check_permissions(scene)
        scene.client.delete("/brokers/ids/1")
        wait_for(lambda: scene.client.exists("/brokers/ids/1"), 30, "a new registration")
        assert "runs craft" in craft("migrate", "abandon", *scene.words, status=FAILED)[1]
        scene.broker.stop()
        assert not scene.client.exists("/brokers/ids/1")
        scene.broker.settings["craft.migration.rolling"] = None
        assert "is not finalized" in scene.broker.refuses()

        scene.controller.stop()
        scene.controller.wipe()
        assert "has had a metadata log" in scene.controller.refuses()
        craft("migrate", "abandon", *scene.words)
        scene.start_controller()


enter_own_network()
main(own_clusters=True)
