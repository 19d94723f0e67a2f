"""Runs one history and checks its responses."""
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from random import Random
from typing import Any

import wire
from histories import requests, stored
from histories.client import Client, Fields, Names, structures
from lib import Error

STEPS = 40
ALL_VERSIONS_EVERY = 99  # one history of so many ends with each version of each request
ERROR_CODE_MAX = 200
MAY_WAIT = {"JoinGroup", "SyncGroup"}  # for the requests of other clients
# A topic that gets an error in any entry of the response counts as refused.
BY_TOPIC = {"CreateTopics", "DeleteTopics", "CreatePartitions"}
OF_A_PRODUCER = {"AddPartitionsToTxn", "AddOffsetsToTxn", "TxnOffsetCommit", "EndTxn", "Produce"}


def errors_of(part: Fields) -> list[int]:
    return [value for name, value in part.items() if name.endswith("ErrorCode")]


def is_refused(part: Fields) -> bool:
    """As a whole, or in each of its entries."""
    entries = [item for value in part.values() if isinstance(value, list) for item in value
               if isinstance(item, dict) and any(map(errors_of, structures(item)))]
    return any(errors_of(part)) or (bool(entries) and all(map(is_refused, entries)))


def check_response(api: str, response: Fields) -> None:
    """Decoding has checked its length and its correlation id."""
    # As in Apache Kafka, for a share partition that no heartbeat has initialized.
    lowest = Error.UNKNOWN_SERVER_ERROR if api == "ShareFetch" else Error.NONE
    for part in structures(response):
        for code in errors_of(part):
            assert lowest <= code <= ERROR_CODE_MAX, f"{api} has the error code {code}"
    if api == "Metadata":
        listed = [topic["Name"] for topic in response["Topics"] if topic["Partitions"]]
        assert len(listed) == len(set(listed)), "Metadata lists a topic twice"


def is_left(producers: list[set[int]], index: int) -> bool:
    """Has a producer of that connection used a newer one? The oldest connection comes first."""
    return any(producers[index] & newer for newer in producers[index + 1:])


class Coverage:
    """The served versions, and how many requests were sent and accepted."""

    def __init__(self) -> None:
        self.versions: dict[str, range] = {}
        self.sent = self.accepted = 0

    def learn_versions(self, node: wire.Connection) -> None:
        served = {api["ApiKey"]: range(api["MinVersion"], api["MaxVersion"] + 1)
                  for api in node.call("ApiVersions", 0)["ApiKeys"]}
        self.versions = {api: served[wire.APIS[api].key]
                         for theme in requests.THEMES.values() for api in theme}


