"""The commands that test_cli_bad_day.py runs. It fills in the words in braces.

Broker 1 is the silent one. Each broker leads one partition of the topic t, with seven records, and
coordinates one of the groups g1, g2 and g3. The transactional id {txn} is not on broker 1."""
from typing import NamedTuple


class Read(NamedTuple):
    line: str
    shows: str = ""  # a pattern in its output, also while broker 1 is silent
    lacks: bool = False  # it needs broker 1 for a part, and must then name what is missing
    is_optional: bool = False  # that part is, so it does not wait for the timeout
    in_ci: bool = False
    each: tuple[int, str] = (0, "topics")  # the requests that it may send for each of these


class Change(NamedTuple):
    line: str
    check: str = ""  # a command that shows the effect
    pattern: str = ""  # and what its output then has
    times: int = 1


# The steps run in order. A string is a command that runs without a fault.
Story = list[Change | str]

READS = [
    Read("topic describe t", r"\n +2 +3 .* 0 +7 +\d+\n", True, True, in_ci=True),
    Read("topic describe t --offsets", r"\n +2 +3 .* 0 +7 +\d+\n", True),
    Read("topic list", r"\nt "),
    Read("topic configs t --all", "retention.ms"),
    Read("ready"),
    Read("doctor", "partitions", True),
    Read("may-stop 2 --accept-outage", "", True),
    Read("top --interval 1", r"\n(t +3|many-1 +1 +0) ", True),
    Read("cluster describe", "3001"),
    Read("quorum status", "3001"),
    Read("broker list", r"\n *3 "),
    Read("broker log-dirs", "broker-3", True, in_ci=True),
    Read("rebalance plan", "", True),  # a plan without all sizes could fill a disk
    Read("rebalance status"),
    Read("topic harden --all --dry-run", "", True),
    Read("restore --list-backups"),
    Read("archive status", "GENERATION"),
    Read("archive verify", each=(1, "topics")),
    Read("mirror status"),
    Read("partition recover --all --dry-run", "", True),  # any broker may have the best log
    Read("partition reassign plan t"),
    Read("partition reassign status"),
    Read("acl list"),
    Read("acl check User:ANONYMOUS read topic t", "super", True),
    Read("quota list"),
    Read("group list", r"g2.*\ng3", True, in_ci=True),
    Read("group describe g2", r"\nt +2 +0 +7 +7", True),
    Read("txn list", "{txn}", True),
    Read("txn describe {txn}", "Empty"),
    Read("txn abort --hanging --dry-run --topic t", "", True),  # any broker may be the coordinator
    Read("config get broker 2 --all", "node.id"),
    Read("api-versions 1 2 3", r"\n +3 .*Produce", True),
    Read("consume t --partition 2 --from-beginning --until-end", "6"),
    Read("feature describe", "metadata.version"),
    Read("upgrade plan", "restart broker", True),
    Read("metadata show", "g"),
    Read("metadata diff 1 20"),
    Read("metadata why t-0", "."),
    Read("metadata export", "."),
    Read("log scrub t", "", True),
    Read("set-aside list", "", True),
    Read("user list"),
    Read("kafka-topics --describe --topic t", "Partition: 2"),
    Read("kafka-consumer-groups --list", "g3", True, in_ci=True),
    Read("kafka-consumer-groups --describe --group g2", "t +2 +0 +7 +7", True),
    Read("kafka-configs --describe --entity-type brokers --all", "node.id=3", True),
    Read("kafka-reassign-partitions --list", "No partition"),
    Read("kafka-log-dirs --describe", '"broker":3', True),
    Read("kafka-get-offsets --topic t", "t:2:7", True),
    Read("kafka-console-consumer --topic t --partition 2 --offset 0 --max-messages 7", "6"),
    Read("kafka-metadata-quorum describe --status", "3001"),
    Read("kafka-transactions list", "{txn}", True),
    Read("kafka-features describe", "metadata.version"),
    Read("kafka-acls --list"),
    Read("kafka-broker-api-versions", r"id: 3 .*\n.*Produce", True),
    Read("kafka-cluster list-endpoints", r"\n3 "),
    Read("kafka-groups --list", "g3", True),
    Read("kafka-client-metrics --list"),
    Read("kafka-share-groups --list", "", True),
    Read("kafka-streams-groups --list", "", True),
]

