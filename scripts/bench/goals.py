"""What craft aims at, in units of Apache Kafka in the same run, and what a run has reached."""
from statistics import median

Samples = dict[str, list[dict[str, float]]]  # by cluster

# Load, figure, ratio: rates at least, the others at most. Latency comes before the loads that leave
# the disk busy.
GOALS = [
    ("latency200", "p50_us", 0.15),
    ("latency200", "p99_us", 0.15),
    ("produce100", "msg/s", 3),
    ("produce100", "server_cpu_us/msg", 0.12),
    ("produce1k", "msg/s", 4),
    ("produce1k", "server_cpu_us/msg", 0.12),
    ("consume100", "msg/s", 1),
    ("fetch100", "msg/s", 2),
    # The same goals where the client, which shares the cores, costs next to nothing.
    ("flood100", "msg/s", 3),
    ("flood1k", "msg/s", 4),
    ("drain100", "msg/s", 2),
]
GOAL_LOADS = list(dict.fromkeys(load for load, _, _ in GOALS))


def show_goals(results: dict[str, Samples]) -> None:
    """Of the loads that were run."""
    for load, figure, goal in GOALS:
        if load in results:
            ours, theirs = (median(sample[figure] for sample in results[load][name])
                            for name in ("craft", "kafka"))
            ratio = ours / theirs
            reached = ratio >= goal if figure == "msg/s" else ratio <= goal
            print(f"# {load:12} {figure:20} x{ratio:<6.3g} goal x{goal:<5}"
                  f"{'reached' if reached else 'missed'}")
