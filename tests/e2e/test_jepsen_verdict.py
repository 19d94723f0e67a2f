"""What the verdict of a partition test counts and what it excuses, with shell loops as nodes."""
import os
import signal
import struct
import subprocess
import sys
import time
from collections.abc import Callable
from dataclasses import replace
from itertools import product
from random import Random
from types import SimpleNamespace
from typing import Any, cast
from unittest.mock import patch

from lib import BIN, DIR, ROOT, case, main

sys.path.append(os.path.join(ROOT, "jepsen"))
import account  # noqa: E402
import features  # noqa: E402
import main as command_line  # noqa: E402
import object_store  # noqa: E402
import refusals  # noqa: E402
import replicas  # noqa: E402
import soak  # noqa: E402
import verdict as judge  # noqa: E402
from drivers import driver as drivers  # noqa: E402
from drivers.driver import Driver, Node  # noqa: E402
from epochs import Epochs  # noqa: E402
from nemesis import FAMILIES, disk, membership, partition, preload, rot, store  # noqa: E402
from nemesis.fault import Family, Fault, Scene  # noqa: E402
from nemesis.schedule import PROFILES, Drawn, Nemesis, trouble  # noqa: E402
from workloads import WORKLOADS, partition_of_group  # noqa: E402

judge.CHECKER = os.path.join(os.path.dirname(os.path.realpath(BIN)), "jepsen/jepsen-check")
CLEAN, CRASH, IGNORE, DEFAULT = "exit 0", "kill -SEGV $$", "", "-"  # what a node does at SIGTERM


def wait_for(condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + 30
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.01)


class Shells(Driver):
    """Three controllers and three brokers. SIGUSR1 makes one exit with status 1."""

    def __init__(self, at_term: str = CLEAN) -> None:
        nodes = [Node(f"{role}-{i}", first + i, "", None,  # type: ignore[arg-type]
                      os.path.join(DIR, f"{role}-{i}.log"))
                 for role, first in (("controller", 3000), ("broker", 0)) for i in (1, 2, 3)]
        network: Any = SimpleNamespace(inside=lambda name: [])
        super().__init__(nodes, network, [], {})
        self.at_term = at_term
        self.now_s = 0.0
        history: Any = SimpleNamespace(now_s=lambda: self.now_s, nemesis=lambda *_: None)
        self.scene = Scene(self, network, None, history, [], False)  # type: ignore[arg-type]

    def format(self, node: Node, founds: bool) -> None:
        raise NotImplementedError

    def is_craft(self, node: Node) -> bool:
        return True

    def unready(self) -> str | None:
        return "for ever"

    def command(self, node: Node) -> list[str]:
        return ["sh", "-c", f"ulimit -c 0; trap '{self.at_term}' TERM; trap 'exit 1' USR1; "
                "echo up; while :; do sleep 0.02; done"]

    def up(self, name: str, age_s: float = drivers.STARTING_S) -> Node:
        node = self.scene.node(name)
        open(node.log, "wb").close()
        self.start(node)
        wait_for(lambda: os.path.getsize(node.log))
        node.started_s -= age_s
        return node

    def crash(self, node: Node, number: signal.Signals) -> None:
        self.send(node, number)
        assert node.process
        node.process.wait()


def findings(nemesis: Nemesis) -> list[str]:
    nemesis.look_for_deaths()
    nemesis.scene.driver.kill(*nemesis.scene.driver.nodes)
    return [str(death) for death in nemesis.deaths]


def after_term(at_term: str, age_s: float = drivers.STARTING_S) -> list[str]:
    shells = Shells(at_term)
    shells.term(shells.up("broker-1", age_s))
    return findings(Nemesis(shells.scene))


@case
def after_sigterm_only_status_0_is_valid() -> None:
    assert after_term(CLEAN) == []
    assert after_term(CRASH) == ["broker-1 ended with SIGSEGV when it was told to stop"]
    assert after_term("exit 1") == ["broker-1 ended with status 1 when it was told to stop"]


@case
def only_a_starting_node_may_die_of_sigterm() -> None:
    """X-STARTING"""
    assert after_term(DEFAULT, age_s=-60) == []
    assert after_term(DEFAULT) == ["broker-1 ended with SIGTERM when it was told to stop"]
    assert after_term(CRASH, age_s=-60) == ["broker-1 ended with SIGSEGV when it was told to stop"]


@case
def a_node_that_serves_is_not_starting_however_young() -> None:
    """X-STARTING"""
    shells = Shells()
    node = shells.up("broker-1", age_s=-60)
    with open(node.log, "ab") as log:
        log.write(drivers.READY)
    assert not node.is_starting
    shells.kill(node)
    shells.start(node)
    node.started_s += 60
    assert node.is_starting
    shells.kill(node)


@case
def a_node_that_does_not_stop_is_invalid() -> None:
    usual, drivers.STOP_DEADLINE_S = drivers.STOP_DEADLINE_S, 0
    try:
        assert after_term(IGNORE) == ["broker-1 did not stop within 0 s"]
    finally:
        drivers.STOP_DEADLINE_S = usual


@case
def a_kill_does_not_hide_a_crash_before_it() -> None:
    shells = Shells()
    node = shells.up("broker-1")
    shells.crash(node, signal.SIGKILL)
    shells.kill(node)
    assert findings(Nemesis(shells.scene)) == \
        ["broker-1 ended with SIGKILL when it was told to stop"]


