"""The names of a history, and what a client remembers of its responses."""
from collections.abc import Iterator
from random import Random
from typing import Any

from lib import Error

Fields = dict[str, Any]
NO_ID = bytes(16)
# What is likely to succeed after such a response.
FOLLOW_UPS = {("JoinGroup", Error.NONE): "SyncGroup",
              ("JoinGroup", Error.MEMBER_ID_REQUIRED): "JoinGroup",
              ("SyncGroup", Error.REBALANCE_IN_PROGRESS): "JoinGroup",
              ("Heartbeat", Error.REBALANCE_IN_PROGRESS): "JoinGroup",
              ("AlterShareGroupOffsets", Error.NONE): "DeleteShareGroupOffsets",
              ("AddOffsetsToTxn", Error.NONE): "TxnOffsetCommit",
              ("AddPartitionsToTxn", Error.NONE): "Produce",
              ("EndTxn", Error.PRODUCER_FENCED): "InitProducerId",
              ("InitProducerId", Error.CONCURRENT_TRANSACTIONS): "InitProducerId"}


def structures(value: Fields) -> Iterator[Fields]:
    """A message and all that is nested in it."""
    yield value
    for inner in value.values():
        for item in inner if isinstance(inner, list) else [inner]:
            if isinstance(item, dict):
                yield from structures(item)


class Names:
    """Few, so that requests collide. No two histories share one."""

    def __init__(self, seed: int) -> None:
        self.prefix = f"h{seed}-"
        self.topics = [self.prefix + name for name in ("a", "b", "c")]
        self.groups = [self.prefix + name for name in ("g", "other")]
        self.transactions = [self.prefix + name for name in ("x", "y", "z")]
        self.user = self.prefix + "user"
        self.topic_ids: dict[str, bytes] = {}  # also of deleted topics
        self.member_ids = ["nobody"]


class Client:
    """It speaks all protocols with one member id, so its state is often stale."""

    def __init__(self, names: Names, random: Random, overlaps: bool) -> None:
        self.names, self.random, self.overlaps = names, random, overlaps
        self.oddness = self.pick(0.02, 0.05, 0.2)  # of each field
        self.group = self.mostly(*names.groups)
        self.transaction = self.pick(*names.transactions)
        self.instance = self.pick(None, None, "pod-0", "pod-0", "pod-1")
        self.member_id, self.member_epoch = "", 0
        self.assigned: Fields = {}
        self.producer_id, self.producer_epoch = -1, -1
        self.sequences: dict[tuple[str, int], int] = {}
        self.fetch_session, self.fetch_epoch, self.share_epoch = 0, 0, 0
        self.acquired: list[Fields] = []
        self.follow_up: str | None = None
        # Of the request that is being built:
        self.version, self.joins, self.topic, self.partition = 0, False, names.topics[0], 0

    def chance(self, probability: float) -> bool:
        return self.random.random() < probability

    def pick(self, *values: Any) -> Any:
        return self.random.choice(values)

    def mostly(self, usual: Any, *others: Any) -> Any:
        return self.pick(*others) if self.chance(self.oddness) else usual

    def maybe_stale(self, epoch: int) -> int:
        return int(self.mostly(epoch, max(epoch - 1, -1), epoch + 1, 0, -1))

    def timeout_ms(self) -> int:
        """Nothing may expire in a history whose state is compared."""
        return int(self.pick(1, 20, 600000, 600000)) if self.overlaps else 600000

    def learn(self, api: str, request: Fields, response: Fields) -> None:
        error = response.get("ErrorCode", 0)
        self.follow_up = FOLLOW_UPS.get((api, error))
        if error == Error.UNKNOWN_MEMBER_ID and request.get("MemberId") == self.member_id:
            self.member_id, self.member_epoch = "", 0
        elif response.get("MemberId"):
            self.member_id = response["MemberId"]
            self.names.member_ids.append(self.member_id)
        if api in ("Metadata", "CreateTopics"):
            self.names.topic_ids.update((topic["Name"], topic["TopicId"])
                                        for topic in response["Topics"]
                                        if topic["TopicId"] != NO_ID)
        elif api == "JoinGroup" and not error:
            self.member_epoch = response["GenerationId"]
        elif api.endswith("GroupHeartbeat"):
            self.member_epoch = 0 if error else max(response["MemberEpoch"], 0)
            self.assigned.update((name, value) for name, value in
                                 (response.get("Assignment") or response).items()
                                 if isinstance(value, list))
        elif response.get("ProducerId", -1) >= 0:
            self.producer_id = response["ProducerId"]
            self.producer_epoch = response["ProducerEpoch"]
            self.sequences = {}
        elif api == "Fetch":
            self.fetch_session = response["SessionId"]
            self.fetch_epoch = request["SessionEpoch"] + 1 if self.fetch_session else 0
        elif api in ("ShareFetch", "ShareAcknowledge"):
            self.share_epoch = 0 if error else request["ShareSessionEpoch"] + 1
            self.acquired += [part for part in structures(response) if "FirstOffset" in part]
