"""Runs the cases of a test file."""
import fcntl
import os
import shutil
import signal
import subprocess
import sys
import time
import traceback
from collections.abc import Callable
from typing import Any, NoReturn

from harness import unread
from harness.base import BIN, DIR, EXTERNAL, SCRIPT, SKIPPED
from harness.cluster import Cluster, External
from harness.node import scope

Case = Callable[..., None]
CASES: list[Case] = []


class Skip(Exception):
    """This case cannot run here; the text says why."""


def case(function: Case) -> Case:
    """Marks a function as a test; it gets the cluster, if the file has one."""
    CASES.append(function)
    return function


def run_case(function: Case, cluster: Cluster | None, heal: bool = False) -> str:
    """"ok", "FAIL" or "skip", printed with its time. heal: first brings up what is down."""
    start = time.monotonic()
    word, note = "ok", ""
    try:
        if cluster and heal:
            if cluster.up != set(cluster.nodes) or not all(map(cluster.runs, cluster.nodes)):
                cluster.start()
            cluster.wait_until_whole()
        with scope():
            if cluster is None:
                function()
            else:
                function(cluster)
                cluster.check()
    except Skip as reason:
        word, note = "skip", f": {reason}"
    except Exception:
        word, note = "FAIL", "\n" + traceback.format_exc()
    print(f"{word:4} {time.monotonic() - start:6.1f}s  {function.__name__}{note}", flush=True)
    return word


def require_free_space() -> None:
    """For tests that expect no health finding. A nearly full disk is one, so there the program
    runs again with a tmpfs on its directory, behind an overlay because a tmpfs is one too. The
    nodes' logs then end with the test."""
    os.makedirs(DIR, exist_ok=True)
    disk = shutil.disk_usage(DIR)
    if EXTERNAL or disk.free > disk.total // 4:
        return
    on_tmpfs = ["unshare", "--map-root-user", "--mount",
                "sh", "-c", """mount -t tmpfs none "$0" && (cd "$0" && mkdir low up work &&
                    mount -t overlay -o lowerdir=low,upperdir=up,workdir=work none "$0") &&
                    exec "$@" """, DIR]
    if subprocess.run([*on_tmpfs, "true"], capture_output=True).returncode == 0:
        os.execvp(on_tmpfs[0], [*on_tmpfs, sys.executable, *sys.argv])


def main(needs_nodes: bool = False, own_clusters: bool = False, cluster_wide: str = "",
         **options: Any) -> NoReturn:
    """Runs the cases; words on the command line choose those whose names hold one of them.
    needs_nodes: they take nodes down. own_clusters: they bring up theirs. options go to Cluster().
    cluster_wide: a dynamic setting, as NAME=VALUE, that is set before the first case.
    Never returns."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # so that clusters are stopped
    if not EXTERNAL and not os.access(BIN + "/craft-broker", os.X_OK):
        sys.exit(f"no programs in {BIN}: run make, or set CRAFT_BIN")
    if EXTERNAL and (needs_nodes or own_clusters):
        print(f"CRAFT_BOOTSTRAP is set, and {SCRIPT} needs nodes of its own")
        sys.exit(SKIPPED)
    chosen = [c for c in CASES
              if len(sys.argv) < 2 or any(word in c.__name__ for word in sys.argv[1:])]
    os.makedirs(DIR, exist_ok=True)
    lock = open(os.path.join(DIR, "lock"), "w")  # held until the process ends
    try:
        fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except OSError:
        sys.exit(f"another run of this test uses {DIR}: wait for it, or set CRAFT_TEST_DIR")
    unread.begin()
    cluster = None
    if not own_clusters:
        cluster = External() if EXTERNAL else Cluster(**options)
        start = time.monotonic()
        cluster.start()
        print(f"cluster up after {time.monotonic() - start:.1f} s", flush=True)
        if cluster_wide:
            status, _, said = cluster.craft("config", "set", "defaults", cluster_wide,
                                            "-b", cluster.bootstrap, timeout=60)
            assert status == 0, said
    words = [run_case(function, cluster, needs_nodes) for function in chosen]
    if cluster:
        try:
            cluster.end()
        except AssertionError as error:
            print(f"FAIL after the stop: {error}")
            words.append("FAIL")
    if not unread.check():
        words.append("FAIL")
    print(f"{words.count('ok')} passed, {words.count('FAIL')} failed, "
          f"{words.count('skip')} skipped")
    sys.exit(1 if "FAIL" in words or "ok" not in words else 0)
