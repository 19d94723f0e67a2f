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
#include "cli/frame/node_user.h"
#include "store/store.h"

enum {
    POLL_MS = 50,
    GIVE_UP_S = 60,
    MS_PER_S = 1000,
    LINE_BYTES = 1024,
};

/* ---- opening ---- */

const char *machine_kafka_unit(struct cli *cli)
{
    return cli_has(cli, "kafka-unit") ? cli_text(cli, "kafka-unit") : "kafka";
}

const char *machine_craft_unit(struct cli *cli, int32_t id)
{
    return arena_printf(&cli->arena, "craft-broker@%" PRId32, id);
}

static struct service read_service(struct cli *cli, const char *name, const char *unit)
{
    struct service service = {.name = name,
                              .start = cli_text(cli, arena_printf(&cli->arena, "start-%s", name)),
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
    name = name == NULL && machine->craft.unit != NULL ? NODE_USER : name;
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

static void read_absent(struct machine *machine)
{
    struct cli *cli = machine->cli;
    for (const char **id = cli_texts(cli, "absent"); *id != NULL; id++) {
        migrate_ids_add(&machine->absent, cli_id(cli, "broker", *id), &cli->arena);
    }
    cli_require(cli, !migrate_ids_have(&machine->absent, machine->id),
                "--absent names this machine's own broker");
}

static void read_options(struct machine *machine)
{
    struct cli *cli = machine->cli;
    cli_allow_one(cli, (const char *const[]){"kafka-unit", "stop-kafka", NULL});
    if (!machine->m->is_rolling) {
        read_absent(machine);
    }
    machine->timeout_ms = MS_PER_S * cli_number(cli, "give-up-after", GIVE_UP_S);
    machine->kafka = read_service(cli, "kafka", machine_kafka_unit(cli));
    machine->craft = read_service(cli, "craft", machine_craft_unit(cli, machine->id));
    read_user(machine);
}

static void need_own_guard(struct machine *machine)
{
    const struct migrate_cutover *c = &machine->cutover;
    if (machine->m->is_rolling) {
        return; /* the controllers check the guard */
    }
    migration_need_no_rolling(machine->m);
    if (!slice_is_null(c->guard.attempt) && !migrate_cutover_has_guard(c)) {
        cli_fail(machine->cli, "`craft migrate copy` has begun a migration of this cluster: see "
                               "`craft migrate status`");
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
                            .step = "check",
                            .said = ""};
    if (out->id < 0 || out->dirs[0] == NULL) {
        cli_fail(cli, "the id or the log directories of %s are not known", m->brokers[0].file);
    }
    machine_ignore_signal(SIGPIPE);
    machine_say(out, "check", "broker %" PRId32, out->id);
    if (!m->is_rolling || !cli_has(cli, "container")) { /* which has no units, and one user */
        read_options(out);
    }
    cli_must(cli, handover_lock(cli, out->dirs));
    remote_open(m, remote_config_file(m), &out->remote);
    if (out->remote.voters.len == 0) {
        cli_fail(cli, "%s has no controller.quorum.voters: use `craft migrate plan --write`",
                 out->remote.file);
    }
    machine_read_cutover(out);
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

const char *machine_brokers_text(struct machine *machine, const struct migrate_ids *ids)
{
    struct arena *arena = &machine->cutover.tree.arena;
    return arena_printf(arena, "broker%s %s", ids->count == 1 ? "" : "s",
                        migrate_ids_text(ids, arena));
}

void machine_pause(void)
{
    (void)poll(NULL, 0, POLL_MS);
}

/* ---- ZooKeeper ---- */

/* Whether the call is to be made again. Errors that will not pass end the command. */
static bool is_unreachable(struct machine *machine, enum err e)
{
    struct cli *cli = machine->cli;
    if (e == ERR_TIMED_OUT) {
        machine_say(machine, machine->step, "waiting for ZooKeeper: %.*s",
                    SLICE_ARG(buf_slice(&cli->why)));
    } else if (e != ERR_NONE && e != ERR_BUSY) {
        cli_fail(cli, "%.*s. Run this again to continue", SLICE_ARG(buf_slice(&cli->why)));
    }
    buf_reset(&cli->why);
    return e == ERR_TIMED_OUT;
}

void machine_read_cutover(struct machine *machine)
{
    struct migrate_cutover *c = &machine->cutover;
    struct cli *cli = machine->cli;
    while (is_unreachable(machine, migrate_cutover_read(machine->m->zookeeper, c, &cli->why))) {
    }
    need_own_guard(machine);
    if (slice_cmp(machine->remote.attempt, c->attempt) != 0) {
        machine->remote.attempt = arena_dup(&cli->arena, c->attempt);
    }
}

bool machine_write_cutover(struct machine *machine)
{
    enum err e =
        migrate_cutover_write(machine->m->zookeeper, &machine->cutover, &machine->cli->why);
    (void)is_unreachable(machine, e);
    return e == ERR_NONE;
}

void machine_glance(struct machine *machine, struct migrate_tree *tree)
{
    while (is_unreachable(
        machine, migrate_zookeeper_glance(machine->m->zookeeper, tree, &machine->cli->why))) {
    }
}

void machine_read_tree(struct machine *machine)
{
    do {
        migrate_findings_fini(&machine->m->findings);
    } while (is_unreachable(machine, migration_try_read(machine->m)));
}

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

/* ---- the broker ---- */

/* A failure of the stop command counts only while that broker holds the directories. */
static enum err stop(struct machine *machine, enum handover_holder whom)
{
    const struct service *service = whom == HANDOVER_KAFKA ? &machine->kafka : &machine->craft;
    enum err e = service_do(machine->cli, service, SERVICE_STOP);
    if (e != ERR_NONE && handover_holder(machine->dirs) == whom) {
        return e;
    }
    buf_reset(&machine->cli->why);
    return ERR_NONE;
}

static bool has_current_mark(const struct machine *machine)
{
    return handover_is_marked_after(machine->dirs, machine->m->brokers[0].file) &&
           handover_is_marked_after(machine->dirs, machine->remote.file);
}

/* Files that craft has written do not show who Apache Kafka's user is. */
enum err machine_mark(struct machine *machine)
{
    struct cli *cli = machine->cli;
    const char *name = cli_text(cli, "kafka-user");
    const struct passwd *user = name == NULL ? NULL : getpwnam(name);
    if (name != NULL && user == NULL) {
        buf_printf(&cli->why, "--kafka-user: there is no user %s", name);
        return ERR_CONFIG;
    }
    if (user == NULL && geteuid() == 0 && machine->user != NULL &&
        !handover_is_marked(machine->dirs) &&
        migrate_broker_has_metadata_log(store_fs_posix(), &machine->m->brokers[0])) {
        buf_put_str(&cli->why, "the log directories are new since the cutover. Name the user that "
                               "Apache Kafka runs as with --kafka-user");
        return ERR_CONFIG;
    }
    bool is_current = machine->has_compared || has_current_mark(machine);
    enum err e = handover_mark(cli, machine->dirs, user);
    handover_date_mark(machine->dirs, is_current);
    return e;
}

bool machine_has_valid_mark(const struct machine *machine)
{
    return migrate_broker_has_metadata_log(store_fs_posix(), &machine->m->brokers[0])
               ? handover_is_marked(machine->dirs)
               : has_current_mark(machine);
}

enum err machine_unmark(struct machine *machine)
{
    return handover_unmark(machine->cli, machine->dirs);
}

enum err machine_enable_kafka(struct machine *machine)
{
    return service_do(machine->cli, &machine->kafka, SERVICE_ENABLE);
}

enum err machine_disable_kafka(struct machine *machine)
{
    return service_do(machine->cli, &machine->kafka, SERVICE_DISABLE);
}

enum err machine_enable_craft(struct machine *machine)
{
    return service_do(machine->cli, &machine->craft, SERVICE_ENABLE);
}

enum err machine_disable_craft(struct machine *machine)
{
    return service_do(machine->cli, &machine->craft, SERVICE_DISABLE);
}

enum err machine_stop_kafka(struct machine *machine)
{
    return stop(machine, HANDOVER_KAFKA);
}

enum err machine_start_craft(struct machine *machine)
{
    TRY(machine->user == NULL ? ERR_NONE
                              : handover_chown(machine->cli, machine->dirs, machine->user));
    return service_do(machine->cli, &machine->craft, SERVICE_START);
}

enum err machine_stop_craft(struct machine *machine)
{
    TRY(stop(machine, HANDOVER_CRAFT));
    while (handover_holder(machine->dirs) == HANDOVER_CRAFT) {
        machine_say(machine, machine->step, "waiting for craft-broker to exit");
        machine_pause();
    }
    return ERR_NONE;
}

static bool is_registered(struct machine *machine)
{
    struct migrate_tree tree = {.znodes = {0}};
    machine_glance(machine, &tree);
    bool is_found = migrate_tree_broker(&tree, machine->id) != NULL;
    migrate_tree_fini(&tree);
    return is_found;
}

enum err machine_finish_stop(struct machine *machine)
{
    if (handover_holder(machine->dirs) != HANDOVER_KAFKA) {
        return ERR_NONE;
    }
    machine_say(machine, machine->step, "waiting for Apache Kafka to exit, to start it again");
    bool is_stopping = machine_stop_kafka(machine) == ERR_NONE;
    while (is_stopping && handover_holder(machine->dirs) != HANDOVER_NOBODY) {
        machine_pause();
    }
    return ERR_NONE;
}

/* A change of the owner may have been interrupted, so the files first get one owner again. */
enum err machine_restore_dirs(struct machine *machine)
{
    struct cli *cli = machine->cli;
    machine_read_tree(machine);
    for (char *const *dir = machine->dirs; *dir != NULL; dir++) {
        char *const one[] = {*dir, NULL};
        if (handover_is_marked(one)) {
            TRY(handover_chown(cli, one, machine->user));
            if (!node_user_act_in(cli, *dir)) {
                buf_printf(&cli->why, "cannot become the owner of %s", *dir);
                return ERR_IO;
            }
            give_back_unlocked_dir(machine->m, *dir);
            node_user_act_in(cli, NULL);
        }
    }
    if (cli->has_failed) {
        buf_put_str(&cli->why, "Apache Kafka was not started. Fix that");
        return ERR_IO;
    }
    return handover_chown(cli, machine->dirs, NULL);
}

enum err machine_start_kafka(struct machine *machine)
{
    /* A new process would exit at once. */
    while (is_registered(machine) && handover_holder(machine->dirs) != HANDOVER_KAFKA) {
        machine_say(machine, machine->step, "waiting for the session of the old process to expire");
        machine_pause();
    }
    machine_say(machine, machine->step, "starting Apache Kafka");
    return service_do(machine->cli, &machine->kafka, SERVICE_START);
}

/* It may load its logs for minutes, so the time counts only while it does not hold them. */
enum err machine_await_kafka(struct machine *machine)
{
    int64_t seen_ms = system_now_ms();
    while (!is_registered(machine)) {
        machine_say(machine, machine->step, "waiting for Apache Kafka to register");
        if (handover_holder(machine->dirs) == HANDOVER_KAFKA) {
            seen_ms = system_now_ms();
        } else if (system_now_ms() > seen_ms + machine->timeout_ms) {
            buf_put_str(&machine->cli->why, "Apache Kafka is not running: see its log");
            return ERR_TIMED_OUT;
        }
        machine_pause();
    }
    return ERR_NONE;
}
