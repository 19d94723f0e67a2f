"""What the kernel holds for nodes: bytes of a client that asks and never reads, as much as
socket.send.buffer.bytes and socket.receive.buffer.bytes say, and clients yet to be accepted."""
import contextlib
import socket

from lib import Cluster, case, main, wait_for
from wire import Connection, request

BUFFER_BYTES = 16384
SMALL = [f"socket.{way}.buffer.bytes={BUFFER_BYTES}" for way in ("send", "receive")]
QUEUE_BYTES_MAX = 4 * BUFFER_BYTES  # the kernel doubles what it is told, and fills its last page
TLS_UNSENT_BYTES_MAX = (2 << 20) + (256 << 10)  # the limit, and what is in flight
STALL_S = 1
CLIENTS = 400  # who come back at once


def ask_until_stuck(client):
    """The node reads no more when its answers find no room."""
    client.settimeout(STALL_S)
    frame = request("ApiVersions", 0)
    try:
        while True:
            client.sendall(frame * 100)
    except TimeoutError:
        pass


def queues(node_port, client_port):
    """Bytes that wait in the node's socket: to be sent, to be read."""
    with open("/proc/net/tcp", encoding="ascii") as sockets:
        for line in sockets:
            _, local, remote, _, waiting = line.split()[:5]
            if local.endswith(f":{node_port:04X}") and remote.endswith(f":{client_port:04X}"):
                return [int(part, 16) for part in waiting.split(":")]
    raise AssertionError("the node has no such connection")


@case
def buffers_are_as_large_as_the_settings_say(cluster):
    for node in cluster.controllers[0], cluster.brokers[0]:
        port = cluster.port(node)
        with socket.socket() as client:
            client.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
            client.connect(("127.0.0.1", port))
            ask_until_stuck(client)
            # A busy machine may let the node wait for longer than the client does.
            unsent, unread = wait_for(lambda: all(found := queues(port, client.getsockname()[1]))
                                      and found, 30, f"{node} is stuck, too")
        assert unsent < QUEUE_BYTES_MAX, f"{node} has {unsent} bytes in its send buffer"
        assert unread < QUEUE_BYTES_MAX, f"{node} has {unread} bytes in its receive buffer"


@case
def a_slow_tls_reader_has_little_unsent_data(_: Cluster) -> None:
    cluster = Cluster("tls", controllers=1, brokers=1)
    cluster.secure = cluster.dir + "/secure"
    cluster.options.append("--certificates")
    cluster.start()
    port = cluster.port("broker-1")
    with cluster.connect(port) as client:
        ask_until_stuck(client.socket)
        unsent = queues(port, client.socket.getsockname()[1])[0]
    assert 0 < unsent < TLS_UNSENT_BYTES_MAX, unsent
    cluster.stop()


@case
def many_clients_may_wait_to_be_accepted(cluster):
    """Who finds no place waits for a second, and for longer the next time."""
    node = cluster.brokers[0]
    with contextlib.ExitStack() as clients:
        cluster.pause(node)
        try:
            there = [clients.enter_context(Connection("127.0.0.1", cluster.port(node), 10))
                     for _ in range(CLIENTS)]
        finally:
            cluster.resume(node)
        for client in there:
            assert client.call("ApiVersions", 0)["ErrorCode"] == 0


main(needs_nodes=True, overrides=SMALL)
