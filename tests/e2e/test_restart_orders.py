#!/usr/bin/python3
"""Orders of stops, crashes and disk changes that must not lose or replace a committed record.

CI runs the cases marked with @case. `make night ONLY=restart-orders` runs all of them.
"""
import fcntl
import json
import os
import shutil
import signal
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from lib import Cluster, case, main, produce_all, read_all, wait_for
from moves import raw

TOPIC = "t"
DEADLINE_S = 60
EARLY = [b"early %d" % number for number in range(100)]
LATER = [b"later %d" % number for number in range(900)]


def night_case(function: Callable[[], None]) -> None:
    if os.environ.get("CRAFT_ALL_ORDERS"):
        case(function)


class Site:
    """One partition. An election waits `wait_s` for the logs of brokers that are down."""

    def __init__(self, name: str, min_isr: int, elr: bool = True, wait_s: int = 1,
                 replicas: str = "1:2:3", brokers: int = 3) -> None:
        self.cluster = Cluster(name, controllers=1, brokers=brokers,
                               controller=[f"craft.unclean.recovery.wait.ms={wait_s * 1000}"],
                               broker=["broker.heartbeat.interval.ms=200",
                                       "replica.fetch.wait.max.ms=100",
                                       "replica.high.watermark.checkpoint.interval.ms=100"])
        self.cluster.start()
        if not elr:
            self.craft("feature", "downgrade", "eligible.leader.replicas.version=0")
        self.craft("topic", "create", TOPIC, "--assignment", replicas,
                   "--config", f"min.insync.replicas={min_isr}")
        self.cluster.wait_until_whole()

    def craft(self, *words: str) -> None:
        status, _, err = self.cluster.craft(*words, "-b", self.cluster.bootstrap, timeout=60)
        assert status == 0, err

    def partition(self) -> Any:
        return self.cluster.metadata(TOPIC).partitions[0]

    def disk(self, broker: int) -> Path:
        return Path(self.cluster.dir, f"broker-{broker}")

    def segment(self, broker: int) -> Path:
        return self.disk(broker) / f"{TOPIC}-0" / f"{0:020}.log"

    def stop(self, *brokers: int) -> None:
        for broker in brokers:
            self.cluster.stop(f"broker-{broker}")

    def kill(self, broker: int) -> None:
        self.cluster.kill(f"broker-{broker}")
        wait_for(lambda: self.is_fenced(broker), DEADLINE_S, f"broker {broker} to be fenced")

    def is_fenced(self, broker: int) -> bool:
        where = "--bootstrap-controller", self.cluster.address("controller-1")
        out = self.cluster.craft("broker", "list", "--format", "json", *where)[1]
        return any(row["id"] == broker and row["fenced"] for row in json.loads(out))

    def start(self, *brokers: int) -> None:
        for broker in brokers:
            self.cluster.start(f"broker-{broker}")
            wait_for(lambda: not self.is_fenced(broker), DEADLINE_S, f"broker {broker} to serve")
        self.cluster.settle()

    def replace_disk(self, broker: int) -> None:
        """The next start formats a new one."""
        shutil.rmtree(self.disk(broker))

    def await_isr(self, *brokers: int) -> None:
        def is_there() -> bool:
            found = self.partition()
            return found.leader > 0 and {*found.isrs} == {*brokers}
        wait_for(is_there, DEADLINE_S, f"a leader with the ISR {brokers}")

    def stays_offline(self, seconds: float) -> None:
        until = time.monotonic() + seconds

        def has_lasted() -> bool:
            assert self.partition().leader < 0, "the election has not waited"
            return time.monotonic() > until
        wait_for(has_lasted, seconds + DEADLINE_S, "the time to pass")

    def write(self, values: list[bytes], acks: int = -1) -> None:
        """With acks=all, it returns when the whole ISR knows that the records are committed."""
        sent = produce_all(self.cluster, TOPIC, [{"value": value} for value in values], acks=acks)
        line = f"{TOPIC} 0 {sent[-1].offset() + 1}\n"
        for broker in self.partition().isrs if acks < 0 else ():
            checkpoint = self.disk(broker) / "replication-offset-checkpoint"
            wait_for(lambda: line in checkpoint.read_text(), DEADLINE_S, "the high watermark")

    def reads(self, values: list[bytes]) -> None:
        found = [message.value() for message in read_all(self.cluster, TOPIC)[0]]
        assert found == values, f"{len(found)} of {len(values)} records, from {found[:3]}"

    def ends_with(self, values: list[bytes]) -> None:
        """All brokers return, and get in sync without a command."""
        self.cluster.start()
        self.cluster.wait_until_whole()
        self.reads(values)


