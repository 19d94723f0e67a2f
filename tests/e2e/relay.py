"""A way to a broker on which a test holds requests up, or answers them as they once were."""
import socket
import socketserver
import struct
import threading
from collections.abc import Callable

# Gets the key of a request's API, and what asks the broker. Returns a response without its size and
# correlation id.
Meddler = Callable[[int, Callable[[], bytes]], bytes]


def read_frame(peer: socket.socket) -> bytes:
    """Empty at the end."""
    size = peer.recv(4, socket.MSG_WAITALL)
    return peer.recv(struct.unpack(">i", size)[0], socket.MSG_WAITALL) if size else b""


def write_frame(peer: socket.socket, frame: bytes) -> None:
    peer.sendall(struct.pack(">i", len(frame)) + frame)


class Relay(socketserver.ThreadingTCPServer):
    """For clients that have one request under way at a time. `with Relay(…) as relay:`"""
    daemon_threads = True

    def __init__(self, port: int, meddle: Meddler) -> None:
        class Handler(socketserver.BaseRequestHandler):
            def handle(self) -> None:
                with socket.create_connection(("127.0.0.1", port)) as broker:
                    def ask() -> bytes:
                        write_frame(broker, request)
                        return read_frame(broker)[4:]
                    while request := read_frame(self.request):
                        key = struct.unpack_from(">h", request)[0]
                        write_frame(self.request, request[4:8] + meddle(key, ask))
        super().__init__(("127.0.0.1", 0), Handler)
        self.address = f"127.0.0.1:{self.server_address[1]}"
        threading.Thread(target=self.serve_forever, args=[0.05], daemon=True).start()

    def __exit__(self, *_: object) -> None:
        self.shutdown()
        self.server_close()
