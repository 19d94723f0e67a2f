#!/usr/bin/python3
"""A cluster of Apache Kafka 3.9 on ZooKeeper becomes one of ours with no stop: by its own migration
to KRaft, then node by node.

    tests/clients/hops.py

The steps and commands are those of Kafka's own manual, and of docs/migration/migrate-kafka.md.
An idempotent producer with acks=all and a group go on all the time; every acknowledged record is
counted in the end, and the longest pauses of both are printed. After each step every process is
killed (stages.py). What had been there before is compared after each hop (past.py). The jars come
from Maven Central (scripts/kafka-tool.sh); where they cannot be had, this is skipped. CRAFT_BIN is
where our programs are (build/bin).
"""
from __future__ import annotations

import json
import os
from typing import Any

from ends import finish
from moving import finalize, there
from nodes import APACHE, TOOL, run
from on_zookeeper import OnZooKeeper
from past import Past
from stages import Stages

from lib import DIR, wait_for  # isort: skip (ends.py finds it)
from load import Load  # isort: skip
from migration import Page  # isort: skip
from zookeeper import ZooKeeper  # isort: skip

RELEASE = "3.9.1"
PLAN = "craft migrate plan --online --broker $SERVER"
TAKEN_OVER = "Completed migration of metadata from ZooKeeper to KRaft"


class Hopping(OnZooKeeper):
    def __init__(self, server: ZooKeeper) -> None:
        super().__init__("hops", RELEASE, server)
        self.tell_of_migration()
        wrapper = os.path.join(self.dir, "kafka-storage.sh")
        with open(wrapper, "w", encoding="utf-8") as file:
            file.write(f'#!/bin/sh\nKAFKA_RELEASE={RELEASE} exec "{TOOL}" kafka-storage "$@"\n')
        os.chmod(wrapper, 0o755)

    def tell_of_migration(self) -> None:
        """As Apache Kafka's own settings of the log do."""
        path = os.path.join(self.dir, "log4j.properties")
        with open(path, "w", encoding="utf-8") as file:
            file.write("log4j.rootLogger=WARN, err\n"
                       "log4j.logger.org.apache.kafka.metadata.migration=INFO\n"
                       "log4j.appender.err=org.apache.log4j.ConsoleAppender\n"
                       "log4j.appender.err.Target=System.err\n"
                       "log4j.appender.err.layout=org.apache.log4j.PatternLayout\n"
                       "log4j.appender.err.layout.ConversionPattern=[%d] %p %m (%c)%n\n")
        self.environment["KAFKA_OPTS"] = f"-Dlog4j.configuration=file:{path}"


def start_controllers(cluster: Hopping, page: Page) -> None:
    about = json.loads(page.shell("craft migrate plan --broker $SERVER --format json", 0))
    page.environment["ID"] = about["cluster"]
    for node in cluster.controllers:
        node.write_properties(zookeeper_connect=cluster.connect,
                              zookeeper_metadata_migration_enable="true")
        page.environment["CONTROLLER"] = node.properties
        page.shell("kafka-storage.sh format --cluster-id=$ID -c $CONTROLLER", 0)
        node.start()


def join_controllers(cluster: Hopping, page: Page, stages: Stages) -> None:
    """The settings are those that the plan names."""
    said = page.shell(PLAN, 0)
    for node in cluster.brokers:
        added = {"zookeeper.metadata.migration.enable": "true",
                 "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
                 "controller.listener.names": "CONTROLLER",
                 "controller.quorum.voters": cluster.settings["controller.quorum.voters"]}
        missing = [name for name in added if name not in said]
        assert missing == ["controller.quorum.voters"], said
        cluster.write_old(node, **{name.replace(".", "_"): value for name, value in added.items()})
        stages.move(f"{node.name} joins the controllers", lambda: cluster.replace(node, APACHE))
    wait_for(lambda: any(TAKEN_OVER in node.log(since_start=False)
                         for node in cluster.controllers), 120, "the controllers to take over")
    assert "have taken over" in page.shell(PLAN, 0)


def leave_zookeeper(cluster: Hopping, stages: Stages) -> None:
    for nodes in cluster.brokers, cluster.controllers:
        for node in nodes:
            node.write_properties()
            stages.move(f"{node.name} leaves ZooKeeper", lambda: cluster.replace(node, APACHE))
        stages.kill_all()
    cluster.server.stop()


def check(_: str) -> None:
    cluster: Any
    with ZooKeeper(os.path.join(DIR, "zookeeper"), data=False) as server, \
            Hopping(server) as cluster:
        cluster.start()
        past = Past(cluster)
        past.begin()
        page = Page(cluster.dir, SERVER=cluster.brokers[0].properties, CONTROLLER="")
        page.environment["PATH"] = f"{cluster.dir}:{page.environment['PATH']}"
        with Load(cluster) as load:
            stages = Stages(cluster, load)
            start_controllers(cluster, page)
            stages.kill_all()
            join_controllers(cluster, page, stages)
            stages.kill_each()
            past.expect("with controllers and ZooKeeper")
            leave_zookeeper(cluster, stages)
            past.expect("without ZooKeeper")
            there(stages, stages.kill_all)
            finalize(stages)
            past.expect("with craft for good")
        stages.print_pauses()


if __name__ == "__main__":
    finish([run(RELEASE, check, "from ZooKeeper to KRaft to craft")])
