#!/usr/bin/python3
"""What requests about a whole large cluster cost the main loop, and the writes beside them.

Each system is one node, with 3,000 topics, 32,000 partitions of three replicas and 10,000 ACLs.
Mock brokers hold those partitions. This build, the previous release and Apache Kafka stay up and
take turns. ACLs show one user all topics, and another 5 % of them. Parts, for --only:

  costs   CPU time of each request that lists metadata. librdkafka sends the first three
  writes  a librdkafka producer sends 200 records a second, while 40 librdkafka clients of the
          second user each request Metadata for all topics once a second. Apache Kafka first runs
          that load until it is steady (warmup.py)
"""
import argparse
import contextlib
import json
import subprocess
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from typing import Any, cast

from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, ConfigResource

import mirror  # noqa: F401  # it finds the programs, and the modules of tests/e2e
from fleet import Figures, Run, thread_cpu_s
from guarded import password_of
from large_site import ALL_ACLS, LOCAL, LargeSite, named, next_response, resources
from measure import LOAD, Cluster, machine, process_cpu_s, save
from peer import Kafka, java_command
from rows import Results, Row, markdown
from size import sized
from table import build_baseline, line_of
from warmup import warm_up, with_jit_cores

TOPICS = [f"topic-{n:04}" for n in range(sized(60, 3000))]
ACLS = sized(100, 10_000)
ALL, FEW = "all", "few"  # users, by the topics that they may describe
CLIENTS, WRITE_RATE = sized(4, 40), 200
REPEATS = 3
TIMEOUT_S = 120


