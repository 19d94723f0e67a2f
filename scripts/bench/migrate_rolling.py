#!/usr/bin/python3
"""The longest wait of a partition in a rolling restart of Apache Kafka, and then in a migration of
the same cluster, broker by broker. Run it on a quiet machine.

    make bench-migrate [RELEASE=2.1.1]      default: Apache Kafka 3.9.1

Three brokers have 3,000 partitions of three replicas. A librdkafka producer with default settings
writes to one partition after the other; a wait is the time from sending to the acknowledgement.
So it samples: it sees what delays many partitions, but can miss a short wait of a single one.

It fails if a partition waits longer in the migration than in the restart, or longer than 3 s at
the takeover, or if the producer reports an error.
"""
from __future__ import annotations

import json
import os
import sys
import time
from collections.abc import Callable
from functools import partial

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.insert(0, os.path.join(ROOT, "tests/clients"))
from ends import finish
from migrate_pause import ALL, Writer, create_topics
from namespaces import Machine
from nodes import enter_world_with, run
from on_zookeeper import CHROOT
from rolling_site import RollingSite

from lib import wait_for  # isort: skip (ends.py finds it)

RATE = 50  # each record makes two followers of Apache Kafka fetch 1,000 partitions
TAKEOVER_GOAL_S = 3
TIMEOUT_S = 600
QUERY_PERIOD_S = 1  # a query of all partitions takes CPU time from the brokers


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


def await_records(writer: Writer, more: int) -> None:
    """All that were sent so far, and so many more."""
    count = writer.sent_count + more
    wait_for(lambda: writer.errors or writer.has_acked(count), TIMEOUT_S, "acknowledgements")
    assert not writer.errors, writer.errors[:5]


def measure(site: RollingSite, writer: Writer, what: str, action: Callable[[], None]) -> float:
    """Until the broker leads again, and all that was sent by then is acknowledged."""
    since = time.monotonic()
    action()
    wait_for(partial(is_balanced, site), TIMEOUT_S, "full ISRs and preferred leaders")
    until = time.monotonic()
    await_records(writer, RATE)  # the last election may delay these
    wait_s, at = max((acked - sent, sent) for sent, acked, _ in writer.acked if sent > since)
    print(f"    {what:22} longest wait {wait_s:5.2f} s, from {at - since:5.1f} s of "
          f"{until - since:5.1f}; load average {os.getloadavg()[0]:.1f}", flush=True)
    return wait_s


def compare(site: RollingSite, writer: Writer) -> None:
    step = partial(measure, site, writer)
    await_records(writer, ALL)
    restart_s = max(step(f"restart of {machine}", partial(restart, site, machine))
                    for machine in controller_last(site))
    *first, last = controller_last(site)
    waits = [step("the quorum follows", site.prepare),
             *(step(f"replace of {machine}", partial(site.migrate, machine, "replace"))
               for machine in first),
             step(f"takeover from {last}", partial(take_over, site, last))]
    await_records(writer, ALL)
    print(f"    rolling restart {restart_s:.2f} s, migration {max(waits):.2f} s", flush=True)
    assert max(waits) <= restart_s, "a longer wait than in the rolling restart"
    assert waits[-1] <= TAKEOVER_GOAL_S, f"more than {TAKEOVER_GOAL_S} s at the takeover"


def check(release: str) -> None:
    site = RollingSite(f"rolling-pause-{release}", release, heap="1g")
    with site:
        site.start()
        create_topics(site)
        writer = Writer(site, "acks=all", RATE)
        writer.start()
        try:
            compare(site, writer)
        finally:
            writer.stopping.set()
        writer.join()


if __name__ == "__main__":
    releases = sys.argv[1:] or ["3.9.1"]
    os.environ["_JAVA_OPTIONS"] = "-XX:TieredStopAtLevel=4"  # as on a server
    enter_world_with(releases)
    finish([run(release, check, "no longer waits than in a rolling restart")
            for release in releases])
