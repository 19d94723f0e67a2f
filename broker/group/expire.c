/* Retention of offsets (KIP-211): what nobody needs any more is forgotten, then its group. */
#include "broker/group/type.h"
#include "broker/group/mirrored.h"
#include "broker/group/orphans.h"
#include "broker/group/records.h"
#include "metadata/defaults.h"
#include "metadata/mirror.h"

#define YEAR_MS (INT64_C(365) * 24 * 3600 * 1000)

/* Groups and offsets that a step checks; all shards of a broker may take one at the same time. The
 * removal of a group is logged and written, so it counts as several. */
enum { STEP_WORK = 256, EXPIRY_WORK = 8 };

static void schedule(struct step *s, int64_t delay_ms)
{
    group_timer_arm(&s->shard->timers, &s->shard->expiry, GROUP_TIMER_EXPIRY,
                    s->now.mono_ms + max_i64(delay_ms, 1));
}

/* Whether offsets of this group can expire at all, and the time since when they do: that of the
 * commit, or of the whole group's emptiness (`*since_ms`, -1 for the former). */
static bool can_expire(const struct group *g, int64_t *since_ms)
{
    *since_ms = -1;
    if (slice_is_null(g->protocol_type)) {
        return true; /* a simple consumer: nobody is ever a member; or a consumer group */
    }
    if (g->state == GROUP_STATE_EMPTY) {
        *since_ms = g->state_since_ms;
        return true;
    }
    /* Living consumers: topics that none of them reads any more. */
    return g->state == GROUP_STATE_STABLE && group_is_consumer(g) && g->subscribed_known;
}

/* When the topic's mirror has stopped. INT64_MAX: it has not. -1: it was deleted; for that case a
 * mirror commits its offsets once more when it stops. */
static int64_t mirror_stopped_ms(const struct metadata_image *image, struct slice name)
{
    const struct metadata_topic *topic = image == NULL ? NULL : metadata_topic_by_name(image, name);
    if (topic == NULL || metadata_mirror_of_topic(image, topic->id) != NULL) {
        return INT64_MAX;
    }
    const struct metadata_mirror *mirror =
        metadata_mirror(image, metadata_mirrored_topic(image, topic->id).mirror_id);
    return mirror == NULL ? -1 : mirror->since_ms;
}

enum age { AGE_CURRENT, AGE_OVERDUE, AGE_EXPIRED };

static enum age age_of(const struct step *s, struct slice topic, const struct group_offset *o,
                       int64_t since_ms)
{
    const struct group_shard *shard = s->shard;
    int64_t now_ms = s->now.wall_ms - s->now.wall_error_ms;
    int64_t base_ms = since_ms >= 0 ? since_ms : o->commit_ms;
    if (o->pending > 0 || o->commit_ms < group_mirrored_since_ms(shard, topic)) {
        return AGE_CURRENT;
    }
    if (o->expire_ms == GROUP_MIRRORED_EXPIRY) {
        base_ms = max_i64(max_i64(since_ms, o->commit_ms), mirror_stopped_ms(shard->image, topic));
    } else if (o->expire_ms >= 0) {
        return now_ms >= o->expire_ms ? AGE_EXPIRED : AGE_CURRENT;
    }
    if (now_ms < base_ms || now_ms - base_ms < shard->config.offsets_retention_ms) {
        return AGE_CURRENT;
    }
    bool may_stay = shard->config.has_left_log != NULL && now_ms - base_ms < YEAR_MS &&
                    metadata_has_safe_defaults(shard->image);
    return may_stay ? AGE_OVERDUE : AGE_EXPIRED;
}

/* Notes which offsets are overdue, and with `t` removes the expired ones. Returns how many are
 * left. */
