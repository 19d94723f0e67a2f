"""librdkafka's share consumer, in Confluent's own package: see ../share_consumers.py."""
import sys
import threading
from typing import Any

from confluent_kafka import AcknowledgeType, ShareConsumer


def decide(number: int, count: int) -> Any:
    if number % 10 == 3 or (number % 10 == 1 and count == 1):
        return AcknowledgeType.RELEASE
    return AcknowledgeType.REJECT if number % 10 == 2 else AcknowledgeType.ACCEPT


def poll(consumer: Any, explicit: bool) -> None:
    messages = consumer.poll(0.2)
    accepted = []
    if len(messages) == 0:
        return
    print("poll", len(messages))
    for message in messages:
        assert message.error() is None, message.error()
        number, count = int(message.value()), message.delivery_count()
        print("got", number, count)
        if explicit:
            consumer.acknowledge(message, decide(number, count))
            if decide(number, count) == AcknowledgeType.ACCEPT:
                accepted.append((message.partition(), number))
    if explicit:
        confirmed = {where.partition for where, error in consumer.commit_sync().items()
                     if error is None}
        for number in (number for partition, number in accepted if partition in confirmed):
            print("confirmed", number)
    sys.stdout.flush()


def main() -> None:
    servers, topic, group, mode = sys.argv[1:]
    reader = threading.Thread(target=sys.stdin.read, daemon=True)
    reader.start()
    with ShareConsumer({"bootstrap.servers": servers, "group.id": group,
                        "share.acknowledgement.mode": mode}) as consumer:
        consumer.subscribe([topic])
        while reader.is_alive():
            poll(consumer, mode == "explicit")


if __name__ == "__main__":
    main()
