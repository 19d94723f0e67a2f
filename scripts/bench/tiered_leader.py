#!/usr/bin/python3
"""What tiered storage costs a leader. Exits with 1 if a goal is missed.

At the small size there are 3,000 segments, and only the memory is judged.

  latency   p99 from send to ack, acks=all, of 2,000 records of 10 kB a second into one partition
            with three replicas: a tiered topic and an untiered one in turn, on one cluster. The
            figure is the ratio of the medians of the rounds. The store is a directory on the disk.
  segments  growth of the resident memory of one broker and of the active controller, when its 100
            partitions get 10,000 remote segments each, and it has swept them all. The objects are
            synthetic: a partition's segments are links to its last one, which has only a footer.
"""
import argparse
import base64
import ctypes
import glob
import os
import re
import shutil
import statistics
import struct
import sys
import time
from pathlib import Path
from typing import Any

from confluent_kafka import Producer
from confluent_kafka.admin import NewTopic

from bench import Craft
from bucket import SOON, p99_us
from measure import SETTINGS, TIMER_MS, wait_for
from size import IS_SMALL, sized
from wire import Connection

PARTITIONS, SEGMENTS = sized((10, 300), (100, 10_000))
PAGE_SEGMENTS = 256
SEGMENT_BYTES, FOOTER_BYTES = 64 << 20, 72
RATIO_MAX, BROKER_MIB_MAX, CONTROLLER_MIB_MAX = 1.2, 100, 2
ISAL = ctypes.CDLL("libisal.so.2")
ISAL.crc32_iscsi.restype = ctypes.c_uint32


class Tiered(Craft):
    def __init__(self, bin_dir: str) -> None:
        super().__init__(bin_dir, "tiered-leader")
        self.store = self.dir + "-store"

    def fresh(self) -> None:
        self.stop()
        for path in self.dir, self.store:
            shutil.rmtree(path, ignore_errors=True)
        os.makedirs(self.store)
        settings = {**SETTINGS, "remote.log.storage.system.enable": "true",
                    "craft.remote.directory": self.store, "craft.remote.delete.delay.ms": 0,
                    "craft.remote.sweep.interval.ms": sized(1000, 5000),
                    "remote.log.manager.task.interval.ms": TIMER_MS, **SOON}
        self.sh("start", *(word for pair in settings.items()
                           for word in ("--override", "%s=%s" % pair)))

    def discard(self) -> None:
        super().discard()
        shutil.rmtree(self.store)

    def new_topic(self, assignment: list[list[int]], config: dict[str, str]) -> str:
        topic, admin = f"bench-{time.time_ns()}", self.admin()
        wish = NewTopic(topic, len(assignment), replica_assignment=assignment, config=config)
        admin.create_topics([wish])[topic].result(30)
        self.wait_led(topic, len(assignment))
        return topic

    def log(self) -> str:
        with open(f"{self.dir}/broker-1.log", errors="replace") as log:
            return log.read()

    def call(self, port: int, api: str, version: int, **fields: Any) -> Any:
        with Connection("127.0.0.1", self.port_base + port) as node:
            return node.call(api, version, **fields)


def latency(cluster: Tiered, rounds: int, seconds: int) -> bool:
    p99: dict[str, list[float]] = {"true": [], "false": []}
    for tiered in (["true", "false", "false", "true"] * rounds)[:2 * rounds]:
        p99[tiered].append(p99_us(cluster, tiered == "true", seconds))
    tiers, none = (statistics.median(p99[tiered]) for tiered in ("true", "false"))
    print(f"producers' p99: {tiers:.0f} us with tiers, {none:.0f} us without; "
          f"ratio {tiers / none:.2f} (goal: at most {RATIO_MAX})")
    return tiers / none <= RATIO_MAX or IS_SMALL


def framed(magic: bytes, body: bytes) -> bytes:
    """As in lib/remote/frame.h."""
    data = struct.pack(">4sI", magic, 1) + body + struct.pack(">I", len(body) + 16)
    return data + struct.pack(">I", ISAL.crc32_iscsi(data, len(data), -1) ^ 0xffffffff)


def write_segments(folder: str) -> None:
    """A sweep checks the size of each, and reads the last footer (lib/remote/segment.h)."""
    *others, last = (f"{folder}/1-0-{1 << 32 | offset:016x}.segment" for offset in range(SEGMENTS))
    with open(last, "wb") as file:
        file.seek(SEGMENT_BYTES)
        file.write(framed(b"CRSG", struct.pack(">qqIqqII12x", SEGMENTS - 1, SEGMENTS, 1, SEGMENTS,
                                               int(time.time() * 1000), SEGMENT_BYTES, 0)))
    for path in others:
        os.link(last, path)


