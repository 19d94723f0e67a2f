#!/usr/bin/python3
"""Transactions of impatient librdkafka clients under late requests, lost responses, moves, kills
and pauses. No committed record may be missing, and no aborted one visible.

    tests/jepsen_once.py [--cloud|--long] SEED [COUNT [OPTION…]]     more options for jepsen/run

It runs tests with the next seeds until COUNT transactions (100,000) have sent records and ended.
Every test must be valid. With CRAFT_SIZE=small it runs one short test.

With --cloud each sync takes 1 ms more, and producers fill a window of two requests. The brokers'
logs must then show in every test that they took their paths for such disks; the short one only
counts, since it holds few windows.

With --long the faults are cuts, pauses and withheld connections of 5 to 120 s, the nodes have their
default timeouts, every second producer is steady, and COUNT is 20,000.
"""
import glob
import itertools
import json
import os
import re
import shutil
import subprocess
import sys
from collections import Counter
from pathlib import Path
from random import Random
from typing import Any

from size import IS_SMALL

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path.append(os.path.join(ROOT, "jepsen"))
import series
from network import both_ways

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
CLOUD = "--with cloud-disks,pipeline --producer max.in.flight=2".split()
# A broker's debug line for each path. A fetcher logs its line once a second at most.
CLOUD_PATHS = {"held windows of transactional requests": rb"requests are held .* transactional=1",
               "fetches beside a sync": rb"fetcher: goes on beside a sync"}

LONG_COUNT = 20_000
LONG_S = 30 if IS_SMALL else 480
LONG_LOAD = ("--workload txn --with steady --concurrency 8 --consumer queued.min.messages=1 "
             f"--rate {40 if IS_SMALL else 120}").split()
# The lengths of its faults: each but the shortest outlasts a timeout of the nodes or the clients.
LONG_FAULTS_S = (5, 12) if IS_SMALL else (5, 12, 22, 25, 33, 48, 65, 120)
BROKERS = ["broker-1", "broker-2", "broker-3"]
CONTROLLERS = ["controller-1", "controller-2", "controller-3"]


def cut_or_pause(rng: Random) -> dict[str, Any]:
    one, other = rng.sample(BROKERS, 2)

    def cut(kind: str, others: list[str]) -> dict[str, Any]:
        return {"family": "partition", "kind": kind,
                "value": {"pairs": sorted(both_ways([one], others))}}
    return rng.choice([*[cut("two brokers", [other])] * 3,
                       cut("a broker from the controllers", CONTROLLERS),
                       {"family": "partition", "kind": "leader-alone"},
                       *({"family": "pause", "kind": kind}
                         for kind in ("leader", "coordinator", "active-controller"))])


def withhold(rng: Random) -> dict[str, Any]:
    return {"family": "withhold", "kind": rng.choice(("reset", "silence"))}


def long_schedule(rng: Random) -> list[dict[str, Any]]:
    """Connections are withheld beside the other faults. After each fault the load goes on for as
    long again, since Linux's last retransmission may take that long."""
    faults = []
    for draw in cut_or_pause, withhold:
        from_s = 5
        while fitting := [one for one in LONG_FAULTS_S if from_s + 2 * one <= LONG_S]:
            lasts_s = rng.choice(fitting)
            faults.append({**draw(rng), "from_s": from_s, "to_s": from_s + lasts_s})
            from_s += 2 * lasts_s
    return faults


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


def took_cloud_paths(out: str) -> bool:
    counts: Counter[str] = Counter()
    for log in Path(out).glob("*/broker-*.log"):
        text = log.read_bytes()
        counts.update({path: len(re.findall(line, text)) for path, line in CLOUD_PATHS.items()})
    print("logged:", ", ".join(f"{counts[path]:,} {path}" for path in CLOUD_PATHS), flush=True)
    return all(counts[path] for path in CLOUD_PATHS)


def main() -> int:
    is_cloud, is_long = (sys.argv[1:2] == [flag] for flag in ("--cloud", "--long"))
    words = sys.argv[1 + is_cloud + is_long:]
    if not words or not all(word.isdecimal() for word in words[:2]):
        sys.exit(__doc__)
    wanted = int(words[1]) if words[1:] else 1 if IS_SMALL else LONG_COUNT if is_long else COUNT
    load = ["--time-limit", str(LONG_S), *LONG_LOAD] if is_long else \
        ["--time-limit", str(ROUNDS * ROUND_S), *LOAD, *HEAVY * (not IS_SMALL), *CLOUD * is_cloud]
    ends: Counter[str] = Counter()
    for seed in itertools.count(int(words[0])):
        out = os.path.join(os.environ.get("CRAFT_TEST_DIR", f"{ROOT}/build/night/once"), str(seed))
        shutil.rmtree(out, ignore_errors=True)
        os.makedirs(out)
        with open(f"{out}/schedule.json", "w", encoding="utf-8") as file:
            json.dump(long_schedule(Random(seed)) if is_long else schedule(), file, indent=1)
        status = subprocess.run(
            [f"{ROOT}/jepsen/run", "--replay", f"{out}/schedule.json", "--seed", str(seed), "--out",
             out, *load, *words[2:]]).returncode
        if status != 0:
            return status
        if is_cloud and not took_cloud_paths(out) and not IS_SMALL:
            sys.exit(f"the brokers have not taken every path for a cloud disk: {out}")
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
