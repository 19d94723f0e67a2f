/* Records to bytes: the frame and the protobuf message in it. */
#include "metadata/record/record.h"

#include "base/mem.h"
#include "metadata/record/cause_proto.h"
#include "metadata/record/frame.h"

/* Borrows; protobuf-c only reads what it packs, though its structures are not const. */
static ProtobufCBinaryData bytes_of(struct slice s)
{
    return (ProtobufCBinaryData){.len = s.len, .data = (uint8_t *)s.data};
}

static ProtobufCBinaryData dirs_of(struct metadata_dirs dirs, struct arena *arena)
{
    uint8_t *data = arena_array(arena, dirs.count, 16);
    for (size_t i = 0; i < dirs.count; i++) {
        store_u64(data + 16 * i, dirs.items[i].hi);
        store_u64(data + 16 * i + 8, dirs.items[i].lo);
    }
    return (ProtobufCBinaryData){.len = 16 * dirs.count, .data = data};
}

static ProtobufCBinaryData uuid_of(struct uuid id, struct arena *arena)
{
    return dirs_of((struct metadata_dirs){&id, 1}, arena);
}

/* An array of pointers to initialised messages, as protobuf-c wants repeated messages. */
static Craft__Endpoint **endpoints_of(struct metadata_endpoints from, struct arena *arena)
{
    Craft__Endpoint **list = ARENA_ARRAY(arena, from.count, Craft__Endpoint *);
    for (size_t i = 0; i < from.count; i++) {
        list[i] = ARENA_NEW(arena, Craft__Endpoint);
        craft__endpoint__init(list[i]);
        list[i]->name = bytes_of(from.items[i].name);
        list[i]->host = bytes_of(from.items[i].host);
        list[i]->port = from.items[i].port;
        list[i]->security_protocol = from.items[i].security_protocol;
    }
    return list;
}

static Craft__FeatureRange **features_of(struct metadata_feature_ranges from, struct arena *arena)
{
    Craft__FeatureRange **list = ARENA_ARRAY(arena, from.count, Craft__FeatureRange *);
    for (size_t i = 0; i < from.count; i++) {
        list[i] = ARENA_NEW(arena, Craft__FeatureRange);
        craft__feature_range__init(list[i]);
        list[i]->name = bytes_of(from.items[i].name);
        list[i]->min_version = from.items[i].min_version;
        list[i]->max_version = from.items[i].max_version;
    }
    return list;
}

static ProtobufCBinaryData *texts_of(struct metadata_texts from, struct arena *arena)
{
    ProtobufCBinaryData *list = ARENA_ARRAY(arena, from.count, ProtobufCBinaryData);
    for (size_t i = 0; i < from.count; i++) {
        list[i] = bytes_of(from.items[i]);
    }
    return list;
}

static Craft__BrokerIds *ids_of(bool present, struct metadata_ids from, struct arena *arena)
{
    if (!present) {
        return NULL;
    }
    Craft__BrokerIds *ids = ARENA_NEW(arena, Craft__BrokerIds);
    craft__broker_ids__init(ids);
    ids->n_ids = from.count;
    ids->ids = (int32_t *)from.items;
    return ids;
}

