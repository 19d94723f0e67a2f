"""The Python clients and kcat on a secured cluster: with each way to authenticate, the client
writes a record and reads it in a group. It also runs with Debian's versions of the libraries."""
import asyncio
import json
import os
import ssl
import subprocess
import sys
import threading
import time
from typing import Any

from confluent_kafka import Consumer, Producer
from kafka import KafkaConsumer, KafkaProducer

try:
    from kafka.net.sasl.oauth import AbstractTokenProvider
except ImportError:
    from kafka.oauth.abstract import AbstractTokenProvider

Way = dict[str, Any]
TIMEOUT_S = 60


def protocol(way: Way) -> str:
    return ("SASL_" if way["mechanism"] else "") + ("SSL" if way["authority"] else "PLAINTEXT")


def librdkafka_config(way: Way) -> dict[str, Any]:
    config = {"bootstrap.servers": way["servers"], "client.id": way["name"],
              "security.protocol": protocol(way), "ssl.ca.location": way["authority"],
              "ssl.certificate.location": way["certificate"],
              "ssl.key.location": way["certificate"], "sasl.mechanism": way["mechanism"]}
    if way["mechanism"] == "OAUTHBEARER":
        config["oauth_cb"] = lambda _: (way["token"], time.time() + 600)
    elif way["mechanism"] == "GSSAPI":
        config["sasl.kerberos.min.time.before.relogin"] = "0"  # the caller has run kinit
    elif way["mechanism"]:
        config |= {"sasl.username": way["user"], "sasl.password": way["password"]}
    return {name: value for name, value in config.items() if value}


def by_confluent(way: Way) -> None:
    errors: list[Any] = []
    producer = Producer(librdkafka_config(way))
    for value, pause_ms in ("first", way["pause_ms"]), (way["name"], 0):
        producer.produce(way["topic"], value, on_delivery=lambda error, _: errors.append(error))
        assert producer.flush(TIMEOUT_S) == 0 and not any(errors), errors
        time.sleep(pause_ms / 1000)
    consumer = Consumer({**librdkafka_config(way), "group.id": way["name"],
                         "auto.offset.reset": "earliest", "enable.auto.commit": False})
    consumer.subscribe([way["topic"]])
    while (message := consumer.poll(TIMEOUT_S)) and message.value().decode() != way["name"]:
        pass
    assert message, "the record was not read"
    consumer.commit(asynchronous=False)
    consumer.close()


def by_kcat(way: Way) -> None:
    kcat = ["kcat", *(f"-X{name}={value}" for name, value in librdkafka_config(way).items())]
    subprocess.run([*kcat, "-P", "-t", way["topic"]], input=way["name"], text=True, check=True,
                   timeout=TIMEOUT_S)
    assert way["name"] in subprocess.check_output(
        [*kcat, "-Xauto.offset.reset=earliest", "-e", "-q", "-G", way["name"], way["topic"]],
        text=True, timeout=TIMEOUT_S).split()


def python_config(way: Way, tokens: object) -> dict[str, Any]:
    """For kafka-python and aiokafka."""
    config = {"bootstrap_servers": way["servers"].split(","), "client_id": way["name"],
              "security_protocol": protocol(way)}
    if way["authority"]:
        config["ssl_context"] = ssl.create_default_context(cafile=way["authority"])
    if way["certificate"]:
        config["ssl_context"].load_cert_chain(way["certificate"])
    if way["mechanism"]:
        config |= {"sasl_mechanism": way["mechanism"], "sasl_oauth_token_provider": tokens,
                   "sasl_plain_username": way["user"], "sasl_plain_password": way["password"]}
    return config


def by_kafka_python(way: Way) -> None:
    class Tokens(AbstractTokenProvider):  # type: ignore[misc]
        def token(self) -> str:
            return str(way["token"])
    config = python_config(way, Tokens())
    if "api_version_auto_timeout_ms" in KafkaProducer.DEFAULT_CONFIG:
        config["api_version_auto_timeout_ms"] = TIMEOUT_S * 1000
    producer = KafkaProducer(**config)
    producer.send(way["topic"], b"first").get(TIMEOUT_S)
    time.sleep(way["pause_ms"] / 1000)
    producer.send(way["topic"], way["name"].encode()).get(TIMEOUT_S)
    producer.close()
    consumer = KafkaConsumer(way["topic"], group_id=way["name"], auto_offset_reset="earliest",
                             consumer_timeout_ms=TIMEOUT_S * 1000, **config)
    assert any(message.value.decode() == way["name"] for message in consumer)
    consumer.commit()
    consumer.close()


async def by_aiokafka(way: Way) -> None:
    from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, abc  # Debian does not have it

    class Tokens(abc.AbstractTokenProvider):  # type: ignore[misc]
        async def token(self) -> str:
            return str(way["token"])
    config = python_config(way, Tokens())
    async with AIOKafkaProducer(**config) as producer:
        await producer.send_and_wait(way["topic"], way["name"].encode())
    async with AIOKafkaConsumer(way["topic"], group_id=way["name"], auto_offset_reset="earliest",
                                **config) as consumer:
        while (await consumer.getone()).value.decode() != way["name"]:
            pass
        await consumer.commit()


CLIENTS: dict[str, Any] = {
    "confluent": by_confluent, "kcat": by_kcat, "kafka-python": by_kafka_python,
    "aiokafka": lambda way: asyncio.run(asyncio.wait_for(by_aiokafka(way), TIMEOUT_S))}


def attempt(way: Way) -> None:
    CLIENTS[sys.argv[1]](way)
    os.write(1, f"written and read: {way['name']}\n".encode())  # print() mixes threads' lines


with open(os.environ["CRAFT_WAYS"], encoding="utf-8") as file:
    threads = [threading.Thread(target=attempt, args=[way], name=way["name"])
               for way in json.load(file)]
for thread in threads:
    thread.start()
for thread in threads:
    thread.join()
