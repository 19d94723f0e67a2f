/* Groups whose members all read 1,000 topics. The size is the number of members, or for changes of
 * the metadata a number of other topics. */
#include "tests/bench/growth/growth.h"
#include "tests/unit/broker/test_group_consumer_fixture.h"

enum { TOPICS = 1000, PARTITIONS = 3, REPLACED = 10, ASSIGNMENT_MS = 1000, SESSION_MS = 45000 };

struct bench {
    struct fix *f;
    struct slice group;
    struct slice names[TOPICS];
    /* Sends a heartbeat that joins (epoch 0) or leaves (-1). */
    void (*beat)(struct bench *b, struct slice member, int32_t epoch);
};

/* Everything succeeds at once. The fixture's own driver would verify all members at each step. */
static void apply_effects(struct fix *f)
{
    const struct shard_append *done = NULL;
    for (;;) {
        const struct shard_append *append = done == NULL ? f->out.appends : done->next;
        const struct group_share_call *call = f->out.share_calls;
        if (append != NULL) {
            group_shard_append_done(f->shard, append->id, ERR_NONE, f->now, &f->out);
            done = append;
        } else if (call != NULL) {
            f->out.share_calls = call->next;
            group_shard_share_done(f->shard, call, f->now, &f->out);
        } else {
            group_effects_clear(&f->out);
            return;
        }
    }
}

static void request(struct fix *f, int16_t api_key, const void *body)
{
    struct group_request rq = {.api_key = api_key,
                               .version = 1,
                               .client_host = slice_str("/127.0.0.1"),
                               .body = body,
                               .may_know = fix_may_know,
                               .may_know_arg = f};
    group_shard_request(f->shard, &rq, f->now, &f->out);
    apply_effects(f);
}

static void pass(struct fix *f, int64_t ms)
{
    f->now.mono_ms += ms;
    f->now.wall_ms += ms;
    group_shard_tick(f->shard, f->now, &f->out);
    apply_effects(f);
}

static void beat_by_names(struct bench *b, struct slice member, int32_t epoch)
{
    request(
        b->f, WIRE_API_CONSUMER_GROUP_HEARTBEAT,
        &(struct wire_consumer_group_heartbeat_request){.group_id = b->group,
                                                        .member_id = member,
                                                        .member_epoch = epoch,
                                                        .rebalance_timeout_ms = SESSION_MS,
                                                        .subscribed_topic_names = b->names,
                                                        .subscribed_topic_names_count = TOPICS});
}

static void beat_by_regex(struct bench *b, struct slice member, int32_t epoch)
{
    request(b->f, WIRE_API_CONSUMER_GROUP_HEARTBEAT,
            &(struct wire_consumer_group_heartbeat_request){.group_id = b->group,
                                                            .member_id = member,
                                                            .member_epoch = epoch,
                                                            .rebalance_timeout_ms = SESSION_MS,
                                                            .subscribed_topic_regex =
                                                                slice_str("prod\\..*"),
                                                            .server_assignor = slice_str("range")});
}

static void beat_share(struct bench *b, struct slice member, int32_t epoch)
{
    request(b->f, WIRE_API_SHARE_GROUP_HEARTBEAT,
            &(struct wire_share_group_heartbeat_request){.group_id = b->group,
                                                         .member_id = member,
                                                         .member_epoch = epoch,
                                                         .subscribed_topic_names = b->names,
                                                         .subscribed_topic_names_count = TOPICS});
}

static void beat_streams(struct bench *b, struct slice member, int32_t epoch)
{
    struct wire_streams_group_heartbeat_request body = {.group_id = b->group,
                                                        .member_id = member,
                                                        .member_epoch = epoch,
                                                        .rebalance_timeout_ms = SESSION_MS,
                                                        .process_id = member};
    __typeof__(*body.topology->subtopologies) sub = {
        .subtopology_id = slice_str("0"), .source_topics = b->names, .source_topics_count = TOPICS};
    __typeof__(*body.topology) topology = {.subtopologies = &sub, .subtopologies_count = 1};
    body.topology = epoch == 0 ? &topology : NULL;
    request(b->f, WIRE_API_STREAMS_GROUP_HEARTBEAT, &body);
}

static void beat(struct bench *b, uint32_t member, int32_t epoch)
{
    b->beat(b, slice_str(arena_printf(&b->f->arena, "member-%u", member)), epoch);
}

static void assert_members(const struct bench *b, uint32_t count)
{
    struct group_shard_stats stats;
    group_shard_stats(b->f->shard, &stats);
    ck_assert_uint_eq(stats.members, count);
}

static void start(struct bench *b)
{
    struct fix_topic topics[TOPICS];
    b->f = fix_raw();
    b->f->config.guarded = true;
    b->group = slice_str("g");
    b->f->config.share_max_size = INT32_MAX;
    fix_start(b->f);
    for (uint32_t i = 0; i < TOPICS; i++) {
        const char *name = arena_printf(&b->f->arena, "prod.tenant-%04u.events", i);
        topics[i] = (struct fix_topic){name, i + 1, PARTITIONS};
        b->names[i] = slice_str(name);
    }
    fix_topics(b->f, topics, TOPICS);
}

