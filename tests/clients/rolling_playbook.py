#!/usr/bin/python3
"""The site's old playbook gives the log directories to Apache Kafka's user and starts Kafka: on a
canary, and everywhere after `finalize`. In between, the canary is downgraded and goes back without
the quorum. A site without topic ids also has its znodes copied.

    tests/clients/rolling_playbook.py [RELEASE…]

It needs what rolling_released.py needs, and root for a second user."""
from __future__ import annotations

import os
import re
import shutil
import subprocess
import sys
from typing import Any

from ends import finish
from four_commands import line
from nodes import enter_world_with, run
from on_zookeeper import CHROOT
from rolling_released import EARLY_IN_PATH, PROGRAMS
from rolling_site import RollingSite

from lib import SKIPPED, create_topic, produce_all, read_all, wait_for  # isort: skip
from harness.machine import Machine  # isort: skip
from released.builds import bin_of, build  # isort: skip
from zookeeper import copy_in_place  # isort: skip

RELEASES = "2.1.1", "2.8.2", "3.9.1"
OLD = "8147e975"  # the last release that left version 0 in meta.properties
TOPIC = "orders"
PARTITIONS = 6
DISKS = "/var/lib/kafka*"
# After `finalize` the topics are synced, so the directories have a journal.
REFUSAL = re.compile(r".*(Unrecognized version|unexpected version|journal in use).*", re.I)


def run_playbook(site: RollingSite, machines: list[Machine]) -> None:
    """Kafka's user is root here. Open files keep working, so a new topic makes craft notice."""
    for machine in machines:
        machine.shell(f"chown -R root: {DISKS}")
    site.machines[0].shell(f"craft topic create new-{len(machines)} --partitions 2 --timeout 5 "
                           "-b kafka-1:9092 || true")
    for machine in machines:
        broker = site.broker(machine)
        wait_for(lambda: re.search("broker: .*has the wrong owner", broker.log()), 120, "the cause")
        assert "I/O error" not in broker.log(since_start=False)
    for machine in machines:
        files = f"find {DISKS} -type f -size +0 ! -name .lock -exec md5sum {{}} + | sort"
        before = machine.shell(files)
        kafka = subprocess.run(machine.units["kafka"].command, env=machine.environment,
                               capture_output=True, text=True, timeout=300)
        refusal = REFUSAL.search(kafka.stderr)
        assert kafka.returncode == 1 and refusal, kafka
        assert machine.shell(files) == before
        print(f"    {machine}: {refusal[0]}", flush=True)
    for machine in machines:
        repair = line("systemctl stop craft-broker@1 &&")
        machine.shell(repair.replace("@1", f"@{machine.number}").replace("/var/lib/kafka", DISKS))


def on_a_canary(site: RollingSite) -> None:
    site.prepare()
    site.migrate(site.machines[2], "replace")
    run_playbook(site, site.machines[2:])


def copied_znodes(site: RollingSite) -> None:
    """The canary stops last, so that it is alone in the ISRs."""
    if site.release >= (2, 8):
        return
    units = [*(machine.units["kafka"] for machine in site.machines[:2]),
             site.broker(site.machines[2]), *map(site.controller, site.machines)]
    for unit in units:
        unit.stop()
    with site.zookeeper() as client:
        copy_in_place(client, CHROOT)
        for unit in reversed(units):
            unit.start()
        wait_for(lambda: "Create the znode /craft_copied" in site.status(), 120, "the stall")
        client.create(f"{CHROOT}/craft_copied")


def back_after_a_downgrade(site: RollingSite) -> None:
    canary = site.machines[2]
    for name in PROGRAMS:
        shutil.copy(f"{bin_of(OLD)}/{name}", canary.path(EARLY_IN_PATH))
    site.broker(canary).stop()
    site.broker(canary).start()
    site.wait_until_served()
    for machine in site.machines:
        site.controller(machine).stop()
    site.migrate(canary, "revert", "--force")
    assert site.runs_kafka() and not canary.shell(f"find {DISKS} -user craft")
    for name in PROGRAMS:
        os.remove(canary.path(f"{EARLY_IN_PATH}/{name}"))
    for machine in site.machines:
        site.controller(machine).start()


def finalized(site: RollingSite) -> None:
    for machine in reversed(site.machines):
        site.migrate(machine, "replace")
    site.wait_for_stage("taken over")
    site.migrate(site.machines[0], "finalize")


def everywhere(site: RollingSite) -> None:
    if site.release < (2, 8):  # so that elections with and without eligible replicas are tried
        site.craft("feature", "downgrade", "eligible.leader.replicas.version=0")
    run_playbook(site, site.machines)


def check(release: str) -> None:
    # Releases 2.8 to 3.6 would refuse two directories anyway, for their different ids.
    dirs = "/var/lib/kafka" if "2.8" <= release < "3.7" else "/var/lib/kafka,/var/lib/kafka2"
    site: Any = RollingSite(f"playbook-{release}", release, settings={"log.dirs": dirs})
    with site:
        site.start()
        site.lasting.add(create_topic(site, TOPIC, PARTITIONS, min_insync_replicas=2))
        parts = on_a_canary, copied_znodes, back_after_a_downgrade, finalized, everywhere
        for part in parts:
            print(f"    {part.__name__}", flush=True)
            produce_all(site, TOPIC, ({"value": part.__name__, "partition": number}
                                      for number in range(PARTITIONS)),
                        **{"enable.idempotence": True})
            part(site)
            site.wait_until_served()
        found = [[m.value().decode() for m in each] for each in read_all(site, TOPIC).values()]
        assert found == [[part.__name__ for part in parts]] * PARTITIONS, found
        site.check_replicas(TOPIC)


if __name__ == "__main__":
    if os.geteuid() != 0:
        finish(["skipped"])
        sys.exit()
    if not build(OLD):
        print(f"{OLD} is not in the history here")
        sys.exit(SKIPPED)
    enter_world_with(sys.argv[1:] or RELEASES)
    finish([run(release, check, "the old playbook") for release in sys.argv[1:] or RELEASES])
