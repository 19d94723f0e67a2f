"""Checks `craft doctor`: it names the faulty nodes in time, never blames a healthy one, and is
silent after the healing."""
from dataclasses import dataclass, field
from typing import NamedTuple

from lag import Missed
from lasting.kinds import Link, cut_links, required, smallest_covers, title
from nemesis.fault import Fault
from verdict import Verdict

NAMING_S = 30
SILENCE_S = 60  # the cluster has this long to recover


class Problem(NamedTuple):
    """A row of a report that is not ok."""

    check: str
    nodes: list[str]
    text: str

    @property
    def is_link(self) -> bool:
        """Then it names both ends, and blames neither."""
        return self.check == "link" and len(self.nodes) == 2


@dataclass
class Report:
    ended_s: float
    problems: list[Problem]
    active: str = ""  # the active controller then


@dataclass
class Case:
    """A fault, with the reports while it lasted and those until the first silent one after it."""

    fault: Fault
    during: list[Report] = field(default_factory=list)
    after: list[Report] = field(default_factory=list)


@dataclass
class Truth:
    faulty: set[str]  # must be named
    suspects: set[str]  # may be named
    cuts: set[Link]  # between nodes
    brokers: set[str]
    is_blind: bool = False  # the doctor reaches no broker, and so learns no node's id

    def is_unjust(self, problem: Problem) -> bool:
        named = set(problem.nodes)
        if problem.is_link:
            return named not in self.cuts and not named & self.faulty
        return not named <= self.suspects

    def is_told_by(self, report: Report) -> bool:
        """A standby controller talks only to the active one, so no other cut of it is felt."""
        if self.is_blind:
            return bool(report.problems)
        blamed = {name for one in report.problems if not one.is_link for name in one.nodes}
        links = {frozenset(one.nodes) for one in report.problems if one.is_link}
        used = [link for link in self.cuts if link <= self.brokers or report.active in link]
        return self.faulty <= blamed and all(link & blamed or link in links for link in used)


def truth_of(fault: Fault, brokers: set[str], voters: set[str]) -> Truth:
    """A node that every smallest explanation of the cuts needs is faulty. So is a broker that is
    cut from clients, since the doctor then runs on one of their machines."""
    links = cut_links(fault)
    cuts = {link for link in links if link <= brokers | voters}
    hit = {*fault.value.get("nodes", []), *(one for link in links - cuts for one in link & brokers)}
    covers = smallest_covers(cuts)
    return Truth(hit | set.intersection(*covers), hit.union(*covers), cuts, brokers, brokers <= hit)


def examine(case: Case, truth: Truth, start_s: float) -> tuple[list[Missed], list[str]]:
    """What is wrong, and the case's row on the page. start_s: when the history begins."""
    def missed(text: str, from_s: float, to_s: float) -> Missed:
        return Missed(f"{title(case.fault)}: {text}", start_s + from_s, start_s + to_s)
    fault, wanted = case.fault, required(case.fault.family, case.fault.kind)
    named_s = next((one.ended_s - fault.from_s for one in case.during if truth.is_told_by(one)),
                   None)
    silent_s = next((one.ended_s - fault.to_s for one in case.after if not one.problems), None)
    whom = ", ".join(sorted(truth.faulty)) or \
        ", ".join(sorted(" to ".join(sorted(link)) for link in truth.cuts))
    # A busy machine also makes a healthy node miss the doctor's own deadlines.
    wrong = [missed(f"blamed {', '.join(problem.nodes)} at {report.ended_s:.0f} s ({problem.text})",
                    fault.from_s, report.ended_s)
             for report in case.during + case.after for problem in report.problems
             if truth.is_unjust(problem)][:1]
    if wanted and wanted.naming and (named_s is None or named_s > NAMING_S):
        wrong.append(missed(f"did not name {whom} within {NAMING_S} s", fault.from_s,
                            fault.from_s + NAMING_S))
    if silent_s is None or silent_s > SILENCE_S:
        said = [problem.text for report in case.after for problem in report.problems]
        wrong.append(missed(
            f"not silent within {SILENCE_S} s of the healing ({''.join(said[-1:])})",
            fault.to_s, fault.to_s + SILENCE_S))
    return wrong, [title(fault), whom,
                   *("never" if one is None else f"{one:.1f}" for one in (named_s, silent_s))]


def check(verdict: Verdict, cases: list[Case], brokers: set[str], voters: set[str]) -> None:
    found = [examine(case, truth_of(case.fault, brokers, voters), verdict.lag.start_s)
             for case in cases]
    wrong = [one for missed, _ in found for one in missed]
    reports = sum(len(case.during + case.after) for case in cases)
    verdict.add_timed(
        "diagnosis", wrong, f"{reports} reports of craft doctor on {len(cases)} faults were right",
        {"heading": "Diagnosis", "note": "doctor.jsonl has every report.",
         "rows": [["fault", "faulty", "named after, s", "silent after the healing, s"],
                  *(row for _, row in found)]})
