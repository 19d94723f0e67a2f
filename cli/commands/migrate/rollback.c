/* craft migrate rollback: the cluster is Apache Kafka's again.
 *
 * The order is: retire the controllers, mark the guard, write the znodes, compare, clean the
 * brokers' directories, remove the guard. Each step can be repeated. Without the guard ZooKeeper
 * belongs to Apache Kafka, and is not written to. */
#include <fnmatch.h>
#include <stdio.h>

#include "cli/commands/migrate/access.h"
#include "cli/commands/migrate/drive.h"
#include "cli/commands/migrate/give_back.h"
#include "cli/commands/migrate/leave.h"
#include "cli/commands/migrate/machine.h"
#include "cli/commands/migrate/moved.h"
#include "cli/commands/migrate/outdated.h"
#include "cli/commands/migrate/stopped.h"
#include "cli/frame/node_user.h"
#include "metadata/way_back.h"
#include "store/store.h"

struct rollback {
    struct migration m;
    struct local_controllers local;
    bool was_never_guarded; /* the copy was made from a file */
};

/* ---- which log ---- */

/* The guard as it is once the controllers of this machine are retired. */
static struct migrate_guard with_local(struct rollback *r)
{
    struct arena *arena = &r->m.cli->arena;
    struct migrate_guard guard = r->m.guard;
    guard.retired_count = 0;
    guard.retired = NULL;
    for (size_t i = 0; i < r->m.guard.retired_count; i++) {
        migrate_guard_retire(&guard, &r->m.guard.retired[i], arena);
    }
    for (size_t i = 0; i < r->local.count; i++) {
        migrate_guard_retire(&guard, &r->local.items[i].end, arena);
    }
    return guard;
}

static bool is_retired(const struct migrate_guard *guard, int32_t id)
{
    for (size_t i = 0; i < guard->retired_count; i++) {
        if (guard->retired[i].id == id) {
            return true;
        }
    }
    return false;
}

/* The controllers of an interrupted copy on this machine, which may not be formatted yet. */
static struct migrate_ids being_copied(struct migration *m)
{
    struct migrate_ids ids = {NULL, 0};
    for (const char **file = migration_controller_files(m);
         *file != NULL && m->state.stage == MIGRATE_COPYING; file++) {
        migrate_ids_add(&ids, migration_controller_id(m, *file), &m->cli->arena);
    }
    return ids;
}

/* Whether no controller that got a copy can have decided anything. */
static bool has_never_run(struct rollback *r, const struct migrate_guard *guard)
{
    struct migrate_ids here = being_copied(&r->m);
    bool is_unused = !slice_is_null(guard->quorum) || r->m.state.stage == MIGRATE_COPYING;
    for (size_t i = 0; i < guard->retired_count; i++) {
        is_unused &= controller_is_unused(&guard->retired[i]);
    }
    for (size_t i = 0; i < guard->copied.count; i++) {
        int32_t id = guard->copied.items[i];
        is_unused &= is_retired(guard, id) || migrate_ids_have(&here, id);
    }
    return is_unused;
}

static bool is_elected(const struct rollback *r, const struct migrate_guard *guard)
{
    return r->local.count > 0 &&
           migrate_log_is_elected(&r->local.items[0].end, &r->local.items[0].voters, guard->retired,
                                  guard->retired_count);
}

/* What to do while the logs of this machine cannot be written back. */
static const char *next_step(struct rollback *r, const struct migrate_guard *guard)
{
    struct arena *arena = &r->m.cli->arena;
    const struct local_controller *own = &r->local.items[0];
    const struct migrate_log_end *newest = &own->end;
    struct migrate_ids missing = {NULL, 0};
    for (int i = 0; i < own->voters.count; i++) {
        if (!is_retired(guard, own->voters.items[i].id)) {
            migrate_ids_add(&missing, own->voters.items[i].id, arena);
        }
    }
    for (size_t i = 0; i < guard->retired_count; i++) {
        newest = migrate_log_is_older(newest, &guard->retired[i]) ? &guard->retired[i] : newest;
    }
    if (newest != &own->end) {
        return arena_printf(arena,
                            "controller %" PRId32 " has a newer log: run `craft migrate rollback` "
                            "on its machine",
                            newest->id);
    }
    return arena_printf(arena,
                        "the logs of a majority of the %d voters must be known: run `craft migrate "
                        "rollback --retire` on the machines of the other controllers (%s)",
                        own->voters.count, migration_ids(&r->m, missing.items, missing.count));
}

/* ---- what forbids it ---- */

