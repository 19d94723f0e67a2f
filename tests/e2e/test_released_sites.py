"""Like test_released.py, for the mirrors, held records and accepted losses that releases stored."""
from pathlib import Path

from lib import enter_own_network, main, wait_for
from released import contents, expected, losses, sites, unpack
from released.builds import since
from released.cases import case_for


@case_for(since("efee0bc8"))
def a_mirror_goes_on_and_its_held_records_come_back(commit: str) -> None:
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


@case_for(since("49ba8717"))
def accepted_losses_hold_no_late_replica(commit: str) -> None:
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


enter_own_network()
main(own_clusters=True)
