"""Apache Kafka in KRaft mode, from the jars that scripts/kafka-tool.sh fetches (KAFKA_RELEASE says
which release). Heaps are small, as a test has few records."""
import os
import shutil
import subprocess
import sys

from drivers.craft import Cluster as CraftCluster
from drivers.driver import ROOT, Node
from failure import Unusable
from isolate import must
from paths import COMMAND, INSTALLED

TOOL = os.path.join(ROOT, "scripts/kafka-tool.sh")
JVM = ["-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData", "-Xss256k",
       "-XX:+UnlockDiagnosticVMOptions", "-XX:-BytecodeVerificationRemote",
       "-Djava.awt.headless=true"]


def fetch() -> str:
    """Where the jars are. It needs a network, so it is called before the test has its own."""
    if INSTALLED:
        print(f"{COMMAND}: Apache Kafka's servers and Java client are fetched only in craft's "
              "source tree; --bootstrap tests a running Kafka cluster", file=sys.stderr)
        sys.exit(2)
    run = subprocess.run([TOOL, "--where"], capture_output=True, text=True)
    if run.returncode != 0:
        raise SystemExit(run.stderr.strip())
    return run.stdout.strip()


# How a metadata log begins, in the log directory of a controller.
BEGINNINGS = ("bootstrap.checkpoint",
              "__cluster_metadata-0/00000000000000000000-0000000000.checkpoint")


class Cluster(CraftCluster):
    """What it is told and how its quorum begins is what ours has of it."""

    start_deadline_s = recovery_deadline_s = 300  # six of them start at once, on few cores
    has_our_metadata = False
    defaults = ("default.replication.factor=1", "min.insync.replicas=1")
    needs_warm_up = True
    jars = ""
    first: Node | None = None  # the controller that Apache Kafka has formatted

    @classmethod
    def prepare(cls) -> None:
        cls.jars = fetch()

    def is_craft(self, node: Node) -> bool:
        return False

    def properties(self, node: Node) -> str:
        """After a minute without a controller a broker that starts would end. Where six of them
        share few cores, or there is no controller for longer, that is no fault of its own."""
        patience_ms = 1000 * self.start_deadline_s
        return f"initial.broker.registration.timeout.ms={patience_ms}\n" + super().properties(node)

    def java(self, heap_mb: int, *words: str) -> list[str]:
        home = os.path.dirname(self.jars)
        return ["java", f"-Xmx{heap_mb}m", f"-Xms{heap_mb}m", *JVM,
                f"-Dlog4j2.configurationFile={home}/log4j2.properties",
                f"-Dlog4j.configuration=file:{home}/log4j.properties",
                "-cp", self.jars + "/*", *words]

    def format(self, node: Node, founds: bool) -> None:
        """Java takes long to begin. So only the first controller is formatted by it. The others get
        the same beginning of the log, which is all that our command does in another way."""
        if founds and self.first is None:
            must(TOOL, "kafka-storage", *self.format_words(node, founds))
            self.first = node
        else:
            self.format_as_craft(node, founds)
            for path in BEGINNINGS:
                must("rm", "-f", os.path.join(node.data, path))
                if founds and self.first and os.path.exists(os.path.join(self.first.data, path)):
                    shutil.copy(os.path.join(self.first.data, path), os.path.join(node.data, path))
        must("sync", "--file-system", node.config)

    def format_as_craft(self, node: Node, founds: bool) -> None:
        """Apache Kafka says nothing of a misspelt setting, so the log gets craft's notes."""
        run = subprocess.run([os.path.join(self.bin_of(node), "craft"),
                              *self.format_words(node, founds)], capture_output=True, text=True)
        if run.returncode != 0:
            raise Unusable(run.stderr.strip())
        with open(node.log, "a", encoding="utf-8") as log:
            log.write(run.stderr)

    def command(self, node: Node) -> list[str]:
        return self.java(320 if node.is_broker else 128, "kafka.Kafka", node.config)
