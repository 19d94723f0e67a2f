/* Bytes to records. Everything here reads what others wrote: nothing is trusted, nothing asserted.
 */
#include "metadata/record/record.h"

#include "metadata/kafka/kafka.h"
#include "metadata/record/cause_proto.h"
#include "metadata/record/frame.h"
#include "metadata/record/partition.h"

/* What the functions below share: where memory comes from, and the sentence about the first thing
 * that is wrong. */
struct decoder {
    struct arena *arena;
    struct buf *why;
    bool bad;
};

static void complain(struct decoder *d, const char *what)
{
    if (!d->bad && d->why != NULL) {
        buf_put_str(d->why, what);
    }
    d->bad = true;
}

/* protobuf-c copies what it reads; the copies live in the arena. */
static void *arena_malloc(void *arena, size_t size)
{
    return arena_alloc(arena, size);
}

static void arena_nofree(void *arena, void *ptr)
{
    (void)arena;
    (void)ptr;
}

static struct slice slice_from(ProtobufCBinaryData b)
{
    return slice_of(b.data == NULL ? (const uint8_t *)"" : b.data, b.len);
}

static struct metadata_ids ids_from(const int32_t *items, size_t count)
{
    return (struct metadata_ids){.items = items, .count = count};
}

static struct metadata_texts texts_from(struct decoder *d, const ProtobufCBinaryData *list,
                                        size_t count)
{
    struct slice *items = ARENA_ARRAY(d->arena, count, struct slice);
    for (size_t i = 0; i < count; i++) {
        items[i] = slice_from(list[i]);
    }
    return (struct metadata_texts){.items = items, .count = count};
}

static struct metadata_dirs dirs_from(struct decoder *d, ProtobufCBinaryData b)
{
    if (b.len % 16 != 0) {
        complain(d, "a list of 128-bit ids has a length that is no multiple of 16");
        return (struct metadata_dirs){0};
    }
    size_t count = b.len / 16;
    struct uuid *items = ARENA_ARRAY(d->arena, count, struct uuid);
    for (size_t i = 0; i < count; i++) {
        items[i].hi = load_u64(b.data + 16 * i);
        items[i].lo = load_u64(b.data + 16 * i + 8);
    }
    return (struct metadata_dirs){.items = items, .count = count};
}

static struct uuid uuid_from(struct decoder *d, ProtobufCBinaryData b)
{
    struct metadata_dirs one = dirs_from(d, b);
    if (one.count > 1) {
        complain(d, "an id has more than 128 bits");
    }
    return one.count == 1 ? one.items[0] : UUID_ZERO;
}

/* A protobuf int32 whose value must fit a smaller type. */
static int32_t ranged(struct decoder *d, int32_t value, int32_t low, int32_t high)
{
    if (value < low || value > high) {
        complain(d, "a number is out of the range of its field");
        return low;
    }
    return value;
}

static struct metadata_endpoints endpoints_from(struct decoder *d, Craft__Endpoint **list,
                                                size_t count)
{
    struct metadata_endpoint *items = ARENA_ARRAY(d->arena, count, struct metadata_endpoint);
    for (size_t i = 0; i < count; i++) {
        items[i].name = slice_from(list[i]->name);
        items[i].host = slice_from(list[i]->host);
        if (list[i]->port > UINT16_MAX) {
            complain(d, "a port is larger than 65535");
        }
        items[i].port = (uint16_t)list[i]->port;
        items[i].security_protocol =
            (int16_t)ranged(d, list[i]->security_protocol, INT16_MIN, INT16_MAX);
    }
    return (struct metadata_endpoints){.items = items, .count = count};
}

static struct metadata_feature_ranges features_from(struct decoder *d, Craft__FeatureRange **list,
                                                    size_t count)
{
    struct metadata_feature_range *items =
        ARENA_ARRAY(d->arena, count, struct metadata_feature_range);
    for (size_t i = 0; i < count; i++) {
        items[i].name = slice_from(list[i]->name);
        items[i].min_version = (int16_t)ranged(d, list[i]->min_version, 0, INT16_MAX);
        items[i].max_version = (int16_t)ranged(d, list[i]->max_version, 0, INT16_MAX);
    }
    return (struct metadata_feature_ranges){.items = items, .count = count};
}

