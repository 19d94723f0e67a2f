#!/usr/bin/python3
"""Requests that brokers answer themselves and that the packaged clients cannot make."""
import contextlib
import glob
import os
import socket
import time
from collections import Counter
from typing import Any

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewPartitions

from batches import GZIP, batch
from cli_lib import at
from lib import (Cluster, Error, case, committed_offsets, create_topic, main, metric, new_topic,
                 produce_all, read_all, unique, wait_for)
from wire import Connection, request

OFFSETS_TOPIC = "__consumer_offsets"
THROTTLED = "craft_quota_throttled_seconds_total"
QUOTAS = ("producer_byte_rate", "consumer_byte_rate", "request_percentage",
          "controller_mutation_rate", "connection_creation_rate")

LATEST, EARLIEST, MAX_TIMESTAMP, EARLIEST_LOCAL, LATEST_TIERED = -1, -2, -3, -4, -5
EARLIEST_PENDING_UPLOAD = -6


def connect(cluster, node):
    return Connection("127.0.0.1", cluster.port(node))


def followers(cluster, topic, partition=0):
    leader = cluster.leader_of(topic, partition)
    return [node for node in cluster.brokers if node != leader]


def produce(cluster, topic, count, **config):
    return produce_all(cluster, topic, [{"value": b"%d" % n, "partition": 0, "timestamp": 1000 + n}
                                        for n in range(count)], **config)


# ---- DeleteRecords ----
def delete(cluster, node, topic, offset, version=2, timeout_ms=10000):
    """(error code, low watermark)"""
    with connect(cluster, node) as connection:
        answer = connection.call("DeleteRecords", version, TimeoutMs=timeout_ms, Topics=[
            {"Name": topic, "Partitions": [{"PartitionIndex": 0, "Offset": offset}]}])
    found = answer["Topics"][0]["Partitions"][0]
    return found["ErrorCode"], found["LowWatermark"]


def list_offset(cluster, node, topic, timestamp, version=9, **more):
    with connect(cluster, node) as connection:
        answer = connection.call("ListOffsets", version, Topics=[
            {"Name": topic, "Partitions": [{"PartitionIndex": 0, "Timestamp": timestamp}]}],
            **{"ReplicaId": -1, **more})
    return answer["Topics"][0]["Partitions"][0]


def earliest(cluster, topic):
    return list_offset(cluster, cluster.leader_of(topic, 0), topic, EARLIEST)["Offset"]


@case
def deleted_records_are_gone_on_all_replicas(cluster):
    topic = new_topic(cluster, "delete")
    produce(cluster, topic, 100)
    leader = cluster.leader_of(topic, 0)
    for version, offset in ((0, 10), (1, 20), (2, 40)):
        assert delete(cluster, leader, topic, offset, version) == (Error.NONE, offset)
        assert earliest(cluster, topic) == offset
    assert delete(cluster, leader, topic, 30) == (Error.NONE, 40), "the log start never goes back"
    assert [m.offset() for m in read_all(cluster, topic)[0]] == list(range(40, 100))
    for node in cluster.brokers:
        # A debugging client may ask followers, too.
        found = list_offset(cluster, node, topic, EARLIEST, ReplicaId=-2)
        assert (found["ErrorCode"], found["Offset"]) == (Error.NONE, 40), node
    assert delete(cluster, leader, topic, -1) == (Error.NONE, 100), "-1 is the high watermark"
    assert read_all(cluster, topic)[0] == []
    produce(cluster, topic, 1)
    assert [m.offset() for m in read_all(cluster, topic)[0]] == [100]


@case
def what_cannot_be_deleted(cluster):
    topic = new_topic(cluster, "refused")
    compacted = new_topic(cluster, "compacted", cleanup_policy="compact")
    produce(cluster, topic, 10)
    leader = cluster.leader_of(topic, 0)
    assert delete(cluster, leader, topic, 11) == (Error.OFFSET_OUT_OF_RANGE, -1)
    assert delete(cluster, leader, topic, -2) == (Error.OFFSET_OUT_OF_RANGE, -1)
    assert delete(cluster, leader, unique("nothing"), 0) == (Error.UNKNOWN_TOPIC_OR_PARTITION, -1)
    assert delete(cluster, leader, OFFSETS_TOPIC, 0) == (Error.INVALID_TOPIC_EXCEPTION, -1)
    other = followers(cluster, topic)[0]
    assert delete(cluster, other, topic, 5) == (Error.NOT_LEADER_OR_FOLLOWER, -1)
    leader = cluster.leader_of(compacted, 0)
    assert delete(cluster, leader, compacted, 0) == (Error.POLICY_VIOLATION, -1)
    assert earliest(cluster, topic) == 0


