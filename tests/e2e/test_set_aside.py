#!/usr/bin/python3
"""Files that a broker never deletes by itself are shown, outlive their replica, and can be deleted.
"""
import json
from pathlib import Path
from typing import Any

from confluent_kafka.admin import NewTopic

from advice import follow
from cli_lib import FAILED, USAGE, at, craft, json_at
from lib import (NEVER, Cluster, admin, case, http_get, main, produce_all, read_all, scrape,
                 unique, wait_for)
from wire import Connection

ON_1 = "--broker", "1"
FIRST = f"{0:020}.log"


def topic_on_broker_1(cluster: Cluster, records: int) -> tuple[str, Path]:
    topic, client = unique("aside"), admin(cluster)
    unsynced = {"flush.messages": str(NEVER)}  # or the journal would repair the segment
    new = NewTopic(topic, 1, replica_assignment=[[1]], config=unsynced)
    client.create_topics([new])[topic].result(30)
    produce_all(cluster, topic, [{"value": b"%100d" % i} for i in range(records)],
                **{"batch.num.messages": 1})
    [directory] = Path(cluster.dir).resolve().glob(f"broker-1*/{topic}-0")
    return topic, directory


def listed(cluster: Cluster) -> list[tuple[str, Path, int]]:
    return sorted((row["kind"], Path(row["path"]), row["bytes"])
                  for row in json_at(cluster, "set-aside", "list"))


def findings(cluster: Cluster) -> list[Any]:
    out = cluster.craft("doctor", "-b", cluster.bootstrap, "--format", "json", timeout=60)[1]
    return [row for row in json.loads(out) if row["check"] == "set aside"]


def delete_all(cluster: Cluster) -> None:
    at(cluster, "set-aside", "delete", *ON_1, "--all")
    assert not listed(cluster) and not list(Path(cluster.dir).glob("broker-1*/**/*-stray"))


