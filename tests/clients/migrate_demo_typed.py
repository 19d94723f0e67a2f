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


def processes() -> list[str]:
    found = []
    for path in Path("/proc").glob("[0-9]*/environ"):
        with contextlib.suppress(OSError):
            if f"CRAFT_TEST_DIR={DIR}/demo\0".encode() in path.read_bytes():
                found.append(path.with_name("comm").read_text().strip())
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


def the_printed_commands(release: str) -> None:
    with demo(release) as terminal:
        commands = re.findall(r"^    (kafka-\d .*)", terminal.type(""), re.M)
        assert processes().count("java") == 4
        assert "Begin with a machine" in terminal.run("systemctl cat kafka")
        said = ""
        for command in commands:
            if "status" in command:
                wait_for(lambda: "safe now" in terminal.type(command + "\n"), 120, "the quorum")
            said += terminal.run(command)
        assert "broker 3 runs Apache Kafka" in said and processes().count("java") == 1
        assert "Next: nothing" in terminal.run("kafka-2 craft migrate status --broker $SERVER")
        found = counts(terminal.type("exit\n"))
        assert found["acknowledged"] > 100 and found["longest pause"] > 0, found
        assert (found["lost"], found["repeated"]) == (0, 0), found
    assert terminal.process.returncode == 0


def ctrl_c_after_a_loss(release: str) -> None:
    with demo(release) as terminal:
        [topic] = re.findall(r"to the topic (\S+),", terminal.type(""))
        terminal.run(f"kafka-1 craft records delete {topic}:0 --before-offset 7 -b kafka-1:9092")
        terminal.run(f"kafka-1 echo 1 | craft produce {topic} -b kafka-1:9092")
        terminal.type("kafka-2 echo $((6 * 7)); sleep infinity\n", until="42")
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
