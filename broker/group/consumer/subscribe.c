/* What members subscribe to: names and regular expressions become topics that exist. */
#include "broker/group/consumer/consumer.h"
#include "metadata/image/image.h"
#include "metadata/pattern.h"

enum { REGEX_BYTES_MAX = 4096 };

/* ---- regular expressions ---- */

/* Topics that the client may not know of are none for it, and for its group. */
static bool is_known(const struct group_shard *shard, struct slice topic)
{
    const struct group_request *asker = shard->asker;
    return !shard->config.guarded || asker->may_know(asker->may_know_arg, topic);
}

/* Appends the name of each matching topic, as a struct slice. False: that is too costly. */
static bool match_topics(const struct group_shard *shard, struct metadata_pattern *pattern,
                         struct buf *names)
{
    struct metadata_iter it = metadata_topics(shard->image);
    for (const struct metadata_topic *t; (t = metadata_topic_next(&it)) != NULL;) {
        enum metadata_match match =
            is_known(shard, t->name) ? metadata_pattern_match(pattern, t->name) : METADATA_MATCH_NO;
        if (match == METADATA_MATCH_TOO_COSTLY) {
            return false;
        }
        if (match == METADATA_MATCH_YES) {
            buf_put(names, &t->name, sizeof t->name);
        }
    }
    return true;
}

static enum err refuse_cost(struct slice regex, struct arena *arena, struct slice *why)
{
    *why = slice_str(arena_printf(
        arena, "SubscribedTopicRegex `%.*s` is too costly to match with the topics. Simplify it.",
        SLICE_ARG(regex)));
    return ERR_INVALID_REGULAR_EXPRESSION;
}

/* Only an expression that is new to its group has a limit for all topics together, so that a
 * growing cluster does not end a running consumer. */
static enum err check_new(const struct group_shard *shard, struct slice regex, struct arena *arena,
                          struct slice *why)
{
    if (regex.len > REGEX_BYTES_MAX) {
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
    struct buf names = {0};
    metadata_pattern_limit_total(pattern);
    bool is_too_costly = shard->image != NULL && !match_topics(shard, pattern, &names);
    metadata_pattern_free(pattern);
    buf_fini(&names);
    return is_too_costly ? refuse_cost(regex, arena, why) : ERR_NONE;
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
    if (regex.len == 0 || body->member_epoch < 0) { /* a member may always leave */
        return ERR_NONE;
    }
    const struct consumer_regex *r = cg == NULL ? NULL : map_get(&cg->regexes, regex);
    if (r == NULL || r->is_invalid) {
        return check_new(shard, regex, arena, why);
    }
    return r->is_too_costly && r->metadata_seen == shard->metadata_serial
               ? refuse_cost(regex, arena, why)
               : ERR_NONE;
}

static void resolve(struct consumer_group *cg, struct consumer_regex *r)
{
    const struct group_shard *shard = cg->group->shard;
    if (r->metadata_seen == shard->metadata_serial) {
        return;
    }
    r->metadata_seen = shard->metadata_serial;
    struct metadata_pattern *pattern = metadata_pattern_new(r->text, NULL);
    struct buf names = {0};
    r->is_invalid = pattern == NULL;
    r->is_too_costly = pattern != NULL && !match_topics(shard, pattern, &names);
    if (!r->is_too_costly) {
        group_subscription_set(&cg->subscribed, &r->topics, (const void *)names.data,
                               names.len / sizeof(struct slice));
    }
    buf_fini(&names);
    metadata_pattern_free(pattern);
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
    for (struct consumer_regex *r; (r = map_next(&cg->regexes, &at)) != NULL;) {
        if (shard->image != NULL && may_ask) {
            resolve(cg, r);
        }
    }
    int64_t hash = group_subscribed_resolve(&cg->subscribed, shard).hash;
    bool changed = hash != cg->metadata_hash;
    cg->metadata_hash = hash;
    cg->metadata_seen = may_ask ? shard->metadata_serial : 0;
    return changed;
}
