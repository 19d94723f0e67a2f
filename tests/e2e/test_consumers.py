#!/usr/bin/python3
"""What consumers of one library or another rely on, although the protocol does not state it.
tests/clients/library_soak.py runs the libraries themselves."""
import itertools
import statistics
import struct
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from typing import Any, NamedTuple

from confluent_kafka import Consumer, TopicPartition

from lib import Cluster, Error, case, main, new_topic, produce_all, unique, wait_for
from moves import move, raw, replicas
from probes import errors
from streams_session import coordinator
from txn import producer_of
from wire import Connection

OFFSETS = "__consumer_offsets"
KAFKA_GO, KAFKAJS = 10, 11  # their versions of Fetch
QUICK: dict[str, Any] = {"segment_ms": 50, "min_cleanable_dirty_ratio": 0.01,
                         "max_compaction_lag_ms": 100}


# ---- what a response holds ----

class Batch(NamedTuple):
    first: int
    last: int
    producer: int
    is_marker: bool
    records: int


def fetch(broker: Connection, version: int, topic: str,
          offset: int) -> tuple[list[Batch], dict[str, Any]]:
    found = broker.call("Fetch", version, IsolationLevel=1, MaxBytes=1 << 20, Topics=[
        {"Topic": topic, "Partitions": [{"FetchOffset": offset, "PartitionMaxBytes": 1 << 20}]}])
    partition = found["Responses"][0]["Partitions"][0]
    assert partition["ErrorCode"] == 0, partition
    data, batches = partition["Records"], []
    while data:
        first, size, attributes, delta, producer, count = struct.unpack_from(">qi9xhi16xq6xi", data)
        batches.append(Batch(first, first + delta, producer, bool(attributes & 0x20), count))
        data = data[12 + size:]
    return batches, partition


def pieces(broker: Connection, version: int, topic: str) -> Iterator[list[Batch]]:
    """The responses of a consumer that reads the whole log."""
    batches, partition = fetch(broker, version, topic, 0)
    yield batches
    while batches[-1].last + 1 < partition["LastStableOffset"]:
        batches, partition = fetch(broker, version, topic, batches[-1].last + 1)
        yield batches


def leader(cluster: Cluster, topic: str, library: str = "") -> Connection:
    return connect(cluster, cluster.leader_of(topic, 0), library)


def connect(cluster: Cluster, node: str, library: str) -> Connection:
    broker = Connection("127.0.0.1", cluster.port(node))
    if library:
        broker.call("ApiVersions", 3, ClientSoftwareName=library, ClientSoftwareVersion="1")
    return broker


@case
def aborted_transactions_are_listed_as_they_are_met(cluster: Cluster) -> None:
    """KafkaJS does not sort them, and takes one for each record."""
    topic = new_topic(cluster, "aborted")
    a, b, c = producers = [producer_of(cluster, unique("aborts")) for _ in range(3)]
    for producer in producers:
        producer.begin_transaction()
    for producer in (a, b, c, c, b, a):
        producer.produce(topic, b"aborted")
        producer.flush(60)
    for producer in (b, c, a):
        producer.abort_transaction(60)
    with leader(cluster, topic) as broker, leader(cluster, topic, "apache-kafka-java") as java:
        wait_for(lambda: fetch(broker, KAFKAJS, topic, 0)[1]["LastStableOffset"] == 9, 30,
                 "the markers")
        for offset in range(9):
            batches, partition = fetch(broker, KAFKAJS, topic, offset)
            assert [each["ProducerId"] for each in partition["AbortedTransactions"]] == list(
                dict.fromkeys(batch.producer for batch in batches)), (offset, partition)
        listed = fetch(java, KAFKAJS, topic, 3)[1]["AbortedTransactions"]
        assert [each["FirstOffset"] for each in listed] == [0, 1, 2], listed


