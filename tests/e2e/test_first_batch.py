#!/usr/bin/python3
"""A producer's later batches do not overtake its first one, which the broker has refused.
librdkafka takes an acknowledgement for one of all earlier batches too."""
from kafka.record.default_records import DefaultRecordBatchBuilder

from lib import Cluster, Error, case, main, new_topic, produce_all, read_all, wait_for

RETRY = Error.NOT_LEADER_OR_FOLLOWER


class Writer:
    """An idempotent producer that is connected to the follower of a partition with one record."""

    def __init__(self, cluster: Cluster, software: str = "librdkafka") -> None:
        self.cluster, self.topic = cluster, new_topic(cluster, "first", partitions=1)
        produce_all(cluster, self.topic, [{"value": b"-"}])
        self.replicas = cluster.metadata(self.topic).partitions[0].replicas[::-1]
        self.broker = cluster.connect(cluster.port(f"broker-{self.replicas[0]}"))
        self.broker.call("ApiVersions", 3, ClientSoftwareName=software, ClientSoftwareVersion="2")

    def send(self, sequence: int) -> int:
        batch = DefaultRecordBatchBuilder(2, 0, False, 7, 0, sequence, 1 << 20)
        batch.append(0, None, None, b"%d" % sequence, [])
        response = self.broker.call("Produce", 10, Acks=-1, TimeoutMs=30000, TopicData=[
            {"Name": self.topic, "PartitionData": [{"Index": 0, "Records": bytes(batch.build())}]}])
        return int(response["Responses"][0]["PartitionResponses"][0]["ErrorCode"])

    def make_leader(self) -> None:
        self.broker.call("AlterPartitionReassignments", 0, Topics=[
            {"Name": self.topic, "Partitions": [{"PartitionIndex": 0, "Replicas": self.replicas}]}])
        self.broker.call("ElectLeaders", 2,
                         TopicPartitions=[{"Topic": self.topic, "Partitions": [0]}])
        wait_for(lambda: self.broker.call("ListOffsets", 7, ReplicaId=-1, Topics=[
            {"Name": self.topic, "Partitions": [{"PartitionIndex": 0, "Timestamp": -1}]}
        ])["Topics"][0]["Partitions"][0]["Offset"] == 1, 30, "the new leader")

    def stored(self) -> bytes:
        return b"".join(message.value() for message in read_all(self.cluster, self.topic)[0])


@case
def batches_behind_a_refused_first_one_are_sent_again(cluster: Cluster) -> None:
    writer = Writer(cluster)
    assert [writer.send(0), writer.send(1)] == [RETRY, RETRY]
    writer.make_leader()
    assert [writer.send(2), writer.send(3)] == [RETRY, RETRY]
    assert [writer.send(sequence) for sequence in range(5)] == [Error.NONE] * 5
    assert writer.send(6) == Error.OUT_OF_ORDER_SEQUENCE_NUMBER
    assert writer.stored() == b"-01234"


@case
def a_producer_that_does_not_repeat_its_first_batch_goes_on(cluster: Cluster) -> None:
    writer = Writer(cluster)
    assert writer.send(0) == RETRY
    writer.make_leader()
    assert [writer.send(1), writer.send(1), writer.send(2)] == [RETRY, Error.NONE, Error.NONE]


@case
def a_forgotten_producer_and_other_clients_begin_anywhere(cluster: Cluster) -> None:
    for software, sequence in ("librdkafka", 5), ("aiokafka", 1):
        writer = Writer(cluster, software)
        assert writer.send(0) == RETRY
        writer.make_leader()
        assert writer.send(sequence) == Error.NONE


main()
