"""The chart on a Kubernetes of one node, with a real scheduler, kubelet and containerd. dnsmasq
serves the pods' names, and the volumes are directories. guest.py runs this."""
import json
import os
import signal
import subprocess
import threading
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from control_plane import ControlPlane
from engine import wait_for
from inside import DEADLINE_S, Numbers, block_with, run_cases, say, shell, start

PAGE = "docs/operators/kubernetes.md"
ADDRESS = "10.88.0.1"
BROKERS = {f"craft-broker-{index}" for index in range(3)}
CONTROLLERS = {f"craft-controller-{index}" for index in range(3)}
CTR = "ctr --namespace k8s.io"
CONTAINERD = """version = 2
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "docker.io/library/craft:pause"
[plugins."io.containerd.grpc.v1.cri".cni]
bin_dir = "/usr/lib/cni"
conf_dir = "/run/networks"
[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
runtime_type = "io.containerd.runc.v2"
options = {BinaryName = "/usr/bin/crun"}
"""
NETWORK = {"cniVersion": "0.4.0", "name": "pods", "type": "bridge", "bridge": "pods",
           "ipam": {"type": "host-local", "subnet": "10.88.0.0/24"}}
KUBELET = {"apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration",
           "authentication": {"anonymous": {"enabled": True}, "webhook": {"enabled": False}},
           "authorization": {"mode": "AlwaysAllow"}, "cgroupDriver": "cgroupfs",
           "clusterDNS": [ADDRESS], "clusterDomain": "cluster.local", "resolvConf": "",
           "makeIPTablesUtilChains": False}
# The guest has one core. All other values are the chart's defaults.
REQUESTS = ",".join(f"{role}.resources.requests.{request}" for role in ("brokers", "controllers")
                    for request in ("cpu=150m", "memory=256Mi"))


def start_kubernetes() -> None:
    os.mkdir("/run/networks")
    Path("/run/networks/pods.conf").write_text(json.dumps(NETWORK))
    Path("/run/containerd.toml").write_text(CONTAINERD)
    Path("/run/kubelet.json").write_text(json.dumps(KUBELET))
    shell(f"""ip link add pods address 02:00:00:00:00:01 up type bridge
        ip address add {ADDRESS}/24 dev pods
        echo search cluster.local >> /etc/resolv.conf""")
    start("containerd", "--config=/run/containerd.toml")
    api = ControlPlane("/var/log", "nodelifecycle", "persistentvolume-binder")
    os.environ["KUBECONFIG"] = api.kubeconfig
    shell(f"""for file in pause.tar build/image/*.tar; do {CTR} images import $file; done
        image=$({CTR} images list -q | grep 'craft:[0-9]')
        {CTR} images tag $image docker.io/library/craft:next
        {CTR} images mount $image /mnt""")
    start("kube-scheduler", f"--kubeconfig={api.kubeconfig}", "--secure-port=0",
          "--leader-elect=false")
    start("kubelet", f"--kubeconfig={api.kubeconfig}", "--config=/run/kubelet.json",
          f"--node-ip={ADDRESS}")
    api.must("PATCH", "namespaces/default",
             {"metadata": {"labels": {"pod-security.kubernetes.io/enforce": "restricted"}}})
    for index in range(len(BROKERS | CONTROLLERS)):
        os.mkdir(f"/srv/{index}")
        api.must("POST", "persistentvolumes", {"metadata": {"name": f"disk-{index}"}, "spec": {
            "accessModes": ["ReadWriteOnce"], "capacity": {"storage": "100Gi"},
            "local": {"path": f"/srv/{index}"},
            "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [
                {"key": "kubernetes.io/hostname", "operator": "Exists"}]}]}}}})
    wait_for(lambda: api.must("GET", "nodes")["items"], lambda: "see kubelet.log")


@dataclass(frozen=True)
class Pod:
    uid: str
    address: str
    is_ready: bool  # and not terminating
    restarts: int


