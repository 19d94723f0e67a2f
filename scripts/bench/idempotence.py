#!/usr/bin/python3
"""What idempotent producers cost a broker more than others, counted in instructions.

    make bench-idempotence

Time varies from run to run by more than what is looked for; instructions do not. Only appends are
counted (tests/bench/idempotence.c), of batches of 100 records of 100 B: the rest of a request is
the same for both. What copies or zeroes the bytes is left out, as a disk is the kernel's.

Fails if an idempotent producer's append costs over 3 % more. It has one size.
"""
import os
import re
import subprocess
import sys
import tempfile

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
PROGRAM = os.path.join(ROOT, "build/opt/tests/idempotence")
BATCHES = 2000
AT_MOST = 0.03


def instructions(*producer_id: str) -> float:
    """Of one append."""
    with tempfile.TemporaryDirectory() as path:
        counts = os.path.join(path, "counts")
        subprocess.run(["valgrind", "--tool=callgrind", f"--callgrind-out-file={counts}",
                        "--toggle-collect=counted_append", PROGRAM, *producer_id],
                       check=True, capture_output=True)
        text = subprocess.run(["callgrind_annotate", "--auto=no", "--threshold=100", counts],
                              check=True, capture_output=True, text=True).stdout
    rows = re.findall(r"^ *([\d,]+) \([^)]*\)  (.*)$", text, re.M)
    own = [int(count.replace(",", "")) for count, place in rows
           if "PROGRAM TOTALS" not in place and not re.search("mem(cpy|move|set)", place)]
    assert any("replica_append" in place for _, place in rows), "no append was counted"
    return sum(own) / BATCHES


def main() -> None:
    plain, idempotent = instructions(), instructions("7")
    more = idempotent / plain - 1
    print(f"instructions of an append: {plain:.0f}; of an idempotent producer's {idempotent:.0f}: "
          f"{more * 100:.1f} % more")
    sys.exit(0 if more <= AT_MOST else 1)


if __name__ == "__main__":
    main()
