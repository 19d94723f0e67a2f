"""Servers that start again and again: one that does not stay up, or an operator who restarts them
all, one after the other."""
import threading
from random import Random

from nemesis.fault import Family, Scene, Value
from nemesis.process import hold, let_go, whom

UNDER_WAY: dict[str, tuple[threading.Event, threading.Thread]] = {}  # by the fault


def loop(scene: Scene, rng: Random) -> Value | None:
    """Killed again before or soon after it serves."""
    value = whom("node")(scene, rng)
    return value and {**value, "what": "loop", "period_ms": rng.randint(50, 3000)}


def rolling(scene: Scene, rng: Random) -> Value | None:
    """The next one leaves when all is well."""
    nodes = [node.name for node in scene.free()]
    rng.shuffle(nodes)
    return {"what": "rolling", "nodes": nodes} if nodes else None


def fall_again(scene: Scene, value: Value, over: threading.Event) -> None:
    node, = scene.nodes(value)
    while True:
        scene.driver.kill(node)
        scene.driver.start(node)
        if over.wait(value["period_ms"] / 1000):
            return


def roll(scene: Scene, value: Value, over: threading.Event) -> None:
    for node in scene.nodes(value):
        scene.driver.term(node)
        scene.driver.start(node)
        while scene.driver.unready():
            if over.wait(0.1):
                return


def begin(scene: Scene, value: Value) -> None:
    hold(scene, value)
    over = threading.Event()
    work = fall_again if value["what"] == "loop" else roll
    thread = threading.Thread(target=work, args=(scene, value, over), daemon=True)
    UNDER_WAY[str(value)] = over, thread
    thread.start()


def end(scene: Scene, value: Value) -> None:
    over, thread = UNDER_WAY.pop(str(value))
    over.set()
    thread.join()
    let_go(scene, value)


RESTART = Family("restart", {"loop": loop, "rolling": rolling}, begin, end)
