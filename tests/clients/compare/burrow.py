"""One process of Debian's Burrow reports the right lag at each stage of a rolling migration."""
from __future__ import annotations

import glob
import json
import os
import subprocess
import urllib.request
from typing import Any

from confluent_kafka import Consumer, TopicPartition

from compare.node import RELEASE, Results
from lib import create_topic, free_port, produce_all, wait_for
from old_site import write
from rolling_site import RollingSite
from run import OUT, fetch, need  # type: ignore[attr-defined]  # mypy reads tests/run.py
from zookeeper import committed

TOPIC = "lagging"
PARTITIONS = range(3)
GROUPS = "a", "b", "c"  # one for each partition of __consumer_offsets, and so for each broker
# With a kafka-version below 0.11, Burrow would need a Fetch that craft refuses.
CONFIG = """
[zookeeper]
servers = ["{zookeeper}"]
[client-profile.own]
kafka-version = "0.11.0"
[cluster.site]
class-name = "kafka"
client-profile = "own"
servers = {servers}
topic-refresh = 2
offset-refresh = 1
[consumer.site]
class-name = "kafka"
cluster = "site"
client-profile = "own"
servers = {servers}
[httpserver.own]
address = "127.0.0.1:{port}"
"""


def unpack() -> list[str]:
    """Returns its command. Installing the package would start a service."""
    folder = os.path.join(OUT, "burrow")
    program = f"{folder}/usr/bin/Burrow"
    if not os.path.exists(program):
        need("apt-get")
        os.makedirs(folder, exist_ok=True)
        fetch(["apt-get", "download", "burrow"], folder)
        fetch(["dpkg", "-x", max(glob.glob(f"{folder}/*.deb")), "."], folder)
    return [program]


def check_lag(site: Any, port: int, stage: int) -> None:
    """Each stage has new end offsets and new commits, so an old report cannot pass."""
    site.wait_until_served()
    site.wait_for_preferred_leaders()
    produce_all(site, TOPIC, [{"value": b"x", "partition": p} for p in PARTITIONS] * 100,
                **{"enable.idempotence": True, "log_level": 0})
    expected = {p: (40 * stage + p, 60 * stage - p) for p in PARTITIONS}  # offset and lag
    for group in GROUPS:
        consumer = Consumer({"bootstrap.servers": site.bootstrap, "group.id": group})

        def is_reported() -> bool:
            # Burrow drops a commit until it has the partition's end offset, so commit as often
            # as a running consumer does.
            consumer.commit(offsets=[TopicPartition(TOPIC, p, expected[p][0]) for p in PARTITIONS],
                            asynchronous=False)
            with urllib.request.urlopen(
                    f"http://127.0.0.1:{port}/v3/kafka/site/consumer/{group}/lag") as page:
                found = {p["partition"]: (p["end"]["offset"], p["current_lag"])
                         for p in json.load(page)["status"]["partitions"]}
            if found != expected:
                raise ValueError(found)
            return True
        wait_for(is_reported, 120, f"Burrow reports {expected} for the group {group}")
        consumer.close()


def migrate(command: list[str]) -> Results:
    site: Any = RollingSite("burrow", RELEASE)
    port = free_port()
    with site, open(f"{site.dir}/burrow.log", "wb") as log:
        site.start()
        site.lasting.add(create_topic(site, TOPIC, len(PARTITIONS)))
        # Burrow exits unless __consumer_offsets exists.
        committed(site.bootstrap, GROUPS[0], {f"{TOPIC}-0": 0})
        write(f"{site.dir}/burrow.toml", CONFIG.format(
            zookeeper=site.servers(2181), servers=json.dumps(site.bootstrap.split(",")), port=port))
        burrow = subprocess.Popen([*command, "--config-dir", "."], cwd=site.dir, stdout=log,
                                  stderr=log)
        try:
            check_lag(site, port, 1)
            yield "burrow before the migration", ""
            site.prepare()
            for count in 1, 2, 3:
                site.migrate(site.next_machine(), "replace")
                check_lag(site, port, 1 + count)
                yield f"burrow with {count} of 3 brokers replaced", ""
            site.migrate(site.machines[0], "finalize")
            assert not site.runs_kafka()
            check_lag(site, port, 5)
            yield "burrow after finalize", ""
        finally:
            burrow.kill()
            burrow.wait()
