"""A real Prometheus watches real nodes. The shipped dashboard shows the right values. Each shipped
alert is silent on a healthy cluster, and fires when its fault is injected."""
import json
import os
import re
import resource
import shutil
import struct
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Sequence
from contextlib import ExitStack, closing
from functools import wraps
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from typing import Any

from confluent_kafka import Consumer, TopicPartition

import tiers
from batches import batch
from certificates import install_keystore, issue
from lib import (BIN, DIR, NEVER, ROOT, Cluster, Skip, case, fresh_dir, http_port, main, metric,
                 new_topic, produce_all, read_all, scope, scrape, wait_for)
from own_nodes import must, tool
from ports import free_port
from prometheus import (PANELS, PROGRAM, PROMTOOL, RULES, SHIPPED, TIMEOUT_S, Prometheus, color_of,
                        query_of)
from queues import REJECT, Queue
from txn import producer_of
from wire import Connection
from zookeeper import ZooKeeper

from harness.node import Node  # isort: skip

sys.path.append(os.path.join(ROOT, "jepsen"))
from nemesis import preload  # noqa: E402

HOUR_S = 3600
HOUR_NS = HOUR_S * 10**9
DISK_BYTES = 1 << 30
PROMOTE = 5
SMALL = ["offsets.topic.num.partitions=1", "share.coordinator.state.topic.num.partitions=1",
         "transaction.state.log.num.partitions=1", "craft.disk.reserve.bytes=1048576",
         "craft.journal.bytes=1048576"]
COVERED: set[str] = set()
ANONYMOUS = "User:ANONYMOUS"
BY_PRINCIPAL = [title for title in PANELS if title.startswith("Busiest principals")]
TILES = [title for title, panel in PANELS.items() if panel["type"] == "stat"]


class Watched(Cluster):
    """Its nodes run with jepsen/shim, on a file system that nothing else fills."""

    def __init__(self, stack: ExitStack, overrides: list[str], **options: Any) -> None:
        self.disk = fresh_dir("disk")
        subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={DISK_BYTES}", "tmpfs", self.disk],
                       check=True)
        stack.callback(subprocess.check_call, ["umount", "--lazy", self.disk])
        stack.callback(self.keep_logs)
        stack.enter_context(scope())
        super().__init__("disk/cluster", overrides=SMALL + overrides, **options)
        self.options.append("--console")
        for name in self.nodes:
            Path(self.disk, name).write_bytes(bytes(preload.SIZE))
            self.wrapper = ["env", f"LD_PRELOAD={os.path.realpath(BIN)}/../jepsen/faults.so",
                            f"JEPSEN_FAULTS={self.disk}/{name}",
                            # The default of 256 MB would pass for growth of the node's memory.
                            "ASAN_OPTIONS=verify_asan_link_order=0:quarantine_size_mb=8"]
            self.start(name)
        self.wrapper = ()
        self.wait_until_whole()

    def keep_logs(self) -> None:
        for log in Path(self.dir).glob("*.log"):
            with open(f"{DIR}/{log.name}", "ab") as kept:
                kept.write(log.read_bytes())

    def inject(self, name: str, fault: str, value: int) -> None:
        offset, kind = preload.FIELDS[fault]
        with open(f"{self.disk}/{name}", "r+b") as file:
            os.pwrite(file.fileno(), struct.pack(kind, value), offset)

    def run(self, *words: str) -> str:
        return must(*words, "--bootstrap-server", self.bootstrap)

    def dial(self, id: int) -> Connection:
        return Connection("127.0.0.1", self.port(f"broker-{id}"))

    def commit(self, topic: str, offset: int) -> None:
        group = Consumer({"bootstrap.servers": self.bootstrap, "group.id": "watched"})
        wait_for(lambda: group.commit(offsets=[TopicPartition(topic, 0, offset)],
                                      asynchronous=False), TIMEOUT_S, "a commit")
        group.close()


Scenario = Callable[[Watched, Prometheus], None]


def scenario(alerts: str, settings: Callable[[], list[str]] = list, controllers: int = 1,
             brokers: int = 1, **options: Any) -> Callable[[Scenario], object]:
    """A case that gets a cluster on which no alert fires, and must raise each of these."""
    COVERED.update(alerts.split())

    def register(function: Scenario) -> object:
        @wraps(function)
        def run() -> None:
            if PROGRAM is None:
                raise Skip("Prometheus is not here; `make prometheus` gets it")
            with ExitStack() as stack:
                cluster = Watched(stack, settings(), controllers=controllers, brokers=brokers,
                                  **options)
                watch = Prometheus([http_port(cluster.node(name)) for name in cluster.nodes])
                stack.callback(watch.end)
                watch.wait_until_silent()
                function(cluster, watch)
                assert watch.seen == set(alerts.split()), watch.seen
        return case(run)
    return register


def tiered() -> list[str]:
    return tiers.settings(tiers.new_store())


@case
def every_alert_has_a_scenario_and_is_documented() -> None:
    shipped = set(re.findall(r"- alert: (\w+)", RULES))
    page = Path(ROOT, "docs/reference/alerts.md").read_text()
    documented = set(re.findall(r"(?m)^## (Craft\w+)", page))
    assert shipped == COVERED, shipped ^ COVERED
    assert shipped == documented, shipped ^ documented


@case
def no_annotation_has_a_group_id_as_it_is() -> None:
    """The target of a finding about a group, and so of the general alerts, is its id."""
    of_groups = [rule for rule in RULES.split("- alert: ")
                 if re.match(r"Craft(Group|Queue|DeadLetters|Health(Error|Warning))", rule)]
    assert len(of_groups) >= 5
    for rule in of_groups:
        unguarded = re.sub(r"{{ if match .*?{{ else }}", "", rule)
        assert not re.search(r"{{ \$labels\.(consumergroup|group|target) }}", unguarded), rule


