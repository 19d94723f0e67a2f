#!/usr/bin/python3
"""Transactions while a broker does not respond: who waits for it, and what a client is told."""
import select
import threading
from typing import Any

from confluent_kafka import Consumer, TopicPartition
from confluent_kafka.admin import NewTopic
from kafka.record.default_records import DefaultRecordBatchBuilder

from batches import batch
from lib import Cluster, Error, admin, case, main, unique, wait_for
from txn import producer_of
from wire import Connection, request

BROKER_RESOURCE = 4


def connect(cluster: Cluster, broker: int) -> Connection:
    return Connection("127.0.0.1", cluster.port(f"broker-{broker}"), 60)


def call(cluster: Cluster, broker: int, api: str, version: int, **fields: Any) -> Any:
    with connect(cluster, broker) as connection:
        return connection.call(api, version, **fields)


def topic_on(cluster: Cluster, *replicas: int) -> str:
    name = unique("txn")
    client = admin(cluster)
    client.create_topics([NewTopic(name, 1, replica_assignment=[list(replicas)])])[name].result(60)
    cluster.settle()
    wait_for(lambda: call(cluster, replicas[0], "DescribeProducers", 0, Topics=[
        {"Name": name, "PartitionIndexes": [0]}])["Topics"][0]["Partitions"][0]["ErrorCode"] == 0,
        60, "the leader serves")
    return name


def coordinator_of(cluster: Cluster, key: str, key_type: int) -> int:
    def find() -> int:
        found = call(cluster, 1, "FindCoordinator", 3, Key=key, KeyType=key_type)
        return int(found["NodeId"]) if found["ErrorCode"] == 0 else 0
    return int(wait_for(find, 60, "a coordinator"))


class Producer:
    """With a transactional id that the given broker coordinates."""

    def __init__(self, cluster: Cluster, coordinator: int) -> None:
        self.name = next(name for name in (unique("t") for _ in range(1000))
                         if coordinator_of(cluster, name, 1) == coordinator)

        def init() -> Any:
            response = call(cluster, coordinator, "InitProducerId", 4, TransactionalId=self.name,
                            TransactionTimeoutMs=600000)
            return response if response["ErrorCode"] == 0 else None
        response = wait_for(init, 60, "a producer id")
        self.fields = {"TransactionalId": self.name, "ProducerId": response["ProducerId"],
                       "ProducerEpoch": response["ProducerEpoch"]}

    def send_first_batch(self, connection: Connection, *topics: str) -> None:
        """Version 12: the leader adds the partitions to the transaction."""
        builder = DefaultRecordBatchBuilder(2, 0, True, self.fields["ProducerId"],
                                            self.fields["ProducerEpoch"], 0, 1 << 16)
        builder.append(0, 1700000000000, None, b"v", [])
        data = [{"Index": 0, "Records": bytes(builder.build())}]
        connection.send("Produce", 12, Acks=1, TransactionalId=self.name, TimeoutMs=60000,
                        TopicData=[{"Name": topic, "PartitionData": data} for topic in topics])

    def first_batch(self, cluster: Cluster, broker: int, *topics: str) -> list[int]:
        with connect(cluster, broker) as connection:
            self.send_first_batch(connection, *topics)
            return produce_errors(connection)


def produce_errors(connection: Connection) -> list[int]:
    return [topic["PartitionResponses"][0]["ErrorCode"]
            for topic in connection.answer("Produce", 12)["Responses"]]


@case
def a_marker_that_waits_does_not_delay_other_transactions(cluster: Cluster) -> None:
    """Broker 1 sends a marker to broker 2, and then a request for another transaction. Behind the
    marker, which cannot be replicated, that request would time out."""
    slow, quick = topic_on(cluster, 2, 3), topic_on(cluster, 1)
    first, second = Producer(cluster, 1), Producer(cluster, 2)
    wait_for(lambda: first.first_batch(cluster, 2, slow) == [0], 60, "the first write")
    cluster.pause("broker-3")
    assert call(cluster, 1, "EndTxn", 5, Committed=True, **first.fields)["ErrorCode"] == 0

    def has_marker() -> bool:
        response = call(cluster, 2, "DescribeProducers", 0,
                        Topics=[{"Name": slow, "PartitionIndexes": [0]}])
        producer, = response["Topics"][0]["Partitions"][0]["ActiveProducers"]
        return bool(producer["CurrentTxnStartOffset"] == -1)
    wait_for(has_marker, 60, "the marker in the leader's log")
    errors = second.first_batch(cluster, 1, quick)
    cluster.resume("broker-3")
    assert errors == [0], errors


