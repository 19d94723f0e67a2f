#!/usr/bin/python3
"""craft run: a node from the variables of Kafka's images. tests/image has whole clusters."""
import contextlib
import fcntl
import os
import shutil
import signal
import subprocess
from collections.abc import Iterator

from lib import (BIN, DIR, Node, Skip, case, check_end, check_output, free_port_base, main, unique,
                 wait_for)

DEADLINE_S = 60
READY = "Transitioning from RECOVERY to RUNNING"
ID, OTHER_ID = "4L6g3nShT-eMCtK--X86sw", "pMyjhhPRSNaOYp0PMSGYFw"
PASSWORD = 'hunter"2,]'


class Container(Node):
    """A single node on free ports; `prefix` is that of its variables."""

    def __init__(self, prefix: str = "KAFKA_", **settings: str) -> None:
        base = free_port_base(1, 1)
        self.bootstrap = f"127.0.0.1:{base + 1}"
        self.dir = os.path.join(DIR, unique(f"node-{os.getpid()}"))
        settings = {"LISTENERS":
                    f"PLAINTEXT://{self.bootstrap},CONTROLLER://127.0.0.1:{base + 1001}",
                    "LOG_DIRS": self.dir, **settings}
        self.env = {name: value for name, value in os.environ.items() if "SAN_OPTIONS" in name}
        self.env |= {prefix + name: value for name, value in settings.items()}
        super().__init__(self.dir, command=[f"{BIN}/craft", "run"], env=self.env)

    def craft_run(self, *words: str) -> subprocess.CompletedProcess[str]:
        run = subprocess.run([*self.command, *words], env=self.env, text=True, capture_output=True,
                             timeout=DEADLINE_S)
        check_output("craft run", run.stderr)
        return run

    @contextlib.contextmanager
    def running(self, *words: str, until: str = READY) -> Iterator[None]:
        self.launch(*words)
        self.wait_for_line(until)
        yield
        self.stop()

    def kcat(self, *words: str, text: str = "") -> str:
        return subprocess.run(["kcat", "-b", self.bootstrap, *words], input=text, text=True,
                              stdout=subprocess.PIPE, check=True, timeout=DEADLINE_S).stdout


@case
def mistakes_name_their_variable_and_format_nothing() -> None:
    node = Container()
    for variable, said in (
            ("KAFKA_NUM_PARTITIONS=many", "KAFKA_NUM_PARTITIONS: num.partitions = many is wrong"),
            ("KAFKA_ZOOKEEPER_CONNECT=zk:2181", "KAFKA_CONTROLLER_QUORUM_VOTERS=1@"),
            ("KAFKA_OPTS=-Xmx1g -Djdk.tls.server.protocols=TLSv1.3", "ssl.enabled.protocols"),
            ("KAFKA_PRINCIPAL_BUILDER_CLASS=com.example.Own", "is not supported"),
            ("KAFKA_AUTHORISER_CLASS_NAME=hunter2", "authorizer.class.name is not set"),
            ("STORAGE_FORMAT_ARGS=--add-scram x hunter2", "STORAGE_FORMAT_ARGS: it takes only"),
            ("KAFKA_SKIP_KRAFT_STORAGE_INIT=Yes", "meta.properties"),
            ("hunter2", "argument 1 is not of the form NAME=VALUE")):
        run = node.craft_run(variable)
        assert run.returncode == 2 and said in run.stderr, run
        assert "hunter2" not in run.stderr and not os.path.exists(node.dir), run


def with_old_volume(node: Container, meta: str) -> Container:
    os.makedirs(f"{node.dir}/orders-0")
    with open(f"{node.dir}/meta.properties", "w", encoding="utf-8") as file:
        file.write(f"version=0\nbroker.id=1\n{meta}")
    return node


