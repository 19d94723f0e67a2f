#!/usr/bin/python3
"""A cluster of Apache Kafka on ZooKeeper moves to craft, back, and to craft for good, by the four
commands of docs/migration/migrate-at-once.md.

    tests/clients/kafka_migrate.py           Apache Kafka 2.1.1, 2.4.1, 2.8.2, 3.3.2 and 3.9.1
    tests/clients/kafka_migrate.py 3.6.2     another release on ZooKeeper

The cluster has three machines (kafka_site.py). A producer and a group run all the time, and every
acknowledged record is counted (load.py). After each move clients must see the same topics, offsets,
users and ACLs (past.py), including those that were added with craft. The jars come from Maven
Central, and Java 8 for the releases 2.x from conda-forge (scripts/kafka-tool.sh); without them, or
without namespaces, this is skipped.
"""
from __future__ import annotations

import sys
from collections.abc import Callable
from typing import Any

from ends import finish
from four_commands import back, finalize, prepare, rehearse, there
from kafka_site import Site
from nodes import enter_world_with, run
from old_past import OldPast
from past import Past
from stages import Stages

from load import Load  # isort: skip (ends.py finds it)

RELEASES = ["2.1.1", "2.4.1", "2.8.2", "3.3.2", "3.9.1"]
TOPICS = 20
QUICK = {"group.initial.rebalance.delay.ms": 0, "log.cleaner.backoff.ms": 500,
         "offsets.topic.num.partitions": 3, "transaction.state.log.num.partitions": 3}


def there_back_and_for_good(site: Any, first: Callable[[Stages], None] | None = None) -> None:
    """`first` runs after the rehearsal, and must leave the cluster with Apache Kafka."""
    site.start()
    past = (Past if site.release >= (3, 0) else OldPast)(site, TOPICS)
    past.begin()
    with Load(site) as load:
        stages = Stages(site, load)

        def go(where: str, way: Callable[[Site], None]) -> None:
            stages.move(where, lambda: way(site))
            past.expect(where)
        prepare(site)
        print(f"    rehearsed. {rehearse(site.machines[0])}", flush=True)
        if first is not None:
            with load.writer.cold_start():
                first(stages)
        go("to craft", there)
        past.change()
        with load.writer.cold_start():
            go("back to Apache Kafka", back)
        past.write("Apache Kafka again")
        go("to craft again", there)
        go("for good", finalize)
    stages.print_pauses()


def check(release: str) -> None:
    with Site(f"migrate-{release}", release, settings=QUICK) as site:
        there_back_and_for_good(site)


if __name__ == "__main__":
    releases = sys.argv[1:] or RELEASES
    enter_world_with(releases)
    finish([run(release, check, "from ZooKeeper to craft, back, and to craft for good")
            for release in releases])
