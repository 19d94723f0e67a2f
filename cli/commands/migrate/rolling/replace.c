/* craft migrate replace and revert: one broker changes from Apache Kafka to craft, or back.
 *
 * The next step follows from who holds the log directories, their marker and ZooKeeper. So either
 * command continues from wherever one of them was interrupted. */
#include <poll.h>
#include <signal.h>

#include "base/system.h"
#include "cli/commands/migrate/enter.h"
#include "cli/commands/migrate/rolling/rolling.h"
#include "migrate/rolling/claim.h"
#include "migrate/rolling/progress.h"
#include "store/store.h"

enum { POLL_MS = 500 }; /* each query makes the controller count all replicas */

static void need(struct machine *machine, enum err e)
{
    if (e != ERR_NONE) {
        cli_fail(machine->cli, "%.*s. Run this again to continue",
                 SLICE_ARG(buf_slice(&machine->cli->why)));
    }
}

static void wait_because(struct machine *machine, struct slice reason)
{
    machine_say(machine, machine->step, "waiting: %.*s", SLICE_ARG(reason));
    buf_reset(&machine->cli->why);
    (void)poll(NULL, 0, POLL_MS);
}

/* Repeats the order until it is accepted. */
static const struct wire_migrate_response *insist(struct machine *machine,
                                                  enum daemon_migrate_action action)
{
    const struct wire_migrate_response *response;
    for (enum err e;
         (e = remote_order(&machine->remote, action, machine->id, &response)) != ERR_NONE;) {
        if (e == ERR_INVALID_REQUEST && response->stage < METADATA_STAGE_FOLLOWING) {
            cli_fail_why(machine->cli);
        }
        bool knows_why =
            e == ERR_REQUEST_TIMED_OUT &&
            remote_order(&machine->remote, DAEMON_MIGRATE_PROGRESS, -1, &response) == ERR_NONE &&
            response->problems_count > 0;
        wait_because(machine, knows_why ? response->problems[0] : buf_slice(&machine->cli->why));
    }
    return response;
}

static void await_turn(struct machine *machine)
{
    machine->step = "ready";
    if (cli_has(machine->cli, "force")) {
        return;
    }
    const struct wire_migrate_response_brokers *own =
        migrate_progress_of(insist(machine, DAEMON_MIGRATE_RESERVE), machine->id);
    if (own != NULL && own->only_copies > 0) {
        machine_say(machine, machine->step,
                    "%" PRId32 " partitions have no other replica, and will be offline meanwhile",
                    own->only_copies);
    }
}

static void stop_kafka(struct machine *machine)
{
    machine_say(machine, machine->step, "stopping Apache Kafka");
    need(machine, machine_stop_kafka(machine));
    while (handover_holder(machine->dirs) == HANDOVER_KAFKA) {
        machine_pause();
    }
}

/* Catching up may take hours, so the time counts only while the broker is not running. */
static void await_in_sync(struct machine *machine, enum handover_holder who)
{
    struct cli *cli = machine->cli;
    int64_t seen_ms = system_now_ms();
    machine->step = "sync";
    for (;;) {
        const struct wire_migrate_response *progress = insist(machine, DAEMON_MIGRATE_PROGRESS);
        const struct wire_migrate_response_brokers *own =
            migrate_progress_of(progress, machine->id);
        bool serves = own != NULL && own->is_up && own->is_kafka == (who == HANDOVER_KAFKA);
        if (serves && own->out_of_sync == 0) {
            machine_say(machine, "done",
                        "broker %" PRId32 " runs %s, and its %" PRId32 " replicas are in sync",
                        machine->id, own->is_kafka ? "Apache Kafka" : "craft", own->replicas);
            return;
        }
        if (who == HANDOVER_KAFKA && progress->stage == METADATA_STAGE_TAKEN_OVER) {
            cli_fail(cli, "the quorum has taken over meanwhile. Run this again");
        }
        seen_ms = handover_holder(machine->dirs) == who ? system_now_ms() : seen_ms;
        if (system_now_ms() > seen_ms + machine->timeout_ms) {
            cli_fail(cli, "the broker is not running: see its log. Then run `craft migrate "
                          "replace` or `craft migrate revert`");
        }
        wait_because(machine,
                     progress->problems_count > 0
                         ? progress->problems[0]
                         : slice_str(serves ? "its replicas are catching up"
                                            : "the broker does not serve yet; its log says why"));
    }
}

/* ---- to craft ---- */

static void check(struct machine *machine)
{
    struct migration *m = machine->m;
    if (!settings_bool(machine->remote.settings, "craft.migration.rolling")) {
        cli_fail(
            m->cli,
            "%s lacks craft.migration.rolling=true: use `craft migrate plan --rolling --write`",
            machine->remote.file);
    }
    machine_read_tree(machine);
    if (m->image != NULL && !handover_is_marked(machine->dirs)) {
        (void)migrate_broker_check(store_fs_posix(), &m->brokers[0], m->image, MIGRATE_BEFORE,
                                   &m->findings);
        migration_check_support(m);
    }
    migration_need_clear(m);
    need(machine, enter_check_settings(machine));
    rolling_check(m);
    migration_need_clear(m);
}

