#!/usr/bin/python3
"""Nodes and commands behind shared names, sidecars, and firewalls that forget idle connections."""
import json
import os
import re
import socket
import subprocess
from pathlib import Path
from unittest.mock import patch

import tiers
import world
from cli_lib import craft
from lib import (BIN, IS_FULL, Cluster, Node, case, free_port, fresh_dir, http_port, main, unique,
                 wait_for)
from mock_s3 import MockS3
from own_nodes import must, tool
from relay import ByteRelay

# The resolver keeps this order, as all share equally many bits with the source, 127.0.0.1.
ADDRESSES = ["127.0.1.1", "127.0.1.2", "127.0.1.3"]
NAME = "all.craft.test"
KEEPALIVE_S = 60


def new_node(role: str, node_id: int, at: str, bootstrap: str) -> Node:
    listener = "CONTROLLER" if role == "controller" else "PLAINTEXT"
    return Node(f"{fresh_dir(unique(role))}/node", {
        "process.roles": role, "node.id": node_id, "controller.listener.names": "CONTROLLER",
        "listeners": f"{listener}://{at}", "craft.disk.reserve.bytes": 0,
        "controller.quorum.bootstrap.servers": bootstrap})


def sidecars(*ports: int) -> tuple[str, list[ByteRelay]]:
    """NAME:PORT, whose addresses lead to these ports."""
    port = free_port()
    return f"{NAME}:{port}", [ByteRelay(to, at=(at, port)) for to, at in zip(ports, ADDRESSES)]


def port_of(node: Node) -> int:
    return int(node.address.split(":")[1])


def behind_dead_nodes(node: Node) -> str:
    return sidecars(free_port(), free_port(), port_of(node))[0]


@case
def new_controllers_join_through_one_name() -> None:
    port = free_port()
    name = f"{NAME}:{port}"
    nodes = [new_node("controller", i, f"{at}:{port}", name) for i, at in enumerate(ADDRESSES, 1)]
    for node in nodes:
        node.settings["controller.quorum.auto.join.enable"] = "true"
        node.format("--standalone" if node is nodes[-1] else "--no-initial-controllers")
        node.start()
    status = ["craft", "quorum", "status", "--format", "json", "--bootstrap-controller", name]
    wait_for(lambda: len(json.loads(tool(*status).stdout)["voters"]) == 3, 60, "three voters")


@case
def a_command_leaves_a_controller_that_knows_no_leader() -> None:
    port = free_port()
    for at, how in zip(ADDRESSES, ["--no-initial-controllers", "--standalone"]):
        node = new_node("controller", int(at[-1]), f"{at}:{port}", f"{at}:{port}")
        node.format(how)
        node.start()
        node.wait_for_line("listening")
    must("craft", "quorum", "status", "--bootstrap-controller", f"{NAME}:{port}", "--timeout", "30")


@case
def sidecars_of_dead_nodes_block_no_bootstrap() -> None:
    at = f"127.0.0.1:{free_port()}"
    controller = new_node("controller", 1, at, at)
    controller.format("--standalone")
    controller.start()
    broker = new_node("broker", 2, f"127.0.0.1:{free_port()}", behind_dead_nodes(controller))
    os.mkdir(broker.path)  # as of Kafka before 2.4, so it first requests the cluster id
    Path(broker.path, "meta.properties").write_text("version=0\nbroker.id=2\n")
    broker.start()
    broker.wait_for_line("lifecycle: unfenced")

    name = behind_dead_nodes(broker)
    craft("topic", "create", "a", "-b", name)
    craft("produce", "a", "-b", name, text="hello\n")
    assert "with 1 brokers" in tool("craft", "doctor", "-b", name).stdout

    target = world.single_node("target", {})
    target.start()
    target.wait_for_line("lifecycle: unfenced")
    must("craft", "mirror", "create", "m", "--source", name, "-b", target.address)
    wait_for(lambda: tool("craft", "consume", "a", "--from-beginning", "--until-end", "-b",
                          target.address).stdout == "hello\n", 60, "the copy")


@case
def a_healthy_first_address_is_the_only_one_dialed() -> None:
    node = world.single_node("healthy", {})
    node.start()
    node.wait_for_line("lifecycle: unfenced")
    name, relays = sidecars(*[port_of(node)] * 3)
    craft("topic", "list", "-b", name)
    assert [len(relay.sockets) - 1 for relay in relays] == [1, 0, 0]


@case
def an_attempt_ends_when_each_address_has_failed_once() -> None:
    name, relays = sidecars(*[free_port()] * 3)
    assert "closes the connection at once" in tool("craft", "doctor", "-b", name).stdout
    assert [len(relay.sockets) - 1 for relay in relays] == [1, 1, 1]


