"""Consumers read from the replica in their rack (KIP-392)."""
import json
import statistics
import threading
import time
from collections.abc import Callable

from confluent_kafka import Consumer, Message, Producer, TopicPartition

from lib import Cluster, case, main, new_topic, produce_all, unique

SELECTOR = "org.apache.kafka.common.replica.RackAwareReplicaSelector"
# A follower that were told a new high watermark with new records only would be told it this late.
FETCH_WAIT = "replica.fetch.wait.max.ms=60000"


class Reader:
    """A consumer of partition 0 in a rack, which knows which broker it fetches from."""

    def __init__(self, cluster: Cluster, topic: str, rack: str, **config: object) -> None:
        self.topic = topic
        self.broker = -1
        self.found: list[Message] = []
        self.consumer = Consumer({
            "bootstrap.servers": cluster.bootstrap, "group.id": unique("reader"),
            "client.rack": rack, "statistics.interval.ms": 50, "stats_cb": self.note_broker,
            "auto.offset.reset": "error", "enable.auto.commit": False, **config})
        self.consumer.assign([TopicPartition(topic, 0, 0)])

    def note_broker(self, text: str) -> None:
        topic = json.loads(text)["topics"].get(self.topic)
        if topic:
            self.broker = topic["partitions"]["0"]["broker"]

    def polls_until(self, condition: Callable[[], bool], what: str) -> None:
        deadline = time.monotonic() + 30
        while not condition():
            assert time.monotonic() < deadline, f"not within 30 s: {what}"
            message = self.consumer.poll(0.05)
            if message is not None:
                assert not message.error(), message.error()
                self.found.append(message)

    def close(self) -> None:
        self.consumer.close()

    def finds(self, count: int) -> None:
        self.polls_until(lambda: len(self.found) >= count, f"{count} records of {self.topic}")

    def reads(self, count: int) -> None:
        self.finds(count)
        assert [int(m.value()) for m in self.found] == list(range(count))

    def reads_at(self, broker: int) -> None:
        self.polls_until(lambda: self.broker == broker, f"broker {broker} to be the one")


def number_of(node: str) -> int:
    return int(node.rsplit("-", 1)[1])


def other_than(cluster: Cluster, *taken: int) -> int:
    return next(n for n in map(number_of, cluster.brokers) if n not in taken)


def write(cluster: Cluster, topic: str, first: int, end: int) -> None:
    produce_all(cluster, topic, [{"value": str(n)} for n in range(first, end)])


@case
def a_consumer_reads_in_its_rack(cluster: Cluster) -> None:
    topic = new_topic(cluster, "near")
    leader = number_of(cluster.leader_of(topic, 0))
    write(cluster, topic, 0, 100)
    for broker in map(number_of, cluster.brokers):
        reader = Reader(cluster, topic, f"rack-{broker}")
        reader.reads(100)
        reader.reads_at(broker)
        reader.close()
    far = Reader(cluster, topic, "rack-of-nobody")
    far.reads(100)
    far.reads_at(leader)
    far.close()


@case
def a_follower_gives_a_record_when_it_is_committed(cluster: Cluster) -> None:
    topic = new_topic(cluster, "soon")
    near = other_than(cluster, number_of(cluster.leader_of(topic, 0)))
    readers = [Reader(cluster, topic, f"rack-{near}", **{"isolation.level": isolation})
               for isolation in ("read_uncommitted", "read_committed")]
    for reader in readers:
        reader.reads_at(near)
    for number in range(10):
        write(cluster, topic, number, number + 1)
        for reader in readers:
            reader.reads(number + 1)
    for reader in readers:
        reader.close()


