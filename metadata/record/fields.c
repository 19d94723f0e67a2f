/* The tables; see fields.h.
 *
 * To add a field to a record:
 * 1. Add it to metadata/record/record.h, proto/metadata.proto (by the rules of proto/README.md)
 *    and proto/kafka/schema/metadata_records.msg, there with a tag from 100 on if Kafka lacks
 *    it.
 * 2. Append its row in this file, with the LEVEL that it needs and, in a change, the field that
 *    it SETS.
 *
 * Both encodings, the text, replay and snapshots follow the row. test_fields fails if the row
 * is missing or the value is lost; test_record_digests may need the type's new read digest.
 * More code is needed only for:
 * - configurations, features, quotas and producer ids, whose records the image merges, and the
 *   text of an endpoint or a feature range;
 * - a partition's field that is no number, bool, id or list of brokers, or that is common enough
 *   for the fast decoder, metadata/record/partition.c;
 * - a new version of Kafka's record: a row in metadata/kafka/encode.c.
 *
 * To add a type of record:
 * 1. Add its type, structure, messages and table to the same four files.
 * 2. The compiler then names the switches that lack it, among them its level
 *    (metadata/features/levels.c) and its replay (metadata/image/replay.c).
 * 3. If the image keeps it, copy it with metadata_body_keep(), and add it to snapshot.c, diff.c
 *    and the log of test_fields. */
#include "metadata/record/fields.h"

#include "metadata/features/levels.h"
#include "proto/kafka/wire.h"

/* clang-format off */
#define KIND(type, member) _Generic(((type *)0)->member, \
    bool: METADATA_FIELD_BOOL, \
    int8_t: METADATA_FIELD_INTEGER, \
    int16_t: METADATA_FIELD_INTEGER, \
    int32_t: METADATA_FIELD_INTEGER, \
    int64_t: METADATA_FIELD_INTEGER, \
    uint64_t: METADATA_FIELD_INTEGER, \
    uint16_t: METADATA_FIELD_PORT, \
    double: METADATA_FIELD_DOUBLE, \
    struct uuid: METADATA_FIELD_UUID, \
    struct slice: METADATA_FIELD_TEXT, \
    const struct metadata_since *: METADATA_FIELD_SINCE, \
    struct metadata_ids: METADATA_FIELD_IDS, \
    struct metadata_dirs: METADATA_FIELD_DIRS, \
    struct metadata_texts: METADATA_FIELD_TEXTS, \
    struct metadata_endpoints: METADATA_FIELD_ENDPOINTS, \
    struct metadata_feature_ranges: METADATA_FIELD_FEATURES)
#define MEMBER(type, member, base) {offsetof(type, member) - (base), sizeof(((type *)0)->member)}
/* clang-format on */
#define IN_BODY(member) \
    MEMBER(struct metadata_record, member, offsetof(struct metadata_record, topic))

/* The member of our record, that of Kafka's message, or both if they have the same name. */
#define AT(member) .kind = KIND(struct metadata_record, member), .value = IN_BODY(member)
#define KAFKA(type, member) .kafka = MEMBER(struct wire_##type##_record, member, 0)
#define BOTH(type, member) AT(type.member), KAFKA(type, member)

#define PROTO(number) .proto = (number)
#define IF(member) .has = IN_BODY(member)
#define SETS(member) .sets = IN_BODY(member)
#define LEVEL(name) .level = METADATA_LEVEL_##name
#define RARE .shown = METADATA_SHOWN_IN_JSON
#define UNLESS(value) .shown = METADATA_SHOWN_IF_SAID, .usual = (value)
#define RANGE(low, high) .min = (low), .max = (high)
#define NULLABLE .nullable = true
#define BINARY .binary = true

/* ---- elements of lists; Kafka has the same ones for controllers as for brokers ---- */

