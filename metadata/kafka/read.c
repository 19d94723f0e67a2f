/* From Kafka's messages to our records, a function for each type. */
#include "metadata/kafka/private.h"

/* Types that we do not write. */
enum { FENCE_BROKER = 7, UNFENCE_BROKER = 8 };

static struct metadata_ids ids_of(const int32_t *items, int32_t count)
{
    return (struct metadata_ids){.items = items, .count = count < 0 ? 0 : (size_t)count};
}

static struct metadata_dirs dirs_of(const struct uuid *items, int32_t count)
{
    return (struct metadata_dirs){.items = items, .count = count < 0 ? 0 : (size_t)count};
}

/* Registrations of brokers and of controllers have the same lists, of types with other names. */
#define READ_ENDPOINTS(m, arena, out) \
    do { \
        struct metadata_endpoint *items = \
            ARENA_ARRAY(arena, (size_t)(m)->end_points_count, struct metadata_endpoint); \
        for (int32_t i = 0; i < (m)->end_points_count; i++) { \
            items[i] = (struct metadata_endpoint){ \
                (m)->end_points[i].name, (m)->end_points[i].host, (m)->end_points[i].port, \
                (m)->end_points[i].security_protocol}; \
        } \
        *(out) = (struct metadata_endpoints){items, (size_t)(m)->end_points_count}; \
    } while (0)

#define READ_FEATURES(m, arena, out) \
    do { \
        struct metadata_feature_range *items = \
            ARENA_ARRAY(arena, (size_t)(m)->features_count, struct metadata_feature_range); \
        for (int32_t i = 0; i < (m)->features_count; i++) { \
            items[i] = (struct metadata_feature_range){(m)->features[i].name, \
                                                       (m)->features[i].min_supported_version, \
                                                       (m)->features[i].max_supported_version}; \
        } \
        *(out) = (struct metadata_feature_ranges){items, (size_t)(m)->features_count}; \
    } while (0)

static bool read_register_broker(const void *message, struct arena *arena,
                                 struct metadata_record *out)
{
    const struct wire_register_broker_record *m = message;
    out->register_broker = (struct metadata_register_broker){
        .broker_id = m->broker_id,
        .is_migrating_zk_broker = m->is_migrating_zk_broker,
        .incarnation_id = m->incarnation_id,
        .broker_epoch = m->broker_epoch,
        .rack = m->rack,
        .fenced = m->fenced,
        .in_controlled_shutdown = m->in_controlled_shutdown,
        .log_dirs = dirs_of(m->log_dirs, m->log_dirs_count),
        .cordoned_log_dirs = dirs_of(m->cordoned_log_dirs, m->cordoned_log_dirs_count),
    };
    READ_ENDPOINTS(m, arena, &out->register_broker.endpoints);
    READ_FEATURES(m, arena, &out->register_broker.features);
    return true;
}

static bool read_unregister_broker(const void *message, struct arena *arena,
                                   struct metadata_record *out)
{
    (void)arena;
    const struct wire_unregister_broker_record *m = message;
    out->unregister_broker = (struct metadata_unregister_broker){m->broker_id, m->broker_epoch};
    return true;
}

/* An empty list of directories says nothing. */
static bool read_registration_change(const void *message, struct arena *arena,
                                     struct metadata_record *out)
{
    (void)arena;
    const struct wire_broker_registration_change_record *m = message;
    out->broker_registration_change = (struct metadata_broker_registration_change){
        .broker_id = m->broker_id,
        .broker_epoch = m->broker_epoch,
        .fenced = m->fenced,
        .in_controlled_shutdown = m->in_controlled_shutdown,
        .has_log_dirs = m->log_dirs_count > 0,
        .has_cordoned_log_dirs = m->cordoned_log_dirs_count >= 0,
        .log_dirs = dirs_of(m->log_dirs, m->log_dirs_count),
        .cordoned_log_dirs = dirs_of(m->cordoned_log_dirs, m->cordoned_log_dirs_count),
    };
    return m->fenced >= -1 && m->fenced <= 1 && m->in_controlled_shutdown >= 0 &&
           m->in_controlled_shutdown <= 1;
}

static bool read_fence(const void *message, struct arena *arena, struct metadata_record *out)
{
    (void)arena;
    const struct wire_fence_broker_record *m = message;
    out->broker_registration_change = (struct metadata_broker_registration_change){
        .broker_id = m->id, .broker_epoch = m->epoch, .fenced = 1};
    return true;
}

