#!/usr/bin/python3
"""Records that are only in the object store: consumers, ListOffsets, queues and the console."""
import json
import time
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from kafka import KafkaConsumer, TopicPartition

import lib
import tiers
from batches import batch
from lib import Cluster, Error, case, http_get, main, metric, read_all, wait_for
from mock_s3 import MockS3
from queues import REJECT, RELEASE, Member, Queue, acquired, offsets_in
from raw import Raw
from txn import producer_of, read_to_end, write
from wire import Connection

S3 = MockS3()
PATIENCE_S = 60
LONG_MS = 600000  # a fetch that may wait so long must not
EARLIEST, MAX_TIMESTAMP, EARLIEST_LOCAL, LATEST_TIERED, PENDING_UPLOAD = -2, -3, -4, -5, -6
PREFERRED = 0
BATCHES, RECORDS = 12, 4  # ten such batches fill a segment
VALUE = b"v" * 25000
FIRST_MS = int(time.time() * 1000) - 3600000
Body = dict[str, Any]


def dial(cluster: Cluster, node: int = 1) -> Connection:
    return Connection("127.0.0.1", cluster.port(f"broker-{node}"), PATIENCE_S)


def new_topic(cluster: Cluster, name: str, partitions: int = 1, tiered: bool = True) -> str:
    """Led by broker 1, and followed by broker 2."""
    config = {"remote.storage.enable": "true", "segment.bytes": "1048576",
              "local.retention.bytes": "1"} if tiered else {}
    topic = lib.unique(name)
    with dial(cluster) as leader:
        created = leader.call("CreateTopics", 7, timeoutMs=60000, Topics=[{
            "Name": topic, "NumPartitions": -1, "ReplicationFactor": -1,
            "Assignments": [{"PartitionIndex": p, "BrokerIds": [1, 2]} for p in range(partitions)],
            "Configs": [{"Name": key, "Value": value} for key, value in config.items()]}])
    assert created["Topics"][0]["ErrorCode"] == 0, created
    cluster.settle()
    return topic


def produce(cluster: Cluster, topic: str, partition: int, data: bytes) -> None:
    with dial(cluster) as leader:
        wait_for(lambda: leader.call("Produce", 9, Acks=-1, TimeoutMs=60000, TopicData=[
            {"Name": topic, "PartitionData": [{"Index": partition, "Records": data}]}]
        )["Responses"][0]["PartitionResponses"][0]["ErrorCode"] == 0, PATIENCE_S, "a write")


def listed(cluster: Cluster, topic: str, timestamp: int, partition: int = 0, node: int = 1,
           timeout_ms: int = 60000) -> Body:
    with dial(cluster, node) as broker:
        response = broker.call(
            "ListOffsets", 11, ReplicaId=-1 if node == 1 else -2, TimeoutMs=timeout_ms,
            Topics=[{"Name": topic, "Partitions": [
                {"PartitionIndex": partition, "CurrentLeaderEpoch": -1, "Timestamp": timestamp}]}])
    return dict(response["Topics"][0]["Partitions"][0])


def wait_for_local_start(cluster: Cluster, topic: str, partition: int = 0, node: int = 1) -> int:
    wait_for(lambda: listed(cluster, topic, EARLIEST_LOCAL, partition, node)["Offset"] > 0,
             PATIENCE_S, f"a local start of {topic}-{partition} on broker {node}")
    return int(listed(cluster, topic, EARLIEST_LOCAL, partition, node)["Offset"])


def filled(cluster: Cluster, name: str, partitions: int = 1) -> str:
    """Offset N has the time FIRST_MS + N, but offset 9 has the latest of all."""
    topic = new_topic(cluster, name, partitions)
    for first in range(0, BATCHES * RECORDS, RECORDS):
        times = [FIRST_MS + (1000 if n == 9 else n) for n in range(first, first + RECORDS)]
        data = bytes(batch(times, value=VALUE))
        for partition in range(partitions):
            produce(cluster, topic, partition, data)
    for partition in range(partitions):
        wait_for_local_start(cluster, topic, partition)
    return topic


def fetch(broker: Connection, wanted: list[tuple[str, int, int]], **fields: Any) -> list[Body]:
    """Topic, partition and offset of each. The response's partitions."""
    topics = [{"Topic": topic, "Partitions": [
        {"Partition": partition, "FetchOffset": offset, "PartitionMaxBytes": 1 << 20}]}
        for topic, partition, offset in wanted]
    response = broker.call("Fetch", 12, **{"ReplicaId": -1, "MaxWaitMs": LONG_MS, "MinBytes": 1,
                                           "SessionEpoch": -1, "Topics": topics, **fields})
    return [partition for topic in response["Responses"] for partition in topic["Partitions"]]