@case
def no_empty_cluster_begins_on_a_volume_of_zookeeper_mode() -> None:
    node = with_old_volume(Container(NODE_ID="1"), f"cluster.id={ID}\n")
    run = node.craft_run()
    assert run.returncode == 2 and "craft migrate" in run.stderr, run
    assert sorted(os.listdir(node.dir)) == ["meta.properties", "orders-0"]
    run = node.craft_run(f"CLUSTER_ID={ID}", f"KAFKA_METADATA_LOG_DIR={node.dir}-metadata")
    assert run.returncode != 0 and "did not come from a migration" in run.stderr, run
    assert os.path.isdir(f"{node.dir}/orders-0")

    node = Container(NODE_ID="1")  # its cluster has a topic of the same name
    words = f"CLUSTER_ID={ID}", f"KAFKA_METADATA_LOG_DIR={node.dir}-metadata"
    with node.running(*words):
        node.kcat("-P", "-t", "orders", text="one\n")
    os.rename(node.dir, f"{node.dir}-own")
    with_old_volume(node, f"cluster.id={ID}\n")
    os.mkdir(f"{node.dir}/stray-0")
    assert "did not come from a migration" in node.craft_run(*words).stderr
    with open(f"{node.dir}/orders-0/partition.metadata", "w", encoding="utf-8") as file:
        file.write(f"version: 0\ntopic_id: {OTHER_ID}")
    assert "did not come from a migration" in node.craft_run(*words).stderr
    shutil.copytree(f"{node.dir}-own/orders-0", f"{node.dir}/orders-0", dirs_exist_ok=True)
    with node.running(*words):  # the same topic id, as after Apache Kafka's own migration
        assert node.kcat("-C", "-t", "orders", "-c", "1") == "one\n"


@case
def the_nodes_of_a_migration_are_not_formatted() -> None:
    controller = Container(NODE_ID="9", CRAFT_MIGRATION_CLUSTER_ID=ID)
    assert "needs process.roles=controller" in controller.craft_run().stderr
    quorum = (f"CLUSTER_ID={ID}", "KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER",
              f"KAFKA_CONTROLLER_QUORUM_VOTERS=9@{controller.bootstrap}")
    with controller.running(*quorum, "KAFKA_PROCESS_ROLES=controller",
                            f"KAFKA_LISTENERS=CONTROLLER://{controller.bootstrap}",
                            until="waiting for the copy"):
        assert os.listdir(controller.dir) == [".lock"]
        broker = with_old_volume(Container(NODE_ID="1"), "")  # of Apache Kafka 2.3
        broker.launch(*quorum, "KAFKA_PROCESS_ROLES=broker",
                      f"KAFKA_LISTENERS=PLAINTEXT://{broker.bootstrap}")
        broker.wait_for_line("to tell the cluster id")
        broker.kill()
        with open(f"{broker.dir}/meta.properties", encoding="utf-8") as file:
            assert ID not in file.read()


@case
def data_survives_a_restart_and_keeps_its_cluster_id() -> None:
    node = Container(PORT="tcp://10.0.0.1:9092", HEAP_OPTS="-Xmx1g")
    os.makedirs(f"{node.dir}/lost+found")
    assert node.craft_run("--health").returncode == 1
    with node.running(f"CLUSTER_ID={ID}"):
        assert node.craft_run("--health").returncode == 0
        node.kcat("-P", "-t", "kept", text="one\n")
    assert "KAFKA_" not in node.log(), node.log()
    refused = node.craft_run(f"CLUSTER_ID={OTHER_ID}")
    assert refused.returncode == 2 and f"set CLUSTER_ID={ID}" in refused.stderr, refused
    with node.running():
        assert node.kcat("-C", "-t", "kept", "-c", "1") == "one\n"


@case
def a_broker_without_controllers_is_not_healthy() -> None:
    node = Container(PROCESS_ROLES="broker", NODE_ID="1", CONTROLLER_LISTENER_NAMES="CONTROLLER")
    own, controller = node.env["KAFKA_LISTENERS"].split(",CONTROLLER://")
    node.env |= {"KAFKA_LISTENERS": own, "KAFKA_CONTROLLER_QUORUM_VOTERS": f"2@{controller}"}
    with node.running(until="network threads"):
        wait_for(lambda: "does not serve yet" in node.craft_run("--health").stderr, DEADLINE_S,
                 "the port is bound, and the check still fails")
        assert READY not in node.log()


