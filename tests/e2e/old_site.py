"""A small cluster as Apache Kafka 2.1 leaves it in a ZooKeeper and on two brokers' disks, and the
nodes of craft that take it over. Each node stands for a machine, with a state directory of its own.
"""
from __future__ import annotations

import contextlib
import json
import os
import shutil
import subprocess
from collections.abc import Iterable, Iterator
from typing import Any

from kazoo.client import KazooClient
from kazoo.security import ACL, make_acl, make_digest_acl

from cli_lib import craft
from lib import BIN, DIR, Node, end_nodes, free_port_base, wait_for
from zookeeper import ZooKeeper

CLUSTER_ID = "b2xkU2l0ZU9uWm9vS2VlcA"
BROKERS, CONTROLLERS = (1, 2), (3001, 3002, 3003)
# As zookeeper.set.acl has them; the digest is for the test itself.
CLOSED = [make_acl("sasl", "kafka", all=True), make_digest_acl("test", "test", all=True)]
READABLE = [*CLOSED, make_acl("world", "anyone", read=True)]
PASSWORD = "sécret, with \\\"quotes\\\""
STORE_PASSWORD = "of-the-stores"
DIGEST_MODULE = "org.apache.zookeeper.server.auth.DigestLoginModule required"
TREE: dict[str, Any] = {
    "/cluster/id": {"version": "1", "id": CLUSTER_ID},
    "/controller_epoch": 4,
    "/latest_producer_id_block": {"version": 1, "broker": 1, "block_start": "0",
                                  "block_end": "999"},
    "/brokers/ids": None,
    "/brokers/topics/old": {"version": 1, "partitions": {"0": [1, 2]}},
    "/brokers/topics/old/partitions/0/state": {"controller_epoch": 4, "leader": 1, "version": 1,
                                               "leader_epoch": 2, "isr": [1, 2]},
    "/config/topics/old": {"version": 1, "config": {}},
    "/config/users": None,
    "/config/brokers": None,
    "/kafka-acl/Topic": None,
}


def write(path: str, text: str) -> str:
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)
    return path


def properties(path: str) -> dict[str, str]:
    with open(path, encoding="utf-8") as file:
        return dict(line.rstrip("\n").split("=", 1) for line in file if line[0] not in "#\n")


def make_stores(directory: str, addresses: Iterable[str] = ("127.0.0.1",)) -> None:
    """node.p12 has a key for these, ca.pem its issuer, other.pem an unrelated certificate."""
    names = ",".join(f"IP:{address}" for address in addresses)
    shutil.rmtree(directory, ignore_errors=True)
    os.makedirs(directory)
    new = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2"
    subprocess.run(["bash", "-euc", f"""
        {new} -subj /CN=ca -keyout ca.key -out ca.pem
        {new} -subj /CN=other -keyout other.key -out other.pem
        {new} -subj /CN=node -keyout node.key -out node.pem -CA ca.pem -CAkey ca.key \\
            -addext subjectAltName={names} -addext basicConstraints=CA:FALSE
        openssl pkcs12 -export -inkey node.key -in node.pem -out node.p12 \\
            -passout pass:{STORE_PASSWORD}"""], cwd=directory, check=True, capture_output=True)


def with_passwords(directory: str, *settings: str) -> ZooKeeper:
    """A server that knows the user kafka by DIGEST-MD5."""
    jaas = write(f"{directory}.jaas", f'Server {{ {DIGEST_MODULE} user_kafka="{PASSWORD}"; }};')
    return with_sasl(directory, jaas, *settings)


def with_sasl(directory: str, jaas: str, *settings: str, krb5: str = "/dev/null") -> ZooKeeper:
    return ZooKeeper(
        directory, data=False,
        settings=["authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
                  *settings],
        java_options=[f"-Djava.security.auth.login.config={jaas}",
                      f"-Djava.security.krb5.conf={krb5}"])


