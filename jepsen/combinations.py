"""What the faults `admin` and `blackout` can be combined with. Their checks know nothing else."""
import argparse
from dataclasses import dataclass

PROFILES = ("jepsen", "storm", "brief")
BROKERS_MIN = 3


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
    return None
