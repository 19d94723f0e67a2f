#!/usr/bin/python3
"""Starts clusters from the container image: the shapes of Apache Kafka's examples, Bitnami's
variables, and the steps of Testcontainers' modules. No container engine is involved (engine.py);
guest.py runs craft's own examples on one. Needs root, and the files of `make image`.

    tests/image/run.py [WORD…]      only the cases whose names hold one of the words

KAFKA_SOURCE=DIR also runs the Compose files of that checkout of Apache Kafka, unchanged.
"""
import contextlib
import glob
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
import traceback
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.insert(0, os.path.join(ROOT, "jepsen"))
import isolate  # noqa: E402
from engine import DEADLINE_S, Container, Image, Service, can_emulate  # noqa: E402
from files import from_compose  # noqa: E402
from isolate import must  # noqa: E402
from network import Network  # noqa: E402

SKIPPED = 77
BUILT = f"{ROOT}/build/image"
STORES = f"{ROOT}/tests/unit/security/stores"
SECRETS = "/etc/kafka/secrets"
READY = "Transitioning from RECOVERY to RUNNING"
PASSWORDS = ["secret1", "keypass1", "hunter"]
CLUSTER_ID = "4L6g3nShT-eMCtK--X86sw"
ONE_REPLICA = {"KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR": "1",
               "KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR": "1",
               "KAFKA_TRANSACTION_STATE_LOG_MIN_ISR": "1",
               "KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS": "0"}
TLS_CLIENT = (f"security.protocol=SSL\nssl.truststore.location={STORES}/trust.jks\n"
              "ssl.endpoint.identification.algorithm=\n")
TLS_CLIENT_KEY = (f"ssl.keystore.location={STORES}/node.jks\nssl.keystore.password=secret1\n"
                  "ssl.key.password=keypass1\n")
KEY_STORE = {"KAFKA_SSL_KEYSTORE_LOCATION": f"{SECRETS}/node.jks",
             "KAFKA_SSL_KEYSTORE_PASSWORD": "secret1", "KAFKA_SSL_KEY_PASSWORD": "keypass1"}
CONFLUENT = "/etc/confluent/docker"


class Skip(Exception):
    pass


class World:
    """What the cases share."""

    def __init__(self, archive: str, architecture: str) -> None:
        self.image = Image(archive, architecture)
        self.network = Network()
        self.title = ""
        # What `docker load` reads.
        tags = json.loads(must("skopeo", "list-tags", f"docker-archive:{archive}"))["Tags"]
        self.name = tags[0].rpartition("/")[2]

    @contextlib.contextmanager
    def started(self, services: Iterable[Service],
                image: Image | None = None) -> Iterator[list[Container]]:
        containers = [Container(image or self.image, self.network, service,
                                f"{BUILT}/{self.title}-{service.names[0]}.log")
                      for service in services]
        hosts = "".join(f"{each.address} {' '.join(each.service.names)}\n" for each in containers)
        for container in containers:
            container.write("/etc/hosts", "127.0.0.1 localhost\n" + hosts)
            container.start()
        try:
            yield containers
            for container in containers:
                assert not any(text in container.logged() for text in PASSWORDS), container.log
        finally:
            for container in containers:
                container.remove()

    @contextlib.contextmanager
    def running(self, services: Iterable[Service],
                image: Image | None = None) -> Iterator[list[Container]]:
        """Healthy containers, the brokers last. At the end SIGTERM must stop each of them."""
        ordered = sorted(services, key=lambda service: "controller" not in service.names[0])
        with self.started(ordered, image) as containers:
            for container in containers:
                container.wait_for_log(READY)
                container.wait_until_healthy()
            yield containers
            for container in reversed(containers):
                container.stop()

    def client(self, port: int, properties: str, *words: str,
               text: str = "") -> subprocess.CompletedProcess[str]:
        """The image's craft on the host, through a published port."""
        path = folder_of({"client.properties": properties}) + "/client.properties"
        return subprocess.run(
            [f"{self.image.root}/usr/bin/craft", *words, "-b", f"localhost:{port}",
             "--command-config", path], input=text, text=True, capture_output=True)

    def check_round_trip(self, port: int, properties: str = "", replicas: int = 1) -> None:
        for words in (["ready", "--brokers", str(replicas)],
                      ["topic", "create", "greetings", "--replication-factor", str(replicas)],
                      ["produce", "greetings"], ["ready", "--in-sync"],
                      ["consume", "greetings", "--from-beginning", "--until-end"]):
            run = self.client(port, properties, *words, "--timeout", "60", text="hello\n")
            assert run.returncode == 0, run
        assert run.stdout.splitlines()[0] == "hello", run

    def check_refused(self, port: int, properties: str) -> None:
        assert self.client(port, properties, "topic", "list", "--timeout", "2").returncode == 1


