"""What the faults that are not part of `all` can be combined with. The checks know nothing else."""
import argparse
from dataclasses import dataclass

from nemesis import OF_CLIENTS
from nemesis.blackout import BLACKOUT

PROFILES = ("jepsen", "storm", "brief")
BROKERS_MIN = 3
# The checks of the others take a quick operation for one that was sent only once.
WITH_RETRIES = ("append", "txn", "eos", "retention", "compact")


@dataclass(frozen=True)
class Allowed:
    workloads: tuple[str, ...]
    faults: tuple[str, ...]
    features: tuple[str, ...]
    switches: tuple[str, ...] = ()


SWITCHES = ("durable", "subscribe")
ALLOWED = {
    "admin": Allowed(("append", "txn", "compact", "queue"), ("kill", "term"),
                     ("batches", "codec", "aborts", "crashes", "snapshots", "combined"),
                     ("durable",)),
    # With combined nodes the late broker would be the last leader of every partition.
    "blackout": Allowed(("append", "txn"), (), ("java",)),
}


def blackout_kinds(workloads: list[str], brokers: int) -> list[str]:
    """`new-disk` needs a replica of each partition on each broker. Without eligible replicas it
    also needs idle partitions, but a coordinator writes the aborts of expired transactions."""
    return [kind for kind in BLACKOUT.draws
            if (brokers == BROKERS_MIN or not kind.startswith("new-disk")) and
            ("txn" not in workloads or kind != "new-disk-no-elr")]


def conflict(arguments: argparse.Namespace, features: list[str]) -> str | None:
    """Why this command line cannot be run with these features."""
    for name in sorted(ALLOWED.keys() & set(arguments.nemesis)):
        allowed = ALLOWED[name]
        for option, given, known in (("workload", arguments.workload, allowed.workloads),
                                     ("nemesis", arguments.nemesis, (name, *allowed.faults)),
                                     ("with", features, allowed.features),
                                     ("profile", [arguments.profile], PROFILES),
                                     ("driver", [arguments.driver], ("craft",))):
            if others := [one for one in given if one not in known]:
                return f"--nemesis {name}: not with --{option} {others[0]}, only {', '.join(known)}"
        for switch in SWITCHES:
            if getattr(arguments, switch) and switch not in allowed.switches:
                return f"--nemesis {name}: not with --{switch}"
        if arguments.brokers < BROKERS_MIN:
            return f"--nemesis {name} needs at least {BROKERS_MIN} brokers"
    for name in sorted(OF_CLIENTS & set(arguments.nemesis)):
        if others := [one for one in arguments.workload if one not in WITH_RETRIES]:
            return f"--nemesis {name}: not with --workload {others[0]}, only " + \
                ", ".join(WITH_RETRIES)
    if {"move", "membership"} <= set(arguments.nemesis):
        return "--nemesis move: not with membership, whose reassignments it would replace"
    if "blackout" in arguments.nemesis:
        known_kinds = blackout_kinds(arguments.workload, arguments.brokers)
        for kind in sorted({*arguments.kinds} - {*known_kinds}):
            return f"--nemesis blackout: not with --kinds {kind}, only {', '.join(known_kinds)}"
    return None
