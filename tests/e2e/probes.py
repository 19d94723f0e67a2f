"""A request for every API, aimed at things that exist, with the error that a user without rights
must get. test_permissions.py sends them to craft; tests/clients/kafka_permissions.py sends them to
Apache Kafka, too, and compares.

A body has the fields of all versions; the encoder takes those of the one that is sent. Whatever
the super user sets up has "secret" in its name, or is listed in Scene.secrets.
"""
from __future__ import annotations

import itertools
import os
import re
import struct
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from typing import Any

from batches import AT_ATTRIBUTES, batch, seal
from guarded import Body, Guarded
from lib import ROOT, Error, wait_for
from wire import APIS, request

# Errors. NONE: the request is served, with what the user may not know left out.
NONE = Error.NONE
TOPIC = Error.TOPIC_AUTHORIZATION_FAILED
GROUP = Error.GROUP_AUTHORIZATION_FAILED
CLUSTER = Error.CLUSTER_AUTHORIZATION_FAILED
TXN = Error.TRANSACTIONAL_ID_AUTHORIZATION_FAILED
TOKEN = Error.DELEGATION_TOKEN_AUTHORIZATION_FAILED
DENIALS = {TOPIC, GROUP, CLUSTER, TXN, TOKEN}

WAIT_MS = 30000
OTHER_NODE = 77
OTHER_CLUSTER = "b3RoZXItb3RoZXItb3RoZQ"
SOME_ID = bytes(range(1, 17))
METADATA_LOG = "__cluster_metadata"
SERIAL = itertools.count(10000)


@dataclass(frozen=True)
class Names:
    """What a request names."""

    topic: str = "secret-topic"
    topic_id: bytes = b""
    doomed_topic: str = "secret-doomed-topic"
    doomed_topic_id: bytes = b""
    group: str = "secret-offsets"  # has offsets and no members
    doomed_group: str = "secret-doomed-group"
    classic: str = "secret-classic"  # has one member
    member: str = ""
    consumers: str = "secret-consumers"  # a consumer group with one member
    sharers: str = "secret-sharers"  # a share group with one member
    idle_sharers: str = "secret-idle-sharers"  # has state and no members
    streams: str = "secret-streams"  # a streams group with one member
    txn: str = "secret-txn"  # has an open transaction
    idle_txn: str = "secret-idle-txn"
    producer_id: int = -1
    producer_epoch: int = 0
    user: str = "secret-user"
    hmac: bytes = b""
    log_dir: str = ""

    def absent(self) -> Names:
        """Of things that do not exist, and never did."""
        n = next(SERIAL)
        texts: dict[str, Any] = {field: f"absent{n}-{field.replace('_', '')}-x" for field in NAMED}
        return replace(self, topic_id=SOME_ID, doomed_topic_id=SOME_ID, hmac=bytes(64), **texts)


NAMED = ("topic", "doomed_topic", "group", "doomed_group", "classic", "consumers", "txn",
         "idle_txn", "user", "sharers", "idle_sharers", "streams")


@dataclass(frozen=True)
class Probe:
    api: str
    label: str
    refusal: int
    body: Callable[[Names], Body]
    versions: range = range(100)
    at_controller: int | None = None  # the refusal there, if it is another
    reveals: bool = False  # the super user's response holds a secret that the request does not
    removes: bool = False  # what Scene.restore() brings back

    def __str__(self) -> str:
        return f"{self.api} ({self.label})" if self.label else self.api


def since(version: int) -> range:
    return range(version, 100)


def until(version: int) -> range:
    return range(version + 1)


# ---- bodies ----

def records(n: Names, transactional: bool = False) -> bytes:
    data = batch([1000], value=b"secret-record")
    if transactional:
        struct.pack_into(">h", data, AT_ATTRIBUTES, 0x10)
        struct.pack_into(">qhi", data, 43, n.producer_id, n.producer_epoch, 0)
    return seal(data)


def produce(n: Names, transactional: bool = False) -> Body:
    return dict(TransactionalId=n.txn if transactional else None, Acks=-1, TimeoutMs=WAIT_MS,
                TopicData=[dict(Name=n.topic, TopicId=n.topic_id, PartitionData=[
                    dict(Index=0, Records=records(n, transactional))])])


def fetch(n: Names, **more: Any) -> Body:
    return dict(Topics=[dict(Topic=n.topic, TopicId=n.topic_id,
                             Partitions=[dict(Partition=0, PartitionMaxBytes=1000)])], **more)


