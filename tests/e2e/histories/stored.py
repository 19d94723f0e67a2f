"""What the node has stored under the names of a history, as clients see it."""
from collections.abc import Callable, Iterable
from typing import Any

from histories.client import Fields, Names, structures
from histories.requests import CONFIGS, GROUP, TOPIC
from lib import Error, wait_for
from wire import Connection

DEADLINE_S = 60
NOT_READY = {Error.COORDINATOR_LOAD_IN_PROGRESS, Error.COORDINATOR_NOT_AVAILABLE,
             Error.NOT_COORDINATOR, Error.NOT_LEADER_OR_FOLLOWER, Error.LEADER_NOT_AVAILABLE}
# Fields that are not stored.
VOLATILE = {"ErrorMessage", "ThrottleTimeMs", "TaskOffsets", "TaskEndOffsets"}
CLASSIC_MEMBER = 0

View = Callable[[Connection, Names], Fields]
State = dict[tuple[str, str], Any]  # by view and name


def query(node: Connection, api: str, version: int, **fields: Any) -> Any:
    """Waits for logs that load, and for transactions that are being completed."""
    def attempt() -> Any:
        try:
            response = node.call(api, version, **fields)
        except OSError as error:
            raise AssertionError(f"no response to {api}") from error
        is_busy = any(part.get("ErrorCode") in NOT_READY or
                      part.get("TransactionState", "").startswith("Prepare")
                      for part in structures(response))
        return None if is_busy else response
    return wait_for(attempt, DEADLINE_S, f"a final response to {api} {fields}")


def topics(node: Connection, names: Names) -> Fields:
    found = query(node, "Metadata", 12, Topics=[{"Name": name} for name in names.topics],
                  AllowAutoTopicCreation=False)
    return {topic["Name"]: [topic["TopicId"], [p["ReplicaNodes"] for p in topic["Partitions"]]]
            for topic in found["Topics"]}


def log_ranges(node: Connection, names: Names) -> Fields:
    def offsets_at(timestamp: int) -> Fields:
        partitions = [{"PartitionIndex": index, "Timestamp": timestamp} for index in range(3)]
        return dict(query(node, "ListOffsets", 1, ReplicaId=-1, Topics=[
            {"Name": name, "Partitions": partitions} for name in names.topics]))
    return {"start": offsets_at(-2), "end": offsets_at(-1)}


def configs(node: Connection, names: Names) -> Fields:
    found = query(node, "DescribeConfigs", 1, Resources=[
        {"ResourceType": kind, "ResourceName": name, "ConfigurationKeys": [*dict(CONFIGS[kind])]}
        for kind, each in ((TOPIC, names.topics), (GROUP, names.groups)) for name in each])
    return {result["ResourceName"]: result["Configs"] for result in found["Results"]}


def transactions(node: Connection, names: Names) -> Fields:
    found = query(node, "DescribeTransactions", 0, TransactionalIds=names.transactions)
    return {state["TransactionalId"]: state for state in found["TransactionStates"]}


def offsets(node: Connection, names: Names) -> Fields:
    found = query(node, "OffsetFetch", 8,
                  Groups=[{"GroupId": name, "Topics": None} for name in names.groups])
    return {group["GroupId"]: group["Topics"] for group in found["Groups"]}


def share_offsets(node: Connection, names: Names) -> Fields:
    found = query(node, "DescribeShareGroupOffsets", 0,
                  Groups=[{"GroupId": name, "Topics": None} for name in names.groups])
    state: Fields = {}
    for group in found["Groups"]:
        starts = {f"{group['GroupId']} {topic['TopicName']}-{p['PartitionIndex']}": p["StartOffset"]
                  for topic in group["Topics"] for p in topic["Partitions"]
                  if p["StartOffset"] >= 0}
        # New partitions may appear at any time, with offset 0.
        state |= {**starts, group["GroupId"]: [name for name in starts if starts[name] > 0]}
    return state


def groups(node: Connection, names: Names) -> Fields:
    """Leaves out groups with classic members, whose short timeouts keep running."""
    state = {}
    for kind in "Consumer", "Share", "Streams":
        for group in query(node, kind + "GroupDescribe", 1, GroupIds=names.groups)["Groups"]:
            if kind == "Share" and group["Members"]:  # they rise as new partitions are initialized
                del group["GroupEpoch"], group["AssignmentEpoch"]
            if all(member.get("MemberType") != CLASSIC_MEMBER for member in group["Members"]):
                state[f"{group['GroupId']} {kind}"] = group
    return state


def security(node: Connection, names: Names) -> Fields:
    return {"acls": query(node, "DescribeAcls", 3, ResourceTypeFilter=1, ResourceNameFilter=None,
                          PatternTypeFilter=1, PrincipalFilter="User:" + names.user,
                          HostFilter=None, Operation=1, PermissionType=1),
            "quotas": query(node, "DescribeClientQuotas", 1,
                            Components=[{"EntityType": "user", "Match": names.user}]),
            "scram": query(node, "DescribeUserScramCredentials", 0, Users=[{"Name": names.user}])}


# Transactions come first, because their markers change offsets and logs.
ALL: list[View] = [transactions, topics, log_ranges, configs, offsets, share_offsets, groups,
                   security]
# What each admin request could change.
ADMIN: dict[str, list[View]] = {api: list(views) for apis, views in {
    "CreateTopics DeleteTopics CreatePartitions AlterPartitionReassignments": [topics],
    "AlterConfigs IncrementalAlterConfigs": [configs],
    "DeleteRecords": [transactions, log_ranges],
    "DeleteGroups OffsetDelete AlterShareGroupOffsets DeleteShareGroupOffsets":
        [transactions, offsets, share_offsets, groups],
    "CreateAcls DeleteAcls AlterClientQuotas AlterUserScramCredentials": [security],
}.items() for api in apis.split()}


def canonical(value: Any) -> Any:
    if isinstance(value, dict):
        return {name: canonical(inner) for name, inner in value.items() if name not in VOLATILE}
    return sorted(map(canonical, value), key=repr) if isinstance(value, list) else value


def read(node: Connection, names: Names, views: Iterable[View]) -> State:
    return {(view.__name__, name): canonical(value)
            for view in views for name, value in view(node, names).items()}


def forget_new_partition_counts(before: Fields, after: Fields) -> None:
    """A streams group creates its internal topics after the heartbeat's response. Until they
    exist, it describes those whose topology has no partition count with 0."""
    unknown = {part["Name"] for part in structures(before) if part.get("Partitions") == 0}
    for part in structures(after):
        if part.get("Name") in unknown and "Partitions" in part:
            part["Partitions"] = 0


def check_unchanged(before: State, after: State, cause: str) -> None:
    for key, value in before.items():
        if key[0] == "groups" and key in after:
            forget_new_partition_counts(value, after[key])
        assert after.get(key) == value, \
            f"{cause} has changed {key}\nfrom {value}\nto   {after.get(key)}"
