#!/usr/bin/python3
"""The commands of a rolling migration in the wrong order, twice, killed, and without the quorum, on
Apache Kafka 2.1 with two log directories. It needs what kafka_migrate.py needs."""
from __future__ import annotations

import glob
import signal
import subprocess
from typing import Any

from ends import finish
from four_commands import follow
from kafka_site import OVERRIDE
from nodes import enter_world_with, run
from on_zookeeper import CHROOT
from rolling_site import BALANCE, RollingSite

from lib import create_topic, produce_all, read_all, wait_for  # isort: skip (ends.py finds it)
from harness.machine import Machine  # isort: skip

RELEASE = "2.1.1"
TOPIC = "orders"


def command(words: str) -> str:
    more = f"--ignore {BALANCE} --override {OVERRIDE}" if words.startswith("replace") else ""
    more += f"--override {OVERRIDE}" if words.startswith("revert") else ""
    return f"craft migrate {words} --broker $SERVER {more}"


def expect(machine: Machine, words: str, text: str, status: int = 0) -> None:
    said = machine.shell(f"timeout 240 {command(words)}", status)
    print(f"    {machine}: {words}", flush=True)
    assert text in said, said


def kill_at(machine: Machine, verb: str, step: str) -> None:
    def at_step(reached: str, process: subprocess.Popen[bytes]) -> None:
        if reached == step:
            process.kill()
    assert follow(machine, command(verb), at_step) == -signal.SIGKILL


def with_a_canary(site: RollingSite, canary: Machine) -> None:
    expect(canary, "replace", "no controllers follow", 1)
    site.prepare()
    expect(canary, "revert", "runs Apache Kafka")
    canary.shell("echo zookeeper.connect=127.0.0.1:1 >> /etc/craft/broker-?.properties")
    expect(canary, "replace", "could not register in ZooKeeper", 1)
    canary.shell("sed -i '$d' /etc/craft/broker-?.properties")
    assert canary.units["kafka"].runs()
    kill_at(canary, "replace", "start")
    for _ in range(2):
        expect(canary, "replace", "runs craft")
    for verb in "rollback", "verify", "rehearse":
        expect(canary, verb, "a rolling migration", 1)
    canary.shell(command("plan --write /var/tmp/new --controllers kafka-1") +
                 " && grep rolling=true /var/tmp/new/broker-*")


def without_the_quorum(site: RollingSite, canary: Machine) -> None:
    for machine in site.machines:
        site.controller(machine).stop()
    expect(canary, "status --timeout 3", "revert --force", 1)
    kill_at(canary, "revert --force", "start")
    expect(canary, "revert --force", "starting Apache Kafka")
    for _ in range(2):
        expect(canary, "abandon", "No controllers follow")
    expect(canary, "revert", "check")
    site.wait_until_served()
    assert site.runs_kafka()
    for machine in site.machines:
        machine.shell("rm -r /var/lib/craft/controller-*")
    site.prepare()


def with_kafka_lost(site: RollingSite, canary: Machine) -> None:
    first, second = site.machines[:2]
    expect(canary, "replace", "runs craft")
    site.craft("topic", "create", "gone", "--assignment", "1:3")
    wait_for(lambda: glob.glob(first.path("/var/lib/kafka*/gone-0")), 60, "its log")
    site.wait_until_served()
    first.units["kafka"].stop()
    expect(canary, "may-stop 2", "would have no controller", 1)
    expect(canary, "may-stop 3", "min.insync.replicas", 1)
    second.units["kafka"].stop()
    for _ in range(2):
        expect(canary, "take-over", "has taken over")
    site.through(canary, "topic", "delete", "gone")
    expect(canary, "revert --force", "broker 1 still has logs of the deleted topic gone", 1)
    with site.zookeeper() as client:
        path = client.create(f"{CHROOT}/admin/reassign_partitions", b'{"version":1,"partitions":'
                             b'[{"topic":"orders","partition":0,"replicas":[1]}]}')
        for machine in first, second:
            expect(machine, "replace", "runs craft")
        client.delete(path)
    first.shell("rm -rf /var/lib/kafka*/__craft_strays-0/gone-0.*")


def after_the_takeover(site: Any, machine: Machine) -> None:
    create_topic(site, "again")
    produce_all(site, "again", [{"value": "deleted"}])
    site.broker(machine).stop()
    site.through(site.machines[0], "topic", "delete", "again")
    expect(machine, "revert", "again-0", 1)
    site.through(site.machines[0], "topic", "create", "again", "--assignment", "1:2:3")
    expect(machine, "revert", "again-0", 1)
    machine.shell("mv /var/lib/kafka*/again-0 /var/tmp")
    expect(machine, "revert --stop-kafka true --start-kafka false", "`false` failed", 1)
    expect(machine, "status", "let `craft migrate revert` finish")
    expect(machine, "take-over", "has taken over")
    expect(machine, "replace", "runs craft")
    site.craft("feature", "upgrade", "group.version=1")
    expect(machine, "revert --force", "feature was raised", 1)
    assert site.broker(machine).runs()
    expect(machine, "finalize", "no way back")
    with site.zookeeper() as client:
        client.delete(f"{CHROOT}/controller")
    expect(machine, "revert --force", "finalized", 1)


def check(release: str) -> None:
    site: Any = RollingSite("rolling-mistakes", release)
    with site:
        for machine in site.machines:
            machine.shell("sed -i 's|^log.dirs=.*|&,/var/lib/kafka2|' $SERVER")
        site.start()
        site.lasting.add(create_topic(site, TOPIC, 4, min_insync_replicas=2))
        parts = with_a_canary, without_the_quorum, with_kafka_lost, after_the_takeover
        for part in parts:
            produce_all(site, TOPIC, ({"value": part.__name__, "partition": n} for n in range(4)))
            part(site, site.machines[2])
            site.wait_until_served()
        found = [[m.value().decode() for m in each] for each in read_all(site, TOPIC).values()]
        assert found == [[part.__name__ for part in parts]] * 4, found
        site.check_replicas(TOPIC)


if __name__ == "__main__":
    enter_world_with([RELEASE])
    finish([run(RELEASE, check, "mistakes in a rolling migration")])