@case
def limits_that_the_rules_repeat_are_those_of_the_servers() -> None:
    [minutes] = re.findall(r"HEALTH_GROUP_LAG_MS = (\d+) \* 60 \* 1000",
                           Path(ROOT, "lib/health/health.h").read_text())
    [days] = re.findall(r"DAEMON_EXPIRY_WARN_MS = (\d+) \* 24 \* 3600 \* 1000",
                        Path(ROOT, "lib/daemon/front/secure.h").read_text())
    assert f"(kafka_consumergroup_lag_seconds > {int(minutes) * 60}\n" in RULES
    assert f"time() < {days} * 86400\n" in RULES


def check_rules(tests: list[dict[str, Any]], rules: str = "craft-alerts.yml") -> None:
    if PROMTOOL is None:
        raise Skip("promtool is not here; `make build/promtool` gets it")
    test = Path(fresh_dir("promtool"), "test.yml")
    test.write_text(json.dumps({"rule_files": [str(SHIPPED / rules)], "tests": tests}))
    subprocess.run([PROMTOOL, "test", "rules", test], check=True)


@case
def what_a_process_counts_before_its_first_scrape_raises_its_alert() -> None:
    """Each history is a cluster. Its start time and its counter are scraped from minute 30 on."""
    histories = {"outage": ("0x17 _x12 1790x15", "0x17 _x12 1x15", True),
                 "same-count": ("0x29 1790x15", "1x45", True),
                 "late-prometheus": ("_x30 600x15", "_x30 1x15", True),
                 "harmless-outage": ("0x17 _x12 1790x15", "1x17 _x12 0x15", False),
                 "long-ago": ("_x30 -90000x15", "_x30 1x15", False)}
    counters = [(rule.split()[0], *found) for rule in RULES.split("- alert: ")
                for found in re.findall(r"increase\((\w+)\[(\w+)", rule)]
    assert len(counters) >= 4
    series, tests = [], []
    for alert, counter, window in counters:
        for name, (starts, counts, fires) in histories.items():
            label = f'cluster="{counter} {name}"'
            series += [{"series": f'{each}{{{label}, instance="n", job="craft"}}', "values": v}
                       for each, v in (("process_start_time_seconds", starts), (counter, counts))]
            tests += [{"expr": f'sum(ALERTS{{{label}, alertname="{alert}", alertstate="firing"}})',
                       "eval_time": at, "exp_samples": [{"labels": "{}", "value": 1}] * expected}
                      for at, expected in (("37m", fires), ("42m", fires and window == "1d"))]
    check_rules([{"interval": "1m", "input_series": series, "promql_expr_test": tests}])


@case
def a_proven_loss_is_critical_at_once_although_doctor_only_warns() -> None:
    check_rules([{"interval": "1m", "input_series": [{
        "series": 'craft_health_finding{severity="warning", problem="records_lost"}',
        "values": "1"}], "promql_expr_test": [{
            "expr": 'sum by (alertname) (ALERTS{severity="critical", alertstate="firing"})',
            "exp_samples": [{"labels": '{alertname="CraftCommittedRecordsLost"}', "value": 1}]}]}])


@case
def a_group_that_keeps_up_with_old_records_does_not_lag() -> None:
    series = [{"series": f'kafka_consumergroup_{name}{{consumergroup="{group}"}}', "values": values}
              for group, lag in (("backfills", 10), ("slow", 1000))
              for name, values in (("current_offset", "0+100x20"), ("lag", f"{lag}+0x20"),
                                   ("lag_seconds", "9999+0x20"))]
    check_rules([{
        "interval": "1m", "input_series": series, "promql_expr_test": [{
            "expr": 'sum by (consumergroup) (ALERTS{consumergroup!="", alertstate="firing"})',
            "eval_time": "20m",
            "exp_samples": [{"labels": '{consumergroup="slow"}', "value": 1}]}]}])


@case
def alerts_name_the_instance_at_fault_and_fire_without_it() -> None:
    """Broker 1 exports findings about broker 2, which is scraped, and broker 3, which is not."""
    series = [f'{name}instance="b{id}", job="craft"}}' for id in (1, 2) for name in (
        f'kafka_broker_info{{id="{id}", ', 'craft_log_directory_free_bytes{directory="/a", ',
        'craft_log_directory_free_bytes{directory="/b", ',
        'craft_log_directory_sync_seconds{directory="/a", ')]
    tests = []
    for alert, problem, path in (("CraftStoreFailing", "store_failing", ""),
                                 ("CraftLogDirectoryFailed", "directory_failed", ", /a"),
                                 ("CraftDiskAlmostFull", "low_space", ", /a"),
                                 ("CraftDiskSlow", "slow_syncs", ", /a")):
        series += [f'craft_health_finding{{instance="b1", job="craft", problem="{problem}", '
                   f'node="{id}", target="broker {id}{path}"}}' for id in (2, 3)]
        tests.append({"expr": f'sum by (instance, target) (ALERTS{{alertname="{alert}"}})',
                      "eval_time": "9m", "exp_samples": [
                          {"labels": f'{{instance="b2", target="broker 2{path}"}}', "value": 1},
                          {"labels": f'{{target="broker 3{path}"}}', "value": 1}]})
    check_rules([{
        "interval": "1m", "promql_expr_test": tests,
        "input_series": [{"series": each, "values": "1+0x10"} for each in series]}])


@case
def cruise_control_finds_its_series() -> None:
    """These are its DefaultPrometheusQuerySupplier's queries. Host b also runs a controller."""
    broker = 'instance="b:9404", job="craft"'
    series = {f"kafka_broker_info{{{broker}}}": "1x20",
              f"process_cpu_seconds_total{{{broker}}}": "0+3.75x20",
              'process_cpu_seconds_total{instance="b:9405", job="craft"}': "0x20",
              f'kafka_log_log_size{{{broker}, topic="t", partition="3"}}': "777x20"}
    wanted = {'1 - avg by (instance) (irate(node_cpu_seconds_total{mode="idle"}[1m]))':
              [('{instance="b:9404"}', 0.25)],
              'kafka_log_Log_Value{name="Size",topic!="",partition!=""} + 0':
              [(f'{{{broker}, name="Size", topic="t", partition="3"}}', 777.0)]}
    for rate, bean in enumerate(("BytesIn", "BytesOut", "MessagesIn", "TotalFetchRequests",
                                 "TotalProduceRequests", "ReplicationBytesIn"), 1):
        for topic, test, factor in ("", "=", 10), (', topic="t"', "!=", 1):
            counter = f"kafka_server_brokertopicmetrics_{bean.lower()}_total{{{broker}{topic}}}"
            series[counter] = f"0+{15 * rate * factor}x20"
            name = f'name="{bean}PerSec"'
            query = f'kafka_server_BrokerTopicMetrics_OneMinuteRate{{{name},topic{test}""}}'
            wanted[f"round({query})"] = [] if "Replication" in bean else [
                (f"{{{broker}, {name}{topic}}}", rate * factor)]
    check_rules([values_test(series, wanted)], "craft-cruise-control.yml")


