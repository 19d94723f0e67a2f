#!/usr/bin/python3
"""PLAIN passwords that are checked against a real LDAP server."""
from __future__ import annotations

import base64
import json
import os
import select
import shutil
import signal
import socket
import ssl
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from http import HTTPStatus
from pathlib import Path
from unittest.mock import patch

from confluent_kafka.admin import AdminClient
from console_client import Browser, craft, with_pages
from guarded import Guarded, password_of
from lib import DIR, Error, case, free_port, main, metric, wait_for
from old_site import STORE_PASSWORD, make_stores
from slapd import Slapd, export_groups
from wire import Connection

ACCEPTED, REFUSED, CLOSED = 0, Error.SASL_AUTHENTICATION_FAILED, -1
URLS = "listener.name.client.craft.sasl.ldap.urls"
PENDING_MAX = 256
BROKER = 4


@contextmanager
def site(name: str) -> Iterator[tuple[Guarded, Slapd]]:
    """alice and bob are in the listener's JAAS configuration, and node is a super user."""
    with Slapd(f"{DIR}/{name}-slapd", ["reports", "billing", "audit", "node"]) as slapd:
        with with_pages(name, "http", **slapd.settings()) as node:
            yield node, slapd
        assert "-password" not in node.log(since_start=False)


def begin(port: int, user: str, password: str | None = None) -> Connection:
    connection = Connection("127.0.0.1", port, 60)
    connection.call("SaslHandshake", 1, Mechanism="PLAIN")
    token = f"\0{user}\0{password_of(user) if password is None else password}"
    connection.send("SaslAuthenticate", 2, AuthBytes=token.encode())
    return connection


def result(connection: Connection) -> int:
    with connection:
        try:
            return int(connection.answer("SaslAuthenticate", 2)["ErrorCode"])
        except ConnectionError:
            return CLOSED


def authenticate(node: Guarded, user: str, password: str | None = None) -> int:
    return result(begin(node.port, user, password))


def failures(node: Guarded, listener: str = "CLIENT") -> tuple[float, ...]:
    """The refused authentications, and those that LDAP has not decided."""
    return tuple(metric(node, name, listener=listener) for name in (
        "kafka_server_socket_server_metrics_failed_authentication_total",
        "craft_ldap_unavailable_total"))


def alter(node: Guarded, name: str, value: str) -> int:
    return int(node.broker("admin").call("IncrementalAlterConfigs", 1, Resources=[
        {"ResourceType": BROKER, "ResourceName": "1",
         "Configs": [{"Name": name, "Value": value}]}])["Responses"][0]["ErrorCode"])


@case
def only_one_spelling_of_an_ordinary_user_reaches_the_directory() -> None:
    with site("names") as (node, slapd):
        for name in "REPORTS", " reports ", "reports,o=site", "\\72eports", "ｒeports", "r" * 257:
            assert authenticate(node, name, password_of("reports")) == REFUSED, name
        for name, password in ("reports", ""), ("reports", "x" * 1025), ("alice", "wrong"):
            assert authenticate(node, name, password) == REFUSED, name
        assert authenticate(node, "node") == REFUSED
        for port in node.nodes_port, node.controller_port:
            assert result(begin(port, "reports")) == REFUSED
        assert authenticate(node, "alice") == ACCEPTED and slapd.binds() == 0

        for topic in "sales", "secret":
            node.create_topic(topic)
        node.allow("reports", ("READ", "TOPIC", "sales"))
        client = AdminClient({
            "bootstrap.servers": f"127.0.0.1:{node.port}", "security.protocol": "sasl_plaintext",
            "sasl.mechanism": "PLAIN", "sasl.username": "reports",
            "sasl.password": password_of("reports")})
        assert list(client.list_topics(timeout=30).topics) == ["sales"]
        del client
        assert authenticate(node, "unknown") == REFUSED
        assert authenticate(node, "billing", password_of("reports")) == REFUSED


@case
def a_fleet_shares_one_bind_also_across_a_change_of_settings() -> None:
    with site("fleet") as (node, slapd):
        for password, expected in (None, ACCEPTED), ("old", REFUSED), (None, ACCEPTED):
            fleet = [begin(node.port, "reports", password) for _ in range(20)]
            assert set(map(result, fleet)) == {expected}
        assert alter(node, URLS, slapd.misnamed_url) != 0
        name = "listener.name.client.plain.sasl.jaas.config"
        assert alter(node, name, node.settings[name].replace(";", ' user_reports="old";')) == 0
        wait_for(lambda: authenticate(node, "reports", "old") == ACCEPTED, 30, "the local user")
        assert authenticate(node, "reports") == REFUSED and slapd.binds() == 2
        assert authenticate(node, "billing") == ACCEPTED


