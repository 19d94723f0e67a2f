"""Continues test_released_journals.py, whose time limit has no room for further releases."""
from lib import case, enter_own_network, main
from released.clusters import opened
from released.moves import its_move_between_log_directories_ends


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
