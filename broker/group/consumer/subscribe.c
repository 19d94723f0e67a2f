/* What members subscribe to: names and regular expressions become topics that exist. */
#include "broker/group/consumer/consumer.h"
#include "metadata/image/image.h"
#include "metadata/pattern.h"

/* ---- regular expressions ---- */

/* Topics that the client may not know of are none for it, and for its group. */
static bool is_known(const struct group_shard *shard, struct slice topic)
{
    const struct group_request *asker = shard->asker;
    return !shard->config.guarded || asker->may_know(asker->may_know_arg, topic);
}

/* Begins the scan if nobody has. */
static bool has_result(const struct group_shard *shard, struct consumer_regex *r)
{
    if (r->pattern == NULL) {
        r->pattern = group_patterns_get(shard->config.patterns, r->text);
        r->pattern->holders++;
    }
    return r->pattern->result.serial > 0 && r->pattern->result.serial >= r->result_min;
}

static bool has_all_results(const struct consumer_group *cg)
{
    bool has_all = true;
    size_t at = 0;
    for (struct consumer_regex *r; (r = map_next(&cg->regexes, &at)) != NULL;) {
        has_all &= has_result(cg->group->shard, r);
    }
    return has_all;
}

static enum err check_cost(const struct group_shard *shard, const struct group_pattern *pattern,
                           struct arena *arena, struct slice *why)
{
    const struct slice *names = (const void *)pattern->result.too_costly.data;
    for (size_t i = 0; i < pattern->result.too_costly.len / sizeof *names; i++) {
        if (group_topic_by_name(shard, names[i]) != NULL && is_known(shard, names[i])) {
            *why = slice_str(arena_printf(
                arena,
                "SubscribedTopicRegex `%.*s` is too costly to match with the topics. Simplify it.",
                SLICE_ARG(pattern->text)));
            return ERR_INVALID_REGULAR_EXPRESSION;
        }
    }
    return ERR_NONE;
}

static enum err check_syntax(struct slice regex, struct arena *arena, struct slice *why)
{
    if (regex.len > GROUP_PATTERN_BYTES_MAX) {
        *why = slice_str("SubscribedTopicRegex is longer than 4096 bytes.");
        return ERR_INVALID_REGULAR_EXPRESSION;
    }
    struct buf said = {0};
    struct metadata_pattern *pattern = metadata_pattern_new(regex, &said);
    if (pattern == NULL) {
        *why = slice_str(arena_printf(
            arena, "SubscribedTopicRegex `%.*s` is not a valid regular expression: %.*s.",
            SLICE_ARG(regex), SLICE_ARG(buf_slice(&said))));
        buf_fini(&said);
        return ERR_INVALID_REGULAR_EXPRESSION;
    }
    metadata_pattern_free(pattern);
    return ERR_NONE;
}

enum err consumer_regex_check(const struct group_shard *shard,
                              const struct wire_consumer_group_heartbeat_request *body,
                              struct arena *arena, struct slice *why)
{
    const struct group *g = group_find(shard, body->group_id);
    const struct consumer_group *cg = g == NULL ? NULL : g->consumer;
    struct slice regex = body->subscribed_topic_regex;
    if (slice_is_null(regex) && cg != NULL && cg->regexes.count > 0) {
        const struct consumer_member *m = consumer_member_find(cg, body->member_id);
        regex = m == NULL ? SLICE_NULL : m->regex;
    }
    /* Without a new assignment a member could join in its former epoch. Members that stay do not
     * wait, so that their sessions outlast any scan. */
    bool waits = cg != NULL && body->member_epoch == GROUP_EPOCH_JOIN && cg->metadata_seen == 0 &&
                 !has_all_results(cg);
    if (regex.len > 0 && body->member_epoch >= 0) { /* a member may always leave */
        const struct consumer_regex *r = cg == NULL ? NULL : map_get(&cg->regexes, regex);
        if (r == NULL || (r->pattern != NULL && r->pattern->result.is_invalid)) {
            TRY(check_syntax(regex, arena, why));
        }
        const struct group_pattern *pattern = group_patterns_get(shard->config.patterns, regex);
        TRY(check_cost(shard, pattern, arena, why));
        waits |= r == NULL && pattern->result.serial == 0;
    }
    *why =
        waits ? slice_str("A SubscribedTopicRegex is being matched with the topics.") : SLICE_NULL;
    return waits ? ERR_COORDINATOR_LOAD_IN_PROGRESS : ERR_NONE;
}

/* Authorizes the last result, also while a later scan is under way. */
static void resolve(struct consumer_group *cg, struct consumer_regex *r)
{
    const struct group_shard *shard = cg->group->shard;
    const struct group_matches *result = &r->pattern->result;
    if (r->metadata_seen == shard->metadata_serial && r->result_seen == result->serial) {
        return;
    }
    r->metadata_seen = shard->metadata_serial;
    r->result_seen = result->serial;
    const struct slice *names = (const void *)result->matched.data;
    struct buf known = {0};
    for (size_t i = 0; i < result->matched.len / sizeof *names; i++) {
        if (is_known(shard, names[i])) {
            buf_put(&known, &names[i], sizeof *names);
        }
    }
    group_subscription_set(&cg->subscribed, &r->topics, (const void *)known.data,
                           known.len / sizeof *names);
    buf_fini(&known);
}

bool consumer_regexes_are_resolved(const struct consumer_group *cg)
{
    size_t at = 0;
    for (const struct consumer_regex *r; (r = map_next(&cg->regexes, &at)) != NULL;) {
        if (r->result_seen == 0) {
            return false;
        }
    }
    return true;
}

/* ---- topics ---- */

const struct group_known_topic *consumer_member_topics(const struct consumer_member *m,
                                                       struct arena *arena, size_t *count)
{
    const struct group_shard *shard = m->group->group->shard;
    const struct consumer_regex *r =
        slice_is_null(m->regex) ? NULL : map_get(&m->group->regexes, m->regex);
    struct group_resolved named = group_subscription_resolve(&m->topics, shard);
    struct group_resolved matched =
        r == NULL ? (struct group_resolved){0} : group_subscription_resolve(&r->topics, shard);
    *count = named.count + matched.count;
    if (named.count == 0 || matched.count == 0) {
        return named.count == 0 ? matched.at : named.at;
    }
    struct group_known_topic *topics = ARENA_ARRAY(arena, *count, struct group_known_topic);
    memcpy(topics, named.at, named.count * sizeof *topics);
    memcpy(topics + named.count, matched.at, matched.count * sizeof *topics);
    *count = group_topics_sort(topics, *count);
    return topics;
}

bool consumer_subscriptions_changed(struct consumer_group *cg)
{
    const struct group_shard *shard = cg->group->shard;
    /* Without a client, when a session ends, nobody can say who may know what: the next one does.
     */
    bool may_ask = !shard->config.guarded || shard->asker != NULL;
    size_t at = 0;
    cg->metadata_seen = may_ask ? shard->metadata_serial : 0;
    for (struct consumer_regex *r; (r = map_next(&cg->regexes, &at)) != NULL;) {
        if (has_result(shard, r) && may_ask) {
            resolve(cg, r);
        }
        if (!group_pattern_is_current(r->pattern)) {
            cg->metadata_seen = 0; /* the next heartbeat checks again */
        }
    }
    if (!consumer_regexes_are_resolved(cg)) {
        return false;
    }
    int64_t hash = group_subscribed_resolve(&cg->subscribed, shard).hash;
    bool changed = hash != cg->metadata_hash;
    cg->metadata_hash = hash;
    return changed;
}