@contextmanager
def downloads(cluster: Cluster, topic: str, fault: str) -> Iterator[None]:
    topic_id = cluster.craft_json("topic", "describe", topic, "-b", cluster.bootstrap)[0]["topicId"]
    S3.inject(fault, "GET", f"{topic_id}/0/", times=None)
    try:
        yield
    finally:
        S3.heal()


def check_nothing_waits(leader: Connection, member: Member, topic: str, local: str) -> None:
    remote, other = fetch(leader, [(topic, 0, 0), (local, 0, 0)])
    assert (remote["ErrorCode"], remote["Records"], offsets_in(other)) == (0, b"", [0])
    remote, = fetch(leader, [(topic, 0, 0)])
    assert (remote["ErrorCode"], remote["Records"], remote["LogStartOffset"]) == (0, b"", 0)
    response = member.fetch()
    assert (response["ErrorCode"], acquired(response)) == (0, [])


@case
def a_store_in_trouble_delays_only_what_needs_it(cluster: Cluster) -> None:
    """KAFKA-15859, KAFKA-19599."""
    topic, local = filled(cluster, "trouble"), new_topic(cluster, "local", tiered=False)
    tiers.wait_until_tiered(cluster, topic, 0, BATCHES * RECORDS)
    produce(cluster, local, 0, bytes(batch([FIRST_MS])))
    queue = Queue(lambda node: dial(cluster, node), topic)
    with dial(cluster) as leader, queue.member() as member:
        with downloads(cluster, topic, "access denied"):
            assert listed(cluster, topic, FIRST_MS + 5,
                          timeout_ms=200)["ErrorCode"] == Error.REQUEST_TIMED_OUT
            check_nothing_waits(leader, member, topic, local)
            wait_for(lambda: "craft doctor" in cluster.craft(
                "consume", topic, "--from-beginning", "--until-end", "-b", cluster.bootstrap,
                "--timeout", "1", timeout=PATIENCE_S)[2], PATIENCE_S, "craft consume to give up")
            tried, failed = (
                metric(cluster.node("broker-1"),
                       f"kafka_server_brokertopicmetrics_remotefetch{name}_total", topic=topic)
                for name in ("requests", "errors"))
            assert tried > 0 and failed > 0, "as in Kafka, a read that fails is a request too"

            S3.faults[0].name = "stall"
            requests = len(S3.requests)
            wait_for(lambda: listed(cluster, topic, FIRST_MS + 5, timeout_ms=50)["ErrorCode"]
                     == Error.REQUEST_TIMED_OUT and any(verb == "GET" and S3.faults[0].key in key
                                                        for verb, key in S3.requests[requests:]),
                     PATIENCE_S, "a download that stalls")
            check_nothing_waits(leader, member, topic, local)
            earliest = listed(cluster, topic, EARLIEST)
            assert (earliest["ErrorCode"], earliest["Offset"]) == (0, 0)
            assert metric(cluster.node("broker-1"),
                          "kafka_server_delayedremotefetchmetrics_expires_total") > 0
            with dial(cluster) as gone:  # its search must not outlive it
                gone.send("ListOffsets", 7, ReplicaId=-1, Topics=[
                    {"Name": topic, "Partitions": [{"Timestamp": MAX_TIMESTAMP}]}])
        assert wait_for(lambda: offsets_in(fetch(leader, [(topic, 0, 0)])[0]), PATIENCE_S,
                        "records")[0] == 0
        assert offsets_in(fetch(leader, [(topic, 0, 0), (local, 0, 1)], MinBytes=2 << 20)[0])
        assert acquired(member.fetch(MaxWaitMs=LONG_MS, MinBytes=2 << 20))[0][0] == 0


def fetch_one_batch(leader: Connection, starts: list[tuple[str, int, int]]) -> list[list[int]]:
    """The first partition that is cached gets it. A block that was read to its end may not be."""
    partitions = fetch(leader, starts, MaxBytes=1)
    offsets = [offsets_in(p) for p in partitions]
    assert not any(p["ErrorCode"] for p in partitions), partitions
    assert [one for one in offsets if one] in ([], [[0, 1, 2, 3]]), offsets
    return offsets


