"""kafka-share-groups and kafka-console-share-consumer."""
import subprocess
from typing import Any

from lib import BIN, wait_for
from names.hooks import both, committed, topic_with
from names.steps import SERVER, Step

MASK = [(r"(?<= )[\w-]{22}(?= /)", "M" * 22)]
MEMBERS: dict[str, subprocess.Popen[bytes]] = {}


def groups(args: str, **options: Any) -> Step:
    return Step("kafka-share-groups", [*SERVER, *args.split()], mask=MASK, **options)


def joins(cluster: Any, who: str) -> None:
    server = ["--bootstrap-server", cluster.bootstrap]
    MEMBERS[who] = subprocess.Popen([f"{BIN}/craft", "consume", f"{who}-jobs", "--queue",
                                     f"{who}-queue", *server], stdout=subprocess.DEVNULL)
    describe = [f"{BIN}/craft", "group", "describe", f"{who}-queue", "--format", "json", *server]
    wait_for(lambda: subprocess.check_output(describe).count(b'"lag": 0') == 2, 60, "no lag")


def leaves(_: Any, who: str) -> None:
    member = MEMBERS.pop(who)
    member.terminate()
    member.wait(60)


RESET = "--reset-offsets --group {t}-queue"
GROUPS = [
    groups("", says=True),
    groups("--list --state rebalancing"),
    groups("--delete --group x --topic y", says=True),
    groups(f"{RESET} --topic x --to-latest", says=True),
    groups(f"{RESET} --topic x --execute", says=True),
    groups("--describe --group {t}-queue",
           before=both(topic_with("jobs", 2, 5), committed("plain", {"jobs": {0: 1}}))),
    groups(f"{RESET} --topic {{t}}-jobs --to-earliest --execute"),
    groups(f"{RESET} --topic {{t}}-jobs:1 --to-offset 3 --execute"),
    groups(f"{RESET} --all-topics --to-current --dry-run --export"),
    groups("--describe --group {t}-queue --verbose"),
    groups("--describe --group {t}-queue --state", says=True),
    groups("--describe --group {t}-queue --members", before=joins),
    groups("--list --state stable", drop="^(?!GROUP|alpha-queue)"),
    groups(f"{RESET} --all-topics --to-latest --execute", says=True),
    groups("--delete-offsets --group {t}-queue --topic {t}-jobs"),
    groups("--delete --group {t}-queue"),
    groups("--delete-offsets --group {t}-queue --topic {t}-jobs --topic {t}-none", before=leaves),
    groups("--describe --group {t}-queue"),
    groups("--delete --group {t}-queue --group {t}-plain"),
]


def consumer(args: str, **options: Any) -> Step:
    return Step("kafka-console-share-consumer",
                [*SERVER, "--topic", "{t}-work", "--group", "{t}-workers", *args.split(),
                 "--property", "print.delivery=true", "--property", "print.offset=true"], **options)


CONSUMER = [
    Step("kafka-console-share-consumer", SERVER, says=True),
    consumer("--reject --release", says=True),
    groups("--reset-offsets --group {t}-workers --topic {t}-work --to-earliest --execute",
           before=topic_with("work", 1, 3)),
    consumer("--max-messages 3 --release", says=True),
    consumer("--max-messages 3 --reject --enable-systest-events"),
    Step("kafka-groups", [*SERVER, "--list", "--share"], mask=[(" +", " ")],
         drop="^(?!GROUP|alpha-workers)"),
    groups("--describe --group {t}-workers"),
    consumer("--timeout-ms 300"),
]
