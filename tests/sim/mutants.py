#!/usr/bin/python3
"""Injects known bugs into the code and says after how many seeds sim_cluster finds each.

    tests/sim/mutants.py                  every patch of tests/sim/cluster_plants
    tests/sim/mutants.py fsync 03 isr     those whose names hold one of these words
    tests/sim/mutants.py --cores …        also those of the pure cores, which plants.sh injects too
    tests/sim/mutants.py --seeds 500 …    how many seeds to try (2000)
    tests/sim/mutants.py --jobs 1 …       how many seeds to run at a time (2)
    tests/sim/mutants.py --drawn …        only drawn seeds, no stored scenarios
    tests/sim/mutants.py --table …        prints a table of the results at the end
    tests/sim/mutants.py --fit            runs nothing; checks that all patches apply, and that
                                          labels, excuses and patches agree (excuses.py)

`make sim-mutants` builds what it needs and calls it. A patch is applied to copies of the files that
it changes, which are compiled and linked in place of the true ones (build/mutants/NAME). First the
scenarios are run that lines `Scenario: NAME` at the head of the patch name, each with several
seeds; then drawn seeds from 1 on. A bug is found if either fails. A patch that no longer applies,
or a bug that is not found, is a failure, and so is a run that is out of time. Of the bugs of the
pure cores, which their own simulators must find, it only tells whether a whole cluster shows them.

A line `Search: --operator-acts` runs that search before the scenarios, and in place of drawn seeds.
A line `Test: test_mirror_stops` runs that program of tests/unit/sim/house instead of sim_cluster.
A line `Exhaustive: 2/disks` gives the arguments with which sim_elections must find the bug. Of the
other lines only scenarios are then run, and must find it too.

Without a bug the same seeds and scenarios must pass; that is tried first.
"""
import argparse
import glob
import os
import re
import shlex
import shutil
import subprocess
import sys
import time

import excuses

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts"))
from tree import ROOT, make_values  # noqa: E402

OUT = os.path.join(ROOT, "build/mutants")
CORES = ["tests/sim/plants", "tests/sim/partition_plants"]
RUN_TIMEOUT_S = 300
SCENARIO_SEEDS = 40
ELECTIONS = "sim_elections"


class Builder:
    """Compiles and links sim_cluster, or a simulated test, with some files changed."""

    def __init__(self):
        make = make_values("CC", "ALL_CFLAGS", "ALL_LDFLAGS", "LDLIBS", "O", "SIM_LINKED_cluster",
                           "SIM_HOUSE_LIBS", "SIM_LINKED_elections")
        self.cc = shlex.split(make["CC"])
        self.cflags = [flag for flag in shlex.split(make["ALL_CFLAGS"])
                       if not flag.startswith("-M")]
        self.ldflags = shlex.split(make["ALL_LDFLAGS"])
        self.ldlibs = shlex.split(make["LDLIBS"])
        self.linked = make["SIM_LINKED_cluster"].split()
        self.tests = make["O"] + "/obj/tests/unit/sim/house"
        self.test_libs = make["SIM_HOUSE_LIBS"].split()
        self.elections = make["SIM_LINKED_elections"].split()

    def build(self, folder, sources, test=None):
        objects = []
        for source in sources:
            target = os.path.join(folder, source)[:-2] + ".o"
            subprocess.run([*self.cc, "-I" + folder, f"-I{folder}/lib", *self.cflags, "-w", "-c",
                            os.path.join(folder, source), "-o", target], cwd=ROOT, check=True,
                           capture_output=True, text=True)
            objects.append(target)
        program = os.path.join(folder, test or "sim_cluster")
        linked = [f"{self.tests}/{test}.o", *self.test_libs] if test else self.linked
        ldlibs = ["-lcheck", "-lsubunit", "-lrt", *self.ldlibs] if test else self.ldlibs
        if test == ELECTIONS:
            linked, ldlibs = self.elections, self.ldlibs
        whole = [path for path in linked if path.endswith("/tests-sim-net.a")]
        rest = [path for path in linked if path.endswith(".a") and path not in whole]
        mains = [path for path in linked if path.endswith(".o")]
        subprocess.run([*self.cc, *self.ldflags, *mains, *objects, "-Wl,--whole-archive", *whole,
                        "-Wl,--no-whole-archive", "-Wl,--start-group", *rest, "-Wl,--end-group",
                        *ldlibs, "-o", program], cwd=ROOT, check=True, capture_output=True,
                       text=True)
        return program