static bool read_unfence(const void *message, struct arena *arena, struct metadata_record *out)
{
    (void)arena;
    const struct wire_unfence_broker_record *m = message;
    out->broker_registration_change = (struct metadata_broker_registration_change){
        .broker_id = m->id, .broker_epoch = m->epoch, .fenced = -1};
    return true;
}

static bool read_topic(const void *message, struct arena *arena, struct metadata_record *out)
{
    (void)arena;
    const struct wire_topic_record *m = message;
    out->topic = (struct metadata_topic_record){m->name, m->topic_id};
    return true;
}

static bool read_partition(const void *message, struct arena *arena, struct metadata_record *out)
{
    (void)arena;
    const struct wire_partition_record *m = message;
    out->partition = (struct metadata_partition_record){
        .partition_id = m->partition_id,
        .topic_id = m->topic_id,
        .replicas = ids_of(m->replicas, m->replicas_count),
        .isr = ids_of(m->isr, m->isr_count),
        .removing_replicas = ids_of(m->removing_replicas, m->removing_replicas_count),
        .adding_replicas = ids_of(m->adding_replicas, m->adding_replicas_count),
        .leader = m->leader,
        .leader_recovery = (enum metadata_recovery)m->leader_recovery_state,
        .leader_epoch = m->leader_epoch,
        .partition_epoch = m->partition_epoch,
        .directories = dirs_of(m->directories, m->directories_count),
        .elr = ids_of(m->eligible_leader_replicas, m->eligible_leader_replicas_count),
        .last_known_elr = ids_of(m->last_known_elr, m->last_known_elr_count),
        .former_elr = ids_of(m->former_elr, m->former_elr_count),
    };
    return m->leader_recovery_state == METADATA_RECOVERED ||
           m->leader_recovery_state == METADATA_RECOVERING;
}

static bool read_partition_change(const void *message, struct arena *arena,
                                  struct metadata_record *out)
{
    (void)arena;
    const struct wire_partition_change_record *m = message;
    out->partition_change = (struct metadata_partition_change){
        .partition_id = m->partition_id,
        .topic_id = m->topic_id,
        .leader = m->leader,
        .leader_recovery = (enum metadata_recovery)m->leader_recovery_state,
        .has_isr = m->isr_count >= 0,
        .has_replicas = m->replicas_count >= 0,
        .has_removing_replicas = m->removing_replicas_count >= 0,
        .has_adding_replicas = m->adding_replicas_count >= 0,
        .has_directories = m->directories_count >= 0,
        .has_elr = m->eligible_leader_replicas_count >= 0,
        .has_last_known_elr = m->last_known_elr_count >= 0,
        .isr = ids_of(m->isr, m->isr_count),
        .replicas = ids_of(m->replicas, m->replicas_count),
        .removing_replicas = ids_of(m->removing_replicas, m->removing_replicas_count),
        .adding_replicas = ids_of(m->adding_replicas, m->adding_replicas_count),
        .directories = dirs_of(m->directories, m->directories_count),
        .elr = ids_of(m->eligible_leader_replicas, m->eligible_leader_replicas_count),
        .last_known_elr = ids_of(m->last_known_elr, m->last_known_elr_count),
        .former_elr = ids_of(m->former_elr, m->former_elr_count),
    };
    return m->leader >= METADATA_LEADER_UNCHANGED &&
           m->leader_recovery_state >= METADATA_RECOVERY_UNCHANGED &&
           m->leader_recovery_state <= METADATA_RECOVERING;
}

static bool read_remove_topic(const void *message, struct arena *arena, struct metadata_record *out)
{
    (void)arena;
    out->remove_topic.topic_id = ((const struct wire_remove_topic_record *)message)->topic_id;
    return true;
}

static bool read_config(const void *message, struct arena *arena, struct metadata_record *out)
{
    (void)arena;
    const struct wire_config_record *m = message;
    out->config =
        (struct metadata_config_record){m->resource_type, m->resource_name, m->name, m->value};
    return true;
}

static bool read_feature_level(const void *message, struct arena *arena,
                               struct metadata_record *out)
{
    (void)arena;
    const struct wire_feature_level_record *m = message;
    out->feature_level = (struct metadata_feature_level){m->name, m->feature_level};
    return true;
}

static bool read_producer_ids(const void *message, struct arena *arena, struct metadata_record *out)
{
    (void)arena;
    const struct wire_producer_ids_record *m = message;
    out->producer_ids =
        (struct metadata_producer_ids){m->broker_id, m->broker_epoch, m->next_producer_id};
    return true;
}

