/* craft log replay: applies and removes the journal that a crash has left in a log directory. */
#include "cli/frame/cli.h"
#include "cli/frame/node_user.h"
#include "store/store.h"

struct locked {
    const char *path;
    struct store_meta meta;
    int lock;
    bool acts_as_owner;
};

static enum err lock_dir(const char *dir, struct locked *out, struct store_error *why)
{
    const struct store_fs *fs = store_fs_posix();
    struct store_meta meta;
    enum err e = store_meta_read(fs, dir, &meta, why);
    *out = (struct locked){dir, meta, -1, false};
    out->meta.other = NULL;
    store_meta_fini(&meta);
    if (e == ERR_NOT_FOUND) {
        return store_fail(why, e, "%s has no " STORE_META_FILE "; name a directory of log.dirs",
                          dir);
    }
    TRY(e);
    return store_lock(fs, dir, &out->lock, why);
}

static void say_skipped(void *arg, const char *what)
{
    cli_say(arg, "%s", what);
}

static void replay_dir(struct cli *cli, const char *dir, const char *const *roots)
{
    struct store_replay replay = {.skip_damage = cli_has(cli, "skip-damage"),
                                  .roots = roots,
                                  .skipped = say_skipped,
                                  .arg = cli};
    struct store_error why = {""};
    if (store_journal_replay(store_fs_posix(), dir, &replay, &why) != ERR_NONE) {
        cli_complain(cli, "%s", why.text);
        return;
    }
    const char *result = replay.damaged ? "damaged" : replay.found ? "replayed" : "none";
    TABLE_ROW(&cli->out, dir, result, (int64_t)replay.segments, (int64_t)replay.bytes);
}

/* A partition may have been moved between the directories of one node. On another node, a partition
 * of that name is another replica. */
static const char *const *roots_of(struct cli *cli, const struct locked *dirs, size_t count,
                                   const struct store_meta *node)
{
    const char **roots = ARENA_ARRAY(&cli->arena, count + 1, const char *);
    size_t found = 0;
    for (size_t i = 0; i < count; i++) {
        if (dirs[i].meta.node_id == node->node_id &&
            strcmp(dirs[i].meta.cluster_id, node->cluster_id) == 0) {
            roots[found++] = dirs[i].path;
        }
    }
    roots[found] = NULL;
    return roots;
}

static void run(struct cli *cli)
{
    struct locked *dirs = ARENA_ARRAY(&cli->arena, (size_t)cli->args.word_count, struct locked);
    size_t count = 0;
    for (int i = 0; i < cli->args.word_count; i++) {
        struct store_error why = {""};
        bool is_owner = node_user_act_in(cli, cli->args.words[i]);
        if (lock_dir(cli->args.words[i], &dirs[count], &why) == ERR_NONE) {
            dirs[count].acts_as_owner = is_owner;
            count++;
        } else {
            cli_complain(cli, "%s", why.text);
        }
    }
    for (size_t i = 0; i < count; i++) {
        node_user_act_in(cli, dirs[i].acts_as_owner ? dirs[i].path : NULL);
        replay_dir(cli, dirs[i].path, roots_of(cli, dirs, count, &dirs[i].meta));
    }
    for (size_t i = 0; i < count; i++) {
        store_fs_close(store_fs_posix(), dirs[i].lock);
    }
}

static const struct args_option options[] = {
    ARGS_FLAG("skip-damage", "restore what is intact and fits its partition, and lose the rest"),
    {0}};

static const struct table_column columns[] = {{"DIRECTORY", "directory", TABLE_TEXT},
                                              {"JOURNAL", "journal", TABLE_TEXT},
                                              {"SEGMENTS", "segments", TABLE_NUMBER},
                                              {"BYTES", "bytes", TABLE_NUMBER},
                                              {0}};

const struct cli_verb cli_log_replay = {
    .name = "log replay",
    .words = "DIRECTORY…",
    .about = "Applies and removes the journal that a crash has left in a log directory",
    .more = "A broker does this by itself when it starts. Run it before Apache Kafka or an older "
            "release\nopens the directory: both refuse it while it has a journal. The broker must "
            "be stopped. Run it\nas root or as the broker's user. If a partition was moved, "
            "name both log directories.",
    .examples = "craft log replay /var/lib/craft/data",
    .options = options,
    .columns = columns,
    .run = run,
};
