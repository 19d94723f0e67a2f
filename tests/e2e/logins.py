"""Logins by SASL, as cases of test_security.py: a listener for them is added to its running
cluster, with users of every mechanism."""
import http.server
import json
import os
import ssl
import subprocess
import threading
from typing import Any

from confluent_kafka import KafkaError as KafkaProblem
from confluent_kafka.admin import AdminClient
from kafka import KafkaConsumer
from kafka.errors import KafkaError

from issuer import ISSUER, KEYS, TRUSTED, PrivateIssuer, TokenEndpoint, Tokens
from lib import BIN, Cluster, case, wait_for

MODULES = "org.apache.kafka.common.security"
MECHANISMS = ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"]

# What cannot be set while a broker runs.
OVERRIDES = [*map("=".join, TRUSTED.items()), "delegation.token.secret.key=only-nodes-know-it"]


def port_of(cluster: Cluster, broker: str) -> int:
    return cluster.port(broker) + 3000


def servers(cluster: Cluster) -> str:
    return ",".join(f"127.0.0.1:{port_of(cluster, broker)}" for broker in cluster.brokers)


def as_user(cluster: Cluster, mechanism: str, password: str = "secret-1") -> dict[str, str]:
    return {"bootstrap.servers": servers(cluster), "security.protocol": "sasl_plaintext",
            "sasl.mechanism": mechanism, "sasl.username": "alice", "sasl.password": password}


def run(cluster: Cluster, *words: str, given: str = "") -> str:
    """A command of the administrator, who has a certificate."""
    done = subprocess.run([f"{BIN}/{words[0]}", *words[1:], "--bootstrap-server",
                           cluster.bootstrap, "--command-config",
                           f"{cluster.secure}/admin.properties"],
                          input=given, capture_output=True, text=True, timeout=30)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def write_properties(cluster: Cluster, name: str, module: str, options: str, **more: str) -> str:
    """A file for --command-config; its path."""
    path = os.path.join(cluster.dir, name + ".properties")
    properties = {"security.protocol": "SASL_PLAINTEXT",
                  "sasl.jaas.config": f"{MODULES}.{module} required {options};",
                  **{key.replace("_", "."): value for key, value in more.items()}}
    with open(path, "w") as out:
        out.writelines(f"{key}={value}\n" for key, value in properties.items())
    return path


def tool(cluster: Cluster, login: str, *words: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run([f"{BIN}/{words[0]}", *words[1:], "--bootstrap-server",
                           servers(cluster), "--command-config", login],
                          capture_output=True, text=True, timeout=30)


def add_listener(cluster: Cluster, protocol: str) -> None:
    """LOGIN, with alice as a user of every mechanism."""
    jaas = f'{MODULES}.plain.PlainLoginModule required user_alice="secret-1";'
    for number, broker in enumerate(cluster.brokers, 1):
        with open(os.path.join(cluster.dir, broker + ".properties")) as file:
            given = dict(line.strip().split("=", 1) for line in file if "=" in line)
        listeners = f"{given['listeners']},LOGIN://127.0.0.1:{port_of(cluster, broker)}"
        protocols = given["listener.security.protocol.map"] + f",LOGIN:{protocol}"
        run(cluster, "craft", "config", "set", "broker", str(number),
            "listener.name.login.sasl.enabled.mechanisms="
            "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER",
            f"listener.name.login.plain.sasl.jaas.config={jaas}",
            f"listener.security.protocol.map={protocols}",
            f"listeners={listeners}", f"advertised.listeners={listeners}")
    run(cluster, "craft", "user", "add", "alice", given="secret-1\n")


@case
def a_listener_for_logins_is_added(cluster: Cluster) -> None:
    add_listener(cluster, "SASL_PLAINTEXT")
    assert run(cluster, "craft", "user", "list", "--format", "tsv").count("alice") == 2


@case
def debians_clients_log_in(cluster: Cluster) -> None:
    for mechanism in MECHANISMS:
        client = AdminClient(as_user(cluster, mechanism))
        wait_for(lambda: len(client.list_topics(timeout=5).brokers) == 2, 20, mechanism)
        options = [f"-X{key}={value}" for key, value in as_user(cluster, mechanism).items()]
        kcat = subprocess.run(["kcat", "-L", *options], capture_output=True, text=True, timeout=30)
        assert "2 brokers" in kcat.stdout, kcat.stderr
        consumer = KafkaConsumer(bootstrap_servers=servers(cluster),
                                 security_protocol="SASL_PLAINTEXT", sasl_mechanism=mechanism,
                                 sasl_plain_username="alice", sasl_plain_password="secret-1")
        consumer.topics()
        consumer.close()


@case
def tokens_are_taken_from_their_issuer_alone(cluster: Cluster) -> None:
    for issuer, good in ((ISSUER, True), ("https://other.example", False)):
        try:
            KafkaConsumer(bootstrap_servers=servers(cluster), security_protocol="SASL_PLAINTEXT",
                          sasl_mechanism="OAUTHBEARER", api_version_auto_timeout_ms=3000,
                          sasl_oauth_token_provider=Tokens(issuer)).close()
        except KafkaError:
            assert not good
        else:
            assert good


@case
def tools_get_tokens_from_their_issuer(cluster: Cluster) -> None:
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), TokenEndpoint) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        for secret, good in (("app-secret", True), ("guess", False)):
            login = write_properties(
                cluster, "bearer", "oauthbearer.OAuthBearerLoginModule",
                f'clientId="app" clientSecret="{secret}" scope="read write"',
                sasl_mechanism="OAUTHBEARER",
                sasl_oauthbearer_token_endpoint_url=f"http://127.0.0.1:{server.server_port}/token")
            done = tool(cluster, login, "craft", "topic", "list", "--timeout", "2")
            assert (done.returncode == 0) == good, done.stderr
            assert good or "no token for the login" in done.stderr, done.stderr
            assert secret not in done.stderr
        server.shutdown()


