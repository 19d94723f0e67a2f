#!/usr/bin/python3
"""ACLs on a cluster where nobody logs in: everybody is User:ANONYMOUS and may do what no ACL is
about. Which request needs what: tests/unit/security/acl/test_guard.c."""
import subprocess
from typing import Any

from batches import batch, seal
from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition
from lib import BIN, Cluster, Error, case, create_topic, main, wait_for
from wire import Connection

AUTHORIZER = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"


def acl(cluster: Cluster, *words: str, status: int = 0) -> str:
    code, out, err = cluster.craft("acl", *words, "--bootstrap-server", cluster.bootstrap)
    assert code == status, f"craft acl {' '.join(words)}: exit {code}: {out}{err}"
    return out


def produce_one(cluster: Cluster, topic: str) -> Any:
    """What its producer is told: None, or an error."""
    said = []
    producer = Producer({"bootstrap.servers": cluster.bootstrap, "message.timeout.ms": 10000})
    producer.produce(topic, b"x", partition=0, on_delivery=lambda error, _: said.append(error))
    assert producer.flush(20) == 0
    return said[0]


@case
def an_acl_closes_a_topic_for_all_others(cluster: Cluster) -> None:
    for topic in "open", "closed":
        create_topic(cluster, topic, replicas=1)
        assert produce_one(cluster, topic) is None
    acl(cluster, "add", "allow", "User:alice", "read", "topic", "closed")
    assert "there are ACLs about this" in acl(
        cluster, "check", "may User:ANONYMOUS read topic closed, and why?", status=1)
    assert "allow User:alice" in acl(cluster, "check", "User:alice", "read", "topic", "closed")
    wait_for(lambda: produce_one(cluster, "closed").code() == Error.TOPIC_AUTHORIZATION_FAILED, 10,
             "it is refused")
    assert produce_one(cluster, "open") is None
    assert "closed" not in cluster.metadata().topics and "open" in cluster.metadata().topics
    consumer = Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": "g"})
    try:
        consumer.get_watermark_offsets(TopicPartition("closed", 0), timeout=5)
        raise AssertionError("its offsets are told")
    except KafkaException:
        pass  # there is no such topic for it
    finally:
        consumer.close()
    acl(cluster, "remove", "allow", "User:alice", "read", "topic", "closed")
    assert produce_one(cluster, "closed") is None


@case
def the_fetch_of_a_repair_needs_only_cluster_action(cluster: Cluster) -> None:
    def error(replica_id: int) -> int:
        with Connection("127.0.0.1", cluster.port("broker-1")) as connection:
            response = connection.call("Fetch", 11, ReplicaId=replica_id, Topics=[
                {"Topic": "private", "Partitions": [{"Partition": 0}]}])
        return int(response["Responses"][0]["Partitions"][0]["ErrorCode"])
    create_topic(cluster, "private", replicas=1)
    acl(cluster, "add", "allow", "User:alice", "read", "topic", "private")
    wait_for(lambda: error(-1) == Error.TOPIC_AUTHORIZATION_FAILED, 10, "it is refused")
    assert error(-2) != Error.TOPIC_AUTHORIZATION_FAILED
    acl(cluster, "remove", "allow", "User:alice", "read", "topic", "private")


@case
def an_acl_reaches_the_idle_partitions_that_a_connection_keeps(cluster: Cluster) -> None:
    names = ["kept-open", "kept-closed"]
    partitions = [{"Partition": index} for index in range(10)]
    for name in names:
        create_topic(cluster, name, partitions=len(partitions), replicas=1)
    with Connection("127.0.0.1", cluster.port("broker-1")) as connection:
        def errors() -> dict[str, set[int]]:
            names.reverse()
            topics = connection.call("Fetch", 11, ReplicaId=-1, SessionEpoch=-1, Topics=[
                {"Topic": name, "Partitions": partitions} for name in names])["Responses"]
            assert [topic["Topic"] for topic in topics] == names
            return {t["Topic"]: {p["ErrorCode"] for p in t["Partitions"]} for t in topics}
        wait_for(lambda: all(0 in codes for codes in errors().values()), 10, "both are served")
        assert 0 in errors()["kept-closed"]
        acl(cluster, "add", "allow", "User:alice", "read", "topic", "kept-closed")
        wait_for(lambda: errors()["kept-closed"] == {Error.TOPIC_AUTHORIZATION_FAILED}, 10,
                 "all its partitions are refused")
        assert 0 in errors()["kept-open"]
    acl(cluster, "remove", "allow", "User:alice", "read", "topic", "kept-closed")


