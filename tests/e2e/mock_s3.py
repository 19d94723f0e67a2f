"""An S3 on loopback that has bad days. It verifies signatures and Content-MD5.

    s3 = MockS3()
    Cluster(overrides=tiers.settings(s3.settings()))
    s3.inject("slow down", "PUT", times=3)      # FAULTS has the names; times=None: until heal()
    s3.objects, s3.requests

It also hands out temporary keys, as STS (/sts), a container (/container) and an instance do.
"""
import base64
import hashlib
import hmac
import json
import re
import socket
import ssl
import struct
import threading
import time
from dataclasses import dataclass, field
from datetime import datetime, timezone
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any
from urllib.parse import parse_qsl, quote, quote_plus, unquote, urlsplit
from xml.etree import ElementTree
from xml.sax.saxutils import escape

KEY_ID, SECRET, BUCKET = "testkey", "testsecret123", "bkt"
WEB_TOKEN, CONTAINER_TOKEN, INSTANCE_TOKEN = "web+to/ken=", "container-token", "instance-token"
ROLES = "/latest/meta-data/iam/security-credentials/"


@dataclass
class Response:
    status: int = 200
    body: bytes = b""
    headers: dict[str, str] = field(default_factory=dict)


def xml(root: str, status: int = 200, inner: str = "", **fields: object) -> Response:
    inner += "".join(f"<{name}>{escape(str(value))}</{name}>" for name, value in fields.items())
    return Response(status, f'<?xml version="1.0"?>\n<{root}>{inner}</{root}>'.encode())


def error(status: int, code: str, **fields: str) -> Response:
    return xml("Error", status, Code=code, **fields)


# Responses that are sent in place of doing what was requested.
REFUSALS = {
    "slow down": error(503, "SlowDown", Message="Please reduce your request rate."),
    "throttled": error(400, "ThrottlingException"),
    "throttled by KMS": error(400, "KMS.ThrottlingException"),
    "internal error": error(500, "InternalError"),
    "access denied": error(403, "AccessDenied"),
    "denied with details": Response(403, error(403, "AccessDenied", Details="no role").body,
                                    {"x-amz-request-id": "4F2A"}),
    "identity provider away": xml("ErrorResponse", 400,
                                  "<Error><Code>InvalidIdentityToken</Code></Error>"),
    "not implemented": error(501, "NotImplemented"),
    "200 with an error": Response(200, b"  \n" + error(200, "InternalError").body, {"ETag": '"0"'}),
    "web server": Response(200, b"<html>Welcome</html>"),
    "web server's 404": Response(404, b"<html>Not found</html>"),
    "redirect": Response(307, b"", {"Location": "/moved", "x-amz-bucket-region": "eu-west-3"}),
}
FAULTS = [*REFUSALS, "stall", "reset", "lost response", "short body", "stalled body",
          "wrong bytes", "wrong range", "no range", "damaged upload", "one key fails"]


@dataclass
class Fault:
    name: str
    method: str | None
    key: str
    times: int | None


class MockS3:
    """`certificate`: the files of a certificate and its key, for TLS."""

    def __init__(self, certificate: tuple[str, str] | None = None) -> None:
        self.objects: dict[str, bytes] = {}
        self.requests: list[tuple[str, str]] = []  # method, and the target as it was sent
        self.faults: list[Fault] = []
        self.keys: dict[str, tuple[str, str | None]] = {KEY_ID: (SECRET, None)}
        self.expired: set[str] = set()
        self.key_life_s = 3600.0
        self.last_key_id = ""
        self.region = "us-east-1"
        self.clock_offset_s = 0
        self.page_size = 1000
        self.first_page_is_empty = False
        self.upload_headers: dict[str, str] = {}  # that the bucket's policy demands
        self.uploads_need_md5 = True  # as with Object Lock; a bulk delete always needs it
        self.lock = threading.Lock()
        self.healed = threading.Event()
        self.server = Server(("127.0.0.1", 0), Handler)
        self.server.s3 = self
        if certificate:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(*certificate)
            self.server.socket = context.wrap_socket(self.server.socket, server_side=True,
                                                     do_handshake_on_connect=False)
        self.port = self.server.server_address[1]
        self.url = f"{'https' if certificate else 'http'}://127.0.0.1:{self.port}"
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def settings(self, with_keys: bool = True) -> list[str]:
        keys = [f"access.key.id={KEY_ID}", f"secret.access.key={SECRET}"] if with_keys else []
        return ["craft.remote.s3." + pair
                for pair in [f"endpoint={self.url}", f"bucket={BUCKET}", *keys]]

    def inject(self, name: str, method: str | None = None, key: str = "",
               times: int | None = 1) -> None:
        """For the next requests with that method whose target contains `key`."""
        assert name in FAULTS, name
        with self.lock:
            self.faults.append(Fault(name, method, key, times))

    def heal(self) -> None:
        """Ends all faults, and closes the connections that stall."""
        with self.lock:
            self.faults.clear()
            self.healed.set()
            self.healed = threading.Event()

    def take_fault(self, method: str, target: str) -> str:
        for fault in self.faults:
            if fault.method in (None, method) and fault.key in target:
                if fault.times is not None:
                    fault.times -= 1
                    if fault.times == 0:
                        self.faults.remove(fault)
                return fault.name
        return ""

    def new_keys(self) -> dict[str, str]:
        name = f"temporary{len(self.keys)}"
        self.keys[name] = (name + "/secret", name + "+session=")
        end = datetime.fromtimestamp(time.time() + self.key_life_s, timezone.utc)
        return {"AccessKeyId": name, "SecretAccessKey": name + "/secret",
                "Token": name + "+session=", "Expiration": end.strftime("%Y-%m-%dT%H:%M:%S.000Z")}


