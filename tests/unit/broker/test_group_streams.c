/* Streams groups (KIP-1071). tests/e2e/test_streams_groups.py compares a group's whole life with
 * Apache Kafka's; here is what that leaves out. KAFKA-… names a regression that Kafka had. */
#include <stdio.h>

#include "broker/group/records.h"
#include "broker/group/streams/streams.h"
#include "tests/unit/broker/test_group_streams_fixture.h"
#include "tests/unit/unit.h"

#define REQUEST struct wire_streams_group_heartbeat_request

static const int64_t WEEK_MS = INT64_C(7) * 86400000;

static int send_as(struct fix_thread *t, const REQUEST *body)
{
    return fix_thread_receive(t, fix_app_send(t->f, 1, body));
}

static int commit(const struct fix_thread *t, int32_t epoch, const char *topic, int32_t partition)
{
    return fix_commit(t->f, (struct fix_commit){.who = {.member = t->id, .generation = epoch},
                                                .topic = topic,
                                                .partition = partition,
                                                .offset = 7});
}

static int txn_commit(struct fix *f, int16_t version, struct fix_who who, int32_t partition)
{
    struct wire_txn_offset_commit_request_topics_partitions p = {.partition_index = partition,
                                                                 .committed_leader_epoch = -1};
    struct wire_txn_offset_commit_request_topics t = {
        .name = slice_str("t"), .partitions = &p, .partitions_count = 1};
    struct wire_txn_offset_commit_request body = {.group_id = slice_str("g"),
                                                  .producer_id = 1,
                                                  .generation_id = who.generation,
                                                  .member_id = slice_str(who.member),
                                                  .topics = &t,
                                                  .topics_count = 1};
    const struct wire_txn_offset_commit_response *r = fix_reply(
        f, fix_send(f, WIRE_API_TXN_OFFSET_COMMIT, version, &body), WIRE_API_TXN_OFFSET_COMMIT);
    return r->topics[0].partitions[0].error_code;
}

static int delete_offset(struct fix *f, const char *topic)
{
    struct wire_offset_delete_request_topics_partitions p = {0};
    struct wire_offset_delete_request_topics t = {slice_str(topic), &p, 1};
    struct wire_offset_delete_request body = {slice_str("g"), &t, 1};
    const struct wire_offset_delete_response *r =
        fix_reply(f, fix_send(f, WIRE_API_OFFSET_DELETE, 0, &body), WIRE_API_OFFSET_DELETE);
    return r->topics[0].partitions[0].error_code;
}

static int fetch_as(const struct fix_thread *t, const char *id, int32_t epoch)
{
    struct wire_offset_fetch_request_groups rq = {
        .group_id = slice_str("g"), .member_id = slice_str(id), .member_epoch = epoch};
    struct wire_offset_fetch_response_groups r;
    group_shard_offset_fetch(t->f->shard, &rq, false, &t->f->arena, &r);
    return r.error_code;
}

/* ---- refusals ---- */

START_TEST(refused_joins_leave_nothing_behind)
{
    struct fix_app app = fix_app_new(2);
    struct fix_thread a = {app.f, .id = "a"};
    struct wire_streams_task_offset twice[] = {{slice_str("1"), 0, 1}, {slice_str("1"), 0, 2}};
    struct wire_streams_key_value *tags =
        ARENA_ARRAY(&app.f->arena, 101, struct wire_streams_key_value);
    REQUEST bad[6];
    for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
        bad[i] = fix_thread_request(&a);
    }
    bad[0].task_offsets = twice;
    bad[0].task_offsets_count = 2;
    bad[1].client_tags = tags;
    bad[1].client_tags_count = 101;
    bad[2].client_tags = &(struct wire_streams_key_value){
        slice_str("k"), slice_str(arena_printf(&app.f->arena, "%9000d", 0))};
    bad[2].client_tags_count = 1;
    bad[3].instance_id = slice_str("");
    bad[4].active_tasks = &(struct wire_streams_tasks){slice_str("0"), &(int32_t){0}, 1};
    bad[4].active_tasks_count = 1;
    bad[5].task_end_offsets_count = STREAMS_TASKS_MAX + 1;
    bad[5].task_end_offsets =
        ARENA_ARRAY(&app.f->arena, STREAMS_TASKS_MAX + 1, struct wire_streams_task_offset);
    for (int32_t i = 0; i <= STREAMS_TASKS_MAX; i++) {
        bad[5].task_end_offsets[i].partition = i;
    }
    for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
        ck_assert_int_eq(send_as(&a, &bad[i]), ERR_INVALID_REQUEST);
    }
    ck_assert_uint_eq(app.f->written_count, 0);
    ck_assert_int_eq(fix_app_describe(app.f)->error_code, ERR_GROUP_ID_NOT_FOUND);
    fix_app_free(&app);
}
END_TEST

START_TEST(a_full_group_refuses_new_members)
{
    struct fix_app app = fix_app_new(2);
    app.f->config.streams_max_size = 1;
    fix_app_failover(&app);
    struct fix_thread t[] = {{app.f, .id = "a"}, {app.f, .id = "b"}};
    ck_assert_int_eq(fix_thread_beat(&t[0]), 0);
    ck_assert_int_eq(fix_thread_beat(&t[1]), ERR_GROUP_MAX_SIZE_REACHED);
    t[0].epoch = 0;
    ck_assert_int_eq(fix_thread_beat(&t[0]), 0);
    fix_app_free(&app);
}
END_TEST

