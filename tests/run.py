#!/usr/bin/python3
"""Runs the tests that `make test` has built and says how each of them ended.

    tests/run.py                 all of them, but for those of `make night`
    tests/run.py e2e raft        only those whose names hold one of these words
    tests/run.py --list          their names

A test is a program: exit 0 is passed, 77 is skipped (its last line says why), anything else is
failed. A program that prints Check's summary, or a last line "N passed, N failed, N skipped",
counts for as many tests. The output of test NAME is build/test/NAME/output.log. As many run at a
time as two cores are enough for; beside one that measures time nothing does (programs.py).

CRAFT_BIN is where end-to-end tests find the programs (build/asan/bin), and CRAFT_VARIANT is
the build that the unit tests are from (asan).
"""
import argparse
import json
import os
import re
import shutil
import subprocess
import sys
import threading
import time

from programs import ROOT, Test, all_tests

SKIPPED = 77
TAIL_LINES = 40
REPEATED_LINES = 20
CORES = 2
SLOWEST = 20

SETTINGS = {
    "ASAN_OPTIONS": "abort_on_error=1:detect_leaks=1:strict_string_checks=1",
    "UBSAN_OPTIONS": "print_stacktrace=1:halt_on_error=1",
    # What waits has a deadline of its own; Check would end what computes for 4 s, sanitizers and
    # programs beside it included.
    "CK_DEFAULT_TIMEOUT": "60",
}


def execute(test: Test) -> int | None:
    """Runs the program; its exit status, or None when it was out of time. Nothing of it is left."""
    shutil.rmtree(test.dir, ignore_errors=True)
    os.makedirs(os.path.join(test.dir, "corpus") if "fuzz" in test.name else test.dir)
    env = {**os.environ, **SETTINGS, "CRAFT_TEST_DIR": test.dir, "PYTHONUNBUFFERED": "1"}
    env.setdefault("CRAFT_BIN", os.path.join(ROOT, "build/asan/bin"))
    report = os.path.join(test.dir, "report.json")
    with open(test.log, "wb") as log:
        subprocess.run(["/usr/bin/python3", "tests/supervise.py", str(test.timeout_s), report,
                        *test.command], cwd=ROOT, env=env, stdin=subprocess.DEVNULL, stdout=log,
                       stderr=subprocess.STDOUT)
    if not os.path.exists(report):
        return 127
    with open(report, encoding="utf-8") as file:
        found = json.load(file)
    test.cpu_s = found["cpu_s"]
    status = found["status"]
    return None if status is None else int(status)


CHECK_SUMMARY = re.compile(r"^\d+%: Checks: (\d+), Failures: (\d+), Errors: (\d+)$", re.M)
NOISE = re.compile(r"ok +\d|%\d\|")  # cases that passed, and what librdkafka logs
OUR_SUMMARY = re.compile(r"^(\d+) passed, (\d+) failed, (\d+) skipped$", re.M)


def count(test: Test, status: int | None, output: str) -> None:
    """What a program was worth: as many tests as it says, and at least one."""
    if status == SKIPPED:
        test.skipped = 1
        return
    for checks, failures, errors in CHECK_SUMMARY.findall(output):
        test.failed += int(failures) + int(errors)
        test.passed += int(checks) - int(failures) - int(errors)
    for passed, failed, skipped in OUR_SUMMARY.findall(output)[-1:]:
        test.passed += int(passed)
        test.failed += int(failed)
        test.skipped += int(skipped)
    if status != 0 and test.failed == 0:
        test.failed = 1
    if status == 0 and test.passed + test.failed + test.skipped == 0:
        test.passed = 1


def logs_of(test: Test) -> list[str]:
    """Its output, and the logs of the nodes of its clusters."""
    found = [test.log]
    for folder, _, names in os.walk(test.dir):
        found += [os.path.join(folder, name) for name in sorted(names)
                  if re.match(r"(broker|controller)-\d+\.log$", name)]
    return found


