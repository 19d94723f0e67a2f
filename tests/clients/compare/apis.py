"""The requests of tests/e2e/probes.py, in the oldest version that Kafka serves, from a super user.
Each names things that exist, and then things that do not. The responses must have the same
errors, or without errors the same fields."""
from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Callable
from dataclasses import replace
from typing import Any

from kafka.record.legacy_records import LegacyRecordBatchBuilder

from compare.node import Compared, Results, verdict
from guarded import Body
from lib import DIR
from probes import NONE, PROBES, Names, Probe, Scene, errors, leaves, served

# Only nodes send these. The migration's tests cover them.
OF_NODES = {"LeaderAndIsr", "StopReplica", "UpdateMetadata", "ControlledShutdown", "AlterPartition",
            "AllocateProducerIds", "Envelope"}
# Of these fields only the presence is compared: each server has its own values.
OWN_VALUES = set("""Port ClusterId TopicId MemberId Leader ProducerId LogDir TokenId Hmac
    IssueTimestamp ExpiryTimestamp MaxTimestamp ExpiryTimestampMs TransactionStartTimeMs
    IssueTimestampMs MaxTimestampMs LastTimestamp SessionId PartitionSize""".split())
# Kafka on ZooKeeper advertises these requests, and refuses them.
OF_KRAFT = re.compile(r"ConsumerGroup|\w+Configs \((client metrics|group)|FindCoordinator \(share")
# These stand for all settings, which kafka_settings.py compares.
SAMPLE_SETTINGS = "cleanup.policy", "num.network.threads"


def offsets_at(timestamp: int, count: int = 1, replica: int = -1) -> Callable[[Names], Body]:
    return lambda n: dict(ReplicaId=replica, Topics=[dict(Name=n.topic, Partitions=[
        dict(PartitionIndex=0, Timestamp=timestamp, MaxNumOffsets=count)])])


def settings(*keys: str) -> Callable[[Names], Body]:
    return lambda n: dict(Resources=[dict(ResourceType=2, ResourceName=n.topic,
                                          ConfigurationKeys=keys)])


def format_0(n: Names) -> Body:
    builder = LegacyRecordBatchBuilder(magic=0, compression_type=0, batch_size=1000)
    builder.append(0, timestamp=None, key=None, value=b"old")
    return dict(Acks=1, TimeoutMs=30000, TopicData=[
        dict(Name=n.topic, PartitionData=[dict(Index=0, Records=bytes(builder.build()))])])


ALL_PROBES = [
    Probe("ListOffsets", "earliest", NONE, offsets_at(-2)),
    Probe("ListOffsets", "by time", NONE, offsets_at(1 << 50)),
    Probe("ListOffsets", "ten offsets", NONE, offsets_at(-1, 10)),
    Probe("ListOffsets", "as the leader", NONE, offsets_at(-1, replica=1)),
    Probe("ListOffsets", "as a debugger", NONE, offsets_at(-1, replica=-2)),
    Probe("DescribeConfigs", "no keys", NONE, settings()),
    Probe("DescribeConfigs", "two keys", NONE, settings("cleanup.policy", "unknown")),
    *PROBES,
    Probe("Produce", "format 0", NONE, format_0),
]


class OldScene(Scene):
    """Kafka on ZooKeeper has only classic groups."""

    def add_newer_groups(self) -> None:
        pass

    def restore_share_offsets(self) -> None:
        pass


def may_write(probe: Probe) -> bool:
    """Reads go first, because Kafka applies many changes only after its response."""
    return probe.label == "creating" or not probe.api.startswith(
        ("Describe", "List", "Metadata", "Fetch", "OffsetFetch"))


def send(scene: Scene, probe: Probe, version: int, absent: Names | None) -> Body | None:
    """None if the connection is closed."""
    names = replace(absent, log_dir=scene.names.log_dir) if absent else scene.names
    try:
        response: Body = scene.node.broker("admin").call(probe.api, version, **probe.body(names))
    except ConnectionError:
        scene.node.disconnect()
        return None
    if probe.removes and not absent and not errors(response):
        scene.restore()
    if probe.api == "DescribeConfigs":
        [result] = response["Results"]
        result["Configs"] = [one for one in result["Configs"] if one["Name"] in SAMPLE_SETTINGS]
    return response


def fields(response: Body) -> dict[str, list[Any]]:
    found = defaultdict(list)
    for name, value in leaves(response):
        if not name.endswith("ErrorMessage"):
            found[name].append(value not in (None, "", b"", -1) if name in OWN_VALUES else value)
    return {name: sorted(values, key=repr) for name, values in found.items()}


def summary(response: Body | None) -> str:
    if response is None:
        return "disconnects"
    return ", ".join(f"error {code}" for code in sorted(errors(response))) or "serves"


def difference(theirs: Body | None, ours: Body | None) -> str:
    if theirs is None or ours is None or errors(theirs) or errors(ours):
        return verdict(summary(theirs), summary(ours), works=theirs is not None)
    kafka, craft = fields(theirs), fields(ours)
    return " ".join(name for name in kafka | craft if kafka.get(name) != craft.get(name))


def compare(kafka: Compared, craft: Compared) -> Results:
    """All requests are sent each time, because each finds the state that the others left."""
    scenes = OldScene(kafka), OldScene(craft)
    theirs, ours = (served(node.broker("admin")) for node in (kafka, craft))
    assert not (unsent := theirs.keys() - OF_NODES - {probe.api for probe in PROBES}), unsent
    apis = theirs.keys() - OF_NODES
    for api in sorted(apis):
        oldest = (f"from version {table[api][0]}" for table in (theirs, ours))
        yield f"api {api}", verdict(next(oldest), next(oldest), works=True)
    with open(f"{DIR}/responses.log", "w", encoding="utf-8") as log:
        for probe in sorted(ALL_PROBES, key=may_write):
            if probe.api not in apis or OF_KRAFT.match(str(probe)):
                continue
            common = [v for v in theirs[probe.api] if v in ours[probe.api] and v in probe.versions]
            has_target = probe.body(Names()) != probe.body(Names().absent())
            for version in common[:1]:
                for absent in [None] + [Names().absent()] * has_target:
                    case = f"api {probe} v{version}{', absent' if absent else ''}"
                    responses = [send(scene, probe, version, absent) for scene in scenes]
                    print(case, *responses, sep="\n    ", file=log)
                    yield case, difference(*responses)
