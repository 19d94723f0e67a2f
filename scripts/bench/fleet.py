"""The small-batch loads of table.py: many producers, 300 partitions, replication factor 3.

A load is a context manager that prepares a cluster and yields a function. That function runs the
load for some seconds and returns figures by name.
"""
import contextlib
import functools
import glob
import json
import os
import re
import select
import subprocess
import time
from collections.abc import Callable, Iterator
from typing import IO, Any, ContextManager

from confluent_kafka.admin import ConfigResource, NewTopic
from measure import PUMP, ROOT, Cluster, wait_for
from size import sized

Figures = dict[str, float]
Run = Callable[[float], Figures]
Load = Callable[[Cluster], ContextManager[Run]]

FLOOR = os.path.join(os.path.dirname(PUMP), "floor")
PARTITIONS = sized(30, 300)
REPLICAS = 3
GROUPS = 3
BATCH_BYTES = 1102  # one record of `pump fleet`, as stored
SYNCED = {"flush.messages": "1"}
SINGLE = ["--connections", 1, "--in-flight", 1, "--batches", 1, "--record-bytes", 200]
QUIET_RATE = 200
SUSTAINED = 0.98  # of the offered rate
PERCENTILES = ("p50_ms", "p99_ms", "p99.9_ms")
GRACE_S = 90  # beyond its duration, before a client counts as hung

# Old records, for a reader that lags and for retention.
BACKLOG_PARTITIONS = 12
BACKLOG_RATE = sized(10_000, 100_000)  # records of 1 KiB a second, the same for every system
DELETED_RATE = 40_000
RECOVERED_RATE = 40_000
BACKLOG = {"segment.bytes": str(sized(1, 4) << 20)}


def pump_fleet(cluster: Cluster, topic: str, seconds: float, *options: object) -> Figures:
    words = ["fleet", cluster.bootstrap.split(",")[0], topic, int(seconds * 1000), *options]
    done = subprocess.run([PUMP, *map(str, words)], capture_output=True, text=True,
                          timeout=seconds + GRACE_S)
    if done.returncode:
        raise RuntimeError(done.stderr.strip())
    return json.loads(done.stdout)


class Client:
    """A process that prints "ready", and then responds to each line with a line of JSON."""

    def __init__(self, *command: object) -> None:
        self.process = subprocess.Popen(list(map(str, command)), stdin=subprocess.PIPE,
                                        stdout=subprocess.PIPE, stderr=subprocess.STDOUT, bufsize=0)

    def __enter__(self) -> "Client":
        try:
            self.read_until("ready", 0)
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        with self.process:
            self.process.kill()

    def read_until(self, prefix: str, seconds: float) -> list[str]:
        """The lines up to and including the first with this prefix."""
        output: IO[Any] | None = self.process.stdout
        assert output is not None
        end, skipped = time.monotonic() + seconds + GRACE_S, ""
        while select.select([output], [], [], max(end - time.monotonic(), 0))[0]:
            line = output.readline().decode()
            if line.startswith(prefix):
                return [*skipped.splitlines(keepends=True), line]
            if not line:
                raise RuntimeError(f"the client has exited: {skipped[-2000:].strip()}")
            skipped += line
        raise TimeoutError(f"the client does not respond: {skipped[-2000:].strip()}")

    def send(self, line: object) -> None:
        assert self.process.stdin is not None
        with contextlib.suppress(BrokenPipeError):  # its output says why
            self.process.stdin.write(f"{line}\n".encode())

    def request(self, line: object, seconds: float = 0) -> Figures:
        self.send(line)
        return self.response(seconds)

    def response(self, seconds: float = 0) -> Figures:
        return json.loads(self.read_until("{", seconds)[-1])


def java_client(jars: str, source: str, *arguments: object) -> Client:
    log = f"-Dlog4j2.configurationFile={os.path.dirname(jars)}/log4j2.properties"
    return Client("java", "-Xms1g", "-Xmx1g", "-Duser.language=en", log, "-cp", f"{jars}/*",
                  os.path.join(ROOT, "tests", "bench", source), *arguments)


def pump_consume(cluster: Cluster, topic: str, *options: object) -> Client:
    return Client(PUMP, "consume", cluster.bootstrap.split(",")[0], topic, *options)