@case
def a_broker_that_becomes_leader_meanwhile_gives_a_retriable_error(cluster: Cluster) -> None:
    led, moving = topic_on(cluster, 1), topic_on(cluster, 2, 1)
    producer = Producer(cluster, 3)
    cluster.pause("broker-3")
    with connect(cluster, 1) as connection, connect(cluster, 2) as admin_connection:
        producer.send_first_batch(connection, led, moving)
        admin_connection.send("AlterPartitionReassignments", 0, TimeoutMs=60000, Topics=[
            {"Name": moving, "Partitions": [{"PartitionIndex": 0, "Replicas": [1]}]}])
        wait_for(lambda: call(cluster, 1, "Metadata", 7, Topics=[{"Name": moving}])
                 ["Topics"][0]["Partitions"][0]["LeaderId"] == 1, 60, "broker 1 leads")
        cluster.resume("broker-3")
        errors = produce_errors(connection)
    # On a slow machine the request may come after the move, or the coordinator too late.
    assert set(errors) <= {0, Error.NOT_LEADER_OR_FOLLOWER, Error.NOT_ENOUGH_REPLICAS}, errors
    wait_for(lambda: producer.first_batch(cluster, 1, led, moving) == [0, 0], 60, "the retry")


@case
def one_verification_does_not_admit_a_batch_of_another_epoch(cluster: Cluster) -> None:
    """Its partition would refuse the marker, and the transaction would hang there."""
    topics, producer = [topic_on(cluster, 1), topic_on(cluster, 1)], Producer(cluster, 1)
    data = [{"Name": topic, "PartitionData": [{"Records": bytes(batch(
        [0], producer=(producer.fields["ProducerId"], epoch, 0), transactional=True))}]}
        for topic, epoch in zip(topics, (5, 0))]
    with connect(cluster, 1) as connection:
        connection.send("Produce", 12, Acks=1, TransactionalId=producer.name, TimeoutMs=60000,
                        TopicData=data)
        assert produce_errors(connection) == [Error.INVALID_PRODUCER_ID_MAPPING] * 2


def add_offsets(cluster: Cluster, producer: Producer, software: str = "librdkafka") -> Connection:
    connection = connect(cluster, 1)
    connection.call("ApiVersions", 3, ClientSoftwareName=software, ClientSoftwareVersion="2")
    wait_for(lambda: connection.call("AddOffsetsToTxn", 0, GroupId="g", **producer.fields)[
        "ErrorCode"] == 0, 60, "the group's partition is added")
    return connection


def closes(connection: Connection, within_s: float) -> bool:
    return bool(select.select([connection.socket], [], [], within_s)[0])


@case
def librdkafka_is_woken_while_it_may_wait_for_a_broker_that_left(cluster: Cluster) -> None:
    slow, quick = Producer(cluster, 1), Producer(cluster, 1)
    before = add_offsets(cluster, slow)
    cluster.stop("broker-3")
    java, ended = add_offsets(cluster, slow, "apache-kafka-java"), add_offsets(cluster, quick)
    assert ended.call("EndTxn", 1, Committed=True, **quick.fields)["ErrorCode"] == 0
    assert closes(before, 30) and closes(add_offsets(cluster, slow), 30)
    assert not closes(java, 0) and not closes(ended, 0)
    assert ended.call("AddOffsetsToTxn", 0, GroupId="g", **quick.fields)["ErrorCode"] == 0
    assert closes(ended, 30), "a producer that was idle still has the old coordinator"
    assert call(cluster, 1, "EndTxn", 1, Committed=True, **slow.fields)["ErrorCode"] == 0
    cluster.start("broker-3")
    cluster.wait_until_whole()