# The large cluster also has the topic `wide`, and many topics and groups named `many-N`. The
# coordinator of those groups is broker 2 or 3, and they read a partition of each broker.
EVERY_TOPIC = r"(?s)\A(?>.*?many-\d){{{topics}}}"
EVERY_GROUP = r"(?s)\A(?>.*?many-\d+ +wide +1 +0 +0 +0){{{groups}}}"
LARGE_READS = [
    Read("topic describe", EVERY_TOPIC, in_ci=True),
    Read("topic describe --under-replicated"),
    Read("topic describe wide", r"\n +{page} +1 ", True, True),
    Read("topic describe --offsets --format tsv", r"\nwide\t2\t3\t.*\t0\t0\t\d+\n", True,
         in_ci=True),
    Read("kafka-topics --describe", EVERY_TOPIC + ".*wide\tPartition: {page}\t", in_ci=True),
    Read("kafka-get-offsets", "wide:2:0", True),
    Read("kafka-configs --describe --entity-type topics", EVERY_TOPIC, each=(1, "topics")),
    Read("kafka-consumer-groups --describe --all-groups", EVERY_GROUP, True, in_ci=True,
         each=(13, "groups")),
    Read("txn abort --hanging --dry-run", "", True, each=(1, "partitions")),
]

TOPIC = "topic create {name} --assignment 2"
RECORDS = "produce {name}"  # every command gets seven lines
GROUP = "group reset-offsets {name} --topic {name} --to-earliest --execute"
QUEUE = [TOPIC, RECORDS, "config set group {name} share.auto.offset.reset=earliest"]
DESCRIBE = "kafka-topics --describe --topic {name}"
END = "kafka-get-offsets --topic {name}"
OFFSETS = "group describe {name} --format tsv"
ACL = "allow User:{name} read topic {name}"
KAFKA_ACL = "--allow-principal User:{name} --operation read --topic {name}"

# These share a cluster, and each story has its own {name}.
SAMPLE: list[Story] = [
    [Change("topic create {name}", "topic list", "{name}")],
    [Change("kafka-topics --create --topic {name} --if-not-exists", "topic list", "{name}")],
    [TOPIC, Change("topic delete {name}", "topic list", "{name}", 0)],
    [f"acl add {ACL}", Change(f"acl remove {ACL}", "acl list", "User:{name}", 0)],
]
STORIES: list[Story] = [
    [TOPIC, Change("topic alter {name} --partitions 2", DESCRIBE, "PartitionCount: 2"),
     Change("topic delete {name} --if-exists", "topic list", "{name}", 0)],
    [Change("kafka-topics --create --topic {name} --partitions 1", "topic list", "{name}"),
     Change("kafka-topics --alter --topic {name} --partitions 2", DESCRIBE, "PartitionCount: 2"),
     Change("kafka-topics --delete --topic {name}", "topic list", "{name}", 0)],
    [TOPIC, Change(RECORDS, END, ":7$"),
     Change("records delete {name} --before-offset 2", END + " --time -2", ":2$")],
    [TOPIC, Change("kafka-console-producer --topic {name}", END, ":7$"),
     Change("kafka-delete-records --offset-json-file {file}", END + " --time -2", ":3$")],
    [TOPIC, Change("kafka-producer-perf-test --topic {name} --num-records 7 --record-size 1 "
                   "--throughput -1", END, ":7$"),
     Change("kafka-consumer-perf-test --topic {name} --num-records 7 --timeout 600000")],
    [TOPIC, Change("kafka-e2e-latency --topic {name} --num-records 1 --producer-acks all "
                   "--record-size 1", END, ":1$")],
    [TOPIC, RECORDS, Change("consume {name} --group {name} --from-beginning --max-messages 7",
                            OFFSETS, "\t0\t7\t7")],
    [*QUEUE, Change("consume {name} --queue {name} --max-messages 7", OFFSETS, "\t0\t7\t7")],
    [*QUEUE, Change("kafka-console-share-consumer --topic {name} --group {name} --max-messages 7",
                    OFFSETS, "\t0\t7\t7")],
    [TOPIC, RECORDS, GROUP,
     Change("group reset-offsets {name} --topic {name} --shift-by 2 --execute", OFFSETS, "\t2\t7")],
    [TOPIC, GROUP, Change("group delete-offsets {name} --topic {name}", OFFSETS, "{name}\t", 0)],
    [TOPIC, GROUP, Change("group delete {name}", "group list", "{name}", 0), GROUP,
     Change("kafka-consumer-groups --delete --group {name}", "group list", "{name}", 0)],
    [TOPIC, Change("config set topic {name} retention.ms=7777777", DESCRIBE, "7777777"),
     Change("config unset topic {name} retention.ms", DESCRIBE, "7777777", 0),
     Change("kafka-configs --alter --topic {name} --add-config retention.ms=7777777",
            DESCRIBE, "7777777")],
    [Change(f"acl add {ACL}", "acl list", "User:{name}"),
     Change(f"kafka-acls --remove --force {KAFKA_ACL}", "acl list", "User:{name}", 0),
     Change(f"kafka-acls --add {KAFKA_ACL}", "acl list", "User:{name}")],
    [Change("quota set user {name} producer_byte_rate=1000", "quota list", "{name}"),
     Change("quota unset user {name} producer_byte_rate", "quota list", "{name}", 0)],
    [Change("user add {name} --mechanism SCRAM-SHA-256", "user list", "{name}"),
     Change("user remove {name}", "user list", "{name}", 0)],
    [Change("kafka-client-metrics --alter --name {name} --interval 5000",
            "kafka-client-metrics --list", "{name}")],
    [TOPIC + ":3", Change("partition reassign apply {file}", DESCRIBE, "Replicas: 3,2"),
     Change("partition elect {name}", DESCRIBE, "Leader: 3")],
    [TOPIC + ":3", Change("kafka-reassign-partitions --execute --reassignment-json-file {file}",
                          DESCRIBE, "Replicas: 3,2"),
     Change("kafka-leader-election --election-type preferred --topic {name} --partition 0",
            DESCRIBE, "Leader: 3")],
    [Change("set-aside delete --broker 2 --all"), Change("set-aside accept-loss --broker 2 --all"),
     Change("archive repair")],
    [TOPIC, Change("log repair {name}:0 --accept-loss")],
]

