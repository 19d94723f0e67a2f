"""All nodes lose power at once, though the brokers do not sync their records. One returns late.

A kernel writes each file back at a time of its own. The fault chooses the worst order:

  1. Every disk is synced, while a transaction is open if the clients use any.
  2. Later the workload's partitions are, so they know producer epochs that no coordinator does.
  3. Later still the late broker's disk is, so it has committed records that the others lack.

The controllers start first, then the other brokers. The kinds differ in what the late one finds:

  late-broker   the others have elected leaders and taken new records
  idle          they have elected leaders; no client runs until all replicas are in sync
  new-disk      like idle, but the brokers shut down one by one before the cut, so nothing may be
                lost. The first of them misses records, and the last returns with an empty disk

Each also comes as KIND-no-elr, without eligible leader replicas (KIP-966).
"""
import contextlib
import glob
import os
import signal
import time
from collections.abc import Iterator
from functools import partial
from random import Random

import disk
from drivers.driver import Node
from isolate import must
from nemesis import power, process
from nemesis.fault import Family, Scene, Value
from nemesis.store import wait_until

STEP_S = 6  # of load between two steps; a broker checkpoints its high watermarks every 5 s
DEADLINE_S = 90  # an election waits 30 s for the late broker
ELECTION_S = 45  # after so long it would have stopped waiting
ELR = "eligible.leader.replicas.version"


def sync_disks(nodes: list[Node]) -> None:
    must("sync", "--file-system", *(node.disk.path for node in nodes))


def segments(broker: Node, partition: str = "t*") -> list[str]:
    return glob.glob(f"{broker.data}/{partition}/*.log")


def size_of(broker: Node, partition: str = "t*") -> int:
    return sum(map(os.path.getsize, segments(broker, partition)))


def signal_clients(scene: Scene, number: signal.Signals) -> None:
    process.signal_client(scene, {"clients": scene.clients}, number)


@contextlib.contextmanager
def frozen_clients(scene: Scene) -> Iterator[None]:
    signal_clients(scene, signal.SIGSTOP)
    try:
        yield
    finally:
        signal_clients(scene, signal.SIGCONT)


def sync_all(scene: Scene, value: Value) -> bool:
    """False: that has to be repeated, as no transaction was open."""
    with frozen_clients(scene):
        value["synced_s"] = scene.history.now_s()
        sync_disks(scene.driver.brokers)
        ids = scene.driver.ask("txn", "list", "-b", scene.driver.bootstrap)
    return not ids or any(row["state"] == "Ongoing" for row in ids)


def draw(idle: bool, new_disk: bool, elr: bool, scene: Scene, rng: Random) -> Value | None:
    """The late broker has the lowest id. The controller fences it first, so it is not the last
    leader, for which an election would wait."""
    late, *others = scene.driver.brokers
    if not size_of(late) or scene.driver.unready():
        return None
    return {"nodes": [node.name for node in scene.driver.nodes], "late": late.name, "idle": idle,
            "new_disk": rng.choice(others).name if new_disk else None, "elr": elr}


def set_elr(scene: Scene, is_on: bool) -> None:
    driver = scene.driver
    rows = driver.ask("feature", "describe", "-b", driver.bootstrap, timeout_s=10)
    if any(row["feature"] == ELR and row["finalized"] != is_on for row in rows):
        driver.tell("feature", "upgrade" if is_on else "downgrade", f"{ELR}={is_on:d}",
                    "-b", driver.bootstrap)


def begin_idling(scene: Scene, value: Value) -> None:
    value["idle_from_s"] = scene.history.now_s()
    signal_clients(scene, signal.SIGSTOP)


def sync_unevenly(scene: Scene, value: Value) -> None:
    wait_until(lambda: sync_all(scene, value))
    time.sleep(STEP_S)
    value["topics_synced_s"] = scene.history.now_s()
    must("sync", *(path for broker in scene.driver.brokers for path in segments(broker)))
    time.sleep(STEP_S)
    if value.get("idle"):
        begin_idling(scene, value)
    sync_disks([scene.node(value["late"])])


def shut_down_in_turn(scene: Scene, value: Value) -> None:
    late, last = scene.node(value["late"]), scene.node(value["new_disk"])
    first = next(node for node in scene.driver.brokers if node not in (late, last))
    process.hold(scene, value)
    scene.driver.term(first)
    time.sleep(STEP_S)
    begin_idling(scene, value)
    time.sleep(STEP_S)  # the followers learn the high watermarks
    for node in late, last:
        scene.driver.term(node)


def begin(scene: Scene, value: Value) -> None:
    set_elr(scene, value.get("elr", True))
    time.sleep(STEP_S)
    (shut_down_in_turn if value.get("new_disk") else sync_unevenly)(scene, value)
    power.lose(scene, value)
    value["cut_s"] = scene.history.now_s()


def are_all_fenced(scene: Scene) -> bool:
    return all(row["fenced"] for row in scene.driver.ask(
        "broker", "list", "--bootstrap-controller", scene.driver.bootstrap_controllers))


def end(scene: Scene, value: Value) -> None:
    driver, late = scene.driver, scene.node(value["late"])
    early = [node for node in driver.brokers if node is not late]
    power.reconnect(scene, value)
    if value.get("new_disk"):
        driver.renew(scene.node(value["new_disk"]))
    shortened = {name: size for name in list(scene.watcher.now) if name.startswith("t")
                 if (size := max(size_of(node, name) for node in early)) < size_of(late, name)}
    for node in driver.controllers:
        driver.start(node)
    wait_until(lambda: are_all_fenced(scene), DEADLINE_S)
    for node in early:
        driver.start(node)

    def have_diverged() -> bool:
        return any(size_of(node, name) > size for node in early for name, size in shortened.items())

    def have_leaders() -> bool:
        return all(row["leader"] >= 0 and len(row["isr"]) > 1
                   for topic in driver.topics(early[0]) for row in topic["partitions"])
    if value.get("new_disk") and value["elr"]:  # the late one is eligible, so none should lead
        wait_until(have_leaders, ELECTION_S)
    elif not wait_until(have_leaders if value.get("idle") else have_diverged, DEADLINE_S):
        scene.miss(value)
    if not shortened:
        scene.miss(value)
    time.sleep(STEP_S)
    process.start(scene, value)
    if value.get("idle"):
        wait_until(lambda: driver.unready() is None, DEADLINE_S)
        signal_clients(scene, signal.SIGCONT)


KINDS = {"late-broker": (False, False), "idle": (True, False), "new-disk": (True, True)}
BLACKOUT = Family("blackout", {kind + ("" if elr else "-no-elr"): partial(draw, *shape, elr)
                               for elr in (True, False) for kind, shape in KINDS.items()},
                  begin, end, disk.why_not, lasts_max_s=0)
