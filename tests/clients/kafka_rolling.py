#!/usr/bin/python3
"""A cluster of Apache Kafka on ZooKeeper moves to craft broker by broker: a canary, back, all,
hand back, all, finalize.

    tests/clients/kafka_rolling.py                   2.1.1, 2.8.2, and 3.9.1 secured
    tests/clients/kafka_rolling.py 3.3.2             another release
    tests/clients/kafka_rolling.py 2.8.2+faults      with kills and cuts; or +secured, or both

A producer and a group run all the time, and every acknowledged record is counted (load.py). After
each step, every broker coordinates transactions on all brokers. It needs what kafka_migrate.py
needs.
"""
from __future__ import annotations

import json
import signal
import subprocess
import sys
from collections.abc import Callable
from functools import partial
from typing import Any

from confluent_kafka import Producer

from ends import finish
from four_commands import on_all
from nodes import TOOL, run
from on_zookeeper import CHROOT
from rolling_site import RollingSite
from stages import Stages

from lib import create_topic, produce_all, read_all, wait_for  # isort: skip (ends.py finds it)
from load import Load  # isort: skip
from namespaces import Machine, enter_world  # isort: skip
from zookeeper import read_all as count_records  # isort: skip

VARIANTS = ["2.1.1", "2.8.2+faults", "3.9.1+secured"]
LEDGER = "ledger"
PARTITIONS = [(LEDGER, number) for number in range(3)]


class Journey:
    def __init__(self, site: Any, load: Load) -> None:
        self.site = site
        self.stages = Stages(site, load)
        self.commits = 0

    def step(self, what: str, action: Callable[[], Any], kind: str = "moves") -> None:
        self.stages.through(kind, what, action)
        self.site.wait_for_preferred_leaders()
        self.transact()

    def move(self, what: str, verb: str, machine: Machine) -> None:
        self.step(f"{what} ({machine})", partial(self.site.migrate, machine, verb))
        assert self.site.broker(machine).runs() == (verb == "replace")
        assert machine.units["kafka"].runs() == (verb == "revert")

    def transact(self) -> None:
        """The three ids hash to the three partitions of __transaction_state."""
        site = self.site
        for name in "abc":
            producer = Producer({"bootstrap.servers": site.bootstrap, "transactional.id": name,
                                 "log_level": 2, **site.login})
            producer.init_transactions(60)
            producer.list_topics(LEDGER, 30)
            for end in producer.abort_transaction, producer.commit_transaction:
                producer.begin_transaction()
                for topic, partition in PARTITIONS:
                    producer.produce(topic, "entry", partition=partition)
                assert producer.flush(60) == 0
                end(60)
            self.commits += 1

        def counts() -> set[int]:
            found = count_records(site.bootstrap, PARTITIONS, "read_committed", **site.login)
            return {about["records"] for about in found.values()}
        wait_for(lambda: counts() == {self.commits}, 60, "exactly the committed records")


# ---- administration of a half-migrated cluster ----
def values(site: Any, topic: str) -> list[bytes]:
    return sorted(m.value() for messages in read_all(site, topic).values() for m in messages)


def fill(site: Any, topic: str, value: str) -> None:
    site.lasting.add(topic)
    site.wait_until_served()
    produce_all(site, topic, ({"value": value, "partition": number} for number in range(3)))
    assert values(site, topic) == [value.encode()] * 3


def expect(site: RollingSite, machine: Machine, text: str, *words: str) -> None:
    wait_for(lambda: text in site.through(machine, *words), 60, f"{text} on {machine}")


def administer(site: RollingSite, near: Machine, far: Machine) -> None:
    """What is changed through one broker shows on the other."""
    name = f"via-{near.number}"
    for life in "first", "second":
        site.through(near, "topic", "create", name, "--partitions", "3",
                     "--replication-factor", "3")
        fill(site, name, life)
        if life == "first":
            site.through(near, "topic", "delete", name)
            with site.zookeeper() as client:
                wait_for(lambda: not client.exists(f"{CHROOT}/admin/delete_topics/{name}"), 60,
                         "the deletion")
    for resource in ("topic", f"{name}-t"), ("transactional-id", f"{name}-x"), (
            "transactional-id", f"{name}-p*"):
        site.through(near, "acl", "add", "allow", "User:alice", "describe", *resource)
        expect(site, far, resource[1].rstrip("*"), "acl", "list")
    if site.release >= (2, 3) or site.broker(near).runs():
        site.through(near, "config", "set", "topic", name, "retention.ms=777777777")
        expect(site, far, "777777777", "config", "get", "topic", name)
    if site.release >= (2, 7):
        site.through(near, "user", "add", name, typed="a password\n")
        site.through(near, "quota", "set", "user", name, "consumer_byte_rate=4096")
        for noun in "user", "quota":
            expect(site, far, name, noun, "list")


def reassign(site: RollingSite, topic: str, replicas: list[int]) -> None:
    """As kafka-reassign-partitions --zookeeper does."""
    path = f"{CHROOT}/admin/reassign_partitions"
    with site.zookeeper() as client:
        client.create(path, json.dumps({"version": 1, "partitions": [
            {"topic": topic, "partition": 0, "replicas": replicas}]}).encode())
        wait_for(lambda: not client.exists(path), 120, f"the reassignment to {replicas}")


