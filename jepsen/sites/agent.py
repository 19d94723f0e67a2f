"""Runs as root on each host of --nodes. host.py sends this text over SSH; nothing is installed.

Requests and responses are lines of JSON on standard input and output. There are two processes. The
worker serves requests, and exits at the end of its input or after LEASE_S without a request: so
also when the tester's machine dies without closing the connection. The supervisor only waits for
the worker, and then undoes everything, whatever ended the worker: it kills the nodes (paused ones,
too), deletes the nftables table, restores the clock and removes the directory.
"""
import base64
import contextlib
import json
import os
import pwd
import resource
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
from typing import Any

LEASE_S = 10
TABLE = "inet craft_jepsen"  # also the lock: one test on a host at a time
PROGRAMS = ("craft", "craft-broker", "craft-controller", "nft", "date", "tar")
CHUNK_BYTES = 1 << 20


def must(*command: str, **how: Any) -> str:
    how.setdefault("input", "")
    run = subprocess.run(command, capture_output=True, text=True, **how)
    if run.returncode != 0:
        raise OSError(f"{command[0]}: {run.stderr.strip() or run.returncode}")
    return run.stdout


def respond(**message: Any) -> None:
    print(json.dumps({"agent": message}), flush=True)


def uptime_s() -> float:
    return time.clock_gettime(time.CLOCK_BOOTTIME)


class Agent:
    def __init__(self, parent: str) -> None:
        self.boot_s = time.time() - uptime_s()  # the true time is this plus the uptime
        self.user = pwd.getpwnam("nobody")  # cannot write the data of the host's own cluster
        self.directory = tempfile.mkdtemp(prefix="craft-jepsen-", dir=parent)
        os.chmod(self.directory, 0o711)
        self.clock_is_wrong = self.path("clock-is-wrong")  # a file, so that the supervisor knows
        self.processes: dict[int, subprocess.Popen[bytes]] = {}
        self.logs: dict[str, Any] = {}
        self.tar: Any = None

    def path(self, *parts: str) -> str:
        return os.path.join(self.directory, *parts)

    def as_node(self, gid: int) -> dict[str, Any]:
        """Each node has a group id of its own, by which nftables recognizes its connections."""
        return {"user": self.user.pw_uid, "group": gid, "extra_groups": [], "cwd": self.directory}

    # ---- requests ----
    def do_check_address(self, address: str, ports: list[int]) -> None:
        for port in ports:
            with socket.socket() as probe:
                probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
                try:
                    probe.bind((address, port))
                except OSError as error:
                    raise OSError(f"cannot listen on {address}:{port}: {error.strerror}") from None

    def do_format(self, node: str, gid: int, config: str, command: list[str]) -> None:
        os.mkdir(self.path(node), 0o700)
        with open(self.path(node, "server.properties"), "x", encoding="utf-8") as file:
            file.write(config)
        for path in file.name, self.path(node):
            os.chown(path, self.user.pw_uid, gid)
        must(*command, **self.as_node(gid))

    def do_start(self, node: str, gid: int, command: list[str]) -> int:
        with open(self.path(node + ".log"), "ab") as log:
            process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                       **self.as_node(gid))
        if node not in self.logs:
            self.logs[node] = open(log.name, "rb", buffering=0)
        self.processes[process.pid] = process
        return process.pid

    def do_signal(self, pid: int, number: int) -> None:
        self.processes[pid].send_signal(number)

    def do_poll(self) -> dict[str, Any]:
        """Exit statuses, and what the nodes have printed since the last call."""
        ended = {pid: process.returncode for pid, process in self.processes.items()
                 if process.poll() is not None}
        return {"ended": ended,
                "logs": {node: log.read().decode("latin-1") for node, log in self.logs.items()}}

    def do_nft(self, script: str) -> str:
        return must("nft", "-f", "-", input=script)

    def do_clock(self, offset_ms: int) -> None:
        open(self.clock_is_wrong, "wb").close()
        must("date", "--set", f"@{self.boot_s + uptime_s() + offset_ms / 1000:.3f}")
        if offset_ms == 0:
            os.unlink(self.clock_is_wrong)

    def do_archive(self, node: str) -> str:
        """The next piece of a tar of the node's directory; "" at its end."""
        self.tar = self.tar or subprocess.Popen(["tar", "-cSf", "-", "-C", self.path(node), "."],
                                                stdin=subprocess.DEVNULL, stdout=subprocess.PIPE)
        assert self.tar.stdout
        piece = self.tar.stdout.read(CHUNK_BYTES)
        if not piece:
            status, self.tar = self.tar.wait(), None
            if status != 0:
                raise OSError(f"tar: status {status}")
        return base64.b64encode(piece).decode()

    # ---- the two processes ----
    def work(self) -> None:
        signal.alarm(LEASE_S)  # kills this process, also in a blocked write
        _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
        respond(result={"directory": self.directory, "version": must("craft", "--version").strip()})
        for line in sys.stdin:
            signal.alarm(LEASE_S)
            name, *arguments = json.loads(line)
            try:
                result = {"result": getattr(self, "do_" + name)(*arguments)}
            except OSError as error:
                result = {"error": str(error)}
            respond(**result)

    def restore_clock(self) -> None:
        if os.path.exists(self.clock_is_wrong):
            self.do_clock(0)

    def undo(self, worker: int) -> list[str]:
        """Returns what could not be undone."""
        os.killpg(worker, signal.SIGKILL)
        failed = []
        steps: list[Any] = [lambda: wait_for_group(worker), self.restore_clock,
                            lambda: must("nft", f"delete table {TABLE}"),
                            lambda: shutil.rmtree(self.directory)]
        for step in steps:
            try:
                step()
            except OSError as error:
                failed.append(str(error))
        return failed


def wait_for_group(worker: int) -> None:
    """A node that is being killed may still create a file."""
    os.waitpid(worker, 0)
    deadline_s = uptime_s() + LEASE_S / 2
    with contextlib.suppress(ProcessLookupError):
        while uptime_s() < deadline_s:
            os.killpg(worker, 0)
            time.sleep(0.02)


def begin(parent: str) -> Agent:
    os.environ["PATH"] += ":/usr/local/bin:/usr/sbin:/sbin"
    missing = [name for name in PROGRAMS if not shutil.which(name)]
    if missing:
        raise OSError(f"not installed: {', '.join(missing)} (packages: craft, nftables)")
    agent = Agent(parent)
    try:
        must("nft", f"create table {TABLE}")
    except OSError as error:
        os.rmdir(agent.directory)
        if "File exists" in str(error):
            raise OSError(f"another test is using this host; if not: nft delete table {TABLE}")
        raise
    return agent


def main(parent: str) -> None:
    endings = signal.SIGHUP, signal.SIGINT, signal.SIGTERM
    signal.pthread_sigmask(signal.SIG_BLOCK, endings)
    try:
        agent = begin(parent)
    except OSError as error:
        respond(error=str(error))
        return
    worker = os.fork()
    with contextlib.suppress(OSError):
        os.setpgid(worker, worker)  # in both processes, so that neither has to wait
    if worker == 0:
        try:
            signal.pthread_sigmask(signal.SIG_UNBLOCK, endings)
            agent.work()
        except OSError as error:
            respond(error=str(error))
        finally:
            os._exit(0)
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGCHLD])
    while not os.waitid(os.P_PID, worker, os.WEXITED | os.WNOWAIT | os.WNOHANG):
        if signal.sigwait([*endings, signal.SIGCHLD]) != signal.SIGCHLD:
            break
    respond(undone=agent.undo(worker))
