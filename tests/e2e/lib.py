"""What end-to-end tests share: a cluster of real daemons, waiting, and the run of a file's cases.

A test file is a program:

    from lib import Cluster, case, main

    @case
    def topics_are_listed(cluster):
        ...

    main()          # brings up one cluster for the file, runs the cases in order, prints a summary

CRAFT_BIN is the directory of the programs (build/bin). CRAFT_BOOTSTRAP names a running cluster of
any make instead: cases that only talk to it run, files that kill nodes are skipped.
CRAFT_TEST_DIR is where clusters and logs go (build/test/e2e/FILE).
"""
import atexit
import fcntl
import itertools
import json
import os
import re
import shutil
import signal
import socket
import struct
import subprocess
import sys
import time
import traceback
from collections.abc import Callable, Iterable
from functools import partial
from typing import Any, NoReturn

from confluent_kafka import Consumer, KafkaError, Message, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

from ports import free_port_base as free_port_base
from wire import Connection

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
BIN = os.path.abspath(os.environ.get("CRAFT_BIN", os.path.join(ROOT, "build/bin")))
SCRIPT = os.path.splitext(os.path.basename(sys.argv[0]))[0]
DIR = os.environ.get("CRAFT_TEST_DIR", os.path.join(ROOT, "build/test/e2e", SCRIPT))
# A command without an address must never reach the user's own cluster: this one is rejected.
os.environ["CRAFT_BOOTSTRAP_SERVER"] = "none"
EXTERNAL = os.environ.get("CRAFT_BOOTSTRAP")
SKIPPED = 77

# Lines in a node's log that no run may have.
FATAL_LINES = re.compile(
    r"ERROR: (Address|Leak|Thread)Sanitizer|runtime error:|\bBUG:|AddressSanitizer:DEADLYSIGNAL")


class Skip(Exception):
    """This case cannot run here; the text says why."""


def wait_for(condition: Callable[[], Any], deadline_s: float, what: str) -> Any:
    """The first true value of condition(); fails when there is none in time. Errors count as false
    meanwhile: a cluster that changes may refuse for a moment."""
    deadline = time.monotonic() + deadline_s
    last = None
    pause_s = 0.01
    while True:
        try:
            value = condition()
            if value:
                return value
        except AssertionError:
            raise
        except Exception as error:  # any client library's
            last = error
        if time.monotonic() > deadline:
            raise AssertionError(f"not within {deadline_s} s: {what}" +
                                 (f" (last: {last!r})" if last else ""))
        time.sleep(pause_s)
        pause_s = min(2 * pause_s, 0.1)


SIOCGIFFLAGS, SIOCSIFFLAGS, IFF_UP = 0x8913, 0x8914, 1


def enter_own_network() -> None:
    """Runs the program again in a network namespace that holds nothing but a loopback device, so
    that every port is free. Where that is not allowed it goes on in the machine's network."""
    isolate = ["unshare", "--user", "--map-root-user", "--net"]
    if "CRAFT_OWN_NETWORK" in os.environ:
        with socket.socket() as any_socket:
            request = fcntl.ioctl(any_socket, SIOCGIFFLAGS, struct.pack("16sH22x", b"lo", 0))
            flags = struct.unpack("16sH22x", request)[1] | IFF_UP
            fcntl.ioctl(any_socket, SIOCSIFFLAGS, struct.pack("16sH22x", b"lo", flags))
    elif subprocess.run([*isolate, "true"], capture_output=True).returncode == 0:
        os.environ["CRAFT_OWN_NETWORK"] = "yes"
        os.execvp(isolate[0], [*isolate, sys.executable, *sys.argv])


CLUSTERS: list["Cluster"] = []  # of the case that runs


# Records of tests have any timestamp; retention would delete them 30 s after the start.
NOTHING_IS_OLD = "log.initial.task.delay.ms=3600000"


