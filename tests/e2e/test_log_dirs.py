#!/usr/bin/python3
"""Brokers with several log directories: placement, moves between them, and one that fails."""
import collections
import json
import os
import shutil
import subprocess
import threading
import time
from itertools import product

from confluent_kafka import Producer
from confluent_kafka.admin import NewTopic

from cli_lib import FAILED, at
from lib import (BIN, Cluster, Error, admin, case, create_topic, main, new_topic, produce_all,
                 read_all, unique, wait_for)
from raw import BROKER, Raw
from wire import Connection

DIRS = 3


def connect(cluster, node):
    return Connection("127.0.0.1", cluster.port(node))


def paths(cluster, node):
    return [os.path.join(cluster.dir, node)] + [os.path.join(cluster.dir, f"{node}.{i}")
                                                for i in range(2, DIRS + 1)]


def describe(cluster, node, topics=None, version=4):
    """{path: (error, {(topic, partition): entries})}"""
    with connect(cluster, node) as connection:
        answer = connection.call("DescribeLogDirs", version, Topics=topics)
    found = {}
    for result in answer["Results"]:
        logs = collections.defaultdict(list)
        for topic in result["Topics"]:
            for partition in topic["Partitions"]:
                logs[topic["Name"], partition["PartitionIndex"]].append(partition)
        found[result["LogDir"]] = result["ErrorCode"], logs
    return found


def where(cluster, node, topic, partition=0):
    """The directory of a replica; None while there are two, or none."""
    at = [(path, entry) for path, (_, logs) in describe(cluster, node).items()
          for entry in logs.get((topic, partition), [])]
    return at[0][0] if len(at) == 1 and not at[0][1]["IsFutureKey"] else None


def move(cluster, node, path, topic, partition=0, version=2):
    with connect(cluster, node) as connection:
        answer = connection.call("AlterReplicaLogDirs", version, Dirs=[
            {"Path": path, "Topics": [{"Name": topic, "Partitions": [partition]}]}])
    return answer["Results"][0]["Partitions"][0]["ErrorCode"]


def moved(cluster, node, path, topic, partition=0):
    wait_for(lambda: where(cluster, node, topic, partition) == path, 30,
             f"{topic}-{partition} of {node} in {path}")


def other_dir(cluster, node, topic):
    here = where(cluster, node, topic)
    return next(path for path in paths(cluster, node) if path != here)


def offline(cluster, topic, partition):
    """Replicas that the metadata calls offline."""
    with connect(cluster, "broker-2") as connection:
        answer = connection.call("Metadata", 12, Topics=[{"Name": topic}])
    return next(p["OfflineReplicas"] for p in answer["Topics"][0]["Partitions"]
                if p["PartitionIndex"] == partition)


@case
def replicas_are_spread_over_the_directories(cluster):
    topic = new_topic(cluster, "spread", partitions=12)
    for node in cluster.brokers:
        found = describe(cluster, node)
        assert list(found) == paths(cluster, node), found
        here = {path: sorted(index for name, index in logs if name == topic)
                for path, (_, logs) in found.items()}
        assert sorted(sum(here.values(), [])) == list(range(12)), here
        totals = [len(logs) for _, logs in found.values()]
        assert max(totals) - min(totals) <= 1, totals
    assert not offline(cluster, topic, 0)


@case
def directories_are_described(cluster):
    topic = new_topic(cluster, "described", partitions=2)
    produce_all(cluster, topic, [{"value": bytes(1000), "partition": 1} for _ in range(10)])
    wanted = [{"Topic": topic, "Partitions": [1]}]

    def followed():
        return all(sum(len(logs) for _, logs in describe(cluster, node, wanted).values()) == 1
                   for node in cluster.brokers)
    wait_for(followed, 10, "one log of the partition on every broker")
    for version in range(1, 5):
        for node in cluster.brokers:
            found = describe(cluster, node, wanted, version)
            entries = [entry for _, logs in found.values() for each in logs.values()
                       for entry in each]
            assert all(error == Error.NONE for error, _ in found.values()), found
            assert len(entries) == 1 and entries[0]["PartitionSize"] > 10000, found
            assert not entries[0]["IsFutureKey"] and entries[0]["OffsetLag"] == 0, entries
    assert not any(logs for _, logs in describe(cluster, "broker-1", []).values())
    with connect(cluster, "broker-1") as connection:
        for result in connection.call("DescribeLogDirs", 4, Topics=[])["Results"]:
            assert 0 < result["UsableBytes"] <= result["TotalBytes"], result


