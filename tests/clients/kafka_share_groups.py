#!/usr/bin/python3
"""The same requests about share groups go to Apache Kafka and to craft. The responses, the records
that they leave in __consumer_offsets, and what the Java Admin client sees must be the same, except
for the differences that EXPECTED explains. Error messages, hashes and times are not compared.
"""
from __future__ import annotations

import signal
import subprocess
import sys
from typing import Any

from confluent_kafka import Consumer, TopicPartition

from ends import finish
from kafka_permissions import RELEASE
from nodes import run
from run import java  # type: ignore[attr-defined]  # mypy reads tests/run.py

from batches import batch, seal  # isort: skip
from guarded import MODULES, Body, Guarded, password_of  # isort: skip
from lib import wait_for  # isort: skip
from probes import STILL, errors  # isort: skip
from wire import SCHEMA, Reader, decode_struct  # isort: skip

MESSAGES = {message.name: message for message in SCHEMA.messages}
RECORDS = {10: "MemberMetadata", 11: "Metadata", 12: "TargetAssignmentMetadata",
           13: "TargetAssignmentMember", 14: "CurrentMemberAssignment",
           15: "StatePartitionMetadata"}
UNCOMPARED = {"ErrorMessage", "MetadataHash", "AssignmentTimestamp", "ThrottleTimeMs"}
RETRIABLE = {14, 15, 16}

# By the name of a step up to its colon: the fields that may differ, and why.
EXPECTED: dict[str, tuple[set[str], str]] = {
    **dict.fromkeys(("join", "other topics"), (
        {"HeartbeatIntervalMs"}, "craft calls the member back when its state is initialized")),
    "previous epoch": ({"Assignment"}, "craft repeats what the lost response may have said"),
    **dict.fromkeys(("altered", "offsets deleted", "made by alter"), (
        {"AssignmentEpoch", "GroupEpoch", "Epoch", "11", "12"},
        "craft raises the epoch for each alteration, to fence the one before")),
    "group ''": ({"ErrorCode"}, "Kafka describes no offsets or fails; craft says INVALID_GROUP_ID"),
}


