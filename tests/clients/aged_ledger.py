"""The applications of an aged run, and a ledger of all that the cluster has acknowledged."""
from __future__ import annotations

import json
import random
import time
from collections import Counter, defaultdict
from dataclasses import dataclass, field
from typing import Any

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, TopicPartition
from kafka.record.default_records import DefaultRecordBatchBuilder

from aged_client import BROKERS, DEADLINE_S, EARLIEST, GROUP, LATEST, TRANSACTION, Client
from old_past import OldPast
from past import Past

from lib import wait_for  # isort: skip (aged_client.py finds it)

OFFSETS, STATES = "__consumer_offsets", "__transaction_state"
KEPT, KEYS, TRIMMED, EXPIRING, DURABLE, RECREATED = TOPICS = (
    "kept", "keys", "trimmed", "expiring", "durable", "recreated")
COMPACTED = OFFSETS, STATES, KEYS
HOUR_MS = 3600_000
CODECS = 5

Record = tuple[int, bytes, bytes | None]  # timestamp, key, value


@dataclass
class Producer:
    name: str | None  # its transactional id
    id: int
    epoch: int
    sequences: Counter[str] = field(default_factory=Counter)
    # Of its open transaction: the records, and the offset for the group of its name.
    pending: list[tuple[str, int]] = field(default_factory=list)
    position: int | None = None

    def fields(self, prefix: str = "") -> dict[str, Any]:
        return {f"{prefix}TransactionalId": self.name, f"{prefix}ProducerId": self.id,
                f"{prefix}ProducerEpoch": self.epoch}


def position_of(offset: int) -> list[Any]:
    return [{"Name": KEPT, "Partitions": [
        {"PartitionIndex": 0, "CommittedOffset": offset, "CommittedMetadata": f"at {offset}"}]}]


def compacted(records: dict[int, Record]) -> dict[int, Record]:
    last = {key: offset for offset, (_, key, _) in sorted(records.items())}
    return {offset: records[offset] for offset in last.values() if records[offset][2] is not None}


def differences(found: Any, wanted: Any, path: str = "") -> list[str]:
    if isinstance(found, dict) and isinstance(wanted, dict):
        return [line for key in sorted({*found, *wanted})
                for line in differences(found.get(key), wanted.get(key), f"{path} {key}")]
    return [] if found == wanted else [f"{path}: {found}, not {wanted}"]


