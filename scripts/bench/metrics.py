#!/usr/bin/python3
"""What watching costs a broker.

    make bench-metrics     the second part needs valgrind

Scrapes: a broker that leads 10,000 partitions is asked for /metrics. Told are the time from the
question to the last byte, the broker's processor time, and the longest turn of its loop meanwhile,
which is how long others may have waited: medians, as the machine has other things to do.

Counting: the share of a broker's instructions that go into numbers for /metrics, while clients
produce and fetch 100 records at a time and one at a time. Counted is all that the process does; the
kernel is left out, so the share of processor time is smaller.
"""
import os
import re
import shutil
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
PROGRAMS = os.path.join(ROOT, "build/opt/bin")
os.environ["CRAFT_BIN"] = PROGRAMS
os.environ["CRAFT_TEST_DIR"] = os.path.join(ROOT, "build/bench/metrics")
sys.path.insert(0, os.path.join(ROOT, "tests/e2e"))
from acls import batch  # noqa: E402
from lib import Cluster, http_port, wait_for  # noqa: E402
from wire import Connection  # noqa: E402

BROKER = "broker-1"
PAGES = "craft.http.listener=127.0.0.1:0"
PARTITIONS = 10_000
SCRAPES = 50
REQUESTS = 5000
AT_MOST = 0.01

# Where counting stands in the sources: whole files, functions, and lines that hold a text.
COUNTING_FILES = ["lib/base/histogram.h", "lib/daemon/front/door_times.c"]
COUNTING_FUNCTIONS = {"lib/daemon/front/door.c": ["count_in", "count_out"]}
COUNTING_LINES = {"lib/net/loop/loop.c": "&loop->turns", "broker/api/produce.c": "traffic->counts",
                  "broker/api/fetch.c": "traffic->counts",
                  "broker/api/fetch_answer.c": "counts->",
                  "broker/replica/log/append.c": "traffic->counts"}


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


def costs(path: str) -> Iterator[tuple[str, int, int]]:
    """File, line and instructions, from a file of callgrind's; calls are told in their line, with
    all that they cost, by a negative number: that of the callee is told at its own lines."""
    names: dict[str, str] = {}
    file, line, of_call = "", 0, False
    with open(path, encoding="utf-8") as text:
        for row in text:
            if named := re.match(r"(fl|fi|fe)=(\(\d+\))(?: (.*))?", row):
                file = names.setdefault(named[2], named[3] or "")
            elif row.startswith("calls="):
                of_call = True
            elif spent := re.match(r"([+-]?\d+|\*) (\d+)$", row):
                at = spent[1]
                line = line if at == "*" else line + int(at) if at[0] in "+-" else int(at)
                yield file, line, -int(spent[2]) if of_call else int(spent[2])
                of_call = False


def share_of_counting(path: str) -> float:
    counts = {name: lines_of(name)
              for name in [*COUNTING_FILES, *COUNTING_FUNCTIONS, *COUNTING_LINES]}
    total = counting = 0
    for file, line, cost in costs(path):
        total += max(cost, 0)
        # The compiler's cache may tell the path of another clone.
        if any(line in lines for name, lines in counts.items() if f"/{file}".endswith(f"/{name}")):
            counting += abs(cost)
    assert counting > 0, "no line that counts was found"
    return counting / total


def work(node: Connection, records: int) -> None:
    """Each request writes so many records, and the next one reads them."""
    written = batch(records)
    for number in range(REQUESTS):
        answer = node.call("Produce", 9, Acks=1, TimeoutMs=30000, TopicData=[
            {"Name": "few", "PartitionData": [{"Index": 0, "Records": written}]}])
        [part] = answer["Responses"][0]["PartitionResponses"]
        assert part["ErrorCode"] == 0, part
        node.call("Fetch", 11, ReplicaId=-1, MaxWaitMs=0, MinBytes=1, MaxBytes=1 << 20, Topics=[
            {"Topic": "few", "Partitions": [{"Partition": 0, "FetchOffset": part["BaseOffset"],
                                             "PartitionMaxBytes": 1 << 20}]}])


def measure_counting() -> bool:
    if shutil.which("valgrind") is None:
        print("the share of counting was not measured: apt-get install valgrind")
        return True
    with tempfile.TemporaryDirectory() as directory:
        for program in "craft", "craft-controller":
            os.symlink(os.path.join(PROGRAMS, program), os.path.join(directory, program))
        script = os.path.join(directory, "craft-broker")
        with open(script, "w", encoding="utf-8") as file:
            file.write("#!/bin/sh\nexec valgrind --tool=callgrind --instr-atstart=no "
                       f"--callgrind-out-file={directory}/counts {PROGRAMS}/craft-broker \"$@\"\n")
        os.chmod(script, 0o755)
        cluster = Cluster("counted", controllers=1, brokers=1, overrides=[PAGES])
        cluster.start()
        with Connection("127.0.0.1", cluster.port(BROKER), 120) as node:
            node.call("CreateTopics", 5, Topics=[
                {"Name": "few", "NumPartitions": 1, "ReplicationFactor": 1}])
        cluster.stop(BROKER)
        cluster.must("start", BROKER, *cluster.options_of(BROKER), "--bin", directory)
        pid = str(pid_of(cluster))

        def control(*words: str) -> None:
            subprocess.run(["callgrind_control", *words, pid], check=True, capture_output=True)
        shares = []
        with Connection("127.0.0.1", cluster.port(BROKER), 120) as node:
            for part, records in enumerate((1, 100), start=1):
                work(node, records)  # what happens once has happened
                control("--instr=on")
                work(node, records)
                control("--dump")
                control("--instr=off")
                shares.append(share_of_counting(f"{directory}/counts.{part}"))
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
