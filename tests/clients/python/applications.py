"""The applications of library_soak.py in Python: LIBRARY soak SERVERS NAME all|group."""
import asyncio
import contextlib
import importlib
import itertools
import logging
import os
import random
import sys
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor, wait
from functools import partial
from typing import Any

LIBRARY, _, SERVERS, NAME, WHICH = sys.argv[1:]
library: Any = importlib.import_module(LIBRARY)
FAILURES_MAX = 4  # of transactions, without a commit in between
Records = list[tuple[bytes, int]]  # values and timestamps


class Confluent:
    """A producer and a consumer, each of which exists once it has been opened."""

    producer: Any = None
    consumer: Any = None

    def open_producer(self, transactional_id: str | None) -> None:
        self.producer = library.Producer({
            "bootstrap.servers": SERVERS, "enable.idempotence": True, "log_level": 0,
            **({"transactional.id": transactional_id} if transactional_id else {})})
        if transactional_id:
            self.producer.init_transactions(60)

    def open_consumer(self, group: str, commits: bool) -> None:
        self.consumer = library.Consumer({"bootstrap.servers": SERVERS, "group.id": group,
                                          "enable.auto.commit": commits, "log_level": 0})
        self.consumer.subscribe(["feed"])

    def send(self, topic: str, value: bytes, waits: bool) -> None:
        errors: list[Any] = []
        self.producer.produce(topic, value, value, on_delivery=lambda e, _: errors.append(e))
        while waits and not errors:
            self.producer.poll(1)
        if errors and errors[0]:
            raise library.KafkaException(errors[0])

    def burst(self, topic: str, records: Records) -> None:
        errors: list[Any] = []
        for value, timestamp in records:
            self.producer.produce(topic, value, timestamp=timestamp,
                                  on_delivery=lambda e, _: errors.append(e))
        while len(errors) < len(records) and not any(errors):
            self.producer.poll(1)
        if any(errors):
            raise library.KafkaException(next(filter(None, errors)))

    def transaction(self, verb: str) -> None:
        while True:
            try:
                getattr(self.producer, f"{verb}_transaction")(*([] if verb == "begin" else [10]))
                return
            except library.KafkaException as error:
                if not error.args[0].retriable():
                    raise

    def poll(self) -> list[bytes]:
        """Not consume(), which drops the records that it has gathered before a rebalance."""
        message = self.consumer.poll(1)
        return [message.value()] if message is not None and not message.error() else []

    def send_offsets(self, _: str) -> None:
        self.producer.send_offsets_to_transaction(
            self.consumer.position(self.consumer.assignment()),
            self.consumer.consumer_group_metadata(), 60)

    def close(self) -> None:
        if self.consumer is not None:
            self.consumer.close()


class Drops(logging.Handler):
    """The threads in which kafka-python has dropped a request of a transaction, or may do so."""

    threads: list[threading.Thread] = []

    def emit(self, record: logging.LogRecord) -> None:
        if "find a node to send a transactional request" in record.msg or \
                "Bumping producer epoch" in record.msg:
            self.threads.append(threading.current_thread())