def plant(patch, folder):
    """Applies the patch to copies; the changed files, or None if it does not fit."""
    shutil.rmtree(folder, ignore_errors=True)
    with open(patch) as f:
        sources = re.findall(r"^\+\+\+ b/(\S+)", f.read(), re.M)
    for source in sources:
        target = os.path.join(folder, source)
        os.makedirs(os.path.dirname(target), exist_ok=True)
        shutil.copy(os.path.join(ROOT, source), target)
    run = subprocess.run(["patch", "-d", folder, "-p1", "--fuzz=0", "-s", "-i", patch],
                         capture_output=True, text=True)
    return sources if run.returncode == 0 else None


class OutOfTime(Exception):
    """The seeds were not all run: whether they find the mistake is not known."""


def simulate(command, *arguments):
    """(seed, what) of the first run that fails, or None: all passed. Raises OutOfTime."""
    try:
        run = subprocess.run([*command, *arguments], capture_output=True, text=True,
                             errors="replace", timeout=RUN_TIMEOUT_S, cwd=ROOT)
    except subprocess.TimeoutExpired:
        raise OutOfTime(f"out of time after {RUN_TIMEOUT_S} s of {shlex.join(arguments)}") from None
    seeds = [int(seed) for seed in re.findall(r"^seed (\d+): ", run.stdout, re.M)]
    if not seeds:  # all passed; that too little of something happened is another matter
        return None
    return min(seeds), failure_of(run.stdout + run.stderr)


def hunt(command, seeds, scenarios, searches):
    """(how it was found, what was told); None: all seeds ran, and it was not. What is out of time
    does not keep the next scenario from finding it; if none does, OutOfTime is raised."""
    late = []
    runs = [(f"{search}, ", search.split()) for search in searches]
    runs += [(f"scenario {os.path.basename(scenario).removesuffix('.txt')}, ",
              ["--scenario", os.path.relpath(scenario, ROOT), "--seeds", str(SCENARIO_SEEDS)])
             for scenario in scenarios]
    runs += [("", ["--seeds", str(seeds)])] if seeds > 0 else []
    for name, which in runs:
        try:
            found = simulate(command, *which)
        except OutOfTime as problem:
            late.append(str(problem))
            continue
        if found is not None:
            return name + count(found[0]), found[1]
    if late:
        raise OutOfTime("; ".join(late))
    return None


def run_test(program: str) -> tuple[str, str] | None:
    """As hunt(), for a Check program."""
    try:
        run = subprocess.run([program], capture_output=True, text=True, errors="replace",
                             timeout=RUN_TIMEOUT_S, env=os.environ | {"CK_DEFAULT_TIMEOUT": "0"})
    except subprocess.TimeoutExpired:
        raise OutOfTime(f"out of time after {RUN_TIMEOUT_S} s") from None
    if run.returncode == 0:
        return None
    return os.path.basename(program), failure_of(run.stdout + run.stderr)


def search_elections(program: str, arguments: list[str]) -> tuple[str, str] | None:
    """As hunt(), for the exhaustive search."""
    try:
        run = subprocess.run([program, "--first", *arguments], capture_output=True, text=True,
                             timeout=RUN_TIMEOUT_S)
    except subprocess.TimeoutExpired:
        raise OutOfTime(f"out of time after {RUN_TIMEOUT_S} s") from None
    if run.returncode == 0:
        return None
    found = re.search(r"^(\S+): FAILED: (.*)", run.stdout, re.M)
    steps = len(re.findall(r"^ +\d+\. ", run.stdout, re.M))
    if found is None:
        return ELECTIONS, failure_of(run.stderr)
    return f"{found[1]}, {steps} steps", found[2]


def count(seeds):
    return "1 seed" if seeds == 1 else f"{seeds} seeds"


def failure_of(text):
    found = re.search(r"^seed \d+: at [\d.]+ s: ([^(\n]*)", text, re.M)
    why = found.group(1).strip() if found else "the program ended"
    bug = re.search(r"^craft: BUG: (.*)", text, re.M)
    return bug.group(1) if bug else why


def scenarios_of(patch):
    with open(patch) as f:
        names = re.findall(r"^Scenario: (\S+)", f.read(), re.M)
    return [os.path.join(ROOT, "tests/sim/scenarios", name + ".txt") for name in names]


def searches_of(patch: str) -> list[str]:
    with open(patch) as f:
        return re.findall(r"^Search: (.+)", f.read(), re.M)


def test_of(patch: str) -> str | None:
    with open(patch) as f:
        found = re.search(r"^Test: (\S+)", f.read(), re.M)
    return found.group(1) if found else None


def exhaustive_of(patch: str) -> list[str]:
    with open(patch) as f:
        return " ".join(re.findall(r"^Exhaustive: (.+)", f.read(), re.M)).split()


def sentence_of(patch):
    with open(patch) as f:
        return f.readline().strip()


