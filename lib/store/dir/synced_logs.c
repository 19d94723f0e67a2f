/* See synced_logs.h. */
#include "store/dir/synced_logs.h"

#include "base/arena.h"
#include "store/dir/meta.h"

enum err store_synced_logs_remove(const struct store_fs *fs, const char *inside)
{
    struct arena arena = {0};
    const char *slash = strrchr(inside, '/');
    ASSERT(slash != NULL);
    const char *root = arena_printf(&arena, "%.*s/", (int)(slash - inside), inside);
    enum err e = store_fs_unlink(fs, arena_printf(&arena, "%s" STORE_SYNCED_LOGS_FILE, root));
    if (e == ERR_NONE || e == ERR_NOT_FOUND) { /* another thread may not have synced yet */
        e = store_fs_sync_dir(fs, root);
    }
    arena_fini(&arena);
    return e;
}
