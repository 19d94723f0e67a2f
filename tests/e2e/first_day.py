"""The script of test_layouts.py: what a user does with a cluster on the first day, and sees."""
import json
import re
import subprocess
from collections.abc import Callable
from typing import Any

from confluent_kafka import Consumer, KafkaException, Producer
from confluent_kafka.admin import AdminClient, ConfigResource

from layouts import DEADLINE_S, Site
from lib import wait_for
from wire import Connection

Seen = dict[str, str]
OK = "ok"
CREATED, AUTOMATIC = "created", "automatic"
LINES = "a\nb\nc\n"
ORDINARY_STEPS = "create", "create by a producer", "group", "transaction", "queue", "restart"
# Findings that follow from this machine's load, disk and limits, or from the moment of the kill.
OF_THE_MOMENT = re.compile(r"slow|space|clock|imbalance|preferred")


def outcome(run: "subprocess.CompletedProcess[str]", output: str | None = None) -> str:
    if run.returncode != 0:
        return f"exit {run.returncode}: {run.stderr.strip()}"
    return OK if output in (None, run.stdout) else f"it printed {run.stdout!r}"


def client(site: Site, **config: Any) -> dict[str, Any]:
    return {"bootstrap.servers": site.bootstrap, "log_level": 0,
            **{name.replace("_", "."): value for name, value in config.items()}}


def ask_for_topic(site: Site) -> None:
    """Sends what a producer sends that has waited for the first broker, and awaits the result."""
    host, port = site.bootstrap.split(":")
    with Connection(host, int(port)) as connection:
        connection.call("Metadata", 4, Topics=[{"Name": AUTOMATIC}], AllowAutoTopicCreation=True)
    site.craft("topic", "create", AUTOMATIC, "--validate-only")  # it queues behind that request


def create_while_cordoned(site: Site, broker: str) -> str:
    """The cluster is in use, so its offsets topic exists."""
    def all_take_replicas() -> bool:
        return site.craft("topic", "create", "trial", "--validate-only", "--replication-factor",
                          str(len(site.brokers))).returncode == 0
    site.must("config", "set", "broker", broker, "cordoned.log.dirs=*")
    wait_for(lambda: not all_take_replicas(), DEADLINE_S, "the cordon")
    created = outcome(site.craft("topic", "create", "cordoned"))
    site.must("config", "unset", "broker", broker, "cordoned.log.dirs")
    wait_for(all_take_replicas, DEADLINE_S, "the end of the cordon")
    return created


def produce(site: Site, topic: str, is_transactional: bool = False) -> str:
    more = {"transactional_id": "first"} if is_transactional else {}
    producer = Producer(client(site, message_timeout_ms=DEADLINE_S * 1000, **more))
    errors: list[Any] = []
    if is_transactional:
        producer.init_transactions(DEADLINE_S)
        producer.begin_transaction()
    producer.produce(topic, b"d", on_delivery=lambda error, _: errors.append(error))
    producer.flush()
    if is_transactional:
        producer.commit_transaction(DEADLINE_S)
    return errors[0].name() if errors[0] else OK


def read_in_group(site: Site) -> str:
    consumer = Consumer(client(site, group_id="readers", auto_offset_reset="earliest"))
    consumer.subscribe([CREATED])
    messages = consumer.consume(len(LINES.split()), DEADLINE_S)
    found = [each.error().name() if each.error() else each.value().decode() for each in messages]
    if found == LINES.split():
        consumer.commit(asynchronous=False)
    consumer.close()
    return OK if found == LINES.split() else f"it read {found}"


def use_queue(site: Site) -> str:
    reset = outcome(site.craft("group", "reset-offsets", "workers", "--queue", "--topic", CREATED,
                               "--to-earliest", "--execute", "--timeout", str(DEADLINE_S)))
    return reset if reset != OK else outcome(
        site.craft("consume", CREATED, "--queue", "workers", "--max-messages", "3"), LINES)


def kill_and_start(site: Site) -> str:
    """If the nodes are another user's, root replays the journal first, as before a downgrade."""
    node = site.nodes[site.brokers[-1]]
    node.kill()
    if site.layout.is_of_other_user and (replay := outcome(
            site.craft("log", "replay", node.path))) != OK:
        return replay
    node.launch()
    wait_for(lambda: not node.runs() or "lifecycle: unfenced" in node.log(), DEADLINE_S, "a start")
    if not node.runs():
        return "the broker exits: " + node.exits(1, 2).splitlines()[-1].replace(site.dir, "")
    return outcome(site.craft("ready", "--brokers", str(len(site.brokers)), "--in-sync",
                              "--timeout", str(DEADLINE_S)))


def topics(site: Site) -> Seen:
    admin = AdminClient(client(site))
    found = admin.list_topics(timeout=DEADLINE_S).topics
    seen: Seen = {}
    for name, topic in found.items():
        [described] = admin.describe_configs([ConfigResource("topic", name)]).values()
        settings = described.result(DEADLINE_S)
        seen |= {f"{name}: replicas": str(min(len(p.replicas) for p in topic.partitions.values())),
                 f"{name}: minimum": settings["min.insync.replicas"].value,
                 f"{name}: synced": str(int(settings["flush.messages"].value == "1"))}
    return seen


def doctor(site: Site) -> Seen:
    run = site.craft("doctor", "--format", "json", "--timeout", str(DEADLINE_S))
    return {"doctor": OK if run.returncode == 0 else f"exit {run.returncode}",
            **{f"doctor: {row['kind']}": row["result"] for row in json.loads(run.stdout)
               if row["kind"] and not OF_THE_MOMENT.search(row["kind"])}}


def first_day(site: Site) -> Seen:
    """The nodes run, but for those that the layout starts late."""
    seen: Seen = {}

    def step(name: str, action: Callable[[], str], after: str = "") -> None:
        try:
            seen[name] = action() if seen.get(after, OK) == OK else f"not run: {after} has failed"
        except KafkaException as error:
            seen[name] = error.args[0].name()
    if site.layout.late:
        ask_for_topic(site)
        site.start()
    step("create", lambda: outcome(site.craft("topic", "create", CREATED)))
    step("create by a producer", lambda: produce(site, AUTOMATIC), "create")
    step("write", lambda: outcome(site.craft("produce", CREATED, text=LINES)), "create")
    step("group", lambda: read_in_group(site), "write")
    step("transaction", lambda: produce(site, AUTOMATIC, True), "create by a producer")
    step("queue", lambda: use_queue(site), "write")
    if site.layout.cordoned:
        step("create while cordoned",
             lambda: create_while_cordoned(site, str(site.layout.cordoned)), "group")
    seen |= topics(site)
    step("restart", lambda: kill_and_start(site))
    return seen | (doctor(site) if seen["restart"] == OK else {})
