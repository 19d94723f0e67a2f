"""The clusters of stalls.py whose brokers replicate over a narrow or a long link."""
import contextlib
import os
import time
from collections.abc import Iterator
from typing import NamedTuple

from stalls_cluster import DEADLINE_S, GLANCE_S, SlowCluster, Topic, poll
from stalls_jobs import STORED_BYTES, add_second_replicas

import mirror
from fleet import Figures, pump_fleet
from isolate import must
from raw import Raw
from size import IS_SMALL, sized

QUEUES = 256  # of a link
PACKET_BYTES = 66_000  # the largest on the loopback device
BACKFILL_LINK_RATE = 100_000_000  # bytes a second
# A full response takes a fifteenth of the time that a replica may lag, as it would with the default
# settings on a link of 5 MB/s.
CATCH_UP_LINK_RATE = 4_000_000
CATCH_UP_SETTINGS = {"replica.fetch.max.bytes": 104_857, "replica.lag.time.max.ms": 4000,
                     "replica.fetch.response.max.bytes": 1_048_576}
# The same with a link of 4.2 MB/s that has one short queue, scaled down to a seventh.
QUEUED_LINK_RATE = 600_000
QUEUED_SETTINGS = {"replica.fetch.max.bytes": 150_000, "replica.lag.time.max.ms": 12_000,
                   "replica.fetch.response.max.bytes": 1_500_000}
QUEUE_BYTES = 90_000
WHOLE_FILES = {"craft.journal.defer.bytes": 0}  # lags are measured by the sizes of segments
LIVE = Topic("live", 1, 2)
LIVE_S = sized(0.2, 2)
BACKLOG = Topic("backlog", 12, 1)
BACKLOG_RECORDS = sized(30_000, 350_000)  # they would fill the link for longer than LIVE_S


class CatchUp(NamedTuple):
    link_rate: int
    link_used: float  # by the writes to `steady`
    steady: Topic
    behind: Topic
    records: int  # of `behind`


SHARED_LINK = CatchUp(CATCH_UP_LINK_RATE, 0.65, Topic("steady", 8, 2, {"min.insync.replicas": "1"}),
                      Topic("behind", 2, 1), sized(1000, 16_000))
QUEUED_LINK = CatchUp(QUEUED_LINK_RATE, 0.7, SHARED_LINK.steady._replace(partitions=10),
                      Topic("behind", 1, 1), sized(200, 10_000))


def can_limit() -> bool:
    """Only the network namespace that enter_own_network() has made may be changed."""
    return "CRAFT_OWN_NETWORK" in os.environ


