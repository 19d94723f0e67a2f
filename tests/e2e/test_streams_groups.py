#!/usr/bin/python3
"""Streams groups (KIP-1071) on one node: the same as Apache Kafka on the wire and in the log,
internal topics, permissions, the feature, metrics. Kafka Streams itself: tests/clients/streams.py.
"""
import difflib
import subprocess
from typing import Any

from guarded import Guarded
from lib import BIN, Cluster, Error, case, create_topic, main, scrape, wait_for
from streams_session import (GOLDEN, SETTINGS, Body, Life, Member, comparable_record, coordinator,
                             topology)

MISSING_INTERNAL_TOPICS = 3
HIDDEN = {"source": "app-in", "sink": "app-sink", "repartition": "app-fixed",
          "changelog": "app-counts-changelog"}


def check_tool_spares_other_topics(cluster: Cluster) -> None:
    """A member may name any topic as its changelog. Kafka's tool deletes whatever it is given."""
    def tool(*words: str) -> tuple[int, str]:
        run = subprocess.run([f"{BIN}/kafka-streams-groups.sh", "--bootstrap-server",
                              cluster.bootstrap, "--group", "odd", *words],
                             capture_output=True, text=True, timeout=60)
        return run.returncode, run.stdout
    for name in "odd-in", "odd-words-repartition", "payments":
        create_topic(cluster, name, 1, 1)
    member = Member(coordinator(cluster.bootstrap, "odd"), "odd", "m",
                    Topology=topology("odd", Name="payments"))
    member.beat()
    member.beat(MemberEpoch=-1)
    status, output = tool("--reset-offsets", "--to-earliest", "--all-input-topics", "--execute",
                          "--delete-internal-topic", "odd-in")
    assert status == 1 and "'odd-in' is not an internal topic" in output, output
    status, output = tool("--delete", "--delete-all-internal-topics")
    assert status == 0 and "'payments' is not named like an internal topic" in output, output
    create_topic(cluster, "odd-later", 1, 1)  # the broker has applied all deletions before this
    left = {name for name in cluster.metadata().topics if name.startswith(("odd", "payments"))}
    assert left == {"odd-in", "payments", "odd-later"}, left


@case
def a_group_lives_as_on_apache_kafka() -> None:
    def masked(lines: list[str]) -> list[str]:
        return [comparable_record(line) if line.startswith("record ") else line for line in lines]
    cluster = Cluster("life", controllers=0, brokers=1, combined=1,
                      overrides=[f"{name}={value}" for name, value in SETTINGS.items()])
    cluster.start()
    with open(GOLDEN, encoding="utf-8") as file:
        expected = masked(file.read().splitlines())
    difference = list(difflib.unified_diff(expected, masked(Life(cluster).run()), "kafka", "craft",
                                           lineterm="", n=0))
    assert not difference, "\n".join(difference)
    check_tool_spares_other_topics(cluster)


def detail_of_missing_topics(member: Member) -> str:
    statuses = member.beat()["Status"]
    assert [status["StatusCode"] for status in statuses] == [MISSING_INTERNAL_TOPICS], statuses
    return str(statuses[0]["StatusDetail"])


def describe(broker: Any, group: str) -> Body:
    return dict(broker.call("StreamsGroupDescribe", 1, GroupIds=[group])["Groups"][0])


def check_describe_permissions(node: Guarded) -> None:
    """Each user lacks DESCRIBE on one kind of topic."""
    sent = topology("app")
    sent["Subtopologies"][1]["RepartitionSinkTopics"] = ["app-sink"]
    sent["Subtopologies"][1]["RepartitionSourceTopics"] += [{"Name": "app-fixed", "Partitions": 1}]
    Member(node.broker("admin"), "app", "m", Topology=sent).beat()
    for user, topic in HIDDEN.items():
        node.allow(user, ("READ", "GROUP", "app"), ("DESCRIBE", "TOPIC", "*"))
        assert describe(node.broker(user), "app")["ErrorCode"] == 0
        node.deny(user, ("DESCRIBE", "TOPIC", topic))
        joined = Member(node.broker(user), "app", user, Topology=sent).send()
        assert joined["ErrorCode"] == Error.TOPIC_AUTHORIZATION_FAILED, (user, joined)
        group = describe(node.broker(user), "app")
        assert (group["ErrorCode"], group["Topology"],
                group["Members"]) == (Error.TOPIC_AUTHORIZATION_FAILED, None, [])
    assert len(describe(node.broker("admin"), "app")["Members"]) == 1
    node.allow("watcher", ("DESCRIBE", "GROUP", "app"), ("DESCRIBE", "TOPIC", "*"))
    assert Member(node.broker("watcher"), "app",
                  "w").send()["ErrorCode"] == Error.GROUP_AUTHORIZATION_FAILED


