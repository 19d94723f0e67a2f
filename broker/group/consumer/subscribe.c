/* What members subscribe to: names and regular expressions become topics that exist. */
#include "base/grow.h"
#include "broker/group/consumer/consumer.h"
#include "metadata/image/image.h"
#include "metadata/pattern.h"

/* Bounds for what somebody else's expression may cost us. */
enum { REGEX_BYTES_MAX = 4096, REGEX_MATCH_LIMIT = 100000, REGEX_DEPTH_LIMIT = 1000 };

/* ---- regular expressions ---- */

enum err consumer_regex_check(struct slice regex, struct arena *arena, struct slice *why)
{
    if (regex.len > REGEX_BYTES_MAX) {
        *why = slice_str("SubscribedTopicRegex is longer than 4096 bytes.");
        return ERR_INVALID_REGULAR_EXPRESSION;
    }
    struct buf said = {0};
    struct metadata_pattern *pattern = metadata_pattern_new(regex, &said);
    enum err e = pattern != NULL ? ERR_NONE : ERR_INVALID_REGULAR_EXPRESSION;
    if (e != ERR_NONE) {
        *why = slice_str(arena_printf(
            arena, "SubscribedTopicRegex `%.*s` is not a valid regular expression: %.*s.",
            SLICE_ARG(regex), SLICE_ARG(buf_slice(&said))));
    }
    metadata_pattern_free(pattern);
    buf_fini(&said);
    return e;
}

/* Topics that the client may not know of are none for it, and for its group. */
static bool is_known(const struct group_shard *shard, struct slice topic)
{
    const struct group_request *asker = shard->asker;
    return !shard->config.guarded || asker->may_know(asker->may_know_arg, topic);
}

static void resolve(struct consumer_group *cg, struct consumer_regex *r)
{
    const struct group_shard *shard = cg->group->shard;
    if (r->metadata_seen == shard->metadata_serial) {
        return;
    }
    r->metadata_seen = shard->metadata_serial;
    struct metadata_pattern *pattern = metadata_pattern_new(r->text, NULL);
    if (pattern == NULL) {
        return; /* of a record that somebody else wrote */
    }
    metadata_pattern_limit(pattern, REGEX_MATCH_LIMIT, REGEX_DEPTH_LIMIT);
    struct arena arena = {0};
    struct slice *names = NULL;
    size_t count = 0;
    struct metadata_iter it = metadata_topics(shard->image);
    for (const struct metadata_topic *t; (t = metadata_topic_next(&it)) != NULL;) {
        if (metadata_pattern_matches(pattern, t->name) && is_known(shard, t->name)) {
            names = GROW(&arena, names, count);
            names[count++] = t->name;
        }
    }
    group_subscription_set(&cg->subscribed, &r->topics, names, count);
    arena_fini(&arena);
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

bool consumer_subscribers_read_all(const struct consumer_subscriber *members, size_t count,
                                   struct group_resolved topics)
{
    for (size_t i = 0; i < count; i++) {
        if (members[i].topics_count < topics.count) {
            return false;
        }
    }
    return count > 0;
}

bool consumer_subscriber_reads(const struct consumer_subscriber *m, struct uuid topic)
{
    return group_topics_have(m->topics, m->topics_count, topic);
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