def write_list(folder: str, suffix: str, number: int, pages: list[bytes], offsets: range) -> None:
    """A page or a manifest (lib/remote/manifest.h), with a segment for each offset."""
    now_ms = int(time.time() * 1000)
    segments = (struct.pack(">iiQqqqqII", 1, 0, 1 << 32 | offset, offset, offset + 1, now_ms,
                            now_ms, SEGMENT_BYTES, FOOTER_BYTES) for offset in offsets)
    body = b"".join([struct.pack(">iiQI", 1, 0, number, len(pages)), *pages,
                     struct.pack(">I", len(offsets)), *segments])
    Path(f"{folder}/1-0-{number:016x}.{suffix}").write_bytes(framed(b"CRMF", body))


def write_objects(folder: str) -> None:
    """The manifest has SEGMENTS as the random part of its id."""
    os.makedirs(folder)
    write_segments(folder)
    pages: list[bytes] = []
    paged = SEGMENTS - SEGMENTS % PAGE_SEGMENTS
    for base in range(0, paged, PAGE_SEGMENTS):
        write_list(folder, "page", base + 1, [], range(base, base + PAGE_SEGMENTS))
        pages.append(struct.pack(">iiQqqqqI", 1, 0, base + 1, base, base + PAGE_SEGMENTS,
                                 int(time.time() * 1000), PAGE_SEGMENTS * SEGMENT_BYTES,
                                 PAGE_SEGMENTS))
    write_list(folder, "manifest", SEGMENTS, pages, range(paged, SEGMENTS))


def segments(cluster: Tiered) -> bool:
    """Copying is disabled, and the benchmark commits the pointers in the leader's place."""
    topic = cluster.new_topic([[1]] * PARTITIONS, {"remote.storage.enable": "true",
                                                   "remote.log.copy.disable": "true"})
    producer = Producer({"bootstrap.servers": cluster.bootstrap})
    for partition in range(PARTITIONS):
        for _ in range(SEGMENTS):
            producer.produce(topic, partition=partition)
        producer.flush(60)
    del producer
    topic_id = cluster.call(1, "Metadata", 12, Topics=[{"Name": topic}])["Topics"][0]["TopicId"]
    folder = f"{glob.glob(cluster.store + '/*/owners')[0]}/../topics/" + \
        base64.urlsafe_b64encode(topic_id).decode().rstrip("=")
    for partition in range(PARTITIONS):  # elsewhere, or a sweep would take them for garbage
        write_objects(f"{cluster.dir}/objects/{partition}")
    controller = cluster.active_controller()
    before = cluster.rss_mib("broker")[0], cluster.rss_mib("controller")[controller - 1]
    pointers = [{"TopicId": topic_id, "PartitionIndex": partition, "Version": 2,
                 "ManifestGeneration": 1, "ManifestRandom": SEGMENTS,
                 "EndOffset": SEGMENTS, "CleanedOffset": -1, "Bytes": SEGMENTS * SEGMENT_BYTES,
                 "Segments": SEGMENTS} for partition in range(PARTITIONS)]
    epoch = int(re.findall(r"registered broker=1 epoch=(\d+)", cluster.log())[-1])
    os.renames(f"{cluster.dir}/objects", folder)
    response = cluster.call(1000 + controller, "CommitRemote", 0, BrokerId=1, BrokerEpoch=epoch,
                            Partitions=pointers)
    if response["ErrorCode"] or any(p["ErrorCode"] for p in response["Partitions"]):
        sys.exit(f"the pointers were refused: {response}")
    for partition in range(PARTITIONS):  # a sweep logs it at the end of its listing
        Path(f"{folder}/{partition}/last").touch()
    swept = r"foreign object in the archive is left alone partition=(\S+) "
    wait_for(lambda: len(set(re.findall(swept, cluster.log()))) == PARTITIONS, "the sweeps")
    assert "missing or corrupt" not in cluster.log(), "the synthetic objects are not valid"
    broker_mib = cluster.rss_mib("broker")[0] - before[0]
    controller_mib = cluster.rss_mib("controller")[controller - 1] - before[1]
    print(f"{PARTITIONS * SEGMENTS:,} remote segments: broker {broker_mib:+.1f} MiB (goal: at most "
          f"{BROKER_MIB_MAX}), controller {controller_mib:+.1f} MiB (at most {CONTROLLER_MIB_MAX})")
    return bool(broker_mib <= BROKER_MIB_MAX and controller_mib <= CONTROLLER_MIB_MAX)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--bin", default="build/opt/bin")
    parser.add_argument("--rounds", type=int, default=sized(1, 3))
    parser.add_argument("--seconds", type=int, default=sized(1, 10), help="of a round; at least 6")
    parser.add_argument("--report", action="store_true", help="a missed goal is no failure")
    options = parser.parse_args()
    cluster = Tiered(options.bin)
    try:
        cluster.fresh()
        wait_for(lambda: glob.glob(cluster.store + "/*/owners/*"), "the archive")
        met = [segments(cluster)]
        cluster.fresh()
        met.append(latency(cluster, options.rounds, options.seconds))
    finally:
        cluster.discard()
    sys.exit(0 if all(met) or options.report else 1)


if __name__ == "__main__":
    main()
