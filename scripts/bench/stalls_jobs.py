"""The background jobs of stalls.py.

Each prepares its work, then starts it and awaits its end inside a window of the measured producers.
It fails unless the brokers' files or metrics show that the work was done there.
"""
import os
import time
from collections.abc import Callable, Iterator
from typing import NamedTuple

from stalls_cluster import DEADLINE_S, JOURNALED, SCRAPE_S, SlowCluster, Topic, poll

import compaction
from fleet import BACKLOG, SYNCED, Figures, disk_read_bytes, evict, pump_consume, stored_bytes
from raw import Raw
from wire import Connection

IDLE_S = 6
LARGE = Topic("large", 1500)
OLD = Topic("old", 24, 1, BACKLOG)
OLD_RECORDS = 300_000
READ_RATE = 75_000
COMPACTED = Topic("compacted", 3, config=compaction.HELD_BACK | BACKLOG)
MIRRORED = Topic("mirrored", 24, 1)
MIRRORED_RECORDS = 200_000
FILLING_S, FILLING_RATE, FILLING_BYTES = 8, 1000, 6000
ENTRY_BYTES = 3000


def nothing(cluster: SlowCluster) -> Figures:
    with cluster.window() as figures:
        time.sleep(IDLE_S)
    return figures


# ---- the journal ----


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
    """Lasts until the brokers have made one by themselves, which they do every 30 s."""
    def fill_journals() -> bool:
        """False if a checkpoint has come between."""
        before.update(checkpoints(cluster))
        cluster.write_to_each(JOURNALED, ENTRY_BYTES)
        return dict(checkpoints(cluster)) == before

    before: dict[str, float] = {}
    poll(fill_journals, "entries of all logs in the journals")
    used = cluster.total("craft_journal_used_bytes")
    assert used >= JOURNALED.partitions * JOURNALED.replicas * ENTRY_BYTES, "unused journals"
    with cluster.window() as figures:
        poll(lambda: all_have_checkpointed(cluster, before), "the checkpoints", SCRAPE_S)
    return figures | {"MB": used / 1e6}


def full_journal(cluster: SlowCluster) -> Figures:
    before = dict(checkpoints(cluster))
    with cluster.window() as figures, \
            cluster.producer(JOURNALED, FILLING_RATE, "--record-bytes", FILLING_BYTES,
                             "--batches", 10) as load:
        time.sleep(FILLING_S)
        load.request("stop")
        poll(lambda: all_have_checkpointed(cluster, before), "the checkpoints", SCRAPE_S)
    count = sum(dict(checkpoints(cluster)).values()) - sum(before.values())
    empty_journals(cluster)  # no checkpoint of these logs is left for the next window
    return figures | {"checkpoints": count}


# ---- a large topic ----


def create(cluster: SlowCluster) -> Figures:
    with cluster.window() as figures:
        cluster.add_and_sync(LARGE)
    return figures | {"logs": len(cluster.logs(LARGE))}


def delete(cluster: SlowCluster) -> Figures:
    if LARGE.name not in cluster.topics:
        cluster.add_and_sync(LARGE)
    logs = len(cluster.logs(LARGE))
    with cluster.window() as figures:
        cluster.delete(LARGE.name)
        poll(lambda: not cluster.logs(LARGE), "the removal of the logs")
    return figures | {"logs": logs}


# ---- old records ----


def prepare_old(cluster: SlowCluster) -> int:
    """Leaves the topic OLD on the disk and not in the page cache. Returns its size."""
    if OLD.name not in cluster.topics:
        cluster.add(OLD)
        cluster.fill(OLD, OLD_RECORDS)
    os.sync()
    evict(cluster, OLD.name)
    return stored_bytes(cluster, OLD.name)


def cold_consumer(cluster: SlowCluster) -> Figures:
    size, before = prepare_old(cluster), disk_read_bytes(cluster)
    with cluster.window() as figures, \
            pump_consume(cluster, OLD.name, "--rate", READ_RATE) as consumer:
        consumer.request(OLD_RECORDS)
    read = disk_read_bytes(cluster) - before
    assert read > 0.9 * size, f"only {read} of {size} bytes came from the disk"
    return figures | {"MB": read / 1e6}