static const struct metadata_since *since_from(struct decoder *d, const Craft__BrokerSince *m)
{
    if (m == NULL || m->cause == NULL) {
        return NULL;
    }
    struct metadata_since *since = ARENA_NEW(d->arena, struct metadata_since);
    since->timestamp_ms = m->timestamp_ms;
    since->cause = metadata_cause_read(m->cause);
    return since;
}

static void read_register_broker(struct decoder *d, const Craft__RegisterBroker *m,
                                 struct metadata_record *out)
{
    bool rack = m->maybe_rack_case == CRAFT__REGISTER_BROKER__MAYBE_RACK_RACK;
    out->type = METADATA_RECORD_REGISTER_BROKER;
    out->register_broker = (struct metadata_register_broker){
        .broker_id = m->broker_id,
        .is_migrating_zk_broker = m->is_migrating_zk_broker,
        .incarnation_id = uuid_from(d, m->incarnation_id),
        .broker_epoch = m->broker_epoch,
        .endpoints = endpoints_from(d, m->endpoints, m->n_endpoints),
        .features = features_from(d, m->features, m->n_features),
        .rack = rack ? slice_from(m->rack) : SLICE_NULL,
        .fenced = m->fenced,
        .in_controlled_shutdown = m->in_controlled_shutdown,
        .log_dirs = dirs_from(d, m->log_dirs),
        .cordoned_log_dirs = dirs_from(d, m->cordoned_log_dirs),
        .since = since_from(d, m->since),
    };
}

static void read_registration_change(struct decoder *d, const Craft__BrokerRegistrationChange *m,
                                     struct metadata_record *out)
{
    bool dirs =
        m->maybe_log_dirs_case == CRAFT__BROKER_REGISTRATION_CHANGE__MAYBE_LOG_DIRS_LOG_DIRS;
    bool cordoned = m->maybe_cordoned_log_dirs_case ==
                    CRAFT__BROKER_REGISTRATION_CHANGE__MAYBE_CORDONED_LOG_DIRS_CORDONED_LOG_DIRS;
    out->type = METADATA_RECORD_BROKER_REGISTRATION_CHANGE;
    out->broker_registration_change = (struct metadata_broker_registration_change){
        .broker_id = m->broker_id,
        .broker_epoch = m->broker_epoch,
        .fenced = (int8_t)ranged(d, m->fenced, -1, 1),
        .in_controlled_shutdown = (int8_t)ranged(d, m->in_controlled_shutdown, 0, 1),
        .has_log_dirs = dirs,
        .has_cordoned_log_dirs = cordoned,
        .log_dirs = dirs ? dirs_from(d, m->log_dirs) : (struct metadata_dirs){0},
        .cordoned_log_dirs =
            cordoned ? dirs_from(d, m->cordoned_log_dirs) : (struct metadata_dirs){0},
    };
}

static void read_partition(struct decoder *d, const Craft__PartitionRecord *m,
                           struct metadata_record *out)
{
    out->type = METADATA_RECORD_PARTITION;
    out->partition = (struct metadata_partition_record){
        .partition_id = m->partition_id,
        .topic_id = uuid_from(d, m->topic_id),
        .replicas = ids_from(m->replicas, m->n_replicas),
        .isr = ids_from(m->isr, m->n_isr),
        .removing_replicas = ids_from(m->removing_replicas, m->n_removing_replicas),
        .adding_replicas = ids_from(m->adding_replicas, m->n_adding_replicas),
        .leader = m->leader,
        .leader_recovery = (enum metadata_recovery)ranged(d, m->leader_recovery, 0, 1),
        .leader_epoch = m->leader_epoch,
        .partition_epoch = m->partition_epoch,
        .directories = dirs_from(d, m->directories),
        .elr = ids_from(m->eligible_leader_replicas, m->n_eligible_leader_replicas),
        .last_known_elr = ids_from(m->last_known_elr, m->n_last_known_elr),
        .former_elr = ids_from(m->former_elr, m->n_former_elr),
    };
}

static void read_ids(const Craft__BrokerIds *m, bool *present, struct metadata_ids *ids)
{
    *present = m != NULL;
    *ids = m == NULL ? (struct metadata_ids){0} : ids_from(m->ids, m->n_ids);
}

