#!/usr/bin/python3
"""`make migrate-demo`: a site of Apache Kafka on ZooKeeper under load, to migrate by hand.

    tests/clients/migrate_demo.py [RELEASE]

The site lives in namespaces (harness/machine.py), so it ends with this process.
"""
from __future__ import annotations

import contextlib
import json
import os
import readline  # noqa: F401  input() edits lines with it
import signal
import sys
import time
from typing import Any

from confluent_kafka import KafkaException

from four_commands import line
from kafka_site import OVERRIDE, SERVER, Site
from nodes import fetch_jars
from on_zookeeper import CHROOT

from lib import read_all, scope  # isort: skip (kafka_site.py finds it)
from load import Load  # isort: skip
from harness.machine import Machine, enter_world  # isort: skip

RELEASE = "3.9.1"
RATE = 50  # records a second
FLUSH_S = 15
PROMPT = "demo> "
# With the site's --override in the file too, the commands need no option for it.
SETTINGS = {"offsets.topic.num.partitions": "3", **dict([OVERRIDE.split("=")])}


def advised_order(site: Site) -> str:
    """Returns the brokers' ids as `craft migrate status` advises them: Kafka's controller last."""
    with site.zookeeper() as client:
        controller = str(json.loads(client.get(f"{CHROOT}/controller")[0])["brokerid"])
    return "123".replace(controller, "") + controller


def instructions(load: Load, order: str) -> str:
    def on(numbers: str, beginning: str, page: str = "README.md") -> str:
        command = line(beginning, page)
        return "".join(f"    kafka-{n} {command.replace('3001', f'300{n}')}\n" for n in numbers)
    manual = "docs/migration/migrate-rolling.md"
    return f"""
A producer writes {RATE} records a second to the topic {load.topic}, and a group reads them.
Begin each command with its machine: kafka-1, kafka-2 or kafka-3. $SERVER is {SERVER}.

Write craft's settings, and start its controllers:
{on("123", "craft migrate plan")}{on("123", "systemctl enable")}
See where the migration stands. Repeat this until it says that a broker is safe to replace:
{on("1", "craft migrate status", manual)}
Replace a canary, and take it back to Apache Kafka if you like:
{on(order[0], "craft migrate replace")}{on(order[0], "craft migrate revert", manual)}
Replace all brokers, and end the way back:
{on(order, "craft migrate replace")}{on("1", "craft migrate finalize")}
Other commands work too: `craft topic list`, or `systemctl status UNIT` for the end of a log.
Ctrl-C interrupts a command. `help` prints this again.
`exit`, or Ctrl-D or Ctrl-C at the prompt, counts the records and stops everything.
"""


def execute(site: Site, machine: Machine, command: str) -> int:
    """Returns the exit status. Ctrl-C meanwhile ends only the command."""
    before = signal.signal(signal.SIGINT, lambda *_: None)  # the command would inherit SIG_IGN
    try:
        status = machine.launch(["env", f"CRAFT_BOOTSTRAP_SERVER={site.endpoint(machine)}",
                                 "bash", "-c", command]).wait()
    finally:
        signal.signal(signal.SIGINT, before)
    return status if status >= 0 else 128 - status


def converse(site: Site, load: Load) -> None:
    """Commands run only on the site's machines, whose `systemctl` and /etc are their own."""
    machines = {machine.name: machine for machine in site.machines}
    text = instructions(load, advised_order(site))
    print(text)
    while (typed := input(PROMPT).strip()) not in ("exit", "quit"):
        name, _, command = typed.partition(" ")
        if name in machines:
            if status := execute(site, machines[name], command):
                print(f"(exit status {status})")
        elif typed == "help":
            print(text)
        elif typed:
            print(f"Begin with a machine ({', '.join(machines)}), or type `help` or `exit`.")


def report(site: Any, load: Load, began: float) -> bool:
    """Returns whether each acknowledged record is in the log, and only once."""
    pause_s = load.longest_silence(began)
    print("\nCounting the records.")
    load.writer.stopping.set()
    load.writer.join(FLUSH_S)
    load.reader.stopping.set()
    load.reader.join(FLUSH_S)
    acked = list(load.writer.acked)
    print(f"acknowledged:  {len(acked)} of {len(load.writer.sent_at)} sent\n"
          f"longest pause: {pause_s:.1f} s without an acknowledgement from a partition")
    try:
        log = {(partition, message.offset()): message.value()
               for partition, messages in read_all(site, load.topic, log_level=0).items()
               for message in messages}
    except (AssertionError, KafkaException) as error:
        print(f"lost and repeated: unknown, because the topic cannot be read: {error}")
        return False
    lost = sum(log.get((p, offset)) != b"%d" % number for _, p, offset, number in acked)
    repeated = len(log) - len(set(log.values()))
    print(f"lost:          {lost}\n"
          f"repeated:      {repeated} in the log; the group read {load.reader.again} again")
    return lost + repeated == 0


def demonstrate(release: str) -> bool:
    site: Any = Site("site", release, settings=SETTINGS)
    with site:
        print("Starting ZooKeeper and three brokers.\n"
              f"Outside the demo, their data and logs are in {site.dir}.")
        site.start()
        load = Load(site, rate=RATE).__enter__()  # its exit would stop at the first lost record
        began = time.monotonic()
        load.writer.excuse_cold_start()
        with contextlib.suppress(EOFError, KeyboardInterrupt):
            converse(site, load)
        return report(site, load, began)


def main(release: str = RELEASE) -> int:
    if os.getpid() != 1:
        print(f"Apache Kafka {release} is downloaded from Maven Central at the first start.",
              flush=True)
    if (fetch := fetch_jars(release)).returncode != 0:
        print(fetch.stderr, end="", file=sys.stderr)
        return fetch.returncode
    enter_world()
    for number in signal.SIGINT, signal.SIGTERM:
        signal.signal(number, signal.default_int_handler)
    with scope():
        return 0 if demonstrate(release) else 1


if __name__ == "__main__":
    try:
        sys.exit(main(*sys.argv[1:2]))
    except KeyboardInterrupt:
        sys.exit(128 + signal.SIGINT)