START_TEST(other_types_of_group_are_not_taken_over)
{
    struct fix_app app = fix_app_new(2);
    struct fix_thread a = {app.f, .id = "a"};
    struct fix_consumer consumer = {.f = app.f, .id = "c", .topics = {"t"}};
    const char *classic = fix_stable_member(app.f, "g");
    ck_assert_int_eq(fix_thread_beat(&a), ERR_GROUP_ID_NOT_FOUND);
    ck_assert_int_eq(fix_leave(app.f, (struct fix_who){.member = classic}), 0);
    ck_assert_int_eq(fix_thread_beat(&a), 0);
    ck_assert_int_eq(fix_beat(&consumer), ERR_GROUP_ID_NOT_FOUND);
    ck_assert_int_eq(fix_joined(app.f, fix_join_now(app.f, (struct fix_join){0}))->error_code,
                     ERR_INCONSISTENT_GROUP_PROTOCOL);
    ck_assert_int_eq(fix_heartbeat(app.f, (struct fix_who){.member = "a"}), ERR_UNKNOWN_MEMBER_ID);
    ck_assert_int_eq(fix_leave(app.f, (struct fix_who){.member = "a"}), ERR_UNKNOWN_MEMBER_ID);
    ck_assert_int_eq(fix_thread_leave(&a, -1), 0);
    ck_assert_int_eq(fix_beat(&consumer), ERR_GROUP_ID_NOT_FOUND);
    fix_app_free(&app);
}
END_TEST

/* The classic group has lost its last member, but waits: for the initial delay, or for a client
 * that was given a member id. Its timers must not fire in the group that replaces it. */
START_TEST(a_classic_group_is_replaced_during_a_rebalance)
{
    for (int way = 0; way < 4; way++) {
        struct fix_app app = fix_app_new(2);
        struct fix_thread a = {app.f, .id = "a"};
        struct fix_consumer consumer = {.f = app.f, .id = "c", .topics = {"t"}};
        bool delayed = way % 2 == 0;
        app.f->config.initial_rebalance_delay_ms = delayed ? 3000 : 0;
        fix_app_failover(&app);
        const char *classic = delayed ? fix_member_id(app.f, "g") : fix_stable_member(app.f, "g");
        fix_join_now(app.f, (struct fix_join){.member = delayed ? classic : NULL});
        ck_assert_int_eq(fix_leave(app.f, (struct fix_who){.member = classic}), 0);
        ck_assert_str_eq(fix_state(app.f, "g"), "PreparingRebalance");
        for (int beats = 0; beats < 2; beats++) {
            ck_assert_int_eq(way < 2 ? fix_thread_beat(&a) : fix_beat(&consumer), 0);
            fix_pass(app.f, 20000);
        }
        fix_app_failover(&app);
        fix_app_free(&app);
    }
}
END_TEST

/* KAFKA-19044. A task that vanished with its partition is not the member's fault. */
START_TEST(unknown_owned_tasks_are_refused)
{
    struct fix_app app = fix_app_new(2);
    struct fix_thread a = {app.f, .id = "a"};
    ck_assert_int_eq(fix_thread_beat(&a), 0);
    REQUEST body = fix_thread_request(&a);
    body.active_tasks[0].subtopology_id = slice_str("7");
    ck_assert_int_eq(send_as(&a, &body), ERR_INVALID_REQUEST);
    body = fix_thread_request(&a);
    body.active_tasks[0].partitions[0] = -1;
    ck_assert_int_eq(send_as(&a, &body), ERR_INVALID_REQUEST);
    fix_app_resize(&app, 1);
    fix_threads_settle(&a, 1);
    ck_assert_str_eq(fix_thread_tasks(&a), "a0_0 a1_0");
    fix_app_free(&app);
}
END_TEST

/* ---- topology and statuses ---- */

START_TEST(the_first_topology_stays)
{
    struct fix_app app = fix_app_new(2);
    struct fix_thread t[] = {{app.f, .id = "a"}, {app.f, .id = "b"}, {app.f, .id = "c"}};
    REQUEST body = fix_thread_request(&t[0]);
    body.topology->epoch = 1;
    ck_assert_int_eq(send_as(&t[0], &body), 0);
    ck_assert_int_eq(fix_thread_beat(&t[1]), 0);
    ck_assert_str_eq(fix_thread_statuses(&t[1]), "0");
    body = fix_thread_request(&t[2]);
    body.topology =
        fix_topology(&app.f->arena, (const struct fix_sub[]){WORD_COUNT[1], WORD_COUNT[0], {0}});
    body.topology->epoch = 1;
    ck_assert_int_eq(send_as(&t[2], &body), 0); /* the order does not matter */
    for (size_t i = 0; i < ARRAY_LEN(t); i++) {
        ck_assert_int_eq(fix_thread_leave(&t[i], -1), 0);
    }
    body.topology->subtopologies[0].state_changelog_topics_count = 0;
    ck_assert_int_eq(send_as(&t[2], &body), ERR_INVALID_REQUEST);
    struct fix_who classic = {.member = fix_stable_member(app.f, "g")};
    ck_assert_int_eq(fix_leave(app.f, classic), 0);
    ck_assert_int_eq(send_as(&t[2], &body), 0);
    fix_app_free(&app);
}
END_TEST

