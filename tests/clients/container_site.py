"""Stand-ins for `docker compose` and `kubectl`, enough for the files of packaging/migrate.

A service or pod is a machine of harness/machine.py, whose /var/lib/kafka/data is its volume. An
image is a program: `craft run`, or Apache Kafka with the file that Confluent's image would
write."""
from __future__ import annotations

import os
import re
import shutil
import subprocess
import urllib.request
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import yaml  # type: ignore[import]

from kafka_site import LEAN_JVM, SERVER, Site, properties
from nodes import TOOL

from lib import BIN, DIR, ROOT, check_output, wait_for  # isort: skip (kafka_site.py finds it)
from harness.machine import Machine, Unit  # isort: skip

VOLUME = "/var/lib/kafka/data"
RELEASES = {"confluentinc/cp-kafka:7.9.1": "3.9.1", "confluentinc/cp-kafka:6.2.15": "2.8.2"}
SMALL = {"KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS": "3",
         "KAFKA_LOG_CLEANER_DEDUPE_BUFFER_SIZE": "8388608"}


@dataclass
class Container:
    image: str
    env: dict[str, str]
    args: list[str] = field(default_factory=list)


class ContainerSite(Site):
    title: str  # of its blocks in the manual
    numbers: tuple[int, ...]
    host: str  # a format

    def __init__(self) -> None:
        self.dir = os.path.join(DIR, f"rolling-{self.title}")
        shutil.rmtree(self.dir, ignore_errors=True)
        self.files = Path(shutil.copytree(f"{ROOT}/packaging/migrate", f"{self.dir}/files"))
        hosts = [self.host.format(kind=kind, number=number)
                 for kind in ("kafka", "controller") for number in self.numbers] + ["zookeeper"]
        self.named = {host.split(".")[0]: Machine(self.dir, number)
                      for number, host in enumerate(hosts, 1)}
        everyone = list(self.named.values())
        self.machines, self.ensemble = everyone[:3], everyone[-1:]
        self.running: dict[str, Container] = {}
        self.bootstrap = ",".join(f"{machine.address}:9092" for machine in self.machines)
        self.secured, self.lasting, self.login, self.client_words = False, set(), {}, []
        self.environment = dict(os.environ)
        table = "127.0.0.1 localhost\n" + "".join(
            f"{machine.address} {host}\n" for machine, host in zip(everyone, hosts))
        for machine in everyone:
            machine.write("/etc/hosts", table)
            os.makedirs(machine.path(VOLUME))
        assert os.getpid() == 1, "the clients' /etc/hosts needs the mounts of enter_world()"
        Path(self.dir, "hosts").write_text(table)
        subprocess.run(["mount", "--bind", f"{self.dir}/hosts", "/etc/hosts"], check=True)
        self.install_zookeeper(self.named["zookeeper"])

    def __exit__(self, kind: Any, *_: object) -> None:
        self.machines = list(self.named.values())
        super().__exit__(kind)

    def start(self) -> None:
        self.named["zookeeper"].units["zookeeper"].start()
        with self.zookeeper():
            self.start_kafka()
        self.wait_until_served()

    def start_kafka(self) -> None:
        raise NotImplementedError

    def type(self, line: str) -> str:
        """A line of the manual; its output."""
        raise NotImplementedError

    def command(self, name: str, container: Container) -> list[str]:
        env = SMALL | container.env
        if container.image not in RELEASES:
            assert container.image.split(":") == self.output(
                [f"{BIN}/craft", "--version"], "").split()[:2], container.image
            return ["env", *map("=".join, env.items()), *(container.args or ["craft", "run"])]
        assert not container.args, f"{container.image} cannot run {container.args}"
        self.named[name].write(SERVER, properties({
            "log.dirs": VOLUME,
            "listeners": re.sub("//[^:]*", "//0.0.0.0", env["KAFKA_ADVERTISED_LISTENERS"]),
            **{key.removeprefix("KAFKA_").lower().replace("_", "."): value
               for key, value in env.items() if key.startswith("KAFKA_")}}))
        return ["env", f"KAFKA_RELEASE={RELEASES[container.image]}",
                f"KAFKA_JVM_PERFORMANCE_OPTS={' '.join(LEAN_JVM)}", TOOL, "--class", "kafka.Kafka",
                SERVER]

    def run(self, name: str, container: Container, status: int = 0) -> str:
        """To its end, on the volume of `name`."""
        process = self.named[name].launch(self.command(name, container), stdout=subprocess.PIPE,
                                          stderr=subprocess.STDOUT)
        said = process.communicate(timeout=300)[0].decode()
        with open(f"{self.dir}/commands.log", "a", encoding="utf-8") as log:
            log.write(f"{name}$ {' '.join(container.args) or container.image}\n{said}")
        check_output(name, said)
        assert process.returncode == status, f"{container}: exit {process.returncode}:\n{said}"
        return said

    def execute(self, name: str, args: list[str], status: int = 0) -> str:
        running = self.running[name]
        return self.run(name, Container(running.image, running.env, args), status)

    def launch(self, name: str, container: Container) -> None:
        self.stop(name)
        machine = self.named[name]
        machine.units[name] = Unit(machine, name, self.command(name, container),
                                   may_restart=lambda: False)
        machine.units[name].start()
        self.running[name] = container

    def stop(self, name: str) -> None:
        if name in self.running:
            self.named[name].units[name].stop()


