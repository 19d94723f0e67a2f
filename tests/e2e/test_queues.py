#!/usr/bin/python3
"""ShareFetch and ShareAcknowledge, dead letters and their metrics, on three brokers."""
import re
import time
from typing import Any
from contextlib import ExitStack

from advice import await_finding, follow
from batches import AT_ATTRIBUTES, GZIP, batch, seal
from cli_lib import at, craft, json_at
from confluent_kafka import Message, Producer
from guarded import Guarded, Session
from lib import IS_FULL, Cluster, Error, case, main, metric, read_all, scrape, unique, wait_for
from queues import (ACCEPT, GAP, PATIENCE_S, REJECT, RELEASE, RENEW, TOPIC, Member, Queue, acquired,
                    offsets_in)
from txn import producer_of, write
from wire import Connection

SESSIONS_MAX = 8
LONG_MS = 600000  # a fetch that waits so long must be woken
ENABLED = {"errors_deadletterqueue_group_enable": "true"}


def queue_on(cluster: Cluster, replicas: list[int], start: int = 0, **settings: object) -> Queue:
    def dial(node: int) -> Connection:
        return Connection("127.0.0.1", cluster.port(f"broker-{node}"), PATIENCE_S)
    return Queue(dial, topic_on(cluster, unique("queue"), replicas), start, **settings)


def topic_on(cluster: Cluster, name: str, replicas: list[int], **settings: object) -> str:
    with Connection("127.0.0.1", cluster.port("broker-1")) as connection:
        response = connection.call("CreateTopics", 7, timeoutMs=60000, Topics=[{
            "Name": name, "NumPartitions": -1, "ReplicationFactor": -1,
            "Assignments": [{"BrokerIds": replicas}],
            "Configs": [{"Name": key.replace("_", "."), "Value": str(value)}
                        for key, value in settings.items()]}])
    assert response["Topics"][0]["ErrorCode"] == 0, response
    for node in {1, *replicas}:
        expected = 0 if node == replicas[0] else Error.NOT_LEADER_OR_FOLLOWER
        with Connection("127.0.0.1", cluster.port(f"broker-{node}")) as connection:
            wait_for(lambda: connection.call("ListOffsets", 6, ReplicaId=-1, Topics=[
                {"Name": name, "Partitions": [{"CurrentLeaderEpoch": -1, "Timestamp": -2}]}]
            )["Topics"][0]["Partitions"][0]["ErrorCode"] == expected, PATIENCE_S, name)
    return name


def gauge(cluster: Cluster, queue: Queue, name: str) -> float | None:
    leader = cluster.node(f"broker-{queue.leader()}")
    return scrape(leader).value("craft_share_" + name, group=queue.group)


# ---- sessions ----

@case
def sessions_check_their_epochs(cluster: Cluster) -> None:
    queue = queue_on(cluster, [1])
    with queue.member() as ann:
        for fields, error in (({"ShareSessionEpoch": 1}, Error.SHARE_SESSION_NOT_FOUND),
                              ({"ShareSessionEpoch": -1}, Error.SHARE_SESSION_NOT_FOUND),
                              ({"acks": [(0, 0, ACCEPT)]}, Error.INVALID_REQUEST),
                              ({"GroupId": None}, Error.INVALID_REQUEST),
                              ({"MemberId": "m" * 37}, Error.INVALID_REQUEST),
                              ({"ShareAcquireMode": 2}, Error.INVALID_REQUEST),
                              ({"IsRenewAck": True}, Error.INVALID_REQUEST)):
            ann.fetch(**fields)  # type: ignore[arg-type]
            assert ann.last["ErrorCode"] == error, (fields, ann.last)
        assert ann.acknowledge() == Error.INVALID_SHARE_SESSION_EPOCH
        assert ann.fetch(MaxRecords=0, MaxWaitMs=LONG_MS)["Records"] == b""  # KAFKA-18889
        assert ann.last["AcquisitionLockTimeoutMs"] == 30000
        assert ann.acknowledge(ShareSessionEpoch=2) == Error.INVALID_SHARE_SESSION_EPOCH
        assert ann.fetch(Topics=[], MaxWaitMs=0) == {}
        queue.produce(1)
        forgotten = [{"TopicId": queue.topic_id, "Partitions": [0]}]
        assert ann.fetch(Topics=[], ForgottenTopicsData=forgotten) == {}
        unknown = [{"TopicId": b"?" * 16, "Partitions": [{}]}]
        assert ann.fetch(Topics=unknown, MaxWaitMs=LONG_MS)["ErrorCode"] == Error.UNKNOWN_TOPIC_ID
    with queue.member() as stranger:
        got = stranger.fetch(GroupId="nobody", MaxWaitMs=LONG_MS)
        assert got["ErrorCode"] == Error.UNKNOWN_SERVER_ERROR


