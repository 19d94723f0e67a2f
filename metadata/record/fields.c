/* The tables; see fields.h. */
#include "metadata/record/fields.h"

#include <stddef.h>

#define AT(member) .offset = (uint16_t)offsetof(struct metadata_record, member)
#define IF(member) .has = (uint16_t)offsetof(struct metadata_record, member)
#define RARE .shown = METADATA_SHOWN_IN_JSON
#define UNLESS(value) .shown = METADATA_SHOWN_IF_SAID, .usual = (value)

#define BOOL .kind = METADATA_FIELD_BOOL
#define INT8 .kind = METADATA_FIELD_INT8
#define INT16 .kind = METADATA_FIELD_INT16
#define INT32 .kind = METADATA_FIELD_INT32
#define INT64 .kind = METADATA_FIELD_INT64
#define DOUBLE .kind = METADATA_FIELD_DOUBLE
#define TEXT .kind = METADATA_FIELD_TEXT
#define BYTES .kind = METADATA_FIELD_BYTES
#define TEXTS .kind = METADATA_FIELD_TEXTS
#define UUID .kind = METADATA_FIELD_UUID
#define IDS .kind = METADATA_FIELD_IDS
#define DIRS .kind = METADATA_FIELD_DIRS
#define ENDPOINTS .kind = METADATA_FIELD_ENDPOINTS
#define FEATURES .kind = METADATA_FIELD_FEATURES
#define SINCE .kind = METADATA_FIELD_SINCE

static const struct metadata_field register_broker[] = {
    {"brokerId", INT32, AT(register_broker.broker_id)},
    {"isMigratingZkBroker", BOOL, AT(register_broker.is_migrating_zk_broker)},
    {"incarnationId", UUID, AT(register_broker.incarnation_id)},
    {"brokerEpoch", INT64, AT(register_broker.broker_epoch)},
    {"endPoints", ENDPOINTS, AT(register_broker.endpoints)},
    {"features", FEATURES, AT(register_broker.features)},
    {"rack", TEXT, AT(register_broker.rack)},
    {"fenced", BOOL, AT(register_broker.fenced)},
    {"inControlledShutdown", BOOL, AT(register_broker.in_controlled_shutdown)},
    {"logDirs", DIRS, AT(register_broker.log_dirs)},
    {"cordonedLogDirs", DIRS, AT(register_broker.cordoned_log_dirs), UNLESS(0)},
    {"since", SINCE, AT(register_broker.since)},
    {0}};

static const struct metadata_field unregister_broker[] = {
    {"brokerId", INT32, AT(unregister_broker.broker_id)},
    {"brokerEpoch", INT64, AT(unregister_broker.broker_epoch)},
    {0}};

static const struct metadata_field broker_registration_change[] = {
    {"brokerId", INT32, AT(broker_registration_change.broker_id)},
    {"brokerEpoch", INT64, AT(broker_registration_change.broker_epoch)},
    {"fenced", INT8, AT(broker_registration_change.fenced), UNLESS(0)},
    {"inControlledShutdown", INT8, AT(broker_registration_change.in_controlled_shutdown),
     UNLESS(0)},
    {"logDirs", DIRS, AT(broker_registration_change.log_dirs),
     IF(broker_registration_change.has_log_dirs)},
    {"cordonedLogDirs", DIRS, AT(broker_registration_change.cordoned_log_dirs),
     IF(broker_registration_change.has_cordoned_log_dirs)},
    {0}};

static const struct metadata_field topic[] = {
    {"name", TEXT, AT(topic.name)}, {"topicId", UUID, AT(topic.topic_id)}, {0}};

static const struct metadata_field partition[] = {
    {"topicId", UUID, AT(partition.topic_id)},
    {"partitionId", INT32, AT(partition.partition_id)},
    {"replicas", IDS, AT(partition.replicas)},
    {"isr", IDS, AT(partition.isr)},
    {"removingReplicas", IDS, AT(partition.removing_replicas), RARE},
    {"addingReplicas", IDS, AT(partition.adding_replicas), RARE},
    {"leader", INT32, AT(partition.leader)},
    {"leaderRecoveryState", INT32, AT(partition.leader_recovery), RARE,
     .usual = METADATA_RECOVERED},
    {"leaderEpoch", INT32, AT(partition.leader_epoch)},
    {"partitionEpoch", INT32, AT(partition.partition_epoch)},
    {"directories", DIRS, AT(partition.directories)},
    {"eligibleLeaderReplicas", IDS, AT(partition.elr), RARE},
    {"lastKnownElr", IDS, AT(partition.last_known_elr), RARE},
    {"formerElr", IDS, AT(partition.former_elr), UNLESS(0)},
    {0}};

