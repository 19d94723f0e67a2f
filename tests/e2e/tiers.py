"""Clusters with tiered storage: a directory store, and intervals short enough for tests.

    main(overrides=tiers.settings(tiers.new_store()))       # one cluster for the file
    cluster = tiers.TieredCluster("name", controllers=1)    # or one for a case
    topic = tiers.new_topic(cluster, "orders")
    tiers.wait_until_local_start(cluster, topic, 0, 1000)
"""
import os
import shutil
import subprocess
from typing import Any, Iterable

import lib
from lib import Cluster, wait_for

SHORT_INTERVALS = ["craft.remote.max.lag.ms=1000", "craft.remote.sweep.interval.ms=1000",
                   "craft.remote.timeout.ms=5000", "remote.log.manager.task.interval.ms=200",
                   "log.retention.check.interval.ms=200", "log.initial.task.delay.ms=0",
                   "craft.remote.delete.delay.ms=0"]


def new_store(name: str = "store") -> str:
    """An empty directory store."""
    path = os.path.abspath(os.path.join(lib.DIR, name))
    shutil.rmtree(path, ignore_errors=True)
    os.makedirs(path)
    return path


def settings(store: str | Iterable[str]) -> list[str]:
    """Overrides for all nodes. `store` is a directory, or the settings of another store."""
    where = [f"craft.remote.directory={store}"] if isinstance(store, str) else list(store)
    return ["remote.log.storage.system.enable=true", *SHORT_INTERVALS, *where]


def keys(store: str, suffix: str = "") -> list[str]:
    """The keys in a directory store, sorted, without those that come and go by themselves."""
    paths = (os.path.relpath(os.path.join(folder, name), store)
             for folder, _, names in os.walk(store) for name in names)
    return sorted(key for key in paths if key.endswith(suffix) and not key.startswith(".tmp/")
                  and not key.endswith(".probe"))


class TieredCluster(Cluster):
    """Not started yet. `store` is a directory; by default a new one."""

    def __init__(self, name: str = "cluster", store: str | None = None,
                 overrides: Iterable[str] = (), **options: Any) -> None:
        self.store = store or new_store(name + "-store")
        super().__init__(name, overrides=[*settings(self.store), *overrides], **options)


def new_topic(cluster: Cluster, name: str, partitions: int = 1, replicas: int = 3,
              **config: object) -> str:
    """A tiered topic whose closed segments leave the disks as soon as they are copied."""
    return lib.new_topic(cluster, name, partitions, replicas, **{
        "remote_storage_enable": "true", "segment_bytes": 1 << 20, "local_retention_bytes": 1,
        "file_delete_delay_ms": 0, **config})


def offset(cluster: Cluster, topic: str, partition: int, time: str) -> int:
    """What ListOffsets says to earliest, earliest-local, latest-tiered or latest; else -1."""
    said = subprocess.run(
        [lib.BIN + "/kafka-get-offsets", "--bootstrap-server", cluster.bootstrap,
         "--topic-partitions", f"{topic}:{partition}", "--time", time],
        capture_output=True, text=True, timeout=60).stdout.strip()
    number = said.rpartition(":")[2]
    return int(number) if number.isdigit() else -1


def wait_until_tiered(cluster: Cluster, topic: str, partition: int, end: int) -> None:
    """Until all offsets below `end` are in the store."""
    wait_for(lambda: offset(cluster, topic, partition, "latest-tiered") >= end - 1, 60,
             f"{topic}-{partition} is tiered up to {end}")


def wait_until_local_start(cluster: Cluster, topic: str, partition: int, start: int) -> None:
    """Until the leader has nothing below `start` on its disk."""
    wait_for(lambda: offset(cluster, topic, partition, "earliest-local") >= start, 60,
             f"the local log of {topic}-{partition} starts at {start} or later")
