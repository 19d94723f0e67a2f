#!/usr/bin/python3
"""What clients see while a partial failure lasts, on craft and on Apache Kafka (needs root, Java).

    make bench-peer                                    its last part
    scripts/bench/partial_failures.py --driver craft --kinds hung-syncs,one-link

The clusters and the faults are those of the partition tests, with default settings. Each fault gets
a new topic of one partition and new clients. docs/reference/benchmarks.md explains the columns.
"""
import argparse
import contextlib
import os
import subprocess
import sys
import time
from dataclasses import dataclass
from functools import partial

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.insert(0, os.path.join(ROOT, "jepsen"))
import isolate
import java_client
from canary import READ, WEAK_WRITE, WRITE, Canary, Event, Gap, create_topic, longest_gap, times_of
from clients import Load
from drivers import load
from drivers.driver import Driver, Refused
from failure import Unusable
from history import Writer
from main import at_least, names_of
from nemesis.fault import Scene
from nemesis.partial import AIMS, PARTIAL
from paths import BIN
from trial import Options, Trial, wait_until_well
from verdict import Floors
from watcher import Watcher

CLUSTERS = {"craft": "craft", "kafka": "Apache Kafka"}
# Is it Java's, and does it have short timeouts?
CLIENTS = {"librdkafka": (False, False), "java": (True, False), "short": (False, True)}
HEADER = ("| fault | cluster | new leader, s | no `acks=all` write, s | no read, s | "
          "`acks=1` lost | of these, after the election |\n|---|---|" + "---:|" * 5)
QUERY_PERIOD_S = 0.25
ELECTION_PERIOD_S = 5
SKIPPED = 77


@dataclass
class Measurement:
    """Of one fault."""

    scene: Scene
    kind: str  # also the name of the topic
    directory: str

    def __post_init__(self) -> None:
        self.driver = self.scene.driver
        self.leader, *self.followers = self.driver.brokers
        active_id = self.driver.quorum(self.driver.controllers[0])["leaderId"]
        self.active, self.standby, *_ = sorted(self.driver.controllers,
                                               key=lambda node: node.id != active_id)

    def is_replaced(self) -> bool:
        """As a healthy node knows it."""
        if self.kind == "controller-from-brokers":
            return self.driver.quorum(self.standby)["leaderId"] not in (self.active.id, -1)
        topic, = self.driver.ask("topic", "describe", self.kind, "-b", self.followers[-1].address)
        return topic["partitions"][0]["leader"] not in (self.leader.id, -1)

    def watch(self, to_s: float) -> float | None:
        """Waits until then. Returns since when another node has led without interruption."""
        since_s, election_s = None, 0.0
        while (now_s := self.scene.history.now_s()) < to_s:
            with contextlib.suppress(Refused):
                since_s = (since_s or self.scene.history.now_s()) if self.is_replaced() else None
                if self.kind == "wrong-address" and now_s >= election_s:
                    election_s = now_s + ELECTION_PERIOD_S  # by itself it comes in 5 minutes
                    self.driver.tell("partition", "elect", f"{self.kind}:0", "-b",
                                     self.followers[-1].address, timeout_s=2)
            time.sleep(QUERY_PERIOD_S)
        return since_s

    def start_canary(self, name: str, java: bool, short_timeouts: bool) -> Canary:
        canary = Canary(os.path.join(self.directory, f"{self.kind}-{name}"), self.kind, 1,
                        self.scene.history.start_ns)
        canary.start(self.driver, self.scene.clients[0], java, short_timeouts)
        return canary

    def stored(self) -> set[str]:
        return set(isolate.must("kcat", "-C", "-e", "-q", "-t", self.kind,
                                "-b", self.driver.bootstrap).split())

    def run(self, lasts_s: int) -> list[str]:
        """The cells of its row."""
        create_topic(self.driver, self.kind, [self.leader], syncs=self.kind == "hung-syncs")
        canaries = [self.start_canary(name, *how) for name, how in CLIENTS.items()]
        value = AIMS[self.kind](self.leader, self.active, self.followers)
        PARTIAL.begin(self.scene, value)
        if self.kind == "wrong-address":  # it harms nobody until the broker can be elected
            wait_until_healthy(self.driver)
        self.scene.history.nemesis("start-partial", [self.kind, value])
        from_s = self.scene.history.now_s()
        elected_s = self.watch(from_s + lasts_s)
        for canary in canaries:
            canary.stop()
        PARTIAL.end(self.scene, value)
        wait_until_healthy(self.driver)
        stored = self.stored()
        self.driver.tell("topic", "delete", self.kind, "-b", self.driver.bootstrap)
        by_client = [figures(canary.events(), stored, from_s, from_s + lasts_s, elected_s)
                     for canary in canaries]
        return ["none" if elected_s is None else f"{elected_s - from_s:.1f}",
                *(" / ".join(map(str, column)) for column in zip(*by_client))]


