#!/usr/bin/python3
"""Does background work stall writes? Measures this build, and the previous release beside it.

The builds' clusters stay up and take turns. Each has one controller and three brokers with two log
directories, all on one disk, and a preloaded library adds 3 ms to every sync. The journals have
16 MiB, retention is checked every second, and the periodic scrub is off. All processes are in one
session, so that priorities count between them.

Two producers each send 200 single records of 1 KiB a second with acks=all: one to 960 unsynced
partitions, the other to 30 synced ones, whose segments roll every 10 to 200 s. Every write that is
due during a job counts, from the time when it was due. A job fails unless files or metrics show
that its work was done. No job has a throttle. Jobs, for --only:

  none          no job, for 3 s; it runs before any other job; none-again: after them
  backfill      batches of 250 KiB to 24 partitions for 2 s, with acks=all and 24 MB in flight
  mirror        the cluster copies 210 MB from another node, to three replicas
  roll          a log of one replica takes 60 MB/s, from a second before its segment of 512 MiB
                rolls; it was filled at 210 MB/s
  create        1,500 partitions of three replicas, until a broker has flushed its new logs; the
                job's time ends when all replicas exist and all leaders serve
  busy-none, busy-backfill, busy-mirror, busy-create
                the same beside two processes that never wait; busy-create has 300 partitions
  cpu           no job: small batches to the 960 partitions at full speed, for the CPU time
  cold, scrub, move, reassign, retention
                310 MB in 24 partitions, not in the page cache, are read at 78 MB/s, verified,
                moved between disks, given a second replica, or expired
  compaction    160 MB with 200,000 keys on each broker
  checkpoint    2,010 more partitions with flush.messages=1 get a record each; until the journals'
                next checkpoint; full-journal: they take 6 MB/s for 8 s
  delete        1,500 partitions, until their files are removed

These parts have clusters of their own. The first four need a network namespace, which this program
makes, and change no other network.

  link      the backfill between two brokers, whose connections share a link of 100 MB/s equally
  acks-all  on that link, batches of 300 kB with acks=all, one at a time, while 12 other partitions
            with 365 MB get a second replica
  catch-up  acks=1 writes to 8 partitions use 65 % of such a link, and 2 other partitions with 17 MB
            get a second replica. To save time the link has 4 MB/s, fetches have a tenth of their
            default sizes, and replica.lag.time.max.ms is 4 s. The builds run at the same time.
            Then the same on a link of 0.6 MB/s with one queue of 90 kB, which writes to 10
            partitions fill to 70 %. Fetches have a seventh of their sizes, and the lag is 12 s
  distant   a reassignment with a round trip of 30 ms between brokers
  crash     kill -9 of a broker with 1,000 logs that has just taken 210 MB: from its start until
            each log has acknowledged a write; busy-crash: beside two busy processes
  stop      the device flushes of a clean stop with 1,500 logs; nothing else may use that device
  resume    the age of resume points while 3,000 logs each take 5.5 kB a second; one round

These measure one broker that has many clients. Peak memory has one round, for both builds at once.

  min-bytes       2,000 small batches a second to 12 partitions, which 20 consumers read with
                  fetch.min.bytes=1000000
  backlog         librdkafka reads 24 hourly segments with fetch.min.bytes=65536, and 40 MB with
                  2000000; also from Apache Kafka, if `make bench` has fetched its jars
  remote-readers  200 consumers read 48 tiered partitions, at 0.5 MB/s each
  commits         a start with 3,000,000 transactional offset commits in 50 partitions
  overload        300 producers of 1 MB before a disk of 10 MB/s, 200 slow consumers, and half of
                  those commits to load from a killed broker; then a minute of light writes
  waiting         1,500 producers each send two requests of 1 MB to a disk of 100 MB/s
  recompressed    600 each send five of 3 kB, stored as 130 kB, to one of 10 MB/s; a pool of 32 MiB
  batches         the CPU time for small and large batches at full speed
  distant-read    one consumer with TLS and a round trip of 30 ms; needs a network namespace
  storm           4,900 modelled Java clients and 100 of librdkafka connect at once to one of three
                  brokers, with RSA 2048 and SCRAM, while a connected producer writes 50 times a
                  second; also to a single, warm broker of Apache Kafka

In these, requests wait for a slow disk. Each has one broker, and one round for both builds at once.

  timeouts   40 librdkafka producers with acks=1, Java's timeout and records of 950 kB begin with
             seven each, and then offer 1.5 MB/s to a disk of 3 MB/s; for at most 300 s
  one-stall  they write two records each, without retries, while the disk stalls for 25 s
  admins     40 clients each create a topic while 2,000 are auto-created, and the controller's
             syncs take 300 ms

docs/reference/benchmarks.md has the figures that concern operators. These only guard against
regressions. They are from two shared cores, and from one run unless they have a range.

  crash           0.433 s (0.318 to 0.516)
  min-bytes       82.5 us (75 to 87.5) of the main loop per batch; about half of that of release
                  0.7.0, and 0.63 of it on an overloaded machine
  remote-readers  a peak of 247 MiB
  commits         a peak of 146 MiB
  overload        a write's p99 in the minute after it is 79 ms
  timeouts        92.3 % of the written bytes are acknowledged, and the backlog ends after 210 s
  one-stall       0 of 80 writes fail
  admins          0 of 40 get a false TOPIC_ALREADY_EXISTS; the longest CreateTopics takes 1.25 s

In the part `link`, the build in the first column tends to have the higher median beside a backfill.
So also compare with --bin and --baseline exchanged.

With CRAFT_SIZE=small each part has one round with little data, on this build alone, and no
assertion depends on the machine's speed.

A part that fails is reported and the others go on; the exit status is then 1.
"""
import argparse
import contextlib
import os
import shutil
import signal
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from itertools import pairwise
from pathlib import Path
from statistics import median

