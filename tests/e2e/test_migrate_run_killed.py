#!/usr/bin/python3
"""craft migrate run and its rollback are killed before each change to a file or to ZooKeeper, and
while each call of systemctl runs. Run again, they end as if nothing had happened."""
from __future__ import annotations

import os
import signal
from concurrent.futures import ThreadPoolExecutor

from cli_lib import craft
from lib import DIR, case, enter_own_network, main
from machines import Machines
from zookeeper import ZooKeeper


def killed_and_continued(site: Machines, verb: str, steps: tuple[int, int]) -> bool:
    """Each machine is killed before its step of that number. False: neither had so many."""
    def on(n: int) -> bool:
        command = site.migrate(n, verb, kill_at=steps[n - 1])
        was_killed = command.process.wait(120) == -signal.SIGKILL
        (site.migrate(n, verb) if was_killed else command).end()
        return was_killed
    with ThreadPoolExecutor() as pool:
        return any(list(pool.map(on, site.brokers)))


def kill_at(server: ZooKeeper, network: int, steps: range) -> int:
    """Returns the last step at which a command was killed."""
    with Machines(server, network) as site:
        site.prepare()
        for step in steps:
            was_killed = killed_and_continued(site, "run", (step, step))
            site.assert_craft()
            craft("topic", "create", f"step-{step}", "--bootstrap-server", site.address(1))
            # The first machine also writes ZooKeeper, one znode after the other.
            killed_and_continued(site, "rollback", (3 * step, step))
            site.assert_kafka()
            assert site.znode(f"/brokers/topics/step-{step}") is not None
            if not was_killed:
                return step - steps.step
    raise AssertionError("the commands never end")


@case
def a_kill_at_every_step() -> None:
    with ZooKeeper(os.path.join(DIR, "zookeeper"), data=False) as server, \
            ThreadPoolExecutor() as pool:
        last = max(pool.map(lambda i: kill_at(server, 1 + i, range(1 + i, 100, 4)), range(4)))
    assert last > 10, last


enter_own_network()
main(own_clusters=True)
