"""Builds and runs one step of night_steps.py, and judges its output."""
import fcntl
import os
import re
import shlex
from collections.abc import Iterator
from contextlib import contextmanager
from typing import NamedTuple

from night_step import MINUTES_MAX, Step
from packing import Ran, supervised
from programs import ROOT, fuzz_command
from run import NOISE, OUR_SUMMARY, SETTINGS, SKIPPED, skips

FUZZ_SECONDS = 600
TAIL_LINES = 30
MAKE_ERROR = re.compile(r"^make(?:\[\d+\])?: \*\*\* .*Error (\d+)\n", re.M)
NO_PACKAGES = re.compile(r"^deps\.sh: packages are missing.*\n.*--no-install-recommends (.*)", re.M)
FUZZER_SUMMARY = re.compile(r"^Done (\d+) runs in ", re.M)
SOME_PASSED = re.compile(r"^(ok|valid) |^[1-9]\d* passed, ", re.M)
# What `make night ONLY=…` exports is not meant for the targets that it runs.
OF_THIS_MAKE = ("MAKEFLAGS", "MAKELEVEL", "MAKEOVERRIDES", "MFLAGS", "ONLY", "ONCE", "SHARE")


class Outcome(NamedTuple):
    result: str  # passed, partial, skipped or FAILED
    reason: str = ""  # after a pass: the skips that the step allows
    seconds: float = 0  # without the build
    output: str = ""

    def fuzzed_inputs(self) -> int:
        return sum(map(int, FUZZER_SUMMARY.findall(self.output)))

    def tail(self) -> str:
        lines = [line for line in self.output.split("\n") if line and not NOISE.match(line)]
        return "\n".join("    | " + line for line in lines[-TAIL_LINES:])


@contextmanager
def locked(path: str, wait: bool = True) -> Iterator[bool]:
    """Keeps the other runners of this clone out. False: one has the lock, and we do not wait."""
    with open(path + ".lock", "w", encoding="utf-8") as file:
        try:
            fcntl.flock(file, fcntl.LOCK_EX | (0 if wait else fcntl.LOCK_NB))
        except BlockingIOError:
            is_ours = False
        else:
            is_ours = True
        yield is_ours


def judge(status: int | None, output: str, may_skip: str = "") -> tuple[str, str]:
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
    allowed = {text: found[0] for text in reasons
               if status == 0 and may_skip and (found := re.search(may_skip, text))}
    reasons = [text for text in reasons if text not in allowed]
    if not reasons:
        return "passed", "; ".join(sorted(set(allowed.values())))
    more = f" (and {len(reasons) - 1} more)" if len(reasons) > 1 else ""
    return "partial" if SOME_PASSED.search(output) else "skipped", reasons[0] + more


def prepare(step: Step, directory: str, seed: int,
            given: dict[str, str]) -> tuple[list[str], dict[str, str]]:
    places = {"SEED": str(seed), "COUNT": str(step.seeds)}
    env = {**{name: value for name, value in os.environ.items() if name not in OF_THIS_MAKE},
           **SETTINGS, **given, "CRAFT_TEST_DIR": directory, "LANGUAGE": "en",  # for MAKE_ERROR
           **{name: places.get(value, value) for name, value in step.env.items()}}
    if not step.is_fuzzer:
        return [places.get(word, word) for word in shlex.split(step.command)], env
    corpus, found = (os.path.join(directory, kind) for kind in ("corpus", "found"))
    os.makedirs(corpus, exist_ok=True)
    os.makedirs(found, exist_ok=True)
    return fuzz_command(step.command, FUZZ_SECONDS, found, corpus), env


def build(step: Step, env: dict[str, str], log: str) -> Ran:
    """Two calls of make must not write the same objects, so one runner builds at a time."""
    if not step.build_commands():
        return Ran(0, "")
    os.makedirs(f"{ROOT}/build", exist_ok=True)
    with locked(f"{ROOT}/build/make"):
        return supervised(["sh", "-c", " && ".join(map(shlex.join, step.build_commands()))],
                          MINUTES_MAX * 60, env, log)


def run_step(step: Step, directory: str, log: str, seed: int, given: dict[str, str]) -> Outcome:
    """`given` is added to the environment."""
    if step.missing():
        return Outcome("skipped", "it needs " + ", ".join(step.missing()))
    command, env = prepare(step, directory, seed, given)
    ran = build(step, env, log)
    if ran.status == 0:
        ran = supervised(command, MINUTES_MAX * 60 - ran.seconds, env, log)
    return Outcome(*judge(ran.status, ran.output, step.may_skip), ran.seconds, ran.output)
