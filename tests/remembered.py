"""The tests of `make test` and `make test-share` that have passed in this clone as they are.

A pass holds until a file changes that is not another test's own. So the fix of one test repeats
that test, and a change of the product or of shared test code repeats all. The passes are kept
below build/, so a fresh clone has none.
"""
import os
import re
import subprocess
import sys
from pathlib import Path

from programs import ROOT, Test
from share import git

sys.path.insert(0, os.path.join(ROOT, "scripts"))
from passed import Passed, file_digest  # noqa: E402

OWN_FILE = re.compile(r"tests/(e2e/test_\w+\.py|unit/.*/test_\w+\.c|sim/scenarios/.*)")


class Remembered:
    """Raises OSError or CalledProcessError outside of a clone."""

    def __init__(self, root: str = ROOT) -> None:
        listed = git(root, "ls-files", "--cached", "--others", "--exclude-standard")
        digests = {path: file_digest(os.path.join(root, path)) for path in sorted(listed)
                   if Path(root, path).is_file()}
        self.own = {path: each for path, each in digests.items() if OWN_FILE.fullmatch(path)}
        shared = [path + each for path, each in digests.items() if path not in self.own]
        settings = [f"{name}={value}" for name, value in sorted(os.environ.items())
                    if name.startswith(("CRAFT_", "CK_")) or name.endswith("CFLAGS")]
        self.passed = Passed([*shared, *settings], lambda _: [], os.path.join(root, "build"))

    def key(self, test: Test) -> str:
        own = [path + each for path, each in self.own.items() if path.startswith(test.sources)]
        return " ".join([test.variant, *test.command, *own])

    def left(self, tests: list[Test]) -> list[Test]:
        return [test for test in tests if self.passed.left([self.key(test)])]

    def add(self, test: Test) -> None:
        """A test that has skipped a case runs again, so that every run names the skip."""
        if test.passed and not (test.failed or test.skipped or test.skips):
            self.passed.add(self.key(test))


def of_clone() -> Remembered | None:
    try:
        return Remembered()
    except (OSError, subprocess.CalledProcessError):
        return None
