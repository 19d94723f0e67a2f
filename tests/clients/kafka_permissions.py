#!/usr/bin/python3
"""The requests of tests/e2e/probes.py go to Apache Kafka and to craft, from users who each hold one
ACL, or the few that a request needs together. The error codes, the authorized operations and what
the responses reveal must be the same, except for the differences that EXPECTED explains.

    tests/clients/kafka_permissions.py [API…]
"""
from __future__ import annotations

import os
import re
import signal
import sys
from collections import Counter
from dataclasses import dataclass, replace

from ends import finish
from nodes import run

from guarded import Acl, Guarded  # isort: skip
from probes import PROBES, STILL, Names, Probe, Scene, errors, leaves, served  # isort: skip

RELEASE = os.environ.get("KAFKA_RELEASE", "4.4.0")
OPERATIONS = {
    "TOPIC": "READ WRITE CREATE DELETE ALTER DESCRIBE DESCRIBE_CONFIGS ALTER_CONFIGS",
    "GROUP": "READ DELETE DESCRIBE DESCRIBE_CONFIGS ALTER_CONFIGS",
    "CLUSTER": "CREATE DELETE ALTER DESCRIBE CLUSTER_ACTION DESCRIBE_CONFIGS ALTER_CONFIGS "
               "IDEMPOTENT_WRITE",
    "TRANSACTIONAL_ID": "WRITE DESCRIBE",
    "DELEGATION_TOKEN": "DESCRIBE",
    "USER": "CREATE_TOKENS DESCRIBE_TOKENS",
}


def acl(operation: str, kind: str) -> Acl:
    return operation, kind, "kafka-cluster" if kind == "CLUSTER" else "*"


USERS: dict[str, list[Acl]] = {
    "nobody": [],
    **{f"{operation}-{kind}".lower(): [acl(operation, kind)]
       for kind, operations in OPERATIONS.items() for operation in operations.split()},
    "consumer": [acl("READ", "GROUP"), acl("READ", "TOPIC")],
    "group-admin": [acl("DELETE", "GROUP"), acl("READ", "TOPIC")],
    "producer": [acl("WRITE", "TRANSACTIONAL_ID"), acl("WRITE", "TOPIC")],
    "committer": [acl("WRITE", "TRANSACTIONAL_ID"), acl("READ", "GROUP")],
    "processor": [acl("WRITE", "TRANSACTIONAL_ID"), acl("READ", "GROUP"), acl("READ", "TOPIC")],
    "blind-deleter": [acl("DELETE", "TOPIC")],  # and DESCRIBE is denied
}


@dataclass(frozen=True)
class Call:
    probe: Probe
    version: int
    path: str  # broker, controller or forwarded
    user: str
    exists: bool

    def __str__(self) -> str:
        return f"{self.probe} v{self.version} at {self.path}{'' if self.exists else ', absent'}"


@dataclass(frozen=True)
class Outcome:
    errors: frozenset[int]
    revealed: frozenset[str] = frozenset()
    operations: frozenset[int] = frozenset()

    def __str__(self) -> str:
        return f"{sorted(self.errors)} {sorted(self.revealed)} {sorted(self.operations)}"


CLOSED = -1000  # in place of an error code: the connection was closed


@dataclass(frozen=True)
class Difference:
    """One that is right. `where` is a regular expression for the start of str(Call); `errors` has
    the pairs of Kafka's code and ours, 0 for none. With `user` it holds for that user alone.
    `reveals` is what craft may show beyond what Kafka does."""

    where: str
    errors: list[tuple[int, int]]
    why: str
    user: str | None = None
    reveals: frozenset[str] = frozenset()

    def explains(self, call: Call, theirs: Outcome, ours: Outcome) -> bool:
        if self.user not in (None, call.user):
            return False
        return re.match(self.where, str(call)) is not None and any(
            (theirs.errors, ours.errors) == ({a} - {0}, {b} - {0}) for a, b in self.errors
        ) and (ours.revealed <= theirs.revealed | self.reveals or theirs.errors in ({-1}, {CLOSED}))