CASES: list[Callable[[World], None]] = []


def case(function: Callable[[World], None]) -> Callable[[World], None]:
    CASES.append(function)
    return function


def folder_of(texts: dict[str, str], *stores: str) -> str:
    """A directory to mount, with these files and these of the unit tests' key stores."""
    folder = tempfile.mkdtemp(dir=isolate.scratch())
    os.chmod(folder, 0o755)
    for name, text in texts.items():
        with open(f"{folder}/{name}", "w", encoding="utf-8", newline="") as file:
            file.write(text)
    for name in stores:
        shutil.copy(f"{STORES}/{name}", folder)
    return folder


def waiting_for(path: str, command: str) -> str:
    return f"while [ ! -f {path} ]; do sleep 0.1; done; {command}"


def check_kcat(port: int, *options: str) -> None:
    """A real client on the host, with a consumer group."""
    kcat = ["timeout", str(DEADLINE_S), "kcat", "-b", f"localhost:{port}",
            *(word for option in options for word in ("-X", option))]
    must(*kcat, "-P", "-t", "kcat", text="hello\n")
    assert must(*kcat, "-G", "group", "-o", "beginning", "-c", "1", "kcat") == "hello\n"


@case
def libcurl_finds_the_public_cas(world: World) -> None:
    [library] = glob.glob(f"{world.image.root}/usr/lib/*/libcurl.so.4")
    [default] = [text for text in must("strings", library).splitlines() if text.endswith(".crt")]
    assert "BEGIN CERTIFICATE" in must("chroot", world.image.root, "/usr/bin/cat", default)


@case
def the_libraries_that_a_broker_opens_by_name_are_there(world: World) -> None:
    """The name of libldap depends on the release of Debian."""
    program = Path(world.image.root, "usr/bin/craft-broker").read_bytes()
    for library in b"libcurl", b"libldap":
        [name] = set(re.findall(library + rb"[-.\d]*so\.\d", program))
        assert glob.glob(f"{world.image.root}/usr/lib/*/{name.decode()}"), name


# ---- the shapes of Kafka's examples ----

def node(name: str, node_id: int, roles: str, voters: list[str], protocol: str) -> Service:
    """A broker's HOST listener is published as port 29090 + its id."""
    env = {"CLUSTER_ID": CLUSTER_ID, "KAFKA_NODE_ID": str(node_id), "KAFKA_PROCESS_ROLES": roles,
           "KAFKA_CONTROLLER_LISTENER_NAMES": "CONTROLLER",
           "KAFKA_INTER_BROKER_LISTENER_NAME": "INNER-1",
           "KAFKA_CONTROLLER_QUORUM_VOTERS":
               ",".join(f"{number}@{voter}:9093" for number, voter in enumerate(voters, 1)),
           "KAFKA_LOG_DIRS": "/tmp/kraft-combined-logs", **ONE_REPLICA}
    if roles == "controller":
        return Service([name], env | {"KAFKA_LISTENERS": "CONTROLLER://:9093"})
    port = 29090 + node_id
    return Service([name], ports={port: 9092}, env=env | {
        "KAFKA_LISTENERS":
            "INNER-1://:19092,ON_HOST://:9092" + ",CONTROLLER://:9093" * ("controller" in roles),
        "KAFKA_ADVERTISED_LISTENERS": f"INNER-1://{name}:19092,ON_HOST://localhost:{port}",
        "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP":
            f"CONTROLLER:PLAINTEXT,INNER-1:{protocol},ON_HOST:{protocol}"})


