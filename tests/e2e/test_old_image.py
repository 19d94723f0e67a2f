"""A broker comes back after a power cut, from an old disk image or without some files."""
import json
import os
import shutil
from pathlib import Path

from advice import await_finding, follow
from lib import Cluster, case, create_topic, main, produce_all, read_all, wait_for
from harness.metrics import metric, scrape
from moves import move
from old_image import return_from_image, take_image
from synced_logs import wait_until_listed

OLD, NEWER, SINCE = [b"old"] * 10, [b"newer"] * 90, [b"since"] * 5


def produce(cluster: Cluster, topic: str, values: list[bytes]) -> None:
    produce_all(cluster, topic, [{"value": value} for value in values])


def read(cluster: Cluster, topic: str) -> list[bytes]:
    return [message.value() for message in read_all(cluster, topic)[0]]


def set_aside(cluster: Cluster, node: str, topic: str) -> bytes:
    files = Path(cluster.dir, node, f"{topic}-0").glob("*.truncated")
    return b"".join(file.read_bytes() for file in files)


def crash_and_restore(name: str, wait_ms: int, min_isr: dict[str, int],
                      synced: bool = True) -> Cluster:
    """Broker 3 led last, and is back alone with an image that has only the OLD records. Unless its
    logs are `synced`, it does not claim to be complete, and is what a power cut leaves."""
    cluster = Cluster(name, controllers=1, controller=[f"craft.unclean.recovery.wait.ms={wait_ms}"],
                      broker=["replica.high.watermark.checkpoint.interval.ms=100",
                              "craft.journal.bytes=4194304"])
    cluster.start()
    for topic, count in min_isr.items():
        create_topic(cluster, topic, min_insync_replicas=count,
                     flush_messages=1 if synced else 2**63 - 1)
        produce(cluster, topic, OLD)
    if synced:
        wait_until_listed(cluster, len(min_isr))
    take_image(cluster)
    for topic in min_isr:
        produce(cluster, topic, NEWER)
    return_from_image(cluster, min_isr, len(OLD + NEWER))
    cluster.wait_until_unfenced(3)
    return cluster


@case
def the_election_compares_the_logs_of_those_that_return_in_time() -> None:
    cluster = crash_and_restore("in-time", 300_000, {"one": 1, "two": 2})
    cluster.start()
    cluster.wait_until_whole()
    assert read(cluster, "one") == read(cluster, "two") == OLD + NEWER


@case
def after_a_power_cut_late_replicas_take_over_or_set_their_records_aside() -> None:
    cluster = crash_and_restore("power", 0, {"written": 1, "idle": 1}, synced=False)
    produce(cluster, "written", SINCE)
    cluster.start("broker-2")
    for topic in "written", "idle":
        wait_for(lambda: len(cluster.metadata(topic).partitions[0].isrs) == 2, 30, "broker 2")
    cluster.stop("broker-2")
    cluster.stop("broker-3")
    cluster.start("broker-3")  # this election must not undo the last one
    produce(cluster, "written", SINCE)
    cluster.start()
    cluster.wait_until_whole()
    assert read(cluster, "written") == OLD + 2 * SINCE
    assert read(cluster, "idle") == OLD + NEWER
    where = "--bootstrap-server", cluster.bootstrap
    doctor = "doctor", *where
    for broker in 1, 2:
        assert set_aside(cluster, f"broker-{broker}", "written").count(b"newer") == len(NEWER)
        assert not set_aside(cluster, f"broker-{broker}", "idle")
        command = f"set-aside accept-loss --broker {broker} --all"
        wait_for(lambda: command in cluster.craft(*doctor, timeout=60)[1], 30, "the advice")
        assert cluster.craft(*doctor, timeout=60)[0] == 1
        for waits_not in ("may-stop", str(broker)), ("upgrade", "plan"):
            wait_for(lambda: cluster.craft(*waits_not, *where, timeout=60)[0] == 0, 30,
                     f"{waits_not[0]} to agree")
        assert cluster.craft_json(*command.split(), *where)
    wait_for(lambda: "craft set-aside list" in cluster.craft(*doctor, timeout=60)[1], 30,
             "the warning")
    status, out, _ = cluster.craft(*doctor, timeout=60)
    assert status == 0, out


