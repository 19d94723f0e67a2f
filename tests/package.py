#!/usr/bin/python3
"""The Debian package in an empty Debian: installed, a cluster started by the tutorial's commands,
upgraded while it runs, removed and purged. Needs root and Debian's archive.

    tests/package.py [PACKAGE]      build/deb/craft_….deb by default (make deb)
"""
import glob
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
import urllib.request
from collections.abc import Callable
from typing import Any

from harness.crashes import check_crash_report
from harness.node import Node, end_nodes

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
PORT = 29092  # of the broker; the controller has the next one
FIRST = 21091  # of `craft cluster`: its --port-base
SKIPPED = 77
START_S = 60


def run(*command: str, **how: Any) -> str:
    """What it printed; its complaints come along when it fails."""
    done = subprocess.run(command, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          env={**os.environ, "DEBIAN_FRONTEND": "noninteractive", "LC_ALL": "C",
                               **how.pop("env", {})}, **how)
    if done.returncode != 0:
        raise SystemExit(f"{' '.join(command)}: exit {done.returncode}\n{done.stdout}")
    return done.stdout


class Debian:
    """An empty one, with the package in it."""

    def __init__(self, path: str) -> None:
        self.path = path
        self.nodes: list[Node] = []
        run("mmdebstrap", "--variant=minbase", "--include=adduser", "--quiet", "bookworm", path)
        self.write("usr/sbin/policy-rc.d", "#!/bin/sh\nexit 101\n")  # packages start no servers
        os.chmod(os.path.join(path, "usr/sbin/policy-rc.d"), 0o755)
        self.inside("apt-get", "update", "-qq")

    def inside(self, *command: str, **how: Any) -> str:
        return run("chroot", self.path, *command, **how)

    def install(self, package: str) -> None:
        shutil.copy(package, os.path.join(self.path, "craft.deb"))
        self.inside("apt-get", "install", "-y", "-qq", "./craft.deb", cwd=self.path)

    def write(self, path: str, text: str) -> None:
        with open(os.path.join(self.path, path), "w", encoding="utf-8") as file:
            file.write(text)

    def start(self, role: str) -> None:
        """As its unit does."""
        self.nodes.append(Node(f"{self.path}/tmp/{role}", command=[
            "chroot", "--userspec=craft:craft", self.path, f"/usr/bin/craft-{role}", "--config",
            f"/etc/craft/{role}-1.properties"]))
        self.nodes[-1].start()

    def kill(self) -> None:
        """What is left of them, when the test has failed."""
        end_nodes(self.nodes, kill=True)

    def stop(self) -> None:
        for node in reversed(self.nodes):  # the broker first
            node.stop()
        self.nodes.clear()


def settings(debian: Debian) -> None:
    """The examples of the package, for one machine."""
    for role, port in ("controller", PORT + 1), ("broker", PORT):
        path = os.path.join(debian.path, f"usr/share/doc/craft/examples/{role}-1.properties")
        with open(path, encoding="utf-8") as file:
            text = file.read()
        protocol = "CONTROLLER" if role == "controller" else "PLAINTEXT"
        debian.write(f"etc/craft/{role}-1.properties", text + f"""
listeners={protocol}://127.0.0.1:{port}
advertised.listeners={protocol}://127.0.0.1:{port}
controller.quorum.bootstrap.servers=127.0.0.1:{PORT + 1}
default.replication.factor=1
min.insync.replicas=1
""" + ("offsets.topic.replication.factor=1\n" if role == "broker" else ""))


def begin(debian: Debian) -> None:
    cluster = debian.inside("craft", "format", "--new-id").strip()
    roles: list[tuple[str, list[str]]] = [("controller", ["--standalone"]), ("broker", [])]
    for role, quorum in roles:
        debian.inside("setpriv", "--reuid=craft", "--regid=craft", "--clear-groups", "craft",
                      "format", "--config", f"/etc/craft/{role}-1.properties", "--cluster-id",
                      cluster, *quorum)
        debian.start(role)
    debian.inside("craft", "ready", "--bootstrap-server", f"127.0.0.1:{PORT}", "--timeout",
                  str(START_S))


