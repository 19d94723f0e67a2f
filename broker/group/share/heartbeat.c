/* ShareGroupHeartbeat: joining, staying, leaving; and the end of a session.
 *
 * While a member's assignment is about to change, its responses carry a shorter heartbeat interval,
 * down to 50 ms. So a new member starts when the state is initialized, not a whole interval later
 * as with Kafka. */
#include "broker/group/share/share.h"

#define REQUEST struct wire_share_group_heartbeat_request
#define RESPONSE struct wire_share_group_heartbeat_response

GROUP_SET_WIRE_FORM(wire_share_group_heartbeat_response_assignment_topic_partitions);

enum {
    MEMBER_ID_MAX = 36,   /* a UUID as text; clients choose it */
    INTERVAL_MIN_MS = 50, /* for a member whose assignment is about to change */
};

static bool is_blank(struct slice text)
{
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] > ' ') {
            return false;
        }
    }
    return true;
}

/* NULL: it is valid. */
static const char *why_invalid(const REQUEST *body)
{
    if (is_blank(body->member_id) || body->member_id.len > MEMBER_ID_MAX) {
        return "MemberId must have 1 to 36 characters.";
    }
    if (is_blank(body->group_id)) {
        return "GroupId can't be empty.";
    }
    if (!slice_is_null(body->rack_id) && is_blank(body->rack_id)) {
        return "RackId can't be empty.";
    }
    if (body->member_epoch == GROUP_EPOCH_JOIN && body->subscribed_topic_names_count <= 0) {
        return "SubscribedTopicNames must be set in first request.";
    }
    return body->member_epoch < GROUP_EPOCH_LEAVE ? "MemberEpoch is invalid." : NULL;
}

static enum err admit(struct group_change *c, const REQUEST *body, struct group_admission *out)
{
    *out = (struct group_admission){.why = slice_str(why_invalid(body))};
    if (!slice_is_null(out->why)) {
        return ERR_INVALID_REQUEST;
    }
    bool joins = body->member_epoch == GROUP_EPOCH_JOIN;
    TRY(share_group_open(c, joins, &out->why));
    struct group_applicant applicant = {
        .member_id = body->member_id,
        .epoch = body->member_epoch == GROUP_EPOCH_LEAVE ? GROUP_EPOCH_JOIN : body->member_epoch,
        .joins = joins,
        .size_max = c->s->shard->config.share_max_size};
    return group_roster_admit(&c->g->share->roster, c->g, &applicant, &c->append->arena, out);
}

/* True if its subscription has changed. */
static bool update_member(struct group_change *c, const struct group_request *rq,
                          struct share_member *m)
{
    const REQUEST *body = rq->body;
    bool changed = group_roster_member_set_client(&m->base, rq);
    if (!slice_is_null(body->rack_id) && !slice_eq(body->rack_id, m->base.rack_id)) {
        group_own_replace(&m->base.rack_id, body->rack_id);
        changed = true;
    }
    bool subscribed =
        body->subscribed_topic_names_count >= 0 &&
        group_subscription_set(&m->group->subscribed, &m->topics, body->subscribed_topic_names,
                               (size_t)body->subscribed_topic_names_count);
    if (changed || subscribed) {
        share_member_record(m, c->append);
    }
    return subscribed;
}

/* A member is called back early while its assignment is about to change: when the delayed target
 * is due, or soon if state is being initialized, and less and less often if that takes long. */
static int32_t interval_ms(const struct step *s, const struct share_group *sg)
{
    int64_t interval = group_setting(sg->group, "share.heartbeat.interval.ms");
    int64_t soon = interval;
    if (sg->epoch > sg->target_epoch) {
        soon = sg->assigned_ms + group_setting(sg->group, "share.assignment.interval.ms") -
               s->now.wall_ms;
    }
    if (sg->waiting_since_ms >= 0) {
        soon = min_i64(soon, (s->now.mono_ms - sg->waiting_since_ms) / 2);
    }
    return (int32_t)min_i64(interval, max_i64(soon, INTERVAL_MIN_MS));
}

static void stay(struct group_change *c, const struct group_request *rq, struct share_member *m,
                 RESPONSE *r)
{
    const REQUEST *body = rq->body;
    struct share_group *sg = m->group;
    share_group_refresh(c, update_member(c, rq, m));
    if (sg->epoch > sg->target_epoch &&
        group_assignment_is_due(c->s, sg->assigned_ms,
                                group_setting(c->g, "share.assignment.interval.ms"))) {
        share_group_update_target(c);
    }
    /* With another epoch it is joining, or has missed a response. */
    bool uninformed = body->member_epoch != m->base.epoch;
    if (share_member_reconcile(c, m) || uninformed || body->subscribed_topic_names_count >= 0) {
        struct arena *arena = &c->append->arena;
        r->assignment = ARENA_NEW(arena, struct wire_share_group_heartbeat_response_assignment);
        r->assignment->topic_partitions =
            group_set_to_wire(&m->assigned, arena, &r->assignment->topic_partitions_count);
    }
    share_member_touch(c->s, m);
    share_group_maybe_audit(c->s, sg);
    r->member_epoch = m->base.epoch;
    r->heartbeat_interval_ms = interval_ms(c->s, sg);
}

static void remove_member(struct group_change *c, struct share_member *m, const char *why)
{
    log_info(c->s->shard->log, "group", why, "group=%.*s member=%.*s epoch=%d", SLICE_ARG(c->g->id),
             SLICE_ARG(m->base.id), m->base.epoch);
    share_member_tombstones(m, c->append);
    share_member_remove(m);
    share_group_refresh(c, true);
}

void share_group_heartbeat_handle(struct step *s, const struct group_request *rq)
{
    const REQUEST *body = rq->body;
    struct group_change c = group_change_begin(s, body->group_id);
    RESPONSE *r = ARENA_NEW(&c.append->arena, RESPONSE);
    struct group_admission admission;
    enum err error = admit(&c, body, &admission);
    if (error != ERR_NONE) {
        r->error_code = err_wire(error);
        r->error_message = admission.why;
        group_append_submit_or_answer(s, rq, c.append, r);
        return;
    }
    struct share_member *m = admission.member;
    c.g->share->heartbeat_ms = s->now.wall_ms;
    if (c.g->share->roster.members.count == 0) {
        c.g->share->assigned_ms = 0; /* the first member does not wait for its assignment */
    }
    if (admission.verdict == GROUP_ADMIT_NEW) {
        m = share_member_add(c.g, body->member_id);
        log_info(s->shard->log, "group", "member joins", "group=%.*s member=%.*s protocol=share",
                 SLICE_ARG(c.g->id), SLICE_ARG(m->base.id));
    }
    r->member_id = arena_dup(&c.append->arena, body->member_id);
    if (body->member_epoch == GROUP_EPOCH_LEAVE) {
        r->member_epoch = GROUP_EPOCH_LEAVE;
        remove_member(&c, m, "member leaves");
    } else {
        stay(&c, rq, m, r);
    }
    group_change_finish(&c, rq, r);
}

void share_member_session_expired(struct step *s, struct share_member *m)
{
    struct group_change c = group_change_begin(s, m->group->group->id);
    c.g = m->group->group;
    remove_member(&c, m, "member expired");
    group_change_finish(&c, NULL, NULL);
}
