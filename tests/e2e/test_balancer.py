#!/usr/bin/python3
"""The controller's balancer, and drained brokers. test_full_disk.py has the disk that fills, and
test_released_nodes.py the nodes of an older release."""
import json
import os
import subprocess
from collections import Counter
from pathlib import Path
from typing import Any

from cli_lib import FAILED, at, json_at, topic_of
from guarded import MODULES, Guarded, password_of
from lib import (BIN, Cluster, Error, case, main, new_topic, produce_all, read_all, unique, views,
                 wait_for)
from moves import move, raw
from wire import Connection

PATIENCE_S = 60
RECORDS = 4  # of a partition; a follower gets one with each fetch
STALLED, FAST = 1, 100_000_000  # bytes per second
TOPIC, BROKER = 2, 4  # resource types
OPERATORS_RATE, OPERATORS_LIST = "leader.replication.throttled.rate", \
    "leader.replication.throttled.replicas"


def configure(cluster: Cluster, **settings: object) -> None:
    """Dots are '_', and craft.balancer. is left out. Returns when the brokers have them."""
    with raw(cluster) as admin:
        for name, value in settings.items():
            key, text = "craft.balancer." + name.replace("_", "."), str(value)
            admin.set_config(BROKER, "", key, text)
    cluster.settle()


def stored(port: int, kind: int, name: str) -> dict[str, str]:
    """The dynamic settings of a topic, or the defaults of the brokers."""
    with Connection("127.0.0.1", port, PATIENCE_S) as connection:
        response = connection.call("DescribeConfigs", 4, Resources=[
            {"ResourceType": kind, "ResourceName": name, "ConfigurationKeys": None}])
    return {c["Name"]: c["Value"] for c in response["Results"][0]["Configs"]
            if c["ConfigSource"] in (1, 3)}


def status(cluster: Cluster) -> Any:
    return json_at(cluster, "rebalance", "status")


def reaches(cluster: Cluster, state: str, moves: int = 0) -> Any:
    def is_there() -> Any:
        found = status(cluster)
        return found if found["state"] == state and len(found["moves"]) == moves else None
    return wait_for(is_there, PATIENCE_S, f"the balancer is in state {state} with {moves} moves")


def reassigning(cluster: Cluster) -> set[tuple[str, int]]:
    with raw(cluster) as admin:
        return set(admin.list_reassignments())


def wait_for_shares(cluster: Cluster, topic: str, replicas: dict[int, int]) -> None:
    """Every broker says so, and each partition is in sync, in both racks, and led by its first."""
    def is_so(view: dict[int, Any]) -> bool:
        parts = view.values()
        return Counter(r for p in parts for r in p["ReplicaNodes"]) == replicas and all(
            {r % 2 for r in p["IsrNodes"]} == {0, 1} and p["LeaderId"] == p["ReplicaNodes"][0]
            for p in parts)
    wait_for(lambda: all(map(is_so, views(cluster, topic))), PATIENCE_S, f"replicas {replicas}")


def only_topic(cluster: Cluster, brokers: list[list[int]]) -> str:
    """The balancer is off, and the cluster has nothing but this topic, with records."""
    configure(cluster, enable="false", rate_bytes=FAST, dead_broker_ms=-1)
    reaches(cluster, "off")
    for name in cluster.metadata().topics:
        at(cluster, "topic", "delete", name)
    topic = topic_of(cluster, "balanced", "--assignment", ",".join(f"{a}:{b}" for a, b in brokers))
    wait_for_shares(cluster, topic, Counter(id for ids in brokers for id in ids))
    produce_all(cluster, topic, [{"value": os.urandom(20_000), "partition": p}
                                 for p in range(len(brokers)) for _ in range(RECORDS)],
                **{"batch.num.messages": 1})
    return topic


def nothing_is_lost(cluster: Cluster, topic: str) -> None:
    """The reader keeps the leaders that it first hears of, so they must not change any more."""
    reaches(cluster, "balanced")
    configure(cluster, enable="false")
    assert {len(records) for records in read_all(cluster, topic).values()} == {RECORDS}


def fail_over(cluster: Cluster) -> None:
    active = cluster.active_controller()
    cluster.kill(active)
    cluster.active_controller()
    cluster.start(active)