@case
def a_rolling_restart_excuses_nobody() -> None:
    shells = Shells()
    first, second = shells.up("broker-1"), shells.up("broker-2")
    old = first.process
    nemesis = Nemesis(shells.scene)
    value = {"what": "rolling", "nodes": [first.name, second.name]}
    nemesis.begin(Fault("restart", "", value, 0, 1))
    wait_for(lambda: first.process not in (old, None))
    shells.crash(second, signal.SIGSEGV)
    nemesis.heal()
    assert findings(nemesis) == ["broker-2 ended with SIGSEGV by itself"]


def during_disk_fault(what: str, number: signal.Signals, age_s: float = drivers.STARTING_S,
                      over_for_s: float = 0, reserve: bytes = b"", logs: bytes = b"") -> list[str]:
    shells = Shells()
    node = shells.up("broker-1", age_s)
    node.disk = SimpleNamespace(path=DIR)  # type: ignore[assignment]
    os.makedirs(node.data, exist_ok=True)
    with open(os.path.join(node.data, ".reserve"), "wb") as file:
        file.write(reserve)
    value = {"what": what, "nodes": [node.name]}
    nemesis = Nemesis(shells.scene)
    disk.excuse(shells.scene, value, node)
    node.started_s = min(node.started_s, time.monotonic())
    shells.scene.excuse_no_more(value)
    shells.now_s += over_for_s
    nemesis.look_for_deaths()
    with open(node.log, "ab") as log:
        log.write(logs)
    shells.crash(node, number)
    return findings(nemesis)


@case
def a_failed_disk_excuses_an_exit_and_no_crash() -> None:
    """X-DISK-FAILED, X-STARTING"""
    exited = ["broker-1 ended with status 1 by itself"]
    assert during_disk_fault("dead", signal.SIGUSR1) == []
    assert during_disk_fault("dead", signal.SIGSEGV) == ["broker-1 ended with SIGSEGV by itself"]
    assert during_disk_fault("dead", signal.SIGUSR1, over_for_s=6) == exited
    assert during_disk_fault("slow", signal.SIGUSR1) == exited
    assert during_disk_fault("full", signal.SIGUSR1) == exited
    assert during_disk_fault("full", signal.SIGUSR1, age_s=-60) == []
    assert during_disk_fault("full", signal.SIGUSR1, age_s=-60, reserve=b"left") == exited
    assert during_disk_fault("full", signal.SIGUSR1, age_s=-60, logs=drivers.READY) == exited
    assert during_disk_fault("full", signal.SIGSEGV, age_s=-60) != []
    assert during_disk_fault("torn-write", signal.SIGKILL) == []
    assert during_disk_fault("torn-write", signal.SIGUSR1) == exited


def exits(shells: Shells, node: Node, logs: bytes) -> bool:
    """With status 1, after it has logged that. True: it is excused."""
    with open(node.log, "ab") as log:
        log.write(logs)
    shells.crash(node, signal.SIGUSR1)
    return not findings(Nemesis(shells.scene))


def may_exit_after_sync(of: str | None, logs: bytes = drivers.READY, timeout_ms: int = 3600000,
                        is_restarted: bool = False) -> bool:
    shells = Shells()
    shells.settings[disk.FAILURE_TIMEOUT] = str(timeout_ms)
    node = shells.up("broker-1")
    node.disk = SimpleNamespace(path=DIR)  # type: ignore[assignment]
    value = {"what": "sync-fails-once", "nodes": [node.name]}
    with patch.object(preload, "read", side_effect=[0, int(of is not None)]), \
            patch.object(preload, "failed_sync",
                         return_value=os.path.realpath(f"{DIR}/{of or 'data'}")):
        disk.excuse(shells.scene, value, node)
        if is_restarted:
            shells.scene.excuse_no_more(value)
            shells.kill(node)
            shells.up(node.name, age_s=0)
        return exits(shells, node, logs)


@case
def a_broker_survives_a_failed_sync_in_its_second_directory() -> None:
    """X-DISK-FAILED, X-STARTING"""
    assert may_exit_after_sync("data/t0-0/0.log") and may_exit_after_sync("data")
    assert not may_exit_after_sync("data", is_restarted=True)
    assert not may_exit_after_sync(None)
    assert not may_exit_after_sync("data2/t0-0/0.log")
    assert may_exit_after_sync("data2/t0-0/0.log", logs=b"")
    waited = drivers.READY + disk.FAILURE_TIMEOUT.encode()
    assert may_exit_after_sync("data2", waited, timeout_ms=0)
    assert not may_exit_after_sync("data2", waited)
    assert not may_exit_after_sync("data2", waited + disk.CONFIRMED, timeout_ms=0)


@case
def a_damaged_voter_may_only_refuse_to_start() -> None:
    """X-DAMAGE"""
    for logs, is_excused in (b"", True), (drivers.READY, False):
        shells = Shells()
        value = {"what": "voter", "nodes": ["controller-1"], "choose": [0, 0]}
        with patch.multiple(rot, targets=lambda *_: ["log/0.log"], flip_in=lambda *_: True,
                            must=lambda *_: None), patch.object(shells, "start"):
            rot.begin(shells.scene, value)
        assert exits(shells, shells.up("controller-1"), logs) == is_excused


