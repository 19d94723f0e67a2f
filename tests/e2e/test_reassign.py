#!/usr/bin/python3
"""Partitions move between brokers, leaders are elected and brokers leave in order, under a steady
idempotent load: nothing is lost, and nothing is left behind."""
import glob
import json
import os
import subprocess
import time

from kafka.record.default_records import DefaultRecordBatchBuilder

from lib import (BIN, Error, case, create_topic, main, new_topic, produce_all, read_all, unique,
                 wait_for)
from load import Load
from moves import move, raw, replicas, wait_until_known
from raw import BROKER, DELETE, PREFERRED, TOPIC, UNCLEAN
from steady import OLD_S
from wire import Connection


def directories(cluster, topic):
    """{broker: directories of the topic's partitions that are in use}"""
    found = {}
    for node in cluster.brokers:
        paths = glob.glob(os.path.join(cluster.dir, node, f"{topic}-*"))
        found[node] = {os.path.basename(path)[len(topic) + 1:] for path in paths
                       if os.path.basename(path)[len(topic) + 1:].isdigit()}
    return found


def hosts(targets):
    """What directories() should find."""
    found = {f"broker-{b}": set() for b in range(1, 5)}
    for partition, target in targets.items():
        for broker in target:
            found[f"broker-{broker}"].add(str(partition))
    return found


@case
def refusals(cluster):
    topic = new_topic(cluster, "refused")
    with raw(cluster) as admin:
        def ask(target, partition=0, name=topic, **how):
            return admin.alter_reassignments({(name, partition): target}, **how)[name, partition]
        assert ask(None) == Error.NO_REASSIGNMENT_IN_PROGRESS
        assert ask([1, 2, 3], partition=7) == Error.UNKNOWN_TOPIC_OR_PARTITION
        assert ask([1, 2, 3], name="nothing") == Error.UNKNOWN_TOPIC_OR_PARTITION
        assert ask([]) == Error.INVALID_REPLICA_ASSIGNMENT
        assert ask([1, 1]) == Error.INVALID_REPLICA_ASSIGNMENT
        assert ask([1, 2, 99]) == Error.INVALID_REPLICA_ASSIGNMENT
        assert ask([1, 2], allow_factor_change=False) == Error.INVALID_REPLICATION_FACTOR
        assert admin.list_reassignments() == {}


@case
def a_new_replica_begins_inside_a_batch(cluster):
    """DeleteRecords leaves the log start in the middle of a batch, which comes whole."""
    topic = create_topic(cluster, unique("inside"), replicas=1)
    produce_all(cluster, topic, [{"value": f"v{i}", "partition": 0} for i in range(100)],
                **{"linger.ms": 1000})
    with Connection("127.0.0.1", cluster.port(cluster.leader_of(topic, 0))) as connection:
        answer = connection.call("DeleteRecords", 2, TimeoutMs=10000, Topics=[
            {"Name": topic, "Partitions": [{"PartitionIndex": 0, "Offset": 40}]}])
    assert answer["Topics"][0]["Partitions"][0]["ErrorCode"] == 0, answer
    move(cluster, topic, {0: [1, 2, 3]})
    leader = f"broker-{replicas(cluster, topic)[0][1]}"
    cluster.kill(leader)
    wait_for(lambda: replicas(cluster, topic)[0][1] not in (-1, int(leader[-1])), 30,
             "another leader")
    found = [m.value().decode() for m in read_all(cluster, topic)[0]]
    assert found == [f"v{i}" for i in range(40, 100)], found
    cluster.start(leader)
    cluster.wait_until_whole()


@case
def a_partition_grows_shrinks_and_moves_under_load(cluster):
    with Load(cluster) as load:
        steps = [
            ("grow to 4 replicas", {p: [1, 2, 3, 4] for p in range(3)}),
            ("shrink to 2 without the leader", {p: [4, 3] for p in range(3)}),
            ("move to two others", {p: [1, 2] for p in range(3)}),
            ("move one of three", {0: [1, 2, 3], 1: [2, 3, 4], 2: [3, 4, 1]}),
            ("another order", {0: [3, 2, 1], 1: [4, 3, 2], 2: [1, 4, 3]}),
        ]
        for what, targets in steps:
            load.fault(what, lambda targets=targets: move(cluster, load.topic, targets),
                       deadline_s=30)
            # Logs of replicas that left are renamed at once, and removed later.
            wait_for(lambda targets=targets: directories(cluster, load.topic) == hosts(targets),
                     10, f"directories are those of {targets}")