def list_offsets(n: Names, replica: int) -> Body:
    return dict(ReplicaId=replica, TimeoutMs=WAIT_MS, Topics=[
        dict(Name=n.topic, Partitions=[dict(PartitionIndex=0, Timestamp=-1)])])


def metadata(topics: list[Body] | None, creates: bool = False) -> Body:
    return dict(Topics=topics, AllowAutoTopicCreation=creates,
                IncludeClusterAuthorizedOperations=True, IncludeTopicAuthorizedOperations=True)


def offsets(n: Names) -> list[Body]:
    return [dict(Name=n.topic, TopicId=n.topic_id, Partitions=[
        dict(PartitionIndex=0, CommittedOffset=1, CommittedMetadata="secret-note")])]


def offset_fetch(n: Names, named: bool) -> Body:
    old = [dict(Name=n.topic, PartitionIndexes=[0])]
    new = [dict(old[0], TopicId=n.topic_id)]
    return dict(GroupId=n.group, Topics=old if named else None,
                Groups=[dict(GroupId=n.group, Topics=new if named else None)])


def coordinator(key: str, kind: int) -> Body:
    return dict(Key=key, KeyType=kind, CoordinatorKeys=[key])


def join(n: Names) -> Body:
    return dict(GroupId=n.classic, SessionTimeoutMs=1800000, RebalanceTimeoutMs=1000,
                MemberId=n.member, ProtocolType="connect",
                Protocols=[dict(Name="p", Metadata=b"m")])


def sync(n: Names) -> Body:
    return dict(GroupId=n.classic, GenerationId=1, MemberId=n.member, ProtocolType="connect",
                ProtocolName="p", Assignments=[dict(MemberId=n.member, Assignment=b"a")])


def share(n: Names) -> Body:
    return dict(GroupId=n.sharers, MemberId="sharer", SubscribedTopicNames=[n.topic])


def share_offsets(n: Names) -> Body:
    return dict(GroupId=n.idle_sharers, Topics=[
        dict(TopicName=n.topic, Partitions=[dict(PartitionIndex=0, StartOffset=0)])])


def subscribe(n: Names, **to: Any) -> Body:
    return dict(GroupId=n.consumers, MemberId="member", MemberEpoch=0, RebalanceTimeoutMs=WAIT_MS,
                TopicPartitions=[], **to)


def join_streams(n: Names) -> Body:
    return dict(GroupId=n.streams, MemberId="member", RebalanceTimeoutMs=WAIT_MS, ActiveTasks=[],
                StandbyTasks=[], WarmupTasks=[],
                Topology=dict(Subtopologies=[dict(SubtopologyId="0", SourceTopics=[n.topic])]))


def producer(n: Names) -> Body:
    return dict(TransactionalId=n.txn, ProducerId=n.producer_id, ProducerEpoch=n.producer_epoch)


def add_partitions(n: Names) -> Body:
    topics = [dict(Name=n.topic, Partitions=[0])]
    return dict(V3AndBelowTransactionalId=n.txn, V3AndBelowProducerId=n.producer_id,
                V3AndBelowProducerEpoch=n.producer_epoch, V3AndBelowTopics=topics,
                Transactions=[dict(producer(n), Topics=topics)])


def acl_filter(name: str | None) -> Body:
    return dict(ResourceTypeFilter=1, ResourceNameFilter=name, PrincipalFilter=None,
                HostFilter=None, Operation=1, PermissionType=1)


def scram_user(name: str) -> Body:
    return dict(Upsertions=[dict(Name=name, Mechanism=1, Iterations=4096, Salt=b"salt",
                                 SaltedPassword=bytes(32))])


def quota(user: str) -> Body:
    return dict(Entries=[dict(Entity=[dict(EntityType="user", EntityName=user)],
                              Ops=[dict(Key="producer_byte_rate", Value=1e9)])])


def quorum(**partition: Any) -> Body:
    """Of another cluster, so that it does no harm where it is allowed."""
    return dict(ClusterId=OTHER_CLUSTER, Topics=[
        dict(TopicName=METADATA_LOG, Partitions=[dict(PartitionIndex=0, **partition)])])


ENDPOINTS = [dict(Name="CONTROLLER", Host="127.0.0.1", Port=1)]
VOTER = dict(ClusterId=OTHER_CLUSTER, VoterId=OTHER_NODE, VoterDirectoryId=SOME_ID)
STALE_BROKER = dict(BrokerId=OTHER_NODE, BrokerEpoch=1)