class Script:
    """Runs the steps against one node, and notes what each gives."""

    def __init__(self, node: Guarded) -> None:
        self.node = node
        self.seen: dict[str, Any] = {}
        self.epochs: dict[str, int] = {}
        self.names = {node.create_topic(name): name for name in ("t", "u", "doomed")}
        self.reader = Consumer({
            "bootstrap.servers": f"127.0.0.1:{node.port}", "group.id": "reader",
            "enable.auto.commit": False, "enable.partition.eof": True, "fetch.wait.max.ms": 10,
            "security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN",
            "sasl.username": "admin", "sasl.password": password_of("admin")})

    def plain(self, value: Any) -> Any:
        """With topics' names for their ids, and lists sorted."""
        if isinstance(value, dict):
            return {k: self.plain(v) for k, v in value.items() if k not in UNCOMPARED}
        if isinstance(value, list):
            return sorted(map(self.plain, value), key=str)
        return self.names.get(value, value) if isinstance(value, bytes) else value

    def call(self, step: str, api: str, version: int, **fields: Any) -> Body:
        def attempt() -> list[Body]:
            response = self.node.broker("admin").call(api, version, **fields)
            return [] if errors(response) & RETRIABLE else [response]
        response: Body = wait_for(attempt, 120, f"a response to {api}")[0]
        if step:
            self.seen[step] = self.plain(response)
        return response

    def beat(self, step: str, member: str, **fields: Any) -> Body:
        body = {"GroupId": "g", "MemberId": member, "MemberEpoch": self.epochs.get(member, 0)}
        response = self.call(step, "ShareGroupHeartbeat", 1, **{**body, **fields})
        if not response["ErrorCode"]:
            self.epochs[member] = max(response["MemberEpoch"], 0)
        return response

    def await_partitions(self, step: str, member: str, count: int, group: str = "g") -> None:
        def has_them() -> bool:
            assignment = self.beat(step, member, GroupId=group)["Assignment"]
            return bool(assignment) and count == sum(
                len(topic["Partitions"]) for topic in assignment["TopicPartitions"])
        wait_for(has_them, 120, f"{member} has {count} partitions")

    def log(self) -> list[tuple[int, Body, Body | None]]:
        """The records of share groups: type, key, value."""
        self.reader.assign([TopicPartition("__consumer_offsets", 0, 0)])
        found = []
        while (message := self.reader.poll(120)) is not None and not message.error():
            key = Reader(message.key())
            kind = key.number(">h")
            if kind in RECORDS:
                name = "ShareGroup" + RECORDS[kind]
                value = message.value() and decode_struct(Reader(message.value()[2:]),
                                                          MESSAGES[name + "Value"], 0)
                found.append((kind, decode_struct(key, MESSAGES[name + "Key"], kind), value))
        return found

    def look(self, step: str, group: str = "g") -> None:
        """The group as requests and a reload of the log show it."""
        self.call(f"{step}: describe", "ShareGroupDescribe", 1, GroupIds=[group],
                  IncludeAuthorizedOperations=True)
        self.call(f"{step}: offsets", "DescribeShareGroupOffsets", 1,
                  Groups=[{"GroupId": group, "Topics": None}])
        latest = {f"{kind}{key.get('MemberId', '')}": value for kind, key, value in self.log()
                  if key["GroupId"] == group}
        self.seen[f"{step}: records"] = self.plain({k: v for k, v in latest.items() if v})

    def alter(self, step: str, group: str, topic: str, offsets: dict[int, int]) -> None:
        self.call(step, "AlterShareGroupOffsets", 0, GroupId=group, Topics=[
            {"TopicName": topic, "Partitions": [{"PartitionIndex": p, "StartOffset": offset}
                                                for p, offset in offsets.items()]}])

    def administer(self, step: str, group: str) -> None:
        self.call(f"{step}: delete offsets", "DeleteShareGroupOffsets", 0, GroupId=group,
                  Topics=[{"TopicName": "t"}, {"TopicName": "none"}, {"TopicName": "doomed"}])
        self.call(f"{step}: describe offsets", "DescribeShareGroupOffsets", 1, Groups=[
            {"GroupId": group, "Topics": [{"TopicName": "t", "Partitions": [0, 7]},
                                          {"TopicName": "none", "Partitions": [0]}]}])

    def invalid_heartbeats(self) -> None:
        changes: dict[str, Body] = {
            "empty group": {"GroupId": ""}, "empty member": {"MemberId": ""},
            "long member": {"MemberId": "m" * 37}, "empty rack": {"RackId": ""},
            "blank group": {"GroupId": " "}, "epoch -2": {"MemberEpoch": -2},
            "no topics": {"SubscribedTopicNames": []},
            "null topics": {"SubscribedTopicNames": None},
            "no group": {"MemberEpoch": 1}, "leave of no group": {"MemberEpoch": -1},
            "classic group": {"GroupId": "classic"}}
        for step, change in changes.items():
            self.beat(step, "a", **{"SubscribedTopicNames": ["t"], **change})

    def members(self) -> None:
        self.beat("join", "a", SubscribedTopicNames=["t", "none"], RackId="r")
        self.await_partitions("assigned", "a", 1)
        self.beat("steady", "a")
        self.beat("topics again", "a", SubscribedTopicNames=["none", "t"])
        self.look("one member")
        self.beat("future epoch", "a", MemberEpoch=99)
        self.beat("old epoch", "a", MemberEpoch=1)
        self.beat("previous epoch", "a", MemberEpoch=self.epochs["a"] - 1)
        self.beat("join again", "a", MemberEpoch=0, SubscribedTopicNames=["none", "t"])
        self.beat("stranger", "x", MemberEpoch=3)
        self.beat("stranger leaves", "x", MemberEpoch=-1)
        self.beat("second member", "b", SubscribedTopicNames=["t"])
        self.beat("full", "c", SubscribedTopicNames=["t"])
        self.beat("first member", "a")
        self.look("two members")
        self.beat("leave", "b", MemberEpoch=-1)
        self.beat("other topics", "a", SubscribedTopicNames=["u", "doomed"])
        self.await_partitions("other topics assigned", "a", 2)
        self.call("", "CreatePartitions", 3, TimeoutMs=30000,
                  Topics=[{"Name": "u", "Count": 3, "Assignments": None}])
        self.await_partitions("grown", "a", 4)
        self.look("grown")
        self.call("", "DeleteTopics", 5, TopicNames=["doomed"], TimeoutMs=30000)
        self.await_partitions("topic deleted", "a", 3)
        wait_for(lambda: "doomed" not in str([v for kind, _, v in self.log() if kind == 15][-1]),
                 120, "the group forgets the topic")
        self.look("topic deleted")

    def other_apis(self) -> None:
        offsets = [{"Name": "t", "Partitions": [{"PartitionIndex": 0}]}]
        member = {"GroupId": "g", "MemberId": "a"}
        bodies: dict[str, tuple[int, Body]] = {
            "OffsetCommit": (9, {"GroupId": "g", "Topics": offsets}),
            "OffsetFetch": (9, {"Groups": [{"GroupId": "g", "Topics": None}]}),
            "OffsetDelete": (0, {"GroupId": "g", "Topics": offsets}),
            "JoinGroup": (9, {"GroupId": "g", "SessionTimeoutMs": 30000, "ProtocolType": "consumer",
                              "Protocols": [{"Name": "range"}]}),
            "SyncGroup": (3, member), "Heartbeat": (4, member),
            "LeaveGroup": (5, {"GroupId": "g", "Members": [{"MemberId": "a"}]}),
            "DescribeGroups": (6, {"Groups": ["g"]}),
            "ConsumerGroupDescribe": (1, {"GroupIds": ["g"]}),
            "ConsumerGroupHeartbeat": (1, {**member, "RebalanceTimeoutMs": 1000,
                                           "SubscribedTopicNames": ["t"], "TopicPartitions": []}),
            "DeleteGroups": (2, {"GroupsNames": ["g"]})}
        for api, (version, body) in bodies.items():
            self.seen[api] = sorted(errors(self.call("", api, version, **body)))
        self.call("list", "ListGroups", 5, TypesFilter=["share"], StatesFilter=["stable"])

    def offsets(self) -> None:
        self.alter("alter with members", "g", "t", {0: 1})
        self.administer("with members", "g")
        self.beat("last leave", "a", MemberEpoch=-1)
        self.look("empty")
        self.alter("alter", "g", "t", {0: 4, 7: 0})
        self.alter("alter no topic", "g", "none", {0: 4})
        self.look("altered")
        self.administer("empty", "g")
        self.administer("again", "g")
        self.look("offsets deleted")
        before = len(self.log())
        self.call("delete", "DeleteGroups", 2, GroupsNames=["g", "none"])
        self.seen["tombstones"] = str([kind for kind, _, v in self.log()[before:] if v is None])
        self.look("deleted")
        for group in "none", "classic", "":
            self.administer(f"group '{group}'", group)
            self.look(f"group '{group}'", group)
            self.alter(f"group '{group}': alter", group, "t", {0: 1})
        self.look("made by alter", "none")

    def run(self) -> None:
        self.call("", "FindCoordinator", 4, CoordinatorKeys=["g"])
        self.call("", "Produce", 9, Acks=-1, TimeoutMs=30000, TopicData=[
            {"Name": "t", "PartitionData": [{"Records": seal(batch([1000] * 10))}]}])
        self.call("", "OffsetCommit", 8, GroupId="classic",
                  Topics=[{"Name": "t", "Partitions": [{"PartitionIndex": 0}]}])
        self.invalid_heartbeats()
        self.members()
        self.other_apis()
        self.offsets()
        self.beat("", "j", GroupId="java-busy", SubscribedTopicNames=["t"])
        self.await_partitions("", "j", 1, "java-busy")
        self.reader.close()


