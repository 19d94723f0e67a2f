#!/usr/bin/python3
"""What the leader of a tiered partition does: uploads, retention, DeleteRecords, the sweep.
KAFKA-… names a regression of Apache Kafka that a case would show."""
import glob
import json
import os
import shutil
import struct
import time
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import lib
import moves
import tiers
from batches import batch
from lib import Cluster, Error, case, main, metric, read_all, wait_for
from wire import Connection

STORE = tiers.new_store()
OLD_FORMATS = os.path.join(lib.ROOT, "tests/unit/store/fixtures/old-formats")
PATIENCE_S = 60
EARLIEST, EARLIEST_LOCAL, LATEST_TIERED = -2, -4, -5
RECORDS, VALUE = 2, b"v" * 150000  # three such batches fill a segment
BATCH_BYTES = len(batch([0] * RECORDS, value=VALUE))
OF_TOPIC = "kafka_server_brokertopicmetrics_remote"
Body = dict[str, Any]


def call(cluster: Cluster, node: int, api: str, version: int, **fields: Any) -> Body:
    with Connection("127.0.0.1", cluster.port(f"broker-{node}"), PATIENCE_S) as broker:
        return dict(broker.call(api, version, **fields))


class Partition:
    """The only one of a new topic, whose closed segments leave the disks once they are copied."""

    def __init__(self, cluster: Cluster, name: str, replicas: tuple[int, ...] = (1, 2),
                 **config: object) -> None:
        self.cluster, self.topic, self.leader = cluster, lib.unique(name), replicas[0]
        config = {"remote_storage_enable": "true", "segment_bytes": 1 << 20,
                  "local_retention_bytes": 1, "file_delete_delay_ms": 0, **config}
        self.craft("topic", "create", self.topic, "--assignment", ":".join(map(str, replicas)),
                   *(word for key, value in config.items()
                     for word in ("--config", f"{key.replace('_', '.')}={value}")))
        cluster.settle()
        self.id = cluster.craft_json("topic", "describe", self.topic, "-b",
                                     cluster.bootstrap)[0]["topicId"]
        self.end = 0

    def craft(self, *words: str) -> None:
        status, _, err = self.cluster.craft(*words, "-b", self.cluster.bootstrap,
                                            timeout=PATIENCE_S)
        assert status == 0, err

    def configure(self, *settings: str) -> None:
        self.craft("config", "set", "topic", self.topic, *settings)

    def call(self, api: str, version: int, **fields: Any) -> Body:
        return call(self.cluster, self.leader, api, version, **fields)

    def produce(self, batches: int, age_ms: int = 0, value: bytes = VALUE) -> int:
        """Returns the log start offset of the last response."""
        data = bytes(batch([int(time.time() * 1000) - age_ms] * RECORDS, value=value))
        self.offset(EARLIEST)  # it leads
        for _ in range(batches):
            response = self.call("Produce", 9, Acks=-1, TimeoutMs=60000, TopicData=[
                {"Name": self.topic, "PartitionData": [{"Index": 0, "Records": data}]}]
            )["Responses"][0]["PartitionResponses"][0]
            assert (response["ErrorCode"], response["BaseOffset"]) == (0, self.end), response
            self.end += RECORDS
        return int(response["LogStartOffset"])

    def offset(self, which: int) -> int:
        def listed() -> Body | None:
            found = self.call("ListOffsets", 9, ReplicaId=-1, Topics=[{
                "Name": self.topic, "Partitions": [
                    {"PartitionIndex": 0, "CurrentLeaderEpoch": -1, "Timestamp": which}]}]
            )["Topics"][0]["Partitions"][0]
            return dict(found) if found["ErrorCode"] == 0 else None
        return int(wait_for(listed, PATIENCE_S, f"offsets of {self.topic}")["Offset"])

    def delete_records(self, offset: int, timeout_ms: int = 60000) -> tuple[int, int]:
        result = self.call("DeleteRecords", 2, TimeoutMs=timeout_ms, Topics=[
            {"Name": self.topic, "Partitions": [{"PartitionIndex": 0, "Offset": offset}]}]
        )["Topics"][0]["Partitions"][0]
        return result["ErrorCode"], result["LowWatermark"]

    def lead_from(self, node: int) -> None:
        self.cluster.wait_until_whole()
        with moves.raw(self.cluster) as admin:
            admin.alter_reassignments({(self.topic, 0): [node, 3 - node]})

            def leads() -> bool:
                admin.elect_leaders(0, [(self.topic, 0)])
                return all(view[0]["LeaderId"] == node
                           for view in lib.views(self.cluster, self.topic))
            wait_for(leads, PATIENCE_S, f"broker {node} leads")
        self.leader = node

    def metric(self, name: str) -> float:
        return metric(self.cluster.node(f"broker-{self.leader}"), OF_TOPIC + name, topic=self.topic)

    def files(self, node: int) -> list[str]:
        return sorted(glob.glob(f"{self.cluster.dir}/broker-{node}/{self.topic}-0/*.log"))

    def first_base(self, node: int) -> int:
        return int(os.path.basename(self.files(node)[0])[:20])

    def objects(self, suffix: str = "") -> list[str]:
        return sorted(glob.glob(f"{STORE}/*/topics/{self.id}/0/*{suffix}"))

    def wait_until_copied(self) -> None:
        wait_for(lambda: self.offset(LATEST_TIERED) == self.end - 1, PATIENCE_S, "the copy")

    def wait_until_swept(self, *others: str) -> None:
        """One manifest is left with what it lists, all from the log start on; and `others`."""
        def is_swept() -> bool:
            objects, manifests = self.objects(), self.objects(".manifest")
            if len(manifests) != 1:
                return objects == sorted(others) and self.offset(LATEST_TIERED) < 0
            listed = segments_in(manifests[0])
            return objects == sorted([*manifests, *listed, *others]) and \
                min(listed.values()) > self.offset(EARLIEST)
        wait_for(is_swept, PATIENCE_S, f"no unused objects of {self.topic}")

    def wait_for_checks(self) -> None:
        """Until the leader's broker has copied, trimmed and swept another partition."""
        other = Partition(self.cluster, "other", (self.leader,))
        other.produce(4)
        wait_for(lambda: other.first_base(self.leader) > 0, PATIENCE_S, "local retention")
        assert other.delete_records(other.end) == (0, other.end)
        other.wait_until_swept()

    def has_all_from(self, start: int) -> None:
        found = [message.offset() for message in read_all(self.cluster, self.topic)[0]]
        assert found == list(range(start, self.end)), (start, self.end, found)


