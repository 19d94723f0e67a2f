#!/usr/bin/python3
"""A cluster shows what its topics can lose, and `craft topic harden` ends that."""
import json
import re
import shutil
import signal
import subprocess
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from confluent_kafka import Producer

from advice import DEADLINE_S, advised, doctor, findings, follow, paste
from cli_lib import FAILED, USAGE, at, craft, json_at
from lib import (BIN, Cluster, case, http_get, main, metric, produce_all, read_all,
                 require_free_space, unique, wait_for)
from wire import Connection

MIN_ISR, UNCLEAN = "min.insync.replicas", "unclean.leader.election.enable"
FLUSH, IGNORED = "log.flush.interval.messages", "craft.ignored.file.lines"


def create(cluster: Cluster, assignment: str, *settings: str) -> str:
    name = unique("t")
    at(cluster, "topic", "create", name, "--assignment", assignment,
       *(word for setting in settings for word in ("--config", setting)))
    return name


def marks(cluster: Cluster) -> dict[str, str]:
    return {row["name"]: row["exposure"] for row in json_at(cluster, "topic", "list")}


def partitions(cluster: Cluster, topic: str) -> list[dict[str, Any]]:
    return list(json_at(cluster, "topic", "describe", topic)[0]["partitions"])


def own_settings(cluster: Cluster, topic: str) -> dict[str, str]:
    return dict(json_at(cluster, "topic", "describe", topic)[0]["configs"])


def console(cluster: Cluster, path: str) -> Any:
    return json.loads(http_get(cluster.node("broker-1"), f"/console/{path}")[1])


def console_marks(cluster: Cluster) -> dict[str, str]:
    return {row["name"]: row.get("exposure", "nothing")
            for row in console(cluster, "topics")["topics"]}


def exposed(cluster: Cluster) -> dict[str, str]:
    return {row["target"]: f"{row['finding']}; {row['advice']}"
            for row in findings(cluster.bootstrap) if row["kind"] == "exposed"}


def find_coordinator(cluster: Cluster, node: str, key_type: int = 0) -> None:
    with Connection("127.0.0.1", cluster.port(node)) as broker:
        wait_for(lambda: broker.call("FindCoordinator", 3, Key="g", KeyType=key_type)["ErrorCode"]
                 == 0, DEADLINE_S, "the internal topic")


@contextmanager
def writes(cluster: Cluster, *topics: str, size: int = 10) -> Iterator[None]:
    """Nothing is retried, so that each refusal shows."""
    producer = Producer({"bootstrap.servers": cluster.bootstrap, "retries": 0, "linger.ms": 0})
    errors: list[object] = []
    has_ended = threading.Event()

    def write() -> None:
        while True:
            for topic in topics:
                producer.produce(topic, bytes(size), on_delivery=lambda e, _: errors.append(e))
            producer.flush(DEADLINE_S)
            if has_ended.wait(0.02):
                return
    thread = threading.Thread(target=write)
    thread.start()
    try:
        wait_for(lambda: errors, DEADLINE_S, "the first write")
        yield
    finally:
        has_ended.set()
        thread.join()
    assert not any(errors), set(map(str, errors))


