#!/usr/bin/python3
"""A cluster of Apache Kafka 2.5 with the leftovers of years moves to craft, back, and to craft
again. Every command that `plan` and `status` advise is run as it is printed. After `finalize` a new
broker copies every partition.

Its past: messages of format 1; topics whose leader epochs were reset, written since or not; a
retired broker in assignments, in a reassignment and as the last member of an ISR; a topic stuck in
deletion; znodes with settings that Kafka ignores; stray directories.
It needs what kafka_migrate.py needs.
"""
from __future__ import annotations

import glob
import json
import time
from pathlib import Path
from typing import Any

from confluent_kafka import Producer

from ends import finish
from four_commands import line, on_all
from kafka_site import SERVER
from nodes import enter_world_with, run
from on_zookeeper import CHROOT
from rolling_site import PAGE, RollingSite

from advice import advised  # isort: skip
from lib import read_all, wait_for  # isort: skip
from harness.machine import Machine, Unit  # isort: skip
from old_site import write  # isort: skip

RELEASE = "2.5.1"
RETIRED, FORGOTTEN, NEW = 4, 5, 6  # brokers
OLD_EPOCH = 100  # above what the migration reaches
RESET = "rewritten", "idle", "idle-to-the-end"
FORMAT = "log.message.format.version"
FIVE_DAYS_MS = 5 * 86400 * 1000
SETTINGS = {FORMAT: "0.10.2", "log.retention.check.interval.ms": 1000,
            "auto.create.topics.enable": "false", "controlled.shutdown.retry.backoff.ms": 100}


class PastSite(RollingSite):
    def __init__(self, release: str) -> None:
        super().__init__("past", release, settings=SETTINGS)
        self.written: dict[str, list[bytes]] = {}

    def put(self, path: str, **fields: Any) -> None:
        """Writes a znode as a script would, without a notification."""
        with self.zookeeper() as client:
            data = json.dumps({"version": 1, **fields}).encode()
            if client.exists(CHROOT + path):
                client.set(CHROOT + path, data)
            else:
                client.create(CHROOT + path, data, makepath=True)

    def put_state(self, topic: str, leader: int, epoch: int, isr: list[int]) -> None:
        self.put(f"/brokers/topics/{topic}/partitions/0/state", controller_epoch=1, leader=leader,
                 leader_epoch=epoch, isr=isr)

    def add_topic(self, name: str, replicas: list[int],
                  config: dict[str, str] | None = None) -> None:
        self.put(f"/config/topics/{name}", config=config or {})
        self.put(f"/brokers/topics/{name}", partitions={0: replicas})

    def has(self, path: str) -> bool:
        with self.zookeeper() as client:
            return bool(client.exists(CHROOT + path))

    def wait_until_served(self) -> None:
        """Only the topics that are to last."""
        def is_whole(machine: Machine) -> bool:
            topics = self.topics(machine)
            return self.lasting <= set(topics) and all(
                len(p.isrs) == len(p.replicas) and p.leader > 0
                for name in self.lasting for p in topics[name].partitions.values())
        wait_for(lambda: all(map(is_whole, self.machines)), 300, "all replicas to be in sync")

    def fill(self, *topics: str) -> None:
        """Each record is a batch, and five days old."""
        self.lasting |= set(topics)
        self.wait_until_served()
        producer = Producer({"bootstrap.servers": self.bootstrap, "acks": "all", "log_level": 2,
                             "max.in.flight": 1, "batch.num.messages": 1})
        errors: list[Any] = []
        for topic in topics:
            values = self.written.setdefault(topic, [])
            for _ in range(10):
                values.append(b"%d" % len(values))
                producer.produce(topic, values[-1], partition=0,
                                 timestamp=int(time.time() * 1000) - FIVE_DAYS_MS,
                                 on_delivery=lambda error, _: errors.append(error))
        assert producer.flush(120) == 0 and not any(errors), errors

    def check_records(self) -> None:
        """A retry may have stored a record twice."""
        self.wait_until_served()
        self.wait_for_preferred_leaders()
        cluster: Any = self
        for topic, values in self.written.items():
            found = [message.value() for message in read_all(cluster, topic)[0]]
            assert list(dict.fromkeys(found)) == values, (topic, found)

    def plan(self, status: int) -> str:
        """Returns what must be fixed first."""
        said = self.machines[0].shell("craft migrate plan --rolling --broker $SERVER", status)
        return said.partition("Must be fixed first")[2].partition("\n\n")[0]

    def obey(self, command: str) -> None:
        """Runs it through a broker that is not Kafka's controller."""
        print(f"    {command}", flush=True)
        with self.zookeeper() as client:
            controller = json.loads(client.get(f"{CHROOT}/controller")[0]).get("brokerid")
        machine = next(one for one in self.machines if one.number != controller)
        machine.shell(f"CRAFT_BOOTSTRAP_SERVER={self.endpoint(machine)} {command}")


