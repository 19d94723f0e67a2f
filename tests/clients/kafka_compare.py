#!/usr/bin/python3
"""Runs the same cases against Apache Kafka 3.9 on ZooKeeper and against craft. It fails for each
difference that kafka_differences.txt does not list, and for each listed one that is gone.

    tests/clients/kafka_compare.py                      all cases
    tests/clients/kafka_compare.py api burrow           those that have one of these words
    tests/clients/kafka_compare.py "sarama GSSAPI" tls  or all words of an argument

The parts are api, client, tls and burrow; see compare/__init__.py. What cannot be built is skipped.
"""
from __future__ import annotations

import json
import os
import subprocess
import sys
from collections.abc import Iterable

from ends import finish

import kdc  # of the end-to-end tests, whose folder ends.py makes known
from compare import apis, burrow, clients, tls
from compare.node import RELEASE, SKIPPED, Compared, Results, make_stores
from issuer import make_keys
from kafka_settings import listed
from kafka_site import LEAN_JVM
from lib import DIR
from harness.machine import enter_world  # isort: skip
from old_site import write
from run import Unavailable, java  # type: ignore[attr-defined]  # mypy reads tests/run.py
from secured import PROGRAMS
from zookeeper import ZooKeeper

Commands = dict[str, list[str]]  # empty for a program that cannot be built
BUILT = "CRAFT_COMPARED_PROGRAMS"


def chosen(cases: Iterable[str]) -> list[str]:
    return [case for case in cases if any(set(words.split()) <= set(case.replace(",", "").split())
                                          for words in sys.argv[1:] or [""])]


def build() -> Commands:
    builders = {"Kafka": lambda: java(RELEASE, "Principal"),
                **{name: PROGRAMS[name] for _, name, *_ in map(str.split, chosen(clients.cases()))},
                **dict.fromkeys(chosen(["burrow"]), burrow.unpack)}
    commands: Commands = {}
    for name, builder in builders.items():
        try:
            commands[name] = builder()
        except Unavailable as why:
            print(f"SKIPPED  {name}: {why}", flush=True)
            commands[name] = []
    return commands


def set_up_world() -> None:
    """Host names, a KDC and an issuer of tokens. The KDC ends with the namespaces."""
    hosts = write(f"{DIR}/hosts", "".join(
        f"127.0.0.1 {name}\n" for name in ("localhost", os.uname().nodename, *tls.HOSTS)))
    subprocess.run(["mount", "--bind", hosts, "/etc/hosts"], check=True)
    kdc.start({clients.SERVICE: "node", "alice": "alice"})
    kdc.command("kinit", "-k", "-t", f"{kdc.HOME}/alice.keytab", "alice")
    os.environ |= {name: kdc.ENV[name] for name in ("KRB5_CONFIG", "KRB5CCNAME")}
    os.environ["KRB5RCACHEDIR"] = kdc.HOME
    os.environ["JAVA_TOOL_OPTIONS"] += f" -Djava.security.krb5.conf={kdc.ENV['KRB5_CONFIG']}"
    make_keys()
    make_stores()


def side_by_side(commands: Commands) -> Results:
    client_cases, tls_cases = chosen(clients.cases()), chosen(tls.CASES)
    if not (client_cases or tls_cases or chosen(["api"])):
        return
    set_up_world()
    with ZooKeeper(f"{DIR}/zookeeper", False, ["maxSessionTimeout=60000"]) as zookeeper:
        kafka, craft = Compared("kafka", zookeeper.address), Compared("craft")
        servers = [clients.Server(node) for node in (kafka, craft) if client_cases]
        for listener in tls.listeners(tls_cases):
            tls.listen(kafka, listener)
        with craft, kafka:
            if chosen(["api"]):
                yield from apis.compare(kafka, craft)
            yield from tls.compare(kafka, commands["Kafka"], tls_cases)
            yield from clients.compare(servers, commands, client_cases)


def results(commands: Commands) -> Results:
    if "burrow" in commands:
        yield from burrow.migrate(commands["burrow"])
    yield from side_by_side(commands)


def judge(found: Results, is_complete: bool) -> list[str]:
    expected = dict(line.split(": ", 1) for line in listed("kafka_differences.txt"))
    ends = {}
    for case, difference in found:
        if difference.startswith(SKIPPED):
            ends[case] = "skipped"
            print(f"SKIPPED  {case}: {difference.removeprefix(SKIPPED)}", flush=True)
        elif difference == expected.get(case, ""):
            ends[case] = "passed"
            print(f"{'listed' if difference else 'ok':8} {case}", flush=True)
        else:
            ends[case] = "failed"
            print(f"FAIL     {case}: {difference or 'listed, but gone'}", flush=True)
    for case in sorted(expected.keys() - ends.keys()) if is_complete else []:
        ends[case] = "failed"
        print(f"FAIL     {case}: listed, but there is no such case")
    print(f"The logs of nodes and clients, and the responses, are in {DIR}")
    return list(ends.values())


def main() -> None:
    if not chosen(["api", "burrow", *clients.cases(), *tls.CASES]):
        sys.exit(__doc__)
    os.environ["JAVA_TOOL_OPTIONS"] = " ".join(LEAN_JVM)
    if BUILT not in os.environ:  # the namespaces have no route to the registries
        os.environ[BUILT] = json.dumps(build())
    built: Commands = json.loads(os.environ[BUILT])
    ends = ["skipped" for command in built.values() if not command]
    if built["Kafka"]:
        enter_world()
        commands = {name: command for name, command in built.items() if command}
        ends += judge(results(commands), is_complete=not ends and not sys.argv[1:])
    finish(ends)


if __name__ == "__main__":
    main()
