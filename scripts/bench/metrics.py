#!/usr/bin/python3
"""What watching costs a broker.

    make bench-metrics

Scrapes: a broker that leads 10,000 partitions is asked for /metrics. Told are the time from the
question to the last byte, the broker's processor time, and the longest turn of its loop meanwhile,
which is how long others may have waited: medians, as the machine has other things to do.

Counting: the share of a broker's instructions that go into numbers for /metrics, while clients
produce and fetch 100 records at a time and one at a time. Counted is all that the process does; the
kernel is left out, so the share of processor time is smaller. Fails if it is over 1 %.
"""
import os
import re
import socket
import statistics
import sys
import time
from collections.abc import Iterator
from typing import Any

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
PROGRAMS = os.path.join(ROOT, "build/opt/bin")
os.environ["CRAFT_BIN"] = PROGRAMS
os.environ["CRAFT_TEST_DIR"] = os.path.join(ROOT, "build/bench/metrics")
sys.path.insert(0, os.path.join(ROOT, "tests/e2e"))
from acls import batch  # noqa: E402
from callgrind import BROKER, CountedBroker  # noqa: E402
from lib import Cluster, http_port, wait_for  # noqa: E402
from size import IS_SMALL, sized  # noqa: E402
from wire import Connection  # noqa: E402

PAGES = "craft.http.listener=127.0.0.1:0"
PARTITIONS = sized(200, 10_000)
SCRAPES = sized(5, 50)
REQUESTS = sized(1000, 5000)
AT_MOST = 0.01

# Where counting stands in the sources: whole files, functions, and lines that hold a text.
COUNTING_FILES = ["lib/base/histogram.h", "lib/daemon/front/door_times.c"]
COUNTING_FUNCTIONS = {"lib/daemon/front/door.c": ["count_in", "count_out"]}
COUNTING_LINES = {"broker/api/produce.c": "traffic->counts",
                  "broker/api/fetch.c": "traffic->counts",
                  "broker/api/fetch_answer.c": "counts->",
                  "broker/replica/log/append.c": "counts->"}


# ---- scrapes ----

def scrape(port: int) -> str:
    with socket.create_connection(("127.0.0.1", port)) as asker:
        asker.sendall(b"GET /metrics HTTP/1.0\r\n\r\n")
        pieces = []
        while piece := asker.recv(1 << 20):
            pieces.append(piece)
    return b"".join(pieces).decode()


def turns(page: str) -> dict[float, int]:
    """How many turns of the loop took at most so many seconds."""
    return {float(bound): int(count) for bound, count in
            re.findall(r'craft_loop_turn_seconds_bucket\{le="(.*)"\} (\d+)', page)}


def longest_turn_s(before: str, after: str) -> float:
    old, new = turns(before), turns(after)
    grown = {bound: new[bound] - old[bound] for bound in new}
    return min(bound for bound, count in grown.items() if count == grown[float("inf")])


def cpu_s(pid: int) -> float:
    with open(f"/proc/{pid}/stat", encoding="utf-8") as stat:
        fields = stat.read().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def wait_until_idle(pid: int) -> None:
    """What follows the creation of many partitions is over."""
    def is_idle() -> bool:
        before = cpu_s(pid)
        time.sleep(2)
        return cpu_s(pid) - before <= 0.02
    wait_for(is_idle, 120, "the broker is idle")


def pid_of(cluster: Cluster) -> int:
    with open(os.path.join(cluster.dir, BROKER + ".pid"), encoding="utf-8") as file:
        return int(file.read())


def measure_scrapes(*overrides: str) -> None:
    cluster = Cluster("scraped", controllers=1, brokers=1, overrides=[PAGES, *overrides])
    cluster.start()
    with Connection("127.0.0.1", cluster.port(BROKER), 120) as node:
        node.call("CreateTopics", 5, Topics=[
            {"Name": "many", "NumPartitions": PARTITIONS, "ReplicationFactor": 1}])
    port = http_port(cluster.node(BROKER))
    led = f"kafka_server_replicamanager_leadercount {PARTITIONS}\n"
    wait_for(lambda: led in scrape(port), 60, "the broker leads all partitions")
    took, held, pid = [], [], pid_of(cluster)
    if not IS_SMALL:
        wait_until_idle(pid)
    last, cpu = scrape(port), cpu_s(pid)
    for _ in range(SCRAPES):
        began = time.monotonic()
        page = scrape(port)
        took.append((time.monotonic() - began) * 1000)
        held.append(longest_turn_s(last, page) * 1000)
        last = page
    cpu = (cpu_s(pid) - cpu) / SCRAPES * 1000
    took.sort()
    print(f"{PARTITIONS} partitions{', ' if overrides else ''}{', '.join(overrides)}: "
          f"{len(last) / 1e6:.2f} MB in {statistics.median(took):.0f} ms (quickest {took[0]:.0f}, "
          f"slowest {took[-1]:.0f}), {cpu:.1f} ms of the broker's processor time; "
          f"the longest turn of its loop took at most {statistics.median(held):.1f} ms",
          flush=True)
    cluster.end()


