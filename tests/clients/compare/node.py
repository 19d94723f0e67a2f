"""One of the two servers that are compared, and the stores that both use."""
from __future__ import annotations

import filecmp
import os
import shutil
import subprocess
from collections.abc import Iterator
from typing import Any

from guarded import Guarded
from lib import ROOT, free_port, wait_for
from on_zookeeper import authorizer_of
from probes import STILL, errors

RELEASE = "3.9.1"
STORES = os.path.join(ROOT, "build/clients/stores")
STORE_TYPES = {"jks": "JKS", "jceks": "JCEKS", "p12": "PKCS12", "pem": "PEM", "crt": "PEM"}

# Each case, with what the list of differences must say of it; empty if it works alike on both.
Results = Iterator[tuple[str, str]]
SKIPPED = "skipped, because "  # begins the text of a case that cannot run here


def verdict(kafka: str, craft: str, works: bool) -> str:
    """A case that works on neither must be listed too, so that a broken test cannot pass."""
    if kafka != craft:
        return f"Kafka: {kafka}; craft: {craft}"
    return "" if works else f"both: {kafka}"


def make_stores() -> None:
    """They are kept until the script changes."""
    script, used = os.path.join(os.path.dirname(__file__), "stores.sh"), f"{STORES}/stores.sh"
    if not (os.path.exists(used) and filecmp.cmp(script, used)):
        shutil.rmtree(STORES, ignore_errors=True)
        os.makedirs(STORES)
        made = subprocess.run([script], cwd=STORES, capture_output=True, text=True)
        assert made.returncode == 0, made.stdout + made.stderr
        shutil.copy(script, used)


def store(kind: str, file: str) -> dict[str, str]:
    """The settings for a file of stores.sh as the "key" store or the "trust" store."""
    store_type = STORE_TYPES[file.rpartition(".")[2]]
    return {f"ssl.{kind}store.location": f"{STORES}/{file}", f"ssl.{kind}store.type": store_type,
            **({} if store_type == "PEM" else {f"ssl.{kind}store.password": "changeit"})}


class Compared(Guarded):
    """With the address of a ZooKeeper it is Apache Kafka, and otherwise craft."""

    def __init__(self, name: str, zookeeper: str | None = None) -> None:
        super().__init__(name, kafka=RELEASE if zookeeper else None, settings={
            **STILL, "num.network.threads": 1, "log.cleaner.dedupe.buffer.size": 8 << 20})
        self.options["start_new_session"] = True  # as a service: not in the clients' autogroup
        self.ports: dict[str, int] = {}  # of the added listeners
        listeners = self.settings["listeners"].rpartition(",CONTROLLER")[0]
        self.settings["advertised.listeners"] = listeners
        if zookeeper:
            self.settings |= {
                "process.roles": None, "controller.quorum.voters": None,
                "controller.listener.names": None, "listeners": listeners, "broker.id": 1,
                "zookeeper.connect": zookeeper, "authorizer.class.name": authorizer_of((3, 9))}

    def format(self, *words: str, status: int = 0) -> str:
        return "" if self.kafka else super().format(*words, status=status)

    def create_topic(self, name: str) -> bytes:
        """On ZooKeeper, a deleted topic is gone from the metadata before its name is free."""
        wait_for(lambda: not errors(self.broker("admin").call(
            "CreateTopics", 7, validateOnly=True, timeoutMs=60000,
            Topics=[dict(Name=name, NumPartitions=1, ReplicationFactor=1)])), 60, "a free name")
        return super().create_topic(name)

    def listen(self, name: str, protocol: str, settings: dict[str, Any], host: str = "localhost",
               advertised_port: int = 0) -> None:
        """Adds a listener, before the start."""
        port = self.ports[name] = free_port()
        self.settings["listeners"] += f",{name}://127.0.0.1:{port}"
        self.settings["advertised.listeners"] += f",{name}://{host}:{advertised_port or port}"
        self.settings["listener.security.protocol.map"] += f",{name}:{protocol}"
        self.settings |= {f"listener.name.{name.lower()}.{key}": value
                          for key, value in settings.items()}
