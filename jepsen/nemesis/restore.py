"""An operator restores an old copy of one broker's disk. The others must keep their records.

The copy is taken when the fault begins, and restored when it ends. Unless --unsynced, all brokers
lose power just before that, and the restored one comes back first.
"""
from random import Random

import disk
from isolate import must
from nemesis import power
from nemesis.damage import put_back, take_copy
from nemesis.fault import Family, Scene, Value
from nemesis.process import hold, start, whom
from nemesis.store import wait_until


def of_kind(is_stopped: bool, scene: Scene, rng: Random) -> Value | None:
    value = whom("broker")(scene, rng)
    if value is None or not power.is_alone(scene, scene.nodes(value)):
        return None
    return {**value, "stopped": is_stopped}


def begin(scene: Scene, value: Value) -> None:
    driver, (node,) = scene.driver, scene.nodes(value)
    hold(scene, value)
    scene.poorer.add(node.name)
    if value["stopped"]:
        driver.term(node)
        take_copy(node)
        driver.start(node)
    else:
        driver.pause(node)
        take_copy(node)
        driver.resume(node)


def end(scene: Scene, value: Value) -> None:
    node, = scene.nodes(value)
    others = [one for one in scene.free() if one.is_broker] if scene.durable else []
    outage = {"nodes": [one.name for one in (node, *others)]}
    value["power_cut"] = [one.name for one in others]
    power.lose(scene, outage)
    node.disk.restart()
    put_back(node)
    must("sync", "--file-system", node.disk.path)
    power.reconnect(scene, outage)
    if others:
        scene.driver.start(node)
        wait_until(lambda: node.has_served)
    start(scene, outage)


RESTORE = Family("restore", {"snapshot": lambda scene, rng: of_kind(False, scene, rng),
                             "cold-backup": lambda scene, rng: of_kind(True, scene, rng)},
                 begin, end, disk.why_not)