class Site(LargeSite):
    def fill(self) -> None:
        self.add_topics(TOPICS[:len(TOPICS) // 3], 10)
        self.add_topics(TOPICS[len(TOPICS) // 3:], 11)
        acls = [(ALL, ("ALL", "TOPIC", "*")), (ALL, ("ALL", "CLUSTER", "kafka-cluster")),
                *((FEW, ("WRITE", "TOPIC", name)) for name in [LOCAL, *TOPICS[::20]])]
        self.add_acls(acls)
        self.add_acls([(f"user-{n % 997}", ("READ", "TOPIC", TOPICS[n % len(TOPICS)]))
                       for n in range(ACLS - len(acls))])
        self.admins = {user: AdminClient(self.client(user)) for user in (ALL, FEW)}
        self.listers = [Producer(self.client(FEW)) for _ in range(CLIENTS)]

    def client(self, user: str) -> dict[str, Any]:
        return {"bootstrap.servers": self.address, "security.protocol": "SASL_PLAINTEXT",
                "sasl.mechanism": "PLAIN", "sasl.username": user,
                "sasl.password": password_of(user), "log_level": 0}

    def pids(self, _: str) -> list[int]:
        return [self.pid]

    def cpu_ms(self) -> Figures:
        """The main loop runs on the first thread."""
        return {"total_ms": process_cpu_s(self.pid) * 1000,
                "main_ms": thread_cpu_s(self.pid) * 1000}


def list_topics(site: Site, user: str, expected: int) -> None:
    assert len(site.admins[user].list_topics(timeout=TIMEOUT_S).topics) == expected + 1


def describe_configs(site: Site) -> None:
    results = site.admins[ALL].describe_configs([ConfigResource("topic", name) for name in TOPICS],
                                                broker=site.id)
    assert all(result.result() for result in results.values())


def request(user: str, api: str, version: int, **fields: Any) -> Callable[[Site], None]:
    def send(site: Site) -> None:
        site.broker(user).send(api, version, **fields)
        assert len(next_response(site.broker(user))) > len(TOPICS), "it was refused"
    return send


COSTS: dict[str, Callable[[Site], None]] = {
    "Metadata, all topics": partial(list_topics, user=ALL, expected=len(TOPICS)),
    "Metadata, 5 % allowed": partial(list_topics, user=FEW, expected=len(TOPICS) // 20),
    "DescribeConfigs, all topics": describe_configs,
    "DescribeConfigs, all denied": request(FEW, "DescribeConfigs", 4, Resources=resources(TOPICS)),
    "Metadata, by name with authorized operations": request(
        ALL, "Metadata", 12, Topics=named(TOPICS), IncludeTopicAuthorizedOperations=True),
    "DescribeTopicPartitions, by name": request(
        ALL, "DescribeTopicPartitions", 0, Topics=named(TOPICS), Cursor=None),
    "DescribeTopicPartitions, by name, 5 % allowed": request(
        FEW, "DescribeTopicPartitions", 0, Topics=named(TOPICS), Cursor=None),
    "DescribeTopicPartitions, 5 % allowed": request(
        FEW, "DescribeTopicPartitions", 0, Topics=[], Cursor=None),
    "DescribeAcls": request(ALL, "DescribeAcls", 3, **ALL_ACLS),
    "ListConfigResources": request(ALL, "ListConfigResources", 1),
}
ROWS = [Row("The main loop's time, ms"), *(Row(name, name, "main_ms") for name in COSTS),
        Row("The time of all threads, ms"), *(Row(name, name, "total_ms") for name in COSTS),
        Row(f"Writes beside {CLIENTS} Metadata requests a second"),
        Row("median, ms", "writes", "p50_ms"), Row("p99, ms", "writes", "p99_ms"),
        Row("Metadata requests served, a second", "writes", "lists/s")]


def cost(site: Site, send: Callable[[Site], None]) -> Figures:
    before = site.cpu_ms()
    for _ in range(REPEATS):
        send(site)
    return {key: (value - before[key]) / REPEATS for key, value in site.cpu_ms().items()}


def writes(site: Site, seconds: float) -> Figures:
    def list_every_second(number: int) -> int:
        count = 0
        while True:
            time.sleep(max(began + count + number / CLIENTS - time.monotonic(), 0))
            # A system that has fallen behind must be able to catch up.
            is_over = writer.poll() is not None or time.monotonic() - began > 2 * seconds
            if is_over and (count or number):  # the figures need one request
                return count
            assert site.listers[number].list_topics(timeout=TIMEOUT_S).topics
            count += 1

    settings = {**site.client(FEW), "linger.ms": 0, "partition": 0, "rate": WRITE_RATE,
                "socket.nagle.disable": "true"}
    began, before = time.monotonic(), site.cpu_ms()["total_ms"]
    with subprocess.Popen([LOAD, "latency", site.address, LOCAL, str(int(seconds * WRITE_RATE)),
                           "100", *(f"{key}={value}" for key, value in settings.items())],
                          stdout=subprocess.PIPE) as writer, ThreadPoolExecutor(CLIENTS) as pool:
        counts = pool.map(list_every_second, range(CLIENTS))
        result = json.loads(writer.communicate()[0])
        elapsed = time.monotonic() - began
        lists = sum(counts)
    assert writer.returncode == 0, result
    return {"p50_ms": result["p50_us"] / 1000, "p99_ms": result["p99_us"] / 1000,
            "lists/s": lists / elapsed,
            "cpu_us": (site.cpu_ms()["total_ms"] - before) * 1000 / lists}


def new_sites(options: argparse.Namespace) -> dict[str, Site]:
    sites = {}
    baseline = options.baseline or build_baseline()
    for name, programs in ("craft", options.bin), ("baseline", baseline):
        if programs != "none":
            site = sites[name] = Site(name, [ALL, FEW])
            site.command = [f"{programs}/craft-broker", "--config", site.properties]
    if options.release != "none" and "writes" in options.only:
        site = sites["kafka"] = Site("kafka", [ALL, FEW], kafka=options.release)
        jars = Kafka(f"{options.bin}/craft", options.release).jars()
        site.command = java_command(jars, site.properties)
    return sites


def measure(options: argparse.Namespace, sites: dict[str, Site]) -> Results:
    results: Results = {}

    def in_turn(load: str, runs: dict[str, Callable[[], Figures]]) -> None:
        for number in range(options.rounds):
            for name in list(runs)[::-1 if number % 2 else 1]:
                figures = runs[name]()
                results.setdefault(load, {}).setdefault(name, []).append(figures)
                print(f"{load:46} {name:8} {line_of(figures)}", flush=True)

    def warm_writes(site: Site) -> Callable[[], Figures]:
        run: Run = partial(writes, site)
        run(1)
        warmth: Figures = {}
        if site.kafka:
            cluster = cast(Cluster, site)
            warmth = warm_up(cluster, with_jit_cores(cluster, run), options.seconds, options.warm,
                             lambda figures: print("warm-up", line_of(figures), flush=True))
        return lambda: run(options.seconds) | warmth

    for load, send in COSTS.items() if "costs" in options.only else ():
        in_turn(load, {name: partial(cost, site, send)
                       for name, site in sites.items() if not site.kafka})
    if "writes" in options.only:
        in_turn("writes", {name: warm_writes(site) for name, site in sites.items()})
    return results


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--bin", default="build/opt/bin", help="craft's programs")
    parser.add_argument("--baseline", default=sized("none", None),
                        help="none, or an earlier build's programs")
    parser.add_argument("--release", default=sized("none", "4.4.0"),
                        help="of Apache Kafka, or none")
    parser.add_argument("--only", nargs="+", choices=("costs", "writes"),
                        default=("costs", "writes"))
    parser.add_argument("--rounds", type=int, default=sized(1, 3),
                        help="runs of each system, in turn")
    parser.add_argument("--seconds", type=float, default=sized(1, 10), help="of a run of writes")
    parser.add_argument("--warm", type=float, default=300, help="most seconds of the warm-up")
    parser.add_argument("--json", help="a file for all figures")
    options = parser.parse_args()
    print(f"# {machine()}", flush=True)
    sites = new_sites(options)
    with contextlib.ExitStack() as undo:
        for site in sites.values():
            undo.enter_context(site)
            site.fill()
        results = measure(options, sites)
    save(options.json, results)
    print("\n" + markdown(results, {name: name for name in sites}, ROWS))


if __name__ == "__main__":
    main()
