"""The load of the parts `million` and `rolls` of table.py: records of 100 B at a fixed rate."""
import contextlib
from collections.abc import Callable, Iterator
from functools import partial

from fleet import Figures, Run, new_topic, offered, produce, pump_fleet, stored_bytes
from measure import DEADLINE_S, Cluster
from size import sized

RATE = sized(100_000, 1_000_000)
RATE_MIN = 10_000
PARTITIONS = 6
SEGMENT_BYTES = 64 << 20
# With a check every second, the 18 replicas hold about 3 GB. Where the disk removes files more
# slowly than they are written, `stored_MB` is higher: at most 21 GB after a minute.
RETENTION = {"segment.bytes": str(SEGMENT_BYTES), "retention.bytes": str(SEGMENT_BYTES)}
ROLLS_RATE = 250_000
ROLLS = dict.fromkeys(RETENTION, str(32 << 20))
REQUESTS = "--connections", 2, "--batches", 2, "--records", 600, "--record-bytes", 100
TRIAL_S = 5
HOPELESS = 0.9  # a system that takes less of the rate in a trial gets no longer run

RunAt = Callable[[int, float], Figures]  # for a rate and a number of seconds


@contextlib.contextmanager
def load(cluster: Cluster, config: dict[str, str] = RETENTION) -> Iterator[RunAt]:
    def run(rate: int, seconds: float) -> Figures:
        figures = offered(rate, produce(cluster, topic, seconds, *REQUESTS, "--rate", rate))
        stored = stored_bytes(cluster, topic)
        return figures | {"offered": rate, "stored_MB": stored / 1e6}

    with new_topic(cluster, PARTITIONS, config) as topic:
        # Under the full load, followers that still create their logs would drop out of the ISR.
        pump_fleet(cluster, topic, DEADLINE_S, "--connections", 1, "--in-flight", 1,
                   "--batches", 1, "--total", PARTITIONS)
        yield run


@contextlib.contextmanager
def at_rate(rate: int, config: dict[str, str], cluster: Cluster) -> Iterator[Run]:
    with load(cluster, config) as run:
        yield partial(run, rate)


def is_hopeless(trial: Figures) -> bool:
    return trial["records/s"] < HOPELESS * trial["offered"]