@case
def a_fatal_error_is_found_where_no_exception_can_apply() -> None:
    """G-ORDER, G-TXN-ERROR. The error comes at 20 s."""
    def is_found(error: str, flags: str = "", fault_to_s: int = 0, first: str = ":time 0") -> bool:
        lines = [f"{{:process 1 :type :{kind} :f :send :value [[:send 0 1] [:send 0 2]] {rest}}}"
                 for kind, rest in (("invoke", ":time 0"), ("fail", first),
                                    ("invoke", ":time 20000000000"),
                                    ("fail", f":error {error}, :time 20000000000"))]
        faults = [Fault("kill", "", {}, 1, fault_to_s)] if fault_to_s else []
        return bool(refusals.find(lines, faults, flags.split(), 0, 5)[1])
    state, fenced = '[:invalid-txn-state ""]', '[:fenced ""]'
    order = '"java.util.concurrent.ExecutionException: org.apache.OutOfOrderSequenceException: no"'
    assert is_found(state) and is_found(fenced) and is_found(order)
    assert not is_found('[:not-coordinator ""]')
    assert is_found(state, "--burst --zombies", fault_to_s=9) and not is_found(state, fault_to_s=10)
    assert not is_found(fenced, "--zombies") and not is_found(fenced, fault_to_s=9)
    assert is_found(order, "--burst")
    assert is_found(state, first=':error "given up on purpose", :time 0')
    assert not is_found(state, first=':error [:transport ""], :time 0')
    assert not is_found(state, first=":time 1000000000")


@case
def no_fault_excuses_a_fatal_sequence_or_state_until_something_may_be_forgotten() -> None:
    def is_found(error: str, forgetful_s: int = 21, flags: str = "") -> bool:
        lines = [f"{{:process 1 :type :{kind} :f :send :value [[:send 0 1]] {rest}}}"
                 for kind, rest in (("invoke", ":time 0"),
                                    ("fail", f':fatal [:{error} ""], :time 20000000000'))]
        return bool(refusals.find(lines, [Fault("kill", "", {}, 1, 30)], flags.split(),
                                  forgetful_s, 5)[1])
    for error in "out-of-order-sequence-number", "invalid-txn-state":
        assert is_found(error) and not is_found(error, 20)
        assert not is_found(error, flags="--patient")
    assert not is_found("fenced")


@case
def a_gap_is_excused_only_behind_an_unanswered_record_that_has_timed_out() -> None:
    timed_out = (1, 0, "info", f':error [:msg-timed-out "{refusals.POSSIBLY_STORED}"]')

    def is_found(*before: tuple[int, int, str, str], last_error: str = "_TRANSPORT",
                 version: str = "2.2.0", fault_from_s: int = 1) -> bool:
        """Process 6 has the producer of process 1, and dies of key 0."""
        fatal = f':fatal [:out-of-order-sequence-number "librdkafka {version}: ' \
            f', last partition error {last_error} ("]'
        lines = [f"{{:process {process} :type :{kind} :f :send :value [[:send {key} 1]] {rest} "
                 ":time 2000000000}"
                 for process, key, end, error in (*before, (6, 0, "info", fatal))
                 for kind, rest in (("invoke", ""), (end, error))]
        return bool(refusals.find(lines, [Fault("kill", "", {}, fault_from_s, 30)], [], 30, 5)[1])
    assert not is_found(timed_out) and not is_found(timed_out, (6, 1, "ok", ""))
    assert is_found(timed_out, (6, 0, "ok", ""))
    assert is_found((1, 1, *timed_out[2:])) and is_found((2, *timed_out[1:]))
    assert not is_found(timed_out, last_error="NOT_ENOUGH_REPLICAS")  # of a later attempt
    assert is_found((1, 0, "info", ':error [:msg-timed-out "Local: Message timed out"]'))
    assert is_found(timed_out, version="2.3.0") and is_found(timed_out, version="2.10.1")
    assert is_found(timed_out, fault_from_s=3)


@case
def a_slow_disk_spares_the_metadata_log_and_not_its_snapshots() -> None:
    """X-METADATA-IO. A process with the shim reads a file between two polls."""
    loop = ("import ctypes, os, select, sys; poll = select.epoll().poll; poll(0); "
            "ctypes.CDLL(None).pread(os.open(sys.argv[1], 0), None, ctypes.c_size_t(0), "
            "ctypes.c_long(0)); poll(0)")
    node = Node("broker-1", 1, "", None, "")  # type: ignore[arg-type]
    os.makedirs(os.path.join(DIR, "__cluster_metadata-0"), exist_ok=True)
    with patch.multiple(preload, scratch=lambda name: os.path.join(DIR, name),
                        LIBRARY=os.path.join(os.path.dirname(judge.CHECKER), "faults.so")):
        for name, stall_ms in ("0.log", 0), ("5-1.checkpoint", 20):
            path = os.path.join(DIR, "__cluster_metadata-0", name)
            open(path, "wb").close()
            preload.load_into(node)
            preload.tell(node, read_delay_ms=20)
            subprocess.run([sys.executable, "-c", loop, path], env=node.environment, check=True)
            assert preload.read(node, "longest_stall_ms") == stall_ms, name


