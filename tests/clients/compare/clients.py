"""Each client authenticates with each of its mechanisms, with and without TLS, and with a
certificate. It produces, consumes in a group and commits, for which only alice has the rights."""
from __future__ import annotations

import base64
import hashlib
import socket
import struct
import threading
from collections.abc import Iterator
from dataclasses import replace

import kdc
from compare.node import STORES, Compared, Results, store, verdict
from guarded import MODULES
from issuer import ISSUER, TRUSTED, Tokens
from lib import wait_for
from logins import MECHANISMS
from probes import errors
from recorded import serve, take_frame
from secured import PROGRAMS, TOPIC, Way, try_ways
from wire import APIS

SERVICE = f"kafka/localhost@{kdc.REALM}"
SASL = [*MECHANISMS, "OAUTHBEARER", "GSSAPI"]
# The wheel of confluent-kafka is built without Kerberos, and kcat cannot be given a token.
LACKS = {"kafkajs": "GSSAPI", "rskafka": "GSSAPI", "confluent-kafka": "GSSAPI",
         "debian-kcat": "OAUTHBEARER"}
DELEGATING = "java-4.4", "java-3.9", "java-2.1", "franz-go"
REAUTHENTICATING = ("java-4.4", "java-3.9", "franz-go", "sarama", "kafkajs", "confluent-kafka",
                    "kafka-python")
SESSION_MS = 8000
WORKS = "works"


def cases() -> Iterator[str]:
    for client in PROGRAMS:
        yield f"client {client} certificate MUTUAL"
        for mechanism in SASL + ["delegation"] * (client in DELEGATING):
            for listener in ["TCP", "TLS"] + ["AGAIN"] * (client in REAUTHENTICATING):
                if LACKS.get(client) != mechanism:
                    yield f"client {client} {mechanism} {listener}"


def sasl_settings() -> dict[str, str]:
    scram = f"{MODULES}.scram.ScramLoginModule required;"
    return {
        "sasl.enabled.mechanisms": ",".join(SASL),
        "plain.sasl.jaas.config":
            f'{MODULES}.plain.PlainLoginModule required user_alice="{Way.password}";',
        "scram-sha-256.sasl.jaas.config": scram, "scram-sha-512.sasl.jaas.config": scram,
        "oauthbearer.sasl.jaas.config": f"{MODULES}.oauthbearer.OAuthBearerLoginModule required;",
        "oauthbearer.sasl.server.callback.handler.class":
            f"{MODULES}.oauthbearer.OAuthBearerValidatorCallbackHandler",
        "gssapi.sasl.jaas.config": f"{kdc.MODULE} {kdc.KEYS % ('node', SERVICE)};"}


