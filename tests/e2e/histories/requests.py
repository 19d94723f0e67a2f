"""Which requests are sent, and the values of their fields. The schema gives their shapes."""
import time
from collections.abc import Callable
from typing import Any

import wire
from batches import batch
from histories.client import NO_ID, Client, Fields

TOPIC, GROUP = 2, 32  # types of resources with configs
MESSAGES = {message.name: message for message in wire.SCHEMA.messages}

# A history draws a few themes, so that it gets deep into them. The numbers are weights.
THEMES = {
    "classic": dict(JoinGroup=8, SyncGroup=5, Heartbeat=2, LeaveGroup=1, DescribeGroups=1),
    "consumer": dict(ConsumerGroupHeartbeat=14, ConsumerGroupDescribe=1),
    "upgrade": dict(JoinGroup=7, SyncGroup=4, Heartbeat=1, LeaveGroup=1, ConsumerGroupHeartbeat=8),
    "share": dict(ShareGroupHeartbeat=7, ShareFetch=8, ShareAcknowledge=4, ShareGroupDescribe=1,
                  Produce=3, AlterShareGroupOffsets=2, DeleteShareGroupOffsets=1,
                  DescribeShareGroupOffsets=1),
    "streams": dict(StreamsGroupHeartbeat=14, StreamsGroupDescribe=1),
    "offsets": dict(OffsetCommit=5, OffsetFetch=3, OffsetDelete=1, DeleteGroups=2, ListGroups=1,
                    FindCoordinator=1, DeleteTopics=1, AlterShareGroupOffsets=1),
    "transactions": dict(InitProducerId=2, AddPartitionsToTxn=4, AddOffsetsToTxn=2, Produce=6,
                         TxnOffsetCommit=3, EndTxn=4, DescribeTransactions=1, ListTransactions=1,
                         DescribeProducers=1),
    "records": dict(Produce=5, Fetch=8, ListOffsets=2, DeleteRecords=1, OffsetForLeaderEpoch=1),
    "topics": dict(CreateTopics=3, DeleteTopics=2, CreatePartitions=2, Metadata=3, ElectLeaders=1,
                   DescribeTopicPartitions=1, AlterPartitionReassignments=1, DescribeLogDirs=1,
                   ListPartitionReassignments=1),
    "configs": dict(AlterConfigs=1, IncrementalAlterConfigs=3, DescribeConfigs=1,
                    ListConfigResources=1),
    "security": dict(CreateAcls=1, DeleteAcls=1, DescribeAcls=1, AlterClientQuotas=1,
                     DescribeClientQuotas=1, AlterUserScramCredentials=1,
                     DescribeUserScramCredentials=1),
}
CONFIGS: dict[int, list[tuple[str, str | None]]] = {
    TOPIC: [("cleanup.policy", "compact"), ("cleanup.policy", "delete"), ("retention.ms", "soon"),
            ("max.message.bytes", "80"), ("compression.type", "lz4"), ("segment.ms", "1"),
            ("flush.messages", "1"), ("min.insync.replicas", "2"), ("segment.ms", None)],
    GROUP: [("share.auto.offset.reset", "earliest"), ("share.isolation.level", "read_committed"),
            ("streams.num.standby.replicas", "1"), ("unknown", "1")],
}


def some(c: Client, draw: Callable[[], Any]) -> list[Any]:
    return [draw() for _ in range(c.mostly(c.pick(1, 1, 2), 0, 3, 4))]


def topic(c: Client) -> str:
    c.topic = c.pick(c.names.topics[0], c.names.topics[0], *c.names.topics)
    return c.topic


def topic_id(c: Client) -> bytes:
    return c.names.topic_ids.get(topic(c), b"no topic has it.")


def topics_by_name_or_id(c: Client, has_ids: bool) -> list[Fields]:
    return some(c, lambda: {"Name": None, "TopicId": topic_id(c)} if has_ids and c.chance(0.3)
                else {"Name": topic(c), "TopicId": NO_ID})


def partition(c: Client) -> int:
    c.partition = c.mostly(c.pick(0, 0, 1), 2, 7, -1)
    return c.partition


def member_id(c: Client) -> str:
    return str(c.mostly(c.member_id, "", c.pick(*c.names.member_ids)))