@case
def so_are_those_of_which_compaction_has_left_the_markers(cluster: Cluster) -> None:
    """KafkaJS would miss a marker, and drop its producer's later records."""
    topic = new_topic(cluster, "markers", replicas=1, cleanup_policy="compact", **QUICK)
    for _ in range(2):
        for producer in reversed([begin(cluster, topic, f"{topic}-{n}") for n in range(2)]):
            producer.abort_transaction(60)
    with leader(cluster, topic) as broker:
        def is_compacted() -> bool:
            produce_all(cluster, topic, [{"key": b"filler"}])
            kept = [b for b in fetch(broker, KAFKAJS, topic, 0)[0] if b.records and b.producer >= 0]
            return [batch.is_marker for batch in kept] == [True] * 4
        wait_for(is_compacted, 60, "only the markers are left")
        batches, partition = fetch(broker, KAFKAJS, topic, 0)
        listed = [each["ProducerId"] for each in partition["AbortedTransactions"]]
        ended = [batch.producer for batch in batches if batch.is_marker]
        assert len(listed) >= 2 and listed == ended[-len(listed):], (batches, listed)


def write_keys(cluster: Cluster, topic: str, keys: list[bytes | None]) -> None:
    """One idempotent producer writes a batch for each."""
    produce_all(cluster, topic, [{"key": key, "value": b"v"} for key in keys],
                **{"enable.idempotence": True, "batch.num.messages": 1})


def begin(cluster: Cluster, topic: str, transactional_id: str) -> Any:
    producer = producer_of(cluster, transactional_id)
    producer.begin_transaction()
    producer.produce(topic, b"open", b"open")
    producer.flush(60)
    return producer


def has_run(batches: list[Batch]) -> bool:
    return any(x.records == y.records == 0 for x, y in itertools.pairwise(batches))


def has_empty_marker(batches: list[Batch]) -> bool:
    return any(batch.is_marker and batch.records == 0 for batch in batches)


@case
def empty_batches_stop_no_library(cluster: Cluster) -> None:
    """kafka-go panics at two in a row, and aiokafka and kafka-python cannot pass a marker."""
    topic = new_topic(cluster, "emptied", replicas=1, cleanup_policy="compact",
                      delete_retention_ms=1, **QUICK)
    write_keys(cluster, topic, [b"first", b"a", b"a", b"a", b"second"])
    begin(cluster, topic, topic)
    producer_of(cluster, topic)  # its marker has a new epoch, and stays as the producer's state
    write_keys(cluster, topic, [b"b", b"last"])
    with leader(cluster, topic) as broker, leader(cluster, topic, "apache-kafka-java") as java:
        def is_compacted() -> bool:
            produce_all(cluster, topic, [{"key": b"filler"}])
            whole = list(pieces(java, KAFKA_GO, topic))
            return any(map(has_run, whole)) and any(map(has_empty_marker, whole))
        wait_for(is_compacted, 60, "Java's consumer gets the empty batches")
        for version, fails in ((KAFKA_GO, has_run), (KAFKAJS, has_empty_marker)):
            read = list(pieces(broker, version, topic))
            assert not any(map(fails, read)), read
            kept = {batch.first for piece in read for batch in piece if batch.records}
            assert kept >= {0, 3, 4, 8}, read


@case
def kafka_go_gets_a_record_with_the_last_batch(cluster: Cluster) -> None:
    """It would go back to offset 1. Compaction removes a record without a key."""
    topic = new_topic(cluster, "ends-empty", replicas=1, **{**QUICK, "segment_ms": 1})
    write_keys(cluster, topic, [b"a", b"b", None])
    # In the next segment, an open transaction hides all that follows.
    producer = begin(cluster, topic, topic)
    with raw(cluster) as admin:
        admin.set_config(2, topic, "cleanup.policy", "compact")
    with leader(cluster, topic) as broker, leader(cluster, topic, "sarama") as sarama:
        wait_for(lambda: fetch(sarama, KAFKA_GO, topic, 2)[0][0].records == 0, 60, "compaction")
        assert fetch(broker, KAFKA_GO, topic, 2)[0] == [Batch(1, 2, -1, False, 1)]
    producer.abort_transaction(60)


# ---- offsets ----

def offset_of(broker: Connection, group: str, topic: str, version: int = 7) -> tuple[int, int]:
    """The error and the offset of partition 0."""
    found = broker.call("OffsetFetch", version, GroupId=group, RequireStable=True,
                        Topics=[{"Name": topic, "PartitionIndexes": [0]}])
    partition = found["Topics"][0]["Partitions"][0]
    return partition["ErrorCode"], partition["CommittedOffset"]


