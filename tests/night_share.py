#!/usr/bin/python3
"""CI's rotation: a share of the night's steps at their small size. It records no pass.

    tests/night_share.py NAME…         these steps, as CI runs them; * is allowed
"""
import argparse
import os
import sys
from dataclasses import replace

from night import FIRST_SEED, named
from night_run import run_step
from night_step import Step
from programs import ROOT

OUT = os.path.join(ROOT, "build/night-share")


def at_small_size(step: Step) -> Step:
    if not step.small:
        sys.exit(f"CI does not run {step.name}")
    return replace(step, command=step.small.command or step.command,
                   builds=step.builds if step.small.builds is None else step.small.builds)


def run(steps: list[Step], out: str) -> bool:
    """A skip fails, too: the step would decay unnoticed."""
    os.makedirs(out, exist_ok=True)
    passed = 0
    for step in steps:
        directory = os.path.join(out, step.name)
        outcome = run_step(step, directory, directory + ".log", FIRST_SEED, {"CRAFT_SIZE": "small"})
        is_ok = outcome.result == "passed"
        passed += is_ok
        print(f"{'ok' if is_ok else 'FAIL':5} {outcome.seconds:6.1f}s  {step.name}" +
              ("" if is_ok else f": {outcome.reason}\n{outcome.tail()}"), flush=True)
    print(f"{passed} passed, {len(steps) - passed} failed, 0 skipped")
    return passed == len(steps)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*", metavar="NAME")
    options = parser.parse_args()
    sys.exit(0 if run([at_small_size(step) for step in named(options.names)], OUT) else 1)


if __name__ == "__main__":
    main()
