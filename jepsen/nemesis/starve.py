"""Processes that get too little: no file descriptors, a tenth of a processor."""
import os
import resource
import threading
from random import Random

from nemesis.fault import Family, Scene, Value
from nemesis.process import hold, let_go, whom

PERIOD_S = 0.05
SLOWED: dict[str, threading.Event] = {}  # by what they hit


def draw(what: str, scene: Scene, rng: Random) -> Value | None:
    value = whom("node")(scene, rng)
    return value and {**value, "what": what}


def limit_files(scene: Scene, value: Value, few: bool) -> None:
    """Not one more than are open, or what it had, which is the harness's own limit."""
    for node in scene.nodes(value):
        if node.process is not None:
            _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
            soft = resource.getrlimit(resource.RLIMIT_NOFILE)[0]
            if few:
                soft = 1 + max(map(int, os.listdir(f"/proc/{node.process.pid}/fd")), default=0)
            resource.prlimit(node.process.pid, resource.RLIMIT_NOFILE, (soft, hard))


def slow_down(scene: Scene, value: Value) -> None:
    """It stands still nine tenths of the time."""
    nodes = scene.nodes(value)
    over = SLOWED[str(value)] = threading.Event()

    def toggle() -> None:
        while not over.is_set():
            for node in nodes:
                scene.driver.pause(node)
            over.wait(PERIOD_S * 0.9)
            for node in nodes:
                scene.driver.resume(node)
            over.wait(PERIOD_S * 0.1)
    threading.Thread(target=toggle, daemon=True).start()


def begin(scene: Scene, value: Value) -> None:
    hold(scene, value)
    if value["what"] == "files":
        scene.excuse_start(value)
        if not all(map(scene.driver.is_craft, scene.nodes(value))):
            scene.excuse(value)  # Apache Kafka takes EMFILE for a failed disk
        limit_files(scene, value, True)
    else:
        slow_down(scene, value)


def end(scene: Scene, value: Value) -> None:
    if value["what"] == "files":
        limit_files(scene, value, False)
        for node in scene.nodes(value):
            scene.driver.start(node)  # if it has exited
        scene.excuse_no_more(value)
    else:
        SLOWED.pop(str(value)).set()
    let_go(scene, value)


STARVE = Family("starve", {"files": lambda scene, rng: draw("files", scene, rng),
                           "processor": lambda scene, rng: draw("processor", scene, rng)},
                begin, end)
