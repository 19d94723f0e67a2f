#!/usr/bin/python3
"""Injects known bugs into brokers and controllers, and says how long it takes to find each.

`make jepsen-mutants` builds what it needs and calls it. The patches are those of the simulators, in
tests/sim, and those of jepsen/plants. jepsen/run puts a cluster with the bug through the faults
that the table below names, until its verdict is "invalid".

Some mistakes show only when several things happen in their order. For those jepsen/schedules has
the faults and their times, as jepsen/run --replay reads them. A schedule names nodes; who leads
what is drawn anew in each test, and a third of the partitions goes through what it is about.
"""
import contextlib
import os
import re
import signal
import subprocess
import sys
import time
from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "tests"))
from injection import Bug, Escaped, options, run_all  # noqa: E402
from size import IS_SMALL, part  # noqa: E402

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(HERE)
PLANTS = os.path.join(ROOT, "tests/sim")
OUT = os.path.join(ROOT, "build/jepsen-mutants")
PROGRAMS = os.path.join(ROOT, "build/opt/bin")
INVALID = 1
SCHEDULES = os.path.join(HERE, "schedules")
# Short faults, and brokers that are missed soon, so that leaders come and go.
DRAWN = ("--profile brief --time-limit 40 --final-time-limit 60 --rate 500 "
         "--set broker.session.timeout.ms=3000 --set broker.heartbeat.interval.ms=500").split()

# What a test has to do to show it: patch, arguments of jepsen/run or the name of a schedule.
# A test with --draw has a --seed of its own, for all tries: one that draws the features it needs.
APPEND = "--workload append --nemesis kill,partition,pause"
QUEUE = "--workload queue --nemesis= --rate 100 --time-limit 20"
# Few clients, since on a busy machine a transaction is aborted before its batch is sent.
RESETS = "--workload txn --kinds reset --with aborts --clients 1 --concurrency 3 --rate 100"
WITHHELD = "--nemesis withhold --kinds reset --rate 30"
BLACKOUT = ("--nemesis blackout --kinds late-broker --rate 40 --time-limit 70 "
            "--set craft.unclean.recovery.wait.ms=5000")
