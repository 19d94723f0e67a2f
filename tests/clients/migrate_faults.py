#!/usr/bin/python3
"""The four commands on a secured site, with faults at each step of `craft migrate run`.

    tests/clients/migrate_faults.py           all faults
    tests/clients/migrate_faults.py network   those with that word in their name

Apache Kafka 3.9.1 has three ZooKeepers with SASL and TLS, and brokers with SASL and a JAAS file
(kafka_site.py). It goes the way of kafka_migrate.py. Before the first move, each kind of fault hits
the first machine, which uploads the copy, at each step. An attempt may end with craft or with
Apache Kafka, but all machines must agree and no acknowledged record may be lost. In two more
attempts that machine is lost, or its Apache Kafka hangs, for longer than the others wait.
"""
from __future__ import annotations

import subprocess
import sys
import threading
from collections.abc import Callable
from functools import partial
from typing import Any
from unittest import mock

from ends import finish
from four_commands import back, follow, line, on_all
from kafka_migrate import QUICK, there_back_and_for_good
from kafka_site import Site
from nodes import enter_world_with, run
from stages import Stages

from lib import wait_for  # isort: skip (ends.py finds it)
from harness.machine import Machine  # isort: skip

RELEASE = "3.9.1"
STEPS = ("check", "ready", "stop", "start", "copy", "commit", "serve")
OUTAGE_S = 4
Process = subprocess.Popen[bytes]
Fault = Callable[[Machine, Process], None]


def kill_command(_: Machine, command: Process) -> None:
    command.kill()


def kill_servers(machine: Machine, _: Process) -> None:
    """ZooKeeper, the controller and the broker. They are restarted, as by systemd."""
    for unit in machine.units.values():
        unit.kill()


def cut_network(machine: Machine, _: Process) -> None:
    for thread in threading.enumerate():
        if isinstance(thread, threading.Timer):
            thread.join()  # each step gets an outage of its own
    machine.disconnect()
    threading.Timer(OUTAGE_S, machine.connect).start()


FAULTS: dict[str, Fault] = {"the command is killed": kill_command,
                            "the network is cut": cut_network,
                            "the servers are killed": kill_servers}


def attempt(site: Site, fault: Fault, steps: list[str]) -> None:
    """Removes the steps that were reached. As an operator would, it runs the command again until
    that has reached its last step."""
    def run_on(machine: Machine) -> int:
        reached: list[str] = []

        def at_step(step: str, command: Process) -> None:
            reached.append(step)
            if machine is site.machines[0] and step in steps:
                steps.remove(step)
                fault(machine, command)

        def has_ended() -> list[int]:
            reached.clear()
            status = follow(machine, line("craft migrate run"), at_step)
            return [status] if status >= 0 and "done" in reached else []
        return int(wait_for(has_ended, 600, f"run to end on {machine}")[0])
    statuses = on_all(site, run_on)
    assert statuses == [int(site.runs_kafka())] * 3, f"the exit codes are {statuses}"


def at_each_step(site: Site, stages: Stages, name: str) -> None:
    steps = list(STEPS)
    while steps:
        before = list(steps)
        stages.through("attempts with faults", name, partial(attempt, site, FAULTS[name], steps))
        hit = [step for step in before if step not in steps]
        assert hit, f"run does not reach {steps}"
        print(f"      at {', '.join(hit)}: ended with "
              f"{'Apache Kafka' if site.runs_kafka() else 'craft'}", flush=True)
        if not site.runs_kafka():
            stages.move("back to Apache Kafka", partial(back, site))


def impatient_run() -> str:
    return line("craft migrate run") + " --give-up-after 20"


def lose_a_machine(site: Site) -> None:
    """The first machine is cut off when Apache Kafka stops, until the others have gone back."""
    first = site.machines[0]
    others = threading.Barrier(2, action=first.connect)

    def run_on(machine: Machine) -> int:
        cuts = {"stop"} if machine is first else set()

        def at_step(step: str, _: Process) -> None:
            if step in cuts:
                cuts.clear()
                first.disconnect()
        status = follow(machine, impatient_run(), at_step)
        if machine is not first:
            others.wait()
        return status
    assert on_all(site, run_on) == [1, 1, 1] and site.runs_kafka()


def hang_in_shutdown(site: Site) -> None:
    """The first machine's Apache Kafka does not exit. The others go back without it, and it follows
    when the service manager has killed it."""
    kafka = site.machines[0].units["kafka"]
    with mock.patch.object(kafka, "terminate", kafka.pause):
        statuses = on_all(site, lambda machine: follow(machine, impatient_run()))
    assert statuses == [1, 1, 1] and site.runs_kafka()


ATTEMPTS = {"a machine is lost": lose_a_machine, "Apache Kafka hangs": hang_in_shutdown}


def check(release: str) -> None:
    def is_chosen(name: str) -> bool:
        return len(sys.argv) < 2 or any(word in name for word in sys.argv[1:])

    def with_faults(stages: Stages) -> None:
        for name in filter(is_chosen, FAULTS):
            at_each_step(site, stages, name)
        for name in filter(is_chosen, ATTEMPTS):
            stages.through("attempts with faults", name, partial(ATTEMPTS[name], site))
    site: Any
    with Site("migrate-secured", release, secured=True, settings=QUICK) as site:
        there_back_and_for_good(site, with_faults)


if __name__ == "__main__":
    enter_world_with([RELEASE])
    finish([run(RELEASE, check, "secured, with faults at each step of run")])
