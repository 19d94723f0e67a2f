#!/usr/bin/python3
"""No sequence of well-formed requests harms a node. It lives, each request gets a well-formed
response, and neither a refused admin request nor a restart changes what is stored.

CRAFT_SEED is the first history, and CRAFT_RUNS their number. A seed fixes the draws but not the
node's timing, so a race may need several replays."""
import os
import socket
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from histories import stored
from histories.history import Coverage, History, is_left
from lib import BIN, DIR, Cluster, case, main, scope
from wire import Connection

SEED = int(os.environ.get("CRAFT_SEED", 0))
RUNS = int(os.environ.get("CRAFT_RUNS", 200))
RUNS_PER_NODE = 100
SETTINGS = [
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users=User:ANONYMOUS", "auto.create.topics.enable=false",
    "offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1",
    "share.coordinator.state.topic.num.partitions=1",
    "transaction.abort.timed.out.transaction.cleanup.interval.ms=50",
    "group.min.session.timeout.ms=1", "group.initial.rebalance.delay.ms=0",
    "group.streams.initial.rebalance.delay.ms=0",
    *(f"group.{kind}.{setting}" for kind in ("consumer", "share", "streams") for setting in (
        "assignment.interval.ms=0", "session.timeout.ms=600000", "max.session.timeout.ms=600000"))]


@contextmanager
def replay_on_failure(seeds: range, history: History) -> Iterator[None]:
    try:
        yield
    except Exception:
        trace = Path(DIR, f"history-{history.seed}.txt")
        trace.write_text("".join(" ".join(map(str, line)) + "\n" for line in history.trace))
        print(f"History {history.seed} has failed; see {trace}. Replay it alone, or with the "
              "others of its node:")
        for first, count in (history.seed, 1), (seeds[0], len(seeds)):
            print(f"    CRAFT_BIN={BIN} CRAFT_SEED={first} CRAFT_RUNS={count} "
                  "/usr/bin/python3 tests/e2e/test_histories.py")
        raise


def start_coordinators(node: Connection) -> None:
    for kind, key in enumerate(["group", "transaction", "group:AAAAAAAAAAAAAAAAAAAAAg:0"]):
        stored.query(node, "FindCoordinator", 6, KeyType=kind, CoordinatorKeys=[key])
    stored.query(node, "InitProducerId", 4, TransactionalId="first", TransactionTimeoutMs=1000)
    stored.query(node, "DescribeGroups", 5, Groups=["group"])


def run_on_one_node(seeds: range, coverage: Coverage) -> None:
    cluster = Cluster(controllers=0, brokers=1, combined=1, overrides=SETTINGS)
    cluster.start()

    def connect() -> Connection:
        connection = Connection("127.0.0.1", cluster.port("broker-1"), stored.DEADLINE_S)
        connection.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        return connection
    histories = [History(seed, connect, coverage) for seed in seeds]
    states = {}
    with connect() as observer:
        coverage.learn_versions(observer)
        start_coordinators(observer)
        for history in histories:
            with replay_on_failure(seeds, history):
                history.run(observer)
                if not history.overlaps:
                    states[history] = stored.read(observer, history.names, stored.ALL)
    with replay_on_failure(seeds, histories[-1]):
        # Only a clean stop looks for leaks.
        (cluster.kill if seeds[0] // RUNS_PER_NODE % 2 else cluster.stop)()
        cluster.start()
    with connect() as observer:
        for history, before in states.items():
            with replay_on_failure(seeds, history):
                after = stored.read(observer, history.names, stored.ALL)
                stored.check_unchanged(before, after, "a restart")
    with replay_on_failure(seeds, histories[-1]):
        cluster.end()


@case
def no_history_harms_the_node() -> None:
    coverage = Coverage()
    for first in range(SEED, SEED + RUNS, RUNS_PER_NODE):
        with scope():
            run_on_one_node(range(first, min(first + RUNS_PER_NODE, SEED + RUNS)), coverage)
    print(f"{RUNS} histories, {coverage.sent} requests, {coverage.accepted} accepted")
    assert RUNS < RUNS_PER_NODE or coverage.accepted > coverage.sent / 3, "too few get deep"


@case
def only_an_internal_topic_that_was_missing_may_get_its_partitions() -> None:
    def state(partitions: int, replicas: int = 0) -> stored.State:
        topic = {"Name": "internal", "Partitions": partitions, "ReplicationFactor": replicas}
        return {("groups", "g Streams"): {"Topology": {"RepartitionSourceTopics": [topic]}}}

    def is_found(before: stored.State, after: stored.State) -> bool:
        try:
            stored.check_unchanged(before, after, "a request")
        except AssertionError:
            return True
        return False
    assert not is_found(state(0), state(2))
    assert is_found(state(2), state(3)) and is_found(state(2), state(0))
    assert is_found(state(0), state(2, replicas=3))


@case
def only_a_connection_that_its_producer_has_left_may_be_closed() -> None:
    assert is_left([{1}, {2}, {1}], 0)
    assert not is_left([{1}, {2}, {1}], 2)
    assert not is_left([{1}, {2}, {1}], 1)
    assert not is_left([set(), {1}], 0)


main(own_clusters=True)