@case
def bitnami_users_authenticate_and_no_password_is_shown() -> None:
    node = Container(
        "KAFKA_CFG_", SASL_MECHANISM_INTER_BROKER_PROTOCOL="SCRAM-SHA-512",
        LISTENER_SECURITY_PROTOCOL_MAP="PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
        INTER_BROKER_LISTENER_NAME="PLAINTEXT", SASL_MECHANISM_CONTROLLER_PROTOCOL="PLAIN")
    node.env |= {"KAFKA_CLIENT_USERS": "ann", "KAFKA_CLIENT_PASSWORDS": "hunter1",
                 "KAFKA_CONTROLLER_USER": "voter", "KAFKA_CONTROLLER_PASSWORD": "hunter3",
                 "KAFKA_INTER_BROKER_USER": "node", "KAFKA_INTER_BROKER_PASSWORD": PASSWORD}

    def authenticates(mechanism: str, user: str, password: str) -> bool:
        options = ["security.protocol=SASL_PLAINTEXT", f"sasl.mechanism={mechanism}",
                   f"sasl.username={user}", f"sasl.password={password}"]
        with subprocess.Popen(["kcat", "-b", node.bootstrap, "-L", "-m", str(DEADLINE_S),
                               *(word for option in options for word in ("-X", option))],
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as kcat:
            assert kcat.stdout is not None
            line = next(line for line in kcat.stdout if "Metadata for" in line or "SASL" in line)
            kcat.kill()
        return "Metadata for" in line

    with node.running():
        assert authenticates("PLAIN", "ann", "hunter1")
        assert authenticates("SCRAM-SHA-256", "ann", "hunter1")
        assert authenticates("PLAIN", "node", PASSWORD)
        assert authenticates("SCRAM-SHA-512", "node", PASSWORD)
        assert not authenticates("PLAIN", "user", "bitnami")
        assert not authenticates("PLAIN", "voter", "hunter3")
        with open(f"/proc/{node.pid}/cmdline", encoding="utf-8") as file:
            arguments = file.read()
    printed = node.craft_run("--print").stdout
    assert "plain.sasl.jaas.config=[hidden]" in printed, printed
    assert "hunter" not in arguments + printed + node.log()


@case
def printing_warns_of_what_a_start_would_refuse() -> None:
    assert "refuse" not in Container().craft_run("--print").stderr
    node = Container(SASL_ENABLED_MECHANISMS="PLAIN")
    del node.env["KAFKA_LISTENERS"]  # the default listener has no SASL
    assert node.craft_run("--write", f"{node.dir}.properties").returncode == 2
    run = node.craft_run("--print")
    assert run.returncode == 0 and "would refuse to start" in run.stderr, run


@case
def a_dangling_link_to_the_settings_is_not_taken_for_no_settings() -> None:
    private = ["unshare", "--map-root-user", "--mount", "sh", "-ec", """
        mount -t tmpfs none /mnt; mkdir -p /mnt/shared/config
        ln -s gone /mnt/shared/config/server.properties; exec "$@" """, "sh"]
    if subprocess.run([*private, "true"], capture_output=True).returncode != 0:
        raise Skip("no mount namespace can be made")
    node = Container()
    node.command = [*private, *node.command]
    node.env["PATH"] = os.defpath
    run = node.craft_run("--print")
    assert run.returncode == 2 and "server.properties" in run.stderr, run


@case
def the_first_process_of_a_container_stops_on_an_early_sigterm() -> None:
    first = ["unshare", "--user", "--map-root-user", "--pid", "--fork", "--kill-child"]
    if subprocess.run([*first, "true"], capture_output=True).returncode != 0:
        raise Skip("no PID namespace can be made")
    # With a quorum it prints no note before it formats.
    node = Container(PROCESS_ROLES="broker,controller", NODE_ID="1")
    controller = node.env["KAFKA_LISTENERS"].split("CONTROLLER://")[1]
    node.env |= {"KAFKA_CONTROLLER_QUORUM_VOTERS": f"1@{controller}",
                 "KAFKA_CONTROLLER_LISTENER_NAMES": "CONTROLLER"}
    # The pipe is full, so it waits with the line about formatting, before the node has a handler.
    source, sink = os.pipe()
    os.write(sink, b" " * fcntl.fcntl(sink, fcntl.F_GETPIPE_SZ))
    process = subprocess.Popen([*first, f"{BIN}/craft", "run"], stderr=sink,
                               env={**node.env, "PATH": os.defpath})
    os.close(sink)
    try:
        wait_for(lambda: os.path.exists(f"{node.dir}/meta.properties"), DEADLINE_S, "formatting")
        os.kill(int(subprocess.check_output(["pgrep", "-P", str(process.pid)])), signal.SIGTERM)
        log = subprocess.run(["cat"], stdin=source, stdout=subprocess.PIPE, text=True,
                             timeout=DEADLINE_S).stdout.strip()
        check_end("craft run", process.wait(), [0], log)
        assert "stopping reason=signal" in log, log
    finally:
        process.kill()
        process.wait()


main(own_clusters=True)