@case
def every_view_agrees_and_one_command_hardens_what_nobody_chose(cluster: Cluster) -> None:
    craft("topic", "harden", "-b", cluster.bootstrap, status=USAGE)
    assert "none" in at(cluster, "topic", "harden", "none", status=FAILED)[1]
    sole, pair, wide = (create(cluster, each) for each in ("1,2,4", "1:4,3:2", "1:2:3:4"))
    strict = create(cluster, "2:3", f"{MIN_ISR}=2")
    chosen = create(cluster, "3", f"{MIN_ISR}=1", "flush.messages=100", f"{UNCLEAN}=true")
    find_coordinator(cluster, "broker-1")
    at(cluster, "config", "set", "topic", "__consumer_offsets", f"{MIN_ISR}=1")
    before = marks(cluster)
    assert before == console_marks(cluster) == {
        sole: "one disk (one replica)", pair: "one disk (two replicas, so a minimum ISR of 1)",
        wide: "nothing", strict: "nothing",
        "__consumer_offsets": "one disk (a minimum ISR of 1 by the topic's setting)",
        chosen: "one disk (one replica; chosen), "
                "a power cut (unsynced by the topic's setting; chosen)"}, before
    [(cause, text)] = exposed(cluster).items()
    assert cause == "one disk" and "of 3 topics: __consumer_offsets (committed offsets)" in text
    assert f"1 topic by choice: {chosen}" in text, text
    assert console(cluster, "health")["exposedTopics"] == 4
    wait_for(lambda: [metric(cluster.node("broker-2"), "craft_topics_exposed", cause=each)
                      for each in ("disk", "power_cut", "late_replica")] == [4, 1, 0],
             DEADLINE_S, "the gauges")
    assert "afterwards, one disk can lose" in at(cluster, "upgrade", "plan")[1]

    said = at(cluster, "topic", "harden", "--all", "--dry-run")[0]
    assert f"{sole}: 3 of its partitions would get" in said, said
    assert f"{MIN_ISR} would be removed" in said, said
    assert marks(cluster) == before
    produce_all(cluster, sole, [{"value": b"kept", "partition": 0}])
    old = {topic: partitions(cluster, topic) for topic in (sole, pair, wide, strict, chosen)}
    with writes(cluster, sole, pair, strict):
        said = follow(cluster.bootstrap, "exposed",
                      lambda: bool(partitions(cluster, sole)[0]["leader"] == 1))
    assert read_all(cluster, sole)[0][0].value() == b"kept"
    assert f"{chosen} is skipped" in said and "Nothing is left" not in said, said
    assert said.splitlines()[-1].startswith("1 topic can still lose records"), said
    for topic, count in (sole, 3), (pair, 3), (wide, 4), (strict, 3), (chosen, 1):
        for was, now in zip(old[topic], partitions(cluster, topic)):
            assert now["leader"] == was["leader"] and len(now["isr"]) == count, now
            assert now["replicas"][:len(was["replicas"])] == was["replicas"], now
    for now in partitions(cluster, sole):  # brokers 1 and 4 share a rack
        assert not {1, 4} <= set(now["replicas"]), now
    assert own_settings(cluster, strict) == {MIN_ISR: "2"}
    [command] = advised(said)
    assert "Nothing is left" in paste(command).stdout
    cluster.settle()
    assert own_settings(cluster, chosen) == {} and set(marks(cluster).values()) == {"nothing"}
    at(cluster, "topic", "delete", sole, pair, wide, strict, chosen)


@case
def a_stored_flush_setting_is_a_choice_that_a_name_overrides(cluster: Cluster) -> None:
    topic = create(cluster, "1:2:3")
    at(cluster, "config", "set", "defaults", f"{FLUSH}=1000")
    at(cluster, "topic", "harden", "--all")
    assert marks(cluster)[topic] == "a power cut (unsynced by the cluster's setting; chosen)"
    assert not exposed(cluster)
    at(cluster, "topic", "harden", topic)
    assert marks(cluster)[topic] == "nothing"
    at(cluster, "config", "unset", "defaults", FLUSH)
    at(cluster, "topic", "delete", topic)


