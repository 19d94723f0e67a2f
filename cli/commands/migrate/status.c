/* craft migrate status: where a migration stands, what it waits for, and what comes next. */
#include <stdlib.h>

#include "cli/commands/migrate/access.h"
#include "cli/commands/migrate/controllers.h"
#include "cli/commands/migrate/give_back.h"
#include "cli/commands/migrate/mixed.h"
#include "cli/commands/migrate/moved.h"
#include "cli/commands/migrate/refused.h"
#include "cli/commands/migrate/remote.h"
#include "cli/commands/migrate/rolling/rolling.h"

static const char *next_step(struct migration *m, const struct moved *moved, bool lacks_quorum)
{
    if (lacks_quorum && m->guard.is_run && m->guard.retired_count == 0) {
        return "no controller is active: see their logs. If they wait for the copy, run `craft "
               "migrate run` again";
    }
    if (m->guard.is_run && m->state.stage == MIGRATE_COPYING) {
        return "wait for `craft migrate run`, or run it again where it was interrupted";
    }
    switch (m->state.stage) {
    case MIGRATE_NOT_BEGUN:
        return "craft migrate plan";
    case MIGRATE_COPYING:
        return "run the same `craft migrate copy` again: it was interrupted";
    case MIGRATE_COPIED:
        if (m->guard.retired_count > 0) {
            return "craft migrate rollback, or with --cancel on the machines of the retired "
                   "controllers";
        }
        if (moved->brokers == NULL) {
            return "run this with --config, or on the machine of a controller, to see which "
                   "brokers serve";
        }
        return moved->serving == 0 ? "craft migrate verify, then start the controllers and brokers"
               : moved->serving < moved->count ? "start the brokers that do not serve yet"
                                               : "look at your clients for as long as you like; "
                                                 "then craft migrate finalize, or "
                                                 "craft migrate rollback";
    case MIGRATE_ROLLING_BACK:
        return "run `craft migrate rollback` again: it was interrupted";
    case MIGRATE_ROLLED_BACK:
        return "start the brokers of Apache Kafka with their old settings";
    case MIGRATE_FINALIZED:
        return give_back_ended_step(NULL, true);
    }
    return "";
}

/* The guard knows more than the state of one machine. */
static void adopt_guard(struct migration *m)
{
    migration_need_own(m);
    m->state.cluster_id = metadata_image_cluster_id(m->image);
    if (!slice_is_null(m->guard.attempt)) {
        bool is_copying = m->state.stage == MIGRATE_COPYING && m->guard.stage == MIGRATE_COPIED;
        m->state.stage = is_copying ? MIGRATE_COPYING : m->guard.stage;
    }
}

/* Returns whether the controllers were asked in vain. `*next` is set if the log decides it. */
static bool print_brokers(struct migration *m, struct moved *moved, const char **next,
                          struct buf *out)
{
    struct local_controllers local = controllers_read(m);
    size_t local_count = local.count;
    struct remote *remote = remote_add_log(m, &local);
    bool lacks_quorum = remote != NULL && local.count == local_count;
    if (lacks_quorum) {
        remote_say_awaited(remote);
    }
    if (local.count > local_count) {
        moved_take(m, local.items[0].image, moved);
        buf_put_str(out, "By the active controller:\n");
        moved_print(moved, out);
        refused_query(remote, local.items[0].image, out);
    } else if (local.count > 0) {
        moved_take(m, local.items[0].image, moved);
        buf_printf(out,
                   "By the log of controller %" PRId32 ", which is out of date unless it runs:\n",
                   local.items[0].end.id);
        moved_print(moved, out);
    }
    if (local.count > 0) {
        *next = give_back_ended_step(local.items[0].image, m->state.stage == MIGRATE_FINALIZED);
        if (give_back_print_drift(m, local.items[0].image, out) &&
            m->state.stage == MIGRATE_COPIED && m->guard.retired_count == 0) {
            *next = GIVE_BACK_DRIFT_STEP;
        }
        if (local.count > local_count && *next != NULL && moved->serving < moved->count) {
            *next = "start the brokers that do not serve";
        }
    }
    controllers_fini(&local);
    return lacks_quorum;
}

