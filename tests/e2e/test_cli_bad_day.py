#!/usr/bin/python3
"""The commands of command_table.py meet a silent broker, slow brokers and a lost response.

Each command has its own relays in front of the brokers, so they all wait side by side. CI runs a
sample, and CRAFT_ALL_COMMANDS=1 all. Any other value is a pattern that selects commands."""
import json
import os
import re
import shlex
import subprocess
import threading
import traceback
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from functools import partial
from pathlib import Path
from typing import Any

from cli_lib import FAILED, at, craft, json_at
from command_table import ALONE, NOT_RUN, READS, SAMPLE, STORIES, TOKENS, Change, Read, Story
from guarded import MODULES, password_of
from lib import (BIN, DIR, ROOT, Cluster, case, check_output, fresh_dir, main, require_free_space,
                 unique, wait_for)
from mirrors import Site
from relay import Front, Request, edited

require_free_space()
CHOSEN = os.environ.get("CRAFT_ALL_COMMANDS")
SLOW_S, SHORT_S, LONG_S = 7, 10, 3600  # the short timeout is the default
DEADLINE_S = 600 if CHOSEN else 90
CHANGES = re.compile("Create|Delete|Alter|Elect|Unregister|Update|RaftVoter|Expire|Renew|Repair|"
                     "^Produce$|OffsetCommit")
SEVEN = "".join(f"{i}\n" for i in range(7))
Job = tuple[str, Callable[[], None]]


class Faulty(Front):
    def __init__(self, ports: list[int]) -> None:
        self.closed = threading.Event()
        self.has_lost = False
        super().__init__(ports)

    def close(self) -> None:
        self.closed.set()
        super().close()


class Silent(Faulty):
    """The first broker accepts connections, and responds only to the APIs in `served`."""
    served: tuple[str, ...] = ()

    def respond(self, request: Request, forward: Callable[[], bytes]) -> bytes:
        if request.relay == 0 and request.api not in self.served:
            self.closed.wait()
            raise ConnectionError
        return forward()


class Hung(Silent):
    served = ("ApiVersions",)


class Slow(Faulty):
    """In CI the handshake is quick, which halves the time."""

    def respond(self, request: Request, forward: Callable[[], bytes]) -> bytes:
        body = forward()
        if CHOSEN or request.api != "ApiVersions":
            self.closed.wait(SLOW_S)
        return body


class Lossy(Faulty):
    """Closes the connection instead of responding to the first change."""

    def respond(self, request: Request, forward: Callable[[], bytes]) -> bytes:
        body = forward()
        if (not self.has_lost and CHANGES.search(request.api)
                and not request.fields().get("ValidateOnly")):
            self.has_lost = True
            raise ConnectionError
        return body


def command(line: str, bootstrap: str, timeout_s: int, login: str = "") -> list[str]:
    words = shlex.split(line)
    options = [] if "-b" in words else ["--bootstrap-server", bootstrap]
    if words[0].startswith("kafka-"):
        login += f"default.api.timeout.ms={timeout_s * 1000}\n"
    else:
        words, options = ["craft", *words], [*options, "--timeout", str(timeout_s)]
    if login:
        path = Path(DIR, f"client-{threading.get_ident()}.properties")
        path.write_text(login)
        options += ["--command-config", str(path)]
    end = words.index("--") if "--" in words else len(words)
    return [f"{BIN}/{words[0]}", *words[1:end], *options, *words[end:]]


def run(line: str, bootstrap: str, timeout_s: int = 60,
        login: str = "") -> subprocess.CompletedProcess[str]:
    done = subprocess.run(command(line, bootstrap, timeout_s, login), input=SEVEN, text=True,
                          capture_output=True, timeout=DEADLINE_S)
    check_output(line, done.stderr)
    return done


def read(row: Read, fault: type[Faulty], cluster: Cluster, txn: str = "") -> None:
    is_partial = row.lacks and fault is not Slow and (fault is Silent or "api-v" not in row.line)
    may_fail = is_partial and not row.is_optional
    with closing(fault(cluster.awake_ports())) as front:
        done = run(row.line.format(txn=txn), front.bootstrap, SHORT_S if may_fail else LONG_S)
    assert done.returncode in ((0, 1) if may_fail else (0,)), done
    assert re.search(row.shows.format(txn=txn), done.stdout) or (
        row.is_optional and fault is Slow and "are missing" in done.stderr), done
    is_report = row.line.startswith(("doctor", "may-stop", "kafka-broker-api-versions"))
    said = done.stderr + (done.stdout if is_report else "")
    assert not is_partial or re.search(rf"{front.addresses[0]}|broker 1\b|\bt-0", said), done