MISTAKES = {
    "partition_plants/07-acknowledges-before-the-isr": f"{APPEND} --rate 200",
    "partition_plants/16-cuts-too-little": "quick-elections",
    "cluster_plants/08-replies-before-commit": "controllers-alone",
    "cluster_plants/18-acknowledges-before-the-flush":
        "--workload append --nemesis power",
    "cluster_plants/80-journal-commit-is-not-synced":
        "--workload append --nemesis power",
    "cluster_plants/82-journal-is-recycled-without-syncs":
        "--workload append --nemesis power --set craft.journal.bytes=65536",
    "cluster_plants/160-lost-segment-end-taken-for-compaction":
        "--workload compact --nemesis power-roll --unsynced --file-system xfs --rate 40",
    "cluster_plants/19-old-leader-keeps-acknowledging": APPEND,
    "cluster_plants/20-consumers-read-to-the-log-end":
        "--workload append --nemesis partition,pause",
    "cluster_plants/22-no-divergence-check": APPEND,
    "cluster_plants/23-commits-are-answered-early": "coordinators-alone",
    "cluster_plants/24-takes-over-without-loading": "--workload offsets --nemesis term,kill",
    "cluster_plants/28-leader-serves-before-it-knows": "new-leader-alone",
    "cluster_plants/29-epochs-of-cut-records-stay": "quick-elections",
    "cluster_plants/41-aborted-list-begins-late": "closed-then-killed",
    "cluster_plants/16-goes-on-after-a-failed-sync": "failed-syncs",
    "cluster_plants/45-retention-by-time-of-the-first-record":
        "--workload retention --nemesis term --rate 200",
    "cluster_plants/56-tombstones-go-at-once": "controller-clock",
    "cluster_plants/180-follower-applies-its-own-retention": "follower-clock",
    "cluster_plants/181-leader-trusts-its-clock": "leader-clock",
    "cluster_plants/60-tombstones-go-while-a-replica-is-away":
        "--workload compact --nemesis away --rate 200",
    "cluster_plants/67-aborted-offsets-count":
        "--workload txn --nemesis= --with groups,aborts,crashes --rate 40",
    "cluster_plants/95-second-batch-of-a-transaction-is-refused":
        "--workload txn --nemesis= --rate 40 --time-limit 10",
    "cluster_plants/106-any-directory-ends-the-broker": "second-directory-fails",
    "cluster_plants/68-init-does-not-fence": "--workload txn --nemesis term --with zombies",
    "cluster_plants/1700-late-marker-counts": f"--workload txn --with steady {WITHHELD}",
    "cluster_plants/1701-late-envelope-counts": f"--workload topics {WITHHELD}",
    "cluster_plants/1702-late-share-deletion-counts": "withheld-connections",
    "cluster_plants/1707-forwarding-outlives-its-client": "cut-from-controllers",
    "cluster_plants/q01-lock-expires-early": QUEUE,
    "cluster_plants/q04-anyone-acknowledges": QUEUE,
    "cluster_plants/q07-gives-up-one-delivery-early": QUEUE,
    "cluster_plants/q09-aborted-records-are-delivered": QUEUE,
    "cluster_plants/q08-new-leader-forgets-counts":
        "--workload queue --nemesis term,kill --rate 100",
    "cluster_plants/t02-local-copy-goes-early": "store-outage",
    "cluster_plants/t05-unclean-leader-is-not-rebuilt": "--workload append --nemesis unclean",
    "cluster_plants/t06-aborted-list-is-dropped":
        "--workload txn --nemesis= --with tiered,aborts --rate 100 --time-limit 20",
    "cluster_plants/t03-older-epochs-are-not-swept":
        "--workload append --nemesis term --with tiered --rate 100",
    "jepsen/01-each-abort-reads-the-index": "--workload txn --nemesis= --draw --seed 9",
    "jepsen/02-a-move-ends-with-all-aborts": "--workload txn --nemesis log-dirs --draw --seed 9",
    "jepsen/03-main-loop-makes-late-writes":
        "--workload retention --nemesis freeze --draw --seed 26",
    "jepsen/04-any-log-loses-its-beginning": "--workload append --nemesis term",
    "jepsen/05-crashes-at-sigterm": "--workload append --nemesis restart --time-limit 15",
    "jepsen/06-transactions-never-time-out": "abandoned-transactions",
    "jepsen/07-copies-stop-after-a-failure": "--workload append --nemesis store --rate 100",
    "jepsen/08-intact-replica-sends-damage":
        "--workload append --nemesis rot --rate 100 --time-limit 20",
    "jepsen/09-follower-changes-a-timestamp":
        "--workload append --nemesis= --with tiered --rate 100 --time-limit 20",
    "jepsen/10-follower-changes-a-value":
        "--workload append --nemesis= --with tiered --rate 40 --time-limit 15",
    "jepsen/11-coordinator-keeps-an-older-offset": "controller-paused",
    "jepsen/12-followers-retain-for-less":
        "--workload retention --nemesis= --rate 40 --time-limit 20 "
        "--set log.initial.task.delay.ms=1000",
    "jepsen/13-open-transactions-are-read": "--workload txn --nemesis= --rate 200 --time-limit 15",
    "jepsen/14-retry-is-stored-again":
        "--workload append --nemesis pause,kill --with batches --rate 100",
    "jepsen/15-group-resumes-one-record-early":
        "--workload append --nemesis= --with groups,crashes --rate 40 --time-limit 30",
    "jepsen/16-main-loop-reads-a-snapshot":
        "--workload append --nemesis= --with snapshots,slow-disks --rate 40 --time-limit 15",
    "jepsen/17-batch-without-a-producer-id-is-dropped":
        "--workload append --nemesis= --no-idempotent --rate 100 --time-limit 15",
    "jepsen/18-new-leader-forgets-finished-records":
        "--workload queue --nemesis term,kill --rate 100",
    "jepsen/19-leader-denies-a-committed-offset":
        "--workload append --nemesis= --with groups,crashes --rate 40 --time-limit 30",
    "jepsen/20-redirected-consumer-stays": "isolated-twice",
    "jepsen/21-delete-records-takes-one-more": "--workload append --nemesis admin --rate 40",
    "jepsen/22-recovery-ends-at-the-recovery-point": f"--workload append {BLACKOUT}",
    "jepsen/23-recovery-forgets-aborts": f"--workload txn {BLACKOUT}",
    "jepsen/24-a-denial-is-ignored":
        "--workload append --nemesis= --with secure --rate 40 --time-limit 10",
    "jepsen/25-sweep-takes-listed-segments":
        "--workload append --nemesis= --with tiered --rate 40 --time-limit 20",
    "jepsen/26-reused-sequence-is-a-retry": f"{RESETS} --nemesis mute",
    "jepsen/27-late-end-ends-the-next-transaction": f"{RESETS} --nemesis late",
    "jepsen/28-abort-of-nothing-is-fatal": "--workload txn --nemesis move,mute --time-limit 20",
}
# Those that count as found only by this anomaly, a regular expression.
ANOMALIES = {
    "cluster_plants/95-second-batch-of-a-transaction-is-refused": "got unknown-producer-id",
    "cluster_plants/180-follower-applies-its-own-retention": "removed-early",
    "cluster_plants/181-leader-trusts-its-clock": "removed-early|not-retained",
    "cluster_plants/1700-late-marker-counts": "G1a|not-retained",
    "cluster_plants/1701-late-envelope-counts": "not-linearizable",
    "cluster_plants/1702-late-share-deletion-counts": "earlier start offsets",
    "cluster_plants/1707-forwarding-outlives-its-client": "not-linearizable",
    "jepsen/01-each-abort-reads-the-index": "main loop",
    "jepsen/02-a-move-ends-with-all-aborts": "main loop",
    "jepsen/03-main-loop-makes-late-writes": "main loop",
    "jepsen/05-crashes-at-sigterm": "nodes:",
    "jepsen/07-copies-stop-after-a-failure": "is not copied",
    "jepsen/10-follower-changes-a-value": "wrong-record",
    "jepsen/11-coordinator-keeps-an-older-offset": "wrong-resume",
    "jepsen/12-followers-retain-for-less": "removed-early",
    "jepsen/13-open-transactions-are-read": r"G1c(?![^()]*\))",  # not in brackets
    "jepsen/14-retry-is-stored-again": "duplicate",
    "jepsen/15-group-resumes-one-record-early": "wrong-resume",
    "jepsen/16-main-loop-reads-a-snapshot": "main loop of controller",
    "jepsen/18-new-leader-forgets-finished-records": "redelivered",
    "jepsen/19-leader-denies-a-committed-offset": "wrong-resume",
    "jepsen/20-redirected-consumer-stays": "had no read",
    "jepsen/21-delete-records-takes-one-more": "not-retained|poll-skip",
    "jepsen/22-recovery-ends-at-the-recovery-point": "not-retained",
    "jepsen/23-recovery-forgets-aborts": "G1a",
    "jepsen/24-a-denial-is-ignored": "an ACL denies",
    "jepsen/25-sweep-takes-listed-segments": "lacks the object",
    "jepsen/26-reused-sequence-is-a-retry": "not-retained",
    "jepsen/27-late-end-ends-the-next-transaction": "G1a|not-retained",
    "jepsen/28-abort-of-nothing-is-fatal": "invalid-txn-state",
}
# In these tests the harness runs and is stopped by turns, for so many seconds (lag.py).
ALWAYS_LATE = 2, 1  # excuses every missed deadline, and nothing else
NEARLY_LATE = 14, 2  # 4 s in 30 excuse nothing
ONCE_LATE = 35, 2  # once in each lasting fault: a stall outlasts the excuse
LATE = {MISTAKES[name]: turns for name, turns in {
    "partition_plants/07-acknowledges-before-the-isr": ALWAYS_LATE,
    "jepsen/04-any-log-loses-its-beginning": ALWAYS_LATE,
    "jepsen/05-crashes-at-sigterm": ALWAYS_LATE,
    "jepsen/07-copies-stop-after-a-failure": NEARLY_LATE,
    "jepsen/14-retry-is-stored-again": ALWAYS_LATE,
    "jepsen/20-redirected-consumer-stays": ONCE_LATE,
    "jepsen/24-a-denial-is-ignored": ALWAYS_LATE,
    "jepsen/25-sweep-takes-listed-segments": ALWAYS_LATE,
}.items()}
# All that run with CRAFT_SIZE=small: they need no fault, and the first test finds them.
QUICKEST = ["cluster_plants/95-second-batch-of-a-transaction-is-refused",
            "jepsen/17-batch-without-a-producer-id-is-dropped"]