@case
def a_silent_follower_is_waited_for_and_a_dead_one_is_not(cluster):
    topic = new_topic(cluster, "silent", flush_messages=1)
    produce(cluster, topic, 20)
    leader = cluster.leader_of(topic, 0)
    silent = followers(cluster, topic)[0]
    cluster.pause(silent)
    try:
        assert delete(cluster, leader, topic, 7, timeout_ms=300) == (Error.REQUEST_TIMED_OUT, 0)
        assert earliest(cluster, topic) == 7, "the leader's log begins there all the same"
        with connect(cluster, leader) as connection:
            response = connection.call("Produce", 9, Acks=-1, TimeoutMs=0, TopicData=[
                {"Name": topic, "PartitionData": [{"Records": bytes(batch([1000]))}]}])
        result, = response["Responses"][0]["PartitionResponses"]
        assert result["ErrorCode"] == Error.REQUEST_TIMED_OUT
    finally:
        cluster.resume(silent)
    wait_for(lambda: delete(cluster, leader, topic, 7) == (Error.NONE, 7), 20, "the low watermark")
    cluster.kill(silent)
    wait_for(lambda: delete(cluster, leader, topic, 9) == (Error.NONE, 9), 20, "the rest to count")
    with connect(cluster, leader) as connection:
        for version, code, count in (0, Error.REPLICA_NOT_AVAILABLE, 2), (1, Error.NONE, 3):
            response = connection.call("Metadata", version, Topics=[{"Name": topic}])
            found, = response["Topics"][0]["Partitions"]
            assert (found["ErrorCode"], len(found["ReplicaNodes"])) == (code, count), found
    cluster.start(silent)
    cluster.wait_until_whole()


def segments(cluster, node, topic):
    return sorted(os.path.basename(path) for path in
                  glob.glob(os.path.join(cluster.dir, node, topic + "-0", "*.log*")))


@case
def segments_below_the_log_start_are_removed(cluster):
    topic = new_topic(cluster, "segments", segment_bytes=1 << 20, file_delete_delay_ms=200)
    produce_all(cluster, topic, [{"value": bytes(100000)} for _ in range(40)])
    leader = cluster.leader_of(topic, 0)
    before = {node: segments(cluster, node, topic) for node in cluster.brokers}
    assert all(len(found) >= 4 for found in before.values()), before
    assert delete(cluster, leader, topic, 39) == (Error.NONE, 39)
    wait_for(lambda: all(segments(cluster, node, topic) == found[-1:]
                         for node, found in before.items()), 20, "old segments to go")
    assert [m.offset() for m in read_all(cluster, topic)[0]] == [39]


@case
def the_log_start_survives_kill_9(cluster):
    topic = new_topic(cluster, "restart")
    produce(cluster, topic, 50)
    assert delete(cluster, cluster.leader_of(topic, 0), topic, 33) == (Error.NONE, 33)
    cluster.kill()
    cluster.start()
    cluster.wait_until_whole()
    assert earliest(cluster, topic) == 33
    assert [m.offset() for m in read_all(cluster, topic)[0]] == list(range(33, 50))


# ---- groups ----
def coordinator(cluster, group):
    with connect(cluster, "broker-1") as connection:
        def ask():
            found = connection.call("FindCoordinator", 3, Key=group, KeyType=0)
            return found if found["ErrorCode"] == Error.NONE else None
        return f"broker-{wait_for(ask, 30, 'a coordinator')['NodeId']}"


def commit(cluster, group, topic, offset):
    consumer = Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": group})

    def committed():
        return consumer.commit(offsets=[TopicPartition(topic, 0, offset)], asynchronous=False)
    wait_for(committed, 30, "a commit")
    consumer.close()


def committed_offset(cluster, group, topic):
    consumer = Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": group})
    found = committed_offsets(consumer, topic)[0]
    consumer.close()
    return found


def delete_groups(cluster, node, *groups, version=2):
    with connect(cluster, node) as connection:
        answer = connection.call("DeleteGroups", version, GroupsNames=list(groups))
    return {result["GroupId"]: result["ErrorCode"] for result in answer["Results"]}