static const struct metadata_field partition_change[] = {
    {"topicId", UUID, AT(partition_change.topic_id)},
    {"partitionId", INT32, AT(partition_change.partition_id)},
    {"leader", INT32, AT(partition_change.leader), UNLESS(METADATA_LEADER_UNCHANGED)},
    {"leaderRecoveryState", INT32, AT(partition_change.leader_recovery),
     UNLESS(METADATA_RECOVERY_UNCHANGED)},
    {"isr", IDS, AT(partition_change.isr), IF(partition_change.has_isr)},
    {"replicas", IDS, AT(partition_change.replicas), IF(partition_change.has_replicas)},
    {"removingReplicas", IDS, AT(partition_change.removing_replicas),
     IF(partition_change.has_removing_replicas)},
    {"addingReplicas", IDS, AT(partition_change.adding_replicas),
     IF(partition_change.has_adding_replicas)},
    {"eligibleLeaderReplicas", IDS, AT(partition_change.elr), IF(partition_change.has_elr)},
    {"lastKnownElr", IDS, AT(partition_change.last_known_elr),
     IF(partition_change.has_last_known_elr)},
    {"formerElr", IDS, AT(partition_change.former_elr), UNLESS(0)},
    {"directories", DIRS, AT(partition_change.directories), IF(partition_change.has_directories)},
    {0}};

static const struct metadata_field remove_topic[] = {{"topicId", UUID, AT(remove_topic.topic_id)},
                                                     {0}};

static const struct metadata_field config[] = {{"resourceType", INT8, AT(config.resource_type)},
                                               {"resourceName", TEXT, AT(config.resource_name)},
                                               {"name", TEXT, AT(config.name)},
                                               {"value", TEXT, AT(config.value)},
                                               {0}};

static const struct metadata_field feature_level[] = {
    {"name", TEXT, AT(feature_level.name)}, {"featureLevel", INT16, AT(feature_level.level)}, {0}};

static const struct metadata_field producer_ids[] = {
    {"brokerId", INT32, AT(producer_ids.broker_id)},
    {"brokerEpoch", INT64, AT(producer_ids.broker_epoch)},
    {"nextProducerId", INT64, AT(producer_ids.next_producer_id)},
    {0}};

static const struct metadata_field register_controller[] = {
    {"controllerId", INT32, AT(register_controller.controller_id)},
    {"incarnationId", UUID, AT(register_controller.incarnation_id)},
    {"zkMigrationReady", BOOL, AT(register_controller.zk_migration_ready)},
    {"endPoints", ENDPOINTS, AT(register_controller.endpoints)},
    {"features", FEATURES, AT(register_controller.features)},
    {0}};

static const struct metadata_field unregister_controller[] = {
    {"controllerId", INT32, AT(unregister_controller.controller_id)}, {0}};

static const struct metadata_field begin_transaction[] = {
    {"name", TEXT, AT(begin_transaction.name)}, {0}};

static const struct metadata_field abort_transaction[] = {
    {"reason", TEXT, AT(abort_transaction.reason)}, {0}};

static const struct metadata_field clear_elr[] = {{"topicName", TEXT, AT(clear_elr.topic_name)},
                                                  {0}};

static const struct metadata_field user_scram_credential[] = {
    {"name", TEXT, AT(user_scram_credential.name)},
    {"mechanism", INT8, AT(user_scram_credential.mechanism)},
    {"salt", BYTES, AT(user_scram_credential.salt)},
    {"storedKey", BYTES, AT(user_scram_credential.stored_key)},
    {"serverKey", BYTES, AT(user_scram_credential.server_key)},
    {"iterations", INT32, AT(user_scram_credential.iterations)},
    {0}};

static const struct metadata_field remove_user_scram_credential[] = {
    {"name", TEXT, AT(remove_user_scram_credential.name)},
    {"mechanism", INT8, AT(remove_user_scram_credential.mechanism)},
    {0}};

