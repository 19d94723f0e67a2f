#!/usr/bin/python3
"""Searches for what takes hours: more seeds and inputs than `make test` tries, planted mistakes.

    tests/night.py [--hours H] [WORD…]     (8) all searches, or those whose names hold a word
    tests/night.py --report                what has been done so far

Every search goes on where it was: next seeds, the fuzzers' inputs and what has been found are kept
in build/night, so it can be stopped at any time. A step takes some minutes; the search that has had
the least time takes the next one. Some have one step for each commit: planted mistakes that have to
be found, a cluster beside busy cores, foreign clients (skipped where their languages are missing).
A finding does not end the night: its output is kept, its last lines are printed, and the exit
status is 1.
"""
import argparse
import json
import os
import subprocess
import sys
import time
from dataclasses import asdict, dataclass, field
from typing import Any

from programs import ROOT, fuzz_command
from run import SETTINGS, SKIPPED

OUT = os.path.join(ROOT, "build/night")
STATE = os.path.join(OUT, "state.json")
FUZZ_SECONDS = 300
STEP_TIMEOUT_S = 7200
TAIL_LINES = 15
ASAN = "build/asan/tests/"
RANDOM = {"CRAFT_SEED": "SEED", "CRAFT_RUNS": "COUNT", "CK_TIMEOUT_MULTIPLIER": "60"}


@dataclass
class Search:
    """command holds SEED and COUNT where the step's seeds go; without seeds it is done once for
    each commit."""

    name: str
    command: list[str]
    seeds: int = 0  # of a step
    env: dict[str, str] = field(default_factory=dict)
    needs_root: bool = False


SEARCHES = [
    Search("quorums", [ASAN + "sim/sim_raft", "--seed", "SEED", "--seeds", "COUNT"], 20000),
    # A step is long enough to need every aimed fault (SIM_LONG_SEARCH_RUNS).
    Search("clusters", ["build/opt/tests/sim/sim_cluster", "--seed", "SEED", "--seeds", "COUNT",
                        "--jobs", str(os.cpu_count())], 3000),
    Search("clusters-asan", [ASAN + "sim/sim_cluster", "--seed", "SEED", "--seeds", "COUNT",
                             "--jobs", str(os.cpu_count())], 200),
    Search("partitions", [ASAN + "unit/broker/test_partition_sim", "--seeds", "COUNT", "SEED"],
           20000),
    Search("groups", [ASAN + "unit/broker/test_group_random"], 100, RANDOM),
    Search("transactions", [ASAN + "unit/broker/test_txn_random"], 100, RANDOM),
    Search("fuzz-wire", ["fuzz_wire"]),
    Search("fuzz-store", ["fuzz_store"]),
    Search("fuzz-metadata", ["fuzz_metadata"]),
    Search("fuzz-security", ["fuzz_security"]),
    Search("fuzz-providers", ["fuzz_providers"]),
    Search("planted-raft", ["tests/sim/plants.sh", "raft"]),
    Search("planted-partition", ["tests/sim/plants.sh", "partition"]),
    Search("planted-cluster", ["tests/sim/mutants.py"]),
    Search("jepsen-matrix", ["tests/night_jepsen.py", "SEED"], 1),
    Search("java-jepsen", ["tests/night_jepsen.py", "SEED", "--java"], 1, needs_root=True),
    Search("jepsen-mutants", ["jepsen/mutants.py"], needs_root=True),
    Search("jepsen-package", ["make", "test-jepsen-package"], needs_root=True),
    Search("jepsen-power", ["make", "jepsen-power"], needs_root=True),
    Search("busy-cores", ["make", "bench-burn"]),
    Search("full-speed", ["/usr/bin/python3", "tests/e2e/test_full_speed.py"],
           env={"CRAFT_FULL_SPEED_S": "3600", "CRAFT_BIN": "build/opt/bin"}),
    Search("many-topics", ["/usr/bin/python3", "tests/e2e/test_many_topics.py"]),
    Search("large-log", ["make", "bench-large-log"]),
    Search("exactly-once", ["/usr/bin/python3", "tests/e2e/test_exactly_once.py"],
           env={"CRAFT_EXACTLY_ONCE_S": "600", "CRAFT_BIN": "build/opt/bin"}),
    Search("clients", ["tests/clients/run.py"]),
    Search("java-tools", ["tests/clients/java_tools.py"]),
    Search("java-directories", ["tests/clients/kafka_dirs.py"]),
    Search("java-permissions", ["tests/clients/kafka_permissions.py"]),
    Search("java-streams", ["tests/clients/streams.py"]),
]


@dataclass
class Done:
    """What a search has done."""

    next_seed: int = 1
    steps: int = 0
    seconds: float = 0
    commit: str = ""  # of the last step
    found: list[str] = field(default_factory=list)  # outputs of steps that failed


