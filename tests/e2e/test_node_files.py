#!/usr/bin/python3
"""A node's files stay usable: after root's commands, and where the file system ignores case."""
import os
import shutil
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from lib import BIN, Node, Skip, case, fresh_dir, main, scope, wait_for
from own_nodes import listeners, must, tool
from ports import free_port

USER = 54321


def combined(path: str, data: str) -> Node:
    port, quorum = free_port(), free_port()
    return Node(path, {
        "process.roles": "broker,controller", "node.id": 1, "log.dirs": data,
        "listeners": listeners(PLAINTEXT=port, CONTROLLER=quorum),
        "controller.listener.names": "CONTROLLER",
        "controller.quorum.bootstrap.servers": f"127.0.0.1:{quorum}",
        "offsets.topic.replication.factor": 1, "offsets.topic.num.partitions": 1,
        "craft.journal.bytes": 1048576, "craft.disk.reserve.bytes": 1048576})


def start(node: Node) -> None:
    node.start()
    must("craft", "ready", "--timeout", "60", "-b", node.address)


def produce(node: Node, topic: str) -> None:
    Path(node.path + ".records").write_text("record")
    must("craft", "produce", topic, node.path + ".records", "-b", node.address)


def count(node: Node, topic: str) -> int:
    return len(must("craft", "consume", topic, "--from-beginning", "--until-end", "-b",
                    node.address).splitlines())


def crash_with_a_journal(node: Node) -> None:
    start(node)
    must("craft", "topic", "create", "t", "-b", node.address)
    for _ in range(2):  # the first write to a log does not go through the journal
        produce(node, "t")
    node.kill()


# ---- root ----

@contextmanager
def directory_of_user() -> Iterator[str]:
    """In /tmp, which that user can reach."""
    with tempfile.TemporaryDirectory() as top, scope():
        try:
            os.chown(top, USER, USER)
        except OSError as error:
            raise Skip("other users need root") from error
        yield top


def owners(data: str) -> set[int]:
    return {path.lstat().st_uid for path in (Path(data), *Path(data).rglob("*"))}


@case
def root_writes_as_the_user_of_the_node() -> None:
    with directory_of_user() as top:
        data = f"{top}/new/data"
        node = combined(f"{top}/node", data)
        node.format("--standalone")
        assert owners(f"{top}/new") == {USER}
        node.command = [shutil.copy(f"{BIN}/craft-broker", top), "--config", node.properties]
        os.chown(node.properties, USER, USER)
        node.options = {"user": USER, "group": USER, "extra_groups": []}
        crash_with_a_journal(node)

        assert "replayed" in must("craft", "log", "replay", data)
        assert owners(data) == {USER}
        must("craft", "quorum", "recover", "--config", node.properties, "--yes")
        assert owners(data) == {USER}
        start(node)
        assert count(node, "t") == 2
        node.stop()

        Path(top, "export").write_text(must("craft", "metadata", "export", "--log-dir", data))
        shutil.rmtree(data)
        must("kafka-storage", "format", "--config", node.properties, "--cluster-id",
             node.cluster_id, "--standalone")
        assert owners(data) == {USER}
        must("craft", "metadata", "import", f"{top}/export", "--log-dir", data)
        assert owners(data) == {USER}


@case
def root_stays_root_for_a_node_that_runs_as_root() -> None:
    """As in a container, whose volume is a folder of the host's user."""
    with directory_of_user() as top:
        node = combined(f"{top}/node", f"{top}/data")
        node.format("--standalone")
        crash_with_a_journal(node)
        assert "replayed" in must("craft", "log", "replay", f"{top}/data")
        must("craft", "quorum", "recover", "--config", node.properties, "--yes")
        start(node)
        assert count(node, "t") == 2

        # The lock file is still that of a time when the node ran as the user.
        node.kill()
        os.chown(f"{top}/data/.lock", USER, USER)
        must("craft", "log", "replay", f"{top}/data")


@case
def root_stays_root_where_the_owner_cannot_go() -> None:
    with directory_of_user() as top:
        os.makedirs(f"{top}/closed/data", 0o700)
        os.chmod(f"{top}/closed", 0o700)
        os.chown(f"{top}/closed/data", USER, USER)
        said = combined(f"{top}/node", f"{top}/closed/data,{top}/closed/own").format("--standalone")
        assert said.count(f"cannot act as user {USER}") == 1, said
        assert os.stat(f"{top}/closed/data/meta.properties").st_uid == 0
        assert owners(f"{top}/closed/own") == {0}


# ---- case ----

def findings(node: Node) -> str:
    return tool("craft", "doctor", "-b", node.address).stdout


@case
def a_topic_never_takes_the_directory_of_another_spelling() -> None:
    """Links stand for the names that such a file system would find."""
    top = fresh_dir("case")
    with scope():
        node = combined(f"{top}/node", f"{top}/data")
        node.format("--standalone")
        start(node)
        for topic in "t", "T", "Orders":
            must("craft", "topic", "create", topic, "-b", node.address)
            produce(node, topic)
        assert count(node, "t") == count(node, "T") == 1

        os.symlink("meta.properties", f"{top}/data/META.PROPERTIES")
        os.symlink("Orders-0", f"{top}/data/orders-0")
        must("craft", "topic", "create", "orders", "-b", node.address)
        node.wait_for_line("this is the directory Orders-0 of another topic")
        assert "it cannot store orders: its file system ignores case" in findings(node)
        produce(node, "Orders")
        must("craft", "topic", "delete", "orders", "-b", node.address)
        wait_for(lambda: "ignores case" not in findings(node), 60, "the finding ends")
        assert count(node, "Orders") == 2 and "stray" not in node.log()

        must("craft", "topic", "create", "orders", "-b", node.address)
        wait_for(lambda: "ignores case" in findings(node), 60, "the finding returns")
        node.stop()
        assert f"closed dir={top}/data clean=1" in node.log(), node.log()


@case
def a_move_to_the_directory_of_another_spelling_is_refused() -> None:
    top = fresh_dir("case-move")
    with scope():
        node = combined(f"{top}/node", f"{top}/a,{top}/b")
        node.format("--standalone")
        start(node)
        for topic in "Orders", "orders":
            must("craft", "topic", "create", topic, "-b", node.address)
            produce(node, topic)
        source, target = (next(Path(top).glob(f"?/{t}-0")).parent for t in ("orders", "Orders"))
        os.symlink("meta.properties", target / "META.PROPERTIES")
        os.symlink("Orders-0", target / "orders-0")
        drain = tool("craft", "broker", "drain-dir", "1", str(source), "-b", node.address)
        assert drain.returncode == 1 and "move: begun" not in node.log(), drain
        node.wait_for_line("this is the directory Orders-0 of another topic")
        assert count(node, "Orders") == count(node, "orders") == 1


main(own_clusters=True)