class History:
    """With an odd seed requests overlap, timers are short, and clients vanish. With an even one
    the stored state changes only by the current request, so it can be compared."""

    def __init__(self, seed: int, connect: Callable[[], wire.Connection],
                 coverage: Coverage) -> None:
        self.seed, self.connect, self.coverage = seed, connect, coverage
        self.overlaps = seed % 2 == 1
        self.names = Names(seed)
        self.random = Random(seed)
        self.clients = [Client(self.names, self.random, self.overlaps)
                        for _ in range(self.random.randint(2, 4))]
        self.connections: dict[Client, wire.Connection] = {}
        self.pending: dict[Client, list[tuple[str, int, int, Fields]]] = {}
        self.producers: dict[wire.Connection, set[int]] = {}  # in the order of the connections
        self.trace: list[tuple[Any, ...]] = []

    def note(self, client: Client, *what: Any) -> None:
        self.trace.append((f"client {self.clients.index(client)}", *what))

    def send(self, client: Client, api: str, version: int, request: Fields) -> None:
        self.note(client, "sends", api, version, request)
        self.coverage.sent += 1
        if client not in self.connections:
            self.connections[client] = self.connect()
        producers = self.producers.setdefault(self.connections[client], set())
        if api in OF_A_PRODUCER and client.producer_id >= 0:
            producers.add(client.producer_id)
        with self.unless_left(client):
            number = self.connections[client].send(api, version, **request)
            self.pending.setdefault(client, []).append((api, version, number, request))

    @contextmanager
    def unless_left(self, client: Client) -> Iterator[None]:
        """A node takes a producer's request for a delayed one if that producer has used a newer
        connection, and closes the old one (proto/kafka/sender.h)."""
        try:
            yield
        except ConnectionError:
            index = list(self.producers).index(self.connections[client])
            if not is_left(list(self.producers.values()), index):
                raise
            self.disconnect(client)

    def receive(self, client: Client) -> Fields:
        """All that the client waits for; returns the last response."""
        response: Fields = {}
        with self.unless_left(client):
            for api, version, number, request in self.pending.pop(client, []):
                response = self.connections[client].answer(api, version, number)
                self.note(client, "gets", api, response)
                check_response(api, response)
                self.coverage.accepted += not is_refused(response)
                client.learn(api, request, response)
        return response

    def receive_all(self) -> None:
        for client in self.clients:
            self.receive(client)

    def disconnect(self, client: Client) -> None:
        self.note(client, "disconnects")
        self.pending.pop(client, None)
        if connection := self.connections.pop(client, None):
            connection.socket.close()

    def administer(self, observer: wire.Connection, client: Client, api: str, version: int) -> None:
        self.receive_all()
        request = requests.build(client, api, version)
        before = stored.read(observer, self.names, stored.ADMIN[api])
        self.send(client, api, version, request)
        response = self.receive(client)
        if not (is_refused(response) or request.get("ValidateOnly") or request.get("validateOnly")):
            refused = {part.get("Name") for part in structures(response)
                       if api in BY_TOPIC and part.get("ErrorCode", Error.NONE) != Error.NONE}
            before = {key: value for key, value in before.items() if key[1] in refused}
        if before:
            after = stored.read(observer, self.names, stored.ADMIN[api])
            stored.check_unchanged(before, after, f"a refused {api}")

    def step(self, observer: wire.Connection, client: Client, api: str, version: int) -> None:
        pipelines, leaves_pending, vanishes = (
            self.overlaps and client.chance(probability) for probability in (0.2, 0.6, 0.05))
        if api in stored.ADMIN and not self.overlaps:
            self.administer(observer, client, api, version)
            return
        if not pipelines:
            self.receive(client)
        request = requests.build(client, api, version)
        self.send(client, api, version, request)
        if vanishes or request.get("Acks") == 0:  # an error would close the connection
            self.disconnect(client)
        elif not leaves_pending and (api not in MAY_WAIT or client.chance(0.4)):
            self.receive(client)

    def prepare(self, themes: list[str]) -> None:
        def call(client: Client, api: str, version: int, **request: Any) -> None:
            self.send(client, api, version, request)
            self.receive(client)
        first = self.clients[0]
        call(first, "CreateTopics", 7, Topics=[
            {"Name": name, "NumPartitions": count, "ReplicationFactor": 1}
            for name, count in zip(self.names.topics, (2, 1))])
        if "transactions" in themes:
            for client in self.clients:
                call(client, "InitProducerId", 4, TransactionalId=client.transaction,
                     TransactionTimeoutMs=client.timeout_ms())
        if "share" in themes:
            call(first, "IncrementalAlterConfigs", 1, Resources=[
                {"ResourceType": requests.GROUP, "ResourceName": first.group,
                 "Configs": [{"Name": "share.auto.offset.reset", "Value": "earliest"}]}])

    def run(self, observer: wire.Connection) -> None:
        themes = self.random.sample(sorted(requests.THEMES), self.random.randint(1, 4))
        apis = [api for theme in themes for api in Counter(requests.THEMES[theme]).elements()]
        self.prepare(themes)
        for step in range(STEPS):
            # A response that differs in a replay must not shift the draws of later steps.
            self.random.seed(self.seed * STEPS + step)
            client, api = self.random.choice(self.clients), self.random.choice(apis)
            if self.random.random() < 0.8:
                client = next((each for each in self.clients if each.follow_up), client)
                api = client.follow_up or api
            client.follow_up = None
            versions = self.coverage.versions[api]
            version = versions[-1] if client.chance(0.3) else self.random.choice(versions)
            self.step(observer, client, api, version)
        if self.seed % ALL_VERSIONS_EVERY == ALL_VERSIONS_EVERY - 1:
            for api, versions in self.coverage.versions.items():
                for version in versions:
                    self.step(observer, self.random.choice(self.clients), api, version)
        self.receive_all()
        for client in list(self.connections):
            self.disconnect(client)
