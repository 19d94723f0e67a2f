"""What isolate.py does, without namespaces: a test's processes and files end with the test.

The test runs in a process group of its own. A janitor outside of that group waits until a pipe from
this process closes, which also happens after kill -9. Then it kills the group and removes the
scratch directory.
"""
import contextlib
import ctypes
import os
import signal
import subprocess
import sys
import tempfile
from collections.abc import Callable
from types import FrameType
from typing import NoReturn

import isolate
from failure import status_of

JANITOR = 'read -r _; kill -s KILL -- "-$1" 2> /dev/null; rm -rf -- "$2"'


def stop(number: int, frame: FrameType | None) -> NoReturn:
    raise SystemExit(128 + number)


def child(body: Callable[[], int], cleanup: contextlib.ExitStack) -> int:
    os.setpgid(0, 0)
    os.dup2(os.open(os.devnull, os.O_RDONLY), 0)  # a background group must not read a terminal
    for number in signal.SIGINT, signal.SIGTERM:
        signal.signal(number, stop)
    with cleanup:
        status = body()
    return status


def run(body: Callable[[], int], cleanup: contextlib.ExitStack) -> int:
    """The exit status of body. What it adds to `cleanup` runs after it, also after Ctrl-C."""
    sys.stdout.flush()
    isolate.scratch_root = tempfile.mkdtemp(prefix="craft-jepsen-")
    pid = isolate.fork_that_dies_with_us(ctypes.CDLL(None))
    if pid == 0:
        os._exit(status_of(lambda: child(body, cleanup)))
    before = {number: signal.signal(number, lambda sent, _: os.kill(pid, sent))
              for number in (signal.SIGINT, signal.SIGTERM)}
    with subprocess.Popen(["sh", "-c", JANITOR, "janitor", str(pid), isolate.scratch()],
                          stdin=subprocess.PIPE, start_new_session=True):
        os.waitid(os.P_PID, pid, os.WEXITED | os.WNOWAIT)  # the zombie reserves the group's id
    for number, handler in before.items():
        signal.signal(number, handler)
    status = os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])
    return status if status >= 0 else 128 - status
