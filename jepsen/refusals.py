"""A producer that follows the protocol gets no fatal error (G-ORDER, G-TXN-ERROR).

librdkafka says which error has ended a producer. Under any fault, that may not be a wrong sequence
number or state, unless the cluster may have lost or forgotten what the producer wrote, or the
producer has left a gap itself: librdkafka before 2.3 does not survive the timeout of a record that
an attempt may have stored, if the partition has no leader then (docs/developers/transactions.md).

A client cannot see whether an exception allows another error of those kinds. These are checked in
the operations that no fault came near, of producers that have never had an error or a slow
operation.
"""
import re
from collections import defaultdict
from collections.abc import Iterable

from nemesis.fault import Fault

OPERATION = re.compile(r":process (\d+),? :type :(\w+),? :f :(?:send|poll|txn)\b.* :time (\d+)")
ERROR = re.compile(r':error (\[:[\w-]+|"[^":]*(?:: [\w.]+)?)')
FATAL = re.compile(r":fatal \[:(out-of-order-sequence-number|invalid-txn-state) ")
DIES_OF_GAP = re.compile(r':fatal \[:out-of-order\S+ "librdkafka (\d+)\.(\d+)')
POSSIBLY_STORED = "timed out, and possibly stored"
SURVIVES_GAPS = (2, 3)  # from this version of librdkafka on
ON_PURPOSE = "given up on purpose"
SENT_KEY = re.compile(r"\[:send (\d+) ")
# As librdkafka and the Java client name them.
OUT_OF_ORDER = re.compile("out-of-order-sequence-number|OutOfOrderSequence")
FENCED = re.compile(r":fenced$|producer-fenced|invalid-producer-epoch|ProducerFenced|"
                    "InvalidProducerEpoch")
INVALID_STATE = re.compile("invalid-txn-state|invalid-producer-id-mapping|unknown-producer-id|"
                           "InvalidTxnState|InvalidPidMapping|UnknownProducerId|"
                           "TransactionAbortable")
SLOW_S = 1  # below every timeout of the clients
AFTERMATH_S = 10  # of a fault


def is_forbidden(error: str, flags: list[str], had_faults: bool) -> bool:
    if FENCED.search(error):  # by a successor, or by its own delayed InitProducerId (X-UNKNOWN)
        return "--zombies" not in flags and not had_faults
    return bool(OUT_OF_ORDER.search(error) or INVALID_STATE.search(error))


def is_own_gap(line: str, gaps: set[str]) -> bool:
    """gaps: the keys to which this producer has written nothing since a record that was possibly
    stored has timed out under a fault."""
    found = DIES_OF_GAP.search(line)
    return found is not None and (int(found[1]), int(found[2])) < SURVIVES_GAPS and \
        not gaps.isdisjoint(SENT_KEY.findall(line))


def find(lines: Iterable[str], faults: list[Fault], flags: list[str], forgetful_s: float,
         threads: int) -> tuple[int, list[str]]:
    """How many operations were checked, and the forbidden errors. flags: of the clients.
    forgetful_s: from when on the cluster may have lost or forgotten what a producer wrote.
    threads: of all clients; a producer that survives its process goes on so many numbers later."""
    invoked_s: dict[str, float] = {}
    troubled: set[str] = set()
    gaps: defaultdict[int, set[str]] = defaultdict(set)  # by process
    checked, wrong = 0, []
    for line in lines:
        if not (found := OPERATION.search(line)):
            continue
        process, time_s = found[1], int(found[3]) / 1e9
        if found[2] == "invoke":
            invoked_s[process] = time_s
            continue
        error = ERROR.search(line) if ON_PURPOSE not in line else None
        if time_s - invoked_s[process] >= SLOW_S:
            troubled.add(process)
        earlier = [fault for fault in faults if fault.from_s <= time_s]
        met_fault = any(invoked_s[process] <= fault.to_s + AFTERMATH_S for fault in earlier)
        is_calm = process not in troubled and not met_fault
        is_remembered = time_s < forgetful_s and "--patient" not in flags
        checked += is_calm or is_remembered
        own_gaps = gaps[int(process)]
        if error and error[1] == "[:msg-timed-out":
            own_gaps.update(SENT_KEY.findall(line) if met_fault and POSSIBLY_STORED in line else ())
            if found[2] == "info" and ":fatal" not in line:
                gaps[int(process) + threads] = own_gaps
        elif found[2] == "ok":
            own_gaps.difference_update(SENT_KEY.findall(line))
        if is_calm and error and is_forbidden(error[1], flags, bool(earlier)):
            name = error[1].lstrip('[:"')
            wrong.append(f"process {process} got {name} at {time_s:.1f} s")
        elif is_remembered and (fatal := FATAL.search(line)) and not is_own_gap(line, own_gaps):
            wrong.append(f"process {process} got {fatal[1]} at {time_s:.1f} s, which was fatal")
        if error:
            troubled.add(process)
    return checked, wrong
