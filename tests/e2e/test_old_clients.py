#!/usr/bin/python3
"""What a site that comes from an old Apache Kafka relies on: old clients, and rules for topics."""
import gzip
import struct
import zlib
from typing import Any

from kafka import KafkaProducer
from kafka.record.legacy_records import LegacyRecordBatchBuilder

from batches import GZIP, NONE, batch
from cli_lib import FAILED, at, json_at
from lib import Cluster, Error, case, main, metric, new_topic, read_all, unique, wait_for
from wire import Connection

BROKER = "broker-1"
REFUSED = "craft_unsupported_version_requests_total"


def connect(cluster: Cluster) -> Connection:
    return Connection("127.0.0.1", cluster.port(BROKER))


def messages(values: list[bytes], codec: int = NONE) -> bytes:
    builder = LegacyRecordBatchBuilder(magic=1, compression_type=codec, batch_size=1 << 30)
    for value in values:
        builder.append(0, timestamp=1000, key=None, value=value)
    return bytes(builder.build())


def produce(cluster: Cluster, version: int, topic: str, *records: bytes) -> list[int]:
    """One for each partition; the error codes."""
    with connect(cluster) as broker:
        response = broker.call("Produce", version, Acks=1, TimeoutMs=10000, TopicData=[
            {"Name": topic, "PartitionData": [{"Index": index, "Records": one}
                                              for index, one in enumerate(records)]}])
    return [one["ErrorCode"] for one in response["Responses"][0]["PartitionResponses"]]


def fetch(cluster: Cluster, topic: str, offset: int, **fields: Any) -> list[tuple[int, int]]:
    """The base offset and the record count of each batch."""
    wanted = {"FetchOffset": offset, "PartitionMaxBytes": 1 << 20}
    with connect(cluster) as broker:
        response = broker.call("Fetch", 10, Topics=[{"Topic": topic, "Partitions": [wanted]}],
                               **fields)
    rest, found = response["Responses"][0]["Partitions"][0]["Records"], []
    while rest:
        base, size = struct.unpack_from(">qi", rest)
        found.append((base, struct.unpack_from(">i", rest, 57)[0]))
        rest = rest[12 + size:]
    return found


@case
def invalid_messages_fail_only_their_partition(cluster: Cluster) -> None:
    topic = new_topic(cluster, "invalid", 4, 1, max_message_bytes=1000)
    good = messages([b"one", b"two"])
    assert produce(cluster, 2, topic, good[:-1] + b"x", messages([b"x" * 600] * 2), good,
                   bytes(batch([1000]))) == [Error.CORRUPT_MESSAGE, Error.MESSAGE_TOO_LARGE,
                                             Error.NONE, Error.NONE]
    assert produce(cluster, 3, topic, good) == [Error.UNSUPPORTED_FOR_MESSAGE_FORMAT]
    assert [fetch(cluster, topic, 0), read_all(cluster, topic)[2][1].value()] == [[], b"two"]
    compacted = new_topic(cluster, "keyless", 1, 1, cleanup_policy="compact")
    assert produce(cluster, 2, compacted, good) == [Error.INVALID_RECORD]


@case
def a_request_decompresses_to_a_bounded_size(cluster: Cluster) -> None:
    value = gzip.compress(bytes(1 << 20)) * 129
    body = struct.pack(">bbii", 0, GZIP, -1, len(value)) + value
    large = struct.pack(">qiI", 0, 4 + len(body), zlib.crc32(body)) + body
    small = messages([b"one"], GZIP)
    assert produce(cluster, 2, new_topic(cluster, "bounded", 3, 1), small, large, small) == [
        Error.NONE, Error.MESSAGE_TOO_LARGE, Error.MESSAGE_TOO_LARGE]


@case
def old_producers_are_served(cluster: Cluster) -> None:
    """Produce 0, 1 and 2. This client needs python3-xxhash for LZ4 in format 0; test_legacy has
    that."""
    topic = new_topic(cluster, "old", 1, 1)
    sent: list[tuple[bytes, bytes, int]] = []
    for release in (0, 8, 2), (0, 9), (0, 10):
        has_time = release == (0, 10)
        for codec in [None, "gzip", "snappy"] + ["lz4"] * has_time:
            producer = KafkaProducer(bootstrap_servers=cluster.bootstrap, api_version=release,
                                     compression_type=codec, linger_ms=60000)
            records = [(b"%d" % n, f"{release} {codec} ".encode() * 20, 1000 + n) for n in range(3)]
            futures = [producer.send(topic, value, key, timestamp_ms=time)
                       for key, value, time in records]
            producer.flush(30)
            assert [future.get(0).offset - len(sent) for future in futures] == [0, 1, 2]
            producer.close()
            sent += [(key, value, time if has_time else -1) for key, value, time in records]
    assert [(one.key(), one.value(), one.timestamp()[1])
            for one in read_all(cluster, topic, **{"check.crcs": True})[0]] == sent
    assert fetch(cluster, topic, 0) == [(offset, 3) for offset in range(0, len(sent), 3)]


