#!/usr/bin/python3
"""craft consume --queue, and craft group and craft doctor with share and streams groups."""
from __future__ import annotations

import json
import os
import select
import signal
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager

from confluent_kafka import Producer

from cli_lib import FAILED, OK, USAGE, at, json_at
from lib import (BIN, DIR, Cluster, case, create_topic, main, new_topic, produce_all, unique,
                 wait_for)
from streams_session import Member, coordinator

OLD_MS = 1700000000000


def queue_of(cluster: Cluster, partitions: int, records: int) -> tuple[str, str]:
    """A topic with the values 0, 1, … and a share group at its start."""
    topic, group = new_topic(cluster, "jobs", partitions), unique("workers")
    produce_all(cluster, topic, [{"value": str(n), "partition": n % partitions, "timestamp": OLD_MS}
                                 for n in range(records)])
    at(cluster, "group", "reset-offsets", group, "--queue", "--topic", topic, "--to-earliest",
       "--execute")
    return topic, group


def take(cluster: Cluster, topic: str, group: str, count: int, *words: str) -> list[str]:
    """"value/delivery count" of each record."""
    text: str = at(cluster, "consume", topic, "--queue", group, "-c", str(count), "-f", "%s/%d ",
                   *words)[0]
    return text.split()


def lag_of(cluster: Cluster, group: str) -> list[int]:
    return [row["lag"] for row in json_at(cluster, "group", "describe", group)["offsets"]]


def type_of(cluster: Cluster, group: str) -> str:
    return str({row["groupId"]: row["type"] for row in json_at(cluster, "group", "list")}[group])


@contextmanager
def worker(cluster: Cluster, topic: str, group: str,
           path: str) -> Iterator[subprocess.Popen[bytes]]:
    with open(path, "wb") as output:
        process = subprocess.Popen([f"{BIN}/craft", "consume", topic, "--queue", group, "--timeout",
                                    "60", "-b", cluster.bootstrap], stdout=output)
    try:
        yield process
    finally:
        process.kill()
        process.wait()


def values_in(*paths: str) -> list[int]:
    values: list[int] = []
    for path in paths:
        with open(path, encoding="utf-8") as file:
            values += map(int, file.read().split("\n")[:-1])
    return sorted(values)


@case
def options_that_a_share_group_cannot_have(cluster: Cluster) -> None:
    for words, said in [(["--ack", "reject"], "needs --queue"),
                        (["--queue", "q", "--ack", "maybe"], "accept, release or reject"),
                        (["--queue", "q", "--group", "g"], "not both"),
                        (["--queue", "q", "--until-end"], "not both"),
                        (["--queue", "q", "--read-committed"], "share.isolation.level"),
                        (["--queue", "q", "--from-beginning"], "reset-offsets q --queue")]:
        assert said in at(cluster, "consume", "t", *words, status=USAGE)[1]
    topic, plain = new_topic(cluster, "plain"), unique("plain")
    reset = ["group", "reset-offsets", plain, "--topic", topic, "--to-earliest", "--execute"]
    at(cluster, *reset)
    assert "share group" in at(cluster, *reset, "--queue", status=FAILED)[1]
    assert "share group" in at(cluster, "consume", topic, "--queue", plain, status=FAILED)[1]


@case
def a_limit_costs_the_other_records_no_delivery(cluster: Cluster) -> None:
    topic, group = queue_of(cluster, 3, 12)
    taken = take(cluster, topic, group, 1) + take(cluster, topic, group, 4)
    assert sum(lag_of(cluster, group)) == 7
    taken += take(cluster, topic, group, 7)
    assert sorted(taken) == sorted(f"{n}/1" for n in range(12))
    assert lag_of(cluster, group) == [0, 0, 0]


@case
def released_and_unwritten_records_come_again_and_rejected_ones_do_not(cluster: Cluster) -> None:
    topic, group = queue_of(cluster, 1, 3)
    assert take(cluster, topic, group, 1, "--ack", "release") == ["0/1"]
    assert take(cluster, topic, group, 1, "--ack", "reject") == ["0/2"]
    with worker(cluster, topic, group, "/dev/full") as full:
        assert full.wait(60) == FAILED
    lines = at(cluster, "consume", topic, "--queue", group, "-c", "2", "--format", "json")[0]
    records = [json.loads(line) for line in lines.splitlines()]
    assert [(r["value"], r["deliveryCount"]) for r in records] == [("1", 2), ("2", 2)]