# ---- counting ----

def lines_of(path: str) -> set[int]:
    """The numbers of the lines that count."""
    with open(os.path.join(ROOT, path), encoding="utf-8") as file:
        lines = file.read().split("\n")
    if path in COUNTING_FILES:
        return set(range(1, len(lines) + 1))
    found = {number for number, line in enumerate(lines, 1)
             if path in COUNTING_LINES and COUNTING_LINES[path] in line}
    for function in COUNTING_FUNCTIONS.get(path, []):
        [first] = [number for number, line in enumerate(lines, 1)
                   if re.match(rf"static \w+ {function}\(", line)]
        found |= set(range(first, lines.index("}", first) + 2))
    assert found, f"{path} does not count where it did"
    return found


def costs(profile: str) -> Iterator[tuple[str, int, int]]:
    """File, line and instructions, from a profile of callgrind's; calls are told in their line,
    with all that they cost, by a negative number: that of the callee is told at its own lines."""
    names: dict[str, str] = {}
    file, line, of_call = "", 0, False
    for row in profile.splitlines():
        if named := re.match(r"(c?f[lie])=(\(\d+\))(?: (.*))?", row):
            name = names.setdefault(named[2], named[3] or "")  # a callee's file gets its name too
            file = file if named[1].startswith("c") else name
        elif row.startswith("calls="):
            of_call = True
        elif spent := re.match(r"([+-]?\d+|\*) (\d+)$", row):
            at = spent[1]
            line = line if at == "*" else line + int(at) if at[0] in "+-" else int(at)
            yield file, line, -int(spent[2]) if of_call else int(spent[2])
            of_call = False


def share_of_counting(profile: str) -> float:
    counts = {name: lines_of(name)
              for name in [*COUNTING_FILES, *COUNTING_FUNCTIONS, *COUNTING_LINES]}
    total, counting = 0, dict.fromkeys(counts, 0)
    for file, line, cost in costs(profile):
        total += max(cost, 0)
        for name, lines in counts.items():
            # The compiler's cache may tell the path of another clone.
            if line in lines and f"/{file}".endswith(f"/{name}"):
                counting[name] += abs(cost)
    assert all(counting.values()), f"no instruction was counted in some files: {counting}"
    return sum(counting.values()) / total


def write(node: Connection, records: bytes) -> Any:
    answer = node.call("Produce", 9, Acks=1, TimeoutMs=30000, TopicData=[
        {"Name": "few", "PartitionData": [{"Index": 0, "Records": records}]}])
    return answer["Responses"][0]["PartitionResponses"][0]


def work(node: Connection, records: int) -> None:
    """Each request writes so many records, and the next one reads them."""
    written = batch(records)
    for _ in range(REQUESTS):
        part = write(node, written)
        assert part["ErrorCode"] == 0, part
        node.call("Fetch", 11, ReplicaId=-1, MaxWaitMs=0, MinBytes=1, MaxBytes=1 << 20, Topics=[
            {"Topic": "few", "Partitions": [{"Partition": 0, "FetchOffset": part["BaseOffset"],
                                             "PartitionMaxBytes": 1 << 20}]}])


def measure_counting() -> bool:
    cluster = Cluster("counted", controllers=1, brokers=1, overrides=[PAGES])
    cluster.start()
    with Connection("127.0.0.1", cluster.port(BROKER), 120) as node:
        node.call("CreateTopics", 5, Topics=[
            {"Name": "few", "NumPartitions": 1, "ReplicationFactor": 1}])
    broker, shares = CountedBroker(cluster), []
    with Connection("127.0.0.1", cluster.port(BROKER), 120) as node:
        wait_for(lambda: not write(node, batch(1))["ErrorCode"], 60, "the leader")
        for records in 1, 100:
            shares.append(share_of_counting(broker.profile(lambda: work(node, records))))
            print(f"of the instructions for requests with {records} records each "
                  f"{shares[-1] * 100:.2f} % count", flush=True)
    cluster.end()
    return max(shares) <= AT_MOST


def main() -> None:
    measure_scrapes()
    measure_scrapes("craft.metrics.partitions=false")
    sys.exit(0 if measure_counting() else 1)


if __name__ == "__main__":
    main()