# Schedules that once made a test INVALID. They run with the tests that have no bug.
SOUND = ["first-address-is-wrong", "old-copy-then-power", "proposed-member"]
# Those that only the simulators find, and why.
HIDDEN = {
    "partition_plants/01-truncates-to-high-watermark":
        "the follower has the records again a millisecond later, and would have to lead before",
    "partition_plants/18-proposed-members-fill-the-isr":
        "the proposed member has the records, and nearly always takes over before they are lost",
    "cluster_plants/40-late-ends-count":
        "it takes protocol 2, and an EndTxn that arrives after its retry and within the next "
        "transaction",
}


def patch_of(name: str) -> str:
    if name.startswith("jepsen/"):
        return os.path.join(HERE, "plants", os.path.basename(name) + ".patch")
    return os.path.join(PLANTS, name + ".patch")


def hold_up(run: subprocess.Popen[str], stopped_s: int) -> None:
    """Stops the harness for a moment. It is the grandchild of jepsen/run (isolate.py)."""
    pid = run.pid
    with contextlib.suppress(OSError, IndexError):  # it is starting or ending
        for _ in range(2):
            with open(f"/proc/{pid}/task/{pid}/children", encoding="utf-8") as children:
                pid = int(children.read().split()[0])
        os.kill(pid, signal.SIGSTOP)
        time.sleep(stopped_s)
        os.kill(pid, signal.SIGCONT)


