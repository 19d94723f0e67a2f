/* Recognizes the states of logs by the calls on their disk; see aim.h. */
#include <stdio.h>

#include "tests/sim/cluster/aim.h"
#include "tests/sim/cluster/check/check.h"

/* A change of /ROOT/LOG/FILE, /ROOT/LOG or /ROOT/FILE. */
struct site {
    const struct sim_machine *m;
    const struct sim_change *change;
    char root[SIM_WINDOW_PATH_MAX];
    char parent[SIM_WINDOW_PATH_MAX];
};

/* ---- states ---- */

static bool is_call(const struct site *s, enum sim_op op, const char *suffix)
{
    return s->change->op == op && sim_ends_with(s->change->path, suffix);
}

static bool is_renamed_from(const struct site *s, const char *suffix)
{
    return s->change->op == SIM_OP_RENAME && sim_ends_with(s->change->from, suffix);
}

static bool has_file(const struct site *s, const char *dir, const char *suffix)
{
    bool found = false;
    struct store_names names = sim_list_dir(s->m, dir);
    for (size_t i = 0; i < names.count; i++) {
        found = found || sim_ends_with(names.at[i], suffix);
    }
    store_names_fini(&names);
    return found;
}

static bool is_roll(const struct site *s)
{
    return is_call(s, SIM_OP_OPEN, ".log") && has_file(s, s->parent, ".log");
}

/* The metadata log also truncates the zeroes that it writes ahead. */
static bool removes_batch(const struct site *s)
{
    enum { MAGIC_AT = 16 };
    uint8_t magic = 0;
    size_t got = 0;
    sim_disk_observe(s->m->disk, true);
    enum err e = sim_fs_read(s->m->world->fs, s->change->fd, store_room(&magic, 1),
                             s->change->size + MAGIC_AT, &got);
    sim_disk_observe(s->m->disk, false);
    return e == ERR_NONE && magic != 0;
}

static bool is_truncation(const struct site *s)
{
    return is_call(s, SIM_OP_UNLINK, ".log") ||
           (is_call(s, SIM_OP_TRUNCATE, ".log") && removes_batch(s));
}

static bool is_swap(const struct site *s)
{
    return is_call(s, SIM_OP_RENAME, ".log.swap") || is_renamed_from(s, ".log.swap") ||
           (is_renamed_from(s, ".log") && has_file(s, s->parent, ".swap"));
}

static bool is_move(const struct site *s)
{
    return is_renamed_from(s, "-future");
}

static bool is_trim(const struct site *s)
{
    return is_renamed_from(s, ".log") && is_call(s, SIM_OP_RENAME, ".deleted") && !is_swap(s);
}

static bool is_flush(const struct site *s)
{
    return is_call(s, SIM_OP_SYNC, ".log");
}

static bool is_checkpoint(const struct site *s)
{
    return is_call(s, SIM_OP_RENAME, "-checkpoint");
}

static bool is_snapshot(const struct site *s)
{
    return is_call(s, SIM_OP_OPEN, ".snapshot") || is_call(s, SIM_OP_RENAME, ".snapshot") ||
           is_call(s, SIM_OP_RENAME, ".checkpoint");
}

static bool is_replay(const struct site *s)
{
    return is_call(s, SIM_OP_WRITE, ".log") && s->m->journal_life != s->m->life &&
           has_file(s, s->root, ".journal");
}

static const struct {
    bool (*begins)(const struct site *s);
    const char *sync_suffix;
    uint32_t sync_ops;
} states[SIM_STATES] = {
    [SIM_STATE_ROLL] = {is_roll, ".log", SIM_OP_SYNC},
    [SIM_STATE_TRUNCATION] = {is_truncation, ".log", SIM_OP_SYNC},
    [SIM_STATE_SWAP] = {is_swap, "", SIM_OP_SYNC_DIR},
    [SIM_STATE_MOVE] = {is_move, "", SIM_OP_SYNC_DIR},
    [SIM_STATE_TRIM] = {is_trim, "", SIM_OP_SYNC_DIR},
    [SIM_STATE_FLUSH] = {is_flush, "", SIM_OP_SYNC | SIM_OP_SYNC_DIR},
    [SIM_STATE_CHECKPOINT] = {is_checkpoint, "", SIM_OP_SYNC_DIR},
    [SIM_STATE_SNAPSHOT] = {is_snapshot, "", SIM_OP_SYNC_DIR},
    [SIM_STATE_REPLAY] = {is_replay, ".log", SIM_OP_SYNC},
};

