#!/usr/bin/python3
"""craft-jepsen from its unpacked package, with the source tree hidden: without root, against a
running cluster, and on hosts over SSH (jepsen_hosts.py). Needs root and Debian's archive.

    tests/jepsen_package.py [WORD…]     the packages of build/deb (make deb); cases with these words

With CRAFT_SIZE=small it runs one short case of each of the three.
"""
import glob
import hashlib
import itertools
import json
import os
import re
import shutil
import signal
import ssl
import struct
import subprocess
import sys
import tempfile
from typing import Any

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path += [os.path.join(ROOT, "jepsen"), os.path.join(ROOT, "tests/e2e")]
import isolate
import jepsen_hosts
from isolate import must
from jepsen_hosts import Machine, read, write
from lib import CASES, SKIPPED, case, run_case, wait_for
from network import Network
from size import sized

OUT = os.path.join(ROOT, "build/test/jepsen-package")
# The test has a /tmp of its own, which lacks the mount point of a tree that is there.
NO_SOURCE = ["unshare", "--mount", "sh", "-c", 'mount --mkdir -t tmpfs none "$0" && exec "$@"',
             ROOT]
NOBODY = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"]
QUICK = ["broker.session.timeout.ms=3000", "broker.heartbeat.interval.ms=500"]
CONTROLLERS = [f"controller-{i}" for i in (1, 2, 3)]
FAULTS = ["kill", "partition", "pause", "restart", "term", "clock"]
SHORT_CASES = ["after_kill_9", "client_certificate", "cannot_be_used"]
HOSTS: dict[str, Machine] = {}


class Run:
    """craft-jepsen, without privileges unless as_root."""

    def __init__(self, *words: str, says: str = "", as_root: bool = False) -> None:
        self.directory = tempfile.mkdtemp(prefix="run-")
        os.chmod(self.directory, 0o777)
        with open(f"{self.directory}/output", "wb") as output, \
                open(write(f"{self.directory}/input", says), "rb") as typed:
            self.process = subprocess.Popen(
                [*NO_SOURCE, *([] if as_root else NOBODY), "craft-jepsen", *words],
                cwd=self.directory, stdin=typed, stdout=output, stderr=output)

    @property
    def output(self) -> str:
        return read(f"{self.directory}/output")

    def results(self, name: str) -> list[str]:
        return glob.glob(f"{self.directory}/jepsen-results/**/{name}", recursive=True)

    def wait_until(self, name: str, text: str) -> None:
        """Until a file of the result has the text."""
        def found() -> bool:
            assert self.process.poll() is None, self.output
            return text in read(self.results(name)[0])
        wait_for(found, 120, f"{text} in {name}")

    def expect(self, status: int, *texts: str) -> None:
        assert self.process.wait(600) == status, self.output
        assert all(text in self.output for text in texts), self.output
        assert "Traceback" not in self.output, self.output

    def finding(self, check: str) -> Any:
        findings = json.loads(read(self.results("verdict.json")[0]))["findings"]
        return next(one for one in findings if one["check"] == check)

    def active_controllers(self) -> set[str]:
        return set(re.findall(r"controller: (controller-\d)", read(self.results("index.html")[0])))


def schedule(seconds: int, *faults: tuple[str, float, float, Any]) -> list[str]:
    """The options that replay these faults: family, from, to, value."""
    directory = tempfile.mkdtemp(prefix="schedule-")
    os.chmod(directory, 0o755)
    write(f"{directory}/faults.json", json.dumps([
        {"family": family, "kind": "scheduled", "from_s": begin, "to_s": end, "value": value}
        for family, begin, end, value in faults]))
    write(f"{directory}/options.json", json.dumps(
        {"nemesis": sorted({fault[0] for fault in faults}), "time_limit": seconds, "set": QUICK}))
    return ["--replay", directory]


def alone(name: str, others: list[str]) -> Any:
    return {"pairs": [pair for other in others if other != name
                      for pair in ([name, other], [other, name])]}


