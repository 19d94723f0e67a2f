#!/usr/bin/python3
"""Kafka's quickstart as docs/users/getting-started.md has it, and kafka-server-start and -stop.

The test runs in network and PID namespaces of its own. There ports 9092 and 9093 are free, and
kafka-server-stop sees no process but ours. Without the right to create them it uses other ports and
never calls kafka-server-stop. /tmp is always replaced by the test's directory.
"""
from __future__ import annotations

import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager

from lib import (BIN, DIR, ROOT, Skip, case, check_end, enter_own_network, free_port_base, main,
                 wait_for)

ISOLATE = ["unshare", "--user", "--map-root-user", "--net", "--pid", "--mount-proc", "--kill-child"]
EVENTS = "This is my first event\nThis is my second event\n"


def is_isolated() -> bool:
    return "CRAFT_OWN_NETWORK" in os.environ and os.readlink("/proc/self") == "1"


class Home:
    """A directory like an unpacked Kafka, with bin/ and config/."""

    def __init__(self) -> None:
        self.dir = tempfile.mkdtemp(dir=DIR)
        self.port = 9092 if is_isolated() else free_port_base(0, 2) + 1
        self.started: list[subprocess.Popen[str]] = []
        os.mkdir(f"{self.dir}/bin")
        for name in os.listdir(BIN):
            os.symlink(os.path.abspath(f"{BIN}/{name}"), f"{self.dir}/bin/{name}")
        shutil.copytree(f"{ROOT}/packaging/config", f"{self.dir}/config")
        for name in os.listdir(f"{self.dir}/config"):
            text = self.localize(self.read(f"config/{name}"))
            with open(f"{self.dir}/config/{name}", "w", encoding="utf-8") as file:
                file.write(text)

    def localize(self, text: str) -> str:
        host = "" if is_isolated() else "localhost"
        text = re.sub(r":909([23])\b", lambda m: f":{self.port + int(m[1]) - 2}", text)
        return text.replace("://:", f"://{host}:").replace("/tmp/", "tmp/")

    def read(self, name: str) -> str:
        with open(f"{self.dir}/{name}", encoding="utf-8") as file:
            return file.read()

    def run(self, line: str, typed: str = "", status: int = 0) -> str:
        assert is_isolated() or "kafka-server-stop" not in line
        run = subprocess.run(["bash", "-ec", self.localize(line)], cwd=self.dir, input=typed,
                             text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                             timeout=90)
        check_end(line, run.returncode, [status], run.stdout)
        return run.stdout

    def start(self, line: str, output: str) -> subprocess.Popen[str]:
        with open(f"{self.dir}/{output}", "w", encoding="utf-8") as file:
            self.started.append(subprocess.Popen(["bash", "-c", f"exec {self.localize(line)}"],
                                                 cwd=self.dir, stdout=file, stderr=file, text=True))
        return self.started[-1]

    def wait_until_ready(self) -> None:
        self.run("bin/craft ready --timeout 60 -b localhost:9092")


@contextmanager
def new_home() -> Iterator[Home]:
    home = Home()
    try:
        yield home
    finally:
        for process in home.started:
            process.kill()
            process.wait()


def need_isolation() -> None:
    if not is_isolated():
        raise Skip("no right to create a PID namespace")


