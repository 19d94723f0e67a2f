#!/usr/bin/python3
"""A cluster of Apache Kafka becomes one of ours, node by node, under load: there, back, and there
for good.

    tests/clients/mixed.py           Apache Kafka 4.4.0 and 3.9.1
    tests/clients/mixed.py 3.9.1     one of them

Three controllers and three brokers keep their ids, ports, settings and directories; only who runs
them changes. The commands are those of docs/migration/migrate-kafka.md, in the order of `craft
migrate plan`. After each move every process is killed (stages.py): one after the other on the way
there and back, all at once on the last. The producer is idempotent with acks=all, a group reads;
every acknowledged record is counted in the end, and the longest pauses of both are printed. What
had been there before (past.py) is compared after each part of the way, and more is added. While the
brokers are of both kinds, transactions run between each coordinator and each leader (crossing.py).
Then a broker of ours follows one of Apache Kafka's through a backfill (backfill.py).
The jars come from Maven Central (scripts/kafka-tool.sh); where they cannot be had, this is skipped.
CRAFT_BIN is where our programs are (build/bin). """
from __future__ import annotations

import sys
from typing import Any

from backfill import follow_apache
from ends import finish
from moving import back, finalize, there
from nodes import APACHE, AUTHORIZER, Nodes, run
from past import Past
from stages import Stages

from load import Load  # isort: skip (ends.py finds it)

RELEASES = ("4.4.0", "3.9.1")


def check(release: str) -> None:
    cluster: Any
    with Nodes(f"moving-{release}", release, brokers=(APACHE,) * 3, controller_count=3,
               **AUTHORIZER) as cluster:
        cluster.start()
        past = Past(cluster)
        past.begin()
        with Load(cluster) as load:
            stages = Stages(cluster, load)
            there(stages, stages.kill_each)
            past.expect("with craft")
            past.change()
            back(stages, stages.kill_each)
            past.expect("back with Apache Kafka")
            past.write("Apache Kafka again")
            there(stages, stages.kill_all)
            finalize(stages)
            # It removes the minimum that Apache Kafka 4.1 and later store by themselves.
            assert past.seen["defaults"].pop("min.insync.replicas", "1") == "1"
            past.expect("with craft for good")
        stages.print_pauses()


if __name__ == "__main__":
    finish([run(release, case, what) for release in sys.argv[1:] or RELEASES
            for case, what in ((check, "to craft, back, and to craft for good"),
                               (follow_apache, "leads a backfill and a catch-up"))])