class Cluster:
    """A cluster under build/test, driven through scripts/cluster.sh. It is stopped when the test
    ends, however it ends, and its directory stays for the one who looks for the reason."""

    paused: frozenset[str] = frozenset()

    def __init__(self, name: str = "cluster", controllers: int = 3, brokers: int = 3,
                 overrides: Iterable[str] = (), log_dirs: int = 1, racks: int = 0,
                 port_base: int | None = None, secure: bool = False, combined: int = 0) -> None:
        self.dir = os.path.join(DIR, name)
        self.secure = os.path.join(self.dir, "secure") if secure else None
        self.controllers = [f"controller-{i}" for i in range(1, controllers + 1)]
        self.brokers = [f"broker-{i}" for i in range(1, brokers + 1)]
        self.nodes = self.controllers + self.brokers
        self.voters = self.controllers + self.brokers[:combined]
        self.port_base = port_base or free_port_base(controllers, brokers)
        self.up: set[str] = set()  # nodes that must be alive
        self.options = ["--controllers", str(controllers), "--brokers", str(brokers),
                        "--port-base", str(self.port_base), "--bin", BIN,
                        "--log-dirs", str(log_dirs), "--racks", str(racks)]
        if combined:
            self.options += ["--combined", str(combined)]
        if secure:
            self.options.append("--secure")
        for override in [NOTHING_IS_OLD, *overrides]:
            self.options += ["--override", override]
        subprocess.run([ROOT + "/scripts/cluster.sh", "kill", "--dir", self.dir],
                       capture_output=True)  # left by a test that could not clean up
        shutil.rmtree(self.dir, ignore_errors=True)
        atexit.register(self.end)
        CLUSTERS.append(self)

    @property
    def bootstrap(self) -> str:
        return ",".join(self.address(node) for node in self.brokers)

    def address(self, node: str) -> str:
        return f"127.0.0.1:{self.port(node)}"

    def port(self, node: str) -> int:
        kind, number = node.rsplit("-", 1)
        return self.port_base + int(number) + (1000 if kind == "controller" else 0)

    def quorum_address(self, node: str) -> str:
        """Where a controller is asked as such; some are brokers, too."""
        is_broker = node in self.brokers
        return f"127.0.0.1:{self.port(node) + (3000 if is_broker else 0)}"

    @property
    def login(self) -> dict[str, str]:
        """What a client by librdkafka is configured with to get in."""
        if self.secure is None:
            return {}
        with open(f"{self.secure}/admin.conf") as conf:
            return dict(line.strip().split("=", 1) for line in conf)

    def command_config(self, asks_controllers: bool = False) -> str:
        """Controllers want a certificate where brokers want a password."""
        other = f"{self.secure}/admin-controllers.properties"
        return other if asks_controllers and os.path.exists(other) else \
            f"{self.secure}/admin.properties"

    def log(self, node: str) -> str:
        return os.path.join(self.dir, node + ".log")

    def log_text(self, node: str) -> str:
        with open(self.log(node), errors="replace") as log:
            return log.read()

    def script(self, *words: str) -> tuple[int, str]:
        """Runs cluster.sh: (exit status, output)."""
        run = subprocess.run([ROOT + "/scripts/cluster.sh", *words, "--dir", self.dir],
                             capture_output=True, text=True, timeout=150)
        return run.returncode, run.stdout + run.stderr

    def must(self, *words: str) -> str:
        status, output = self.script(*words)
        assert status == 0, f"cluster.sh {' '.join(words)}: exit {status}\n{output}"
        return output

    def runs(self, node: str) -> bool:
        """Is the process of the pid file this node? The file may be old, its number another's."""
        try:
            with open(os.path.join(self.dir, node + ".pid")) as file:
                pid = int(file.read())
            with open(f"/proc/{pid}/cmdline", "rb") as file:
                words = file.read().split(b"\0")
        except (OSError, ValueError):
            return False
        return os.path.join(os.path.realpath(self.dir), node + ".properties").encode() in words

    def targets(self, node: str | None) -> set[str]:
        return {node} if node else set(self.nodes)

    def start(self, node: str | None = None, quiet: bool = True) -> str:
        output = self.must("start", *([node] if node else []), *self.options,
                           *(["--quiet"] if quiet else []))
        self.up |= self.targets(node)
        return output

    def stop(self, node: str | None = None) -> None:
        self.up -= self.targets(node)
        self.paused -= self.targets(node)
        self.must("stop", *([node] if node else []))

    def kill(self, node: str | None = None) -> None:
        self.up -= self.targets(node)
        self.paused -= self.targets(node)
        self.must("kill", *([node] if node else []))

    def pause(self, node: str) -> None:
        self.must("pause", node)
        self.paused |= {node}

    def resume(self, node: str) -> None:
        self.must("resume", node)
        self.paused -= {node}

    def craft(self, *words: str, timeout: float = 10) -> tuple[int, str, str]:
        """Runs the command-line tool: (exit status, standard output, standard error)."""
        if self.secure and any(word.startswith("--bootstrap-") for word in words):
            words += "--command-config", self.command_config("--bootstrap-controller" in words)
        run = subprocess.run([BIN + "/craft", *words], capture_output=True, text=True,
                             timeout=timeout)
        return run.returncode, run.stdout, run.stderr

    def craft_json(self, *words: str) -> Any:
        status, out, err = self.craft(*words, "--format", "json")
        assert status == 0, f"craft {' '.join(words)}: exit {status}: {err}"
        return json.loads(out)

    def quorum(self, address: str) -> Any:
        """What a controller says of the quorum, well or not; None: it does not know a leader."""
        try:
            _, out, _ = self.craft("quorum", "status", "--bootstrap-controller", address,
                                   "--timeout", "5", "--format", "json")
        except subprocess.TimeoutExpired:
            return None
        return json.loads(out) if out else None

    def active_controller(self) -> str:
        """The node that leads the quorum, from the first running controller that knows."""
        def ask() -> str | None:
            for node in self.voters:
                quorum = self.quorum(self.quorum_address(node)) if node in self.up else None
                if quorum:
                    id = quorum["leaderId"]
                    leader = f"controller-{id - 3000}" if id > 3000 else f"broker-{id}"
                    if leader in self.up:
                        return leader
            return None
        return wait_for(ask, 30, "a controller that leads")

    def leader_of(self, topic: str, partition: int) -> str:
        """The node that leads a partition."""
        def ask() -> str | None:
            found = self.metadata(topic).partitions[partition].leader
            node = f"broker-{found}"
            return node if node in self.up else None
        return wait_for(ask, 30, f"a leader of {topic}-{partition}")

    def metadata(self, topic: str | None = None) -> Any:
        running = ",".join(self.address(node) for node in self.brokers if node in self.up)
        client = AdminClient({"bootstrap.servers": running, "log_level": 0, **self.login})
        cluster = client.list_topics(topic, timeout=5)
        return cluster.topics[topic] if topic else cluster

    def open_ports(self) -> list[int]:
        """Of the brokers that are awake and ask for no login."""
        awake = self.up - self.paused
        return [self.port(node) for node in self.brokers if node in awake and not self.secure]

    def unfenced(self) -> set[int]:
        """The ids of the brokers that serve."""
        for node in self.brokers:
            if node not in self.up:
                continue
            try:
                # Exit status 1 if one of them is not well; then the list is there as well.
                out = self.craft("broker", "list", "--bootstrap-server", self.address(node),
                                 "--format", "json")[1]
                return {broker["id"] for broker in json.loads(out) if not broker["fenced"]}
            except (ValueError, subprocess.TimeoutExpired):
                continue
        return set()

    def wait_until_whole(self, deadline_s: float = 60) -> None:
        """Every broker serves, and every replica is in sync."""
        everybody = set(range(1, len(self.brokers) + 1))

        def whole() -> bool:
            topics = self.metadata().topics.values()
            return self.unfenced() == everybody and all(
                len(p.isrs) == len(p.replicas) and p.leader > 0
                for t in topics for p in t.partitions.values())
        wait_for(whole, deadline_s, "all brokers unfenced, all replicas in sync")

    def check(self) -> None:
        """Nobody died by itself, no log tells of a bug."""
        dead = sorted(node for node in self.up if not self.runs(node))
        assert not dead, f"ended by itself: {', '.join(dead)}; see {self.dir}"
        self.check_logs()

    def check_logs(self) -> None:
        for node in self.nodes:
            if os.path.exists(self.log(node)):
                bad = [line for line in self.log_text(node).splitlines()
                       if FATAL_LINES.search(line)]
                assert not bad, f"{self.log(node)}: {bad[0]}"

    def end(self) -> None:
        if os.path.isdir(self.dir):
            self.script("resume")
            self.script("stop")
        self.up = set()


