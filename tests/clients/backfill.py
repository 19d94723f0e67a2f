"""Broker 2 follows broker 1 through a backfill and small acks=all writes, and meanwhile catches up
on a new replica whose batches exceed the fetch size."""
from __future__ import annotations

import time
from pathlib import Path
from typing import Any

from confluent_kafka import Producer

from nodes import APACHE, OURS, Nodes

from lib import produce_all, wait_for  # isort: skip (nodes.py finds it)
from wire import Connection  # isort: skip

FETCH_BYTES = 1 << 16
SETTINGS: dict[str, Any] = {"replica.fetch.max.bytes": FETCH_BYTES,
                            "replica.fetch.response.max.bytes": 10 * FETCH_BYTES}
ASSIGNMENTS = {"small": "1:2", "bulk": "1:2", "old": "1"}


def is_in_sync(cluster: Nodes, topic: str) -> bool:
    return set(cluster.metadata(topic).partitions[0].isrs) == {1, 2}


def has_equal_logs(cluster: Nodes, topic: str) -> bool:
    leader, follower = (b"".join(path.read_bytes()
                                 for path in sorted(Path(node.data, f"{topic}-0").glob("*.log")))
                        for node in cluster.brokers)
    return len(leader) > 0 and leader == follower


def prepare(cluster: Any) -> None:
    cluster.start()
    for topic, assignment in ASSIGNMENTS.items():
        cluster.craft("topic", "create", topic, "--assignment", assignment)
    produce_all(cluster, "old", [{"value": bytes(2 * FETCH_BYTES)}] * 100)


def catch_up_beside_writes(cluster: Nodes) -> None:
    errors: list[Any] = []
    config: dict[str, Any] = {
        "bootstrap.servers": cluster.bootstrap, "linger.ms": 0, "batch.size": FETCH_BYTES,
        "on_delivery": lambda error, _: errors.extend([error] if error else [])}
    small, bulk = Producer({**config, "acks": "all"}), Producer({**config, "acks": 1})
    took_ms: list[float] = []

    def write() -> None:
        for _ in range(20):
            for _ in range(4):
                bulk.produce("bulk", bytes(FETCH_BYTES // 2))
            assert bulk.flush(30) == 0
            began = time.monotonic()
            small.produce("small", b"x")
            assert small.flush(30) == 0
            took_ms.append(1000 * (time.monotonic() - began))
        assert not errors, errors[0]
        assert is_in_sync(cluster, "small") and is_in_sync(cluster, "bulk")

    write()
    with Connection("127.0.0.1", cluster.brokers[1].port) as connection:
        connection.call("AlterPartitionReassignments", 0, TimeoutMs=20000, Topics=[
            {"Name": "old", "Partitions": [{"PartitionIndex": 0, "Replicas": [1, 2]}]}])
    deadline = time.monotonic() + 60
    while not is_in_sync(cluster, "old"):
        assert time.monotonic() < deadline, "the new replica has not caught up"
        write()
    wait_for(lambda: all(has_equal_logs(cluster, topic) for topic in ASSIGNMENTS), 60, "equal logs")
    print(f"         {len(took_ms)} small writes: median {sorted(took_ms)[len(took_ms) // 2]:.1f} "
          f"ms, longest {max(took_ms):.0f} ms", flush=True)


def follow_apache(release: str) -> None:
    """With fetch sessions, and without."""
    for slots in (1000, 0):
        settings: dict[str, Any] = {**SETTINGS, "max.incremental.fetch.session.cache.slots": slots}
        with Nodes(f"backfill-{release}-{slots}", release, brokers=(APACHE, OURS),
                   **settings) as cluster:
            prepare(cluster)
            catch_up_beside_writes(cluster)