/* KAFKA-19730, KAFKA-19945, KAFKA-19661 */
START_TEST(a_group_waits_for_its_topics)
{
    struct fix_app app = fix_app_new(2);
    struct fix_thread a = {app.f, .id = "a"};
    fix_topics(app.f, app.topics, 1);
    ck_assert_int_eq(fix_thread_beat(&a), 0);
    ck_assert_str_eq(fix_thread_statuses(&a), "3");
    ck_assert_str_eq(fix_app_state(app.f), "NotReady");
    ck_assert_int_eq(fix_app_describe(app.f)->topology->subtopologies_count, 2);
    struct wire_create_topics_request missing;
    group_shard_missing_topics(app.f->shard, slice_str("g"), &app.f->arena, &missing);
    ck_assert_int_eq(missing.topics_count, 2);
    ck_assert_int_eq(missing.topics[1].num_partitions, 2);
    ck_assert_int_eq(missing.topics[1].replication_factor, -1);
    fix_app_resize(&app, 2);
    fix_threads_settle(&a, 1);
    ck_assert_str_eq(fix_thread_statuses(&a), "");
    fix_app_failover(&app);
    ck_assert_str_eq(fix_app_state(app.f), "Stable");
    int32_t epoch = a.epoch;
    ck_assert_int_eq(fix_thread_beat(&a), 0);
    ck_assert_int_eq(a.epoch, epoch);
    app.topics[0].partitions = 3;
    fix_topics(app.f, app.topics, 3);
    fix_threads_settle(&a, 1);
    ck_assert_str_eq(fix_thread_statuses(&a), "2");
    ck_assert_str_eq(fix_thread_tasks(&a), "");
    fix_app_free(&app);
}
END_TEST

START_TEST(large_topics_are_created_one_request_at_a_time)
{
    struct fix_app app = fix_app_new(1);
    struct fix_thread a = {app.f, .id = "a"};
    app.topics[0].partitions = 3000;
    fix_topics(app.f, app.topics, 1);
    ck_assert_int_eq(fix_thread_beat(&a), 0);
    struct wire_create_topics_request missing;
    group_shard_missing_topics(app.f->shard, slice_str("g"), &app.f->arena, &missing);
    ck_assert_int_eq(missing.topics_count, 1);
    fix_app_free(&app);
}
END_TEST

/* KAFKA-20744 */
START_TEST(missing_tags_are_reported_from_version_1)
{
    struct fix_app app = fix_app_new(2);
    struct fix_thread a = {app.f, .id = "a"};
    fix_app_set(&app, "rack.aware.assignment.tags=zone, cell");
    struct wire_streams_key_value tags[] = {{slice_str("zone"), slice_str("z")},
                                            {slice_str("cell"), slice_str("c")}};
    REQUEST body = fix_thread_request(&a);
    body.client_tags = tags;
    body.client_tags_count = 1;
    ck_assert_int_eq(fix_app_send(app.f, 0, &body)->status_count, 0);
    ck_assert_int_eq(send_as(&a, &body), 0);
    ck_assert_str_eq(fix_thread_statuses(&a), "6");
    body.client_tags_count = 2;
    ck_assert_int_eq(send_as(&a, &body), 0);
    ck_assert_str_eq(fix_thread_statuses(&a), "");
    fix_app_failover(&app);
    fix_app_free(&app);
}
END_TEST

START_TEST(a_shutdown_lasts_until_the_group_is_empty)
{
    struct fix_app app = fix_app_new(2);
    struct fix_thread t[] = {{app.f, .id = "a"}, {app.f, .id = "b"}};
    REQUEST body = fix_thread_request(&t[0]);
    body.shutdown_application = true;
    ck_assert_int_eq(send_as(&t[0], &body), 0);
    ck_assert_int_eq(fix_thread_beat(&t[1]), 0);
    ck_assert_str_eq(fix_thread_statuses(&t[1]), "4");
    fix_pass(app.f, 45000);
    ck_assert_int_eq(fix_thread_beat(&t[1]), ERR_UNKNOWN_MEMBER_ID);
    ck_assert_int_eq(fix_thread_beat(&t[1]), 0);
    ck_assert_str_eq(fix_thread_statuses(&t[1]), "");
    fix_app_free(&app);
}
END_TEST

/* ---- assignments ---- */