class Server(ThreadingHTTPServer):
    request_queue_size = 128
    s3: MockS3

    def handle_error(self, request: Any, client_address: Any) -> None:
        """Clients cancel requests, and are killed."""


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: Server

    def log_message(self, *_: Any, **__: Any) -> None:
        pass

    def serve(self) -> None:
        s3 = self.s3 = self.server.s3
        length = int(self.headers.get("Content-Length", 0))
        self.body = self.rfile.read(length)
        if len(self.body) < length:
            self.close_connection = True
            return
        self.url = urlsplit(self.path)
        self.query = dict(parse_qsl(self.url.query, keep_blank_values=True))
        with s3.lock:
            s3.requests.append((self.command, self.path))
            self.fault = s3.take_fault(self.command, self.path)
            healed = s3.healed
            response = REFUSALS.get(self.fault)
            if response is None and self.fault not in ("stall", "reset"):
                response = self.credential_service() or self.check_signature() or self.execute()
        if response is not None and self.fault != "lost response":
            self.respond(response)
        if self.fault in ("stall", "stalled body"):
            healed.wait(600)
        if self.fault == "reset":
            self.connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        if self.fault in ("stall", "stalled body", "reset", "lost response", "short body"):
            self.close_connection = True

    do_GET = do_PUT = do_POST = do_DELETE = serve

    def respond(self, response: Response) -> None:
        body = response.body
        self.send_response(response.status)
        for name, value in {"Content-Length": str(len(body)), **response.headers}.items():
            self.send_header(name, value)
        self.end_headers()
        if self.fault in ("short body", "stalled body"):
            body = body[:len(body) // 2]
        self.wfile.write(body)

    def credential_service(self) -> Response | None:
        path = self.url.path
        if path == "/sts":
            form = dict(parse_qsl(self.body.decode()))
            if form.get("WebIdentityToken") != WEB_TOKEN or not form.get("RoleArn"):
                return xml("ErrorResponse", 400, "<Error><Code>InvalidIdentityToken</Code><Message>"
                           f"{escape(form.get('WebIdentityToken', ''))}</Message></Error>")
            keys = self.s3.new_keys()
            keys["SessionToken"] = keys.pop("Token")
            inner = "".join(f"<{name}>{value}</{name}>" for name, value in keys.items())
            return xml("AssumeRoleWithWebIdentityResponse", inner=(
                f"<AssumeRoleWithWebIdentityResult><Credentials>{inner}</Credentials>"
                "</AssumeRoleWithWebIdentityResult>"))
        if path == "/latest/api/token" and self.command == "PUT":
            return Response(200, INSTANCE_TOKEN.encode())
        if path == "/container":
            allowed = self.headers["Authorization"] == CONTAINER_TOKEN
        elif path in (ROLES, ROLES + "broker-role"):
            allowed = self.headers["X-aws-ec2-metadata-token"] == INSTANCE_TOKEN
        else:
            return None
        if not allowed:
            return Response(401)
        return Response(200, b"broker-role\n" if path == ROLES else
                        json.dumps(self.s3.new_keys()).encode())

    def check_signature(self) -> Response | None:
        s3 = self.s3
        found = re.fullmatch(r"AWS4-HMAC-SHA256 Credential=([^/]+)/(\S+), ?SignedHeaders=(\S+), ?"
                             r"Signature=(\w+)", self.headers.get("Authorization", ""))
        if not found:
            return error(403, "AccessDenied")
        key_id, scope, names, signature = found.groups()
        if key_id not in s3.keys:
            return error(403, "InvalidAccessKeyId", Message=f"{key_id} does not exist")
        secret, token = s3.keys[key_id]
        if self.headers["x-amz-security-token"] != token:
            return error(400, "InvalidToken")
        if key_id in s3.expired:
            return error(400, "ExpiredToken", Message=f"{token} has expired")
        if scope.split("/")[1] != s3.region:
            return error(400, "AuthorizationHeaderMalformed", Region=s3.region)
        stamp = self.headers["x-amz-date"]
        sent_s = datetime.strptime(stamp, "%Y%m%dT%H%M%S%z").timestamp()
        if abs(time.time() + s3.clock_offset_s - sent_s) > 900:
            return error(403, "RequestTimeTooSkewed")
        payload = self.headers["x-amz-content-sha256"]
        request = "\n".join([
            self.command, quote(unquote(self.url.path)),
            "&".join(f"{quote(name, '')}={quote(value, '')}"
                     for name, value in sorted(self.query.items())),
            "".join(f"{name}:{self.headers[name]}\n" for name in names.split(";")), names, payload])
        key = ("AWS4" + secret).encode()
        for part in [*scope.split("/"), f"AWS4-HMAC-SHA256\n{stamp}\n{scope}\n" +
                     hashlib.sha256(request.encode()).hexdigest()]:
            key = hmac.digest(key, part.encode(), "sha256")
        required = {"host", *(n.lower() for n in self.headers if n.lower().startswith("x-amz-"))}
        if key.hex() != signature or not required <= set(names.split(";")):
            return error(403, "SignatureDoesNotMatch")
        if payload not in ("UNSIGNED-PAYLOAD", hashlib.sha256(self.body).hexdigest()):
            return error(400, "XAmzContentSHA256Mismatch")
        s3.last_key_id = key_id
        return None

    def execute(self) -> Response:
        virtual = re.fullmatch(r"(.+)\.localhost:\d+", self.headers["Host"])
        path = (f"/{virtual[1]}" if virtual else "") + unquote(self.url.path)
        bucket, _, key = path[1:].partition("/")
        if bucket != BUCKET:
            return error(404, "NoSuchBucket")
        if self.fault == "damaged upload":
            self.body = self.body[1:]
        needs_md5 = self.command == "POST" or self.command == "PUT" and self.s3.uploads_need_md5
        if needs_md5 and self.headers["Content-MD5"] != base64.b64encode(
                hashlib.md5(self.body).digest()).decode():
            return error(400, "BadDigest")
        if self.command == "PUT":
            if any(self.headers[name] != value for name, value in self.s3.upload_headers.items()):
                return error(403, "AccessDenied")
            self.s3.objects[key] = self.body
            return Response(headers={"ETag": '"0"'})
        if self.command == "DELETE":
            self.s3.objects.pop(key, None)
            return Response(204)
        if self.command == "POST":
            return self.delete_keys()
        return self.get(key) if key else self.list_keys()

    def get(self, key: str) -> Response:
        if key not in self.s3.objects:
            return error(404, "NoSuchKey")
        body = self.s3.objects[key]
        response = Response(200, body, {"ETag": '"0"'})
        if "Range" in self.headers and self.fault != "no range":
            first, last = (int(n) + (self.fault == "wrong range")
                           for n in re.findall(r"\d+", self.headers["Range"]))
            if first >= len(body):
                return error(416, "InvalidRange")
            last = min(last, len(body) - 1)
            response.status, response.body = 206, body[first:last + 1]
            response.headers["Content-Range"] = f"bytes {first}-{last}/{len(body)}"
        if self.fault == "wrong bytes":
            response.body = response.body.translate(bytes(b ^ 0x55 for b in range(256)))
        return response

    def list_keys(self) -> Response:
        if self.s3.first_page_is_empty and "continuation-token" not in self.query:
            return xml("ListBucketResult", IsTruncated="true", NextContinuationToken="AA==")
        prefix = self.query.get("prefix", "")
        after = base64.b64decode(self.query.get("continuation-token", "")).decode()
        names = {key for key in self.s3.objects if key.startswith(prefix)}
        common = set()
        if "delimiter" in self.query:
            deeper = {key for key in names if "/" in key[len(prefix):]}
            common = {key[:key.index("/", len(prefix)) + 1] for key in deeper}
            names = names - deeper | common
        rest = sorted(name for name in names if name > after)
        page = rest[:self.s3.page_size]
        inner = "".join(
            f"<CommonPrefixes><Prefix>{quote_plus(name, '/')}</Prefix></CommonPrefixes>"
            if name in common else f"<Contents><Key>{quote_plus(name, '/')}</Key>"
            f"<Size>{len(self.s3.objects[name])}</Size></Contents>" for name in page)
        if page != rest:
            token = base64.b64encode(page[-1].encode()).decode()
            inner += f"<NextContinuationToken>{token}</NextContinuationToken>"
        return xml("ListBucketResult", inner=inner, IsTruncated=str(page != rest).lower(),
                   EncodingType="url")

    def delete_keys(self) -> Response:
        keys = [node.text or "" for node in ElementTree.fromstring(self.body).iter("Key")]
        if not 1 <= len(keys) <= 1000:
            return error(400, "MalformedXML")
        inner = ""
        if self.fault == "one key fails":
            inner = f"<Error><Key>{escape(keys.pop())}</Key><Code>InternalError</Code></Error>"
        for key in keys:
            self.s3.objects.pop(key, None)
        return xml("DeleteResult", inner=inner)
