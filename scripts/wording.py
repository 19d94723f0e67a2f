#!/usr/bin/python3
"""Refuses constructions in the programs' string literals that readers stumble over, or that hide
the words which they search for. Each pattern leaves out its uses in ordinary English."""
import re
from collections.abc import Iterator

from tree import HIDDEN, Report, read, tracked

TOKEN = re.compile(rf"{HIDDEN.pattern}|[^\s\\]", re.S)

# A pattern, and what to write instead.
RULES = [(re.compile(pattern), better) for pattern, better in (
    (r"(?<![Tt]here )\b(is|are) no (?!longer\b|more\b|\w+ than\b)", "is not a, invalid, unknown"),
    (r"\b(is|are) of (?!type\b|the (same|form)\b|no use\b)", "belongs to, is from, has"),
    (r"\b(stands?|stood) (?!(for|in for|by|out)\b)", "is, appears, stalls"),
    (r"\b(to|must|nodes) log in\b|\blogs in (again|as|by|with)\b", "authenticate"),
    (r"\banswers?\b|(?<= )answered\b(?!=)", "response, respond"),
    (r"\b([Nn]obody|[Ss]omebody)\b(?<!user nobody)", "the noun, or the passive"),
    (r"\b(cannot|could not) be made\b(?! \w)|\bcannot make (?!progress|sure)|\bmakes one\b",
     "create"),
    (r"\bnames? no\b(?! longer)", "has no, does not set"),
    (r"\bmetadata (are|were|have)\b(?<! and metadata are)|\bare no metadata\b", "metadata is"),
    (r"\bthere is no such\b|\bthere already\b(?! (is|are)\b)|\bis not there\b",
     "not found, already exists"),
    (r"(?<!point )(?<!back )\bin time\b", "timed out"),
    (r"\bthese are too\b", "too many"),
    (r"\b(be|is|was|not) told\b(?! (to|apart)\b)|\banew\b", "notified, again"))]


def literals(source: str) -> Iterator[tuple[int, str]]:
    """Yields the position and the text of each literal; adjacent ones are joined."""
    start = 0
    parts: list[str] = []
    for token in TOKEN.finditer(source + ";"):
        if token[0].startswith('"'):
            start = start if parts else token.start()
            parts.append(token[0][1:-1])
        elif parts and not token[0].startswith(("/*", "//")):
            yield start, "".join(parts).replace("\\n", " ")
            parts = []


def main() -> None:
    report = Report("wording")
    count = 0
    for path in tracked(".c", ".cc", ".h", ".inc"):
        source = "" if path.startswith("tests/") else read(path) or ""
        for start, text in literals(source):
            if " " not in text:
                continue  # a name
            count += 1
            for pattern, better in RULES:
                if found := pattern.search(text):
                    line = source.count("\n", 0, start) + 1
                    report.error(f"{path}:{line}", f'"{found[0].strip()}": write {better}')
    report.finish(f"{count} texts")


if __name__ == "__main__":
    main()
