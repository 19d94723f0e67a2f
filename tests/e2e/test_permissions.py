#!/usr/bin/python3
"""Every request that a node serves, in every version, from a user without rights: at the broker,
at the controller, and inside an Envelope. It is refused, reveals nothing, looks the same whether
its target exists or not, and changes nothing. A served version without a row in probes.py fails.

The other cases show what a user with some rights must not get."""
import os
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from typing import Any

import tiers
from guarded import Body, Forwarded, Guarded, Session
from lib import Cluster, Error, case, main, wait_for
from probes import (DENIALS, GROUP, METADATA_LOG, NAMED, PROBES, SOME_ID, STILL, TOPIC, Names,
                    Probe, Scene, add_partitions, documented, errors, fetch, leaves, list_offsets,
                    metadata, offset_fetch, produce, quorum, served)
from wire import APIS, Connection, request

INTERNAL_TOPICS = "__consumer_offsets", "__transaction_state", "__share_group_state"
# With these a broker serves client telemetry, too.
SETTINGS = {**STILL, "craft.http.listener": "127.0.0.1:0",
            "craft.client.telemetry.interval.ms": 60000}


def requests(node: Guarded) -> Iterator[tuple[str, Probe, int]]:
    """Path, probe and version of all that is served."""
    at_broker, at_controller = served(node.broker("admin")), served(node.controller("admin"))
    assert {*at_broker, *at_controller} == documented(), documented() ^ {*at_broker, *at_controller}
    for path, apis in (("broker", at_broker), ("controller", at_controller),
                       ("forwarded", at_controller)):
        for api, versions in apis.items():
            missing = [v for v in versions
                       if not any(p.api == api and v in p.versions for p in PROBES)]
            assert not missing, f"probes.py has no row for {api}, versions {missing}"
        for probe in PROBES:
            for version in apis.get(probe.api, ()):
                if version in probe.versions:
                    yield path, probe, version


def state(node: Guarded) -> Any:
    """The ends of all logs, and what is kept in memory alone."""
    admin = node.broker("admin")
    # Answered after whatever the broker has forwarded before.
    admin.call("ListPartitionReassignments", 0)
    log = admin.call("DescribeQuorum", 1, Topics=quorum()["Topics"])["Topics"][0]["Partitions"][0]
    assert log["ErrorCode"] == 0, (METADATA_LOG, log)
    ends = [admin.call("ListOffsets", 7, ReplicaId=-2, Topics=[
        {"Name": name, "Partitions": [{"PartitionIndex": 0, "Timestamp": time}]}
        for name in node.topics()]) for time in (-2, -1)]
    return (log["LeaderEpoch"], log["CurrentVoters"][0]["LogEndOffset"], ends,
            admin.call("ListGroups", 5), admin.call("DescribeGroups", 5, Groups=[Names.classic]),
            admin.call("DescribeConfigs", 4, Resources=[
                {"ResourceType": 8, "ResourceName": "1", "ConfigurationKeys": None}]))


def nameless(response: Body, names: Names) -> list[tuple[str, Any]]:
    """Without what the request said, and what is drawn anew for each response."""
    def blank(value: Any) -> Any:
        for field in NAMED:
            value = value.replace(getattr(names, field), field) if isinstance(value, str) else value
        return value
    return [(name, blank(value)) for name, value in leaves(response)
            if name not in ("SessionId", "ClientInstanceId", "SubscriptionId")]


