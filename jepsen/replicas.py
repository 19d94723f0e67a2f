"""What the nodes have on their disks at the end: the same logs, and the same metadata."""
import glob
import json
import math
import os
import re
import subprocess

import verdict as judge
from drivers.driver import CRAFT, Node
from verdict import INVALID, UNKNOWN, VALID, Verdict, summary
from workloads import key_of

HEADER = re.compile(r"craft-metadata 1 .*?offset=(\d+) epoch=(\d+)")


def absent(brokers: list[Node], assigned: dict[str, list[int]]) -> list[str]:
    return [f"{node.name} has no {name}" for name, ids in assigned.items()
            for node in brokers if node.id in ids
            if not any(os.path.isdir(f"{root}/{name}") for root in node.log_dirs)]


def start_flags(brokers: list[Node], stopped_s: float) -> list[str]:
    """Tells jepsen-check where the first segment of each replica begins. Replicas are compared from
    where both begin, so this shows whether retention allowed that (X-DELETED)."""
    flags = []
    for directory in (path for node in brokers for root in node.log_dirs
                      for path in glob.glob(f"{glob.escape(root)}/t*")):
        key = key_of(os.path.basename(directory))
        if key is not None and (segments := glob.glob(f"{glob.escape(directory)}/*.log")):
            offset = int(os.path.basename(min(segments)).removesuffix(".log"))
            flags.append(f"--replica-start={key},{offset},{math.ceil(stopped_s * 1000)}")
    return flags


def check_logs(verdict: Verdict, brokers: list[Node], directory: str,
               assigned: dict[str, list[int]] | None, flags: list[str],
               has_copies: bool) -> None:
    """Below the high watermark all replicas of a partition have the same records (G-OFFSET).
    assigned: the brokers of each partition, if all were in sync when they stopped.
    has_copies: the test has written records to several replicas, so some must be compared."""
    report = os.path.join(directory, "replicas.json")
    run = subprocess.run([judge.CHECKER, "replicas", "--json", report,
                          *flags, *([] if assigned is None else ["--in-sync"]),
                          *(root for node in brokers for root in node.log_dirs)],
                         capture_output=True, text=True)
    if run.returncode not in (VALID, INVALID):
        verdict.add("replicas", UNKNOWN, run.stderr.strip()[-500:])
        return
    with open(report, encoding="utf-8") as file:
        found = json.load(file)
    counts = found["counts"]
    missing = absent(brokers, assigned or {})
    is_empty = has_copies and not counts["offsets"]
    status = INVALID if missing else run.returncode or (UNKNOWN if is_empty else VALID)
    text = f"{summary(found)} in {counts['offsets']} offsets of {counts['replicas']} replicas"
    if "known" in counts:
        text += f"; {counts['known']} local records were compared with the history"
    verdict.add("replicas", status, "; ".join(missing[:10]) or text, found)


class Metadata:
    """The metadata log of a node, and what it makes of it: snapshot and log, replayed."""

    def __init__(self, node: Node) -> None:
        self.node = node
        self.end, _ = self.point(self.at(None))

    def at(self, offset: int | None) -> str:
        """The image after all records before the offset, as text."""
        words = [] if offset is None else ["--at", str(offset)]
        run = subprocess.run([CRAFT, "metadata", "export", "--log-dir", self.node.data, *words],
                             capture_output=True, text=True)
        if run.returncode != 0:
            raise RuntimeError(f"{self.node.name}: {run.stderr.strip()}")
        return run.stdout

    def point(self, text: str) -> tuple[int, int]:
        """Offset and epoch of a text."""
        found = HEADER.match(text)
        if not found:
            raise RuntimeError(f"{self.node.name}: {text[:100]}")
        return int(found[1]), int(found[2])


def last_common(logs: list[Metadata]) -> int:
    """An offset near the end up to which all logs are of the same epochs. In Raft they are then the
    same in all that is before; behind it may be what was never committed."""
    end, step = min(log.end for log in logs), 1
    while end > 0 and len({log.point(log.at(end)) for log in logs}) > 1:
        end, step = max(0, end - step), 2 * step
    return end


def check_metadata(verdict: Verdict, nodes: list[Node]) -> None:
    """All nodes make the same of the metadata log (G-METADATA)."""
    try:
        logs = [Metadata(node) for node in nodes]
        common = last_common(logs)
        images = {log.node.name: log.at(common) for log in logs}
    except RuntimeError as error:
        verdict.add("metadata", UNKNOWN, str(error))
        return
    first = next(iter(images))
    others = [name for name, image in images.items() if image != images[first]]
    verdict.add("metadata", INVALID if others else VALID,
                f"at offset {common} {', '.join(others)} and {first} have other metadata"
                if others else f"the same on {len(nodes)} nodes at offset {common}")