def single_node(protocol: str) -> Service:
    return node("broker", 1, "broker,controller", ["broker"], protocol)


@case
def no_variables(world: World) -> None:
    with world.running([Service(["kafka"], ports={9092: 9092})]) as (container,):
        check_kcat(9092)
        for check in ("nc -z localhost 9092", "</dev/tcp/localhost/9092",
                      "kafka-topics --bootstrap-server localhost:9092 --list | grep -q kcat",
                      "/opt/kafka/bin/kafka-topics.sh --bootstrap-server localhost:9092 --list",
                      "kafka-cluster.sh cluster-id --bootstrap-server localhost:9092",
                      "./opt/kafka/bin/kafka-broker-api-versions.sh --bootstrap-server kafka:9092"):
            container.must("/bin/sh", "-c", check)
        assert container.execute("nc", "-z", "localhost", "9099").returncode != 0
        applets = container.must("find", "-L", "/usr/bin", "-type", "f", "-size",
                                 f"{os.path.getsize(container.root + '/usr/bin/busybox')}c")
        assert set(applets.replace("/usr/bin/", "").split()) <= {
            "busybox", *container.must("busybox", "--list").split()}


@case
def one_node_plain(world: World) -> None:
    with world.running([single_node("PLAINTEXT")]):
        check_kcat(29091)


@case
def one_node_with_tls(world: World) -> None:
    # Java 8 encrypts PKCS #12 files with ciphers that only OpenSSL's legacy provider has.
    for store, kind, key_password in (("node.jks", "JKS", "keypass1"),
                                      ("old.p12", "PKCS12", "secret1")):
        service = single_node("SSL")
        service.mounts[SECRETS] = folder_of({"store": "secret1\n", "key": f"{key_password}\r\n"},
                                            store, "trust.jks")
        service.env |= {
            "KAFKA_SSL_KEYSTORE_FILENAME": store, "KAFKA_SSL_KEYSTORE_TYPE": kind,
            "KAFKA_SSL_KEYSTORE_CREDENTIALS": "store", "KAFKA_SSL_KEY_CREDENTIALS": "key",
            "KAFKA_SSL_TRUSTSTORE_FILENAME": "trust.jks",
            "KAFKA_SSL_TRUSTSTORE_CREDENTIALS": "store",
            "KAFKA_SSL_CLIENT_AUTH": "required", "KAFKA_SSL_ENDPOINT_IDENTIFICATION_ALGORITHM": ""}
        with world.running([service]) as (container,):
            assert "handshake" not in container.logged(), "the health check is logged"
            world.check_round_trip(29091, TLS_CLIENT + TLS_CLIENT_KEY)
            world.check_refused(29091, TLS_CLIENT)


@case
def one_node_with_sasl(world: World) -> None:
    module = "org.apache.kafka.common.security.plain.PlainLoginModule required"
    service = single_node("SASL_PLAINTEXT")
    service.mounts[SECRETS] = folder_of({"jaas.conf": f"""// Who may connect.
KafkaServer {{
    {module} username="node" password="hunter1"
    user_node="hunter1" user_ann="hunter2";
}};
"""})
    service.env |= {"KAFKA_SASL_ENABLED_MECHANISMS": "PLAIN",
                    "KAFKA_SASL_MECHANISM_INTER_BROKER_PROTOCOL": "PLAIN",
                    "KAFKA_OPTS": f"-Xss1m -Djava.security.auth.login.config={SECRETS}/jaas.conf"}
    with world.running([service]):
        check_kcat(29091, "security.protocol=SASL_PLAINTEXT", "sasl.mechanism=PLAIN",
                   "sasl.username=ann", "sasl.password=hunter2")
        world.check_refused(29091, "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n"
                            f'sasl.jaas.config={module} username="ann" password="hunter1";')