def check_refusal(scene: Scene, path: str, probe: Probe, version: int) -> None:
    client = getattr(scene.node, path)("nobody")
    existing, absent = scene.names, scene.names.absent()
    responses = []
    for names in existing, absent:
        body = probe.body(names)
        responses.append(client.call(probe.api, version, **body))
        assert not scene.revealed(probe, version, body, responses[-1]), f"reveals {responses[-1]}"
    if responses[0] == responses[1] == {"EnvelopeErrorCode": Error.INVALID_REQUEST}:
        return  # brokers do not forward it
    refusal = probe.refusal if path == "broker" else probe.at_controller or probe.refusal
    assert errors(responses[0]) == {refusal} - {0}, f"expected {refusal}: {responses[0]}"
    sent = request(probe.api, version, **probe.body(existing))
    if any(key in sent for key in (existing.topic_id, existing.doomed_topic_id, existing.hmac)):
        # As in Kafka, a client that holds a random id may learn whether it is still in use.
        assert errors(responses[1]) in ({refusal}, {Error.UNKNOWN_TOPIC_ID},
                                        {Error.DELEGATION_TOKEN_NOT_FOUND}), responses
    else:
        assert nameless(responses[0], existing) == nameless(responses[1], absent), responses


@case
def a_user_without_rights_is_refused_learns_nothing_and_changes_nothing() -> None:
    with Guarded("nobody", ["nobody"], SETTINGS) as node:
        scene = Scene(node)
        failures = []
        all_requests = list(requests(node))
        before = state(node)
        for i, (path, probe, version) in enumerate(all_requests):
            try:
                check_refusal(scene, path, probe, version)
            except (AssertionError, ConnectionError) as error:
                failures.append(f"{probe} v{version} at {path}: {error}")
                node.disconnect()
            if i + 1 == len(all_requests) or all_requests[i + 1][1].api != probe.api:
                after = state(node)
                if after != before:
                    failures.append(f"{probe.api} at {path} changed {before} to {after}")
                before = after
        assert not failures, "\n".join(failures)
        print(f"{len(all_requests)} requests")
        check_probes(scene, all_requests)


def check_probes(scene: Scene, all_requests: list[tuple[str, Probe, int]]) -> None:
    """The same requests pass for the super user, and show it what the other user must not see."""
    newest = {probe: (path, version) for path, probe, version in all_requests if path == "broker"}
    newest |= {probe: (path, version) for path, probe, version in all_requests
               if path == "controller" and probe not in newest}
    for probe, (path, version) in newest.items():
        body = probe.body(scene.names)
        response = getattr(scene.node, path)("admin").call(probe.api, version, **body)
        assert not errors(response) & DENIALS, f"{probe}: {response}"
        assert not probe.reveals or scene.revealed(probe, version, body, response), \
            f"{probe} shows nothing: {response}"
        if probe.removes:
            scene.restore()


def with_unknown_partitions(values: Body, structure: Any) -> Body:
    """Adds two partitions that do not exist to each list of partitions."""
    out = dict(values)
    for field in structure.fields:
        if not field.array or not (items := values.get(field.name)):
            continue
        if not field.name.startswith("Partition"):
            if field.kind == "struct":
                out[field.name] = [with_unknown_partitions(one, field) for one in items]
        elif field.kind == "struct":
            key = next(one.name for one in field.fields if one.kind == "int32")
            out[field.name] = [*items, {**items[0], key: 7}, {**items[0], key: 8}]
        else:
            out[field.name] = [*items, 7, 8]
    return out


def topic_lists(value: Any) -> Iterator[list[tuple[Any, ...]]]:
    """The names and ids in each list whose entries have partitions."""
    if isinstance(value, list) and value and isinstance(value[0], dict) and any(
            name.startswith(("Partition", "ResultsByPartition")) and isinstance(one, list)
            for name, one in value[0].items()):
        yield [tuple(one.get(key) for key in ("Name", "Topic", "TopicName", "TopicId"))
               for one in value]
    elif isinstance(value, (list, dict)):
        for one in value.values() if isinstance(value, dict) else value:
            yield from topic_lists(one)


