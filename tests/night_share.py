#!/usr/bin/python3
"""What `make test-all` runs of the night: a tenth of its steps, small. It records no pass.

    tests/night_share.py               the share that the number of commits picks
    tests/night_share.py --share N     another one
    tests/night_share.py NAME…         these steps; * is allowed
    tests/night_share.py --list        all shares

The output of step NAME is build/night-share/NAME.log. The seeds are always the same.
"""
import argparse
import os
import sys
import time
from dataclasses import replace

import share
from night import FIRST_SEED, named
from night_run import run_step
from night_step import Step
from night_steps import STEPS
from programs import ROOT

OUT = os.path.join(ROOT, "build/night-share")
COUNT = 10
SECONDS_MAX = 300  # of a share


def choose(number: int) -> list[Step]:
    shares = share.deal({step.name: step.small.seconds for step in STEPS if step.small}, COUNT)
    return [step for step in STEPS if shares.get(step.name) == number]


def at_small_size(step: Step) -> Step:
    if not step.small:
        sys.exit(f"{step.name} is not in the rotation")
    return replace(step, command=step.small.command or step.command,
                   builds=step.builds if step.small.builds is None else step.small.builds)


def run(steps: list[Step], out: str) -> bool:
    """A skip is printed as .ci/run looks for it, and so fails its stage test-all."""
    os.makedirs(out, exist_ok=True)
    words, skips = [], []
    for step in [at_small_size(step) for step in steps]:
        directory, start = os.path.join(out, step.name), time.monotonic()
        outcome = run_step(step, directory, directory + ".log", FIRST_SEED, {"CRAFT_SIZE": "small"})
        word = {"passed": "ok", "FAILED": "FAIL"}.get(outcome.result, "skip")
        words.append(word)
        print(f"{word:4} {time.monotonic() - start:7.1f}s  {step.name}" +
              f": {outcome.reason}\n{outcome.tail()}" * (word == "FAIL"), flush=True)
        if word == "skip":
            skips.append(f"SKIPPED  {step.name}: {outcome.reason}")
    print(*skips, f"{words.count('ok')} passed, {words.count('FAIL')} failed, {len(skips)} skipped",
          sep="\n")
    return "ok" in words and "FAIL" not in words


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*", metavar="NAME")
    parser.add_argument("--share", type=int, choices=range(COUNT), metavar="N")
    parser.add_argument("--list", action="store_true")
    options = parser.parse_args()
    if options.list:
        for number in range(COUNT):
            print(f"{number}:", *(step.name for step in choose(number)))
        return
    steps = named(options.names)
    if not steps:
        number, _ = share.of_commit(ROOT, "HEAD", COUNT) or (0, [])
        number = number if options.share is None else options.share
        print(f"share {number} of the night's steps", flush=True)
        steps = choose(number)
    sys.exit(0 if run(steps, OUT) else 1)


if __name__ == "__main__":
    main()
