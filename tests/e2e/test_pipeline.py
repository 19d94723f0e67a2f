#!/usr/bin/python3
"""The programs that produce and consume, as a pipeline under faults: exit status 0 means that every
record arrived once and in order. The network and the nodes are those of jepsen/, so it needs root.
"""
import os
import select
import signal
import subprocess
import sys
from collections.abc import Iterable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import IO, Any, cast

from confluent_kafka import Producer

from lib import BIN, DIR, ROOT, SKIPPED, Skip, case, check_output, main, unique, wait_for

sys.path.append(os.path.join(ROOT, "jepsen"))
import isolate  # noqa: E402
from disk import Disk  # noqa: E402
from drivers import craft, driver  # noqa: E402
from network import Network, both_ways  # noqa: E402

CLIENT = "client"  # the machine of all programs under test
SETTINGS = {"broker.session.timeout.ms": "4000", "broker.heartbeat.interval.ms": "500",
            "share.coordinator.state.topic.num.partitions": "1",
            "group.share.min.record.lock.duration.ms": "1000"}
DEADLINE_S = 120
Process = subprocess.Popen[bytes]
site = cast(craft.Cluster, None)  # run() sets it, inside the namespaces


def records(numbers: Iterable[int], size: int = 100) -> bytes:
    return b"".join(b"%0*d\n" % (size - 1, number) for number in numbers)


def admin(*words: str) -> Any:
    return site.ask(*words, "-b", site.bootstrap, timeout_s=30)


def committed(group: str) -> int:
    return sum(row["offset"] or 0 for row in admin("group", "describe", group)["offsets"])


class Pipeline(ExitStack):
    """A topic with one partition, and programs that know only its leader. They end with it."""

    def __init__(self, replicas: str = "1:2:3") -> None:
        super().__init__()
        self.topic = unique("pipe")
        self.leader = site.brokers[0]
        self.outputs: dict[Process, Path] = {}
        self.errors: dict[Process, Path] = {}
        wait_for(lambda: site.unready() is None, DEADLINE_S, "a whole cluster")
        site.tell("topic", "create", self.topic, "--assignment", replicas, "--config",
                  "min.insync.replicas=1", "-b", site.bootstrap)
        site.tell("ready", "--topic", self.topic, "-b", self.leader.address, timeout_s=60)

    def start(self, line: str, output: IO[bytes] | int | None = None) -> Process:
        """Runs `produce …`, `consume …` or one of Kafka's names; by default into a file."""
        name, *words = line.split()
        command = [f"{BIN}/{name}", "--topic"] if "kafka" in name else [f"{BIN}/craft", name]
        path = Path(DIR, unique(name))
        with open(f"{path}.out", "wb") as out, open(f"{path}.err", "wb") as err:
            process = subprocess.Popen(
                [*site.network.inside(CLIENT), *command, self.topic, *words, "--bootstrap-server",
                 self.leader.address], stdin=subprocess.PIPE, stdout=output or out, stderr=err)
        self.outputs[process], self.errors[process] = Path(out.name), Path(err.name)
        self.enter_context(process)
        self.callback(process.kill)
        return process

    def output(self, process: Process) -> bytes:
        return self.outputs[process].read_bytes()

    def ends(self, process: Process, status: int = 0) -> str:
        """Checks the exit status, and returns the standard error."""
        found = process.wait(DEADLINE_S)
        said = self.errors[process].read_text()
        assert found == status, f"{process.args!r}: exit {found}: {said}"
        return said

    def fill(self, data: bytes, options: str = "") -> None:
        producer = self.start(f"produce {options}")
        producer.communicate(data, DEADLINE_S)
        self.ends(producer)

    def blocked(self, line: str) -> Process:
        """Starts a consumer whose output nobody reads, and waits for its first record."""
        process = self.start(line, subprocess.PIPE)
        assert select.select([process.stdout], [], [], DEADLINE_S)[0]
        return process

    def share_group(self, *settings: str) -> str:
        group = unique("queue")
        site.tell("config", "set", "group", group, "share.auto.offset.reset=earliest", *settings,
                  "-b", site.bootstrap)
        for broker in site.brokers:
            wait_for(lambda: "earliest" in str(site.ask("config", "get", "group", group, "-b",
                                                        broker.address)), 60, "the group's setting")
        return group


def write(producer: Process, data: bytes) -> None:
    assert producer.stdin
    producer.stdin.write(data)
    producer.stdin.flush()


@contextmanager
def cut(name: str, others: Iterable[str]) -> Iterator[None]:
    site.network.disturb("cut", name, both_ways([name], others))
    try:
        yield
    finally:
        site.network.restore("cut", name)


@contextmanager
def paused(node: driver.Node) -> Iterator[None]:
    site.pause(node)
    try:
        yield
    finally:
        site.resume(node)


