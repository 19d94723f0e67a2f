#!/usr/bin/python3
"""The tracked table of the commit on which each step of the night last passed.

Run as a program, it adds the rows of new steps and removes those of deleted ones."""
import calendar
import re
import subprocess
import time
from pathlib import Path

from night_steps import STEPS
from programs import ROOT
from share import git

PAGE = "docs/developers/passed.md"
HEAD = """# What has passed

These are the steps that CI has no time for, each with the last commit on which it passed without a
skip. A step that has only passed with skips says what was skipped.
[`make night`](testing.md#the-night) generates this page.

| step | last passed on | date |
|---|---|---|
"""
DATE = "%Y-%m-%d"


def tested_commit(root: str) -> str:
    """The last commit that changed more than this table, which is no part of what is tested."""
    others = "--", ".", f":!{PAGE}"
    try:
        return git(root, "log", "-1", "--abbrev=8", "--format=%h", *others)[0] + \
            "-dirty" * bool(git(root, "diff", "--name-only", "HEAD", *others))
    except (OSError, subprocess.CalledProcessError):
        return "unknown"


class Record:
    def __init__(self, page: str, steps: list[str]) -> None:
        self.page, self.steps = Path(page), steps
        self.read()

    def read(self) -> None:
        text = self.page.read_text() if self.page.exists() else ""
        self.rows: dict[str, tuple[str, float]] = {
            step: (commit, calendar.timegm(time.strptime(date, DATE)))
            for step, commit, date in re.findall(r"^\| `(\S+)` \| (\w+) \| (\S+) \|", text, re.M)
            if step in self.steps}
        self.partial = dict(re.findall(r"^\| `(\S+)` \| (\w+, but skipped .*) \|$", text, re.M))

    def note(self, step: str, commit: str, result: str, reason: str = "") -> None:
        self.read()
        if result == "partial":
            self.partial[step] = \
                f"{commit}, but skipped `{re.sub('[`|]', ' ', reason)}` | {time.strftime(DATE)}"
        elif result == "FAILED":
            self.partial.pop(step, None)
        if result == "passed":
            self.rows[step] = commit, time.time()
        elif result == "FAILED" and self.rows.get(step, [""])[0] == commit:
            del self.rows[step]
        self.write()

    def text(self) -> str:
        cells = self.partial | {step: f"{commit} | {time.strftime(DATE, time.gmtime(when))}"
                                for step, (commit, when) in self.rows.items()}
        return HEAD + "".join(f"| `{step}` | {cells.get(step, 'not run, or never passed |')} |\n"
                              for step in sorted(self.steps))

    def write(self) -> None:
        self.page.write_text(self.text())


if __name__ == "__main__":
    Record(f"{ROOT}/{PAGE}", [step.name for step in STEPS]).write()
