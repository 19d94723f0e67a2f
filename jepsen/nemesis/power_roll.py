"""A power cut just after a roll: the new segment's name is on the disk, and the end of the closed
one is not. A cut at a random moment almost never falls between the two."""
import contextlib
import glob
import os
import time

import disk
from drivers.driver import Node
from nemesis import power, preload
from nemesis.damage import METADATA_LOG
from nemesis.fault import Family, Scene, Value

SYNC_DELAY_MS = 500  # keeps the sync of the closed segment pending
LOOK_EVERY_S = 0.05
ROLL_DEADLINE_S = 10


def active_segments(nodes: list[Node]) -> dict[str, str]:
    """By partition directory."""
    return dict(os.path.split(path) for node in nodes for root in node.log_dirs
                for path in sorted(glob.glob(f"{root}/*-*[0-9]/*.log")) if METADATA_LOG not in path)


def wait_for_rolls(nodes: list[Node]) -> list[str]:
    """The directories of the first logs that roll; none if the time is up."""
    known: dict[str, str] = {}
    deadline = time.monotonic() + ROLL_DEADLINE_S
    while time.monotonic() < deadline:
        if rolled := [directory for directory, name in active_segments(nodes).items()
                      if name > known.setdefault(directory, name)]:
            return rolled
        time.sleep(LOOK_EVERY_S)
    return []


def sync_names(directory: str) -> None:
    """The file system may do this by itself at any time."""
    with contextlib.suppress(FileNotFoundError), disk.opened(directory) as descriptor:
        os.fsync(descriptor)


def begin(scene: Scene, value: Value) -> None:
    nodes = scene.nodes(value)
    for node in nodes:
        preload.tell(node, sync_delay_ms=SYNC_DELAY_MS)
    rolled = wait_for_rolls(nodes)
    for node in nodes:
        scene.driver.pause(node)
    for directory in rolled:
        sync_names(directory)
    value["rolled"] = sorted({os.path.basename(directory) for directory in rolled})
    power.lose(scene, value)
    for node in nodes:
        preload.tell(node, sync_delay_ms=0)
    if not rolled:
        scene.miss(value)


POWER_ROLL = Family("power-roll", {role: power.those(role) for role in ("leader", "brokers")},
                    begin, power.regain, lambda: disk.why_not() or preload.why_not())
