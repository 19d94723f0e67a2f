"""What the measurements of this folder share: clusters as seen from outside, loads, the machine.

A load is a function of a cluster that returns figures by name. All of them work on any cluster that
speaks Kafka's protocol; what only one kind of cluster can do is a method of its class.
"""
import contextlib
import glob
import itertools
import json
import os
import platform
import re
import shutil
import signal
import statistics
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.append(os.path.join(ROOT, "tests"))
from compaction import compact  # noqa: E402
from connect import Newcomers  # noqa: E402
from fetch import Fetcher  # noqa: E402
from size import IS_SMALL, sized  # noqa: E402

BENCH_DIR = os.path.abspath(os.environ.get("CRAFT_TEST_DIR", os.path.join(ROOT, "build", "bench")))
LOAD = os.path.join(ROOT, "build", "opt", "tests", "load")
PUMP = os.path.join(ROOT, "build", "opt", "tests", "pump")
GIB = 1 << 30
BATCHING = [
    "linger.ms=50",
    "batch.num.messages=10000",
    "batch.size=1000000",
    "queue.buffering.max.messages=1000000",
    "queue.buffering.max.kbytes=1048576",
]
# Deleted topics are not written to the disk beside the next load; cleaners look often.
TIMER_MS = sized(100, 1000)
SETTINGS = {"log.segment.delete.delay.ms": TIMER_MS, "log.cleaner.backoff.ms": TIMER_MS}
DEADLINE_S = 60
CONSUMED = sized(50_000, 5_000_000)
PUMP_S = sized(1, 3)
RUN_S = sized(1, 20)  # of the loads at a fixed rate
FETCH_PASSES = 4


def process_cpu_s(pid: int) -> float:
    """Unlike the ticks in /proc, this resolves a short run."""
    return time.clock_gettime(~pid << 3 | 2)  # the clock of clock_getcpuclockid()


