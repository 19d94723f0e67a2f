"""The parts of stalls.py with many clients: fetches that wait, and the memory of a broker."""
import contextlib
import json
import os
import re
import selectors
import socket
import subprocess
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from confluent_kafka import Consumer, Producer, TopicPartition

from stalls_cluster import DEADLINE_S, GLANCE_S, SlowCluster, Topic, poll
from stalls_link import Pair

import mirror
from batches import batch, log_batch
from fleet import Figures, new_topic, produce, pump_consume, pump_fleet
from measure import PUMP, Cluster
from peer import SKIPPED, Kafka
from probes import errors
from rows import Row
from size import IS_SMALL, sized
from wire import Connection, request

MIB = 1 << 20
HOUR_MS = 3_600_000
LOAD_S = sized(1, 4)
READERS, PRODUCERS = sized((4, 20), (200, 300))
WAITING, RECOMPRESSED = sized((20, 10), (1500, 600))  # producers
READ_RATE = 500_000  # bytes a second, of each slow reader
RETURN_S = sized(0.2, 60)  # recycled buffers expire, and then the heaps are trimmed
WAITED = Topic("waited", 12, 1)
LARGE = Topic("large", 1, 1, {"segment.bytes": str(64 * MIB), "retention.bytes": str(256 * MIB)})
UNCOMPRESSED = LARGE._replace(partitions=100, config={"compression.type": "uncompressed"})
TIERED = Topic("tiered", sized(2, 48), 1,
               {"segment.bytes": str(4 * MIB), "local.retention.bytes": "1"})
COMMITTED = Topic("committed", 200, 1)
GROUPS = [f"group-{chr(ord('A') + n)}" for n in range(sized(4, 50))]  # one per offsets partition
COMMITS = sized(5, 300)  # of a group: 3.5 MB
ROWS = [
    Row("`fetch.min.bytes`"),
    Row("main loop's time per batch beside 20 waiting consumers, µs", "min-bytes", "main_loop_us"),
    Row("librdkafka reads 24 segments of 4 kB, s", "backlog", "quiet_s"),
    Row("– 40 MB in segments of 20 MiB, s", "backlog", "busy_s"),
    Row("A broker's peak memory"),
    Row(f"{READERS} slow readers of the remote tier, MiB", "remote-readers", "peak_MiB"),
    Row("loading transactional commits, MiB", "commits", "peak_MiB"),
    Row("– until all groups are served, s", "commits", "s"),
    Row("– CPU time, s", "commits", "cpu_s"),
    Row("blocked producers, slow readers and a failover, MiB", "overload", "peak_MiB"),
    Row("– unsent in its sockets, MiB", "overload", "unsent_MiB"),
    Row("– unread in its sockets, MiB", "overload", "unread_MiB"),
    Row(f"– resident {RETURN_S} s later, MiB", "overload", "later_MiB"),
    Row("– a write's p99 meanwhile, ms", "overload", "waited_p99_ms"),
    Row("– the longest write, ms", "overload", "waited_max_ms"),
    Row(f"{WAITING:,} waiting producers, MiB", "waiting", "peak_MiB"),
    Row(f"{RECOMPRESSED} producers with recompression, MiB", "recompressed", "peak_MiB"),
    Row("One broker's CPU time"),
    Row("per small batch, µs", "batches", "small_us"),
    Row("– of idempotent producers", "batches", "idempotent_us"),
    Row("per GB of large batches produced, s", "batches", "produce_s/GB"),
    Row("– by 100 producers", "batches", "many_s/GB"),
    Row("– by an idempotent one", "batches", "idempotent_s/GB"),
    Row("– fetched, s", "batches", "fetch_s/GB"),
    Row("A consumer with TLS and a round trip of 30 ms"),
    Row("MB/s", "distant-read", "MB/s"),
    Row("the broker's CPU time per GB, s", "distant-read", "s/GB"),
]


class Single(SlowCluster):
    def __init__(self, programs: str, name: str) -> None:
        super().__init__(programs, name, size=1)


