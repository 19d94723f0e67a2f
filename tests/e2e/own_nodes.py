"""Nodes whose whole settings a test writes and rewrites, and certificates for them."""
import os
import socket
import ssl
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from lib import BIN, FATAL_LINES, wait_for
from quorum_lib import lonely
from raw import Raw

CLUSTER_ID = "MTExMTExMTExMTExMTExMQ"


def listeners(**ports: int) -> str:
    return ",".join(f"{name}://127.0.0.1:{port}" for name, port in ports.items())


def tool(*words: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run([f"{BIN}/{words[0]}", *words[1:]], capture_output=True, text=True,
                          timeout=90)


def must(*words: str) -> str:
    done = tool(*words)
    assert done.returncode == 0, f"{words}: {done.stdout}{done.stderr}"
    return done.stdout


class Node:
    def __init__(self, directory: str, node_id: int, settings: dict[str, str]) -> None:
        self.id = node_id
        self.path = os.path.join(directory, f"node-{node_id}")
        self.settings = {"node.id": str(node_id), "log.dirs": self.path, **settings}
        self.process: subprocess.Popen[bytes] | None = None
        self.log_start = 0

    def write(self) -> str:
        with open(self.path + ".properties", "w") as file:
            file.writelines(f"{key}={value}\n" for key, value in self.settings.items())
        return self.path + ".properties"

    def format(self, *how: str) -> None:
        must("craft", "format", "--config", self.write(), "--cluster-id", CLUSTER_ID, *how)

    def start(self) -> None:
        is_broker = "broker" in self.settings["process.roles"]
        with open(self.path + ".log", "a") as log:
            self.log_start = log.tell()
            self.process = subprocess.Popen(
                [f"{BIN}/craft-{'broker' if is_broker else 'controller'}", "--config",
                 self.write()], stdout=log, stderr=log)

    def stop(self) -> None:
        process, self.process = self.process, None
        if process is not None:
            process.terminate()
            assert process.wait(90) == 0, f"see {self.path}.log"
            assert not FATAL_LINES.search(self.log()), f"see {self.path}.log"

    def log(self, since_start: bool = True) -> str:
        with open(self.path + ".log", "rb") as log:
            return log.read()[self.log_start if since_start else 0:].decode(errors="replace")

    def wait_for_line(self, text: str) -> None:
        wait_for(lambda: text in self.log(), 90, f"{self.path}.log says {text}")


class Site:
    def __init__(self, name: str) -> None:
        self.dir = lonely(name).dir
        self.nodes: list[Node] = []
        self.ca = f"{self.dir}/secure/ca.pem"
        self.key = self.issue("node")
        self.stores = {"ssl.keystore.location": self.key, "ssl.truststore.location": self.ca}

    def issue(self, name: str, authority: str = "secure") -> str:
        """A key and a certificate; all have the same subject."""
        must("craft", "secure", "init", f"{self.dir}/{authority}", "--certificates", "--node",
             f"{name}=localhost,127.0.0.1")
        return f"{self.dir}/{authority}/{name}.pem"

    def add(self, node_id: int, settings: dict[str, str]) -> Node:
        self.nodes.append(Node(self.dir, node_id, settings))
        return self.nodes[-1]

    def connect(self, port: int, tls: bool = False, key: str | None = None) -> Any:
        """A Raw connection; with TLS it accepts any certificate of the server."""
        raw = Raw(f"127.0.0.1:{port}", 60)
        if tls:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            context.check_hostname = False
            context.verify_mode = ssl.CERT_NONE
            if key is not None:
                context.load_cert_chain(key)
            raw.socket = context.wrap_socket(raw.socket)
        return raw

    def serves(self, port: int, tls: bool = False, key: str | None = None) -> bool:
        try:
            with self.connect(port, tls, key) as raw:
                raw.describe_configs(4, "")
            return True
        except socket.timeout:
            raise
        except (OSError, AssertionError):
            return False

    def shows(self, port: int, key: str) -> bool:
        """Is that the certificate of the listener?"""
        with self.connect(port, True, self.key) as raw, open(key) as pem:
            return ssl.DER_cert_to_PEM_cert(raw.socket.getpeercert(True)) in pem.read()


@contextmanager
def site(name: str) -> Iterator[Site]:
    made = Site(name)
    try:
        yield made
        for node in reversed(made.nodes):
            node.stop()
    finally:
        for node in made.nodes:
            if node.process is not None:
                node.process.kill()
                node.process.wait()