static const struct metadata_field delegation_token[] = {
    {"owner", TEXT, AT(delegation_token.owner)},
    {"requester", TEXT, AT(delegation_token.requester)},
    {"renewers", TEXTS, AT(delegation_token.renewers)},
    {"issueTimestamp", INT64, AT(delegation_token.issue_timestamp_ms)},
    {"maxTimestamp", INT64, AT(delegation_token.max_timestamp_ms)},
    {"expirationTimestamp", INT64, AT(delegation_token.expiration_timestamp_ms)},
    {"tokenId", TEXT, AT(delegation_token.token_id)},
    {0}};

static const struct metadata_field remove_delegation_token[] = {
    {"tokenId", TEXT, AT(remove_delegation_token.token_id)}, {0}};
static const struct metadata_field access_control_entry[] = {
    {"id", UUID, AT(access_control_entry.id)},
    {"resourceType", INT8, AT(access_control_entry.acl.resource_type)},
    {"resourceName", TEXT, AT(access_control_entry.acl.resource_name)},
    {"patternType", INT8, AT(access_control_entry.acl.pattern_type)},
    {"principal", TEXT, AT(access_control_entry.acl.principal)},
    {"host", TEXT, AT(access_control_entry.acl.host)},
    {"operation", INT8, AT(access_control_entry.acl.operation)},
    {"permissionType", INT8, AT(access_control_entry.acl.permission)},
    {0}};

static const struct metadata_field remove_access_control_entry[] = {
    {"id", UUID, AT(remove_access_control_entry.id)}, {0}};

static const struct metadata_field client_quota[] = {
    {"user", TEXT, AT(client_quota.entity.user.name), IF(client_quota.entity.user.is_set)},
    {"clientId", TEXT, AT(client_quota.entity.client_id.name),
     IF(client_quota.entity.client_id.is_set)},
    {"ip", TEXT, AT(client_quota.entity.ip.name), IF(client_quota.entity.ip.is_set)},
    {"key", TEXT, AT(client_quota.key)},
    {"value", DOUBLE, AT(client_quota.value)},
    {"remove", BOOL, AT(client_quota.remove)},
    {0}};

static const struct metadata_field archive[] = {{"id", UUID, AT(archive.id)},
                                                {"generation", INT32, AT(archive.generation)},
                                                {"backupOffset", INT64, AT(archive.backup_offset)},
                                                {"superseded", BOOL, AT(archive.superseded)},
                                                {0}};

static const struct metadata_field remote_pointer[] = {
    {"topicId", UUID, AT(remote_pointer.topic_id)},
    {"partitionId", INT32, AT(remote_pointer.partition_id)},
    {"version", INT64, AT(remote_pointer.remote.version)},
    {"manifestGeneration", INT32, AT(remote_pointer.remote.manifest.generation)},
    {"manifestLeaderEpoch", INT32, AT(remote_pointer.remote.manifest.leader_epoch)},
    {"manifestRandom", INT64, AT(remote_pointer.remote.manifest.random)},
    {"startOffset", INT64, AT(remote_pointer.remote.start_offset)},
    {"endOffset", INT64, AT(remote_pointer.remote.end_offset)},
    {"endEpoch", INT32, AT(remote_pointer.remote.end_epoch)},
    {"cleanedOffset", INT64, AT(remote_pointer.remote.cleaned_offset)},
    {"bytes", INT64, AT(remote_pointer.remote.bytes)},
    {"segments", INT64, AT(remote_pointer.remote.segments)},
    {0}};

static const struct metadata_field deleted_topic[] = {
    {"topicId", UUID, AT(deleted_topic.topic_id)},
    {"name", TEXT, AT(deleted_topic.name)},
    {"deletedMs", INT64, AT(deleted_topic.deleted_ms)},
    {"partitionCount", INT32, AT(deleted_topic.partition_count)},
    {"replicationFactor", INT32, AT(deleted_topic.replication_factor)},
    {"leaderEpoch", INT32, AT(deleted_topic.leader_epoch)},
    {"settings", TEXTS, AT(deleted_topic.settings)},
    {0}};

static const struct metadata_field forget_topic[] = {{"topicId", UUID, AT(forget_topic.topic_id)},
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
