/* See drive.h. */
#include "cli/commands/migrate/drive.h"

#include <signal.h>

#include "base/system.h"
#include "cli/commands/migrate/enter.h"
#include "cli/commands/migrate/leave.h"

/* Set by the first SIGINT or SIGTERM before the decision; the second one kills. */
static volatile sig_atomic_t is_interrupted; // NOLINT(*-avoid-non-const-global-variables)

struct drive {
    struct machine machine;
    struct migrate_member member;
    struct migrate_heartbeat *heartbeat;
    const char *failure; /* of the last action that failed */
    const char *reason;  /* for which the machines have turned back */
    struct buf awaited;  /* what the last wait was for */
};

/* ---- the actions ---- */

/* A row without `perform` is a wait. */
struct action {
    enum err (*perform)(struct machine *machine); /* ERR_BUSY: again */
    const char *step;                             /* NULL: that of the action before */
    const char *text;
    const char *after_brokers; /* NULL: the text names none */
};

static const struct action actions[MIGRATE_ACTIONS] = {
    [MIGRATE_AWAIT_READY] = {NULL, "ready", "the same command on ", ""},
    [MIGRATE_AWAIT_STOPPED] = {NULL, "copy", "", " to stop"},
    [MIGRATE_AWAIT_PREPARED] = {NULL, "commit", "", ""},
    [MIGRATE_AWAIT_WRITER] = {NULL, "write", "the machine of ", " to write"},
    [MIGRATE_AWAIT_RETURNED] = {NULL, NULL, "Apache Kafka on ", ""},
    [MIGRATE_AWAIT_DECISION] = {NULL, "commit",
                                "the other machines, which have begun without this one", NULL},
    [MIGRATE_AWAIT_KAFKA_EXIT] = {NULL, "stop", "Apache Kafka to exit", NULL},
    [MIGRATE_AWAIT_LAUNCH] = {NULL, NULL, "craft-broker to start", NULL},
    [MIGRATE_CHECK_SETTINGS] = {.perform = enter_check_settings},
    [MIGRATE_MARK] = {.perform = machine_mark},
    [MIGRATE_DISABLE_KAFKA] = {machine_disable_kafka, "stop", "stopping Apache Kafka", NULL},
    [MIGRATE_STOP_KAFKA] = {.perform = machine_stop_kafka},
    [MIGRATE_START_CRAFT] = {machine_start_craft, "start", "starting craft", NULL},
    [MIGRATE_ENABLE_CRAFT] = {.perform = machine_enable_craft},
    [MIGRATE_STOP_CRAFT] = {machine_stop_craft, "stop", "stopping craft", NULL},
    [MIGRATE_DISABLE_CRAFT] = {.perform = machine_disable_craft},
    [MIGRATE_FINISH_STOP] = {.perform = machine_finish_stop},
    [MIGRATE_RESTORE_DIRS] = {.perform = machine_restore_dirs},
    [MIGRATE_START_KAFKA] = {.perform = machine_start_kafka},
    [MIGRATE_ENABLE_KAFKA] = {.perform = machine_enable_kafka},
    [MIGRATE_CONFIRM_KAFKA] = {.perform = machine_await_kafka},
    [MIGRATE_UNMARK] = {.perform = machine_unmark},
    [MIGRATE_CHECK_CLUSTER] = {.perform = enter_check_cluster},
    [MIGRATE_CHECK_TREE] = {enter_check_tree, "copy", "reading ZooKeeper", NULL},
    [MIGRATE_STORE_COPY] = {.perform = enter_store_copy},
    [MIGRATE_START_QUORUM] = {.perform = enter_start_quorum, .step = "serve"},
    [MIGRATE_TRY_WRITE_BACK] = {leave_try, "check", "trying the rollback on a copy", NULL},
    [MIGRATE_CLOSE_LOG] = {.perform = leave_close_log, .step = "write"},
    [MIGRATE_REOPEN_LOG] = {.perform = leave_reopen_log},
    [MIGRATE_WRITE_BACK] = {leave_write_back, "write", "writing the metadata to ZooKeeper", NULL},
    [MIGRATE_RESET_QUORUM] = {.perform = leave_reset_quorum},
};