@case
def an_expired_lock_is_reported_as_a_lost_acknowledgement(cluster: Cluster) -> None:
    topic, group = queue_of(cluster, 1, 0)
    at(cluster, "config", "set", "group", group, "share.record.lock.duration.ms=1000")
    produce_all(cluster, topic, [{"value": "x" * 500000}])  # more than a pipe holds
    consume = [f"{BIN}/craft", "consume", topic, "--queue", group, "-c", "1",
               "-b", cluster.bootstrap]
    with subprocess.Popen(consume, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as blocked:
        try:
            assert blocked.stdout and select.select([blocked.stdout], [], [], 60)[0]
            blocked.send_signal(signal.SIGSTOP)  # it renews its locks otherwise
            assert subprocess.run([*consume, "-f", "%d", "--ack", "release"], capture_output=True,
                                  timeout=90).stdout == b"2"
            blocked.send_signal(signal.SIGCONT)
            assert b"may be delivered again" in blocked.communicate(timeout=60)[1]
            assert blocked.returncode == FAILED
        finally:
            blocked.kill()


@case
def an_unprintable_record_is_released_or_rejected(cluster: Cluster) -> None:
    topic, group = queue_of(cluster, 1, 1)
    consume = [f"{BIN}/kafka-console-share-consumer", "--bootstrap-server", cluster.bootstrap,
               "--topic", topic, "--group", group, "--max-messages", "1", "--value-deserializer",
               "org.apache.kafka.common.serialization.LongDeserializer"]
    outcomes: list[tuple[list[str], int, int]] = [([], FAILED, 1),
                                                  (["--reject-message-on-error"], OK, 0)]
    for words, status, lag in outcomes:
        run = subprocess.run([*consume, *words], capture_output=True, text=True, timeout=60)
        assert (run.returncode, lag_of(cluster, group)) == (status, [lag]), run.stderr
        assert "SerializationException" in run.stderr


@case
def transaction_markers_do_not_stall_the_queue(cluster: Cluster) -> None:
    topic, group = queue_of(cluster, 1, 0)
    producer = Producer({"bootstrap.servers": cluster.bootstrap, "transactional.id": group})
    producer.init_transactions(60)
    for value in "ab":
        producer.begin_transaction()
        producer.produce(topic, value)
        producer.commit_transaction(60)
    path = os.path.join(DIR, group)
    with worker(cluster, topic, group, path):
        wait_for(lambda: json_at(cluster, "group", "describe", group)["offsets"][0]["offset"] == 4,
                 60, "the start offset to pass both markers")


@case
def the_group_commands_and_the_doctor_know_share_groups(cluster: Cluster) -> None:
    topic, group = queue_of(cluster, 2, 10)
    assert type_of(cluster, group) == "share"
    doctor = subprocess.run([f"{BIN}/craft", "doctor", "-b", cluster.bootstrap], text=True,
                            capture_output=True).stdout
    assert any(group in line and "10 records behind, some for over" in line
               for line in doctor.splitlines()), doctor
    paths = [os.path.join(DIR, f"{group}-{n}") for n in range(2)]
    reset = ["group", "reset-offsets", group, "--all-topics", "--shift-by", "-2", "--execute"]
    with worker(cluster, topic, group, paths[0]) as one, \
            worker(cluster, topic, group, paths[1]) as two:
        wait_for(lambda: lag_of(cluster, group) == [0, 0] and
                 len(json_at(cluster, "group", "describe", group)["members"]) == 2, 60, "no lag")
        assert at(cluster, "group", "describe", group)[0].startswith(f"share group {group},")
        assert "has members" in at(cluster, *reset, status=FAILED)[1]
        at(cluster, "group", "delete", group, status=FAILED)
        for process in one, two:
            process.terminate()
            assert process.wait(60) == 143
    assert values_in(*paths) == list(range(10))
    at(cluster, "group", "reset-offsets", group, "--all-topics", "--to-latest", "--execute")
    at(cluster, *reset)
    assert lag_of(cluster, group) == [2, 2]
    forget = ["group", "delete-offsets", group, "--topic"]
    assert "whole topics" in at(cluster, *forget, f"{topic}:0", status=USAGE)[1]
    assert json_at(cluster, *forget, topic) == [
        {"topic": topic, "partition": None, "status": "deleted"}]
    assert lag_of(cluster, group) == []
    at(cluster, "group", "delete", group)
    at(cluster, "group", "describe", group, status=FAILED)


@case
def the_group_commands_know_streams_groups(cluster: Cluster) -> None:
    app = unique("app")
    topic = create_topic(cluster, f"{app}-in", 2)
    produce_all(cluster, topic, [{"value": "x", "partition": 0}] * 3)
    member = Member(coordinator(cluster.bootstrap, app), app, "one")
    wait_for(lambda: member.beat()["ActiveTasks"], 60, "tasks")
    assert type_of(cluster, app) == "streams"
    assert json_at(cluster, "group", "describe", app, "--members")["members"][0]["assignment"] == \
        f"{topic}:0,1 {app}-words-repartition:0,1"
    reset = ["group", "reset-offsets", app, "--topic", topic, "--to-earliest", "--execute"]
    assert "has members" in at(cluster, *reset, status=FAILED)[1]
    member.beat(MemberEpoch=-1)
    at(cluster, *reset)
    assert (type_of(cluster, app), lag_of(cluster, app)) == ("streams", [3, 0])
    at(cluster, "group", "delete", app)


@case
def a_worker_gets_all_records_of_a_topic_that_is_created_again(cluster: Cluster) -> None:
    topic, group = queue_of(cluster, 1, 1)
    path = os.path.join(DIR, group)
    with worker(cluster, topic, group, path):
        wait_for(lambda: values_in(path) == [0], 60, "the first record")
        at(cluster, "topic", "delete", topic)
        cluster.settle()
        create_topic(cluster, topic, 1, 3)
        produce_all(cluster, topic, [{"value": str(n)} for n in range(1, 46)])
        wait_for(lambda: values_in(path) == list(range(46)), 60, "the new topic's records")


@case
def a_worker_goes_on_when_each_broker_is_killed(cluster: Cluster) -> None:
    topic, group = queue_of(cluster, 3, 0)
    path = os.path.join(DIR, group)
    with worker(cluster, topic, group, path) as process:
        for round_, broker in enumerate(cluster.brokers):
            cluster.kill(broker)
            produce_all(cluster, topic, [{"value": str(3 * round_ + p), "partition": p}
                                         for p in range(3)])
            wait_for(lambda: set(values_in(path)) == set(range(3 * round_ + 3)), 90, "the records")
            cluster.start(broker)
            cluster.wait_until_whole()
        assert process.poll() is None


main(needs_nodes=True, overrides=["share.coordinator.state.topic.num.partitions=3",
                                  "offsets.topic.num.partitions=3",
                                  "group.streams.initial.rebalance.delay.ms=0",
                                  "group.share.min.record.lock.duration.ms=1000"])
