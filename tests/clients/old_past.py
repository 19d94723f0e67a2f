"""What past.py writes and compares, for the releases 2.x. Their protocol lacks requests for users,
quotas and transactions, most have no topic ids, and they still write message format 1."""
from __future__ import annotations

import json
from typing import Any
from urllib.parse import unquote

from confluent_kafka import Producer

from on_zookeeper import CHROOT
from past import Past

FORMAT = "message.format.version"


class OldPast(Past):
    keys_config = {FORMAT: "0.10.2"}

    def configure(self) -> None:
        cluster = self.cluster
        cluster.tool("kafka-configs", "--zookeeper", cluster.connect, "--alter",
                     "--entity-type", "users", "--entity-name", "alice", "--add-config",
                     "SCRAM-SHA-256=[password=a password],producer_byte_rate=1048576")
        cluster.tool("kafka-configs", "--bootstrap-server", cluster.bootstrap, "--alter",
                     "--entity-type", "brokers", "--entity-default", "--add-config",
                     "log.cleaner.threads=2")

    def wait_for_markers(self) -> None:
        """The coordinator admits the next producer when the last transaction is complete."""
        Producer({"bootstrap.servers": self.cluster.bootstrap, "transactional.id": "teller",
                  "log_level": 2}).init_transactions(60)

    def users(self) -> list[tuple[str, str, str]]:
        """Each user's mechanisms and quotas, from ZooKeeper."""
        with self.cluster.zookeeper() as client:
            path = f"{CHROOT}/config/users"
            return [(unquote(user), name, value)
                    for user in client.get_children(path) for name, value in
                    json.loads(client.get(f"{path}/{user}")[0])["config"].items()]

    def rows(self, *words: str) -> Any:
        """What both kinds of broker can tell."""
        is_old = self.cluster.runs_kafka()
        if words == ("user", "list") and is_old:
            return [[user, name] for user, name, _ in self.users() if name.startswith("SCRAM")]
        if words == ("quota", "list") and is_old:
            return [[user, name, float(value)] for user, name, value in self.users()
                    if not name.startswith("SCRAM")]
        # Their DescribeConfigs reads ZooKeeper for one topic after the other.
        rows = super().rows(*words, "--timeout", "60")
        if words == ("user", "list"):
            return [[row["user"], row["mechanism"]] for row in rows]
        if words == ("quota", "list"):
            return [[row["user"], row["quota"], float(row["value"])] for row in rows]
        if words == ("topic", "describe"):
            for topic in rows:
                topic["configs"].pop(FORMAT, None)  # craft does not have it
                topic["topicId"] = topic["topicId"] if self.cluster.release >= (2, 8) else None
        return rows
