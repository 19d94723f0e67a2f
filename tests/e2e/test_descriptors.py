#!/usr/bin/python3
"""Few descriptors and thousands of connections: nodes keep enough of them for their files and for
one another. Leaders die and are replaced, logs begin new segments, clients are served."""
import resource
import selectors
import socket
import threading
import time

from lib import Cluster, case, create_topic, main, unique
from load import Load

DESCRIPTORS = 256
CONNECTIONS = 2000
TOPICS = 40


class SmallCluster(Cluster):
    """Its nodes begin with few descriptors and cannot have more."""

    wrapper = ["prlimit", f"--nofile={DESCRIPTORS}:{DESCRIPTORS}"]


class Crowd:
    """Keeps connections open to all nodes and asks for nothing; who is sent away comes again."""

    def __init__(self, cluster: Cluster) -> None:
        self.ports = [cluster.port(node) for node in cluster.nodes]
        self.selector = selectors.DefaultSelector()
        self.closed = 0
        self.stopping = threading.Event()
        self.thread = threading.Thread(target=self.run, daemon=True)

    def connect(self, port: int) -> None:
        connection = socket.socket()
        connection.setblocking(False)
        connection.connect_ex(("127.0.0.1", port))
        self.selector.register(connection, selectors.EVENT_READ, port)

    def run(self) -> None:
        for number in range(CONNECTIONS):
            self.connect(self.ports[number % len(self.ports)])
        while not self.stopping.is_set():
            for key, _ in self.selector.select(0.1):
                self.selector.unregister(key.fileobj)
                key.fileobj.close()
                self.closed += 1
                self.connect(key.data)
            time.sleep(0.05)  # a bound for what a crowd may ask of the machine

    def __enter__(self) -> "Crowd":
        self.thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.stopping.set()
        self.thread.join()
        for key in list(self.selector.get_map().values()):
            key.fileobj.close()
        print(f"    {self.closed} connections of the crowd were closed")


@case
def leaders_die_beside_a_crowd() -> None:
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (min(hard, 16384), hard))
    cluster = SmallCluster("descriptors", overrides=["metadata.log.segment.bytes=20000",
                                                     "metadata.log.segment.min.bytes=20000"])
    cluster.start()
    with Crowd(cluster) as crowd:
        with Load(cluster) as load:
            for number in range(TOPICS):
                create_topic(cluster, unique(f"crowded-{number}"))
            active = cluster.active_controller()
            load.fault(f"kill -9 {active}, the active controller", lambda: cluster.kill(active))
            assert cluster.active_controller() != active
            cluster.start(active)
            leader = cluster.leader_of(load.topic, 0)
            load.fault(f"kill -9 {leader}, a leader", lambda: cluster.kill(leader))
            cluster.start(leader)
            cluster.wait_until_whole()
        assert crowd.closed > 0, "there was room for all"
    cluster.check()
    cluster.stop()
    resource.setrlimit(resource.RLIMIT_NOFILE, (soft, hard))


if __name__ == "__main__":
    main(own_clusters=True)