def tutorial(*beginnings: str) -> str:
    """A script of the tutorial's first command with each beginning, without comments."""
    with open(os.path.join(ROOT, "docs/users/getting-started.md"), encoding="utf-8") as file:
        blocks = re.findall(r"^```sh\n(.*?)^```$", file.read(), re.M | re.S)
    lines = [line.split("  #")[0].strip() for line in "".join(blocks).splitlines()]
    return "\n".join([next(line for line in lines if line.startswith(beginning))
                      for beginning in beginnings])


class FirstCluster:
    """`craft cluster`, as a newcomer uses it: three controllers and three brokers, a page for the
    browser. It looks for its nodes in /proc."""

    def __init__(self, debian: Debian) -> None:
        self.debian = debian
        self.start = tutorial("craft cluster start")
        # The second record is the group's lag.
        self.use = tutorial("craft topic create", "echo hello", "craft consume", "echo hello")
        self.kill = tutorial("craft cluster kill broker-2")
        self.end = tutorial("craft cluster stop", "craft cluster wipe")

    def run(self, script: str) -> str:
        return run("unshare", "--mount", "chroot", self.debian.path, "sh", "-ec",
                   "mount -t proc proc /proc\nexport HOME=/root\n" + script,
                   env={"CRAFT_BOOTSTRAP_SERVER": f"127.0.0.1:{FIRST + 1}"})

    def __enter__(self) -> "FirstCluster":
        said = self.run(f"{self.start} --port-base {FIRST}")
        assert f"console: http://127.0.0.1:{FIRST + 4001}/" in said, said
        return self

    def __exit__(self, *_: Any) -> None:
        self.run(self.end)

    def pages(self) -> list[str]:
        """Where brokers and controllers tell how they are."""
        return [f"127.0.0.1:{FIRST + kind + number}" for kind in (4000, 5000)
                for number in (1, 2, 3)]

    def lag(self, group: str) -> int | None:
        """What the console shows; the broker that coordinates the group knows it."""
        for address in self.pages()[:3]:
            for found in get(address, "/console/groups")["groups"]:
                offsets = [row for row in found["offsets"] if row[2] is not None]
                if found["id"] == group and offsets and None not in [row[3] for row in offsets]:
                    return sum(int(row[3]) - int(row[2]) for row in offsets)
        return None


def get(address: str, path: str) -> Any:
    with urllib.request.urlopen(f"http://{address}{path}", timeout=10) as answer:
        return json.load(answer)


def wait_for(condition: Callable[[], bool], what: str) -> None:
    deadline = time.monotonic() + START_S
    while not condition():
        if time.monotonic() > deadline:
            raise SystemExit(f"not within {START_S} s: {what}")
        time.sleep(0.2)


def alert_fires(debian: Debian, first: FirstCluster) -> None:
    """Debian's Prometheus with the files of the package, in which the addresses are others. It
    looks every second, and no alert waits."""
    debian.inside("apt-get", "install", "-y", "-qq", "--no-install-recommends", "prometheus")
    examples = os.path.join(debian.path, "usr/share/doc/craft/examples")
    for name in "prometheus.yml", "craft-alerts.yml":
        with open(f"{examples}/{name}", encoding="utf-8") as file:
            text = re.sub(r"for: \w+", "for: 0s", file.read())
        text = text.replace("scrape_interval: 15s", "scrape_interval: 1s\n"
                            "  evaluation_interval: 1s")
        for old, new in zip(re.findall(r"- (127\S+)", text), first.pages()):
            text = text.replace(old, new)
        debian.write(f"etc/prometheus/{name}", text)
    address = f"127.0.0.1:{FIRST}"
    prometheus = subprocess.Popen(
        ["chroot", debian.path, "prometheus", "--config.file=/etc/prometheus/prometheus.yml",
         "--storage.tsdb.path=/tmp/prometheus", f"--web.listen-address={address}"],
        stderr=subprocess.DEVNULL)

    def firing() -> list[str]:
        try:
            alerts = get(address, "/api/v1/alerts")["data"]["alerts"]
        except OSError:
            return []
        return [row["labels"]["alertname"] for row in alerts if row["state"] == "firing"]

    def sees_all() -> bool:
        try:
            targets = get(address, "/api/v1/targets")["data"]["activeTargets"]
        except OSError:
            return False
        return [target["health"] for target in targets] == ["up"] * 6
    try:
        wait_for(sees_all, "Prometheus sees six nodes")
        assert "CraftBrokerFenced" not in firing(), firing()
        first.run(first.kill)
        wait_for(lambda: "CraftBrokerFenced" in firing(), "an alert")
        first.run("craft cluster start broker-2")
    finally:
        prometheus.terminate()
        prometheus.wait(30)


