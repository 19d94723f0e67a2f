"""A real node with many partitions, topics and groups, and all that growth.py measures on it.

The requests are those of tests/e2e/probes.py. Each is sent as it stands there, which must cost the
same at any size unless it is in CONCERN_ALL. An API with a list is also sent for every topic and
group, for every partition of a large topic, and with that topic's or a group's name repeated. The
node is broker and controller in one, so a change of metadata includes its decision and its
application. It has no followers, no other voters and no object store. Requests that need those are
refused, and their rows show the error code.
"""
from __future__ import annotations

import glob
import http.client
import json
import re
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from typing import Any

from guarded import Body, Guarded, password_of
from lib import ROOT, wait_for
from probes import PROBES, STILL, WAIT_MS, Names, Probe, Scene, documented, errors, served

FLAT, LINEAR = 2, 12  # as in tests/bench/growth/growth.h
OFFSETS_PER_GROUP = 100
TOPIC_PARTITIONS = 7  # of each small topic; the large one has the remaining three tenths
TOPICS_PER_REQUEST = 100
REPEATS_PER_GROUP = 20
SETUP = "setup"  # the name of operations that get no row
IDLE = "periodic/all"
IDLE_S = 10  # the longest period that no setting shortens

# Their job grows with the node, although the request is small.
CONCERN_ALL = {
    "Metadata (all)", "DescribeTopicPartitions (all)", "ElectLeaders (all)", "DescribeLogDirs",
    "ListGroups", "ListConfigResources", "DescribeBrokerStats", "ScrubLogs",
    "DeleteTopics (by name)", "DeleteTopics (by id)",  # any group may have offsets of the topic
    "DeleteRecords",  # one checkpoint file has the log starts of a whole directory
}
# These come last, as they dismantle the site.
DELETIONS = ("OffsetDelete", "DeleteGroups", "DeleteTopics")
# The first would delete its group. The others have a limit that lies between the two sizes.
NOT_REPEATED = ("DeleteGroups", "AlterUserScramCredentials", "CreateDelegationToken")

# Under callgrind, one iteration of the main loop may outlast the usual timeouts.
TIMEOUT_S = 600
SETTINGS = {**STILL, "offsets.topic.num.partitions": 10,
            "broker.session.timeout.ms": TIMEOUT_S * 1000, "request.timeout.ms": TIMEOUT_S * 1000}
# Requests and routes are measured without periodic tasks, and these afterwards.
INTERVALS = """
    craft.balancer.interval.ms delegation.token.expiry.check.interval.ms log.cleaner.backoff.ms
    log.initial.task.delay.ms log.retention.check.interval.ms offsets.retention.check.interval.ms
    producer.id.expiration.check.interval.ms replica.high.watermark.checkpoint.interval.ms
    replica.lag.time.max.ms share.coordinator.cold.partition.snapshot.interval.ms
    share.coordinator.state.topic.prune.interval.ms unclean.leader.election.interval.ms
    transaction.abort.timed.out.transaction.cleanup.interval.ms
    transaction.remove.expired.transaction.cleanup.interval.ms""".split()
QUIET = dict.fromkeys(INTERVALS, 3600000)
BUSY = {**dict.fromkeys(INTERVALS, 5000), "auto.leader.rebalance.enable": "true",
        "leader.imbalance.check.interval.seconds": 5, "metadata.max.idle.interval.ms": 500}
TELEMETRY = {"craft.client.telemetry.interval.ms": 60000}

