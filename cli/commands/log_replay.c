/* craft log replay: applies and removes the journal that a crash has left in a log directory. */
#include "cli/frame/cli.h"
#include "store/store.h"

static enum err replay_dir(const char *dir, struct store_replay *replay, struct store_error *why)
{
    const struct store_fs *fs = store_fs_posix();
    struct store_meta meta;
    int lock = -1;
    enum err e = store_meta_read(fs, dir, &meta, why);
    store_meta_fini(&meta);
    if (e == ERR_NOT_FOUND) {
        return store_fail(why, e, "%s has no " STORE_META_FILE "; name a directory of log.dirs",
                          dir);
    }
    TRY(e);
    TRY(store_lock(fs, dir, &lock, why));
    e = store_journal_replay(fs, dir, replay, why);
    store_fs_close(fs, lock);
    return e;
}

static void run(struct cli *cli)
{
    for (int i = 0; i < cli->args.word_count; i++) {
        const char *dir = cli->args.words[i];
        struct store_replay replay = {.skip_damage = cli_has(cli, "skip-damage")};
        struct store_error why = {""};
        if (replay_dir(dir, &replay, &why) != ERR_NONE) {
            cli_complain(cli, "%s", why.text);
            continue;
        }
        const char *result = replay.damaged     ? "damaged"
                             : replay.discarded ? "discarded"
                             : replay.found     ? "replayed"
                                                : "none";
        TABLE_ROW(&cli->out, dir, result, (int64_t)replay.segments, (int64_t)replay.bytes);
    }
}

static const struct args_option options[] = {
    ARGS_FLAG("skip-damage", "restore what is intact of a damaged journal and lose the rest"), {0}};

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
            "be stopped. Run it\nas the user who owns the directory.",
    .examples = "craft log replay /var/lib/craft/data",
    .options = options,
    .columns = columns,
    .run = run,
};
