"""Machines for a test: each has a network namespace on a common bridge, and its own /etc, /var/lib
and /var/tmp, which no other machine can see. `systemctl` works on them for the units that the test
defines, and restarts a unit that fails.

    enter_world()                the first thing in a program
    machine = Machine(directory, 1)
    machine.units["kafka"] = Unit(machine, "kafka", [...])
    machine.shell("systemctl start kafka")
"""
from __future__ import annotations

import contextlib
import os
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from harness.base import BIN, SKIPPED, wait_for
from harness.node import JVM_TERMINATED, KILLED, REFUSALS, Node
from harness.systemctl import Systemctl

NETWORK = "10.26.0"
RESTART_S = 1
STOP_S = 900  # Apache Kafka does not stop while it is cut off
KILL_AFTER_S = 90  # systemd's default for TimeoutStopSec
CONFIG_ERROR = 2  # as RestartPreventExitStatus in craft's units
FURNISH = """
    ip link set lo up
    cp /etc/passwd /etc/group /etc/hosts "$1/etc"  # only root could write to the originals
    own="craft kafka zookeeper"  # the host may have these too
    for name in $own; do mkdir "$1/etc/$name" "$1/etc-$name"; done
    mount -t overlay -o "lowerdir=/etc,upperdir=$1/etc,workdir=$1/work" none /etc
    for name in $own; do mount --bind "$1/etc-$name" "/etc/$name"; done
    mount --bind "$2" "$1/lib/programs"
    mount --rbind "$1/lib" /var/lib
    mount --bind "$1/tmp" /var/tmp
    mount -t tmpfs none "$1/.."
    echo ready
    exec sleep infinity
"""
CUT = """table ip cut {{
    chain sent {{ type filter hook output priority 0; tcp dport {port} drop; }}
    chain received {{ type filter hook input priority 0; tcp sport {port} drop; }}
}}"""


def enter_world() -> None:
    """Runs the program again as the first process of new namespaces, so that no process, mount or
    network device outlives it. The program is skipped where that is not allowed."""
    if os.getpid() == 1 and "CRAFT_OWN_WORLD" in os.environ:
        ip("link set lo up", "link add name switch type bridge",
           f"address add {NETWORK}.254/24 dev switch", "link set switch up")
        return
    unshare = ["unshare", *(["--user", "--map-root-user"] if os.geteuid() else []), "--mount",
               "--net", "--pid", "--fork", "--kill-child", "--mount-proc"]
    if subprocess.run([*unshare, "true"], capture_output=True).returncode != 0:
        print("this machine does not allow namespaces")
        sys.exit(SKIPPED)
    os.environ["CRAFT_OWN_WORLD"] = str(os.geteuid())
    os.execvp(unshare[0], [*unshare, sys.executable, *sys.argv])


def ip(*commands: str, prefix: tuple[str, ...] = ()) -> None:
    subprocess.run([*prefix, "ip", "-batch", "-"], input="\n".join(commands), text=True, check=True)


class Unit(Node):
    """It has a `process`, running or not, as long as it is meant to run."""

    def __init__(self, machine: Machine, name: str, command: list[str], user: int = 0,
                 may_restart: Callable[[], bool] = lambda: True) -> None:
        if user != 0:
            command = ["setpriv", f"--reuid={user}", f"--regid={user}", "--clear-groups", *command]
        super().__init__(f"{machine.dir}.{name}", command=[*machine.enter, *command],
                         env=machine.environment, start_new_session=True)
        self.machine = machine
        self.name = name
        self.may_restart = may_restart
        self.lock = threading.RLock()

    def __str__(self) -> str:
        return f"{self.name} on {self.machine}"

    def tolerated(self) -> Sequence[int]:
        """Units are killed, stopped while they start, and give up when they are cut off."""
        return (0, *REFUSALS, KILLED, -signal.SIGTERM, JVM_TERMINATED)

    @property
    def is_enabled(self) -> bool:
        return self.name in self.machine.manager.enabled

    def is_started(self) -> bool:
        with self.lock:
            return self.process is not None

    def start(self) -> None:
        with self.lock:
            if not self.runs():
                self.launch()

    def stop(self) -> None:
        with self.lock:
            self.terminate()
            wait_for(lambda: not self.runs(), STOP_S, f"the exit of {self}")
            self.reap()

    def kill(self) -> None:
        """It is restarted, unless it is being stopped."""
        process = self.process
        if isinstance(process, subprocess.Popen):
            process.kill()
            process.wait()

    def switch_off(self) -> None:
        """It is killed, and not restarted."""
        with self.lock:
            self.kill()
            self.reap()

    def maybe_restart(self) -> None:
        if self.lock.acquire(blocking=False):
            try:
                status = None if self.process is None else self.process.poll()
                if status not in (None, 0, CONFIG_ERROR) and self.may_restart():
                    self.start()
            finally:
                self.lock.release()


