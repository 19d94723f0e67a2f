#!/usr/bin/python3
"""How long clients wait during `craft migrate run`: three brokers, 3,000 partitions of three
replicas. Run it on a quiet machine.

    make bench-migrate-pause [RELEASE=2.1.1]      default: Apache Kafka 3.9.1

The brokers and the clients (librdkafka) have their default settings, except that the second
producer has acks=1. Each producer writes 100 records a second, to one partition after the other.
The pause lasts from the sending of the first delayed record to the acknowledgement of the last one,
so it includes the shutdown of Apache Kafka and the clients' own backoff. This fails if it is longer
than 15 s, if a client reports an error, or if the group does not read each acknowledged record.

On two cores it fails the bound of 15 s, because of Apache Kafka's own shutdown.
"""
from __future__ import annotations

import sys
import threading
import time
from functools import partial
from typing import Any

from confluent_kafka import Consumer, Producer
from confluent_kafka.admin import NewTopic

from ends import finish
from four_commands import prepare, rehearse, there
from kafka_site import Site
from nodes import enter_world_with, run

from lib import admin, wait_for  # isort: skip (ends.py finds it)
from size import IS_SMALL, sized  # isort: skip

TOPICS = [f"topic-{number}" for number in range(sized(3, 30))]
PARTITIONS = sized(10, 100)
ALL = len(TOPICS) * PARTITIONS
RATE = 100  # each record is a request, and a connection handles one at a time
DELAYED_S = 1
GOAL_S = 15


class Writer(threading.Thread):
    def __init__(self, site: Site, name: str, **settings: Any) -> None:
        super().__init__(name=name, daemon=True)
        self.producer = Producer({"bootstrap.servers": site.bootstrap, "log_level": 0, **settings})
        self.acked: list[tuple[float, float, bytes]] = []  # sent, acknowledged, value
        self.errors: list[Any] = []
        self.stopping = threading.Event()

    def run(self) -> None:
        begin, number = time.monotonic(), 0
        while not self.stopping.is_set():
            while number < (time.monotonic() - begin) * RATE:
                self.producer.produce(TOPICS[number % len(TOPICS)], f"{self.name} {number}",
                                      partition=number // len(TOPICS) % PARTITIONS,
                                      on_delivery=partial(self.done, time.monotonic()))
                number += 1
            self.producer.poll(0)
            self.stopping.wait(0.02)
        if left := self.producer.flush(300):
            self.errors.append(f"{left} records are not acknowledged")

    def done(self, sent: float, error: Any, message: Any) -> None:
        if error:
            self.errors.append(error)
        else:
            self.acked.append((sent, time.monotonic(), message.value()))

    def covers_all(self, since: float) -> bool:
        """Whether a whole round of records that were sent since then is acknowledged."""
        return sum(sent > since for sent, _, _ in self.acked[-2 * ALL:]) >= ALL

    def pause(self, since: float) -> tuple[float, float]:
        """The longest time during which some delayed record was waiting, and when that began."""
        longest = 0.0, 0.0
        begin = end = 0.0
        for sent, acked, _ in sorted(self.acked):
            if sent > since and acked - sent > DELAYED_S:
                begin, end = sent if sent > end else begin, max(end, acked)
                longest = max(longest, (end - begin, begin - since))
        return longest


class Reader(threading.Thread):
    def __init__(self, site: Site) -> None:
        super().__init__(daemon=True)
        self.consumer = Consumer({"bootstrap.servers": site.bootstrap, "group.id": "pause",
                                  "log_level": 0})
        self.consumer.subscribe(TOPICS)
        self.values: set[bytes] = set()
        self.partitions: set[tuple[str, int]] = set()
        self.times: list[float] = []
        self.errors: list[Any] = []
        self.stopping = threading.Event()

    def run(self) -> None:
        while not self.stopping.is_set():
            messages = self.consumer.consume(10000, 0.1)
            self.errors += [message.error() for message in messages if message.error()]
            self.values.update(message.value() for message in messages)
            self.partitions.update((message.topic(), message.partition()) for message in messages)
            self.times += [time.monotonic()] * bool(messages)
        self.consumer.close()


def longest_gap(times: list[float], since: float) -> float:
    later = [at for at in times if at > since]
    return max(b - a for a, b in zip([since, *later], later))


def create_topics(site: Any) -> None:
    """One topic at a time: a broker does not respond while it creates logs."""
    client = admin(site)
    for name in TOPICS:
        client.create_topics([NewTopic(name, PARTITIONS, 3)], operation_timeout=60)[name].result()
    site.lasting.update(TOPICS)
    site.wait_until_served()


def measure(site: Site, writers: list[Writer], reader: Reader) -> None:
    wait_for(lambda: len(reader.partitions) >= ALL, 600, "the group to read each partition")
    prepare(site)
    print(f"    rehearsed. {rehearse(site.machines[0])}", flush=True)
    since = time.monotonic()
    there(site)
    done = time.monotonic()
    wait_for(lambda: all(writer.covers_all(done) for writer in writers), 300, "acknowledgements")
    for writer in writers:
        writer.stopping.set()
    for writer in writers:
        writer.join()
        assert not writer.errors, writer.errors[:5]
    values = {value for writer in writers for sent, _, value in writer.acked if sent > since}
    wait_for(lambda: values <= reader.values, 120, "the group to read each acknowledged record")
    print(f"    run took {done - since:.1f} s; {len(values)} records were acknowledged and read")
    for writer in writers:
        pause, begin = writer.pause(since)
        gap = longest_gap([acked for _, acked, _ in writer.acked], since)
        print(f"    {writer.name}: pause {pause:.1f} s, from {begin:.1f} s after the start of run; "
              f"no acknowledgement at all for {gap:.1f} s")
    print(f"    the group: no record for {longest_gap(reader.times, since):.1f} s", flush=True)
    assert not reader.errors, reader.errors[:5]
    assert IS_SMALL or max(writer.pause(since)[0] for writer in writers) <= GOAL_S, \
        f"more than {GOAL_S} s"


def check(release: str) -> None:
    with Site(f"pause-{release}", release, heap="1g") as site:
        site.start()
        create_topics(site)
        writers = [Writer(site, "acks=all"), Writer(site, "acks=1", acks=1)]
        reader = Reader(site)
        for client in (*writers, reader):
            client.start()
        try:
            measure(site, writers, reader)
        finally:
            for writer in writers:
                writer.stopping.set()
            reader.stopping.set()
            reader.join(30)


if __name__ == "__main__":
    releases = sys.argv[1:] or ["3.9.1"]
    enter_world_with(releases)
    finish([run(release, check, f"a pause of at most {GOAL_S} s")
            for release in releases])
