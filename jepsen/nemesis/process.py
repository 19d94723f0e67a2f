"""Processes that are killed, asked to leave, or stand still for a while."""
import signal
from collections.abc import Callable
from random import Random

from nemesis.fault import Family, Scene, Value


def whom(role: str) -> Callable[[Scene, Random], Value | None]:
    """Nodes of a role, if there are any that no other fault holds."""
    def draw(scene: Scene, rng: Random) -> Value | None:
        nodes = scene.some(rng).get(role)
        return {"nodes": [node.name for node in nodes]} if nodes else None
    return draw


def hold(scene: Scene, value: Value) -> None:
    scene.held.update(value["nodes"])


def let_go(scene: Scene, value: Value) -> None:
    scene.held.difference_update(value["nodes"])


def kill(scene: Scene, value: Value) -> None:
    hold(scene, value)
    scene.driver.kill(*scene.nodes(value))


def term(scene: Scene, value: Value) -> None:
    hold(scene, value)
    scene.driver.term(*scene.nodes(value))


def start(scene: Scene, value: Value) -> None:
    for node in scene.nodes(value):
        scene.driver.start(node)
    let_go(scene, value)


def pause(scene: Scene, value: Value) -> None:
    hold(scene, value)
    for node in scene.nodes(value):
        scene.driver.pause(node)


def resume(scene: Scene, value: Value) -> None:
    for node in scene.nodes(value):
        scene.driver.resume(node)
    let_go(scene, value)


def some_client(scene: Scene, rng: Random) -> Value:
    return {"clients": [rng.choice(scene.clients)]}


def signal_client(scene: Scene, value: Value, number: signal.Signals) -> None:
    for name in value["clients"]:
        scene.programs[name].send_signal(number)


def by_role(*roles: str) -> dict[str, Callable[[Scene, Random], Value | None]]:
    return {role: whom(role) for role in roles}


KILL = Family("kill", by_role("leader", "coordinator", "active-controller", "node", "minority",
                              "brokers", "controllers", "all"), kill, start)
TERM = Family("term", by_role("leader", "active-controller", "node", "coordinator"), term, start)
PAUSE = Family("pause", by_role("leader", "active-controller", "node", "minority", "brokers",
                                "coordinator"), pause, resume)
# Longer than delete.retention.ms, the retention of metadata snapshots and that of records.
AWAY = Family("away", by_role("broker", "node"), kill, start, lasts_min_s=20)
# Longer than their sessions and transactions: they wake up as zombies.
FREEZE = Family("freeze", {"client": some_client},
                lambda scene, value: signal_client(scene, value, signal.SIGSTOP),
                lambda scene, value: signal_client(scene, value, signal.SIGCONT), lasts_min_s=8)
