"""Like test_released.py, for the mirrors, held records and accepted losses that releases stored."""
from pathlib import Path

from lib import case, enter_own_network, main, wait_for
from released import contents, expected, losses, sites, unpack


def its_mirror_goes_on_and_its_held_records_come_back(commit: str) -> None:
    clusters = sites.clusters()
    for name, cluster in clusters.items():
        unpack(f"{commit}-sites", f"stored-{name}", cluster.dir)
    primary, standby = clusters.values()
    standby.start()
    assert sites.read(standby, "orders") == sites.MIRRORED
    assert sites.read(standby, "own") == sites.OLD + sites.SINCE
    wait_for(lambda: sites.conflicts(standby) == expected(f"{commit}-sites")["conflicts"], 60,
             "broker 1 to hold again")
    contents.craft(standby, "partition", "recover", "--all")
    standby.wait_until_whole()
    assert sites.read(standby, "own") == sites.OLD + sites.HELD
    primary.start()
    sites.produce(primary, "orders", sites.MIRRORED)
    sites.commit_and_await_copy(primary, standby, 70)
    contents.craft(standby, "mirror", "promote", "dr")
    sites.produce(standby, "orders", [b"here"])
    assert sites.read(standby, "orders") == sites.MIRRORED * 2 + [b"here"]


@case
def a_mirror_of_efee0bc8_goes_on_and_its_held_records_come_back() -> None:
    its_mirror_goes_on_and_its_held_records_come_back("efee0bc8")


@case
def a_mirror_of_49ba8717_goes_on_and_its_held_records_come_back() -> None:
    its_mirror_goes_on_and_its_held_records_come_back("49ba8717")


@case
def a_mirror_of_73a96241_goes_on_and_its_held_records_come_back() -> None:
    its_mirror_goes_on_and_its_held_records_come_back("73a96241")


@case
def a_mirror_of_8147e975_goes_on_and_its_held_records_come_back() -> None:
    its_mirror_goes_on_and_its_held_records_come_back("8147e975")


@case
def a_mirror_of_0741cf94_goes_on_and_its_held_records_come_back() -> None:
    its_mirror_goes_on_and_its_held_records_come_back("0741cf94")


def its_accepted_losses_hold_no_late_replica(commit: str) -> None:
    cluster = losses.new_cluster()
    unpack(f"{commit}-losses", "stopped", cluster.dir)
    cluster.start()
    cluster.wait_until_whole()
    for topic in losses.FLUSH_MESSAGES:
        assert sites.read(cluster, topic) == sites.OLD + sites.SINCE
        for node in "broker-1", "broker-2":
            files = Path(cluster.dir, node, f"{topic}-0").iterdir()
            kept = b"".join(file.read_bytes() for file in files if ".log." in file.name)
            assert kept.count(b"held") == len(sites.HELD), (node, topic)


@case
def losses_that_49ba8717_has_accepted_hold_no_late_replica() -> None:
    its_accepted_losses_hold_no_late_replica("49ba8717")


@case
def losses_that_73a96241_has_accepted_hold_no_late_replica() -> None:
    its_accepted_losses_hold_no_late_replica("73a96241")


@case
def losses_that_8147e975_has_accepted_hold_no_late_replica() -> None:
    its_accepted_losses_hold_no_late_replica("8147e975")


@case
def losses_that_0741cf94_has_accepted_hold_no_late_replica() -> None:
    its_accepted_losses_hold_no_late_replica("0741cf94")


enter_own_network()
main(own_clusters=True)