class Cluster:
    """`size` controllers and `size` brokers; NODE.pid files in `dir`, brokers at port_base + 1 …"""

    name = ""
    size = 3  # also the replication factor
    has_main_loop = False
    data = BENCH_DIR  # --data
    secure = False  # --secure: TLS everywhere, clients with a certificate

    def __init__(self, port_base, craft):
        self.dir = os.path.join(self.data, self.name)
        self.craft = craft  # the command line, which talks to any cluster
        self.port_base = port_base
        self.numbers = range(1, self.size + 1)
        self.bootstrap = ",".join(f"127.0.0.1:{port_base + n}" for n in self.numbers)

    def pids(self, kind):
        return [int(open(f).read()) for f in sorted(glob.glob(f"{self.dir}/{kind}-*.pid"))]

    def cpu_by_process(self, *kinds):
        used = {}
        for kind in kinds or ("broker", "controller"):
            for number, pid in enumerate(self.pids(kind), 1):
                used[f"{kind}-{number}"] = process_cpu_s(pid)
        return used

    def cpu_s(self, *kinds):
        return sum(self.cpu_by_process(*kinds).values())

    def rss_mib(self, kind):
        return [
            int(re.search(r"VmRSS:\s+(\d+)", open(f"/proc/{p}/status").read())[1]) / 1024
            for p in self.pids(kind)
        ]

    def secured(self):
        """Where `craft secure init` has put the cluster's certificates."""
        return os.path.join(self.dir, "secure")

    def make_certificates(self):
        subprocess.run([self.craft, "secure", "init", "--certificates", self.secured()],
                       check=True, stdout=subprocess.DEVNULL)

    def tls_address(self, number):
        return f"127.0.0.1:{self.port_base + 2000 + number}"

    def tls_listener(self, number):
        """Settings that give a broker of a plaintext cluster a second listener, with TLS."""
        both = f"PLAINTEXT://127.0.0.1:{self.port_base + number},SSL://{self.tls_address(number)}"
        return {"listeners": both, "advertised.listeners": both,
                "listener.name.ssl.ssl.keystore.type": "PEM",
                "listener.name.ssl.ssl.keystore.location": f"{self.secured()}/node.pem"}

    def login(self):
        """What clients are configured with to get in."""
        if not self.secure:
            return {}
        with open(os.path.join(self.secured(), "admin.conf")) as conf:
            return dict(line.strip().split("=", 1) for line in conf)

    def command_config(self):
        path = os.path.join(self.secured(), "admin.properties")
        return ["--command-config", path] if self.secure else []

    def admin(self):
        return AdminClient(
            {"bootstrap.servers": self.bootstrap, "log_level": 0, **self.login()}
        )

    def create(self, partitions=4):
        topic, admin = f"bench-{time.time_ns()}", self.admin()
        admin.create_topics([NewTopic(topic, partitions, self.size)])[topic].result(30)
        self.wait_led(topic, partitions)
        return topic

    def wait_led(self, topic, partitions):
        admin = self.admin()

        def led():
            found = admin.list_topics(topic, 10).topics[topic].partitions.values()
            return len(found) == partitions and all(p.leader >= 0 for p in found)

        wait_for(led, "leaders of " + topic)

    def delete(self, topic):
        admin = self.admin()
        try:
            admin.delete_topics([topic])[topic].result(30)
        except KafkaException as e:  # the client asks again when its controller was replaced
            if e.args[0].code() != KafkaError.UNKNOWN_TOPIC_OR_PART:
                raise

    def generate(self, mode, topic, count, size, *properties):
        login = [f"{key}={value}" for key, value in self.login().items()]
        done = subprocess.run(
            [LOAD, mode, self.bootstrap, topic, str(count), str(size), *properties, *login],
            capture_output=True,
            text=True,
            timeout=600,
        )
        if done.returncode:
            sys.exit(f"load {mode} failed: {done.stdout}{done.stderr}")
        return json.loads(done.stdout)

    def active_controller(self):
        out = subprocess.run(
            [
                self.craft,
                "quorum",
                "status",
                "--bootstrap-server",
                self.bootstrap,
                "--format",
                "json",
                *self.command_config(),
            ],
            capture_output=True,
            text=True,
        )
        return json.loads(out.stdout)["leaderId"] % 3000

    def whole(self):
        """All brokers are there, and every replica is in sync."""
        found = self.admin().list_topics(timeout=10)
        return len(found.brokers) == self.size and all(
            len(p.isrs) == len(p.replicas)
            for t in found.topics.values()
            for p in t.partitions.values()
        )

    def wait_whole(self):
        wait_for(self.whole, "all nodes up, unfenced and in sync")

    def kill(self, node):
        raise NotImplementedError

    def start(self, node):
        raise NotImplementedError

    def fresh(self):
        raise NotImplementedError

    def stop(self):
        raise NotImplementedError

    def keep_logs(self):
        """Copies the servers' logs to a directory that outlives the cluster, and returns it."""
        kept = os.path.join(BENCH_DIR, f"logs-{self.name}-{time.time_ns()}")
        os.makedirs(kept)
        for path in glob.glob(f"{self.dir}/*.log"):
            shutil.copy(path, kept)
        return kept

    def discard(self):
        """Stops and removes it; what a failed measurement leaves is kept."""
        self.stop()
        shutil.rmtree(self.dir)


def wait_for(condition, what):
    end = time.monotonic() + DEADLINE_S
    while True:
        try:
            if condition():
                return
        except Exception:  # the cluster is still settling
            pass
        if time.monotonic() > end:
            sys.exit(f"waited {DEADLINE_S} s in vain for {what}")
        time.sleep(0.05)


def timed_load(cluster, mode, topic, count, size, properties):
    before = cluster.cpu_by_process()
    result = cluster.generate(mode, topic, count, size, *properties)
    used = {node: (cpu - before[node]) * 1e6 / count
            for node, cpu in cluster.cpu_by_process().items()}
    figures = {
        "msg/s": count / result["seconds"],
        "MB/s": count * max(size, 100) / result["seconds"] / 1e6,
        "server_cpu_us/msg": sum(used.values()),
        **{f"{node}_us/msg": cpu for node, cpu in used.items()},
    }
    if "steady_seconds" in result:
        figures["steady_msg/s"] = count / result["steady_seconds"]
    return figures


