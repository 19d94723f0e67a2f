#!/usr/bin/python3
"""Remembers which files have passed a check, across clones, in ~/.cache/craft-passed.

    scripts/passed.py CONFIG COMMAND... < PATHS

runs the command with the paths that have not passed it with their present text, the same release
of the tool, and the same file CONFIG.
"""
import functools
import hashlib
import os
import subprocess
import sys
from collections.abc import Callable, Iterable
from pathlib import Path

from tree import ROOT

CACHE = os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache")


def digest(*texts: str) -> str:
    return hashlib.sha256("\0".join(texts).encode()).hexdigest()


@functools.cache
def file_digest(path: str) -> str:
    return hashlib.sha256(Path(ROOT, path).read_bytes()).hexdigest()


class Passed:
    """A check's result must follow from `conditions`, and from the `inputs` of a file."""

    def __init__(self, conditions: list[str],
                 inputs: Callable[[str], Iterable[str]] = lambda path: [path],
                 cache: str = CACHE) -> None:
        self.folder = Path(cache, "craft-passed", digest(*conditions)[:16])
        self.folder.mkdir(parents=True, exist_ok=True)
        self.inputs = inputs

    def stamp(self, path: str) -> Path:
        return self.folder / digest(path, *(each + file_digest(each)
                                            for each in sorted(self.inputs(path))))

    def left(self, paths: Iterable[str]) -> list[str]:
        """Those that have not passed. Their text is read now, before the check reads it."""
        return [path for path in paths if not self.stamp(path).exists()]

    def add(self, path: str) -> None:
        self.stamp(path).touch()


def all_pass(command: list[str], paths: list[str], config: str = "") -> bool:
    """Runs a tool that reads each file by itself."""
    release = subprocess.check_output([command[0], "--version"], text=True)
    passed = Passed([*command, release, config and file_digest(config)])
    left = passed.left(paths)
    if left and subprocess.run([*command, *left], cwd=ROOT).returncode != 0:
        return False
    for path in left:
        passed.add(path)
    return True


if __name__ == "__main__":
    sys.exit(not all_pass(sys.argv[2:], sys.stdin.read().splitlines(), sys.argv[1]))
