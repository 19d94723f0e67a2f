"""Many clients that connect with TLS at once, and retry with the timeouts of the Java client.

They cost less than a server does, because they check no certificate and share one salted password.
"""
import asyncio
import contextlib
import random
import resource
import socket
import ssl
import time
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field
from typing import Any

from guarded import scram_final
from wire import APIS, Reader, decode_struct, request

SETUP_TIMEOUT_S, SETUP_TIMEOUT_MAX_S = 10, 30  # socket.connection.setup.timeout.ms, and its limit
BACKOFF_S, BACKOFF_MAX_S = 0.05, 1  # reconnect.backoff.ms, and its limit
JITTER = 0.2


def context_of(certificate: str | None = None) -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    if certificate:
        context.load_cert_chain(certificate)
    return context


class Client:
    """One connection. asyncio's own TLS would take 256 KiB for each."""

    def __init__(self, context: ssl.SSLContext) -> None:
        self.socket = socket.socket()
        self.socket.setblocking(False)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.incoming, self.outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        self.tls = context.wrap_bio(self.incoming, self.outgoing)
        self.has_response = False
        with contextlib.suppress(ssl.SSLWantReadError):
            self.tls.do_handshake()  # the ClientHello

    async def exchange(self) -> None:
        loop = asyncio.get_running_loop()
        await loop.sock_sendall(self.socket, self.outgoing.read())
        if not self.incoming.write(await loop.sock_recv(self.socket, 16384)):
            raise ConnectionError("the node closed the connection")
        self.has_response = True

    async def connect(self, port: int) -> None:
        await asyncio.get_running_loop().sock_connect(self.socket, ("127.0.0.1", port))
        while self.tls.version() is None:
            await self.exchange()
            with contextlib.suppress(ssl.SSLWantReadError):
                self.tls.do_handshake()

    async def receive(self, size: int) -> bytes:
        data = b""
        while len(data) < size:
            try:
                more = self.tls.read(size - len(data))
            except ssl.SSLWantReadError:
                await self.exchange()
                continue
            if not more:
                raise ConnectionError("the node closed the connection")
            data += more
        return data

    async def call(self, api: str, version: int, **fields: object) -> bytes:
        """Returns the response's body, for versions whose header has no tags."""
        self.tls.write(request(api, version, **fields))
        return (await self.receive(int.from_bytes(await self.receive(4), "big")))[4:]

    async def authenticate(self, token: str) -> str:
        body = await self.call("SaslAuthenticate", 1, AuthBytes=token.encode())
        response: dict[str, Any] = decode_struct(Reader(body), APIS["SaslAuthenticate"].response, 1)
        assert response["ErrorCode"] == 0, response
        return str(response["AuthBytes"].decode())


Dialog = Callable[[Client], Awaitable[object]]  # what follows the handshake


async def api_versions(client: Client) -> None:
    assert (await client.call("ApiVersions", 0))[:2] == bytes(2)


async def scram(user: str, password: str, client: Client) -> None:
    await api_versions(client)
    await client.call("SaslHandshake", 1, Mechanism="SCRAM-SHA-256")
    first = f"n={user},r=nonce"
    challenge = await client.authenticate(f"n,,{first}")
    await client.authenticate(scram_final(first, challenge, password))
    await client.call("Metadata", 1, Topics=[])


async def bearer(token: str, client: Client) -> None:
    await api_versions(client)
    await client.call("SaslHandshake", 1, Mechanism="OAUTHBEARER")
    assert await client.authenticate(f"n,,\x01auth=Bearer {token}\x01\x01") == ""
    await client.call("Metadata", 1, Topics=[])


async def liveness(client: Client) -> None:
    client.tls.write(b"GET /health/live HTTP/1.1\r\nHost: localhost\r\n\r\n")
    assert await client.receive(12) == b"HTTP/1.1 200"


@dataclass
class Storm:
    port: int
    context: ssl.SSLContext
    dialog: Dialog
    connected: list[Client] = field(default_factory=list)  # they stay until close()
    connections: int = 0  # all attempts
    handshakes: int = 0  # attempts whose ClientHello got a response
    seconds: float = 0  # until the last one was in, or the deadline

    async def persist(self, client: Client, jitter: random.Random) -> None:
        async def attempt() -> None:
            await client.connect(self.port)
            await self.dialog(client)

        def spread(seconds: float) -> float:
            return seconds * jitter.uniform(1 - JITTER, 1 + JITTER)

        timeout_s, backoff_s = SETUP_TIMEOUT_S, BACKOFF_S
        while True:
            try:
                await asyncio.wait_for(attempt(), spread(timeout_s))
                self.connected.append(client)
                return
            except asyncio.CancelledError:
                client.socket.close()
                raise
            except (asyncio.TimeoutError, OSError):
                client.socket.close()
            finally:
                self.connections += 1
                self.handshakes += client.has_response
            await asyncio.sleep(spread(backoff_s))
            timeout_s = min(2 * timeout_s, SETUP_TIMEOUT_MAX_S)
            backoff_s = min(2 * backoff_s, BACKOFF_MAX_S)
            client = Client(self.context)

    def run(self, count: int, deadline_s: float) -> "Storm":
        async def run_all() -> None:
            with contextlib.suppress(asyncio.TimeoutError):
                await asyncio.wait_for(
                    asyncio.gather(*(self.persist(each, jitter) for each in clients)), deadline_s)

        _, limit = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit))
        clients, jitter = [Client(self.context) for _ in range(count)], random.Random(1)
        began = time.monotonic()
        asyncio.run(run_all())
        self.seconds = time.monotonic() - began
        return self

    def close(self) -> None:
        for client in self.connected:
            client.socket.close()
