#!/usr/bin/python3
"""A rolling migration when something fails: what craft takes from Apache Kafka's controller without
the quorum, and what it does in that controller's place. The test plays Kafka's broker."""
from __future__ import annotations

import json
import socket
import struct
import subprocess
import time
from pathlib import Path
from typing import Any

from cli_lib import craft
from lib import Skip, case, enter_own_network, main, wait_for
from ports import free_port
from recorded import serve
from relay import ByteRelay
from rolling_scene import STATE, Scene, new_scene, server, state
from wire import APIS, Connection, Reader, decode_struct, encode_struct

from harness.errors import Error  # isort: skip
from harness.node import Node  # isort: skip

NOT_LEADER = Error.NOT_LEADER_OR_FOLLOWER
SESSION_MS = 3000
OFFERED = {"ApiVersions": 2, "LeaderAndIsr": 1, "UpdateMetadata": 4, "OffsetForLeaderEpoch": 2}


class Kafka:
    """Broker 2 as release 2.1, which keeps the requests that it gets."""

    def __init__(self, scene: Scene) -> None:
        self.requests: dict[str, list[Any]] = {api: [] for api in OFFERED}
        self.led: dict[str, int] = {}  # the leader epoch of each topic
        self.listener = serve(scene.kafka_port, self.respond)

    def respond(self, request: bytes, _: str) -> bytes:
        key, version, _, client_length = struct.unpack(">hhih", request[:10])
        apis = [api for api in OFFERED if APIS[api].key == key]
        if not apis:
            raise ConnectionError
        api = apis[0]
        response: dict[str, Any] = {}
        if api == "ApiVersions":
            response = {"ErrorCode": Error.UNSUPPORTED_VERSION * (version > 2), "ApiKeys": [
                {"ApiKey": APIS[name].key, "MaxVersion": top} for name, top in OFFERED.items()]}
            version = 0 if version > 2 else version
        else:
            body = decode_struct(Reader(request[10 + client_length:]), APIS[api].request, version)
            self.requests[api].append(body)
            if api == "OffsetForLeaderEpoch":
                response = {"Topics": [self.end_of(topic) for topic in body["Topics"]]}
        return bytes(encode_struct(APIS[api].response, version, response))

    def end_of(self, topic: Any) -> Any:
        leads = self.led.get(topic["Topic"], -1) >= topic["Partitions"][0]["LeaderEpoch"]
        return {"Topic": topic["Topic"],
                "Partitions": [{"ErrorCode": 0 if leads else NOT_LEADER, "EndOffset": 0}]}

    def followed(self) -> set[str]:
        """A follower with records begins each epoch with this request."""
        return {topic["Topic"] for request in self.requests["OffsetForLeaderEpoch"]
                for topic in request["Topics"] if topic["Partitions"][0]["CurrentLeaderEpoch"] > 0}


def lead_topics(scene: Scene, *names: str) -> None:
    scene.broker.settings |= {"broker.session.timeout.ms": SESSION_MS,
                              "broker.heartbeat.interval.ms": 500,
                              "replica.lag.time.max.ms": 600000}
    scene.start_controller()
    scene.start_broker()
    for name in names:
        scene.add_topic(name, 1, 2)
        wait_for(lambda: scene.produce(name) == 0, 30, f"the leader of {name}")


def tell(scene: Scene, topic: str, leader: int, epoch: int, controller_epoch: int = 2) -> None:
    partition = {"Leader": leader, "LeaderEpoch": epoch, "Isr": [1, 2], "Replicas": [1, 2]}
    if controller_epoch == 2:
        scene.call("LeaderAndIsr", 4, ControllerEpoch=controller_epoch,
                   TopicStates=[{"TopicName": topic, "PartitionStates": [partition]}])
    else:
        scene.call("LeaderAndIsr", 1, ControllerEpoch=controller_epoch,
                   UngroupedPartitionStates=[{"TopicName": topic, **partition}])


def stop(scene: Scene, topic: str, controller_epoch: int = 2) -> None:
    scene.call("StopReplica", 1, ControllerEpoch=controller_epoch,
               Topics=[{"Name": topic, "PartitionIndexes": [0]}])


@case
def a_broker_obeys_kafkas_controller_without_the_quorum() -> None:
    with new_scene() as scene:
        lead_topics(scene, "moved", "stopped", "other")
        tell(scene, "other", 1, 1)  # the log is late
        assert scene.produce("other") == 0
        scene.client.set(STATE.format("other", 0), state(1, 1, [1, 2]))
        scene.add_topic("later", 1)
        wait_for(lambda: scene.produce("later") == 0, 30, "the copy")
        scene.controller.pause()
        stop(scene, "stopped")
        stop(scene, "other", controller_epoch=1)
        assert (scene.produce("stopped"), scene.produce("other")) == (NOT_LEADER, 0)
        tell(scene, "stopped", 1, 0)
        assert scene.produce("stopped") == 0

        scene.client.set(STATE.format("moved", 0), state(2, 1, [1, 2]))
        tell(scene, "moved", 2, 1, controller_epoch=3)
        assert scene.produce("moved") == NOT_LEADER
        wait_for(lambda: not scene.is_registered(), 30, "the end of the session")
        assert scene.produce("other") == NOT_LEADER
        scene.controller.resume()
        wait_for(scene.is_registered, 30, "a new session")
        wait_for(lambda: scene.produce("other") == 0, 30, "the leadership that nobody took")