@case
def groups_are_deleted_each_by_its_coordinator(cluster):
    topic = new_topic(cluster, "groups")
    groups = [unique("group") for _ in range(12)]
    for group in groups:
        commit(cluster, group, topic, 5)
    at = {group: coordinator(cluster, group) for group in groups}
    node = at[groups[0]]
    nobody = next(name for name in (unique("nobody") for _ in range(1000))
                  if coordinator(cluster, name) == node)
    answers = delete_groups(cluster, node, *groups, nobody, groups[0])
    expected = {group: Error.NONE if at[group] == node else Error.NOT_COORDINATOR
                for group in groups}
    assert answers == {**expected, nobody: Error.GROUP_ID_NOT_FOUND}, answers
    for group in groups:
        left = 5 if at[group] != node else -1001
        assert committed_offset(cluster, group, topic) == left, group
    assert delete_groups(cluster, node) == {}


@case
def a_group_with_members_stays(cluster):
    topic = new_topic(cluster, "members")
    group = unique("members")
    consumer = Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": group,
                         "auto.offset.reset": "earliest"})
    consumer.subscribe([topic])
    wait_for(lambda: consumer.poll(0.1) or consumer.assignment(), 30, "an assignment")
    node = coordinator(cluster, group)
    assert delete_groups(cluster, node, group) == {group: Error.NON_EMPTY_GROUP}
    consumer.commit(offsets=[TopicPartition(topic, 0, 0)], asynchronous=False)
    found = delete_offsets(cluster, node, group, topic, [0])
    assert found == {(topic, 0): Error.GROUP_SUBSCRIBED_TO_TOPIC}, found
    consumer.close()
    assert delete_groups(cluster, node, group) == {group: Error.NONE}


@case
def members_of_the_new_protocol_notice_topics(cluster):
    """KIP-848: topics that come, grow and go change what members are assigned."""
    prefix = unique("noticed")
    group = unique("noticing")
    # FindCoordinator makes its topic, which would be one more change.
    node = coordinator(cluster, group)
    mine = set()

    with connect(cluster, node) as connection:
        def ask(member_epoch, **more):
            owned = None if member_epoch else []
            return connection.call(
                "ConsumerGroupHeartbeat", 1, GroupId=group, MemberId="m", MemberEpoch=member_epoch,
                **{"TopicPartitions": owned, **more})

        def beat(*args, **more):
            answer = ask(*args, **more)
            assert answer["ErrorCode"] == Error.NONE, answer
            return answer

        def join():  # the coordinator may be loading still
            answer = ask(0, RebalanceTimeoutMs=60000, SubscribedTopicRegex=prefix + "-.*")
            return answer if answer["ErrorCode"] == Error.NONE else None

        epoch = wait_for(join, 30, "a member")["MemberEpoch"]

        def assigned(count):
            """Takes what it is given, as a client does, until it is that many partitions."""
            def taken():
                nonlocal epoch, mine
                answer = beat(epoch)
                epoch = answer["MemberEpoch"]
                if answer["Assignment"] is not None:
                    topics = answer["Assignment"]["TopicPartitions"]
                    mine = {(t["TopicId"], p) for t in topics for p in t["Partitions"]}
                    beat(epoch, TopicPartitions=topics)
                return len(mine) == count
            wait_for(taken, 20, f"{count} partitions")

        create_topic(cluster, prefix + "-a", 2)
        assigned(2)
        create_topic(cluster, prefix + "-b", 3)
        assigned(5)
        client = AdminClient({"bootstrap.servers": cluster.bootstrap})
        client.create_partitions([NewPartitions(prefix + "-a", 4)])[prefix + "-a"].result(30)
        assigned(7)
        client.delete_topics([prefix + "-b"])[prefix + "-b"].result(30)
        assigned(4)
        beat(-1)


def delete_offsets(cluster, node, group, topic, partitions):
    """{(topic, partition): error}, or the error of the whole request."""
    with connect(cluster, node) as connection:
        answer = connection.call("OffsetDelete", 0, GroupId=group, Topics=[
            {"Name": topic, "Partitions": [{"PartitionIndex": p} for p in partitions]}])
    if answer["ErrorCode"] != Error.NONE:
        return answer["ErrorCode"]
    return {(t["Name"], p["PartitionIndex"]): p["ErrorCode"]
            for t in answer["Topics"] for p in t["Partitions"]}


