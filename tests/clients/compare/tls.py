"""Certificates, stores, cipher suites and host names. The files are those of stores.sh, and the
outcome of a case is the principal that the client gets."""
from __future__ import annotations

import contextlib
import json
import re
import ssl
import subprocess
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from compare.node import SKIPPED, STORES, Compared, Results, store, verdict
from kafka_site import properties
from lib import BIN, REFUSALS, ROOT, Error, wait_for
from old_site import write
from wire import Connection

REFUSED = "refused"
# The clients. OWN is Java for Kafka and the command line for craft, which connect as nodes do.
OPENSSL, JAVA, OWN = "OpenSSL", "Java", "own tool"


@dataclass(frozen=True)
class Listener:
    key: str = "node.pem"
    trust: str = "trusted.crt"
    setting: str = ""  # NAME=VALUE
    host: str = "localhost"


@dataclass(frozen=True)
class Case:
    listener: Listener = Listener()
    key: str = "alice.pem"
    client: str = OPENSSL
    suites: str = ""  # of TLS 1.2, as OpenSSL names them


CERTIFICATES = """of-ca ec ed25519 rsa-pss rsa-1024 sha1 expired subject-of-ca server-only any-usage
    long-subject rare-attributes no-subject pinned pinned-expired pinned-issued pinned-server-only
    of-other-ca of-expired-ca of-renewed-ca of-sha1-ca of-no-signing-ca of-server-ca of-keytool-ca
    of-intermediate of-server-intermediate of-trusted-intermediate of-leaf-intermediate""".split()
KEYSTORES = """node.jks node.jceks node.p12 legacy.p12 no-mac.p12 manual.p12 two-names.jks
    two-names.p12 ec.pem ed25519.p12 rsa-pss.p12 rsa-1024.pem sha1.pem""".split()
SUITES = "ECDHE-RSA-AES128-GCM-SHA256", "ECDHE-RSA-AES128-SHA", "AES128-SHA"
HOSTS = """d.kafka.test d.kafka.test. D.Kafka.Test a.wild.test a.b.wild.test kafka-0.kafka-headless
    kafka-1.corp.test 127.0.0.1""".split()
DHE = "TLS_DHE_RSA_WITH_AES_256_GCM_SHA384"
ONLY_DHE = "tls listener with only DHE"
REQUESTED = Listener(setting="ssl.client.auth=requested")

CASES = {f"tls {name}": case for name, case in {
    **{f"certificate {name}": Case(key=f"{name}.pem") for name in CERTIFICATES},
    **{f"twin CAs, certificate {name}": Case(Listener(trust="twins.crt"), f"{name}.pem")
       for name in ("of-ca", "of-twin-ca", "of-untrusted-twin-ca")},
    **{f"optional certificate of-other-ca, by {client}":
       Case(REQUESTED, "of-other-ca.pem", client) for client in (OPENSSL, JAVA, OWN)},
    **{f"keystore {file}, by {client}": Case(key=file, client=client)
       for file in ("manual.p12", "two-issuers.p12", "two-names.jks", "two-names.p12")
       for client in (JAVA, OWN)},

    **{f"listener's keystore {file}": Case(Listener(file)) for file in KEYSTORES},
    **{f"listener's keystore {file}, {suites}": Case(Listener(file), suites=suites)
       for file in ("two-algorithms.jks", "two-algorithms.p12") for suites in ("aRSA", "aECDSA")},
    "listener's keystore encrypted.pem":
        Case(Listener("encrypted.pem", setting="ssl.key.password=changeit")),
    "listener's keystore key-password.jks":
        Case(Listener("key-password.jks", setting="ssl.key.password=of-the-key")),
    "listener's keystore node.p12 as JKS":
        Case(Listener("node.p12", setting="ssl.keystore.type=JKS")),
    **{f"listener's truststore {file}": Case(Listener(trust=file))
       for file in ("ca.jks", "ca.p12", "ca.jceks", "manual.p12", "alice.jks", "alice.p12")},

    **{f"suite {suite}": Case(suites=suite) for suite in SUITES},

    **{f"host {host}": Case(Listener("names.pem", host=host), client=OWN) for host in HOSTS},
    **{f"host {host} in {name}": Case(Listener(f"{name}.pem", host=host), client=OWN)
       for host, name in (("d.kafka.test", "common-name"),
                          ("a.wild.test", "common-name-wildcard"))},
}.items()} | {ONLY_DHE: Case(Listener(setting=f"ssl.cipher.suites={DHE}"), suites="kDHE")}
NAMES = {listener: f"TLS{number}" for number, listener in
         enumerate(dict.fromkeys(case.listener for case in CASES.values()))}


def listeners(chosen: list[str]) -> list[Listener]:
    return list(dict.fromkeys(CASES[name].listener for name in chosen))


def listen(node: Compared, listener: Listener) -> None:
    settings = {**store("key", listener.key), **store("trust", listener.trust),
                "ssl.client.auth": "required"}
    if listener.setting:
        name, value = listener.setting.split("=")
        settings[name] = value
    node.listen(NAMES[listener], "SSL", settings, listener.host)


