"""The steps of the night that are partition tests, or inject bugs. See night_steps.py."""
from typing import Any

from night_step import JAVA, NODES, Small, Step, in_parts, target

READY = "jepsen-ready"


def partition_test(name: str, options: str, if_small: str, shows: str, seconds: int = 0,
                   **more: Any) -> Step:
    more = {"builds": READY, "needs": "root", "small": Small(seconds) if seconds else None} | more
    return Step("jepsen-" + name, f"tests/night_jepsen.py SEED --only {options} --small {if_small}",
                shows, seeds=1, **more)


def admin_test(name: str, options: str, if_small: str, shows: str, seconds: int) -> Step:
    """CI has no nodes with sanitizers at hand."""
    return partition_test(name, f"--rate 40 {options} --draw --bin build/asan/bin",
                          f"{if_small} --bin build/opt/bin", shows, builds=f"{READY} asan:all",
                          small=Small(seconds, builds=READY))


def blackout(name: str, options: str, if_small: str, shows: str, seconds: int = 0,
             **more: Any) -> Step:
    return partition_test(name, f"--rate 40 --nemesis blackout {options}",
                          f"{if_small} --set craft.unclean.recovery.wait.ms=5000", shows, seconds,
                          **more)


# `make jepsen`, one workload at a time. At the small size they share the families of faults that no
# other small step and no smoke test has: the options, and the seconds.
WORKLOADS = {"append": ("--nemesis store,unclean", 35),
             "txn": ("--nemesis damage,freeze", 24),
             "retention": ("--nemesis clock,log-dirs", 23),
             "compact": ("--nemesis rot,delay", 24),
             "eos": ("--nemesis restore,loss", 33),
             "queue": ("--nemesis term,starve", 25),
             "registers": ("--nemesis blip,membership", 22),
             "topics": ("--nemesis disk,shared", 22),
             "offsets": ("--nemesis restart,away", 20)}
# `make jepsen-lasting`, in two halves: the families, and the options of the small size.
LASTING = {"network": ("partition,partial,loss,delay,starve,clock,disk,rot",
                       "--nemesis partial --kinds leader-from-followers"),
           "stops": ("kill,term,pause,restart,power", "--nemesis kill --kinds leader")}