@case
def a_directory_that_hangs_or_is_down_delays_nobody_else() -> None:
    with site("outage") as (node, slapd), ThreadPoolExecutor(8) as pool:
        node.restart(slapd.settings(*[slapd.url] * 20))  # so that a bind outlasts the test
        assert authenticate(node, "reports") == ACCEPTED
        slapd.process.send_signal(signal.SIGSTOP)
        os.waitpid(slapd.process.pid, os.WUNTRACED)  # until then its threads still serve binds
        begin(node.port, "billing").socket.close()
        browsers = [pool.submit(Browser(node).log_in, "billing") for _ in range(8)]
        waiting = [begin(node.port, f"user-{number}") for number in range(PENDING_MAX + 1)]
        node.wait_for_line("too many binds are pending")
        assert authenticate(node, "alice") == authenticate(node, "reports") == ACCEPTED
        assert Browser(node).log_in("alice") == HTTPStatus.OK
        node.create_topic("meanwhile")
        assert not select.select([waiting[0].socket], [], [], 0)[0], "they waited for a timeout"
        slapd.kill()
        assert set(map(result, waiting)) == {CLOSED}
        assert {browser.result() for browser in browsers} == {HTTPStatus.SERVICE_UNAVAILABLE}

        node.restart({})
        assert authenticate(node, "billing") == CLOSED and failures(node) == (0, 1)
        assert f"LDAP is unavailable: {slapd.url}" in craft(node, "doctor", status=1)
        slapd.start()
        assert authenticate(node, "billing") == ACCEPTED and failures(node) == (0, 1)
        assert authenticate(node, "billing", "wrong") == REFUSED and failures(node) == (1, 1)
        assert "LDAP" not in craft(node, "doctor")


def authenticate_again(connection: Connection, user: str, password: str) -> int:
    """A node allows that once a second."""
    wait_for(lambda: not connection.call("SaslHandshake", 1, Mechanism="PLAIN")["ErrorCode"], 30,
             "another handshake")
    return int(connection.call("SaslAuthenticate", 2,
                               AuthBytes=f"\0{user}\0{password}".encode())["ErrorCode"])


@case
def a_session_lasts_an_hour_and_outlasts_an_outage() -> None:
    """Each re-authentication has another password, for which no result is cached."""
    def lifetime_ms(connection: Connection) -> int:
        return int(connection.answer("SaslAuthenticate", 2)["SessionLifetimeMs"])
    with site("sessions") as (node, slapd):
        refused, kept, renamed = sessions = [begin(node.port, "reports") for _ in range(3)]
        assert set(map(lifetime_ms, sessions)) == {3600 * 1000}
        assert lifetime_ms(begin(node.port, "alice")) == 0
        assert authenticate_again(refused, "reports", "disabled") == REFUSED
        assert not refused.socket.recv(1)
        slapd.process.send_signal(signal.SIGSTOP)
        os.waitpid(slapd.process.pid, os.WUNTRACED)
        assert authenticate_again(kept, "reports", "while it hangs") == ACCEPTED
        slapd.kill()
        assert authenticate_again(kept, "reports", "while it is down") == ACCEPTED
        assert kept.call("Metadata", 12, Topics=[])["Brokers"]
        assert authenticate_again(renamed, "billing", "while it is down") == REFUSED
        assert authenticate(node, "reports", "while it is down") == CLOSED
        slapd.start()
        node.restart({"connections.max.reauth.ms": 0})
        assert lifetime_ms(begin(node.port, "reports")) == 0


@case
def the_next_server_is_tried_and_then_preferred() -> None:
    with site("failover") as (node, slapd), socket.create_server(("127.0.0.1", 0)) as silent:
        hung = f"ldaps://127.0.0.1:{silent.getsockname()[1]}"  # in the handshake, then in the bind
        node.restart(slapd.settings(f"ldaps://127.0.0.1:{free_port()}", hung, hung, slapd.url))
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(f"{slapd.dir}/node.pem", f"{slapd.dir}/node.key")
        silent.settimeout(60)
        first = begin(node.port, "reports")
        with silent.accept()[0], context.wrap_socket(silent.accept()[0], server_side=True):
            assert result(first) == authenticate(node, "billing") == ACCEPTED
        assert not select.select([silent], [], [], 0)[0]

        slapd.kill()
        last = begin(node.port, "audit")
        with silent.accept()[0]:  # the node stops during a bind
            node.terminate()
            assert result(last) == CLOSED
        node.reap(0)


@case
def no_password_goes_to_a_server_that_is_not_trusted() -> None:
    with site("trust") as (node, slapd), patch.dict(
            os.environ, LDAPTLS_REQCERT="never", LDAPTLS_CACERT=f"{slapd.dir}/ca.pem"):
        for name, value in ((URLS, slapd.misnamed_url),
                            ("craft.sasl.ldap.ca.file", f"{slapd.dir}/other.pem")):
            node.restart({**slapd.settings(), name: value})
            assert authenticate(node, "reports") == CLOSED and slapd.binds() == 0
            node.wait_for_line("the TLS handshake failed")
        node.stop()
        for name, value, text in (
                (URLS, slapd.url.replace("ldaps", "ldap"), "ldaps://HOST"),
                (URLS, f"{slapd.url}/o=site", "ldaps://HOST"), (URLS, "ldaps://", "ldaps://HOST"),
                ("craft.sasl.ldap.user.dn", "uid=%s,o=site", "{0} once"),
                ("craft.sasl.ldap.ca.file", "", "PEM"),
                ("craft.sasl.ldap.ca.file", f"{slapd.dir}/node.p12", "PEM"),
                ("craft.sasl.ldap.urls", slapd.url, "listener.name.LISTENER")):
            node.settings |= {**slapd.settings(), name: value}
            assert text in node.refuses(), (name, value)


