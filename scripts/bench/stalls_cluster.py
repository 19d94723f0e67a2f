"""The clusters of stalls.py, whose syncs are slow, and the producers that it measures."""
import contextlib
import os
import struct
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import NamedTuple

from confluent_kafka.admin import NewTopic

import measure
import mirror  # noqa: F401  # it finds the modules of tests/e2e and jepsen
from bench import Craft
from fleet import SYNCED, Client, Figures, pump_consume, pump_fleet
from lib import Node, Samples, scrape, wait_for
from measure import PUMP, TIMER_MS
from nemesis import preload
from raw import BROKER, TOPIC, Raw
from size import IS_SMALL, sized

SLOW_DISK = os.path.join(os.path.dirname(PUMP), "slow_disk.so")
SYNC_MS = 3
RATE = 200  # of each measured producer, in requests a second
DEADLINE_S = 120
POLL_S = sized(0.1, 0.5)  # polling shares the cores with what is measured
GLANCE_S = 0.1  # for conditions that cost little, and whose time is a figure
SCRAPE_S = sized(0.1, 2)  # a scrape holds up a main loop for milliseconds
SETTINGS = {"craft.journal.bytes": 16 << 20, "log.retention.check.interval.ms": TIMER_MS,
            "log.initial.task.delay.ms": TIMER_MS, "craft.http.listener": "127.0.0.1:0",
            "craft.metrics.partitions": "false", "craft.log.scrub.interval.ms": 0}
# The first write to a segment is synced outside the journal, so it can wait for other work.
ROLLING = {"segment.ms": "200000", "segment.jitter.ms": "190000"}
BUSY = f"import time\nend = time.time() + {2 * DEADLINE_S}\nwhile time.time() < end: pass"


class Topic(NamedTuple):
    name: str
    partitions: int  # a multiple of the number of brokers
    replicas: int = 3
    config: dict[str, str] = {}
    leaders: int = 0  # only so many brokers lead; 0: all


PLAIN = Topic("plain", sized(30, 960))
FLUSHED = Topic("flushed", sized(3, 30), config=SYNCED | ROLLING)
JOURNALED = Topic("journaled", sized(30, 2010), config=SYNCED)


def poll(condition: Callable[[], object], what: str, interval_s: float = POLL_S) -> None:
    deadline = time.monotonic() + DEADLINE_S
    while not condition():
        if time.monotonic() > deadline:
            raise TimeoutError(f"not within {DEADLINE_S} s: {what}")
        time.sleep(interval_s)


@contextlib.contextmanager
def busy_processes(count: int) -> Iterator[None]:
    with contextlib.ExitStack() as undo:
        for _ in range(count):
            undo.callback(undo.enter_context(subprocess.Popen([sys.executable, "-c", BUSY])).kill)
        yield


@contextlib.contextmanager
def bare_syncs(directory: str, figures: Figures) -> Iterator[None]:
    """Syncs a file of its own ten times a second, which shows whether the machine stalls."""
    def longest_s() -> float:
        longest = 0.0
        with tempfile.TemporaryFile(dir=directory) as file:
            while not done.wait(GLANCE_S):
                began = time.monotonic()
                os.pwrite(file.fileno(), bytes(1024), 0)
                os.fdatasync(file)
                longest = max(longest, time.monotonic() - began)
        return longest

    done = threading.Event()
    with ThreadPoolExecutor(1) as pool:
        result = pool.submit(longest_s)
        try:
            yield
        finally:
            done.set()
    figures["bare_sync_max_ms"] = result.result() * 1000


