#!/usr/bin/python3
"""Clients, certificates and addresses that Kafka 3.9 admits, and similar ones that stay refused.
Every case has one node with both roles."""
import os
import re
import socket
import ssl
import struct
from pathlib import Path
from typing import Any

import gssapi
from kafka import KafkaConsumer

import kdc
from certificates import install, plain_certificate
from lib import (ROOT, Error, Node, Skip, case, enter_own_network, free_port, fresh_dir, main,
                 wait_for)
from own_nodes import listeners
from raw import BROKER, SET, Raw
from wire import Connection, request

MAP = "listener.security.protocol.map"
STORES = f"{ROOT}/tests/unit/security/stores"


def new_node(folder: str, more: dict[str, Any], **addresses: str) -> Node:
    """Its first listener is in plain text; the `addresses` are those of further ones."""
    quorum = free_port()
    own = ",".join([listeners(PLAINTEXT=free_port()),
                    *(f"{name}://{address}" for name, address in addresses.items())])
    node = Node(f"{folder}/node", {
        "process.roles": "broker,controller", "node.id": 1,
        "listeners": f"{own},{listeners(CONTROLLER=quorum)}",
        "advertised.listeners": own.replace("0.0.0.0", "127.0.0.1"),
        MAP: "CONTROLLER:PLAINTEXT", "controller.listener.names": "CONTROLLER",
        "controller.quorum.voters": f"1@127.0.0.1:{quorum}",
        "controller.quorum.election.timeout.ms": 100, **more})
    node.format()
    return node


def start(node: Node) -> None:
    node.start()
    node.wait_for_line("lifecycle: unfenced")


# ---- Kerberos ----
def framed(token: bytes) -> bytes:
    return struct.pack(">i", len(token)) + token


def creates_topic(port: int, user: str, authorization_id: str, has_handshake: bool) -> int:
    """Authenticates with bare tokens. The request is in one write with the last of them."""
    credentials = gssapi.Credentials(usage="initiate", store={
        "client_keytab": f"{kdc.HOME}/{user}.keytab", "ccache": f"MEMORY:{user}"})
    service = gssapi.Name("kafka@127.0.0.1", gssapi.NameType.hostbased_service)
    context = gssapi.SecurityContext(name=service, creds=credentials, usage="initiate")
    with Connection("127.0.0.1", port) as connection:
        if has_handshake:
            assert connection.call("SaslHandshake", 0, Mechanism="GSSAPI")["ErrorCode"] == 0
        token = None
        while not context.complete:
            connection.socket.sendall(framed(context.step(token) or b""))
            token = connection.receive(struct.unpack(">i", connection.receive(4))[0])
        last = context.wrap(b"\1\0\0\0" + authorization_id.encode(), False).message
        connection.socket.sendall(framed(last) + request(
            "CreateTopics", 4, 7, validateOnly=True,
            Topics=[{"Name": "t", "NumPartitions": 1, "ReplicationFactor": 1}]))
        return int(connection.answer("CreateTopics", 4, 7)["Topics"][0]["ErrorCode"])