# ---- the years before ----
def write_with_high_epochs(site: PastSite) -> None:
    """Kafka's controller continues from the epoch that it finds in the znode."""
    site.add_topic("format-1", [1, 2, 3])
    for name in RESET:
        site.add_topic(name, [1, 2, 3], {"message.format.version": "2.5"})
    site.fill("format-1", *RESET)
    for name in RESET:
        site.put_state(name, 1, OLD_EPOCH, [1, 2, 3])
    site.put("/admin/reassign_partitions", partitions=[
        {"topic": name, "partition": 0, "replicas": [2, 3, 1]} for name in RESET])
    wait_for(lambda: all(site.topics()[name].partitions[0].leader == 2 for name in RESET), 120,
             "an election")
    site.fill(*RESET)


def edit_while_stopped(site: PastSite) -> None:
    on_all(site, lambda machine: machine.units["kafka"].stop())
    with site.zookeeper() as client:
        for name in RESET:
            client.delete(f"{CHROOT}/brokers/topics/{name}", recursive=True)
    site.lasting -= set(RESET)
    for name, replicas in ("offline", [2, RETIRED]), ("lost", [RETIRED]):
        site.add_topic(name, replicas)
        site.put_state(name, -1, 3, [RETIRED])
    site.add_topic("moving", [1, RETIRED])
    site.put("/brokers/topics/moving", version=2, partitions={0: [1, RETIRED]},
             adding_replicas={0: [RETIRED]}, removing_replicas={})
    site.put_state("moving", 1, 1, [1])
    site.put("/config/brokers/<default>", config={"log.retention.hours": "24",
                                                  "log.cleaner.threads": "2"})
    site.put("/config/topics/long-gone", config={"message.format.version": "0.10.0"})
    for machine in site.machines:
        for name in "stray-0", f"gone-0.{'a' * 32}-delete":
            machine.shell(f"cp -r /var/lib/kafka/format-1-0 /var/lib/kafka/{name}")
    site.start()


def grow_old(site: PastSite) -> None:
    site.start()
    write_with_high_epochs(site)
    for machine in site.machines:
        machine.shell(f"sed -i /{FORMAT}/d {SERVER}")
    assert "message format 0.10.2" in site.plan(1)
    edit_while_stopped(site)
    for first, name in enumerate(RESET):
        site.add_topic(name, [1 + (first + i) % 3 for i in range(3)])
    site.lasting |= set(RESET)
    site.add_topic("shared", [1, RETIRED])
    site.add_topic("synced", [1, 2, 3], {"flush.messages": "0"})
    site.add_topic("stuck", [3, RETIRED])
    site.fill("rewritten", "format-1", "synced")
    log = site.machines[2].path("/var/lib/kafka/stuck-0")
    wait_for(lambda: glob.glob(log), 60, "the log")
    site.put("/admin/delete_topics/stuck")
    wait_for(lambda: not glob.glob(log), 60, "the deletion of the log")
    site.put("/config/brokers/1", config={"log.retention.ms": "1000"})


