"""The test programs that there are, and what each asks of the machine."""
import glob
import os
import shutil
import subprocess
import sys
from collections.abc import Iterator
from dataclasses import dataclass, field, replace

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path.insert(0, os.path.join(ROOT, "scripts"))
from tree import make_values  # noqa: E402

OUT = os.path.join(ROOT, "build/test")
SCENARIOS = os.path.join(ROOT, "tests/sim/scenarios")
FUZZ_SECONDS = 10
# Fuzzers that start from seeds (tests/fuzz/targets.h) need only about 2 s.
FUZZ_RUNS = {"fuzz/fuzz_clients": 20000, "fuzz/fuzz_servers": 6000}
SIM_SEEDS = {"sim_cluster": 40, "sim_raft": 1200}

UNIT_TIMEOUT_S = 120
EMULATION_SLOWDOWN = 10
SIM_TIMEOUT_S = 300
PLANTS_TIMEOUT_S = 1200
E2E_TIMEOUT_S = 300
E2E_EXTRA_S = {"test_prometheus": 900,  # a dozen clusters, each with its own Prometheus
               "test_mirror_faults": 360,  # offsets expire, and doubts last
               "test_manual": 900}  # twenty secured clusters
CLIENTS_TIMEOUT_S = 1200  # they are fetched and built in other languages

# End-to-end tests that say how long something takes: nothing runs beside them.
MEASURING = {"test_burn", "test_faults", "test_moves", "test_topics"}
# Those that compute, or start hundreds of programs; the others mostly wait.
BUSY = {"test_attack", "test_console", "test_names", "test_cluster_sh"}
# Those that only show something after minutes, or at a size that would disturb the others.
LONG = {"test_full_speed", "test_many_topics", "test_manual", "test_mirror_faults"}
# The prefixes of unit tests that mostly wait for timers.
WAITING_UNITS = ("unit/raft/node/", "unit/jepsen/client/", "unit/cli/dev/",
                 "unit/broker/combined/",
                 "unit/broker/test_slow_disk", "unit/broker/test_replica_write")

# What `make test` runs: a sample of each kind, and all unit tests but the slow ones.
SLOW_UNITS = {"unit/broker/test_slow_disk", "unit/raft/node/test_slow_disk", "unit/net/test_storm",
              "unit/net/on_loops_storm", "unit/net/on_loops_tls", "unit/sim/net/on_sim_storm",
              "unit/store/test_index"}
QUICK_SEEDS = {"sim_cluster": 10, "sim_raft": 100}
QUICK_SCENARIOS = ["all-lose-their-power", "disks-fill-up", "journal-and-compaction",
                   "queue-changes-leaders", "repair-of-each-kind-of-damage", "tiered-modes"]
# The cases of each file (none: all), and the packages that it needs beside E2E_PACKAGES.
E2E_PACKAGES = "python3-confluent-kafka python3-kafka"
QUICK_E2E = {
    "test_migrate": ("a_stopped_cluster_goes_on a_real_zookeeper_is_copied", "python3-kazoo"),
    "test_kcat": ("", "kcat"),
    "test_transactions": ("committed_records_are_seen offsets_are_committed_with", ""),
    "test_security": ("the_first_user_gets_in another_user_may_do", "kcat openssl"),
    "test_tiered_reads": ("consumers_read_both_tiers", "openssl"),
    "test_queues": ("records_are_shared", ""),
    "test_http_access": ("the_console_has_the_permissions", "openssl"),
}
QUICK_JEPSEN = """--workload append --nemesis partition,kill --profile brief --seed 0
    --time-limit 12 --final-time-limit 60 --if-possible
    --set broker.session.timeout.ms=3000 --set broker.heartbeat.interval.ms=500""".split()


@dataclass
class Test:
    """cores: how many of them it keeps busy; a cluster of a test mostly waits.
    alone: nothing runs beside it.
    downloads: it needs the machine's network.
    missing: the packages for lack of which it is skipped.
    asked: it runs only when words on the command line name it."""

    name: str
    command: list[str]
    timeout_s: float
    cores: float = 1
    alone: bool = False
    downloads: bool = False
    missing: list[str] = field(default_factory=list)
    asked: bool = False
    skips: list[str] = field(default_factory=list, init=False)
    passed: int = field(default=0, init=False)
    failed: int = field(default=0, init=False)
    skipped: int = field(default=0, init=False)
    seconds: float = field(default=0, init=False)
    cpu_s: float = field(default=0, init=False)

    @property
    def dir(self) -> str:
        return os.path.join(OUT, self.name)

    @property
    def log(self) -> str:
        return os.path.join(self.dir, "output.log")


def unit_tests(variant: str) -> Iterator[Test]:
    values = make_values("UNIT_PROGRAMS", "EMULATOR", V=variant)
    emulator = values["EMULATOR"].split()
    factor = EMULATION_SLOWDOWN if emulator else 1
    before = ["env", f"CK_TIMEOUT_MULTIPLIER={factor}", *emulator] if emulator else []
    for program in values["UNIT_PROGRAMS"].split():
        name = program.split("/tests/", 1)[1]
        yield Test(name, [*before, program], UNIT_TIMEOUT_S * factor,
                   cores=0.5 if name.startswith(WAITING_UNITS) and not emulator else 1)


