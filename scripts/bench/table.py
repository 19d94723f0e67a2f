#!/usr/bin/python3
"""Measures the table of docs/reference/benchmarks.md: craft beside Apache Kafka or another build.

    table.py                                    everything, beside Apache Kafka: about 15 minutes
    table.py --short --peer none                the small-batch load on one build
    table.py --short --peer OLD/build/bin       the same on two builds, in turn

Each system is three controllers and three brokers on this machine. Both are up at the same time
and take turns. Medians and ranges are printed as they come, and the table in Markdown at the end,
also after ^C. A part that fails is reported and the others go on; the exit status is then 1.

Parts, for --only:

  idle        resident memory after the start
  fleet       300 partitions, 60 connections with 5 requests in flight; a request is 10 records of
              1 KiB, each for another partition
  floor       CPU time of three bare appends of such a record to one of 300 files
  fleet-sync  fleet with flush.messages=1
  single      one record of 200 B at a time to each broker
  single-sync the same with flush.messages=1
  quiet       500 such records a second
  tail        from producer to consumer: fleet at half of the slower system's rate (or at --rate),
              with three consumers at the end of all logs
  disk        tail while another consumer reads 100 MB/s from the disk
  retention   tail while retention deletes segments
  java        tail with Java's producer and three of its consumer groups
  queue       a share group of 50 consumers accepts a backlog in 3 partitions: records of 100 B in
              batches of 100, 500 to a fetch; queue-one: one record of 1 KiB to a batch and a fetch
  flood1k     batches of 1 MB with records of 1 KiB; flood100: of 100 B; drain100: fetches of 10 MiB
  restart     kill -9 of a broker after fleet at a fixed rate: from its start until it is in sync
  controller  kill -9 of the active controller; leader: of a partition's leader (see bench.py)
  tls         flood1k and drain100 on new clusters with TLS; not on Apache Kafka
  bucket      a consumer reads from the object store, beside a bare download; not on Apache Kafka
  bucket-apart  the same with the store on cores of its own
  bucket-p99  producers' latency with tiers and without
  bucket-slow the requests to read a partition that was copied in small pieces
  grow        a fourth broker gets its share of --grow-gb, with tiers and without; only craft
  xfs         fleet, fleet-sync and tail on new clusters on a loop mount of XFS; needs root
"""
import argparse
import contextlib
import os
import shutil
import signal
import statistics
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from functools import partial
from math import inf

import bucket
import fleet
import fourth_broker
import measure
import workers
from bench import Craft
from fleet import Figures, Load, Run
from measure import BENCH_DIR, LOADS, Cluster, FullPageCache, machine, save, wait_for_rest
from peer import SKIPPED, Kafka
from rows import Results, digits, markdown

SHORT_PARTS = "fleet,floor,fleet-sync"
XFS_BYTES = 40 << 30  # a sparse file


def plain(name: str) -> Load:
    """A load of measure.py, which prepares each run by itself."""
    @contextlib.contextmanager
    def load(cluster: Cluster) -> Iterator[Run]:
        def run(seconds: float) -> Figures:
            measure.PUMP_S = max(round(seconds), 1)
            figures = LOADS[name](cluster)
            if "MB/s" in figures:
                cores = figures["server_cpu_us/msg"] * figures["msg/s"] / 1e6
                figures["cpu_s/GB"] = cores * 1000 / figures["MB/s"]
            return figures

        yield run

    return load


@contextlib.contextmanager
def idle(cluster: Cluster) -> Iterator[Run]:
    yield lambda _: {f"{kind}_MiB": statistics.median(cluster.rss_mib(kind))
                     for kind in ("broker", "controller")}


@contextlib.contextmanager
def floor(cluster: Cluster) -> Iterator[Run]:
    yield lambda seconds: fleet.bare_appends(cluster.dir, seconds)