@case
def offsets_are_deleted(cluster):
    topic = new_topic(cluster, "offsets")
    group = unique("offsets")
    commit(cluster, group, topic, 3)
    node = coordinator(cluster, group)
    found = delete_offsets(cluster, node, group, topic, [0, 9])
    assert found == {(topic, 0): Error.NONE, (topic, 9): Error.UNKNOWN_TOPIC_OR_PARTITION}, found
    assert committed_offset(cluster, group, topic) == -1001
    nowhere = unique("nowhere")
    found = delete_offsets(cluster, node, group, nowhere, [0])
    assert found in ({(nowhere, 0): Error.UNKNOWN_TOPIC_OR_PARTITION}, Error.GROUP_ID_NOT_FOUND), \
        found
    stranger = next(n for n in cluster.brokers if n != node)
    assert delete_offsets(cluster, stranger, group, topic, [0]) == Error.NOT_COORDINATOR


# ---- what there is ----
@case
def metadata_tells_of_a_topic_that_it_creates(cluster):
    with connect(cluster, "broker-1") as broker:
        for version, code in (8, Error.LEADER_NOT_AVAILABLE), (9, Error.UNKNOWN_TOPIC_OR_PARTITION):
            def error(version=version, name=unique("automatic")):
                response = broker.call("Metadata", version, Topics=[{"Name": name}])
                return response["Topics"][0]["ErrorCode"]
            assert error() == code
            wait_for(lambda error=error: error() == Error.NONE, 30, "the topic")


@case
def producers_are_described(cluster):
    topic = new_topic(cluster, "producers")
    produce(cluster, topic, 30, **{"enable.idempotence": True, "batch.num.messages": 10})

    def describe(node, name, index=0):
        with connect(cluster, node) as connection:
            answer = connection.call("DescribeProducers", 0, Topics=[
                {"Name": name, "PartitionIndexes": [index]}])
        return answer["Topics"][0]["Partitions"][0]
    leader = cluster.leader_of(topic, 0)
    found = describe(leader, topic)
    assert found["ErrorCode"] == Error.NONE and len(found["ActiveProducers"]) == 1, found
    producer = found["ActiveProducers"][0]
    assert producer["ProducerId"] >= 0 and producer["LastSequence"] == 29, producer
    assert producer["LastTimestamp"] == 1029 and producer["CurrentTxnStartOffset"] == -1, producer
    assert describe(followers(cluster, topic)[0], topic) == found
    single = new_topic(cluster, "single", replicas=1)
    for node, name, index, error in (
            (followers(cluster, single)[0], single, 0, Error.NOT_LEADER_OR_FOLLOWER),
            (leader, topic, 1, Error.UNKNOWN_TOPIC_OR_PARTITION),
            (leader, unique("nothing"), 0, Error.UNKNOWN_TOPIC_OR_PARTITION),
            (leader, "not legal", 0, Error.INVALID_TOPIC_EXCEPTION)):
        found = describe(node, name, index)
        assert found["ErrorCode"] == error and found["ErrorMessage"], found
    at(cluster, "topic", "delete", single)


@case
def topic_partitions_are_described_page_by_page(cluster):
    prefix = unique("pages")
    names = [create_topic(cluster, f"{prefix}-{letter}", partitions=count)
             for letter, count in (("a", 3), ("b", 1), ("c", 4))]
    whole = [(names[0], p) for p in range(3)] + [(names[1], 0)] + [(names[2], p) for p in range(4)]
    with connect(cluster, "broker-2") as connection:
        def pages(limit, topics):
            cursor, found = None, []
            while True:
                answer = connection.call("DescribeTopicPartitions", 0, Topics=topics,
                                         ResponsePartitionLimit=limit, Cursor=cursor)
                page = [(t["Name"], p["PartitionIndex"])
                        for t in answer["Topics"] for p in t["Partitions"]]
                assert len(page) <= limit, page
                assert all(t["ErrorCode"] == Error.NONE and len(p["ReplicaNodes"]) == 3
                           and p["LeaderId"] > 0 and p["EligibleLeaderReplicas"] == []
                           for t in answer["Topics"] for p in t["Partitions"]), answer
                found += page
                cursor = answer["NextCursor"]
                if cursor is None:
                    return found
        wanted = [{"Name": name} for name in (names[2], names[0], names[1], names[0])]
        for limit in (1, 2, 3, 4, 7, 8, 2000):
            assert pages(limit, wanted) == whole, limit
            everything = [found for found in pages(limit, []) if found[0] in names]
            assert everything == whole, limit
        answer = connection.call("DescribeTopicPartitions", 0, Topics=[
            {"Name": unique("nothing")}, {"Name": "not legal"}])
        assert [t["ErrorCode"] for t in answer["Topics"]] == [
            Error.INVALID_TOPIC_EXCEPTION, Error.UNKNOWN_TOPIC_OR_PARTITION], answer
        for cursor in ({"TopicName": "elsewhere", "PartitionIndex": 0},
                       {"TopicName": names[0], "PartitionIndex": -1}):
            answer = connection.call("DescribeTopicPartitions", 0, Topics=[{"Name": names[0]}],
                                     Cursor=cursor)
            assert [t["ErrorCode"] for t in answer["Topics"]] == [Error.INVALID_REQUEST], answer