from stalls_cluster import (DEADLINE_S, FLUSHED, GLANCE_S, PLAIN, SlowCluster, Topic,
                            busy_processes, poll)
from stalls_jobs import JOBS, backfill, beside_busy, nothing, reassign
from stalls_link import (BACKFILL_LINK_RATE, QUEUED_LINK, SHARED_LINK, CatchUpPair, DistantCluster,
                         Pair, QueuedPair, acks_beside_catch_up, can_limit, catch_up, narrow_links,
                         queued_links)

import mirror
import stalls_clients as clients
import stalls_storm
import stalls_timeouts as timeouts
from fleet import Figures, pump_fleet
from lib import enter_own_network, wait_for
from measure import BENCH_DIR, Cluster, FullPageCache, machine, save
from rows import Row, markdown
from size import IS_SMALL, sized
from table import BASELINE, Report, build_baseline, line_of

Clusters = dict[str, SlowCluster]  # by build
Measurement = Callable[[SlowCluster], Figures]

PARTS = [*JOBS, "link", "acks-all", "catch-up", "distant", "crash", "busy-crash", "stop",
         "resume", "min-bytes", "backlog", *clients.PEAKS, "batches", "distant-read", "storm",
         *timeouts.PARTS]
CRASHED = Topic("crashed", sized(30, 1000), 1)
CRASHED_RECORDS = sized(6000, 200_000)
STOPPED = Topic("stopped", sized(30, 1500), 1)
ACTIVE = Topic("active", sized(30, 3000), 1)
ACTIVE_BYTES = 5500  # a second, to each log: in 50 s that is the 256 KiB that a resume point needs
SAMPLE_S = 10  # less than the time between two resume points
# With larger ones a copy saturates the process that delays packets, and all packets queue there.
SOCKET_BYTES = 1 << 20
DEFAULT_SOCKET_BYTES = 4 << 20  # Linux's limit on a send buffer
FLUSHES_FIELD = 15  # of a block device's stat file
JOB_FIGURES = {"plain_p50_ms": "median, ms", "plain_p99_ms": "p99, ms",
               "flushed_p99_ms": "p99 with `flush.messages=1`, ms",
               "bare_sync_max_ms": "– the longest sync of an unrelated file meanwhile, ms",
               "plain_max_ms": "longest, ms", "MB/s": "the job's rate, MB/s",
               "job_s": "the job's time, s"}
