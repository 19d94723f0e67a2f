#!/usr/bin/python3
"""How long it takes to copy 100,000 partitions out of a ZooKeeper, and to follow it.

    make bench-migrate     needs Java and Debian's libzookeeper-java

1000 topics with 100 partitions, three replicas each, are put into a ZooKeeper on this machine as
Apache Kafka writes them. `craft migrate copy` and `verify` are timed, with the processor time that
they and the server took. Then three controllers of a rolling migration follow that ZooKeeper, and a
broker without replicas shows what they have copied. In the end all of Kafka's brokers die as
leaders, so the quorum writes every partition, and then it takes over.
"""
from __future__ import annotations

import contextlib
import json
import os
import resource
import shutil
import subprocess
import sys
import time
from collections.abc import Iterator

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
os.environ["CRAFT_BIN"] = os.path.join(ROOT, "build/opt/bin")
DIR = os.environ["CRAFT_TEST_DIR"] = os.path.join(ROOT, "build/bench/migrate")
sys.path.insert(0, os.path.join(ROOT, "tests/e2e"))
from kazoo.client import KazooClient  # noqa: E402
from lib import BIN, Node, scope, wait_for  # noqa: E402
from ports import free_port  # noqa: E402
from size import IS_SMALL, sized  # noqa: E402
from wire import Connection  # noqa: E402
from zookeeper import ZooKeeper  # noqa: E402

TOPICS = sized(10, 1000)
PARTITIONS = 100
BROKERS = 6
AT_ONCE = 500  # znodes of a transaction
AT_MOST_S = 30
CLUSTER_ID = "bWFkZUJ5S2Fma2FDcmFmdA"
STATE = "/brokers/topics/topic-{}/partitions/{}/state"


def replicas(topic: int, partition: int) -> list[int]:
    return [(topic + partition + n) % BROKERS + 1 for n in range(3)]


def state(isr: list[int], epoch: int) -> str:
    return json.dumps({"controller_epoch": 7, "leader": isr[0], "version": 1, "leader_epoch": epoch,
                       "isr": isr})


def znodes() -> Iterator[tuple[str, str]]:
    """Parents first."""
    yield "/cluster", ""
    yield "/cluster/id", json.dumps({"version": "1", "id": CLUSTER_ID})
    for path in ("/brokers", "/brokers/ids", "/brokers/topics", "/config", "/config/topics",
                 "/config/changes"):
        yield path, ""
    yield "/controller_epoch", "7"
    for number in range(TOPICS):
        path = f"/brokers/topics/topic-{number}"
        yield path, json.dumps({
            "version": 3, "topic_id": f"{number:020d}AA", "adding_replicas": {},
            "removing_replicas": {},
            "partitions": {str(p): replicas(number, p) for p in range(PARTITIONS)}})
        yield f"/config/topics/topic-{number}", json.dumps({"version": 1, "config": {}})
        yield f"{path}/partitions", ""
        for partition in range(PARTITIONS):
            yield f"{path}/partitions/{partition}", ""
            yield STATE.format(number, partition), state(replicas(number, partition), 3)


def fill(client: KazooClient) -> None:
    transaction, count, under_way = client.transaction(), 0, []
    for path, data in znodes():
        transaction.create(path, data.encode())
        count += 1
        if count % AT_ONCE == 0:
            under_way.append(transaction.commit_async())
            transaction = client.transaction()
    under_way.append(transaction.commit_async())
    for answer in under_way:
        failed = [result for result in answer.get(300) if isinstance(result, Exception)]
        assert not failed, failed[0]


def processor_s(pid: int) -> float:
    with open(f"/proc/{pid}/stat", encoding="utf-8") as file:
        words = file.read().rsplit(")", 1)[1].split()
    return (int(words[11]) + int(words[12])) / os.sysconf("SC_CLK_TCK")


def measure(server: ZooKeeper, *words: str) -> float:
    """Seconds."""
    begin = time.monotonic()
    of_server = processor_s(server.process.pid)
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    subprocess.run([f"{BIN}/craft", "migrate", *words, "--state", f"{DIR}/state"], check=True,
                   stdout=subprocess.DEVNULL)
    seconds = time.monotonic() - begin
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    own = after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime
    print(f"{words[0]:6} {seconds:5.1f} s; processor time: {own:.1f} s, and "
          f"{processor_s(server.process.pid) - of_server:.1f} s of ZooKeeper", flush=True)
    return seconds