class Night:
    def __init__(self) -> None:
        os.makedirs(OUT, exist_ok=True)
        self.done = {search.name: Done() for search in SEARCHES}
        if os.path.exists(STATE):
            with open(STATE, encoding="utf-8") as file:
                stored: dict[str, dict[str, Any]] = json.load(file)
            self.done.update({name: Done(**values) for name, values in stored.items()
                              if name in self.done})
        self.commit = subprocess.run(["git", "rev-parse", "--short", "HEAD"], cwd=ROOT, text=True,
                                     capture_output=True).stdout.strip()

    def save(self) -> None:
        with open(STATE + ".new", "w", encoding="utf-8") as file:
            json.dump({name: asdict(done) for name, done in self.done.items()}, file, indent=1)
        os.replace(STATE + ".new", STATE)

    def next(self, searches: list[Search]) -> Search | None:
        """The one that has had the least time, of those that have something left to do."""
        left = [search for search in searches
                if search.seeds or search.name.startswith("fuzz-") or
                self.done[search.name].commit != self.commit]
        if not left:
            return None
        return min(left, key=lambda search: self.done[search.name].seconds)

    def prepare(self, search: Search) -> tuple[list[str], dict[str, str]]:
        done = self.done[search.name]
        if search.name.startswith("fuzz-"):
            corpus, found = (os.path.join(OUT, search.name, kind) for kind in ("corpus", "found"))
            os.makedirs(corpus, exist_ok=True)
            os.makedirs(found, exist_ok=True)
            program = "build/fuzz/tests/fuzz/" + search.command[0]
            return fuzz_command(program, FUZZ_SECONDS, found, corpus), {}
        places = {"SEED": str(done.next_seed), "COUNT": str(search.seeds)}
        return ([places.get(word, word) for word in search.command],
                {name: places.get(value, value) for name, value in search.env.items()})

    def step(self, search: Search) -> None:
        """Runs one, and takes note only when it has ended: what was stopped is done again."""
        done = self.done[search.name]
        command, env = self.prepare(search)
        log = os.path.join(OUT, f"{search.name}-{done.steps + 1}.log")
        report = os.path.join(OUT, "report.json")
        begin = time.monotonic()
        with open(log, "wb") as output:
            subprocess.run(["/usr/bin/python3", "tests/supervise.py", str(STEP_TIMEOUT_S), report,
                            *command], cwd=ROOT, stdin=subprocess.DEVNULL, stdout=output,
                           stderr=subprocess.STDOUT, check=True,
                           env={**os.environ, **SETTINGS, **env,
                                "CRAFT_TEST_DIR": os.path.join(OUT, search.name)})
        with open(report, encoding="utf-8") as file:
            status = json.load(file)["status"]
        took = time.monotonic() - begin
        word = {0: "ok", SKIPPED: "skip"}.get(status, "FOUND")
        seeds = f" seeds {done.next_seed} to {done.next_seed + search.seeds - 1}" \
            if search.seeds else ""
        print(f"{word:5} {took:7.0f}s  {search.name}{seeds}", flush=True)
        done.next_seed += search.seeds
        done.steps += 1
        done.seconds += took
        done.commit = self.commit
        if word == "FOUND":
            done.found.append(os.path.relpath(log, ROOT))
            show_end(log)
        else:
            os.remove(log)
        self.save()

    def report(self) -> None:
        print(f"{'search':18} {'steps':>6} {'hours':>6}  seeds")
        for name, done in self.done.items():
            if done.steps:
                print(f"{name:18} {done.steps:6} {done.seconds / 3600:6.1f}  "
                      f"{done.next_seed - 1 or '-'}")
        for done in self.done.values():
            for log in done.found:
                print(f"found: {log}")


def show_end(log: str) -> None:
    with open(log, encoding="utf-8", errors="replace") as file:
        for line in file.read().rstrip().split("\n")[-TAIL_LINES:]:
            print("    | " + line, flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description="Searches for what only hours find.")
    parser.add_argument("words", nargs="*", metavar="WORD")
    parser.add_argument("--hours", type=float, default=8)
    parser.add_argument("--report", action="store_true")
    options = parser.parse_args()
    night = Night()
    searches = [search for search in SEARCHES
                if not options.words or any(word in search.name for word in options.words)]
    for skipped in [one for one in searches if one.needs_root and os.geteuid() != 0]:
        print(f"skip  {skipped.name}: it needs root")
        searches.remove(skipped)
    deadline = time.monotonic() + options.hours * 3600
    before = sum(len(done.found) for done in night.done.values())
    try:
        while not options.report and time.monotonic() < deadline:
            search = night.next(searches)
            if search is None:
                break
            night.step(search)
    except KeyboardInterrupt:
        print("stopped; the next night goes on here")
    night.report()
    sys.exit(1 if sum(len(done.found) for done in night.done.values()) > before else 0)


if __name__ == "__main__":
    main()