def commit_body(group: str, topic: str, offset: int) -> dict[str, Any]:
    return {"GroupId": group,
            "Topics": [{"Name": topic, "Partitions": [{"CommittedOffset": offset}]}]}


def roles(cluster: Cluster) -> tuple[int, int, int]:
    """The coordinator, its follower and the third broker."""
    coordinator(cluster.bootstrap, "any").__exit__()
    cluster.wait_until_whole()
    on, first, _ = replicas(cluster, OFFSETS)[0]
    return first, sum(on) - first, 6 - sum(on)


def move_coordinator(cluster: Cluster) -> None:
    _, follower, third = roles(cluster)
    move(cluster, OFFSETS, {0: [follower, third]})


@case
def version_3_has_a_coordinators_error_in_each_partition(cluster: Cluster) -> None:
    """aiokafka reads no other, and would reset its position."""
    with Connection("127.0.0.1", cluster.port(f"broker-{roles(cluster)[1]}")) as broker:
        assert offset_of(broker, "g", "t", 3) == (Error.NOT_COORDINATOR, -1)
        later = broker.call("OffsetFetch", 4, GroupId="g",
                            Topics=[{"Name": "t", "PartitionIndexes": [0]}])
        assert (later["ErrorCode"], later["Topics"]) == (Error.NOT_COORDINATOR, [])


@case
def a_busy_group_has_stable_offsets(cluster: Cluster) -> None:
    topic, group = new_topic(cluster, "busy"), unique("busy")
    with coordinator(cluster.bootstrap, group) as member, \
            coordinator(cluster.bootstrap, group) as monitor:
        assert not errors(member.call("OffsetCommit", 8, **commit_body(group, topic, 0)))
        for offset in range(1, 50):
            member.send("OffsetCommit", 8, **commit_body(group, topic, offset))
            assert offset_of(monitor, group, topic) in ((0, offset - 1), (0, offset))
            assert not errors(member.answer("OffsetCommit", 8))


def consumer_of(cluster: Cluster, group: str) -> Consumer:
    return Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": group})


@case
def old_versions_get_the_offsets_of_a_committed_transaction(cluster: Cluster) -> None:
    """aiokafka and KafkaJS cannot ask for stable offsets, and would copy records twice."""
    topic, group = new_topic(cluster, "copied"), unique("copier")
    producer, consumer = producer_of(cluster, group), consumer_of(cluster, group)
    with coordinator(cluster.bootstrap, group) as broker:
        for offset in range(1, 6):
            producer.begin_transaction()
            producer.send_offsets_to_transaction([TopicPartition(topic, 0, offset)],
                                                 consumer.consumer_group_metadata(), 60)
            if offset == 5:  # an open transaction only delays them, and a client may leave
                with coordinator(cluster.bootstrap, group) as impatient:
                    impatient.send("OffsetFetch", 3, GroupId=group,
                                   Topics=[{"Name": topic, "PartitionIndexes": [0]}])
                assert offset_of(broker, group, topic, 3) == (0, 4)
            producer.commit_transaction(60)
            assert offset_of(broker, group, topic, 3) == (0, offset)
    consumer.close()


def fetch_offsets(broker: Connection, version: int, *groups: dict[str, Any]) -> int:
    """Without require_stable. Returns the correlation id."""
    fields = groups[0] if version < 8 else {"Groups": groups}
    return int(broker.send("OffsetFetch", version, **fields))


def first_offset(broker: Connection, version: int) -> int:
    found = broker.answer("OffsetFetch", version)
    assert not errors(found), found
    group = found["Groups"][0] if version >= 8 else found
    return int(group["Topics"][0]["Partitions"][0]["CommittedOffset"])


def partition_of(cluster: Cluster, broker: Connection, topic: str, version: int) -> dict[str, Any]:
    cluster.settle()
    topic_id = broker.call("Metadata", 12, Topics=[{"Name": topic}])["Topics"][0]["TopicId"]
    name = {"TopicId": topic_id} if version >= 10 else {"Name": topic}
    return {**name, "PartitionIndexes": [0]}