@case
def what_cannot_be_moved(cluster):
    topic = new_topic(cluster, "refused")
    first = paths(cluster, "broker-1")[0]
    assert move(cluster, "broker-1", "/nowhere", topic) == Error.LOG_DIR_NOT_FOUND
    assert move(cluster, "broker-1", first, unique("nothing")) == Error.UNKNOWN_TOPIC_OR_PARTITION
    assert move(cluster, "broker-1", first, topic, partition=7) == Error.UNKNOWN_TOPIC_OR_PARTITION
    assert move(cluster, "broker-1", first, "x" * 249) == Error.INVALID_TOPIC_EXCEPTION
    for version in range(3):
        assert move(cluster, "broker-1", where(cluster, "broker-1", topic), topic,
                    version=version) == Error.NONE


@case
def a_move_is_throttled(cluster: Cluster) -> None:
    topic, empty = new_topic(cluster, "throttled"), new_topic(cluster, "empty")
    produce_all(cluster, topic, [{"value": bytes(600000)} for _ in range(3)], acks="all")
    target = other_dir(cluster, "broker-1", topic)
    replicas = cluster.metadata(topic).partitions[0].replicas
    plan = os.path.join(cluster.dir, "throttled.json")
    with open(plan, "w") as file:
        json.dump({"version": 1, "partitions": [{
            "topic": topic, "partition": 0, "replicas": replicas,
            "log_dirs": [target if node == 1 else "any" for node in replicas]}]}, file)

    def reassign(*words: str) -> None:
        subprocess.run([BIN + "/kafka-reassign-partitions", "--reassignment-json-file", plan,
                        "--bootstrap-server", cluster.address("broker-1"), *words],
                       check=True, timeout=60, stdout=subprocess.DEVNULL)
        cluster.settle()

    def lag() -> list[int]:
        return [log["OffsetLag"] for log in describe(cluster, "broker-1")[target][1][topic, 0]]
    reassign("--execute", "--replica-alter-log-dirs-throttle", "1", "--timeout", str(2**63 - 1))
    wait_for(lambda: lag() == [2], 30, "the first piece")
    assert cluster.node("broker-1").yields_in("craft-move")
    elsewhere = other_dir(cluster, "broker-1", empty)
    assert move(cluster, "broker-1", elsewhere, empty) == Error.NONE
    moved(cluster, "broker-1", elsewhere, empty)
    assert lag() == [2]
    reassign("--execute", "--additional", "--replica-alter-log-dirs-throttle", "100000000")
    moved(cluster, "broker-1", target, topic)
    reassign("--verify")
    with Raw(cluster.address("broker-1")) as broker:
        assert not any("log.dirs.io" in name for name in broker.describe_configs(BROKER, "1")[0])


@case
def directories_are_chosen_before_the_topic_exists(cluster: Cluster) -> None:
    topic = unique("later")
    wanted = dict(zip(paths(cluster, "broker-1"), ([3], [0, 1, 2])))
    with connect(cluster, "broker-1") as connection:
        result, = connection.call("AlterReplicaLogDirs", 2, Dirs=[
            {"Path": path, "Topics": [{"Name": topic, "Partitions": partitions}]}
            for path, partitions in wanted.items()])["Results"]
    assert [p["ErrorCode"] for p in result["Partitions"]] == [Error.UNKNOWN_TOPIC_OR_PARTITION] * 4
    create_topic(cluster, topic, partitions=4)
    for path, partitions in wanted.items():
        for partition in partitions:
            moved(cluster, "broker-1", path, topic, partition)


class Load:
    """An idempotent producer that writes until it is asked what was acknowledged."""

    def __init__(self, cluster, topic):
        self.acked, self.errors = [], []
        self.producer = Producer({"bootstrap.servers": cluster.bootstrap, "linger.ms": 2,
                                  "enable.idempotence": True})
        self.topic = topic
        self.stopping = threading.Event()
        self.thread = threading.Thread(target=self.run)
        self.thread.start()

    def done(self, error, message):
        if error:
            self.errors.append(error)
        else:
            self.acked.append((message.offset(), message.value()))

    def run(self):
        number = 0
        while not self.stopping.is_set():
            self.producer.produce(self.topic, b"%d" % number, partition=0, on_delivery=self.done)
            number += 1
            self.producer.poll(0)
            if number % 50 == 0:
                time.sleep(0.005)

    def end(self):
        self.stopping.set()
        self.thread.join()
        assert self.producer.flush(60) == 0 and not self.errors, self.errors[:3]
        return sorted(self.acked)


