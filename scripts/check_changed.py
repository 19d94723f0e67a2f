#!/usr/bin/python3
"""The checks of `make check` that are quick, on the files that have changed.

    scripts/check_changed.py [BASE]

A file has changed if it is new, or differs from the commit at which this branch left BASE. The
default of BASE is origin/main, or else main. Every check runs, even after one has failed.

Left to `make check`: the files that use a changed header or module, and the checks that need the
whole build.
"""
import os
import shutil
import subprocess
import sys
import tempfile

from tree import ROOT, make_values

WHOLE_TREE = ["scripts/layers.py", "tests/sim/mutants.py --fit", "scripts/setting_roles.py",
              "scripts/error_events.py", "scripts/wording.py", "scripts/links.py"]


def git(*arguments: str) -> str:
    """Empty if it fails."""
    run = subprocess.run(["git", *arguments], cwd=ROOT, capture_output=True, text=True)
    return run.stdout.rstrip("\n") if run.returncode == 0 else ""


def branch_point(bases: list[str]) -> str:
    for base in bases:
        if commit := git("merge-base", "HEAD", base):
            return commit
    sys.exit(f"check-changed: git finds no common commit with {' or '.join(bases)}. "
             "Give another BASE=, or run `make check`.")


def track_new_files(scratch: str) -> None:
    """The checks read what git tracks. They get a copy of the index that has the new files too."""
    index = os.path.join(ROOT, git("rev-parse", "--git-path", "index"))
    os.environ["GIT_INDEX_FILE"] = shutil.copy2(index, scratch)
    subprocess.run(["git", "add", "--intent-to-add", "."], cwd=ROOT, check=True)


def compilations(paths: list[str]) -> list[list[str]]:
    """A header is compiled by way of the source of its name."""
    commands = []
    for variant in "opt", "clang":
        known = make_values("OBJECTS", V=variant)["OBJECTS"].split()
        wanted = {f"build/{variant}/obj/{os.path.splitext(path)[0]}.o" for path in paths}
        if objects := sorted(wanted.intersection(known)):
            commands.append(["make", "-s", "-k", f"V={variant}", "WERROR=-Werror", *objects])
    return commands


def checks(paths: list[str]) -> list[list[str]]:
    commands = [[sys.executable, *check.split()] for check in WHOLE_TREE]
    if paths:
        commands += [[sys.executable, f"scripts/{name}.py", *paths] for name in ("tidy", "lint")]
    if code := [path for path in paths if path.endswith((".c", ".h", ".cc"))]:
        commands = [["clang-format", "--dry-run", "-Werror", *code], *commands, *compilations(code)]
    if c_code := [path for path in code if not path.endswith(".cc")]:
        commands.append([sys.executable, "scripts/clang_tidy.py", "--analyze", *c_code])
    return commands


def main() -> None:
    since = branch_point(sys.argv[1:] or ["origin/main", "main"])
    with tempfile.TemporaryDirectory() as scratch:
        track_new_files(scratch)
        changed = subprocess.check_output(["git", "diff", "--name-only", "-z", since, "--"],
                                          cwd=ROOT, text=True).split("\0")
        paths = [path for path in changed if os.path.isfile(os.path.join(ROOT, path))]
        failed = [command for command in checks(paths)
                  if subprocess.run(command, cwd=ROOT, close_fds=False).returncode != 0]
    for command in failed:
        print("check-changed: failed:", *command)
    if failed:
        sys.exit(1)
    print(f"check-changed: {len(paths)} files since {since[:8]}, ok")


if __name__ == "__main__":
    main()