def config_probes(label: str, refusal: int, kind: int, name: Callable[[Names], str],
                  setting: tuple[str, str]) -> list[Probe]:
    def resources(n: Names, **more: Any) -> Body:
        return dict(Resources=[dict(ResourceType=kind, ResourceName=name(n), **more)])
    change = [dict(Name=setting[0], Value=setting[1])]
    return [
        Probe("DescribeConfigs", label, refusal, lambda n: resources(n, ConfigurationKeys=None)),
        Probe("AlterConfigs", label, refusal, lambda n: resources(n, Configs=change)),
        Probe("IncrementalAlterConfigs", label, refusal, lambda n: resources(n, Configs=change)),
    ]


PROBES = [
    # ---- records ----
    Probe("Produce", "", TOPIC, produce),
    Probe("Produce", "transactional", TXN, lambda n: produce(n, True), since(3)),
    Probe("Fetch", "", TOPIC, lambda n: fetch(n, ClusterId=OTHER_CLUSTER), at_controller=CLUSTER,
          reveals=True),
    Probe("Fetch", "with a session", TOPIC,
          lambda n: fetch(n, ClusterId=OTHER_CLUSTER, SessionEpoch=0), since(7), CLUSTER),
    Probe("Fetch", "as a follower", TOPIC, lambda n: fetch(
        n, ClusterId=OTHER_CLUSTER, ReplicaId=OTHER_NODE, ReplicaState=dict(ReplicaId=OTHER_NODE)),
        at_controller=CLUSTER),
    Probe("Fetch", "as a debugger", TOPIC,
          lambda n: fetch(n, ClusterId=OTHER_CLUSTER, ReplicaId=-2), until(14), CLUSTER),
    Probe("ListOffsets", "", TOPIC, lambda n: list_offsets(n, -1)),
    Probe("ListOffsets", "as a follower", TOPIC, lambda n: list_offsets(n, OTHER_NODE)),
    Probe("OffsetForLeaderEpoch", "", TOPIC, lambda n: dict(
        ReplicaId=OTHER_NODE, Topics=[dict(Topic=n.topic, Partitions=[dict(Partition=0)])])),
    Probe("DeleteRecords", "", TOPIC, lambda n: dict(TimeoutMs=WAIT_MS, Topics=[
        dict(Name=n.doomed_topic, Partitions=[dict(PartitionIndex=0, Offset=-1)])])),
    Probe("DescribeProducers", "", TOPIC,
          lambda n: dict(Topics=[dict(Name=n.topic, PartitionIndexes=[0])])),

    # ---- topics ----
    Probe("Metadata", "by name", TOPIC, lambda n: metadata([dict(Name=n.topic)]), since(4)),
    Probe("Metadata", "creating", TOPIC, lambda n: metadata([dict(Name=n.topic)], True)),
    Probe("Metadata", "by id", TOPIC, lambda n: metadata([dict(Name=None, TopicId=n.topic_id)]),
          since(12), reveals=True),
    Probe("Metadata", "all", NONE, lambda n: metadata(None), since(1), reveals=True),
    Probe("Metadata", "all", NONE, lambda n: metadata([]), until(0), reveals=True),
    Probe("DescribeTopicPartitions", "", TOPIC, lambda n: dict(Topics=[dict(Name=n.topic)]),
          reveals=True),
    Probe("DescribeTopicPartitions", "all", NONE, lambda n: dict(Topics=[]), reveals=True),
    Probe("DescribeTopicPartitions", "a page", NONE, lambda n: dict(
        Topics=[], ResponsePartitionLimit=1, Cursor=dict(TopicName="s")), reveals=True),
    Probe("CreateTopics", "", TOPIC, lambda n: dict(Topics=[
        dict(Name=n.topic, NumPartitions=1, ReplicationFactor=1)])),
    Probe("CreatePartitions", "", TOPIC, lambda n: dict(TimeoutMs=WAIT_MS, Topics=[
        dict(Name=n.doomed_topic, Count=2, Assignments=None)]), removes=True),
    Probe("DeleteTopics", "by name", TOPIC, lambda n: dict(
        TimeoutMs=WAIT_MS, TopicNames=[n.doomed_topic], Topics=[dict(Name=n.doomed_topic)]),
        removes=True),
    Probe("DeleteTopics", "by id", TOPIC,
          lambda n: dict(TimeoutMs=WAIT_MS, Topics=[dict(TopicId=n.doomed_topic_id)]), since(6),
          reveals=True, removes=True),
    Probe("ElectLeaders", "", CLUSTER,
          lambda n: dict(TopicPartitions=[dict(Topic=n.topic, Partitions=[0])])),
    Probe("ElectLeaders", "all", CLUSTER, lambda n: dict(TopicPartitions=None), since(1)),
    Probe("AlterPartitionReassignments", "", CLUSTER, lambda n: dict(Topics=[
        dict(Name=n.topic, Partitions=[dict(PartitionIndex=0, Replicas=[1])])])),
    Probe("ListPartitionReassignments", "", CLUSTER, lambda n: {}),
    Probe("AlterReplicaLogDirs", "", CLUSTER, lambda n: dict(Dirs=[
        dict(Path=n.log_dir, Topics=[dict(Name=n.topic, Partitions=[0])])])),
    Probe("DescribeLogDirs", "", NONE, lambda n: dict(Topics=None), until(2), reveals=True),
    Probe("DescribeLogDirs", "", CLUSTER, lambda n: dict(Topics=None), since(3), reveals=True),

    # ---- groups ----
    Probe("FindCoordinator", "group", GROUP, lambda n: coordinator(n.group, 0)),
    Probe("FindCoordinator", "transaction", TXN, lambda n: coordinator(n.txn, 1), since(1)),
    Probe("FindCoordinator", "share", CLUSTER, lambda n: coordinator(n.group, 2), since(6)),
    Probe("OffsetCommit", "", GROUP, lambda n: dict(GroupId=n.group, Topics=offsets(n))),
    Probe("OffsetFetch", "", GROUP, lambda n: offset_fetch(n, True), reveals=True),
    Probe("OffsetFetch", "all", GROUP, lambda n: offset_fetch(n, False), since(2), reveals=True),
    Probe("OffsetDelete", "", GROUP, lambda n: dict(GroupId=n.doomed_group, Topics=[
        dict(Name=n.topic, Partitions=[dict(PartitionIndex=0)])]), removes=True),
    Probe("JoinGroup", "", GROUP, join),
    Probe("SyncGroup", "", GROUP, sync),
    Probe("Heartbeat", "", GROUP,
          lambda n: dict(GroupId=n.classic, GenerationId=1, MemberId=n.member)),
    Probe("DescribeGroups", "", GROUP,
          lambda n: dict(Groups=[n.classic], IncludeAuthorizedOperations=True), reveals=True),
    Probe("LeaveGroup", "", GROUP,
          lambda n: dict(GroupId=n.classic, MemberId=n.member, Members=[dict(MemberId=n.member)])),
    Probe("ListGroups", "", NONE, lambda n: {}, reveals=True),
    Probe("DeleteGroups", "", GROUP, lambda n: dict(GroupsNames=[n.doomed_group]), removes=True),
    Probe("ConsumerGroupDescribe", "", GROUP,
          lambda n: dict(GroupIds=[n.consumers], IncludeAuthorizedOperations=True), reveals=True),
    Probe("ConsumerGroupHeartbeat", "", GROUP,
          lambda n: subscribe(n, SubscribedTopicNames=[n.topic])),
    Probe("StreamsGroupHeartbeat", "", GROUP, join_streams),
    Probe("StreamsGroupDescribe", "", GROUP,
          lambda n: dict(GroupIds=[n.streams], IncludeAuthorizedOperations=True), reveals=True),
    Probe("StreamsGroupTopologyDescriptionUpdate", "", GROUP, lambda n: dict(GroupId=n.streams)),

    # ---- share groups ----
    Probe("ShareGroupHeartbeat", "", GROUP, share),
    Probe("ShareGroupDescribe", "", GROUP,
          lambda n: dict(GroupIds=[n.sharers], IncludeAuthorizedOperations=True), reveals=True),
    Probe("DescribeShareGroupOffsets", "", GROUP, lambda n: dict(Groups=[dict(
        GroupId=n.sharers, Topics=[dict(TopicName=n.topic, Partitions=[0])])]), reveals=True),
    Probe("DescribeShareGroupOffsets", "all", GROUP,
          lambda n: dict(Groups=[dict(GroupId=n.sharers, Topics=None)]), reveals=True),
    Probe("AlterShareGroupOffsets", "", GROUP, share_offsets, reveals=True),
    Probe("DeleteShareGroupOffsets", "", GROUP,
          lambda n: dict(GroupId=n.idle_sharers, Topics=[dict(TopicName=n.topic)]), reveals=True,
          removes=True),

    # ---- transactions ----
    Probe("InitProducerId", "idempotent", CLUSTER, lambda n: dict(TransactionalId=None)),
    Probe("InitProducerId", "transactional", TXN,
          lambda n: dict(TransactionalId=n.idle_txn, TransactionTimeoutMs=WAIT_MS)),
    Probe("DescribeTransactions", "", TXN, lambda n: dict(TransactionalIds=[n.txn]), reveals=True),
    Probe("ListTransactions", "", NONE, lambda n: {}, reveals=True),
    Probe("AddPartitionsToTxn", "", TXN, add_partitions, until(3)),
    Probe("AddPartitionsToTxn", "", CLUSTER, add_partitions, since(4)),
    Probe("AddOffsetsToTxn", "", TXN, lambda n: dict(producer(n), GroupId=n.group)),
    Probe("TxnOffsetCommit", "", TXN,
          lambda n: dict(producer(n), GroupId=n.group, Topics=offsets(n))),
    Probe("EndTxn", "", TXN, lambda n: dict(producer(n), Committed=True)),
    Probe("WriteTxnMarkers", "", CLUSTER, lambda n: dict(Markers=[dict(
        ProducerId=n.producer_id, ProducerEpoch=n.producer_epoch,
        Topics=[dict(Name=n.doomed_topic, PartitionIndexes=[0])])])),

    # ---- share consumers ----
    *(Probe(api, "", GROUP, lambda n: dict(
        GroupId=n.doomed_group, MemberId="m", ShareSessionEpoch=1,
        Topics=[dict(TopicId=n.topic_id, Partitions=[dict(PartitionIndex=0)])]))
      for api in ("ShareFetch", "ShareAcknowledge")),

    # ---- the share coordinator ----
    *(Probe(api, "", CLUSTER, lambda n: dict(GroupId=n.doomed_group, Topics=[
        dict(TopicId=n.topic_id, Partitions=[dict(Partition=0)])]))
      for api in ("InitializeShareGroupState", "ReadShareGroupState", "WriteShareGroupState",
                  "DeleteShareGroupState", "ReadShareGroupStateSummary")),

    # ---- settings ----
    *config_probes("topic", TOPIC, 2, lambda n: n.topic, ("retention.ms", "-1")),
    *config_probes("broker", CLUSTER, 4, lambda n: "1", ("log.cleaner.backoff.ms", "20000")),
    *config_probes("all brokers", CLUSTER, 4, lambda n: "", ("log.cleaner.backoff.ms", "20000")),
    *config_probes("logger", CLUSTER, 8, lambda n: "1", ("root", "INFO")),
    *config_probes("client metrics", CLUSTER, 16, lambda n: n.user, ("interval.ms", "60000")),
    *config_probes("group", GROUP, 32, lambda n: n.group, ("consumer.session.timeout.ms", "50000")),
    Probe("ListConfigResources", "", CLUSTER, lambda n: dict(ResourceTypes=[2]), since(1),
          reveals=True),
    Probe("ListConfigResources", "", CLUSTER, lambda n: {}, until(0)),

    # ---- ACLs, quotas, users, tokens ----
    Probe("DescribeAcls", "", CLUSTER, lambda n: acl_filter(None), reveals=True),
    Probe("CreateAcls", "", CLUSTER, lambda n: dict(Creations=[dict(
        ResourceType=2, ResourceName=n.doomed_topic, Principal=f"User:{n.user}", Host="*",
        Operation=4, PermissionType=3)])),
    Probe("DeleteAcls", "", CLUSTER, lambda n: dict(Filters=[acl_filter(n.doomed_topic)])),
    Probe("DescribeClientQuotas", "", CLUSTER, lambda n: {}, reveals=True),
    Probe("AlterClientQuotas", "", CLUSTER, lambda n: quota(n.user)),
    Probe("DescribeUserScramCredentials", "all", CLUSTER, lambda n: dict(Users=[]), reveals=True),
    Probe("DescribeUserScramCredentials", "", CLUSTER, lambda n: dict(Users=[dict(Name=n.user)])),
    Probe("AlterUserScramCredentials", "", CLUSTER, lambda n: scram_user(n.user)),
    Probe("CreateDelegationToken", "for another", TOKEN, lambda n: dict(
        OwnerPrincipalType="User", OwnerPrincipalName=n.user, MaxLifetimeMs=-1), since(3)),
    # Every user may create its own token; this renewer keeps the request from doing so.
    Probe("CreateDelegationToken", "own", Error.INVALID_PRINCIPAL_TYPE, lambda n: dict(
        OwnerPrincipalType=None, OwnerPrincipalName=None,
        Renewers=[dict(PrincipalType="Group", PrincipalName=n.user)])),
    Probe("DescribeDelegationToken", "all", NONE, lambda n: dict(Owners=None), reveals=True),
    Probe("DescribeDelegationToken", "", NONE, lambda n: dict(
        Owners=[dict(PrincipalType="User", PrincipalName=n.user)]), reveals=True),
    Probe("RenewDelegationToken", "", Error.DELEGATION_TOKEN_OWNER_MISMATCH,
          lambda n: dict(Hmac=n.hmac, RenewPeriodMs=-1)),
    Probe("ExpireDelegationToken", "", Error.DELEGATION_TOKEN_OWNER_MISMATCH,
          lambda n: dict(Hmac=n.hmac, ExpiryTimePeriodMs=3600000)),

    # ---- the cluster ----
    Probe("DescribeCluster", "", NONE, lambda n: dict(IncludeClusterAuthorizedOperations=True),
          at_controller=CLUSTER),
    Probe("DescribeBrokers", "", CLUSTER, lambda n: {}),
    Probe("DescribeBrokerStats", "", CLUSTER, lambda n: {}, reveals=True),
    Probe("DescribeArchives", "", CLUSTER, lambda n: {}),
    Probe("RepairArchive", "", CLUSTER, lambda n: dict(Action=3)),
    Probe("ReserveStop", "", CLUSTER, lambda n: dict(NodeId=1)),
    Probe("RestoreArchive", "", CLUSTER, lambda n: dict(ArchiveId=SOME_ID)),
    Probe("ScrubLogs", "", CLUSTER, lambda n: {}),
    Probe("ScrubLogs", "accepting a loss", CLUSTER, lambda n: dict(Topic=n.topic, AcceptLossOf=0)),
    Probe("AlterSetAside", "", CLUSTER, lambda n: dict(Paths=["/none"])),
    Probe("AlterMirror", "", CLUSTER, lambda n: dict(Name="dr")),
    Probe("AlterMirror", "thawing", CLUSTER, lambda n: dict(Action=9, Topics=[n.topic])),
    Probe("ProbeMirror", "", CLUSTER, lambda n: dict(Name="dr")),
    Probe("DescribeMirror", "all", CLUSTER, lambda n: dict(Name=None)),
    Probe("DescribeMirror", "", CLUSTER, lambda n: dict(Name="dr")),
    Probe("DescribeQuorum", "", CLUSTER, lambda n: dict(Topics=quorum()["Topics"])),
    Probe("UpdateFeatures", "", CLUSTER, lambda n: dict(
        FeatureUpdates=[dict(Feature="group.version", MaxVersionLevel=1)])),
    Probe("UnregisterBroker", "", CLUSTER, lambda n: dict(BrokerId=OTHER_NODE)),
    Probe("UnregisterController", "", CLUSTER, lambda n: dict(ControllerId=OTHER_NODE)),
    Probe("AddRaftVoter", "", CLUSTER, lambda n: dict(VOTER, TimeoutMs=1000, Listeners=ENDPOINTS)),
    Probe("RemoveRaftVoter", "", CLUSTER, lambda n: VOTER),

    # ---- what nodes send ----
    Probe("UpdateRaftVoter", "", CLUSTER, lambda n: dict(VOTER, Listeners=ENDPOINTS)),
    Probe("Vote", "", CLUSTER, lambda n: quorum(ReplicaEpoch=99, ReplicaId=OTHER_NODE)),
    Probe("BeginQuorumEpoch", "", CLUSTER, lambda n: quorum(LeaderEpoch=99, LeaderId=OTHER_NODE)),
    Probe("EndQuorumEpoch", "", CLUSTER, lambda n: quorum(LeaderEpoch=99, LeaderId=OTHER_NODE)),
    Probe("FetchSnapshot", "", CLUSTER, lambda n: dict(ClusterId=OTHER_CLUSTER, Topics=[
        dict(Name=METADATA_LOG, Partitions=[dict(Partition=0)])])),
    Probe("BrokerRegistration", "", CLUSTER, lambda n: dict(
        BrokerId=OTHER_NODE, ClusterId=OTHER_CLUSTER, IncarnationId=SOME_ID, LogDirs=[SOME_ID])),
    Probe("ControllerRegistration", "", CLUSTER, lambda n: dict(
        ControllerId=OTHER_NODE + 1, IncarnationId=SOME_ID, Listeners=ENDPOINTS, Features=[
            dict(Name=name, MinSupportedVersion=0, MaxSupportedVersion=100)
            for name in ("metadata.version", "group.version", "transaction.version",
                         "share.version", "streams.version", "craft.metadata.encoding",
                         "eligible.leader.replicas.version")])),
    Probe("Migrate", "", CLUSTER, lambda n: dict(ClusterId=OTHER_CLUSTER)),
    Probe("BrokerHeartbeat", "", CLUSTER, lambda n: STALE_BROKER),
    Probe("AllocateProducerIds", "", CLUSTER, lambda n: STALE_BROKER),
    Probe("CommitRemote", "", CLUSTER, lambda n: STALE_BROKER),
    Probe("CommitMirror", "", CLUSTER, lambda n: STALE_BROKER),
    Probe("SyncMirror", "", CLUSTER, lambda n: dict(MirrorId=SOME_ID, WantsGroups=True)),
    Probe("AlterPartition", "", CLUSTER, lambda n: dict(STALE_BROKER, Topics=[
        dict(TopicName=n.topic, TopicId=n.topic_id, Partitions=[dict(PartitionIndex=0)])])),
    Probe("AssignReplicasToDirs", "", CLUSTER, lambda n: STALE_BROKER),
    Probe("Envelope", "as the super user", CLUSTER, lambda n: dict(
        RequestData=request("AlterClientQuotas", 1, **quota("enveloped"))[4:],
        RequestPrincipal=b"\0\0\5User\6admin\0\0", ClientHostAddress=bytes([127, 0, 0, 1]))),

    # ---- free for all ----
    Probe("ApiVersions", "", NONE, lambda n: dict(ClientSoftwareName="a",
                                                  ClientSoftwareVersion="1")),
    Probe("SaslHandshake", "", Error.ILLEGAL_SASL_STATE, lambda n: dict(Mechanism="PLAIN")),
    Probe("SaslAuthenticate", "", Error.ILLEGAL_SASL_STATE,
          lambda n: dict(AuthBytes=b"\0admin\0admin-password")),
    Probe("GetTelemetrySubscriptions", "", NONE,
          lambda n: dict(ClientInstanceId=next(SERIAL).to_bytes(16, "big"))),
    Probe("PushTelemetry", "", Error.UNKNOWN_SUBSCRIPTION_ID,
          lambda n: dict(ClientInstanceId=SOME_ID)),
]


