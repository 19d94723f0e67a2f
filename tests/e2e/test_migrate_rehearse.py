#!/usr/bin/python3
"""craft migrate rehearse, on the stored clusters of Apache Kafka 2.1.1 and 3.9.1."""
from __future__ import annotations

import contextlib
import glob
import json
import os
import shutil
import signal
import socket
import struct
import subprocess
from collections.abc import Iterator
from typing import Any
from zlib import crc32

from cli_lib import FAILED, USAGE, craft
from lib import BIN, DIR, Skip, case, main, wait_for
from migration import znodes
from old_site import write
from zookeeper import ZooKeeper, load, unpack

STEPS = ("open", "load", "replicate", "restart", "rollback")


class Stored:
    """The machine of broker 2 of the stored cluster of 2.1.1."""

    def __init__(self, name: str, lines: str = "") -> None:
        self.dir = os.path.join(DIR, name)
        shutil.rmtree(self.dir, ignore_errors=True)
        self.kafka = f"{self.dir}/kafka"
        self.scratch = f"{self.dir}/scratch"
        unpack(self.kafka, stored="kafka-2.1.1.tar.xz")
        os.makedirs(self.scratch)
        server = write(f"{self.kafka}/server.properties",
                       f"broker.id=2\nlog.dirs={self.kafka}/broker-2,{self.kafka}/broker-2.2\n"
                       f"offsets.topic.num.partitions=3\n{lines}")
        self.words = ["migrate", "rehearse", "--broker", server, "--scratch", self.scratch,
                      "--tree", f"{self.kafka}/tree.json"]

    def rehearse(self, *words: str, status: int = 0) -> Any:
        found = json.loads(craft(*self.words, "--format", "json", *words, status=status,
                                 timeout=300)[0])
        assert not os.listdir(self.scratch)
        return found

    def segment(self, partition: str, base: int = 0) -> str:
        path, = glob.glob(f"{self.kafka}/broker-2*/{partition}/{base:020}.log")
        return path

    def in_namespaces(self, setup: str, *words: str) -> subprocess.CompletedProcess[str]:
        """As the root of new user and mount namespaces, after the shell command `setup`."""
        unshare = ["unshare", "--user", "--map-root-user", "--mount"]
        if subprocess.run([*unshare, "true"], capture_output=True).returncode != 0:
            raise Skip("this machine allows no user namespaces")
        script = f'{setup} && "$@"; code=$?; ls "{self.scratch}" | sed "s/^/left: /"; exit $code'
        run = subprocess.run([*unshare, "sh", "-c", script, "sh", f"{BIN}/craft", *self.words,
                              *words], capture_output=True, text=True, timeout=300)
        assert "left: " not in run.stdout, run.stdout
        return run


def stops(found: Any) -> list[str]:
    return [f"{f['about']}: {f['text']}" for f in found["findings"] if f["severity"] == "stop"]


def files(directory: str, suffix: str = "") -> dict[str, Any]:
    """Every file and directory, with its content and the time of its last change of any kind."""
    found: dict[str, Any] = {}
    for parent, _, names in os.walk(directory):
        found[parent] = os.stat(parent).st_ctime_ns
        for name in (name for name in names if name.endswith(suffix)):
            with open(f"{parent}/{name}", "rb") as file:
                found[file.name] = os.stat(file.name).st_ctime_ns, file.read()
    return found


def patch(path: str, position: int, data: bytes) -> None:
    with open(path, "r+b") as file:
        file.seek(position, os.SEEK_SET if position >= 0 else os.SEEK_END)
        file.write(data)


def processes_in(directory: str) -> list[int]:
    """Those whose command line names a file below the directory."""
    found = []
    for path in glob.glob("/proc/[0-9]*/cmdline"):
        with contextlib.suppress(OSError), open(path, "rb") as file:
            if f"{directory}/".encode() in file.read():
                found.append(int(path.split("/")[2]))
    return found