class KafkaUnit(Unit):
    """Apache Kafka can hang in its shutdown after it was cut off from ZooKeeper, and systemd then
    kills it. Any other unit that does not stop fails the test."""

    def stop(self) -> None:
        with self.lock:
            self.terminate()
            with contextlib.suppress(AssertionError):
                wait_for(lambda: not self.runs(), KILL_AFTER_S, f"the exit of {self}")
            self.switch_off()


def kill(*units: Unit) -> None:
    """The service manager restarts them."""
    processes = [unit.process for unit in units]
    for unit in units:
        unit.kill()
    wait_for(lambda: all(unit.process not in processes and unit.runs() for unit in units), 120,
             "the restart")


class Machine:
    def __init__(self, directory: str, number: int, name: str = "") -> None:
        self.number = number
        self.name = name or f"kafka-{number}"
        self.address = f"{NETWORK}.{number}"
        self.dir = f"{directory}/{self.name}"
        self.units: dict[str, Unit] = {}
        self.environment = {**os.environ, "TMPDIR": "/var/tmp",
                            "PATH": f"/var/lib/bin:/var/lib/programs:{os.environ['PATH']}"}
        for name in "etc", "work", "lib/programs", "tmp":
            os.makedirs(f"{self.dir}/{name}")
        os.chmod(f"{self.dir}/tmp", 0o1777)
        self.holder = subprocess.Popen(
            ["unshare", "--net", "--mount", "sh", "-euc", FURNISH, "sh", self.dir,
             os.path.dirname(os.path.realpath(f"{BIN}/craft"))], stdout=subprocess.PIPE,
            start_new_session=True)
        assert self.holder.stdout is not None and self.holder.stdout.readline() == b"ready\n"
        self.enter = ("nsenter", f"--target={self.holder.pid}", "--net", "--mount")
        ip(f"link add name {self.name} type veth peer name eth0 netns {self.holder.pid}",
           f"link set {self.name} master switch up")
        ip(f"address add {self.address}/24 dev eth0", "link set eth0 up", prefix=self.enter)
        self.manager = Systemctl(self.path("/var/lib/bin"), lambda: self.units)
        self.is_on = True
        threading.Thread(target=self.restart, daemon=True).start()

    def __str__(self) -> str:
        return self.name

    # ---- files and processes ----
    def path(self, path: str) -> str:
        """How the test reaches a file of this machine."""
        return f"/proc/{self.holder.pid}/root{path}"

    def write(self, path: str, text: str | bytes, mode: int = 0o644) -> None:
        os.makedirs(os.path.dirname(self.path(path)), exist_ok=True)
        with open(self.path(path), "wb") as file:
            file.write(text.encode() if isinstance(text, str) else text)
        os.chmod(self.path(path), mode)

    def launch(self, command: list[str], **options: Any) -> subprocess.Popen[bytes]:
        return subprocess.Popen([*self.enter, *command], env=self.environment,
                                stdin=subprocess.DEVNULL, **options)

    def shell(self, text: str, status: int = 0) -> str:
        process = self.launch(["bash", "-euc", text], stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT)
        said = process.communicate(timeout=900)[0].decode()
        assert process.returncode == status, f"{self}: {text}: exit {process.returncode}:\n{said}"
        return said

    def switch_off(self) -> None:
        self.is_on = False
        for unit in self.units.values():
            unit.kill()
        self.manager.close()
        ip(f"link delete {self.name}")
        self.holder.kill()
        self.holder.communicate()

    # ---- the network ----
    def disconnect(self) -> None:
        """Packets vanish in both directions; no connection is closed."""
        ip(f"link set {self.name} nomaster")

    def connect(self) -> None:
        ip(f"link set {self.name} master switch")

    @contextlib.contextmanager
    def cut_from(self, port: int) -> Iterator[None]:
        """Packets vanish between this machine's clients and all servers on that port."""
        self.shell(f"nft -f - <<< '{CUT.format(port=port)}'")
        yield
        self.shell("nft delete table ip cut")

    def restart(self) -> None:
        while self.is_on:
            for unit in list(self.units.values()):
                unit.maybe_restart()
            time.sleep(RESTART_S)