@contextlib.contextmanager
def xfs_mount(directory: str) -> Iterator[str]:
    def run(*command: str) -> str:
        return subprocess.check_output(command, text=True).strip()

    image, mount = os.path.join(directory, "xfs.image"), os.path.join(directory, "xfs")
    with contextlib.ExitStack() as undo:
        with open(image, "xb") as file:
            undo.callback(os.unlink, image)
            file.truncate(XFS_BYTES)
        run("mkfs.xfs", "-q", image)
        # Without direct I/O every page would be cached, and copied, twice.
        device = run("losetup", "--find", "--show", "--direct-io=on", image)
        undo.callback(run, "losetup", "--detach", device)
        os.mkdir(mount)
        undo.callback(os.rmdir, mount)
        run("mount", device, mount)
        undo.callback(run, "umount", mount)
        yield mount


class Bench:
    def __init__(self, options: argparse.Namespace, page_cache: FullPageCache) -> None:
        self.options = options
        self.page_cache = page_cache
        self.clusters: list[Cluster] = []
        self.results: Results = {}
        self.failed: list[str] = []
        self.began = time.monotonic()

    def say(self, text: str) -> None:
        minutes, seconds = divmod(int(time.monotonic() - self.began), 60)
        print(f"{minutes:2}:{seconds:02} {text}", flush=True)

    @contextlib.contextmanager
    def surviving(self, what: str) -> Iterator[None]:
        try:
            yield
        except (Exception, SystemExit) as error:  # measure.py gives up by sys.exit()
            self.failed.append(what)
            self.say(f"FAILED {what}: {error!r}")

    def new_clusters(self, data: str) -> list[Cluster]:
        Cluster.data = data
        ours, peer = Craft(self.options.bin), self.options.peer
        if peer == "kafka":
            return [ours, Kafka(ours.craft, self.options.release)]
        return [ours] if peer == "none" else [ours, Craft(os.path.abspath(peer), "peer")]

    @contextlib.contextmanager
    def running(self, clusters: list[Cluster]) -> Iterator[None]:
        """The data are removed afterwards. The servers' logs stay if something has failed."""
        def stop(cluster: Cluster) -> None:
            with self.surviving(f"stop of {cluster.name}"):
                if len(self.failed) > failed_before and os.path.isdir(cluster.dir):
                    self.say(f"the logs of {cluster.name} are in {cluster.keep_logs()}")
                cluster.discard()

        self.clusters, failed_before = [], len(self.failed)
        with contextlib.ExitStack() as undo:
            for cluster in reversed(clusters):
                undo.callback(stop, cluster)
                with self.surviving(f"start of {cluster.name}"):
                    cluster.fresh()
                    self.clusters.insert(0, cluster)
            yield

    def compare(self, name: str, load: Load, runs: int, seconds: float,
                warm_s: Callable[[Cluster], float]) -> None:
        with self.surviving(name), contextlib.ExitStack() as undo:
            wait_for_rest(Cluster.data)
            ready: list[tuple[Cluster, Run]] = []
            for cluster in self.clusters:
                with self.surviving(f"{name} on {cluster.name}"):
                    run = undo.enter_context(load(cluster))
                    if warm_s(cluster) > 0:
                        run(warm_s(cluster))
                    ready.append((cluster, run))
            for _ in range(runs):
                ready.reverse()
                for cluster, run in ready:
                    os.sync()
                    self.page_cache.refill()
                    with self.surviving(f"a run of {name} on {cluster.name}"):
                        figures = run(seconds)
                        by_cluster = self.results.setdefault(name, {})
                        by_cluster.setdefault(cluster.name, []).append(figures)
            self.show(name)

    def show(self, name: str) -> None:
        for cluster, runs in sorted(self.results.get(name, {}).items()):
            cells = []
            for key in runs[0]:
                values = [figures[key] for figures in runs if key in figures]
                spread = f" [{digits(min(values))}..{digits(max(values))}]" if runs[1:] else ""
                cells.append(f"{key} {digits(statistics.median(values))}{spread}")
            self.say(f"{name:12} {cluster:6} " + "  ".join(cells))
        save(self.options.json, self.results)

    def warm_up(self, jvm_s: float) -> Callable[[Cluster], float]:
        """Native code only needs its files to be open."""
        return lambda cluster: max(min(jvm_s, self.options.warm) * isinstance(cluster, Kafka), 0.5)

    def rate(self) -> int:
        if self.options.rate:
            return self.options.rate
        highest = self.results.get("fleet") or self.results.get("xfs-fleet")
        if not highest:
            raise RuntimeError("needs the part fleet before it, or --rate")
        return int(min(statistics.median(figures["records/s"] for figures in runs)
                       for runs in highest.values()) / 2)

    # ---- parts ----

    def shared_parts(self, prefix: str = "") -> dict[str, Callable[[], None]]:
        """Those that run on one set of clusters, in their order."""
        runs, seconds, warm_up = self.options.runs, self.options.seconds, self.warm_up
        few = min(runs, 3)
        if prefix:
            runs = few

        def cold(_: Cluster) -> float:
            return 0

        def java() -> Load:
            return fleet.java_clients(self.rate(), Kafka("", self.options.release).jars())

        # The load, made when its turn comes; runs; seconds of each; warm-up.
        parts: dict[str, tuple[Callable[[], Load], int, float, Callable[[Cluster], float]]] = {
            "idle": (lambda: idle, 1, 0, cold),
            "fleet": (lambda: fleet.producers({}), runs, seconds, warm_up(45 if prefix else inf)),
            "floor": (lambda: floor, runs, seconds / 6, cold),
            "fleet-sync": (lambda: fleet.producers(fleet.SYNCED), runs, seconds, warm_up(3)),
            "single": (lambda: fleet.light(*fleet.SINGLE), runs, seconds / 3, warm_up(6)),
            "single-sync": (lambda: fleet.producers(fleet.SYNCED, *fleet.SINGLE), runs, seconds / 3,
                            warm_up(1)),
            "quiet": (lambda: fleet.light(*fleet.QUIET), few, seconds * 2 / 3, warm_up(0)),
            "tail": (lambda: fleet.at_the_end(self.rate()), few, seconds, warm_up(15)),
            "disk": (lambda: fleet.beside_disk_reader(self.rate(), seconds), few, seconds,
                     warm_up(2)),
            "retention": (lambda: fleet.beside_retention(self.rate(), few + 1, seconds), few,
                          seconds, lambda _: seconds),
            "java": (java, few, seconds, lambda _: min(self.options.warm, 15)),
            "queue": (lambda: workers.BATCHED, runs, seconds, warm_up(45)),
            "queue-one": (lambda: workers.SINGLE, few, seconds, warm_up(15)),
            **{name: (partial(plain, name), few, seconds * 2 / 3, cold)
               for name in ("flood1k", "flood100", "drain100")},
            "restart": (lambda: fleet.restarts, runs, seconds, cold),
            **{name: (partial(plain, name), 1, 0, cold) for name in ("controller", "leader")},
        }

        def run(name: str) -> None:
            with self.surviving(prefix + name):
                self.compare(prefix + name, parts[name][0](), *parts[name][1:])

        return {name: partial(run, name) for name in parts}

    def tls(self) -> None:
        clusters = [c for c in self.new_clusters(self.options.data) if isinstance(c, Craft)]
        for cluster in clusters:
            cluster.secure = True
        with self.running(list(clusters)):
            for name in "flood1k", "drain100":
                self.shared_parts("tls-")[name]()

    def bucket(self, name: str) -> None:
        Cluster.data = self.options.data
        cluster, part = Craft(self.options.bin), bucket.PARTS[name]
        with bucket.new_store(self.options.data, part.in_memory) as store:
            self.say(f"{name}: the store is {store.name}")
            cluster.settings = {"remote.log.storage.system.enable": "true", **part.settings,
                                **store.settings}
            with self.running([cluster]):
                self.compare(name, lambda _: contextlib.nullcontext(part.load(store, cluster)),
                             min(self.options.runs, part.runs_max), bucket.SECONDS, lambda _: 0)

    def xfs(self) -> None:
        if os.geteuid() != 0:
            self.say("SKIPPED xfs: a loop mount needs root")
            return
        with xfs_mount(self.options.data) as mount, self.running(self.new_clusters(mount)):
            for name in "fleet", "fleet-sync", "tail":
                self.shared_parts("xfs-")[name]()

    def grow(self) -> None:
        gb, Cluster.data = self.options.grow_gb, self.options.data
        needed = fourth_broker.space_needed(gb)
        if shutil.disk_usage(Cluster.data).free < needed:
            self.say(f"SKIPPED grow: --grow-gb {gb:g} needs {needed / 1e9:.0f} GB of free space")
            return
        for name in "grow-local", "grow-tiered":
            cluster = fourth_broker.FourBrokers(self.options.bin)
            with self.running([cluster]), self.surviving(name):
                figures = fourth_broker.measure(cluster, gb, tiered=name == "grow-tiered")
                self.results[name] = {"craft": [figures]}
                self.show(name)

    def run(self, wanted: list[str]) -> None:
        parts = self.shared_parts()
        if set(wanted) & set(parts):
            with self.running(self.new_clusters(self.options.data)):
                for name in wanted:
                    if name in parts:
                        parts[name]()
        others: dict[str, Callable[[], None]] = {
            "tls": self.tls, **{name: partial(self.bucket, name) for name in bucket.PARTS},
            "grow": self.grow, "xfs": self.xfs}
        for name, part in others.items():
            if name in wanted:
                with self.surviving(name):
                    part()