def survive(fault: Any, crafts: str, kafkas: str) -> None:
    """The leader fails for good in the middle of the input. The texts are further options."""
    first, second = records(range(300)), records(range(300, 600))
    with Pipeline() as ours, Pipeline() as theirs:
        producers = [ours.start(f"produce {crafts}"),
                     theirs.start(f"kafka-console-producer {kafkas}")]
        consumers = [
            (ours, ours.start(f"consume --from-beginning -c 600 {crafts}")),
            (ours, ours.start(f"consume --from-beginning -c 600 -G {unique('g')} {crafts}")),
            (theirs, theirs.start("kafka-console-consumer --from-beginning --max-messages 600 "
                                  f"{kafkas}"))]
        for producer in producers:
            write(producer, first)
        wait_for(lambda: all(pipe.output(one) == first for pipe, one in consumers), DEADLINE_S,
                 "the first half")
        with fault(ours.leader):
            for producer in producers:
                write(producer, second)
            for pipe, producer in zip((ours, theirs), producers):
                producer.communicate(timeout=DEADLINE_S)
                pipe.ends(producer)
            for pipe, consumer in consumers:
                pipe.ends(consumer)
                assert pipe.output(consumer) == first + second, consumer.args


@case
def the_default_timeouts_outlast_a_paused_leader() -> None:
    survive(paused, "", "")


@case
def a_leader_is_cut_off() -> None:
    survive(lambda node: cut(node.name, site.network.machines), "--timeout 30",
            "--command-property request.timeout.ms=5000")


@case
def no_record_follows_a_hole() -> None:
    for line in "produce --timeout 4", \
                "kafka-console-producer --command-property delivery.timeout.ms=4000":
        with Pipeline("1") as pipe:
            producer, consumer = pipe.start(line), pipe.start("consume --from-beginning -c 1")
            write(producer, b"written\n")
            pipe.ends(consumer)
            with cut(pipe.leader.name, [CLIENT]):
                write(producer, b"lost\n")
                assert "follows a hole" in pipe.ends(producer, 1)  # although the input is open


@case
def the_silence_of_an_unreadable_partition_is_a_failure() -> None:
    with Pipeline() as pipe:
        pipe.fill(b"x\n")
        consumer = pipe.blocked("consume --from-beginning --timeout-ms 15000")
        site.tell("topic", "delete", pipe.topic, "-b", site.bootstrap)
        assert "could not be read" in pipe.ends(consumer, 1)


def trickle(pipe: Pipeline, count: int) -> None:
    """The records need longer than --timeout in each direction."""
    data = records(range(count))
    consumer = pipe.start(f"consume --from-beginning -c {count} --timeout 6")
    pipe.fill(data, "--timeout 6")
    pipe.ends(consumer)
    assert pipe.output(consumer) == data


@case
def a_quota_only_slows() -> None:
    quota = "--entity-type", "clients", "--entity-name", "craft"

    def alter(*words: str) -> None:
        isolate.must(f"{BIN}/kafka-configs", "--bootstrap-server", site.bootstrap, "--alter",
                     *quota, *words)
    alter("--add-config", "producer_byte_rate=100000,consumer_byte_rate=100000")
    with Pipeline() as pipe:
        pipe.callback(alter, "--delete-config", "producer_byte_rate,consumer_byte_rate")
        trickle(pipe, 20000)


@case
def a_response_may_take_longer_than_the_timeout() -> None:
    data = records(range(9000))
    with Pipeline() as pipe:
        pipe.fill(data)
        if subprocess.run(f"tc qdisc add dev {CLIENT} root tbf rate 1mbit burst 16k limit 2m",
                          shell=True, capture_output=True).returncode != 0:
            raise Skip("tc cannot limit a link here")
        pipe.callback(isolate.must, "tc", "qdisc", "del", "dev", CLIENT, "root")
        consumer = pipe.start("consume --from-beginning --until-end --timeout 6")
        pipe.ends(consumer)
        assert pipe.output(consumer) == data


@case
def a_reader_pauses_for_longer_than_timeouts_sessions_and_locks() -> None:
    data = records(range(3000), 1000)
    with Pipeline() as pipe:
        pipe.fill(data)
        group, queue = unique("g"), pipe.share_group("share.record.lock.duration.ms=6000")
        consumers = [pipe.blocked(line) for line in (
            "consume --from-beginning --until-end --timeout 6",
            "kafka-console-consumer --from-beginning --timeout-ms 6000 --max-messages 3000",
            f"kafka-console-consumer --from-beginning --max-messages 3000 --group {group} "
            "--command-property session.timeout.ms=6000 --command-property "
            "heartbeat.interval.ms=500 --command-property auto.commit.interval.ms=500",
            f"consume --queue {queue} -c 3000")]
        pipe.ends(pipe.start("consume --timeout-ms 8000"))  # the pause
        assert admin("group", "describe", group)["members"]
        assert 0 < committed(group) < 70, "a pipe holds 64 KiB"
        for consumer in consumers:
            assert consumer.communicate(timeout=DEADLINE_S)[0] == data, consumer.args
            pipe.ends(consumer)
        assert committed(group) == 3000


