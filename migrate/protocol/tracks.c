/* What a machine does in each phase. Every change of the phase is in this file.
 *
 * The pause is short because the guard is put in place before Apache Kafka is stopped. Without a
 * controller, its controlled shutdown moves no leader and shrinks no ISR, and the brokers keep
 * serving while they retry it. Then they all close at once. No step waits for a session to expire:
 * each machine reports when its broker has released the log directories. */
#include "migrate/protocol/tracks.h"

enum {
    LAUNCH_MS = 10000, /* for craft-broker to lock its directories */
    RETURN_MS = 15000, /* for the other brokers, of which one may be dead */
};

#define NO_IDS ((struct migrate_ids){NULL, 0})

/* ---- conditions ---- */

static bool is_marked(const struct migrate_member *m, const struct migrate_view *v)
{
    (void)m;
    return v->is_marked;
}

static bool lacks_craft(const struct migrate_member *m, const struct migrate_view *v)
{
    (void)m;
    return !v->craft_runs;
}

static bool is_untouched(const struct migrate_member *m, const struct migrate_view *v)
{
    return (!v->is_marked || v->has_stale_mark) && lacks_craft(m, v);
}

/* The marker alone does not tell: it is lost with a disk, and a new broker never had it. */
static bool needs_return(const struct migrate_member *m, const struct migrate_view *v)
{
    return is_marked(m, v) || !v->kafka_runs;
}

static bool needs_kafka(const struct migrate_member *m, const struct migrate_view *v)
{
    return is_marked(m, v) && !v->kafka_runs;
}

static bool was_cancelled(const struct migrate_member *m, const struct migrate_view *v)
{
    (void)m;
    return v->was_cancelled;
}

static bool is_rollback(const struct migrate_member *m, const struct migrate_view *v)
{
    (void)v;
    return m->command == MIGRATE_COMMAND_ROLLBACK;
}

static bool is_first(const struct migrate_member *m, const struct migrate_view *v)
{
    return v->agreed->members.count > 0 && v->agreed->members.items[0] == m->id;
}

static bool step_is_late(const struct migrate_member *m, const struct migrate_view *v,
                         int64_t limit_ms)
{
    return v->now_ms - m->step_since_ms > min_i64(limit_ms, v->timeout_ms);
}

/* Whether some of `all` are not `done`; those become v->awaited. */
static bool awaits(struct migrate_view *v, const struct migrate_ids *all,
                   const struct migrate_ids *done)
{
    v->awaited = migrate_ids_without(all, done, v->arena);
    return v->awaited.count > 0;
}

/* False: this broker was in the set already. */
static bool add_self(const struct migrate_member *m, struct migrate_view *v,
                     struct migrate_ids *set)
{
    bool is_new = !migrate_ids_have(set, m->id);
    migrate_ids_add(set, m->id, v->arena);
    return is_new;
}

/* ---- giving up ---- */

enum migrate_action migrate_give_up(struct migrate_member *m, struct migrate_view *v,
                                    enum migrate_problem problem)
{
    struct migrate_agreement *a = v->agreed;
    m->problem = problem;
    if (a->phase == MIGRATE_PHASE_STOPPING) {
        a->phase = v->has_guard ? MIGRATE_PHASE_RETURNING : MIGRATE_PHASE_ABORTED;
        a->members = migrate_ids_without(&a->members, &v->silent, v->arena);
        return MIGRATE_PROPOSE;
    }
    if (a->phase == MIGRATE_PHASE_LEAVING) {
        a->phase = MIGRATE_PHASE_COMMITTED;
        return MIGRATE_PROPOSE;
    }
    return MIGRATE_EXIT;
}

static enum migrate_action maybe_turn_back(struct migrate_member *m, struct migrate_view *v)
{
    enum migrate_command forward =
        m->track == MIGRATE_TRACK_LEAVE ? MIGRATE_COMMAND_ROLLBACK : MIGRATE_COMMAND_RUN;
    return m->command == forward ? MIGRATE_NOTHING
                                 : migrate_give_up(m, v, MIGRATE_PROBLEM_OPERATOR);
}

