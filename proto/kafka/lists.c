/* Applies the rules for lists; see lists.h. */
#include "proto/kafka/lists.h"

#include "base/map.h"
#include "proto/kafka/refusal.h"
#include "proto/kafka/table.h"

/* No request of this size can exceed a limit of a list whose repeats pass. */
enum { SMALL_REQUEST_BYTES = 1000 };

/* One thing that the request names. */
struct name {
    size_t number; /* from 1; it begins the keys of the entries below */
    size_t mentions;
};

/* One rule at work on one request. An entry is innermost if no entry is below it. */
struct walk {
    const struct wire_list_rule *rule;
    size_t entries; /* innermost ones */
    size_t implied_bytes;
    size_t repeats;   /* innermost entries that are not the first of their name */
    size_t excess;    /* those beyond the free mentions */
    struct map names; /* struct name */
    struct arena arena;
    struct buf key;
};

/* One list of the request. */
struct entries {
    int depth;
    const struct wire_message *owner;
    void *in;
    const struct wire_message *item; /* NULL: plain values */
    size_t size;
    char *items;
    int32_t count;
};

static struct entries entries_of(const struct walk *w, int depth, const struct wire_message *owner,
                                 void *in)
{
    struct entries list = {.depth = depth, .owner = owner, .in = in};
    const char *name = depth < WIRE_LIST_LEVELS_MAX ? w->rule->levels[depth].list : NULL;
    if (name != NULL) {
        list.items = wire_field_list(owner, in, name, &list.count);
    }
    if (list.count > 0) {
        list.item = wire_field_items(owner, name);
        list.size = list.item != NULL ? wire_size(list.item) : wire_field_size(owner, name);
    }
    return list;
}

/* ---- sizes ---- */

static void measure(struct walk *w, const struct entries *list)
{
    const struct wire_list_level *level = &w->rule->levels[list->depth];
    if (list->depth + 1 == WIRE_LIST_LEVELS_MAX || level[1].list == NULL) {
        w->entries += (size_t)list->count;
        return;
    }
    const char *key = level->keys[level->keys[1] != NULL];
    bool has_name = key != NULL && wire_field_type(list->item, key) == WIRE_STRING;
    for (int32_t i = 0; i < list->count; i++) {
        char *entry = list->items + (size_t)i * list->size;
        struct entries below = entries_of(w, list->depth + 1, list->item, entry);
        if (below.count <= 0) {
            w->entries++;
            continue;
        }
        size_t len = has_name ? ((struct slice *)wire_field_at(list->item, entry, key))->len : 0;
        w->implied_bytes += len > WIRE_LIST_LONG_NAME_BYTES ? len * (size_t)below.count : 0;
        measure(w, &below);
    }
}

/* ---- repeats ---- */

static void put_value(struct buf *key, enum wire_type type, const void *value)
{
    if (type == WIRE_STRING) {
        const struct slice *text = value;
        buf_put_i32(key, (int32_t)text->len);
        buf_put_slice(key, *text);
    } else {
        buf_put(key, value, wire_element_size(type, NULL));
    }
}

static struct name *name_of(struct walk *w, const struct entries *list, const void *entry,
                            size_t above)
{
    const struct wire_list_level *level = &w->rule->levels[list->depth];
    buf_reset(&w->key);
    buf_put(&w->key, &above, sizeof above);
    if (list->item == NULL) {
        put_value(&w->key, wire_field_type(list->owner, level->list), entry);
    }
    for (size_t i = 0; i < ARRAY_LEN(level->keys) && level->keys[i] != NULL; i++) {
        enum wire_type type = wire_field_type(list->item, level->keys[i]);
        const void *value = wire_field_at(list->item, entry, level->keys[i]);
        put_value(&w->key, type, value);
        if (type == WIRE_UUID && !uuid_is_zero(*(const struct uuid *)value)) {
            break;
        }
    }
    struct name *name = map_get(&w->names, buf_slice(&w->key));
    if (name == NULL) {
        name = ARENA_NEW(&w->arena, struct name);
        name->number = w->names.count + 1;
        map_put(&w->names, arena_dup(&w->arena, buf_slice(&w->key)), name);
    }
    return name;
}

