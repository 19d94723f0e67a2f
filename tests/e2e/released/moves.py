"""A stored cluster that was killed while a replica moved between log directories."""
import tiers
from lib import Cluster, wait_for
from released import contents
from released.clusters import compare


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
