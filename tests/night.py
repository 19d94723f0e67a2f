#!/usr/bin/python3
"""Runs what CI has no time for (night_steps.py), and prints on which commit each step last passed.

    tests/night.py [--hours H] [WORD…]     (8) all steps, or those whose names hold a word
    tests/night.py --report                only the table

Searches alternate with the steps that run once for each commit. Next seeds, the fuzzers' inputs and
results are kept in build/night, so a night can be stopped at any time and the next one continues.
A step that skips some of its tests is "partial", and has not passed. A failure does not end the
night: its output is kept, its last lines are printed, and the exit status is 1.
Each pass of a committed tree is also written to docs/developers/passed.md (night_record.py).
"""
import argparse
import json
import os
import re
import sys
import time
from dataclasses import asdict, dataclass, field

import night_record
from night_steps import STEPS, Step
from programs import ROOT, fuzz_command
from run import OUR_SUMMARY, SETTINGS, SKIPPED, skips, supervised

OUT = os.path.join(ROOT, "build/night")
FUZZ_SECONDS = 300
TAIL_LINES = 15
MAKE_ERROR = re.compile(r"^make(?:\[\d+\])?: \*\*\* .*Error (\d+)\n", re.M)
NO_PACKAGES = re.compile(r"^deps\.sh: packages are missing.*\n.*--no-install-recommends (.*)", re.M)
SOME_PASSED = re.compile(r"^(ok|valid) |^[1-9]\d* passed, ", re.M)
# What `make night ONLY=…` exports is not meant for the targets that it runs.
OF_THIS_MAKE = ("MAKEFLAGS", "MAKELEVEL", "MAKEOVERRIDES", "MFLAGS", "ONLY")


@dataclass
class Done:
    """What the runs of a step have done."""

    next_seed: int = 1
    steps: int = 0  # runs
    seconds: float = 0
    passed: str = ""  # the last commit on which it passed
    found: list[str] = field(default_factory=list)  # outputs of runs that failed
    # The last run.
    commit: str = ""
    ended: float = 0
    result: str = ""
    reason: str = ""


def judge(status: int | None, output: str) -> tuple[str, str]:
    """The result of a run and its reason. make hides a program's exit status behind its own."""
    if status is None:
        return "FAILED", "out of time"
    if status != 0 and (error := MAKE_ERROR.search(output)):
        status, output = int(error[1]), output[:error.start()]
    if any(failed != "0" for _, failed, _ in OUR_SUMMARY.findall(output)):
        return "FAILED", "tests failed"
    last_line = output.rstrip().rpartition("\n")[2]
    reasons = skips(output) or [match[0] for match in OUR_SUMMARY.finditer(output)
                                if match[3] != "0"]
    if status == SKIPPED:
        return "skipped", last_line
    if status != 0 and (packages := NO_PACKAGES.search(output)):
        return "skipped", "only root can install " + packages[1]
    if status != 0 and not (reasons and last_line.startswith("0 passed, 0 failed, ")):
        return "FAILED", f"exit {status}"
    if not reasons:
        return "passed", ""
    more = f" (and {len(reasons) - 1} more)" if len(reasons) > 1 else ""
    return "partial" if SOME_PASSED.search(output) else "skipped", reasons[0] + more


