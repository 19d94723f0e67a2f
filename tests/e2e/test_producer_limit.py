#!/usr/bin/python3
"""Brokers evict idle producers above craft.producer.ids.max, and store no retry twice for that."""
import os
import shutil
import time

from confluent_kafka import Producer

import tiers
from batches import batch
from lib import Cluster, Error, case, main, metric, new_topic, read_all, wait_for
from txn import producer_of
from wire import Connection

LIMIT = 20
FIRST_ID = 10**6
COUNT = "kafka_server_replicamanager_produceridcount"
NOW_MS = int(time.time() * 1000)


def send(cluster: Cluster, node: str, topic: str, records: bytearray) -> int:
    """The error code, once the node leads."""
    def attempt() -> list[int]:
        with Connection("127.0.0.1", cluster.port(node)) as connection:
            response = connection.call("Produce", 9, TransactionalId=None, Acks=-1, TimeoutMs=30000,
                                       TopicData=[{"Name": topic, "PartitionData": [
                                           {"Index": 0, "Records": bytes(records)}]}])
        error = response["Responses"][0]["PartitionResponses"][0]["ErrorCode"]
        return [] if error == Error.NOT_LEADER_OR_FOLLOWER else [error]
    return int(wait_for(attempt, 30, f"{node} leads {topic}")[0])


def flood(cluster: Cluster, topic: str) -> str:
    """Returns the leader."""
    leader = cluster.leader_of(topic, 0)
    for n in range(3 * LIMIT):
        assert send(cluster, leader, topic, batch([NOW_MS], producer=(FIRST_ID + n, 0, 0))) == 0
    for node in cluster.brokers:
        wait_for(lambda: metric(cluster.node(node), COUNT) <= LIMIT, 30, f"evictions on {node}")
    return leader


@case
def librdkafka_goes_on_after_its_eviction(cluster: Cluster) -> None:
    """With LogAppendTime it is refused once, and begins a new epoch."""
    topic = new_topic(cluster, "stamped", 1, 2, message_timestamp_type="LogAppendTime")
    idle = Producer({"bootstrap.servers": cluster.bootstrap, "enable.idempotence": True})
    transactional = producer_of(cluster, "open")
    transactional.begin_transaction()
    for producer in idle, transactional:
        producer.produce(topic, b"before")
        assert producer.flush(30) == 0
    leader = flood(cluster, topic)
    for producer in idle, transactional:
        producer.produce(topic, b"after")
        assert producer.flush(30) == 0
    transactional.commit_transaction(30)
    records = read_all(cluster, topic, **{"isolation.level": "read_uncommitted"})[0]
    assert [m.value() for m in records if not m.key()] == [b"before"] * 2 + [b"after"] * 2
    assert metric(cluster.node(leader), "craft_producer_refused_batches_total") == 1
    assert metric(cluster.node(leader), "craft_producer_evictions_total") >= 2 * LIMIT
    assert sum(metric(cluster.node(node), "craft_transactional_ids")
               for node in cluster.brokers) == 1
    assert "too many producer ids" in cluster.log_text(leader)


@case
def no_batch_overtakes_a_refused_one(cluster: Cluster) -> None:
    """librdkafka takes the success of a later batch for that of the earlier ones."""
    topic = new_topic(cluster, "pipelined", 1, 2)
    leader = flood(cluster, topic)
    for sequence, timestamp in (1, NOW_MS), (2, NOW_MS + 1):
        records = batch([timestamp], producer=(FIRST_ID, 0, sequence))
        assert send(cluster, leader, topic, records) == Error.UNKNOWN_PRODUCER_ID
    assert send(cluster, leader, topic, batch([NOW_MS], producer=(FIRST_ID, 1, 0))) == 0


@case
def a_retry_is_refused_by_every_later_leader(cluster: Cluster) -> None:
    """The follower has evicted the producer itself, or learns of it only from the object store."""
    plain, tiered = new_topic(cluster, "plain", 1, 2), tiers.new_topic(cluster, "tiered", 1, 2)
    retry = batch([NOW_MS], producer=(FIRST_ID, 0, 0))
    for topic in plain, tiered:
        leader = flood(cluster, topic)
        assert send(cluster, leader, topic, retry) == Error.UNKNOWN_PRODUCER_ID
    for _ in range(2):
        assert send(cluster, leader, tiered, batch([NOW_MS], value=bytes(600000))) == 0
    tiers.wait_until_local_start(cluster, tiered, 0, 3 * LIMIT)
    leader = cluster.leader_of(plain, 0)
    follower = next(node for node in cluster.brokers if node != leader)
    cluster.stop(follower)
    shutil.rmtree(os.path.join(cluster.dir, follower, f"{tiered}-0"))
    tiers.wait_until_local_start(cluster, tiered, 0, 3 * LIMIT)
    cluster.start(follower)
    cluster.wait_until_whole()
    assert send(cluster, leader, tiered, batch([NOW_MS])) == 0
    cluster.stop(leader)
    for topic in plain, tiered:
        assert send(cluster, follower, topic, retry) == Error.UNKNOWN_PRODUCER_ID
        returning = batch([NOW_MS + 1], producer=(FIRST_ID + 1, 0, 1))
        assert send(cluster, follower, topic, returning) == 0


main(needs_nodes=True, controllers=1, brokers=2, overrides=[
    *tiers.settings(tiers.new_store()), "craft.http.listener=127.0.0.1:0", "min.insync.replicas=1",
    "transaction.state.log.num.partitions=1", f"craft.producer.ids.max={LIMIT}",
    "craft.producer.eviction.idle.ms=0"])
