#!/usr/bin/python3
"""Large responses about the metadata are built on threads, and clients see no difference."""
from __future__ import annotations

import json
import re
import select
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from guarded import Body, Session
from large_site import LOCAL, MOCKS, LargeSite, named, next_response, resources
from lib import DIR, Error, case, main, metric, wait_for
from wire import APIS, encode_struct

GROUPS = Path(DIR, "groups.json")
MANY = [f"many-{n}" for n in range(200)]
WIDE, WIDE_PARTITIONS = "wide", 4000
VISIBLE = ["own", "shared", "no-writes"]
NAMES = [*VISIBLE, "denied", "banned", LOCAL, "missing", "not legal"]
ALL_CONFIGS = {"Resources": resources(MANY)}
OPERATIONS: Body = {"IncludeTopicAuthorizedOperations": True,
                    "IncludeClusterAuthorizedOperations": True}


def set_staff(*users: str) -> None:
    GROUPS.with_suffix(".new").write_text(json.dumps({"staff": [f"User:{u}" for u in users]}))
    GROUPS.with_suffix(".new").rename(GROUPS)


def new_site(name: str, network_threads: int = 2) -> LargeSite:
    set_staff("alice")
    return LargeSite(name, ["alice"], {
        "craft.authorizer.groups.file": GROUPS, "craft.http.listener": "127.0.0.1:0",
        "num.network.threads": network_threads, "max.request.partition.size.limit": 10000})


def has_query_thread(site: LargeSite) -> bool:
    return any(name == "craft-query" for name, _ in site.threads())


@contextmanager
def on_threads(site: LargeSite, api: str) -> Iterator[None]:
    """No request of the API has left the main loop before the block, and some do in it."""
    def waited() -> bool:
        return metric(site, "craft_request_seconds_sum", request=api) > \
            metric(site, "craft_request_work_seconds_sum", request=api)
    assert not waited(), api
    yield
    assert waited(), api


def bytes_of(session: Session, api: str, version: int, fields: Body) -> bytes:
    session.correlation_id = 0  # it chooses the broker that is named as the controller
    session.send(api, version, **fields)
    return next_response(session)[version >= APIS[api].response.flexible:]


def compare_topics(site: LargeSite) -> None:
    """A topic that the client may not see makes the same requests large."""
    wanted = named([*NAMES, WIDE])
    ids = [{"Name": None, "TopicId": topic["TopicId"]} for topic in site.topics().values()]
    requests: list[tuple[str, int, Body]] = [
        *(("Metadata", version, {"Topics": topics, **operations}) for version in range(14)
          for topics in (wanted, named([WIDE]), None if version else named([]))
          for operations in (dict.fromkeys(OPERATIONS, False), OPERATIONS)),
        ("Metadata", 12, {"Topics": [*ids, {"Name": None, "TopicId": b"?" * 16}, *named([WIDE])]}),
        *(("DescribeTopicPartitions", 0,
           {"Topics": topics, "Cursor": cursor, "ResponsePartitionLimit": WIDE_PARTITIONS})
          for topics in (wanted, [])
          for cursor in (None, {"TopicName": "own", "PartitionIndex": 1}))]
    alice = site.broker("alice")
    on_loop = [bytes_of(alice, *request) for request in requests]
    assert not has_query_thread(site)
    site.add_topics([WIDE], WIDE_PARTITIONS)
    with on_threads(site, "Metadata"), on_threads(site, "DescribeTopicPartitions"):
        for request, expected in zip(requests, on_loop):
            assert bytes_of(alice, *request) == expected, request
    topics = alice.call("Metadata", 12, Topics=None, **OPERATIONS)["Topics"]
    assert {topic["Name"]: topic["TopicAuthorizedOperations"] for topic in topics} == {
        "own": 0b1_0000_1000, "shared": 0b1101_1111_1000, "no-writes": 0b1101_1110_1000}
    assert topics[0]["Partitions"][0]["OfflineReplicas"] == [MOCKS[0]]


def compare_configs(site: LargeSite) -> None:
    """One large request gets what small requests for its parts get. Denied resources come last."""
    api, alice = "DescribeConfigs", site.broker("alice")
    of_broker = [{"ResourceType": kind, "ResourceName": "1",
                  "ConfigurationKeys": ["node.id", "root"]} for kind in (4, 8)]
    parts = [of_broker + resources(NAMES), resources(MANY[:20]), resources(MANY[20:40])]
    options = {"IncludeSynonyms": True, "IncludeDocumentation": True}
    on_loop = [[result for part in parts
                for result in alice.call(api, version, Resources=part, **options)["Results"]]
               for version in range(5)]
    assert {result["ResourceName"] for result in on_loop[0] if result["Configs"]} == {
        "1", "shared", "no-writes"}
    with on_threads(site, api):
        for version, results in enumerate(on_loop):
            assert bytes_of(alice, api, version, {"Resources": sum(parts, []), **options}) == \
                encode_struct(APIS[api].response, version, {"Results": results}), version


@case
def a_thread_gives_the_same_bytes_as_the_main_loop() -> None:
    with new_site("bytes") as site:
        site.add_topics([*VISIBLE, "denied", "banned"], 3)
        site.allow("alice", *(("READ", "TOPIC", name) for name in ("own", "banned", "missing")),
                   ("DESCRIBE", "TOPIC", "not legal"), ("DESCRIBE", "CLUSTER", "kafka-cluster"))
        site.allow("Group:staff", ("DESCRIBE_CONFIGS", "CLUSTER", "kafka-cluster"),
                   *(("ALL", "TOPIC", name) for name in ("shared", "no-writes", "denied")))
        site.deny("alice", ("ALL", "TOPIC", "denied"), ("WRITE", "TOPIC", "no-writes"))
        site.deny("Group:staff", ("ALL", "TOPIC", "banned"))
        site.set_fenced(MOCKS[0], True)
        compare_topics(site)
        compare_configs(site)


