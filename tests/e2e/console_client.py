"""The console and the administrator's commands on a node of guarded.py."""
import http.client
import json
import os
import ssl
import subprocess
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from http.client import OK
from typing import Any

from guarded import Guarded, password_of
from lib import BIN
from relay import ByteRelay


class Browser:
    def __init__(self, node: Guarded, context: ssl.SSLContext | None = None) -> None:
        self.port = node.http_port
        self.context = context
        self.cookie = ""
        self.source = "127.0.0.1"  # a node takes any other address for another machine's

    def send(self, path: str, body: str | None = None, **headers: str) -> int:
        source = self.source, 0
        connection = http.client.HTTPConnection("127.0.0.1", self.port, 60, source)
        if self.context:
            connection = http.client.HTTPSConnection("127.0.0.1", self.port, timeout=60,
                                                     source_address=source, context=self.context)
        try:
            connection.request("GET" if body is None else "POST", path, body, {
                "Content-Type": "application/json", "Cookie": self.cookie, **headers})
            response = connection.getresponse()
            self.text = response.read().decode()
            self.cookie = response.getheader("Set-Cookie", self.cookie).split(";")[0]
            return response.status
        finally:
            connection.close()

    def log_in(self, user: str, password: str | None = None) -> int:
        return self.send("/console/login",
                         json.dumps({"user": user, "password": password or password_of(user)}))

    def is_in(self) -> bool:
        return self.send("/console/topics") == OK

    def request(self, api: str, body: Any, **headers: str) -> int:
        return self.send("/console/request", json.dumps({"api": api, "body": body}), **headers)

    def error_of(self, api: str, body: Any) -> str:
        """The name of the first error in the Kafka response; empty if there is none."""
        assert self.request(api, body) == OK, (api, self.text)
        return str(json.loads(self.text).get("error", {}).get("name", ""))


def with_pages(name: str, scheme: str = "http", **settings: object) -> Guarded:
    node = Guarded(name, ["alice", "bob"], {k.replace("_", "."): v for k, v in settings.items()})
    node.settings["craft.http.listener"] = f"{scheme}://127.0.0.1:{node.http_port}"
    return node


@contextmanager
def with_remote_broker(**settings: str) -> Iterator[tuple[Guarded, Guarded, threading.Event]]:
    """A combined node, and a broker that reaches its controller only while the event is set."""
    quick = {"broker_session_timeout_ms": "3000", "broker_heartbeat_interval_ms": "500"}
    informed = with_pages("informed", **quick, **settings)
    remote = with_pages("cut-off", process_roles="broker", node_id=2, **quick)
    relay = ByteRelay(informed.controller_port)
    for node in informed, remote:
        node.settings["controller.quorum.voters"] = f"1@{relay.address}"
    remote.settings["listeners"] = remote.settings["listeners"].rsplit(",", 1)[0]
    # A broker connects to the address that the leader advertises.
    informed.settings["advertised.listeners"] = informed.settings["listeners"].replace(
        f"127.0.0.1:{informed.controller_port}", relay.address)
    with informed, remote:
        try:
            yield informed, remote, relay.flows
        finally:
            relay.flows.set()


def craft(node: Guarded, *words: str, typed: str = "", status: int = 0, user: str = "admin") -> str:
    config = os.path.join(node.dir, f"{user}.properties")
    with open(config, "w", encoding="utf-8") as file:
        file.write("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config="
                   "org.apache.kafka.common.security.plain.PlainLoginModule required "
                   f'username="{user}" password="{password_of(user)}";\n')
    run = subprocess.run([f"{BIN}/craft", *words, "--bootstrap-server", f"127.0.0.1:{node.port}",
                          "--command-config", config], input=typed, text=True,
                         stdout=subprocess.PIPE, timeout=60)
    assert run.returncode == status, (words, run.stdout)
    return run.stdout