@case
def what_recovery_has_truncated_is_shown_read_and_deleted(cluster: Cluster) -> None:
    topic, directory = topic_on_broker_1(cluster, 400)
    cluster.kill("broker-1")
    with (directory / FIRST).open("r+b") as segment:
        segment.seek((directory / FIRST).stat().st_size // 10)
        segment.write(bytes(512))
    cluster.start("broker-1")
    assert len(read_all(cluster, topic)[0]) == 40
    [file] = directory.glob("*.truncated")
    size = file.stat().st_size
    for _ in "as it is saved", "after a restart":
        [finding] = wait_for(lambda: findings(cluster), 30, "the finding")
        assert finding["result"] == "doubtful" and f"{file}, with {size} " in finding["finding"]
        cluster.stop("broker-1")
        cluster.start("broker-1")
    cluster.wait_until_whole()
    assert listed(cluster) == [("truncated", file, size)]
    samples = scrape(cluster.node("broker-1"))
    assert samples.value("craft_log_set_aside_bytes", kind="truncated") == size
    assert samples.by("craft_log_set_aside_file_bytes", "path") == {str(file): size}
    assert str(file) in http_get(cluster.node("broker-2"), "/console/health")[1]
    dump = craft("log", "dump", str(file), status=FAILED)[0]  # it begins with the damage
    assert all(f'{i:100}"' in dump for i in range(44, 400)), dump[:1000]

    for other in directory / FIRST, directory, directory / ".." / directory.name / file.name:
        said = at(cluster, "set-aside", "delete", *ON_1, str(other), status=FAILED)[1]
        assert "lists no such file" in said and other.exists(), said
    at(cluster, "set-aside", "delete", "--broker", "2", str(file), status=FAILED)
    at(cluster, "set-aside", "delete", *ON_1, status=USAGE)
    assert "would be deleted" in at(cluster, "set-aside", "delete", *ON_1, "--all", "--dry-run")[0]
    assert file.exists()
    at(cluster, "set-aside", "delete", *ON_1, str(file))
    assert not file.exists() and not findings(cluster)
    assert len(read_all(cluster, topic)[0]) == 40


@case
def lost_records_outlive_their_replica_and_fail_the_verdict(cluster: Cluster) -> None:
    topic, directory = topic_on_broker_1(cluster, 3)
    records = (directory / FIRST).read_bytes()
    lost = f"{FIRST}.lost.truncated"

    def is_only_file_of_a_stray(count: int) -> bool:
        files = [path for _, path, _ in listed(cluster)]
        return len(files) == count and all(
            path.parent.name.endswith("-stray") and list(path.parent.iterdir()) == [path]
            for path in files)

    (directory / lost).write_bytes(records)
    [other] = {path.parent for path in Path(cluster.dir).resolve().glob(
        "broker-1*/meta.properties")} - {directory.parent}
    with Connection("127.0.0.1", cluster.port("broker-1")) as connection:
        connection.call("AlterReplicaLogDirs", 2, Dirs=[
            {"Path": str(other), "Topics": [{"Name": topic, "Partitions": [0]}]}])
    wait_for(lambda: findings(cluster), 30, "the finding after a move to the other disk")
    wait_for(lambda: is_only_file_of_a_stray(1), 30, "the rest of the old log to go")
    (other / directory.name / lost).write_bytes(records)
    with Connection("127.0.0.1", cluster.port("broker-1")) as connection:
        connection.call("AlterPartitionReassignments", 0, TimeoutMs=30000, Topics=[
            {"Name": topic, "Partitions": [{"PartitionIndex": 0, "Replicas": [2]}]}])
    wait_for(lambda: is_only_file_of_a_stray(2), 30, "the reassignment")

    [finding] = findings(cluster)
    assert finding["result"] == "FAILED", finding
    said = at(cluster, "set-aside", "delete", *ON_1, "--all", status=FAILED)[1]
    assert "accept-loss first" in said, said
    follow(cluster.bootstrap, "records_lost", lambda: len(read_all(cluster, topic)[0]) == 3)
    assert [row["result"] for row in findings(cluster)] == ["doubtful"]
    assert [path.read_bytes() for _, path, _ in listed(cluster)] == [records] * 2
    follow(cluster.bootstrap, "set_aside", lambda: bool(listed(cluster)), loses=True)
    assert not list(Path(cluster.dir).glob("broker-1*/**/*-stray"))


@case
def a_deleted_topic_takes_its_files_along(cluster: Cluster) -> None:
    topic, directory = topic_on_broker_1(cluster, 1)
    (directory / f"{FIRST}.truncated").write_bytes(b"old")
    assert listed(cluster)
    at(cluster, "topic", "delete", topic)
    wait_for(lambda: not directory.exists(), 30, "the deletion")
    assert not listed(cluster)


@case
def strays_and_damaged_snapshots_are_shown_and_deleted(cluster: Cluster) -> None:
    topic, directory = topic_on_broker_1(cluster, 3)
    cluster.stop("broker-1")
    at(cluster, "topic", "delete", topic)
    size = sum(path.stat().st_size for path in directory.iterdir())
    first = Path(cluster.dir, "broker-1").resolve()
    of_zookeeper = first / "__craft_strays-0" / f"old-0.{'0' * 32}-stray"
    of_zookeeper.mkdir(parents=True)
    (of_zookeeper / FIRST).write_bytes(b"12345")
    snapshot = first / "__cluster_metadata-0" / f"{1:020}-{1:010}.checkpoint.corrupt"
    snapshot.write_bytes(b"123")
    cluster.start("broker-1")
    cluster.wait_until_whole()
    wait_for(lambda: len(findings(cluster)) == 2, 30, "a finding for each kind")
    [stray] = directory.parent.glob(f"{topic}-0.*-stray")
    assert listed(cluster) == sorted(
        [("stray", stray, size), ("stray", of_zookeeper, 5), ("snapshot", snapshot, 3)])
    delete_all(cluster)


@case
def a_stray_is_deleted_only_if_it_has_no_records(cluster: Cluster) -> None:
    cluster.stop("broker-1")
    first = Path(cluster.dir, "broker-1").resolve()
    files = {"empty": {FIRST: b"", "partition.metadata": b"version: 0"},
             "later": {FIRST: b"", f"{7:020}.log": b"1"},
             "swap": {FIRST: b"", FIRST + ".swap": b"12"},
             "aside": {FIRST: b"", FIRST + ".truncated": b"123"}}
    strays = {name: first / f"{name}-0.{'0' * 32}-stray" for name in files}
    for name, stray in strays.items():
        stray.mkdir()
        for file, content in files[name].items():
            (stray / file).write_bytes(content)
    cluster.start("broker-1")
    cluster.wait_until_whole()
    assert listed(cluster) == sorted(
        [("stray", strays["later"], 1), ("stray", strays["swap"], 2), ("stray", strays["aside"], 0),
         ("truncated", strays["aside"] / (FIRST + ".truncated"), 3)])
    assert not strays["empty"].exists()
    delete_all(cluster)


main(needs_nodes=True, controllers=1, brokers=2, log_dirs=2,
     overrides=["craft.http.listener=127.0.0.1:0"])
