"""The services of Compose files."""
import os
import re
from collections.abc import Iterator

import yaml  # type: ignore[import]
from engine import Service
from isolate import must


def from_compose(path: str, image: str) -> Iterator[Service]:
    compose = yaml.safe_load(must("env", f"IMAGE={image}", "docker-compose", "--file", path,
                                  "config"))
    for name, service in compose["services"].items():
        assert service["image"] == image, service["image"]
        mounts = {}
        for source, target, *_ in (text.split(":") for text in service.get("volumes", [])):
            assert os.path.isabs(source), source
            mounts[target] = source
        ports = [(port["published"], port["target"]) if isinstance(port, dict)
                 else re.findall(r"(\d+):(\d+)(?:/tcp)?$", port)[0]
                 for port in service.get("ports", [])]
        env = {key: str(value) for key, value in service.get("environment", {}).items()}
        yield Service([service.get("hostname", name), name], env, mounts=mounts,
                      command=service.get("command", []),
                      ports={int(outer): int(inner) for outer, inner in ports},
                      health=service.get("healthcheck", {}).get("test", [])[1:])
