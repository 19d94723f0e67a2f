#!/usr/bin/python3
"""Runs Apache Kafka's own integration tests against craft; see README.md in this folder.

Without names it runs every method that has no result for this build yet. A failure that is not in
expected_failures.txt, and a pass that is, give exit status 1.
"""
import argparse
import json
import os
import shutil
import signal
import subprocess
import sys
import threading
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import asdict
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1]))

import size
from cores import usable_cores
from jvm import BIN, HERE, OUT, SKIPPED, Adapter, Worker, digest, isolated
from verdict import REASONS, Expected, Result, matches

JOBS_PER_CORE = 3  # tests mostly wait
JOBS_MAX = 12  # each needs up to 1 GB


class Suite:
    """Each method has a directory with its results, and its logs if it failed."""

    def __init__(self, server: str, keep: bool) -> None:
        self.server = server
        self.keep = keep
        self.adapter = Adapter()
        self.build = self.adapter.dir.name + digest(
            [BIN / "craft-broker", BIN / "craft-controller"])
        self.expected = Expected(
            (HERE / "expected_failures.txt").read_text() if server != "kafka" else "")
        self.interrupted = threading.Event()

    def results(self, method: str) -> list[Result]:
        try:
            stored = json.loads((OUT / self.server / method / "results.json").read_text())
        except (FileNotFoundError, json.JSONDecodeError):
            return []
        is_valid = self.keep or stored["build"] == self.build
        return [Result(**result) for result in stored["results"]] if is_valid else []

    def run_method(self, worker: Worker, method: str) -> None:
        directory = OUT / self.server / method
        shutil.rmtree(directory, ignore_errors=True)
        (directory / "logs").mkdir(parents=True)
        results = worker.run(method, directory / "logs")
        if self.interrupted.is_set():
            return
        if all(result.status in ("passed", "skipped") for result in results):
            shutil.rmtree(directory / "logs")
        (directory / "results.json").write_text(
            json.dumps({"build": self.build, "results": [asdict(result) for result in results]}))
        is_ok = not any(map(self.expected.surprise, results))
        print(f"{'ok    ' if is_ok else 'not ok'} {method}\n", end="", flush=True)

    def work(self, worker: Worker, methods: Iterator[str]) -> None:
        try:
            while not self.interrupted.is_set() and (method := next(methods, None)):
                self.run_method(worker, method)
        finally:
            worker.stop()

    def run(self, methods: list[str], jobs: int) -> None:
        workers = [Worker(self.adapter, self.server) for _ in range(jobs)]

        def interrupt(*_: object) -> None:
            self.interrupted.set()
            for worker in workers:
                worker.interrupt()

        for number in signal.SIGINT, signal.SIGTERM, signal.SIGHUP:
            signal.signal(number, interrupt)
        queue = iter(methods)
        with ThreadPoolExecutor(jobs) as pool:
            list(pool.map(lambda worker: self.work(worker, queue), workers))
        print(f"{sum(worker.cpu_s for worker in workers):.0f} s of CPU time")

    def report(self, methods: list[str]) -> bool:
        by_method = [self.results(method) for method in methods]
        results = [result for some in by_method for result in some]
        problems = list(filter(None, map(self.expected.surprise, results)))
        if not all(by_method):
            problems.append(f"{by_method.count([])} of {len(methods)} methods have not run")
        elif all(of_all := [self.results(method) for method in self.adapter.methods]):
            problems += [f"UNUSED ENTRY  {pattern}" for pattern in self.expected.unused(
                [result for some in of_all for result in some])]
        for problem in problems:
            print(problem)
        counts = Counter(result.status for result in results)
        reasons = Counter(self.expected.reason(result) for result in results
                          if result.status == "failed")
        print(f"{counts['passed']} of {len(results) - counts['skipped']} tests passed; "
              f"{counts['skipped']} more are disabled or use no node")
        print("expected failures:", ", ".join(f"{reasons[name]} {name}" for name in REASONS))
        print(f"{len(problems)} problems; the logs are in {OUT / self.server}")
        return not problems


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("names", nargs="*", metavar="CLASS[#METHOD]", help="run these, also again")
    parser.add_argument("--jobs", type=int, default=min(JOBS_PER_CORE * usable_cores(), JOBS_MAX),
                        help="tests at a time")
    parser.add_argument("--part", type=size.part, default="1/1", metavar="K/N",
                        help="only every Nth method, from the Kth on")
    parser.add_argument("--keep", action="store_true", help="accept results of earlier builds")
    parser.add_argument("--report", action="store_true", help="run nothing")
    parser.add_argument("--server", choices=("craft", "craft-defaults", "kafka"), default="craft",
                        help="craft-defaults: with craft's defaults in place of Kafka's; "
                        "kafka: a control run against Apache Kafka itself")
    options = parser.parse_args()
    if not shutil.which("javac") or subprocess.call([*isolated(Path(os.devnull)), "true"]):
        print("SKIPPED  Kafka's tests need a JDK and network namespaces")
        sys.exit(SKIPPED)
    suite = Suite(options.server, options.keep)
    methods = suite.adapter.methods
    for name in options.names:
        if not any(matches(method, name) for method in methods):
            parser.error(f"no test matches {name}; see {suite.adapter.dir}/methods")
    if options.names:
        methods = [method for method in methods
                   if any(matches(method, name) for name in options.names)]
    methods = methods[options.part]
    if not options.report:
        suite.run([method for method in methods if options.names or not suite.results(method)],
                  options.jobs)
    sys.exit(0 if suite.report(methods) else 1)


if __name__ == "__main__":
    main()
