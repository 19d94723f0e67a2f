"""Which tests `make test-share` runs, and which of them with sanitizers.

A light test always runs with sanitizers. The heavy ones are divided into four shares of about equal
cost, and the number of commits picks one share, so four consecutive commits sanitize them all. A
test whose own files have changed is sanitized too. The other heavy tests run optimized, unless
`make test` has just done that. An end-to-end test does so only two commits after its share, and a
slow one not at all.
"""
import functools
import subprocess
import sys
import zlib

import times
from programs import LONG, ROOT, Test, all_tests, quick_tests

COUNT = 4
# From this CPU time with sanitizers on, a test is heavy. Simulations always are.
HEAVY_UNIT_S = 1
HEAVY_E2E_S = 8
SLOW_E2E_S = 60  # elapsed, without sanitizers
# These test our tools rather than the nodes that they start.
TOOLS = ("e2e/test_jepsen", "e2e/test_runners", "e2e/test_harness", "e2e/test_build_scripts",
         "e2e/test_cluster_sh")


def is_heavy(name: str) -> bool:
    if name.startswith("fuzz/"):  # they have no build without sanitizers
        return False
    known = times.expected(name, "asan")
    limit_s = HEAVY_E2E_S if name.startswith("e2e/") else HEAVY_UNIT_S
    return name.startswith(("sim/", *TOOLS)) or known is not None and known.cpu_s >= limit_s


def deal(costs: dict[str, float], count: int) -> dict[str, int]:
    """A share for each name, so that the shares cost about the same."""
    sums = [0.0] * count
    shares = {}
    for name in sorted(costs, key=lambda name: -costs[name]):
        shares[name] = sums.index(min(sums))
        sums[shares[name]] += max(costs[name], 0.1)
    return shares


@functools.cache
def dealt() -> dict[str, int]:
    """The share of each heavy test with a listed time. Only a change of that list moves one."""
    waiting, computing = {}, {}
    for name, _ in times.listed():
        sanitized, optimized = times.expected(name, "asan"), times.expected(name, "opt")
        if not (sanitized and optimized and is_heavy(name)) or name.removeprefix("e2e/") in LONG:
            continue
        if name.startswith("e2e/"):
            waiting[name] = sanitized.seconds
        else:
            computing[name] = sanitized.cpu_s - optimized.cpu_s
    return deal(waiting, COUNT) | deal(computing, COUNT)


def own_share(test: Test) -> int:
    return dealt().get(test.name, zlib.crc32(test.name.encode()) % COUNT)


def is_sanitized(test: Test, number: int, changed: list[str]) -> bool:
    return not is_heavy(test.name) or own_share(test) == number or \
        any(path.startswith(test.sources) for path in changed)


def runs_optimized(test: Test, number: int) -> bool:
    if not test.name.startswith("e2e/"):
        return True
    is_slow = test.expected is not None and test.expected.seconds >= SLOW_E2E_S
    return not is_slow and (own_share(test) + COUNT // 2) % COUNT == number


@functools.cache
def candidates() -> list[tuple[Test, Test | None]]:
    """Each test with sanitizers, and optimized unless `make test` runs it so."""
    done = [test.command for test in quick_tests()]
    return [(sanitized, None if optimized.command in done else optimized)
            for sanitized, optimized in zip(all_tests("asan"), all_tests("opt"), strict=True)]


def choose(number: int, changed: list[str]) -> list[Test]:
    chosen = []
    for sanitized, optimized in candidates():
        if is_sanitized(sanitized, number, changed):
            chosen.append(sanitized)
        elif optimized and runs_optimized(optimized, number):
            chosen.append(optimized)
    return chosen


def git(root: str, *arguments: str) -> list[str]:
    """The lines of its output. Raises CalledProcessError."""
    return subprocess.check_output(["git", *arguments], cwd=root, text=True,
                                   stderr=subprocess.DEVNULL).splitlines()


def of_commit(root: str, base: str, count: int = COUNT) -> tuple[int, list[str]] | None:
    """The share of HEAD, and the files that differ from `base`; None without the history."""
    try:
        if git(root, "rev-parse", "--is-shallow-repository") == ["true"]:
            return None
        return (int(git(root, "rev-list", "--count", "HEAD")[0]) % count,
                git(root, "diff", "--name-only", base, "--"))
    except (OSError, subprocess.CalledProcessError):
        return None


def tests(number: str, base: str) -> list[Test]:
    """Either argument may be empty."""
    base = base or "HEAD^"
    found = of_commit(ROOT, base)
    if found is None:
        print(f"git lacks {base} or the whole history: all tests have sanitizers", file=sys.stderr)
        return all_tests()
    picked = int(number) if number else found[0]
    print(f"sanitizers: the light tests, share {picked}, and what has changed since {base}",
          file=sys.stderr)
    return choose(picked, found[1])
