"""One process of craft or Apache Kafka.

Every process ends in Node.exits(), which checks its exit status and its log. A test cannot forget
that: nodes that it leaves running are ended with their scope(), at the latest with the program.
"""
from __future__ import annotations

import atexit
import ctypes
import os
import re
import shutil
import signal
import subprocess
import sys
import threading
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager, suppress
from typing import Any, NoReturn

from harness.base import BIN, KAFKA_TOOL, wait_for

CLUSTER_ID = "MTExMTExMTExMTExMTExMQ"
TIMEOUT_S = 90
SHOWN_CHARS = 2000
KILLED = -signal.SIGKILL
REFUSALS = (1, 2)  # the exit statuses of a node that says why it cannot run
JVM_TERMINATED = 128 + signal.SIGTERM
PR_SET_CHILD_SUBREAPER = 36

BUG = re.compile(r"Sanitizer\b|runtime error:|\bBUG:")
MISPLACED = re.compile(r"has no effect on a (broker|controller)")

NODES: list[Node] = []
# Kept until the scope ends, because a thread or an `except` may swallow the exception.
FAULTS: list[str] = []


def fail(fault: str) -> NoReturn:
    FAULTS.append(fault)
    raise AssertionError(fault)


def check_output(name: object, output: str, forbidden: re.Pattern[str] = BUG) -> None:
    if found := forbidden.search(output):
        line = output.rfind("\n", 0, found.start()) + 1
        fail(f"{name}: {output[line:line + SHOWN_CHARS]}")


def check_end(name: object, status: int, expected: Sequence[int], output: str) -> None:
    """A test calls this itself only if the way of starting is its subject."""
    check_output(name, output)
    if status not in expected:
        fail(f"{name}: exit status {status}, expected {list(expected)}\n{output[-SHOWN_CHARS:]}")


def inherit_orphans() -> None:
    """Daemons that a command leaves behind become our children, so we get their exit status."""
    assert ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, ctypes.c_ulong(1)) == 0


class Orphan:
    """An inherited process, with the part of subprocess.Popen that Node uses."""

    def __init__(self, pid: int) -> None:
        self.pid = pid
        self.returncode: int | None = None
        self.lock = threading.Lock()
        self.poll()  # raises ChildProcessError unless it is our child

    def poll(self) -> int | None:
        with self.lock:
            if self.returncode is None:
                pid, status = os.waitpid(self.pid, os.WNOHANG)
                self.returncode = os.waitstatus_to_exitcode(status) if pid else None
            return self.returncode

    def send_signal(self, number: int) -> None:
        if self.poll() is None:
            os.kill(self.pid, number)


