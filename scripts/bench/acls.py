#!/usr/bin/python3
"""What ACLs cost a producer's request, counted in instructions of the whole broker.

    make bench-acls

A broker handles the same requests without an authorizer, and with one and 100,000 ACLs (10,000 at
the small size). Counted are the decoding of a request on its network thread, and its handling on
the main loop until the append is queued. The write, the response and the kernel are the same for
both, and are left out. Time varies from run to run by more than what is looked for.

Fails if a request of 100 records costs over 2 % more with the ACLs.
"""
import os
import re
import struct
import sys

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
PROGRAMS = os.path.join(ROOT, "build/opt/bin")
os.environ["CRAFT_BIN"] = PROGRAMS
os.environ["CRAFT_TEST_DIR"] = os.path.join(ROOT, "build/bench/acls")
sys.path.insert(0, os.path.join(ROOT, "tests/e2e"))
from callgrind import BROKER, CountedBroker, require_functions  # noqa: E402
from kafka.record.default_records import DefaultRecordBatchBuilder  # noqa: E402
from lib import Cluster, wait_for  # noqa: E402
from size import sized  # noqa: E402
from wire import Connection, request  # noqa: E402

ACLS = sized(10_000, 100_000)
ACLS_AT_ONCE = 5000
TOPICS = 10
REQUESTS = sized(1000, 5000)
SIZE = 100
AT_MOST = 0.02
ENTRIES = ["request_receive", "take_request"]
STAGES = ["read_body", "broker_api_produce", "replica_append"]  # they must be among the counted
# With one thread the entries would be nested, and the inner one would turn the counting off.
THREADS = ["num.network.threads=2"]
GUARDED = ["authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
           "super.users=User:nobody", "allow.everyone.if.no.acl.found=true"]
TOPIC, CLUSTER, LITERAL, ALL, WRITE, ALLOW = 2, 4, 3, 2, 4, 3


def name_of(number: int) -> str:
    """The producer's topics are spread among those that others have ACLs for."""
    return f"topic-{number * (ACLS // TOPICS)}"


def acl(kind: int, name: str, principal: str, operation: int) -> dict[str, object]:
    return {"ResourceType": kind, "ResourceName": name, "ResourcePatternType": LITERAL,
            "Principal": principal, "Host": "*", "Operation": operation, "PermissionType": ALLOW}


def create_acls(node: Connection) -> None:
    """The client has one for each of its topics, and so have 99,990 others."""
    node.call("CreateAcls", 2, Creations=[acl(CLUSTER, "kafka-cluster", "User:ANONYMOUS", ALL)])
    own = {name_of(number) for number in range(TOPICS)}
    for first in range(0, ACLS, ACLS_AT_ONCE):
        names = [f"topic-{number}" for number in range(first, first + ACLS_AT_ONCE)]
        answer = node.call("CreateAcls", 2, Creations=[
            acl(TOPIC, name, "User:ANONYMOUS" if name in own else f"User:{name}", WRITE)
            for name in names])
        assert not any(result["ErrorCode"] for result in answer["Results"])


def batch(records: int) -> bytes:
    builder = DefaultRecordBatchBuilder(magic=2, compression_type=0, is_transactional=False,
                                        producer_id=-1, producer_epoch=-1, base_sequence=-1,
                                        batch_size=1 << 20)
    for number in range(records):
        builder.append(number, timestamp=None, key=None, value=bytes(SIZE), headers=[])
    return bytes(builder.build())


def is_taken(node: Connection, frame: bytes, topic: str) -> bool:
    node.socket.sendall(frame)
    answer = node.receive(struct.unpack(">i", node.receive(4))[0])
    error_at = 4 + 1 + 1 + 1 + len(topic) + 1 + 4
    return answer[error_at:error_at + 2] == b"\0\0"


def produce(node: Connection, records: int) -> None:
    frames = [request("Produce", 9, Acks=1, TimeoutMs=30000, TopicData=[
        {"Name": name_of(number), "PartitionData": [{"Index": 0, "Records": batch(records)}]}])
        for number in range(TOPICS)]
    for number in range(REQUESTS):
        assert is_taken(node, frames[number % TOPICS], name_of(number % TOPICS))


def wait_for_leaders(node: Connection) -> None:
    for number in range(TOPICS):
        topic = name_of(number)
        frame = request("Produce", 9, Acks=1, TimeoutMs=30000, TopicData=[
            {"Name": topic, "PartitionData": [{"Index": 0, "Records": batch(1)}]}])
        wait_for(lambda: is_taken(node, frame, topic), 60, f"the leader of {topic}")


def instructions(guarded: bool) -> dict[int, float]:
    """Of a request, by how many records it has."""
    cluster = Cluster("guarded" if guarded else "open", controllers=1, brokers=1,
                      overrides=THREADS + (GUARDED if guarded else []))
    cluster.start()
    with Connection("127.0.0.1", cluster.port(BROKER), 120) as node:
        node.call("CreateTopics", 5, Topics=[
            {"Name": name_of(number), "NumPartitions": 1, "ReplicationFactor": 1}
            for number in range(TOPICS)])
        if guarded:
            create_acls(node)
    broker = CountedBroker(cluster, *(f"--toggle-collect={function}" for function in ENTRIES))
    counts = {}
    with Connection("127.0.0.1", cluster.port(BROKER), 120) as node:
        wait_for_leaders(node)
        for records in 1, 100:
            profile = broker.profile(lambda: produce(node, records))
            require_functions(profile, *ENTRIES, *STAGES, *["acl_guard_recalls"] * guarded)
            counts[records] = int(re.findall(r"(?m)^totals: (\d+)", profile)[0]) / REQUESTS
    cluster.end()
    return counts


def main() -> None:
    plain, guarded = instructions(False), instructions(True)
    for records, count in plain.items():
        more = guarded[records] / count - 1
        print(f"instructions of a request with {records} records: {count:.0f}; "
              f"with {ACLS} ACLs {guarded[records]:.0f}: {more * 100:.1f} % more")
    sys.exit(0 if more <= AT_MOST else 1)  # of what producers that have much to say send


if __name__ == "__main__":
    main()