@case
def batches_behind_a_denied_topic_are_judged_by_their_own_bytes(cluster: Cluster) -> None:
    for topic in "denied", "behind":
        create_topic(cluster, topic, replicas=1)
    acl(cluster, "add", "allow", "User:alice", "write", "topic", "denied")
    good = seal(batch([1000]))
    bad = good[:-2] + b"?" + good[-1:]

    def errors(first: bytes, second: bytes) -> dict[str, int]:
        topics = [{"Name": name, "PartitionData": [{"Index": 0, "Records": records}]}
                  for name, records in (("denied", first), ("behind", second))]
        with Connection("127.0.0.1", cluster.port("broker-1")) as connection:
            answer = connection.call("Produce", 9, Acks=1, TimeoutMs=10000, TransactionalId=None,
                                     TopicData=topics)
        return {topic["Name"]: topic["PartitionResponses"][0]["ErrorCode"]
                for topic in answer["Responses"]}
    wait_for(lambda: errors(good, good)["denied"] == Error.TOPIC_AUTHORIZATION_FAILED, 10,
             "it is refused")
    assert errors(good, bad) == {"denied": Error.TOPIC_AUTHORIZATION_FAILED,
                                 "behind": Error.CORRUPT_MESSAGE}
    assert errors(bad, good) == {"denied": Error.TOPIC_AUTHORIZATION_FAILED, "behind": 0}
    acl(cluster, "remove", "allow", "User:alice", "write", "topic", "denied")


@case
def what_one_may_not_see_is_not_found(cluster: Cluster) -> None:
    """By requests for all topics, and by members that subscribe to an expression."""
    for topic in "found-1", "found-2":
        create_topic(cluster, topic, replicas=1)
    acl(cluster, "add", "allow", "User:alice", "read", "topic", "found-2")
    with Connection("127.0.0.1", cluster.port("broker-1")) as connection:
        answer = connection.call("DescribeTopicPartitions", 0, Topics=[],
                                 ResponsePartitionLimit=1000, Cursor=None)
        names = {topic["Name"] for topic in answer["Topics"]}
        assert "found-1" in names and "found-2" not in names, names
        assert all(topic["ErrorCode"] == 0 for topic in answer["Topics"]), answer

        def assigned(epoch: int, **more: Any) -> Any:
            answer = connection.call("ConsumerGroupHeartbeat", 1, GroupId="finders", MemberId="m",
                                     MemberEpoch=epoch, **more)
            return answer["ErrorCode"] == 0 and answer
        connection.call("FindCoordinator", 0, Key="finders")  # which makes its topic
        joined = wait_for(lambda: assigned(0, RebalanceTimeoutMs=60000, TopicPartitions=[],
                                           SubscribedTopicRegex="found-.*"), 30, "a member")
        while not joined["Assignment"]:
            joined = wait_for(lambda: assigned(joined["MemberEpoch"]), 10, "topics")
        found = joined["Assignment"]["TopicPartitions"]
        ids = {topic["TopicId"] for topic in answer["Topics"] if topic["Name"] == "found-1"}
        assert {topic["TopicId"] for topic in found} == ids, found
    acl(cluster, "remove", "allow", "User:alice", "read", "topic", "found-2")


@case
def each_host_gets_the_rule(cluster: Cluster) -> None:
    rule = "deny User:eve read topic hosts --host 10.0.0.1 --host 10.0.0.2 --host 10.0.0.1".split()
    acl(cluster, "add", *rule)
    cluster.settle()
    listed = acl(cluster, "list", "User:eve")
    assert listed.count("10.0.0.1") == listed.count("10.0.0.2") == 1, listed
    acl(cluster, "remove", *rule)
    cluster.settle()
    assert "10.0.0" not in acl(cluster, "list", "User:eve")


@case
def kafka_acls_prints_what_javas_prints(cluster: Cluster) -> None:
    def run(*words: str) -> str:
        tool = f"{BIN}/kafka-acls", "--bootstrap-server", cluster.bootstrap
        done = subprocess.run([*tool, *words], capture_output=True, text=True, timeout=20,
                              check=False)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout
    pattern = "ResourcePattern(resourceType=TOPIC, name=team-, patternType=PREFIXED)"
    entry = "(principal=User:bob, host=*, operation=READ, permissionType=ALLOW)"
    words = ("--allow-principal", "User:bob", "--operation", "Read", "--topic", "team-",
             "--resource-pattern-type", "prefixed")
    assert run("--add", *words) == f"Adding ACLs for resource `{pattern}`: \n \t{entry}\n\n"
    assert run("--add", *words) == f"Acl (pattern={pattern}, entry={entry}) already exists.\n"
    assert run("--list") == f"Current ACLs for resource `{pattern}`:\n\t{entry}\n\n"
    assert run("--list", "--topic", "team-x", "--resource-pattern-type", "match") == run("--list")
    assert run("--remove", "--force", *words) == ""
    assert run("--list") == ""


main(controllers=1, brokers=1, overrides=(
    f"authorizer.class.name={AUTHORIZER}", "allow.everyone.if.no.acl.found=true",
    "offsets.topic.replication.factor=1", "default.replication.factor=1"))
