#!/usr/bin/python3
"""Java 4.4, franz-go and librdkafka as share consumers.

    tests/clients/share_consumers.py [CLIENT…] [CASE…]

Each client has a program that takes `SERVERS TOPIC GROUP MODE` and consumes until its standard
input ends. A record's value is a number. The program prints "poll SIZE" for each poll with records,
"got NUMBER COUNT" for each delivery, and "confirmed NUMBER" when a broker has confirmed that it was
accepted. The modes:

    implicit   the next poll accepts
    explicit   by the number's last digit: 1 is released once, 2 rejected, 3 always released;
               the others are accepted
    limit      as explicit, with at most 7 records a fetch
    renew      each record is renewed for 9 s, and then accepted
"""
import contextlib
import os
import subprocess
import sys
import threading
import traceback
from collections import defaultdict
from collections.abc import Callable, Iterator
from typing import Any

from ends import finish
from run import OUT, Unavailable, go, java, python  # type: ignore[attr-defined]  # of this folder

from lib import Cluster, create_topic, produce_all, read_all, unique, wait_for  # isort: skip
from wire import Connection  # isort: skip (ends.py finds both)

PARTITIONS = 3
RECORDS = 600
DELIVERY_LIMIT = 3
FETCH_LIMIT = 7
DEADLINE_S = 120
RESOURCE_GROUP = 32
OVERRIDES = ["group.share.min.record.lock.duration.ms=1000",
             "group.share.min.heartbeat.interval.ms=500", "group.share.heartbeat.interval.ms=500",
             "share.coordinator.state.topic.num.partitions=3"]


class Queue:
    """A topic, a share group and its dead letters, and what the group's consumers have printed."""

    def __init__(self, cluster: Cluster, command: list[str], lock_ms: int = 60000) -> None:
        self.cluster, self.command = cluster, command
        self.name = unique("queue")
        self.letters = "dlq." + self.name
        self.sent = 0
        self.lines: list[list[list[str]]] = []  # by consumer
        settings = {"share.auto.offset.reset": "earliest",
                    "share.delivery.count.limit": str(DELIVERY_LIMIT),
                    "share.record.lock.duration.ms": str(lock_ms),
                    "errors.deadletterqueue.topic.name": self.letters,
                    "errors.deadletterqueue.copy.record.enable": "true"}
        configs = [{"Name": name, "ConfigOperation": 0, "Value": value}
                   for name, value in settings.items()]
        response = self.call(cluster.open_ports()[0], "IncrementalAlterConfigs", 1, Resources=[
            {"ResourceType": RESOURCE_GROUP, "ResourceName": self.name, "Configs": configs}])
        assert response["Responses"][0]["ErrorCode"] == 0, response
        create_topic(cluster, self.letters, errors_deadletterqueue_group_enable="true")
        create_topic(cluster, self.name, PARTITIONS)

    @staticmethod
    def call(port: int, api: str, version: int, **fields: Any) -> Any:
        with Connection("127.0.0.1", port, 30) as connection:
            return connection.call(api, version, **fields)

    def send(self, count: int) -> None:
        numbers = range(self.sent, self.sent + count)
        produce_all(self.cluster, self.name,
                    ({"value": str(i), "partition": i % PARTITIONS} for i in numbers),
                    **{"enable.idempotence": True, "log_level": 2})
        self.sent += count

    def has_no_lag(self) -> bool:
        """Only the group's coordinator responds with partitions."""
        responses = [self.call(port, "DescribeShareGroupOffsets", 1,
                               Groups=[{"GroupId": self.name, "Topics": None}])
                     for port in self.cluster.open_ports()]
        return [row["Lag"] for response in responses for topic in response["Groups"][0]["Topics"]
                for row in topic["Partitions"]] == [0] * PARTITIONS

    @contextlib.contextmanager
    def consumer(self, mode: str) -> Iterator[None]:
        """Runs during the block, and then until the group has no lag."""
        lines: list[list[str]] = []
        self.lines.append(lines)
        words = [*self.command, self.cluster.bootstrap, self.name, self.name, mode]
        with open(os.path.join(self.cluster.dir, self.name + ".log"), "ab") as log, \
                subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log,
                                 text=True) as program:
            assert program.stdin and program.stdout
            reader = threading.Thread(target=lines.extend, args=(map(str.split, program.stdout),))
            reader.start()
            try:
                yield
                wait_for(lambda: program.poll() is not None or self.has_no_lag(), DEADLINE_S,
                         f"the group has no lag; see {log.name}")
                program.stdin.close()
                assert program.wait(DEADLINE_S) == 0, f"the consumer failed; see {log.name}"
            finally:
                program.kill()
                reader.join()

    def printed(self, word: str) -> list[list[int]]:
        return [[int(number) for number in line[1:]]
                for lines in self.lines for line in list(lines) if line[0] == word]

    def counts(self) -> dict[int, list[int]]:
        """The delivery counts of each record."""
        found = defaultdict(list)
        for number, count in self.printed("got"):
            found[number].append(count)
        return {number: sorted(counts) for number, counts in found.items()}

    def dead(self) -> list[int]:
        return sorted(int(letter.value()) for letter in read_all(self.cluster, self.letters)[0])

    def check_explicit(self) -> None:
        """Without faults each record has exactly the deliveries that its last digit asks for."""
        deliveries = {1: 2, 3: DELIVERY_LIMIT}
        counts = self.counts()
        for i in range(self.sent):
            assert counts.get(i) == [*range(1, deliveries.get(i % 10, 1) + 1)], (i, counts.get(i))
        assert self.dead() == [i for i in range(self.sent) if i % 10 in (2, 3)]


