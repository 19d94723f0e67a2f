"""Hosts for the test of --nodes: Debian's sshd in network namespaces, within isolate.run().

The packages are unpacked into an overlay over /usr, so nothing is installed on this machine and no
daemon is started outside of the test. Users, keys and known_hosts are the test's own.

Namespaces share this machine's clock, which must never be set. So no process of the test has
CAP_SYS_TIME, and `date` is a stand-in that records the offsets that it is asked for.
"""
import ctypes
import glob
import os
import subprocess

from isolate import must
from lib import wait_for
from network import Network

PR_CAPBSET_DROP, CAP_SYS_TIME = 24, 25
DOWNLOADED = ["openssh-server", "libwrap0", "libnsl2", "sudo"]
DATE = """#!/bin/sh
[ "$1" = --set ] || exec /bin/date "$@"
echo $(($(/bin/date --date "$2" +%s) - $(/bin/date +%s))) >> "/tmp/clock-$(uname -n)"
"""
USERS = {"root": 0, "sshd": 100, "admin": 1000, "guest": 1001, "nobody": 65534}
SSHD = """ListenAddress {address}
HostKey /tmp/ssh/{name}
AuthorizedKeysFile /tmp/ssh/tester.pub
StrictModes no
PasswordAuthentication no
PidFile none
"""
SSH = """IdentityFile /tmp/ssh/tester
IdentitiesOnly yes
IdentityAgent none
UserKnownHostsFile /tmp/ssh/known_hosts
GlobalKnownHostsFile /dev/null
"""


def write(path: str, text: str, mode: int = 0o644) -> str:
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "w", encoding="utf-8", newline="") as file:
        file.write(text)
    os.chmod(path, mode)
    return path


def read(path: str) -> str:
    with open(path, encoding="utf-8") as file:
        return file.read()


def unpack(packages: list[str], layer: str) -> None:
    """Before the test has its own network."""
    os.makedirs(layer)
    subprocess.run(["apt-get", "download", "-qq", "-o", "APT::Sandbox::User=root", *DOWNLOADED],
                   cwd=layer, check=True)
    for package in *packages, *glob.glob(f"{layer}/*.deb"):
        must("dpkg-deb", "--extract", package, layer)
    write(f"{layer}/usr/local/bin/date", DATE, 0o755)
    write(f"{layer}/etc/passwd",
          "".join(f"{name}:x:{uid}:{uid}::/:/bin/sh\n" for name, uid in USERS.items()))
    write(f"{layer}/etc/shadow", "".join(f"{name}:*:::::::\n" for name in USERS), 0o600)
    write(f"{layer}/etc/sudoers", "Defaults !fqdn\nadmin ALL=(ALL) NOPASSWD: ALL\n", 0o440)
    write(f"{layer}/etc/hosts", "127.0.0.1 localhost\n")
    write(f"{layer}/etc/nsswitch.conf", "hosts: files\n")


def install(layer: str, directory: str) -> None:
    """`directory` becomes /tmp."""
    assert ctypes.CDLL(None).prctl(PR_CAPBSET_DROP, CAP_SYS_TIME, 0, 0, 0) == 0
    of_child = int(must("awk", "/^CapPrm/ { print $2 }", "/proc/self/status"), 16)
    assert not of_child & 1 << CAP_SYS_TIME
    for top in "/usr", "/etc":
        must("mount", "-t", "overlay", "-o", f"lowerdir={layer}{top}:{top}", "overlay", top)
    os.makedirs(directory)
    os.chmod(directory, 0o1777)
    must("mount", "--bind", directory, "/tmp")
    must("mount", "-t", "tmpfs", "tmpfs", "/var/tmp")
    os.chdir("/tmp")
    os.makedirs("/run/sshd", 0o755)
    os.makedirs("/tmp/ssh")
    new_key("tester")
    write("/tmp/ssh/config", SSH)


def new_key(name: str) -> str:
    must("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", f"/tmp/ssh/{name}")
    return read(f"/tmp/ssh/{name}.pub")


class Machine:
    def __init__(self, network: Network, name: str, is_known: bool = True) -> None:
        self.name = name
        self.address = network.add(name)
        self.inside = network.inside(name)
        self.log = f"/tmp/ssh/{name}.log"
        key = new_key(name)
        if is_known:
            with open("/tmp/ssh/known_hosts", "a", encoding="utf-8") as file:
                file.write(f"{self.address} {key}")
        config = write(f"/tmp/ssh/{name}.conf", SSHD.format(address=self.address, name=name))
        subprocess.Popen([*self.inside, "unshare", "--uts", "--pid", "--fork", "--mount-proc",
                          "sh", "-c", f'hostname {name} && exec "$@"', "sh",
                          "/usr/sbin/sshd", "-D", "-f", config, "-E", self.log])
        wait_for(lambda: "Server listening" in read(self.log), 30, f"sshd on {name}")

    def run(self, *command: str) -> str:
        return must(*self.inside, *command)

    def tables(self) -> list[str]:
        return self.run("nft", "list", "tables").splitlines()

    def processes(self) -> list[str]:
        """State and name of each that is not sshd's own."""
        pids = must("ip", "netns", "pids", self.name).split()
        found = subprocess.run(["ps", "-o", "state=,comm=", *pids], capture_output=True, text=True)
        return [line for line in found.stdout.splitlines()
                if line.split()[1] not in ("sshd", "unshare")]

    def clock_offsets_s(self) -> list[int]:
        path = f"/tmp/clock-{self.name}"
        return [int(line) for line in read(path).split()] if os.path.exists(path) else []
