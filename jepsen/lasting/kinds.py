"""The kinds of faults that last, and what is required under each.

Preferred elections run every 5 s meanwhile. The profile has every kind of `partial`,
`partition`, `loss`, `delay`, `kill`, `term`, `pause`, `power`, `starve`, `clock`, `disk` and
`rot`, and the crash loop. Loss and delay hit one node, and a broker's clock is off by 4
minutes.
"""
from dataclasses import dataclass
from itertools import combinations
from random import Random

from nemesis import FAMILIES
from nemesis.fault import Fault, Scene, Value

PROFILE = "lasting"
LASTS_S = 40  # beyond the deadlines of both checks
TURN_S = 50  # with the recovery, roughly; the workload runs so long for each fault
CLOCK_OFFSET_MS = 240000
# Preferred elections keep trying to give the leadership back to a faulty broker.
SETTINGS = {"leader.imbalance.check.interval.seconds": "5"}
REFUSED_FEATURES = {"secure": "the canary does not authenticate",
                    "tiered": "craft doctor reports that each node has its own path to the store"}
Link = frozenset[str]  # two machines


@dataclass(frozen=True)
class Required:
    """Under every fault, no healthy node may be blamed."""

    progress: bool = True
    naming: bool = True


SLOW = Required(progress=False, naming=False)  # the node still does its work
# By family, or by "FAMILY KIND". The other families are events, hit no node, or repeat one of
# these.
REQUIRED: dict[str, Required] = {
    **dict.fromkeys(("partial", "partition", "kill", "term", "pause", "power", "disk", "clock"),
                    Required()),
    **dict.fromkeys(("loss", "delay", "starve", "disk slow"), SLOW),
    "clock strobe": Required(naming=False),  # right half of the time
    "restart loop": Required(progress=False, naming=False),  # likewise
    "rot voter": Required(),
    "rot closed-segment": Required(naming=False),  # unknown until somebody reads it
}


def required(family: str, kind: str) -> Required | None:
    return REQUIRED.get(f"{family} {kind}", REQUIRED.get(family))


def select(families: list[str], only: list[str]) -> list[tuple[str, str]]:
    """The lasting kinds of these families. only: names of kinds; empty for all."""
    return [(family, kind) for family in families for kind in FAMILIES[family].draws
            if required(family, kind) and (not only or kind in only)]


def draw(scene: Scene, rng: Random, family: str, kind: str) -> Value | None:
    """As the family draws it, but large enough to matter, and with healthy nodes beside it. Nobody
    sees the clock of a standby controller."""
    value = FAMILIES[family].draws[kind](scene, rng)
    if value and family == "clock":
        value |= {"nodes": [rng.choice(scene.driver.brokers).name],
                  "offset_ms": rng.choice((-1, 1)) * CLOCK_OFFSET_MS}
    elif value and family in ("loss", "delay"):
        del value["nodes"][1:]
    return value


def cut_links(fault: Fault) -> set[Link]:
    """TCP needs both directions."""
    return set(map(frozenset, fault.value.get("pairs", [])))


def smallest_covers(links: set[Link]) -> list[set[str]]:
    """The smallest sets of nodes whose failure explains all of these cuts."""
    ends = sorted({name for link in links for name in link})
    covers = [set(some) for size in range(len(ends) + 1) for some in combinations(ends, size)
              if all(link.intersection(some) for link in links)]
    return [cover for cover in covers if len(cover) == len(covers[0])]


def title(fault: Fault) -> str:
    return f"{fault.family} {fault.kind} at {fault.from_s:.0f} s"
