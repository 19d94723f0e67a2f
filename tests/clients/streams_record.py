#!/usr/bin/python3
"""Records tests/golden/streams-group.txt from a broker of Apache Kafka 4.4 (needs Java and Maven).

    tests/clients/streams_record.py
"""
from typing import Any

from ends import finish
from nodes import OURS, Nodes, run

from streams_session import GOLDEN, SETTINGS, Life  # isort: skip (ends.py finds it)


def record(release: str) -> None:
    settings: dict[str, Any] = {**SETTINGS, "group.streams.assignor.offload.enable": "false"}
    with Nodes("streams-record", release, controllers=OURS, **settings) as cluster:
        cluster.start()
        lines = Life(cluster).run()
    with open(GOLDEN, "w", encoding="utf-8") as file:
        file.writelines(line + "\n" for line in lines)


if __name__ == "__main__":
    finish([run("4.4.0", record, "the life of a streams group is recorded")])
