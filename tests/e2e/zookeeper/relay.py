"""A proxy in front of a ZooKeeper that knows where its requests begin and end."""
from __future__ import annotations

import contextlib
import socket
import struct
import threading
from collections import Counter

from recorded import take_frame
from zookeeper import ZooKeeper

CREATE, DELETE, GET_DATA, SET_DATA, MULTI, MULTI_READ = 1, 2, 4, 5, 14, 22  # kinds of requests
MULTI_TAIL_BYTES = 13  # the version of the last operation, and the end mark
BEFORE, AFTER = "before", "after"


def send_frame(connection: socket.socket, frame: bytes) -> None:
    connection.sendall(struct.pack(">i", len(frame)) + frame)


class Relay:
    """It counts the kinds of requests. `old`: it knows no reading of many znodes with one request,
    and ends the connection, as releases before 3.6 do."""

    def __init__(self, server: ZooKeeper, old: bool = False) -> None:
        self.server = server
        self.old = old
        self.kinds: Counter[int] = Counter()
        self.moment = ""
        self.dropped: set[bytes] = set()  # requests, from their kind on
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.address = f"127.0.0.1:{self.listener.getsockname()[1]}"
        threading.Thread(target=self.accept, daemon=True).start()

    def drop_each_write(self, moment: str) -> None:
        """From now on each write ends its connection, BEFORE or AFTER it has taken effect. It
        passes when it is sent again, also for a newer version of its znode."""
        self.moment, self.dropped = moment, set()

    def accept(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self.serve, args=(self.listener.accept()[0],),
                                 daemon=True).start()

    def serve(self, front: socket.socket) -> None:
        """It passes on one request at a time, so it is for clients without watches."""
        with contextlib.suppress(OSError), front, \
                socket.create_connection(("127.0.0.1", self.server.port)) as behind:
            front.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            send_frame(behind, take_frame(front))  # opens the session
            response = take_frame(behind)
            while True:
                send_frame(front, response)
                request = take_frame(front)
                kind = struct.unpack(">i", request[4:8])[0]
                self.kinds[kind] += 1
                write = request[4:-MULTI_TAIL_BYTES] if kind == MULTI else request[4:]
                drops = self.moment and kind in (CREATE, DELETE, SET_DATA, MULTI) and \
                    write not in self.dropped
                if drops:
                    self.dropped.add(write)
                if (kind == MULTI_READ and self.old) or (drops and self.moment == BEFORE):
                    break
                send_frame(behind, request)
                response = take_frame(behind)
                if drops:
                    break
            # A close with unread requests would discard the responses that the client has not read.
            front.shutdown(socket.SHUT_WR)
            while front.recv(1 << 16):
                pass
