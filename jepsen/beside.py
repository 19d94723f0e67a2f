#!/usr/bin/python3
"""Puts craft and Apache Kafka through the same faults and shows side by side what clients felt.

    jepsen/beside.py                    an hour: tests of ten minutes, of one and the other in turn
    jepsen/beside.py --minutes 1 --time-limit 120 --nemesis kill    one of each, two minutes long

`make e2e-java-faults` builds what it needs and calls it. Faults come one at a time (--profile
single), and for a seed they are the same and of the same kind; who leads at that moment is up to
the cluster. Both have the settings that they come with. Exit status: that of the first test of
craft that is not valid, or 77 without Java.
"""
import argparse
import json
import os
import re
import subprocess
import sys
import time
from dataclasses import dataclass, field
from statistics import median

from drivers.driver import ROOT
from outages import Outage, of_result

CLUSTERS = {"craft": "craft", "kafka": "Apache Kafka"}
SKIPPED = 77
SEED_STEP = 3  # so many turns of all kinds has a test of ten minutes


@dataclass
class Results:
    """Of all tests of a cluster."""

    outages: list[Outage] = field(default_factory=list)
    verdicts: list[str] = field(default_factory=list)
    status: int = 0  # of the first that is not valid

    def of(self, fault: str) -> list[Outage]:
        return [one for one in self.outages if one.fault == fault]


def test(driver: str, seed: int, arguments: argparse.Namespace, results: Results) -> None:
    """One test, and what its verdict says that is not well."""
    run = subprocess.run(
        [os.path.join(ROOT, "jepsen/run"), "--driver", driver, "--seed", str(seed),
         "--nemesis", arguments.nemesis, "--profile", "single", "--rate", str(arguments.rate),
         "--time-limit", str(arguments.time_limit), "--out", os.path.join(arguments.out, driver)],
        stdout=subprocess.PIPE, text=True)
    results.status = results.status or run.returncode
    words, _, directory = run.stdout.strip().rpartition("\n")[2].partition(": ")
    bad = re.findall(r"^(?:INVALID|unknown) +.*: .*", run.stdout, re.M)[:-1]
    results.verdicts.append(f"seed {seed}: {'; '.join([words, *bad])[:1000]}")
    print(f"{CLUSTERS[driver]}, {results.verdicts[-1]}", flush=True)
    if os.path.exists(os.path.join(directory, "history.edn")):
        results.outages += of_result(directory)


def cell(values: list[float]) -> str:
    """The median, and the longest of several."""
    if not values:
        return ""
    return f"{median(values):.1f}" + (f" ({max(values):.1f})" if len(values) > 1 else "")


def table(results: dict[str, Results]) -> str:
    lines = ["| fault | " + " | ".join(
        f"{name}: {what}" for what in ("writes stop, s", "first after it, s")
        for name in CLUSTERS.values()) + " |", "|---|" + "---|" * 2 * len(CLUSTERS)]
    faults = sorted({one.fault for result in results.values() for one in result.outages})
    for fault in faults:
        found = [result.of(fault) for result in results.values()]
        cells = [*(cell([one.stopped_s for one in of_one]) for of_one in found),
                 *(cell([one.after_s for one in of_one]) for of_one in found)]
        lines.append(f"| {fault} | {' | '.join(cells)} |")
    return "\n".join(lines)


def report(results: dict[str, Results]) -> str:
    verdicts = [f"{CLUSTERS[driver]}, {verdict}" for driver, result in results.items()
                for verdict in result.verdicts]
    return "\n\n".join([table(results), *verdicts]) + "\n"


def save(results: dict[str, Results], directory: str) -> None:
    """After each pair of tests, so that what was found outlives who stops it."""
    with open(os.path.join(directory, "beside.md"), "w", encoding="utf-8") as file:
        file.write(report(results))
    with open(os.path.join(directory, "beside.json"), "w", encoding="utf-8") as file:
        json.dump({driver: [vars(one) for one in result.outages]
                   for driver, result in results.items()}, file, indent=1)


def main() -> int:
    parser = argparse.ArgumentParser(description=(__doc__ or "").split("\n", maxsplit=1)[0])
    add = parser.add_argument
    add("--minutes", type=int, default=60, metavar="N",
        help="so many tests of each as there is time for, but one (60)")
    add("--time-limit", type=int, default=570, metavar="S", help="of each test (570)")
    add("--nemesis", default="all", metavar="NAME,…", help="as of jepsen/run (all)")
    add("--rate", type=int, default=200, metavar="HZ", help="as of jepsen/run (200)")
    add("--seed", type=int, default=1)
    add("--out", default=os.path.join(ROOT, "build/jepsen-beside", time.strftime("%Y%m%dT%H%M%S")),
        metavar="DIR", help="where results go (build/jepsen-beside)")
    arguments = parser.parse_args()
    jars = subprocess.run([os.path.join(ROOT, "scripts/kafka-tool.sh"), "--fetch"])
    if jars.returncode != 0:
        return jars.returncode
    results = {driver: Results() for driver in CLUSTERS}
    began_s = time.monotonic()
    took_s = 0.0  # the last pair of tests
    while took_s == 0 or time.monotonic() + took_s < began_s + 60 * arguments.minutes:
        pair_began_s = time.monotonic()
        for driver, result in results.items():
            test(driver, arguments.seed, arguments, result)
        arguments.seed += SEED_STEP
        took_s = time.monotonic() - pair_began_s
        save(results, arguments.out)
    print(f"\n{report(results)}\n{arguments.out}")
    return results["craft"].status


if __name__ == "__main__":
    sys.exit(main())