@case
def a_serving_main_loop_may_not_sync_once() -> None:
    """G-NO-STALL. While the disk is slow, a process with the shim syncs in one of its threads."""
    sync = "os.fsync(os.open(sys.argv[1], 0))"
    for code, logs, status in (
            (sync, drivers.READY, judge.INVALID), (sync, b"", judge.VALID),
            (f"threading.Thread(target=lambda: {sync}).start()", drivers.READY, judge.VALID)):
        shells = Shells()
        node = shells.up("broker-1")
        node.disk = cast(Any, SimpleNamespace(empty=lambda: None))
        with open(node.log, "ab") as log:
            log.write(logs)
        fault = Fault("disk", "slow", {"what": "slow", "nodes": [node.name]}, 0, 1)
        verdict = judge.Verdict()
        with patch.multiple(preload, scratch=lambda name: os.path.join(DIR, name),
                            LIBRARY=os.path.join(os.path.dirname(judge.CHECKER), "faults.so")):
            preload.load_into(node)
            disk.begin(shells.scene, fault.value)
            preload.tell(node, sync_delay_ms=0)
            subprocess.run([sys.executable, "-c", f"import os, sys, threading; {code}", node.log],
                           env=node.environment, check=True)
            disk.end(shells.scene, fault.value)
            judge.check_disk_use(verdict, [node], [fault], 60)
        shells.kill(node)
        assert verdict.status == status, verdict.text()


@case
def a_family_that_never_struck_makes_the_verdict_unknown() -> None:
    shells = Shells()
    nemesis = Nemesis(shells.scene)
    nemesis.past = [Fault("kill", "leader", {"nodes": ["broker-2"]}, 0, 1),
                    Fault("kill", "all", {"nodes": ["broker-1", "controller-1"]}, 2, 3),
                    Fault("membership", "move", {"nodes": []}, 4, 5)]
    shells.scene.miss(nemesis.past[2].value)  # it was refused
    verdict = judge.Verdict()
    judge.check_faults(verdict, ["kill"], nemesis.struck())
    assert verdict.text() == "valid    faults: kill: 1 all [broker+controller], 1 leader [broker]\n"
    judge.check_faults(verdict, ["kill", "membership", "power"], nemesis.struck())
    assert verdict.status == judge.UNKNOWN and "never struck: membership, power;" in verdict.text()


@case
def each_family_strikes_before_one_comes_twice() -> None:
    """Also one that is possible only while no other fault is on."""
    idle = Family("", {"any": lambda scene, rng: {}}, lambda *_: None, lambda *_: None)
    families = {name: replace(idle, name=name) for name in "abcdef"}
    families["alone"] = replace(idle, name="alone",
                                draws={"any": lambda scene, rng: None if scene.active else {}})
    for profile, seed in product(("jepsen", "storm"), range(20)):
        shells = Shells()
        nemesis = Nemesis(shells.scene, families)
        plan = Drawn(PROFILES[profile], list(families.values()), seed)
        while len(nemesis.past) < len(families):
            shells.now_s += 0.1
            nemesis.end_due(shells.now_s)
            plan.due(nemesis, shells.now_s)
        assert {fault.family for fault in nemesis.past} == set(families), (profile, seed)


@case
def a_slow_fault_does_not_use_up_the_turn_of_the_next() -> None:
    """The first takes 20 s to begin. The second is possible only 5 s after that."""
    shells = Shells()

    def begin_slowly(*_: object) -> None:
        shells.now_s += 20
    slow = Family("slow", {"any": lambda scene, rng: {}}, begin_slowly, lambda *_: None)
    late = Family("late", {"any": lambda scene, rng: {} if shells.now_s > 27 else None},
                  lambda *_: None, lambda *_: None)
    nemesis = Nemesis(shells.scene, {"slow": slow, "late": late})
    plan = Drawn(PROFILES["brief"], [slow, late], 0)
    while len(nemesis.past) < 2:
        shells.now_s += 0.1
        nemesis.end_due(shells.now_s)
        plan.due(nemesis, shells.now_s)
    assert [fault.family for fault in nemesis.past] == ["slow", "late"]


@case
def no_fault_begins_after_the_time_limit() -> None:
    """Like a blackout, it takes 20 s to begin, and then at once 20 s to end."""
    shells = Shells()

    def take_long(*_: object) -> None:
        shells.now_s += 20
    slow = Family("slow", {"any": lambda scene, rng: {}}, take_long, take_long, lasts_max_s=0)
    nemesis = Nemesis(shells.scene, {"slow": slow})
    trouble(nemesis, Drawn(replace(PROFILES["brief"], pause_s=0), [slow], 0), 30)
    assert len(nemesis.past) == 1


@case
def replicas_move_only_on_a_broker_that_serves() -> None:
    node = SimpleNamespace(has_served=False, log_dirs=[DIR])
    scene: Any = SimpleNamespace(nodes=lambda value: [node])
    with patch("nemesis.log_dirs.whom", lambda role: lambda *_: {"nodes": ["broker-1"]}):
        assert FAMILIES["log-dirs"].draws["move"](scene, Random(0)) is None
        node.has_served = True
        assert FAMILIES["log-dirs"].draws["move"](scene, Random(0))