def same(cluster, topic, acked):
    found = [(m.offset(), m.value()) for m in read_all(cluster, topic)[0]]
    assert found == acked, (len(found), len(acked))


@case
def a_replica_moves_under_load(cluster):
    topic = new_topic(cluster, "moving", segment_bytes=1 << 20)
    acked = [(m.offset(), m.value()) for m in produce_all(
        cluster, topic, [{"value": b"%0512d" % n} for n in range(20000)])]
    load = Load(cluster, topic)
    try:
        for node in cluster.brokers:  # the leader and its followers
            for _ in range(2):
                to = other_dir(cluster, node, topic)
                assert move(cluster, node, to, topic) == Error.NONE
                moved(cluster, node, to, topic)
    finally:
        acked += load.end()
    same(cluster, topic, acked)
    leader = cluster.leader_of(topic, 0)
    cluster.kill(leader)
    wait_for(lambda: cluster.metadata(topic).partitions[0].leader not in (-1, int(leader[-1])),
             30, "another leader")
    same(cluster, topic, acked)
    cluster.start(leader)
    cluster.wait_until_whole()
    same(cluster, topic, acked)


@case
def a_move_survives_a_restart_and_can_be_taken_back(cluster):
    topic = new_topic(cluster, "restarted", replicas=1, segment_bytes=1 << 20)
    acked = [(m.offset(), m.value()) for m in produce_all(
        cluster, topic, [{"value": os.urandom(50000)} for _ in range(800)])]
    node = cluster.leader_of(topic, 0)
    start = where(cluster, node, topic)
    first, second = [path for path in paths(cluster, node) if path != start]
    assert move(cluster, node, first, topic) == Error.NONE
    assert move(cluster, node, second, topic) == Error.NONE, "another destination"
    assert move(cluster, node, start, topic) == Error.NONE, "back again"
    wait_for(lambda: where(cluster, node, topic) == start, 10, "nothing to move")
    assert move(cluster, node, second, topic) == Error.NONE
    cluster.kill(node)
    cluster.start(node)
    cluster.wait_until_whole()
    moved(cluster, node, second, topic)
    same(cluster, topic, acked)
    assert move(cluster, node, first, topic) == Error.NONE
    cluster.stop(node)
    cluster.start(node)
    cluster.wait_until_whole()
    moved(cluster, node, first, topic)
    same(cluster, topic, acked)


def reassign(cluster, action, plan):
    file = os.path.join(cluster.dir, "reassign.json")
    with open(file, "w") as out:
        json.dump(plan, out)
    run = subprocess.run([f"{BIN}/kafka-reassign-partitions", "--bootstrap-server",
                          cluster.bootstrap, action, "--reassignment-json-file", file],
                         capture_output=True, text=True, timeout=60)
    assert run.returncode == 0, run.stdout + run.stderr
    return run.stdout


@case
def a_move_is_cancelled_by_the_name_of_kafkas_tool(cluster):
    topic = new_topic(cluster, "cancelled", replicas=1, segment_bytes=1 << 20)
    acked = [(m.offset(), m.value()) for m in produce_all(
        cluster, topic, [{"value": os.urandom(50000)} for _ in range(800)])]
    node = cluster.leader_of(topic, 0)
    broker = int(node.rsplit("-", 1)[1])

    def plan(path):
        return {"version": 1, "partitions": [{
            "topic": topic, "partition": 0, "replicas": [broker], "log_dirs": [path]}]}

    def cancelled():
        """A move may be quicker than the tool; then another one is begun."""
        start = where(cluster, node, topic)
        target = other_dir(cluster, node, topic)
        assert move(cluster, node, target, topic) == Error.NONE
        out = reassign(cluster, "--cancel", plan(target))
        assert "None of the specified partition reassignments are active." in out, out
        if "None of the specified partition moves are active." in out:
            moved(cluster, node, target, topic)
            return None
        assert f"Successfully started moving log directory to {start} for replica {topic}-0 " \
            f"with broker {broker}" in out, out
        return start

    start = wait_for(cancelled, 30, "a move that is cancelled")
    moved(cluster, node, start, topic)
    same(cluster, topic, acked)
    out = reassign(cluster, "--cancel", plan(start))
    assert "None of the specified partition moves are active." in out, out