@case
def a_loss_on_all_replicas_is_reported_and_a_mere_kill_is_not() -> None:
    cluster = Cluster("all-lossy", controllers=1,
                      broker=["craft.http.listener=127.0.0.1:0",
                              "replica.high.watermark.checkpoint.interval.ms=100"])
    cluster.start()
    nodes = "broker-1", "broker-2", "broker-3"
    holes = {"all": nodes, "two": nodes[:2], "none": ()}
    for topic in holes:  # unsynced, or the journal would tell that a synced file is damaged
        create_topic(cluster, topic, min_insync_replicas=2, flush_messages=2**63 - 1)
        produce(cluster, topic, OLD)
    for node in nodes:
        checkpoint = Path(cluster.dir, node, "replication-offset-checkpoint")
        wait_for(lambda: checkpoint.read_text().count(" 0 10\n") == len(holes), 30,
                 "the high watermarks")
    for node in nodes:
        cluster.kill(node)
    for topic, lossy in holes.items():
        for node in lossy:
            os.truncate(Path(cluster.dir, node, f"{topic}-0", f"{0:020}.log"), 0)
    cluster.start()
    cluster.wait_until_whole()
    await_finding(cluster.bootstrap, "log_end_lost")
    wait_for(lambda: any(scrape(cluster.node(node)).value(
        "craft_health_finding", problem="records_lost") for node in nodes),
        60, "the finding for the critical alert")
    [line] = [line for node in nodes for line in cluster.log_text(node).splitlines()
              if "has lost committed records" in line]
    assert "ERROR" in line and "partition=all-0 offset=0 end_offset=10" in line, line
    assert read(cluster, "two") == read(cluster, "none") == OLD
    where = "--bootstrap-server", cluster.bootstrap
    for words in ("doctor",), ("upgrade", "plan"), *(("may-stop", id) for id in "123"):
        wait_for(lambda: cluster.craft(*words, *where, timeout=60)[0] == 0, 30, words[0])


@case
def a_restart_undoes_neither_an_unclean_election_nor_a_deletion() -> None:
    cluster = Cluster("decided", controllers=1, brokers=2,
                      controller=["craft.unclean.recovery.wait.ms=0"])
    cluster.start()
    where = "--bootstrap-server", cluster.bootstrap
    for topic in "elected", "deleted":
        cluster.craft_json("topic", "create", topic, "--replication-factor", "2", "--partitions",
                           "1", "--config", "min.insync.replicas=1", *where)
        produce(cluster, topic, OLD)
    cluster.stop("broker-1")
    produce(cluster, "elected", NEWER)
    cluster.stop("broker-2")
    cluster.start("broker-1")
    cluster.wait_until_unfenced(1)
    advice = cluster.craft("doctor", *where, timeout=60)[1]
    assert "wait for broker 2" in advice and "partition elect --all --unclean" in advice, advice
    cluster.craft_json("partition", "elect", "--all", "--unclean", *where)
    for topic in "elected", "deleted":
        produce(cluster, topic, SINCE)
    cluster.craft_json("records", "delete", "deleted", "--before-offset", "12", *where)
    cluster.stop("broker-1")
    cluster.start("broker-1")
    produce(cluster, "elected", SINCE)
    cluster.start()
    wait_for(lambda: len(cluster.metadata("deleted").partitions[0].isrs) == 2, 30, "broker 2")
    assert not set_aside(cluster, "broker-2", "deleted")
    cluster.wait_until_whole()
    assert read(cluster, "elected") == OLD + 2 * SINCE