def check_creation(node: Guarded) -> None:
    members = {}
    for user in "alice", "bob":
        node.create_topic(f"{user}-in")
        node.allow(user, ("READ", "GROUP", user), ("DESCRIBE", "TOPIC", "*"),
                   ("CREATE", "TOPIC", f"{user}-words-repartition"))
        members[user] = Member(node.broker(user), user, "m")
        assert f"{user}-counts-changelog: the client lacks the permission CREATE" in \
            detail_of_missing_topics(members[user])
    node.create_topic("broken-in")  # behind any request that the broker has sent for the two
    assert not [name for name in node.topics() if name.endswith(("-repartition", "-changelog"))]
    node.allow("alice", ("CREATE", "TOPIC", "alice-counts-changelog"))
    node.allow("bob", ("CREATE", "CLUSTER", "kafka-cluster"))
    for member in members.values():
        assert len(member.beat_until_ready()["ActiveTasks"]) == 2
    configs = node.broker("admin").call("DescribeConfigs", 4, Resources=[
        {"ResourceType": 2, "ResourceName": "alice-counts-changelog",
         "ConfigurationKeys": ["cleanup.policy"]}])["Results"][0]["Configs"]
    assert [config["Value"] for config in configs] == ["compact"]
    broken = Member(node.broker("admin"), "broken", "m",
                    Topology=topology("broken", ReplicationFactor=3))
    wait_for(lambda: "Cannot create broken-counts-changelog: " in detail_of_missing_topics(broken),
             60, "the controller's refusal in the status")


def check_metrics(node: Guarded) -> None:
    counts = scrape(node).by("kafka_server_group_coordinator_metrics_streams_group_count", "state")
    assert counts == {"Empty": 0, "NotReady": 2, "Assigning": 0, "Reconciling": 0,
                      "Stable": 2, "Dead": 0}, counts


def check_group_settings(node: Guarded) -> None:
    admin = node.broker("admin")
    member = Member(admin, "alice", "m")
    assert member.beat()["HeartbeatIntervalMs"] == 5000
    changed = admin.call("IncrementalAlterConfigs", 1, Resources=[
        {"ResourceType": 32, "ResourceName": "alice",
         "Configs": [{"Name": "streams.heartbeat.interval.ms", "Value": "7000"}]}])
    assert changed["Responses"][0]["ErrorCode"] == 0, changed
    wait_for(lambda: member.beat()["HeartbeatIntervalMs"] == 7000, 60, "the group's own interval")
    assert Member(admin, "bob", "m").beat()["HeartbeatIntervalMs"] == 5000


def check_switches(node: Guarded) -> None:
    def is_served() -> bool:
        codes = {Member(node.broker("admin"), "alice", "m").send()["ErrorCode"],
                 describe(node.broker("admin"), "alice")["ErrorCode"]}
        assert codes in ({0}, {Error.UNSUPPORTED_VERSION}), codes
        return codes == {0}
    for level, downgrade in (0, 2), (1, 1):
        updated = node.broker("admin").call("UpdateFeatures", 2, FeatureUpdates=[
            {"Feature": "streams.version", "MaxVersionLevel": level, "UpgradeType": downgrade}])
        assert updated["ErrorCode"] == 0, updated
        node.create_topic(f"after-level-{level}")  # the broker has applied the level before this
        assert is_served() == (level == 1)
    node.restart({"group.coordinator.rebalance.protocols": "classic,consumer"})
    assert not is_served()


@case
def permissions_internal_topics_metrics_and_settings() -> None:
    settings = {**SETTINGS, "craft.http.listener": "127.0.0.1:0"}
    with Guarded("guarded", [*HIDDEN, "watcher", "alice", "bob"], settings) as node:
        wait_for(lambda: node.broker("admin").call("FindCoordinator", 3, Key="app")["ErrorCode"]
                 == 0 and describe(node.broker("admin"), "app")["ErrorCode"] ==
                 Error.GROUP_ID_NOT_FOUND, 60, "the coordinator")
        check_describe_permissions(node)
        check_creation(node)
        check_metrics(node)
        check_group_settings(node)
        check_switches(node)


if __name__ == "__main__":
    main(own_clusters=True)