def play(story: Story, fault: type[Faulty], ports: list[int], settle: Callable[[], object],
         source: str = "", login: str = "") -> None:
    name = unique("story") + "x"
    values = {"name": name, "source": source, "file": f"{DIR}/{name}.json",
              "here": f"127.0.0.1:{ports[0]}"}
    Path(values["file"]).write_text(json.dumps({"version": 1, "partitions": [
        {"topic": name, "partition": 0, "offset": 3, "replicas": [3, 2]}]}))

    def directly(line: str) -> subprocess.CompletedProcess[str]:
        return run(line.format(**values), f"127.0.0.1:{ports[0]}", login=login)

    def has_effect(change: Change) -> bool:
        shown = directly(change.check)
        if len(re.findall(change.pattern.format(**values), shown.stdout, re.M)) != change.times:
            raise LookupError(shown)  # shown after the deadline
        return True

    for step in story:
        if isinstance(step, str):
            assert (done := directly(step)).returncode == 0, done
            settle()
            continue
        if "{token}" in step.line:
            values["token"] = directly("token list").stdout.splitlines()[1].split()[0]
        with closing(fault(ports)) as front:
            done = run(step.line.format(**values), front.bootstrap, LONG_S, login)
        said = done.stdout + done.stderr
        may_be_unknown = front.has_lost and "--if-" not in step.line
        assert done.returncode == 0 or (may_be_unknown and "outcome is unknown" in said), done
        assert not re.search("(?i)already.?exists|not exist|no such", said), done
        settle()
        if step.check:
            assert front.has_lost or fault is not Lossy or re.search("share|queue", step.line), step
            wait_for(partial(has_effect, step), 30, f"the effect of {done}")


def reports_its_retries(line: str, cluster: Cluster) -> None:
    with closing(Silent(cluster.awake_ports())) as front, subprocess.Popen(
            ["timeout", str(DEADLINE_S), *command(line, front.addresses[1], LONG_S)], text=True,
            stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE) as process:
        assert process.stdin and process.stderr
        process.stdin.write(SEVEN)
        process.stdin.close()
        has_reported = any("still retrying after" in said for said in process.stderr)
        process.terminate()
    assert has_reported


def prepare(cluster: Cluster) -> str:
    """Creates what the reads expect, and returns the transactional id."""
    at(cluster, "topic", "create", "t", "--assignment", "1:2:3,2:3:1,3:1:2",
       "--config", "min.insync.replicas=2")
    # The names g1, g2 and g3 hash to the partitions 2, 0 and 1.
    at(cluster, "topic", "create", "__consumer_offsets", "--assignment", "2:3:1,3:1:2,1:2:3")
    at(cluster, "topic", "create", "__transaction_state", "--assignment", "3:1:2")
    for i in range(3):
        at(cluster, "produce", "t", "--partition", str(i), text=SEVEN)
        at(cluster, "group", "reset-offsets", f"g{i + 1}", "--topic", "t", "--to-earliest",
           "--execute")
    with cluster.connect(cluster.port("broker-3")) as broker:
        wait_for(lambda: broker.call("InitProducerId", 2, TransactionalId="payments",
                                     TransactionTimeoutMs=1000)["ErrorCode"] == 0, 60, "an id")
    return "payments"


def settings(name: str) -> list[str]:
    return ["offsets.topic.num.partitions=3", "transaction.state.log.num.partitions=1",
            "share.coordinator.state.topic.num.partitions=1", "auto.leader.rebalance.enable=false",
            "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users=User:ANONYMOUS", "remote.log.storage.system.enable=true",
            f"craft.remote.directory={fresh_dir(name + '-store')}"]


def is_chosen(row: object) -> bool:
    return CHOSEN in (None, "1") or bool(re.search(str(CHOSEN), str(row)))


def job(function: Callable[..., None], *arguments: Any) -> Job:
    return f"{arguments[1]}: {arguments[0]}", partial(function, *arguments)


def sample(cluster: Cluster) -> Iterator[Job]:
    yield from (job(read, row, Silent, cluster) for row in READS if row.in_ci)
    yield job(read, Read("topic list", r"\nt "), Slow, cluster)
    yield job(play, SAMPLE[0], Slow, cluster.awake_ports(), cluster.settle)
    yield from (job(play, story, Lossy, cluster.awake_ports(), cluster.settle) for story in SAMPLE)