def use_old_tools(site: RollingSite, canary: Machine, kafka: Machine) -> None:
    topic = f"via-{canary.number}"
    for replicas in [kafka.number], [canary.number], [1, 2, 3]:
        reassign(site, topic, replicas)
    site.tool("kafka-configs", "--zookeeper", site.connect, "--alter", "--entity-type", "users",
              "--entity-name", "olga", "--add-config", "SCRAM-SHA-256=[password=a password]")
    expect(site, canary, "olga", "user", "list")
    address = f"{canary.address}:9092"
    site.output([TOOL, "kafka-console-producer", "--broker-list", address, "--topic", topic,
                 "--producer-property", "enable.idempotence=true", "--request-required-acks", "-1"],
                "java\n" * 30)
    consumer = ["kafka-console-consumer"] if site.release >= (3, 8) else [
        "--class", "kafka.tools.ConsoleConsumer"]
    read = site.tool(*consumer, "--bootstrap-server", address, "--topic", topic, "--from-beginning",
                     "--max-messages", "33")
    assert (read.count("java\n"), read.count("second\n")) == (30, 3), read


# ---- faults ----
def cut_off(site: RollingSite, machine: Machine) -> None:
    """Until its session has expired. It leads on meanwhile, so its log diverges."""
    machine.disconnect()
    wait_for(lambda: not site.is_registered(machine), 120, "the end of its session")
    machine.connect()


def kill(*units: Any) -> None:
    processes = [unit.process for unit in units]
    for unit in units:
        unit.kill()
    wait_for(lambda: all(unit.process not in processes and unit.runs() for unit in units), 120,
             "the restart")


def with_faults(journey: Journey, canary: Machine) -> None:
    site = journey.site
    for what, action in (
            ("kill -9 the quorum", partial(kill, *map(site.controller, site.machines))),
            ("kill -9 ZooKeeper", partial(kill, site.machines[0].units["zookeeper"])),
            ("kill -9 the canary", partial(kill, site.broker(canary))),
            ("cut off the canary", partial(cut_off, site, canary))):
        journey.step(f"  {what}", action, "faults")


def freeze_last(site: RollingSite, machine: Machine) -> None:
    """It wakes up behind the guard, as the leader and controller that it was."""
    process: Any = machine.units["kafka"].process
    process.send_signal(signal.SIGSTOP)
    site.wait_for_stage("taken over")
    process.send_signal(signal.SIGCONT)
    wait_for(lambda: "after the takeover" in site.status(), 120, "the report of that broker")
    site.migrate(machine, "replace")


# ---- the whole way ----
def try_canary(journey: Journey, has_faults: bool) -> None:
    site = journey.site
    # Kafka's controller is the harder case, but the first machine also has ZooKeeper.
    canary = site.machines[1] if has_faults else site.kafka_controller()
    journey.move("the canary", "replace", canary)
    kafka = site.kafka_controller()
    administer(site, canary, kafka)
    administer(site, kafka, canary)
    if not site.secured:
        use_old_tools(site, canary, kafka)
    assert "does not serve with craft" in site.refusal("finalize")
    assert "Apache Kafka is running" in site.refusal("take-over")
    assert "runs craft" in site.refusal("abandon")
    assert "rolling migration" in site.refusal("run")
    if has_faults:
        with_faults(journey, canary)
    journey.move("the canary back", "revert", canary)


def go_all_the_way(journey: Journey, has_faults: bool) -> None:
    site = journey.site
    journey.step("all, started at once",
                 partial(on_all, site, partial(site.migrate, verb="replace")))
    site.wait_for_stage("taken over")
    fill(site, create_topic(site, "by-the-quorum", 3), "kept")
    site.craft("acl", "add", "deny", "User:eve", "write", "topic", "by-the-quorum")
    last = site.machines[2]
    journey.move("hand back", "revert", last)
    site.wait_for_stage("following")
    expect(site, last, "User:eve", "acl", "list")
    assert values(site, "by-the-quorum") == [b"kept"] * 3
    assert site.next_machine() is last
    if has_faults:
        journey.step("takeover from a frozen broker", partial(freeze_last, site, last), "faults")
    else:
        journey.move("the second takeover", "replace", last)
    site.migrate(last, "finalize")
    assert "finalized" in site.refusal("revert")
    site.craft("feature", "upgrade", "--latest")
    for machine in site.ensemble:
        machine.units["zookeeper"].stop()
    journey.step("a restart without ZooKeeper", partial(kill, site.broker(last)), "faults")


def check(release: str, options: list[str]) -> None:
    site: Any = RollingSite(f"rolling-{release}", release, "secured" in options)
    with site:
        site.start()
        site.lasting.add(create_topic(site, LEDGER, len(PARTITIONS)))
        with Load(site) as load:
            journey = Journey(site, load)
            journey.step("the quorum follows", site.prepare)
            try_canary(journey, "faults" in options)
            go_all_the_way(journey, "faults" in options)
        for topic in load.topic, LEDGER, "by-the-quorum":
            site.check_replicas(topic)
        journey.stages.print_pauses()


if __name__ == "__main__":
    variants = [word.split("+") for word in sys.argv[1:] or VARIANTS]
    for release, *_ in variants:  # the world has no way to Maven Central
        subprocess.run(["env", f"KAFKA_RELEASE={release}", TOOL, "--fetch"], capture_output=True)
    enter_world()
    finish([run(release, partial(check, options=options), " ".join(["broker by broker", *options]))
            for release, *options in variants])
