#!/usr/bin/python3
"""One step of the night: a partition test with the next row of a matrix of jepsen/run's switches.

    tests/night_jepsen.py SEED [OPTION…]     the options are added to those of jepsen/run
    tests/night_jepsen.py SEED --only OPTION…     these options in place of a row

With CRAFT_SIZE=small the test is brief and has no drawn features, and the options after a word
--small are added, too.

Consecutive seeds go through all rows. The fault profile, the site and the drawn features change
with the seed, too. A valid result is deleted; "unknown" counts as a finding, as nothing was shown.
"""
import itertools
import os
import shlex
import shutil
import subprocess
import sys
import zlib
from random import Random

from programs import ROOT
from run import SKIPPED
from size import IS_SMALL

sys.path.append(os.path.join(ROOT, "jepsen"))
from features import ALL, GROUPS, RECORDS, TRANSACTIONS

TIERED = "--with=tiered"  # only in namespaces, so not with a proxy
# The workloads on which a switch has an effect. Those of eos always subscribe.
SWITCHES = {"--subscribe": GROUPS - {"eos"}, "--no-idempotent": RECORDS - TRANSACTIONS,
            "--crash-clients": ALL, "--unsynced": ALL, TIERED: RECORDS}
PROFILES = ("jepsen", "storm", "brief")
PROXY_EVERY = 7
TIME_LIMIT_S = 300  # every family of faults has its turn
# Two faults begin within 8 s. With this seed each is the first kind of its family.
BRIEF = ("--profile brief --seed 0 --rate 40 --time-limit 13 --final-time-limit 60 "
         "--set broker.session.timeout.ms=3000 --set broker.heartbeat.interval.ms=500 "
         "--set transaction.abort.timed.out.transaction.cleanup.interval.ms=1000").split()


def matrix() -> list[list[str]]:
    """Each workload with each subset of its switches, shuffled so that a short night has a mix."""
    rows = []
    for workload in sorted(ALL):
        switches = [name for name, workloads in SWITCHES.items() if workload in workloads]
        rows += [["--workload", workload, *chosen] for count in range(len(switches) + 1)
                 for chosen in itertools.combinations(switches, count)]
    Random(0).shuffle(rows)
    return rows


def options(seed: int) -> list[str]:
    rows = matrix()
    row = rows[seed % len(rows)]
    return [*row, "--profile", PROFILES[seed % len(PROFILES)],
            *["--proxy"] * (seed % PROXY_EVERY == 0 and TIERED not in row), "--nemesis", "all",
            "--if-possible", "--draw", "--seed", str(seed), "--time-limit", str(TIME_LIMIT_S)]


def command_line(seed: int, given: list[str], is_small: bool) -> list[str]:
    at = [*given, "--small"].index("--small")
    # All steps start with the same seed, and would otherwise draw the same features and faults.
    own_seed = seed + zlib.crc32(" ".join(given[:at]).encode()) % 1000 * 1_000_000
    words = ["--seed", str(own_seed), "--time-limit", str(TIME_LIMIT_S), *given[1:at]] \
        if given[:1] == ["--only"] else [*options(seed), *given[:at]]
    if is_small:
        return [word for word in words if word != "--draw"] + BRIEF + given[at + 1:]
    return words


def main() -> int:
    if len(sys.argv) < 2 or not sys.argv[1].isdecimal():
        sys.exit(__doc__)
    if {"--java", "java"} & {*sys.argv} and \
            subprocess.run([f"{ROOT}/scripts/kafka-tool.sh", "--fetch"]).returncode == SKIPPED:
        return SKIPPED
    out = os.path.join(os.environ.get("CRAFT_TEST_DIR", f"{ROOT}/build/night/jepsen"), sys.argv[1])
    command = ["jepsen/run", "--out", out, *command_line(int(sys.argv[1]), sys.argv[2:], IS_SMALL)]
    if TIERED in command and os.geteuid() != 0:
        command.remove(TIERED)
    print(shlex.join(command), flush=True)
    status = subprocess.run(command, cwd=ROOT).returncode
    if status == 0:
        shutil.rmtree(out)
    return status


if __name__ == "__main__":
    sys.exit(main())