@case
def one_node_from_a_mounted_file(world: World) -> None:
    service = single_node("PLAINTEXT")
    advertised = service.env.pop("KAFKA_ADVERTISED_LISTENERS")
    service.mounts["/mnt/shared/config"] = folder_of({
        "server.properties":
            f"\ufeffadvertised.listeners={advertised}\r\nprocess.roles=broker\r\n"})
    with world.running([service]):
        check_kcat(29091)


def three_combined_nodes() -> list[Service]:
    names = ["kafka-1", "kafka-2", "kafka-3"]
    return [node(name, number, "broker,controller", names, "PLAINTEXT")
            for number, name in enumerate(names, 1)]


@case
def three_combined(world: World) -> None:
    with world.running(three_combined_nodes()):
        world.check_round_trip(29092, replicas=3)
        check_kcat(29093)


@case
def three_combined_with_a_dynamic_quorum(world: World) -> None:
    services = three_combined_nodes()
    voters = ",".join(f"{number}@kafka-{number}:9093:{letter}MyjhhPRSNaOYp0PMSGYFw"
                      for number, letter in enumerate("pqr", 1))
    for service in services:
        del service.env["KAFKA_CONTROLLER_QUORUM_VOTERS"]
        service.env |= {"KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS": "kafka-1:9093,kafka-2:9093",
                        "STORAGE_FORMAT_ARGS": f"--initial-controllers {voters}"}
    with world.running(services):
        world.check_round_trip(29092, replicas=3)
        assert "qMyjhhPRSNaOYp0PMSGYFw" in world.client(29091, "", "quorum", "status", "--format",
                                                        "json").stdout


@case
def three_and_three(world: World) -> None:
    voters = ["controller-1", "controller-2", "controller-3"]
    services = [node(name, number, "controller", voters, "")
                for number, name in enumerate(voters, 1)]
    services += [node(f"kafka-{number}", number, "broker", voters, "PLAINTEXT")
                 for number in (4, 5, 6)]
    with world.running(services):
        world.check_round_trip(29094, replicas=3)
        check_kcat(29096)


@case
def kafkas_own_examples(world: World) -> None:
    if "KAFKA_SOURCE" not in os.environ:
        raise Skip("KAFKA_SOURCE is not set")
    examples = os.environ["KAFKA_SOURCE"] + "/docker/examples"
    paths = sorted(glob.glob(f"{examples}/docker-compose-files/**/*.yml", recursive=True))
    assert paths, examples
    for path in paths:
        kind = os.path.basename(os.path.dirname(path)).partition("_")[0]
        properties = ""
        if kind in ("ssl", "sasl"):
            with open(f"{examples}/fixtures/client-secrets/client-{kind}.properties",
                      encoding="utf-8") as file:
                properties = file.read().replace("./docker/examples", examples)
        services = list(from_compose(path, world.name))
        brokers = [service for service in services if service.ports]
        with world.running(services):
            world.check_round_trip(min(brokers[0].ports), properties, len(brokers))
        print(f"     {os.path.relpath(path, examples)}", flush=True)


# ---- other images and platforms ----

