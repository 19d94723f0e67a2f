#!/usr/bin/python3
"""A mirror of craft beside MirrorMaker 2: how fast each copies a backlog, and with how much CPU.

  few      8 partitions
  tls      8 partitions, and TLS to the source
  distant  8 partitions, and a round trip of 30 ms to the source
  many     3,000 partitions

The source and both destinations are single nodes of craft. Both copiers are paused while records of
1 KiB are written. Then each catches up alone, timed from its first record until every partition
ends at the source's offset. A warm-up with small records and one whole run come first.

CPU at the destination is the user and system time of its node, plus that of MirrorMaker's JVM
without the JIT compilers, whose time is printed as `jit`. It includes the queries for the offsets.
MirrorMaker is tuned for throughput (MIRRORMAKER in this file); craft has its defaults. The round
trip comes from a process on the same cores that delays each packet, with no loss and an MTU of
64 KiB; tcp_rmem and tcp_wmem allow 32 MiB.

It needs `make V=opt all build/opt/tests/load`. Without Java and Maven Central it is skipped, and so
is `distant` without a network namespace and /dev/net/tun.

With --peer, the mirror of another build takes the place of MirrorMaker, and no Java is needed. At
the small size that is this build.
"""
import argparse
import multiprocessing
import os
import shutil
import struct
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, nullcontext
from dataclasses import dataclass
from pathlib import Path
from statistics import median

from fleet import Figures, thread_cpu_s
from measure import BATCHING, BENCH_DIR, LOAD, ROOT, FullPageCache, machine, process_cpu_s
from warmup import compiler_threads

os.environ.setdefault("CRAFT_BIN", os.path.join(ROOT, "build/opt/bin"))
sys.path += [os.path.join(ROOT, "tests/e2e"), os.path.join(ROOT, "jepsen")]
import late
from certificates import install, install_keystore, issue
from cli_lib import craft
from isolate import must
from lib import BIN, KAFKA_TOOL, SKIPPED, Node, enter_own_network, free_port, scope, wait_for
from recorded import take_frame
from size import sized
from wire import Connection, request

DIR = os.path.join(BENCH_DIR, "mirror")
TOPIC = "backlog"
RECORD_BYTES = 1024
WARM_UP_BYTES, WARM_UP_TIMES = 16, 4  # many small records warm a JVM with little disk
SAMPLE_MIN_S, SAMPLE_MAX_S = 0.02, 0.3
TIMEOUT_S = 300
ROUND_TRIP_S = 0.03
HERE, THERE = "192.0.2.1", "192.0.2.2"  # inside our own network namespace
SOCKET_BYTES = 32 << 20
RELEASE = "4.1.0"
JVM = {"KAFKA_RELEASE": RELEASE, "KAFKA_ARTIFACT": "connect-mirror",
       "KAFKA_JVM_PERFORMANCE_OPTS": "-Xms1g -Xmx1g -XX:-UseSerialGC -XX:+UseParallelGC "
       "-XX:+AlwaysPreTouch -XX:TieredStopAtLevel=4 -XX:-UseDynamicNumberOfCompilerThreads"}
MIRRORMAKER = {
    "clusters": "far, near", "far->near.enabled": "true", "far->near.topics": TOPIC,
    "replication.policy.class": "org.apache.kafka.connect.mirror.IdentityReplicationPolicy",
    "plugin.discovery": "service_load", "heartbeats.topic.replication.factor": 1,
    **{f"{kind}.storage.replication.factor": 1 for kind in ("config", "offset", "status")},
    **{f"{job}.enabled": "false" for job in (
        "emit.heartbeats", "emit.checkpoints", "emit.offset-syncs", "sync.topic.acls",
        "sync.topic.configs", "refresh.groups")},
    "far.consumer.max.poll.records": 5000,
    "far.consumer.fetch.max.bytes": 16 << 20, "far.consumer.max.partition.fetch.bytes": 8 << 20,
    "far.consumer.receive.buffer.bytes": -1, "near.producer.send.buffer.bytes": -1,
    "near.producer.batch.size": 256 << 10, "near.producer.linger.ms": 10,
    "near.producer.buffer.memory": 64 << 20, "near.producer.max.request.size": 4 << 20,
    "near.producer.enable.idempotence": "true",
    "near.producer.max.in.flight.requests.per.connection": 5,
    # It is stopped by a signal while a backlog is written.
    "near.session.timeout.ms": TIMEOUT_S * 1000, "near.rebalance.timeout.ms": TIMEOUT_S * 1000,
    "far.consumer.request.timeout.ms": TIMEOUT_S * 1000}