def differences(theirs: Any, ours: Any, path: str = "") -> list[tuple[str, Any, Any]]:
    if isinstance(theirs, dict) and isinstance(ours, dict):
        return [d for key in sorted({*theirs, *ours})
                for d in differences(theirs.get(key), ours.get(key), f"{path}.{key}")]
    if isinstance(theirs, list) and isinstance(ours, list) and len(theirs) == len(ours):
        return [d for pair in zip(theirs, ours) for d in differences(pair[0], pair[1], path)]
    return [] if theirs == ours else [(path, theirs, ours)]


def java_admin(nodes: list[Guarded]) -> list[str]:
    jaas = (f'{MODULES}.plain.PlainLoginModule required username="admin" '
            f'password="{password_of("admin")}";')
    return subprocess.run(
        [*java(RELEASE, "ShareAdmin"), jaas, *(f"127.0.0.1:{node.port}" for node in nodes)],
        capture_output=True, text=True, check=True, timeout=600).stdout.split("--\n")


def compare(_release: str) -> None:
    settings: dict[str, object] = {
        **STILL, "log.cleaner.dedupe.buffer.size": 8 << 20, "group.share.max.size": 2,
        "group.share.assignment.interval.ms": 0}
    with Guarded("apache", (), settings, RELEASE) as apache, \
            Guarded("craft", (), settings) as craft:
        scripts = Script(apache), Script(craft)
        for script in scripts:
            script.run()
        their_java, our_java, _ = java_admin([apache, craft])
    unexplained = 0
    for step, seen in scripts[0].seen.items():
        fields, why = EXPECTED.get(step.partition(":")[0], (set(), ""))
        for path, theirs, ours in differences(seen, scripts[1].seen[step]):
            known = path.rpartition(".")[2] in fields
            unexplained += not known
            print(f"{'differs' if known else 'DIFFERS'}  {step}{path}: Kafka {theirs}, craft {ours}"
                  + (f" ({why})" if known else ""))
    print(f"         {len(scripts[0].seen)} steps")
    assert our_java == their_java and "t-0 4 lag Optional[6]" in our_java, (their_java, our_java)
    assert not unexplained, f"{unexplained} differences are not explained"


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # so that the nodes are stopped
    finish([run(RELEASE, compare, "share groups")])
