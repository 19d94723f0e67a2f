/* APPEND and SUBTRACT on lists; see config_change.h. */
#include "metadata/settings/config_change.h"

#include "base/buf.h"
#include "base/text.h"
#include "metadata/settings/lines.h"
#include "metadata/settings/rows.h"

const char *metadata_config_providers_refusal(const struct metadata_image *image,
                                              struct slice broker,
                                              const struct metadata_config_change *changes,
                                              size_t count)
{
    const struct metadata_config_resource *all =
        metadata_config_resource(image, METADATA_CONFIG_BROKER, broker);
    size_t stored = 0;
    size_t deleted = 0;
    bool is_changed = false;
    for (size_t i = 0; all != NULL && i < all->count; i++) {
        stored += text_has(all->entries[i].name, SETTINGS_PROVIDERS);
    }
    for (const struct metadata_config_change *c = changes; c < changes + count; c++) {
        if (!text_has(c->name, SETTINGS_PROVIDERS)) {
            continue;
        }
        struct slice now = metadata_config_get(image, METADATA_CONFIG_BROKER, broker, c->name);
        if (c->op == METADATA_CONFIG_DELETE) {
            deleted += !slice_is_null(now);
        } else {
            is_changed |= c->op != METADATA_CONFIG_SET || !slice_eq(c->value, now);
        }
    }
    return is_changed || (deleted > 0 && deleted < stored)
               ? "Only a node's file defines config providers. Stored " SETTINGS_PROVIDERS
                 " settings can only be deleted, all in one request."
               : NULL;
}

struct slice metadata_config_list_start(const struct metadata_image *image, struct slice broker,
                                        struct slice name)
{
    struct slice value = metadata_config_get(image, METADATA_CONFIG_BROKER, broker, name);
    if (slice_is_null(value)) {
        value = metadata_config_get(image, METADATA_CONFIG_BROKER, slice_str(""), name);
    }
    const struct setting *row = settings_find_prefixed(SETTINGS_SERVER, name);
    return slice_is_null(value) && row != NULL ? slice_str(row->default_text) : value;
}

static bool list_has(struct slice list, struct slice wanted)
{
    struct slice item;
    while (settings_next_item(&list, &item)) {
        if (slice_cmp(item, wanted) == 0) {
            return true;
        }
    }
    return false;
}

/* Appends the items of `list` that are neither in `except` nor in `out` already. */
static void put_items(struct buf *out, struct slice list, struct slice except)
{
    struct slice item;
    while (settings_next_item(&list, &item)) {
        if (list_has(except, item) || list_has(buf_slice(out), item)) {
            continue;
        }
        if (out->len > 0) {
            buf_put(out, ",", 1);
        }
        buf_put_slice(out, item);
    }
}

struct slice metadata_config_change_list(const struct metadata_config_change *change,
                                         struct slice now, struct arena *arena)
{
    struct buf text = {0};
    if (change->op == METADATA_CONFIG_APPEND) {
        put_items(&text, now, SLICE_NULL);
        put_items(&text, change->value, SLICE_NULL);
    } else {
        put_items(&text, now, change->value);
    }
    return arena_take(arena, &text);
}
