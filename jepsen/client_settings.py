"""--producer, --consumer and --topic: what they imply, and which ones a test cannot have."""
import argparse
import re
import subprocess

import java_client
from clients import CLIENT
from failure import Unusable
from features import RECORDS, TRANSACTIONS
from workloads import WORKLOADS

OWNERS = ("producer", "consumer", "topic")
ALIASES = {"request.required.acks": "acks"}  # of librdkafka
OWN = "the test sets it"
COMMITS = "the test commits the offsets itself, and checks where consumers resume"
REMOVES = "removed records would look like a loss; see --workload retention and compact"
RESERVED = {
    **dict.fromkeys(("bootstrap.servers", "metadata.broker.list", "group.id", "group.instance.id",
                     "transactional.id"), OWN),
    **dict.fromkeys(("key.serializer", "value.serializer", "key.deserializer",
                     "value.deserializer", "partitioner", "partitioner.class"), OWN),
    **dict.fromkeys(("enable.auto.commit", "auto.commit.enable", "auto.offset.reset"), COMMITS),
    **dict.fromkeys(("cleanup.policy", "retention.ms", "retention.bytes"), REMOVES),
}
IGNORED = re.compile(r"Configuration property (\S+ is a \w+ property) and will be ignored")


def pair(text: str) -> str:
    """Reads an option's NAME=VALUE."""
    name, is_pair, value = text.partition("=")
    if not is_pair or not name.strip():
        raise argparse.ArgumentTypeError(f"{text}: expected NAME=VALUE")
    return f"{name.strip()}={value.strip()}"


def as_dict(pairs: list[str]) -> dict[str, str]:
    """The last value of a name counts."""
    return {ALIASES.get(name, name): value for name, value in (one.split("=", 1) for one in pairs)}


def waits_for_all(producer: dict[str, str]) -> bool:
    return producer.get("acks", "all").lower() in ("all", "-1")


def is_idempotent(arguments: argparse.Namespace) -> bool:
    """As in Java, acks=1 switches idempotence off."""
    producer = as_dict(arguments.producer)
    return not arguments.no_idempotent and waits_for_all(producer) and \
        producer.get("enable.idempotence", "true").lower() not in ("false", "f", "0")


def flags(arguments: argparse.Namespace) -> list[str]:
    return [word for owner in OWNERS for name, value in as_dict(getattr(arguments, owner)).items()
            for word in (f"--{owner}", f"{name}={value}")]


def conflict(arguments: argparse.Namespace, workload: str) -> str | None:
    given = {owner: as_dict(getattr(arguments, owner)) for owner in OWNERS}
    for owner, name in ((owner, name) for owner in OWNERS for name in given[owner]):
        if name in RESERVED:
            return f"--{owner} {name}: {RESERVED[name]}"
        if workload not in RECORDS or (workload, owner) == ("queue", "consumer"):
            return f"--{owner} has no effect on the workload {workload}"
    producer = given["producer"]
    if not waits_for_all(producer) and producer["acks"] != "1":
        return f"--producer acks={producer['acks']}: the test needs acknowledgements: 1 or all"
    if not is_idempotent(arguments) and producer.get("enable.idempotence", "").lower() == "true":
        return "--producer enable.idempotence=true needs acks=all, and no --no-idempotent"
    if workload in TRANSACTIONS and not arguments.no_idempotent and not is_idempotent(arguments):
        return f"--producer: the transactions of {workload} need acks=all and idempotence"
    if workload in TRANSACTIONS and \
            given["consumer"].get("isolation.level", "read_committed") != "read_committed":
        return f"--consumer isolation.level: the checks of {workload} need read_committed"
    return None


def try_out(arguments: argparse.Namespace, workload: str, all_flags: list[str]) -> None:
    """Has the client library check the settings, without a connection. Raises Unusable."""
    if not (arguments.producer or arguments.consumer):
        return
    is_java = "java" in arguments.features
    warns = ["--producer", "log_level=4", "--consumer", "log_level=4"] * (not is_java)
    run = subprocess.run([*(java_client.command() if is_java else [CLIENT]), "--check-config",
                          "--bootstrap", "unused:0" * is_java,
                          "--workload", WORKLOADS[workload].client,
                          *all_flags, *warns], capture_output=True, text=True)
    library = "the Java client" if is_java else "librdkafka"
    if run.returncode != 0:
        said = run.stderr.strip().rpartition("jepsen-client: ")[2]
        raise Unusable(f"{library} refuses the settings: {said}")
    for owner, other in ("producer", "consumer"), ("consumer", "producer"):
        for name in (one.partition("=")[0] for one in getattr(arguments, owner)):
            known = {name, *(old for old, new in ALIASES.items() if new == name)}
            if {f"{one} is a {other} property" for one in known} & {*IGNORED.findall(run.stderr)}:
                raise Unusable(f"--{owner} {name}: for {library} that is a setting of a {other}")