RECORD = f"topic={Names.topic}&partition=0&offset=0"
# The path, its bound, and the body of a POST. One script stands for all files of the console.
ROUTES: list[tuple[str, int, Body | None]] = [
    ("/health/live", FLAT, None), ("/health/ready", LINEAR, None),
    ("/health/serving", FLAT, None), ("/health/quorum", FLAT, None),
    ("/health/may-stop?outage=accept", LINEAR, None), ("/metrics", LINEAR, None),
    ("/", FLAT, None), ("/console/console.css", FLAT, None), ("/console/api.js", FLAT, None),
    ("/console/login", FLAT, {"user": "admin", "password": password_of("admin")}),
    ("/console/cluster", LINEAR, None), ("/console/health", LINEAR, None),
    ("/console/topics", LINEAR, None), ("/console/groups", LINEAR, None),
    (f"/console/history?{RECORD}", LINEAR, None),
    (f"/console/messages?{RECORD}", FLAT, None), (f"/console/message?{RECORD}", FLAT, None),
    ("/console/request", FLAT, {"api": "DescribeGroups", "body": {"groups": [Names.group]}}),
    ("/console/logout", FLAT, {}),
]


@dataclass(frozen=True)
class Operation:
    name: str
    bound: int
    run: Callable[[], object]
    repeats: int = 1  # the cheapest counts, as periodic tasks may run meanwhile


def sources() -> Iterator[tuple[str, str]]:
    """The path and text of each C file of the servers."""
    for folder in "broker", "controller", "lib/daemon", "raft":
        for path in sorted(Path(ROOT, folder).rglob("*.c")):
            yield str(path.relative_to(ROOT)), path.read_text(encoding="utf-8")


def routes_without_a_row() -> set[str]:
    tables = "".join(table for _, text in sources()
                     for table in re.findall(r"struct net_http_path \w+\[\] = (.*?);", text, re.S))
    paths = set(re.findall(r'"(?:POST )?(/[^"]*)"', tables))
    assert "/metrics" in paths, "the tables of routes were not found"
    return paths - {path.split("?")[0] for path, _, _ in ROUTES}


def merge(values: list[Any]) -> Any:
    """One body of many: the outermost lists that differ are concatenated."""
    first = values[0]
    if isinstance(first, dict):
        return {field: merge([value[field] for value in values]) for field in first}
    if isinstance(first, list) and first != values[1]:
        return [item for value in values for item in value]
    return first


def with_partitions(value: Any, count: int) -> Any:
    """Wherever a list names partition 0, it names `count` partitions."""
    if isinstance(value, dict):
        return {field: with_partitions(inner, count) for field, inner in value.items()}
    if value == [0]:
        return list(range(count))
    if not isinstance(value, list) or not value or not isinstance(value[0], dict):
        return value
    for field in {"Index", "Partition", "PartitionIndex"} & value[0].keys():
        return [{**value[0], field: index} for index in range(count)]
    return [with_partitions(inner, count) for inner in value]


def repeated(body: Body, times: int) -> Body:
    """Each outermost list has its entries so many times."""
    return {field: value * times if isinstance(value, list) else value
            for field, value in body.items()}


