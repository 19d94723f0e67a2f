#!/usr/bin/python3
"""How long jepsen-check takes for 10,000,000 operations, on one core, and how much memory.

    make bench-jepsen                    writes a history of some 3 GB to build/
    scripts/bench/jepsen.py 1000000      another number of operations; 100,000 at the small size

Fails unless the checker finds the history valid.
"""
import os
import resource
import subprocess
import sys
import tempfile
import time

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
PROGRAMS = os.path.join(ROOT, "build/opt")
sys.path.append(os.path.join(ROOT, "tests"))
from size import sized


def check(history: str) -> int:
    for words in (["kafka"], ["kafka", "--ww-deps"]):
        before = resource.getrusage(resource.RUSAGE_CHILDREN)
        began = time.monotonic()
        run = subprocess.run([f"{PROGRAMS}/jepsen/jepsen-check", *words, history],
                             capture_output=True, text=True)
        took = time.monotonic() - began
        after = resource.getrusage(resource.RUSAGE_CHILDREN)
        cpu = after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime
        print(run.stdout.splitlines()[0])
        print(f"{' '.join(words)}: {took:.1f} s, {cpu:.1f} s of processor time, at most "
              f"{after.ru_maxrss / (1 << 20):.2f} GiB, "
              f"{os.path.getsize(history) / 1e9:.1f} GB of text")
        if run.returncode != 0:
            return 1
    return 0


def main() -> int:
    operations = int(sys.argv[1]) if len(sys.argv) > 1 else sized(100_000, 10_000_000)
    with tempfile.NamedTemporaryFile(suffix=".edn", dir=os.path.join(ROOT, "build")) as history:
        subprocess.run([f"{PROGRAMS}/tests/history", str(operations)], stdout=history, check=True)
        return check(history.name)


if __name__ == "__main__":
    sys.exit(main())
