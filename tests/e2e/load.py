"""A steady load that loses nothing, or says what was lost.

    with Load(cluster) as load:              a topic, an idempotent producer, a group reading
        load.fault("kill -9 x", lambda: …)   does it, waits until every partition takes records
                                             at the end: stops, reads everything back, verifies

Messages are numbered. Verified is: no delivery failed; every acknowledged record is in the log
once, at the offset that was acknowledged; numbers rise within a partition; the group has read every
one of them, and never anything that is not in the log.
"""
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer

from lib import Cluster, new_topic, read_all, unique, wait_for

RATE = 200  # messages a second
READ_DEADLINE_S = 60


class Writer(threading.Thread):
    """Produces number after number, round robin over the partitions."""

    def __init__(self, cluster: Cluster, topic: str, partitions: int, rate: int = RATE) -> None:
        super().__init__(daemon=True)
        self.topic = topic
        self.partitions = partitions
        self.rate = rate
        self.sent_at: list[float] = []   # by number
        self.acked: list[Any] = []     # (when, partition, offset, number)
        self.failed: list[Any] = []    # (number, error)
        self.refused: dict[int, list[Any]] = {}  # like `failed`, by each error code that is excused
        self.stopping = threading.Event()
        # It gives up only long after the test has: what it was not told stays unknown. One request
        # at a time: librdkafka before 2.3.0 ends with a fatal error ("rewound sequence number",
        # its pull request 4438) when a connection breaks with several under way and then the first
        # meets a broker that does not lead yet, the second one that does.
        self.producer = Producer({
            "bootstrap.servers": cluster.bootstrap, "enable.idempotence": True, "acks": "all",
            "max.in.flight.requests.per.connection": 1,
            "linger.ms": 5, "message.timeout.ms": 600000, "retry.backoff.ms": 50,
            "reconnect.backoff.max.ms": 1000, "log_level": 2, **cluster.login})

    def run(self) -> None:
        try:
            while not self.stopping.is_set():
                self.produce(len(self.sent_at))
            self.left = self.producer.flush(READ_DEADLINE_S)
        except KafkaException as error:  # an idempotent producer ends with its first fatal error
            self.failed.append((len(self.sent_at) - 1, error))

    def produce(self, number: int) -> None:
        self.sent_at.append(time.monotonic())
        try:
            self.producer.produce(self.topic, str(number).encode(),
                                  partition=number % self.partitions,
                                  on_delivery=lambda e, m: self.done(e, m, number))
        except KafkaException as error:
            if error.args[0].code() not in self.refused:
                raise
            self.done(error.args[0], None, number)
        self.producer.poll(1 / self.rate)
        time.sleep(max(0, self.sent_at[-1] + 1 / self.rate - time.monotonic()))

    def done(self, error: Any, message: Any, number: int) -> None:
        if error:
            self.refused.get(error.code(), self.failed).append((number, error))
        else:
            self.acked.append((time.monotonic(), message.partition(), message.offset(), number))

    def excuse_cold_start(self) -> None:
        """A broker of Apache Kafka 2.8 or later serves before it has metadata. It then tries to
        create the topic that a producer asks for, on no brokers. On that error librdkafka fails the
        queued records and drops the partitions; a record that it was retrying gets _DESTROY."""
        self.refused = {KafkaError.INVALID_REPLICATION_FACTOR: [], KafkaError._DESTROY: []}

    @contextmanager
    def cold_start(self) -> Iterator[None]:
        self.excuse_cold_start()
        refused, dropped = self.refused.values()
        yield
        self.refused = {}
        if not refused:
            self.failed += dropped
        print(f"    Apache Kafka refused {len(refused)} records while it started, and the client "
              f"dropped {len(dropped)}", flush=True)


class Reader(threading.Thread):
    """One member of a group that reads everything."""

    def __init__(self, cluster: Cluster, topic: str, group: str) -> None:
        super().__init__(daemon=True)
        self.seen: dict[Any, Any] = {}     # (partition, offset): number
        self.read: list[Any] = []     # (when, number), in order of reading
        self.again = 0     # records read more than once: allowed after a rebalance
        self.wrong: list[Any] = []    # two numbers at one offset
        self.stopping = threading.Event()
        self.consumer = Consumer({
            "bootstrap.servers": cluster.bootstrap, "group.id": group,
            "auto.offset.reset": "earliest", "auto.commit.interval.ms": 500,
            "session.timeout.ms": 6000, "heartbeat.interval.ms": 1000,
            "reconnect.backoff.max.ms": 1000, "log_level": 2, **cluster.login})
        self.consumer.subscribe([topic])

    def run(self) -> None:
        while not self.stopping.is_set():
            message = self.consumer.poll(0.2)
            if message is None or message.error():
                continue
            place = (message.partition(), message.offset())
            number = int(message.value())
            self.read.append((time.monotonic(), number))
            self.again += place in self.seen
            if self.seen.setdefault(place, number) != number:
                self.wrong.append((place, self.seen[place], number))
        self.consumer.close()