def values_test(series: dict[str, str], wanted: dict[str, list[tuple[str, float]]]) -> Any:
    """From these series, each query gives those labels and values after four minutes."""
    return {"interval": "15s",
            "input_series": [{"series": name, "values": values} for name, values in series.items()],
            "promql_expr_test": [
                {"expr": query, "eval_time": "4m",
                 "exp_samples": [{"labels": labels, "value": value} for labels, value in samples]}
                for query, samples in wanted.items()]}


def dashboard_queries(cluster: str) -> list[str]:
    return [query_of(target, cluster, "10s")
            for panel in PANELS.values() for target in panel["targets"]]


@case
def no_tile_is_green_without_data() -> None:
    """Each cluster has two unfenced brokers. Its sum is shown if it is positive, or complete."""
    assert len(TILES) == 6
    for title in TILES:
        assert all(target.get("instant") for target in PANELS[title]["targets"]), \
            f"{title} would keep its last value for the whole time range"
        assert color_of(PANELS[title], None) == "red", title
    clusters: dict[str, tuple[list[int], list[int]]] = {
        "well": ([0, 0], [0]), "ill": ([1, 2], [3]), "unscraped": ([0], []),
        "ill and unscraped": ([2], [2]), "no controller": ([0, 0], []), "no brokers": ([], [])}
    series, wanted = {}, {}
    for title, name in (("Under min ISR", "underminisrpartitioncount"),
                        ("Under-replicated", "underreplicatedpartitions")):
        for cluster, (counts, shown) in clusters.items():
            label = f'cluster="{cluster}"'
            if cluster != "no controller":
                series[f"kafka_controller_kafkacontroller_activebrokercount{{{label}}}"] = "2x20"
            for i, count in enumerate(counts):
                series[f'kafka_server_replicamanager_{name}{{{label}, instance="{i}"}}'] = \
                    f"{count}x20"
            wanted[query_of(PANELS[title]["targets"][0], cluster, "")] = [
                ("{}", float(value)) for value in shown]
    check_rules([values_test(series, wanted)])


@case
def the_main_loop_is_not_the_network_threads_and_records_are_not_reads() -> None:
    assert PANELS["Records in"]["fieldConfig"]["defaults"]["unit"] == "recps"
    check_rules([values_test(
        {"kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent": "0.25x20",
         "kafka_network_socketserver_networkprocessoravgidle_percent": "1x20"},
        {query_of(PANELS["Main loop utilization"]["targets"][0], "", ""): [("{}", 0.75)]})])


@case
def every_rule_and_panel_keeps_clusters_apart() -> None:
    rules = RULES.replace("or on () absent(craft_health_findings)", "")  # nothing is scraped
    mixing = r'.*(?:\b(?:by|on) ?\((?!cluster)|(?<!")\b(?:sum|count|min|max|avg|absent) ?\().*'
    assert not re.findall(mixing, rules), re.findall(mixing, rules)
    for query in dashboard_queries("a"):
        assert not re.search(r'\b(kafka|craft|process)_\w+\b(?!{cluster="a")', query), query


@case
def a_healthy_cluster_neither_silences_nor_shares_the_alerts_of_another() -> None:
    if PROGRAM is None:
        raise Skip("Prometheus is not here; `make prometheus` gets it")
    sites = {name: Cluster(name, 1, 1, SMALL) for name in ("east", "west")}
    for site in sites.values():
        site.options.append("--console")
        site.start()
    with ExitStack() as stack:
        watch = Prometheus(**{name: [http_port(site.node(node)) for node in site.nodes]
                              for name, site in sites.items()})
        stack.callback(watch.end)
        active = {name: dashboard_queries(name)[0] for name in sites}
        watch.wait_for(f"{active['east']} == 1 and {active['west']} == 1")
        for node, alert in (("controller-1", "CraftNoActiveController"),
                            ("broker-1", "CraftHealthUnknown")):
            with watch.raises(alert):
                sites["east"].kill(node)
            assert not watch.has_data(f'ALERTS{{alertname="{alert}", cluster!="east"}}')
        assert watch.has_data(active["west"]) and not watch.has_data(active["east"])


@scenario("", tiered, brokers=3)
def the_dashboard_has_data_and_traffic_raises_no_alert(cluster: Watched, watch: Prometheus) -> None:
    subprocess.run([str(PROMTOOL), "check", "config", SHIPPED / "prometheus.yml"], check=True,
                   capture_output=True)
    left = dashboard_queries("")
    assert len(left) > 25, left
    topic = new_topic(cluster, "watched", 2, flush_messages=1)
    queue = Queue(cluster.dial, topic)
    queue.produce(1)
    with queue.member() as member:
        member.take()

    def complete() -> bool:
        produce_all(cluster, topic, [{"value": b"x"}] * 10)
        read_all(cluster, topic)
        cluster.commit(topic, 1)
        left[:] = [text for text in left if not watch.has_data(text)]
        return not left
    try:
        wait_for(complete, 30, "data for everything")
    except AssertionError as error:
        raise AssertionError(f"without data: {left}") from error
    watch.wait_until_silent()


Range = tuple[float, float]
Panels = dict[str, dict[str, Range]]
ZERO, ONE = (0, 0), (1, 1)


