/* See controllers.h. */
#include "cli/commands/migrate/controllers.h"

#include <stdlib.h>

#include "cli/logfiles/history.h"
#include "daemon/daemon.h"

/* ---- reading ---- */

/* A retired directory has its meta.properties elsewhere. False: it is not formatted. */
static bool read_meta(struct migration *m, const char *dir, struct store_meta *out)
{
    struct store_error problem = {""};
    enum err e = store_meta_read(store_fs_posix(), dir, out, &problem);
    if (e == ERR_NOT_FOUND && !slice_is_null(m->state.attempt)) {
        e = store_meta_read(store_fs_posix(),
                            migrate_retired_dir(dir, m->state.attempt, &m->cli->arena), out,
                            &problem);
    }
    if (e != ERR_NONE && e != ERR_NOT_FOUND) {
        cli_fail(m->cli, "%s", problem.text);
    }
    return e == ERR_NONE;
}

/* Those of the log (KIP-853), or else those of the settings. */
static void read_voters(struct cli *cli, struct local_controller *c, const char *log_dir)
{
    char **listeners = settings_list(c->settings, "controller.listener.names", &cli->arena);
    struct metadata_quorum_address *given;
    int count;
    if (node_survey_read_voters(store_fs_posix(), log_dir,
                                listeners[0] == NULL ? "CONTROLLER" : listeners[0], &cli->arena,
                                &c->voters) != ERR_NONE) {
        cli_fail(cli, "%s: the records of the voters cannot be read", log_dir);
    }
    if (c->voters.count > 0 ||
        metadata_quorum_read(c->settings, &cli->arena, &given, &count, &cli->why) != ERR_NONE) {
        buf_reset(&cli->why);
        return;
    }
    c->voters.items = ARENA_ARRAY(&cli->arena, (size_t)count, struct node_voter);
    for (int i = 0; i < count && given[i].id >= 0; i++) {
        c->voters.items[c->voters.count++] =
            (struct node_voter){.id = given[i].id,
                                .host = given[i].address.host,
                                .port = (uint16_t)given[i].address.port};
    }
}

/* Returns the directory of the log. */
static const char *read_log(struct migration *m, struct local_controller *c,
                            const struct store_meta *meta)
{
    struct cli *cli = m->cli;
    if (m->image != NULL && !slice_eq_str(metadata_image_cluster_id(m->image), meta->cluster_id)) {
        cli_fail(cli, "%s belongs to cluster %s, but ZooKeeper has %.*s", c->dir, meta->cluster_id,
                 SLICE_ARG(metadata_image_cluster_id(m->image)));
    }
    struct history *history = history_open(cli, c->dir);
    history->cluster_id = arena_dup(&cli->arena, slice_str(meta->cluster_id));
    c->image = history_image(history, HISTORY_END);
    c->end = (struct migrate_log_end){.id = meta->node_id,
                                      .directory_id = meta->directory_id,
                                      .epoch = metadata_image_epoch(c->image),
                                      .offset = metadata_image_offset(c->image) + 1};
    return history->dir;
}

void controller_read_log(struct migration *m, struct local_controller *c)
{
    struct store_meta meta;
    if (!read_meta(m, c->dir, &meta)) {
        cli_fail(m->cli, "%s has no " STORE_META_FILE, c->dir);
    }
    (void)read_log(m, c, &meta);
    store_meta_fini(&meta);
}

static bool read_one(struct migration *m, const char *file, struct local_controller *c)
{
    struct cli *cli = m->cli;
    struct store_meta meta;
    *c = (struct local_controller){.file = file, .settings = migration_controller(m, file)};
    c->dir = daemon_metadata_dir(c->settings, &cli->arena);
    if (c->dir == NULL) {
        cli_fail(cli, "%s does not set log.dirs", file);
    }
    if (!read_meta(m, c->dir, &meta)) {
        settings_free(c->settings);
        return false;
    }
    read_voters(cli, c, read_log(m, c, &meta));
    store_meta_fini(&meta);
    return true;
}