MIRROR = "mirror create {name} --source {source} --topics {name} --checkpoint-interval-ms 200"
AT_SOURCE = "topic create {name} -b {source}"
MOVED_AWAY = [TOPIC, MIRROR.replace("{source}", "{here} -b {source}"),
              "mirror promote {name} -b {source}"]
STATUS = "mirror status {name}"
STORIES += [
    [AT_SOURCE, Change(MIRROR, STATUS, "^state +mirroring"),
     Change("mirror alter {name} --throttle 7777777", STATUS + " --format json", "7777777")],
    [AT_SOURCE, MIRROR, Change("mirror pause {name}", STATUS, "^state +paused"),
     Change("mirror resume {name}", STATUS, "^state +mirroring")],
    [AT_SOURCE, MIRROR, Change("mirror failover {name} --accept-loss", STATUS, "^state +stopped"),
     Change("mirror delete {name}", "mirror status", "{name}", 0)],
    [AT_SOURCE, MIRROR, Change("mirror promote {name}", STATUS, "^state +stopped")],
    [*MOVED_AWAY, Change("mirror thaw {name}"), RECORDS],
    [*MOVED_AWAY, Change("mirror reverse {name} --source {source}", STATUS, "^state +mirroring")],
]

# Each of these needs a cluster of its own. Its broker 3 is down.
STUCK = "partition reassign apply {file}"
MOVES = "partition reassign status"
ALONE: list[Story] = [
    [TOPIC, Change("broker drain 2", DESCRIBE, r"Replicas: 1\s")],
    ["topic create {name} --assignment 2,2", Change("rebalance apply", DESCRIBE, r"Replicas: 1\s")],
    [TOPIC, STUCK, Change("rebalance cancel", MOVES, "{name}", 0),
     STUCK, Change("partition reassign cancel --all", MOVES, "{name}", 0),
     Change("broker unregister 3", "broker list", "^ *3 ", 0)],
    ["topic create {name} --assignment 2:1", Change("broker demote 2", DESCRIBE, "Leader: 1"),
     Change("feature downgrade share.version=0"), Change("feature upgrade share.version=1")],
    [Change("quorum remove 3003", "quorum status", "3003.*observer"),
     Change("quorum add 3003", "quorum status", "3003.*observer", 0),
     Change("kafka-cluster unregister --id 3", "broker list", "^ *3 ", 0)],
]

# On a listener with SASL; {token} is the id of the first token.
TOKENS: Story = [
    Change("token create", "token list", "^.*User:admin"), Change("token list"),
    Change("token renew -- {token}"), Change("token expire -- {token}", "token list", "admin", 0),
    Change("kafka-delegation-tokens --create --max-life-time-period -1", "token list",
           "^.*User:admin")]

NOT_RUN = {
    "they connect to no broker":
        "kafka-dump-log, kafka-storage, kafka-server-start, kafka-server-stop",
    "they need Apache Kafka": "migrate plan, migrate status, migrate finalize",
    "they need a second or a replaced disk, a removed voter, a held archive or a failed mirror":
        "broker drain-dir, broker balance-dirs, quorum replace, quorum unregister, "
        "archive release, mirror recopy",
}