def faults_of_a_test(profile: str, seed: int, draws: dict[str, Callable[[Scene], bool]],
                     changes_after_s: float = 0, time_s: int = 180,
                     poll_s: float = 0.25) -> list[Fault]:
    """draws: by family, whether it is possible now. A pause that long moves a leader."""
    def family(name: str) -> Family:
        return Family(name, {"any": lambda scene, rng: {} if draws[name](scene) else None},
                      lambda *_: None, lambda *_: None, lasts_min_s=20 * (name == "away"))
    shells = Shells()
    nemesis = Nemesis(shells.scene, {name: family(name) for name in draws})
    plan = Drawn(PROFILES[profile], list(nemesis.families.values()), seed,
                 lambda: changes_after_s > 0 and not any(
                     one.family == "pause" and one.to_s - one.from_s > changes_after_s
                     for one in nemesis.past))
    while shells.now_s < time_s:
        shells.now_s += poll_s
        nemesis.end_due(shells.now_s)
        plan.due(nemesis, shells.now_s)
        assert len({fault.family for fault in nemesis.active}) == len(nemesis.active)
    return nemesis.past


@case
def faults_in_turn_follow_from_the_seed_and_the_first_round_has_a_known_length() -> None:
    """`make jepsen-smoke` counts on four of them in 23 s."""
    draws: dict[str, Callable[[Scene], bool]] = dict.fromkeys("abcd", lambda scene: True)
    for seed in range(20):
        quick, slow = (faults_of_a_test("brief", seed, draws, time_s=60, poll_s=poll_s)
                       for poll_s in (0.02, 0.05))
        assert slow[3].from_s < 18.5, seed
        for one, other in zip(quick, slow):
            assert abs(one.to_s - one.from_s - (other.to_s - other.from_s)) < 0.1, seed


@case
def short_faults_get_longer_until_a_leader_has_moved() -> None:
    draws: dict[str, Callable[[Scene], bool]] = \
        dict.fromkeys(("delay", "loss", "pause", "clock"), lambda scene: True)
    for profile, seed, after_s in product(("storm", "brief"), range(5), (0, 9)):
        faults = faults_of_a_test(profile, seed, draws, after_s)
        long = [fault.family for fault in faults if fault.to_s - fault.from_s > 9]
        assert long == ["pause"] * bool(after_s) and faults[-1].from_s > 150, (profile, seed)


@case
def the_end_of_a_mix_does_not_shorten_a_fault_that_must_outlast_a_timeout() -> None:
    for profile, seed in product(("jepsen", "storm"), range(5)):
        faults = faults_of_a_test(profile, seed, {"away": lambda _: True, "kill": lambda _: True})
        lengths = [fault.to_s - fault.from_s for fault in faults if fault.family == "away"]
        assert len(lengths) > 1 and min(lengths) >= 20, (profile, seed, lengths)


@case
def a_family_is_drawn_again_until_it_has_struck_but_not_for_ever() -> None:
    began_s = 0.0

    def is_healthy(scene: Scene) -> bool:
        """Not before 100 s, and only 20 s after the last fault."""
        now_s = scene.history.now_s()
        return now_s > max(100, began_s + 20) and not scene.active

    def begins(scene: Scene) -> bool:
        nonlocal began_s
        began_s = scene.history.now_s()
        return True
    for profile, seed in product(("jepsen", "storm", "brief"), range(5)):
        began_s = 0.0
        faults = faults_of_a_test(profile, seed, {"a": begins, "b": begins, "c": is_healthy})
        assert {fault.family for fault in faults} == set("abc"), (profile, seed)
        faults = faults_of_a_test(profile, seed, {"a": begins, "never": lambda _: False}, 0, 400)
        assert faults[-1].from_s > 200, (profile, seed)


@case
def a_ring_and_a_bridge_cut_within_each_role() -> None:
    for draw in partition.ring, partition.bridge:
        for seed in range(50):
            value = draw(Shells().scene, Random(seed))
            assert value and {("b", "b"), ("c", "c")} <= {(a[0], b[0]) for a, b in value["pairs"]}


@case
def no_voter_loses_its_disk_while_another_is_lossy() -> None:
    """X-VOTERS-LOSSY"""
    for healthy, lossy in (False, ""), (True, "controller-2"):
        shells: Any = Shells()
        shells.quorum = lambda node: {"healthy": healthy, "voters": [1, 2, 3]}
        membership.NO_VOTERS = set(lossy.split())
        node = shells.up("controller-1")
        FAMILIES["membership"].begin(shells.scene, {"what": "empty-disk", "nodes": [node.name]})
        membership.settle()
        assert node.process and shells.scene.missed
        shells.kill(node)


@case
def a_probe_that_failed_is_invalid() -> None:
    path = os.path.join(DIR, "probes.edn")
    for kind, status, text in (("ok", judge.VALID, "passed: 1 partition"),
                               ("fail", judge.INVALID, "partition t0-1 took no write")):
        with open(path, "w", encoding="utf-8") as file:
            file.write(f'{{:index 7, :process 1, :type :{kind}, :f :probe, '
                       ':value [:partition "t0-1"], :time 5}\n')
        verdict = judge.Verdict()
        judge.check_probes(verdict, path)
        assert verdict.findings == [judge.Finding("probes", status, text)]