def segments_in(manifest: str) -> dict[str, int]:
    """The paths and end offsets in a manifest without pages."""
    try:
        with open(manifest, "rb") as file:
            data = file.read()
    except FileNotFoundError:
        return {"the sweep has just deleted it": 0}
    entries = struct.iter_unpack(">iiQqqqqII", data[32:-8])
    return {f"{os.path.dirname(manifest)}/{generation}-{epoch}-{random:016x}.segment": end
            for generation, epoch, random, _, end, *_ in entries}


@contextmanager
def store_away() -> Iterator[None]:
    os.rename(STORE, STORE + "-away")
    try:
        yield
    finally:
        os.rename(STORE + "-away", STORE)


@case
def records_leave_all_disks_and_the_log_start_stays(cluster: Cluster) -> None:
    """KAFKA-15351, KAFKA-16146; KAFKA-17995 by the retention; a timestamp in the future."""
    p = Partition(cluster, "leave", retention_ms=2**62, local_retention_ms=1)
    p.produce(1, age_ms=-600000)
    p.produce(7)
    wait_for(lambda: p.first_base(1) == p.first_base(2) == p.end, PATIENCE_S, "empty disks")
    assert p.offset(EARLIEST_LOCAL) == p.end
    wait_for(lambda: p.metric("copybytes_total") == 8 * BATCH_BYTES, PATIENCE_S, "the metric")
    assert p.metric("logsizebytes") == 8 * BATCH_BYTES and p.metric("copylagbytes") == 0
    p.wait_until_swept()
    assert p.metric("logmetadatacount") == len(p.objects(".segment"))
    cluster.stop("broker-2")
    cluster.start("broker-2")
    p.lead_from(2)
    assert p.offset(EARLIEST) == 0 and p.produce(1) == 0
    p.has_all_from(0)


@case
def an_expired_active_segment_does_not_wait_for_the_next_copy(_: Cluster) -> None:
    cluster = tiers.TieredCluster("expired", controllers=1, brokers=1,
                                  overrides=["craft.remote.max.lag.ms=3600000"])
    cluster.start()
    kept, expired = (Partition(cluster, "active", (1,), local_retention_bytes=-2,
                               local_retention_ms=ms) for ms in (3600000, 1))
    for first in True, False, False:
        if not first:  # a new leader may copy at once
            kept.produce(1, value=b"v")
        expired.produce(1, value=b"v")
        wait_for(lambda: expired.offset(EARLIEST_LOCAL) == expired.end, PATIENCE_S, "empty disks")
    assert kept.offset(LATEST_TIERED) == -1
    expired.has_all_from(0)
    cluster.stop()


