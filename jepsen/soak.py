#!/usr/bin/python3
"""Runs one drawn test after the other, and keeps an account of them.

    jepsen/soak.py --minutes 120 --jobs 3 --rate 50

Workload, faults, profile and features of a test follow from its seed. Each test adds a line to
account.jsonl and index.html in --out, and a later call continues with the next seed. Only the
results of tests that are not valid are kept. Exit status: 1 if a test of this call is INVALID, 2
if none is valid.

Seven consecutive seeds, from a multiple of seven, have every family of faults.
"""
import argparse
import glob
import math
import os
import re
import shutil
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor, as_completed
from random import Random

import account
from account import Entry
from failure import status_of
from features import RECORDS
from nemesis import FAMILIES, OF_RECORDS
from paths import BIN, HERE, RESULTS
from verdict import INVALID, UNKNOWN, VALID, WORDS
from workloads import WORKLOADS

FAMILIES_AT_ONCE = 4
# Records have more ways to go wrong than registers.
ROTATION = [*WORKLOADS, "append", "txn", "eos", "compact", "txn"]


def draw(seed: int) -> list[str]:
    """The families are dealt out to consecutive seeds: each comes once before any comes again."""
    rounds = -(-len(FAMILIES) // FAMILIES_AT_ONCE)
    order = Random(seed // rounds).sample(list(FAMILIES), len(FAMILIES))
    rng = Random(seed)
    profile, unsynced = rng.choice(("jepsen", "storm", "brief")), rng.random() < 0.3
    families, workload = order[seed % rounds::rounds], ROTATION[seed % len(ROTATION)]
    if OF_RECORDS & set(families) and workload not in RECORDS:
        workload = rng.choice(sorted(RECORDS))
    has_xfs = rng.random() < 0.5 and os.geteuid() == 0 and bool(shutil.which("mkfs.xfs"))
    return ["--seed", str(seed), "--workload", workload, "--draw", "--nemesis", ",".join(families),
            "--profile", profile, *["--unsynced"] * unsynced, *["--file-system", "xfs"] * has_xfs]


def test(seed: int, arguments: argparse.Namespace) -> Entry:
    words = [*draw(seed), "--time-limit", str(arguments.time_limit), "--rate", str(arguments.rate),
             "--concurrency", str(arguments.concurrency), *["--java"] * arguments.java]
    out = os.path.join(arguments.out, str(seed))
    version = subprocess.check_output([os.path.join(BIN, "craft"), "--version"], text=True)
    run = subprocess.run([os.path.join(HERE, "run"), *words, "--out", out], text=True,
                         stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    os.makedirs(out, exist_ok=True)
    with open(os.path.join(out, "output.txt"), "w", encoding="utf-8") as file:
        file.write(run.stdout)
    result = max(glob.glob(f"{glob.escape(out)}/*/"), default=out)  # the newest
    findings, struck = account.findings_in(result), account.struck_in(result)
    if run.returncode == VALID:
        shutil.rmtree(out)
    features = re.findall(r"--with \S+", run.stdout)[:1]
    return Entry(seed, arguments.time_limit / 60, version.strip(),
                 WORDS.get(run.returncode, "unknown"), " ".join(words + features), findings,
                 struck, os.path.relpath(result, arguments.out))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("--minutes", type=float, default=120, metavar="N", help="of faults, in all tests (120)")
    add("--jobs", type=int, default=1, metavar="N", help="clusters side by side (1)")
    add("--time-limit", type=int, default=180, metavar="S", help="of each test (180)")
    add("--rate", type=int, default=100, metavar="HZ", help="of each test (100)")
    add("--concurrency", type=int, default=3, metavar="N", help="clients on each machine (3)")
    add("--seed", type=int, help="of the first test (the next after those of the account)")
    add("--java", action="store_true", help="also features that need Java")
    add("--out", default=RESULTS + "-soak", metavar="DIR", help="(%(default)s)")
    arguments = parser.parse_args()
    if arguments.jobs < 1 or arguments.time_limit < 1:
        parser.error("--jobs and --time-limit are at least 1")
    os.makedirs(arguments.out, exist_ok=True)
    first = max((one.seed + 1 for one in account.read(arguments.out)), default=0) \
        if arguments.seed is None else arguments.seed
    seeds = range(first, first + math.ceil(60 * arguments.minutes / arguments.time_limit))
    verdicts = set()
    pool = ThreadPoolExecutor(arguments.jobs)
    try:
        for done in as_completed([pool.submit(test, seed, arguments) for seed in seeds]):
            entry = done.result()
            verdicts.add(entry.verdict)
            print(f"{entry.verdict:8} {entry.test}", *entry.findings, sep="\n    ", flush=True)
            account.add(arguments.out, entry)
    finally:
        pool.shutdown(cancel_futures=True)
    print(account.summary(account.read(arguments.out)))
    return INVALID if WORDS[INVALID] in verdicts else \
        UNKNOWN if seeds and WORDS[VALID] not in verdicts else VALID


if __name__ == "__main__":
    sys.exit(status_of(main))
