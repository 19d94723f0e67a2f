"""One cell of rolling_matrix.py: a site at a stage of its migration, its load, and the events."""
from __future__ import annotations

import contextlib
import itertools
import json
import re
import sys
import threading
import time
from collections.abc import Callable, Iterator
from functools import partial
from typing import Any, cast

from on_zookeeper import CHROOT
from rolling_site import AUTO_BALANCE, RollingSite

from batches import batch  # isort: skip (kafka_site.py finds it)
from lib import Error, read_all, unique, wait_for  # isort: skip
from harness.barrier import high_watermark  # isort: skip
from harness.machine import Machine, Unit, kill  # isort: skip
from wire import Connection  # isort: skip

ALONE = "alone"
# The commands that lead to each stage, each with its broker.
STAGES: dict[str, list[tuple[str, int]]] = {
    ALONE: [],
    "canary": [("replace", 3)],
    "one-left": [("replace", 3), ("replace", 2)],
    "taken-over": [("replace", 3), ("replace", 2), ("replace", 1)],
    "handed-back": [("replace", 3), ("replace", 2), ("replace", 1), ("revert", 1)]}
SESSION_S = 6
PAUSE_S = 15
CUT_S = 60
QUORUM_DOWN_S = 20
HEAD_START_S = 10
RECOVERY_S = 120
INTERVAL_S = 0.25  # between the records of one writer
REQUEST_TIMEOUT_S = 2
# By acks. The first finds a new leader soon, to measure the outage. The second waits as long as the
# Java producer does, so it still writes to a deposed leader that wakes up.
PRODUCE_TIMEOUT_S = {-1: REQUEST_TIMEOUT_S, 1: 30}
LOAD = "load"
LOAD_REPLICAS = [[1, 2, 3], [2, 3, 1], [3, 1, 2]]
ENSEMBLE = "ensemble.test"
BAD_ADDRESS = "127.0.0.2"  # the resolver sorts a loopback address first
BAD_SERVER = f"""import socket
server = socket.create_server(("{BAD_ADDRESS}", 2181))
print("listening", flush=True)
while True:
    server.accept()[0].close()
"""
SETTINGS = {"zookeeper.session.timeout.ms": SESSION_S * 1000, "auto.create.topics.enable": "false",
            "zookeeper.connect": f"{ENSEMBLE}:2181{CHROOT}", AUTO_BALANCE: "false"}

Assignment = list[list[int]]  # the replicas of each partition


def metadata(machine: Machine, topic: str | None = None) -> Any:
    with Connection(machine.address, 9092, REQUEST_TIMEOUT_S) as broker:
        return broker.call("Metadata", 7, Topics=[{"Name": topic}] if topic else None,
                           AllowAutoTopicCreation=False)


def partitions_of(topic: Any) -> list[Any]:
    return sorted(topic["Partitions"], key=lambda partition: partition["PartitionIndex"])


