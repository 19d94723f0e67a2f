#!/usr/bin/python3
"""A half-migrated cluster beside Apache Kafka alone: each event at each stage (rolling_cells.py).

    tests/clients/rolling_matrix.py all                  also `make e2e-migrate MATRIX=all`
    tests/clients/rolling_matrix.py 3.9.1 canary cut-    a release, a stage, events that begin so
    tests/clients/rolling_matrix.py --table              only prints the stored results

A cell fails if an acks=all record is lost, or if the site does not return to its stage by itself,
with full ISRs. Failures of Kafka alone are only reported. Each site runs its events in turn, in
namespaces of its own. It needs nft, and what kafka_migrate.py needs.

Three partitions have three replicas and min.insync.replicas=2. Each gets four records a second with
acks=all and four with acks=1. A cell shows the longest time without an acks=all write, in seconds,
and the lost acks=1 records. In Kafka alone, Kafka's nodes take the place of craft's.
"""
from __future__ import annotations

import argparse
import contextlib
import json
import os
import re
import subprocess
import sys
import time
from concurrent.futures import Future, ThreadPoolExecutor
from functools import partial
from typing import Any

from ends import finish
from nodes import enter_world_with, fetch_jars, run
from rolling_cells import ALONE, EVENTS, INTERVAL_S, STAGES, MatrixSite, measure

from lib import BIN, DIR, SKIPPED  # isort: skip (ends.py finds it)
from cores import usable_cores  # isort: skip
from size import part  # isort: skip

RELEASES = ["2.8.2", "3.9.1"]
STAGGER_S = 20  # between the starts of two sites, whose JVMs would otherwise starve each other
MARGIN_S = 3  # a smaller difference to Kafka alone is noise

Cell = dict[str, Any]


def load_results(path: str) -> dict[tuple[str, str, str], Cell]:
    """The latest result of each cell."""
    with open(path, encoding="utf-8") as file:
        return {(cell["release"], cell["stage"], cell["event"]): cell
                for cell in map(json.loads, file)}


def counterpart(event: str) -> str:
    """The event of Kafka alone that it is compared with."""
    return {"cut-craft-controller": "cut-kafka-broker",
            "take-over-paused": "pause-kafka-controller",
            "take-over-killed": "kill-kafka-controller"}.get(
                event, re.sub("craft-(broker|controller)", r"kafka-\1", event))


def is_worse(cell: Cell, alone: Cell) -> bool:
    return bool(cell["silence_all_s"] > alone["silence_all_s"] + MARGIN_S or
                cell["lost_one"] > alone["lost_one"] + MARGIN_S / INTERVAL_S)


def describe(cell: Cell | None, alone: Cell | None = None) -> str:
    if cell is None:
        return ""
    text = f"{cell['silence_all_s']:.0f} s" if "silence_all_s" in cell else "not measured"
    if cell.get("lost_one"):
        text += f", {cell['lost_one']} lost"
    if cell["failure"]:
        return f"FAILED: {text}"
    return f"**{text}**" if alone and not alone["failure"] and is_worse(cell, alone) else text


def print_table(path: str) -> None:
    cells = load_results(path)
    print("The longest time without an acks=all write, and lost acks=1 records. "
          "Bold: worse than Kafka alone.")
    for release in sorted({release for release, _, _ in cells}):
        print(f"\n| Apache Kafka {release} | {' | '.join(STAGES)} |\n|---|{'---:|' * len(STAGES)}")
        for event in EVENTS:
            alone = cells.get((release, ALONE, counterpart(event)))
            row = [describe(cells.get((release, stage, event)), alone) for stage in STAGES]
            if any(row):
                print(f"| {event} | {' | '.join([describe(alone), *row[1:]])} |")
    for key, cell in cells.items():
        if cell["failure"]:
            print(f"\n{' '.join(key)}: {cell['failure'][:600]}\n    logs: {cell['logs']}")


def run_site(release: str, stage: str, events: list[str], path: str) -> None:
    """The event after a failed one gets a new site."""
    version = subprocess.check_output([f"{BIN}/craft", "--version"], text=True).strip()
    failed = []
    while events:
        site = MatrixSite(f"{release}-{stage}-{events[0]}", release)
        with site:
            site.start()
            with site.load():
                site.migrate_to(stage)
            assert site.count_lost()[-1] == 0, "acks=all records were lost before the first event"
            while events:
                event = events.pop(0)
                if (cell := measure(site, event)) is None:
                    continue
                cell |= {"release": release, "stage": stage, "event": event, "craft": version,
                         "logs": site.dir}
                with open(path, "a", encoding="utf-8") as file:
                    file.write(json.dumps(cell) + "\n")
                print(f"    {release} {stage} {event}: {describe(cell)}", flush=True)
                if cell["failure"]:
                    failed.append(event)
                    break
    assert stage == ALONE or not failed, f"failed events: {failed}"


def run_sites(sites: list[tuple[str, str]], events: list[str], path: str, jobs: int) -> list[str]:
    def run_one(release: str, stage: str) -> str:
        if fetch_jars(release).returncode == SKIPPED:
            return "skipped"
        status = subprocess.run([sys.executable, sys.argv[0], "--site", "--results", path, release,
                                 stage, *events]).returncode
        return {0: "passed", SKIPPED: "skipped"}.get(status, "failed")
    with ThreadPoolExecutor(jobs) as pool:
        ends: list[Future[str]] = []
        for site in sites:
            time.sleep(STAGGER_S if ends else 0)
            ends.append(pool.submit(run_one, *site))
        return [end.result() for end in ends]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter,
                                     epilog=f"stages: {' '.join(STAGES)}\n"
                                            f"events: {' '.join(EVENTS)}")
    parser.add_argument("words", nargs="*", help="releases, stages and events; default: all")
    parser.add_argument("--results", default=f"{DIR}/results.jsonl", help="it is appended to")
    parser.add_argument("--jobs", type=int, default=2 * usable_cores(),
                        help="sites that run at once; default: two for each core")
    parser.add_argument("--part", type=part, default="1/1", metavar="K/N",
                        help="only every Nth event, from the Kth on")
    parser.add_argument("--table", action="store_true", help="run nothing")
    parser.add_argument("--site", action="store_true", help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.site:
        release, stage, *events = options.words
        enter_world_with([])
        check = partial(run_site, stage=stage, events=events, path=options.results)
        sys.exit(run(release, check, stage) == "failed")

    releases = [word for word in options.words if word[0].isdigit()]
    stages = [word for word in options.words if word in STAGES]
    prefixes = tuple(word for word in options.words if word not in [*releases, *stages, "all"])
    for prefix in prefixes:
        if not any(event.startswith(prefix) for event in EVENTS):
            parser.error(f"{prefix} is no release, stage or event")
    events = [event for event in EVENTS if event.startswith(prefixes or "")][options.part]
    sites = [(release, stage) for stage in stages or STAGES for release in releases or RELEASES]
    os.makedirs(DIR, exist_ok=True)
    ends = [] if options.table else run_sites(sites, events, options.results, options.jobs)
    with contextlib.suppress(FileNotFoundError):
        print_table(options.results)
    finish(ends)


if __name__ == "__main__":
    main()
