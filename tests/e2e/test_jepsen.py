"""What the partition tests (jepsen/) do to a cluster and ask of it, without a cluster."""
import os
import re
import struct
import subprocess
import sys
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from types import SimpleNamespace
from typing import Any
from unittest.mock import MagicMock, patch

from lib import BIN, DIR, ROOT, SKIPPED, Skip, case, main

sys.path.append(os.path.join(ROOT, "jepsen"))
import disk as disks  # noqa: E402
import headline  # noqa: E402
import isolate  # noqa: E402
import outages  # noqa: E402
import page  # noqa: E402
import series  # noqa: E402
from drivers.driver import Driver, Node  # noqa: E402
from failure import Unusable  # noqa: E402
from history import Writer  # noqa: E402
from nemesis import damage, power_roll, preload, restore  # noqa: E402
from nemesis.fault import Fault  # noqa: E402
from nemesis.link import DELAYS  # noqa: E402
from nemesis.schedule import PROFILES, Drawn  # noqa: E402
from network import Network  # noqa: E402
from watcher import Watcher  # noqa: E402


class Told(Driver):
    """A cluster of three brokers whose answers are made up."""

    def __init__(self, brokers: list[dict[str, Any]]) -> None:
        nodes = [Node(f"{role}-{i}", first + i, "", None, "")  # type: ignore[arg-type]
                 for role, first in (("controller", 3000), ("broker", 0)) for i in (1, 2, 3)]
        super().__init__(nodes, None, [], {})  # type: ignore[arg-type]
        self.answers = {"broker": brokers, "topic": [],
                        "quorum": {"healthy": True, "problems": []}}

    def format(self, node: Node, founds: bool) -> None:
        raise NotImplementedError

    def command(self, node: Node) -> list[str]:
        raise NotImplementedError

    def ask(self, *words: str, timeout_s: int = 2) -> Any:
        return self.answers[words[0]]


def serving(*ids: int) -> list[dict[str, Any]]:
    return [{"id": number, "fenced": False} for number in ids]


@case
def a_cluster_is_well_when_all_its_brokers_serve() -> None:
    """One that has not registered yet is in no list, and topics cannot have three replicas."""
    assert Told(serving(1, 2, 3)).unready() is None
    assert Told(serving(1, 2)).unready() == "brokers do not serve: [3]"
    assert Told([*serving(1, 2), {"id": 3, "fenced": True}]).unready() == \
        "brokers do not serve: [3]"


@case
def no_faults_are_a_test_too() -> None:
    """--nemesis "": the clients alone."""
    plan = Drawn(PROFILES["jepsen"], [], seed=1)
    nemesis: Any = SimpleNamespace(heal=lambda: None, active=[], struck=list)
    for now_s in range(0, 100, 10):
        plan.due(nemesis, now_s)
    assert plan.mix == []


