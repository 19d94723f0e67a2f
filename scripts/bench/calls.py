"""Counts the system calls and wake-ups of processes.

The calls need `perf` and the right to use tracepoints; without them only wake-ups are counted.
"""
import contextlib
import re
import shutil
import subprocess
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

KINDS = ("pwritev", "preadv2", "sendmsg", "readv", "epoll_wait", "epoll_ctl", "write", "futex",
         "timerfd_settime", "openat")
EVENTS = {"raw_syscalls:sys_enter": "calls", **{f"syscalls:sys_enter_{k}": k for k in KINDS}}


def wake_ups(pids: list[int]) -> Counter[str]:
    """How often each thread has slept."""
    slept: Counter[str] = Counter()
    for pid in pids:
        for task in Path(f"/proc/{pid}/task").iterdir():
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                status = (task / "status").read_text()
                slept[task.name] = int(re.findall(r"\nvoluntary_ctxt_switches:\s+(\d+)", status)[0])
    return slept


@contextlib.contextmanager
def system_calls(pids: list[int], counts: dict[str, int]) -> Iterator[None]:
    """perf counts for as long as its command runs, and that ends with its input."""
    command = ["perf", "stat", "-x", ";", "-e", ",".join(EVENTS), "-p", ",".join(map(str, pids)),
               "--", "sh", "-c", "echo counting; cat"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          stderr=subprocess.PIPE, text=True) as perf:
        assert perf.stdout is not None
        perf.stdout.readline()
        yield
        report = perf.communicate()[1]
    for count, event in re.findall(r"^(\d+);;(\w+:\w+)", report, re.M):
        counts[EVENTS[event]] = int(count)


@contextlib.contextmanager
def counting(pids: list[int]) -> Iterator[dict[str, int]]:
    """When the block has ended, the result has `wake-ups`, `calls`, and the calls of each kind."""
    counts: dict[str, int] = {}
    with system_calls(pids, counts) if shutil.which("perf") else contextlib.nullcontext():
        before = wake_ups(pids)
        yield counts
        counts["wake-ups"] = (wake_ups(pids) - before).total()
