#!/usr/bin/python3
"""A first voter that has lost its disk is not formatted with --initial-controllers again."""
import json
import os
from pathlib import Path

from lib import BIN, Node, case, main, wait_for
from own_nodes import Site, listeners, must, site, tool
from ports import free_port

OTHER_CLUSTER = "MjIyMjIyMjIyMjIyMjIyMg"


def first_voters(at: Site, security: dict[str, str]) -> str:
    """Adds three controllers, and returns their --initial-controllers."""
    ports = [free_port() for _ in range(3)]
    for number, port in enumerate(ports, 1):
        at.add(number, {
            "process.roles": "controller", "listeners": listeners(CONTROLLER=port),
            "controller.listener.names": "CONTROLLER", "craft.disk.reserve.bytes": "0",
            "controller.quorum.bootstrap.servers": ",".join(f"127.0.0.1:{one}" for one in ports),
            **security})
    return ",".join(f"{node.id}@{node.address}:{str(node.id) * 21}A" for node in at.nodes)


def lose_disk_once_registered(at: Site, node: Node, client: dict[str, str]) -> None:
    config = Path(at.dir, "client.properties")
    config.write_text("".join(f"{name}={value}\n" for name, value in client.items()))
    ask = ("kafka-cluster", "list-endpoints", "--bootstrap-controller", at.nodes[0].address,
           "--command-config", str(config))
    wait_for(lambda: str(node.id) in tool(*ask).stdout.split(), 60, "its registration")
    node.kill()
    node.wipe()


@case
def format_refuses_only_a_voter_that_its_running_cluster_knows() -> None:
    with site("format") as at:
        voters = first_voters(at, {**at.stores, "ssl.client.auth": "required",
                                   "listener.security.protocol.map": "CONTROLLER:SSL"})
        first, second, late = at.nodes
        for node in first, second:
            node.format("--initial-controllers", voters)
            node.start()
        first.wait_for_line("controller: leader")
        for node in first, late:  # one has its disk, and one has never run
            node.format("--initial-controllers", voters)
        late.start()
        lose_disk_once_registered(at, late, {**at.stores, "security.protocol": "SSL"})

        assert "craft quorum replace 3" in late.format("--initial-controllers", voters, status=1)
        kafkas = tool("kafka-storage", "format", "-c", late.properties, "-t",
                      late.cluster_id, "-I", voters)
        assert kafkas.returncode == 1 and "craft quorum replace 3" in kafkas.stdout + kafkas.stderr
        assert not os.path.exists(late.path)
        must("craft", "format", "--config", late.properties, "--cluster-id", OTHER_CLUSTER,
             "--initial-controllers", voters)
        late.wipe()
        for node in first, second:
            node.pause()
        late.format("--initial-controllers", voters)
        for node in first, second:
            node.resume()


@case
def a_container_joins_as_a_new_voter() -> None:
    def directories() -> set[str]:
        status = tool("craft", "quorum", "status", "--format", "json", "--bootstrap-controller",
                      ",".join(node.address for node in at.nodes)).stdout
        return {row["directoryId"] for row in json.loads(status or "{}").get("voters", [])}

    def own_directory() -> str:
        return Path(lost.path, "meta.properties").read_text().split("directory.id=")[1].split()[0]

    with site("container") as at:
        voters = first_voters(at, {})
        for node in at.nodes:
            variables = (f"KAFKA_{name.upper().replace('.', '_')}={value}"
                         for name, value in node.settings.items())
            node.command = [f"{BIN}/craft", "run", *variables,
                            f"STORAGE_FORMAT_ARGS=--initial-controllers {voters}"]
            node.start()
        lost = at.nodes[-1]
        lose_disk_once_registered(at, lost, {})
        lost.start()
        lost.wait_for_line("joins as a new voter")
        lost.wait_for_line("controller: listening")
        assert own_directory() not in voters
        lost.kill()  # perhaps before it is a voter
        lost.start()
        wait_for(lambda: own_directory() in directories(), 60, "the new voter")
        lost.wait_for_line("controller: listening")
        assert len(directories()) == 3


main(own_clusters=True)
