"""Machines that lose their power: cable, server and disk at once. What was not synced is gone.

Nodes sync what they promise, so any number of them may go at once. With --unsynced, and in Apache
Kafka, records are only in the memory of the ISR's members. Then a broker goes alone: when no other
fault is on, and the next one comes when all replicas are in sync again (X-ALL-LOSSY).
A kind that the user has named hits all of its nodes, whatever that loses.
"""
import time
from collections.abc import Callable
from random import Random

import disk
from drivers.driver import Node, Refused
from nemesis.fault import Family, Scene, Value
from nemesis.process import hold, start, whom
from network import both_ways

MISSED_DEADLINE_S = 30


def brokers_of(nodes: list[Node]) -> set[str]:
    return {node.name for node in nodes if node.is_broker}


def is_alone(scene: Scene, nodes: list[Node]) -> bool:
    """Is this the only thing that is not well, and has another broker its records?"""
    has_copy = not brokers_of(nodes) or scene.driver.replication_factor != 1
    return len(nodes) == 1 and has_copy and not scene.active and scene.driver.unready() is None


def spares_records(scene: Scene, nodes: list[Node]) -> bool:
    """Does each acknowledged record outlive this?"""
    return scene.durable or not brokers_of(nodes) or is_alone(scene, nodes)


def note_loss(scene: Scene, value: Value) -> None:
    if not scene.durable:
        scene.poorer |= brokers_of(scene.nodes(value))


def wait_until_missed(scene: Scene, value: Value) -> None:
    """Until the cluster has fenced the brokers that lost data. A quick fault does not wait: the
    broker's own registration must take it out of the ISRs (G-ELECTION)."""
    lost = {node.id for node in scene.nodes(value) if node.name in scene.poorer}
    deadline = time.monotonic() + MISSED_DEADLINE_S
    while lost and not value.get("quick") and brokers_of(scene.free()) and \
            time.monotonic() < deadline:
        for broker in scene.free():
            try:
                if broker.is_broker and lost <= scene.driver.fenced(broker):
                    return
            except Refused:
                pass
        time.sleep(0.1)


def those(role: str) -> Callable[[Scene, Random], Value | None]:
    draw_role = whom(role)

    def draw(scene: Scene, rng: Random) -> Value | None:
        value = draw_role(scene, rng)
        if value is None:
            return None
        if scene.may_lose:
            return {**value, "quick": True}
        nodes = scene.nodes(value)
        if not scene.durable and len(nodes) > 1:
            nodes = [node for node in nodes if not node.is_broker] or nodes[:1]
        value = {"nodes": [node.name for node in nodes], "quick": rng.random() < 0.5}
        return value if spares_records(scene, nodes) else None
    return draw


def lose(scene: Scene, value: Value) -> None:
    hold(scene, value)
    nodes = scene.nodes(value)
    everybody = list(scene.network.machines)
    # The cable first: a dead machine does not say that its connections are closed.
    scene.network.disturb("cut", f"power {value['nodes']}", both_ways(value["nodes"], everybody))
    for node in nodes:
        scene.driver.pause(node)
    for node in nodes:
        node.disk.stop()
    scene.driver.kill(*nodes)
    note_loss(scene, value)


def reconnect(scene: Scene, value: Value) -> None:
    """The machines are back, but their servers do not run yet."""
    for node in scene.nodes(value):
        node.disk.restart()
    scene.network.restore("cut", f"power {value['nodes']}")


def regain(scene: Scene, value: Value) -> None:
    wait_until_missed(scene, value)
    reconnect(scene, value)
    start(scene, value)


POWER = Family("power", {role: those(role) for role in (
    "leader", "active-controller", "node", "minority", "brokers", "controllers", "all")},
    lose, regain, disk.why_not)