@case
def a_replica_that_is_on_no_disk_is_found() -> None:
    os.makedirs(os.path.join(DIR, "disk/data2/t0-0"), exist_ok=True)
    on: Any = SimpleNamespace(path=os.path.join(DIR, "disk"))
    brokers = [Node("broker-1", 1, "", on, "", dir_count=2)]
    assert replicas.absent(brokers, {"t0-0": [1], "t0-1": [1], "t1-0": [2]}) == \
        ["broker-1 has no t0-1"]


@case
def replicas_without_a_committed_record_show_nothing() -> None:
    on: Any = SimpleNamespace(path=os.path.join(DIR, "empty"))
    broker = Node("broker-1", 1, "", on, "")
    os.makedirs(os.path.join(broker.data, "t0-0"), exist_ok=True)
    for has_copies, status in (False, judge.VALID), (True, judge.UNKNOWN):
        verdict = judge.Verdict()
        replicas.check_logs(verdict, [broker], DIR, {"t0-0": [1]}, [], has_copies)
        assert verdict.status == status and "in 0 offsets" in verdict.text(), verdict.text()


def status_of_a_removal(faults: list[Fault], driver: Driver, epochs: Epochs | None = None) -> int:
    """The record is sent at 2 s, and is not in the last reads at 3 s: 14 s before its time."""
    history = os.path.join(DIR, "history.edn")
    with open(history, "w", encoding="utf-8") as file:
        for process, f, value, time_s in ((0, "send", "[[:send 0 [0 11]]]", 2),
                                          (9, "assign", "[0] :seek-to-beginning? true", 3)):
            file.writelines(f"{{:process {process} :type :{kind} :f :{f} :time {time_s}000000000 "
                            f":value {value}}}\n" for kind in ("invoke", "ok"))
    holders = {"t0-0": {1, 2}, "t0-1": {3}, "__consumer_offsets-0": {3}}
    flags = judge.clock_flags(faults, driver, holders, {"t0-0": epochs} if epochs else {})
    verdict = judge.Verdict()
    judge.check_history(verdict, WORKLOADS["retention"], history, flags)
    return verdict.status


@case
def only_the_clock_of_a_replica_excuses_a_removal() -> None:
    for family, node, to_s, status in (
            ("clock", "broker-1", 2.1, judge.VALID), ("clock", "broker-1", 1.9, judge.INVALID),
            ("clock", "broker-3", 2.1, judge.INVALID), ("kill", "broker-1", 2.1, judge.INVALID),
            ("clock", "controller-1", 2.1, judge.INVALID)):
        fault = Fault(family, "", {"nodes": [node], "offset_ms": 60000}, 1, to_s)
        assert status_of_a_removal([fault], Shells()) == status, fault


class KafkaShells(Shells):
    def is_craft(self, node: Node) -> bool:
        return False


def wrong_clock(node: str, offset_ms: int = 240000) -> Fault:
    return Fault("clock", "jump", {"nodes": [node], "offset_ms": offset_ms}, 1, 2.5)


def epochs_of(*reports: tuple[int, int, int, float]) -> Epochs:
    """Of (broker, epoch, leader, when)."""
    epochs = Epochs()
    for broker, epoch, leader, time_s in reports:
        epochs.note(broker, epoch, leader, (time_s, time_s))
    return epochs


@case
def a_fast_clock_excuses_no_more_than_the_allowed_skew() -> None:
    """G-CLOCK"""
    def status(skew_ms: int, *others: Fault, driver: Driver | None = None) -> int:
        driver = driver or Shells()
        driver.settings = {"craft.log.clock.skew.max.ms": str(skew_ms)}
        return status_of_a_removal([wrong_clock("broker-1"), *others], driver)
    assert (status(14000), status(13999)) == (judge.VALID, judge.INVALID)
    assert judge.clock_flags([wrong_clock("broker-1")], Shells(), {"t0-0": {1}}, {}) == \
        ["--clock=0,1000,2500,60000"]
    alone = Shells()
    alone.brokers[1].member = alone.brokers[2].member = False
    assert {status(-1), status(1, wrong_clock("controller-1")), status(1, driver=alone),
            status(1, driver=KafkaShells())} == {judge.VALID}  # nothing is promised


@case
def the_clock_of_a_follower_excuses_nothing() -> None:
    """G-FOLLOWER. Broker 1 has the wrong clock, from 1 s to 2.5 s."""
    follows = epochs_of((1, 0, 2, 0.5), (1, 0, 2, 2.6))
    leads_later = epochs_of((1, 0, 2, 2.6), (1, 1, 1, 4))
    for epochs, status in (
            (follows, judge.INVALID), (leads_later, judge.INVALID),
            (epochs_of((1, 0, 1, 2.6)), judge.VALID),
            (epochs_of((1, 0, 2, 2.4), (1, 1, 1, 4)), judge.VALID),  # it may have begun to lead
            (epochs_of((1, 0, 2, 0.5), (1, 2, 2, 2.6)), judge.VALID),  # in an epoch that nobody saw
            (epochs_of((1, 0, 1, 0.5), (2, 1, 2, 0.6), (1, 1, 2, 2.6)), judge.VALID),  # unaware
            (epochs_of((1, 0, 1, 0.5), (1, 1, 2, 1.9), (1, 1, 2, 2.6)), judge.INVALID)):
        assert status_of_a_removal([wrong_clock("broker-1")], Shells(), epochs) == status, \
            epochs
    assert status_of_a_removal([wrong_clock("broker-1")], KafkaShells(), follows) == judge.VALID
    assert [judge.clock_flags([wrong_clock("broker-1", -9000)], Shells(), {"t0-0": {1}},
                              {"t0-0": epochs}) for epochs in (follows, leads_later)] == \
        [[], ["--clock=0,1000,2500,-9000"]]  # its stamps count once it leads