@case
def retention_counts_each_byte_once(cluster: Cluster) -> None:
    """KAFKA-20732, KAFKA-15479: all is also local, and a new leader decides."""
    p = Partition(cluster, "retained", local_retention_bytes=-2, retention_bytes=7 * BATCH_BYTES)
    for _ in range(3):
        p.produce(2)
        p.wait_until_copied()
    p.lead_from(2)
    p.produce(1)
    p.wait_until_copied()
    p.wait_until_swept()
    assert p.offset(EARLIEST) == 0
    p.produce(3)
    wait_for(lambda: p.offset(EARLIEST) > 0, PATIENCE_S, "retention by size")
    p.wait_until_copied()
    p.wait_until_swept()
    assert p.offset(EARLIEST) <= p.end - 7 * RECORDS
    p.has_all_from(p.offset(EARLIEST))
    p.configure("retention.ms=1")
    wait_for(lambda: p.offset(EARLIEST) == p.first_base(1) == p.first_base(2) == p.end, PATIENCE_S,
             "retention by time")
    p.wait_until_swept()
    assert p.objects() == [] and p.metric("deleterequests_total") > 0


@case
def delete_records_responds_when_it_is_committed(cluster: Cluster) -> None:
    """KAFKA-15352: the start is raised first, also while nothing can be deleted."""
    p = Partition(cluster, "deleted")
    p.produce(7)
    p.wait_until_copied()
    cluster.pause("controller-1")
    try:
        assert p.delete_records(1, timeout_ms=200) == (Error.REQUEST_TIMED_OUT, 0)
        assert p.offset(EARLIEST) == 0
    finally:
        cluster.resume("controller-1")
    with store_away():
        assert p.delete_records(3) == (0, 3)
    p.lead_from(2)
    p.has_all_from(3)
    with store_away():
        p.produce(2)
        assert p.delete_records(p.end - 1) == (0, p.end - 1), "in a batch that was not copied"
    p.produce(4)
    p.wait_until_copied()
    p.wait_until_swept()
    p.has_all_from(p.end - 4 * RECORDS - 1)


@case
def an_outage_shows_and_loses_nothing_but_what_has_expired(cluster: Cluster) -> None:
    """KAFKA-19530, KAFKA-19425, KAFKA-17062."""
    kept = Partition(cluster, "kept")
    bounded = Partition(cluster, "bounded", retention_bytes=3 * BATCH_BYTES)
    aged = Partition(cluster, "aged")
    for p in kept, bounded, aged:
        p.produce(1)
        p.wait_until_copied()
    aged.wait_until_swept()  # so its leader has read the manifest
    with store_away():
        aged.produce(1)
        aged.configure("retention.ms=1")
        wait_for(lambda: aged.first_base(1) == aged.end, PATIENCE_S, "retention by time")
        for p in kept, bounded:
            p.produce(9)
        wait_for(lambda: kept.metric("copylagbytes") == 9 * BATCH_BYTES and
                 kept.metric("copyerrors_total") > 1, PATIENCE_S, "the lag, and failures")
        assert kept.metric("copylagsegments") == 3
        wait_for(lambda: bounded.first_base(1) == bounded.first_base(2) == 6 * RECORDS, PATIENCE_S,
                 "retention without the store")
        assert kept.first_base(1) == kept.first_base(2) == 0
        stats = kept.call("DescribeBrokerStats", 0)
        assert STORE in stats["StoreName"] and stats["StoreLastError"] and stats["HasArchive"]
        assert stats["StoreFailingSinceMs"] > 0 and stats["CopyFailingPartitions"] > 0
        assert stats["CopyLagMs"] > 0 and stats["CopyLagBytes"] >= 9 * BATCH_BYTES
        assert metric(cluster.node("broker-1"), "craft_remote_store_failing_seconds") > 0
        assert metric(cluster.node("broker-1"), "craft_remote_copy_lag_seconds") > 0
        assert f"records not copied partition={kept.topic}-0" in cluster.log_text("broker-1")
    for p in kept, bounded:
        p.wait_until_copied()
        p.wait_until_swept()
    kept.has_all_from(0)


