"""Disks that are full, slow, fail or tear a write. A node that exits because its disk failed is
started again when the fault is over."""
import contextlib
import os
import signal
import time
from collections.abc import Callable
from random import Random

import disk
from drivers.driver import Death, Node
from nemesis import preload
from nemesis.fault import Family, Scene, Value
from nemesis.power import note_loss, spares_records, wait_until_missed
from nemesis.preload import tell
from nemesis.process import hold, let_go, whom

FAULTS: dict[str, dict[str, int]] = {  # what the node is told of it
    "full": {},
    "slow": {"sync_delay_ms": 500},
    "sync-fails-once": {"sync_failures": 1},
    "torn-write": {"torn_writes": 1},
    "dead": {},
}
FAILURE_TIMEOUT = "log.dir.failure.timeout.ms"
FAILURE_TIMEOUT_MS = 30000  # its default
CONFIRMED = b"the controller knows of the failure"
SERVING: dict[str, float] = {}  # by node with a slow disk: when its process started


def of_kind(kind: str) -> Callable[[Scene, Random], Value | None]:
    def draw(scene: Scene, rng: Random) -> Value | None:
        value = whom("node")(scene, rng)
        if value is None or kind == "dead" and not spares_records(scene, scene.nodes(value)):
            return None
        return {**value, "what": kind, "quick": rng.random() < 0.5}
    return draw


def has_reserve(node: Node) -> bool:
    with contextlib.suppress(FileNotFoundError):
        return os.path.getsize(os.path.join(node.data, ".reserve")) > 0
    return False


def may_exit_after_sync(scene: Scene, node: Node, since_s: float) -> Callable[[Death], bool]:
    """X-DISK-FAILED, X-STARTING. A node that serves survives the failure of any directory but that
    of its metadata log, provided that a controller confirms it in time."""
    earlier = preload.read(node, "syncs_failed")
    timeout_s = int(scene.driver.settings.get(FAILURE_TIMEOUT, FAILURE_TIMEOUT_MS)) / 1000

    def applies(death: Death) -> bool:
        has_metadata_log = f"{preload.failed_sync(node)}/".startswith(
            f"{os.path.realpath(node.data)}/")
        is_unconfirmed = time.monotonic() >= since_s + timeout_s and \
            FAILURE_TIMEOUT.encode() in death.output and CONFIRMED not in death.output
        return preload.read(node, "syncs_failed") > earlier and \
            (has_metadata_log or is_unconfirmed or not death.had_served)
    return applies


def excuse(scene: Scene, value: Value, node: Node) -> None:
    what = value["what"]
    if what == "torn-write":
        scene.excuse(value, -signal.SIGKILL)  # the shim sends it
    elif what == "sync-fails-once" and scene.driver.is_craft(node):
        scene.excuse(value, applies=may_exit_after_sync(scene, node, time.monotonic()))
    elif what in ("dead", "sync-fails-once"):
        scene.excuse(value)  # X-DISK-FAILED
    elif what == "full" and not scene.driver.is_craft(node):
        scene.excuse(value)  # for Apache Kafka a full disk is a failed one
    if what == "dead" or what == "full" and not has_reserve(node):
        scene.excuse_start(value)


def has_struck(node: Node, what: str) -> bool:
    """The shim counts these down."""
    return not any(preload.read(node, name) for name in FAULTS[what] if name != "sync_delay_ms")


def serves(node: Node) -> bool:
    return node.process is not None and not node.ending and node.has_served


def count_main_syncs(scene: Scene, value: Value, node: Node) -> None:
    """Of a process that has served for as long as its disk was slow (G-NO-STALL)."""
    syncs = preload.read(node, "main_syncs")
    if SERVING.pop(node.name, None) == node.started_s and serves(node) and \
            scene.driver.is_craft(node):
        value["main_syncs"] = value.get("main_syncs", 0) + syncs


def begin(scene: Scene, value: Value) -> None:
    hold(scene, value)
    value.pop("main_syncs", None)  # of the run that is replayed
    for node in scene.nodes(value):
        excuse(scene, value, node)
        if value["what"] == "slow" and serves(node):
            SERVING[node.name] = node.started_s
            tell(node, main_syncs=0)
        if value["what"] == "full":
            node.disk.fill()
        elif value["what"] == "dead":
            node.disk.stop()
            note_loss(scene, value)
        else:
            tell(node, **FAULTS[value["what"]])


def end(scene: Scene, value: Value) -> None:
    scene.excuse_no_more(value)
    for node in scene.nodes(value):
        if not has_struck(node, value["what"]):
            scene.miss(value)
        count_main_syncs(scene, value, node)
        tell(node, sync_delay_ms=0, sync_failures=0, torn_writes=0)
        if value["what"] == "dead":
            scene.driver.kill(node)
            wait_until_missed(scene, value)
            node.disk.restart()
        elif value["what"] == "sync-fails-once":
            scene.driver.kill(node)  # its log directory is offline until it starts again
        node.disk.empty()
        scene.driver.start(node)
    let_go(scene, value)


DISK = Family("disk", {kind: of_kind(kind) for kind in FAULTS}, begin, end,
              lambda: disk.why_not() or preload.why_not())
