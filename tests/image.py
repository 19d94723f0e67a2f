#!/usr/bin/python3
"""The container image, as podman loads it: the compose file's cluster and that of the manifests
start from it, each node with an address of its own, a record is written and read, all is healthy.

    tests/image.py [IMAGE]      build/image/craft_….tar by default (make image)

No container runs: programs are started with the user, the environment, the arguments, the names and
the volumes that the files say, in the root of the image. Needs root.
"""
import glob
import json
import os
import re
import shutil
import subprocess
import sys
import time
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

import yaml  # type: ignore[import]

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path.insert(0, os.path.join(ROOT, "jepsen"))
import isolate  # noqa: E402
from isolate import must  # noqa: E402
from network import Network  # noqa: E402

SKIPPED = 77
NAMESPACE = "events"
LOGS = f"{ROOT}/build/image"
# Arguments: the volume, where it is mounted, the user, the root, the command.
INSIDE = """mount --bind "$1" "$2"; user=$3; root=$4; shift 4
exec /usr/sbin/chroot --userspec="$user" "$root" "$@\""""


@dataclass
class Node:
    names: list[str]  # by which the others find it
    image: str
    volume: str  # where it is mounted
    command: list[str]
    health: list[str]  # a command in the image, or addresses that answer on the node's machine


class Image:
    """The files of the image in a folder, and what it says about its programs."""

    def __init__(self, archive: str, folder: str) -> None:
        podman = ["podman", "--root", f"{folder}/store", "--runroot", f"{folder}/run",
                  "--storage-driver", "vfs", "--events-backend", "none"]
        self.name = must(*podman, "load", "--quiet", "--input", archive).split()[-1]
        # What docker reads. Podman leaves out the health check, which OCI does not know.
        config = json.loads(must("tar", "-xOf", archive, "manifest.json"))[0]["Config"]
        self.config: dict[str, Any] = json.loads(must("tar", "-xOf", archive, config))["config"]
        self.env = dict(text.split("=", 1) for text in self.config["Env"])
        self.root = f"{folder}/root"
        must("cp", "-a", must(*podman, "image", "mount", self.name).strip(), self.root)


def from_compose(image: Image) -> Iterator[Node]:
    path = f"{ROOT}/packaging/compose.yml"
    compose = yaml.safe_load(must("docker-compose", "--file", path, "config"))
    for name, service in compose["services"].items():
        volume, mounted = service["volumes"][0].split(":")[:2]
        assert volume == name and volume in compose["volumes"], volume
        health = service.get("healthcheck", {}).get("test", image.config["Healthcheck"]["Test"])
        yield Node([name], service["image"], mounted, service["command"], health[1:])


def expand(text: str, variables: dict[str, str]) -> str:
    """As Kubernetes does it; a name that is not there fails."""
    return re.sub(r"\$\((\w+)\)", lambda found: variables[found[1]], text)


def probe_of(container: dict[str, Any], kind: str) -> str:
    asked = container[kind]["httpGet"]
    port = {port["name"]: port["containerPort"] for port in container["ports"]}[asked["port"]]
    return f"http://127.0.0.1:{port}{asked['path']}"


def from_manifests() -> Iterator[Node]:
    with open(f"{ROOT}/packaging/kubernetes.yml", encoding="utf-8") as file:
        objects = {(each["kind"], each["metadata"]["name"]): each
                   for each in yaml.safe_load_all(file)}
    for name in [name for kind, name in objects if kind == "StatefulSet"]:
        spec = objects["StatefulSet", name]["spec"]
        pod = spec["template"]["spec"]
        container = pod["containers"][0]
        labels = spec["template"]["metadata"]["labels"]
        service = objects["Service", spec["serviceName"]]["spec"]
        budget = objects["PodDisruptionBudget", name]["spec"]
        assert service["selector"] == labels == spec["selector"]["matchLabels"], name
        assert budget["selector"]["matchLabels"] == labels and budget["maxUnavailable"] == 1, name
        assert service["ports"][0]["port"] == container["ports"][0]["containerPort"], name
        mount = container["volumeMounts"][0]
        assert mount["name"] == spec["volumeClaimTemplates"][0]["metadata"]["name"], name
        for index in range(spec["replicas"]):
            fields = {"metadata.name": f"{name}-{index}", "metadata.namespace": NAMESPACE,
                      "metadata.labels['apps.kubernetes.io/pod-index']": str(index)}
            variables = {}
            for variable in container["env"]:
                source = variable["valueFrom"]
                key = source.get("configMapKeyRef")
                variables[variable["name"]] = (
                    objects["ConfigMap", key["name"]]["data"][key["key"]] if key
                    else fields[source["fieldRef"]["fieldPath"]])
            short = f"{name}-{index}.{spec['serviceName']}"
            yield Node([short, f"{short}.{NAMESPACE}.svc"], container["image"], mount["mountPath"],
                       [expand(text, variables) for text in container["args"]],
                       [probe_of(container, f"{kind}Probe")
                        for kind in ("startup", "liveness", "readiness")])


