"""The stand-in for `systemctl`: a script that hands its arguments to a function of the test."""
import os
import socketserver
import threading
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

SCRIPT = """#!/usr/bin/python3 -IS
import os, socket, sys
os.chdir(os.path.dirname(sys.argv[0]))
manager = socket.socket(socket.AF_UNIX)
manager.connect("manager")
manager.sendall(" ".join([os.environ.get("MACHINE", "-"), *sys.argv[1:]]).encode() + b"\\n")
status, _, text = manager.makefile("rb").read().partition(b" ")
(sys.stderr if status == b"1" else sys.stdout).buffer.write(text)
sys.exit(int(status or 1))
"""


class Call(NamedTuple):
    machine: str  # the caller's variable MACHINE
    verb: str
    units: list[str]
    now: bool

    def action(self) -> str:
        """The verb, or what --now adds to it."""
        added = {"enable": "start", "disable": "stop"} if self.now else {}
        return added.get(self.verb, self.verb)


class Systemctl(socketserver.ThreadingUnixStreamServer):
    """Puts the script into `directory`. `respond` runs on a thread for each call, and returns the
    exit status and the output. If it raises an exception, the call fails."""

    daemon_threads = True

    def __init__(self, directory: str, respond: Callable[[Call], tuple[int, str]]) -> None:
        class Handler(socketserver.StreamRequestHandler):
            def handle(self) -> None:
                machine, *words = self.rfile.readline().decode().split()
                verb, *units = [word for word in words if not word.startswith("--")] or [""]
                status, output = respond(Call(machine, verb, units, "--now" in words))
                self.wfile.write(f"{status} {output}".encode())
        os.makedirs(directory, exist_ok=True)
        Path(directory, "systemctl").write_text(SCRIPT)
        Path(directory, "systemctl").chmod(0o755)
        Path(directory, "manager").unlink(missing_ok=True)
        folder = os.open(directory, os.O_PATH)  # a socket's path has at most 107 bytes
        super().__init__(f"/proc/self/fd/{folder}/manager", Handler)
        os.close(folder)
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        self.shutdown()
        self.server_close()
