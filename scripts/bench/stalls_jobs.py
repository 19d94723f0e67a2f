"""The background jobs of stalls.py.

Each prepares its work, then starts it and awaits its end inside a window of the measured producers.
It fails unless the brokers' files or metrics show that the work was done there.
"""
import contextlib
import os
import time
from collections.abc import Callable, Iterator
from functools import partial
from typing import NamedTuple

from stalls_cluster import (DEADLINE_S, GLANCE_S, JOURNALED, PLAIN, SCRAPE_S, SlowCluster, Topic,
                            poll)

import compaction
from fleet import (BACKLOG, SYNCED, Figures, disk_read_bytes, evict, produce, pump_consume,
                   pump_fleet, stored_bytes)
from measure import memory_bytes
from raw import Raw
from size import IS_SMALL, sized
from wire import Connection

IDLE_S = sized(0.2, 3)
BULK = Topic("bulk", 24)
BULK_S = sized(0.2, 2)
# 24 MB are in flight, so that followers get responses of the greatest size.
BULK_REQUESTS = 24
SATURATED_S = sized(0.2, 1.5)
SEGMENT_BYTES = sized(8, 512) << 20
ROLLED = Topic("rolled", 1, 1, {"segment.bytes": str(SEGMENT_BYTES)})
ROLL_FILL_RATE, ROLL_RATE = 200_000, 58_000  # records of 1 KiB a second
BEFORE_ROLL = sized(1000, ROLL_RATE)  # records
STORED_BYTES = 1042  # of such a record in a large batch
LARGE = Topic("large", sized(30, 1500))
OLD = Topic("old", 24, 1, BACKLOG)
OLD_RECORDS = sized(12_000, 300_000)
READ_RATE = 75_000
COMPACTED = Topic("compacted", 3, config=compaction.HELD_BACK | BACKLOG)
MIRRORED = Topic("mirrored", 24, 1)
MIRRORED_RECORDS = sized(6000, 200_000)
FILLING_S, FILLING_RATE, FILLING_BYTES = sized(0.2, 8), sized(5000, 1000), 6000
ENTRY_BYTES = 3000


def nothing(cluster: SlowCluster, seconds: float = IDLE_S) -> Figures:
    with cluster.window() as figures:
        time.sleep(seconds)
    return figures


def saturated(cluster: SlowCluster) -> Figures:
    """No job: the CPU time per record when small batches come as fast as the brokers take them."""
    return produce(cluster, PLAIN.name, SATURATED_S)


# ---- bulk writes ----


def backfill(cluster: SlowCluster) -> Figures:
    with cluster.temporary(BULK._replace(replicas=cluster.size)) as bulk:
        leaders = len({brokers[0] for brokers in cluster.placement(bulk)})
        with cluster.window() as figures:
            done = pump_fleet(cluster, bulk.name, BULK_S, "--connections", BULK_REQUESTS // leaders,
                              "--in-flight", 1, "--batches", 4, "--records", 250)
        size = cluster.size_on(bulk, cluster.size)
        assert size >= done["records"] * 1024, "the backfill was not replicated"
    return figures | {"MB/s": size / done["seconds"] / 1e6,
                      "cpu_s/GB": figures["server_cores"] * figures["s"] * 1e9 / size}