class Writer(threading.Thread):
    """It writes to one partition, and stays with a leader for as long as that acknowledges, as
    producers do. After an error it requests metadata from the next broker."""

    def __init__(self, site: RollingSite, topic: str, partition: int, acks: int) -> None:
        super().__init__(name=unique("writer"), daemon=True)
        self.machines = site.machines
        self.topic = topic
        self.partition = partition
        self.acks = acks
        self.since = time.monotonic()  # earlier silences do not count
        self.acked: list[tuple[float, int, bytes]] = []  # when, offset, value
        self.values = (f"{self.name}-{number}".encode() for number in itertools.count())
        self.stopping = threading.Event()
        self.start()

    def run(self) -> None:
        for machine in itertools.cycle(self.machines):
            with contextlib.suppress(OSError, IndexError):
                [topic] = metadata(machine, self.topic)["Topics"]
                leader = partitions_of(topic)[self.partition]["LeaderId"]
                if leader > 0:
                    self.write_to(self.machines[leader - 1])
            if self.stopping.wait(INTERVAL_S):
                return

    def write_to(self, leader: Machine) -> None:
        with Connection(leader.address, 9092, PRODUCE_TIMEOUT_S[self.acks]) as broker:
            for value in self.values:
                records = bytes(batch([time.time_ns() // 10**6], value=value))
                [result] = broker.call(
                    "Produce", 7, Acks=self.acks, TimeoutMs=REQUEST_TIMEOUT_S * 1000,
                    TopicData=[{"Name": self.topic, "PartitionData": [
                        {"Index": self.partition, "Records": records}]}]
                )["Responses"][0]["PartitionResponses"]
                if result["ErrorCode"] != Error.NONE:
                    return
                self.acked.append((time.monotonic(), result["BaseOffset"], value))
                if self.stopping.wait(INTERVAL_S):
                    return

    def longest_silence(self, end: float) -> float:
        times = [self.since, *(when for when, _, _ in self.acked if when > self.since), end]
        return max(later - earlier for earlier, later in zip(times, times[1:]))


class MatrixSite(RollingSite):
    def __init__(self, name: str, release: str) -> None:
        super().__init__(name, release, heap="160m", settings=SETTINGS)
        self.stage = ALONE
        self.assignments: dict[str, Assignment] = {}
        self.writers: list[Writer] = []
        self.durable: set[tuple[int, int, bytes]] = set()  # of LOAD, from earlier cells

    def start(self) -> None:
        [server] = self.ensemble
        server.shell(f"echo clientPortAddress={server.address} >> /etc/zookeeper/zoo.cfg")
        for machine in self.machines:
            machine.shell(f"echo {server.address} {ENSEMBLE} >> /etc/hosts\n"
                          "echo multi on > /etc/host.conf")
        super().start()
        self.create(LOAD, LOAD_REPLICAS, 2)
        self.wait_until_whole()

    def migrate_to(self, stage: str) -> None:
        self.stage = stage
        if stage != ALONE:
            self.prepare()
        for verb, number in STAGES[stage]:
            self.migrate(self.machines[number - 1], verb)
        self.wait_until_whole()

    # ---- who is who ----
    def of_kafka(self) -> list[Machine]:
        return [machine for machine in self.machines if machine.units["kafka"].is_enabled]

    def of_craft(self) -> list[Machine]:
        return [machine for machine in self.machines if self.broker(machine).is_enabled]

    def controllers(self) -> list[Unit]:
        return [] if self.stage == ALONE else [self.controller(each) for each in self.machines]

    def elector(self) -> Machine:
        """The broker that takes requests for the controller."""
        number = metadata((self.of_kafka() or self.machines)[0])["ControllerId"]
        return {machine.number: machine for machine in self.machines}[number]

    def active_controller(self) -> Unit:
        def is_active(unit: Unit) -> bool:
            with contextlib.suppress(OSError), Connection(unit.machine.address, 9093, 5) as node:
                return high_watermark(node) > 0
            return False
        return wait_for(lambda: next(filter(is_active, self.controllers()), None), RECOVERY_S,
                        "an active controller")

    def move_active_controller(self, allowed: list[Machine]) -> Unit:
        def is_there() -> Unit | None:
            unit = self.active_controller()
            if unit.machine in allowed:
                return unit
            unit.stop()
            self.active_controller()
            unit.start()
            return None
        unit = wait_for(is_there, RECOVERY_S, "the active controller on another machine")
        self.wait_until_whole()
        return unit

    # ---- administration ----
    def request(self, api: str, version: int, *harmless: int, **fields: Any) -> None:
        def is_accepted() -> bool:
            with Connection(self.elector().address, 9092) as broker:
                response = str(broker.call(api, version, **fields))
            if set(map(int, re.findall(r"'ErrorCode': (-?\d+)", response))) - {0, *harmless}:
                raise RuntimeError(response)
            return True
        wait_for(is_accepted, RECOVERY_S, api)

    def create(self, topic: str, assignment: Assignment, min_isr: int) -> None:
        self.request("CreateTopics", 4, timeoutMs=20000, Topics=[{
            "Name": topic, "NumPartitions": -1, "ReplicationFactor": -1,
            "Assignments": [{"PartitionIndex": number, "BrokerIds": replicas}
                            for number, replicas in enumerate(assignment)],
            "Configs": [{"Name": "min.insync.replicas", "Value": str(min_isr)}]}])
        self.assignments[topic] = assignment

    def delete(self, topic: str) -> None:
        self.request("DeleteTopics", 3, TopicNames=[topic], TimeoutMs=20000)
        del self.assignments[topic]

    def reassign(self, topic: str, assignment: Assignment) -> None:
        changes = [{"PartitionIndex": number, "Replicas": replicas}
                   for number, replicas in enumerate(assignment)
                   if replicas != self.assignments[topic][number]]
        if changes:
            self.request("AlterPartitionReassignments", 0,
                         Topics=[{"Name": topic, "Partitions": changes}])
        self.assignments[topic] = assignment

    def elect_preferred_leaders(self) -> None:
        self.request("ElectLeaders", 1, Error.ELECTION_NOT_NEEDED, TopicPartitions=None)

    # ---- the checks ----
    def defects(self) -> Iterator[str]:
        for machine in self.machines:
            view = metadata(machine)
            topics = {topic["Name"]: partitions_of(topic) for topic in view["Topics"]}
            for found in topics.pop("__consumer_offsets", []):
                if found["LeaderId"] < 0 or len(found["IsrNodes"]) != 3:
                    yield f"of __consumer_offsets, {machine} has {found}"
            if len(view["Brokers"]) != 3 or topics.keys() != self.assignments.keys():
                yield f"{machine} knows {len(view['Brokers'])} brokers and topics {list(topics)}"
            for name, assignment in self.assignments.items():
                for replicas, found in zip(assignment, topics[name], strict=True):
                    if (found["ReplicaNodes"] != replicas or found["LeaderId"] not in replicas
                            or sorted(found["IsrNodes"]) != sorted(replicas)):
                        yield f"{name} is assigned to {replicas}, and {machine} has {found}"
        if self.of_kafka():
            yield from self.defects_in_zookeeper()
        if self.stage != ALONE:
            stage = "following" if self.of_kafka() else "taken over"
            if f"Rolling migration: {stage}\n" not in (status := self.status()):
                yield status

    def defects_in_zookeeper(self) -> Iterator[str]:
        with self.zookeeper() as client:
            for name, assignment in self.assignments.items():
                for number, replicas in enumerate(assignment):
                    path = f"{CHROOT}/brokers/topics/{name}/partitions/{number}/state"
                    state = json.loads(client.get(path)[0])
                    if sorted(state["isr"]) != sorted(replicas):
                        yield f"{path} is {state}, and the assignment {replicas}"

    def wait_until_whole(self) -> None:
        """The site is at its stage, each ISR equals its assignment, and all writers write."""
        deadline = time.monotonic() + RECOVERY_S
        while True:
            try:
                defect = next(self.defects(), None)
            except (OSError, AssertionError) as error:  # of a broker that starts, or of `status`
                defect = repr(error)
            if defect is None:
                break
            assert time.monotonic() < deadline, f"not whole within {RECOVERY_S} s: {defect}"
            time.sleep(1)
        self.wait_for_writes()

    # ---- the load ----
    def write_to(self, topic: str) -> list[Writer]:
        return [Writer(self, topic, partition, acks) for acks in (-1, 1)
                for partition in range(len(self.assignments[topic]))]

    def wait_for_writes(self) -> None:
        wanted = {writer: len(writer.acked) + 4 for writer in self.writers if writer.is_alive()}
        wait_for(lambda: all(len(writer.acked) >= count for writer, count in wanted.items()),
                 RECOVERY_S, "writes to every partition")

    def stop_writers(self, writers: list[Writer]) -> None:
        for writer in writers:
            writer.stopping.set()
        for writer in writers:
            writer.join()

    @contextlib.contextmanager
    def load(self) -> Iterator[None]:
        self.writers = self.write_to(LOAD)
        try:
            self.wait_for_writes()
            yield
        finally:
            self.load_ended = time.monotonic()
            self.stop_writers(self.writers)

    def longest_silence(self) -> float:
        return max(writer.longest_silence(self.load_ended) for writer in self.writers
                   if writer.acks == -1)

    def records(self, topic: str) -> set[tuple[int, int, bytes]]:
        """An acks=all write comes first, so that consumers see all earlier acks=1 records."""
        writers = [Writer(self, topic, partition, -1)
                   for partition in range(len(self.assignments[topic]))]
        try:
            wait_for(lambda: all(writer.acked for writer in writers), RECOVERY_S, "a last write")
        finally:
            self.stop_writers(writers)
        logs = read_all(cast(Any, self), topic, log_level=0)
        assert len(logs) == len(self.assignments[topic]), f"a broker does not know {topic}"
        return {(partition, message.offset(), message.value())
                for partition, messages in logs.items() for message in messages}

    def count_lost(self) -> dict[int, int]:
        """By acks: the records that are not at the offset at which they were acknowledged."""
        logs = {topic: self.records(topic) for topic in {writer.topic for writer in self.writers}}
        lost = {-1: len(self.durable - logs[LOAD]), 1: 0}
        for writer in self.writers:
            acked = {(writer.partition, offset, value) for _, offset, value in writer.acked}
            lost[writer.acks] += len(acked - logs[writer.topic])
        self.durable = logs[LOAD]
        return lost

    def restore(self) -> None:
        """Each event begins with one topic, and one leader on each broker."""
        for topic in self.assignments.keys() - {LOAD}:
            self.delete(topic)
        self.reassign(LOAD, LOAD_REPLICAS)
        self.wait_until_whole()
        self.elect_preferred_leaders()
        self.wait_for_preferred_leaders()
        self.wait_until_whole()


# ---- the nodes that an event can hit; None at a stage without one ----
def kafka_broker(site: MatrixSite) -> Unit | None:
    return next((machine.units["kafka"] for machine in site.of_kafka()
                 if machine is not site.elector()), None)


def kafka_controller(site: MatrixSite) -> Unit | None:
    return site.elector().units["kafka"] if site.of_kafka() else None


def craft_broker(site: MatrixSite) -> Unit | None:
    return site.broker(site.machines[2]) if site.of_craft() else None


def craft_controller(site: MatrixSite) -> Unit | None:
    return site.active_controller() if site.controllers() else None


def zookeeper(site: MatrixSite) -> Unit:
    return site.machines[0].units["zookeeper"]


# ---- the events: each prepares the site, and returns the action that is measured ----
Action = Callable[[], None]
Target = Callable[[MatrixSite], Unit | None]


def restart(unit: Unit) -> None:
    unit.stop()
    unit.start()


def pause(unit: Unit) -> None:
    unit.pause()
    time.sleep(PAUSE_S)
    unit.resume()
    time.sleep(SESSION_S)  # it may look whole before it has noticed anything


def cut(machines: list[Machine]) -> None:
    with contextlib.ExitStack() as cuts:
        for machine in machines:
            cuts.enter_context(machine.cut_from(2181))
        time.sleep(CUT_S)


def hit(action: Callable[[Unit], None], target: Target, site: MatrixSite) -> Action | None:
    unit = target(site)
    return None if unit is None else partial(action, unit)


def cut_machine(target: Target, site: MatrixSite) -> Action | None:
    """A broker is cut without the active controller. That is cut together with a Kafka broker, if
    there is one, so that it misses elections."""
    unit = target(site)
    if unit is None:
        return None
    if target is craft_controller:
        unit = site.move_active_controller(site.of_kafka() or site.machines)
    elif site.controllers():
        site.move_active_controller([each for each in site.machines if each is not unit.machine])
    return partial(cut, [unit.machine])


def reassignments(site: MatrixSite) -> Action:
    """For each order of the brokers, three partitions: the follower moves, the leader does, or the
    only replica does. Twice there and back."""
    moves = [move for a, b, c in itertools.permutations((1, 2, 3))
             for move in (([a, b], [a, c]), ([a, b], [c, b]), ([a], [b]))]
    back, there = [move[0] for move in moves], [move[1] for move in moves]
    site.create("moved", [replicas[:1] for replicas in back], 1)  # all must have the same number
    site.wait_until_whole()
    site.reassign("moved", back)
    site.wait_until_whole()

    def action() -> None:
        site.writers += site.write_to("moved")
        for assignment in there, back, there, back:
            site.wait_until_whole()
            site.reassign("moved", assignment)
    return action


def recreation(site: MatrixSite) -> Action:
    site.create("again", LOAD_REPLICAS, 2)
    site.wait_until_whole()
    deleted = {value for _, _, value in site.records("again")}

    def action() -> None:
        site.delete("again")
        site.create("again", LOAD_REPLICAS[::-1], 2)
        site.writers += site.write_to("again")
        site.wait_until_whole()
        assert not deleted & {value for _, _, value in site.records("again")}, "deleted records"
    return action


def long_outage(site: MatrixSite) -> Action | None:
    """Writes must resume while Kafka's controller stays dead, also after a restart of another
    broker."""
    dead = kafka_controller(site)
    other = craft_broker(site) or kafka_broker(site)
    if dead is None or other is None:
        return None

    def action(dead: Unit, other: Unit) -> None:
        dead.switch_off()
        site.wait_for_writes()
        restart(other)
        site.wait_for_writes()
        dead.start()
    return partial(action, dead, other)


def leads_nothing(machine: Machine) -> bool:
    with Connection(machine.address, 9092, REQUEST_TIMEOUT_S) as broker:
        [topic] = broker.call("ListOffsets", 3, ReplicaId=-1, Topics=[{"Name": LOAD, "Partitions": [
            {"PartitionIndex": number, "Timestamp": -1} for number in range(3)]}])["Topics"]
    return all(each["ErrorCode"] == Error.NOT_LEADER_OR_FOLLOWER for each in topic["Partitions"])


def ordered_takeover(leave: Callable[[Unit], None], site: MatrixSite) -> Action | None:
    """The last Kafka broker is given up, but comes back. It is then replaced, and reverted."""
    if len(site.of_kafka()) != 1:
        return None
    [last] = site.of_kafka()

    def action() -> None:
        leave(last.units["kafka"])
        site.take_over_from(last)
        wait_for(partial(leads_nothing, last), RECOVERY_S, f"the end of the leadership of {last}")
        site.replace_deposed(last)
        site.migrate(last, "revert")
    return action


def quorum_down(assignment: Assignment, site: MatrixSite) -> Action | None:
    """Meanwhile Kafka's controller elects the first replicas of `assignment`."""
    if assignment != LOAD_REPLICAS and not site.of_kafka():
        return None
    site.reassign(LOAD, assignment)
    site.wait_until_whole()

    def action() -> None:
        for unit in site.controllers():
            unit.switch_off()
        if site.of_kafka():
            site.elect_preferred_leaders()
        time.sleep(QUORUM_DOWN_S)
        for unit in site.controllers():
            unit.start()
    return action


def quorum_unreachable(site: MatrixSite) -> Action | None:
    """Broker 3 cannot reach the quorum, and the restart of broker 2 makes it the next leader.
    Writes must resume while the cut lasts, also if no topic can do with one replica."""
    def set_min_isr(value: int) -> None:
        site.request("IncrementalAlterConfigs", 0, Resources=[{
            "ResourceType": 2, "ResourceName": "__consumer_offsets",
            "Configs": [{"Name": "min.insync.replicas", "Value": str(value)}]}])
    if not site.controllers():
        return None
    first, second, third = site.machines
    set_min_isr(2)
    site.move_active_controller([first, second])

    def action() -> None:
        with third.cut_from(9093):
            restart(site.broker(second) if second in site.of_craft() else second.units["kafka"])
            site.wait_for_writes()
        set_min_isr(1)
    return action


def lost_controller_disk(site: MatrixSite) -> Action | None:
    """The active controller is replaced by the manual's commands. Then a majority needs it."""
    def action(lost: Unit) -> None:
        machine, number = lost.machine, 3000 + lost.machine.number
        servers = ",".join(f"{each.address}:9093" for each in site.machines)
        lost.switch_off()
        machine.shell(f"rm -r /var/lib/craft/controller-{number}\n"
                      f"craft format --config /etc/craft/controller-{number}.properties "
                      f"--no-initial-controllers --cluster-id={metadata(machine)['ClusterId']}\n"
                      "chown -R craft: /var/lib/craft")
        lost.start()
        machine.shell(f"craft quorum replace {number} --bootstrap-controller {servers} "
                      f"--timeout {RECOVERY_S}")
        other = next(unit for unit in site.controllers() if unit is not lost)
        other.stop()
        site.create("later", LOAD_REPLICAS, 2)
        site.wait_until_whole()
        other.start()
    return hit(action, craft_controller, site)


def bad_zookeeper_address(site: MatrixSite) -> None:
    """The first address of ZooKeeper's name accepts and closes, as a server outside its ensemble
    does. All clients reconnect, and the site must be whole while that lasts."""
    with contextlib.ExitStack() as undo:
        for machine in site.machines:
            server = Unit(machine, "bad-zookeeper", [sys.executable, "-c", BAD_SERVER])
            server.start()
            undo.callback(server.switch_off)
            server.wait_for_line("listening")
            machine.shell(f"sed -i '1i {BAD_ADDRESS} {ENSEMBLE}' /etc/hosts")
            undo.callback(machine.shell, "sed -i 1d /etc/hosts")
            assert machine.shell(f"getent ahosts {ENSEMBLE}").startswith(BAD_ADDRESS)
        kill(zookeeper(site))
        site.wait_until_whole()
        site.create("later", LOAD_REPLICAS, 2)
        site.wait_until_whole()


def reboot(craft_first: bool, site: MatrixSite) -> Action:
    """The kind of broker that stops first also starts first. The outage counts from the start of
    ZooKeeper, since Kafka's last brokers take very different times to stop."""
    kafka = [machine.units["kafka"] for machine in site.of_kafka()]
    craft = [site.broker(machine) for machine in site.of_craft()]

    def action() -> None:
        for unit in *(craft + kafka if craft_first else kafka + craft), *site.controllers():
            unit.stop()
        restart(zookeeper(site))
        for writer in site.writers:
            writer.since = time.monotonic()
        first, second = site.controllers() + craft, kafka
        with site.zookeeper():
            for unit in first if craft_first else second:
                unit.start()
        time.sleep(HEAD_START_S)
        for unit in first + second:
            unit.start()
    return action


def crash(site: MatrixSite) -> Action:
    units = [unit for machine in site.machines for unit in machine.units.values()
             if unit.is_started() and unit is not zookeeper(site)]

    def action() -> None:
        for unit in units:
            unit.pause()
        kill(zookeeper(site))  # first, since the restart of a Kafka broker waits for it
        kill(*units)
    return action


NODES: dict[str, Target] = {
    "kafka-broker": kafka_broker, "kafka-controller": kafka_controller,
    "craft-broker": craft_broker, "craft-controller": craft_controller}
EVENTS: dict[str, Callable[[MatrixSite], Action | None]] = {
    "reassign": reassignments,
    "recreate": recreation,
    **{f"{action.__name__}-{name}": partial(hit, action, target)
       for action in (kill, pause) for name, target in (NODES | {"zookeeper": zookeeper}).items()},
    "restart-kafka-controller": partial(hit, restart, kafka_controller),
    "lose-kafka-controller": long_outage,
    **{f"cut-{name}": partial(cut_machine, target) for name, target in NODES.items()},
    "cut-all": lambda site: partial(cut, site.machines),
    "quorum-down": partial(quorum_down, LOAD_REPLICAS),
    "quorum-down-elect-kafka": partial(quorum_down, [[1, 2, 3], [2, 3, 1], [1, 3, 2]]),
    "quorum-down-elect-craft": partial(quorum_down, [[3, 1, 2], [2, 3, 1], [3, 1, 2]]),
    "quorum-unreachable": quorum_unreachable,
    "lose-controller-disk": lost_controller_disk,
    "bad-zookeeper-address": lambda site: partial(bad_zookeeper_address, site),
    "reboot-craft-first": partial(reboot, True),
    "reboot-kafka-first": partial(reboot, False),
    "crash-all": crash,
    "take-over-paused": partial(ordered_takeover, Unit.pause),
    "take-over-killed": partial(ordered_takeover, Unit.switch_off)}


def measure(site: MatrixSite, event: str) -> dict[str, Any] | None:
    """None if the stage lacks the event's node. After a failure the site is of no further use."""
    try:
        site.restore()
        action = EVENTS[event](site)
    except AssertionError as error:
        return {"failure": f"before the event: {error}"}
    if action is None:
        return None
    result: dict[str, Any] = {"began": time.strftime("%H:%M:%S"), "failure": None}
    try:
        with site.load():
            action()
            site.wait_until_whole()
    except AssertionError as error:
        result["failure"] = str(error)
    result["silence_all_s"] = round(site.longest_silence(), 1)
    try:
        lost = site.count_lost()
        result |= {"lost_all": lost[-1], "lost_one": lost[1]}
        assert lost[-1] == 0, f"{lost[-1]} acks=all records are lost"
        if result["failure"] is None:
            site.check_replicas(LOAD)
            site.check_logs()
    except AssertionError as error:
        result["failure"] = "; ".join(filter(None, [result["failure"], str(error)]))
    return result
