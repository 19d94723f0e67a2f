#!/usr/bin/python3
"""Transactions in both directions between a broker of craft and one of Apache Kafka, under a
controller of Apache Kafka.

    tests/clients/mixed_transactions.py [RELEASE]

The jars come from Maven Central (scripts/kafka-tool.sh); where they cannot be had, this is skipped.
CRAFT_BIN is where our programs are (build/bin).
"""
import sys

from ends import finish
from nodes import APACHE, OURS, Nodes, run

from crossing import check_transactions  # isort: skip (ends.py finds it)


def check(release: str) -> None:
    with Nodes(f"transactions-{release}", release, brokers=(OURS, APACHE)) as cluster:
        cluster.start()
        check_transactions(cluster)


if __name__ == "__main__":
    finish([run(release, check, "transactions in both directions")
            for release in sys.argv[1:] or ("4.4.0", "3.9.1")])
