#!/usr/bin/python3
"""A full request pool: what still passes, and how an operator learns of it. Members that wait in a
rebalance fill the pool and its reserve."""
import os
import select
import subprocess
import sys
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path

from batches import AT_ATTRIBUTES, NONE, batch, log_batch
from guarded import Guarded, Session
from lib import ROOT, Cluster, Error, Node, Skip, case, fresh_dir, main, metric, wait_for
from probes import errors
from wire import Connection

sys.path.append(os.path.join(ROOT, "jepsen"))
from nemesis import preload  # noqa: E402

POOL_BYTES = 256 << 10
JOIN_BYTES = 5000
PARTITIONS = 200  # their fetch is larger than that
IN_FLIGHT = 8  # a broker reads no more requests of one connection
LONG_MS = 600_000
DEADLINE_S = 60
SETTINGS = {"queued.max.request.bytes": POOL_BYTES, "group.initial.rebalance.delay.ms": LONG_MS,
            "craft.http.listener": "127.0.0.1:0", "offsets.topic.num.partitions": 1,
            "offsets.topic.replication.factor": 1}
PADDING = "x" * 30_000  # a client id that makes a request too large for the reserve


def pool_bytes(node: Node, which: str) -> float:
    return metric(node, f"kafka_network_socketserver_memorypool{which}", role="broker")


def heartbeat(client: Connection) -> bool:
    """Has the group's coordinator responded?"""
    code: int = client.call("Heartbeat", 4, GroupId="other", MemberId="m")["ErrorCode"]
    return code == Error.UNKNOWN_MEMBER_ID


def coordinator(client: Connection) -> int:
    return int(wait_for(lambda: max(client.call("FindCoordinator", 3, Key="g")["NodeId"], 0),
                        DEADLINE_S, "a coordinator"))


