/* Decisions about quotas; see quotas.h. */
#include "controller/decide/quotas.h"

#include <math.h>

#include "controller/decide/names.h"
#include "metadata/describe/quotas.h"
#include "metadata/security/network.h"

#define ENTRY struct wire_alter_client_quotas_request_entries
#define OP struct wire_alter_client_quotas_request_entries_ops

static enum err read_entity(struct arena *arena, const ENTRY *entry,
                            struct metadata_quota_entity *out, struct slice *why)
{
    *out = (struct metadata_quota_entity){0};
    for (int32_t i = 0; i < entry->entity_count; i++) {
        struct slice type = entry->entity[i].entity_type;
        struct slice name = entry->entity[i].entity_name;
        struct metadata_quota_part *part = metadata_quota_part_named(out, type);
        if (part == NULL || part->is_set) {
            *why = decide_text(arena, "%s client quota entity type: %.*s",
                               part == NULL ? "Unhandled" : "Duplicate", SLICE_ARG(type));
            return ERR_INVALID_REQUEST;
        }
        if (!slice_is_null(name) && name.len == 0) {
            *why = decide_text(arena, "Empty %.*s not supported", SLICE_ARG(type));
            return ERR_INVALID_REQUEST;
        }
        *part = (struct metadata_quota_part){true, name};
    }
    if (entry->entity_count <= 0) {
        *why = slice_str("Invalid empty client quota entity");
        return ERR_INVALID_REQUEST;
    }
    if (out->ip.is_set && entry->entity_count > 1) {
        *why = slice_str("A quota is for an address, or for a user and client id, not for both");
        return ERR_INVALID_REQUEST;
    }
    return ERR_NONE;
}

static bool may_be_fraction(int key)
{
    return key == METADATA_QUOTA_REQUEST || key == METADATA_QUOTA_MUTATION;
}

/* What a name of a host has came from Apache Kafka, and can be removed. */
static enum err check_op(struct arena *arena, struct metadata_quota_part ip, const OP *op,
                         struct slice *why)
{
    int key = metadata_quota_key_parse(op->key);
    if (key < 0 || (key == METADATA_QUOTA_CONNECTIONS) != ip.is_set) {
        *why = decide_text(arena, "Invalid configuration key %.*s", SLICE_ARG(op->key));
        return ERR_INVALID_REQUEST;
    }
    if (op->remove) {
        return ERR_NONE;
    }
    if (!slice_is_null(ip.name) && !metadata_ip_parse(ip.name).known) {
        *why = decide_text(arena, "%.*s is not an IP address; host names are not resolved",
                           SLICE_ARG(ip.name));
        return ERR_INVALID_REQUEST;
    }
    if (!(op->value > 0) || isinf(op->value)) {
        *why = decide_text(arena, "Quota %.*s must be greater than 0", SLICE_ARG(op->key));
        return ERR_INVALID_REQUEST;
    }
    if (!may_be_fraction(key) && fabs(op->value - round(op->value)) > 1e-6) {
        *why = decide_text(arena, "%.*s cannot be a fractional value", SLICE_ARG(op->key));
        return ERR_INVALID_REQUEST;
    }
    return ERR_NONE;
}

static enum err check_ops(const struct decide_input *in, struct metadata_quota_part ip,
                          const ENTRY *entry, struct slice *why)
{
    if (!decide_has(in->image, METADATA_RECORD_CLIENT_QUOTA)) {
        *why = decide_text(in->arena,
                           "Quotas need metadata.version %d (%s) or higher; the cluster has "
                           "finalized %d: craft feature upgrade --latest",
                           METADATA_LEVEL_SECURITY, metadata_level_name(METADATA_LEVEL_SECURITY),
                           decide_level(in->image));
        return ERR_UNSUPPORTED_VERSION;
    }
    for (int32_t i = 0; i < entry->ops_count; i++) {
        TRY(check_op(in->arena, ip, &entry->ops[i], why));
        for (int32_t k = 0; k < i; k++) {
            if (slice_eq(entry->ops[k].key, entry->ops[i].key)) {
                *why = decide_text(in->arena, "Duplicate quota key %.*s",
                                   SLICE_ARG(entry->ops[i].key));
                return ERR_INVALID_REQUEST;
            }
        }
    }
    return ERR_NONE;
}