@case
def bitnami_with_pem_files(world: World) -> None:
    certificates = folder_of({})
    for name in "keystore.pem", "truststore.pem":
        shutil.copy(f"{STORES}/node.crt", f"{certificates}/kafka.{name}")
    must("openssl", "pkcs12", "-in", f"{STORES}/node.p12", "-passin", "pass:secret1", "-nocerts",
         "-noenc", "-out", f"{certificates}/kafka.keystore.key")
    os.chmod(f"{certificates}/kafka.keystore.key", 0o644)
    env = {"NODE_ID": "0", "PROCESS_ROLES": "controller,broker",
           "LISTENERS": "PLAINTEXT://:9092,CONTROLLER://:9093,EXTERNAL://:9094",
           "ADVERTISED_LISTENERS": "PLAINTEXT://:9092,EXTERNAL://localhost:9094",
           "LISTENER_SECURITY_PROTOCOL_MAP":
               "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,EXTERNAL:SSL",
           "CONTROLLER_QUORUM_VOTERS": "0@kafka:9093", "CONTROLLER_LISTENER_NAMES": "CONTROLLER"}
    service = Service(["kafka"], {f"KAFKA_CFG_{name}": value for name, value in env.items()},
                      mounts={"/opt/bitnami/kafka/config/certs": certificates}, ports={9094: 9094},
                      user="1001:0", command=["/entrypoint.sh", "/run.sh"])
    service.env |= {"KAFKA_TLS_TYPE": "PEM", "ALLOW_PLAINTEXT_LISTENER": "yes"}
    with world.running([service]) as (container,):
        world.check_round_trip(9094, TLS_CLIENT + TLS_CLIENT_KEY)
        world.check_refused(9094, TLS_CLIENT)
        container.must("/opt/bitnami/kafka/bin/kafka-topics.sh", "--bootstrap-server", "kafka:9092",
                       "--describe", "--topic", "greetings")
        container.must("ls", "/bitnami/kafka/data/greetings-0")


@case
def a_named_volume_at_bitnamis_data_directory(world: World) -> None:
    for user in "", "1001:0":
        service = Service(["kafka"], {"KAFKA_CFG_NODE_ID": "0"}, volumes=["/bitnami/kafka/data"],
                          user=user)
        with world.running([service]) as (container,):
            container.must("ls", "/bitnami/kafka/data/meta.properties")


@case
def every_start_command_logs_to_standard_output(world: World) -> None:
    commands: list[list[str]] = [
        [], ["/__cacert_entrypoint.sh", "/etc/kafka/docker/run"], [f"{CONFLUENT}/run"],
        ["/entrypoint.sh", "/run.sh"],
        ["sh", "-ec", f"cd {CONFLUENT}; ./configure; ./ensure; exec ./launch"]]
    for command in commands:
        service = single_node("PLAINTEXT")
        service.command, service.logs_stderr = command, False
        with world.running([service]) as (container,):
            container.wait_for_log("Kafka Server started")


@case
def a_volume_at_etc_kafka_does_not_hide_the_default_command(world: World) -> None:
    with world.running([Service(["kafka"], mounts={"/etc/kafka": folder_of({})})]):
        pass


@case
def an_init_container_waits_with_cub(world: World) -> None:
    broker = single_node("PLAINTEXT")
    broker.command = ["sh", "-c", waiting_for("/tmp/go", "exec craft run")]
    init = Service(["init"], command=[
        "bash", "-c", f"echo waiting; cub kafka-ready -b broker:19092 1 {DEADLINE_S} && "
        "kafka-topics --create --topic made --bootstrap-server broker:19092"])
    with world.started([broker, init]) as (kafka, waiter):
        waiter.wait_for_log("waiting")
        assert kafka.execute("cub", "kafka-ready", "-b", "broker:19092", "1", "1").returncode == 1
        assert waiter.process.poll() is None, waiter.logged()
        kafka.write("/tmp/go", "")
        assert waiter.process.wait(DEADLINE_S) == 0, waiter.logged()
        assert "made" in kafka.must("craft", "topic", "list", "-b", "broker:19092")

        kafka.write("/tmp/plain", "security.protocol=PLAINTEXT\n")
        kafka.write("/tmp/tls", "security.protocol=SSL\n")
        for words, status in (
                ("kafka-ready 1 60 -b PLAINTEXT://broker:19092 -s PLAINTEXT -c /tmp/plain", 0),
                ("kafka-ready --bootstrap_broker_list=broker:19092 1 60", 0),
                ("kafka-ready -b broker:19092 --config /tmp/tls 1 1", 1),
                ("kafka-ready -b broker:19092 2 1", 1), ("kafka-ready -z broker:2181 1 1", 2),
                ("kafka-ready 1 1 -b", 2), ("kafka-ready -b broker:19092 1", 2),
                ("zk-ready broker:2181 1", 2)):
            run = kafka.execute("cub", *words.split())
            assert run.returncode == status, run


