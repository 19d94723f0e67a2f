"""G-PROGRESS with real clients: from the deadline until the end of a fault, no client of a viable
partition waits longer than its own timeouts (X-CLIENT-WAIT)."""
import math
from dataclasses import dataclass
from itertools import combinations

from canary import CLIENT_TIMEOUTS_S, READ, WRITE, Event, gaps, longest_gap, times_of
from lag import Lag, Missed
from lasting.kinds import cut_links, required, smallest_covers, title
from nemesis.fault import Fault
from verdict import Verdict


@dataclass
class Layout:
    """By the names of machines. All replicas are in sync when a fault begins."""

    voters: list[str]
    replicas: list[list[str]]  # by partition
    client: str
    settings: dict[str, str]  # of the nodes, where they are not the harness's defaults

    @property
    def min_isr(self) -> int:
        return int(self.settings.get("min.insync.replicas", min(2, len(self.replicas[0]))))

    def deadline_s(self, fault: Fault, others: int = 0) -> float:
        """From its beginning. What no single node explains counts as several faults, and so do
        slow syncs."""
        single_ms = int(self.settings.get("broker.session.timeout.ms", 9000)) + \
            3 * int(self.settings.get("broker.heartbeat.interval.ms", 2000))
        count = len(fault.value.get("nodes", [])) + len(smallest_covers(cut_links(fault))[0])
        count += fault.kind == "slow-syncs"
        return single_ms / 1000 * min(count + others, 2)


def is_promised(fault: Fault, layout: Layout, partition: int) -> bool:
    """Do a majority of the voters and min.insync.replicas replicas work and reach each other, and
    does the client reach every broker that works?"""
    wanted, cuts = required(fault.family, fault.kind), cut_links(fault)
    if not wanted or not wanted.progress or any(layout.client in link for link in cuts):
        return False
    faulty = set() if fault.family == "clock" else set(fault.value.get("nodes", []))
    least = max(layout.min_isr, 2 if fault.kind == "slow-syncs" else 1)
    groups = ({*voters, *replicas}
              for voters in combinations(layout.voters, len(layout.voters) // 2 + 1)
              for replicas in combinations(layout.replicas[partition], least))
    return any(not group & faulty and not any(link <= group for link in cuts) for group in groups)


def stall(lag: Lag, text: str, times_s: list[float], fault: Fault, layout: Layout) -> Missed:
    """A late harness counts as one more fault, which has its own deadline. Returns a part of the
    stall that this does not explain, if there is one."""
    due_s, again_s = fault.from_s + layout.deadline_s(fault), layout.deadline_s(fault, others=1)
    starts = [a + second for a, b in gaps(times_s, due_s, fault.to_s)
              for second in range(math.ceil(b - a - CLIENT_TIMEOUTS_S))]
    parts = [Missed(text, lag.start_s + max(fault.from_s, one - again_s),
                    lag.start_s + one + CLIENT_TIMEOUTS_S, CLIENT_TIMEOUTS_S) for one in starts]
    return next((part for part in parts if not lag.excuse(part)), parts[0])


def check(verdict: Verdict, faults: list[Fault], events: list[Event], layout: Layout,
          is_craft: bool = True) -> None:
    """Other clusters are only measured."""
    partitions = range(len(layout.replicas))
    times = {noun: [times_of(events, what, one) for one in partitions]
             for what, noun in ((WRITE, "write"), (READ, "read"))}
    rows = [["fault", "no acks=all write, s", "no read, s", "deadline, s"]]
    wrong, checked = [], 0
    for fault in faults:
        deadline_s = layout.deadline_s(fault)
        due_s = fault.from_s + deadline_s
        promised = [one for one in partitions if is_craft and is_promised(fault, layout, one) and
                    due_s + CLIENT_TIMEOUTS_S < fault.to_s]
        checked += bool(promised)
        wrong += [stall(verdict.lag, f"{title(fault)}: partition {one} had no {noun} for {gap} s "
                        "after the deadline", times[noun][one], fault, layout)
                  for noun in times for one in promised
                  if (gap := longest_gap(times[noun][one], due_s, fault.to_s)).length_s >
                  CLIENT_TIMEOUTS_S]
        waits = [max(longest_gap(one, fault.from_s, fault.to_s) for one in by_partition)
                 for by_partition in times.values()]
        rows.append([title(fault), *map(str, waits), f"{deadline_s:g}" if promised else "none"])
    text = f"required and seen under {checked} of {len(faults)} faults"
    verdict.add_timed("progress", wrong, text, {
        "heading": "Time without progress", "rows": rows,
        "note": f"The longest wait of any partition. Up to {CLIENT_TIMEOUTS_S} s of it are the "
                "client's own timeouts. +: it lasted until the end of the fault."})