#define ELEMENT(type, member, list, kafka_member) \
    .kind = KIND(struct metadata_##type, member), \
    .value = MEMBER(struct metadata_##type, member, 0), \
    .kafka = MEMBER(struct wire_register_broker_record_##list, kafka_member, 0)

static const struct metadata_field endpoint[] = {
    {"name", ELEMENT(endpoint, name, end_points, name), PROTO(1)},
    {"host", ELEMENT(endpoint, host, end_points, host), PROTO(2)},
    {"port", ELEMENT(endpoint, port, end_points, port), PROTO(3)},
    {"securityProtocol", ELEMENT(endpoint, security_protocol, end_points, security_protocol),
     PROTO(4), RANGE(INT16_MIN, INT16_MAX)},
    {0}};

static const struct metadata_field feature_range[] = {
    {"name", ELEMENT(feature_range, name, features, name), PROTO(1)},
    {"minSupportedVersion", ELEMENT(feature_range, min_version, features, min_supported_version),
     PROTO(2)},
    {"maxSupportedVersion", ELEMENT(feature_range, max_version, features, max_supported_version),
     PROTO(3)},
    {0}};

static const struct metadata_element elements[] = {
    [METADATA_FIELD_IDS] = {.size = sizeof(int32_t)},
    [METADATA_FIELD_DIRS] = {.size = sizeof(struct uuid)},
    [METADATA_FIELD_TEXTS] = {.size = sizeof(struct slice)},
    [METADATA_FIELD_ENDPOINTS] = {sizeof(struct metadata_endpoint),
                                  sizeof(struct wire_register_broker_record_end_points), endpoint},
    [METADATA_FIELD_FEATURES] = {sizeof(struct metadata_feature_range),
                                 sizeof(struct wire_register_broker_record_features),
                                 feature_range},
};

/* ---- records; the order of the rows is that of the text ---- */

static const struct metadata_field register_broker[] = {
    {"brokerId", BOTH(register_broker, broker_id), PROTO(1)},
    {"isMigratingZkBroker", BOTH(register_broker, is_migrating_zk_broker), PROTO(2),
     LEVEL(3_4_IV0)},
    {"incarnationId", BOTH(register_broker, incarnation_id), PROTO(3)},
    {"brokerEpoch", BOTH(register_broker, broker_epoch), PROTO(4)},
    {"endPoints", AT(register_broker.endpoints), KAFKA(register_broker, end_points), PROTO(5)},
    {"features", BOTH(register_broker, features), PROTO(6)},
    {"rack", BOTH(register_broker, rack), PROTO(7), NULLABLE},
    {"fenced", BOTH(register_broker, fenced), PROTO(8)},
    {"inControlledShutdown", BOTH(register_broker, in_controlled_shutdown), PROTO(9)},
    {"logDirs", BOTH(register_broker, log_dirs), PROTO(10), LEVEL(3_7_IV2)},
    {"cordonedLogDirs", BOTH(register_broker, cordoned_log_dirs), PROTO(12), UNLESS(0),
     LEVEL(4_3_IV0)},
    {"since", AT(register_broker.since), PROTO(11)},
    {0}};

static const struct metadata_field unregister_broker[] = {
    {"brokerId", BOTH(unregister_broker, broker_id), PROTO(1)},
    {"brokerEpoch", BOTH(unregister_broker, broker_epoch), PROTO(2)},
    {0}};

static const struct metadata_field broker_registration_change[] = {
    {"brokerId", BOTH(broker_registration_change, broker_id), PROTO(1)},
    {"brokerEpoch", BOTH(broker_registration_change, broker_epoch), PROTO(2)},
    {"fenced", BOTH(broker_registration_change, fenced), PROTO(3), UNLESS(0), RANGE(-1, 1)},
    {"inControlledShutdown", BOTH(broker_registration_change, in_controlled_shutdown), PROTO(4),
     UNLESS(0), RANGE(0, 1)},
    {"logDirs", BOTH(broker_registration_change, log_dirs), PROTO(5),
     IF(broker_registration_change.has_log_dirs), .kafka_not_null = true,
     SETS(register_broker.log_dirs), LEVEL(3_7_IV2)},
    {"cordonedLogDirs", BOTH(broker_registration_change, cordoned_log_dirs), PROTO(6),
     IF(broker_registration_change.has_cordoned_log_dirs), SETS(register_broker.cordoned_log_dirs),
     LEVEL(4_3_IV0)},
    {0}};

static const struct metadata_field topic[] = {
    {"name", BOTH(topic, name), PROTO(1)}, {"topicId", BOTH(topic, topic_id), PROTO(2)}, {0}};

static const struct metadata_field partition[] = {
    {"topicId", BOTH(partition, topic_id), PROTO(2)},
    {"partitionId", BOTH(partition, partition_id), PROTO(1)},
    {"replicas", BOTH(partition, replicas), PROTO(3)},
    {"isr", BOTH(partition, isr), PROTO(4)},
    {"removingReplicas", BOTH(partition, removing_replicas), PROTO(5), RARE},
    {"addingReplicas", BOTH(partition, adding_replicas), PROTO(6), RARE},
    {"leader", BOTH(partition, leader), PROTO(7)},
    {"leaderRecoveryState", AT(partition.leader_recovery), KAFKA(partition, leader_recovery_state),
     PROTO(8), RARE, RANGE(METADATA_RECOVERED, METADATA_RECOVERING)},
    {"leaderEpoch", BOTH(partition, leader_epoch), PROTO(9)},
    {"partitionEpoch", BOTH(partition, partition_epoch), PROTO(10)},
    {"directories", BOTH(partition, directories), PROTO(11), LEVEL(3_7_IV2)},
    {"eligibleLeaderReplicas", AT(partition.elr), KAFKA(partition, eligible_leader_replicas),
     PROTO(12), RARE, LEVEL(4_0_IV1)},
    {"lastKnownElr", BOTH(partition, last_known_elr), PROTO(13), RARE, LEVEL(4_0_IV1)},
    /* The tail begins here. */
    {"formerElr", BOTH(partition, former_elr), PROTO(14), UNLESS(0), LEVEL(4_0_IV1)},
    {"loss", BOTH(partition, loss), PROTO(15), UNLESS(0)},
    {"lossEpoch", BOTH(partition, loss_epoch), PROTO(16), UNLESS(0)},
    {"crashEpoch", BOTH(partition, crash_epoch), PROTO(17), UNLESS(0)},
    {0}};

const struct metadata_field *const metadata_partition_tail = &partition[13];

static const struct metadata_field partition_change[] = {
    {"topicId", BOTH(partition_change, topic_id), PROTO(2)},
    {"partitionId", BOTH(partition_change, partition_id), PROTO(1)},
    {"leader", BOTH(partition_change, leader), PROTO(3), UNLESS(METADATA_LEADER_UNCHANGED),
     RANGE(METADATA_NO_LEADER, INT32_MAX)},
    {"leaderRecoveryState", AT(partition_change.leader_recovery),
     KAFKA(partition_change, leader_recovery_state), PROTO(4), UNLESS(METADATA_RECOVERY_UNCHANGED),
     RANGE(METADATA_RECOVERED, METADATA_RECOVERING), SETS(partition.leader_recovery)},
    {"isr", BOTH(partition_change, isr), PROTO(5), IF(partition_change.has_isr),
     SETS(partition.isr)},
    {"replicas", BOTH(partition_change, replicas), PROTO(6), IF(partition_change.has_replicas),
     SETS(partition.replicas)},
    {"removingReplicas", BOTH(partition_change, removing_replicas), PROTO(7),
     IF(partition_change.has_removing_replicas), SETS(partition.removing_replicas)},
    {"addingReplicas", BOTH(partition_change, adding_replicas), PROTO(8),
     IF(partition_change.has_adding_replicas), SETS(partition.adding_replicas)},
    {"eligibleLeaderReplicas", AT(partition_change.elr),
     KAFKA(partition_change, eligible_leader_replicas), PROTO(10), IF(partition_change.has_elr),
     SETS(partition.elr), LEVEL(4_0_IV1)},
    {"lastKnownElr", BOTH(partition_change, last_known_elr), PROTO(11),
     IF(partition_change.has_last_known_elr), SETS(partition.last_known_elr), LEVEL(4_0_IV1)},
    {"formerElr", BOTH(partition_change, former_elr), PROTO(12), UNLESS(0),
     SETS(partition.former_elr), LEVEL(4_0_IV1)},
    {"directories", BOTH(partition_change, directories), PROTO(9),
     IF(partition_change.has_directories), LEVEL(3_7_IV2)},
    {"loss", BOTH(partition_change, loss), PROTO(13), UNLESS(0), SETS(partition.loss)},
    {"lossEpoch", BOTH(partition_change, loss_epoch), PROTO(14), UNLESS(0),
     SETS(partition.loss_epoch)},
    {"crashEpoch", BOTH(partition_change, crash_epoch), PROTO(15), UNLESS(0),
     SETS(partition.crash_epoch)},
    {0}};

static const struct metadata_field remove_topic[] = {
    {"topicId", BOTH(remove_topic, topic_id), PROTO(1)}, {0}};

static const struct metadata_field config[] = {
    {"resourceType", BOTH(config, resource_type), PROTO(1)},
    {"resourceName", BOTH(config, resource_name), PROTO(2)},
    {"name", BOTH(config, name), PROTO(3)},
    {"value", BOTH(config, value), PROTO(4), NULLABLE},
    {0}};

static const struct metadata_field feature_level[] = {
    {"name", BOTH(feature_level, name), PROTO(1)},
    {"featureLevel", AT(feature_level.level), KAFKA(feature_level, feature_level), PROTO(2)},
    {0}};

static const struct metadata_field producer_ids[] = {
    {"brokerId", BOTH(producer_ids, broker_id), PROTO(1)},
    {"brokerEpoch", BOTH(producer_ids, broker_epoch), PROTO(2)},
    {"nextProducerId", BOTH(producer_ids, next_producer_id), PROTO(3)},
    {0}};

static const struct metadata_field register_controller[] = {
    {"controllerId", BOTH(register_controller, controller_id), PROTO(1)},
    {"incarnationId", BOTH(register_controller, incarnation_id), PROTO(2)},
    {"zkMigrationReady", BOTH(register_controller, zk_migration_ready), PROTO(3)},
    {"endPoints", AT(register_controller.endpoints), KAFKA(register_controller, end_points),
     PROTO(4)},
    {"features", BOTH(register_controller, features), PROTO(5)},
    {0}};

static const struct metadata_field unregister_controller[] = {
    {"controllerId", BOTH(unregister_controller, controller_id), PROTO(1)}, {0}};

static const struct metadata_field begin_transaction[] = {
    {"name", BOTH(begin_transaction, name), PROTO(1), NULLABLE}, {0}};

static const struct metadata_field abort_transaction[] = {
    {"reason", BOTH(abort_transaction, reason), PROTO(1), NULLABLE}, {0}};

static const struct metadata_field clear_elr[] = {
    {"topicName", BOTH(clear_elr, topic_name), PROTO(1)}, {0}};

static const struct metadata_field user_scram_credential[] = {
    {"name", BOTH(user_scram_credential, name), PROTO(1)},
    {"mechanism", BOTH(user_scram_credential, mechanism), PROTO(2)},
    {"salt", BOTH(user_scram_credential, salt), PROTO(3), BINARY},
    {"storedKey", BOTH(user_scram_credential, stored_key), PROTO(4), BINARY},
    {"serverKey", BOTH(user_scram_credential, server_key), PROTO(5), BINARY},
    {"iterations", BOTH(user_scram_credential, iterations), PROTO(6)},
    {0}};

static const struct metadata_field remove_user_scram_credential[] = {
    {"name", BOTH(remove_user_scram_credential, name), PROTO(1)},
    {"mechanism", BOTH(remove_user_scram_credential, mechanism), PROTO(2)},
    {0}};

static const struct metadata_field delegation_token[] = {
    {"owner", BOTH(delegation_token, owner), PROTO(1)},
    {"requester", BOTH(delegation_token, requester), PROTO(2)},
    {"renewers", BOTH(delegation_token, renewers), PROTO(3)},
    {"issueTimestamp", AT(delegation_token.issue_timestamp_ms),
     KAFKA(delegation_token, issue_timestamp), PROTO(4)},
    {"maxTimestamp", AT(delegation_token.max_timestamp_ms), KAFKA(delegation_token, max_timestamp),
     PROTO(5)},
    {"expirationTimestamp", AT(delegation_token.expiration_timestamp_ms),
     KAFKA(delegation_token, expiration_timestamp), PROTO(6)},
    {"tokenId", BOTH(delegation_token, token_id), PROTO(7)},
    {0}};

static const struct metadata_field remove_delegation_token[] = {
    {"tokenId", BOTH(remove_delegation_token, token_id), PROTO(1)}, {0}};

static const struct metadata_field access_control_entry[] = {
    {"id", BOTH(access_control_entry, id), PROTO(1)},
    {"resourceType", AT(access_control_entry.acl.resource_type),
     KAFKA(access_control_entry, resource_type), PROTO(2)},
    {"resourceName", AT(access_control_entry.acl.resource_name),
     KAFKA(access_control_entry, resource_name), PROTO(3)},
    {"patternType", AT(access_control_entry.acl.pattern_type),
     KAFKA(access_control_entry, pattern_type), PROTO(4)},
    {"principal", AT(access_control_entry.acl.principal), KAFKA(access_control_entry, principal),
     PROTO(5)},
    {"host", AT(access_control_entry.acl.host), KAFKA(access_control_entry, host), PROTO(6)},
    {"operation", AT(access_control_entry.acl.operation), KAFKA(access_control_entry, operation),
     PROTO(7)},
    {"permissionType", AT(access_control_entry.acl.permission),
     KAFKA(access_control_entry, permission_type), PROTO(8)},
    {0}};

static const struct metadata_field remove_access_control_entry[] = {
    {"id", BOTH(remove_access_control_entry, id), PROTO(1)}, {0}};

/* Kafka has a list in place of the first three; metadata/kafka/convert.c builds it. */
static const struct metadata_field client_quota[] = {
    {"user", AT(client_quota.entity.user.name), PROTO(1), IF(client_quota.entity.user.is_set),
     NULLABLE},
    {"clientId", AT(client_quota.entity.client_id.name), PROTO(2),
     IF(client_quota.entity.client_id.is_set), NULLABLE},
    {"ip", AT(client_quota.entity.ip.name), PROTO(3), IF(client_quota.entity.ip.is_set), NULLABLE},
    {"key", BOTH(client_quota, key), PROTO(4)},
    {"value", BOTH(client_quota, value), PROTO(5)},
    {"remove", BOTH(client_quota, remove), PROTO(5), .proto_absence = true},
    {0}};

static const struct metadata_field archive[] = {
    {"id", AT(archive.id), PROTO(1)},
    {"generation", AT(archive.generation), PROTO(2)},
    {"backupOffset", AT(archive.backup_offset), PROTO(3)},
    {"superseded", AT(archive.superseded), PROTO(4)},
    {"hold", AT(archive.hold), PROTO(5), UNLESS(0)},
    {"backupShift", AT(archive.backup_shift), PROTO(6), UNLESS(0)},
    {"ownMark", AT(archive.own.mark), PROTO(7), UNLESS(0)},
    {"ownFrom", AT(archive.own.from), PROTO(8), UNLESS(0)},
    {"ownTo", AT(archive.own.to), PROTO(9), UNLESS(0)},
    {"agingOffset", AT(archive.aging.offset), PROTO(10), UNLESS(0)},
    {"agingMs", AT(archive.aging.ms), PROTO(11), UNLESS(0)},
    {0}};

static const struct metadata_field remote_pointer[] = {
    {"topicId", AT(remote_pointer.topic_id), PROTO(1)},
    {"partitionId", AT(remote_pointer.partition_id), PROTO(2)},
    {"version", AT(remote_pointer.remote.version), PROTO(3)},
    {"manifestGeneration", AT(remote_pointer.remote.manifest.generation), PROTO(4)},
    {"manifestLeaderEpoch", AT(remote_pointer.remote.manifest.leader_epoch), PROTO(5)},
    {"manifestRandom", AT(remote_pointer.remote.manifest.random), PROTO(6)},
    {"startOffset", AT(remote_pointer.remote.start_offset), PROTO(7)},
    {"endOffset", AT(remote_pointer.remote.end_offset), PROTO(8)},
    {"endEpoch", AT(remote_pointer.remote.end_epoch), PROTO(9)},
    {"cleanedOffset", AT(remote_pointer.remote.cleaned_offset), PROTO(10)},
    {"bytes", AT(remote_pointer.remote.bytes), PROTO(11)},
    {"segments", AT(remote_pointer.remote.segments), PROTO(12)},
    {"damageFrom", AT(remote_pointer.remote.damage.from), PROTO(13), UNLESS(0)},
    {"damageTo", AT(remote_pointer.remote.damage.to), PROTO(14), UNLESS(0)},
    {"damageCorrupt", AT(remote_pointer.remote.damage.corrupt), PROTO(15), UNLESS(0)},
    {"repairs", AT(remote_pointer.remote.repairs), PROTO(16), UNLESS(0)},
    {0}};

static const struct metadata_field deleted_topic[] = {
    {"topicId", AT(deleted_topic.topic_id), PROTO(1)},
    {"name", AT(deleted_topic.name), PROTO(2)},
    {"deletedMs", AT(deleted_topic.deleted_ms), PROTO(3)},
    {"partitionCount", AT(deleted_topic.partition_count), PROTO(4)},
    {"replicationFactor", AT(deleted_topic.replication_factor), PROTO(5)},
    {"leaderEpoch", AT(deleted_topic.leader_epoch), PROTO(6)},
    {"settings", AT(deleted_topic.settings), PROTO(7)},
    {0}};

static const struct metadata_field forget_topic[] = {
    {"topicId", AT(forget_topic.topic_id), PROTO(1)}, {0}};

static const struct metadata_field mirror[] = {
    {"id", AT(mirror.id), PROTO(1)},
    {"name", AT(mirror.name), PROTO(2)},
    {"version", AT(mirror.version), PROTO(3)},
    {"state", AT(mirror.state), PROTO(4)},
    {"sinceMs", AT(mirror.since_ms), PROTO(5)},
    {"sourceClusterId", AT(mirror.source_cluster_id), PROTO(6)},
    {"servers", AT(mirror.servers), PROTO(7)},
    {"clientSettings", AT(mirror.client_settings), PROTO(8)},
    {"topics", AT(mirror.topics), PROTO(9)},
    {"excludedTopics", AT(mirror.excluded_topics), PROTO(10)},
    {"groups", AT(mirror.groups), PROTO(11)},
    {"excludedGroups", AT(mirror.excluded_groups), PROTO(12)},
    {"rateBytes", AT(mirror.rate_bytes), PROTO(13)},
    {"checkpointIntervalMs", AT(mirror.checkpoint_interval_ms), PROTO(14)},
    {"replicationFactor", AT(mirror.replication_factor), PROTO(15)},
    {"margin", AT(mirror.margin), PROTO(16)},
    {"keptGroups", AT(mirror.kept_groups), PROTO(17)},
    {"resetGroups", AT(mirror.reset_groups), PROTO(18)},
    {"copiesAcls", AT(mirror.copies_acls), PROTO(19)},
    {"ownRetention", AT(mirror.own_retention), PROTO(20)},
    {"isFailover", AT(mirror.is_failover), PROTO(21)},
    {"allowsActiveGroups", AT(mirror.allows_active_groups), PROTO(22)},
    {"mayHaveFrozen", AT(mirror.may_have_frozen), PROTO(23)},
    {0}};

static const struct metadata_field mirror_checkpoint[] = {
    {"mirrorId", AT(mirror_checkpoint.mirror_id), PROTO(1)},
    {"timeMs", AT(mirror_checkpoint.time_ms), PROTO(2)},
    {"topicCount", AT(mirror_checkpoint.topic_count), PROTO(3)},
    {0}};

static const struct metadata_field mirrored_topic[] = {
    {"topicId", AT(mirrored_topic.topic_id), PROTO(1)},
    {"mirrorId", AT(mirrored_topic.mirror_id), PROTO(2)},
    {"sourceTopicId", AT(mirrored_topic.source_topic_id), PROTO(3)},
    {"completeMs", AT(mirrored_topic.complete_ms), PROTO(4)},
    {"frozenBy", AT(mirrored_topic.frozen_by), PROTO(5)},
    {"frozenVersion", AT(mirrored_topic.frozen_version), PROTO(6)},
    {"isFrozen", AT(mirrored_topic.is_frozen), PROTO(7)},
    {"isCovered", AT(mirrored_topic.is_covered), PROTO(8)},
    {"sinceMs", AT(mirrored_topic.since_ms), PROTO(9), UNLESS(0)},
    {0}};

static const struct metadata_field mirrored_partition[] = {
    {"topicId", AT(mirrored_partition.topic_id), PROTO(1)},
    {"partitionId", AT(mirrored_partition.partition_id), PROTO(2)},
    {"failure", AT(mirrored_partition.failure), PROTO(3)},
    {"acceptedMs", AT(mirrored_partition.accepted_ms), PROTO(4)},
    {"skippedTo", AT(mirrored_partition.skipped_to), PROTO(5)},
    {"endOffset", AT(mirrored_partition.end_offset), PROTO(6)},
    {"firstLocalOffset", AT(mirrored_partition.first_local_offset), PROTO(7)},
    {"forkOffset", AT(mirrored_partition.fork_offset), PROTO(8)},
    {"joinOffset", AT(mirrored_partition.join_offset), PROTO(9)},
    {"tailEndOffset", AT(mirrored_partition.tail_end_offset), PROTO(10)},
    {"earlierTailEnd", AT(mirrored_partition.earlier_tail_end), PROTO(11), UNLESS(0)},
    {"isTailGivenUp", AT(mirrored_partition.is_tail_given_up), PROTO(12), UNLESS(0)},
    {0}};

static const struct metadata_field none[] = {{0}};

static const struct {
    enum metadata_record_type type;
    const char *name;
    const struct metadata_field *fields;
} types[] = {
    {METADATA_RECORD_REGISTER_BROKER, "REGISTER_BROKER_RECORD", register_broker},
    {METADATA_RECORD_UNREGISTER_BROKER, "UNREGISTER_BROKER_RECORD", unregister_broker},
    {METADATA_RECORD_TOPIC, "TOPIC_RECORD", topic},
    {METADATA_RECORD_PARTITION, "PARTITION_RECORD", partition},
    {METADATA_RECORD_CONFIG, "CONFIG_RECORD", config},
    {METADATA_RECORD_PARTITION_CHANGE, "PARTITION_CHANGE_RECORD", partition_change},
    {METADATA_RECORD_REMOVE_TOPIC, "REMOVE_TOPIC_RECORD", remove_topic},
    {METADATA_RECORD_FEATURE_LEVEL, "FEATURE_LEVEL_RECORD", feature_level},
    {METADATA_RECORD_PRODUCER_IDS, "PRODUCER_IDS_RECORD", producer_ids},
    {METADATA_RECORD_BROKER_REGISTRATION_CHANGE, "BROKER_REGISTRATION_CHANGE_RECORD",
     broker_registration_change},
    {METADATA_RECORD_NO_OP, "NO_OP_RECORD", none},
    {METADATA_RECORD_BEGIN_TRANSACTION, "BEGIN_TRANSACTION_RECORD", begin_transaction},
    {METADATA_RECORD_END_TRANSACTION, "END_TRANSACTION_RECORD", none},
    {METADATA_RECORD_ABORT_TRANSACTION, "ABORT_TRANSACTION_RECORD", abort_transaction},
    {METADATA_RECORD_REGISTER_CONTROLLER, "REGISTER_CONTROLLER_RECORD", register_controller},
    {METADATA_RECORD_CLEAR_ELR, "CLEAR_ELR_RECORD", clear_elr},
    {METADATA_RECORD_UNREGISTER_CONTROLLER, "UNREGISTER_CONTROLLER_RECORD", unregister_controller},
    {METADATA_RECORD_USER_SCRAM_CREDENTIAL, "USER_SCRAM_CREDENTIAL_RECORD", user_scram_credential},
    {METADATA_RECORD_REMOVE_USER_SCRAM_CREDENTIAL, "REMOVE_USER_SCRAM_CREDENTIAL_RECORD",
     remove_user_scram_credential},
    {METADATA_RECORD_DELEGATION_TOKEN, "DELEGATION_TOKEN_RECORD", delegation_token},
    {METADATA_RECORD_REMOVE_DELEGATION_TOKEN, "REMOVE_DELEGATION_TOKEN_RECORD",
     remove_delegation_token},
    {METADATA_RECORD_CLIENT_QUOTA, "CLIENT_QUOTA_RECORD", client_quota},
    {METADATA_RECORD_ACCESS_CONTROL_ENTRY, "ACCESS_CONTROL_ENTRY_RECORD", access_control_entry},
    {METADATA_RECORD_REMOVE_ACCESS_CONTROL_ENTRY, "REMOVE_ACCESS_CONTROL_ENTRY_RECORD",
     remove_access_control_entry},
    {METADATA_RECORD_ARCHIVE, "ARCHIVE_RECORD", archive},
    {METADATA_RECORD_REMOTE_POINTER, "REMOTE_POINTER_RECORD", remote_pointer},
    {METADATA_RECORD_DELETED_TOPIC, "DELETED_TOPIC_RECORD", deleted_topic},
    {METADATA_RECORD_FORGET_TOPIC, "FORGET_TOPIC_RECORD", forget_topic},
    {METADATA_RECORD_MIRROR, "MIRROR_RECORD", mirror},
    {METADATA_RECORD_MIRROR_CHECKPOINT, "MIRROR_CHECKPOINT_RECORD", mirror_checkpoint},
    {METADATA_RECORD_MIRRORED_TOPIC, "MIRRORED_TOPIC_RECORD", mirrored_topic},
    {METADATA_RECORD_MIRRORED_PARTITION, "MIRRORED_PARTITION_RECORD", mirrored_partition},
};

const struct metadata_field *metadata_record_fields(enum metadata_record_type type)
{
    for (size_t i = 0; i < ARRAY_LEN(types); i++) {
        if (types[i].type == type) {
            return types[i].fields;
        }
    }
    return NULL;
}

const char *metadata_record_type_name(enum metadata_record_type type)
{
    for (size_t i = 0; i < ARRAY_LEN(types); i++) {
        if (types[i].type == type) {
            return types[i].name;
        }
    }
    return "UNKNOWN";
}

bool metadata_record_type_parse(struct slice name, enum metadata_record_type *out)
{
    for (size_t i = 0; i < ARRAY_LEN(types); i++) {
        if (slice_eq_str(name, types[i].name)) {
            *out = types[i].type;
            return true;
        }
    }
    return false;
}

const struct metadata_element *metadata_field_element(const struct metadata_field *field)
{
    ASSERT(metadata_field_is_list(field));
    return &elements[field->kind];
}

bool metadata_field_is_default(const struct metadata_field *field, const void *body)
{
    const void *at = metadata_member_at(field->value, body);
    if (metadata_field_is_list(field)) {
        return ((const struct metadata_array *)at)->count == 0;
    }
    if (field->kind == METADATA_FIELD_INTEGER) {
        return metadata_member_get(field->value, body) == field->usual;
    }
    static const char zeros[sizeof(struct uuid)];
    ASSERT(field->value.size <= sizeof zeros);
    return memcmp(at, zeros, field->value.size) == 0;
}