def whole_table(cluster: Cluster, txn: str, stack: ExitStack) -> Iterator[Job]:
    def start(controllers: int, is_whole: bool) -> Cluster:
        name = unique("cluster")
        own = Cluster(name, controllers, overrides=settings(name))
        stack.callback(own.end)
        own.start()
        if not is_whole:
            own.stop("broker-3")
        return own

    for kind in Silent, Hung, Slow:
        yield from (job(read, row, kind, cluster, txn) for row in READS)
    shared, moving = start(1, True), start(1, False)
    play(["topic create {name} --assignment 1", "partition reassign apply {file}"], Faulty,
         moving.awake_ports(), moving.settle)
    yield job(read, Read("partition reassign status", "moving", True, True), Silent, moving)
    for line in ("consume t --group g1", "consume t --queue g4", "consume t --queue g5",
                 "kafka-console-consumer --topic t --partition 0"):
        yield job(reports_its_retries, line, cluster)
    login = ("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config="
             f'{MODULES}.plain.PlainLoginModule required username="admin" '
             f'password="{password_of("admin")}";\n')
    for fault in Slow, Lossy:
        site = Site(fault.__name__)
        stack.enter_context(site)
        yield job(play, TOKENS, fault, [site.port] * 2, site.settle, "", login)
        for story in SAMPLE + STORIES:
            yield job(play, story, fault, shared.awake_ports(), shared.settle, site.bootstrap)
        for story in filter(is_chosen, ALONE):
            own = start(3 if "quorum" in str(story) else 1, False)
            yield job(play, story, fault, own.awake_ports(), own.settle)


@case
def every_command_is_in_the_table(_: Cluster) -> None:
    pages = re.split(r"^#+ `?craft ", Path(ROOT, "docs/reference/commands.md").read_text(),
                     flags=re.M)[1:]
    names = {page.splitlines()[0].strip("`") for page in pages if "): `--bootstrap-server`" in page}
    names |= {path.stem for path in Path(BIN).glob("kafka-*.sh")}
    lines = [row.line for row in READS] + [
        step.line for story in [*SAMPLE, *STORIES, *ALONE, TOKENS] for step in story
        if isinstance(step, Change)]
    left_out = {name for name in names if not any(f"{line} ".startswith(f"{name} ")
                                                  for line in lines)}
    assert not (odd := left_out ^ set(", ".join(NOT_RUN.values()).split(", "))), odd


@case
def commands_meet_silence_slowness_and_loss(cluster: Cluster) -> None:
    def passes(one: Job) -> bool:
        try:
            one[1]()
        except Exception:
            print(f"FAILED {one[0]}\n{traceback.format_exc(limit=-1)}", flush=True)
            return False
        return True

    txn = prepare(cluster)
    with ExitStack() as stack:
        jobs = list(whole_table(cluster, txn, stack) if CHOSEN else sample(cluster))
        jobs += [job(reports_its_retries, f"{verb} t --partition 0", cluster)
                 for verb in ("produce", "consume")]
        # The relays share one interpreter, so too many busy commands would make all look silent.
        with ThreadPoolExecutor(80) as waiting, ThreadPoolExecutor(16) as busy:
            runs = [(waiting if "Slow" in one[0] else busy).submit(passes, one)
                    for one in jobs if is_chosen(one[0])]
    results = [each.result() for each in runs]
    print(f"{sum(results)} of {len(results)} runs have passed")
    assert all(results)


@case
def doctor_names_the_settings_that_weaken_the_guarantees(cluster: Cluster) -> None:
    def named() -> set[str]:
        rows = [row for row in json_at(cluster, "doctor") if row["target"] == "guarantees"]
        assert all(row["result"] == "ok" for row in rows), rows
        return set(re.findall(r"with ([\w.]+=\w+)", str(rows)))
    at(cluster, "config", "set", "defaults", "min.insync.replicas=2")
    assert named() == set()
    weak = {"min.insync.replicas=1", "unclean.leader.election.enable=true"}
    at(cluster, "topic", "create", "weak", "--assignment", "1:2:3")
    at(cluster, "config", "set", "topic", "weak", *weak)
    at(cluster, "feature", "downgrade", "eligible.leader.replicas.version=0")
    cluster.settle()
    assert named() == weak | {"eligible.leader.replicas.version=0"}


@case
def records_without_a_key_are_spread(cluster: Cluster) -> None:
    for line in ("produce {}", "kafka-console-producer --topic {}", "kafka-producer-perf-test "
                 "--topic {} --num-records 6000 --record-size 100 --throughput -1"):
        topic = unique("bulk")
        at(cluster, "topic", "create", topic, "--partitions", "12", "--replication-factor", "1")
        subprocess.run(command(line.format(topic), cluster.bootstrap, 60), check=True, timeout=90,
                       input=(b"x" * 100 + b"\n") * 6000, capture_output=True)
        ends = [int(row.split(":")[2]) for row in
                run(f"kafka-get-offsets --topic {topic}", cluster.bootstrap).stdout.split()]
        assert sum(ends) == 6000 and max(ends) <= 2 * 6000 // 12, (line, ends)
        at(cluster, "topic", "delete", topic)


