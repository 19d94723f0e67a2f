"""--like: the feature levels of a running cluster, and its settings that matter for a loss.

The cluster may be craft's or Apache Kafka's. It gets only requests that describe.
"""
import json
import subprocess
from dataclasses import dataclass, field
from typing import Any

from causes import ELR, FACTOR, FLUSH, MIN_ISR, OF_TOPIC, UNCLEAN
from drivers.driver import CRAFT
from failure import Unusable

SETTINGS = (FACTOR, MIN_ISR, FLUSH, "log.flush.interval.ms", UNCLEAN,
            "offsets.topic.replication.factor", "transaction.state.log.replication.factor",
            "transaction.state.log.min.isr", "broker.session.timeout.ms",
            "broker.heartbeat.interval.ms", "replica.lag.time.max.ms",
            "craft.unclean.recovery.wait.ms")
TOPIC_SETTINGS = (*OF_TOPIC.values(), "flush.ms")
METADATA, QUORUM = "metadata.version", "kraft.version"
# A cluster that does not know one of these behaves as at level 0.
KNOWN = (METADATA, ELR, "transaction.version", "group.version", "craft.defaults.version")
METADATA_MIN = 21  # the first level with the kind of quorum that the harness formats


@dataclass
class Copy:
    """The first three are NAME=VALUE, for the options of those names."""

    feature: list[str] = field(default_factory=list)
    set: list[str] = field(default_factory=list)
    topic: list[str] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)  # on what differs from the cluster

    def lines(self) -> list[str]:
        copied = {"feature levels": self.feature, "settings": self.set,
                  "settings of the topic": self.topic}
        return [*(f"Copied {what}: {', '.join(pairs)}." for what, pairs in copied.items() if pairs),
                *self.notes]


def ask(profile: str, *words: str) -> Any:
    run = subprocess.run([CRAFT, *words, "--profile", profile, "--format", "json"],
                         capture_output=True, text=True)
    if run.returncode != 0:
        raise Unusable(f"--like {profile}: {run.stderr.strip().splitlines()[0]}")
    return json.loads(run.stdout)


def values(rows: Any, names: tuple[str, ...]) -> dict[str, str]:
    return {row["name"]: row["value"] for row in rows
            if row["name"] in names and row["value"] is not None}


def levels_of(profile: str, notes: list[str]) -> dict[str, int]:
    levels = dict.fromkeys(KNOWN, 0) | {row["feature"]: row["finalized"] or 0
                                        for row in ask(profile, "feature", "describe")}
    if not levels.pop(QUORUM, 0):
        notes.append(f"Not copied: {QUORUM}=0, since the local voters are not static.")
    if levels[METADATA] < METADATA_MIN:
        notes.append(f"Not copied: {METADATA}={levels[METADATA]}; the test needs {METADATA_MIN}.")
        levels[METADATA] = METADATA_MIN
    return levels


def settings_of(profile: str, notes: list[str]) -> dict[str, str]:
    ids = [str(row["id"]) for row in ask(profile, "broker", "list") if not row["fenced"]]
    first, *others = (values(ask(profile, "config", "get", "broker", one, "--all"), SETTINGS)
                      for one in ids)
    notes += [f"The brokers differ in {name}; the test has the value of broker {ids[0]}."
              for name in first if any(other.get(name) != first[name] for other in others)]
    return first


def read(profile: str, topic: str | None, is_for_craft: bool) -> Copy:
    """is_for_craft: the local cluster knows craft's own features and settings."""
    def pairs(found: dict[str, Any]) -> list[str]:
        return [f"{name}={value}" for name, value in found.items()
                if is_for_craft or not name.startswith("craft.")]
    notes: list[str] = []
    levels, settings, own = levels_of(profile, notes), settings_of(profile, notes), {}
    if topic is not None:
        partitions = ask(profile, "topic", "describe", topic)[0]["partitions"]
        settings[FACTOR] = str(min(len(row["replicas"]) for row in partitions))
        own = values(ask(profile, "config", "get", "topic", topic), TOPIC_SETTINGS)
    notes.append("Not copied: the number of nodes, what only the controllers' files set, and the "
                 "settings of your clients (--producer, --consumer).")
    return Copy(pairs(levels), pairs(settings), pairs(own), notes)