@case
def zookeeper_and_the_log_directories_are_unchanged() -> None:
    """The brokers of 3.9.1 count as running, and the address of one must not be dialed."""
    directory = os.path.join(DIR, "serving")
    with ZooKeeper(directory) as server, socket.create_server(("127.0.0.1", 0)) as listener:
        unpack(f"{directory}/kafka", "broker-1")
        port = listener.getsockname()[1]
        settings = write(f"{directory}/kafka/server.properties",
                         f"broker.id=1\nlog.dirs={directory}/kafka/broker-1\n"
                         f"listeners=PLAINTEXT://127.0.0.1:{port}\n"
                         f"zookeeper.connect={server.address}\n")
        with server.client() as client:
            registration = {**json.loads(load("tree.json")["/brokers/ids/1"]["data"]),
                            "host": "127.0.0.1", "port": port,
                            "endpoints": [f"PLAINTEXT://127.0.0.1:{port}"]}
            for number in 1, 2, 3:
                client.create(f"/brokers/ids/{number}", json.dumps(registration).encode(),
                              ephemeral=True)
            before = znodes(server), files(f"{directory}/kafka")
            said = craft("migrate", "rehearse", "--broker", settings, "--scratch", directory,
                         "--host-network", timeout=300)[0]
            assert (znodes(server), files(f"{directory}/kafka")) == before
        assert said.count("\n  ok ") == len(STEPS) and "Expected pause: " in said, said
        assert not glob.glob(f"{directory}/craft-rehearsal-*")
        listener.setblocking(False)
        with contextlib.suppress(BlockingIOError):
            raise AssertionError(f"the real broker was dialed from {listener.accept()[1]}")


@case
def old_formats_are_loaded_replicated_and_given_back() -> None:
    """One segment ends with half a batch and one with zeros, as while Apache Kafka writes."""
    stored = Stored("old")
    whole = sum(map(os.path.getsize, glob.glob(f"{stored.kafka}/broker-2*/*/*.log")))
    skipped = os.path.getsize(stored.segment("history-0", 31))
    with open(stored.segment("payments-0"), "r+b") as file:
        file.write(file.read()[:70])
    with open(stored.segment("risky-0", 31), "ab") as log:
        log.write(bytes(4096))
    found = stored.rehearse()
    assert found["steps"] == dict.fromkeys(STEPS, "ok") and not stops(found), found
    assert (found["replicas"], found["groups"], found["transactionalIds"]) == (12, 3, 1), found
    assert found["sampleBytes"] == whole - skipped, found
    assert found["znodes"] > found["replicas"] and found["pauseMs"] > 0, found


@case
def damage_that_plan_does_not_see_is_found() -> None:
    stored = Stored("damaged")
    patch(stored.segment("payments-0"), -3, b"bad")
    patch(stored.segment("history-0"), 8, struct.pack(">i", 3))
    craft("migrate", "plan", *stored.words[2:4], *stored.words[6:])
    found = stored.rehearse(status=FAILED)
    header, checksum = stops(found)
    assert "history-0: 00000000000000000000.log has no valid batch at byte 0" in header, header
    assert checksum.startswith("payments-0: a batch at or after offset"), checksum
    assert found["steps"]["open"] == "failed", found


@case
def damage_before_intact_batches_is_found() -> None:
    """The scratch broker keeps such a log at its full length."""
    stored = Stored("inside")
    patch(stored.segment("payments-0"), 64, b"bad")
    found = stored.rehearse(status=FAILED)
    assert "payments-0" in stops(found)[0] and "damaged" in stops(found)[0], found


