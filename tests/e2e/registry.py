"""A schema registry on loopback with fixed schemas, and records in its wire format."""
from __future__ import annotations

import base64
import contextlib
import http.server
import json
import select
import socket
import socketserver
import ssl
import struct
import threading
from typing import Any

from wire import uvarint

USER, PASSWORD = "console", "registry-secret"
LARGEST = 2**63 - 1
ORDER, EVENT, DOCUMENT, CHAIN, TEXT, BAD_AVRO, BAD_PROTO, CYCLE, MOVED, MISSING = range(1, 11)
PROTO2, PROTO3, EDITION, ERROR, IN_CONTEXT = range(11, 16)


def avro(name: str, /, **fields: Any) -> str:
    return json.dumps({"type": "record", "name": name, "namespace": "shop", "fields": [
        {"name": field, "type": kind} for field, kind in fields.items()]})


def refers(name: str) -> list[dict[str, Any]]:
    return [{"name": name, "subject": name, "version": 1}]


SCHEMAS: dict[int, dict[str, Any]] = {
    ORDER: {"references": refers("shop.Price"), "schema": avro(
        "Order", id="long", note=["null", "string"], price="shop.Price",
        state={"type": "enum", "name": "State", "symbols": ["NEW", "PAID"]},
        tags={"type": "map", "values": {"type": "array", "items": "bytes"}})},
    EVENT: {"schemaType": "PROTOBUF", "references": refers("shop/user.proto"), "schema": """
        syntax = "proto3"; import "shop/user.proto"; import "google/protobuf/timestamp.proto";
        import "confluent/meta.proto";
        message First { int32 n = 1 [(confluent.field_meta) = {doc: "a number"}]; }
        message Outer { message Event {
            uint64 event_id = 1; User user = 2; google.protobuf.Timestamp at = 3; } }"""},
    DOCUMENT: {"schemaType": "JSON", "schema": '{"type": "object"}'},
    CHAIN: {"schema": avro("Chain", next=["null", "Chain"])},
    TEXT: {"schema": '"string"'},
    BAD_AVRO: {"schema": avro("Bad", field="nothing")},
    BAD_PROTO: {"schemaType": "PROTOBUF", "schema": "message {"},
    CYCLE: {"references": refers("cycle"), "schema": '"cycle"'},
    PROTO2: {"schemaType": "PROTOBUF", "schema": """
        enum S { PAID = 1; OPEN = 2; }
        message O { optional int32 id = 1; optional S state = 2; extensions 9; }
        extend O { optional bytes note = 9; }"""},
    PROTO3: {"schemaType": "PROTOBUF", "schema": """
        syntax = "proto3"; import "google/protobuf/any.proto"; import "google/type/money.proto";
        message O { map<int32, string> labels = 1;
                    message Made { string by = 1; } message Gone { string why = 1; } }
        message P { int32 userid = 1; int32 user_id = 2; google.protobuf.Any any = 3;
                    google.type.Money price = 4; }
        message Wide { repeated Wide all = 1; """
             + "".join(f"int64 f{i} = {i};" for i in range(2, 500)) + "}"},
    EDITION: {"schemaType": "PROTOBUF", "schema": """// A comment.
        edition = "2023"; option features.utf8_validation = NONE;
        message E { int32 a = 1; int32 b = 2 [default = 7]; repeated int32 c = 3; }"""},
    ERROR: {"schema": json.dumps({"type": "error", "name": "my-shop.No-Go", "fields": [
        {"name": "first-name", "type": "string"}, {"name": "1.Q\"ü", "type": ["null", "No-Go"]}]})},
    IN_CONTEXT: {"schema": '"int"'},
}
RESPONSES = {
    **{f"/schemas/ids/{number}": schema for number, schema in SCHEMAS.items()},
    "/subjects/shop.Price/versions/1?deleted=true": {
        "schema": avro("Price", net="double", tax="float")},
    "/subjects/shop%2Fuser.proto/versions/1?deleted=true": {
        "schema": 'syntax = "proto3"; message User { string name = 1; }'},
    "/subjects/cycle/versions/1?deleted=true": SCHEMAS[CYCLE],
    f"/schemas/ids/{IN_CONTEXT}?subject=orders-value": {
        "subject": ":.eu:orders-value", "references": refers("shop.Price"),
        "schema": avro("Offer", price="shop.Price")},
    "/subjects/%3A.eu%3Ashop.Price/versions/1?deleted=true": {"schema": avro("Price", cents="int")},
}