def fill_pool(node: Node, connect: Callable[[], Connection]) -> None:
    def join(client: Connection) -> None:
        client.send("JoinGroup", 3, GroupId="g", SessionTimeoutMs=LONG_MS,
                    RebalanceTimeoutMs=LONG_MS, ProtocolType="test",
                    Protocols=[{"Name": "any", "Metadata": bytes(JOIN_BYTES)}])

    first = connect()
    wait_for(lambda: heartbeat(first), DEADLINE_S, "the coordinator's load")
    join(first)
    wait_for(lambda: JOIN_BYTES < pool_bytes(node, "used") < 2 * JOIN_BYTES, DEADLINE_S,
             "a charge of about the request's size")
    for _ in range(2 * POOL_BYTES // (IN_FLIGHT * JOIN_BYTES)):
        client = connect()
        assert heartbeat(client)
        for _ in range(IN_FLIGHT):
            join(client)
    wait_for(lambda: pool_bytes(node, "available") == 0, DEADLINE_S, "a full pool")
    assert heartbeat(connect())


@case
def a_follower_of_many_partitions_connects_and_doctor_names_the_pool() -> None:
    def connect(broker: str) -> Connection:
        return clients.enter_context(Connection("127.0.0.1", cluster.port(broker), DEADLINE_S))

    def is_named() -> bool:
        return "request pool has been full" in cluster.craft(
            "doctor", "-b", cluster.address(follower), timeout=DEADLINE_S)[1]

    cluster = Cluster("pool", controllers=1, brokers=2,
                      overrides=[f"{key}={value}" for key, value in SETTINGS.items()])
    cluster.start()
    with ExitStack() as clients:
        number = coordinator(connect("broker-1"))
        leader, follower = f"broker-{number}", f"broker-{3 - number}"
        assert not is_named()
        connect(follower).call("CreateTopics", 7, timeoutMs=LONG_MS, Topics=[{
            "Name": "wide", "NumPartitions": -1, "ReplicationFactor": -1,
            "Configs": [{"Name": "min.insync.replicas", "Value": "2"}],
            "Assignments": [{"PartitionIndex": p, "BrokerIds": [number, 3 - number]}
                            for p in range(PARTITIONS)]}])
        cluster.stop(leader)
        cluster.start(leader)
        cluster.wait_until_whole()
        fill_pool(cluster.node(leader), lambda: connect(leader))
        # All partitions return to their leader at once, so the first fetch names them all.
        connect(follower).call("ElectLeaders", 2, TopicPartitions=None, TimeoutMs=LONG_MS)
        producer = connect(leader)
        wait_for(lambda: not errors(producer.call("Produce", 9, Acks=-1, TimeoutMs=1000, TopicData=[
            {"Name": "wide", "PartitionData": [{"Records": bytes(batch([1000]))}]}])),
                 DEADLINE_S, "a replicated write")
        wait_for(is_named, DEADLINE_S, "the finding")
    cluster.check()
    cluster.stop()


@case
def only_an_authorized_follower_leaves_the_clients_pool() -> None:
    with Guarded("claims", ["nobody"], SETTINGS) as node, ExitStack() as clients:
        def connect(user: str) -> Connection:
            return clients.enter_context(Session(node.nodes_port, user))

        coordinator(connect("admin"))
        fill_pool(node, lambda: connect("admin"))
        denied, allowed = connect("nobody"), connect("node")
        for client in denied, allowed:
            client.call("Fetch", 12, ReplicaId=1, SessionEpoch=-1)
        before = pool_bytes(node, "used")
        denied.send("Fetch", 12, ReplicaId=1, SessionEpoch=-1, client_id=PADDING)
        wait_for(lambda: pool_bytes(node, "used") > before, DEADLINE_S, "its first bytes")
        response = allowed.call("Fetch", 12, ReplicaId=1, SessionEpoch=-1, client_id=PADDING)
        assert response["ErrorCode"] == 0
        assert not select.select([denied.socket], [], [], 0)[0], "the denied client was served"


@case
def small_requests_that_grow_by_recompression_stay_within_the_pool() -> None:
    def set_disk_rate(kb_per_s: int) -> None:
        os.pwrite(faults.fileno(), kb_per_s.to_bytes(4, sys.byteorder),
                  preload.FIELDS["write_kb_per_s"][0])

    if why := preload.why_not():
        raise Skip(why)
    node, records = Guarded("recompressed", settings=SETTINGS), log_batch()
    produce = {"Acks": 1, "TimeoutMs": LONG_MS,
               "TopicData": [{"Name": "t", "PartitionData": [{"Records": records}]}]}
    path = os.path.join(fresh_dir("recompressed-disk"), "faults")
    with open(path, "wb", buffering=0) as faults:
        faults.write(bytes(preload.SIZE))
        node.settings["compression.type"] = "uncompressed"
        node.command = ["env", f"LD_PRELOAD={preload.LIBRARY}", f"JEPSEN_FAULTS={path}",
                        "ASAN_OPTIONS=verify_asan_link_order=0", *node.usual_command()]
        with node, ExitStack() as undo:
            clients = [undo.enter_context(Session(node.port, "admin")) for _ in range(10)]
            clients[0].call("Metadata", 9, Topics=[{"Name": "t"}], AllowAutoTopicCreation=True)
            wait_for(lambda: not errors(clients[0].call("Produce", 7, **produce)), DEADLINE_S,
                     "the topic")
            set_disk_rate(500)
            sent = {client: client.send_together("Produce", 7, 3 * [produce]) for client in clients}
            first = clients[0]
            assert not errors(first.answer("Produce", 7, sent[first][0]))
            used = pool_bytes(node, "used")
            set_disk_rate(0)
            sent[first] = sent[first][1:]
            assert not any(errors(client.answer("Produce", 7, to))
                           for client, ids in sent.items() for to in ids)
            assert used < 3 * POOL_BYTES, used  # a network thread may overdraw it by one batch
            [log] = Path(node.data, "t-0").glob("*.log")
            assert log.read_bytes()[AT_ATTRIBUTES + 1] == NONE
            assert log.stat().st_size > 31 * 120_000


@case
def a_node_warns_of_a_memory_limit_that_cannot_hold_its_pool() -> None:
    def restart_and_examine(limit_mib: int) -> list[str]:
        for name in "memory.max", "memory/memory.limit_in_bytes":
            Path(cgroup, name).write_text(f"{limit_mib << 20}\n")
        for name in cluster.nodes:
            cluster.kill(name)
            cluster.node(name).start()
        cluster.settle()
        rows = cluster.craft_json("doctor", "-b", cluster.bootstrap)  # it exits with 0
        return sorted(row["target"] for row in rows if row["kind"] == "memory_limit_low")

    unshare = ["unshare", "--map-root-user", "--mount"]
    if subprocess.run([*unshare, "true"]).returncode != 0:
        raise Skip("this machine does not allow namespaces")
    cgroup = fresh_dir("cgroup")
    Path(cgroup, "memory").mkdir()
    cluster = Cluster("limited", controllers=1, brokers=1, overrides=[
        "offsets.topic.num.partitions=1", "offsets.topic.replication.factor=1"])
    cluster.start()
    nodes = [cluster.node(name) for name in cluster.nodes]
    for node in nodes:
        node.command = [*unshare, "sh", "-c", 'mount --bind "$0" /sys/fs/cgroup && exec "$@"',
                        cgroup, *node.usual_command()]
    assert restart_and_examine(1024) == []
    assert not any("memory limit" in node.log() for node in nodes)
    assert len(restart_and_examine(512)) == len(nodes)
    for node in nodes:
        assert "it is 512 MiB, and a full request pool needs 1024 MiB" in node.log()
    cluster.stop()


main(own_clusters=True)