# ---- responses ----

def leaves(value: Any, name: str = "") -> Iterator[tuple[str, Any]]:
    """Every field that is neither a structure nor a list, with its name."""
    if isinstance(value, dict):
        for field, inner in value.items():
            yield from leaves(inner, field)
    elif isinstance(value, list):
        for inner in value:
            yield from leaves(inner, name)
    else:
        yield name, value


def errors(response: Body) -> set[int]:
    return {value for name, value in leaves(response) if name.endswith("ErrorCode") and value}


def documented() -> set[str]:
    """The served APIs as the manual lists them; a unit test holds it to the dispatch tables."""
    with open(os.path.join(ROOT, "docs/reference/protocol.md"), encoding="utf-8") as page:
        rows = [line.split("|") for line in page if re.match(r"\| \d+ \| \w+ \|", line)]
    return {row[2].strip() for row in rows if (row[5] + row[6]).strip()}


def served(client: Any) -> dict[str, range]:
    """The versions of each API that a listener serves."""
    names = {api.key: name for name, api in APIS.items()}
    return {names.get(api["ApiKey"], f"key {api['ApiKey']}"):
            range(api["MinVersion"], api["MaxVersion"] + 1)
            for api in client.call("ApiVersions", 2)["ApiKeys"]}


# ---- what exists ----