static size_t check_offsets(struct step *s, struct group *g, struct tombstones *t)
{
    const struct group_config *config = &s->shard->config;
    int64_t since_ms;
    bool possible = can_expire(g, &since_ms);
    size_t left = 0;
    size_t overdue = 0;
    size_t t_at = 0;
    for (const struct group_topic *topic; (topic = map_next(&g->topics, &t_at)) != NULL;) {
        bool kept = !possible || group_type_of(g)->subscribes(g, topic->name);
        size_t o_at = 0;
        for (struct group_offset *o; (o = map_next(&topic->offsets, &o_at)) != NULL;) {
            enum age age = kept ? AGE_CURRENT : age_of(s, topic->name, o, since_ms);
            o->is_overdue = age == AGE_OVERDUE;
            if (t == NULL || age == AGE_CURRENT ||
                (o->is_overdue && !config->has_left_log(config->has_left_log_arg, topic->name,
                                                        o->partition, o->offset))) {
                left++;
                overdue += o->is_overdue;
                continue;
            }
            group_tombstone_offset(t, &(struct group_key){.kind = GROUP_KEY_OFFSET,
                                                          .group = g->id,
                                                          .topic = topic->name,
                                                          .partition = o->partition});
            s->shard->offsets_expired++;
        }
    }
    g->is_overdue = left > 0 && overdue == left;
    s->shard->check.has_overdue |= t != NULL && overdue > 0;
    return left;
}

static bool may_have_offsets(const struct group *g)
{
    return g->state != GROUP_STATE_DEAD && group_type_of(g)->has_offsets;
}

void group_expire_note(struct step *s, struct group *g)
{
    if (may_have_offsets(g)) {
        (void)check_offsets(s, g, NULL);
    }
}

void group_expire_loaded(struct step *s)
{
    struct tombstones t = {.s = s};
    size_t at = 0;
    for (struct group *g; (g = map_next(&s->shard->groups, &at)) != NULL;) {
        group_orphans_remove(&t, g);
        group_expire_note(s, g);
    }
    group_tombstones_finish(&t);
    schedule(s, s->shard->config.offsets_retention_check_ms);
}

/* What is known of logs is fresh only if it was just asked for, so a check that has kept overdue
 * offsets is repeated once. */
static void end_check(struct step *s)
{
    struct group_shard *shard = s->shard;
    int64_t interval_ms = shard->config.offsets_retention_check_ms;
    shard->check.is_repeated = shard->check.has_overdue && !shard->check.is_repeated;
    shard->check.has_overdue = false;
    shard->check.at = 0;
    schedule(s, shard->check.is_repeated ? min_i64(interval_ms, GROUP_LOG_QUERY_MS) : interval_ms);
}

/* Groups that come between the steps can make it miss one, which the next check finds. */
void group_expire_run(struct step *s)
{
    struct group_shard *shard = s->shard;
    struct tombstones t = {.s = s};
    struct group *g = NULL;
    for (size_t work = 0;
         work < STEP_WORK && (g = map_next(&shard->groups, &shard->check.at)) != NULL; work++) {
        group_orphans_remove(&t, g);
        if (!may_have_offsets(g)) {
            continue;
        }
        size_t left = check_offsets(s, g, &t);
        work += left;
        if (left == 0 && group_has_no_members(g) && g->pending.count == 0) {
            log_info(shard->log, "group", "expired", "group=%.*s generation=%d", SLICE_ARG(g->id),
                     g->generation);
            group_tombstone_group(&t, g);
            work += EXPIRY_WORK;
        }
    }
    group_tombstones_finish(&t);
    if (g == NULL) {
        end_check(s);
    } else {
        schedule(s, 0);
    }
}

/* A member that has joined since the last check needs them again. */
bool group_offset_is_overdue(const struct group *g, const struct group_topic *topic,
                             const struct group_offset *o)
{
    return o->is_overdue &&
           (group_has_no_members(g) || !group_type_of(g)->subscribes(g, topic->name));
}

bool group_is_overdue(const struct group *g)
{
    return g->is_overdue && group_has_no_members(g);
}
