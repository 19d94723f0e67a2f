"""Who leads, over time: asks the nodes each half second, in a thread of its own.

A node that is cut off tells what it last knew, so the newest leader epoch that any knows counts.
"""
import threading
import time
from dataclasses import dataclass, field

from drivers.driver import Driver, Node, Refused
from epochs import Epochs
from workloads import key_of

PERIOD_S = 0.5
KEYS_OF_A_KIND = 1000  # those of copies and of the probes begin at multiples of it
CONTROLLER = "controller"  # the quorum's place among the partitions


@dataclass
class Leader:
    """Of a partition, or of the quorum."""

    node: int  # -1: nobody
    epoch: int
    since_s: float
    isr: list[int] = field(default_factory=list)


class Watcher:
    def __init__(self, driver: Driver, start_ns: int) -> None:
        self.driver = driver
        self.start_ns = start_ns
        self.now: dict[str, Leader] = {}  # "TOPIC-PARTITION", or CONTROLLER
        self.topic_ids: dict[str, str] = {}
        self.past: dict[str, list[Leader]] = {}
        self.holders: dict[str, set[int]] = {}  # the brokers that had a replica at some time
        self.epochs: dict[str, Epochs] = {}
        self.shrinks = 0  # how often an ISR was seen to lose a member
        self.alone: dict[str, list[float]] = {}  # when a leader was seen alone in its ISR
        self.prefers_busiest = False  # for leader_of_some()
        self.stopping = threading.Event()
        self.thread = threading.Thread(target=self.watch, daemon=True)

    def now_s(self) -> float:
        return (time.monotonic_ns() - self.start_ns) / 1e9

    def start(self) -> None:
        self.thread.start()

    def stop(self) -> None:
        self.stopping.set()
        self.thread.join()

    def watch(self) -> None:
        turn = 0
        while not self.stopping.wait(PERIOD_S):
            turn += 1
            self.note_down()
            self.note_dead_leaders()
            for nodes, look in ((self.driver.brokers, self.look_at_topics),
                                (self.driver.controllers, self.look_at_quorum)):
                up = [node for node in nodes if node.process is not None and node.member]
                if up:
                    try:
                        look(up[turn % len(up)])
                    except (Refused, ValueError):
                        pass  # it is paused, starting or ending: another one is asked next

    def note_down(self) -> None:
        for broker in (node for node in self.driver.brokers if node.process is None):
            for epochs in self.epochs.values():
                epochs.note_down(broker.id, self.now_s())

    def note_dead_leaders(self) -> None:
        """A node that does not run leads nothing, though nobody may be left to report that."""
        down = {node.id for node in self.driver.nodes if node.process is None}
        for name, leader in self.now.items():
            node = -1 if leader.node in down else leader.node
            if node != self.past[name][-1].node:
                self.past[name].append(Leader(node, leader.epoch, self.now_s()))

    def look_at_topics(self, broker: Node) -> None:
        asked_s = self.now_s()
        topics = self.driver.topics(broker)
        during = asked_s, self.now_s()
        for topic in topics:
            for row in topic["partitions"]:
                name = f"{topic['name']}-{row['partition']}"
                if self.topic_ids.get(name) != topic["topicId"]:
                    self.topic_ids[name] = topic["topicId"]
                    self.now.pop(name, None)
                    self.epochs[name] = Epochs()
                self.epochs[name].note(broker.id, row["leaderEpoch"], row["leader"], during)
                self.note(name, row["leader"], row["leaderEpoch"], row["isr"])
                self.note_replicas(name, row["replicas"])
                if row["isr"] == [row["leader"]]:
                    self.alone.setdefault(name, []).append(asked_s)

    def note_replicas(self, name: str, brokers: list[int]) -> None:
        self.holders.setdefault(name, set()).update(brokers)

    def look_at_quorum(self, controller: Node) -> None:
        quorum = self.driver.quorum(controller)
        self.note(CONTROLLER, quorum["leaderId"], quorum["leaderEpoch"],
                  [voter["id"] for voter in quorum["voters"]])

    def note(self, name: str, node: int, epoch: int, isr: list[int]) -> None:
        known = self.now.get(name)
        if known and epoch < known.epoch:
            return
        if known and name != CONTROLLER and set(known.isr) - set(isr):
            self.shrinks += 1
        if known and (epoch, node) == (known.epoch, known.node):
            known.isr = isr
            return
        self.now[name] = Leader(node, epoch, self.now_s(), isr)
        self.past.setdefault(name, []).append(self.now[name])

    def leader_of_some(self, choose: float) -> Node | None:
        """The leader of a partition of the clients; choose, from 0 to 1, says of which."""
        names = sorted(name for name, leader in self.now.items()
                       if name != CONTROLLER and not name.startswith("__") and leader.node >= 0)
        if self.prefers_busiest:  # half of all records are for the newest key
            names = sorted(names, key=lambda name: (key_of(name) or 0) % KEYS_OF_A_KIND)[-1:]
        return self.node(self.now[names[int(choose * len(names))]].node) if names else None

    def coordinator(self, choose: float) -> Node | None:
        """A transaction coordinator; a group coordinator if nobody uses transactions."""
        for topic in "__transaction_state", "__consumer_offsets":
            nodes = [leader.node for name, leader in sorted(self.now.items())
                     if name.startswith(topic) and leader.node >= 0]
            if nodes:
                return self.node(nodes[int(choose * len(nodes))])
        return None

    def active_controller(self) -> Node | None:
        leader = self.now.get(CONTROLLER)
        return self.node(leader.node) if leader else None

    def node(self, number: int) -> Node | None:
        return next((node for node in self.driver.nodes if node.id == number), None)

    def changes(self) -> int:
        """How often something got another leader."""
        count = 0
        for leaders in list(self.past.values()):  # the thread may add one
            nodes = [leader.node for leader in leaders if leader.node >= 0]
            count += sum(a != b for a, b in zip(nodes, nodes[1:]))
        return count