@case
def the_offsets_of_groups_move_with_their_coordinator(cluster):
    with Load(cluster) as load:
        now = replicas(cluster, "__consumer_offsets")
        targets = {p: [leader % 4 + 1, (leader + 1) % 4 + 1, (leader + 2) % 4 + 1]
                   for p, (_, leader, _) in now.items()}
        load.fault("move every coordinator",
                   lambda: move(cluster, "__consumer_offsets", targets, 60), deadline_s=30)


@case
def a_cancelled_move_goes_back(cluster):
    topic = new_topic(cluster, "cancelled", 1, 3)
    produce_all(cluster, topic, [{"value": str(n).encode()} for n in range(1000)], acks="all")
    before, leader, _ = replicas(cluster, topic)[0]
    absent = next(b for b in range(1, 5) if b not in before)
    cluster.stop(f"broker-{absent}")  # so that the move cannot end
    with raw(cluster) as admin:
        target = [absent, before[0], before[1]]
        assert admin.alter_reassignments({(topic, 0): target}) == {(topic, 0): 0}
        moving = admin.list_reassignments()[topic, 0]
        assert moving["replicas"] == target + [before[2]]
        assert moving["adding_replicas"] == [absent]
        assert moving["removing_replicas"] == [before[2]]
        assert admin.list_reassignments([{"name": topic, "partition_indexes": [0]}])
        assert not admin.list_reassignments([{"name": topic, "partition_indexes": [1]}])
        assert admin.alter_reassignments({(topic, 0): None}) == {(topic, 0): 0}
        assert admin.list_reassignments() == {}
    wait_for(lambda: sorted(replicas(cluster, topic)[0][0]) == sorted(before), 10, "as before")
    assert replicas(cluster, topic)[0][1] == leader
    cluster.start(f"broker-{absent}")
    cluster.wait_until_whole()
    assert f"broker-{absent}" not in [b for b, d in directories(cluster, topic).items() if d]
    values = [int(m.value()) for m in read_all(cluster, topic)[0]]
    assert values == list(range(1000))


@case
def a_broker_that_was_away_gives_up_what_moved_meanwhile(cluster):
    topic = new_topic(cluster, "away", 3, 2)
    produce_all(cluster, topic, [{"value": b"x" * 100, "partition": n % 3} for n in range(300)],
                acks="all")
    was = replicas(cluster, topic)
    node = was[0][1]
    cluster.stop(f"broker-{node}")
    others = [b for b in range(1, 5) if b != node]
    targets = {p: [others[p % 3], others[(p + 1) % 3]] for p in range(3)}
    with raw(cluster) as admin:
        assert set(admin.alter_reassignments({(topic, p): r for p, r in targets.items()})
                   .values()) == {0}
        wait_for(lambda: not admin.list_reassignments(), 30, "the others have it")
    cluster.start(f"broker-{node}")
    cluster.wait_until_whole()
    wait_for(lambda: directories(cluster, topic) == hosts(targets), 10, "nothing is left behind")
    assert sum(len(m) for m in read_all(cluster, topic).values()) == 300


MIB = 1 << 20