@case
def a_leader_is_out_of_date_only_until_it_reports_a_newer_epoch() -> None:
    """X-OLD-COORDINATOR, X-STALE-METADATA. Broker 1 leads in epoch 0."""
    def periods(*reports: tuple[int, int, int | None, int]) -> list[tuple[float, float]]:
        """Each report: who, the epoch, its leader (None: the broker is down), when."""
        epochs = Epochs()
        for broker, epoch, leader, at_s in ((1, 0, 1, 9), (2, 0, 1, 10), (3, 0, 1, 5), *reports):
            if leader is None:
                epochs.note_down(broker, at_s)
            else:
                epochs.note(broker, epoch, leader, (at_s, at_s + 1))
        return epochs.with_one_leader({1, 2, 3}, {1, 2, 3})

    def all_report(epoch: int, leader: int) -> list[tuple[int, int, int, int]]:
        return [(broker, epoch, leader, 50) for broker in (1, 2, 3)]
    assert periods() == [(0, 5)]
    assert periods(*all_report(0, 1)) == periods(*all_report(1, 1)) == [(0, 50)]
    moved = (2, 1, 2, 12), (3, 1, 2, 13)
    assert periods(*moved, (1, 0, 1, 20), (1, 1, 2, 30), *all_report(1, 2)) == [(0, 10), (31, 50)]
    assert periods(*moved, (1, 0, None, 14), *all_report(1, 2)) == [(0, 10), (14, 50)]
    assert periods(*moved, (2, 1, 2, 50), (3, 1, 2, 50)) == [(0, 9)]
    # Anybody may have led in epoch 1.
    assert periods((1, 2, 1, 12), (2, 2, 1, 13), (3, 2, 1, 30), *all_report(2, 1)) == \
        [(0, 5), (31, 50)]
    # The hash codes are 99162322, -1396355227 and -2**31.
    assert [partition_of_group(name, 50) for name in ("hello", "banana", "polygenelubricants")] == \
        [f"__consumer_offsets-{number}" for number in (22, 27, 0)]


@case
def only_the_damaged_replica_may_send_a_damaged_batch() -> None:
    """X-DAMAGE. Key 3 is damaged on broker 2 from 10 s to 20 s."""
    def status(key: int, broker: int | str, since_s: int, time_s: int, log: str = "t1-1") -> int:
        history = os.path.join(DIR, "damaged.edn")
        with open(history, "w", encoding="utf-8") as file:
            file.write(f"{{:type :info, :f :poll, :damaged [{key} {broker} {since_s}000000000], "
                       f':error [:fatal ""], :time {time_s}000000000}}\n')
        verdict = judge.Verdict()
        judge.check_damage(verdict, history,
                           [Fault("rot", "", {"nodes": ["broker-2"], "log": log}, 10, 20)],
                           Shells().nodes)
        return verdict.findings[0].status
    assert status(3, 2, 1, 10) == status(3, 2, 25, 90) == status(3, "nil", 1, 10) == judge.VALID
    for outside in ((3, 1, 11, 12), (2, 2, 11, 12), (3, 2, 1, 9), (3, 2, 26, 27)):
        assert status(*outside) == judge.INVALID, outside
    assert status(2, "nil", 1, 10) == status(3, 2, 11, 12, "__cluster_metadata-0") == judge.INVALID


@case
def only_a_fault_between_clients_and_brokers_keeps_an_old_change_from_expiring() -> None:
    def cut(one: str, other: str, from_s: int) -> Fault:
        return Fault("partition", "", {"pairs": [[one, other]]}, from_s, from_s + 5)
    faults = [cut("broker-1", "controller-1", 0), cut("client-1", "broker-1", 10),
              Fault("pause", "", {"nodes": ["broker-1"]}, 20, 25),
              Fault("withhold", "", {"nodes": ["broker-1"]}, 30, 35),
              Fault("loss", "", {"nodes": ["broker-1"]}, 40, 45)]
    assert judge.client_cuts(faults, ["client-1"]) == [(10, 15), (40, 45)]


@case
def mixes_are_shared_among_the_families_and_never_quiet_twice() -> None:
    for seed in range(20):
        drawn = Drawn(PROFILES["jepsen"], list(FAMILIES.values())[:4], seed)
        sizes = []
        for _ in range(6):
            drawn.draw_mix(0)
            sizes.append(len(drawn.mix))
            counts = [drawn.mixes[family.name] for family in drawn.families]
            assert max(counts) - min(counts) <= 1, (seed, counts)
        assert all(a or b for a, b in zip(sizes, sizes[1:])), (seed, sizes)


@case
def a_quiet_time_follows_each_mix_of_a_storm() -> None:
    drawn = Drawn(PROFILES["storm"], list(FAMILIES.values())[:4], 0)
    for turn in range(10):
        drawn.draw_mix(0)
        assert bool(drawn.mix) == (turn % 2 == 0)


