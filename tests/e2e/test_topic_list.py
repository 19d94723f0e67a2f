#!/usr/bin/python3
"""`craft topic list` describes only the topics that it has to, and may."""
import json

from console_client import craft
from guarded import Guarded
from lib import case, main

OVERRIDES = 102  # HEALTH_RESOURCE_OVERRIDES
PLAIN = "one disk (one replica)"
UNSYNCED = PLAIN + ", a power cut (unsynced by the topic's setting; chosen)"


def marks(node: Guarded, user: str) -> dict[str, str]:
    rows = json.loads(craft(node, "topic", "list", "--format", "json", user=user))
    return {row["name"]: row["exposure"] for row in rows}


def listed(node: Guarded, *types: int) -> set[tuple[int, str]]:
    response = node.broker("admin").call("ListConfigResources", 1, ResourceTypes=list(types))
    return {(each["ResourceType"], each["ResourceName"]) for each in response["ConfigResources"]}


@case
def each_user_sees_its_topics_and_no_denial_of_a_topic_is_logged() -> None:
    with Guarded("list", ["reader", "tenant"]) as node:
        for topic in "a", "b", "c", "d":
            node.create_topic(topic)
        craft(node, "config", "set", "topic", "b", "flush.messages=10")
        craft(node, "config", "set", "topic", "c", "retention.ms=1000000")
        assert listed(node, OVERRIDES) == {(OVERRIDES, "b")}
        assert OVERRIDES not in dict(listed(node))
        assert marks(node, "admin") == {"a": PLAIN, "b": UNSYNCED, "c": PLAIN, "d": PLAIN}

        node.allow("reader", ("DESCRIBE", "TOPIC", "*"))
        node.allow("tenant", ("DESCRIBE", "TOPIC", "*"), ("DESCRIBE_CONFIGS", "TOPIC", "b"),
                   ("DESCRIBE_CONFIGS", "TOPIC", "c"))
        unknown = dict.fromkeys("abcd", "unknown")
        assert marks(node, "reader") == unknown
        assert marks(node, "tenant") == {**unknown, "b": UNSYNCED, "c": PLAIN}
        node.allow("tenant", ("DESCRIBE_CONFIGS", "CLUSTER", "kafka-cluster"))
        assert marks(node, "tenant") == {**unknown, "b": UNSYNCED, "c": PLAIN}
    assert "resource=TOPIC" not in node.log() and "denied principal=User:reader" not in node.log()


main(own_clusters=True)
