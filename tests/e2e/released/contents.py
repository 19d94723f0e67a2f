"""What is put into a stored cluster, and what its clients see of it.

fill() writes something of every kind that a node keeps: batches of each codec, headers, nulls, two
kinds of timestamps, a log that begins late, several segments, a compacted topic, a deleted one, an
idempotent producer whose state is known, groups of both protocols, settings of topics, brokers and
clients. fill_later() adds what the first release did not have: transactions, users, ACLs, quotas,
and a topic setting that only later releases refuse. From aac41f76 on there are records that only
the bucket has, and a journal. From 27660609 on there are a log that retention has trimmed, and a
throttled move between log directories.
fill_more() adds to it what is to survive a kill. observe() is the same before and after.
"""
import glob
import hashlib
import struct
import subprocess
from typing import Any

from confluent_kafka import Consumer, TopicPartition
from confluent_kafka.admin import AdminClient, NewPartitions
from kafka import KafkaConsumer
from kafka import TopicPartition as KafkaPartition
from kafka.consumer.fetcher import ConsumerRecord
from kafka.record.default_records import DefaultRecordBatchBuilder

import tiers
from lib import BIN, Cluster, create_topic, produce_all, wait_for
from released.builds import since
from txn import producer_of, read_to_end, write
from wire import Connection

FIRST_MS = 1700000000000  # 2023-11-14T22:13:20Z
CODECS = ("none", "gzip", "snappy", "lz4", "zstd")
SEQUENCED = "sequenced"  # the topic of the producer that is spoken by hand
FUTURE_MS = 4102444800000  # 2100: a producer is forgotten when its last record is old
MEMBER = "the-member"
SETTINGS = (("topic", "codec-lz4", "max.message.bytes=200000"),
            ("defaults", "message.max.bytes=1500000"),
            ("broker", "2", "leader.replication.throttled.rate=98765432"),
            ("group", "modern", "consumer.session.timeout.ms=50000"))
# What a stored cluster is opened with, so that time takes nothing from it.
KEEPS_ALL = ("log.retention.ms=-1", "offsets.retention.minutes=2147483647",
             "producer.id.expiration.ms=2147483647", "log.cleaner.enable=false")
TRANSACTIONAL = "transactional"
JOURNALED = "journaled"
MOVE_RATE = "replica.alter.log.dirs.io.max.bytes.per.second"
AUTHORIZER = ("authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
              "super.users=User:ANONYMOUS", "transaction.state.log.num.partitions=2")


def is_since(commit: str, first: str) -> bool:
    return commit in since(first)


def log_dirs(commit: str) -> int:
    return 2 if is_since(commit, "27660609") else 1


def settings(commit: str) -> tuple[str, ...]:
    """Of the nodes of a cluster that this release stored."""
    if is_since(commit, "aac41f76"):
        return (*KEEPS_ALL, *AUTHORIZER, "craft.journal.bytes=1048576", *tiers.SHORT_INTERVALS)
    return KEEPS_ALL if commit == "72b5ae2" else KEEPS_ALL + AUTHORIZER


def craft(cluster: Cluster, *words: str) -> str:
    status, out, err = cluster.craft(*words, "--bootstrap-server", cluster.bootstrap, timeout=30)
    assert status == 0, f"craft {' '.join(words)}: exit {status}: {err}"
    return str(out)


# ---- requests by hand ----
def connect(cluster: Cluster, node: str) -> Connection:
    return Connection("127.0.0.1", cluster.port(node))


def produce_sequence(cluster: Cluster, producer_id: int, first: int, count: int) -> tuple[int, int]:
    """A batch of an idempotent producer: (error code, base offset)."""
    batch = DefaultRecordBatchBuilder(2, 0, False, producer_id, 0, first, 1 << 20)
    for n in range(count):
        batch.append(n, FUTURE_MS + first + n, None, b"%d" % (first + n), [])
    with connect(cluster, cluster.leader_of(SEQUENCED, 0)) as connection:
        answer = connection.call("Produce", 9, Acks=-1, TimeoutMs=20000, TopicData=[{
            "Name": SEQUENCED,
            "PartitionData": [{"Index": 0, "Records": bytes(batch.build())}]}])
    found = answer["Responses"][0]["PartitionResponses"][0]
    return found["ErrorCode"], found["BaseOffset"]


def new_producer_id(cluster: Cluster) -> int:
    with connect(cluster, "broker-1") as connection:
        def ask() -> Any:
            answer = connection.call("InitProducerId", 4, TransactionalId=None,
                                     TransactionTimeoutMs=60000)
            return answer if answer["ErrorCode"] == 0 else None
        return int(wait_for(ask, 30, "a producer id")["ProducerId"])