static void need_way_back(struct rollback *r)
{
    struct cli *cli = r->m.cli;
    if (!slice_is_null(r->m.guard.attempt) && r->m.guard.stage == MIGRATE_FINALIZED) {
        cli_fail(cli, "this migration is finalized; there is no way back");
    }
    for (size_t i = 0; i < r->local.count; i++) {
        const struct local_controller *c = &r->local.items[i];
        if (!metadata_way_back_is_open(c->image)) {
            cli_fail(cli, GIVE_BACK_RAISED);
        }
        if (!slice_is_null(r->m.guard.attempt) && controller_is_stale(&r->m, c)) {
            cli_fail(cli,
                     "the log in %s is older than ZooKeeper: it is left from an earlier migration",
                     c->dir);
        }
    }
}

/* What craft has decided since must be complete before it is written down. */
static void need_brokers_stopped(struct migration *m, const struct metadata_image *quorum)
{
    struct moved moved;
    moved_take(m, quorum, &moved);
    if (moved.serving > 0 && !cli_has(m->cli, "brokers-are-stopped")) {
        struct buf out = {0};
        moved_print(&moved, &out);
        cli_fail(
            m->cli,
            "%zu brokers still serve with craft: stop them, then the controllers. If they were "
            "killed after the controllers, say --brokers-are-stopped\n%.*s",
            moved.serving, SLICE_ARG(buf_slice(&out)));
    }
}

/* ---- the controllers ---- */

static void retire_dirs(struct rollback *r)
{
    struct cli *cli = r->m.cli;
    struct slice attempt = r->m.state.attempt;
    for (size_t i = 0; i < r->local.count; i++) {
        node_user_act_in(cli, r->local.items[i].dir);
        cli_must(cli, migrate_retire(store_fs_posix(), r->local.items[i].dir,
                                     slice_is_null(attempt) ? slice_str("unknown") : attempt,
                                     &cli->why));
    }
    node_user_act_in(cli, NULL);
}

static void run_retire(struct rollback *r)
{
    struct migration *m = &r->m;
    (void)controllers_newest(&r->m, &r->local);
    retire_dirs(r);
    do {
        need_way_back(r);
        m->guard = with_local(r);
    } while (!migration_update_guard(m));
    for (size_t i = 0; i < r->local.count; i++) {
        const struct migrate_log_end *end = &r->local.items[i].end;
        printf("controller %" PRId32 " is retired; its log ends at offset %" PRId64
               ", epoch %" PRId32 "\n",
               end->id, end->offset, end->epoch);
    }
    printf("Next: %s\n", is_elected(r, &m->guard) || has_never_run(r, &m->guard)
                             ? "craft migrate rollback, on this machine"
                             : next_step(r, &m->guard));
}

/* The guard forgets a controller before it can start again. */
static void run_cancel(struct rollback *r)
{
    struct migration *m = &r->m;
    (void)controllers_newest(&r->m, &r->local);
    do {
        if (m->guard.stage == MIGRATE_ROLLING_BACK) {
            cli_fail(m->cli, "ZooKeeper is being written already: run `craft migrate rollback` to "
                             "its end");
        }
        for (size_t i = 0; i < r->local.count; i++) {
            migrate_guard_reinstate(&m->guard, r->local.items[i].end.id);
        }
    } while (!migration_update_guard(m));
    for (size_t i = 0; i < r->local.count; i++) {
        cli_must(m->cli, migrate_reinstate(store_fs_posix(), r->local.items[i].dir,
                                           m->state.attempt, &m->cli->why));
        printf("controller %" PRId32 " can be started\n", r->local.items[i].end.id);
    }
}

/* ---- ZooKeeper ---- */

/* The metadata to be written back; NULL: ZooKeeper has them already. */
static const struct metadata_image *choose_log(struct rollback *r,
                                               const struct migrate_guard *guard)
{
    need_way_back(r);
    if (has_never_run(r, guard)) {
        return NULL;
    }
    (void)controllers_newest(&r->m, &r->local);
    if (!is_elected(r, guard)) {
        cli_fail(r->m.cli, "nothing was changed, because %s", next_step(r, guard));
    }
    if (controller_is_unused(&r->local.items[0].end)) {
        return NULL;
    }
    const struct metadata_image *quorum = metadata_image_stable(r->local.items[0].image);
    need_brokers_stopped(&r->m, quorum);
    if (give_back_try(&r->m, quorum) != ERR_NONE) {
        cli_fail(r->m.cli, "nothing was changed: %.*s", SLICE_ARG(buf_slice(&r->m.cli->why)));
    }
    return quorum;
}