static void wait_once(struct drive *d, const struct action *row)
{
    struct machine *machine = &d->machine;
    buf_reset(&d->awaited);
    buf_put_str(&d->awaited, row->text);
    if (row->after_brokers != NULL) {
        buf_put_str(&d->awaited, machine_brokers_text(machine, &machine->view.awaited));
        buf_put_str(&d->awaited, row->after_brokers);
    }
    machine_say(machine, machine->step, "waiting for %.*s%s", SLICE_ARG(buf_slice(&d->awaited)),
                d->member.track == MIGRATE_TRACK_LEAVE
                    ? " (if it is down: run this again with --absent or --cancel)"
                    : "");
    machine_pause();
}

static enum migrate_result perform(struct drive *d, const struct action *row)
{
    struct machine *machine = &d->machine;
    struct cli *cli = machine->cli;
    if (d->member.track == MIGRATE_TRACK_LEAVE && row->perform == NULL) {
        machine->step = "write";
    } else if (d->member.track != MIGRATE_TRACK_RETURN && row->step != NULL) {
        machine->step = row->step;
    }
    if (row->perform == NULL) {
        wait_once(d, row);
        return MIGRATE_RESULT_DONE;
    }
    if (row->text != NULL) {
        machine_say(machine, machine->step, "%s", row->text);
    }
    enum err e = row->perform(machine);
    enum migrate_result result = MIGRATE_RESULT_DONE;
    if (e == ERR_BUSY) {
        machine_pause();
        result = MIGRATE_RESULT_AGAIN;
    } else if (e != ERR_NONE) {
        d->failure = arena_printf(&cli->arena, "%.*s", SLICE_ARG(buf_slice(&cli->why)));
        result = MIGRATE_RESULT_FAILED;
    }
    buf_reset(&cli->why);
    return result;
}

/* ---- problems ---- */

static const char *problem_text(struct drive *d)
{
    static const char *const texts[] = {
        [MIGRATE_PROBLEM_INTERRUPTED] = "the command was interrupted",
        [MIGRATE_PROBLEM_NO_CRAFT] = MACHINE_NO_CRAFT,
        [MIGRATE_PROBLEM_NO_KAFKA] =
            "went back to Apache Kafka, but it is not running: see its log",
        [MIGRATE_PROBLEM_NO_GUARD] = ("/controller in ZooKeeper was removed by hand, so Apache "
                                      "Kafka may have run beside craft"),
        [MIGRATE_PROBLEM_LEAVING] = ("this migration is being rolled back: run `craft migrate "
                                     "rollback`, or that with --cancel"),
        [MIGRATE_PROBLEM_STEPWISE] = ("a rollback with stopped controllers has begun: finish it on "
                                      "their machines, or undo it there with --cancel"),
        [MIGRATE_PROBLEM_FINALIZED] = "this migration is finalized; there is no way back",
        [MIGRATE_PROBLEM_NO_ROLLBACK] =
            "there is no rollback that can still be cancelled: see `craft migrate status`",
        [MIGRATE_PROBLEM_OVERTAKEN] =
            "the other machines have begun another cutover: run `craft migrate run`",
    };
    struct arena *arena = &d->machine.cli->arena;
    switch ((int)d->member.problem) {
    case MIGRATE_PROBLEM_ACTION:
        return d->failure;
    case MIGRATE_PROBLEM_TIMEOUT:
        return arena_printf(arena, "it waited too long%s%.*s (--give-up-after)",
                            d->awaited.len > 0 ? " for " : "", SLICE_ARG(buf_slice(&d->awaited)));
    case MIGRATE_PROBLEM_SILENCE:
        return arena_printf(arena, "it saw no heartbeat of the command on %s",
                            machine_brokers_text(&d->machine, &d->machine.view.silent));
    case MIGRATE_PROBLEM_OPERATOR:
        return arena_printf(arena, "`craft migrate rollback%s` was run",
                            d->member.command == MIGRATE_COMMAND_CANCEL ? " --cancel" : "");
    case MIGRATE_PROBLEM_ABORTED:
        return arena_printf(arena, "went back to Apache Kafka: %s", d->reason);
    case MIGRATE_PROBLEM_CANCELLED:
        return arena_printf(arena, "craft was started again, because %s", d->reason);
    default:
        return texts[d->member.problem];
    }
}