class External(Cluster):
    """A running cluster of any make, only to be talked to."""

    def __init__(self) -> None:
        self.secure = None
        self.nodes = self.brokers = self.controllers = []
        self.up = set()

    @property
    def bootstrap(self) -> str:
        return EXTERNAL or ""

    def metadata(self, topic: str | None = None) -> Any:
        client = AdminClient({"bootstrap.servers": self.bootstrap, "log_level": 0})
        cluster = client.list_topics(topic, timeout=5)
        return cluster.topics[topic] if topic else cluster

    def start(self, node: str | None = None, quiet: bool = True) -> str:
        return ""

    def stop(self, node: str | None = None) -> None:
        pass

    def check(self) -> None:
        pass

    def check_logs(self) -> None:
        pass

    def end(self) -> None:
        pass


# ---- clients ----
SERIAL = itertools.count(1)


def unique(name: str) -> str:
    """A name that no earlier run used."""
    return f"{name}-{time.time_ns() // 1000 % 10**10}-{next(SERIAL)}"


def admin(cluster: Cluster) -> AdminClient:
    return AdminClient({"bootstrap.servers": cluster.bootstrap, **cluster.login})


def views(cluster: Cluster, topic: str) -> list[dict[int, Any]]:
    """What each broker says of the topic's partitions. They hear of a change one after the other,
    and Cluster.metadata() asks any."""
    def view(port: int) -> dict[int, Any]:
        with Connection("127.0.0.1", port, 5) as connection:
            answer = connection.call("Metadata", 7, Topics=[{"Name": topic}],
                                     AllowAutoTopicCreation=False)
        return {p["PartitionIndex"]: p for p in answer["Topics"][0]["Partitions"]}
    return [view(port) for port in cluster.open_ports()]