# ---- a rolling migration ----
class Quorum:
    def __init__(self, server: ZooKeeper, client: KazooClient) -> None:
        self.server, self.client, self.port = server, client, free_port()
        self.longest_s = 0.0
        voters = {3001 + i: f"127.0.0.1:{free_port()}" for i in range(3)}
        shared = {"craft.migration.rolling": "true", "zookeeper.connect": server.address,
                  "controller.quorum.voters": ",".join(f"{n}@{at}" for n, at in voters.items()),
                  "controller.listener.names": "CONTROLLER"}
        self.controllers = [Node(f"{DIR}/controller-{number}", {
            **shared, "process.roles": "controller", "node.id": number,
            "listeners": f"CONTROLLER://{address}"}) for number, address in voters.items()]
        self.broker = Node(f"{DIR}/broker", {**shared, "node.id": BROKERS + 1,
                                             "listeners": f"PLAINTEXT://127.0.0.1:{self.port}"})
        self.broker.cluster_id = CLUSTER_ID

    def wait_for_line(self, text: str) -> Node:
        found: list[Node] = wait_for(lambda: [node for node in self.controllers
                                              if node.runs() and text in node.log()], 120, text)
        return found[0]

    def wait_for_epoch(self, topic: int, partition: int, epoch: int) -> None:
        with Connection("127.0.0.1", self.port) as connection:
            wait_for(lambda: connection.call("Metadata", 7, Topics=[{"Name": f"topic-{topic}"}])[
                "Topics"][0]["Partitions"][partition]["LeaderEpoch"] >= epoch, 120, "the epoch")

    def elect(self, partitions: list[tuple[int, int]], epoch: int) -> None:
        """As Kafka's controller does when their first replica stops."""
        for first in range(0, len(partitions), AT_ONCE):
            with self.client.transaction() as multi:
                for at in partitions[first:first + AT_ONCE]:
                    multi.set_data(STATE.format(*at), state(replicas(*at)[1:], epoch).encode())
        self.wait_for_epoch(*partitions[-1], epoch)

    @contextlib.contextmanager
    def timed(self, what: str) -> Iterator[None]:
        pids = [self.server.process.pid, *(node.pid for node in self.controllers if node.runs())]
        begin, before = time.monotonic(), list(map(processor_s, pids))
        yield
        seconds = time.monotonic() - begin
        of_server, *own = (processor_s(pid) - used for pid, used in zip(pids, before))
        print(f"{what:16} {seconds:5.2f} s; CPU time: {max(own):.2f} s of the active controller, "
              f"{of_server:.2f} s of ZooKeeper", flush=True)
        self.longest_s = max(self.longest_s, seconds)


def follow(quorum: Quorum) -> None:
    caught_up = f"caught up partitions={TOPICS * PARTITIONS}"
    quorum.client.create("/controller", b'{"version":1,"brokerid":1}')
    for node in quorum.controllers:
        node.start()
    with quorum.timed("first copy"):
        active = quorum.wait_for_line(caught_up)
    quorum.broker.format()
    quorum.broker.start()
    quorum.broker.wait_for_line("unfenced")
    with quorum.timed("one election"):
        quorum.elect([(0, 0)], 4)
    led = [(t, p) for t in range(TOPICS) for p in range(PARTITIONS) if replicas(t, p)[0] == 1]
    with quorum.timed(f"{len(led)} elections"):
        quorum.elect(led, 5)
    with quorum.timed("a topic setting"):
        subprocess.run([f"{BIN}/craft", "config", "set", "topic", "topic-0", "retention.ms=-1",
                        "-b", quorum.broker.address], check=True, stdout=subprocess.DEVNULL)
    active.kill()
    with quorum.timed("failover"):
        active = quorum.wait_for_line(caught_up)
    with quorum.timed("Kafka is gone"):
        quorum.client.delete("/controller")
        quorum.wait_for_epoch(0, 0, 6)
        wait_for(lambda: all(json.loads(quorum.client.get(STATE.format(topic, p))[0])["leader"] < 0
                             for topic in (0, TOPICS - 1) for p in range(PARTITIONS)),
                 120, "the end of all leaderships")
    with quorum.timed("takeover"):
        subprocess.run([f"{BIN}/craft", "migrate", "take-over", "--config", active.properties,
                        "--zookeeper", quorum.server.address, "--timeout", "120"],
                       check=True, stdout=subprocess.DEVNULL)
    for topic in range(TOPICS):
        fenced, _ = quorum.client.get(STATE.format(topic, topic % PARTITIONS))
        assert json.loads(fenced)["leader"] == -1
    sessions = sum(node.log().count('stage="following"') for node in quorum.controllers)
    assert sessions == 2 and "taken over" in active.log(), "the quorum had a needless election"
    assert IS_SMALL or quorum.longest_s <= AT_MOST_S, f"more than {AT_MOST_S} s"


def main() -> None:
    shutil.rmtree(DIR, ignore_errors=True)
    controller = f"{DIR}/controller.properties"
    # What a server has, not what starts soonest.
    os.environ["_JAVA_OPTIONS"] = "-XX:TieredStopAtLevel=4 -Xmx2g"
    with ZooKeeper(f"{DIR}/zookeeper", data=False) as server:
        with open(controller, "w", encoding="utf-8") as file:
            file.write("process.roles=controller\nnode.id=3001\n"
                       "listeners=CONTROLLER://127.0.0.1:9093\n"
                       f"controller.listener.names=CONTROLLER\nlog.dirs={DIR}/controller\n")
        with server.client() as client:
            fill(client)
        print(f"{TOPICS * PARTITIONS} partitions are in ZooKeeper", flush=True)
        seconds = measure(server, "copy", "--zookeeper", server.address, "--standalone",
                          "--controller", controller)
        seconds += measure(server, "verify")
        print(f"both   {seconds:5.1f} s, of {AT_MOST_S}", flush=True)
        with server.client() as client, scope():
            client.delete("/controller")  # the guard of `copy`
            client.set("/controller_epoch", b"7")
            follow(Quorum(server, client))
    sys.exit(seconds > AT_MOST_S and not IS_SMALL)


if __name__ == "__main__":
    main()
