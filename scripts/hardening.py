#!/usr/bin/python3
"""The programs of V=opt (built before) are hardened, and the Makefile takes a packager's flags."""
import os
import re
import subprocess

from tree import ROOT, Report, make_values

# What readelf shows of each.
MARKS = {
    "position-independent code": r"Flags:.* PIE",
    "RELRO": r"GNU_RELRO",
    "immediate binding": r"Flags:.* NOW",
    "a stack that is not executable": r"GNU_STACK.* RW  ",
    "the stack protector": r"__stack_chk_fail",
    "_FORTIFY_SOURCE": r"__v?snprintf_chk",
}
USERS_FLAGS = {"CPPFLAGS": "-DBY_CPPFLAGS", "CFLAGS": "-DBY_CFLAGS", "LDFLAGS": "-Lby-ldflags"}


def check_commands(report: Report) -> None:
    env = {name: value for name, value in os.environ.items()
           if not name.startswith("MAKE") and name != "WERROR"}
    commands = subprocess.run(["make", "-n", "O=build/unbuilt", "build/unbuilt/bin/craft"],
                              cwd=ROOT, env={**env, **USERS_FLAGS}, capture_output=True,
                              text=True, check=True).stdout.splitlines()
    compiles = "".join(line for line in commands if "-c cli/main.c" in line)
    links = "".join(line for line in commands if "-o build/unbuilt/bin/craft" in line)
    for name, flag in USERS_FLAGS.items():
        if flag not in (links if name == "LDFLAGS" else compiles):
            report.error("Makefile", f"{name} is not used")
    if "-Werror" in compiles:
        report.error("Makefile", "-Werror belongs to make check alone")


def main() -> None:
    report = Report("hardening")
    programs = " ".join(make_values("PROGRAMS", "DECODER").values()).split()
    for program in programs:
        shown = subprocess.run(["readelf", "--wide", "--dynamic", "--segments", "--dyn-syms",
                                program], cwd=ROOT, env={**os.environ, "LC_ALL": "C"},
                               capture_output=True, text=True, check=True).stdout
        for what, pattern in MARKS.items():
            if not re.search(pattern, shown):
                report.error(program, f"built without {what}")
    check_commands(report)
    report.finish(f"{len(programs)} programs")


if __name__ == "__main__":
    main()
