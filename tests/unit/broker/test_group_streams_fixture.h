/* Streams groups for the tests: topologies in short, and members as Kafka Streams drives them. */
#ifndef TEST_GROUP_STREAMS_FIXTURE_H
#define TEST_GROUP_STREAMS_FIXTURE_H

#include "base/grow.h"
#include "broker/group/streams/topology.h"
#include "metadata/settings/settings.h"
#include "tests/unit/broker/test_group_consumer_fixture.h"

/* Lists are separated by commas; "r=4" is a topic with a fixed partition count. */
struct fix_sub {
    const char *id; /* NULL ends a topology */
    const char *sources;
    const char *repartitions;
    const char *sinks;
    const char *changelogs;
    bool copartitioned; /* all its inputs */
};

/* Task 0 repartitions the topic "t", and task 1 has a store. */
static const struct fix_sub WORD_COUNT[] = {
    {"0", .sources = "t", .sinks = "r"}, {"1", .repartitions = "r", .changelogs = "log"}, {0}};

static inline struct slice *fix_names(struct arena *arena, const char *text, int32_t *count)
{
    struct slice *names = NULL;
    char *rest = arena_str(arena, slice_str(text));
    *count = 0;
    for (const char *name; (name = strsep(&rest, ",")) != NULL;) {
        names = GROW(arena, names, *count);
        names[(*count)++] = slice_str(name);
    }
    return names;
}

static inline struct wire_streams_topic_info *fix_infos(struct arena *arena, const char *text,
                                                        int32_t *count)
{
    const struct slice *names = fix_names(arena, text, count);
    struct wire_streams_topic_info *infos =
        ARENA_ARRAY(arena, (size_t)*count, struct wire_streams_topic_info);
    for (int32_t i = 0; i < *count; i++) {
        char *rest = arena_str(arena, names[i]);
        infos[i].name = slice_str(strsep(&rest, "="));
        infos[i].partitions = rest == NULL ? 0 : (int32_t)strtol(rest, NULL, 10);
    }
    return infos;
}

static inline struct wire_streams_group_heartbeat_request_topology *
fix_topology(struct arena *arena, const struct fix_sub *subs)
{
    static int16_t indexes[] = {0, 1, 2, 3};
    struct wire_streams_group_heartbeat_request_topology *t =
        ARENA_NEW(arena, struct wire_streams_group_heartbeat_request_topology);
    for (; subs->id != NULL; subs++) {
        t->subtopologies = GROW(arena, t->subtopologies, t->subtopologies_count);
        struct wire_streams_subtopology *to = &t->subtopologies[t->subtopologies_count++];
        to->subtopology_id = slice_str(subs->id);
        to->source_topics = fix_names(arena, subs->sources, &to->source_topics_count);
        to->repartition_sink_topics =
            fix_names(arena, subs->sinks, &to->repartition_sink_topics_count);
        to->repartition_source_topics =
            fix_infos(arena, subs->repartitions, &to->repartition_source_topics_count);
        to->state_changelog_topics =
            fix_infos(arena, subs->changelogs, &to->state_changelog_topics_count);
        to->copartition_groups = ARENA_NEW(arena, struct wire_streams_copartition_group);
        *to->copartition_groups =
            (struct wire_streams_copartition_group){indexes, to->source_topics_count,
                                                    NULL,    0,
                                                    indexes, to->repartition_source_topics_count};
        to->copartition_groups_count = subs->copartitioned;
    }
    return t;
}

/* "a0_1 s1_0": the role's letter, the subtopology, the partition. */
static inline const char *fix_tasks_text(struct arena *arena, const struct streams_tasks *set)
{
    const char *text = "";
    for (size_t i = 0; i < set->count; i++) {
        text = arena_printf(arena, "%s%s%c%.*s_%d", text, i == 0 ? "" : " ", "asw"[set->at[i].role],
                            SLICE_ARG(set->at[i].subtopology), set -> at[i].partition);
    }
    return text;
}

/* ---- the shard ---- */

struct fix_app {
    struct fix *f;
    struct settings *settings;
    struct fix_topic topics[3];
};

/* A broker's setting, by what follows "group.streams.". */
static inline void fix_app_set(struct fix_app *app, const char *pair)
{
    struct buf message = {0};
    const char *whole = arena_printf(&app->f->arena, "group.streams.%s", pair);
    ck_assert_int_eq(settings_set_pair(app->settings, whole, &message), ERR_NONE);
    buf_fini(&message);
}

/* The three topics of WORD_COUNT have this many partitions. */
static inline void fix_app_resize(struct fix_app *app, int32_t partitions)
{
    app->topics[0] = (struct fix_topic){"t", 1, partitions};
    app->topics[1] = (struct fix_topic){"r", 2, partitions};
    app->topics[2] = (struct fix_topic){"log", 3, partitions};
    fix_topics(app->f, app->topics, ARRAY_LEN(app->topics));
}

/* Assignments are not delayed. */
static inline struct fix_app fix_app_new(int32_t partitions)
{
    struct fix_app app = {.f = fix_raw(), .settings = settings_new()};
    fix_app_set(&app, "initial.rebalance.delay.ms=0");
    fix_app_set(&app, "assignment.interval.ms=0");
    app.f->config.settings = app.settings;
    fix_start(app.f);
    fix_app_resize(&app, partitions);
    return app;
}

static inline void fix_app_failover(struct fix_app *app)
{
    fix_failover_same(app->f, app->topics, ARRAY_LEN(app->topics));
}

static inline void fix_app_free(struct fix_app *app)
{
    fix_free(app->f);
    settings_free(app->settings);
}

