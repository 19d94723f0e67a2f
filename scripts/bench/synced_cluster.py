"""The clusters of synced.py: each broker has ext4 on a modelled device of its own."""
import contextlib
import fcntl
import hashlib
import os
import shutil
import struct
import tempfile
import time
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

import measure
from fleet import Client, Figures, pump_consume, pump_fleet
from peer import COMMON, FACTORS, java_command
from stalls_cluster import DEADLINE_S, SlowCluster, Topic, poll

import isolate
from lib import Node, scrape
from size import sized
from wire import Connection

MODEL_DISK = os.path.join(os.path.dirname(measure.PUMP), "model_disk")
KAFKA_RELEASE = "4.4.0"
JARS = os.path.expanduser(f"~/.cache/craft-kafka/{KAFKA_RELEASE}/jars")
DISK_BYTES = 32 << 30
LOOP_CTL_GET_FREE, LOOP_CONFIGURE = 0x4C82, 0x4C0A
LO_FLAGS_AUTOCLEAR, LO_FLAGS_DIRECT_IO = 4, 16
SYNCED = {"flush.messages": "1"}
UNSYNCED = {"flush.messages": str(2**63 - 1)}
WAIT_S = 900  # the last release needs minutes for some starts
GLANCE_S = 0.05


class Model(NamedTuple):
    """The first fields of `struct model` in tests/bench/model_disk.c."""

    latency_us: int
    operations_per_s: int
    mb_per_s: int
    has_one_head: bool = False


UNLIMITED = Model(0, 0, 0)
CLOUD = Model(1000, 3000, 125)
SPINNING = Model(8000, 250, 150, has_one_head=True)


class Disk:
    """It begins without limits."""

    def __init__(self, path: str, undo: contextlib.ExitStack) -> None:
        self.path, self.undo, self.device = path, undo, ""
        os.mkdir(path)
        Path(path + ".image").touch()
        self.model = undo.enter_context(open(path + ".model", "w+b", buffering=0))
        self.model.truncate(4096)
        undo.enter_context(Client(MODEL_DISK, path + ".image", path + ".model", DISK_BYTES))
        undo.callback(isolate.must, "umount", "--lazy", "--no-canonicalize", path + ".image")

    def attach(self) -> None:
        """The kernel frees the loop device with its last user; losetup cannot ask for that."""
        with open(self.path + ".image", "r+b") as image, open("/dev/loop-control") as control:
            config = struct.pack("II52xI240x", image.fileno(), 4096,
                                 LO_FLAGS_AUTOCLEAR | LO_FLAGS_DIRECT_IO)
            self.device = f"/dev/loop{fcntl.ioctl(control, LOOP_CTL_GET_FREE)}"
            fcntl.ioctl(self.undo.enter_context(open(self.device, "r+b")), LOOP_CONFIGURE, config)
        isolate.must("mkfs.ext4", "-q", "-E", "nodiscard,assume_storage_prezeroed=1", self.device)
        isolate.must("mount", self.device, self.path)
        self.undo.callback(isolate.must, "umount", self.path)
        self.undo.callback(self.set, UNLIMITED)

    def remount(self) -> None:
        """Nothing of it is in the page cache afterwards."""
        isolate.must("umount", self.path)
        isolate.must("blockdev", "--flushbufs", self.device)
        isolate.must("mount", self.device, self.path)

    def set(self, model: Model) -> None:
        os.pwrite(self.model.fileno(), struct.pack("4q", *model), 0)

    def counters(self) -> tuple[int, ...]:
        """The operations and the bytes that it has written."""
        return struct.unpack("2q", os.pread(self.model.fileno(), 16, 32))


class OwnDisk(Disk):
    """A directory on this machine's disk, which all brokers share. No model applies to it."""

    def __init__(self, path: str, undo: contextlib.ExitStack) -> None:
        os.makedirs(measure.BENCH_DIR, exist_ok=True)
        self.path = undo.enter_context(tempfile.TemporaryDirectory(dir=measure.BENCH_DIR))
        os.symlink(self.path, path)

    def attach(self) -> None:
        pass

    def set(self, model: Model) -> None:
        pass

    def counters(self) -> tuple[int, ...]:
        device = os.stat(self.path).st_dev
        stat = Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat").read_text()
        return int(stat.split()[4]), int(stat.split()[6]) * 512