def read_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--bin", default="build/opt/bin", help="craft's programs")
    parser.add_argument("--peer", default="kafka", help="kafka, none, or another build's programs")
    parser.add_argument("--release", default="4.4.0", help="of Apache Kafka")
    parser.add_argument("--only", help="parts, with commas between them")
    parser.add_argument("--runs", type=int, default=5)
    parser.add_argument("--seconds", type=float, default=3, help="of a run of fleet")
    parser.add_argument("--warm", type=float, default=90,
                        help="seconds of fleet for cold JVMs; no other warm-up is longer")
    parser.add_argument("--rate", type=int, help="records a second, from producer to consumer")
    parser.add_argument("--fill-gib", type=float, help="of the page cache; default: all memory")
    parser.add_argument("--grow-gb", type=float, default=20,
                        help="records of the part grow; it needs 2.5 times as much free space")
    parser.add_argument("--data", default=BENCH_DIR, help="a directory")
    parser.add_argument("--json", help="a file for the figures of all runs")
    parser.add_argument("--short", action="store_true",
                        help=f"--only {SHORT_PARTS} --runs 3 --seconds 1.5 --fill-gib 0")
    if parser.parse_args().short:
        parser.set_defaults(only=SHORT_PARTS, runs=3, seconds=1.5, fill_gib=0)
    return parser.parse_args()


