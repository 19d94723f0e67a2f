#!/usr/bin/python3
"""A node starts before each thing that it depends on, and serves once that is there. It is
restarted by the rules of the shipped units. CRAFT_SIZE=full prolongs the outages."""
import http.server
import os
import re
import subprocess
import threading
import time
from collections.abc import Callable
from contextlib import ExitStack
from functools import partial
from pathlib import Path
from typing import NamedTuple

import issuer
import kdc
import rolling_scene
import tiers
import world
from guarded import MODULES, password_of
from lib import BIN, DIR, IS_FULL, ROOT, Node, case, free_port, fresh_dir, main, wait_for
from mock_s3 import MockS3
from old_site import write
from own_nodes import tool
from slapd import Slapd

OUTAGE_S = 600 if IS_FULL else 0
BEARER = f"{MODULES}.oauthbearer.OAuthBearerLoginModule required"
LATE_NAME, LATE_ADDRESS = "late.craft.test", "10.26.1.1"


class Row(NamedTuple):
    nodes: list[Node]
    symptom: str  # in each node's log during the outage
    serves: Callable[[], bool]
    port: int = 0  # that refuses connections during the outage


def lists_topics(node: Node, *words: str) -> Callable[[], bool]:
    return lambda: tool("craft", "topic", "list", "-b", node.address, "--timeout", "1",
                        *words).returncode == 0


def between_nodes(mechanism: str, jaas: str) -> dict[str, str]:
    return {"listener.security.protocol.map":
            "CLIENT:PLAINTEXT,NODES:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
            "sasl.enabled.mechanisms": mechanism, "sasl.mechanism.controller.protocol": mechanism,
            f"listener.name.controller.{mechanism.lower()}.sasl.jaas.config": jaas}


def start_issuer() -> int:
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), issuer.PrivateIssuer)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return server.server_port


def with_oauth(name: str, keys: str, tokens: str) -> Node:
    jaas = f'{BEARER} clientId="app" clientSecret="app-secret" scope="read write";'
    return world.single_node(name, {
        **issuer.TRUSTED, **between_nodes("OAUTHBEARER", jaas),
        "sasl.oauthbearer.jwks.endpoint.url": keys, "sasl.oauthbearer.token.endpoint.url": tokens})


def own_name(_: ExitStack) -> Row:
    node = world.single_node("own-name", {}, host=LATE_NAME)
    return Row([node], "name resolution", lists_topics(node))


def controllers_name(_: ExitStack) -> Row:
    first = world.single_node("quorum-name", {})
    first.start()
    voters = first.settings["controller.quorum.voters"].replace("127.0.0.1", LATE_NAME)
    node = Node(f"{first.path}-2", {
        "node.id": 2, "process.roles": "broker", "controller.quorum.voters": voters,
        "controller.listener.names": "CONTROLLER", "craft.disk.reserve.bytes": 0,
        "listeners": f"PLAINTEXT://127.0.0.1:{free_port()}"})
    node.cluster_id = first.cluster_id
    node.format()
    return Row([node], "name resolution", lists_topics(node))


def own_address(_: ExitStack) -> Row:
    node = world.single_node("own-address", {}, host=LATE_ADDRESS)
    return Row([node], "not an address of this machine", lists_topics(node))


def address_of_metrics(_: ExitStack) -> Row:
    node = world.single_node("metrics", {"craft.http.listener": f"{LATE_ADDRESS}:{free_port()}"})
    return Row([node], "not an address of this machine", lists_topics(node))


def issuers_keys(_: ExitStack) -> Row:
    port = start_issuer()
    node = with_oauth("keys", f"http://127.0.0.1:{port}/keys", f"http://127.0.0.1:{port}/token")
    return Row([node], "jwks.endpoint.url: http", lists_topics(node), port)


def issuers_tokens(_: ExitStack) -> Row:
    port = start_issuer()
    node = with_oauth("tokens", f"file:{issuer.KEYS}", f"http://127.0.0.1:{port}/token")
    return Row([node], "no token", lists_topics(node), port)


def kerberos(stack: ExitStack) -> Row:
    stack.callback(stack.enter_context(kdc.start({"kafka/127.0.0.1": "kafka"})).terminate)
    [port] = re.findall(r"kdc = .*:(\d+)", Path(kdc.HOME, "krb5.conf").read_text())
    jaas = f"{kdc.MODULE} {kdc.KEYS % ('kafka', 'kafka/127.0.0.1@' + kdc.REALM)};"
    node = world.single_node("gssapi", {**between_nodes("GSSAPI", jaas),
                                        "sasl.kerberos.service.name": "kafka"}, env=kdc.ENV)
    return Row([node], "any KDC", lists_topics(node), int(port))


