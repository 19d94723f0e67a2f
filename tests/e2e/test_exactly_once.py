#!/usr/bin/python3
"""Debian's librdkafka in the scenarios of exactly_once.py, also under other names.
tests/clients/transactions.py runs them with the other libraries."""
import exactly_once as once
from lib import Cluster, case, main

PYTHON = "/usr/bin/python3"


def add(name: str, library: once.Library, scenario: once.Scenario) -> None:
    def run(cluster: Cluster) -> None:
        scenario(cluster, library)
    run.__name__ = f"{name}_{scenario.__name__}"
    case(run)


for each in once.OF_KNOWN + once.OF_LIBRDKAFKA:
    add("librdkafka", once.librdkafka(PYTHON), each)
for each in once.OF_LIBRDKAFKA[-2:]:
    add("karafka", once.as_karafka(PYTHON), each)
add("unknown", once.as_unknown(PYTHON), once.a_used_sequence_does_not_drop_a_record)

main(needs_nodes=True, controllers=1, overrides=once.OVERRIDES)