ROWS = [
    *(row for name, job in JOBS.items() if job.title for row in (
        Row(f"Writes beside {job.title}"),
        *(Row(label, name, figure) for figure, label in JOB_FIGURES.items()))),
    Row("Server CPU time"),
    Row("per record at 400 records/s, µs", "none", "cpu_us"),
    Row("per record of small batches at full speed, µs", "cpu", "cpu_us"),
    Row("per GB of a backfill, s", "backfill", "cpu_s/GB"),
    Row("A link of 100 MB/s between brokers"),
    Row("median write, ms", "link-none", "plain_p50_ms"),
    Row("– beside a backfill", "link", "plain_p50_ms"),
    Row("– relative to no job", "link", "plain_p50_ms", "link-none"),
    Row("p99 beside a backfill, ms", "link", "plain_p99_ms"),
    Row("the backfill's rate, MB/s", "link", "MB/s"),
    Row("batches of 300 kB with `acks=all` beside a catch-up, MB/s", "acks-all", "MB/s"),
    Row("– median, ms", "acks-all", "p50_ms"),
    Row("– the catch-up's time, s", "acks-all", "job_s"),
    Row("A catch-up on a link that is 65 % used"),
    Row("in-sync replicas that leave the ISR, of 8", "catch-up", "left_isr"),
    Row("their greatest lag together, MB", "catch-up", "lag_MB"),
    Row("the catch-up's time, s", "catch-up", "job_s"),
    Row("A catch-up on a link with one queue that is 70 % used"),
    Row("in-sync replicas that leave the ISR, of 10", "queued", "left_isr"),
    Row("their greatest lag together, MB", "queued", "lag_MB"),
    Row("the catch-up's time, s", "queued", "job_s"),
    Row(f"A start after kill -9 with {CRASHED.partitions:,} logs"),
    Row("seconds", "crash", "s"),
    Row("– beside two busy processes", "busy-crash", "s"),
    Row("A round trip of 30 ms between brokers"),
    Row("median write, ms", "distant-none", "plain_p50_ms"),
    Row("– beside a reassignment", "distant", "plain_p50_ms"),
    Row("– relative to no job", "distant", "plain_p50_ms", "distant-none"),
    Row("– the same with `flush.messages=1`", "distant", "flushed_p50_ms", "distant-none"),
    Row(f"A clean stop with {STOPPED.partitions:,} logs"),
    Row("device flushes", "stop", "flushes"),
    Row("seconds", "stop", "s"),
    Row(f"Resume points of {ACTIVE.partitions:,} active logs"),
    Row("seconds of writes", "resume", "s"),
    Row("logs that have none by then", "resume", "missing"),
    Row("greatest age of a log's point: median, s", "resume", "median_s"),
    Row("– of the worst log, s", "resume", "max_s"),
    *clients.ROWS,
    *stalls_storm.ROWS,
    *timeouts.ROWS,
]


def device_flushes(directory: str) -> int:
    """0 if the file system has no block device of its own, as in a container."""
    device = os.stat(directory).st_dev
    stat = Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat")
    return int(stat.read_text().split()[FLUSHES_FIELD]) if stat.exists() else 0


def clean_stop(node: SlowCluster) -> Figures:
    os.sync()
    node.add(STOPPED)
    node.write_to_each(STOPPED)
    [broker], mark = node.nodes, Path(node.log_dirs(1)[0], ".kafka_cleanshutdown")
    before, began = device_flushes(node.dir), time.monotonic()
    broker.terminate()
    wait_for(lambda: not broker.runs(), DEADLINE_S, "the exit")
    figures = {"s": time.monotonic() - began, "flushes": device_flushes(node.dir) - before}
    broker.reap(0)
    assert mark.exists(), "the stop was unclean"
    return figures


