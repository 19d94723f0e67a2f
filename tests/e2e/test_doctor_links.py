#!/usr/bin/python3
"""craft doctor names a slow follower and a broker on a slow link. A relay in front of broker 1
delays the responses that a case chooses."""
import json
import socket
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import contextmanager

from lib import Cluster, case, main, produce_all, require_free_space, unique, wait_for
from recorded import serve, take_frame

TIMEOUT_S = 60
PRODUCE_INTERVAL_S = 0.3


def findings(cluster: Cluster) -> list[tuple[str, list[int]]]:
    out = cluster.craft("doctor", "-b", cluster.bootstrap, "--format", "json", timeout=TIMEOUT_S)[1]
    return [(row["check"], row["nodes"]) for row in json.loads(out) if row["result"] != "ok"]


class SlowRelay:
    def __init__(self, port: int) -> None:
        self.behind = port
        self.thread = threading.local()  # serve() has one for each connection
        self.healed = threading.Event()
        self.client_id = b""
        self.delay_s = 0.0
        self.listener = serve(0, self.respond)

    def respond(self, request: bytes, _key: str) -> bytes:
        if not hasattr(self.thread, "server"):
            self.thread.server = socket.create_connection(("127.0.0.1", self.behind))
        self.thread.server.sendall(len(request).to_bytes(4, "big") + request)
        response = take_frame(self.thread.server)[4:]
        if self.client_id in request:
            self.healed.wait(self.delay_s)
        return response

    @contextmanager
    def delaying(self, client_id: bytes, delay_s: float) -> Iterator[None]:
        self.healed.clear()
        self.client_id, self.delay_s = client_id, delay_s
        yield
        self.healed.set()


@case
def slow_nodes_are_named_and_no_others(cluster: Cluster) -> None:
    relay = SlowRelay(cluster.port("broker-1"))
    cluster.stop("broker-1")
    cluster.start("broker-1", overrides=[
        f"advertised.listeners=PLAINTEXT://127.0.0.1:{relay.listener.getsockname()[1]}"])
    cluster.wait_until_whole()
    topic = unique("slow")
    status, _, err = cluster.craft("topic", "create", topic, "--assignment", "1:2:3", "-b",
                                   cluster.bootstrap)
    assert status == 0, err
    produce_all(cluster, topic, [{"value": b"x"}], acks="all")

    def finds_under_load(expected: list[tuple[str, list[int]]]) -> None:
        def matches() -> bool:
            produce_all(cluster, topic, [{"value": b"x"}], acks=1)  # however fast doctor is
            with ThreadPoolExecutor() as pool:
                found = pool.submit(findings, cluster)
                while wait([found], PRODUCE_INTERVAL_S).not_done:
                    produce_all(cluster, topic, [{"value": b"x"}], acks=1)
            return found.result() == expected
        wait_for(matches, TIMEOUT_S, f"the findings {expected}")
    with relay.delaying(b"broker-3-fetcher", 3.5):
        finds_under_load([("link", [3])])
    with relay.delaying(b"craft-health", 0.35):
        finds_under_load([("link", [1])])
    finds_under_load([])


require_free_space()
main(needs_nodes=True, controllers=1, overrides=["offsets.topic.num.partitions=1"])