@case
def consumers_read_both_tiers(cluster: Cluster) -> None:
    topic = filled(cluster, "both", 3)
    everything = list(range(BATCHES * RECORDS))
    for messages in read_all(cluster, topic).values():
        assert [message.offset() for message in messages] == everything
        assert all(message.value() == VALUE for message in messages)
    consumer = KafkaConsumer(bootstrap_servers=cluster.bootstrap, auto_offset_reset="earliest",
                             consumer_timeout_ms=PATIENCE_S * 1000)
    consumer.assign([TopicPartition(topic, 1)])
    assert [next(consumer).offset for _ in everything] == everything
    consumer.close()
    by_topic = "kafka_server_brokertopicmetrics_remotefetchbytes_total"
    assert metric(cluster.node("broker-1"), by_topic, topic=topic) > 3 * len(VALUE)

    # KAFKA-14915: all in one response. KAFKA-19462: only its first batch may exceed the limit.
    starts = [(topic, partition, 0) for partition in range(3)]
    with dial(cluster) as leader:
        wait_for(lambda: all(p["Records"] for p in fetch(leader, starts)), PATIENCE_S, "all three")
        wait_for(lambda: fetch_one_batch(leader, starts) == [[0, 1, 2, 3], [], []], PATIENCE_S,
                 "a batch of the first partition")
        assert sum(len(p["Records"]) for p in fetch(leader, starts, MaxBytes=350000)) <= 350000
        moved, = fetch(leader, starts[:1], ReplicaId=2)
        assert (moved["ErrorCode"],
                moved["LogStartOffset"]) == (Error.OFFSET_MOVED_TO_TIERED_STORAGE, 0)

    wait_for_local_start(cluster, topic, node=2)
    with dial(cluster, 2) as follower:
        assert wait_for(lambda: offsets_in(fetch(follower, [(topic, 0, 5)], RackId="rack-2")[0]),
                        PATIENCE_S, "records from the follower")[0] == 4


@case
def a_share_fetch_holds_an_eighth_of_the_cache(cluster: Cluster) -> None:
    partitions = range(5)  # the blocks of four are more than that
    topic = new_topic(cluster, "held", len(partitions))
    data = bytes(batch([FIRST_MS], value=b"v" * 900000))
    for partition in [*partitions, *partitions]:
        produce(cluster, topic, partition, data)
    queue = Queue(lambda node: dial(cluster, node), topic)
    for partition in partitions:
        wait_for_local_start(cluster, topic, partition)
        queue.ask_coordinator("InitializeShareGroupState", 0, Partition=partition, StateEpoch=2,
                              StartOffset=0)
    held: dict[int, list[Body]] = {partition: [] for partition in partitions}

    def take(member: Member, releases: bool) -> int:
        """From how many partitions it has acquired the first record."""
        member.fetch(Topics=[{"TopicId": queue.topic_id, "Partitions": [
            {"PartitionIndex": partition, "AcknowledgementBatches": acks if releases else []}
            for partition, acks in held.items()]}])
        got = [p["PartitionIndex"] for t in member.last["Responses"] for p in t["Partitions"]
               if any(first == 0 for first, _, _ in acquired(p))]
        for partition in got:
            held[partition] = [{"FirstOffset": 0, "LastOffset": 0, "AcknowledgeTypes": [RELEASE]}]
        return len(got)

    with queue.member() as member:
        wait_for(lambda: take(member, False) >= 0 and all(held.values()), PATIENCE_S, "all five")
        assert take(member, True) < len(partitions)


@case
def offsets_and_messages_are_found_in_both_tiers(cluster: Cluster) -> None:
    topic = filled(cluster, "found")
    end = BATCHES * RECORDS
    tiers.wait_until_tiered(cluster, topic, 0, end)
    shown = json.loads(http_get(cluster.node("broker-1"),
                                f"/console/messages?topic={topic}&offset=2&max=3")[1])
    assert [message["offset"] for message in shown["messages"]] == [2, 3, 4]
    for timestamp, offset in [(FIRST_MS + 6, 6), (FIRST_MS + 20, 9), (MAX_TIMESTAMP, 9),
                              (EARLIEST, 0), (LATEST_TIERED, end - 1), (PENDING_UPLOAD, end)]:
        found = listed(cluster, topic, timestamp)
        assert (found["ErrorCode"], found["Offset"], found["LeaderEpoch"]) == (0, offset, 0), found
    assert listed(cluster, topic, FIRST_MS + 1001)["Offset"] == -1
    row, = cluster.craft_json("topic", "describe", topic, "-b", cluster.bootstrap)[0]["tiers"]
    assert row.pop("localStartOffset") > 9
    assert row == {"partition": 0, "startOffset": 0, "lastTieredOffset": end - 1, "endOffset": end}

    since = Queue(lambda node: dial(cluster, node), topic, -1,
                  share_auto_offset_reset="by_duration:PT90M")
    with since.member() as member:
        assert member.take(MaxRecords=1)[0][0] == 0

    letters = lib.new_topic(cluster, "dlq.tiered", 1, 1, errors_deadletterqueue_group_enable="true")
    queue = Queue(lambda node: dial(cluster, node), topic,
                  errors_deadletterqueue_topic_name=letters,
                  errors_deadletterqueue_copy_record_enable="true")
    with queue.member() as member:
        assert member.take(MaxRecords=1) == [(0, RECORDS - 1, 1)]
        assert member.acknowledge((0, 0, REJECT)) == 0
        queue.wait_for_start(1)
    assert [message.value() for message in read_all(cluster, letters)[0]] == [VALUE]


