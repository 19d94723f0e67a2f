"""Brokers apply a change of metadata one after the other, and a client may reach any of them."""
from collections.abc import Callable, Iterable
from typing import Any

from harness.base import wait_for
from harness.errors import Error
from wire import Connection

TIMEOUT_S = 30
REQUEST_TIMEOUT_S = 5


def connect(port: int) -> Connection:
    return Connection("127.0.0.1", port, REQUEST_TIMEOUT_S)


def high_watermark(broker: Connection) -> int:
    """Of the metadata log, from the quorum's leader; 0 while there is none that knows it."""
    response = broker.call("DescribeQuorum", 0, Topics=[
        {"TopicName": "__cluster_metadata", "Partitions": [{"PartitionIndex": 0}]}])
    return max([0] + [partition["HighWatermark"] for topic in response["Topics"]
                      for partition in topic["Partitions"] if partition["ErrorCode"] == Error.NONE])


def applied_end(broker: Connection) -> int:
    """The epoch of a broker's features is the last offset of its metadata image."""
    return int(broker.call("ApiVersions", 3, ClientSoftwareName="test",
                           ClientSoftwareVersion="1")["FinalizedFeaturesEpoch"]) + 1


def wait_until_applied(end: int, brokers: Callable[[], Iterable[Connection]]) -> None:
    def has_applied(broker: Connection) -> bool:
        with broker:
            return applied_end(broker) >= end
    wait_for(lambda: all(map(has_applied, brokers())), TIMEOUT_S,
             f"all brokers have applied the metadata below offset {end}")


def topics_at(port: int, topic: str | None) -> list[Any]:
    with connect(port) as broker:
        return list(broker.call("Metadata", 7, Topics=[{"Name": topic}] if topic else None,
                                AllowAutoTopicCreation=False)["Topics"])


def views(cluster: Any, topic: str) -> list[dict[int, Any]]:
    """What each broker says of the topic's partitions."""
    return [{p["PartitionIndex"]: p for p in topics_at(port, topic)[0]["Partitions"]}
            for port in cluster.open_ports()]


def wait_until_agreed(cluster: Any, topic: str | None = None) -> None:
    """All brokers name the same leaders, and one for each partition of a given topic.
    Unlike Cluster.settle(), it needs no quorum."""
    def agreed() -> bool:
        leaders = [{(t["Name"], p["PartitionIndex"]): p["LeaderId"] for t in topics_at(port, topic)
                    for p in t["Partitions"]} for port in cluster.open_ports()]
        return all(each == leaders[0] and not (topic and -1 in each.values()) for each in leaders)
    wait_for(agreed, TIMEOUT_S, f"brokers agree on the leaders of {topic or 'all topics'}")
