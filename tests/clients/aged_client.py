"""Requests to the right broker of a site, in versions that Apache Kafka 2.1 has if it has the API.

A packaged client hides producer ids, epochs and sequence numbers, which an aged run compares."""
from __future__ import annotations

import contextlib
import json
import ssl
from collections.abc import Callable, Iterator
from functools import partial
from typing import Any

from kafka.scram import ScramClient

from kafka_site import Site
from on_zookeeper import CHROOT

from lib import Error, wait_for  # isort: skip (kafka_site.py finds it)
from raw import TOPIC  # isort: skip
from wire import Connection  # isort: skip

Partition = tuple[str, int]
BROKERS = 1, 2, 3
DEADLINE_S = 120
EARLIEST, LATEST = -2, -1
GROUP, TRANSACTION = 0, 1
SOURCE_TOPIC = 1
RETRIABLE = {
    Error.UNKNOWN_TOPIC_OR_PARTITION, Error.LEADER_NOT_AVAILABLE, Error.NOT_LEADER_OR_FOLLOWER,
    Error.REQUEST_TIMED_OUT, Error.COORDINATOR_LOAD_IN_PROGRESS, Error.COORDINATOR_NOT_AVAILABLE,
    Error.NOT_COORDINATOR, Error.NOT_ENOUGH_REPLICAS, Error.NOT_CONTROLLER,
    Error.CONCURRENT_TRANSACTIONS, Error.PREFERRED_LEADER_NOT_AVAILABLE}


def errors_in(value: Any) -> Iterator[int]:
    if isinstance(value, list):
        for item in value:
            yield from errors_in(item)
    elif isinstance(value, dict):
        for name, item in value.items():
            yield from [item] if name.endswith("ErrorCode") else errors_in(item)


