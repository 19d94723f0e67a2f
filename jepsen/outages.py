"""How long faults kept clients from writing, as a history tells.

Who wants to write to a partition waits until the next record of that partition is acknowledged, to
whomever. So it does not count how many clients there are, nor how often they try.
"""
import json
import math
import os
from bisect import bisect_left
from dataclasses import dataclass, field
from typing import NamedTuple

from nemesis.fault import Fault
from series import ABORTED, Write, writes
from workloads import partition_of_key

OUTAGE_MIN_S = 1  # a shorter wait is only latency
UNTRIED_MAX_S = 5  # if nobody tries a partition for longer, nothing shows that it is still down


@dataclass
class Partition:
    """When somebody wanted to write to it, and when a record was acknowledged."""

    wanted_s: list[float] = field(default_factory=list)
    acked_s: list[float] = field(default_factory=list)

    def waits(self, from_s: float, to_s: float) -> list[tuple[float, float]]:
        """Of those who came in that time: when, and until when they waited. Nobody knows that of
        the last ones, after whom there is no acknowledgement."""
        found = []
        for wanted_s in self.wanted_s[bisect_left(self.wanted_s, from_s):
                                      bisect_left(self.wanted_s, to_s)]:
            at = bisect_left(self.acked_s, wanted_s)
            if at < len(self.acked_s):
                found.append((wanted_s, self.acked_s[at]))
        return found


@dataclass
class Outage:
    """What a fault did to writes, in seconds."""

    fault: str
    stopped_s: float  # the longest wait
    after_s: float  # from the end of the fault until all partitions that were stopped are written


def by_key(found: list[Write]) -> dict[str, Partition]:
    partitions: dict[str, Partition] = {}
    for write in (write for write in found if write.end != ABORTED):
        for key in write.keys:
            partition = partitions.setdefault(key, Partition())
            partition.wanted_s.append(write.invoked_s)
            partition.acked_s += [write.ended_s] * (write.end == "ok")
    for partition in partitions.values():
        partition.acked_s.sort()
    return partitions


def read(history: str) -> list[Partition]:
    return list(by_key(writes(history)).values())


class Span(NamedTuple):
    from_s: float
    to_s: float
    is_open: bool = False  # no acknowledgement ended it
    partition: str = ""  # none: all

    @property
    def length_s(self) -> float:
        return self.to_s - self.from_s

    def __str__(self) -> str:
        return f"{self.length_s:.1f} s, from {self.from_s:.0f} s" + " to the end" * self.is_open + \
            f" ({self.partition})" * bool(self.partition)


def stalls(found: list[Write]) -> list[Span]:
    """The times from a write until the next acknowledgement of any of these, if they are long."""
    acked_s = sorted(write.ended_s for write in found if write.end == "ok")
    last_s = max((write.ended_s for write in found), default=0)
    spans: dict[int, Span] = {}  # by the acknowledgement that ends it
    for write in found:
        at = bisect_left(acked_s, write.invoked_s)
        is_open = at == len(acked_s)
        spans.setdefault(at, Span(write.invoked_s, last_s if is_open else acked_s[at], is_open))
    return [span for span in spans.values() if span.length_s >= OUTAGE_MIN_S]


def partition_stalls(key: str, found: list[Write], last_s: float) -> list[Span]:
    """Likewise, but only while somebody tries: some partitions get a write every few minutes.
    last_s: the end of all writes."""
    runs: list[list[Write]] = []
    tried_s = -math.inf
    for write in found:
        if write.invoked_s > tried_s + UNTRIED_MAX_S:
            runs.append([])
        runs[-1].append(write)
        tried_s = max(tried_s, write.ended_s)
    name = partition_of_key(int(key)) if key.isdecimal() else ""
    return [Span(span.from_s, span.to_s, span.is_open and span.to_s + UNTRIED_MAX_S >= last_s, name)
            for run in runs for span in stalls(run)]


class Progress:
    """When writes waited: for any partition at all, and for one."""

    def __init__(self, found: list[Write], first_fault_s: float = math.inf) -> None:
        meant = [write for write in found if write.end != ABORTED]
        if meant and first_fault_s < meant[0].invoked_s:  # the clients could not even begin
            meant.insert(0, Write(set(), first_fault_s, first_fault_s, "fail"))
        of_key: dict[str, list[Write]] = {}
        for write in meant:
            for key in write.keys:
                of_key.setdefault(key, []).append(write)
        self.has_writes = bool(meant)
        self.of_cluster = stalls(meant)
        last_s = max((write.ended_s for write in meant), default=0)
        self.of_key = {key: partition_stalls(key, some, last_s) for key, some in of_key.items()}
        # No partition is written while the cluster stands still, whether clients tried it or not.
        self.of_partitions = self.of_cluster + [span for spans in self.of_key.values()
                                                for span in spans]


def longest(spans: list[Span], during: Span, until_s: float) -> str:
    """Of those that reach into that time, counted from its start and at most until then."""
    found = [(min(span.to_s, until_s) - max(span.from_s, during.from_s),
              span.is_open or span.to_s > until_s)
             for span in spans if span.from_s < during.to_s and during.from_s < span.to_s]
    length_s, goes_on = max(found, default=(0, False))
    return f"{length_s:.1f}" + "+" * goes_on if length_s >= OUTAGE_MIN_S else "0"


def outages(partitions: list[Partition], faults: list[Fault]) -> list[Outage]:
    """Of each fault, until the next one begins."""
    found = []
    ends = [fault.from_s for fault in faults[1:]] + [float("inf")]
    for fault, end_s in zip(faults, ends):
        waits = [wait for partition in partitions for wait in partition.waits(fault.from_s, end_s)]
        stopped_s = max((until_s - since_s for since_s, until_s in waits), default=0.0)
        after_s = max((until_s - fault.to_s for since_s, until_s in waits
                       if since_s < fault.to_s < until_s), default=0.0)
        found.append(Outage(f"{fault.family} {fault.kind}", stopped_s, after_s))
    return found


def of_result(directory: str) -> list[Outage]:
    """Of a test that came to its end."""
    with open(os.path.join(directory, "faults.json"), encoding="utf-8") as file:
        faults = sorted((Fault(**fault) for fault in json.load(file)), key=lambda one: one.from_s)
    return outages(read(os.path.join(directory, "history.edn")), faults)
