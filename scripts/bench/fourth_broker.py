"""How long a fourth broker takes to get its share of a topic, with tiers and without.

The topic has 12 partitions with two replicas on brokers 1 to 3. Its segments are a hundredth of a
partition each, and with tiers local.retention.bytes is one segment. The time is that of
`craft rebalance apply`, without a throttle. The store is a directory on the same disk.
"""
import glob
import os
import shutil
import subprocess
import sys
import time

from confluent_kafka.admin import NewTopic

from bench import Craft, free_port_base
from measure import BATCHING, SETTINGS, TIMER_MS, wait_for

PARTITIONS = 12
REPLICAS = 2
RECORD_BYTES = 10_000
SEGMENTS = 100
FILL_GB = 1  # at a time, so that tiering keeps up


def space_needed(gb: float) -> float:
    """In bytes: all replicas, and the moved quarter of them twice."""
    return gb * 1e9 * REPLICAS * 1.25


class FourBrokers(Craft):
    def __init__(self, bin_dir: str) -> None:
        super().__init__(bin_dir, "fourth-broker")
        self.store = self.dir + "-store"
        self.port_base = free_port_base(3, 4)
        self.bootstrap = ",".join(f"127.0.0.1:{self.port_base + n}" for n in (1, 2, 3))

    def fresh(self) -> None:
        self.stop()
        for path in self.dir, self.store:
            shutil.rmtree(path, ignore_errors=True)
        os.makedirs(self.store)
        settings = {**SETTINGS, "remote.log.storage.system.enable": "true",
                    "craft.remote.directory": self.store,
                    "remote.log.manager.task.interval.ms": TIMER_MS}
        self.sh("start", "--brokers", "4",
                *(word for pair in settings.items() for word in ("--override", "%s=%s" % pair)))
        # Otherwise nothing moves on a disk that is three quarters full.
        subprocess.run([self.craft, "config", "set", "defaults", "craft.balancer.disk.percent=100",
                        "--bootstrap-server", self.bootstrap], check=True, capture_output=True)

    def discard(self) -> None:
        super().discard()
        shutil.rmtree(self.store)

    def local_bytes(self, topic: str, broker: str = "*") -> int:
        return sum(map(os.path.getsize, glob.glob(f"{self.dir}/broker-{broker}/{topic}-*/*.log")))


def create(cluster: FourBrokers, segment_bytes: int, tiered: bool) -> str:
    topic, admin = f"bench-{time.time_ns()}", cluster.admin()
    config = {"segment.bytes": str(segment_bytes), "file.delete.delay.ms": "0"}
    if tiered:
        config |= {"remote.storage.enable": "true", "local.retention.bytes": str(segment_bytes)}
    placed = [[(p + i) % 3 + 1 for i in range(REPLICAS)] for p in range(PARTITIONS)]
    wish = NewTopic(topic, PARTITIONS, replica_assignment=placed, config=config)
    admin.create_topics([wish])[topic].result(30)
    cluster.wait_led(topic, PARTITIONS)
    return topic


def measure(cluster: FourBrokers, gb: float, tiered: bool) -> dict[str, float]:
    segment_bytes = max(int(gb * 1e9 / PARTITIONS / SEGMENTS), 1 << 20)
    topic = create(cluster, segment_bytes, tiered)
    tail_bytes = 2 * segment_bytes * PARTITIONS * REPLICAS
    left = int(gb * 1e9 / RECORD_BYTES)
    while left > 0:
        count = min(left, int(FILL_GB * 1e9 / RECORD_BYTES))
        cluster.generate("produce", topic, count, RECORD_BYTES, "acks=all", *BATCHING,
                         "sticky.partitioning.linger.ms=0")
        left -= count
        if tiered:
            wait_for(lambda: cluster.local_bytes(topic) <= tail_bytes, "the copy to the store")
    os.sync()
    began = time.monotonic()
    done = subprocess.run([cluster.craft, "rebalance", "apply", "--topic", topic,
                           "--bootstrap-server", cluster.bootstrap], capture_output=True, text=True)
    seconds = time.monotonic() - began
    replicas = len(glob.glob(f"{cluster.dir}/broker-4/{topic}-*"))
    if done.returncode or replicas != PARTITIONS * REPLICAS // 4:
        sys.exit(f"broker 4 has {replicas} replicas:\n{done.stdout}{done.stderr}")
    return {"s": seconds, "copied_MB": cluster.local_bytes(topic, "4") / 1e6, "GB": gb}
