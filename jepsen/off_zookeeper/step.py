"""One `craft migrate replace` or `revert`, in a thread that is also its service manager."""
import os
import subprocess
import threading
import time

from drivers.driver import CRAFT, Node
from isolate import scratch
from off_zookeeper.cluster import Cluster, old_config
from nemesis.fault import Scene

REQUEST = "service:"
RETRY_S = 1
POLL_S = 0.1


class Step(threading.Thread):
    """The command runs on the broker's machine, so cuts hit it too. It has --force, or it would
    wait until the faults are over. After exit status 1 it is run again, as it says."""

    def __init__(self, cluster: Cluster, scene: Scene, verb: str, node: Node) -> None:
        super().__init__(name=f"{verb} of {node.name}", daemon=True)
        self.cluster, self.scene, self.verb, self.node = cluster, scene, verb, node
        self.drawing = threading.Lock()  # held while a fault chooses its nodes
        self.status: int | None = None  # of the last run
        self.last_line = ""
        self.response = scratch(f"{node.name}.fifo")

    def command(self) -> list[str]:
        """Each service command prints a request, and waits for the response."""
        services = [f"--{verb}-{program}=echo {REQUEST} {verb} {program}; cat {self.response}"
                    for verb in ("start", "stop") for program in ("kafka", "craft")]
        return [*self.scene.network.inside(self.node.name), CRAFT, "migrate", self.verb, "--force",
                "--broker", old_config(self.node), "--config", self.node.config, *services]

    def run(self) -> None:
        os.mkfifo(self.response)
        self.scene.history.nemesis("migrate", [self.verb, self.node.name])
        while (status := self.attempt()) == 1:
            time.sleep(RETRY_S)
        os.unlink(self.response)
        self.status = status

    def attempt(self) -> int:
        path = os.path.join(os.path.dirname(self.node.log), "migrate.log")
        with open(path, "a", encoding="utf-8", buffering=1) as log, subprocess.Popen(
                self.command(), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as run:
            for line in run.stdout or ():
                log.write(f"{self.scene.history.now_s():6.1f} {self.name}: {line}")
                self.last_line = line.strip() or self.last_line
                if line.startswith(REQUEST):
                    _, verb, program = line.split()
                    (self.start_broker if verb == "start" else self.stop_broker)(program == "craft")
                    open(self.response, "wb").close()
        return run.returncode

    def start_broker(self, is_craft: bool) -> None:
        cluster, name = self.cluster, self.node.name
        if name in cluster.disabled:
            (cluster.replaced.add if is_craft else cluster.replaced.discard)(name)
            cluster.disabled.remove(name)
            cluster.start(self.node)

    def stop_broker(self, is_craft: bool) -> None:
        """No fault may pause or kill it meanwhile, since its exit is checked."""
        if self.cluster.is_craft(self.node) == is_craft:
            self.cluster.disabled.add(self.node.name)
            while not self.try_to_hold():
                time.sleep(POLL_S)
            self.cluster.term(self.node)
            self.scene.held.discard(self.node.name)

    def try_to_hold(self) -> bool:
        with self.drawing:
            if self.node.name in self.scene.held:
                return False
            self.scene.held.add(self.node.name)
            return True
