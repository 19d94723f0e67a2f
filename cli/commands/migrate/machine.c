/* See machine.h. */
#include "cli/commands/migrate/machine.h"

#include <poll.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#include "base/system.h"
#include "cli/commands/migrate/give_back.h"
#include "cli/commands/migrate/moved.h"
#include "store/store.h"

enum {
    POLL_MS = 50,
    GIVE_UP_S = 60,
    RETURN_MS = 15000, /* for the other brokers, of which one may be dead */
    MS_PER_S = 1000,
    LINE_BYTES = 1024,
};

/* ---- opening ---- */

static struct service read_service(struct cli *cli, const char *name, const char *unit)
{
    struct service service = {.start = cli_text(cli, arena_printf(&cli->arena, "start-%s", name)),
                              .stop = cli_text(cli, arena_printf(&cli->arena, "stop-%s", name))};
    cli_require(cli, (service.start == NULL) == (service.stop == NULL),
                "--start-%s and --stop-%s belong together", name, name);
    service.unit = service.start == NULL ? unit : NULL;
    if (service_do(cli, &service, SERVICE_CHECK) != ERR_NONE) {
        cli_fail(cli, "%.*s. Name the unit, or give --start-%s and --stop-%s",
                 SLICE_ARG(buf_slice(&cli->why)), name, name);
    }
    return service;
}

static void read_user(struct machine *machine)
{
    struct cli *cli = machine->cli;
    const char *name = cli_text(cli, "user");
    name = name == NULL && machine->craft.unit != NULL ? MIGRATION_USER : name;
    if (name == NULL) {
        return;
    }
    const struct passwd *found = getpwnam(name);
    if (found == NULL) {
        cli_fail(cli, "there is no user %s: name the one that craft runs as with --user", name);
    }
    if (geteuid() != 0 && geteuid() != found->pw_uid) {
        cli_fail(cli, "only root can give the log directories to %s", name);
    }
    machine->user_entry = (struct passwd){.pw_name = arena_str(&cli->arena, slice_str(name)),
                                          .pw_uid = found->pw_uid,
                                          .pw_gid = found->pw_gid};
    machine->user = &machine->user_entry;
}

static void read_options(struct machine *machine)
{
    struct cli *cli = machine->cli;
    const char *unit = cli_text(cli, "kafka-unit");
    cli_allow_one(cli, (const char *const[]){"kafka-unit", "stop-kafka", NULL});
    for (const char **id = cli_texts(cli, "absent"); *id != NULL; id++) {
        migrate_ids_add(&machine->absent, cli_id(cli, "broker", *id), &cli->arena);
    }
    cli_require(cli, !migrate_ids_have(&machine->absent, machine->id),
                "--absent names this machine's own broker");
    machine->timeout_ms = MS_PER_S * cli_number(cli, "give-up-after", GIVE_UP_S);
    machine->kafka = read_service(cli, "kafka", unit == NULL ? "kafka" : unit);
    machine->craft =
        read_service(cli, "craft", arena_printf(&cli->arena, "craft-broker@%" PRId32, machine->id));
    read_user(machine);
}

static void need_own_guard(struct machine *machine)
{
    const struct migrate_cutover *c = &machine->cutover;
    if (!slice_is_null(c->guard.attempt) && !migrate_cutover_has_guard(c)) {
        cli_fail(machine->cli, "`craft migrate copy` has begun a migration of this cluster: see "
                               "`craft migrate status`");
    }
    if (machine_is_for_craft(machine) && !migrate_cutover_has_guard(c)) {
        cli_fail(machine->cli, "/controller in ZooKeeper was removed by hand, so Apache Kafka may "
                               "have run beside craft. Nothing was changed");
    }
}

void machine_ignore_signal(int number)
{
    struct sigaction action = {.sa_handler = SIG_IGN};
    (void)sigaction(number, &action, NULL);
}

void machine_open(struct migration *m, struct machine *out)
{
    struct cli *cli = m->cli;
    cli_require(cli, m->broker_count == 1 && m->zookeeper != NULL,
                "give --broker once, with the server.properties of this machine's broker");
    if (m->image == NULL) {
        migration_need_clear(m);
    }
    *out = (struct machine){.m = m,
                            .cli = cli,
                            .id = m->brokers[0].id,
                            .dirs = m->brokers[0].log_dirs,
                            .began_ms = system_now_ms(),
                            .said = ""};
    if (out->id < 0 || out->dirs[0] == NULL) {
        cli_fail(cli, "the id or the log directories of %s are not known", m->brokers[0].file);
    }
    machine_ignore_signal(SIGPIPE);
    machine_say(out, "check", "broker %" PRId32, out->id);
    read_options(out);
    if (handover_lock(cli, out->dirs) != ERR_NONE) {
        cli_fail_why(cli);
    }
    remote_open(m, remote_config_file(m), &out->remote);
    if (out->remote.voters.len == 0) {
        cli_fail(cli, "%s has no controller.quorum.voters: use `craft migrate plan --write`",
                 out->remote.file);
    }
    machine_read_cutover(out, "check");
    need_own_guard(out);
}

