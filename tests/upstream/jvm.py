"""Builds the adapter against Apache Kafka's jars, and runs test methods in long-lived JVMs."""
import hashlib
import json
import os
import shutil
import subprocess
import sys
import tempfile
import threading
from collections.abc import Iterable
from pathlib import Path

from verdict import Result

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
OUT = ROOT / "build/upstream"
BIN = Path(os.environ.get("CRAFT_BIN", ROOT / "build/opt/bin")).resolve()
SKIPPED = 77
METHOD_S = 900  # for a method that ignores JUnit's interrupt
WORKER_S = 24 * 3600
KEYS = 16  # more than one test uses
LEAN = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData"]
# The tests' Kerberos server depends on old copies of what bcprov-jdk18on and api-all contain.
SUPERSEDED = ("bcprov-jdk15on", "api-ldap", "api-asn1", "api-i18n", "api-util", "xml-apis")


def digest(files: Iterable[Path]) -> str:
    return hashlib.sha256(b"".join(file.read_bytes() for file in files)).hexdigest()[:16]


def isolated(report: Path) -> list[str]:
    """Some tests listen on all addresses, or connect to localhost:9092."""
    return [sys.executable, str(ROOT / "tests/supervise.py"), "--own-network", str(WORKER_S),
            str(report)]


def fetch_jars() -> list[Path]:
    lines = (HERE / "dependencies.txt").read_text().splitlines()
    wanted = " ".join(line for line in lines if not line.startswith("#"))
    fetched = subprocess.run(
        [ROOT / "scripts/kafka-tool.sh", "--where"], stdout=subprocess.PIPE, text=True,
        env={**os.environ, "KAFKA_RELEASE": "4.4.0", "KAFKA_DEPENDENCIES": wanted})
    if fetched.returncode != 0:
        sys.exit(fetched.returncode)
    return [jar for jar in sorted(Path(fetched.stdout.strip()).iterdir())
            if not jar.name.startswith(SUPERSEDED)]


def generate_keys() -> None:
    (OUT / "keys").mkdir(parents=True, exist_ok=True)
    for file in (OUT / f"keys/{number}.pem" for number in range(KEYS)):
        if not file.exists():
            file.write_bytes(subprocess.check_output(["openssl", "genrsa", "2048"]))


class Adapter:
    """The compiled adapter, the hooked copies of Kafka's classes, and the list of test methods."""

    def __init__(self) -> None:
        sources = sorted(HERE.glob("adapter/*.java"))
        self.dir = OUT / "adapter" / digest([*sources, HERE / "dependencies.txt"])
        jars = fetch_jars()
        generate_keys()
        self.class_path = ":".join(map(str, [self.dir / "classes", *jars]))
        catalog = self.dir / "methods"
        if not catalog.exists():
            subprocess.run(["javac", *("-J" + option for option in LEAN), "-proc:none", "-nowarn",
                            "-cp", self.class_path, "-d", self.dir / "classes", *sources],
                           check=True)
            java = ["java", *LEAN, "-cp", self.class_path]
            subprocess.run([*java, "adapter.Hooks", self.dir / "hooked"], check=True)
            catalog.write_bytes(subprocess.check_output(
                [*java, "adapter.Catalog", *(jar for jar in jars if jar.match("*-test.jar"))]))
        self.methods = catalog.read_text().split()


class Worker:
    """A JVM that runs one method at a time, because tests change its global state. It starts on
    demand. Its clusters have their own network, and their data in memory."""

    def __init__(self, adapter: Adapter, server: str) -> None:
        self.adapter = adapter
        self.server = server
        self.process: subprocess.Popen[str] | None = None
        self.cpu_s = 0.0

    def start(self) -> subprocess.Popen[str]:
        self.dir = Path(tempfile.mkdtemp(prefix="craft-upstream-", dir="/dev/shm"))
        properties = {
            "java.io.tmpdir": self.dir, "adapter.server": self.server, "adapter.bin": BIN,
            "adapter.keys": OUT / "keys", "log4j2.configurationFile": HERE / "log4j2.properties",
            "org.bouncycastle.rsa.allow_unsafe_mod": "true",  # no primality tests of our keys
            "org.bouncycastle.rsa.max_mr_tests": 0,
            **{f"keystore.pkcs12.{use}IterationCount": 1 for use in ("keyPbe", "certPbe", "mac")}}
        opened = ("java.base/java.lang", "java.base/java.util",
                  "java.security.jgss/sun.security.krb5")
        return subprocess.Popen(
            [*isolated(self.dir / "report"), "java", *LEAN, "-Xms256m", "-Xmx1g",
             *(f"--add-opens={package}=ALL-UNNAMED" for package in opened),
             *(f"-D{name}={value}" for name, value in properties.items()),
             "-cp", f"{self.adapter.dir}/hooked:{self.adapter.class_path}", "adapter.Worker"],
            cwd=self.dir, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def run(self, method: str, logs: Path) -> list[Result]:
        process = self.process = self.process or self.start()
        assert process.stdin and process.stdout
        watchdog = threading.Timer(METHOD_S, process.terminate)
        watchdog.start()
        print(method, logs, file=process.stdin, flush=True)
        line = process.stdout.readline()
        watchdog.cancel()
        if not line:
            self.stop()
            return [Result(method, "crashed", "the JVM exited, or ran out of time")]
        response = json.loads(line)
        if response["leaks"]:
            self.stop()
        return [Result(**result) for result in response["results"]]

    def interrupt(self) -> None:
        if process := self.process:
            process.terminate()

    def stop(self) -> None:
        if self.process:
            self.process.communicate()
            self.process = None
            self.cpu_s += json.loads((self.dir / "report").read_text())["cpu_s"]
            shutil.rmtree(self.dir)
