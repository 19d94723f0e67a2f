"""Administration as a fault: several administrators work on the same few partitions at once.

Every operation is legal, so none may lose a record that it was not told to delete. The cluster may
refuse one, or not respond. The history has each command and its outcome.
"""
import contextlib
import math
import re
import threading
from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from random import Random

from drivers.driver import Refused
from nemesis import store
from nemesis.fault import Family, Scene, Value
from workloads import key_of

ADMINISTRATORS = 5
PAUSE_MAX_S = 1  # between two operations of one administrator
TIMEOUT_S = 4  # of a command; what it has started goes on
RETRY_S = 0.5
RESENT_S = 8  # no producer still retries a record this old, so deleting it causes no duplicate
SCRATCH_TOPICS = ("scratch-a", "scratch-b")
MOVE_RATE = "replica.alter.log.dirs.io.max.bytes.per.second"
REPLICATION_RATES = ("leader.replication.throttled.rate", "follower.replication.throttled.rate")
THROTTLES = (MOVE_RATE, *REPLICATION_RATES, "remote.log.manager.copy.max.bytes.per.second",
             "log.cleaner.io.max.bytes.per.second", "craft.log.scrub.bytes.per.second")
RATES = (1024, 8192, 1 << 20)
TIER = ("remote.storage.enable=true", "craft.remote.recall=false")
RECALL = ("remote.storage.enable=false", "craft.remote.recall=true")
TOPIC_SETTINGS = {
    "internal.segment.bytes": ("4096", "16384", "1048576"),
    "segment.ms": ("1000", "4000", "600000"),
    "index.interval.bytes": ("1", "4096"),
    "compression.type": ("producer", "lz4", "zstd"),
    "flush.messages": ("1", "7", "1000000"),
    "flush.ms": ("200", "1000000"),
    "file.delete.delay.ms": ("0", "1000"),
    "local.retention.ms": ("1000", "5000", "-2"),
    "leader.replication.throttled.replicas": ("*", ""),
    "follower.replication.throttled.replicas": ("*", ""),
}


class Stopped(Exception):
    """The time for faults is over."""


@dataclass
class Deletion:
    """From then on the records below the offset may be gone (X-DELETED)."""

    key: int
    offset: int
    from_s: float


@dataclass
class Retention:
    """A time in which some broker may have applied this retention.ms (X-DELETED)."""

    topic: str
    retention_ms: int
    from_s: float
    to_s: float = math.inf


@dataclass
class Administration:
    """What the administrators of a test share, and what they have done."""

    may_delete: bool = False  # records of the workload
    deletions: list[Deletion] = field(default_factory=list)
    retentions: list[Retention] = field(default_factory=list)
    completed: list[str] = field(default_factory=list)  # names of operations
    stopping: threading.Event = field(default_factory=threading.Event)
    threads: list[threading.Thread] = field(default_factory=list)

    def begin(self, scene: Scene, value: Value) -> None:
        operations = [*OPERATIONS, *(DELETING if self.may_delete else ())]
        for number in range(ADMINISTRATORS):
            one = Administrator(self, scene, Random(f"{value['seed']} {number}"))
            self.threads.append(threading.Thread(target=one.work, args=[operations], daemon=True))
            self.threads[-1].start()

    def end(self, scene: Scene, value: Value) -> None:
        self.stopping.set()
        for thread in self.threads:
            thread.join()
        if not self.completed:
            scene.miss(value)

    def family(self) -> Family:
        return Family("admin", {"overlapping": lambda scene, rng: {"seed": rng.getrandbits(32)}},
                      self.begin, self.end, is_background=True)

    def summary(self) -> str:
        return ", ".join(f"{count} {name.replace('_', '-')}"
                         for name, count in sorted(Counter(self.completed).items()))


