"""The companions that answer over HTTP; companions.py runs them. They are not fetched: Karapace is
looked for on PATH, and KAFKA_UI_JAR names the jar of kafka-ui."""
import json
import os
import shutil
from typing import Any

from beside import COUNT, SMALL_JVM, WORDS, Running, commit, free_port, http, topic_setting
from run import Unavailable, need  # type: ignore[attr-defined]

from lib import Cluster, new_topic, produce_all, unique  # isort: skip


def ask(url: str, body: object = None) -> Any:
    status, text = http(url, body)
    assert status == 200, f"{url}: {status} {text}"
    return json.loads(text)


def same(found: object, wanted: object, what: str) -> None:
    assert found == wanted, f"{what}: {found}, not {wanted}"


def avro(kind: str) -> dict[str, str]:
    """The request that registers a record of one field of that type."""
    return {"schema": json.dumps({"type": "record", "name": "Order",
                                  "fields": [{"name": "count", "type": kind}]})}


def karapace(cluster: Cluster, name: str) -> None:
    """A schema outlives the registry, which has nothing but the cluster to keep it in."""
    program = shutil.which("karapace")
    if program is None:
        raise Unavailable("no karapace on PATH; see tests/clients/README.md")
    # The command of 6.2 calls a main() that is not there; the Python beside it runs the module.
    python = os.path.join(os.path.dirname(os.path.realpath(program)), "python3")
    need(python)
    command, port = [python, "-m", "karapace"], free_port()
    env = {"KARAPACE_BOOTSTRAP_URI": cluster.bootstrap, "KARAPACE_REPLICATION_FACTOR": "3",
           "KARAPACE_HOST": "127.0.0.1", "KARAPACE_PORT": str(port), "KARAPACE_LOG_LEVEL": "INFO",
           "KARAPACE_REGISTRY_HOST": "127.0.0.1", "KARAPACE_REGISTRY_PORT": str(port)}
    url = f"http://127.0.0.1:{port}"
    versions = url + "/subjects/orders-value/versions"

    def leads() -> bool:
        return json.loads(http(url + "/master_available")[1])["master_available"]
    with Running(name, command, **env) as running:
        running.wait_for(leads, "the registry takes schemas")
        number = ask(versions, avro("int"))["id"]
        same(http(versions, avro("string"))[0], 409, "the status for an incompatible schema")
    with Running(name + "-again", command, **env) as running:
        running.wait_for(leads, "the registry takes schemas again")
        kept = ask(versions + "/latest")
        same((kept["id"], json.loads(kept["schema"])),
             (number, json.loads(avro("int")["schema"])), "the schema after a restart")
        ask(versions, avro("long"))
        same(ask(versions), [1, 2], "the versions")


def shown_words(url: str) -> list[str]:
    """kafka-ui sends the messages of a topic as events, among others about its progress."""
    status, text = http(f"{url}/messages/v2?mode=EARLIEST&limit={COUNT}")
    assert status == 200, f"the messages of {url}: {status} {text}"
    events = [json.loads(line.removeprefix("data:"))
              for line in text.splitlines() if line.startswith("data:")]
    return [event["message"]["content"] for event in events if event["type"] == "MESSAGE"]


def kafka_ui(cluster: Cluster, name: str) -> None:
    """What its pages ask of its server."""
    jar = os.environ.get("KAFKA_UI_JAR")
    if not jar:
        raise Unavailable("KAFKA_UI_JAR names no jar; see tests/clients/README.md")
    need("java")
    topic, group, lag, port = new_topic(cluster, "shown"), unique("behind"), 40, free_port()
    produce_all(cluster, topic, ({"value": word} for word in WORDS))
    commit(cluster, group, topic, COUNT - lag)
    env = {"KAFKA_CLUSTERS_0_NAME": "craft", "KAFKA_CLUSTERS_0_BOOTSTRAPSERVERS": cluster.bootstrap,
           "SERVER_ADDRESS": "127.0.0.1", "SERVER_PORT": str(port),
           "GITHUB_RELEASE_INFO_ENABLED": "false"}  # for the releases that have this switch
    clusters = f"http://127.0.0.1:{port}/api/clusters"
    url = clusters + "/craft"
    with Running(name, ["java", *SMALL_JVM, "-jar", os.path.abspath(jar)], **env) as running:
        running.wait_for(lambda: ask(clusters)[0]["status"].lower() == "online",
                         "the cluster is online")
        same({f"{broker['host']}:{broker['port']}" for broker in ask(url + "/brokers")},
             set(cluster.bootstrap.split(",")), "the brokers")
        same([(found["name"], found["partitionCount"], found["replicationFactor"])
              for found in ask(f"{url}/topics?search={topic}")["topics"]],
             [(topic, 1, 3)], "the topics")
        same(shown_words(f"{url}/topics/{topic}"), WORDS, "the messages")
        same(ask(f"{url}/consumer-groups/{group}")["consumerLag"], lag, "the lag")
        made, retention = unique("made"), "123456789"
        ask(url + "/topics", {"name": made, "partitions": 2, "replicationFactor": 3,
                              "configs": {"retention.ms": retention}})
        running.wait_for(lambda: topic_setting(cluster, made, "retention.ms") == retention
                         and len(cluster.metadata(made).partitions) == 2, "the topic is made")
