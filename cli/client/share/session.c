/* See session.h. */
#include "cli/client/share/session.h"

#include "base/grow.h"
#include "base/mem.h"

enum { EPOCH_OPEN = 0, EPOCH_CLOSE = -1 };

void share_session_want_none(struct share_session *s)
{
    for (int32_t i = 0; i < s->count; i++) {
        s->partitions[i].is_wanted = false;
    }
}

struct share_session_partition *share_session_find(struct share_session *s, struct uuid topic_id,
                                                   int32_t partition)
{
    for (int32_t i = 0; i < s->count; i++) {
        if (s->partitions[i].id == partition && uuid_eq(s->partitions[i].topic_id, topic_id)) {
            return &s->partitions[i];
        }
    }
    return NULL;
}

void share_session_want(struct share_session *s, struct uuid topic_id, struct slice topic,
                        int32_t partition)
{
    struct share_session_partition *p = share_session_find(s, topic_id, partition);
    if (p == NULL) {
        s->partitions = mem_realloc(s->partitions, ((size_t)s->count + 1) * sizeof *p);
        p = &s->partitions[s->count++];
        *p =
            (struct share_session_partition){.topic_id = topic_id, .id = partition, .topic = topic};
    }
    p->is_wanted = true;
}

bool share_session_wants_any(const struct share_session *s)
{
    bool any = false;
    for (int32_t i = 0; i < s->count; i++) {
        any = any || s->partitions[i].is_wanted;
    }
    return any;
}

bool share_session_has_acks(const struct share_session *s)
{
    bool any = false;
    for (int32_t i = 0; i < s->count; i++) {
        any = any || s->partitions[i].acks.len > 0;
    }
    return any;
}

void share_session_drop_acks(struct share_session *s)
{
    for (int32_t i = 0; i < s->count; i++) {
        buf_fini(&s->partitions[i].acks);
        s->partitions[i].acks = (struct buf){0};
    }
}

void share_session_fini(struct share_session *s)
{
    share_session_drop_acks(s);
    mem_free(s->partitions);
    *s = (struct share_session){0};
}

/* ---- requests ---- */

static struct wire_share_partition row_of(const struct share_session_partition *p, bool renews,
                                          struct arena *arena)
{
    size_t count = p->acks.len / sizeof(struct share_ack_range);
    struct share_ack_range *ranges = ARENA_ARRAY(arena, count + 1, struct share_ack_range);
    struct wire_share_acknowledgement *batches =
        ARENA_ARRAY(arena, count + 1, struct wire_share_acknowledgement);
    for (size_t i = 0; i < count; i++) {
        memcpy(&ranges[i], p->acks.data + i * sizeof *ranges, sizeof *ranges);
        if (renews) {
            ranges[i].type = SHARE_ACK_RENEW;
        }
        batches[i] = (struct wire_share_acknowledgement){.first_offset = ranges[i].first,
                                                         .last_offset = ranges[i].last,
                                                         .acknowledge_types = &ranges[i].type,
                                                         .acknowledge_types_count = 1};
    }
    return (struct wire_share_partition){.partition_index = p->id,
                                         .acknowledgement_batches = batches,
                                         .acknowledgement_batches_count = (int32_t)count};
}

/* The partitions that are wanted or have acknowledgements, with each topic once. */
static struct wire_share_topic *topics_of(const struct share_session *s, bool renews,
                                          struct arena *arena, int32_t *count)
{
    struct wire_share_topic *topics =
        ARENA_ARRAY(arena, (size_t)s->count + 1, struct wire_share_topic);
    *count = 0;
    for (int32_t i = 0; i < s->count; i++) {
        const struct share_session_partition *p = &s->partitions[i];
        if ((renews || !p->is_wanted) && p->acks.len == 0) {
            continue;
        }
        struct wire_share_topic *topic = topics;
        while (topic < topics + *count && !uuid_eq(topic->topic_id, p->topic_id)) {
            topic++;
        }
        *count += topic == topics + *count;
        topic->topic_id = p->topic_id;
        topic->partitions = GROW(arena, topic->partitions, topic->partitions_count);
        topic->partitions[topic->partitions_count++] = row_of(p, renews, arena);
    }
    return topics;
}

static int32_t take_epoch(struct share_session *s)
{
    int32_t epoch = s->epoch;
    s->epoch = epoch == INT32_MAX ? 1 : epoch + 1;
    return epoch;
}

void share_session_fill_renewal(struct share_session *s, struct arena *arena,
                                struct wire_share_acknowledge_request *request)
{
    request->is_renew_ack = true;
    request->topics = topics_of(s, true, arena, &request->topics_count);
    request->share_session_epoch = take_epoch(s);
}

void share_session_fill_fetch(struct share_session *s, struct arena *arena,
                              struct wire_share_fetch_request *request)
{
    request->topics = topics_of(s, false, arena, &request->topics_count);
    share_session_drop_acks(s);
    request->forgotten_topics_data =
        wire_new_array(&wire_msg_share_fetch_request_forgotten_topics_data, arena, s->count);
    int32_t kept = 0;
    for (int32_t i = 0; i < s->count; i++) {
        struct share_session_partition p = s->partitions[i];
        if (p.is_wanted) {
            s->partitions[kept++] = p;
        } else if (s->epoch != EPOCH_OPEN) {
            int32_t *id = ARENA_NEW(arena, int32_t);
            *id = p.id;
            request->forgotten_topics_data[request->forgotten_topics_data_count++] =
                (struct wire_share_fetch_request_forgotten_topics_data){
                    .topic_id = p.topic_id, .partitions = id, .partitions_count = 1};
        }
    }
    s->count = kept;
    request->share_session_epoch = take_epoch(s);
}

void share_session_fill_close(struct share_session *s, struct arena *arena,
                              struct wire_share_acknowledge_request *request)
{
    share_session_want_none(s);
    request->topics = topics_of(s, false, arena, &request->topics_count);
    request->share_session_epoch = EPOCH_CLOSE;
    share_session_fini(s);
}