def attempt(builder, patch, seeds, jobs, scenarios):
    """How it was found and what was told; None: a failure."""
    name = os.path.relpath(patch, os.path.join(ROOT, "tests/sim")).removesuffix(".patch")
    folder = os.path.join(OUT, name)
    test = test_of(patch)
    sources = plant(patch, folder)
    if sources is None:
        print(f"FAIL {name}: the patch does not apply; make it anew", flush=True)
        return None
    exhaustive = exhaustive_of(patch)
    sources = [s for s in sources if s.endswith(".c")]
    try:
        program = builder.build(folder, sources, test) if scenarios or not exhaustive else None
        searcher = builder.build(folder, sources, ELECTIONS) if exhaustive else None
    except subprocess.CalledProcessError as problem:
        print(f"FAIL {name}: does not compile: {problem.stderr.strip()[-300:]}", flush=True)
        return None
    start = time.monotonic()
    searches = searches_of(patch)
    is_aimed = searches or test or exhaustive
    missed = "not found by its search" if is_aimed else f"not found in {seeds} seeds"
    try:
        first = search_elections(searcher, exhaustive) if exhaustive else None
        if exhaustive and not (first and scenarios):
            found = first
        else:
            found = run_test(program) if test else hunt(
                [program, "--jobs", jobs], 0 if is_aimed else seeds, scenarios, searches)
            found = (f"{first[0]}; {found[0]}", found[1]) if first and found else found
    except OutOfTime as problem:
        found, missed = None, f"not known whether it is found, {problem}"
    took = time.monotonic() - start
    if found is not None:
        print(f"ok   {name}: {found[0]}, {took:.0f} s: {found[1]}", flush=True)
    elif os.path.dirname(os.path.relpath(patch, ROOT)) in CORES:
        print(f"ok   {name}: {missed}; its core's simulator finds it", flush=True)
        found = "", ""
    else:
        print(f"FAIL {name}: {missed} ({took:.0f} s)", flush=True)
    return found


def fit(patches):
    """Do they all still apply?"""
    stale = [os.path.relpath(patch, ROOT) for patch in patches
             if plant(patch, os.path.join(OUT, "fit")) is None]
    for patch in stale:
        print(f"{patch} does not apply any more; make it anew (docs/developers/testing.md)")
    print(f"injected bugs: {len(patches)} patches, {len(stale) or 'all'} "
          f"{'do not' if stale else ''} apply".replace("  ", " "))
    return not stale


def print_table(found):
    print("| bug | found after | by |\n|---|---|---|")
    for patch, result in found.items():
        if result is not None and result[0]:
            invariant = re.split(r": | \(", result[1])[0]
            print(f"| {sentence_of(patch)} | {result[0]} | {invariant} |")


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n")[0])
    parser.add_argument("words", nargs="*")
    parser.add_argument("--seeds", type=int, default=2000)
    parser.add_argument("--jobs", default="2")
    parser.add_argument("--no-baseline", action="store_true")
    parser.add_argument("--cores", action="store_true")
    parser.add_argument("--drawn", action="store_true")
    parser.add_argument("--table", action="store_true")
    parser.add_argument("--fit", action="store_true")
    args = parser.parse_args()
    folders = ["tests/sim/cluster_plants"] + (CORES if args.cores or args.fit else [])
    folders += ["jepsen/plants", "tests/sim/rolling_plants"] if args.fit else []
    patches = [patch for folder in folders
               for patch in sorted(glob.glob(os.path.join(ROOT, folder, "*.patch")))
               if not args.words or any(w in os.path.basename(patch) for w in args.words)]
    if args.fit:
        sys.exit(0 if all([fit(patches), excuses.check()]) else 1)
    builder = Builder()
    stored = {patch: [] if args.drawn else scenarios_of(patch) for patch in patches}
    if not args.no_baseline:
        baseline = os.path.join(OUT, "none")
        os.makedirs(baseline, exist_ok=True)
        scenarios = sorted({s for patch in patches for s in stored[patch]})
        try:
            for test in dict.fromkeys(map(test_of, patches)):
                program = builder.build(baseline, [], test)
                found = run_test(program) if test else hunt(
                    [program, "--jobs", args.jobs], args.seeds, scenarios,
                    sorted({s for patch in patches for s in searches_of(patch)}))
                if found is not None:
                    sys.exit(f"FAIL without a bug: {found[0]}: {found[1]}")
                print(f"ok   no bug: {test or count(args.seeds)} passed", flush=True)
        except OutOfTime as problem:
            sys.exit(f"FAIL without a bug: {problem}")
    found = {patch: attempt(builder, patch, args.seeds, args.jobs, stored[patch])
             for patch in patches}
    good = sum(result is not None for result in found.values())
    if args.table:
        print_table(found)
    print(f"{good} passed, {len(patches) - good} failed, 0 skipped")
    sys.exit(0 if good == len(patches) else 1)


if __name__ == "__main__":
    main()
