#!/usr/bin/python3
"""Runs clang-tidy (.clang-tidy) on every C file that clang_tidy_exempt.txt does not list.

    scripts/clang_tidy.py            all of them
    scripts/clang_tidy.py FILE...    only these, unless they are exempt

The path analyzer (clang-analyzer-*) takes over nine tenths of the time, and runs only with
--analyze.

A file is skipped if it has passed with the same release, checks, text and preprocessed text, in
another clone too: that is noted in ~/.cache/craft-clang-tidy. The comments and line numbers of the
headers that it includes do not count. If no header has changed at all, it is not even preprocessed
(passed.py).
"""
import argparse
import concurrent.futures
import hashlib
import json
import os
import shlex
import subprocess

from passed import CACHE, Passed
from tree import ROOT, Report, make_values, read, tracked, with_includes

EXEMPT = "scripts/clang_tidy_exempt.txt"
RELEASE = hashlib.sha256(subprocess.check_output(["clang-tidy", "--version"])).hexdigest()[:16]
PASSED = os.path.join(CACHE, "craft-clang-tidy", RELEASE)


def exempt_files() -> set[str]:
    files = set()
    folder = ""
    for line in (read(EXEMPT) or "").splitlines():
        for word in line.partition("#")[0].split():
            if word.endswith("/"):
                folder = word
            else:
                files.add(folder + word)
    return files


def system_headers() -> str:
    """A text that changes when one of them does."""
    return " ".join(sorted(f"{folder}/{name} {os.lstat(f'{folder}/{name}').st_mtime}"
                           for folder, _, names in os.walk("/usr/include") for name in names))


def fingerprint(path: str, flags: list[str]) -> str:
    """A digest of all that decides the findings in this file."""
    command = ["clang", "-E", "-P", "-Wno-builtin-macro-redefined", "-D__LINE__=0", *flags, path]
    expanded = subprocess.run(command, cwd=ROOT, capture_output=True).stdout
    texts = (read(".clang-tidy") or "") + (read(path) or "")
    return hashlib.sha256(texts.encode() + b" ".join(expanded.split())).hexdigest()


def findings(path: str, flags: list[str], analyze: bool) -> str:
    """What clang-tidy reports in this file; empty if nothing. Headers are checked on their own."""
    stamp = os.path.join(PASSED, fingerprint(path, flags) + ("" if analyze else "-quick"))
    if os.path.exists(stamp):
        return ""
    checks = [] if analyze else ["--checks=-clang-analyzer-*"]
    run = subprocess.run(["clang-tidy", "--quiet", "--line-filter", json.dumps([{"name": path}]),
                          *checks, path, "--", *flags], cwd=ROOT, capture_output=True, text=True)
    if run.returncode != 0:
        return run.stdout.strip() or run.stderr.strip()
    open(stamp, "w").close()
    return ""


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("files", nargs="*")
    parser.add_argument("--analyze", action="store_true", help="run the path analyzer too")
    given = parser.parse_args()
    report = Report("clang-tidy")
    exempt = exempt_files()
    everything = tracked(".c", ".h")
    for path in sorted(exempt - set(everything)):
        report.error(EXEMPT, f"remove {path}, which does not exist")
    paths = [path for path in given.files or everything if path not in exempt]
    flags = shlex.split(make_values("ALL_CFLAGS", V="clang")["ALL_CFLAGS"])
    flags = [flag for flag in flags if not flag.startswith("-M")] + ["-DCRAFT_VERIFY", "-x", "c"]
    os.makedirs(PASSED, exist_ok=True)
    passed = Passed([RELEASE, read(".clang-tidy") or "", str(given.analyze), *flags,
                     system_headers()], with_includes)
    left = passed.left(paths)
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        results = pool.map(lambda path: findings(path, flags, given.analyze), left)
        for path, found in zip(left, results):
            if found:
                report.error(path, "\n" + found)
            else:
                passed.add(path)
    older = len(given.files or everything) - len(paths)
    report.finish(f"{len(paths)} files, and {older} exempt by {EXEMPT}")


if __name__ == "__main__":
    main()
