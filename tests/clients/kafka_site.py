"""A site on ZooKeeper: three machines (harness/machine.py), each with a broker of Apache Kafka and
with craft installed as its packages do. The helpers of lib.py, load.py and past.py work with it."""
from __future__ import annotations

import contextlib
import os
import re
import shutil
import subprocess
from collections.abc import Iterator, Sequence
from typing import Any

from confluent_kafka.admin import AdminClient
from kazoo.client import KazooClient

from nodes import TOOL
from on_zookeeper import CHROOT, authorizer_of

from lib import (BIN, DIR, check_output, wait_for, wait_until_agreed)
from harness.machine import KafkaUnit, Machine, Unit  # isort: skip
from old_site import DIGEST_MODULE, STORE_PASSWORD, make_stores, write  # isort: skip
from zookeeper import JAR_DIR, JARS  # isort: skip

SERVER = "/etc/kafka/server.properties"
JAAS = "/etc/kafka/jaas.conf"
STORES = "/etc/kafka/tls"
OVERRIDE = "log.retention.hours=8760"  # only the running broker knows it
PLAIN_MODULE = "org.apache.kafka.common.security.plain.PlainLoginModule required"
ADMIN = 'username="admin" password="of-the-admin"'
LEAN_JVM = ["-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData",
            "-XX:+UnlockDiagnosticVMOptions", "-XX:-BytecodeVerificationRemote"]


def properties(settings: dict[str, Any]) -> str:
    return "".join(f"{name}={value}\n" for name, value in settings.items())