START_TEST(assignments_are_delayed)
{
    struct fix_app app = fix_app_new(2);
    struct fix_thread t[] = {{app.f, .id = "a"}, {app.f, .id = "b"}};
    fix_app_set(&app, "initial.rebalance.delay.ms=3000");
    fix_app_set(&app, "assignment.interval.ms=1000");
    fix_threads_settle(t, 2);
    ck_assert_int_eq(t[0].epoch, 1);
    ck_assert_str_eq(fix_thread_statuses(&t[0]), "5");
    fix_pass(app.f, 2999);
    ck_assert_str_eq(fix_app_state(app.f), "Assigning");
    fix_pass(app.f, 1);
    ck_assert_str_eq(fix_app_state(app.f), "Reconciling");
    ck_assert_int_eq(fix_thread_beat(&t[0]), 0);
    ck_assert_str_eq(fix_thread_tasks(&t[0]), "a0_0 a1_0");
    ck_assert_int_eq(fix_thread_leave(&t[1], -1), 0);
    fix_pass(app.f, 999);
    fix_app_failover(&app);
    ck_assert_int_eq(fix_thread_beat(&t[0]), 0);
    ck_assert_str_eq(fix_thread_statuses(&t[0]), "5");
    fix_pass(app.f, 1);
    ck_assert_int_eq(fix_thread_beat(&t[0]), 0);
    ck_assert_uint_eq(t[0].owned.count, 4);
    /* KAFKA-20442 */
    ck_assert_int_eq(fix_thread_leave(&t[0], -1), 0);
    fix_app_failover(&app);
    ck_assert_int_eq(fix_app_describe(app.f)->assignment_epoch,
                     fix_app_describe(app.f)->group_epoch);
    fix_app_free(&app);
}
END_TEST

/* KAFKA-20665: no response leaves the member without the task's state. */
START_TEST(roles_change_in_place)
{
    struct fix_app app = fix_app_new(2);
    struct fix_thread t[] = {{app.f, .id = "a"}, {app.f, .id = "b"}};
    fix_threads_settle(t, 2);
    fix_app_set(&app, "num.standby.replicas=1");
    fix_threads_settle(t, 2);
    ck_assert_str_eq(fix_thread_tasks(&t[1]), "a0_1 a1_1 s1_0");
    /* The targets of the two are swapped, as another assignor might do. */
    struct streams_group *sg = group_find(app.f->shard, slice_str("g"))->streams;
    struct streams_member *a = streams_member_find(sg, slice_str("a"));
    struct streams_member *b = streams_member_find(sg, slice_str("b"));
    struct streams_tasks of_a = a->target;
    a->target = b->target;
    b->target = of_a;
    sg->target_epoch = ++sg->epoch;
    static const char *const steps[] = {"s1_0 s1_1", "s1_0 s1_1", "s1_0 s1_1", "a0_0 a1_0 s1_1",
                                        "a0_1 a1_1 s1_0"};
    for (size_t i = 0; i < ARRAY_LEN(steps); i++) {
        ck_assert_int_eq(fix_thread_beat(&t[i % 2]), 0);
        ck_assert_str_eq(fix_thread_tasks(&t[i % 2]), steps[i]);
    }
    ck_assert_str_eq(fix_app_state(app.f), "Stable");
    fix_app_free(&app);
}
END_TEST

START_TEST(threads_of_a_process_never_share_a_task)
{
    struct fix_app app = fix_app_new(1);
    struct fix_thread t[] = {{app.f, .id = "a", .process = "p"},
                             {app.f, .id = "b", .process = "q"},
                             {app.f, .id = "c", .process = "q"}};
    fix_app_set(&app, "num.standby.replicas=1");
    fix_threads_settle(t, 2);
    ck_assert_str_eq(fix_thread_tasks(&t[1]), "a1_0");
    ck_assert_int_eq(fix_thread_beat(&t[2]), 0);
    struct streams_group *sg = group_find(app.f->shard, slice_str("g"))->streams;
    struct streams_member *a = streams_member_find(sg, slice_str("a"));
    struct streams_member *c = streams_member_find(sg, slice_str("c"));
    /* The task moves from b to a, and its standby to b's neighbour. */
    streams_tasks_add(&c->target, a->target.at[1]);
    a->target.at[1].role = STREAMS_ACTIVE;
    streams_member_find(sg, slice_str("b"))->target.count = 0;
    sg->target_epoch = ++sg->epoch;
    ck_assert_int_eq(fix_thread_beat(&t[1]), 0);
    ck_assert_int_eq(fix_thread_beat(&t[2]), 0);
    ck_assert_str_eq(fix_thread_tasks(&t[2]), "");
    ck_assert_int_eq(fix_thread_beat(&t[1]), 0);
    ck_assert_int_eq(fix_thread_beat(&t[2]), 0);
    ck_assert_str_eq(fix_thread_tasks(&t[2]), "s1_0");
    fix_app_free(&app);
}
END_TEST

/* KAFKA-20719 */
START_TEST(reported_offsets_guide_the_assignor)
{
    struct fix_app app = fix_app_new(2);
    struct fix_thread t[] = {{app.f, .id = "a"}, {app.f, .id = "b"}};
    fix_app_set(&app, "initial.rebalance.delay.ms=1");
    for (int32_t i = 0; i < 2; i++) {
        struct wire_streams_task_offset offsets[] = {{slice_str("1"), 1 - i, 9},
                                                     {slice_str("other"), 0, 9}};
        REQUEST body = fix_thread_request(&t[i]);
        body.task_offsets = offsets;
        body.task_offsets_count = 2;
        ck_assert_int_eq(send_as(&t[i], &body), 0);
    }
    fix_pass(app.f, 1);
    fix_threads_settle(t, 2);
    ck_assert_str_eq(fix_thread_tasks(&t[0]), "a0_1 a1_1");
    ck_assert_int_eq(fix_app_describe(app.f)->members[0].task_offsets_count, 1);
    fix_app_free(&app);
}
END_TEST