def start_after_crash(node: SlowCluster) -> Figures:
    def serves() -> bool:
        with contextlib.suppress(RuntimeError):
            node.write_to_each(CRASHED)
            return True
        return False

    [broker] = node.nodes
    pump_fleet(node, CRASHED.name, DEADLINE_S, "--records", 20, "--total", CRASHED_RECORDS)
    broker.kill()
    with busy_processes(node.busy):
        began = time.monotonic()
        node.launch(broker)
        poll(serves, "writes after the start", GLANCE_S / 2)
        return {"s": time.monotonic() - began}


def resume_points(node: SlowCluster, seconds: int) -> Figures:
    """The greatest age that each log's point reaches. Until the first, the age is the log's."""
    node.add(ACTIVE)
    began = time.time()
    written = {log: {began} for log in node.logs(ACTIVE)}
    for second in range(1, seconds + 1):
        node.write_to_each(ACTIVE, ACTIVE_BYTES)
        for log in written if (seconds - second) % SAMPLE_S == 0 else ():
            with contextlib.suppress(FileNotFoundError):
                written[log].add(os.path.getmtime(f"{log}/resume-point"))
        time.sleep(max(began + second - time.time(), 0))
    now = time.time()
    assert IS_SMALL or now - began < 1.1 * seconds, "the writes fell behind"
    ages = [max(later - earlier for earlier, later in pairwise([*sorted(times), now]))
            for times in written.values()]
    return {"s": now - began, "missing": sum(len(times) == 1 for times in written.values()),
            "median_s": median(ages), "max_s": max(ages)}