def break_dir(path):
    """Every path below it is wrong from now on, as with a disk that was pulled."""
    os.rename(path, path + ".away")
    with open(path, "w"):
        pass


def mend_dir(path):
    os.remove(path)
    os.rename(path + ".away", path)


def only_on_broker_1(cluster: Cluster, ways: list[tuple[str, str]]) -> str:
    """A topic with a record in each partition, which has moved from one directory to the other: so
    the metadata name the second."""
    topic = unique("only")
    client = admin(cluster)
    wanted = NewTopic(topic, len(ways), replica_assignment=[[1]] * len(ways))
    client.create_topics([wanted], operation_timeout=20)[topic].result(30)
    produce_all(cluster, topic, [{"value": b"%d" % p, "partition": p} for p in range(len(ways))])
    for p, way in enumerate(ways):
        for path in way:
            assert move(cluster, "broker-1", path, topic, p) == Error.NONE
            moved(cluster, "broker-1", path, topic, p)
    return topic


def has_its_records(cluster: Cluster, topic: str) -> None:
    found = {p: [m.value() for m in messages] for p, messages in read_all(cluster, topic).items()}
    assert found == {p: [b"%d" % p] for p in found}, found


def future_of(log: str) -> str:
    return f"{log}.{'0123456789abcdef' * 2}-future"


# What a move leaves when its broker ends, made of a log that is where the metadata say.
def just_begun(named: str, other: str) -> None:
    os.mkdir(future_of(other))
    shutil.copy(named + "/partition.metadata", future_of(other))


def told_to_the_controller(named: str, other: str) -> None:
    shutil.copytree(named, other)
    os.rename(named, future_of(named))


def between_the_renames(named: str, other: str) -> None:
    shutil.copytree(named, other)


def only_the_old_name_is_durably_gone(named: str, _other: str) -> None:
    os.rename(named, future_of(named))


@case
def a_broker_may_end_at_any_step_of_a_move(cluster: Cluster) -> None:
    first, second, _ = paths(cluster, "broker-1")
    steps = just_begun, told_to_the_controller, between_the_renames, \
        only_the_old_name_is_durably_gone
    moves = list(product(steps, [(first, second), (second, first)]))
    topic = only_on_broker_1(cluster, [way for _, way in moves])
    cluster.stop("broker-1")
    for p, (step, (other, named)) in enumerate(moves):
        step(f"{named}/{topic}-{p}", f"{other}/{topic}-{p}")
    cluster.start("broker-1")
    cluster.wait_until_whole()
    for p, (step, (other, named)) in enumerate(moves):
        moved(cluster, "broker-1", other if step is just_begun else named, topic, p)
    assert not [name for path in (first, second) for name in os.listdir(path)
                if name.startswith(topic) and name.endswith("-stray")]
    has_its_records(cluster, topic)


@case
def the_beginning_of_a_copy_does_not_stand_in_for_a_failed_disk(cluster: Cluster) -> None:
    _, other, named = paths(cluster, "broker-1")
    topic = only_on_broker_1(cluster, [(other, named)])
    cluster.stop("broker-1")
    just_begun(f"{named}/{topic}-0", f"{other}/{topic}-0")
    break_dir(named)
    try:
        cluster.start("broker-1")
        wait_for(lambda: f"is offline partition={topic}-0" in cluster.log_text("broker-1"), 30,
                 "the broker has found no log")
        assert os.path.exists(future_of(f"{other}/{topic}-0")), "the copy is left alone"
        assert not os.path.exists(f"{other}/{topic}-0"), "an empty log has taken its place"
    finally:
        cluster.stop("broker-1")
        mend_dir(named)
    cluster.start("broker-1")
    cluster.wait_until_whole()
    moved(cluster, "broker-1", other, topic)
    has_its_records(cluster, topic)