class SlowCluster(Craft):
    """One controller, and brokers that have two log directories each if there are three.

    The nodes run in the session of this program. With autogroups Linux shares out the cores by
    session, and priorities count only within one.
    """

    controllers = 1
    syncs = False  # so that each job is measured beside a synced and an unsynced topic

    def __init__(self, programs: str, name: str, size: int = 3) -> None:
        self.size = size
        super().__init__(programs, name)
        self.address = self.bootstrap.split(",")[0]
        self.layout = ["--log-dirs", "2"] if size == 3 else []
        self.settings = dict(SETTINGS)
        self.environment = {"LD_PRELOAD": SLOW_DISK, "JEPSEN_FAULTS": self.dir + ".faults"}
        self.controller = self.node("controller", 1)
        self.nodes = [self.node("broker", n) for n in self.numbers]
        self.topics: set[str] = set()  # all that were ever added
        self.measured: list[Topic] = []  # each has a producer during a window
        self.busy = 0  # processes during a window

    def node(self, role: str, number: int) -> Node:
        path = f"{self.dir}/{role}-{number}"
        return Node(path, command=[f"{self.bin}/craft-{role}", "--config", f"{path}.properties"],
                    env=os.environ | self.environment)

    def __enter__(self) -> "SlowCluster":
        Path(self.environment["JEPSEN_FAULTS"]).write_bytes(bytes(preload.SIZE))
        try:
            self.fresh()  # `craft cluster` formats them, but gives each node a session
            self.stop()
            self.launch(self.controller)
            for n, node in zip(self.numbers, self.nodes):
                settings = measure.SETTINGS | self.settings | self.listeners(n)
                with open(node.properties, "a") as file:
                    file.writelines(f"{key}={value}\n" for key, value in settings.items())
                self.launch(node)
            self.wait_whole()
            for pid in self.pids("broker"):
                assert ".faults" in Path(f"/proc/{pid}/maps").read_text(), f"no {SLOW_DISK}"
            self.delay_syncs(SYNC_MS)
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self.sh("kill", check=False)
        for node in self.controller, *self.nodes:
            node.kill()

    def overrides(self) -> list[str]:
        return []  # they would go to the controller too

    def launch(self, node: Node) -> None:
        node.launch()
        Path(f"{node.path}.pid").write_text(f"{node.pid}\n")
        node.wait_for_line(": listening")

    def listeners(self, broker: int) -> dict[str, str]:
        return {}

    def replication_port(self, broker: int) -> int:
        return int(self.port_base + 2000 + broker)

    def replication_listener(self, broker: int, bound: str, advertised: str) -> dict[str, str]:
        """Settings for a second listener, which only the other brokers use."""
        near = f"PLAINTEXT://127.0.0.1:{self.port_base + broker}"
        port = self.replication_port(broker)
        return {"listeners": f"{near},FAR://{bound}:{port}",
                "advertised.listeners": f"{near},FAR://{advertised}:{port}",
                "inter.broker.listener.name": "FAR",
                "listener.security.protocol.map":
                    "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,FAR:PLAINTEXT"}

    def delay_syncs(self, ms: int) -> None:
        self.set_fault("sync_delay_ms", ms)

    def set_fault(self, name: str, value: int) -> None:
        offset, kind = preload.FIELDS[name]
        with open(self.environment["JEPSEN_FAULTS"], "r+b") as faults:
            os.pwrite(faults.fileno(), struct.pack(kind, value), offset)

    def command(self, *words: str) -> None:
        done = subprocess.run([self.craft, *words, "--bootstrap-server", self.address],
                              capture_output=True, text=True, timeout=DEADLINE_S)
        assert done.returncode == 0, done.stderr

    # ---- metrics ----

    def scrapes(self) -> Iterator[Samples]:
        return map(scrape, self.nodes)

    def total(self, name: str) -> float:
        return sum(samples.value(name) or 0 for samples in self.scrapes())

    def log_flushes(self) -> float:
        """Of single logs, on the first broker. The histogram counts the journal's commits too."""
        samples = scrape(self.nodes[0])
        return ((samples.value("craft_log_flush_seconds_count") or 0) -
                (samples.value("craft_journal_commits_total") or 0))

    # ---- topics ----

    def placement(self, topic: Topic) -> list[list[int]]:
        leaders = topic.leaders or self.size
        return [[self.numbers[(p % leaders + i) % self.size] for i in range(topic.replicas)]
                for p in range(topic.partitions)]

    def renamed(self, topic: Topic) -> Topic:
        """Gives it a name that is new here, so that a job can run again."""
        return topic._replace(name=f"{topic.name}{len(self.topics)}")

    def add(self, topic: Topic) -> None:
        """Returns when all replicas exist."""
        def logs_exist() -> bool:
            while missing and self.log_of(topic, *missing[-1]):
                missing.pop()
            return not missing

        admin, missing = self.admin(), self.replicas(topic)
        new = NewTopic(topic.name, topic.partitions, replica_assignment=self.placement(topic),
                       config={"min.insync.replicas": str(min(topic.replicas, 2)), **topic.config})
        admin.create_topics([new], request_timeout=DEADLINE_S)[topic.name].result()
        self.topics.add(topic.name)
        poll(logs_exist, f"the logs of {topic.name}", GLANCE_S)
        self.wait_until_served(topic)

    def wait_until_served(self, topic: Topic) -> None:
        def leaders_serve() -> bool:
            with pump_consume(self, topic.name):
                return True

        wait_for(leaders_serve, DEADLINE_S, f"the leaders of {topic.name}")

    def add_and_sync(self, topic: Topic) -> float:
        """Also waits for the background flush that each new log gets. Returns the seconds that
        add() took."""
        expected = self.log_flushes() + topic.partitions * topic.replicas // self.size
        began = time.monotonic()
        self.add(topic)
        seconds = time.monotonic() - began
        poll(lambda: self.log_flushes() >= expected, f"the first flushes of {topic.name}", SCRAPE_S)
        return seconds

    def prepare(self, topic: Topic) -> None:
        """Adds it and writes to each partition. The syncs are fast meanwhile, to save time."""
        self.delay_syncs(0)
        if topic.config.items() >= SYNCED.items():
            self.add(topic)  # each first write syncs its log
        else:
            self.add_and_sync(topic)
        self.write_to_each(topic)
        self.delay_syncs(SYNC_MS)

    def add_measured(self, *topics: Topic) -> None:
        for topic in topics:
            self.prepare(topic)
        self.measured += topics

    def remove(self, topic: Topic) -> None:
        """Returns when its files are gone."""
        self.delete(topic.name)
        poll(lambda: not self.logs(topic), f"the removal of {topic.name}")

    def retire(self, topic: Topic) -> None:
        """Deletes it but leaves its files, as ext4 creates files slowly after a large removal."""
        def set_delay(ms: int) -> None:
            with Raw(self.address) as admin:
                admin.set_config(BROKER, "", "log.segment.delete.delay.ms", str(ms))

        set_delay(24 * 3600 * 1000)
        self.delete(topic.name)
        poll(lambda: all(log.endswith("-delete") for log in self.logs(topic)), "the deletion")
        set_delay(TIMER_MS)

    @contextlib.contextmanager
    def temporary(self, topic: Topic) -> Iterator[Topic]:
        topic = self.renamed(topic)
        self.add(topic)
        yield topic
        self.remove(topic)

    def replicas(self, topic: Topic) -> list[tuple[int, int]]:
        """The partition and the broker of each."""
        return [(p, n) for p, brokers in enumerate(self.placement(topic)) for n in brokers]

    def log_of(self, topic: Topic, partition: int, broker: int) -> str | None:
        paths = (f"{directory}/{topic.name}-{partition}" for directory in self.log_dirs(broker))
        return next((path for path in paths if os.path.isdir(path)), None)

    def segments(self, topic: Topic, broker: int) -> list[Path]:
        logs = (self.log_of(topic, p, broker) for p in range(topic.partitions))
        return [segment for log in logs if log for segment in Path(log).glob("*.log")]

    def size_on(self, topic: Topic, broker: int) -> int:
        """Unlike stored_bytes(), this costs little beside thousands of other logs."""
        return sum(segment.stat().st_size for segment in self.segments(topic, broker))

    def log_dirs(self, broker: int) -> list[str]:
        first = f"{self.dir}/broker-{broker}"
        return [first, first + ".2"] if "--log-dirs" in self.layout else [first]

    def logs(self, topic: Topic) -> list[str]:
        """The replicas' directories, including those that are being moved or deleted."""
        prefix = topic.name + "-"
        return [f"{directory}/{name}" for n in self.numbers for directory in self.log_dirs(n)
                for name in os.listdir(directory) if name.startswith(prefix)]

    def configure(self, topic: Topic, name: str, value: str) -> None:
        with Raw(self.address) as admin:
            admin.set_config(TOPIC, topic.name, name, value)

    def write_to_each(self, topic: Topic, record_bytes: int = 100) -> None:
        """One record to every partition."""
        pump_fleet(self, topic.name, DEADLINE_S, "--connections", 1, "--in-flight", 1,
                   "--batches", topic.partitions // self.size,
                   "--record-bytes", record_bytes, "--total", topic.partitions)

    def fill(self, topic: Topic, records: int, *options: object) -> None:
        """With records of 1 KiB."""
        pump_fleet(self, topic.name, DEADLINE_S, "--connections", 1, "--batches", 1,
                   "--records", 250, "--total", records, *options)

    # ---- the measurement ----

    def producer(self, topic: Topic, rate: int, *options: object) -> Client:
        """Sends single records at a fixed rate, until it gets a line."""
        return Client(PUMP, "fleet", self.address, topic.name, 10 * DEADLINE_S * 1000,
                      "--batches", 1, "--rate", rate, "--until-input", *options)

    @contextlib.contextmanager
    def window(self) -> Iterator[Figures]:
        """Measures all writes that are due while the block runs. The figures are added at its end.
        """
        figures: Figures = {}
        topics = self.measured
        if FLUSHED in topics:
            self.write_to_each(FLUSHED)  # or the rolls that came due since the last window count
        with contextlib.ExitStack() as undo:
            undo.enter_context(busy_processes(self.busy))
            if FLUSHED in topics:
                undo.enter_context(bare_syncs(self.dir, figures))
            producers = [undo.enter_context(self.producer(topic, RATE)) for topic in topics]
            began, cpu_s = time.monotonic(), self.cpu_s()
            yield figures
            figures["s"] = time.monotonic() - began
            figures["server_cores"] = (self.cpu_s() - cpu_s) / figures["s"]
            figures["cpu_us"] = figures["server_cores"] * 1e6 / (RATE * len(topics))
            for producer in producers:
                producer.send("stop")
            for topic, producer in zip(topics, producers):
                done = producer.response()
                assert IS_SMALL or done["records"] >= RATE * (figures["s"] - POLL_S), \
                    "writes were left out"
                figures |= {f"{topic.name}_{key}": done[key]
                            for key in ("p50_ms", "p99_ms", "max_ms")}
