"""The calls of Kafka's tools that tests make: what a user of each tool does, and does wrong.

Everything that a suite creates begins with {t}, so that Kafka's run and ours can share a cluster.
"""
from names import (acls, cluster, configs, console, consumer_groups, dump_log, offsets, perf,
                   quorum, reassign, share_groups, storage, streams_groups, topics, transactions)

# Of the cluster.
OVERRIDES = ["share.coordinator.state.topic.num.partitions=1", *acls.AUTHORIZER]
SUITES = {
    "kafka-topics": topics.STEPS,
    "kafka-consumer-groups": consumer_groups.STEPS,
    "kafka-configs": configs.STEPS,
    "kafka-acls": acls.STEPS,
    "kafka-reassign-partitions": reassign.STEPS,
    "kafka-get-offsets": offsets.OFFSETS,
    "kafka-delete-records": offsets.RECORDS,
    "kafka-leader-election": offsets.ELECTION,
    "kafka-log-dirs": offsets.DIRS,
    "kafka-console-producer": console.PRODUCER,
    "kafka-console-consumer": console.CONSUMER,
    "kafka-metadata-quorum": quorum.STEPS,
    "kafka-dump-log": dump_log.STEPS,
    "kafka-transactions": transactions.STEPS,
    "kafka-storage": storage.STEPS,
    "kafka-cluster": cluster.CLUSTER,
    "kafka-broker-api-versions": cluster.API_VERSIONS,
    "kafka-groups": cluster.GROUPS,
    "kafka-client-metrics": cluster.CLIENT_METRICS,
    "kafka-producer-perf-test": perf.PRODUCER,
    "kafka-consumer-perf-test": perf.CONSUMER,
    "kafka-e2e-latency": perf.LATENCY,
    "kafka-streams-groups": streams_groups.STEPS,
    "kafka-share-groups": share_groups.GROUPS,
    "kafka-console-share-consumer": share_groups.CONSUMER,
}