static void replace(struct machine *machine)
{
    if (handover_holder(machine->dirs) != HANDOVER_CRAFT) {
        check(machine);
        if (handover_holder(machine->dirs) == HANDOVER_KAFKA) {
            (void)insist(machine, DAEMON_MIGRATE_SYNC);
            await_turn(machine);
        }
        machine_ignore_signal(SIGHUP);
        machine->step = "stop";
        need(machine, machine_mark(machine));
        need(machine, machine_disable_kafka(machine));
        stop_kafka(machine);
        machine_say(machine, "start", "starting craft");
        need(machine, machine_start_craft(machine));
    }
    need(machine, machine_enable_craft(machine));
    int8_t stage = insist(machine, DAEMON_MIGRATE_PROGRESS)->stage;
    if (stage == METADATA_STAGE_HANDING_BACK || stage == METADATA_STAGE_HANDED_BACK) {
        cli_say(machine->cli, "a `revert` is unfinished, so no leader can be elected. To give it "
                              "up, run `craft migrate take-over`");
    }
    await_in_sync(machine, HANDOVER_CRAFT);
}

/* ---- back ---- */

static bool has_taken_over(struct machine *machine)
{
    machine_read_cutover(machine);
    return !slice_is_null(machine->cutover.guard.attempt);
}

/* A new version of the claim fences the ISR changes that the stopped broker has proposed. Apache
 * Kafka may go on in the same leader epoch, and would not know of them. */
static void fence_proposals(struct machine *machine)
{
    struct migration *m = machine->m;
    enum err e = ERR_BUSY;
    while (e == ERR_BUSY) {
        struct migrate_tree tree = {.znodes = {0}};
        need(machine, migrate_zookeeper_glance(m->zookeeper, &tree, &m->cli->why));
        const struct migrate_znode *claim = migrate_tree_at(&tree, MIGRATE_CLAIM_PATH);
        if (migrate_tree_at(
                &tree, arena_printf(&tree.arena, "/brokers/ids/%" PRId32, machine->id)) != NULL) {
            wait_because(machine, slice_str("the session of the old process has not expired"));
        } else {
            e = claim == NULL
                    ? ERR_NONE
                    : migrate_zookeeper_replace(m->zookeeper, claim, claim->data, &m->cli->why);
        }
        migrate_tree_fini(&tree);
    }
    need(machine, e);
}

static void stop_for_kafka(struct machine *machine)
{
    if (has_taken_over(machine)) {
        (void)insist(machine,
                     DAEMON_MIGRATE_SYNC); /* the quorum is needed, and must not be finalized */
    }
    if (handover_holder(machine->dirs) == HANDOVER_CRAFT) {
        await_turn(machine);
    }
    machine_ignore_signal(SIGHUP);
    machine->step = "stop";
    need(machine, machine_mark(machine));
    need(machine, machine_disable_craft(machine));
    if (handover_holder(machine->dirs) == HANDOVER_KAFKA) {
        stop_kafka(machine); /* it was started behind the guard */
    }
    machine_say(machine, machine->step, "stopping craft");
    need(machine, machine_stop_craft(machine));
    fence_proposals(machine);
}

static void revert(struct machine *machine)
{
    if (handover_holder(machine->dirs) != HANDOVER_KAFKA || has_taken_over(machine)) {
        stop_for_kafka(machine);
        machine->step = "back";
        while (has_taken_over(machine)) {
            machine_say(machine, machine->step, "the quorum hands the cluster back to ZooKeeper");
            (void)insist(machine, DAEMON_MIGRATE_HAND_BACK);
            (void)insist(machine, DAEMON_MIGRATE_SYNC);
        }
        machine->step = "start";
        need(machine, machine_restore_dirs(machine));
        need(machine, machine_start_kafka(machine));
    }
    need(machine, machine_enable_kafka(machine));
    need(machine, machine_await_kafka(machine));
    need(machine, machine_unmark(machine));
    if (!cli_has(machine->cli, "force")) {
        await_in_sync(machine, HANDOVER_KAFKA);
    }
}

/* ---- the commands ---- */

static void run(struct cli *cli, void (*change)(struct machine *machine))
{
    struct machine *machine = ARENA_NEW(&cli->arena, struct machine);
    struct migration *m = rolling_open(cli, change == revert);
    m->is_rolling = true;
    machine_open(m, machine);
    change(machine);
    machine_close(machine);
    migration_end(m);
}

static void run_replace(struct cli *cli)
{
    run(cli, replace);
}

static void run_revert(struct cli *cli)
{
    run(cli, revert);
}

static const struct args_option options[] = {
    MIGRATION_SOURCE_OPTIONS,
    MACHINE_SERVICE_OPTIONS,
    ARGS_NUMBER("give-up-after", "SECONDS", 1, 86400,
                "how long the new process may take to appear; default: 60"),
    ARGS_FLAG("force", "stop the broker although others are down or out of sync"),
    MIGRATION_IGNORE_OPTION,
    MIGRATION_TIMEOUT_OPTION,
    {0}};

const struct cli_verb cli_migrate_replace = {
    .name = "migrate replace",
    .about = "Replaces Apache Kafka by craft on this machine, while the other brokers serve",
    .more =
        "It waits until no other broker is down or out of sync, stops Apache Kafka, starts craft\n"
        "on the same log directories, and waits until that is in sync. The controllers must be\n"
        "running, with the settings of `craft migrate plan --rolling`.\n\nIf it was interrupted, "
        "run it again.",
    .examples = "craft migrate replace --broker /etc/kafka/server.properties",
    .options = options,
    .run = run_replace,
};

const struct cli_verb cli_migrate_revert = {
    .name = "migrate revert",
    .about = "Takes this machine's broker back to Apache Kafka, while the other brokers serve",
    .more =
        "If craft's controllers have taken over, they first hand the cluster back to ZooKeeper.\n"
        "Otherwise --force does without them.\n\nIf it was interrupted, run it again.",
    .examples = "craft migrate revert --broker /etc/kafka/server.properties",
    .options = options,
    .run = run_revert,
};
