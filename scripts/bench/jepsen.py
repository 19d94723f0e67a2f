#!/usr/bin/python3
"""How long jepsen-check takes for 10,000,000 operations, on one core, and how much memory.

    make bench-jepsen                    build/bench-jepsen.edn is written once, some 3 GB
    scripts/bench/jepsen.py 1000000      another number of operations
"""
import os
import resource
import subprocess
import sys
import time

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
PROGRAMS = os.path.join(ROOT, "build/opt")


def main() -> int:
    operations = int(sys.argv[1]) if len(sys.argv) > 1 else 10_000_000
    history = os.path.join(ROOT, f"build/bench-jepsen-{operations}.edn")
    if not os.path.exists(history):
        with open(history + ".tmp", "wb") as file:
            subprocess.run([f"{PROGRAMS}/tests/history", str(operations)], stdout=file, check=True)
        os.rename(history + ".tmp", history)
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


if __name__ == "__main__":
    sys.exit(main())