def expect_panels(watch: Prometheus, window: str, wanted: Panels, colors: str,
                  dead: Sequence[str] = ()) -> None:
    """Each panel has at least these series, in these ranges; {} means that it is empty. No series
    is of a `dead` instance."""
    assert wanted.keys() == PANELS.keys(), wanted.keys() ^ PANELS.keys()
    wrong: dict[str, object] = {}

    def all_right() -> bool:
        shown = {title: watch.plots(panel, window) for title, panel in PANELS.items()}
        wrong.clear()
        for title, series in shown.items():
            if (bool(series) != bool(wanted[title]) or
                    any(legend.split(" ")[0] in dead for legend in series) or
                    any(not low <= series.get(legend, -1) <= high
                        for legend, (low, high) in wanted[title].items())):
                wrong[title] = (series, wanted[title])
        found = [color_of(PANELS[title], shown[title].get("")) for title in TILES]
        if found != colors.split():
            wrong["colors"] = found
        return not wrong
    try:
        wait_for(all_right, TIMEOUT_S, "the panels' values")
    except AssertionError as error:
        raise AssertionError(f"shown, and wanted: {wrong}") from error


def tiles(*values: int | None) -> Panels:
    return {title: {} if value is None else {"": (value, value)}
            for title, value in zip(TILES, values, strict=True)}


def in_an_hour(total: float) -> Range:
    """rate() extrapolates a little beyond the first and the last sample."""
    return total * 0.99 / HOUR_S, total * 1.1 / HOUR_S


def apply_known_load(cluster: Watched, watch: Prometheus) -> Panels:
    """Broker 2 leads `t`, and its syncs take 100 ms. Returns the panels of clients' activity."""
    cluster.inject("broker-2", "sync_delay_ms", 100)
    for topic, assignment, *settings in (
            ("t", "2:3", "--config", "min.insync.replicas=2", "--config", "flush.messages=1"),
            ("lonely", "3"), ("jobs", "1"), ("__consumer_offsets", "1"),
            ("__share_group_state", "1")):
        cluster.run("kafka-topics", "--create", "--topic", topic, "--replica-assignment",
                    assignment, *settings)
    cluster.run("kafka-configs", "--alter", "--client", "greedy", "--add-config",
                "producer_byte_rate=1000")
    cluster.settle()
    records = bytes(batch([int(time.time() - HOUR_S) * 1000] * 10, value=bytes(100)))

    def produce(id: int, topic: str, data: bytes, client: str = "modest") -> int:
        with cluster.dial(id) as leader:
            topics = [{"Name": topic, "PartitionData": [{"Records": data}]}]
            return int(leader.call("Produce", 9, client_id=client, Acks=-1, TimeoutMs=60000,
                                   TopicData=topics)["ThrottleTimeMs"])
    for id, topic in (2, "t"), (3, "lonely"):  # a request's series begin with its first one
        produce(id, topic, records)
    watch.wait_for('count(craft_request_seconds_count{request="Produce"}) == 2')
    for _ in range(20):
        produce(2, "t", records)
    throttled_ms = produce(3, "lonely", bytes(batch([0], value=bytes(50_000))), "greedy")
    assert throttled_ms > 1000
    assert len(read_all(cluster, "t")[0]) == 210
    cluster.commit("t", 60)
    queue = Queue(cluster.dial, "jobs", errors_deadletterqueue_topic_name="dlq.missing")
    queue.produce(7, age_s=HOUR_S)
    member = queue.member()
    member.take()
    assert member.acknowledge((0, 1, REJECT)) == 0
    old = (HOUR_S, HOUR_S + 600)
    return {"Bytes in": {"t": in_an_hour(20 * len(records))},
            "Bytes out": {"t": in_an_hour(21 * len(records))},
            "Records in": {"t": in_an_hour(200)}, "Requests": {"Produce": in_an_hour(21)},
            "Busiest principals: bytes in": {ANONYMOUS: (50_000 / HOUR_S, 1000)},
            "Busiest principals: bytes out": {ANONYMOUS: (21 * len(records) / HOUR_S, 1000)},
            "Busiest principals: handler time": {ANONYMOUS: (1e-9, 0.01)},
            "Throttled clients": {"producer_byte_rate": in_an_hour(throttled_ms / 1000),
                                  "consumer_byte_rate": ZERO},
            "Lag in seconds": {"watched t": old}, "Lag in records": {"watched t": (150, 150)},
            "Queues: oldest record": {f"{queue.group} jobs": old},
            "Queues: lag": {f"{queue.group} jobs": (7, 7)},
            "Queues: dead letters waiting": {f"{queue.group} jobs": (2, 2)},
            "Produce latency": {"median": (0.06, 2), "99 %": (0.06, 20)},
            "Produce local time": {"median": (0, 2), "99 %": (0, 20)},
            "Largest topics": {"t": (2 * 21 * len(records),) * 2}}