@case
def a_group_commits_only_what_was_written() -> None:
    data = records(range(5000))
    with Pipeline() as pipe, open("/dev/full", "wb") as full:
        pipe.fill(data)
        group, written = unique("g"), b""
        for line in f"consume -G {group}", f"kafka-console-consumer --group {group}":
            before = len(written) // 100
            pipe.ends(pipe.start(f"{line} --from-beginning", full), 1)
            assert committed(group) == before
            for number in signal.SIGINT, signal.SIGTERM:
                consumer = pipe.blocked(line)
                consumer.send_signal(number)
                pipe.ends(consumer, 128 + number)  # while its output is blocked
                written += consumer.communicate()[0]
                assert written == records(range(committed(group)))
        rest = pipe.start(f"consume -G {group} -c {5000 - committed(group)}")
        pipe.ends(rest)
        assert written + pipe.output(rest) == data


@case
def a_blocked_member_hands_its_partition_over() -> None:
    """The range assignor gives it to the member whose id is first. A record is more than a pipe
    takes at once, so one may be half written."""
    for size in 100, 5000:
        with Pipeline() as pipe:
            count = 1000000 // size
            pipe.fill(records(range(count), size))
            group = unique("g")
            line = f"kafka-console-consumer --from-beginning --group {group} --command-property " \
                "heartbeat.interval.ms=200 --command-property client.id="
            old, new = pipe.blocked(line + "b"), pipe.start(line + "a")
            assert old.stdout
            seen = bytearray()

            def is_handed_over() -> bool:
                if size > select.PIPE_BUF and select.select([old.stdout], [], [], 0)[0]:
                    assert old.stdout
                    seen.extend(os.read(old.stdout.fileno(), 1000))
                return pipe.output(new).endswith(records([count - 1], size))
            wait_for(is_handed_over, DEADLINE_S, "the last record at the new member")
            old.terminate()
            seen.extend(old.communicate(timeout=DEADLINE_S)[0])
            assert seen + pipe.output(new) == records(range(count), size)


@case
def a_signal_ends_a_consumer_that_cannot_reach_the_cluster() -> None:
    with Pipeline() as pipe:
        pipe.fill(b"x\n")
        consumer = pipe.blocked(f"consume -G {unique('g')} --from-beginning")
        with cut(CLIENT, site.network.machines):
            consumer.terminate()
            assert consumer.wait(30) == 128 + signal.SIGTERM


@case
def read_committed_starts_and_ends_at_the_last_stable_offset() -> None:
    with Pipeline() as pipe:
        pipe.fill(b"before\n")
        producer = Producer({"bootstrap.servers": site.bootstrap, "transactional.id": pipe.topic,
                             "transaction.timeout.ms": 600000})
        producer.init_transactions(DEADLINE_S)
        producer.begin_transaction()
        for value in "abc":
            producer.produce(pipe.topic, value)
        assert producer.flush(DEADLINE_S) == 0
        export = pipe.start("consume --read-committed --from-beginning --until-end")
        pipe.ends(export)
        assert pipe.output(export) == b"before\n"
        group = unique("g")
        tail = pipe.start(f"kafka-console-consumer --isolation-level read_committed --group {group}"
                          " --max-messages 3 --command-property auto.commit.interval.ms=100")
        assert wait_for(lambda: committed(group), DEADLINE_S, "its first commit") == 1
        producer.commit_transaction(DEADLINE_S)
        pipe.ends(tail)
        assert pipe.output(tail) == b"a\nb\nc\n"


def run() -> int:
    global site
    network = Network()
    network.add(CLIENT)
    os.makedirs(DIR, exist_ok=True)
    nodes = [driver.Node(name, number, f"{network.add(name)}:9092", Disk(name, 0, None),
                         f"{DIR}/{name}.log")
             for name, number in [*((f"broker-{n}", n) for n in (1, 2, 3)), ("controller-1", 9)]]
    driver.CRAFT = craft.CRAFT = f"{BIN}/craft"
    site = craft.Cluster(nodes, network, [BIN], SETTINGS)
    for node in nodes:
        Path(node.log).write_text("")
        site.format(node, founds=node.is_controller)
        site.start(node)
    try:
        main(own_clusters=True)
    except SystemExit as end:
        deaths = site.reap()
        assert not deaths, [str(death) for death in deaths]
        for node in nodes:
            check_output(node.name, Path(node.log).read_text(errors="replace"))
        return 1 if end.code else 0


if reason := isolate.why_not():
    print(f"skipped: {reason}")
    sys.exit(SKIPPED)
sys.exit(isolate.run(run))
