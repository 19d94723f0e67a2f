#!/usr/bin/python3
"""Damaged segments: found by readers and by the scrub, repaired from other replicas, or kept."""
import contextlib
import json
import os
import pathlib
import re
import shutil
import struct

from advice import follow
from lib import Cluster, Error, case, main, metric, new_topic, produce_all, read_all, wait_for
from queues import Queue, offsets_in
from wire import Connection

RECORDS = 40
EMPTY_BATCH_BYTES = 61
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


def accept_loss(cluster: Cluster, topic: str) -> tuple[int, list[tuple[int, int]], str]:
    status, out, err = cluster.craft("log", "repair", f"{topic}:0", "--accept-loss", "--format",
                                     "json", "--bootstrap-server", cluster.bootstrap, timeout=60)
    return status, [(row["first_offset"], row["end_offset"]) for row in json.loads(out)], err


def offsets(cluster: Cluster, topic: str) -> list[int]:
    return [m.offset() for m in read_all(cluster, topic)[0]]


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
        damage(segment(cluster, leader, topic), 3)  # in memory, which a large read trusts
        assert len(fetch_on(consumers[0], topic, 2)[1]) == len(good) - 2 * size
        wait_for(lambda: len(fetch_on(consumers[0], topic, 2)[1]) == size, 30, "the damage")
        assert counts()[1] >= verified + len(good)
    assert cluster.craft("topic", "delete", topic, "--bootstrap-server", cluster.bootstrap)[0] == 0


@case
def a_stuck_reader_makes_the_leader_hand_over_and_repair(cluster: Cluster) -> None:
    topic, leader, good = filled_topic(cluster, 2)
    damage(segment(cluster, leader, topic), 7)
    wait_for(lambda: fetch(cluster, leader, topic, 7)[0] != 0, 30, "the damage to be found")
    wait_for(lambda: cluster.leader_of(topic, 0) != leader, 30, "the hand-over")
    wait_for(lambda: segment(cluster, leader, topic).read_bytes() == good, 30, "the repair")
    assert metric(cluster.node(leader), "craft_log_damaged_segments_total") > 0
    assert [m.value() for m in read_all(cluster, topic)[0]] == VALUES


def evict(path: pathlib.Path) -> None:
    with path.open("rb") as file:
        os.fdatasync(file.fileno())
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def large_topic(cluster: Cluster, replicas: int) -> tuple[str, str, list[bytes]]:
    """Of several fetches: its name, its leader and its values."""
    topic = new_topic(cluster, "large", replicas=replicas, min_insync_replicas=1)
    values = [value * 100 for value in VALUES]
    produce_all(cluster, topic, [{"value": value} for value in values], **{"batch.num.messages": 1})
    return topic, cluster.leader_of(topic, 0), values


@case
def librdkafka_gets_no_damaged_record_from_the_disk(cluster: Cluster) -> None:
    """It checks no CRC. The kernel has read the later batches ahead when they are fetched."""
    for offset in 0, 12, RECORDS - 1:
        topic, leader, values = large_topic(cluster, 2)
        path = segment(cluster, leader, topic)
        good = path.read_bytes()
        damage(path, offset)
        evict(path)
        assert [m.value() for m in read_all(cluster, topic)[0]] == values
        wait_for(lambda: path.read_bytes() == good, 30, "the repair")


