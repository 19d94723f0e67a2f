#!/usr/bin/python3
"""A cluster with log.flush.interval.messages=1: the journal after a crash, a clean stop, `craft log
replay` and a downgrade. test_full_disk.py cuts the power of a real file system."""
import glob
import json
import os
import re
import shutil
import subprocess
from typing import Any

from confluent_kafka import Consumer, TopicPartition

from lib import (BIN, Cluster, admin, case, committed_offsets, create_topic, main,
                 produce_all, read_all, wait_for)
from released.builds import bin_of
from released.cases import case_with_last_release
from txn import producer_of, read_to_end, write

BLOCK = 4096
PARTITIONS = 6


def log_dir(cluster: Cluster, node: str) -> str:
    return os.path.join(cluster.dir, node)


def has_journal(cluster: Cluster, node: str) -> bool:
    with open(log_dir(cluster, node) + "/meta.properties") as meta:
        is_marked = "journal" in meta.read()
    return is_marked and os.path.exists(log_dir(cluster, node) + "/.journal")


def segment_sizes(cluster: Cluster) -> dict[str, int]:
    return {path: os.path.getsize(path) for path in glob.glob(cluster.dir + "/broker-*/*/*.log")
            if "__cluster_metadata" not in path}


def produce_round(cluster: Cluster, topic: str, value: str) -> None:
    produce_all(cluster, topic, [{"value": value, "partition": p} for p in range(PARTITIONS)])


def values_of(cluster: Cluster, topic: str) -> list[list[str]]:
    return [[m.value().decode() for m in found] for found in read_all(cluster, topic).values()]


def journaled_topic(cluster: Cluster, name: str) -> str:
    """Its first records are in the segments for good, and all brokers have a journal."""
    create_topic(cluster, name, PARTITIONS)
    produce_round(cluster, name, "first")
    wait_for(lambda: all(has_journal(cluster, node) for node in cluster.brokers), 30, "journals")
    produce_round(cluster, name, "second")
    return name


def restarted_with_topic(cluster: Cluster, name: str) -> str:
    """The journals are new, so no checkpoint by age retires their entries soon."""
    cluster.stop()
    cluster.start()
    cluster.wait_until_whole()
    return journaled_topic(cluster, name)


def kill_and_truncate(cluster: Cluster, sizes: dict[str, int]) -> None:
    """What a power cut does to segments that were not synced since they had those sizes."""
    cluster.kill()
    shortened = [path for path, size in sizes.items() if os.path.getsize(path) > size]
    assert shortened
    for path in shortened:
        os.truncate(path, sizes[path])


@case
def records_offsets_and_transactions_come_back_from_the_journal(cluster: Cluster) -> None:
    topic = journaled_topic(cluster, "replayed")
    create_topic(cluster, "transacted")
    producer = producer_of(cluster, "writer")
    consumer = Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": "readers"})

    def commit(offset: int) -> Any:
        return consumer.commit(offsets=[TopicPartition(topic, 0, offset)], asynchronous=False)
    write(producer, "transacted", ["early"])
    wait_for(lambda: commit(1), 30, "a commit")
    sizes = segment_sizes(cluster)

    produce_round(cluster, topic, "third")
    write(producer, "transacted", ["aborted"], commit=False)
    write(producer, "transacted", ["committed"])
    commit(3)
    grown = {re.sub(r"-\d+$", "", path.split("/")[-2])
             for path, size in sizes.items() if os.path.getsize(path) > size}
    assert grown == {topic, "transacted", "__consumer_offsets", "__transaction_state"}, grown
    kill_and_truncate(cluster, sizes)
    cluster.start()
    cluster.wait_until_whole()

    assert all("journal: replayed" in cluster.log_text(node) for node in cluster.brokers)
    assert values_of(cluster, topic) == [["first", "second", "third"]] * PARTITIONS
    assert committed_offsets(consumer, topic) == [3]
    wait_for(lambda: read_to_end(cluster, "transacted") == ["early", "committed"], 60, "the end")
    consumer.close()


@case
def a_topic_that_is_created_again_gets_no_old_records(cluster: Cluster) -> None:
    topic = journaled_topic(cluster, "again")
    produce_round(cluster, topic, "third")
    client = admin(cluster)
    client.delete_topics([topic], operation_timeout=20)[topic].result(30)
    cluster.settle()
    create_topic(cluster, topic, PARTITIONS)
    produce_round(cluster, topic, "other")
    cluster.kill()
    cluster.start()
    cluster.wait_until_whole()
    assert values_of(cluster, topic) == [["other"]] * PARTITIONS


@case
def a_replay_is_followed_by_a_new_journal_before_any_write(cluster: Cluster) -> None:
    restarted_with_topic(cluster, "renewed")
    cluster.kill("broker-1")
    before = len(cluster.log_text("broker-1"))
    cluster.start("broker-1")
    wait_for(lambda: re.search(r"(?s)journal: replayed.*journal: created",
                               cluster.log_text("broker-1")[before:]), 30, "a new journal")
    cluster.wait_until_whole()


