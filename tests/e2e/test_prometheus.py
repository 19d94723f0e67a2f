"""A real Prometheus watches a cluster: the board and the alerts that craft ships find their data,
and an alert fires when a broker dies. Needs Debian's prometheus, or `make prometheus`."""
import json
import math
import os
import re
import shutil
import subprocess
import sys
import urllib.parse
import urllib.request
from typing import Any

from confluent_kafka import Consumer, TopicPartition

import tiers
from lib import (DIR, ROOT, SKIPPED, Cluster, case, http_port, main, new_topic, produce_all,
                 read_all, wait_for)
from ports import free_port
from queues import Queue
from wire import Connection

SHIPPED = ROOT + "/packaging/monitoring"
PROGRAM = shutil.which("prometheus", path=f"{os.environ['PATH']}:{ROOT}/build/prometheus/usr/bin")
ALERT = re.compile(r"alert: (\w+)\s+expr: (.*)")
COMPARED = re.compile(r"(.*) (?:[<>]|[!=]=) [\d.]+")


class Prometheus:
    """Looks every second, and fires alerts without waiting."""

    def __init__(self, cluster: Cluster) -> None:
        self.dir = os.path.join(DIR, "prometheus")
        shutil.rmtree(self.dir, ignore_errors=True)
        os.makedirs(self.dir)
        with open(SHIPPED + "/craft-alerts.yml") as file:
            self.rules = file.read()
        with open(self.dir + "/alerts.yml", "w") as file:
            file.write(re.sub(r"for: \w+", "for: 0s", self.rules))
        ports = [http_port(cluster.node(node)) for node in cluster.nodes]
        with open(self.dir + "/prometheus.yml", "w") as file:
            json.dump({"global": {"scrape_interval": "1s", "evaluation_interval": "1s"},
                       "rule_files": ["alerts.yml"],
                       "scrape_configs": [{"job_name": "craft", "static_configs": [
                           {"targets": [f"127.0.0.1:{port}" for port in ports]}]}]}, file)
        self.address = f"127.0.0.1:{free_port()}"
        with open(self.dir + "/log", "w") as log:
            self.process = subprocess.Popen(
                [str(PROGRAM), "--config.file=prometheus.yml", "--storage.tsdb.path=data",
                 "--web.listen-address=" + self.address], cwd=self.dir, stderr=log)

    def ask(self, path: str, **words: str) -> Any:
        url = f"http://{self.address}/api/v1/{path}?{urllib.parse.urlencode(words)}"
        with urllib.request.urlopen(url, timeout=5) as answer:
            return json.load(answer)["data"]

    def has_data(self, expression: str) -> bool:
        values = [float(row["value"][1]) for row in self.ask("query", query=expression)["result"]]
        return any(not math.isnan(value) for value in values)

    def fires(self, alert: str) -> bool:
        return any(row["labels"]["alertname"] == alert and row["state"] == "firing"
                   for row in self.ask("alerts")["alerts"])

    def end(self) -> None:
        self.process.terminate()
        self.process.wait(20)


def expressions(board: Any) -> list[str]:
    """What the panels ask, with all that can be chosen, over ten seconds."""
    found = [target["expr"] for panel in board["panels"] for target in panel.get("targets", [])]
    return [re.sub(r"\$(node|topic|group)", ".*", text.replace("$__rate_interval", "10s"))
            for text in found]


def work(cluster: Cluster, topic: str) -> None:
    """Something of everything: records written and read, a group that is behind."""
    produce_all(cluster, topic, ({"value": b"x"} for _ in range(10)))
    read_all(cluster, topic)
    group = Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": "watched"})
    group.commit(offsets=[TopicPartition(topic, 0, 1)], asynchronous=False)
    group.close()


@case
def board_and_alerts_have_data(cluster: Cluster) -> None:
    topic = new_topic(cluster, "watched", 2, replicas=2, flush_messages=1)
    prometheus = Prometheus(cluster)
    try:
        wait_for(lambda: prometheus.has_data("sum(up) == 3"), 30, "all nodes are scraped")
        with open(SHIPPED + "/grafana-craft.json") as file:
            wanted = expressions(json.load(file))
        rules = ALERT.findall(prometheus.rules)
        assert len(wanted) > 25 and len(rules) > 10, (len(wanted), len(rules))
        for _, expression in rules:
            compared = COMPARED.fullmatch(expression)
            assert compared, expression
            wanted.append(compared[1])

        left = wanted
        queue = Queue(lambda node: Connection("127.0.0.1", cluster.port(f"broker-{node}")), topic)
        queue.produce(1)
        with queue.member() as member:
            member.take()

        def complete() -> bool:
            nonlocal left
            work(cluster, topic)
            left = [text for text in left if not prometheus.has_data(text)]
            return not left
        try:
            wait_for(complete, 30, "data for everything")
        except AssertionError as error:
            raise AssertionError(f"without data: {left}") from error

        assert not prometheus.fires("CraftBrokerFenced")
        cluster.kill("broker-2")
        for alert in ["CraftBrokerFenced", "CraftNodeSilent", "CraftUnderReplicated"]:
            wait_for(lambda: prometheus.fires(alert), 20, f"{alert} fires")
    finally:
        prometheus.end()


if PROGRAM is None:
    print("SKIPPED: Prometheus is not here; `make prometheus` gets it")
    sys.exit(SKIPPED)
main(needs_nodes=True, controllers=1, brokers=2, overrides=[
    "craft.http.listener=127.0.0.1:0", "share.coordinator.state.topic.num.partitions=1",
    *tiers.settings(tiers.new_store())])
