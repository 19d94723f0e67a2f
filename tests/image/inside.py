"""What the tests inside the machine of guest.py share. They cannot be run elsewhere."""
import contextlib
import re
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

if "craft.guest" not in Path("/proc/cmdline").read_text().split():
    raise SystemExit("this test changes the machine that it runs on: run it with guest.py")

DEADLINE_S = 600


def say(text: str) -> None:
    print(f"{time.monotonic():6.0f}s  {text}", flush=True)


def shell(script: str) -> str:
    say("    " + script.splitlines()[0][:100])
    run = subprocess.run(["bash", "-eo", "pipefail", "-c", script], input="", text=True,
                         capture_output=True, timeout=DEADLINE_S)
    assert run.returncode == 0, f"{script}\n{run.stdout}{run.stderr}"
    return run.stdout


def start(*command: str) -> None:
    with open(f"/var/log/{command[0]}.log", "w", encoding="utf-8") as log:
        subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)


def block_with(page: str, text: str) -> str:
    [block] = [each for each in re.findall(r"(?s)```sh.*?\n(.*?)```", Path(page).read_text())
               if text in each]
    return str(block)


class Numbers:
    """A topic that kcat fills with consecutive numbers, from outside the containers."""

    def __init__(self, servers: str) -> None:
        self.kcat = f"kcat -b {servers} -t numbers -E"
        self.written = 0

    @contextlib.contextmanager
    def load(self) -> Iterator[None]:
        """Writes meanwhile. Every record must be acknowledged."""
        done = threading.Event()
        producer = subprocess.Popen(
            f"exec {self.kcat} -P -K : -X enable.idempotence=true 2>> /var/log/kcat.log",
            shell=True, stdin=subprocess.PIPE, text=True)

        def feed() -> None:
            assert producer.stdin is not None
            with producer.stdin as sink:
                while True:
                    sink.writelines(f"{n}:{n}\n" for n in range(self.written, self.written + 100))
                    sink.flush()
                    self.written += 100
                    if done.wait(0.5):
                        return
        threading.Thread(target=feed, daemon=True).start()
        try:
            yield
        finally:
            done.set()
        assert producer.wait(DEADLINE_S) == 0, "see kcat.log"
        self.check()

    def write(self) -> None:
        with self.load():
            pass

    def check(self) -> None:
        """All so far are there once, and in order within their partitions."""
        last: dict[int, int] = {}
        read = []
        for line in shell(rf"{self.kcat} -C -eq -f '%p %s\n'").splitlines():
            partition, number = map(int, line.split())
            assert number > last.get(partition, -1), (line, last)
            last[partition] = number
            read.append(number)
        assert sorted(read) == list(range(self.written)), (len(read), self.written)
        say(f"    {self.written} records, once and in order")


def run_cases(cases: list[Callable[..., None]], *arguments: Any) -> None:
    """The first failure ends the test, because the cases share the engine."""
    chosen = [case for case in cases if any(word in case.__name__ for word in sys.argv[1:] or [""])]
    assert chosen, "no case has such a name"
    for case in chosen:
        case(*arguments)
        say(f"ok  {case.__name__}")
