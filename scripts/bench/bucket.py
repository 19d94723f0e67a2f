"""The parts `bucket…` of table.py: what the object store costs consumers and producers.

The store is MinIO on loopback, or a directory if MinIO cannot be installed (`make e2e-s3`) and at
the small size. A real store has machines of its own, so MinIO's CPU time is counted apart.
`bucket-apart` also gives it its own cores, and in `bucket-p99` it gets only the time that the
cluster leaves.
"""
import contextlib
import glob
import os
import re
import shutil
import subprocess
import tempfile
import time
import urllib.request
from collections.abc import Callable, Iterator
from typing import NamedTuple

from confluent_kafka import Producer
from confluent_kafka.admin import NewTopic

from bench import Craft
from fetch import Fetcher, walk
from fleet import Figures, Run
from measure import BATCHING, Cluster, process_cpu_s, wait_for
from s3_servers import CACHE, Minio
from size import IS_SMALL, sized
from wire import Connection

RECORDS, RECORD_BYTES = sized(10_000, 600_000), 1000
DOWNLOADS = 8  # as many as the broker reads ahead
BLOCK_BYTES = 5_000_000  # what it requests at a time, with batches of 1 MB
RATE, LARGE_BYTES = 2000, 10_000
SLOW_COPIES = sized(3, 215)
LOCAL_MS = sized("100", "2000")
# A small run writes too little to make a copy due by its size.
SOON: dict[str, str] = sized({"craft.remote.max.lag.ms": "150"}, {})
EARLIEST_LOCAL, LATEST_TIERED = -4, -5
TIERED = {"remote.storage.enable": "true"}


class Directory:
    name = "a directory"

    def __init__(self, path: str) -> None:
        self.path = path
        self.pids: list[int] = []
        self.settings = {"craft.remote.directory": path}
        self.curl = ["curl", "-sSf"]

    def sizes(self) -> dict[str, int]:
        """Of the segments, by URL."""
        return {"file://" + path: os.path.getsize(path)
                for path in glob.glob(self.path + "/**/*.segment", recursive=True)}


class Bucket:
    name = "MinIO"

    def __init__(self, server: Minio) -> None:
        self.settings = dict(pair.split("=", 1) for pair in server.settings())
        *self.curl, self.url = server.curl("")
        self.pids = [process.pid for process in server.processes]

    def sizes(self) -> dict[str, int]:
        listing = subprocess.check_output([*self.curl, self.url + "?list-type=2"], text=True)
        assert "<IsTruncated>false<" in listing
        return {f"{self.url}/{key}": int(size)
                for key, size in re.findall(r"<Key>([^<]*\.segment)<.*?<Size>(\d+)", listing)}


def cpu_s(store: Directory | Bucket) -> float:
    return sum(map(process_cpu_s, store.pids))


def threads(pids: list[int]) -> list[int]:
    return [int(thread) for pid in pids for thread in os.listdir(f"/proc/{pid}/task")]


def pin(pids: list[int], cores: list[int]) -> None:
    for thread in threads(pids):
        with contextlib.suppress(ProcessLookupError):
            os.sched_setaffinity(thread, cores)


def yield_cpu(store: Directory | Bucket) -> None:
    for pid in store.pids:  # Linux may share the CPU among sessions first
        with contextlib.suppress(FileNotFoundError), open(f"/proc/{pid}/autogroup", "r+") as group:
            group.write("19")
    for thread in threads(store.pids):
        os.sched_setscheduler(thread, os.SCHED_IDLE, os.sched_param(0))


@contextlib.contextmanager
def new_store(data: str, in_memory: bool) -> Iterator[Directory | Bucket]:
    if not IS_SMALL and (os.path.exists(CACHE + "/minio/bin/minio") or shutil.which("micromamba")):
        server = Minio(own_session=True)
        if in_memory and shutil.disk_usage("/dev/shm").free > 1 << 30:
            server.dir = tempfile.mkdtemp(dir="/dev/shm", prefix="craft-bench-")
        with server:
            yield Bucket(server)
    else:
        with tempfile.TemporaryDirectory(dir=data) as path:
            yield Directory(path)


def offset_of(cluster: Cluster, topic: str, which: int) -> int:
    with Connection("127.0.0.1", cluster.port_base + 1) as leader:
        response = leader.call("ListOffsets", 9, ReplicaId=-1, Topics=[
            {"Name": topic, "Partitions": [{"Timestamp": which}]}])
    return int(response["Topics"][0]["Partitions"][0]["Offset"])


def new_topic(cluster: Cluster, replicas: list[int], config: dict[str, str]) -> str:
    topic, admin = f"bench-{time.time_ns()}", cluster.admin()
    admin.create_topics([NewTopic(topic, 1, replica_assignment=[replicas], config=config)]
                        )[topic].result(60)
    cluster.wait_led(topic, 1)
    return topic


def wait_until_remote(cluster: Cluster, topic: str, end: int) -> None:
    wait_for(lambda: offset_of(cluster, topic, EARLIEST_LOCAL) == end, topic + " to leave the disk")


def consume(cluster: Cluster, topic: str, records_end: int) -> int:
    offset = size = 0
    with Fetcher(cluster, topic) as fetcher:
        while offset < records_end:
            records = fetcher.fetch(offset)
            offset, end = walk(records, offset) if len(records) > 0 else (offset, 0)
            size += end
    return size


def download_s(store: Directory | Bucket, sizes: dict[str, int], range_bytes: int) -> float:
    program, *options = store.curl
    requests = [word for url, size in sizes.items() for at in range(0, size, range_bytes)
                for word in ("--next", *options, "--output", os.devnull, url, "--range",
                             f"{at}-{min(at + range_bytes, size) - 1}")]
    began = time.monotonic()
    subprocess.run([program, "--no-progress-meter", "--fail-early", "--parallel",
                    "--parallel-immediate", "--parallel-max", str(DOWNLOADS), *requests[1:]],
                   check=True)
    return time.monotonic() - began


