#!/usr/bin/python3
"""craft migrate copy, finalize and rollback are killed in front of each change that they make, to a
file or to a real ZooKeeper, and run again: the end is that of a command that nobody killed."""
from __future__ import annotations

import os
import shutil
import signal
import subprocess
from collections.abc import Callable
from typing import Any

from lib import BIN, DIR, case, enter_own_network, main
from migration import Moved, in_state, znodes
from zookeeper import ZooKeeper

KILLER = os.path.join(os.path.dirname(BIN), "tests/e2e/killer.so")
STEPS_MAX = 500
# With sanitizers: the killer stands in front of them, and leaks are looked for elsewhere.
os.environ["ASAN_OPTIONS"] = "verify_asan_link_order=0:detect_leaks=0"
Tree = dict[str, Any]


def killed(moved: Moved, step: int, words: list[str]) -> bool:
    """False: the command came to its end before that step."""
    run = subprocess.run(
        [f"{BIN}/craft", "migrate", *words, "--state", f"{moved.dir}/craft-migration"],
        capture_output=True, text=True, timeout=60,
        env={**os.environ, "LD_PRELOAD": KILLER, "KILL_AT": str(step)})
    assert run.returncode in (0, -signal.SIGKILL), f"step {step}: {run.stdout}{run.stderr}"
    return run.returncode != 0


def at_every_step(moved: Moved, words: list[str], begin: Callable[[], None],
                  check: Callable[[], None], stride: int = 1) -> int:
    """Returns how many steps there were, more or less. With a stride, only each so many-th: most of
    a rollback is one partition after the other."""
    for step in range(1, STEPS_MAX, stride):
        begin()
        if not killed(moved, step, words):
            return step - 1
        in_state(moved, *words)
        check()
    raise AssertionError(f"more than {STEPS_MAX} steps")


def put_back(server: ZooKeeper, now: Tree, tree: Tree) -> None:
    """The znodes have the data of `tree` again, and no others are there."""
    with server.client() as client:
        for path in sorted(set(now) - set(tree), reverse=True):
            client.delete(path)
        for path in sorted(tree):
            if path not in now:
                client.create(path, tree[path][0])
            elif now[path][0] != tree[path][0]:
                client.set(path, tree[path][0])


def data_of(tree: Tree) -> dict[str, bytes]:
    return {path: data for path, (data, _) in tree.items()}


class Saved:
    """Directories as they are, to begin with again and again."""

    def __init__(self, moved: Moved, *names: str, under: str = "saved") -> None:
        self.places = {os.path.join(moved.dir, name): os.path.join(moved.dir, under, name)
                       for name in names}
        shutil.rmtree(os.path.join(moved.dir, under), ignore_errors=True)
        for place, copy in self.places.items():
            shutil.copytree(place, copy)

    def put_back(self) -> None:
        for place, copy in self.places.items():
            shutil.rmtree(place, ignore_errors=True)
            shutil.copytree(copy, place)


def kill_copy(moved: Moved, server: ZooKeeper, words: list[str]) -> None:
    before = znodes(server)

    def begin() -> None:
        for name in ("craft-migration", "controller-1"):
            shutil.rmtree(f"{moved.dir}/{name}", ignore_errors=True)
        with server.client() as client:
            if client.exists("/controller"):
                client.delete("/controller")
    steps = at_every_step(moved, words, begin, lambda: None)
    assert steps > 10, steps
    after = znodes(server)
    assert b"craftMigration" in after.pop("/controller")[0]
    assert data_of(after) == data_of(before), "more than the guard was changed"
    in_state(moved, "verify")


def change(moved: Moved) -> None:
    """What a rollback has to write."""
    for words in (("topic", "create", "made-by-craft", "--partitions", "2"),
                  ("topic", "delete", "customers"),
                  ("config", "set", "topic", "orders", "retention.ms=1234567890123"),
                  ("quota", "set", "user", "bob", "producer_byte_rate=77")):
        code, out, err = moved.cluster.craft(*words, "--bootstrap-server", moved.cluster.bootstrap,
                                             timeout=30)
        assert code == 0, f"{words}: {out}{err}"


def kill_finalize(moved: Moved, server: ZooKeeper) -> None:
    saved = Saved(moved, "craft-migration")
    with server.client() as client:
        guard = client.get("/controller")[0]

        def begin() -> None:
            saved.put_back()
            client.set("/controller", guard)

        def check() -> None:
            assert b'"finalized"' in client.get("/controller")[0]
        steps = at_every_step(moved, ["finalize"], begin, check)
        assert steps > 1, steps
        assert "finalized" in in_state(moved, "status")
        begin()


def kill_rollback(moved: Moved, server: ZooKeeper) -> None:
    log = "broker-1/__cluster_metadata-0"
    saved, before = Saved(moved, "craft-migration", "controller-1", log), znodes(server)
    words = ["rollback", "--brokers-are-stopped"]
    in_state(moved, *words)
    now = znodes(server)
    wanted = data_of(now)
    assert "/brokers/topics/made-by-craft" in wanted and "/controller" not in wanted

    def begin() -> None:
        saved.put_back()
        put_back(server, now, before)

    def check() -> None:
        nonlocal now
        now = znodes(server)
        differing = data_of(now).items() ^ wanted.items()
        assert not differing, sorted(differing)
        assert not os.path.exists(f"{moved.dir}/{log}")
    steps = at_every_step(moved, words, begin, check, stride=13)
    assert steps > 10, steps


@case
def a_kill_at_every_step() -> None:
    moved = Moved("killed")
    with ZooKeeper(os.path.join(DIR, "server")) as server:
        with open(moved.brokers[1], "a", encoding="utf-8") as file:
            file.write(f"zookeeper.connect={server.address}\n")
        kill_copy(moved, server, ["copy", "--standalone", "--controller", moved.controller,
                                  *moved.brokers[:2]])  # one machine's: fewer steps
        moved.cluster.start()
        moved.cluster.wait_until_whole()
        change(moved)
        moved.cluster.stop()
        unraised = Saved(moved, *moved.cluster.nodes, under="unraised")
        # finalize copies the metadata log, so each record of an idle quorum would be another step.
        moved.cluster.options += ["--override", "metadata.max.idle.interval.ms=0"]
        moved.cluster.start()
        kill_finalize(moved, server)
        moved.cluster.stop()
        unraised.put_back()
        kill_rollback(moved, server)


enter_own_network()
main(own_clusters=True)
