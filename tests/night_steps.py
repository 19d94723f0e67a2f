"""The steps of `make night`: the searches, and every test and benchmark that CI does not run."""
import os
import shutil
from dataclasses import dataclass, field
from pathlib import Path

from cores import usable_cores
from programs import ROOT

ASAN = "build/asan/tests/"
RANDOM = {"CRAFT_SEED": "SEED", "CRAFT_RUNS": "COUNT", "CK_TIMEOUT_MULTIPLIER": "60"}
SEEDS = ["--seed", "SEED", "--seeds", "COUNT"]
JOBS = ["--jobs", str(usable_cores())]
JAVA = "java mvn"


@dataclass
class Step:
    """A search, which has seeds or a fuzzer, never ends. Other steps run once for each commit."""

    name: str
    command: list[str]  # SEED and COUNT stand for the seeds of a run, in `env` too
    seeds: int = 0  # of a run
    env: dict[str, str] = field(default_factory=dict)
    needs: str = ""  # "root", and programs that the step does not install
    hours_max: float = 2
    parts: str = ""  # more names that select it

    @property
    def is_fuzzer(self) -> bool:
        return self.name.startswith("fuzz-")

    @property
    def is_search(self) -> bool:
        return self.seeds > 0 or self.is_fuzzer

    def missing(self) -> list[str]:
        return [need for need in self.needs.split()
                if not (os.geteuid() == 0 if need == "root" else shutil.which(need))]


def target(name: str, needs: str = "", hours_max: float = 2, parts: str = "") -> Step:
    return Step(name, ["make", name], needs=needs, hours_max=hours_max, parts=parts)


def end_to_end(name: str, needs: str = "", **env: str) -> Step:
    return Step(name, ["/usr/bin/python3", f"tests/e2e/test_{name.replace('-', '_')}.py"],
                needs=needs, env={"CRAFT_BIN": "build/opt/bin", **env})


def partition_test(name: str, options: str, needs: str = "") -> Step:
    return Step("jepsen-" + name, ["tests/night_jepsen.py", "SEED", "--only", "--rate", "40",
                                   *options.split()], 1, needs=f"root {needs}")


def fuzzers() -> list[Step]:
    names = [file.removesuffix(".c") for file in sorted(os.listdir(f"{ROOT}/tests/fuzz"))
             if file.startswith("fuzz_") and file.endswith(".c")]
    return [Step(name.replace("_", "-"), ["build/fuzz/tests/fuzz/" + name]) for name in names]


def migrations() -> list[Step]:
    rules = Path(ROOT, "scripts/make/tests.mk").read_text().replace("\\\n", " ")
    names = rules.split("\nMIGRATIONS ?=")[1].partition("\n")[0].split()
    return [Step("e2e-migrate-" + name.replace("_", "-"),
                 ["make", "e2e-migrate", f"MIGRATIONS={name}"], needs=JAVA) for name in names]


