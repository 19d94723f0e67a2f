"""What a family of faults is.

A fault is drawn by role ("the active controller alone"), but written down with the names of the
machines that it hit. So it can be repeated, whoever leads then.
"""
import math
import subprocess
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from random import Random
from typing import Any

from drivers.driver import Death, Driver, Node
from history import Writer
from network import Network
from watcher import Watcher

GRACE_S = 5  # a node that a fault has made exit may take this long
FAILED = 1  # the exit status of a node that cannot go on
NOT_STARTED = (FAILED, 2, 127)  # nor read its settings; nor load its libraries
Value = dict[str, Any]  # of a fault: what JSON can hold


@dataclass
class Fault:
    """One that was, or shall be again."""

    family: str
    kind: str
    value: Value
    from_s: float
    to_s: float
    struck: bool = True  # False: it was refused, found nothing to hit, or met no operation


@dataclass
class Excuse:
    """A fault allows a node to end with this status."""

    node: str
    status: int
    value: Value  # of the fault
    applies: Callable[[Death], bool]
    until_s: float = math.inf
    started_by_s: float = math.inf  # a process that starts after the fault has no excuse


def is_failed_start(death: Death) -> bool:
    return not death.had_served


@dataclass
class Scene:
    """What faults may touch."""

    driver: Driver
    network: Network
    watcher: Watcher
    history: Writer
    clients: list[str]  # their machines
    durable: bool  # an acknowledged record is synced on each member of the ISR
    held: set[str] = field(default_factory=set)  # nodes that a fault has stopped in some way
    excuses: list[Excuse] = field(default_factory=list)
    missed: list[Value] = field(default_factory=list)  # of faults that did not strike
    programs: dict[str, subprocess.Popen[bytes]] = field(default_factory=dict)  # of `clients`
    active: list[Fault] = field(default_factory=list)
    # Brokers that lost what they had not synced. Until they have it again from the others, no other
    # broker may crash.
    poorer: set[str] = field(default_factory=set)
    may_lose: bool = False  # the user has chosen the kinds, so none is softened to spare records

    def is_whole(self) -> bool:
        """Has every replica all that was acknowledged?"""
        if self.poorer and not self.poorer & self.held and self.driver.unready() is None:
            self.poorer.clear()
        return not self.poorer

    def excuse(self, value: Value, status: int = FAILED,
               applies: Callable[[Death], bool] = lambda death: True) -> None:
        """The fault's nodes may end with this status, and no other."""
        self.excuses += [Excuse(name, status, value, applies) for name in value["nodes"]]

    def excuse_start(self, value: Value) -> None:
        """Those of the fault's nodes that are starting may fail to (X-STARTING)."""
        self.excuses += [Excuse(node.name, status, value, is_failed_start)
                         for node in self.nodes(value) if node.is_starting
                         for status in NOT_STARTED]

    def excuse_no_more(self, value: Value) -> None:
        for excuse in self.excuses:
            if excuse.value is value:
                excuse.until_s = self.history.now_s() + GRACE_S
                excuse.started_by_s = time.monotonic()

    def is_excused(self, death: Death) -> bool:
        return any((one.node, one.status) == (death.node, death.status) and
                   death.started_s <= one.started_by_s and one.applies(death)
                   for one in self.excuses)

    def miss(self, value: Value) -> None:
        self.missed.append(value)

    def has_struck(self, fault: Fault) -> bool:
        return not any(value is fault.value for value in self.missed)

    def node(self, name: str) -> Node:
        return next(node for node in self.driver.nodes if node.name == name)

    def nodes(self, value: Value) -> list[Node]:
        return [self.node(name) for name in value["nodes"]]

    def free(self) -> list[Node]:
        """Members of the cluster that run and that no other fault holds."""
        return [node for node in self.driver.nodes
                if node.member and node.process is not None and node.name not in self.held]

    def some(self, rng: Random) -> dict[str, list[Node]]:
        """Nodes by role, as faults of processes, clocks and disks choose them. Each draws the same
        numbers, whatever the cluster looks like."""
        free = self.free()
        choose = [rng.random() for _ in range(3)]
        brokers = [node for node in free if node.is_broker]
        controllers = [node for node in free if node.is_controller]
        few = controllers[:(len(self.driver.founders) - 1) // 2]
        pick: dict[str, list[Node | None]] = {
            "leader": [self.watcher.leader_of_some(choose[0])],
            "coordinator": [self.watcher.coordinator(choose[0])],
            "active-controller": [self.watcher.active_controller()],
            "broker": [brokers[int(choose[1] * len(brokers))]] if brokers else [],
            "node": [free[int(choose[2] * len(free))]] if free else [],
            "brokers": list(brokers),
            "controllers": list(controllers),
            "minority": [*few, *[node for node in brokers if not node.is_controller][:1]],
            "all": list(free),
        }
        found = {role: [node for node in nodes if node in free] for role, nodes in pick.items()}
        return {role: [node for node in nodes if node] for role, nodes in found.items() if nodes}


@dataclass(frozen=True)
class Family:
    """draws: a way each to choose whom it hits; None when that is not possible now. begin and end
    do it and take it back. missing tries it, and says why this machine cannot; None: it can.
    A fault that turns out to have had no effect calls Scene.miss()."""

    name: str
    draws: dict[str, Callable[[Scene, Random], Value | None]]
    begin: Callable[[Scene, Value], None]
    end: Callable[[Scene, Value], None]
    missing: Callable[[], str | None] = lambda: None
    lasts_min_s: float = 0  # whatever the profile says: it has to outlast a timeout
    lasts_max_s: float = math.inf  # likewise: it has to end before a timeout
    is_background: bool = False  # one fault lasts for the whole test, beside all others