static bool count_mention(struct walk *w, struct name *name)
{
    name->mentions++;
    w->repeats += name->mentions > 1;
    w->excess += name->mentions > WIRE_LIST_MENTIONS_FREE;
    return true;
}

/* After all mentions were counted. */
static bool is_chosen_mention(struct walk *w, struct name *name)
{
    if (w->rule->repeats == WIRE_REPEATS_LAST || w->rule->repeats == WIRE_REPEATS_MERGED) {
        return --name->mentions == 0;
    }
    bool is_first = name->mentions > 0;
    name->mentions = 0;
    return is_first;
}

/* Keeps the innermost entries that `keeps` accepts, and those above them. False: none is left. */
static bool filter(struct walk *w, const struct entries *list, size_t above,
                   bool (*keeps)(struct walk *w, struct name *name))
{
    int32_t kept = 0;
    for (int32_t i = 0; i < list->count; i++) {
        char *entry = list->items + (size_t)i * list->size;
        struct name *name = name_of(w, list, entry, above);
        struct entries below = entries_of(w, list->depth + 1, list->item, entry);
        if (below.count > 0 ? filter(w, &below, name->number, keeps) : keeps(w, name)) {
            memmove(list->items + (size_t)kept++ * list->size, entry, list->size);
        }
    }
    wire_field_set_list(list->owner, list->in, w->rule->levels[list->depth].list, list->items,
                        kept);
    return kept > 0;
}

/* False: there are too many. They are removed then too, so that the refusal is short. */
static bool check_repeats(struct walk *w, const struct entries *list)
{
    bool refuses = w->rule->repeats == WIRE_REPEATS_LIMITED;
    bool is_limited = refuses || w->rule->repeats == WIRE_REPEATS_MERGED;
    if (w->rule->repeats == WIRE_REPEATS_PASS ||
        w->entries <= (is_limited ? WIRE_LIST_REPEATS_MAX : 1)) {
        return true;
    }
    (void)filter(w, list, 0, count_mention);
    bool has_too_many = is_limited ? w->excess > WIRE_LIST_REPEATS_MAX : w->repeats > 0;
    if (has_too_many) {
        (void)filter(w, list, 0, is_chosen_mention);
        w->entries -= w->repeats;
    }
    map_fini(&w->names);
    arena_fini(&w->arena);
    buf_fini(&w->key);
    return !(refuses && has_too_many);
}

/* ---- the request ---- */

/* NULL, or why the request is refused. */
static const char *apply_rule(struct walk *w, void *body, struct arena *arena)
{
    const char *name = w->rule->levels[0].list;
    struct entries list = entries_of(w, 0, wire_request(w->rule->api), body);
    if (list.count <= 0) {
        return NULL;
    }
    measure(w, &list);
    if (w->implied_bytes > WIRE_LIST_IMPLIED_BYTES_MAX) {
        return arena_printf(arena, "%s has too many entries under names of more than %d bytes.",
                            name, WIRE_LIST_LONG_NAME_BYTES);
    }
    if (w->entries <= WIRE_LIST_ENTRIES_MAX && !check_repeats(w, &list)) {
        return arena_printf(arena, "%s has more than %d repeated entries. Name each once.", name,
                            WIRE_LIST_REPEATS_MAX);
    }
    int32_t max = w->rule->entries_max > 0 ? w->rule->entries_max : WIRE_LIST_ENTRIES_MAX;
    return w->entries > (size_t)max
               ? arena_printf(arena, "%s has more than %" PRId32 " entries.", name, max)
               : NULL;
}

void *wire_lists_apply(const struct wire_header *header, void *body, size_t size,
                       struct arena *arena, const char **why)
{
    for (size_t i = 0; i < wire_list_rules_count && wire_list_rules[i].api <= header->api_key;
         i++) {
        const struct wire_list_rule *rule = &wire_list_rules[i];
        if (rule->api != header->api_key || rule->levels[0].list == NULL ||
            (rule->repeats == WIRE_REPEATS_PASS && size <= SMALL_REQUEST_BYTES)) {
            continue;
        }
        *why = apply_rule(&(struct walk){.rule = rule}, body, arena);
        if (*why != NULL) {
            struct wire_echo_saying saying = {header->api_version, ERR_INVALID_REQUEST,
                                              slice_str(*why), arena};
            return wire_refusal(header->api_key, body, &saying, false);
        }
    }
    return NULL;
}