def own_member_id(c: Client) -> str:
    """In the newer protocols the client chooses it."""
    return f"m{c.random.randrange(6)}" if c.joins and c.chance(0.6) else member_id(c) or "m0"


def on_join(draw: Callable[[Client], Any]) -> Callable[[Client], Any]:
    """A heartbeat usually leaves out what has not changed."""
    return lambda c: draw(c) if c.chance(0.97 if c.joins else 0.15) else None


def owned(name: str) -> Callable[[Client], Any]:
    return lambda c: [] if c.joins else c.mostly(c.assigned.get(name, []), None, [])


def embedded(c: Client, name: str) -> bytes:
    """A message of the classic consumer protocol."""
    version = c.pick(0, 1, 2, 3)
    data = wire.encode_struct(MESSAGES[name], version, fill(c, name, MESSAGES[name], version))
    return b"" if c.chance(0.03) else bytes([0, version]) + data


def records(c: Client) -> bytes:
    timestamps = [int(time.time() * 1000)] * c.pick(1, 3)
    if c.producer_id < 0 or c.chance(0.2):
        return bytes(batch(timestamps))
    sequence = max(c.maybe_stale(c.sequences.get((c.topic, c.partition), 0)), 0)
    c.sequences[c.topic, c.partition] = sequence + len(timestamps)
    return bytes(batch(timestamps, transactional=c.chance(0.9),
                       producer=(c.producer_id, c.maybe_stale(c.producer_epoch), sequence)))


def acknowledgements(c: Client) -> list[Fields]:
    if not c.acquired and c.chance(0.9):
        return []
    acquired = c.acquired.pop() if c.acquired else {"FirstOffset": 0, "LastOffset": 1}
    first, last = acquired["FirstOffset"], c.maybe_stale(acquired["LastOffset"])
    types = [c.mostly(c.pick(1, 2, 3), 0, 4) for _ in range(c.pick(1, last - first + 1))]
    return [{"FirstOffset": first, "LastOffset": last, "AcknowledgeTypes": types}]


def topology(c: Client) -> Fields:
    plain: Fields = {"SubtopologyId": "0", "SourceTopics": c.names.topics[:1]}
    joined = {**plain, "SourceTopics": c.names.topics[:2],
              "CopartitionGroups": [{"SourceTopics": [0, c.mostly(1, 5)]}]}
    internal = c.names.prefix + "internal"
    stateful = {**plain, "StateChangelogTopics": [{"Name": internal}]}
    chained = [{**plain, "RepartitionSinkTopics": [internal]},
               {"SubtopologyId": "1", "RepartitionSourceTopics": [{"Name": internal}]}]
    kinds = [[plain], [joined], [stateful], chained]
    usual = kinds[sum(c.group.encode()) % len(kinds)]  # so that members agree
    return {"Epoch": c.mostly(0, 1), "Subtopologies": c.mostly(usual, [], *kinds)}


def configs(c: Client, kind: int, **more: Any) -> list[Fields]:
    return [{"Name": name, "Value": value, **more}
            for name, value in some(c, lambda: c.pick(*CONFIGS[kind]))]


def resources(c: Client, more: Callable[[int], Fields]) -> list[Fields]:
    return [{"ResourceType": kind, "ResourceName": topic(c) if kind == TOPIC else c.group,
             **more(kind)} for kind in some(c, lambda: c.pick(TOPIC, GROUP))]