def each_controller_alone() -> list[str]:
    return schedule(32, *(("partition", 2 + 10 * i, 10 + 10 * i, alone(name, CONTROLLERS))
                          for i, name in enumerate(CONTROLLERS)))


def in_turn(seconds: int, faults: str) -> list[str]:
    return ["--nemesis", faults, "--profile", "brief", "--seed", "0", "--time-limit", str(seconds),
            *(f"--set={setting}" for setting in QUICK)]


def leftovers() -> list[str]:
    """Processes and scratch directories of local tests."""
    running = [line for line in must("ps", "-e", "-o", "state=,comm=").splitlines()
               if re.match(r"[^Z] (craft|jepsen-|ssh$)", line)]
    return running + glob.glob("/tmp/craft-jepsen-*")


# ---- on this machine ----

@case
def local_with_root_all_parts_are_in_the_package() -> None:
    run = Run(*in_turn(25, "kill,clock,log-dirs"), as_root=True)
    run.expect(0, "valid    replicas")
    assert "proxy" not in run.output and run.results("index.html")
    Run("--driver", "kafka").expect(2, "only in craft's source tree")


@case
def local_without_root_has_kills_pauses_restarts_and_partitions() -> None:
    run = Run(*in_turn(55, ",".join([*FAULTS, "power"])), "--if-possible")
    run.expect(0, "made by a proxy", "SKIPPED: power", "valid    replicas")
    struck = {fault["family"] for fault in json.loads(read(run.results("faults.json")[0]))}
    assert struck == set(FAULTS), struck
    assert not leftovers()


@case
def local_without_root_a_survey_says_what_it_left_out() -> None:
    run = Run("--survey", *(f"--set={setting}" for setting in QUICK))
    run.expect(0, "[5/5]", "left out: not possible without root", "None of ")
    assert run.results("survey.json") and not leftovers()


@case
def local_without_root_separates_controllers() -> None:
    run = Run(*each_controller_alone())
    run.expect(0)
    assert len(run.active_controllers()) > 1
    held = run.finding("proxy")["detail"]["held"]
    assert {name for pair in held for name in pair} == set(CONTROLLERS), held


@case
def local_without_root_leaves_nothing_after_kill_9() -> None:
    run = Run(*schedule(600, ("pause", 0, 600, {"nodes": ["broker-1"]})))
    run.wait_until("nemesis.edn", "start-pause")
    assert len(leftovers()) > 6
    run.process.kill()
    wait_for(lambda: not leftovers(), 30, "nothing is left")


# ---- --bootstrap ----

class UsersCluster:
    def __init__(self, *options: str) -> None:
        self.directory = tempfile.mkdtemp(prefix="cluster-")
        self.secure = f"{self.directory}/secure"
        self.control("start", "--controllers", "1", "--port-base", "21000", *options,
                     *(f"--override={setting}" for setting in [*QUICK, "min.insync.replicas=2"]))

    def __enter__(self) -> "UsersCluster":
        return self

    def __exit__(self, *_: Any) -> None:
        self.control("stop")

    def control(self, *words: str) -> None:
        must("craft", "cluster", *words, "--dir", self.directory)

    def admin(self, *words: str, text: str = "") -> str:
        access = ["--command-config", f"{self.secure}/admin.properties"]
        return must("craft", *words, "-b", "127.0.0.1:21002",
                    *(access if os.path.exists(self.secure) else []), text=text)

    def names(self, kind: str) -> set[str]:
        rows = json.loads(self.admin(kind, "list", "--format", "json"))
        return {row.get("name") or row["groupId"] for row in rows if not row.get("internal")}

    def test(self, *words: str, properties: str | None = None) -> Run:
        path = tempfile.mkstemp(suffix=".properties")[1]
        access = ["--command-config", write(path, properties)] if properties else []
        return Run("--bootstrap", "127.0.0.1:21001", *access, *words)


def pkcs12(name: str, *what: str) -> str:
    must("openssl", "pkcs12", "-export", *what, "-passout", "pass:changeit", "-out", f"/tmp/{name}")
    os.chmod(f"/tmp/{name}", 0o644)
    return f"/tmp/{name}"


