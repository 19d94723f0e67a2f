"""Starts a canary (canary_client.py, java/Canary.java) and reads what it reports.

The workloads' clients cannot show a stall: they choose partitions at random, and are replaced after
a timeout. A canary behaves like an application, which keeps its clients and its partitions.
"""
import os
import subprocess
import sys
import time
from collections.abc import Sequence
from typing import NamedTuple

import java_client
from drivers.driver import Driver, Node
from failure import Unusable
from paths import HERE

WRITE, WEAK_WRITE, READ = "acks=all", "acks=1", "read"
START_DEADLINE_S = 120
REPLICAS = 3
# With these a client leaves a silent broker within CLIENT_TIMEOUTS_S: one request, one connection
# attempt, one backoff. The period of its metadata refresh stays at 5 minutes.
SHORT_TIMEOUTS = ("request.timeout.ms=3000", "socket.timeout.ms=3000",
                  "socket.connection.setup.timeout.ms=1000",
                  "reconnect.backoff.max.ms=1000")
JAVA_SHORT_TIMEOUTS = (*SHORT_TIMEOUTS, "socket.connection.setup.timeout.max.ms=1000")
CLIENT_TIMEOUTS_S = 5


class Event(NamedTuple):
    what: str
    partition: int
    value: str
    time_s: float


class Gap(NamedTuple):
    """A time without progress."""

    length_s: float
    is_open: bool  # it lasted until the end of the fault

    def __str__(self) -> str:
        return f"{self.length_s:.1f}" + "+" * (self.is_open and self.length_s >= 1)


def gaps(times_s: Sequence[float], from_s: float, to_s: float) -> list[tuple[float, float]]:
    points = [from_s, *sorted(one for one in times_s if from_s < one < to_s), to_s]
    return list(zip(points, points[1:]))


def longest_gap(times_s: Sequence[float], from_s: float, to_s: float) -> Gap:
    return max(Gap(b - a, b == to_s) for a, b in gaps(times_s, from_s, to_s))


def create_topic(driver: Driver, topic: str, leaders: list[Node], syncs: bool) -> list[list[Node]]:
    """A partition for each of the leaders; returns their replicas."""
    brokers = [node for node in driver.brokers if node.member]
    replicas = [(brokers[at:] + brokers[:at])[:REPLICAS] for at in map(brokers.index, leaders)]
    assignment = ",".join(":".join(str(node.id) for node in nodes) for nodes in replicas)
    driver.tell("topic", "create", topic, "--assignment", assignment, "-b", driver.bootstrap,
                *["--config", "flush.messages=1"] * syncs, timeout_s=START_DEADLINE_S)
    return replicas


class Canary:
    def __init__(self, path: str, topic: str, partitions: int, start_ns: int) -> None:
        """Its events go to PATH.txt, and its errors to PATH.log."""
        self.path = path
        self.topic = topic
        self.partitions = partitions
        self.start_ns = start_ns

    def start(self, driver: Driver, machine: str, java: bool, short_timeouts: bool) -> None:
        """Returns when every partition has been written and read."""
        program = java_client.command("Canary") if java else \
            [sys.executable, "-B", os.path.join(HERE, "canary_client.py")]
        settings = (JAVA_SHORT_TIMEOUTS if java else SHORT_TIMEOUTS) * short_timeouts
        with open(self.path + ".txt", "wb") as events, open(self.path + ".log", "wb") as log:
            self.process = subprocess.Popen(
                [*driver.network.inside(machine), *program, driver.bootstrap, self.topic,
                 str(self.partitions), *settings], stdout=events, stderr=log)
        wanted = {(what, partition) for what in (WRITE, WEAK_WRITE, READ)
                  for partition in range(self.partitions)}
        deadline = time.monotonic() + START_DEADLINE_S
        while wanted - {(event.what, event.partition) for event in self.events()}:
            if self.process.poll() is not None or time.monotonic() > deadline:
                raise Unusable(f"the canary did not start: see {self.path}.log")
            time.sleep(0.2)

    def stop(self) -> None:
        if self.process.poll() is not None:
            raise Unusable(f"the canary exited by itself: see {self.path}.log")
        self.process.kill()
        self.process.wait()

    def events(self) -> list[Event]:
        with open(self.path + ".txt", encoding="ascii") as file:
            rows = [line.split() for line in file.read().split("\n")[:-1]]  # it may be writing
        return [Event(what, int(partition), value, (int(time_ns) - self.start_ns) / 1e9)
                for what, partition, value, time_ns in rows]


def times_of(events: list[Event], what: str, partition: int) -> list[float]:
    return [one.time_s for one in events if one.what == what and one.partition == partition]
