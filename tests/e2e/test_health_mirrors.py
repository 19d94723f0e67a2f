#!/usr/bin/python3
"""What craft doctor, the console and the metrics show of a mirror."""
import json
import time
from typing import Any

from confluent_kafka import Consumer, TopicPartition

from cli_lib import at, json_at
from lib import (Cluster, case, create_topic, http_get, main, metric, produce_all, scrape,
                 wait_for)
from own_nodes import must
from txn import producer_of

SMALL = ["offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1"]
CHECKS = "mirror", "group", "transactions"
LAG = "kafka_consumergroup_lag"
TIMEOUT_S = 60


class Site:
    """A mirror of ten records that are an hour old. The group `readers` has read three."""

    def __init__(self) -> None:
        self.source = Cluster("source", 1, 1, SMALL)
        self.target = Cluster("target", 1, 2, SMALL)
        self.target.options.append("--console")
        self.source.start()
        self.target.start()
        create_topic(self.source, "t", 1, 1)
        old = {"value": b"x", "timestamp": int(time.time() - 3600) * 1000}
        produce_all(self.source, "t", [old] * 10)
        group = Consumer({"bootstrap.servers": self.source.bootstrap, "group.id": "readers"})
        wait_for(lambda: group.commit(offsets=[TopicPartition("t", 0, 3)], asynchronous=False),
                 TIMEOUT_S, "a commit")
        group.close()
        assert "craft_mirror_state" not in scrape(self.target.node("broker-1"))
        self.target.wait_until_whole()
        at(self.target, "mirror", "create", "dr", "--source", self.source.bootstrap,
           "--checkpoint-interval-ms", "500")
        wait_for(lambda: self.status()["topics"][0]["inCheckpoint"], TIMEOUT_S, "a checkpoint")
        id = self.status()["coordinator"]
        self.coordinator, self.other = (self.target.node(f"broker-{i}") for i in (id, 3 - id))

    def status(self) -> Any:
        return json_at(self.target, "mirror", "status", "dr")

    def doctor(self) -> dict[str, str]:
        """The results and findings, by target."""
        out = self.target.craft("doctor", "--format", "json", "--bootstrap-server",
                                self.target.bootstrap, timeout=TIMEOUT_S)[1]
        return {row["target"]: f"{row['result']}: {row['finding']}" for row in json.loads(out)
                if row["check"] in CHECKS}

    def console(self, subject: str = "health") -> Any:
        return json.loads(http_get(self.other, f"/console/{subject}")[1])

    def console_warns_of(self) -> set[str]:
        return {row["target"] for row in self.console()["findings"] if row["check"] in CHECKS}


def it_is_quiet(site: Site) -> None:
    def group_is_old() -> bool:
        [group] = site.console("groups")["groups"]
        return bool(group["offsets"] == [["t", 0, 3, 10, 7]] and group["lagSeconds"] >= 3000)
    wait_for(group_is_old, TIMEOUT_S, "the console knows the group's lag")
    assert site.console_warns_of() == set()
    found = site.doctor()
    assert found.pop("dr").startswith("ok: mirroring, lag 0, checkpoint age"), found
    assert found == {"readers": "ok: 7 records behind", "all topics": "ok: 0 hanging"}, found
    ours, others = scrape(site.coordinator), scrape(site.other)
    for samples in ours, others:
        assert samples.by("craft_mirror_state", "state") == {"mirroring": 1}
        assert "craft_mirror_checkpoint_age_seconds" in samples and LAG not in samples
    for name in "lag_offsets", "uncovered_topics", "omitted_topics", "failed_partitions":
        assert [each.value(f"craft_mirror_{name}") for each in (ours, others)] == [0, None], name
    assert ours.value("craft_mirror_bytes_total") or others.value("craft_mirror_bytes_total")


@case
def a_healthy_mirror_is_quiet_and_its_troubles_are_named() -> None:
    site = Site()
    it_is_quiet(site)

    producer = producer_of(site.source, "open", 600000)
    producer.begin_transaction()
    producer.produce("t", b"open", timestamp=int(time.time() - 3600) * 1000)
    assert producer.flush(TIMEOUT_S) == 0
    cause = "t-0 has an open transaction from offset 10"
    wait_for(lambda: site.console()["mirrors"][0]["heldBackBy"] == cause, TIMEOUT_S, cause)
    wait_for(lambda: site.doctor()["dr"].endswith(f"held back by: {cause}"), TIMEOUT_S, cause)
    hanging = must("kafka-transactions", "--bootstrap-server", site.target.bootstrap,
                   "find-hanging", "--topic", "t", "--max-transaction-timeout", "0")
    assert len(hanging.splitlines()) == 1, hanging

    at(site.target, "mirror", "failover", "dr")
    producer.produce("t", b"late")
    producer.commit_transaction(TIMEOUT_S)
    wait_for(lambda: metric(site.coordinator, "craft_mirror_late_records") == 2, TIMEOUT_S,
             "the late record and its marker")
    found = site.doctor()
    assert found["dr"].startswith("doubtful: stopped, but the source has 2 offsets"), found
    assert found["readers"].startswith("doubtful"), "its consumers should run here now"
    wait_for(lambda: site.console_warns_of() == {"dr", "readers"}, TIMEOUT_S, "the same warnings")
    lags = wait_for(lambda: scrape(site.coordinator).by(LAG, "consumergroup"), TIMEOUT_S, LAG)
    assert set(lags) == {"readers"}
    assert "craft_mirror_checkpoint_age_seconds" not in scrape(site.coordinator)
    assert http_get(site.coordinator, "/health/ready")[0] == 200


main(own_clusters=True)
