#!/usr/bin/python3
"""The settings files that are shipped or generated give topics three replicas, and a setting in
the file of the wrong role gets a warning. Only ids, addresses and directories are changed."""
from lib import ROOT, Cluster, case, create_topic, main, wait_for
from own_nodes import Node, Site, listeners, must, site
from ports import free_port
from wire import Connection

Settings = dict[str, str]
SMALL = {"craft.disk.reserve.bytes": "1048576"}


def shipped(name: str) -> Settings:
    with open(f"{ROOT}/packaging/{name}.properties", encoding="utf-8") as file:
        pairs = [line.strip().split("=", 1) for line in file if line[0].isalpha()]
    return {key: value for key, value in pairs
            if key not in ("node.id", "log.dirs", "advertised.listeners")}


def start(nodes: Site, controller: Settings, broker: Settings, *format_options: str) -> int:
    """A controller and three brokers; returns the port of a broker."""
    quorum, *ports = [free_port() for _ in range(4)]
    common = {"controller.quorum.bootstrap.servers": f"127.0.0.1:{quorum}", **SMALL}
    nodes.add(3001, {**controller, **common,
                     "listeners": listeners(CONTROLLER=quorum)}).format("--standalone",
                                                                        *format_options)
    for node_id, port in enumerate(ports, 1):
        nodes.add(node_id, {**broker, **common, "listeners": listeners(PLAINTEXT=port)}).format()
    for node in nodes.nodes:
        node.start()
    wait_for(lambda: all(map(nodes.serves, ports)), 60, "the brokers serve")
    return ports[0]


def replicas(port: int, topic: str, auto_create: bool) -> list[int]:
    """Of each partition of a new topic."""
    if not auto_create:
        must("kafka-topics", "--bootstrap-server", f"127.0.0.1:{port}", "--create",
             "--topic", topic)
    with Connection("127.0.0.1", port) as connection:
        partitions = wait_for(lambda: connection.call(
            "Metadata", 7, Topics=[{"Name": topic}],
            AllowAutoTopicCreation=auto_create)["Topics"][0]["Partitions"], 30, topic)
    return [len(partition["ReplicaNodes"]) for partition in partitions]


def differing_defaults(nodes: Site) -> list[str]:
    return [line for node in nodes.nodes for line in node.log().splitlines()
            if "the controller applied another default" in line]


def warnings(node: Node) -> list[str]:
    return [line for line in node.log().splitlines() if "has no effect" in line]


@case
def shipped_files_give_three_replicas_and_no_warning() -> None:
    """Also in an upgraded cluster whose features are not raised yet."""
    for name, files in (("package", "{}-1"), ("image", "image/{}")):
        with site(name) as nodes:
            port = start(nodes, shipped(files.format("controller")),
                         shipped(files.format("broker")), "--feature", "craft.defaults.version=0")
            assert replicas(port, "automatic", True) == [3]
            assert replicas(port, "explicit", False) == [3]
            assert not any(map(warnings, nodes.nodes)) and not differing_defaults(nodes)


@case
def a_local_cluster_gives_three_replicas() -> None:
    cluster = Cluster(controllers=1)
    cluster.start()
    assert replicas(cluster.port("broker-1"), "automatic", True) == [3]
    assert replicas(cluster.port("broker-1"), "explicit", False) == [3]
    assert "tolerate a broker failure" in cluster.craft("doctor", "-b", cluster.bootstrap)[1]
    create_topic(cluster, "single", 2, 1)
    report = cluster.craft("doctor", "-b", cluster.bootstrap)[1]
    assert "single. Reason: one replica" in report, report


@case
def auto_creation_takes_each_default_from_the_broker_if_it_sets_one() -> None:
    controller = {**shipped("controller-1"), "default.replication.factor": "2",
                  "num.partitions": "2"}
    with site("factor") as nodes:
        port = start(nodes, controller, {**shipped("broker-1"), "default.replication.factor": "3"})
        assert replicas(port, "automatic", True) == [3, 3]
        assert replicas(port, "explicit", False) == [2, 2]
        [line] = wait_for(lambda: differing_defaults(nodes), 30, "the warning")
        assert "setting=default.replication.factor controller=2 broker=3" in line, line
    broker = {**shipped("broker-1"), "num.partitions": "3"}
    del broker["default.replication.factor"]
    with site("partitions") as nodes:
        assert replicas(start(nodes, controller, broker), "automatic", True) == [2, 2, 2]


@case
def a_setting_of_the_other_role_gets_a_warning() -> None:
    both = {"log.flush.interval.messages": "1", "delete.topic.enable": "false"}
    with site("misplaced") as nodes:
        start(nodes, {**shipped("controller-1"), **both}, {**shipped("broker-1"), **both})
        for node in nodes.nodes:
            node.allows_misplaced_settings = True
        [of_controller], [of_broker] = map(warnings, nodes.nodes[:2])
        assert " WARN " in of_broker and "node-1.properties:" in of_broker, of_broker
        assert "delete.topic.enable has no effect on a broker; set it on the" in of_broker
        assert "log.flush.interval.messages has no effect on a controller" in of_controller


main(own_clusters=True)
