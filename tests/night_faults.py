"""The steps of the night that are partition tests, or inject bugs. See night_steps.py."""
from typing import Any

from night_step import AS_IN_CI, JAVA, Step, target


def partition_test(name: str, options: str, shows: str, needs: str = "",
                   builds: str = "", **more: Any) -> Step:
    return Step("jepsen-" + name, f"tests/night_jepsen.py SEED --only --rate 40 {options}", shows,
                builds=f"jepsen-ready {builds}", seeds=1, needs=f"root {needs}", **more)


LAST_REPLICA = "jepsen/run --replay jepsen/schedules/last-replica"
SMOKE = "`make jepsen-smoke`"
PARTITION_TESTS = [
    target("jepsen", "Every workload is valid under every family of faults.", "jepsen-ready",
           ci=SMOKE),
    Step("jepsen-matrix", "tests/night_jepsen.py SEED",
         "Each workload is valid with each combination of its switches.", SMOKE,
         builds="jepsen-ready", seeds=1),
    Step("java-jepsen", "tests/night_jepsen.py SEED --java", "The same with the Java client.",
         builds="jepsen-ready", seeds=1, needs=f"root {JAVA}"),
    target("jepsen-soak", "Drawn tests in a row are valid.", "jepsen-ready"),
    partition_test("dns", "--nemesis dns --workload txn --profile single --time-limit 120",
                   "Transactions survive faults of name resolution."),
    partition_test("admin", "--nemesis admin --workload append,txn --draw --bin build/asan/bin",
                   "Admin operations under load lose nothing.", builds="asan:all"),
    partition_test("admin-kills", "--nemesis admin,kill,term --workload append,txn,compact,queue "
                   "--draw --bin build/asan/bin", "The same while nodes are killed.",
                   builds="asan:all"),
    partition_test("one-broker", "--brokers 1 --workload append,txn,queue",
                   "A cluster of one broker is valid under faults."),
    partition_test("two-brokers", "--brokers 2 --workload append,txn,queue",
                   "A cluster of two brokers is valid under faults."),
    partition_test("blackout", "--nemesis blackout --workload append,txn --with java "
                   "--kinds late-broker,late-broker-no-elr",
                   "Nothing is lost if a broker returns late from a blackout.", JAVA),
    partition_test("blackout-idle", "--nemesis blackout --workload append,txn "
                   "--kinds idle,idle-no-elr", "An idle cluster loses nothing in a blackout."),
    partition_test("blackout-disk", "--nemesis blackout --workload append "
                   "--kinds new-disk,new-disk-no-elr",
                   "Nothing is lost if a broker returns from a blackout with a new disk."),
    target("jepsen-power", "Power cuts on ext4 and XFS lose nothing.", "jepsen-ready",
           needs="root"),
    target("jepsen-lasting", "Under each lasting fault, clients progress and `craft doctor` names "
           "the fault.", "jepsen-ready", needs="root"),
    target("jepsen-migrate", "A rolling migration from ZooKeeper is valid under faults.",
           "jepsen-ready", needs=f"root {JAVA}"),
    target("e2e-java-faults", "craft and Apache Kafka meet the same faults, side by side.",
           "jepsen-ready", needs=f"root {JAVA}"),
    Step("jepsen-package", "make test-jepsen-package",
         "The packaged partition tests run without root, on a running cluster, and over SSH.",
         builds="jepsen-ready", needs="root", rebuilds=True),
    Step("shown-loss", f'sh -c "{LAST_REPLICA} && {LAST_REPLICA} --set min.insync.replicas=1 '
         "--set unclean.leader.election.enable=true | grep '^INVALID  retained'\"",
         "One schedule is valid with the defaults, and loses records with unsafe settings.",
         builds="jepsen-ready"),
    target("jepsen-mutants", "The partition tests find each injected bug.", "jepsen-ready",
           needs="root"),
]

INJECTED_BUGS = [
    Step("planted-cluster", "make sim-mutants", "The cluster simulator finds each injected bug.",
         "an eighth of the bugs", builds="mutant-programs", env=AS_IN_CI),
    *(Step("planted-" + core, "tests/sim/plants.sh " + core,
           f"The simulator of {what} finds each injected bug.", builds="mutant-programs",
           env=AS_IN_CI)
      for core, what in (("raft", "the quorum"), ("partition", "one partition"),
                         ("rolling", "the rolling migration"))),
]