@case
def a_node_exits_while_its_name_server_is_silent() -> None:
    """The resolver repeats its query after 10 s, and would give up after 50 s."""
    with socket.socket(type=socket.SOCK_DGRAM) as silent:
        silent.bind(("127.0.0.1", 53))
        node = new_node("controller", 1, f"127.0.0.1:{free_port()}", "unlisted.craft.test:9093")
        node.format("--no-initial-controllers")
        with patch.dict(os.environ, RES_OPTIONS="timeout:10 attempts:5"):
            node.start()
        silent.settimeout(60)
        question = silent.recv(512)[2:]
        while silent.recv(512)[2:] != question:
            pass
        node.terminate()
        wait_for(lambda: not node.runs(), 30, "the exit")
        node.reap(0)


@case
def commands_pass_an_address_that_is_silent_in_the_tls_handshake() -> None:
    cluster = Cluster("silent", controllers=1, brokers=1, secure=True)
    cluster.start()
    config = Path(cluster.dir, "any-name.properties")
    config.write_text(Path(cluster.command_config()).read_text() +
                      "ssl.endpoint.identification.algorithm=\n")
    name, relays = sidecars(*[cluster.port("broker-1")] * 2)
    relays[0].flows.clear()
    via = ["-b", name, "--command-config", str(config)]
    with subprocess.Popen([f"{BIN}/craft", "doctor", *via], stdout=subprocess.PIPE) as doctor:
        must("craft", "topic", "list", *via)
        assert b"with 1 brokers" in doctor.communicate(timeout=90)[0]


def keepalives_s(cluster: Cluster) -> dict[tuple[int, int], int]:
    """The time until the next probe, by both ports of each connection that is not sending."""
    pids = "|".join(str(cluster.node(name).pid) for name in cluster.nodes)
    found = {}
    for line in subprocess.check_output(["ss", "-Htnop", "state", "established"],
                                        text=True).splitlines():
        if re.search(f"pid=({pids}),", line) and "timer:(on" not in line:
            timer = re.search(r"keepalive,(?:(\d+)min)?(?:(\d+)(?:sec|\.))?", line)
            assert timer, line
            own, peer = (int(end.rpartition(":")[2]) for end in line.split()[2:4])
            found[own, peer] = 60 * int(timer[1] or 0) + int(timer[2] or 0)
    return found


def check_keepalives(system_s: int, expected_s: int) -> None:
    Path("/proc/sys/net/ipv4/tcp_keepalive_time").write_text(str(system_s))  # of this namespace
    store = MockS3()
    cluster = Cluster(f"idle-{system_s}", controllers=1, brokers=1, overrides=[
        "craft.http.listener=127.0.0.1:0", *tiers.settings(store.settings())])
    cluster.start()
    pages = http_port(cluster.node("broker-1"))
    with socket.create_connection(("127.0.0.1", pages)):
        def has_seen_all() -> bool:
            found = keepalives_s(cluster)
            assert all(seconds <= expected_s for seconds in found.values()), found
            return {pages, store.port, cluster.port("controller-1")} <= set(sum(found, ()))
        wait_for(has_seen_all, 60, "connections of each kind")
    cluster.end()


@case
def every_connection_is_probed_within_a_minute_or_as_the_system_says() -> None:
    check_keepalives(20, 20)
    check_keepalives(7200, KEEPALIVE_S)


def a_change_succeeds_after_the_firewall_has_forgotten_idle_connections() -> None:
    with world.firewall("ct state invalid drop", nf_conntrack_tcp_loose=0,
                        nf_conntrack_tcp_timeout_established=KEEPALIVE_S + 15):
        cluster = Cluster("forgetful", controllers=1, brokers=1)
        cluster.start()
        craft("topic", "create", "before", "-b", cluster.bootstrap)
        with socket.create_server(("127.0.0.9", 0)) as server, \
                socket.create_connection(server.getsockname()):
            def is_tracked() -> bool:
                return "127.0.0.9" in Path("/proc/net/nf_conntrack").read_text()
            assert is_tracked()
            wait_for(lambda: not is_tracked(), 3 * KEEPALIVE_S, "the end of an unprobed connection")
        craft("topic", "create", "after", "-b", cluster.bootstrap)
        cluster.end()


if IS_FULL:  # it waits for over a minute
    case(a_change_succeeds_after_the_firewall_has_forgotten_idle_connections)

world.enter()
world.add_name(NAME, *ADDRESSES)
main(own_clusters=True)