@case
def the_quickstart_runs_word_for_word() -> None:
    with open(f"{ROOT}/docs/users/getting-started.md", encoding="utf-8") as file:
        section = file.read().split("## Kafka's quickstart")[1].split("\n## ")[0]
    new_id, format_, start, create, describe, produce, consume, remove = \
        re.findall(r"^    (.*)$", section, re.M)
    with new_home() as home:
        assert "Formatting dynamic metadata voter directory" in home.run(f"{new_id}\n{format_}")
        server = home.start(start, "server.out")
        home.wait_until_ready()
        assert home.run(create) == "Created topic quickstart-events.\n"
        assert re.search(r"Partition: 0\tLeader: 1\tReplicas: 1\tIsr: 1", home.run(describe))
        assert home.run(produce, EVENTS) == ""
        consumer = home.start(consume, "consumer.out")
        wait_for(lambda: home.read("consumer.out") == EVENTS, 60, "both events")
        for process, status, output in (consumer, 130, "consumer.out"), (server, 0, "server.out"):
            process.send_signal(signal.SIGINT)
            check_end(output, process.wait(60), [status], home.read(output))
        assert home.read("consumer.out") == EVENTS + "Processed a total of 2 messages\n"
        assert "note" not in home.read("server.out"), "a setting of the file has no effect"
        home.run(remove)
        assert os.listdir(f"{home.dir}/tmp") == []
        assert "METADATA failed" in home.run(
            "bin/kafka-broker-api-versions.sh --bootstrap-server localhost:9092", status=1)


@case
def a_start_with_bad_arguments_says_why() -> None:
    start = "bin/kafka-server-start.sh"
    with new_home() as home:
        assert "USAGE" in home.run(f"{start} -daemon", status=1)
        assert "missing.properties" in home.run(f"{start} -daemon missing.properties", status=1)
        assert "node.id" in home.run(f"{start} config/server.properties --override node.id=x",
                                     status=1)
        assert "set LOG_DIR" in home.run(
            f"LOG_DIR=config/server.properties/x {start} -daemon config/server.properties",
            status=1)


@case
def nodes_are_stopped_by_id_by_role_or_all() -> None:
    need_isolation()
    stop = "cd /; $OLDPWD/bin/kafka-server-stop.sh"
    with new_home() as home:
        bystander = home.start("sh -c 'sleep 600; : craft-broker --config x'", "bystander.out")
        assert home.run(stop, status=1) == "No kafka server to stop\n"
        home.run("bin/kafka-storage.sh format -t one -c config/controller.properties --standalone\n"
                 "bin/kafka-storage.sh format -t one -c config/broker.properties")
        assert home.run("bin/kafka-server-start.sh -daemon config/controller.properties") == ""
        start_broker = "bin/kafka-server-start.sh config/broker.properties"
        broker = home.start(start_broker, "broker.out")
        home.wait_until_ready()
        home.run(f"{stop} 2", status=1)
        home.run(f"{stop} --node_id=2", status=1)
        home.run(f"export SIGNAL=NONE; {stop}", status=1)
        home.run(f"export SIGNAL=KILL; {stop} --node-id=7")
        home.run(f"export SIGNAL=KILL; {stop} --process-role=broker,controller")
        home.wait_until_ready()
        assert "take precedence" in home.run(f"{stop} --node-id=2 --process-role=controller")
        check_end("broker", broker.wait(60), [0], home.read("broker.out"))

        broker = home.start(f"{start_broker} --override broker.rack=north", "broker.out")
        home.wait_until_ready()
        endpoints = "bin/kafka-cluster.sh list-endpoints -b localhost:9092"
        wait_for(lambda: "north" in home.run(endpoints), 60, "the overridden rack")
        home.run(f"export SIGNAL=KILL; {stop} --process-role=broker")
        check_end("broker", broker.wait(60), [-signal.SIGKILL], home.read("broker.out"))

        assert "stopp" not in home.read("logs/kafkaServer.out")
        daemon = int(home.run("pgrep -P 1 -f config/controller[.]properties"))  # we are process 1
        assert home.run(stop) == ""
        wait_for(lambda: "stopped" in home.read("logs/kafkaServer.out"), 60, "its exit")
        check_end("controller", os.waitpid(daemon, 0)[1], [0], home.read("logs/kafkaServer.out"))
        assert bystander.poll() is None


if not is_isolated() and subprocess.run([*ISOLATE, "true"], capture_output=True).returncode == 0:
    os.environ["CRAFT_OWN_NETWORK"] = "yes"
    os.execvp(ISOLATE[0], [*ISOLATE, sys.executable, *sys.argv])
if is_isolated():
    enter_own_network()
main(own_clusters=True)