@case
def a_stray_variable_of_sasl_matters_only_with_sasl(world: World) -> None:
    service = single_node("SSL")
    service.mounts[SECRETS] = folder_of({}, "node.jks", "trust.jks")
    service.env |= KEY_STORE | {"KAFKA_SSL_TRUSTSTORE_LOCATION": f"{SECRETS}/trust.jks",
                                "KAFKA_SSL_ENDPOINT_IDENTIFICATION_ALGORITHM": "",
                                "KAFKA_SSL_ENABLED_MECHANISMS": "PLAIN"}
    with world.running([service]):
        world.check_round_trip(29091, TLS_CLIENT)
    service.env |= single_node("SASL_SSL").env
    with world.started([service]) as (container,):
        assert container.process.wait(DEADLINE_S) == 2, container.logged()
        assert "sasl.enabled.mechanisms is not set" in container.logged()


@case
def a_restricted_pod_restarts_with_its_data(world: World) -> None:
    volume = folder_of({})
    os.mkdir(f"{volume}/lost+found", 0o700)
    service = single_node("PLAINTEXT")
    del service.env["KAFKA_LOG_DIRS"]
    service.env |= {"KAFKA_PORT": "tcp://10.96.0.7:9092", "KAFKA_SERVICE_HOST": "10.96.0.7",
                    "KAFKA_PORT_9092_TCP_PROTO": "tcp"}
    service.user, service.is_read_only = "1000650000:0", True
    service.mounts["/var/lib/kafka/data"] = volume
    with world.started([service]) as (container,):
        assert container.process.wait(DEADLINE_S) == 1, container.logged()
        assert "Permission denied (this is user 1000650000, group 0)" in container.logged()
    os.chmod(volume, 0o2775)
    with world.running([service]) as (container,):
        world.check_round_trip(29091)
        assert container.execute("touch", "/tmp/file").returncode != 0
        assert "KAFKA_" not in container.logged()
    with world.running([service]):
        read = world.client(29091, "", "consume", "greetings", "--from-beginning", "--until-end")
        assert read.stdout.splitlines()[0] == "hello", read


@case
def arm64_under_qemu(world: World) -> None:
    archives = glob.glob(f"{BUILT}/craft-*.tar")
    if not archives or not can_emulate():
        raise Skip("it needs the image of both architectures, and Linux 6.7 or newer")
    assert must("diff", "-r", "--no-dereference", Image(archives[0], "amd64").root,
                world.image.root) == ""
    with world.running([single_node("PLAINTEXT")], Image(archives[0], "arm64")) as (container,):
        assert container.must("sh", "-c", "nc -z localhost 9092 && uname -m") == "aarch64\n"
        check_kcat(29091)


# ---- Testcontainers ----

