#!/usr/bin/python3
"""A cluster of Apache Kafka on ZooKeeper moves to craft, back, and to craft for good by the manual
procedure: the brokers are stopped one by one, `craft migrate copy` formats a controller, and the
test starts the nodes.

    tests/clients/migrate_by_hand.py           Apache Kafka 2.1.1
    tests/clients/migrate_by_hand.py 3.6.2     another release on ZooKeeper

The load and the comparisons are those of kafka_migrate.py. ZooKeeper and craft's nodes are killed
between the steps; `craft migrate` itself is in tests/e2e/test_migrate_killed.py.
"""
from __future__ import annotations

import os
import re
import shutil
import sys
from collections.abc import Callable
from typing import Any

from ends import finish
from kafka_migrate import TOPICS
from nodes import AUTHORIZER, OURS, run
from old_past import OldPast
from on_zookeeper import OnZooKeeper
from past import Past
from stages import Stages, crash

from cli_lib import craft  # isort: skip (ends.py finds it)
from lib import DIR  # isort: skip
from load import Load  # isort: skip
from zookeeper import ZooKeeper  # isort: skip


def migrate(cluster: OnZooKeeper, *words: str, machine: str = "first") -> str:
    return str(craft("migrate", *words, "--state", f"{cluster.dir}/state-{machine}")[0])


def there(cluster: OnZooKeeper) -> None:
    controller = cluster.controllers[0]
    quorum = {"controller_quorum_voters": None, "controller_listener_names": "CONTROLLER",
              "controller_quorum_bootstrap_servers": controller.address}
    controller.write_properties(**quorum)
    old = shutil.copy(cluster.brokers[0].properties, f"{cluster.dir}/server.properties")
    migrate(cluster, "plan", "--broker", old)
    for node in cluster.brokers:
        node.stop()
    # What a deleted topic left behind: craft renames it, and Apache Kafka must start with that.
    os.makedirs(f"{cluster.brokers[0].data}/deleted-0", exist_ok=True)
    crash([cluster.server])
    migrate(cluster, "copy", "--broker", old, "--controller", controller.properties, "--standalone")
    migrate(cluster, "verify")
    controller.start(OURS)
    for node in cluster.brokers:
        crash([other for other in cluster.nodes if other.process])
        cluster.write_old(node, authorizer_class_name=AUTHORIZER["authorizer.class.name"], **quorum)
        node.start(OURS)
    cluster.wait_until_served()
    assert "serves" in migrate(cluster, "status")


def back(cluster: OnZooKeeper) -> None:
    for node in [*cluster.brokers, *cluster.controllers]:
        node.stop()
    migrate(cluster, "rollback")
    crash([cluster.server])
    for node in cluster.brokers:
        cluster.write_old(node)
    for node in cluster.brokers[1:]:
        migrate(cluster, "rollback", "--broker", node.properties, machine=node.name)
        assert not os.path.exists(f"{node.data}/__cluster_metadata-0"), node
    shutil.rmtree(cluster.controllers[0].data)
    cluster.start()


def expect_state_loaded(cluster: OnZooKeeper) -> None:
    """A coordinator that cannot read a record says so, and serves its groups without offsets."""
    for node in cluster.brokers:
        with open(node.log_path, encoding="utf-8", errors="replace") as log:
            bad = [line for line in log if re.search("Error loading (offsets|transactions)", line)]
        assert not bad, f"{node}: {bad[0]}"


def check(release: str) -> None:
    cluster: Any
    with ZooKeeper(os.path.join(DIR, "zookeeper"), data=False) as server, \
            OnZooKeeper(f"migrate-{release}", release, server) as cluster:
        cluster.start()
        past = (Past if cluster.release >= (3, 0) else OldPast)(cluster, TOPICS)
        past.begin()
        with Load(cluster) as load:
            stages = Stages(cluster, load)

            def go(where: str, way: Callable[[OnZooKeeper], Any]) -> None:
                stages.move(where, lambda: way(cluster))
                past.expect(where)
            go("to craft", there)
            past.change()
            go("back to Apache Kafka", back)
            past.write("Apache Kafka again")
            expect_state_loaded(cluster)
            go("to craft again", there)
            go("for good", lambda _: migrate(cluster, "finalize"))
        stages.print_pauses()


if __name__ == "__main__":
    finish([run(release, check, "by hand, to craft, back, and to craft for good")
            for release in sys.argv[1:] or ["2.1.1"]])
