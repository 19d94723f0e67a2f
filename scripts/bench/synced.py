#!/usr/bin/python3
"""What does syncing before each acknowledgement cost on a cloud disk? Measures this build, and the
previous release beside it. It needs root, and its mounts and processes end with it.

Every row gets a new cluster for each build. Three brokers each have ext4 with a journal on a
modelled device (tests/bench/model_disk.c) of 1 ms, 3,000 IOPS and 125 MB/s. Topics have three
replicas and flush.messages=1, and writes have acks=all and records of 1 KiB. The devices have no
limits while a row is prepared. Rows, for --only:

  librdkafka    5,000 records a second with keys to 120 partitions, with default settings
  spinning      the same on devices of 8 ms and 250 IOPS
  truncation    a partition's leader changes while it has records that its followers lack, beside
                1,002 logs that take 1,000 records a second: until the next acknowledgement
  crash         kill -9 of a broker with 1,002 logs, which get records while it is down: from its
                start until it is in sync
  crash-1mib    the same with 1 MiB in each log
  p99           20 MB/s to six partitions, for three checkpoints
  transactions  each writes to six partitions and commits an offset; librdkafka, and Java if
                `make bench` has fetched its jars
  saturated     small batches to 3,000 partitions at full speed with two consumers, for three
                checkpoints; then as long to an unsynced topic
  truncation-10000, crash-10000
                with 9,999 logs; one request creates at most 10,000

These have 3,000 logs, and fail if a write of this build fails or an ISR shrinks:

  switch        syncing is switched on under 5,000 records a second; until a checkpoint
  create        the logs are created and written to, beside 200 records a second to others
  acks-0, acks-1
                a minute at full speed, beside those 200 records a second

And:

  reopened      the first and the second write to each of 1,002 logs after a clean restart
  queue         50 share consumers read three partitions; then with an unsynced state topic
  idempotent    the row librdkafka with enable.idempotence; then one record to each of 1,002 logs
  perf-tool     kafka-producer-perf-test with its defaults, to one partition
  busy-logs     one broker, and small batches to 3,000 logs of 144 KiB: device bytes for each byte
  large         batches of 100 kB to 36 partitions at full speed
  lone          one write at a time; then 1,000 records a second, with the servers' CPU time
  slow-follower librdkafka, 1,500 records of 100 B a second to 30 partitions. The device of a broker
                that only follows takes 20 or 200 ms: how many of its syncs the median write takes
  retention     250,000 records of 100 B a second to six partitions with segments of 25 MB; then
                the same while retention deletes them

Apache Kafka 4.4 also runs queue, idempotent, perf-tool, busy-logs and large on the same devices,
if `make bench` has fetched its jars. It has its defaults, so it syncs nothing.

To save memory, pump's values are zeroes. With --verify they are random, the large loads end after
600 MB, and only this build runs. After each row the file systems are mounted again. All replicas
must then have the same bytes, and a consumer checks every record.
"""
import argparse
import contextlib
import os
import re
import statistics
import subprocess
import sys
import time
import traceback
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from functools import cache, partial
from typing import NamedTuple

from confluent_kafka import Consumer, Producer, TopicPartition

import measure
import perf_tools
import workers
from fleet import Client, Figures, java_client, pump_consume
from stalls_cluster import DEADLINE_S, Topic, poll
from synced_cluster import (CLOUD, JARS, SPINNING, SYNCED, UNLIMITED, UNSYNCED, WAIT_S,
                            KafkaModelCluster, Model, ModelCluster)
from table import build_baseline, line_of

import isolate
from lib import scrape
from raw import Raw
from size import IS_SMALL, sized
from wire import Connection

HAS_JAVA = os.path.isdir(JARS) and not IS_SMALL
THOUSAND, THREE_THOUSAND, TEN_THOUSAND = sized((30, 60, 90), (1002, 3000, 9999))
MINUTE_S = sized(1, 60)
VERIFIED_RECORDS = 600_000
ONE_RECORD = "--connections", 1, "--in-flight", 1, "--batches", 1, "--total", 1


def synced(name: str, partitions: int) -> Topic:
    return Topic(name, partitions, config=SYNCED)


def timed(work: Callable[[], object]) -> float:
    began = time.monotonic()
    work()
    return time.monotonic() - began