@case
def a_response_names_each_topic_once() -> None:
    """franz-go discards a response that repeats a topic, and Sarama keeps only the last entry."""
    with Guarded("once", ["nobody"], SETTINGS) as node:
        scene = Scene(node)
        absent = replace(scene.names, topic="absent", topic_id=SOME_ID)
        seen, repeating = set(), set()
        for path, probe, version in requests(node):
            for user, names in ("admin", scene.names), ("admin", absent), ("nobody", scene.names):
                body = with_unknown_partitions(plain := probe.body(names), APIS[probe.api].request)
                if path != "broker" or body == plain:
                    continue
                for topics in topic_lists(node.broker(user).call(probe.api, version, **body)):
                    seen.add(probe.api)
                    if len(topics) != len(set(topics)):
                        repeating.add((probe.api, version))
        assert not repeating, sorted(repeating)
        assert {"OffsetCommit", "TxnOffsetCommit", "OffsetDelete", "Produce"} <= seen, seen
        group = node.broker("admin").call("OffsetCommit", 8, GroupId="g", Topics=[
            {"Name": name, "Partitions": [{"PartitionIndex": i} for i in (7, 0, 8)]}
            for name in ("absent", Names.topic)])
        unknown = Error.UNKNOWN_TOPIC_OR_PARTITION
        assert {topic["Name"]: {p["PartitionIndex"]: p["ErrorCode"] for p in topic["Partitions"]}
                for topic in group["Topics"]} == {
            "absent": {0: unknown, 7: unknown, 8: unknown},
            Names.topic: {0: 0, 7: unknown, 8: unknown}}, group


@case
def deleting_a_topic_by_name_needs_describe_too() -> None:
    with Guarded("delete", ["alice", "bob"]) as node:
        topic_id = node.create_topic("t")
        node.create_topic("u")
        node.allow("alice", ("DELETE", "TOPIC", "*"))
        node.deny("alice", ("DESCRIBE", "TOPIC", "*"))
        node.allow("bob", ("DELETE", "CLUSTER", "kafka-cluster"))
        for client in node.paths("alice"):
            for version in range(7):
                for name in "t", "absent":
                    response = client.call("DeleteTopics", version, TimeoutMs=30000,
                                           TopicNames=[name], Topics=[{"Name": name}])
                    assert errors(response) == {TOPIC}, (version, name, response)
        assert {"t", "u"} <= set(node.topics())
        for user, topic in ("alice", {"TopicId": topic_id}), ("bob", {"Name": "u"}):
            assert not errors(node.broker(user).call("DeleteTopics", 6, TimeoutMs=30000,
                                                     Topics=[topic]))


@case
def a_user_who_may_describe_gets_what_kafka_tells_it() -> None:
    describe = 1 << 8
    with Guarded("describe", ["topics", "groups", "quorum"], STILL) as node:
        names = Scene(node).names
        node.add_acls([("topics", ("DESCRIBE", "TOPIC", "*")),
                       ("groups", ("DESCRIBE", "GROUP", "*")),
                       ("quorum", ("DESCRIBE", "CLUSTER", "kafka-cluster"))])
        for client in node.paths("topics"):
            for version in 0, 6:
                for name, error in (names.topic, TOPIC), ("absent",
                                                          Error.UNKNOWN_TOPIC_OR_PARTITION):
                    assert errors(client.call("DeleteTopics", version, TopicNames=[name],
                                              Topics=[{"Name": name}])) == {error}
        topic = node.broker("topics").call("Metadata", 12, **metadata([{"Name": "absent"}]))
        assert topic["Topics"][0]["TopicAuthorizedOperations"] == describe
        groups = node.broker("groups")
        for api, version, body in (("OffsetFetch", 10, offset_fetch(names.absent(), True)),
                                   ("Produce", 13, dict(Acks=1, TopicData=[
                                       {"TopicId": bytes(16), "PartitionData": [{}]}])),
                                   ("Metadata", 12, metadata([{"Name": "", "TopicId": SOME_ID}]))):
            assert errors(groups.call(api, version, **body)) == {Error.UNKNOWN_TOPIC_ID}, api
        with Connection("127.0.0.1", node.port) as late:
            late.call("SaslHandshake", 1, Mechanism="PLAIN")
            assert errors(late.call("ApiVersions", 0)) == {Error.ILLEGAL_SASL_STATE}
            assert late.socket.recv(1) == b""
        group = groups.call("ConsumerGroupDescribe", 1, GroupIds=[names.consumers])["Groups"][0]
        assert (group["ErrorCode"], group["GroupState"], group["Members"]) == (TOPIC, "", [])
        for client in node.paths("quorum"):  # Kafka's brokers forward it
            for version in range(3):
                response = client.call("DescribeQuorum", version, Topics=quorum()["Topics"])
                assert not errors(response), response
                assert response["Topics"][0]["Partitions"][0]["LeaderId"] == 1


