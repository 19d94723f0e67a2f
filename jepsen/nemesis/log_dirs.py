"""A broker's replicas move to its other log directory while they are written (KIP-113)."""
import glob
from random import Random

from drivers.driver import Node, Refused
from nemesis.fault import Family, Scene, Value
from nemesis.process import whom

TIMEOUT_S = 3  # other faults wait meanwhile
MOVING: dict[str, list[str]] = {}  # by the fault: the folders that it is to create


def draw(scene: Scene, rng: Random) -> Value | None:
    value = whom("broker")(scene, rng)
    return value and {**value, "to": rng.randrange(2)}


def move_all(scene: Scene, broker: Node, target: str) -> list[str]:
    """Starts the moves; returns the folders that they will create."""
    moves = [{"topic": topic["name"], "partition": row["partition"], "replicas": row["replicas"],
              "log_dirs": [target if one == broker.id else "any" for one in row["replicas"]]}
             for topic in scene.driver.topics(broker) for row in topic["partitions"]
             if broker.id in row["replicas"] and len(row["replicas"]) <= 3]  # not being reassigned
    folders = [f"{target}/{move['topic']}-{move['partition']}" for move in moves]
    new = [folder for folder in folders if not glob.glob(folder)]
    scene.driver.reassign(moves, TIMEOUT_S)
    return new


def begin(scene: Scene, value: Value) -> None:
    """The broker is not held: other faults may hit it during the moves."""
    broker, = scene.nodes(value)
    try:
        MOVING[str(value)] = move_all(scene, broker, broker.log_dirs[value["to"]])
    except Refused as error:
        scene.history.nemesis("refused", [value, str(error)])


def end(scene: Scene, value: Value) -> None:
    folders = MOVING.pop(str(value), [])
    if not any(glob.glob(folder) or glob.glob(folder + ".*-future") for folder in folders):
        scene.miss(value)


LOG_DIRS = Family("log-dirs", {"move": draw}, begin, end)