@case
def the_sweep_deletes_only_what_is_certainly_garbage(cluster: Cluster) -> None:
    p = Partition(cluster, "swept")
    p.produce(4)
    p.wait_until_copied()
    p.wait_until_swept()
    manifest = p.objects(".manifest")[0]
    folder = os.path.dirname(manifest)
    late, *others = (f"{folder}/{name}" for name in (
        "1-0-00000000000000aa.segment", "1-99-00000000000000bb.segment",
        "2-0-00000000000000cc.segment", "notes.txt", "1-0-AA.segment"))
    os.unlink(manifest)  # it is rebuilt from the footers
    p.lead_from(2)
    for path in late, *others:
        open(path, "w").close()
    wait_for(lambda: not os.path.exists(late), PATIENCE_S, "a sweep after the repair")
    p.wait_until_swept(*others)
    assert p.call("DescribeBrokerStats", 0)["ForeignKeys"] == 2
    assert "foreign object in the archive" in cluster.log_text("broker-2")
    p.has_all_from(0)


@case
def tiering_is_switched_off_and_on_again(cluster: Cluster) -> None:
    p = Partition(cluster, "switched")
    p.produce(7)
    wait_for(lambda: p.first_base(1) == p.first_base(2) == 6 * RECORDS, PATIENCE_S, "retention")
    p.configure("remote.storage.enable=false", "remote.log.delete.on.disable=true")
    wait_for(lambda: p.offset(EARLIEST) == 6 * RECORDS, PATIENCE_S, "the local start")
    wait_for(lambda: p.objects() == [], PATIENCE_S, "all objects go, also those past the log start")
    p.produce(4)
    start = 7 * RECORDS
    assert p.delete_records(start) == (0, start) and p.objects() == []
    p.configure("remote.storage.enable=true")
    p.wait_until_copied()
    wait_for(lambda: p.first_base(1) > start, PATIENCE_S, "local retention")
    p.has_all_from(start)


@case
def switching_off_keeps_what_a_new_replica_lacks(cluster: Cluster) -> None:
    p = Partition(cluster, "short", (1,), local_retention_bytes=-2)
    p.produce(4)
    p.wait_until_copied()
    setting = "follower.fetch.last.tiered.offset.enable"
    p.craft("config", "set", "broker", "2", setting + "=true")
    p.lead_from(2)
    p.craft("config", "set", "broker", "2", setting + "=false")
    assert p.offset(EARLIEST_LOCAL) == p.end
    p.configure("remote.storage.enable=false", "remote.log.delete.on.disable=true")
    wait_for(lambda: p.offset(LATEST_TIERED) < 0, PATIENCE_S, "the remote part is dropped")
    p.has_all_from(0)


@case
def small_objects_are_merged_and_uploads_are_not_downloaded(cluster: Cluster) -> None:
    p = Partition(cluster, "slow", retention_ms=-1, local_retention_ms=1)
    downloads = "craft_remote_download_bytes_total"
    before = metric(cluster.node("broker-1"), downloads)
    for _ in range(8):
        p.produce(1, value=b"v")
        p.wait_until_copied()
    wait_for(lambda: p.metric("logmetadatacount") == 1 and p.offset(EARLIEST_LOCAL) == p.end,
             PATIENCE_S, "one segment, and no local copy")
    assert metric(cluster.node("broker-1"), downloads) == before
    p.wait_until_swept()
    p.has_all_from(0)


@case
def settings_hold_copies_back(cluster: Cluster) -> None:
    disabled = Partition(cluster, "disabled", local_retention_bytes=-2,
                         remote_log_copy_disable="true")
    lagging = Partition(cluster, "lagging", local_retention_bytes=-2, remote_copy_lag_ms=3600000,
                        remote_copy_lag_bytes=3 * BATCH_BYTES)
    for p in disabled, lagging:
        p.produce(7)
    lagging.wait_for_checks()
    wait_for(lambda: lagging.offset(LATEST_TIERED) == 3 * RECORDS - 1, PATIENCE_S, "one segment")
    assert disabled.objects() == []
    quota = "remote.log.manager.copy.max.bytes.per.second"
    throttle = "kafka_server_remotelogmanager_remote_copy_throttle_time_avg"
    p.craft("config", "set", "broker", "1", f"{quota}=1")
    try:
        disabled.configure("remote.log.copy.disable=false")
        wait_for(lambda: disabled.offset(LATEST_TIERED) >= 0, PATIENCE_S, "one object")
        lagging.configure("remote.copy.lag.ms=0")
        wait_for(lambda: metric(cluster.node("broker-1"), throttle) > 2000 * BATCH_BYTES,
                 PATIENCE_S, "the throttle")  # in ms: the object has three batches
        assert disabled.offset(LATEST_TIERED) == 3 * RECORDS - 1, "more than one local segment"
        assert lagging.offset(LATEST_TIERED) == 3 * RECORDS - 1
    finally:
        p.craft("config", "set", "broker", "1", f"{quota}={2**63 - 1}")
    disabled.wait_until_copied()
    lagging.wait_until_copied()