def jks_truststore(pem: str) -> str:
    """As keytool writes it: one trusted certificate, and a digest keyed by the password."""
    der = ssl.PEM_cert_to_DER_cert(read(pem))
    head = struct.pack(">IIIIH2sQH5sI", 0xFEEDFEED, 2, 1, 2, 2, b"ca", 0, 5, b"X.509", len(der))
    key = "changeit".encode("utf-16-be") + b"Mighty Aphrodite"
    with open("/tmp/trust.jks", "wb") as file:
        file.write(head + der + hashlib.sha1(key + head + der).digest())
    return file.name


PLAIN_USERS = ["--override=listener.name.client.sasl.enabled.mechanisms=SCRAM-SHA-512,PLAIN",
               "--override=listener.name.client.plain.sasl.jaas.config=org.apache.kafka.common."
               'security.plain.PlainLoginModule required user_tester="plain";']
SCRAM = """\ufeff# as saved on Windows\r
security.protocol = sasl_ssl\r
sasl.mechanism=SCRAM-SHA-512\r
sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required \\\r
    username="tester" \\\r
    password="{password}";\r
ssl.truststore.location={truststore}\r
ssl.truststore.password=changeit\r
ssl.enabled.protocols=TLSv1.2,TLSv1.3\r
acks=0\r
key.serializer=org.apache.kafka.common.serialization.StringSerializer\r
"""


@case
def bootstrap_needs_rights_only_on_its_prefix_and_refuses_wrong_credentials() -> None:
    with UsersCluster("--secure", *PLAIN_USERS) as cluster:
        cluster.admin("user", "add", "tester", text="p=ss w#rd\n")
        for kind in "topic", "group", "transactional-id":
            cluster.admin("acl", "add", "allow", "User:tester", "all", kind, "team.*")
        cluster.admin("acl", "add", "allow", "User:tester", "all", "topic", "dlq.team.*")
        store = pkcs12("trust.p12", "-nokeys", "-in", f"{cluster.secure}/ca.pem")
        good = SCRAM.format(password="p=ss w#rd", truststore=store)
        cluster.test("--prefix", "team.", "--workload", "all", "--time-limit", "8",
                     properties=good).expect(0)
        store = jks_truststore(f"{cluster.secure}/ca.pem")
        plain = SCRAM.format(password="plain", truststore=store)
        plain = plain.replace("SCRAM-SHA-512", "PLAIN").replace("scram.Scram", "plain.Plain")
        cluster.test("--prefix", "team.", "--time-limit", "5", properties=plain).expect(0)
        assert (cluster.names("topic"), cluster.names("group")) == (set(), set())
        cluster.test(properties=good).expect(2, "--prefix chooses other names")
        cluster.test(properties=good.replace("w#rd", "x")).expect(2, "--bootstrap 127.0.0.1:21001")
        cluster.test(properties=good.replace("ssl.truststore", "#")).expect(2, "certificate")


@case
def bootstrap_with_a_client_certificate() -> None:
    with UsersCluster("--certificates", "--brokers", "2") as cluster:
        store = pkcs12("key.p12", "-in", f"{cluster.secure}/admin.pem")
        authority = read(f"{cluster.secure}/ca.pem").replace("\n", " \\\n")
        cluster.test("--time-limit", "5", properties=(
            f"security.protocol=SSL\nssl.keystore.location={store}\nssl.keystore.password=changeit"
            f"\nssl.truststore.certificates={authority}\n")).expect(0)


