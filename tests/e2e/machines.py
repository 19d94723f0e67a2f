"""The machines of a stored cluster, for `craft migrate run`, with stand-ins for systemd and for
Apache Kafka.

They need no namespaces, as they differ only in ports and directories. Apache Kafka is what the
command can see of it: the lock on its log directories, its ephemeral znodes, and its response to
DescribeConfigs. It reads its dynamic settings when it starts.
"""
from __future__ import annotations

import contextlib
import fcntl
import glob
import json
import os
import shutil
import signal
import socket
import socketserver
import struct
import subprocess
import threading
from collections.abc import Callable, Iterator, Sequence
from typing import IO, Any, NamedTuple

from kazoo.client import KazooClient
from kazoo.exceptions import NodeExistsError

from lib import BIN, DIR, REFUSALS, Node, end_nodes, wait_for
from old_site import properties, write
from wire import APIS, encode_struct
from zookeeper import ZooKeeper, load, unpack

from harness.systemctl import Systemctl  # isort: skip

KILLER = os.path.join(os.path.dirname(BIN), "tests/e2e/killer.so")
NEW, OLD = "stopped.tar.xz", "kafka-2.1.1.tar.xz"
BROKER_SOURCE, CLUSTER_SOURCE, STATIC_SOURCE = 2, 3, 4
HIDDEN = ("super.users", "allow.everyone.if.no.acl.found", "authorizer.zookeeper.url")


class Command:
    """A shell line that runs in the background."""

    def __init__(self, line: str, directory: str, environment: dict[str, str], log: str) -> None:
        self.log = log
        with open(log, "w", encoding="utf-8") as file:
            self.process = subprocess.Popen(["bash", "-c", f"exec env {line}"], cwd=directory,
                                            env=environment, stdin=subprocess.DEVNULL, stdout=file,
                                            stderr=file)

    def text(self) -> str:
        with open(self.log, encoding="utf-8") as file:
            return file.read()

    def wait_for(self, text: str) -> None:
        wait_for(lambda: text in self.text() or self.process.poll() is not None, 120,
                 f"{text!r} in {self.log}")
        assert text in self.text(), self.text()

    def end(self, status: int = 0) -> str:
        assert self.process.wait(120) == status, f"exit {self.process.returncode}: {self.text()}"
        return self.text()

    def is_stopped(self) -> bool:
        return os.waitid(os.P_PID, self.process.pid, os.WSTOPPED | os.WNOHANG) is not None

    def kill(self) -> None:
        self.process.kill()
        self.process.wait(60)


class Unit(Node):
    def tolerated(self) -> Sequence[int]:
        """A migration that fails may stop a node before it handles signals, or make it give up."""
        return (-signal.SIGTERM, 0, *REFUSALS)


class KafkaServer(socketserver.ThreadingTCPServer):
    """It has the broker's address for as long as Apache Kafka runs."""

    allow_reuse_address = True
    daemon_threads = True

    def close(self) -> None:
        self.shutdown()
        self.server_close()


class Service(NamedTuple):
    start: Callable[[], None]
    stop: Callable[[], None]
    runs: Callable[[], bool]
    log: Callable[[], str] = str


class Manager(Systemctl):
    """Of broker n's machine, with the faults that the test has set."""

    def __init__(self, site: Machines, n: int) -> None:
        self.site, self.n, self.craft = site, n, f"craft-broker@{n}"
        super().__init__(f"{site.dir}/bin-{n}", lambda: {
            "kafka": Service(lambda: site.alone(site.start_kafka, n),
                             lambda: site.alone(site.stop_kafka, n), lambda: n in site.locks),
            self.craft: Service(lambda: site.alone(site.start, self.craft),
                                lambda: site.stop(self.craft), lambda: site.runs(self.craft))})
        self.enabled.add("kafka")

    def respond(self, verb: str, names: list[str], now: bool) -> tuple[int, str]:
        site, [unit] = self.site, names
        if (call := (self.n, verb, unit)) in site.held:
            site.reached.add(call)
            site.held[call].wait(120)
            site.reached.discard(call)
        if (verb, unit) in site.outputs:
            return 0, f"Id={unit}.service\n{site.outputs[verb, unit]}"
        if call in site.failing:
            return 1, ""
        site.changes += verb not in ("cat", "show")
        result = super().respond(verb, names, now)
        if self.enabled == {"kafka", self.craft}:
            site.faults.append(f"both units are enabled on {self.n}")
        return result


