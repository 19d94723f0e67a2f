"""A broker comes back from an old disk image or without some files, and no record is destroyed."""
import shutil
from pathlib import Path

from lib import Cluster, case, create_topic, main, produce_all, read_all, wait_for
from moves import move
from released.builds import bin_of
from released.cases import case_with

OLD, NEWER, SINCE = [b"old"] * 10, [b"newer"] * 90, [b"since"] * 5


def produce(cluster: Cluster, topic: str, values: list[bytes]) -> None:
    produce_all(cluster, topic, [{"value": value} for value in values])


def read(cluster: Cluster, topic: str) -> list[bytes]:
    return [message.value() for message in read_all(cluster, topic)[0]]


def set_aside(cluster: Cluster, node: str, topic: str) -> bytes:
    files = Path(cluster.dir, node, f"{topic}-0").glob("*.truncated")
    return b"".join(file.read_bytes() for file in files)


def crash_and_restore(name: str, wait_ms: int, min_isr: dict[str, int],
                      controller: str | None = None) -> Cluster:
    """Broker 3 led last, and is back alone with an image that has only the OLD records."""
    cluster = Cluster(name, controllers=1, controller=[f"craft.unclean.recovery.wait.ms={wait_ms}"],
                      broker=["replica.high.watermark.checkpoint.interval.ms=100",
                              "craft.journal.bytes=4194304"])
    cluster.start()
    if controller:
        cluster.stop("controller-1")
        node = cluster.node("controller-1")
        node.command = [controller, "--config", node.properties]
        node.start()
    disk, image = Path(cluster.dir, "broker-3"), Path(cluster.dir, "image")
    for topic, count in min_isr.items():
        create_topic(cluster, topic, flush_messages=1, min_insync_replicas=count)
        produce(cluster, topic, OLD)
    wait_for((disk / ".synced-logs").exists, 30, "the disk to vouch for its logs")
    cluster.pause("broker-3")
    shutil.copytree(disk, image)
    cluster.resume("broker-3")
    for topic in min_isr:
        produce(cluster, topic, NEWER)
    for broker in 1, 2, 3:
        checkpoint = Path(cluster.dir, f"broker-{broker}", "replication-offset-checkpoint")
        wait_for(lambda: checkpoint.read_text().count(" 0 100\n") == len(min_isr), 30,
                 "the high watermarks")
        cluster.kill(f"broker-{broker}")
        wait_for(lambda: broker not in cluster.unfenced(), 30, "the broker to be fenced")
    shutil.rmtree(disk)
    image.rename(disk)
    cluster.start("broker-3")
    wait_for(lambda: 3 in cluster.unfenced(), 30, "broker 3 to be unfenced")
    return cluster


@case
def the_election_compares_the_logs_of_those_that_return_in_time() -> None:
    cluster = crash_and_restore("in-time", 300_000, {"one": 1, "two": 2})
    cluster.start()
    cluster.wait_until_whole()
    assert read(cluster, "one") == read(cluster, "two") == OLD + NEWER


@case
def late_replicas_take_over_or_hold_until_an_operator_chooses() -> None:
    topics = {"unwritable": 2, "restored": 1, "given-up": 1, "moved": 1}
    cluster = crash_and_restore("late", 0, topics)
    wait_for(lambda: all(cluster.leader_of(topic, 0) == "broker-3" for topic in topics), 30,
             "broker 3 to lead")
    produce(cluster, "restored", SINCE)
    produce(cluster, "given-up", SINCE)
    cluster.start()
    where = "--bootstrap-server", cluster.bootstrap

    def recover(*words: str) -> list[tuple[object, ...]]:
        return [(row["topic"], row["offset"], row["held"], row["written_since"], row["status"])
                for row in cluster.craft_json("partition", "recover", *words, *where)]

    wait_for(lambda: len(cluster.metadata("unwritable").partitions[0].isrs) == 3, 30, "a takeover")
    assert read(cluster, "unwritable") == OLD + NEWER
    for node in "broker-1", "broker-2":
        wait_for(lambda: "are kept partition=moved-0" in cluster.log_text(node), 30, "both to hold")
    move(cluster, "moved", {0: [3]})
    wait_for(lambda: list(Path(cluster.dir, "broker-1").glob("moved-0.*-stray/*.log")), 30,
             "a holder to keep its log")
    held = [(topic, 10, 90, 5, "held") for topic in ("given-up", "restored")]
    wait_for(lambda: recover("--all", "--dry-run") == held, 30, "the followers to hold")
    status, out, _ = cluster.craft("doctor", *where, timeout=60)
    assert status == 1 and "craft partition recover --all" in out, out

    assert recover("given-up:0", "--accept-loss") == [("given-up", 10, 90, 5, "given up")]
    wait_for(lambda: recover("--all", "--dry-run") == held[1:], 30, "the holders to follow")
    assert recover("--all") == [("restored", 10, 90, 5, "restored")]
    cluster.wait_until_whole()
    assert read(cluster, "restored") == OLD + NEWER
    assert set_aside(cluster, "broker-3", "restored").count(b"since") == len(SINCE)
    assert read(cluster, "given-up") == OLD + SINCE
    for node in "broker-1", "broker-2":
        assert set_aside(cluster, node, "given-up").count(b"newer") == len(NEWER)
    status, out, _ = cluster.craft("doctor", *where, timeout=60)
    assert status == 0, out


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
    cluster.craft_json("partition", "recover", "--all", "--bootstrap-server", cluster.bootstrap)
    wait_for(lambda: cluster.leader_of("purged", 0) != "broker-3", 30, "a holder to lead")
    cluster.wait_until_whole()
    assert read(cluster, "purged") == OLD + NEWER


@case_with("27660609")
def under_an_older_controller_the_records_are_set_aside_as_lost(commit: str) -> None:
    cluster = crash_and_restore("older", 0, {"lost": 1}, bin_of(commit) + "/craft-controller")
    wait_for(lambda: cluster.leader_of("lost", 0) == "broker-3", 30, "broker 3 to lead")
    cluster.start()
    cluster.wait_until_whole()
    where = "--bootstrap-server", cluster.bootstrap
    for broker in "1", "2":
        assert set_aside(cluster, f"broker-{broker}", "lost").count(b"newer") == len(NEWER)
        command = f"set-aside accept-loss --broker {broker} --all"
        wait_for(lambda: command in cluster.craft("doctor", *where, timeout=60)[1], 30,
                 "the advice")
        assert cluster.craft("doctor", *where, timeout=60)[0] == 1
        assert cluster.craft_json(*command.split(), *where)
    status, out, _ = cluster.craft("doctor", *where, timeout=60)
    assert status == 0, out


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
    cluster = Cluster("prefix", controllers=1)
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

    def leads_again() -> bool:
        cluster.craft("partition", "elect", "--all", "--bootstrap-server", cluster.bootstrap)
        return cluster.leader_of("one", 0) == preferred

    wait_for(leads_again, 30, "a preferred election")
    assert read(cluster, "one") == values
    assert read(cluster, "all") == values[start:]


main(own_clusters=True)
