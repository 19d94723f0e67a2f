#!/usr/bin/python3
"""What one broker can do on one core, and on two.

    make bench-cores
    cores.py [--runs 5] [--seconds 2] [--only produce,fetch-tls,…] [--data DIR]… [--json FILE]

One broker, replication factor 1, has one core and one network thread; another one has two cores and
two threads. In turn they are loaded by build/opt/tests/pump, a client that costs next to nothing.
Data are in /dev/shm and on the disk. Medians.

Old segments go at once, so that what is written goes into memory that was used a moment ago: the
disk is not in the figures, nor the first touch of pages that a virtual machine asks its host for.

The client and everybody else on the machine run on the same cores, so the rate alone says little.
The limit of a broker comes from the CPU that a GB costs it: on one core its threads share it; on
two its busiest thread ends first, or both cores are full. `possible` is that limit. The `floor` is
a loop that copies from a socket into a file and does nothing else (tests/bench/floor.c).

  produce         batches of 1 MB of 1 KiB records
  produce100      batches of 100 KB of 100 B records
  fetch           answers of 1 MB
  …-tls           the same, encrypted
"""
import argparse
import contextlib
import json
import os
import shutil
import statistics
import subprocess
import sys

from measure import BENCH_DIR, ROOT, machine

PROGRAMS = os.path.join(ROOT, "build/opt/bin")
os.environ["CRAFT_BIN"] = PROGRAMS
sys.path.insert(0, os.path.join(ROOT, "tests/e2e"))
from lib import Cluster, create_topic  # noqa: E402
from size import sized  # noqa: E402

PUMP = os.path.join(ROOT, "build/opt/tests/pump")
FLOOR = os.path.join(ROOT, "build/opt/tests/floor")
HZ = os.sysconf("SC_CLK_TCK")
BROKER = "broker-1"
PARTITIONS = 4
CONNECTIONS = 4
SEGMENT_BYTES = 50_000_000
SETTINGS = ["log.initial.task.delay.ms=100", "log.retention.check.interval.ms=200",
            "log.segment.delete.delay.ms=100"]
WORDS = {
    "produce": ["produce", "1000000", "1024"],
    "produce100": ["produce", "100000", "100"],
    "fetch": ["fetch", "1000000"],
}
LOADS = [name + kind for kind in ("", "-tls") for name in WORDS]
Figures = dict[str, float]


class Pinned(Cluster):
    """A broker on `cores` cores with as many network threads, and a controller anywhere."""

    def __init__(self, data: str, cores: int, tls: bool) -> None:
        self.cores = cores
        super().__init__(os.path.join(data, f"cores-{cores}{'-tls' if tls else ''}"),
                         controllers=1, brokers=1, secure=tls,
                         overrides=[f"num.network.threads={cores}", *SETTINGS])
        if tls:  # a password would be more than pump knows
            self.options[self.options.index("--secure")] = "--certificates"
        self.start()
        for thread in os.listdir(self.tasks()):
            with contextlib.suppress(ProcessLookupError):
                os.sched_setaffinity(int(thread), set(range(cores)))
        create_topic(self, "read", PARTITIONS, 1)
        create_topic(self, "written", PARTITIONS, 1, segment_bytes=SEGMENT_BYTES,
                     retention_bytes=0)
        self.pump("produce", "read", 1)

    def tasks(self) -> str:
        with open(os.path.join(self.dir, BROKER + ".pid")) as file:
            return f"/proc/{file.read().strip()}/task"

    def cpu_s(self) -> Figures:
        """Of each thread, by its name and id."""
        used = {}
        for thread in os.listdir(self.tasks()):
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                with open(f"{self.tasks()}/{thread}/stat") as stat:
                    name, fields = stat.read().rsplit(")", 1)
                user, system = fields.split()[11:13]
                used[name] = (int(user) + int(system)) / HZ
        return used

    def pump(self, load: str, topic: str, seconds: int) -> Figures:
        mode, *sizes = WORDS[load]
        command = [PUMP, mode, self.address(BROKER), topic, str(PARTITIONS), *sizes, str(seconds),
                   str(CONNECTIONS)]
        if self.secure:
            command += ["--tls", f"{self.secure}/ca.pem", "--cert", f"{self.secure}/admin.pem"]
        done = subprocess.run(command, capture_output=True, text=True)
        if done.returncode:
            sys.exit(f"{' '.join(command)}: {done.stderr}")
        return json.loads(done.stdout)