class Cluster:
    """Nodes on machines of their own, which share the files of the image."""

    def __init__(self, image: Image, network: Network, title: str, nodes: list[Node]) -> None:
        self.image, self.network = image, network
        # Controllers first; brokers need them as long as they live.
        self.nodes = sorted(nodes, key=lambda node: node.command[0], reverse=True)
        self.places = [f"{title}-{number}" for number in range(len(nodes))]
        hosts = "127.0.0.1 localhost\n"
        for place, node in zip(self.places, self.nodes):
            assert node.image == image.name.rpartition("/")[2], node.image
            hosts += f"{network.add(place)} {' '.join(node.names)}\n"
            # An empty volume is given the owner of the folder in the image.
            must("cp", "-a", image.root + node.volume, self.volume(place))
        with open(f"{image.root}/etc/hosts", "w", encoding="utf-8") as file:
            file.write(hosts)
        self.running = []
        for number, (place, node) in enumerate(zip(self.places, self.nodes)):
            with open(f"{LOGS}/{place}.log", "w", encoding="utf-8") as log:
                self.running.append(self.start(number, node.command, stderr=log))

    def volume(self, place: str) -> str:
        return isolate.scratch(f"volume-{place}")

    def start(self, number: int, command: list[str], **how: Any) -> subprocess.Popen[str]:
        place, root, mounted = self.places[number], self.image.root, self.nodes[number].volume
        return subprocess.Popen(
            [*self.network.inside(place), "unshare", "--mount", "sh", "-ec", INSIDE, "sh",
             self.volume(place), root + mounted, self.image.config["User"], root, *command],
            env=self.image.env, text=True, **how)

    def run(self, number: int, command: list[str], text: str = "") -> str:
        started = self.start(number, command, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                             stderr=subprocess.STDOUT)
        output: str = started.communicate(text)[0]
        assert started.returncode == 0, f"{' '.join(command)}: {output}"
        return output

    def check(self) -> None:
        broker = len(self.nodes) - 1
        server = ["-b", f"{self.nodes[broker - 1].names[0]}:9092"]
        self.run(broker, ["craft", "ready", "--brokers", "3", "--timeout", "30", *server])
        self.run(broker, ["craft", "topic", "create", "greetings", *server])
        self.run(broker, ["craft", "produce", "greetings", *server], "hello\n")
        read = ["craft", "consume", "greetings", "--from-beginning", "--until-end", *server]
        assert self.run(broker, read).splitlines()[0] == "hello"
        self.run(broker, ["craft", "ready", "--in-sync", "--timeout", "30", *server])
        for number, node in enumerate(self.nodes):
            if not node.health[0].startswith("http"):
                self.run(number, node.health)
                continue
            for address in node.health:
                must(*self.network.inside(self.places[number]), sys.executable, "-c",
                     f"import urllib.request; urllib.request.urlopen('{address}', timeout=5)")

    def stop(self) -> None:
        for node in reversed(self.running):
            node.terminate()
            assert node.wait(60) == 0, node.returncode


def body(archive: str) -> int:
    began = time.monotonic()
    image = Image(archive, isolate.scratch())
    network = Network()
    for title, nodes in ("compose", from_compose(image)), ("manifests", from_manifests()):
        cluster = Cluster(image, network, title, list(nodes))
        assert len(cluster.nodes) == 6, cluster.nodes
        cluster.check()
        cluster.stop()
        print(f"ok {time.monotonic() - began:6.1f}s  {title}", flush=True)
    return 0


def main() -> None:
    archives = sys.argv[1:] or glob.glob(f"{LOGS}/craft_*.tar")
    tools = [tool for tool in ("podman", "docker-compose", "nft") if not shutil.which(tool)]
    why = isolate.why_not() or ("no image: make image" if not archives else
                                f"missing: {' '.join(tools)}" if tools else None)
    if why:
        print(why)
        raise SystemExit(SKIPPED)
    os.makedirs(LOGS, exist_ok=True)
    raise SystemExit(isolate.run(lambda: body(os.path.abspath(archives[0]))))


if __name__ == "__main__":
    main()
