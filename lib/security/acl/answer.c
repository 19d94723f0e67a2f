/* The answer of a handler, with what was denied, and without what the client may not know of. */
#include "base/map.h"
#include "security/acl/pass.h"
#include "proto/kafka/field.h"

/* ---- what was denied ---- */

/* The denied items of one list of the response. They are appended at once, as that copies it. */
struct denied {
    const char *list;
    struct buf items;
    int32_t count;
};

static void collect(struct denied *denied, const struct wire_message *owner,
                    const struct acl_refused *refused)
{
    denied->list = refused->list;
    buf_put(&denied->items, refused->item, wire_field_size(owner, refused->list));
    denied->count++;
}

static void append_denied(struct denied *denied, const struct wire_message *owner, void *out,
                          struct arena *arena)
{
    if (denied != NULL && denied->count > 0) {
        struct wire_echo_asked more = {.items = denied->items.data, .count = denied->count};
        wire_echo_append(owner, out, denied->list, arena, &more);
        denied->count = 0;
    }
}

/* Topics go into the first item of their group, if the handler has made one. */
static void add_refused_to_groups(const struct acl_pass *pass, const struct wire_message *m,
                                  void *response, const char *inside)
{
    const struct wire_message *group = wire_field_items(m, inside);
    struct map by_group = {0};
    for (const struct acl_refused *r = pass->refused; r != NULL; r = r->next) {
        if (r->inside == NULL) {
            continue;
        }
        struct denied *denied = map_get(&by_group, r->of);
        if (denied == NULL) {
            denied = ARENA_NEW(pass->arena, struct denied);
            map_put(&by_group, r->of, denied);
        }
        collect(denied, group, r);
    }
    int32_t count;
    char *item = wire_field_list(m, response, inside, &count);
    for (int32_t i = 0; i < count; i++, item += wire_size(group)) {
        const struct slice *id = wire_field_at(group, item, "GroupId");
        append_denied(map_get(&by_group, *id), group, item, pass->arena);
    }
    size_t at = 0;
    for (struct denied *denied; (denied = map_next(&by_group, &at)) != NULL;) {
        buf_fini(&denied->items);
    }
    map_fini(&by_group);
}

static void add_refused(const struct acl_pass *pass, const struct wire_message *m, void *response)
{
    struct denied denied = {0};
    const char *inside = NULL;
    for (const struct acl_refused *r = pass->refused; r != NULL; r = r->next) {
        if (r->inside == NULL) {
            collect(&denied, m, r);
        } else {
            inside = r->inside;
        }
    }
    append_denied(&denied, m, response, pass->arena);
    buf_fini(&denied.items);
    if (inside != NULL) {
        add_refused_to_groups(pass, m, response, inside);
    }
}

/* ---- what the client may not know of ---- */

struct leaving {
    struct acl_guard *guard;
    struct acl_request *r;
    const struct acl_need *need;
    const struct acl_path *path;
};

static const int8_t all_operations[] = {
    METADATA_OPERATION_READ,           METADATA_OPERATION_WRITE,
    METADATA_OPERATION_CREATE,         METADATA_OPERATION_DELETE,
    METADATA_OPERATION_ALTER,          METADATA_OPERATION_DESCRIBE,
    METADATA_OPERATION_CLUSTER_ACTION, METADATA_OPERATION_DESCRIBE_CONFIGS,
    METADATA_OPERATION_ALTER_CONFIGS,  METADATA_OPERATION_IDEMPOTENT_WRITE,
};

