"""After a crash a replica is elected cleanly if, and only if, its disk shows that it is intact."""
import json
import os
import re
import shutil
from pathlib import Path

from advice import night_case
from batches import batch
from lib import BIN, NEVER, Cluster, case, create_topic, main, produce_all, read_all, wait_for
from old_image import take_image
from own_nodes import must
from released.builds import bin_of
from released.cases import case_with_last_release
from synced_logs import wait_until_listed

RECORDS = [{"value": b"x"}] * 10
OUTDATED = "log directory is older than the broker's last run"
NEXT = (1).to_bytes(8, "big") + batch([0], value=b"x" * 100)[8:]
TAILS = {"torn": NEXT[:-1], "torn-header": NEXT[:30], "garbage": b"\1" * 100,
         "unwritten": bytes(999),
         "wrong-crc": NEXT[:-1] + b"\1", "wrong-length": NEXT[:9] + b"\1" + NEXT[10:]}


def set_flush_messages(cluster: Cluster, topic: str, value: int) -> None:
    must("craft", "config", "set", "topic", topic, f"flush.messages={value}", "--bootstrap-server",
         cluster.bootstrap)


def unclean(cluster: Cluster) -> set[str]:
    return set(re.findall(r"unclean election topic=(\S+)", cluster.log_text("controller-1")))


@case
def the_last_leader_is_not_needed() -> None:
    cluster = Cluster("absent", controllers=1, brokers=2,
                      controller=["craft.unclean.recovery.wait.ms=1000"])
    cluster.start()
    create_topic(cluster, "durable", 1, 2, flush_messages=1, min_insync_replicas=2)
    produce_all(cluster, "durable", RECORDS)
    wait_until_listed(cluster, 1)
    cluster.kill("broker-1")
    wait_for(lambda: cluster.unfenced() == {2}, 30, "broker 2 to lead last")
    cluster.kill("broker-2")
    cluster.start("broker-1")
    wait_for(lambda: cluster.metadata("durable").partitions[0].leader == 1, 20, "broker 1 to lead")
    cluster.start("broker-2")
    cluster.wait_until_whole()
    assert len(read_all(cluster, "durable")[0]) == len(RECORDS) and not unclean(cluster)


@case
def the_setting_alone_is_no_evidence() -> None:
    cluster = Cluster("evidence", controllers=1, brokers=1)
    cluster.start()
    root = Path(cluster.dir, "broker-1")
    topics = ["intact", "unset", "shortened", "removed", *TAILS]
    for topic in topics:
        create_topic(cluster, topic, 1, 1)
        produce_all(cluster, topic, RECORDS[:1])
    cluster.stop("broker-1")  # so that no journal has the records
    cluster.start("broker-1")
    for topic in topics:
        set_flush_messages(cluster, topic, 1)
    wait_until_listed(cluster, len(topics))
    set_flush_messages(cluster, "unset", 2)
    wait_until_listed(cluster, len(topics) - 1)
    cluster.kill("broker-1")
    must("craft", "config", "set", "topic", "unset", "flush.messages=1", "--bootstrap-controller",
         cluster.address("controller-1"))
    for topic, tail in TAILS.items():
        with open(root / f"{topic}-0/{0:020}.log", "ab") as segment:
            segment.write(tail)
    os.truncate(root / f"shortened-0/{0:020}.log", 0)
    shutil.rmtree(root / "removed-0")
    older_list = (root / ".synced-logs").read_bytes()
    cluster.start("broker-1")
    cluster.wait_until_whole()
    assert unclean(cluster) == set(topics) - {"intact", "torn", "torn-header", "unwritten"}

    listed = root / ".synced-logs"
    wait_for(lambda: listed.read_bytes()[:8] != older_list[:8], 30, "the new epoch's list")
    wait_until_listed(cluster, len(topics))
    cluster.kill("broker-1")  # an earlier unclean election does not make the next one unclean
    cluster.start("broker-1")
    cluster.wait_until_whole()
    assert cluster.log_text("controller-1").count("unclean election topic=garbage") == 1

    cluster.kill("broker-1")  # as if that process had been a release that keeps no list
    (root / ".synced-logs").write_bytes(older_list)
    cluster.start("broker-1")
    cluster.wait_until_whole()
    assert "intact" in unclean(cluster)


def let_pass(cluster: Cluster, seconds: int) -> None:
    """By the metadata log, to which an idle controller appends two records a second."""
    def end() -> int:
        status = cluster.quorum(cluster.quorum_address(cluster.voters[-1]))
        return int(status["highWatermark"]) if status else 0
    last = wait_for(end, 30, "the quorum") + 2 * seconds
    wait_for(lambda: end() >= last, 3 * seconds, f"{seconds} s of metadata")


def cut_power_long_after_an_image(cluster: Cluster) -> None:
    """Broker 3 led last, broker 2 is eligible, and only they have the records since the image."""
    cluster.start()
    create_topic(cluster, "t", 1, 3)
    produce_all(cluster, "t", RECORDS)
    wait_until_listed(cluster, 1)
    cluster.stop("broker-1")
    take_image(cluster)
    produce_all(cluster, "t", RECORDS)
    let_pass(cluster, 100)
    for node in sorted(cluster.up):
        cluster.pause(node)
    cluster.kill()


