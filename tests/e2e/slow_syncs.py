"""Nodes whose syncs are slow. jepsen/shim delays them."""
import os
import struct
import sys
import time
from collections.abc import Callable
from contextlib import AbstractContextManager, nullcontext
from pathlib import Path

from lib import BIN, DIR, ROOT, Cluster, wait_for
from load import Writer
from own_nodes import must

sys.path.append(os.path.join(ROOT, "jepsen"))
from nemesis import preload  # noqa: E402

TIMEOUT_S = 120
NOTES_S = 10  # a controller notes its synced offset twice in that time, with further syncs
FAULTS = Path(DIR, "faults")
WITH_SHIM = ["env", f"LD_PRELOAD={os.path.realpath(BIN)}/../jepsen/faults.so",
             f"JEPSEN_FAULTS={FAULTS}", "ASAN_OPTIONS=verify_asan_link_order=0"]


def reset_faults() -> None:
    FAULTS.write_bytes(bytes(preload.SIZE))


def set_sync_ms(ms: int) -> None:
    offset, kind = preload.FIELDS["sync_delay_ms"]
    with FAULTS.open("r+b") as file:
        os.pwrite(file.fileno(), struct.pack(kind, ms), offset)


def start_with_shim(cluster: Cluster, node: str = "broker-3") -> None:
    cluster.wrapper = WITH_SHIM
    cluster.start(node)
    cluster.wrapper = ()


def finish(writers: list[Writer]) -> None:
    set_sync_ms(0)
    for writer in writers:
        writer.stopping.set()
        writer.join()
        assert not writer.failed, writer.failed


def resume_beside_a_slow_voter(
        load: Callable[[Cluster, str], AbstractContextManager[None]] = lambda *_: nullcontext()
) -> None:
    """Three combined nodes, of which the active controller dies and another is slow. The one that
    dies also leads the partition, so the slow one copies nothing until the quorum has a leader.
    SYNC_MS chooses another row of G-PROGRESS."""
    sync_ms = int(os.environ.get("SYNC_MS", "1000"))
    within_s = {600: 20, 1000: 45, 2000: 90}[sync_ms]
    reset_faults()
    cluster = Cluster("voter", controllers=0, combined=3, broker=["craft.journal.bytes=1048576"])
    cluster.start()
    slow = next(node for node in cluster.voters if node != cluster.active_controller())
    cluster.stop(slow)
    start_with_shim(cluster, slow)
    active = cluster.active_controller()
    replicas = sorted(cluster.voters, key=lambda node: node != active)
    must("kafka-topics", "--bootstrap-server", cluster.bootstrap, "--create", "--topic", "slow",
         "--replica-assignment", ":".join(node.removeprefix("broker-") for node in replicas))
    cluster.settle()
    writer = Writer(cluster, "slow", 1, rate=20)
    cluster.wait_until_whole()
    writer.start()
    set_sync_ms(sync_ms)
    assert cluster.active_controller() == active != slow
    wait_for(lambda: "its disk is slow" in cluster.log_text(active), TIMEOUT_S, "the ISR shrinks")
    with load(cluster, writer.topic):
        cluster.kill(active)
        killed, sent = time.monotonic(), len(writer.sent_at)
        wait_for(lambda: writer.acked[-1][3] >= sent, within_s, "an acknowledged write")
        print(f"    syncs of {sync_ms} ms: writes resume after {time.monotonic() - killed:.0f} s")

    def resignations() -> int:
        return sum(cluster.log_text(node).count("raft: resigns") for node in cluster.voters)
    before, sent = resignations(), len(writer.sent_at) + writer.rate * NOTES_S
    wait_for(lambda: writer.acked[-1][3] >= sent, TIMEOUT_S, "further writes")
    assert resignations() == before
    finish([writer])
