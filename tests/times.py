#!/usr/bin/python3
"""How long each test takes. tests/run.py orders, packs and sanitizes the tests by tests/times.txt.

    tests/times.py [FILE]    copies the times of the last runs (build/test/times.txt) into that list

Do that after a whole .ci/run on an otherwise idle machine, and commit the list. A stale list makes
a run slower, and leaves out no test.
"""
import functools
import os
import sys
from pathlib import Path
from typing import NamedTuple

LISTED = Path(__file__).resolve().with_name("times.txt")
LAST_RUNS = LISTED.parents[1] / "build/test/times.txt"
HEADING = "# Written by tests/times.py: test, and variant=elapsed/CPU time in seconds.\n"
# What sanitizers multiply the CPU time by. That of an end-to-end test is largely its clients'.
SLOWDOWN, E2E_SLOWDOWN = 7.5, 1.7


class Times(NamedTuple):
    seconds: float
    cpu_s: float


Table = dict[tuple[str, str], Times]  # by test and variant


def load(path: Path) -> Table:
    table = {}
    for line in path.read_text().splitlines()[1:] if path.exists() else []:
        name, *columns = line.split()
        for variant, figures in (column.split("=") for column in columns):
            table[name, variant] = Times(*map(float, figures.split("/")))
    return table


def save(path: Path, table: Table) -> None:
    lines: dict[str, str] = {}
    for (name, variant), each in sorted(table.items()):
        lines[name] = f"{lines.get(name, name)} {variant}={each.seconds:.1f}/{each.cpu_s:.2f}"
    path.parent.mkdir(parents=True, exist_ok=True)
    new = path.with_suffix(f".{os.getpid()}")  # another run may be reading the list
    new.write_text(HEADING + "".join(line + "\n" for line in lines.values()))
    new.replace(path)


def record(table: Table) -> None:
    save(LAST_RUNS, load(LAST_RUNS) | table)


@functools.cache
def listed() -> Table:
    return load(LISTED)


def expected(name: str, variant: str) -> Times | None:
    """What was measured, or else what follows from the other of the builds opt and asan."""
    table = listed()
    if (name, variant) in table:
        return table[name, variant]
    other = table.get((name, {"asan": "opt", "opt": "asan"}.get(variant, "")))
    if other is None:
        return None
    factor = E2E_SLOWDOWN if name.startswith("e2e/") else SLOWDOWN
    cpu_s = other.cpu_s * (factor if variant == "asan" else 1 / factor)
    return Times(max(cpu_s, other.seconds + cpu_s - other.cpu_s), cpu_s)


def main() -> None:
    from programs import all_tests, quick_tests
    path = Path(sys.argv[1]) if sys.argv[1:] else LAST_RUNS
    if not path.is_file():
        sys.exit(f"{path} does not exist: run the tests first")
    names = {test.name for test in all_tests() + quick_tests()}
    table = {(name, variant): each for (name, variant), each in (listed() | load(path)).items()
             if name in names and variant in ("opt", "asan", "fuzz")}
    save(LISTED, table)
    print(f"{LISTED} has the times of {len({name for name, _ in table})} of {len(names)} tests")


if __name__ == "__main__":
    main()