void machine_close(struct machine *machine)
{
    migrate_cutover_fini(&machine->cutover);
}

/* ---- progress ---- */

void machine_say(struct machine *machine, const char *step, const char *fmt, ...)
{
    char line[LINE_BYTES];
    va_list args;
    int len = snprintf(line, sizeof line, "%s: ", step);
    va_start(args, fmt);
    (void)vsnprintf(line + len, sizeof line - (size_t)len, fmt, args);
    va_end(args);
    if (strcmp(line, machine->said) != 0) {
        machine->said = arena_str(&machine->cli->arena, slice_str(line));
        printf("%6.1f s  %s\n", (double)(system_now_ms() - machine->began_ms) / MS_PER_S, line);
        (void)fflush(stdout);
    }
}

const char *machine_missing(struct machine *machine, const struct migrate_ids *all,
                            const struct migrate_ids *done)
{
    struct arena *arena = &machine->cutover.tree.arena;
    struct migrate_ids missing = {NULL, 0};
    for (size_t i = 0; i < all->count; i++) {
        if (!migrate_ids_have(done, all->items[i])) {
            migrate_ids_add(&missing, all->items[i], arena);
        }
    }
    return missing.count == 0 ? NULL
                              : arena_printf(arena, "broker%s %s", missing.count == 1 ? "" : "s",
                                             migrate_ids_text(&missing, arena));
}

void machine_pause(void)
{
    (void)poll(NULL, 0, POLL_MS);
}

/* ---- ZooKeeper ---- */

/* Whether the call is to be made again. Errors that will not pass end the command. */
static bool is_unreachable(struct machine *machine, const char *step, enum err e)
{
    struct cli *cli = machine->cli;
    if (e == ERR_TIMED_OUT) {
        machine_say(machine, step, "waiting for ZooKeeper: %.*s", SLICE_ARG(buf_slice(&cli->why)));
    } else if (e != ERR_NONE && e != ERR_BUSY) {
        cli_fail(cli, "%.*s. Run this again to continue", SLICE_ARG(buf_slice(&cli->why)));
    }
    buf_reset(&cli->why);
    return e == ERR_TIMED_OUT;
}

void machine_read_cutover(struct machine *machine, const char *step)
{
    struct migrate_cutover *c = &machine->cutover;
    struct cli *cli = machine->cli;
    while (
        is_unreachable(machine, step, migrate_cutover_read(machine->m->zookeeper, c, &cli->why))) {
    }
    if (slice_cmp(machine->remote.attempt, c->attempt) != 0) {
        machine->remote.attempt = arena_dup(&cli->arena, c->attempt);
    }
}

void machine_wait(struct machine *machine, const char *step)
{
    machine_pause();
    machine_read_cutover(machine, step);
}

bool machine_write_cutover(struct machine *machine, const char *step)
{
    enum err e =
        migrate_cutover_write(machine->m->zookeeper, &machine->cutover, &machine->cli->why);
    (void)is_unreachable(machine, step, e);
    machine_read_cutover(machine, step);
    return e == ERR_NONE;
}

void machine_read_tree(struct machine *machine, const char *step)
{
    do {
        migrate_findings_fini(&machine->m->findings);
    } while (is_unreachable(machine, step, migration_try_read(machine->m)));
}

/* ---- the barrier ---- */

struct migrate_ids machine_wanted(struct machine *machine, const struct metadata_image *image,
                                  const struct migrate_ids *running)
{
    struct migrate_ids wanted = *running;
    struct moved all;
    for (size_t i = 0; i < machine->absent.count; i++) {
        if (migrate_ids_have(running, machine->absent.items[i])) {
            cli_fail(machine->cli, "--absent %" PRId32 ": that broker is running",
                     machine->absent.items[i]);
        }
    }
    moved_take(machine->m, image, &all);
    for (size_t i = 0; i < all.count; i++) {
        if (!migrate_ids_have(&machine->absent, all.brokers[i].id)) {
            migrate_ids_add(&wanted, all.brokers[i].id, &machine->cli->arena);
        }
    }
    return wanted;
}

