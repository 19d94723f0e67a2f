#!/usr/bin/python3
"""craft migrate reads and writes a ZooKeeper with DIGEST-MD5, Kerberos and TLS, by the files that
the brokers have."""
from __future__ import annotations

import contextlib
import os
import socket
from collections.abc import Iterator

import kdc
from certificates import plain_certificate
from cli_lib import FAILED, craft
from lib import DIR, case, enter_own_network, free_port_base, main, wait_for
from old_site import (CONTROLLERS, DIGEST_MODULE, STORE_PASSWORD, Site, make_stores, with_passwords,
                      with_sasl, write)
from relay import ByteRelay


def plan(site: Site, *words: str, lines: str = "", status: int = 0) -> str:
    """With more lines in the broker's file."""
    with open(site.old_settings(1), encoding="utf-8") as file:
        broker = write(f"{site.dir}/changed.properties", file.read() + lines)
    out, err = craft("migrate", "plan", "--broker", broker, "--state", site.state(1), *words,
                     status=status)
    assert "sécret" not in out + err and STORE_PASSWORD not in out + err
    return str(out + err)


@contextlib.contextmanager
def kafka_opts(text: str) -> Iterator[None]:
    os.environ["KAFKA_OPTS"] = text
    try:
        yield
    finally:
        del os.environ["KAFKA_OPTS"]


def there_and_back(site: Site, *words: str) -> None:
    first = CONTROLLERS[0]
    site.migrate(first, "copy", "--controller", site.settings(first), *words)
    assert site.znode("/controller") is not None
    assert "0 differences" in site.migrate(first, "verify")
    site.migrate(first, "rollback")
    assert site.znode("/controller") is None


def passwords(site: Site) -> None:
    assert "/config/brokers: its ACL denies access" in plan(site, status=FAILED)
    assert "1  topics" in plan(site, "--jaas", site.jaas)
    plan(site, "--zookeeper-login", write(f"{site.dir}/login", "test:test\n"))
    with kafka_opts(f"-Xmx1g -Djava.security.auth.login.config={site.jaas}"):
        plan(site)
    with kafka_opts(f"-Djava.security.auth.login.config={site.jaas} -Dzookeeper.sasl.client=false"):
        assert "denies access" in plan(site, status=FAILED)
    for options, cause in (('username="kafka" password="wrong"', "refuses the credentials"),
                           ('username="kafka"', "neither Krb5LoginModule nor")):
        jaas = write(f"{site.dir}/other.conf", f"Client {{ {DIGEST_MODULE} {options}; }};")
        assert cause in plan(site, "--jaas", jaas, status=FAILED)


def lost_connections(site: Site, port: int) -> None:
    """The first server of the list is down; the second one keeps no connection for long."""
    with socket.socket() as down, ByteRelay(port, 800).listener as listener:
        down.bind(("127.0.0.1", 0))
        servers = ", ".join(f"127.0.0.1:{one.getsockname()[1]}" for one in (down, listener))
        assert plan(site, "--jaas", site.jaas, "--timeout", "60", "--zookeeper",
                    servers + site.root) == plan(site, "--jaas", site.jaas)


def expired_authority(site: Site) -> None:
    expired = plain_certificate(f"{site.dir}/expired.pem", "gone", None, "-days", "-1")
    valid = plain_certificate(f"{site.dir}/valid.pem", "valid")
    for trusted, auth, notes in ((expired, "required", 1), (expired, "none", 0),
                                 (valid, "required", 0)):
        said = plan(site, "--jaas", site.jaas, lines=(
            "listener.security.protocol.map=PLAINTEXT:SSL\ninter.broker.listener.name=PLAINTEXT\n"
            f"ssl.keystore.location={valid}\nssl.truststore.location={trusted}\n"
            f"ssl.client.auth={auth}\n"))
        assert " ".join(said.split()).count("trusts the expired certificate") == notes, said


