/* See retire.h. */
#include "migrate/retire.h"

#include "store/store.h"

bool migrate_log_is_older(const struct migrate_log_end *a, const struct migrate_log_end *b)
{
    return a->epoch != b->epoch ? a->epoch < b->epoch : a->offset < b->offset;
}

static bool would_vote(const struct node_voter *voter, const struct migrate_log_end *own,
                       const struct migrate_log_end *known, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (known[i].id == voter->id && (uuid_is_zero(voter->directory_id) ||
                                         uuid_eq(voter->directory_id, known[i].directory_id))) {
            return !migrate_log_is_older(own, &known[i]);
        }
    }
    return false;
}

bool migrate_log_is_elected(const struct migrate_log_end *own,
                            const struct node_survey_voters *voters,
                            const struct migrate_log_end *known, size_t count)
{
    int votes = 0;
    for (int i = 0; i < voters->count; i++) {
        votes += would_vote(&voters->items[i], own, known, count);
    }
    return 2 * votes > voters->count;
}

/* ---- the directory ---- */

const char *migrate_retired_dir(const char *dir, struct slice attempt, struct arena *arena)
{
    return arena_printf(arena, "%s/retired.%.*s", dir, SLICE_ARG(attempt));
}

static enum err move_meta(const struct store_fs *fs, const char *from, const char *to,
                          struct buf *why)
{
    struct arena arena = {0};
    const char *file = arena_printf(&arena, "%s/" STORE_META_FILE, from);
    enum err e = store_fs_exists(fs, to) ? ERR_NONE : store_fs_mkdir(fs, to);
    if (e == ERR_NONE && store_fs_exists(fs, file)) {
        e = store_fs_rename(fs, file, arena_printf(&arena, "%s/" STORE_META_FILE, to));
    }
    e = e == ERR_NONE ? store_fs_sync_dir(fs, to) : e;
    e = e == ERR_NONE ? store_fs_sync_dir(fs, from) : e;
    if (e != ERR_NONE) {
        struct store_error problem = {""};
        (void)store_fail_errno(&problem, e, "move", file);
        buf_put_str(why, problem.text);
    }
    arena_fini(&arena);
    return e;
}

enum err migrate_retire(const struct store_fs *fs, const char *dir, struct slice attempt,
                        struct buf *why)
{
    struct arena arena = {0};
    enum err e = move_meta(fs, dir, migrate_retired_dir(dir, attempt, &arena), why);
    arena_fini(&arena);
    return e;
}

enum err migrate_reinstate(const struct store_fs *fs, const char *dir, struct slice attempt,
                           struct buf *why)
{
    struct arena arena = {0};
    const char *retired = migrate_retired_dir(dir, attempt, &arena);
    enum err e = store_fs_exists(fs, retired) ? move_meta(fs, retired, dir, why) : ERR_NONE;
    if (e == ERR_NONE) {
        (void)!store_fs_rmdir(fs, retired);
    }
    arena_fini(&arena);
    return e;
}