@case
def the_last_copy_in_a_failed_directory_can_be_given_up(cluster: Cluster) -> None:
    """As docs/operators/disks.md has it."""
    _, other, named = paths(cluster, "broker-1")
    topic = only_on_broker_1(cluster, [(other, named)])
    with connect(cluster, "broker-1") as connection:
        connection.call("AlterPartitionReassignments", 0, TimeoutMs=30000, Topics=[
            {"Name": topic, "Partitions": [{"PartitionIndex": 0, "Replicas": [1, 2]}]}])
    wait_for(lambda: len(cluster.metadata(topic).partitions[0].isrs) == 2, 30, "the follower")
    cluster.stop("broker-2")
    produce_all(cluster, topic, [{"value": b"only on broker 1"}])
    cluster.stop("broker-1")
    break_dir(named)
    try:
        cluster.start("broker-1")
        cluster.start("broker-2")
        wait_for(lambda: offline(cluster, topic, 0) == [1], 30, "the replica to be offline")
        assert cluster.metadata(topic).partitions[0].leader == -1
        cluster.stop("broker-1")
        at(cluster, "partition", "elect", f"{topic}:0", "--unclean")
        cluster.start("broker-1")
        has_its_records(cluster, topic)
    finally:
        cluster.stop("broker-1")
        mend_dir(named)


@case
def a_failed_directory_takes_only_its_replicas_offline(cluster):
    topic = new_topic(cluster, "failing", partitions=9, min_insync_replicas=2)
    for number in range(9):
        produce_all(cluster, topic, [{"value": b"before", "partition": number}])
    leaders = {p: cluster.leader_of(topic, p) for p in range(9)}
    node, victim = "broker-1", paths(cluster, "broker-1")[1]
    lost = {p for p in range(9) if where(cluster, node, topic, p) == victim}
    kept = set(range(9)) - lost
    assert lost and kept
    break_dir(victim)
    # Something has to be written for a failure to be found.
    produce_all(cluster, topic, [{"value": b"during", "partition": p} for p in range(9)],
                acks="all")
    wait_for(lambda: describe(cluster, node)[victim][0] == Error.KAFKA_STORAGE_ERROR, 20,
             "the failure")
    for p in lost:
        wait_for(lambda p=p: offline(cluster, topic, p) == [1], 20, f"replica of {p} offline")
        wait_for(lambda p=p: cluster.leader_of(topic, p) != node, 20, f"a new leader of {p}")
    with Connection("127.0.0.1", cluster.port(node)) as connection:
        for version, code in (5, Error.NOT_LEADER_OR_FOLLOWER), (6, Error.KAFKA_STORAGE_ERROR):
            answer = connection.call("Fetch", version, ReplicaId=-1, MaxBytes=1000, Topics=[
                {"Topic": topic, "Partitions": [{"Partition": min(lost)}]}])
            assert answer["Responses"][0]["Partitions"][0]["ErrorCode"] == code, answer
    for p in kept:
        assert offline(cluster, topic, p) == [] and cluster.leader_of(topic, p) == leaders[p]
    assert move(cluster, node, victim, topic, min(kept)) == Error.KAFKA_STORAGE_ERROR
    # Nobody waits for the replicas that are gone, not even replica.lag.time.max.ms.
    produce_all(cluster, topic, [{"value": b"without", "partition": p} for p in range(9)],
                acks="all", **{"message.timeout.ms": 10000})
    fresh = new_topic(cluster, "fresh", partitions=3)
    produce_all(cluster, fresh, [{"value": b"v", "partition": p} for p in range(3)], acks="all")

    # It starts without the directory, too.
    cluster.stop(node)
    cluster.start(node)
    assert describe(cluster, node)[victim][0] == Error.KAFKA_STORAGE_ERROR
    wait_for(lambda: all(len(cluster.metadata(topic).partitions[p].isrs) == 3 for p in kept), 30,
             "the other replicas in sync")
    assert all(offline(cluster, topic, p) == [1] for p in lost)

    cluster.stop(node)
    mend_dir(victim)
    cluster.start(node)
    cluster.wait_until_whole()
    for p in range(9):
        values = [m.value() for m in read_all(cluster, topic)[p]]
        assert values == [b"before", b"during", b"without"], (p, values)
    assert all(error == Error.NONE for error, _ in describe(cluster, node).values())