def coordinator(cluster: Cluster, group: str) -> str:
    with connect(cluster, "broker-1") as connection:
        def ask() -> Any:
            found = connection.call("FindCoordinator", 3, Key=group, KeyType=0)
            return found if found["ErrorCode"] == 0 else None
        return f"broker-{wait_for(ask, 30, 'a coordinator')['NodeId']}"


# ---- groups ----
def commit_as_classic_member(cluster: Cluster, group: str, topic: str, count: int) -> None:
    """A member of a classic group reads so many records and commits."""
    consumer = Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": group,
                         "auto.offset.reset": "earliest", "enable.auto.commit": False})
    consumer.subscribe([topic])
    offsets: dict[int, int] = {}
    read = 0
    while read < count:
        for message in consumer.consume(count - read, 30):
            assert not message.error(), message.error()
            offsets[message.partition()] = message.offset() + 1
            read += 1
    consumer.commit(offsets=[TopicPartition(topic, p, at) for p, at in offsets.items()],
                    asynchronous=False)
    consumer.close()


def commit_as_consumer_member(cluster: Cluster, group: str, topic: str,
                              offsets: dict[int, int]) -> None:
    """A member of a group of KIP-848 joins, commits and leaves; the group stays."""
    with connect(cluster, coordinator(cluster, group)) as connection:
        def beat(epoch: int, **more: Any) -> Any:
            answer = connection.call("ConsumerGroupHeartbeat", 1, GroupId=group, MemberId=MEMBER,
                                     MemberEpoch=epoch, **more)
            return answer if answer["ErrorCode"] == 0 else None
        joined = wait_for(lambda: beat(0, RebalanceTimeoutMs=60000, SubscribedTopicNames=[topic],
                                       TopicPartitions=[]), 30, "a member")
        answer = connection.call(
            "OffsetCommit", 9, GroupId=group, MemberId=MEMBER,
            GenerationIdOrMemberEpoch=joined["MemberEpoch"],
            Topics=[{"Name": topic, "Partitions": [
                {"PartitionIndex": p, "CommittedOffset": at, "CommittedMetadata": f"read to {at}"}
                for p, at in offsets.items()]}])
        errors = [p["ErrorCode"] for p in answer["Topics"][0]["Partitions"]]
        assert errors == [0] * len(offsets), errors
        assert beat(-1)


# ---- filling ----
def records(first: int, count: int, partitions: int = 2) -> list[dict[str, Any]]:
    """Keys, values, headers and nulls that a seed of nothing but the number decides."""
    return [{"key": None if n % 7 == 0 else b"key %d" % (n % 10),
             "value": None if n % 11 == 5 else b"value %d of a record that says little " % n,
             "headers": [("n", str(n).encode()), ("empty", b""), ("null", None)] if n % 5 == 0
             else None,
             "partition": n % partitions, "timestamp": FIRST_MS + n * 1000}
            for n in range(first, first + count)]


def fill(cluster: Cluster, commit: str) -> None:
    for codec in CODECS:
        topic = create_topic(cluster, f"codec-{codec}", 2)
        produce_all(cluster, topic, records(0, 200), **{"compression.type": codec,
                                                        "enable.idempotence": True})
    create_topic(cluster, "stamped", 1, message_timestamp_type="LogAppendTime",
                 min_insync_replicas=2, retention_ms=-1)
    produce_all(cluster, "stamped", records(0, 20, 1))
    create_topic(cluster, "compacted", 1, cleanup_policy="compact")
    produce_all(cluster, "compacted", [{"key": b"k%d" % (n % 3), "value": b"%d" % n}
                                       for n in range(30)])
    create_topic(cluster, "alone", 3, replicas=1)
    produce_all(cluster, "alone", records(0, 30, 3))
    create_topic(cluster, "empty", 1)
    create_topic(cluster, "deleted", 2)
    produce_all(cluster, "deleted", records(0, 20))
    client = AdminClient({"bootstrap.servers": cluster.bootstrap})
    client.delete_topics(["deleted"])["deleted"].result(20)

    small = {"segment.bytes": 1 << 14} if commit == "72b5ae2" else {"segment.ms": 1000}
    create_topic(cluster, "trimmed", 1, **small)
    for first in range(0, 600, 50):  # several segments
        produce_all(cluster, "trimmed", records(first, 50, 1))
    craft(cluster, "records", "delete", "trimmed:0", "--before-offset", "333")

    create_topic(cluster, SEQUENCED, 1, message_timestamp_after_max_ms=2**63 - 1)
    producer_id = new_producer_id(cluster)
    for first in (0, 10, 20):
        assert produce_sequence(cluster, producer_id, first, 10) == (0, first)

    commit_as_classic_member(cluster, "classic", "codec-zstd", 120)
    commit_as_consumer_member(cluster, "modern", "codec-gzip", {0: 17, 1: 71})
    for words in SETTINGS:
        craft(cluster, "config", "set", *words)
    if commit != "72b5ae2":
        fill_later(cluster)
    if is_since(commit, "aac41f76"):
        create_topic(cluster, JOURNALED, 1, flush_messages=1)
        craft(cluster, "config", "set", "topic", "tiered", "local.retention.ms=1")
        tiers.wait_until_local_start(cluster, "tiered", 0, 10)
    if is_since(commit, "27660609"):
        fill_expired(cluster)
        begin_move(cluster)