@case
def epochs_that_have_left_the_disk_are_known(cluster: Cluster) -> None:
    topic = new_topic(cluster, "epochs")
    produce(cluster, topic, 0, bytes(batch([FIRST_MS] * RECORDS)))
    with Raw(cluster.address("broker-1")) as admin:
        for replicas in [2, 1], [1, 2]:
            admin.alter_reassignments({(topic, 0): replicas})

            def leads() -> bool:
                admin.elect_leaders(PREFERRED, [(topic, 0)])
                return cluster.leader_of(topic, 0) == f"broker-{replicas[0]}"
            wait_for(leads, PATIENCE_S, "another leader")
    for _ in range(BATCHES):
        produce(cluster, topic, 0, bytes(batch([FIRST_MS + 1] * RECORDS, value=VALUE)))
    assert wait_for_local_start(cluster, topic) > RECORDS
    with dial(cluster) as leader:
        def end_of_first_epoch() -> tuple[int, int, int]:
            end = leader.call("OffsetForLeaderEpoch", 4, ReplicaId=-1, Topics=[
                {"Topic": topic, "Partitions": [{"LeaderEpoch": 0}]}])["Topics"][0]["Partitions"][0]
            return end["ErrorCode"], end["LeaderEpoch"], end["EndOffset"]
        wait_for(lambda: end_of_first_epoch()[0] != Error.KAFKA_STORAGE_ERROR, PATIENCE_S,
                 "a footer")
        assert end_of_first_epoch() == (0, 0, RECORDS)
    second = listed(cluster, topic, FIRST_MS + 1)
    assert second["Offset"] == RECORDS and second["LeaderEpoch"] >= 2, second


@case
def aborted_records_stay_hidden(cluster: Cluster) -> None:
    """The second transaction begins in the store and is aborted in the local log."""
    topic = new_topic(cluster, "aborted")
    producer = producer_of(cluster, lib.unique("writer"))
    write(producer, topic, ["a"])
    write(producer, topic, ["x"], commit=False)
    write(producer, topic, ["b"])
    write(producer, topic, ["y" * 300000] * 5, commit=False)
    write(producer, topic, ["c"])
    local_start = wait_for_local_start(cluster, topic)
    assert read_to_end(cluster, topic) == ["a", "b", "c"]
    assert len(read_to_end(cluster, topic, "read_uncommitted")) == 9
    with dial(cluster) as leader:
        local, = fetch(leader, [(topic, 0, local_start)], IsolationLevel=1)
    assert [txn["FirstOffset"] for txn in local["AbortedTransactions"]] == [6], local_start


@case
def the_quota_holds_up_remote_reads_only(cluster: Cluster) -> None:
    topic = filled(cluster, "quota")
    setting = "remote.log.manager.fetch.max.bytes.per.second"
    with dial(cluster) as leader:
        def alter(operation: int) -> None:
            response = leader.call("IncrementalAlterConfigs", 1, Resources=[{
                "ResourceType": 4, "ResourceName": "",
                "Configs": [{"Name": setting, "ConfigOperation": operation, "Value": "1"}]}])
            assert response["Responses"][0]["ErrorCode"] == 0, response

        def is_served(offset: int) -> bool:
            return bool(fetch(leader, [(topic, 0, offset)], MaxWaitMs=10)[0]["Records"])

        wait_for(lambda: is_served(0), PATIENCE_S, "records")
        alter(0)
        throttle = "kafka_server_remotelogmanager_remote_fetch_throttle_time_avg"
        wait_for(lambda: not is_served(0) and metric(cluster.node("broker-1"), throttle) > 60000,
                 PATIENCE_S, "the throttle")
        assert not is_served(0) and is_served(BATCHES * RECORDS - 1)
        alter(1)
        wait_for(lambda: is_served(0), PATIENCE_S, "records without a quota")


main(controllers=1, brokers=2, racks=2, overrides=[
    *tiers.settings(S3.settings()), "craft.http.listener=127.0.0.1:0",
    "remote.fetch.max.wait.ms=200", f"craft.remote.cache.bytes={24 << 20}",
    "replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector",
    "share.coordinator.state.topic.num.partitions=1", "transaction.state.log.num.partitions=1",
    "offsets.topic.num.partitions=1"])