class Site:
    """`size` partitions, and a tenth as many topics and groups."""

    def __init__(self, size: int) -> None:
        self.node = Guarded(f"site-{size}", settings={**SETTINGS, **QUIET})
        self.small = [f"topic-{i:05}" for i in range(size // 10)]
        self.groups = [f"group-{i:05}" for i in range(size // 10)]
        self.large_partitions = size - len(self.small) * TOPIC_PARTITIONS
        self.ids: dict[str, bytes] = {}
        self.cookie = ""
        self.sent: set[str] = set()

    # ---- its contents ----

    def set_scene(self) -> None:
        self.scene = Scene(self.node)

    def create(self, names: list[str], partitions: int) -> None:
        created = self.scene.must("CreateTopics", 7, dict(timeoutMs=WAIT_MS, Topics=[
            dict(Name=name, NumPartitions=partitions, ReplicationFactor=1) for name in names]))
        self.ids.update({topic["Name"]: topic["TopicId"] for topic in created["Topics"]})

    def create_small(self) -> None:
        for first in range(0, len(self.small), TOPICS_PER_REQUEST):
            self.create(self.small[first:first + TOPICS_PER_REQUEST], TOPIC_PARTITIONS)

    def create_large(self) -> None:
        self.create(["large"], self.large_partitions)

    def enlarge_small(self) -> None:
        self.scene.must("CreatePartitions", 3, dict(TimeoutMs=WAIT_MS, Topics=[
            dict(Name=name, Count=TOPIC_PARTITIONS + 1, Assignments=None) for name in self.small]))

    def recreate_large(self) -> None:
        self.scene.must("DeleteTopics", 5, dict(TopicNames=["large"], TimeoutMs=WAIT_MS))
        self.create_large()

    def commit_offsets(self) -> None:
        """Each partition is read by ten groups."""
        partitions = [(topic, i) for topic in self.small for i in range(TOPIC_PARTITIONS)]
        partitions += [("large", i) for i in range(self.large_partitions)]
        for number, group in enumerate(self.groups):
            first = number * OFFSETS_PER_GROUP % len(partitions)
            topics: dict[str, list[Body]] = {}
            for topic, index in partitions[first:first + OFFSETS_PER_GROUP]:
                topics.setdefault(topic, []).append(dict(PartitionIndex=index))
            self.scene.must("OffsetCommit", 5, dict(GroupId=group, Topics=[
                dict(Name=name, Partitions=rows) for name, rows in topics.items()]))

    def wait_until_idle(self) -> None:
        """All threads sleep, so what an operation has left to them is done."""
        def states() -> set[str]:
            return {Path(path).read_text().rsplit(")", 1)[1].split()[0]
                    for path in glob.glob(f"/proc/{self.node.pid}/task/*/stat")}
        if self.node.runs():
            wait_for(lambda: states() == states() == {"S"}, TIMEOUT_S, "the node is idle")

    # ---- requests ----

    def request(self, name: str, bound: int, probe: Probe, body: Body) -> Iterator[Operation]:
        """At the broker if it serves the API, in the newest version."""
        if probe.api == "JoinGroup":  # the member must still be there at its SyncGroup
            body = {**body, "RebalanceTimeoutMs": TIMEOUT_S * 1000}
        for session, apis in self.listeners:
            versions = [v for v in apis.get(probe.api, ()) if v in probe.versions]
            if versions:
                self.sent.add(probe.api)
                yield Operation(f"{name}/{probe} v{versions[-1]}", bound,
                                partial(session.call, probe.api, versions[-1], **body))
                return

    def connect(self) -> None:
        sessions = self.node.broker("admin"), self.node.controller("admin")
        for session in sessions:
            session.socket.settimeout(TIMEOUT_S)
        self.listeners = [(session, served(session)) for session in sessions]

    def small_requests(self, probes: list[Probe]) -> Iterator[Operation]:
        for probe in probes:
            bound = LINEAR if str(probe) in CONCERN_ALL else FLAT
            yield from self.request("request", bound, probe, probe.body(self.scene.names))
            if probe.removes:
                yield Operation(SETUP, LINEAR, self.scene.restore)

    def names(self, topic: str, group: str) -> Names:
        return replace(self.scene.names, topic=topic, topic_id=self.ids[topic], doomed_topic=topic,
                       doomed_topic_id=self.ids[topic], group=group, doomed_group=group,
                       classic=group, user=group)

    def large_requests(self, probes: list[Probe]) -> Iterator[Operation]:
        """The first probe of each API that names a topic, group or user."""
        each = [self.names(topic, group) for topic, group in zip(self.small, self.groups)]
        first: dict[str, Probe] = {}
        for probe in probes:
            if probe.body(each[0]) != probe.body(each[1]):
                first.setdefault(probe.api, probe)
        for probe in first.values():
            body = probe.body(self.names("large", self.groups[0]))
            bodies = [probe.body(names) for names in each]
            if (wide := with_partitions(body, self.large_partitions)) != body:
                yield from self.request("all partitions", LINEAR, probe, wide)
            if (wide := merge(bodies)) != bodies[0]:
                yield from self.request("all names", LINEAR, probe, wide)

    def repeating_requests(self, probes: list[Probe]) -> Iterator[Operation]:
        """The repeats grow with the topic, so a product of the two shows. At both sizes there are
        more of them than a request may have."""
        for probe in probes:
            body = probe.body(self.names("large", self.groups[0]))
            if body != probe.body(self.names(self.small[0], self.groups[1])):
                if (many := repeated(body, REPEATS_PER_GROUP * len(self.groups))) != body:
                    yield from self.request("repeated names", LINEAR, probe, many)

    def http(self, path: str, body: Body | None = None) -> bytes:
        connection = http.client.HTTPConnection("127.0.0.1", self.node.http_port, timeout=120)
        connection.request("GET" if body is None else "POST", path,
                           None if body is None else json.dumps(body),
                           {"Content-Type": "application/json", "Cookie": self.cookie})
        response = connection.getresponse()
        content = response.read()
        connection.close()
        self.cookie = response.getheader("Set-Cookie", self.cookie).split(";")[0]
        if response.status != http.client.OK and not content.startswith(b"may not stop"):
            raise RuntimeError(f"{path}: {response.status} {content!r}")
        return content

    # ---- the whole ----

    def start(self) -> None:
        self.node.launch()
        wait_for(lambda: self.http("/health/ready"), TIMEOUT_S, "the node is ready")
        self.wait_until_idle()
        assert not errors(self.node.broker("admin").call("ListGroups", 4))

    def restart_quietly(self) -> None:
        unset = dict.fromkeys([*BUSY, *TELEMETRY, "craft.http.listener"])
        self.node.restart({**unset, **SETTINGS, **QUIET})
        self.scene.must("ListGroups", 4, {}, lambda r: len(r["Groups"]) >= len(self.groups))
        self.connect()

    def operations(self) -> Iterator[Operation]:
        """The node runs. The caller runs each operation before it takes the next."""
        assert not routes_without_a_row(), f"ROUTES lacks {routes_without_a_row()}"
        yield Operation(SETUP, LINEAR, self.set_scene)
        yield Operation("site/create many topics", LINEAR, self.create_small)
        yield Operation("site/create a large topic", LINEAR, self.create_large)
        yield Operation("site/commit all offsets", LINEAR, self.commit_offsets)
        yield Operation("site/create one topic", FLAT, lambda: self.create(["one"], 1))
        yield Operation(SETUP, LINEAR, self.connect)
        # A scrub of all logs goes on after its response, and would count for the next request.
        yield from self.small_requests(sorted(PROBES, key=lambda probe: str(probe) == "ScrubLogs"))
        yield Operation(SETUP, LINEAR, self.scene.add_transactions)
        yield from self.large_requests([p for p in PROBES if p.api not in DELETIONS])
        yield from self.repeating_requests([p for p in PROBES if p.api not in NOT_REPEATED])
        yield Operation("site/stop", LINEAR, self.node.stop)
        self.node.settings.update(TELEMETRY)
        self.node.settings["craft.http.listener"] = f"127.0.0.1:{self.node.http_port}"
        yield Operation("site/start", LINEAR, self.start)
        for path, bound, body in ROUTES:
            yield Operation(f"http {path.split('?')[0]}", bound, partial(self.http, path, body), 3)
        yield Operation(SETUP, LINEAR, self.connect)
        for telemetry in self.small_requests([p for p in PROBES if p.api not in self.sent]):
            yield replace(telemetry, repeats=3)
        assert self.sent == documented(), f"no row for {self.sent ^ documented()}"
        yield Operation(SETUP, LINEAR, self.node.stop)
        self.node.settings.update(BUSY)
        yield Operation(SETUP, LINEAR, self.start)
        yield Operation(IDLE, LINEAR, lambda: time.sleep(IDLE_S))
        yield Operation(SETUP, LINEAR, self.restart_quietly)
        yield Operation("site/delete and create a large topic", LINEAR, self.recreate_large)
        yield Operation("site/add a partition to each topic", LINEAR, self.enlarge_small)
        # Groups that had offsets only of the large topic have gone with it.
        yield Operation(SETUP, LINEAR, self.commit_offsets)
        for api in DELETIONS:
            yield from self.large_requests([p for p in PROBES if p.api == api])