LAST_REPLICA = "jepsen/run --replay jepsen/schedules/last-replica --out build/jepsen/last-replica"
UNSAFE = "--set min.insync.replicas=1 --set unclean.leader.election.enable=true"
PARTITION_TESTS = [
    *(partition_test(name, f"--workload {name} --nemesis all --draw --time-limit 450", if_small,
                     f"The workload `{name}` is valid under every family of faults that goes with "
                     "its drawn features.", seconds,
                     ci="`make jepsen-smoke`" * (name in ("append", "txn")), parts="jepsen")
      for name, (if_small, seconds) in WORKLOADS.items()),
    Step("jepsen-matrix", "tests/night_jepsen.py SEED --small --nemesis term --time-limit 8",
         "Each workload is valid with each combination of its switches.", small=Small(23),
         builds=READY, seeds=1),
    Step("java-jepsen", "tests/night_jepsen.py SEED --java --small --workload txn --with java "
         "--nemesis term --time-limit 30", "The same with the Java client among the features.",
         builds=READY, seeds=1, needs=f"root {JAVA}"),
    target("jepsen-soak", "Drawn tests in a row are valid.", READY, small=Small(31), seeds=7,
           env={"CRAFT_SEED": "SEED", "SOAK": "--minutes 21"}),
    partition_test("dns", "--rate 40 --nemesis dns --workload txn --profile single "
                   "--time-limit 120", "--time-limit 8",
                   "Transactions survive faults of name resolution.", 19),
    Step("jepsen-once", "tests/jepsen_once.py SEED",
         "In 100,000 transactions of impatient librdkafka clients, under late requests, lost "
         "responses, moves, kills and pauses, no committed record is missing and no aborted one is "
         "visible.", small=Small(34), builds=READY, seeds=100, needs="root"),
    Step("jepsen-once-cloud", "tests/jepsen_once.py --cloud SEED",
         "The same with syncs of over 1 ms, where brokers hold requests and fetch beside a sync.",
         small=Small(34), builds=READY, seeds=100, needs="root"),
    Step("jepsen-once-long", "tests/jepsen_once.py --long SEED",
         "The same in 20,000 transactions, also of steady producers, under cuts, pauses and "
         "withheld connections of 5 to 120 s.", small=Small(45), builds=READY, seeds=100,
         needs="root"),
    partition_test("long-cuts", "--replay long-cuts",
                   "--replay= --workload txn --with steady --nemesis partition",
                   "No marker that a long cut has delayed ends a later transaction.", 24),
    partition_test("long-cuts-queue", "--replay long-cuts --workload queue --with=",
                   "--replay= --nemesis partition",
                   "No request that a long cut has delayed resets a share group.", 24),
    partition_test("long-cuts-topics", "--replay cut-from-controllers --time-limit 100",
                   "--replay= --workload topics --nemesis partition",
                   "No request that a long cut has delayed deletes a new topic.", 22),
    partition_test("withhold", "--rate 40 --nemesis withhold,pause,kill --workload topics,queue",
                   "--workload topics --nemesis withhold",
                   "Requests between nodes that arrive minutes late change no topic or queue.", 22),
    partition_test("late", "--nemesis late,mute,move,kill --workload append,txn,eos --draw",
                   "--workload append --nemesis late,mute",
                   "Late requests and lost responses lose and duplicate nothing.", 21),
    admin_test("admin", "--nemesis admin --workload append,txn", "--workload append",
               "Admin operations under load lose nothing.", 30),
    admin_test("admin-kills", "--nemesis admin,kill,term --workload append,txn,compact,queue",
               "--workload txn", "The same while nodes are killed.", 32),
    partition_test("one-broker", "--rate 40 --brokers 1 --workload append,txn,queue",
                   "--workload txn --nemesis kill --time-limit 8",
                   "A cluster of one broker is valid under faults.", 21),
    partition_test("two-brokers", "--rate 40 --brokers 2 --workload append,txn,queue",
                   "--workload append --nemesis kill --time-limit 8",
                   "A cluster of two brokers is valid under faults.", 21),
    blackout("blackout", "--workload append,txn --with java --kinds late-broker,late-broker-no-elr",
             "--workload txn --time-limit 70",
             "Nothing is lost if a broker returns late from a blackout.", needs=f"root {JAVA}"),
    blackout("blackout-idle", "--workload append,txn --kinds idle,idle-no-elr",
             "--workload txn --kinds idle --time-limit 35",
             "An idle cluster loses nothing in a blackout.", 68),
    blackout("blackout-disk", "--workload append --kinds new-disk,new-disk-no-elr",
             "--kinds new-disk-no-elr --time-limit 25",
             "Nothing is lost if a broker returns from a blackout with a new disk.", 48),
    target("jepsen-power", "Power cuts on ext4 and XFS lose nothing.", READY, small=Small(50),
           needs="root"),
    *(Step("jepsen-lasting-" + name, f"make jepsen-lasting 'JEPSEN_LASTING=--nemesis {families}'",
           f"Clients progress, and `craft doctor` names the fault: {families.replace(',', ', ')}.",
           small=Small(61, f"make jepsen-lasting 'JEPSEN_LASTING={if_small}'"), builds=READY,
           needs="root") for name, (families, if_small) in LASTING.items()),
    *(Step("jepsen-migrate-" + release, f"make jepsen-migrate RELEASE={release}",
           f"A rolling migration from Apache Kafka {release} on ZooKeeper is valid under faults.",
           builds=READY, needs=f"root {JAVA}") for release in ("2.8.2", "3.9.1")),
    target("e2e-java-faults", "craft and Apache Kafka meet the same faults, side by side.", READY,
           needs=f"root {JAVA}", env={"FAULTS": "--minutes 30"}),
    Step("jepsen-package", "make test-jepsen-package",
         "The packaged partition tests run without root, on a running cluster, and over SSH.",
         small=Small(57), builds=READY, needs="root"),
    Step("shown-loss", f'sh -c "{LAST_REPLICA}-safe & {LAST_REPLICA}-unsafe {UNSAFE} | '
         "grep '^INVALID  retained' && wait $!\"",
         "One schedule is valid with the defaults, and loses records with unsafe settings.",
         small=Small(61), builds=READY),
    Step("jepsen-survey", "tests/jepsen_survey.py craft_", "The survey finds no loss with the "
         "defaults, the predicted ones with weaker settings, and its advice removes them.",
         small=Small(65, "tests/jepsen_survey.py without_syncs"), builds=f"{READY} {NODES}",
         needs="root"),
    Step("java-survey", "tests/jepsen_survey.py java_",
         "The same with the Java client and with Apache Kafka, whose settings `--like` copies.",
         builds=f"{READY} {NODES}", needs=f"root {JAVA}"),
    *in_parts(2, "jepsen-mutants", "make jepsen-mutants",
              "The partition tests find each injected bug.", small=Small(60), builds=READY,
              needs="root", env={"PLANT": "--jobs 3"}, may_skip="only the simulators find it"),
]

SIM = "build/opt/tests/sim/"
INJECTED_BUGS = [
    Step("planted-cluster", "make sim-mutants", "The cluster simulator finds each injected bug.",
         "an eighth of the bugs",
         builds=f"{SIM}sim_cluster {SIM}sim_elections {SIM}sim_voters {SIM}sim_producers"),
    *(Step("planted-" + core, "tests/sim/plants.sh " + core,
           f"The simulator of {what} finds each injected bug.", small=Small(8), builds=program)
      for core, what, program in (
          ("raft", "the quorum", f"{SIM}sim_raft {SIM}sim_voters"),
          ("partition", "one partition", "build/opt/tests/unit/broker/test_partition_sim"),
          ("rolling", "the rolling migration", "build/opt/tests/unit/migrate/test_bridge_sim"))),
]
