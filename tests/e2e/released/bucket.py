"""The stored bucket: what its cluster was given, and what a restored cluster must show again."""
import time
from typing import Any

from confluent_kafka import Consumer, TopicPartition

import tiers
import txn
from cli_lib import json_at
from lib import Cluster, create_topic, produce_all, wait_for
from released import contents

OVERRIDES = ["craft.remote.max.lag.ms=100", "log.retention.ms=-1", "offsets.topic.num.partitions=3",
             "transaction.state.log.num.partitions=1", "group.initial.rebalance.delay.ms=0"]
PARTITIONS = {"aged": 2, "paged": 1, "compacted": 1, "deleted": 1}


def fill(cluster: tiers.TieredCluster) -> None:
    compact = {"cleanup_policy": "compact", "min_cleanable_dirty_ratio": 0}
    for name, count in {**PARTITIONS, contents.TRANSACTIONAL: 1}.items():
        create_topic(cluster, name, count, 1, remote_storage_enable="true",
                     **(compact if name == "compacted" else {}))
    month_ago_ms = int(time.time() - 30 * 86400) * 1000
    produce_all(cluster, "aged", ({**record, "timestamp": month_ago_ms}
                                  for record in contents.records(0, 200, 2)))
    contents.craft(cluster, "records", "delete", "aged:0", "--before-offset", "33")
    produce_all(cluster, "deleted", contents.records(0, 20, 1))
    produce_all(cluster, "compacted", ({"key": str(n % 7), "value": str(n)} for n in range(70)))
    producer = txn.producer_of(cluster, "payer")
    for n in range(6):
        txn.write(producer, contents.TRANSACTIONAL, [f"{n}a", f"{n}b"], commit=n % 3 != 1)
    contents.commit_as_classic_member(cluster, "classic", "aged", 120)
    contents.craft(cluster, "quota", "set", "user", "alice", "producer_byte_rate=123456")

    def has_page() -> list[str]:
        produce_all(cluster, "paged", [{"value": "one more segment"}])
        return tiers.keys(cluster.store, ".page")
    wait_for(has_page, 600, "a manifest has a page")
    wait_for(lambda: len(txn.read_to_end(cluster, "compacted")) == 7, 60, "compaction")


def observe(cluster: Cluster) -> dict[str, Any]:
    found: dict[str, Any] = {level: txn.read_to_end(cluster, contents.TRANSACTIONAL, level)
                             for level in ("read_committed", "read_uncommitted")}
    found |= contents.read_whole(cluster, PARTITIONS)
    consumer = Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": "classic"})
    wanted = [TopicPartition("aged", p) for p in range(2)]
    found["offsets"] = [tp.offset for tp in
                        wait_for(lambda: consumer.committed(wanted, 30), 60, "the offsets")]
    consumer.close()
    found["quotas"] = json_at(cluster, "quota", "list")
    return found
