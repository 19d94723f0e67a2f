/* craft migrate run: the cutover, on each broker's machine. migrate/cutover.h has the protocol.
 *
 * The pause is short because the guard is put in place before Apache Kafka is stopped. Without a
 * controller, its controlled shutdown moves no leader and shrinks no ISR, and the brokers keep
 * serving while they retry it. Then they all close at once. No step waits for a session to expire:
 * each machine reports when its broker has released the log directories.
 *
 * craft-broker is launched before the decision, so that a failure to start still leads back. It
 * cannot serve, because the controllers leave their waiting stage only after the decision. */
#include <signal.h>

#include "base/system.h"
#include "cli/commands/migrate/access.h"
#include "cli/commands/migrate/preflight.h"
#include "store/store.h"

enum { LAUNCH_MS = 10000 }; /* for craft-broker to lock its directories */

/* Set by the first SIGINT or SIGTERM before the decision; the second one kills. */
static volatile sig_atomic_t is_interrupted; // NOLINT(*-avoid-non-const-global-variables)

struct run {
    struct machine machine;
    struct migration m;
    int64_t deadline_ms; /* of the decision */
    int64_t launched_ms;
};

static void on_signal(int number)
{
    (void)number;
    is_interrupted = 1;
}

static void handle_signals(void (*handler)(int))
{
    struct sigaction action = {.sa_handler = handler, .sa_flags = (int)(SA_RESETHAND | SA_RESTART)};
    (void)sigaction(SIGINT, &action, NULL);
    (void)sigaction(SIGTERM, &action, NULL);
    machine_ignore_signal(SIGHUP);
}

static bool is_undecided(const struct machine *machine)
{
    return machine->cutover.phase == MIGRATE_PHASE_STOPPING;
}

/* ---- gathering ---- */

static void begin_stopping(struct machine *machine)
{
    struct migrate_cutover *c = &machine->cutover;
    const struct remote *remote = &machine->remote;
    c->phase = MIGRATE_PHASE_STOPPING;
    c->attempt = arena_dup(&c->tree.arena, slice_str(uuid_text(uuid_random()).text));
    c->reason = SLICE_NULL;
    for (size_t i = 0; i < c->members.count; i++) { /* their directories have been checked */
        migrate_ids_remove(&c->stale, c->members.items[i]);
    }
    c->guard = (struct migrate_guard){.attempt = c->attempt,
                                      .stage = MIGRATE_COPYING,
                                      .controller_id = remote->controllers[0].id,
                                      .since_ms = system_wall_ms(),
                                      .quorum = remote->voters,
                                      .is_run = true};
    for (int i = 0; i < remote->count; i++) {
        migrate_ids_add(&c->guard.copied, remote->controllers[i].id, &c->tree.arena);
    }
}

static struct migrate_ids running_brokers(struct migration *m)
{
    struct migrate_brokers running = migrate_running(&m->tree, &m->cli->arena);
    struct migrate_ids ids = {NULL, 0};
    for (size_t i = 0; i < running.count; i++) {
        migrate_ids_add(&ids, running.ids[i], &m->cli->arena);
    }
    return ids;
}

/* Its unit would start at boot, and append the new metadata log to the one that it has. */
static void need_no_stale_absent(struct machine *machine)
{
    for (size_t i = 0; i < machine->absent.count; i++) {
        if (migrate_ids_have(&machine->cutover.stale, machine->absent.items[i])) {
            cli_fail(machine->cli,
                     "--absent %" PRId32 ": that broker missed a rollback, and would start craft "
                     "with old metadata. Run `craft migrate rollback` on its machine; if that is "
                     "gone for good, reassign its partitions",
                     machine->absent.items[i]);
        }
    }
}

static void gather(struct run *r)
{
    struct migrate_ids running = running_brokers(&r->m);
    struct migrate_ids wanted = machine_wanted(&r->machine, r->m.image, &running);
    need_no_stale_absent(&r->machine);
    preflight_cluster(&r->machine);
    machine_gather(&r->machine, &wanted, begin_stopping);
}

