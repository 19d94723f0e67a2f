"""Members of a streams group on the wire, and one scripted life of a group.

tests/golden/streams-group.txt is the transcript of that life on Apache Kafka 4.4: every response
but for its sentences, then the records that it wrote (tests/clients/streams_record.py).
"""
import json
import os
import struct
from typing import Any

from lib import ROOT, Error, create_topic, read_all, wait_for
from wire import Connection

Body = dict[str, Any]

GOLDEN = os.path.join(ROOT, "tests/golden/streams-group.txt")
SETTINGS: Body = {
    "offsets.topic.num.partitions": 1, "offsets.topic.replication.factor": 1,
    "group.streams.initial.rebalance.delay.ms": 0,
    "group.streams.assignment.interval.ms": 0, "group.streams.num.standby.replicas": 1,
    "group.streams.session.timeout.ms": 3600000,
    "group.streams.max.session.timeout.ms": 3600000}
ROLES = "ActiveTasks", "StandbyTasks", "WarmupTasks"
COORDINATOR_ERRORS = (Error.COORDINATOR_LOAD_IN_PROGRESS, Error.COORDINATOR_NOT_AVAILABLE,
                      Error.NOT_COORDINATOR)
KEY_GROUP, KEY_TARGET_EPOCH, KEY_TOPOLOGY = 17, 20, 23


def topology(app: str, **changelog: Any) -> Body:
    """A word count: subtopology 0 repartitions APP-in, and subtopology 1 has a store."""
    return {"Epoch": 0, "Subtopologies": [
        {"SubtopologyId": "0", "SourceTopics": [f"{app}-in"],
         "RepartitionSinkTopics": [f"{app}-words-repartition"]},
        {"SubtopologyId": "1", "RepartitionSourceTopics": [{"Name": f"{app}-words-repartition"}],
         "StateChangelogTopics": [{"Name": f"{app}-counts-changelog", "TopicConfigs": [
             {"Key": "cleanup.policy", "Value": "compact"}], **changelog}]}]}


def join_body(app: str, member: str, **fields: Any) -> Body:
    return {"GroupId": app, "MemberId": member, "MemberEpoch": 0, "RebalanceTimeoutMs": 600000,
            "Topology": topology(app), "ProcessId": f"process-{member}", "ClientTags": [],
            **{role: [] for role in ROLES}, **fields}


def coordinator(address: str, group: str) -> Connection:
    """A connection to the group's coordinator, once that has loaded its log."""
    host, port = address.split(",")[0].split(":")

    def find() -> Connection | None:
        with Connection(host, int(port)) as any_broker:
            found = any_broker.call("FindCoordinator", 3, Key=group)
        if found["ErrorCode"] != 0:
            return None
        broker = Connection(found["Host"], found["Port"])
        described = broker.call("StreamsGroupDescribe", 0, GroupIds=[group])["Groups"][0]
        return None if described["ErrorCode"] in COORDINATOR_ERRORS else broker
    broker: Connection = wait_for(find, 120, f"the coordinator of {group}")
    return broker


class Member:
    """Takes at once what it is given, and reports it with its next heartbeat."""

    def __init__(self, broker: Any, app: str, name: str, **fields: Any) -> None:
        self.broker = broker
        self.joining = join_body(app, name, **fields)
        self.said: Body = {key: self.joining.get(key)
                           for key in ("GroupId", "MemberId", "InstanceId", "MemberEpoch")}

    def send(self, **fields: Any) -> Body:
        """A heartbeat whose response it ignores."""
        body = self.joining if self.said["MemberEpoch"] == 0 else self.said
        return dict(self.broker.call("StreamsGroupHeartbeat", 1, **{**body, **fields}))

    def beat(self, **fields: Any) -> Body:
        response = self.send(**fields)
        assert response["ErrorCode"] == 0, response
        self.said = {key: value for key, value in self.said.items() if key not in ROLES}
        self.said.update({key: response[key] for key in ("MemberEpoch", "EndpointInformationEpoch",
                                                         *ROLES) if response[key] is not None})
        return response

    def beat_until_ready(self) -> Body:
        response: Body = wait_for(lambda: (r := self.beat())["Status"] == [] and r, 60,
                                  "a heartbeat without a status")
        return response


# ---- the scripted life ----

def comparable(value: Any) -> Any:
    """Without sentences, and with the lists that Kafka takes from hash tables in order."""
    if isinstance(value, dict):
        return {key: comparable(item) for key, item in value.items()
                if key not in ("ErrorMessage", "StatusDetail", "ThrottleTimeMs", "TopicId",
                               "EndpointInformationEpoch")}
    if isinstance(value, list):
        items = [comparable(item) for item in value]
        is_status = any(isinstance(item, dict) and "StatusCode" in item for item in items)
        return items if is_status else sorted(items, key=json.dumps)
    return value


def comparable_record(line: str) -> str:
    """Without the hash of the topics and the time of the assignment, 8 bytes each."""
    _, key, value = line.split()
    if value != "-" and int(key[:4], 16) == KEY_GROUP:
        value = value[:12] + "h" * 16 + value[28:]
    if value != "-" and int(key[:4], 16) == KEY_TARGET_EPOCH and len(value) > 18:
        value = value[:18] + "t" * 16
    return f"record {key} {value}"