def throttled_move(cluster, side, others):
    """Moves 4 MiB with a rate of 1 MiB/s on one side, and takes the rate away on the way."""
    topic = new_topic(cluster, "throttled", 1, 1)
    home = replicas(cluster, topic)[0][1]
    away = next(b for b in range(1, 5) if b != home)
    produce_all(cluster, topic, [{"value": os.urandom(MIB // 8)} for _ in range(32)], acks="all")
    node = str(home if side == "leader" else away)
    key = f"{side}.replication.throttled"
    with raw(cluster) as admin:
        admin.set_config(TOPIC, topic, f"{key}.replicas", others or f"0:{node}")
        admin.set_config(BROKER, node, f"{key}.rate", str(MIB))
        began = time.monotonic()
        assert admin.alter_reassignments({(topic, 0): [away]}) == {(topic, 0): 0}
        while admin.list_reassignments() and time.monotonic() < began + 1.5:
            time.sleep(0.05)
        assert admin.list_reassignments(), f"4 MiB in {time.monotonic() - began:.1f} s"
        admin.set_config(BROKER, node, f"{key}.rate", None)
        wait_for(lambda: not admin.list_reassignments(), 5, "without the rate it ends")
    print(f"    {side}: moved after {time.monotonic() - began:.1f} s")
    wait_for(lambda: replicas(cluster, topic)[0] == ([away], away, {away}), 10, "it has moved")
    assert len(read_all(cluster, topic)[0]) == 32


@case
def a_plan_may_hold_a_dead_broker(cluster):
    """KAFKA-20023, KAFKA-19975: one replica of a dead broker's partition moves, the other stays."""
    topic = create_topic(cluster, unique("dead"), 1, 3)
    holders = replicas(cluster, topic)[0][0]
    dead, leaving = (node for node in holders if node != replicas(cluster, topic)[0][1])
    spare = next(int(node[-1]) for node in cluster.brokers if int(node[-1]) not in holders)
    target = [spare if node == leaving else node for node in holders]
    plan = os.path.join(cluster.dir, f"{topic}.json")
    with open(plan, "w", encoding="utf-8") as file:
        json.dump({"version": 1, "partitions": [
            {"topic": topic, "partition": 0, "replicas": target}]}, file)

    def tool(name, *words):
        run = subprocess.run([f"{BIN}/{name}.sh", "--bootstrap-server", cluster.bootstrap, *words],
                             capture_output=True, encoding="utf-8", timeout=60, check=False)
        return run.returncode, run.stdout

    def plan_with(*words):
        return tool("kafka-reassign-partitions", "--reassignment-json-file", plan, *words)
    cluster.kill(f"broker-{dead}")
    wait_for(lambda: dead not in replicas(cluster, topic)[0][2], 30, "it is out of the ISR")
    cluster.wait_until_fenced(dead)
    # KAFKA-20506: it is not asked for what it has set.
    for change in ("--add-config=log.cleaner.threads=2", "--delete-config=log.cleaner.threads"):
        status, out = tool("kafka-configs", "--alter", "--broker", str(dead), change)
        assert status == 0 and "Completed" in out, out
    status, out = plan_with("--execute")
    assert status == 0 and "Successfully started" in out, out
    now = json.loads(next(line for line in out.splitlines() if line.startswith("{")))
    dirs = now["partitions"][0]["log_dirs"]
    assert dirs == ["any" if node == dead else f"{cluster.dir}/broker-{node}"
                    for node in holders], dirs
    wait_for(lambda: "is completed" in plan_with("--verify")[1], 30, "the move has ended")
    wait_until_known(cluster, topic, {0: target})
    cluster.start(f"broker-{dead}")
    cluster.wait_until_whole()


@case
def moves_are_throttled(cluster):
    throttled_move(cluster, "leader", None)
    throttled_move(cluster, "follower", None)
    throttled_move(cluster, "leader", "*")


@case
def a_rate_holds_back_nobody_in_sync(cluster):
    """Nor consumers: 2 MB at 1,000 bytes/s would take half an hour (KAFKA-4313, KAFKA-13614)."""
    topic = new_topic(cluster, "in-sync", 1, 3)
    sides = [f"{side}.replication.throttled" for side in ("leader", "follower")]

    def set_rates(admin, rate):
        for key in sides:
            for node in cluster.brokers:
                admin.set_config(BROKER, node[-1], f"{key}.rate", rate)
    with raw(cluster) as admin:
        for key in sides:
            admin.set_config(TOPIC, topic, f"{key}.replicas", "*")
        set_rates(admin, "1000")
        produce_all(cluster, topic, [{"value": os.urandom(100000)} for _ in range(20)], acks="all")
        assert len(read_all(cluster, topic)[0]) == 20
        assert len(replicas(cluster, topic)[0][2]) == 3
        set_rates(admin, None)


@case
def the_leader_dies_while_its_partition_moves(cluster):
    with Load(cluster) as load:
        # Two of three are enough for acks, and only one of them dies.
        targets = {p: [4, 1 + p % 3, 1 + (p + 1) % 3] for p in range(3)}
        leader = cluster.leader_of(load.topic, 0)

        def act():
            with raw(cluster) as admin:
                codes = admin.alter_reassignments({(load.topic, p): r
                                                   for p, r in targets.items()})
                assert set(codes.values()) == {0}, codes
                cluster.kill(leader)
        load.fault(f"kill -9 {leader} during a move", act, deadline_s=30)
        cluster.start(leader)
        cluster.wait_until_whole()
        with raw(cluster) as admin:
            wait_for(lambda: not admin.list_reassignments(), 30, "the move ends")
        wait_until_known(cluster, load.topic, targets)


@case
def preferred_leaders_are_elected(cluster):
    topic = create_topic(cluster, unique("elected"), 4, 3)
    was = replicas(cluster, topic)
    with raw(cluster) as admin:
        assert admin.elect_leaders(PREFERRED,
                                   [(topic, 0)]) == {(topic, 0): Error.ELECTION_NOT_NEEDED}
        assert admin.elect_leaders(PREFERRED, [(topic, 9), ("nothing", 0)]) == \
            {(topic, 9): Error.UNKNOWN_TOPIC_OR_PARTITION,
             ("nothing", 0): Error.UNKNOWN_TOPIC_OR_PARTITION}
        assert admin.elect_leaders(UNCLEAN, [(topic, 0)]) == {(topic, 0): Error.ELECTION_NOT_NEEDED}
    targets = {p: [r[1], r[2], r[0]] for p, (r, _, _) in was.items()}
    move(cluster, topic, targets)
    assert {p: leader for p, (_, leader, _) in replicas(cluster, topic).items()} == \
        {p: leader for p, (_, leader, _) in was.items()}, "another order moves no leader"
    with raw(cluster) as admin:
        codes = admin.elect_leaders(PREFERRED, None)
        assert all(codes[topic, p] == 0 for p in range(4)), codes
        assert admin.elect_leaders(PREFERRED, None) == {}
    wait_for(lambda: all(leader == targets[p][0] for p, (_, leader, _) in
                         replicas(cluster, topic).items()), 10, "the first replicas lead")


@case
def a_leader_is_elected_uncleanly_when_that_is_asked_for(cluster):
    topic = create_topic(cluster, unique("unclean"), 1, 2)
    (first, second), _, _ = replicas(cluster, topic)[0]
    cluster.stop(f"broker-{second}")
    wait_for(lambda: replicas(cluster, topic)[0][2] == {first}, 10, "the second one has left")
    produce_all(cluster, topic, [{"value": b"only on the first"}], acks="all")
    cluster.stop(f"broker-{first}")
    with raw(cluster) as admin:
        assert admin.elect_leaders(UNCLEAN, [(topic, 0)]) == {
            (topic, 0): Error.ELIGIBLE_LEADERS_NOT_AVAILABLE}
    cluster.start(f"broker-{second}")  # it listens, and may still be fenced
    cluster.wait_until_unfenced(second, 20)
    with raw(cluster) as admin:
        assert admin.elect_leaders(PREFERRED, [(topic, 0)]) == {
            (topic, 0): Error.PREFERRED_LEADER_NOT_AVAILABLE}
        assert cluster.metadata(topic).partitions[0].leader == -1
    [row] = cluster.craft_json("partition", "elect", f"{topic}:0", "--unclean", "-b",
                               cluster.address(f"broker-{second}"))
    assert row["status"] == "elected", row
    assert row["reason"] == "records from offset 0 on may be lost", row
    cluster.settle()
    assert cluster.metadata(topic).partitions[0].leader == second
    cluster.start(f"broker-{first}")
    cluster.wait_until_whole()
    assert read_all(cluster, topic) == {0: []}


@case
def unclean_elections_follow_their_setting_at_once(cluster):
    topic = create_topic(cluster, unique("unclean"), 1, 2)
    (first, second), _, _ = replicas(cluster, topic)[0]
    cluster.stop(f"broker-{second}")
    wait_for(lambda: replicas(cluster, topic)[0][2] == {first}, 10, "the second one has left")
    cluster.stop(f"broker-{first}")
    cluster.start(f"broker-{second}")
    cluster.wait_until_unfenced(second, 20)
    with raw(cluster) as admin:
        assert cluster.metadata(topic).partitions[0].leader == -1
        admin.set_config(TOPIC, topic, "unclean.leader.election.enable", "true")
        wait_for(lambda: cluster.metadata(topic).partitions[0].leader == second, 10,
                 "it leads, without the periodic check after five minutes")
        assert admin.alter_configs(TOPIC, topic, [
            ("unclean.leader.election.enable", DELETE, None)])[0] == 0
    cluster.start(f"broker-{first}")
    cluster.wait_until_whole()


def client(cluster, node, name="librdkafka"):
    """A connection whose program has said who it is."""
    connection = Connection("127.0.0.1", cluster.port(node))
    connection.call("ApiVersions", 3, ClientSoftwareName=name, ClientSoftwareVersion="1")
    return connection


def lead(cluster, topic, partition, brokers):
    move(cluster, topic, {partition: brokers})
    with raw(cluster) as admin:
        admin.elect_leaders(PREFERRED, [(topic, partition)])
    cluster.settle()
    assert cluster.metadata(topic).partitions[partition].leader == brokers[0]


def produce_code(connection, topic, partition):
    batch = DefaultRecordBatchBuilder(2, 0, 0, -1, -1, -1, 1000)
    batch.append(0, 1000, None, b"x", [])
    answer = connection.call("Produce", 7, Acks=-1, TimeoutMs=10000, TopicData=[
        {"Name": topic, "PartitionData": [{"Index": partition, "Records": bytes(batch.build())}]}])
    return answer["Responses"][0]["PartitionResponses"][0]["ErrorCode"]


@case
def a_producer_keeps_the_connection_that_other_partitions_need(cluster):
    """What is on its way when a connection closes fails with message.send.max.retries=0."""
    topic = create_topic(cluster, unique("kept"), 2, 2)
    for partition in 0, 1:
        lead(cluster, topic, partition, [1, 2])
    with client(cluster, "broker-1") as connection:
        def until(seconds, partition, code):
            end = time.monotonic() + seconds
            while time.monotonic() < end:
                assert produce_code(connection, topic, partition) == code
        assert produce_code(connection, topic, 0) == 0
        until(OLD_S, 1, 0)
        lead(cluster, topic, 0, [2, 1])
        wait_for(lambda: produce_code(connection, topic, 0) == Error.NOT_LEADER_OR_FOLLOWER, 10,
                 "told")
        until(0.5, 1, 0)
        lead(cluster, topic, 1, [2, 1])
        wait_for(lambda: produce_code(connection, topic, 1) == Error.NOT_LEADER_OR_FOLLOWER, 10,
                 "told")
        assert connection.socket.recv(1) == b"", "nothing is left for it here"


@case
def consumers_are_sent_to_the_new_leader(cluster):
    """librdkafka waits 500 ms after an error of Fetch, but goes to a preferred replica at once.
    One that does not know the leader's epoch would miss the return of the former leader."""
    topic = create_topic(cluster, unique("sent"), 1, 2)
    lead(cluster, topic, 0, [1, 2])
    with client(cluster, "broker-1") as ours, client(cluster, "broker-1", "another") as other:
        lead(cluster, topic, 0, [2, 1])
        topics = ours.call("Metadata", 9, Topics=[{"Name": topic}])["Topics"]
        known = topics[0]["Partitions"][0]["LeaderEpoch"]
        for connection, epoch, wanted in (ours, known, 2), (ours, -1, -1), (other, known, -1):
            def ask(connection=connection, epoch=epoch):
                ask_for_records(connection, topic, epoch)
                return connection.answer("Fetch", 11)["Responses"][0]["Partitions"][0]
            wait_for(lambda ask=ask: ask()["ErrorCode"] == Error.NOT_LEADER_OR_FOLLOWER, 10, "told")
            assert ask()["PreferredReadReplica"] == wanted


def told_to_look_elsewhere(connection, topic):
    answer = connection.call("Produce", 7, Acks=-1, TimeoutMs=1000, TopicData=[
        {"Name": topic, "PartitionData": [{"Index": 0, "Records": b""}]}])
    code = answer["Responses"][0]["PartitionResponses"][0]["ErrorCode"]
    return code == Error.NOT_LEADER_OR_FOLLOWER


def ask_for_records(connection, topic, epoch=-1):
    connection.send("Fetch", 11, ReplicaId=-1, MaxWaitMs=100, MinBytes=1, MaxBytes=1000,
                    SessionEpoch=-1, Topics=[{"Topic": topic, "Partitions": [
                        {"Partition": 0, "CurrentLeaderEpoch": epoch, "PartitionMaxBytes": 1000}]}])


@case
def a_leaving_broker_sends_clients_on_before_it_may_leave(cluster):
    """librdkafka asks for the new leader when its connection closes. A producer is told first; a
    consumer that is told would wait. While a broker does not follow the metadata, the controller
    lets no other one go."""
    topic = create_topic(cluster, unique("leaving"), 1, 2)
    holders, number, _ = replicas(cluster, topic)[0]
    leader = f"broker-{number}"
    bystander = next(node for node in cluster.brokers if int(node[-1]) not in holders)

    with client(cluster, leader) as late, client(cluster, leader, "another") as other:
        cluster.pause(bystander)
        try:
            cluster.up.remove(leader)
            cluster.must("term", leader)
            wait_for(lambda: told_to_look_elsewhere(late, topic), 5, "the leader is elsewhere")
            assert late.socket.recv(1) == b"", "it is closed"
            with client(cluster, leader) as consumer:
                ask_for_records(consumer, topic, 0)  # by epoch: no replica is preferred
                assert consumer.socket.recv(1) == b"", "it is closed without an answer"
            ask_for_records(other, topic)
            told = other.answer("Fetch", 11)["Responses"][0]["Partitions"][0]["ErrorCode"]
            assert told == Error.NOT_LEADER_OR_FOLLOWER, "the broker still serves"
        finally:
            cluster.resume(bystander)
    cluster.stop(leader)
    cluster.start(leader)
    cluster.wait_until_whole()


# One cluster, four brokers: a partition of three replicas has somewhere to go.
main(needs_nodes=True, brokers=4)