# ---- the clients ----

def by_openssl(node: Compared, case: Case) -> str:
    """It sends its certificate whatever the server asks for, and also reports the server's."""
    context = ssl.create_default_context(cafile=f"{STORES}/ca.crt")
    context.set_ciphers(f"{case.suites or 'DEFAULT'}:@SECLEVEL=0")
    if case.suites:
        context.maximum_version = ssl.TLSVersion.TLSv1_2
    context.load_cert_chain(f"{STORES}/{case.key}")
    with Connection("127.0.0.1", node.ports[NAMES[case.listener]]) as connection:
        try:
            connection.socket = context.wrap_socket(connection.socket, server_hostname="localhost")
            token = connection.call("CreateDelegationToken", 1, MaxLifetimeMs=-1)
        except (ssl.SSLError, ConnectionError):
            return REFUSED
        certificate: Any = connection.socket.getpeercert()
    [[(_, server)]] = certificate["subject"]
    assert token["ErrorCode"] in (Error.NONE, Error.DELEGATION_TOKEN_REQUEST_NOT_ALLOWED), token
    return f"{token['PrincipalName']} at {server}"


def client_file(node: Compared, case: Case) -> str:
    return write(f"{node.dir}/client-{list(CASES.values()).index(case)}.properties", properties({
        "bootstrap.servers": address(node, case), "security.protocol": "SSL",
        **store("key", case.key), **store("trust", "ca.crt")}))


def address(node: Compared, case: Case) -> str:
    return f"{case.listener.host}:{node.ports[NAMES[case.listener]]}"


def by_craft(node: Compared, case: Case) -> str:
    run = subprocess.run([f"{BIN}/craft", "token", "create", "--format", "json", "--timeout", "10",
                          "--bootstrap-server", address(node, case), "--command-config",
                          client_file(node, case)], capture_output=True, text=True, timeout=60)
    if run.returncode == 0:
        return str(json.loads(run.stdout)["owner"]).removeprefix("User:")
    assert run.returncode in REFUSALS, run.stderr
    return "ANONYMOUS" if "not allowed" in run.stderr else REFUSED


def outcomes(nodes: dict[Listener, Compared], chosen: list[str], java: list[str]) -> dict[str, str]:
    found, files = {}, {}
    for name in chosen:
        case = CASES[name]
        node = nodes[case.listener]
        if not node.runs():
            found[name] = "does not start"
        elif case.client == OPENSSL:
            found[name] = by_openssl(node, case)
        elif case.client == OWN and not node.kafka:
            found[name] = by_craft(node, case)
        else:
            files[name] = client_file(node, case)
    run = subprocess.run([*java, *files.values()], capture_output=True, text=True, timeout=600)
    assert run.returncode == 0, run.stderr
    return found | dict(zip(files, run.stdout.splitlines(), strict=True))


# ---- the servers ----

class Refusing(Compared):
    """craft gets a node for each listener, because it does not start if it refuses a store."""

    def start(self) -> None:
        self.launch()
        wait_for(lambda: not self.runs() or self.serves(), 240, "the start or the exit")
        if not self.runs():
            assert "ssl." in self.exits(*REFUSALS), self.log()


def has_dhe() -> bool:
    return subprocess.run(["openssl", "ciphers", "-s", "-tls1_2", "kDHE"],
                          capture_output=True).stdout.startswith(b"DHE")


def passes_preparations(case: Case) -> bool:
    """Runs the command with which the manual checks a client's certificate before a migration."""
    page = Path(ROOT, "docs/migration/migrate-prepare.md").read_text(encoding="utf-8")
    [command] = re.findall(r"`(openssl verify [^`]*)`", page)
    words = command.replace("TRUSTED.pem", case.listener.trust).replace("CLIENT.pem", case.key)
    return subprocess.run(words.split(), cwd=STORES, capture_output=True).returncode == 0


def compare(kafka: Compared, java: list[str], chosen: list[str]) -> Results:
    """`kafka` has the listeners of the chosen cases, and `java` runs Principal.java."""
    if ONLY_DHE in chosen and not has_dhe():
        chosen = [name for name in chosen if name != ONLY_DHE]
        yield ONLY_DHE, SKIPPED + "this OpenSSL has no DHE suites"
    if not chosen:
        return
    theirs = outcomes(dict.fromkeys(NAMES, kafka), chosen, java)
    with contextlib.ExitStack() as stack:
        nodes: dict[Listener, Compared] = {}
        for listener in listeners(chosen):
            nodes[listener] = Refusing(f"craft-{NAMES[listener]}")
            listen(nodes[listener], listener)
            stack.enter_context(nodes[listener])
        ours = outcomes(nodes, chosen, java)
    for name in chosen:
        if name.startswith("tls certificate"):
            assert passes_preparations(CASES[name]) == (ours[name] != REFUSED), name
        yield name, verdict(theirs[name], ours[name], theirs[name] != REFUSED)