def wait_until_agreed(cluster: Cluster, topic: str) -> None:
    """All brokers name the same leaders. librdkafka keeps what the first one tells it."""
    def agreed() -> bool:
        leaders = [{p: view[p]["LeaderId"] for p in view} for view in views(cluster, topic)]
        return all(each == leaders[0] for each in leaders)
    wait_for(agreed, 30, f"brokers agree on the leaders of {topic}")


def create_topic(cluster: Cluster, name: str, partitions: int = 1, replicas: int = 3,
                 **config: object) -> str:
    """Creates a topic and waits until every partition has a leader; dots are '_' in config."""
    config = {key.replace("_", "."): str(value) for key, value in config.items()}
    topic = NewTopic(name, partitions, replicas, config=config)
    client = admin(cluster)  # it must outlive its futures
    client.create_topics([topic], operation_timeout=20)[name].result(30)
    wait_for(lambda: len(cluster.metadata(name).partitions) == partitions and all(
        p.leader > 0 for p in cluster.metadata(name).partitions.values()),
        20, f"leaders of {name}")
    wait_until_agreed(cluster, name)
    return name


def new_topic(cluster: Cluster, name: str, partitions: int = 1, replicas: int = 3,
              **config: object) -> str:
    return create_topic(cluster, unique(name), partitions, replicas, **config)


def produce_all(cluster: Cluster, topic: str, records: Iterable[dict[str, Any]],
                **config: Any) -> list[Message]:
    """Produces dictionaries of produce()'s arguments; the delivered messages, in that order."""
    delivered = []
    errors = []

    def done(error: Any, message: Message) -> None:
        if error:
            errors.append(error)
        else:
            delivered.append(message)
    producer = Producer({"bootstrap.servers": cluster.bootstrap, "linger.ms": 5,
                         "message.timeout.ms": 60000, **cluster.login, **config})
    for record in records:
        producer.produce(topic, on_delivery=done, **record)
        producer.poll(0)
    left = producer.flush(90)
    assert not errors, f"{len(errors)} were not delivered: {errors[0]}"
    assert left == 0, f"{left} are still in the queue"
    return delivered


def committed_offsets(consumer: Consumer, topic: str, partitions: int = 1) -> list[int]:
    """librdkafka passes NOT_COORDINATOR on to its caller, which must ask again."""
    wanted = [TopicPartition(topic, p) for p in range(partitions)]
    found = wait_for(lambda: consumer.committed(wanted, timeout=30), 60, f"offsets of {topic}")
    return [each.offset for each in found]