@case
def describing_the_cluster_neither_names_damaged_topics_nor_releases_holds() -> None:
    store = tiers.new_store()
    tiered = dict(line.split("=", 1) for line in tiers.settings(store))
    with Guarded("archive", ["viewer"], {**STILL, **tiered}) as node:
        names = replace(Scene(node).names, topic="tiered", topic_id=node.create_topic("tiered"))
        node.allow("viewer", ("DESCRIBE", "CLUSTER", "kafka-cluster"))
        admin = node.broker("admin")
        assert not errors(admin.call("Produce", 9, **produce(names)))
        assert not errors(admin.call("IncrementalAlterConfigs", 1, Resources=[dict(
            ResourceType=2, ResourceName=names.topic, Configs=[
                dict(Name="remote.storage.enable", Value="true"),
                dict(Name="retention.ms", Value="-1"),
                dict(Name="local.retention.ms", Value="1")])]))
        node.wait_for_line("local copy deleted")
        for key in tiers.keys(store, ".segment"):
            os.unlink(os.path.join(store, key))
        wait_for(lambda: admin.call("DescribeArchives", 0)["Damage"], 60, "the damage")
        for client in node.paths("viewer"):
            response = client.call("DescribeArchives", 0)
            assert (response["DamagedPartitions"], response["Damage"]) == (1, []), response
            assert errors(client.call("RepairArchive", 0, Action=3)) == {
                Error.CLUSTER_AUTHORIZATION_FAILED}


@case
def describing_the_cluster_neither_names_nor_deletes_set_aside_files() -> None:
    with Guarded("aside", ["viewer"], STILL) as node:
        node.create_topic("secret")
        node.allow("viewer", ("DESCRIBE", "CLUSTER", "kafka-cluster"))
        directory = Path(node.settings["log.dirs"], "secret-0")
        wait_for(directory.exists, 30, "the log")
        file = directory.resolve() / "0.log.truncated"
        file.write_bytes(b"records")
        viewer, admin = node.broker("viewer"), node.broker("admin")
        response = viewer.call("DescribeBrokerStats", 0, ListSetAside=True)
        assert sum(total["Bytes"] for total in response["SetAsideTotals"]) == 7, response
        assert not response["SetAside"], response
        assert errors(viewer.call("AlterSetAside", 0, Paths=[str(file)])) == {
            Error.CLUSTER_AUTHORIZATION_FAILED}
        assert file.exists()
        assert not errors(admin.call("AlterSetAside", 0, Paths=[str(file)])) and not file.exists()


@case
def share_groups_need_rights_on_their_topics() -> None:
    with Guarded("share", ["groups", "reader", "describer"], STILL) as node:
        names = Scene(node).names
        node.add_acls([("groups", ("ALL", "GROUP", "*")),
                       ("describer", ("ALL", "GROUP", "*")),
                       ("describer", ("DESCRIBE", "TOPIC", "*")),
                       ("reader", ("READ", "GROUP", "*")), ("reader", ("READ", "TOPIC", "*"))])
        # By probe: the error of each of the three users.
        expected = {"ShareGroupHeartbeat": (TOPIC, 0, 0), "ShareGroupDescribe": (TOPIC, 0, 0),
                    "DescribeShareGroupOffsets": (TOPIC, 0, 0),
                    "DescribeShareGroupOffsets (all)": (0, 0, 0),
                    "AlterShareGroupOffsets": (TOPIC, TOPIC, 0),
                    "DeleteShareGroupOffsets": (TOPIC, TOPIC, GROUP)}
        for probe in (p for p in PROBES if str(p) in expected):
            version = served(node.broker("admin"))[probe.api][-1]
            for user, error in zip(("groups", "describer", "reader"), expected[str(probe)]):
                response = node.broker(user).call(probe.api, version, **probe.body(names))
                assert errors(response) == {error} - {0}, (str(probe), user, response)
                assert user != "groups" or names.topic_id not in dict(leaves(response)).values()


