#!/usr/bin/python3
"""Kafka Streams 4.4 counts words with exactly_once_v2, and no count may be lost or repeated.

    tests/clients/streams.py

With group.protocol=streams two instances run with standbys while each broker and each instance is
killed. The application then moves to `classic`, where each broker is killed again, and back.

An instance is java/WordCount.java, built against the jars from Maven Central; where they cannot be
had, this is skipped. CRAFT_BIN is where the daemons are (build/bin).
"""
import os
import random
import struct
import subprocess
import threading
import time
import traceback
from collections import Counter
from collections.abc import Callable
from typing import Any

from confluent_kafka import OFFSET_BEGINNING, Consumer, Producer, TopicPartition

from ends import finish
from run import Unavailable, java  # type: ignore[attr-defined]  # mypy reads tests/run.py

from lib import Cluster, create_topic  # isort: skip (ends.py finds it)
from streams_session import coordinator  # isort: skip

APP = "words"
WORDS = "quorum", "epoch", "offset", "leader", "replica", "segment", "batch", "index"
PARTITIONS = 4
THREADS = 2
LINE_EVERY_S = 0.02
DEADLINE_S = 300
SETTINGS = [f"group.streams.{setting}" for setting in (
    "num.standby.replicas=1", "session.timeout.ms=15000", "min.session.timeout.ms=15000",
    "heartbeat.interval.ms=1000", "min.heartbeat.interval.ms=1000")]


class Instance:
    def __init__(self, cluster: Cluster, command: list[str], name: str) -> None:
        self.name = name
        self.log = os.path.join(cluster.dir, f"instance-{name}.log")
        self.command = [
            command[0], "-Xmx256m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC",
            "-Dlog4j2.level=INFO", f"-Djava.io.tmpdir={cluster.dir}", *command[1:],
            f"bootstrap.servers={cluster.bootstrap}", f"application.id={APP}",
            f"application.server={name}:1", f"state.dir={os.path.join(cluster.dir, name)}",
            f"num.stream.threads={THREADS}", "replication.factor=3", "commit.interval.ms=200"]
        self.process: subprocess.Popen[str] | None = None

    def start(self, protocol: str) -> None:
        with open(self.log, "a", encoding="utf-8") as log:
            self.process = subprocess.Popen(
                [*self.command, f"group.protocol={protocol}"], text=True, stdin=subprocess.PIPE,
                stdout=subprocess.PIPE, stderr=log)

    def hosts_of(self, word: str) -> list[str]:
        assert self.process and self.process.stdin and self.process.stdout
        print(word, file=self.process.stdin, flush=True)
        return self.process.stdout.readline().split()

    def check(self) -> None:
        assert not self.process or self.process.poll() is None, f"it has ended; see {self.log}"

    def close(self) -> None:
        assert self.process
        self.process.communicate(timeout=DEADLINE_S)
        assert self.process.returncode == 0, f"see {self.log}"
        self.process = None

    def kill(self) -> None:
        if self.process:
            self.process.kill()
            self.process.communicate()
            self.process = None


class Words:
    """Writes the input, and reads the output: for each word 1, 2, 3, … up to how often it was
    written. Each burst also has a word of its own, which shows input that is processed again."""

    def __init__(self, cluster: Cluster) -> None:
        self.written: Counter[str] = Counter()
        self.counted: Counter[str] = Counter()
        self.errors: set[Any] = set()  # of the writes; None: it was delivered
        self.bursts = 0
        self.random = random.Random(1)
        settings: dict[str, Any] = {"bootstrap.servers": cluster.bootstrap, "log_level": 0}
        self.producer = Producer({**settings, "enable.idempotence": True})
        self.consumer = Consumer({**settings, "group.id": "unused", "enable.auto.commit": False,
                                  "isolation.level": "read_committed"})
        self.consumer.assign([TopicPartition(f"{APP}-out", p, OFFSET_BEGINNING)
                              for p in range(PARTITIONS)])

    def write_line(self) -> None:
        words = [*self.random.choices(WORDS, k=4), f"burst-{self.bursts}"]
        self.written.update(words)
        self.producer.produce(f"{APP}-in", " ".join(words),
                              partition=self.random.randrange(PARTITIONS),
                              on_delivery=lambda error, _: self.errors.add(error))
        self.producer.poll(0)

    def write_during(self, action: Callable[[], Any]) -> None:
        self.bursts += 1
        done = threading.Event()

        def write() -> None:
            while not done.wait(LINE_EVERY_S):
                self.write_line()
        for _ in range(50):
            self.write_line()
        writer = threading.Thread(target=write)
        writer.start()
        try:
            action()
        finally:
            done.set()
            writer.join()
        assert self.producer.flush(DEADLINE_S) == 0 and self.errors == {None}, self.errors

    def read(self) -> int:
        """Returns the sum of all counts."""
        for record in self.consumer.consume(10000, 0.2):
            if not record.error():
                word, count = record.key().decode(), struct.unpack(">q", record.value())[0]
                self.counted[word] += 1
                assert count == self.counted[word] <= self.written[word], \
                    f"{word}: {count} at place {self.counted[word]}, written {self.written[word]}"
        return self.counted.total()