@case
def sessions_are_bounded(cluster: Cluster) -> None:
    queue = queue_on(cluster, [2])
    with ExitStack() as stack:
        members = [stack.enter_context(queue.member()) for _ in range(SESSIONS_MAX + 1)]
        for member in members[1:]:
            wait_for(lambda: member.fetch(MaxWaitMs=0), PATIENCE_S, "a session")
        members[0].fetch(MaxWaitMs=1)
        assert members[0].last["ErrorCode"] == Error.SHARE_SESSION_LIMIT_REACHED
        count = metric(cluster.node("broker-2"),
                       "kafka_server_sharesessioncache_sharesessionscount")
        assert count == SESSIONS_MAX
        assert members[1].acknowledge(ShareSessionEpoch=-1) == 0
        assert members[0].fetch(MaxWaitMs=0)["ErrorCode"] == 0
        many = [{"PartitionIndex": n} for n in range(1, 10001)]
        members[0].fetch(Topics=[{"TopicId": queue.topic_id, "Partitions": many}])
        errors = [p["ErrorCode"] for p in members[0].last["Responses"][0]["Partitions"]]
        assert errors.count(Error.SHARE_SESSION_LIMIT_REACHED) == 1


@case
def locks_end_with_the_connection_that_opened_the_session(cluster: Cluster) -> None:
    queue = queue_on(cluster, [1])
    queue.produce(2)
    with queue.member() as again, queue.member() as bob:
        with queue.member() as ann:
            assert ann.take() == [(0, 1, 1)]
            again.id = ann.id
            assert acquired(again.fetch()) == []
        wait_for(lambda: gauge(cluster, queue, "consumers") == 1, PATIENCE_S, "one session")
        assert again.acknowledge((0, 0, ACCEPT)) == 0  # KAFKA-19950
        bob.send("ShareFetch", MaxWaitMs=LONG_MS)
        again.connection.socket.close()
        assert acquired(bob.receive()) == [(1, 1, 2)]


# ---- records ----

@case
def records_are_shared_acknowledged_and_counted(cluster: Cluster) -> None:
    queue = queue_on(cluster, [2, 1])
    for _ in range(3):
        queue.produce(10, age_s=1000)
    with queue.member() as ann, queue.member() as bob:
        assert ann.take(MaxRecords=3) == [(0, 9, 1)]
        got = bob.fetch(MaxRecords=3, ShareAcquireMode=1)
        assert (acquired(got), offsets_in(got)) == ([(10, 12, 1)], list(range(10, 20)))
        assert bob.acknowledge((9, 10, ACCEPT)) == Error.INVALID_RECORD_STATE
        assert bob.acknowledge((10, 10, RENEW)) == Error.INVALID_REQUEST
        assert bob.acknowledge((10, 10, RENEW), IsRenewAck=True) == 0
        got = ann.fetch([(0, 4, ACCEPT), (5, 5, RELEASE), (6, 9, REJECT)], MaxBytes=1)
        assert (got["AcknowledgeErrorCode"], acquired(got)) == (0, [(5, 5, 2)])
        assert queue.stored_start() == 5
        assert [gauge(cluster, queue, name) for name in
                ("lag", "records_acquired", "deliveries_total")] == [21, 4, 14]
        assert wait_for(lambda: gauge(cluster, queue, "oldest_record_age_seconds"), PATIENCE_S,
                        "an age") >= 999
        assert metric(cluster.node("broker-2"),
                      "kafka_server_sharegroupmetrics_recordacknowledgements_total",
                      ackType="Renew") == 1
    wait_for(lambda: gauge(cluster, queue, "consumers") == 0, PATIENCE_S, "no consumers")
    assert gauge(cluster, queue, "lag") == 21


