"""The clusters of stalls.py, whose syncs are slow, and the producers that it measures."""
import contextlib
import os
import struct
import subprocess
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import NamedTuple

from confluent_kafka.admin import NewTopic

import mirror  # first: it finds the modules of tests/e2e and jepsen
from bench import Craft
from fleet import SYNCED, Client, Figures, pump_consume, pump_fleet
from lib import Node, Samples, scrape, wait_for
from measure import PUMP
from nemesis import preload
from raw import TOPIC, Raw

SLOW_DISK = os.path.join(os.path.dirname(PUMP), "slow_disk.so")
SYNC_MS = 3
RATE = 200  # of each measured producer, in requests a second
DEADLINE_S = 120
POLL_S = 0.5  # polling shares the cores with what is measured
SCRAPE_S = 2  # a scrape holds up a main loop for milliseconds
SETTINGS = {"craft.journal.bytes": 16 << 20, "log.retention.check.interval.ms": 1000,
            "log.initial.task.delay.ms": 1000, "craft.http.listener": "127.0.0.1:0",
            "craft.metrics.partitions": "false", "craft.log.scrub.interval.ms": 0}
# The first write to a segment is synced outside the journal, so it can wait for other work.
ROLLING = {"segment.ms": "200000", "segment.jitter.ms": "190000"}


class Topic(NamedTuple):
    name: str
    partitions: int  # a multiple of the number of brokers
    replicas: int = 3
    config: dict[str, str] = {}


PLAIN = Topic("plain", 960)
FLUSHED = Topic("flushed", 30, config=SYNCED | ROLLING)
JOURNALED = Topic("journaled", 2010, config=SYNCED)


def poll(condition: Callable[[], object], what: str, interval_s: float = POLL_S) -> None:
    deadline = time.monotonic() + DEADLINE_S
    while not condition():
        if time.monotonic() > deadline:
            raise TimeoutError(f"not within {DEADLINE_S} s: {what}")
        time.sleep(interval_s)


class SlowCluster(Craft):
    """Three controllers and three brokers with two log directories each, or one of everything."""

    def __init__(self, programs: str, name: str, is_single: bool = False) -> None:
        self.size = 1 if is_single else 3
        super().__init__(programs, name)
        self.address = self.bootstrap.split(",")[0]
        self.layout = [] if is_single else ["--log-dirs", "2"]
        self.settings = dict(SETTINGS)
        self.environment = {"LD_PRELOAD": SLOW_DISK, "JEPSEN_FAULTS": self.dir + ".faults"}
        self.nodes = [Node(f"{self.dir}/broker-{n}") for n in self.numbers]
        self.topics: set[str] = set()  # all that were ever added

    def __enter__(self) -> "SlowCluster":
        Path(self.environment["JEPSEN_FAULTS"]).write_bytes(bytes(preload.SIZE))
        self.delay_syncs(SYNC_MS)
        try:
            self.fresh()
            for pid in self.pids("broker"):
                assert ".faults" in Path(f"/proc/{pid}/maps").read_text(), f"no {SLOW_DISK}"
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self.sh("kill", check=False)

    def delay_syncs(self, ms: int) -> None:
        offset, kind = preload.FIELDS["sync_delay_ms"]
        with open(self.environment["JEPSEN_FAULTS"], "r+b") as faults:
            os.pwrite(faults.fileno(), struct.pack(kind, ms), offset)

    def replicate_over_long_link(self) -> None:
        """Needs mirror.long_link(). Clients and controllers stay near."""
        for n in self.numbers:
            near, port = f"PLAINTEXT://127.0.0.1:{self.port_base + n}", self.port_base + 2000 + n
            self.settings |= {
                "listeners": f"{near},FAR://{mirror.HERE}:{port}",
                "advertised.listeners": f"{near},FAR://{mirror.THERE}:{port}",
                "inter.broker.listener.name": "FAR",
                "listener.security.protocol.map":
                    "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,FAR:PLAINTEXT"}
            self.sh("stop", f"broker-{n}")
            self.sh("start", f"broker-{n}", *self.overrides())
        self.wait_whole()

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
        return [[self.numbers[(p + i) % self.size] for i in range(topic.replicas)]
                for p in range(topic.partitions)]

    def add(self, topic: Topic) -> None:
        """Returns when all replicas exist."""
        def leaders_serve() -> bool:
            with pump_consume(self, topic.name):
                return True

        admin = self.admin()
        new = NewTopic(topic.name, topic.partitions, replica_assignment=self.placement(topic),
                       config={"min.insync.replicas": str(min(topic.replicas, 2)), **topic.config})
        admin.create_topics([new], request_timeout=DEADLINE_S)[topic.name].result()
        self.topics.add(topic.name)
        poll(lambda: len(self.logs(topic)) == topic.partitions * topic.replicas,
             f"the logs of {topic.name}")
        wait_for(leaders_serve, DEADLINE_S, f"the leaders of {topic.name}")

    def add_and_sync(self, topic: Topic) -> None:
        """Also waits for the background flush that each new log gets."""
        expected = self.log_flushes() + topic.partitions * topic.replicas // self.size
        self.add(topic)
        poll(lambda: self.log_flushes() >= expected, f"the first flushes of {topic.name}", SCRAPE_S)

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

    def fill(self, topic: Topic, records: int) -> None:
        """With records of 1 KiB."""
        pump_fleet(self, topic.name, DEADLINE_S, "--connections", 1, "--batches", 1,
                   "--records", 250, "--total", records)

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
        topics = PLAIN, FLUSHED
        self.write_to_each(FLUSHED)  # or the rolls that came due since the last window would count
        with contextlib.ExitStack() as undo:
            producers = [undo.enter_context(self.producer(topic, RATE)) for topic in topics]
            began, cpu_s = time.monotonic(), self.cpu_s()
            yield figures
            figures["s"] = time.monotonic() - began
            figures["server_cores"] = (self.cpu_s() - cpu_s) / figures["s"]
            for producer in producers:
                producer.send("stop")
            for topic, producer in zip(topics, producers):
                done = producer.response()
                assert done["records"] >= RATE * (figures["s"] - POLL_S), "writes were left out"
                figures |= {f"{topic.name}_{key}": done[key]
                            for key in ("p50_ms", "p99_ms", "max_ms")}
