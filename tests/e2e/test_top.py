#!/usr/bin/python3
"""An operator sees who is connected and who causes the load: in `craft top`, and in the metrics."""
import json
import threading
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from typing import Any

from confluent_kafka import Producer

from batches import batch
from cli_lib import USAGE, at, json_at
from console_client import Browser, craft, with_pages
from guarded import Session, password_of
from lib import IS_FULL, Cluster, Error, case, main, metric, produce_all, scrape, wait_for
from wire import Connection

QUIET = 500
QUEUED_MAX, BUSY_REQUESTS, SUMS_MAX = 1000, 100, 100  # lib/daemon/front/door_clients.h
LIBRARIES = "kafka_server_socket_server_metrics_connections_software"


def dial(cluster: Cluster, broker: int, client: str, library: str = "shop") -> Connection:
    connection = Connection("127.0.0.1", cluster.port(f"broker-{broker}"))
    connection.call("ApiVersions", 3, client_id=client, ClientSoftwareName=library,
                    ClientSoftwareVersion="1.2")
    return connection


def produce(connection: Connection, client: str, topic: str, size: int, version: int = 9) -> Any:
    response = connection.call("Produce", version, client_id=client, Acks=1, TimeoutMs=30000,
                               TopicData=[{"Name": topic, "PartitionData": [
                                   {"Records": bytes(batch([0], value=bytes(size)))}]}])
    assert response["Responses"][0]["PartitionResponses"][0]["ErrorCode"] == 0, response
    return response


def fetch(connection: Connection, client: str, topic: str, offset: int, wait_ms: int = 0) -> None:
    connection.call("Fetch", 11, client_id=client, ReplicaId=-1, MaxWaitMs=wait_ms, MinBytes=1,
                    MaxBytes=1 << 20, SessionEpoch=-1, Topics=[{"Topic": topic, "Partitions": [
                        {"FetchOffset": offset, "PartitionMaxBytes": 200_000}]}])


def rows_of(connection: Connection) -> dict[str, Any]:
    """One broker's totals, by client id."""
    rows = connection.call("DescribeBrokerStats", 0, ListClients=True)["Clients"]
    return {row["ClientId"]: row for row in rows}


def topic_on(cluster: Cluster, name: str, assignment: str) -> str:
    at(cluster, "topic", "create", name, "--assignment", assignment)
    produce_all(cluster, name, [{"value": bytes(100_000)}])
    return name


@contextmanager
def repeating(*works: Callable[[], object]) -> Iterator[None]:
    """Does all of them in turn, up to twenty times a second."""
    stop = threading.Event()

    def run() -> None:
        while not stop.wait(0.05):
            for work in works:
                work()
    thread = threading.Thread(target=run)
    thread.start()
    try:
        yield
        assert thread.is_alive(), "the load has failed"
    finally:
        stop.set()
        thread.join()