static void take_back(struct rollback *r)
{
    struct migration *m = &r->m;
    const struct metadata_image *quorum;
    do {
        m->guard = with_local(r);
        quorum = choose_log(r, &m->guard);
        retire_dirs(r);
        m->guard.stage = MIGRATE_ROLLING_BACK;
    } while (!migration_update_guard(m));
    if (quorum != NULL) {
        migration_enter(m, MIGRATE_ROLLING_BACK);
        enum err e = give_back_metadata(m, quorum, migrate_tree_at(&m->guard_tree, "/controller"));
        if (e != ERR_NONE) {
            buf_put_str(&m->cli->why,
                        e == ERR_BUSY ? "another command has changed /controller" : "");
            cli_fail(m->cli, "%.*s. ZooKeeper is partly written: run this again",
                     SLICE_ARG(buf_slice(&m->cli->why)));
        }
    }
}

/* There is no guard. That is the end of a rollback elsewhere, unless ZooKeeper lacks what a log
 * here has. Then the guard was deleted by hand, and it may be put back while Apache Kafka has not
 * run. */
static void maybe_guard_again(struct rollback *r)
{
    struct migration *m = &r->m;
    struct cli *cli = m->cli;
    bool is_ahead =
        r->local.count > 0 && migrate_has_later_epoch(r->local.items[0].image, m->image);
    if (!is_ahead && !(r->was_never_guarded && m->state.stage == MIGRATE_COPIED)) {
        return;
    }
    if (migration_kafka_has_run(m)) {
        cli_fail(cli,
                 "/controller is not this migration's, and Apache Kafka may have run since the "
                 "copy: the metadata in %s are not written over its own. Nothing was changed",
                 r->local.count > 0 ? r->local.items[0].dir : m->dir);
    }
    (void)controllers_newest(&r->m, &r->local);
    m->guard = (struct migrate_guard){.attempt = m->state.attempt,
                                      .stage = MIGRATE_COPIED,
                                      .controller_id = r->local.items[0].end.id};
    cli_must(cli, migrate_guard_put(m->zookeeper, &m->guard, &cli->why));
    migration_read_guard(m);
}

/* ---- the brokers' directories ---- */

static void need_own_dirs(struct migration *m)
{
    struct slice cluster_id = metadata_image_cluster_id(m->image);
    for (size_t i = 0; i < m->broker_count; i++) {
        for (char **dir = m->brokers[i].log_dirs; *dir != NULL; dir++) {
            struct store_meta meta;
            if (store_meta_read(store_fs_posix(), *dir, &meta, NULL) != ERR_NONE) {
                continue;
            }
            if (meta.cluster_id[0] != '\0' && !slice_eq_str(cluster_id, meta.cluster_id)) {
                cli_fail(m->cli, "%s belongs to cluster %s, but ZooKeeper has %.*s", *dir,
                         meta.cluster_id, SLICE_ARG(cluster_id));
            }
            store_meta_fini(&meta);
        }
    }
}

/* ---- the command ---- */

/* The machines of `craft migrate run` go by the cutover, which must end with its guard. */
static void remove_guard(struct migration *m)
{
    struct migrate_cutover cutover = {.agreed.phase = MIGRATE_PHASE_NONE};
    struct buf *why = &m->cli->why;
    enum err e = m->guard.is_run ? ERR_BUSY : migrate_guard_remove(m->zookeeper, why);
    while (e == ERR_BUSY && (e = migrate_cutover_read(m->zookeeper, &cutover, why)) == ERR_NONE &&
           slice_eq(cutover.guard.attempt, m->guard.attempt)) {
        cutover.agreed.phase = MIGRATE_PHASE_ROLLED_BACK;
        cutover.attempt = m->guard.attempt;
        e = migrate_cutover_write(m->zookeeper, &cutover, why);
    }
    migrate_cutover_fini(&cutover);
    cli_must(m->cli, e);
}

static void give_back(struct rollback *r)
{
    struct migration *m = &r->m;
    bool is_guarded = !slice_is_null(m->guard.attempt);
    if (is_guarded) {
        take_back(r);
    } else {
        retire_dirs(r);
        puts("ZooKeeper is not guarded, so it is Apache Kafka's already and is left as it is");
    }
    give_back_dirs(m);
    if (is_guarded) {
        remove_guard(m);
    }
    migration_enter(m, MIGRATE_ROLLED_BACK);
    puts("Next: run `craft migrate rollback --broker FILE` on the machine of each other broker. "
         "Then\nstart the brokers of Apache Kafka with their old settings. The directories of "
         "craft's controllers\nare not needed any more.");
}

/* Apache Kafka would lose records by stale topics, partition states or producer ids, and by a stale
 * retention or cleanup policy among the settings of topics and brokers. */