class Machines:
    """`network` tells the loopback addresses of several of them apart. `lines` are added to each
    server.properties. `owner` is the user and group id of craft's processes."""

    def __init__(self, server: ZooKeeper, network: int, stored: str = OLD, lines: str = "",
                 owner: int | None = None) -> None:
        self.dir = os.path.join(DIR, f"site-{network}")
        self.root, self.host, self.owner = f"/site-{network}", f"127.0.{network}.1", owner
        self.settings_dir = f"{self.dir}/new"
        self.bin = BIN  # of commands, and of units that start for the first time
        self.nodes: dict[str, Unit] = {}
        self.commands: list[Command] = []
        self.locks: dict[int, list[IO[bytes]]] = {}
        self.failing: set[tuple[int, str, str]] = set()  # machine, verb, unit
        self.held: dict[tuple[int, str, str], threading.Event] = {}  # they wait for the event
        self.reached: set[tuple[int, str, str]] = set()  # those that are waiting
        self.outputs: dict[tuple[str, str], str] = {}  # of `show` and `cat`, by verb and unit
        self.faults: list[str] = []
        self.changes = 0  # of units
        self.overrides: dict[str, str] = {}  # of the next start of Apache Kafka
        self.running: dict[int, dict[int, dict[str, str]]] = {}  # its settings, by source
        self.servers: dict[int, KafkaServer] = {}
        self.hidden = set(HIDDEN)
        self.describe_error = 0
        self.private_keys: list[int] = []  # of another vendor's APIs
        self.compares_meta = True  # of its log directories, as 2.8 to 3.6 do
        self.mutex = threading.Lock()
        self.stack = contextlib.ExitStack()
        shutil.rmtree(self.dir, ignore_errors=True)
        self.brokers = (1, 2, 3) if stored == NEW else (1, 2)
        unpack(self.dir, *(f"broker-{n}" for n in self.brokers if stored == NEW), stored=stored)
        self.client: KazooClient = self.stack.enter_context(server.client())
        self.load_tree(load("tree.json") if stored == NEW else self.json("tree.json"))
        for n in self.brokers:
            write(self.server(n), f"broker.id={n}\nlog.dirs={','.join(self.log_dirs(n))}\n"
                  f"zookeeper.connect={server.address}{self.root}\nlog.retention.ms=-1\n"
                  f"log.cleaner.enable=false\nlisteners=PLAINTEXT://{self.address(n)}\n{lines}")
            self.start_kafka(n)
        self.managers = {n: Manager(self, n) for n in self.brokers}

    def __enter__(self) -> Machines:
        return self

    def __exit__(self, failure: object, *_: object) -> None:
        for command in self.commands:
            command.kill()
        for event in self.held.values():
            event.set()
        for manager in self.managers.values():
            manager.close()
        for kafka in self.servers.values():
            kafka.close()
        with self.stack:
            end_nodes(self.nodes.values(), kill=True)
        assert failure is not None or not self.faults, self.faults

    def json(self, name: str) -> Any:
        with open(f"{self.dir}/{name}", encoding="utf-8") as file:
            return json.load(file)

    def server(self, n: int) -> str:
        return f"{self.dir}/server-{n}.properties"

    def address(self, n: int) -> str:
        return f"{self.host}:{9190 + n}"

    def log_dirs(self, n: int) -> list[str]:
        return sorted(glob.glob(f"{self.dir}/broker-{n}*"))

    # ---- ZooKeeper ----
    def load_tree(self, tree: dict[str, Any]) -> None:
        self.client.delete(self.root, recursive=True)  # of an earlier site with this number
        self.client.create(self.root)
        paths = {path for path, znode in tree.items() if not znode["ephemeral_owner"]}
        for path in list(paths):
            while (path := os.path.dirname(path)) != "/":
                paths.add(path)
        for result in [self.client.create_async(
                self.root + path, (tree.get(path, {}).get("data") or "").encode())
                for path in sorted(paths | {"/brokers/ids"})]:
            result.get()

    def znode(self, path: str) -> Any:
        """Its JSON; None if it does not exist."""
        path = self.root + path
        return json.loads(self.client.get(path)[0]) if self.client.exists(path) else None

    def is_guarded(self) -> bool:
        return "craftMigration" in (self.znode("/controller") or {})

    # ---- Apache Kafka ----
    def start_kafka(self, n: int) -> None:
        if n in self.locks:
            return
        phase = (self.znode("/craft_migration") or {}).get("phase")
        if phase in ("stopping", "committed", "leaving") or self.runs(f"craft-broker@{n}") or \
                self.craft_serves():
            self.faults.append(f"Apache Kafka was started on {n} while the cluster was craft's")
        if any(os.path.exists(f"{path}/__cluster_metadata-0") for path in self.log_dirs(n)):
            self.faults.append(f"Apache Kafka on {n} finds a metadata log")
        self.locks[n] = [self.stack.enter_context(open(f"{path}/.lock", "ab"))
                         for path in self.log_dirs(n)]
        for file in self.locks[n]:
            fcntl.lockf(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        metas = [properties(f"{path}/meta.properties") for path in self.log_dirs(n)]
        if any(meta["version"] != "0" or (self.compares_meta and meta != metas[0])
               for meta in metas):
            self.faults.append(f"Apache Kafka on {n} rejects meta.properties")
        self.running[n] = {
            BROKER_SOURCE: (self.znode(f"/config/brokers/{n}") or {}).get("config", {}),
            CLUSTER_SOURCE: (self.znode("/config/brokers/<default>") or {}).get("config", {}),
            STATIC_SOURCE: properties(self.server(n)) | self.overrides}
        self.servers[n] = self.serve_kafka(n)
        self.client.create(f"{self.root}/brokers/ids/{n}", ephemeral=True, value=json.dumps(
            {"endpoints": [f"PLAINTEXT://{self.address(n)}"]}).encode())
        with contextlib.suppress(NodeExistsError):
            self.client.create(f"{self.root}/controller", b'{"version":1,"brokerid":%d}' % n,
                               ephemeral=True)

    def stop_kafka(self, n: int) -> None:
        if n in self.locks:
            self.client.delete(f"{self.root}/brokers/ids/{n}")
            self.servers.pop(n).close()
            for file in self.locks.pop(n):
                file.close()

    def respond(self, n: int, key: int, version: int) -> bytes:
        describe = APIS["DescribeConfigs"]
        if key in self.private_keys:
            self.faults.append(f"Apache Kafka on {n} has got a request with the key {key}")
        if key != describe.key:
            return bytes(encode_struct(APIS["ApiVersions"].response, version, {
                "ApiKeys": [{"ApiKey": offered, "MaxVersion": 2}
                            for offered in (describe.key, *self.private_keys)]}))
        shown: dict[str, list[dict[str, Any]]] = {}
        for source, settings in self.running[n].items():
            for name, value in settings.items():
                shown.setdefault(name, []).append(
                    {"Name": name, "Value": None if name in self.hidden else value,
                     "Source": source})
        return bytes(encode_struct(describe.response, version, {"Results": [{
            "ErrorCode": self.describe_error,
            "Configs": [{"Name": name, "Value": synonyms[0]["Value"], "Synonyms": synonyms,
                         "IsSensitive": name in self.hidden}
                        for name, synonyms in shown.items()]}]}))

    def serve_kafka(self, n: int) -> KafkaServer:
        machines = self

        class Handler(socketserver.StreamRequestHandler):
            def handle(self) -> None:
                while frame := self.rfile.read(int.from_bytes(self.rfile.read(4), "big")):
                    response = frame[4:8] + machines.respond(n, *struct.unpack(">hh", frame[:4]))
                    self.wfile.write(struct.pack(">i", len(response)) + response)
        kafka = KafkaServer((self.host, 9190 + n), Handler)
        threading.Thread(target=kafka.serve_forever, args=(0.1,), daemon=True).start()
        return kafka

    # ---- craft ----
    def runs(self, unit: str) -> bool:
        return unit in self.nodes and self.nodes[unit].runs()

    def listens(self, n: int) -> bool:
        with socket.socket() as probe:
            return n not in self.locks and probe.connect_ex((self.host, 9190 + n)) == 0

    def craft_serves(self) -> bool:
        """A broker binds its port when it starts, and accepts clients once it is unfenced."""
        return any("lifecycle: unfenced" in self.nodes[f"craft-broker@{n}"].log()
                   for n in self.brokers if self.listens(n))

    def start(self, unit: str) -> None:
        if self.runs(unit):
            return
        program, node = unit.split("@")
        settings = f"{self.settings_dir}/{program.removeprefix('craft-')}-{node}.properties"
        if unit not in self.nodes:
            self.nodes[unit] = Unit(f"{self.dir}/{unit}", user=self.owner, group=self.owner,
                                    command=[f"{self.bin}/{program}", "--config"])
        self.nodes[unit].launch(settings)

    def stop(self, unit: str) -> None:
        if unit in self.nodes:
            self.nodes[unit].stop()

    def log_text(self, unit: str) -> str:
        return self.nodes[unit].log(since_start=False)

    # ---- systemd ----
    def alone(self, action: Callable[[Any], None], subject: Any) -> None:
        with self.mutex:
            action(subject)

    @property
    def enabled(self) -> set[tuple[int, str]]:
        return {(n, unit) for n, manager in self.managers.items() for unit in manager.enabled}

    # ---- commands ----
    def shell(self, n: int, line: str) -> Command:
        """On the machine of that broker, where SERVER names its old settings."""
        environment = {**os.environ, "SERVER": self.server(n),
                       "PATH": f"{self.dir}/bin-{n}:{self.bin}:{os.environ['PATH']}"}
        log = f"{self.dir}/command-{len(self.commands)}-on-{n}.txt"
        self.commands.append(Command(line, self.dir, environment, log))
        return self.commands[-1]

    def migrate(self, n: int, verb: str, words: str = "", kill_at: int = 0,
                stop_at: str = "") -> Command:
        """For a cluster that `prepare` has set up."""
        killer = (f"LD_PRELOAD={KILLER} KILL_AT={kill_at} "
                  "ASAN_OPTIONS=verify_asan_link_order=0:detect_leaks=0") if kill_at or stop_at \
            else ""
        killer += f" STOP_AT={stop_at}" if stop_at else ""
        user = "--user $(id -un)" if verb in ("run", "rollback") else ""
        return self.shell(n, f"{killer} craft migrate {verb} --broker $SERVER {user} "
                             f"--config {self.settings_dir}/broker-{n}.properties {words}")

    def everywhere(self, verb: str, words: str = "", status: int = 0) -> list[str]:
        commands = [self.migrate(n, verb, words) for n in self.brokers]
        return [command.end(status) for command in commands]

    def prepare(self, controllers: int = 1) -> None:
        self.write_settings(controllers)
        self.start_controllers(range(3001, 3001 + controllers))

    def write_settings(self, controllers: int = 1, words: str = "") -> None:
        addresses = ",".join(f"{self.host}:{9300 + i}" for i in range(controllers))
        for command in [self.shell(n, f"craft migrate plan --broker $SERVER --write {self.dir}/{n} "
                                      f"--controllers {addresses} --controller-dir {self.dir} "
                                      f"{words}")
                        for n in self.brokers]:
            command.end()
        for n in self.brokers:
            shutil.copytree(f"{self.dir}/{n}", self.settings_dir, dirs_exist_ok=True)

    def add_line(self, node: str, line: str) -> None:
        with open(f"{self.settings_dir}/{node}.properties", "a", encoding="utf-8") as file:
            file.write(line + "\n")

    def start_controllers(self, nodes: Sequence[int]) -> None:
        for node in nodes:
            self.start(f"craft-controller@{node}")
        for node in nodes:
            self.nodes[f"craft-controller@{node}"].wait_for_line("waiting for the copy")

    # ---- outcomes ----
    def assert_kafka(self) -> None:
        assert not self.faults, self.faults
        assert set(self.locks) == set(self.brokers) and not self.is_guarded(), self.locks
        assert self.enabled == {(n, "kafka") for n in self.brokers}, self.enabled
        assert not any(self.runs(f"craft-broker@{n}") for n in self.brokers)
        assert not glob.glob(f"{self.dir}/broker-*/.craft-migration")

    def assert_craft(self) -> None:
        assert not self.faults and not self.locks and self.is_guarded(), (self.faults, self.locks)
        assert self.enabled == {(n, f"craft-broker@{n}") for n in self.brokers}, self.enabled
        assert all(self.runs(f"craft-broker@{n}") for n in self.brokers)


@contextlib.contextmanager
def cable(to: str) -> Iterator[tuple[str, threading.Event]]:
    """A proxy and its switch. While that is cleared, it closes every connection that has data."""
    is_up = threading.Event()
    is_up.set()
    host, port = to.split(":")

    def pump(source: socket.socket, target: socket.socket) -> None:
        with contextlib.suppress(OSError):
            while (data := source.recv(65536)) and is_up.is_set():
                target.sendall(data)
        for end in (source, target):
            with contextlib.suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)

    class Handler(socketserver.BaseRequestHandler):
        def handle(self) -> None:
            with socket.create_connection((host, int(port))) as other:
                back = threading.Thread(target=pump, args=(other, self.request))
                back.start()
                pump(self.request, other)
                back.join()
    proxy = socketserver.ThreadingTCPServer(("127.0.0.1", 0), Handler)
    proxy.daemon_threads = True
    threading.Thread(target=proxy.serve_forever, args=(0.02,), daemon=True).start()
    try:
        yield f"127.0.0.1:{proxy.server_address[1]}", is_up
    finally:
        proxy.shutdown()
        proxy.server_close()
