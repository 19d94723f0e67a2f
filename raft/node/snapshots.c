/* Which snapshots a running node has: their files, and the list of them. */
#include "raft/node/snapshot.h"

#include <stdio.h>

#include "base/mem.h"
#include "raft/node/private.h"

/* ---- files ---- */

void node_snapshot_path(const struct node *node, struct raft_position place,
                        char path[NODE_PATH_MAX], char *part)
{
    node_snapshot_path_in(node->log_dir, place, path);
    if (part != NULL) {
        snprintf(part, NODE_PATH_MAX, "%.*s.part", NODE_PATH_MAX - 32, path);
    }
}

enum err node_snapshot_name_part(const struct store_fs *fs, const char *dir, const char *part,
                                 const char *path)
{
    enum err e = store_fs_rename(fs, part, path);
    /* An earlier attempt may have had no descriptor for the rest. */
    TRY(e == ERR_NOT_FOUND && store_fs_exists(fs, path) ? ERR_NONE : e);
    return store_fs_sync_dir(fs, dir);
}

struct removal {
    const struct store_fs *fs;
    char path[NODE_PATH_MAX];
};

static void run_remove(void *arg)
{
    struct removal *removal = arg;
    (void)!store_fs_unlink(removal->fs, removal->path);
    mem_free(removal);
}

void node_snapshots_unlink(struct node *node, const char *path)
{
    struct removal *removal = MEM_NEW(struct removal);
    removal->fs = node->options.fs;
    snprintf(removal->path, sizeof removal->path, "%s", path);
    net_work_on(node->snapshots.queue, run_remove, NULL, removal);
}

/* ---- the list ---- */

void node_snapshots_insert(struct node_snapshots *snapshots, const struct node_kept *kept)
{
    MEM_GROW(snapshots->kept, snapshots->count, snapshots->cap);
    int at = snapshots->count++;
    for (; at > 0 && snapshots->kept[at - 1].place.offset > kept->place.offset; at--) {
        snapshots->kept[at] = snapshots->kept[at - 1];
    }
    snapshots->kept[at] = *kept;
}

void node_snapshots_forget(struct node *node, int64_t before)
{
    struct node_snapshots *snapshots = &node->snapshots;
    int gone = 0;
    while (gone < snapshots->count && snapshots->kept[gone].place.offset < before) {
        char path[NODE_PATH_MAX];
        node_snapshot_path(node, snapshots->kept[gone++].place, path, NULL);
        node_snapshots_unlink(node, path);
    }
    snapshots->count -= gone;
    if (gone > 0) {
        memmove(snapshots->kept, snapshots->kept + gone,
                (size_t)snapshots->count * sizeof *snapshots->kept);
    }
}

void node_snapshots_installed(struct node *node)
{
    struct node_snapshots *snapshots = &node->snapshots;
    node_snapshots_insert(snapshots, &snapshots->download.kept);
    node_snapshots_forget(node, snapshots->download.kept.place.offset);
    node_load_wanted(node, snapshots->download.kept.place);
    node_voters_fini(&node->voter_records);
    if (snapshots->download.voters.len > 0) {
        node_voters_take(node, snapshots->download.kept.place.offset - 1,
                         buf_slice(&snapshots->download.voters));
    }
}

/* ---- what the owner gets in place of the log before it ---- */

void node_load_wanted(struct node *node, struct raft_position place)
{
    node->snapshots.load_wanted = true;
    node->snapshots.load_place = place;
}

bool node_snapshots_loading(const struct node *node)
{
    const struct node_snapshots *snapshots = &node->snapshots;
    return snapshots->load_wanted || snapshots->reader != NULL || snapshots->download.open;
}