/* Only the time up to the decision for craft is limited. */
static enum migrate_action wait_or_give_up(struct migrate_member *m, struct migrate_view *v,
                                           enum migrate_action wait)
{
    if (v->agreed->phase != MIGRATE_PHASE_STOPPING) {
        return wait;
    }
    if (v->is_interrupted) {
        return migrate_give_up(m, v, MIGRATE_PROBLEM_INTERRUPTED);
    }
    if (m->track == MIGRATE_TRACK_WATCH) {
        return wait;
    }
    if (migrate_ids_without(&v->silent, &v->agreed->prepared, v->arena).count > 0) {
        return migrate_give_up(m, v, MIGRATE_PROBLEM_SILENCE);
    }
    return v->now_ms - m->track_since_ms > v->timeout_ms
               ? migrate_give_up(m, v, MIGRATE_PROBLEM_TIMEOUT)
               : wait;
}

/* ---- the barrier ---- */

/* A machine that joins clears `ready`, and the others add themselves again, so that a command that
 * has died does not count. The last one changes the phase in the same write. */
static enum migrate_action gather(struct migrate_member *m, struct migrate_view *v)
{
    struct migrate_agreement *a = v->agreed;
    bool is_back = m->track == MIGRATE_TRACK_GATHER_BACK;
    if (!m->has_joined) {
        a->phase = is_back ? MIGRATE_PHASE_COMMITTED : MIGRATE_PHASE_GATHERING;
        a->ready = NO_IDS;
    }
    bool is_new = add_self(m, v, &a->ready);
    if (awaits(v, &v->wanted, &a->ready)) {
        return is_new ? MIGRATE_PROPOSE : MIGRATE_AWAIT_READY;
    }
    a->phase = is_back ? MIGRATE_PHASE_LEAVING : MIGRATE_PHASE_STOPPING;
    a->members = a->ready;
    a->ready = a->stopped = a->prepared = NO_IDS;
    if (!is_back) { /* their directories have been checked */
        a->stale = migrate_ids_without(&a->stale, &a->members, v->arena);
    }
    return MIGRATE_PROPOSE;
}

/* ---- towards craft ---- */

static enum migrate_action await_kafka_exit(struct migrate_member *m, struct migrate_view *v)
{
    return v->kafka_runs ? wait_or_give_up(m, v, MIGRATE_AWAIT_KAFKA_EXIT) : MIGRATE_NOTHING;
}

static enum migrate_action await_launch(struct migrate_member *m, struct migrate_view *v)
{
    if (v->craft_runs) {
        return MIGRATE_NOTHING;
    }
    return step_is_late(m, v, LAUNCH_MS) ? migrate_give_up(m, v, MIGRATE_PROBLEM_NO_CRAFT)
                                         : wait_or_give_up(m, v, MIGRATE_AWAIT_LAUNCH);
}

static enum migrate_action report_stopped(struct migrate_member *m, struct migrate_view *v)
{
    if (!v->has_guard) {
        return migrate_give_up(m, v, MIGRATE_PROBLEM_NO_GUARD);
    }
    return add_self(m, v, &v->agreed->stopped) ? MIGRATE_PROPOSE : MIGRATE_NOTHING;
}

static enum migrate_action await_stopped(struct migrate_member *m, struct migrate_view *v)
{
    return awaits(v, &v->agreed->members, &v->agreed->stopped)
               ? wait_or_give_up(m, v, MIGRATE_AWAIT_STOPPED)
               : MIGRATE_NOTHING;
}

/* The last machine that is prepared decides for craft. */
static enum migrate_action commit(struct migrate_member *m, struct migrate_view *v)
{
    struct migrate_agreement *a = v->agreed;
    if (!v->has_guard || !v->craft_runs) {
        return migrate_give_up(m, v,
                               v->has_guard ? MIGRATE_PROBLEM_NO_CRAFT : MIGRATE_PROBLEM_NO_GUARD);
    }
    bool is_new = add_self(m, v, &a->prepared);
    if (awaits(v, &a->members, &a->prepared)) {
        return is_new ? MIGRATE_PROPOSE : wait_or_give_up(m, v, MIGRATE_AWAIT_PREPARED);
    }
    a->phase = MIGRATE_PHASE_COMMITTED;
    return MIGRATE_PROPOSE;
}

static enum migrate_action await_decision(struct migrate_member *m, struct migrate_view *v)
{
    return wait_or_give_up(m, v, MIGRATE_AWAIT_DECISION);
}