A_BROKER = "cluster_action-cluster"
REPAIR = "a broker repairs a log with a debugger's Fetch, under the ACL that lets it replicate"
EXPECTED = [
    Difference(r"ElectLeaders \(all\)", [(0, 0)],
               "Kafka lists the topics that needed no election; craft leaves them out"),
    Difference("(OffsetDelete|DeleteShareGroupOffsets) .* absent", [(69, 29)],
               "craft does not look up the group when every topic is denied"),
    Difference("AlterShareGroupOffsets ", [(29, 29)],
               "Kafka reveals the id of a topic that it denies"),
    Difference(r"AlterConfigs \(all brokers\)", [(40, 0)],
               "craft keeps the cluster's min.insync.replicas where Kafka refuses to drop it"),
    Difference(r"AlterConfigs \(logger\)", [(42, 31)],
               "neither serves it; craft authorizes before it validates"),
    Difference(r"IncrementalAlterConfigs \(logger\) .*at (controller|forwarded)",
               [(0, 31), (31, 0)],
               "a controller's log level needs ALTER_CONFIGS like a broker's, not CLUSTER_ACTION"),
    Difference("DescribeUserScramCredentials .*at controller", [(-1, 31), (-1, 0), (-1, 91)],
               "Kafka's controller advertises it and fails"),
    Difference("DescribeCluster v0 at controller", [(42, 114)],
               "both refuse version 0, which asks for brokers; craft names the cause"),
    Difference("AllocateProducerIds .*at forwarded", [(31, 42), (77, 42)],
               "no broker forwards it, so craft takes it in no Envelope"),
    Difference(r"Fetch \(as a debugger\) v\d+ at broker$", [(29, 0)], REPAIR, A_BROKER,
               frozenset(["a record"])),
    Difference(r"Fetch \(as a debugger\) v\d+ at broker, absent", [(29, 3)], REPAIR, A_BROKER),
    Difference(r"(Read|Write)ShareGroupState v\d+ at broker, absent", [(42, 3)],
               "both refuse; craft names the unknown topic, and its leaders then retry or tell the "
               "consumer so, where INVALID_REQUEST would become UNKNOWN_SERVER_ERROR", A_BROKER),
    Difference(r"DeleteShareGroupState v\d+ at broker, absent", [(3, 0)],
               "the deletion of a share group must not fail because a topic is deleted meanwhile",
               A_BROKER),
]


def calls(nodes: list[Guarded], apis: list[str]) -> list[Call]:
    """Of each probe the oldest and the newest version that both serve."""
    found = []
    for path in "broker", "controller", "forwarded":
        tables = [served((n.broker if path == "broker" else n.controller)("admin")) for n in nodes]
        for probe in PROBES:
            both = [v for v in probe.versions if all(v in t.get(probe.api, ()) for t in tables)]
            if not both or (apis and probe.api not in apis):
                continue
            has_target = probe.body(Names()) != probe.body(Names().absent())
            found += [Call(probe, version, path, user, exists)
                      for version in sorted({both[0], both[-1]})
                      for user in USERS for exists in ([True, False] if has_target else [True])]
    return found


def for_kafka(call: Call) -> Call:
    """Kafka 4 advertises Produce from v0 on and serves it from v3 on. craft serves all of them, and
    must authorize the older ones as Kafka does v3."""
    return replace(call, version=max(call.version, 3)) if call.probe.api == "Produce" else call


def set_up(node: Guarded) -> Scene:
    scene = Scene(node)
    node.add_acls([(user, each) for user, acls in USERS.items() for each in acls])
    node.deny("blind-deleter", acl("DESCRIBE", "TOPIC"))
    return scene


def send(scene: Scene, call: Call) -> Outcome:
    # Neither the member nor the producer of the scene, so that allowed requests leave them alone.
    names = replace(scene.names, member="stranger", producer_id=999999)
    body = call.probe.body(names if call.exists else names.absent())
    try:
        response = getattr(scene.node, call.path)(call.user).call(call.probe.api, call.version,
                                                                  **body)
    except ConnectionError:
        scene.node.disconnect()
        return Outcome(frozenset([CLOSED]))
    except TimeoutError as error:
        raise AssertionError(f"no response from {scene.node.dir} to {call}") from error
    if call.probe.removes and call.exists and not errors(response):
        scene.restore()
    if call.probe.api == "CreateDelegationToken" and not errors(response):
        # Its requester sees the token in later probes, but only once the broker has replayed it.
        scene.must("DescribeDelegationToken", 3, dict(Owners=None),
                   lambda seen: any(t["TokenId"] == response["TokenId"] for t in seen["Tokens"]))
    return Outcome(
        frozenset(errors(response)),
        frozenset(scene.revealed(call.probe, call.version, body, response)),
        frozenset(value for name, value in leaves(response)
                  if name.endswith("AuthorizedOperations") and value >= 0))


def compare(_release: str) -> None:
    settings: dict[str, object] = {**STILL, "log.cleaner.dedupe.buffer.size": 8 << 20}
    with Guarded("apache", USERS, settings, RELEASE) as apache, \
            Guarded("craft", USERS, settings) as craft:
        their_scene, our_scene = set_up(apache), set_up(craft)
        all_calls = calls([apache, craft], sys.argv[1:])
        explained = Counter[str]()
        unexplained: dict[str, list[str]] = {}
        for call in all_calls:
            theirs, ours = send(their_scene, for_kafka(call)), send(our_scene, call)
            if theirs == ours:
                continue
            reason = next((d.why for d in EXPECTED if d.explains(call, theirs, ours)), "")
            if reason:
                explained[reason] += 1
                continue
            unexplained.setdefault(f"{call}: Kafka {theirs}, craft {ours}", []).append(call.user)
    print(f"         {len(all_calls)} requests to each")
    for reason, count in explained.items():
        print(f"{count:8} differ: {reason}")
    for what, users in unexplained.items():
        print(f"DIFFERS  {what}: {', '.join(users) if len(users) < 6 else f'{len(users)} users'}")
    assert not unexplained, f"{len(unexplained)} differences are not explained"


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # so that the nodes are stopped
    finish([run(RELEASE, compare, "permissions")])
