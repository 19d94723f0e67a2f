"""A bit flips where a node cannot repair it: in a broker's closed segment, or in a voter's log.

The node runs with the damage, or refuses to (X-DAMAGE). No other node may copy it, and no consumer
may take it for a record. Then the test does what the manual tells an operator (X-OPERATOR).
"""
import glob
import os
import shutil
from random import Random

from drivers.driver import CRAFT, Node, Refused
from isolate import must
from nemesis import membership
from nemesis.damage import METADATA_LOG, flip_in, segments
from nemesis.fault import Family, Scene, Value, is_failed_start
from nemesis.power import is_alone, wait_until_missed
from nemesis.process import hold, let_go

SETTINGS = {"log.roll.ms": "2000"}  # so that there are closed segments


def targets(node: Node, what: str) -> list[str]:
    if what == "voter":
        return sorted(glob.glob(f"{node.data}/{METADATA_LOG}/*.log"))
    return [path for log in segments(node) for path in log[:-1]]


def of_kind(what: str, scene: Scene, rng: Random) -> Value | None:
    driver = scene.driver
    nodes = [node for node in scene.free() if targets(node, what)]
    if what == "voter":
        nodes = [node for node in nodes
                 if node.is_controller and driver.is_craft(node) and len(driver.founders) >= 3]
    if not nodes or membership.NO_VOTERS or not is_alone(scene, nodes[:1]):
        return None
    return {"nodes": [rng.choice(nodes).name], "what": what,
            "choose": [rng.random(), rng.random()]}


def begin(scene: Scene, value: Value) -> None:
    membership.settle()
    hold(scene, value)
    scene.poorer.update(value["nodes"])
    node, = scene.nodes(value)
    scene.driver.term(node)  # after a kill a broker would check the segments that it had not synced
    paths = targets(node, value["what"])
    path = paths[int(value["choose"][0] * len(paths))] if paths and node.member else None
    if path and flip_in(path, value["choose"][1]):
        value["log"] = os.path.basename(os.path.dirname(path))
        must("sync", "--file-system", path)
        if value["what"] == "voter":
            scene.excuse(value, applies=is_failed_start)
    else:
        value.pop("log", None)
        scene.miss(value)
    if node.member:
        scene.driver.start(node)


def repair(scene: Scene, value: Value, node: Node) -> None:
    scene.driver.kill(node)
    if node.is_broker:
        wait_until_missed(scene, value)
    if value["what"] == "voter":
        scene.driver.renew(node)
        membership.NO_VOTERS.add(node.name)
    else:
        for root in node.log_dirs:
            if os.path.exists(f"{root}/.journal"):  # it would miss the partition at the next start
                must(CRAFT, "log", "replay", root)
            for path in glob.glob(f"{root}/{value['log']}") + glob.glob(f"{root}/{value['log']}.*"):
                shutil.rmtree(path)
        must("sync", "--file-system", node.disk.path)
    scene.driver.start(node)
    try:
        membership.take_place(scene, node)
    except Refused as error:  # it is tried again when the faults are over
        scene.history.nemesis("refused", [value, str(error)])


def end(scene: Scene, value: Value) -> None:
    scene.excuse_no_more(value)
    if "log" in value:
        repair(scene, value, *scene.nodes(value))
    let_go(scene, value)


ROT = Family("rot", {"closed-segment": lambda scene, rng: of_kind("closed-segment", scene, rng),
                     "voter": lambda scene, rng: of_kind("voter", scene, rng)}, begin, end)
