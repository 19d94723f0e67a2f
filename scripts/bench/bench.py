#!/usr/bin/python3
"""Measures a cluster on this machine: speed, CPU a message, latency, idle cost, failover.

    bench.py [--runs 5] [--only produce100,create,...] [--bin build/opt/bin] [--fill-gib N]
             [--json FILE] [--data build/bench] [--secure]

With --secure all nodes and clients speak TLS and have certificates.

Starts three controllers and three brokers of its own, drives them with
build/opt/tests/load (librdkafka) and python3-confluent-kafka, prints medians and ranges, and stops
them.

  produce100   100 B values, acks=all, RF 3, 4 partitions, linger 50 ms, 1 MB batches,
               6,000,000 messages
  produce1k    1 KiB values, 1,000,000 messages
  flood100     100 B values by plain Produce requests of 1 MB, 4 in flight to each broker, acks=all,
               RF 3, for 3 s: how fast the servers take them from a client that costs nothing
  flood1k      the same with 1 KiB; flood1k-sync: and with flush.messages=1
  idempotent   produce100 with enable.idempotence
  keyed        3,000,000 messages of 100 B with 10,000 keys over 100 partitions
  unkeyed      the same without keys: librdkafka fills one partition after the other (KIP-480)
  spread       the same without keys, each message to a partition of its own choice: what a hundred
               small batches cost, so that keyed / spread is what keys cost
  txn100       200 transactions of 100 messages, one after the other
  compact      2,000,000 messages of 100 B with 400,000 keys: MB of closed segments that the cleaner
               threads of all brokers compact in a second of their CPU
  consume100   5,000,000 messages of 100 B read back from one partition; steady: from the first
               message that the client delivers to the last, without its start
  fetch100     the same by plain Fetch requests, one after the other, records not parsed: how fast
               the servers hand them out
  drain100     the same 10 MiB again and again, 4 requests in flight, for 3 s, by a client that
               throws them away in the kernel
  latency200   200 messages/s of 100 B, linger 0, one partition, 20 s: send to ack
  latency1000  the same at 1,000 messages/s
  connect1000  1,000 new connections a second, each with one request: CPU of the brokers for one,
               and latency200 beside them
  idle         CPU per cent of a core and RSS of each kind of process over 20 s
  create       100 topics created one after the other
  controller   kill -9 of the active controller: until the next topic is created
  leader       kill -9 of a partition leader under 200 messages/s: longest time without an ack
  start        format to all brokers unfenced, empty directories
  many         one topic of 10,000 partitions, RF 3: from the request until all are led, and what
               they cost: memory for each replica, open files and mappings of all brokers, CPU per
               cent of a core for an idle broker; then what happens beside them: create, latency200
  recover      kill -9 of a broker with 10,000 partitions, and its start: until it serves again, and
               until all its replicas are in sync
  client       keyed, unkeyed and spread by librdkafka alone, with mock brokers that keep nothing

Throughputs are taken after a warm-up; the CPU of a load is user + system of all six processes.
The page cache is filled with a clean file first (see measure.py and docs/reference/benchmarks.md).
"""
import argparse
import os
import shutil
import subprocess
import sys
import time

from confluent_kafka.admin import AdminClient, ConfigResource, NewTopic
from measure import BATCHING, KEYED, LOADS, ONCE, RATIOS, ROOT, SETTINGS, Cluster, FullPageCache
from measure import machine, options_of, save, show, show_ratios, wait_for, wait_for_rest

sys.path.insert(0, os.path.join(ROOT, "tests", "e2e"))
from lib import free_port_base  # noqa: E402

MANY = 10_000


class Craft(Cluster):
    has_main_loop = True
    controllers = 0  # 0: as many as brokers
    syncs = True  # False: as in Apache Kafka, only the topics that ask for it are synced

    def __init__(self, bin_dir, name="craft"):
        self.name = name
        self.settings = {}  # beside SETTINGS
        self.layout = []  # further options of `craft cluster start`
        self.environment = {}  # added to that of the nodes
        self.bin = os.path.join(ROOT, bin_dir)
        super().__init__(free_port_base(3, 3), os.path.join(self.bin, "craft"))

    def sh(self, *args, check=True):
        options = ["--dir", self.dir, "--port-base", str(self.port_base), "--bin", self.bin]
        command = [self.craft, "cluster", *args, *options]
        done = subprocess.run(command, capture_output=True, text=True,
                              env=os.environ | self.environment)
        if check and done.returncode:
            sys.exit(f"craft cluster {' '.join(args)} failed:\n{done.stdout}{done.stderr}")
        return done.stdout

    def overrides(self):
        unsynced = {} if self.syncs else {"log.flush.interval.messages": 2**63 - 1}
        settings = unsynced | SETTINGS | self.settings
        return [x for kv in settings.items() for x in ("--override", "%s=%s" % kv)]

    def fresh(self):
        self.stop()
        shutil.rmtree(self.dir, ignore_errors=True)
        began = time.monotonic()
        nodes = ["--controllers", str(self.controllers or self.size), "--brokers", str(self.size),
                 *self.layout]
        self.sh("start", *nodes, *self.overrides(), *(["--certificates"] if self.secure else []))
        return time.monotonic() - began

    def add_tls_listeners(self):
        self.make_certificates()
        admin = self.admin()
        for number in self.numbers:
            broker = ConfigResource("broker", str(number), self.tls_listener(number))
            admin.alter_configs([broker])[broker].result(30)
        secured = AdminClient({"bootstrap.servers": self.tls_address(1), "log_level": 0,
                               "security.protocol": "SSL",
                               "ssl.ca.location": f"{self.secured()}/ca.pem"})
        wait_for(lambda: len(secured.list_topics(timeout=5).brokers) == self.size,
                 "the TLS listeners")

    def kill(self, node):
        self.sh("kill", node)

    def start(self, node):
        self.sh("start", node)

    def stop(self):
        self.sh("stop", check=False)

    def discard(self):
        self.sh("kill", check=False)  # a clean stop would sync what is about to be removed
        super().discard()