def figures(events: list[Event], stored: set[str], from_s: float, to_s: float,
            elected_s: float | None) -> tuple[Gap, Gap, int, int]:
    absent = [event for event in events if event.value not in stored]
    if wrong := [event for event in absent if event.what != WEAK_WRITE]:
        raise Unusable(f"a committed record is lost: {wrong[0]}")
    lost = [event for event in absent if event.time_s >= from_s]
    return (longest_gap(times_of(events, WRITE, 0), from_s, to_s),
            longest_gap(times_of(events, READ, 0), from_s, to_s), len(lost),
            sum(elected_s is not None and event.time_s > elected_s for event in lost))


def wait_until_healthy(driver: Driver) -> None:
    if missing := wait_until_well(driver, driver.recovery_deadline_s):
        raise Unusable(f"the cluster is not healthy: {missing}")


def measure(options: Options, title: str, arguments: argparse.Namespace) -> int:
    """Runs in namespaces of its own, which end with all nodes."""
    with contextlib.redirect_stdout(None):
        trial = Trial(options)
    trial.start_members()
    wait_until_healthy(trial.driver)
    start_ns = time.monotonic_ns()
    scene = Scene(trial.driver, trial.network, Watcher(trial.driver, start_ns),
                  Writer(trial.path("nemesis.edn"), start_ns), trial.clients.names, False)
    for kind in arguments.kinds:
        cells = Measurement(scene, kind, options.directory).run(arguments.seconds)
        print(f"| `{kind}` | {title} | {' | '.join(cells)} |", flush=True)
    return 0


def options_of(name: str, directory: str) -> Options:
    driver = load(name)
    driver.prepare()
    os.makedirs(directory)
    no_load = Load("append", machines=1, concurrency=0, rate=0, time_limit_s=0,
                   final_time_limit_s=0, seed=0, flags=[])
    return Options(directory, driver, [BIN], controllers=3, brokers=3, disk_mb=1024, settings={},
                   load=no_load, nemesis=[PARTIAL.name], profile="lasting", seed=0, replay=None,
                   durable=False, floors=Floors(0, 0, 0, 0))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("--driver", type=names_of(CLUSTERS), default=list(CLUSTERS), metavar="NAME,…",
        help="craft, kafka (both)")
    add("--kinds", type=names_of(AIMS), default=list(AIMS), metavar="NAME,…",
        help=", ".join(AIMS) + " (all)")
    add("--seconds", type=at_least(1), default=90, metavar="S", help="of each fault (90)")
    arguments = parser.parse_args()
    if reason := isolate.why_not():
        print(f"SKIPPED: partial failures: {reason}")
        return 0
    if subprocess.run([f"{ROOT}/scripts/kafka-tool.sh", "--fetch"]).returncode == SKIPPED:
        print("SKIPPED: partial failures need Java and Maven")
        return 0
    java_client.build()
    out = os.path.join(ROOT, "build/bench/partial-failures", time.strftime("%Y%m%dT%H%M%S"))
    print(f"Logs: {out}\nCells: librdkafka / Java / librdkafka with short timeouts\n\n{HEADER}")
    return max(isolate.run(partial(measure, options_of(name, os.path.join(out, name)),
                                   CLUSTERS[name], arguments)) for name in arguments.driver)


if __name__ == "__main__":
    sys.exit(main())