def fill_expired(cluster: Cluster) -> None:
    create_topic(cluster, "expired", 1, segment_ms=1000, retention_ms=3600000)
    produce_all(cluster, "expired", records(0, 50, 1))
    produce_all(cluster, "expired", [{"value": b"recent"}] * 10)
    wait_for(lambda: not glob.glob(f"{cluster.dir}/*/expired-0/{0:020}.log"), 60, "retention")
    craft(cluster, "config", "set", "topic", "expired", "retention.ms=-1")


def copies_of_trimmed(cluster: Cluster) -> dict[str, list[Any]]:
    """For each log directory of broker 1."""
    with connect(cluster, "broker-1") as connection:
        response = connection.call("DescribeLogDirs", 4,
                                   Topics=[{"Topic": "trimmed", "Partitions": [0]}])
    return {result["LogDir"]: [p for topic in result["Topics"] for p in topic["Partitions"]]
            for result in response["Results"]}


def begin_move(cluster: Cluster) -> None:
    craft(cluster, "config", "set", "broker", "1", f"{MOVE_RATE}=1")
    cluster.settle()
    [target] = [path for path, logs in copies_of_trimmed(cluster).items() if not logs]
    with connect(cluster, "broker-1") as connection:
        connection.call("AlterReplicaLogDirs", 2, Dirs=[
            {"Path": target, "Topics": [{"Name": "trimmed", "Partitions": [0]}]}])
    wait_for(lambda: any(log["IsFutureKey"] and log["PartitionSize"] > 0
                         for log in copies_of_trimmed(cluster)[target]), 60, "a part is copied")


def fill_later(cluster: Cluster) -> None:
    create_topic(cluster, TRANSACTIONAL, 1)
    producer = producer_of(cluster, "the-transactions")
    for n in range(6):
        write(producer, TRANSACTIONAL, [f"{n}a", f"{n}b"], commit=n % 3 != 1)
    create_topic(cluster, "tiered", 1, remote_storage_enable="true")
    produce_all(cluster, "tiered", records(0, 10, 1))
    subprocess.run([BIN + "/craft", "user", "add", "alice", "--bootstrap-server",
                    cluster.bootstrap], input=b"of-alice\n", check=True)
    craft(cluster, "acl", "add", "allow", "User:alice", "read", "topic", "codec-*")
    craft(cluster, "quota", "set", "user", "alice", "producer_byte_rate=123456")


def fill_more(cluster: Cluster) -> None:
    """After a restart, and before a kill."""
    for codec in CODECS:
        produce_all(cluster, f"codec-{codec}", records(200, 40), **{"compression.type": codec})
    client = AdminClient({"bootstrap.servers": cluster.bootstrap})
    client.create_partitions([NewPartitions("empty", 2)])["empty"].result(20)
    create_topic(cluster, "late", 1)
    produce_all(cluster, "late", records(0, 10, 1))
    commit_as_classic_member(cluster, "classic", "codec-zstd", 40)
    commit_as_consumer_member(cluster, "modern", "codec-gzip", {0: 80})
    if JOURNALED in cluster.metadata().topics:
        for first in range(0, 50, 10):
            produce_all(cluster, JOURNALED, records(first, 10, 1))


# ---- what is seen ----
def text(data: bytes | None) -> bytes:
    return b"-" if data is None else struct.pack(">I", len(data)) + data


def digest(records: list[ConsumerRecord]) -> str:
    """Offsets, timestamps, keys, values and headers, in order."""
    found = hashlib.sha256()
    for record in records:
        found.update(struct.pack(">qqb", record.offset, record.timestamp, record.timestamp_type))
        found.update(text(record.key) + text(record.value))
        for name, value in record.headers:
            found.update(text(name.encode()) + text(value))
    return found.hexdigest()[:16]


