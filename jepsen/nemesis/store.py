"""Faults of tiered storage: the store fails for some nodes; a replica that lacks records leads."""
import json
import os
import re
import subprocess
import time
from collections.abc import Callable
from random import Random

import object_store
from drivers.driver import Driver, Node, Refused
from isolate import scratch
from nemesis.fault import Family, Scene, Value
from nemesis.power import is_alone
from nemesis.process import hold, start, whom
from network import both_ways
from paths import KAFKA_NAMES

# Where a node's link to the store leads meanwhile.
TARGETS = {"missing": "/nonexistent", "broken": os.devnull}
REPLICAS = 3
BEHIND_S = 3  # for so long the replica that is to lead misses what is written
STEP_DEADLINE_S = 30  # open transactions time out before they are copied
TOOL_TIMEOUT_S = 10


def failure(what: str, role: str) -> Callable[[Scene, Random], Value | None]:
    def draw(scene: Scene, rng: Random) -> Value | None:
        value = whom(role)(scene, rng)
        return value and {**value, "what": what}
    return draw


def fail_store(scene: Scene, value: Value) -> None:
    for node in scene.nodes(value):
        object_store.point(node, TARGETS[value["what"]])


def restore_store(scene: Scene, value: Value) -> None:
    for node in scene.nodes(value):
        object_store.point(node, object_store.root())


# ---- unclean elections ----

def run_kafka_tool(driver: Driver, name: str, *words: str) -> str:
    command = [os.path.join(KAFKA_NAMES, name), "--bootstrap-server", driver.bootstrap, *words,
               *driver.access]
    try:
        run = subprocess.run(command, capture_output=True, text=True, timeout=TOOL_TIMEOUT_S)
    except subprocess.TimeoutExpired:
        raise Refused(f"{name} has not ended within {TOOL_TIMEOUT_S} s") from None
    if run.returncode != 0:
        raise Refused(run.stderr.strip() or run.stdout.strip())
    return run.stdout


def partitions(driver: Driver, broker: Node) -> dict[str, int]:
    """The leader of each "TOPIC:PARTITION" of the workload."""
    return {f"{topic['name']}:{row['partition']}": row["leader"]
            for topic in driver.topics(broker) if re.fullmatch(r"t\d+", topic["name"])
            for row in topic["partitions"]}


def offsets(driver: Driver, time_name: str) -> dict[str, int]:
    lines = run_kafka_tool(driver, "kafka-get-offsets", "--topic", r"t\d+", "--time", time_name)
    return {name: int(offset) for name, offset in re.findall(r"^(\S+):(\d+)$", lines, re.M)}


def uncopied(driver: Driver, broker: Node) -> list[str]:
    """The partitions that have records which the store lacks."""
    names = partitions(driver, broker)
    copied, ends = offsets(driver, "latest-tiered"), offsets(driver, "latest")
    starts = offsets(driver, "earliest")  # X-DELETED
    return [name for name in names
            if ends.get(name) != max(copied.get(name, -1) + 1, starts.get(name, 0))]


def wait_until_copied(driver: Driver) -> list[str]:
    """G-TIER-COPY. What is still wrong at the deadline."""
    deadline = time.monotonic() + driver.recovery_deadline_s
    while True:
        try:
            names = uncopied(driver, next(node for node in driver.brokers if node.member))
            flaws = [f"{name} is not copied to its end" for name in names]
        except Refused as error:
            flaws = [str(error)]
        if not flaws or time.monotonic() > deadline:
            return flaws
        time.sleep(1)


def elect(driver: Driver, broker: Node) -> bool:
    """True as soon as the broker leads them all."""
    leaders = partitions(driver, broker)
    wanted = [{"topic": name.split(":")[0], "partition": int(name.split(":")[1])}
              for name, leader in leaders.items() if leader != broker.id]
    if wanted:
        with open(scratch("elections.json"), "w", encoding="utf-8") as file:
            json.dump({"partitions": wanted}, file)
        run_kafka_tool(driver, "kafka-leader-election", "--election-type", "unclean",
                       "--path-to-json-file", file.name)
    return bool(leaders) and not wanted


def wait_until(condition: Callable[[], bool], deadline_s: float = STEP_DEADLINE_S) -> bool:
    deadline = time.monotonic() + deadline_s
    while time.monotonic() < deadline:
        try:
            if condition():
                return True
        except Refused:
            pass
        time.sleep(0.3)
    return False


def draw_behind(scene: Scene, rng: Random) -> Value | None:
    """Each broker must have every partition."""
    value = whom("broker")(scene, rng)
    brokers = [node for node in scene.driver.brokers if node.member]
    if value is None or len(brokers) != REPLICAS or not is_alone(scene, scene.nodes(value)):
        return None
    return {"nodes": [node.name for node in brokers], "behind": value["nodes"][0]}


def elect_behind(scene: Scene, value: Value) -> None:
    """One broker falls behind. When the store has everything, the others die, and it is elected. By
    G-TIER-DURABLE no record is lost, so the history is checked as always."""
    driver, behind = scene.driver, scene.node(value["behind"])
    others = [node for node in scene.nodes(value) if node is not behind]
    hold(scene, value)
    driver.kill(behind)
    time.sleep(BEHIND_S)
    scene.network.disturb("cut", "unclean", both_ways(scene.clients, value["nodes"]))
    is_elected = False
    if wait_until(lambda: not uncopied(driver, others[0])):
        driver.kill(*others)
        driver.start(behind)
        is_elected = wait_until(lambda: elect(driver, behind))
    scene.network.restore("cut", "unclean")
    if not is_elected:
        scene.miss(value)


STORE = Family("store", {f"{what}-{role}": failure(what, role) for what, role in (
    ("missing", "all"), ("broken", "leader"), ("broken", "all"), ("missing", "broker"),
    ("broken", "controllers"))}, fail_store, restore_store)
UNCLEAN = Family("unclean", {"behind": draw_behind}, elect_behind, start)
