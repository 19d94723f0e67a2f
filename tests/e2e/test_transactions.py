#!/usr/bin/python3
"""Transactions with librdkafka: what is committed is seen, nothing else, and offsets go with it."""
from typing import Any

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import NewTopic
from kafka.record.default_records import DefaultRecordBatchBuilder

from lib import Cluster, Error, admin, case, main, new_topic, unique, wait_for
from txn import producer_of, read_to_end, write
from wire import Connection


def fatal(call):
    """The name of the fatal error that a call ends with."""
    try:
        call()
    except KafkaException as error:
        assert error.args[0].fatal(), error
        return error.args[0].name()
    raise AssertionError("it succeeded")


@case
def committed_records_are_seen_aborted_ones_are_not(cluster):
    topic = new_topic(cluster, "txn", partitions=3)
    producer = producer_of(cluster, unique("t"))
    write(producer, topic, range(0, 50))
    write(producer, topic, range(50, 100), commit=False)
    write(producer, topic, range(100, 150))
    good = {str(i) for i in [*range(0, 50), *range(100, 150)]}
    seen = read_to_end(cluster, topic)
    assert len(seen) == 100 and set(seen) == good, sorted(set(seen) ^ good)
    assert len(read_to_end(cluster, topic, "read_uncommitted")) == 150


@case
def nothing_behind_an_open_transaction_is_seen(cluster):
    topic = new_topic(cluster, "txn")
    producer = producer_of(cluster, unique("t"))
    write(producer, topic, ["before"])
    producer.begin_transaction()
    producer.produce(topic, value=b"open")
    assert producer.flush(30) == 0
    other = Producer({"bootstrap.servers": cluster.bootstrap})
    other.produce(topic, value=b"plain")
    assert other.flush(30) == 0
    assert read_to_end(cluster, topic) == ["before"]
    assert read_to_end(cluster, topic, "read_uncommitted") == ["before", "open", "plain"]
    consumer = Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": unique("g"),
                         "isolation.level": "read_committed"})
    assert consumer.get_watermark_offsets(TopicPartition(topic, 0), timeout=10)[1] == 2
    consumer.close()
    producer.commit_transaction(30)
    assert read_to_end(cluster, topic) == ["before", "open", "plain"]


@case
def a_new_producer_fences_the_old_one(cluster):
    topic = new_topic(cluster, "txn")
    name = unique("t")
    old = producer_of(cluster, name)
    old.begin_transaction()
    old.produce(topic, value=b"old")
    old.flush(30)
    new = producer_of(cluster, name)
    write(new, topic, ["new"])
    fatal(lambda: old.commit_transaction(30))
    assert read_to_end(cluster, topic) == ["new"]


@case
def a_transaction_without_end_is_aborted(cluster):
    topic = new_topic(cluster, "txn")
    producer = producer_of(cluster, unique("t"), timeout_ms=5000)
    producer.begin_transaction()
    producer.produce(topic, value=b"late")
    producer.flush(30)
    other = Producer({"bootstrap.servers": cluster.bootstrap})
    other.produce(topic, value=b"plain")
    other.flush(30)
    wait_for(lambda: read_to_end(cluster, topic) == ["plain"], 40, "the end of the transaction")
    fatal(lambda: producer.commit_transaction(30))


@case
def offsets_are_committed_with_the_transaction(cluster):
    source = new_topic(cluster, "source")
    topic = new_topic(cluster, "txn")
    producer = producer_of(cluster, unique("t"))
    write(producer, source, range(10))
    group = unique("g")
    consumer = Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": group,
                         "enable.auto.commit": False, "auto.offset.reset": "earliest"})
    consumer.subscribe([source])
    wait_for(lambda: consumer.consume(10, 1), 60, "records")
    place = [TopicPartition(source, 0, 7)]

    def committed():
        return consumer.committed([TopicPartition(source, 0)], timeout=10)[0].offset
    before = committed()
    for commit in (False, True):
        producer.begin_transaction()
        producer.produce(topic, value=b"x")
        producer.send_offsets_to_transaction(place, consumer.consumer_group_metadata(), 30)
        if commit:
            producer.commit_transaction(30)
        else:
            producer.abort_transaction(30)
        assert committed() == (7 if commit else before)
    consumer.close()