@case
def a_group_that_cannot_be_loaded_is_found() -> None:
    """The first record of a message of format 0 gets an unknown version, and a valid checksum."""
    stored = Stored("group")
    path = stored.segment("__consumer_offsets-2")
    with open(path, "rb") as file:
        log = bytearray(file.read())
    size, _, magic, codec, key_bytes = struct.unpack_from(">iIbbi", log, 8)
    assert (magic, codec) == (0, 0)
    struct.pack_into(">h", log, 26 + key_bytes, 99)
    struct.pack_into(">I", log, 12, crc32(log[16:12 + size]))
    patch(path, 0, bytes(log))
    found = stored.rehearse(status=FAILED)
    assert "group: record is not readable" in stops(found)[0], found
    assert found["steps"]["rollback"] == "skipped" and found["pauseMs"] is None, found


@case
def what_plan_refuses_is_refused() -> None:
    stored = Stored("refused", "remote.log.storage.system.enable=true\n")
    found = stored.rehearse(status=FAILED)
    assert "tiered storage" in stops(found)[0] and found["steps"]["open"] == "skipped", found
    words = [*stored.words[:4], *stored.words[6:], "--scratch", f"{stored.kafka}/broker-2.2"]
    assert "inside a log directory" in craft(*words, status=USAGE)[1]


@contextlib.contextmanager
def under_way(stored: Stored) -> Iterator[tuple[subprocess.Popen[bytes], int]]:
    """The command and its controller, which is frozen so that the rehearsal cannot end."""
    with subprocess.Popen([f"{BIN}/craft", *stored.words]) as process:
        try:
            wait_for(lambda: len(processes_in(stored.scratch)) >= 2, 60, "the scratch nodes")
            controller = min(processes_in(stored.scratch))
            os.kill(controller, signal.SIGSTOP)
            yield process, controller
        finally:
            process.kill()


@case
def nothing_outlives_a_signal() -> None:
    stored = Stored("signals")
    for number in signal.SIGTERM, signal.SIGHUP:
        with under_way(stored) as (process, _):
            scratch, = glob.glob(f"{stored.scratch}/*")
            assert os.stat(scratch).st_mode & 0o077 == 0
            process.send_signal(number)
            assert process.wait(60) == 128 + number
        assert not os.listdir(stored.scratch) and not processes_in(stored.scratch)
    with under_way(stored):
        pass
    wait_for(lambda: not processes_in(stored.scratch), 60, "the nodes to end after SIGKILL")


@case
def the_scratch_cluster_has_a_network_of_its_own() -> None:
    stored = Stored("network", "listeners=SASL_PLAINTEXT://127.0.0.1:9092\n"
                    "security.inter.broker.protocol=SASL_PLAINTEXT\n"
                    "sasl.enabled.mechanisms=PLAIN\nsasl.mechanism.inter.broker.protocol=PLAIN\n"
                    "listener.name.sasl_plaintext.plain.sasl.jaas.config=org.apache.kafka.common."
                    'security.plain.PlainLoginModule required username="a" password="secret";\n')
    for site in stored, Stored("no-security"):
        run = site.in_namespaces("echo 0 > /proc/sys/user/max_net_namespaces")
        assert run.returncode == FAILED and "--host-network" in run.stderr, run
    with under_way(stored) as (process, controller):
        with open(f"/proc/{controller}/net/dev", encoding="utf-8") as file:
            assert "lo:" in file.read()
        assert os.readlink(f"/proc/{controller}/ns/net") != os.readlink("/proc/self/ns/net")
        settings = files(stored.scratch, ".properties")  # temporary files come and go
        assert b"secret" not in b"".join(
            content[1] for path, content in settings.items() if path.endswith(".properties"))
        process.terminate()
        process.wait(60)


@case
def a_full_scratch_disk_is_no_finding_and_is_emptied() -> None:
    stored = Stored("full")
    for options, cause in (("size=8m", "more than half of the 8 MiB"),
                           ("nr_inodes=20", "No space left on device"),
                           ("nr_inodes=100", "is full")):
        run = stored.in_namespaces(f'mount -t tmpfs -o {options} none "{stored.scratch}"')
        assert run.returncode == FAILED and cause in run.stderr and not run.stdout, run


main(own_clusters=True)
