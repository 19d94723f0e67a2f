"""A schema registry on loopback with fixed schemas, and records in its wire format."""
from __future__ import annotations

import base64
import http.server
import json
import ssl
import struct
import threading
from typing import Any

from wire import uvarint

USER, PASSWORD = "console", "registry-secret"
LARGEST = 2**63 - 1
ORDER, EVENT, DOCUMENT, CHAIN, TEXT, BAD_AVRO, BAD_PROTO, CYCLE, MOVED, MISSING = range(1, 11)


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
}
RESPONSES = {
    **{f"/schemas/ids/{number}": schema for number, schema in SCHEMAS.items()},
    "/subjects/shop.Price/versions/1": {"schema": avro("Price", net="double", tax="float")},
    "/subjects/shop%2Fuser.proto/versions/1": {
        "schema": 'syntax = "proto3"; message User { string name = 1; }'},
    "/subjects/cycle/versions/1": SCHEMAS[CYCLE],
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
]
# A record and a part of the reason why it is not decoded.
BAD = [
    (order(1)[:-3], "does not match"), (order(1) + b"x", "bytes remain"),
    (order(1, state=2), "no such symbol"), (framed(TEXT, uvarint(1 << 31)), "allocate"),
    (framed(CHAIN, b"\x02" * 900000), "limit"),
    (framed(EVENT, b"\x02\x7e"), "no such message type"),
    (framed(EVENT, b"\x00\x08"), "not a First"), (framed(EVENT, b"\x00\x10\x01"), "unknown fields"),
    (framed(DOCUMENT, b"{\xff"), "does not match"), (framed(BAD_AVRO, b""), "schema is invalid"),
    (framed(BAD_PROTO, b""), "schema is invalid"), (framed(CYCLE, b""), "schema is invalid"),
    (framed(MOVED, b"\x04hi"), "redirect"), (framed(MISSING, b""), "404"),
]


class Handler(http.server.BaseHTTPRequestHandler):
    server: Registry

    def do_GET(self) -> None:  # noqa: N802
        self.server.requests.append(self.path)
        credentials = base64.b64encode(f"{USER}:{PASSWORD}".encode()).decode()
        if self.headers["Authorization"] != f"Basic {credentials}":
            self.send_error(401)
        elif self.path == f"/schemas/ids/{MOVED}":
            self.send_response(302)
            self.send_header("Location", f"/schemas/ids/{TEXT}")
            self.end_headers()
        elif self.path in RESPONSES:
            self.send_response(200)
            self.end_headers()
            self.wfile.write(json.dumps(RESPONSES[self.path]).encode())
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
