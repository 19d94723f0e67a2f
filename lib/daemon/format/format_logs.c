/* Metadata logs that a controller would overlook; see format_logs.h. */
#include "daemon/format/format_logs.h"

#include "base/arena.h"
#include "daemon/format/format.h"
#include "raft/node/recover.h"
#include "store/store.h"

static const char *log_dir_of(const char *dir, struct arena *arena)
{
    return arena_printf(arena, "%s/__cluster_metadata-0", dir);
}

/* Damaged records count too. */
static bool holds_log(const struct store_fs *fs, const char *log_dir)
{
    struct node_survey log;
    struct store_error problem;
    (void)!node_survey_log(fs, log_dir, NULL, &log, &problem);
    return log.end_offset > 0 || log.snapshot.offset > 0 || log.unread_bytes > 0;
}

static bool names_voter(const struct format_logs *node, const char *log_dir, struct arena *arena)
{
    struct node_survey_voters voters;
    bool found = node_survey_read_voters(node->fs, log_dir, "", arena, &voters) != ERR_NONE;
    for (int i = 0; i < voters.count; i++) {
        found = found || voters.items[i].id == node->node_id;
    }
    return found;
}

enum err format_logs_check(const struct format_logs *node, struct buf *why)
{
    struct arena arena = {0};
    const char **dirs = daemon_format_dirs(node->settings, &arena);
    enum err e = ERR_NONE;
    for (int i = node->writes_voters ? 0 : 1; dirs[0] != NULL && dirs[i] != NULL; i++) {
        const char *log_dir = log_dir_of(dirs[i], &arena);
        if (!holds_log(node->fs, log_dir) || !(node->votes || names_voter(node, log_dir, &arena))) {
            continue;
        }
        if (i == 0) {
            buf_printf(why,
                       "%s holds a metadata log, but no " STORE_META_FILE
                       ": restore that file. craft log dump shows the log's topics; remove the "
                       "directory only if they are not needed",
                       dirs[0]);
            e = ERR_EXISTS;
        } else if (!holds_log(node->fs, log_dir_of(dirs[0], &arena))) {
            buf_printf(why,
                       "%s holds a metadata log, but this controller would begin an empty one in "
                       "%s: set metadata.log.dir=%s. craft log dump shows its topics; if they are "
                       "not needed, move it out of the log directories",
                       log_dir, dirs[0], dirs[i]);
            e = ERR_EXISTS;
        }
        break;
    }
    arena_fini(&arena);
    return e;
}
