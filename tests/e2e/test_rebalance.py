#!/usr/bin/python3
"""craft rebalance and craft broker drain: load moves with one command, and the cluster is even."""
import json
import os
import signal
import subprocess
from collections import Counter
from collections.abc import Callable
from typing import Any

from confluent_kafka.admin import ConfigResource, NewTopic

from cli_lib import FAILED, USAGE, craft
from lib import (BIN, DIR, Cluster, admin, case, create_topic, main, produce_all, read_all, unique,
                 wait_for)
from load import Load
from moves import raw, wait_until_known
from raw import BROKER, TOPIC
from relay import relay
from wire import APIS

RACKS = 2  # brokers 1 and 3 are in one, 2 and 4 in the other
SIZE = 100_000
SLOW = "20000"  # bytes a second: a move takes seconds


def at(cluster: Cluster, *words: str, status: int = 0, timeout: float = 120) -> tuple[str, str]:
    return craft(*words, "--bootstrap-server", cluster.bootstrap, status=status, timeout=timeout)


def plan(cluster: Cluster, *words: str) -> Any:
    return json.loads(at(cluster, "rebalance", "plan", *words, "--format", "json")[0])


def shares(cluster: Cluster) -> tuple[Counter[int], Counter[int]]:
    """How many replicas each broker has, and how many partitions it leads."""
    partitions = [p for t in cluster.metadata().topics.values() for p in t.partitions.values()]
    return (Counter(r for p in partitions for r in p.replicas),
            Counter(p.leader for p in partitions))


def gap(counts: Counter[int], brokers: tuple[int, ...] = (1, 2, 3, 4)) -> int:
    return max(counts[b] for b in brokers) - min(counts[b] for b in brokers)


def write(content: Any) -> str:
    path = os.path.join(DIR, unique("plan") + ".json")
    with open(path, "w", encoding="utf-8") as file:
        json.dump(content, file)
    return path


def place(cluster: Cluster, topic: str, replicas: dict[int, list[int]]) -> None:
    """Puts partitions on brokers, whatever a plan would say."""
    at(cluster, "rebalance", "apply", write({"version": 1, "partitions": [
        {"topic": topic, "partition": p, "replicas": r} for p, r in replicas.items()]}))


def throttles(cluster: Cluster, topic: str) -> set[str]:
    client = admin(cluster)
    asked = [ConfigResource("topic", topic), *(ConfigResource("broker", str(b)) for b in (1, 2))]
    return {name for resource in asked
            for name, entry in client.describe_configs([resource])[resource].result(20).items()
            if "replication.throttled" in name and entry.value not in (None, "", str(2**63 - 1))}


def filled(cluster: Cluster, partitions: int, brokers: list[int]) -> str:
    """A topic that lives on these brokers alone."""
    topic = create_topic(cluster, unique("filled"), partitions, len(brokers))
    place(cluster, topic, {p: brokers for p in range(partitions)})
    produce_all(cluster, topic, [{"value": os.urandom(SIZE), "partition": p}
                                 for p in range(partitions)])
    return topic


@case
def calls_that_make_no_sense(cluster: Cluster) -> None:
    for words, said in [
            (["rebalance", "plan", "--brokers", "one"], "one"),
            (["rebalance", "plan", "--brokers", "99"], "99"),
            (["rebalance", "apply", "/nowhere"], "/nowhere"),
            (["rebalance", "apply", write({"partitions": []}), "--topic", "x"], "--topic"),
            (["broker", "drain"], "ID"), (["broker", "drain", "one"], "id"),
            (["broker", "drain", "1", "--throttle", "1000"], "--wait")]:
        out, err = at(cluster, *words, status=USAGE)
        assert said in err and not out, f"{words}: {err}"
    assert "99" in at(cluster, "broker", "drain", "99", status=FAILED)[1]
    assert "nothing" in at(cluster, "rebalance", "plan", "--topic", "nothing", status=FAILED)[1]


