"""Like test_released.py, for the releases that also stored journals, buckets and moves."""
import tiers
from lib import Cluster, case, enter_own_network, main, wait_for
from released import contents
from released.clusters import compare, opened


@case
def a_cluster_of_aac41f76_that_was_killed_with_journals_and_a_bucket() -> None:
    cluster = opened("aac41f76", "killed")
    assert all("journal: replayed" in cluster.log_text(node) for node in cluster.brokers)
    assert tiers.offset(cluster, "tiered", 0, "earliest-local") == 10


def its_move_between_log_directories_ends(cluster: Cluster) -> None:
    assert all("journal: replayed" in cluster.log_text(node) for node in cluster.brokers)
    assert tiers.offset(cluster, "tiered", 0, "earliest-local") == 10

    def is_future() -> dict[str, bool]:
        return {path: log["IsFutureKey"]
                for path, logs in contents.copies_of_trimmed(cluster).items() for log in logs}
    [target] = [path for path, future in is_future().items() if future]
    before = contents.read_whole(cluster, "trimmed", 1)
    contents.craft(cluster, "config", "unset", "broker", "1", contents.MOVE_RATE)
    wait_for(lambda: is_future() == {target: False}, 60, "the move ends")
    cluster.wait_until_whole()
    for node in cluster.brokers[1:]:
        cluster.stop(node)
    cluster.settle()
    compare(contents.read_whole(cluster, "trimmed", 1), before)


@case
def a_cluster_of_27660609_that_was_killed_during_a_move_between_log_directories() -> None:
    its_move_between_log_directories_ends(opened("27660609", "killed"))


@case
def a_cluster_of_efee0bc8_that_was_killed_during_a_move_between_log_directories() -> None:
    its_move_between_log_directories_ends(opened("efee0bc8", "killed"))


@case
def a_cluster_of_49ba8717_that_was_killed_during_a_move_between_log_directories() -> None:
    its_move_between_log_directories_ends(opened("49ba8717", "killed"))


@case
def a_cluster_of_73a96241_that_was_killed_during_a_move_between_log_directories() -> None:
    its_move_between_log_directories_ends(opened("73a96241", "killed"))


@case
def a_cluster_of_8147e975_that_was_killed_during_a_move_between_log_directories() -> None:
    its_move_between_log_directories_ends(opened("8147e975", "killed"))


@case
def a_cluster_of_0741cf94_that_was_killed_during_a_move_between_log_directories() -> None:
    its_move_between_log_directories_ends(opened("0741cf94", "killed"))


enter_own_network()
main(own_clusters=True)
