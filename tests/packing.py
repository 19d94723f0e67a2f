"""Runs supervised programs side by side, for run.py and night.py."""
import json
import os
import subprocess
import time
from collections.abc import Callable, Generator
from concurrent.futures import FIRST_COMPLETED, Future, ThreadPoolExecutor, wait
from typing import NamedTuple, TypeVar

from programs import ROOT

Job = TypeVar("Job")
Result = TypeVar("Result")

SUPERVISORS: set["subprocess.Popen[bytes]"] = set()  # those that run


class Ran(NamedTuple):
    status: int | None  # None: it was out of time
    output: str
    seconds: float = 0
    cpu_s: float = 0


def supervised(command: list[str], timeout_s: float, env: dict[str, str], log: str,
               own_network: bool = False, yield_s: float = 0, computes: bool = False) -> Ran:
    """Runs a program, with its output in `log`. No process of it is left."""
    report = log + ".json"
    start = time.monotonic()
    with open(log, "wb") as output:
        supervisor = subprocess.Popen(
            ["/usr/bin/python3", "-S", "tests/supervise.py", *["--own-network"] * own_network,
             *["--computes"] * computes, "--yield", str(yield_s), str(timeout_s), report, *command],
            cwd=ROOT, env=env, stdin=subprocess.DEVNULL, stdout=output, stderr=subprocess.STDOUT)
    SUPERVISORS.add(supervisor)
    try:
        supervisor.wait()
    finally:  # after Ctrl-C; subprocess.run() would kill it before it has ended the program
        supervisor.terminate()
        supervisor.wait()
        SUPERVISORS.remove(supervisor)
    with open(log, errors="replace", encoding="utf-8") as file:
        text = file.read()
    if supervisor.returncode != 0:
        return Ran(127, text)
    with open(report, encoding="utf-8") as file:
        found = json.load(file)
    os.remove(report)
    return Ran(found["status"], text, time.monotonic() - start, found["cpu_s"])


def side_by_side(take: Callable[[list[Job]], Job | None], execute: Callable[[Job], Result],
                 most: int) -> Generator[tuple[Job, Result], None, None]:
    """Executes jobs on up to `most` threads, and yields each when it ends. `take` gets the running
    jobs and returns the next one, or None if none can start now. After an interruption the running
    jobs are stopped, and not yielded."""
    running: dict[Future[Result], Job] = {}
    with ThreadPoolExecutor(max(most, 1)) as pool:
        try:
            while True:
                while (job := take([*running.values()])) is not None:
                    running[pool.submit(execute, job)] = job
                if not running:
                    return
                ended = wait(running, return_when=FIRST_COMPLETED).done.pop()
                yield running.pop(ended), ended.result()
        finally:
            while wait(running, 0.1).not_done:
                for supervisor in [*SUPERVISORS]:
                    supervisor.terminate()
