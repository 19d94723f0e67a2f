#!/usr/bin/python3
"""craft doctor names an object store that refuses, stalls or is missing on a node."""
import json

import tiers
from lib import Cluster, case, http_get, main, metric, produce_all, read_all, wait_for
from mock_s3 import MockS3

S3 = MockS3()


def expect(cluster: Cluster, target: str, result: str, words: str) -> None:
    def found() -> bool:
        status, out, _ = cluster.craft("doctor", "-b", cluster.bootstrap, "--format", "json",
                                       timeout=60)
        rows = [row for row in json.loads(out) if row["check"] == "object store"
                and (row["target"], row["result"]) == (target, result) and words in row["finding"]]
        assert status == 1 or not rows or result != "FAILED", out
        return bool(rows)
    wait_for(found, 60, f"{target}: {result}, {words}")


def expect_well(cluster: Cluster) -> None:
    for target in "broker 1", "backups":
        expect(cluster, target, "ok", "s3://")


@case
def a_store_is_trusted_when_each_verb_has_worked(cluster: Cluster) -> None:
    topic = tiers.new_topic(cluster, "verbs", replicas=1, local_retention_bytes=-2)

    def copies_nothing(words: str, local_ms: int) -> None:
        earlier = len(S3.requests)
        for target in "broker 1", "backups":
            expect(cluster, target, "FAILED", words)
        # Any refused request makes that finding, but only the broker's probe stops the copies.
        # When it begins the second one, it has the result of the first.
        wait_for(lambda: sum(method == "PUT" and path.endswith("broker-1.probe")
                             for method, path in S3.requests[earlier:]) >= 2, 60, "two probes")
        assert cluster.craft("config", "set", "topic", topic, f"local.retention.ms={local_ms}",
                             "-b", cluster.bootstrap)[0] == 0
        cluster.settle()
        end = tiers.offset(cluster, topic, 0, "latest")
        produce_all(cluster, topic, [{"value": b"kept"}])
        wait_for(lambda: metric(cluster.node("broker-1"), "craft_remote_copy_failing_partitions"),
                 60, "a copy is refused")
        assert tiers.offset(cluster, topic, 0, "latest-tiered") < end
        assert tiers.offset(cluster, topic, 0, "earliest-local") == 0
        S3.heal()
        tiers.wait_until_tiered(cluster, topic, 0, end + 1)
        expect_well(cluster)

    S3.inject("access denied", "DELETE", times=None)
    copies_nothing("cannot delete", -2)
    S3.inject("access denied", "GET", "/bkt/", times=None)  # listings work
    copies_nothing("cannot read", 1)
    tiers.wait_until_local_start(cluster, topic, 0, 2)


@case
def a_store_that_refuses_is_named_and_delays_no_producer(cluster: Cluster) -> None:
    topic = tiers.new_topic(cluster, "orders", replicas=1)
    expect_well(cluster)
    S3.inject("access denied", times=None)
    produce_all(cluster, topic, [{"value": b"kept"}], acks="all")
    for target in "broker 1", "backups":
        expect(cluster, target, "FAILED", "AccessDenied")
    console = json.loads(http_get(cluster.node("broker-1"), "/console/health")[1])
    assert "AccessDenied" in console["findings"][0]["finding"], console
    assert len(read_all(cluster, topic)[0]) == 1
    S3.heal()
    tiers.wait_until_tiered(cluster, topic, 0, 1)
    expect_well(cluster)


@case
def bulk_deletes_that_keep_failing_are_named(_: Cluster) -> None:
    """The probes delete single keys, and go on succeeding."""
    s3 = MockS3()
    cluster = Cluster("purges", controllers=1, brokers=1, overrides=[
        *tiers.settings(s3.settings()), "craft.remote.deleted.topic.grace.ms=0",
        "craft.http.listener=127.0.0.1:0"])
    cluster.start()

    def alerts() -> set[str]:
        """The targets for which CraftHealthError fires."""
        page = http_get(cluster.node("broker-1"), "/metrics")[1]
        return {line.split('target="')[1].split('"')[0] for line in page.splitlines()
                if line.startswith("craft_health_finding{") and 'severity="error"' in line
                and ('problem=""' in line or "problem=" not in line)}

    topics = [tiers.new_topic(cluster, name, replicas=1) for name in ("expires", "deleted")]
    s3.inject("internal error", "POST", times=None)
    for end in 1, 2:
        for topic in topics:
            produce_all(cluster, topic, [{"value": b"old"}])
            tiers.wait_until_tiered(cluster, topic, 0, end)
    for words in ("config", "set", "topic", topics[0], "retention.ms=1", "local.retention.ms=1"), \
            ("topic", "delete", topics[1]):
        assert cluster.craft(*words, "-b", cluster.bootstrap)[0] == 0
    expect(cluster, "purge", "FAILED", "InternalError")
    expect(cluster, "broker 1", "FAILED", "cannot delete their unused objects")
    wait_for(lambda: "purge" in alerts(), 60, "the alert's series")
    s3.heal()
    expect_well(cluster)
    wait_for(lambda: not alerts(), 60, "the alert ends")
    cluster.stop()


@case
def a_store_that_stalls_is_named(cluster: Cluster) -> None:
    S3.inject("stall", times=None)
    expect(cluster, "backups", "doubtful", "no backup has reached s3://")
    S3.heal()


@case
def a_node_without_a_store_is_named(cluster: Cluster) -> None:
    cluster.options += ["--override", "remote.log.storage.system.enable=false"]
    for node, target, words in [("controller-1", "backups", "the active controller has none"),
                                ("broker-1", "broker 1", "this broker has no store")]:
        cluster.stop(node)
        cluster.start(node)
        expect(cluster, target, "FAILED", words)


main(needs_nodes=True, controllers=1, brokers=1,
     overrides=[*tiers.settings(S3.settings()), "craft.remote.timeout.ms=60000",
                "craft.http.listener=127.0.0.1:0"])
