#!/usr/bin/python3
"""A cluster of Apache Kafka on ZooKeeper moves to craft, back, and there for good.

    tests/clients/kafka_migrate.py           Apache Kafka 2.1.1, 2.4.1, 2.8.2, 3.3.2 and 3.9.1
    tests/clients/kafka_migrate.py 3.6.2     another release on ZooKeeper

The commands are those of docs/migrate.md. A producer and a group stay up all the time, and wait
while the brokers are stopped. At each stage every process is killed (stages.py); `craft migrate`
itself is in tests/e2e/test_migrate_killed.py. After each move clients must see the same (past.py):
what came with craft is there after the way back. The jars come from Maven Central
(scripts/kafka-tool.sh), and Java 8 for the releases 2.x from conda-forge; where they cannot be had,
this is skipped.
"""
from __future__ import annotations

import os
import re
import shutil
import sys
from typing import Any

from ends import finish
from nodes import AUTHORIZER, OURS, run
from old_past import OldPast
from on_zookeeper import OnZooKeeper
from past import Past
from stages import Stages, crash

from lib import DIR  # isort: skip (ends.py finds it)
from load import Load  # isort: skip
from migration import Page  # isort: skip
from zookeeper import ZooKeeper  # isort: skip

RELEASES = ["2.1.1", "2.4.1", "2.8.2", "3.3.2", "3.9.1"]


def there(cluster: OnZooKeeper, page: Page) -> None:
    controller = cluster.controllers[0]
    quorum = {"controller_quorum_voters": None, "controller_listener_names": "CONTROLLER",
              "controller_quorum_bootstrap_servers": controller.address}
    controller.write_properties(**quorum)
    page.run("plan")
    for node in cluster.brokers:
        node.stop()
    # What a deleted topic left behind: craft sets it aside, and Apache Kafka must start with that.
    os.makedirs(f"{cluster.brokers[0].data}/deleted-0", exist_ok=True)
    crash([cluster.server])
    page.run("copy")
    crash([cluster.server])
    controller.start(OURS)
    for node in cluster.brokers:
        crash(cluster.processes())
        cluster.write_old(node, authorizer_class_name=AUTHORIZER["authorizer.class.name"], **quorum)
        node.start(OURS)
    cluster.wait_until_served()
    assert "serves" in page.run("status")


def back(cluster: OnZooKeeper, page: Page) -> None:
    for node in [*cluster.brokers, *cluster.controllers]:
        node.stop()
    page.run("rollback")
    crash([cluster.server])
    for node in cluster.brokers[1:]:
        cluster.write_old(node)
        page.shell(f"craft migrate rollback --broker {node.properties}\n", 0)
        assert not os.path.exists(f"{node.data}/__cluster_metadata-0"), node
    shutil.rmtree(cluster.controllers[0].data)
    for node in cluster.brokers:
        cluster.write_old(node)
    cluster.start()


def expect_state_loaded(cluster: OnZooKeeper) -> None:
    """A coordinator that cannot read a record says so, and serves its groups without offsets."""
    for node in cluster.brokers:
        with open(node.log(), encoding="utf-8", errors="replace") as log:
            bad = [line for line in log if re.search("Error loading (offsets|transactions)", line)]
        assert not bad, f"{node}: {bad[0]}"


def check(release: str) -> None:
    cluster: Any
    with ZooKeeper(os.path.join(DIR, "zookeeper"), data=False) as server, \
            OnZooKeeper(f"migrate-{release}", release, server) as cluster:
        old = shutil.copy(cluster.brokers[0].properties, f"{cluster.dir}/server.properties")
        page = Page(cluster.dir, SERVER=old, CONTROLLER=cluster.controllers[0].properties)
        cluster.start()
        past = Past(cluster) if cluster.release >= (3, 0) else OldPast(cluster)
        past.begin()
        with Load(cluster) as load:
            stages = Stages(cluster, load)

            def go(where: str, way: Any) -> None:
                stages.move(where, lambda: way(cluster, page))
                stages.kill_each()
                past.expect(where)
            stages.kill_each()
            go("to craft", there)
            past.change()
            go("back to Apache Kafka", back)
            past.write("Apache Kafka again")
            expect_state_loaded(cluster)
            go("to craft again", there)
            go("for good", lambda *_: page.run("finalize"))
        stages.print_pauses()


if __name__ == "__main__":
    finish([run(release, check, "from ZooKeeper to craft, back, and to craft for good")
            for release in sys.argv[1:] or RELEASES])
