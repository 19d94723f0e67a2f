/* Share groups for the tests: members, admin requests, and a model of the share coordinator. */
#ifndef TEST_GROUP_SHARE_FIXTURE_H
#define TEST_GROUP_SHARE_FIXTURE_H

#include "tests/unit/broker/test_group_consumer_fixture.h"

/* Topic ids and partitions are below these. */
enum { SHARE_TOPICS = 4, SHARE_PARTITIONS = 16, PENDING = 999 };

struct fix_share_state {
    bool exists;
    int32_t epoch;
    int64_t start_offset;
    int initializations;
};

/* The state of the group "g". */
struct fix_share {
    struct fix *f;
    struct fix_share_state states[SHARE_TOPICS][SHARE_PARTITIONS];
};

static inline enum err fix_state_apply(struct fix_share *w, const struct group_share_call *call,
                                       const struct group_share_partition *p)
{
    struct fix_share_state *state = &w->states[p->topic_id.hi][p->partition];
    if (call->call == SHARE_CALL_SUMMARY) {
        return state->exists ? ERR_NONE : ERR_NOT_FOUND;
    }
    if (call->call == SHARE_CALL_DELETE) {
        *state = (struct fix_share_state){0};
    } else if (state->exists && call->state_epoch < state->epoch) {
        return ERR_FENCED_STATE_EPOCH;
    } else {
        *state = (struct fix_share_state){true, call->state_epoch, p->start_offset,
                                          state->initializations + 1};
    }
    return ERR_NONE;
}

/* Carries out the pending call. Of its partitions, those in the bit set `failing` fail. */
static inline void fix_serve_but(struct fix_share *w, uint64_t failing)
{
    struct group_share_call *call = w->f->share_call;
    ck_assert_ptr_nonnull(call);
    w->f->share_call = NULL;
    for (size_t i = 0; i < call->partitions_count; i++) {
        struct group_share_partition *p = &call->partitions[i];
        p->error =
            (failing >> i & 1) != 0 ? ERR_COORDINATOR_NOT_AVAILABLE : fix_state_apply(w, call, p);
    }
    group_shard_share_done(w->f->shard, call, w->f->now, &w->f->out);
    fix_absorb(w->f);
    fix_pass(w->f, 0);
}

/* Until no call is pending. */
static inline void fix_serve(struct fix_share *w)
{
    fix_pass(w->f, 0);
    for (int calls = 0; w->f->share_call != NULL; calls++) {
        ck_assert_int_lt(calls, 10);
        fix_serve_but(w, 0);
    }
}

struct fix_sharer {
    const char *id;
    const char *topics; /* one letter each */
    int32_t epoch;
    uint32_t owned[SHARE_TOPICS]; /* a bit for each partition */
    bool quiet;                   /* it does not name its topics, unless it joins */
    const struct wire_share_group_heartbeat_response *response; /* the last one */
};

static inline size_t fix_share_send(struct fix *f, const struct fix_sharer *m)
{
    struct slice names[SHARE_TOPICS];
    struct wire_share_group_heartbeat_request body = {.group_id = slice_str("g"),
                                                      .member_id = slice_str(m->id),
                                                      .member_epoch = m->epoch,
                                                      .subscribed_topic_names_count = -1};
    if (m->epoch == 0 || !m->quiet) {
        body.subscribed_topic_names = names;
        body.subscribed_topic_names_count = (int32_t)strlen(m->topics);
    }
    for (int32_t i = 0; i < body.subscribed_topic_names_count; i++) {
        names[i] = slice_of(&m->topics[i], 1);
    }
    return fix_send(f, WIRE_API_SHARE_GROUP_HEARTBEAT, 1, &body);
}

/* A heartbeat and its response; the error code. */
static inline int fix_share_beat(struct fix *f, struct fix_sharer *m)
{
    const struct wire_share_group_heartbeat_response *r =
        fix_reply(f, fix_share_send(f, m), WIRE_API_SHARE_GROUP_HEARTBEAT);
    ck_assert_ptr_nonnull(r);
    m->response = r;
    m->epoch = r->error_code == ERR_NONE && r->member_epoch > 0 ? r->member_epoch : 0;
    if (m->epoch == 0 || r->assignment != NULL) {
        memset(m->owned, 0, sizeof m->owned);
    }
    for (int32_t t = 0; r->assignment != NULL && t < r->assignment->topic_partitions_count; t++) {
        for (int32_t p = 0; p < r->assignment->topic_partitions[t].partitions_count; p++) {
            m->owned[r->assignment->topic_partitions[t].topic_id.hi] |=
                1U << r->assignment->topic_partitions[t].partitions[p];
        }
    }
    return r->error_code;
}

static inline int fix_share_leave(struct fix *f, struct fix_sharer *m)
{
    m->epoch = -1;
    return fix_share_beat(f, m);
}

static inline size_t fix_alter(struct fix *f, const char *topic, int32_t partition, int64_t offset)
{
    struct wire_alter_share_group_offsets_request_topics_partitions p = {partition,
                                                                         .start_offset = offset};
    struct wire_alter_share_group_offsets_request_topics t = {slice_str(topic), &p, 1};
    struct wire_alter_share_group_offsets_request body = {slice_str("g"), &t, 1};
    return fix_send(f, WIRE_API_ALTER_SHARE_GROUP_OFFSETS, 0, &body);
}

static inline size_t fix_delete_offsets(struct fix *f, const char *topic)
{
    struct wire_delete_share_group_offsets_request_topics t = {slice_str(topic)};
    struct wire_delete_share_group_offsets_request body = {slice_str("g"), &t, 1};
    return fix_send(f, WIRE_API_DELETE_SHARE_GROUP_OFFSETS, 0, &body);
}

static inline size_t fix_delete_share_group(struct fix *f)
{
    struct slice name = slice_str("g");
    struct wire_delete_groups_request body = {&name, 1};
    return fix_send(f, WIRE_API_DELETE_GROUPS, 2, &body);
}

/* Of one of those three requests, or of its only item; PENDING while there is no response. */
static inline int fix_admin_error(const struct fix *f, size_t token)
{
    const struct wire_alter_share_group_offsets_response *altered = f->replies[token];
    const struct wire_delete_share_group_offsets_response *deleted = f->replies[token];
    const struct wire_delete_groups_response *groups = f->replies[token];
    if (f->replies[token] == NULL) {
        return PENDING;
    }
    switch (f->reply_api[token]) {
    case WIRE_API_ALTER_SHARE_GROUP_OFFSETS:
        return altered->error_code != 0 ? altered->error_code
                                        : altered->responses[0].partitions[0].error_code;
    case WIRE_API_DELETE_SHARE_GROUP_OFFSETS:
        return deleted->error_code != 0 ? deleted->error_code : deleted->responses[0].error_code;
    default:
        return groups->results[0].error_code;
    }
}

static inline const struct wire_share_group_describe_response_groups *
fix_share_describe(struct fix *f)
{
    struct wire_share_group_describe_response_groups *out =
        ARENA_NEW(&f->arena, struct wire_share_group_describe_response_groups);
    group_shard_describe_share(f->shard, slice_str("g"), &f->arena, out);
    return out;
}

#endif
