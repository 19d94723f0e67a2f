"""Builds programs with one known bug, and requires that each test which is named for it fails.

A patch is applied to copies of its files in build/mutants, which are compiled and linked ahead of
the optimized libraries. tests/sim/mutants.py and jepsen/mutants.py say which tests to run.
"""
import argparse
import functools
import os
import re
import shlex
import shutil
import subprocess
import sys
import time
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import NoReturn

from programs import ROOT


class Escaped(Exception):
    """Why a bug does not count as found."""


def must(*command: str) -> str:
    env = {key: value for key, value in os.environ.items() if not key.startswith("MAKE")}
    run = subprocess.run(command, cwd=ROOT, env=env, capture_output=True, text=True)
    if run.returncode != 0:
        raise Escaped(f"{command[0]} failed: {(run.stdout + run.stderr).strip()[-300:]}")
    return run.stdout


@functools.cache
def recipe(target: str, changed: str) -> list[str]:
    """The command by which make builds a file of build/opt, without its `-o FILE`."""
    commands = must("make", "-sn", "V=opt", "CCACHE=", "-W", changed, f"build/opt/{target}")
    return shlex.split(re.findall(rf"; ([^;]*) -o build/opt/{target}$", commands, re.M)[-1])


class Bug:
    def __init__(self, patch: Path) -> None:
        self.patch, self.text = patch, patch.read_text(encoding="utf-8")
        self.path = str(patch.relative_to(ROOT))
        self.name = re.sub(r"^tests/sim/|(?<=^jepsen/)plants/|\.patch$", "", self.path)
        self.sources: list[str] = re.findall(r"^\+\+\+ b/(\S+)", self.text, re.M)
        self.dir = Path(ROOT, "build/mutants", self.name)

    def apply(self) -> None:
        shutil.rmtree(self.dir, ignore_errors=True)
        for source in self.sources:
            if not source.endswith(".c") or not Path(ROOT, source).exists():
                raise Escaped(f"{source} is no C source file of this tree")
            (self.dir / source).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(Path(ROOT, source), self.dir / source)
        must("patch", "-d", str(self.dir), "-p1", "--fuzz=0", "-s", "-i", str(self.patch))

    def compile(self) -> None:
        self.apply()
        compiler = recipe("obj/cli/main.o", "cli/main.c")[:-1]
        for source in self.sources:
            must(*compiler, f"{self.dir}/{source}", "-w", "-O1", "-g0", "-o",
                 f"{self.dir}/{source}.o")

    def link(self, program: str) -> str:
        """Returns the path of this program of build/opt with the bug."""
        linker, *words = recipe(program, "build/opt/lib/lib-base.a")
        folders = re.findall(r"build/opt/lib/(\w+)", " ".join(words))
        objects = [f"{self.dir}/{source}.o" for source in self.sources
                   if source.split("/")[0] in folders]  # a controller has nothing of broker/
        path = str(self.dir / Path(program).name)
        must(linker, *objects, *words, "-Wl,--strip-debug", "-o", path)
        return path


def options(doc: str | None, jobs: int) -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(description=doc,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("words", nargs="*", help="only bugs whose names contain one of them")
    parser.add_argument("--jobs", type=int, default=jobs, help="bugs at a time (%(default)s)")
    parser.add_argument("--no-baseline", action="store_true",
                        help="do not check that the tests pass without the bug")
    return parser


def run_all(bugs: Iterable[Bug], find: Callable[[Bug], tuple[str, str]], jobs: int, table: bool,
            skipped: int = 0) -> NoReturn:
    """`find` returns the run that failed and its message, or raises Escaped."""
    def attempt(bug: Bug) -> str | None:
        start = time.monotonic()
        try:
            bug.compile()
            run, message = find(bug)
        except Escaped as reason:
            print(f"FAIL {bug.name}: {reason}", flush=True)
            return None
        print(f"ok   {bug.name}: {run}, {time.monotonic() - start:.0f} s: {message[:300]}",
              flush=True)
        return f"| {bug.text.splitlines()[0]} | {run} | {re.split(': | [(]', message)[0]} |"

    pool = ThreadPoolExecutor(jobs)
    try:
        rows = list(pool.map(attempt, bugs))
    finally:
        pool.shutdown(cancel_futures=True)
    if table:
        print("| bug | found after | by |\n|---|---|---|", *filter(None, rows), sep="\n")
    failed = rows.count(None)
    print(f"{len(rows) - failed} passed, {failed} failed, {skipped} skipped")
    sys.exit(1 if failed else 0)
