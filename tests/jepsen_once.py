#!/usr/bin/python3
"""Transactions of impatient librdkafka clients under late requests, lost responses, moves, kills
and pauses. No committed record may be missing, and no aborted one visible.

    tests/jepsen_once.py SEED [COUNT [OPTION…]]     the options are added to those of jepsen/run

It runs tests with the next seeds until COUNT transactions (100,000) have sent records and ended.
Every test must be valid. With CRAFT_SIZE=small it runs one short test.
"""
import glob
import itertools
import json
import os
import shutil
import subprocess
import sys
from collections import Counter
from typing import Any

from size import IS_SMALL

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path.append(os.path.join(ROOT, "jepsen"))
import series

COUNT = 100_000
ROUND_S = 24 if IS_SMALL else 40
ROUNDS = 1 if IS_SMALL else 6
# One in so many requests is late, and as many responses are lost. Each costs its client up to a
# second, so the long test has fewer.
ONE_IN = 60 if IS_SMALL else 400
CLIENTS = ["client-1", "client-2"]
LOAD = ("--workload txn --set broker.session.timeout.ms=3000 "
        "--set broker.heartbeat.interval.ms=500 "
        "--set transaction.abort.timed.out.transaction.cleanup.interval.ms=1000").split()
# A fetch for each commit would take more CPU time than the transactions.
HEAVY = "--rate 2000 --consumer queued.min.messages=1".split()


def schedule() -> list[dict[str, Any]]:
    """Connections break all the time. The other faults hit leaders and coordinators by turns.
    A move comes last, since its commands may hold the schedule up."""
    faults: list[dict[str, Any]] = [
        {"family": family, "kind": "reset", "from_s": 0, "to_s": ROUNDS * ROUND_S,
         "value": {"clients": CLIENTS, "what": "reset", "one_in": ONE_IN}}
        for family in ("late", "mute")]
    for number in range(ROUNDS):
        killed, paused = ("leader", "coordinator")[::-1 if number % 2 else 1]
        faults += [{"family": family, "kind": kind, "from_s": number * ROUND_S + from_s,
                    "to_s": number * ROUND_S + to_s} for family, kind, from_s, to_s in (
                        ("kill", killed, 6, 10), ("pause", paused, 12, 16),
                        ("move", "all", 18, 22))]
    return faults


def main() -> int:
    if len(sys.argv) < 2 or not all(word.isdecimal() for word in sys.argv[1:3]):
        sys.exit(__doc__)
    wanted = int(sys.argv[2]) if sys.argv[2:] else 1 if IS_SMALL else COUNT
    ends: Counter[str] = Counter()
    for seed in itertools.count(int(sys.argv[1])):
        out = os.path.join(os.environ.get("CRAFT_TEST_DIR", f"{ROOT}/build/night/once"), str(seed))
        shutil.rmtree(out, ignore_errors=True)
        os.makedirs(out)
        with open(f"{out}/schedule.json", "w", encoding="utf-8") as file:
            json.dump(schedule(), file, indent=1)
        status = subprocess.run(
            [f"{ROOT}/jepsen/run", "--replay", f"{out}/schedule.json", "--seed", str(seed), "--out",
             out, "--time-limit", str(ROUNDS * ROUND_S), *LOAD, *HEAVY * (not IS_SMALL),
             *sys.argv[3:]]).returncode
        if status != 0:
            return status
        history, = glob.glob(f"{glob.escape(out)}/*/history.edn")
        ends.update(write.end for write in series.writes(history))
        shutil.rmtree(out)
        print(f"{ends.total():,} transactions with records: {ends['ok']:,} committed, "
              f"{ends[series.ABORTED]:,} given up on purpose, {ends['fail']:,} failed, "
              f"{ends['info']:,} without a result", flush=True)
        if ends.total() >= wanted:
            break
    return 0


if __name__ == "__main__":
    sys.exit(main())
