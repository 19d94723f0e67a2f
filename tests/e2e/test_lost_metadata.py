"""A broker whose controllers have lost committed metadata refuses to start, and keeps its data."""
import glob
import os
import shutil
import subprocess
from pathlib import Path

from batches import batch
from lib import BIN, case, main, wait_for
from own_nodes import Node, Site, listeners, must, site
from ports import free_port
from wire import Connection

LOG = "__cluster_metadata-0"
REFUSAL = "the controllers have lost committed metadata"
TRIMS_ITS_LOG = {"metadata.log.max.record.bytes.between.snapshots": "300",
                 "metadata.max.retention.bytes": "1"}


def add_nodes(at: Site, *roles: str) -> list[Node]:
    """Starts nodes 1, 2, ... with static voters."""
    voters = {i: free_port() for i, role in enumerate(roles, 1) if "controller" in role}
    for i, role in enumerate(roles, 1):
        ports = {"PLAINTEXT": free_port()} if "broker" in role else {}
        ports |= {"CONTROLLER": voters[i]} if i in voters else {}
        node = at.add(i, {
            "process.roles": role, "listeners": listeners(**ports),
            "controller.listener.names": "CONTROLLER", "craft.disk.reserve.bytes": "0",
            "controller.quorum.voters": ",".join(f"{n}@127.0.0.1:{p}" for n, p in voters.items())})
        node.format()
        node.start()
    for node, role in zip(at.nodes, roles):
        node.wait_for_line("lifecycle: unfenced" if "broker" in role else "listening")
    return at.nodes


def serve(node: Node) -> None:
    node.start()
    node.wait_for_line("lifecycle: unfenced")


def address(node: Node) -> str:
    return node.settings["listeners"].split(",")[0].split("//")[1]


def mark_end(broker: Node) -> int:
    mark = Path(broker.path, ".metadata-mark")
    return int.from_bytes(mark.read_bytes()[:8], "big") if mark.exists() else 0


def create_topic(broker: Node) -> None:
    before = mark_end(broker)
    must("kafka-topics", "--create", "--topic", "kept", "--replica-assignment", str(broker.id),
         "--bootstrap-server", address(broker))
    wait_for(lambda: mark_end(broker) > before and partitions(broker), 30, "the partition")


def write_record(broker: Node) -> None:
    """A stray without records would be deleted."""
    subprocess.run([f"{BIN}/craft", "produce", "kept", "-b", address(broker)], input=b"record\n",
                   check=True, timeout=90)


def partitions(broker: Node) -> dict[str, bytes]:
    return {path: Path(path).read_bytes() for path in glob.glob(f"{broker.path}/kept-*/*")}


def refuses(broker: Node) -> None:
    assert REFUSAL in broker.exits(1), broker.log()


def refuses_every_start(broker: Node) -> None:
    before = partitions(broker)
    for _ in range(2):
        broker.start()
        refuses(broker)
    assert partitions(broker) == before and os.path.isdir(f"{broker.path}/kept-0")


def replace(path: str, source: str) -> None:
    shutil.rmtree(path)
    shutil.copytree(source, path)


def format_again(node: Node) -> None:
    shutil.rmtree(node.path)
    node.format()


def start_and_grow(controller: Node, broker: Node, more: dict[str, str]) -> None:
    """Until a snapshot ends beyond all that the broker has."""
    controller.settings |= {"metadata.max.idle.interval.ms": "5",
                            "metadata.log.max.record.bytes.between.snapshots": "300", **more}
    controller.start()
    wait_for(lambda: any(int(name[:20]) > mark_end(broker) + 60 for name in
                         glob.glob("*.checkpoint", root_dir=f"{controller.path}/{LOG}")),
             60, "a longer log")


def set_back(at: Site) -> list[Node]:
    """The stopped controller has a disk from before the topic, and will reuse the topic's epoch."""
    controller, broker = add_nodes(at, "controller", "broker")
    controller.kill()
    shutil.copytree(controller.path, controller.path + "-image")
    controller.start()
    create_topic(broker)
    broker.kill()
    controller.kill()
    replace(controller.path, controller.path + "-image")
    return at.nodes


@case
def a_longer_log_of_the_same_epoch_is_refused_until_the_loss_is_accepted() -> None:
    with site("same-epoch") as at:
        controller, broker = set_back(at)
        Path(broker.path, "kept-0", f"{0:020}.log").write_bytes(batch([0]))
        start_and_grow(controller, broker, {})
        refuses_every_start(broker)
        for name in LOG, ".metadata-mark":
            shutil.move(f"{broker.path}/{name}", at.dir)
        serve(broker)
        wait_for(lambda: glob.glob(f"{broker.path}/kept-0.*-stray/*.log"), 30, "the stray")


