"""Like test_released.py, for the releases that also stored journals, buckets and moves."""
import tiers
from lib import case, enter_own_network, main
from released.clusters import opened
from released.moves import its_move_between_log_directories_ends


@case
def a_cluster_of_aac41f76_that_was_killed_with_journals_and_a_bucket() -> None:
    cluster = opened("aac41f76", "killed")
    assert all("journal: replayed" in cluster.log_text(node) for node in cluster.brokers)
    assert tiers.offset(cluster, "tiered", 0, "earliest-local") == 10


@case
def a_cluster_of_27660609_that_was_killed_during_a_move_between_log_directories() -> None:
    its_move_between_log_directories_ends(opened("27660609", "killed"))


@case
def a_cluster_of_efee0bc8_that_was_killed_during_a_move_between_log_directories() -> None:
    its_move_between_log_directories_ends(opened("efee0bc8", "killed"))


@case
def a_cluster_of_49ba8717_that_was_killed_during_a_move_between_log_directories() -> None:
    its_move_between_log_directories_ends(opened("49ba8717", "killed"))


enter_own_network()
main(own_clusters=True)