@case
def config_resources_are_listed(cluster):
    topic = new_topic(cluster, "resources")
    with connect(cluster, "broker-3") as connection:
        def listed(version, **fields):
            answer = connection.call("ListConfigResources", version, **fields)
            assert answer["ErrorCode"] == Error.NONE, answer
            return {(r["ResourceType"], r["ResourceName"]) for r in answer["ConfigResources"]}
        assert listed(0) == set(), "version 0 knows client metrics only"
        brokers = {(kind, str(n)) for kind in (4, 8) for n in (1, 2, 3)}
        assert listed(1) >= brokers | {(2, topic)}
        assert listed(1, ResourceTypes=[4, 8]) == brokers
        answer = connection.call("ListConfigResources", 1, ResourceTypes=[2, 77])
        assert answer["ErrorCode"] == Error.UNSUPPORTED_VERSION and not answer["ConfigResources"], \
            answer


@case
def timestamps_with_a_meaning(cluster):
    topic = new_topic(cluster, "timestamps")
    produce_all(cluster, topic, [{"value": b"v", "timestamp": time}
                                 for time in (5000, 9000, 7000)], **{"batch.num.messages": 1})
    leader = cluster.leader_of(topic, 0)
    delete(cluster, leader, topic, 1)

    def ask(timestamp, version=10, **more):
        found = list_offset(cluster, leader, topic, timestamp, version, **more)
        return found["ErrorCode"], found["Offset"], found["Timestamp"]
    assert ask(LATEST) == (Error.NONE, 3, -1)
    assert ask(EARLIEST) == ask(EARLIEST_LOCAL) == (Error.NONE, 1, -1)
    assert ask(MAX_TIMESTAMP) == (Error.NONE, 1, 9000)
    assert ask(LATEST_TIERED) == (Error.NONE, -1, -1), "there is no tiered storage"
    assert ask(EARLIEST_PENDING_UPLOAD, 11) == (Error.NONE, -1, -1)
    assert ask(6000) == (Error.NONE, 1, 9000)
    assert ask(9001) == (Error.NONE, -1, -1)
    for timestamp, version in ((MAX_TIMESTAMP, 6), (EARLIEST_LOCAL, 7), (LATEST_TIERED, 8),
                               (EARLIEST_PENDING_UPLOAD, 10), (-7, 11), (-2**63, 11)):
        assert ask(timestamp, version) == (Error.UNSUPPORTED_VERSION, -1, -1), (timestamp, version)
    with connect(cluster, leader) as connection:
        twice = [{"PartitionIndex": 0, "Timestamp": LATEST}] * 2
        answer = connection.call("ListOffsets", 9, ReplicaId=-1,
                                 Topics=[{"Name": topic, "Partitions": twice}])
    errors = [p["ErrorCode"] for p in answer["Topics"][0]["Partitions"]]
    assert errors == [Error.INVALID_REQUEST] * 2, errors


@case
def who_means_another_node_is_told(cluster):
    """KIP-1242: an address may belong to another node, or another cluster, by now."""
    cluster_id = cluster.metadata().cluster_id
    for node, number in (("broker-2", 2), ("controller-1", 3001)):
        for meant, expected in (((None, -1), Error.NONE), ((cluster_id, number), Error.NONE),
                                ((cluster_id, number + 1), Error.REBOOTSTRAP_REQUIRED),
                                (("another", number), Error.REBOOTSTRAP_REQUIRED),
                                ((cluster_id, -1), Error.INVALID_REQUEST),
                                ((None, number), Error.INVALID_REQUEST)):
            with connect(cluster, node) as connection:
                answer = connection.call("ApiVersions", 5, ClusterId=meant[0], NodeId=meant[1])
            assert answer["ErrorCode"] == expected, (node, meant, answer["ErrorCode"])


