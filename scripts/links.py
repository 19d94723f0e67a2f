#!/usr/bin/python3
"""The pages of the repository name only what is there: files, links, and headings behind a '#'.
Their commands can be pasted: a remark behind one is a comment."""
import glob
import os
import re

from tree import ROOT, Report, read, tracked

FOLDERS = ("base|broker|cli|controller|daemon|docs|jepsen|lib|metadata|migrate|net|packaging|proto|"
           "raft|scripts|security|sim|store|tests")
CODE = re.compile(r"(?m)^ {4}.*$")
LINK = re.compile(r"\]\(([^)\s]+)\)")
PATH = re.compile(rf"`((?:{FOLDERS})/[\w./*-]+)`")
PROGRAMS = "apt|build/|cp |craft|docker|helm|jepsen|kafka-|kubectl|make|scripts/|systemctl|tests/"
REMARK = re.compile(rf"(?m)^ *((?:{PROGRAMS})[^#\n]*[^#\s])  +[^#\s\\]")
UNIT = "tests/unit"  # pages name its programs without it


def anchors(text: str) -> set[str]:
    headings = re.findall(r"(?m)^#+ (.*)$", text)
    return {re.sub(r"[^\w\- ]", "", heading.strip().lower()).replace(" ", "-")
            for heading in headings}


def check_link(report: Report, page: str, target: str) -> None:
    path, _, anchor = target.partition("#")
    path = os.path.normpath(os.path.join(os.path.dirname(page), path)) if path else page
    if not os.path.exists(os.path.join(ROOT, path)):
        report.error(page, f"{target}: no such file")
    elif anchor and anchor not in anchors(read(path) or ""):
        report.error(page, f"{target}: no such heading")


def main() -> None:
    report = Report("links")
    pages = tracked(".md")
    for page in pages:
        text = read(page) or ""
        for target in LINK.findall(CODE.sub("", text)):
            if "://" not in target:
                check_link(report, page, target)
        for path in PATH.findall(text):
            if not any(glob.glob(os.path.join(ROOT, folder, path) + ending)
                       for folder in ("", UNIT) for ending in ("", ".c")):
                report.error(page, f"{path}: no such file")
        for command in REMARK.findall(text):
            report.error(page, f"{command}: the remark behind it needs a '#'")
    report.finish(f"{len(pages)} pages")


if __name__ == "__main__":
    main()
