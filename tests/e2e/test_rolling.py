#!/usr/bin/python3
"""All brokers are restarted in turn under load, as for an upgrade. Clients see no error but those
that they repeat by themselves."""
import itertools
import threading
import time
from collections.abc import Callable
from functools import partial
from types import TracebackType
from typing import Any

from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition
from kafka import KafkaConsumer, KafkaProducer

from lib import Cluster, case, free_port, main, new_topic, unique, wait_for
from load import Load

RATE = 100  # records a second of each producer
PARTITIONS = 6
ASK_S = 0.2
END_S = 60
SESSION_S = 45  # librdkafka's default, for which a commit waits for a coordinator

# librdkafka tells of these and goes on by itself: a connection that is lost, or was refused.
PASSING = {KafkaError._TRANSPORT, KafkaError._ALL_BROKERS_DOWN, KafkaError._TIMED_OUT}


class Clients:
    """Threads that produce and consume as applications do, with two libraries. What any of them is
    told, or raises, is kept in `errors`."""

    def __init__(self, cluster: Cluster, session_s: int = SESSION_S) -> None:
        self.cluster, self.session_s = cluster, session_s
        self.topic = new_topic(cluster, "rolling", PARTITIONS, min_insync_replicas=2)
        self.stopping = threading.Event()
        self.produced: set[str] = set()
        self.consumed: dict[str, set[str]] = {"librdkafka": set(), "kafka-python": set()}
        self.positions = [0] * PARTITIONS  # of librdkafka's consumers
        self.committed = [0] * PARTITIONS
        self.committed_at = time.monotonic()
        self.errors: list[str] = []
        self.writers = [threading.Thread(target=self.guard, args=[run], daemon=True)
                        for run in (self.write, self.write_python)]
        self.readers = [threading.Thread(target=self.guard, args=[run], daemon=True)
                        for run in (self.read, self.read, self.read_python)]
        self.reading = threading.Event()
        self.groups = {name: unique(name) for name in self.consumed}

    def __enter__(self) -> "Clients":
        for thread in self.writers + self.readers:
            thread.start()
        wait_for(lambda: self.errors or all(self.consumed.values()), END_S, "everybody reads")
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None,
                 trace: TracebackType | None) -> None:
        self.stopping.set()
        for thread in self.writers:
            thread.join(END_S)
        try:
            if kind is None:
                self.check()
        finally:
            self.reading.set()
            for thread in self.readers:
                thread.join(END_S)
        assert kind or not self.errors, self.errors

    def check(self) -> None:
        for name in self.consumed:
            wait_for(partial(self.has_read, name), END_S,
                     f"{name} has read all of {len(self.produced)} records")
        # A consumer that is closed before it has found the new coordinator fails its commits.
        wait_for(lambda: self.errors or self.committed == self.positions, END_S,
                 "librdkafka has committed what it has read")
        assert not self.errors, self.errors

    def has_read(self, name: str) -> bool:
        return bool(self.errors) or self.produced <= self.consumed[name]

    def guard(self, run: Callable[[], None]) -> None:
        try:
            run()
        except Exception as error:  # whatever an application would have to handle
            self.errors.append(f"{run.__name__}: {error!r}")

    def told(self, who: str, error: Any) -> None:
        if error is not None and error.code() not in PASSING:
            self.errors.append(f"{who}: {error}")

    # ---- librdkafka ----

    def write(self) -> None:
        producer = Producer({
            "bootstrap.servers": self.cluster.bootstrap, "enable.idempotence": True,
            "max.in.flight.requests.per.connection": 1,  # see load.py
            "log_level": 2, "error_cb": lambda error: self.told("producer", error)})

        def done(error: Any, message: Any) -> None:
            if error:
                self.errors.append(f"delivery: {error}")
            else:
                self.produced.add(message.value().decode())
        for number in itertools.count():
            if self.stopping.wait(1 / RATE):
                break
            producer.produce(self.topic, f"a{number}", on_delivery=done)
            producer.poll(0)
        assert producer.flush(END_S) == 0, "records are left"

    def on_commit(self, error: Any, partitions: list[TopicPartition]) -> None:
        """librdkafka closes its connection when the coordinator moves, and may take that for the
        death of the new one. A commit may wait for a coordinator only once, so those that have
        waited are dropped; the next one replaces them."""
        if error is None:
            self.committed_at = time.monotonic()
        elif error.code() != KafkaError._WAIT_COORD or \
                time.monotonic() - self.committed_at >= self.session_s:
            self.told("commit", error)
        for each in partitions:
            if error is None and each.error is None:
                self.committed[each.partition] = max(self.committed[each.partition], each.offset)

    def consumer(self, bootstrap: str) -> Any:
        return Consumer({
            "bootstrap.servers": bootstrap, "group.id": self.groups["librdkafka"],
            "session.timeout.ms": self.session_s * 1000,
            "auto.offset.reset": "earliest", "auto.commit.interval.ms": 200, "log_level": 2,
            "error_cb": lambda error: self.told("consumer", error),
            "on_commit": self.on_commit})

    def read(self) -> None:
        consumer = self.consumer(self.cluster.bootstrap)
        consumer.subscribe([self.topic])
        while not self.reading.is_set():
            message = consumer.poll(ASK_S)
            if message is not None and message.error():
                self.told("message", message.error())
            elif message is not None:
                self.positions[message.partition()] = message.offset() + 1
                self.consumed["librdkafka"].add(message.value().decode())
        consumer.close()

    # ---- kafka-python ----

    def write_python(self) -> None:
        producer = KafkaProducer(bootstrap_servers=self.cluster.bootstrap.split(","), acks="all",
                                 retries=1000, max_in_flight_requests_per_connection=1)
        sent = []
        for number in itertools.count():
            if self.stopping.wait(1 / RATE):
                break
            sent.append((f"b{number}", producer.send(self.topic, f"b{number}".encode())))
        for value, future in sent:
            future.get(END_S)
            self.produced.add(value)
        producer.close()

    def read_python(self) -> None:
        consumer = KafkaConsumer(self.topic, bootstrap_servers=self.cluster.bootstrap.split(","),
                                 group_id=self.groups["kafka-python"],
                                 auto_offset_reset="earliest", enable_auto_commit=False)
        while not self.reading.is_set():
            batches = consumer.poll(timeout_ms=int(ASK_S * 1000))
            self.consumed["kafka-python"] |= {record.value.decode()
                                              for records in batches.values() for record in records}
            if batches:
                consumer.commit()
        consumer.close()


@case
def no_client_sees_an_error(cluster: Cluster) -> None:
    with Load(cluster) as load, Clients(cluster) as clients:
        for node in cluster.brokers:
            load.fault(f"SIGTERM {node}", partial(cluster.stop, node))
            cluster.start(node)
            cluster.wait_until_whole()
            assert not clients.errors, f"{node}: {clients.errors}"


@case
def a_whole_session_without_a_coordinator_is_an_error(cluster: Cluster) -> None:
    """The fault just outside what on_commit() excuses."""
    clients = Clients(cluster, session_s=1)
    consumer = clients.consumer(f"127.0.0.1:{free_port()}")
    consumer.commit(offsets=[TopicPartition(clients.topic, 0, 1)])
    wait_for(lambda: consumer.poll(ASK_S) or clients.errors, END_S, "the commit is reported")
    consumer.close()
    assert len(clients.errors) == 1 and "_WAIT_COORD" in clients.errors[0], clients.errors


main(needs_nodes=True)
