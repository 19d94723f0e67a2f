"""Connections of the clients that deliver requests late, or lose responses.

jepsen/shim/connection.c does it, in the clients' processes. With the kind `reset` a client learns
at once that its connection is gone; with `silence` it has to time out.
"""
from collections.abc import Callable
from functools import partial
from random import Random

from nemesis import preload
from nemesis.fault import Family, Scene, Value

# By kind: one in so many writes or reads breaks its connection. A timeout costs a client seconds.
ONE_IN = {"reset": 40, "silence": 200}


def draw(kind: str) -> Callable[[Scene, Random], Value]:
    return lambda scene, rng: {"clients": scene.clients, "what": kind, "one_in": ONE_IN[kind]}


def begin(family: str, scene: Scene, value: Value) -> None:
    for client in value["clients"]:
        preload.tell(client, **{f"{family}_broken": 0,
                                f"{family}_is_silent": value["what"] == "silence",
                                f"{family}_one_in": value["one_in"]})


def end(family: str, scene: Scene, value: Value) -> None:
    for client in value["clients"]:
        preload.tell(client, **{f"{family}_one_in": 0})
    value["broken"] = sum(preload.read(client, f"{family}_broken") for client in value["clients"])
    if not value["broken"]:
        scene.miss(value)


LATE, MUTE = (Family(name, {kind: draw(kind) for kind in ONE_IN}, partial(begin, name),
                     partial(end, name), preload.why_not) for name in ("late", "mute"))