class ModelCluster(SlowCluster):
    """The controller's files are in memory."""

    disk_kind = "cloud"  # --disk: what rows get that ask for CLOUD
    warm_up = 1  # a factor for the records that a row sends before it measures

    def __init__(self, programs: str, name: str, settings: dict[str, object], verifies: bool,
                 size: int = 3) -> None:
        super().__init__(programs, name, size)
        self.layout, self.environment, self.verifies = [], {}, verifies
        self.controller = self.node("controller", 1)
        self.nodes = [self.node("broker", n) for n in self.numbers]
        self.settings = {"craft.http.listener": "127.0.0.1:0", "craft.metrics.partitions": "false",
                         "log.flush.interval.messages": 1,
                         **sized({"craft.journal.bytes": 1 << 20}, {}), **settings}
        self.values = [] if verifies else ["--zeroes"]  # which take little of a device's memory
        self.disks: list[Disk] = []
        self.undo = contextlib.ExitStack()
        self.acknowledged: Counter[tuple[str, int]] = Counter()  # by topic and its partitions

    def __enter__(self) -> "ModelCluster":
        with contextlib.ExitStack() as undo:
            self.format()
            undo.callback(shutil.rmtree, self.dir)
            # All before the first mount, which a later model_disk would keep in its namespace.
            kind = OwnDisk if self.disk_kind == "own" else Disk
            self.disks = [kind(f"{self.dir}/disk-{n}", undo) for n in self.numbers]
            for n, node, disk in zip(self.numbers, self.nodes, self.disks):
                disk.attach()
                shutil.move(node.path, self.log_dirs(n)[0])
                settings = self.settings | {"log.dirs": self.log_dirs(n)[0]}
                with open(node.properties, "a") as file:
                    file.writelines(f"{key}={value}\n" for key, value in settings.items())
            with open(self.controller.properties, "a") as file:
                file.write("craft.http.listener=127.0.0.1:0\n")
            for node in self.controller, *self.nodes:
                undo.callback(node.kill)
                self.launch(node)
            self.wait_whole()
            self.undo = undo.pop_all()
        return self

    def __exit__(self, *failure: object) -> None:
        if failure[0] is not None:
            print(f"# the nodes' logs are in {self.keep_logs()}", flush=True)
        self.undo.close()

    def format(self) -> None:
        self.fresh()
        self.stop()

    def log_dirs(self, broker: int) -> list[str]:
        return [f"{self.dir}/disk-{broker}/data"]

    def limit(self, model: Model) -> None:
        """Writes all dirty pages back first."""
        for disk in self.disks:
            disk.set(UNLIMITED)
            isolate.must("sync", "--file-system", disk.path)
            disk.set(SPINNING if (model, self.disk_kind) == (CLOUD, "spinning") else model)

    def checkpoints(self) -> float:
        """Of the broker that has completed the fewest."""
        return min(s.value("craft_journal_checkpoints_total") or 0 for s in self.scrapes())

    def isr_shrinks(self) -> float:
        """Also those by fencing."""
        return scrape(self.controller).value("craft_controller_isr_shrinks_total") or 0

    def under_replicated(self, *brokers: int) -> float:
        """The partitions that those brokers lead."""
        name = "kafka_server_replicamanager_underreplicatedpartitions"
        return sum(scrape(self.nodes[n - 1]).value(name) or 0 for n in brokers)

    def seconds_until_in_sync(self, began: float) -> float:
        while self.under_replicated(1, 2):
            if time.monotonic() - began > WAIT_S:
                raise TimeoutError(f"broker 3 is not in sync after {WAIT_S} s")
            time.sleep(GLANCE_S)
        return time.monotonic() - began

    # ---- writes, which are counted for verify() ----

    def count(self, topic: Topic, records: float) -> None:
        self.acknowledged[topic.name, topic.partitions] += int(records)

    def write(self, topic: Topic, *options: object, seconds: float = WAIT_S) -> Figures:
        done = pump_fleet(self, topic.name, seconds, *self.values, *options)
        self.count(topic, done["records"])
        return done

    def write_to_each(self, topic: Topic, record_bytes: int = 1024, records: int = 1) -> None:
        self.write(topic, "--connections", 1, "--in-flight", 1, "--records", records,
                   "--batches", topic.partitions // self.size, "--record-bytes", record_bytes,
                   "--total", topic.partitions * records)

    def prepare(self, topic: Topic) -> None:
        """The second write is journaled."""
        self.add(topic)
        self.write_to_each(topic)
        self.write_to_each(topic)

    @contextlib.contextmanager
    def writing(self, topic: Topic, *options: object) -> Iterator[Figures]:
        """`pump fleet` runs beside the block. Its figures are added at the end. It fails at the
        first error of a write."""
        figures: Figures = {}
        with Client(measure.PUMP, "fleet", self.address, topic.name, WAIT_S * 1000,
                    "--until-input", *self.values, *options) as producer:
            yield figures
            figures |= producer.request("stop", DEADLINE_S)
        self.count(topic, figures["records"])

    def stored_records(self, topic: Topic) -> int:
        wanted = [{"PartitionIndex": p, "Timestamp": -1} for p in range(topic.partitions)]
        total = 0
        for n in self.numbers:
            with Connection("127.0.0.1", self.port_base + n) as broker:
                [found] = broker.call("ListOffsets", 1, ReplicaId=-1,
                                      Topics=[{"Name": topic.name, "Partitions": wanted}])["Topics"]
            total += sum(p["Offset"] for p in found["Partitions"] if not p["ErrorCode"])
        return total

    def verify(self) -> Figures:
        """After a remount all replicas have the same bytes, and a consumer gets every record."""
        def digest(topic: Topic, partition: int, broker: int) -> bytes:
            total = hashlib.sha1()
            for segment in sorted(Path(self.log_of(topic, partition, broker) or "").glob("*.log")):
                total.update(segment.read_bytes())
            return total.digest()

        self.limit(UNLIMITED)
        written = [(Topic(*key), records) for key, records in self.acknowledged.items()]
        for node in self.nodes:
            node.stop()
        for disk in self.disks:
            disk.remount()
        for topic, _ in written:
            for p in range(topic.partitions):
                assert len({digest(topic, p, n) for n in self.numbers}) == 1, \
                    f"the replicas of {topic.name}-{p} differ"
        for node in self.nodes:
            self.launch(node)
        poll(self.whole, "all replicas in sync")
        verified = 0
        for topic, acknowledged in written:
            with pump_consume(self, topic.name, "--rate", 10**9, "--verify", 1) as consumer:
                records = max(acknowledged, self.stored_records(topic))  # also those of acks=0
                assert consumer.request(records)["records"] >= records
            verified += records
        return {"verified_records": verified}