class Life:
    APP = "life"

    def __init__(self, cluster: Any) -> None:
        self.cluster = cluster
        self.broker = coordinator(cluster.bootstrap, self.APP)
        self.lines: list[str] = []

    def note(self, what: str, response: Any) -> None:
        self.lines.append(f"{what}: {json.dumps(comparable(response))}")

    def describe(self, what: str) -> None:
        self.note(what, self.broker.call("StreamsGroupDescribe", 1, GroupIds=[self.APP],
                                         IncludeTopologyDescription=True))

    def commit(self, what: str, member: str, epoch: int, partition: int, version: int = 9) -> None:
        self.note(what, self.broker.call(
            "OffsetCommit", version, GroupId=self.APP, MemberId=member,
            GenerationIdOrMemberEpoch=epoch, Topics=[{"Name": f"{self.APP}-in", "Partitions": [
                {"PartitionIndex": partition, "CommittedOffset": 1}]}]))

    def refusals(self, a: Member) -> None:
        own_topic = topology(self.APP, Name="__consumer_offsets")
        joins: dict[str, Body] = {
            "no member id": {"MemberId": ""}, "no topology": {"Topology": None},
            "an empty rack": {"RackId": ""}, "no rebalance timeout": {"RebalanceTimeoutMs": -1},
            "no standby list": {"StandbyTasks": None}, "Kafka's own topic": {"Topology": own_topic},
            "a bad name": {"Topology": topology(self.APP, Name="a b")},
            "a sized changelog": {"Topology": topology(self.APP, Partitions=2)},
            "another topology": {"Topology": topology(self.APP, ReplicationFactor=1)},
            "a newer topology": {"Topology": {**topology(self.APP), "Epoch": 1}}}
        for what, fields in joins.items():
            self.note(f"join with {what}", Member(self.broker, self.APP, "x", **fields).send())
        unknown_task = [{"SubtopologyId": "1", "Partitions": [2]}]
        beats: dict[str, Body] = {
            "a higher epoch": {"MemberEpoch": 99}, "a lower epoch": {"MemberEpoch": 1},
            "epoch -3": {"MemberEpoch": -3}, "epoch -2": {"MemberEpoch": -2},
            "an unknown member": {"MemberId": "x"}, "an unknown group": {"GroupId": "x"},
            "a topology": {"Topology": topology(self.APP)},
            "an unknown task": {"ActiveTasks": unknown_task, "StandbyTasks": [], "WarmupTasks": []}}
        for what, fields in beats.items():
            self.note(f"heartbeat with {what}", a.send(**fields))
        self.note("delete with members", self.broker.call("DeleteGroups", 2,
                                                          GroupsNames=[self.APP]))
        self.note("topology description", self.broker.call(
            "StreamsGroupTopologyDescriptionUpdate", 0, GroupId=self.APP, MemberId="a"))

    def first_member(self) -> Member:
        a = Member(self.broker, self.APP, "a", RackId="r", ClientTags=[
            {"Key": "zone", "Value": "z"}, {"Key": "cell", "Value": "c"}])
        self.note("a joins without its source topic", a.beat())
        self.describe("not ready")
        create_topic(self.cluster, f"{self.APP}-in", 2, 1)
        self.note("a finds internal topics missing", wait_for(
            lambda: (r := a.beat())["Status"][0]["StatusCode"] == 3 and r, 60, "status 3"))
        self.note("a gets all tasks", a.beat_until_ready())
        self.note("a confirms them", a.beat())
        self.describe("stable")
        return a

    def second_member(self, a: Member) -> Member:
        b = Member(self.broker, self.APP, "b", InstanceId="i",
                   UserEndpoint={"Host": "b.example", "Port": 8080})
        self.note("b joins", b.beat())
        old_epoch = a.said["MemberEpoch"]
        self.note("a is told to revoke", a.beat())
        self.describe("reconciling")
        self.note("a has revoked", a.beat())
        self.note("b gets its tasks", b.beat())
        self.note("a learns of b's partitions", a.beat())
        self.describe("stable with two")
        self.commit("late commit of a task that it kept", "a", old_epoch, 0)
        self.commit("late commit of a task that it lost", "a", old_epoch, 1)
        self.commit("commit with a higher epoch", "a", 99, 0)
        self.commit("commit of version 8", "a", a.said["MemberEpoch"], 0, 8)
        self.commit("commit of a stranger", "", -1, 0)
        return b

    def departures(self, a: Member, b: Member) -> None:
        c = Member(self.broker, self.APP, "c", InstanceId="i", ProcessId="process-b",
                   UserEndpoint={"Host": "c.example", "Port": 8080})
        self.note("c claims b's instance", c.send())
        self.note("b leaves for a while", b.beat(MemberEpoch=-2))
        self.note("c replaces b", c.beat())
        self.note("b is fenced", b.send(MemberEpoch=5))
        self.note("a leaves and asks for a shutdown",
                  a.beat(MemberEpoch=-1, ShutdownApplication=True))
        self.note("c takes over", c.beat())
        self.note("c leaves", c.beat(MemberEpoch=-1))
        self.describe("empty")
        self.note("list", self.broker.call("ListGroups", 5, TypesFilter=["streams"], StatesFilter=[
            "Empty"]))
        self.note("delete", self.broker.call("DeleteGroups", 2, GroupsNames=[self.APP]))
        self.describe("deleted")

    def run(self) -> list[str]:
        a = self.first_member()
        self.refusals(a)
        self.departures(a, self.second_member(a))
        for record in read_all(self.cluster, "__consumer_offsets")[0]:
            key, value = record.key(), record.value()
            if KEY_GROUP <= struct.unpack(">h", key[:2])[0] <= KEY_TOPOLOGY and \
                    key[4:].startswith(self.APP.encode()):
                self.lines.append(f"record {key.hex()} {'-' if value is None else value.hex()}")
        return self.lines
