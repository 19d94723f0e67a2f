#!/usr/bin/python3
"""Replicas of tiered topics: new ones, unclean leaders, and the way back to local disks."""
import glob
import os
import re

from confluent_kafka.admin import NewTopic

import moves
import tiers
import txn
from lib import Cluster, Error, admin, case, main, metric, produce_all, unique, wait_for
from wire import Connection

STORE = tiers.new_store()
EARLIEST, LATEST, EARLIEST_LOCAL, LATEST_TIERED = -2, -1, -4, -5
ANY_REPLICA = -2
TOPIC = 2
REBUILDS = "kafka_server_brokertopicmetrics_buildremotelogauxstate"


def new_topic(cluster: Cluster, name: str, replicas: list[int], **config: str) -> str:
    topic, client = unique(name), admin(cluster)
    settings = {"remote.storage.enable": "true", "segment.bytes": str(1 << 20),
                "local.retention.bytes": "1", "file.delete.delay.ms": "0",
                **{key.replace("_", "."): value for key, value in config.items()}}
    wish = NewTopic(topic, 1, replica_assignment=[replicas], config=settings)
    client.create_topics([wish], operation_timeout=20)[topic].result(30)
    cluster.settle()
    return topic


def configure(cluster: Cluster, topic: str, settings: dict[str, str]) -> None:
    with Connection("127.0.0.1", cluster.open_ports()[0]) as connection:
        response = connection.call("IncrementalAlterConfigs", 1, Resources=[{
            "ResourceType": TOPIC, "ResourceName": topic,
            "Configs": [{"Name": name, "Value": value} for name, value in settings.items()]}])
    assert response["Responses"][0]["ErrorCode"] == 0, response


def list_offset(cluster: Cluster, broker: int, topic: str, time: int,
                replica: int = ANY_REPLICA) -> tuple[int, int]:
    """(error, offset), as that broker has it."""
    with Connection("127.0.0.1", cluster.port(f"broker-{broker}")) as connection:
        response = connection.call("ListOffsets", 9, ReplicaId=replica, Topics=[{
            "Name": topic, "Partitions": [{"PartitionIndex": 0, "Timestamp": time}]}])
    partition = response["Topics"][0]["Partitions"][0]
    return partition["ErrorCode"], partition["Offset"]


def offset(cluster: Cluster, broker: int, topic: str, time: int) -> int:
    return list_offset(cluster, broker, topic, time)[1]


def await_offset(cluster: Cluster, broker: int, topic: str, time: int, value: int) -> None:
    wait_for(lambda: offset(cluster, broker, topic, time) == value, 60,
             f"broker {broker} answers {value} to ListOffsets({time}) of {topic}")


def local_log(cluster: Cluster, broker: int, topic: str) -> bytes:
    content = b""
    for path in sorted(glob.glob(f"{cluster.dir}/broker-{broker}/{topic}-0/*.log")):
        with open(path, "rb") as file:
            content += file.read()
    return content


def await_log_line(cluster: Cluster, broker: int, topic: str, pattern: str) -> None:
    wait_for(lambda: any(topic in line and re.search(pattern, line)
                         for line in cluster.log_text(f"broker-{broker}").splitlines()),
             60, f"broker {broker} logs {pattern!r} of {topic}")


def fill(cluster: Cluster, topic: str, count: int) -> list[str]:
    """A segment takes about 20."""
    values = [f"{unique('v'):.<50000}" for _ in range(count)]
    produce_all(cluster, topic, ({"value": value} for value in values),
                **{"enable.idempotence": True, "batch.num.messages": 2})
    return values


def objects_of(cluster: Cluster, topic: str) -> list[str]:
    with open(f"{cluster.dir}/broker-1/{topic}-0/partition.metadata") as file:
        topic_id = file.read().split()[-1]
    return [key for key in tiers.keys(STORE) if f"/{topic_id}/" in key]


@case
def a_new_replica_copies_only_the_local_tail(cluster: Cluster) -> None:
    topic = new_topic(cluster, "tail", [1])
    values = fill(cluster, topic, 70)
    await_offset(cluster, 1, topic, LATEST_TIERED, len(values) - 1)
    wait_for(lambda: offset(cluster, 1, topic, EARLIEST_LOCAL) >= 50, 60, "local retention")
    moves.move(cluster, topic, {0: [2]})
    assert local_log(cluster, 2, topic) == b""
    assert metric(cluster.node("broker-2"), REBUILDS + "requests_total") > 0
    assert offset(cluster, 2, topic, EARLIEST) == 0
    assert offset(cluster, 2, topic, EARLIEST_LOCAL) == len(values)
    values += fill(cluster, topic, 3)
    await_offset(cluster, 2, topic, LATEST_TIERED, len(values) - 1)
    assert txn.read_to_end(cluster, topic) == values