def start(cluster):
    return {"format_to_unfenced_ms": cluster.fresh() * 1000}


def data_files(cluster):
    """Open files and mappings of partitions' data, of all brokers."""
    count = {"fd": 0, "maps": 0}
    for pid in cluster.pids("broker"):
        for fd in os.listdir(f"/proc/{pid}/fd"):
            try:
                path = os.readlink(f"/proc/{pid}/fd/{fd}")
            except FileNotFoundError:
                continue
            count["fd"] += path.endswith((".log", "index"))
        with open(f"/proc/{pid}/maps") as maps:
            count["maps"] += sum(line.rstrip().endswith((".log", "index")) for line in maps)
    return count


def many(cluster):
    """ext4 does not reuse an inode for a minute after its deletion, and skips such inodes one by
    one: after the removal of a large cluster, creating the next takes twenty times as long."""
    cluster.fresh()
    rss, files = sum(cluster.rss_mib("broker")), data_files(cluster)
    admin, topic = cluster.admin(), f"many-{time.time_ns()}"
    began = time.monotonic()
    admin.create_topics([NewTopic(topic, MANY, 3)], request_timeout=60)[topic].result(60)
    created = time.monotonic() - began
    cluster.wait_led(topic, MANY)
    led = time.monotonic() - began
    time.sleep(15)  # what is opened for a moment is closed again
    cpu = cluster.cpu_s("broker")
    time.sleep(20)
    cpu = cluster.cpu_s("broker") - cpu
    now = data_files(cluster)
    grown = sum(cluster.rss_mib("broker")) - rss
    creations = LOADS["create"](cluster)
    beside = LOADS["latency200"](cluster)
    cluster.fresh()
    return {
        "created_ms": created * 1000,
        "led_ms": led * 1000,
        "KiB/replica": grown * 1024 / (3 * MANY),
        "open_files": now["fd"] - files["fd"],
        "mappings": now["maps"] - files["maps"],
        "broker_cpu_%": cpu / 20 * 100 / 3,
        "create_p50_ms": creations["p50_ms"],
        "latency200_p50_us": beside["p50_us"],
        "latency200_server_cpu_us/msg": beside["server_cpu_us/msg"],
    }


def recover(cluster):
    cluster.fresh()
    cluster.create(MANY)
    cluster.wait_whole()
    cluster.kill("broker-1")
    began = time.monotonic()
    cluster.start("broker-1")
    admin = cluster.admin()
    wait_for(lambda: len(admin.list_topics(timeout=10).brokers) == 3, "broker-1 to be unfenced")
    serves = time.monotonic() - began
    cluster.wait_whole()
    whole = time.monotonic() - began
    cluster.fresh()
    return {"serves_ms": serves * 1000, "in_sync_ms": whole * 1000}


def client(cluster):
    """The client alone, with its own mock brokers: what no server can exceed."""
    figures = {}
    for name, own in KEYED.items():
        properties = ["mocked=100", "acks=all", *BATCHING, *own]
        result = cluster.generate("produce", "mocked", 3_000_000, 100, *properties)
        figures[f"{name}_msg/s"] = 3_000_000 / result["seconds"]
    for name, base in RATIOS:
        figures[f"{name}/{base}"] = figures[f"{name}_msg/s"] / figures[f"{base}_msg/s"]
    return figures


OURS = {"start": start, **LOADS, "many": many, "recover": recover, "client": client}


def main():
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    options = options_of(parser, OURS)
    cluster = Craft(options.bin)
    results = {}
    print(f"# {machine()}")
    try:
        cluster.fresh()
        with FullPageCache(options.fill_gib) as page_cache:
            for name in options.only.split(","):
                runs = 1 if name in ONCE else options.runs
                results[name] = []
                for _ in range(runs):
                    wait_for_rest(Cluster.data)
                    page_cache.refill()
                    results[name].append(OURS[name](cluster))
                show(name, cluster.name, results[name])
        show_ratios(cluster.name, results)
        cluster.discard()
    finally:
        cluster.stop()
    save(options.json, results)


if __name__ == "__main__":
    main()