class TieredSingle(Single):
    def __init__(self, programs: str, name: str) -> None:
        super().__init__(programs, name)
        os.makedirs(store := self.dir + "-store", exist_ok=True)
        self.settings |= {"remote.log.storage.system.enable": "true",
                          "craft.remote.directory": store,
                          "remote.log.manager.task.interval.ms": 500}

    def overrides(self) -> list[str]:
        return ["--override", "remote.log.storage.system.enable=true",
                "--override", f"craft.remote.directory={self.dir}-store"]


class SmallBuffers(Single):
    """Keeps the kernel's memory for blocked producers small."""

    def __init__(self, programs: str, name: str) -> None:
        super().__init__(programs, name)
        self.settings |= {"socket.receive.buffer.bytes": 64 << 10}


class SmallPool(Single):
    def __init__(self, programs: str, name: str) -> None:
        super().__init__(programs, name)
        self.settings |= {"queued.max.request.bytes": 32 * MIB}


class DistantSingle(Single):
    """Has a listener with TLS at mirror.HERE, and so needs mirror.long_link()."""

    def listeners(self, broker: int) -> dict[str, str]:
        self.make_certificates()
        far = f"{mirror.HERE}:{self.replication_port(broker)}"
        return {key: value.replace(self.tls_address(broker), far)
                for key, value in self.tls_listener(broker).items()} | {
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SSL:SSL"}


class SingleKafka(Kafka):
    size = 1


@contextlib.contextmanager
def apache_kafka(programs: str, new: type[Kafka] = SingleKafka) -> Iterator[Cluster | None]:
    """None: Java or the jars are missing, or the run is small."""
    if IS_SMALL:
        yield None
        return
    kafka = new(os.path.join(programs, "craft"), "4.4.0")
    try:
        kafka.jars()
    except SystemExit as end:
        if end.code != SKIPPED:
            raise
        yield None
        return
    try:
        kafka.fresh()
        yield kafka
    finally:
        kafka.stop()


# ---- fetch.min.bytes ----

def beside_waiting_consumers(node: SlowCluster) -> Figures:
    with node.temporary(WAITED) as topic, \
            pump_consume(node, topic.name, "--consumers", 20, "--min-bytes", 10**6) as consumers:
        figures = produce(node, topic.name, LOAD_S, "--batches", 1, "--rate", 2000,
                          "--record-bytes", 280)
        assert consumers.request(int(figures["records"]))["records"] == 20 * figures["records"]
    return figures


def read_seconds(cluster: Cluster, topic: str, records: int, min_bytes: int) -> float:
    consumer = Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": topic,
                         "enable.auto.commit": False, "fetch.min.bytes": min_bytes})
    with contextlib.closing(consumer):
        consumer.list_topics(topic, DEADLINE_S)
        began = time.monotonic()
        consumer.assign([TopicPartition(topic, 0, 0)])
        assert consumer.consume(records, DEADLINE_S)[-1].offset() == records - 1
        return time.monotonic() - began