def show(test: Test, status: int | None, output: str) -> None:
    lines = output.rstrip().split("\n")
    word = "FAIL" if test.failed else "ok" if test.passed else "skip"
    counts = f"{test.passed + test.failed + test.skipped}"
    if test.skipped and word != "skip":
        counts += f", {test.skipped} skipped"
    note = f" ({counts})" if word == "ok" else ""
    if word == "skip":
        note = ": " + lines[-1]
    elif word == "FAIL":
        note = ": out of time" if status is None else f": exit {status}"
    print(f"{word:4} {test.seconds:7.1f}s  {test.name}{note}", flush=True)
    for line in lines:
        if line.startswith("SKIPPED ") and word != "FAIL":
            print("    " + line, flush=True)
    if word == "FAIL":
        for line in lines[-TAIL_LINES:]:
            print("    | " + line)
        for path in logs_of(test):
            print("    log: " + os.path.relpath(path, ROOT))
        sys.stdout.flush()


class Runner:
    """Starts the next test for which cores are left: those that want all of them first, then
    clusters beside programs that compute."""

    def __init__(self, tests: list[Test]) -> None:
        clusters = [test for test in tests if test.cores < 1]
        others = sorted((test for test in tests if test.cores == 1), key=lambda t: -t.timeout_s)
        mixed = []
        while clusters or others:
            mixed += clusters[:2] + others[:6]
            clusters, others = clusters[2:], others[6:]
        self.waiting = [test for test in tests if test.cores > 1] + mixed
        self.free = float(CORES)
        self.change = threading.Condition()

    def run_one(self, test: Test) -> None:
        start = time.monotonic()
        test.failed = 1  # unless it comes to an end
        try:
            status = execute(test)
            test.seconds = time.monotonic() - start
            with open(test.log, errors="replace", encoding="utf-8") as log:
                output = log.read()
            test.failed = 0
            count(test, status, output)
            with self.change:
                show(test, status, output)
        finally:
            with self.change:
                self.free += test.cores
                self.change.notify()

    def next(self) -> Test:
        """Waits for room."""
        while True:
            for test in self.waiting:
                if test.cores <= self.free:
                    self.waiting.remove(test)
                    self.free -= test.cores
                    return test
            self.change.wait()

    def run(self) -> None:
        threads = []
        while self.waiting:
            with self.change:
                test = self.next()
            threads.append(threading.Thread(target=self.run_one, args=[test]))
            threads[-1].start()
        for thread in threads:
            thread.join()


def show_slowest(tests: list[Test]) -> None:
    print(f"the slowest {min(SLOWEST, len(tests))}, with the processor time that they took:")
    for test in sorted(tests, key=lambda test: -test.seconds)[:SLOWEST]:
        print(f"     {test.seconds:7.1f}s {test.cpu_s:7.1f}s  {test.name}")


def show_failures(tests: list[Test]) -> None:
    """Once more, where a reader of the last lines finds them."""
    for test in (test for test in tests if test.failed):
        with open(test.log, errors="replace", encoding="utf-8") as log:
            lines = log.read().rstrip().split("\n")
        print(f"failed: {test.name}")
        for line in [line for line in lines if not NOISE.match(line)][-REPEATED_LINES:]:
            print("    | " + line)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("words", nargs="*", help="only tests whose names hold one of them")
    parser.add_argument("--list", action="store_true", help="print their names")
    given = parser.parse_args()
    words = given.words
    tests = [test for test in all_tests()
             if (any(word in test.name for word in words) if words else not test.asked)]
    if given.list:
        print("\n".join(test.name for test in tests))
        return
    if not words:
        print("SKIPPED  injected bugs, other clients, more seeds: make night", flush=True)
    start = time.monotonic()
    Runner(tests).run()
    if len(tests) > 1:
        show_slowest(tests)
    show_failures(tests)
    print(f"{len(tests)} programs in {time.monotonic() - start:.0f} s")
    passed = sum(test.passed for test in tests)
    failed = sum(test.failed for test in tests)
    print(f"{passed} passed, {failed} failed, {sum(test.skipped for test in tests)} skipped")
    sys.exit(1 if failed > 0 or passed == 0 else 0)


if __name__ == "__main__":
    main()
