#!/usr/bin/python3
"""The examples of packaging/migrate, by the commands of docs/migration/migrate-containers.md: a
canary, back, all, hand back, all, finalize. Every acknowledged record is counted (load.py).

    tests/clients/rolling_containers.py [Compose] [Kubernetes]

No container engine is involved (container_site.py). It needs what kafka_migrate.py needs."""
from __future__ import annotations

import json
import re
import sys
from functools import partial
from typing import Any

from container_site import VOLUME, Compose, ContainerSite, Kubernetes
from ends import finish
from nodes import enter_world_with, run
from stages import Stages

from lib import create_topic, produce_all, read_all, wait_for  # isort: skip (ends.py finds it)
from load import Load  # isort: skip
from migration import blocks_of  # isort: skip

EXAMPLES = {"Compose": (Compose, "3.9.1"), "Kubernetes": (Kubernetes, "2.8.2")}


def follow(site: ContainerSite, title: str, number: int = 0) -> None:
    [block] = [text for text in blocks_of("migration/migrate-containers.md")
               if text.startswith(f"# {site.title}: {title}")]
    for line in block.splitlines()[1:]:
        site.type(re.sub(r"N\b", str(number), line))


def expect_status(site: ContainerSite, pattern: str) -> None:
    command = "craft migrate status --container".split()
    wait_for(lambda: re.search(pattern, site.execute("controller-1", command)), 180, pattern)


def move(site: ContainerSite, stages: Stages, number: int, where: str) -> None:
    def action() -> None:
        follow(site, f"broker N {where}", number)
        runs = "Apache Kafka" if where == "back" else "craft"
        expect_status(site, rf"{number} +{runs} +(up|controller) +\d+ +0\n")
    stages.move(f"kafka-{number} {where}", action)


def check_console(site: Kubernetes) -> None:
    def verdict() -> Any:
        return json.loads(site.get("kafka-2", 9404, "/console/health"))["next"]
    wait_for(lambda: verdict()["mayStop"], 60, "the console's verdict")
    expect_status(site, f"broker {verdict()['broker']}, which is safe now")


def check_empty_volumes(site: ContainerSite, status: int, reason: str) -> None:
    """A majority of the controllers, which could otherwise elect one of them."""
    for name in "controller-1", "controller-2":
        assert reason in site.execute(name, ["craft", "run", f"KAFKA_LOG_DIRS={VOLUME}-2"], status)
        site.named[name].shell(f"test ! -e {VOLUME}-2/meta.properties")


def check(_: str, kind: type[ContainerSite]) -> None:
    site: Any = kind()
    with site:
        site.start()
        old = site.running["kafka-2"]
        with Load(site) as load:
            stages = Stages(site, load)
            stages.move("the quorum follows", partial(follow, site, "once"))
            move(site, stages, 2, "to craft")
            if kind is Kubernetes:
                check_console(site)
            check_empty_volumes(site, 2, "has had a metadata log")
            site.stop("kafka-2")
            expect_status(site, f"Next: start broker {old.env['KAFKA_BROKER_ID']}, which is down. "
                                ".* revert --container")
            assert re.search("(?i)expected.* version", site.run("kafka-2", old, status=1))
            move(site, stages, 2, "back")

            for number in site.numbers:
                move(site, stages, number, "to craft")
            expect_status(site, "migration: taken over")
            site.lasting.add(create_topic(site, "by-the-quorum"))
            produce_all(site, "by-the-quorum", [{"value": "kept"}])
            move(site, stages, 1, "back")
            expect_status(site, "migration: following")
            move(site, stages, 1, "to craft")

            follow(site, "days after")
            site.named["zookeeper"].units["zookeeper"].stop()
            for name in "controller-2", "kafka-2":
                stages.move(f"{name} restarts without ZooKeeper",
                            partial(site.launch, name, site.running[name]))
            follow(site, "days after")
            check_empty_volumes(site, 1, "zookeeper:2181")
        assert [m.value() for m in read_all(site, "by-the-quorum")[0]] == [b"kept"]


if __name__ == "__main__":
    chosen = [EXAMPLES[name] for name in sys.argv[1:] or EXAMPLES]
    enter_world_with(release for _, release in chosen)
    finish([run(release, partial(check, kind=kind), kind.title) for kind, release in chosen])