@scenario("", controllers=3, brokers=3)
def every_panel_is_right_under_load_and_in_outages(cluster: Watched, watch: Prometheus) -> None:
    at = {name: f"127.0.0.1:{http_port(cluster.node(name))}" for name in cluster.nodes}
    one, slow, node = at["broker-1"], at["broker-2"], cluster.node("broker-1")
    [directory] = scrape(node).by("craft_log_directory_free_bytes", "directory")
    standby = min(set(cluster.controllers) - {cluster.active_controller()})
    cluster.inject(standby, "sync_delay_ms", 100)
    panels = apply_known_load(cluster, watch)
    watch.wait_for('craft_health_finding{severity="error", problem="dead_letters"}')
    committed = cluster.quorum(cluster.quorum_address(cluster.active_controller()))["highWatermark"]
    resident = int(Path(f"/proc/{node.pid}/statm").read_text().split()[1]) * resource.getpagesize()
    descriptors = (len(os.listdir(f"/proc/{node.pid}/fd")) + 100) / resource.prlimit(
        node.pid, resource.RLIMIT_NOFILE)[0]
    free = shutil.disk_usage(cluster.disk).free
    with ExitStack() as stack:
        for _ in range(100):
            stack.enter_context(cluster.dial(1))
        panels = {
            **panels, **tiles(1, 3, 0, 0, 0, 0),
            "Connections": {f"{one} PLAINTEXT": (100, 130)}, "Waiting TLS handshakes": {one: ZERO},
            "Main loop iterations": {one: (1e-6, 1)}, "Main loop utilization": {one: (1e-6, 0.5)},
            "Memory": {one: (resident * 0.7, resident * 1.5)},
            "Free disk space": {f"{one} {directory}": (free * 0.99, free * 1.01)},
            "File descriptors": {one: (descriptors * 0.85, descriptors * 1.15)},
            "Flushes": {slow: (0.06, 20)}, "Metadata syncs": {at[standby]: (0.06, 20)},
            "Metadata records": {"committed": (committed, committed + 500),
                                 "the slowest node": (committed, committed + 500)},
            "Commit latency": {"mean": (0, 2000)}, "Findings": {"error": ONE},
            "Topics that can lose records": {"disk": (4, 5), "late_replica": ZERO},
            "ISR shrinks": {"shrinks": ZERO}, "Heartbeat age": {one: (0, 5)},
            "Oldest disk operation": {f"{one} {directory}": ZERO},
            "Unreachable brokers": {f"broker {id}": ZERO for id in (1, 2, 3)}}
        expect_panels(watch, "1h", panels, "green " * 6)

    # From here on, rates are of the last seconds, in which no client is active.
    cluster.kill("broker-3")
    wait_for(lambda: 1 <= watch.plots(PANELS["ISR shrinks"], "1h")["shrinks"] < 2.2, TIMEOUT_S,
             "the ISRs of broker 3 have shrunk")
    size = panels["Largest topics"]["t"][0] / 2
    for title in ("Bytes in", "Bytes out", "Records in", "Requests", "Throttled clients",
                  *BY_PRINCIPAL):
        panels[title] = dict.fromkeys(panels[title], ZERO)
    panels = {
        **panels, **tiles(1, 2, 1, 1, 1, 1),
        "Produce latency": {}, "Produce local time": {}, "Flushes": {},
        "Connections": {f"{one} PLAINTEXT": (0, 30)}, "Largest topics": {"t": (size, size)},
        "File descriptors": {one: (1e-9, descriptors * 0.85)}, "Findings": {"error": (2, 20)},
        "Unreachable brokers": {"broker 1": ZERO, "broker 2": ZERO}}
    dead = ["broker-3"]
    expect_panels(watch, "5s", panels, "green green red red red orange", [at[n] for n in dead])

    # One standby survives. Nobody fences the leader of `t`, so nothing may be called 0.
    active = cluster.active_controller()
    dead += [active, min(set(cluster.controllers) - {active}), "broker-2"]
    for name in dead[1:]:
        cluster.kill(name)
    for title in "Bytes in", "Bytes out", "Records in":
        panels[title] = {"jobs": ZERO}
    panels = {
        **panels, **tiles(0, *[None] * 5), "Lag in seconds": {}, "Lag in records": {},
        "Commit latency": {}, "Metadata syncs": {}, "ISR shrinks": {},
        "Largest topics": {"jobs": (1, 1000)}, "Heartbeat age": {one: (10, 600)},
        "Unreachable brokers": {"broker 2": ONE}}
    expect_panels(watch, "5s", panels, "red " * 6, [at[name] for name in dead])

    cluster.kill()
    expect_panels(watch, "5s", {title: {} for title in PANELS}, "red " * 6)


@scenario("CraftBrokerFenced CraftNodeSilent CraftUnderReplicated CraftUnderMinIsr "
          "CraftPartitionsOffline CraftUncleanElection CraftHealthWarning CraftHealthUnknown "
          "CraftRepairBlocked", lambda: ["craft.balancer.interval.ms=200"], brokers=3)
def brokers_die(cluster: Watched, watch: Prometheus) -> None:
    with watch.raises("CraftHealthWarning"):  # it cannot lose a broker
        cluster.run("kafka-topics", "--create", "--topic", "t", "--replica-assignment", "2:3",
                    "--config", "min.insync.replicas=2",
                    "--config", f"flush.messages={NEVER}")  # or a crash leaves it intact
    with watch.raises("CraftBrokerFenced", "CraftNodeSilent", "CraftUnderReplicated",
                      "CraftUnderMinIsr"):
        cluster.kill("broker-3")
    with watch.raises("CraftPartitionsOffline"):
        cluster.kill("broker-2")
    with watch.raises("CraftRepairBlocked"):
        cluster.run("craft", "config", "set", "defaults", "craft.balancer.enable=true")
    cluster.run("craft", "config", "set", "defaults", "craft.balancer.enable=false")
    with watch.raises("CraftUncleanElection"):
        cluster.start("broker-3")
        wait_for(lambda: cluster.unfenced() == {1, 3}, TIMEOUT_S, "broker 3 serves")
        cluster.run("craft", "config", "set", "topic", "t", "unclean.leader.election.enable=true")
    cluster.start("broker-2")
    watch.wait_until_silent("CraftUnderMinIsr", "CraftUnderReplicated", "CraftNodeSilent")
    with watch.raises("CraftBrokerFenced", "CraftPartitionsOffline", "CraftHealthUnknown"):
        for name in cluster.brokers:
            cluster.kill(name)
        watch.wait_for("absent(craft_health_findings offset 2s)")


@scenario("CraftHealthError CraftNoActiveController CraftHeartbeatsFail", controllers=3)
def controllers_die(cluster: Watched, watch: Prometheus) -> None:
    active = cluster.active_controller()
    standbys = [name for name in cluster.controllers if name != active]
    with watch.raises("CraftHealthError"):
        cluster.kill(standbys[0])
    with watch.raises("CraftNoActiveController", "CraftHeartbeatsFail"):
        cluster.kill(standbys[1])
        cluster.kill(active)
    cluster.node("broker-1").wait_for_line("WARN  lifecycle: heartbeat failed")
    cluster.start()
    cluster.node("broker-1").wait_for_line("heartbeats succeed again")
    watch.wait_until_silent()