@case
def a_damaged_partition_takes_only_its_directory_offline(cluster):
    topic = new_topic(cluster, "damaged", partitions=9, min_insync_replicas=2)
    for number in range(9):
        produce_all(cluster, topic, [{"value": b"v", "partition": number}], acks="all")
    node, victim = "broker-2", paths(cluster, "broker-2")[1]
    lost = {p for p in range(9) if where(cluster, node, topic, p) == victim}
    kept = set(range(9)) - lost
    assert lost and kept
    cluster.stop(node)
    path = os.path.join(victim, f"{topic}-{min(lost)}", "partition.metadata")
    with open(path, "wb"):
        pass  # after a clean stop no power cut can have done that
    cluster.start(node)
    wait_for(lambda: describe(cluster, node)[victim][0] == Error.KAFKA_STORAGE_ERROR, 20,
             "the failure")
    wait_for(lambda: all(len(cluster.metadata(topic).partitions[p].isrs) == 3 for p in kept), 30,
             "the other replicas in sync")
    assert all(2 not in cluster.metadata(topic).partitions[p].isrs for p in lost)
    produce_all(cluster, topic, [{"value": b"w", "partition": p} for p in range(9)], acks="all")

    cluster.stop(node)
    shutil.rmtree(os.path.dirname(path))  # as docs/operators/disks.md has it
    cluster.start(node)
    cluster.wait_until_whole()
    for p in range(9):
        assert [m.value() for m in read_all(cluster, topic)[p]] == [b"v", b"w"], p


@case
def a_new_directory_is_taken_into_use(cluster):
    node, path = "broker-3", paths(cluster, "broker-3")[2]
    topic = new_topic(cluster, "new-disk", partitions=6)
    produce_all(cluster, topic, [{"value": b"v", "partition": p} for p in range(6)], acks="all")
    cluster.stop(node)
    os.rename(path, path + ".lost")
    cluster.start(node)
    cluster.wait_until_whole()
    assert os.path.exists(path + "/meta.properties")
    for p in range(6):
        assert where(cluster, node, topic, p), p
        assert [m.value() for m in read_all(cluster, topic)[p]] == [b"v"]


@case
def cordoned_directories_take_nothing_new(cluster):
    node, dirs = "broker-1", paths(cluster, "broker-1")
    kept = new_topic(cluster, "kept", partitions=3)

    def cordon(value):
        at(cluster, "config", "set", "broker", "1", f"cordoned.log.dirs={value}")

    def cordoned():
        with connect(cluster, node) as connection:
            results = connection.call("DescribeLogDirs", 5, Topics=[])["Results"]
        return [result["LogDir"] for result in results if result["IsCordoned"]]

    def placed(name):
        wait_for(lambda: all(where(cluster, node, name, p) for p in range(6)), 20, "the replicas")
        return {where(cluster, node, name, p) for p in range(6)}

    err = at(cluster, "config", "set", "broker", "1", "cordoned.log.dirs=/nowhere",
             status=FAILED)[1]
    assert "/nowhere is not a directory of log.dirs" in err and "INVALID_REQUEST" in err, err
    cordon(",".join(dirs[:2]))
    wait_for(lambda: cordoned() == dirs[:2], 20, "two directories are cordoned")
    assert placed(new_topic(cluster, "one-dir", partitions=6)) == {dirs[2]}
    assert all(where(cluster, node, kept, p) for p in range(3)), "what was there stays"
    p = next((p for p in range(3) if where(cluster, node, kept, p) != dirs[0]), None)
    if p is not None:
        assert move(cluster, node, dirs[0], kept, p) == Error.INVALID_REPLICA_ASSIGNMENT
    cordon("*")
    wait_for(lambda: cordoned() == dirs, 20, "all directories are cordoned")
    name = unique("no-room")

    def refused():
        words = "topic", "create", name, "--replication-factor", "3", "--validate-only"
        return "cordoned" in cluster.craft(*words, "--bootstrap-server", cluster.bootstrap)[2]
    wait_for(refused, 20, "the controller places nothing there")
    pair = new_topic(cluster, "elsewhere", partitions=3, replicas=2)
    assert all(1 not in part.replicas for part in cluster.metadata(pair).partitions.values())
    assert "cordoned" in at(cluster, "broker", "log-dirs", "1")[0]
    at(cluster, "config", "unset", "broker", "1", "cordoned.log.dirs")
    wait_for(lambda: not cordoned() and not refused(), 20, "all is as before")


main(needs_nodes=True, log_dirs=DIRS,
     overrides=["replica.high.watermark.checkpoint.interval.ms=200"])
