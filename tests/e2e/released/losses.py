"""A stored cluster with accepted losses. Broker 3 came back from an old image, led, and took new
records. Broker 2 has followed it since. Broker 1 is still down, and has the lost records.

In the topic `crash` a power cut explains the loss. In `decided` an operator has accepted it."""
from typing import Any

from lib import Cluster, create_topic, wait_for
from old_image import return_from_image, take_image
from released import PORT_BASE, contents
from released.sites import HELD, OLD, OVERRIDES, SINCE, conflicts, produce
from synced_logs import wait_until_listed

FLUSH_MESSAGES = {"crash": 2**63 - 1, "decided": 1}


def new_cluster() -> Cluster:
    return Cluster("losses", 1, 3, OVERRIDES, port_base=PORT_BASE)


def fill(cluster: Cluster) -> dict[str, Any]:
    for topic, count in FLUSH_MESSAGES.items():
        create_topic(cluster, topic, flush_messages=count, min_insync_replicas=1)
        produce(cluster, topic, OLD)
    wait_until_listed(cluster, 1)
    take_image(cluster)
    for topic in FLUSH_MESSAGES:
        produce(cluster, topic, HELD)
    return_from_image(cluster, FLUSH_MESSAGES, len(OLD + HELD))
    for topic in FLUSH_MESSAGES:
        cluster.leader_of(topic, 0)
        produce(cluster, topic, SINCE)
    cluster.start("broker-2")
    held = wait_for(lambda: conflicts(cluster), 60, "broker 2 to hold")
    contents.craft(cluster, "partition", "recover", "decided:0", "--accept-loss")
    wait_for(lambda: all(len(cluster.metadata(topic).partitions[0].isrs) == 2
                         for topic in FLUSH_MESSAGES), 60, "broker 2 to follow")
    return {"accepted": held}
