#!/usr/bin/python3
"""Compares craft's tables of settings with the definitions in the jars of Apache Kafka 4.4.

    make e2e-java-settings

kafka_settings.txt has every difference, with its reason. One that is not listed fails the test, and
so does a listed one that is gone.

java/Settings.java and tests/e2e/settings/table.c have the same two commands. `list` prints scope,
name and the fields of Setting, separated by tabs. `validate` reads lines of scope, name and value,
and prints true or false for each.

Ranges are compared by validating the values around the bounds of both sides; checks that involve
several settings are not compared. Kafka declares no roles, so they are read from the bytecode of
the classes in READERS. That is a lower bound: craft must read a setting in at least those roles.
"""
import re
import subprocess
import sys
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from run import Unavailable, java  # type: ignore[attr-defined]  # mypy reads tests/run.py

HERE = Path(__file__).resolve().parent
CRAFT = [str(HERE.parents[1] / "build/opt/tests/e2e/settings")]
BITS = {"SHORT": 15, "INT": 31, "LONG": 63}
CONFIGS = ["kafka.server.KafkaConfig", *("org.apache.kafka." + name for name in (
    "server.config.AbstractKafkaConfig", "server.config.QuotaConfig", "raft.QuorumConfig",
    "server.config.DelegationTokenManagerConfigs", "coordinator.group.GroupCoordinatorConfig",
    "coordinator.transaction.TransactionLogConfig",
    "coordinator.transaction.TransactionStateManagerConfig",
    "server.log.remote.storage.RemoteLogManagerConfig"))]
NETWORK = ["kafka.network.SocketServer", "kafka.network.Acceptor", "kafka.network.ConnectionQuotas"]
READERS = {
    "controller": [*NETWORK, "kafka.server.ControllerServer", "kafka.server.ControllerApis",
                   "org.apache.kafka.raft.KafkaRaftClient"],
    "broker": [*NETWORK, "kafka.server.BrokerServer", "kafka.server.KafkaApis",
               "kafka.server.ReplicaManager", "kafka.server.RemoteLeaderEndPoint",
               "kafka.coordinator.transaction.TransactionCoordinator$",
               "org.apache.kafka.coordinator.group.GroupCoordinatorService",
               "org.apache.kafka.coordinator.group.GroupMetadataManager",
               "org.apache.kafka.server.log.remote.storage.RemoteLogManager"],
}


class Setting(NamedTuple):
    type: str
    default: str
    range: str
    mode: str
    roles: str


Key = tuple[str, str]  # scope and name
Table = dict[Key, Setting]


def output(*command: str, text: str = "") -> list[str]:
    return subprocess.run(command, input=text, stdout=subprocess.PIPE, text=True, check=True,
                          timeout=600).stdout.splitlines()


def table_of(command: list[str]) -> Table:
    rows = (line.split("\t") for line in output(*command, "list"))
    return {(scope, name): Setting(*rest) for scope, name, *rest in rows
            if not name.startswith("craft.")}


def compare_fields(kafka: Table, craft: Table) -> Iterator[str]:
    for key in kafka.keys() ^ craft.keys():
        yield f"{' '.join(key)}: only in {'Kafka' if key in kafka else 'craft'}"
    for key in kafka.keys() & craft.keys():
        for field in "type", "default", "mode":
            theirs, ours = getattr(kafka[key], field), getattr(craft[key], field)
            if theirs != ours:
                yield f"{' '.join(key)}: {field} is '{ours}', in Kafka '{theirs}'"


