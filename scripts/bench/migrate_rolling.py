#!/usr/bin/python3
"""The longest wait of a partition in a rolling restart of Apache Kafka, and then in a migration of
the same cluster, broker by broker. Run it on a quiet machine.

    make bench-migrate [RELEASE=2.1.1]      default: Apache Kafka 3.9.1

Three brokers have 3,000 partitions of three replicas. The Java producer writes to each of them once
a second (java/Prober.java); a wait is the time from sending to the acknowledgement. librdkafka
would send a request for each partition, and so measure the queue of its requests instead.

It fails if a partition waits longer in the migration than in the restart, or longer than 3 s at
the takeover, or if the producer reports an error.
"""
from __future__ import annotations

import json
import os
import re
import sys
import time
from collections.abc import Callable
from functools import partial

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.insert(0, os.path.join(ROOT, "tests/clients"))
from ends import finish
from migrate_pause import ALL, TOPICS, create_topics
from harness.machine import Machine  # isort: skip
from nodes import enter_world_with, run
from on_zookeeper import CHROOT
from rolling_site import RollingSite
from run import java  # type: ignore[attr-defined]

from lib import Node, wait_for  # isort: skip (ends.py finds it)
from size import IS_SMALL, sized  # isort: skip

CLIENT = "3.9.1"
WARM_UP_S = sized(1, 20)
SETTLE_S = sized(1, 3)  # the last election of a step may delay these rounds
TAKEOVER_GOAL_S = 3
TIMEOUT_S = 600
QUERY_PERIOD_S = 1  # a query of all partitions takes CPU time from the brokers


class Prober(Node):
    def __init__(self, site: RollingSite) -> None:
        super().__init__(f"{site.dir}/prober",
                         command=[*java(CLIENT, "Prober"), site.bootstrap, *TOPICS])

    def rounds(self, since: float) -> list[tuple[float, float]]:
        """The longest wait and the start of each, in seconds."""
        self.check()
        found = re.findall(r"^round (\d+) (\d+)\n", self.log(), re.M)
        return [(int(wait) / 1000, int(at) / 1000) for at, wait in found if int(at) / 1000 > since]

    def go_on(self, seconds: float) -> None:
        """Until all that is sent within that time is acknowledged."""
        wait_for(partial(self.rounds, time.time() + seconds), TIMEOUT_S, "acknowledgements")


def controller_last(site: RollingSite) -> list[Machine]:
    with site.zookeeper() as client:
        controller = json.loads(client.get(f"{CHROOT}/controller")[0])["brokerid"]
    return sorted(site.machines, key=lambda machine: machine.number == controller)


def is_balanced(site: RollingSite) -> bool:
    time.sleep(QUERY_PERIOD_S)
    partitions = [p for topic in site.topics().values() for p in topic.partitions.values()]
    return len(partitions) >= ALL and all(
        len(p.isrs) == len(p.replicas) and p.leader == p.replicas[0] for p in partitions)


def restart(site: RollingSite, machine: Machine) -> None:
    machine.shell("systemctl stop kafka; systemctl start kafka")
    with site.zookeeper() as client:
        wait_for(lambda: client.exists(f"{CHROOT}/brokers/ids/{machine.number}"), TIMEOUT_S,
                 "the registration")


def take_over(site: RollingSite, machine: Machine) -> None:
    site.migrate(machine, "replace")
    site.wait_for_stage("taken over")
    site.craft("partition", "elect", "--all")


def measure(site: RollingSite, prober: Prober, what: str, action: Callable[[], None]) -> float:
    """Until the broker leads again, and all that was sent by then is acknowledged."""
    since = time.time()
    action()
    wait_for(partial(is_balanced, site), TIMEOUT_S, "full ISRs and preferred leaders")
    until = time.time()
    prober.go_on(SETTLE_S)
    wait_s, at = max((wait, at) for wait, at in prober.rounds(0) if at + wait > since)
    print(f"    {what:22} longest wait {wait_s:5.2f} s, from {at - since:5.1f} s of "
          f"{until - since:5.1f}; load average {os.getloadavg()[0]:.1f}", flush=True)
    return wait_s


def compare(site: RollingSite, prober: Prober) -> None:
    step = partial(measure, site, prober)
    prober.go_on(WARM_UP_S)
    step("undisturbed", partial(prober.go_on, SETTLE_S))
    restart_s = max(step(f"restart of {machine}", partial(restart, site, machine))
                    for machine in controller_last(site))
    *first, last = controller_last(site)
    waits = [step("the quorum follows", site.prepare),
             *(step(f"replace of {machine}", partial(site.migrate, machine, "replace"))
               for machine in first),
             step(f"takeover from {last}", partial(take_over, site, last))]
    print(f"    rolling restart {restart_s:.2f} s, migration {max(waits):.2f} s", flush=True)
    if IS_SMALL:
        return
    assert max(waits) <= restart_s, "a longer wait than in the rolling restart"
    assert waits[-1] <= TAKEOVER_GOAL_S, f"more than {TAKEOVER_GOAL_S} s at the takeover"


def check(release: str) -> None:
    site = RollingSite(f"rolling-pause-{release}", release, heap="1g")
    with site:
        site.start()
        create_topics(site)
        prober = Prober(site)
        prober.start()
        compare(site, prober)
        prober.kill()


if __name__ == "__main__":
    releases = sys.argv[1:] or ["3.9.1"]
    os.environ["_JAVA_OPTIONS"] = "-XX:TieredStopAtLevel=4"  # as on a server
    enter_world_with([CLIENT, *releases])
    finish([run(release, check, "no longer waits than in a rolling restart")
            for release in releases])