def wait_for_checkpoints(cluster: ModelCluster, count: int = 3) -> None:
    """A verifying run has too few records for that, and waits until they stop coming."""
    first, deadline = cluster.checkpoints(), time.monotonic() + WAIT_S
    written = -1.0
    while cluster.checkpoints() < first + count:
        assert time.monotonic() < deadline, f"no {count} checkpoints in {WAIT_S} s"
        before, written = written, cluster.total("craft_journal_written_bytes_total")
        if cluster.verifies and written == before > 0:
            return
        time.sleep(sized(0.2, 1))


def bounded(cluster: ModelCluster) -> list[object]:
    return ["--total", VERIFIED_RECORDS] if cluster.verifies else []


def librdkafka(cluster: ModelCluster, *properties: str, model: Model = CLOUD) -> Figures:
    topic, records = synced("keyed", sized(30, 120)), sized(1000, 40_000)
    cluster.prepare(topic)
    if isinstance(cluster, KafkaModelCluster):
        cluster.generate("latency", topic.name, 3 * records, 1024, "rate=5000", "keys=10000",
                         *properties)
    cluster.limit(model)
    done = cluster.generate("latency", topic.name, records, 1024, "rate=5000", "keys=10000",
                            *properties)
    cluster.count(topic, records)
    return {"p50_ms": done["p50_us"] / 1000, "p99_ms": done["p99_us"] / 1000}


def change_leader(cluster: ModelCluster, topic: Topic, old: int, new: int) -> float:
    """Returns the seconds from when the followers go on until a write is acknowledged."""
    def truncations() -> int:
        found = re.findall(rf"log truncated partition={topic.name}-0 from=(\d+) to=(\d+)",
                           cluster.nodes[old - 1].log())
        return sum(int(end) > int(kept) for end, kept in found)

    def write(broker: int, *options: object) -> bool:
        words = ["fleet", addresses[broker - 1], topic.name, WAIT_S * 1000, *ONE_RECORD, *options]
        return not subprocess.run([measure.PUMP, *map(str, words)], capture_output=True).returncode

    def leader_at(broker: int) -> int:
        with Connection("127.0.0.1", cluster.port_base + broker) as connection:
            [found] = connection.call("Metadata", 7, Topics=[{"Name": topic.name}])["Topics"]
        return int(found["Partitions"][0]["LeaderId"])

    addresses, before = cluster.bootstrap.split(","), truncations()
    followers = [node for n, node in zip(cluster.numbers, cluster.nodes) if n != old]
    with Raw(addresses[old - 1]) as admin, ThreadPoolExecutor(1) as pool:
        admin.alter_reassignments({(topic.name, 0): [new, old, 3]})
        for node in followers:
            node.pause()
        for _ in range(3):  # a waiting fetch takes the first
            assert write(old, "--acks", 1)
        pool.submit(admin.elect_leaders, 0, [(topic.name, 0)])  # it waits for all brokers
        poll(lambda: leader_at(old) == new, "the election", 0.002)
        began = time.monotonic()
        for node in followers:
            node.resume()
        poll(lambda: write(new), "a write to the new leader", 0.002)
        seconds = time.monotonic() - began
    poll(lambda: truncations() > before, "the truncation")
    cluster.count(topic, 1)
    return seconds


def truncation(cluster: ModelCluster, logs: int) -> Figures:
    others, topic = synced("others", logs), synced("moved", 1)
    cluster.prepare(others)
    cluster.add(topic)
    cluster.write(topic, *ONE_RECORD)
    cluster.limit(CLOUD)
    pauses = []
    with cluster.writing(others, "--connections", 2, "--rate", 1000):
        for old, new in [(1, 2), (2, 1), (1, 2), (2, 1), (1, 2)][:sized(2, 5)]:
            cluster.write_to_each(others)
            pauses.append(change_leader(cluster, topic, old, new) * 1000)
    return {"pause_ms": statistics.median(pauses), "longest_ms": max(pauses)}