@case
def old_formats_are_copied_and_damaged_batches_are_not(cluster: Cluster) -> None:
    damaged, *old = (Partition(cluster, name, (2,), remote_storage_enable="false", retention_ms=-1)
                     for name in ("damaged", "v0", "v1"))
    damaged.produce(7)
    cluster.stop("broker-2")
    with open(damaged.files(2)[0], "r+b") as file:
        file.seek(1000)
        file.write(b"x")
    for p, name in zip(old, ("v0", "v1")):
        shutil.copytree(f"{OLD_FORMATS}/{name}-0", os.path.dirname(p.files(2)[0]),
                        dirs_exist_ok=True, ignore=shutil.ignore_patterns("partition.metadata"))
    cluster.start("broker-2")
    for p in damaged, *old:
        p.configure("remote.storage.enable=true", "local.retention.ms=1")
    with open(f"{OLD_FORMATS}/expected.json", encoding="utf-8") as text:
        expected = json.load(text)
    for p, name in zip(old, ("v0", "v1")):
        wait_for(lambda: p.offset(EARLIEST_LOCAL) > expected[name][-1][0], PATIENCE_S, "the copy")
        found = [(m.offset(), None if m.value() is None else m.value().decode())
                 for m in read_all(cluster, p.topic)[0]]
        assert found == [(row[0], row[4]) for row in expected[name]], found
    wait_for(lambda: damaged.metric("copyerrors_total") > 1, PATIENCE_S, "failed copies")
    assert damaged.objects() == [] and damaged.first_base(2) == 0
    assert f"cannot be copied partition={damaged.topic}-0" in cluster.log_text("broker-2")


@case
def a_broker_with_another_store_copies_nothing(cluster: Cluster) -> None:
    other = tiers.new_store("other")
    cluster.stop("broker-2")
    cluster.options += ["--override", f"craft.remote.directory={other}"]
    try:
        cluster.start("broker-2")
    finally:
        del cluster.options[-2:]
    cluster.wait_until_whole()
    p = Partition(cluster, "astray", (2, 1))
    p.produce(7)
    wait_for(lambda: p.metric("copyerrors_total") > 1 or tiers.keys(other, ".segment"), PATIENCE_S,
             "attempts to copy")
    assert tiers.keys(other, ".segment") == [] and p.first_base(1) == p.first_base(2) == 0
    stats = p.call("DescribeBrokerStats", 0)
    assert stats["StoreFailingSinceMs"] > 0 and stats["CopyFailingPartitions"] > 0, stats
    assert "name another store than the controllers'" in cluster.log_text("broker-2")
    cluster.stop("broker-2")
    cluster.start("broker-2")
    p.lead_from(2)
    p.wait_until_copied()
    p.has_all_from(0)


@case
def a_broker_without_the_store_says_so_and_a_local_gap_deletes_nothing(cluster: Cluster) -> None:
    p = Partition(cluster, "gap", (2,), local_retention_bytes=-2)
    p.produce(3)
    p.wait_until_copied()
    cluster.stop("broker-2")
    cluster.options += ["--override", "remote.log.storage.system.enable=false"]
    try:
        cluster.start("broker-2")
    finally:
        del cluster.options[-2:]
    p.produce(4)
    wait_for(lambda: p.metric("copyerrors_total") > 0, PATIENCE_S, "a failed copy")
    stats = p.call("DescribeBrokerStats", 0)
    assert stats["HasArchive"] and stats["StoreName"] is None
    assert metric(cluster.node("broker-2"), "craft_remote_store_missing") == 1
    cluster.stop("broker-2")
    for path in p.files(2)[:2]:  # as an operator might whose disk is full
        os.unlink(path)
    cluster.start("broker-2")
    p.wait_until_copied()
    found = [message.offset() for message in read_all(cluster, p.topic)[0]]
    assert found == [*range(3 * RECORDS), *range(6 * RECORDS, p.end)], found
    assert f"neither local nor remote partition={p.topic}-0" in cluster.log_text("broker-2")


main(needs_nodes=True, controllers=1, brokers=2, overrides=[
    *tiers.settings(STORE), "craft.http.listener=127.0.0.1:0", "craft.remote.max.lag.ms=300",
    "craft.remote.sweep.interval.ms=100", "auto.leader.rebalance.enable=false"])