static void read_partition_change(struct decoder *d, const Craft__PartitionChange *m,
                                  struct metadata_record *out)
{
    out->type = METADATA_RECORD_PARTITION_CHANGE;
    struct metadata_partition_change *c = &out->partition_change;
    *c = METADATA_PARTITION_CHANGE(uuid_from(d, m->topic_id), m->partition_id);
    if (m->maybe_leader_case == CRAFT__PARTITION_CHANGE__MAYBE_LEADER_LEADER) {
        c->leader = ranged(d, m->leader, METADATA_NO_LEADER, INT32_MAX);
    }
    if (m->maybe_leader_recovery_case ==
        CRAFT__PARTITION_CHANGE__MAYBE_LEADER_RECOVERY_LEADER_RECOVERY) {
        c->leader_recovery = (enum metadata_recovery)ranged(d, m->leader_recovery, 0, 1);
    }
    if (m->maybe_directories_case == CRAFT__PARTITION_CHANGE__MAYBE_DIRECTORIES_DIRECTORIES) {
        c->has_directories = true;
        c->directories = dirs_from(d, m->directories);
    }
    read_ids(m->isr, &c->has_isr, &c->isr);
    read_ids(m->replicas, &c->has_replicas, &c->replicas);
    read_ids(m->removing_replicas, &c->has_removing_replicas, &c->removing_replicas);
    read_ids(m->adding_replicas, &c->has_adding_replicas, &c->adding_replicas);
    read_ids(m->eligible_leader_replicas, &c->has_elr, &c->elr);
    read_ids(m->last_known_elr, &c->has_last_known_elr, &c->last_known_elr);
    c->former_elr = ids_from(m->former_elr, m->n_former_elr);
}

static void read_config(struct decoder *d, const Craft__ConfigRecord *m,
                        struct metadata_record *out)
{
    bool value = m->maybe_value_case == CRAFT__CONFIG_RECORD__MAYBE_VALUE_VALUE;
    out->type = METADATA_RECORD_CONFIG;
    out->config = (struct metadata_config_record){
        .resource_type = (int8_t)ranged(d, m->resource_type, 0, INT8_MAX),
        .resource_name = slice_from(m->resource_name),
        .name = slice_from(m->name),
        .value = value ? slice_from(m->value) : SLICE_NULL,
    };
}

static void read_register_controller(struct decoder *d, const Craft__RegisterController *m,
                                     struct metadata_record *out)
{
    out->type = METADATA_RECORD_REGISTER_CONTROLLER;
    out->register_controller = (struct metadata_register_controller){
        .controller_id = m->controller_id,
        .incarnation_id = uuid_from(d, m->incarnation_id),
        .zk_migration_ready = m->zk_migration_ready,
        .endpoints = endpoints_from(d, m->endpoints, m->n_endpoints),
        .features = features_from(d, m->features, m->n_features),
    };
}

static void read_access_control_entry(struct decoder *d, const Craft__AccessControlEntry *m,
                                      struct metadata_record *out)
{
    out->type = METADATA_RECORD_ACCESS_CONTROL_ENTRY;
    out->access_control_entry = (struct metadata_access_control_entry){
        .id = uuid_from(d, m->id),
        .acl = {
            .resource_type = (int8_t)ranged(d, m->resource_type, 0, INT8_MAX),
            .resource_name = slice_from(m->resource_name),
            .pattern_type = (int8_t)ranged(d, m->pattern_type, 0, INT8_MAX),
            .principal = slice_from(m->principal),
            .host = slice_from(m->host),
            .operation = (int8_t)ranged(d, m->operation, 0, INT8_MAX),
            .permission = (int8_t)ranged(d, m->permission_type, 0, INT8_MAX),
        }};
}

static struct metadata_quota_part quota_part_from(const Craft__QuotaPart *m)
{
    bool named = m != NULL && m->maybe_name_case == CRAFT__QUOTA_PART__MAYBE_NAME_NAME;
    return (struct metadata_quota_part){m != NULL, named ? slice_from(m->name) : SLICE_NULL};
}

static void read_client_quota(const Craft__ClientQuota *m, struct metadata_record *out)
{
    bool has_value = m->maybe_value_case == CRAFT__CLIENT_QUOTA__MAYBE_VALUE_VALUE;
    out->type = METADATA_RECORD_CLIENT_QUOTA;
    out->client_quota = (struct metadata_client_quota){
        .entity = {quota_part_from(m->user), quota_part_from(m->client_id), quota_part_from(m->ip)},
        .key = slice_from(m->key),
        .value = has_value ? m->value : 0,
        .remove = !has_value,
    };
}

