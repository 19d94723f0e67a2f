/* The state file; see state.h. */
#include "migrate/state.h"

#include <jansson.h>
#include <stdio.h>

#include "store/fs/cause.h"
#include "store/store.h"

enum { VERSION = 1, STATE_BYTES_MAX = 1 << 20, PATH_BYTES_MAX = 4096 };

#define STATE_FILE "state.json"

static const char *const names[] = {
    [MIGRATE_NOT_BEGUN] = "not begun",     [MIGRATE_COPYING] = "copying",
    [MIGRATE_COPIED] = "copied",           [MIGRATE_ROLLING_BACK] = "rolling back",
    [MIGRATE_ROLLED_BACK] = "rolled back", [MIGRATE_FINALIZED] = "finalized"};

const char *migrate_stage_name(enum migrate_stage stage)
{
    return names[stage];
}

/* ---- reading ---- */

static struct slice text_of(const json_t *root, const char *name, struct arena *arena)
{
    const json_t *text = json_object_get(root, name);
    return json_is_string(text)
               ? arena_dup(arena, slice_of(json_string_value(text), json_string_length(text)))
               : SLICE_NULL;
}

static struct slice *texts_of(const json_t *root, const char *name, struct arena *arena,
                              size_t *count)
{
    const json_t *array = json_object_get(root, name);
    struct slice *items = ARENA_ARRAY(arena, json_array_size(array) + 1, struct slice);
    for (*count = 0; *count < json_array_size(array); (*count)++) {
        const json_t *text = json_array_get(array, *count);
        items[*count] = json_is_string(text) ? arena_dup(arena, slice_str(json_string_value(text)))
                                             : slice_str("");
    }
    return items;
}

static bool read_state(const json_t *root, struct arena *arena, struct migrate_state *out)
{
    struct slice stage = text_of(root, "stage", arena);
    *out = (struct migrate_state){.attempt = text_of(root, "attempt", arena),
                                  .cluster_id = text_of(root, "cluster", arena),
                                  .zookeeper = text_of(root, "zookeeper", arena),
                                  .config = text_of(root, "zookeeperConfig", arena),
                                  .jaas = text_of(root, "jaas", arena),
                                  .login = text_of(root, "zookeeperLogin", arena)};
    out->brokers = texts_of(root, "brokers", arena, &out->broker_count);
    out->controllers = texts_of(root, "controllers", arena, &out->controller_count);
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        if (slice_eq_str(stage, names[i])) {
            out->stage = (enum migrate_stage)i;
            return json_integer_value(json_object_get(root, "version")) == VERSION &&
                   !slice_is_null(out->attempt) && !slice_is_null(out->cluster_id);
        }
    }
    return false;
}

enum err migrate_state_read(const struct store_fs *fs, const char *dir, struct arena *arena,
                            struct migrate_state *out, struct buf *why)
{
    struct buf text = {0};
    const char *path = arena_printf(arena, "%s/" STATE_FILE, dir);
    enum err e = store_fs_read_file(fs, path, STATE_BYTES_MAX, &text);
    *out = (struct migrate_state){.stage = MIGRATE_NOT_BEGUN};
    if (e == ERR_NONE) {
        json_t *root = json_loadb((const char *)buf_slice(&text).data, text.len, 0, NULL);
        if (!read_state(root, arena, out)) {
            buf_printf(why,
                       "%s is not a migration state that this version knows: restore it, or name "
                       "another directory with --state",
                       path);
            e = ERR_CORRUPT;
        }
        json_decref(root);
    } else if (e == ERR_NOT_FOUND) {
        e = ERR_NONE;
    } else {
        buf_printf(why, "%s cannot be read: %s", path, store_cause(e));
    }
    buf_fini(&text);
    return e;
}

/* ---- writing ---- */

static json_t *text_json(struct slice text)
{
    return slice_is_null(text) ? json_null() : json_stringn((const char *)text.data, text.len);
}

static json_t *texts_json(const struct slice *items, size_t count)
{
    json_t *array = json_array();
    for (size_t i = 0; i < count; i++) {
        json_array_append_new(array, text_json(items[i]));
    }
    return array;
}

/* With its name in the directory above, so that it survives a power cut. */
static enum err make_dir(const struct store_fs *fs, const char *dir)
{
    char parent[PATH_BYTES_MAX];
    const char *slash = strrchr(dir, '/');
    enum err e = store_fs_mkdir(fs, dir);
    if (e != ERR_NONE) {
        return e == ERR_EXISTS ? ERR_NONE : e;
    }
    int len = slash == NULL ? 1 : slash == dir ? 1 : (int)(slash - dir);
    snprintf(parent, sizeof parent, "%.*s", len, slash == NULL ? "." : dir);
    return store_fs_sync_dir(fs, parent);
}

static enum err write_file(const struct store_fs *fs, const char *dir, const char *name,
                           struct slice text, struct buf *why)
{
    char path[PATH_BYTES_MAX];
    struct store_error problem = {""};
    snprintf(path, sizeof path, "%.*s/%s", PATH_BYTES_MAX - 32, dir, name);
    enum err e = make_dir(fs, dir);
    if (e != ERR_NONE) {
        (void)store_fail_errno(&problem, e, "make", dir);
    } else if ((e = store_fs_write_file(fs, path, text, true)) != ERR_NONE) {
        (void)store_fail_errno(&problem, e, "write", path);
    }
    buf_put_str(why, problem.text);
    return e;
}

enum err migrate_state_write(const struct store_fs *fs, const char *dir,
                             const struct migrate_state *state, struct buf *why)
{
    json_t *root = json_pack(
        "{s:i, s:s, s:o, s:o, s:o, s:o, s:o}", "version", VERSION, "stage", names[state->stage],
        "attempt", text_json(state->attempt), "cluster", text_json(state->cluster_id), "zookeeper",
        text_json(state->zookeeper), "brokers", texts_json(state->brokers, state->broker_count),
        "controllers", texts_json(state->controllers, state->controller_count));
    json_object_set_new(root, "zookeeperConfig", text_json(state->config));
    json_object_set_new(root, "jaas", text_json(state->jaas));
    json_object_set_new(root, "zookeeperLogin", text_json(state->login));
    size_t size = json_dumpb(root, NULL, 0, JSON_INDENT(2));
    struct buf text = {0};
    text.len = json_dumpb(root, (char *)buf_room(&text, size + 1), size, JSON_INDENT(2));
    buf_put_str(&text, "\n");
    enum err e = write_file(fs, dir, STATE_FILE, buf_slice(&text), why);
    buf_fini(&text);
    json_decref(root);
    return e;
}

enum err migrate_state_keep_tree(const struct store_fs *fs, const char *dir, struct slice text,
                                 struct buf *why)
{
    return write_file(fs, dir, MIGRATE_TREE_FILE, text, why);
}