/* ---- kinds ---- */

static uint32_t kinds_of_topic(const struct sim_machine *m, const struct metadata_topic *topic)
{
    if (sim_is_internal(topic)) {
        return 1U << SIM_LOG_COORDINATOR;
    }
    struct settings_view view = {.settings = m->settings,
                                 .image = sim_checks_image(m->world->checks),
                                 .broker_id = m->node_id};
    bool compacted = settings_topic_has(&view, topic->name, "cleanup.policy", "compact");
    bool tiered = settings_topic_has(&view, topic->name, "remote.storage.enable", "true");
    bool synced = settings_topic_long(&view, topic->name, "flush.messages") < INT64_MAX ||
                  settings_topic_long(&view, topic->name, "flush.ms") < INT64_MAX;
    uint32_t kinds = (compacted ? 1U << SIM_LOG_COMPACTED : 0) |
                     (tiered ? 1U << SIM_LOG_TIERED : 0) | (synced ? 1U << SIM_LOG_SYNCED : 0);
    return kinds != 0 ? kinds : 1U << SIM_LOG_PLAIN;
}

/* `name` begins with TOPIC-N. A directory with a suffix, such as -delete, has no kind. */
static uint32_t kinds_of_log(const struct sim_machine *m, const char *name)
{
    const char *dash = memrchr(name, '-', strcspn(name, "/"));
    struct slice topic_name = slice_of(name, dash == NULL ? 0 : (size_t)(dash - name));
    if (slice_eq_str(topic_name, "__cluster_metadata")) {
        return 1U << SIM_LOG_METADATA;
    }
    const struct metadata_topic *topic =
        metadata_topic_by_name(sim_checks_image(m->world->checks), topic_name);
    return topic == NULL ? 0 : kinds_of_topic(m, topic);
}

/* The checkpoint files of a log directory cover all its logs but the metadata log. */
static uint32_t kinds_in_root(const struct site *s)
{
    uint32_t kinds = 0;
    struct store_names names = sim_list_dir(s->m, s->root);
    for (size_t i = 0; i < names.count; i++) {
        kinds |= kinds_of_log(s->m, names.at[i]);
    }
    store_names_fini(&names);
    return kinds & ~(1U << SIM_LOG_METADATA);
}

/* ---- windows ---- */

bool sim_window_opens(const struct sim_machine *m, const struct sim_change *change,
                      enum sim_state state, struct sim_window *out)
{
    const char *path = change->path;
    const char *log = strchr(path + 1, '/');
    const char *file = strrchr(path, '/');
    struct site s = {.m = m, .change = change};
    if (log == NULL) {
        return false;
    }
    ASSERT(file - path < SIM_WINDOW_PATH_MAX);
    memcpy(s.root, path, (size_t)(log - path));
    memcpy(s.parent, path, (size_t)(file - path));
    if (!states[state].begins(&s)) {
        return false;
    }
    bool is_shared = state == SIM_STATE_CHECKPOINT && log == file;
    out->kinds = is_shared ? kinds_in_root(&s) : kinds_of_log(m, log + 1);
    out->sync_ops = states[state].sync_ops;
    out->sync_suffix = states[state].sync_suffix;
    /* What follows a flush may be the commit that retires its entries in the journal. */
    snprintf(out->dir, sizeof out->dir, "%s", state == SIM_STATE_FLUSH ? s.root : s.parent);
    return true;
}

bool sim_window_covers(const struct sim_window *window, const char *path)
{
    size_t len = strlen(window->dir);
    return strncmp(path, window->dir, len) == 0 && (path[len] == '/' || path[len] == '\0');
}

bool sim_window_closes(const struct sim_window *window, enum sim_op op, const char *path)
{
    return (op & window->sync_ops) != 0 && sim_ends_with(path, window->sync_suffix);
}
