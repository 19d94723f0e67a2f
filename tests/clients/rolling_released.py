#!/usr/bin/python3
"""The last release begins a rolling migration, and today's programs end it: they revert one after
its takeover, and finish one that has a single Kafka broker left. It needs what kafka_migrate.py
needs, and the release's programs (tests/e2e/released/builds.py)."""
from __future__ import annotations

import os
import shutil
import sys
from collections.abc import Callable

from ends import finish
from nodes import enter_world_with, run
from rolling_cells import ALONE, MatrixSite, restart

from lib import SKIPPED  # isort: skip (ends.py finds it)
from released.builds import LAST, bin_of, build  # isort: skip

KAFKA = "3.9.1"
PROGRAMS = "craft", "craft-broker", "craft-controller"
EARLY_IN_PATH = "/var/lib/bin"


def begin(site: MatrixSite, stage: str) -> None:
    for machine in site.machines:
        for name in PROGRAMS:
            shutil.copy(f"{bin_of(LAST)}/{name}", machine.path(EARLY_IN_PATH))
    site.migrate_to(stage)


def upgrade(site: MatrixSite) -> None:
    for machine in site.machines:
        for name in PROGRAMS:
            os.remove(machine.path(f"{EARLY_IN_PATH}/{name}"))
    for unit in *site.controllers(), *map(site.broker, site.of_craft()):
        assert os.readlink(f"/proc/{unit.pid}/exe").endswith("(deleted)"), f"{unit} is not old"
        restart(unit)
        site.wait_until_whole()


def revert(site: MatrixSite) -> None:
    for machine in site.machines:
        site.migrate(machine, "revert")
    site.machines[0].shell("craft migrate abandon --broker $SERVER")
    for unit in site.controllers():
        unit.stop()
        unit.machine.shell("rm -r /var/lib/craft/controller-* /etc/craft/*")
    site.stage = ALONE
    assert site.runs_kafka()


def complete(site: MatrixSite) -> None:
    site.migrate(site.machines[0], "replace")
    site.wait_until_whole()
    site.migrate(site.machines[0], "finalize")
    site.machines[0].units["zookeeper"].stop()
    site.stage = ALONE
    restart(site.broker(site.machines[0]))
    assert not site.runs_kafka()


def attempt(site: MatrixSite, stage: str, end: Callable[[MatrixSite], None]) -> None:
    with site.load():
        begin(site, stage)
        upgrade(site)
        end(site)
        site.wait_until_whole()
    assert site.count_lost()[-1] == 0, "acks=all records are lost"
    site.check_replicas("load")
    print(f"    {stage}, upgrade, {end.__name__}: no acks=all record is lost", flush=True)


def check(release: str) -> None:
    site = MatrixSite("rolling-released", release)
    with site:
        site.start()
        attempt(site, "taken-over", revert)
        attempt(site, "one-left", complete)


if __name__ == "__main__":
    if not build(LAST):
        print(f"{LAST} is not in the history here")
        sys.exit(SKIPPED)
    enter_world_with([KAFKA])
    finish([run(KAFKA, check, f"a migration that {LAST} began")])
