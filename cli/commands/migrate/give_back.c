/* See give_back.h. */
#include "cli/commands/migrate/give_back.h"

#include <stdio.h>

#include "store/store.h"

#define METADATA_LOG "__cluster_metadata-0"

/* ---- ZooKeeper ---- */

void give_back_metadata(struct migration *m, const struct metadata_image *quorum)
{
    struct cli *cli = m->cli;
    struct migrate_changes changes = {.items = NULL};
    struct migrate_findings lost = {.items = NULL};
    struct buf out = {0};
    migrate_back(&m->tree, m->image, quorum, &changes, &lost);
    if (migrate_zookeeper_write(m->zookeeper, changes.items, changes.count, &cli->why) !=
        ERR_NONE) {
        cli_fail(cli, "%.*s. ZooKeeper is partly written: run this again",
                 SLICE_ARG(buf_slice(&cli->why)));
    }
    buf_printf(&out, "wrote %zu znodes\n", changes.count);
    (void)migration_print(&lost, MIGRATE_LOSS, "To be told to Apache Kafka again", &out);
    cli_print(cli, &out);
    migrate_changes_fini(&changes);
    migrate_findings_fini(&lost);
    migration_read(m);
    if (m->image != NULL) {
        migrate_compare_back(m->image, quorum, &m->findings);
    }
    if (migration_print(&m->findings, MIGRATE_STOP, "Differences", &out) > 0) {
        cli_fail(cli, "ZooKeeper is written, but stays guarded%.*s", SLICE_ARG(buf_slice(&out)));
    }
}

/* ---- the brokers' directories ---- */

struct cleaning {
    struct migration *m;
    size_t removed;
    enum err error;
};

/* Topics without an id in ZooKeeper get one from Apache Kafka, which must not find ours. */
static void forget_id(void *arg, const char *path, const struct store_dir_name *name)
{
    struct cleaning *c = arg;
    const char *topic = arena_printf(&c->m->cli->arena, "/brokers/topics/%s", name->topic);
    const struct migrate_znode *znode = migrate_tree_at(&c->m->tree, topic);
    if (name->kind == STORE_DIR_PARTITION && znode != NULL && !migrate_has_topic_id(znode)) {
        const char *file = arena_printf(&c->m->cli->arena, "%s/" STORE_PARTITION_META_FILE, path);
        enum err e = store_fs_unlink(store_fs_posix(), file);
        c->removed += e == ERR_NONE;
        c->error = e == ERR_NONE || e == ERR_NOT_FOUND ? c->error : e;
    }
}

void give_back_dir(struct migration *m, const char *dir)
{
    const struct store_fs *fs = store_fs_posix();
    struct cleaning c = {m, 0, ERR_NONE};
    struct store_replay replay = {.skip_damage = false};
    struct store_error problem = {""};
    if (store_journal_replay(fs, dir, &replay, &problem) != ERR_NONE) {
        cli_complain(m->cli, "%s", problem.text);
        return;
    }
    enum err e = store_dir_scan(fs, dir, forget_id, &c);
    e = e == ERR_NONE ? c.error : e;
    if (e == ERR_NONE) {
        e = store_fs_unlink(fs, arena_printf(&m->cli->arena, "%s/" STORE_METADATA_MARK_FILE, dir));
        e = e == ERR_NOT_FOUND ? ERR_NONE : e;
    }
    if (e == ERR_NONE) {
        e = store_fs_remove_tree(fs, arena_printf(&m->cli->arena, "%s/" METADATA_LOG, dir));
    }
    if (e != ERR_NONE) {
        cli_complain(m->cli, "%s: %s", dir, err_text(e));
        return;
    }
    printf("%s: without the log of craft's controllers%s\n", dir,
           c.removed > 0 ? ", and without the ids of topics that have none in ZooKeeper" : "");
}

void give_back_dirs(struct migration *m)
{
    for (size_t i = 0; i < m->broker_count; i++) {
        for (char **dir = m->brokers[i].log_dirs; *dir != NULL; dir++) {
            give_back_dir(m, *dir);
        }
    }
}
