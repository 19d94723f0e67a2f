"""The file in which a broker lists the logs that sync every record."""
from pathlib import Path

from lib import Cluster, wait_for

FRAME_BYTES, ENTRY_BYTES = 12, 28


def wait_until_listed(cluster: Cluster, count: int) -> None:
    files = [Path(cluster.dir, node, ".synced-logs") for node in cluster.brokers]
    wait_for(lambda: all(file.exists() and file.stat().st_size == FRAME_BYTES + count * ENTRY_BYTES
                         for file in files), 30, f"{count} logs to be listed")