/* KAFKA-19233 */
START_TEST(lost_responses_and_fenced_members)
{
    struct fix_app app = fix_app_new(2);
    struct fix_thread t[] = {{app.f, .id = "a"}, {app.f, .id = "b"}};
    fix_threads_settle(t, 2);
    ck_assert_int_eq(fix_thread_leave(&t[1], -1), 0);
    REQUEST body = fix_thread_request(&t[0]);
    ck_assert_int_eq(fix_app_send(app.f, 1, &body)->active_tasks_count, 2);
    ck_assert_int_eq(fix_app_send(app.f, 1, &body)->error_code, ERR_FENCED_MEMBER_EPOCH);
    t[0].report = true;
    ck_assert_int_eq(fix_thread_beat(&t[0]), 0);
    ck_assert_uint_eq(t[0].owned.count, 4);
    t[0].epoch++;
    ck_assert_int_eq(fix_thread_beat(&t[0]), ERR_FENCED_MEMBER_EPOCH);
    ck_assert_int_eq(fix_thread_beat(&t[0]), 0);
    ck_assert_uint_eq(t[0].owned.count, 4);
    fix_app_free(&app);
}
END_TEST

START_TEST(a_member_that_does_not_revoke_is_removed)
{
    struct fix_app app = fix_app_new(2);
    struct fix_thread t[] = {{app.f, .id = "a"}, {app.f, .id = "b"}};
    ck_assert_int_eq(fix_thread_beat(&t[0]), 0);
    ck_assert_int_eq(fix_thread_beat(&t[1]), 0);
    REQUEST clinging = fix_thread_request(&t[0]);
    ck_assert_int_eq(fix_app_send(app.f, 1, &clinging)->error_code, 0);
    fix_app_failover(&app);
    fix_pass(app.f, 29999);
    ck_assert_int_eq(fix_app_send(app.f, 1, &clinging)->error_code, 0);
    fix_threads_settle(&t[1], 1);
    ck_assert_str_eq(fix_thread_tasks(&t[1]), "");
    fix_pass(app.f, 1);
    fix_threads_settle(&t[1], 1);
    ck_assert_uint_eq(t[1].owned.count, 4);
    fix_app_free(&app);
}
END_TEST

START_TEST(a_static_member_keeps_its_tasks_for_a_session)
{
    struct fix_app app = fix_app_new(2);
    struct fix_thread t[] = {{app.f, .id = "a"},
                             {app.f, .id = "b", .process = "p", .instance = "i"}};
    fix_threads_settle(t, 2);
    int32_t epoch = t[0].epoch;
    struct fix_thread zombie = t[1];
    ck_assert_int_eq(fix_thread_leave(&t[1], -2), 0);
    zombie.epoch = epoch;
    zombie.report = true;
    ck_assert_int_eq(fix_thread_beat(&zombie), ERR_FENCED_MEMBER_EPOCH);
    fix_app_failover(&app);
    t[1] = (struct fix_thread){app.f, .id = "c", .process = "p", .instance = "i", .host = "moved"};
    fix_threads_settle(t, 2);
    ck_assert_int_eq(t[0].epoch, epoch);
    ck_assert_str_eq(fix_thread_tasks(&t[1]), "a0_1 a1_1");
    ck_assert_int_eq(fix_thread_leave(&t[1], -2), 0);
    t[1] = (struct fix_thread){app.f, .id = "c", .process = "another", .instance = "i"};
    fix_threads_settle(t, 2);
    ck_assert_int_eq(t[0].epoch, epoch + 1);
    ck_assert_int_eq(fix_thread_leave(&t[1], -2), 0);
    fix_pass(app.f, 44999);
    fix_threads_settle(t, 2);
    ck_assert_uint_eq(t[0].owned.count, 2);
    fix_pass(app.f, 1);
    fix_threads_settle(t, 2);
    ck_assert_uint_eq(t[0].owned.count, 4);
    fix_app_free(&app);
}
END_TEST

/* ---- endpoints ---- */

/* Apache Kafka 4.4 responds with UNKNOWN_SERVER_ERROR here, and the application dies. */
START_TEST(endpoints_survive_a_missing_source_topic)
{
    struct fix_app app = fix_app_new(2);
    struct fix_thread a = {app.f, .id = "a", .host = "h"};
    fix_topics(app.f, app.topics + 1, 2);
    ck_assert_int_eq(fix_thread_beat(&a), 0);
    ck_assert_str_eq(fix_thread_statuses(&a), "1");
    ck_assert_int_eq(a.last->partitions_by_user_endpoint[0].active_partitions_count, 0);
    fix_app_resize(&app, 2);
    ck_assert_int_eq(fix_thread_beat(&a), 0);
    ck_assert_int_eq(a.last->partitions_by_user_endpoint[0].active_partitions_count, 2);
    ck_assert_int_eq(fix_thread_beat(&a), 0);
    ck_assert_int_eq(a.last->partitions_by_user_endpoint_count, -1);
    fix_app_set(&app, "assignment.interval.ms=1000"); /* it keeps its tasks for now */
    app.topics[1].partitions = 1;
    fix_topics(app.f, app.topics + 1, 2);
    ck_assert_int_eq(fix_thread_beat(&a), 0);
    ck_assert_str_eq(fix_thread_statuses(&a), "51");
    const struct wire_streams_endpoint_partitions *listed = a.last->partitions_by_user_endpoint;
    ck_assert_int_eq(listed->active_partitions_count, 1);
    ck_assert_int_eq(listed->active_partitions[0].partitions_count, 1);
    fix_app_free(&app);
}
END_TEST