def framed(schema: int, payload: bytes) -> bytes:
    return struct.pack(">bi", 0, schema) + payload


def order(number: int, state: int = 1) -> bytes:
    return framed(ORDER, uvarint(2 * number) + b"\x02\x06a\x00b" + struct.pack("<df", 0.1, 0.19)
                  + uvarint(2 * state) + b"\x02\x02k\x02\x02\xff\x00\x00")


# A record and its JSON.
GOOD = [
    (order(LARGEST), f'{{"id":{LARGEST},"note":"a\\u0000b","price":{{"net":0.1,"tax":0.19}},'
                     '"state":"PAID","tags":{"k":["0xff"]}}'),
    (framed(EVENT, b"\x04\x02\x00\x08" + uvarint(2**64 - 1)
            + b"\x12\x05\x0a\x03ann\x1a\x02\x08\x01"),
     f'{{"event_id":"{2**64 - 1}","user":{{"name":"ann"}},"at":"1970-01-01T00:00:01Z"}}'),
    (framed(EVENT, b"\x00"), '{"n":0}'),
    (framed(DOCUMENT, b'{"n":123456789012345678901}'), '{"n":123456789012345678901}'),
    (framed(CHAIN, b"\x02\x00"), '{"next":{"next":null}}'),
    (framed(TEXT, b"\x04hi"), '"hi"'),
    (framed(PROTO2, b"\x00\x08\x07"), '{"id":7}'),
    (framed(PROTO2, b"\x00\x10\x01\x4a\x01\xff"), '{"state":"PAID","[note]":"/w=="}'),
    (framed(PROTO3, b"\x00\x0a\x05\x08\x01\x12\x01a"), '{"labels":{"1":"a"}}'),
    (framed(PROTO3, b"\x04\x00\x02\x0a\x01x"), '{"why":"x"}'),
    (framed(PROTO3, b"\x02\x02\x10\x02\x1a\x08\x0a\x03t/X\x12\x01\xff"),
     '{"userid":0,"user_id":2,"any":{"@type":"t/X","value":"/w=="}}'),
    (framed(PROTO3, b"\x02\x02\x1a\x0f\x0a\x08t/O.Made\x12\x03\x0a\x01x"),
     '{"userid":0,"user_id":0,"any":{"@type":"t/O.Made","by":"x"}}'),
    (framed(EDITION, b"\x00\x08\x00\x1a\x02\x01\x02"), '{"a":0,"c":[1,2]}'),
    (framed(ERROR, b"\x02a\x00"), '{"first-name":"a","1.Q\\u0022ü":null}'),
    (framed(IN_CONTEXT, b"\x02"), '{"price":{"cents":1}}'),
]
# A record and a part of the reason why it is not decoded.
BAD = [
    (order(1)[:-3], "does not match"), (order(1) + b"x", "bytes remain"),
    (order(1, state=2), "no such symbol"), (framed(TEXT, uvarint(1 << 31)), "ends too early"),
    (framed(TEXT, b"\x01"), "ends too early"),
    (framed(PROTO3, b"\x02\x04" + b"\x0a\x00" * 100000), "memory or time limit"),
    (framed(PROTO3, b"\x04\x00\x04"), "no such message type"),
    (framed(PROTO3, b"\x02\x02\x22\x02\x10\x01"), "do not define a type: google.type.Money"),
    (framed(CHAIN, b"\x02" * 900000), "limit"),
    (framed(EVENT, b"\x02\x7e"), "no such message type"),
    (framed(EVENT, b"\x00\x08"), "not a First"), (framed(EVENT, b"\x00\x10\x01"), "unknown fields"),
    (framed(DOCUMENT, b"{\xff"), "does not match"), (framed(BAD_AVRO, b""), "schema is invalid"),
    (framed(BAD_PROTO, b""), "schema is invalid"), (framed(CYCLE, b""), "schema is invalid"),
    (framed(MOVED, b"\x04hi"), "redirect"), (framed(MISSING, b""), "404"),
]


