"""The rows of the table in docs/reference/benchmarks.md, from the samples of table.py."""
from statistics import median
from typing import NamedTuple

# By load, then by cluster: the figures of each run.
Results = dict[str, dict[str, list[dict[str, float]]]]


class Row(NamedTuple):
    label: str
    load: str = ""  # none: a heading
    figure: str = ""
    relative_to: str = ""  # another load; the row shows the quotient of the two figures


def percentiles(label: str, load: str) -> list[Row]:
    return [Row(f"{label}: p50, ms", load, "p50_ms"), Row("– p99, ms", load, "p99_ms"),
            Row("– p99.9, ms", load, "p99.9_ms")]


def throughput(label: str, load: str) -> list[Row]:
    return [Row(f"{label}, MB/s", load, "MB/s"), Row("– server CPU per GB, s", load, "cpu_s/GB")]


ROWS = [
    Row("Small batches"),
    Row("records/s", "fleet", "records/s"),
    Row("– server CPU per record, µs", "fleet", "cpu_us"),
    Row("– the same, relative to three bare appends", "fleet", "cpu_us", "floor"),
    Row("– main loops' share of broker CPU, %", "fleet", "main_loop_%"),
    Row("with `flush.messages=1`, records/s", "fleet-sync", "records/s"),
    Row("– relative to no flush", "fleet-sync", "records/s", "fleet"),
    Row("– server CPU per record, µs", "fleet-sync", "cpu_us"),
    Row("Produce latency"),
    Row("one record at a time: p50, ms", "single", "p50_ms"),
    Row("– with `flush.messages=1`, ms", "single-sync", "p50_ms"),
    Row("– relative to no flush", "single-sync", "p50_ms", "single"),
    Row("500 records/s: p50, ms", "quiet", "p50_ms"),
    Row("– p99, ms", "quiet", "p99_ms"),
    Row("– server CPU per request, µs", "quiet", "cpu_us"),
    Row("Producer-to-consumer latency"),
    Row("load, records/s", "tail", "records/s"),
    Row("– server CPU per record, µs", "tail", "cpu_us"),
    *percentiles("three groups at the end of the logs", "tail"),
    *percentiles("while a fourth reads from disk", "disk"),
    *percentiles("while retention deletes", "retention"),
    *percentiles("with Java's producer and consumers", "java"),
    Row("Queues: 50 consumers on 3 partitions"),
    Row("500 records to a fetch, records/s", "queue", "records/s"),
    Row("– server CPU per record, µs", "queue", "cpu_us"),
    Row("one record to a fetch, records/s", "queue-one", "records/s"),
    Row("– server CPU per record, µs", "queue-one", "cpu_us"),
    Row("On XFS"),
    Row("small batches, records/s", "xfs-fleet", "records/s"),
    Row("– with `flush.messages=1`", "xfs-fleet-sync", "records/s"),
    *percentiles("producer to consumer", "xfs-tail"),
    Row("Large batches"),
    *throughput("produce, records of 1 KiB", "flood1k"),
    *throughput("produce, records of 100 B", "flood100"),
    *throughput("fetch", "drain100"),
    *throughput("with TLS: produce, records of 1 KiB", "tls-flood1k"),
    *throughput("with TLS: fetch", "tls-drain100"),
    Row("Tiered storage"),
    *throughput("fetch from the object store", "bucket"),
    Row("– the store's CPU per GB, s", "bucket", "store_cpu_s/GB"),
    Row("– relative to a bare download", "bucket", "ratio"),
    Row("– the same, with the store on its own cores", "bucket-apart", "ratio"),
    Row("– and relative to a download in ranges like the broker's", "bucket-apart", "ranged_ratio"),
    Row("producers' p99, ms", "bucket-p99", "p99_ms"),
    Row("– relative to no tiers", "bucket-p99", "ratio"),
    Row("GETs to read 2 MB of a slow partition", "bucket-slow", "GETs"),
    Row("A fourth broker gets its share"),
    Row("records in the topic, GB", "grow-local", "GB"),
    Row("without tiers, s", "grow-local", "s"),
    Row("with tiers, s", "grow-tiered", "s"),
    Row("– relative to no tiers", "grow-tiered", "s", "grow-local"),
    Row("Failover and memory"),
    Row("kill -9 of the active controller to the next topic created, ms", "controller",
        "kill_to_next_create_ms"),
    Row("kill -9 of a leader: longest time without an acknowledgement, ms", "leader",
        "longest_gap_ms"),
    Row("restart of a killed broker until it is in sync, ms", "restart", "in_sync_ms"),
    Row("resident memory of an idle broker, MiB", "idle", "broker_MiB"),
    Row("– of an idle controller, MiB", "idle", "controller_MiB"),
]


def digits(value: float) -> str:
    """Three significant ones."""
    rounded = float(f"{value:.3g}")
    return f"{rounded:,.0f}" if rounded >= 1000 else f"{rounded:g}"


def value_of(results: Results, row: Row, cluster: str) -> float | None:
    def of(load: str) -> float | None:
        runs = results.get(load, {}).get(cluster, [])
        values = [figures[row.figure] for figures in runs if row.figure in figures]
        return median(values) if values else None

    value, base = of(row.load), of(row.relative_to) if row.relative_to else 1
    return value / base if value is not None and base else None


def markdown(results: Results, titles: dict[str, str]) -> str:
    """`titles`: of the columns, by cluster. Rows without a figure are left out."""
    columns = [*titles.values(), "ratio"] if len(titles) == 2 else list(titles.values())
    lines = ["| | " + " | ".join(columns) + " |", "|---|" + "---:|" * len(columns)]
    heading: list[str] = []
    for row in ROWS:
        values = [value_of(results, row, cluster) for cluster in titles]
        if not row.load:
            heading = [f"| **{row.label}** |" + " |" * len(columns)]
        elif any(value is not None for value in values):
            cells = ["" if value is None else digits(value) for value in values]
            if len(titles) == 2:
                (ours, theirs), comparable = values, not row.relative_to
                cells.append(digits(ours / theirs) + " ×" if ours and theirs and comparable else "")
            lines += [*heading, "| " + " | ".join([row.label, *cells]) + " |"]
            heading = []
    return "\n".join(lines)