@case
def only_a_fetch_that_names_partitions_of_one_group_waits(cluster: Cluster) -> None:
    """@platformatic/kafka and Sarama do not set require_stable in any version."""
    topic = new_topic(cluster, "waits")
    group = group_with_offset(cluster, topic)
    producer, consumer = producer_of(cluster, group), consumer_of(cluster, group)
    with coordinator(cluster.bootstrap, group) as member, \
            coordinator(cluster.bootstrap, group) as monitor:
        for before, version in enumerate((7, 8, 10)):
            named = {"GroupId": group, "Topics": [partition_of(cluster, member, topic, version)]}
            producer.begin_transaction()
            producer.send_offsets_to_transaction([TopicPartition(topic, 0, before + 1)],
                                                 consumer.consumer_group_metadata(), 60)
            fetch_offsets(member, version, named)
            quick: list[list[Any]] = [[{"GroupId": group, "Topics": None}],
                                      [named, {"GroupId": "other"}]]
            for groups in quick:
                if version >= 8 or len(groups) == 1:
                    fetch_offsets(monitor, version, *groups)
                    assert first_offset(monitor, version) == before
            producer.commit_transaction(60)
            assert first_offset(member, version) == before + 1
    consumer.close()


@case
def the_waits_of_one_connection_do_not_add_up(cluster: Cluster) -> None:
    """A former coordinator relays the fetches of all its clients over one, and gives each 5 s."""
    topic = new_topic(cluster, "queued")
    group = group_with_offset(cluster, topic)
    producer, consumer = producer_of(cluster, group), consumer_of(cluster, group)
    other = f"broker-{roles(cluster)[1]}"
    with ExitStack() as stack:
        member = stack.enter_context(coordinator(cluster.bootstrap, group))
        kafkajs = stack.enter_context(coordinator(cluster.bootstrap, group))
        relayed = [stack.enter_context(connect(cluster, other, "librdkafka")) for _ in range(30)]
        named = {"GroupId": group, "Topics": [partition_of(cluster, member, topic, 8)]}
        producer.begin_transaction()
        producer.send_offsets_to_transaction([TopicPartition(topic, 0, 1)],
                                             consumer.consumer_group_metadata(), 60)
        began = time.monotonic()
        sent = [(link, fetch_offsets(link, 8, named)) for link in [member] * 30 + relayed]
        # One client's fetches are relayed one by one. The last ones, of all topics, need no wait.
        sent += [(relayed[0], fetch_offsets(relayed[0], 8, asked))
                 for asked in [named] * 30 + [{"GroupId": group, "Topics": None}] * 4]
        # A KafkaJS consumer asks once for each broker. Its version waits on a full connection too.
        for number in [fetch_offsets(kafkajs, 4, named) for _ in range(8)]:
            assert not errors(kafkajs.answer("OffsetFetch", 4, to=number))
            assert time.monotonic() - began > 2.9
        for link, number in sent:
            assert not errors(link.answer("OffsetFetch", 8, to=number))
        assert 2.9 < time.monotonic() - began < 9
        producer.abort_transaction(60)
    consumer.close()


@case
def a_monitor_keeps_up_with_a_stream_of_transactions(cluster: Cluster) -> None:
    """One producer sends its offset before the other commits, so one is always pending."""
    topic = new_topic(cluster, "stream")
    group = group_with_offset(cluster, topic)
    producers = [producer_of(cluster, f"{group}-{i}") for i in range(2)]
    consumer = consumer_of(cluster, group)
    stop, waits_s = threading.Event(), []

    def transact() -> None:
        for offset in itertools.count(1):
            producers[offset % 2].begin_transaction()
            producers[offset % 2].send_offsets_to_transaction(
                [TopicPartition(topic, 0, offset)], consumer.consumer_group_metadata(), 60)
            if offset > 1:
                producers[1 - offset % 2].commit_transaction(60)
            if stop.is_set():
                producers[offset % 2].commit_transaction(60)
                return

    with ThreadPoolExecutor(1) as pool, coordinator(cluster.bootstrap, group) as monitor:
        named = {"GroupId": group, "Topics": [partition_of(cluster, monitor, topic, 9)]}
        stream, seen = pool.submit(transact), [0]
        try:
            while len(set(seen)) < 10 and not stream.done():
                began = time.monotonic()
                fetch_offsets(monitor, 9, named)
                seen.append(first_offset(monitor, 9))
                waits_s.append(time.monotonic() - began)
        finally:
            stop.set()
        stream.result()
    consumer.close()
    print(f"{len(waits_s)} fetches saw {seen[-1]} commits; the longest took {max(waits_s):.3f} s")
    assert seen == sorted(seen) and statistics.median(waits_s) < 3, (seen, waits_s)