def read_all(cluster: Cluster, topic: str, **config: Any) -> dict[int, list[Message]]:
    """Every record of a topic up to its present end: a list of messages per partition."""
    wait_until_agreed(cluster, topic)
    consumer = Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": unique("reader"),
                         "enable.auto.commit": False, "auto.offset.reset": "error",
                         "enable.partition.eof": True, **cluster.login, **config})
    try:
        found: dict[int, list[Message]] = {}
        left = {}
        for number in cluster.metadata(topic).partitions:
            tp = TopicPartition(topic, number)
            low, high = wait_for(partial(consumer.get_watermark_offsets, tp, timeout=10), 30,
                                 f"the ends of {topic}-{number}")
            found[number] = []
            if high > low:
                left[number] = (low, high)
        consumer.assign([TopicPartition(topic, p, low) for p, (low, _) in left.items()])
        deadline = time.monotonic() + 90
        while left:
            assert time.monotonic() < deadline, f"{topic}: not read to the end: {left}"
            message = consumer.poll(1)
            if message is None:
                continue
            p = message.partition()
            if not message.error():
                found[p].append(message)
                position = message.offset() + 1
            elif message.error().code() == KafkaError._PARTITION_EOF:
                position = message.offset()  # the log may end with a transaction's marker
            else:
                continue
            if p in left and position >= left[p][1]:
                del left[p]
        return found
    finally:
        consumer.close()


# ---- the run of a file ----
Case = Callable[..., None]
CASES: list[Case] = []


def case(function: Case) -> Case:
    """Marks a function as a test; it gets the cluster, if the file has one."""
    CASES.append(function)
    return function


def run_with_own_clusters(function: Case) -> None:
    CLUSTERS.clear()
    try:
        function()
        for cluster in CLUSTERS:
            cluster.check()
    finally:
        for cluster in CLUSTERS:
            cluster.end()
    for cluster in CLUSTERS:
        cluster.check_logs()  # leaks are reported at the end of a process


def run_case(function: Case, cluster: Cluster | None, heal: bool = False) -> str:
    """"ok", "FAIL" or "skip", printed with its time. heal: first brings up what is down."""
    start = time.monotonic()
    word, note = "ok", ""
    try:
        if cluster and heal:
            if cluster.up != set(cluster.nodes) or not all(map(cluster.runs, cluster.nodes)):
                cluster.start()
            cluster.wait_until_whole()
        if cluster is None:
            run_with_own_clusters(function)
        else:
            function(cluster)
            cluster.check()
    except Skip as reason:
        word, note = "skip", f": {reason}"
    except Exception:
        word, note = "FAIL", "\n" + traceback.format_exc()
    print(f"{word:4} {time.monotonic() - start:6.1f}s  {function.__name__}{note}", flush=True)
    return word


def main(needs_nodes: bool = False, own_clusters: bool = False, **options: Any) -> NoReturn:
    """Runs the cases; words on the command line choose those whose names hold one of them.
    needs_nodes: they take nodes down. own_clusters: they bring up theirs. options go to Cluster().
    Never returns."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # so that clusters are stopped
    if not EXTERNAL and not os.access(BIN + "/craft-broker", os.X_OK):
        sys.exit(f"no programs in {BIN}: run make, or set CRAFT_BIN")
    if EXTERNAL and (needs_nodes or own_clusters):
        print(f"CRAFT_BOOTSTRAP is set, and {SCRIPT} needs nodes of its own")
        sys.exit(SKIPPED)
    chosen = [c for c in CASES
              if len(sys.argv) < 2 or any(word in c.__name__ for word in sys.argv[1:])]
    os.makedirs(DIR, exist_ok=True)
    lock = open(os.path.join(DIR, "lock"), "w")  # held until the process ends
    try:
        fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except OSError:
        sys.exit(f"another run of this test uses {DIR}: wait for it, or set CRAFT_TEST_DIR")
    cluster = None
    if not own_clusters:
        cluster = External() if EXTERNAL else Cluster(**options)
        start = time.monotonic()
        cluster.start()
        print(f"cluster up after {time.monotonic() - start:.1f} s", flush=True)
    words = [run_case(function, cluster, needs_nodes) for function in chosen]
    if cluster:
        cluster.stop()
        try:
            cluster.check_logs()
        except AssertionError as error:
            print(f"FAIL after the stop: {error}")
            words.append("FAIL")
    print(f"{words.count('ok')} passed, {words.count('FAIL')} failed, "
          f"{words.count('skip')} skipped")
    sys.exit(1 if "FAIL" in words or "ok" not in words else 0)
