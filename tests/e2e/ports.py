"""Ports for the servers of tests.

A port is reserved until the test ends, so that no test beside it takes the port of a node that is
down or not up yet. All lie below the ephemeral ports, which clients' sockets take."""
import fcntl
import os
import random
import socket
import tempfile

LOWEST, EPHEMERAL = 12000, 32768

# From a cluster's base: clients, brokers among themselves, combined nodes' controllers, and HTTP.
BROKER_OFFSETS = (0, 2000, 3000, 4000)
CONTROLLER_OFFSETS = (1000, 5000)
SPAN = 5100

# A reservation is a lock on the port's byte. A process does not conflict with its own locks.
# The name is inherited: in a user namespace anybody is user 0, and may not open root's file.
os.environ.setdefault("CRAFT_PORT_LOCKS", f"{tempfile.gettempdir()}/craft-test-ports-{os.getuid()}")
LOCKS = os.open(os.environ["CRAFT_PORT_LOCKS"], os.O_RDWR | os.O_CREAT | os.O_NOFOLLOW, 0o600)
RESERVED: set[int] = set()
RANDOM = random.SystemRandom()


def is_free(port: int) -> bool:
    with socket.socket() as probe:
        try:
            probe.bind(("127.0.0.1", port))
            return True
        except OSError:
            return False


def reserve(port: int) -> bool:
    if port in RESERVED:
        return False
    try:
        fcntl.lockf(LOCKS, fcntl.LOCK_EX | fcntl.LOCK_NB, 1, port)
    except OSError:
        return False
    RESERVED.add(port)
    return is_free(port)


def reserve_base(offsets: list[int]) -> int:
    for base in RANDOM.sample(range(LOWEST, EPHEMERAL - SPAN), 1000):
        if all(reserve(base + offset) for offset in offsets):
            return base
    raise AssertionError("no free ports")


def free_port() -> int:
    return reserve_base([0])


def free_port_base(controllers: int, brokers: int) -> int:
    """A base that is reserved, together with every port of such a cluster."""
    return reserve_base([0] + [offset + i for offset in BROKER_OFFSETS
                               for i in range(1, brokers + 1)]
                        + [offset + i for offset in CONTROLLER_OFFSETS
                           for i in range(1, controllers + 1)])