@case
def one_command_names_four_clients_among_quiet_ones(cluster: Cluster) -> None:
    first, second = topic_on(cluster, "first", "1:2"), topic_on(cluster, "second", "2:1")
    with ExitStack() as stack:
        for i in range(QUIET):
            quiet = stack.enter_context(dial(cluster, 1, f"quiet-{i}"))
            quiet.call("Produce", 9, client_id=f"quiet-{i}", Acks=1)
        produce(stack.enter_context(dial(cluster, 2, "ancient")), "ancient", second, 1, version=3)
        writers = [stack.enter_context(dial(cluster, id, "writer")) for id in (1, 2)]
        reader = stack.enter_context(dial(cluster, 2, "reader"))
        stack.enter_context(repeating(lambda: produce(writers[0], "writer", first, 20_000),
                                      lambda: produce(writers[1], "writer", second, 20_000),
                                      lambda: fetch(reader, "reader", second, 0),
                                      lambda: dial(cluster, 1, "looper").socket.close(),
                                      lambda: dial(cluster, 2, "looper").socket.close()))
        rows = json_at(cluster, "top", "--clients")
        table = at(cluster, "top")[0].split("\nCONNS")[1].splitlines()[1:]
    ids = [row["clientId"] for row in rows]
    assert sum(id.startswith("quiet-") for id in ids) == QUIET
    busy = {"writer", "reader", "looper"}
    assert busy | {"ancient"} <= set(ids[:ids.index("quiet-0")]), rows[:10]
    assert busy <= {line.split()[7] for line in table[:6]}, table[:10]
    by_id = dict(zip(ids, rows))
    applications = [row for row in rows if row["library"] == "shop"]
    for figure, client in (("bytesInPerSecond", "writer"), ("bytesOutPerSecond", "reader"),
                           ("connectionsPerSecond", "looper")):
        assert max(applications, key=lambda row: int(row[figure]))["clientId"] == client, rows[:10]
    assert [by_id["writer"][name] for name in (
        "principal", "host", "library", "version", "connections", "produceVersion", "fetchVersion")
    ] == ["User:ANONYMOUS", "127.0.0.1", "shop", "1.2", 2, 9, None], by_id["writer"]
    assert (by_id["ancient"]["produceVersion"], by_id["reader"]["fetchVersion"]) == (3, 11)
    assert not any(value for name, value in by_id["quiet-7"].items() if "PerSecond" in name)
    assert by_id["writer"]["handlerUsPerSecond"] > 0 and by_id["ancient"]["idleSeconds"] >= 2
    assert ids.count("(nodes)") == 1 and by_id["(nodes)"]["bytesOutPerSecond"] > 0
    assert not [id for id in ids if id.startswith(("broker-", "controller-", "craft-"))], ids
    for words in ["--format", "json"], ["--clients", "--count", "2"]:
        at(cluster, "top", *words, status=USAGE)


@case
def waiting_is_no_load_but_throttling_shows(cluster: Cluster) -> None:
    topic = topic_on(cluster, "waited", "1")
    at(cluster, "quota", "set", "client", "greedy", "producer_byte_rate=1000")
    cluster.settle()
    with dial(cluster, 1, "broker-dealer") as waiter, dial(cluster, 1, "greedy") as greedy, \
            dial(cluster, 1, "operator") as operator, dial(cluster, 1, "refused") as refused:
        fetch(waiter, "broker-dealer", topic, 1, wait_ms=1000)
        told_ms = produce(greedy, "greedy", topic, 50_000)["ThrottleTimeMs"]
        refused.fetch_too_old("refused")
        rows = rows_of(operator)
    assert rows["broker-dealer"]["Requests"] == 2 and rows["broker-dealer"]["HandlerUs"] < 900_000
    assert rows["greedy"]["ThrottledMs"] == told_ms > 0, rows["greedy"]
    assert 50_000 < rows["greedy"]["BytesIn"] < 51_000 and rows["refused"]["FetchVersion"] == 3
    assert metric(cluster.node("broker-1"), "craft_principal_throttled_seconds_total",
                  principal="User:ANONYMOUS") == told_ms / 1000
    at(cluster, "quota", "unset", "client", "greedy", "producer_byte_rate")


@case
def a_client_cannot_hide_behind_the_name_of_the_controllers_probe(cluster: Cluster) -> None:
    name = "controller-reach"
    with Connection("127.0.0.1", cluster.port("broker-1")) as client, \
            dial(cluster, 1, "operator") as operator:
        client.call("ApiVersions", 0, client_id=name)
        assert name not in rows_of(operator)
        client.call("ListGroups", 0, client_id=name)
        assert rows_of(operator)[name]["Requests"] == 1


@case
def names_stay_text(cluster: Cluster) -> None:
    name = '\x1b[2J\x9b"\n\u202e<b>' + "x" * 1000
    shown = '?[2J??"????<b>' + "x" * 86
    with dial(cluster, 1, name, library=name):
        assert at(cluster, "top", "--clients", "--interval", "1")[0].count(f" {shown} ") == 2
        assert metric(cluster.node("broker-1"), LIBRARIES,
                      clientSoftwareName=shown.replace('"', '\\"')) == 1


