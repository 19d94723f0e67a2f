#!/usr/bin/python3
"""Requests to an OAuth issuer: proxies, addresses, statuses and TLS settings. libcurl itself
resolves every name below `localhost` to 127.0.0.1 and ::1."""
from __future__ import annotations

import base64
import functools
import http.server
import json
import os
import shutil
import socket
import ssl
import subprocess
import threading
from pathlib import Path

import console_client
from cli_lib import craft
from guarded import MODULES, Guarded
from issuer import ISSUER, KEYS, TRUSTED, Tokens, make_keys, openssl
from lib import BIN, DIR, Skip, case, free_port, main, wait_for
from registry import Proxy

MODULE = f"{MODULES}.oauthbearer.OAuthBearerLoginModule required"


class Handler(http.server.BaseHTTPRequestHandler):
    server: Issuer

    def do_POST(self) -> None:  # noqa: N802
        self.rfile.read(int(self.headers["Content-Length"]))
        self.send_response(self.server.status if self.headers["Accept"] == "application/json"
                           else 406)
        self.end_headers()
        self.wfile.write(json.dumps(self.server.body).encode())

    def do_GET(self) -> None:  # noqa: N802
        self.send_response(302)
        self.send_header("Location", self.server.location)
        self.end_headers()

    def log_message(self, format: str, *args: object) -> None:
        pass


class Issuer(http.server.ThreadingHTTPServer):
    def __init__(self, host: str = "127.0.0.1", tls: ssl.SSLContext | None = None,
                 port: int = 0) -> None:
        self.address_family = socket.AF_INET6 if ":" in host else socket.AF_INET
        super().__init__((host, port), Handler)
        self.status, self.location = 200, "/"
        self.body = {"access_token": Tokens(ISSUER, 3600).token()}
        self.scheme = "https" if tls else "http"
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def url(self, host: str = "127.0.0.1") -> str:
        return f"{self.scheme}://{host}:{self.server_port}/token"


@functools.cache
def authority(name: str = "ours") -> str:
    path = os.path.join(DIR, name)
    shutil.rmtree(path, ignore_errors=True)
    craft("secure", "init", path, "--node", "issuer=127.0.0.1,::1")
    return path


def trust(name: str = "ours") -> str:
    return f'ssl.truststore.location="{authority(name)}/ca.pem"'


def server_tls() -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(f"{authority()}/issuer.pem")
    context.load_verify_locations(f"{authority()}/ca.pem")
    return context


def broker(name: str) -> Guarded:
    return Guarded(name, settings={
        **TRUSTED, "listener.name.client.sasl.enabled.mechanisms": "PLAIN,OAUTHBEARER",
        "listener.name.client.oauthbearer.sasl.jaas.config": f"{MODULE} {trust()};"})


def jaas(options: str) -> str:
    return f'{MODULE} clientId="app" clientSecret="s" {options};'


def authenticate(node: Guarded, url: str, options: str = "", **environment: str) -> None:
    """A tool gets a token from this URL, and the node accepts it."""
    path = Path(DIR, "client.properties")
    path.write_text("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\n"
                    f"sasl.oauthbearer.token.endpoint.url={url}\nsasl.jaas.config={jaas(options)}")
    subprocess.run([f"{BIN}/craft", "topic", "list", "--command-config", path, "--timeout", "60",
                    "--bootstrap-server", f"127.0.0.1:{node.port}"], env=os.environ | environment,
                   stdout=subprocess.DEVNULL, check=True, timeout=120)


def failure(node: Guarded, url: str, options: str = "", **environment: str) -> str:
    """Why there is no token. A tool says that only at its timeout, and a broker at once."""
    client = Guarded("client", settings={
        "process.roles": "broker", "controller.quorum.voters": f"2@127.0.0.1:{node.port}",
        "sasl.mechanism.controller.protocol": "OAUTHBEARER",
        "sasl.oauthbearer.token.endpoint.url": url,
        "listener.name.controller.oauthbearer.sasl.jaas.config": jaas(options)})
    client.settings["listeners"] = client.settings["listeners"].rsplit(",", 1)[0]
    client.options["env"] = os.environ | environment
    shutil.rmtree(client.dir, ignore_errors=True)
    os.makedirs(client.dir)
    client.format()
    client.launch()
    client.wait_for_line("no token")
    client.stop()
    return client.log().split("no token", 1)[1].splitlines()[0]