# By API.FIELD, PARENT.FIELD or FIELD. The rule of an array returns the list, or one element.
RULES: dict[str, Callable[[Client], Any]] = {name: rule for names, rule in {
    "Name Topic TopicName TopicNames ResourceName ResourceNameFilter": topic,
    "ConsumerProtocolSubscription.Topics": topic,
    "TopicId": topic_id,
    "Index Partition PartitionIndex PartitionIndexes Partitions": partition,
    "Offset FetchOffset CommittedOffset StartOffset": lambda c: c.mostly(c.pick(0, 1, 3), -1, 99),
    "LeaderEpoch CurrentLeaderEpoch LastFetchedEpoch": lambda c: c.mostly(-1, 0, 1),
    "TimeoutMs timeoutMs": lambda c: c.mostly(30000, 0, 1) if c.overlaps else 30000,
    # Groups
    "GroupId GroupIds Groups GroupsNames FindCoordinator.Key CoordinatorKeys":
        lambda c: c.group if c.chance(0.92) else c.pick(*c.names.groups),
    "KeyType": lambda c: c.pick(0, 1, 2),
    "MemberId": member_id,
    "JoinGroup.MemberId": lambda c: "" if c.chance(0.1) else member_id(c),
    "ConsumerGroupHeartbeat.MemberId ShareGroupHeartbeat.MemberId StreamsGroupHeartbeat.MemberId":
        own_member_id,
    "ShareFetch.MemberId ShareAcknowledge.MemberId": lambda c: member_id(c) or "m0",
    "InstanceId GroupInstanceId": lambda c: c.mostly(c.instance, None, "pod-0", "pod-1"),
    "GenerationId GenerationIdOrMemberEpoch": lambda c: c.maybe_stale(c.member_epoch or -1),
    "MemberEpoch": lambda c: 0 if c.joins else c.mostly(c.maybe_stale(c.member_epoch), -1, -2),
    "RackId": lambda c: c.mostly(None, "east"),
    # A JoinGroup waits for the other members; in version 0 for as long as their sessions last.
    "SessionTimeoutMs": lambda c: 30 if c.version == 0 else c.mostly(500, 1, 20),
    "JoinGroup.RebalanceTimeoutMs": lambda c: c.pick(20, 100, 100),
    "RebalanceTimeoutMs TransactionTimeoutMs": Client.timeout_ms,
    "ProtocolType": lambda c: "consumer" if c.chance(0.96) else "connect",
    "Protocols.Name ProtocolName": lambda c: "range" if c.chance(0.95) else "sticky",
    "Protocols.Metadata": lambda c: embedded(c, "ConsumerProtocolSubscription"),
    "Assignments.Assignment": lambda c: embedded(c, "ConsumerProtocolAssignment"),
    "SubscribedTopicNames": on_join(lambda c: some(c, lambda: topic(c))),
    "SubscribedTopicRegex": lambda c: c.mostly(None, "", "(", c.names.prefix + "[ab]"),
    "ServerAssignor": lambda c: c.mostly(None, "range", "uniform", "unknown"),
    "ConsumerGroupHeartbeat.TopicPartitions": owned("TopicPartitions"),
    "ActiveTasks": owned("ActiveTasks"),
    "StandbyTasks": owned("StandbyTasks"),
    "WarmupTasks": owned("WarmupTasks"),
    "Topology": lambda c: topology(c) if c.joins else None,
    "ProcessId": on_join(lambda c: c.pick("p", "q")),
    "SubtopologyId": lambda c: c.mostly("0", "1"),
    # Transactions
    "TransactionalId V3AndBelowTransactionalId TransactionalIds":
        lambda c: c.mostly(c.transaction, None, *c.names.transactions),
    "ProducerId V3AndBelowProducerId": lambda c: c.producer_id,
    "ProducerEpoch V3AndBelowProducerEpoch": lambda c: c.maybe_stale(c.producer_epoch),
    "InitProducerId.ProducerId": lambda c: c.producer_id if c.version == 4 else -1,
    "InitProducerId.ProducerEpoch":
        lambda c: c.maybe_stale(c.producer_epoch) if c.version == 4 else -1,
    "Committed": lambda c: c.chance(0.6),
    # Records
    "Acks": lambda c: c.mostly(c.pick(1, -1), 0 if c.overlaps else 1, 2),
    "Records": records,
    "ReplicaId": lambda c: -1,
    "MaxWaitMs": lambda c: c.mostly(0, 20),
    "MinBytes IsolationLevel ShareAcquireMode ElectionType": lambda c: c.pick(0, 1),
    "MaxBytes PartitionMaxBytes": lambda c: c.mostly(1 << 20, 0, 100),
    "MaxRecords BatchSize ResponsePartitionLimit": lambda c: c.mostly(100, 0, 1, 2),
    "Timestamp": lambda c: c.pick(0, -1, -2, -3, -4, -5, -6, 1 << 60),
    "SessionId": lambda c: c.mostly(c.fetch_session, 0),
    "SessionEpoch": lambda c: c.maybe_stale(c.fetch_epoch),
    "ShareSessionEpoch": lambda c: c.maybe_stale(c.share_epoch),
    # Administration
    "NumPartitions Count": lambda c: c.mostly(c.pick(1, 2, 3, 4), 0, -1),
    "ReplicationFactor BrokerIds Replicas": lambda c: c.mostly(1, 2, -1),
    "ResourceType ResourceTypeFilter": lambda c: TOPIC,
    "ResourcePatternType PatternTypeFilter": lambda c: c.mostly(3, 1, 2, 4),
    "Principal PrincipalFilter": lambda c: c.mostly("User:" + c.names.user, "no type"),
    "Host HostFilter": lambda c: c.mostly("*", ""),
    "Operation PermissionType": lambda c: c.mostly(c.pick(2, 3), 1),
    "EntityType": lambda c: c.mostly("user", "client-id", "unknown"),
    "EntityName Match Users.Name Deletions.Name Upsertions.Name": lambda c: c.names.user,
    "Ops.Key": lambda c: c.mostly(c.pick("producer_byte_rate", "consumer_byte_rate"), "unknown"),
    "Ops.Value": lambda c: c.mostly(c.pick(1000.0, 2000.0), -1.0, 0.5),
    "Mechanism": lambda c: c.mostly(1, 0, 2),
    "Iterations": lambda c: c.mostly(c.pick(4096, 8192), 1),
    "Salt SaltedPassword": lambda c: bytes(32),
    # Structures
    "AcknowledgementBatches": acknowledgements,
    "Metadata.Topics": lambda c: topics_by_name_or_id(c, c.version >= 12),
    "DeleteTopics.Topics": lambda c: topics_by_name_or_id(c, True),
    "CreateTopics.Configs": lambda c: configs(c, TOPIC) if c.chance(0.3) else [],
    "DescribeConfigs.Resources": lambda c: resources(c, lambda _: {"ConfigurationKeys": None}),
    "AlterConfigs.Resources": lambda c: resources(c, lambda kind: {"Configs": configs(c, kind)}),
    "IncrementalAlterConfigs.Resources": lambda c: resources(
        c, lambda kind: {"Configs": configs(c, kind, ConfigOperation=c.mostly(0, 1, 2, 3))}),
}.items() for name in names.split()}
# These name lists of numbers or strings in some requests, and lists of structures in others.
AMBIGUOUS = {"Partitions", "Groups"}
# Mostly left out, since they would get most requests refused.
RARE = {"ForgottenTopicsData", "Topics.Assignments", "Cursor", "Deletions", "OwnedPartitions",
        "TaskOffsets", "TaskEndOffsets", "ClientTags", "UserEndpoint"}