@case
def the_floor_of_leader_changes_follows_the_faults_that_move_leaders() -> None:
    def wanted(*families: str) -> int:
        struck = [Fault(family, "", {}, 0, 1) for family in families]
        return judge.Floors(0, 0, 0, 2).given(struck).leader_changes
    assert wanted("kill", "clock", "clock", "clock") == 1
    assert wanted(*["kill"] * 9) == 2


@case
def seeds_draw_every_feature_and_none_that_conflict() -> None:
    drawn: dict[bool, set[str]] = {False: set(), True: set()}
    for seed, java, workload in product(range(50), (False, True), ("txn", "retention")):
        def fits(names: list[str]) -> bool:
            return features.conflict(names, workload, features.Control.MACHINES, "craft") is None
        names = features.draw([], seed, java, fits)
        assert fits(names) and names == features.draw([], seed, java, fits)
        drawn[java].update(names)
    assert drawn[True] == set(features.FEATURES) - {"cloud-disks", "steady"}
    assert drawn[True] - drawn[False] == {"java", "kip-848", "mixed"}


@case
def a_soak_says_what_its_valid_tests_since_the_last_anomaly_have_shown() -> None:
    def entry(verdict: str, test: str, **struck: int) -> account.Entry:
        return account.Entry(0, 3, "", verdict, test, [], struck)
    lines = account.summary([entry("valid", "--workload txn", power=1),
                             entry("INVALID", "--workload txn", power=1),
                             entry("unknown", "--workload txn", power=1),
                             entry("valid", "--workload queue --with large,tiered", store=2),
                             entry("valid", "--workload queue", store=1, kill=4)]).splitlines()
    assert "6 minutes" in lines[0] and "workload: 2 queue; NEVER: append, txn," in lines[1]
    assert "feature: 1 large, 1 tiered; NEVER: batches," in lines[2] and "java" not in lines[2]
    assert "struck: 4 kill, 3 store; NEVER: partition," in lines[3] and "power" in lines[3]


def planned(*words: str) -> dict[str, Any]:
    """The test that jepsen/run would start in namespaces."""
    with patch.object(sys, "argv", ["run", *words]), patch("isolate.why_not", lambda: None):
        arguments, site = command_line.parse()
    return command_line.test_of(arguments, site, arguments.workload[0], arguments.seed)


@case
def two_hours_of_a_soak_have_every_workload_and_family() -> None:
    tests = [planned(*soak.draw(seed)) for seed in range(40)]
    assert {one["workload"][0] for one in tests} == set(WORKLOADS)
    assert {one["workload"][0] for one in tests if "tiered" in one["features"]} == features.RECORDS
    assert sorted(name for one in tests[:35] for name in one["nemesis"]) == sorted([*FAMILIES] * 5)


@case
def a_named_family_is_never_dropped_in_silence() -> None:
    for words in ("--nemesis store --workload offsets", "--nemesis unclean --with combined"):
        assert planned(*words.split(), "--if-possible")["nemesis"] == []
        try:
            planned(*words.split())
            raise AssertionError(f"{words} was not refused")
        except SystemExit as refusal:
            assert refusal.code == judge.UNKNOWN
    assert planned("--profile", "swizzle")["nemesis"] == ["partition"]
    assert planned("--profile", "swizzle", "--nemesis", "kill")["nemesis"] == ["kill"]


@case
def a_bucket_has_exactly_what_its_manifests_list() -> None:
    partition = os.path.join(DIR, "partition")
    os.makedirs(partition)

    def put(number: int, suffix: str, pages: tuple[int, ...] = (), *segments: int) -> str:
        path = f"{partition}/1-0-{number:016x}{suffix}"
        with open(path, "wb") as file:
            file.write(bytes(object_store.HEAD_BYTES))
            for numbers, entry in zip((pages, segments), object_store.ENTRIES):
                file.write(struct.pack(">I", len(numbers)))
                file.writelines(entry.pack(1, 0, one) for one in numbers)
        return path

    def flaw() -> str:
        found = object_store.flaw_of(partition, 0)
        assert isinstance(found, str) == ("lacks" in str(found)), "only that is no missed deadline"
        return str(found or "")
    put(1, ".manifest", (2,), 4)
    put(2, ".page", (), 3)
    put(4, ".segment")
    assert "lacks the object (1, 0, 3)" in flaw()
    put(3, ".segment")
    assert not flaw()
    orphan = put(5, ".segment")
    assert flaw() == f"nothing refers to {orphan}"
    put(6, ".manifest", (2,), 4, 5)
    assert "2 manifests" in flaw()


@case
def a_partition_that_retention_has_emptied_has_nothing_to_copy() -> None:
    known = {"latest": {"t0:0": 9, "t0:1": 9, "t0:2": 9}, "latest-tiered": {"t0:0": 8},
             "earliest": {"t0:0": 0, "t0:1": 9, "t0:2": 8}}
    with patch.object(store, "partitions", lambda *_: ["t0:0", "t0:1", "t0:2", "t0:3"]), \
            patch.object(store, "offsets", lambda _, name: known[name]):
        assert store.uncopied(cast(Driver, None), cast(Node, None)) == ["t0:2", "t0:3"]


if __name__ == "__main__":
    main(own_clusters=True)
