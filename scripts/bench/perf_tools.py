"""The part `perf-tools` of table.py: kafka-producer-perf-test and kafka-consumer-perf-test.

With one broker they have their default settings, and a topic of one partition. With three they use
idempotence, lz4 and TLS. The rates are those they print.
"""
import contextlib
import re
import time
from collections.abc import Callable, Iterator

from fleet import Client, Figures, Run, new_topic
from measure import Cluster
from synced_cluster import ModelCluster

PARTITIONS = 6
RECORD_BYTES = 1024
FIRST_RATE = 10_000  # records a second, until one is measured
BACKLOG_A_SECOND = 25_000  # records, for each second of a run
DEFAULT_BACKLOG_A_SECOND = 200_000
BOUNDED = {"segment.bytes": str(128 << 20), "retention.bytes": str(128 << 20)}

Pass = tuple[int, float]  # records and seconds of one call of a tool


def has_defaults(cluster: Cluster) -> bool:
    return cluster.size == 1 or isinstance(cluster, ModelCluster)


def partitions_of(cluster: Cluster) -> int:
    return 1 if has_defaults(cluster) else PARTITIONS


def call(jvm: Client, cluster: Cluster, tool: str, topic: str, records: int,
         *options: object) -> str:
    servers = [cluster.bootstrap] if has_defaults(cluster) else [
        ",".join(cluster.tls_address(number) for number in cluster.numbers),
        "--command-config", f"{cluster.secured()}/admin.properties"]
    words = [tool, "--bootstrap-server", *servers, "--topic", topic, "--num-records", records,
             *options]
    jvm.send("\t".join(map(str, words)))
    return "".join(jvm.read_until("done", records / FIRST_RATE))


def produce(jvm: Client, cluster: Cluster, topic: str, records: int) -> Pass:
    settings = [] if has_defaults(cluster) else [
        "--command-property", "acks=all", "enable.idempotence=true", "compression.type=lz4"]
    output = call(jvm, cluster, "ProducerPerformance", topic, records, "--throughput", -1,
                  "--record-size", RECORD_BYTES, *settings)
    summary = re.search(rf"^{records} records sent, ([\d.]+) records/sec.*99\.9th", output, re.M)
    if not summary:
        raise RuntimeError(f"not all records were sent: {output[-2000:]}")
    return records, records / float(summary[1])


def consume(jvm: Client, cluster: Cluster, topic: str, records: int) -> Pass:
    """The time is the tool's fetch.time.ms, which leaves out joining the group."""
    output = call(jvm, cluster, "ConsumerPerformance", topic, records, "--timeout", 60_000,
                  "--group", f"perf-{time.time_ns()}")
    summary = re.search(rf", {records}, [\d.]+, \d+, (\d+), [\d.]+, [\d.]+$", output, re.M)
    if not summary:
        raise RuntimeError(f"not all records were read: {output[-2000:]}")
    return records, int(summary[1]) / 1000


def repeat(cluster: Cluster, seconds: float, one_pass: Callable[[float], Pass]) -> Figures:
    """The tools take a count, not a duration. `one_pass` is given the seconds that remain."""
    records, elapsed, before = 0, 0.0, cluster.cpu_s()
    while elapsed < seconds:
        count, took = one_pass(seconds - elapsed)
        records, elapsed = records + count, elapsed + took
    return {"records/s": records / elapsed, "cpu_us": (cluster.cpu_s() - before) * 1e6 / records}


@contextlib.contextmanager
def producer(jvm: Client, cluster: Cluster) -> Iterator[Run]:
    rate: float = FIRST_RATE

    def one_pass(seconds: float) -> Pass:
        nonlocal rate
        records, took = produce(jvm, cluster, topic, int(rate * (seconds + 1)))
        rate = records / took
        return records, took

    with new_topic(cluster, partitions_of(cluster), BOUNDED) as topic:
        yield lambda seconds: repeat(cluster, seconds, one_pass)


@contextlib.contextmanager
def consumer(jvm: Client, run_s: float, cluster: Cluster) -> Iterator[Run]:
    with new_topic(cluster, partitions_of(cluster), {}) as topic:
        backlog = DEFAULT_BACKLOG_A_SECOND if has_defaults(cluster) else BACKLOG_A_SECOND
        records, _ = produce(jvm, cluster, topic, int(backlog * run_s))
        yield lambda seconds: repeat(cluster, seconds,
                                     lambda _: consume(jvm, cluster, topic, records))
