#!/usr/bin/python3
"""Java and librdkafka consumers roll from the classic protocol to the consumer protocol (KIP-848)
and back: static and dynamic members, with an eager and a cooperative assignor.

    tests/clients/protocol_roll.py [java] [librdkafka]

After each restart the partitions must be spread evenly and all records read. Sessions outlast the
test, so no step may depend on an expiry.

java/Members.java and python/members.py run the members, and exit at any error. A line of settings
on their input starts the member with that client.id, after closing its predecessor. To each line,
also an empty one, they respond with the number of distinct records read and the assignments.
"""
from __future__ import annotations

import json
import subprocess
import sys
import traceback
from typing import Any

from ends import finish
from run import Unavailable, java, python  # type: ignore[attr-defined]  # mypy reads tests/run.py

from lib import Cluster, new_topic, produce_all, wait_for  # isort: skip

PARTITIONS = 6
SESSION_MS = 1_800_000
HEARTBEAT_MS = 300
JAVA = "org.apache.kafka.clients.consumer."
ASSIGNORS = {"java": [JAVA + "RangeAssignor", JAVA + "CooperativeStickyAssignor"],
             "librdkafka": ["range", "cooperative-sticky"]}
# The first member to restart converts the group, and the last one converts it back.
GROUPS = [["static-1", "dynamic", "static-2"], ["dynamic-1", "static", "dynamic-2"]]


class Group:
    """It has the name of its topic."""

    def __init__(self, cluster: Cluster, topic: str, program: Any, assignor: str) -> None:
        self.cluster, self.topic, self.program, self.assignor = cluster, topic, program, assignor
        self.written = 0

    def call(self, settings: dict[str, Any]) -> Any:
        print(*(f"{name}={value}" for name, value in settings.items()), file=self.program.stdin,
              flush=True)
        line = self.program.stdout.readline()
        assert line, "a consumer has failed"
        return json.loads(line)

    def restart(self, member: str, protocol: str) -> None:
        settings: dict[str, Any] = {
            "bootstrap.servers": self.cluster.bootstrap, "group.id": self.topic,
            "client.id": member, "group.protocol": protocol, "auto.offset.reset": "earliest",
            "max.poll.interval.ms": SESSION_MS}
        if member.startswith("static"):
            settings["group.instance.id"] = member
        if protocol == "classic":
            settings |= {"partition.assignment.strategy": self.assignor,
                         "session.timeout.ms": SESSION_MS, "heartbeat.interval.ms": HEARTBEAT_MS}
        self.call(settings)

    def is_stable(self, group_type: str) -> bool:
        read, assignments = self.call({})
        with self.cluster.connect(self.cluster.port("broker-1")) as broker:
            groups = broker.call("ListGroups", 5, StatesFilter=["Stable"],
                                 TypesFilter=[group_type])["Groups"]
        return (read == self.written and any(group["GroupId"] == self.topic for group in groups)
                and sorted(sum(assignments, [])) == list(range(PARTITIONS))
                and len({len(partitions) for partitions in assignments}) == 1)

    def check(self, group_type: str) -> None:
        produce_all(self.cluster, self.topic, [
            {"value": str(self.written + p).encode(), "partition": p} for p in range(PARTITIONS)])
        self.written += PARTITIONS
        wait_for(lambda: self.is_stable(group_type), 60, f"a stable {group_type} group")

    def roll(self, members: list[str]) -> None:
        for member in members:
            self.restart(member, "classic")
        self.check("classic")
        for protocol in "consumer", "classic":
            for member in members:
                self.restart(member, protocol)
                self.check(protocol if member == members[-1] else "consumer")


def run_case(cluster: Cluster, command: list[str], assignor: str, members: list[str]) -> str:
    topic = new_topic(cluster, "roll", PARTITIONS, replicas=1)
    with subprocess.Popen([*command, topic], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          text=True) as program:
        try:
            Group(cluster, topic, program, assignor).roll(members)
            end = "passed"
        except Exception:
            traceback.print_exc()
            end = "failed"
        finally:
            program.kill()
    print(f"{end:9}{assignor}: {' '.join(members)}", flush=True)
    return end


def run_client(cluster: Cluster, client: str) -> list[str]:
    try:
        command = java("4.4.0", "Members") if client == "java" else python("members.py")
    except Unavailable as why:
        print(f"SKIPPED  {client}: {why}", flush=True)
        return ["skipped"]
    if client == "java":
        command[1:1] = ["-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"]
    return [run_case(cluster, command, assignor, members)
            for assignor in ASSIGNORS[client] for members in GROUPS]


def main() -> None:
    cluster = Cluster("protocol-roll", controllers=1, brokers=1, overrides=[
        "offsets.topic.num.partitions=1",
        f"group.consumer.max.session.timeout.ms={SESSION_MS}",
        f"group.consumer.session.timeout.ms={SESSION_MS}",
        f"group.consumer.min.heartbeat.interval.ms={HEARTBEAT_MS}",
        f"group.consumer.heartbeat.interval.ms={HEARTBEAT_MS}"])
    cluster.start()
    ends = [end for client in sys.argv[1:] or ASSIGNORS for end in run_client(cluster, client)]
    cluster.end()
    finish(ends)


if __name__ == "__main__":
    main()
