#!/usr/bin/python3
"""jepsen/run --survey on real clusters: which schedules lose records under which settings, and that
each advice removes its loss. Needs root.

    tests/jepsen_survey.py [WORD…]     cases with these words; those with "java" need Java and Maven

With CRAFT_SIZE=small brokers are missed sooner, and only the schedules that must lose are run.
"""
import glob
import json
import os
import subprocess
import sys
import tempfile
from collections.abc import Iterable
from typing import Any
from unittest.mock import patch

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path += [os.path.join(ROOT, "jepsen"), os.path.join(ROOT, "tests/e2e")]
import isolate
import main as command_line
from causes import ELR, OFFSETS_FACTOR, UNCLEAN
from drivers.driver import CRAFT
from lib import DIR, Skip, case, main
from size import IS_SMALL
from trial import Trial, wait_until_well

QUICK = "--set broker.session.timeout.ms=3000 --set broker.heartbeat.interval.ms=500".split()
SYNC, TWO_IN_SYNC = "log.flush.interval.messages=1", "min.insync.replicas=2"
THREE_REPLICAS = "default.replication.factor=3"
Row = dict[str, Any]  # of survey.json


def survey(words: list[str], names: Iterable[str]) -> tuple[int, dict[str, Row]]:
    if reason := isolate.why_not():
        raise Skip(reason)
    out = tempfile.mkdtemp(prefix="survey-", dir=DIR)
    status = subprocess.run([f"{ROOT}/jepsen/run", "--out", out, *QUICK * IS_SMALL, *words,
                             "--survey", ",".join(names)]).returncode
    path, = glob.glob(f"{out}/*/survey.json")
    with open(path, encoding="utf-8") as file:
        return status, {row["name"]: row for row in json.load(file)}


def loses_nothing(words: list[str], names: Iterable[str]) -> None:
    status, rows = survey(words, names)
    assert status == 0, rows
    for row in rows.values():
        summary, = row["summaries"]
        assert summary["written"] and summary["lost"] == summary["aborted_read"] == 0, row
        assert summary["skipped"] == (None if row["has_transactions"] else 0), row


def expect(options: str, losing: dict[str, set[str]], safe: str = "") -> None:
    """losing: by schedule, the advice that it must give. The advice is then applied."""
    words = options.split()
    status, rows = survey(words, losing)
    for name, row in rows.items():
        summary, = row["summaries"]
        assert status == 1 and summary["lost"] and not summary["unexplained"], row
        assert {pair for _, pair in summary["advice"]} == losing[name], row
        loses_nothing(words + [word for pair in summary["advice"] for word in pair], [name])
    if safe and not IS_SMALL:
        loses_nothing(words, safe.split())


@case
def craft_with_its_defaults_loses_and_skips_nothing() -> None:
    loses_nothing([], ["all"])


@case
def craft_with_weak_acks() -> None:
    """Any other change of leader may lose records too, but seldom does."""
    expect("--producer acks=1", {"isolate": {"acks=all"}})


@case
def craft_with_a_minimum_of_one() -> None:
    expect("--set min.insync.replicas=1", {"last-disk": {TWO_IN_SYNC}},
           "kill isolate disk power quorum")


@case
def craft_with_unclean_elections() -> None:
    expect(f"--set {UNCLEAN}=true", {"late": {f"{UNCLEAN}=false"}})


@case
def craft_with_one_replica_of_the_offsets() -> None:
    """Each broker has some of its partitions, so a group's may be spared."""
    _, rows = survey(["--set", f"{OFFSETS_FACTOR}=1"], ["last-disk"])
    summary, = rows["last-disk"]["summaries"]
    assert ("wrong-resume" in str(rows)) == (["--set", f"{OFFSETS_FACTOR}=3"] in summary["advice"])


@case
def craft_without_syncs() -> None:
    expect("--unsynced", {"power": {SYNC}}, "kill isolate disk last-disk quorum")


@case
def craft_with_an_unsynced_topic() -> None:
    expect("--topic flush.messages=1000000", {"power": {SYNC, "flush.messages=1"}})


@case
def craft_with_one_replica() -> None:
    expect("--set default.replication.factor=1",
           dict.fromkeys(("disk", "last-disk"), {THREE_REPLICAS, TWO_IN_SYNC}), "power")


@case
def java_clients_with_weak_acks() -> None:
    for setting, said in ("ack=1", "no setting of a producer"), ("linger.ms=soon", "linger.ms"):
        run = subprocess.run([f"{ROOT}/jepsen/run", "--with", "java", "--producer", setting],
                             capture_output=True, text=True)
        assert run.returncode == 2 and said in run.stderr and not run.stdout, run
    expect("--with java --clients 1 --producer acks=1 --consumer max.poll.records=50",
           {"isolate": {"acks=all"}})


@case
def java_kafka_with_its_defaults() -> None:
    expect("--driver kafka", {"disk": {THREE_REPLICAS, TWO_IN_SYNC}})


@case
def java_kafka_with_three_replicas() -> None:
    expect(f"--driver kafka --set {THREE_REPLICAS} --set {TWO_IN_SYNC}", {"power": {SYNC}})


@case
def java_kafka_without_eligible_replicas() -> None:
    expect(f"--driver kafka --set {THREE_REPLICAS} --set {TWO_IN_SYNC} --feature {ELR}=0",
           {"last-disk": {f"{ELR}=1"}})


@case
def java_kafka_is_copied_by_like() -> None:
    def world() -> int:
        words = "--driver kafka --controllers 1 --brokers 1 --nemesis= --disk-mb 300".split()
        with patch.object(sys, "argv", ["run", *words]):
            trial = Trial(command_line.options(command_line.parse()[0], DIR))
        trial.start_members()
        assert wait_until_well(trial.driver, trial.driver.start_deadline_s) is None
        os.environ["HOME"] = os.environ["XDG_CONFIG_HOME"] = tempfile.mkdtemp(dir=DIR)
        isolate.must(CRAFT, "profile", "add", "theirs", "-b", trial.driver.bootstrap)
        trial.driver.tell("topic", "create", "orders", "--config", "flush.messages=7",
                          "--profile", "theirs")
        _, rows = survey(["--like", "theirs", "--like-topic", "orders"], ["power"])
        summary, = rows["power"]["summaries"]
        assert summary["cluster"].startswith("craft"), summary
        assert summary["setup"].startswith("replication factor 1, min.insync.replicas=1, unsynced")
        return 0
    if reason := isolate.why_not():
        raise Skip(reason)
    command_line.load("kafka").prepare()
    assert isolate.run(world) == 0


if __name__ == "__main__":
    main(own_clusters=True)
