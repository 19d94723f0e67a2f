"""Transactions between every pair of brokers, for clusters whose brokers run different releases."""
from functools import partial
from typing import Any

from confluent_kafka import Consumer, TopicPartition

from lib import committed_offsets, new_topic, unique, wait_for
from txn import producer_of, read_to_end
from wire import Connection

GROUP, TRANSACTION = 0, 1


def elect_preferred(cluster: Any) -> None:
    def are_elected() -> bool:
        with Connection("127.0.0.1", cluster.open_ports()[0]) as connection:
            connection.call("ElectLeaders", 2, TopicPartitions=None, TimeoutMs=20000)
        return all(p.leader == p.replicas[0] for topic in cluster.metadata().topics.values()
                   for p in topic.partitions.values())
    wait_for(are_elected, 120, "preferred leaders")


def key_for_each_broker(cluster: Any, key_type: int) -> list[str]:
    """New groups or transactional ids; none unless every broker coordinates one."""
    with Connection("127.0.0.1", cluster.open_ports()[0]) as connection:
        found = connection.call("FindCoordinator", 4, KeyType=key_type,
                                CoordinatorKeys=[unique("crossing") for _ in range(50)])
    keys = {each["NodeId"]: each["Key"] for each in found["Coordinators"] if not each["ErrorCode"]}
    return list(keys.values()) if len(keys) == len(cluster.open_ports()) else []


def check_transactions(cluster: Any) -> None:
    """Each broker coordinates a commit and an abort, with records and offsets on all brokers."""
    count = len(cluster.open_ports())
    topic = new_topic(cluster, "load-crossing", count, count)
    elect_preferred(cluster)
    groups, ids = (wait_for(partial(key_for_each_broker, cluster, key_type), 60,
                            "a coordinator on every broker") for key_type in (GROUP, TRANSACTION))
    cluster.settle()
    assert len({p.leader for p in cluster.metadata(topic).partitions.values()}) == count
    consumers = [Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": group,
                           "isolation.level": "read_committed"}) for group in groups]
    for number, transactional_id in enumerate(ids):
        producer = producer_of(cluster, transactional_id)
        producer.list_topics(topic, 30)
        for value, offset, end in (("committed", 1, producer.commit_transaction),
                                   ("aborted", 2, producer.abort_transaction)):
            producer.begin_transaction()
            for partition in range(count):
                producer.produce(topic, value=value, partition=partition)
            assert producer.flush(30) == 0, "the previous transaction has not ended"
            for consumer in consumers:
                producer.send_offsets_to_transaction([TopicPartition(topic, number, offset)],
                                                     consumer.consumer_group_metadata(), 30)
            end(30)
    for consumer in consumers:
        assert committed_offsets(consumer, topic, count) == [1] * count
    for partition in range(count):  # each transaction has a record and a marker there
        ends = partial(consumers[0].get_watermark_offsets, TopicPartition(topic, partition), 10)
        wait_for(lambda: ends()[1] >= 4 * count, 30, "the last stable offset behind all markers")
    for consumer in consumers:
        consumer.close()
    assert read_to_end(cluster, topic) == ["committed"] * count * count