# ---- the migration ----
def satisfy_plan(site: PastSite) -> None:
    said = site.plan(1)
    assert "flush.messages" in said and "does not use this value of log.retention.ms" in said, said
    assert "format" not in said and "log.cleaner.threads" not in said, said
    commands = advised(said)
    assert [command.split()[2] for command in commands] in (
        ["elect", "delete", "drain"], ["delete", "elect", "drain"]), said
    for command in commands[:2]:
        site.obey(command)
    wait_for(lambda: "lost" not in (topics := site.topics()) and
             topics["offline"].partitions[0].leader == 2, 60, "the brokers to know that")
    site.obey(commands[2])
    site.craft("config", "set", "topic", "synced", "flush.messages=1")
    site.put("/config/brokers/1", config={})
    site.plan(0)
    assert site.has("/brokers/topics/stuck") and site.has("/brokers/topics/lost")


def move(site: PastSite, machine: Machine, verb: str) -> None:
    print(f"    {verb} on {machine}", flush=True)
    site.migrate(machine, verb)
    site.fill("rewritten", "format-1", "synced", "shared", "offline", "moving")


def replace_the_rest(site: PastSite) -> None:
    while any(machine.units["kafka"].runs() for machine in site.machines):
        move(site, site.next_machine(), "replace")
    site.wait_for_stage("taken over")
    site.check_records()


def drain_as_status_says(site: PastSite) -> None:
    """A script still assigns replicas to a broker that is long gone."""
    site.add_topic("late", [1, FORGOTTEN])
    [command] = wait_for(lambda: advised(site.status()), 60, "advice")
    site.obey(command)
    wait_for(lambda: not advised(site.status()), 120, "the end of the drain")
    site.fill("late")


def log_of(directory: str) -> bytes:
    return b"".join(Path(path).read_bytes() for path in sorted(glob.glob(f"{directory}/*.log")))


def copy_to_new_broker(site: PastSite) -> None:
    """Its fetches are small, so that they also end among the batches of old epochs."""
    machine, data = site.machines[2], f"/var/lib/craft/broker-{NEW}"
    path = f"/etc/craft/broker-{NEW}.properties"
    machine.shell(f"""cp -p /etc/craft/broker-3.properties {path}
        printf '%s\\n' node.id={NEW} log.dirs={data} replica.fetch.max.bytes=300 \\
            listeners=PLAINTEXT://{machine.address}:9094 craft.http.listener=:9414 >> {path}
        craft format --config {path} $(sed -n 's/^cluster.id=/--cluster-id=/p' \\
            /var/lib/kafka/meta.properties)""")
    machine.units["new"] = unit = Unit(machine, "new", ["craft-broker", "--config", path])
    unit.start()
    unit.wait_for_line("unfenced")
    before = {(name, number): partition.replicas for name, topic in site.topics().items()
              for number, partition in topic.partitions.items()}
    site.craft("partition", "reassign", "apply", write(f"{site.dir}/plan.json", json.dumps({
        "version": 1, "partitions": [
            {"topic": name, "partition": number, "replicas": [NEW, *replicas]}
            for (name, number), replicas in before.items()]})))
    wait_for(lambda: all(NEW in partition.isrs for topic in site.topics().values()
                         for partition in topic.partitions.values()), 120, "the copies")
    site.fill(*site.written)
    for (name, number), replicas in before.items():
        copy = log_of(machine.path(f"{data}/{name}-{number}"))
        assert all(copy == log_of(site.machines[old - 1].path(f"/var/lib/kafka/{name}-{number}"))
                   for old in replicas), name
    site.craft("partition", "elect", "--all")
    site.check_records()


def check(release: str) -> None:
    site = PastSite(release)
    with site:
        grow_old(site)
        satisfy_plan(site)
        site.prepare()
        move(site, site.machines[2], "replace")  # with the topic that is stuck
        site.fill("idle")
        drain_as_status_says(site)
        replace_the_rest(site)
        for machine in site.machines:
            move(site, machine, "revert")
        site.check_records()
        replace_the_rest(site)
        assert "then craft migrate finalize" in site.status()
        site.obey(line("craft migrate finalize", PAGE))
        copy_to_new_broker(site)


if __name__ == "__main__":
    enter_world_with([RELEASE])
    finish([run(RELEASE, check, "a cluster with a past")])