static const char **read_skipped(struct cli *cli)
{
    const char **all = cli_texts(cli, "skip");
    for (const char **at = all; *at != NULL; at++) {
        cli_require(
            cli,
            fnmatch("/kafka-acl*/*/*", *at, 0) == 0 || fnmatch("/config/users/*", *at, 0) == 0 ||
                fnmatch("/config/clients/*", *at, 0) == 0 ||
                fnmatch("/config/ips/*", *at, 0) == 0 || fnmatch("quotas of *", *at, 0) == 0,
            "--skip %s: only ACLs, users and quotas can be skipped", *at);
    }
    return all;
}

static void run_rollback(struct cli *cli)
{
    struct rollback r = {.was_never_guarded = false};
    struct migration *m = &r.m;
    cli_allow_one(cli, (const char *const[]){"retire", "cancel", NULL});
    migration_begin(cli, m);
    m->skipped = read_skipped(cli);
    if (m->state.stage != MIGRATE_COPYING && m->state.stage != MIGRATE_ROLLING_BACK) {
        migration_need_stage(m, MIGRATE_COPIED);
    }
    cli_require(cli, !cli_has(cli, "tree"), "--tree: a saved tree cannot be given back");
    r.was_never_guarded = !m->is_joining && slice_is_null(m->state.zookeeper);
    migration_read_brokers(m);
    migration_connect(m);
    migration_read(m);
    migration_need_no_rolling(m);
    migration_need_own(m);
    need_own_dirs(m);
    bool returns_broker = m->broker_count > 0 && !cli_has(cli, "cancel") && !cli_has(cli, "retire");
    if (returns_broker && slice_is_null(m->guard.attempt)) {
        remote_check_zookeeper(m);
    }
    if (leave_applies(m)) {
        if (returns_broker &&
            (slice_is_null(m->guard.attempt) || m->guard.stage == MIGRATE_ROLLING_BACK) &&
            handover_holder(m->brokers[0].log_dirs) != HANDOVER_KAFKA) {
            outdated_check(m, m->image); /* the others may have begun without this machine */
        }
        drive_machine(m,
                      cli_has(cli, "cancel") ? MIGRATE_COMMAND_CANCEL : MIGRATE_COMMAND_ROLLBACK);
        migration_end(m);
        return;
    }
    if (!cli_has(cli, "cancel")) {
        stopped_lock_dirs(m);
    }
    r.local = controllers_read(m);
    if (cli_has(cli, "cancel")) {
        migration_need_guard(m);
        run_cancel(&r);
    } else {
        need_way_back(&r);
        if (returns_broker) {
            outdated_check(m, r.local.count > 0 ? r.local.items[0].image : m->image);
        }
        stopped_check_addresses(m, &r.local);
        if (slice_is_null(m->guard.attempt)) {
            maybe_guard_again(&r);
        }
        (cli_has(cli, "retire") && !slice_is_null(m->guard.attempt) ? run_retire : give_back)(&r);
    }
    controllers_fini(&r.local);
    migration_end(m);
}

static const struct args_option options[] = {
    ARGS_FLAG("brokers-are-stopped", "though the log of the controllers does not say so"),
    ARGS_FLAG("retire", "only keep the controllers of this machine from starting, and note in\n"
                        "ZooKeeper where their logs end"),
    ARGS_FLAG("cancel", "undo --retire on this machine; after `run`, give up a rollback\n"
                        "that has not ended, and start craft again"),
    ARGS_TEXT("skip", "ZNODE", "leave it as it is in ZooKeeper; may be repeated"),
    MIGRATION_CONTROLLER_OPTION,
    MIGRATION_SOURCE_OPTIONS,
    MACHINE_OPTIONS,
    MIGRATION_IGNORE_OPTION,
    MIGRATION_TIMEOUT_OPTION,
    MIGRATION_STATE_OPTION,
    {0}};

const struct cli_verb cli_migrate_rollback = {
    .name = "migrate rollback",
    .about = "Returns the cluster to Apache Kafka on ZooKeeper, with all changes since the cutover",
    .more = "After `craft migrate run`: run it on each broker's machine with the same options, "
            "while the\n"
            "cluster serves. It stops craft, writes ZooKeeper, and starts Apache Kafka.\n\n"
            "After `craft migrate copy`, or with --controller: the brokers and controllers of "
            "craft must be\n"
            "stopped. ZooKeeper gets what has changed since the copy, from the newest log of a "
            "majority of\n"
            "the controllers. If these are on several machines, run it with --retire on each of "
            "them first;\n"
            "it says where to continue.\n\n"
            "Afterwards run it with --broker on the machine of each other broker. The directories "
            "of the\n"
            "brokers keep their records.",
    .examples = "craft migrate rollback --broker /etc/kafka/server.properties\n"
                "craft migrate rollback\n"
                "craft migrate rollback --retire",
    .options = options,
    .run = run_rollback,
};
