/* craft migrate finalize: the way back is given up. */
#include <stdio.h>

#include "cli/commands/migrate/access.h"
#include "cli/commands/migrate/controllers.h"
#include "cli/commands/migrate/give_back.h"
#include "cli/commands/migrate/mixed.h"
#include "cli/commands/migrate/moved.h"
#include "cli/commands/migrate/remote.h"
#include "cli/commands/migrate/rolling/rolling.h"

/* Returns the controllers, if this machine can reach them. */
static struct remote *need_moved(struct migration *m)
{
    struct moved moved;
    struct buf out = {0};
    struct local_controllers local = controllers_read(m);
    struct remote *remote = remote_add_log(m, &local);
    if (m->guard.is_run && (remote == NULL || local.count == 0)) {
        cli_fail(m->cli, "the cutover must be complete and the controllers must be running; name "
                         "this machine's settings of craft with --config");
    }
    moved_take(m, controllers_newest(m, &local)->image, &moved);
    give_back_need_no_drift(m, local.items[0].image);
    controllers_fini(&local);
    if (moved.serving < moved.count) {
        moved_print(&moved, &out);
        cli_fail(m->cli,
                 "%zu of %zu brokers do not serve with craft; the way back may be needed for them\n"
                 "%.*s",
                 moved.count - moved.serving, moved.count, SLICE_ARG(buf_slice(&out)));
    }
    return remote;
}

/* Nobody may be left behind on the old side. */
static void need_left(struct migration *m)
{
    struct migrate_brokers running = migrate_running(&m->tree, &m->cli->arena);
    if (running.count > 0) {
        cli_fail(m->cli, "brokers %s still run with ZooKeeper: stop them first",
                 migration_ids(m, running.ids, running.count));
    }
}

/* Every machine's rollback reads the guard. */
static void mark_guard(struct migration *m)
{
    do {
        migration_need_guard(m);
        if (m->guard.stage == MIGRATE_ROLLING_BACK || m->guard.retired_count > 0) {
            cli_fail(m->cli,
                     "a rollback has begun: run `craft migrate rollback` to its end, or with "
                     "--cancel on the machines of the retired controllers");
        }
        m->guard.stage = MIGRATE_FINALIZED;
    } while (!migration_update_guard(m));
}

/* The migration has ended whether or not this succeeds. `remote` may be NULL. */
static void conclude(struct migration *m, struct remote *remote)
{
    puts("There is no way back any more. ZooKeeper can be switched off.\n"
         "For the guarantees of a new cluster: craft feature upgrade --latest");
    puts(cli_has(m->cli, "container") ? "Keep the variables, but remove KAFKA_ZOOKEEPER_SSL_* "
                                        "before the files that they name."
                                      : "Then delete the zookeeper.* and craft.migration.* lines "
                                        "from the files of all nodes.");
    if (remote == NULL) {
        puts("If the voters are static, a controller's disk cannot be replaced until you run\n"
             "  craft feature upgrade kraft.version=1 --bootstrap-controller HOST:PORT");
    } else if (remote_make_voters_dynamic(remote) == ERR_NONE) {
        puts("The voters are dynamic, so a controller's disk can be replaced.");
    } else {
        printf("%.*s\n", SLICE_ARG(buf_slice(&m->cli->why)));
    }
}

static void run_finalize(struct cli *cli)
{
    struct migration m;
    if (mixed_is_asked(cli)) {
        mixed_finalize(cli);
        return;
    }
    migration_begin(cli, &m);
    if (m.state.stage == MIGRATE_FINALIZED) {
        cli_say(cli, "this migration is finalized already");
        return;
    }
    migration_need_stage(&m, MIGRATE_COPIED);
    bool was_guarded = m.is_joining || !slice_is_null(m.state.zookeeper);
    migration_read_brokers(&m);
    if (rolling_read(&m)) {
        conclude(&m, rolling_finalize(&m));
        migration_end(&m);
        return;
    }
    struct remote *remote = need_moved(&m);
    need_left(&m);
    if (m.zookeeper != NULL && (was_guarded || !slice_is_null(m.guard.attempt))) {
        mark_guard(&m);
    }
    if (m.guard.is_run && remote_decide(remote, DAEMON_MIGRATE_FINALIZE) != ERR_NONE) {
        cli_fail(cli, "ZooKeeper is marked, but the quorum is not: %.*s. Run this again",
                 SLICE_ARG(buf_slice(&cli->why)));
    }
    migration_enter(&m, MIGRATE_FINALIZED);
    conclude(&m, remote);
    migration_end(&m);
}

static const struct args_option options[] = {
    ARGS_FLAG("yes", "with --bootstrap-server, do not ask for confirmation"),
    ARGS_FLAG("discard-zookeeper-changes", "those that tools have made there since the cutover"),
    MIGRATION_CONTROLLER_OPTION,
    REMOTE_CONFIG_OPTION,
    CONTAINER_OPTION,
    MIGRATION_SOURCE_OPTIONS,
    MIGRATION_STATE_OPTION,
    {0}};

const struct cli_verb cli_migrate_finalize = {
    .name = "migrate finalize",
    .uses = CLI_USES_CLUSTER,
    .about = "Completes a migration; no rollback is possible afterwards",
    .more =
        "Refused while a broker does not serve with craft, or runs with ZooKeeper: a rollback may\n"
        "be needed. It also makes static voters dynamic (kraft.version=1).\n\n"
        "For a KRaft cluster, give --bootstrap-server. When all nodes run craft, the metadata log\n"
        "changes to craft's encoding.",
    .examples = "craft migrate finalize\n"
                "craft migrate finalize {B}",
    .options = options,
    .check = rolling_complete_options,
    .run = run_finalize,
};