class Site:
    """`secured`: three ZooKeepers, which the brokers use over TLS and with SASL, and brokers with
    SASL and a JAAS file. Otherwise one ZooKeeper, and no authentication. `settings` are added to
    those of the brokers."""

    BROKERS = 3  # the first three machines also have a controller

    def __init__(self, name: str, release: str, secured: bool = False, heap: str = "256m",
                 settings: dict[str, Any] | None = None) -> None:
        self.dir = os.path.join(DIR, name)
        shutil.rmtree(self.dir, ignore_errors=True)
        self.release = tuple(map(int, release.split(".")[:2]))
        self.secured = secured
        self.environment = {**os.environ, "KAFKA_RELEASE": release}
        self.machines = [Machine(self.dir, number) for number in range(1, self.BROKERS + 1)]
        self.ensemble = self.machines if secured else self.machines[:1]
        self.bootstrap = ",".join(map(self.endpoint, self.machines))
        self.connect = self.servers(2281 if secured else 2181) + CHROOT
        self.lasting: set[str] = set()  # topics; a broker listens before it knows any
        self.login: dict[str, str] = {}
        self.client_words: list[str] = []
        if secured:
            self.secure()
        for machine in self.machines:
            self.install_kafka(machine, release, heap, settings or {})
            self.install_craft(machine)
        for machine in self.ensemble:
            self.install_zookeeper(machine)

    def __enter__(self) -> Site:
        return self

    def __exit__(self, kind: Any, *_: object) -> None:
        for machine in self.machines:
            machine.switch_off()
        if kind is None:
            self.check_logs()

    def servers(self, port: int) -> str:
        return ",".join(f"{machine.address}:{port}" for machine in self.ensemble)

    def endpoint(self, machine: Machine) -> str:
        """Of its broker, for clients."""
        return f"{machine.address}:9092"

    # ---- what is installed ----
    def secure(self) -> None:
        make_stores(f"{self.dir}/stores", [machine.address for machine in self.machines])
        for machine in self.machines:
            for name in "node.p12", "ca.pem":
                with open(f"{self.dir}/stores/{name}", "rb") as file:
                    machine.write(f"{STORES}/{name}", file.read())
            machine.write(JAAS, f'KafkaServer {{ {PLAIN_MODULE} {ADMIN} user_admin="of-the-admin"; '
                          f'}};\nClient {{ {DIGEST_MODULE} username="kafka" password="zk"; }};\n')
            machine.environment["KAFKA_OPTS"] = f"-Djava.security.auth.login.config={JAAS}"
        self.login = {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN",
                      "sasl.username": "admin", "sasl.password": "of-the-admin"}
        self.client_words = ["--command-config", write(f"{self.dir}/client.properties", properties({
            "security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN",
            "sasl.jaas.config": f"{PLAIN_MODULE} {ADMIN};"}))]

    def install_zookeeper(self, machine: Machine, more: dict[str, Any] | None = None,
                          options: Sequence[str] = ()) -> None:
        settings: dict[str, Any] = {
            "tickTime": 2000, "initLimit": 10, "syncLimit": 5, "dataDir": "/var/lib/zookeeper",
            "clientPort": 2181, "admin.enableServer": "false", "maxClientCnxns": 0,
            "forceSync": "no", **(more or {})}
        if self.secured:  # the plain port is for the test only
            settings |= {
                **{f"server.{m.number}": f"{m.address}:2888:3888" for m in self.ensemble},
                "secureClientPort": 2281,
                "serverCnxnFactory": "org.apache.zookeeper.server.NettyServerCnxnFactory",
                "ssl.keyStore.location": f"{STORES}/node.p12",
                "ssl.keyStore.password": STORE_PASSWORD,
                "ssl.trustStore.location": f"{STORES}/ca.pem",
                "authProvider.1": "org.apache.zookeeper.server.auth.SASLAuthenticationProvider"}
            machine.write("/etc/zookeeper/jaas.conf",
                          f'Server {{ {DIGEST_MODULE} user_kafka="zk"; }};')
            options = ["-Djava.security.auth.login.config=/etc/zookeeper/jaas.conf"]
        machine.write("/etc/zookeeper/zoo.cfg", properties(settings))
        machine.write("/var/lib/zookeeper/myid", f"{machine.number}\n")
        machine.units["zookeeper"] = Unit(machine, "zookeeper", [
            "java", "-Xmx256m", *LEAN_JVM, *options,
            "-cp", ":".join(f"{JAR_DIR}/{name}.jar" for name in JARS),
            "org.apache.zookeeper.server.quorum.QuorumPeerMain", "/etc/zookeeper/zoo.cfg"])

    def install_kafka(self, machine: Machine, release: str, heap: str,
                      more: dict[str, Any]) -> None:
        protocol = "SASL_PLAINTEXT" if self.secured else "PLAINTEXT"
        settings = {
            "broker.id": machine.number, "log.dirs": "/var/lib/kafka",
            "listeners": f"{protocol}://{machine.address}:9092",
            "zookeeper.connect": self.connect, "zookeeper.session.timeout.ms": 18000,
            "authorizer.class.name": authorizer_of(self.release),
            "super.users": "User:admin" if self.secured else "User:ANONYMOUS",
            "log.cleaner.dedupe.buffer.size": 8 << 20,  # the default is half of the heap
            **more}
        if self.secured:
            settings |= {
                "security.inter.broker.protocol": protocol, "sasl.enabled.mechanisms": "PLAIN",
                "sasl.mechanism.inter.broker.protocol": "PLAIN", "zookeeper.set.acl": "true",
                "zookeeper.ssl.client.enable": "true",
                "zookeeper.clientCnxnSocket": "org.apache.zookeeper.ClientCnxnSocketNetty",
                "zookeeper.ssl.keystore.location": f"{STORES}/node.p12",
                "zookeeper.ssl.keystore.password": STORE_PASSWORD,
                "zookeeper.ssl.truststore.location": f"{STORES}/ca.pem"}
        machine.write(SERVER, properties(settings))
        machine.environment["SERVER"] = SERVER
        machine.units["kafka"] = KafkaUnit(
            machine, "kafka",
            ["env", f"KAFKA_RELEASE={release}",
             f"KAFKA_JVM_PERFORMANCE_OPTS=-Xmx{heap} {' '.join(LEAN_JVM)}",
             TOOL, "--class", "kafka.Kafka", SERVER, "--override", OVERRIDE],
            may_restart=lambda: not self.is_registered(machine))

    def install_craft(self, machine: Machine) -> None:
        """Inside a user namespace there is only one user id."""
        user = 60001 if os.environ["CRAFT_OWN_WORLD"] == "0" else 0
        machine.write("/etc/passwd", f"root:x:0:0::/:/bin/sh\ncraft:x:{user}:{user}::/:/bin/sh\n")
        machine.write("/etc/group", f"root:x:0:\ncraft:x:{user}:\n")
        machine.write("/etc/hosts", "127.0.0.1 localhost\n" + "".join(
            f"{other.address} {other.name}\n" for other in self.machines))
        machine.shell("install -d -m 750 -g craft /etc/craft\n"
                      "install -d -m 750 -o craft -g craft /var/lib/craft")
        for role, number in ("broker", machine.number), ("controller", 3000 + machine.number):
            name = f"craft-{role}@{number}"
            machine.units[name] = Unit(machine, name, [
                "env", "-u", "KAFKA_OPTS", f"craft-{role}", "--config",
                f"/etc/craft/{role}-{number}.properties"], user)

    # ---- ZooKeeper ----
    @contextlib.contextmanager
    def zookeeper(self) -> Iterator[KazooClient]:
        client = KazooClient(hosts=self.servers(2181))
        client.start(120)
        try:
            yield client
        finally:
            client.stop()
            client.close()

    def is_registered(self, machine: Machine) -> bool:
        """A broker exits at once while ZooKeeper has the session of the one before it."""
        with contextlib.suppress(Exception), self.zookeeper() as client:
            return bool(client.exists(f"{CHROOT}/brokers/ids/{machine.number}"))
        return True

    # ---- the brokers ----
    def start(self) -> None:
        self.start_units()
        self.wait_until_served()

    def start_units(self) -> None:
        for machine in self.ensemble:
            machine.units["zookeeper"].start()
        with self.zookeeper():
            for machine in self.machines:
                machine.shell("systemctl enable --now kafka")

    def runs_kafka(self) -> bool:
        """All machines must run and enable the same kind of broker, and only that kind."""
        states = {tuple((unit.is_started(), unit.is_enabled) for unit in (
            machine.units["kafka"], machine.units[f"craft-broker@{machine.number}"]))
            for machine in self.machines}
        on, off = (True, True), (False, False)
        assert states in ({(on, off)}, {(off, on)}), f"(started, enabled) of Kafka, craft: {states}"
        return states == {(on, off)}

    def check_logs(self) -> None:
        """A coordinator of Apache Kafka that cannot read a record says so, and then serves its
        groups without offsets."""
        unloaded = re.compile("Error loading (offsets|transactions)")
        for unit in (unit for machine in self.machines for unit in machine.units.values()):
            unit.check()
            check_output(unit, unit.log(since_start=False), unloaded)

    def wait_until_served(self) -> None:
        """Each broker reports all brokers, with all replicas in sync."""
        def is_whole(machine: Machine) -> bool:
            view = AdminClient({"bootstrap.servers": self.endpoint(machine), "log_level": 0,
                                **self.login}).list_topics(timeout=5)
            return len(view.brokers) == self.BROKERS and self.lasting <= set(view.topics) and all(
                len(p.isrs) == len(p.replicas) and p.leader > 0
                for topic in view.topics.values() for p in topic.partitions.values())
        wait_for(lambda: all(map(is_whole, self.machines)), 300, "all replicas to be in sync")

    def settle(self) -> None:
        wait_until_agreed(self)

    def open_ports(self) -> list[int]:
        """Of 127.0.0.1, where lib.py looks."""
        return []

    def metadata(self, topic: str) -> Any:
        return AdminClient({"bootstrap.servers": self.bootstrap, "log_level": 0,
                            **self.login}).list_topics(topic, timeout=5).topics[topic]

    def tool(self, *words: str) -> str:
        """One of Apache Kafka's own; its output."""
        return self.output([TOOL, *words, *self.client_words], "")

    def craft(self, *words: str, typed: str = "") -> str:
        return self.output([f"{BIN}/craft", *words, "--bootstrap-server", self.bootstrap,
                            *self.client_words], typed)

    def output(self, command: list[str], typed: str) -> str:
        run = subprocess.run(command, env=self.environment, input=typed, capture_output=True,
                             text=True, timeout=300)
        assert run.returncode == 0, f"{command}: {run.stdout}{run.stderr}"
        return run.stdout