@case
def weak_lines_end_without_an_edit_or_a_restart(cluster: Cluster) -> None:
    def restart(node: str, *lines: str) -> None:
        cluster.stop(node)
        cluster.start(node, overrides=lines)
        cluster.active_controller()
        cluster.wait_until_whole()

    def in_effect() -> dict[str, tuple[str, str]]:
        return {row["name"]: (row["value"], row["source"])
                for row in json_at(cluster, "config", "get", "broker", "3", FLUSH, factor, strict)}

    def registrations() -> int:
        return cluster.log_text("broker-3").count("lifecycle: registered")
    factor, strict = "offsets.topic.replication.factor", "transaction.state.log.min.isr"
    of_controller = f"{UNCLEAN}=true", "default.replication.factor=2"
    of_broker = f"{MIN_ISR}=1", f"{FLUSH}=10000", f"{factor}=1", "share.coordinator.state.topic." \
        "min.isr=1"
    topic = create(cluster, "1:2:3")
    find_coordinator(cluster, "broker-1")  # the line about its topic is harmless for now
    restart("controller-1", *of_controller)
    restart("broker-3", *of_broker, f"{strict}=3")
    mark = ("one disk (a minimum ISR of 1 by the cluster's setting), a power cut (unsynced by a "
            "broker's file), a late replica (unclean elections by a controller's file)")
    wait_for(lambda: marks(cluster)[topic] == console_marks(cluster)[topic] == mark, DEADLINE_S,
             "the marks")
    restart("broker-1")

    def settled_marks() -> list[str]:
        listed = console(cluster, "topics")
        return [row.get("exposure", "nothing") for row in listed["topics"]
                if row["name"] == topic and not listed.get("pending")]
    assert wait_for(settled_marks, DEADLINE_S, "the first survey") == [mark]
    assert f"files have {UNCLEAN}=true; give" in exposed(cluster)["a late replica"]
    assert sum(row["kind"] == "controller_differs" for row in findings(cluster.bootstrap)) == 2
    said = at(cluster, "topic", "harden", topic, status=FAILED)[0]
    assert "the cluster stores" in said and f"controller 3001 obeys {UNCLEAN}=true" in said, said
    assert f"{IGNORED} would be extended" in at(cluster, "topic", "harden", "--all", "--dry-run")[0]
    cluster.stop("broker-4")
    cluster.wait_until_fenced(4)
    assert "are not known" in at(cluster, "topic", "harden", "--all", status=FAILED)[0]
    cluster.start("broker-4")
    cluster.wait_until_whole()
    assert IGNORED not in at(cluster, "config", "get", "defaults")[0]

    before = registrations()
    with writes(cluster, topic):
        said = follow(cluster.bootstrap, "exposed", lambda: True, target="a late replica")
    assert f"the cluster: {MIN_ISR} is removed" in said and "release 0.11.0" in said, said
    for text in said, doctor(cluster.bootstrap):
        found = {node: (Path(path).name, set(lines.split(","))) for node, path, lines in re.findall(
            r"(\w+ \d+)(?:: it)? ignores these lines of (\S+): (\S+)", text)}
        assert found == {"controller 3001": ("controller-1.properties", set(of_controller)),
                         "broker 3": ("broker-3.properties", set(of_broker))}, text
    assert marks(cluster)[topic] == "nothing" and not exposed(cluster)
    assert in_effect() == {FLUSH: ("1", "default"), factor: ("3", "default"), strict: ("3", "file")}
    new = unique("new")
    at(cluster, "topic", "create", new)
    assert len(partitions(cluster, new)[0]["replicas"]) == 3
    assert 0 < before == registrations()

    restart("controller-1", *of_controller)
    restart("broker-3", *of_broker)
    assert not exposed(cluster)
    for node, lines in ("controller-1", of_controller), ("broker-3", of_broker):
        assert sorted(re.findall(r'a line has no effect.* line="(\S+)"',
                                 cluster.log_text(node))) == sorted(lines)
    [undo] = re.findall(r"`(craft config unset [^`]+)`", said)
    assert paste(undo).returncode == 0
    wait_for(lambda: marks(cluster)[topic] == mark, DEADLINE_S, "the effect of the lines")

    at(cluster, "config", "set", "defaults", f"{FLUSH}=1000")
    assert FLUSH not in at(cluster, "topic", "harden", "--all")[0]
    restart("controller-1")
    restart("broker-3")
    at(cluster, "config", "unset", "defaults", FLUSH, IGNORED)
    at(cluster, "topic", "delete", topic, new)