class Handler(http.server.BaseHTTPRequestHandler):
    server: Registry
    protocol_version = "HTTP/1.1"

    def do_GET(self) -> None:  # noqa: N802
        self.server.requests.append(self.path)
        credentials = base64.b64encode(f"{USER}:{PASSWORD}".encode()).decode()
        if self.request_version != "HTTP/1.1":  # as Envoy does
            self.send_error(426)
        elif self.headers["Host"] != f"127.0.0.1:{self.server.server_port}":
            self.send_error(421)
        elif self.headers["Authorization"] != f"Basic {credentials}":
            self.send_error(401)
        elif self.path == f"/schemas/ids/{MOVED}":
            self.send_response(302)
            self.send_header("Location", f"/schemas/ids/{TEXT}")
            self.end_headers()
        elif self.path in RESPONSES:
            self.send_response(200)
            self.send_header("Transfer-Encoding", "chunked")
            self.end_headers()
            body = json.dumps(RESPONSES[self.path]).encode()
            self.wfile.write(b"".join(b"%x\r\n%b\r\n" % (len(chunk), chunk)
                                      for chunk in (body[:9], body[9:], b"")))
        else:
            self.send_error(404)

    def log_message(self, *_: Any, **__: Any) -> None:
        pass


class Registry(http.server.ThreadingHTTPServer):
    """Serves until the test ends; with TLS if `authority` is a directory of `craft secure init`."""

    def __init__(self, authority: str | None = None) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.requests: list[str] = []
        settings = {"url": f"http{'s' if authority else ''}://127.0.0.1:{self.server_port}/",
                    "user": USER, "password": PASSWORD}
        if authority:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(f"{authority}/broker.pem")
            self.socket = context.wrap_socket(self.socket, server_side=True)
            settings["ca.file"] = f"{authority}/ca.pem"
        self.settings = {f"craft.console.schema.registry.{name}": value
                         for name, value in settings.items()}
        threading.Thread(target=self.serve_forever, daemon=True).start()


class ProxyHandler(socketserver.BaseRequestHandler):
    server: Proxy

    def handle(self) -> None:
        head = b""
        while not head.endswith(b"\r\n\r\n") and (byte := self.request.recv(1)):
            head += byte
        self.server.requests.append(head.decode())
        with socket.create_connection(("127.0.0.1", self.server.behind)) as behind:
            if head.startswith(b"CONNECT "):
                self.request.sendall(b"HTTP/1.1 200 Connection established\r\n\r\n")
            else:
                behind.sendall(head.replace(b"http://127.0.0.1:%d" % self.server.behind, b""))
            other = {self.request: behind, behind: self.request}
            with contextlib.suppress(ConnectionError):
                while data := (ready := select.select(list(other), [], [])[0][0]).recv(1 << 16):
                    other[ready].sendall(data)


class Proxy(socketserver.ThreadingTCPServer):
    """An HTTP proxy that leads only to the given server."""
    daemon_threads = True

    def __init__(self, behind: http.server.HTTPServer) -> None:
        super().__init__(("127.0.0.1", 0), ProxyHandler)
        self.behind = behind.server_port
        self.requests: list[str] = []
        self.url = f"http://127.0.0.1:{self.server_address[1]}"
        threading.Thread(target=self.serve_forever, daemon=True).start()