@case
def cached_bytes_are_checked_once_they_have_come_from_the_disk(cluster: Cluster) -> None:
    def batches_from(offset: int) -> float:
        return len(fetch(cluster, leader, topic, offset)[1]) / (path.stat().st_size // RECORDS)

    topic, leader, _ = large_topic(cluster, 1)
    path = segment(cluster, leader, topic)
    damage(path, 35)
    evict(path)
    assert batches_from(0) > 10
    path.read_bytes()  # as the kernel may have done for that fetch
    assert batches_from(30) == 5
    # What was verified and has stayed in memory is not read again.
    damage(path, 5)
    assert batches_from(0) > 10
    evict(path)
    assert batches_from(0) == 5
    # A new process knows nothing of what is cached.
    cluster.stop(leader)
    path.read_bytes()
    cluster.start(leader)
    assert wait_for(lambda: batches_from(3), 30, "a leader") == 2
    assert cluster.craft("topic", "delete", topic, "--bootstrap-server", cluster.bootstrap)[0] == 0


@case
def a_reader_at_the_log_end_has_nothing_checked(cluster: Cluster) -> None:
    """Damage in memory shows which of two readers has. Like librdkafka, neither has a session."""
    def write() -> None:
        produce_all(cluster, topic, [{"value": VALUES[0]}])

    topic = new_topic(cluster, "followed", replicas=1, flush_messages=2**63 - 1)
    leader = cluster.leader_of(topic, 0)
    write()
    first = fetch(cluster, leader, topic, 0)[1]
    cluster.stop(leader)  # the next process has not appended that batch
    cluster.start(leader)
    cluster.wait_until_whole()
    write()
    path = segment(cluster, leader, topic)
    with path.open("r+b") as file:
        file.seek(-100, os.SEEK_END)
        file.write(b"damage")
    assert fetch(cluster, leader, topic, 1) == (0, path.read_bytes()[len(first):])
    assert fetch(cluster, leader, topic, 0) == (0, first)
    assert cluster.craft("topic", "delete", topic, "--bootstrap-server", cluster.bootstrap)[0] == 0


@case
def a_queue_delivers_no_damaged_record(cluster: Cluster) -> None:
    topic, leader, _ = large_topic(cluster, 1)
    damage(segment(cluster, leader, topic), 3)
    evict(segment(cluster, leader, topic))
    queue = Queue(lambda node: Connection("127.0.0.1", cluster.port(f"broker-{node}")), topic)
    with queue.member() as member:
        assert member.take() == [(0, 2, 1)]
        assert offsets_in(member.last["Responses"][0]["Partitions"][0]) == [0, 1, 2]
        assert member.fetch()["ErrorCode"] == Error.CORRUPT_MESSAGE
    assert cluster.craft("topic", "delete", topic, "--bootstrap-server", cluster.bootstrap)[0] == 0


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
def a_reassignment_ends_once_the_loss_in_an_only_replica_is_accepted(cluster: Cluster) -> None:
    topic, leader, good = filled_topic(cluster, 1)
    other, = set(cluster.brokers) - {leader}
    path = segment(cluster, leader, topic)
    damage(path, 10)
    damaged = path.read_bytes()
    with Connection("127.0.0.1", cluster.port(leader)) as connection:
        connection.call("AlterPartitionReassignments", 0, TimeoutMs=30000, Topics=[
            {"Name": topic, "Partitions": [{"PartitionIndex": 0, "Replicas": [1, 2]}]}])
    command = f"craft log repair {topic}:0 --accept-loss"
    wait_for(lambda: command in cluster.log_text(leader), 30, "the follower to meet the damage")
    assert command in cluster.craft("doctor", "--bootstrap-server", cluster.bootstrap)[1]
    cluster.stop(other)
    status, lost, err = accept_loss(cluster, topic)
    assert (status, lost) == (1, []) and f"broker {other[-1]} may have the records" in err, err
    assert path.read_bytes() == damaged
    cluster.start(other)
    wait_for(lambda: segment(cluster, other, topic).stat().st_size == len(good) // 4 and fetch(
        cluster, other, topic, 0)[0] == Error.NOT_LEADER_OR_FOLLOWER, 30, "the follower")
    assert accept_loss(cluster, topic)[:2] == (0, [(10, 11)])
    cluster.wait_until_whole()
    assert path.with_suffix(".log.truncated").read_bytes() == damaged
    assert segment(cluster, other, topic).read_bytes() == path.read_bytes()
    assert offsets(cluster, topic) == [i for i in range(RECORDS) if i != 10]
    assert scrub(cluster, topic) == (0, [])


@case
def the_advice_for_a_damaged_last_copy_loses_only_that_record(cluster: Cluster) -> None:
    topic, leader, _ = filled_topic(cluster, 1)
    damage(segment(cluster, leader, topic), 10)
    assert scrub(cluster, topic) == (1, [(10, 11, "damaged")])
    follow(cluster.bootstrap, "damaged", lambda: len(offsets(cluster, topic)) == RECORDS,
           loses=True)
    assert offsets(cluster, topic) == [i for i in range(RECORDS) if i != 10]


@case
def only_what_every_replica_lacks_is_given_up(cluster: Cluster) -> None:
    topic, _, _ = filled_topic(cluster, 2)
    for node, first in zip(cluster.brokers, (5, 7)):
        for offset in range(first, first + 4):
            damage(segment(cluster, node, topic), offset)
    assert scrub(cluster, topic) == (1, [(5, 9, "damaged"), (7, 11, "damaged")])
    status, lost, err = accept_loss(cluster, topic)
    assert (status, set(lost)) == (0, {(7, 9)}), (lost, err)
    assert offsets(cluster, topic) == [i for i in range(RECORDS) if i not in (7, 8)]
    assert scrub(cluster, topic) == (0, [])