/* ---- this machine's broker ---- */

/* One round of waiting for `what`. Errors: TIMED_OUT (it is time to give up, and cli->why says
 * why), BUSY (the decision was made meanwhile). After a decision for craft it only pauses. */
static enum err wait_for(struct run *r, const char *step, const char *what)
{
    struct machine *machine = &r->machine;
    struct buf *why = &machine->cli->why;
    machine_say(machine, step, "waiting for %s", what);
    if (!is_undecided(machine)) {
        machine_pause();
        return machine->cutover.phase == MIGRATE_PHASE_COMMITTED ? ERR_NONE : ERR_BUSY;
    }
    if (is_interrupted) {
        buf_put_str(why, "the command was interrupted");
        return ERR_TIMED_OUT;
    }
    if (system_now_ms() > r->deadline_ms) {
        buf_printf(why, "it waited too long for %s (--give-up-after)", what);
        return ERR_TIMED_OUT;
    }
    machine_wait(machine, step);
    return is_undecided(machine) ? ERR_NONE : ERR_BUSY;
}

static enum err stop_kafka(struct run *r)
{
    struct machine *machine = &r->machine;
    if (handover_holder(machine->dirs) == HANDOVER_CRAFT) {
        return ERR_NONE;
    }
    machine_say(machine, "stop", "stopping Apache Kafka");
    TRY(handover_mark(machine->cli, machine->dirs));
    TRY(service_do(machine->cli, &machine->kafka, SERVICE_DISABLE));
    TRY(machine_stop(machine, HANDOVER_KAFKA));
    while (handover_holder(machine->dirs) == HANDOVER_KAFKA) {
        TRY(wait_for(r, "stop", "Apache Kafka to exit"));
    }
    return ERR_NONE;
}

static enum err launch_craft(struct run *r)
{
    struct machine *machine = &r->machine;
    if (handover_holder(machine->dirs) != HANDOVER_CRAFT) {
        machine_say(machine, "start", "starting craft");
        TRY(machine->user == NULL ? ERR_NONE
                                  : handover_chown(machine->cli, machine->dirs, machine->user));
        TRY(service_do(machine->cli, &machine->craft, SERVICE_START));
    }
    r->launched_ms = system_now_ms();
    return ERR_NONE;
}

static enum err check_craft_runs(struct run *r)
{
    if (handover_holder(r->machine.dirs) == HANDOVER_CRAFT) {
        return ERR_NONE;
    }
    buf_put_str(&r->machine.cli->why, "craft-broker is not running: see its log");
    return ERR_CLOSED;
}

static enum err wait_for_launch(struct run *r, const char *step)
{
    int64_t until_ms = r->launched_ms + min_i64(LAUNCH_MS, r->machine.timeout_ms);
    while (handover_holder(r->machine.dirs) != HANDOVER_CRAFT && system_now_ms() < until_ms) {
        TRY(wait_for(r, step, "craft-broker to start"));
    }
    return check_craft_runs(r);
}

/* ---- up to the decision ---- */

/* Adds this broker to a set of the cutover. The last one that is prepared decides for craft. */
static enum err report(struct run *r, const char *step, struct migrate_ids *set)
{
    struct machine *machine = &r->machine;
    struct migrate_cutover *c = &machine->cutover;
    while (is_undecided(machine) && !migrate_ids_have(set, machine->id)) {
        if (!migrate_cutover_has_guard(c)) {
            buf_put_str(&machine->cli->why, "/controller in ZooKeeper was removed");
            return ERR_NOT_FOUND;
        }
        migrate_ids_add(set, machine->id, &c->tree.arena);
        if (machine_missing(machine, &c->members, &c->prepared) == NULL) {
            c->phase = MIGRATE_PHASE_COMMITTED;
            c->guard.stage = MIGRATE_COPIED;
            c->guard.checked = c->members;
        }
        (void)machine_write_cutover(machine, step);
    }
    return is_undecided(machine) ? ERR_NONE : ERR_BUSY;
}