@case
def an_issuer_may_have_a_private_authority(secured: Cluster) -> None:
    """The options of the login module name its truststore; id and secret are settings."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(f"{secured.secure}/node.pem")
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), PrivateIssuer) as server:
        server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        url = f"https://127.0.0.1:{server.server_port}"
        trust = f'ssl.truststore.location="{secured.secure}/ca.pem"'
        client = {"sasl.oauthbearer.token.endpoint.url": url + "/token",
                  "sasl.oauthbearer.client.credentials.client.id": "app",
                  "sasl.oauthbearer.client.credentials.client.secret": "app-secret",
                  "sasl.oauthbearer.scope": "read write"}
        cluster = Cluster("private-issuer", controllers=1, brokers=1, overrides=[
            *OVERRIDES[1:], f"sasl.oauthbearer.jwks.endpoint.url={url}/keys",
            *(f"{name}={value}" for name, value in client.items()),
            "listener.security.protocol.map=CONTROLLER:SASL_PLAINTEXT,PLAINTEXT:PLAINTEXT",
            "sasl.enabled.mechanisms=OAUTHBEARER", "sasl.mechanism.controller.protocol=OAUTHBEARER",
            "listener.name.controller.oauthbearer.sasl.jaas.config="
            f"{MODULES}.oauthbearer.OAuthBearerLoginModule required {trust};"])
        cluster.start()
        for options, status in (("", 1), (trust, 0)):
            login = write_properties(cluster, "bearer", "oauthbearer.OAuthBearerLoginModule",
                                     options, sasl_mechanism="OAUTHBEARER", **client)
            done = cluster.craft("quorum", "status", "--bootstrap-controller",
                                 cluster.address("controller-1"), "--command-config", login,
                                 "--timeout", "2" if status else "20", timeout=30)
            assert done[0] == status, done
        cluster.end()
        assert all("app-secret" not in cluster.log_text(node) for node in cluster.nodes)
        server.shutdown()


@case
def nodes_log_in_with_tokens(_: Cluster) -> None:
    cluster = Cluster("bearers", controllers=1, brokers=1, overrides=[
        *OVERRIDES, "listener.security.protocol.map=CONTROLLER:SASL_PLAINTEXT,PLAINTEXT:PLAINTEXT",
        "listener.name.controller.sasl.enabled.mechanisms=OAUTHBEARER",
        "listener.name.controller.oauthbearer.sasl.jaas.config="
        f"{MODULES}.oauthbearer.OAuthBearerLoginModule required;",
        "sasl.mechanism.controller.protocol=OAUTHBEARER",
        f"sasl.oauthbearer.token.endpoint.url=file:{KEYS}.token"])
    with open(KEYS + ".token", "w") as file:
        file.write(Tokens(ISSUER, lifetime_s=600).token() + "\n")
    cluster.start()
    cluster.end()


@case
def wrong_passwords_are_refused(cluster: Cluster) -> None:
    for mechanism in MECHANISMS:
        told: list[KafkaProblem] = []
        login: dict[str, Any] = {**as_user(cluster, mechanism, "wrong"), "error_cb": told.append}
        client = AdminClient(login)
        wait_for(lambda: client.poll(0.1) or told, 20, mechanism)
        assert told[0].code() == KafkaProblem._AUTHENTICATION, told


@case
def kafkas_tool_changes_users(cluster: Cluster) -> None:
    entity = ["--entity-type", "users", "--entity-name", "bob"]
    run(cluster, "kafka-configs.sh", "--alter", *entity,
        "--add-config", "SCRAM-SHA-512=[iterations=8192,password=secret-2]")
    assert ("SCRAM credential configs for user-principal 'bob' are SCRAM-SHA-512=iterations=8192"
            in run(cluster, "kafka-configs.sh", "--describe", *entity))
    run(cluster, "kafka-configs.sh", "--alter", *entity, "--delete-config", "SCRAM-SHA-512")
    assert "bob" not in run(cluster, "craft", "user", "list")


@case
def a_token_stands_for_its_owner_until_it_ends(cluster: Cluster) -> None:
    scram = "scram.ScramLoginModule"
    alice = write_properties(cluster, "alice", scram, 'username="alice" password="secret-1"',
                             sasl_mechanism="SCRAM-SHA-256")
    made = tool(cluster, alice, "craft", "token", "create", "--lifetime", "3600", "--format",
                "json")
    assert made.returncode == 0, made.stderr
    token = json.loads(made.stdout)
    assert token["owner"] == "User:alice"
    by_token = write_properties(
        cluster, "token", scram,
        f'username="{token["id"]}" password="{token["password"]}" tokenauth="true"',
        sasl_mechanism="SCRAM-SHA-512")

    def gets_in() -> bool:
        return tool(cluster, by_token, "craft", "topic", "list", "--timeout", "2").returncode == 0
    wait_for(gets_in, 20, "who has the token gets in")
    for words in (["list"], ["create"]):  # but gets no other one by it
        refused = tool(cluster, by_token, "craft", "token", *words)
        assert "not allowed" in refused.stderr, refused.stderr
    shown = tool(cluster, alice, "kafka-delegation-tokens.sh", "--describe").stdout.split("\n")
    assert shown[:2] == ["Calling describe token operation for current user.",
                         "Total number of tokens : 1"], shown
    assert shown[2].split() == ["TOKENID", "HMAC", "OWNER", "REQUESTER", "RENEWERS", "ISSUEDATE",
                                "EXPIRYDATE", "MAXDATE"]
    assert shown[4].split()[:4] == [token["id"], token["password"], "User:alice", "User:alice"]
    renewed = tool(cluster, alice, "kafka-delegation-tokens.sh", "--renew", "--hmac",
                   token["password"], "--renew-time-period", "-1")
    assert "Completed renew operation. New expiry date : 20" in renewed.stdout, renewed.stderr
    assert tool(cluster, alice, "craft", "token", "renew", token["id"]).returncode == 0
    assert tool(cluster, alice, "craft", "token", "expire", token["id"]).returncode == 0
    wait_for(lambda: not gets_in(), 20, "nobody gets in with it")


@case
def passwords_are_in_no_log_and_no_dump(cluster: Cluster) -> None:
    log = os.path.join(cluster.dir, "controller-1", "__cluster_metadata-0",
                       "00000000000000000000.log")
    dump = subprocess.run([f"{BIN}/kafka-dump-log.sh", "--cluster-metadata-decoder", "--files",
                           log], capture_output=True, text=True, timeout=30).stdout
    assert "USER_SCRAM_CREDENTIAL_RECORD" in dump
    for text in (dump, *(cluster.log_text(node) for node in cluster.nodes)):
        assert "secret-1" not in text and "secret-2" not in text
