/* DescribeClientQuotas; see quotas.h. */
#include "metadata/describe/quotas.h"

#include "base/buf.h"
#include "base/err.h"
#include "metadata/security/network.h"

enum { MATCH_EXACT = 0, MATCH_DEFAULT = 1, MATCH_ANY = 2, PARTS = 3 };

static const char *const types[PARTS] = {"user", "client-id", "ip"};

static struct metadata_quota_part *part_at(struct metadata_quota_entity *entity, int i)
{
    return i == 0 ? &entity->user : i == 1 ? &entity->client_id : &entity->ip;
}

struct metadata_quota_part *metadata_quota_part_named(struct metadata_quota_entity *entity,
                                                      struct slice type)
{
    for (int i = 0; i < PARTS; i++) {
        if (slice_eq_str(type, types[i])) {
            return part_at(entity, i);
        }
    }
    return NULL;
}

#define REQUEST struct wire_describe_client_quotas_request
#define COMPONENT struct wire_describe_client_quotas_request_components

/* What is asked of each part; NULL: nothing. */
struct wanted {
    const COMPONENT *parts[PARTS];
    int count;
    bool strict;
};

static enum err read_wanted(const REQUEST *request, struct wanted *out, const char **why)
{
    *out = (struct wanted){.strict = request->strict};
    for (int32_t c = 0; c < request->components_count; c++) {
        const COMPONENT *component = &request->components[c];
        int i = 0;
        while (i < PARTS && !slice_eq_str(component->entity_type, types[i])) {
            i++;
        }
        if (i == PARTS) {
            *why = "An entity type of the filter is not known: it is user, client-id or ip.";
            return component->entity_type.len == 0 ? ERR_INVALID_REQUEST : ERR_UNSUPPORTED_VERSION;
        }
        bool is_exact = component->match_type == MATCH_EXACT;
        if (out->parts[i] != NULL || component->match_type < MATCH_EXACT ||
            component->match_type > MATCH_ANY || is_exact == slice_is_null(component->match)) {
            *why = "A component of the filter is there twice, or has no meaning.";
            return ERR_INVALID_REQUEST;
        }
        out->parts[i] = component;
        out->count++;
    }
    if (out->parts[2] != NULL && out->count > 1) {
        *why = "Invalid entity filter component combination, IP filter component should not be "
               "used with user or clientId filter component.";
        return ERR_INVALID_REQUEST;
    }
    return ERR_NONE;
}

static bool is_wanted(const struct wanted *wanted, struct metadata_quota_entity *entity)
{
    for (int i = 0; i < PARTS; i++) {
        const struct metadata_quota_part *part = part_at(entity, i);
        const COMPONENT *component = wanted->parts[i];
        if (component == NULL) {
            if (wanted->strict && part->is_set) {
                return false;
            }
            continue;
        }
        bool has =
            component->match_type == MATCH_ANY ? true
            : component->match_type == MATCH_DEFAULT
                ? slice_is_null(part->name)
                : slice_eq(part->name, component->match) ||
                      (part == &entity->ip && metadata_ip_same(part->name, component->match));
        if (!part->is_set || !has) {
            return false;
        }
    }
    return true;
}

/* The part by which the wanted entities follow each other in the image's order; −1: none does. */
static int leading_part(const struct wanted *wanted)
{
    int i = wanted->parts[2] != NULL ? 2 : wanted->parts[0] != NULL || !wanted->strict ? 0 : 1;
    return wanted->parts[i] != NULL && wanted->parts[i]->match_type != MATCH_ANY ? i : -1;
}

/* Appends a pointer to each struct metadata_quotas that is wanted. */
static void collect(const struct metadata_image *image, const struct wanted *wanted,
                    struct buf *found)
{
    struct metadata_quota_entity first = {0};
    struct wanted section = {0};
    int leading = leading_part(wanted);
    if (leading >= 0) {
        *part_at(&first, leading) =
            (struct metadata_quota_part){true, wanted->parts[leading]->match};
        section.parts[leading] = wanted->parts[leading];
    }
    struct metadata_iter it = metadata_quotas_from(image, &first);
    const struct metadata_quotas *quotas;
    while ((quotas = metadata_quotas_next(&it)) != NULL) {
        struct metadata_quota_entity entity = quotas->entity;
        if (!is_wanted(&section, &entity)) {
            break;
        }
        if (is_wanted(wanted, &entity)) {
            buf_put(found, &quotas, sizeof quotas);
        }
    }
}

#define ENTRY struct wire_describe_client_quotas_response_entries

static void fill_entry(const struct metadata_quotas *quotas, struct arena *arena, ENTRY *entry)
{
    struct metadata_quota_entity entity = quotas->entity;
    entry->entity =
        ARENA_ARRAY(arena, PARTS, struct wire_describe_client_quotas_response_entries_entity);
    entry->values = ARENA_ARRAY(arena, METADATA_QUOTA_KEYS,
                                struct wire_describe_client_quotas_response_entries_values);
    for (int i = 0; i < PARTS; i++) {
        const struct metadata_quota_part *part = part_at(&entity, i);
        if (part->is_set) {
            entry->entity[entry->entity_count++] =
                (struct wire_describe_client_quotas_response_entries_entity){slice_str(types[i]),
                                                                             part->name};
        }
    }
    for (int key = 0; key < METADATA_QUOTA_KEYS; key++) {
        if (quotas->values[key] > 0) {
            entry->values[entry->values_count++] =
                (struct wire_describe_client_quotas_response_entries_values){
                    slice_str(metadata_quota_key_name((enum metadata_quota_key)key)),
                    quotas->values[key]};
        }
    }
}

void metadata_describe_quotas(const struct metadata_image *image, const REQUEST *request,
                              struct arena *arena,
                              struct wire_describe_client_quotas_response *response)
{
    struct wanted wanted;
    const char *why = NULL;
    enum err e = read_wanted(request, &wanted, &why);
    if (e != ERR_NONE) {
        response->error_code = err_wire(e);
        response->error_message = slice_str(why);
        response->entries_count = -1;
        return;
    }
    struct buf list = {0};
    collect(image, &wanted, &list);
    const struct metadata_quotas *const *found = (const void *)list.data;
    size_t count = list.len / sizeof *found;
    response->entries = ARENA_ARRAY(arena, count, ENTRY);
    response->entries_count = (int32_t)count;
    for (size_t i = 0; i < count; i++) {
        fill_entry(found[i], arena, &response->entries[i]);
    }
    buf_fini(&list);
}