def check_testcontainers(world: World, path: str, runner: str, script: list[str],
                         wanted: str = READY, **env: str) -> None:
    """The container waits for a script, which is copied in once the published port is known."""
    command = ["sh", "-c", waiting_for(path, runner + path)]
    service = Service(["3f2a9c01b7de"], command=command, ports={32771: 9092}, env={
        "KAFKA_LISTENERS":
            "PLAINTEXT://0.0.0.0:9092,BROKER://0.0.0.0:9093,CONTROLLER://0.0.0.0:9094",
        "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP":
            "BROKER:PLAINTEXT,PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
        "KAFKA_INTER_BROKER_LISTENER_NAME": "BROKER", "KAFKA_PROCESS_ROLES": "broker,controller",
        "KAFKA_CONTROLLER_LISTENER_NAMES": "CONTROLLER", "KAFKA_NODE_ID": "1",
        "KAFKA_CONTROLLER_QUORUM_VOTERS": "1@localhost:9094",
        "KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS": "1",
        "KAFKA_LOG_FLUSH_INTERVAL_MESSAGES": str(2**63 - 1), **ONE_REPLICA, **env})
    with world.started([service]) as (container,):
        container.write(f"{path}.new", "\n".join(["#!/bin/bash", *script]), 0o777)
        os.rename(f"{container.root}{path}.new", container.root + path)
        container.wait_for_log(wanted)
        assert container.logged().startswith(("craft run: formatted", "Formatting", "Bootstrap"))
        check_kcat(32771)


ADVERTISE = "export KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://localhost:32771,BROKER://{}:9093"


def format_in_configure(cluster_id: str) -> list[str]:
    return [f"sed -i '/KAFKA_ZOOKEEPER_CONNECT/d' {CONFLUENT}/configure",
            f"echo 'kafka-storage format --ignore-formatted -t {cluster_id} "
            f"-c /etc/kafka/kafka.properties' >> {CONFLUENT}/configure"]


@case
def testcontainers_for_java(world: World) -> None:
    """KafkaContainer and ConfluentKafkaContainer."""
    for run in "/etc/kafka/docker/run ", f"{CONFLUENT}/run ":
        check_testcontainers(world, "/tmp/testcontainers_start.sh", "",
                             [ADVERTISE.format("3f2a9c01b7de"), run], CLUSTER_ID=CLUSTER_ID)


@case
def testcontainers_for_go(world: World) -> None:
    check_testcontainers(world, "/usr/sbin/testcontainers_start.sh", "bash ", [
        f"source {CONFLUENT}/bash-config", ADVERTISE.format("3f2a9c01b7de"),
        *format_in_configure('"$(kafka-storage random-uuid)"'), f"echo '' > {CONFLUENT}/ensure",
        f"{CONFLUENT}/configure", f"{CONFLUENT}/launch"], KAFKA_BROKER_ID="1")


@case
def testcontainers_for_python(world: World) -> None:
    check_testcontainers(world, "/tc-start.sh", "sh ", [
        *format_in_configure(CLUSTER_ID), ADVERTISE.format("$(hostname -i)"),
        f". {CONFLUENT}/bash-config", f"{CONFLUENT}/configure", f"{CONFLUENT}/launch"],
        "Kafka Server started", CLUSTER_ID=CLUSTER_ID, KAFKA_BROKER_ID="1")


@case
def testcontainers_for_rust(world: World) -> None:
    """The container's own user writes the script, and the module reads only standard output."""
    path, service = "/opt/kafka/start.sh", single_node("PLAINTEXT")
    service.command = ["bash", "-c", "echo waiting; " + waiting_for(path, f"bash {path}")]
    service.logs_stderr = False
    with world.started([service]) as (container,):
        container.wait_for_log("waiting")
        container.must("sh", "-c", f"cat > {path}.new && mv {path}.new {path}",
                       text="#!/usr/bin/env bash\n/etc/kafka/docker/run\n")
        container.wait_for_log("Kafka Server started")
        check_kcat(29091)


def formatting_in_configure(cluster_id: str, options: str = "") -> list[str]:
    """A container's command, which appends to Confluent's first step and then runs them all."""
    line = f"kafka-storage format -g -t {cluster_id} -c /etc/kafka/kafka.properties {options}"
    return ["bash", "-c", f"echo '{line}' >> {CONFLUENT}/configure; exec {CONFLUENT}/run"]


