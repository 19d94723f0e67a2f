/* A log that begins with a state; see format_state.h. */
#include "daemon/format/format_state.h"

#include <stdio.h>

#define LOG_DIR "__cluster_metadata-0"
#define BOOTSTRAP_FILE "bootstrap.checkpoint"

enum { PATH_BYTES_MAX = 4096 };

static const char *path_in(const char *dir, const char *name, char out[PATH_BYTES_MAX])
{
    snprintf(out, PATH_BYTES_MAX, "%.*s/%s", PATH_BYTES_MAX - 64, dir, name);
    return out;
}

enum err format_state_write(const struct store_fs *fs, const char *dir,
                            const struct node_snapshot_contents *state, struct store_error *why)
{
    char log_dir[PATH_BYTES_MAX];
    enum err e = store_fs_mkdir(fs, path_in(dir, LOG_DIR, log_dir));
    if (e != ERR_NONE && e != ERR_EXISTS) {
        return store_fail_errno(why, e, "make", log_dir);
    }
    TRY(node_snapshot_create(fs, log_dir, state, why));
    e = store_fs_sync_dir(fs, dir);
    return e == ERR_NONE ? e : store_fail_errno(why, e, "sync", dir);
}

static void note_segment(void *arg, const char *name)
{
    const char *dot = strrchr(name, '.');
    bool *found = arg;
    *found = *found || (dot != NULL && strcmp(dot, ".log") == 0);
}

bool format_state_is_unused(const struct store_fs *fs, const char *dir)
{
    char path[PATH_BYTES_MAX];
    bool has_log = false;
    enum err e = store_fs_list(fs, path_in(dir, LOG_DIR, path), note_segment, &has_log);
    return !store_fs_exists(fs, path_in(dir, STORE_META_FILE, path)) && !has_log &&
           (e == ERR_NONE || e == ERR_NOT_FOUND);
}

enum err format_state_forget(const struct store_fs *fs, const char *dir)
{
    char path[PATH_BYTES_MAX];
    TRY(store_fs_remove_tree(fs, path_in(dir, LOG_DIR, path)));
    enum err e = store_fs_unlink(fs, path_in(dir, BOOTSTRAP_FILE, path));
    return e == ERR_NOT_FOUND ? ERR_NONE : e;
}
