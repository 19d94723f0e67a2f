"""kafka-cluster, kafka-broker-api-versions, kafka-groups and kafka-client-metrics."""
from typing import Any

from names.hooks import both, committed, joins, leaves, topic_with
from names.steps import SERVER, Step

# Kafka lists nodes in the order of a hash table.
NODES = [(r"(?<=^Cluster ID: ).*", "ID"), (r"^\S+ \(id: \d+ ", "NODE (id: N ")]
# The versions change with every new API, so only a few rows are stored.
APIS = r"^\t(?!LeaderAndIsr|Heartbeat|DeleteRecords|OffsetDelete)"


def cluster(*args: str, **options: Any) -> Step:
    return Step("kafka-cluster", args, mask=NODES, unstored=APIS, **options)


CLUSTER = [
    cluster("cluster-id", error=True),
    cluster("unregister", "-b", "{B}", error=True),
    cluster("cluster-id", "-b", "{B}", "-C", "{C}", error=True),
    cluster("cluster-id", *SERVER),
    cluster("cluster-id", "-C", "{C}"),
    cluster("list-endpoints", *SERVER, "--include-fenced-brokers", sort=True),
    cluster("list-endpoints", "-C", "{C}", sort=True),
    cluster("list-endpoints", "-C", "{C}", "--include-fenced-brokers", says=True),
    cluster("unregister", *SERVER, "--id", "77"),
    cluster("unregister-controller", *SERVER, "-i", "77"),
    cluster("api-versions", *SERVER),
    cluster("api-versions", "-C", "{C}"),
]

API_VERSIONS = [
    Step("kafka-broker-api-versions", "--command-config x", says=True),
    Step("kafka-broker-api-versions", SERVER, mask=NODES, unstored=APIS),
]


def groups(*args: str, **options: Any) -> Step:
    return Step("kafka-groups", [*SERVER, *args], mask=[(" +", " ")], sort=True,
                drop="^(?!GROUP|alpha-kinds)", **options)


GROUPS = [
    Step("kafka-groups", "--list", says=True),
    groups(says=True),
    groups("--list", "--group-type", "x", says=True),
    groups("--list", "--share", "--consumer", says=True),
    groups("--list", before=both(topic_with("kinds", 1, 1),
                                 committed("kinds-simple", {"kinds": {0: 1}}),
                                 joins("kinds-joined", ["kinds"]))),
    groups("--list", "--consumer", before=leaves("kinds-joined")),
    groups("--list", "--group-type", "CLASSIC", "--protocol", "consumer"),
    Step("kafka-groups", [*SERVER, "--list", "--protocol", "none"]),
]


def metrics(*args: str, **options: Any) -> Step:
    return Step("kafka-client-metrics", [*SERVER, *args], **options)


CLIENT_METRICS = [
    metrics(says=True),
    metrics("--alter", says=True),
    metrics("--alter", "--name", "x", "--interval", "soon", says=True),
    metrics("--list", "--name", "x", says=True),
    metrics("--list"),
    metrics("--describe", "--name", "{t}-none"),
    metrics("--alter", "--name", "{t}-m", "--interval", "1000", "--metrics", "org.apache.kafka."),
    metrics("--describe", "--name", "{t}-m"),
    metrics("--delete", "--name", "{t}-m"),
]
