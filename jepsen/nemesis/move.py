"""Leaders and coordinators move while every node is healthy, as in a rebalance.

The replicas of a partition get another order, and a preferred election follows, so no record is
copied. Leaders move once at the start of the fault, and once more at its end.
"""
import contextlib
from collections.abc import Callable
from random import Random

from drivers.driver import Refused, write_plan
from nemesis.fault import Family, Scene, Value

TIMEOUT_S = 3  # the schedule waits for these commands
KINDS: dict[str, Callable[[str], bool]] = {  # is a topic among those that move?
    "all": lambda topic: True,
    "leaders": lambda topic: not topic.startswith("__"),
    "coordinators": lambda topic: topic.startswith("__"),
}


def draw(kind: str) -> Callable[[Scene, Random], Value | None]:
    return lambda scene, rng: {"what": kind} if "broker" in scene.some(rng) else None


def move(scene: Scene, value: Value) -> bool:
    """Returns whether the cluster has accepted the new order."""
    driver = scene.driver
    brokers = [node for node in scene.free() if node.is_broker]
    if not brokers:
        return False
    at = "-b", brokers[0].address
    try:
        plan = [{"topic": topic["name"], "partition": row["partition"],
                 "replicas": row["replicas"][1:] + row["replicas"][:1]}
                for topic in driver.topics(brokers[0]) if KINDS[value["what"]](topic["name"])
                for row in topic["partitions"] if len(row["replicas"]) > 1]
        driver.tell("partition", "reassign", "apply", write_plan(plan), *at, timeout_s=TIMEOUT_S)
    except Refused:
        return False
    with contextlib.suppress(Refused):  # another fault may hold some of the preferred replicas
        driver.tell("partition", "elect", "--all", *at, timeout_s=TIMEOUT_S)
    return True


def begin(scene: Scene, value: Value) -> None:
    value["moves"] = int(move(scene, value))


def end(scene: Scene, value: Value) -> None:
    value["moves"] += move(scene, value)
    if not value["moves"]:
        scene.miss(value)


MOVE = Family("move", {kind: draw(kind) for kind in KINDS}, begin, end)
