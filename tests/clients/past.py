"""What a cluster holds before it moves, and must hold ever after: topics with their ids,
replicas and settings, committed and aborted transactions in each, keys that were compacted, offsets
of a group, ACLs, users, quotas and settings of all brokers."""
from __future__ import annotations

import json
from typing import Any

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import NewTopic

from nodes import Nodes

from lib import admin, create_topic, produce_all, read_all, wait_for  # isort: skip (by nodes.py)
from zookeeper import committed, read_all as read_partitions  # isort: skip

GROUP = "billing"
KEYS = "keys"
KEYS_WRITTEN = 3000
LEVELS = ("read_committed", "read_uncommitted")


class Past:
    keys_config: dict[str, Any] = {}

    def __init__(self, cluster: Nodes, topics: int = 200) -> None:
        self.cluster: Any = cluster
        self.topics = [f"topic-{number}" for number in range(topics)]
        self.seen: dict[str, Any] = {}

    # ---- writing ----
    def begin(self) -> None:
        cluster = self.cluster
        client = admin(cluster)
        topics = [NewTopic(name, 1, 3, config={"retention.ms": str(10**12 + n)} if n % 4 else
                           {"cleanup.policy": "compact"}) for n, name in enumerate(self.topics)]
        for future in client.create_topics(topics).values():
            future.result(60)
        create_topic(cluster, KEYS, cleanup_policy="compact", segment_bytes=1 << 20,
                     min_cleanable_dirty_ratio=0.01, **self.keys_config)
        cluster.lasting.add(KEYS)
        produce_all(cluster, KEYS, ({"key": f"{n % 50}", "value": f"{n:1000}"}
                                    for n in range(KEYS_WRITTEN)))
        cluster.craft("acl", "add", "allow", "User:alice", "read,describe", "topic", "topic-1")
        cluster.craft("acl", "add", "deny", "User:eve", "write", "topic", "topic-*")
        self.configure()
        wait_for(lambda: len(read_all(cluster, KEYS)[0]) < KEYS_WRITTEN, 120, "a compaction")
        self.write("Apache Kafka")

    def configure(self) -> None:
        cluster = self.cluster
        cluster.tool("kafka-configs", "--bootstrap-server", cluster.bootstrap, "--alter",
                     "--entity-type", "users", "--entity-name", "alice", "--add-config",
                     "SCRAM-SHA-256=[password=a password]")  # on ZooKeeper it finds who takes it
        cluster.craft("quota", "set", "user", "alice", "producer_byte_rate=1048576")
        cluster.craft("config", "set", "defaults", "log.cleaner.threads=2")

    def wait_for_markers(self) -> None:
        wait_for(lambda: "CompleteCommit" in self.cluster.craft("txn", "list"), 60, "its markers")

    def change(self) -> None:
        """Something of each kind, by craft: the way back must take it along."""
        cluster = self.cluster
        self.topics.append(create_topic(cluster, "made-by-craft"))
        cluster.craft("topic", "delete", self.topics.pop(7))
        cluster.craft("acl", "remove", "deny", "User:eve", "write", "topic", "topic-*")
        cluster.craft("user", "add", "carl", typed="a password\n")
        cluster.craft("quota", "set", "user", "carl", "consumer_byte_rate=4096")
        cluster.craft("config", "set", "topic", "topic-1", "retention.ms=999999999999")
        self.write("craft")

    def write(self, who: str) -> None:
        """A transaction over all topics that is aborted, one that is committed, and the group's
        offsets. What is there then is what `expect` expects."""
        client = {"bootstrap.servers": self.cluster.bootstrap, **self.cluster.login}
        producer = Producer({**client, "transactional.id": "teller",
                             "compression.type": "lz4", "log_level": 2})
        producer.init_transactions(60)
        for end in producer.abort_transaction, producer.commit_transaction:
            producer.begin_transaction()
            for number, topic in enumerate(3 * self.topics):
                producer.produce(topic, key=f"{who} {number}", value=f"{end.__name__} " * 20)
            assert producer.flush(60) == 0  # an abort drops what was not sent yet
            end(60)
        consumer = Consumer({**client, "group.id": GROUP})
        offsets = [TopicPartition(topic, 0, n + len(who)) for n, topic in enumerate(self.topics)]
        wait_for(lambda: consumer.commit(offsets=offsets, asynchronous=False), 60, "a commit")
        consumer.close()
        self.wait_for_markers()
        self.seen = self.read()
        assert all(self.seen[f"{topic} offset"] == n + len(who)
                   and 0 < 2 * self.seen[f"{topic} {LEVELS[0]}"]["records"]
                   == self.seen[f"{topic} {LEVELS[1]}"]["records"]
                   for n, topic in enumerate(self.topics)), self.seen
        assert all(self.seen[what] for what in ("acl", "user", "quota", "defaults")), self.seen

    # ---- reading ----
    def read(self) -> dict[str, Any]:
        cluster = self.cluster
        partitions = [(topic, 0) for topic in self.topics]
        found: dict[str, Any] = {
            f"{topic} {level}": about for level in LEVELS
            for (topic, _), about in
            read_partitions(cluster.bootstrap, partitions, level, **cluster.login).items()}
        offsets = committed(cluster.bootstrap, GROUP, {f"{topic}-0": 0 for topic in self.topics},
                            **cluster.login)
        found |= {f"{topic} offset": offsets[f"{topic}-0"] for topic in self.topics}
        found |= {f"key {m.key()}": (m.offset(), int(m.value()))
                  for m in read_all(cluster, KEYS)[0]}
        for topic in self.rows("topic", "describe"):
            if not topic["name"].startswith(("__", "load-")):
                found[topic["name"]] = (topic["topicId"], topic["configs"],
                                        [p["replicas"] for p in topic["partitions"]])
        for noun in ("acl", "user", "quota"):
            found[noun] = sorted(json.dumps(row, sort_keys=True) for row in self.rows(noun, "list"))
        found["defaults"] = {row["name"]: row["value"]
                             for row in self.rows("config", "get", "defaults")}
        return found

    def rows(self, *words: str) -> Any:
        return json.loads(self.cluster.craft(*words, "--format", "json"))

    def expect(self, when: str) -> None:
        found, seen = self.read(), self.seen
        differing = [f"{what}: {found.get(what)}, not {seen.get(what)}"
                     for what in sorted({*found, *seen}) if found.get(what) != seen.get(what)]
        assert not differing, "\n    ".join([f"{when}, {len(differing)} differ:", *differing[:10]])
        print(f"    {when}: all {len(seen)} things that are compared are as they were", flush=True)