@case
def waiting_fetches_are_woken(cluster: Cluster) -> None:
    queue = queue_on(cluster, [1], share_partition_max_record_locks=100)
    with queue.member() as ann, queue.member() as bob:
        ann.send("ShareFetch", MaxWaitMs=LONG_MS, MinBytes=1000)
        queue.produce(1)
        queue.produce(99)
        assert acquired(ann.receive()) == [(0, 99, 1)]
        queue.produce(100)
        assert acquired(bob.fetch()) == []
        got = ann.fetch([(0, 99, ACCEPT)], MaxWaitMs=LONG_MS)  # KAFKA-19227
        assert acquired(got) == [(100, 199, 1)]
        queue.produce(1)
        bob.send("ShareFetch", MaxWaitMs=LONG_MS)
        assert ann.acknowledge((100, 100, ACCEPT)) == 0
        assert acquired(bob.receive()) == [(200, 200, 1)]
        bob.send("ShareFetch", MaxWaitMs=LONG_MS)
        queue.call(1, "DeleteTopics", 5, TopicNames=[queue.topic], TimeoutMs=60000)
        assert bob.receive()["ErrorCode"] == Error.UNKNOWN_TOPIC_ID  # KAFKA-20533


@case
def locks_expire_and_redeliveries_back_off(cluster: Cluster) -> None:
    queue = queue_on(cluster, [3], share_record_lock_duration_ms=1000,
                     craft_share_redelivery_backoff_ms=1)
    queue.produce(1)
    with queue.member() as ann, queue.member() as bob:
        assert ann.take() == [(0, 0, 1)]
        queue.configure(share_record_lock_duration_ms=60000)
        assert acquired(bob.fetch(MaxWaitMs=LONG_MS)) == [(0, 0, 2)]
        assert ann.acknowledge((0, 0, ACCEPT)) == Error.INVALID_RECORD_STATE
        assert metric(cluster.node("broker-3"),
                      "kafka_server_sharepartitionmetrics_acquisitionlocktimeout_total")
        queue.configure(craft_share_redelivery_backoff_ms=LONG_MS,
                        craft_share_redelivery_backoff_max_ms=LONG_MS)
        assert bob.acknowledge((0, 0, RELEASE)) == 0
        queue.produce(1)
        assert ann.take() == [(1, 1, 1)]
        assert gauge(cluster, queue, "records_backing_off") == 1


@case
def latest_skips_nothing_after_a_reconnect(cluster: Cluster) -> None:
    queue = queue_on(cluster, [1], start=-1)
    queue.produce(3)
    with queue.member() as ann:
        assert acquired(ann.fetch()) == []
        queue.wait_for_start(3)
    queue.produce(2)
    with queue.member() as ann:
        assert ann.take() == [(3, 4, 1)]


@case
def a_group_starts_by_its_setting_and_follows_resets(cluster: Cluster) -> None:
    queue = queue_on(cluster, [1], start=-1, share_auto_offset_reset="by_duration:PT1H")
    queue.produce(3, age_s=7200)
    queue.produce(2)
    with queue.member() as ann:
        assert ann.take() == [(3, 4, 1)]
        queue.initialize(2, 1)
        assert ann.acknowledge((3, 4, ACCEPT)) == Error.NOT_LEADER_OR_FOLLOWER
        assert ann.take() == [(1, 4, 1)]
        assert ann.acknowledge((1, 4, ACCEPT), ShareSessionEpoch=-1) == 0
    queue.configure(share_auto_offset_reset="earliest")
    queue.initialize(3, -1)
    with queue.member() as bob:
        assert bob.take() == [(0, 4, 1)]


@case
def a_session_that_lingers_does_not_hide_a_reset(cluster: Cluster) -> None:
    """A member that has left its group may keep its session, and with it the leader's copy."""
    queue = queue_on(cluster, [1])
    queue.produce(3)
    with queue.member() as ann:
        assert ann.take() == [(0, 2, 1)]
        assert ann.acknowledge((0, 2, ACCEPT)) == 0
        queue.initialize(2, 1)
        with queue.member() as bob, queue.member() as cat:
            assert bob.take() == [(1, 2, 1)]
            assert bob.acknowledge((1, 2, ACCEPT)) == 0
            queue.recreate(2, 0)
            assert cat.take() == [(0, 2, 1)]