@case
def a_canary_leaves_for_a_kafka_replica_that_must_rejoin_the_isr() -> None:
    """Broker 4 has restarted, and the canary cannot take the leadership that it got."""
    with new_scene() as scene:
        scene.client.create("/brokers/ids/4", scene.client.get("/brokers/ids/2")[0], ephemeral=True)
        scene.broker.settings["min.insync.replicas"] = 2
        lead_topics(scene)
        scene.add_topic("t", 4, 1, 2)
        wait_for(Path(scene.broker.path, "t-0").exists, 30, "its replica")
        scene.controller.kill()
        tell(scene, "t", 1, 1)
        wait_for(lambda: not scene.is_registered(), 30, "the end of the session")
        scene.broker.kill()


def set_hosts(node: Node, text: str) -> None:
    """The node gets an /etc/hosts of its own."""
    if subprocess.run(["unshare", "--mount", "true"]).returncode != 0:
        raise Skip("this machine does not allow namespaces")
    Path(f"{node.path}.hosts").write_text(text)
    node.command = ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"',
                    f"{node.path}.hosts", "env", "RESOLV_MULTI=on", *node.usual_command()]


def link_to_quorum(scene: Scene) -> ByteRelay:
    port = int(scene.controller.address.split(":")[1])
    return ByteRelay(port, at=("127.0.0.4", port))


def lead_with_peer(scene: Scene) -> tuple[Node, ByteRelay]:
    """Broker 1 leads t, whose ISR has no Kafka broker. Returns its follower, which has a longer
    session, and broker 1's only link to the quorum."""
    address = scene.controller.address.replace("127.0.0.1", "localhost")
    set_hosts(scene.broker, "127.0.0.4 localhost\n")
    scene.controller.settings["advertised.listeners"] = f"CONTROLLER://{address}"
    for node in scene.controller, scene.broker:
        node.settings["controller.quorum.voters"] = f"3001@{address}"
    scene.broker.settings |= {"broker.session.timeout.ms": SESSION_MS * 3 // 2,
                              "broker.heartbeat.interval.ms": 500}
    scene.start_controller()
    other, link = scene.start_other_broker(3), link_to_quorum(scene)
    scene.broker.settings["broker.session.timeout.ms"] = SESSION_MS
    scene.start_broker()
    scene.add_topic("t", 1, 3)
    wait_for(lambda: scene.produce("t") == 0, 30, "its leader")
    return other, link


@case
def a_broker_leaves_if_the_quorum_is_only_out_of_its_own_reach() -> None:
    with new_scene() as scene:
        other, link = lead_with_peer(scene)
        link.cut()
        wait_for(lambda: not scene.is_registered(), 30, "the end of the session")
        assert scene.produce("t") == NOT_LEADER and scene.client.exists("/brokers/ids/3")
        link = link_to_quorum(scene)
        wait_for(scene.is_registered, 30, "a new session")
        wait_for(lambda: scene.produce("t") == 0, 30, "the leadership that nobody took")

        for path in "/controller", "/brokers/ids/2":  # the quorum elects
            scene.client.delete(path)
        link.cut()
        wait_for(lambda: json.loads(scene.client.get(STATE.format("t", 0))[0])["leader"] == 3, 30,
                 "its successor")
        for node in scene.broker, other:
            node.kill()


@case
def a_broker_stays_if_a_peer_only_has_the_last_records_of_the_quorum() -> None:
    with new_scene() as scene:
        other, link = lead_with_peer(scene)
        link.cut()
        scene.add_topic("last", 3, 2)
        wait_for(Path(other.path, "last-0").exists, 30, "the peer to be ahead")
        scene.controller.kill()
        # The peer leaves for a partition that Kafka can serve, after its longer session.
        with Connection(*other.address.split(":")) as connection:
            connection.call("LeaderAndIsr", 1, ControllerEpoch=2, UngroupedPartitionStates=[
                {"TopicName": "last", "PartitionIndex": index, "Leader": 2, "LeaderEpoch": 1,
                 "Isr": [3, 2]} for index in range(2)])
        other.wait_for_line("ending the session")
        assert scene.is_registered() and scene.produce("t") == 0 and scene.leader("last") is None
        for node in scene.broker, other:
            node.kill()


