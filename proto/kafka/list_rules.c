/* The rule for each list of each request; see lists.h.
 *
 * FIRST and LAST are for lists that Apache Kafka reads into a set or a map, and for ElectLeaders.
 * LIMITED is for entries whose cost depends on what is stored. MERGED is for offsets:
 * applications list one for each record of a batch, and librdkafka sends that list as it is. */
#include "proto/kafka/lists.h"

/* For lists whose entries are compared with each other, or with everything that is stored. */
enum { FILTERS_MAX = 100, SHORT_MAX = 1000, IDS_MAX = 10000 };

/* clang-format off */
#define EACH(name) {.list = (name)}
#define BY(name, ...) {.list = (name), .keys = {__VA_ARGS__}}
#define AT_MOST(max, key, rule, ...) {WIRE_API_##key, WIRE_REPEATS_##rule, {__VA_ARGS__}, (max)}
#define RULE(key, rule, ...) AT_MOST(0, key, rule, __VA_ARGS__)
#define COSTLY(key, rule, ...) AT_MOST(WIRE_LIST_COSTLY_MAX, key, rule, __VA_ARGS__)
#define LEFT_TO_HANDLER(key) {.api = WIRE_API_##key}
/* clang-format on */

const struct wire_list_rule wire_list_rules[] = {
    /* The decoder limits the entries, and broker/api/prepare.h what their records decompress to. */
    LEFT_TO_HANDLER(PRODUCE),
    /* A fetch session has each partition once. */
    COSTLY(FETCH, PASS, BY("Topics", "Topic"), EACH("Partitions")),
    RULE(FETCH, PASS, BY("ForgottenTopicsData", "Topic"), EACH("Partitions")),
    AT_MOST(IDS_MAX, FETCH, PASS, EACH("Seekers")),
    AT_MOST(FILTERS_MAX, FETCH, PASS, EACH("Voters")),
    RULE(LIST_OFFSETS, PASS, BY("Topics", "Name"), EACH("Partitions")),
    RULE(METADATA, FIRST, BY("Topics", "TopicId", "Name")),
    /* These three come from the controller during a migration, and describe the whole cluster. */
    LEFT_TO_HANDLER(LEADER_AND_ISR),
    LEFT_TO_HANDLER(STOP_REPLICA),
    LEFT_TO_HANDLER(UPDATE_METADATA),
    RULE(OFFSET_COMMIT, MERGED, BY("Topics", "TopicId", "Name"),
         BY("Partitions", "PartitionIndex")),
    RULE(OFFSET_FETCH, MERGED, BY("Topics", "Name"), EACH("PartitionIndexes")),
    RULE(OFFSET_FETCH, MERGED, BY("Groups", "GroupId"), BY("Topics", "TopicId", "Name"),
         EACH("PartitionIndexes")),
    RULE(FIND_COORDINATOR, PASS, EACH("CoordinatorKeys")),
    RULE(JOIN_GROUP, PASS, EACH("Protocols")),
    RULE(LEAVE_GROUP, LIMITED, BY("Members", "MemberId", "GroupInstanceId")),
    RULE(SYNC_GROUP, LIMITED, BY("Assignments", "MemberId")),
    RULE(DESCRIBE_GROUPS, LIMITED, EACH("Groups")),
    AT_MOST(FILTERS_MAX, LIST_GROUPS, FIRST, EACH("StatesFilter")),
    AT_MOST(FILTERS_MAX, LIST_GROUPS, FIRST, EACH("TypesFilter")),
    COSTLY(CREATE_TOPICS, PASS, EACH("Topics")),
    RULE(DELETE_TOPICS, PASS, EACH("Topics")),
    RULE(DELETE_TOPICS, PASS, EACH("TopicNames")),
    RULE(DELETE_RECORDS, LAST, BY("Topics", "Name"), BY("Partitions", "PartitionIndex")),
    RULE(OFFSET_FOR_LEADER_EPOCH, PASS, BY("Topics", "Topic"), EACH("Partitions")),
    /* A broker sends the requests of many producers together: none may fail the others. */
    COSTLY(ADD_PARTITIONS_TO_TXN, PASS, EACH("Transactions")),
    RULE(ADD_PARTITIONS_TO_TXN, PASS, EACH("Transactions"), BY("Topics", "Name"),
         EACH("Partitions")),
    RULE(ADD_PARTITIONS_TO_TXN, PASS, BY("V3AndBelowTopics", "Name"), EACH("Partitions")),
    RULE(WRITE_TXN_MARKERS, PASS, EACH("Markers"), BY("Topics", "Name"), EACH("PartitionIndexes")),
    RULE(TXN_OFFSET_COMMIT, MERGED, BY("Topics", "TopicId", "Name"),
         BY("Partitions", "PartitionIndex")),
    RULE(CREATE_ACLS, PASS, EACH("Creations")),
    RULE(DELETE_ACLS, PASS, EACH("Filters")),
    COSTLY(DESCRIBE_CONFIGS, LIMITED, BY("Resources", "ResourceType", "ResourceName")),
    COSTLY(ALTER_CONFIGS, LIMITED, BY("Resources", "ResourceType", "ResourceName")),
    RULE(ALTER_REPLICA_LOG_DIRS, LAST, EACH("Dirs"), BY("Topics", "Name"), EACH("Partitions")),
    RULE(DESCRIBE_LOG_DIRS, PASS, BY("Topics", "Topic"), EACH("Partitions")),
    RULE(CREATE_PARTITIONS, PASS, EACH("Topics")),
    AT_MOST(SHORT_MAX, CREATE_DELEGATION_TOKEN, PASS, EACH("Renewers")),
    RULE(DESCRIBE_DELEGATION_TOKEN, PASS, EACH("Owners")),
    RULE(DELETE_GROUPS, FIRST, EACH("GroupsNames")),
    RULE(ELECT_LEADERS, FIRST, BY("TopicPartitions", "Topic"), EACH("Partitions")),
    COSTLY(INCREMENTAL_ALTER_CONFIGS, LIMITED, BY("Resources", "ResourceType", "ResourceName")),
    RULE(ALTER_PARTITION_REASSIGNMENTS, PASS, BY("Topics", "Name"), EACH("Partitions")),
    RULE(LIST_PARTITION_REASSIGNMENTS, LIMITED, BY("Topics", "Name"), EACH("PartitionIndexes")),
    RULE(OFFSET_DELETE, LIMITED, BY("Topics", "Name"), BY("Partitions", "PartitionIndex")),
    RULE(DESCRIBE_CLIENT_QUOTAS, PASS, EACH("Components")),
    RULE(ALTER_CLIENT_QUOTAS, PASS, EACH("Entries")),
    RULE(DESCRIBE_USER_SCRAM_CREDENTIALS, PASS, EACH("Users")),
    COSTLY(ALTER_USER_SCRAM_CREDENTIALS, PASS, EACH("Deletions")),
    COSTLY(ALTER_USER_SCRAM_CREDENTIALS, PASS, EACH("Upsertions")),
    /* The quorum's requests must name exactly its one partition. */
    LEFT_TO_HANDLER(VOTE),
    LEFT_TO_HANDLER(BEGIN_QUORUM_EPOCH),
    LEFT_TO_HANDLER(END_QUORUM_EPOCH),
    RULE(DESCRIBE_QUORUM, LIMITED, BY("Topics", "TopicName"), BY("Partitions", "PartitionIndex")),
    RULE(ALTER_PARTITION, PASS, BY("Topics", "TopicName"), EACH("Partitions")),
    RULE(UPDATE_FEATURES, PASS, EACH("FeatureUpdates")),
    LEFT_TO_HANDLER(FETCH_SNAPSHOT),
    RULE(DESCRIBE_PRODUCERS, LIMITED, BY("Topics", "Name"), EACH("PartitionIndexes")),
    AT_MOST(SHORT_MAX, BROKER_REGISTRATION, PASS, EACH("Listeners")),
    AT_MOST(SHORT_MAX, BROKER_REGISTRATION, PASS, EACH("Features")),
    AT_MOST(SHORT_MAX, BROKER_REGISTRATION, PASS, EACH("LogDirs")),
    AT_MOST(SHORT_MAX, BROKER_HEARTBEAT, PASS, EACH("OfflineLogDirs")),
    AT_MOST(SHORT_MAX, BROKER_HEARTBEAT, PASS, EACH("CordonedLogDirs")),
    AT_MOST(SHORT_MAX, BROKER_HEARTBEAT, PASS, EACH("FullLogDirs")),
    AT_MOST(SHORT_MAX, BROKER_HEARTBEAT, PASS, EACH("Disks")),
    AT_MOST(IDS_MAX, BROKER_HEARTBEAT, PASS, EACH("Links")),
    /* The others are reports on replicas, which must not cost a broker its session. */
    LEFT_TO_HANDLER(BROKER_HEARTBEAT),
    RULE(DESCRIBE_TRANSACTIONS, LIMITED, EACH("TransactionalIds")),
    AT_MOST(FILTERS_MAX, LIST_TRANSACTIONS, FIRST, EACH("StateFilters")),
    RULE(LIST_TRANSACTIONS, PASS, EACH("ProducerIdFilters")),
    RULE(CONSUMER_GROUP_HEARTBEAT, PASS, EACH("SubscribedTopicNames")),
    RULE(CONSUMER_GROUP_HEARTBEAT, LIMITED, BY("TopicPartitions", "TopicId"), EACH("Partitions")),
    RULE(CONSUMER_GROUP_DESCRIBE, LIMITED, EACH("GroupIds")),
    AT_MOST(SHORT_MAX, CONTROLLER_REGISTRATION, PASS, EACH("Listeners")),
    AT_MOST(SHORT_MAX, CONTROLLER_REGISTRATION, PASS, EACH("Features")),
    RULE(ASSIGN_REPLICAS_TO_DIRS, LIMITED, EACH("Directories"), BY("Topics", "TopicId"),
         BY("Partitions", "PartitionIndex")),
    RULE(LIST_CONFIG_RESOURCES, PASS, EACH("ResourceTypes")),
    RULE(DESCRIBE_TOPIC_PARTITIONS, FIRST, BY("Topics", "Name")),
    RULE(SHARE_GROUP_HEARTBEAT, PASS, EACH("SubscribedTopicNames")),
    RULE(SHARE_GROUP_DESCRIBE, LIMITED, EACH("GroupIds")),
    RULE(SHARE_FETCH, LIMITED, BY("Topics", "TopicId"), BY("Partitions", "PartitionIndex")),
    RULE(SHARE_FETCH, PASS, EACH("ForgottenTopicsData"), EACH("Partitions")),
    RULE(SHARE_ACKNOWLEDGE, LIMITED, BY("Topics", "TopicId"), BY("Partitions", "PartitionIndex")),
    AT_MOST(SHORT_MAX, ADD_RAFT_VOTER, PASS, EACH("Listeners")),
    AT_MOST(SHORT_MAX, UPDATE_RAFT_VOTER, PASS, EACH("Listeners")),
    RULE(INITIALIZE_SHARE_GROUP_STATE, LIMITED, BY("Topics", "TopicId"),
         BY("Partitions", "Partition")),
    RULE(READ_SHARE_GROUP_STATE, LIMITED, BY("Topics", "TopicId"), BY("Partitions", "Partition")),
    /* Apache Kafka sends all waiting writes of a partition together, each with its own records. */
    RULE(WRITE_SHARE_GROUP_STATE, PASS, EACH("Topics"), EACH("Partitions")),
    RULE(DELETE_SHARE_GROUP_STATE, LIMITED, BY("Topics", "TopicId"), BY("Partitions", "Partition")),
    RULE(READ_SHARE_GROUP_STATE_SUMMARY, PASS, EACH("Topics"), EACH("Partitions")),
    /* The coordinator limits the topology, the tasks and the tags. */
    LEFT_TO_HANDLER(STREAMS_GROUP_HEARTBEAT),
    RULE(STREAMS_GROUP_DESCRIBE, LIMITED, EACH("GroupIds")),
    RULE(DESCRIBE_SHARE_GROUP_OFFSETS, LIMITED, BY("Groups", "GroupId"), BY("Topics", "TopicName"),
         EACH("Partitions")),
    RULE(ALTER_SHARE_GROUP_OFFSETS, LIMITED, BY("Topics", "TopicName"),
         BY("Partitions", "PartitionIndex")),
    RULE(DELETE_SHARE_GROUP_OFFSETS, LIMITED, BY("Topics", "TopicName")),
    LEFT_TO_HANDLER(STREAMS_GROUP_TOPOLOGY_DESCRIPTION_UPDATE),
    AT_MOST(IDS_MAX, DESCRIBE_BROKERS, PASS, EACH("BrokerIds")),
    RULE(COMMIT_REMOTE, PASS, EACH("Partitions")),
    AT_MOST(SHORT_MAX, COMMIT_REMOTE, PASS, EACH("Retention")),
    RULE(ALTER_SET_ASIDE, LIMITED, EACH("Paths")),
    RULE(REPAIR_ARCHIVE, PASS, EACH("Partitions")),
    COSTLY(ALTER_MIRROR, LIMITED, BY("Adopted", "Name")),
    RULE(ALTER_MIRROR, LIMITED, EACH("Topics")),
    RULE(ALTER_MIRROR, LIMITED, EACH("KeptGroups")),
    RULE(ALTER_MIRROR, LIMITED, EACH("ResetGroups")),
    RULE(ALTER_MIRROR, LIMITED, BY("ProbedTopics", "Name")),
    RULE(ALTER_MIRROR, PASS, EACH("AdoptedAcls")),
    RULE(PROBE_MIRROR, PASS, EACH("Logs")),
    RULE(SYNC_MIRROR, PASS, EACH("Marks")),
    RULE(SYNC_MIRROR, LIMITED, BY("Commits", "GroupId")),
    RULE(SYNC_MIRROR, LIMITED, BY("Deletions", "GroupId")),
    RULE(COMMIT_MIRROR, PASS, EACH("Partitions")),
    RULE(COMMIT_MIRROR, LIMITED, BY("Topics", "Name")),
    RULE(COMMIT_MIRROR, PASS, EACH("AddedAcls")),
    RULE(COMMIT_MIRROR, PASS, EACH("RemovedAcls")),
    RULE(COMMIT_MIRROR, LIMITED, EACH("CoveredTopics")),
};
const size_t wire_list_rules_count = ARRAY_LEN(wire_list_rules);