class KafkaModelCluster(ModelCluster):
    """Apache Kafka at its defaults, so it syncs no topic."""

    warm_up = 5

    def node(self, role: str, number: int) -> Node:
        path = f"{self.dir}/{role}-{number}"
        return Node(path, kafka=KAFKA_RELEASE, command=java_command(JARS, f"{path}.properties"))

    def format(self) -> None:
        del self.settings["log.flush.interval.messages"]
        os.makedirs(self.dir)
        quorum = f"127.0.0.1:{self.port_base + 1001}"
        own = [("controller", 3001, f"CONTROLLER://{quorum}")] + [
            ("broker", n, f"PLAINTEXT://127.0.0.1:{self.port_base + n}") for n in self.numbers]
        for node, (role, number, listener) in zip([self.controller, *self.nodes], own):
            node.settings = {**COMMON, **dict.fromkeys(FACTORS, self.size), "log.dirs": node.path,
                             "process.roles": role, "node.id": number, "listeners": listener,
                             "controller.quorum.voters": f"3001@{quorum}"}
            node.format()
            node.settings = {}  # the file has them, and gets more

    def launch(self, node: Node) -> None:
        node.launch()
        Path(f"{node.path}.pid").write_text(f"{node.pid}\n")

    def add(self, topic: Topic) -> None:
        super().add(topic._replace(config={key: value for key, value in topic.config.items()
                                           if key not in SYNCED}))