@case
def a_start_beyond_the_end_of_the_log_is_logged(cluster: Cluster) -> None:
    queue = queue_on(cluster, [1], start=2**63 - 1)
    queue.produce(1)
    with queue.member() as ann:
        assert acquired(ann.fetch()) == []
        wait_for(lambda: re.search(f'state is ahead of the log.* group="{queue.group}"',
                                   cluster.log_text("broker-1")), PATIENCE_S, "the warning")
        assert ann.acknowledge((2**63 - 1, 2**63 - 1, ACCEPT)) == Error.INVALID_RECORD_STATE


@case
def aborted_and_deleted_records_are_passed_over(cluster: Cluster) -> None:
    queue = queue_on(cluster, [1])
    producer = producer_of(cluster, unique("txn"))
    for commit in True, False, True:
        write(producer, queue.topic, ["v"], commit)
    queue.produce(1)
    with queue.member() as ann:
        got: list[int] = []
        while 6 not in got:
            got += [offset for first, last, _ in ann.take() for offset in range(first, last + 1)]
        assert got == [0, 1, 3, 4, 5, 6]
        assert ann.acknowledge((0, 0, ACCEPT), (1, 1, GAP), (3, 6, RELEASE)) == 0
        queue.produce(3)
        queue.call(1, "DeleteRecords", 2, TimeoutMs=60000,
                   Topics=[{"Name": queue.topic, "Partitions": [{"Offset": 8}]}])
        assert ann.take() == [(8, 9, 1)]
        queue.wait_for_start(8)


# ---- quotas and ACLs ----

@case
def a_throttled_fetch_uses_up_no_delivery(cluster: Cluster) -> None:
    queue = queue_on(cluster, [3])
    for _ in range(3):
        queue.produce(1, b"v" * 100000)

    def set_quota(remove: bool) -> None:
        entity = [{"EntityType": "client-id", "EntityName": "test"}]
        queue.call(1, "AlterClientQuotas", 1, Entries=[{"Entity": entity, "Ops": [
            {"Key": "consumer_byte_rate", "Value": 10, "Remove": remove}]}])
        wait_for(lambda: bool(queue.call(3, "DescribeClientQuotas", 1)["Entries"]) != remove,
                 PATIENCE_S, "the quota")

    set_quota(False)
    try:
        with queue.member() as ann:
            assert ann.take() == [(0, 0, 1)]
            assert (acquired(ann.fetch()), ann.last["ThrottleTimeMs"]) == ([], 0)  # it has a lock
            got = ann.fetch([(0, 0, ACCEPT)])
            assert (got["AcknowledgeErrorCode"], acquired(got)) == (0, [])
            assert ann.last["ThrottleTimeMs"] > 0
    finally:
        set_quota(True)
    with queue.member() as bob:
        assert bob.take() == [(1, 2, 1)]


@case
def consumers_need_read_on_group_and_topic(_: Cluster) -> None:
    with Guarded("guarded", ["ann"], {"share.coordinator.state.topic.num.partitions": 1}) as node:
        node.create_topic("jobs")
        queue = Queue(lambda _: Session(node.port, "admin"), "jobs")
        queue.produce(2)
        with Member(queue, Session(node.port, "ann")) as ann:
            assert (ann.fetch(), ann.last["ErrorCode"]) == ({}, Error.GROUP_AUTHORIZATION_FAILED)
            assert ann.acknowledge(ShareSessionEpoch=1) == Error.GROUP_AUTHORIZATION_FAILED
            node.allow("ann", ("READ", "GROUP", queue.group), ("DESCRIBE", "TOPIC", "jobs"))
            assert ann.fetch()["ErrorCode"] == Error.TOPIC_AUTHORIZATION_FAILED
            node.allow("ann", ("READ", "TOPIC", "jobs"))
            assert ann.take(MaxRecords=1, ShareAcquireMode=1) == [(0, 0, 1)]
            node.deny("ann", ("READ", "TOPIC", "jobs"))
            got = ann.fetch(Topics=[])  # the session remembers the topic, but not the permission
            assert (got["ErrorCode"], got["Records"]) == (Error.TOPIC_AUTHORIZATION_FAILED, b"")
            assert ann.fetch([(0, 0, ACCEPT)])["AcknowledgeErrorCode"] == \
                Error.TOPIC_AUTHORIZATION_FAILED
            assert ann.acknowledge((0, 0, ACCEPT)) == Error.TOPIC_AUTHORIZATION_FAILED
        assert queue.stored_start() == 0
        with queue.member() as admin:
            admin.take()
            response = node.broker("admin").call("UpdateFeatures", 1, FeatureUpdates=[
                {"Feature": "share.version", "MaxVersionLevel": 0, "UpgradeType": 2}])
            assert response["ErrorCode"] == 0, response
            wait_for(lambda: admin.acknowledge() == Error.UNSUPPORTED_VERSION, PATIENCE_S,
                     "level 0")
            assert (admin.fetch(), admin.last["ErrorCode"]) == ({}, Error.UNSUPPORTED_VERSION)


