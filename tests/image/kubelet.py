"""A stand-in for the kubelet, the scheduler, DNS, node ports and storage, for one namespace.

Each pod is a container of engine.py, with a new address. It gets its environment, volumes, user,
preStop hook, grace period and restarts. An unready pod is probed each second, and a failed liveness
probe only makes it unready. Resources and affinities are ignored: pod N goes to zone N.
"""
import base64
import os
import re
import shlex
import signal
import ssl
import subprocess
import tempfile
import threading
import time
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import closing, suppress
from http.client import HTTPConnection, HTTPException, HTTPSConnection
from pathlib import Path

import isolate
from control_plane import ZONES, ControlPlane, Object
from engine import Container, Image, Service
from network import Network

PERIOD_S = 1
# For a pod that names no user, as OpenShift does it.
ASSIGNED = {"runAsUser": 1000680000, "runAsGroup": 0, "fsGroup": 0}
UNVERIFIED = ssl._create_unverified_context()  # as in the kubelet's probes


def expand(text: str, variables: dict[str, str]) -> str:
    """As Kubernetes does it, but a name that is not there fails."""
    return re.sub(r"\$\$|\$\((\w+)\)", lambda found: variables[found[1]] if found[1] else "$", text)


class Pod:
    def __init__(self, kubelet: "Kubelet", pod: Object) -> None:
        self.kubelet, self.api = kubelet, kubelet.api
        self.name, self.uid = pod["metadata"]["name"], pod["metadata"]["uid"]
        self.path = f"{kubelet.path}/pods/{self.name}"
        self.metadata, self.spec = pod["metadata"], pod["spec"]
        [self.wanted] = self.spec["containers"]
        self.deleted = threading.Event()
        self.reported: tuple[str, bool] | None = None
        self.security = ASSIGNED | self.spec["securityContext"]
        self.directories = {each["name"]: self.directory_of(each) for each in self.spec["volumes"]}
        self.update_volumes()
        self.container = Container(kubelet.image, kubelet.network, self.service(), "")

    # ---- from its specification ----
    def data_of(self, kinds: str, name: str, source: Object) -> dict[str, str]:
        """Of a ConfigMap or Secret."""
        status, found = self.api.request("GET", f"{self.kubelet.path}/{kinds}/{name}")
        assert status == 200 or source.get("optional"), (self.name, found)
        data = {key: base64.b64decode(text).decode() if kinds == "secrets" else text
                for key, text in found.get("data", {}).items()}
        if "items" in source and data:
            return {item["path"]: data[item["key"]] for item in source["items"]}
        return data

    def value_of(self, source: Object) -> str | None:
        if key := source.get("configMapKeyRef"):
            data = self.data_of("configmaps", key["name"], key)
            return data.get(key["key"]) if key.get("optional") else data[key["key"]]
        field = source["fieldRef"]["fieldPath"].removeprefix("metadata.")
        label = re.fullmatch(r"labels\['(.+)'\]", field)
        return str(self.metadata["labels"].get(label[1], "") if label else self.metadata[field])

    def files_of(self, volume: Object) -> dict[str, str]:
        if source := volume.get("configMap"):
            return self.data_of("configmaps", source["name"], source)
        if source := volume.get("secret"):
            return self.data_of("secrets", source.get("secretName") or source["name"], source)
        if volume.get("name", "").startswith("kube-api-access-"):
            return {}  # the API server adds it; this control plane publishes no CA for it
        return {name: text for part in volume.get("projected", {}).get("sources", [])
                for name, text in self.files_of(part).items()}

    def update_volumes(self) -> None:
        """The files are links into a directory that is replaced, as the kubelet writes them."""
        for volume in self.spec["volumes"]:
            path, files = self.directories[volume["name"]], self.files_of(volume)
            if files:
                data = Path(tempfile.mkdtemp(dir=path, prefix=".."))
                data.chmod(0o755)
                for name, text in files.items():
                    (data / name).write_text(text)
                    if not (path / name).is_symlink():
                        (path / name).symlink_to(f"..data/{name}")
                (path / "..next").symlink_to(data.name)
                (path / "..next").replace(path / "..data")
                path.chmod(0o755)

    def directory_of(self, volume: Object) -> Path:
        if claim := volume.get("persistentVolumeClaim"):
            found = self.kubelet.get(f"persistentvolumeclaims/{claim['claimName']}")
            path = Path(isolate.scratch(found["metadata"]["uid"]))
            (path / "lost+found").mkdir(0o700, parents=True, exist_ok=True)
        else:
            path = Path(tempfile.mkdtemp(dir=isolate.scratch()))
        os.chown(path, 0, self.security["fsGroup"])
        path.chmod(0o2775)
        return path

    def service(self) -> Service:
        env: dict[str, str] = {}
        for each in self.wanted["env"]:
            value = (self.value_of(each["valueFrom"]) if "valueFrom" in each
                     else expand(each["value"], env))
            if value is not None:
                env[each["name"]] = value
        names = [self.name]
        if subdomain := self.spec.get("subdomain"):
            names += [host + domain for host in (f"{self.name}.{subdomain}", subdomain)
                      for domain in ("", f".{self.metadata['namespace']}.svc")]
        return Service(
            names, env, [expand(word, env) for word in self.wanted["args"]],
            mounts={mount["mountPath"]: str(self.directories[mount["name"]])
                    for mount in self.wanted["volumeMounts"]},
            ports={port["nodePort"]: port["targetPort"]
                   for service in self.kubelet.get("services")["items"]
                   if service["spec"]["selector"].items() <= self.metadata["labels"].items()
                   for port in service["spec"]["ports"] if "nodePort" in port},
            user="{runAsUser}:{runAsGroup}".format(**self.security),
            is_read_only=self.wanted["securityContext"]["readOnlyRootFilesystem"])

    # ---- while it runs ----
    def http_status(self, get: Object, timeout_s: float = 5, host: str = "localhost") -> int | None:
        ports = {port["name"]: port["containerPort"] for port in self.wanted["ports"]}
        address = f"{self.container.address}:{ports.get(get['port'], get['port'])}"
        with suppress(OSError, HTTPException), closing(
                HTTPSConnection(address, timeout=timeout_s, context=UNVERIFIED)
                if get["scheme"] == "HTTPS" else HTTPConnection(address, timeout=timeout_s)) as to:
            to.request("GET", get["path"], headers={"Host": host})
            return to.getresponse().status
        return None

    def report(self, phase: str, is_ready: bool = False) -> None:
        if self.reported != (phase, is_ready):
            now = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
            ready = {"type": "Ready", "status": str(is_ready), "lastTransitionTime": now}
            self.api.must("PATCH", f"{self.path}/status",
                          {"status": {"phase": phase, "conditions": [ready]}})
            self.reported = phase, is_ready

    def start(self) -> None:
        self.container.log = f"{self.kubelet.logs}-{self.name}-{time.strftime('%H%M%S')}.log"
        self.container.start()
        # What `kubectl exec` would do.
        Path(isolate.scratch(f"exec-{self.name}")).write_text(
            f'exec nsenter --target "$(pgrep -P {self.container.process.pid})" --mount --uts --net '
            f'--pid {shlex.join(self.container.entering([]))} "$@"')

    def terminate(self) -> None:
        grace_s = self.metadata.get("deletionGracePeriodSeconds", 0)
        if grace_s > 0 and self.container.process.poll() is None:
            hook = self.wanted.get("lifecycle", {}).get("preStop", {})
            if "httpGet" in hook:
                self.http_status(hook["httpGet"], grace_s)
            elif "exec" in hook:
                self.container.execute(*hook["exec"]["command"])
            os.kill(int(self.container.pid()), signal.SIGTERM)
            try:
                assert self.container.process.wait(grace_s) == 0, self.container.log
            except subprocess.TimeoutExpired:
                assert grace_s < self.spec["terminationGracePeriodSeconds"], self.container.log

    def run(self) -> None:
        probes = [value["httpGet"] for name, value in self.wanted.items() if name.endswith("Probe")]
        ready_s = self.wanted.get("readinessProbe", {}).get("periodSeconds", PERIOD_S)
        while not self.deleted.wait(ready_s if self.reported == ("Running", True) else PERIOD_S):
            status = self.container.process.poll()
            if status is None:
                self.report("Running", all(self.http_status(get) == 200 for get in probes))
            elif self.spec["restartPolicy"] == "Never":
                self.report("Failed" if status else "Succeeded")
                break
            else:
                self.kubelet.crashes.append(self.container.log)
                self.report("Running")
                self.start()
        self.terminate()


