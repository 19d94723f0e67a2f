#!/usr/bin/python3
"""craft run --peers: a controller on an empty volume. tests/image/chart.py does it with pods."""
import json
import os
import shutil
import subprocess
from contextlib import closing
from http.client import HTTPConnection

from lib import BIN, DIR, Node, case, free_port, free_port_base, main, unique, wait_for
from own_nodes import listeners, site, tool

DEADLINE_S = 60
CONTROLLERS, BROKER = (1, 2, 3), 4
METADATA = "__cluster_metadata-0"
OTHER_CLUSTER = "MjIyMjIyMjIyMjIyMjIyMg"


class Peer(Node):
    def __init__(self, base: int, node_id: int) -> None:
        path = os.path.join(DIR, unique(f"peer-{os.getpid()}"))
        self.endpoint, self.http_port = f"127.0.0.1:{base + node_id}", base + 2000 + node_id
        settings = {"NODE_ID": str(node_id), "LOG_DIRS": path,
                    "CONTROLLER_LISTENER_NAMES": "CONTROLLER",
                    "CRAFT_HTTP_LISTENER": f"127.0.0.1:{self.http_port}"}
        command = [f"{BIN}/craft", "run"]
        if node_id == BROKER:
            settings |= {"PROCESS_ROLES": "broker", "LISTENERS": f"PLAINTEXT://{self.endpoint}",
                         "CONTROLLER_QUORUM_BOOTSTRAP_SERVERS":
                             ",".join(f"127.0.0.1:{base + i}" for i in CONTROLLERS)}
        else:
            settings |= {"PROCESS_ROLES": "controller",
                         "LISTENERS": f"CONTROLLER://{self.endpoint}",
                         "CONTROLLER_QUORUM_VOTERS":
                             ",".join(f"{i}@127.0.0.1:{base + i}" for i in CONTROLLERS)}
            command += ["--peers", ",".join(f"http://127.0.0.1:{base + 2000 + i}"
                                            for i in (*CONTROLLERS, BROKER))]
        env = {name: value for name, value in os.environ.items() if "SAN_OPTIONS" in name}
        env |= {f"KAFKA_{name}": value for name, value in settings.items()}
        env["http_proxy"] = "unusable://127.0.0.1"  # peers are queried directly
        super().__init__(path, command=command, env=env)

    def probe(self, name: str) -> int | None:
        with closing(HTTPConnection("127.0.0.1", self.http_port, timeout=DEADLINE_S)) as connection:
            try:
                connection.request("GET", f"/health/{name}")
                return connection.getresponse().status
            except ConnectionError:
                return None

    def check_probes_of_waiting(self) -> None:
        expected = {"live": 200, "serving": 503, "ready": 503, "may-stop": 200}
        assert {name: self.probe(name) for name in expected} == expected

    def wait_until_ready(self) -> None:
        wait_for(lambda: self.probe("ready") == 200, DEADLINE_S, f"{self.log_path} is ready")

    def lose_volume(self) -> None:
        self.kill()
        os.rename(self.path, unique(self.path))

    def directory_id(self) -> str:
        with open(f"{self.path}/meta.properties", encoding="utf-8") as file:
            return file.read().split("directory.id=")[1].split()[0]


def voters(controllers: list[Peer]) -> set[str]:
    """Their directory ids."""
    run = subprocess.run([f"{BIN}/craft", "quorum", "status", "--format", "json",
                          "--bootstrap-controller", ",".join(c.endpoint for c in controllers)],
                         capture_output=True, text=True)
    return {voter["directoryId"] for voter in json.loads(run.stdout or "{}").get("voters", [])}


@case
def settings_that_do_not_fit_are_refused() -> None:
    node = Peer(free_port_base(BROKER, BROKER), 1)
    for variable, said in (("KAFKA_CRAFT_HTTP_LISTENER=", "needs craft.http.listener"),
                           ("KAFKA_NODE_ID=7", "controller.quorum.voters")):
        assert said in node.refuses(variable) and not os.path.exists(node.path), node.log()


@case
def a_controller_that_waits_for_a_migration_responds_to_all_probes() -> None:
    node = Peer(free_port_base(BROKER, BROKER), 1)
    node.command = node.command[:2]
    node.launch("KAFKA_CRAFT_MIGRATION_CLUSTER_ID=4L6g3nShT-eMCtK--X86sw")
    node.wait_for_line("waiting for the copy")
    wait_for(lambda: node.probe("live"), DEADLINE_S, "the HTTP listener")
    node.check_probes_of_waiting()
    node.stop()


def start_static_voters() -> list[Peer]:
    base = free_port_base(BROKER, BROKER)
    nodes = [Peer(base, i) for i in CONTROLLERS]
    for node in nodes:
        node.command = node.command[:2]
    for started in nodes[:2], nodes[2:]:  # neither waits for a voter that has never run
        for node in started:
            node.launch()
        for node in started:
            node.wait_until_ready()
    return nodes


