"""A host of --nodes: one SSH connection to agent.py, and the processes that run there."""
import contextlib
import json
import os
import select
import shlex
import subprocess
import tempfile
import threading
import time
from typing import Any

from failure import Unusable
from sites import agent
from sites.nodes_file import Entry

POLL_S = 0.2  # each poll also renews the agent's lease
RESPONSE_S = 3 * agent.LEASE_S
# No prompt, so an unknown host key is an error; and nothing of the user's is forwarded.
SSH = ["ssh", "-T", "-a", "-x", "-o", "BatchMode=yes", "-o", "ClearAllForwardings=yes",
       "-o", "ControlPath=none", "-o", "ConnectTimeout=10", "-o", "ServerAliveInterval=2",
       "-o", "ServerAliveCountMax=5"]
# Prints the address at which SSH arrived, then runs the first line of its input as root.
LOADER = ("""echo; echo "connection $SSH_CONNECTION"; [ "$(id -u)" = 0 ] || set -- sudo -n; """
          """exec "$@" python3 -I -c 'import json, sys; exec(json.loads(sys.stdin.readline()))'""")


class Host:
    def __init__(self, entry: Entry, ssh_options: list[str]) -> None:
        self.entry = entry
        self.name = entry.destination
        self.address = entry.address
        self.lock = threading.RLock()  # one request at a time
        self.ended: dict[int, int] = {}  # exit statuses, by pid
        self.logs: dict[str, str] = {}  # local paths, by node
        self.lost = ""  # why
        self.undone: list[str] | None = None  # the agent's last word: what it could not undo
        self.input = b""
        self.errors = tempfile.TemporaryFile()
        self.ssh = subprocess.Popen(
            [*SSH, *ssh_options, "--", self.name, shlex.join(["sh", "-c", LOADER])],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=self.errors)
        with open(agent.__file__, encoding="utf-8") as file:
            hello = self.exchange(f"{file.read()}\nmain({entry.directory!r})")
        self.directory, self.version = hello["directory"], hello["version"]
        threading.Thread(target=self.keep_polling, daemon=True).start()

    def read_line(self) -> bytes | None:
        """None: the connection has ended, or nothing came in time."""
        assert self.ssh.stdout
        while b"\n" not in self.input:
            is_ready = select.select([self.ssh.stdout], [], [], RESPONSE_S)[0]
            piece = os.read(self.ssh.stdout.fileno(), 1 << 20) if is_ready else b""
            if not piece:
                return None
            self.input += piece
        line, _, self.input = self.input.partition(b"\n")
        return line

    def receive(self) -> dict[str, Any] | None:
        """The next response. Other lines are the loader's, or those of the user's shell."""
        while (line := self.read_line()) is not None:
            words = line.split() if line.startswith(b"connection ") else []
            if len(words) == 5:
                self.address = self.address or words[3].decode()
            elif line.startswith(b'{"agent"'):
                message: dict[str, Any] = json.loads(line)["agent"]
                self.undone = message.get("undone")
                return message if self.undone is None else None
        return None

    def exchange(self, request: Any) -> Any:
        assert self.ssh.stdin
        with self.lock:
            if not self.lost:
                with contextlib.suppress(BrokenPipeError):  # ssh has said why
                    self.ssh.stdin.write(json.dumps(request).encode() + b"\n")
                    self.ssh.stdin.flush()
                response = self.receive()
                if response is not None and "error" in response:
                    raise Unusable(f"{self.name}: {response['error']}")
                if response is not None:
                    return response["result"]
                said = os.pread(self.errors.fileno(), 2000, 0).decode(errors="replace").strip()
                self.lost = said or "the connection was lost"
            raise Unusable(f"{self.name}: {self.lost}")

    def call(self, *request: Any) -> Any:
        """Calls the agent's do_NAME(arguments…)."""
        return self.exchange(request)

    def poll(self) -> None:
        with self.lock:
            news = self.call("poll")
            self.ended = {int(pid): status for pid, status in news["ended"].items()}
            for node, text in news["logs"].items():
                with open(self.logs[node], "ab") as log:
                    log.write(text.encode("latin-1"))

    def keep_polling(self) -> None:
        with contextlib.suppress(Unusable):  # the test notices it at its next call
            while True:
                time.sleep(POLL_S)
                self.poll()

    def close(self) -> None:
        """Waits until the agent has undone everything, and says if it has not."""
        assert self.ssh.stdin
        with self.lock:
            was_lost, self.lost = self.lost, "the test is over"
            with contextlib.suppress(BrokenPipeError):
                self.ssh.stdin.close()
            while not was_lost and self.receive() is not None:
                pass  # the response to a call that Ctrl-C has interrupted
        if self.undone is None:
            print(f"{self.name} does not respond. It undoes the test's changes by itself, "
                  f"{agent.LEASE_S} s after the last contact.", flush=True)
        elif self.undone:
            print(f"{self.name} COULD NOT UNDO: {'; '.join(self.undone)}", flush=True)


class Process:
    """A process on a host, with the part of subprocess.Popen that Driver uses."""

    def __init__(self, host: Host, *how: Any) -> None:
        self.host = host
        with host.lock:
            self.pid = host.call("start", *how)
            host.ended.pop(self.pid, None)

    @property
    def returncode(self) -> int | None:
        return self.host.ended.get(self.pid)

    def poll(self) -> int | None:
        if self.host.lost:
            raise Unusable(f"{self.host.name}: {self.host.lost}")
        return self.returncode

    def send_signal(self, number: int) -> None:
        self.host.call("signal", self.pid, int(number))

    def kill(self) -> None:
        self.send_signal(9)

    def wait(self, timeout: float = float("inf")) -> int:
        deadline = time.monotonic() + timeout
        while (status := self.poll()) is None:
            if time.monotonic() > deadline:
                raise subprocess.TimeoutExpired(self.host.name, timeout)
            time.sleep(0.02)
            self.host.poll()
        return status