/* KAFKA-20868 */
START_TEST(endpoints_list_warm_up_tasks_and_follow_members)
{
    struct fix_app app = fix_app_new(2);
    struct fix_thread t[] = {{app.f, .id = "a"}, {app.f, .id = "b", .host = "h"}};
    fix_app_set(&app, "num.standby.replicas=1");
    fix_threads_settle(t, 2);
    fix_app_failover(&app);
    struct streams_group *sg = group_find(app.f->shard, slice_str("g"))->streams;
    streams_member_find(sg, slice_str("b"))->assigned.at[2].role = STREAMS_WARMUP;
    ck_assert_int_eq(fix_thread_beat(&t[0]), 0);
    ck_assert_int_eq(t[0].last->partitions_by_user_endpoint_count, 1);
    ck_assert_int_eq(t[0].last->partitions_by_user_endpoint[0].standby_partitions_count, 1);
    ck_assert_int_eq(fix_thread_leave(&t[1], -1), 0);
    ck_assert_int_eq(fix_thread_beat(&t[0]), 0);
    ck_assert_int_eq(t[0].last->partitions_by_user_endpoint_count, 0);
    fix_app_free(&app);
}
END_TEST

/* ---- offsets ---- */

/* KAFKA-19779 */
START_TEST(commits_are_fenced_by_the_epoch_of_the_task)
{
    struct fix_app app = fix_app_new(2);
    struct fix_thread t[] = {{app.f, .id = "a"}, {app.f, .id = "b"}};
    fix_app_set(&app, "num.standby.replicas=1");
    ck_assert_int_eq(fix_thread_beat(&t[0]), 0);
    int32_t first = t[0].epoch;
    fix_threads_settle(t, 2);
    ck_assert_int_eq(commit(&t[0], first, "r", 0), 0);
    ck_assert_int_eq(commit(&t[0], first, "r", 1), ERR_STALE_MEMBER_EPOCH); /* a standby now */
    ck_assert_int_eq(commit(&t[0], first, "log", 0), ERR_STALE_MEMBER_EPOCH);
    ck_assert_int_eq(fix_thread_leave(&t[1], -1), 0);
    fix_threads_settle(t, 2);
    fix_app_failover(&app);
    /* It has the task again, but another member has had it since. */
    ck_assert_int_eq(commit(&t[0], first, "t", 1), ERR_STALE_MEMBER_EPOCH);
    ck_assert_int_eq(txn_commit(app.f, 5, (struct fix_who){NULL, "a", NULL, first}, 0), 0);
    ck_assert_int_eq(txn_commit(app.f, 5, (struct fix_who){NULL, "a", NULL, first}, 1),
                     ERR_ILLEGAL_GENERATION);
    ck_assert_int_eq(txn_commit(app.f, 6, (struct fix_who){NULL, "a", NULL, 99}, 1),
                     ERR_STALE_MEMBER_EPOCH);
    ck_assert_int_eq(txn_commit(app.f, 5, (struct fix_who){NULL, "b", NULL, first + 1}, 1),
                     ERR_UNKNOWN_MEMBER_ID);
    ck_assert_int_eq(txn_commit(app.f, 3, (struct fix_who){NULL, "", NULL, -1}, 1), 0);
    ck_assert_int_eq(fetch_as(&t[0], "a", t[0].epoch), 0);
    ck_assert_int_eq(fetch_as(&t[0], "a", first), ERR_STALE_MEMBER_EPOCH);
    ck_assert_int_eq(fetch_as(&t[0], "b", t[0].epoch), ERR_UNKNOWN_MEMBER_ID);
    fix_app_free(&app);
}
END_TEST

/* KAFKA-19372 */
START_TEST(offsets_are_guarded_while_there_are_members)
{
    struct fix_app app = fix_app_new(2);
    struct fix_thread a = {app.f, .id = "a"};
    fix_app_set(&app, "session.timeout.ms=2000000000");
    ck_assert_int_eq(fix_thread_beat(&a), 0);
    static const char *const topics[] = {"t", "r", "log"};
    for (size_t i = 0; i < ARRAY_LEN(topics); i++) {
        ck_assert_int_eq(commit(&a, a.epoch, topics[i], 0), 0);
    }
    ck_assert_int_eq(delete_offset(app.f, "r"), ERR_GROUP_SUBSCRIBED_TO_TOPIC);
    fix_pass(app.f, WEEK_MS + 600000);
    ck_assert_int_eq(fix_fetch(app.f, "g", "t", 0, false), 7);
    ck_assert_int_eq(fix_fetch(app.f, "g", "log", 0, false), -1);
    ck_assert_int_eq(fix_thread_leave(&a, -1), 0);
    ck_assert_int_eq(delete_offset(app.f, "r"), 0);
    fix_pass(app.f, 600000);
    ck_assert_int_eq(fix_app_describe(app.f)->error_code, ERR_GROUP_ID_NOT_FOUND);
    fix_app_failover(&app);
    fix_app_free(&app);
}
END_TEST

