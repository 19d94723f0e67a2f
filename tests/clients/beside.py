"""What the tests of companions.py share: a program beside the cluster, and words for it."""
import json
import os
import subprocess
import urllib.error
import urllib.request
from collections.abc import Callable
from typing import Any

from confluent_kafka import Consumer, TopicPartition
from confluent_kafka.admin import ConfigResource

import ends  # noqa: F401 (it makes lib found)

from lib import DIR, Cluster, admin, free_port_base, unique, wait_for  # isort: skip

COUNT = 300
START_S = 240  # a JVM on a busy machine, and a group that waits for others to join
WORDS = [f"word-{i}" for i in range(COUNT)]
SMALL_JVM = ["-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"]


class Running:
    """A program that goes on until its work has been seen; its output is a file."""

    def __init__(self, name: str, command: list[str], **env: str) -> None:
        self.path = os.path.join(DIR, name + ".log")
        with open(self.path, "w", encoding="utf-8") as log:
            self.process = subprocess.Popen(command, stdout=log, stderr=log,
                                            stdin=subprocess.PIPE, cwd=DIR,
                                            env={**os.environ, **env})

    def __enter__(self) -> "Running":
        return self

    def __exit__(self, *_: object) -> None:
        self.process.terminate()
        try:
            self.process.wait(30)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()

    def check(self) -> None:
        status = self.process.poll()
        if status is not None:
            with open(self.path, encoding="utf-8", errors="replace") as log:
                tail = "".join(log.readlines()[-30:])
            raise AssertionError(f"it ended by itself ({status}):\n{tail}")

    def wait_for(self, condition: Callable[[], Any], what: str) -> Any:
        """Fails at once when the program ends."""
        def checked() -> Any:
            self.check()
            return condition()
        return wait_for(checked, START_S, f"{what} (see {self.path})")


def expect_words(cluster: Cluster, topic: str, running: Running, wanted: list[str]) -> None:
    """All of them are in the topic soon, each at least once."""
    consumer = Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": unique("reader"),
                         "auto.offset.reset": "earliest", "topic.metadata.refresh.interval.ms": 500,
                         "enable.auto.commit": False})
    consumer.subscribe([topic])
    left = set(wanted)

    def read() -> bool:
        for message in consumer.consume(COUNT, 0.2):
            if not message.error():
                left.discard(message.value().decode())
        return not left
    try:
        running.wait_for(read, f"the words are in {topic}")
    finally:
        consumer.close()


def write_file(name: str, settings: dict[str, object]) -> str:
    path = os.path.join(DIR, name)
    with open(path, "w", encoding="utf-8") as file:
        file.writelines(f"{key}={value}\n" for key, value in settings.items())
    return path


def commit(cluster: Cluster, group: str, topic: str, offset: int) -> None:
    """Leaves a group without members at that offset of partition 0."""
    consumer = Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": group})
    try:
        wait_for(lambda: consumer.commit(offsets=[TopicPartition(topic, 0, offset)],
                                         asynchronous=False), 30, f"a commit of {group}")
    finally:
        consumer.close()


def topic_setting(cluster: Cluster, topic: str, key: str) -> str:
    client = admin(cluster)  # it must outlive its futures
    resource = ConfigResource("topic", topic)
    return client.describe_configs([resource])[resource].result(30)[key].value


def free_port() -> int:
    return free_port_base(0, 1) + 1


def http(url: str, body: object = None) -> tuple[int, str]:
    """The status and text of the answer to a GET, or to a POST of the body as JSON."""
    request = urllib.request.Request(url, headers={"Content-Type": "application/json"},
                                     data=None if body is None else json.dumps(body).encode())
    try:
        with urllib.request.urlopen(request, timeout=30) as answer:
            return answer.status, answer.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode()
