/* DescribeClientQuotas and AlterClientQuotas; see quotas.h. */
#include "cli/client/admin/quotas.h"

enum { QUOTAS_VERSION = 1, MATCH_EXACT = 0, MATCH_DEFAULT = 1, MATCH_ANY = 2, PARTS = 3 };

enum err quotas_list(struct cli *cli, const struct quota_query *query,
                     const struct wire_describe_client_quotas_response **out)
{
    const struct {
        const char *type;
        const struct metadata_quota_part *part;
        bool is_default;
    } parts[PARTS] = {{"user", &query->entity.user, query->user_default},
                      {"client-id", &query->entity.client_id, query->client_id_default},
                      {"ip", &query->entity.ip, query->ip_default}};
    struct wire_describe_client_quotas_request_components components[PARTS];
    struct wire_describe_client_quotas_request request = {.components = components,
                                                          .strict = query->strict};
    for (size_t i = 0; i < PARTS; i++) {
        if (parts[i].part->is_set) {
            bool named = !slice_is_null(parts[i].part->name);
            int match = named ? MATCH_EXACT : parts[i].is_default ? MATCH_DEFAULT : MATCH_ANY;
            components[request.components_count++] =
                (struct wire_describe_client_quotas_request_components){
                    slice_str(parts[i].type), (int8_t)match, parts[i].part->name};
        }
    }
    const void *answer;
    enum err e =
        ask_try(cli, "quotas",
                CLIENT_CALL(CLIENT_ANY, DESCRIBE_CLIENT_QUOTAS, QUOTAS_VERSION, &request), &answer);
    *out = answer;
    return e;
}

enum err quotas_alter(struct cli *cli, const struct quota_changes *changes)
{
    struct wire_alter_client_quotas_request_entries_entity entity[PARTS];
    struct wire_alter_client_quotas_request_entries_ops ops[QUOTA_CHANGES_MAX];
    struct wire_alter_client_quotas_request_entries entry = {.entity = entity, .ops = ops};
    struct wire_alter_client_quotas_request request = {.entries = &entry, .entries_count = 1};
    const struct {
        const char *type;
        const struct metadata_quota_part *part;
    } parts[PARTS] = {{"user", &changes->entity.user},
                      {"client-id", &changes->entity.client_id},
                      {"ip", &changes->entity.ip}};
    for (size_t i = 0; i < PARTS; i++) {
        if (parts[i].part->is_set) {
            entity[entry.entity_count++] = (struct wire_alter_client_quotas_request_entries_entity){
                slice_str(parts[i].type), parts[i].part->name};
        }
    }
    for (int i = 0; i < changes->count; i++) {
        bool removes = changes->items[i].value <= 0;
        ops[entry.ops_count++] = (struct wire_alter_client_quotas_request_entries_ops){
            changes->items[i].key, removes ? 0 : changes->items[i].value, removes};
    }
    const void *answer;
    return ask_try(cli, "quotas",
                   CLIENT_CALL(ASK_ACTIVE, ALTER_CLIENT_QUOTAS, QUOTAS_VERSION, &request), &answer);
}

struct slice quotas_part(const QUOTA_ENTRY *entry, const char *type, bool *found)
{
    for (int32_t i = 0; i < entry->entity_count; i++) {
        if (slice_eq_str(entry->entity[i].entity_type, type)) {
            *found = true;
            return entry->entity[i].entity_name;
        }
    }
    *found = false;
    return SLICE_NULL;
}