@case
def the_console_admits_the_same_users_until_they_must_authenticate_again() -> None:
    with site("console") as (node, slapd):
        browser = Browser(node)
        craft(node, "user", "add", "carol", typed=password_of("carol") + "\n")
        wait_for(lambda: node.scram("carol", password_of("carol")), 30, "the user").socket.close()
        assert Browser(node).log_in("carol") == HTTPStatus.OK and slapd.binds() == 0
        assert browser.log_in("node") == browser.log_in("reports", "no") == HTTPStatus.UNAUTHORIZED
        assert browser.log_in("reports") == HTTPStatus.OK and browser.is_in()

        node.restart({"listener.name.client.plain.connections.max.reauth.ms": 1000})
        with begin(node.port, "reports") as connection:
            assert connection.answer("SaslAuthenticate", 2)["SessionLifetimeMs"] == 1000
            assert browser.log_in("reports") == HTTPStatus.OK
            wait_for(lambda: not browser.is_in(), 30, "the end of the session")
            connection.call("SaslHandshake", 1, Mechanism="PLAIN")
            connection.send("SaslAuthenticate", 2, AuthBytes=b"\0reports\0wrong")
            assert result(connection) == REFUSED


@case
def refused_handshakes_count_as_failed_authentications() -> None:
    make_stores(stores := f"{DIR}/stores")
    node, port = with_pages("handshakes"), free_port()
    node.settings["listeners"] += f",MUTUAL://127.0.0.1:{port}"
    node.settings["listener.security.protocol.map"] += ",MUTUAL:SSL"
    node.settings |= {"ssl.keystore.location": f"{stores}/node.p12", "ssl.keystore.type": "PKCS12",
                      "ssl.keystore.password": STORE_PASSWORD, "ssl.client.auth": "required",
                      "ssl.truststore.location": f"{stores}/ca.pem", "ssl.truststore.type": "PEM"}
    with node:
        socket.create_connection(("127.0.0.1", port)).close()  # as a load balancer's probe does
        for name in "node", "other":
            context = ssl.create_default_context(cafile=f"{stores}/ca.pem")
            context.load_cert_chain(f"{stores}/{name}.pem", f"{stores}/{name}.key")
            with suppress(OSError), context.wrap_socket(
                    socket.create_connection(("127.0.0.1", port), 60),
                    server_hostname="127.0.0.1") as connection:
                connection.sendall(b"\xff" * 8)  # a bad request is no failed authentication
                connection.recv(1)
        node.wait_for_line("certificate is refused")
        wait_for(lambda: failures(node, "MUTUAL")[0], 30, "the count")
        assert failures(node, "MUTUAL") == (1, 0)


@case
def the_manuals_script_exports_all_groups_or_leaves_the_file() -> None:
    def group(name: str, *members: str) -> str:
        lines = [("dn", f"cn={name},o=site"), ("cn", name), ("objectClass", "groupOfNames"),
                 *(("member", f"{member},o=site") for member in members)]
        return "".join(f"{key}:: {base64.b64encode(value.encode()).decode()}\n"
                       for key, value in lines)
    long_name = "Süd " + "x" * 80
    entries = [group(long_name, "UID=JDoe", "cn=inner"), group("gone", "uid=deleted"),
               group("inner", "uid=reports", f"cn={long_name}"),
               *(group(f"team-{number}", "uid=reports") for number in range(500))]
    slapd = Slapd(f"{DIR}/export", ["reports", "JDoe"], entries)
    shutil.copy(f"{slapd.dir}/ca.pem", f"{slapd.dir}/ldap-ca.pem")
    exported = Path(slapd.dir, "groups.json")

    def export(password: str = password_of("reports"), people: str = "o=site") -> str:
        run = export_groups(slapd.dir, password, URL=slapd.url, READER="uid=reports,o=site",
                            PEOPLE=people, GROUPS="o=site")
        assert (run.returncode == 0) == exported.exists(), run.stderr
        return run.stderr
    assert "Can't contact" in export()
    with slapd:
        assert "Size limit exceeded" in export()
    with open(slapd.config, "a", encoding="utf-8") as config:
        config.write("sizelimit size.prtotal=unlimited\n")
    with slapd:
        assert "Invalid credentials" in export("wrong")
        assert "no group has a member" in export(people="cn=gone,o=site")
        assert export() == ""
    both = ["User:jdoe", "User:reports"]
    assert json.loads(exported.read_text()) == {
        long_name: both, "inner": both, "gone": [],
        **{f"team-{number}": ["User:reports"] for number in range(500)}}


main(own_clusters=True)