@dataclass
class Row:
    title: str
    partitions: int
    tasks: int  # of MirrorMaker
    is_distant: bool = False
    protocol: str = "PLAINTEXT"


ROWS = {"few": Row("8 partitions", 8, 2),
        "tls": Row("8 partitions, TLS", 8, 2, protocol="SSL"),
        "distant": Row("8 partitions, round trip of 30 ms", 8, 4, True),
        "many": Row("3,000 partitions", sized(30, 3000), 2)}  # last: its removal slows ext4


def jit_s(node: Node) -> float:
    return sum(map(thread_cpu_s, compiler_threads([node.pid]))) if node.kafka else 0


def cpu_s(node: Node) -> float:
    """Without the compilers of a JVM, which would come to rest in a longer run."""
    return process_cpu_s(node.pid) - jit_s(node)


def can_delay() -> bool:
    return "CRAFT_OWN_NETWORK" in os.environ and os.access(late.TUN, os.W_OK)


@contextmanager
def long_link(socket_bytes: int = SOCKET_BYTES) -> Iterator[None]:
    """A packet to THERE comes back after half a round trip with its addresses swapped, which keeps
    its checksums. So THERE is HERE, far away. Not every kernel has netem."""
    device = late.open_tun()
    must("ip", "link", "set", late.DEVICE, "mtu", "65535", "txqueuelen", str(late.QUEUE_MAX))
    must("ip", "address", "add", HERE, "peer", THERE, "dev", late.DEVICE)
    for name in "tcp_rmem", "tcp_wmem":
        Path("/proc/sys/net/ipv4", name).write_text(f"4096 131072 {socket_bytes}")

    def reflect(packet: bytes) -> None:
        os.writev(device, [packet[:12], packet[16:20], packet[12:16], memoryview(packet)[20:]])
    carrier = multiprocessing.get_context("fork").Process(
        target=late.carry, args=(device, reflect, lambda: ROUND_TRIP_S / 2), daemon=True)
    carrier.start()
    try:
        yield
    finally:
        carrier.kill()
        carrier.join()
        os.close(device)


class Site(Node):
    """A running cluster of one node. Other sites reach it at `outside`, with `client_settings`."""

    def __init__(self, path: str, row: Row, programs: str = BIN) -> None:
        self.port, controller, outside = free_port(), free_port(), free_port()
        bound, advertised = (HERE, THERE) if row.is_distant else ("127.0.0.1", "127.0.0.1")
        inside = f"PLAINTEXT://127.0.0.1:{self.port}"
        self.outside = f"{advertised}:{outside}"
        self.client_settings, keys = {"security.protocol": row.protocol}, {}
        if row.protocol == "SSL":
            os.mkdir(folder := path + "-keys")
            store = install_keystore(folder, "node", issue(folder, "node", 365))
            keys = {"ssl.keystore.type": "PEM", "ssl.keystore.location": store}
            self.client_settings |= {"ssl.truststore.type": "PEM",
                                     "ssl.truststore.location": f"{folder}/node.crt"}
        super().__init__(path, {
            "node.id": 1, "process.roles": "broker,controller", **keys,
            "listeners": f"{inside},CONTROLLER://127.0.0.1:{controller},OUT://{bound}:{outside}",
            "advertised.listeners": f"{inside},OUT://{self.outside}",
            "listener.security.protocol.map":
                f"PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,OUT:{row.protocol}",
            "controller.listener.names": "CONTROLLER",
            "controller.quorum.voters": f"1@127.0.0.1:{controller}",
            "offsets.topic.replication.factor": 1, "offsets.topic.num.partitions": 1,
            "group.initial.rebalance.delay.ms": 0})
        self.command = [f"{programs}/craft-broker", "--config", self.properties]
        self.cluster_id = self.name.ljust(22, "A")
        self.partitions = row.partitions
        self.query = request("ListOffsets", 1, ReplicaId=-1, Topics=[{"Name": TOPIC, "Partitions": [
            {"PartitionIndex": index, "Timestamp": -1} for index in range(row.partitions)]}])
        self.format()
        self.start()
        self.connection = wait_for(lambda: Connection("127.0.0.1", self.port), TIMEOUT_S, path)

    def craft(self, *words: str) -> None:
        craft(*words, "--bootstrap-server", self.address, "--timeout", "60")

    def ends(self) -> dict[int, int]:
        """The high watermarks. The general decoder would take too much of the measured cores."""
        self.connection.socket.sendall(self.query)
        row = struct.Struct(">i10xq")
        response = take_frame(self.connection.socket)
        return {p: end for p, end in row.iter_unpack(response[-row.size * self.partitions:])}

    def write_backlog(self, count: int, size: int) -> None:
        subprocess.run([LOAD, "produce", self.address, TOPIC, str(count), str(size), *BATCHING,
                        "enable.idempotence=true", "sticky.partitioning.linger.ms=0",
                        f"linger.ms={sized(5, 500)}", "queue.buffering.max.kbytes=262144"],
                       check=True, stdout=subprocess.DEVNULL, timeout=TIMEOUT_S)


