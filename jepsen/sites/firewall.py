"""Partitions between the nodes of --nodes, by nftables on their hosts.

A host may run a controller and a broker, so addresses do not tell nodes apart. The host that opens
a connection knows both ends: the caller by its group id, the callee by address and port. It marks
the connection with that pair, and drops its packets in the directions that are cut. No other
packet matches a rule: SSH, the clients and the host's own services are not affected.
"""
import re
from dataclasses import dataclass

from drivers.driver import BROKER_PORT, CONTROLLER_PORT
from network import Network
from sites.agent import TABLE
from sites.host import Host

PORT_OFFSET = 10000  # the host's own cluster may be running
PORTS = {"broker": BROKER_PORT + PORT_OFFSET, "controller": CONTROLLER_PORT + PORT_OFFSET}
FIRST_GID = 65000  # Debian reserves these and gives none out
MARK = 0x4A << 24
RULES = """
table %s {
    counter dropped { }
    set cut { typeof ct mark . ct direction; }
    chain output {
        type filter hook output priority 0; policy accept;
        %s
        ct mark . ct direction @cut counter name dropped drop
    }
    chain input {
        type filter hook input priority 0; policy accept;
        ct mark . ct direction @cut counter name dropped drop
    }
}
"""


@dataclass
class Place:
    """Where a node runs."""

    host: Host
    port: int
    number: int

    @property
    def gid(self) -> int:
        return FIRST_GID + self.number


def mark(caller: Place, callee: Place) -> int:
    return MARK | caller.number << 8 | callee.number


class Firewall(Network):
    cuts_clients = False

    def __init__(self, hosts: list[Host]) -> None:
        self.hosts = hosts
        self.places: dict[str, Place] = {}
        for role, port in PORTS.items():
            for i, host in enumerate((one for one in hosts if role in one.entry.roles), 1):
                self.places[f"{role}-{i}"] = Place(host, port, len(self.places))
        super().__init__()

    def create(self) -> None:
        for host in self.hosts:
            marks = [f"meta skgid {a.gid} ip daddr {b.host.address} tcp dport {b.port} "
                     f"ct mark set {mark(a, b)}" for a in self.places.values()
                     for b in self.places.values() if a.host is host and a is not b]
            host.call("nft", RULES % (TABLE, "\n".join(marks)))

    def add(self, name: str) -> str:
        """Clients run on the tester's machine."""
        return self.places[name].host.address if name in self.places else ""

    def port(self, usual: int) -> int:
        return usual + PORT_OFFSET

    def inside(self, name: str) -> list[str]:
        return []

    def apply(self, kind: str) -> None:
        assert kind == "cut"
        pairs = [(self.places[a], self.places[b])
                 for a, b in set().union(*self.sets[kind].values())]
        for host in self.hosts:
            cut = [f"{mark(a, b)} . original" for a, b in pairs if a.host is host] + \
                [f"{mark(b, a)} . reply" for a, b in pairs if b.host is host]
            host.call("nft", f"flush set {TABLE} cut\n" +
                      (f"add element {TABLE} cut {{ {', '.join(cut)} }}\n" if cut else ""))

    def dropped(self) -> int:
        """Packets, on all hosts."""
        return sum(int(count) for host in self.hosts for count in
                   re.findall(r"packets (\d+)", host.call("nft", f"list counter {TABLE} dropped")))