@case
def consumers_get_no_run_of_empty_batches_for_a_loss_in_several_epochs(cluster: Cluster) -> None:
    """kafka-go panics on such a run."""
    topic = new_topic(cluster, "epochs", replicas=1)
    leader = cluster.leader_of(topic, 0)
    for first in range(0, RECORDS, RECORDS // 2):
        if first > 0:
            cluster.stop(leader)
            cluster.start(leader)
        produce_all(cluster, topic, [{"value": value} for value in VALUES[:RECORDS // 2]],
                    **{"batch.num.messages": 1})
    size = segment(cluster, leader, topic).stat().st_size // RECORDS
    for offset in 19, 20:
        damage(segment(cluster, leader, topic), offset)
    assert scrub(cluster, topic) == (1, [(19, 21, "damaged")])
    assert accept_loss(cluster, topic)[:2] == (0, [(19, 21)])
    sizes = [len(fetch(cluster, leader, topic, offset)[1]) for offset in (18, 19)]
    assert sizes == [size + EMPTY_BATCH_BYTES, 19 * size], sizes
    assert offsets(cluster, topic) == [i for i in range(RECORDS) if i not in (19, 20)]


@case
def consumers_get_past_first_segments_that_all_replicas_lack(cluster: Cluster) -> None:
    topic = new_topic(cluster, "removed", replicas=2, segment_bytes=1 << 20)
    produce_all(cluster, topic, [{"value": bytes(300000)}] * 10, **{"batch.num.messages": 1})
    cluster.stop()
    for node in cluster.brokers:
        directory = segment(cluster, node, topic).parent
        for path in [*directory.glob(f"{0:020}.*"), *directory.glob(f"{3:020}.*")]:
            path.unlink()
    cluster.start()
    cluster.wait_until_whole()
    status, lost, err = accept_loss(cluster, topic)
    assert (status, set(lost)) == (0, {(0, 3), (3, 6)}), (lost, err)
    assert offsets(cluster, topic) == [6, 7, 8, 9]
    assert scrub(cluster, topic) == (0, [])


@case
def a_missing_segment_of_a_formerly_compacted_log_is_repaired(cluster: Cluster) -> None:
    topic = new_topic(cluster, "changed", replicas=2, cleanup_policy="compact",
                      segment_bytes=1 << 20, min_cleanable_dirty_ratio=0.01)
    produce_all(cluster, topic, [{"key": b"%d" % (i if i % 2 else 0), "value": bytes(300000)}
                                 for i in range(16)], **{"batch.num.messages": 1})
    leader = cluster.leader_of(topic, 0)
    follower, = set(cluster.brokers) - {leader}
    wait_for(lambda: offsets(cluster, topic)[:6] == [1, 3, 5, 7, 9, 11], 60, "compaction")
    assert cluster.craft("config", "set", "topic", topic, "cleanup.policy=delete",
                         "--bootstrap-server", cluster.bootstrap)[0] == 0
    directory = segment(cluster, follower, topic).parent
    cluster.kill(follower)
    shutil.rmtree(directory)
    cluster.start(follower)
    cluster.wait_until_whole()
    cluster.stop(follower)
    path = sorted(directory.glob("*.log"))[1]
    good = path.read_bytes()
    for each in directory.glob(path.stem + ".*"):
        each.unlink()
    cluster.start(follower)
    wait_for(lambda: path.read_bytes() == good, 30, "the repair")


@case
def a_damaged_metadata_log_is_replaced_while_its_node_runs(cluster: Cluster) -> None:
    def damage_metadata(node: str, pattern: str) -> pathlib.Path:
        path = min(path for path in pathlib.Path(cluster.dir, node).glob(
            f"__cluster_metadata-0/{pattern}") if path.name != f"{0:020}-{0:010}.checkpoint")
        with path.open("r+b") as file:
            os.pwrite(file.fileno(), b"damage", 64)
        return path

    controller, = cluster.controllers
    for count, pattern in enumerate(("*.log", "*.checkpoint"), 1):
        path = damage_metadata(controller, pattern)
        wait_for(lambda: not path.exists(), 30, "a snapshot in its place")
        assert cluster.log_text(controller).count("the metadata log is damaged") >= count
    path = damage_metadata("broker-1", "*.log")
    _, out, _ = cluster.craft("log", "scrub", "--broker", "1", "--bootstrap-server",
                              cluster.bootstrap, timeout=60)
    assert re.search(r"__cluster_metadata +0 +1 .* repaired", out) and not path.exists(), out
    assert metric(cluster.node("broker-1"), "craft_metadata_damage_total") == 1
    cluster.stop()
    cluster.start()
    cluster.wait_until_whole()


@case
def an_only_replica_that_has_lost_its_active_segment_says_so(cluster: Cluster) -> None:
    topic, leader, _ = filled_topic(cluster, 1)
    cluster.stop(leader)
    for path in segment(cluster, leader, topic).parent.glob(f"{0:020}.*"):
        path.unlink()
    cluster.start(leader)
    line = f"the only replica has lost committed records partition={topic}-0 offset=0 end_offset=40"
    wait_for(lambda: line in cluster.log_text(leader), 30, "the error")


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
def a_follower_catches_up_once_damage_in_an_uncommitted_end_is_given_up(cluster: Cluster) -> None:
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
    cluster.start()
    assert scrub(cluster, topic) == (1, [(10, 11, "damaged")])
    assert accept_loss(cluster, topic)[:2] == (0, [(10, 11)])
    cluster.wait_until_whole()
    assert [m.value() for m in read_all(cluster, topic)[0]] == VALUES[:10] + VALUES[11:]


if __name__ == "__main__":
    main(needs_nodes=True, controllers=1, brokers=2,
         broker=["craft.http.listener=127.0.0.1:0", "log.cleaner.backoff.ms=200",
                 "share.coordinator.state.topic.num.partitions=1"],
         controller=["craft.log.scrub.interval.ms=500"])
