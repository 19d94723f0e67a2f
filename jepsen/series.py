"""What a page shows of a history: its writes, and single operations."""
import re
from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Iterator
from dataclasses import dataclass

from nemesis.fault import Fault
from refusals import ON_PURPOSE, SENT_KEY

# A line's fields, in whatever order they come.
FIELD = re.compile(r":(process|type|f|time|index) :?([\w-]+)")
ENDS = ("ok", "info", "fail")
REGISTER = "register"  # the key of all writes of registers: the controller serves them all
ABORTED = "aborted"


@dataclass
class Write:
    """An operation that sends records or changes a register. Reads are left out: an empty poll
    succeeds also while the cluster is down."""

    keys: set[str]
    invoked_s: float
    ended_s: float
    end: str  # of ENDS, or ABORTED: the client meant it to fail


@dataclass
class Met:
    """The operations that a fault met."""

    fault: Fault
    attempts: int  # that were in progress at some time during it
    acks: int  # that succeeded during it


def fields(line: str) -> dict[str, str]:
    """Type, process and function stand before the value, the time stands last."""
    found: dict[str, str] = {}
    for name, value in FIELD.findall(line):
        if name == "time" or name not in found:
            found[name] = value
    return found


def writes(history: str, of_registers: tuple[str, ...] = ("write", "cas")) -> list[Write]:
    """Returns them in the order of their invocation. One without an end lasts as long as the
    history. of_registers: the functions of a register that count."""
    found: list[Write] = []
    running: dict[str, Write] = {}  # by process
    time_s = 0.0
    with open(history, encoding="utf-8") as file:
        for line in file:
            op = fields(line)
            if "time" not in op or op.get("process") == "nemesis":
                continue
            time_s = int(op["time"]) / 1e9
            keys = {REGISTER} if op["f"] in of_registers else set(SENT_KEY.findall(line))
            if op["type"] == "invoke":
                running[op["process"]] = Write(keys, time_s, time_s, "info")
            elif write := running.pop(op["process"], None):
                write.keys |= keys
                write.ended_s, write.end = time_s, ABORTED if ON_PURPOSE in line else op["type"]
                found += [write] * bool(write.keys)
    for write in running.values():
        write.ended_s = time_s
        found += [write] * bool(write.keys)
    return sorted(found, key=lambda write: write.invoked_s)


def met(history: str, faults: list[Fault]) -> list[Met]:
    """Counts for each fault, in the order of their starts. The read of a register counts too,
    since it cannot succeed without the cluster."""
    found = writes(history, ("write", "cas", "read")) if faults else []
    invoked_s = [one.invoked_s for one in found]
    ended_s = sorted(one.ended_s for one in found)
    acked_s = sorted(one.ended_s for one in found if one.end == "ok")
    return [Met(fault, bisect_right(invoked_s, fault.to_s) - bisect_left(ended_s, fault.from_s),
                bisect_right(acked_s, fault.to_s) - bisect_left(acked_s, fault.from_s))
            for fault in sorted(faults, key=lambda fault: fault.from_s)]


def picked(history: str, indexes: Iterable[int]) -> Iterator[tuple[int, str, str]]:
    """Each of these indexes with its line, and the last invocation of that line's process."""
    wanted, invoked = set(indexes), {}
    if wanted:
        with open(history, encoding="utf-8") as file:
            for line in file:
                op = fields(line)
                if op.get("type") == "invoke":
                    invoked[op["process"]] = line
                if (index := int(op.get("index", -1))) in wanted:
                    yield index, line.strip(), invoked.get(op.get("process", ""), line)


def earliest_acks_s(history: str, indexes: Iterable[int]) -> dict[int, float]:
    """For the operations with these indexes. A send of several records ends with its last
    acknowledgement, so the others may have come as early as its invocation."""
    def is_burst(line: str) -> bool:
        return fields(line)["f"] == "send" and len(SENT_KEY.findall(line)) > 1
    return {index: int(fields(invocation if is_burst(line) else line)["time"]) / 1e9
            for index, line, invocation in picked(history, indexes)}


def operations(history: str, indexes: Iterable[int]) -> dict[int, str]:
    """The lines with these indexes."""
    return {index: line for index, line, _ in picked(history, indexes)}
