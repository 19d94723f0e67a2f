#!/usr/bin/python3
"""passed.md, the tracked table of the commit on which each step of the night last passed.

Run as a program, it brings the steps and their descriptions up to date, and keeps the passes."""
import calendar
import os
import re
import subprocess
import time
from pathlib import Path
from typing import NamedTuple

from night_step import Step
from night_steps import CLAIMS
from programs import ROOT
from share import git

PAGE = "tests/passed.md"
HEAD = """# What has passed

CI runs the unit, simulation and end-to-end tests. These are the steps that take too long for it,
grouped by the claim that they support. Each has the last commit on which it passed at its full
size, and how much ran then. The column "in CI" says what CI runs of the step: at every commit, or
for a [heavy program](README.md#shares-of-the-test-programs) at least at every fourth. "Small, in
turn" means that `make test-all` runs the step at its smallest size for one commit in ten.
Benchmarks that only measure are left out; their figures are in
[Benchmarks](../docs/reference/benchmarks.md).
[`make night`](../docs/developers/testing.md#the-night) generates this page.
"""
COLUMNS = """| step | shows | in CI | last passed on | date | what ran |
|---|---|---|---|---|---|
"""
DATE = "%Y-%m-%d"
PASSED_BEFORE = "; passed on "


def tested_commit(root: str) -> str:
    """The last commit that changed more than this table, which is no part of what is tested."""
    others = "--", ".", f":!{PAGE}"
    try:
        return git(root, "log", "-1", "--abbrev=8", "--format=%h", *others)[0] + \
            "-dirty" * bool(git(root, "diff", "--name-only", "HEAD", *others))
    except (OSError, subprocess.CalledProcessError):
        return "unknown"


class Row(NamedTuple):
    commit: str  # with a remark, if the step has failed, or has only passed with a skip
    date: str
    amount: str

    @property
    def is_pass(self) -> bool:
        return self.commit.isalnum()

    @property
    def last_pass(self) -> str:
        return self.commit if self.is_pass else self.commit.partition(PASSED_BEFORE)[2]

    @property
    def time(self) -> float:
        return calendar.timegm(time.strptime(self.date, DATE))

    @property
    def next_seed(self) -> int:
        """Seeds among which one has failed are run again."""
        seeds = re.match(r"seeds? (\d+)(?: to (\d+))?", self.amount)
        if not seeds:
            return 0
        return int(seeds[2] or seeds[1]) + 1 if self.is_pass else int(seeds[1])


class Record:
    def __init__(self, page: str, claims: dict[str, list[Step]]) -> None:
        self.page, self.claims = Path(page), claims
        self.read()

    def read(self) -> None:
        text = self.page.read_text() if self.page.exists() else ""
        self.rows = {step: Row(*cells) for step, *cells in re.findall(
            r"^\| `(\S+)` \|.*\| ([^|]+) \| (\d{4}-\d\d-\d\d) \| ([^|]*?) ?\|$", text, re.M)}

    def note(self, step: str, commit: str, result: str, reason: str = "", amount: str = "") -> None:
        """The caller keeps other writers out."""
        self.read()
        last_pass = self.rows[step].last_pass if step in self.rows else ""
        today = time.strftime(DATE, time.gmtime())
        if result == "passed":
            self.rows[step] = Row(commit, today, amount)
        elif result == "partial" and not last_pass:
            self.rows[step] = Row(f"{commit}, but skipped `{re.sub('[`|]', ' ', reason)}`", today,
                                  amount)
        elif result == "FAILED":
            before = PASSED_BEFORE + last_pass if last_pass not in ("", commit) else ""
            self.rows[step] = Row(f"**failed** on {commit}{before}", today, amount)
        self.write()

    def line(self, step: Step) -> str:
        result = (f"cannot pass: {step.cannot_pass}", "", "") if step.cannot_pass else \
            self.rows.get(step.name, ("not run", "", ""))
        in_ci = "; ".join(filter(None, [step.ci, "small, in turn" if step.small else ""]))
        cells = f"`{step.name}`", step.shows, in_ci, *result
        return "|" + "".join(f" {cell} |" if cell else " |" for cell in cells) + "\n"

    def text(self) -> str:
        return HEAD + "".join(f"\n## {claim}\n\n{COLUMNS}" +
                              "".join(self.line(step) for step in steps if not step.only_measures)
                              for claim, steps in self.claims.items())

    def write(self) -> None:
        new = self.page.with_suffix(".new")
        new.write_text(self.text())
        os.replace(new, self.page)


if __name__ == "__main__":
    Record(f"{ROOT}/{PAGE}", CLAIMS).write()
