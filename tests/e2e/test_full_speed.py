"""A topic that is written at full speed keeps to retention.bytes. It is written for 30 s, or for
half an hour with CRAFT_SIZE=full."""
import glob
import os
import threading
import time

from confluent_kafka import Message, Producer

from lib import IS_FULL, Cluster, case, main, new_topic, wait_for

SECONDS = 1800 if IS_FULL else 30
MIB = 1 << 20
QUEUE_KIB = 8 << 10  # of the producer: some milliseconds of its load
SEGMENT_BYTES = 8 * MIB
RETENTION_BYTES = 64 * MIB
CHECK_S = 1  # between two looks of the brokers at what is too much
DELETE_DELAY_S = 1
LATE_S = 2  # as much as a look, or a thread that deletes, is late on a busy machine
OVER_S = 30  # a disk may stand still for seconds; then what is too much goes a moment later


class Load:
    """Writes as fast as it goes and remembers when how many bytes were acknowledged."""

    def __init__(self, cluster: Cluster, topic: str) -> None:
        self.producer = Producer({"bootstrap.servers": cluster.bootstrap, "linger.ms": 20,
                                  "batch.size": MIB, "queue.buffering.max.kbytes": QUEUE_KIB})
        self.topic = topic
        self.history = [(time.monotonic(), 0)]
        self.sent = 0
        self.acknowledged = 0
        self.failed = 0
        self.stopping = False
        self.thread = threading.Thread(target=self.run)

    def run(self) -> None:
        value = os.urandom(50000)
        while not self.stopping:
            try:
                self.producer.produce(self.topic, value, partition=0, on_delivery=self.note)
                self.sent += len(value)
            except BufferError:
                self.producer.poll(0.05)
            self.producer.poll(0)
            if time.monotonic() - self.history[-1][0] > 0.05:
                self.history.append((time.monotonic(), self.acknowledged))
        self.producer.flush(60)

    def note(self, error: object, message: Message) -> None:
        if error is not None:
            self.failed += 1
        else:
            self.acknowledged += len(message)

    def bytes_since(self, moment: float) -> int:
        """As many as may have come to a broker since then."""
        while len(self.history) > 1 and self.history[1][0] <= moment:
            self.history.pop(0)
        return self.sent - self.history[0][1]


def size_of(pattern: str) -> int:
    total = 0
    for path in glob.glob(pattern):
        try:
            total += os.path.getsize(path)
        except FileNotFoundError:  # just gone
            pass
    return total


@case
def retention_by_size_keeps_the_size(cluster: Cluster) -> None:
    topic = new_topic(cluster, "fast", segment_bytes=SEGMENT_BYTES,
                      retention_bytes=RETENTION_BYTES)
    load = Load(cluster, topic)
    load.thread.start()
    largest = 0
    within = dict.fromkeys(cluster.brokers, time.monotonic())  # when each last kept to it
    end = time.monotonic() + SECONDS
    try:
        while time.monotonic() < end:
            for node in cluster.brokers:
                # What came since the last look is not cut yet; what was cut stays for its delay.
                since = time.monotonic() - CHECK_S - DELETE_DELAY_S - LATE_S
                size = size_of(f"{cluster.dir}/{node}/{topic}-0/*.log*")
                allowed = RETENTION_BYTES + SEGMENT_BYTES + load.bytes_since(since)
                largest = max(largest, size)
                if size <= allowed:
                    within[node] = time.monotonic()
                over_s = time.monotonic() - within[node]
                assert over_s < OVER_S, f"{node} has {size / MIB:.0f} MiB, not " \
                    f"{allowed / MIB:.0f}, for {over_s:.0f} s"
            time.sleep(0.1)
    finally:
        load.stopping = True
        load.thread.join()
    assert load.failed == 0, f"{load.failed} messages failed"
    turns = load.sent / (RETENTION_BYTES + SEGMENT_BYTES)
    print(f"    {load.sent / MIB:.0f} MiB written, {turns:.0f} times what stays; at most "
          f"{largest / MIB:.0f} MiB on a disk", flush=True)
    assert turns > 2
    wait_for(lambda: all(size_of(f"{cluster.dir}/{node}/{topic}-0/*.log*") <=
                         RETENTION_BYTES + SEGMENT_BYTES for node in cluster.brokers),
             OVER_S, "no broker keeps too much")
    for node in cluster.brokers:
        kept = size_of(f"{cluster.dir}/{node}/{topic}-0/*.log")
        assert kept >= min(load.sent, RETENTION_BYTES), f"{node} keeps only {kept} bytes"


main(overrides=["log.initial.task.delay.ms=0", f"log.retention.check.interval.ms={CHECK_S * 1000}",
                f"log.segment.delete.delay.ms={DELETE_DELAY_S * 1000}"])