static void read_transaction(const Craft__MetadataRecord *m, struct metadata_record *out)
{
    if (m->kind_case == CRAFT__METADATA_RECORD__KIND_END_TRANSACTION) {
        out->type = METADATA_RECORD_END_TRANSACTION;
    } else if (m->kind_case == CRAFT__METADATA_RECORD__KIND_BEGIN_TRANSACTION) {
        const Craft__BeginTransaction *begin = m->begin_transaction;
        bool name = begin->maybe_name_case == CRAFT__BEGIN_TRANSACTION__MAYBE_NAME_NAME;
        out->type = METADATA_RECORD_BEGIN_TRANSACTION;
        out->begin_transaction.name = name ? slice_from(begin->name) : SLICE_NULL;
    } else {
        const Craft__AbortTransaction *abort = m->abort_transaction;
        bool reason = abort->maybe_reason_case == CRAFT__ABORT_TRANSACTION__MAYBE_REASON_REASON;
        out->type = METADATA_RECORD_ABORT_TRANSACTION;
        out->abort_transaction.reason = reason ? slice_from(abort->reason) : SLICE_NULL;
    }
}

static void read_user(struct decoder *d, const Craft__UserScramCredential *m,
                      struct metadata_record *out)
{
    out->type = METADATA_RECORD_USER_SCRAM_CREDENTIAL;
    out->user_scram_credential = (struct metadata_user_scram_credential){
        .name = slice_from(m->name),
        .mechanism = (int8_t)ranged(d, m->mechanism, 0, INT8_MAX),
        .salt = slice_from(m->salt),
        .stored_key = slice_from(m->stored_key),
        .server_key = slice_from(m->server_key),
        .iterations = m->iterations,
    };
}

static void read_token(struct decoder *d, const Craft__DelegationToken *m,
                       struct metadata_record *out)
{
    out->type = METADATA_RECORD_DELEGATION_TOKEN;
    out->delegation_token = (struct metadata_delegation_token){
        .owner = slice_from(m->owner),
        .requester = slice_from(m->requester),
        .renewers = texts_from(d, m->renewers, m->n_renewers),
        .issue_timestamp_ms = m->issue_timestamp_ms,
        .max_timestamp_ms = m->max_timestamp_ms,
        .expiration_timestamp_ms = m->expiration_timestamp_ms,
        .token_id = slice_from(m->token_id),
    };
}

static void read_archive(struct decoder *d, const Craft__Archive *m, struct metadata_record *out)
{
    out->type = METADATA_RECORD_ARCHIVE;
    out->archive = (struct metadata_archive){
        .id = uuid_from(d, m->id),
        .generation = m->generation,
        .backup_offset = m->backup_offset,
        .superseded = m->superseded,
    };
}

static void read_remote_pointer(struct decoder *d, const Craft__RemotePointer *m,
                                struct metadata_record *out)
{
    out->type = METADATA_RECORD_REMOTE_POINTER;
    out->remote_pointer.topic_id = uuid_from(d, m->topic_id);
    out->remote_pointer.partition_id = m->partition_id;
    out->remote_pointer.remote = (struct metadata_remote){
        .version = m->version,
        .manifest = {m->manifest_generation, m->manifest_leader_epoch, m->manifest_random},
        .start_offset = m->start_offset,
        .end_offset = m->end_offset,
        .end_epoch = m->end_epoch,
        .cleaned_offset = m->cleaned_offset,
        .bytes = m->bytes,
        .segments = m->segments,
    };
}

static void read_deleted_topic(struct decoder *d, const Craft__DeletedTopic *m,
                               struct metadata_record *out)
{
    out->type = METADATA_RECORD_DELETED_TOPIC;
    out->deleted_topic = (struct metadata_deleted_topic_record){
        .topic_id = uuid_from(d, m->topic_id),
        .name = slice_from(m->name),
        .deleted_ms = m->deleted_ms,
        .partition_count = m->partition_count,
        .replication_factor = m->replication_factor,
        .leader_epoch = m->leader_epoch,
        .settings = texts_from(d, m->settings, m->n_settings),
    };
}

