#!/usr/bin/python3
"""What ten times the data costs the main loop, counted in instructions by callgrind.

    make bench-growth                   all cases of tests/bench/growth/; needs valgrind
    make bench-growth ONLY="acls read"  those whose names contain one of the words

Fails if a case grows by more than its bound (tests/bench/growth/growth.h). The profiles stay in
build/bench/growth, for callgrind_annotate.
"""
import os
import re
import shutil
import subprocess
import sys
import tempfile

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
PROGRAM = os.path.join(ROOT, "build/opt/tests/growth")
PROFILES = os.path.join(ROOT, "build/bench/growth")
# Some cases create 300,000 files.
SCRATCH = "/dev/shm" if os.access("/dev/shm", os.W_OK) else None


def instructions(name: str, size: int) -> int:
    profile = os.path.join(PROFILES, f"{name.replace('/', '-')}.{size}")
    with tempfile.TemporaryDirectory(prefix="craft-growth-", dir=SCRATCH) as scratch:
        done = subprocess.run(
            ["valgrind", "--quiet", "--tool=callgrind", "--instr-atstart=no",
             "--collect-atstart=no", f"--callgrind-out-file={profile}", PROGRAM, name, str(size)],
            cwd=scratch, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    if done.returncode != 0:
        sys.exit(f"{name} failed at size {size}:\n{done.stdout}")
    with open(profile) as file:
        total = re.search(r"^totals: (\d+)", file.read(), re.M)
    if total is None or int(total[1]) == 0:
        sys.exit(f"{name} counted nothing: it must call growth_begin() and growth_end()")
    return int(total[1])


def main() -> None:
    if shutil.which("valgrind") is None:
        sys.exit("there is no valgrind: apt-get install valgrind")
    words = sys.argv[1:]
    listed = subprocess.run([PROGRAM], check=True, capture_output=True, text=True).stdout
    cases = [(name, int(size), int(bound))
             for name, size, bound in map(str.split, listed.splitlines())
             if not words or any(word in name for word in words)]
    if not cases:
        sys.exit(f"no case matches; {PROGRAM} lists them")
    os.makedirs(PROFILES, exist_ok=True)
    print(f"{'case':32}{'size':>10}{'at a tenth':>16}{'at the size':>16}{'ratio':>8}{'bound':>7}")
    failed = False
    for name, size, bound in cases:
        small, large = instructions(name, size // 10), instructions(name, size)
        too_steep = large > bound * small
        failed |= too_steep
        print(f"{name:32}{size:10,}{small:16,}{large:16,}{large / small:8.1f}{bound:7}"
              f"{'  FAILED' if too_steep else ''}", flush=True)
    sys.exit(1 if failed else 0)


if __name__ == "__main__":
    main()