static inline const struct wire_streams_group_describe_response_groups *
fix_app_describe(struct fix *f)
{
    struct wire_streams_group_describe_response_groups *out =
        ARENA_NEW(&f->arena, struct wire_streams_group_describe_response_groups);
    group_shard_describe_streams(f->shard, slice_str("g"), &f->arena, out);
    return out;
}

static inline const char *fix_app_state(struct fix *f)
{
    return fix_str(f, fix_app_describe(f)->group_state);
}

/* ---- its members ---- */

struct fix_thread {
    struct fix *f;
    const char *id;
    const char *process;  /* NULL: its id */
    const char *instance; /* NULL: dynamic */
    const char *host;     /* of its endpoint; NULL: none */
    int32_t epoch;
    int32_t endpoints_epoch;
    struct streams_tasks owned; /* in the fixture's arena */
    bool report;                /* the next heartbeat says what it owns */
    bool left;
    const struct wire_streams_group_heartbeat_response *last;
};

/* Its next heartbeat, for the test to alter. */
static inline struct wire_streams_group_heartbeat_request fix_thread_request(struct fix_thread *t)
{
    struct arena *arena = &t->f->arena;
    struct wire_streams_group_heartbeat_request body;
    wire_init(&wire_msg_streams_group_heartbeat_request, &body);
    body.group_id = slice_str("g");
    body.member_id = slice_str(t->id);
    body.instance_id = slice_str(t->instance);
    body.member_epoch = t->epoch;
    body.endpoint_information_epoch = t->endpoints_epoch;
    if (t->epoch == 0) {
        t->owned.count = 0;
        body.rebalance_timeout_ms = 30000;
        body.topology = fix_topology(arena, WORD_COUNT);
        body.process_id = slice_str(t->process != NULL ? t->process : t->id);
    }
    if (t->epoch == 0 && t->host != NULL) {
        body.user_endpoint = ARENA_NEW(arena, struct wire_streams_endpoint);
        *body.user_endpoint = (struct wire_streams_endpoint){slice_str(t->host), 80};
    }
    if (t->epoch == 0 || t->report) {
        body.active_tasks =
            streams_tasks_list(&t->owned, STREAMS_ACTIVE, arena, &body.active_tasks_count);
        body.standby_tasks =
            streams_tasks_list(&t->owned, STREAMS_STANDBY, arena, &body.standby_tasks_count);
        body.warmup_tasks =
            streams_tasks_list(&t->owned, STREAMS_WARMUP, arena, &body.warmup_tasks_count);
    }
    return body;
}

/* The response, which the member does not get. */
static inline const struct wire_streams_group_heartbeat_response *
fix_app_send(struct fix *f, int16_t version,
             const struct wire_streams_group_heartbeat_request *body)
{
    return fix_reply(f, fix_send(f, WIRE_API_STREAMS_GROUP_HEARTBEAT, version, body),
                     WIRE_API_STREAMS_GROUP_HEARTBEAT);
}

/* It revokes and takes tasks at once. Returns the error code. */
static inline int fix_thread_receive(struct fix_thread *t,
                                     const struct wire_streams_group_heartbeat_response *r)
{
    ck_assert_ptr_nonnull(r);
    t->last = r;
    t->report = r->error_code != 0 || r->active_tasks_count >= 0;
    if (r->error_code == ERR_UNKNOWN_MEMBER_ID || r->error_code == ERR_FENCED_MEMBER_EPOCH) {
        t->epoch = 0;
        t->owned.count = 0;
    }
    if (r->error_code != 0) {
        return r->error_code;
    }
    t->epoch = r->member_epoch;
    t->endpoints_epoch = r->endpoint_information_epoch;
    if (r->active_tasks_count >= 0) {
        struct streams_tasks set = {0};
        streams_tasks_add_list(&set, STREAMS_ACTIVE, r->active_tasks, r->active_tasks_count);
        streams_tasks_add_list(&set, STREAMS_STANDBY, r->standby_tasks, r->standby_tasks_count);
        streams_tasks_add_list(&set, STREAMS_WARMUP, r->warmup_tasks, r->warmup_tasks_count);
        t->owned.at = ARENA_ARRAY(&t->f->arena, set.count, struct streams_task);
        for (t->owned.count = 0; t->owned.count < set.count; t->owned.count++) {
            t->owned.at[t->owned.count] = set.at[t->owned.count];
        }
        streams_tasks_free(&set);
    }
    return 0;
}

static inline int fix_thread_beat(struct fix_thread *t)
{
    struct wire_streams_group_heartbeat_request body = fix_thread_request(t);
    return fix_thread_receive(t, fix_app_send(t->f, 1, &body));
}

/* `epoch`: -1, or -2 for a while. */
static inline int fix_thread_leave(struct fix_thread *t, int32_t epoch)
{
    t->epoch = epoch;
    t->report = false;
    t->left = true;
    t->owned.count = 0;
    return fix_thread_beat(t);
}

static inline const char *fix_thread_tasks(const struct fix_thread *t)
{
    return fix_tasks_text(&t->f->arena, &t->owned);
}

/* The status codes of its last response, as digits. */
static inline const char *fix_thread_statuses(const struct fix_thread *t)
{
    ck_assert_int_ge(t->last->status_count, 0);
    const char *text = "";
    for (int32_t i = 0; i < t->last->status_count; i++) {
        text = arena_printf(&t->f->arena, "%s%d", text, t->last->status[i].status_code);
    }
    return text;
}

/* Heartbeats of all, more than a rebalance takes. */
static inline void fix_threads_settle(struct fix_thread *threads, size_t count)
{
    for (int round = 0; round < 6; round++) {
        for (size_t i = 0; i < count; i++) {
            ck_assert_int_eq(threads[i].left ? 0 : fix_thread_beat(&threads[i]), 0);
        }
    }
}

#endif
