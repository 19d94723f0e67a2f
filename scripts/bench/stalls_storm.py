"""The part `storm` of stalls.py: thousands of clients connect to one broker at once."""
import contextlib
import multiprocessing
import os
import subprocess
import time
from collections.abc import Iterator
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor
from functools import partial
from pathlib import Path

from confluent_kafka import KafkaException, Message, Producer
from confluent_kafka.admin import NewTopic

from stalls_clients import SingleKafka
from stalls_cluster import DEADLINE_S, SlowCluster, poll

import storm
from fleet import Figures
from guarded import MODULES
from measure import Cluster
from rows import Row
from size import IS_SMALL, sized
from wire import Connection

MODELLED, REAL = sized((40, 4), (4900, 100))
PROCESSES = 4  # of the modelled clients, so that the broker is the bottleneck
LIMIT_S = 45  # a client that is not in by then has failed
WRITE_INTERVAL_S = 0.02
IDLE_CLIENTS = sized(5, 101)
WARM_STORMS, WARM_CLIENTS = 4, 1000
USER, PASSWORD = "alice", "secret"
ROWS = [
    Row(f"{MODELLED + REAL:,} clients connect at once"),
    Row("clients that get in", "storm", "in"),
    Row("– after, s", "storm", "s"),
    Row("handshakes per modelled client", "storm", "handshakes"),
    Row("– connections", "storm", "connections"),
    Row("the broker's CPU time, s", "storm", "cpu_s"),
    Row("the longest write of a connected client, ms", "storm", "max_ms"),
    Row("leader elections", "storm", "elections"),
    Row("ISRs that shrink", "storm", "isr_shrinks"),
    Row("one connection to the idle broker, median, ms", "storm", "idle_ms"),
]


def listener_settings(cluster: Cluster, broker: int) -> dict[str, str]:
    """A listener with an RSA key and SCRAM, which the other brokers use too."""
    keystore, certificate = f"{cluster.dir}/rsa.pem", f"{cluster.dir}/rsa.crt"
    if not os.path.exists(keystore):
        key = subprocess.check_output(
            ["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-keyout", "-", "-out",
             certificate, "-subj", "/CN=localhost", "-addext", "subjectAltName=IP:127.0.0.1"],
            stderr=subprocess.DEVNULL)
        Path(keystore).write_bytes(key + Path(certificate).read_bytes())
    both = (f"PLAINTEXT://127.0.0.1:{cluster.port_base + broker},"
            f"SASL_SSL://{cluster.tls_address(broker)}")
    return {"listeners": both, "advertised.listeners": both,
            "listener.security.protocol.map":
                "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SASL_SSL:SASL_SSL",
            "inter.broker.listener.name": "SASL_SSL",
            "ssl.keystore.type": "PEM", "ssl.keystore.location": keystore,
            "ssl.truststore.type": "PEM", "ssl.truststore.location": certificate,
            "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256",
            "sasl.mechanism.inter.broker.protocol": "PLAIN",
            "listener.name.sasl_ssl.plain.sasl.jaas.config":
                f'{MODULES}.plain.PlainLoginModule required username="node" '
                f'password="{PASSWORD}" user_node="{PASSWORD}" user_{USER}="{PASSWORD}";',
            "listener.name.sasl_ssl.scram-sha-256.sasl.jaas.config":
                f"{MODULES}.scram.ScramLoginModule required;",
            "socket.listen.backlog.size": "1024"}  # craft's default


class StormCluster(SlowCluster):
    def listeners(self, broker: int) -> dict[str, str]:
        return listener_settings(self, broker)


class StormKafka(SingleKafka):
    has_own_sessions = False  # like a SlowCluster

    def write_properties(self, node: str) -> None:
        super().write_properties(node)
        if node == "broker-1":
            with open(self.file(node, "properties"), "a") as file:
                file.writelines(f"{k}={v}\n" for k, v in listener_settings(self, 1).items())


def client_settings(cluster: Cluster) -> dict[str, object]:
    """Apache Kafka 4 refuses the SCRAM nonce of librdkafka before 2.6.1."""
    mechanism = "PLAIN" if isinstance(cluster, StormKafka) else "SCRAM-SHA-256"
    return {"bootstrap.servers": cluster.tls_address(1), "security.protocol": "sasl_ssl",
            "ssl.ca.location": f"{cluster.dir}/rsa.crt", "sasl.mechanism": mechanism,
            "sasl.username": USER, "sasl.password": PASSWORD, "log_level": 0}


def port_of(cluster: Cluster) -> int:
    return int(cluster.tls_address(1).split(":")[1])


