#!/usr/bin/python3
"""Batches that no careful client sends, made by hand, and what a broker makes of them."""
import struct
import time
from typing import Any, Dict

from confluent_kafka import Consumer, TopicPartition

from batches import AT_MAX_TIMESTAMP, AT_RECORDS, GZIP, NONE, batch, seal
from lib import Cluster, Error, case, main, new_topic
from wire import Connection


def send(cluster: Cluster, topic: str, data: bytes) -> Dict[str, Any]:
    with Connection("127.0.0.1", cluster.port(cluster.leader_of(topic, 0))) as leader:
        answer = leader.call("Produce", 9, Acks=-1, TimeoutMs=10000, TransactionalId=None,
                             TopicData=[{"Name": topic, "PartitionData": [
                                 {"Index": 0, "Records": data}]}])
    return answer["Responses"][0]["PartitionResponses"][0]


@case
def offsets_are_found_by_time_whatever_the_header_says(cluster: Cluster) -> None:
    """Sarama before 1.45.1 wrote -1 as the largest timestamp of a batch."""
    topic = new_topic(cluster, "headers")
    now = int(time.time() * 1000)
    for n in range(5):
        data = batch([now - 10000 + 1000 * n], codec=GZIP if n % 2 else NONE)
        struct.pack_into(">q", data, AT_MAX_TIMESTAMP, -1)
        assert send(cluster, topic, seal(data))["BaseOffset"] == n
    consumer = Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": "times"})
    at = consumer.offsets_for_times([TopicPartition(topic, 0, now - 8500)], timeout=10)[0]
    consumer.close()
    assert at.offset == 2, at


@case
def deleted_records_are_not_found_by_time(cluster: Cluster) -> None:
    """The log begins inside of the first batch, which has older records behind newer ones."""
    topic = new_topic(cluster, "trimmed")
    now = int(time.time() * 1000)
    send(cluster, topic, seal(batch([now - 2000, now - 1000, now - 3000, now - 2000])))
    send(cluster, topic, seal(batch([now - 1000])))
    with Connection("127.0.0.1", cluster.port(cluster.leader_of(topic, 0))) as leader:
        leader.call("DeleteRecords", 2, TimeoutMs=10000, Topics=[
            {"Name": topic, "Partitions": [{"PartitionIndex": 0, "Offset": 2}]}])
    consumer = Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": "times"})
    found = [consumer.offsets_for_times([TopicPartition(topic, 0, now - age)], timeout=10)[0].offset
             for age in (3000, 2000, 1000)]
    consumer.close()
    assert found == [2, 3, 4], found


@case
def records_that_nobody_can_read_are_refused(cluster: Cluster) -> None:
    topic = new_topic(cluster, "rubbish")
    for codec in (NONE, GZIP):
        data = batch([1000] * 3, codec=codec)
        data[AT_RECORDS:] = b"\x7f" * (len(data) - AT_RECORDS)
        assert send(cluster, topic, seal(data))["ErrorCode"] == Error.INVALID_RECORD, codec
    assert send(cluster, topic, seal(batch([1000])))["BaseOffset"] == 0


@case
def records_that_a_topic_does_not_take_are_named(cluster: Cluster) -> None:
    """KIP-467: a client fails these and sends the others again."""
    topic = new_topic(cluster, "compacted", cleanup_policy="compact")
    answer = send(cluster, topic, seal(batch([1000] * 4, [b"a", None, b"c", None])))
    assert answer["ErrorCode"] == Error.INVALID_RECORD and answer["BaseOffset"] == -1, answer
    assert [error["BatchIndex"] for error in answer["RecordErrors"]] == [1, 3], answer
    assert all("key" in error["BatchIndexErrorMessage"] for error in answer["RecordErrors"])
    assert "key" in answer["ErrorMessage"], answer


if __name__ == "__main__":
    main()