class Site:
    """Its znodes are below a chroot of its name, with the ACLs of a secured cluster. Without a
    server they are in the file `self.tree`, for --tree."""

    def __init__(self, name: str, server: ZooKeeper | None,
                 tree: dict[str, Any] | None = None) -> None:
        self.dir = os.path.join(DIR, name)
        shutil.rmtree(self.dir, ignore_errors=True)
        self.server = server
        self.root = f"/{name}"
        self.connect = ("127.0.0.1:1" if server is None else server.address) + self.root
        self.tree = f"{self.dir}/tree.json"
        self.base = free_port_base(len(CONTROLLERS), len(BROKERS))
        self.nodes = {node: Node(f"{self.dir}/{node}", command=[
            f"{BIN}/craft-{'broker' if node in BROKERS else 'controller'}", "--config",
            self.settings(node)]) for node in (*BROKERS, *CONTROLLERS)}
        self.jaas = write(f"{self.dir}/jaas.conf",
                          f'Client {{ {DIGEST_MODULE} username="kafka" password="{PASSWORD}"; }};')
        self.voters = ",".join(f"{node}@{self.address(node)}" for node in CONTROLLERS)
        self.put_tree({**TREE, **(tree or {})})
        for node in BROKERS:
            self.make_broker(node)
        for node in CONTROLLERS:
            write(self.settings(node),
                  f"process.roles=controller\nnode.id={node}\nlog.dirs={self.data(node)}\n"
                  f"listeners=CONTROLLER://{self.address(node)}\n{self.quorum_lines()}")

    def __enter__(self) -> Site:
        return self

    def __exit__(self, *_: object) -> None:
        end_nodes(self.nodes.values(), kill=True)

    # ---- what Apache Kafka left ----
    def put_tree(self, tree: dict[str, Any]) -> None:
        if self.server is None:
            write(self.tree, json.dumps(
                {path: {"version": 0, "czxid": 1, "ephemeral_owner": 0, "data": json.dumps(value)}
                 for path, value in tree.items() if value is not None}))
            return
        with self.client() as client:
            client.ensure_path(self.root)
            for path, value in tree.items():
                acl = CLOSED if path.startswith(("/config/users", "/config/brokers")) else READABLE
                client.ensure_path(self.root + os.path.dirname(path), READABLE)
                data = b"" if value is None else json.dumps(value).encode()
                client.create(self.root + path, data, acl)

    def make_broker(self, node: int) -> None:
        write(f"{self.data(node)}/meta.properties",
              f"version=0\nbroker.id={node}\ncluster.id={CLUSTER_ID}\n")
        os.makedirs(f"{self.data(node)}/old-0")
        old = (f"broker.id={node}\nlog.dirs={self.data(node)}\nzookeeper.connect={self.connect}\n"
               f"listeners=PLAINTEXT://{self.address(node)}\n")
        write(self.old_settings(node), old)
        write(self.settings(node), old + self.quorum_lines())

    def quorum_lines(self) -> str:
        return f"controller.listener.names=CONTROLLER\ncontroller.quorum.voters={self.voters}\n"

    @contextlib.contextmanager
    def client(self) -> Iterator[KazooClient]:
        assert self.server is not None
        with self.server.client() as client:
            client.add_auth("digest", "test:test")
            yield client

    def znode(self, path: str) -> Any:
        """Its JSON; None if it does not exist."""
        with self.client() as client:
            path = self.root + path
            return json.loads(client.get(path)[0]) if client.exists(path) else None

    def set_znode(self, path: str, value: Any) -> None:
        with self.client() as client:
            client.set(self.root + path, json.dumps(value).encode())

    def acl(self, path: str) -> list[ACL]:
        with self.client() as client:
            return list(client.get_acls(self.root + path)[0])

    # ---- machines ----
    def address(self, node: int) -> str:
        return f"127.0.0.1:{self.base + (node if node in BROKERS else node - 2000)}"

    def data(self, node: int) -> str:
        return f"{self.dir}/{node}/data"

    def state(self, node: int) -> str:
        return f"{self.dir}/{node}/craft-migration"

    def settings(self, node: int) -> str:
        return f"{self.dir}/{node}/craft.properties"

    def old_settings(self, node: int) -> str:
        return f"{self.dir}/{node}/server.properties"

    def log_text(self, node: int) -> str:
        return self.nodes[node].log(since_start=False)

    def migrate(self, node: int, *words: str, status: int = 0) -> str:
        """Runs `craft migrate` on that machine. A controller's remembers its options."""
        own = ["--broker", self.old_settings(node), "--jaas", self.jaas] if node in BROKERS else []
        out, err = craft("migrate", *words, *own, "--state", self.state(node), status=status)
        return str(out + err)

    def copy(self, node: int, *words: str, status: int = 0) -> str:
        return self.migrate(node, "copy", "--controller", self.settings(node), "--jaas", self.jaas,
                            "--zookeeper-config", self.old_settings(1), *words, status=status)

    # ---- the nodes of craft ----
    def start(self, *nodes: int) -> None:
        for node in nodes:
            self.nodes[node].start()
        for node in nodes:
            words = ["--broker", str(node), "-b"] if node in BROKERS else ["--bootstrap-controller"]
            craft("ready", *words, self.address(node), "--timeout", "100", timeout=120)

    def stop(self, *nodes: int) -> None:
        for node in nodes:
            self.nodes[node].stop()

    def admin(self, *words: str, text: str | None = None) -> str:
        broker = next(node for node in BROKERS if self.nodes[node].runs())
        return str(craft(*words, "--bootstrap-server", self.address(broker), "--timeout", "50",
                         text=text)[0])

    def wait_for_log(self, node: int, text: str) -> None:
        """Until the metadata log of that node has a record with that text."""
        wait_for(lambda: text in subprocess.run(
            [f"{BIN}/craft", "log", "dump", f"{self.data(node)}/__cluster_metadata-0"],
            capture_output=True, text=True, timeout=60).stdout, 60, f"{text} in the log of {node}")