def speak(cluster, node, api, version, **fields):
    with Connection("127.0.0.1", cluster.port(node)) as connection:
        return connection.call(api, version, **fields)


def coordinator_of(cluster, name):
    def find():
        found = speak(cluster, "broker-1", "FindCoordinator", 3, Key=name, KeyType=1)
        return f"broker-{found['NodeId']}" if found["ErrorCode"] == 0 else None
    return wait_for(find, 30, "a coordinator")


def begin_transactional(cluster, name):
    """The answer to InitProducerId."""
    def begin():
        answer = speak(cluster, coordinator_of(cluster, name), "InitProducerId", 4,
                       TransactionalId=name, TransactionTimeoutMs=60000)
        return answer if answer["ErrorCode"] == 0 else None
    return wait_for(begin, 30, "a producer id")


def end_transaction(cluster, name, who, commit):
    """As in the first protocol. False: the one before has not ended yet."""
    answer = speak(cluster, coordinator_of(cluster, name), "EndTxn", 4, TransactionalId=name,
                   ProducerId=who["ProducerId"], ProducerEpoch=who["ProducerEpoch"],
                   Committed=commit)
    return answer["ErrorCode"] == 0


def state_of(cluster, name):
    answer = speak(cluster, coordinator_of(cluster, name), "DescribeTransactions", 0,
                   TransactionalIds=[name])
    return answer["TransactionStates"][0]["TransactionState"]


@case
def a_producer_may_mix_the_protocols(cluster):
    """It writes as in the second protocol and ends as in the first: its marker has no new epoch."""
    topic = new_topic(cluster, "txn", replicas=1)
    name = unique("t")
    who = begin_transactional(cluster, name)
    for n, commit in enumerate((True, False, True)):
        batch = DefaultRecordBatchBuilder(2, 0, True, who["ProducerId"], who["ProducerEpoch"], n,
                                          1 << 16)
        batch.append(0, 1700000000000, None, b"%d" % n, [])
        data = bytes(batch.build())
        answer = speak(cluster, cluster.leader_of(topic, 0), "Produce", 12, Acks=-1,
                       TransactionalId=name, TimeoutMs=20000, TopicData=[
                           {"Name": topic, "PartitionData": [{"Index": 0, "Records": data}]}])
        assert answer["Responses"][0]["PartitionResponses"][0]["ErrorCode"] == 0, answer
        wait_for(lambda: end_transaction(cluster, name, who, commit), 30, "the end")
        # EndTxn is answered before the marker is written. Until then the leader takes a batch of
        # the same epoch for one of the old transaction, as Kafka does.
        complete = "CompleteCommit" if commit else "CompleteAbort"
        wait_for(lambda: state_of(cluster, name) == complete, 30, "the marker")
    wait_for(lambda: read_to_end(cluster, topic) == ["0", "2"], 30, "what was committed")


