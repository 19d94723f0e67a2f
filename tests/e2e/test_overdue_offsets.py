#!/usr/bin/python3
"""Offsets that Apache Kafka would expire stay while they are within their log, and have no lag.

OffsetCommit version 1 carries the time of the commit, so no test waits for a week."""
import json
import os
import time

from confluent_kafka import Consumer

from cli_lib import at, json_at
from lib import (IS_FULL, Cluster, case, http_get, main, new_topic, produce_all, scrape, unique,
                 wait_for)
from probes import errors
from streams_session import coordinator

AUTHORIZER = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
RECORDS = 30
DAY_MS = 86400000
SETTINGS = ["craft.http.listener=127.0.0.1:0", "offsets.topic.replication.factor=1",
            "offsets.retention.check.interval.ms=300", "group.initial.rebalance.delay.ms=0"]


def started(name: str, *settings: str, brokers: int = 1,
            partitions: int = 1) -> tuple[Cluster, str]:
    """With a topic of old records, which the last broker leads."""
    cluster = Cluster(name, controllers=1, brokers=brokers, overrides=[
        *SETTINGS, f"offsets.topic.num.partitions={partitions}", *settings])
    cluster.start()
    at(cluster, "topic", "create", "t", "--assignment", str(brokers))
    produce_all(cluster, "t", [{"value": b"x", "timestamp": 1000}] * RECORDS)
    return cluster, "t"


def body(group: str, topic: str, offset: int, days_ago: int) -> dict[str, object]:
    return {"GroupId": group, "Topics": [{"Name": topic, "Partitions": [{
        "CommittedOffset": offset,
        "CommitTimestamp": int(time.time() * 1000) - days_ago * DAY_MS}]}]}


def commit(cluster: Cluster, group: str, topic: str, offset: int, days_ago: int) -> None:
    with coordinator(cluster.bootstrap, group) as broker:
        assert not errors(broker.call("OffsetCommit", 1, **body(group, topic, offset, days_ago)))


def groups(cluster: Cluster) -> set[str]:
    return {row["groupId"] for row in json_at(cluster, "group", "list")}


def await_check(cluster: Cluster) -> None:
    """An offset that is older than a year goes at the next one."""
    ancient = unique("ancient")
    commit(cluster, ancient, "t", 0, 366)
    wait_for(lambda: ancient not in groups(cluster), 30, "an expiry check")


def with_lag(cluster: Cluster) -> set[tuple[str, str]]:
    """Groups and topics that any broker has metrics of."""
    return {(labels["consumergroup"], labels["topic"]) for name in cluster.brokers for labels, _ in
            scrape(cluster.node(name)).get("kafka_consumergroup_current_offset", [])}


@case
def an_offset_stays_while_it_is_within_its_log() -> None:
    cluster, topic = started("within", brokers=2)
    at(cluster, "topic", "create", "__consumer_offsets", "--assignment", "1")
    for group, offset in {"start": 10, "end": RECORDS, "passed": 9, "ahead": RECORDS + 1}.items():
        commit(cluster, group, topic, offset, 364)
    commit(cluster, "recent", topic, 0, 6)
    wait_for(lambda: "ahead" not in groups(cluster), 30, "the offset beyond the end to go")
    assert groups(cluster) == {"start", "end", "passed", "recent"}
    at(cluster, "records", "delete", topic, "--before-offset", "10")
    wait_for(lambda: groups(cluster) == {"start", "end", "recent"}, 30, "the passed offset to go")
    # Nothing is known of a log without a leader.
    cluster.stop("broker-2")
    cluster.stop("broker-1")
    cluster.start("broker-1")
    with coordinator(cluster.address("broker-1"), "start") as broker:
        for group, offset, days_ago in ("unknown", 0, 8), ("ancient", 0, 366):
            assert not errors(
                broker.call("OffsetCommit", 1, **body(group, topic, offset, days_ago)))
        wait_for(lambda: {row["GroupId"] for row in broker.call("ListGroups", 4)["Groups"]} ==
                 {"start", "end", "recent", "unknown"}, 30, "an expiry check")
    cluster.start("broker-2")
    wait_for(lambda: "unknown" not in groups(cluster), 30, "the log start to be known")
    at(cluster, "feature", "downgrade", "craft.defaults.version=0")
    cluster.settle()
    wait_for(lambda: groups(cluster) == {"recent"}, 30, "the rule of Apache Kafka")


