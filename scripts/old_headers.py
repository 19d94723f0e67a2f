#!/usr/bin/python3
"""Compiles the programs' C files with the toolchain of `make dist`, whose headers are those of
glibc 2.17 and Linux 3.10. It makes no objects, and skips the files that have passed as they are
(passed.py). The toolchain is installed only if a file is left.
"""
import concurrent.futures
import os
import platform
import shlex
import shutil
import subprocess

from passed import Passed, file_digest
from tree import ROOT, Report, make_values, tracked, with_includes

TOOLCHAIN = "packaging/dist/toolchain.sh"
# A function that these headers lack would fail only when the programs are linked.
FLAGS = ["-fsyntax-only", "-Werror=implicit-function-declaration"]


def inputs(path: str) -> set[str]:
    return with_includes(path) - {"build/gen/commit.h"}


def main() -> None:
    report = Report("old headers")
    make = make_values("CC", "ALL_CFLAGS", V="dist")
    command = [make["CC"], *FLAGS,
               *(flag for flag in shlex.split(make["ALL_CFLAGS"]) if not flag.startswith("-M"))]
    passed = Passed([*command, file_digest(TOOLCHAIN)], inputs)
    paths = [path for path in tracked(".c") if not path.startswith(("tests/", "jepsen/"))]
    left = passed.left(paths)
    if left and not (shutil.which("micromamba") and platform.machine() == "x86_64"):
        print("SKIPPED  the headers of the tarball: they need micromamba on x86-64")
        return
    if left:
        subprocess.run([TOOLCHAIN, "build/roots/dist"], cwd=ROOT, check=True)

    def compiled(path: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run([*command, path], cwd=ROOT, capture_output=True, text=True)

    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        for path, run in zip(left, pool.map(compiled, left)):
            if run.returncode == 0:
                passed.add(path)
            else:
                report.error(path, "`make dist` cannot compile it:\n" + run.stderr.strip())
    report.finish(f"{len(left)} of {len(paths)} files have changed")


if __name__ == "__main__":
    main()