@case
def a_flood_of_names_is_bounded_and_pushes_out_no_busy_client(cluster: Cluster) -> None:
    node = cluster.node("broker-2")
    for _ in range(BUSY_REQUESTS):
        dial(cluster, 2, "returning").socket.close()
    with dial(cluster, 2, "connected") as operator, dial(cluster, 2, "flood") as flood:
        def send_ids(first: int, count: int) -> float:
            """Returns the broker's memory afterwards."""
            for begin in range(first, first + count, 500):
                ids = flood.send_together("ListGroups", 0, [
                    {"client_id": f"id-{i}"} for i in range(begin, begin + 500)])
                for id in ids:
                    flood.answer("ListGroups", 0, to=id)
                operator.call("ListGroups", 0, client_id="connected")  # or it would idle out
            return metric(node, "process_resident_memory_bytes")
        wait_for(lambda: rows_of(operator)["returning"]["Connections"] == 0, 30, "it has left")
        before = send_ids(0, 2 * QUEUED_MAX)
        after = send_ids(2 * QUEUED_MAX, 1_000_000 if IS_FULL else QUEUED_MAX)
        assert not IS_FULL or after < before + 20e6, (before, after)
        for i in range(SUMS_MAX + 10):
            dial(cluster, 2, "many", library=f"library-{i}").socket.close()
        rows = rows_of(operator)
    assert sum(row["Connections"] == 0 for row in rows.values()) < QUEUED_MAX + 10
    assert "id-0" not in rows
    assert rows["returning"]["Opened"] == BUSY_REQUESTS and "test" in rows
    samples = scrape(node)
    assert len(samples[LIBRARIES]) == SUMS_MAX + 1
    assert samples.value(LIBRARIES, clientSoftwareName="other") is not None


@case
def listing_needs_a_permission_and_clients_an_authentication(_cluster: Cluster) -> None:
    node = with_pages("guarded")
    with node:
        node.create_topic("t")
        node.allow("alice", ("DESCRIBE", "CLUSTER", "kafka-cluster"))
        node.allow("bob", ("WRITE", "TOPIC", "t"))
        producer = Producer({"bootstrap.servers": f"127.0.0.1:{node.port}", "client.id": "till",
                             "security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN",
                             "sasl.username": "bob", "sasl.password": password_of("bob")})
        producer.produce("t", bytes(5000))
        assert producer.flush(60) == 0
        with Connection("127.0.0.1", node.port) as stranger:
            stranger.call("ApiVersions", 0, client_id="stranger")
        with Connection("127.0.0.1", node.port) as silent:
            silent.call("ApiVersions", 0, client_id="silent")
            silent.call("SaslHandshake", 1, Mechanism="PLAIN")
            silent.call("SaslAuthenticate", 2, AuthBytes=f"\0bob\0{password_of('bob')}".encode())
        with Session(node.port, "bob") as java:
            java.call("ApiVersions", 3, client_id="late", ClientSoftwareName="apache-kafka-java",
                      ClientSoftwareVersion="4.1.0")
        wait_for(lambda: "silent" in rows_of(node.broker("alice")), 30, "the close is noticed")
        rows = json.loads(craft(node, "top", "--clients", "--interval", "1", "--format", "json",
                                user="alice"))
        assert sorted((row["clientId"], row["library"]) for row in rows
                      if row["principal"] == "User:bob") == [
            ("late", "apache-kafka-java"), ("silent", "unknown"),
            ("till", "confluent-kafka-python")], rows
        assert "User:ANONYMOUS" not in {row["principal"] for row in rows}, rows

        refusal = node.broker("bob").call("DescribeBrokerStats", 0, ListClients=True)
        assert refusal["ErrorCode"] == Error.CLUSTER_AUTHORIZATION_FAILED and not refusal["Clients"]
        assert not craft(node, "top", "--clients", "--interval", "1", user="bob", status=1)
        assert "clients are missing" in craft(node, "top", "--interval", "1", user="bob")
        for user, may in ("alice", True), ("bob", False):
            visitor = Browser(node)
            visitor.log_in(user)
            visitor.request("DescribeBrokerStats", {"listClients": True})
            assert ('"till"' in visitor.text) == may, visitor.text

        assert metric(node, "craft_principal_bytes_in_total", principal="User:bob") > 5000
        scraper = Browser(node)
        for scraper.source, is_shown in ("127.0.0.1", True), ("127.0.0.2", False):
            scraper.send("/metrics")
            assert [name in scraper.text for name in ("User:bob", "confluent")] == [is_shown] * 2


main(needs_nodes=True, controllers=1, brokers=2, overrides=["craft.http.listener=127.0.0.1:0"])
