"""Kubernetes' real API server and controller manager, with etcd, on the loopback of the test's own
network namespace (isolate.py) or machine (guest.py), with which they end. scripts/kubernetes.sh
provides the programs."""
import json
import os
import secrets
import ssl
import subprocess
import threading
from http.client import HTTPSConnection
from typing import Any

import isolate
from engine import wait_for
from isolate import must

PORT = 6443
ZONES = ["east", "north", "west"]  # each has one node, of the same name
CONTROLLERS = "statefulset,job,disruption,serviceaccount,pvc-protection"
Object = dict[str, Any]


class ControlPlane:
    def __init__(self, logs: str, *more_controllers: str) -> None:
        self.logs, self.home = logs, isolate.scratch("kubernetes")
        self.token = secrets.token_hex()
        self.kubeconfig = f"{self.home}/kubeconfig"
        # All that its programs get, so that nothing can lead them to another cluster.
        self.env = {"PATH": os.environ["PATH"], "HOME": self.home, "KUBECONFIG": self.kubeconfig}
        key, certificate = f"{self.home}/key", f"{self.home}/certificate"
        os.mkdir(self.home)
        must("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
             "-noenc", "-subj", "/CN=api",
             "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", certificate)
        self.lock = threading.Lock()
        self.connection = HTTPSConnection("127.0.0.1", PORT,
                                          context=ssl.create_default_context(cafile=certificate))
        self.write_credentials(certificate)
        self.start("etcd", f"--data-dir={self.home}/etcd")
        self.start("kube-apiserver", "--etcd-servers=http://127.0.0.1:2379",
                   "--bind-address=127.0.0.1", f"--secure-port={PORT}",
                   "--advertise-address=10.0.255.254", "--service-cluster-ip-range=10.96.0.0/24",
                   f"--tls-cert-file={certificate}", f"--tls-private-key-file={key}",
                   f"--token-auth-file={self.home}/tokens", "--authorization-mode=RBAC",
                   "--service-account-issuer=test", f"--service-account-key-file={certificate}",
                   f"--service-account-signing-key-file={key}",
                   "--watch-cache=false",  # it needs a newer etcd than conda-forge has
                   "--feature-gates=PodTopologyLabelsAdmission=true")
        wait_for(self.is_ready, lambda: f"see {logs}/kube-apiserver.log")
        self.start("kube-controller-manager", f"--kubeconfig={self.kubeconfig}", "--secure-port=0",
                   "--leader-elect=false",
                   "--controllers", ",".join([CONTROLLERS, *more_controllers]))

    def write_credentials(self, certificate: str) -> None:
        with open(f"{self.home}/tokens", "w", encoding="utf-8") as file:
            file.write(f"{self.token},test,test,system:masters\n")
        server = {"server": f"https://127.0.0.1:{PORT}", "certificate-authority": certificate}
        with open(self.kubeconfig, "w", encoding="utf-8") as file:
            json.dump({"apiVersion": "v1", "kind": "Config", "current-context": "test",
                       "clusters": [{"name": "test", "cluster": server}],
                       "users": [{"name": "test", "user": {"token": self.token}}],
                       "contexts": [{"name": "test",
                                     "context": {"cluster": "test", "user": "test"}}]}, file)

    def start(self, *command: str) -> None:
        with open(f"{self.logs}/{command[0]}.log", "w", encoding="utf-8") as log:
            subprocess.Popen(command, env=self.env, stdout=log, stderr=log)

    def is_ready(self) -> bool:
        try:
            return self.request("GET", "/readyz")[0] == 200
        except OSError:
            self.connection.close()
            return False

    def request(self, method: str, path: str, body: Object | None = None) -> tuple[int, Any]:
        """A relative path is one of the core API."""
        connection, payload = self.connection, json.dumps(body) if body else None
        kind = "strategic-merge-patch+json" if method == "PATCH" else "json"
        with self.lock:
            connection.request(method, os.path.join("/api/v1", path), payload, {
                "Authorization": f"Bearer {self.token}", "Content-Type": f"application/{kind}"})
            response = connection.getresponse()
            text = response.read()
        return response.status, json.loads(text) if text.startswith(b"{") else text

    def must(self, method: str, path: str, body: Object | None = None) -> Any:
        status, response = self.request(method, path, body)
        assert status < 300, (path, response)
        return response

    def create(self, kinds: str, name: str, labels: dict[str, str]) -> None:
        self.must("POST", kinds, {"metadata": {"name": name, "labels": labels}})
