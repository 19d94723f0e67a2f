"""The share-group loads of table.py: 50 consumers accept the backlog of a topic of 3 partitions."""
import contextlib
import json
import subprocess
import time
from collections.abc import Iterator
from typing import Any

import bench  # noqa: F401  (puts tests/e2e on the path)
from fleet import GRACE_S, Figures, Load, Run, new_topic, pump_fleet
from measure import PUMP, Cluster, wait_for
from size import sized
from wire import Connection

PARTITIONS = 3
READ_SHARE = 0.8  # of the backlog, so that no partition runs dry


def new_group(cluster: Cluster, topic: str) -> str:
    """One that starts at the beginning."""
    group = f"workers-{time.time_ns()}"

    def call(port: int, api: str, version: int, **fields: Any) -> Any:
        with Connection("127.0.0.1", port) as connection:
            return connection.call(api, version, **fields)

    def has_offsets() -> bool:
        port = call(cluster.port_base + 1, "FindCoordinator", 3, Key=group)["Port"]
        response = call(port, "AlterShareGroupOffsets", 0, GroupId=group, Topics=[
            {"TopicName": topic, "Partitions": [{"PartitionIndex": p} for p in range(PARTITIONS)]}])
        return [p["ErrorCode"] for p in response["Responses"][0]["Partitions"]] == [0] * PARTITIONS

    wait_for(has_offsets, "the offsets of a share group")
    return group


def consume(cluster: Cluster, topic: str, seconds: float, *options: object) -> Figures:
    """One group after the other reads the backlog, until the time is over."""
    sums = {"records": 0.0, "seconds": 0.0, "cpu_s": 0.0}
    servers = 0.0
    while sums["seconds"] < 0.9 * seconds:
        words = ["queue", cluster.bootstrap.split(",")[0], topic, new_group(cluster, topic),
                 int((seconds - sums["seconds"]) * 1000) + 1, *options]
        before = cluster.cpu_s()
        done = subprocess.run([PUMP, *map(str, words)], capture_output=True, text=True,
                              timeout=seconds + GRACE_S)
        servers += cluster.cpu_s() - before
        if done.returncode:
            raise RuntimeError(done.stderr.strip())
        sums = {key: value + json.loads(done.stdout)[key] for key, value in sums.items()}
    return {"records/s": sums["records"] / sums["seconds"],
            "cpu_us": servers * 1e6 / sums["records"],
            "client_cpu_us": sums["cpu_s"] * 1e6 / sums["records"]}


def backlog_of(records: int, record_bytes: int, per_batch: int, per_fetch: int) -> Load:
    @contextlib.contextmanager
    def load(cluster: Cluster) -> Iterator[Run]:
        with new_topic(cluster, PARTITIONS, {}) as topic:
            written = pump_fleet(cluster, topic, 600, "--connections", 4, "--batches", 1,
                                 "--records", per_batch, "--record-bytes", record_bytes,
                                 "--total", records)
            # Apache Kafka scans all that fetch.max.bytes allows, however few records are wanted.
            yield lambda seconds: consume(cluster, topic, seconds, "--records", per_fetch,
                                          "--bytes", 2 * per_fetch * record_bytes,
                                          "--total", int(written["records"] * READ_SHARE))

    return load


BATCHED = backlog_of(records=sized(200_000, 4_000_000), record_bytes=100, per_batch=100,
                     per_fetch=500)
SINGLE = backlog_of(records=sized(5000, 200_000), record_bytes=1024, per_batch=1, per_fetch=1)
