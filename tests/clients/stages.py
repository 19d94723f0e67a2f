"""A cluster under load goes from stage to stage, and at each one every process is killed. The
pauses of clients are kept apart: those that moving costs, and those of the kills."""
from __future__ import annotations

import time
from collections.abc import Callable
from functools import partial
from typing import Any

from nodes import Nodes

from load import Load  # isort: skip (nodes.py finds it)


class Stages:
    def __init__(self, cluster: Nodes, load: Load) -> None:
        self.cluster = cluster
        self.load = load
        self.pauses: dict[str, list[tuple[float, float]]] = {}

    def through(self, kind: str, what: str, action: Callable[[], Any]) -> None:
        """Until the cluster is whole again, and clients go on."""
        def run() -> None:
            action()
            self.cluster.wait_until_served()
        since = time.monotonic()
        self.load.fault(what, run, 120)
        self.pauses.setdefault(kind, []).append(
            (self.load.longest_silence(since), self.load.longest_hunger(since)))

    def move(self, what: str, action: Callable[[], Any]) -> None:
        self.through("moves", what, action)

    def kill_each(self) -> None:
        for process in self.cluster.processes():
            self.through("kills of one process", f"  kill -9 {process}", partial(crash, [process]))

    def kill_all(self) -> None:
        self.through("kills of all at once", "  kill -9 all",
                     partial(crash, self.cluster.processes()))

    def print_pauses(self) -> None:
        for kind, pauses in self.pauses.items():
            producer, consumer = map(max, zip(*pauses))
            print(f"    {len(pauses)} {kind}: longest pause of the producer {producer:.2f} s, "
                  f"of the consumer {consumer:.2f} s", flush=True)


def crash(processes: list[Any]) -> None:
    for process in processes:
        process.kill()
    for process in processes:
        process.start()
