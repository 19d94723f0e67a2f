#!/usr/bin/python3
"""What a cluster costs by its size: partitions, connections and groups, one after the other.

    scale.py [--only partitions,connections,groups] [--largest N] [--data /dev/shm/scale]
             [--json FILE]

For each size a cluster of three controllers and three brokers begins anew, gets so much of it, and
is left alone until it is quiet. Partitions are those of each broker, connections and groups those
of all; there are no more connections than this process may have files open. A line has

  memory      of the broker that has the most
  idle        CPU of a broker and of a controller, per cent of a core, over 10 s
  p99         from send to acknowledgement of 200 messages/s to another topic, acks=all
  start       kill -9 of broker-1, and its start: until it serves, and connections are back
  fail over   kill -9 of the leader of another topic: longest time without an acknowledgement
  take over   kill -9 of the active controller: until the next topic is created

No figure may grow faster than what it is the price of: the status is 1 if one does. Times vary with
whatever else the machine does; memory and idle CPU hardly. At the small size only memory is judged.
"""
import argparse
import json
import os
import resource
import socket
import struct
import sys
import time
from typing import Any

import measure
from bench import Craft
from confluent_kafka.admin import NewTopic
from measure import kill_controller, kill_leader, machine

sys.path.insert(0, os.path.join(measure.ROOT, "tests", "e2e"))
from lib import wait_for  # noqa: E402
from size import sized  # noqa: E402
from wire import Connection, request  # noqa: E402

SIZES = sized({"partitions": [10, 100], "connections": [100], "groups": [10]},
              {"partitions": [10, 1_000, 100_000], "connections": [10, 1_000, 20_000],
               "groups": [1, 100, 10_000]})
OTHER_FILES = 500  # that a process has open beside connections
DEADLINE_S = 900
TOPIC_PARTITIONS = 10_000  # as many as one request makes
AT_ONCE = 200  # connections that are being opened
IDLE_S = sized(0.2, 10)
QUIET = 0.1  # of a core, all brokers together
QUIET_S = sized(0, 300)  # it is as quiet as it gets
RATE = 200
SESSION_MS = 1_800_000  # members that say nothing meanwhile
NOISE = 1.5  # a figure may be so much off
COLUMNS = ("memory_MiB", "broker_idle_%", "controller_idle_%", "p99_ms", "start_ms",
           "fail_over_ms", "take_over_ms")


class Partitions:
    """Of each broker, as all of them have a replica of each."""

    def __init__(self, cluster: Craft, count: int) -> None:
        for first in range(0, count, TOPIC_PARTITIONS):
            topic, admin = f"many-{first}", cluster.admin()
            new = NewTopic(topic, min(TOPIC_PARTITIONS, count - first), 3)
            admin.create_topics([new], request_timeout=60)[topic].result(120)
            cluster.wait_led(topic, new.num_partitions)

    def come_back(self) -> None:
        """They are there when the broker serves."""

    def end(self) -> None:
        """Nothing of them is here."""