@case
def a_large_request_is_audited_creates_topics_and_counts_for_the_quota() -> None:
    with new_site("effects") as site:
        site.add_topics([WIDE], WIDE_PARTITIONS)
        site.add_topics(MANY, 1)
        site.allow("alice", ("ALL", "TOPIC", "new"), ("DESCRIBE", "TOPIC", "refused"),
                   ("DESCRIBE_CONFIGS", "TOPIC", "*"))
        alice = site.broker("alice")
        with on_threads(site, "Metadata"):
            alice.call("Metadata", 12, Topics=None)
            alice.call("Metadata", 12, Topics=named([WIDE, "refused", "new"]))
        wait_for(lambda: site.has_topic("new"), 30, "the new topic")
        assert not site.has_topic("refused")
        denials = re.findall(r"denied principal=User:alice host=127.0.0.1 request=Metadata "
                             r"operation=(\w+) resource=TOPIC:(\S+)", site.log())
        assert denials == [("DESCRIBE", WIDE), ("CREATE", "refused")], denials

        admin = site.broker("admin")
        admin.call("AlterClientQuotas", 1, Entries=[{
            "Entity": [{"EntityType": "user", "EntityName": "alice"}],
            "Ops": [{"Key": "request_percentage", "Value": 0.0001}]}])
        wait_for(lambda: admin.call("DescribeClientQuotas", 1)["Entries"], 30, "the quota")
        for api, version, fields in (("DescribeConfigs", 4, {"Resources": resources(MANY[:40])}),
                                     ("Metadata", 12, {"Topics": None}),
                                     ("DescribeTopicPartitions", 0, {"Cursor": None})):
            with Session(site.port, "alice") as session:
                assert session.call(api, version, **fields)["ThrottleTimeMs"] > 0, api
        assert admin.call("DescribeTopicPartitions", 0, Cursor=None,
                          ResponsePartitionLimit=1)["ThrottleTimeMs"] == 0


@contextmanager
def backlog(site: LargeSite, count: int) -> Iterator[list[Session]]:
    """So many connections have each sent two large requests."""
    with ExitStack() as undo:
        sessions = [undo.enter_context(Session(site.port, "alice")) for _ in range(count)]
        site.pause()
        for session in sessions:
            session.send_together("DescribeConfigs", 4, [ALL_CONFIGS] * 2)
        site.resume()
        assert select.select([session.socket for session in sessions], [], [], 60)[0]
        yield sessions


def check_order(site: LargeSite) -> None:
    """The metadata changes while a large request waits, with a small one behind it."""
    name = "later"
    settings = [{**resource, "ConfigurationKeys": ["retention.ms"]}
                for resource in resources([LOCAL, *MANY])]
    with Session(site.port, "alice") as configs, Session(site.port, "alice") as topics, \
            backlog(site, 20):
        ids = configs.send_together("DescribeConfigs", 4, [{"Resources": settings},
                                                           {"Resources": settings[:1]}])
        topics.send_together("Metadata", 12, [
            {"Topics": named(names), "AllowAutoTopicCreation": False, **OPERATIONS}
            for names in ([name, *MANY], [name])])
        site.broker("admin").call("AlterConfigs", 2, Resources=[
            {"ResourceType": 2, "ResourceName": LOCAL,
             "Configs": [{"Name": "retention.ms", "Value": str(1 << 40)}]}])
        site.add_topics([name], 1)
        site.deny("alice", ("ALL", "TOPIC", MANY[0]))
        first, second = (configs.answer("DescribeConfigs", 4, n)["Results"][0]["Configs"][0]
                         for n in ids)
        assert int(first["Value"]) <= int(second["Value"]), (first, second)
        first, second = (topics.answer("Metadata", 12, n)["Topics"][0] for n in ids)
        assert len(first["Partitions"]) <= len(second["Partitions"]), (first, second)


def check_small_request_overtakes(site: LargeSite) -> None:
    """epoll lists sockets in the order in which they became readable."""
    with ExitStack() as undo, select.epoll() as readable:
        *large, small = (undo.enter_context(Session(site.port, "alice")) for _ in range(100))
        site.pause()
        for session in *large, small:
            readable.register(session.socket, select.EPOLLIN)
            session.send("DescribeConfigs", 4,
                         Resources=resources([LOCAL] if session is small else MANY))
        site.resume()
        small.receive(1)
        place = [fd for fd, _ in readable.poll(0)].index(small.socket.fileno())
        assert place < len(large) // 2, place


@case
def changes_closed_connections_and_a_stop_amid_large_requests() -> None:
    for network_threads in 1, 2:
        with new_site(f"races-{network_threads}", network_threads) as site:
            site.add_topics(MANY, 1)
            site.allow("Group:staff", ("ALL", "TOPIC", "*"))
            check_order(site)
            check_small_request_overtakes(site)
            with backlog(site, 30):
                site.broker("admin").call("DeleteTopics", 4, TopicNames=MANY[-10:], TimeoutMs=60000)
            with backlog(site, 30):
                site.terminate()
                site.exits(0)


@case
def a_reload_of_the_groups_reaches_large_requests() -> None:
    def is_denied() -> bool:
        results = alice.call("DescribeConfigs", 4, **ALL_CONFIGS)["Results"]
        return {result["ErrorCode"] for result in results} == {Error.TOPIC_AUTHORIZATION_FAILED}

    with new_site("groups") as site:
        site.allow("Group:staff", ("ALL", "TOPIC", "*"))
        alice = site.broker("alice")
        assert not is_denied()
        set_staff()
        wait_for(is_denied, 30, "the denial")


main(own_clusters=True)