static bool read_register_controller(const void *message, struct arena *arena,
                                     struct metadata_record *out)
{
    const struct wire_register_controller_record *m = message;
    out->register_controller = (struct metadata_register_controller){
        .controller_id = m->controller_id,
        .incarnation_id = m->incarnation_id,
        .zk_migration_ready = m->zk_migration_ready,
    };
    READ_ENDPOINTS(m, arena, &out->register_controller.endpoints);
    READ_FEATURES(m, arena, &out->register_controller.features);
    return true;
}

static bool read_unregister_controller(const void *message, struct arena *arena,
                                       struct metadata_record *out)
{
    (void)arena;
    out->unregister_controller.controller_id =
        ((const struct wire_unregister_controller_record *)message)->controller_id;
    return true;
}

static bool read_begin(const void *message, struct arena *arena, struct metadata_record *out)
{
    (void)arena;
    out->begin_transaction.name = ((const struct wire_begin_transaction_record *)message)->name;
    return true;
}

static bool read_nothing(const void *message, struct arena *arena, struct metadata_record *out)
{
    (void)message;
    (void)arena;
    (void)out;
    return true;
}

static bool read_abort(const void *message, struct arena *arena, struct metadata_record *out)
{
    (void)arena;
    out->abort_transaction.reason = ((const struct wire_abort_transaction_record *)message)->reason;
    return true;
}

static bool read_clear_elr(const void *message, struct arena *arena, struct metadata_record *out)
{
    (void)arena;
    out->clear_elr.topic_name = ((const struct wire_clear_elr_record *)message)->topic_name;
    return true;
}

static bool read_user(const void *message, struct arena *arena, struct metadata_record *out)
{
    (void)arena;
    const struct wire_user_scram_credential_record *m = message;
    out->user_scram_credential = (struct metadata_user_scram_credential){
        m->name, m->mechanism, m->salt, m->stored_key, m->server_key, m->iterations};
    return true;
}

static bool read_remove_user(const void *message, struct arena *arena, struct metadata_record *out)
{
    (void)arena;
    const struct wire_remove_user_scram_credential_record *m = message;
    out->remove_user_scram_credential =
        (struct metadata_remove_user_scram_credential){m->name, m->mechanism};
    return true;
}

static bool read_token(const void *message, struct arena *arena, struct metadata_record *out)
{
    (void)arena;
    const struct wire_delegation_token_record *m = message;
    out->delegation_token = (struct metadata_delegation_token){
        .owner = m->owner,
        .requester = m->requester,
        .renewers = {m->renewers, (size_t)m->renewers_count},
        .issue_timestamp_ms = m->issue_timestamp,
        .max_timestamp_ms = m->max_timestamp,
        .expiration_timestamp_ms = m->expiration_timestamp,
        .token_id = m->token_id,
    };
    return true;
}

static bool read_remove_token(const void *message, struct arena *arena, struct metadata_record *out)
{
    (void)arena;
    out->remove_delegation_token.token_id =
        ((const struct wire_remove_delegation_token_record *)message)->token_id;
    return true;
}

static bool read_acl(const void *message, struct arena *arena, struct metadata_record *out)
{
    (void)arena;
    const struct wire_access_control_entry_record *m = message;
    out->access_control_entry =
        (struct metadata_access_control_entry){.id = m->id,
                                               .acl = {
                                                   .resource_type = m->resource_type,
                                                   .resource_name = m->resource_name,
                                                   .pattern_type = m->pattern_type,
                                                   .principal = m->principal,
                                                   .host = m->host,
                                                   .operation = m->operation,
                                                   .permission = m->permission_type,
                                               }};
    return true;
}

static bool read_remove_acl(const void *message, struct arena *arena, struct metadata_record *out)
{
    (void)arena;
    out->remove_access_control_entry.id =
        ((const struct wire_remove_access_control_entry_record *)message)->id;
    return true;
}

/* Kafka has a list of what ours has as fields. */
static bool read_quota(const void *message, struct arena *arena, struct metadata_record *out)
{
    (void)arena;
    const struct wire_client_quota_record *m = message;
    struct metadata_client_quota *quota = &out->client_quota;
    *quota = (struct metadata_client_quota){.key = m->key, .value = m->value, .remove = m->remove};
    const struct {
        const char *type;
        struct metadata_quota_part *part;
    } parts[] = {{"user", &quota->entity.user},
                 {"client-id", &quota->entity.client_id},
                 {"ip", &quota->entity.ip}};
    for (int32_t i = 0; i < m->entity_count; i++) {
        struct metadata_quota_part *part = NULL;
        for (size_t j = 0; j < ARRAY_LEN(parts); j++) {
            part = slice_eq_str(m->entity[i].entity_type, parts[j].type) ? parts[j].part : part;
        }
        if (part == NULL) {
            return false;
        }
        *part = (struct metadata_quota_part){true, m->entity[i].entity_name};
    }
    return true;
}

