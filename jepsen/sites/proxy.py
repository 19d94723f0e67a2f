"""A network whose partitions need no privilege: a TCP proxy between loopback addresses.

Machine N has the address 127.A.B.N, and nodes listen and advertise there. jepsen/shim/connect.c
sends their connections to 127.A.B+1.N, where the proxy listens, with their own address as source.
So the proxy can separate any pair of machines, in each direction. The harness has no shim and
reaches every node directly.

While a direction is cut its bytes and its close are held back, and delivered afterwards, as TCP
does by retransmission. Unlike on a real network, connect() itself always succeeds.
"""
import asyncio
import contextlib
import functools
import resource
import socket
import threading
from random import SystemRandom

from failure import Unusable
from nemesis.preload import LIBRARY
from network import Network, Pair

CHUNK_BYTES = 1 << 18
PORTS = range(10000, 30000)  # below those that Linux gives to outgoing connections
PORT_TRIES = 100
MACHINES_MAX = 254


class ProxyNetwork(Network):
    def create(self) -> None:
        self.random = SystemRandom()  # not the seed: equal tests may run side by side
        first, second = self.random.randint(1, 254), 2 * self.random.randint(0, 126)
        self.subnet = f"127.{first}.{second}."
        self.proxy_subnet = f"127.{first}.{second + 1}."
        self.ports: dict[int, int] = {}  # by the usual one
        self.cut: set[Pair] = set()
        self.connected: set[str] = set()  # machines whose connections came through here
        self.held: set[Pair] = set()  # directions in which a partition has stopped something
        self.changed = asyncio.Event()
        self.connections: set[asyncio.Task[None] | None] = set()  # the loop's references are weak
        self.loop = asyncio.new_event_loop()
        _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
        threading.Thread(target=self.loop.run_forever, daemon=True).start()

    # ---- for the harness ----
    def add(self, name: str) -> str:
        if len(self.machines) == MACHINES_MAX:
            raise Unusable(f"the proxy connects at most {MACHINES_MAX} nodes and clients")
        self.machines[name] = f"{self.subnet}{len(self.machines) + 1}"
        for port in self.ports.values():
            self.listen(name, port)
        return self.machines[name]

    def port(self, usual: int) -> int:
        """A free one: a server of the user may listen on the usual one, at all addresses."""
        if usual not in self.ports:
            self.ports[usual] = self.free_port()
            for name in self.machines:
                self.listen(name, self.ports[usual])
        return self.ports[usual]

    def inside(self, name: str) -> list[str]:
        return ["env", f"LD_PRELOAD={LIBRARY}", f"JEPSEN_ADDRESS={self.machines[name]}",
                "ASAN_OPTIONS=verify_asan_link_order=0"]

    def apply(self, kind: str) -> None:
        assert kind == "cut"
        self.cut = set().union(*self.sets[kind].values())
        self.loop.call_soon_threadsafe(self.wake)

    def round_trip(self) -> None:
        has_run = threading.Event()
        self.loop.call_soon_threadsafe(has_run.set)
        has_run.wait()

    def free_port(self) -> int:
        for port in self.random.sample(PORTS, PORT_TRIES):
            with socket.socket() as probe, contextlib.suppress(OSError):
                probe.bind((self.subnet + "1", port))
                if port not in self.ports.values():
                    return port
        raise Unusable(f"no free port at {self.subnet}1")

    def listen(self, name: str, port: int) -> None:
        host = self.machines[name].replace(self.subnet, self.proxy_subnet)
        server = asyncio.start_server(functools.partial(self.serve, name, port), host, port)
        asyncio.run_coroutine_threadsafe(server, self.loop).result()

    # ---- in the proxy's thread ----
    def wake(self) -> None:
        self.changed.set()
        self.changed.clear()

    async def until_open(self, *pairs: Pair) -> None:
        while cut := self.cut.intersection(pairs):
            self.held |= cut
            await self.changed.wait()

    async def serve(self, target: str, port: int, reader: asyncio.StreamReader,
                    writer: asyncio.StreamWriter) -> None:
        task = asyncio.current_task()
        self.connections.add(task)
        with contextlib.suppress(OSError), contextlib.closing(writer):
            peer = writer.get_extra_info("peername")
            names = {address: name for name, address in list(self.machines.items())}
            source = names.get(peer[0]) if peer else None
            if source is not None:
                self.connected.add(source)
                await self.until_open((source, target), (target, source))  # as for a handshake
                back, forth = await asyncio.open_connection(self.machines[target], port,
                                                            local_addr=(peer[0], 0))
                await asyncio.gather(self.relay((source, target), reader, forth),
                                     self.relay((target, source), back, writer))
        self.connections.remove(task)

    async def relay(self, pair: Pair, reader: asyncio.StreamReader,
                    writer: asyncio.StreamWriter) -> None:
        with contextlib.suppress(OSError):
            while data := await reader.read(CHUNK_BYTES):
                await self.until_open(pair)
                writer.write(data)
                await writer.drain()
        await self.until_open(pair)
        writer.close()
