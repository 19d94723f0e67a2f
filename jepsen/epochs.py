"""When a partition may have had a deposed leader that did not know it (X-OLD-COORDINATOR,
X-STALE-METADATA), by the leader epochs that each broker has reported.

A broker's epoch only rises. So it had not begun to lead in a newer one while it reported an older
one, and it has stopped leading in an older one once it reports a newer one.
"""
import math
from collections.abc import Iterator
from dataclasses import dataclass, field

Period = tuple[float, float]
NOBODY = -1


@dataclass
class Reports:
    """Of one epoch by one broker."""

    first_answered_s: float
    last_asked_s: float


@dataclass
class Epochs:
    """Of one partition."""

    leaders: dict[int, int] = field(default_factory=dict)  # by epoch
    reports: dict[int, dict[int, Reports]] = field(default_factory=dict)  # by broker and epoch

    def note(self, broker: int, epoch: int, leader: int, during: Period) -> None:
        # A broker also reports no leader if it takes that one for dead.
        self.leaders[epoch] = max(leader, self.leaders.get(epoch, NOBODY))
        asked_s, answered_s = during
        known = self.reports.setdefault(broker, {}).setdefault(epoch, Reports(answered_s, asked_s))
        known.last_asked_s = asked_s

    def note_down(self, broker: int, now_s: float) -> None:
        """It will know the newest epoch so far before it serves again."""
        self.reports.setdefault(broker, {}).setdefault(max(self.leaders), Reports(now_s, 0))

    def not_past_until(self, broker: int, epoch: int) -> float:
        return max((one.last_asked_s for number, one in self.reports.get(broker, {}).items()
                    if number <= epoch), default=0)

    def past_since(self, broker: int, epoch: int) -> float:
        return min((one.first_answered_s for number, one in self.reports.get(broker, {}).items()
                    if number > epoch), default=math.inf)

    def overlaps(self, replicas: set[int], last_replicas: set[int]) -> Iterator[Period]:
        """For each epoch: from when another broker may have led, until its leader knew that. Any
        replica may have led in an epoch that nobody reported, or reported without a leader."""
        last = max(self.leaders)
        later = set(last_replicas)  # may have led after the epoch
        yield min((self.not_past_until(one, last) for one in later), default=0), math.inf
        for epoch in range(last, -1, -1):
            leader = self.leaders.get(epoch, NOBODY)
            leaders = replicas if leader == NOBODY else {leader}
            for old in leaders if epoch < last else ():
                yield (min((self.not_past_until(new, epoch) for new in later - {old}),
                           default=math.inf), self.past_since(old, epoch))
            later = leaders if epoch == last else later | leaders

    def terms(self, broker: int, until_s: float) -> list[Period]:
        """Returns the times in which the broker may have acted as leader, deposed or not. One in
        an epoch after the last that was reported counts only up to until_s."""
        last = max(self.leaders)
        found = [(self.not_past_until(broker, epoch - 1), self.past_since(broker, epoch))
                 for epoch in range(last + 1)
                 if self.leaders.get(epoch, NOBODY) in (broker, NOBODY)]
        found.append((self.not_past_until(broker, last), until_s))
        return [(from_s, to_s) for from_s, to_s in found if from_s < to_s]

    def with_one_leader(self, replicas: set[int], last_replicas: set[int]) -> list[Period]:
        """The times in which it had none. replicas: the brokers that had one at some time;
        last_replicas: those of them that are still in the cluster."""
        periods, since_s = [], 0.0
        for from_s, to_s in sorted(self.overlaps(replicas, last_replicas)):
            if since_s < from_s < to_s:
                periods.append((since_s, from_s))
            if from_s < to_s:
                since_s = max(since_s, to_s)
        return periods