LAST_REPLICA = "jepsen/run --replay jepsen/schedules/last-replica"
STEPS = [
    Step("quorums", [ASAN + "sim/sim_raft", *SEEDS], 20000),
    # A run is long enough to need every aimed fault (SIM_LONG_SEARCH_RUNS).
    Step("clusters", ["build/opt/tests/sim/sim_cluster", *SEEDS, *JOBS], 3000),
    Step("clusters-asan", [ASAN + "sim/sim_cluster", *SEEDS, *JOBS], 200),
    Step("elections", ["build/opt/tests/sim/sim_elections", "--states", "5000000"]),
    Step("single-faults", ["build/opt/tests/sim/sim_cluster", "--single-faults", *SEEDS, *JOBS],
         1000),
    Step("fault-pairs", ["build/opt/tests/sim/sim_cluster", "--fault-pairs", *SEEDS, *JOBS], 18000),
    Step("shared-faults", ["build/opt/tests/sim/sim_cluster", "--shared-faults", *SEEDS, *JOBS],
         3780),
    Step("operator-acts", ["build/opt/tests/sim/sim_cluster", "--operator-acts", *SEEDS, *JOBS],
         1000),
    Step("mirror-stops", ["build/opt/tests/unit/sim/house/test_mirror_stops"], 1,
         {"CRAFT_SEED": "SEED", "CRAFT_EVERY": "1", "CK_DEFAULT_TIMEOUT": "1800"}),
    Step("mirror-history", ["build/opt/tests/unit/sim/house/test_mirror_history"], 1,
         {"CRAFT_SEED": "SEED"}),
    Step("partitions", [ASAN + "unit/broker/test_partition_sim", "--seeds", "COUNT", "SEED"],
         20000),
    Step("groups", [ASAN + "unit/broker/test_group_random"], 100, RANDOM),
    Step("transactions", [ASAN + "unit/broker/test_txn_random"], 100, RANDOM),
    Step("histories", ["/usr/bin/python3", "tests/e2e/test_histories.py"], 1000,
         {**RANDOM, "CRAFT_BIN": "build/asan/bin"}),
    *fuzzers(),
    Step("jepsen-matrix", ["tests/night_jepsen.py", "SEED"], 1),
    Step("java-jepsen", ["tests/night_jepsen.py", "SEED", "--java"], 1, needs=f"root {JAVA}"),
    partition_test("dns", "--nemesis dns --workload txn --profile single --time-limit 120"),
    partition_test("admin", "--nemesis admin --workload append,txn --draw --bin build/asan/bin"),
    partition_test("admin-kills", "--nemesis admin,kill,term --workload append,txn,compact,queue "
                   "--draw --bin build/asan/bin"),
    partition_test("one-broker", "--brokers 1 --workload append,txn,queue"),
    partition_test("two-brokers", "--brokers 2 --workload append,txn,queue"),
    Step("shown-loss", ["sh", "-c", f"{LAST_REPLICA} && {LAST_REPLICA} --set min.insync.replicas=1 "
                        "--set unclean.leader.election.enable=true | grep '^INVALID  retained'"]),
    partition_test("blackout", "--nemesis blackout --workload append,txn --with java "
                   "--kinds late-broker,late-broker-no-elr", JAVA),
    partition_test("blackout-idle", "--nemesis blackout --workload append,txn "
                   "--kinds idle,idle-no-elr"),
    partition_test("blackout-disk", "--nemesis blackout --workload append "
                   "--kinds new-disk,new-disk-no-elr"),

    Step("older-releases", ["sh", "-c", "tests/e2e/released/builds.py && tests/run.py "
                            "e2e/test_released_nodes e2e/test_journal e2e/test_migrate_checks "
                            "e2e/test_old_image e2e/test_migrate_rolling e2e/test_mirror"],
         env={"CRAFT_ALL_RELEASES": "1"}),
    target("test-all"),
    Step("restart-orders", ["tests/run.py", "e2e/test_restart_orders"],
         env={"CRAFT_ALL_ORDERS": "1"}),
    target("check-analyzer"),
    target("test-races"),
    target("test-prometheus"),
    target("test-browser"),
    Step("clients", ["make", "e2e-clients"], parts="e2e-clients"),
    Step("karapace", ["tests/clients/companions.py", "karapace"], needs="karapace",
         env={"CRAFT_BIN": "build/opt/bin"}),  # no registry has a build that runs
    target("e2e-java", JAVA,
           parts="java-tools java-directories java-permissions java-streams e2e-java-settings"),
    target("e2e-java-names", JAVA),
    target("e2e-upstream", f"{JAVA} javac"),
    *migrations(),
    Step("migration-matrix", ["make", "e2e-migrate", "MATRIX=all"], needs=f"{JAVA} nft"),
    target("e2e-s3", "micromamba"),
    target("test-active-directory", "root"),
    target("test-package", "root"),
    target("test-dist", "root micromamba java"),
    target("test-systemd", f"root {JAVA}"),
    Step("jepsen-package", ["make", "test-jepsen-package"], needs="root"),
    target("test-image", "root"),
    target("test-kubernetes", "root micromamba"),
    target("test-engine", "root micromamba"),
    target("test-debian13", "root"),
    target("test-newest", "root micromamba"),
    target("test-arm64"),
    target("jepsen-power", "root"),
    target("jepsen-lasting", "root"),
    target("jepsen-migrate", f"root {JAVA}"),
    Step("planted-raft", ["tests/sim/plants.sh", "raft"]),
    Step("planted-partition", ["tests/sim/plants.sh", "partition"]),
    Step("planted-rolling", ["tests/sim/plants.sh", "rolling"]),
    Step("planted-cluster", ["make", "sim-mutants"]),
    target("jepsen-mutants", "root"),
    end_to_end("advice", CRAFT_ALL_ADVICE="1"),
    end_to_end("advice-mirrors", CRAFT_ALL_ADVICE="1"),
    Step("fetch-lanes", ["build/opt/tests/unit/sim/house/test_fetch_lanes"],
         env={"CRAFT_ALL_CELLS": "1"}),
    end_to_end("cli-bad-day", CRAFT_ALL_COMMANDS="1"),
    end_to_end("exchanged-addresses", CRAFT_ALL_EXCHANGES="1"),
    end_to_end("start-order", CRAFT_START_ORDER_S="600"),
    end_to_end("networks", CRAFT_ALL_NETWORKS="1"),
    end_to_end("many-topics"),
    end_to_end("manual", "root"),
    end_to_end("mirror-faults"),
    end_to_end("exactly-once", CRAFT_EXACTLY_ONCE_S="600"),
    end_to_end("full-speed", CRAFT_FULL_SPEED_S="3600"),
    target("jepsen"),
    target("jepsen-soak", hours_max=4),
    target("e2e-java-faults", f"root {JAVA}"),

    Step("busy-cores", ["make", "bench-burn"]),
    Step("large-log", ["make", "bench-large-log"]),
    target("bench", hours_max=4, parts="bench-queue bench-stalls bench-tiered-leader"),
    *(target("bench-" + name) for name in ("cores", "takeover", "metadata", "scale",
                                           "crowd", "records", "clean", "jepsen", "etcd")),
    *(target("bench-" + name, "valgrind") for name in ("idempotence", "growth", "acls", "metrics")),
    target("bench-migrate", JAVA),
    target("bench-migrate-pause", JAVA),
    target("bench-peer", JAVA),
]