@case
def late_replicas_take_over_or_hold_until_an_operator_chooses() -> None:
    topics = {"unwritable": 2, "idle": 1, "restored": 1, "given-up": 1, "moved": 1}
    cluster = crash_and_restore("late", 0, topics)
    wait_for(lambda: all(cluster.leader_of(topic, 0) == "broker-3" for topic in topics), 30,
             "broker 3 to lead")
    for topic in "restored", "given-up", "moved":
        produce(cluster, topic, SINCE)
    cluster.start()
    where = "--bootstrap-server", cluster.bootstrap

    def recover(*words: str) -> list[tuple[object, ...]]:
        return [(row["topic"], row["offset"], row["held"], row["written_since"], row["status"])
                for row in cluster.craft_json("partition", "recover", *words, *where)]

    for topic in "unwritable", "idle":
        wait_for(lambda: len(cluster.metadata(topic).partitions[0].isrs) == 3, 30, "a takeover")
        assert read(cluster, topic) == OLD + NEWER
    for node in "broker-1", "broker-2":
        wait_for(lambda: "are kept partition=moved-0" in cluster.log_text(node), 30, "both to hold")
    move(cluster, "moved", {0: [3]})
    wait_for(lambda: list(Path(cluster.dir, "broker-1").glob("moved-0.*-stray/*.log")), 30,
             "a holder to keep its log")
    held = [(topic, 10, 90, 5, "held") for topic in ("given-up", "restored")]
    wait_for(lambda: recover("--all", "--dry-run") == held, 30, "the followers to hold")
    status, out, _ = cluster.craft("doctor", *where, timeout=60)
    assert status == 1 and "craft partition recover --all --dry-run" in out, out

    assert recover("given-up:0", "--accept-loss") == [("given-up", 10, 90, 5, "given up")]
    wait_for(lambda: recover("--all", "--dry-run") == held[1:], 30, "the holders to follow")

    def restore() -> None:
        assert recover("--all") == [("restored", 10, 90, 5, "restored")]
        cluster.wait_until_whole()
    follow(cluster.bootstrap, "leader_lacks_records",
           lambda: read(cluster, "restored") == OLD + NEWER, then=restore)
    assert set_aside(cluster, "broker-3", "restored").count(b"since") == len(SINCE)
    assert read(cluster, "given-up") == OLD + SINCE
    for node in "broker-1", "broker-2":
        assert set_aside(cluster, node, "given-up").count(b"newer") == len(NEWER)
    status, out, _ = cluster.craft("doctor", *where, timeout=60)
    assert status == 0, out


def skipped_by_all(cluster: Cluster) -> list[tuple[str, int, int]]:
    status, out, err = cluster.craft("partition", "recover", "--all", "--format", "json",
                                     "--bootstrap-server", cluster.bootstrap)
    assert status == 1 and "Name the partition" in err, err
    return [(row["topic"], row["held"], row["written_since"])
            for row in json.loads(out) if row["status"] == "skipped"]


@case
def an_internal_topic_is_restored_only_by_name() -> None:
    """The image is of a broker that had stopped cleanly."""
    cluster = Cluster("internal", controllers=1, brokers=2,
                      controller=["craft.unclean.recovery.wait.ms=0"],
                      broker=["offsets.topic.num.partitions=1", "min.insync.replicas=1",
                              "offsets.topic.replication.factor=2"])
    cluster.start()
    where = "--bootstrap-server", cluster.bootstrap
    cluster.craft_json("topic", "create", "t", "--replication-factor", "2", *where)
    disk, image = Path(cluster.dir, "broker-1"), Path(cluster.dir, "image")

    def commit(*groups: str) -> None:
        for group in groups:
            cluster.craft_json("group", "reset-offsets", group, "--topic", "t:0", "--to-earliest",
                               "--execute", *where)

    commit("old")
    cluster.stop("broker-1")
    shutil.copytree(disk, image)
    cluster.start()
    cluster.wait_until_whole()
    commit("a", "b", "c")
    cluster.stop("broker-2")
    cluster.stop("broker-1")
    shutil.rmtree(disk)
    image.rename(disk)
    cluster.start("broker-1")
    for topic in "t", "__consumer_offsets":
        cluster.leader_of(topic, 0)
    commit("since")
    cluster.start()
    wait_for(lambda: "are kept partition=__consumer" in cluster.log_text("broker-2"), 30, "a hold")
    assert skipped_by_all(cluster) == [("__consumer_offsets", 3, 1)]
    [row] = cluster.craft_json("partition", "recover", "__consumer_offsets:0", *where)
    assert row["status"] == "restored"
    cluster.wait_until_whole()


