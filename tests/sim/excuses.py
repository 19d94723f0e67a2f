"""Holds docs/guarantees.md, the excuses of the checks and the injected bugs together.

- Every label that a test cites is on the page.
- The simulator of clusters cites an exception (X-…) wherever it tolerates an anomaly. For each of
  them a patch in cluster_plants has a line `Outside: X-…`: its bug lies just outside the exception,
  and `make sim-mutants` shows that it is found.
- Every guarantee (G-…) is cited by a check.
"""
import pathlib
import re

ROOT = pathlib.Path(__file__).resolve().parents[2]
PAGE = "docs/guarantees.md"
LABEL = r"\b[GX]-[A-Z][A-Z0-9]+(?:-[A-Z0-9]+)*\b(?!-)"
SIMULATOR = ["tests/sim/cluster/**/*.[ch]", "jepsen/queue/**/*.[ch]"]
OTHER_CHECKS = ["tests/sim/raft/*.[ch]", "jepsen/**/*.[ch]", "jepsen/**/*.py"]
PATCHES = ["tests/sim/cluster_plants/*.patch"]


def find(regex: str, patterns: list[str]) -> dict[str, str]:
    """What matches in these files, each with a file that has it."""
    return {found: str(path.relative_to(ROOT))
            for pattern in patterns for path in sorted(ROOT.glob(pattern))
            for found in re.findall(regex, path.read_text(), re.M)}


def problems() -> list[str]:
    defined = find(rf"^\| `({LABEL})` \|", [PAGE])
    in_simulator = find(LABEL, SIMULATOR)
    in_checks = find(LABEL, OTHER_CHECKS) | in_simulator
    outside = find(r"^Outside: (\S+)", PATCHES)
    return [
        *(f"{path}: {label} is not in {PAGE}"
          for label, path in (in_checks | outside).items() if label not in defined),
        *(f"{path}: no injected bug has the line `Outside: {label}`"
          for label, path in in_simulator.items() if label[0] == "X" and label not in outside),
        *(f"{PAGE}: no check cites {label}"
          for label in defined if label[0] == "G" and label not in in_checks),
    ]


def check() -> bool:
    found = problems()
    print("\n".join(found) or "excuses: each has its label and its injected bug")
    return not found
