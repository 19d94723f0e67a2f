"""Two stored clusters. The standby mirrors a topic and a group of the primary. In the standby's
own topic, broker 1 holds records that broker 2 lacks, because that came back from an old image."""
from pathlib import Path
from typing import Any

from confluent_kafka import Consumer, TopicPartition

from lib import Cluster, committed_offsets, create_topic, produce_all, read_all, wait_for
from old_image import return_from_image, take_image
from released import PORT_BASE, contents

OLD, HELD, SINCE = [b"old"] * 10, [b"held"] * 90, [b"since"] * 5
MIRRORED = [b"%d" % number for number in range(50)]
OVERRIDES = [*contents.KEEPS_ALL, "offsets.topic.num.partitions=1",
             "offsets.topic.replication.factor=1", "craft.journal.bytes=1048576",
             "replica.high.watermark.checkpoint.interval.ms=100",
             "craft.unclean.recovery.wait.ms=0"]


def clusters() -> dict[str, Cluster]:
    return {name: Cluster(name, 1, brokers, OVERRIDES, port_base=PORT_BASE + 100 * brokers)
            for name, brokers in (("primary", 1), ("standby", 2))}


def produce(cluster: Cluster, topic: str, values: list[bytes]) -> None:
    produce_all(cluster, topic, [{"value": value} for value in values])


def read(cluster: Cluster, topic: str) -> list[bytes]:
    return [message.value() for message in read_all(cluster, topic)[0]]


def group_of(cluster: Cluster) -> Consumer:
    return Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": "readers"})


def commit_and_await_copy(primary: Cluster, standby: Cluster, offset: int) -> None:
    there, here = group_of(primary), group_of(standby)
    wait_for(lambda: there.commit(offsets=[TopicPartition("orders", 0, offset)],
                                  asynchronous=False), 60, "a commit")
    wait_for(lambda: committed_offsets(here, "orders") == [offset], 60, "the offset's copy")
    there.close()
    here.close()


def conflicts(standby: Cluster) -> list[list[Any]]:
    rows = standby.craft_json("partition", "recover", "--all", "--dry-run", "-b", standby.bootstrap)
    return [[row[key] for key in ("topic", "offset", "held", "written_since", "status")]
            for row in rows]


def restore_old_image(standby: Cluster) -> None:
    create_topic(standby, "own", replicas=2, flush_messages=1, min_insync_replicas=1)
    produce(standby, "own", OLD)
    wait_for(Path(standby.dir, "broker-2", ".synced-logs").exists, 30,
             "the disk to vouch for its logs")
    take_image(standby)
    produce(standby, "own", HELD)
    return_from_image(standby, ["own"], len(OLD + HELD))
    standby.leader_of("own", 0)
    produce(standby, "own", SINCE)
    standby.start()


def fill(primary: Cluster, standby: Cluster) -> dict[str, Any]:
    restore_old_image(standby)
    create_topic(primary, "orders", replicas=1, retention_ms=-1)
    produce(primary, "orders", MIRRORED)
    contents.craft(standby, "mirror", "create", "dr", "--source", primary.bootstrap,
                   "--checkpoint-interval-ms", "500")
    commit_and_await_copy(primary, standby, 20)
    return {"conflicts": wait_for(lambda: conflicts(standby), 60, "broker 1 to hold")}
