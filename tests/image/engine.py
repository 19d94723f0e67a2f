"""A stand-in for a container engine: the files of an image, run in namespaces of their own.

A container has its own copy of the root, its own mounts, host name and address, and its command is
process 1. There are no cgroups, seccomp filters or overlay file systems. Needs root.
"""
import json
import os
import signal
import socket
import subprocess
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import isolate
from isolate import must
from network import Network

DEADLINE_S = 120
# Arguments: the root, the host's name, "ro" or "rw", pairs of source and target, "--", the command.
SETUP = """root=$1; hostname "$2"; mode=$3; shift 3
mount --bind "$root" "$root"
mount -t proc proc "$root/proc"
mount --rbind /dev "$root/dev"
mount -t tmpfs shm "$root/dev/shm"
while [ "$1" != -- ]; do mount --bind "$1" "$root$2"; shift 2; done; shift
mount -o "remount,bind,$mode" "$root"
exec "$@"
"""
# Since Linux 6.7 a user namespace has binfmt handlers of its own. Before, the mount fails.
EMULATE = r"""mount -t binfmt_misc none /proc/sys/fs/binfmt_misc
magic='\x7fELF\x02\x01\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00\x02\x00\xb7\x00'
mask='\xff\xff\xff\xff\xff\xff\xff\x00\xff\xff\xff\xff\xff\xff\xff\xff\xfe\xff\xff\xff'
printf %s ":arm64:M::$magic:$mask:/usr/bin/qemu-aarch64:FP" > /proc/sys/fs/binfmt_misc/register
"""
OWN_USERS = ["unshare", "--user", "--map-root-user", "--mount"]
EMULATOR_NEEDS = ["/lib64", "/usr/lib/x86_64-linux-gnu"]


def can_emulate() -> bool:
    return subprocess.run([*OWN_USERS, "sh", "-ec", EMULATE], capture_output=True).returncode == 0


def wait_for(condition: Callable[[], Any], what: Callable[[], str]) -> None:
    deadline = time.monotonic() + DEADLINE_S
    while not condition():
        assert time.monotonic() < deadline, what()
        time.sleep(0.05)


class Image:
    """The files of an image as skopeo reads them, and what it says about its programs."""

    def __init__(self, archive: str, architecture: str) -> None:
        folder = isolate.scratch(f"image-{architecture}-{os.path.basename(archive)}")
        must("skopeo", "--override-arch", architecture, "copy", "--quiet",
             f"oci-archive:{archive}", f"dir:{folder}")
        manifest = json.loads(Path(folder, "manifest.json").read_text())
        config, layer = (Path(folder, blob["digest"].removeprefix("sha256:"))
                         for blob in (manifest["config"], *manifest["layers"]))
        described = json.loads(config.read_text())
        assert described["architecture"] == architecture, described
        self.is_foreign = architecture != must("dpkg", "--print-architecture").strip()
        self.config: dict[str, Any] = described["config"]
        self.root = f"{folder}/root"
        os.mkdir(self.root)
        must("tar", "--numeric-owner", "-xf", str(layer), "-C", self.root)


@dataclass
class Service:
    """What a Compose file, a manifest or Testcontainers says about a container."""

    names: list[str]  # by which the others find it; the first is its host name
    env: dict[str, str] = field(default_factory=dict)
    command: list[str] = field(default_factory=list)
    mounts: dict[str, str] = field(default_factory=dict)  # path inside: directory outside
    volumes: list[str] = field(default_factory=list)  # paths of new, named volumes
    ports: dict[int, int] = field(default_factory=dict)  # on the harness's loopback: inside
    health: list[str] = field(default_factory=list)
    user: str = ""
    is_read_only: bool = False
    logs_stderr: bool = True


def copy_stream(source: socket.socket, sink: socket.socket) -> None:
    try:
        while data := source.recv(65536):
            sink.sendall(data)
        sink.shutdown(socket.SHUT_WR)
    except OSError:
        sink.close()


def publish(listener: socket.socket, address: tuple[str, int]) -> None:
    """Passes connections on until the listener is shut down, as Docker's proxy does."""
    while True:
        try:
            outer = listener.accept()[0]
        except OSError:
            return
        try:
            inner = socket.create_connection(address)
        except OSError:
            outer.close()
            continue
        for ends in (outer, inner), (inner, outer):
            threading.Thread(target=copy_stream, args=ends, daemon=True).start()


