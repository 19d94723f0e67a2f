"""Histories in Jepsen's form: EDN, one operation a line."""
import json
import threading
import time
from typing import Any


def edn(value: Any) -> str:
    """A value of JSON as EDN."""
    if isinstance(value, dict):
        return "{" + ", ".join(f"{edn(key)} {edn(one)}" for key, one in value.items()) + "}"
    if isinstance(value, (list, tuple)):
        return "[" + " ".join(map(edn, value)) + "]"
    return "nil" if value is None else json.dumps(value)


class Writer:
    """The operations of the harness: what the nemesis did, and when."""

    def __init__(self, path: str, start_ns: int) -> None:
        self.file = open(path, "w", encoding="utf-8", buffering=1)
        self.start_ns = start_ns
        self.lock = threading.Lock()  # faults have threads, and the lines must be in time order

    def now_s(self) -> float:
        return (time.monotonic_ns() - self.start_ns) / 1e9

    def nemesis(self, what: str, value: Any) -> None:
        with self.lock:
            time_ns = time.monotonic_ns() - self.start_ns
            self.file.write(f"{{:process :nemesis, :type :info, :f :{what}, :value {edn(value)}, "
                            f":time {time_ns}}}\n")