static int newest_first(const void *a, const void *b)
{
    const struct migrate_log_end *first = &((const struct local_controller *)a)->end;
    const struct migrate_log_end *second = &((const struct local_controller *)b)->end;
    return migrate_log_is_older(first, second) - migrate_log_is_older(second, first);
}

struct local_controllers controllers_read(struct migration *m)
{
    const char **files = migration_controller_files(m);
    struct local_controllers all = {
        ARENA_ARRAY(&m->cli->arena, m->state.controller_count + 1, struct local_controller), 0};
    for (; *files != NULL; files++) {
        all.count += read_one(m, *files, &all.items[all.count]);
    }
    qsort(all.items, all.count, sizeof *all.items, newest_first);
    return all;
}

void controllers_fini(struct local_controllers *all)
{
    for (size_t i = 0; i < all->count; i++) {
        settings_free(all->items[i].settings);
        metadata_image_unref(all->items[i].image);
    }
    all->count = 0;
}

const struct local_controller *controllers_newest(struct migration *m,
                                                  const struct local_controllers *all)
{
    if (all->count == 0) {
        cli_fail(m->cli,
                 "no metadata log of a controller is on this machine: run this first where one "
                 "is, with --controller and its settings");
    }
    return &all->items[0];
}

struct metadata_image *controller_first_image(struct migration *m, const struct local_controller *c)
{
    struct history *history = history_open(m->cli, c->dir);
    history->cluster_id = metadata_image_cluster_id(c->image);
    return history_image(history,
                         (struct history_point){.offset = MIGRATE_END_OFFSET - 1, .time_ms = -1});
}

/* ---- what the logs say of the migration ---- */

/* Leader epochs alone do not tell: an interrupted rollback has written those of a newer log. */
bool controller_is_stale(const struct migration *m, const struct local_controller *c)
{
    bool is_from_before = slice_is_null(m->guard.attempt) ||
                          metadata_image_timestamp_ms(c->image) < m->guard.since_ms;
    return !controller_is_unused(&c->end) && is_from_before &&
           migrate_has_later_epoch(m->image, c->image);
}

static bool has_started_broker(struct migration *m, const struct local_controllers *all)
{
    for (size_t i = 0; i < all->count; i++) {
        if (metadata_broker_count(all->items[i].image) > 0 &&
            !controller_is_stale(m, &all->items[i])) {
            return true;
        }
    }
    for (size_t i = 0; i < m->broker_count; i++) {
        if (migrate_broker_has_metadata_log(store_fs_posix(), &m->brokers[i])) {
            return true;
        }
    }
    return false;
}

const char *controllers_served(struct migration *m, const struct local_controllers *all)
{
    bool is_guarded = !slice_is_null(m->guard.attempt);
    if (m->state.stage == MIGRATE_FINALIZED ||
        (is_guarded && m->guard.stage == MIGRATE_FINALIZED)) {
        return "this migration is finalized: the cluster is craft's, and ZooKeeper is out of date";
    }
    if (is_guarded && m->guard.stage == MIGRATE_ROLLING_BACK) {
        return "this migration is being rolled back: run `craft migrate rollback` to its end";
    }
    if (is_guarded && m->guard.is_run) {
        return "`craft migrate run` has this cluster. See `craft migrate status`; the way back is "
               "`craft migrate rollback`";
    }
    if (m->guard.retired_count > 0) {
        return "controllers are retired: run `craft migrate rollback` to its end, or with --cancel "
               "on their machines";
    }
    if ((is_guarded || m->state.stage == MIGRATE_COPIED) && has_started_broker(m, all)) {
        return "this cluster has served with craft, so ZooKeeper is out of date and the metadata "
               "logs must be kept. See `craft migrate status`; the way back is `craft migrate "
               "rollback`";
    }
    return NULL;
}

void controllers_need_unserved(struct migration *m, const struct local_controllers *all)
{
    const char *served = controllers_served(m, all);
    if (served != NULL) {
        cli_fail(m->cli, "%s", served);
    }
}