class Container:
    def __init__(self, image: Image, network: Network, service: Service, log: str) -> None:
        self.image, self.service, self.log = image, service, log
        place = f"c{len(network.machines)}"
        self.address = network.add(place)
        self.inside = network.inside(place)
        self.root = isolate.scratch(f"root-{place}")
        must("cp", "-a", image.root, self.root)
        # An empty volume is given the owner and the files of its directory in the image.
        volumes = [*image.config["Volumes"], *service.volumes]
        self.mounts = {path: self.root + path for path in volumes} | service.mounts
        if image.is_foreign:
            self.mounts |= {path: path for path in EMULATOR_NEEDS}
        for path in "/proc", "/dev", *self.mounts:
            os.makedirs(self.root + path, exist_ok=True)
        self.listeners = [socket.create_server(("127.0.0.1", port)) for port in service.ports]
        for listener, port in zip(self.listeners, service.ports.values()):
            threading.Thread(target=publish, args=(listener, (self.address, port)),
                             daemon=True).start()

    def write(self, path: str, text: str, mode: int = 0o644) -> None:
        with open(self.root + path, "w", encoding="utf-8") as file:
            file.write(text)
        os.chmod(self.root + path, mode)

    def entering(self, command: list[str]) -> list[str]:
        """From the container's namespaces into its root, user and environment."""
        user, group = (self.service.user or self.image.config["User"]).split(":")
        env = [*self.image.config["Env"], *map("=".join, self.service.env.items())]
        # The emulator's user namespace has only root.
        identity = [] if self.image.is_foreign else ["--setuid", user, "--setgid", group]
        return ["env", "-i", *env, "unshare", "--root", self.root, *identity,
                "--wd", self.image.config["WorkingDir"], *command]

    def start(self) -> None:
        foreign = self.image.is_foreign
        with open(self.log, "w", encoding="utf-8") as log:
            self.process = subprocess.Popen(
                [*self.inside, *(OWN_USERS if foreign else []), "unshare", "--mount", "--uts",
                 "--pid", "--fork", "--kill-child", "sh", "-ec",
                 EMULATE + SETUP if foreign else SETUP, "sh", self.root, self.service.names[0],
                 "ro" if self.service.is_read_only else "rw",
                 *(word for path, source in self.mounts.items() for word in (source, path)), "--",
                 *self.entering(self.service.command or self.image.config["Cmd"])],
                stdin=subprocess.DEVNULL, stdout=log,
                stderr=log if self.service.logs_stderr else subprocess.DEVNULL)

    def pid(self) -> str:
        return must("pgrep", "-P", str(self.process.pid)).strip()

    def logged(self) -> str:
        with open(self.log, encoding="utf-8") as file:
            return file.read()

    def wait_for_log(self, text: str) -> None:
        wait_for(lambda: self.process.poll() is not None or text in self.logged(), self.logged)
        assert self.process.poll() is None, self.logged()

    def execute(self, *command: str, text: str = "") -> subprocess.CompletedProcess[str]:
        """As docker exec."""
        return subprocess.run(
            ["nsenter", "--target", self.pid(), *(["--user"] if self.image.is_foreign else []),
             "--mount", "--uts", "--net", "--pid", *self.entering(list(command))],
            input=text, text=True, capture_output=True, timeout=DEADLINE_S)

    def must(self, *command: str, text: str = "") -> str:
        run = self.execute(*command, text=text)
        assert run.returncode == 0, f"{' '.join(command)}: {run.stdout}{run.stderr}"
        return run.stdout

    def wait_until_healthy(self) -> None:
        check = self.service.health or self.image.config["Healthcheck"]["Test"][1:]
        wait_for(lambda: self.execute(*check).returncode == 0, lambda: self.execute(*check).stderr)

    def stop(self) -> None:
        os.kill(int(self.pid()), signal.SIGTERM)
        assert self.process.wait(DEADLINE_S) == 0, self.logged()

    def remove(self) -> None:
        if self.process.poll() is None:
            os.kill(int(self.pid()), signal.SIGKILL)
            self.process.wait()
        for listener in self.listeners:
            listener.shutdown(socket.SHUT_RDWR)
            listener.close()
        must("rm", "-rf", self.root)
