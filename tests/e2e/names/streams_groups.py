"""kafka-streams-groups."""
from collections.abc import Callable
from typing import Any

from lib import wait_for
from names.hooks import both, committed, topic_with
from names.steps import SERVER, Step
from streams_session import Member, coordinator
from wire import Connection

Hook = Callable[[Any, str], None]
OWN_SETTINGS = {"streams.initial.rebalance.delay.ms": "0", "streams.assignment.interval.ms": "0",
                "streams.num.standby.replicas": "1", "streams.session.timeout.ms": "60000"}
MEMBERS: dict[str, list[Member]] = {}


def beats(cluster: Any, who: str) -> None:
    for _ in range(3):
        for member in MEMBERS[who]:
            member.beat()


def starts(app: str) -> Hook:
    """Two members, whose internal topics exist already, so that the epochs are always the same."""
    def hook(cluster: Any, who: str) -> None:
        group = f"{who}-{app}"
        broker = coordinator(cluster.bootstrap, group)
        settings = [{"Name": name, "Value": value} for name, value in OWN_SETTINGS.items()]
        resource = {"ResourceType": 32, "ResourceName": group}
        broker.call("IncrementalAlterConfigs", 1, Resources=[{**resource, "Configs": settings}])
        wait_for(lambda: {config["Name"]: config["Value"] for config in broker.call(
            "DescribeConfigs", 4, Resources=[{**resource, "ConfigurationKeys": list(OWN_SETTINGS)}]
        )["Results"][0]["Configs"]} == OWN_SETTINGS, 30, "the coordinator has the settings")
        MEMBERS[who] = [Member(broker, group, name) for name in ("first", "second")]
        beats(cluster, who)
    return both(topic_with(f"{app}-in", 2, 10), topic_with(f"{app}-words-repartition", 2, 5),
                topic_with(f"{app}-counts-changelog", 2, 0),
                committed(app, {f"{app}-in": {0: 4, 1: 10}, f"{app}-words-repartition": {0: 1}}),
                hook)  # type: ignore[no-any-return]


def stops(cluster: Any, who: str) -> None:
    for member in MEMBERS.pop(who):
        member.beat(MemberEpoch=-1)


def groups(*args: str, **options: Any) -> Step:
    return Step("kafka-streams-groups", [*SERVER, *args], **options)


def describe(*args: str, **options: Any) -> Step:
    return groups("--describe", *APP, *args, mask=[(r"B000\d \(\d\)", "B000N (N)")], **options)


def reset(*args: str, **options: Any) -> Step:
    return groups("--reset-offsets", *APP, *args, **options)


def deletions_are_known(cluster: Any, who: str) -> None:
    """Each broker has applied the last one."""
    def lists(address: str) -> bool:
        host, port = address.split(":")
        with Connection(host, int(port)) as broker:
            return any(topic["Name"] == f"{who}-old-counts-changelog"
                       for topic in broker.call("Metadata", 9, Topics=None)["Topics"])
    wait_for(lambda: not any(map(lists, cluster.bootstrap.split(","))), 30, "the deletions")


APP = ["--group", "{t}-app"]
OURS = "^(?!alpha-app|GROUP)"
STEPS = [
    groups(says=True),
    groups("--describe", says=True),
    reset("--to-earliest", "--all-input-topics", says=True),
    reset("--to-earliest", "--all-input-topics", "--dry-run", "--delete-all-internal-topics",
          says=True),
    groups("--describe", "--group", "{t}-nobody"),
    groups("--delete", "--group", "{t}-nobody", mask=[(r"[\w.]+Exception", "EXCEPTION")]),
    # A group with members.
    describe(before=starts("app")),
    describe("--verbose", before=beats),
    describe("--members", before=beats),
    describe("--members", "--verbose", before=beats),
    describe("--state", "--verbose", before=beats),
    describe("--topology", before=beats, says=True),
    groups("--list", "--state", "stable", drop=OURS, before=beats),
    groups("--delete", *APP, "--delete-all-internal-topics", before=beats),
    groups("--delete-offsets", *APP, "--all-input-topics", before=beats),
    reset("--to-earliest", "--all-input-topics", "--execute", before=beats),
    # The same without.
    describe("--state", before=stops, says=True),
    describe(says=True),
    groups("--list", drop=OURS),
    reset("--shift-by", "-2", "--all-input-topics", "--dry-run"),
    reset("--to-earliest", "--input-topic", "{t}-app-counts-changelog", "--dry-run"),
    reset("--to-offset", "3", "--input-topic", "{t}-app-in:1", "--execute",
          "--delete-internal-topic", "{t}-app-words-repartition"),
    reset("--to-current", "--all-input-topics", "--dry-run", "--export"),
    groups("--delete-offsets", *APP, "--input-topic", "{t}-app-in:0"),
    groups("--delete", "--group", "{t}-old", "--delete-all-internal-topics",
           before=both(starts("old"), stops)),
    groups("--delete", *APP),
    Step("kafka-topics", [*SERVER, "--list"], drop="^(?!alpha-(app|old)-)",
         before=deletions_are_known),
]