class Server:
    """A node with a listener for each kind of case. AGAIN has short sessions (KIP-368), and is
    behind a relay, because a client does not tell whether it had to open a new connection."""

    def __init__(self, node: Compared) -> None:
        self.node = node
        self.reauthenticated: set[str] = set()  # client ids
        self.connection = threading.local()  # serve() has a thread for each
        self.relay_port = serve(0, self.relay).getsockname()[1]
        self.delegation_token = "", ""
        key = store("key", "node.jks")
        node.settings |= {**TRUSTED, "sasl.kerberos.service.name": "kafka"}
        node.listen("TCP", "SASL_PLAINTEXT", sasl_settings())
        node.listen("TLS", "SASL_SSL", sasl_settings() | key)
        node.listen("AGAIN", "SASL_PLAINTEXT",
                    {**sasl_settings(), "connections.max.reauth.ms": SESSION_MS},
                    advertised_port=self.relay_port)
        node.listen("MUTUAL", "SSL",
                    {**key, **store("trust", "ca.jks"), "ssl.client.auth": "required"})

    def relay(self, request: bytes, _: str) -> bytes:
        own = self.connection
        if not hasattr(own, "node"):
            own.node = socket.create_connection(("127.0.0.1", self.node.ports["AGAIN"]))
            own.handshakes = 0
        own.node.sendall(struct.pack(">i", len(request)) + request)
        response = take_frame(own.node)
        api, id_bytes = struct.unpack_from(">h6xh", request)
        own.handshakes += api == APIS["SaslHandshake"].key
        if api == APIS["Produce"].key and own.handshakes > 1:
            self.reauthenticated.add(request[10:10 + id_bytes].decode())
        return response[4:]

    def set_up(self) -> None:
        admin = self.node.broker("admin")
        self.node.create_topic(TOPIC)
        for number, digest in enumerate(("sha256", "sha512"), 1):
            salted = hashlib.pbkdf2_hmac(digest, Way.password.encode(), b"salt", 4096)
            assert not errors(admin.call("AlterUserScramCredentials", 0, Upsertions=[dict(
                Name="alice", Mechanism=number, Iterations=4096, Salt=b"salt",
                SaltedPassword=salted)]))
        token = admin.call("CreateDelegationToken", 3, OwnerPrincipalType="User",
                           OwnerPrincipalName="alice", MaxLifetimeMs=-1)
        self.delegation_token = token["TokenId"], base64.b64encode(token["Hmac"]).decode()
        for user in "alice", "CN=alice":
            self.node.allow(user, ("READ", "TOPIC", TOPIC), ("WRITE", "TOPIC", TOPIC),
                            ("READ", "GROUP", "*"))
        wait_for(lambda: self.node.scram("alice", Way.password), 60, "the user")
        wait_for(lambda: not errors(admin.call("FindCoordinator", 0, Key="any")), 60, "groups")

    def way(self, case: str, token: str) -> Way:
        _, client, mechanism, listener = case.split()
        port = self.relay_port if listener == "AGAIN" else self.node.ports[listener]
        way = Way(f"{client}.{mechanism}.{listener}", f"localhost:{port}", mechanism,
                  authority=f"{STORES}/ca.crt" if listener in ("TLS", "MUTUAL") else "",
                  token=token, keytab=f"{kdc.HOME}/alice.keytab",
                  pause_ms=SESSION_MS if listener == "AGAIN" else 0, java=store("trust", "ca.jks"))
        if mechanism == "certificate":
            return replace(way, mechanism="", certificate=f"{STORES}/alice.pem",
                           java=way.java | store("key", "alice.jks"))
        if mechanism == "delegation":
            return replace(way, mechanism="SCRAM-SHA-256", delegated=True,
                           user=self.delegation_token[0], password=self.delegation_token[1])
        if (client, mechanism) == ("java-2.1", "OAUTHBEARER"):
            way.java["sasl.login.callback.handler.class"] = "Secured$Token"
        return way

    def outcome(self, way: Way, worked: set[str]) -> str:
        if way.name not in worked:
            return "fails"
        offsets = self.node.broker("admin").call("OffsetFetch", 2, GroupId=way.name, Topics=None)
        if not offsets["Topics"] and not way.name.startswith("rskafka."):  # which has no groups
            return "commits nothing"
        return "reconnects" if way.pause_ms and way.name not in self.reauthenticated else WORKS

    def outcomes(self, client: str, command: list[str], chosen: list[str]) -> list[str]:
        token = Tokens(ISSUER, lifetime_s=1800).token()
        ways = [self.way(case, token) for case in chosen]
        worked = try_ways(command, ways, f"{self.node.dir}/{client}")
        return [self.outcome(way, worked) for way in ways]


def compare(servers: list[Server], commands: dict[str, list[str]], chosen: list[str]) -> Results:
    """`servers` are Kafka and craft. A client without a command is left out."""
    for server in servers:
        server.set_up()
    for client, command in commands.items():
        if own := [case for case in chosen if case.split()[1] == client]:
            outcomes = [server.outcomes(client, command, own) for server in servers]
            for case, kafka, craft in zip(own, *outcomes):
                yield case, verdict(kafka, craft, kafka == WORKS)
