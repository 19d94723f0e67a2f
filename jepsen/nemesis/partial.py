"""Partial failures: a node runs and some of the others reach it, but it cannot do its work."""
from collections.abc import Callable
from random import Random

from drivers.driver import Node
from nemesis import partition, preload
from nemesis.fault import Family, Scene, Value
from nemesis.partition import cut, names
from nemesis.process import hold, let_go
from network import both_ways

ADVERTISED = "advertised.listeners"
WRONG_PORT = 9900  # and the following; nothing on the node's machine listens there
SLOW_SYNC_MS = 3000
Aim = Callable[[Node, Node, list[Node]], Value]  # a leader, the active controller, other brokers

AIMS: dict[str, Aim] = {
    "leader-from-controller": lambda leader, active, others:
        cut(both_ways([leader.name], [active.name])),
    "leader-from-followers": lambda leader, active, others:
        cut(both_ways([leader.name], names(others))),
    "wrong-address": lambda leader, active, others:
        {"nodes": [leader.name], "what": "wrong-address"},
    "hung-syncs": lambda leader, active, others:
        {"nodes": [leader.name], "what": "hung-syncs"},
    "slow-syncs": lambda leader, active, others:
        {"nodes": [leader.name], "what": "slow-syncs"},
    "controller-from-brokers": lambda leader, active, others:
        cut(both_ways([active.name], names([leader, *others]))),
    "one-link": lambda leader, active, others:
        cut({(other.name, leader.name) for other in others[:1]}),
}


def of_kind(aim: Aim) -> Callable[[Scene, Random], Value | None]:
    def draw(scene: Scene, rng: Random) -> Value | None:
        leaders, active = scene.some(rng).get("leader"), scene.watcher.active_controller()
        drawn = map(scene.node, partition.members(scene, rng))
        if not leaders or leaders[0].is_starting or active is None:
            return None
        others = [node for node in drawn if node.is_broker and node is not leaders[0]]
        value = aim(leaders[0], active, others)
        return None if value.get("pairs") == [] else value
    return draw


def advertise(scene: Scene, node: Node, is_wrong: bool) -> None:
    """Restarts it. The address of a combined node's controller stays right."""
    driver = scene.driver
    driver.term(node)
    node.settings.pop(ADVERTISED, None)
    if is_wrong:
        node.settings[ADVERTISED] = ",".join(
            one if one.startswith("CONTROLLER:") else f"{one.rpartition(':')[0]}:{WRONG_PORT + i}"
            for i, one in enumerate(driver.listeners(node)))
    driver.write_config(node)
    driver.start(node)


def switch(scene: Scene, value: Value, is_on: bool) -> None:
    node, = scene.nodes(value)
    if value["what"] == "wrong-address":
        advertise(scene, node, is_on)
    elif value["what"] == "slow-syncs":
        preload.tell(node, sync_delay_ms=SLOW_SYNC_MS if is_on else 0)
    else:
        preload.tell(node, syncs_hang=is_on)


def begin(scene: Scene, value: Value) -> None:
    if "pairs" in value:
        partition.begin(scene, value)
    else:
        hold(scene, value)
        switch(scene, value, True)


def end(scene: Scene, value: Value) -> None:
    if "pairs" in value:
        partition.end(scene, value)
    else:
        switch(scene, value, False)
        let_go(scene, value)


# They outlast the time that the cluster has to work around them.
PARTIAL = Family("partial", {kind: of_kind(aim) for kind, aim in AIMS.items()}, begin, end,
                 preload.why_not, lasts_min_s=20)