@night_case
def an_old_snapshot_of_a_running_broker_is_not_intact() -> None:
    cluster = Cluster("snapshot", controllers=1, controller=["craft.unclean.recovery.wait.ms=1000"])
    cut_power_long_after_an_image(cluster)
    shutil.rmtree(Path(cluster.dir, "broker-3"))
    Path(cluster.dir, "image").rename(Path(cluster.dir, "broker-3"))
    for node in "controller-1", "broker-1", "broker-3":
        cluster.start(node)
    wait_for(lambda: cluster.unfenced() == {1, 3}, 60, "brokers 1 and 3")
    let_pass(cluster, 10)
    assert cluster.metadata("t").partitions[0].leader == -1
    assert OUTDATED in cluster.log_text("broker-3")
    cluster.start("broker-2")
    cluster.wait_until_whole()
    assert len(read_all(cluster, "t")[0]) == 2 * len(RECORDS)


@night_case
def a_power_cut_after_a_long_run_is_no_snapshot() -> None:
    for cluster in Cluster("cut", controllers=1), Cluster("combined", controllers=0, combined=3):
        cut_power_long_after_an_image(cluster)
        if cluster.controllers:  # a broker has never synced its metadata log
            log = "__cluster_metadata-0"
            shutil.copytree(Path(cluster.dir, "image", log), Path(cluster.dir, "broker-3", log),
                            dirs_exist_ok=True)
        for node in *cluster.controllers, "broker-1", "broker-3":
            cluster.start(node)
        wait_for(lambda: cluster.unfenced() == {1, 3}, 60, "brokers 1 and 3")
        wait_for(lambda: len(cluster.metadata("t").partitions[0].isrs) == 2, 60, "a leader")
        assert len(read_all(cluster, "t")[0]) == 2 * len(RECORDS)
        assert OUTDATED not in cluster.log_text("broker-3")
        cluster.stop()


def run_from(cluster: Cluster, programs: str) -> None:
    cluster.options[cluster.options.index("--bin") + 1] = programs


def kill(cluster: Cluster, *nodes: str) -> None:
    def are_fenced() -> bool:
        listing = cluster.craft("broker", "list", "--format", "json", "--bootstrap-controller",
                                cluster.address("controller-1"))[1]
        return all(broker["fenced"] for broker in json.loads(listing))
    for node in nodes:
        cluster.kill(node)
    wait_for(are_fenced, 30, "the brokers to be fenced")


def start_and_crash_again(cluster: Cluster) -> None:
    """Each broker starts alone, and is killed while the election waits for the other."""
    run_from(cluster, BIN)
    for node in cluster.brokers:
        cluster.start(node)
        wait_for(cluster.unfenced, 30, "it to be unfenced")
        assert cluster.metadata("t").partitions[0].leader == -1
        kill(cluster, node)


def start_all(cluster: Cluster, programs: str) -> None:
    run_from(cluster, programs)
    cluster.start()
    cluster.wait_until_whole()


def read_files(cluster: Cluster, name: str) -> dict[Path, bytes]:
    paths = [Path(cluster.dir, node, name) for node in cluster.brokers]
    return {path: path.read_bytes() for path in paths}


@case_with_last_release
def a_list_survives_a_second_crash_but_no_unsynced_process_of(commit: str) -> None:
    def lists() -> dict[Path, bytes]:
        return read_files(cluster, ".synced-logs")

    def set_while_down(value: int) -> None:
        must("craft", "config", "set", "topic", "t", f"flush.messages={value}",
             "--bootstrap-controller", cluster.address("controller-1"))

    cluster = Cluster("between", controllers=1, brokers=2,
                      overrides=["craft.journal.bytes=0", "offsets.topic.num.partitions=1",
                                 f"log.flush.interval.messages={NEVER}",
                                 "replica.high.watermark.checkpoint.interval.ms=600000"],
                      controller=["craft.unclean.recovery.wait.ms=600000"])
    start_all(cluster, bin_of(commit))
    create_topic(cluster, "t", 1, 2, flush_messages=1, min_insync_replicas=2)
    produce_all(cluster, "t", RECORDS)
    wait_until_listed(cluster, 1)
    for programs in bin_of(commit), BIN:  # each release reads the other's file
        kill(cluster, *cluster.brokers)
        start_and_crash_again(cluster)
        before = lists()
        start_all(cluster, programs)
        assert len(read_all(cluster, "t")[0]) == len(RECORDS) and "t" not in unclean(cluster)
        wait_for(lambda: all(lists()[path][:8] != before[path][:8] for path in before), 30,
                 "the new epoch's lists")
        wait_until_listed(cluster, 1)

    kill(cluster, *cluster.brokers)
    set_while_down(1000)
    start_all(cluster, bin_of(commit))
    wait_until_listed(cluster, 0)
    synced = read_files(cluster, f"t-0/{0:020}.log")
    produce_all(cluster, "t", RECORDS)
    kill(cluster, *cluster.brokers)
    for path, content in synced.items():  # as after a power cut
        path.write_bytes(content)
    set_while_down(1)
    assert "t" not in unclean(cluster)
    start_and_crash_again(cluster)
    start_all(cluster, BIN)
    assert len(read_all(cluster, "t")[0]) == len(RECORDS) and "t" in unclean(cluster)


main(own_clusters=True)
