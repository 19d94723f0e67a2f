/* From our records to Kafka's messages, a function for each type; read.c is the way back. */
#include "metadata/kafka/private.h"

typedef void kafka_write_fn(const struct metadata_record *record, struct arena *arena,
                            void *message);

/* Borrowed lists; `has` false: null, for a change that changes nothing there. */
#define SET_LIST(m, field, has, list) \
    do { \
        (m)->field = (void *)(uintptr_t)(list).items; \
        (m)->field##_count = (has) ? (int32_t)(list).count : -1; \
    } while (0)

/* Registrations of brokers and of controllers have the same lists, of types with other names. */
#define WRITE_ENDPOINTS(m, type, arena, from) \
    do { \
        (m)->end_points = wire_new_array(&wire_msg_##type##_end_points, arena, \
                                         (int32_t)(from)->endpoints.count); \
        (m)->end_points_count = (int32_t)(from)->endpoints.count; \
        for (size_t i = 0; i < (from)->endpoints.count; i++) { \
            const struct metadata_endpoint *e = &(from)->endpoints.items[i]; \
            (m)->end_points[i] = (struct wire_##type##_end_points){e->name, e->host, e->port, \
                                                                   e->security_protocol}; \
        } \
    } while (0)

#define WRITE_FEATURES(m, type, arena, from) \
    do { \
        (m)->features = \
            wire_new_array(&wire_msg_##type##_features, arena, (int32_t)(from)->features.count); \
        (m)->features_count = (int32_t)(from)->features.count; \
        for (size_t i = 0; i < (from)->features.count; i++) { \
            const struct metadata_feature_range *f = &(from)->features.items[i]; \
            (m)->features[i] = \
                (struct wire_##type##_features){f->name, f->min_version, f->max_version}; \
        } \
    } while (0)

static void write_register_broker(const struct metadata_record *record, struct arena *arena,
                                  void *message)
{
    const struct metadata_register_broker *from = &record->register_broker;
    struct wire_register_broker_record *m = message;
    m->broker_id = from->broker_id;
    m->is_migrating_zk_broker = from->is_migrating_zk_broker;
    m->incarnation_id = from->incarnation_id;
    m->broker_epoch = from->broker_epoch;
    WRITE_ENDPOINTS(m, register_broker_record, arena, from);
    WRITE_FEATURES(m, register_broker_record, arena, from);
    m->rack = from->rack;
    m->fenced = from->fenced;
    m->in_controlled_shutdown = from->in_controlled_shutdown;
    SET_LIST(m, log_dirs, true, from->log_dirs);
    SET_LIST(m, cordoned_log_dirs, from->cordoned_log_dirs.count > 0, from->cordoned_log_dirs);
}

static void write_unregister_broker(const struct metadata_record *record, struct arena *arena,
                                    void *message)
{
    (void)arena;
    struct wire_unregister_broker_record *m = message;
    m->broker_id = record->unregister_broker.broker_id;
    m->broker_epoch = record->unregister_broker.broker_epoch;
}

static void write_registration_change(const struct metadata_record *record, struct arena *arena,
                                      void *message)
{
    (void)arena;
    const struct metadata_broker_registration_change *from = &record->broker_registration_change;
    struct wire_broker_registration_change_record *m = message;
    m->broker_id = from->broker_id;
    m->broker_epoch = from->broker_epoch;
    m->fenced = from->fenced;
    m->in_controlled_shutdown = from->in_controlled_shutdown;
    if (from->has_log_dirs) {
        SET_LIST(m, log_dirs, true, from->log_dirs);
    }
    SET_LIST(m, cordoned_log_dirs, from->has_cordoned_log_dirs, from->cordoned_log_dirs);
}

static void write_topic(const struct metadata_record *record, struct arena *arena, void *message)
{
    (void)arena;
    struct wire_topic_record *m = message;
    m->name = record->topic.name;
    m->topic_id = record->topic.topic_id;
}

static void write_partition(const struct metadata_record *record, struct arena *arena,
                            void *message)
{
    (void)arena;
    const struct metadata_partition_record *from = &record->partition;
    struct wire_partition_record *m = message;
    m->partition_id = from->partition_id;
    m->topic_id = from->topic_id;
    SET_LIST(m, replicas, true, from->replicas);
    SET_LIST(m, isr, true, from->isr);
    SET_LIST(m, removing_replicas, true, from->removing_replicas);
    SET_LIST(m, adding_replicas, true, from->adding_replicas);
    m->leader = from->leader;
    m->leader_recovery_state = (int8_t)from->leader_recovery;
    m->leader_epoch = from->leader_epoch;
    m->partition_epoch = from->partition_epoch;
    SET_LIST(m, directories, true, from->directories);
    SET_LIST(m, eligible_leader_replicas, from->elr.count > 0, from->elr);
    SET_LIST(m, last_known_elr, from->last_known_elr.count > 0, from->last_known_elr);
    SET_LIST(m, former_elr, from->former_elr.count > 0, from->former_elr);
}

static void write_partition_change(const struct metadata_record *record, struct arena *arena,
                                   void *message)
{
    (void)arena;
    const struct metadata_partition_change *from = &record->partition_change;
    struct wire_partition_change_record *m = message;
    m->partition_id = from->partition_id;
    m->topic_id = from->topic_id;
    m->leader = from->leader;
    m->leader_recovery_state = (int8_t)from->leader_recovery;
    SET_LIST(m, isr, from->has_isr, from->isr);
    SET_LIST(m, replicas, from->has_replicas, from->replicas);
    SET_LIST(m, removing_replicas, from->has_removing_replicas, from->removing_replicas);
    SET_LIST(m, adding_replicas, from->has_adding_replicas, from->adding_replicas);
    SET_LIST(m, directories, from->has_directories, from->directories);
    SET_LIST(m, eligible_leader_replicas, from->has_elr, from->elr);
    SET_LIST(m, last_known_elr, from->has_last_known_elr, from->last_known_elr);
    SET_LIST(m, former_elr, from->former_elr.count > 0, from->former_elr);
}

static void write_remove_topic(const struct metadata_record *record, struct arena *arena,
                               void *message)
{
    (void)arena;
    ((struct wire_remove_topic_record *)message)->topic_id = record->remove_topic.topic_id;
}

static void write_config(const struct metadata_record *record, struct arena *arena, void *message)
{
    (void)arena;
    struct wire_config_record *m = message;
    m->resource_type = record->config.resource_type;
    m->resource_name = record->config.resource_name;
    m->name = record->config.name;
    m->value = record->config.value;
}

static void write_feature_level(const struct metadata_record *record, struct arena *arena,
                                void *message)
{
    (void)arena;
    struct wire_feature_level_record *m = message;
    m->name = record->feature_level.name;
    m->feature_level = record->feature_level.level;
}

static void write_producer_ids(const struct metadata_record *record, struct arena *arena,
                               void *message)
{
    (void)arena;
    struct wire_producer_ids_record *m = message;
    m->broker_id = record->producer_ids.broker_id;
    m->broker_epoch = record->producer_ids.broker_epoch;
    m->next_producer_id = record->producer_ids.next_producer_id;
}

static void write_register_controller(const struct metadata_record *record, struct arena *arena,
                                      void *message)
{
    const struct metadata_register_controller *from = &record->register_controller;
    struct wire_register_controller_record *m = message;
    m->controller_id = from->controller_id;
    m->incarnation_id = from->incarnation_id;
    m->zk_migration_ready = from->zk_migration_ready;
    WRITE_ENDPOINTS(m, register_controller_record, arena, from);
    WRITE_FEATURES(m, register_controller_record, arena, from);
}

static void write_unregister_controller(const struct metadata_record *record, struct arena *arena,
                                        void *message)
{
    (void)arena;
    ((struct wire_unregister_controller_record *)message)->controller_id =
        record->unregister_controller.controller_id;
}

static void write_begin(const struct metadata_record *record, struct arena *arena, void *message)
{
    (void)arena;
    ((struct wire_begin_transaction_record *)message)->name = record->begin_transaction.name;
}

static void write_nothing(const struct metadata_record *record, struct arena *arena, void *message)
{
    (void)record;
    (void)arena;
    (void)message;
}

static void write_abort(const struct metadata_record *record, struct arena *arena, void *message)
{
    (void)arena;
    ((struct wire_abort_transaction_record *)message)->reason = record->abort_transaction.reason;
}

static void write_clear_elr(const struct metadata_record *record, struct arena *arena,
                            void *message)
{
    (void)arena;
    ((struct wire_clear_elr_record *)message)->topic_name = record->clear_elr.topic_name;
}

static void write_user(const struct metadata_record *record, struct arena *arena, void *message)
{
    (void)arena;
    const struct metadata_user_scram_credential *from = &record->user_scram_credential;
    *(struct wire_user_scram_credential_record *)message =
        (struct wire_user_scram_credential_record){from->name,       from->mechanism,
                                                   from->salt,       from->stored_key,
                                                   from->server_key, from->iterations};
}

static void write_remove_user(const struct metadata_record *record, struct arena *arena,
                              void *message)
{
    (void)arena;
    struct wire_remove_user_scram_credential_record *m = message;
    m->name = record->remove_user_scram_credential.name;
    m->mechanism = record->remove_user_scram_credential.mechanism;
}

static void write_token(const struct metadata_record *record, struct arena *arena, void *message)
{
    (void)arena;
    const struct metadata_delegation_token *from = &record->delegation_token;
    struct wire_delegation_token_record *m = message;
    m->owner = from->owner;
    m->requester = from->requester;
    SET_LIST(m, renewers, true, from->renewers);
    m->issue_timestamp = from->issue_timestamp_ms;
    m->max_timestamp = from->max_timestamp_ms;
    m->expiration_timestamp = from->expiration_timestamp_ms;
    m->token_id = from->token_id;
}

static void write_remove_token(const struct metadata_record *record, struct arena *arena,
                               void *message)
{
    (void)arena;
    ((struct wire_remove_delegation_token_record *)message)->token_id =
        record->remove_delegation_token.token_id;
}

static void write_acl(const struct metadata_record *record, struct arena *arena, void *message)
{
    (void)arena;
    const struct metadata_acl *acl = &record->access_control_entry.acl;
    *(struct wire_access_control_entry_record *)message = (struct wire_access_control_entry_record){
        .id = record->access_control_entry.id,
        .resource_type = acl->resource_type,
        .resource_name = acl->resource_name,
        .pattern_type = acl->pattern_type,
        .principal = acl->principal,
        .host = acl->host,
        .operation = acl->operation,
        .permission_type = acl->permission,
    };
}

static void write_remove_acl(const struct metadata_record *record, struct arena *arena,
                             void *message)
{
    (void)arena;
    ((struct wire_remove_access_control_entry_record *)message)->id =
        record->remove_access_control_entry.id;
}

/* Kafka has a list of what ours has as fields. */
static void write_quota(const struct metadata_record *record, struct arena *arena, void *message)
{
    const struct metadata_client_quota *from = &record->client_quota;
    struct wire_client_quota_record *m = message;
    const struct {
        const char *type;
        struct metadata_quota_part part;
    } parts[] = {{"user", from->entity.user},
                 {"client-id", from->entity.client_id},
                 {"ip", from->entity.ip}};
    m->entity = wire_new_array(&wire_msg_client_quota_record_entity, arena, ARRAY_LEN(parts));
    for (size_t i = 0; i < ARRAY_LEN(parts); i++) {
        if (parts[i].part.is_set) {
            m->entity[m->entity_count++] = (struct wire_client_quota_record_entity){
                slice_str(parts[i].type), parts[i].part.name};
        }
    }
    m->key = from->key;
    m->value = from->value;
    m->remove = from->remove;
}

static kafka_write_fn *const writers[] = {
    [METADATA_RECORD_REGISTER_BROKER] = write_register_broker,
    [METADATA_RECORD_UNREGISTER_BROKER] = write_unregister_broker,
    [METADATA_RECORD_TOPIC] = write_topic,
    [METADATA_RECORD_PARTITION] = write_partition,
    [METADATA_RECORD_CONFIG] = write_config,
    [METADATA_RECORD_PARTITION_CHANGE] = write_partition_change,
    [METADATA_RECORD_REMOVE_TOPIC] = write_remove_topic,
    [METADATA_RECORD_DELEGATION_TOKEN] = write_token,
    [METADATA_RECORD_USER_SCRAM_CREDENTIAL] = write_user,
    [METADATA_RECORD_FEATURE_LEVEL] = write_feature_level,
    [METADATA_RECORD_CLIENT_QUOTA] = write_quota,
    [METADATA_RECORD_PRODUCER_IDS] = write_producer_ids,
    [METADATA_RECORD_BROKER_REGISTRATION_CHANGE] = write_registration_change,
    [METADATA_RECORD_ACCESS_CONTROL_ENTRY] = write_acl,
    [METADATA_RECORD_REMOVE_ACCESS_CONTROL_ENTRY] = write_remove_acl,
    [METADATA_RECORD_NO_OP] = write_nothing,
    [METADATA_RECORD_REMOVE_USER_SCRAM_CREDENTIAL] = write_remove_user,
    [METADATA_RECORD_BEGIN_TRANSACTION] = write_begin,
    [METADATA_RECORD_END_TRANSACTION] = write_nothing,
    [METADATA_RECORD_ABORT_TRANSACTION] = write_abort,
    [METADATA_RECORD_REMOVE_DELEGATION_TOKEN] = write_remove_token,
    [METADATA_RECORD_REGISTER_CONTROLLER] = write_register_controller,
    [METADATA_RECORD_CLEAR_ELR] = write_clear_elr,
    [METADATA_RECORD_UNREGISTER_CONTROLLER] = write_unregister_controller,
};

void metadata_kafka_fill(const struct metadata_record *record, struct arena *arena, void *message)
{
    writers[record->type](record, arena, message);
}
