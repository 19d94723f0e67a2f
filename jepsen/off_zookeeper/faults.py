"""The families of a migration: the usual kinds, and those that concern ZooKeeper."""
import re
from collections.abc import Callable, Iterator
from dataclasses import replace
from random import Random

from drivers.driver import Node
from nemesis import FAMILIES
from nemesis.fault import Family, Fault, Scene, Value
from nemesis.partition import active_controller, cut, leader, names
from network import both_ways

Draw = Callable[[Scene, Random], Value | None]
STAGE = re.compile(rb' migration stage="([a-z ]+)"')
CHANGING_STAGES = ("taking over", "handing back")
AIMED_S = (2, 8)  # the least and the most that an aimed fault lasts


def zookeepers(count: int) -> Draw:
    def draw(scene: Scene, rng: Random) -> Value | None:
        free = [node.name for node in scene.free() if node.is_zookeeper]
        return {"nodes": rng.sample(free, count)} if len(free) >= count else None
    return draw


def from_zookeeper(find: Callable[[Scene, Random], Node | None]) -> Draw:
    def draw(scene: Scene, rng: Random) -> Value | None:
        node = find(scene, rng)
        ensemble = names(one for one in scene.driver.nodes if one.is_zookeeper)
        return cut(both_ways([node.name], ensemble)) if node else None
    return draw


def with_kinds(name: str, kinds: dict[str, Draw]) -> Family:
    return replace(FAMILIES[name], draws=kinds | FAMILIES[name].draws)


OF_PROCESSES = {"zookeeper": zookeepers(1), "zookeepers": zookeepers(2)}
POSSIBLE = {family.name: family for family in (
    with_kinds("partition", {"leader-from-zookeeper": from_zookeeper(leader),
                             "controller-from-zookeeper": from_zookeeper(active_controller)}),
    with_kinds("kill", OF_PROCESSES), with_kinds("pause", OF_PROCESSES))}


class Stages:
    """Follows the controllers' logs. A takeover lasts only milliseconds, so neither a query nor a
    drawn fault would meet it."""

    def __init__(self, controllers: list[Node]) -> None:
        self.logs = [(node, open(node.log, "rb")) for node in controllers]
        self.now = ""

    def changes(self) -> Iterator[Node]:
        """For each since the last call, the active controller."""
        for node, log in self.logs:
            for stage in STAGE.findall(log.read()):
                if stage.decode() != self.now:
                    self.now = stage.decode()
                    yield node


def aim(scene: Scene, rng: Random, family: str, controller: Node) -> Fault | None:
    """At the controller that has just begun to take over or to hand back."""
    value = from_zookeeper(lambda *_: controller)(scene, rng) if family == "partition" else \
        {"nodes": [controller.name]} if controller in scene.free() else None
    if value is None or any(fault.value == value for fault in scene.active):
        return None
    now_s = scene.history.now_s()
    return Fault(family, "changing-stage", value, now_s, now_s + rng.uniform(*AIMED_S))