/* KAFKA-20254: compaction can put the offsets before all records of the group. */
START_TEST(offsets_stay_when_the_protocol_changes)
{
    struct fix_app app = fix_app_new(2);
    struct fix_who classic = {.member = fix_stable_member(app.f, "g"), .generation = 1};
    ck_assert_int_eq(fix_commit(app.f, (struct fix_commit){.who = classic, .offset = 5}), 0);
    ck_assert_int_eq(fix_leave(app.f, classic), 0);
    for (int round = 0; round < 2; round++) {
        struct fix_thread a = {app.f, .id = "a"};
        fix_threads_settle(&a, 1);
        for (app.f->compacted = 30; app.f->compacted > 0; app.f->compacted--) {
            fix_app_failover(&app);
        }
        ck_assert_str_eq(fix_app_state(app.f), "Stable");
        ck_assert_int_eq(fix_thread_leave(&a, -1), 0);
        classic.member = fix_stable_member(app.f, "g");
        for (app.f->compacted = 30; app.f->compacted > 0; app.f->compacted--) {
            fix_app_failover(&app);
        }
        ck_assert_str_eq(fix_state(app.f, "g"), "Stable");
        ck_assert_int_eq(fix_leave(app.f, classic), 0);
    }
    ck_assert_int_eq(fix_fetch(app.f, "g", "t", 0, false), 5);
    fix_app_free(&app);
}
END_TEST

/* ---- logs of Apache Kafka ---- */

static struct slice from_hex(struct arena *arena, const char *hex)
{
    size_t len = strlen(hex) / 2;
    uint8_t *bytes = arena_alloc(arena, len + 1);
    for (size_t i = 0; i < len; i++) {
        bytes[i] = (uint8_t)strtol((const char[]){hex[2 * i], hex[2 * i + 1], 0}, NULL, 16);
    }
    return hex[0] == '-' ? SLICE_NULL : slice_of(bytes, len);
}

static size_t read_kafkas_log(struct fix *f)
{
    FILE *file = fopen("tests/golden/streams-group.txt", "r");
    ck_assert_ptr_nonnull(file);
    char line[4096];
    char key[128];
    char value[1024];
    size_t count = 0;
    while (fgets(line, sizeof line, file) != NULL) {
        if (sscanf(line, "record %127s %1023s", key, value) == 2) {
            f->written[count++] = (struct fix_record){from_hex(&f->arena, key),
                                                      from_hex(&f->arena, value), -1, UUID_ZERO};
        }
    }
    fclose(file);
    return count;
}

/* What we would write for the loaded group is what Kafka has last written under each key. */
static void check_same_records(struct fix *f, const struct group *g)
{
    struct group_pending_append *p = group_append_new(f->shard);
    streams_record_all(g, p);
    for (size_t i = 0; i < p->effect.records_count; i++) {
        size_t at = f->written_count;
        while (slice_cmp(f->written[--at].key, p->effect.records[i].key) != 0) {
            ck_assert_uint_gt(at, 0);
        }
        ck_assert(slice_cmp(f->written[at].value, p->effect.records[i].value) == 0);
    }
    group_append_free(p);
}

START_TEST(kafkas_records_are_loaded_and_written_alike)
{
    struct fix *f = fix_raw();
    size_t total = read_kafkas_log(f);
    /* Some ends of Kafka's batches: not ready, stable, revoking, a static member away, replaced,
     * alone, empty, deleted. */
    const size_t ends[] = {6, 13, 20, 23, 31, 38, 43, total};
    static const char *const states[] = {"NotReady", "Stable", "Reconciling", "Reconciling",
                                         "Stable",   "Stable", "Empty"};
    for (size_t i = 0; i < ARRAY_LEN(ends); i++) {
        for (f->compacted = 0; f->compacted < 20; f->compacted++) {
            f->written_count = ends[i];
            fix_start(f);
            const struct group *g = group_find(f->shard, slice_str("life"));
            ck_assert_int_eq(g == NULL, ends[i] == total);
            if (g != NULL) {
                ck_assert_str_eq(streams_group_state(g->streams), states[i]);
                check_same_records(f, g);
            }
            fix_stop(f);
        }
    }
    fix_free(f);
}
END_TEST