@case
def internal_topics_that_come_later_get_the_defaults(_: Cluster) -> None:
    cluster = Cluster("grown", controllers=1, overrides=[
        "offsets.topic.replication.factor=1", "transaction.state.log.replication.factor=1",
        "transaction.state.log.min.isr=1", "default.replication.factor=1",
        "offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1"])
    cluster.start()
    at(cluster, "topic", "harden", "--all")
    for key_type in 0, 1:
        find_coordinator(cluster, "broker-2", key_type)
    cluster.settle()
    assert marks(cluster) == {"__consumer_offsets": "nothing", "__transaction_state": "nothing"}
    assert not [row for row in findings(cluster.bootstrap) if row["check"] != "disk"]
    cluster.end()


@case
def a_cluster_that_has_shrunk_still_creates_its_internal_topics(_: Cluster) -> None:
    cluster = Cluster("shrunk", controllers=0, combined=1, overrides=[
        "transaction.state.log.replication.factor=1", "transaction.state.log.min.isr=1",
        "transaction.state.log.num.partitions=1", "default.replication.factor=1",
        "offsets.topic.replication.factor=1"])
    cluster.start()
    at(cluster, "topic", "harden", "--all")
    cluster.stop("broker-3")
    cluster.wait_until_fenced(3)
    at(cluster, "broker", "unregister", "3")
    find_coordinator(cluster, "broker-2", 1)
    cluster.settle()
    assert len(partitions(cluster, "__transaction_state")[0]["replicas"]) == 2
    assert MIN_ISR not in own_settings(cluster, "__transaction_state")
    cluster.end()


@case
def a_file_that_is_in_effect_and_cannot_be_read_is_not_called_safe(cluster: Cluster) -> None:
    topic, own = create(cluster, "1:2:3"), create(cluster, "1:2:3", f"{UNCLEAN}=false")
    cluster.stop("broker-4")
    cluster.wait_until_fenced(4)
    assert marks(cluster)[topic] == "nothing"
    cluster.start("broker-4")
    cluster.wait_until_whole()
    cluster.stop("controller-1")
    found = marks(cluster)
    assert (found[topic], found[own]) == ("unknown", "nothing"), found
    cluster.kill("broker-4")  # without a controller, it stays unfenced
    assert marks(cluster)[own] == "unknown"
    cluster.start("controller-1")
    cluster.start("broker-4")
    cluster.wait_until_whole()
    at(cluster, "topic", "delete", topic, own)