static const struct kafka_reader readers[] = {
    [METADATA_RECORD_REGISTER_BROKER] = {METADATA_RECORD_REGISTER_BROKER, read_register_broker},
    [METADATA_RECORD_UNREGISTER_BROKER] = {METADATA_RECORD_UNREGISTER_BROKER,
                                           read_unregister_broker},
    [METADATA_RECORD_TOPIC] = {METADATA_RECORD_TOPIC, read_topic},
    [METADATA_RECORD_PARTITION] = {METADATA_RECORD_PARTITION, read_partition},
    [METADATA_RECORD_CONFIG] = {METADATA_RECORD_CONFIG, read_config},
    [METADATA_RECORD_PARTITION_CHANGE] = {METADATA_RECORD_PARTITION_CHANGE, read_partition_change},
    [FENCE_BROKER] = {METADATA_RECORD_BROKER_REGISTRATION_CHANGE, read_fence},
    [UNFENCE_BROKER] = {METADATA_RECORD_BROKER_REGISTRATION_CHANGE, read_unfence},
    [METADATA_RECORD_REMOVE_TOPIC] = {METADATA_RECORD_REMOVE_TOPIC, read_remove_topic},
    [METADATA_RECORD_DELEGATION_TOKEN] = {METADATA_RECORD_DELEGATION_TOKEN, read_token},
    [METADATA_RECORD_USER_SCRAM_CREDENTIAL] = {METADATA_RECORD_USER_SCRAM_CREDENTIAL, read_user},
    [METADATA_RECORD_FEATURE_LEVEL] = {METADATA_RECORD_FEATURE_LEVEL, read_feature_level},
    [METADATA_RECORD_CLIENT_QUOTA] = {METADATA_RECORD_CLIENT_QUOTA, read_quota},
    [METADATA_RECORD_PRODUCER_IDS] = {METADATA_RECORD_PRODUCER_IDS, read_producer_ids},
    [METADATA_RECORD_BROKER_REGISTRATION_CHANGE] = {METADATA_RECORD_BROKER_REGISTRATION_CHANGE,
                                                    read_registration_change},
    [METADATA_RECORD_ACCESS_CONTROL_ENTRY] = {METADATA_RECORD_ACCESS_CONTROL_ENTRY, read_acl},
    [METADATA_RECORD_REMOVE_ACCESS_CONTROL_ENTRY] = {METADATA_RECORD_REMOVE_ACCESS_CONTROL_ENTRY,
                                                     read_remove_acl},
    [METADATA_RECORD_REMOVE_USER_SCRAM_CREDENTIAL] = {METADATA_RECORD_REMOVE_USER_SCRAM_CREDENTIAL,
                                                      read_remove_user},
    [METADATA_RECORD_BEGIN_TRANSACTION] = {METADATA_RECORD_BEGIN_TRANSACTION, read_begin},
    [METADATA_RECORD_END_TRANSACTION] = {METADATA_RECORD_END_TRANSACTION, read_nothing},
    [METADATA_RECORD_ABORT_TRANSACTION] = {METADATA_RECORD_ABORT_TRANSACTION, read_abort},
    [METADATA_RECORD_REMOVE_DELEGATION_TOKEN] = {METADATA_RECORD_REMOVE_DELEGATION_TOKEN,
                                                 read_remove_token},
    [METADATA_RECORD_REGISTER_CONTROLLER] = {METADATA_RECORD_REGISTER_CONTROLLER,
                                             read_register_controller},
    [METADATA_RECORD_CLEAR_ELR] = {METADATA_RECORD_CLEAR_ELR, read_clear_elr},
    [METADATA_RECORD_UNREGISTER_CONTROLLER] = {METADATA_RECORD_UNREGISTER_CONTROLLER,
                                               read_unregister_controller},
};

const struct kafka_reader *metadata_kafka_reader(int16_t type)
{
    bool known = type >= 0 && (size_t)type < ARRAY_LEN(readers) && readers[type].read != NULL;
    return known ? &readers[type] : NULL;
}