def run_test(programs: str, test: str, seed: int, out: str) -> tuple[int, str]:
    """The exit status of jepsen/run, and what the verdict found."""
    words = [*DRAWN, *test.split()] if test.startswith("--") else \
        ["--replay", os.path.join(SCHEDULES, test)]
    run = subprocess.Popen([os.path.join(HERE, "run"), "--bin", programs, "--seed", str(seed),
                            "--out", out, *words], stdout=subprocess.PIPE,
                           stderr=subprocess.DEVNULL, text=True)
    while True:
        try:
            output, _ = run.communicate(timeout=LATE[test][0] if test in LATE else None)
            return run.returncode, "; ".join(re.findall(r"^INVALID +(.*)", output, re.M))
        except subprocess.TimeoutExpired:
            hold_up(run, LATE[test][1])


def has_false_alarm(number: int, test: str) -> bool:
    status, found = run_test(PROGRAMS, test, 1, os.path.join(OUT, "none", str(number)))
    if status == INVALID:
        print(f"FAIL no mistake, {test}: {found[:300]}", flush=True)
    return status == INVALID


def hunt(bug: Bug, tries: int) -> tuple[str, str]:
    (bug.dir / "craft").symlink_to(os.path.join(PROGRAMS, "craft"))
    bug.link("bin/craft-broker")
    bug.link("bin/craft-controller")
    for seed in range(1, tries + 1):
        status, found = run_test(str(bug.dir), MISTAKES[bug.name], seed, f"{OUT}/{bug.name}/result")
        if status == INVALID and re.search(ANOMALIES.get(bug.name, ""), found):
            return f"seed {seed}", found
    raise Escaped(f"not found in {tries} tests")


def main() -> None:
    parser = options(__doc__, jobs=1)
    parser.add_argument("--tries", type=int, default=5, help="seeds for each bug (%(default)s)")
    parser.add_argument("--part", type=part, default=slice(None), metavar="K/N",
                        help="only every Nth test, with its bugs")
    given = parser.parse_args()
    words = given.words or (QUICKEST if IS_SMALL else [""])

    def chosen(table: Iterable[str]) -> list[str]:
        return [name for name in table if any(word in name for word in words)]
    all_tests = sorted({*(MISTAKES[name] for name in chosen(MISTAKES)), *chosen(SOUND)})
    tests = all_tests[given.part]
    if not given.no_baseline:
        with ThreadPoolExecutor(given.jobs) as pool:
            if any(pool.map(has_false_alarm, map(all_tests.index, tests), tests)):
                sys.exit(1)
        print(f"ok   no mistake: nothing is found in {len(tests)} tests", flush=True)
    for name in chosen(HIDDEN):
        print(f"SKIPPED: {name}: only the simulators find it: {HIDDEN[name]}")
    run_all([Bug(Path(patch_of(name))) for name in chosen(MISTAKES) if MISTAKES[name] in tests],
            lambda bug: hunt(bug, given.tries), given.jobs, True, len(chosen(HIDDEN)))


if __name__ == "__main__":
    main()
