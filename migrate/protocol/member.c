/* Choosing a track and following it; see member.h. */
#include "migrate/protocol/tracks.h"

static enum migrate_track track_without_guard(const struct migrate_member *m,
                                              const struct migrate_view *v)
{
    bool is_new = m->track == MIGRATE_TRACK_NONE && m->command == MIGRATE_COMMAND_RUN;
    bool has_missed_attempt = m->has_joined && v->agreed->phase != MIGRATE_PHASE_GATHERING;
    return (is_new && !v->is_marked) || (m->track == MIGRATE_TRACK_GATHER && !has_missed_attempt)
               ? MIGRATE_TRACK_GATHER
               : MIGRATE_TRACK_RETURN;
}

static enum migrate_track track_of(const struct migrate_member *m, const struct migrate_view *v)
{
    if (m->track == MIGRATE_TRACK_SERVE || m->track == MIGRATE_TRACK_RETURN) {
        return m->track;
    }
    switch (v->agreed->phase) {
    case MIGRATE_PHASE_STOPPING:
        return migrate_ids_have(&v->agreed->members, m->id) ? MIGRATE_TRACK_PREPARE
                                                            : MIGRATE_TRACK_WATCH;
    case MIGRATE_PHASE_COMMITTED:
        return m->command == MIGRATE_COMMAND_ROLLBACK && m->track != MIGRATE_TRACK_LEAVE
                   ? MIGRATE_TRACK_GATHER_BACK
                   : MIGRATE_TRACK_SERVE;
    case MIGRATE_PHASE_LEAVING:
        return MIGRATE_TRACK_LEAVE;
    case MIGRATE_PHASE_RETURNING:
        return MIGRATE_TRACK_RETURN;
    case MIGRATE_PHASE_NONE:
    case MIGRATE_PHASE_GATHERING:
    case MIGRATE_PHASE_ABORTED:
    case MIGRATE_PHASE_ROLLED_BACK:
        break;
    }
    return track_without_guard(m, v);
}

/* Why this command must not act in this state at all. */
static enum migrate_problem objection(const struct migrate_member *m, const struct migrate_view *v)
{
    enum migrate_phase phase = v->agreed->phase;
    bool is_for_craft = migrate_phase_is_for_craft(phase);
    if (m->track == MIGRATE_TRACK_RETURN && (is_for_craft || phase == MIGRATE_PHASE_STOPPING)) {
        return MIGRATE_PROBLEM_OVERTAKEN;
    }
    if (!is_for_craft) {
        return m->command == MIGRATE_COMMAND_CANCEL ? MIGRATE_PROBLEM_NO_ROLLBACK
                                                    : MIGRATE_PROBLEM_NONE;
    }
    if (!v->has_guard) {
        return MIGRATE_PROBLEM_NO_GUARD;
    }
    if (m->command == MIGRATE_COMMAND_RUN) {
        return v->is_rolling_back ? MIGRATE_PROBLEM_LEAVING : MIGRATE_PROBLEM_NONE;
    }
    if (v->is_stepwise) {
        return MIGRATE_PROBLEM_STEPWISE;
    }
    return v->is_finalized ? MIGRATE_PROBLEM_FINALIZED : MIGRATE_PROBLEM_NONE;
}

static void advance(struct migrate_member *m, const struct migrate_view *v)
{
    m->step++;
    m->step_since_ms = v->now_ms;
}

static void apply_result(struct migrate_member *m, const struct migrate_view *v)
{
    bool is_gathering = m->track == MIGRATE_TRACK_GATHER || m->track == MIGRATE_TRACK_GATHER_BACK;
    if (m->action == MIGRATE_NOTHING || v->result == MIGRATE_RESULT_AGAIN) {
        return;
    }
    if (v->result == MIGRATE_RESULT_FAILED) {
        m->problem =
            m->action == MIGRATE_CONFIRM_KAFKA ? MIGRATE_PROBLEM_NO_KAFKA : MIGRATE_PROBLEM_ACTION;
    }
    m->has_joined |= is_gathering && m->action == MIGRATE_PROPOSE;
    if (m->action == migrate_step_of(m)->action) {
        advance(m, v);
    }
}

static enum migrate_action follow(struct migrate_member *m, struct migrate_view *v)
{
    for (;; advance(m, v)) {
        const struct track_step *step = migrate_step_of(m);
        enum migrate_action action = step->decide != NULL ? step->decide(m, v) : step->action;
        if (action != MIGRATE_NOTHING && (step->is_needed == NULL || step->is_needed(m, v))) {
            return action;
        }
    }
}

enum migrate_action migrate_member_next(struct migrate_member *member, struct migrate_view *view)
{
    ASSERT(member->action != MIGRATE_EXIT);
    apply_result(member, view);
    enum migrate_track track = track_of(member, view);
    if (track != member->track) {
        *member = (struct migrate_member){.id = member->id,
                                          .command = member->command,
                                          .track = track,
                                          .track_since_ms = view->now_ms,
                                          .step_since_ms = view->now_ms};
    }
    enum migrate_problem refusal = objection(member, view);
    if (refusal != MIGRATE_PROBLEM_NONE) {
        member->problem = refusal;
        member->action = MIGRATE_EXIT;
    } else if (member->problem == MIGRATE_PROBLEM_NONE ||
               member->problem == MIGRATE_PROBLEM_NO_KAFKA) { /* the guard must still go */
        member->action = follow(member, view);
    } else {
        member->action = migrate_give_up(member, view, member->problem);
    }
    return member->action;
}
