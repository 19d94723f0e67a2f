"""The checks of progress and of the diagnosis in the partition tests, on made-up observations."""
import contextlib
import io
import os
import sys
from typing import Any
from unittest.mock import patch

from lib import ROOT, case, main

sys.path.append(os.path.join(ROOT, "jepsen"))
import main as command_line  # noqa: E402
import page  # noqa: E402
from canary import READ, WEAK_WRITE, WRITE, Canary, Event  # noqa: E402
from lasting import diagnosis, kinds, progress  # noqa: E402
from lasting.diagnosis import Case, Problem, Report  # noqa: E402
from nemesis import FAMILIES  # noqa: E402
from nemesis.fault import Fault  # noqa: E402
from network import both_ways  # noqa: E402
from verdict import INVALID, UNKNOWN, VALID, Verdict  # noqa: E402

BROKERS, VOTERS = ["b1", "b2", "b3"], ["c1", "c2", "c3"]
LAYOUT = progress.Layout(VOTERS, [BROKERS, BROKERS], "client", {})
FROM_S, TO_S = 10, 50


def cut(some: str, others: str) -> Fault:
    return Fault("partition", "cut", {"pairs": both_ways(some.split(), others.split())},
                 FROM_S, TO_S)


def hit(nodes: str, family: str = "kill", kind: str = "node") -> Fault:
    return Fault(family, kind, {"nodes": nodes.split()}, FROM_S, TO_S)