@case
def a_clean_stop_or_the_command_leaves_no_journal(cluster: Cluster) -> None:
    topic = restarted_with_topic(cluster, "command")
    sizes = segment_sizes(cluster)
    produce_round(cluster, topic, "third")
    whole = segment_sizes(cluster)
    dirs = [log_dir(cluster, node) for node in cluster.brokers]
    status, _, err = cluster.craft("log", "replay", dirs[0])
    assert status == 1 and "process id" in err, err
    kill_and_truncate(cluster, sizes)

    for result in "replayed", "none":
        rows = cluster.craft_json("log", "replay", *dirs)
        assert [row["journal"] for row in rows] == [result] * len(dirs), rows
        assert segment_sizes(cluster) == whole
    cluster.start()
    cluster.wait_until_whole()
    assert values_of(cluster, topic) == [["first", "second", "third"]] * PARTITIONS

    journaled_topic(cluster, "stopped")
    cluster.stop()
    for path in dirs:
        with open(path + "/meta.properties") as meta:
            assert "journal" not in meta.read()
        assert ".journal" not in os.listdir(path) and ".kafka_cleanshutdown" in os.listdir(path)


@case
def a_dump_says_that_the_journal_may_have_more(cluster: Cluster) -> None:
    topic = restarted_with_topic(cluster, "dump")
    cluster.kill("broker-1")
    path = log_dir(cluster, "broker-1")
    segment = f"{path}/{topic}-0/{0:020}.log"

    def dump(*paths: str) -> tuple[int, str, str]:
        run = subprocess.run([BIN + "/craft", "log", "dump", "--format", "json", *paths],
                             capture_output=True, text=True)
        return run.returncode, run.stdout, run.stderr
    advice = f"craft log replay {os.path.realpath(path)}"
    os.truncate(segment, os.path.getsize(segment) - 3)  # as after a deferred write
    status, out, err = dump(os.path.dirname(segment))
    assert status == 0 and "first" in out and "second" not in out and err.count(advice) == 1, err
    meta = json.loads(dump(path + "/meta.properties")[1])
    assert (meta["version"], meta["journal"]) == ("1", "in use"), meta
    assert advice not in dump(path + "/__cluster_metadata-0")[2]

    later = shutil.copy(segment, f"{path}/{topic}-0/{9:020}.log")
    status, _, err = dump(segment)
    assert status == 1 and "ends inside of a batch" in err and advice in err, err
    os.remove(later)

    cluster.craft_json("log", "replay", path)
    status, out, err = dump(segment)
    assert (status, err) == (0, "") and "second" in out, err
    cluster.start("broker-1")
    cluster.wait_until_whole()


@case
def a_missing_partition_keeps_the_journal(cluster: Cluster) -> None:
    topic = restarted_with_topic(cluster, "missing")
    cluster.kill("broker-1")
    path = log_dir(cluster, "broker-1")
    dump = subprocess.run([BIN + "/craft", "log", "dump", "--format", "json", path + "/.journal"],
                          capture_output=True, text=True, check=True)
    entries = [json.loads(line) for line in dump.stdout.splitlines()]
    assert [e["lastOffset"] for e in entries if e["partition"] == topic + "-0"] == [1], entries
    shutil.rmtree(f"{path}/{topic}-0")
    for options, expected in ("", 1), ("--skip-damage", 0):
        assert has_journal(cluster, "broker-1")
        status, _, err = cluster.craft("log", "replay", *options.split(), path)
        assert status == expected and f"{topic}-0, which is missing" in err, err


@case
def damage_takes_the_directory_offline(cluster: Cluster) -> None:
    topic = restarted_with_topic(cluster, "damaged")
    for value in "third", "fourth":
        produce_round(cluster, topic, value)
    cluster.kill("broker-1")
    path = log_dir(cluster, "broker-1")
    with open(path + "/.journal", "r+b") as journal:
        for half in BLOCK, (os.path.getsize(journal.name) + BLOCK) // 2:
            journal.seek(half)
            journal.write(b"damage")
    log = cluster.node("broker-1").refuses()
    assert re.search(r"log directory has failed .*\.journal is damaged at byte", log), log
    assert cluster.craft("log", "replay", path)[0] == 1
    assert cluster.craft_json("log", "replay", "--skip-damage", path)[0]["journal"] == "damaged"
    cluster.start("broker-1")
    cluster.wait_until_whole()
    assert all(values[-2:] == ["third", "fourth"] for values in values_of(cluster, topic))


@case_with_last_release
def a_journal_of_today_is_replayed_by(cluster: Cluster, commit: str) -> None:
    journaled_topic(cluster, "downgraded")
    cluster.kill("broker-1")
    assert has_journal(cluster, "broker-1")
    subprocess.run([bin_of(commit) + "/craft", "log", "replay", log_dir(cluster, "broker-1")],
                   check=True)
    assert not has_journal(cluster, "broker-1")
    cluster.start("broker-1")
    cluster.wait_until_whole()


main(needs_nodes=True, controllers=1,
     overrides=["log.flush.interval.messages=1", "craft.journal.bytes=8388608",
                "offsets.topic.num.partitions=2", "transaction.state.log.num.partitions=2"])