def implicit(cluster: Cluster, command: list[str]) -> None:
    """The second consumer gets nothing that the first has accepted."""
    queue = Queue(cluster, command)
    for _ in range(2):
        queue.send(RECORDS)
        with queue.consumer("implicit"):
            pass
    assert queue.counts() == {i: [1] for i in range(queue.sent)}
    assert queue.dead() == []


def explicit(cluster: Cluster, command: list[str]) -> None:
    queue = Queue(cluster, command)
    queue.send(RECORDS)
    with queue.consumer("explicit"), queue.consumer("explicit"):
        queue.send(RECORDS)
    queue.check_explicit()


def limit(cluster: Cluster, command: list[str]) -> None:
    """The batches are longer than the limit. One poll may have the fetches of all brokers."""
    queue = Queue(cluster, command)
    queue.send(RECORDS)
    with queue.consumer("limit"):
        pass
    queue.check_explicit()
    assert max(queue.printed("poll"))[0] <= FETCH_LIMIT * len(cluster.brokers)


def renew(cluster: Cluster, command: list[str]) -> None:
    """The record is held for more than two durations of its lock."""
    queue = Queue(cluster, command, lock_ms=4000)
    queue.send(1)
    with queue.consumer("renew"):
        pass
    assert (queue.counts(), queue.printed("confirmed"), queue.dead()) == ({0: [1]}, [[0]], [])


def brokers_killed(cluster: Cluster, command: list[str]) -> None:
    """Each is killed with records in flight. A lost response counts as a delivery, so a record
    that was to be accepted may end as a dead letter."""
    queue = Queue(cluster, command, lock_ms=4000)
    with queue.consumer("explicit"):
        for node in cluster.brokers:
            queue.send(RECORDS)
            wait_for(lambda: max(queue.counts(), default=0) >= queue.sent - RECORDS // 2,
                     DEADLINE_S, "the consumer is at work")
            cluster.kill(node)
            queue.send(RECORDS)
            cluster.start(node)
            cluster.wait_until_whole()
    confirmed = set()
    for word, number, *_ in queue.lines[0]:
        assert word != "got" or number not in confirmed, f"{number} came after its confirmation"
        if word == "confirmed":
            confirmed.add(number)
    dead, counts = set(queue.dead()), queue.counts()
    assert len(confirmed) > queue.sent // 2, len(confirmed)
    for i in range(queue.sent):
        is_accepted = i % 10 not in (2, 3) and max(counts.get(i, [0])) >= 1 + (i % 10 == 1)
        assert is_accepted or i in dead, f"{i} is neither accepted nor a dead letter"


Case = Callable[[Cluster, list[str]], None]
CASES: list[Case] = [implicit, explicit, limit, renew, brokers_killed]
CLIENTS: dict[str, tuple[Callable[[], list[str]], list[Case]]] = {
    "java-4.4": (lambda: java("4.4.0", "Share"), CASES),
    "franz-go": (lambda: go("franz-go"), CASES),
    # librdkafka's preview has version 1 of the requests, without renewal and record limit.
    "confluent-kafka": (lambda: python("share.py"), [implicit, explicit, brokers_killed]),
}


def run_client(cluster: Cluster, name: str, chosen: list[Case]) -> list[str]:
    build, cases = CLIENTS[name]
    try:
        command = build()
    except Unavailable as why:
        print(f"SKIPPED  {name} as a share consumer: {why}", flush=True)
        return ["skipped"]
    ends = []
    for case in (case for case in cases if case in chosen):
        try:
            case(cluster, command)
            print(f"ok       {name} as a share consumer: {case.__name__}", flush=True)
            ends.append("passed")
        except AssertionError:
            print(f"FAIL     {name} as a share consumer: {case.__name__}", flush=True)
            traceback.print_exc()
            ends.append("failed")
    return ends


def run_all(words: list[str]) -> list[str]:
    """"passed", "skipped" or "failed" for each case of each client that the words name."""
    names = [name for name in CLIENTS if name in words]
    if not names:
        return []
    os.makedirs(OUT, exist_ok=True)
    chosen = [case for case in CASES if case.__name__ in words] or CASES
    cluster = Cluster("queues", controllers=1, overrides=OVERRIDES)
    cluster.start()
    ends = [end for name in names for end in run_client(cluster, name, chosen)]
    cluster.check()
    cluster.end()
    return ends


if __name__ == "__main__":
    known = [*CLIENTS, *(case.__name__ for case in CASES)]
    if not set(sys.argv[1:]) <= set(known):
        sys.exit(f"the clients and cases are {', '.join(known)}")
    finish(run_all(sys.argv[1:] + ([] if set(CLIENTS) & set(sys.argv) else list(CLIENTS))))