class Connections:
    """Shared by the brokers; each has asked one thing and says nothing more."""

    def __init__(self, cluster: Craft, count: int) -> None:
        self.ports = [cluster.port_base + number for number in (1, 2, 3)]
        self.sockets: dict[int, list[socket.socket]] = {}
        for place, port in enumerate(self.ports):
            self.dial_all(port, count // 3 + (place < count % 3))

    def dial_all(self, port: int, count: int) -> None:
        hello = request("ApiVersions", 0)
        there: list[socket.socket] = []
        self.sockets[port] = there
        for first in range(0, count, AT_ONCE):
            some = [self.dial(port) for _ in range(min(AT_ONCE, count - first))]
            for one in some:
                one.sendall(hello)
            for one in some:
                assert one.recv(4096), "the broker has closed a connection"
            there += some

    def dial(self, port: int) -> socket.socket:
        one = socket.create_connection(("127.0.0.1", port), 30)
        # Closed without a trace, or the ports are not free for the next ones.
        one.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        return one

    def hang_up(self, port: int) -> int:
        lost = self.sockets.pop(port)
        for one in lost:
            one.close()
        return len(lost)

    def come_back(self) -> None:
        """The first broker's."""
        self.dial_all(self.ports[0], self.hang_up(self.ports[0]))

    def end(self) -> None:
        for port in self.ports:
            self.hang_up(port)


class Groups:
    """Each has a member, which has committed an offset."""

    def __init__(self, cluster: Craft, count: int) -> None:
        self.nodes = {number: Connection("127.0.0.1", cluster.port_base + number, 60)
                      for number in (1, 2, 3)}
        topic = cluster.create(1)
        for number in range(count):
            self.join(f"group-{number}", topic)

    def join(self, group: str, topic: str) -> None:
        def joined() -> Any:
            answer = self.nodes[1].call("FindCoordinator", 1, Key=group)
            node = None if answer["ErrorCode"] else self.nodes[answer["NodeId"]]
            member = node and node.call(
                "JoinGroup", 2, GroupId=group, SessionTimeoutMs=SESSION_MS,
                RebalanceTimeoutMs=SESSION_MS, ProtocolType="consumer",
                Protocols=[{"Name": "range", "Metadata": b""}])
            return None if not member or member["ErrorCode"] else (node, member)
        node, member = wait_for(joined, DEADLINE_S, "a coordinator for " + group)
        own = {"MemberId": member["MemberId"], "Assignment": b""}
        synced = node.call("SyncGroup", 1, GroupId=group, GenerationId=member["GenerationId"],
                           MemberId=member["MemberId"], Assignments=[own])
        offset = {"PartitionIndex": 0, "CommittedOffset": 0, "CommittedMetadata": ""}
        node.call("OffsetCommit", 2, GroupId=group, MemberId=member["MemberId"],
                  GenerationIdOrMemberEpoch=member["GenerationId"],
                  Topics=[{"Name": topic, "Partitions": [offset]}])
        assert not synced["ErrorCode"], synced

    def come_back(self) -> None:
        """Their members need not say anything."""

    def end(self) -> None:
        for node in self.nodes.values():
            node.socket.close()


KINDS: dict[str, Any] = {"partitions": Partitions, "connections": Connections,
                         "groups": Groups}


def wait_until_quiet(cluster: Craft) -> None:
    """What is done once after a creation has been done."""
    end = time.monotonic() + QUIET_S
    while time.monotonic() < end:
        before = cluster.cpu_s("broker")
        time.sleep(IDLE_S / 2)
        if cluster.cpu_s("broker") - before < QUIET * IDLE_S / 2:
            return


def idle(cluster: Craft) -> dict[str, float]:
    before = {kind: cluster.cpu_s(kind) for kind in ("broker", "controller")}
    time.sleep(IDLE_S)
    return {f"{kind}_idle_%": (cluster.cpu_s(kind) - before[kind]) / IDLE_S * 100 / 3
            for kind in before}


def p99_ms(cluster: Craft) -> float:
    topic = cluster.create(1)
    args = ["acks=all", "linger.ms=0", "partition=0", f"rate={RATE}"]
    cluster.generate("latency", topic, sized(1, RATE), 100, *args)
    result = cluster.generate("latency", topic, int(RATE * IDLE_S), 100, *args)
    return float(result["p99_us"]) / 1000


def start_ms(cluster: Craft, load: Any) -> float:
    cluster.kill("broker-1")
    began = time.monotonic()
    cluster.start("broker-1")
    admin = cluster.admin()
    wait_for(lambda: len(admin.list_topics("none", timeout=10).brokers) == 3, DEADLINE_S,
             "broker-1")
    load.come_back()
    return (time.monotonic() - began) * 1000


def line(cluster: Craft, kind: str, size: int) -> dict[str, float]:
    cluster.fresh()
    load = KINDS[kind](cluster, size)
    wait_until_quiet(cluster)
    figures = {"memory_MiB": max(cluster.rss_mib("broker")), **idle(cluster)}
    figures["p99_ms"] = p99_ms(cluster)
    figures["start_ms"] = start_ms(cluster, load)
    cluster.wait_whole()
    figures["fail_over_ms"] = kill_leader(cluster)["longest_gap_ms"]
    figures["take_over_ms"] = kill_controller(cluster)["kill_to_next_create_ms"]
    load.end()
    return figures


def grown_too_fast(kind: str, lines: dict[int, dict[str, float]]) -> list[str]:
    sizes = sorted(lines)
    return [f"{name} from {less} to {more} {kind}" for less, more in zip(sizes, sizes[1:])
            for name in sized(["memory_MiB"], list(COLUMNS))
            if lines[more][name] > max(lines[less][name], 0.1) * more / less * NOISE]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", default=",".join(SIZES))
    parser.add_argument("--largest", type=int, default=max(max(sizes) for sizes in SIZES.values()))
    parser.add_argument("--data", default=sized(measure.BENCH_DIR, "/dev/shm/craft-scale"),
                        help="a directory")
    parser.add_argument("--json", help="a file for all figures")
    options = parser.parse_args()
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    SIZES["connections"] = [min(size, most - OTHER_FILES) for size in SIZES["connections"]]
    measure.DEADLINE_S = DEADLINE_S
    measure.SETTINGS.clear()  # what an idle broker does depends on them
    measure.Cluster.data = os.path.abspath(options.data)
    cluster = Craft("build/opt/bin")
    results: dict[str, dict[int, dict[str, float]]] = {}
    print(f"# {machine()}\n{'':20}" + "".join(f"{name:>18}" for name in COLUMNS), flush=True)
    try:
        for kind in options.only.split(","):
            results[kind] = {}
            for size in (size for size in SIZES[kind] if size <= options.largest):
                figures = results[kind][size] = line(cluster, kind, size)
                print(f"{size:>7} {kind:12}" + "".join(f"{figures[name]:18.4g}"
                                                       for name in COLUMNS), flush=True)
        cluster.discard()
    finally:
        cluster.stop()
    if options.json:
        with open(options.json, "w") as out:
            json.dump(results, out, indent=1)
    faults = [fault for kind, lines in results.items() for fault in grown_too_fast(kind, lines)]
    sys.exit("grows faster than its cause: " + ", ".join(faults) if faults else 0)


if __name__ == "__main__":
    main()