@dataclass
class Copier:
    name: str
    destination: Site
    counted: list[Node]
    pause: Callable[[], None]
    resume: Callable[[], None]

    def catch_up(self, source: Site) -> Figures:
        """Measures from the last sample without a new record, until each partition ends where the
        source's does."""
        def used() -> Figures:
            return {"cpu": sum(map(cpu_s, self.counted)), "source": cpu_s(source),
                    "main_loop": thread_cpu_s(self.destination.pid),
                    "jit": sum(map(jit_s, self.counted))}
        os.sync()
        goal, first, before = source.ends(), self.destination.ends(), used()
        count = sum(goal.values()) - sum(first.values())
        began = time.monotonic()
        deadline = began + TIMEOUT_S
        self.resume()
        while (ends := self.destination.ends()) != goal:
            now, copied = time.monotonic(), sum(ends.values()) - sum(first.values())
            assert now < deadline and all(node.runs() for node in self.counted), \
                f"{self.name} has copied {copied} of {count}; see {DIR}"
            if not copied:
                began, before = now, used()
            left_s = (now - began) * (count - copied) / max(copied, 1)
            time.sleep(min(max(left_s / 3, SAMPLE_MIN_S), SAMPLE_MAX_S))  # samples cost CPU too
        seconds, after = time.monotonic() - began, used()
        self.pause()
        gb = count * RECORD_BYTES / 1e9
        return {"MB/s": gb * 1000 / seconds} | {k: (after[k] - before[k]) / gb for k in after}


def start_mirror(source: Site, site: Site) -> Copier:
    config = install(site.path + "-source.properties",
                     *(f"{key}={value}\n" for key, value in source.client_settings.items()))
    site.craft("mirror", "create", "bench", "--source", source.outside, "--topics", TOPIC,
               "--source-config", config)
    return Copier(site.name, site, [site], lambda: site.craft("mirror", "pause", "bench"),
                  lambda: site.craft("mirror", "resume", "bench"))


def start_mirrormaker(source: Site, site: Site, tasks: int) -> Copier:
    site.craft("topic", "create", TOPIC, "--partitions", str(site.partitions))
    worker = Node(site.path + "-worker", {
        **MIRRORMAKER, "tasks.max": tasks, "far.bootstrap.servers": source.outside,
        **{f"far.{key}": value for key, value in source.client_settings.items()},
        "near.bootstrap.servers": site.address}, kafka=RELEASE, env=os.environ | JVM)
    worker.command = [KAFKA_TOOL, "--class", "org.apache.kafka.connect.mirror.MirrorMaker",
                      worker.properties]
    worker.start()
    return Copier("MirrorMaker", site, [site, worker], worker.pause, worker.resume)