/* ZooKeeper is final now. What a broker would refuse at its first start must show here. */
static enum err check_tree(struct run *r)
{
    struct migration *m = &r->m;
    struct buf *why = &m->cli->why;
    machine_read_tree(&r->machine, "copy");
    if (m->image != NULL) {
        (void)migrate_broker_check(store_fs_posix(), &m->brokers[0], m->image, MIGRATE_AFTER,
                                   &m->findings);
        migrate_check_tiers(&m->tree, migration_ignored(m), &m->findings);
    }
    for (size_t i = 0; i < m->findings.count; i++) {
        const struct migrate_finding *f = &m->findings.items[i];
        if (f->severity == MIGRATE_STOP) {
            buf_printf(why, "%.*s: %.*s", SLICE_ARG(f->about), SLICE_ARG(f->text));
            return ERR_INVALID_REQUEST;
        }
    }
    struct migrate_ids running = running_brokers(m);
    const char *others = machine_missing(&r->machine, &running, &r->machine.cutover.members);
    if (others != NULL) {
        buf_printf(why, "Apache Kafka is running on %s too", others);
        return ERR_INVALID_REQUEST;
    }
    return ERR_NONE;
}

static enum err copy(struct run *r)
{
    struct machine *machine = &r->machine;
    const struct migrate_cutover *c = &machine->cutover;
    for (const char *missing; (missing = machine_missing(machine, &c->members, &c->stopped));) {
        TRY(wait_for(r, "copy", arena_printf(&machine->cutover.tree.arena, "%s to stop", missing)));
    }
    machine_say(machine, "copy", "reading ZooKeeper");
    TRY(check_tree(r));
    if (c->members.items[0] != machine->id) {
        return ERR_NONE;
    }
    machine_say(machine, "copy", "sending %zu topics with %zu partitions to the controllers",
                metadata_topic_count(r->m.image), metadata_partition_count(r->m.image));
    return remote_store(&machine->remote, r->m.image);
}

/* Returns with an error in any case: BUSY once the decision is made. */
static enum err prepare(struct run *r)
{
    struct machine *machine = &r->machine;
    struct migrate_cutover *c = &machine->cutover;
    if (!migrate_ids_have(&c->members, machine->id)) {
        r->deadline_ms = INT64_MAX;
        for (;;) {
            TRY(wait_for(r, "commit", "the other machines, which have begun without this one"));
        }
    }
    TRY(stop_kafka(r));
    TRY(report(r, "stop", &c->stopped));
    TRY(launch_craft(r));
    TRY(copy(r));
    TRY(wait_for_launch(r, "commit"));
    machine_say(machine, "commit", "this machine is prepared");
    TRY(report(r, "commit", &c->prepared));
    for (;;) {
        TRY(check_craft_runs(r));
        const char *missing = machine_missing(machine, &c->members, &c->prepared);
        TRY(wait_for(r, "commit", missing == NULL ? "the decision" : missing));
    }
}

static void decide(struct run *r)
{
    struct machine *machine = &r->machine;
    struct cli *cli = machine->cli;
    r->deadline_ms = system_now_ms() + machine->timeout_ms;
    handle_signals(on_signal);
    (void)!prepare(r);
    const char *reason = arena_printf(&cli->arena, "on the machine of broker %" PRId32 ", %.*s",
                                      machine->id, SLICE_ARG(buf_slice(&cli->why)));
    buf_reset(&cli->why);
    machine_abort(machine, "commit", reason);
    handle_signals(SIG_DFL);
}

/* ---- after it ---- */

static void wait_until_serving(struct run *r)
{
    struct machine *machine = &r->machine;
    struct remote *remote = &machine->remote;
    struct migrate_ids started = {NULL, 0};
    do {
        /* Each machine begins with another controller, so that one that hangs delays no quorum. */
        remote_start(remote, (size_t)machine->id, &started);
        machine_say(machine, "serve", "%zu of %d controllers are started; waiting for craft-broker",
                    started.count, remote->count);
        if (check_craft_runs(r) != ERR_NONE) {
            return;
        }
        machine_pause();
    } while (!remote_serves(remote, machine->id));
    if (started.count < (size_t)remote->count) {
        cli_say(machine->cli, "a controller cannot be reached, or has lost its copy. When it is "
                              "back, run this again on one machine");
    }
}

