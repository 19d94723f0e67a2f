"""The steps of the night that are benchmarks. See night_steps.py."""
from night_step import HOUSE, JAVA, Step, target

BENCHMARKS = [
    target("bench", "Throughput, latency and memory of a cluster.",
           parts="bench-queue bench-stalls bench-tiered-leader"),
    target("bench-cores", "One broker on one core, and on two."),
    target("bench-peer", "The same loads and failures beside Apache Kafka.", needs=JAVA),
    target("bench-etcd", "The metadata quorum beside etcd."),
    target("bench-scale", "What partitions, connections and groups cost."),
    target("bench-crowd", "200 simulated brokers survive the death of one, and of the controller.",
           f"{HOUSE}test_crowd"),
    target("bench-metadata", "What an image of a million partitions costs.",
           "build/opt/tests/metadata"),
    Step("large-log", "make bench-large-log", "A log of 100 GB stays within its bounds.",
         builds="build/opt/tests/large_log"),
    target("bench-takeover", "How long a new coordinator loads.", "build/opt/tests/takeover"),
    target("bench-records", "What validating records costs.", "build/opt/tests/records"),
    target("bench-clean", "How fast logs are compacted.", "build/opt/tests/clean"),
    target("bench-idempotence", "What idempotence costs.", "build/opt/tests/idempotence",
           needs="valgrind"),
    target("bench-growth", "What ten times the data costs the main loop.", needs="valgrind"),
    target("bench-acls", "What 100,000 ACLs cost a produce.", needs="valgrind"),
    target("bench-metrics", "What counting and a scrape cost.", needs="valgrind"),
    target("bench-jepsen", "The checker judges 10,000,000 operations.", "jepsen-programs"),
    target("bench-migrate", "A migration of many partitions.", needs=JAVA),
    target("bench-migrate-pause", "How long clients wait in a migration.", needs=JAVA),
]
