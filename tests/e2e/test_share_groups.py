#!/usr/bin/python3
"""Share groups on three brokers: members, the state of their partitions, and the admin requests."""
from typing import Any

from guarded import Guarded
from lib import Cluster, Error, case, main, new_topic, produce_all, scrape, unique, wait_for
from wire import Connection

RETRIABLE = (14, 15, 16)


class Group:
    """Sends a new group's requests to its coordinator, and again after a retriable error."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.id = unique("share")
        self.epochs: dict[str, int] = {}
        self.assigned: dict[str, list[int]] = {}

    def coordinator(self) -> str:
        def find() -> str | None:
            with Connection("127.0.0.1", self.cluster.open_ports()[0]) as connection:
                found = connection.call("FindCoordinator", 4, CoordinatorKeys=[self.id])
            node = f"broker-{found['Coordinators'][0]['NodeId']}"
            return node if node in self.cluster.up else None
        return str(wait_for(find, 60, "a coordinator"))

    def call(self, api: str, version: int, **fields: Any) -> Any:
        """The response, or its first group."""
        def attempt() -> Any:
            with Connection("127.0.0.1", self.cluster.port(self.coordinator())) as connection:
                response = connection.call(api, version, **fields)
            first = (response.get("Groups") or response.get("Results") or [response])[0]
            return None if first["ErrorCode"] in RETRIABLE else first
        return wait_for(attempt, 60, f"a response to {api}")

    def heartbeat(self, member: str, topics: list[str] | None = None) -> Any:
        response = self.call("ShareGroupHeartbeat", 1, GroupId=self.id, MemberId=member,
                             MemberEpoch=self.epochs.get(member, 0), SubscribedTopicNames=topics)
        if response["ErrorCode"] == 0:
            self.epochs[member] = response["MemberEpoch"]
        if response["Assignment"] is not None:
            self.assigned[member] = sorted(p for t in response["Assignment"]["TopicPartitions"]
                                           for p in t["Partitions"])
        return response

    def settle(self, topic: str, **counts: int) -> None:
        """Until each of these members has so many partitions."""
        def settled() -> bool:
            for member in counts:
                response = self.heartbeat(member, [topic])
                assert response["ErrorCode"] == 0, response
            return {member: len(self.assigned[member]) for member in counts} == counts
        wait_for(settled, 60, f"assignments of {counts}")

    def leave(self, member: str) -> None:
        self.epochs[member] = -1
        assert self.heartbeat(member)["MemberEpoch"] == -1
        del self.epochs[member]

    def describe(self) -> Any:
        return self.call("ShareGroupDescribe", 1, GroupIds=[self.id])

    def offsets(self, topics: Any = None) -> dict[tuple[str, int], tuple[int, int]]:
        """Start offset and lag by topic and partition."""
        group = self.call("DescribeShareGroupOffsets", 1,
                          Groups=[{"GroupId": self.id, "Topics": topics}])
        partitions = [(t["TopicName"], p) for t in group["Topics"] for p in t["Partitions"]]
        assert not group["ErrorCode"] and not any(p["ErrorCode"] for _, p in partitions), group
        return {(name, p["PartitionIndex"]): (p["StartOffset"], p["Lag"]) for name, p in partitions}

    def alter(self, topic: str, offsets: dict[int, int]) -> Any:
        return self.call("AlterShareGroupOffsets", 0, GroupId=self.id, Topics=[
            {"TopicName": topic, "Partitions": [{"PartitionIndex": p, "StartOffset": offset}
                                                for p, offset in offsets.items()]}])

    def delete_offsets(self, topic: str) -> Any:
        return self.call("DeleteShareGroupOffsets", 0, GroupId=self.id,
                         Topics=[{"TopicName": topic}])

    def delete(self) -> int:
        return int(self.call("DeleteGroups", 2, GroupsNames=[self.id])["ErrorCode"])


def codes(items: list[Any]) -> list[int]:
    return [item["ErrorCode"] for item in items]


def group_counts(cluster: Cluster, node: str) -> dict[str, float]:
    """By type, and of share groups by state."""
    samples, prefix = scrape(cluster.node(node)), "kafka_server_group_coordinator_metrics_"
    return (samples.by(prefix + "group_count", "protocol")
            | samples.by(prefix + "share_group_count", "state"))


@case
def members_share_the_partitions(cluster: Cluster) -> None:
    group, topic = Group(cluster), new_topic(cluster, "queue", 2)
    group.settle(topic, a=2)
    group.settle(topic, a=1, b=1)
    assert group.assigned["a"] != group.assigned["b"]
    assert group.heartbeat("c", [topic])["ErrorCode"] == 0
    assert group.heartbeat("d", [topic])["ErrorCode"] == Error.GROUP_MAX_SIZE_REACHED
    described = group.describe()
    assert (described["GroupState"], len(described["Members"])) == ("Stable", 3), described
    with Connection("127.0.0.1", cluster.port(group.coordinator())) as connection:
        def listed(kind: str) -> list[Any]:
            groups = connection.call("ListGroups", 5, TypesFilter=[kind])["Groups"]
            return [(g["ProtocolType"], g["GroupType"]) for g in groups if g["GroupId"] == group.id]
        assert (listed("Share"), listed("consumer")) == ([("share", "share")], [])
        repeated = connection.call("ShareGroupDescribe", 1, GroupIds=[group.id] * 3)
        assert len(repeated["Groups"]) == 1, repeated
        repeated = connection.call("DescribeShareGroupOffsets", 1,
                                   Groups=[{"GroupId": group.id, "Topics": None}] * 3)
        assert len(repeated["Groups"]) == 1, repeated
    assert group_counts(cluster, group.coordinator()) == {
        "classic": 0, "consumer": 0, "share": 1, "streams": 0,
        "Empty": 0, "Stable": 1, "Dead": 0}
    assert group.alter(topic, {0: 0})["ErrorCode"] == Error.NON_EMPTY_GROUP
    assert group.delete_offsets(topic)["ErrorCode"] == Error.NON_EMPTY_GROUP
    assert group.delete() == Error.NON_EMPTY_GROUP


@case
def offsets_are_altered_described_and_deleted(cluster: Cluster) -> None:
    group, topic = Group(cluster), new_topic(cluster, "queue", 3)
    produce_all(cluster, topic, [{"value": b"v", "partition": p} for p in range(3)] * 10)
    named = [{"TopicName": topic, "Partitions": [0, 9]}, {"TopicName": "none", "Partitions": [0]}]
    assert set(group.offsets(named).values()) == {(-1, -1)}
    assert group.delete_offsets(topic)["ErrorCode"] == Error.GROUP_ID_NOT_FOUND
    altered = group.alter(topic, {0: 1, 1: 4, 2: 10, 3: 0})["Responses"][0]
    assert codes(altered["Partitions"]) == [0, 0, 0, Error.UNKNOWN_TOPIC_OR_PARTITION], altered
    expected = {(topic, 0): (1, 9), (topic, 1): (4, 6), (topic, 2): (10, 0)}
    assert group.offsets() == expected
    group.settle(topic, a=3)
    group.leave("a")
    assert group.offsets() == expected
    assert codes(group.delete_offsets(topic)["Responses"]) == [0]
    assert codes(group.delete_offsets(topic)["Responses"]) == [Error.UNKNOWN_TOPIC_OR_PARTITION]
    assert (group.offsets(), group.offsets(named)[topic, 0]) == ({}, (-1, -1))
    assert codes(group.alter(topic, {0: 2})["Responses"][0]["Partitions"]) == [0]
    assert (group.delete(), group.describe()["ErrorCode"]) == (0, Error.GROUP_ID_NOT_FOUND)
    assert group.offsets(named)[topic, 0] == (-1, -1)


@case
def one_request_deletes_groups_of_several_types(cluster: Cluster) -> None:
    first, second, classic = (Group(cluster) for _ in range(3))
    topic = new_topic(cluster, "queue")
    for group in first, second:
        assert codes(group.alter(topic, {0: 0})["Responses"][0]["Partitions"]) == [0]
    with Connection("127.0.0.1", cluster.port(first.coordinator())) as connection:
        connection.call("OffsetCommit", 8, GroupId=classic.id,
                        Topics=[{"Name": topic, "Partitions": [{"CommittedOffset": 1}]}])
        names = [first.id, classic.id, "none", second.id]
        results = connection.call("DeleteGroups", 2, GroupsNames=names)["Results"]
    assert {r["GroupId"]: r["ErrorCode"]
            for r in results} == dict(zip(names, (0, 0, Error.GROUP_ID_NOT_FOUND, 0)))


@case
def topics_grow_and_go(cluster: Cluster) -> None:
    group, topic = Group(cluster), new_topic(cluster, "queue")
    group.settle(topic, a=1)
    with Connection("127.0.0.1", cluster.open_ports()[0]) as connection:
        connection.call("CreatePartitions", 3, TimeoutMs=30000,
                        Topics=[{"Name": topic, "Count": 2, "Assignments": None}])
        group.settle(topic, a=2)
        assert {p: start for (_, p), (start, _) in group.offsets().items()} == {0: -1, 1: 0}
        connection.call("DeleteTopics", 5, TopicNames=[topic], TimeoutMs=30000)
    group.settle(topic, a=0)
    assert group.offsets() == {}


@case
def a_killed_coordinator_is_replaced(cluster: Cluster) -> None:
    group, topic = Group(cluster), new_topic(cluster, "queue", 4)
    assert codes(group.alter(topic, {0: 0, 1: 0})["Responses"][0]["Partitions"]) == [0, 0]
    assert group.heartbeat("a", [topic])["ErrorCode"] == 0  # two more are being initialized
    cluster.kill(group.coordinator())
    assert group.heartbeat("a")["ErrorCode"] == 0
    group.settle(topic, a=2, b=2)
    assert len(group.offsets()) == 4
    group.leave("a")
    group.leave("b")
    assert group.delete() == 0


@case
def a_node_stops_while_it_waits_for_share_state(_cluster: Cluster) -> None:
    with Guarded("alone", (), {"share.coordinator.state.topic.replication.factor": 3}) as node:
        node.create_topic("t")
        node.broker("admin").send("DescribeShareGroupOffsets", 1, Groups=[
            {"GroupId": "g", "Topics": [{"TopicName": "t", "Partitions": [0]}]}])
        wait_for(lambda: "__share_group_state" in node.log(), 60, "the topic is refused")
    assert "stopped code=0" in node.log(), node.log()[-2000:]


@case
def share_version_0_turns_them_off(cluster: Cluster) -> None:
    group = Group(cluster)
    assert group.alter(new_topic(cluster, "queue"), {0: 0})["ErrorCode"] == 0
    with Connection("127.0.0.1", cluster.open_ports()[0]) as connection:
        assert not connection.call("UpdateFeatures", 2, FeatureUpdates=[
            {"Feature": "share.version", "MaxVersionLevel": 0, "UpgradeType": 2}])["ErrorCode"]
    wait_for(lambda: group.describe()["ErrorCode"] == Error.UNSUPPORTED_VERSION, 30,
             "the feature is off")
    offsets = group.call("DescribeShareGroupOffsets", 1, Groups=[{"GroupId": group.id}])
    assert codes([group.heartbeat("a", ["t"]), group.alter("t", {0: 0}), group.delete_offsets("t"),
                  offsets]) == [Error.UNSUPPORTED_VERSION] * 4
    assert group.delete() == 0


main(needs_nodes=True, controllers=1,
     overrides=["offsets.topic.num.partitions=1", "share.coordinator.state.topic.num.partitions=3",
                "group.share.max.size=3", "group.share.assignment.interval.ms=0",
                "craft.http.listener=127.0.0.1:0"])
