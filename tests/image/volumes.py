#!/usr/bin/python3
"""The manual's procedure that grows the chart's volumes, on the real API server and controller
manager. No pod runs and no storage driver, so the claims are bound by hand. Needs root.

    scripts/kubernetes.sh tests/image/volumes.py
"""
import os
import re
import subprocess
from pathlib import Path
from typing import Any

from run import BUILT, CLUSTER_ID, ROOT, SKIPPED  # sets the path

import isolate
from control_plane import ControlPlane
from engine import DEADLINE_S, wait_for

OWN, CLASS = "namespaces/default", "/apis/storage.k8s.io/v1/storageclasses"
HELM = 'helm() { command helm "$@" --no-hooks; }\n'  # the hooks need pods that run


def check() -> int:
    def shell(script: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(["bash", "-c", HELM + script], cwd=ROOT, env=api.env, text=True,
                              capture_output=True, timeout=DEADLINE_S)

    def of_brokers(kinds: str) -> list[Any]:
        return list(api.must("GET", f"{OWN}/{kinds}?labelSelector=app=craft-broker")["items"])

    def stateful_set() -> Any:
        return api.must("GET", f"/apis/apps/v1/{OWN}/statefulsets/craft-broker")

    def owners() -> dict[str, list[str]]:
        return {pod["metadata"]["uid"]: [owner["uid"] for owner in
                                         pod["metadata"].get("ownerReferences", [])]
                for pod in of_brokers("pods")}
    isolate.must("ip", "link", "set", "lo", "up")
    os.makedirs(f"{BUILT}/volumes", exist_ok=True)
    api = ControlPlane(f"{BUILT}/volumes", "garbagecollector")
    [grow] = re.findall(r"```sh grow\n(.*?)```",
                        Path(f"{ROOT}/docs/operators/kubernetes.md").read_text(), re.S)
    api.must("POST", CLASS, {"metadata": {"name": "disks"}, "provisioner": "example.org/none"})
    run = shell(f"helm install craft packaging/chart --set clusterId={CLUSTER_ID},"
                "brokers.storageClass=disks")
    assert run.returncode == 0, run
    wait_for(lambda: len(owners()) == 3, lambda: "three pods")
    for claim in of_brokers("persistentvolumeclaims"):
        api.must("PATCH", f"{OWN}/persistentvolumeclaims/{claim['metadata']['name']}/status",
                 {"status": {"phase": "Bound", "capacity": {"storage": "100Gi"}}})
    before = owners()

    run = shell(grow)
    assert run.returncode != 0 and "resize" in run.stderr and owners() == before, run
    api.must("PATCH", f"{CLASS}/disks", {"allowVolumeExpansion": True})
    wait_for(lambda: shell(grow).returncode == 0, lambda: f"the procedure: {shell(grow)}")
    now = stateful_set()
    claims = [*of_brokers("persistentvolumeclaims"), *now["spec"]["volumeClaimTemplates"]]
    assert [claim["spec"]["resources"]["requests"]["storage"] for claim in claims] == ["200Gi"] * 4
    wait_for(lambda: owners() == dict.fromkeys(before, [now["metadata"]["uid"]]),
             lambda: f"the same pods in the new StatefulSet: {owners()}")
    wait_for(lambda: "updateRevision" in stateful_set()["status"], lambda: "its status")
    assert {pod["metadata"]["labels"]["controller-revision-hash"] for pod in of_brokers("pods")} \
        == {stateful_set()["status"]["updateRevision"]}, "the pods would be replaced"
    print("1 passed, 0 failed, 0 skipped", flush=True)
    return 0


if why := isolate.why_not():
    print(why)
    raise SystemExit(SKIPPED)
raise SystemExit(isolate.run(check))