static enum err take_over(struct run *r)
{
    struct machine *machine = &r->machine;
    TRY(stop_kafka(r)); /* all three are done, unless this machine was absent or has restarted */
    TRY(launch_craft(r));
    TRY(wait_for_launch(r, "serve"));
    wait_until_serving(r);
    buf_reset(&machine->cli->why);
    TRY(check_craft_runs(r));
    return service_do(machine->cli, &machine->craft, SERVICE_ENABLE);
}

static void serve(struct run *r)
{
    struct machine *machine = &r->machine;
    struct cli *cli = machine->cli;
    if (machine->cutover.phase == MIGRATE_PHASE_LEAVING ||
        machine->cutover.guard.stage == MIGRATE_ROLLING_BACK) {
        cli_fail(cli, "this migration is being rolled back: run `craft migrate rollback`");
    }
    machine_say(machine, "serve", "decided for craft");
    if (take_over(r) != ERR_NONE) {
        cli_fail(cli,
                 "%.*s. The cluster has moved to craft: run this again, or run `craft migrate "
                 "rollback` on every machine",
                 SLICE_ARG(buf_slice(&cli->why)));
    }
    machine_say(machine, "done",
                "broker %" PRId32 " serves with craft. Next: craft migrate finalize, or rollback",
                machine->id);
}

static void go_back(struct machine *machine)
{
    struct cli *cli = machine->cli;
    struct slice reason = arena_dup(&cli->arena, machine->cutover.reason);
    reason = slice_is_null(reason) ? slice_str("the migration was rolled back") : reason;
    machine_say(machine, "back", "%.*s", SLICE_ARG(reason));
    machine_return_to_kafka(machine);
    machine_say(machine, "done", "broker %" PRId32 " is Apache Kafka's", machine->id);
    cli_complain(cli, "went back to Apache Kafka: %.*s", SLICE_ARG(reason));
}

static void run_run(struct cli *cli)
{
    struct run *r = cli->state = ARENA_NEW(&cli->arena, struct run);
    struct machine *machine = &r->machine;
    const struct migrate_cutover *c = &machine->cutover;
    cli_require(cli, args_times(&cli->args, "broker") == 1,
                "give --broker once, with the server.properties of this machine's broker");
    cli_require(cli, !cli_has(cli, "tree"), "--tree: a saved tree cannot be cut over");
    migration_join(cli, &r->m);
    migration_read_brokers(&r->m);
    migration_connect(&r->m);
    migration_read(&r->m);
    machine_open(&r->m, machine);
    if (!handover_is_marked(machine->dirs)) {
        preflight_settings(machine);
        if (!migrate_phase_is_guarded(c->phase)) {
            gather(r);
        }
    }
    if (is_undecided(machine)) {
        decide(r);
    }
    if (machine_is_for_craft(machine)) {
        serve(r);
    } else {
        go_back(machine);
    }
    machine_close(machine);
    migration_end(&r->m);
}

static const struct args_option options[] = {MIGRATION_SOURCE_OPTIONS,
                                             MACHINE_OPTIONS,
                                             MIGRATION_IGNORE_OPTION,
                                             MIGRATION_TIMEOUT_OPTION,
                                             {0}};

const struct cli_verb cli_migrate_run = {
    .name = "migrate run",
    .about = "Replaces Apache Kafka by craft on this machine, together with all other machines",
    .more = "Run it on each broker's machine; the controllers must be waiting. When all machines "
            "are\nready, Apache Kafka is stopped, ZooKeeper is copied to the controllers, and "
            "craft starts on\nthe same log directories. If a machine fails before that, all go "
            "back to Apache Kafka.\n\nIf it was interrupted, run it again.",
    .examples = "craft migrate run --broker /etc/kafka/server.properties\n"
                "craft migrate run --broker /etc/kafka/server.properties --kafka-unit "
                "confluent-kafka",
    .options = options,
    .run = run_run,
};
