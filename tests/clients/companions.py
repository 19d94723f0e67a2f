#!/usr/bin/python3
"""Programs that people run beside Kafka, on a cluster of ours; docs/users/companions.md has
the tested versions.

    tests/clients/companions.py                    all
    tests/clients/companions.py faust connect      some
    tests/clients/companions.py --one-node wordcount connect mirrormaker
    tests/clients/companions.py --list             their names

Those here move the words of one place to another, and all must arrive; services.py has those that
answer over HTTP. What cannot be had is skipped. CRAFT_BIN is where the daemons are (build/bin).
"""
import os
import sys
from collections.abc import Callable
from contextlib import closing

from confluent_kafka import Consumer, TopicPartition

from beside import (COUNT, SMALL_JVM, WORDS, Running, commit, expect_words, free_port, http,
                    topic_setting, write_file)
from ends import finish
from run import HERE, OUT, ROOT, Unavailable, fetch, java, need  # type: ignore[attr-defined]
from services import kafka_ui, karapace

from lib import (DIR, Cluster, create_topic, new_topic, produce_all,  # isort: skip
                 read_all, unique)

RELEASE = "4.4.0"
MIRROR_JARS = {"KAFKA_RELEASE": "4.1.0", "KAFKA_ARTIFACT": "connect-mirror"}

Companion = Callable[[Cluster, str], None]
ONE_NODE = "--one-node" in sys.argv
REPLICAS = 1 if ONE_NODE else 3


def new_cluster(name: str, controllers: int) -> Cluster:
    return Cluster(name, 0, 1, combined=1) if ONE_NODE else Cluster(name, controllers)


def factors(*names: str) -> dict[str, object]:
    """For one node, as in the sample files of Apache Kafka."""
    return {f"{name}replication.factor": 1 for name in names if ONE_NODE}


# ---- Python ----

def python(package: str, script: str, *pins: str) -> Companion:
    """An environment for each: they want different versions of the same things."""
    def shout(cluster: Cluster, name: str) -> None:
        venv = os.path.join(OUT, "venv-" + name)
        mark = os.path.join(venv, "-".join([package, *pins]))
        if not os.path.exists(mark):
            fetch(["/usr/bin/python3", "-m", "venv", "--clear", venv], ROOT)
            fetch([venv + "/bin/pip", "install", "--quiet", package, *pins], ROOT)
            with open(mark, "w", encoding="utf-8"):
                pass
        source, target = new_topic(cluster, "words", 3), new_topic(cluster, "loud", 3)
        produce_all(cluster, source, ({"value": word} for word in WORDS))
        command = [venv + "/bin/python", os.path.join(HERE, "python", script), cluster.bootstrap,
                   source, target]
        with Running(name, command) as running:
            expect_words(cluster, target, running, [word.upper() for word in WORDS])
    return shout


# ---- Kafka Streams ----

def wordcount(cluster: Cluster, name: str) -> None:
    """Exactly once, and with the cluster's defaults for its internal topics."""
    command = java(RELEASE, "WordCount")
    command[1:1] = [*SMALL_JVM, f"-Djava.io.tmpdir={cluster.dir}"]
    for topic in "in", "out":
        create_topic(cluster, f"{name}-{topic}", 1, REPLICAS)
    produce_all(cluster, f"{name}-in", ({"value": word} for word in WORDS))
    command += [f"bootstrap.servers={cluster.bootstrap}", f"application.id={name}"]
    with Running(name, command) as running:
        running.wait_for(lambda: len(read_all(cluster, f"{name}-out").get(0, [])) >= COUNT,
                         "all counts")
    changelog = f"{name}-counts-changelog"
    assert len(cluster.metadata(changelog).partitions[0].replicas) == REPLICAS
    assert topic_setting(cluster, changelog, "min.insync.replicas") == str(min(REPLICAS, 2))


# ---- Kafka Connect ----

def connect(cluster: Cluster, name: str) -> None:
    """A file to a topic to a file, by a worker that keeps what it knows in the cluster, and the
    connectors of java/Lines.java."""
    command = java(RELEASE, "Lines")[:-1]
    jars = os.path.dirname(command[-1].split(":")[1])
    command[1:1] = [*SMALL_JVM, f"-Dlog4j2.configurationFile={jars}/../log4j2.properties"]
    topic = new_topic(cluster, "lines", 1, REPLICAS)
    url = f"http://127.0.0.1:{free_port()}"
    text = "org.apache.kafka.connect.storage.StringConverter"
    settings = write_file("connect.properties", {
        "bootstrap.servers": cluster.bootstrap, "group.id": "connect", "listeners": url,
        "key.converter": text, "value.converter": text, "offset.flush.interval.ms": 1000,
        "config.storage.topic": "connect-configs", "offset.storage.topic": "connect-offsets",
        "status.storage.topic": "connect-status",
        **factors("config.storage.", "offset.storage.", "status.storage.")})
    source, sink = os.path.join(DIR, "source.txt"), os.path.join(DIR, "sink.txt")
    with open(source, "w", encoding="utf-8") as file:
        file.writelines(word + "\n" for word in WORDS)

    def lines() -> set[str]:
        if not os.path.exists(sink):
            return set()
        with open(sink, encoding="utf-8") as file:
            return set(file.read().split("\n"))
    command += ["org.apache.kafka.connect.cli.ConnectDistributed", settings]
    with Running(name, command) as running:
        def add(connector: str, **config: str) -> None:
            def added() -> bool:
                status, why = http(url + "/connectors", {"name": connector, "config": config})
                assert status in (201, 404, 409, 500, 503), f"{status} {why}"  # it rebalances
                return status == 201
            running.wait_for(added, f"{connector} is taken")
        add("source", **{"connector.class": "Lines$Source", "file": source, "topic": topic})
        add("sink", **{"connector.class": "Lines$Sink", "file": sink, "topics": topic})
        expect_words(cluster, topic, running, WORDS)
        running.wait_for(lambda: set(WORDS) <= lines(), "the lines are in the other file")