@case
def a_leader_that_has_lost_its_high_watermark_expires_no_offset() -> None:
    """The authorizer refuses the broker's query to itself, so it looks at its own log."""
    cluster, _ = started("lost", "allow.everyone.if.no.acl.found=true",
                         f"authorizer.class.name={AUTHORIZER}",
                         "craft.unclean.recovery.wait.ms=0", brokers=2)
    at(cluster, "topic", "create", "__consumer_offsets", "--assignment", "1")
    at(cluster, "topic", "create", "own", "--assignment", "1:2")
    at(cluster, "topic", "create", "empty", "--assignment", "1")
    produce_all(cluster, "own", [{"value": b"x"}] * RECORDS)
    commit(cluster, "end", "own", RECORDS, 8)
    cluster.stop("broker-2")
    at(cluster, "config", "set", "topic", "own", "min.insync.replicas=2")
    at(cluster, "acl", "add", "deny", "User:ANONYMOUS", "describe", "topic", "own")
    cluster.stop("broker-1")
    os.unlink(f"{cluster.node('broker-1').path}/replication-offset-checkpoint")
    cluster.start("broker-1")
    cluster.node("broker-1").wait_for_line("request=ListOffsets")
    with coordinator(cluster.address("broker-1"), "end") as broker:
        def listed() -> set[str]:
            return {row["GroupId"] for row in broker.call("ListGroups", 4)["Groups"]}
        for ahead in "first", "second":
            assert not errors(broker.call("OffsetCommit", 1, **body(ahead, "empty", 1, 8)))
            wait_for(lambda: ahead not in listed(), 30, "a check that knows the ends")
        assert listed() == {"end"}


@case
def a_retention_that_is_set_means_what_it_means_in_kafka() -> None:
    cluster, topic = started("set", "offsets.retention.minutes=10080")
    commit(cluster, "away", topic, 0, 8)
    commit(cluster, "recent", topic, 0, 6)
    wait_for(lambda: groups(cluster) == {"recent"}, 30, "the expiry")


@case
def an_overdue_offset_has_no_lag_until_its_group_returns() -> None:
    def assert_no_lag() -> None:
        assert with_lag(cluster) == {("mixed", other)}
        found = [row for row in json_at(cluster, "doctor") if row["check"] == "group"]
        assert [(row["target"], row["finding"]) for row in found] == [("mixed", "0 records behind")]
        for name in cluster.brokers:  # each shows the other's groups too
            wait_for(lambda: [(row["id"], [offset[0] for offset in row["offsets"]]) for row in
                              json.loads(http_get(cluster.node(name), "/console/groups")[1])
                              ["groups"]]
                     == [("mixed", [other])], 30, f"the console of {name}")

    cluster, topic = started("lag", brokers=2)
    other = new_topic(cluster, "other", replicas=1)
    commit(cluster, "away", topic, 5, 8)
    commit(cluster, "mixed", topic, 5, 8)
    commit(cluster, "mixed", other, 0, 0)
    with coordinator(cluster.bootstrap, "asked") as broker:  # for a retention of its own
        assert not errors(broker.call(
            "OffsetCommit", 2, GroupId="asked", RetentionTimeMs=1,
            Topics=[{"Name": topic, "Partitions": [{"CommittedOffset": 5}]}]))
    await_check(cluster)
    assert groups(cluster) == {"away", "mixed"}
    assert_no_lag()
    # A new coordinator does not wait for its first check.
    cluster.stop()
    cluster.start(overrides=["offsets.retention.check.interval.ms=3600000"])
    coordinator(cluster.bootstrap, "away").socket.close()
    assert_no_lag()
    consumer = Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": "away",
                         "enable.auto.commit": False})
    consumer.subscribe([topic])
    assert [m.offset() for m in consumer.consume(RECORDS - 5, 60)] == list(range(5, RECORDS))
    assert ("away", topic) in with_lag(cluster)
    consumer.close()


@case
def many_overdue_groups_are_checked_in_steps() -> None:
    count = 100000 if IS_FULL else 2000
    cluster, topic = started("many", partitions=3)
    node = cluster.node("broker-1")
    for group in "abc":  # one for each partition
        commit(cluster, group, topic, 0, 8)
    with cluster.connect(cluster.port("broker-1")) as broker:
        for first in range(3, count, 500):
            for number in broker.send_together("OffsetCommit", 1, [
                    body(f"group-{n}", topic, 0, 8)
                    for n in range(first, min(first + 500, count))]):
                assert not errors(broker.answer("OffsetCommit", 1, number))

    def kept() -> float | None:
        return scrape(node).value("kafka_coordinator_group_groupmetadatamanager_numgroups")

    wait_for(lambda: not with_lag(cluster), 60, "all to be overdue")
    assert kept() == count
    assert not [row for row in json_at(cluster, "doctor") if row["check"] == "group"]
    at(cluster, "records", "delete", topic, "--before-offset", "1")
    wait_for(lambda: kept() == 0, 120, "all to expire")
    # CPU time, which a busy machine does not stretch.
    stalls = scrape(node).by("craft_loop_stall_cpu_seconds_max", "cause")
    assert not IS_FULL or max(stalls.values(), default=0) < 0.05, stalls


main(own_clusters=True)