def backlog(cluster: Cluster) -> Figures:
    producer = Producer({"bootstrap.servers": cluster.bootstrap})
    with new_topic(cluster, 1, {"segment.ms": str(HOUR_MS // 2)}) as topic:
        for hour in range(-24, 0):
            for _ in range(20):
                producer.produce(topic, bytes(200),
                                 timestamp=int(time.time() * 1000) + hour * HOUR_MS)
            producer.flush(DEADLINE_S)
        quiet_s = read_seconds(cluster, topic, 24 * 20, 65_536)
    with new_topic(cluster, 1, {"segment.bytes": str(20 * MIB)}) as topic:
        pump_fleet(cluster, topic, DEADLINE_S, "--connections", 1, "--batches", 1,
                   "--record-bytes", 10_000, "--records", 10, "--total", 4000)
        return {"quiet_s": quiet_s, "busy_s": read_seconds(cluster, topic, 4000, 2_000_000)}


# ---- memory, always of broker 1 ----

def memory_mib(cluster: SlowCluster, field: str) -> float:
    status = Path(f"/proc/{cluster.nodes[0].pid}/status").read_text()
    return int(re.findall(rf"{field}:\s*(\d+)", status)[0]) / 1024


def socket_queues(cluster: SlowCluster) -> Figures:
    rows = map(str.split, Path("/proc/net/tcp").read_text().splitlines())
    queues = [row[4].split(":") for row in rows if row[1].endswith(f":{cluster.port_base + 1:04X}")]
    return {name: sum(int(queue[at], 16) for queue in queues) / MIB
            for at, name in enumerate(("unsent_MiB", "unread_MiB"))}


def fetch_of(topic: Topic, partitions: range) -> dict[str, Any]:
    wanted = [{"Partition": p % topic.partitions, "PartitionMaxBytes": MIB} for p in partitions]
    return {"ReplicaId": -1, "MaxWaitMs": 500, "MinBytes": 1, "MaxBytes": 50 * MIB,
            "SessionEpoch": -1, "Topics": [{"Topic": topic.name, "Partitions": wanted}]}


@contextlib.contextmanager
def slow_readers(cluster: SlowCluster, topic: Topic) -> Iterator[None]:
    """They fetch the start of all partitions with default sizes, each in another order."""
    def read(first: int) -> None:
        frame = request("Fetch", 11, **fetch_of(topic, range(first, first + topic.partitions)))
        left = 0
        with connect(cluster) as broker:
            while not has_ended.wait(GLANCE_S):
                if left == 0:
                    broker.socket.sendall(frame)
                    left = int.from_bytes(broker.receive(4), "big")
                    largest[first] = max(largest[first], left)
                left -= len(broker.receive(min(left, int(READ_RATE * GLANCE_S))))

    has_ended, largest = threading.Event(), [0] * READERS
    with ThreadPoolExecutor(READERS) as pool:
        readers = pool.map(read, range(READERS))
        try:
            yield
            if IS_SMALL:
                poll(lambda: min(largest) > MIB / 2, "records for each reader")
        finally:
            has_ended.set()
        list(readers)  # raises what they have raised
        assert min(largest) > MIB / 2, "a reader has got no records"


def remote_readers(node: SlowCluster) -> Figures:
    node.add(TIERED)
    for _ in range(24):
        node.write_to_each(TIERED, 200_000)
    node.configure(TIERED, "remote.storage.enable", "true")  # only now, for whole segments
    poll(lambda: all(int(segment.stem) > 0 for segment in node.segments(TIERED, 1)), "the uploads")
    with connect(node) as broker:  # as if an earlier reader had filled the cache
        for p in range(TIERED.partitions):
            poll(lambda: broker.call("Fetch", 11, **fetch_of(TIERED, range(p, p + 1)))
                 ["Responses"][0]["Partitions"][0]["Records"], "a download")
    Path(f"/proc/{node.nodes[0].pid}/clear_refs").write_text("5")  # resets the peak
    with slow_readers(node, TIERED):
        time.sleep(sized(0, 5 * LOAD_S))  # more than a response takes
    return {"peak_MiB": memory_mib(node, "VmHWM")}


def connect(cluster: SlowCluster, broker: int = 1) -> Connection:
    return Connection("127.0.0.1", cluster.port_base + broker, DEADLINE_S)


def coordinator(cluster: SlowCluster, key: str, key_type: int) -> Connection:
    with connect(cluster) as any_broker:
        def find() -> int:
            return int(any_broker.call("FindCoordinator", 3, Key=key, KeyType=key_type)["NodeId"])
        poll(lambda: find() > 0, "a coordinator", GLANCE_S)
        return connect(cluster, find())


def commit_in_transactions(cluster: SlowCluster) -> None:
    def is_initialized() -> bool:
        response = txns.call("InitProducerId", 2, TransactionalId=group, TransactionTimeoutMs=60000)
        ids.update(TransactionalId=group, ProducerId=response["ProducerId"],
                   ProducerEpoch=response["ProducerEpoch"])
        return not response["ErrorCode"]

    cluster.add(COMMITTED)
    ids: dict[str, object] = {}
    topics = [{"Name": COMMITTED.name, "Partitions": [
        {"PartitionIndex": p, "CommittedOffset": 1} for p in range(COMMITTED.partitions)]}]
    for group in GROUPS:
        with coordinator(cluster, group, 0) as offsets, coordinator(cluster, group, 1) as txns:
            poll(is_initialized, "a producer id", GLANCE_S)
            poll(lambda: committed(offsets, group) is not None, "the group's load", GLANCE_S)
            assert not txns.call("AddOffsetsToTxn", 2, GroupId=group, **ids)["ErrorCode"]
            frame = request("TxnOffsetCommit", 2, GroupId=group, Topics=topics, **ids)
            offsets.socket.sendall(frame * COMMITS)
            for _ in range(COMMITS):
                assert offsets.receive(int.from_bytes(offsets.receive(4), "big"))[-2:] == bytes(2)
            assert not txns.call("EndTxn", 2, Committed=True, **ids)["ErrorCode"]
            poll(lambda: committed(offsets, group) == 1, "the marker", GLANCE_S / 10)


def committed(broker: Connection, group: str) -> int | None:
    response = broker.call("OffsetFetch", 5, GroupId=group,
                           Topics=[{"Name": COMMITTED.name, "PartitionIndexes": [0]}])
    if response["ErrorCode"]:
        return None
    return int(response["Topics"][0]["Partitions"][0]["CommittedOffset"])


def await_groups(cluster: SlowCluster) -> None:
    with connect(cluster) as broker:
        for group in GROUPS:
            poll(lambda: committed(broker, group) == 1, f"the offsets of {group}", GLANCE_S)


def load_commits(node: SlowCluster) -> Figures:
    commit_in_transactions(node)
    [broker] = node.nodes
    broker.stop()
    node.launch(broker)
    broker.wait_for_line("server: listening")
    began = time.monotonic()
    await_groups(node)
    return {"peak_MiB": memory_mib(node, "VmHWM"), "s": time.monotonic() - began,
            "cpu_s": node.cpu_s("broker")}


@contextlib.contextmanager
def blocked_producers(cluster: SlowCluster) -> Iterator[None]:
    cluster.set_fault("write_kb_per_s", 10_000)
    words = "produce", cluster.address, LARGE.name, 1, 10**6, 1024, DEADLINE_S, PRODUCERS
    with subprocess.Popen([PUMP, *map(str, words), "--in-flight", "5"]) as pump:
        try:
            poll(lambda: memory_mib(cluster, "VmRSS") > sized(32, 500), "a full request pool")
            yield
            assert pump.poll() is None, "the producers have ended"
        finally:
            pump.kill()
            cluster.set_fault("write_kb_per_s", 0)


class FailingPair(Pair):
    def __init__(self, programs: str, name: str) -> None:
        super().__init__(programs, name)
        self.settings |= {"offsets.topic.replication.factor": 2, "min.insync.replicas": 1}


def overload(pair: SlowCluster) -> Figures:
    commit_in_transactions(pair)
    pair.add(LARGE)
    pair.add(WAITED)
    pair.fill(WAITED, sized(6000, 50_000))
    pair.measured = [WAITED]
    with slow_readers(pair, WAITED), blocked_producers(pair):
        pair.nodes[1].kill()
        os.remove(pair.nodes[1].path + ".pid")
        time.sleep(sized(0, 2 * LOAD_S))
        queues = socket_queues(pair)
    await_groups(pair)
    poll(lambda: socket_queues(pair)["unread_MiB"] == 0, "the end of the overload")
    with pair.window() as figures:
        time.sleep(RETURN_S)
    return {"peak_MiB": memory_mib(pair, "VmHWM"), "later_MiB": memory_mib(pair, "VmRSS"),
            **queues, **figures}


def flood(node: SlowCluster, topic: Topic, records: bytes, producers: int, each: int) -> Figures:
    """Every producer sends `each` requests without waiting. Returns when all are acknowledged."""
    node.add(topic)
    streams = [memoryview(each * request("Produce", 7, 1, Acks=1, TimeoutMs=HOUR_MS, TopicData=[
        {"Name": topic.name, "PartitionData": [{"Index": p, "Records": records}]}]))
        for p in range(topic.partitions)]
    with contextlib.ExitStack() as undo, selectors.DefaultSelector() as unsent:
        clients = [undo.enter_context(connect(node)) for _ in range(producers)]
        for n, client in enumerate(clients):
            client.socket.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 64 << 10)
            unsent.register(client.socket, selectors.EVENT_WRITE, [streams[n % len(streams)]])
        while unsent.get_map():
            assert (ready := unsent.select(DEADLINE_S)), "the broker reads no more"
            for key, _ in ready:
                key.data[0] = key.data[0][os.write(key.fd, key.data[0]):]
                if not key.data[0]:
                    unsent.unregister(key.fd)
        for client in each * clients:
            assert not errors(client.answer("Produce", 7, 1))
    return {"peak_MiB": memory_mib(node, "VmHWM"), "cpu_s": node.cpu_s("broker")}


def waiting_producers(node: SlowCluster) -> Figures:
    node.set_fault("write_kb_per_s", 100_000)
    records = batch([int(time.time() * 1000)], value=bytes(10**6))
    return flood(node, LARGE, bytes(records), WAITING, 2)


def recompressed_producers(node: SlowCluster) -> Figures:
    node.set_fault("write_kb_per_s", 10_000)
    return flood(node, UNCOMPRESSED, log_batch(), RECOMPRESSED, 5)


# ---- what the limits cost ----

def pump_large(node: SlowCluster, *words: object) -> Figures:
    before = node.cpu_s()
    done = json.loads(subprocess.check_output([PUMP, *map(str, words)], timeout=DEADLINE_S))
    return {"MB/s": done["MB/s"], "s/GB": (node.cpu_s() - before) * 1e9 / done["bytes"]}


def fetch_large(node: SlowCluster, address: str, *options: str) -> Figures:
    with node.temporary(LARGE) as topic:
        node.fill(topic, 12_000)
        return pump_large(node, "fetch", address, topic.name, 1, 10 * MIB, LOAD_S, 1, *options)


def distant_read(node: SlowCluster) -> Figures:
    return fetch_large(node, f"{mirror.THERE}:{node.replication_port(1)}",
                       "--tls", f"{node.secured()}/ca.pem")


def idempotent_cpu_s(node: SlowCluster, topic: Topic, count: int, size: int) -> float:
    """librdkafka sends `count` batches of one record."""
    producer = Producer({"bootstrap.servers": node.bootstrap, "enable.idempotence": True,
                         "batch.num.messages": 1, "queue.buffering.max.messages": count})
    with node.temporary(topic) as topic:
        before, value = node.cpu_s(), bytes(size)
        for n in range(count):
            producer.produce(topic.name, value, partition=n % topic.partitions)
        assert producer.flush(DEADLINE_S) == 0
        return float(node.cpu_s() - before)


def batches(node: SlowCluster) -> Figures:
    with node.temporary(WAITED) as topic:
        small = produce(node, topic.name, DEADLINE_S, "--total", sized(3000, 300_000))
    with node.temporary(LARGE) as topic:
        large = pump_large(node, "produce", node.address, topic.name, 1, 10**6, 1024,
                           sized(1, 2), 1)
        many = pump_large(node, "produce", node.address, topic.name, 1, 10**6, 1024, 1, 100)
    count, large_count = sized((500, 10), (50_000, 1000))
    return {"small_us": small["cpu_us"], "produce_s/GB": large["s/GB"], "many_s/GB": many["s/GB"],
            "idempotent_us": idempotent_cpu_s(node, WAITED, count, 1024) * 1e6 / count,
            "idempotent_s/GB": idempotent_cpu_s(node, LARGE, large_count, 900_000) * 1e9
            / (large_count * 900_000),
            "fetch_s/GB": fetch_large(node, node.address)["s/GB"]}


# A process has one peak, so each of these runs once.
PEAKS = {"remote-readers": (TieredSingle, remote_readers), "commits": (Single, load_commits),
         "overload": (FailingPair, overload), "waiting": (SmallBuffers, waiting_producers),
         "recompressed": (SmallPool, recompressed_producers)}