static void finish(struct drive *d)
{
    struct machine *machine = &d->machine;
    enum migrate_problem problem = d->member.problem;
    bool is_with_craft = d->member.track == MIGRATE_TRACK_SERVE;
    const char *advice = "";
    if (problem == MIGRATE_PROBLEM_NONE && is_with_craft) {
        remote_prepare_voters(&machine->remote);
    }
    if (problem == MIGRATE_PROBLEM_NONE || problem == MIGRATE_PROBLEM_ABORTED) {
        machine_say(machine, "done", "broker %" PRId32 " %s", machine->id,
                    is_with_craft ? "serves with craft. Next: craft migrate finalize, or rollback"
                                  : "is Apache Kafka's");
    }
    if (problem == MIGRATE_PROBLEM_ACTION || problem == MIGRATE_PROBLEM_NO_CRAFT) {
        if (d->member.track != MIGRATE_TRACK_RETURN && !is_with_craft) {
            cli_fail(machine->cli, "nothing was changed: %s", problem_text(d));
        }
        advice = is_with_craft ? ". The cluster has moved to craft: run `craft migrate run` again, "
                                 "or run `craft migrate rollback` on every machine"
                               : ". Run this again to continue";
    }
    if (problem != MIGRATE_PROBLEM_NONE) {
        cli_fail(machine->cli, "%s%s", problem_text(d), advice);
    }
}

/* ---- proposals ---- */