@case
def an_unclean_leader_waits_for_the_store_and_ends_transactions(cluster: Cluster) -> None:
    topic = new_topic(cluster, "unclean", [1, 2], unclean_leader_election_enable="true",
                      min_insync_replicas="1")
    commits, aborts, stays_open = producers = [
        txn.producer_of(cluster, unique("writer"), 600000) for _ in range(3)]
    cluster.stop("broker-2")
    for producer, value in zip(producers, ["committed", "aborted", "lost"]):
        producer.begin_transaction()
        producer.produce(topic, value=value)
        assert producer.flush(60) == 0
    commits.commit_transaction(60)
    aborts.abort_transaction(60)
    wait_for(lambda: offset(cluster, 1, topic, LATEST) >= 5, 60, "both markers")
    await_offset(cluster, 1, topic, LATEST_TIERED, 1)  # the markers lie behind the open one

    cluster.stop("broker-1")
    os.rename(STORE, STORE + ".away")
    try:
        cluster.start("broker-2")
        await_log_line(cluster, 2, topic, "offline until it can read the store")
        assert list_offset(cluster, 2, topic, LATEST, -1)[0] == Error.NOT_LEADER_OR_FOLLOWER
        assert metric(cluster.node("broker-2"), "craft_remote_rebuilding_replicas") > 0
        assert metric(cluster.node("broker-2"), REBUILDS + "errors_total") > 0
    finally:
        os.rename(STORE + ".away", STORE)
    await_log_line(cluster, 2, topic, "log agrees with the remote part.* end=4 .* markers=2")
    cluster.start("broker-1")
    cluster.wait_until_whole()
    txn.write(aborts, topic, ["later"])
    wait_for(lambda: txn.read_to_end(cluster, topic) == ["committed", "later"], 60, "the records")
    assert b"lost" not in local_log(cluster, 1, topic)
    stays_open.abort_transaction(60)


@case
def a_topic_comes_back_to_the_disks_of_all_its_replicas(cluster: Cluster) -> None:
    topic = new_topic(cluster, "recall", [1, 2], min_insync_replicas="1")
    aborts = txn.producer_of(cluster, unique("writer"), 600000)
    values = fill(cluster, topic, 30)
    aborts.begin_transaction()
    aborts.produce(topic, value="aborted")
    assert aborts.flush(60) == 0
    values += fill(cluster, topic, 30)  # so that its marker lies in another segment
    aborts.abort_transaction(60)
    values += fill(cluster, topic, 30)
    for broker in 1, 2:
        wait_for(lambda: offset(cluster, broker, topic, EARLIEST_LOCAL) > 62, 60, "local retention")

    cluster.stop("broker-2")
    configure(cluster, topic, {"remote.storage.enable": "false", "craft.remote.recall": "true"})
    assert txn.read_to_end(cluster, topic) == values
    await_log_line(cluster, 1, topic, "recall waits for a replica.* broker=2")
    assert offset(cluster, 1, topic, EARLIEST_LOCAL) == 0
    assert objects_of(cluster, topic)
    assert metric(cluster.node("broker-1"), "craft_remote_recall_replicas") == 1
    assert metric(cluster.node("broker-1"), "craft_remote_recall_lag_offsets") == 0
    assert metric(cluster.node("broker-1"), "craft_remote_recall_bytes_total") > 60 * 50000
    # Giving up, and beginning again. The flag of the recall stays set, and must not stop copies.
    configure(cluster, topic, {"remote.storage.enable": "true"})
    end = offset(cluster, 1, topic, LATEST)
    values += fill(cluster, topic, 1)
    await_offset(cluster, 1, topic, LATEST_TIERED, end)
    wait_for(lambda: offset(cluster, 1, topic, EARLIEST_LOCAL) > 62, 60, "local retention")
    configure(cluster, topic, {"remote.storage.enable": "false", "craft.remote.recall": "true"})
    await_offset(cluster, 1, topic, EARLIEST_LOCAL, 0)
    with moves.raw(cluster) as client:
        assert set(client.alter_reassignments({(topic, 0): [1, 2, 3]}).values()) == {0}
    cluster.start("broker-2")
    await_offset(cluster, 1, topic, LATEST_TIERED, -1)
    wait_for(lambda: not objects_of(cluster, topic), 60, "the objects are deleted")

    cluster.kill("broker-2")
    cluster.start("broker-2")
    moves.move(cluster, topic, {0: [2, 1, 3]})
    assert local_log(cluster, 1, topic) == local_log(cluster, 2, topic) == \
        local_log(cluster, 3, topic)
    moves.move(cluster, topic, {0: [2]})
    assert txn.read_to_end(cluster, topic) == values


main(needs_nodes=True, controllers=1,
     overrides=[*tiers.settings(STORE), "transaction.state.log.num.partitions=1",
                "craft.http.listener=127.0.0.1:0"])