def tls(site: Site, stores: str, port: int) -> None:
    good = (f"zookeeper.connect=127.0.0.1:{port}{site.root}\nzookeeper.ssl.client.enable=true\n"
            f"zookeeper.ssl.truststore.location={stores}/ca.pem\n"
            f"zookeeper.ssl.keystore.location={stores}/node.p12\n"
            f"zookeeper.ssl.keystore.password={STORE_PASSWORD}\n")
    jaas = "--jaas", site.jaas
    wait_for(lambda: socket.create_connection(("127.0.0.1", port), 5), 60, "the TLS port").close()
    plan(site, *jaas, "--timeout", "60", lines=good)
    plan(site, *jaas, "--zookeeper", site.connect, lines=good)  # another address is a plain port
    by_name = f"zookeeper.connect=localhost:{port}{site.root}\n"
    plan(site, *jaas, lines=good + by_name + "zookeeper.ssl.endpoint.identification.algorithm=\n")
    for lines, cause in ((f"zookeeper.ssl.truststore.location={stores}/other.pem\n", "with TLS"),
                         (by_name, "with TLS"),
                         ("zookeeper.ssl.keystore.password=wrong\n", "password"),
                         ("zookeeper.ssl.crl.enable=true\n", "revoked")):
        said = plan(site, *jaas, "--timeout", "1", lines=good + lines, status=FAILED)
        assert cause in said, said
    there_and_back(site, *jaas, "--zookeeper-config", write(f"{site.dir}/tls.properties", good))


@case
def digest_md5_and_tls() -> None:
    stores, port = os.path.join(DIR, "stores"), free_port_base(1, 1) + 1
    make_stores(stores)
    with with_passwords(
            os.path.join(DIR, "passwords"), f"secureClientPort={port}",
            "secureClientPortAddress=127.0.0.1",
            "serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory",
            f"ssl.keyStore.location={stores}/node.p12", f"ssl.keyStore.password={STORE_PASSWORD}",
            f"ssl.trustStore.location={stores}/ca.pem") as server, Site("md5", server) as site:
        passwords(site)
        expired_authority(site)
        lost_connections(site, server.port)
        tls(site, stores, port)


def controller_needs_no_kafka_opts(site: Site, krb5: str, entry: str) -> None:
    """Its unit has none, so `plan` must write them into its file."""
    jaas, node = write(f"{site.dir}/named.conf", f"Named {{ {entry}; }};"), CONTROLLERS[0]
    with kafka_opts(f"-Djava.security.krb5.conf={krb5} -Dzookeeper.sasl.clientconfig=Named "
                    "-Djava.net.preferIPv4Stack=true"):
        plan(site, "--rolling", "--jaas", jaas, "--write", f"{site.dir}/new",
             "--controllers", site.address(node), "--controller-dir", site.dir,
             lines="inter.broker.protocol.version=2.1\n")
    os.replace(f"{site.dir}/new/controller-{node}.properties", site.settings(node))
    with open(site.settings(node), encoding="utf-8") as file:
        assert "preferIPv4Stack" in file.read()
    site.nodes[node].start()
    site.nodes[node].wait_for_line("caught up")


@case
def kerberos() -> None:
    service, broker = f"zookeeper/127.0.0.1@{kdc.REALM}", f"kafka/broker@{kdc.REALM}"
    centre = kdc.start({service: "zookeeper", broker: "kafka", f"eve@{kdc.REALM}": "eve"})
    try:
        def entry(keytab: str, principal: str) -> str:
            return f"{kdc.MODULE} {kdc.KEYS % (keytab, principal)}"
        jaas = write(f"{DIR}/kerberos.jaas",
                     f"Server {{ {entry('zookeeper', service)} isInitiator=false; }};")
        krb5 = kdc.ENV["KRB5_CONFIG"]
        with with_sasl(os.path.join(DIR, "with-kerberos"), jaas,
                       "kerberos.removeHostFromPrincipal=true",
                       "kerberos.removeRealmFromPrincipal=true", krb5=krb5) as server:
            with Site("gssapi", server) as site, kafka_opts(f"-Djava.security.krb5.conf={krb5}"):
                for client, cause in ((entry("eve", f"eve@{kdc.REALM}"), "denies access"),
                                      (entry("eve", broker), "no Kerberos ticket")):
                    write(site.jaas, f"Client {{ {client}; }};")
                    said = plan(site, "--jaas", site.jaas, status=FAILED)
                    assert cause in said, said
                write(site.jaas, f"Client {{ {entry('kafka', broker)} serviceName=kafka; }};")
                there_and_back(site, "--jaas", site.jaas, "--zookeeper", site.connect)
            with Site("rolling", server) as site:
                controller_needs_no_kafka_opts(site, krb5, entry("kafka", broker))
    finally:
        centre.terminate()
        centre.wait(30)


enter_own_network()
main(own_clusters=True)