#define SET_IDS(msg, field, from) \
    ((msg)->n_##field = (from).count, (msg)->field = (int32_t *)(from).items)

/* Each of the following fills one kind of the message; the message is in the arena. */
#define NEW_MESSAGE(var, Type, type, kind_constant, member) \
    Craft__##Type *var = ARENA_NEW(arena, Craft__##Type); \
    craft__##type##__init(var); \
    out->kind_case = CRAFT__METADATA_RECORD__KIND_##kind_constant; \
    out->member = var

static void fill_register_broker(const struct metadata_register_broker *from,
                                 Craft__MetadataRecord *out, struct arena *arena)
{
    NEW_MESSAGE(m, RegisterBroker, register_broker, REGISTER_BROKER, register_broker);
    m->broker_id = from->broker_id;
    m->is_migrating_zk_broker = from->is_migrating_zk_broker;
    m->incarnation_id = uuid_of(from->incarnation_id, arena);
    m->broker_epoch = from->broker_epoch;
    m->n_endpoints = from->endpoints.count;
    m->endpoints = endpoints_of(from->endpoints, arena);
    m->n_features = from->features.count;
    m->features = features_of(from->features, arena);
    if (!slice_is_null(from->rack)) {
        m->maybe_rack_case = CRAFT__REGISTER_BROKER__MAYBE_RACK_RACK;
        m->rack = bytes_of(from->rack);
    }
    m->fenced = from->fenced;
    m->in_controlled_shutdown = from->in_controlled_shutdown;
    m->log_dirs = dirs_of(from->log_dirs, arena);
    m->cordoned_log_dirs = dirs_of(from->cordoned_log_dirs, arena);
    if (from->since != NULL) {
        m->since = ARENA_NEW(arena, Craft__BrokerSince);
        craft__broker_since__init(m->since);
        m->since->timestamp_ms = from->since->timestamp_ms;
        m->since->cause = ARENA_NEW(arena, Craft__Cause);
        metadata_cause_fill(&from->since->cause, m->since->cause);
    }
}

static void fill_unregister_broker(const struct metadata_unregister_broker *from,
                                   Craft__MetadataRecord *out, struct arena *arena)
{
    NEW_MESSAGE(m, UnregisterBroker, unregister_broker, UNREGISTER_BROKER, unregister_broker);
    m->broker_id = from->broker_id;
    m->broker_epoch = from->broker_epoch;
}

static void fill_registration_change(const struct metadata_broker_registration_change *from,
                                     Craft__MetadataRecord *out, struct arena *arena)
{
    NEW_MESSAGE(m, BrokerRegistrationChange, broker_registration_change, BROKER_REGISTRATION_CHANGE,
                broker_registration_change);
    m->broker_id = from->broker_id;
    m->broker_epoch = from->broker_epoch;
    m->fenced = from->fenced;
    m->in_controlled_shutdown = from->in_controlled_shutdown;
    if (from->has_log_dirs) {
        m->maybe_log_dirs_case = CRAFT__BROKER_REGISTRATION_CHANGE__MAYBE_LOG_DIRS_LOG_DIRS;
        m->log_dirs = dirs_of(from->log_dirs, arena);
    }
    if (from->has_cordoned_log_dirs) {
        m->maybe_cordoned_log_dirs_case =
            CRAFT__BROKER_REGISTRATION_CHANGE__MAYBE_CORDONED_LOG_DIRS_CORDONED_LOG_DIRS;
        m->cordoned_log_dirs = dirs_of(from->cordoned_log_dirs, arena);
    }
}

static void fill_topic(const struct metadata_topic_record *from, Craft__MetadataRecord *out,
                       struct arena *arena)
{
    NEW_MESSAGE(m, TopicRecord, topic_record, TOPIC, topic);
    m->name = bytes_of(from->name);
    m->topic_id = uuid_of(from->topic_id, arena);
}

static void fill_partition(const struct metadata_partition_record *from, Craft__MetadataRecord *out,
                           struct arena *arena)
{
    NEW_MESSAGE(m, PartitionRecord, partition_record, PARTITION, partition);
    m->partition_id = from->partition_id;
    m->topic_id = uuid_of(from->topic_id, arena);
    SET_IDS(m, replicas, from->replicas);
    SET_IDS(m, isr, from->isr);
    SET_IDS(m, removing_replicas, from->removing_replicas);
    SET_IDS(m, adding_replicas, from->adding_replicas);
    m->leader = from->leader;
    m->leader_recovery = (int32_t)from->leader_recovery;
    m->leader_epoch = from->leader_epoch;
    m->partition_epoch = from->partition_epoch;
    m->directories = dirs_of(from->directories, arena);
    SET_IDS(m, eligible_leader_replicas, from->elr);
    SET_IDS(m, last_known_elr, from->last_known_elr);
    SET_IDS(m, former_elr, from->former_elr);
}

static void fill_partition_change(const struct metadata_partition_change *from,
                                  Craft__MetadataRecord *out, struct arena *arena)
{
    NEW_MESSAGE(m, PartitionChange, partition_change, PARTITION_CHANGE, partition_change);
    m->partition_id = from->partition_id;
    m->topic_id = uuid_of(from->topic_id, arena);
    if (from->leader != METADATA_LEADER_UNCHANGED) {
        m->maybe_leader_case = CRAFT__PARTITION_CHANGE__MAYBE_LEADER_LEADER;
        m->leader = from->leader;
    }
    if (from->leader_recovery != METADATA_RECOVERY_UNCHANGED) {
        m->maybe_leader_recovery_case =
            CRAFT__PARTITION_CHANGE__MAYBE_LEADER_RECOVERY_LEADER_RECOVERY;
        m->leader_recovery = (int32_t)from->leader_recovery;
    }
    if (from->has_directories) {
        m->maybe_directories_case = CRAFT__PARTITION_CHANGE__MAYBE_DIRECTORIES_DIRECTORIES;
        m->directories = dirs_of(from->directories, arena);
    }
    m->isr = ids_of(from->has_isr, from->isr, arena);
    m->replicas = ids_of(from->has_replicas, from->replicas, arena);
    m->removing_replicas = ids_of(from->has_removing_replicas, from->removing_replicas, arena);
    m->adding_replicas = ids_of(from->has_adding_replicas, from->adding_replicas, arena);
    m->eligible_leader_replicas = ids_of(from->has_elr, from->elr, arena);
    m->last_known_elr = ids_of(from->has_last_known_elr, from->last_known_elr, arena);
    SET_IDS(m, former_elr, from->former_elr);
}

static void fill_remove_topic(const struct metadata_remove_topic *from, Craft__MetadataRecord *out,
                              struct arena *arena)
{
    NEW_MESSAGE(m, RemoveTopic, remove_topic, REMOVE_TOPIC, remove_topic);
    m->topic_id = uuid_of(from->topic_id, arena);
}

static void fill_config(const struct metadata_config_record *from, Craft__MetadataRecord *out,
                        struct arena *arena)
{
    NEW_MESSAGE(m, ConfigRecord, config_record, CONFIG, config);
    m->resource_type = from->resource_type;
    m->resource_name = bytes_of(from->resource_name);
    m->name = bytes_of(from->name);
    if (!slice_is_null(from->value)) {
        m->maybe_value_case = CRAFT__CONFIG_RECORD__MAYBE_VALUE_VALUE;
        m->value = bytes_of(from->value);
    }
}

static void fill_feature_level(const struct metadata_feature_level *from,
                               Craft__MetadataRecord *out, struct arena *arena)
{
    NEW_MESSAGE(m, FeatureLevel, feature_level, FEATURE_LEVEL, feature_level);
    m->name = bytes_of(from->name);
    m->level = from->level;
}

static void fill_producer_ids(const struct metadata_producer_ids *from, Craft__MetadataRecord *out,
                              struct arena *arena)
{
    NEW_MESSAGE(m, ProducerIds, producer_ids, PRODUCER_IDS, producer_ids);
    m->broker_id = from->broker_id;
    m->broker_epoch = from->broker_epoch;
    m->next_producer_id = from->next_producer_id;
}

static void fill_register_controller(const struct metadata_register_controller *from,
                                     Craft__MetadataRecord *out, struct arena *arena)
{
    NEW_MESSAGE(m, RegisterController, register_controller, REGISTER_CONTROLLER,
                register_controller);
    m->controller_id = from->controller_id;
    m->incarnation_id = uuid_of(from->incarnation_id, arena);
    m->zk_migration_ready = from->zk_migration_ready;
    m->n_endpoints = from->endpoints.count;
    m->endpoints = endpoints_of(from->endpoints, arena);
    m->n_features = from->features.count;
    m->features = features_of(from->features, arena);
}

static void fill_unregister_controller(const struct metadata_unregister_controller *from,
                                       Craft__MetadataRecord *out, struct arena *arena)
{
    NEW_MESSAGE(m, UnregisterController, unregister_controller, UNREGISTER_CONTROLLER,
                unregister_controller);
    m->controller_id = from->controller_id;
}

static void fill_begin(const struct metadata_begin_transaction *from, Craft__MetadataRecord *out,
                       struct arena *arena)
{
    NEW_MESSAGE(m, BeginTransaction, begin_transaction, BEGIN_TRANSACTION, begin_transaction);
    if (!slice_is_null(from->name)) {
        m->maybe_name_case = CRAFT__BEGIN_TRANSACTION__MAYBE_NAME_NAME;
        m->name = bytes_of(from->name);
    }
}

static void fill_end(Craft__MetadataRecord *out, struct arena *arena)
{
    NEW_MESSAGE(m, EndTransaction, end_transaction, END_TRANSACTION, end_transaction);
}

static void fill_abort(const struct metadata_abort_transaction *from, Craft__MetadataRecord *out,
                       struct arena *arena)
{
    NEW_MESSAGE(m, AbortTransaction, abort_transaction, ABORT_TRANSACTION, abort_transaction);
    if (!slice_is_null(from->reason)) {
        m->maybe_reason_case = CRAFT__ABORT_TRANSACTION__MAYBE_REASON_REASON;
        m->reason = bytes_of(from->reason);
    }
}

static void fill_clear_elr(const struct metadata_clear_elr *from, Craft__MetadataRecord *out,
                           struct arena *arena)
{
    NEW_MESSAGE(m, ClearElr, clear_elr, CLEAR_ELR, clear_elr);
    m->topic_name = bytes_of(from->topic_name);
}

static void fill_user(const struct metadata_user_scram_credential *from, Craft__MetadataRecord *out,
                      struct arena *arena)
{
    NEW_MESSAGE(m, UserScramCredential, user_scram_credential, USER_SCRAM_CREDENTIAL,
                user_scram_credential);
    m->name = bytes_of(from->name);
    m->mechanism = from->mechanism;
    m->salt = bytes_of(from->salt);
    m->stored_key = bytes_of(from->stored_key);
    m->server_key = bytes_of(from->server_key);
    m->iterations = from->iterations;
}

static void fill_remove_user(const struct metadata_remove_user_scram_credential *from,
                             Craft__MetadataRecord *out, struct arena *arena)
{
    NEW_MESSAGE(m, RemoveUserScramCredential, remove_user_scram_credential,
                REMOVE_USER_SCRAM_CREDENTIAL, remove_user_scram_credential);
    m->name = bytes_of(from->name);
    m->mechanism = from->mechanism;
}

static void fill_token(const struct metadata_delegation_token *from, Craft__MetadataRecord *out,
                       struct arena *arena)
{
    NEW_MESSAGE(m, DelegationToken, delegation_token, DELEGATION_TOKEN, delegation_token);
    m->owner = bytes_of(from->owner);
    m->requester = bytes_of(from->requester);
    m->n_renewers = from->renewers.count;
    m->renewers = texts_of(from->renewers, arena);
    m->issue_timestamp_ms = from->issue_timestamp_ms;
    m->max_timestamp_ms = from->max_timestamp_ms;
    m->expiration_timestamp_ms = from->expiration_timestamp_ms;
    m->token_id = bytes_of(from->token_id);
}

static void fill_remove_token(const struct metadata_remove_delegation_token *from,
                              Craft__MetadataRecord *out, struct arena *arena)
{
    NEW_MESSAGE(m, RemoveDelegationToken, remove_delegation_token, REMOVE_DELEGATION_TOKEN,
                remove_delegation_token);
    m->token_id = bytes_of(from->token_id);
}

static void fill_access_control_entry(const struct metadata_access_control_entry *from,
                                      Craft__MetadataRecord *out, struct arena *arena)
{
    NEW_MESSAGE(m, AccessControlEntry, access_control_entry, ACCESS_CONTROL_ENTRY,
                access_control_entry);
    m->id = uuid_of(from->id, arena);
    m->resource_type = from->acl.resource_type;
    m->resource_name = bytes_of(from->acl.resource_name);
    m->pattern_type = from->acl.pattern_type;
    m->principal = bytes_of(from->acl.principal);
    m->host = bytes_of(from->acl.host);
    m->operation = from->acl.operation;
    m->permission_type = from->acl.permission;
}

static void fill_remove_entry(const struct metadata_remove_access_control_entry *from,
                              Craft__MetadataRecord *out, struct arena *arena)
{
    NEW_MESSAGE(m, RemoveAccessControlEntry, remove_access_control_entry,
                REMOVE_ACCESS_CONTROL_ENTRY, remove_access_control_entry);
    m->id = uuid_of(from->id, arena);
}

static Craft__QuotaPart *quota_part_of(struct metadata_quota_part from, struct arena *arena)
{
    if (!from.is_set) {
        return NULL;
    }
    Craft__QuotaPart *part = ARENA_NEW(arena, Craft__QuotaPart);
    craft__quota_part__init(part);
    if (!slice_is_null(from.name)) {
        part->maybe_name_case = CRAFT__QUOTA_PART__MAYBE_NAME_NAME;
        part->name = bytes_of(from.name);
    }
    return part;
}

static void fill_client_quota(const struct metadata_client_quota *from, Craft__MetadataRecord *out,
                              struct arena *arena)
{
    NEW_MESSAGE(m, ClientQuota, client_quota, CLIENT_QUOTA, client_quota);
    m->user = quota_part_of(from->entity.user, arena);
    m->client_id = quota_part_of(from->entity.client_id, arena);
    m->ip = quota_part_of(from->entity.ip, arena);
    m->key = bytes_of(from->key);
    if (!from->remove) {
        m->maybe_value_case = CRAFT__CLIENT_QUOTA__MAYBE_VALUE_VALUE;
        m->value = from->value;
    }
}

static void fill_archive(const struct metadata_archive *from, Craft__MetadataRecord *out,
                         struct arena *arena)
{
    NEW_MESSAGE(m, Archive, archive, ARCHIVE, archive);
    m->id = uuid_of(from->id, arena);
    m->generation = from->generation;
    m->backup_offset = from->backup_offset;
    m->superseded = from->superseded;
}

static void fill_remote_pointer(const struct metadata_remote_pointer *from,
                                Craft__MetadataRecord *out, struct arena *arena)
{
    NEW_MESSAGE(m, RemotePointer, remote_pointer, REMOTE_POINTER, remote_pointer);
    m->topic_id = uuid_of(from->topic_id, arena);
    m->partition_id = from->partition_id;
    m->version = from->remote.version;
    m->manifest_generation = from->remote.manifest.generation;
    m->manifest_leader_epoch = from->remote.manifest.leader_epoch;
    m->manifest_random = from->remote.manifest.random;
    m->start_offset = from->remote.start_offset;
    m->end_offset = from->remote.end_offset;
    m->end_epoch = from->remote.end_epoch;
    m->cleaned_offset = from->remote.cleaned_offset;
    m->bytes = from->remote.bytes;
    m->segments = from->remote.segments;
}

static void fill_deleted_topic(const struct metadata_deleted_topic_record *from,
                               Craft__MetadataRecord *out, struct arena *arena)
{
    NEW_MESSAGE(m, DeletedTopic, deleted_topic, DELETED_TOPIC, deleted_topic);
    m->topic_id = uuid_of(from->topic_id, arena);
    m->name = bytes_of(from->name);
    m->deleted_ms = from->deleted_ms;
    m->partition_count = from->partition_count;
    m->replication_factor = from->replication_factor;
    m->leader_epoch = from->leader_epoch;
    m->n_settings = from->settings.count;
    m->settings = texts_of(from->settings, arena);
}

static void fill_forget_topic(const struct metadata_forget_topic *from, Craft__MetadataRecord *out,
                              struct arena *arena)
{
    NEW_MESSAGE(m, ForgetTopic, forget_topic, FORGET_TOPIC, forget_topic);
    m->topic_id = uuid_of(from->topic_id, arena);
}

static void fill(const struct metadata_record *r, Craft__MetadataRecord *out, struct arena *arena)
{
    switch (r->type) {
    case METADATA_RECORD_REGISTER_BROKER:
        return fill_register_broker(&r->register_broker, out, arena);
    case METADATA_RECORD_UNREGISTER_BROKER:
        return fill_unregister_broker(&r->unregister_broker, out, arena);
    case METADATA_RECORD_BROKER_REGISTRATION_CHANGE:
        return fill_registration_change(&r->broker_registration_change, out, arena);
    case METADATA_RECORD_TOPIC:
        return fill_topic(&r->topic, out, arena);
    case METADATA_RECORD_PARTITION:
        return fill_partition(&r->partition, out, arena);
    case METADATA_RECORD_PARTITION_CHANGE:
        return fill_partition_change(&r->partition_change, out, arena);
    case METADATA_RECORD_REMOVE_TOPIC:
        return fill_remove_topic(&r->remove_topic, out, arena);
    case METADATA_RECORD_CONFIG:
        return fill_config(&r->config, out, arena);
    case METADATA_RECORD_FEATURE_LEVEL:
        return fill_feature_level(&r->feature_level, out, arena);
    case METADATA_RECORD_PRODUCER_IDS:
        return fill_producer_ids(&r->producer_ids, out, arena);
    case METADATA_RECORD_REGISTER_CONTROLLER:
        return fill_register_controller(&r->register_controller, out, arena);
    case METADATA_RECORD_UNREGISTER_CONTROLLER:
        return fill_unregister_controller(&r->unregister_controller, out, arena);
    case METADATA_RECORD_BEGIN_TRANSACTION:
        return fill_begin(&r->begin_transaction, out, arena);
    case METADATA_RECORD_END_TRANSACTION:
        return fill_end(out, arena);
    case METADATA_RECORD_ABORT_TRANSACTION:
        return fill_abort(&r->abort_transaction, out, arena);
    case METADATA_RECORD_CLEAR_ELR:
        return fill_clear_elr(&r->clear_elr, out, arena);
    case METADATA_RECORD_USER_SCRAM_CREDENTIAL:
        return fill_user(&r->user_scram_credential, out, arena);
    case METADATA_RECORD_REMOVE_USER_SCRAM_CREDENTIAL:
        return fill_remove_user(&r->remove_user_scram_credential, out, arena);
    case METADATA_RECORD_DELEGATION_TOKEN:
        return fill_token(&r->delegation_token, out, arena);
    case METADATA_RECORD_REMOVE_DELEGATION_TOKEN:
        return fill_remove_token(&r->remove_delegation_token, out, arena);
    case METADATA_RECORD_ACCESS_CONTROL_ENTRY:
        return fill_access_control_entry(&r->access_control_entry, out, arena);
    case METADATA_RECORD_REMOVE_ACCESS_CONTROL_ENTRY:
        return fill_remove_entry(&r->remove_access_control_entry, out, arena);
    case METADATA_RECORD_CLIENT_QUOTA:
        return fill_client_quota(&r->client_quota, out, arena);
    case METADATA_RECORD_ARCHIVE:
        return fill_archive(&r->archive, out, arena);
    case METADATA_RECORD_REMOTE_POINTER:
        return fill_remote_pointer(&r->remote_pointer, out, arena);
    case METADATA_RECORD_DELETED_TOPIC:
        return fill_deleted_topic(&r->deleted_topic, out, arena);
    case METADATA_RECORD_FORGET_TOPIC:
        return fill_forget_topic(&r->forget_topic, out, arena);
    case METADATA_RECORD_NO_OP:
        break; /* has no message */
    }
    UNREACHABLE();
}

void metadata_record_encode(const struct metadata_record *record, struct buf *out)
{
    struct arena arena = {0};
    struct metadata_frame frame = {0};
    if (record->type != METADATA_RECORD_NO_OP) {
        Craft__MetadataRecord message = CRAFT__METADATA_RECORD__INIT;
        fill(record, &message, &arena);
        size_t size = craft__metadata_record__get_packed_size(&message);
        uint8_t *bytes = arena_alloc(&arena, size);
        size_t packed = craft__metadata_record__pack(&message, bytes);
        ASSERT(packed == size);
        frame.record = slice_of(bytes, size);
    }
    metadata_frame_put(&frame, out);
    arena_fini(&arena);
}