class Client:
    def __init__(self, site: Site) -> None:
        self.site = site
        self.connections: dict[int, Connection] = {}
        self.leaders: dict[Partition, int] = {}

    # ---- connections ----
    def connect(self, broker: int, login: dict[str, str]) -> Connection:
        """`login` has librdkafka's settings: none, or those of SCRAM inside TLS."""
        host, port = self.site.endpoint(self.site.machines[broker - 1]).split(":")
        connection = Connection(host, int(port))

        def authenticate(message: str) -> str:
            response = connection.call("SaslAuthenticate", 0, AuthBytes=message.encode())
            if response["ErrorCode"]:
                raise PermissionError(response["ErrorMessage"])
            return str(response["AuthBytes"].decode())
        if login:
            context = ssl.create_default_context(cafile=login["ssl.ca.location"])
            connection.socket = context.wrap_socket(connection.socket, server_hostname=host)
            connection.call("SaslHandshake", 1, Mechanism=login["sasl.mechanism"])
            scram = ScramClient(*(login[f"sasl.{name}"]
                                  for name in ("username", "password", "mechanism")))
            scram.process_server_first_message(authenticate(scram.first_message()))
            scram.process_server_final_message(authenticate(scram.final_message()))
        return connection

    def call(self, to: int | Callable[[], int], api: str, version: int, **fields: Any) -> Any:
        """Retries as a client does, and fails on any other error."""
        def attempt() -> Any:
            broker = to() if callable(to) else to
            connection = self.connections.pop(broker, None) or self.connect(broker, self.site.login)
            response = connection.call(api, version, **fields)
            self.connections[broker] = connection
            errors = set(errors_in(response)) - {Error.NONE, Error.ELECTION_NOT_NEEDED}
            if errors & RETRIABLE:
                self.leaders.clear()
                raise RuntimeError(f"broker {broker}: {Error(min(errors & RETRIABLE)).name}")
            assert not errors, f"broker {broker}: {api} {fields}: {response}"
            return response
        return wait_for(attempt, DEADLINE_S, f"{api} {fields}")

    # ---- routes ----
    def partitions(self, broker: int = 1) -> dict[Partition, Any]:
        return {(topic["Name"], partition["PartitionIndex"]): partition
                for topic in self.call(broker, "Metadata", 7, Topics=None)["Topics"]
                for partition in topic["Partitions"]}

    def controller(self) -> int:
        return int(self.call(1, "Metadata", 7, Topics=[])["ControllerId"])

    def leader(self, at: Partition) -> Callable[[], int]:
        def find() -> int:
            if at not in self.leaders:
                self.leaders = {key: row["LeaderId"] for key, row in self.partitions().items()}
            return self.leaders[at]
        return find

    def coordinator(self, kind: int, key: str) -> Callable[[], int]:
        return lambda: int(self.call(1, "FindCoordinator", 2, Key=key, KeyType=kind)["NodeId"])

    def to_group(self, group: str, api: str, version: int, **fields: Any) -> Any:
        return self.call(self.coordinator(GROUP, group), api, version, GroupId=group, **fields)

    # ---- topics ----
    def offset(self, at: Partition, timestamp: int, isolation: int = 0) -> int:
        response = self.call(self.leader(at), "ListOffsets", 3, ReplicaId=-1,
                             IsolationLevel=isolation, Topics=[{"Name": at[0], "Partitions": [
                                 {"PartitionIndex": at[1], "Timestamp": timestamp}]}])
        return int(response["Topics"][0]["Partitions"][0]["Offset"])

    def create(self, topic: str, configs: dict[str, str]) -> None:
        self.call(self.controller, "CreateTopics", 3, timeoutMs=60000, Topics=[{
            "Name": topic, "NumPartitions": 1, "ReplicationFactor": 3,
            "Configs": [{"Name": name, "Value": value} for name, value in configs.items()]}])
        self.site.lasting.add(topic)
        self.wait_until_in_sync()

    def configs_of(self, topic: str, broker: int) -> dict[str, str]:
        response = self.call(broker, "DescribeConfigs", 2, Resources=[
            {"ResourceType": TOPIC, "ResourceName": topic, "ConfigurationKeys": None}])
        return {row["Name"]: row["Value"] for row in response["Results"][0]["Configs"]
                if row["ConfigSource"] == SOURCE_TOPIC}

    def configure(self, topic: str, changes: dict[str, Any]) -> None:
        """None removes a setting."""
        wanted = {name: str(value) for name, value in (self.configs_of(topic, 1) | changes).items()
                  if value is not None}
        self.call(1, "AlterConfigs", 1, Resources=[{
            "ResourceType": TOPIC, "ResourceName": topic,
            "Configs": [{"Name": name, "Value": value} for name, value in wanted.items()]}])
        wait_for(lambda: all(self.configs_of(topic, broker) == wanted for broker in BROKERS),
                 DEADLINE_S, f"{topic} to have {wanted}")

    # ---- leaders ----
    def wait_for_all(self, holds: Callable[[Partition, Any], bool], what: str) -> None:
        """For each partition, in the metadata of each broker."""
        def agrees(broker: int) -> bool:
            rows = self.partitions(broker)
            return self.site.lasting <= {topic for topic, _ in rows} and all(
                holds(at, row) for at, row in rows.items())
        for broker in BROKERS:
            wait_for(partial(agrees, broker), DEADLINE_S, f"{what} on broker {broker}")

    def wait_until_in_sync(self) -> None:
        self.wait_for_all(lambda _, row: len(row["IsrNodes"]) == 3, "full ISRs")

    def order_by_znode(self, name: str, orders: dict[Partition, list[int]]) -> None:
        path = f"{CHROOT}/admin/{name}"
        with self.site.zookeeper() as zookeeper:
            zookeeper.create(path, json.dumps({"version": 1, "partitions": [
                {"topic": topic, "partition": number, "replicas": replicas}
                for (topic, number), replicas in orders.items()]}).encode())
            wait_for(lambda: not zookeeper.exists(path), DEADLINE_S, f"the removal of {path}")

    def lead(self, leader_of: Callable[[Partition], int]) -> None:
        """Reorders the replicas of each partition, and elects the first."""
        self.wait_until_in_sync()
        orders = {at: [*BROKERS, *BROKERS][leader_of(at) - 1:][:3]
                  for at in sorted(self.partitions())}
        if self.site.release < (2, 4) and self.site.runs_kafka():
            self.order_by_znode("reassign_partitions", orders)
            self.order_by_znode("preferred_replica_election", orders)
        else:
            self.call(self.controller, "AlterPartitionReassignments", 0, Topics=[
                {"Name": topic, "Partitions": [{"PartitionIndex": number, "Replicas": replicas}]}
                for (topic, number), replicas in orders.items()])
            self.wait_for_all(lambda at, row: row["ReplicaNodes"] == orders[at], "the new order")
            self.call(self.controller, "ElectLeaders", 1, TopicPartitions=None)
        self.wait_for_all(lambda at, row: row["LeaderId"] == orders[at][0], "the new leaders")
        self.leaders.clear()

    def accepts(self, broker: int, user: str, password: str) -> bool:
        login = {**self.site.login, "sasl.username": user, "sasl.password": password}
        with contextlib.suppress(PermissionError), self.connect(broker, login):
            return True
        return False