@case
def consumers_that_may_not_know_zstd_are_told(cluster):
    topic = new_topic(cluster, "zstd", compression_type="zstd")
    produce(cluster, topic, 3)
    with connect(cluster, cluster.leader_of(topic, 0)) as leader:
        for version, code in (9, Error.UNSUPPORTED_COMPRESSION_TYPE), (10, Error.NONE):
            answer = leader.call("Fetch", version, ReplicaId=-1, MaxWaitMs=100, MaxBytes=10000,
                                 SessionEpoch=-1, Topics=[{"Topic": topic, "Partitions": [
                                     {"Partition": 0, "PartitionMaxBytes": 10000}]}])
            found = answer["Responses"][0]["Partitions"][0]
            assert found["ErrorCode"] == code and bool(found["Records"]) == (code == Error.NONE), \
                found


def quota(cluster, verb, kind, name, setting):
    """Sets or unsets it. Each broker knows of it afterwards: it hears from the controller a moment
    after who asked."""
    status, _, err = cluster.craft("quota", verb, kind, name, setting,
                                   "--bootstrap-server", cluster.bootstrap)
    assert status == 0, err

    def knows(node):
        with connect(cluster, node) as connection:
            described = connection.call("DescribeClientQuotas", 1, Components=[], Strict=False)
        return any(entity["EntityName"] == name and value["Key"] == setting.split("=")[0]
                   for entry in described["Entries"] or [] for entity in entry["Entity"]
                   for value in entry["Values"])
    cluster.settle()
    assert all(knows(node) == (verb == "set") for node in cluster.brokers)


def throttled_ms(cluster: Cluster) -> Counter[str]:
    """By kind of quota, summed over all nodes."""
    total: Counter[str] = Counter()
    for node in (*cluster.brokers, *cluster.controllers):
        for kind in QUOTAS:
            total[kind] += round(1000 * metric(cluster.node(node), THROTTLED, quota=kind))
    return total


@case
def a_throttled_client_is_counted_and_logged_once(cluster: Cluster) -> None:
    topic, client = new_topic(cluster, "seen"), unique("seen")
    leader = cluster.leader_of(topic, 0)
    before = throttled_ms(cluster)
    quota(cluster, "set", "client", client, "producer_byte_rate=1")
    for _ in range(2):
        with connect(cluster, leader) as connection:
            response = connection.call("Produce", 8, client_id=client, Acks=1, TopicData=[
                {"Name": topic, "PartitionData": [{"Index": 0, "Records": bytes(batch([0]))}]}])
        assert response["ThrottleTimeMs"] == 25000, response
    quota(cluster, "unset", "client", client, "producer_byte_rate")
    assert throttled_ms(cluster) - before == {"producer_byte_rate": 50000}
    line = ("throttled quota=producer_byte_rate throttle_ms=25000 principal=User:ANONYMOUS "
            f"client_id={client} host=127.0.0.1")
    assert cluster.node(leader).log().count(line) == 1


@case
def clients_over_their_quota_wait(cluster):
    """Told so by throttle_time_ms, and not read from meanwhile; others are, and a change counts for
    connections that are there."""
    topic = new_topic(cluster, "quota")
    client = unique("greedy")
    address = "--bootstrap-server", cluster.bootstrap
    throttled = []
    producer = Producer({"bootstrap.servers": cluster.bootstrap, "client.id": client,
                         "throttle_cb": throttled.append})
    other, errors = Producer({"bootstrap.servers": cluster.bootstrap}), []

    def send(size, sender=producer):
        began = time.monotonic()
        sender.produce(topic, b"x" * size, partition=0, on_delivery=lambda e, _: errors.append(e))
        assert sender.flush(30) == 0 and not any(errors), errors
        return time.monotonic() - began
    send(10)
    send(10, other)  # the first record of a producer may take librdkafka a second
    quota(cluster, "set", "client", client, "producer_byte_rate=10000")
    assert cluster.craft_json("quota", "list", "client", client, *address) == [
        {"user": None, "clientId": client, "ip": None, "quota": "producer_byte_rate",
         "value": "10000"}]
    send(115000)  # of ten seconds' 100,000: 1.5 s to wait
    wait_for(lambda: producer.poll(0.1) is not None and throttled, 10, "the client is told")
    assert 1 < throttled[-1].throttle_time < 3, throttled[-1].throttle_time
    send(10, other)  # another client does not wait
    assert send(10) > 0.5
    quota(cluster, "unset", "client", client, "producer_byte_rate")
    send(10)  # it still waits for as long as the last response has said
    assert throttled[-1].throttle_time == 0, throttled[-1].throttle_time