static enum migrate_action exit_with_craft(struct migrate_member *m, struct migrate_view *v)
{
    m->problem = is_rollback(m, v) ? MIGRATE_PROBLEM_CANCELLED : MIGRATE_PROBLEM_NONE;
    return MIGRATE_EXIT;
}

/* ---- towards Apache Kafka ---- */

/* A machine that has died since the barrier is taken out by --absent. If it was the writer, this
 * change of the version fences it. */
static enum migrate_action report_left(struct migrate_member *m, struct migrate_view *v)
{
    struct migrate_agreement *a = v->agreed;
    size_t before = a->members.count;
    if (!migrate_ids_have(&a->members, m->id)) {
        return MIGRATE_NOTHING;
    }
    a->members = migrate_ids_without(&a->members, &v->absent, v->arena);
    return add_self(m, v, &a->stopped) || a->members.count < before ? MIGRATE_PROPOSE
                                                                    : MIGRATE_NOTHING;
}

static enum migrate_action await_writer(struct migrate_member *m, struct migrate_view *v)
{
    const struct migrate_ids *members = &v->agreed->members;
    v->awaited = (struct migrate_ids){members->items, min_size(members->count, 1)};
    return is_first(m, v) ? MIGRATE_NOTHING : MIGRATE_AWAIT_WRITER;
}

/* The brokers have left the ISRs one by one. With unclean elections the first broker of Apache
 * Kafka to start would lead everything, and the others would truncate what was written without it.
 * So the guard stays until they are back. */
static enum migrate_action finish_leaving(struct migrate_member *m, struct migrate_view *v)
{
    struct migrate_agreement *a = v->agreed;
    if (!is_first(m, v)) {
        return await_writer(m, v);
    }
    struct migrate_ids missed = migrate_ids_without(&v->registered, &a->members, v->arena);
    for (size_t i = 0; i < missed.count; i++) {
        migrate_ids_add(&a->stale, missed.items[i], v->arena);
    }
    a->phase = v->may_elect_unclean ? MIGRATE_PHASE_RETURNING : MIGRATE_PHASE_ROLLED_BACK;
    return MIGRATE_PROPOSE;
}

static enum migrate_action report_restored(struct migrate_member *m, struct migrate_view *v)
{
    bool was_stale = migrate_ids_have(&v->agreed->stale, m->id);
    migrate_ids_remove(&v->agreed->stale, m->id);
    return was_stale ? MIGRATE_PROPOSE : MIGRATE_NOTHING;
}

/* The guard stays until the brokers are back. Apache Kafka's next controller then finds the old
 * leaders alive and keeps them; another replica could lack records that were written with acks=1.
 */
static enum migrate_action release_guard(struct migrate_member *m, struct migrate_view *v)
{
    struct migrate_agreement *a = v->agreed;
    if (a->phase != MIGRATE_PHASE_RETURNING) {
        return MIGRATE_NOTHING;
    }
    bool is_new = add_self(m, v, &a->ready);
    if (awaits(v, &a->members, &a->ready) && v->has_guard && !step_is_late(m, v, RETURN_MS)) {
        return is_new ? MIGRATE_PROPOSE : MIGRATE_AWAIT_RETURNED;
    }
    a->phase = v->is_rolling_back ? MIGRATE_PHASE_ROLLED_BACK : MIGRATE_PHASE_ABORTED;
    a->ready = NO_IDS;
    return MIGRATE_PROPOSE;
}

static enum migrate_action exit_with_kafka(struct migrate_member *m, struct migrate_view *v)
{
    if (m->problem == MIGRATE_PROBLEM_NONE && !is_rollback(m, v)) {
        m->problem = MIGRATE_PROBLEM_ABORTED;
    }
    return MIGRATE_EXIT;
}

/* ---- the tracks ---- */

static const struct track_step gather_steps[] = {
    {.action = MIGRATE_CHECK_SETTINGS},
    {.action = MIGRATE_CHECK_CLUSTER},
    {.decide = gather},
};

/* craft-broker is launched before the decision, so that a failure to start still leads back. It
 * cannot serve, because the controllers leave their waiting stage only after the decision. Its unit
 * is enabled before the decision too, since this command may not live to see it. */