# ---- MirrorMaker 2 ----

def mirror(far: Cluster, near: Cluster, name: str, tool: str) -> None:
    """The copy has records of its own first, so that an offset that is only copied is wrong."""
    retention, own = "123456789", ["own"] * 7
    topic = new_topic(far, "orders", 1, REPLICAS, retention_ms=retention)
    wide = new_topic(far, "orders-wide", 3, REPLICAS)  # MirrorMaker makes the copy of this one
    copy, group = create_topic(near, "far." + topic, 1, REPLICAS), unique("billing")
    for cluster, target, words in (near, copy, own), (far, topic, WORDS), (far, wide, WORDS):
        produce_all(cluster, target, ({"value": word} for word in words))
    commit(far, group, topic, COUNT)
    settings = write_file("mirror.properties", {
        "clusters": "far, near", "far.bootstrap.servers": far.bootstrap,
        "near.bootstrap.servers": near.bootstrap, "far->near.enabled": "true",
        "far->near.topics": "orders.*", "far->near.sync.group.offsets.enabled": "true",
        **factors("", "config.storage.", "offset.storage.", "status.storage.", "checkpoints.topic.",
                  "heartbeats.topic.", "offset-syncs.topic."),
        # Sooner and more exactly than by default.
        "offset.lag.max": 0, "offset.flush.interval.ms": 1000,
        **{f"{job}.interval.seconds": 1
           for job in ("sync.topic.configs", "emit.checkpoints", "sync.group.offsets")}})
    command = [tool, "--class", "org.apache.kafka.connect.mirror.MirrorMaker", settings]
    with Running(name, command, **MIRROR_JARS) as running:
        expect_words(near, copy, running, WORDS)
        expect_words(near, "far." + wide, running, WORDS)
        copied = [message.value().decode() for message in read_all(near, copy)[0]]
        assert list(dict.fromkeys(copied[len(own):])) == WORDS, f"out of order: {copied}"
        assert len(near.metadata("far." + wide).partitions) == 3, "the copy has other partitions"
        running.wait_for(lambda: topic_setting(near, copy, "retention.ms") == retention,
                         "the copy has the topic's setting")
        with closing(Consumer({"bootstrap.servers": near.bootstrap, "group.id": group})) as reader:
            def translated() -> bool:
                place = reader.committed([TopicPartition(copy, 0)], timeout=5)[0]
                return place.offset == reader.get_watermark_offsets(place, timeout=5)[1]
            running.wait_for(translated, "the group is at the end of the copy")


def mirrormaker(far: Cluster, name: str) -> None:
    need("java")
    tool = os.path.join(ROOT, "scripts/kafka-tool.sh")
    fetch([tool, "--fetch"], ROOT, **MIRROR_JARS)
    near = new_cluster("near", controllers=1)
    try:
        near.start()
        mirror(far, near, name, tool)
    finally:
        near.end()


COMPANIONS: dict[str, Companion] = {
    "faust": python("faust-streaming==0.15.3", "shout_faust.py", "aiokafka==0.14.0"),
    "quixstreams": python("quixstreams==3.28.1", "shout_quix.py"),
    "bytewax": python("bytewax[kafka]==0.21.1", "shout_bytewax.py"),
    "wordcount": wordcount,
    "connect": connect,
    "mirrormaker": mirrormaker,
    "karapace": karapace,
    "kafka-ui": kafka_ui,
}


def run_companion(cluster: Cluster, name: str) -> str:
    """"passed", "skipped" or "failed"; says why."""
    try:
        COMPANIONS[name](cluster, name)
    except Unavailable as why:
        print(f"SKIPPED  {name}: {why}", flush=True)
        return "skipped"
    except AssertionError as why:
        print(f"FAIL     {name}: {why}", flush=True)
        return "failed"
    print(f"ok       {name}", flush=True)
    return "passed"


def main() -> None:
    if "--list" in sys.argv:
        print("\n".join(COMPANIONS))
        return
    names = [word for word in sys.argv[1:] if word != "--one-node"] or list(COMPANIONS)
    unknown = [name for name in names if name not in COMPANIONS]
    if unknown:
        sys.exit(f"no such companion: {', '.join(unknown)} (there are {', '.join(COMPANIONS)})")
    os.makedirs(OUT, exist_ok=True)
    cluster = new_cluster("companions", controllers=3)
    cluster.start()
    ends = [run_companion(cluster, name) for name in names]
    cluster.end()
    finish(ends)


if __name__ == "__main__":
    main()
