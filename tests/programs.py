"""The test programs that there are, and what each asks of the machine."""
import glob
import os
import sys
from collections.abc import Iterator
from dataclasses import dataclass, field

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path.insert(0, os.path.join(ROOT, "scripts"))
from tree import make_values  # noqa: E402

OUT = os.path.join(ROOT, "build/test")
FUZZ_SECONDS = 25
SIM_SEEDS = {"sim_cluster": 40, "sim_raft": 1200}  # of the others:
SIM_SEEDS_USUAL = 2000

UNIT_TIMEOUT_S = 120
EMULATION_SLOWDOWN = 10
SIM_TIMEOUT_S = 300
PLANTS_TIMEOUT_S = 1200
E2E_TIMEOUT_S = 300
CLIENTS_TIMEOUT_S = 1200  # they are fetched and built in other languages

# End-to-end tests that say how long something takes: nothing runs beside them.
MEASURING = {"test_burn", "test_faults", "test_moves", "test_topics"}
# Those that compute, or start hundreds of programs; the others mostly wait.
BUSY = {"test_attack", "test_console", "test_names", "test_cluster_sh"}
# Those that only show something after minutes, or at a size that would disturb the others.
LONG = {"test_full_speed", "test_many_topics"}


@dataclass
class Test:
    """cores: how many of them it keeps busy; a cluster of a test mostly waits.
    asked: it runs only when words on the command line name it."""

    name: str
    command: list[str]
    timeout_s: float
    cores: float = 1
    asked: bool = False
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


def unit_tests() -> Iterator[Test]:
    values = make_values("UNIT_PROGRAMS", "EMULATOR", V=os.environ.get("CRAFT_VARIANT", "asan"))
    emulator = values["EMULATOR"].split()
    factor = EMULATION_SLOWDOWN if emulator else 1
    before = ["env", f"CK_TIMEOUT_MULTIPLIER={factor}", *emulator] if emulator else []
    for program in values["UNIT_PROGRAMS"].split():
        yield Test(program.split("/tests/", 1)[1], [*before, program], UNIT_TIMEOUT_S * factor)


def fuzz_tests() -> Iterator[Test]:
    for program in make_values("FUZZ_PROGRAMS", V="fuzz")["FUZZ_PROGRAMS"].split():
        test = Test(program.split("/tests/", 1)[1], [], FUZZ_SECONDS + 60)
        test.command = fuzz_command(program, FUZZ_SECONDS, test.dir,
                                    os.path.join(test.dir, "corpus"))
        yield test


def fuzz_command(program: str, seconds: int, found: str, corpus: str) -> list[str]:
    """Inputs that reach something new are kept in `corpus`, those that fail in `found`."""
    return [program, f"-max_total_time={seconds}", "-timeout=10", "-rss_limit_mb=2048",
            "-print_final_stats=1", f"-artifact_prefix={found}/", corpus]


def sim_tests() -> Iterator[Test]:
    for program in make_values("SIM_PROGRAMS", V="asan")["SIM_PROGRAMS"].split():
        seeds = SIM_SEEDS.get(os.path.basename(program), SIM_SEEDS_USUAL)
        yield Test(program.split("/tests/", 1)[1], [program, "--seeds", str(seeds)], SIM_TIMEOUT_S)
    cluster = make_values("O", V="asan")["O"] + "/tests/sim/sim_cluster"
    for path in sorted(glob.glob(os.path.join(ROOT, "tests/sim/scenarios/*.txt"))):
        name = os.path.basename(path).removesuffix(".txt")
        yield Test("sim/scenarios/" + name, [cluster, "--scenario", path], SIM_TIMEOUT_S)
    yield Test("sim/plants", ["tests/sim/plants.sh"], PLANTS_TIMEOUT_S, cores=2, asked=True)


def e2e_tests() -> Iterator[Test]:
    for path in sorted(glob.glob(os.path.join(ROOT, "tests/e2e/test_*.py"))):
        name = os.path.basename(path).removesuffix(".py")
        # Some go on for as long as they are told: CRAFT_EXACTLY_ONCE_S for test_exactly_once.
        asked_s = float(os.environ.get(f"CRAFT_{name.removeprefix('test_').upper()}_S", "0"))
        yield Test("e2e/" + name, ["/usr/bin/python3", path], E2E_TIMEOUT_S + asked_s,
                   cores=2 if name in MEASURING else 1 if name in BUSY else 0.5,
                   asked=name in LONG)


def client_tests() -> Iterator[Test]:
    """Foreign clients and tools come from other languages' registries."""
    asked = not os.environ.get("CRAFT_FOREIGN")
    yield Test("clients", ["tests/clients/run.py"], CLIENTS_TIMEOUT_S, cores=2, asked=asked)
    for name in "java_tools", "kafka_dirs", "kafka_permissions", "streams":
        yield Test(name, [f"tests/clients/{name}.py"], CLIENTS_TIMEOUT_S, cores=2, asked=asked)


def all_tests() -> list[Test]:
    return [*sim_tests(), *fuzz_tests(), *unit_tests(), *e2e_tests(), *client_tests()]
