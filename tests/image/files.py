"""The services of Compose files and of Kubernetes manifests."""
import os
import re
from collections.abc import Iterator
from typing import Any

import yaml  # type: ignore[import]
from engine import Service
from isolate import must

NAMESPACE = "events"


def from_compose(path: str, image: str, volume: str) -> Iterator[Service]:
    """`volume` is the image's one that named volumes may be mounted on."""
    compose = yaml.safe_load(must("env", f"IMAGE={image}", "docker-compose", "--file", path,
                                  "config"))
    for name, service in compose["services"].items():
        assert service["image"] == image, service["image"]
        mounts = {}
        for source, target, *_ in (text.split(":") for text in service.get("volumes", [])):
            if os.path.isabs(source):
                mounts[target] = source
            else:
                assert source in compose["volumes"] and target == volume, source
        ports = [(port["published"], port["target"]) if isinstance(port, dict)
                 else re.findall(r"(\d+):(\d+)(?:/tcp)?$", port)[0]
                 for port in service.get("ports", [])]
        env = {key: str(value) for key, value in service.get("environment", {}).items()}
        yield Service([service.get("hostname", name), name], env, mounts=mounts,
                      command=service.get("command", []),
                      ports={int(outer): int(inner) for outer, inner in ports},
                      health=service.get("healthcheck", {}).get("test", [])[1:])


def expand(text: str, variables: dict[str, str]) -> str:
    """As Kubernetes does it; a name that is not there fails."""
    return re.sub(r"\$\((\w+)\)", lambda found: variables[found[1]], text)


def probe_of(container: dict[str, Any], kind: str) -> str:
    asked = container[kind]["httpGet"]
    port = {port["name"]: port["containerPort"] for port in container["ports"]}[asked["port"]]
    return f"http://127.0.0.1:{port}{asked['path']}"


def from_manifests(path: str, image: str, volume: str) -> Iterator[Service]:
    with open(path, encoding="utf-8") as file:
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
        assert container["image"] == image and mount["mountPath"] == volume, name
        probes = [probe_of(container, f"{kind}Probe")
                  for kind in ("startup", "liveness", "readiness")]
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
            yield Service([short, f"{short}.{NAMESPACE}.svc"], env=variables,
                          command=[expand(text, variables) for text in container["args"]],
                          health=["sh", "-ec", 'for url; do wget -qO- "$url"; done', "sh", *probes])