class Load:
    def __init__(self, cluster: Cluster, partitions: int = 3, rate: int = RATE) -> None:
        self.cluster = cluster
        self.topic = new_topic(cluster, "load", partitions, min_insync_replicas=2)
        self.group = unique("load-group")
        self.writer = Writer(cluster, self.topic, partitions, rate)
        self.reader = Reader(cluster, self.topic, self.group)

    def __enter__(self) -> "Load":
        self.writer.start()
        self.reader.start()
        wait_for(lambda: len(self.writer.acked) > RATE // 2 and self.reader.seen, 30,
                 "a steady load")
        return self

    def __exit__(self, kind: Any, *_: object) -> None:
        if kind is None:
            self.finish()
            return
        self.writer.stopping.set()
        self.writer.producer.purge()
        self.reader.stopping.set()
        self.reader.join(30)

    def acks_since(self, when: float) -> Any:
        """Partition: time of the first ack of a record that was produced after `when`."""
        first = {}
        for at, partition, _, number in reversed(self.writer.acked):
            if at < when:
                break
            if self.writer.sent_at[number] >= when:
                first[partition] = at
        return first

    def read_since(self, when: float) -> Any:
        """When the group first read a record that was produced after `when`; None: not yet."""
        first = None
        for at, number in reversed(self.reader.read):
            if at < when:
                break
            if self.writer.sent_at[number] >= when:
                first = at
        return first

    def longest_silence(self, since: float) -> float:
        """The longest time that any partition went without an ack."""
        last = {p: since for p in range(self.writer.partitions)}
        longest = 0
        for at, partition, _, _ in self.writer.acked:
            if at >= since:
                longest = max(longest, at - last[partition])
                last[partition] = at
        end = time.monotonic()
        return max([longest, *(end - at for at in last.values())])

    def longest_hunger(self, since: float) -> float:
        """The longest time that the group went without a record."""
        reads = [since, *(at for at, _ in self.reader.read if at >= since), time.monotonic()]
        return float(max(b - a for a, b in zip(reads, reads[1:])))

    def fault(self, what: str, action: Callable[[], Any], deadline_s: float = 20) -> Any:
        """Does it, then waits until every partition has acknowledged a later record and the group
        has read one. Prints how long that took since the fault: the moment that the action returns,
        if it goes on after it, or its end; and the longest that a partition was silent."""
        begin = time.monotonic()
        since = action()
        done = time.monotonic()
        since = since or done

        def flows() -> Any:
            assert not self.writer.failed, self.writer.failed[0]
            return len(self.acks_since(done)) == self.writer.partitions
        wait_for(flows, deadline_s, f"acks of all partitions after {what}")
        wait_for(lambda: self.read_since(done), READ_DEADLINE_S, f"the group reads after {what}")
        acks = self.acks_since(since).values()
        print(f"    {what}: first ack after {min(acks) - since:.2f} s, of every partition after "
              f"{max(acks) - since:.2f} s, the group reads after "
              f"{self.read_since(since) - since:.2f} s; longest silence "
              f"{self.longest_silence(begin):.2f} s", flush=True)

    def finish(self) -> Any:
        """Stops the load and verifies it."""
        self.writer.stopping.set()
        self.writer.join(READ_DEADLINE_S + 10)
        assert not self.writer.is_alive() and self.writer.left == 0, "the producer does not end"
        assert not self.writer.failed, \
            f"{len(self.writer.failed)} deliveries failed, the first: {self.writer.failed[0]}"
        acked = {(p, offset): number for _, p, offset, number in self.writer.acked}
        try:
            wait_for(lambda: acked.keys() <= self.reader.seen.keys(), READ_DEADLINE_S,
                     "the group has read every acknowledged record")
        except AssertionError as error:
            unread = {place: n for place, n in acked.items() if place not in self.reader.seen}
            elsewhere = {place: n for place, n in dict(self.reader.seen).items()
                         if n in unread.values()}
            raise AssertionError(f"{error}; acknowledged as {unread}, read as {elsewhere}")
        finally:
            self.reader.stopping.set()
            self.reader.join(30)
        self.verify(acked)

    def verify(self, acked: Any) -> None:
        log = {(p, m.offset()): int(m.value())
               for p, messages in read_all(self.cluster, self.topic).items() for m in messages}
        lost = [(place, n) for place, n in acked.items() if log.get(place) != n]
        assert not lost, f"{len(lost)} acknowledged records are not in the log: {lost[:5]}"
        assert len(acked) == len(self.writer.acked), "two records acknowledged at one offset"
        assert len(set(log.values())) == len(log), "a record is in the log twice"
        last: dict[Any, Any] = {}
        for (partition, offset), number in sorted(log.items()):
            assert number > last.get(partition, -1), f"out of order at {partition}-{offset}"
            last[partition] = number
        assert not self.reader.wrong, f"the log changed under a reader: {self.reader.wrong[:5]}"
        made_up = [place for place, n in self.reader.seen.items() if log.get(place) != n]
        assert not made_up, f"the group read what is not in the log: {made_up[:5]}"
        print(f"    {len(acked)} records acknowledged and read back; the group read "
              f"{self.reader.again} again", flush=True)


@contextmanager
def without_a_failed_write(cluster: Cluster, topic: str) -> Iterator[None]:
    """Writes all the while, and does not retry."""
    producer = Producer({"bootstrap.servers": cluster.bootstrap, "retries": 0, "linger.ms": 0})
    results: list[KafkaError | None] = []
    stopping = threading.Event()

    def run() -> None:
        while not stopping.is_set():
            producer.produce(topic, b"x", on_delivery=lambda error, _: results.append(error))
            producer.flush(60)
    thread = threading.Thread(target=run)
    thread.start()
    try:
        wait_for(lambda: results, 60, "the first write")
        yield
        before = len(results)
        wait_for(lambda: len(results) > before + 1, 60, "a further write")
    finally:
        stopping.set()
        thread.join()
    assert not any(results), next(filter(None, results))