@case
def a_standby_sends_a_forwarded_describe_quorum_on_to_the_active_controller() -> None:
    cluster = Cluster("standby", 2, 1)
    cluster.start()

    def envelope_error(node: str) -> Any:
        with Connection("127.0.0.1", cluster.port(node)) as connection:
            return Forwarded(connection, "alice").call(
                "DescribeQuorum", 2, Topics=quorum()["Topics"]).get("EnvelopeErrorCode", 0)
    wait_for(lambda: sorted(map(envelope_error, cluster.controllers)) == [0, Error.NOT_CONTROLLER],
             30, "one controller responds, the other says that it is not the active one")


@case
def no_client_writes_to_an_internal_topic() -> None:
    with Guarded("internal", ["alice"], STILL) as node:
        names = Scene(node).names
        node.allow("alice", ("ALL", "TOPIC", "*"), ("ALL", "TRANSACTIONAL_ID", "*"))
        before = state(node)
        for user in "alice", "admin":
            client = node.broker(user)
            for topic in INTERNAL_TOPICS:
                internal = replace(names, topic=topic, topic_id=node.topics()[topic]["TopicId"])
                body = add_partitions(internal)
                body["V3AndBelowTopics"].append({"Name": names.doomed_topic, "Partitions": [0]})
                for version in range(4):
                    response = client.call("AddPartitionsToTxn", version, **body)
                    assert errors(response) == {TOPIC, Error.OPERATION_NOT_ATTEMPTED}, \
                        (user, topic, response)
                for version in 3, 11, 12, 13:  # from 12 on it adds its partition to the transaction
                    for transactional in False, True:
                        response = client.call("Produce", version,
                                               **produce(internal, transactional))
                        assert errors(response) == {Error.INVALID_TOPIC_EXCEPTION}, \
                            (user, topic, response)
                assert errors(client.call("DeleteRecords", 2, Topics=[
                    {"Name": topic, "Partitions": [{"Offset": -1}]}])) == \
                    {Error.INVALID_TOPIC_EXCEPTION}
        assert state(node) == before


def set_quota(node: Guarded, entity: dict[str, str], key: str, value: float) -> None:
    admin = node.broker("admin")
    names = [{"EntityType": kind, "EntityName": name} for kind, name in entity.items()]
    assert not errors(admin.call("AlterClientQuotas", 1, Entries=[
        {"Entity": names, "Ops": [{"Key": key, "Value": value}]}]))
    wait_for(lambda: any(entry["Entity"] == names
                         for entry in admin.call("DescribeClientQuotas", 1)["Entries"]),
             60, "the broker knows the quota")


@case
def topics_that_are_created_automatically_count_for_the_clients_quota() -> None:
    with Guarded("mutations", ["alice", "bob", "carol"]) as node:
        for user in "alice", "bob", "carol":
            node.allow(user, ("ALL", "TOPIC", "*"))
        set_quota(node, {"user": "alice"}, "controller_mutation_rate", 0.0001)
        set_quota(node, {"user": "bob", "client-id": "test"}, "controller_mutation_rate", 0.0001)

        def create(user: str, name: str) -> None:
            node.broker(user).call("Metadata", 12, **metadata([{"Name": name}], True))
        for user in "alice", "bob":
            create(user, f"{user}-1")  # one request may overdraw the quota
            create(user, f"{user}-2")
        create("carol", "carol-1")
        wait_for(lambda: "carol-1" in node.topics(), 60, "the last topic is created")
        assert set(node.topics()) == {"alice-1", "bob-1", "carol-1"}
        response = node.controller("alice").call("CreateTopics", 7, Topics=[
            {"Name": "t", "NumPartitions": 1, "ReplicationFactor": 1}])
        assert errors(response) == {Error.THROTTLING_QUOTA_EXCEEDED}