def needs_ipv6() -> None:
    try:
        socket.create_server(("::1", 0), family=socket.AF_INET6).close()
    except OSError as error:
        raise Skip("no IPv6 on loopback") from error


@case
def no_proxy_takes_domains_and_networks() -> None:
    issuer, name = Issuer(), "issuer.corp.localhost"
    proxy = Proxy(issuer)
    with broker("no-proxy") as node:
        for host, no_proxy, is_proxied in [
                (name, ".corp.localhost", False), (name, "other, corp.localhost", False),
                (name, "*", False), ("127.0.0.1", "127.0.0.0/8", False),
                (name, "orp.localhost", True), ("127.0.0.1", "127.1.0.0/16", True)]:
            proxy.requests.clear()
            authenticate(node, issuer.url(host), HTTP_PROXY=proxy.url, no_proxy=no_proxy)
            assert bool(proxy.requests) == is_proxied, no_proxy


@case
def a_proxy_gets_its_password_and_no_message_shows_it() -> None:
    header = "Proxy-Authorization: Basic " + base64.b64encode(b"user:top@secret").decode()
    with broker("proxy") as node:
        for issuer in Issuer(), Issuer(tls=server_tls()):
            proxy, variable = Proxy(issuer), f"{issuer.scheme}_proxy"
            url = proxy.url.replace("//", "//user:top%40secret@")
            authenticate(node, issuer.url(), trust(), **{variable: url})
            assert header in proxy.requests[0], proxy.requests
            said = failure(node, issuer.url(), trust(), **{variable: url + "x"})
            assert "proxy" in said and "secret" not in said, said


@case
def a_silent_address_is_skipped() -> None:
    """A listener whose backlog is full drops the packets of new connections."""
    needs_ipv6()
    with broker("silent") as node:
        for host, other, family in (("::1", "127.0.0.1", socket.AF_INET6),
                                    ("127.0.0.1", "::1", socket.AF_INET)):
            port = free_port()
            with socket.create_server((host, port), family=family, backlog=0), \
                    socket.create_connection((host, port)):
                authenticate(node, Issuer(other, port=port).url("localhost"))


@case
def an_ipv6_address_matches_its_certificate() -> None:
    needs_ipv6()
    with broker("ipv6") as node:
        authenticate(node, Issuer("::1", server_tls()).url("[::1]"), trust())


@case
def an_address_in_the_common_name_is_not_enough() -> None:
    path, tls = f"{DIR}/common-name", ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    openssl("req", "-x509", "-key", f"{KEYS}.pem", "-subj", "/CN=127.0.0.1", "-out", path)
    tls.load_cert_chain(path, f"{KEYS}.pem")
    with broker("address") as node:
        said = failure(node, Issuer(tls=tls).url(), f'ssl.truststore.location="{path}"')
        assert "IP address mismatch" in said, said


@case
def statuses_are_read_as_kafka_reads_them() -> None:
    issuer = Issuer()
    with broker("statuses") as node:
        issuer.status = 201
        authenticate(node, issuer.url())
        issuer.body["padding"] = "x" * 65536
        assert "larger than 65536 bytes" in failure(node, issuer.url())
        issuer.status = 400
        assert "HTTP status 400" in failure(node, issuer.url())
        issuer.body = {"error": "invalid_scope", "error_description": "no such\nscope", "a": "echo"}
        said = failure(node, issuer.url())
        assert "invalid_scope" in said and r"no such\nscope" in said and "echo" not in said, said