/* An older release wrote no epochs for tasks, and a later one may write other states. */
START_TEST(records_of_other_releases_are_loaded)
{
    struct fix_app app = fix_app_new(1);
    struct fix_thread a = {app.f, .id = "a"};
    fix_threads_settle(&a, 1);
    struct wire_streams_held_tasks tasks = {slice_str("0"), &(int32_t){0}, 1, NULL, 0};
    struct wire_streams_group_current_member_assignment_value v = {
        .member_epoch = a.epoch, .state = 99, .active_tasks = &tasks, .active_tasks_count = 1};
    app.f->written[app.f->written_count++] = (struct fix_record){
        group_records_typed_key(STREAMS_KEY_CURRENT, slice_str("g"), slice_str("a"), &app.f->arena),
        group_records_encode(&wire_msg_streams_group_current_member_assignment_value, 0, &v,
                             &app.f->arena),
        -1, UUID_ZERO};
    fix_failover(app.f);
    fix_app_resize(&app, 1);
    ck_assert_int_eq(commit(&a, a.epoch - 1, "t", 0), ERR_STALE_MEMBER_EPOCH);
    ck_assert_int_eq(fix_thread_beat(&a), ERR_FENCED_MEMBER_EPOCH);
    fix_threads_settle(&a, 1);
    ck_assert_str_eq(fix_thread_tasks(&a), "a0_0 a1_0");
    /* Damage that leaves the group without its topology is repaired by the next join. */
    app.f->written[app.f->written_count++] = (struct fix_record){
        group_records_typed_key(STREAMS_KEY_TOPOLOGY, slice_str("g"), SLICE_NULL, &app.f->arena),
        SLICE_NULL, -1, UUID_ZERO};
    fix_failover(app.f);
    fix_app_resize(&app, 1);
    ck_assert_str_eq(fix_app_state(app.f), "NotReady");
    ck_assert_int_eq(fix_thread_beat(&a), ERR_FENCED_MEMBER_EPOCH);
    fix_threads_settle(&a, 1);
    ck_assert_str_eq(fix_app_state(app.f), "Stable");
    fix_app_free(&app);
}
END_TEST

/* Release cf807b4 skipped the records of a streams group, and gave its id to another group. */
START_TEST(a_later_group_displaces_a_skipped_one)
{
    for (int is_classic = 0; is_classic < 2; is_classic++) {
        struct fix_app app = fix_app_new(2);
        struct fix *f = app.f;
        struct fix_thread old = {f, .id = "old"};
        struct fix_consumer consumer = {.f = f, .id = "c", .topics = {"t"}};
        fix_threads_settle(&old, 1);
        size_t skipped = fix_skip_log(f);
        fix_app_resize(&app, 2);
        struct fix_who classic = {.member = is_classic ? fix_stable_member(f, "g") : NULL,
                                  .generation = 1};
        fix_settle_consumers(&consumer, !is_classic);
        size_t later = f->written_count;
        memset(f->lost, 0, skipped * sizeof *f->lost);
        fix_app_failover(&app);
        ck_assert(fix_are_deleted(f, skipped));
        ck_assert_int_eq(is_classic ? fix_heartbeat(f, classic) : fix_beat(&consumer), 0);
        ck_assert_int_eq(is_classic ? fix_leave(f, classic) : fix_depart(&consumer, -1), 0);

        /* A new streams group reuses keys of the old one, whose first tombstones were lost. */
        for (size_t i = later; i < f->written_count; i++) {
            f->lost[i] = load_u16(f->written[i].key.data) >= STREAMS_KEY_GROUP;
        }
        struct fix_thread a = {f, .id = "a"};
        if (is_classic) {
            fix_threads_settle(&a, 1);
            fix_app_failover(&app);
            size_t written = f->written_count;
            fix_app_failover(&app);
            ck_assert_uint_eq(f->written_count, written);
            ck_assert_str_eq(fix_app_state(f), "Stable");
        }
        fix_app_free(&app);
    }
}
END_TEST

int main(void)
{
    const TTest *const tests[] = {refused_joins_leave_nothing_behind,
                                  a_full_group_refuses_new_members,
                                  other_types_of_group_are_not_taken_over,
                                  a_classic_group_is_replaced_during_a_rebalance,
                                  unknown_owned_tasks_are_refused,
                                  the_first_topology_stays,
                                  a_group_waits_for_its_topics,
                                  large_topics_are_created_one_request_at_a_time,
                                  missing_tags_are_reported_from_version_1,
                                  a_shutdown_lasts_until_the_group_is_empty,
                                  assignments_are_delayed,
                                  roles_change_in_place,
                                  threads_of_a_process_never_share_a_task,
                                  reported_offsets_guide_the_assignor,
                                  lost_responses_and_fenced_members,
                                  a_member_that_does_not_revoke_is_removed,
                                  a_static_member_keeps_its_tasks_for_a_session,
                                  endpoints_survive_a_missing_source_topic,
                                  endpoints_list_warm_up_tasks_and_follow_members,
                                  commits_are_fenced_by_the_epoch_of_the_task,
                                  offsets_are_guarded_while_there_are_members,
                                  offsets_stay_when_the_protocol_changes,
                                  kafkas_records_are_loaded_and_written_alike,
                                  records_of_other_releases_are_loaded,
                                  a_later_group_displaces_a_skipped_one};
    TCase *tc = tcase_create("streams groups");
    unit_add(tc, tests, ARRAY_LEN(tests), 0);
    return fix_run(tc);
}