def create_topic(cluster: Cluster, partitions: int, config: dict[str, str]) -> str:
    topic, admin = f"bench-{time.time_ns()}", cluster.admin()
    majority = {"min.insync.replicas": str(cluster.size // 2 + 1)}
    wanted = NewTopic(topic, partitions, cluster.size, config=majority | config)
    admin.create_topics([wanted], request_timeout=60)[topic].result(60)

    def leaders_serve() -> bool:
        with pump_consume(cluster, topic):
            return True

    wait_for(leaders_serve, "the leaders of " + topic)
    return topic


@contextlib.contextmanager
def new_topic(cluster: Cluster, partitions: int, config: dict[str, str]) -> Iterator[str]:
    topic = create_topic(cluster, partitions, config)
    try:
        yield topic
    finally:
        cluster.delete(topic)


@functools.cache
def shared_topic(cluster: Cluster) -> str:
    """For the loads that write little: creating and deleting a topic takes longer than they."""
    return create_topic(cluster, PARTITIONS, {})


def thread_cpu_s(thread: int) -> float:
    with open(f"/proc/{thread}/task/{thread}/schedstat") as stat:
        return int(stat.read().split()[0]) / 1e9


def main_loops_cpu_s(cluster: Cluster) -> float:
    """The main loop of a craft broker runs on the first thread of its process."""
    return sum(map(thread_cpu_s, cluster.pids("broker")))


def offered(rate: int, figures: Figures) -> Figures:
    """Marks a run that fell behind: its latency only says how long the run was."""
    return {**figures, "saturated": float(figures["records/s"] < SUSTAINED * rate)}


def cpu_used(cluster: Cluster) -> list[float]:
    return [cluster.cpu_s(), cluster.cpu_s("broker"), main_loops_cpu_s(cluster)]


def costs_since(cluster: Cluster, before: list[float], records: float) -> Figures:
    """`before` is from cpu_used()."""
    servers, brokers, main_loops = (now - then for now, then in zip(cpu_used(cluster), before))
    figures = {"cpu_us": servers * 1e6 / records}
    if cluster.has_main_loop and brokers > 0:
        figures["main_loop_%"] = 100 * main_loops / brokers
        figures["main_loop_us"] = main_loops * 1e6 / records
    return figures


def produce(cluster: Cluster, topic: str, seconds: float, *options: object) -> Figures:
    before = cpu_used(cluster)
    done = pump_fleet(cluster, topic, seconds, *options)
    return {"records/s": done["records"] / done["seconds"],
            **costs_since(cluster, before, done["records"]),
            "client_cpu_us": done["cpu_s"] * 1e6 / done["records"],
            "records": done["records"], **{key: done[key] for key in PERCENTILES}}


def producers(config: dict[str, str], *options: object, partitions: int = PARTITIONS) -> Load:
    @contextlib.contextmanager
    def load(cluster: Cluster) -> Iterator[Run]:
        with new_topic(cluster, partitions, config) as topic:
            # Under the full load, cold followers that still create their logs drop out of the ISR.
            pump_fleet(cluster, topic, GRACE_S, "--connections", 1, "--in-flight", 1,
                       "--total", partitions)
            yield lambda seconds: produce(cluster, topic, seconds, *options)

    return load


@contextlib.contextmanager
def restarts(cluster: Cluster) -> Iterator[Run]:
    """Each run has a new topic, so that the broker recovers the same amount every time."""
    def run(seconds: float) -> Figures:
        with new_topic(cluster, PARTITIONS, {}) as topic:
            pump_fleet(cluster, topic, seconds, "--rate", RECOVERED_RATE)
            cluster.kill("broker-1")
            admin = cluster.admin()
            wait_for(lambda: 1 not in admin.list_topics(timeout=10).brokers, "the fencing")
            began = time.monotonic()
            cluster.start("broker-1")
            cluster.wait_whole()
            return {"in_sync_ms": (time.monotonic() - began) * 1000}

    yield run


def light(*options: object) -> Load:
    return lambda cluster: contextlib.nullcontext(
        lambda seconds: produce(cluster, shared_topic(cluster), seconds, *options))


@contextlib.contextmanager
def quiet(cluster: Cluster) -> Iterator[Run]:
    with light(*SINGLE, "--rate", QUIET_RATE)(cluster) as run:
        yield lambda seconds: offered(QUIET_RATE, run(seconds))


def bare_appends(directory: str, seconds: float) -> Figures:
    """What the replicas of a record cost in a loop that only appends to as many files."""
    words = [FLOOR, directory, BATCH_BYTES, seconds, PARTITIONS]
    done = json.loads(subprocess.check_output(list(map(str, words))))
    return {"cpu_us": REPLICAS * done["cpu_s"] * 1e6 / done["appends"]}


# ---- from producer to consumer ----


def end_to_end(cluster: Cluster, seconds: float, rate: int) -> Figures:
    topic = shared_topic(cluster)
    with pump_consume(cluster, topic, "--consumers", GROUPS) as consumers:
        produced = produce(cluster, topic, seconds, "--rate", rate)
        consumed = consumers.request(int(produced["records"]))
    return offered(rate, {"records/s": produced["records/s"], "cpu_us": produced["cpu_us"],
                          **{key: consumed[key] for key in PERCENTILES}})


def at_the_end(rate: int) -> Load:
    return lambda cluster: contextlib.nullcontext(
        lambda seconds: end_to_end(cluster, seconds, rate))


def segments(cluster: Cluster, topic: str) -> list[str]:
    """Also those that are renamed and wait to be unlinked."""
    return glob.glob(f"{cluster.dir}/*/{topic}-*/*.log*")


def stored_bytes(cluster: Cluster, topic: str) -> int:
    total = 0
    for path in segments(cluster, topic):
        with contextlib.suppress(FileNotFoundError):
            total += os.path.getsize(path)
    return total


def evict(cluster: Cluster, topic: str) -> None:
    """Drops the topic's clean pages from the page cache."""
    for path in segments(cluster, topic):
        with open(path, "rb") as segment:
            os.posix_fadvise(segment.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def disk_read_bytes(cluster: Cluster) -> int:
    total = 0
    for pid in cluster.pids("broker"):
        with open(f"/proc/{pid}/io") as io:
            total += int(re.findall(r"^read_bytes: (\d+)", io.read(), re.M)[0])
    return total


@contextlib.contextmanager
def backlog(cluster: Cluster, records: int) -> Iterator[str]:
    with new_topic(cluster, BACKLOG_PARTITIONS, BACKLOG) as topic:
        pump_fleet(cluster, topic, 60, "--connections", 1, "--batches", 1, "--records", 250,
                   "--total", records)
        os.sync()
        yield topic


def beside_disk_reader(rate: int, longest_s: float) -> Load:
    """A fourth consumer reads another topic, none of which is in the page cache."""
    @contextlib.contextmanager
    def load(cluster: Cluster) -> Iterator[Run]:
        def run(seconds: float) -> Figures:
            evict(cluster, old)
            before = disk_read_bytes(cluster)
            with pump_consume(cluster, old, "--rate", BACKLOG_RATE) as reader:
                figures = end_to_end(cluster, seconds, rate)
                read = reader.request(0)
            from_disk = disk_read_bytes(cluster) - before
            return {**figures, "reader_records/s": read["records"] / read["seconds"],
                    "disk_MB/s": from_disk / read["seconds"] / 1e6}

        with backlog(cluster, int(BACKLOG_RATE * (longest_s + 1))) as old:
            yield run

    return load


def beside_retention(rate: int) -> Load:
    """Each run lowers retention.bytes of another topic. The brokers check it every second, and
    unlink the segments a second later, so a run needs three seconds to include all of it."""
    def run(cluster: Cluster, seconds: float) -> Figures:
        with backlog(cluster, int(DELETED_RATE * seconds)) as old:
            before, admin = stored_bytes(cluster, old), cluster.admin()
            config = ConfigResource("topic", old, {**BACKLOG, "retention.bytes": "1"})
            admin.alter_configs([config])[config].result(30)
            figures = end_to_end(cluster, seconds, rate)
            return {**figures, "deleted_MB": (before - stored_bytes(cluster, old)) / 1e6}

    return lambda cluster: contextlib.nullcontext(functools.partial(run, cluster))


def java_clients(rate: int, jars: str) -> Load:
    @contextlib.contextmanager
    def load(cluster: Cluster) -> Iterator[Run]:
        with java_client(jars, "EndToEnd.java", cluster.bootstrap, shared_topic(cluster), GROUPS,
                         rate) as client:
            yield lambda seconds: offered(rate, client.request(seconds, seconds))

    return load
