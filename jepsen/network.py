"""The network of a run: a namespace with an address for each machine, all on one bridge.

The bridge is in the harness's own namespace, so the harness reaches every machine whatever is cut
between them. What the bridge forwards passes one chain of nftables: `cut` holds the pairs of
machines, by direction, that do not hear each other, `lossy` those that lose a part of the frames.
"""
from collections.abc import Iterable

from isolate import must
from resolver import Resolver

Pair = tuple[str, str]  # from, to
CABLE = "eth0"  # of each machine
HALVES = ("10.0.0.0/17", "10.0.128.0/17")  # all addresses

RULES = """
table bridge jepsen {
    set cut { type ifname . ifname; }
    set lossy { type ifname . ifname; }
    chain forward {
        type filter hook forward priority 0; policy accept;
        iifname . oifname @cut drop
        iifname . oifname @lossy numgen random mod 100 < 30 drop
    }
}
"""


def both_ways(some: Iterable[str], others: Iterable[str]) -> set[Pair]:
    """All links between two sets of machines."""
    others = list(others)
    return {pair for a in some for b in others if a != b for pair in ((a, b), (b, a))}


class Network:
    cuts_clients = True

    def __init__(self) -> None:
        self.machines: dict[str, str] = {}  # name: address
        self.sets: dict[str, dict[str, set[Pair]]] = {"cut": {}, "lossy": {}}
        self.resolver: Resolver | None = None  # None: nodes have no host names
        self.create()

    def create(self) -> None:
        must("ip", "-batch", "-", text="link set lo up\nlink add bridge type bridge\n"
             "addr add 10.0.255.254/16 dev bridge\nlink set bridge up\n")
        must("nft", "-f", "-", text=RULES)

    def add(self, name: str) -> str:
        """A machine with its cable; returns its address. Names are those of devices: 15 letters."""
        number = len(self.machines) + 1
        address = f"10.0.{number // 250}.{number % 250 + 1}"
        must("ip", "-batch", "-", text=f"netns add {name}\n"
             f"link add {name} type veth peer name eth0 netns {name}\n"
             f"link set {name} master bridge up\n")
        must("ip", "-n", name, "-batch", "-", text=f"link set lo up\n"
             f"addr add {address}/16 dev eth0\nlink set eth0 up\n")
        self.machines[name] = address
        return address

    def host_name(self, name: str) -> str:
        """Gives a machine one."""
        self.resolver = self.resolver or Resolver()
        return self.resolver.add(name, self.machines[name])

    def round_trip(self) -> None:
        """Returns when the part of the network that runs in the harness has responded."""

    def port(self, usual: int) -> int:
        """The port to listen on. Machines with an address of their own can have the usual one."""
        return usual

    def inside(self, name: str) -> list[str]:
        """The words before a command that make it run on a machine."""
        return ["nsenter", f"--net=/run/netns/{name}"]

    def disturb(self, kind: str, reason: str, pairs: Iterable[Pair]) -> None:
        """Adds pairs to a set, for a reason that takes them back: several faults may want one."""
        self.sets[kind][reason] = set(pairs)
        self.apply(kind)

    def restore(self, kind: str, reason: str) -> None:
        self.sets[kind].pop(reason, None)
        self.apply(kind)

    def filter(self, name: str, reason: str, rules: list[str]) -> None:
        """Replaces the nftables rules that a machine applies to incoming packets for a reason."""
        table = f"table ip {reason}"
        chain = "; ".join(["type filter hook input priority 0", *rules])
        must(*self.inside(name), "nft", "-f", "-",
             text=f"{table}\ndelete {table}\n{table} {{ chain input {{ {chain}; }}; }}\n")

    def apply(self, kind: str) -> None:
        pairs = sorted(set().union(*self.sets[kind].values()))
        rules = f"flush set bridge jepsen {kind}\n"
        if pairs:
            elements = ", ".join(f'"{a}" . "{b}"' for a, b in pairs)
            rules += f"add element bridge jepsen {kind} {{ {elements} }}\n"
        must("nft", "-f", "-", text=rules)