class Night:
    def __init__(self, steps: list[Step], out: str, commit: str, page: str) -> None:
        self.out, self.commit = out, commit
        self.is_exact = not commit.endswith(("-dirty", "unknown"))
        self.passes = night_record.Record(page, [step.name for step in steps])
        self.state = os.path.join(out, "state.json")
        self.done = {step.name: Done() for step in steps}
        self.tonight: dict[str, str] = {}  # the last result of each step that has run
        self.failed = False
        for name, (passed, when) in self.passes.rows.items():  # all that a fresh clone knows
            self.done[name] = Done(passed=passed, commit=passed, ended=when, result="passed")
        os.makedirs(out, exist_ok=True)
        if os.path.exists(self.state):
            with open(self.state, encoding="utf-8") as file:
                self.done.update({name: Done(**values) for name, values in json.load(file).items()
                                  if name in self.done
                                  and values.get("ended", 0) >= self.done[name].ended})

    def save(self) -> None:
        with open(self.state + ".new", "w", encoding="utf-8") as file:
            json.dump({name: asdict(done) for name, done in self.done.items()}, file, indent=1)
        os.replace(self.state + ".new", self.state)

    def result_on_this_code(self, step: Step) -> str:
        """A tree with changes or without a history may differ from that of an earlier night."""
        done = self.done[step.name]
        is_same = step.name in self.tonight or (self.is_exact and done.commit == self.commit)
        return done.result if is_same else ""

    def is_due(self, step: Step) -> bool:
        if step.is_search:
            return self.tonight.get(step.name) != "skipped"
        return step.name not in self.tonight and \
            self.result_on_this_code(step) not in ("passed", "FAILED")

    def run(self, steps: list[Step], hours: float) -> None:
        """In turn: the step that has waited longest, and the search that has had the least time."""
        deadline = time.monotonic() + hours * 3600
        while due := [step for step in steps if self.is_due(step)]:
            once = sorted((s for s in due if not s.is_search),
                          key=lambda step: self.done[step.name].ended)
            searches = sorted((s for s in due if s.is_search),
                              key=lambda step: self.done[step.name].seconds)
            for step in once[:1] + searches[:1]:
                if time.monotonic() >= deadline:
                    return
                self.run_step(step)

    def prepare(self, step: Step) -> tuple[list[str], dict[str, str]]:
        directory = os.path.join(self.out, step.name)
        places = {"SEED": str(self.done[step.name].next_seed), "COUNT": str(step.seeds)}
        env = {**{name: value for name, value in os.environ.items() if name not in OF_THIS_MAKE},
               **{name: places.get(value, value) for name, value in step.env.items()},
               **SETTINGS, "CRAFT_TEST_DIR": directory, "LANGUAGE": "en"}  # for MAKE_ERROR
        if not step.is_fuzzer:
            return [places.get(word, word) for word in step.command], env
        corpus, found = (os.path.join(directory, kind) for kind in ("corpus", "found"))
        os.makedirs(corpus, exist_ok=True)
        os.makedirs(found, exist_ok=True)
        return fuzz_command(step.command[0], FUZZ_SECONDS, found, corpus), env

    def run_step(self, step: Step) -> None:
        """A run is recorded when it has ended: one that was stopped is done again."""
        if step.missing():
            self.record(step, "skipped", "it needs " + ", ".join(step.missing()), 0)
            return
        done = self.done[step.name]
        log = os.path.join(self.out, f"{step.name}-{done.steps + 1}.log")
        command, env = self.prepare(step)
        ran = supervised(command, step.hours_max * 3600, env, log)
        result, reason = judge(ran.status, ran.output)
        if result == "FAILED":
            self.failed = True
            done.found.append(os.path.relpath(log, ROOT))
        else:
            os.replace(log, os.path.join(self.out, step.name + ".log"))
        self.record(step, result, reason, ran.seconds)
        if result == "FAILED":
            for line in ran.output.rstrip().split("\n")[-TAIL_LINES:]:
                print("    | " + line, flush=True)

    def record(self, step: Step, result: str, reason: str, seconds: float) -> None:
        done = self.done[step.name]
        seeds = f" seeds {done.next_seed} to {done.next_seed + step.seeds - 1}"
        word = {"passed": "ok", "FAILED": "FOUND"}.get(result, "skip")
        print(f"{word:5} {seconds:7.0f}s  {step.name}{seeds if step.seeds else ''}"
              f"{reason and ': '}{reason}", flush=True)
        if result != "skipped":
            done.next_seed += step.seeds
            done.steps += 1
            done.seconds += seconds
        # A search has not passed on a commit on which any of its seeds failed.
        if self.result_on_this_code(step) != "FAILED":
            done.result, done.reason = result, reason
        if done.result == "passed":
            done.passed = self.commit
        elif done.result == "FAILED" and done.passed == self.commit:
            done.passed = ""
        done.commit, done.ended = self.commit, time.time()
        if self.is_exact:
            self.passes.note(step.name, self.commit, done.result, done.reason)
        self.tonight[step.name] = result
        self.save()

    def table(self) -> list[str]:
        row = "{:20} {:>5} {:>6} {:>9}  {:15} {}".format
        lines = [row("step", "runs", "hours", "seeds", "last passed", "last run")]
        for name, done in self.done.items():
            last = f"{done.result} on {done.commit}{done.reason and ': '}{done.reason}"
            lines.append(row(name, done.steps, f"{done.seconds / 3600:.1f}",
                             done.next_seed - 1 or "-", done.passed or "-",
                             last if done.result else "not run"))
        return lines + [f"found: {log}" for done in self.done.values() for log in done.found]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("words", nargs="*", metavar="WORD")
    parser.add_argument("--hours", type=float, default=8)
    parser.add_argument("--report", action="store_true")
    options = parser.parse_args()
    steps = [step for step in STEPS
             if any(word in f"{step.name} {step.parts}" for word in options.words or [""])]
    if not steps:
        parser.error("no step has such a name; --report lists them")
    night = Night(STEPS, OUT, night_record.tested_commit(ROOT), f"{ROOT}/{night_record.PAGE}")
    try:
        night.run(steps, 0 if options.report else options.hours)
    except KeyboardInterrupt:
        print("stopped; the next night goes on here")
    print("\n".join(night.table()))
    sys.exit(1 if night.failed else 0)


if __name__ == "__main__":
    main()