class Disks(Front):
    """Each disk holds 1,000 MB, of which `used` says how many are used; None: that is not told. A
    replica of the topic `big` has 100 MB. One of `moving` has 40 MB on broker 1, and else 30 MB.
    `added` has the used MB of each broker's further disks, which have no logs."""

    def __init__(self, ports: list[int], used: list[int] | None, added: Sequence[int]) -> None:
        self.used, self.added = used, added
        super().__init__(ports)

    def respond(self, request: Request, forward: Callable[[], bytes]) -> bytes:
        def resize(response: Any) -> None:
            [disk] = response["Results"]
            disk["TotalBytes"] = 10**9 if self.used else -1
            disk["UsableBytes"] = 10**9 - self.used[request.relay] * 10**6 if self.used else -1
            for topic in disk["Topics"]:
                for partition in topic["Partitions"]:
                    partition["PartitionSize"] = 10**6 * (
                        100 if topic["Name"] == "big" else 30 if request.relay else 40)
            response["Results"] += [
                {**disk, "LogDir": f"/added{i}", "Topics": [], "UsableBytes": 10**9 - mb * 10**6}
                for i, mb in enumerate(self.added)]
        body = forward()
        is_edited = request.api == "DescribeLogDirs"
        return edited(body, request.api, request.version, resize) if is_edited else body


@case
def a_drain_refuses_to_fill_a_disk(_: Cluster) -> None:
    cluster = Cluster("racks", 0, 4, racks=2, combined=1)  # 1 and 3, 2 and 4

    def drain(broker: int, used: list[int] | None, status: int = 0,
              words: Sequence[str] = (), added: Sequence[int] = ()) -> str:
        with closing(Disks(cluster.awake_ports(), used, added)) as front:
            return str(craft("broker", "drain", str(broker), *words, "-b", front.bootstrap,
                             status=status)[1])

    try:
        cluster.start()
        at(cluster, "topic", "create", "big", "--assignment", "1:2:3,1:2:4")
        # A replica needs one disk, and goes to that with the fewest logs.
        assert "broker 3 would be 100 % full" in drain(4, [900] * 4, FAILED, added=[900])
        drain(4, [980] * 4, words=["--wait"], added=[0])
        at(cluster, "broker", "drain", "4", "--undo")
        at(cluster, "topic", "delete", "big")

        at(cluster, "topic", "create", "big", "--assignment", "4,2,3")
        at(cluster, "config", "set", "defaults", "craft.balancer.disk.percent=100")
        drain(4, [865, 200, 200, 200], words=["--wait"])  # even counts would choose broker 1
        at(cluster, "config", "set", "defaults", "craft.balancer.disk.percent=85")
        at(cluster, "broker", "drain", "4", "--undo")
        at(cluster, "topic", "delete", "big")

        at(cluster, "topic", "create", "big", "--assignment", "4:1,4:1,4:3,4:3")
        assert "two replicas in one rack" in drain(4, [200, 650, 200, 400], words=["--wait"])
        at(cluster, "broker", "drain", "4", "--undo")
        at(cluster, "topic", "delete", "big")

        at(cluster, "topic", "create", "big", "--assignment", "4:1,4:1,4:3,4:3")
        before = json_at(cluster, "topic", "describe"), at(cluster, "config", "get", "defaults")
        said = drain(4, [900, 900, 900, 900], FAILED)
        assert "broker 2 would be 130 % full" in said and "Add a broker" in said, said
        assert "broker 2 would be 97 % full" in drain(4, [200, 565, 200, 400], FAILED)
        assert before == (json_at(cluster, "topic", "describe"),
                          at(cluster, "config", "get", "defaults"))
        assert "rack" not in drain(3, None, words=["--wait"])
        drain(3, [990, 990, 0, 990], words=["--wait"])  # it is empty

        # This move waits for broker 3, and has yet to copy 10 MB to broker 2.
        at(cluster, "broker", "drain", "3", "--undo")
        at(cluster, "topic", "create", "moving", "--assignment", "1:2")
        cluster.stop("broker-3")
        plan = Path(DIR, "moving.json")
        plan.write_text(json.dumps({"version": 1, "partitions": [
            {"topic": "moving", "partition": 0, "replicas": [1, 2, 3]}]}))
        at(cluster, "partition", "reassign", "apply", str(plan))
        assert "broker 2 would be 97 % full" in drain(4, [200, 555, 400], FAILED)
        assert "broker 2 is short of space" in drain(4, [200, 550, 400])
    finally:
        cluster.end()


main(controllers=1, overrides=settings("cluster"))