def fuzz_tests() -> Iterator[Test]:
    for program in make_values("FUZZ_PROGRAMS", V="fuzz")["FUZZ_PROGRAMS"].split():
        test = Test(program.split("/tests/", 1)[1], [], FUZZ_SECONDS + 60)
        test.command = fuzz_command(program, FUZZ_SECONDS, test.dir,
                                    os.path.join(test.dir, "corpus"))
        if test.name in FUZZ_RUNS:
            test.command[1:1] = ["-seed=1", f"-runs={FUZZ_RUNS[test.name]}"]
        yield test


def fuzz_command(program: str, seconds: int, found: str, corpus: str) -> list[str]:
    """Inputs that reach something new are kept in `corpus`, those that fail in `found`."""
    return [program, f"-max_total_time={seconds}", "-timeout=10", "-rss_limit_mb=2048",
            "-print_final_stats=1", f"-artifact_prefix={found}/", corpus]


def sim_tests(variant: str, seeds: dict[str, int], scenarios: list[str]) -> Iterator[Test]:
    values = make_values("SIM_PROGRAMS", "O", V=variant)
    for program in values["SIM_PROGRAMS"].split():
        name = os.path.basename(program)
        arguments = ["--seeds", str(seeds[name])] if name in seeds else []
        yield Test("sim/" + name, [program, *arguments], SIM_TIMEOUT_S)
    cluster = values["O"] + "/tests/sim/sim_cluster"
    for name in scenarios:
        path = f"{SCENARIOS}/{name}.txt"
        yield Test("sim/scenarios/" + name, [cluster, "--scenario", path], SIM_TIMEOUT_S)


def e2e_tests() -> Iterator[Test]:
    for path in sorted(glob.glob(os.path.join(ROOT, "tests/e2e/test_*.py"))):
        name = os.path.basename(path).removesuffix(".py")
        # Some go on for as long as they are told: CRAFT_EXACTLY_ONCE_S for test_exactly_once.
        asked_s = float(os.environ.get(f"CRAFT_{name.removeprefix('test_').upper()}_S", "0"))
        asked_s += E2E_EXTRA_S.get(name, 0)
        yield Test("e2e/" + name, ["/usr/bin/python3", path], E2E_TIMEOUT_S + asked_s,
                   cores=1 if name in BUSY else 0.5, alone=name in MEASURING, asked=name in LONG)


def client_tests() -> Iterator[Test]:
    """Foreign clients and tools come from other languages' registries."""
    asked = not os.environ.get("CRAFT_FOREIGN")
    for name in "run", "java_tools", "kafka_dirs", "kafka_permissions", "streams":
        yield Test("clients" if name == "run" else name, [f"tests/clients/{name}.py"],
                   CLIENTS_TIMEOUT_S, alone=True, downloads=True, asked=asked)


def all_tests() -> list[Test]:
    scenarios = [name.removesuffix(".txt") for name in glob.glob("*.txt", root_dir=SCENARIOS)]
    plants = Test("sim/plants", ["tests/sim/plants.sh"], PLANTS_TIMEOUT_S, alone=True, asked=True)
    return [*sim_tests("asan", SIM_SEEDS, sorted(scenarios)), plants, *fuzz_tests(),
            *unit_tests(os.environ.get("CRAFT_VARIANT", "asan")), *e2e_tests(), *client_tests()]


def quick_e2e_tests() -> Iterator[Test]:
    wanted = " ".join([E2E_PACKAGES, *(packages for _, packages in QUICK_E2E.values())]).split()
    missing = subprocess.check_output([f"{ROOT}/scripts/deps.sh", "--missing", *wanted],
                                      text=True).split()
    tests = {test.name: test for test in e2e_tests()}
    for name, (cases, packages) in QUICK_E2E.items():
        test = tests["e2e/" + name]
        yield replace(test, command=test.command + cases.split(),
                      missing=[package for package in f"{E2E_PACKAGES} {packages}".split()
                               if package in missing])


def quick_tests() -> list[Test]:
    jepsen = Test("jepsen/append", ["jepsen/run", *QUICK_JEPSEN], E2E_TIMEOUT_S, cores=0.5)
    jepsen.command += ["--out", jepsen.dir]
    if not (shutil.which("nft") and shutil.which("ip")):
        jepsen.command.append("--proxy")
    progress = Test("sim/single-faults", ["build/opt/tests/sim/sim_cluster", "--single-faults"],
                    SIM_TIMEOUT_S)
    acts = Test("sim/operator-acts", [progress.command[0], "--operator-acts", "--step", "61"],
                SIM_TIMEOUT_S)
    pairs = Test("sim/fault-pairs", [progress.command[0], "--fault-pairs", "--step", "181"],
                 SIM_TIMEOUT_S)
    shared = Test("sim/shared-faults", [progress.command[0], "--shared-faults", "--step", "23"],
                  SIM_TIMEOUT_S)
    return [jepsen, *quick_e2e_tests(), progress, acts, pairs, shared,
            *sim_tests("opt", QUICK_SEEDS, QUICK_SCENARIOS),
            *(test for test in unit_tests("opt") if test.name not in SLOW_UNITS)]
