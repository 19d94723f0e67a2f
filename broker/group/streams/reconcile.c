/* One member, one step towards its target assignment (KIP-1071, "Reconciliation").
 *
 *     STABLE ──target moved──▶ UNREVOKED ──member revoked──▶ UNRELEASED ──others revoked──▶ STABLE
 *
 * A task that stays on the member in another role changes in place, so that the client keeps its
 * state store open: an active task becomes a standby in the step that revokes it, and a standby is
 * kept until the active task is free. */
#include "broker/group/streams/streams.h"

static void mark_conflicts(const struct streams_tasks *held, bool same_process,
                           const struct streams_tasks *wanted, bool *blocked)
{
    for (size_t i = 0; i < held->count; i++) {
        const struct streams_task *task = &held->at[i];
        if (!same_process && task->role != STREAMS_ACTIVE) {
            return; /* active tasks sort first */
        }
        int roles = same_process ? STREAMS_ROLES : STREAMS_ACTIVE + 1;
        for (int role = 0; role < roles; role++) {
            const struct streams_task *found =
                streams_tasks_find(wanted, task, (enum streams_role)role);
            if (found != NULL) {
                blocked[found - wanted->at] = true;
            }
        }
    }
}

/* The tasks of its target that the member lacks and may take now. Returns whether that is all. */
static bool find_free(const struct streams_member *m, struct streams_tasks *out)
{
    struct streams_tasks wanted = {0};
    for (size_t i = 0; i < m->target.count; i++) {
        if (!streams_tasks_has(&m->assigned, &m->target.at[i])) {
            streams_tasks_add(&wanted, m->target.at[i]);
        }
    }
    if (wanted.count == 0) {
        return true;
    }
    bool *blocked = mem_zalloc(wanted.count, sizeof *blocked);
    size_t at = 0;
    for (const struct streams_member *o; (o = map_next(&m->group->roster.members, &at)) != NULL;) {
        if (o != m) {
            bool same_process = slice_cmp(o->process_id, m->process_id) == 0;
            mark_conflicts(&o->assigned, same_process, &wanted, blocked);
            mark_conflicts(&o->revoking, same_process, &wanted, blocked);
        }
    }
    for (size_t i = 0; i < wanted.count; i++) {
        if (!blocked[i]) {
            streams_tasks_add(out, wanted.at[i]);
        }
    }
    bool all = out->count == wanted.count;
    mem_free(blocked);
    streams_tasks_free(&wanted);
    return all;
}

static bool must_revoke(const struct streams_member *m, const struct streams_task *task)
{
    return task->role == STREAMS_ACTIVE ? !streams_tasks_has(&m->target, task)
                                        : !streams_tasks_has_in_any_role(&m->target, task);
}

/* The member's next assignment: what it keeps, and what it is granted at `epoch`. */
static struct streams_tasks merge(const struct streams_member *m,
                                  const struct streams_tasks *granted, int32_t epoch)
{
    struct streams_tasks next = {0};
    for (size_t i = 0; i < m->assigned.count; i++) {
        const struct streams_task *task = &m->assigned.at[i];
        if (!must_revoke(m, task) && !streams_tasks_has_in_any_role(granted, task)) {
            streams_tasks_add(&next, *task);
        }
    }
    for (size_t i = 0; i < granted->count; i++) {
        streams_tasks_add(&next, granted->at[i]);
        next.at[next.count - 1].epoch = epoch;
    }
    streams_tasks_sort(&next);
    return next;
}

/* While it revokes, a member is granted only the standbys that its active tasks turn into. */
static void keep_demotions(struct streams_tasks *granted, const struct streams_tasks *revoking)
{
    size_t kept = 0;
    for (size_t i = 0; i < granted->count; i++) {
        if (streams_tasks_find(revoking, &granted->at[i], STREAMS_ACTIVE) != NULL) {
            granted->at[kept++] = granted->at[i];
        }
    }
    granted->count = kept;
}

/* `epoch`: the one that the member gets if it must revoke something first. */
static struct streams_progress step(struct streams_member *m, int32_t epoch,
                                    const struct streams_tasks *owned)
{
    struct streams_tasks revoking = {0};
    for (size_t i = 0; i < m->assigned.count; i++) {
        if (must_revoke(m, &m->assigned.at[i])) {
            streams_tasks_add(&revoking, m->assigned.at[i]);
        }
    }
    struct streams_tasks granted = {0};
    enum streams_member_state state =
        find_free(m, &granted) ? STREAMS_MEMBER_STABLE : STREAMS_MEMBER_UNRELEASED;
    if (revoking.count > 0 && (owned == NULL || streams_tasks_overlap(owned, &revoking))) {
        state = STREAMS_MEMBER_UNREVOKED;
        keep_demotions(&granted, &revoking);
    } else {
        epoch = m->group->target_epoch;
        streams_tasks_free(&revoking);
    }
    struct streams_tasks next = merge(m, &granted, epoch);
    struct streams_progress progress = {.tasks_changed = !streams_tasks_eq(&next, &m->assigned)};
    progress.changed = progress.tasks_changed || state != m->state || epoch != m->base.epoch;
    if (progress.changed) {
        group_roster_member_set_epoch(&m->base, epoch);
    }
    m->state = state;
    streams_tasks_free(&m->assigned);
    streams_tasks_free(&m->revoking);
    m->assigned = next;
    m->revoking = revoking;
    streams_tasks_free(&granted);
    return progress;
}

struct streams_progress streams_reconcile(struct streams_member *m,
                                          const struct streams_tasks *owned)
{
    int32_t target_epoch = m->group->target_epoch;
    if (m->state == STREAMS_MEMBER_STABLE && m->base.epoch == target_epoch) {
        return (struct streams_progress){0};
    }
    if (m->state != STREAMS_MEMBER_UNREVOKED) {
        return step(m, m->base.epoch, owned);
    }
    if (owned == NULL || streams_tasks_overlap(owned, &m->revoking)) {
        return (struct streams_progress){0};
    }
    return step(m, (int32_t)min_i64(m->base.epoch + INT64_C(1), target_epoch), owned);
}
