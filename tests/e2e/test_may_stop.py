#!/usr/bin/python3
"""craft doctor, may-stop and upgrade plan, the console, the metrics, the probes and systemd's READY
agree on how a cluster is."""
import json
import os
import socket
from collections.abc import Callable, Iterator
from concurrent.futures import FIRST_COMPLETED, ThreadPoolExecutor, wait
from contextlib import contextmanager

from lib import (Cluster, case, http_get, http_port, main, new_topic, produce_all, scrape, unique,
                 wait_for)
from relay import relay
from wire import APIS

TIMEOUT_S = 60
THROTTLE = "follower.replication.throttled.rate"


def craft(cluster: Cluster, *words: str) -> tuple[int, str, str]:
    return cluster.craft(*words, "-b", cluster.bootstrap, timeout=2 * TIMEOUT_S)


def blamed(cluster: Cluster) -> set[int]:
    status, out, _ = craft(cluster, "doctor", "--format", "json")
    nodes = {node for row in json.loads(out) if row["result"] == "FAILED" for node in row["nodes"]}
    assert status == 1 or not nodes, out
    return nodes


def id_of(controller: str) -> int:
    return 3000 + int(controller.split("-")[1])


@contextmanager
def supervised(cluster: Cluster, name: str) -> Iterator[socket.socket]:
    """Starts a node as systemd does, and yields the socket of its notifications."""
    address = unique(f"craft-notify-{os.getpid()}")
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        manager.bind("\0" + address)
        manager.settimeout(TIMEOUT_S)
        node = cluster.node(name)
        node.options["env"] = {**os.environ, "NOTIFY_SOCKET": "@" + address}
        node.start()
        del node.options["env"]
        yield manager


def receive_until(manager: socket.socket, words: bytes) -> None:
    while words not in (message := manager.recv(1000)):
        assert b"READY" not in message, f"ready before {words!r}"


@case
def a_broker_with_a_backlog_holds_a_rolling_restart_up(cluster: Cluster) -> None:
    topic = new_topic(cluster, "backlog", min_insync_replicas=2,
                      follower_replication_throttled_replicas="*")
    assert craft(cluster, "config", "set", "broker", "3", f"{THROTTLE}=1")[0] == 0
    cluster.stop("broker-3")
    produce_all(cluster, topic, ({"value": bytes(500_000)} for _ in range(40)))
    first = cluster.node("broker-1")
    with supervised(cluster, "broker-3") as manager, ThreadPoolExecutor() as pool:
        receive_until(manager, b"followers here are catching up")
        assert http_get(cluster.node("broker-3"), "/health/serving") == (200, "serving\n")
        for _ in range(70):  # more than may wait, from clients that have left
            with socket.create_connection(("127.0.0.1", http_port(first))) as gone:
                gone.sendall(b"GET /health/may-stop?wait=600 HTTP/1.0\r\n\r\n")
        by_route = pool.submit(http_get, first, f"/health/may-stop?wait={TIMEOUT_S}")
        by_command = pool.submit(craft, cluster, "may-stop", "1", "--wait", str(TIMEOUT_S))
        status, _, err = craft(cluster, "may-stop", "1", "--accept-outage")
        assert status == 1 and f"min.insync.replicas, for example {topic}-0" in err, err
        status, text = http_get(first, "/health/may-stop")
        assert status == 503 and "min.insync.replicas" in text and topic not in text, text
        assert not by_route.done() and not by_command.done()
        assert craft(cluster, "config", "unset", "broker", "3", THROTTLE)[0] == 0
        receive_until(manager, b"READY=1")
        assert by_route.result() == (200, "may stop\n")
        assert by_command.result() == (0, "node 1 may stop\n", "")


@case
def a_reassignment_is_no_finding(cluster: Cluster) -> None:
    topic = unique("growing")
    assert craft(cluster, "topic", "create", topic, "--assignment", "1:2", "--config",
                 "follower.replication.throttled.replicas=*", "--config",
                 "min.insync.replicas=1")[0] == 0
    cluster.wait_until_whole()
    assert craft(cluster, "config", "set", "broker", "3", f"{THROTTLE}=1")[0] == 0
    produce_all(cluster, topic, ({"value": bytes(500_000)} for _ in range(40)))
    with cluster.connect(cluster.port("broker-1")) as connection:
        connection.call("AlterPartitionReassignments", 0, TimeoutMs=10000, Topics=[
            {"Name": topic, "Partitions": [{"PartitionIndex": 0, "Replicas": [1, 2, 3]}]}])
    cluster.settle()
    out = craft(cluster, "doctor")[1]
    assert " 0 under-replicated" in out and "not in sync" not in out, out
    partition = cluster.metadata(topic).partitions[0]
    assert (len(partition.replicas), len(partition.isrs)) == (3, 2)
    assert craft(cluster, "config", "set", "topic", topic, "min.insync.replicas=2")[0] == 0
    err = craft(cluster, "may-stop", "1")[2]
    assert "until their reassignment has ended" in err and "does not help" not in err, err
    assert craft(cluster, "config", "unset", "broker", "3", THROTTLE)[0] == 0


@case
def a_broker_that_freezes_during_the_check_does_not_count(cluster: Cluster) -> None:
    new_topic(cluster, "late", min_insync_replicas=2)
    cluster.wait_until_whole()
    third = cluster.node("broker-3")

    def quorum_requests() -> float:
        return scrape(third).value("kafka_network_requestmetrics_requests_total",
                                   request="DescribeQuorum") or 0
    before = quorum_requests()

    def freeze(api: int, forward: Callable[[], bytes]) -> bytes:
        if api == APIS["DescribeQuorum"].key and "broker-3" not in cluster.paused:
            wait_for(lambda: quorum_requests() > before + 1, TIMEOUT_S, "broker 3 was queried")
            cluster.pause("broker-3")
        return forward()
    with relay(cluster.port("broker-1"), freeze) as address:
        status, _, err = cluster.craft("may-stop", "1", "-b", address, timeout=TIMEOUT_S)
    cluster.resume("broker-3")
    assert status == 1 and "min.insync.replicas" in err, err


