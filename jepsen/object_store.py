"""The object store of the feature `tiered`: a directory that each node reaches by a link of its
own, so that a fault can take it from some of them."""
import glob
import os
import struct
import time

from drivers.driver import Node
from isolate import scratch
from lag import Missed

SWEEP_DEADLINE_S = 60
# A manifest or page (lib/remote/manifest.h): its head, a count, a page, a segment.
HEAD_BYTES = 24
COUNT = struct.Struct(">I")
ENTRIES = (struct.Struct(">iiQ36x"), struct.Struct(">iiQ40x"))

ObjectId = tuple[int, ...]  # generation, leader epoch, random


def root() -> str:
    return scratch("bucket")


def link_of(node_id: int | str) -> str:
    return scratch(f"store-{node_id}")


def point(node: Node, target: str) -> None:
    """Where the node's craft.remote.directory leads from now on."""
    os.symlink(target, link_of("new"))
    os.replace(link_of("new"), link_of(node.id))


def create(nodes: list[Node]) -> None:
    os.mkdir(root())
    for node in nodes:
        point(node, root())


def id_of(path: str) -> ObjectId:
    generation, epoch, random = os.path.basename(path).partition(".")[0].split("-")
    return int(generation), int(epoch), int(random, 16)


def listed_in(path: str) -> list[ObjectId]:
    with open(path, "rb") as file:
        content = file.read()
    found = []
    at = HEAD_BYTES
    for entry in ENTRIES:
        count, = COUNT.unpack_from(content, at)
        at += COUNT.size
        found += [entry.unpack_from(content, at + i * entry.size) for i in range(count)]
        at += count * entry.size
    return found


def flaw_of(partition: str, since_s: float) -> str | Missed | None:
    """A partition at rest has no objects, or one manifest and exactly what that refers to.
    since_s: when the wait for a sweep began."""
    paths = {id_of(path): path for path in glob.glob(f"{partition}/*")
             if not path.endswith(".offsets")}
    manifests = [key for key, path in paths.items() if path.endswith(".manifest")]
    if len(manifests) > 1:
        return Missed(f"{partition} has {len(manifests)} manifests", since_s)
    used = list(manifests)
    for key in used:  # it grows
        if key not in paths:
            return f"{partition} lacks the object {key}"
        if not paths[key].endswith(".segment"):
            used += listed_in(paths[key])
    orphans = sorted(paths.keys() - used)
    return Missed(f"nothing refers to {paths[orphans[0]]}", since_s) if orphans else None


def manifests() -> list[str]:
    return sorted(glob.glob(f"{root()}/*/topics/*/*/*.manifest"))


def flaws(since_s: float) -> list[str | Missed]:
    found = []
    for partition in sorted(glob.glob(f"{root()}/*/topics/*/*")):
        try:
            found.append(flaw_of(partition, since_s))
        except FileNotFoundError as error:
            found.append(Missed(f"{error.filename} is being deleted", since_s))
    return [flaw for flaw in found if flaw]


def wait_until_swept() -> list[str | Missed]:
    """G-TIER-SWEEP. What is still wrong at the deadline."""
    began_s = time.monotonic()
    while (found := flaws(began_s)) and time.monotonic() < began_s + SWEEP_DEADLINE_S:
        time.sleep(0.2)
    return found


def local_deletions(nodes: list[Node]) -> int:
    """How often a broker has left records to the store alone."""
    count = 0
    for node in nodes:
        with open(node.log, encoding="utf-8", errors="replace") as log:
            count += sum("local copy deleted" in line for line in log)
    return count