def ldap(stack: ExitStack) -> Row:
    slapd = stack.enter_context(Slapd(fresh_dir("slapd"), ["billing"]))
    plain = f"{MODULES}.plain.PlainLoginModule required"
    node = world.single_node("ldap", {
        **slapd.settings(), "sasl.enabled.mechanisms": "PLAIN",
        "listener.name.client.plain.sasl.jaas.config": f"{plain};"}, "SASL_PLAINTEXT")
    user = write(f"{node.path}.user", "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n"
                 f'sasl.jaas.config={plain} username="billing" '
                 f'password="{password_of("billing")}";\n')
    return Row([node], "Connection refused", lists_topics(node, "--command-config", user),
               slapd.port)


def object_store(_: ExitStack) -> Row:
    store = MockS3()
    node = world.single_node("tiered", dict(line.split("=", 1)
                                            for line in tiers.settings(store.settings())))

    def has_tiered() -> bool:
        via = ["-b", node.address, "--timeout", "1"]
        if not os.path.isdir(f"{node.path}/a-0"):
            tool("craft", "topic", "create", "a", "--config", "remote.storage.enable=true", *via)
        subprocess.run([f"{BIN}/craft", "produce", "a", *via], input=b"hello\n",
                       capture_output=True, timeout=90)
        return any(b"hello" in body for body in list(store.objects.values()))
    return Row([node], f"port {store.port}", has_tiered, store.port)


def zookeeper(stack: ExitStack) -> Row:
    scene = stack.enter_context(rolling_scene.new_scene())
    scene.start_controller()
    scene.start_broker()
    sessions = subprocess.check_output(
        ["ss", "-Htnop", "dport", f":{rolling_scene.server().port}"], text=True).splitlines()
    own = [line for line in sessions if "craft-" in line]
    assert own and all("timer:" in line for line in own), f"no keepalive: {sessions}"
    scene.broker.stop()
    scene.controller.stop()
    return Row([scene.controller, scene.broker], "Connection refused",
               lambda: scene.is_registered() and lists_topics(scene.broker)(),
               rolling_scene.server().port)


TABLE = [own_name, controllers_name, own_address, address_of_metrics, issuers_keys, issuers_tokens,
         kerberos, ldap, object_store]
if IS_FULL:  # a JVM costs too much for CI
    TABLE.append(zookeeper)


def maybe_restart(node: Node) -> None:
    role = "broker" if "broker" in node.roles else "controller"
    text = Path(ROOT, f"packaging/craft-{role}@.service").read_text()
    unit = dict(re.findall(r"(?m)^(\w+)=(.*)", text))
    assert (unit["Restart"], unit["StartLimitInterval"]) == ("on-failure", "0")
    if not node.runs() and time.time() - os.path.getmtime(node.log_path) >= int(unit["RestartSec"]):
        node.exits(*{1, 2} - set(map(int, unit["RestartPreventExitStatus"].split())))
        node.launch()


@case
def a_node_serves_once_what_it_depends_on_is_there() -> None:
    def under_units(condition: Callable[[], bool], what: str, seconds: float = 90) -> None:
        def holds() -> bool:
            for node in nodes:
                maybe_restart(node)
            return condition()
        wait_for(holds, seconds, what)

    def suffers(row: Row) -> bool:
        if all(row.symptom in node.log(since_start=False) for node in row.nodes):
            return True
        assert not row.serves(), row
        return False

    with ExitStack() as stack:
        rows = {prepare.__name__: prepare(stack) for prepare in TABLE}
        nodes = [node for row in rows.values() for node in row.nodes]
        ports = "{" + ",".join(str(row.port) for row in rows.values() if row.port) + "}"
        with world.firewall(f"tcp dport {ports} tcp flags syn reject with tcp reset",
                            f"udp dport {ports} reject"):
            end = time.monotonic() + OUTAGE_S
            for node in nodes:
                node.launch()
            for name, row in rows.items():
                under_units(partial(suffers, row), f"the symptom of {name}")
            under_units(lambda: time.monotonic() >= end, "the end of the outage", OUTAGE_S + 90)
        world.add_name(LATE_NAME, "127.0.0.1")
        subprocess.run(["ip", "address", "add", LATE_ADDRESS, "dev", "lo"], check=True)
        for name, row in rows.items():
            under_units(row.serves, f"the node of {name} serves")


@case
def a_setting_that_waiting_cannot_cure_is_not_retried() -> None:
    for keys in f"file:{DIR}/no-such-file", "issuer.craft.test/keys":
        node = with_oauth("wrong", keys, f"file:{DIR}/token")
        assert "jwks.endpoint.url" in node.refuses(statuses=[2])


@case
def a_refused_token_is_replaced_long_before_it_expires() -> None:
    token = write(f"{DIR}/token", issuer.Tokens(issuer.ISSUER, 3600).token())
    issuer.make_keys()
    node = with_oauth("refused", f"file:{issuer.KEYS}", f"file:{token}")
    node.start()
    node.wait_for_line("invalid_token")
    write(token, issuer.Tokens(issuer.ISSUER, 3600).token())
    node.wait_for_line("lifecycle: unfenced")


world.enter()
for inherited in [name for name in os.environ if name.lower().endswith("_proxy")]:
    del os.environ[inherited]
issuer.make_keys()
main(own_clusters=True)