def frozen(seconds: range) -> Verdict:
    """Of a harness that did not run in these."""
    verdict = Verdict()
    verdict.lag.ticks = [i / 10 for i in range(1200) if i // 10 not in seconds]
    return verdict


def stalled(fault: Fault, what: str, from_s: int, to_s: int, frozen_s: range = range(0)) -> Verdict:
    """Everything else goes on once a second, also on the other partition."""
    events = [Event(one, partition, "", second) for one in (WRITE, WEAK_WRITE, READ)
              for partition in (0, 1) for second in range(100)
              if (one, partition) != (what, 1) or not from_s < second < to_s]
    verdict = frozen(frozen_s)
    progress.check(verdict, [fault], events, LAYOUT)
    return verdict


@case
def a_stall_just_beyond_the_limit_is_invalid() -> None:
    for what, noun in (WRITE, "write"), (READ, "read"):
        for fault, from_s, to_s in ((hit("b1"), 10, 30), (cut("b1", "b2 b3"), 10, 30),
                                    (hit("b1"), 35, 40), (hit("b1 c1"), 10, 45)):
            assert stalled(fault, what, from_s, to_s).status == VALID
            found = stalled(fault, what, from_s, to_s + 1)
            assert found.status == INVALID and f"partition 1 had no {noun}" in found.text()


@case
def a_late_harness_has_the_deadline_of_one_more_fault() -> None:
    """One fault has 15 s, several have 30 s, and the client needs 5 s more."""
    for from_s, to_s, frozen_s, status in (
            (35, 41, 36, UNKNOWN), (35, 41, 41, INVALID), (FROM_S, TO_S, 14, UNKNOWN),
            (FROM_S, TO_S, 12, INVALID), (FROM_S, TO_S, 28, UNKNOWN), (FROM_S, TO_S, 30, INVALID)):
        found = stalled(hit("b1"), WRITE, from_s, to_s, range(frozen_s, frozen_s + 2))
        assert found.status == status, (from_s, to_s, frozen_s)


@case
def slow_syncs_have_the_deadline_of_several_faults() -> None:
    fault = hit("b1", "partial", "slow-syncs")
    assert stalled(fault, WRITE, FROM_S, FROM_S + 34).status == VALID
    assert stalled(fault, WRITE, FROM_S, FROM_S + 36).status == INVALID


@case
def a_stall_that_never_ends_is_invalid_and_on_the_page() -> None:
    found = stalled(cut("b1", "b2 b3"), WRITE, FROM_S, 1000)
    assert found.status == INVALID
    assert "<td>partition cut at 10 s</td><td>40.0+</td>" in page.tables(found)


@case
def progress_is_required_exactly_while_enough_nodes_reach_each_other() -> None:
    for fault in (hit("b1 c1"), cut("b1", "c1"), cut("c1", "b1 b2 b3"), cut("b1 c1", "b2 b3 c2 c3"),
                  hit("b1 b2", "clock", "jump"), hit("b1", "partial", "hung-syncs")):
        assert stalled(fault, WRITE, FROM_S, TO_S).status == INVALID, fault
    for fault in (hit("b1 b2"), hit("c1 c2"), cut("c1 c2", "b1 b2 b3"), cut("client", "b1"),
                  hit("b1", "disk", "slow")):
        assert stalled(fault, WRITE, FROM_S, TO_S).status == VALID, fault


def report(ended_s: float, *rows: str) -> Report:
    """A row is "CHECK NODE…". c1 is the active controller."""
    return Report(ended_s, [Problem(row.split()[0], row.split()[1:], row) for row in rows], "c1")


def complaint(fault: Fault, *during: Report, after: list[Report] | None = None,
              frozen_s: range = range(0)) -> str:
    verdict = frozen(frozen_s)
    diagnosis.check(verdict, [Case(fault, list(during), after or [report(TO_S + 1)])],
                    set(BROKERS), set(VOTERS))
    return verdict.text() if verdict.status == INVALID else ""


@case
def a_late_or_incomplete_diagnosis_is_invalid() -> None:
    assert not complaint(hit("b1"), report(12), report(40, "broker b1", "partitions"))
    assert "did not name b1" in complaint(hit("b1"), report(12), report(41, "broker b1"))
    assert "did not name b1" in complaint(hit("b1"), report(20, "partitions"))
    assert "did not name b1, c2" in complaint(hit("b1 c2"), report(20, "broker b1"))
    assert "did not name" in complaint(hit("b1 b2 b3"), report(20))
    assert not complaint(hit("b1 b2 b3"), report(20, "bootstrap"))


@case
def blaming_a_healthy_node_once_is_invalid() -> None:
    fault, right = cut("b1", "b2 b3"), report(20, "broker b1")
    assert not complaint(fault, report(15, "link b1 b2"), right)
    assert "blamed b2" in complaint(fault, report(15, "broker b2"), right)
    assert "blamed b2" in complaint(fault, report(15, "link b2"), right)
    assert not complaint(fault, report(20, "link b1"))
    assert "blamed b2, b3" in complaint(fault, right, report(45, "link b2 b3"))
    assert "blamed b3" in complaint(fault, right, after=[report(52, "broker b3"), report(54)])
    assert not complaint(hit("b1", "loss", "some"), report(20))
    assert "blamed b2" in complaint(hit("b1", "loss", "some"), report(20, "broker b2"))


@case
def a_cut_is_told_by_its_simplest_explanation() -> None:
    assert "did not name b1" in complaint(cut("b1", "b2 b3"),
                                          report(20, "link b1 b2", "link b1 b3"))
    for other in "b2", "c1":
        assert not complaint(cut("b1", other), report(20, f"link b1 {other}"))
        assert not complaint(cut("b1", other), report(20, "broker b1"))
        assert f"did not name b1 to {other}" in complaint(cut("b1", other), report(20))
    assert not complaint(cut("c2", "c3"), report(20))
    assert "did not name b1, b2" in complaint(cut("client", "b1 b2"), report(20, "address b1"))


@case
def a_finding_that_outlasts_the_healing_is_invalid() -> None:
    right, due_s = report(20, "broker b1"), TO_S + diagnosis.SILENCE_S
    assert not complaint(hit("b1"), right, after=[report(55, "broker b1"), report(due_s)])
    assert "not silent" in complaint(hit("b1"), right, after=[report(due_s + 1)])
    assert "not silent" in complaint(hit("b1"), right, after=[report(due_s, "partitions")])


@case
def a_slow_harness_excuses_a_diagnosis_only_at_its_own_time() -> None:
    early, late, right = range(12, 20), range(52, 60), report(20, "broker b1")
    for during, after, excusing, other in (([right, report(25, "broker b2")], 70, early, late),
                                           ([report(20)], 70, early, late),
                                           ([right], 111, late, early)):
        assert not complaint(hit("b1"), *during, after=[report(after)], frozen_s=excusing)
        assert complaint(hit("b1"), *during, after=[report(after)], frozen_s=other)


@case
def each_family_lasts_or_is_known_not_to() -> None:
    selected = kinds.select(list(FAMILIES), [])
    assert set(kinds.REQUIRED) <= {*dict(selected), *map(" ".join, selected)}
    assert set(FAMILIES) - set(dict(selected)) == {
        "away", "damage", "power-roll", "unclean", "freeze", "membership", "log-dirs", "store",
        "blip", "shared", "dns", "restore"}


@case
def an_option_that_would_have_no_effect_is_refused() -> None:
    for words, reason in (("--kinds one-link", "does not fit --nemesis"),
                          ("--profile lasting --nemesis kill,freeze", "no lasting fault (freeze)"),
                          ("--profile lasting --nemesis kill --kinds leader,ring", "fault (ring)"),
                          ("--profile lasting --time-limit 5", "no --time-limit"),
                          ("--profile lasting --proxy", "local namespaces")):
        with patch.object(sys, "argv", ["run", *words.split()]), \
                patch.object(command_line, "check_programs"), \
                contextlib.redirect_stderr(io.StringIO()) as said, contextlib.suppress(SystemExit):
            command_line.parse()
        assert reason in said.getvalue(), words


class GrowingFile(io.RawIOBase):
    """A reader reaches its end in the middle of a line, whose rest is written next."""

    def __init__(self) -> None:
        self.pieces = [b"read 0 a 1000000000\nread 0", b"", b" b 2000000000\n"]

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        piece = self.pieces.pop(0) if self.pieces else b""
        buffer[:len(piece)] = piece
        return len(piece)


@case
def a_line_that_the_canary_is_still_writing_is_left_out() -> None:
    with patch("builtins.open", return_value=io.TextIOWrapper(io.BufferedReader(GrowingFile()))):
        assert Canary("canary", "topic", 1, 0).events() == [Event(READ, 0, "a", 1)]


if __name__ == "__main__":
    main(own_clusters=True)