def measure(cluster: Pinned, load: str, seconds: int) -> Figures:
    load = load.removesuffix("-tls")
    before = cluster.cpu_s()
    result = cluster.pump(load, "read" if load == "fetch" else "written", seconds)
    used = {name: cpu - before.get(name, 0) for name, cpu in cluster.cpu_s().items()}
    gb = result["bytes"] / 1e9
    whole, busiest = sum(used.values()) / gb, max(used.values()) / gb
    return {
        "MB/s": result["MB/s"],
        "broker CPU s/GB": whole,
        "busiest thread s/GB": busiest,
        "deciding loop s/GB": sum(cpu for name, cpu in used.items() if "craft-broker" in name) / gb,
        "client CPU s/GB": result["cpu_s"] / gb,
        "possible MB/s": 1000 / max(busiest, whole / cluster.cores),
    }


def show_floor(data: str, runs: int, seconds: int) -> None:
    taken = []
    for _ in range(runs):
        done = subprocess.run([FLOOR, os.path.join(data, "floor"), "1000000", str(seconds)],
                              check=True, capture_output=True)
        result = json.loads(done.stdout)
        taken.append(result["cpu_s"] * 1e9 / result["bytes"])
    print(f"{os.path.basename(data):9} floor: {statistics.median(taken):.4g} CPU s/GB", flush=True)


def show(where: str, load: str, samples: dict[int, list[Figures]]) -> None:
    medians = {cores: {key: statistics.median(figures[key] for figures in taken)
                       for key in taken[0]} for cores, taken in samples.items()}
    for cores, figures in medians.items():
        row = "  ".join(f"{key} {value:7.4g}" for key, value in figures.items())
        print(f"{where:9} {load:14} cores {cores}  {row}", flush=True)
    ratio = medians[2]["possible MB/s"] / medians[1]["possible MB/s"]
    print(f"{where:9} {load:14} possible on two cores / on one: {ratio:.2f}", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--runs", type=int, default=sized(1, 5))
    parser.add_argument("--seconds", type=int, default=sized(1, 2))
    parser.add_argument("--only", default=sized("produce,fetch-tls", ",".join(LOADS)))
    parser.add_argument("--data", action="append", help="default: /dev/shm and build/bench")
    parser.add_argument("--json", help="a file for all samples")
    options = parser.parse_args()
    loads = options.only.split(",")
    for load in loads:
        if load not in LOADS:
            parser.error(f"there is no load {load}; there are {', '.join(LOADS)}")
    if (os.cpu_count() or 1) < 2:
        sys.exit("this machine has but one core")
    print(f"# {machine()}")
    results = {}
    for data in options.data or sized([BENCH_DIR], ["/dev/shm", BENCH_DIR]):
        os.makedirs(data, exist_ok=True)
        show_floor(data, options.runs, options.seconds)
        for tls in sorted({load.endswith("-tls") for load in loads}):
            clusters = [Pinned(os.path.abspath(data), cores, tls) for cores in (1, 2)]
            for load in [load for load in loads if load.endswith("-tls") == tls]:
                samples: dict[int, list[Figures]] = {1: [], 2: []}
                for _ in range(options.runs):
                    for cluster in clusters:
                        samples[cluster.cores].append(measure(cluster, load, options.seconds))
                show(os.path.basename(data), load, samples)
                results[f"{data} {load}"] = samples
            for cluster in clusters:
                cluster.end()
                shutil.rmtree(cluster.dir)
    if options.json:
        with open(options.json, "w") as file:
            json.dump(results, file, indent=1)


if __name__ == "__main__":
    main()