@case
def the_first_broker_of_a_cold_start_does_not_wait_for_the_others(cluster: Cluster) -> None:
    new_topic(cluster, "cold", 3, min_insync_replicas=2)
    for broker in cluster.brokers:
        cluster.stop(broker)
    for broker in cluster.brokers:
        with supervised(cluster, broker) as manager:
            receive_until(manager, b"READY=1")


@case
def a_broker_reports_that_it_waits_for_a_controller(cluster: Cluster) -> None:
    cluster.stop("broker-3")
    for controller in cluster.controllers:
        cluster.stop(controller)
    with supervised(cluster, "broker-3") as manager:
        status = manager.recv(1000)
        assert status.startswith(b"STATUS=not ready: it waits for") and b"controller" in status
        cluster.start()
        receive_until(manager, b"READY=1")


@case
def two_that_wait_are_released_one_after_the_other(cluster: Cluster) -> None:
    def restart(node: str) -> None:
        cluster.stop(node)
        cluster.start(node)
    new_topic(cluster, "leased", min_insync_replicas=2)
    cluster.wait_until_whole()
    for number in "1", "2":  # a plain query reserves nothing
        wait_for(lambda: craft(cluster, "may-stop", number)[0] == 0, TIMEOUT_S, "a healthy cluster")
    cluster.stop("broker-3")
    with ThreadPoolExecutor() as pool:
        waiters = {
            "1": pool.submit(lambda: craft(cluster, "may-stop", "1", "--wait", str(TIMEOUT_S)) ==
                             (0, "node 1 may stop\n", "")),
            "2": pool.submit(lambda: http_get(cluster.node("broker-2"),
                                              f"/health/may-stop?wait={TIMEOUT_S}") ==
                             (200, "may stop\n"))}
        cluster.start("broker-3")
        wait(waiters.values(), return_when=FIRST_COMPLETED)
        first, second = sorted(waiters, key=lambda number: not waiters[number].done())
        restart(cluster.active_controller())
        wait_for(lambda: f"node {first} holds the lease" in craft(cluster, "may-stop", second)[2],
                 TIMEOUT_S, "the next active controller knows the lease")
        assert waiters[first].result() and not waiters[second].done()
        restart(f"broker-{first}")
        assert waiters[second].result()
    restart(f"broker-{second}")


@case
def a_sole_replica_stops_only_if_the_outage_is_accepted(cluster: Cluster) -> None:
    topic = new_topic(cluster, "sole", replicas=1)
    cluster.wait_until_whole()
    host = cluster.node(cluster.leader_of(topic, 0))
    number = host.name.split("-")[1]
    status, out, _ = craft(cluster, "may-stop", number, "--wait", "1000", "--format", "json")
    assert status == 1 and json.loads(out)["mayStop"] is False and "no other replica" in out, out
    assert http_get(host, "/health/may-stop?outage=accept")[0] == 200
    for query in "wait=soon", "wait=-1", "wait=601", "outage=no":
        assert http_get(host, f"/health/may-stop?{query}")[0] == 400, query


@case
def dead_voters_are_named_everywhere(cluster: Cluster) -> None:
    active = cluster.active_controller()
    dead, survivor = (name for name in cluster.controllers if name != active)
    broker = cluster.node("broker-1")
    assert http_get(cluster.node(active), f"/health/may-stop?wait={TIMEOUT_S}")[0] == 200
    cluster.kill(dead)
    with ThreadPoolExecutor() as pool:
        plan = pool.submit(craft, cluster, "upgrade", "plan")
        route = pool.submit(http_get, cluster.node(survivor), "/health/may-stop")
        console = pool.submit(http_get, broker, "/console/health")
        assert blamed(cluster) == {id_of(dead)}
    status, _, err = plan.result()
    assert status == 1 and f"node {id_of(survivor)} may not stop" in err, err
    assert route.result()[0] == 503 and "majority" in route.result()[1], route.result()
    assert json.loads(console.result()[1])["findings"][0]["nodes"] == [id_of(dead)]
    wait_for(lambda: scrape(broker).value("craft_health_finding", check="controller",
                                          severity="error", node=str(id_of(dead))),
             TIMEOUT_S, "the metric")

    cluster.pause(active)
    last = cluster.node(survivor)
    wait_for(lambda: http_get(last, "/health/ready")[0] == 503, TIMEOUT_S, "the lost quorum")
    with ThreadPoolExecutor() as pool:
        named = pool.submit(blamed, cluster)

        def stays_unready() -> bool:
            statuses.add(http_get(last, "/health/ready")[0])
            return named.done()
        statuses: set[int] = set()
        wait_for(stays_unready, TIMEOUT_S, "the end of craft doctor")
    assert named.result() == {id_of(dead), id_of(active)} and statuses == {503}, statuses
    assert http_get(broker, "/health/serving") == (200, "serving\n")
    cluster.resume(active)
    cluster.start()
    wait_for(lambda: craft(cluster, "doctor")[0] == 0, TIMEOUT_S, "a healthy cluster")


main(needs_nodes=True, overrides=["craft.http.listener=127.0.0.1:0",
                                  "offsets.topic.num.partitions=1"])