@case
def each_address_of_zookeepers_name_is_tried() -> None:
    """The first accepts and closes, as a server outside its ensemble does, and the second hangs."""
    port = free_port()
    with new_scene() as scene, socket.create_server(("127.0.0.5", port)) as hung:
        relays = [ByteRelay(server().port, limit, (f"127.0.0.{n}", port))
                  for n, limit in ((4, 0), (6, float("inf")), (7, float("inf")))]
        set_hosts(scene.broker, "".join(f"127.0.0.{n} ensemble.test\n" for n in range(4, 8)))
        scene.broker.settings["zookeeper.connect"] = f"ensemble.test:{port}{scene.client.chroot}"
        scene.start_controller()
        scene.start_broker()
        hung.settimeout(0)
        hung.accept()[0].close()  # it was tried
        session = scene.client.exists("/brokers/ids/1").ephemeralOwner
        relays[1].cut()
        scene.client.delete("/brokers/ids/1")
        wait_for(scene.is_registered, 30, "the registration through the last address")
        assert scene.client.exists("/brokers/ids/1").ephemeralOwner == session


@case
def a_deletion_that_waits_for_the_quorum_ends_the_session() -> None:
    with new_scene() as scene:
        lead_topics(scene, "deleted", "other")
        scene.controller.pause()
        with Connection("127.0.0.1", scene.port) as connection:
            connection.send("StopReplica", 1, DeletePartitions=True,
                            Topics=[{"Name": "deleted", "PartitionIndexes": [0]}])
            wait_for(lambda: not scene.is_registered(), 15, "the end of the session")
        scene.controller.resume()


@case
def a_broker_that_nobody_tells_asks_kafkas_brokers() -> None:
    with new_scene() as scene:
        lead_topics(scene, "moved", "other")
        kafka = Kafka(scene)
        kafka.led["moved"] = 1
        scene.controller.pause()
        wait_for(lambda: scene.produce("moved") == NOT_LEADER, 30, "the end of its leadership")
        assert scene.produce("other") == 0
        scene.controller.resume()


@case
def a_follower_fetches_only_in_epochs_that_it_was_told() -> None:
    with new_scene() as scene:
        lead_topics(scene, "removed", "kept")
        kafka = Kafka(scene)
        tell(scene, "kept", 2, 1)
        began = time.monotonic()
        for name in "removed", "kept":
            scene.client.set(STATE.format(name, 0), state(2, 1, [2]))
        wait_for(lambda: "kept" in kafka.followed(), 30, "a follower")
        wait_for(lambda: "removed" in kafka.followed(), 30, "the end of the wait")
        assert time.monotonic() - began >= SESSION_MS / 1000 - 0.1


@case
def the_quorum_elects_for_the_last_kafka_broker_and_deposes_it_after_a_takeover() -> None:
    with new_scene() as scene:
        lead_topics(scene)
        scene.add_topic("t", 2, 1)
        for path in "/controller", "/brokers/ids/2":
            scene.client.delete(path)
        wait_for(lambda: scene.produce("t") == 0, 30, "its successor")
        assert json.loads(scene.client.get(STATE.format("t", 0))[0])["isr"] == [1]
        craft("topic", "create", "new", "--assignment", "1", "-b", scene.broker.address)
        wait_for(lambda: scene.produce("new") == 0, 30, "the leader of a new topic")
        assert not scene.client.exists("/controller")
        said = craft("migrate", "status", *scene.words)[0]
        assert "migration: following" in said and "craft migrate take-over" in said, said

        craft("migrate", "take-over", *scene.words)
        kafka = Kafka(scene)
        request = wait_for(lambda: kafka.requests["LeaderAndIsr"], 30, "the deposal")[0]
        [role] = request["UngroupedPartitionStates"]
        assert (role["TopicName"], role["Leader"], role["LeaderEpoch"]) == ("t", 1, 1), role
        # Kafka 3.9 ignores a role whose partition epoch is older than its own.
        assert role["PartitionEpoch"] >= scene.client.get(STATE.format("t", 0))[1].version > 0, role
        assert request["ControllerEpoch"] == int(scene.client.get("/controller_epoch")[0])
        routes = kafka.requests["UpdateMetadata"][0]
        assert [broker["Id"] for broker in routes["LiveBrokers"]] == [1]
        assert {p["TopicName"]: p["Leader"] for p in routes["UngroupedPartitionStates"]} == {
            "t": 1, "new": 1}


@case
def an_active_controller_without_zookeeper_resigns() -> None:
    with new_scene() as scene:
        ports = {number: free_port() for number in (3001, 3002, 3003)}
        voters = ",".join(f"{number}@127.0.0.1:{port}" for number, port in ports.items())
        relays = {}
        for number, port in ports.items():
            relay = ByteRelay(int(server().address.rpartition(":")[2]))
            path = f"{scene.controller.path}-{number}"
            relays[Node(path, {
                **scene.controller.settings, "node.id": number, "log.dirs": path,
                "listeners": f"CONTROLLER://127.0.0.1:{port}", "controller.quorum.voters": voters,
                "zookeeper.connect": relay.address + scene.client.chroot,
                "zookeeper.session.timeout.ms": 4000})] = relay

        def following() -> list[Node]:
            return [node for node in relays if "caught up" in node.log()]
        for node in relays:
            node.launch()
        first = wait_for(following, 60, "an active controller")
        for node in first:
            relays[node].cut()
        wait_for(lambda: len(following()) > len(first), 60, "its successor")
        assert any("resigning, since ZooKeeper" in node.log() for node in first)
        for node in relays:
            node.stop()


enter_own_network()
main(own_clusters=True)