static void write_ops(const struct decide_input *in, const struct metadata_quota_entity *entity,
                      const ENTRY *entry, struct decision *out)
{
    const struct metadata_quotas *before = metadata_quotas_of(in->image, entity);
    for (int32_t i = 0; i < entry->ops_count; i++) {
        const OP *op = &entry->ops[i];
        double value = op->remove ? 0 : op->value;
        double old = before == NULL ? 0 : before->values[metadata_quota_key_parse(op->key)];
        if (memcmp(&value, &old, sizeof value) == 0) {
            continue;
        }
        decision_add(out, METADATA_RECORD_CLIENT_QUOTA)->client_quota =
            (struct metadata_client_quota){*entity, op->key, value, op->remove};
    }
}

/* As the request has it. */
static void copy_entity(struct arena *arena, const ENTRY *entry,
                        struct wire_alter_client_quotas_response_entries *result)
{
    size_t count = (size_t)max_i64(entry->entity_count, 0);
    result->entity =
        ARENA_ARRAY(arena, count, struct wire_alter_client_quotas_response_entries_entity);
    result->entity_count = (int32_t)count;
    for (size_t i = 0; i < count; i++) {
        result->entity[i] = (struct wire_alter_client_quotas_response_entries_entity){
            entry->entity[i].entity_type, entry->entity[i].entity_name};
    }
}

static void put_part(struct buf *key, struct metadata_quota_part part)
{
    buf_put_i32(key, part.is_set ? (int32_t)part.name.len : -1);
    buf_put_slice(key, part.name);
}

/* Only of the entries whose entity can be read. */
static const enum decide_mention *
mentions_of(const struct wire_alter_client_quotas_request *request, struct arena *arena)
{
    enum decide_mention *mentions =
        ARENA_ARRAY(arena, (size_t)request->entries_count, enum decide_mention);
    struct map seen = {0};
    struct buf key = {0};
    for (int32_t i = 0; i < request->entries_count; i++) {
        struct metadata_quota_entity entity;
        struct slice why;
        if (read_entity(arena, &request->entries[i], &entity, &why) == ERR_NONE) {
            buf_reset(&key);
            put_part(&key, entity.user);
            put_part(&key, entity.client_id);
            put_part(&key, entity.ip);
            decide_name_mention(&seen, arena_dup(arena, buf_slice(&key)), &mentions[i]);
        }
    }
    buf_fini(&key);
    map_fini(&seen);
    return mentions;
}

void decide_alter_quotas(const struct decide_input *in,
                         const struct wire_alter_client_quotas_request *request,
                         struct decision *out)
{
    struct wire_alter_client_quotas_response *response =
        ARENA_NEW(in->arena, struct wire_alter_client_quotas_response);
    out->response = response;
    response->entries = ARENA_ARRAY(in->arena, (size_t)request->entries_count,
                                    struct wire_alter_client_quotas_response_entries);
    response->entries_count = request->entries_count;
    const enum decide_mention *mentions = mentions_of(request, in->arena);
    decision_atomic_begin(out);
    for (int32_t i = 0; i < request->entries_count; i++) {
        const ENTRY *entry = &request->entries[i];
        struct metadata_quota_entity entity;
        struct slice why = SLICE_NULL;
        enum err e = read_entity(in->arena, entry, &entity, &why);
        e = e == ERR_NONE ? check_ops(in, entity.ip, entry, &why) : e;
        if (e == ERR_NONE && mentions[i] != DECIDE_MENTION_ONLY) {
            e = ERR_INVALID_REQUEST;
            why = slice_str("The entity is in the request more than once.");
        }
        if (e == ERR_NONE && !request->validate_only) {
            write_ops(in, &entity, entry, out);
        }
        response->entries[i].error_code = err_wire(e);
        response->entries[i].error_message = why;
        copy_entity(in->arena, entry, &response->entries[i]);
    }
    decision_atomic_end(out);
}