def measure(name: str, records: int, runs: int, peer: str | None) -> list[Figures]:
    """The medians of craft, and of MirrorMaker or the programs in `peer`."""
    row, began = ROWS[name], time.monotonic()
    os.makedirs(f"{DIR}/{name}")
    with long_link() if row.is_distant else nullcontext(), scope():
        source, ours = Site(f"{DIR}/{name}/source", row), Site(f"{DIR}/{name}/craft", row)
        theirs = Site(f"{DIR}/{name}/peer", row, peer or BIN)
        source.craft("topic", "create", TOPIC, "--partitions", str(row.partitions))
        source.write_backlog(records * WARM_UP_TIMES, WARM_UP_BYTES)
        copiers = [start_mirror(source, ours), start_mirror(source, theirs) if peer
                   else start_mirrormaker(source, theirs, row.tasks)]
        goal = source.ends()
        for copier in copiers:
            wait_for(lambda: copier.destination.ends() == goal, TIMEOUT_S,
                     f"the first copy by {copier.name}; see {DIR}")
            copier.pause()
        samples: list[list[Figures]] = [[], []]
        for run in range(runs + 1):
            source.write_backlog(records, RECORD_BYTES)
            for copier, own in zip(copiers, samples):
                own.append(copier.catch_up(source))
                print(f"# {name}, at {time.monotonic() - began:.0f} s, {copier.name}, "
                      f"{f'run {run}' if run else 'warm-up'}:",
                      *(f"{key} {value:.2f}" for key, value in own[-1].items()), flush=True)
        assert ours.ends() == theirs.ends() == source.ends(), "a copy has other ends"
        assert sum(ours.ends().values()) == records * (WARM_UP_TIMES + 1 + runs)
        for node in *copiers[1].counted, ours, source:
            node.kill()  # a clean stop would sync what is about to be removed
    return [{key: median(sample[key] for sample in own[1:]) for key in own[0]} for own in samples]


def show(results: dict[str, list[Figures]], peer: str) -> None:
    print(f"| | craft | {peer} | ratio |\n|---|---:|---:|---:|")
    for name, (ours, theirs) in results.items():
        def line(title: str, key: str, digits: int) -> None:
            # A short run can take less CPU time than one tick of its clock.
            ratio = f"{ours[key] / theirs[key]:.2f} ×" if theirs[key] else ""
            print(f"| {title} | {ours[key]:,.{digits}f} | {theirs[key]:,.{digits}f} | "
                  f"{ratio} |", flush=True)
        line(f"{ROWS[name].title}, MB/s", "MB/s", 0)
        line("– CPU at the destination, s/GB", "cpu", 2)
        line("– of that on its main loop", "main_loop", 2)
        line("– CPU at the source, s/GB", "source", 2)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", nargs="+", choices=ROWS, default=list(ROWS))
    parser.add_argument("--records", type=int, default=sized(5000, 400_000), help="of each backlog")
    parser.add_argument("--runs", type=int, default=sized(1, 3))
    parser.add_argument("--fill-gib", type=float, help="of the page cache; default: all memory")
    parser.add_argument("--peer", default=sized(BIN, None), help="the programs of another build")
    options = parser.parse_args()
    if not options.peer:
        fetch = subprocess.run([KAFKA_TOOL, "--fetch"], env=os.environ | JVM)
        if fetch.returncode == SKIPPED:
            print("SKIPPED MirrorMaker")
            return
        fetch.check_returncode()
    enter_own_network()
    print(f"# {machine()}")
    results = {}
    with FullPageCache(options.fill_gib) as page_cache:
        for name in options.only:
            if ROWS[name].is_distant and not can_delay():
                print(f"SKIPPED {name}: it needs a network namespace and {late.TUN}")
                continue
            shutil.rmtree(DIR, ignore_errors=True)
            page_cache.refill()
            results[name] = measure(name, options.records, options.runs, options.peer)
    show(results, "peer" if options.peer else f"MirrorMaker {RELEASE}")
    shutil.rmtree(DIR, ignore_errors=True)


if __name__ == "__main__":
    main()
