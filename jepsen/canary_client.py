"""A canary on librdkafka: two producers and a consumer that keep every partition of a topic busy.

    canary_client.py BOOTSTRAP TOPIC PARTITIONS [SETTING=VALUE…]

It prints "WHAT PARTITION VALUE TIME" for each record that is acknowledged or read. WHAT is
acks=all, acks=1 or read; TIME is CLOCK_MONOTONIC in ns. The clients are never replaced, so one that
stays with a deposed leader shows as a gap. java/Canary.java does the same.
"""
import os
import sys
import time
from functools import partial
from itertools import count
from typing import Any

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaException, Producer, TopicPartition

PERIOD_S = 0.2
POLL_S = 0.05


def report(what: str, error: Any, message: Any) -> None:
    if error:
        print(what, error, file=sys.stderr, flush=True)
    else:
        print(what, message.partition(), message.value().decode(), time.monotonic_ns(), flush=True)


def main(bootstrap: str, topic: str, partition_count: str, *pairs: str) -> None:
    settings: dict[str, Any] = dict(pair.split("=", 1) for pair in pairs)
    settings["bootstrap.servers"] = bootstrap
    partitions = range(int(partition_count))
    producers = {"acks=all": Producer({**settings, "enable.idempotence": True}),
                 "acks=1": Producer({**settings, "acks": 1})}
    consumer = Consumer({**settings, "group.id": topic, "enable.auto.commit": False})
    consumer.assign([TopicPartition(topic, one, OFFSET_BEGINNING) for one in partitions])
    values = (f"{os.getpid()}-{number}" for number in count())
    while True:
        for what, producer in producers.items():
            for partition in partitions:
                try:
                    producer.produce(topic, next(values), partition=partition,
                                     on_delivery=partial(report, what))
                except KafkaException as error:
                    report(what, error, None)
        until_s = time.monotonic() + PERIOD_S
        while time.monotonic() < until_s:
            for message in consumer.consume(1000, POLL_S):
                report("read", message.error(), message)
            for what, producer in producers.items():
                try:
                    producer.poll(0)
                except KafkaException as error:  # fatal for this producer only
                    report(what, error, None)


if __name__ == "__main__":
    main(*sys.argv[1:])