class Node:
    """Its files are `path`.properties and `path`.log, and by default its data is in `path`.

    settings: written at each start; a value of None is left out.
    kafka: the release of Apache Kafka that runs it; None for craft.
    command: replaces the usual one. `options` go to subprocess.Popen.
    """

    cluster_id = CLUSTER_ID
    allows_misplaced_settings = False

    def __init__(self, path: str, settings: dict[str, Any] | None = None, *,
                 kafka: str | None = None, command: Sequence[str] = (), **options: Any) -> None:
        self.path = path
        self.name = os.path.basename(path)
        self.properties = path + ".properties"
        self.log_path = path + ".log"
        self.log_start = 0
        self.settings: dict[str, Any] = {"log.dirs": path, **settings} if settings else {}
        self.kafka = kafka
        self.command = command
        self.options = options
        self.process: subprocess.Popen[bytes] | Orphan | None = None  # until its end is checked
        NODES.append(self)

    # ---- settings and storage ----
    @property
    def id(self) -> int:
        return int(self.settings["node.id"])

    @property
    def roles(self) -> str:
        return str(self.settings.get("process.roles", "broker"))

    @property
    def address(self) -> str:
        """Of its first listener."""
        return str(self.settings["listeners"].split(",")[0].split("://")[1])

    def write(self) -> str:
        if self.settings:
            with open(self.properties, "w", encoding="utf-8") as file:
                file.writelines(f"{name}={value}\n" for name, value in self.settings.items()
                                if value is not None)
        return self.properties

    def kafka_tool(self, *words: str) -> list[str]:
        return ["env", f"KAFKA_RELEASE={self.kafka}", KAFKA_TOOL, *words]

    def format(self, *words: str, status: int = 0) -> str:
        """Returns the tool's standard error."""
        tool = self.kafka_tool("kafka-storage") if self.kafka else [f"{BIN}/craft"]
        run = subprocess.run([*tool, "format", "--config", self.write(), "--cluster-id",
                              self.cluster_id, *words], capture_output=True, text=True, timeout=240)
        check_end(f"format of {self.path}", run.returncode, [status], run.stdout + run.stderr)
        return run.stderr

    def wipe(self) -> None:
        shutil.rmtree(self.path)

    # ---- the process ----
    def usual_command(self) -> list[str]:
        if self.kafka:
            return self.kafka_tool("--class", "kafka.Kafka", self.properties)
        program = "craft-broker" if "broker" in self.roles else "craft-controller"
        return [f"{BIN}/{program}", "--config", self.properties]

    def launch(self, *words: str) -> None:
        """Starts the process, with these further arguments, and does not wait for it."""
        self.check()
        assert self.process is None, f"{self.path} is running"
        self.write()
        with open(self.log_path, "ab") as log:
            self.log_start = log.tell()
            self.process = subprocess.Popen(
                [*(self.command or self.usual_command()), *words], stdin=subprocess.DEVNULL,
                stdout=log, stderr=log, **self.options)

    def start(self) -> None:
        """Subclasses add what their nodes must wait for."""
        self.launch()

    @property
    def pid(self) -> int:
        assert self.process is not None, f"{self.path} is not running"
        return self.process.pid

    def cpu_s(self) -> float:
        with open(f"/proc/{self.pid}/stat", encoding="utf-8") as stat:
            ticks = sum(map(int, stat.read().rsplit(")", 1)[1].split()[11:13]))
        return ticks / os.sysconf("SC_CLK_TCK")

    def runs(self) -> bool:
        process = self.process
        return process is not None and process.poll() is None

    def threads(self) -> set[tuple[str, int]]:
        """The names of its threads, with their nice values."""
        found = set()
        for thread in os.listdir(f"/proc/{self.pid}/task"):
            with suppress(FileNotFoundError, ProcessLookupError), \
                    open(f"/proc/{self.pid}/task/{thread}/comm", encoding="utf-8") as name:
                found.add((name.read().strip(), os.getpriority(os.PRIO_PROCESS, int(thread))))
        return found

    def yields_in(self, thread: str) -> bool:
        """Whether a thread of that name has the priority of background work."""
        return (thread, max(os.getpriority(os.PRIO_PROCESS, self.pid), 10)) in self.threads()

    def send_signal(self, number: int) -> None:
        if process := self.process:
            process.send_signal(number)

    def pause(self) -> None:
        self.send_signal(signal.SIGSTOP)

    def resume(self) -> None:
        self.send_signal(signal.SIGCONT)

    def wait_until_stoppable(self) -> None:
        """A node listens before it handles SIGTERM, which until then would kill it."""
        def handles_sigterm() -> bool:
            with open(f"/proc/{self.pid}/status", encoding="utf-8") as status:
                [caught] = re.findall(r"SigCgt:\s(\w+)", status.read())
            return bool(int(caught, 16) >> (signal.SIGTERM - 1) & 1)
        if -signal.SIGTERM not in self.tolerated():
            with suppress(AssertionError):  # its exit status will fail the test
                wait_for(lambda: not self.runs() or handles_sigterm(), TIMEOUT_S, "a handler")

    def terminate(self) -> None:
        # SIGCONT goes first: at the exit it would discard the SIGSTOP that LeakSanitizer waits for.
        self.resume()
        self.wait_until_stoppable()
        self.send_signal(signal.SIGTERM)

    def stop(self) -> None:
        self.terminate()
        self.reap(JVM_TERMINATED if self.kafka else 0)

    def kill(self) -> None:
        self.send_signal(signal.SIGKILL)
        self.reap(KILLED)

    def refuses(self, *words: str, statuses: Sequence[int] = REFUSALS) -> str:
        """Starts a node that must exit with an error; returns what it logged."""
        self.launch(*words)
        return self.exits(*statuses)

    # ---- its end ----
    def tolerated(self) -> Sequence[int]:
        """The statuses with which it may exit at any time."""
        return ()

    def exits(self, *expected: int) -> str:
        """Waits for the exit, which must have one of these statuses. Returns log()."""
        process = self.process
        assert process is not None, f"{self.path} was not started"
        poll = process.poll
        try:
            wait_for(lambda: poll() is not None, TIMEOUT_S, f"the exit of {self.path}")
        except AssertionError as error:
            process.send_signal(signal.SIGKILL)
            fail(str(error))
        self.process = None
        assert process.returncode is not None
        self.check_log()
        check_end(self.log_path, process.returncode, expected, self.log())
        return self.log()

    def reap(self, *expected: int) -> None:
        if self.process is not None:
            self.exits(*expected, *self.tolerated())

    def check(self) -> None:
        """It has not exited by itself, and its log is clean so far."""
        if not self.runs():
            self.reap()
        self.check_log()

    def check_log(self) -> None:
        log = self.log(since_start=False)
        check_output(self.log_path, log)
        if not self.allows_misplaced_settings:
            check_output(self.log_path, log, MISPLACED)

    # ---- its log ----
    def log(self, since_start: bool = True) -> str:
        with suppress(FileNotFoundError), open(self.log_path, "rb") as log:
            log.seek(self.log_start if since_start else 0)
            return log.read().decode(errors="replace")
        return ""

    def wait_for_line(self, text: str) -> None:
        wait_for(lambda: not self.runs() or text in self.log(), TIMEOUT_S,
                 f"{self.log_path} says {text}")
        assert text in self.log(), f"{self.log_path} lacks {text}:\n{self.log()[-SHOWN_CHARS:]}"