@case
def clean_restarts_do_not_replace_what_a_consumer_has_read() -> None:
    """Broker 1 has as many records as the leader and a newer epoch, but another first record."""
    site = Site("clean", min_isr=2)
    site.stop(3, 2)
    for broker, successor, value in (1, 2, b"a"), (2, 1, b"b"), (1, 2, b"c"):
        site.write([value], acks=1)
        site.stop(broker)
        site.start(successor)
        site.await_isr(successor)
    site.start(3)
    site.await_isr(2, 3)
    wait_for(lambda: read_all(site.cluster, TOPIC)[0], DEADLINE_S, "the commit")
    site.reads([b"b"])
    site.stop(3)
    site.start(1)
    site.await_isr(1, 2)
    site.ends_with([b"b"])


@night_case
def the_election_waits_for_the_only_complete_replica_while_it_opens_its_log() -> None:
    site = Site("slow", min_isr=2, wait_s=10)
    site.stop(3)
    site.write(EARLY)
    site.stop(1)
    site.kill(2)
    os.truncate(site.segment(2), 0)  # it has lost power
    site.start(1)
    site.kill(1)
    site.start(2, 3)
    site.stays_offline(11)
    signal.signal(signal.SIGIO, signal.SIG_IGN)
    with open(site.segment(1), "r+b") as segment:
        fcntl.fcntl(segment, fcntl.F_SETLEASE, fcntl.F_WRLCK)  # another's open() waits for ours
        site.cluster.node("broker-1").start()
        site.stays_offline(3)
    site.ends_with(EARLY)


@night_case
def an_empty_disk_is_not_elected_over_live_replicas_after_an_earlier_restart() -> None:
    site = Site("empty", min_isr=1, elr=False)
    site.write(EARLY)
    site.stop(3, 2, 1)
    site.start(1)
    site.await_isr(1)
    site.start(2)
    site.await_isr(1, 2)
    site.stop(2, 1)
    site.replace_disk(1)
    site.start(2, 3, 1)
    site.ends_with(EARLY)


@night_case
def a_reassignment_does_not_drop_the_last_copy_while_an_election_waits() -> None:
    site = Site("cancel", min_isr=1, wait_s=300, replicas="1:2", brokers=4)

    def reassign(target: list[int] | None) -> int:
        with raw(site.cluster) as admin:
            [code] = admin.alter_reassignments({(TOPIC, 0): target}).values()
        return int(code)
    site.write(EARLY)
    site.stop(4)
    assert reassign([3, 4]) == 0
    site.await_isr(1, 2, 3)
    site.stop(2, 1)
    site.write(LATER)
    site.kill(3)
    site.start(3)
    assert reassign(None) != 0, "the cancellation drops broker 3"
    reassign([1, 2])  # it may be refused, or wait until they have the records
    site.ends_with(EARLY + LATER)


def restart_twice_and_lead(site: Site) -> None:
    """The first process of broker 1 ends while the election waits."""
    site.start(1)
    site.stop(1)
    site.start(1)
    site.await_isr(1)


@night_case
def a_second_restart_does_not_hide_an_old_image() -> None:
    site = Site("image", min_isr=1, wait_s=5)
    site.write(EARLY)
    site.stop(1)
    image = Path(shutil.copytree(site.disk(1), Path(site.cluster.dir, "copy")))
    site.start(1)
    site.await_isr(1, 2, 3)
    site.write(LATER)
    site.stop(3, 2, 1)
    shutil.rmtree(site.disk(1))
    image.rename(site.disk(1))
    restart_twice_and_lead(site)
    site.ends_with(EARLY + LATER)


@night_case
def a_second_restart_does_not_hide_a_new_disk() -> None:
    site = Site("twice", min_isr=1, elr=False, wait_s=5)
    site.write(EARLY)
    site.stop(3, 2, 1)
    site.replace_disk(1)
    restart_twice_and_lead(site)
    site.ends_with(EARLY)


@night_case
def a_kill_does_not_undo_an_unclean_election() -> None:
    site = Site("unclean", min_isr=1, wait_s=300, replicas="1:2", brokers=2)
    site.stop(2)
    for broker, successor, value in (1, 2, b"chosen"), (2, 1, b"given up"):
        site.write([value])
        site.stop(broker)
        site.start(successor)
        site.craft("partition", "elect", "--all", "--unclean")
        site.await_isr(successor)
    site.reads([b"chosen"])
    site.kill(1)
    site.ends_with([b"chosen"])


@night_case
def late_replicas_take_over_from_a_new_disk() -> None:
    site = Site("alone", min_isr=1, elr=False)
    site.write(EARLY)
    site.stop(3, 2, 1)
    site.replace_disk(1)
    site.start(1)
    site.await_isr(1)
    site.ends_with(EARLY)


@case
def a_late_replica_takes_over_from_a_new_disk_and_a_lagging_replica() -> None:
    site = Site("lagging", min_isr=2, elr=False)
    site.write(EARLY)
    site.stop(3)
    site.write(LATER)
    site.stop(2, 1)
    site.replace_disk(1)
    site.start(1, 3)
    site.await_isr(1, 3)
    site.ends_with(EARLY + LATER)


main(own_clusters=True)