def reasons(cluster: Cluster, topic: str, partitions: int) -> list[str]:
    """What `craft metadata why` says of the balancer's records."""
    address = cluster.quorum_address(cluster.active_controller())
    return [change["cause"]["reason"] for p in range(partitions)
            for change in cluster.craft_json("metadata", "why", f"{topic}-{p}",
                                             "--bootstrap-controller", address)["changes"]
            if change["cause"]["event"] == "balancer"]


WITHOUT_4 = [[1, 2], [2, 3], [3, 2], [2, 1]] * 2  # brokers 1 and 3 are one rack, 2 and 4 the other
EVEN = {1: 4, 2: 4, 3: 4, 4: 4}


@case
def a_new_broker_takes_its_share_throttled_and_across_a_failover(cluster: Cluster) -> None:
    topic = only_topic(cluster, WITHOUT_4)
    cluster.stop("broker-4")
    at(cluster, "broker", "unregister", "4")
    with raw(cluster) as admin:
        admin.set_config(BROKER, "", OPERATORS_RATE, "987654321")
        admin.set_config(TOPIC, topic, OPERATORS_LIST, "0:1")
    configure(cluster, rate_bytes=STALLED, enable="true")
    reaches(cluster, "balanced")
    cluster.start("broker-4")
    before = reaches(cluster, "moving", 2)
    assert before["planned"] > 0 and all(4 in m["replicas"] for m in before["moves"]), before
    assert "balancer: moving" in at(cluster, "rebalance", "status")[0]
    fail_over(cluster)
    wait_for(lambda: status(cluster)["planned"] > 0, PATIENCE_S, "the next controller has a plan")
    assert status(cluster)["moves"] == before["moves"]
    assert len(reassigning(cluster)) == 2
    configure(cluster, rate_bytes=FAST)
    wait_for_shares(cluster, topic, EVEN)
    reaches(cluster, "balanced")
    wait_for(lambda: Counter(p["LeaderId"] for p in views(cluster, topic)[0].values()) ==
             {1: 2, 2: 2, 3: 2, 4: 2}, PATIENCE_S, "every broker leads two partitions")
    said = reasons(cluster, topic, len(WITHOUT_4))
    assert sum(reason.startswith("to even out replicas") for reason in said) == 4, said
    port = cluster.port("broker-1")
    assert {k: v for k, v in {**stored(port, BROKER, ""), **stored(port, TOPIC, topic)}.items()
            if "throttled" in k} == {OPERATORS_RATE: "987654321", OPERATORS_LIST: "0:1"}
    nothing_is_lost(cluster, topic)


@case
def moves_are_cancelled_by_switching_off_and_by_a_dead_target(cluster: Cluster) -> None:
    topic = only_topic(cluster, WITHOUT_4)
    configure(cluster, rate_bytes=STALLED, enable="true")
    reaches(cluster, "moving", 2)
    configure(cluster, enable="false")
    reaches(cluster, "off")
    assert not reassigning(cluster)
    move(cluster, topic, {0: [1, 4]})  # an operator's move does not have the balancer's throttle
    move(cluster, topic, {0: [1, 2]})
    configure(cluster, enable="true")
    reaches(cluster, "moving", 2)
    cluster.kill("broker-4")
    wait_for_shares(cluster, topic, {1: 4, 2: 8, 3: 4})
    reaches(cluster, "balanced")
    said = reasons(cluster, topic, len(WITHOUT_4))
    for why in "craft.balancer.enable is false", "broker 4 is down":
        assert sum(reason.startswith("move cancelled: " + why) for reason in said) == 2, said
    nothing_is_lost(cluster, topic)


@case
def a_dead_brokers_replicas_are_made_again_and_it_returns(cluster: Cluster) -> None:
    topic = only_topic(cluster, [[1, 2], [2, 3], [3, 4], [4, 1]] * 2)
    configure(cluster, enable="true")
    reaches(cluster, "balanced")
    cluster.kill("broker-4")
    wait_for(lambda: "broker 4 has been down" in status(cluster)["detail"], PATIENCE_S, "it waits")
    fail_over(cluster)
    reaches(cluster, "broker-down")
    assert not reassigning(cluster)
    configure(cluster, dead_broker_ms=1000)
    wait_for_shares(cluster, topic, {1: 4, 2: 8, 3: 4})
    said = reasons(cluster, topic, 8)
    assert sum(reason.startswith("broker 4 has been down for") for reason in said) == 4, said
    cluster.start("broker-4")
    wait_for_shares(cluster, topic, EVEN)
    nothing_is_lost(cluster, topic)