class Scene:
    """Sets up on a node everything that Names names."""

    def __init__(self, node: Guarded) -> None:
        self.node = node
        self.names = Names(log_dir=node.data, topic_id=node.create_topic(Names.topic))
        self.must("FindCoordinator", 4, coordinator(Names.group, 0))
        self.must("FindCoordinator", 4, coordinator(Names.txn, 1))
        self.must("Produce", 9, produce(self.names))
        self.add_groups()
        self.add_newer_groups()
        self.add_transactions()
        token = self.add_user()
        self.restore()
        n = self.names
        self.secrets = {
            "a topic's id": n.topic_id, "a member's id": n.member.encode(),
            "a token's id": token.encode(), "a token's password": n.hmac,
            "the log directory": n.log_dir.encode(), "a record": b"secret-record",
            "an offset's metadata": b"secret-note", "an internal topic": b"__consumer_offsets",
            **{getattr(n, field): getattr(n, field).encode() for field in NAMED}}

    def must(self, api: str, version: int, body: Body,
             holds: Callable[[Body], bool] = lambda _: True) -> Body:
        """As the super user, until it succeeds: coordinators take a moment to load."""
        def attempt() -> Body:
            response = self.node.broker("admin").call(api, version, **body)
            if errors(response) or not holds(response):
                raise RuntimeError(response)
            return dict(response)
        done: Body = wait_for(attempt, 120, f"{api} succeeds")
        return done

    def add_groups(self) -> None:
        self.must("OffsetCommit", 8, dict(GroupId=Names.group, Topics=offsets(self.names)))
        member = self.must("JoinGroup", 3, join(self.names))["MemberId"]
        self.names = replace(self.names, member=member)
        self.must("SyncGroup", 3, sync(self.names))

    def add_newer_groups(self) -> None:
        self.must("ConsumerGroupHeartbeat", 1,
                  subscribe(self.names, SubscribedTopicNames=[Names.topic]),
                  lambda r: bool(r["Assignment"] and r["Assignment"]["TopicPartitions"]))
        self.must("ShareGroupHeartbeat", 1, share(self.names),
                  lambda r: bool(r["Assignment"]["TopicPartitions"]))
        self.must("StreamsGroupHeartbeat", 1, join_streams(self.names),
                  lambda r: bool(r["ActiveTasks"]))

    def add_transactions(self) -> None:
        for txn in Names.idle_txn, Names.txn:
            ids = self.must("InitProducerId", 4,
                            dict(TransactionalId=txn, TransactionTimeoutMs=TXN_TIMEOUT_MS))
        self.names = replace(self.names, producer_id=ids["ProducerId"],
                             producer_epoch=ids["ProducerEpoch"])
        self.must("AddPartitionsToTxn", 3, add_partitions(self.names))
        self.must("Produce", 9, produce(self.names, True))

    def add_user(self) -> str:
        """With a quota, an ACL and a token, whose id is returned."""
        self.must("AlterUserScramCredentials", 0, scram_user(Names.user))
        self.must("AlterClientQuotas", 1, quota(Names.user))
        token = self.must("CreateDelegationToken", 3, dict(
            OwnerPrincipalType="User", OwnerPrincipalName=Names.user, MaxLifetimeMs=-1))
        self.names = replace(self.names, hmac=token["Hmac"])
        self.node.allow(Names.user, ("READ", "TOPIC", Names.doomed_topic))
        return str(token["TokenId"])

    def restore(self) -> None:
        """The topic and the group that requests may delete or enlarge are as new."""
        admin = self.node.broker("admin")
        admin.call("DeleteTopics", 5, TopicNames=[Names.doomed_topic], TimeoutMs=WAIT_MS)
        wait_for(lambda: Names.doomed_topic not in self.node.topics(), 60, "the topic is gone")
        n = replace(self.names, doomed_topic_id=self.node.create_topic(Names.doomed_topic))
        self.must("Produce", 9, produce(replace(n, topic=n.doomed_topic)))
        self.must("OffsetCommit", 8, dict(GroupId=n.doomed_group, Topics=offsets(n)))
        self.names = n
        self.restore_share_offsets()

    def restore_share_offsets(self) -> None:
        self.must("AlterShareGroupOffsets", 0, share_offsets(self.names))

    def revealed(self, probe: Probe, version: int, body: Body, response: Body) -> set[str]:
        """The secrets that the response holds and the request did not."""
        sent = request(probe.api, version, **body)
        got = b"|".join(value.encode() if isinstance(value, str) else value
                        for _, value in leaves(response) if isinstance(value, (str, bytes)))
        return {what for what, secret in self.secrets.items()
                if secret in got and secret not in sent}


# Nothing expires, and nothing is written, unless a request causes it.
TXN_TIMEOUT_MS = 3600000
STILL: dict[str, Any] = {
    "metadata.max.idle.interval.ms": 0, "transaction.max.timeout.ms": TXN_TIMEOUT_MS,
    "group.consumer.session.timeout.ms": 3600000,
    "group.consumer.max.session.timeout.ms": 3600000,
    "group.share.session.timeout.ms": 3600000, "group.share.max.session.timeout.ms": 3600000,
    "group.streams.session.timeout.ms": 3600000, "group.streams.max.session.timeout.ms": 3600000,
    "group.streams.initial.rebalance.delay.ms": 0,
    "log.retention.ms": -1, "auto.leader.rebalance.enable": "false"}
