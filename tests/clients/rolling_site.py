"""A site (kafka_site.py) that migrates broker by broker, by the lines of its manual.

`make e2e-migrate` takes three brokers of Apache Kafka 2.1, 2.8 and 3.9 through a canary,
back, all, a hand back, all and `finalize`, and counts every record. 2.8 has two log
directories, a control plane listener, kills and a network cut. 3.9 has SASL, and three
ZooKeepers with SASL and TLS. secured_sites.py has Kerberos, and TLS between brokers.
With 2.1 the commands also run in the wrong order, twice, killed, and without the quorum.

A failed, hung or full disk and unusable znodes are tested without a real Kafka controller.
"""
from __future__ import annotations

import glob
import hashlib
import re
from typing import Any

from confluent_kafka.admin import AdminClient

from four_commands import follow, line
from kafka_site import OVERRIDE, Site
from on_zookeeper import CHROOT

from lib import BIN, wait_for  # isort: skip (kafka_site.py finds it)
from harness.machine import Machine, Unit  # isort: skip

PAGE = "docs/migration/migrate-rolling.md"
BALANCE = "leader.imbalance.check.interval.seconds"  # a broker of craft would warn of it
AUTO_BALANCE = "auto.leader.rebalance.enable"  # likewise
SETTINGS = {
    "group.initial.rebalance.delay.ms": 0, "offsets.topic.num.partitions": 3,
    "transaction.state.log.num.partitions": 3, "default.replication.factor": 3,
    # So that each broker soon leads and coordinates again.
    BALANCE: 2, "leader.imbalance.per.broker.percentage": 0}


class RollingSite(Site):
    NEXT_IS = "which is safe now"

    def __init__(self, name: str, release: str, secured: bool = False, heap: str = "256m",
                 settings: dict[str, Any] | None = None) -> None:
        super().__init__(name, release, secured, heap, SETTINGS | (settings or {}))

    # ---- the commands ----
    def migrate(self, machine: Machine, verb: str, more: str = "") -> None:
        more += f" --ignore {BALANCE} --ignore {AUTO_BALANCE}" if verb == "replace" else ""
        more += f" --override {OVERRIDE}" if verb == "revert" else ""
        status = follow(machine, f"timeout 600 {line(f'craft migrate {verb}', PAGE)} {more}")
        assert status == 0, f"{verb}: exit {status}; see {machine.dir}.commands.log"

    def refusal(self, verb: str) -> str:
        return self.machines[0].shell(f"craft migrate {verb} --broker $SERVER", status=1)

    def prepare(self) -> None:
        for machine in self.machines:
            self.migrate(machine, "plan")
            machine.shell(f"sed -i '/{BALANCE}/d; /{AUTO_BALANCE}/d' /etc/craft/broker-*")
            if machine.number <= 3:
                self.controller(machine).start()
        with self.zookeeper() as client:
            wait_for(lambda: client.exists(f"{CHROOT}/craft_rolling"), 120, "the claim")
        wait_for(lambda: re.search(self.NEXT_IS, self.status()), 120, "the first copy")

    def take_over_from(self, last: Machine) -> None:
        """From the last Kafka broker, which is paused or dead. Then it comes back, and craft must
        depose it and give it the present leaders."""
        def leaders(machine: Machine) -> dict[tuple[str, int], int]:
            return {(name, number): partition.leader for name, topic in self.topics(machine).items()
                    for number, partition in topic.partitions.items()}
        other = next(machine for machine in self.machines if machine is not last)
        wait_for(lambda: not self.is_registered(last), 120, "the end of its session")
        self.migrate(other, "take-over")
        last.units["kafka"].resume()
        last.units["kafka"].start()
        wait_for(lambda: leaders(last) == leaders(other), 120, f"the present leaders on {last}")

    def replace_deposed(self, machine: Machine) -> None:
        """A broker that has just woken up may not report its settings yet."""
        self.migrate(machine, "replace", f"--override {OVERRIDE}")

    def status(self) -> str:
        return self.machines[0].shell(line("craft migrate status", PAGE))

    def wait_for_stage(self, stage: str) -> None:
        wait_for(lambda: f"Rolling migration: {stage}\n" in self.status(), 120, stage)

    def found_in_status(self, pattern: str) -> Machine:
        found = wait_for(lambda: re.search(pattern, self.status(), re.M), 120, pattern)
        return self.machines[int(found[1]) - 1]

    def next_machine(self) -> Machine:
        return self.found_in_status(r"replace on broker (\d)")

    def kafka_controller(self) -> Machine:
        return self.found_in_status(r"^(\d) +Apache Kafka +controller")

    # ---- the machines ----
    def controller(self, machine: Machine) -> Unit:
        return machine.units[f"craft-controller@{3000 + machine.number}"]

    def broker(self, machine: Machine) -> Unit:
        return machine.units[f"craft-broker@{machine.number}"]

    def through(self, machine: Machine, *words: str, typed: str = "") -> str:
        return self.output([f"{BIN}/craft", *words, "--bootstrap-server", self.endpoint(machine),
                            "--timeout", "60", *self.client_words], typed)

    def topics(self, at: Machine | None = None) -> Any:
        servers = self.bootstrap if at is None else self.endpoint(at)
        return AdminClient({"bootstrap.servers": servers, "log_level": 0,
                            **self.login}).list_topics(timeout=10).topics

    def wait_for_preferred_leaders(self) -> None:
        """On each broker, since they learn of an election one after the other."""
        wait_for(lambda: all(p.leader == p.replicas[0] for machine in self.machines
                             for topic in self.topics(machine).values()
                             for p in topic.partitions.values()), 120, "preferred leaders")

    def check_replicas(self, topic: str) -> None:
        """All replicas have the same bytes, and no log was renamed as stray."""
        def digest(machine: Machine) -> str:
            total = hashlib.sha256()
            paths = glob.glob(machine.path(f"/var/lib/kafka*/{topic}-?/*.log"))
            for path in sorted(paths, key=lambda path: path.split("/")[-2:]):
                with open(path, "rb") as file:
                    total.update(file.read())
            return total.hexdigest()
        wait_for(lambda: len(set(map(digest, self.machines))) == 1, 60, f"equal logs of {topic}")
        assert digest(self.machines[0]) != hashlib.sha256().hexdigest()
        strays = [path for machine in self.machines
                  for path in glob.glob(machine.path("/var/lib/kafka*/__craft_strays-0/*"))]
        assert not strays, strays
