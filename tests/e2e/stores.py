"""The object store by itself (objects/driver.c), and the cases that every store must pass."""
import itertools
import os
import queue
import random
import subprocess
import threading
from collections import defaultdict
from dataclasses import dataclass
from typing import Iterable

import lib

PROGRAM = os.path.join(os.path.dirname(os.path.realpath(lib.BIN)), "tests/e2e/objects")
NUMBERS = itertools.count()


def new_path(name: str) -> str:
    os.makedirs(lib.DIR, exist_ok=True)
    return os.path.join(lib.DIR, f"{name}-{next(NUMBERS)}")


def new_file(content: bytes) -> str:
    path = new_path("file")
    with open(path, "wb") as file:
        file.write(content)
    return path


def new_certificate() -> tuple[str, str]:
    """A self-signed certificate for 127.0.0.1, and its key."""
    certificate, key = new_path("certificate"), new_path("key")
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                    "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=store", "-addext",
                    "subjectAltName=IP:127.0.0.1", "-out", certificate, "-keyout", key],
                   check=True, capture_output=True)
    return certificate, key


@dataclass
class Result:
    error: str  # ok, not found, config, corrupt or io
    why: str
    next_page: str
    entries: list[tuple[str, int]]


class Store:
    """A context. It sees only the environment that it is given, and never the user's keys."""

    def __init__(self, settings: Iterable[str], **environment: str) -> None:
        self.log_path = new_path("log")
        sanitizers = {name: value for name, value in os.environ.items() if "SAN_OPTIONS" in name}
        with open(self.log_path, "w") as log:
            self.process = subprocess.Popen(
                [PROGRAM, "remote.log.storage.system.enable=true", *settings], text=True,
                stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log,
                env={"HOME": lib.DIR, **sanitizers, **environment})
        assert self.process.stdin and self.process.stdout
        self.input, self.output = self.process.stdin, self.process.stdout
        self.said = self.output.readline()
        self.results: dict[str, queue.Queue[Result]] = defaultdict(queue.Queue)
        threading.Thread(target=self.read, daemon=True).start()

    def __enter__(self) -> "Store":
        assert self.said == "open\n", self.said + self.log()
        return self

    def __exit__(self, *_: object) -> None:
        self.input.close()
        assert self.process.wait(60) == 0, self.log()

    def refusal(self) -> str:
        self.input.close()
        assert self.process.wait(60) == 1 and not self.log(), self.said + self.log()
        return self.said

    def log(self) -> str:
        with open(self.log_path) as log:
            return log.read()

    def read(self) -> None:
        for line in self.output:
            call, error, why, page, *rest = line.rstrip("\n").split("\t")
            self.results[call].put(
                Result(error, why, page, list(zip(rest[::2], map(int, rest[1::2])))))

    def begin(self, *fields: object, call: str | None = None) -> str:
        call = call or str(next(NUMBERS))
        self.results[call] = queue.Queue()
        print(call, *fields, sep="\t", file=self.input, flush=True)
        return call

    def wait(self, call: str) -> Result:
        return self.results[call].get(timeout=90)

    def run(self, *fields: object) -> Result:
        return self.wait(self.begin(*fields))

    def must(self, *fields: object) -> Result:
        result = self.run(*fields)
        assert result.error == "ok", result
        return result

    def put(self, key: str, body: bytes) -> None:
        path = new_file(body)
        self.must("put", key, path)
        os.remove(path)

    def get(self, key: str, position: int = 0, length: int = 0) -> bytes:
        path = new_path("got")
        self.must("get", key, position, length, path)
        with open(path, "rb") as file:
            os.remove(path)
            return file.read()

    def listing(self, prefix: str, shallow: bool = False) -> list[tuple[str, int]]:
        page = self.must("list", prefix, int(shallow))
        entries = page.entries
        while page.next_page:
            page = self.must("list", prefix, int(shallow), page.next_page)
            entries += page.entries
        return sorted(entries)

    def health(self) -> dict[str, int]:
        return dict(self.must("health").entries)


def objects_are_read_whole_and_by_range(store: Store) -> None:
    body = random.Random(1).randbytes(3 << 20)
    for key, content in (("r/large", body), ("r/empty", b""), ("r/x", b"<Error><Code>a</Code>")):
        store.put(key, b"replaced")
        store.put(key, content)
        assert store.get(key) == content
    for position, length in ((0, 1), (7, 1 << 20), (len(body) - 1, 1), (0, len(body))):
        assert store.get("r/large", position, length) == body[position:position + length]
    for key, position, length in (("r/large", len(body) - 1, 2), ("r/large", len(body), 1),
                                  ("r/empty", 0, 1), ("r/x", 0, 999), ("r/x", 1 << 63, 1)):
        assert store.run("get", key, position, length, "").error == "corrupt", (key, position)
    for key, length in (("r/none", 0), ("r/none", 5), ("none/none", 0)):
        assert store.run("get", key, 0, length, "").error == "not found"


def listings_are_deep_or_shallow(store: Store) -> None:
    keys = sorted(["l/a/x", "l/a-1/x", "l/a/y/z", "l/b", "l/c d+e&<f>%41/é"])
    for key in [*keys, "l2/other"]:
        store.put(key, b"123")
    assert store.listing("l/") == [(key, 3) for key in keys]
    assert store.listing("l/", True) == [
        ("l/a-1/", 0), ("l/a/", 0), ("l/b", 3), ("l/c d+e&<f>%41/", 0)]
    assert {("l/", 0), ("l2/", 0)} <= set(store.listing("", True))
    assert store.listing("none/") == store.listing("none/", True) == []
    store.must("delete", *keys[1:], "l/none")
    assert store.listing("l/", True) == [("l/a-1/", 0)]
    for some in (keys[:1], keys[:1], keys[:0]):
        store.must("delete", *some)
    assert store.listing("l/") == [] and ("l/", 0) not in store.listing("", True)


def keys_cannot_leave_the_prefix(store: Store) -> None:
    for key in ("..", "a/../../x", "/x", "a//b", "."):
        assert "not a valid key" in store.run("get", key, 0, 0, "").why
        assert "not a valid key" in store.run("delete", "r/x", key).why


def put_many(store: Store, keys: list[str]) -> None:
    path = new_file(b"1")
    for call in [store.begin("put", key, path) for key in keys]:
        assert store.wait(call).error == "ok"


def pages_have_each_key_once(store: Store, keys: list[str]) -> None:
    """`keys` are MANY_KEYS, already in the store."""
    assert store.listing("p/") == [(key, 1) for key in sorted(keys)]
    assert len(store.listing("p/", True)) == len({key.split("/")[1] for key in keys})
    store.must("delete", *keys[:1000])
    assert store.listing("p/") == [(key, 1) for key in sorted(keys[1000:])]


MANY_KEYS = [f"p/{i}" for i in range(998)] + [
    f"p/{folder}/{i}" for folder in ("a", "a-1", "b", "c") for i in range(3)]
CONFORMANCE = [objects_are_read_whole_and_by_range, listings_are_deep_or_shallow,
               keys_cannot_leave_the_prefix]