/* Handlers tell all operations that a resource has, if they were asked for them (KIP-430). */
static void mask_operations(struct leaving *l, const struct wire_message *m, void *item,
                            struct slice name)
{
    int32_t *bits = wire_field_at(m, item, l->need->bits);
    if (*bits == INT32_MIN) {
        return;
    }
    struct acl_question question = {0, l->need->type, name};
    int32_t allowed = 0;
    for (size_t i = 0; i < ARRAY_LEN(all_operations); i++) {
        question.operation = all_operations[i];
        int32_t bit = 1 << all_operations[i];
        if ((*bits & bit) != 0 && acl_guard_may(l->guard, l->r, &question, false)) {
            allowed |= bit;
        }
    }
    bool of_cluster = l->need->type == METADATA_RESOURCE_CLUSTER;
    *bits = of_cluster && (allowed & 1 << METADATA_OPERATION_DESCRIBE) == 0 ? 0 : allowed;
}

/* Copies the list before anything of it is changed: it may be the node's own. */
static char *own_list(struct leaving *l, const struct wire_message *m, void *in, const char *name,
                      int32_t *count)
{
    const void *items = wire_field_list(m, in, name, count);
    if (*count <= 0) {
        return NULL;
    }
    size_t bytes = (size_t)*count * wire_field_size(m, name);
    char *copy = arena_alloc(l->r->arena, bytes);
    memcpy(copy, items, bytes);
    wire_field_set_list(m, in, name, copy, *count);
    return copy;
}

static void visit_list(struct leaving *l, const struct wire_message *m, void *in, int depth)
{
    int32_t count;
    const char *list = l->path->words[depth];
    char *items = own_list(l, m, in, list, &count);
    const struct wire_message *item = wire_field_items(m, list);
    size_t size = wire_size(item);
    int32_t kept = 0;
    for (int32_t i = 0; i < count; i++) {
        char *at = items + (size_t)i * size;
        if (depth + 2 < l->path->count) {
            visit_list(l, item, at, depth + 1);
            kept++;
            continue;
        }
        struct slice name = *(struct slice *)wire_field_at(item, at, l->path->words[depth + 1]);
        bool is_unknown_id = name.len == 0 && l->need->type == METADATA_RESOURCE_TOPIC;
        if (l->need->way == ACL_OPERATIONS) {
            mask_operations(l, item, at, name);
        } else if (!is_unknown_id && !slice_is_null(name) &&
                   !acl_is_met(l->guard, l->r, l->need, name)) {
            continue;
        }
        if (kept < i) {
            memcpy(items + (size_t)kept * size, at, size);
        }
        kept++;
    }
    if (kept < count) {
        wire_field_set_list(m, in, list, items, kept);
    }
}

static void visit(struct leaving *l, const struct wire_message *m, void *response)
{
    if (l->need->names == NULL) {
        mask_operations(l, m, response, slice_str(METADATA_CLUSTER_NAME));
        return;
    }
    struct acl_path path = acl_path_of(l->need->names);
    l->path = &path;
    if (wire_field_has(m, path.words[0], l->r->version)) {
        visit_list(l, m, response, 0);
    }
}

/* ---- both ---- */

const void *acl_guard_leave(struct acl_guard *guard, struct acl_pass *pass,
                            const struct metadata_image *image, const void *response)
{
    const struct wire_message *m = wire_response(pass->api);
    struct acl_request r = {.api = pass->api,
                            .version = pass->version,
                            .arena = pass->arena,
                            .client = pass->client,
                            .image = image};
    void *copy = arena_alloc(pass->arena, wire_size(m));
    memcpy(copy, response, wire_size(m));
    if (pass->emptied && pass->refused->inside == NULL) {
        wire_field_set_list(m, copy, pass->refused->list, NULL, 0);
    }
    size_t count;
    const struct acl_need *needs = acl_needs_of(pass->api, &count);
    struct leaving l = {.guard = guard, .r = &r};
    for (size_t i = 0; i < count; i++) {
        l.need = &needs[i];
        if (l.need->way == ACL_LEFT_OUT || l.need->way == ACL_OPERATIONS) {
            visit(&l, m, copy);
        } else if (l.need->way == ACL_AT_THE_END) {
            acl_finish(guard, &r, copy);
        }
    }
    add_refused(pass, m, copy);
    return copy;
}