@case
def testcontainers_for_node_adds_a_user(world: World) -> None:
    service = single_node("PLAINTEXT")
    service.mounts[SECRETS] = folder_of({}, "node.jks")
    module = "org.apache.kafka.common.security.scram.ScramLoginModule required"
    service.env |= KEY_STORE | {
        "KAFKA_LISTENERS": "INNER-1://:19092,SECURE://:9092,CONTROLLER://:9093",
        "KAFKA_ADVERTISED_LISTENERS": "INNER-1://broker:19092,SECURE://localhost:29091",
        "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP":
            "CONTROLLER:PLAINTEXT,INNER-1:PLAINTEXT,SECURE:SASL_SSL",
        "KAFKA_SASL_ENABLED_MECHANISMS": "SCRAM-SHA-512",
        "KAFKA_LISTENER_NAME_SECURE_SCRAM-SHA-512_SASL_JAAS_CONFIG": f"{module};"}
    service.command = formatting_in_configure(
        CLUSTER_ID, '--add-scram "SCRAM-SHA-512=[name=ann,password=hunter2]"')
    client = (f"{TLS_CLIENT}security.protocol=SASL_SSL\nsasl.mechanism=SCRAM-SHA-512\n"
              f'sasl.jaas.config={module} username="ann" password="{{}}";\n')
    with world.running([service]):
        world.check_round_trip(29091, client.format("hunter2"))
        world.check_refused(29091, client.format("hunter1"))


@case
def a_failed_edit_of_configure_stops_only_a_new_node(world: World) -> None:
    volume, service = folder_of({}), single_node("PLAINTEXT")
    os.chmod(volume, 0o777)
    service.mounts[service.env["KAFKA_LOG_DIRS"]] = volume
    service.command = formatting_in_configure(CLUSTER_ID, "--add-scram nobody")
    with world.started([service]) as (container,):
        assert container.process.wait(DEADLINE_S) == 1, container.logged()
        assert "configure was edited and has failed" in container.logged()
    assert not os.listdir(volume)

    del service.env["CLUSTER_ID"]
    service.command = []
    with world.running([service]):  # the data gets the default id
        pass
    service.command = formatting_in_configure(CLUSTER_ID)
    with world.running([service]) as (container,):
        assert CLUSTER_ID in container.logged(), "the failure is shown"


@case
def confluents_steps_one_by_one(world: World) -> None:
    steps = [f"{CONFLUENT}/{name}" for name in ("configure", "ensure", "launch")]
    check_testcontainers(world, "/tmp/start.sh", "", [ADVERTISE.format("localhost"), *steps],
                         CLUSTER_ID=CLUSTER_ID)


def run_cases(world: World, cases: list[Callable[[World], None]]) -> int:
    failed = False
    for function in cases:
        if sys.argv[1:] and not any(word in function.__name__ for word in sys.argv[1:]):
            continue
        world.title, began, word, note = function.__name__, time.monotonic(), "ok", ""
        try:
            function(world)
        except Skip as reason:
            word, note = "skip", f": {reason}"
        except Exception:
            word, note, failed = "FAIL", "\n" + traceback.format_exc(), True
        print(f"{word:4} {time.monotonic() - began:6.1f}s  {world.title}{note}", flush=True)
    return failed


def main(cases: list[Callable[[World], None]]) -> None:
    architecture = must("dpkg", "--print-architecture").strip()
    archives = glob.glob(f"{BUILT}/craft_*_{architecture}.tar")
    tools = [tool for tool in ("skopeo", "docker-compose", "nft", "kcat") if not shutil.which(tool)]
    why = isolate.why_not() or ("no image: make image" if not archives else
                                f"missing: {' '.join(tools)}" if tools else None)
    if why:
        print(why)
        raise SystemExit(SKIPPED)
    raise SystemExit(isolate.run(lambda: run_cases(World(archives[0], architecture), cases)))


if __name__ == "__main__":
    main(CASES)
