"""The part `site` of table.py: small batches at a fixed rate, read by groups of real consumers.

One group is librdkafka's, which names all its partitions in every fetch. The other is Java's, which
has fetch sessions. Both have their default settings, and commit their offsets.
"""
import contextlib
import threading
from collections.abc import Iterator

from calls import counting
from confluent_kafka import Consumer
from fleet import GRACE_S, Figures, Load, Run, costs_since, cpu_used, java_client, new_topic
from fleet import offered, pump_fleet
from measure import Cluster, wait_for

PARTITIONS = 3000
MEMBERS = 2
RATE = 1000  # records a second
COUNTED_S = 3


class Member(threading.Thread):
    """Of librdkafka's group."""

    def __init__(self, cluster: Cluster, topic: str) -> None:
        super().__init__()
        self.consumer = Consumer({"bootstrap.servers": cluster.bootstrap, "log_level": 0,
                                  "group.id": topic, "auto.offset.reset": "earliest"})
        self.consumer.subscribe([topic])
        self.records = 0
        self.stopping = False

    def run(self) -> None:
        while not self.stopping:
            self.records += sum(not m.error() for m in self.consumer.consume(10_000, 0.1))
        self.consumer.close()

    def __enter__(self) -> "Member":
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.stopping = True
        self.join()


def site(partitions: int, rate: int, jars: str) -> Load:
    """A rate of 0 is full speed."""
    @contextlib.contextmanager
    def load(cluster: Cluster) -> Iterator[Run]:
        def deliver(seconds: float, *options: object) -> Figures:
            """The costs count until both groups have read every record."""
            before, read = cpu_used(cluster), sum(m.records for m in members)
            done = pump_fleet(cluster, topic, seconds, "--idempotent", *options)
            if java.request(int(done["records"]))["surplus"]:
                raise RuntimeError("Java's group has read records twice")
            wait_for(lambda: sum(m.records for m in members) - read == done["records"],
                     "librdkafka's group to read each record once")
            return {"records/s": done["records"] / done["seconds"], "p50_ms": done["p50_ms"],
                    **costs_since(cluster, before, done["records"])}

        def counts_per_record() -> Figures:
            """In a run of its own, as counting takes CPU time."""
            read = sum(m.records for m in members)
            with counting(cluster.pids("broker")) as counts:
                deliver(COUNTED_S, "--rate", rate)
            records = sum(m.records for m in members) - read
            return {kind: count / records for kind, count in counts.items()}

        def run(seconds: float) -> Figures:
            if not rate:
                return deliver(seconds)
            figures = offered(rate, deliver(seconds, "--rate", rate))
            return figures | counts_per_record() if cluster.has_main_loop else figures

        with contextlib.ExitStack() as undo:
            topic = undo.enter_context(new_topic(cluster, partitions, {}))
            members = [undo.enter_context(Member(cluster, topic)) for _ in range(MEMBERS)]
            java = undo.enter_context(
                java_client(jars, "Group.java", cluster.bootstrap, topic, MEMBERS))
            wait_for(lambda: all(m.consumer.assignment() for m in members), "the assignments")
            # The first write of a log creates its files.
            deliver(GRACE_S, "--connections", 1, "--in-flight", 1, "--total", 5 * partitions,
                    "--batches", partitions // 30)
            yield run

    return load
