"""kafka-producer-perf-test, kafka-consumer-perf-test and kafka-e2e-latency. Measured figures are
masked; their number of decimals and the counts are compared."""
from typing import Any

from names.hooks import topic_with
from names.steps import SERVER, Step

MASK = [(r"^(\d+\t)[\d.]+$", r"\1MS"), (r"\d+(?= ms \d)|(?<=th = )\d+", "N"),
        (r"\d+\.(\d+)\b", lambda found: "N." + "d" * len(found[1])),
        (r"\d{4}-\d\d-\d\d \d\d:\d\d:\d\d:\d{3}|\d\dT\d\d/\d{3}", "DATE"),
        (r"\d+, \d+(?=, N\.d+, N\.d+$)", "JOIN, FETCH")]
QUIET = ["--reporting-interval", "600000"]


def producer(args: str, **options: Any) -> Step:
    return Step("kafka-producer-perf-test", ["--topic", "{t}-perf", *args.split(), *QUIET],
                mask=MASK, **options)


def read_back(topic: str, count: int, *args: str) -> Step:
    return Step("kafka-console-consumer", [*SERVER, "--topic", topic, "--from-beginning",
                                           "--max-messages", str(count), *args])


PRODUCER = [
    producer("--num-records 1 --record-size 1", error=True),
    producer("--num-records 1 --throughput -1", error=True),
    producer("--num-records 1 --throughput -1 --record-size 1", error=True),
    producer("--num-records 0 --throughput -1 --record-size 1 --bootstrap-server {B}", error=True),
    producer("--num-records 6 --throughput 100 --payload-monotonic --key-distribution range "
             "--record-key-range 4 --transaction-duration-ms 1 --bootstrap-server {B}",
             before=topic_with("perf", 1, 0)),
    producer("--num-records 2 --throughput 100 --payload-file {values} --payload-delimiter ; "
             "--bootstrap-server {B}", files={"values": "same;same;"}),
    read_back("{t}-perf", 8, "--property", "print.key=true", "--isolation-level", "read_committed"),
    producer("--num-records 5000 --throughput -1 --record-size 100 --warmup-records 1000 "
             "--producer-props bootstrap.servers={B} acks=1 compression.type=lz4"),
]


def consumer(args: str, **options: Any) -> Step:
    return Step("kafka-consumer-perf-test", [*SERVER, *args.split()], mask=MASK, **options)


CONSUMER = [
    consumer("--num-records 1", says=True),
    consumer("--topic x", says=True),
    consumer("--topic {t}-speed --num-records 200 --group {t}-speed --timeout 50000",
             before=topic_with("speed", 2, 100)),
    consumer("--include {t}-spe.d --messages 200 --hide-header --date-format dd'T'HH/SSS "
             "--timeout 50000"),
    consumer("--topic {t}-speed --num-records 1 --group {t}-speed --timeout 300 "
             "--show-detailed-stats"),
]


def latency(args: str, **options: Any) -> Step:
    return Step("kafka-e2e-latency", args, mask=MASK, drop="^WARNING: Positional", **options)


LATENCY = [
    latency("{B} {t}-trip 1", says=True),
    latency("--topic x", says=True),
    latency("{B} {t}-trip 1 0 1", says=True),
    latency("{B} {t}-trip 20 all 10"),
    latency("--bootstrap-server {B} --topic {t}-trip --num-records 20 --producer-acks 1 "
            "--record-size 0 --record-key-size 3 --num-headers 2 --record-header-size=-1"),
]