def crash(cluster: ModelCluster, logs: int, kib: int = 0) -> Figures:
    topic, victim = synced("logs", logs), cluster.nodes[2]
    cluster.prepare(topic)
    for _ in range(kib // 64):
        cluster.write_to_each(topic, records=64)
    cluster.limit(CLOUD)
    cluster.write_to_each(topic)
    victim.kill()
    poll(lambda: cluster.under_replicated(1, 2) >= logs, "the fencing of broker 3")
    for _ in range(2):  # each of the two leaders has half of the logs
        cluster.write_to_each(topic)
    operations, began = cluster.disks[2].counters()[0], time.monotonic()
    victim.launch()
    return {"in_sync_s": cluster.seconds_until_in_sync(began),
            "writes_per_log": (cluster.disks[2].counters()[0] - operations) / logs}


def p99(cluster: ModelCluster) -> Figures:
    topic = synced("stream", 6)
    cluster.prepare(topic)
    cluster.limit(CLOUD)
    with cluster.writing(topic, "--connections", 4, "--in-flight", 5, "--batches", 1,
                         "--records", 16, "--rate", sized(5000, 20_000)) as done:
        wait_for_checkpoints(cluster)
    return {key: done[key] for key in ("p50_ms", "p99_ms", "max_ms", "seconds")}


def transactions(cluster: ModelCluster) -> Figures:
    def transact() -> None:
        producer.begin_transaction()
        for partition in range(topic.partitions):
            producer.produce(topic.name, bytes(100), partition=partition)
        producer.send_offsets_to_transaction([TopicPartition(topic.name, 0, 1)], group, DEADLINE_S)
        producer.commit_transaction(DEADLINE_S)
        cluster.count(topic, 2 * topic.partitions)  # with the markers

    topic, count = synced("transacted", 6), sized(3, 50)
    cluster.prepare(topic)
    common = {"bootstrap.servers": cluster.bootstrap, "log_level": 0}
    with contextlib.closing(Consumer(common | {"group.id": "librdkafka"})) as consumer:
        group = consumer.consumer_group_metadata()
    producer = Producer(common | {"transactional.id": "librdkafka"})
    producer.init_transactions(DEADLINE_S)
    producer.list_topics(topic.name, DEADLINE_S)
    transact()
    cluster.limit(CLOUD)
    figures = {"librdkafka_ms": statistics.median(timed(transact) for _ in range(count)) * 1000}
    if HAS_JAVA:
        with java_client(JARS, "Transactions.java", cluster.bootstrap, topic.name) as java:
            java.request(2 * count)
            figures["java_ms"] = java.request(count)["p50_ms"]
        cluster.count(topic, 3 * count * 2 * topic.partitions)
    return figures


def saturated(cluster: ModelCluster) -> Figures:
    def saturate(topic: Topic, wait: Callable[[], None]) -> Figures:
        cluster.prepare(topic)
        cluster.limit(CLOUD)
        before = cluster.disks[0].counters()[1]
        with pump_consume(cluster, topic.name, "--consumers", 2) as consumers:
            with cluster.writing(topic, *bounded(cluster)) as done:
                wait()
            consumers.request(int(done["records"]))
        done["amplification"] = (cluster.disks[0].counters()[1] - before) / done["records"] / 1024
        done["rate"] = done["records"] / done["seconds"]
        cluster.limit(UNLIMITED)
        return done

    ours = saturate(synced("synced", THREE_THOUSAND), partial(wait_for_checkpoints, cluster))
    plain = saturate(Topic("unsynced", THREE_THOUSAND, config=UNSYNCED),
                     partial(time.sleep, ours["seconds"]))
    return {"share": ours["rate"] / plain["rate"], "records/s": ours["rate"],
            "unsynced_records/s": plain["rate"], "p99_ms": ours["p99_ms"],
            "device_bytes_per_byte": ours["amplification"], "seconds": ours["seconds"]}


def steadiness(cluster: ModelCluster, done: Figures) -> Figures:
    return {"isr_shrinks": cluster.isr_shrinks(), "p99_ms": done["p99_ms"],
            "max_ms": done["max_ms"]}


def switch(cluster: ModelCluster) -> Figures:
    topic = Topic("switched", THREE_THOUSAND, config=UNSYNCED)
    cluster.prepare(topic)
    cluster.limit(CLOUD)
    with cluster.writing(topic, "--rate", 5000) as done:
        poll(lambda: cluster.size_on(topic, 1) > 4 * 1024 * topic.partitions, "unsynced records")
        cluster.configure(topic, "flush.messages", "1")
        wait_for_checkpoints(cluster, 1)
    return steadiness(cluster, done)


def beside_writes(cluster: ModelCluster, job: Callable[[], object]) -> Figures:
    topic = synced("steady", 6)
    cluster.prepare(topic)
    cluster.limit(CLOUD)
    with cluster.writing(topic, "--in-flight", 64, "--batches", 1, "--rate", 200) as done:
        seconds = timed(job)
    return steadiness(cluster, done) | {"seconds": seconds}


def create(cluster: ModelCluster) -> Figures:
    return beside_writes(cluster, partial(cluster.prepare, synced("new", THREE_THOUSAND)))


def weak_acks(cluster: ModelCluster, *option: object) -> Figures:
    def flood() -> None:
        cluster.write(topic, *option, *bounded(cluster), seconds=MINUTE_S)
        cluster.write_to_each(topic)  # with acks=all, so the followers have caught up

    topic = synced("flooded", THREE_THOUSAND)
    cluster.prepare(topic)
    return beside_writes(cluster, flood)


def reopened(cluster: ModelCluster) -> Figures:
    topic = synced("logs", THOUSAND)
    cluster.prepare(topic)
    for node in cluster.nodes:
        node.stop()
    for node in cluster.nodes:
        cluster.launch(node)
    poll(cluster.whole, "all replicas in sync")
    with Raw(cluster.address) as admin:
        admin.elect_leaders(0, None)
    cluster.wait_until_served(topic)
    cluster.limit(CLOUD)
    return {key: timed(partial(cluster.write_to_each, topic)) for key in ("first_s", "second_s")}


def queue(cluster: ModelCluster) -> Figures:
    def rate() -> float:
        return workers.consume(cluster, topic.name, sized(0.2, 3), "--bytes", 100_000,
                               "--total", int(records * workers.READ_SHARE))["records/s"]

    topic, records = synced("jobs", workers.PARTITIONS), sized(100_000, 2_000_000)
    cluster.add(topic)
    cluster.write(topic, "--connections", 4, "--batches", 1, "--records", 100,
                  "--record-bytes", 100, "--total", records)
    workers.new_group(cluster, topic.name)
    cluster.limit(CLOUD)
    if isinstance(cluster, KafkaModelCluster):
        return {"records/s": [rate() for _ in range(cluster.warm_up)][-1]}
    figures = {"records/s": rate()}
    cluster.configure(Topic("__share_group_state", 0), "flush.messages", UNSYNCED["flush.messages"])
    return figures | {"unsynced_records/s": rate()}


def idempotent(cluster: ModelCluster) -> Figures:
    topic = synced("logs", THOUSAND)
    cluster.prepare(topic)
    figures = librdkafka(cluster, "enable.idempotence=true")
    producer = Producer({"bootstrap.servers": cluster.bootstrap, "enable.idempotence": True})
    producer.list_topics(topic.name, DEADLINE_S)
    errors: list[object] = []
    began = time.monotonic()
    for partition in range(topic.partitions):
        producer.produce(topic.name, bytes(1024), partition=partition,
                         on_delivery=lambda error, _: errors.append(error))
    assert producer.flush(WAIT_S) == 0 and not any(errors), errors
    cluster.count(topic, topic.partitions)
    return figures | {"to_each_s": time.monotonic() - began}


@cache
def perf_jvm() -> Client:
    """One for all clusters, so that it is warm. It ends with the benchmark's namespace."""
    return java_client(JARS, "PerfTools.java").__enter__()


def perf_tool(cluster: ModelCluster) -> Figures:
    def rate(records: int) -> float:
        cluster.count(topic, records)
        return records / perf_tools.produce(perf_jvm(), cluster, topic.name, records)[1]

    if not HAS_JAVA:
        return {}
    topic = synced("perf", 1)
    cluster.add(topic)
    is_jvm_new = perf_jvm.cache_info().currsize == 0  # it compiles for 15 s of CPU time
    for _ in range(8 if is_jvm_new else 1):
        rate(100_000 * cluster.warm_up)
    cluster.limit(CLOUD)
    return {"records/s": statistics.median(rate(40_000) for _ in range(3))}


def busy_logs(cluster: ModelCluster) -> Figures:
    topic = synced("busy", THREE_THOUSAND)._replace(replicas=1)
    cluster.prepare(topic)
    for _ in range(6):  # a smaller segment defers no write
        cluster.write_to_each(topic, records=24)
    cluster.limit(CLOUD)
    before = cluster.disks[0].counters()[1]
    done = cluster.write(topic, "--total", 150 * topic.partitions)
    cluster.limit(UNLIMITED)
    written = cluster.disks[0].counters()[1] - before
    return {"device_bytes_per_byte": written / done["records"] / 1024,
            "records/s": done["records"] / done["seconds"]}


def large(cluster: ModelCluster) -> Figures:
    def write(seconds: float) -> Figures:
        return cluster.write(topic, "--connections", 2, "--batches", 1, "--records", 100,
                             "--record-bytes", 1000, *bounded(cluster), seconds=seconds)

    topic = synced("large", 36)
    cluster.prepare(topic)
    cluster.limit(CLOUD)
    write(sized(0.2, 3) * cluster.warm_up)
    cluster.limit(CLOUD)
    before, began = cluster.disks[0].counters()[1], time.monotonic()
    stored_bytes = write(sized(0.2, 6))["records"] * 1000
    isolate.must("sync", "--file-system", *(disk.path for disk in cluster.disks))
    return {"MB/s": stored_bytes / 1e6 / (time.monotonic() - began),
            "device_bytes_per_byte": (cluster.disks[0].counters()[1] - before) / stored_bytes}


def lone(cluster: ModelCluster) -> Figures:
    one, topic = synced("one", 1), synced("light", 30)
    cluster.add(one)
    cluster.prepare(topic)
    cluster.limit(CLOUD)
    alone = cluster.write(one, "--connections", 1, "--in-flight", 1, "--batches", 1,
                          seconds=sized(0.2, 2))
    before = cluster.cpu_s()
    light = cluster.write(topic, "--connections", 1, "--batches", 1, "--rate", 1000,
                          seconds=sized(0.2, 3))
    return {"lone_ms": alone["p50_ms"], "light_ms": light["p50_ms"],
            "light_p99_ms": light["p99_ms"],
            "light_cpu_us": (cluster.cpu_s() - before) * 1e6 / light["records"]}


def slow_follower(cluster: ModelCluster) -> Figures:
    def median_ms(records: int) -> float:
        done = cluster.generate("latency", topic.name, records, 100, "rate=1500", "keys=10000")
        cluster.count(topic, records)
        return done["p50_us"] / 1000

    def syncs(part: str) -> float:
        return scrape(cluster.nodes[2]).value("craft_log_flush_seconds_" + part) or 0

    topic = Topic("followed", 30, config=SYNCED, leaders=2)
    cluster.add(topic)
    median_ms(1500)
    cluster.limit(CLOUD)
    figures: Figures = {}
    for latency_ms in sized([20], [20, 200]):
        cluster.disks[2].set(CLOUD._replace(latency_us=latency_ms * 1000))
        median_ms(1500)
        seconds, count = syncs("sum"), syncs("count")
        write_ms = median_ms(sized(500, 12_000))
        sync_ms = (syncs("sum") - seconds) * 1000 / (syncs("count") - count)
        figures |= {f"sync_ms_at_{latency_ms}": sync_ms,
                    f"syncs_at_{latency_ms}": write_ms / sync_ms}
    return figures


def retention(cluster: ModelCluster) -> Figures:
    def p99_ms() -> float:
        return cluster.write(topic, "--connections", 4, "--batches", 1, "--records", 100,
                             "--record-bytes", 100, "--rate", sized(10_000, 250_000),
                             seconds=sized(1, 12))["p99_ms"]

    segment_bytes = str(sized(1 << 20, 25_000_000))
    topic = Topic("rolled", 6, config=SYNCED | {"segment.bytes": segment_bytes})
    cluster.prepare(topic)
    cluster.limit(CLOUD)
    figures = {"rolling_p99_ms": p99_ms()}
    if cluster.verifies:
        return figures
    cluster.configure(topic, "retention.bytes", segment_bytes)
    return figures | {"deleting_p99_ms": p99_ms(), "left_MB": cluster.size_on(topic, 1) / 1e6}


class Row(NamedTuple):
    run: Callable[[ModelCluster], Figures]
    settings: dict[str, object] = {}  # of the brokers
    brokers: int = 3
    has_kafka: bool = False


ROWS = {
    "librdkafka": Row(librdkafka),
    "spinning": Row(partial(librdkafka, model=SPINNING)),
    "truncation": Row(partial(truncation, logs=THOUSAND)),
    "crash": Row(partial(crash, logs=THOUSAND)),
    "crash-1mib": Row(partial(crash, logs=THOUSAND, kib=sized(64, 1024))),
    "p99": Row(p99),
    "transactions": Row(transactions),
    "saturated": Row(saturated),
    "truncation-10000": Row(partial(truncation, logs=TEN_THOUSAND)),
    "crash-10000": Row(partial(crash, logs=TEN_THOUSAND)),
    "switch": Row(switch, {"log.flush.interval.messages": UNSYNCED["flush.messages"]}),
    "create": Row(create),
    "acks-0": Row(lambda cluster: weak_acks(cluster, "--no-acks")),
    "acks-1": Row(lambda cluster: weak_acks(cluster, "--acks", 1)),
    "reopened": Row(reopened),
    "queue": Row(queue, has_kafka=True),
    "idempotent": Row(idempotent, has_kafka=True),
    "perf-tool": Row(perf_tool, has_kafka=True),
    "busy-logs": Row(busy_logs, brokers=1, has_kafka=True),
    "large": Row(large, has_kafka=True),
    "lone": Row(lone),
    "slow-follower": Row(slow_follower),
    "retention": Row(retention, dict.fromkeys(
        ["log.retention.check.interval.ms", "log.initial.task.delay.ms",
         "log.segment.delete.delay.ms"], measure.TIMER_MS)),
}


def read_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", default=",".join(ROWS), help="rows, separated by commas")
    parser.add_argument("--bin", default="build/opt/bin")
    parser.add_argument("--baseline", help="its programs, or none; default: the previous release")
    parser.add_argument("--builds", default="craft,baseline,kafka", help="those that run, in order")
    parser.add_argument("--disk", default="cloud", choices=["cloud", "spinning", "own"],
                        help="in place of the cloud disks; own: this machine's")
    parser.add_argument("--override", action="append", default=[], metavar="NAME=VALUE",
                        help="a setting of all brokers")
    parser.add_argument("--verify", action="store_true", help="read all records back")
    options = parser.parse_args()
    for name in set(options.only.split(",")) - set(ROWS):
        parser.error(f"there is no row {name}; there are {', '.join(ROWS)}")
    if options.verify and options.disk == "own":
        parser.error("--verify needs modelled disks")
    return options


def run_rows(options: argparse.Namespace, programs: dict[str, str]) -> int:
    isolate.must("ip", "link", "set", "lo", "up")
    measure.Cluster.data = isolate.scratch()
    ModelCluster.disk_kind = options.disk
    overrides = dict(pair.split("=", 1) for pair in options.override)
    failed = []
    print(f"# {measure.machine()}", flush=True)
    for name in options.only.split(","):
        row = ROWS[name]
        results: dict[str, Figures] = {}
        for build in options.builds.split(","):
            if build not in programs or (build == "kafka" and not row.has_kafka):
                continue
            kind = KafkaModelCluster if build == "kafka" else ModelCluster
            try:
                with kind(programs[build], build, row.settings | overrides, options.verify,
                          row.brokers) as cluster:
                    figures = row.run(cluster)
                    results[build] = cluster.verify() if options.verify else figures
                    print(f"{name:17} {build:9} {line_of(results[build])}", flush=True)
                    assert not figures.get("isr_shrinks"), "an ISR has shrunk"
            except (Exception, SystemExit):
                print(f"{name:17} {build:9} FAILED\n{traceback.format_exc()}", flush=True)
                failed += [name] if build == "craft" else []
        if results.keys() >= {"craft", "baseline"}:
            ratios = {key: results["craft"][key] / value
                      for key, value in results["baseline"].items() if value}
            print(f"{name:17} {'ratio':9} {line_of(ratios)}", flush=True)
    if failed:
        print(f"FAILED: {', '.join(failed)}", flush=True)
    return 1 if failed else 0


def main() -> None:
    options = read_options()
    if reason := isolate.why_not():
        print(reason)
        sys.exit(77)
    programs = {"craft": options.bin}
    if not options.verify and (baseline := options.baseline or build_baseline()) != "none":
        programs["baseline"] = os.path.abspath(baseline)
    if HAS_JAVA and not options.verify:
        programs["kafka"] = options.bin  # for its commands
    sys.exit(isolate.run(partial(run_rows, options, programs)))


if __name__ == "__main__":
    main()
