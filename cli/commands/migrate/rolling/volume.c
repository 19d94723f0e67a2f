/* The log directories between one kind of broker and the other; see rolling.h. */
#include <stdio.h>

#include "base/system.h"
#include "cli/commands/migrate/rolling/rolling.h"
#include "cli/frame/node_user.h"
#include "daemon/daemon.h"
#include "metadata/settings/unsupported.h"
#include "store/fs/cause.h"
#include "store/store.h"

/* Apache Kafka deletes expired segments every five minutes by default. */
enum { OVERDUE_MS = 60 * 60 * 1000 };

/* Its settings cannot be queried any more, and its command line may have had a longer retention. */
void rolling_check_retention(struct machine *machine)
{
    struct migration *m = machine->m;
    struct migrate_retention r = {.fs = store_fs_posix(),
                                  .broker = &m->brokers[0],
                                  .of_craft = machine->remote.settings,
                                  .tree = &m->tree,
                                  .image = m->image,
                                  .now_ms = system_wall_ms() - OVERDUE_MS,
                                  .skips_equal = true,
                                  .arena = &m->cli->arena};
    migrate_broker_set(&m->brokers[0], "log.retention.ms", "-1", &m->findings);
    migrate_retention_predict(&r);
    if (r.excess_bytes > 0) {
        migrate_find_unsupported(
            &m->findings, slice_str(r.example), "retention",
            arena_printf(r.arena,
                         "craft would delete %" PRIu64
                         " bytes that Apache Kafka has kept for over an hour longer. If it was "
                         "started with --override, set the same as variables",
                         r.excess_bytes),
            migration_ignored(m));
    }
}

/* ZooKeeper mode rejects version 1 of meta.properties. */
void rolling_take_dirs(struct machine *machine)
{
    struct slice cluster_id = machine->remote.cluster_id;
    for (char *const *dir = machine->dirs; *dir != NULL; dir++) {
        struct store_error problem = {""};
        struct store_meta meta;
        node_user_act_in(machine->cli, *dir);
        enum err e = store_meta_read(store_fs_posix(), *dir, &meta, &problem);
        if (e == ERR_NONE) {
            meta.version = 1;
            meta.is_taken = true;
            (void)snprintf(meta.cluster_id, sizeof meta.cluster_id, "%.*s", SLICE_ARG(cluster_id));
            e = store_meta_write(store_fs_posix(), *dir, &meta, &problem);
            store_meta_fini(&meta);
        }
        if (e != ERR_NONE) {
            cli_fail(machine->cli, "%s", problem.text);
        }
    }
    node_user_act_in(machine->cli, NULL);
}

struct scan {
    const struct metadata_image *quorum; /* NULL: it cannot be reached */
    const struct migrate_tree *tree;
    const struct metadata_image *own; /* of the broker's metadata log, or NULL */
    struct arena *arena;
    const char *stale; /* a line for each */
};

static bool is_current(const struct scan *scan, const char *name, struct uuid id)
{
    if (scan->quorum != NULL) {
        const struct metadata_topic *topic = metadata_topic_by_name(scan->quorum, slice_str(name));
        return topic != NULL && uuid_eq(id, topic->id);
    }
    const struct migrate_znode *znode =
        migrate_tree_at(scan->tree, arena_printf(scan->arena, "/brokers/topics/%s", name));
    return znode != NULL && (migrate_topic_id_verdict(id, znode) == MIGRATE_ID_CURRENT ||
                             (scan->own != NULL && migrate_topic_id_is_of(scan->own, id, znode)));
}

static void compare_id(void *arg, const char *path, const struct store_dir_name *name)
{
    struct scan *scan = arg;
    struct uuid id;
    if (name->kind == STORE_DIR_PARTITION && strcmp(name->topic, "__cluster_metadata") != 0 &&
        strcmp(name->topic, MIGRATE_STRAYS) != 0 &&
        store_partition_meta_read(store_fs_posix(), path, &id, NULL) == ERR_NONE &&
        !is_current(scan, name->topic, id)) {
        scan->stale = arena_printf(scan->arena, "%s\n  %s", scan->stale, path);
    }
}

/* Empty: there are none. */
static const char *find_stale(struct machine *machine, const struct metadata_image *quorum,
                              const struct metadata_image *own)
{
    struct scan scan = {quorum, &machine->m->tree, own, &machine->cli->arena, ""};
    for (char *const *dir = machine->dirs; *dir != NULL; dir++) {
        enum err e = store_dir_scan(store_fs_posix(), *dir, compare_id, &scan);
        if (e != ERR_NONE) {
            cli_say(machine->cli, "%s cannot be read: %s", *dir, store_cause(e));
        }
    }
    return scan.stale;
}

/* A znode may lack the id of a topic that the quorum has created. The broker's own metadata log
 * binds that id to the znode, which stays true however old the log is. */
static void need_current_without_quorum(struct machine *machine)
{
    struct migration *m = machine->m;
    struct local_controller own = {
        .dir = daemon_metadata_dir(machine->remote.settings, &m->cli->arena)};
    if (settings_is_ignored(migration_ignored(m), slice_str("topic-ids")) ||
        find_stale(machine, NULL, NULL)[0] == '\0') {
        return;
    }
    controller_read_log(m, &own);
    const char *stale = find_stale(machine, NULL, own.image);
    metadata_image_unref(own.image);
    if (stale[0] != '\0') {
        cli_fail(
            m->cli,
            "only the controllers know whether these logs belong to today's topics. Start them; "
            "or, if none was deleted while this broker was down, say --ignore topic-ids:%s",
            stale);
    }
}

/* Without topic ids, Apache Kafka would take such a log for that of a later topic of its name. */
void rolling_need_current_logs(struct machine *machine)
{
    struct migration *m = machine->m;
    struct local_controller quorum = {.image = NULL};
    if (!migrate_broker_has_metadata_log(store_fs_posix(), &m->brokers[0])) {
        return;
    }
    if (!migration_rolling_has_begun(m) || remote_fetch(&machine->remote, &quorum) != ERR_NONE) {
        buf_reset(&m->cli->why);
        need_current_without_quorum(machine);
        return;
    }
    const char *stale = find_stale(machine, quorum.image, NULL);
    metadata_image_unref(quorum.image);
    if (stale[0] != '\0') {
        cli_fail(m->cli,
                 "these logs belong to deleted topics, and Apache Kafka could use them again. Move "
                 "them out of the log directories, and run this again:%s",
                 stale);
    }
}
