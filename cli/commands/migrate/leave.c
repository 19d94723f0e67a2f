/* See leave.h. */
#include "cli/commands/migrate/leave.h"

#include <signal.h>

#include "base/system.h"
#include "cli/commands/migrate/give_back.h"
#include "cli/commands/migrate/machine.h"

enum { QUORUM_MS = 10000 }; /* for an election */

bool leave_applies(struct migration *m)
{
    struct cli *cli = m->cli;
    struct migrate_cutover cutover = {.phase = MIGRATE_PHASE_NONE};
    if (m->broker_count != 1 || cli_has(cli, "controller") || cli_has(cli, "retire") ||
        cli_has(cli, "cancel")) {
        return false;
    }
    if (!slice_is_null(m->guard.attempt)) {
        return m->guard.is_run;
    }
    if (migrate_cutover_read(m->zookeeper, &cutover, &cli->why) != ERR_NONE) {
        cli_fail_why(cli);
    }
    bool has_run = cutover.phase != MIGRATE_PHASE_NONE;
    migrate_cutover_fini(&cutover);
    return has_run && (handover_is_marked(m->brokers[0].log_dirs) ||
                       handover_holder(m->brokers[0].log_dirs) == HANDOVER_KAFKA);
}

/* ---- gathering ---- */

static void need_not_final(struct machine *machine)
{
    if (machine->cutover.guard.stage == MIGRATE_FINALIZED) {
        cli_fail(machine->cli, "this migration is finalized; there is no way back");
    }
    if (machine->cutover.guard.stage == MIGRATE_ROLLING_BACK ||
        machine->cutover.guard.retired_count > 0) {
        cli_fail(machine->cli, "a rollback with stopped controllers has begun: finish it on their "
                               "machines, or undo it there with --cancel");
    }
}

static void begin_leaving(struct machine *machine)
{
    need_not_final(machine);
    machine->cutover.phase = MIGRATE_PHASE_LEAVING;
    machine->cutover.guard.stage = MIGRATE_ROLLING_BACK;
}

/* Controllers that missed the decision are started first. */
static struct metadata_image *fetch_image(struct machine *machine)
{
    struct local_controller log;
    struct migrate_ids started = {NULL, 0};
    int64_t until_ms = system_now_ms() + QUORUM_MS;
    do {
        remote_start(&machine->remote, 0, &started);
        if (remote_fetch(&machine->remote, &log) == ERR_NONE) {
            return log.image;
        }
    } while (system_now_ms() < until_ms);
    cli_fail(machine->cli,
             "%.*s. Start a majority of them and run this again. If that is not possible, stop all "
             "nodes and run `craft migrate rollback --retire --controller FILE` on the "
             "controllers' machines",
             SLICE_ARG(buf_slice(&machine->cli->why)));
}

static void gather(struct machine *machine)
{
    struct migrate_ids running = {NULL, 0};
    need_not_final(machine);
    struct metadata_image *image = fetch_image(machine);
    if (!metadata_way_back_is_open(image)) {
        cli_fail(machine->cli, GIVE_BACK_RAISED);
    }
    struct metadata_iter it = metadata_brokers(image);
    for (const struct metadata_broker *b; (b = metadata_broker_next(&it)) != NULL;) {
        if (!b->fenced) {
            migrate_ids_add(&running, b->id, &machine->cli->arena);
        }
    }
    struct migrate_ids wanted = machine_wanted(machine, image, &running);
    metadata_image_unref(image);
    machine_gather(machine, &wanted, begin_leaving);
}

/* ---- leaving ---- */

static bool is_leaving(const struct machine *machine)
{
    return machine->cutover.phase == MIGRATE_PHASE_LEAVING;
}

static void change_phase(struct machine *machine, enum migrate_phase phase, struct slice reason)
{
    while (is_leaving(machine)) {
        machine->cutover.phase = phase;
        machine->cutover.reason = reason;
        if (phase == MIGRATE_PHASE_COMMITTED) {
            machine->cutover.guard.stage = MIGRATE_COPIED;
        }
        (void)machine_write_cutover(machine, "write");
    }
}

/* A machine that has died since is taken out by --absent. */
static void report_stopped(struct machine *machine)
{
    struct migrate_cutover *c = &machine->cutover;
    do {
        struct migrate_ids members = {NULL, 0};
        migrate_ids_add(&c->members, machine->id, &c->tree.arena);
        for (size_t i = 0; i < c->members.count; i++) {
            if (!migrate_ids_have(&machine->absent, c->members.items[i])) {
                migrate_ids_add(&members, c->members.items[i], &c->tree.arena);
            }
        }
        c->members = members;
        migrate_ids_add(&c->stopped, machine->id, &c->tree.arena);
    } while (!machine_write_cutover(machine, "stop") && is_leaving(machine));
}

