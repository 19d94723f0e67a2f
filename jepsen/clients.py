"""The clients of a test: programs on machines of their own, each with a history of its own."""
import os
import subprocess
import time
from dataclasses import dataclass
from pathlib import Path

import java_client
from isolate import scratch
from network import Network
from paths import PROGRAMS
from workloads import WORKLOADS

CLIENT = os.path.join(PROGRAMS, "jepsen-client")
EXIT_UNREAD = 2
INVOKED = b":type :invoke"
WARM_UP_PREFIX, WARM_UP_WRITES, WARM_UP_DEADLINE_S = "warm-up-", 1000, 60
LAST_REQUEST_S = 60  # clients start late, and may be in a request when their time is up


@dataclass
class Load:
    """What the clients do, in the words of jepsen-client."""

    workload: str
    machines: int
    concurrency: int  # of each machine
    rate: int  # operations a second, of all
    time_limit_s: int
    final_time_limit_s: int
    seed: int
    flags: list[str]  # --subscribe, --crash-clients, …
    java: bool = False  # the Java client in place of jepsen-client


class Clients:
    def __init__(self, load: Load, network: Network, directory: str) -> None:
        self.load = load
        self.network = network
        self.names = [f"client-{i + 1}" for i in range(load.machines)]
        self.histories = [os.path.join(directory, f"{name}.edn") for name in self.names]
        self.logs = [os.path.join(directory, f"{name}.log") for name in self.names]
        self.programs: list[subprocess.Popen[bytes]] = []
        self.environments: dict[str, dict[str, str]] = {}  # by name: more variables
        for name in self.names:
            network.add(name)

    def start(self, bootstrap: str, start_ns: int, access: tuple[str, ...] = ()) -> None:
        load = self.load
        workload = WORKLOADS[load.workload]
        program = java_client.command() if load.java else [CLIENT]
        for i, name in enumerate(self.names):
            command = [*program, "--bootstrap", bootstrap, "--workload", workload.client,
                       "--concurrency", load.concurrency, "--first-process", i * load.concurrency,
                       "--process-step", load.machines * load.concurrency,
                       "--rate", -(-load.rate // load.machines), "--seed", load.seed + i,
                       "--time-limit", load.time_limit_s,
                       "--final-time-limit", load.final_time_limit_s,
                       "--start-ns", start_ns, "--history", self.histories[i],
                       *workload.flags.split(), *load.flags, *access]
            with open(self.logs[i], "wb") as log:
                self.programs.append(subprocess.Popen(
                    [*self.network.inside(name), *map(str, command)], stdin=subprocess.PIPE,
                    stdout=log, stderr=log, env=os.environ | self.environments.get(name, {})))

    def warm_up(self, bootstrap: str, access: tuple[str, ...]) -> None:
        """Writes and reads other topics, until a JVM has loaded and compiled what that takes."""
        history, limit_s = Path(scratch("warm-up.edn")), WARM_UP_DEADLINE_S
        history.touch()
        command = [CLIENT, "--bootstrap", bootstrap, "--workload", "append", "--subscribe",
                   "--prefix", WARM_UP_PREFIX, "--rate", "200", "--time-limit", str(limit_s),
                   "--history", str(history), *access]
        deadline = time.monotonic() + limit_s
        with subprocess.Popen([*self.network.inside(self.names[0]), *command],
                              stdin=subprocess.PIPE, stderr=subprocess.DEVNULL) as program:
            while program.poll() is None and time.monotonic() < deadline and \
                    history.read_bytes().count(b":ok :f :send") < WARM_UP_WRITES:
                time.sleep(0.5)

    def have_begun(self) -> bool:
        """Has one of them made its topics, and invoked an operation?"""
        return any(INVOKED in Path(path).read_bytes()
                   for path in self.histories if os.path.exists(path))

    def finish(self) -> tuple[list[str], list[str]]:
        """The cluster is whole again: they write and read for the last time. Returns those that
        did not get through in time, and what else went wrong."""
        for program in self.programs:
            assert program.stdin
            try:
                program.stdin.write(b"final\n")
                program.stdin.close()
            except BrokenPipeError:
                pass  # it has ended; its status says why
        late, broken = [], []
        deadline = time.monotonic() + self.load.final_time_limit_s + LAST_REQUEST_S
        for name, program in zip(self.names, self.programs):
            try:
                status = program.wait(max(0, deadline - time.monotonic()))
            except subprocess.TimeoutExpired:
                program.kill()
                program.wait()
                status = EXIT_UNREAD
            if status == EXIT_UNREAD:
                late.append(name)
            elif status != 0:
                broken.append(f"{name} ended with status {status}; see its log")
        return late, broken