class Application:
    def __init__(self, cluster: Cluster, command: list[str]) -> None:
        self.cluster = cluster
        for topic in "in", "out":
            create_topic(cluster, f"{APP}-{topic}", PARTITIONS, min_insync_replicas=2)
        self.words = Words(cluster)
        self.instances = [Instance(cluster, command, name) for name in ("a", "b")]

    def wait(self, condition: Callable[[], Any], what: str) -> None:
        deadline = time.monotonic() + DEADLINE_S
        while True:
            self.words.read()
            for instance in self.instances:
                instance.check()
            if condition():
                return
            assert time.monotonic() < deadline, f"not in time: {what}"

    def step(self, what: str, action: Callable[[], Any]) -> None:
        began = time.monotonic()
        self.words.write_during(action)
        self.wait(lambda: self.words.counted == self.words.written, f"all counts after: {what}")
        print(f"         {time.monotonic() - began:4.0f} s  {what}", flush=True)

    def group(self) -> Any:
        with coordinator(self.cluster.bootstrap, APP) as broker:
            return broker.call("StreamsGroupDescribe", 1, GroupIds=[APP])["Groups"][0]

    def wait_until_stable(self, instances: int) -> None:
        """Each task is active once. With two instances each store has a standby in the other."""
        group: dict[str, Any] = {}

        def is_stable() -> bool:
            group.update(self.group())
            return group["GroupState"] == "Stable" and len(group["Members"]) == instances * THREADS
        self.wait(is_stable, f"a stable group of {instances} instances")
        active, standby = (
            [(tasks["SubtopologyId"], p, member["ProcessId"]) for member in group["Members"]
             for tasks in member["Assignment"][role] for p in tasks["Partitions"]]
            for role in ("ActiveTasks", "StandbyTasks"))
        assert len(active) == len({task[:2] for task in active}) == 2 * PARTITIONS, active
        assert len(standby) == (instances - 1) * PARTITIONS and not {*active} & {*standby}, standby

    def start(self, protocol: str, instances: list[Instance]) -> None:
        for instance in instances:
            instance.start(protocol)

    def kill_while_counting(self, kill: Callable[[], None]) -> None:
        counted = self.words.read()
        self.wait(lambda: self.words.read() > counted + 500, "counts")
        kill()

    def kill_brokers(self) -> None:
        for node in self.cluster.brokers:
            def restart(node: str = node) -> None:
                self.kill_while_counting(lambda: self.cluster.kill(node))
                self.cluster.start(node)
                self.cluster.wait_until_whole(DEADLINE_S)
            self.step(f"{node} is killed", restart)

    def kill_instances(self) -> None:
        for instance in self.instances:
            def kill(instance: Instance = instance) -> None:
                self.kill_while_counting(instance.kill)
                self.wait_until_stable(1)

            def restart(instance: Instance = instance) -> None:
                instance.start("streams")
                self.wait_until_stable(2)
            self.step(f"instance {instance.name} is killed", kill)
            self.step(f"instance {instance.name} is back", restart)

    def check_queries(self) -> None:
        def agree() -> bool:
            a, b = ([instance.hosts_of(word) for word in WORDS] for instance in self.instances)
            return a == b and {tuple(hosts) for hosts in a} == {("a", "b"), ("b", "a")}
        self.wait(agree, "both instances know where each count and its standby is")

    def move(self, protocol: str) -> None:
        for instance in self.instances:
            if instance.process:
                instance.close()
        self.step(f"it moves to {protocol}", lambda: self.instances[0].start(protocol))
        with coordinator(self.cluster.bootstrap, APP) as broker:
            listed = broker.call("ListGroups", 5)["Groups"]
        assert [g["GroupType"] for g in listed if g["GroupId"] == APP] == [protocol], listed

    def run(self) -> None:
        self.step("two instances start", lambda: self.start("streams", self.instances))
        self.wait_until_stable(2)
        self.check_queries()
        self.kill_brokers()
        self.kill_instances()
        self.check_queries()
        self.move("classic")
        self.kill_brokers()
        self.move("streams")
        self.instances[0].close()
        self.words.read()


def main() -> None:
    try:
        command = java("4.4.0", "WordCount")
    except Unavailable as why:
        print(f"SKIPPED  streams: {why}", flush=True)
        finish(["skipped"])
        return
    cluster = Cluster("streams", overrides=SETTINGS)
    cluster.start()
    application = Application(cluster, command)
    try:
        application.run()
        cluster.check()
        print(f"ok       streams, {application.words.counted.total()} counts", flush=True)
        end = "passed"
    except (AssertionError, subprocess.SubprocessError):
        print(f"FAIL     streams: {traceback.format_exc()}", flush=True)
        end = "failed"
    finally:
        for instance in application.instances:
            instance.kill()
        cluster.end()
    finish([end])


if __name__ == "__main__":
    main()