static void join_all(struct bench *b, uint32_t size)
{
    for (uint32_t i = 0; i < size; i++) {
        beat(b, i, 0);
    }
    assert_members(b, size);
}

/* All join. Half of them leave, and the sessions of the others expire together. */
static void come_and_go(struct bench *b, uint32_t size)
{
    start(b);
    growth_begin();
    join_all(b, size);
    for (uint32_t i = 0; i < size / 2; i++) {
        beat(b, i, -1);
    }
    assert_members(b, size - size / 2);
    pass(b->f, SESSION_MS);
    growth_end();
    assert_members(b, 0);
    fix_free(b->f);
}

/* A rolling restart of some members, each with an assignment of its own. */
static void replace_some(struct bench *b, uint32_t size)
{
    start(b);
    join_all(b, size);
    growth_begin();
    for (uint32_t i = 0; i < REPLACED; i++) {
        beat(b, i, -1);
        pass(b->f, ASSIGNMENT_MS);
        beat(b, size + i, 0);
    }
    growth_end();
    assert_members(b, size);
    fix_free(b->f);
}

static void add_other_topics(struct fix *f, uint32_t from, uint32_t to)
{
    struct metadata_delta *d = metadata_delta_begin(f->patterns.image);
    for (uint32_t i = from; i < to; i++) {
        struct metadata_record topic = {
            .type = METADATA_RECORD_TOPIC,
            .topic = {.name = slice_str(arena_printf(&f->arena, "test.%u", i)),
                      .topic_id = {UINT32_MAX, i}}};
        ck_assert_int_eq(metadata_delta_replay(d, INT32_MAX, &topic), ERR_NONE);
    }
    struct metadata_image *image = metadata_delta_finish(d);
    group_patterns_set_image(&f->patterns, image, true);
    group_shard_set_image(f->shard, image, true);
    metadata_image_unref(image);
}

static void beat_in_many_groups(struct bench *b)
{
    enum { GROUPS = 20 };
    for (int i = 0; i < GROUPS; i++) {
        b->group = slice_str(arena_printf(&b->f->arena, "group-%d", i));
        beat(b, 0, 0);
    }
    assert_members(b, GROUPS);
}

/* A topic is created, and then an ACL changes, which a shard is told in the same way. The scan of
 * the new name is counted too, although a broker has a thread for it. */
static void change_metadata(struct bench *b, uint32_t size)
{
    start(b);
    add_other_topics(b->f, 0, size);
    beat_in_many_groups(b);
    growth_begin();
    add_other_topics(b->f, size, size + 1);
    beat_in_many_groups(b);
    group_shard_set_image(b->f->shard, b->f->patterns.image, true);
    beat_in_many_groups(b);
    growth_end();
    fix_free(b->f);
}

static void regex_changes(uint32_t size)
{
    change_metadata(&(struct bench){.beat = beat_by_regex}, size);
}

static void share_changes(uint32_t size)
{
    change_metadata(&(struct bench){.beat = beat_share}, size);
}

static void streams_changes(uint32_t size)
{
    change_metadata(&(struct bench){.beat = beat_streams}, size);
}

static void names_members(uint32_t size)
{
    come_and_go(&(struct bench){.beat = beat_by_names}, size);
}

static void names_restarts(uint32_t size)
{
    replace_some(&(struct bench){.beat = beat_by_names}, size);
}

static void regex_members(uint32_t size)
{
    come_and_go(&(struct bench){.beat = beat_by_regex}, size);
}

static void regex_restarts(uint32_t size)
{
    replace_some(&(struct bench){.beat = beat_by_regex}, size);
}

static void share_members(uint32_t size)
{
    come_and_go(&(struct bench){.beat = beat_share}, size);
}

static void share_restarts(uint32_t size)
{
    replace_some(&(struct bench){.beat = beat_share}, size);
}

static void streams_members(uint32_t size)
{
    come_and_go(&(struct bench){.beat = beat_streams}, size);
}

static void streams_restarts(uint32_t size)
{
    replace_some(&(struct bench){.beat = beat_streams}, size);
}

const struct growth_case growth_groups[] = {
    {"groups/names-members", 500, GROWTH_LINEAR, names_members},
    {"groups/names-restarts", 500, GROWTH_FLAT, names_restarts},
    {"groups/regex-members", 500, GROWTH_LINEAR, regex_members},
    {"groups/regex-restarts", 500, GROWTH_FLAT, regex_restarts},
    {"groups/share-members", 500, GROWTH_LINEAR, share_members},
    {"groups/share-restarts", 500, GROWTH_FLAT, share_restarts},
    {"groups/streams-members", 500, GROWTH_LINEAR, streams_members},
    {"groups/streams-restarts", 500, GROWTH_FLAT, streams_restarts},
    {"groups/regex-topic-or-acl-changes", 50000, GROWTH_FLAT, regex_changes},
    {"groups/share-topic-or-acl-changes", 50000, GROWTH_FLAT, share_changes},
    {"groups/streams-topic-or-acl-changes", 50000, GROWTH_FLAT, streams_changes},
    {0},
};