static const struct track_step prepare_steps[] = {
    {.decide = maybe_turn_back},
    {.action = MIGRATE_CHECK_SETTINGS, .is_needed = is_untouched},
    {.action = MIGRATE_MARK, .is_needed = lacks_craft},
    {.action = MIGRATE_DISABLE_KAFKA, .is_needed = lacks_craft},
    {.action = MIGRATE_STOP_KAFKA, .is_needed = lacks_craft},
    {.decide = await_kafka_exit},
    {.decide = report_stopped},
    {.action = MIGRATE_START_CRAFT, .is_needed = lacks_craft},
    {.action = MIGRATE_ENABLE_CRAFT},
    {.decide = await_stopped},
    {.action = MIGRATE_CHECK_TREE},
    {.action = MIGRATE_STORE_COPY, .is_needed = is_first},
    {.decide = await_launch},
    {.decide = commit},
};

static const struct track_step watch_steps[] = {
    {.decide = maybe_turn_back},
    {.decide = await_decision},
};

/* craft runs already, unless this machine was absent or has restarted, or a rollback was begun. */
static const struct track_step serve_steps[] = {
    {.action = MIGRATE_REOPEN_LOG, .is_needed = was_cancelled},
    {.action = MIGRATE_CHECK_SETTINGS, .is_needed = is_untouched},
    {.action = MIGRATE_MARK, .is_needed = lacks_craft},
    {.action = MIGRATE_DISABLE_KAFKA, .is_needed = lacks_craft},
    {.action = MIGRATE_STOP_KAFKA, .is_needed = lacks_craft},
    {.decide = await_kafka_exit},
    {.action = MIGRATE_START_CRAFT, .is_needed = lacks_craft},
    {.decide = await_launch},
    {.action = MIGRATE_START_QUORUM},
    {.action = MIGRATE_ENABLE_CRAFT},
    {.decide = exit_with_craft},
};

static const struct track_step gather_back_steps[] = {
    {.action = MIGRATE_TRY_WRITE_BACK},
    {.action = MIGRATE_MARK},
    {.decide = gather},
};

/* A machine that has reported must not bring craft back by a reboot. */
static const struct track_step leave_steps[] = {
    {.decide = maybe_turn_back},
    {.action = MIGRATE_STOP_CRAFT},
    {.action = MIGRATE_DISABLE_CRAFT},
    {.decide = report_left},
    {.decide = await_stopped},
    {.decide = await_writer},
    {.action = MIGRATE_CLOSE_LOG, .is_needed = is_first},
    {.action = MIGRATE_WRITE_BACK, .is_needed = is_first},
    {.decide = finish_leaving},
};

static const struct track_step return_steps[] = {
    {.action = MIGRATE_MARK, .is_needed = needs_return},
    {.action = MIGRATE_STOP_CRAFT, .is_needed = is_marked},
    {.action = MIGRATE_DISABLE_CRAFT, .is_needed = is_marked},
    {.action = MIGRATE_FINISH_STOP, .is_needed = is_marked},
    {.action = MIGRATE_RESTORE_DIRS, .is_needed = needs_kafka},
    {.action = MIGRATE_START_KAFKA, .is_needed = needs_kafka},
    {.action = MIGRATE_ENABLE_KAFKA, .is_needed = is_marked},
    {.action = MIGRATE_CONFIRM_KAFKA},
    {.action = MIGRATE_UNMARK, .is_needed = is_marked},
    {.decide = report_restored},
    {.decide = release_guard},
    {.action = MIGRATE_RESET_QUORUM, .is_needed = is_rollback},
    {.decide = exit_with_kafka},
};

const struct track_step *migrate_step_of(const struct migrate_member *member)
{
    static const struct track_step *const tracks[] = {
        [MIGRATE_TRACK_GATHER] = gather_steps,
        [MIGRATE_TRACK_PREPARE] = prepare_steps,
        [MIGRATE_TRACK_WATCH] = watch_steps,
        [MIGRATE_TRACK_SERVE] = serve_steps,
        [MIGRATE_TRACK_GATHER_BACK] = gather_back_steps,
        [MIGRATE_TRACK_LEAVE] = leave_steps,
        [MIGRATE_TRACK_RETURN] = return_steps,
    };
    ASSERT(member->track != MIGRATE_TRACK_NONE);
    return &tracks[member->track][member->step];
}