static void read_removal(struct decoder *d, const Craft__MetadataRecord *m,
                         struct metadata_record *out)
{
    if (m->kind_case == CRAFT__METADATA_RECORD__KIND_REMOVE_DELEGATION_TOKEN) {
        out->type = METADATA_RECORD_REMOVE_DELEGATION_TOKEN;
        out->remove_delegation_token.token_id = slice_from(m->remove_delegation_token->token_id);
    } else {
        const Craft__RemoveUserScramCredential *user = m->remove_user_scram_credential;
        out->type = METADATA_RECORD_REMOVE_USER_SCRAM_CREDENTIAL;
        out->remove_user_scram_credential.name = slice_from(user->name);
        out->remove_user_scram_credential.mechanism =
            (int8_t)ranged(d, user->mechanism, 0, INT8_MAX);
    }
}

static void read_small(struct decoder *d, const Craft__MetadataRecord *m,
                       struct metadata_record *out)
{
    if (m->kind_case == CRAFT__METADATA_RECORD__KIND_UNREGISTER_BROKER) {
        out->type = METADATA_RECORD_UNREGISTER_BROKER;
        out->unregister_broker.broker_id = m->unregister_broker->broker_id;
        out->unregister_broker.broker_epoch = m->unregister_broker->broker_epoch;
    } else if (m->kind_case == CRAFT__METADATA_RECORD__KIND_UNREGISTER_CONTROLLER) {
        out->type = METADATA_RECORD_UNREGISTER_CONTROLLER;
        out->unregister_controller.controller_id = m->unregister_controller->controller_id;
    } else if (m->kind_case == CRAFT__METADATA_RECORD__KIND_TOPIC) {
        out->type = METADATA_RECORD_TOPIC;
        out->topic.name = slice_from(m->topic->name);
        out->topic.topic_id = uuid_from(d, m->topic->topic_id);
    } else if (m->kind_case == CRAFT__METADATA_RECORD__KIND_REMOVE_TOPIC) {
        out->type = METADATA_RECORD_REMOVE_TOPIC;
        out->remove_topic.topic_id = uuid_from(d, m->remove_topic->topic_id);
    } else if (m->kind_case == CRAFT__METADATA_RECORD__KIND_REMOVE_ACCESS_CONTROL_ENTRY) {
        out->type = METADATA_RECORD_REMOVE_ACCESS_CONTROL_ENTRY;
        out->remove_access_control_entry.id = uuid_from(d, m->remove_access_control_entry->id);
    } else if (m->kind_case == CRAFT__METADATA_RECORD__KIND_FORGET_TOPIC) {
        out->type = METADATA_RECORD_FORGET_TOPIC;
        out->forget_topic.topic_id = uuid_from(d, m->forget_topic->topic_id);
    } else if (m->kind_case == CRAFT__METADATA_RECORD__KIND_CLEAR_ELR) {
        out->type = METADATA_RECORD_CLEAR_ELR;
        out->clear_elr.topic_name = slice_from(m->clear_elr->topic_name);
    } else if (m->kind_case == CRAFT__METADATA_RECORD__KIND_FEATURE_LEVEL) {
        out->type = METADATA_RECORD_FEATURE_LEVEL;
        out->feature_level.name = slice_from(m->feature_level->name);
        out->feature_level.level = (int16_t)ranged(d, m->feature_level->level, 0, INT16_MAX);
    } else {
        out->type = METADATA_RECORD_PRODUCER_IDS;
        out->producer_ids.broker_id = m->producer_ids->broker_id;
        out->producer_ids.broker_epoch = m->producer_ids->broker_epoch;
        out->producer_ids.next_producer_id = m->producer_ids->next_producer_id;
    }
}

/* The message has no kind that this version knows. */
static enum err refuse_unknown(struct decoder *d, const Craft__MetadataRecord *m)
{
    if (m->base.n_unknown_fields == 0) {
        complain(d, "the message holds no record");
        return ERR_CORRUPT;
    }
    if (d->why != NULL) {
        buf_printf(d->why, "record kind %u is not known to this version; upgrade it",
                   m->base.unknown_fields[0].tag - 1);
    }
    return ERR_UNSUPPORTED;
}

