"""A broker loses its disk: it is killed, and returns with an empty one.

Nothing waits for the other replicas, so the fault shows what the settings protect. If it leaves
a partition without an eligible replica, the test elects one, as an operator must (X-OPERATOR).
"""
from collections.abc import Callable
from random import Random

from drivers.driver import Node
from isolate import must
from nemesis.fault import Family, Scene, Value
from nemesis.membership import in_background
from nemesis.process import kill, start, whom
from nemesis.store import wait_until

RETURN_DEADLINE_S = 120  # for the brokers
OPERATOR_S = 5  # after that, for the cluster's own elections


def one(role: str) -> Callable[[Scene, Random], Value | None]:
    """A voter's empty disk needs an operator; `membership` has that fault."""
    def draw(scene: Scene, rng: Random) -> Value | None:
        value = whom(role)(scene, rng)
        return value if value and not scene.nodes(value)[0].is_controller else None
    return draw


def begin(scene: Scene, value: Value) -> None:
    value.pop("elected", None)  # of the run that is replayed
    kill(scene, value)
    scene.poorer.update(value["nodes"])


def stranded(scene: Scene, node: Node) -> list[str]:
    return [f"{topic['name']}:{row['partition']}" for topic in scene.driver.topics(node)
            for row in topic["partitions"]
            if row["leader"] < 0 and not row.get("eligibleLeaderReplicas")]


def elect(scene: Scene, value: Value) -> None:
    driver, node = scene.driver, scene.nodes(value)[0]
    if wait_until(lambda: not driver.fenced(node), RETURN_DEADLINE_S) and \
            not wait_until(lambda: not stranded(scene, node), OPERATOR_S):
        value["elected"] = True
        wait_until(lambda: try_election(scene, node))


def try_election(scene: Scene, node: Node) -> bool:
    if names := stranded(scene, node):
        scene.driver.tell("partition", "elect", *names, "--unclean", "-b", scene.driver.bootstrap)
    return not names


def end(scene: Scene, value: Value) -> None:
    for node in scene.nodes(value):
        scene.driver.renew(node)
        must("sync", "--file-system", node.disk.path)
    start(scene, value)
    in_background(scene, {"nodes": []}, lambda: elect(scene, value), after=True)


WIPE = Family("wipe", {role: one(role) for role in ("leader", "broker")}, begin, end)
