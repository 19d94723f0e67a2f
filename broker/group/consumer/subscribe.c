/* What members subscribe to: names and regular expressions become topics that exist. */
#include <stdlib.h>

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

static void resolve(struct consumer_regex *r, const struct group_shard *shard)
{
    if (r->metadata_seen == shard->metadata_serial) {
        return;
    }
    group_disown_array(&r->topics, &r->topics_count);
    r->metadata_seen = shard->metadata_serial;
    struct metadata_pattern *pattern = metadata_pattern_new(r->text, NULL);
    if (pattern == NULL) {
        return; /* of a record that somebody else wrote */
    }
    metadata_pattern_limit(pattern, REGEX_MATCH_LIMIT, REGEX_DEPTH_LIMIT);
    struct metadata_iter it = metadata_topics(shard->image);
    for (const struct metadata_topic *t; (t = metadata_topic_next(&it)) != NULL;) {
        if (metadata_pattern_matches(pattern, t->name) && is_known(shard, t->name)) {
            r->topics = mem_realloc(r->topics, (r->topics_count + 1) * sizeof *r->topics);
            r->topics[r->topics_count++] = group_own(t->name);
        }
    }
    metadata_pattern_free(pattern);
}

/* ---- topics ---- */

struct group_known_topic *consumer_member_topics(const struct consumer_member *m,
                                                 struct arena *arena, size_t *count)
{
    const struct group_shard *shard = m->group->group->shard;
    const struct consumer_regex *r =
        slice_is_null(m->regex) ? NULL : map_get(&m->group->regexes, m->regex);
    size_t room = m->topics_count + (r == NULL ? 0 : r->topics_count);
    struct group_known_topic *topics = ARENA_ARRAY(arena, room, struct group_known_topic);
    *count = 0;
    group_topics_add(shard, m->topics, m->topics_count, topics, count);
    if (r != NULL) {
        group_topics_add(shard, r->topics, r->topics_count, topics, count);
    }
    *count = group_topics_sort(topics, *count);
    return topics;
}

struct group_known_topic *consumer_topics_of_all(const struct consumer_subscriber *members,
                                                 size_t count, struct arena *arena, size_t *topics)
{
    size_t room = 0;
    for (size_t i = 0; i < count; i++) {
        room += members[i].topics_count;
    }
    struct group_known_topic *all = ARENA_ARRAY(arena, room, struct group_known_topic);
    size_t at = 0;
    for (size_t i = 0; i < count; i++) {
        for (size_t k = 0; k < members[i].topics_count; k++) {
            all[at++] = members[i].topics[k];
        }
    }
    *topics = group_topics_sort(all, at);
    return all;
}

bool consumer_subscriber_reads(const struct consumer_subscriber *m, struct uuid topic)
{
    return group_topics_have(m->topics, m->topics_count, topic);
}

/* Of every topic that anybody reads, once, whatever order the members are in. */
static int64_t hash_of_all(const struct consumer_group *cg)
{
    struct arena arena = {0};
    struct consumer_subscriber *members =
        ARENA_ARRAY(&arena, cg->roster.members.count, struct consumer_subscriber);
    size_t count = 0;
    size_t at = 0;
    for (const struct consumer_member *m; (m = map_next(&cg->roster.members, &at)) != NULL;
         count++) {
        members[count].topics = consumer_member_topics(m, &arena, &members[count].topics_count);
    }
    size_t topics_count;
    struct group_known_topic *topics =
        consumer_topics_of_all(members, count, &arena, &topics_count);
    int64_t hash = group_topics_hash(topics, topics_count);
    arena_fini(&arena);
    return hash;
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
            resolve(r, shard);
        }
    }
    int64_t hash = hash_of_all(cg);
    bool changed = hash != cg->metadata_hash;
    cg->metadata_hash = hash;
    cg->metadata_seen = may_ask ? shard->metadata_serial : 0;
    return changed;
}