@case
def a_static_voter_on_an_empty_volume_waits_for_a_leader() -> None:
    first, second, third = nodes = start_static_voters()
    first.kill()
    third.lose_volume()
    second.kill()
    second.launch()  # so that it does not lead
    wait_for(lambda: second.probe("live") == 200, DEADLINE_S, "the second voter runs")
    third.launch()
    third.wait_for_line("waiting for a leader")
    assert not os.path.exists(third.path)
    first.launch()
    third.wait_until_ready()
    for node in nodes:
        node.stop()


@case
def a_new_quorum_forms_although_nobody_reached_its_first_leader() -> None:
    """As when the first one's name does not resolve yet, and the third starts late."""
    base = free_port_base(BROKER, BROKER)
    first, second, third = nodes = [Peer(base, i) for i in CONTROLLERS]
    for node in nodes:
        node.command = node.command[:2]
    second.launch()
    first.launch(f"KAFKA_LISTENERS=CONTROLLER://127.0.0.1:{base + BROKER}",
                 f"KAFKA_ADVERTISED_LISTENERS=CONTROLLER://{first.endpoint}")
    second.wait_for_line("does not vote with an empty log")
    first.kill()
    first.launch()
    first.wait_for_line("controller: listening")
    third.launch()
    for node in nodes:
        node.wait_until_ready()
    for node in nodes:
        node.stop()


@case
def an_empty_static_voter_that_starts_first_elects_no_old_log() -> None:
    first, second, third = nodes = start_static_voters()

    def start_empty_beside_third() -> None:
        for node in nodes:
            node.kill()
        first.lose_volume()
        first.launch()
        wait_for(lambda: os.path.exists(f"{first.path}/{METADATA}"), DEADLINE_S, "it is formatted")
        third.launch()
        first.wait_for_line("does not vote with an empty log")

    def setting(*words: str) -> str:
        return subprocess.run([f"{BIN}/craft", "config", *words, "--bootstrap-controller",
                               first.endpoint], check=True, stdout=subprocess.PIPE,
                              text=True).stdout

    third.kill()
    setting("set", "defaults", "log.retention.ms=123456789")
    start_empty_beside_third()
    second.launch()
    for node in nodes:
        node.wait_until_ready()
    assert "123456789" in setting("get", "defaults")

    start_empty_beside_third()
    second.lose_volume()  # with the first, it would elect an empty log
    second.launch()
    second.wait_for_line("waiting for a leader")
    second.kill()
    first.stop()  # the steps of runbook-quorum-lost.md
    third.stop()
    shutil.rmtree(f"{first.path}/{METADATA}")
    shutil.copytree(f"{third.path}/{METADATA}", f"{first.path}/{METADATA}")
    first.launch()
    third.launch()
    first.wait_until_ready()
    assert "123456789" in setting("get", "defaults")
    first.stop()
    third.stop()


@case
def two_static_voters_are_not_formatted_beside_the_only_log() -> None:
    """They would elect an empty log, and the survivor would drop its own."""
    with site("two-lost") as at:
        ports = {number: free_port() for number in CONTROLLERS}
        voters = ",".join(f"{number}@127.0.0.1:{port}" for number, port in ports.items())
        for number, port in ports.items():
            node = at.add(number, {
                "process.roles": "controller", "listeners": listeners(CONTROLLER=port),
                "controller.listener.names": "CONTROLLER", "controller.quorum.voters": voters,
                "craft.disk.reserve.bytes": "0"})
            node.format()  # a first start, one node after the other
            node.start()
            node.wait_for_line("controller: listening")
        first, second, survivor = at.nodes
        wait_for(lambda: "3" in tool("kafka-cluster", "list-endpoints", "--bootstrap-controller",
                                     survivor.address).stdout.split(), DEADLINE_S, "metadata")
        for node in at.nodes:
            node.kill()
        survivor.start()  # so that it does not lead
        survivor.wait_for_line("controller: listening")
        for node in first, second:
            node.wipe()
        assert "have no leader" in first.format(status=1) and not os.path.exists(first.path)
        second.cluster_id = OTHER_CLUSTER
        second.format()
        survivor.stop()
        first.format()


@case
def an_empty_volume_rejoins_and_founds_no_second_quorum() -> None:
    base = free_port_base(BROKER, BROKER)
    *controllers, broker = nodes = [Peer(base, i) for i in (*CONTROLLERS, BROKER)]
    for node in reversed(nodes):
        node.launch()
    for node in nodes:
        node.wait_until_ready()

    first = controllers[0]
    predecessor = first.directory_id()
    first.lose_volume()
    first.launch()
    first.wait_until_ready()
    current = {node.directory_id() for node in controllers}
    assert predecessor not in current
    wait_for(lambda: voters(controllers) == current, DEADLINE_S, "the new volume is a voter")

    broker.kill()  # what it reports afterwards is from its disk
    for node in controllers:
        node.lose_volume()
    for node in reversed(nodes):
        node.launch()
    for node in controllers:
        node.wait_for_line(f"node {BROKER} has metadata")
        assert not os.path.exists(node.path)
        node.check_probes_of_waiting()
    for node in nodes:
        node.kill()


main(own_clusters=True)
