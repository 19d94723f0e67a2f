#!/usr/bin/python3
"""Does background work stall writes? Measures this build, and the previous release beside it.

Two steady acks=all producers, one with flush.messages=1, run beside each job in a cluster with
3,000 partitions whose syncs take 3 ms longer. docs/reference/benchmarks.md has the method.
--only takes the jobs of stalls_jobs.py, and these parts, which have clusters of their own:

  distant  a reassignment with a round trip of 30 ms between brokers
  stop     the device flushes of a clean stop with 1,500 logs; nothing else may use that device
  resume   the age of resume points with 3,000 active logs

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
from concurrent.futures import ThreadPoolExecutor
from itertools import pairwise
from pathlib import Path
from statistics import median

from stalls_cluster import DEADLINE_S, FLUSHED, JOURNALED, PLAIN, SYNC_MS, SlowCluster, Topic
from stalls_jobs import JOBS, nothing, reassign

import mirror
from fleet import Figures
from lib import enter_own_network, wait_for
from measure import BENCH_DIR, Cluster, FullPageCache, machine, save
from rows import Results, Row, digits, markdown, value_of
from table import BASELINE, Report, build_baseline, line_of

PARTS = [*JOBS, "distant", "stop", "resume"]
STOPPED = Topic("stopped", 1500, 1)
ACTIVE = Topic("active", 3000, 1)
ACTIVE_BYTES = 5500  # a second, to each log: in 50 s that is the 256 KiB that a resume point needs
SAMPLE_S = 10  # less than the time between two resume points
# With larger ones a copy saturates the process that delays packets, and all packets queue there.
SOCKET_BYTES = 1 << 20
FLUSHES_FIELD = 15  # of a block device's stat file
ROWS = [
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
]


def device_flushes(directory: str) -> int:
    device = os.stat(directory).st_dev
    stat = Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat")
    return int(stat.read_text().split()[FLUSHES_FIELD])


def clean_stop(node: SlowCluster) -> Figures:
    os.sync()
    node.add(STOPPED)
    node.write_to_each(STOPPED)
    [pid], mark = node.pids("broker"), Path(node.log_dirs(1)[0], ".kafka_cleanshutdown")
    before, began = device_flushes(node.dir), time.monotonic()
    os.kill(pid, signal.SIGTERM)
    wait_for(lambda: not os.path.exists(f"/proc/{pid}/exe"), DEADLINE_S, "the exit")
    assert mark.exists(), "the stop was unclean"
    return {"s": time.monotonic() - began, "flushes": device_flushes(node.dir) - before}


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
    assert now - began < 1.1 * seconds, "the writes fell behind"
    ages = [max(later - earlier for earlier, later in pairwise([*sorted(times), now]))
            for times in written.values()]
    return {"s": now - began, "missing": sum(len(times) == 1 for times in written.values()),
            "median_s": median(ages), "max_s": max(ages)}


class Bench(Report):
    def __init__(self, options: argparse.Namespace, programs: dict[str, str]) -> None:
        super().__init__(options, FullPageCache(options.fill_gib))
        self.programs = programs  # by build

    def record(self, part: str, build: str, figures: Figures) -> None:
        self.results.setdefault(part, {})[build] = [figures]
        save(self.options.json, self.results)
        self.say(f"{part:12} {build:8} {line_of(figures)}")

    def jobs(self, build: str) -> None:
        with SlowCluster(self.programs[build], build) as cluster:
            cluster.delay_syncs(0)  # only to shorten the preparation
            cluster.add_and_sync(PLAIN)
            for topic in FLUSHED, JOURNALED:
                cluster.add(topic)
            for topic in PLAIN, FLUSHED, JOURNALED:
                cluster.write_to_each(topic)
            cluster.delay_syncs(SYNC_MS)
            for name, job in JOBS.items():
                if name in ("none", *self.options.only):
                    with self.surviving(f"{name} on {build}"):
                        os.sync()
                        self.page_cache.refill()
                        self.record(name, build, job.run(cluster))

    def distant(self, build: str) -> None:
        if not mirror.can_delay():
            self.say("SKIPPED distant: it needs a network namespace and /dev/net/tun")
            return
        with mirror.long_link(SOCKET_BYTES), \
                SlowCluster(self.programs[build], f"{build}-distant") as cluster:
            cluster.replicate_over_long_link()
            for topic in PLAIN._replace(partitions=30), FLUSHED:
                cluster.add(topic)
                cluster.write_to_each(topic)
            usual = nothing(cluster)
            assert usual["plain_p50_ms"] >= mirror.ROUND_TRIP_S * 1000, "the link is not used"
            self.record("distant-none", build, usual)
            self.record("distant", build, reassign(cluster))

    def stop(self, build: str) -> None:
        with SlowCluster(self.programs[build], f"{build}-stop", is_single=True) as node:
            self.record("stop", build, clean_stop(node))

    def resume(self) -> None:
        """Timers decide this figure, so the builds run at the same time."""
        with ThreadPoolExecutor() as pool, contextlib.ExitStack() as undo:
            runs = {}
            for build, programs in self.programs.items():
                node = undo.enter_context(SlowCluster(programs, f"{build}-resume", is_single=True))
                runs[build] = pool.submit(resume_points, node, self.options.resume_seconds)
            for build, run in runs.items():
                self.record("resume", build, run.result())

    def run(self) -> None:
        wanted = {"jobs" if name in JOBS else name for name in self.options.only}
        for name, part in ("stop", self.stop), ("jobs", self.jobs), ("distant", self.distant):
            for build in self.programs if name in wanted else ():
                with self.surviving(f"{name} on {build}"):
                    part(build)
        if "resume" in wanted:
            with self.surviving("resume"):
                self.resume()


def latency_table(results: Results, titles: dict[str, str], topic: Topic, heading: str) -> str:
    columns = [f"{title}: median | p99 | p99 against none | longest" for title in titles.values()]
    lines = [f"| {heading} | {' | '.join(columns)} |", "|---|" + "---:|" * 4 * len(titles)]
    for name, job in JOBS.items():
        if name in results:
            rows = [Row("", name, f"{topic.name}_{figure}_ms", base)
                    for figure, base in (("p50", ""), ("p99", ""), ("p99", "none"), ("max", ""))]
            values = [value_of(results, row, build) for build in titles for row in rows]
            cells = ["" if value is None else digits(value) for value in values]
            lines.append(f"| {job.title} | {' | '.join(cells)} |")
    return "\n".join(lines)


def show(results: Results, titles: dict[str, str]) -> None:
    if results.keys() & JOBS.keys():
        for topic, heading in (PLAIN, "`acks=all`, ms"), (FLUSHED, "with `flush.messages=1`, ms"):
            print("\n" + latency_table(results, titles, topic, heading))
    if results.keys() - JOBS.keys():
        print("\n" + markdown(results, titles, ROWS))


def read_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--bin", default="build/opt/bin", help="craft's programs")
    parser.add_argument("--baseline", help="none, or an earlier build's programs; the default is "
                        f"to build release {BASELINE}")
    parser.add_argument("--only", type=lambda text: text.split(","), default=PARTS,
                        help=f"with commas between them: {', '.join(PARTS)}")
    parser.add_argument("--resume-seconds", type=int, default=130, help="of the part resume")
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
    show(bench.results, {build: build for build in programs})
    if bench.failed:
        sys.exit(f"\nFAILED: {'; '.join(bench.failed)}. The clusters are in {Cluster.data}")
    print(f"\n# removing {Cluster.data}", flush=True)
    shutil.rmtree(Cluster.data)  # only now: ext4 creates files slowly after a large removal


if __name__ == "__main__":
    main()