def next_value(consumer: Consumer) -> bytes:
    def poll() -> Any:
        message = consumer.poll(0.2)
        return message.value() if message and not message.error() else None
    value: bytes = wait_for(poll, 30, "a record")
    return value


def join(broker: Connection, group: str, member: str = "") -> None:
    broker.send("JoinGroup", 3, GroupId=group, MemberId=member, SessionTimeoutMs=60000,
                RebalanceTimeoutMs=60000, ProtocolType="consumer",
                Protocols=[{"Name": "range", "Metadata": b""}])


def join_alone(broker: Connection, group: str) -> str:
    join(broker, group)
    member: str = broker.answer("JoinGroup", 3)["MemberId"]
    assert not errors(broker.call("SyncGroup", 2, GroupId=group, GenerationId=1, MemberId=member))
    return member


def members(broker: Connection, group: str) -> int:
    return len(broker.call("DescribeGroups", 3, Groups=[group])["Groups"][0]["Members"])


def group_with_offset(cluster: Cluster, topic: str, bootstrap: str | None = None) -> str:
    group = unique("reads")
    with coordinator(bootstrap or cluster.bootstrap, group) as broker:
        broker.call("LeaveGroup", 2, GroupId=group, MemberId=join_alone(broker, group))
        assert not errors(broker.call("OffsetCommit", 8, **commit_body(group, topic, 0)))
    return group


def grow(cluster: Cluster, topic: str, through: int, count: int) -> None:
    with Connection("127.0.0.1", cluster.port(f"broker-{through}")) as broker:
        added = {"Name": topic, "Count": count, "Assignments": [{"BrokerIds": [through]}]}
        found = broker.call("CreatePartitions", 2, TimeoutMs=0, Topics=[added])
        assert errors(found) <= {Error.REQUEST_TIMED_OUT}, found
        wait_for(lambda: len(broker.call("Metadata", 5, Topics=[{"Name": topic}])["Topics"][0][
            "Partitions"]) == count, 30, f"{topic} has grown")


@case
def an_added_partition_is_read_from_its_beginning(cluster: Cluster) -> None:
    """The second one is added while the coordinator is dead, and still leads."""
    first, follower, _ = roles(cluster)
    topic = new_topic(cluster, "grows", replicas=1)
    move(cluster, topic, {0: [follower]})
    group = group_with_offset(cluster, topic)
    grow(cluster, topic, follower, 2)
    cluster.settle()
    cluster.pause(f"broker-{first}")
    grow(cluster, topic, follower, 3)
    cluster.kill(f"broker-{first}")
    cluster.wait_until_fenced(first)
    cluster.start(f"broker-{first}")
    produce_all(cluster, topic, [{"partition": p, "value": b"%d" % p} for p in (1, 2)])
    consumer = consumer_of(cluster, group)
    consumer.subscribe([topic])
    assert {next_value(consumer), next_value(consumer)} == {b"1", b"2"}
    consumer.close()


@case
def a_broker_that_was_paused_does_not_take_a_later_group_for_an_older_one(cluster: Cluster) -> None:
    first, follower, third = roles(cluster)
    topic = new_topic(cluster, "grew", replicas=1)
    move(cluster, topic, {0: [follower]})
    cluster.settle()
    cluster.pause(f"broker-{third}")
    grow(cluster, topic, first, 2)
    later = group_with_offset(cluster, topic, cluster.address(f"broker-{first}"))
    cluster.resume(f"broker-{third}")
    cluster.wait_until_unfenced(third)
    cluster.settle()
    move(cluster, OFFSETS, {0: [third]})
    move(cluster, OFFSETS, {0: [third, follower]})
    with coordinator(cluster.bootstrap, later) as broker:
        assert broker.socket.getpeername()[1] == cluster.port(f"broker-{third}")
        fetch_offsets(broker, 7, {"GroupId": later,
                                  "Topics": [{"Name": topic, "PartitionIndexes": [1]}]})
        assert first_offset(broker, 7) == -1


