#!/usr/bin/python3
"""Files that amd64 has written open on arm64 and the other way round, and the two replicate from
each other. `make test-arm64` builds both and runs this."""
import glob
import os
import subprocess

from confluent_kafka import Consumer, TopicPartition

from lib import (ROOT, Cluster, case, committed_offsets, create_topic, main, produce_all, read_all,
                 wait_for)
from txn import producer_of, read_to_end, write

NATIVE, ARM = f"{ROOT}/build/opt/bin", f"{ROOT}/build/arm64/emulated"
CODECS = ["none", "gzip", "snappy", "lz4", "zstd"]
# A char is unsigned on ARM, and the hash of this name chooses its coordinator.
GROUP = "grüße-日本"


def start(cluster: Cluster, programs: str, nodes: list[str]) -> None:
    cluster.options[cluster.options.index("--bin") + 1] = programs
    cluster.start()
    for node in nodes:
        with open(os.path.join(cluster.dir, node + ".pid"), encoding="ascii") as file:
            is_emulated = "qemu" in os.readlink(f"/proc/{int(file.read())}/exe")
        assert is_emulated == (programs == ARM), node


class History:
    """What was written so far."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.values: list[str] = []
        self.committed: list[str] = []
        create_topic(cluster, "plain", 1, 2)
        create_topic(cluster, "journaled", 1, 2, **{"flush.messages": 1})
        create_topic(cluster, "transactions", 1, 2)

    def consumer(self) -> Consumer:
        return Consumer({"bootstrap.servers": self.cluster.bootstrap, "group.id": GROUP})

    def add(self) -> None:
        for codec in CODECS:
            values = [f"{len(self.values) + i} {'é' * 200}" for i in range(40)]
            for topic in "plain", "journaled":
                produce_all(self.cluster, topic, [{"value": value} for value in values],
                            **{"compression.type": codec, "enable.idempotence": True})
            self.values += values
        producer = producer_of(self.cluster, GROUP)
        self.committed.append(f"committed {len(self.values)}")
        write(producer, "transactions", ["aborted"], commit=False)
        write(producer, "transactions", self.committed[-1:], commit=True)
        consumer = self.consumer()
        wait_for(lambda: consumer.commit(offsets=[TopicPartition("plain", 0, len(self.values))],
                                         asynchronous=False), 60, "a committed offset")
        consumer.close()

    def check(self) -> None:
        for topic in "plain", "journaled":
            found = [message.value().decode() for message in read_all(self.cluster, topic)[0]]
            assert found == self.values, topic
        assert read_to_end(self.cluster, "transactions") == self.committed
        consumer = self.consumer()
        assert committed_offsets(consumer, "plain") == [len(self.values)]
        consumer.close()


@case
def each_opens_what_the_other_has_written() -> None:
    cluster = Cluster(controllers=1, brokers=2, overrides=[
        "offsets.topic.replication.factor=2", "offsets.topic.num.partitions=7",
        "transaction.state.log.replication.factor=2", "transaction.state.log.num.partitions=7",
        "metadata.log.max.record.bytes.between.snapshots=1024"])
    start(cluster, NATIVE, cluster.nodes)
    history = History(cluster)
    for end, programs, nodes in ((cluster.stop, ARM, None), (cluster.kill, NATIVE, None),
                                 (cluster.kill, ARM, None), (cluster.stop, NATIVE, None),
                                 (cluster.stop, ARM, "broker-1")):
        history.add()
        end(nodes)
        start(cluster, programs, [nodes] if nodes else cluster.nodes)
        cluster.wait_until_whole()
        history.check()
    history.add()
    history.check()
    cluster.stop()
    for pattern in "*/plain-0/*.log", "*/plain-0/*index", "controller-1/*/*0-0*.checkpoint":
        paths = glob.glob(f"{cluster.dir}/{pattern}")
        assert paths, pattern
        for path in paths:
            dumps = {subprocess.check_output([f"{programs}/craft", "log", "dump", path])
                     for programs in (NATIVE, ARM)}
            assert len(dumps) == 1, path


main(own_clusters=True)