def reading(store: Directory | Bucket, cluster: Cluster) -> Run:
    """Each run has a topic of its own, so none of its records is in the broker's cache."""
    def run(_: float) -> Figures:
        before = store.sizes()
        topic = new_topic(cluster, [1], {**TIERED, "segment.bytes": str(64 << 20),
                                         "local.retention.ms": LOCAL_MS})
        cluster.generate("produce", topic, RECORDS, RECORD_BYTES, *BATCHING)
        wait_until_remote(cluster, topic, RECORDS)
        segments = {url: size for url, size in store.sizes().items() if url not in before}
        whole = max(segments.values())
        download_s(store, segments, whole)  # all find the store's own cache warm
        ranged_s = download_s(store, segments, BLOCK_BYTES)
        bare_cpu = cpu_s(store)
        bare_s = download_s(store, segments, whole)
        cpu, store_cpu, began = cluster.cpu_s("broker"), cpu_s(store), time.monotonic()
        size = consume(cluster, topic, RECORDS)
        seconds = time.monotonic() - began
        return {"MB/s": size / seconds / 1e6, "bare_MB/s": size / bare_s / 1e6,
                "ratio": bare_s / seconds, "cpu_s/GB": (cluster.cpu_s("broker") - cpu) / size * 1e9,
                "ranged_ratio": ranged_s / seconds,
                "store_cpu_s/GB": (cpu_s(store) - store_cpu) / size * 1e9,
                "bare_store_cpu_s/GB": (store_cpu - bare_cpu) / size * 1e9}

    return run


def reading_apart(store: Directory | Bucket, cluster: Cluster) -> Run:
    """The store has half of the cores; the cluster and the clients have the others."""
    cores = sorted(os.sched_getaffinity(0))

    def run(seconds: float) -> Figures:
        pin(store.pids, cores[:(len(cores) + 1) // 2])
        pin([*cluster.pids("broker"), *cluster.pids("controller"), os.getpid()],
            cores[len(cores) // 2:])
        try:
            return reading(store, cluster)(seconds)
        finally:
            pin([os.getpid()], cores)

    return run


def p99_us(cluster: Cluster, tiered: bool, seconds: float) -> float:
    """From send to acknowledgement, at 20 MB/s into one partition with three replicas."""
    topic = new_topic(cluster, [1, 2, 3], TIERED if tiered else {})
    result = cluster.generate("latency", topic, int(RATE * seconds), LARGE_BYTES, "acks=all",
                              "linger.ms=0", "partition=0", f"rate={RATE}")
    if tiered and IS_SMALL:
        wait_for(lambda: offset_of(cluster, topic, LATEST_TIERED) >= 0, "a copy")
    if tiered and offset_of(cluster, topic, LATEST_TIERED) < 0:
        raise SystemExit("nothing was copied during the run")
    cluster.delete(topic)
    os.sync()
    return float(result["p99_us"])


def producing(store: Directory | Bucket, cluster: Cluster) -> Run:
    order = [False, True]
    yield_cpu(store)

    def run(seconds: float) -> Figures:
        order.reverse()
        ms = {tiered: p99_us(cluster, tiered, seconds) / 1000 for tiered in order}
        return {"p99_ms": ms[True], "untiered_p99_ms": ms[False], "ratio": ms[True] / ms[False]}

    return run


def downloads(cluster: Cluster) -> float:
    """Of broker 1, since its start."""
    with open(cluster.dir + "/broker-1.log") as log:
        port = re.findall(r"http: listening host=\S+ port=(\d+)", log.read())[-1]
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with direct.open(f"http://127.0.0.1:{port}/metrics", timeout=60) as page:
        return float(re.findall(r"(?m)^\w+readerfetchrateandtimems_count (\d+)",
                                page.read().decode())[0])


def slow_partition(_: Directory | Bucket, cluster: Craft) -> Run:
    """Each record is a copy of its own. A broker that has just started reads them all."""
    def run(_: float) -> Figures:
        topic = new_topic(cluster, [1], {**TIERED, "retention.ms": "-1",
                                         "local.retention.ms": LOCAL_MS})
        producer = Producer({"bootstrap.servers": cluster.bootstrap, "log_level": 0})
        for offset in range(SLOW_COPIES):
            producer.produce(topic, bytes(LARGE_BYTES))
            producer.flush(60)
            wait_for(lambda: offset_of(cluster, topic, LATEST_TIERED) == offset, "a copy")
        wait_until_remote(cluster, topic, SLOW_COPIES)
        cluster.sh("stop", "broker-1")
        cluster.start("broker-1")
        wait_until_remote(cluster, topic, SLOW_COPIES)
        return {"MB": consume(cluster, topic, SLOW_COPIES) / 1e6, "GETs": downloads(cluster)}

    return run


class Part(NamedTuple):
    load: Callable[[Directory | Bucket, Craft], Run]
    runs_max: int
    settings: dict[str, str]
    in_memory: bool = False  # the store's syncs do not share the brokers' disk


SECONDS = sized(0.3, 10)  # of a run of `producing`
PARTS = {
    "bucket": Part(reading, 3, {"craft.remote.max.lag.ms": "6000"}),
    "bucket-apart": Part(reading_apart, 3, {"craft.remote.max.lag.ms": "6000"}),
    "bucket-p99": Part(producing, 3, {"remote.log.manager.task.interval.ms": "1000"}, True),
    "bucket-slow": Part(slow_partition, 1, {"craft.remote.max.lag.ms": "150",
                                            "craft.http.listener": "127.0.0.1:0"}),
}