def scrub(cluster: SlowCluster) -> Figures:
    size, before = prepare_old(cluster), cluster.total("craft_log_scrub_bytes_total")
    with cluster.window() as figures:
        cluster.command("log", "scrub", OLD.name)
    read = cluster.total("craft_log_scrub_bytes_total") - before
    assert read >= size, f"only {read} of {size} bytes were verified"
    return figures | {"MB": read / 1e6}


def move(cluster: SlowCluster) -> Figures:
    size, logs, moved = prepare_old(cluster), cluster.logs(OLD), set()
    with cluster.window() as figures:
        for n in cluster.numbers:
            first, second = cluster.log_dirs(n)
            for source, target in (first, second), (second, first):
                indexes = [p for p in range(OLD.partitions) if f"{source}/{OLD.name}-{p}" in logs]
                moved |= {f"{target}/{OLD.name}-{p}" for p in indexes}
                with Connection("127.0.0.1", cluster.port_base + n) as broker:
                    broker.call("AlterReplicaLogDirs", 2, Dirs=[
                        {"Path": target, "Topics": [{"Name": OLD.name, "Partitions": indexes}]}])
        poll(lambda: set(cluster.logs(OLD)) == moved, "the moves")
    return figures | {"MB": size / 1e6}


def reassign(cluster: SlowCluster) -> Figures:
    size, targets = prepare_old(cluster), cluster.placement(OLD._replace(replicas=2))
    with Raw(cluster.address, DEADLINE_S) as admin, cluster.window() as figures:
        admin.alter_reassignments({(OLD.name, p): target for p, target in enumerate(targets)})
        poll(lambda: not admin.list_reassignments(), "the reassignment")
    copied = stored_bytes(cluster, OLD.name) - size
    assert copied == size, f"{copied} of {size} bytes were copied"
    return figures | {"MB": copied / 1e6}


def retention(cluster: SlowCluster) -> Figures:
    size = prepare_old(cluster)
    with cluster.window() as figures:
        cluster.configure(OLD, "retention.ms", "1")
        poll(lambda: stored_bytes(cluster, OLD.name) == 0, "the removal of the segments")
    return figures | {"MB": size / 1e6}


def compact(cluster: SlowCluster) -> Figures:
    cluster.add(COMPACTED)
    cluster.generate("produce", COMPACTED.name, 600_000, 250, "acks=all", "keys=200000")
    os.sync()
    size, logs = stored_bytes(cluster, COMPACTED.name), cluster.logs(COMPACTED)
    with cluster.window() as figures:
        cluster.configure(COMPACTED, "min.compaction.lag.ms", "0")
        poll(lambda: all(map(compaction.is_compacted, logs)), "the compaction")
        poll(lambda: stored_bytes(cluster, COMPACTED.name) < size / 2, "smaller logs")
    return figures | {"MB": size / 1e6}


def mirror(cluster: SlowCluster) -> Figures:
    with SlowCluster(cluster.bin, cluster.name + "-source", is_single=True) as source:
        source.add(MIRRORED)
        source.fill(MIRRORED, MIRRORED_RECORDS)
        os.sync()
        size = stored_bytes(source, MIRRORED.name)
        with cluster.window() as figures:
            cluster.command("mirror", "create", "bench", "--source", source.address)
            poll(lambda: stored_bytes(cluster, MIRRORED.name) >= 3 * size, "the mirror's copy")
        cluster.command("mirror", "pause", "bench")
    return figures | {"MB": size / 1e6}


class Job(NamedTuple):
    title: str
    run: Callable[[SlowCluster], Figures]


# In the order in which they run. The deletion is late, as ext4 creates files slowly after it.
JOBS = {
    "none": Job("no job", nothing),
    "checkpoint": Job("a journal checkpoint", checkpoint),
    "full-journal": Job("synced writes that fill the journal", full_journal),
    "cold": Job("a cold consumer", cold_consumer),
    "scrub": Job("the scrub", scrub),
    "move": Job("a move between disks", move),
    "reassign": Job("a reassignment", reassign),
    "retention": Job("retention", retention),
    "compaction": Job("compaction", compact),
    "mirror": Job("a mirror", mirror),
    "create": Job("creating a large topic", create),
    "delete": Job("deleting it", delete),
    "none-again": Job("no job, again", nothing),
}