# ---- coordinators that move ----

@case
def a_followers_move_leaves_the_coordinator_alone(cluster: Cluster) -> None:
    first, _, third = roles(cluster)
    group = unique("waits")
    with coordinator(cluster.bootstrap, group) as old, coordinator(cluster.bootstrap, group) as new:
        member = join_alone(old, group)
        join(new, group)
        wait_for(lambda: members(old, group) == 2, 30, "the join waits")
        move(cluster, OFFSETS, {0: [first, third]})
        join(old, group, member)
        assert new.answer("JoinGroup", 3)["GenerationId"] == 2


@case
def the_next_coordinator_does_not_wait_for_a_member_that_left(cluster: Cluster) -> None:
    group = unique("left")
    with coordinator(cluster.bootstrap, group) as a, coordinator(cluster.bootstrap, group) as b:
        stays = join_alone(a, group)
        join(b, group)
        wait_for(lambda: members(a, group) == 2, 30, "the join waits")
        join(a, group, stays)
        a.answer("JoinGroup", 3)
        assert not errors(a.call("SyncGroup", 2, GroupId=group, GenerationId=2, MemberId=stays))
        b.call("LeaveGroup", 2, GroupId=group, MemberId=b.answer("JoinGroup", 3)["MemberId"])
    move_coordinator(cluster)
    with coordinator(cluster.bootstrap, group) as a:
        assert members(a, group) == 1
        join(a, group, stays)
        assert a.answer("JoinGroup", 3)["GenerationId"] == 3


@case
def a_former_coordinator_gets_the_offsets_for_librdkafka(cluster: Cluster) -> None:
    """Its admin client never looks for another one."""
    topic = new_topic(cluster, "relayed")
    group = group_with_offset(cluster, topic)
    other = f"broker-{roles(cluster)[1]}"
    producer, consumer = producer_of(cluster, group), consumer_of(cluster, group)
    with connect(cluster, other, "librdkafka") as broker, connect(cluster, other, "kgo") as kgo:
        def fetch_all(client: Connection) -> Any:
            return client.call("OffsetFetch", 9,
                               Groups=[{"GroupId": group, "Topics": None}])["Groups"][0]
        assert offset_of(broker, group, topic) == (0, 0)
        producer.begin_transaction()
        producer.send_offsets_to_transaction([TopicPartition(topic, 0, 1)],
                                             consumer.consumer_group_metadata(), 60)
        assert offset_of(broker, group, topic) == (Error.UNSTABLE_OFFSET_COMMIT, -1)
        assert fetch_all(broker)["Topics"][0]["Partitions"][0]["CommittedOffset"] == 0
        assert fetch_all(kgo)["ErrorCode"] == Error.NOT_COORDINATOR
        producer.abort_transaction(60)
    consumer.close()


@case
def librdkafka_reads_if_its_coordinator_moves_during_the_assignment(cluster: Cluster) -> None:
    topic = new_topic(cluster, "assigned")
    group = group_with_offset(cluster, topic)
    produce_all(cluster, topic, [{"value": b"first"}])
    consumer = Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": group,
                         "heartbeat.interval.ms": 10000})
    moves = [move_coordinator]
    consumer.subscribe([topic], on_assign=lambda *_: moves and moves.pop()(cluster))
    assert next_value(consumer) == b"first"
    consumer.close()


main(needs_nodes=True, controllers=1, overrides=[
    "offsets.topic.num.partitions=1", "offsets.topic.replication.factor=2",
    "transaction.state.log.num.partitions=1", "group.initial.rebalance.delay.ms=0",
    "log.cleaner.backoff.ms=50", "log.retention.check.interval.ms=100"])