class Bench(Report):
    def __init__(self, options: argparse.Namespace, programs: dict[str, str]) -> None:
        super().__init__(options, FullPageCache(options.fill_gib))
        self.programs = programs  # by build

    def record(self, part: str, build: str, figures: Figures) -> None:
        self.results.setdefault(part, {}).setdefault(build, []).append(figures)
        save(self.options.json, self.results)
        self.say(f"{part:13} {build:8} {line_of(figures)}")

    @contextlib.contextmanager
    def running(self, new: Callable[[str, str], SlowCluster], name: str) -> Iterator[Clusters]:
        with contextlib.ExitStack() as undo:
            yield {build: undo.enter_context(new(programs, f"{build}-{name}"))
                   for build, programs in self.programs.items()}

    def turns(self) -> list[str]:
        """The builds, once for each round. They take turns at being first."""
        builds = list(self.programs)
        return [build for n in range(self.options.rounds) for build in builds[::-1 if n % 2 else 1]]

    def in_turn(self, part: str, clusters: Clusters, measure: Measurement) -> None:
        """The first failure ends the part, as it may leave a job running."""
        with self.surviving(part):
            for build in self.turns():
                os.sync()
                self.page_cache.refill()
                self.record(part, build, measure(clusters[build]))

    def at_once(self, part: str, clusters: Clusters, measure: Measurement) -> None:
        """For figures that timers and links decide, and not the cores."""
        with ThreadPoolExecutor() as pool:
            for build, figures in zip(clusters, pool.map(measure, clusters.values())):
                self.record(part, build, figures)

    def jobs(self) -> None:
        with self.running(SlowCluster, "jobs") as clusters:
            for cluster in clusters.values():
                cluster.add_measured(PLAIN, FLUSHED)
            for name, job in JOBS.items():
                if name in ("none", *self.options.only):
                    self.in_turn(name, clusters, job.run)

    @contextlib.contextmanager
    def pairs(self, new: type[Pair], name: str, rate: int) -> Iterator[Clusters]:
        with self.running(new, name) as pairs, \
                narrow_links([pair.replication_port(1) for pair in pairs.values()], rate):
            yield pairs

    def link(self) -> None:
        def limited_backfill(pair: SlowCluster) -> Figures:
            figures = backfill(pair)
            assert figures["MB/s"] * 1e6 < 1.02 * BACKFILL_LINK_RATE, "the link is not limited"
            return figures

        with self.pairs(Pair, "link", BACKFILL_LINK_RATE) as pairs:
            for pair in pairs.values():
                pair.add_measured(PLAIN._replace(partitions=30, replicas=2))
            self.in_turn("link-none", pairs, partial(nothing, seconds=sized(0.2, 1)))
            self.in_turn("link", pairs, limited_backfill)

    def acks_all(self) -> None:
        with self.pairs(Pair, "acks-all", BACKFILL_LINK_RATE) as pairs:
            self.in_turn("acks-all", pairs, acks_beside_catch_up)

    def catch_up(self) -> None:
        with self.pairs(CatchUpPair, "catch-up", SHARED_LINK.link_rate) as pairs:
            for _ in range(self.options.rounds):
                self.at_once("catch-up", pairs, partial(catch_up, SHARED_LINK))
        with self.running(QueuedPair, "queued") as pairs, queued_links(
                [pair.replication_port(1) for pair in pairs.values()], QUEUED_LINK.link_rate):
            for _ in range(self.options.rounds):
                self.at_once("queued", pairs, partial(catch_up, QUEUED_LINK))

    def distant(self) -> None:
        def usual(cluster: SlowCluster) -> Figures:
            figures = nothing(cluster)
            assert figures["plain_p50_ms"] >= mirror.ROUND_TRIP_S * 1000, "the link is not used"
            return figures

        with mirror.long_link(SOCKET_BYTES), self.running(DistantCluster, "distant") as clusters:
            for cluster in clusters.values():
                cluster.add_measured(PLAIN._replace(partitions=30), FLUSHED)
            self.in_turn("distant-none", clusters, usual)
            self.in_turn("distant", clusters, reassign)

    def crash(self) -> None:
        with self.running(partial(SlowCluster, size=1), "crash") as nodes:
            for node in nodes.values():
                node.prepare(CRASHED)
            for part, run in (("crash", start_after_crash),
                              ("busy-crash", beside_busy(start_after_crash))):
                if part in self.options.only:
                    self.in_turn(part, nodes, run)

    def stop(self) -> None:
        for n, build in enumerate(self.turns()):
            with SlowCluster(self.programs[build], f"{build}-stop-{n}", size=1) as node:
                self.record("stop", build, clean_stop(node))

    def resume(self) -> None:
        with self.running(partial(SlowCluster, size=1), "resume") as nodes:
            self.at_once("resume", nodes,
                         partial(resume_points, seconds=self.options.resume_seconds))

    def single(self, part: str, measure: Measurement) -> None:
        with self.running(clients.Single, part) as nodes:
            self.in_turn(part, nodes, measure)

    def peak(self, part: str) -> None:
        new, measure = clients.PEAKS[part]
        with self.running(new, part) as clusters:
            self.at_once(part, clusters, measure)

    def timeouts(self, part: str) -> None:
        new, measure = timeouts.PARTS[part]
        with self.running(new, part) as nodes:
            self.at_once(part, nodes, measure)

    def backlog(self) -> None:
        self.single("backlog", clients.backlog)
        with clients.apache_kafka(self.programs["craft"]) as kafka:
            for _ in range(self.options.rounds):
                if kafka:
                    self.record("backlog", "kafka", clients.backlog(kafka))

    def storm(self) -> None:
        with self.running(stalls_storm.StormCluster, "storm") as clusters:
            for cluster in clusters.values():
                stalls_storm.prepare(cluster)
            self.in_turn("storm", clusters, stalls_storm.connect_at_once)
        with clients.apache_kafka(self.programs["craft"], stalls_storm.StormKafka) as kafka:
            if kafka:
                stalls_storm.prepare(kafka)
                for cpu_ms in stalls_storm.warm_up(kafka):
                    self.say(f"# Apache Kafka warms up: {cpu_ms:.1f} ms of CPU time per client")
                for _ in range(self.options.rounds):
                    self.record("storm", "kafka", stalls_storm.connect_at_once(kafka))

    def distant_read(self) -> None:
        with mirror.long_link(DEFAULT_SOCKET_BYTES), \
                self.running(clients.DistantSingle, "distant-read") as nodes:
            self.in_turn("distant-read", nodes, clients.distant_read)

    def run(self) -> None:
        wanted = {"jobs" if name in JOBS else name.removeprefix("busy-")
                  for name in self.options.only}
        parts: dict[str, Callable[[], None]]
        parts = {"link": self.link, "acks-all": self.acks_all, "catch-up": self.catch_up,
                 "crash": self.crash, "stop": self.stop, "jobs": self.jobs,
                 "distant": self.distant, "resume": self.resume,
                 "min-bytes": partial(self.single, "min-bytes", clients.beside_waiting_consumers),
                 **{part: partial(self.timeouts, part) for part in timeouts.PARTS},
                 "backlog": self.backlog, "distant-read": self.distant_read, "storm": self.storm,
                 "batches": partial(self.single, "batches", clients.batches),
                 **{part: partial(self.peak, part) for part in clients.PEAKS}}
        possible = {**dict.fromkeys(("link", "acks-all", "catch-up"), can_limit()),
                    **dict.fromkeys(("distant", "distant-read"), mirror.can_delay())}
        for name, part in parts.items():
            if name in wanted and not possible.get(name, True):
                self.say(f"SKIPPED {name}: it needs a network namespace; distant also /dev/net/tun")
            elif name in wanted:
                with self.surviving(name):
                    part()


