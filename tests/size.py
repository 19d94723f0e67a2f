"""CRAFT_SIZE, the one switch for the size of a test or a benchmark.

small   the least with which it still reaches every assertion, or prints its figures
full    all its cases and its whole duration, as `make night` runs it

Without the variable a test is small and a benchmark full. Programs in C read the same variable.
"""
import os
import re
import sys
from typing import TypeVar

T = TypeVar("T")
SIZE = os.environ.get("CRAFT_SIZE", "")
if SIZE not in ("", "small", "full"):
    sys.exit(f"CRAFT_SIZE must be small or full, not '{SIZE}'")
IS_SMALL = SIZE == "small"  # what a benchmark asks
IS_FULL = SIZE == "full"  # what a test asks


def sized(small: T, full: T) -> T:
    """For a benchmark, or a test that only the night runs."""
    return small if IS_SMALL else full


def part(text: str) -> slice:
    """For an option --part K/N, by which a long run is split: every Nth case, from the Kth on."""
    match = re.fullmatch(r"(\d+)/(\d+)", text)
    if not match or not 1 <= int(match[1]) <= int(match[2]):
        raise ValueError(text)
    return slice(int(match[1]) - 1, None, int(match[2]))