def refusal(*command: str, statuses: Sequence[int] = REFUSALS, **options: Any) -> str:
    """For tests of starting: runs a server that must exit with an error; its standard error."""
    run = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True,
                         timeout=TIMEOUT_S, **options)
    check_end(" ".join(command), run.returncode, statuses, run.stdout + run.stderr)
    return str(run.stderr)


def end_nodes(nodes: Iterable[Node], kill: bool = False) -> None:
    """Ends and checks all, even if one fails. Brokers stop first, while they have a quorum. Apache
    Kafka is killed, because its brokers would look for their controller for minutes."""
    known = len(FAULTS)
    stages: dict[tuple[bool, bool], list[Node]] = {}
    for node in nodes:
        with suppress(AssertionError):
            node.check()
        stages.setdefault(("controller" in node.roles, "broker" not in node.roles), []).append(node)
    for _, stage in sorted(stages.items()):
        for node in stage:
            if kill or node.kafka:
                node.send_signal(signal.SIGKILL)
            else:
                node.terminate()
        for node in stage:
            with suppress(AssertionError):
                node.reap(KILLED if kill or node.kafka else 0)
    assert not FAULTS[known:], "\n".join(dict.fromkeys(FAULTS[known:]))


@contextmanager
def scope() -> Iterator[None]:
    """Ends the nodes that are created inside it, and fails if any check of a node has failed."""
    first, known = len(NODES), len(FAULTS)
    has_failed = True
    try:
        yield
        has_failed = False
    finally:
        with suppress(AssertionError):
            end_nodes(NODES[first:], kill=has_failed)
        assert not FAULTS[known:], "\n".join(dict.fromkeys(FAULTS[known:]))


@atexit.register
def end_program() -> None:
    with suppress(AssertionError):
        end_nodes(NODES)
    if FAULTS:
        for fault in dict.fromkeys(fault.splitlines()[0] for fault in FAULTS):
            print("FAIL", fault, flush=True)
        sys.stderr.flush()
        os._exit(1)  # an exception here would not change the exit status