@case
def numbers_that_mean_nothing_are_refused() -> None:
    for words in ("--rate", "-1"), ("--brokers", "0"), ("--time-limit", "soon"):
        run = subprocess.run([os.path.join(ROOT, "jepsen/run"), *words], text=True,
                             stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        assert run.returncode == 2 and "a whole number of at least" in run.stdout, run.stdout


# Datagrams from one machine to another: prints the numbers in the order in which they come.
LISTEN = """
import socket, sys
inbox = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
inbox.bind(("", 7000))
inbox.settimeout(10)
print("ready", flush=True)
print(*[inbox.recv(9).decode() for _ in range(100)])
"""
TELL = """
import socket, sys
for number in range(100):
    socket.socket(socket.AF_INET, socket.SOCK_DGRAM).sendto(b"%d" % number, (sys.argv[1], 7000))
"""


def numbers_heard(network: Network) -> list[int]:
    """By machine two, when machine one counts to a hundred."""
    python = ["/usr/bin/python3", "-c"]
    with subprocess.Popen([*network.inside("two"), *python, LISTEN], stdout=subprocess.PIPE,
                          text=True) as listener:
        assert listener.stdout and listener.stdout.readline() == "ready\n"
        subprocess.run([*network.inside("one"), *python, TELL, network.machines["two"]], check=True)
        return list(map(int, listener.stdout.read().split()))


@case
def what_a_machine_sends_is_late_and_in_another_order() -> None:
    reason = isolate.why_not() or DELAYS.missing()
    if reason:
        raise Skip(reason)

    def world() -> int:
        network = Network()
        network.add("one")
        network.add("two")
        scene: Any = SimpleNamespace(network=network)
        assert numbers_heard(network) == list(range(100))
        DELAYS.begin(scene, {"nodes": ["one"]})
        heard = numbers_heard(network)
        assert heard != sorted(heard) and sorted(heard) == list(range(100)), heard
        DELAYS.end(scene, {"nodes": ["one"]})
        assert numbers_heard(network) == list(range(100))
        return 0
    assert isolate.run(world) == 0


def with_disks(file_system: str, body: Callable[[], None]) -> None:
    def world() -> int:
        if disks.why_not(file_system):
            return SKIPPED
        body()
        return 0
    status = SKIPPED if isolate.why_not() else isolate.run(world)
    if status == SKIPPED:
        raise Skip(f"it needs root, and {file_system} on a loop device")
    assert status == 0


@case
def a_power_cut_hits_only_the_mount_of_its_image() -> None:
    def body() -> None:
        own, other = (disks.Disk(name, 64, "ext4") for name in ("own", "other"))
        isolate.must("umount", own.path)
        with patch("fcntl.ioctl") as ioctl:
            for path in own.path, other.path:
                try:
                    disks.cut_power(path, own.image)
                    raise AssertionError(f"{path} was not refused")
                except Unusable:
                    ioctl.assert_not_called()
            other.stop()
            ioctl.assert_called_once()
    with_disks("ext4", body)


def cut_after_a_roll(file_system: str) -> None:
    node = Node("broker-1", 1, "", disks.Disk("broker-1", disks.XFS_MIN_MB, file_system), "")
    assert isolate.must("findmnt", "-no", "FSTYPE", node.disk.path).strip() == file_system
    preload.load_into(node)
    log = Path(node.data, "t0-0")
    log.mkdir(parents=True)
    (log / "0.log").write_text("synced")
    isolate.must("sync", "--file-system", node.data)

    def roll(_: float) -> None:
        assert preload.read(node, "sync_delay_ms") > 0
        with open(log / "1.log", "x", encoding="utf-8") as closed:
            closed.write("unsynced")
        (log / "2.log").touch()
    with patch("time.sleep", roll):
        power_roll.begin(MagicMock(nodes=lambda value: [node]), {"nodes": [node.name]})
    node.disk.restart()
    assert [path.read_text() for path in sorted(log.iterdir())] == ["synced", "", ""]


@case
def a_power_cut_after_a_roll_keeps_names_and_loses_unsynced_bytes() -> None:
    for file_system in disks.MKFS:
        with_disks(file_system, lambda: cut_after_a_roll(file_system))


RUN = os.path.join(ROOT, "jepsen/run")


@case
def who_stops_a_run_stops_all_its_tests() -> None:
    if isolate.why_not():
        raise Skip(isolate.why_not())
    with subprocess.Popen([RUN, "--workload", "append,txn", "--out", os.path.join(DIR, "stopped")],
                          stdout=subprocess.PIPE, text=True) as run:
        assert run.stdout
        while "faults: " not in run.stdout.readline():
            assert run.poll() is None
        run.terminate()
        assert "txn: " not in run.stdout.read()
    assert run.returncode == 143, run.returncode


@case
def a_short_test_with_administration_passes_its_checks() -> None:
    """The one case with a whole test. It is too short for `floors`, which may be unknown."""
    if reason := isolate.why_not():
        raise Skip(reason)
    run = subprocess.run(
        [os.path.join(ROOT, "jepsen/run"), "--bin", BIN, "--out", os.path.join(DIR, "admin"),
         *"--nemesis admin --controllers 1 --clients 1 --rate 30 --time-limit 12 --seed 1".split()],
        text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    assert "INVALID" not in run.stdout, run.stdout
    for check in "admin", "nodes", "replicas", "retained", "faults":
        assert f"valid    {check}:" in run.stdout, run.stdout
    assert re.findall(r"^ +[\d.]+ s (begin|end) +admin ", run.stdout, re.M) == ["begin", "end"]


@case
def threads_write_the_history_in_time_order() -> None:
    writer = Writer(os.path.join(DIR, "threads.edn"), 0)
    with ThreadPoolExecutor(4) as pool, writer.file:
        list(pool.map(lambda size: writer.nemesis("admin", [0] * size), [100_000, 1] * 4))
    times = [int(line.rpartition(" ")[2].rstrip("}"))
             for line in Path(writer.file.name).read_text().splitlines()]
    assert len(times) == 8 and times == sorted(times), times


def history(*sends: tuple[str, int, float]) -> str:
    """A file with operations: type, partition, when."""
    path = os.path.join(DIR, "history.edn")
    with open(path, "w", encoding="utf-8") as file:
        for kind, partition, time_s in sends:
            value = "7" if kind == "invoke" else "[3 7]"
            file.write(f"{{:index 0, :process {partition}, :type :{kind}, :f :send, "
                       f":value [[:send {partition} {value}]], :time {int(time_s * 1e9)}}}\n")
    return path


@case
def a_fault_stops_writes_until_its_partition_is_acknowledged_again() -> None:
    partitions = outages.read(history(
        ("invoke", 1, 1.0), ("ok", 1, 1.5), ("invoke", 2, 4.0), ("invoke", 1, 4.5), ("ok", 1, 4.6),
        ("info", 2, 6.0), ("invoke", 2, 6.5), ("ok", 2, 8.0), ("invoke", 1, 11.0), ("ok", 1, 11.25),
        ("invoke", 3, 12.0)))
    faults = [Fault("kill", "leader", {}, 3, 7), Fault("clock", "jump", {}, 10, 13),
              Fault("loss", "some", {}, 14, 15)]
    assert outages.outages(partitions, faults) == [
        outages.Outage("kill leader", 4.0, 1.0), outages.Outage("clock jump", 0.25, 0.0),
        outages.Outage("loss some", 0.0, 0.0)]


@case
def quick_errors_and_silence_are_an_outage_on_the_page() -> None:
    """Partition 1 fails at once from 2 s to 6 s. Nothing succeeds from 3 s, when 2 hangs too."""
    found = series.writes(history(
        ("invoke", 1, 1.0), ("ok", 1, 1.25), ("invoke", 1, 2.0), ("fail", 1, 2.0),
        ("invoke", 2, 2.25), ("ok", 2, 2.5), ("invoke", 2, 3.0), ("invoke", 1, 5.75),
        ("ok", 1, 6.0), ("ok", 2, 6.5), ("invoke", 3, 8.0), ("info", 3, 9.5)))
    progress = outages.Progress(found)
    assert headline.outage(progress) == "Longest outage of a partition: 4.0 s, from 2 s (t0-1). " \
        "Longest time without any write: 3.0 s, from 3 s."
    assert [max(second, default=0) for second in page.waits_ms(found, 10)] == \
        [0, 250, 4000, 4000, 4000, 4000, 4000, 0, 1500, 1500]
    faults = [Fault("kill", "leader", {"nodes": ["a"]}, 2, 5), Fault("loss", "some", {}, 4, 5),
              Fault("clock", "jump", {}, 7, 8)]
    met = series.met(os.path.join(DIR, "history.edn"), faults)
    assert [row[5:] for row in headline.fault_rows(met, progress, {})] == [
        ["3", "1", "3.0", "4.0", "0", "2"], ["1", "0", "2.0", "2.5", "0", "1"],
        ["1", "0", "1.5+", "1.5+", "0", ""]]


@case
def a_partition_that_nobody_tries_has_no_outage() -> None:
    """One write to partition 2 times out, and the next is tried a minute later."""
    steady = [(kind, 1, second + delay_s) for second in range(70)
              for kind, delay_s in (("invoke", 0.0), ("ok", 0.25))]
    found = series.writes(history(*steady, ("invoke", 2, 2.0), ("info", 2, 7.0),
                                  ("invoke", 2, 67.0), ("ok", 2, 67.25)))
    assert headline.outage(outages.Progress(found)) == "Longest outage of a partition: " \
        "5.0 s, from 2 s (t1-0). The cluster as a whole never stopped."
    assert [max(second) for second in page.waits_ms(found, 70)[7:9]] == [5000, 250]


@case
def a_node_that_does_not_run_is_not_shown_as_a_leader() -> None:
    driver = Told([])
    watcher = Watcher(driver, 0)
    watcher.note("t0-0", 1, 5, [1, 2, 3])
    for process in MagicMock(), None, None, MagicMock():
        driver.brokers[0].process = process
        watcher.note_dead_leaders()
    assert [leader.node for leader in watcher.past["t0-0"]] == [1, -1, 1]
    assert watcher.changes() == 0


@case
def a_restored_broker_serves_before_the_others_start() -> None:
    nodes = {f"broker-{i}": MagicMock() for i in (1, 2, 3)}
    for name, node in nodes.items():
        node.name = name
    events = []
    scene = MagicMock(durable=True, nodes=lambda value: [nodes[name] for name in value["nodes"]],
                      free=lambda: [nodes["broker-1"], nodes["broker-3"]])
    scene.driver.start = lambda node: events.append(node.name)

    def has_served(node: Node) -> bool:
        events.append("served")
        return True
    type(nodes["broker-2"]).has_served = property(has_served)
    fault = Fault("restore", "snapshot", {"nodes": ["broker-2"]}, 0, 1)
    with patch.object(restore, "put_back"), patch.object(restore, "must"):
        restore.end(scene, fault.value)
    assert list(dict.fromkeys(events)) == ["broker-2", "served", "broker-1", "broker-3"]
    assert headline.targets(fault) == "broker-2; broker-1, broker-3 lost power too"


@case
def what_the_checks_of_a_fault_cannot_judge_is_refused() -> None:
    for words, reason in (("admin,power", "not with --nemesis power"),
                          ("admin --workload eos", "not with --workload eos"),
                          ("admin --brokers 2", "at least 3 brokers"),
                          ("blackout --workload txn --kinds new-disk-no-elr", "not with --kinds"),
                          ("late --workload offsets", "not with --workload offsets"),
                          ("move,membership", "not with membership"),
                          ("blackout --durable", "not with --durable"),
                          ("blackout --with combined", "not with --with combined")):
        run = subprocess.run([os.path.join(ROOT, "jepsen/run"), "--nemesis", *words.split()],
                             text=True, capture_output=True)
        assert run.returncode == 2 and reason in run.stderr, run.stderr


@case
def a_bit_flips_where_a_checksum_tells() -> None:
    """Offset, length, epoch and magic of the second batch stay as they are."""
    batches = [struct.pack(">qiib", offset, 9 + size, 0, 2) + bytes(4 + size)
               for offset, size in ((0, 40), (1, 60))]
    whole = b"".join(batches)
    data = os.path.join(DIR, "flipped/data/t0-0")
    os.makedirs(data, exist_ok=True)
    with open(os.path.join(data, "0.log"), "wb") as file:
        file.write(whole + bytes(100))  # room that was taken ahead
    disk: Any = SimpleNamespace(path=os.path.join(DIR, "flipped"))
    damage.flip(Node("broker-1", 1, "", disk, ""), [0.0, 0.99])
    with open(os.path.join(data, "0.log"), "rb") as file:
        found = file.read()
    spots = [at for at, (old, now) in enumerate(zip(whole + bytes(100), found)) if old != now]
    assert len(spots) == 1 and spots[0] in range(len(batches[0]) + 21, len(whole)), spots


if __name__ == "__main__":
    main(own_clusters=True)