def newer(package: str, folder: str) -> str:
    """The same package as the next version."""
    tree = os.path.join(folder, "newer")
    run("dpkg-deb", "-R", package, tree)
    control = os.path.join(tree, "DEBIAN/control")
    with open(control, encoding="utf-8") as file:
        text = file.read()
    with open(control, "w", encoding="utf-8") as file:
        file.write(text.replace("\nVersion: ", "\nVersion: 9+"))
    run("dpkg-deb", "-b", "--root-owner-group", tree, os.path.join(folder, "newer.deb"))
    return os.path.join(folder, "newer.deb")


def check(debian: Debian, package: str, folder: str) -> None:
    began = time.monotonic()

    def done(what: str) -> None:
        print(f"ok {time.monotonic() - began:6.1f}s  {what}", flush=True)
    debian.install(package)
    done("installed")
    with FirstCluster(debian) as first:
        done("three controllers and three brokers started")
        said = first.run(first.use)
        assert "\nhello\n" in said, said
        wait_for(lambda: first.lag("readers") == 1, "the group's lag in the console")
        done("a record was written and read, and the console shows a group's lag")
        alert_fires(debian, first)
        done("an alert fired when a broker was killed")
    done("stopped and wiped")
    settings(debian)
    begin(debian)
    server = ["--bootstrap-server", f"127.0.0.1:{PORT}"]
    debian.inside("craft", "topic", "create", "greetings", *server)
    debian.inside("sh", "-c", f"echo hello | craft produce greetings {' '.join(server)}")
    read = ["craft", "consume", "greetings", "--from-beginning", "--until-end", *server]
    assert debian.inside(*read).splitlines()[0] == "hello"
    done("a record was written and read")
    debian.install(newer(package, folder))
    assert "9+" in debian.inside("dpkg-query", "-W", "craft")
    assert all(node.runs() for node in debian.nodes), "nodes go on"
    assert debian.inside(*read).splitlines()[0] == "hello"
    done("upgraded, and no node was restarted")
    check_crash_report(debian.nodes[-1], os.path.join(debian.path, "usr/bin/craft-broker"))
    done("a crash printed a stack that resolves to names")
    debian.stop()
    debian.inside("apt-get", "purge", "-y", "-qq", "craft")
    owned = "usr/bin/craft", "etc/craft", "lib/systemd/system/craft-broker@.service"
    left = [name for name in owned if os.path.exists(os.path.join(debian.path, name))]
    assert not left, left
    assert os.listdir(os.path.join(debian.path, "var/lib/craft/broker-1")), "the data is kept"
    done("purged; the data is kept")
    debian.install(package)
    debian.inside("apt-get", "purge", "-y", "-qq", "craft", env={"CRAFT_PURGE_DATA": "yes"})
    assert not os.path.exists(os.path.join(debian.path, "var/lib/craft"))
    done("purged with its data")


def main() -> None:
    packages = sys.argv[1:] or glob.glob(os.path.join(ROOT, "build/deb/craft_*.deb"))
    if os.geteuid() != 0 or not packages or not shutil.which("mmdebstrap"):
        print("it needs root, a package (make deb) and mmdebstrap")
        raise SystemExit(SKIPPED)
    folder = tempfile.mkdtemp(prefix="craft-package-")
    os.chmod(folder, 0o755)
    try:
        debian = Debian(os.path.join(folder, "root"))
        try:
            check(debian, packages[0], folder)
        finally:
            debian.kill()
    finally:
        shutil.rmtree(folder)


if __name__ == "__main__":
    main()
