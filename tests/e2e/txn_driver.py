"""A transactional producer of a Python library, driven by lines; see exactly_once.py.

    txn_driver.py librdkafka|kafka-python|aiokafka SERVERS TRANSACTIONAL_ID [SETTING=VALUE…]
"""
import asyncio
import os
import sys
import threading
from collections.abc import Callable
from typing import Any

Commands = dict[str, Callable[..., Any]]
TIMEOUT_S = 60
USER, PASSWORD = os.environ.get("PLAIN_USER"), os.environ.get("PLAIN_PASSWORD")
SASL = {"security_protocol": "SASL_PLAINTEXT", "sasl_mechanism": "PLAIN",
        "sasl_plain_username": USER, "sasl_plain_password": PASSWORD} if USER else {}


def librdkafka(servers: str, name: str, *settings: str) -> Commands:
    from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition
    sasl = {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN",
            "sasl.username": USER, "sasl.password": PASSWORD} if USER else {}
    producer = Producer({"bootstrap.servers": servers, "transactional.id": name, **sasl,
                         **dict(setting.split("=") for setting in settings)})
    producer.init_transactions(TIMEOUT_S)

    def send(topic: str, value: str) -> None:
        reports: list[str] = []
        producer.produce(topic, value, on_delivery=lambda error, _: reports.append(str(error)))
        producer.flush(TIMEOUT_S)
        assert reports == ["None"], reports

    def offsets(group: str, topic: str, offset: str) -> None:
        metadata = Consumer({"group.id": group, "log_level": 0}).consumer_group_metadata()
        producer.send_offsets_to_transaction([TopicPartition(topic, 0, int(offset))], metadata,
                                             TIMEOUT_S)

    def abort() -> None:
        """A call waits until its timeout if a batch in flight fails. The next one purges it."""
        for _ in range(TIMEOUT_S):
            try:
                producer.abort_transaction(1)
                return
            except KafkaException as error:
                if not error.args[0].retriable():
                    raise
        raise TimeoutError("abort")
    return {"begin": producer.begin_transaction, "send": send, "post": producer.produce,
            "offsets": offsets, "abort": abort,
            "commit": lambda: producer.commit_transaction(TIMEOUT_S)}


def kafka_python(servers: str, name: str) -> Commands:
    from kafka import KafkaProducer, OffsetAndMetadata, TopicPartition
    producer = KafkaProducer(bootstrap_servers=servers, transactional_id=name, **SASL)
    producer.init_transactions()
    return {"begin": producer.begin_transaction, "commit": producer.commit_transaction,
            "abort": producer.abort_transaction,
            "send": lambda topic, value: producer.send(topic, value.encode()).get(TIMEOUT_S),
            "offsets": lambda group, topic, offset: producer.send_offsets_to_transaction(
                {TopicPartition(topic, 0): OffsetAndMetadata(int(offset), "", -1)}, group)}


def aiokafka(servers: str, name: str) -> Commands:
    from aiokafka import AIOKafkaProducer, TopicPartition
    loop = asyncio.new_event_loop()
    threading.Thread(target=loop.run_forever, daemon=True).start()

    def run(coroutine: Any) -> Any:
        return asyncio.run_coroutine_threadsafe(coroutine, loop).result(TIMEOUT_S)

    async def start() -> Any:
        started = AIOKafkaProducer(bootstrap_servers=servers, transactional_id=name, **SASL)
        await started.start()
        return started
    producer = run(start())
    return {"begin": lambda: run(producer.begin_transaction()),
            "commit": lambda: run(producer.commit_transaction()),
            "abort": lambda: run(producer.abort_transaction()),
            "send": lambda topic, value: run(producer.send_and_wait(topic, value.encode())),
            "offsets": lambda group, topic, offset: run(producer.send_offsets_to_transaction(
                {TopicPartition(topic, 0): int(offset)}, group))}


def main() -> None:
    libraries: dict[str, Callable[..., Commands]] = {
        "librdkafka": librdkafka, "kafka-python": kafka_python, "aiokafka": aiokafka}
    commands = libraries[sys.argv[1]](*sys.argv[2:])
    for line in sys.stdin:
        command, *words = line.split()
        try:
            commands[command](*words)
            print("ok", flush=True)
        except Exception as error:
            print("error", repr(error), flush=True)


if __name__ == "__main__":
    main()