@case
def a_follower_is_hardly_later_than_the_leader(cluster: Cluster) -> None:
    """On an idle machine it is some milliseconds; the middle of all is well below the bound also
    when each of them stood still for a moment."""
    count = 300
    topic = new_topic(cluster, "close")
    leader = number_of(cluster.leader_of(topic, 0))
    readers = [Reader(cluster, topic, f"rack-{n}") for n in (leader, other_than(cluster, leader))]
    write(cluster, topic, 0, 1)
    for reader, broker in zip(readers, (leader, other_than(cluster, leader))):
        reader.reads(1)
        reader.reads_at(broker)
    seen: list[list[float]] = [[], []]

    def watch(reader: Reader, times: list[float]) -> None:
        while len(times) < count:
            message = reader.consumer.poll(30)
            if message is None or message.error():
                return
            times.append(time.monotonic())

    threads = [threading.Thread(target=watch, args=pair) for pair in zip(readers, seen)]
    for thread in threads:
        thread.start()
    producer = Producer({"bootstrap.servers": cluster.bootstrap, "linger.ms": 0})
    for number in range(count):
        producer.produce(topic, str(number))
        producer.poll(0.005)
    producer.flush(30)
    for thread in threads:
        thread.join()
    for reader in readers:
        reader.close()
    assert [len(times) for times in seen] == [count, count]
    later = sorted((near - first) * 1000 for first, near in zip(*seen))
    print(f"    later by {statistics.median(later):.1f} ms, p99 {later[count * 99 // 100]:.1f}, "
          f"at most {later[-1]:.1f}", flush=True)
    assert statistics.median(later) < 100


@case
def an_open_transaction_is_hidden_at_a_follower(cluster: Cluster) -> None:
    topic = new_topic(cluster, "hidden")
    near = other_than(cluster, number_of(cluster.leader_of(topic, 0)))
    producer = Producer({"bootstrap.servers": cluster.bootstrap, "transactional.id": topic})
    producer.init_transactions(30)
    reader = Reader(cluster, topic, f"rack-{near}", **{"isolation.level": "read_committed"})
    reader.reads_at(near)
    for number, end in enumerate([producer.abort_transaction, producer.commit_transaction]):
        producer.begin_transaction()
        producer.produce(topic, value="0")
        producer.flush(30)
        everything = Reader(cluster, topic, f"rack-{near}",
                            **{"isolation.level": "read_uncommitted"})
        everything.finds(number + 1)
        everything.close()
        assert reader.consumer.poll(0.1) is None
        end(30)
    reader.reads(1)
    reader.close()


@case
def a_follower_learns_the_high_watermark_of_a_partition_that_joins_its_session(
        cluster: Cluster) -> None:
    """A partition leaves the session while the follower syncs its records."""
    topic = new_topic(cluster, "joins")
    leader = cluster.leader_of(topic, 0)
    write(cluster, topic, 0, 10)
    fields = {"ReplicaId": other_than(cluster, number_of(leader)), "MinBytes": 1}
    with cluster.connect(cluster.port(leader)) as connection:
        session = connection.call("Fetch", 11, **fields, SessionEpoch=0)["SessionId"]
        response = connection.call(
            "Fetch", 11, **fields, SessionId=session, SessionEpoch=1, MaxWaitMs=3600000,
            Topics=[{"Topic": topic, "Partitions": [{"FetchOffset": 10}]}])
    assert response["Responses"][0]["Partitions"][0]["HighWatermark"] == 10, response


@case
def a_follower_that_dies_is_nobodys_choice(cluster: Cluster) -> None:
    """librdkafka 2.0 itself stays with one that has died until it is back."""
    topic = new_topic(cluster, "gone")
    leader = number_of(cluster.leader_of(topic, 0))
    near = other_than(cluster, leader)
    write(cluster, topic, 0, 10)
    old = Reader(cluster, topic, f"rack-{near}")
    old.reads(10)
    old.reads_at(near)
    cluster.kill(f"broker-{near}")
    cluster.wait_until_fenced(near)
    new = Reader(cluster, topic, f"rack-{near}")
    new.reads(10)
    new.reads_at(leader)
    write(cluster, topic, 10, 20)
    new.reads(20)
    new.close()
    cluster.start(f"broker-{near}")
    old.reads(20)
    old.close()


main(needs_nodes=True, racks=3, overrides=[f"replica.selector.class={SELECTOR}", FETCH_WAIT])
