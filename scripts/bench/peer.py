#!/usr/bin/python3
"""Measures craft beside Apache Kafka on this machine: the same loads, in turn, medians and ratios.

    peer.py [--runs 5] [--only produce100,latency200,...] [--bin build/opt/bin] [--fill-gib N]
            [--release 4.4.0] [--json FILE] [--data build/bench] [--secure] [--goals]
            [--clean-stop PARTITIONS]

Both clusters, three controllers and three brokers each, are up at the same time; each load runs on
one of them at a time, and they take turns at being first. The loads are those of bench.py. The last
column is craft's median in units of Apache Kafka's. In the end these ratios stand beside their
goals (goals.py); --goals runs only the loads that have one.

--clean-stop runs no load. One node of each, in turn and at its defaults, gets a record in each of
so many partitions and then SIGTERM. The figure is the time until it has exited.

The jars come from Maven Central through scripts/kafka-tool.sh, which keeps them in
$KAFKA_TOOL_CACHE. Where Java, Maven or the jars cannot be had, this says so and ends with status
77.
"""
import argparse
import os
import shutil
import subprocess
import sys
import time

from bench import Craft
from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, NewTopic
from goals import GOAL_LOADS, show_goals
from lib import Node, free_port_base
from measure import LOADS, ONCE, ROOT, SETTINGS, Cluster, FullPageCache, machine, options_of, save
from measure import show, show_ratios, wait_for, wait_for_rest

SKIPPED = 77
STOP_DEADLINE_S = 900
STOP_TOPIC_PARTITIONS = 500
CLUSTER_ID = "bWFkZUJ5S2Fma2FDcmFmdA"
HEAP = "1g"  # the default of kafka-server-start.sh
COMMON = {
    "controller.listener.names": "CONTROLLER",
    "group.initial.rebalance.delay.ms": 0,
}
FACTORS = ("default.replication.factor", "offsets.topic.replication.factor",
           "transaction.state.log.replication.factor")


def java_command(jars: str, properties: str) -> list[str]:
    settings = os.path.join(os.path.dirname(jars), "log4j2.properties")
    command = ["java", f"-Xmx{HEAP}", f"-Xms{HEAP}", "-XX:+UseG1GC"]
    command += ["-XX:MaxGCPauseMillis=20", "-XX:InitiatingHeapOccupancyPercent=35"]
    command += ["-XX:-UseDynamicNumberOfCompilerThreads"]  # warmup.py watches them
    command += ["-Djava.awt.headless=true", f"-Dlog4j2.configurationFile={settings}"]
    command += ["-cp", f"{jars}/*", "kafka.Kafka", properties]
    return command


class Kafka(Cluster):
    name = "kafka"
    has_own_sessions = True

    def __init__(self, craft, release):
        super().__init__(free_port_base(3, 3), craft)
        self.tool = os.path.join(ROOT, "scripts", "kafka-tool.sh")
        self.env = {**os.environ, "KAFKA_RELEASE": release}
        self.nodes = [f"{kind}-{n}" for kind in ("controller", "broker") for n in self.numbers]
        self.running = {}

    def jars(self):
        done = subprocess.run([self.tool, "--where"], env=self.env, capture_output=True, text=True)
        if done.returncode == SKIPPED:
            print(f"SKIPPED Apache Kafka: {done.stderr.strip()}")
            sys.exit(SKIPPED)
        if done.returncode:
            sys.exit(done.stderr)
        return done.stdout.strip()

    def write_properties(self, node):
        kind, number = node.split("-")
        number = int(number)
        voters = [f"{3000 + n}@127.0.0.1:{self.port_base + 1000 + n}" for n in self.numbers]
        if kind == "broker":
            address = f"://127.0.0.1:{self.port_base + number}"
            own = {"node.id": number}
            if self.secure:
                own["listeners"] = f"CLIENT{address},NODES://{self.tls_address(number)}"
            else:  # Apache Kafka cannot advertise another listener later
                own |= self.tls_listener(number)
                own["listener.security.protocol.map"] = (
                    "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL")
        else:
            port = self.port_base + 1000 + number
            own = {"node.id": 3000 + number, "listeners": f"CONTROLLER://127.0.0.1:{port}"}
        own["process.roles"] = kind
        own["log.dirs"] = os.path.join(self.dir, node)
        own["controller.quorum.voters"] = ",".join(voters)
        settings = {**COMMON, **dict.fromkeys(FACTORS, self.size), **SETTINGS, **own}
        with open(self.file(node, "properties"), "w") as f:
            f.writelines(f"{key}={value}\n" for key, value in settings.items())
            if self.secure:
                with open(os.path.join(self.secured(), "node.properties")) as secured:
                    f.write(secured.read())

    def file(self, node, kind):
        return os.path.join(self.dir, f"{node}.{kind}")

    def fresh(self):
        self.stop()
        shutil.rmtree(self.dir, ignore_errors=True)
        os.makedirs(self.dir)
        self.jars_dir = self.jars()
        self.make_certificates()
        for node in self.nodes:
            self.write_properties(node)
            format_args = ["format", "-t", CLUSTER_ID, "-c", self.file(node, "properties")]
            subprocess.run(
                [self.tool, "--class", "kafka.tools.StorageTool", *format_args],
                env=self.env,
                check=True,
                capture_output=True,
            )
        for node in self.nodes:
            self.start(node)
        wait_for(lambda: len(self.admin().list_topics(timeout=5).brokers) == self.size,
                 "Apache Kafka")

    def command(self, node: str) -> list[str]:
        return java_command(self.jars_dir, self.file(node, "properties"))

    def start(self, node):
        command = self.command(node)
        # A session for each, as craft's have: Linux shares out busy cores by session.
        self.running[node] = Node(os.path.join(self.dir, node), kafka=self.env["KAFKA_RELEASE"],
                                  command=command, start_new_session=self.has_own_sessions)
        self.running[node].start()
        with open(self.file(node, "pid"), "w") as f:
            f.write(str(self.running[node].pid))

    def kill(self, node):
        self.running.pop(node).kill()

    def stop(self):
        for node in [n for n in reversed(self.nodes) if n in self.running]:
            self.kill(node)