class Administrator:
    def __init__(self, shared: Administration, scene: Scene, rng: Random) -> None:
        self.shared, self.scene, self.driver, self.rng = shared, scene, scene.driver, rng

    def work(self, operations: list[Callable[["Administrator"], None]]) -> None:
        with contextlib.suppress(Stopped):
            while True:
                for operation in self.rng.sample(operations, len(operations)):
                    self.wait(self.rng.uniform(0, PAUSE_MAX_S))
                    with contextlib.suppress(Refused):
                        operation(self)
                        self.shared.completed.append(operation.__name__)

    def wait(self, seconds: float) -> None:
        if self.shared.stopping.wait(seconds):
            raise Stopped

    def retry(self, attempt: Callable[[], None]) -> None:
        while True:
            with contextlib.suppress(Refused):
                return attempt()
            self.wait(RETRY_S)

    @contextlib.contextmanager
    def recorded(self, what: object) -> Iterator[None]:
        self.scene.history.nemesis("admin", what)
        try:
            yield
        except Refused as error:
            self.scene.history.nemesis("refused", [what, str(error)])
            raise

    def craft(self, *words: str) -> None:
        with self.recorded(" ".join(words)):
            self.driver.tell(*words, "-b", self.driver.bootstrap, timeout_s=TIMEOUT_S)

    def start(self, *words: str) -> None:
        """For a command that waits for its work however long that takes: it is interrupted."""
        with self.recorded(" ".join(words)):
            self.driver.interrupt_after(TIMEOUT_S, *words, "-b", self.driver.bootstrap)

    def partition(self, pattern: str = r"t\d+") -> tuple[str, int]:
        """The newest topics are drawn most often, as the clients do."""
        names = [name for name in list(self.scene.watcher.now)
                 if re.fullmatch(rf"({pattern})-\d+", name)]
        if not names:
            raise Refused("there is no such topic yet")
        names.sort(key=lambda name: (len(name), name), reverse=True)
        topic, _, index = names[int(self.rng.expovariate(1 / 3)) % len(names)].rpartition("-")
        return topic, int(index)

    def any_partition(self) -> tuple[str, int]:
        return self.partition(self.rng.choice((r"t\d+", r"t\d+", r"__\w+|scratch-\w")))

    def deletable_partition(self) -> tuple[str, int]:
        """Every second topic keeps all its records, so that no deletion hides a loss there."""
        return self.partition(r"t\d*[13579]")

    def assign(self, partition: tuple[str, int], count: int) -> None:
        topic, index = partition
        replicas = self.rng.sample([node.id for node in self.driver.brokers], count)
        self.scene.watcher.note_replicas(f"{topic}-{index}", replicas)
        with self.recorded(["reassign", topic, index, replicas]):
            self.driver.move_partition(topic, index, replicas)

    def await_metadata(self) -> None:
        """Returns when every broker has applied all changes so far: it knows a newer topic."""
        marker = f"marker-{self.rng.getrandbits(32)}"

        def check() -> None:
            for broker in self.driver.brokers:
                if all(topic["name"] != marker for topic in self.driver.topics(broker)):
                    raise Refused(f"{broker.name} is behind")
        self.retry(lambda: self.craft("topic", "create", marker, "--if-not-exists"))
        self.retry(check)
        self.craft("topic", "delete", marker)


# ---- the operations ----

def reassign(admin: Administrator) -> None:
    """A replica is removed and one is added, so that three brokers have something to copy."""
    partition = admin.any_partition()
    admin.assign(partition, 2)
    admin.wait(admin.rng.uniform(0, 1))
    admin.assign(partition, 3)


def cancel_reassignments(admin: Administrator) -> None:
    partition = admin.any_partition()
    for count in 2, 3:
        admin.assign(partition, count)
    admin.craft("partition", "reassign", "cancel", "--all")
    admin.assign(partition, 3)


def move_between_dirs(admin: Administrator) -> None:
    """It may add a replica, or turn a running move around."""
    topic, index = admin.any_partition()
    brokers = admin.rng.sample(admin.driver.brokers, 3)
    replicas = [node.id for node in brokers]
    move = {"topic": topic, "partition": index, "replicas": replicas,
            "log_dirs": [admin.rng.choice(node.log_dirs) for node in brokers]}
    admin.scene.watcher.note_replicas(f"{topic}-{index}", replicas)
    with admin.recorded(move):
        admin.driver.move_between_dirs([move], store.TOOL_TIMEOUT_S)


def drain_dir(admin: Administrator) -> None:
    broker = admin.rng.choice(admin.driver.brokers)
    admin.start("broker", "drain-dir", str(broker.id), admin.rng.choice(broker.log_dirs))