@case
def the_default_throttle_leaves_a_brokers_own_rate(cluster: Cluster) -> None:
    def rate(broker: str) -> str:
        return str(json_at(cluster, "config", "get", "broker", broker, name)[0]["value"])
    name, topic = "leader.replication.throttled.rate", create(cluster, "1")
    produce_all(cluster, topic, [{"value": bytes(900_000)}] * 8)
    at(cluster, "config", "set", "broker", "1", f"{name}=1")
    with subprocess.Popen([f"{BIN}/craft", "topic", "harden", topic, "-b", cluster.bootstrap],
                          stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as run:
        try:
            wait_for(lambda: len(partitions(cluster, topic)[0]["replicas"]) == 3, DEADLINE_S,
                     "the replicas that are being added")
            cluster.settle()
            assert (rate("1"), rate("2")) == ("1", "50000000")
        finally:
            at(cluster, "topic", "delete", topic)
        out, err = run.communicate(timeout=DEADLINE_S)
    assert "at up to 50000000 bytes a second" in out, out
    assert err.count(f"broker 1 keeps its lower {name}=1;") == 1 and "broker 2" not in err, err
    assert rate("1") == "1"
    at(cluster, "config", "unset", "broker", "1", name)


@case
def what_cannot_be_done_now_is_skipped_or_refused(cluster: Cluster) -> None:
    offline, behind = create(cluster, "4,1"), create(cluster, "1:2:4", f"{MIN_ISR}=1")
    cluster.stop("broker-4")
    cluster.wait_until_fenced(4)
    said = at(cluster, "topic", "harden", offline, behind, status=FAILED)[0]
    assert f"{offline}-0 is skipped: it has no leader" in said and f"{behind} is not done" in said
    assert [len(each["replicas"]) for each in partitions(cluster, offline)] == [1, 3]
    assert own_settings(cluster, behind) == {MIN_ISR: "1"}
    at(cluster, "config", "set", "defaults", "craft.drained.brokers=3")
    assert "there are 2" in at(cluster, "topic", "harden", "--all", status=FAILED)[1]
    at(cluster, "config", "unset", "defaults", "craft.drained.brokers")
    cluster.start("broker-4")
    cluster.wait_until_whole()
    at(cluster, "feature", "downgrade", "craft.defaults.version=0")
    assert "feature upgrade --latest" in at(cluster, "topic", "harden", behind, status=FAILED)[1]
    at(cluster, "feature", "upgrade", "--latest")
    at(cluster, "config", "set", "defaults", "craft.balancer.disk.percent=20")
    disk = shutil.disk_usage(cluster.dir)
    if disk.free < disk.total * 0.89:  # a plan may fill it to a tenth; no limit is lower
        said = at(cluster, "topic", "harden", offline, behind, status=FAILED)[1]
        assert "too little space" in said, said
    assert len(partitions(cluster, offline)[0]["replicas"]) == 1
    assert own_settings(cluster, behind) == {MIN_ISR: "1"}
    at(cluster, "config", "unset", "defaults", "craft.balancer.disk.percent")
    at(cluster, "topic", "delete", offline, behind)


@case
def a_move_that_does_not_gain_is_reported_and_can_be_resumed(cluster: Cluster) -> None:
    topic, leaving = create(cluster, "1", f"{MIN_ISR}=1"), create(cluster, "2")
    for each in topic, leaving:
        produce_all(cluster, each, [{"value": bytes(900_000)}] * 8)
    plan = Path(cluster.dir, "leaving.json")
    plan.write_text(json.dumps({"version": 1, "partitions": [
        {"topic": leaving, "partition": 0, "replicas": [3]}]}))
    subprocess.run([f"{BIN}/kafka-reassign-partitions", "--execute", "--throttle", "1",
                    "--reassignment-json-file", plan, "--bootstrap-server", cluster.bootstrap],
                   capture_output=True, check=True)
    with writes(cluster, topic, size=5000), subprocess.Popen(
            [f"{BIN}/craft", "topic", "harden", topic, leaving, "--throttle", "1", "-b",
             cluster.bootstrap], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as run:
        assert run.stderr is not None and run.stdout is not None
        assert any("do not gain" in line for line in run.stderr)
        run.send_signal(signal.SIGINT)
        assert f"{leaving}-0 is skipped: it is being reassigned" in run.stdout.read()
    assert own_settings(cluster, topic)[MIN_ISR] == "1"
    at(cluster, "topic", "delete", leaving)
    with writes(cluster, topic):
        said = at(cluster, "topic", "harden", topic)[0]
    assert int(re.findall(r"(\d+) bytes are to be copied", said)[0]) > 1_000_000, said
    assert own_settings(cluster, topic) == {} and marks(cluster)[topic] == "nothing"
    at(cluster, "topic", "delete", topic)


@case
def a_partition_that_is_reassigned_before_its_turn_is_left_alone(cluster: Cluster) -> None:
    slow = create(cluster, ",".join("1" * 20), f"{MIN_ISR}=2")  # it fills the first batch
    later = f"{slow}-later"
    at(cluster, "topic", "create", later, "--assignment", "1,1")
    produce_all(cluster, slow, [{"value": bytes(900_000), "partition": 0}] * 8)
    targets = [[1, 2, 3, 4], [4]]
    plan = Path(cluster.dir, "later.json")
    plan.write_text(json.dumps({"version": 1, "partitions": [
        {"topic": later, "partition": n, "replicas": each} for n, each in enumerate(targets)]}))
    with subprocess.Popen(
            [f"{BIN}/craft", "topic", "harden", slow, later, "--throttle", "1", "-b",
             cluster.bootstrap], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as run:
        try:
            assert run.stderr is not None
            assert any("have been reassigned" in line for line in run.stderr)
            wait_for(lambda: all(len(each["replicas"]) == 3 for each in partitions(cluster, slow)),
                     DEADLINE_S, "the replicas that are being added")
            assert marks(cluster)[slow] == "one disk (one replica)"
            at(cluster, "partition", "reassign", "apply", str(plan))
            wait_for(lambda: [each["replicas"] for each in partitions(cluster, later)] == targets,
                     DEADLINE_S, "the other move")
        finally:
            at(cluster, "topic", "delete", slow)
        said = run.stderr.read()
    assert [each["replicas"] for each in partitions(cluster, later)] == targets, said
    assert f"{later}-1 is skipped" in said and run.returncode == FAILED, said
    assert own_settings(cluster, later) == {}
    at(cluster, "topic", "delete", later)


@case
def each_missing_permission_is_a_refusal_before_any_change(_: Cluster) -> None:
    cluster = Cluster("guarded", controllers=1, overrides=[
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "allow.everyone.if.no.acl.found=true"])
    cluster.start()
    topic = create(cluster, "1", f"{MIN_ISR}=1")
    for resource in ["topic", topic], ["cluster"]:
        at(cluster, "acl", "add", "allow", "User:*", "all", *resource)
    for denied in (["describe-configs", "topic", topic], ["describe-configs", "cluster"],
                   ["alter-configs", "topic", topic], ["alter-configs", "cluster"],
                   ["alter", "cluster"]):  # the last one cannot be taken back
        at(cluster, "acl", "add", "deny", "User:ANONYMOUS", *denied)
        cluster.settle()
        assert "authoriz" in at(cluster, "topic", "harden", topic, status=FAILED)[1].lower()
        if denied[:2] == ["describe-configs", "topic"]:
            assert marks(cluster) == {topic: "unknown"}
        if denied[0] != "alter":
            at(cluster, "acl", "remove", "deny", "User:ANONYMOUS", *denied)
    assert own_settings(cluster, topic) == {MIN_ISR: "1"}
    assert len(partitions(cluster, topic)[0]["replicas"]) == 1
    cluster.end()


@case
def an_added_disk_fills(_: Cluster) -> None:
    def counts() -> list[int]:
        return [row["partitions"] for row in json_at(cluster, "broker", "log-dirs")]
    cluster = Cluster("disks", controllers=1, brokers=1, log_dirs=3)
    cluster.start()
    _first, *others = (row["logDir"] for row in json_at(cluster, "broker", "log-dirs"))
    at(cluster, "config", "set", "broker", "1", f"cordoned.log.dirs={','.join(others)}")
    topic = create(cluster, ",".join("1" * 12))
    produce_all(cluster, topic, ({"value": b"%d" % n, "partition": n} for n in range(12)))
    assert at(cluster, "broker", "balance-dirs", "1")[0].startswith("0 ") and counts() == [12, 0, 0]
    at(cluster, "config", "unset", "broker", "1", "cordoned.log.dirs")
    at(cluster, "config", "set", "defaults", "craft.balancer.disk.percent=20")
    disk = shutil.disk_usage(cluster.dir)
    if disk.free < disk.total * 0.89:
        assert at(cluster, "broker", "balance-dirs", "1")[0].startswith("0 ")
    at(cluster, "config", "unset", "defaults", "craft.balancer.disk.percent")
    obstacles = [Path(other, f"{topic}-{n}") for other in others for n in range(12)]
    for obstacle in obstacles:
        (obstacle / "in-the-way").mkdir(parents=True)
    said = at(cluster, "broker", "balance-dirs", "1", status=FAILED)[1]
    assert "8 of 8 moves have failed" in said, said
    for obstacle in obstacles:
        shutil.rmtree(obstacle)
    with writes(cluster, topic):
        assert at(cluster, "broker", "balance-dirs", "1")[0].startswith("8 ")
    assert counts() == [4, 4, 4] and at(cluster, "broker", "balance-dirs", "1")[0].startswith("0 ")
    assert {n: found[0].value() for n, found in read_all(cluster, topic).items()} == \
        {n: b"%d" % n for n in range(12)}
    cluster.end()


require_free_space()
main(needs_nodes=True, controllers=1, brokers=4, racks=3,
     broker=["craft.http.listener=127.0.0.1:0"], overrides=["offsets.topic.num.partitions=3"])
