#!/usr/bin/python3
"""An OffsetFetch that a former coordinator relays shows no more than the ACLs allow, and no less.
Everybody is User:ANONYMOUS: the brokers connect from 127.0.0.1, and the client from 127.0.0.2."""
import socket
from typing import Any

from lib import Cluster, Error, case, main, new_topic, unique, wait_for
from probes import errors
from streams_session import coordinator
from wire import Connection

BROKERS, CLIENT = "127.0.0.1", "127.0.0.2"


def committed(cluster: Cluster, suffix: str = "") -> tuple[str, str, int]:
    """A topic, a group with offset 7 in it, and the port of the broker that is no coordinator."""
    topic, group = new_topic(cluster, "relayed", replicas=1), unique("relayed") + suffix
    cluster.settle()
    with coordinator(cluster.bootstrap, group) as broker:
        assert not errors(broker.call("OffsetCommit", 8, GroupId=group, Topics=[
            {"Name": topic, "Partitions": [{"CommittedOffset": 7}]}]))
        ports = set(map(cluster.port, cluster.brokers)) - {broker.socket.getpeername()[1]}
    return topic, group, ports.pop()


def fetch(port: int, group: str, topic: str | None) -> Any:
    """The errors, or else the offset."""
    with Connection(BROKERS, port) as broker:
        broker.socket.close()
        broker.socket = socket.create_connection((BROKERS, port), 30, (CLIENT, 0))
        broker.call("ApiVersions", 3, ClientSoftwareName="librdkafka", ClientSoftwareVersion="2")
        try:
            found = broker.call("OffsetFetch", 7, GroupId=group,
                                Topics=topic and [{"Name": topic, "PartitionIndexes": [0]}])
        except ConnectionError:
            return "closed"
    return errors(found) or found["Topics"][0]["Partitions"][0]["CommittedOffset"]


def deny(cluster: Cluster, host: str, kind: str, name: str) -> None:
    for words in ("allow", "User:*", "all"), ("deny", "User:*", "describe", "--host", host):
        status, out, err = cluster.craft("acl", "add", *words[:3], kind, name, *words[3:],
                                         "--bootstrap-server", cluster.bootstrap)
        assert status == 0, out + err


@case
def the_client_and_the_broker_need_describe(cluster: Cluster) -> None:
    for host, kind, result in ((CLIENT, "topic", {Error.TOPIC_AUTHORIZATION_FAILED}),
                               (CLIENT, "group", {Error.GROUP_AUTHORIZATION_FAILED}),
                               (BROKERS, "topic", "closed"), (BROKERS, "group", "closed")):
        topic, group, port = committed(cluster)
        assert fetch(port, group, topic) == 7
        deny(cluster, host, kind, topic if kind == "topic" else group)
        wait_for(lambda: fetch(port, group, topic) == result, 30, f"{host} is denied the {kind}")


@case
def a_list_of_all_topics_is_not_relayed(cluster: Cluster) -> None:
    _, group, port = committed(cluster)
    assert fetch(port, group, None) == "closed"


@case
def another_spelling_does_not_pass_the_acls_of_the_stored_one(cluster: Cluster) -> None:
    topic, group, port = committed(cluster, "\ufffd")
    deny(cluster, CLIENT, "group", group)
    wait_for(lambda: fetch(port, group, topic) == {Error.GROUP_AUTHORIZATION_FAILED}, 30, "the ACL")
    found = fetch(port, group[:-1] + "\udcfc", topic)
    assert found == "closed", found


main(needs_nodes=True, controllers=1, brokers=2, overrides=[
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found=true", "offsets.topic.num.partitions=1",
    "offsets.topic.replication.factor=1"])