def one_load(name, clusters, runs, page_cache):
    samples = {c.name: [] for c in clusters}
    for i in range(runs):
        for cluster in clusters if i % 2 == 0 else clusters[::-1]:
            wait_for_rest(Cluster.data)
            page_cache.refill()
            samples[cluster.name].append(LOADS[name](cluster))
    first = samples[clusters[0].name]
    for cluster in clusters:
        own = samples[cluster.name]
        show(name, cluster.name, own, None if own is first else first)
    return samples


def write_to_each(address: str, partitions: int) -> None:
    client = {"bootstrap.servers": address, "log_level": 0}
    admin, producer = AdminClient(client), Producer(client)
    admin.list_topics(timeout=STOP_DEADLINE_S)
    errors: list[object] = []
    for first in range(0, partitions, STOP_TOPIC_PARTITIONS):
        new = NewTopic(f"stop-{first}", min(STOP_TOPIC_PARTITIONS, partitions - first), 1)
        admin.create_topics([new], operation_timeout=60)[new.topic].result()
        for index in range(new.num_partitions):
            producer.produce(new.topic, b"x" * 100, partition=index,
                             on_delivery=lambda error, _: errors.append(error))
        producer.flush(STOP_DEADLINE_S)
    assert errors == [None] * partitions, "not every partition was written"


def clean_stop(cluster: Craft | Kafka, partitions: int) -> dict[str, float]:
    broker, controller = (f"127.0.0.1:{cluster.port_base + n}" for n in (1, 1001))
    shutil.rmtree(cluster.dir, ignore_errors=True)
    os.makedirs(cluster.dir)
    node = Node(os.path.join(cluster.dir, "broker-1"), {
        "node.id": 1, "process.roles": "broker,controller",
        "listeners": f"PLAINTEXT://{broker},CONTROLLER://{controller}",
        "controller.listener.names": "CONTROLLER", "controller.quorum.voters": f"1@{controller}",
    }, start_new_session=True)
    if isinstance(cluster, Kafka):
        cluster.jars_dir = cluster.jars()
        node.kafka, node.command = cluster.env["KAFKA_RELEASE"], cluster.command(node.name)
    else:
        node.command = [os.path.join(cluster.bin, "craft-broker"), "--config", node.properties]
    tool = node.kafka_tool("kafka-storage") if node.kafka else [cluster.craft]
    subprocess.run([*tool, "format", "--config", node.write(), "--cluster-id", CLUSTER_ID],
                   check=True, capture_output=True)
    node.start()
    assert isinstance(node.process, subprocess.Popen)
    try:
        write_to_each(broker, partitions)
        began = time.monotonic()
        node.terminate()
        node.process.wait(STOP_DEADLINE_S)
        seconds = time.monotonic() - began
    finally:
        node.stop()
    assert os.path.exists(os.path.join(node.path, ".kafka_cleanshutdown")), "the stop was unclean"
    return {"stop_s": seconds}


def compare_clean_stops(kafka: Kafka, craft: Craft, partitions: int) -> dict[str, object]:
    samples = {cluster.name: [clean_stop(cluster, partitions)] for cluster in (craft, kafka)}
    for cluster in kafka, craft:
        show("clean-stop", cluster.name, samples[cluster.name], samples[kafka.name])
        shutil.rmtree(cluster.dir)  # only now: ext4 creates files slowly after a large removal
    return {"clean-stop": samples}


def main():
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--release", default="4.4.0", help="of Apache Kafka")
    parser.add_argument("--goals", action="store_true", help="only the loads that have a goal")
    parser.add_argument("--clean-stop", type=int, metavar="PARTITIONS")
    options = options_of(parser, LOADS)
    craft = Craft(options.bin)
    kafka = Kafka(craft.craft, options.release)
    results = {}
    print(f"# {machine()}")
    if options.clean_stop:
        save(options.json, compare_clean_stops(kafka, craft, options.clean_stop))
        return
    try:
        kafka.fresh()
        craft.fresh()
        with FullPageCache(options.fill_gib) as page_cache:
            for name in GOAL_LOADS if options.goals else options.only.split(","):
                runs = 1 if name in ONCE else options.runs
                results[name] = one_load(name, [kafka, craft], runs, page_cache)
        for cluster in kafka, craft:
            show_ratios(cluster.name, {load: own[cluster.name] for load, own in results.items()})
            cluster.discard()
    finally:
        craft.stop()
        kafka.stop()
    show_goals(results)
    save(options.json, results)


if __name__ == "__main__":
    main()
