#!/usr/bin/python3
"""Topics are deleted while the coordinator of their offsets is down."""
import glob
import subprocess

from lib import BIN, Cluster, case, create_topic, main
from probes import errors
from streams_session import coordinator

TOPICS = ["kept", "created-again-at-once", "created-again-later"]


def dumped_offsets(cluster: Cluster) -> str:
    segment, = glob.glob(f"{cluster.dir}/broker-*/__consumer_offsets-0/*.log")
    return subprocess.run([f"{BIN}/kafka-dump-log", "--offsets-decoder", "--files", segment],
                          check=True, capture_output=True, text=True).stdout


@case
def a_new_topic_does_not_inherit_offsets(cluster: Cluster) -> None:
    for topic in TOPICS:
        create_topic(cluster, topic, replicas=1)
    with coordinator(cluster.bootstrap, "g") as broker:
        assert not errors(broker.call("OffsetCommit", 8, GroupId="g", Topics=[
            {"Name": topic, "Partitions": [{"CommittedOffset": 500}]} for topic in TOPICS]))
    down = cluster.leader_of("__consumer_offsets", 0)
    other, = set(cluster.brokers) - {down}
    cluster.stop(down)
    assert dumped_offsets(cluster).count('"version":"3","data":{"offset":500') == len(TOPICS)
    with cluster.connect(cluster.port(other)) as broker:
        assert not errors(broker.call("DeleteTopics", 5, TopicNames=TOPICS[1:], TimeoutMs=20000))
        assert not errors(broker.call("CreateTopics", 5, Topics=[
            {"Name": TOPICS[1], "NumPartitions": 1, "ReplicationFactor": 1}]))
    cluster.start(down)
    with coordinator(cluster.bootstrap, "g") as broker:
        create_topic(cluster, TOPICS[2], replicas=1)
        topics = broker.call("OffsetFetch", 7, GroupId="g", Topics=[
            {"Name": topic, "PartitionIndexes": [0]} for topic in TOPICS])["Topics"]
        assert [t["Partitions"][0]["CommittedOffset"] for t in topics] == [500, -1, -1], topics
        topics = broker.call("OffsetFetch", 7, GroupId="g", Topics=None)["Topics"]
        assert [t["Name"] for t in topics] == ["kept"], topics


main(needs_nodes=True, controllers=1, brokers=2,
     overrides=["offsets.topic.num.partitions=1", "offsets.topic.replication.factor=1"])