@case
def the_request_quota_counts_the_work_of_threads(cluster: Cluster) -> None:
    """Both requests decompress a batch, outside the main loop. A client with 1 % has a burst of
    0.1 s, and the broker must throttle it before it has used three times that."""
    topic, now = new_topic(cluster, "packed"), int(time.time() * 1000)
    leader = cluster.leader_of(topic, 0)
    records = bytes(batch([now] * 40000 + [now + 1], codec=GZIP, value=b"x"))
    requests: dict[str, dict[str, Any]] = {
        "Produce": {"Acks": 1, "TimeoutMs": 10000, "TopicData": [
            {"Name": topic, "PartitionData": [{"Index": 0, "Records": records}]}]},
        "ListOffsets": {"ReplicaId": -1, "Topics": [
            {"Name": topic, "Partitions": [{"PartitionIndex": 0, "Timestamp": now + 1}]}]}}
    cpu_s = cluster.node(leader).cpu_s
    for api, fields in requests.items():
        client = unique("busy")
        quota(cluster, "set", "client", client, "request_percentage=1")
        before, began, began_cpu_s = throttled_ms(cluster), time.monotonic(), cpu_s()
        with connect(cluster, leader) as connection:
            while connection.call(api, 7, client_id=client, **fields)["ThrottleTimeMs"] == 0:
                allowed_s = (10 + time.monotonic() - began) / 100
                assert cpu_s() - began_cpu_s < 3 * allowed_s, api
        assert set(throttled_ms(cluster) - before) == {"request_percentage"}
        quota(cluster, "unset", "client", client, "request_percentage")


@case
def a_small_quota_delivers_everything(cluster):
    """More than may come at once: the consumer waits in between, and its fetch session goes on."""
    topic = new_topic(cluster, "small")
    client = unique("slow")
    produce_all(cluster, topic, [{"value": os.urandom(300000)} for _ in range(7)])
    quota(cluster, "set", "client", client, "consumer_byte_rate=150000")
    assert len(read_all(cluster, topic, **{"client.id": client})[0]) == 7
    quota(cluster, "unset", "client", client, "consumer_byte_rate")


@case
def a_new_connection_gets_no_records_over_the_quota(cluster):
    topic, client = new_topic(cluster, "shared"), unique("many")
    produce_all(cluster, topic, [{"value": os.urandom(100000)}])
    quota(cluster, "set", "client", client, "consumer_byte_rate=100")

    def fetch(client_id):
        with connect(cluster, cluster.leader_of(topic, 0)) as leader:
            answer = leader.call("Fetch", 11, client_id=client_id, ReplicaId=-1, MaxWaitMs=60000,
                                 MinBytes=1, SessionEpoch=-1, Topics=[
                                     {"Topic": topic, "Partitions": [
                                         {"Partition": 0, "PartitionMaxBytes": 10000}]}])
        found = answer["Responses"][0]["Partitions"][0]
        assert found["ErrorCode"] == Error.NONE, found
        return bool(found["Records"]), answer["ThrottleTimeMs"] > 0
    assert fetch(client) == (True, True)
    assert fetch(client) == (False, True)
    assert fetch("another") == (True, False)
    quota(cluster, "unset", "client", client, "consumer_byte_rate")
    assert fetch(client) == (True, False)


@case
def addresses_connect_at_their_rate(cluster):
    """Ten seconds' worth at once; who comes too soon is closed after a while, without an answer."""
    address, port, burst, many = "127.0.0.9", cluster.port("broker-1"), 10, 40

    def is_served(connection):
        try:
            connection.sendall(request("ApiVersions", 0))
            return connection.recv(1) != b""
        except (BrokenPipeError, ConnectionResetError):
            return False

    def served(count):
        """Of so many that come at once."""
        with contextlib.ExitStack() as all_of_them:
            opened = [all_of_them.enter_context(
                socket.create_connection(("127.0.0.1", port), 30, (address, 0)))
                for _ in range(count)]
            return sum(map(is_served, opened))

    quota(cluster, "set", "ip", address, "connection_creation_rate=1")
    began = time.monotonic()
    count = served(many)
    assert burst <= count <= burst + time.monotonic() - began + 1, count
    assert count < many
    assert throttled_ms(cluster)["connection_creation_rate"] > 0
    quota(cluster, "unset", "ip", address, "connection_creation_rate")
    assert served(many) == many