static void print_set(const char *name, const struct migrate_ids *ids, struct arena *arena,
                      struct buf *out)
{
    if (ids->count > 0) {
        buf_printf(out, "  %-10s %s\n", name, migrate_ids_text(ids, arena));
    }
}

static void print_cutover(struct migration *m, struct buf *out)
{
    struct migrate_cutover c = {.agreed.phase = MIGRATE_PHASE_NONE};
    cli_must(m->cli, migrate_cutover_read(m->zookeeper, &c, &m->cli->why));
    if (c.agreed.phase != MIGRATE_PHASE_NONE) {
        buf_printf(out, "Cutover: %s%s%.*s\n", migrate_phase_name(c.agreed.phase),
                   c.reason.len > 0 ? "; it last failed because " : "",
                   SLICE_ARG(c.reason.len > 0 ? c.reason : slice_str("")));
        print_set("ready", &c.agreed.ready, &c.tree.arena, out);
    }
    if (c.agreed.phase == MIGRATE_PHASE_STOPPING || c.agreed.phase == MIGRATE_PHASE_LEAVING) {
        print_set("brokers", &c.agreed.members, &c.tree.arena, out);
        print_set("stopped", &c.agreed.stopped, &c.tree.arena, out);
        print_set("prepared", &c.agreed.prepared, &c.tree.arena, out);
    }
    migrate_cutover_fini(&c);
}

static void run_status(struct cli *cli)
{
    struct migration m;
    struct moved moved = {.count = 0};
    bool lacks_quorum = false;
    const char *next = NULL;
    struct buf out = {0};
    if (mixed_is_asked(cli)) {
        mixed_status(cli);
        return;
    }
    cli_require(cli, cli->format == TABLE_FOR_PEOPLE,
                "--format is for a cluster that --bootstrap-server names");
    migration_begin(cli, &m);
    if (migration_names_zookeeper(cli)) {
        migration_read_brokers(&m);
        if (rolling_read(&m)) {
            rolling_status(&m);
            migration_end(&m);
            return;
        }
        adopt_guard(&m);
    }
    buf_printf(&out, "Migration in %s: %s\n", m.dir, migrate_stage_name(m.state.stage));
    if (m.state.stage != MIGRATE_NOT_BEGUN) {
        buf_printf(&out, "Cluster %.*s, ZooKeeper %.*s\n", SLICE_ARG(m.state.cluster_id),
                   SLICE_ARG(m.state.zookeeper));
    }
    if (m.zookeeper != NULL) {
        print_cutover(&m, &out);
    }
    if (m.state.stage == MIGRATE_COPIED || m.state.stage == MIGRATE_FINALIZED) {
        lacks_quorum = print_brokers(&m, &moved, &next, &out);
    }
    if (m.state.stage == MIGRATE_COPIED) {
        buf_put_str(&out, "\nChanges in ZooKeeper have no effect, and raise no alert. Run this "
                          "with --broker regularly to find them.\n");
    }
    buf_printf(&out, "\nNext: %s\n",
               next != NULL && !lacks_quorum ? next : next_step(&m, &moved, lacks_quorum));
    cli_print(cli, &out);
    migration_end(&m);
}

static const struct args_option options[] = {MIGRATION_STATE_OPTION,   MIGRATION_CONTROLLER_OPTION,
                                             REMOTE_CONFIG_OPTION,     CONTAINER_OPTION,
                                             MIGRATION_SOURCE_OPTIONS, {0}};

const struct cli_verb cli_migrate_status = {
    .name = "migrate status",
    .uses = CLI_USES_FORMAT | CLI_USES_CLUSTER | CLI_USES_CONTROLLERS,
    .about = "Shows a migration's state, what it waits for, and the next step",
    .more =
        "From ZooKeeper: read from the state and from the log of a controller on this machine;\n"
        "ZooKeeper is asked only if an option names it. Without it, name --bootstrap-server.",
    .examples = "craft migrate status\n"
                "craft migrate status {B} --format json",
    .options = options,
    .check = rolling_complete_options,
    .run = run_status,
};
