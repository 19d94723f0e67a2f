"""Says in sentences which records were lost or duplicated, when, and after what."""
import os
import re
from collections.abc import Iterable
from dataclasses import dataclass, field
from datetime import datetime

from headline import targets
from nemesis.fault import Fault
from series import fields, operations
from verdict import INVALID, Verdict
from watcher import Leader
from workloads import partition_of_key

LOST, STORED_AGAIN = "lost", "stored again after being lost"
MISSED = {"not-processed": "never processed", "undelivered": "not delivered, or given up too early"}
FATES = {"not-retained": LOST, "removed-early": "removed too early", "duplicate": "stored twice",
         "processed-twice": "processed twice", **MISSED,
         "redelivered": "delivered again after a consumer's acknowledgement"}
NEVER_ALLOWED = FATES["removed-early"], FATES["duplicate"]  # not even by an unclean election
UNCLEAN = re.compile(r"^(\S+)Z +WARN +controller: unclean election topic=(\S+) partition=(\d+) "
                     r"leader=(\d+)", re.M)
SHOWN_MAX = 5


@dataclass(frozen=True, order=True)
class Election:
    time_s: float
    partition: str
    leader: int
    is_unclean: bool


@dataclass
class Incident:
    """Records of one partition that had the same fate, and the same election."""

    fate: str
    partition: str
    election: Election | None
    acked_s: list[float] = field(default_factory=list)

    def __str__(self) -> str:
        count = len(self.acked_s)
        return f"1 record of {self.partition} was {self.fate}" if count == 1 else \
            f"{count:,} records of {self.partition} were {self.fate}"


def unclean_elections(logs: Iterable[str], start_wall_s: float) -> list[Election]:
    """Returns those that craft's controllers have logged, at the times of their own clocks."""
    found = []
    for path in filter(os.path.isfile, logs):
        with open(path, encoding="utf-8", errors="replace") as log:
            found += [Election(datetime.fromisoformat(stamp + "+00:00").timestamp() - start_wall_s,
                               f"{topic}-{index}", int(leader), True)
                      for stamp, topic, index, leader in UNCLEAN.findall(log.read())]
    return sorted(found)


def seen_elections(partition: str, leaders: list[Leader]) -> list[Election]:
    led = [leader for leader in leaders if leader.node >= 0]
    return [Election(b.since_s, partition, b.node, False)
            for a, b in zip(led, led[1:]) if (a.node, a.epoch) != (b.node, b.epoch)]


def affected(verdict: Verdict) -> list[tuple[str, str, int]]:
    """Returns each record's fate, its partition, and the operation that acknowledged it."""
    found = []
    for finding in (one for one in verdict.findings if one.status == INVALID):
        for kind, one in (finding.detail or {}).get("types", {}).items():
            records = [(kind, key, op) for key, op in one.get("records", [])]
            if kind in FATES and not one["allowed"]:
                found += sorted(set(records)) if kind == "redelivered" else records
    # Of a lost record it is no news that nobody has processed it.
    lost = {(key, op) for kind, key, op in found if FATES[kind] == LOST}
    return [(STORED_AGAIN if kind == "duplicate" and (key, op) in lost else FATES[kind],
             partition_of_key(key), op)
            for kind, key, op in found if kind not in MISSED or (key, op) not in lost]


def election_of(fate: str, time_s: float, elections: list[Election]) -> Election | None:
    """Prefers an unclean one. A group can also miss records that were written after it."""
    later = [one for one in elections if one.time_s >= time_s]
    earlier = [one for one in reversed(elections) if one.is_unclean and fate in MISSED.values()]
    return next(iter([*(one for one in later if one.is_unclean), *earlier, *later]), None)


def find(verdict: Verdict, history: str, leaders: dict[str, list[Leader]],
         unclean: list[Election]) -> list[Incident]:
    """Returns the largest first."""
    records = affected(verdict)
    lines = operations(history, (op for _, _, op in records))
    elections = {name: [one for one in unclean if one.partition == name] +
                 seen_elections(name, leaders.get(name, []))
                 for name in {name for _, name, _ in records}}
    found: dict[tuple[str, str, Election | None], Incident] = {}
    for fate, name, op in records:
        time_s = int(fields(lines[op])["time"]) / 1e9
        key = fate, name, election_of(fate, time_s, elections[name])
        found.setdefault(key, Incident(*key)).acked_s.append(time_s)
    return sorted(found.values(), key=lambda incident: -len(incident.acked_s))


def during(faults: list[Fault], from_s: float, to_s: float) -> str:
    met = [f"fault {number} ({fault.family}: {targets(fault)})"
           for number, fault in enumerate(faults, 1)
           if fault.from_s <= to_s and from_s <= fault.to_s]
    return "during " + " and ".join(met) if met else "while the test had no fault"


def describe(incident: Incident, faults: list[Fault], names: dict[int, str]) -> str:
    from_s, to_s = min(incident.acked_s), max(incident.acked_s)
    when = f"It was acknowledged at {from_s:.1f} s" if len(incident.acked_s) == 1 else \
        f"They were acknowledged from {from_s:.1f} to {to_s:.1f} s"
    text = f"{incident}. {when}, {during(faults, from_s, to_s)}."
    if not (election := incident.election):
        return f"{text} No election was seen after that."
    return f"{text} At {election.time_s:.1f} s, " \
        f"{during(faults, election.time_s, election.time_s)}, " \
        f"{'an unclean' if election.is_unclean else 'the next'} election made " \
        f"{names.get(election.leader, f'broker {election.leader}')} the leader."


def allowed_by(incidents: list[Incident], settings: dict[str, str]) -> str:
    """settings: those that the test gave to the nodes."""
    allows_unclean = settings.get("unclean.leader.election.enable", "").lower() == "true"
    allowed = [one for one in incidents if allows_unclean and one.fate not in NEVER_ALLOWED and
               one.election and one.election.is_unclean]
    others = sum(len(one.acked_s) for one in incidents if one not in allowed)
    parts = []
    if allowed:
        parts.append("This test set unclean.leader.election.enable=true, which allows a replica "
                     "without those records to lead (X-UNCLEAN).")
        if any(one.fate in MISSED.values() for one in allowed):
            parts.append("Offsets are then used again, and a group that has passed them misses "
                         "the new records.")
        parts += [f"That does not explain {others:,} of the records."] * bool(others)
    if settings.get("min.insync.replicas") == "1" and any(one.fate == LOST for one in incidents):
        parts.append("With its min.insync.replicas=1, a leader acknowledges records that no other "
                     "replica has.")
    return " ".join(parts) or "No setting that the test gave to the nodes allows this."


def sentences(incidents: list[Incident], faults: list[Fault], names: dict[int, str],
              settings: dict[str, str]) -> list[str]:
    found = [describe(incident, faults, names) for incident in incidents[:SHOWN_MAX]]
    if rest := incidents[SHOWN_MAX:]:
        found.append(f"The chart of leaders marks these places, and {len(rest)} more with "
                     f"{sum(len(one.acked_s) for one in rest):,} records.")
    return found and [*found, allowed_by(incidents, settings)]
