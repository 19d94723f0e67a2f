/* StreamsGroupHeartbeat: joining, staying, leaving. All checks come before the first change, so a
 * refused request leaves nothing behind.
 *
 * A member that reports other tasks than it has is sent its tasks again, in case a response was
 * lost. A member with application.server whose source topic is missing gets the status for that,
 * where Kafka 4.4 returns UNKNOWN_SERVER_ERROR. */
#include "broker/group/streams/streams.h"
#include "proto/kafka/wire.h"

struct handling {
    struct group_change change;
    struct streams_heartbeat h;
    struct streams_group *sg;
    struct arena *arena; /* of the change */
    struct slice why;    /* with an error */
};

static enum err refuse(struct handling *x, enum err error, const char *why)
{
    x->why = slice_str(why);
    return error;
}

static bool joins(const struct handling *x)
{
    return x->h.body->member_epoch == GROUP_EPOCH_JOIN;
}

/* ---- checks against the group ---- */

/* Nothing refuses the first member of a group that is created here. */
static enum err open_group(struct handling *x)
{
    struct group_shard *shard = x->change.s->shard;
    struct group *g = group_find(shard, x->h.body->group_id);
    if (g != NULL && g->state == GROUP_STATE_DEAD) {
        return ERR_COORDINATOR_NOT_AVAILABLE;
    }
    if (g == NULL || g->type != GROUP_TYPE_STREAMS) {
        if (g != NULL && (g->type != GROUP_TYPE_CLASSIC || g->members.count > 0)) {
            return refuse(x, ERR_GROUP_ID_NOT_FOUND,
                          arena_printf(x->arena,
                                       "The group is a %s group. Only a classic group without "
                                       "members can become a streams group.",
                                       group_type_of(g)->name));
        }
        if (!joins(x)) {
            return refuse(x, ERR_GROUP_ID_NOT_FOUND,
                          arena_printf(x->arena, "Streams group %.*s not found.",
                                       SLICE_ARG(x->h.body->group_id)));
        }
        g = group_find_or_create(shard, x->h.body->group_id);
        group_change_replace_classic(x->change.append, g);
        streams_group_init(g);
    }
    x->sg = g->streams;
    x->change.g = g;
    return ERR_NONE;
}

/* The response that raised its epoch was lost. It may have promoted a standby in place. */
static bool may_lag(const struct group_roster_member *base, const void *arg)
{
    const struct streams_member *m = (const struct streams_member *)base;
    const struct streams_heartbeat *h = arg;
    bool within = h->reports_owned && base->epoch != GROUP_EPOCH_STATIC_LEAVE;
    for (size_t i = 0; within && i < h->owned.count; i++) {
        const struct streams_task *task = &h->owned.at[i];
        within = task->role == STREAMS_ACTIVE ? streams_tasks_has(&m->assigned, task)
                                              : streams_tasks_has_in_any_role(&m->assigned, task);
    }
    return within;
}

static enum err admit(struct handling *x, struct group_admission *out)
{
    const struct wire_streams_group_heartbeat_request *body = x->h.body;
    struct group_applicant applicant = {.member_id = body->member_id,
                                        .instance_id = body->instance_id,
                                        .epoch = body->member_epoch < 0 ? GROUP_EPOCH_JOIN
                                                                        : body->member_epoch,
                                        .joins = joins(x),
                                        .may_lag = may_lag,
                                        .may_lag_arg = &x->h,
                                        .size_max = x->change.s->shard->config.streams_max_size};
    enum err error = group_roster_admit(&x->sg->roster, x->sg->group, &applicant, x->arena, out);
    x->why = out->why;
    return error;
}

static enum err check_topology(struct handling *x)
{
    const struct streams_topology *stored = x->sg->topology;
    const struct streams_topology *sent = x->h.topology;
    if (stored == NULL && sent == NULL) {
        return refuse(x, ERR_FENCED_MEMBER_EPOCH, "The group has no topology. Join again.");
    }
    if (stored == NULL || sent == NULL || sent->epoch < stored->epoch ||
        streams_topology_eq(sent, stored)) {
        return ERR_NONE;
    }
    return refuse(x, ERR_INVALID_REQUEST,
                  "The topology differs from the group's, which cannot change. To keep the "
                  "offsets, run the new one once with group.protocol=classic.");
}