class KafkaPython(Confluent):
    def unless_dropped(self, call: Callable[..., None], *arguments: Any) -> None:
        """The remedies of clients.md, only for those faults."""
        result = ThreadPoolExecutor(1).submit(call, *arguments)
        is_done = False
        while not is_done:
            is_done = bool(wait([result], 5).done)
            if self.producer._sender in Drops.threads:
                raise TimeoutError("the library may have dropped a request")
        result.result()

    def open_producer(self, transactional_id: str | None) -> None:
        self.producer = library.KafkaProducer(bootstrap_servers=SERVERS, enable_idempotence=True,
                                              transactional_id=transactional_id)
        if transactional_id:
            self.producer.init_transactions()

    def open_consumer(self, group: str, commits: bool) -> None:
        self.consumer = library.KafkaConsumer("feed", bootstrap_servers=SERVERS, group_id=group,
                                              enable_auto_commit=commits,
                                              isolation_level="read_committed")

    def send(self, topic: str, value: bytes, waits: bool) -> None:
        sent = self.producer.send(topic, value, value)
        if waits:
            sent.get()

    def burst(self, topic: str, records: Records) -> None:
        for sent in [self.producer.send(topic, value, timestamp_ms=timestamp)
                     for value, timestamp in records]:
            sent.get()

    def transaction(self, verb: str) -> None:
        self.unless_dropped(getattr(self.producer, f"{verb}_transaction"))

    def poll(self) -> list[bytes]:
        self.polled = self.consumer.poll(1000)
        return [record.value for records in self.polled.values() for record in records]

    def send_offsets(self, group: str) -> None:
        self.unless_dropped(
            self.producer.send_offsets_to_transaction,
            {partition: library.OffsetAndMetadata(records[-1].offset + 1, "", -1)
             for partition, records in self.polled.items()}, group)

    def close(self) -> None:
        super().close()
        if self.producer is not None:
            self.producer.close(10)


class Aiokafka(Confluent):
    """It has two remedies of clients.md: a rebalance waits for the copier's transaction, and
    a stop() that has lost its coordinator is cancelled."""

    loop = asyncio.new_event_loop()

    def __init__(self) -> None:
        self.idle = asyncio.Event()  # all polled records are processed
        self.idle.set()

    def run(self, call: Any) -> Any:
        return asyncio.run_coroutine_threadsafe(call, self.loop).result()

    def open_producer(self, transactional_id: str | None) -> None:
        async def start() -> None:
            self.producer = library.AIOKafkaProducer(
                bootstrap_servers=SERVERS, enable_idempotence=True,
                transactional_id=transactional_id)
            await self.producer.start()
        self.run(start())

    def open_consumer(self, group: str, commits: bool) -> None:
        idle = self.idle

        class Listener(library.ConsumerRebalanceListener):  # type: ignore
            async def on_partitions_revoked(self, _: Any) -> None:
                await idle.wait()

            def on_partitions_assigned(self, _: Any) -> None:
                pass

        async def start() -> None:
            self.consumer = library.AIOKafkaConsumer(
                bootstrap_servers=SERVERS, group_id=group, enable_auto_commit=commits,
                isolation_level="read_committed")
            self.consumer.subscribe(["feed"], listener=None if commits else Listener())
            await self.consumer.start()
        self.run(start())

    def send(self, topic: str, value: bytes, waits: bool) -> None:
        send = self.producer.send_and_wait if waits else self.producer.send
        self.run(send(topic, value, value))

    def burst(self, topic: str, records: Records) -> None:
        async def send_all() -> None:
            await asyncio.gather(*[await self.producer.send(topic, value, timestamp_ms=timestamp)
                                   for value, timestamp in records])
        self.run(send_all())

    def transaction(self, verb: str) -> None:
        self.run(getattr(self.producer, f"{verb}_transaction")())

    def poll(self) -> list[bytes]:
        async def take() -> Any:
            self.idle.set()
            polled = await self.consumer.getmany(timeout_ms=1000)
            if polled:
                self.idle.clear()
            return polled
        self.polled = self.run(take())
        return [record.value for records in self.polled.values() for record in records]

    def send_offsets(self, group: str) -> None:
        self.run(self.producer.send_offsets_to_transaction(
            {partition: records[-1].offset + 1 for partition, records in self.polled.items()},
            group))

    def close(self) -> None:
        async def stop_consumer() -> None:
            self.idle.set()
            stop = asyncio.create_task(self.consumer.stop())
            while not (await asyncio.wait([stop], timeout=2))[0]:
                if self.consumer._coordinator.coordinator_id is None:
                    say("fatal", "consumer", "stop() has lost its coordinator")
                    stop.cancel()
        if self.consumer is not None:
            self.run(stop_consumer())
        if self.producer is not None:
            self.run(self.producer.stop())