@case
def librdkafka_commits_offsets_after_their_coordinator_has_left(cluster: Cluster) -> None:
    """Only recent versions of librdkafka can hang here."""
    leaves = coordinator_of(cluster, "g", 0)
    stays = leaves % 3 + 1
    topic, producer = topic_on(cluster, stays), producer_of(cluster, Producer(cluster, stays).name)
    consumer = Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": "g"})
    group, committed = consumer.consumer_group_metadata(), []
    consumer.close()

    def commit(offset: int) -> None:
        producer.begin_transaction()
        producer.produce(topic, b"v")
        producer.flush(60)
        producer.send_offsets_to_transaction([TopicPartition(topic, 0, offset)], group, 60)
        producer.commit_transaction(60)
        committed.append(offset)
    commit(1)
    cluster.stop(f"broker-{leaves}")
    wait_for(lambda: leaves not in producer.list_topics(topic, 30).brokers, 30, "it has left")
    threading.Thread(target=commit, args=[2], daemon=True).start()  # it ignores its timeout
    wait_for(lambda: committed == [1, 2], 30, "the second commit")
    cluster.start(f"broker-{leaves}")
    cluster.wait_until_whole()


@case
def offsets_are_verified_only_if_the_setting_says_so(cluster: Cluster) -> None:
    """The producer has not added the group to its transaction."""
    topic, group, producer = topic_on(cluster, 1), unique("g"), Producer(cluster, 1)
    coordinator = coordinator_of(cluster, group, 0)

    def commit() -> int:
        response = call(cluster, coordinator, "TxnOffsetCommit", 3, GroupId=group, Topics=[
            {"Name": topic, "Partitions": [{"PartitionIndex": 0, "CommittedOffset": 5}]}],
            **producer.fields)
        return int(response["Topics"][0]["Partitions"][0]["ErrorCode"])
    wait_for(lambda: commit() == Error.INVALID_TXN_STATE, 60, "a refusal")
    response = call(cluster, 1, "IncrementalAlterConfigs", 1, Resources=[
        {"ResourceType": BROKER_RESOURCE, "ResourceName": "", "Configs": [
            {"Name": "transaction.partition.verification.enable", "ConfigOperation": 0,
             "Value": "false"}]}])
    assert response["Responses"][0]["ErrorCode"] == 0, response
    wait_for(lambda: commit() == 0, 60, "a commit without verification")

    # Offsets that follow a marker which is still queued would open a transaction that nobody ends.
    marker = request("WriteTxnMarkers", 1, 1, Markers=[{
        "ProducerId": producer.fields["ProducerId"], "TransactionResult": False,
        "ProducerEpoch": producer.fields["ProducerEpoch"] + 1, "CoordinatorEpoch": 0,
        "Topics": [{"Name": "__consumer_offsets", "PartitionIndexes": [0]}]}])
    offsets = request("TxnOffsetCommit", 3, 2, GroupId=group, **producer.fields, Topics=[
        {"Name": topic, "Partitions": [{"PartitionIndex": 0, "CommittedOffset": 6}]}])
    with connect(cluster, coordinator) as connection:
        connection.socket.sendall(marker + offsets)
        marked = connection.answer("WriteTxnMarkers", 1, 1)["Markers"][0]
        committed = connection.answer("TxnOffsetCommit", 3, 2)
    errors = [r["Topics"][0]["Partitions"][0]["ErrorCode"] for r in (marked, committed)]
    assert errors in ([0, Error.COORDINATOR_LOAD_IN_PROGRESS], [0, Error.INVALID_PRODUCER_EPOCH]), \
        errors


# A paused broker stays unfenced and in its ISRs.
main(needs_nodes=True, controllers=1, overrides=[
    "broker.session.timeout.ms=600000", "replica.lag.time.max.ms=600000",
    "transaction.state.log.replication.factor=1", "transaction.state.log.min.isr=1",
    "transaction.state.log.num.partitions=3", "offsets.topic.num.partitions=1"])