def read_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--bin", default="build/opt/bin", help="craft's programs")
    parser.add_argument("--baseline", default=sized("none", None),
                        help="none, or an earlier build's programs; the default is "
                        f"to build release {BASELINE}")
    parser.add_argument("--only", type=lambda text: text.split(","), default=PARTS,
                        help=f"with commas between them: {', '.join(PARTS)}")
    parser.add_argument("--rounds", type=int, default=sized(1, 5),
                        help="runs of each build, in turn")
    parser.add_argument("--resume-seconds", type=int, default=sized(1, 130),
                        help="of the part resume")
    parser.add_argument("--fill-gib", type=float, help="of the page cache; default: all memory")
    parser.add_argument("--data", default=BENCH_DIR, help="a directory with 12 GB of free space")
    parser.add_argument("--json", help="a file for all figures")
    options = parser.parse_args()
    if not set(options.only) <= set(PARTS):
        parser.error(f"--only: the parts are {', '.join(PARTS)}")
    return options


def main() -> None:
    options = read_options()
    enter_own_network()
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    programs = {"craft": options.bin}
    if (baseline := options.baseline or build_baseline()) != "none":
        programs["baseline"] = os.path.abspath(baseline)
    os.makedirs(options.data, exist_ok=True)
    Cluster.data = tempfile.mkdtemp(prefix="stalls-", dir=os.path.realpath(options.data))
    bench = Bench(options, programs)
    print(f"# {machine()}", flush=True)
    try:
        with bench.page_cache:
            bench.run()
    except KeyboardInterrupt:
        bench.failed.append("interrupted")
    print("\n" + markdown(bench.results, {build: build for build in programs}, ROWS))
    if with_kafka := {part: runs for part, runs in bench.results.items() if "kafka" in runs}:
        print("\n" + markdown(with_kafka, {"craft": "craft", "kafka": "Apache Kafka"}, ROWS))
    if bench.failed:
        sys.exit(f"\nFAILED: {'; '.join(bench.failed)}. The clusters are in {Cluster.data}")
    print(f"\n# removing {Cluster.data}", flush=True)
    shutil.rmtree(Cluster.data)  # only now: ext4 creates files slowly after a large removal


if __name__ == "__main__":
    main()