def produce(size, count, warm, *properties, partitions=4):
    def run(cluster):
        topic = cluster.create(partitions)
        args = ["acks=all", *BATCHING, *properties]
        cluster.generate("produce", topic, warm // sized(100, 1), size, *args)
        result = timed_load(cluster, "produce", topic, count // sized(100, 1), size, args)
        cluster.delete(topic)
        return result

    return run


def pumped(cluster, mode, topics, *sizes):
    """A client that costs next to nothing for each of the topics, which have one partition."""
    found = cluster.admin().list_topics(timeout=10)
    secure = cluster.secured()
    tls = ["--tls", f"{secure}/ca.pem", "--cert", f"{secure}/admin.pem"] if cluster.secure else []
    cpu = cluster.cpu_s()
    running = []
    for topic in topics:
        leader = found.brokers[found.topics[topic].partitions[0].leader]
        words = [mode, f"{leader.host}:{leader.port}", topic, 1, *sizes, PUMP_S, 1, *tls]
        running.append(subprocess.Popen([PUMP, *map(str, words)], stdout=subprocess.PIPE))
    printed = [process.communicate()[0] for process in running]
    cpu = cluster.cpu_s() - cpu
    if not all(printed):
        sys.exit(f"pump {mode} failed")
    for topic in topics:
        cluster.delete(topic)
    results = [json.loads(line) for line in printed]
    return {
        "msg/s": sum(r["records/s"] for r in results),
        "MB/s": sum(r["MB/s"] for r in results),
        "server_cpu_us/msg": cpu * 1e6 / sum(r["records/s"] * r["seconds"] for r in results),
    }


def flood(size, config=None):
    """Each broker leads a topic, which gets the same batch of 1 MB again and again."""
    def run(cluster):
        admin = cluster.admin()
        brokers = set(admin.list_topics(timeout=10).brokers)
        wishes = [NewTopic(f"bench-{time.time_ns()}-{n}", 1, config=config or {},
                           replica_assignment=[[n, *(brokers - {n})]]) for n in brokers]
        made = admin.create_topics(wishes)
        for topic, future in made.items():
            future.result(30)
            cluster.wait_led(topic, 1)
            cluster.generate("produce", topic, 1, size, "acks=all")  # all replicas are there
        return pumped(cluster, "produce", list(made), 1_000_000, size)

    return run


def transactions(cluster):
    """Of 100 messages of 100 B each, one after the other."""
    topic = cluster.create(4)
    args = [f"transactional.id={topic}", "txn=100"]
    cluster.generate("produce", topic, sized(100, 2_000), 100, *args)
    result = timed_load(cluster, "produce", topic, sized(1000, 20_000), 100, args)
    cluster.delete(topic)
    return {"txn/s": result["msg/s"] / 100, "server_cpu_us/txn": result["server_cpu_us/msg"] * 100}


def written(cluster, count):
    """A topic of one partition with so many messages of 100 B."""
    topic = cluster.create(1)
    cluster.generate("produce", topic, count, 100, "acks=all", *BATCHING)
    return topic


def consume(cluster):
    topic = written(cluster, CONSUMED)
    # With a full queue librdkafka rests for a second.
    args = [f"queued.min.messages={CONSUMED}", "queued.max.messages.kbytes=1048576",
            "fetch.message.max.bytes=10485760"]
    cluster.generate("consume", topic, CONSUMED, 0, *args)
    result = timed_load(cluster, "consume", topic, CONSUMED, 0, args)
    cluster.delete(topic)
    return result


def fetch(cluster):
    topic = written(cluster, CONSUMED)
    with Fetcher(cluster, topic) as fetcher:
        fetcher.read(CONSUMED)
        cpu, began = cluster.cpu_s(), time.monotonic()
        size = sum(fetcher.read(CONSUMED) for _ in range(FETCH_PASSES))
        seconds = time.monotonic() - began
        cpu = cluster.cpu_s() - cpu
    cluster.delete(topic)
    count = CONSUMED * FETCH_PASSES
    return {
        "msg/s": count / seconds,
        "MB/s": size / seconds / 1e6,
        "server_cpu_us/msg": cpu * 1e6 / count,
    }


def drain(cluster):
    return pumped(cluster, "fetch", [written(cluster, 200_000)], 10 << 20)


def latency(rate):
    def run(cluster):
        topic = cluster.create(1)
        args = ["acks=all", "linger.ms=0", "partition=0", f"rate={rate}"]
        cluster.generate("latency", topic, sized(1, rate * 3), 100, *args)
        before = cluster.cpu_s()
        result = cluster.generate("latency", topic, rate * RUN_S, 100, *args)
        cpu = (cluster.cpu_s() - before) * 1e6 / (rate * RUN_S)
        cluster.delete(topic)
        return {
            "p50_us": result["p50_us"],
            "p99_us": result["p99_us"],
            "p99.9_us": result["p999_us"],
            "server_cpu_us/msg": cpu,
        }

    return run


def idle(cluster):
    before = {kind: cluster.cpu_s(kind) for kind in ("broker", "controller")}
    time.sleep(RUN_S)
    out = {}
    for kind in before:
        out[f"{kind}_cpu_%"] = (cluster.cpu_s(kind) - before[kind]) / RUN_S * 100 / 3
        out[f"{kind}_rss_MiB"] = statistics.median(cluster.rss_mib(kind))
    return out


def creations(cluster, count):
    admin, took = cluster.admin(), []
    for _ in range(count):
        topic = f"bench-{time.time_ns()}"
        began = time.monotonic()
        admin.create_topics([NewTopic(topic, 1, 3)])[topic].result(10)
        took.append((time.monotonic() - began) * 1000)
    return sorted(took)


def create(cluster):
    took = creations(cluster, 100)
    return {"p50_ms": took[50], "p99_ms": took[98]}


# ---- nodes that die ----


def kill_controller(cluster):
    creations(cluster, 5)
    admin, node = cluster.admin(), f"controller-{cluster.active_controller()}"
    began = time.monotonic()
    cluster.kill(node)  # comes back when the process has gone, and others may lead by then
    while True:
        topic = f"bench-{time.time_ns()}"
        try:
            admin.create_topics(
                [NewTopic(topic, 1, 3)], request_timeout=0.25, operation_timeout=0.25
            )[topic].result(1.25)
            break
        except Exception:
            if time.monotonic() - began > DEADLINE_S:
                sys.exit("no topic was created after the kill")
            admin = cluster.admin()
    gap = (time.monotonic() - began) * 1000
    cluster.start(node)
    cluster.wait_whole()
    return {"kill_to_next_create_ms": gap}


def kill_leader(cluster, topic=None):
    topic = topic or cluster.create(1)
    admin = cluster.admin()
    node = f"broker-{admin.list_topics(topic, 10).topics[topic].partitions[0].leader}"
    acked, failed, stop = [], [], threading.Event()
    producer = Producer(
        {
            "bootstrap.servers": cluster.bootstrap,
            "acks": "all",
            "linger.ms": 5,
            "log_level": 0,
            "message.timeout.ms": 60000,
            **cluster.login(),
        }
    )

    def done(err, message):
        (failed if err else acked).append((time.monotonic(), message.value()))

    def pump():
        n = 0
        while not stop.is_set():
            producer.produce(topic, str(n).encode(), on_delivery=done)
            n += 1
            producer.poll(0)
            time.sleep(0.005)
        producer.flush(60)

    thread = threading.Thread(target=pump)
    thread.start()
    wait_for(lambda: len(acked) > sized(20, 400), "a steady load")
    cluster.kill(node)
    killed = time.monotonic()
    wait_for(
        lambda: len([1 for t, _ in acked[-50:] if t > killed + 0.5]) == 50, "acks after the kill"
    )
    stop.set()
    thread.join()
    cluster.start(node)
    cluster.wait_whole()
    times = [t for t, _ in acked]
    gap = max(b - a for a, b in zip(times, times[1:])) * 1000
    lost, twice = read_back(cluster, topic, [v for _, v in acked])
    cluster.delete(topic)
    return {
        "longest_gap_ms": gap,
        "acked": len(acked),
        "failed": len(failed),
        "lost": lost,
        "duplicates": twice,
    }


def read_back(cluster, topic, values):
    consumer = Consumer(
        {"bootstrap.servers": cluster.bootstrap, "group.id": topic, "enable.partition.eof": True}
    )
    consumer.assign([TopicPartition(topic, 0, 0)])
    seen = {}
    while True:
        message = consumer.poll(20)
        if message is None or message.error():
            break
        seen[message.value()] = seen.get(message.value(), 0) + 1
    consumer.close()
    return sum(v not in seen for v in values), sum(n - 1 for n in seen.values())


# ---- the loads of every cluster ----

KEYED = {  # how messages get to a hundred partitions
    "keyed": ["keys=10000"],
    "unkeyed": [],
    "spread": ["sticky.partitioning.linger.ms=0"],
}


def connect1000(cluster):
    """What new connections cost, and those who are there: latency200 beside them."""
    with Newcomers(cluster, 1000) as newcomers:
        cpu, before = cluster.cpu_s("broker"), newcomers.count
        time.sleep(RUN_S / 2)
        count = newcomers.count - before
        cpu = cluster.cpu_s("broker") - cpu
        beside = LOADS["latency200"](cluster)
    return {
        "connections/s": count / (RUN_S / 2),
        "server_cpu_us/connection": cpu * 1e6 / count,
        "latency200_p50_us": beside["p50_us"],
        "latency200_p99_us": beside["p99_us"],
    }


LOADS = {
    "idle": idle,
    "create": create,
    "produce100": produce(100, 6_000_000, 1_000_000),
    "produce1k": produce(1024, 1_000_000, 200_000),
    "flood100": flood(100),
    "flood1k": flood(1024),
    "flood1k-sync": flood(1024, {"flush.messages": "1"}),
    "idempotent": produce(100, 6_000_000, 1_000_000, "enable.idempotence=true"),
    **{name: produce(100, 3_000_000, 500_000, *own, partitions=100) for name, own in KEYED.items()},
    "txn100": transactions,
    "compact": compact,
    "consume100": consume,
    "fetch100": fetch,
    "drain100": drain,
    "latency200": latency(200),
    "latency1000": latency(1000),
    "connect1000": connect1000,
    "controller": kill_controller,
    "leader": kill_leader,
}
ONCE = {"idle", "many", "recover"}
RATIOS = (("keyed", "unkeyed"), ("keyed", "spread"))  # of messages/s


# ---- the machine ----


def machine():
    model = re.search(r"model name\s*:\s*(.*)", open("/proc/cpuinfo").read())
    memory = re.search(r"MemTotal:\s+(\d+)", open("/proc/meminfo").read())
    return (
        f"{os.cpu_count()} cores ({model[1] if model else platform.machine()}), "
        f"{int(memory[1]) // 1048576} GiB, Linux {platform.release()}"
        + sized("; CRAFT_SIZE=small, so the loads are smaller than their titles say", "")
    )


def memory_bytes(field):
    return int(re.search(field + r":\s+(\d+)", open("/proc/meminfo").read())[1]) * 1024


def wait_for_rest(directory):
    """Until no deleted file is left there and its disk has done nothing large for half a second:
    what the last load has left is not in the figures of the next."""
    device = os.stat(directory).st_dev
    path = f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat"

    def busy_ms():
        if not os.path.exists(path):
            return 0
        with open(path) as stat:
            return int(stat.read().split()[9])

    def rests():
        before = busy_ms()
        time.sleep(0.5)
        return busy_ms() - before < 250 and not glob.glob(f"{directory}/*/*/*-delete")

    if not IS_SMALL:  # which may share the disk
        wait_for(rests, "a disk at rest")


class FullPageCache:
    """Keeps the page cache full of a clean file, which is deleted in the end.

    A machine that has been up for a while has no memory that was never used: what is written goes
    into pages taken from an old file. A virtual machine that was just started, or that gave memory
    back to its host, pays some 10 us for the first touch of each page instead, more than all the
    rest of a write. The removal of a topic gives memory back, too, so `refill` before each load.
    `gib` None: all memory, or none at the small size. A partial fill leaves untouched memory for
    writes to pay for.
    """

    FREE = 400 << 20  # as much as the kernel keeps free by itself
    BLOCK = 64 << 20

    def __init__(self, gib):
        os.makedirs(BENCH_DIR, exist_ok=True)
        self.path = os.path.join(BENCH_DIR, "filling")
        self.size = sized(0, memory_bytes("MemTotal")) if gib is None else int(gib * GIB)
        self.is_partial = 0 < self.size < memory_bytes("MemAvailable")
        self.blocks = range(0, self.size, self.BLOCK)
        self.oldest = itertools.cycle(self.blocks)

    def __enter__(self):
        if not self.size:
            print("# page cache not filled: first touches of memory are in the figures")
            return self
        began = time.monotonic()
        with open(self.path, "wb") as f:
            f.truncate(self.size)  # a hole takes no room on the disk, and all of it in memory
        self.refill()
        print(f"# page cache filled: {self.size / GIB:.1f} GiB in {time.monotonic() - began:.0f} s")
        return self

    def __exit__(self, *_):
        with contextlib.suppress(FileNotFoundError):
            os.unlink(self.path)

    def refill(self):
        """Reads back what was evicted, on all cores, until no memory is free or all of it is there.
        It goes on where it stopped, as the oldest blocks are evicted first. It makes two rounds at
        most, as some hosts take back what was idle for seconds, also during the first."""
        def read_oldest(_):
            if memory_bytes("MemFree") > self.FREE:
                with open(self.path, "rb") as f, open(os.devnull, "wb") as nowhere:
                    os.sendfile(nowhere.fileno(), f.fileno(), next(self.oldest), self.BLOCK)

        with ThreadPoolExecutor(min(os.cpu_count(), 8)) as pool:
            list(pool.map(read_oldest, range(2 * len(self.blocks))))


def show(load, name, samples, base=None):
    """Prints medians and ranges; `base`: samples of the cluster to compare with."""
    for key in samples[0]:
        values = sorted(s[key] for s in samples)
        middle, ratio = statistics.median(values), ""
        if base:
            other = statistics.median(s[key] for s in base)
            ratio = f"  x{middle / other:.3f}" if other else ""
        row = f"{load:12} {name:8} {key:24} {middle:12.4g}"
        print(f"{row}  [{values[0]:.4g} .. {values[-1]:.4g}]{ratio}", flush=True)


def show_ratios(name, samples):
    """Compares loads of one cluster; `samples` by the name of the load, those that were run."""
    for load, base in RATIOS:
        if load in samples and base in samples:
            rates = [statistics.median(s["msg/s"] for s in samples[x]) for x in (load, base)]
            print(f"{load:12} {name:8} {'msg/s of ' + base:24} {rates[0] / rates[1]:12.4g}")


def options_of(parser, loads):
    parser.add_argument("--runs", type=int, default=sized(1, 5))
    parser.add_argument("--only", default=",".join(loads))
    parser.add_argument("--bin", default="build/opt/bin")
    parser.add_argument("--fill-gib", type=float, help="of the page cache; default: all memory")
    parser.add_argument("--json", help="a file for all samples")
    parser.add_argument("--secure", action="store_true", help="TLS everywhere")
    parser.add_argument("--data", default=BENCH_DIR, help="a directory; /dev/shm: without a disk")
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # so that clusters are stopped
    Cluster.data = os.path.abspath(options.data)
    Cluster.secure = options.secure
    for name in options.only.split(","):
        if name not in loads:
            parser.error(f"there is no load {name}; there are {', '.join(loads)}")
    return options


def save(path, results):
    if path:
        with open(path, "w") as f:
            json.dump(results, f, indent=1)
