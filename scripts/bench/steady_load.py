"""The part `soak` of table.py: a fixed load, whose last sixth is compared with its first.

Small batches go to a topic with a short retention, and three consumers follow it; these clients
reconnect every minute. A librdkafka producer and a group member stay throughout, on a compacted
topic. Every two seconds another producer and consumer come and go.
"""
import contextlib
import itertools
import os
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from statistics import median

from confluent_kafka import Consumer, KafkaError, Producer
from fleet import GROUPS, Figures, create_topic, produce, pump_consume, stored_bytes
from measure import DEADLINE_S, Cluster
from size import sized

RATE = 1000  # records of 1 KiB a second
KEYS = 1000
RECORDS_A_VISIT = 200
VISIT_S = sized(0.2, 2)
MINUTE_S = sized(1, 60)
WARM_MINUTES = sized(1, 2)  # until retention and expiry remove as much as is added
# What a client leaves behind expires within the warm-up, not after days.
SETTINGS = {"producer.id.expiration.ms": 60_000, "producer.id.expiration.check.interval.ms": 10_000,
            "offsets.retention.minutes": 1, "offsets.retention.check.interval.ms": 10_000,
            "offsets.topic.num.partitions": 3}
SEGMENTS = {"segment.bytes": str(1 << 20)}
# The largest factor by which a figure may get worse.
DRIFT_MAX = {"records/s": 1.01, "p99_ms": 2, "broker_MiB": 1.1, "controller_MiB": 1.1,
             "descriptors": 1.1, "retained_MB": 1.25, "compacted_MB": 1.25}


class Visitors:
    """The clients of the compacted topic."""

    def __init__(self, cluster: Cluster, topic: str) -> None:
        self.config = {"bootstrap.servers": cluster.bootstrap, "log_level": 0}
        self.topic = topic
        self.keys = itertools.cycle(range(KEYS))
        self.visits = 0
        self.producer = self.new_producer()
        self.member = self.new_consumer("resident")

    def new_producer(self) -> Producer:
        producer = Producer({**self.config, "enable.idempotence": True})
        producer.list_topics(self.topic, DEADLINE_S)
        return producer

    def new_consumer(self, group: str) -> Consumer:
        consumer = Consumer({**self.config, "group.id": group, "auto.offset.reset": "earliest"})
        consumer.subscribe([self.topic])
        return consumer

    def send(self, producer: Producer, count: int) -> None:
        errors: list[KafkaError | None] = []
        for key in itertools.islice(self.keys, count):
            producer.produce(self.topic, bytes(1024), str(key),
                             on_delivery=lambda error, _: errors.append(error))
        if producer.flush(DEADLINE_S) or any(errors):
            raise RuntimeError(f"records were not delivered: {set(errors)}")

    @staticmethod
    def receive(consumer: Consumer, count: int) -> None:
        records = consumer.consume(count, DEADLINE_S)
        if len(records) < count or any(record.error() for record in records):
            raise RuntimeError(f"a consumer did not get its {count} records")
        consumer.commit(asynchronous=False)

    def visit(self) -> None:
        self.visits += 1
        for producer in self.producer, self.new_producer():
            self.send(producer, RECORDS_A_VISIT // 2)
        self.receive(self.member, RECORDS_A_VISIT)
        with contextlib.closing(self.new_consumer(f"visitor-{self.visits}")) as visitor:
            self.receive(visitor, 1)

    def close(self) -> None:
        self.member.close()


def medians(samples: list[Figures]) -> Figures:
    return {key: median(sample[key] for sample in samples) for key in samples[0]}


def resources(cluster: Cluster, retained: str, compacted: str) -> Figures:
    pids = cluster.pids("broker") + cluster.pids("controller")
    return {"broker_MiB": max(cluster.rss_mib("broker")),
            "controller_MiB": max(cluster.rss_mib("controller")),
            "descriptors": sum(len(os.listdir(f"/proc/{pid}/fd")) for pid in pids),
            "retained_MB": stored_bytes(cluster, retained) / 1e6,
            "compacted_MB": stored_bytes(cluster, compacted) / 1e6}


def one_minute(cluster: Cluster, topic: str, visitors: Visitors) -> Figures:
    samples: list[Figures] = []
    with pump_consume(cluster, topic, "--consumers", GROUPS) as consumers:
        with ThreadPoolExecutor() as pool:
            producing = pool.submit(produce, cluster, topic, MINUTE_S, "--rate", RATE,
                                    "--batches", 5, "--records", 4)
            while not (samples and producing.done()):
                due = time.monotonic() + VISIT_S
                samples.append(resources(cluster, topic, visitors.topic))
                visitors.visit()
                with contextlib.suppress(TimeoutError):
                    producing.result(due - time.monotonic())
        produced = producing.result()
        consumed = consumers.request(int(produced["records"]))
    return {"records/s": produced["records/s"], "cpu_us": produced["cpu_us"],
            "p99_ms": consumed["p99_ms"], "visits": len(samples), **medians(samples)}


def minutes(cluster: Cluster, count: int) -> Iterator[Figures]:
    """The figures of each minute after the warm-up."""
    retained = create_topic(cluster, 30, {**SEGMENTS, "retention.ms": "30000"})
    compacted = create_topic(cluster, 3, {**SEGMENTS, "cleanup.policy": "compact"})
    with contextlib.closing(Visitors(cluster, compacted)) as visitors:
        for minute in range(-WARM_MINUTES, count):
            figures = one_minute(cluster, retained, visitors)
            if minute >= 0:
                yield figures


def ends(samples: list[Figures]) -> tuple[Figures, Figures]:
    """The medians of the first sixth and of the last."""
    count = max(len(samples) // 6, 1)
    return medians(samples[:count]), medians(samples[-count:])


def drifted(first: Figures, last: Figures) -> list[str]:
    return [key for key, factor in DRIFT_MAX.items()
            if (first[key] / last[key] if key == "records/s" else last[key] / first[key]) > factor]
