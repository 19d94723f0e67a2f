"""Counts the instructions of a running broker, for acls.py and metrics.py."""
import os
import re
import subprocess
from collections.abc import Callable
from pathlib import Path

from lib import BIN, Cluster

BROKER = "broker-1"


def require_functions(profile: str, *functions: str) -> None:
    """Callgrind silently counts nothing for a function that was renamed or inlined."""
    counted = set(re.findall(r"(?m)^c?fn=\(\d+\) (\w+)", profile))
    assert counted >= set(functions), f"the profile lacks {sorted(set(functions) - counted)}"


class CountedBroker:
    """Restarts the cluster's broker under callgrind, which has these options."""

    def __init__(self, cluster: Cluster, *options: str) -> None:
        self.dir = Path(cluster.dir, "callgrind")
        self.dir.mkdir()
        self.profiles = 0
        for program in "craft", "craft-controller":
            (self.dir / program).symlink_to(os.path.join(BIN, program))
        script = self.dir / "craft-broker"
        script.write_text(f"#!/bin/sh\nexec valgrind --tool=callgrind --instr-atstart=no "
                          f"{' '.join(options)} --callgrind-out-file={self.dir}/profile "
                          f'{BIN}/craft-broker "$@"\n')
        script.chmod(0o755)
        cluster.stop(BROKER)
        cluster.must("start", BROKER, *cluster.options_of(BROKER), "--bin", str(self.dir))
        self.pid = Path(cluster.dir, BROKER + ".pid").read_text().strip()

    def control(self, option: str) -> None:
        subprocess.run(["callgrind_control", option, self.pid], check=True, capture_output=True)

    def profile(self, work: Callable[[], None]) -> str:
        """Of the second of two runs, so that what happens only once is left out."""
        work()
        self.control("--instr=on")
        work()
        self.control("--dump")
        self.control("--instr=off")
        self.profiles += 1
        return (self.dir / f"profile.{self.profiles}").read_text()