def draw(c: Client, api: str, parent: Any, field: Any, version: int) -> Any:
    """None stands for null or, where that is not allowed, for the default."""
    keys = f"{api}.{field.name}", f"{parent.name}.{field.name}", field.name
    rule = RULES.get(keys[0]) or RULES.get(keys[1]) or RULES.get(keys[2])
    if field.kind == "struct" and (rule is None or field.name in AMBIGUOUS):
        if c.chance(0.03 if RARE.isdisjoint(keys) else 0.85):
            return None
        return some(c, lambda: fill(c, api, field, version)) if field.array \
            else fill(c, api, field, version)
    if rule is None:
        return c.chance(0.1) if field.kind == "bool" else None
    value = rule(c)
    if field.array and value is not None and not isinstance(value, list):
        return [item for item in map(rule, some(c, lambda: c)) if item is not None]
    return value


def fill(c: Client, api: str, structure: Any, version: int) -> Fields:
    fields = {}
    for field in structure.fields:
        if wire.has(field.versions, version) and not wire.has(field.tagged, version):
            value = draw(c, api, structure, field, version)
            if value is not None or wire.has(field.nullable, version):
                fields[field.name] = value
    return fields


def build(c: Client, api: str, version: int) -> Fields:
    c.version = version
    c.joins = c.member_epoch <= 0 or c.chance(0.15)
    return fill(c, api, wire.APIS[api].request, version)