/* A task that it was given may have vanished with a topic; it is revoked in the usual way. */
static enum err check_owned(struct handling *x, const struct streams_member *m)
{
    const struct streams_tasks *owned = &x->h.owned;
    if (m->state == STREAMS_MEMBER_UNKNOWN && (!x->h.reports_owned || owned->count > 0)) {
        return refuse(x, ERR_FENCED_MEMBER_EPOCH,
                      "The member's state was written by a later release. Join again.");
    }
    if (owned->count > 0) {
        streams_group_update_layout(x->sg);
    }
    for (size_t i = 0; i < owned->count && x->sg->layout.status == STREAMS_READY; i++) {
        const struct streams_task *task = &owned->at[i];
        const struct streams_subtopology *sub = map_get(&x->sg->topology->by_id, task->subtopology);
        bool exists = sub != NULL && task->partition >= 0 &&
                      task->partition < x->sg->layout.tasks[sub->index];
        if (!exists && !streams_tasks_has_in_any_role(&m->assigned, task) &&
            !streams_tasks_has_in_any_role(&m->revoking, task)) {
            size_t shown = min_size(task->subtopology.len, STREAMS_SUBTOPOLOGY_ID_BYTES_MAX);
            return refuse(x, ERR_INVALID_REQUEST,
                          arena_printf(x->arena, "The topology has no task %.*s_%d.", (int)shown,
                                       (const char *)task->subtopology.data, task->partition));
        }
    }
    return ERR_NONE;
}

/* ---- joining and staying ---- */

static struct streams_member *add_member(struct handling *x)
{
    struct step *s = x->change.s;
    int32_t delay_ms = group_setting(x->sg->group, "streams.initial.rebalance.delay.ms");
    if (x->sg->roster.members.count == 0 && delay_ms > 0) {
        group_timer_arm(&s->shard->timers, &x->sg->initial_delay, GROUP_TIMER_STREAMS_INITIAL,
                        s->now.mono_ms + delay_ms);
    }
    struct streams_member *m = streams_member_new(x->change.g, x->h.body->member_id);
    group_roster_set_instance(&x->sg->roster, &m->base, x->h.body->instance_id);
    log_info(s->shard->log, "group", "member joins", "group=%.*s member=%.*s protocol=streams",
             SLICE_ARG(x->sg->group->id), SLICE_ARG(m->base.id));
    return m;
}

/* A static member is back under another member id, and keeps its tasks. */
static void rename_member(struct handling *x, struct streams_member *m)
{
    streams_tombstones_member(m, x->change.append);
    group_roster_remove(&x->sg->roster, &m->base, &x->change.s->shard->timers);
    group_own_replace(&m->base.id, x->h.body->member_id);
    group_roster_add(&x->sg->roster, &m->base);
    m->base.epoch = GROUP_EPOCH_JOIN;
    m->base.previous_epoch = GROUP_EPOCH_JOIN;
    streams_record_member(m, x->change.append);
    streams_record_target(m, x->change.append);
    streams_record_current(m, x->change.append);
}

static bool update_text(struct slice *field, struct slice value)
{
    bool changed = slice_cmp(*field, value) != 0;
    group_own_replace(field, value);
    return changed;
}

/* What an assignor may look at; true if it has changed. Null means unchanged, except in a join. */
static bool update_placement(struct handling *x, struct streams_member *m)
{
    const struct wire_streams_group_heartbeat_request *body = x->h.body;
    bool changed = false;
    if (joins(x)) {
        changed = m->topology_epoch != body->topology->epoch;
        m->topology_epoch = body->topology->epoch;
    }
    if (joins(x) || !slice_is_null(body->rack_id)) {
        changed |= update_text(&m->base.rack_id, body->rack_id);
    }
    if (!slice_is_null(body->process_id)) {
        changed |= update_text(&m->process_id, body->process_id);
    }
    if (body->client_tags_count >= 0) {
        changed |= streams_member_set_tags(m, body->client_tags, body->client_tags_count);
    }
    return changed;
}

/* True if the group's epoch must rise. A static member that restarts on another host does not cause
 * that. A new member does, because it had no topology epoch. */
static bool update_member(struct handling *x, struct streams_member *m)
{
    const struct wire_streams_group_heartbeat_request *body = x->h.body;
    struct slice before = streams_member_value(m, x->arena);
    bool placement_changed = update_placement(x, m);
    group_roster_member_set_client(&m->base, x->h.rq);
    if (body->rebalance_timeout_ms >= 0) {
        m->rebalance_timeout_ms = body->rebalance_timeout_ms;
    }
    if (joins(x) || body->user_endpoint != NULL) {
        streams_member_set_endpoint(m, body->user_endpoint);
    }
    bool changed = slice_cmp(before, streams_member_value(m, x->arena)) != 0;
    if (changed) {
        streams_record_member(m, x->change.append);
    }
    return slice_is_null(m->base.instance_id) ? changed : placement_changed;
}

static void take_reports(struct handling *x, struct streams_member *m)
{
    const struct wire_streams_group_heartbeat_request *body = x->h.body;
    if (joins(x) || body->task_offsets_count >= 0) {
        streams_member_set_offsets(m, &m->offsets, body->task_offsets,
                                   (int32_t)max_i64(body->task_offsets_count, 0));
    }
    if (joins(x) || body->task_end_offsets_count >= 0) {
        streams_member_set_offsets(m, &m->end_offsets, body->task_end_offsets,
                                   (int32_t)max_i64(body->task_end_offsets_count, 0));
    }
}

