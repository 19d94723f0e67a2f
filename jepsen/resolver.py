"""Host names for the nodes of a run, and two name servers that can fall silent for them, or give
them wrong addresses.

Clients and the harness always get the right response. So does a node that looks up its own name,
as if that were in its /etc/hosts.
"""
import socket
import struct
import threading

from isolate import must, scratch

DOMAIN = "jepsen.test"
SERVERS = ("10.0.255.253", "10.0.255.252")  # on the bridge, in the order of resolv.conf
TIMEOUT_S = 5  # glibc's default for each server
HEADER = struct.Struct(">6H")
TYPE_A = b"\0\1"
RESPONSE, NO_SUCH_NAME = 0x8580, 3


def name_of(query: bytes) -> tuple[str, int]:
    """The name in a query, and where its question ends."""
    labels, at = [], HEADER.size
    while length := query[at]:
        labels.append(query[at + 1:at + 1 + length].decode().lower())
        at += 1 + length
    return ".".join(labels), at + 5


def response_to(query: bytes, address: str | None) -> bytes:
    end = name_of(query)[1]
    record = b""
    if address and query[end - 4:end - 2] == TYPE_A:
        record = struct.pack(">3HIH", 0xC000 | HEADER.size, 1, 1, 0, 4) + socket.inet_aton(address)
    flags = RESPONSE if address else RESPONSE | NO_SUCH_NAME
    return HEADER.pack(HEADER.unpack_from(query)[0], flags, 1, bool(record), 0, 0) + \
        query[HEADER.size:end] + record


class Resolver:
    """Only within isolate.run(), whose mounts are private: it covers /etc/resolv.conf."""

    def __init__(self) -> None:
        self.addresses: dict[str, str] = {}  # of the nodes, by host name
        self.silent: tuple[str, ...] = ()  # of SERVERS
        self.wrong: dict[str, str] = {}  # addresses, by the right ones
        self.ignored = 0  # queries
        with open(scratch("resolv.conf"), "w", encoding="ascii") as file:
            file.writelines(f"nameserver {server}\n" for server in SERVERS)
            file.write(f"search .\noptions timeout:{TIMEOUT_S}\n")
        must("mount", "--bind", scratch("resolv.conf"), "/etc/resolv.conf")
        for server in SERVERS:
            must("ip", "addr", "add", f"{server}/16", "dev", "bridge")
            listener = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
            listener.bind((server, 53))
            threading.Thread(target=self.serve, args=(server, listener), daemon=True).start()

    def add(self, machine: str, address: str) -> str:
        """Returns the host name."""
        self.addresses[f"{machine}.{DOMAIN}"] = address
        return f"{machine}.{DOMAIN}"

    def serve(self, server: str, listener: socket.socket) -> None:
        while True:
            query, source = listener.recvfrom(512)
            address = self.addresses.get(name_of(query)[0])
            if address and address != source[0] and source[0] in self.addresses.values():
                if server in self.silent:
                    self.ignored += 1
                    continue
                address = self.wrong.get(address, address)
            listener.sendto(response_to(query, address), source)