class Compose(ContainerSite):
    title, numbers, host = "Compose", (1, 2, 3), "{kind}-{number}"

    def start_kafka(self) -> None:
        (self.files / ".env").touch()
        self.type("docker compose up -d kafka-1 kafka-2 kafka-3")

    def service(self, name: str, assignments: str, args: list[str]) -> Container:
        given = dict(pair.split("=") for pair in
                     f"{(self.files / '.env').read_text()} {assignments}".split())
        compose = yaml.safe_load(re.sub(r"\$\{(\w+):-(.*?)\}", lambda m: given.get(m[1], m[2]),
                                        (self.files / "compose.yml").read_text()))
        service = compose["services"][name]
        assert service["volumes"] == [f"{name}:{VOLUME}"] and name in compose["volumes"]
        return Container(service["image"], service["environment"], args)

    def type(self, line: str) -> str:
        assignments, _, words = line.partition("docker compose ")
        match words.split():
            case ["up", "-d", *names]:
                for name in names:
                    self.launch(name, self.service(name, assignments, []))
            case ["stop", name]:
                self.stop(name)
            case ["exec", name, *args]:
                return self.execute(name, args)
            case ["run", "--rm", name, *args]:
                return self.run(name, self.service(name, assignments, args))
            case _:
                assert line.endswith(" .env"), line
                subprocess.run(["sh", "-ec", line], cwd=self.files, check=True)
        return ""


def merged(old: Any, patch: Any) -> Any:
    """A strategic merge: null deletes, lists of named items merge, and others are replaced."""
    if isinstance(patch, dict):
        both = {**(old or {}), **{key: merged((old or {}).get(key), patch[key]) for key in patch}}
        return {key: value for key, value in both.items() if value is not None}
    if isinstance(patch, list) and isinstance(patch[0], dict) and "name" in patch[0]:
        return list(merged({item["name"]: item for item in old or []},
                           {item["name"]: item for item in patch}).values())
    return patch


class Kubernetes(ContainerSite):
    title, numbers, host = "Kubernetes", (0, 1, 2), "{kind}-{number}.{kind}"

    def start_kafka(self) -> None:
        self.objects: dict[tuple[str, str], Any] = {}
        self.type("kubectl apply -f kafka.yml")

    def container(self, spec: dict[str, Any], index: str) -> Container:
        assert spec["volumeMounts"] == [{"name": "data", "mountPath": VOLUME}]
        fields = {"metadata.labels['apps.kubernetes.io/pod-index']": index}
        env: dict[str, str] = {}
        for source in spec["envFrom"]:
            env |= self.objects["ConfigMap", source["configMapRef"]["name"]]["data"]
        for each in spec.get("env", []):
            env[each["name"]] = (
                re.sub(r"\$\((\w+)\)", lambda found: env[found[1]], each["value"])
                if "value" in each else fields[each["valueFrom"]["fieldRef"]["fieldPath"]])
        return Container(spec["image"], env, spec.get("args", []))

    def create_pod(self, pod: str) -> None:
        name, index = pod.split("-")
        spec = self.objects["StatefulSet", name]["spec"]
        template = spec["template"]
        assert spec["serviceName"] == name
        assert self.objects["Service", name]["spec"]["selector"] == template["metadata"]["labels"]
        for init in template["spec"].get("initContainers", []):
            self.run(pod, self.container(init, index))
        [main] = template["spec"]["containers"]
        self.launch(pod, self.container(main, index))

    def apply(self, each: dict[str, Any]) -> None:
        name = each["metadata"]["name"]
        self.objects[each["kind"], name] = each
        for index in range(each["spec"]["replicas"] if each["kind"] == "StatefulSet" else 0):
            self.create_pod(f"{name}-{index}")

    def get(self, pod: str, port: int, path: str) -> str:
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open(f"http://{self.named[pod].address}:{port}{path}", timeout=60) as page:
            return str(page.read().decode())

    def wait_until_ready(self, name: str) -> None:
        [main] = self.objects["StatefulSet", name]["spec"]["template"]["spec"]["containers"]
        wait_for(lambda: all(self.get(f"{name}-{index}", **main["readinessProbe"]["httpGet"])
                             for index in self.numbers), 120, f"the pods of {name}")

    def type(self, line: str) -> str:
        match line.removeprefix("kubectl ").split():
            case ["apply", "-f", file]:
                for each in yaml.safe_load_all((self.files / file).read_text()):
                    self.apply(each)
            case ["rollout", "status", "statefulset", name]:
                self.wait_until_ready(name)
            case ["patch", "statefulset", name, "--patch-file", file]:
                key = "StatefulSet", name
                self.objects[key] = merged(self.objects[key],
                                           yaml.safe_load((self.files / file).read_text()))
                assert self.objects[key]["spec"]["updateStrategy"] == {"type": "OnDelete"}
            case ["delete", "pod", name]:
                self.stop(name)
                self.create_pod(name)
            case ["exec", name, "--", *args]:
                return self.execute(name, args)
            case _:
                raise AssertionError(line)
        return ""