@case
def a_failed_disk_is_repaired_while_another_broker_is_down(cluster: Cluster) -> None:
    topic = only_topic(cluster, [[1, 2]] * 3 + [[4, 3]])
    [disk] = [path.parent for path in Path(cluster.dir).glob("broker-2*/**/meta.properties")
              if not (path.parent / "__cluster_metadata-0").exists()]
    lost = {int(path.name.rpartition("-")[2]) for path in disk.glob(f"{topic}-?")}
    cluster.stop("broker-3")
    gone = disk.rename(f"{disk}.gone")
    topic_of(cluster, "touching", "--assignment", ",".join(["1:2"] * 4))
    configure(cluster, enable="true", dead_broker_ms=3_600_000)
    wait_for(lambda: all(set(views(cluster, topic)[0][p]["ReplicaNodes"]) == {1, 4} for p in lost),
             PATIENCE_S, "broker 4 has the replicas of the failed disk")
    assert any("directory of broker 2 has failed" in why for why in reasons(cluster, topic, 4))
    cluster.stop("broker-2")
    gone.rename(disk)
    cluster.start("broker-2")
    cluster.start("broker-3")
    nothing_is_lost(cluster, topic)


@case
def a_drained_broker_gets_no_new_partitions(cluster: Cluster) -> None:
    topic = only_topic(cluster, [[1, 2], [2, 3], [3, 4], [4, 1]])
    assert "can still" not in at(cluster, "broker", "drain", "4", "--wait")[1]
    cluster.stop("broker-4")
    cluster.start("broker-4")
    wait_for(lambda: 4 in cluster.unfenced(), PATIENCE_S, "broker 4 serves")
    configure(cluster, enable="true")
    at(cluster, "topic", "alter", topic, "--partitions", "8")
    other = new_topic(cluster, "later", 8, 3)
    with Connection("127.0.0.1", cluster.port("broker-1"), PATIENCE_S) as connection:
        refused = connection.call("CreateTopics", 7, timeoutMs=30000, Topics=[
            {"Name": unique("named"), "NumPartitions": -1, "ReplicationFactor": -1,
             "Assignments": [{"PartitionIndex": 0, "BrokerIds": [4]}]}])["Topics"][0]
    assert refused["ErrorCode"] == Error.INVALID_REPLICA_ASSIGNMENT, refused
    assert "craft.drained.brokers" in refused["ErrorMessage"]
    assert reaches(cluster, "balanced")["drainedBrokers"] == [4]
    assert not [p for name in (topic, other) for view in views(cluster, name)
                for p in view.values() if 4 in p["ReplicaNodes"]]
    at(cluster, "topic", "delete", other)
    at(cluster, "broker", "drain", "4", "--undo")
    wait_for_shares(cluster, topic, EVEN)


@case
def users_without_rights_are_refused(_: Cluster) -> None:
    with Guarded("rights", users=["nobody", "mover"]) as node:
        def craft(user: str, *words: str) -> subprocess.CompletedProcess[str]:
            path = os.path.join(node.dir, user + ".properties")
            with open(path, "w", encoding="utf-8") as file:
                file.write("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n"
                           f"sasl.jaas.config={MODULES}.plain.PlainLoginModule required "
                           f'username="{user}" password="{password_of(user)}";\n')
            return subprocess.run([BIN + "/craft", *words, "-b", f"127.0.0.1:{node.port}",
                                   "--command-config", path], capture_output=True, text=True,
                                  timeout=PATIENCE_S)
        node.allow("mover", ("ALTER", "CLUSTER", "kafka-cluster"))
        for user, *words in [("nobody", "rebalance", "status"), ("nobody", "broker", "drain", "1"),
                             ("mover", "broker", "drain", "1", "--undo"),
                             ("mover", "config", "set", "defaults", "craft.balancer.enable=true")]:
            run = craft(user, *words)
            assert run.returncode == FAILED and "AUTHORIZATION_FAILED" in run.stderr, run
        run = craft("mover", "broker", "drain", "1")
        assert run.returncode == 0 and "can still get new partitions" in run.stderr, run
        found = json.loads(craft("mover", "rebalance", "status", "--format", "json").stdout)
        assert (found["state"], found["drainedBrokers"]) == ("off", []), found


main(needs_nodes=True, brokers=4, racks=2, log_dirs=2, overrides=[
    "craft.balancer.interval.ms=200", "craft.balancer.max.moves=2",
    "craft.balancer.disk.percent=100", "broker.heartbeat.interval.ms=100",
    "replica.fetch.max.bytes=1000"])