@case
def bootstrap_during_a_kill_touches_only_its_own_names() -> None:
    with UsersCluster() as cluster:
        foreign = {"t0", "offsets", "r0", "craft-jepsen-other"}
        for topic in foreign:
            cluster.admin("topic", "create", topic)
            cluster.admin("produce", topic, text="mine\n")
        cluster.admin("group", "reset-offsets", "jepsen-group", "--topic", "t0", "--to-earliest",
                      "--execute")
        run = cluster.test("--workload", "txn", "--time-limit", "20")
        run.wait_until("client-1.edn", ":ok :f :txn")
        cluster.control("kill", "broker-1")  # the bootstrap server
        wait_for(lambda: "end your faults now" in run.output, 60, "the end of the time limit")
        cluster.control("start", "broker-1")
        run.expect(0, "valid    recovery")
        assert " 0 leader changes" not in run.output and run.results("index.html")
        stopped = cluster.test("--time-limit", "600")
        stopped.wait_until("client-1.edn", ":ok :f :send")
        stopped.process.send_signal(signal.SIGINT)
        stopped.expect(130)
        assert (cluster.names("topic"), cluster.names("group")) == (foreign, {"jepsen-group"})
        assert cluster.admin("consume", *foreign, "--from-beginning", "--until-end") == "mine\n" * 4


@case
def bootstrap_finds_a_loss_and_does_not_mistake_a_lasting_fault_for_one() -> None:
    with UsersCluster() as cluster:
        run = cluster.test("--time-limit", "15")
        run.wait_until("client-1.edn", ":ok :f :send :value [[:send 9 ")
        cluster.admin("records", "delete", *cluster.names("topic"), "--all")
        run.expect(1, "INVALID  retained", "kept as evidence")
        assert cluster.names("topic")
        run = cluster.test("--time-limit", "10", "--final-time-limit", "10")
        run.wait_until("client-1.edn", ":ok :f :send")
        cluster.control("kill", "broker-2")
        cluster.control("kill", "broker-3")
        run.expect(2, "unknown  recovery", "unknown  probes", "kept as evidence")


# ---- --nodes ----

def on_hosts(*words: str, lines: str = "", says: str = "yes\n") -> Run:
    """Three hosts with both roles each: as root, by sudo, and with a directory of its own."""
    one, two, three = (HOSTS[name].address for name in ("one", "two", "three"))
    path = write(tempfile.mkstemp(suffix=".nodes")[1], lines or (
        f"controller,broker root@{one}\ncontroller,broker admin@{two}\n"
        f"controller,broker root@{three} dir=/tmp/data address={three}\n"))
    return Run("--nodes", path, "--ssh-config", "/tmp/ssh/config", *words, says=says)


def changes_on_hosts() -> list[str]:
    found = glob.glob("/var/tmp/*") + glob.glob("/tmp/data/*")
    for host in HOSTS.values():
        found += host.processes()
        found += [] if host.tables() == ["table inet own"] else [f"{host.name}: {host.tables()}"]
        found += [f"{host.name}: clock {offset}" for offset in host.clock_offsets_s()[-1:]
                  if abs(offset) > 30]
    return found


@case
def nodes_run_all_faults_and_leave_nothing() -> None:
    run = on_hosts(*in_turn(100, "all"), "--workload", "txn")
    run.expect(0, "SETS THE SYSTEM CLOCK", "valid    firewall", "valid    replicas",
               "the same on 6 nodes")
    struck = {fault["family"] for fault in json.loads(read(run.results("faults.json")[0]))}
    assert struck == {*FAULTS, "away", "freeze"}, struck
    assert all(read(log) for log in run.results("broker-?.log"))
    assert not changes_on_hosts() and not leftovers(), changes_on_hosts() + leftovers()
    assert "Accepted" not in read(HOSTS["other"].log) and "port" not in \
        read(HOSTS["other"].log).partition("\n")[2]


@case
def nodes_elect_another_controller_in_a_partition() -> None:
    run = on_hosts(*each_controller_alone(), "--yes", says="")
    run.expect(0)
    assert len(run.active_controllers()) > 1


CONNECT = "import socket, sys; socket.create_connection((sys.argv[1], int(sys.argv[2])), 10)"


def unreachable() -> set[tuple[str, str]]:
    """The pairs of nodes of which the first cannot connect to the second, tried as the first."""
    nodes = [(f"{role}-{i}", HOSTS[host], port)
             for role, port in (("broker", "19092"), ("controller", "19093"))
             for i, host in enumerate(("one", "two", "three"), 1)]
    pairs = itertools.product(enumerate(nodes), nodes)
    probes = {(a, b): subprocess.Popen(
        [*source.inside, "setpriv", f"--regid={65000 + number}", "--clear-groups",
         "/usr/bin/python3", "-c", CONNECT, target.address, port], stderr=subprocess.DEVNULL)
        for (number, (a, source, _)), (b, target, port) in pairs if a != b}
    return {pair for pair, probe in probes.items() if probe.wait() != 0}


