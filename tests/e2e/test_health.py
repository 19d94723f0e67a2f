"""What `craft broker list` says of brokers that are not well: who, since when, why."""
import json
import re
import time

from confluent_kafka import Consumer, TopicPartition

from lib import case, main, new_topic, produce_all, unique, wait_for

TIME = re.compile(r"^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d\d\dZ$")


def broker_list(cluster, *words):
    """(exit status, rows by id, complaints)"""
    words = words or ("--bootstrap-server", cluster.bootstrap)
    status, out, err = cluster.craft("broker", "list", *words, "--format", "json", timeout=20)
    return status, {row["id"]: row for row in json.loads(out)}, err


def wait_until(cluster, condition, what):
    def look():
        status, rows, err = broker_list(cluster)
        return (rows, err) if condition(status, rows) else None
    return wait_for(look, 30, what)


def is_whole(status, rows):
    return status == 0 and all(row["state"] == "serving" for row in rows.values())


@case
def a_whole_cluster_is_well(cluster):
    rows, err = wait_until(cluster, is_whole, "all brokers serve")
    assert err == ""
    assert len(rows) == 3
    for row in rows.values():
        assert TIME.match(row["since"]), row
        assert row["heartbeatAgeMs"] < 9000, row
        assert row["behindMs"] < 10000, row


@case
def a_killed_broker_is_told_with_the_reason(cluster):
    before = time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime())
    cluster.kill("broker-2")
    rows, err = wait_until(cluster, lambda _, rows: rows[2]["fenced"], "broker 2 is fenced")
    assert rows[2]["state"] == "fenced"
    assert rows[2]["why"].startswith("broker 2: its heartbeat connection closed"), rows[2]
    assert rows[2]["since"] >= before, (rows[2], before)
    assert "broker 2 is fenced: broker 2: its heartbeat connection closed" in err, err
    assert rows[1]["state"] == rows[3]["state"] == "serving"

    # It is in the log, not in a controller's memory.
    cluster.kill(cluster.active_controller())
    again, _ = wait_until(cluster, lambda status, rows: status == 1 and rows[2]["since"],
                          "the next controller tells")
    assert (again[2]["since"], again[2]["why"]) == (rows[2]["since"], rows[2]["why"])
    cluster.start()
    wait_until(cluster, is_whole, "all brokers serve again")


@case
def a_broker_that_was_stopped_in_order_is_told_as_such(cluster):
    cluster.stop("broker-3")
    rows, _ = wait_until(cluster, lambda _, rows: rows[3]["fenced"], "broker 3 is fenced")
    assert rows[3]["why"].startswith("BrokerHeartbeat of node 3 from 127.0.0.1"), rows[3]
    assert rows[3]["why"].endswith(": the broker shuts down"), rows[3]
    controllers = ",".join(cluster.address(node) for node in cluster.controllers)
    status, asked, _ = broker_list(cluster, "--bootstrap-controller", controllers)
    assert status == 1
    assert asked[3]["why"] == rows[3]["why"]
    assert asked[3]["port"] == cluster.port("broker-3")
    cluster.start()
    wait_until(cluster, is_whole, "all brokers serve again")


@case
def without_controllers_nobody_is_well(cluster):
    for node in cluster.controllers:
        cluster.pause(node)
    try:
        status, rows, err = broker_list(cluster, "--bootstrap-server", cluster.bootstrap,
                                        "--timeout", "3")
        assert status == 1 and err, "what nobody can tell is not well"
        assert all(row["since"] is None for row in rows.values())
    finally:
        for node in cluster.controllers:
            cluster.resume(node)
    wait_until(cluster, is_whole, "all brokers serve again")


def doctor(cluster):
    """The findings of craft doctor that are not ok, by what they are about."""
    out = cluster.craft("doctor", "--bootstrap-server", cluster.bootstrap, "--format", "json",
                        timeout=60)[1]
    return {(row["check"], row["target"]): row for row in json.loads(out) if row["result"] != "ok"}


def behind(cluster, topic, group):
    """The group has committed the first of two records, of which the other is old."""
    old_ms = int(time.time() * 1000) - 600_000
    produce_all(cluster, topic, ({"value": b"x", "partition": 0, "timestamp": old_ms}
                                 for _ in range(2)))
    consumer = Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": group})
    consumer.commit(offsets=[TopicPartition(topic, 0, 1)], asynchronous=False)
    consumer.close()


@case
def the_doctor_finds_what_is_wrong_and_what_mends_it(cluster):
    topic = new_topic(cluster, "sick", min_insync_replicas=3)
    group = unique("slow")
    behind(cluster, topic, group)
    assert cluster.craft("config", "set", "broker", "2", "message.max.bytes=2000000",
                         "--bootstrap-server", cluster.bootstrap)[0] == 0
    cluster.kill("broker-3")

    def missed():
        found = doctor(cluster)
        row = found.get(("broker", "broker 3"))
        return found if row and "does not serve" in row["finding"] else None
    found = wait_for(missed, 30, "broker 3 is missed")
    assert "craft broker unregister 3" in found["broker", "broker 3"]["advice"], found
    assert f"craft group delete {group}" in found["group", group]["advice"], found
    assert f"topic {topic} min.insync.replicas=2" in found["replicas", topic]["advice"], found
    assert "message.max.bytes" in found["settings", "all brokers"]["finding"], found
    cluster.start()
    wait_until(cluster, is_whole, "all brokers serve again")


@case
def top_shows_the_cluster(cluster):
    topic = new_topic(cluster, "top", 2)
    group = unique("top")
    behind(cluster, topic, group)
    status, out, err = cluster.craft("top", "--interval", "1", "--bootstrap-server",
                                     cluster.bootstrap, timeout=60)
    assert status == 0 and not err, err
    assert "\x1b" not in out, "nobody looks at a terminal"
    lines = [line.split() for line in out.splitlines()]
    assert [topic, "2", "0"] in [line[:3] for line in lines], out
    assert [group, "0", "1"] in [line[:3] for line in lines], out
    assert ["1", "serves"] in [line[:2] for line in lines], out


main(needs_nodes=True)
