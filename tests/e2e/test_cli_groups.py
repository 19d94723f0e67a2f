#!/usr/bin/python3
"""craft group: offsets moved in every way, members, groups removed."""
import csv
import os
import subprocess
import time
from pathlib import Path

from confluent_kafka import Consumer, TopicPartition

from cli_lib import FAILED, USAGE, at, craft, json_at, rows, topic_of
from lib import BIN, DIR, Cluster, case, main, new_topic, produce_all, unique, wait_for

FIRST_MS = 1700000000000  # 2023-11-14T22:13:20Z


def orders(cluster):
    """Two partitions with ten records each, a millisecond apart."""
    topic = new_topic(cluster, "orders", 2)
    produce_all(cluster, topic, [{"value": "x", "partition": p, "timestamp": FIRST_MS + n}
                                 for p in (0, 1) for n in range(10)])
    return topic


def commit(cluster, group, topic, offsets):
    consumer = Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": group})
    consumer.commit(offsets=[TopicPartition(topic, p, o) for p, o in offsets.items()],
                    asynchronous=False)
    consumer.close()


def planned(cluster, group, *words):
    found = json_at(cluster, "group", "reset-offsets", group, *words, "--dry-run")
    return {row["partition"]: row["newOffset"] for row in found}


def offsets_of(cluster, group):
    return {row["partition"]: row["offset"]
            for row in json_at(cluster, "group", "describe", group)["offsets"]
            if row["offset"] is not None}


@case
def resets_that_make_no_sense(cluster):
    server = ["--bootstrap-server", cluster.bootstrap]
    scope = ["--topic", "t"]
    for words, said in [
            (["--to-earliest", *scope], "--dry-run"),
            (["--to-earliest", *scope, "--dry-run", "--execute"], "--execute"),
            ([*scope, "--dry-run"], "--to-earliest"),
            (["--to-earliest", "--to-latest", *scope, "--dry-run"], "give one of"),
            (["--to-earliest", "--dry-run"], "--all-topics"),
            (["--to-earliest", *scope, "--all-topics", "--dry-run"], "--all-topics"),
            (["--to-datetime", "now", *scope, "--dry-run"], "--to-datetime"),
            (["--by-duration", "an hour", *scope, "--dry-run"], "PT2H30M"),
            (["--to-offset", "-1", *scope, "--dry-run"], "--to-offset"),
            (["--to-latest", "--topic", "t:x", "--dry-run"], "Invalid partition 'x'"),
            (["--from-file", "/nowhere", "--dry-run"], "/nowhere"),
            (["--from-file", "/dev/null", *scope, "--dry-run"], "--from-file")]:
        out, err = craft("group", "reset-offsets", "g", *server, *words, status=USAGE)
        assert said in err and not out, f"{words}: {err}"


@case
def offsets_are_reset_in_every_way(cluster):
    topic = orders(cluster)
    group = unique("shop")
    commit(cluster, group, topic, {0: 4, 1: 9})
    here = ["--topic", topic]
    assert planned(cluster, group, "--to-earliest", *here) == {0: 0, 1: 0}
    assert planned(cluster, group, "--to-latest", *here) == {0: 10, 1: 10}
    assert planned(cluster, group, "--to-current", "--all-topics") == {0: 4, 1: 9}
    assert planned(cluster, group, "--to-offset", "7", "--topic", f"{topic}:1") == {1: 7}
    assert planned(cluster, group, "--to-offset", "700", *here) == {0: 10, 1: 10}
    assert planned(cluster, group, "--shift-by", "-5", *here) == {0: 0, 1: 4}
    assert planned(cluster, group, "--shift-by", "3", *here) == {0: 7, 1: 10}
    assert planned(cluster, group, "--to-datetime", "2023-11-14T22:13:20.006Z", *here) == \
        {0: 6, 1: 6}
    assert planned(cluster, group, "--by-duration", "PT1H", *here) == {0: 10, 1: 10}
    assert planned(cluster, group, "--by-duration", "36500d", *here) == {0: 0, 1: 0}
    assert "2023-11-14T22:13:20.000Z" in at(cluster, "group", "reset-offsets", group, "--dry-run",
                                            "--to-datetime", "2023-11-14 23:13:20 +01:00", *here)[1]
    table = rows(at(cluster, "group", "reset-offsets", group, "--shift-by", "3", "--dry-run",
                    *here, "--format", "tsv")[0])
    assert [row["committed"] for row in table] == ["4", "9"], table
    assert [row["note"] for row in table] == ["", "the log ends here"], table
    assert offsets_of(cluster, group) == {0: 4, 1: 9}  # nothing has changed so far
    at(cluster, "group", "reset-offsets", group, "--to-offset", "2", *here, "--execute")
    assert offsets_of(cluster, group) == {0: 2, 1: 2}