@case
def only_a_node_is_exempt_from_the_request_quota() -> None:
    epochs = {"ReplicaId": 2, "Topics": [{"Topic": "t", "Partitions": [{"Partition": 0}]}]}
    names = Names(topic="t", topic_id=bytes(16))
    as_follower = [("ListOffsets", 7, list_offsets(names, 2)), ("OffsetForLeaderEpoch", 4, epochs),
                   ("Fetch", 12, fetch(names, ReplicaId=2))]
    senders = {f"{kind}-{i}": request for kind in ("reader", "nobody", "follower")
               for i, request in enumerate(as_follower)}
    with Guarded("exempt", senders) as node:
        node.create_topic("t")
        for user in senders:
            if not user.startswith("nobody"):
                node.allow(user, ("READ", "TOPIC", "t"))
            if user.startswith("follower"):
                node.allow(user, ("CLUSTER_ACTION", "CLUSTER", "kafka-cluster"))
            set_quota(node, {"user": user}, "request_percentage", 1e-9)
        for user, (api, version, body) in senders.items():
            with Session(node.port, user) as client:
                # A request is counted after its response, and may take less than the clock shows.
                throttled = any(client.call(api, version, **body)["ThrottleTimeMs"] > 0
                                for _ in range(100))
            assert throttled != user.startswith("follower"), (user, api)


@case
def a_controller_without_its_acls_denies_nobody() -> None:
    requests = [("Fetch", 12), ("FetchSnapshot", 0), ("Vote", 0), ("BrokerHeartbeat", 0),
                ("DescribeCluster", 1), ("DescribeQuorum", 0), ("AddRaftVoter", 0)]

    def outcome(user: str, api: str, version: int) -> str:
        with Session(node.controller_port, user) as client:
            try:
                return "denied" if errors(client.call(api, version)) & DENIALS else "served"
            except ConnectionError:
                return "closed"

    def outcomes(user: str) -> set[str]:
        return {outcome(user, *request) for request in requests}
    with Guarded("starting", ["broker", "nobody"]) as node:
        node.allow("broker", ("ALL", "CLUSTER", "kafka-cluster"))
        assert (outcomes("broker"), outcomes("nobody")) == ({"served"}, {"denied"})
        node.stop()
        # Without this voter there is no quorum, so the node cannot know that the ACL is committed.
        node.settings["controller.quorum.voters"] += f",2@127.0.0.1:{node.http_port}"
        node.launch()
        wait_for(lambda: outcomes("admin") == {"served"}, 60, "the controller listens")
        assert outcomes("broker") == outcomes("nobody") == {"closed"}
        node.wait_for_line("closing connections until the ACLs are loaded")
        for api, topics in ("DescribeQuorum", []), ("CreateTopics", [{"Name": "t"}]):
            response = node.forwarded("broker").call(api, 2, Topics=topics)
            assert response == {"EnvelopeErrorCode": Error.NOT_CONTROLLER}, response


@case
def a_node_that_is_no_super_user_learns_the_conditions_of_others() -> None:
    with Guarded("conditions", ["peer"]) as node:
        node.allow("peer", ("CLUSTER_ACTION", "CLUSTER", "kafka-cluster"))
        for session in node.broker("peer"), node.controller("peer"):
            response = session.call("DescribeBrokerStats", 0)
            assert not errors(response), response


main(own_clusters=True)