CUT = [["controller-1", "controller-2"], ["broker-3", "controller-3"], ["broker-2", "broker-1"]]


def in_the_middle_of_faults() -> Run:
    run = on_hosts(*schedule(600, ("partition", 0, 600, {"pairs": CUT}),
                             ("pause", 0.1, 600, {"nodes": ["broker-2"]}),
                             ("clock", 0.2, 600, {"nodes": ["broker-3"], "offset_ms": -200000})))
    run.wait_until("nemesis.edn", "start-clock")
    wait_for(lambda: [offset for offset in HOSTS["three"].clock_offsets_s()[-1:] if offset < -150],
             30, "the clock is set")
    assert "T craft-broker" in HOSTS["two"].processes()
    return run


@case
def nodes_are_cut_pair_by_pair_and_ctrl_c_undoes_it() -> None:
    run = in_the_middle_of_faults()
    assert unreachable() == {pair for a, b in CUT for pair in ((a, b), (b, a))}
    on_hosts().expect(2, "another test is using this host")
    assert "table inet craft_jepsen" in HOSTS["one"].tables()
    run.process.send_signal(signal.SIGINT)
    run.expect(130)
    wait_for(lambda: not changes_on_hosts(), 5, "all is undone")


@case
def nodes_undo_all_when_the_testers_machine_dies() -> None:
    """No FIN and no RST reaches the hosts."""
    run = in_the_middle_of_faults()
    must("nft", "-f", "-", text="table inet dead { chain output { type filter hook output "
         "priority 0; policy drop; }; }")
    try:
        run.process.kill()
        wait_for(lambda: not changes_on_hosts(), 60, "all is undone")
    finally:
        must("nft", "delete table inet dead")


@case
def nodes_that_cannot_be_used_are_refused_and_the_others_restored() -> None:
    first = f"controller root@{HOSTS['one'].address}\n"
    two, three = HOSTS["two"].address, HOSTS["three"].address
    for line, text in ((f"broker root@{HOSTS['unknown'].address}", "Host key verification failed"),
                       (f"broker guest@{two}", "sudo: a password is required"),
                       (f"broker root@{two} dir=/missing", "No such file or directory"),
                       (f"broker root@{two} address={three}", f"cannot listen on {three}:19092")):
        on_hosts(lines=first + line).expect(2, text)
        wait_for(lambda: not changes_on_hosts(), 5, "all is undone")


def world() -> int:
    jepsen_hosts.install(f"{OUT}/layer", f"{OUT}/tmp")
    shutil.chown("/tmp/ssh/tester", "nobody")
    os.mkdir("/tmp/data")
    network = Network()
    for name in "one", "two", "three", "other", "unknown":
        HOSTS[name] = Machine(network, name, is_known=name != "unknown")
        HOSTS[name].run("nft", "add table inet own")
    chosen = sys.argv[1:] or sized(SHORT_CASES, [""])
    words = [run_case(one, None) for one in CASES if any(word in one.__name__ for word in chosen)]
    print(f"{words.count('ok')} passed, {words.count('FAIL')} failed; their files: {OUT}/tmp")
    return 0 if set(words) == {"ok"} else 1


def main() -> int:
    reason = isolate.why_not()
    if reason:
        print(f"SKIPPED: {reason}")
        return SKIPPED
    packages = glob.glob(os.path.join(ROOT, "build/deb/craft*.deb"))
    if len(packages) != 2:
        sys.exit("build/deb must hold the two packages: make deb")
    shutil.rmtree(OUT, ignore_errors=True)
    jepsen_hosts.unpack(packages, f"{OUT}/layer")
    return isolate.run(world)


if __name__ == "__main__":
    sys.exit(main())