static void take_shutdown(struct handling *x)
{
    if (x->h.body->shutdown_application && slice_is_null(x->sg->shutdown_by)) {
        x->sg->shutdown_by = group_own(x->h.body->member_id);
        log_info(x->change.s->shard->log, "group", "member asks the application to shut down",
                 "group=%.*s member=%.*s", SLICE_ARG(x->sg->group->id),
                 SLICE_ARG(x->sg->shutdown_by));
    }
}

static void *stay(struct handling *x, struct streams_member *m)
{
    if (m->base.epoch == GROUP_EPOCH_STATIC_LEAVE) {
        m->base.epoch = GROUP_EPOCH_JOIN;
    }
    bool members_changed = update_member(x, m);
    if (x->sg->topology == NULL) {
        x->sg->topology = x->h.topology;
        x->h.topology = NULL;
        streams_record_topology(x->sg, x->change.append);
    }
    take_reports(x, m);
    take_shutdown(x);
    const char *delay = streams_group_advance(&x->change, members_changed);
    struct streams_progress progress =
        streams_reconcile(m, x->h.reports_owned ? &x->h.owned : NULL);
    if (progress.changed) {
        streams_record_current(m, x->change.append);
        streams_member_time_revocation(x->change.s, m);
    }
    if (progress.tasks_changed) {
        streams_member_endpoint_changed(m);
    }
    streams_member_touch(x->change.s, m);
    struct wire_streams_group_heartbeat_response *r =
        streams_response_new(&x->h, m, delay, x->arena);
    /* A member that reports other tasks than it has may have missed a response. */
    if (joins(x) || progress.tasks_changed ||
        (x->h.reports_owned && !streams_tasks_eq(&x->h.owned, &m->assigned))) {
        streams_response_add_tasks(r, m, x->arena);
    }
    return r;
}

/* ---- leaving ---- */

/* Its tasks wait for it until its session ends. Whoever returns may commit them at any epoch. */
static void leave_for_now(struct handling *x, struct streams_member *m)
{
    m->base.epoch = GROUP_EPOCH_STATIC_LEAVE;
    m->state = STREAMS_MEMBER_STABLE;
    streams_tasks_free(&m->revoking);
    for (size_t i = 0; i < m->assigned.count; i++) {
        m->assigned.at[i].epoch = 0;
    }
    streams_member_time_revocation(x->change.s, m);
    streams_record_current(m, x->change.append);
}

static void *leave(struct handling *x, struct streams_member *m)
{
    const struct wire_streams_group_heartbeat_request *body = x->h.body;
    bool for_now = body->member_epoch == GROUP_EPOCH_STATIC_LEAVE;
    log_info(x->change.s->shard->log, "group", "member leaves",
             "group=%.*s member=%.*s for_a_while=%s", SLICE_ARG(body->group_id),
             SLICE_ARG(m->base.id), for_now ? "true" : "false");
    take_shutdown(x);
    if (for_now) {
        leave_for_now(x, m);
    } else {
        streams_group_remove(&x->change, m);
    }
    struct wire_streams_group_heartbeat_response *r =
        wire_new(&wire_msg_streams_group_heartbeat_response, x->arena);
    r->member_id = arena_dup(x->arena, body->member_id);
    r->member_epoch = body->member_epoch;
    return r;
}

static enum err handle(struct handling *x, void **response)
{
    struct group_admission admission;
    TRY(open_group(x));
    TRY(admit(x, &admission));
    if (x->h.body->member_epoch < 0) {
        *response = leave(x, admission.member);
        return ERR_NONE;
    }
    TRY(check_topology(x));
    if (admission.verdict == GROUP_ADMIT_NEW) {
        admission.member = add_member(x);
    } else if (admission.verdict == GROUP_ADMIT_REPLACE) {
        rename_member(x, admission.member);
    } else {
        TRY(check_owned(x, admission.member));
    }
    *response = stay(x, admission.member);
    return ERR_NONE;
}

void streams_heartbeat_handle(struct step *s, const struct group_request *rq)
{
    const struct wire_streams_group_heartbeat_request *body = rq->body;
    struct handling x = {.change = group_change_begin(s, body->group_id)};
    x.arena = &x.change.append->arena;
    void *response = NULL;
    enum err error = streams_heartbeat_init(&x.h, rq, x.arena, &x.why);
    if (error == ERR_NONE) {
        error = handle(&x, &response);
    }
    if (error == ERR_NONE) {
        group_change_finish(&x.change, rq, response);
    } else {
        ASSERT(x.change.append->effect.records_count == 0);
        struct wire_streams_group_heartbeat_response *r = group_refusal_body(rq, error, x.arena);
        r->error_message = x.why;
        group_reply_now(s, rq, r);
        group_append_discard(s, x.change.append);
    }
    streams_heartbeat_fini(&x.h);
}
