"""Follows the advice of craft doctor as an operator does: by pasting it into a shell."""
import json
import os
import re
import shlex
import subprocess
from collections.abc import Callable, Iterable, Mapping
from typing import Any

from lib import BIN, DIR, IS_FULL, case, wait_for
from wire import Connection

DEADLINE_S = 120  # some findings take a minute to come or to go
RANKS = {"ok": 0, "doubtful": 1, "FAILED": 2}
STEP = re.compile(r"^ {13}(\S.*):\n {15}(\S.*)$", re.M)
SAYS_LOSS = re.compile(r"\b(lose|delete)")
# These exit with 1 while something is wrong.
REPORTS = ("craft broker list", "craft log scrub", "craft archive verify", "craft mirror status",
           "craft partition recover --all --dry-run")
Finding = dict[str, Any]


def night_case(function: Callable[..., None]) -> Callable[..., None]:
    """A case that waits for long, and runs only at the full size."""
    return case(function) if IS_FULL else function


def doctor(bootstrap: str, *words: str) -> str:
    return subprocess.run([f"{BIN}/craft", "doctor", "-b", bootstrap, *words], text=True,
                          capture_output=True, timeout=DEADLINE_S).stdout


def findings(bootstrap: str) -> list[Finding]:
    """Those that are not ok."""
    return [row for row in json.loads(doctor(bootstrap, "--format", "json")) if row["kind"]]


def key_of(finding: Finding) -> tuple[str, str]:
    return finding["kind"], finding["target"]


def await_finding(bootstrap: str, kind: str, target: str | None = None) -> Finding:
    """It has the kinds and the targets of the other findings as "others"."""
    def look() -> Finding | None:
        rows = findings(bootstrap)
        for row in rows:
            if row["kind"] == kind and target in (None, row["target"]):
                return {**row, "others": {key_of(each) for each in rows} - {key_of(row)}}
        return None
    return dict(wait_for(look, DEADLINE_S, f"the finding {kind} of {target!r}"))


def printed_steps(bootstrap: str, finding: Finding) -> list[tuple[str, str]]:
    """The clauses and the commands of a finding, as a terminal shows them."""
    def look() -> list[tuple[str, str]] | None:
        for block in re.split(r"\n(?=\S)", doctor(bootstrap)):
            steps = STEP.findall(block)
            lead = block.partition("\n          -> ")[2].partition("\n")[0]
            if lead + "".join(f"; {text}: {line}" for text, line in steps) == finding["advice"]:
                return steps
        return None
    return list(wait_for(look, DEADLINE_S, f"the commands of {finding}"))


def paste(line: str) -> subprocess.CompletedProcess[str]:
    """The shell knows no cluster: lib.py has set an address that is refused."""
    return subprocess.run(["sh", "-c", line], cwd=DIR, text=True, capture_output=True,
                          env={**os.environ, "PATH": f"{os.path.abspath(BIN)}:{os.defpath}"},
                          timeout=DEADLINE_S)


def remedy_without_loss(bootstrap: str, line: str) -> str | None:
    """What would avoid the loss that a command causes. The cluster's state decides that, whatever
    the advice offers."""
    words = shlex.split(line)
    names = words[words.index("--") + 1:] if "--" in words else words[3 + ("config" in words):]
    if line.startswith("craft config set topic") and " retention.ms=" in line:
        shown = paste(f"craft topic describe -b {bootstrap} --format json -- {names[0]}")
        own = json.loads(shown.stdout)[0]["configs"]
        if own.get("remote.storage.enable") == "true" and "local.retention.ms" not in own:
            return "local.retention.ms"
    if line.startswith("craft mirror resume") and "--accept-loss" in words:
        host, port = bootstrap.split(",")[0].rsplit(":", 1)
        with Connection(host, int(port)) as broker:
            status = broker.call("DescribeMirror", 0, Name=names[0])
        forks = [p["ForkOffset"] for topic in status["Topics"] for p in topic["Partitions"]]
        if status["Options"]["OwnRetention"] <= 0 and max(forks) < 0:
            return "mirror recopy"
    return None


def follow(bootstrap: str, kind: str, is_intact: Callable[[], bool], *, target: str | None = None,
           values: Mapping[str, str] | None = None, steps: int | None = None,
           then: Callable[[], object] = lambda: None, loses: bool = False,
           leaves: Iterable[str] = ()) -> str:
    """Waits for a finding and runs its commands, or the first `steps`. The finding must go, and no
    new one may be as bad, except those of the kinds in `leaves`. Returns what they printed.

    `values` replace the words in capitals. `then` does what the advice leaves to a person.
    `is_intact` says whether all acknowledged records are there. They must be, unless the case
    expects a loss (`loses`), which the advice must then have announced, and which no other remedy
    may avoid."""
    finding = await_finding(bootstrap, kind, target)
    followed = printed_steps(bootstrap, finding)[:steps]
    output = ""
    for _, line in followed:
        for word, value in (values or {}).items():
            line = re.sub(rf"\b{word}\b", value, line)
        assert not (better := remedy_without_loss(bootstrap, line)), f"{better} avoids {line}"
        run = paste(line)
        output += run.stdout
        is_report = line.startswith(REPORTS) and run.returncode == 1 and run.stdout != ""
        assert run.returncode == 0 or is_report, f"{line}\n{run.stdout}{run.stderr}"
    then()

    def is_cured() -> bool:
        bad = [row for row in findings(bootstrap)
               if key_of(row) == key_of(finding) or
               (key_of(row) not in finding["others"] and row["kind"] not in leaves and
                RANKS[row["result"]] >= RANKS[finding["result"]])]
        if bad:
            raise LookupError(bad)  # shown after the deadline
        return True
    wait_for(is_cured, DEADLINE_S, f"the effect of {followed}")
    assert is_intact() != loses, f"records were {'kept' if loses else 'lost'} by {followed}"
    assert not loses or any(SAYS_LOSS.search(text) for text, _ in followed), followed
    return output


def advised(said: str) -> list[str]:
    """Returns the commands in backquotes of another message that act on the cluster, in order."""
    return re.findall(r"`(craft (?:broker|partition|topic) [^`]+)`", said)
