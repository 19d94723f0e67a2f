"""The account of many tests: a line for each in account.jsonl, and index.html, which lists them."""
import json
import os
import re
from collections import Counter
from dataclasses import asdict, dataclass, field
from html import escape
from urllib.parse import quote

from features import FEATURES
from nemesis import FAMILIES
from page import STYLE
from verdict import INVALID, VALID, WORDS
from workloads import WORKLOADS

FINDING_MAX = 300


@dataclass
class Entry:
    """A line of the account."""

    seed: int
    minutes: float  # with faults
    version: str
    verdict: str
    test: str  # the arguments of jepsen/run
    findings: list[str]  # those that are not valid
    struck: dict[str, int] = field(default_factory=dict)  # faults, by family
    result: str = ""  # its directory, relative to the account

    def named(self, option: str) -> list[str]:
        return ",".join(re.findall(rf"{option} (\S+)", self.test)).split(",")


def struck_in(result: str) -> dict[str, int]:
    """Counts the faults of a result by family. A test that ended early may have listed none."""
    path = os.path.join(result, "faults.json")
    if not os.path.exists(path):
        return {}
    with open(path, encoding="utf-8") as file:
        return dict(Counter(fault["family"] for fault in json.load(file) if fault["struck"]))


def findings_in(result: str) -> list[str]:
    """Returns the checks of a result that are not valid, as the terminal has them."""
    path = os.path.join(result, "verdict.json")
    if not os.path.exists(path):
        return ["unknown  the test ended without a verdict"]
    with open(path, encoding="utf-8") as file:
        return [f"{WORDS[one['status']]:8} {one['check']}: {one['text']}"[:FINDING_MAX]
                for one in json.load(file)["findings"] if one["status"] != VALID]


def read(directory: str) -> list[Entry]:
    path = os.path.join(directory, "account.jsonl")
    if not os.path.exists(path):
        return []
    with open(path, encoding="utf-8") as file:
        return [Entry(**json.loads(line)) for line in file]


def add(directory: str, entry: Entry) -> None:
    """Appends the entry and writes the index again, so that an interrupted series has one."""
    with open(os.path.join(directory, "account.jsonl"), "a", encoding="utf-8") as file:
        file.write(json.dumps(asdict(entry)) + "\n")
    with open(os.path.join(directory, "index.html"), "w", encoding="utf-8") as file:
        file.write(index(directory, read(directory)))


def tally(title: str, known: list[str], counts: Counter[str]) -> str:
    text = ", ".join(f"{counts[name]} {name}" for name in known if counts[name]) or "none"
    absent = [name for name in known if not counts[name]]
    return f"{title}: {text}" + (f"; NEVER: {', '.join(absent)}" if absent else "")


def coverage(tests: list[Entry]) -> list[str]:
    """What these have shown. A feature that needs Java is listed only if it was drawn."""
    workloads = Counter(name for one in tests for name in one.named("--workload"))
    drawn = Counter(name for one in tests for name in one.named("--with"))
    features = [name for name, feature in FEATURES.items()
                if drawn[name] or (feature.is_drawn and not feature.java)]
    struck = sum((Counter(one.struck) for one in tests), Counter[str]())
    return [tally("tests by workload", list(WORKLOADS), workloads),
            tally("tests by feature", features, drawn),
            tally("faults that struck", list(FAMILIES), struck)]


def verdicts(account: list[Entry]) -> str:
    return ", ".join(f"{sum(one.verdict == word for one in account)} {word}"
                     for word in WORDS.values())


def summary(account: list[Entry]) -> str:
    clean: list[Entry] = []
    for one in account:
        if one.verdict == WORDS[INVALID]:
            clean.clear()
        elif one.verdict == WORDS[VALID]:
            clean.append(one)
    minutes = sum(one.minutes for one in clean)
    return "\n    ".join([
        f"the account: {verdicts(account)}; "
        f"{minutes:.0f} minutes of valid tests since the last anomaly",
        *coverage(clean)])


def row(directory: str, entry: Entry) -> str:
    """Links the test to its page, or to its files if it has none. A soak deletes valid results."""
    test = f"<code>{escape(entry.test)}</code>"
    for target in (f"{entry.result}/index.html", f"{entry.result}/") if entry.result else ():
        if os.path.exists(os.path.join(directory, target)):
            test = f'<a href="{quote(target)}">{test}</a>'
            break
    struck = ", ".join(f"{count} {family}" for family, count in sorted(entry.struck.items()))
    cells = [str(entry.seed), test, escape(struck), "<br>".join(map(escape, entry.findings))]
    return f'<tr><td class="{entry.verdict}">{entry.verdict}<td>{"<td>".join(cells)}</tr>'


def index(directory: str, account: list[Entry]) -> str:
    """Returns the page of an account in that directory."""
    title = f"{len(account)} tests: {verdicts(account)}"
    return "".join([
        f"<!doctype html><meta charset=utf-8><title>{title}</title>",
        f"<style>{STYLE}</style><h1>{title}</h1><table><tr><th>verdict<th>seed<th>test",
        "<th>faults that struck<th>checks that are not valid</tr>",
        *(row(directory, entry) for entry in account),
        f"</table><pre class=note>{escape(summary(account))}</pre>\n"])