class Ledger:
    """Each topic has one partition."""

    def __init__(self, client: Client, seed: int) -> None:
        self.client = client
        self.random = random.Random(seed)
        self.events: Counter[str] = Counter()
        self.records: dict[str, dict[int, Record]] = defaultdict(dict)
        self.aborted: set[tuple[str, int]] = set()
        self.starts: Counter[str] = Counter()
        self.producers: dict[str, Producer | None] = {}  # None: the id has expired
        self.producer_ids: set[int] = set()
        self.last_batches: dict[str, tuple[bytes, int]] = {}  # idempotent ones, with their offsets
        self.positions: dict[str, int | None] = {}  # of groups; None: expired or deleted
        self.members: dict[str, dict[str, Any]] = {}
        self.passwords: dict[tuple[str, str], bool] = {}  # whether a user's password is valid

    # ---- producers ----
    def init(self, name: str | None, timeout_ms: int = HOUR_MS) -> Producer:
        broker = self.random.choice(BROKERS)
        to = self.client.coordinator(TRANSACTION, name) if name else lambda: broker
        response = self.client.call(to, "InitProducerId", 1, TransactionalId=name,
                                    TransactionTimeoutMs=timeout_ms)
        new = Producer(name, response["ProducerId"], response["ProducerEpoch"])
        if old := self.producers.get(name or ""):
            assert new.id == old.id and new.epoch > old.epoch, f"{new} follows {old}"
        else:
            assert new.id not in self.producer_ids, f"{new} has an id that was used before"
        self.producer_ids.add(new.id)
        if name:
            self.producers[name] = new
        return new

    def produce(self, topic: str, batch: bytes, name: str | None = None) -> int:
        response = self.client.call(
            self.client.leader((topic, 0)), "Produce", 7, TransactionalId=name, Acks=-1,
            TimeoutMs=20000, TopicData=[{"Name": topic, "PartitionData": [{"Records": batch}]}])
        return int(response["Responses"][0]["PartitionResponses"][0]["BaseOffset"])

    def write(self, producer: Producer, topic: str) -> None:
        """One batch. Some keys are frequent and others rare, and a fifth are tombstones."""
        draw = self.random
        records = [(int(time.time() * 1000), b"%d" % draw.randrange(draw.choice((4, 100))),
                    None if draw.random() < 0.2 else b"%040x" % draw.getrandbits(32))
                   for _ in range(draw.randint(1, 5))]
        builder = DefaultRecordBatchBuilder(
            2, draw.randrange(CODECS), producer.name is not None, producer.id, producer.epoch,
            producer.sequences[topic], 1 << 20)
        for number, record in enumerate(records):
            builder.append(number, *record, [])
        batch = bytes(builder.build())
        base = self.produce(topic, batch, producer.name)
        assert base > max(self.records[topic], default=-1), f"{topic} reuses the offset {base}"
        producer.sequences[topic] += len(records)
        self.records[topic].update(enumerate(records, base))
        if producer.name:
            producer.pending += [(topic, base + number) for number in range(len(records))]
        else:
            self.last_batches[topic] = batch, base

    def write_all(self, batches: int) -> None:
        producer = self.init(None)
        for topic in TOPICS * batches:
            self.write(producer, topic)

    def extend(self, producer: Producer, topics: tuple[str, ...] = (KEPT, KEYS)) -> None:
        """Adds records and an offset to its transaction, or begins one."""
        name, client = str(producer.name), self.client
        to = client.coordinator(TRANSACTION, name)
        client.call(to, "AddPartitionsToTxn", 1, **producer.fields("V3AndBelow"),
                    V3AndBelowTopics=[{"Name": topic, "Partitions": [0]} for topic in topics])
        for topic in topics:
            self.write(producer, topic)
        producer.position = self.random.randrange(10**6)
        self.positions.setdefault(name, None)
        client.call(to, "AddOffsetsToTxn", 1, GroupId=name, **producer.fields())
        client.to_group(name, "TxnOffsetCommit", 2, Topics=position_of(producer.position),
                        **producer.fields())

    def end(self, producer: Producer, commits: bool) -> None:
        """The repeated request succeeds only when the markers are written."""
        for _ in range(2):
            self.client.call(self.client.coordinator(TRANSACTION, str(producer.name)), "EndTxn", 1,
                             Committed=commits, **producer.fields())
        self.note_end(producer, commits)
        self.events["commits" if commits else "aborts"] += 1

    def note_end(self, producer: Producer, commits: bool) -> None:
        if commits:
            self.positions[str(producer.name)] = producer.position
        else:
            self.aborted.update(producer.pending)
        producer.pending = []

    def transact(self, name: str) -> None:
        producer = self.init(name)
        self.extend(producer, (KEPT, KEYS, self.random.choice((TRIMMED, EXPIRING))))
        self.end(producer, self.random.random() < 0.7)

    def open_transactions(self) -> list[Producer]:
        return [producer for producer in self.producers.values() if producer and producer.pending]

    # ---- groups ----
    def commit(self, group: str, retention_ms: int = -1) -> None:
        member = self.members.get(group, {"GenerationId": -1, "MemberId": ""})
        self.positions[group] = offset = self.random.randrange(10**6)
        self.client.to_group(group, "OffsetCommit", 4, Topics=position_of(offset),
                             GenerationIdOrMemberEpoch=member["GenerationId"],
                             MemberId=member["MemberId"], RetentionTimeMs=retention_ms)

    def position(self, group: str) -> int | None:
        response = self.client.to_group(group, "OffsetFetch", 5,
                                        Topics=[{"Name": KEPT, "PartitionIndexes": [0]}])
        row = response["Topics"][0]["Partitions"][0]
        offset = row["CommittedOffset"]
        assert offset < 0 or row["Metadata"] == f"at {offset}", row
        return None if offset < 0 else int(offset)

    # ---- what is served ----
    def consume(self, isolation: str) -> dict[str, dict[int, Record]]:
        site = self.client.site
        consumer = Consumer({
            "bootstrap.servers": site.bootstrap, "group.id": "reader", "check.crcs": True,
            "enable.partition.eof": True, "enable.auto.commit": False, "fetch.wait.max.ms": 20,
            "isolation.level": isolation, "auto.offset.reset": "error", **site.login})
        consumer.assign([TopicPartition(topic, 0, OFFSET_BEGINNING) for topic in TOPICS])
        found: dict[str, dict[int, Record]] = {topic: {} for topic in TOPICS}
        reading = set(TOPICS)
        while reading:
            message = consumer.poll(DEADLINE_S)
            assert message is not None, f"no end of {reading}"
            if message.error():
                assert message.error().code() == KafkaError._PARTITION_EOF, message.error()
                reading.discard(message.topic())
            else:
                found[message.topic()][message.offset()] = (
                    message.timestamp()[1], message.key(), message.value())
        consumer.close()
        return found

    def expected(self, topic: str, only_committed: bool) -> dict[int, Record]:
        stable = min((offset for producer in self.open_transactions()
                      for name, offset in producer.pending if name == topic), default=1 << 62)
        return {offset: record for offset, record in self.records[topic].items()
                if offset >= self.starts[topic] and not (
                    only_committed and (offset >= stable or (topic, offset) in self.aborted))}

    def check(self) -> None:
        """The records and the groups' offsets are those of the ledger."""
        wrong = differences({group: self.position(group) for group in self.positions},
                            self.positions, "the offset of")
        for isolation, only_committed in ("read_committed", True), ("read_uncommitted", False):
            for topic, found in self.consume(isolation).items():
                wanted = self.expected(topic, only_committed)
                if topic == KEYS:
                    if only_committed:
                        wrong += differences(compacted(found), compacted(wanted), "last of keys")
                    wanted = {offset: wanted[offset] for offset in found if offset in wanted}
                wrong += differences(found, wanted, f"{isolation} {topic}")
        assert not wrong, "\n".join([f"{len(wrong)} differ from the ledger:", *wrong[:12]])

    def describe(self) -> dict[str, Any]:
        """What the ledger does not predict, but a change of brokers must keep."""
        client = self.client
        site: Any = client.site
        rows = (Past if site.release >= (3, 0) else OldPast)(site).rows
        found: dict[str, Any] = {
            noun: sorted(json.dumps(row, sort_keys=True) for row in rows(noun, "list"))
            for noun in ("acl", "user", "quota")}
        found["defaults"] = {row["name"]: row["value"] for row in rows("config", "get", "defaults")}
        found["topic"] = {row["name"]: {"id": row["topicId"], **row["configs"]}
                          for row in rows("topic", "describe")}
        for topic in TOPICS:
            at = topic, 0
            found[topic] = {"start": client.offset(at, EARLIEST), "end": client.offset(at, LATEST),
                            "stable": client.offset(at, LATEST, isolation=1)}
        found["by time"] = {stamp: client.offset((KEPT, 0), stamp)
                            for stamp, _, _ in list(self.records[KEPT].values())[::50]}
        for group in self.members:
            found[group] = client.call(client.coordinator(GROUP, group), "DescribeGroups", 2,
                                       Groups=[group])["Groups"][0]
        return found

    def expect(self, described: dict[str, Any]) -> None:
        """A new leader's high watermark may lag until its followers have fetched."""
        wait_for(lambda: all(self.client.offset((topic, 0), LATEST) >= described[topic]["end"]
                             for topic in TOPICS), DEADLINE_S, "the high watermarks")
        wrong = differences(self.describe(), described)
        assert not wrong, "\n".join([f"{len(wrong)} have changed:", *wrong[:12]])
        self.check()