/* False: the quorum refuses for good. */
static bool close_log(struct machine *machine)
{
    enum err e;
    while ((e = remote_decide(&machine->remote, DAEMON_MIGRATE_ROLL_BACK)) != ERR_NONE &&
           e != ERR_INVALID_REQUEST) {
        machine_say(machine, "write", "waiting for an active controller");
        machine_pause();
    }
    return e == ERR_NONE;
}

/* The brokers have left the ISRs one by one. With this setting the first broker of Apache Kafka to
 * start would lead everything, and the others would truncate what was written without it. */
static bool may_elect_unclean(const struct migration *m, const struct metadata_image *image)
{
    static const char name[] = "unclean.leader.election.enable";
    bool is_enabled = settings_bool(m->brokers[0].settings, name);
    struct metadata_iter it = metadata_configs(image);
    for (const struct metadata_config_resource *r; (r = metadata_config_next(&it)) != NULL;) {
        struct slice value = metadata_config_get(image, r->key.type, r->key.name, slice_str(name));
        is_enabled |= !slice_is_null(value) && !slice_eq_str(value, "false");
    }
    return is_enabled;
}

static void note_stale(struct machine *machine, const struct metadata_image *image)
{
    struct migrate_cutover *c = &machine->cutover;
    do {
        struct metadata_iter it = metadata_brokers(image);
        for (const struct metadata_broker *b; (b = metadata_broker_next(&it)) != NULL;) {
            if (!migrate_ids_have(&c->members, b->id)) {
                migrate_ids_add(&c->stale, b->id, &c->tree.arena);
            }
        }
    } while (c->stale.count > 0 && !machine_write_cutover(machine, "write") && is_leaving(machine));
}

static void write_back(struct machine *machine)
{
    struct cli *cli = machine->cli;
    struct metadata_image *image = NULL;
    machine_say(machine, "write", "writing the metadata to ZooKeeper");
    if (!close_log(machine)) {
        struct slice reason = arena_dup(&cli->arena, buf_slice(&cli->why));
        buf_reset(&cli->why);
        change_phase(machine, MIGRATE_PHASE_COMMITTED, reason);
        return;
    }
    /* A new leader may not know yet how much is committed. */
    while (image == NULL || metadata_migration_stage(image) != METADATA_STAGE_ROLLING_BACK) {
        metadata_image_unref(image);
        image = fetch_image(machine);
    }
    note_stale(machine, image);
    machine_read_tree(machine, "write");
    migration_need_guard(machine->m);
    migration_need_clear(machine->m);
    give_back_metadata(machine->m, metadata_image_stable(image));
    bool keeps_guard = may_elect_unclean(machine->m, image);
    metadata_image_unref(image);
    change_phase(machine, keeps_guard ? MIGRATE_PHASE_RETURNING : MIGRATE_PHASE_ROLLED_BACK,
                 SLICE_NULL);
}

/* Only one machine writes: a second one could still be writing when Apache Kafka is back. */
static void leave(struct machine *machine)
{
    const struct migrate_cutover *c = &machine->cutover;
    bool was_member = migrate_ids_have(&c->members, machine->id);
    machine_ignore_signal(SIGHUP);
    machine_stop_craft(machine, "stop");
    if (was_member) {
        report_stopped(machine);
    }
    while (is_leaving(machine)) {
        const char *missing = machine_missing(machine, &c->members, &c->stopped);
        if (missing != NULL) {
            machine_say(machine, "write", "waiting for %s to stop", missing);
        } else if (c->members.count > 0 && c->members.items[0] == machine->id) {
            write_back(machine);
            return;
        } else {
            machine_say(machine, "write", "waiting for the first broker's machine to write");
        }
        machine_wait(machine, "write");
    }
}

static void stay(struct machine *machine)
{
    struct cli *cli = machine->cli;
    if (handover_holder(machine->dirs) != HANDOVER_CRAFT &&
        service_do(cli, &machine->craft, SERVICE_START) != ERR_NONE) {
        cli_fail_why(cli);
    }
    cli_fail(cli, "craft was started again, because %.*s", SLICE_ARG(machine->cutover.reason));
}

void leave_run(struct migration *m)
{
    struct machine *machine = m->cli->state = ARENA_NEW(&m->cli->arena, struct machine);
    struct migrate_cutover *c = &machine->cutover;
    machine_open(m, machine);
    machine_abort(machine, "stop", "`craft migrate rollback` was run");
    if (c->phase == MIGRATE_PHASE_COMMITTED) {
        gather(machine);
    }
    if (is_leaving(machine)) {
        leave(machine);
    }
    if (machine_is_for_craft(machine)) {
        stay(machine);
    }
    machine_return_to_kafka(machine);
    remote_reset(&machine->remote);
    machine_say(machine, "done", "broker %" PRId32 " is Apache Kafka's", machine->id);
    machine_close(machine);
}