class Release:
    """The installed chart. A watch sees every change of its pods, and keeps their names in DNS."""

    def __init__(self) -> None:
        self.pods: dict[str, Pod] = {}
        self.history: list[set[str]] = []  # the unready pods after each change
        self.changed = threading.Condition()
        self.numbers = Numbers("craft-broker.default.svc:9092")
        threading.Thread(target=self.watch, daemon=True).start()

    def install(self) -> None:
        shell('craft() { chroot /mnt craft "$@"; }; '
              f'{block_with(PAGE, "--new-id").strip()} --set {REQUESTS}')
        self.wait(lambda: not self.unready())
        assert not self.restarted(), self.pods
        shell("kubectl exec craft-broker-0 -- craft topic create numbers --partitions 6")

    def watch(self) -> None:
        events = subprocess.Popen(
            ["kubectl", "get", "--raw", "/api/v1/pods?watch=true&labelSelector=app"],
            stdout=subprocess.PIPE).stdout
        assert events is not None
        for line in events:
            found = json.loads(line)["object"]
            metadata, status = found["metadata"], found["status"]
            is_ready = any(each["type"] == "Ready" and each["status"] == "True"
                           for each in status.get("conditions", []))
            self.record(metadata["name"], Pod(
                metadata["uid"], status.get("podIP", ""),
                is_ready and "deletionTimestamp" not in metadata,
                sum(each["restartCount"] for each in status.get("containerStatuses", []))))

    def record(self, name: str, pod: Pod) -> None:
        with self.changed:
            self.pods[name] = pod
            self.publish_names()
            if self.history[-1:] != [self.unready()]:
                self.history.append(self.unready())
                say(f"        unready: {' '.join(sorted(self.unready())) or 'none'}")
            self.changed.notify_all()

    def publish_names(self) -> None:
        with open("/run/hosts.new", "w", encoding="utf-8") as file:
            for name, pod in self.pods.items():
                service = f"{name.rpartition('-')[0]}.default.svc.cluster.local"
                if pod.address:
                    file.write(f"{pod.address} {name}.{service} {service}\n")
        os.rename("/run/hosts.new", "/run/hosts")
        os.kill(int(Path("/run/dnsmasq.pid").read_text()), signal.SIGHUP)

    def unready(self) -> set[str]:
        return (BROKERS | CONTROLLERS) - {name for name, pod in self.pods.items() if pod.is_ready}

    def restarted(self) -> set[str]:
        return {name for name, pod in self.pods.items() if pod.restarts}

    def wait(self, condition: Callable[[], bool]) -> None:
        with self.changed:
            assert self.changed.wait_for(condition, DEADLINE_S), self.pods

    def check_disruption(self, script: str, affected: set[str]) -> None:
        """Under load, the script replaces or restarts just these pods, one of a role at a time."""
        before, first = dict(self.pods), len(self.history)
        with self.numbers.load():
            shell(script)
            self.wait(lambda: not self.unready()
                      and all(self.pods[name] != before[name] for name in affected))
        for unready in self.history[first:]:
            assert unready <= affected, unready
            assert len(unready & BROKERS) <= 1 and len(unready & CONTROLLERS) <= 1, unready


def a_killed_broker_is_restarted(release: Release) -> None:
    uid = release.pods["craft-broker-1"].uid
    release.check_disruption(f"kill -9 $(cat /sys/fs/cgroup/kubepods/*/pod{uid}/*/cgroup.procs)",
                             {"craft-broker-1"})
    assert release.restarted() == {"craft-broker-1"}


def both_roles_roll_at_the_same_time(release: Release) -> None:
    release.check_disruption("helm upgrade craft packaging/chart --reuse-values "
                             "--set image=craft:next", BROKERS | CONTROLLERS)
    assert not release.restarted(), release.pods


def an_update_does_not_wait_for_a_broker_that_is_down(release: Release) -> None:
    """The manual warns of this. Writes go on while the preStop hook delays the second stop."""
    shell("kubectl exec craft-broker-0 -- touch hold; kubectl delete pod craft-broker-0")
    shell("! kubectl rollout status statefulset craft-broker --timeout 2s")
    second = release.pods["craft-broker-2"].uid
    shell("kubectl rollout restart statefulset craft-broker")
    release.wait(lambda: release.unready() == {"craft-broker-0", "craft-broker-2"})
    release.numbers.write()
    assert release.pods["craft-broker-2"].uid == second


if __name__ == "__main__":
    start_kubernetes()
    installed = Release()
    installed.install()
    run_cases([a_killed_broker_is_restarted, both_roles_roll_at_the_same_time,
               an_update_does_not_wait_for_a_broker_that_is_down], installed)
