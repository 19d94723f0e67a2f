#!/usr/bin/python3
"""ACLs for Group:NAME, whose members come from a file that is reloaded."""
from __future__ import annotations

import base64
import contextlib
import json
from pathlib import Path

from batches import batch
from console_client import Browser, craft, with_pages
from guarded import Guarded
from lib import DIR, Error, case, http_get, main, metric, wait_for
from wire import Connection

SETTING = "craft.authorizer.groups.file"
FILE = Path(DIR, "groups.json")
STAFF, BANNED = "Group:CN=All Staff,O=Süd", "Group:banned"
DENIED = Error.TOPIC_AUTHORIZATION_FAILED
ROLES = 2  # of the node, each with its own authorizer


def groups(*banned: str) -> str:
    return json.dumps({STAFF.removeprefix("Group:"): ["User:alice", "User:bob"],
                       "banned": [f"User:{user}" for user in banned]}, indent=1, ensure_ascii=False)


def with_groups(name: str, *banned: str) -> Guarded:
    FILE.write_text(groups(*banned), encoding="utf-8")
    return with_pages(name, "http", **{SETTING: FILE})


def replace_file(node: Guarded, data: bytes, logged: str = "groups loaded") -> None:
    before = node.log().count(logged)
    FILE.with_suffix(".new").write_bytes(data)
    FILE.with_suffix(".new").rename(FILE)
    wait_for(lambda: node.log().count(logged) == before + ROLES, 30, logged)


def add_topic(node: Guarded) -> None:
    node.create_topic("t")
    node.allow(STAFF, ("ALL", "TOPIC", "*"), ("READ", "GROUP", "g"))
    node.deny(BANNED, ("ALL", "TOPIC", "*"))


def produce(connection: Connection) -> int:
    response = connection.call("Produce", 7, Acks=1, TimeoutMs=30000, TopicData=[
        {"Name": "t", "PartitionData": [{"Index": 0, "Records": bytes(batch([-1]))}]}])
    return int(response["Responses"][0]["PartitionResponses"][0]["ErrorCode"])


def check(node: Guarded, user: str, status: int) -> str:
    return craft(node, "acl", "check", f"User:{user}", "write", "topic", "t", status=status)


@case
def a_groups_deny_wins_on_every_path() -> None:
    with with_groups("paths", "bob", "admin") as node:
        add_topic(node)
        node.allow("bob", ("ALL", "TOPIC", "*"))
        for user, expected in ("alice", 0), ("bob", DENIED), ("admin", 0):
            assert produce(node.broker(user)) == expected
            for number, path in enumerate(node.paths(user)):
                [topic] = path.call("CreateTopics", 7, timeoutMs=60000, Topics=[
                    {"Name": f"{user}-{number}", "NumPartitions": 1,
                     "ReplicationFactor": 1}])["Topics"]
                assert topic["ErrorCode"] == expected, (user, topic)
            error = node.broker(user).call("InitProducerId", 1, TransactionalId=None)["ErrorCode"]
            assert (error == Error.CLUSTER_AUTHORIZATION_FAILED) == bool(expected), (user, error)
            token = node.broker(user).call("CreateDelegationToken", 2, MaxLifetimeMs=-1)
            password = base64.b64encode(token["Hmac"]).decode()
            with wait_for(lambda: node.scram(token["TokenId"], password, True), 30, "it") as holder:
                assert produce(holder) == expected
            browser = Browser(node)
            browser.log_in(user)
            assert browser.is_in() and ('"t"' in browser.text) == (expected == 0), browser.text
        assert f"allow {STAFF}" in check(node, "alice", 0)
        assert f"deny {BANNED}" in check(node, "bob", 1)
        assert "none allows it" in check(node, "Alice", 1)
        assert node.broker("bob").call("DescribeAcls", 3, PrincipalFilter="GroupsOf:User:bob")[
            "ErrorCode"] == Error.CLUSTER_AUTHORIZATION_FAILED

        node.restart({SETTING: None})
        assert produce(node.broker("alice")) == DENIED != produce(node.broker("bob"))
        assert "none allows it" in check(node, "alice", 1)