# ---- dead letters ----

def letters_in(cluster: Cluster, topic: str) -> list[Message]:
    return [message for messages in read_all(cluster, topic).values() for message in messages]


def header(message: Message, name: str) -> str:
    return str(dict(message.headers())["__dlq.errors." + name].decode())


def wait_for_cause(cluster: Cluster, queue: Queue, cause: str) -> None:
    node = queue.leader()
    wait_for(lambda: re.search(f'group="{queue.group}".* cause={cause} ',
                               cluster.log_text(f"broker-{node}")), PATIENCE_S, cause)
    assert metric(cluster.node(f"broker-{node}"), "craft_share_dead_letter_failures_total",
                  cause=cause)
    assert gauge(cluster, queue, "dead_letters_waiting")


@case
def dead_letters_wait_for_their_topic(cluster: Cluster) -> None:
    target = unique("dlq.jobs")
    queue = queue_on(cluster, [1], share_delivery_count_limit=2,
                     errors_deadletterqueue_topic_name=target)
    queue.produce(1, b"v" * 5000, codec=GZIP)
    queue.produce(3)
    with queue.member() as ann:
        assert ann.take() == [(0, 3, 1)]
        assert ann.acknowledge((0, 1, REJECT), (2, 2, ACCEPT), (3, 3, RELEASE)) == 0
        assert ann.take() == [(3, 3, 2)]
    wait_for_cause(cluster, queue, "topic_missing")
    topic_on(cluster, target, [2], max_message_bytes=100)  # led by another broker
    wait_for_cause(cluster, queue, "topic_not_enabled")
    queue.alter(TOPIC, target, dict(ENABLED))
    wait_for_cause(cluster, queue, "too_large")
    assert queue.stored_start() == 0
    queue.alter(TOPIC, target, {"max_message_bytes": 1000})
    queue.wait_for_start(4)
    assert metric(cluster.node("broker-1"), "craft_share_dead_letters_without_record_total") == 1
    rejected = "Offset rejected by client."
    exhausted = "Offset delivery count exceeded the threshold."
    letters = letters_in(cluster, target)
    assert {header(m, "offset"): (header(m, "delivery.count"), header(m, "message"), m.value())
            for m in letters} == {"0": ("1", rejected, None),
                                  "1": ("1", rejected, b"value 0"),
                                  "3": ("2", exhausted, b"value 2")}
    assert {(header(m, "topic"), header(m, "partition"), header(m, "group"), m.key())
            for m in letters} == {(queue.topic, "0", queue.group, key) for key in (b"key", None)}


@case
def records_that_cannot_be_copied_get_letters_without_them(cluster: Cluster) -> None:
    """Only the target's leader knows the limit, and a compacted topic needs keys."""
    target = unique("dlq.small")
    topic_on(cluster, target, [3], cleanup_policy="compact", **ENABLED)
    queue = queue_on(cluster, [2], errors_deadletterqueue_topic_name=target)
    queue.produce(1)
    queue.produce(1, b"v" * 50000, codec=GZIP)
    malformed = batch([int(time.time() * 1000)])
    malformed[AT_ATTRIBUTES + 1] |= GZIP
    queue.append(seal(malformed))
    at(cluster, "config", "set", "broker", "3", "message.max.bytes=20000")
    try:
        with queue.member() as ann:
            assert ann.take() == [(0, 2, 1)]
            assert ann.acknowledge((0, 2, REJECT)) == 0
        queue.wait_for_start(3)
    finally:
        at(cluster, "config", "unset", "broker", "3", "message.max.bytes")
    source = f"{queue.group}:{queue.topic}:0"
    assert {m.key().decode(): m.value() for m in letters_in(cluster, target)} == {
        "key": b"value 0", f"{source}:1": None, f"{source}:2": None}


