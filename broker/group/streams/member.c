/* A member of a streams group: what it says of itself, and its timers. */
#include <stdlib.h>

#include "broker/group/streams/streams.h"

struct streams_member *streams_member_find(const struct streams_group *sg, struct slice id)
{
    return map_get(&sg->roster.members, id);
}

void *streams_member_new(struct group *g, struct slice id)
{
    struct streams_member *m = MEM_NEW(struct streams_member);
    *m = (struct streams_member){.group = g->streams,
                                 .rebalance_timeout_ms = -1,
                                 .topology_epoch = -1,
                                 .process_id = group_own(slice_str("")),
                                 .state = STREAMS_MEMBER_STABLE};
    group_roster_member_init(&m->base, id);
    m->base.previous_epoch = -1;
    group_roster_add(g->roster, &m->base);
    return m;
}

static void free_tags(struct streams_member *m)
{
    for (int32_t i = 0; i < m->tags_count; i++) {
        group_disown(&m->tags[i].key);
        group_disown(&m->tags[i].value);
    }
    mem_free(m->tags);
}

void streams_member_remove(struct streams_member *m)
{
    struct heap *timers = &m->group->group->shard->timers;
    group_timer_cancel(timers, &m->revocation);
    group_roster_remove(&m->group->roster, &m->base, timers);
    group_roster_member_fini(&m->base);
    group_disown(&m->process_id);
    group_disown(&m->endpoint.host);
    free_tags(m);
    streams_tasks_free(&m->assigned);
    streams_tasks_free(&m->revoking);
    streams_tasks_free(&m->target);
    mem_free(m->offsets.at);
    mem_free(m->end_offsets.at);
    mem_free(m);
}

bool streams_member_has_endpoint(const struct streams_member *m)
{
    return !slice_is_null(m->endpoint.host);
}

void streams_member_endpoint_changed(const struct streams_member *m)
{
    int32_t *epoch = &m->group->endpoints_epoch;
    if (streams_member_has_endpoint(m)) {
        *epoch = *epoch == INT32_MAX ? 1 : *epoch + 1;
    }
}

void streams_member_set_endpoint(struct streams_member *m,
                                 const struct wire_streams_endpoint *endpoint)
{
    struct wire_streams_endpoint to =
        endpoint != NULL ? *endpoint : (struct wire_streams_endpoint){0};
    if (slice_cmp(m->endpoint.host, to.host) != 0 || m->endpoint.port != to.port) {
        streams_member_endpoint_changed(m); /* the old one goes */
        group_own_replace(&m->endpoint.host, to.host);
        m->endpoint.port = to.port;
        streams_member_endpoint_changed(m);
    }
}

static int by_key(const void *a, const void *b)
{
    const struct wire_streams_key_value *x = a;
    const struct wire_streams_key_value *y = b;
    int order = slice_cmp(x->key, y->key);
    return order != 0 ? order : slice_cmp(x->value, y->value);
}

bool streams_member_set_tags(struct streams_member *m, const struct wire_streams_key_value *tags,
                             int32_t count)
{
    struct wire_streams_key_value *sorted = mem_zalloc((size_t)count + 1, sizeof *sorted);
    for (int32_t i = 0; i < count; i++) {
        sorted[i] =
            (struct wire_streams_key_value){group_own(tags[i].key), group_own(tags[i].value)};
    }
    qsort(sorted, (size_t)count, sizeof *sorted, by_key);
    bool changed = count != m->tags_count;
    for (int32_t i = 0; i < count && !changed; i++) {
        changed = by_key(&sorted[i], &m->tags[i]) != 0;
    }
    free_tags(m);
    m->tags = sorted;
    m->tags_count = count;
    return changed;
}

void streams_member_set_offsets(struct streams_member *m, struct streams_offsets *to,
                                const struct wire_streams_task_offset *offsets, int32_t count)
{
    mem_free(to->at);
    *to = (struct streams_offsets){.at = mem_zalloc((size_t)count + 1, sizeof *to->at)};
    for (int32_t i = 0; i < count; i++) {
        if (map_get(&m->group->topology->by_id, offsets[i].subtopology_id) != NULL) {
            to->at[to->count] = offsets[i];
            to->at[to->count++].subtopology_id =
                streams_group_intern(m->group, offsets[i].subtopology_id);
        }
    }
}

void streams_member_touch(struct step *s, struct streams_member *m)
{
    group_timer_arm(&s->shard->timers, &m->base.session, GROUP_TIMER_STREAMS_SESSION,
                    s->now.mono_ms + group_setting(m->group->group, "streams.session.timeout.ms"));
}

void streams_member_time_revocation(struct step *s, struct streams_member *m)
{
    if (m->state == STREAMS_MEMBER_UNREVOKED && m->revoking.count > 0) {
        group_timer_arm(&s->shard->timers, &m->revocation, GROUP_TIMER_STREAMS_REVOCATION,
                        s->now.mono_ms + m->rebalance_timeout_ms);
    } else {
        group_timer_cancel(&s->shard->timers, &m->revocation);
    }
}