def modelled(port: int, count: int) -> Figures:
    done = storm.Storm(port, storm.context_of(), partial(storm.scram, USER, PASSWORD))
    done.run(count, LIMIT_S).close()
    return {"in": len(done.connected), "s": done.seconds, "handshakes": done.handshakes,
            "connections": done.connections}


def real(settings: dict[str, object], port: int) -> Figures:
    """librdkafka's clients start when the modelled ones have begun to arrive."""
    def connect(_: int) -> float | None:
        clients.append(client := Producer(settings))
        with contextlib.suppress(KafkaException):
            client.list_topics(timeout=LIMIT_S)
            return time.monotonic() - began
        return None

    clients: list[Producer] = []
    os.nice(10)  # or their hundreds of threads would take the cores from the brokers' few
    if not IS_SMALL:  # whose storm may be over by now
        poll(lambda: Path("/proc/net/tcp").read_text().count(f":{port:04X} 01 ") > REAL,
             "the storm")
    began = time.monotonic()
    with ThreadPoolExecutor(REAL) as pool:
        seconds = [each for each in pool.map(connect, range(REAL)) if each is not None]
    return {"in": len(seconds), "s": max(seconds) if len(seconds) == REAL else LIMIT_S}


def prepare(cluster: Cluster) -> None:
    """Adds the user, and a topic whose partition 0 broker 1 leads."""
    subprocess.run([cluster.craft, "user", "add", USER, "--bootstrap-server", cluster.bootstrap],
                   input=PASSWORD + "\n", text=True, check=True, stdout=subprocess.DEVNULL)
    brokers, admin = list(cluster.numbers), cluster.admin()
    placement = [brokers[n:] + brokers[:n] for n in range(len(brokers))]
    admin.create_topics([NewTopic("storm", len(brokers), replica_assignment=placement)]
                        )["storm"].result(DEADLINE_S)
    cluster.wait_led("storm", len(brokers))


def warm_up(cluster: Cluster) -> Iterator[float]:
    """Smaller storms beside writes. Yields the broker's CPU time per client of each, in ms."""
    producer = Producer(client_settings(cluster) | {"linger.ms": 0})
    for _ in range(WARM_STORMS):
        for _ in range(500):
            producer.produce("storm", bytes(100), partition=0)
            assert producer.flush(DEADLINE_S) == 0
        before = cluster.cpu_s("broker")
        modelled(port_of(cluster), WARM_CLIENTS)
        yield (cluster.cpu_s("broker") - before) * 1000 / WARM_CLIENTS


def changes(cluster: Cluster) -> Figures:
    with Connection("127.0.0.1", cluster.port_base + cluster.size, DEADLINE_S) as broker:
        [topic] = broker.call("Metadata", 9, Topics=[{"Name": "storm"}])["Topics"]
    counts = {"elections": sum(each["LeaderEpoch"] for each in topic["Partitions"]),
              "cpu_s": cluster.cpu_by_process("broker")["broker-1"]}
    if isinstance(cluster, SlowCluster):
        counts["isr_shrinks"] = cluster.total("kafka_server_replicamanager_isrshrinks_total")
    return counts


def connect_at_once(cluster: Cluster) -> Figures:
    def on_delivery(error: object, message: Message) -> None:
        assert error is None, error
        waits.append(message.latency())

    waits: list[float] = []
    port, settings = port_of(cluster), client_settings(cluster)
    cluster.wait_whole()
    producer = Producer(settings | {"linger.ms": 0, "acks": "all"})
    producer.produce("storm", bytes(100), partition=0)
    assert producer.flush(DEADLINE_S) == 0
    idle_s = sorted(modelled(port, 1)["s"] for _ in range(IDLE_CLIENTS))[IDLE_CLIENTS // 2]
    before = changes(cluster)
    with ProcessPoolExecutor(PROCESSES + 1, multiprocessing.get_context("spawn")) as pool:
        runs = [pool.submit(modelled, port, MODELLED // PROCESSES) for _ in range(PROCESSES)]
        runs.append(pool.submit(real, settings, port))
        while not all(run.done() for run in runs):
            producer.produce("storm", bytes(100), partition=0, on_delivery=on_delivery)
            due = time.monotonic() + WRITE_INTERVAL_S
            while (left_s := due - time.monotonic()) > 0:
                producer.poll(left_s)
        assert producer.flush(DEADLINE_S) == 0
    results = [run.result() for run in runs]
    return {"in": sum(each["in"] for each in results), "s": max(each["s"] for each in results),
            **{name: sum(each[name] for each in results[:PROCESSES]) / MODELLED
               for name in ("handshakes", "connections")},
            "max_ms": max(waits) * 1000, "idle_ms": idle_s * 1000,
            **{name: count - before[name] for name, count in changes(cluster).items()}}