@case
def a_letter_that_is_too_large_loses_its_records_headers_first(cluster: Cluster) -> None:
    target = unique("dlq.headers")
    topic_on(cluster, target, [2], max_message_bytes=2000, **ENABLED)
    queue = queue_on(cluster, [1], errors_deadletterqueue_topic_name=target)
    producer = Producer({"bootstrap.servers": cluster.bootstrap, "enable.idempotence": True})
    for size in (10, 3000, 10):
        producer.produce(queue.topic, b"value", b"key", headers={"trace": b"t" * size})
    assert producer.flush(PATIENCE_S) == 0
    with queue.member() as ann:
        assert ann.take() == [(0, 2, 1)]
        assert ann.acknowledge((0, 2, REJECT)) == 0
    queue.wait_for_start(3)
    assert {header(m, "offset"): (m.key(), m.value(), "trace" in dict(m.headers()))
            for m in letters_in(cluster, target)} == {"0": (b"key", b"value", True),
                                                      "1": (b"key", b"value", False),
                                                      "2": (b"key", b"value", True)}


@case
def a_dead_letter_topic_is_created_if_brokers_allow_it(cluster: Cluster) -> None:
    target = unique("dlq.new")
    queue = queue_on(cluster, [3], errors_deadletterqueue_topic_name=target)
    queue.produce(1)
    queue.alter(4, "", {"errors_deadletterqueue_auto_create_topics_enable": "true"})
    try:
        with queue.member() as ann:
            ann.take()
            assert ann.acknowledge((0, 0, REJECT)) == 0
        queue.wait_for_start(1)
    finally:
        queue.alter(4, "", {"errors_deadletterqueue_auto_create_topics_enable": "false"})
    assert [(m.key(), m.value()) for m in letters_in(cluster, target)] == [(b"key", b"value 0")]


@case
def letters_of_a_deleted_group_do_not_move_its_successor(cluster: Cluster) -> None:
    target = unique("dlq.jobs")
    queue = queue_on(cluster, [1], errors_deadletterqueue_topic_name=target)
    queue.produce(3)
    with queue.member() as ann:
        assert ann.take() == [(0, 2, 1)]
        assert ann.acknowledge((0, 0, REJECT), (1, 2, ACCEPT), ShareSessionEpoch=-1) == 0
    queue.recreate(1, 0)
    topic_on(cluster, target, [1], **ENABLED)
    wait_for(lambda: not gauge(cluster, queue, "dead_letters_waiting"), PATIENCE_S, "no letters")
    with queue.member() as bob:
        assert queue.stored_start() == 0
        assert bob.take() == [(0, 2, 1)]


@case
def a_new_leader_goes_on(cluster: Cluster) -> None:
    """With the counts, the acceptances and the dead letters of the old one."""
    target = topic_on(cluster, unique("dlq.jobs"), [3], **ENABLED)
    queue = queue_on(cluster, [2, 1], errors_deadletterqueue_topic_name=target)
    queue.produce(4)
    cluster.stop("broker-3")
    with queue.member() as ann, queue.member() as bob:
        assert ann.take() == [(0, 3, 1)]
        assert ann.acknowledge((0, 0, REJECT), (1, 1, ACCEPT), (2, 2, RELEASE)) == 0
        assert ann.take() == [(2, 2, 2)]
        wait_for_cause(cluster, queue, "no_leader")
        bob.send("ShareFetch", MaxWaitMs=LONG_MS)
        queue.call(1, "AlterPartitionReassignments", 0, TimeoutMs=60000, Topics=[
            {"Name": queue.topic, "Partitions": [{"Replicas": [1]}]}])
        got = bob.receive()  # KAFKA-19567
        assert (got["ErrorCode"],
                got["CurrentLeader"]["LeaderId"]) == (Error.NOT_LEADER_OR_FOLLOWER, 1), got
        assert [node["Port"] for node in bob.last["NodeEndpoints"]] == [cluster.port("broker-1")]
        assert ann.acknowledge((3, 3, ACCEPT)) == Error.NOT_LEADER_OR_FOLLOWER
    with Member(queue, queue.dial(1)) as cat:
        assert cat.take() == [(2, 2, 2), (3, 3, 1)]
        assert cat.acknowledge((2, 3, ACCEPT)) == 0
    cluster.start("broker-3")
    queue.wait_for_start(4)
    assert {header(m, "offset") for m in letters_in(cluster, target)} == {"0"}


# ---- the levels of the defaults ----