void machine_gather(struct machine *machine, const struct migrate_ids *wanted,
                    void (*begin)(struct machine *machine))
{
    struct migrate_cutover *c = &machine->cutover;
    enum migrate_phase phase =
        migrate_phase_is_guarded(c->phase) ? c->phase : MIGRATE_PHASE_GATHERING;
    bool has_joined = false;
    while (c->phase == phase || (!has_joined && !migrate_phase_is_guarded(c->phase) &&
                                 phase == MIGRATE_PHASE_GATHERING)) {
        need_own_guard(machine);
        if (!has_joined) {
            c->phase = phase;
            c->ready = (struct migrate_ids){NULL, 0};
            c->quorum = machine->remote.voters;
        } else if (slice_cmp(c->quorum, machine->remote.voters) != 0) {
            cli_fail(machine->cli, "another machine has other controllers than %s: %.*s",
                     machine->remote.file, SLICE_ARG(c->quorum));
        }
        bool was_ready = migrate_ids_have(&c->ready, machine->id);
        migrate_ids_add(&c->ready, machine->id, &c->tree.arena);
        const char *missing = machine_missing(machine, wanted, &c->ready);
        if (missing == NULL) {
            machine_say(machine, "ready", "all machines are ready");
            c->members = c->ready;
            c->ready = c->stopped = c->prepared = (struct migrate_ids){NULL, 0};
            begin(machine);
        } else if (was_ready) {
            machine_say(machine, "ready", "waiting for the same command on %s", missing);
            machine_wait(machine, "ready");
            continue;
        }
        has_joined |= machine_write_cutover(machine, "ready");
    }
}

/* ---- the broker ---- */

enum err machine_stop(struct machine *machine, enum handover_holder whom)
{
    const struct service *service = whom == HANDOVER_KAFKA ? &machine->kafka : &machine->craft;
    enum err e = service_do(machine->cli, service, SERVICE_STOP);
    if (e != ERR_NONE && handover_holder(machine->dirs) == whom) {
        return e;
    }
    buf_reset(&machine->cli->why);
    return ERR_NONE;
}

static void need(struct machine *machine, enum err e)
{
    if (e != ERR_NONE) {
        cli_fail(machine->cli, "%.*s. Run this again to continue",
                 SLICE_ARG(buf_slice(&machine->cli->why)));
    }
}

void machine_stop_craft(struct machine *machine, const char *step)
{
    machine_say(machine, step, "stopping craft");
    need(machine, machine_stop(machine, HANDOVER_CRAFT));
    while (handover_holder(machine->dirs) == HANDOVER_CRAFT) {
        machine_pause();
    }
}

static bool is_registered(struct machine *machine)
{
    struct migrate_tree tree = {.znodes = {0}};
    while (is_unreachable(
        machine, "back",
        migrate_zookeeper_glance(machine->m->zookeeper, &tree, &machine->cli->why))) {
    }
    const char *path = arena_printf(&tree.arena, "/brokers/ids/%" PRId32, machine->id);
    bool is_found = migrate_tree_at(&tree, path) != NULL;
    migrate_tree_fini(&tree);
    return is_found;
}

/* A stop may be under way, so it is completed. False: it cannot be stopped, and keeps running. */
static bool finish_stop_of_kafka(struct machine *machine)
{
    if (handover_holder(machine->dirs) != HANDOVER_KAFKA) {
        return true;
    }
    machine_say(machine, "back", "waiting for Apache Kafka to exit, to start it again");
    if (machine_stop(machine, HANDOVER_KAFKA) != ERR_NONE) {
        buf_reset(&machine->cli->why);
        return false;
    }
    while (handover_holder(machine->dirs) != HANDOVER_NOBODY) {
        machine_pause();
    }
    return true;
}

static void clean_dir(void *arg, const char *dir)
{
    struct migration *m = arg;
    struct store_error problem = {""};
    int lock;
    if (store_lock(store_fs_posix(), dir, &lock, &problem) != ERR_NONE) {
        cli_complain(m->cli, "%s", problem.text);
        return;
    }
    give_back_dir(m, dir);
    store_fs_close(store_fs_posix(), lock);
}