@case
def a_controller_without_groups_does_not_miss_a_deny() -> None:
    FILE.write_text(groups("bob", "admin"), encoding="utf-8")
    with Guarded("without", ["alice", "bob"]) as controller:
        add_topic(controller)
        controller.allow("*", ("CREATE", "TOPIC", "*"))
        node = Guarded("with", ["alice", "bob"], {
            SETTING: FILE, "process.roles": "broker", "node.id": 2,
            "controller.quorum.voters": controller.settings["controller.quorum.voters"]})
        node.settings["listeners"] = node.settings["listeners"].partition(",CONTROLLER")[0]
        with node:
            for user in "bob", "alice", "admin":
                with contextlib.suppress(ConnectionError):
                    node.broker(user).call("CreateTopics", 7, timeoutMs=60000, Topics=[
                        {"Name": user, "NumPartitions": 1, "ReplicationFactor": 1}])
            wait_for(lambda: "admin" in node.topics(), 30, "the last topic")
            assert set(node.topics()) == {"t", "alice", "admin"}, list(node.topics())
            node.wait_for_line("cannot apply a group's DENY")


@case
def a_reload_reaches_open_connections_fetches_and_subscriptions() -> None:
    with with_groups("reload") as node:
        add_topic(node)
        craft(node, "topic", "create", "idle", "--partitions", "20")
        alice = node.broker("alice")
        alice.call("FindCoordinator", 1, Key="g")
        member = {"MemberEpoch": 0, "TopicPartitions": []}

        def is_assigned() -> bool:
            response = alice.call("ConsumerGroupHeartbeat", 1, GroupId="g", MemberId="m",
                                  RebalanceTimeoutMs=60000, SubscribedTopicRegex="t", **member)
            if response["ErrorCode"] == 0:
                member.update(response["Assignment"] or {}, MemberEpoch=response["MemberEpoch"])
            return bool(member["TopicPartitions"])

        def fetch_errors() -> set[int]:
            [topic] = alice.call("Fetch", 11, ReplicaId=-1, SessionEpoch=-1, Topics=[
                {"Topic": "idle",
                 "Partitions": [{"Partition": n} for n in range(20)]}])["Responses"]
            return {partition["ErrorCode"] for partition in topic["Partitions"]}
        wait_for(lambda: is_assigned() and fetch_errors() == {0}, 30, "the consumers")
        assert produce(alice) == 0 and fetch_errors() == {0}
        replace_file(node, groups("alice").replace("\n", "\r\n").encode("utf-8-sig"))
        assert produce(alice) == DENIED and fetch_errors() == {DENIED}
        wait_for(lambda: not is_assigned(), 30, "the revocation")
        replace_file(node, groups().encode())
        assert produce(alice) == 0 and fetch_errors() == {0}
        wait_for(is_assigned, 30, "the assignment")


def assert_refused(node: Guarded, cause: str) -> None:
    """The doctor, the alert's metric and both forms of may-stop know of the refused file."""
    assert f"it has refused its groups file: {cause}" in craft(node, "doctor", status=1)
    craft(node, "may-stop", "1", "--accept-outage", status=1)
    status, text = http_get(node, "/health/may-stop?outage=accept")
    assert status == 503 and "groups file" in text, text