class OpenTransaction:
    """Of the second protocol, on two topics of one broker; it has written to `old` alone."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster, self.name = cluster, unique("t")
        self.old, self.new = unique("old"), unique("new")
        client = admin(cluster)
        topics = [NewTopic(name, 1, replica_assignment=[[1]]) for name in (self.old, self.new)]
        for created in client.create_topics(topics).values():
            created.result(30)
        self.who = begin_transactional(cluster, self.name)
        cluster.settle()
        wait_for(lambda: self.errors([self.produce({self.old: 0})]) == [[0]], 30, "a first batch")

    def batch(self, sequence: int) -> bytes:
        builder = DefaultRecordBatchBuilder(2, 0, True, self.who["ProducerId"],
                                            self.who["ProducerEpoch"], sequence, 1 << 16)
        builder.append(0, 1700000000000, None, b"%d" % sequence, [])
        return bytes(builder.build())

    def produce(self, sequences: dict[str, int]) -> dict[str, Any]:
        return {"Acks": -1, "TransactionalId": self.name, "TimeoutMs": 20000, "TopicData": [
            {"Name": topic, "PartitionData": [{"Index": 0, "Records": self.batch(sequence)}]}
            for topic, sequence in sequences.items()]}

    def three_more(self) -> list[dict[str, Any]]:
        """Only the first needs the coordinator, for `new`."""
        return [self.produce({self.old: 1, self.new: 0}), self.produce({self.old: 2}),
                self.produce({self.old: 3, self.new: 1})]

    def connect(self) -> Connection:
        return Connection("127.0.0.1", self.cluster.port("broker-1"))

    def errors(self, requests: list[dict[str, Any]]) -> list[list[int]]:
        with self.connect() as connection:
            return [[topic["PartitionResponses"][0]["ErrorCode"]
                     for topic in connection.answer("Produce", 12, to=n)["Responses"]]
                    for n in connection.send_together("Produce", 12, requests)]

    def ends_whole(self) -> None:
        errors = self.errors(self.three_more())
        assert errors == [[0, 0], [0], [0, 0]], errors
        wait_for(lambda: end_transaction(self.cluster, self.name, self.who, True), 30, "the end")
        for topic, values in (self.old, ["0", "1", "2", "3"]), (self.new, ["0", "1"]):
            assert wait_for(lambda: read_to_end(self.cluster, topic), 30, "its marker") == values


@case
def a_produce_that_waits_for_the_coordinator_is_not_overtaken(cluster: Cluster) -> None:
    """OUT_OF_ORDER_SEQUENCE_NUMBER would make a client abort."""
    OpenTransaction(cluster).ends_whole()


@case
def produces_behind_it_may_be_left_and_sent_again(cluster: Cluster) -> None:
    transaction = OpenTransaction(cluster)
    with transaction.connect() as connection:
        connection.send_together("Produce", 12, transaction.three_more())
    transaction.ends_whole()


@case
def offsets_are_committed_by_topic_id(cluster):
    """TxnOffsetCommit 6 (KIP-1319)."""
    topic = new_topic(cluster, "txn")
    name, group = unique("t"), unique("g")
    with Connection("127.0.0.1", cluster.port("broker-1")) as connection:
        known = connection.call("Metadata", 12, Topics=[{"Name": topic}])["Topics"][0]["TopicId"]
    begin = begin_transactional(cluster, name)

    def commit():
        found = speak(cluster, "broker-1", "FindCoordinator", 3, Key=group, KeyType=0)
        if found["ErrorCode"] != 0:
            return None
        answer = speak(cluster, f"broker-{found['NodeId']}", "TxnOffsetCommit", 6,
                       TransactionalId=name, GroupId=group, ProducerId=begin["ProducerId"],
                       ProducerEpoch=begin["ProducerEpoch"], Topics=[
                           {"TopicId": known, "Partitions": [
                               {"PartitionIndex": 0, "CommittedOffset": 5},
                               {"PartitionIndex": 9, "CommittedOffset": 5}]},
                           {"TopicId": b"\1" * 16, "Partitions": [
                               {"PartitionIndex": 0, "CommittedOffset": 5}]}])
        codes = {(t["TopicId"], p["PartitionIndex"]): p["ErrorCode"]
                 for t in answer["Topics"] for p in t["Partitions"]}
        return codes if codes[known, 0] == 0 else None
    codes = wait_for(commit, 30, "a commit")
    assert codes == {(known, 0): 0, (known, 9): Error.UNKNOWN_TOPIC_OR_PARTITION,
                     (b"\1" * 16, 0): Error.UNKNOWN_TOPIC_ID}, codes
    wait_for(lambda: end_transaction(cluster, name, begin, True), 30, "the end")
    reader = Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": group})
    wait_for(lambda: reader.committed([TopicPartition(topic, 0)], timeout=10)[0].offset == 5, 30,
             "the offset")
    reader.close()


main(overrides=["transaction.abort.timed.out.transaction.cleanup.interval.ms=500"])