def throttle(admin: Administrator) -> None:
    """Replication only for a while: as long as a restarted broker is behind, few writes succeed."""
    admin.craft("config", "set", "defaults",
                *(f"{name}={admin.rng.choice(RATES)}" for name in THROTTLES))
    admin.wait(admin.rng.uniform(0, 6))
    admin.retry(lambda: admin.craft("config", "unset", "defaults", *REPLICATION_RATES))


def configure(admin: Administrator) -> None:
    admin.craft("config", "set", "topic", admin.partition()[0],
                *(f"{name}={admin.rng.choice(TOPIC_SETTINGS[name])}"
                  for name in admin.rng.sample(list(TOPIC_SETTINGS), 3)))


def tier(admin: Administrator) -> None:
    admin.craft("config", "set", "topic", admin.partition()[0], *TIER, "local.retention.ms=1000")


def recall(admin: Administrator) -> None:
    admin.craft("config", "set", "topic", admin.partition()[0], *RECALL)


def drain_and_recall(admin: Administrator) -> None:
    """All replicas of a broker move, more than run at once. Local retention passes the start of
    a tiered one while it waits, and its topic is recalled right after the move."""
    topic, broker = admin.partition()[0], admin.rng.choice(admin.driver.brokers)
    first, second = admin.rng.sample(broker.log_dirs, 2)
    admin.craft("config", "set", "topic", topic, *TIER, "local.retention.ms=1000",
                "segment.ms=1000")
    admin.start("broker", "drain-dir", str(broker.id), first)
    admin.craft("config", "set", "broker", str(broker.id), f"{MOVE_RATE}=1")
    admin.start("broker", "drain-dir", str(broker.id), second)
    admin.craft("config", "set", "topic", topic, "local.retention.ms=-2")
    admin.craft("config", "unset", "broker", str(broker.id), MOVE_RATE)
    admin.start("broker", "drain-dir", str(broker.id), second)
    admin.craft("config", "set", "topic", topic, *RECALL)


def elect(admin: Administrator) -> None:
    admin.craft("partition", "elect", "--all")


def demote(admin: Administrator) -> None:
    broker = str(admin.rng.choice(admin.driver.brokers).id)
    admin.craft("broker", "demote", broker)
    admin.wait(admin.rng.uniform(0, 3))
    admin.craft("broker", "demote", broker, "--undo")


def scrub(admin: Administrator) -> None:
    admin.start("log", "scrub", admin.any_partition()[0])


def recreate_topic(admin: Administrator) -> None:
    """Other operations may be at work on the topic that had this name."""
    topic = admin.rng.choice(SCRATCH_TOPICS)
    setting = admin.rng.choice((TIER[0], "cleanup.policy=compact", "retention.bytes=1"))
    admin.craft("topic", "delete", topic, "--if-exists")
    admin.craft("topic", "create", topic, "--config", setting)
    admin.craft("produce", topic, "--key", "k", __file__)
    admin.craft("topic", "alter", topic, "--partitions", "2")


def delete_records(admin: Administrator) -> None:
    topic, index = admin.deletable_partition()
    key = key_of(f"{topic}-{index}")
    assert key is not None
    end = store.offsets(admin.driver, "latest").get(f"{topic}:{index}", 0)
    offset = max(0, end - admin.rng.choice((0, 1, 20)))
    admin.wait(RESENT_S)
    admin.shared.deletions.append(Deletion(key, offset, admin.scene.history.now_s()))
    admin.craft("records", "delete", f"{topic}:{index}", "--before-offset", str(offset))


def shorten_retention(admin: Administrator) -> None:
    """A request without a response may take effect at any later time (X-UNKNOWN)."""
    topic = admin.deletable_partition()[0]
    period = Retention(topic, 1000 * RESENT_S * admin.rng.randint(1, 3),
                       admin.scene.history.now_s())
    admin.shared.retentions.append(period)
    admin.craft("config", "set", "topic", topic, f"retention.ms={period.retention_ms}")
    admin.wait(admin.rng.uniform(0, 4))
    admin.retry(lambda: admin.craft("config", "unset", "topic", topic, "retention.ms"))
    admin.await_metadata()
    period.to_s = admin.scene.history.now_s()


OPERATIONS = (reassign, cancel_reassignments, move_between_dirs, drain_dir, throttle, configure,
              tier, recall, drain_and_recall, elect, demote, scrub, recreate_topic)
DELETING = (delete_records, shorten_retention)
