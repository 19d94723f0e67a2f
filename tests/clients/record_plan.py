#!/usr/bin/python3
"""Keeps what a cluster of Apache Kafka answers to `craft migrate plan`.

    tests/clients/record_plan.py 4.4.0 tests/e2e/apache-4.4.0.json.xz

Each node is known by the port of a proxy in front of it, which writes the answers down."""
from __future__ import annotations

import base64
import os
import subprocess
import sys
from typing import Any

from nodes import APACHE, MixedNode, Nodes

from lib import BIN, create_topic  # isort: skip (nodes.py finds it)
from recorded import Answers, pass_on, serve, stored_key  # isort: skip
from recorded import save as save_answers  # isort: skip

BEHIND = 4000  # from the port that is known to the one where the node listens


def hide(node: MixedNode) -> None:
    """It listens elsewhere; others still look for it at its port."""
    with open(node.properties, encoding="utf-8") as file:
        text = file.read()
    listener = "CONTROLLER" if node.role == "controller" else "PLAINTEXT"
    text = text.replace(f"listeners={listener}://{node.address}",
                        f"listeners={listener}://127.0.0.1:{node.port + BEHIND}")
    if node.role == "broker":
        text += f"advertised.listeners=PLAINTEXT://{node.address}\n"
    with open(node.properties, "w", encoding="utf-8") as file:
        file.write(text)


def record(node: MixedNode, answers: Answers) -> None:
    found = answers.setdefault(str(node.port), {})

    def answer(request: bytes, key: str) -> bytes:
        body = pass_on(node.port + BEHIND, request)
        found[stored_key(request, key)] = base64.b64encode(body).decode()
        return body
    serve(node.port, answer)


def main() -> None:
    release, path = sys.argv[1:]
    answers: Answers = {}
    cluster: Any = Nodes("recorded", release, brokers=(APACHE, APACHE))
    for node in cluster.nodes:
        hide(node)
        record(node, answers)
    cluster.start()
    create_topic(cluster, "one", 2, 2)
    for known in answers.values():
        known.clear()
    run = subprocess.run([f"{BIN}/craft", "migrate", "plan", "--bootstrap-server",
                          cluster.brokers[0].address], capture_output=True, text=True)
    print(run.stdout, run.stderr)
    save_answers(path, answers)
    print(f"{os.path.getsize(path)} bytes in {path}")
    cluster.end()


main()