static enum err read_message(struct decoder *d, const Craft__MetadataRecord *m,
                             struct metadata_record *out)
{
    switch (m->kind_case) {
    case CRAFT__METADATA_RECORD__KIND_REGISTER_BROKER:
        read_register_broker(d, m->register_broker, out);
        break;
    case CRAFT__METADATA_RECORD__KIND_BROKER_REGISTRATION_CHANGE:
        read_registration_change(d, m->broker_registration_change, out);
        break;
    case CRAFT__METADATA_RECORD__KIND_PARTITION:
        read_partition(d, m->partition, out);
        break;
    case CRAFT__METADATA_RECORD__KIND_PARTITION_CHANGE:
        read_partition_change(d, m->partition_change, out);
        break;
    case CRAFT__METADATA_RECORD__KIND_CONFIG:
        read_config(d, m->config, out);
        break;
    case CRAFT__METADATA_RECORD__KIND_REGISTER_CONTROLLER:
        read_register_controller(d, m->register_controller, out);
        break;
    case CRAFT__METADATA_RECORD__KIND_USER_SCRAM_CREDENTIAL:
        read_user(d, m->user_scram_credential, out);
        break;
    case CRAFT__METADATA_RECORD__KIND_DELEGATION_TOKEN:
        read_token(d, m->delegation_token, out);
        break;
    case CRAFT__METADATA_RECORD__KIND_REMOVE_USER_SCRAM_CREDENTIAL:
    case CRAFT__METADATA_RECORD__KIND_REMOVE_DELEGATION_TOKEN:
        read_removal(d, m, out);
        break;
    case CRAFT__METADATA_RECORD__KIND_CLIENT_QUOTA:
        read_client_quota(m->client_quota, out);
        break;
    case CRAFT__METADATA_RECORD__KIND_ACCESS_CONTROL_ENTRY:
        read_access_control_entry(d, m->access_control_entry, out);
        break;
    case CRAFT__METADATA_RECORD__KIND_ARCHIVE:
        read_archive(d, m->archive, out);
        break;
    case CRAFT__METADATA_RECORD__KIND_REMOTE_POINTER:
        read_remote_pointer(d, m->remote_pointer, out);
        break;
    case CRAFT__METADATA_RECORD__KIND_DELETED_TOPIC:
        read_deleted_topic(d, m->deleted_topic, out);
        break;
    case CRAFT__METADATA_RECORD__KIND_BEGIN_TRANSACTION:
    case CRAFT__METADATA_RECORD__KIND_END_TRANSACTION:
    case CRAFT__METADATA_RECORD__KIND_ABORT_TRANSACTION:
        read_transaction(m, out);
        break;
    case CRAFT__METADATA_RECORD__KIND_UNREGISTER_BROKER:
    case CRAFT__METADATA_RECORD__KIND_UNREGISTER_CONTROLLER:
    case CRAFT__METADATA_RECORD__KIND_TOPIC:
    case CRAFT__METADATA_RECORD__KIND_REMOVE_TOPIC:
    case CRAFT__METADATA_RECORD__KIND_FORGET_TOPIC:
    case CRAFT__METADATA_RECORD__KIND_FEATURE_LEVEL:
    case CRAFT__METADATA_RECORD__KIND_PRODUCER_IDS:
    case CRAFT__METADATA_RECORD__KIND_CLEAR_ELR:
    case CRAFT__METADATA_RECORD__KIND_REMOVE_ACCESS_CONTROL_ENTRY:
        read_small(d, m, out);
        break;
    case CRAFT__METADATA_RECORD__KIND__NOT_SET:
    case _CRAFT__METADATA_RECORD__KIND__CASE_IS_INT_SIZE:
        return refuse_unknown(d, m);
    }
    return d->bad ? ERR_CORRUPT : ERR_NONE;
}

enum err metadata_record_decode(struct slice value, struct arena *arena,
                                struct metadata_record *out, struct buf *why)
{
    struct decoder d = {.arena = arena, .why = why};
    struct metadata_frame frame;
    *out = (struct metadata_record){.type = METADATA_RECORD_NO_OP};
    if (metadata_kafka_is(value)) {
        return metadata_kafka_decode(value, arena, out, why);
    }
    TRY(metadata_frame_open(value, &frame, why));
    if (slice_is_null(frame.record)) {
        return ERR_NONE;
    }
    if (metadata_partition_read(frame.record, arena, &out->partition)) {
        out->type = METADATA_RECORD_PARTITION;
        return ERR_NONE;
    }
    *out = (struct metadata_record){.type = METADATA_RECORD_NO_OP};
    ProtobufCAllocator allocator = {arena_malloc, arena_nofree, arena};
    const Craft__MetadataRecord *message =
        craft__metadata_record__unpack(&allocator, frame.record.len, frame.record.data);
    if (message == NULL) {
        complain(&d, "broken protobuf");
        return ERR_CORRUPT;
    }
    return read_message(&d, message, out);
}