def probes(theirs: Setting, ours: Setting) -> list[str]:
    ranges = f"{theirs.range} {ours.range}"
    bounds = {0, *map(int, re.findall(r"-?\d+", ranges))}
    if theirs.type in BITS:
        bounds.add(2 ** BITS[theirs.type])
        return [str(n) for n in sorted({bound + step for bound in bounds for step in (-1, 0, 1)})]
    if theirs.type == "DOUBLE":
        return [str(bound + step) for bound in sorted(bounds) for step in (-0.01, 0, 0.01)]
    if theirs.type == "CLASS":  # Kafka loads it
        return []
    words = ["true"] if theirs.type == "BOOLEAN" else []
    for choices in re.findall(r"\[([\w, ]+)\]", theirs.range):
        words += choices.split(", ")
    if "|" in ours.range:
        words += ours.range.lstrip("~").split("|")
    return sorted({"", "x", *words, *(word.swapcase() for word in words[:1])})


def compare_ranges(kafka: Table, craft: Table, command: list[str]) -> Iterator[str]:
    cases = [(*key, value) for key in kafka.keys() & craft.keys()
             for value in probes(kafka[key], craft[key])]
    text = "".join("\t".join(case) + "\n" for case in cases)
    found = defaultdict(list)
    for (scope, name, value), theirs, ours in zip(
            cases, output(*command, "validate", text=text), output(*CRAFT, "validate", text=text),
            strict=True):
        if theirs != ours:
            found[f"{scope} {name}: {'accepts' if ours == 'true' else 'refuses'}"].append(value)
    print(f"validated {len(cases)} values")
    for start, values in found.items():
        yield " ".join([start, *map(repr, values)])


def bytecode(classpath: str, classes: list[str]) -> str:
    return "\n".join(output("javap", "-p", "-c", "-cp", classpath, *classes))


def accessors(classpath: str) -> dict[str, str]:
    """The setting behind each "class.method" of CONFIGS that returns one unchanged."""
    read = r"// String ([a-z0-9.]+)\n(?:.*invoke.*\n){1,3}"
    names: dict[str, str] = {}
    for owner, code in zip(CONFIGS, bytecode(classpath, CONFIGS).split("Compiled from")[1:],
                           strict=True):
        fields = re.findall(read + r".*putfield.*Field (\w+):", code)
        methods = re.findall(r" (\w+)\(\);\n +Code:\n(?:.*(?:aload|get).*\n){1,3}.*" + read, code)
        short = owner.rpartition(".")[2].removeprefix("Abstract")
        names |= {f"{short}.{field}": name for name, field in fields}
        names |= {f"{short}.{method}": name for method, name in methods}
    return names


def compare_roles(craft: Table, classpath: str) -> Iterator[str]:
    names = accessors(classpath)
    for role, classes in READERS.items():
        called = re.findall(r"Method \S+/(?:Abstract)?(\w+\.\w+):", bytecode(classpath, classes))
        read = {("server", names[method]) for method in called if method in names} & craft.keys()
        assert ("server", "node.id") in read, "the output of javap was not understood"
        print(f"found {len(read)} settings that Kafka's {role} reads")
        for key in read:
            if role not in craft[key].roles:
                yield f"{' '.join(key)}: not read by the {role}"


def listed(file: str) -> set[str]:
    """Each paragraph is a reason, as a comment, and the differences that it explains."""
    paragraphs = (HERE / file).read_text().split("\n\n")
    for paragraph in paragraphs:
        assert paragraph.startswith("# "), f"no reason for {paragraph}"
    return {line for text in paragraphs for line in text.splitlines() if not line.startswith("#")}


def main() -> int:
    try:
        command = java("4.4.0", "Settings")
    except Unavailable as why:
        print(f"SKIPPED  settings: {why}")
        return 0
    kafka, craft = table_of(command), table_of(CRAFT)
    found = {*compare_fields(kafka, craft), *compare_ranges(kafka, craft, command),
             *compare_roles(craft, command[command.index("-cp") + 1])}
    expected = listed("kafka_settings.txt")
    for line in sorted(found ^ expected):
        print("not listed:" if line in found else "listed, but gone:", line)
    print(f"{'passed' if found == expected else 'FAILED'}  {len(kafka)} settings of Kafka, "
          f"{len(found)} differences")
    return int(found != expected)


if __name__ == "__main__":
    sys.exit(main())