@contextlib.contextmanager
def narrow_links(ports: list[int], rate: int) -> Iterator[None]:
    """Limits what is sent from each of these ports to `rate` bytes a second. A port's connections
    have a queue each and take turns, as under fq_codel, which not every kernel has."""
    assert can_limit()
    burst = max(rate // 200, PACKET_BYTES)  # makes up for late timers
    ceiling = f"ceil {rate}bps cburst {burst} quantum {PACKET_BYTES}"
    add_class, add_filter = "class add dev lo parent", "filter add dev lo parent 1: prio 1"
    lines = []
    for link, port in enumerate(ports, 1):
        # Linux connects from even ports, so the lowest bit tells no connections apart.
        lines += [f"{add_class} 1: classid 1:{link} htb rate {rate}bps burst {burst} {ceiling}",
                  f"{add_filter} handle {link}: protocol ip u32 divisor {QUEUES}",
                  f"{add_filter} protocol ip u32 match ip sport {port} 0xffff "
                  f"hashkey mask {(QUEUES - 1) << 1:#010x} at 20 link {link}:"]
        for queue in range(QUEUES):
            name = f"1:{link * QUEUES + queue:x}"
            lines += [f"{add_class} 1:{link} classid {name} htb rate {rate // QUEUES}bps "
                      f"burst {PACKET_BYTES} {ceiling}",
                      f"{add_filter} protocol ip u32 ht {link}:{queue:x}: match u32 0 0 "
                      f"flowid {name}"]
    with shaped(lines):
        yield


@contextlib.contextmanager
def queued_links(ports: list[int], rate: int) -> Iterator[None]:
    """Like narrow_links(), but a port's connections share one queue that drops its tail."""
    assert can_limit()
    lines = []
    for link, port in enumerate(ports, 1):
        lines += [f"class add dev lo parent 1: classid 1:{link} htb rate {rate}bps "
                  f"quantum {PACKET_BYTES}",
                  f"qdisc add dev lo parent 1:{link} bfifo limit {QUEUE_BYTES}",
                  "filter add dev lo parent 1: prio 1 protocol ip u32 "
                  f"match ip sport {port} 0xffff flowid 1:{link}"]
    with shaped(lines):
        yield


@contextlib.contextmanager
def shaped(lines: list[str]) -> Iterator[None]:
    must("tc", "qdisc", "add", "dev", "lo", "root", "handle", "1:", "htb")
    try:
        must("tc", "-batch", "-", text="\n".join(lines) + "\n")
        yield
    finally:
        must("tc", "qdisc", "del", "dev", "lo", "root")


class DistantCluster(SlowCluster):
    """Needs mirror.long_link(). Clients and the controller stay near."""

    def listeners(self, broker: int) -> dict[str, str]:
        return self.replication_listener(broker, mirror.HERE, mirror.THERE)


class Pair(SlowCluster):
    """Broker 1 leads all partitions, and broker 2 copies them from replication_port(1)."""

    def __init__(self, programs: str, name: str) -> None:
        super().__init__(programs, name, size=2)

    def listeners(self, broker: int) -> dict[str, str]:
        return self.replication_listener(broker, "127.0.0.1", "127.0.0.1")

    def placement(self, topic: Topic) -> list[list[int]]:
        return [[1, 2][:topic.replicas] for _ in range(topic.partitions)]


class CatchUpPair(Pair):
    def __init__(self, programs: str, name: str) -> None:
        super().__init__(programs, name)
        self.settings |= CATCH_UP_SETTINGS | WHOLE_FILES


class QueuedPair(Pair):
    def __init__(self, programs: str, name: str) -> None:
        super().__init__(programs, name)
        self.settings |= QUEUED_SETTINGS | WHOLE_FILES


def catch_up(case: CatchUp, pair: SlowCluster) -> Figures:
    """Adds replicas without a throttle, while writes to in-sync replicas use most of the link."""
    def has_ended() -> bool:
        lags.append(pair.size_on(steady, 1) - pair.size_on(steady, 2))
        partitions = client.list_topics(steady.name, DEADLINE_S).topics[steady.name].partitions
        left.update(index for index, partition in partitions.items() if len(partition.isrs) < 2)
        return not admin.list_reassignments()

    lags: list[int] = []
    left: set[int] = set()
    client, rate = pair.admin(), int(case.link_used * case.link_rate / STORED_BYTES)
    with pair.temporary(case.steady) as steady, pair.temporary(case.behind) as behind:
        small_batches = "--batches", 1, "--records", 10, "--connections", 1, "--acks", 1
        pair.fill(behind, case.records, *small_batches)
        with Raw(pair.address, DEADLINE_S) as admin, \
                pair.producer(steady, rate, *small_batches) as producer:
            poll(lambda: pair.size_on(steady, 2) > case.link_rate / 2, "the load", GLANCE_S)
            began = time.monotonic()
            add_second_replicas(pair, admin, behind)
            poll(has_ended, "the catch-up", GLANCE_S)
            seconds = time.monotonic() - began
            done = producer.request("stop")
        size = pair.size_on(behind, 1)
        assert pair.size_on(behind, 2) == size, "the catch-up has not copied everything"
        assert size / seconds < case.link_rate, "the link is not limited"
        assert IS_SMALL or done["records"] > 0.98 * rate * done["seconds"], "the load fell behind"
    return {"left_isr": len(left), "lag_MB": max(lags) / 1e6, "job_s": seconds, "MB": size / 1e6}


def acks_beside_catch_up(pair: SlowCluster) -> Figures:
    """Batches of 300 kB with acks=all, one at a time, while BACKLOG gets second replicas."""
    def write(seconds: float) -> Figures:
        return pump_fleet(pair, live.name, seconds, "--connections", 1, "--in-flight", 1,
                          "--batches", 1, "--records", 290)

    with pair.temporary(LIVE) as live, pair.temporary(BACKLOG) as backlog, \
            Raw(pair.address, DEADLINE_S) as admin:
        pair.fill(backlog, BACKLOG_RECORDS)
        os.sync()
        write(LIVE_S / 10)  # the follower now counts the partition as bulk
        began = time.monotonic()
        add_second_replicas(pair, admin, backlog)
        poll(lambda: pair.size_on(backlog, 2) > 0, "the start of the catch-up", GLANCE_S)
        done = write(LIVE_S)
        assert IS_SMALL or pair.size_on(backlog, 2) < pair.size_on(backlog, 1), \
            "the catch-up ended too early"
        poll(lambda: not admin.list_reassignments(), "the catch-up", GLANCE_S)
        return {"MB/s": done["records"] * STORED_BYTES / done["seconds"] / 1e6,
                "p50_ms": done["p50_ms"], "job_s": time.monotonic() - began}