def read_whole(cluster: Cluster, partitions: dict[str, int]) -> dict[str, Any]:
    """By kafka-python: confluent-kafka 1.7 miscounts references where a header's value is null."""
    consumer = KafkaConsumer(bootstrap_servers=cluster.bootstrap.split(","), group_id=None,
                             enable_auto_commit=False)
    wanted = [KafkaPartition(topic, p) for topic, count in partitions.items() for p in range(count)]
    first, end = consumer.beginning_offsets(wanted), consumer.end_offsets(wanted)
    consumer.assign(wanted)
    consumer.seek_to_beginning()
    read: dict[KafkaPartition, list[ConsumerRecord]] = {tp: [] for tp in wanted}

    def whole() -> bool:
        for tp, records in consumer.poll(200).items():
            read[tp] += records
        return all(consumer.position(tp) == end[tp] for tp in wanted)
    wait_for(whole, 60, "all records")
    consumer.close()
    return {f"{tp.topic}-{tp.partition}: {what}": value for tp in wanted for what, value in (
        ("log start", first[tp]), ("log end", end[tp]), ("records", len(read[tp])),
        ("digest", digest(read[tp])))}


def observe_topics(cluster: Cluster) -> dict[str, Any]:
    found: dict[str, Any] = {}
    plain: dict[str, int] = {}
    for topic in cluster.craft_json("topic", "describe", "--bootstrap-server", cluster.bootstrap):
        name = topic["name"]
        if name.startswith("__"):
            continue
        found[f"{name}: id"] = topic["topicId"]
        for p, partition in enumerate(topic["partitions"]):
            found[f"{name}-{p}: replicas"] = partition["replicas"]
        if name == TRANSACTIONAL:
            found.update(observe_later(cluster))
        else:
            plain[name] = len(topic["partitions"])
    return {**found, **read_whole(cluster, plain)}


def observe_later(cluster: Cluster) -> dict[str, Any]:
    return {"committed": read_to_end(cluster, TRANSACTIONAL),
            "written": read_to_end(cluster, TRANSACTIONAL, "read_uncommitted"),
            **{noun: cluster.craft_json(noun, "list", "--bootstrap-server", cluster.bootstrap)
               for noun in ("user", "acl", "quota")}}


def observe_groups(cluster: Cluster) -> dict[str, Any]:
    found: dict[str, Any] = {}
    for group in cluster.craft_json("group", "list", "--bootstrap-server", cluster.bootstrap):
        name = group["groupId"]
        found[f"{name}: type"] = group["type"]
        with connect(cluster, coordinator(cluster, name)) as connection:
            answer = connection.call("OffsetFetch", 9, Groups=[{"GroupId": name, "Topics": None}])
        for topic in answer["Groups"][0]["Topics"]:
            for p in topic["Partitions"]:
                found[f"{name}: {topic['Name']}-{p['PartitionIndex']}"] = [
                    p["CommittedOffset"], p["CommittedLeaderEpoch"], p["Metadata"]]
    return found


def observe_settings(cluster: Cluster) -> dict[str, Any]:
    found: dict[str, Any] = {}
    resources = [("defaults",), ("group", "modern"), *[("broker", str(n)) for n in (1, 2, 3)],
                 *[("topic", name) for name in cluster.metadata().topics]]
    for resource in resources:
        for row in cluster.craft_json("config", "get", *resource, "--bootstrap-server",
                                      cluster.bootstrap):
            found[f"{' '.join(resource)}: {row['name']}"] = row["value"]
    return found


def observe_producer(cluster: Cluster) -> dict[str, Any]:
    with connect(cluster, cluster.leader_of(SEQUENCED, 0)) as connection:
        answer = connection.call("DescribeProducers", 0, Topics=[
            {"Name": SEQUENCED, "PartitionIndexes": [0]}])
    [producer] = answer["Topics"][0]["Partitions"][0]["ActiveProducers"]
    return {"producer: id": producer["ProducerId"], "producer: epoch": producer["ProducerEpoch"],
            "producer: last sequence": producer["LastSequence"]}


def observe(cluster: Cluster) -> dict[str, Any]:
    """Everything that a client can ask for and that must not change, a line each."""
    features = cluster.craft_json("feature", "describe", "--bootstrap-server", cluster.bootstrap)
    return {"cluster id": cluster.metadata().cluster_id,
            "voters": [v["id"] for v in cluster.quorum(cluster.address("controller-1"))["voters"]],
            **{f"feature {row['feature']}": row["finalized"] for row in features},
            **observe_topics(cluster), **observe_groups(cluster), **observe_settings(cluster),
            **observe_producer(cluster)}