@case
def what_the_leader_deletes_of_its_own_log_does_not_end_a_hold() -> None:
    cluster = crash_and_restore("purged", 0, {"purged": 1})
    wait_for(lambda: cluster.leader_of("purged", 0) == "broker-3", 30, "broker 3 to lead")
    produce(cluster, "purged", SINCE * 20)
    cluster.start()
    for node in "broker-1", "broker-2":
        wait_for(lambda: "are kept partition=purged-0" in cluster.log_text(node), 30, "a hold")
    with cluster.connect(cluster.port("broker-3")) as leader:
        leader.call("DeleteRecords", 2, TimeoutMs=0, Topics=[
            dict(Name="purged", Partitions=[dict(PartitionIndex=0, Offset=105)])])
    for node in "broker-1", "broker-2":
        wait_for(lambda: cluster.log_text(node).count("offset not in the leader's log") > 1, 30,
                 "the holder to learn the new start, and to go on holding")
    produce(cluster, "purged", SINCE)  # of which the holders learn nothing
    assert skipped_by_all(cluster) == [("purged", 90, 105)]
    cluster.craft_json("partition", "recover", "purged:0", "--bootstrap-server", cluster.bootstrap)
    wait_for(lambda: cluster.leader_of("purged", 0) != "broker-3", 30, "a holder to lead")
    cluster.wait_until_whole()
    assert read(cluster, "purged") == OLD + NEWER


def remove_oldest_segments(cluster: Cluster, node: str, topic: str) -> int:
    """With all that names them. Returns where the log begins then."""
    folder = Path(cluster.dir, node, f"{topic}-0")
    bases = sorted(int(file.stem) for file in folder.glob("*.log"))
    for base in bases[:2]:
        for file in [*folder.glob(f"{base:020}.*"), *folder.glob(f"sealed-{base}-*")]:
            file.unlink()
    for file in [*folder.glob("*index"), *folder.glob("leader-epoch-checkpoint")]:
        file.unlink()
    return bases[2]


@case
def segments_that_one_replica_lacks_are_fetched_and_those_that_all_lack_are_gone() -> None:
    cluster = Cluster("prefix", controllers=1, broker=["craft.http.listener=127.0.0.1:0"])
    cluster.start()
    values = [b"%06d" % i * 50_000 for i in range(12)]
    for topic in "one", "all":
        create_topic(cluster, topic, segment_bytes=1 << 20, retention_ms=-1, min_insync_replicas=2)
        for value in values:
            produce(cluster, topic, [value])
    preferred = cluster.leader_of("one", 0)
    for node in "broker-1", "broker-2", "broker-3":
        if node != preferred:
            cluster.kill(node)
    cluster.stop(preferred)
    remove_oldest_segments(cluster, preferred, "one")
    start = min(remove_oldest_segments(cluster, f"broker-{id}", "all") for id in (1, 2, 3))
    cluster.start()
    wait_for(lambda: "log is intact again partition=one-0" in cluster.log_text(preferred), 60,
             "the repair")
    assert metric(cluster.node(preferred), "craft_log_damaged_segments_total") == 0
    assert "log is damaged" not in cluster.log_text(preferred)
    assert "first segments of the log are missing partition=one-0" in cluster.log_text(preferred)

    def leads_again() -> bool:
        cluster.craft("partition", "elect", "--all", "--bootstrap-server", cluster.bootstrap)
        return cluster.leader_of("one", 0) == preferred

    wait_for(leads_again, 30, "a preferred election")
    assert read(cluster, "one") == values
    assert read(cluster, "all") == values[start:]


main(own_clusters=True)