def set_level(cluster: Cluster, level: int) -> None:
    at(cluster, "feature", *(["upgrade"] if level == 2 else ["downgrade", "--unsafe"]),
       f"craft.defaults.version={level}")
    cluster.settle()


@case
def level_2_changes_only_the_groups_that_the_plan_names(cluster: Cluster) -> None:
    set_level(cluster, 1)
    letters = topic_on(cluster, unique("dlq.level"), [1], **ENABLED)
    unset = queue_on(cluster, [1], errors_deadletterqueue_topic_name=letters)
    chosen = queue_on(cluster, [1], errors_deadletterqueue_topic_name=letters,
                      errors_deadletterqueue_copy_record_enable="false",
                      share_isolation_level="read_uncommitted")
    producer = producer_of(cluster, unique("txn"))

    def rejected(queue: Queue, first: int) -> list[bytes | None]:
        """Rejects an aborted and a committed record. Returns the values of their letters."""
        for commit in False, True:
            write(producer, queue.topic, ["v"], commit)
        got: list[int] = []
        with queue.member() as ann:
            while first + 3 not in got:
                got += [each for low, high, _ in ann.take() for each in range(low, high + 1)]
            assert ann.acknowledge(*((each, each, GAP if each % 2 else REJECT)
                                     for each in got)) == 0
        queue.wait_for_start(first + 4)
        return [m.value() for m in letters_in(cluster, letters)
                if header(m, "group") == queue.group and int(header(m, "offset")) >= first]

    for queue in unset, chosen:
        queue.register()
    assert rejected(unset, 0) == [None, None]
    said = at(cluster, "upgrade", "plan")[1]
    assert said.count(f"in these share groups (1): {unset.group}") == 2, said
    follow(cluster.bootstrap, "features_kept_back", lambda: unset.stored_start() == 4)
    cluster.settle()
    assert "share groups" not in at(cluster, "upgrade", "plan")[1]
    assert "read_committed" in at(cluster, "config", "get", "group", unset.group,
                                  "share.isolation.level")[0]
    assert rejected(unset, 4) == [b"v"] and rejected(chosen, 0) == [None, None]


@case
def a_downgrade_names_the_groups_that_would_lose_or_gain_records(cluster: Cluster) -> None:
    set_level(cluster, 2)
    letters = topic_on(cluster, unique("dlq.down"), [1], **ENABLED)
    plain, lettered, chosen = queues = [
        queue_on(cluster, [1]), queue_on(cluster, [1], errors_deadletterqueue_topic_name=letters),
        queue_on(cluster, [1], share_delivery_count_limit=5,
                 share_isolation_level="read_committed")]
    for queue in queues:
        queue.register()
    cluster.settle()
    before = json_at(cluster, "feature", "describe")
    for level, expected in (
            ("share.version=1", {(lettered, "skip")}),
            ("craft.defaults.version=1", {(plain, "get"), (lettered, "get"), (lettered, "lose")}),
            ("craft.defaults.version=0",
             {(plain, "get"), (plain, "drop"), (lettered, "get"), (lettered, "lose")})):
        said = at(cluster, "feature", "downgrade", level, status=1)[1]
        assert expected == {(queue, verb) for queue in queues
                            for verb in ("skip", "get", "lose", "drop")
                            if f"{queue.group} would {verb} " in said}, said
        assert ("minimum ISR" in said) == level.endswith("0") and chosen.group not in said, said
    assert "needs --bootstrap-server" in craft(
        "feature", "downgrade", "share.version=1", "--bootstrap-controller",
        cluster.address("controller-1"), status=1)[1]
    at(cluster, "feature", "downgrade", "streams.version=0", "--dry-run")
    assert ([row["finalized"] for row in json_at(cluster, "feature", "describe")] ==
            [row["finalized"] for row in before])


# ---- retries ----

def release_five_times(queue: Queue, member: Member) -> None:
    queue.produce(1)
    for count in range(1, 6):
        assert member.take() == [(0, 0, count)]
        assert member.acknowledge((0, 0, RELEASE)) == 0