@scenario("CraftNodeRestarting")
def a_broker_keeps_crashing(cluster: Watched, watch: Prometheus) -> None:
    def restart(count: int) -> None:
        cluster.kill("broker-1")
        cluster.start("broker-1")
        watch.wait_for(f"changes(process_start_time_seconds[15m] offset 2s) == {count}")
    restart(1)
    restart(2)  # as in an upgrade and its rollback
    with watch.raises("CraftNodeRestarting"):
        restart(3)


@scenario("CraftMetricsWithheld", lambda: [
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found=true"])
def a_secured_broker_is_scraped_from_another_machine(cluster: Watched, watch: Prometheus) -> None:
    class Relay(BaseHTTPRequestHandler):
        source = "127.0.0.1"

        def do_GET(self) -> None:
            port = http_port(cluster.node("broker-1"))
            with closing(HTTPConnection("127.0.0.1", port, TIMEOUT_S, (self.source, 0))) as node:
                node.request("GET", self.path)
                self.wfile.write(b"HTTP/1.0 200 OK\r\n\r\n" + node.getresponse().read())
    with HTTPServer(("127.0.0.1", 0), Relay) as relay, ExitStack() as stack:
        threading.Thread(target=relay.serve_forever).start()
        stack.callback(relay.shutdown)
        far = Prometheus([relay.server_port])
        stack.callback(far.end)
        far.wait_for("craft_metrics_withheld")
        with far.raises("CraftMetricsWithheld"):
            Relay.source = "127.0.0.2"
        watch.seen = far.seen


@scenario("CraftIsrFlapping", lambda: ["replica.lag.time.max.ms=2000"], brokers=2)
def a_follower_keeps_pausing(cluster: Watched, watch: Prometheus) -> None:
    cluster.run("kafka-topics", "--create", "--topic", "t", "--replica-assignment", "1:2",
                "--config", "min.insync.replicas=1")
    queue = Queue(cluster.dial, "t")
    with watch.raises("CraftIsrFlapping"):
        for pauses in range(1, 4):
            cluster.pause("broker-2")
            queue.produce(1)
            watch.wait_for(f"changes(craft_controller_isr_shrinks_total[15m]) >= {pauses}")
            watch.wait_for(f"kafka_server_replicamanager_isrshrinks_total == {pauses}")
            cluster.resume("broker-2")
            cluster.wait_until_whole()


@scenario("CraftDiskSlow", brokers=2)
def the_syncs_of_a_follower_are_slow(cluster: Watched, watch: Prometheus) -> None:
    cluster.run("kafka-topics", "--create", "--topic", "t", "--replica-assignment", "1:2",
                "--config", "flush.messages=1")
    queue = Queue(cluster.dial, "t")

    def write_and_look() -> str | None:
        queue.produce(1)
        return watch.firing().get("CraftDiskSlow")

    queue.produce(1)
    with watch.raises("CraftDiskSlow"):
        cluster.inject("broker-2", "sync_delay_ms", 600)
        summary = wait_for(write_and_look, TIMEOUT_S, "the alert")
    assert re.fullmatch(r"broker 2, /\S+/broker-2: .* syncs, which take 6\d\dms", summary), summary


@scenario("CraftDiskHangs CraftMetadataDiskSlow", controllers=0, brokers=3, combined=3)
def the_disk_of_a_combined_node_is_slow_and_hangs(cluster: Watched, watch: Prometheus) -> None:
    """Its topic asks for no syncs, so only the metadata log waits for the disk."""
    name = min(set(cluster.voters) - {cluster.active_controller()})
    node, id = cluster.node(name), int(name[-1])
    cluster.run("kafka-topics", "--create", "--topic", "t", "--replica-assignment",
                f"{id}:{id % 3 + 1}:{(id + 1) % 3 + 1}")
    with watch.raises("CraftMetadataDiskSlow"):
        cluster.inject(name, "sync_delay_ms", 600)
    assert "lifecycle: fenced" not in node.log()
    with watch.raises("CraftDiskHangs"):
        cluster.inject(name, "sync_delay_ms", 3600 * 1000)
    node.wait_for_line("lifecycle: fenced")
    assert metric(node, "craft_disk_hung") == 1
    assert metric(node, "craft_disk_oldest_operation_seconds") >= 10
    cluster.kill(name)
    assert "its disk hangs: metadata sync" in must(
        "craft", "metadata", "why", "t-0", "--bootstrap-controller",
        cluster.quorum_address(cluster.active_controller()))


@scenario("CraftLogDamaged CraftDiskCorruptsData CraftDiskAlmostFull CraftDiskFullSoon "
          "CraftLogDirectoryFailed CraftCommittedRecordsLost CraftFilesSetAside", log_dirs=2)
def disks_rot_fill_and_fail(cluster: Watched, watch: Prometheus) -> None:
    topic = new_topic(cluster, "rots", replicas=1)
    produce_all(cluster, topic, [{"value": bytes(1000)}])
    [segment] = Path(cluster.dir).glob(f"**/{topic}-0/*.log")
    with watch.raises("CraftLogDamaged", "CraftDiskCorruptsData"), segment.open("r+b") as file:
        os.pwrite(file.fileno(), b"damage", 500)
        tool("craft", "log", "scrub", topic, "--bootstrap-server", cluster.bootstrap)
    with watch.raises("CraftCommittedRecordsLost"):
        Path(f"{segment}.lost.truncated").write_bytes(b"records")
        tool("craft", "set-aside", "list", "-b", cluster.bootstrap)
    with watch.raises("CraftFilesSetAside"):
        tool("craft", "set-aside", "accept-loss", "--broker", "1", "--all", "-b", cluster.bootstrap)
    with watch.raises("CraftDiskAlmostFull", "CraftDiskFullSoon"):
        with open(f"{cluster.disk}/filler", "wb") as filler:
            os.posix_fallocate(filler.fileno(), 0, DISK_BYTES * 9 // 10)
    with watch.raises("CraftLogDirectoryFailed"):
        [second] = [path.parent for path in Path(cluster.dir).glob("broker-1*/**/meta.properties")
                    if not (path.parent / "__cluster_metadata-0").exists()]
        second.rename(f"{cluster.disk}/gone")
        cluster.run("kafka-topics", "--create", "--topic", "t", "--partitions", "4")


@scenario("CraftGroupLags CraftQueueLags CraftDeadLettersWait CraftTooManyProducerIds",
          lambda: ["craft.producer.ids.max=2"])
def clients_misbehave(cluster: Watched, watch: Prometheus) -> None:
    topic = new_topic(cluster, "jobs", replicas=1)
    queue = Queue(cluster.dial, topic, errors_deadletterqueue_topic_name="dlq.missing")
    queue.produce(2, age_s=3600)
    with watch.raises("CraftGroupLags"):
        cluster.commit(topic, 0)
    with queue.member() as member:
        with watch.raises("CraftQueueLags"):
            member.take()
        with watch.raises("CraftDeadLettersWait"):
            assert member.acknowledge((0, 0, REJECT)) == 0
    with watch.raises("CraftTooManyProducerIds"):
        for _ in range(2):
            produce_all(cluster, topic, [{"value": b"x"}], **{"enable.idempotence": True})


@scenario("CraftQueueFull")
def a_queue_fills_with_failing_records(cluster: Watched, watch: Prometheus) -> None:
    cluster.run("kafka-features", "upgrade", "--feature", "craft.defaults.version=2")
    queue = Queue(cluster.dial, new_topic(cluster, "jobs", replicas=1))
    for _ in range(20):
        queue.produce(1000, value=b"x")
    queue.store_failures(20000)
    with queue.member() as member, watch.raises("CraftQueueFull"):
        member.take()


@scenario("CraftClockOff CraftClockUnconfirmed CraftTransactionHangs", brokers=2)
def an_hour_passes_without_a_coordinator(cluster: Watched, watch: Prometheus) -> None:
    for topic, id in ("t", "1"), ("__transaction_state", "2"):
        cluster.run("kafka-topics", "--create", "--topic", topic, "--replica-assignment", id)
    producer = producer_of(cluster, "open")
    producer.begin_transaction()
    producer.produce("t", b"x")
    assert producer.flush(30) == 0
    cluster.stop("broker-2")
    with watch.raises("CraftTransactionHangs"):
        with watch.raises("CraftClockOff", "CraftClockUnconfirmed"):
            cluster.inject("broker-1", "clock_offset_ns", HOUR_NS)
        cluster.inject("controller-1", "clock_offset_ns", HOUR_NS)


def flood(cluster: Watched, stop: threading.Event) -> None:
    """With requests that cost the broker much more than this client."""
    resources = [{"ResourceType": 4, "ResourceName": "1", "ConfigurationKeys": None}] * 20
    with cluster.dial(1) as broker:
        while not stop.is_set():
            for _ in broker.send_together("DescribeConfigs", 4, [{"Resources": resources}] * 8):
                broker.receive(int.from_bytes(broker.receive(4), "big"))


@scenario("CraftLoopBusy CraftDescriptorsScarce")
def a_broker_is_overloaded(cluster: Watched, watch: Prometheus) -> None:
    with ExitStack() as stack, watch.raises("CraftLoopBusy"):
        stop = threading.Event()
        for _ in range(4):
            thread = threading.Thread(target=flood, args=(cluster, stop))
            thread.start()
            stack.callback(thread.join)
        stack.callback(stop.set)
    node = cluster.node("broker-1")
    with ExitStack() as stack, watch.raises("CraftDescriptorsScarce"):
        resource.prlimit(node.pid, resource.RLIMIT_NOFILE, (400, 400))
        for _ in range(290 - int(metric(node, "process_open_fds"))):
            stack.enter_context(cluster.dial(1))


@scenario("CraftCertificateExpiresSoon CraftCertificateExpires")
def a_certificate_runs_out(cluster: Watched, watch: Prometheus) -> None:
    folder = fresh_dir("certificates")
    keystore = install_keystore(folder, "node", issue(folder, "node", 100))
    cluster.stop("broker-1")
    cluster.start("broker-1", overrides=[
        f"listeners=PLAINTEXT://{cluster.bootstrap},SSL://127.0.0.1:0",
        "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SSL:SSL",
        f"ssl.keystore.location={keystore}"])
    watch.wait_for("craft_tls_certificate_expiry_timestamp_seconds offset 2s")
    for alert, days in ("CraftCertificateExpiresSoon", 20), ("CraftCertificateExpires", 2):
        with watch.raises(alert):
            install_keystore(folder, "node", issue(folder, "node", days))


@scenario("CraftRemoteCopyBehind CraftRemoteObjectDamaged CraftStoreFailing CraftBackupOld "
          "CraftRestoreBehind CraftStoreMissing CraftRemoteObjectsLost CraftArchiveHeld", tiered)
def the_object_store_fails(cluster: Watched, watch: Prometheus) -> None:
    store = Path(DIR, "store")
    topic = tiers.new_topic(cluster, "tiered", replicas=1)
    produce_all(cluster, topic, [{"value": bytes(600_000)}] * 2)
    tiers.wait_until_local_start(cluster, topic, 0, 1)
    producer = producer_of(cluster, "open")
    with watch.raises("CraftRemoteCopyBehind"):
        producer.begin_transaction()
        producer.produce(topic, b"x")
    with watch.raises("CraftRemoteObjectDamaged", "CraftRemoteObjectsLost"), \
            cluster.dial(1) as broker:
        for path in (store / key for key in tiers.keys(str(store))):
            if path.exists() and path.stat().st_size > 600_000:
                path.write_bytes(b"?" * path.stat().st_size)
        broker.call("Fetch", 11, MaxWaitMs=1000, MinBytes=1, Topics=[
            {"Topic": topic, "Partitions": [{"PartitionMaxBytes": 1 << 20}]}])
    with watch.raises("CraftArchiveHeld"):
        (next(store.glob("*/backups")) / f"1-1000000-{0:016}.backup").touch()
    with watch.raises("CraftStoreFailing", "CraftBackupOld"):
        store.rename(Path(fresh_dir("gone"), "store"))
        producer.commit_transaction(30)
        new_topic(cluster, "not-backed-up", replicas=1)
    with watch.raises("CraftRestoreBehind"):  # an hour later
        for name in cluster.nodes:
            cluster.inject(name, "clock_offset_ns", HOUR_NS)
    with watch.raises("CraftStoreMissing"):
        cluster.stop("broker-1")
        cluster.start("broker-1", overrides=["remote.log.storage.system.enable=false"])


@scenario("CraftArchiveSuperseded", tiered)
def another_cluster_restores_the_archive(cluster: Watched, watch: Prometheus) -> None:
    produce_all(cluster, tiers.new_topic(cluster, "tiered", replicas=1), [{"value": b"x"}])
    now_ms = time.time() * 1000
    with cluster.dial(1) as broker:
        wait_for(lambda: broker.call("DescribeArchives", 0)["CopiedUpToMs"] > now_ms, TIMEOUT_S,
                 "a backup")
    [row] = json.loads(cluster.run("craft", "restore", "--format", "json"))
    second = tiers.TieredCluster("second", os.path.abspath(f"{DIR}/store"), SMALL, controllers=1,
                                 brokers=1)
    second.start()
    with watch.raises("CraftArchiveSuperseded"):
        must("craft", "restore", row["archive"], "--yes", "--timeout", "60", "--bootstrap-server",
             second.bootstrap)


@scenario("CraftMirrorIncomplete CraftMirrorSkippedRecords CraftMirrorFailed CraftMirrorBehind "
          "CraftMirrorStopStuck CraftMirrorLateWrites")
def a_mirror_goes_wrong(cluster: Watched, watch: Prometheus) -> None:
    def mirror(verb: str, *words: str) -> str:
        return cluster.run("craft", "mirror", verb, "dr", *words)

    def at_source(*words: str) -> None:
        must("craft", *words, "--bootstrap-server", source.bootstrap)

    def set_clocks_ahead(hours: int) -> None:
        for name in cluster.nodes:
            cluster.inject(name, "clock_offset_ns", hours * HOUR_NS)

    source = Cluster("source", 1, 1, SMALL)
    source.start()
    for topic in "t", "doomed":
        at_source("topic", "create", topic)
        produce_all(source, topic, [{"value": b"x"}])
    mirror("create", "--source", source.bootstrap, "--checkpoint-interval-ms", "1000")
    watch.wait_for("craft_mirror_topics - craft_mirror_uncovered_topics == 2")
    watch.wait_until_silent()
    with watch.raises("CraftMirrorIncomplete"):
        cluster.run("craft", "topic", "create", "both")
        at_source("topic", "create", "both")
    with watch.raises("CraftMirrorSkippedRecords", "CraftMirrorFailed"):
        mirror("pause")
        watch.wait_for('craft_mirror_state{state="paused"}')
        produce_all(source, "t", [{"value": b"x"}] * 5)
        with Connection("127.0.0.1", source.port("broker-1")) as broker:
            broker.call("DeleteRecords", 2, TimeoutMs=30000, Topics=[
                {"Name": "t", "Partitions": [{"PartitionIndex": 0, "Offset": 4}]}])
            broker.call("DeleteTopics", 5, TimeoutMs=30000, TopicNames=["doomed"])
        mirror("resume")
    watch.wait_for("craft_mirror_skipped_offsets_total == 3")
    producer = producer_of(source, "open", 600000)
    with watch.raises("CraftMirrorBehind"):
        producer.begin_transaction()
        producer.produce("t", b"x")
        wait_for(lambda: "open transaction" in mirror("status"), TIMEOUT_S, "it is held back")
        set_clocks_ahead(1)
    assert not watch.has_data('craft_health_finding{check="transactions"}')
    mirror("pause")
    watch.wait_for('craft_mirror_state{state="paused"}')
    producer.commit_transaction(30)
    source.stop("broker-1")
    with watch.raises("CraftMirrorStopStuck"), cluster.dial(1) as broker:
        broker.call("DeleteTopics", 5, TimeoutMs=30000, TopicNames=["doomed"])  # it has failed
        assert broker.call("AlterMirror", 0, Action=PROMOTE, Name="dr")["ErrorCode"] == 0
        set_clocks_ahead(2)
    with watch.raises("CraftMirrorLateWrites"):
        mirror("failover", "--accept-loss")
        source.start("broker-1")


COVERED.add("CraftMigrationHasProblems")


@case
def a_migration_loses_its_zookeeper() -> None:
    if PROGRAM is None:
        raise Skip("Prometheus is not here; `make prometheus` gets it")
    directory, address = fresh_dir("migration"), f"127.0.0.1:{free_port()}"
    with ExitStack() as stack, ZooKeeper(f"{directory}/zookeeper", data=False) as server:
        controller = Node(f"{directory}/controller", {
            "process.roles": "controller", "node.id": 1, "listeners": f"CONTROLLER://{address}",
            "controller.listener.names": "CONTROLLER", "controller.quorum.voters": f"1@{address}",
            "craft.migration.rolling": "true", "zookeeper.connect": server.address,
            "craft.http.listener": f"127.0.0.1:{free_port()}"})
        with server.client() as client:
            client.ensure_path("/brokers/topics")
            client.create("/cluster/id", makepath=True, value=json.dumps(
                {"version": "1", "id": controller.cluster_id}).encode())
        controller.start()
        controller.wait_for_line("caught up")
        watch = Prometheus([http_port(controller)])
        stack.callback(watch.end)
        watch.wait_for("craft_migration_problems == 0")
        with watch.raises("CraftMigrationHasProblems"):
            server.stop()


if PROGRAM is not None and "CRAFT_OWN_MOUNTS" not in os.environ:
    os.environ["CRAFT_OWN_MOUNTS"] = "yes"
    os.execvp("unshare", ["unshare", "--map-root-user", "--mount", sys.executable, *sys.argv])
main(own_clusters=True)
