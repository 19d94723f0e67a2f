"""The load `compact`: how many bytes of a log are compacted in a second of processor time.

Keyed records are written to a compacted topic that min.compaction.lag.ms holds back. Then it may be
compacted, and each of the three brokers does so. Only the processor time of their cleaner threads
counts: a JVM's collector and compiler go free.
"""
import contextlib
import glob
import os
import time
from typing import Any

from confluent_kafka.admin import ConfigResource, NewTopic
from size import sized

HZ = os.sysconf("SC_CLK_TCK")
# The names of the threads, as far as the kernel keeps them.
CLEANERS = ("craft-cleaner", "kafka-log-clean")
MESSAGES = sized(400_000, 2_000_000)
KEYS = MESSAGES // 5
SIZE = 100
SEGMENT_BYTES = sized(16, 64) << 20
DEADLINE_S = 120
CONFIG = {"cleanup.policy": "compact", "segment.bytes": str(SEGMENT_BYTES),
          "min.cleanable.dirty.ratio": "0.01"}
HELD_BACK = {**CONFIG, "min.compaction.lag.ms": str(1 << 40)}


def cleaner_cpu(pid: int) -> dict[str, float]:
    """Of each cleaner thread that the process has just now."""
    found = {}
    for path in glob.glob(f"/proc/{pid}/task/*/stat"):
        try:
            with open(path, encoding="utf-8") as file:
                name, _, rest = file.read().partition("(")[2].rpartition(")")
        except OSError:  # it has ended
            continue
        if name.startswith(CLEANERS):
            fields = rest.split()
            found[path] = (int(fields[11]) + int(fields[12])) / HZ
    return found


def closed_segments(directory: str) -> list[str]:
    return sorted(glob.glob(os.path.join(directory, "*.log")))[:-1]


def compacted_to(directory: str) -> int:
    """As the broker's checkpoint says."""
    home, name = os.path.split(directory)
    topic, _, partition = name.rpartition("-")
    with contextlib.suppress(FileNotFoundError):  # nothing was compacted yet
        with open(os.path.join(home, "cleaner-offset-checkpoint"), encoding="utf-8") as file:
            for line in file:
                if line.split()[:2] == [topic, partition]:
                    return int(line.split()[2])
    return -1


def is_compacted(directory: str) -> bool:
    active = sorted(glob.glob(os.path.join(directory, "*.log")))[-1]
    return compacted_to(directory) >= int(os.path.basename(active).partition(".")[0])


def compact(cluster: Any) -> dict[str, float]:
    topic = f"bench-{time.time_ns()}"
    new = NewTopic(topic, 1, 3, config=HELD_BACK)
    admin = cluster.admin()
    admin.create_topics([new])[topic].result(30)
    cluster.wait_led(topic, 1)
    cluster.generate("produce", topic, MESSAGES, SIZE, "acks=all", "linger.ms=5",
                     "batch.size=16384", f"keys={KEYS}")
    directories = glob.glob(f"{cluster.dir}/broker-*/{topic}-0")
    size = sum(os.path.getsize(path) for d in directories for path in closed_segments(d))
    pids = cluster.pids("broker")
    before = {path: cpu for pid in pids for path, cpu in cleaner_cpu(pid).items()}
    cpu = dict(before)
    released = ConfigResource(ConfigResource.Type.TOPIC, topic, set_config=CONFIG)
    admin.alter_configs([released])[released].result(30)
    deadline = time.monotonic() + DEADLINE_S
    while not all(map(is_compacted, directories)):
        assert time.monotonic() < deadline, f"{topic} is not compacted"
        for pid in pids:  # a thread may end with its work
            cpu.update(cleaner_cpu(pid))
        time.sleep(0.02)
    for pid in pids:
        cpu.update(cleaner_cpu(pid))
    left = sum(os.path.getsize(path) for d in directories for path in closed_segments(d))
    cluster.delete(topic)
    seconds = sum(cpu.values()) - sum(before.values())
    return {"MB/cpu_s": size / 1e6 / seconds, "MB": size / 1e6, "MB_left": left / 1e6}