/* A change of the owner may have been interrupted, so the files first get one owner again. */
static void clean_dirs(struct machine *machine)
{
    struct cli *cli = machine->cli;
    for (char *const *dir = machine->dirs; *dir != NULL; dir++) {
        char *const one[] = {*dir, NULL};
        if (handover_is_marked(one)) {
            need(machine, handover_chown(cli, one, machine->user));
            need(machine, handover_as_owner(cli, *dir, clean_dir, machine->m));
        }
    }
    if (cli->has_failed) {
        cli_fail(cli, "Apache Kafka was not started. Fix that, and run this again");
    }
}

static void restart_kafka(struct machine *machine)
{
    struct cli *cli = machine->cli;
    machine_read_tree(machine, "back");
    clean_dirs(machine);
    need(machine, handover_chown(cli, machine->dirs, NULL));
    while (is_registered(machine)) { /* it would exit at once */
        machine_say(machine, "back", "waiting for the session of the old process to expire");
        machine_pause();
    }
    machine_say(machine, "back", "starting Apache Kafka");
    need(machine, service_do(cli, &machine->kafka, SERVICE_START));
}

/* It may load its logs for minutes, so the time counts only while it does not hold them. */
static bool wait_for_registration(struct machine *machine)
{
    int64_t seen_ms = system_now_ms();
    while (!is_registered(machine)) {
        if (handover_holder(machine->dirs) == HANDOVER_KAFKA) {
            seen_ms = system_now_ms();
        } else if (system_now_ms() > seen_ms + machine->timeout_ms) {
            return false;
        }
        machine_pause();
    }
    return true;
}

static bool is_returning(const struct machine *machine)
{
    return machine->cutover.phase == MIGRATE_PHASE_RETURNING;
}

/* The guard stays until the brokers are back. Apache Kafka's next controller then finds the old
 * leaders alive and keeps them; another replica could lack records that were written with acks=1.
 */
static void release_guard(struct machine *machine)
{
    struct migrate_cutover *c = &machine->cutover;
    int64_t until_ms = system_now_ms() + min_i64(RETURN_MS, machine->timeout_ms);
    while (is_returning(machine)) {
        bool was_ready = migrate_ids_have(&c->ready, machine->id);
        migrate_ids_add(&c->ready, machine->id, &c->tree.arena);
        const char *missing = machine_missing(machine, &c->members, &c->ready);
        if (missing == NULL || system_now_ms() > until_ms || !migrate_cutover_has_guard(c)) {
            c->phase = c->guard.stage == MIGRATE_ROLLING_BACK ? MIGRATE_PHASE_ROLLED_BACK
                                                              : MIGRATE_PHASE_ABORTED;
            c->ready = (struct migrate_ids){NULL, 0};
        } else if (was_ready) {
            machine_say(machine, "back", "waiting for Apache Kafka on %s", missing);
            machine_wait(machine, "back");
            continue;
        }
        (void)machine_write_cutover(machine, "back");
    }
}

void machine_abort(struct machine *machine, const char *step, const char *reason)
{
    struct migrate_cutover *c = &machine->cutover;
    while (c->phase == MIGRATE_PHASE_STOPPING) {
        c->phase = migrate_cutover_has_guard(c) ? MIGRATE_PHASE_RETURNING : MIGRATE_PHASE_ABORTED;
        c->reason = slice_str(reason);
        (void)machine_write_cutover(machine, step);
    }
}

bool machine_is_for_craft(const struct machine *machine)
{
    return machine->cutover.phase == MIGRATE_PHASE_COMMITTED ||
           machine->cutover.phase == MIGRATE_PHASE_LEAVING;
}

void machine_return_to_kafka(struct machine *machine)
{
    struct cli *cli = machine->cli;
    bool has_registered = true;
    ASSERT(!machine_is_for_craft(machine));
    if (handover_is_marked(machine->dirs)) {
        machine_stop_craft(machine, "back");
        need(machine, service_do(cli, &machine->craft, SERVICE_DISABLE));
        if (finish_stop_of_kafka(machine)) {
            restart_kafka(machine);
        }
        need(machine, service_do(cli, &machine->kafka, SERVICE_ENABLE));
        has_registered = wait_for_registration(machine);
        need(machine, handover_unmark(cli, machine->dirs));
    }
    machine_read_cutover(machine, "back");
    while (migrate_ids_have(&machine->cutover.stale, machine->id)) {
        migrate_ids_remove(&machine->cutover.stale, machine->id);
        (void)machine_write_cutover(machine, "back");
    }
    release_guard(machine);
    if (!has_registered) {
        cli_fail(cli, "went back to Apache Kafka, but it is not running: see its log");
    }
}
