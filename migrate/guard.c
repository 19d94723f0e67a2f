/* The guard; see guard.h. */
#include "migrate/guard.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"
#include "migrate/guard_private.h"
#include "migrate/tree/check.h"
#include "migrate/tree/doc.h"

#define CONTROLLER "/controller"

/* ---- the value ---- */

void migrate_guard_reinstate(struct migrate_guard *guard, int32_t id)
{
    size_t kept = 0;
    for (size_t i = 0; i < guard->retired_count; i++) {
        if (guard->retired[i].id != id) {
            guard->retired[kept++] = guard->retired[i];
        }
    }
    guard->retired_count = kept;
}

void migrate_guard_retire(struct migrate_guard *guard, const struct migrate_log_end *end,
                          struct arena *arena)
{
    migrate_guard_reinstate(guard, end->id);
    struct migrate_log_end *all =
        ARENA_ARRAY(arena, guard->retired_count + 1, struct migrate_log_end);
    for (size_t i = 0; i < guard->retired_count; i++) {
        all[i] = guard->retired[i];
    }
    all[guard->retired_count++] = *end;
    guard->retired = all;
}

/* ---- reading ---- */

static const char *text_of(const json_t *object, const char *name)
{
    return json_string_value(json_object_get(object, name));
}

struct migrate_ids guard_read_ids(const json_t *array, struct arena *arena)
{
    struct migrate_ids ids = {NULL, 0};
    for (size_t i = 0; i < json_array_size(array); i++) {
        migrate_ids_add(&ids, (int32_t)json_integer_value(json_array_get(array, i)), arena);
    }
    return ids;
}

static void read_retired(json_t *array, struct migrate_guard *guard, struct arena *arena)
{
    for (size_t i = 0; i < json_array_size(array); i++) {
        struct migrate_log_end end;
        const char *directory;
        json_int_t offset;
        if (json_unpack(json_array_get(array, i), "{s:i, s:s, s:i, s:I}", "id", &end.id,
                        "directory", &directory, "epoch", &end.epoch, "offset", &offset) == 0 &&
            uuid_parse(slice_str(directory), &end.directory_id)) {
            end.offset = offset;
            migrate_guard_retire(guard, &end, arena);
        }
    }
}

static enum migrate_stage read_stage(const char *name)
{
    if (name == NULL || strcmp(name, migrate_stage_name(MIGRATE_COPIED)) == 0) {
        return MIGRATE_COPIED;
    }
    if (strcmp(name, migrate_stage_name(MIGRATE_COPYING)) == 0) {
        return MIGRATE_COPYING;
    }
    return strcmp(name, migrate_stage_name(MIGRATE_ROLLING_BACK)) == 0 ? MIGRATE_ROLLING_BACK
                                                                       : MIGRATE_FINALIZED;
}

struct migrate_guard migrate_guard_read(const struct migrate_tree *tree, struct arena *arena)
{
    struct migrate_guard guard = {.attempt = migrate_guard(tree, arena)};
    if (slice_is_null(guard.attempt)) {
        return guard;
    }
    json_t *root = doc_parse(migrate_tree_at(tree, CONTROLLER));
    const char *since = text_of(root, "timestamp");
    guard.stage = read_stage(text_of(root, "craftStage"));
    guard.controller_id = (int32_t)json_integer_value(json_object_get(root, "brokerid"));
    guard.since_ms = since == NULL ? 0 : strtoll(since, NULL, 10);
    guard.quorum = arena_dup(arena, slice_str(text_of(root, "craftQuorum")));
    guard.copied = guard_read_ids(json_object_get(root, "craftCopied"), arena);
    guard.checked = guard_read_ids(json_object_get(root, "craftChecked"), arena);
    guard.is_run = json_is_true(json_object_get(root, "craftRun"));
    guard.keeps_time_difference = !json_is_true(json_object_get(root, "craftTimeBounds"));
    read_retired(json_object_get(root, "craftRetired"), &guard, arena);
    json_decref(root);
    return guard;
}

/* ---- writing ---- */

json_t *guard_ids_json(const struct migrate_ids *ids)
{
    json_t *array = json_array();
    for (size_t i = 0; i < ids->count; i++) {
        json_array_append_new(array, json_integer(ids->items[i]));
    }
    return array;
}

json_t *guard_text_json(struct slice text)
{
    return slice_is_null(text) ? json_null() : doc_lossy_text(text);
}

char *guard_encode(const struct migrate_guard *guard)
{
    char since[24];
    json_t *retired = json_array();
    (void)snprintf(since, sizeof since, "%" PRId64, guard->since_ms);
    for (size_t i = 0; i < guard->retired_count; i++) {
        const struct migrate_log_end *end = &guard->retired[i];
        json_array_append_new(retired, json_pack("{s:i, s:s, s:i, s:I}", "id", end->id, "directory",
                                                 uuid_text(end->directory_id).text, "epoch",
                                                 end->epoch, "offset", (json_int_t)end->offset));
    }
    json_t *root =
        json_pack("{s:i, s:i, s:s, s:o, s:s}", "version", 1, "brokerid", guard->controller_id,
                  "timestamp", since, MIGRATE_GUARD_FIELD, guard_text_json(guard->attempt),
                  "craftStage", migrate_stage_name(guard->stage));
    json_object_set_new(root, "craftQuorum", guard_text_json(guard->quorum));
    json_object_set_new(root, "craftCopied", guard_ids_json(&guard->copied));
    json_object_set_new(root, "craftChecked", guard_ids_json(&guard->checked));
    json_object_set_new(root, "craftRetired", retired);
    json_object_set_new(root, "craftTimeBounds", json_boolean(!guard->keeps_time_difference));
    if (guard->is_run) {
        json_object_set_new(root, "craftRun", json_true());
    }
    char *text = json_dumps(root, JSON_COMPACT);
    json_decref(root);
    return text;
}

enum err migrate_guard_put(struct migrate_zookeeper *zookeeper, const struct migrate_guard *guard,
                           struct buf *why)
{
    char *text = guard_encode(guard);
    struct migrate_change change = {MIGRATE_MAKE, slice_str(CONTROLLER), slice_str(text)};
    enum err e = migrate_zookeeper_write(zookeeper, &change, 1, why);
    mem_free(text);
    return e;
}

enum err migrate_guard_update(struct migrate_zookeeper *zookeeper, const struct migrate_tree *tree,
                              const struct migrate_guard *guard, struct buf *why)
{
    const struct migrate_znode *znode = migrate_tree_at(tree, CONTROLLER);
    char *text = guard_encode(guard);
    enum err e = slice_eq_str(znode->data, text)
                     ? ERR_NONE
                     : migrate_zookeeper_replace(zookeeper, znode, slice_str(text), why);
    mem_free(text);
    return e;
}

enum err migrate_guard_remove(struct migrate_zookeeper *zookeeper, struct buf *why)
{
    struct migrate_change change = {MIGRATE_REMOVE, slice_str(CONTROLLER), SLICE_NULL};
    return migrate_zookeeper_write(zookeeper, &change, 1, why);
}