static void begin_attempt(struct machine *machine)
{
    struct migrate_cutover *c = &machine->cutover;
    const struct remote *remote = &machine->remote;
    c->attempt = arena_dup(&c->tree.arena, slice_str(uuid_text(uuid_random()).text));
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

/* The guard and the reason change together with the phase. */
static void describe_phase(struct drive *d, enum migrate_phase before)
{
    enum { REASON_BYTES_MAX = 4096 };
    struct machine *machine = &d->machine;
    struct migrate_cutover *c = &machine->cutover;
    enum migrate_phase phase = c->agreed.phase;
    if (phase == MIGRATE_PHASE_STOPPING || phase == MIGRATE_PHASE_LEAVING) {
        machine_say(machine, "ready", "all machines are ready");
        c->reason = SLICE_NULL;
    } else if (d->member.problem != MIGRATE_PROBLEM_NONE && before != MIGRATE_PHASE_RETURNING) {
        char *text = arena_printf(&c->tree.arena, "on the machine of broker %" PRId32 ", %.*s",
                                  machine->id, REASON_BYTES_MAX, problem_text(d));
        for (char *at = text; *at != '\0'; at++) { /* JSON takes only valid UTF-8 */
            *at = (char)((uint8_t)*at > '~' ? '?' : *at);
        }
        c->reason = slice_str(text);
    }
    if (phase == MIGRATE_PHASE_STOPPING) {
        begin_attempt(machine);
    } else if (phase == MIGRATE_PHASE_LEAVING) {
        c->guard.stage = MIGRATE_ROLLING_BACK;
    } else if (phase == MIGRATE_PHASE_COMMITTED) {
        c->guard.stage = MIGRATE_COPIED;
        c->guard.checked = c->agreed.members;
    }
}

static enum migrate_result propose(struct drive *d, enum migrate_phase before)
{
    struct machine *machine = &d->machine;
    struct migrate_cutover *c = &machine->cutover;
    if (d->member.track == MIGRATE_TRACK_GATHER || d->member.track == MIGRATE_TRACK_GATHER_BACK) {
        if (d->member.has_joined && slice_cmp(c->quorum, machine->remote.voters) != 0) {
            cli_fail(machine->cli, "another machine has other controllers than %s: %.*s",
                     machine->remote.file, SLICE_ARG(c->quorum));
        }
        machine->step = "ready";
        c->quorum = machine->remote.voters;
    } else if (d->member.track == MIGRATE_TRACK_PREPARE &&
               d->member.problem == MIGRATE_PROBLEM_NONE &&
               migrate_ids_have(&c->agreed.prepared, machine->id)) {
        machine->step = "commit";
        machine_say(machine, "commit", "this machine is prepared");
    }
    if (c->agreed.phase != before) {
        describe_phase(d, before);
    }
    return machine_write_cutover(machine) ? MIGRATE_RESULT_DONE : MIGRATE_RESULT_AGAIN;
}

/* ---- the loop ---- */

static void on_signal(int number)
{
    (void)number;
    is_interrupted = 1;
}

static void enter_track(struct drive *d)
{
    struct machine *machine = &d->machine;
    enum migrate_track track = d->member.track;
    struct slice reason = machine->cutover.reason;
    bool is_undecided = track == MIGRATE_TRACK_PREPARE || track == MIGRATE_TRACK_WATCH;
    struct sigaction action = {.sa_handler = is_undecided ? on_signal : SIG_DFL,
                               .sa_flags = (int)(SA_RESETHAND | SA_RESTART)};
    if (track != MIGRATE_TRACK_GATHER && track != MIGRATE_TRACK_GATHER_BACK) {
        (void)sigaction(SIGINT, &action, NULL);
        (void)sigaction(SIGTERM, &action, NULL);
        machine_ignore_signal(SIGHUP);
    }
    migrate_heartbeat_free(d->heartbeat);
    d->heartbeat = NULL;
    buf_reset(&d->awaited);
    d->reason = slice_is_null(reason) ? "the migration was rolled back"
                                      : arena_str(&machine->cli->arena, reason);
    if (track == MIGRATE_TRACK_SERVE) {
        machine->step = "serve";
        machine_say(machine, "serve", "decided for craft");
    } else if (track == MIGRATE_TRACK_RETURN) {
        machine->step = "back";
        machine_say(machine, "back", "%s", d->reason);
    }
}

static void observe(struct drive *d)
{
    struct machine *machine = &d->machine;
    struct migrate_cutover *c = &machine->cutover;
    struct migrate_view *v = &machine->view;
    if (d->member.track != MIGRATE_TRACK_SERVE) {
        machine_read_cutover(machine);
    }
    v->agreed = &c->agreed;
    v->arena = &c->tree.arena;
    v->has_guard = migrate_cutover_has_guard(c);
    v->is_rolling_back = c->guard.stage == MIGRATE_ROLLING_BACK;
    v->is_stepwise = c->guard.retired_count > 0;
    v->is_finalized = c->guard.stage == MIGRATE_FINALIZED;
    v->was_cancelled = !slice_is_null(c->reason);
    v->silent = d->heartbeat == NULL || c->agreed.phase != MIGRATE_PHASE_STOPPING
                    ? (struct migrate_ids){NULL, 0}
                    : migrate_heartbeat_silent(d->heartbeat, &c->agreed.members, v->arena);
    enum handover_holder holder = handover_holder(machine->dirs);
    v->kafka_runs = holder == HANDOVER_KAFKA;
    v->craft_runs = holder == HANDOVER_CRAFT;
    v->is_marked = handover_is_marked(machine->dirs);
    v->has_stale_mark = v->is_marked && !machine_has_valid_mark(machine);
    v->is_interrupted = is_interrupted;
    v->now_ms = system_now_ms();
    v->timeout_ms = machine->timeout_ms;
    v->absent = machine->absent;
}

void drive_machine(struct migration *m, enum migrate_command command)
{
    struct drive *d = m->cli->state = ARENA_NEW(&m->cli->arena, struct drive);
    struct machine *machine = &d->machine;
    machine_open(m, machine);
    d->member = (struct migrate_member){.id = machine->id, .command = command};
    for (;;) {
        observe(d);
        enum migrate_phase phase = machine->cutover.agreed.phase;
        enum migrate_track track = d->member.track;
        enum migrate_action action = migrate_member_next(&d->member, &machine->view);
        if (action == MIGRATE_EXIT) {
            break;
        }
        if (d->member.track != track) {
            enter_track(d);
        }
        /* The first check of the settings forks, so the thread begins after it. */
        if (d->member.track == MIGRATE_TRACK_PREPARE && d->heartbeat == NULL &&
            (action != MIGRATE_CHECK_SETTINGS || machine->can_start)) {
            d->heartbeat = migrate_heartbeat_new(m->zookeeper, machine->id);
        }
        machine->view.result =
            action == MIGRATE_PROPOSE ? propose(d, phase) : perform(d, &actions[action]);
    }
    migrate_heartbeat_free(d->heartbeat);
    finish(d);
    buf_fini(&d->awaited);
    machine_close(machine);
}