@case
def a_snapshot_is_refused_until_the_controller_gets_the_brokers_log() -> None:
    with site("snapshot") as at:
        controller, broker = set_back(at)
        start_and_grow(controller, broker, TRIMS_ITS_LOG)
        controller.kill()  # so that it knows its past only from the snapshot
        controller.start()
        refuses_every_start(broker)
        controller.stop()
        replace(f"{controller.path}/{LOG}", f"{broker.path}/{LOG}")
        controller.start()
        serve(broker)
        assert "kept" in must("craft", "topic", "list", "--bootstrap-server", address(broker))
        assert os.path.isdir(f"{broker.path}/kept-0")


@case
def a_new_quorum_with_a_lower_epoch_is_refused() -> None:
    with site("formatted") as at:
        controller, broker = add_nodes(at, "controller", "broker")
        controller.kill()
        controller.start()
        create_topic(broker)
        controller.kill()
        format_again(controller)
        controller.start()
        refuses(broker)
        refuses_every_start(broker)


@case
def a_long_absence_is_no_loss() -> None:
    with site("absent") as at:
        controller, broker = add_nodes(at, "controller", "broker")
        create_topic(broker)
        broker.kill()
        controller.kill()
        start_and_grow(controller, broker, TRIMS_ITS_LOG)
        serve(broker)
        assert "resuming from a snapshot" in broker.log()


def delete_topic(controller: Node) -> None:
    must("craft", "config", "set", "defaults", "log.retention.ms=-1",  # waits until it is active
         "--bootstrap-controller", address(controller))
    with Connection("127.0.0.1", int(address(controller).split(":")[1])) as connection:
        response = connection.call("DeleteTopics", 4, TopicNames=["kept"], TimeoutMs=30000)
    assert response["Responses"][0]["ErrorCode"] == 0, response


def drop_history(controller: Node) -> None:
    """An imported snapshot lists no epochs, like those of Apache Kafka and of older releases."""
    text = Path(controller.path + ".export")
    text.write_text(must("craft", "metadata", "export", "--log-dir", controller.path))
    format_again(controller)
    must("craft", "metadata", "import", str(text), "--log-dir", controller.path)


@case
def a_running_broker_deletes_only_by_a_snapshot_that_continues_its_log() -> None:
    for suffix in "delete", "stray":
        with site(suffix) as at:
            controller, broker = add_nodes(at, "controller", "broker")
            create_topic(broker)
            write_record(broker)
            broker.pause()
            controller.kill()  # so that no waiting fetch gets the deletion
            controller.start()
            delete_topic(controller)
            controller.kill()
            start_and_grow(controller, broker, TRIMS_ITS_LOG)
            if suffix == "stray":
                controller.stop()
                drop_history(controller)
                controller.start()
            broker.resume()
            renamed, = wait_for(lambda: glob.glob(f"{broker.path}/kept-0.*"), 30, "the renaming")
            assert renamed.endswith(suffix) and "resuming from a snapshot" in broker.log(), renamed


@case
def a_combined_node_without_its_metadata_log_refuses() -> None:
    with site("alone") as at:
        node, = add_nodes(at, "broker,controller")
        create_topic(node)
        node.stop()
        clean_stop = Path(node.path, ".kafka_cleanshutdown")
        before = clean_stop.read_text()
        shutil.rmtree(f"{node.path}/{LOG}")
        refuses_every_start(node)
        assert clean_stop.read_text() == before


@case
def a_combined_node_keeps_its_log_from_a_majority_that_lacks_it() -> None:
    with site("majority") as at:
        restored, behind, node = add_nodes(at, "controller", "controller", "broker,controller")
        behind.kill()
        create_topic(node)
        node.kill()
        restored.kill()
        shutil.rmtree(f"{restored.path}/{LOG}")
        shutil.copytree(f"{behind.path}/{LOG}", f"{restored.path}/{LOG}")
        for _ in range(3):  # until their epoch is surely the newest
            for voter in restored, behind:
                voter.kill()
                voter.settings["controller.quorum.election.timeout.ms"] = "200"
                voter.start()
            must("craft", "config", "set", "defaults", "log.retention.ms=-1",
                 "--bootstrap-controller", address(behind), "--timeout", "60")
        refuses_every_start(node)
        assert "kept" in must("craft", "log", "dump", f"{node.path}/{LOG}")


main(own_clusters=True)
