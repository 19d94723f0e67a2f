"""The last broker of a cluster comes back alone, from an old image of its disk."""
import shutil
from collections.abc import Collection
from pathlib import Path

from lib import Cluster, wait_for


def take_image(cluster: Cluster) -> None:
    last = cluster.brokers[-1]
    cluster.pause(last)
    shutil.copytree(Path(cluster.dir, last), Path(cluster.dir, "image"))
    cluster.resume(last)


def return_from_image(cluster: Cluster, topics: Collection[str], high_watermark: int) -> None:
    """Kills the brokers in turn, once each has checkpointed that high watermark for partition 0 of
    the topics. It would not advance later, below min.insync.replicas."""
    lines = {f"{topic} 0 {high_watermark}" for topic in topics}
    for node in cluster.brokers:
        checkpoint = Path(cluster.dir, node, "replication-offset-checkpoint")
        wait_for(lambda: lines <= set(checkpoint.read_text().splitlines()), 30,
                 f"the high watermarks of {node}")
    for broker, node in enumerate(cluster.brokers, 1):
        cluster.kill(node)
        wait_for(lambda: broker not in cluster.unfenced(), 30, f"{node} to be fenced")
    last = cluster.brokers[-1]
    shutil.rmtree(Path(cluster.dir, last))
    Path(cluster.dir, "image").rename(Path(cluster.dir, last))
    cluster.start(last)