@case
def a_record_is_retried_only_without_a_limit_and_without_dead_letters(cluster: Cluster) -> None:
    letters = topic_on(cluster, unique("dlq.limit"), [1], **ENABLED)
    groups: list[tuple[int, dict[str, Any]]] = [
        (0, {}), (2, {"share_delivery_count_limit": 5}),
        (2, {"errors_deadletterqueue_topic_name": letters})]
    for level, settings in groups:
        set_level(cluster, level)
        queue = queue_on(cluster, [1], 0, **settings)
        with queue.member() as ann:
            release_five_times(queue, ann)
            queue.wait_for_start(1)
    queue = queue_on(cluster, [1])
    with queue.member() as ann:
        release_five_times(queue, ann)
        assert gauge(cluster, queue, "records_retried") == 1
        assert ann.take(MaxWaitMs=LONG_MS) == [(0, 0, 6)]
        assert ann.acknowledge((0, 0, REJECT)) == 0
        queue.wait_for_start(1)


@case
def scattered_failures_do_not_stop_a_queue(cluster: Cluster) -> None:
    failing = 5000 if IS_FULL else 300
    set_level(cluster, 2)
    queue = queue_on(cluster, [1, 2], share_partition_max_record_locks=2000 if IS_FULL else 100)
    for _ in range(failing // 25):
        queue.produce(100)
    counts: dict[int, int] = {}
    with queue.member() as ann:
        acks: list[tuple[int, int, int]] = []
        while len(counts) < 4 * failing or min(counts[at] for at in range(0, 4 * failing, 4)) < 5:
            got = {at: count for first, last, count in acquired(ann.fetch(acks))
                   for at in range(first, last + 1)}
            assert all(at % 4 == 0 or at not in counts for at in got), got
            counts |= got
            acks = [(at, at, ACCEPT if at % 4 else RELEASE) for at in got]
        ann.fetch(acks, MaxRecords=0)
    queue.call(1, "AlterPartitionReassignments", 0, TimeoutMs=60000, Topics=[
        {"Name": queue.topic, "Partitions": [{"Replicas": [2]}]}])
    wait_for(lambda: queue.leader() == 2, PATIENCE_S, "a new leader")
    queue.produce(1)
    with queue.member() as bob:
        wait_for(lambda: (4 * failing, 4 * failing, 1) in bob.take(), PATIENCE_S, "the new record")
        assert gauge(cluster, queue, "records_retried") == failing
        finding = await_finding(cluster.bootstrap, "queue_retries", queue.group)
        assert finding["result"] == "doubtful"
        assert f"retries {failing} records" in finding["finding"]
    at(cluster, "topic", "delete", queue.topic)


@case
def the_advice_for_retried_records_sets_them_aside(cluster: Cluster) -> None:
    set_level(cluster, 2)
    queue, name = queue_on(cluster, [1]), unique("aside")
    with queue.member() as ann:
        release_five_times(queue, ann)

        def fail_again() -> None:
            cluster.settle()
            assert ann.take() == [(0, 0, 6)] and ann.acknowledge((0, 0, RELEASE)) == 0
            queue.wait_for_start(1)
        follow(cluster.bootstrap, "queue_retries", target=queue.group, steps=2,
               values={"NAME": name}, then=fail_again,
               is_intact=lambda: [letter.value() for letters in read_all(
                   cluster, f"dlq.{name}").values() for letter in letters] == [b"value 0"])


@case
def a_queue_that_is_full_of_retried_records_fails_the_doctor(cluster: Cluster) -> None:
    set_level(cluster, 2)
    queue = queue_on(cluster, [1])
    for _ in range(21):
        queue.produce(1000, value=b"x")
    queue.store_failures(20000)
    with queue.member() as ann:
        assert ann.take() == [(0, 0, 6)] and ann.take() == [(1, 1, 6)]
        assert await_finding(cluster.bootstrap, "queue_full", queue.group)["result"] == "FAILED"

        def apply_settings() -> None:
            cluster.settle()
            ann.take()
        follow(cluster.bootstrap, "queue_full", lambda: queue.stored_start() == 0,
               target=queue.group, steps=2, values={"NAME": unique("aside")}, then=apply_settings)
    at(cluster, "topic", "delete", queue.topic)


main(needs_nodes=True, controllers=1, overrides=[
    "craft.http.listener=127.0.0.1:0", "share.coordinator.state.topic.num.partitions=1",
    "transaction.state.log.num.partitions=1", "offsets.topic.num.partitions=1",
    "group.share.min.record.lock.duration.ms=1000", "quota.window.size.seconds=60",
    f"group.share.max.share.sessions={SESSIONS_MAX}", "craft.produce.check.compressed=false"])