def has_kafka(release: str) -> bool:
    try:
        Kafka("", release).jars()
    except SystemExit as stop:
        if stop.code != SKIPPED:
            raise
        return False
    return True


def main() -> None:
    options = read_options()
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    measure.SETTINGS["log.retention.check.interval.ms"] = 1000
    measure.SETTINGS["log.initial.task.delay.ms"] = 1000
    options.data = os.path.abspath(options.data)
    bench = Bench(options, FullPageCache(options.fill_gib))
    known = [*bench.shared_parts(), "tls", *bucket.PARTS, "grow", "xfs"]
    wanted = options.only.split(",") if options.only else known
    if not set(wanted) <= set(known):
        sys.exit(f"--only {options.only}: the parts are {', '.join(known)}")
    if options.peer == "kafka" and not has_kafka(options.release):
        options.peer, wanted = "none", [name for name in wanted if name != "java"]
    titles = {"craft": "craft"}
    if options.peer == "kafka":
        titles["kafka"] = f"Apache Kafka {options.release}"
    elif options.peer != "none":
        titles["peer"] = "peer"
    os.makedirs(options.data, exist_ok=True)
    print(f"# {machine()}", flush=True)
    try:
        with bench.page_cache:
            bench.run(wanted)
    except KeyboardInterrupt:
        bench.failed.append("interrupted")
    bench.say("done\n")
    print(markdown(bench.results, titles))
    if bench.failed:
        sys.exit("\nFAILED: " + "; ".join(bench.failed))


if __name__ == "__main__":
    main()
