"""The part `bucket` of table.py: a consumer reads from the object store, beside a bare download.

Each run has a topic of its own, so nothing of it is in the broker's cache. The store is MinIO on
loopback if `make e2e-s3` has installed it, and else a directory.
"""
import contextlib
import os
import re
import subprocess
import tempfile
import time
from collections.abc import Iterator

from confluent_kafka.admin import NewTopic

import bench  # noqa: F401  (puts tests/e2e on the path)
from fetch import Fetcher, walk
from fleet import Figures, Run
from measure import BATCHING, Cluster, wait_for
from s3_servers import CACHE, Minio
from wire import Connection

RECORDS, RECORD_BYTES = 600_000, 1000
DOWNLOADS = 8  # as many as the broker reads ahead
EARLIEST_LOCAL = -4


class Directory:
    name = "a directory"

    def __init__(self, path: str) -> None:
        self.path = path
        self.settings = {"craft.remote.directory": path}
        self.curl = ["curl", "-sSf"]

    def urls(self) -> list[str]:
        return [f"file://{folder}/{name}" for folder, _, names in os.walk(self.path)
                for name in names]


class Bucket:
    name = "MinIO"

    def __init__(self, server: Minio) -> None:
        self.settings = dict(pair.split("=", 1) for pair in server.settings())
        *self.curl, self.url = server.curl("")

    def urls(self) -> list[str]:
        listing = subprocess.check_output([*self.curl, self.url + "?list-type=2"], text=True)
        assert "<IsTruncated>false<" in listing
        return [f"{self.url}/{key}" for key in re.findall("<Key>(.*?)</Key>", listing)]


@contextlib.contextmanager
def new_store(data: str) -> Iterator[Directory | Bucket]:
    if os.path.exists(CACHE + "/minio/bin/minio"):
        with Minio() as server:
            yield Bucket(server)
    else:
        with tempfile.TemporaryDirectory(dir=data) as path:
            yield Directory(path)


def local_start(cluster: Cluster, topic: str) -> int:
    with Connection("127.0.0.1", cluster.port_base + 1) as leader:
        response = leader.call("ListOffsets", 8, ReplicaId=-1, Topics=[
            {"Name": topic, "Partitions": [{"Timestamp": EARLIEST_LOCAL}]}])
    return int(response["Topics"][0]["Partitions"][0]["Offset"])


def tiered_topic(cluster: Cluster) -> str:
    """Its records are all in the store, and none is on the disk."""
    topic, admin = f"bench-{time.time_ns()}", cluster.admin()
    config = {"remote.storage.enable": "true", "segment.bytes": str(64 << 20),
              "local.retention.ms": "2000"}
    admin.create_topics([NewTopic(topic, 1, replica_assignment=[[1]], config=config)]
                        )[topic].result(60)
    cluster.wait_led(topic, 1)
    cluster.generate("produce", topic, RECORDS, RECORD_BYTES, *BATCHING)
    wait_for(lambda: local_start(cluster, topic) == RECORDS, topic + " to leave the disk")
    return topic


def consume(cluster: Cluster, topic: str) -> int:
    offset = size = 0
    with Fetcher(cluster, topic) as fetcher:
        while offset < RECORDS:
            records = fetcher.fetch(offset)
            offset, end = walk(records, offset) if len(records) > 0 else (offset, 0)
            size += end
    return size


def load(store: Directory | Bucket, cluster: Cluster) -> Run:
    def run(_: float) -> Figures:
        before = set(store.urls())
        topic = tiered_topic(cluster)
        segments = [url for url in store.urls() if url.endswith(".segment") and url not in before]
        bare = [*store.curl, "--no-progress-meter", "--parallel", "--parallel-immediate",
                "--parallel-max", str(DOWNLOADS),
                *(word for url in segments for word in ("--output", os.devnull, url))]
        subprocess.run(bare, check=True)  # both find the store's own cache warm
        began = time.monotonic()
        subprocess.run(bare, check=True)
        bare_s = time.monotonic() - began
        cpu, began = cluster.cpu_s("broker"), time.monotonic()
        size = consume(cluster, topic)
        seconds = time.monotonic() - began
        return {"MB/s": size / seconds / 1e6, "bare_MB/s": size / bare_s / 1e6,
                "ratio": bare_s / seconds, "cpu_s/GB": (cluster.cpu_s("broker") - cpu) / size * 1e9}

    return run
