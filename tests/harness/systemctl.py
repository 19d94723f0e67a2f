"""The stand-in for one machine's service manager, and for `systemctl`, which is its client."""
import os
import socketserver
import threading
from collections.abc import Callable, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Protocol

SCRIPT = """#!/usr/bin/python3 -IS
import os, socket, sys
os.chdir(os.path.dirname(sys.argv[0]))
manager = socket.socket(socket.AF_UNIX)
manager.connect("manager")
manager.sendall(" ".join(sys.argv[1:]).encode() + b"\\n")
status, _, text = manager.makefile("rb").read().partition(b" ")
(sys.stderr if status == b"1" else sys.stdout).buffer.write(text)
sys.exit(int(status or 1))
"""
# What each verb does to a unit, and what --now adds.
VERBS: dict[str, list[str]] = {
    "cat": [], "show": [], "status": [], "is-active": [], "enable": [], "disable": [],
    "start": ["start"], "stop": ["stop"], "restart": ["stop", "start"]}
NOW = {"enable": ["start"], "disable": ["stop"]}
INACTIVE = 3
STATUS_LINES = 30  # of the log


class Service(Protocol):
    def start(self) -> None: ...
    def stop(self) -> None: ...
    def runs(self) -> bool: ...
    def log(self) -> str: ...


class Systemctl(socketserver.ThreadingUnixStreamServer):
    """Puts the script into `directory`. `units` returns the machine's units by name. Each call
    runs on a thread of its own, and fails if it raises an exception."""

    daemon_threads = True

    def __init__(self, directory: str, units: Callable[[], Mapping[str, Service]]) -> None:
        respond = self.respond

        class Handler(socketserver.StreamRequestHandler):
            def handle(self) -> None:
                words = self.rfile.readline().decode().split()
                verb, *names = [word for word in words if not word.startswith("--")] or [""]
                status, output = respond(verb, names, "--now" in words)
                with suppress(BrokenPipeError):  # Ctrl-C has ended the caller
                    self.wfile.write(f"{status} {output}".encode())
        self.units = units
        # Who makes units on demand replaces this.
        self.find: Callable[[str], Service | None] = lambda name: units().get(name)
        self.enabled: set[str] = set()
        os.makedirs(directory, exist_ok=True)
        Path(directory, "systemctl").write_text(SCRIPT)
        Path(directory, "systemctl").chmod(0o755)
        Path(directory, "manager").unlink(missing_ok=True)
        folder = os.open(directory, os.O_PATH)  # a socket's path has at most 107 bytes
        super().__init__(f"/proc/self/fd/{folder}/manager", Handler)
        os.close(folder)
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def respond(self, verb: str, names: list[str], now: bool) -> tuple[int, str]:
        """Returns the exit status and the output."""
        units = {name: unit for name in names if (unit := self.find(name))}
        if verb not in VERBS or not names or set(units) != set(names):
            return 1, (f"This systemctl has the verbs {', '.join(VERBS)}, and the units "
                       f"{', '.join(self.units())}.\n")
        if verb in ("status", "is-active"):
            return 0 if all(unit.runs() for unit in units.values()) else INACTIVE, "".join(
                f"{name}: {'active' if unit.runs() else 'inactive'}\n" +
                "".join(unit.log().splitlines(keepends=True)[-STATUS_LINES:])
                for name, unit in units.items() if verb == "status")
        for name, unit in units.items():
            if verb in NOW:
                (self.enabled.add if verb == "enable" else self.enabled.discard)(name)
            for action in NOW[verb] if now and verb in NOW else VERBS[verb]:
                getattr(unit, action)()
        return 0, f"Id={names[0]}.service\n" * (verb == "show")

    def close(self) -> None:
        self.shutdown()
        self.server_close()