def roll(cluster: SlowCluster) -> Figures:
    """The window begins a second before the roll, and lasts until the segment is on the disk."""
    def is_written() -> bool:
        return IS_SMALL or memory_bytes("Dirty") + memory_bytes("Writeback") < SEGMENT_BYTES

    with cluster.temporary(ROLLED) as topic:
        cluster.fill(topic, SEGMENT_BYTES // STORED_BYTES - BEFORE_ROLL, "--rate", ROLL_FILL_RATE)
        assert len(cluster.segments(topic, 1)) == 1, "the segment has rolled too early"
        with cluster.window() as figures:
            cluster.fill(topic, 3 * BEFORE_ROLL, "--rate", ROLL_RATE)
            poll(is_written, "the sync of the segment")
        assert len(cluster.segments(topic, 1)) == 2, "the segment has not rolled"
    return figures


# ---- the journal ----


def add_journaled(cluster: SlowCluster) -> None:
    if JOURNALED.name not in cluster.topics:
        cluster.prepare(JOURNALED)


def empty_journals(cluster: SlowCluster) -> None:
    """The deletion of a topic with entries in every journal waits for a checkpoint of each."""
    topic = Topic(f"trigger{len(cluster.topics)}", 12, config=SYNCED)
    cluster.add(topic)
    for _ in range(2):  # the first write bypasses the journal
        cluster.write_to_each(topic)
    cluster.delete(topic.name)
    poll(lambda: all(log.endswith("-delete") for log in cluster.logs(topic)), "the checkpoints")


def checkpoints(cluster: SlowCluster) -> Iterator[tuple[str, float]]:
    """How many each log directory has completed. A broker is scraped only when it is reached."""
    for samples in cluster.scrapes():
        yield from samples.by("craft_journal_checkpoints_total", "directory").items()


def all_have_checkpointed(cluster: SlowCluster, before: dict[str, float]) -> bool:
    return all(count > before[directory] for directory, count in checkpoints(cluster))


def checkpoint(cluster: SlowCluster) -> Figures:
    """Lasts until the brokers have made one by themselves, which they do every 30 s. A small
    run causes one."""
    used = 0.0

    def fill_journals() -> bool:
        """False if a checkpoint has come between."""
        nonlocal used
        before.update(checkpoints(cluster))
        cluster.write_to_each(JOURNALED, ENTRY_BYTES)
        used = cluster.total("craft_journal_used_bytes")
        return dict(checkpoints(cluster)) == before

    add_journaled(cluster)
    before: dict[str, float] = {}
    poll(fill_journals, "entries of all logs in the journals")
    assert used >= JOURNALED.partitions * JOURNALED.replicas * ENTRY_BYTES, "unused journals"
    with cluster.window() as figures:
        if IS_SMALL:
            empty_journals(cluster)
        poll(lambda: all_have_checkpointed(cluster, before), "the checkpoints", SCRAPE_S)
    return figures | {"MB": used / 1e6}


def full_journal(cluster: SlowCluster) -> Figures:
    add_journaled(cluster)
    before = dict(checkpoints(cluster))
    with cluster.window() as figures, \
            cluster.producer(JOURNALED, FILLING_RATE, "--record-bytes", FILLING_BYTES,
                             "--batches", 10) as load:
        time.sleep(FILLING_S)
        if IS_SMALL:  # however slow the machine is
            poll(lambda: all_have_checkpointed(cluster, before), "full journals")
        load.request("stop")
        poll(lambda: all_have_checkpointed(cluster, before), "the checkpoints", SCRAPE_S)
    count = sum(dict(checkpoints(cluster)).values()) - sum(before.values())
    empty_journals(cluster)  # no checkpoint of these logs is left for the next window
    return figures | {"checkpoints": count}


# ---- a large topic ----


def create(cluster: SlowCluster, partitions: int = LARGE.partitions) -> Figures:
    topic = cluster.renamed(LARGE._replace(partitions=partitions))
    with cluster.window() as figures:
        figures["job_s"] = cluster.add_and_sync(topic)
    logs = len(cluster.logs(topic))
    cluster.retire(topic)
    return figures | {"logs": logs}


def delete(cluster: SlowCluster) -> Figures:
    topic = cluster.renamed(LARGE)
    cluster.add_and_sync(topic)
    logs = len(cluster.logs(topic))
    with cluster.window() as figures:
        cluster.remove(topic)
    return figures | {"logs": logs}


# ---- old records ----


@contextlib.contextmanager
def old_records(cluster: SlowCluster) -> Iterator[tuple[Topic, int]]:
    """Yields a topic that is on the disk and not in the page cache, and its size."""
    with cluster.temporary(OLD) as old:
        cluster.fill(old, OLD_RECORDS)
        os.sync()
        evict(cluster, old.name)
        yield old, stored_bytes(cluster, old.name)


def cold_consumer(cluster: SlowCluster) -> Figures:
    with old_records(cluster) as (old, size):
        before = disk_read_bytes(cluster)
        with cluster.window() as figures, \
                pump_consume(cluster, old.name, "--rate", READ_RATE) as consumer:
            consumer.request(OLD_RECORDS)
        read = disk_read_bytes(cluster) - before
    assert read > 0.9 * size, f"only {read} of {size} bytes came from the disk"
    return figures | {"MB": read / 1e6}


def scrub(cluster: SlowCluster) -> Figures:
    with old_records(cluster) as (old, size):
        before = cluster.total("craft_log_scrub_bytes_total")
        with cluster.window() as figures:
            cluster.command("log", "scrub", old.name)
        read = cluster.total("craft_log_scrub_bytes_total") - before
    assert read >= size, f"only {read} of {size} bytes were verified"
    return figures | {"MB": read / 1e6}


def move(cluster: SlowCluster) -> Figures:
    with old_records(cluster) as (old, size), cluster.window() as figures:
        logs, moved = cluster.logs(old), set()
        for n in cluster.numbers:
            first, second = cluster.log_dirs(n)
            for source, target in (first, second), (second, first):
                indexes = [p for p in range(old.partitions) if f"{source}/{old.name}-{p}" in logs]
                moved |= {f"{target}/{old.name}-{p}" for p in indexes}
                with Connection("127.0.0.1", cluster.port_base + n) as broker:
                    broker.call("AlterReplicaLogDirs", 2, Dirs=[
                        {"Path": target, "Topics": [{"Name": old.name, "Partitions": indexes}]}])
        poll(lambda: set(cluster.logs(old)) == moved, "the moves")
    return figures | {"MB": size / 1e6}


def add_second_replicas(cluster: SlowCluster, admin: Raw, topic: Topic) -> None:
    targets = cluster.placement(topic._replace(replicas=2))
    admin.alter_reassignments({(topic.name, p): target for p, target in enumerate(targets)})


def reassign(cluster: SlowCluster) -> Figures:
    with old_records(cluster) as (old, size):
        with Raw(cluster.address, DEADLINE_S) as admin, cluster.window() as figures:
            add_second_replicas(cluster, admin, old)
            poll(lambda: not admin.list_reassignments(), "the reassignment")
        copied = stored_bytes(cluster, old.name) - size
    assert copied == size, f"{copied} of {size} bytes were copied"
    return figures | {"MB": copied / 1e6}


def retention(cluster: SlowCluster) -> Figures:
    with old_records(cluster) as (old, size), cluster.window() as figures:
        cluster.configure(old, "retention.ms", "1")
        poll(lambda: stored_bytes(cluster, old.name) == 0, "the removal of the segments")
    return figures | {"MB": size / 1e6}


def compact(cluster: SlowCluster) -> Figures:
    with cluster.temporary(COMPACTED) as topic:
        cluster.generate("produce", topic.name, sized(60_000, 600_000), 250, "acks=all",
                         f"keys={sized(2000, 200_000)}")
        os.sync()
        size, logs = stored_bytes(cluster, topic.name), cluster.logs(topic)
        with cluster.window() as figures:
            cluster.configure(topic, "min.compaction.lag.ms", "0")
            poll(lambda: all(map(compaction.is_compacted, logs)), "the compaction")
            poll(lambda: stored_bytes(cluster, topic.name) < size / 2, "smaller logs")
    return figures | {"MB": size / 1e6}


def mirror(cluster: SlowCluster) -> Figures:
    topic = cluster.renamed(MIRRORED)
    cluster.topics.add(topic.name)
    with SlowCluster(cluster.bin, cluster.name + "-source", size=1) as source:
        source.add(topic)
        source.fill(topic, MIRRORED_RECORDS)
        os.sync()
        size = source.size_on(topic, 1)
        with cluster.window() as figures:
            cluster.command("mirror", "create", topic.name, "--source", source.address)
            poll(lambda: all(cluster.size_on(topic, n) >= size for n in cluster.numbers),
                 "the mirror's copy", GLANCE_S)
        cluster.command("mirror", "failover", topic.name, "--accept-loss")
        cluster.command("mirror", "delete", topic.name)
    cluster.remove(topic)
    return figures | {"MB": size / 1e6, "job_s": figures["s"]}


def beside_busy(run: Callable[[SlowCluster], Figures]) -> Callable[[SlowCluster], Figures]:
    def busy_run(cluster: SlowCluster) -> Figures:
        cluster.busy = 2
        try:
            return run(cluster)
        finally:
            cluster.busy = 0

    return busy_run


class Job(NamedTuple):
    title: str
    run: Callable[[SlowCluster], Figures]


# In the order in which they run. The jobs of the journal are late, as they leave 2,010 partitions,
# and so is the deletion, as ext4 creates files slowly after it.
JOBS = {
    "none": Job("no job", nothing),
    "backfill": Job("a backfill", backfill),
    "mirror": Job("a mirror", mirror),
    "roll": Job("the roll of a 512 MiB segment", roll),
    "busy-none": Job("two busy processes", beside_busy(nothing)),
    "busy-backfill": Job("two busy processes and a backfill", beside_busy(backfill)),
    "busy-mirror": Job("two busy processes and a mirror", beside_busy(mirror)),
    "create": Job("creating 1,500 partitions", create),
    "busy-create": Job("two busy processes and creating 300 partitions",
                       beside_busy(partial(create, partitions=sized(30, 300)))),
    "cpu": Job("", saturated),
    "cold": Job("a cold consumer", cold_consumer),
    "scrub": Job("the scrub", scrub),
    "move": Job("a move between disks", move),
    "reassign": Job("a reassignment", reassign),
    "retention": Job("retention", retention),
    "compaction": Job("compaction", compact),
    "checkpoint": Job("a journal checkpoint", checkpoint),
    "full-journal": Job("synced writes that fill the journal", full_journal),
    "delete": Job("deleting 1,500 partitions", delete),
    "none-again": Job("no job, again", nothing),
}