@case
def a_refused_version_is_reported(cluster: Cluster) -> None:
    node = cluster.node(BROKER)
    before = metric(node, REFUSED)
    with connect(cluster) as broker:
        broker.socket.sendall(struct.pack(">ihhihb", 11, 18, 99, 1, -1, 0))  # ApiVersions 99
        broker.receive(struct.unpack(">i", broker.receive(4))[0])
    for _ in range(3):
        with connect(cluster) as broker:
            broker.fetch_too_old("old billing")
    assert metric(node, REFUSED) == before + 3
    line = 'host=127.0.0.1 request=Fetch version=3 client_id="old billing"'
    assert node.log().count(line) == 1, node.log()
    text = 'broker 1: refused Fetch version 3 of client "old billing" at 127.0.0.1; 3 in all'
    assert "warning   client " + text in at(cluster, "doctor")[0]
    assert text in at(cluster, "migrate", "status")[0]
    assert len(json_at(cluster, "migrate", "status")["refusedClients"]) == 1


@case
def list_offsets_0_has_both_ends(cluster: Cluster) -> None:
    """Burrow and Metricbeat send it; the latter with a replica's id."""
    topic = new_topic(cluster, "ends", 1, 1)
    assert produce(cluster, 2, topic, messages([b"one", b"two"])) == [Error.NONE]
    before = metric(cluster.node(BROKER), REFUSED)
    with connect(cluster) as broker:
        def offsets(timestamp: int, replica: int = -1, **more: int) -> tuple[int, list[int]]:
            [found] = broker.call("ListOffsets", 0, ReplicaId=replica, Topics=[
                {"Name": topic, "Partitions": [{"Timestamp": timestamp, **more}]}
            ])["Topics"][0]["Partitions"]
            return found["ErrorCode"], found["OldStyleOffsets"]
        assert offsets(-1) == offsets(-1, 1) == offsets(-1, MaxNumOffsets=9) == (Error.NONE, [2])
        assert offsets(-2) == (Error.NONE, [0])
        assert offsets(-1, MaxNumOffsets=0) == (Error.NONE, [])
        assert offsets(-1, PartitionIndex=1) == (Error.UNKNOWN_TOPIC_OR_PARTITION, [])
        assert offsets(1000) == offsets(-3) == (Error.UNSUPPORTED_VERSION, [])
    assert metric(cluster.node(BROKER), REFUSED) == before + 2


@case
def an_empty_list_of_keys_describes_all_settings(cluster: Cluster) -> None:
    topic = new_topic(cluster, "described", 1, 1)
    lists: list[list[str] | None] = [None, [], ["unknown"]]
    with connect(cluster) as broker:
        null, empty, unknown = (broker.call("DescribeConfigs", 1, Resources=[
            {"ResourceType": 2, "ResourceName": topic, "ConfigurationKeys": keys}
        ])["Results"][0]["Configs"] for keys in lists)
    assert null and empty == null and not unknown


@case
def consumers_get_no_placeholders(cluster: Cluster) -> None:
    topic = new_topic(cluster, "elected", 1, 1, cleanup_policy="compact", segment_ms=1,
                      min_cleanable_dirty_ratio=0)

    def write(timestamp: int, key: bytes) -> None:
        records = bytes(batch([timestamp], [key]))
        wait_for(lambda: produce(cluster, 7, topic, records) == [Error.NONE], 30, "a leader")

    def restart() -> None:
        cluster.stop(BROKER)
        cluster.start(BROKER)
    write(1, b"z")
    for timestamp in 1, 1:
        restart()
        write(timestamp, b"a")
    write(1, b"a")
    write(1000, b"last")
    stored = [(0, 1), (1, 0), (2, 0), (3, 1)]
    wait_for(lambda: fetch(cluster, topic, 0, ReplicaId=-2) == stored, 30, "compaction")
    restart()  # so that threads find the positions, too
    wait_for(lambda: fetch(cluster, topic, 4) == [(4, 1)], 30, "a leader")
    for _ in range(2):
        assert fetch(cluster, topic, 0, MinBytes=1 << 20, MaxWaitMs=60000) == [(0, 1)]
        assert fetch(cluster, topic, 1) == [(3, 1)]
    assert [one.offset() for one in read_all(cluster, topic)[0]] == [0, 3, 4]


@case
def topic_rules_apply_at_once(cluster: Cluster) -> None:
    names, protected = "craft.topic.rule.name.pattern", "craft.topic.rule.protected.pattern"
    at(cluster, "config", "set", "defaults", rf"{names}=app\..*", rf"{protected}=app\..*")
    topic, other = unique("app.orders"), unique("other")
    assert names in at(cluster, "topic", "create", other, status=FAILED)[1]
    with connect(cluster) as broker:
        broker.call("Metadata", 8, Topics=[{"Name": other}], AllowAutoTopicCreation=True)
    cluster.node(BROKER).wait_for_line(f"topic not created topic={other} error=POLICY_VIOLATION")
    at(cluster, "topic", "create", topic)
    assert protected in at(cluster, "topic", "delete", topic, status=FAILED)[1]
    at(cluster, "config", "unset", "defaults", names, protected)
    at(cluster, "topic", "delete", topic)


main(needs_nodes=True, controllers=1, brokers=1,
     overrides=["craft.http.listener=127.0.0.1:0", "log.cleaner.backoff.ms=100",
                "log.retention.ms=-1"])
