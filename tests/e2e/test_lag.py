"""A group's lag in time is the age of its next record, on every broker and after a restart."""
import json
import time

from confluent_kafka import Consumer, TopicPartition

import tiers
from lib import Cluster, case, http_get, main, new_topic, produce_all, scrape, wait_for
from txn import producer_of

HOUR_S = 3600


def ago_ms(hours: int) -> int:
    return int((time.time() - hours * HOUR_S) * 1000)


def commit(cluster: Cluster, group: str, topic: str, offset: int) -> None:
    consumer = Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": group})
    wait_for(lambda: consumer.commit(offsets=[TopicPartition(topic, 0, offset)],
                                     asynchronous=False), 30, f"a commit of {group}")
    consumer.close()


def hours_in_metrics(cluster: Cluster) -> dict[str, int]:
    return {group: round(seconds / HOUR_S) for name in cluster.brokers
            for group, seconds in scrape(cluster.node(name)).by(
                "kafka_consumergroup_lag_seconds", "consumergroup").items()}


def hours_in_console(cluster: Cluster, name: str) -> dict[str, int]:
    groups = json.loads(http_get(cluster.node(name), "/console/groups")[1])["groups"]
    return {group["id"]: round(group["lagSeconds"] / HOUR_S) for group in groups}


@case
def lag_in_time_comes_from_timestamps(cluster: Cluster) -> None:
    plain = new_topic(cluster, "plain", replicas=2)
    producer = producer_of(cluster, "writer")
    for hours in 70, 50, 20:  # at the offsets 0, 2 and 4, each before its marker
        producer.begin_transaction()
        producer.produce(plain, b"x", timestamp=ago_ms(hours))
        producer.commit_transaction(30)
    with cluster.connect(cluster.port(cluster.leader_of(plain, 0))) as leader:
        leader.call("DeleteRecords", 1, TimeoutMs=30000,
                    Topics=[{"Name": plain, "Partitions": [{"Offset": 2}]}])
    tiered = tiers.new_topic(cluster, "tiered", replicas=2)
    produce_all(cluster, tiered, [{"value": bytes(600_000), "timestamp": ago_ms(30)}] * 2)
    tiers.wait_until_local_start(cluster, tiered, 0, 1)
    wanted = {}
    for group, topic, offset, hours in (("deleted", plain, 0, 50), ("behind", plain, 2, 50),
                                        ("marker", plain, 3, 20), ("done", plain, 5, 0),
                                        ("remote", tiered, 0, 30)):
        commit(cluster, group, topic, offset)
        wanted[group] = hours
    for restarts in False, True:
        if restarts:
            cluster.stop()
            cluster.start()
        for name in cluster.brokers:
            wait_for(lambda: hours_in_console(cluster, name) == wanted, 30, f"the lag on {name}")
        wait_for(lambda: hours_in_metrics(cluster) == wanted, 30, "the lag in the metrics")


main(needs_nodes=True, controllers=1, brokers=2, overrides=[
    "craft.http.listener=127.0.0.1:0", "offsets.topic.num.partitions=2",
    "transaction.state.log.num.partitions=1", *tiers.settings(tiers.new_store())])