@case
def offsets_go_through_a_file(cluster):
    topic = orders(cluster)
    first, second = unique("first"), unique("second")
    commit(cluster, first, topic, {0: 3, 1: 5})
    commit(cluster, second, topic, {0: 6})
    path = os.path.join(DIR, unique("offsets") + ".csv")
    text = at(cluster, "group", "reset-offsets", first, second, "--to-current", "--all-topics",
              "--export", "--dry-run")[0]
    assert list(csv.reader(text.splitlines())) == [
        [first, topic, "0", "3"], [first, topic, "1", "5"], [second, topic, "0", "6"]], text
    with open(path, "w") as file:
        file.write(text)
    at(cluster, "group", "reset-offsets", first, second, "--to-earliest", "--all-topics",
       "--execute")
    assert offsets_of(cluster, first) == {0: 0, 1: 0}
    at(cluster, "group", "reset-offsets", first, second, "--from-file", path, "--execute")
    assert offsets_of(cluster, first) == {0: 3, 1: 5}
    assert offsets_of(cluster, second) == {0: 6}
    with open(path, "w") as file:
        file.write(f"{topic},0,1\n{topic},one,1\n")
    err = at(cluster, "group", "reset-offsets", first, "--from-file", path, "--dry-run",
             status=USAGE)[1]
    assert "line 2" in err and path in err, err
    for text in ["", "topic,partition,offset\n", f"{topic},0,12,345\n"]:
        with open(path, "w") as file:
            file.write(text)
        err = at(cluster, "group", "reset-offsets", first, "--from-file", path, "--execute",
                 status=USAGE)[1]
        assert "has no offsets" in err, err


@case
def a_group_in_use_is_left_alone(cluster):
    topic = orders(cluster)
    group = unique("busy")
    consumer = Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": group,
                         "client.id": "tester"})
    consumer.subscribe([topic])
    wait_for(lambda: consumer.poll(0.2) is None and consumer.assignment(), 30, "an assignment")
    err = at(cluster, "group", "reset-offsets", group, "--to-earliest", "--topic", topic,
             "--execute", status=FAILED)[1]
    assert group in err and "members" in err, err
    [member] = rows(at(cluster, "group", "describe", group, "--members", "--format", "tsv")[0])
    assert member["assignment"] == f"{topic}:0,1" and member["clientId"] == "tester", member
    assert "members" not in json_at(cluster, "group", "describe", group, "--offsets")
    consumer.close()


@case
def resets_of_what_is_not_there(cluster):
    topic = orders(cluster)
    group = unique("nobody")
    err = at(cluster, "group", "reset-offsets", group, "--to-latest", "--topic", unique("gone"),
             "--dry-run", status=FAILED)[1]
    assert "gone" in err, err
    err = at(cluster, "group", "reset-offsets", group, "--shift-by", "1", "--topic", topic,
             "--dry-run", status=FAILED)[1]
    assert "no current committed offset" in err, err
    err = at(cluster, "group", "reset-offsets", group, "--to-latest", "--topic", f"{topic}:7",
             "--dry-run", status=FAILED)[1]
    assert f"{topic}-7" in err, err
    # A group that does not exist begins where it is told.
    at(cluster, "group", "reset-offsets", group, "--to-offset", "5", "--topic", topic, "--execute")
    assert offsets_of(cluster, group) == {0: 5, 1: 5}


@case
def kafkas_tool_changes_only_what_it_is_asked_to(cluster: Cluster) -> None:
    topic, group, other = orders(cluster), unique("shop"), unique("other")
    for name in group, other:
        commit(cluster, name, topic, {0: 4})
    path = Path(DIR, group)
    path.write_text(f"{topic},0,-1\n")
    for line in (f"--reset-offsets --execute --topic {topic}:0 --shift-by +2",
                 f"--reset-offsets --execute --from-file {path}",
                 f"--delete-offsets --group {other} --topic {topic}", "--delete --dry-run"):
        subprocess.run([BIN + "/kafka-consumer-groups.sh", "--bootstrap-server", cluster.bootstrap,
                        "--group", group, *line.split()], capture_output=True, timeout=60)
        assert (offsets_of(cluster, group), offsets_of(cluster, other)) == ({0: 6}, {0: 4}), line


@case
def a_partition_without_a_leader_holds_nothing_up(cluster):
    """The others are shown (KAFKA-19435)."""
    topic = topic_of(cluster, "halves", "--assignment", "1,3")
    produce_all(cluster, topic, [{"value": "x", "partition": p} for p in (0, 1)])
    group = unique("half")
    commit(cluster, group, topic, {0: 0, 1: 0})
    cluster.stop("broker-3")
    cluster.settle()
    assert cluster.metadata(topic).partitions[1].leader == -1

    def kafka(*words):
        began = time.monotonic()
        run = subprocess.run([BIN + "/kafka-consumer-groups.sh", "--bootstrap-server",
                              cluster.address("broker-1"), "--group", group, *words],
                             capture_output=True, text=True, timeout=60)
        assert time.monotonic() - began < 10, "it waited for the time to be up"
        return run.stdout
    shown = [line.split()[2:6] for line in kafka("--describe").splitlines() if topic in line]
    assert sorted(shown) == [["0", "0", "1", "1"], ["1", "0", "-", "-"]], shown
    told = kafka("--reset-offsets", "--to-earliest", "--dry-run", "--topic", topic)  # KAFKA-19500
    assert f'The partitions "{topic}-1" have no leader' in told, told
    cluster.start("broker-3")
    cluster.wait_until_whole()


main()