CLIENTS = {"confluent_kafka": Confluent, "kafka": KafkaPython, "aiokafka": Aiokafka}


def say(*words: object) -> None:
    os.write(1, " ".join(map(str, words)).replace("\n", " ").encode() + b"\n")


def plain(client: Confluent, life: str) -> None:
    client.open_producer(None)
    for n in itertools.count():
        client.send(NAME, f"{life}.{n}".encode(), True)
        say("sent", f"{life}.{n}")
        time.sleep(0.7)


def pair(client: Confluent, prefix: str, _: bool) -> list[str]:
    client.send(NAME, f"{prefix}.0".encode(), False)
    time.sleep(0.7)
    client.send(NAME, f"{prefix}.1".encode(), False)
    return [f"{prefix}.0", f"{prefix}.1"]


def burst(client: Confluent, prefix: str, is_too_large: bool) -> list[str]:
    values = [f"{prefix}.{i}" for i in range(5)]
    values[-1] += os.urandom(25000).hex() if is_too_large else ""
    client.burst(f"{NAME}-wide", [(value.encode(), int(time.time() * 1000) - random.randrange(5000))
                                  for value in values])
    return values


def idle(client: Confluent, life: str) -> None:
    client.open_producer(None)
    for n in itertools.count():
        say("sent", *burst(client, f"{life}.{n}", False))
        time.sleep(70)


def transactions(transactional_id: str, write: Callable[[Confluent, str, bool], list[str]],
                 period: int, client: Confluent, life: str) -> None:
    """The last transaction of each period aborts. The remedy of clients.md for a gap in the
    sequences is a new producer."""
    client.open_producer(transactional_id)
    failures = 0
    for n in itertools.count():
        commits = (n + 1) % period != 0
        client.transaction("begin")
        try:
            values = write(client, f"{'' if commits else 'aborted-'}{life}.{n}", not commits)
            if commits:
                client.transaction("commit")
                say("sent", *values)
                failures = 0
        except Exception:
            if (failures := failures + 1) == FAILURES_MAX:
                raise
            commits = False
        if not commits:
            client.transaction("abort")
        time.sleep(0.7)


def member(seconds: int, client: Confluent, life: str) -> None:
    client.open_consumer(NAME, True)
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        for value in client.poll():
            say("read", life, value.decode())
    say("closes")


def copier(client: Confluent, _: str) -> None:
    client.open_producer(f"{NAME}-copier")
    client.open_consumer(f"{NAME}-copier", False)
    end = time.monotonic() + 41
    while time.monotonic() < end:
        if values := client.poll():
            client.transaction("begin")
            for value in values:
                client.send(f"{NAME}-copy", value, False)
            client.send_offsets(f"{NAME}-copier")
            client.transaction("commit")


def for_ever(app: str, run: Callable[[Confluent, str], None]) -> None:
    for life in itertools.count():
        client = CLIENTS[LIBRARY]()
        try:
            run(client, f"{app}.{life}")
        except Exception as error:
            say("fatal", app, repr(error))
        with contextlib.suppress(Exception):
            client.close()
        time.sleep(2)


APPLICATIONS: dict[str, Callable[[Confluent, str], None]] = {
    "member-a": partial(member, 23), "member-b": partial(member, 31), "plain": plain,
    "txn-a": partial(transactions, f"{NAME}-a", pair, 3),
    "txn-b": partial(transactions, f"{NAME}-b", pair, 3),
    "bursts": partial(transactions, f"{NAME}-c", burst, 4), "idle": idle, "copier": copier}
logging.getLogger("kafka.producer").addHandler(Drops())
for each in APPLICATIONS.items():
    if WHICH == "all" or each[0].startswith("member"):
        threading.Thread(target=for_ever, args=each).start()
Aiokafka.loop.run_forever()
