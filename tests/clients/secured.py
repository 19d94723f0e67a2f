#!/usr/bin/python3
"""Foreign clients on a secured cluster of ours: over TLS each logs in by PLAIN, SCRAM, OAUTHBEARER
and a certificate, writes a record and reads it back.

    tests/clients/secured.py                   all
    tests/clients/secured.py sarama kafkajs    some

CRAFT_BIN is where the daemons are (build/bin).
"""
import importlib
import json
import os
import sys
from collections.abc import Callable
from typing import Any

from ends import finish

import logins  # of the end-to-end tests, whose folder ends.py makes known
from issuer import ISSUER, Tokens, make_keys
from lib import Cluster, create_topic

run: Any = importlib.import_module("run")  # of this folder; there are others
TOPIC = "secured"

Way = dict[str, str]


def ways_of(cluster: Cluster) -> list[Way]:
    """The properties of each way, as the clients of this folder read them."""
    issuer = Tokens(ISSUER, lifetime_s=1800)
    nodes = ",".join(f"127.0.0.1:{cluster.port(broker) + 2000}" for broker in cluster.brokers)
    nothing = {"mechanism": "", "user": "", "password": "", "token": "", "certificate": "",
               "topic": TOPIC, "authority": f"{cluster.secure}/ca.pem",
               "servers": logins.servers(cluster)}
    ways = [{**nothing, "name": mechanism, "mechanism": mechanism, "user": "alice",
             "password": "secret-1"} for mechanism in logins.MECHANISMS]
    ways.append({**nothing, "name": "OAUTHBEARER", "mechanism": "OAUTHBEARER",
                 "token": issuer.token()})
    ways.append({**nothing, "name": "a certificate", "servers": nodes,
                 "certificate": f"{cluster.secure}/admin.pem"})
    return ways


def java_properties(way: Way, folder: str) -> str:
    """The same in the words of Java's client, as a file."""
    module = {"PLAIN": "plain.PlainLoginModule",
              "OAUTHBEARER": "oauthbearer.OAuthBearerLoginModule"}.get(
                  way["mechanism"], "scram.ScramLoginModule")
    properties = {"name": way["name"], "topic": way["topic"], "bootstrap.servers": way["servers"],
                  "security.protocol": "SASL_SSL" if way["mechanism"] else "SSL",
                  "ssl.truststore.type": "PEM", "ssl.truststore.location": way["authority"]}
    if way["certificate"]:
        properties |= {"ssl.keystore.type": "PEM", "ssl.keystore.location": way["certificate"]}
    else:
        user = f' username="{way["user"]}" password="{way["password"]}"' if way["user"] else ""
        properties |= {"sasl.mechanism": way["mechanism"],
                       "sasl.jaas.config": f"{logins.MODULES}.{module} required{user};"}
    if way["token"]:
        token = os.path.join(folder, "token")
        with open(token, "w", encoding="utf-8") as file:
            file.write(way["token"])
        properties |= {"sasl.oauthbearer.token.endpoint.url": "file://" + token,
                       "sasl.login.callback.handler.class": f"{logins.MODULES}.oauthbearer."
                                                            "OAuthBearerLoginCallbackHandler"}
    path = os.path.join(folder, way["name"].replace(" ", "-") + ".properties")
    with open(path, "w", encoding="utf-8") as file:
        file.writelines(f"{key}={value}\n" for key, value in properties.items())
    return path


def clients_of(ways: list[Way], folder: str) -> dict[str, Callable[[], list[str]]]:
    """As those of run.py, with what each is told besides."""
    files = [java_properties(way, folder) for way in ways]
    return {
        "java-4.4": lambda: [*run.java("4.4.0", "Secured"), *files],
        "java-3.9": lambda: [*run.java("3.9.1", "Secured"), *files],
        "franz-go": lambda: run.go("franz-go"),
        "sarama": lambda: run.go("sarama"),
        "kafkajs": lambda: [*run.node("kafkajs"), "-"],
        "confluent-kafka": lambda: [*run.python("secured.py"), "confluent"],
        "kafka-python": lambda: [*run.python("secured.py"), "kafka-python"],
    }


def run_all(names: list[str]) -> list[str]:
    """"passed", "skipped" or "failed" for each that logs in here."""
    make_keys()
    cluster = Cluster("secured-clients", controllers=1, brokers=2, secure=True,
                      overrides=logins.OVERRIDES)
    cluster.start()
    logins.add_listener(cluster, "SASL_SSL")
    create_topic(cluster, TOPIC, 1, 2)
    for words in (("read,write", "topic", TOPIC), ("read", "group", "*")):
        logins.run(cluster, "craft", "acl", "add", "allow", "User:alice", *words)
    os.makedirs(run.OUT, exist_ok=True)
    ways = ways_of(cluster)
    os.environ["CRAFT_WAYS"] = os.path.join(cluster.dir, "ways.json")
    with open(os.environ["CRAFT_WAYS"], "w", encoding="utf-8") as file:
        json.dump(ways, file)
    run.CLIENTS = clients_of(ways, cluster.dir)
    ends = [run.run_client(name) for name in names if name in run.CLIENTS]
    cluster.end()
    return ends


if __name__ == "__main__":
    finish(run_all(sys.argv[1:] or list(run.CLIENTS)))