@case
def who_creates_too_much_waits_for_what_the_controller_says(cluster):
    """Clients that do not know THROTTLING_QUOTA_EXCEEDED get their topic, and wait afterwards."""
    client, room = unique("creator"), 11  # partitions of a rate of 1

    def create(connection, version):
        topic = {"Name": unique("made"), "NumPartitions": room + 2, "ReplicationFactor": 1,
                 "Assignments": [], "Configs": []}
        answer = connection.call("CreateTopics", version, client_id=client, Topics=[topic],
                                 timeoutMs=10000, validateOnly=False)
        return answer["Topics"][0]["ErrorCode"], answer["ThrottleTimeMs"]
    quota(cluster, "set", "client", client, "controller_mutation_rate=1")
    before = throttled_ms(cluster)
    with connect(cluster, "broker-1") as connection:
        error, wait_ms = create(connection, 5)
        assert error == Error.NONE and 1000 < wait_ms <= 2000, (error, wait_ms)
        began = time.monotonic()
        connection.call("ApiVersions", 0)
        assert time.monotonic() - began > wait_ms / 1000 - 0.2
    assert throttled_ms(cluster) - before == {"controller_mutation_rate": wait_ms}
    quota(cluster, "unset", "client", client, "controller_mutation_rate")


@case
def the_mutation_quota_is_checked_topic_by_topic(cluster):
    """Each client has 1.1 partitions left, so its first topic passes and puts it into debt."""
    names = [unique("first"), unique("second")]

    def check(api, version, results, **fields):
        client = unique("bulk")
        quota(cluster, "set", "client", client, "controller_mutation_rate=0.1")
        with connect(cluster, "broker-1") as connection:
            answer = connection.call(api, version, client_id=client, **fields)
        codes = {result["Name"]: result["ErrorCode"] for result in answer[results]}
        assert [codes[name] for name in names] == [Error.NONE, Error.THROTTLING_QUOTA_EXCEEDED], api
        assert answer["ThrottleTimeMs"] > 10000, answer
        quota(cluster, "unset", "client", client, "controller_mutation_rate")
    check("CreateTopics", 6, "Topics", timeoutMs=10000, Topics=[
        {"Name": name, "NumPartitions": 3, "ReplicationFactor": 1} for name in names])
    create_topic(cluster, names[1], 3, 1)
    check("CreatePartitions", 3, "Results", TimeoutMs=10000, Topics=[
        {"Name": name, "Count": 6, "Assignments": None} for name in names])
    check("DeleteTopics", 5, "Responses", TimeoutMs=10000, TopicNames=names)


# ---- pipelining ----
@case
def metadata_behind_a_parked_fetch_is_not_stale(cluster):
    """Clients without leader epochs take the last Metadata response for the newest. If librdkafka
    2.0.2 is sent back to a former leader and at once forth again, it stays at the former one."""
    topic, later = unique("parked"), unique("later")
    create_topic(cluster, topic, 1)
    produce(cluster, topic, 1)
    leader = cluster.leader_of(topic, 0)
    query = {"Topics": [{"Name": later}], "AllowAutoTopicCreation": False}
    with connect(cluster, leader) as client, connect(cluster, leader) as other:
        fetch = client.send("Fetch", 4, ReplicaId=-1, MaxWaitMs=300_000, MinBytes=1, Topics=[
            {"Topic": topic, "Partitions": [{"FetchOffset": 1, "PartitionMaxBytes": 1000}]}])
        metadata = client.send("Metadata", 4, **query)
        client.send("DescribeTopicPartitions", 0, Topics=[{"Name": later}])
        create_topic(cluster, later, 1)
        wait_for(lambda: other.call("Metadata", 4, **query)["Topics"][0]["Partitions"], 30,
                 "the leader knows the new topic")
        produce(cluster, topic, 1)
        assert client.answer("Fetch", 4, fetch)["Responses"][0]["Partitions"][0]["Records"]
        assert client.answer("Metadata", 4, metadata)["Topics"][0]["Partitions"]
        assert client.answer("DescribeTopicPartitions", 0)["Topics"][0]["Partitions"]


main(overrides=["craft.http.listener=127.0.0.1:0"])
