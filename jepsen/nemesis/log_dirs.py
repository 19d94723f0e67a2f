"""A broker's replicas move to its other log directory while they are written (KIP-113)."""
import glob
import os
from random import Random

from drivers.driver import Refused
from nemesis.fault import Family, Scene, Value
from nemesis.process import whom

TIMEOUT_S = 3  # other faults wait meanwhile
MOVING: dict[str, list[str]] = {}  # by the fault: the folders that it is to create


def draw(scene: Scene, rng: Random) -> Value | None:
    """To the directory that has fewer. A broker that is starting would not take the request."""
    value = whom("broker")(scene, rng)
    if value is None or not scene.nodes(value)[0].has_served:
        return None
    counts = [len(glob.glob(f"{root}/*-*[0-9]")) for root in scene.nodes(value)[0].log_dirs]
    return {**value, "to": counts.index(min(counts))}


def begin(scene: Scene, value: Value) -> None:
    """The broker is not held: other faults may hit it during the moves."""
    broker, = scene.nodes(value)
    target = broker.log_dirs[value["to"]]
    try:
        moves = [{"topic": topic["name"], "partition": row["partition"],
                  "replicas": row["replicas"],
                  "log_dirs": [target if one == broker.id else "any" for one in row["replicas"]]}
                 for topic in scene.driver.topics(broker) for row in topic["partitions"]
                 if broker.id in row["replicas"] and len(row["replicas"]) <= 3]  # else it is moving
        folders = [f"{target}/{move['topic']}-{move['partition']}" for move in moves]
        MOVING[str(value)] = [folder for folder in folders if not os.path.exists(folder)]
        scene.driver.move_between_dirs(moves, TIMEOUT_S)
    except Refused as error:
        scene.history.nemesis("refused", [value, str(error)])


def end(scene: Scene, value: Value) -> None:
    folders = MOVING.pop(str(value), [])
    if not any(glob.glob(folder) or glob.glob(folder + ".*-future") for folder in folders):
        scene.miss(value)


LOG_DIRS = Family("log-dirs", {"move": draw}, begin, end)
