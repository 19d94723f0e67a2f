"""The clients of a test: programs on machines of their own, each with a history of its own."""
import os
import subprocess
from dataclasses import dataclass

from network import Network
from paths import PROGRAMS

CLIENT = os.path.join(PROGRAMS, "jepsen-client")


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


class Clients:
    def __init__(self, load: Load, network: Network, directory: str) -> None:
        self.load = load
        self.network = network
        self.names = [f"client-{i + 1}" for i in range(load.machines)]
        self.histories = [os.path.join(directory, f"{name}.edn") for name in self.names]
        self.logs = [os.path.join(directory, f"{name}.log") for name in self.names]
        self.programs: list[subprocess.Popen[bytes]] = []
        for name in self.names:
            network.add(name)

    def start(self, bootstrap: str, start_ns: int) -> None:
        load = self.load
        for i, name in enumerate(self.names):
            command = [CLIENT, "--bootstrap", bootstrap, "--workload", load.workload,
                       "--concurrency", load.concurrency, "--first-process", i * load.concurrency,
                       "--process-step", load.machines * load.concurrency,
                       "--rate", -(-load.rate // load.machines), "--seed", load.seed + i,
                       "--time-limit", load.time_limit_s,
                       "--final-time-limit", load.final_time_limit_s,
                       "--start-ns", start_ns, "--history", self.histories[i], *load.flags]
            with open(self.logs[i], "wb") as log:
                self.programs.append(subprocess.Popen(
                    [*self.network.inside(name), *map(str, command)], stdin=subprocess.PIPE,
                    stdout=log, stderr=log))

    def finish(self) -> list[str]:
        """The cluster is whole again: they read what is there. Returns what went wrong."""
        for program in self.programs:
            assert program.stdin
            try:
                program.stdin.write(b"final\n")
                program.stdin.close()
            except BrokenPipeError:
                pass  # it has ended; its status says why
        wrong = []
        for name, program in zip(self.names, self.programs):
            try:
                status = program.wait(self.load.final_time_limit_s + 30)
            except subprocess.TimeoutExpired:
                program.kill()
                status = program.wait()
            if status == 2:
                wrong.append(f"{name} has not read to the last offset that was seen")
            elif status != 0:
                wrong.append(f"{name} ended with status {status}; see its log")
        return wrong