@case
def a_drain_waits_for_a_move_that_is_running(cluster: Cluster) -> None:
    """It comes before any topic with three replicas, for which there would be no room."""
    topic = moving_to_3(cluster, cluster.stop)
    words = [BIN + "/craft", "broker", "drain", "2", "--wait", "--bootstrap-server",
             cluster.address("broker-1")]
    with subprocess.Popen(words, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as run:
        try:
            assert run.stderr is not None and any(" partitions have" in line for line in run.stderr)
            assert run.poll() is None and 2 in cluster.metadata(topic).partitions[0].replicas
            cluster.start("broker-3")
            out, err = run.communicate(timeout=120)
        finally:
            run.kill()
    assert run.returncode == 0 and "holds nothing" in out, out + err
    with raw(cluster) as asker:
        assert not asker.list_reassignments()
    at(cluster, "broker", "drain", "2", "--undo")
    at(cluster, "topic", "delete", topic)
    cluster.settle()


@case
def what_is_refused_is_told_and_the_rest_moves(cluster: Cluster) -> None:
    topic = create_topic(cluster, unique("partly"), 1, 1)
    out, err = at(cluster, "rebalance", "apply", write({"version": 1, "partitions": [
        {"topic": topic, "partition": 0, "replicas": [2]},
        {"topic": topic, "partition": 7, "replicas": [2]}]}), status=FAILED)
    assert err.count(f"{topic}-7") == 1 and "1 of 2 partitions" in err and not out, out + err
    assert cluster.metadata(topic).partitions[0].replicas == [2]


@case
def what_is_uneven_is_made_even_under_load(cluster: Cluster) -> None:
    with Load(cluster):
        filled(cluster, 12, [1, 2])
        found = plan(cluster)
        assert found["partitions"] and all(p["why"] for p in found["partitions"])
        assert all(b["replicasThen"] > 0 for b in found["brokers"])
        before = shares(cluster)[0]
        assert gap(before) > 1
        moved = sum(len(set(p["replicas"]) - set(p["current"])) for p in found["partitions"])
        topics = [Counter(r for p in t.partitions.values() for r in p.replicas)
                  for t in cluster.metadata().topics.values()]
        assert moved <= sum(max(0, count - topic.total() // 4)
                            for topic in topics for count in topic.values()), found
        at(cluster, "rebalance", "apply", write(found), "--batch", "4")
    assert all(gap(counts) <= 1 for counts in shares(cluster)), shares(cluster)
    assert plan(cluster)["partitions"] == []
    out, _ = at(cluster, "rebalance", "apply")
    assert "nothing moved" in out


@case
def replicas_leave_a_rack_that_they_share(cluster: Cluster) -> None:
    topic = filled(cluster, 4, [1, 3])
    found = [p for p in plan(cluster)["partitions"] if p["topic"] == topic]
    assert len(found) == 4 and all("rack" in p["why"] for p in found), found
    at(cluster, "rebalance", "apply")
    for partition in cluster.metadata(topic).partitions.values():
        assert len({replica % RACKS for replica in partition.replicas}) == 2, partition.replicas


@case
def the_plan_is_a_file_of_kafkas_tool(cluster: Cluster) -> None:
    topic = filled(cluster, 8, [3, 4])
    path = write(plan(cluster, "--topic", topic))
    tool = [BIN + "/kafka-reassign-partitions", "--bootstrap-server", cluster.bootstrap,
            "--reassignment-json-file", path]
    run = subprocess.run([*tool, "--execute"], capture_output=True, text=True, timeout=30)
    assert run.returncode == 0 and "Successfully started" in run.stdout, run.stdout + run.stderr
    wait_for(lambda: "in progress" not in subprocess.run(
        [*tool, "--verify"], capture_output=True, text=True, timeout=30).stdout, 30, "moves end")
    cluster.settle()  # unlike `rebalance apply`, that tool does not wait for the brokers
    at(cluster, "rebalance", "apply")
    assert plan(cluster)["partitions"] == []


@case
def an_interrupted_move_goes_on_or_is_given_up(cluster: Cluster) -> None:
    topic = filled(cluster, 4, [1])
    target = {p: [2] for p in range(4)}
    path = write({"version": 1, "partitions": [
        {"topic": topic, "partition": p, "replicas": r} for p, r in target.items()]})
    words = [BIN + "/craft", "rebalance", "apply", path, "--throttle", SLOW, "--batch", "2",
             "--bootstrap-server", cluster.bootstrap]

    def interrupt() -> None:
        with subprocess.Popen(words, stderr=subprocess.PIPE, text=True) as run:
            assert run.stderr is not None
            line = run.stderr.readline()  # the first batch is on its way
            assert "of 4 partitions" in line, line
            run.send_signal(signal.SIGINT)
            assert "go on" in run.stderr.read()
            assert run.wait(30) == 130
    interrupt()
    assert throttles(cluster, topic), "the moves go on as slowly"
    at(cluster, "rebalance", "cancel")
    assert not throttles(cluster, topic)
    assert not json.loads(at(cluster, "partition", "reassign", "status", "--format", "json")[0])
    interrupt()
    at(cluster, "rebalance", "apply", path, "--throttle", "100000000")
    assert not throttles(cluster, topic)
    found = cluster.metadata(topic).partitions
    assert {p: found[p].replicas for p in found} == target
    assert all(len(messages) == 1 for messages in read_all(cluster, topic).values())


RATE, LIST = "leader.replication.throttled.rate", "leader.replication.throttled.replicas"


def stored_throttles(cluster: Cluster, *topics: str) -> dict[tuple[str, str], str]:
    """Of these topics and of brokers 1 and 2, with the undo log."""
    client = admin(cluster)
    asked = [*(ConfigResource("topic", t) for t in topics),
             *(ConfigResource("broker", b) for b in "12")]
    return {(resource.name, name): entry.value for resource in asked
            for name, entry in client.describe_configs([resource])[resource].result(20).items()
            if "throttle" in name and not entry.is_default}


def to(broker: int, *topics: str) -> str:
    return write({"version": 1, "partitions": [
        {"topic": t, "partition": 0, "replicas": [broker]} for t in topics]})


def reassign(cluster: Cluster, path: str, *words: str, by_controller: bool = False) -> str:
    """Returns the warnings of kafka-reassign-partitions."""
    server = (["--bootstrap-controller", cluster.address(cluster.active_controller())]
              if by_controller else ["--bootstrap-server", cluster.bootstrap])
    run = subprocess.run([BIN + "/kafka-reassign-partitions", *server, "--reassignment-json-file",
                          path, *words], capture_output=True, text=True, timeout=60)
    assert run.returncode == 0, run.stdout[-300:] + run.stderr
    return run.stderr


@case
def the_operators_throttles_outlast_every_command(cluster: Cluster) -> None:
    topic, starred = filled(cluster, 2, [1]), filled(cluster, 1, [1])
    own = {(topic, LIST): "1:1", (starred, LIST): "*", ("1", RATE): "77000000"}

    def store(resource: str, name: str, value: str | None) -> None:
        with raw(cluster) as asker:
            asker.set_config(BROKER if name == RATE else TOPIC, resource, name, value)

    def expect(wanted: dict[tuple[str, str], str]) -> None:
        wait_for(lambda: stored_throttles(cluster, topic, starred) == wanted, 10, str(wanted))

    for key, value in own.items():
        store(*key, value)
    for words in (["apply", to(2, topic)], ["cancel"],
                  ["apply", to(1, topic, starred), "--throttle", "99000000"]):
        at(cluster, "rebalance", *words)
        expect(own)

    # A running move keeps its throttle, whatever else begins or ends.
    cluster.stop("broker-3")
    stuck = [BIN + "/craft", "rebalance", "apply", to(3, topic), "--throttle", "88000000",
             "--bootstrap-server", cluster.address("broker-1")]
    with subprocess.Popen(stuck, stderr=subprocess.PIPE, text=True) as run:
        assert run.stderr is not None
        line = run.stderr.readline()
        run.kill()
    assert "0 of 1 partitions" in line, line
    reassign(cluster, to(2, starred), "--execute", "--additional", "--throttle", "99000000")
    at(cluster, "rebalance", "apply", to(2, starred))
    during = stored_throttles(cluster, topic)
    assert (during[topic, LIST], during["1", RATE]) == ("1:1,0:1", "99000000"), during
    own["2", RATE] = "66000000"
    store("2", RATE, own["2", RATE])
    cluster.start("broker-3")
    wait_until_known(cluster, topic, {0: [3]})
    at(cluster, "rebalance", "apply", to(3, topic))
    expect(own)

    reassign(cluster, to(1, topic), "--execute", "--throttle", "99000000")
    wait_until_known(cluster, topic, {0: [1]})
    for _ in range(2):
        reassign(cluster, to(1, topic), "--verify")
        expect(own)

    store(topic, LIST, "0:1")  # as the tool of Apache Kafka leaves it
    reassign(cluster, to(1, topic), "--verify")
    expect({(starred, LIST): "*"})
    store(starred, LIST, None)


@case
def an_additional_throttle_reaches_the_brokers_of_earlier_moves(cluster: Cluster) -> None:
    early, late = filled(cluster, 1, [1]), filled(cluster, 1, [2])
    cluster.stop("broker-3")
    cluster.wait_until_fenced(3)
    reassign(cluster, to(3, early), "--execute", "--throttle", "88000000")
    reassign(cluster, to(4, late), "--execute", "--additional", "--throttle", "99000000")
    cluster.settle()
    assert stored_throttles(cluster)["1", RATE] == "99000000"
    cluster.start("broker-3")
    wait_until_known(cluster, early, {0: [3]})
    wait_until_known(cluster, late, {0: [4]})
    at(cluster, "rebalance", "cancel")
    wait_for(lambda: not stored_throttles(cluster, early, late), 10, "no throttle")


def on_broker_1(cluster: Cluster, topics: list[str], config: dict[str, str]) -> list[str]:
    client = admin(cluster)
    for created in client.create_topics([NewTopic(t, 1, replica_assignment=[[1]], config=config)
                                         for t in topics]).values():
        created.result(30)
    cluster.settle()
    return topics


@case
def replicas_that_were_listed_before_stay_listed(cluster: Cluster) -> None:
    topic, = on_broker_1(cluster, [unique("listed")], {LIST: "0:1"})
    path = to(2, topic)
    reassign(cluster, path, "--execute", "--throttle", "99000000")
    wait_until_known(cluster, topic, {0: [2]})
    reassign(cluster, path, "--verify")
    cluster.settle()
    assert stored_throttles(cluster, topic) == {(topic, LIST): "0:1"}


@case
def a_move_of_listed_replicas_keeps_its_rates(cluster: Cluster) -> None:
    topic, other = on_broker_1(cluster, [unique("listed"), unique("other")],
                               {LIST: "0:1", LIST.replace("leader", "follower"): "0:3"})
    cluster.stop("broker-3")
    cluster.settle()
    reassign(cluster, to(3, topic), "--execute", "--throttle", SLOW)
    place(cluster, other, {0: [2]})
    during = stored_throttles(cluster)
    at(cluster, "rebalance", "cancel")
    assert during.get(("1", RATE)) == SLOW, during


@case
def a_cancel_at_the_controller_removes_the_rates(cluster: Cluster) -> None:
    topic, = on_broker_1(cluster, [unique("cancelled")], {})
    path = to(2, topic)
    reassign(cluster, path, "--execute", "--throttle", SLOW)
    wait_until_known(cluster, topic, {0: [2]})
    reassign(cluster, path, "--cancel", by_controller=True)
    cluster.settle()
    assert not stored_throttles(cluster, topic)


@case
def moves_that_overflow_the_undo_log_are_throttled(cluster: Cluster) -> None:
    topics = on_broker_1(cluster, [unique("long").ljust(240, "x") for _ in range(60)], {})
    path = to(2, *topics)
    assert "cannot be set" in reassign(cluster, path, "--execute", "--throttle", SLOW)
    at(cluster, "rebalance", "apply", path)
    assert len(throttles(cluster, topics[0])) == 4
    reassign(cluster, path, "--verify")
    cluster.settle()
    assert "cannot be set" in at(cluster, "rebalance", "apply", to(1, *topics),
                                 "--throttle", SLOW, "--batch", "60")[1]
    cluster.settle()
    assert not stored_throttles(cluster, *topics)
    client = admin(cluster)
    for deleted in client.delete_topics(topics).values():
        deleted.result(30)
    cluster.settle()


METADATA, LIST_MOVES = APIS["Metadata"].key, APIS["ListPartitionReassignments"].key


def moving_to_3(cluster: Cluster, hold: Callable[[str], None]) -> str:
    """A partition on its way from brokers 1 and 2 to 1 and 3, which is stopped or paused."""
    topic = filled(cluster, 1, [1, 2])
    hold("broker-3")
    with raw(cluster) as asker:
        assert asker.alter_reassignments({(topic, 0): [1, 3]}) == {(topic, 0): 0}
    wait_until_known(cluster, topic, {0: [1, 3, 2]})
    return topic


@case
def a_move_that_ends_while_a_plan_is_made_adds_no_replica(cluster: Cluster) -> None:
    topic = moving_to_3(cluster, cluster.stop)

    def ends_before_it_is_listed(key: int, ask: Callable[[], bytes]) -> bytes:
        if key == LIST_MOVES:
            cluster.start("broker-3")
            wait_until_known(cluster, topic, {0: [1, 3]})
        return ask()
    with relay(cluster.port("broker-1"), ends_before_it_is_listed) as address:
        out, _ = craft("rebalance", "plan", "--format", "json", "--timeout", "60",
                       "--bootstrap-server", address)
    assert sum(b["replicasThen"] for b in json.loads(out)["brokers"]) == \
        sum(shares(cluster)[0].values()), out


@case
def a_broker_that_has_not_heard_of_its_end_adds_none(cluster: Cluster) -> None:
    topic = moving_to_3(cluster, cluster.pause)
    old: list[bytes] = []

    def as_it_was(key: int, ask: Callable[[], bytes]) -> bytes:
        if key == METADATA and not old:
            old.append(ask())
        return old[0] if key == METADATA else ask()
    with relay(cluster.port("broker-1"), as_it_was) as address:
        craft("topic", "list", "--bootstrap-server", address)
        cluster.resume("broker-3")
        wait_until_known(cluster, topic, {0: [1, 3]})
        _, err = craft("broker", "drain", "2", "--wait", "--bootstrap-server", address,
                       status=FAILED, timeout=120)
    assert f"{topic}-0: INVALID_REPLICATION_FACTOR" in err, err
    assert cluster.metadata(topic).partitions[0].replicas == [1, 3]


@case
def a_move_that_somebody_gives_up_is_not_called_done(cluster: Cluster) -> None:
    topic = moving_to_3(cluster, cluster.stop)
    path = write({"version": 1, "partitions": [
        {"topic": topic, "partition": 0, "replicas": [1, 3]}]})
    words = [BIN + "/craft", "rebalance", "apply", path, "--timeout", "5", "--bootstrap-server",
             cluster.address("broker-1")]
    with subprocess.Popen(words, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as run:
        assert run.stderr is not None and "0 of 1 partitions" in run.stderr.readline()
        at(cluster, "rebalance", "cancel")
        out, err = run.communicate(timeout=30)
    assert run.returncode == FAILED and f"{topic}-0 does not have the planned" in err, out + err


@case
def a_drain_that_is_cancelled_is_undone(cluster: Cluster) -> None:
    def drained() -> Any:
        return json.loads(at(cluster, "rebalance", "status", "--format", "json")[0])[
            "drainedBrokers"]
    topic = moving_to_3(cluster, cluster.stop)
    at(cluster, "config", "set", "defaults", "craft.drained.brokers=1,2")
    assert "broker 2 is being drained" in at(cluster, "rebalance", "plan")[1]
    at(cluster, "rebalance", "cancel")
    assert drained() == [1], f"{topic}-0 was leaving broker 2"
    at(cluster, "broker", "drain", "1", "--undo")


@case
def a_move_can_be_turned_round_on_its_way(cluster: Cluster) -> None:
    topic = moving_to_3(cluster, cluster.stop)
    place(cluster, topic, {0: [1, 2]})
    assert cluster.metadata(topic).partitions[0].replicas == [1, 2]


@case
def a_broker_is_drained_and_comes_back(cluster: Cluster) -> None:
    with Load(cluster):
        out, _ = at(cluster, "broker", "drain", "4", "--wait")
        assert "holds nothing" in out
        replicas, leaders = shares(cluster)
        assert replicas[4] == 0 and leaders[4] == 0
        dirs = json.loads(at(cluster, "broker", "log-dirs", "4", "--format", "json")[0])
        assert all(d["partitions"] == 0 for d in dirs), dirs
        cluster.stop("broker-4")
        assert plan(cluster, "--brokers", "1,2,3")["brokers"][3]["replicasThen"] == 0
        cluster.start("broker-4")
        cluster.wait_until_unfenced(4)
        assert "no longer drained" in at(cluster, "rebalance", "apply")[1]
        assert gap(shares(cluster)[0]) <= 1


@case
def a_demoted_broker_keeps_its_replicas_and_leads_again_after_the_undo(cluster: Cluster) -> None:
    topic = create_topic(cluster, unique("demoted"), 1, 2)
    place(cluster, topic, {0: [2, 1]})
    wait_for(lambda: cluster.metadata(topic).partitions[0].replicas == [2, 1], 30, "it has moved")
    assert "broker 2 is demoted" in at(cluster, "broker", "demote", "2")[0]
    cluster.settle()
    partition = cluster.metadata(topic).partitions[0]
    assert partition.leader == 1 and sorted(partition.isrs) == [1, 2], partition
    assert "broker 2 is demoted" in at(cluster, "broker", "list")[1]
    assert "there is no broker 9" in at(cluster, "broker", "demote", "9", status=FAILED)[1]
    at(cluster, "broker", "demote", "2", "--undo")
    wait_for(lambda: cluster.metadata(topic).partitions[0].leader == 2, 30, "broker 2 leads")


@case
def what_cannot_leave_is_told_before_anything_moves(cluster: Cluster) -> None:
    topic = create_topic(cluster, unique("everywhere"), 1, 4)
    before = shares(cluster)
    _, err = at(cluster, "broker", "drain", "2", "--wait", status=FAILED)
    assert f"{topic}-0 has 4 replicas, and 3 brokers are left" in err, err
    assert "nothing was moved" in err
    assert shares(cluster) == before


@case
def a_dead_broker_gets_nothing_and_can_be_drained(cluster: Cluster) -> None:
    client = admin(cluster)
    for name, known in cluster.metadata().topics.items():
        if len(known.partitions[0].replicas) in (1, 4):  # nothing to copy from, or nowhere to go
            client.delete_topics([name])[name].result(30)
    lost = unique("lost")
    at(cluster, "topic", "create", lost, "--assignment", "3,1")
    at(cluster, "topic", "create", unique("saved"), "--assignment", "3:1")
    cluster.kill("broker-3")
    cluster.wait_until_fenced(3)
    held = shares(cluster)[0][3]
    topic = create_topic(cluster, unique("late"), 6, 1)
    place(cluster, topic, {p: [1] for p in range(6)})
    at(cluster, "rebalance", "apply")
    assert shares(cluster)[0][3] == held, "what it has stays, and nothing is added"
    for words in ["3"], ["3", "--wait"]:
        _, err = at(cluster, "broker", "drain", *words, status=FAILED)
        assert err.count("has no leader") == 1 and f"{lost}-0 has no leader" in err, err
        with raw(cluster) as asker:
            wait_for(lambda: not asker.list_reassignments(), 120, "the moves end")
        cluster.settle()
    assert shares(cluster)[0][3] == 1 < held
    at(cluster, "topic", "delete", lost)
    cluster.settle()
    at(cluster, "broker", "drain", "3", "--wait")
    assert shares(cluster)[0][3] == 0
    cluster.start("broker-3")


@case
def a_broker_that_was_unregistered_is_named_by_a_plan_and_can_be_drained(cluster: Cluster) -> None:
    for name in cluster.metadata().topics:
        at(cluster, "topic", "delete", name)
    topic = filled(cluster, 2, [1, 4])
    assert "is down" not in at(cluster, "rebalance", "plan")[1]
    cluster.kill("broker-4")
    cluster.wait_until_fenced(4)
    at(cluster, "broker", "unregister", "4")
    cluster.settle()
    assert at(cluster, "rebalance", "plan")[1].count("`craft broker drain 4 --wait`") == 1
    assert "holds nothing" in at(cluster, "broker", "drain", "4", "--wait")[0]
    assert all(sorted(p.isrs) == sorted(p.replicas) == [1, 2]
               for p in cluster.metadata(topic).partitions.values())
    assert "there is no broker 4" in at(cluster, "broker", "drain", "4", status=FAILED)[1]
    cluster.start("broker-4")
    cluster.wait_until_unfenced(4)
    at(cluster, "topic", "create", unique("successor"), "--assignment", "4")


main(needs_nodes=True, brokers=4, racks=RACKS, cluster_wide="craft.balancer.disk.percent=100")
