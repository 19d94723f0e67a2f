#!/usr/bin/python3
"""Which stalls the soak of the client libraries excuses, and which just beside them it reports."""
import os
import sys
import time
from types import SimpleNamespace
from typing import cast

from lib import ROOT, case, main

sys.path.append(os.path.join(ROOT, "tests/clients"))
from soak_verdict import Application, Log, Verdict, judge_stalls  # noqa: E402

JOINS = (0, "member joins", 'member=a reason=""')


def stall(library: str, until: int, *events: tuple[int, str, str], close: int = 0,
          elsewhere: tuple[tuple[int, str, str], ...] = ()) -> float:
    """The brokers' part of the delay of a record that the reference has read at second 10.
    elsewhere: the events of a second broker."""
    log, verdict = Log(), Verdict(library)
    log.feed[0].append(("late", 10))
    app = SimpleNamespace(library=library, group="g", closes=[close], first_read={"late": until})
    judge_stalls(verdict, cast(Application, app), log, ["\n".join(
        time.strftime("%FT%T.000Z INFO  ", time.gmtime(second))
        + (f"group: {name} group=g {rest}" if name else rest)
        for second, name, rest in of_broker) for of_broker in (events, elsewhere)])
    assert bool(verdict.faults) == (verdict.brokers_stall_s > 20)
    return verdict.brokers_stall_s


@case
def only_the_session_of_a_silent_member_is_excused() -> None:
    expires = (80, "member expired", "member=a")
    assert stall("java-4.4", 83, JOINS, expires) == 25 + 3
    assert stall("sarama", 83, JOINS, expires) == 60 + 3
    assert stall("java-4.4", 83, JOINS, (80, "member did not rejoin", "member=a")) == 73
    assert stall("java-4.4", 83, JOINS, (9, "member leaves", JOINS[2]), expires) == 73


@case
def it_counts_from_a_close_that_reached_no_coordinator() -> None:
    expires = (80, "member expired", "member=a")
    other_leaves = (13, "member leaves", 'member=b reason=""')
    assert stall("java-4.4", 83, JOINS, expires, close=12) == 2 + 3
    assert stall("java-4.4", 83, JOINS, other_leaves, expires, close=12) == 25 + 3


@case
def a_replaced_coordinator_is_none() -> None:
    """The group is in partition 1."""
    for partition, second, seconds in (1, 10, 25 + 3), (0, 10, 73), (1, 12, 73):
        cut = f"replica: log truncated partition=__consumer_offsets-{partition} from=2 to=1"
        assert stall("java-4.4", 83, JOINS, (9, "member leaves", JOINS[2]), (second, "", cut),
                     (80, "member expired", "member=a")) == seconds


@case
def a_truncation_by_another_broker_excuses_nothing() -> None:
    cut = "replica: log truncated partition=__consumer_offsets-1 from=2 to=1"
    assert stall("java-4.4", 83, JOINS, (9, "member leaves", JOINS[2]),
                 (80, "member expired", "member=a"), elsewhere=((10, "", cut),)) == 73


if __name__ == "__main__":
    main(own_clusters=True)
