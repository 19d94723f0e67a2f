#!/usr/bin/python3
"""Types into `make migrate-demo` on a terminal: the commands that it prints, and Ctrl-C."""
from __future__ import annotations

import contextlib
import os
import re
import select
import subprocess
from collections.abc import Iterator
from pathlib import Path

from ends import finish
from migrate_demo import PROMPT, RELEASE
from nodes import run

from lib import DIR, ROOT, wait_for  # isort: skip (ends.py finds it)

SILENCE_S = 600
CTRL_C = "\x03"
OF_THE_MACHINE = ("/etc/passwd", "/etc/group", "/etc/hosts", "/etc/craft", "/etc/kafka",
                  "/etc/zookeeper", "/var/lib/craft", "/var/lib/kafka", "/var/lib/zookeeper")


class Terminal:
    def __init__(self, release: str) -> None:
        self.keys, screen = os.openpty()
        self.process = subprocess.Popen(
            ["setsid", "--ctty", "make", "-s", "migrate-demo", f"RELEASE={release}"], cwd=ROOT,
            env={**os.environ, "CRAFT_TEST_DIR": f"{DIR}/demo", "TERM": "dumb"},
            stdin=screen, stdout=screen, stderr=screen)
        os.close(screen)

    def type(self, text: str, until: str = PROMPT) -> str:
        """Returns what is printed up to that text, or up to the demo's end."""
        os.write(self.keys, text.encode())
        said = b""
        with contextlib.suppress(OSError):
            while until.encode() not in said:
                assert select.select([self.keys], [], [], SILENCE_S)[0], f"silent after {said!r}"
                said += os.read(self.keys, 4096)
        shown = said.decode().replace("\r", "")
        assert "Traceback" not in shown, shown
        return shown

    def run(self, command: str) -> str:
        said = self.type(command + "\n")
        assert said.endswith(PROMPT) and "(exit status" not in said, said
        return said


def processes(field: str = "Name") -> list[str]:
    """That field of the status of each process of the demo."""
    found = []
    for path in Path("/proc").glob("[0-9]*/environ"):
        with contextlib.suppress(OSError):
            if f"CRAFT_TEST_DIR={DIR}/demo\0".encode() in path.read_bytes():
                found += re.findall(rf"^{field}:\t(.*)", path.with_name("status").read_text(), re.M)
    return found


@contextlib.contextmanager
def demo(release: str) -> Iterator[Terminal]:
    def files() -> list[int]:
        return [os.stat(path).st_ctime_ns for path in OF_THE_MACHINE if os.path.exists(path)]
    before = files()
    terminal = Terminal(release)
    try:
        yield terminal
        terminal.process.wait(SILENCE_S)
        assert not processes() and files() == before, processes()
    finally:
        os.close(terminal.keys)  # a hangup


def counts(said: str) -> dict[str, float]:
    return {name: float(value) for name, value in re.findall(r"^([a-z ]+): +([\d.]+)", said, re.M)}


def other_commands(terminal: Terminal) -> None:
    for typed in "systemctl cat kafka", "kafka1 craft topic list":
        assert "Begin with a machine (kafka-1, kafka-2, kafka-3)" in terminal.run(typed)
    assert "__consumer_offsets" in terminal.run("kafka-2 craft topic list")
    said = terminal.run("kafka-2 systemctl status kafka")
    assert "\nkafka: active" in said and len(said.splitlines()) > 3, said
    for words in "start craft-controller@3001", "reload kafka", "":
        said = terminal.type(f"kafka-2 systemctl {words}\n")
        assert "craft-controller@3002" in said and "(exit status 1)" in said, said


def interrupt(terminal: Terminal, command: str) -> None:
    terminal.type(command + "\n", until="stopping Apache Kafka")
    said = terminal.type(CTRL_C)
    assert "(exit status 130)" in said and said.endswith(PROMPT), said


def stop_the_canary(terminal: Terminal, n: str, status: str) -> None:
    """Apache Kafka refuses its directory, and both `status` and the file name the way back."""
    terminal.run(f"kafka-{n} systemctl stop craft-broker@{n}; systemctl start kafka")
    wait_for(lambda: "implicit when the `version` field is missing" in terminal.run(
        f"kafka-{n} systemctl status kafka; true"), 120, "Kafka's refusal")
    terminal.run(f"kafka-{n} systemctl stop kafka")
    assert "run craft migrate revert" in terminal.run(
        f"kafka-{n} cat /var/lib/kafka/meta.properties")
    wait_for(lambda: f"Next: start broker {n}, which is down. Or run craft migrate revert"
             in terminal.run(status), 60, "the advice")


def the_printed_commands(release: str) -> None:
    with demo(release) as terminal:
        commands = re.findall(r"^    (kafka-\d .*)", terminal.type(""), re.M)
        assert processes().count("java") == 4
        other_commands(terminal)
        [status] = [command for command in commands if "migrate status" in command]
        [canary] = [command[len("kafka-")] for command in commands if "revert" in command]
        said = ""
        for command in commands:
            if command == status:
                wait_for(lambda: f"broker {canary}, which is safe now"
                         in terminal.type(status + "\n"), 120, "the quorum")
            if "revert" in command:
                stop_the_canary(terminal, canary, status)
            said += terminal.run(command)
        assert f"broker {canary} runs Apache Kafka" in said and processes().count("java") == 1
        assert "Next: nothing" in terminal.run("kafka-2 craft migrate status --broker $SERVER")
        found = counts(terminal.type("quit\n"))
        assert found["acknowledged"] > 100 and found["longest pause"] > 0, found
        assert (found["lost"], found["repeated"]) == (0, 0), found
    assert terminal.process.returncode == 0


def ctrl_c_after_a_loss(release: str) -> None:
    with demo(release) as terminal:
        said = terminal.type("")
        [topic] = re.findall(r"to the topic (\S+),", said)
        terminal.run(f"kafka-1 craft records delete {topic}:0 --before-offset 7 -b kafka-1:9092")
        terminal.run(f"kafka-1 echo 1 | craft produce {topic} -b kafka-1:9092")
        commands = re.findall(r"^    (kafka-\d .*)", said, re.M)
        replace = next(command for command in commands if "replace" in command)
        for command in commands[:commands.index(replace) - 1]:
            terminal.run(command)
        wait_for(lambda: "safe now" in terminal.type(commands[commands.index(replace) - 1] + "\n"),
                 120, "the quorum")
        interrupt(terminal, replace)
        assert "runs craft" in terminal.run(replace)
        # Python's readline misses a signal that comes between its prompt and its wait for a key.
        wait_for(lambda: ("python3", "S (sleeping)") in zip(processes(), processes("State")), 60,
                 "the wait for a key")
        found = counts(terminal.type(CTRL_C))
        assert (found["lost"], found["repeated"]) == (7, 1), found


def ctrl_c_during_the_start(release: str) -> None:
    with demo(release) as terminal:
        terminal.type("", until="Starting ZooKeeper")
        wait_for(lambda: processes().count("java") > 1, 120, "a broker")
        terminal.type(CTRL_C)


if __name__ == "__main__":
    finish([run(RELEASE, check, check.__name__)
            for check in (the_printed_commands, ctrl_c_after_a_loss, ctrl_c_during_the_start)])
