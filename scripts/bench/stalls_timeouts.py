"""The parts of stalls.py in which requests wait for a slow disk until their clients give up."""
import contextlib
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from confluent_kafka import KafkaError, Producer

from stalls_clients import Single, connect
from stalls_cluster import DEADLINE_S, GLANCE_S, SlowCluster, Topic, poll

from fleet import Figures
from lib import Node
from nemesis import preload
from rows import Row
from size import sized

CLIENTS = sized(3, 40)
RECORD = bytes(950_000)
TIMED = Topic("timed", CLIENTS, 1)
DISK_KB_PER_S = 3000
BACKLOG = sized(1, 7)  # records of each producer
LOAD_S = 300
STALL_S = sized(2, 25)
AUTO_CREATED = sized(20, 2000)
METADATA_SYNC_MS = sized(30, 300)
ROWS = [
    Row(f"{CLIENTS} producers that time out on a slow disk"),
    Row("written bytes that are acknowledged, %", "timeouts", "acknowledged_%"),
    Row(f"the backlog after at most {LOAD_S} s, records", "timeouts", "backlog"),
    Row("– seconds", "timeouts", "s"),
    Row(f"writes that fail in one stall of {STALL_S} s", "one-stall", "failed"),
    Row("– the longest write, s", "one-stall", "longest_s"),
    Row(f"{CLIENTS} admin clients beside {AUTO_CREATED:,} auto-creations"),
    Row("false TOPIC_ALREADY_EXISTS", "admins", "already_exists"),
    Row("other failures", "admins", "failed"),
    Row("the longest call, s", "admins", "longest_s"),
    Row(f"topics that are missing after at most {DEADLINE_S} s", "admins", "missing"),
    Row("– seconds", "admins", "s"),
]


class SlowController(Single):
    """Faults apply to the controller only."""

    def node(self, role: str, number: int) -> Node:
        shared = self.environment
        if role == "broker":
            Path(faults := f"{self.dir}-broker.faults").write_bytes(bytes(preload.SIZE))
            self.environment = shared | {"JEPSEN_FAULTS": faults}
        node = super().node(role, number)
        self.environment = shared
        return node


class Producers:
    """librdkafka with the timeouts and the pipelining of Java. Each has its own partition."""

    def __init__(self, node: SlowCluster, topic: Topic, retries: int) -> None:
        self.topic = topic
        self.acknowledged = self.failed = 0
        self.longest_s = 0.0
        self.clients = [Producer({
            "bootstrap.servers": node.address, "acks": 1, "retries": retries, "max.in.flight": 5,
            "socket.timeout.ms": 30_000, "message.timeout.ms": 0, "log_level": 0,
            "error_cb": lambda _: None}) for _ in range(CLIENTS)]
        for client in self.clients:
            client.list_topics(topic.name, DEADLINE_S)

    def send(self, number: int) -> None:
        def on_delivery(error: KafkaError | None, _: object) -> None:
            self.acknowledged += error is None
            self.failed += error is not None
            self.longest_s = max(self.longest_s, time.monotonic() - began)

        began, at = time.monotonic(), number % CLIENTS
        self.clients[at].produce(self.topic.name, RECORD, partition=at, on_delivery=on_delivery)

    def finished(self) -> int:
        for client in self.clients:
            client.poll(0)
        return self.acknowledged + self.failed


@contextlib.contextmanager
def producers_for(node: SlowCluster, retries: int) -> Iterator[Producers]:
    topic = node.renamed(TIMED)
    node.add(topic)
    producers = Producers(node, topic, retries)
    try:
        yield producers
    finally:
        for client in producers.clients:
            client.purge()
        producers.clients.clear()
        node.set_fault("write_kb_per_s", 0)


def timeouts(node: SlowCluster) -> Figures:
    with producers_for(node, retries=2**31 - 1) as producers:
        node.set_fault("write_kb_per_s", DISK_KB_PER_S)
        began, sent, seconds, backlog = time.monotonic(), 0, 0.0, 1
        while backlog > 0 and seconds < LOAD_S:
            while sent < BACKLOG * CLIENTS + int(seconds * DISK_KB_PER_S * 500 / len(RECORD)):
                producers.send(sent)
                sent += 1
            time.sleep(GLANCE_S)
            seconds, backlog = time.monotonic() - began, sent - producers.finished()
        assert producers.failed == 0, "a record was given up"
        share = producers.acknowledged * len(RECORD) / node.size_on(producers.topic, 1)
        return {"acknowledged_%": 100 * share, "backlog": backlog, "s": seconds}


def one_stall(node: SlowCluster) -> Figures:
    """The first write occupies the disk, and the others queue behind it."""
    with producers_for(node, retries=0) as producers:
        node.set_fault("write_kb_per_s", len(RECORD) // 1000 // STALL_S)
        producers.send(0)
        time.sleep(1)
        node.set_fault("write_kb_per_s", 1_000_000)
        for number in range(1, 2 * CLIENTS):
            producers.send(number)
        poll(lambda: producers.finished() == 2 * CLIENTS, "the writes", GLANCE_S)
        assert producers.longest_s > STALL_S - 1, "the disk has not stalled"
        return {"failed": producers.failed, "longest_s": producers.longest_s}


def admins(node: SlowCluster) -> Figures:
    """Each missing topic has a Metadata request of its own, once a second until it exists."""
    def auto_create() -> None:
        def exists(name: str) -> bool:
            return not broker.call("Metadata", 4, Topics=[{"Name": name}],
                                   AllowAutoTopicCreation=True)["Topics"][0]["ErrorCode"]

        def all_exist() -> bool:
            missing[:] = [name for name in missing if not exists(name)]
            return not missing

        with connect(node) as broker:
            poll(all_exist, "the auto-created topics", 1)

    def create(number: int) -> tuple[int, float]:
        time.sleep(1 + number / 4)
        asked = time.monotonic()
        topic = {"Name": f"admin-{number}", "NumPartitions": 1, "ReplicationFactor": 1}
        try:
            with connect(node) as broker:
                response = broker.call("CreateTopics", 4, Topics=[topic], timeoutMs=30_000)
            code = response["Topics"][0]["ErrorCode"]
        except OSError:
            code = KafkaError.NETWORK_EXCEPTION
        return code, time.monotonic() - asked

    missing = [f"auto-{n}" for n in range(AUTO_CREATED)]
    node.delay_syncs(METADATA_SYNC_MS)
    began = time.monotonic()
    with ThreadPoolExecutor(CLIENTS + 1) as pool:
        created = pool.submit(auto_create)
        codes, seconds = zip(*pool.map(create, range(CLIENTS)))
        with contextlib.suppress(TimeoutError):
            created.result()
    already_exists = codes.count(KafkaError.TOPIC_ALREADY_EXISTS)
    return {"already_exists": already_exists, "failed": CLIENTS - codes.count(0) - already_exists,
            "longest_s": max(seconds), "missing": len(missing), "s": time.monotonic() - began}


# Timers and the disk's limit decide these figures, so the builds run at the same time, once.
PARTS = {"timeouts": (Single, timeouts), "one-stall": (Single, one_stall),
         "admins": (SlowController, admins)}