@case
def a_kerberos_client_is_who_its_ticket_says() -> None:
    service, port = f"kafka/127.0.0.1@{kdc.REALM}", free_port()
    centre = kdc.start({service: "node", "alice": "alice", "admin": "admin"})
    try:
        os.environ.update(kdc.ENV, KRB5_CLIENT_KTNAME=f"{kdc.HOME}/alice.keytab",
                          KRB5RCACHEDIR=kdc.HOME)
        start(new_node(fresh_dir("tickets"), {
            "listener.name.sasl_plaintext.gssapi.sasl.jaas.config":
                f"{kdc.MODULE} {kdc.KEYS % ('node', service)};",
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users": "User:ANONYMOUS;User:admin"}, SASL_PLAINTEXT=f"127.0.0.1:{port}"))
        for has_handshake in True, False:
            assert creates_topic(port, "admin", "kafka@127.0.0.1", has_handshake) == Error.NONE
            for name in "admin", f"admin@{kdc.REALM}", "":
                assert (creates_topic(port, "alice", name, has_handshake)
                        == Error.TOPIC_AUTHORIZATION_FAILED)
        consumer = KafkaConsumer(bootstrap_servers=f"127.0.0.1:{port}", sasl_mechanism="GSSAPI",
                                 security_protocol="SASL_PLAINTEXT")
        assert consumer.topics() == set()
        consumer.close()
    finally:
        centre.terminate()
        centre.wait()


# ---- TLS ----
def admits(port: int, pem: str, suite: str | None = None) -> bool:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    context.set_ciphers(f"{suite or 'DEFAULT'}:@SECLEVEL=0")
    if suite:
        context.maximum_version = ssl.TLSVersion.TLSv1_2
    context.load_cert_chain(pem)
    with Connection("127.0.0.1", port) as connection:
        try:
            connection.socket = context.wrap_socket(connection.socket)
            return bool(connection.call("ApiVersions", 0)["ApiKeys"])
        except (ssl.SSLError, ConnectionError):
            return False


@case
def certificates_of_plain_openssl() -> None:
    folder, port = fresh_dir("certificates"), free_port()

    def make(name: str, subject: str, issuer: str | None = None, *words: str) -> str:
        return plain_certificate(f"{folder}/{name}.pem", subject, issuer, *words)
    first, second, untrusted = (make(name, "ca") for name in ("first", "second", "untrusted"))
    expired = make("expired", "ca", None, "-days", "-1")
    pinned = make("pinned", "pinned", untrusted)
    node = new_node(folder, {
        "ssl.client.auth": "required", "ssl.keystore.location": make("node", "node", first),
        "ssl.truststore.location": install(f"{folder}/trusted.pem", *(
            Path(one).read_text() for one in (first, expired, second, pinned)))},
        SSL=f"127.0.0.1:{port}")
    start(node)
    good = make("a", "a", first)
    assert [admits(port, one) for one in (good, make("b", "b", second), pinned)] == [True] * 3
    forged = make("forged", "forged", untrusted)
    with_ca = install(f"{folder}/with-ca.pem", Path(make("c", "with-ca", untrusted)).read_text(),
                      Path(untrusted).read_text())
    for subject, pem in {
            "forged": forged, "with-ca": with_ca, "ca": untrusted,
            "of-expired": make("d", "of-expired", expired),
            "of-pinned": make("e", "of-pinned", pinned),
            "over": make("f", "over", second, "-days", "-1"),
            "short": plain_certificate(f"{folder}/short.pem", "short", second, rsa=1024),
            "sha1": make("g", "sha1", second, "-sha1"),
            r'x\"\0A\1B\C3\A4': make("h", 'x"\n\x1bä', untrusted)}.items():
        assert not admits(port, pem), subject
        node.wait_for_line(f' (subject CN={subject})"')
    assert not admits(port, make("long", "/OU=".join(["n" * 60] * 20), untrusted))
    node.wait_for_line('nnn...)"')
    node.wait_for_line('has expired listener=SSL as=server certificate=trusted subject="CN=ca"')


@case
def dhe_is_used_only_if_it_is_named() -> None:
    try:
        ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).set_ciphers("DHE-RSA-AES128-GCM-SHA256")
    except ssl.SSLError:
        raise Skip("this system's OpenSSL has no DHE suites") from None
    folder, port, dhe_port = fresh_dir("dhe"), free_port(), free_port()
    pem = plain_certificate(f"{folder}/node.pem", "node", rsa=2048)
    start(new_node(folder, {
        MAP: "CONTROLLER:PLAINTEXT,DHE:SSL", "ssl.keystore.location": pem,
        "listener.name.dhe.ssl.cipher.suites": "TLS_DHE_RSA_WITH_AES_128_GCM_SHA256"},
        SSL=f"127.0.0.1:{port}", DHE=f"127.0.0.1:{dhe_port}"))
    assert [admits(at, pem, f"{exchange}-RSA-AES128-GCM-SHA256") for at in (dhe_port, port)
            for exchange in ("DHE", "ECDHE")] == [True, False, False, True]


# ---- addresses ----
def families(port: int) -> list[bool]:
    """Whether the port accepts IPv4 and IPv6."""
    with socket.socket() as four, socket.socket(socket.AF_INET6) as six:
        return [four.connect_ex(("127.0.0.1", port)) == 0, six.connect_ex(("::1", port)) == 0]


@case
def the_ipv4_wildcard_has_both_families() -> None:
    switch = Path("/proc/sys/net/ipv6/conf/lo/disable_ipv6")
    if "CRAFT_OWN_NETWORK" not in os.environ or not switch.exists():
        raise Skip("it needs a network namespace with IPv6")
    both, shared, taken, http = (free_port() for _ in range(4))
    node = new_node(fresh_dir("families"), {"craft.http.listener": f"0.0.0.0:{http}"},
                    BOTH=f"0.0.0.0:{both}", FOUR=f"0.0.0.0:{shared}", SIX=f"[::1]:{shared}",
                    TAKEN=f"0.0.0.0:{taken}")
    given = node.settings["listeners"].replace("CONTROLLER://127.0.0.1", "CONTROLLER://0.0.0.0")
    node.settings["listeners"] = given

    def logged() -> dict[str, str]:
        return dict(re.findall(r"listening listener=(\w+) .* families=(\S+)", node.log()))
    node.options["env"] = {**os.environ, "KAFKA_OPTS": "-Djava.net.preferIPv4Stack=true"}
    start(node)
    assert families(both) == [True, False]
    node.stop()
    del node.options["env"]
    with socket.create_server(("::1", taken), family=socket.AF_INET6):
        start(node)
    assert [families(port) for port in (both, shared, taken, http)] == [
        [True, True], [True, True], [True, False], [True, False]]
    assert logged() == {"PLAINTEXT": "IPv4", "BOTH": "IPv4,IPv6", "FOUR": "IPv4", "SIX": "IPv6",
                        "TAKEN": "IPv4", "CONTROLLER": "IPv4,IPv6"}
    with Raw(node.address, 60) as admin:
        change = [("listeners", SET, f"{given},LATE://[::1]:{both}")]
        assert admin.alter_configs(BROKER, "1", change) == (0, None)
    wait_for(lambda: (logged()["BOTH"], logged().get("LATE")) == ("IPv4", "IPv6"), 30, "LATE")
    node.stop()
    switch.write_text("1")
    start(new_node(fresh_dir("no-ipv6"), {}, BOTH=f"0.0.0.0:{both}"))
    assert families(both) == [True, False]


# ---- refusals by OpenSSL ----
@case
def a_refusal_by_openssl_aborts_no_node() -> None:
    """With this configuration OpenSSL has no algorithm at all."""
    folder = fresh_dir("refusals")
    node = new_node(folder, {})
    node.options["env"] = {**os.environ, "OPENSSL_CONF": install(
        f"{folder}/openssl.cnf",
        "openssl_conf=init\n[init]\nalg_section=all\n[all]\ndefault_properties=provider=none\n")}
    for cause, lines in {
            "delegation.token.secret.key": ["delegation.token.secret.key=short"],
            "TLS": [f"{MAP}=CONTROLLER:SSL", f"ssl.keystore.location={STORES}/node.pem"],
            "to hash or encrypt": ["remote.log.storage.system.enable=true",
                                   f"craft.remote.directory={folder}"]}.items():
        said = node.refuses(*(word for line in lines for word in ("--override", line)))
        assert f"OpenSSL refuses {cause}" in said, said
    start(node)
    with Connection("127.0.0.1", int(node.address.split(":")[1])) as admin:
        [result] = admin.call("AlterUserScramCredentials", 0, Upsertions=[
            {"Name": "u", "Mechanism": 1, "Iterations": 4096, "Salt": b"s",
             "SaltedPassword": bytes(32)}])["Results"]
    assert result["ErrorMessage"] == "OpenSSL refuses SCRAM: unsupported", result


enter_own_network()
main(own_clusters=True)
