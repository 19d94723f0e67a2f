"""G-PROGRESS with real clients: while a fault lasts, each partition takes writes and serves reads
again within the guarantee's time plus the clients' own timeouts."""
from dataclasses import dataclass
from itertools import combinations

from canary import CLIENT_TIMEOUTS_S, READ, WRITE, Event, longest_gap, times_of
from lasting.kinds import cut_links, required, title
from nemesis.fault import Fault
from verdict import INVALID, VALID, Verdict

FAILOVER_S = 15
LIMIT_S = FAILOVER_S + CLIENT_TIMEOUTS_S


@dataclass
class Layout:
    """By the names of machines. All replicas are in sync when a fault begins."""

    voters: list[str]
    replicas: list[list[str]]  # by partition
    min_isr: int
    client: str


def is_promised(fault: Fault, layout: Layout, partition: int) -> bool:
    """Do a majority of the voters and min.insync.replicas replicas work and reach each other, and
    does the client reach every broker that works?"""
    wanted, cuts = required(fault.family, fault.kind), cut_links(fault)
    if not wanted or not wanted.progress or any(layout.client in link for link in cuts):
        return False
    faulty = set() if fault.family == "clock" else set(fault.value.get("nodes", []))
    groups = ({*voters, *replicas}
              for voters in combinations(layout.voters, len(layout.voters) // 2 + 1)
              for replicas in combinations(layout.replicas[partition], layout.min_isr))
    return any(not group & faulty and not any(link <= group for link in cuts) for group in groups)


def check(verdict: Verdict, faults: list[Fault], events: list[Event], layout: Layout,
          is_craft: bool = True) -> None:
    """Other clusters are only measured."""
    partitions = range(len(layout.replicas))
    rows = [["fault", "no acks=all write, s", "no read, s", "limit, s"]]
    wrong, checked = [], []
    for fault in faults:
        gaps = {what: [longest_gap(times_of(events, what, one), fault.from_s, fault.to_s)
                       for one in partitions] for what in (WRITE, READ)}
        promised = [one for one in partitions if is_craft and is_promised(fault, layout, one)]
        wrong += [f"{title(fault)}: partition {one} had no {noun} for {gaps[what][one]} s"
                  for what, noun in ((WRITE, "write"), (READ, "read")) for one in promised
                  if gaps[what][one].length_s > LIMIT_S]
        if promised:
            checked.append(max(gaps[what][one] for what in gaps for one in promised))
        rows.append([title(fault), str(max(gaps[WRITE])), str(max(gaps[READ])),
                     str(LIMIT_S) if promised else "none"])
    text = f"promised under {len(checked)} of {len(faults)} faults" + \
        (f"; the longest wait was {max(checked)} s of {LIMIT_S}" if checked else "")
    verdict.add("progress", INVALID if wrong else VALID, "; ".join(wrong[:10]) or text, {
        "heading": "Time without progress", "rows": rows,
        "note": f"The longest wait of any partition. Up to {CLIENT_TIMEOUTS_S} s of it are the "
                "client's own timeouts. +: it lasted until the end of the fault."})