class Kubelet:
    def __init__(self, api: ControlPlane, image: Image, network: Network, namespace: str) -> None:
        self.api, self.image, self.network = api, image, network
        self.path, self.logs = f"namespaces/{namespace}", f"{api.logs}/{namespace}"
        self.pods: dict[str, Pod] = {}
        self.held: set[str] = set()  # pods of these names stay pending
        self.crashes: list[str] = []  # the logs of containers that exited by themselves
        self.closed = threading.Event()
        self.threads = ThreadPoolExecutor(32)
        self.runs: dict[str, Future[None]] = {}
        self.loop = self.threads.submit(self.run)

    def get(self, path: str) -> Object:
        return dict(self.api.must("GET", f"{self.path}/{path}"))

    def publish_names(self) -> None:
        containers = [pod.container for pod in self.pods.values()]
        text = "127.0.0.1 localhost\n" + "".join(
            f"{each.address} {' '.join(each.service.names)}\n" for each in containers)
        for container in containers:
            container.write("/etc/hosts.new", text)
            os.rename(f"{container.root}/etc/hosts.new", f"{container.root}/etc/hosts")
        # For the test's own clients. A mounted file cannot be replaced, so its size is fixed.
        with open(isolate.scratch("hosts"), "r+", encoding="utf-8") as file:
            file.write(text.ljust(4095) + "\n")

    def is_schedulable(self, pod: Object) -> bool:
        claims = {claim["metadata"]["name"] for claim in self.get("persistentvolumeclaims")["items"]
                  if "deletionTimestamp" not in claim["metadata"]}
        return pod["metadata"]["name"] not in self.held and all(
            volume["persistentVolumeClaim"]["claimName"] in claims
            for volume in pod["spec"]["volumes"] if "persistentVolumeClaim" in volume)

    def sync(self, pod: Object) -> None:
        metadata = pod["metadata"]
        name, is_deleted = metadata["name"], "deletionTimestamp" in metadata
        path = f"{self.path}/pods/{name}"
        if name in self.pods:
            self.pods[name].metadata = metadata
            if is_deleted:
                self.pods[name].deleted.set()
        elif is_deleted:
            self.api.request("DELETE", path, {"gracePeriodSeconds": 0,
                                              "preconditions": {"uid": metadata["uid"]}})
        elif "nodeName" not in pod["spec"] and self.is_schedulable(pod):
            index = int(metadata["labels"].get("apps.kubernetes.io/pod-index", 0))
            self.api.must("POST", f"{path}/binding", {
                "metadata": {"name": name},
                "target": {"kind": "Node", "name": ZONES[index % len(ZONES)]}})
            new = self.pods[name] = Pod(self, self.get(f"pods/{name}"))
            self.publish_names()
            new.start()
            self.runs[name] = self.threads.submit(new.run)

    def run(self) -> None:
        while not self.closed.wait(PERIOD_S):
            for name in [name for name, run in self.runs.items() if run.done()]:
                self.runs.pop(name).result()
                self.pods.pop(name).container.remove()
                self.publish_names()
            for pod in self.get("pods")["items"]:
                self.sync(pod)

    def check(self) -> None:
        """Raises what went wrong on its threads."""
        if self.loop.done():
            self.loop.result()

    def close(self) -> None:
        self.closed.set()
        self.loop.exception()
        for pod in self.pods.values():
            pod.deleted.set()
        self.threads.shutdown()
        for pod in self.pods.values():
            pod.container.remove()
        self.check()
