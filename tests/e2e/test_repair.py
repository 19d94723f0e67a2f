#!/usr/bin/python3
"""Damaged segments: found by readers and by the scrub, repaired from other replicas, or kept."""
import contextlib
import json
import os
import pathlib
import struct

from lib import Cluster, Error, case, main, metric, new_topic, produce_all, read_all, wait_for
from wire import Connection

RECORDS = 40
VALUES = [b"%01000d" % i for i in range(RECORDS)]


def segment(cluster: Cluster, node: str, topic: str) -> pathlib.Path:
    return pathlib.Path(cluster.dir, node, f"{topic}-0", f"{0:020}.log")


def filled_topic(cluster: Cluster, replicas: int) -> tuple[str, str, bytes]:
    """With one record a batch: its name, its leader and its segment."""
    topic = new_topic(cluster, "damaged", replicas=replicas, min_insync_replicas=1)
    produce_all(cluster, topic, [{"value": value} for value in VALUES],
                **{"batch.num.messages": 1, "enable.idempotence": True})
    leader = cluster.leader_of(topic, 0)
    return topic, leader, segment(cluster, leader, topic).read_bytes()


def damage(path: pathlib.Path, offset: int) -> None:
    with path.open("r+b") as file:
        file.seek(path.stat().st_size // RECORDS * offset + 500)
        file.write(b"damage")


def scrub(cluster: Cluster, topic: str) -> tuple[int, list[tuple[int, int, str]]]:
    status, out, _ = cluster.craft("log", "scrub", topic, "--format", "json",
                                   "--bootstrap-server", cluster.bootstrap, timeout=60)
    return status, sorted((row["first_offset"], row["end_offset"], row["status"])
                          for row in json.loads(out))


def fetch_on(connection: Connection, topic: str, offset: int, **fields: int) -> tuple[int, bytes]:
    response = connection.call("Fetch", 11, **fields, Topics=[{"Topic": topic, "Partitions": [
        {"Partition": 0, "FetchOffset": offset, "PartitionMaxBytes": 1 << 20}]}])
    partition = response["Responses"][0]["Partitions"][0]
    return partition["ErrorCode"], partition["Records"] or b""


def fetch(cluster: Cluster, node: str, topic: str, offset: int) -> tuple[int, bytes]:
    with Connection("127.0.0.1", cluster.port(node)) as connection:
        return fetch_on(connection, topic, offset)


def configure(cluster: Cluster, **settings: int) -> None:
    with Connection("127.0.0.1", cluster.port("broker-1")) as connection:
        response = connection.call("IncrementalAlterConfigs", 1, Resources=[{
            "ResourceType": 4, "ResourceName": "", "Configs": [
                {"Name": "craft.log.scrub." + name.replace("_", "."), "Value": str(value)}
                for name, value in settings.items()]}])
    assert response["Responses"][0]["ErrorCode"] == 0, response


@case
def the_background_scrub_is_throttled_and_continues_after_a_restart(cluster: Cluster) -> None:
    """First, while all segments are small enough for this rate."""
    def times() -> tuple[int, ...]:
        """When the last pass began and ended."""
        return struct.unpack_from(">qq", pathlib.Path(cluster.dir, node, ".scrub").read_bytes(), 4)

    node = "broker-2"
    topic = new_topic(cluster, "many", partitions=20, replicas=2)
    produce_all(cluster, topic, [{"value": b"v", "partition": p} for p in range(20)])
    configure(cluster, bytes_per_second=16384, interval_ms=1)
    began = wait_for(lambda: times()[0], 30, "a saved position")
    cluster.kill(node)
    assert times() == (began, 0)
    cluster.start(node)
    configure(cluster, bytes_per_second=1 << 30, interval_ms=1 << 40)
    wait_for(lambda: times()[1], 30, "the end of the pass")
    assert times()[0] == began


@case
def only_a_stuck_connection_has_its_response_checked_and_only_damage_its_segment(
        cluster: Cluster) -> None:
    def counts() -> list[float]:
        return [metric(cluster.node(leader), f"craft_log_{name}_bytes_total")
                for name in ("rechecked", "scrub")]

    topic, leader, good = filled_topic(cluster, 1)
    size, (checked, verified) = len(good) // RECORDS, counts()
    with contextlib.ExitStack() as stack:
        consumers = [stack.enter_context(Connection("127.0.0.1", cluster.port(leader)))
                     for _ in range(4)]
        for i, consumer in enumerate(consumers):
            fetch_on(consumer, topic, i)
        for consumer in consumers:
            assert fetch_on(consumer, topic, 38, MinBytes=65536, MaxWaitMs=200)[0] == 0
        assert counts() == [checked, verified]
        wait_for(lambda: fetch_on(consumers[0], topic, 38) and counts()[0] > checked, 30, "a check")
        assert counts() == [checked + 2 * size, verified]
        damage(segment(cluster, leader, topic), 21)
        wait_for(lambda: len(fetch_on(consumers[0], topic, 20)[1]) == size, 30, "the damage")
        assert counts()[1] >= verified + len(good)
    assert cluster.craft("topic", "delete", topic, "--bootstrap-server", cluster.bootstrap)[0] == 0


@case
def a_stuck_reader_makes_the_leader_hand_over_and_repair(cluster: Cluster) -> None:
    topic, leader, good = filled_topic(cluster, 2)
    damage(segment(cluster, leader, topic), 7)
    wait_for(lambda: fetch(cluster, leader, topic, 7)[0] != 0, 30, "the damage to be found")
    wait_for(lambda: cluster.leader_of(topic, 0) != leader, 30, "the hand-over")
    wait_for(lambda: segment(cluster, leader, topic).read_bytes() == good, 30, "the repair")
    assert [m.value() for m in read_all(cluster, topic)[0]] == VALUES


@case
def two_damaged_replicas_repair_each_other(cluster: Cluster) -> None:
    topic, _, good = filled_topic(cluster, 2)
    damage(segment(cluster, "broker-1", topic), 3)
    damage(segment(cluster, "broker-2", topic), 30)
    assert scrub(cluster, topic) == (0, [(3, 4, "repaired"), (30, 31, "repaired")])
    assert all(segment(cluster, node, topic).read_bytes() == good for node in cluster.brokers)
    assert scrub(cluster, topic) == (0, [])


@case
def the_last_copy_is_kept_and_reported(cluster: Cluster) -> None:
    topic, leader, good = filled_topic(cluster, 1)
    path, size = segment(cluster, leader, topic), len(good) // RECORDS
    damage(path, 10)
    damaged = path.read_bytes()
    assert scrub(cluster, topic) == (1, [(10, 11, "damaged")])
    cluster.stop(leader)
    cluster.start(leader)
    wait_for(lambda: f"{topic}-0 at offset 10: wrong checksum" in cluster.craft(
        "doctor", "--bootstrap-server", cluster.bootstrap)[1], 30, "the doctor's finding")
    wait_for(lambda: fetch(cluster, leader, topic, 0) == (0, good[:10 * size]), 30, "a leader")
    assert fetch(cluster, leader, topic, 10) == (Error.CORRUPT_MESSAGE, b"")
    assert fetch(cluster, leader, topic, 11) == (0, good[11 * size:])
    assert path.read_bytes() == damaged
    with Connection("127.0.0.1", cluster.port(leader)) as connection:
        connection.call("DeleteRecords", 1, TimeoutMs=30000, Topics=[
            {"Name": topic, "Partitions": [{"PartitionIndex": 0, "Offset": 11}]}])
    wait_for(lambda: scrub(cluster, topic) == (0, []), 30, "the deleted range to be dropped")
    assert fetch(cluster, leader, topic, 11) == (0, good[11 * size:])


@case
def no_reader_skips_the_lost_end_of_a_segment(cluster: Cluster) -> None:
    topics = [new_topic(cluster, policy, replicas=2, cleanup_policy=policy, segment_bytes=1 << 20)
              for policy in ("delete", "compact")]
    for topic in topics:
        produce_all(cluster, topic, [{"key": b"%d" % i, "value": bytes(300000)} for i in range(10)],
                    **{"batch.num.messages": 1})
    cluster.stop()
    for topic in topics:
        for node, index in zip(cluster.brokers, (0, 1)):
            path = sorted(segment(cluster, node, topic).parent.glob("*.log"))[index]
            if topic == topics[0] or index == 0:
                os.truncate(path, path.stat().st_size // 3)
            else:
                path.unlink()
            path.with_suffix(".index").unlink()
    for node in cluster.brokers:  # as if an older release had written the first topic
        for seal in segment(cluster, node, topics[0]).parent.glob("sealed-*"):
            seal.unlink()
    cluster.start()
    cluster.wait_until_whole()
    for topic in topics:
        assert [m.offset() for m in read_all(cluster, topic)[0]] == list(range(10))
        wait_for(lambda: scrub(cluster, topic) == (0, []), 30, "the repairs")
        assert len({segment(cluster, node, topic).read_bytes() for node in cluster.brokers}) == 1


@case
def an_eligible_replica_replaces_a_leader_whose_uncommitted_end_is_damaged(
        cluster: Cluster) -> None:
    topic = new_topic(cluster, "uncommitted", replicas=2, min_insync_replicas=2)
    records = [{"value": value} for value in VALUES]
    produce_all(cluster, topic, records[:10], **{"batch.num.messages": 1})
    leader = cluster.leader_of(topic, 0)
    follower, = set(cluster.brokers) - {leader}
    cluster.stop(follower)
    produce_all(cluster, topic, records[10:], **{"batch.num.messages": 1, "acks": 1})
    cluster.stop(leader)
    damage(segment(cluster, leader, topic), 10)
    cluster.start(leader)
    cluster.start(follower)
    assert scrub(cluster, topic) == (1, [(10, 11, "damaged")])
    cluster.stop(leader)
    cluster.start(leader)
    cluster.wait_until_whole()
    assert [m.value() for m in read_all(cluster, topic)[0]] == VALUES[:10]


if __name__ == "__main__":
    main(needs_nodes=True, controllers=1, brokers=2,
         broker=["craft.http.listener=127.0.0.1:0"])