@case
def the_tls_settings_apply() -> None:
    tls = server_tls()
    tls.maximum_version = ssl.TLSVersion.TLSv1_2
    issuer, system = Issuer(tls=tls), {"SSL_CERT_FILE": f"{authority()}/ca.pem"}
    any_name = ' ssl.endpoint.identification.algorithm=""'
    with broker("tls") as node:
        assert "certificate" in failure(node, issuer.url())
        authenticate(node, issuer.url(), **system)
        assert "certificate" in failure(node, issuer.url(), trust("other") + any_name, **system)
        assert "/none" in failure(node, issuer.url(), 'ssl.truststore.location="/none"', **system)
        assert "name" in failure(node, issuer.url("localhost"), trust())
        authenticate(node, issuer.url("localhost"), trust() + any_name)
        for option in ('ssl.enabled.protocols="TLSv1.3"',
                       'ssl.cipher.suites="TLS_RSA_WITH_AES_128_CBC_SHA"'):
            assert failure(node, issuer.url(), f"{trust()} {option}"), option
        tls.verify_mode = ssl.CERT_REQUIRED
        assert failure(node, issuer.url(), trust())
        authenticate(node, issuer.url(),
                     f'{trust()} ssl.keystore.location="{authority()}/issuer.pem"')


@case
def a_redirect_leads_to_no_other_protocol() -> None:
    plain, encrypted, node = Issuer(), Issuer(tls=server_tls()), broker("redirects")
    with node:
        node.stop()
        for issuer, location, reason in [(plain, f"file://{KEYS}", "does not begin with http"),
                                         (encrypted, plain.url(), "from https to http"),
                                         (plain, "/again", "too many redirections")]:
            issuer.location = location
            node.settings["sasl.oauthbearer.jwks.endpoint.url"] = issuer.url()
            assert reason in node.refuses()


@case
def no_message_repeats_the_password_or_the_query_of_a_url() -> None:
    issuer, node = Issuer(), broker("secret-urls")
    issuer.location = "/again"
    place = issuer.url().removeprefix("http://")
    with node:
        node.stop()
        for url, shown in [(f"http://user:sesame@{place}?key=sesame", f"http://{place}: too many"),
                           (f"ftp://user:@/sesame@{place}", f"ftp://{place}: "),
                           (f"ftp://{place}?user=a@b&key=sesame", "ftp://: "),
                           (f"user:sesame@{place}", f"url: {place}: "),
                           ("file:/missing@1", "/missing@1: ")]:
            node.settings["sasl.oauthbearer.jwks.endpoint.url"] = url
            said = node.refuses()
            assert shown in said and "sesame" not in said, said


@case
def a_url_with_a_password_or_a_query_is_described_as_sensitive() -> None:
    name, plain = "sasl.oauthbearer.token.endpoint.url", "https://localhost/token"
    own = {f"listener.name.client.{name}": "https://localhost/token?key=sesame",
           f"listener.name.other.{name}": plain}
    node = broker("described-urls")
    node.settings |= {name: "https://user:sesame@localhost/token", **own}
    with node:
        response = node.broker("admin").call("DescribeConfigs", 4, IncludeSynonyms=True, Resources=[
            {"ResourceType": 4, "ResourceName": str(node.settings["node.id"]),
             "ConfigurationKeys": [name, *own]}])
    assert "sesame" not in str(response), response
    configs = {config["Name"]: config for config in response["Results"][0]["Configs"]}
    assert [(configs[key]["Value"], configs[key]["IsSensitive"]) for key in [name, *own]] == [
        (None, True), (None, True), (plain, False)]


@case
def the_doctor_warns_while_the_keys_cannot_be_read() -> None:
    def warns() -> bool:
        return "cannot read the keys of the OAuth issuer" in console_client.craft(node, "doctor")
    node, keys = broker("keys"), shutil.copy(KEYS, f"{KEYS}.copy")
    node.settings |= {"sasl.oauthbearer.jwks.endpoint.url": f"file:{keys}",
                      "sasl.oauthbearer.jwks.endpoint.refresh.ms": 100}
    with node:
        assert not warns()
        os.remove(keys)
        wait_for(warns, 60, "the warning")
        shutil.copy(KEYS, keys)
        wait_for(lambda: not warns(), 60, "its end")


for inherited in [name for name in os.environ if name.lower().endswith("_proxy")]:
    del os.environ[inherited]
make_keys()
main(own_clusters=True)