@case
def a_deny_outlasts_a_file_without_its_group_and_a_restart() -> None:
    cause = f"it leaves out {BANNED}"

    def is_denied_everywhere(user: str) -> bool:
        return produce(node.broker(user)) == DENIED and all(
            DENIED == path.call("CreatePartitions", 3, ValidateOnly=True, Topics=[
                {"Name": "t", "Count": 2, "Assignments": None}])["Results"][0]["ErrorCode"]
            for path in node.paths(user))

    with with_groups("left-out", "bob") as node:
        add_topic(node)
        node.allow("bob", ("ALL", "TOPIC", "*"))
        replace_file(node, b"{}", cause)
        assert is_denied_everywhere("bob") and produce(node.broker("alice")) == 0
        assert_refused(node, cause)
        wait_for(lambda: metric(node, "craft_health_finding", check="authorizer", severity="error",
                                problem=""), 60, "what CraftHealthError selects")

        for _ in range(2):  # the first run must not forget the group either
            node.restart({})
            wait_for(lambda: node.log().count(cause) == ROLES, 30, "the refusal")
            assert is_denied_everywhere("bob") and f"deny {BANNED}" in check(node, "bob", 1)
            assert is_denied_everywhere("alice") and "none allows it" in check(node, "alice", 1)
        assert_refused(node, cause)

        replace_file(node, b'{"banned": []}')  # no DENY names the other group
        assert produce(node.broker("bob")) == 0 and is_denied_everywhere("alice")
        replace_file(node, b"{}", cause)
        loads = node.log().count("groups loaded")
        craft(node, "acl", "remove", "deny", BANNED, "all", "topic", "*")
        wait_for(lambda: node.log().count("groups loaded") == loads + ROLES, 30, "the same file")
        assert "groups file" not in craft(node, "doctor")
        craft(node, "may-stop", "1", "--accept-outage")


@case
def a_deny_of_an_unknown_group_is_reported_and_blocks_nothing() -> None:
    with with_groups("unknown") as node:
        add_topic(node)
        node.allow("Group:absent", ("READ", "TOPIC", "t"))
        assert "groups file" not in craft(node, "doctor")
        node.deny("Group:typo", ("READ", "TOPIC", "t"))
        replace_file(node, groups("bob").encode())
        node.restart({})
        assert (produce(node.broker("alice")), produce(node.broker("bob"))) == (0, DENIED)
        assert "a DENY names Group:typo" in craft(node, "doctor", status=1)
        craft(node, "may-stop", "1", "--accept-outage")


@case
def a_bad_file_keeps_the_last_good_one_and_stops_a_start() -> None:
    with with_groups("bad", "bob") as node:
        add_topic(node)
        replace_file(node, groups().encode()[:-5], "invalid JSON in line")
        assert_refused(node, "invalid JSON")
        FILE.unlink()
        node.wait_for_line("No such file")
        assert (produce(node.broker("alice")), produce(node.broker("bob"))) == (0, DENIED)
        replace_file(node, groups().encode())
        assert produce(node.broker("bob")) == 0
        node.stop()
        for text, cause in (
                ("", "invalid JSON"), ("[]", "not a JSON object"), ('{"a":[],"a":[]}', "duplicate"),
                ('{"a":"User:b"}', "not a list"), ('{"Group:a":[]}', "without Group:"),
                ('{"*":[]}', "wildcards"), (" " * (17 << 20), "16 MiB"),
                *((json.dumps({"a": ["User:a", member]}), "member 2")
                  for member in ("b", "User:b ", "User:*", "Group:b", 7))):
            FILE.write_text(text)
            assert cause in node.refuses(), cause
        FILE.unlink()
        assert "No such file" in node.refuses()
        node.settings["authorizer.class.name"] = None
        assert "needs authorizer.class.name" in node.refuses()


@case
def craft_produce_refuses_no_old_record_without_the_right_to_read_the_retention() -> None:
    with Guarded("old", ["alice"]) as node:
        add_topic(node)
        node.allow("alice", ("WRITE", "TOPIC", "t"))
        words = ["produce", "t", "--timestamp", "8d", __file__]
        craft(node, *words, user="alice")
        node.allow("alice", ("DESCRIBE_CONFIGS", "TOPIC", "t"))
        craft(node, *words, user="alice", status=1)


main(own_clusters=True)
