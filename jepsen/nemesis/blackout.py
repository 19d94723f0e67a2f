"""All nodes lose power at once, though the brokers do not sync their records. One returns late.

A kernel writes each file back at a time of its own. The fault chooses the worst order:

  1. Every disk is synced, while a transaction is open if the clients use any.
  2. Later the workload's partitions are, so they know producer epochs that no coordinator does.
  3. Later still the late broker's disk is, so it has committed records that the others lack.

The controllers start first, then the other brokers. The late one starts when they have elected
leaders and taken new records.
"""
import contextlib
import glob
import os
import signal
import time
from collections.abc import Iterator
from random import Random

import disk
from drivers.driver import Node
from isolate import must
from nemesis import power, process
from nemesis.fault import Family, Scene, Value
from nemesis.store import wait_until

STEP_S = 6  # of load between two steps; a broker checkpoints its high watermarks every 5 s
DEADLINE_S = 90  # an election waits 30 s for the late broker


def sync_disks(nodes: list[Node]) -> None:
    must("sync", "--file-system", *(node.disk.path for node in nodes))


def segments(broker: Node, partition: str = "t*") -> list[str]:
    return glob.glob(f"{broker.data}/{partition}/*.log")


def size_of(broker: Node, partition: str = "t*") -> int:
    return sum(map(os.path.getsize, segments(broker, partition)))


@contextlib.contextmanager
def frozen_clients(scene: Scene) -> Iterator[None]:
    process.signal_client(scene, {"clients": scene.clients}, signal.SIGSTOP)
    try:
        yield
    finally:
        process.signal_client(scene, {"clients": scene.clients}, signal.SIGCONT)


def sync_all(scene: Scene, value: Value) -> bool:
    """False: that has to be repeated, as no transaction was open."""
    with frozen_clients(scene):
        value["synced_s"] = scene.history.now_s()
        sync_disks(scene.driver.brokers)
        ids = scene.driver.ask("txn", "list", "-b", scene.driver.bootstrap)
    return not ids or any(row["state"] == "Ongoing" for row in ids)


def draw(scene: Scene, rng: Random) -> Value | None:
    """The late broker has the lowest id. The controller fences it first, so it is not the last
    leader, for which an election would wait."""
    late = scene.driver.brokers[0]
    if not size_of(late) or scene.driver.unready():
        return None
    return {"nodes": [node.name for node in scene.driver.nodes], "late": late.name}


def begin(scene: Scene, value: Value) -> None:
    time.sleep(STEP_S)
    wait_until(lambda: sync_all(scene, value))
    time.sleep(STEP_S)
    value["topics_synced_s"] = scene.history.now_s()
    must("sync", *(path for broker in scene.driver.brokers for path in segments(broker)))
    time.sleep(STEP_S)
    sync_disks([scene.node(value["late"])])
    power.lose(scene, value)
    value["cut_s"] = scene.history.now_s()


def are_all_fenced(scene: Scene) -> bool:
    return all(row["fenced"] for row in scene.driver.ask(
        "broker", "list", "--bootstrap-controller", scene.driver.bootstrap_controllers))


def end(scene: Scene, value: Value) -> None:
    driver, late = scene.driver, scene.node(value["late"])
    early = [node for node in driver.brokers if node is not late]
    power.reconnect(scene, value)
    shortened = {name: size for name in list(scene.watcher.now) if name.startswith("t")
                 if (size := max(size_of(node, name) for node in early)) < size_of(late, name)}
    for node in driver.controllers:
        driver.start(node)
    wait_until(lambda: are_all_fenced(scene), DEADLINE_S)
    for node in early:
        driver.start(node)

    def have_diverged() -> bool:
        return any(size_of(node, name) > size for node in early for name, size in shortened.items())
    if not shortened or not wait_until(have_diverged, DEADLINE_S):
        scene.miss(value)
    time.sleep(STEP_S)
    process.start(scene, value)


BLACKOUT = Family("blackout", {"late-broker": draw}, begin, end, disk.why_not, lasts_max_s=0)
