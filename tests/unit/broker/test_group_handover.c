/* What outlasts a member: the next coordinator knows that it has gone, and the next owner of its
 * partitions gets its last commit. */
#include "tests/unit/broker/test_group_consumer_fixture.h"

enum { MEMBERS = 4 };

static struct fix_who who[MEMBERS];

static size_t rejoin(struct fix *f, size_t i)
{
    return fix_join_now(f, (struct fix_join){.member = who[i].member, .instance = who[i].instance});
}

/* A stable group, whose first member leads and whose last one is static. */
static struct fix *start(void)
{
    struct fix *f = fix_raw();
    size_t joins[MEMBERS];
    f->config.initial_rebalance_delay_ms = 1000;
    fix_start(f);
    for (size_t i = 0; i < MEMBERS; i++) {
        who[i] = i + 1 < MEMBERS ? (struct fix_who){.member = fix_member_id(f, "g")}
                                 : (struct fix_who){.instance = "static"};
        joins[i] = rejoin(f, i);
    }
    fix_pass(f, 2000);
    for (size_t i = 0; i < MEMBERS; i++) {
        who[i].member = fix_str(f, fix_joined(f, joins[i])->member_id);
        who[i].generation = 1;
        fix_sync(f, who[i], NULL);
    }
    ck_assert_str_eq(fix_state(f, "g"), "Stable");
    return f;
}

/* All but the first `gone` members join again, and must wait for nobody else. */
static void complete_without(struct fix *f, size_t gone)
{
    size_t last = 0;
    for (size_t i = gone; i < MEMBERS; i++) {
        last = rejoin(f, i);
    }
    ck_assert_ptr_nonnull(fix_joined(f, last));
    ck_assert_int_eq(fix_joined(f, last)->error_code, ERR_NONE);
    for (size_t i = gone; i < MEMBERS; i++) {
        who[i].generation = fix_joined(f, last)->generation_id;
    }
}

static void sync_without(struct fix *f, size_t gone)
{
    for (size_t i = gone; i < MEMBERS; i++) {
        fix_sync(f, who[i], NULL);
    }
}

START_TEST(the_first_rebalance_writes_no_removal)
{
    struct fix *f = fix_raw();
    f->config.initial_rebalance_delay_ms = 1000;
    fix_start(f);
    fix_join_now(f, (struct fix_join){.instance = "a"});
    fix_join_now(f, (struct fix_join){.instance = "b"});
    fix_join_now(f, (struct fix_join){.instance = "b"});
    ck_assert_int_eq(fix_leave(f, (struct fix_who){.member = "", .instance = "b"}), ERR_NONE);
    ck_assert_uint_eq(f->written_count, 0);
    fix_free(f);
}
END_TEST

START_TEST(no_removal_is_written_while_kafka_may_load_it)
{
    struct fix *f = start();
    size_t before = f->written_count;
    fix_topics(f, NULL, 0); /* that image has no feature which ends the way back */
    fix_leave(f, who[0]);
    ck_assert_uint_eq(f->written_count, before);
    fix_free(f);
}
END_TEST

START_TEST(the_next_coordinator_does_not_wait_for_a_removed_member)
{
    struct fix *f = start();
    if (_i == 0) {
        fix_leave(f, who[0]);
    }
    for (int second = 0; _i == 1 && second < 11; second++) {
        for (size_t i = 1; i < MEMBERS; i++) {
            fix_heartbeat(f, who[i]);
        }
        fix_pass(f, 1000);
    }
    fix_failover(f);
    fix_failover(f);
    ck_assert_int_eq(fix_heartbeat(f, who[1]), ERR_REBALANCE_IN_PROGRESS);
    complete_without(f, 1);
    sync_without(f, 1);
    fix_failover(f);
    ck_assert_str_eq(fix_state(f, "g"), "Stable");
    fix_free(f);
}
END_TEST

/* It leaves, or its rebalance timeout ends. No assignment follows. */
START_TEST(nor_for_one_whose_removal_ends_the_join_phase)
{
    struct fix *f = start();
    fix_join_now(f, (struct fix_join){.version = 3});
    for (size_t i = 1; i < MEMBERS; i++) {
        rejoin(f, i);
    }
    if (_i == 0) {
        fix_leave(f, who[0]);
    }
    for (int second = 0; _i == 1 && second < 60; second++) {
        fix_heartbeat(f, who[0]);
        fix_pass(f, 1000);
    }
    ck_assert_str_eq(fix_state(f, "g"), "CompletingRebalance");
    fix_failover(f);
    ck_assert_int_eq(fix_heartbeat(f, who[0]), ERR_UNKNOWN_MEMBER_ID);
    complete_without(f, 1);
    sync_without(f, 1);
    fix_failover(f);
    ck_assert_str_eq(fix_state(f, "g"), "Stable");
    fix_free(f);
}
END_TEST

START_TEST(nor_for_one_that_may_not_know_its_id)
{
    struct fix *f = start();
    fix_join_now(f, (struct fix_join){.version = 3});
    fix_leave(f, who[0]);
    fix_failover(f);
    complete_without(f, 1);
    fix_free(f);
}
END_TEST

START_TEST(one_removal_is_in_flight)
{
    struct fix *f = start();
    size_t before = f->written_count;
    f->hold = true;
    for (size_t i = 0; i < 3; i++) {
        fix_leave(f, who[i]);
    }
    ck_assert_uint_eq(f->written_count, before + 1);
    fix_decide(f, ERR_NONE);
    fix_decide(f, ERR_NONE);
    ck_assert_uint_eq(f->written_count, before + 2);
    fix_failover(f);
    complete_without(f, 3);
    fix_free(f);
}
END_TEST

START_TEST(a_deferred_removal_ends_with_the_join_phase)
{
    struct fix *f = start();
    size_t before = f->written_count;
    f->hold = true;
    fix_leave(f, who[0]);
    fix_leave(f, who[1]);
    complete_without(f, 2);
    fix_decide(f, ERR_NONE);
    ck_assert_uint_eq(f->written_count, before + 1);
    sync_without(f, 2);
    fix_decide(f, ERR_NONE);
    fix_failover(f);
    ck_assert_str_eq(fix_state(f, "g"), "Stable");
    fix_free(f);
}
END_TEST

START_TEST(a_static_member_restarts_without_a_rebalance)
{
    struct fix *f = start();
    fix_leave(f, who[0]);
    complete_without(f, 1);
    sync_without(f, 1);
    size_t join = fix_join_now(f, (struct fix_join){.instance = "static"});
    ck_assert_int_eq(fix_joined(f, join)->generation_id, who[1].generation);
    fix_failover(f);
    ck_assert_int_eq(fix_heartbeat(f, who[1]), ERR_NONE);
    fix_free(f);
}
END_TEST

/* ---- the initial delay ---- */

/* Two members join, and leave once they have a generation. */
static int64_t first_rebalance_ms(struct fix *f, const char *group)
{
    int64_t began_ms = f->now.mono_ms;
    size_t first = fix_join_now(f, (struct fix_join){.group = group, .instance = "a"});
    size_t second = fix_join_now(f, (struct fix_join){.group = group, .instance = "b"});
    while (fix_joined(f, first) == NULL) {
        fix_pass(f, 100);
    }
    fix_leave(f, (struct fix_who){.group = group, .member = "", .instance = "a"});
    ck_assert_ptr_nonnull(fix_joined(f, second));
    fix_leave(f, (struct fix_who){.group = group, .member = "", .instance = "b"});
    return f->now.mono_ms - began_ms;
}

START_TEST(the_initial_delay_counts_from_the_load)
{
    static const struct {
        int64_t after_ms;
        int64_t waits_ms;
    } JOINS[] = {{0, 3000}, {1000, 2000}, {9000, 0}, {10000, 6000}}; /* a session is 10 s */
    struct fix *f = fix_raw();
    f->config.initial_rebalance_delay_ms = 3000;
    fix_start(f);
    ck_assert_int_eq(first_rebalance_ms(f, "g"), 6000);
    for (size_t i = 0; i < ARRAY_LEN(JOINS); i++) {
        fix_failover(f);
        fix_pass(f, JOINS[i].after_ms);
        ck_assert_int_eq(first_rebalance_ms(f, "g"), JOINS[i].waits_ms);
        ck_assert_int_eq(first_rebalance_ms(f, "g"), 6000);
    }
    fix_failover(f);
    ck_assert_int_eq(first_rebalance_ms(f, "new"), 6000);
    fix_free(f);
}
END_TEST

/* ---- the last commit ---- */

/* Commits the open appends one by one, until the request has its response. */
static void await(struct fix *f, size_t token)
{
    for (size_t i = 0; f->replies[token] == NULL; i++) {
        ck_assert_uint_lt(i, f->appends_count);
        if (f->appends[i].open) {
            fix_settle(f, &f->appends[i], ERR_NONE);
        }
    }
}

static void commit_twice(struct fix *f, struct fix_who owner)
{
    ck_assert_int_eq(fix_commit(f, (struct fix_commit){.who = owner, .offset = 1}), ERR_NONE);
    f->hold = true;
    fix_commit_send(f, (struct fix_commit){.who = owner, .offset = 2});
    ck_assert_int_eq(fix_fetch(f, "g", "t", 0, true), 1);
}

START_TEST(a_classic_successor_gets_the_last_commit)
{
    struct fix *f = start();
    commit_twice(f, who[_i == 0 ? 0 : MEMBERS - 1]);
    if (_i == 0) {
        fix_leave(f, who[0]);
        complete_without(f, 1);
        sync_without(f, 1);
    } else {
        fix_join_now(f, (struct fix_join){.instance = "static"});
    }
    await(f, f->tokens - 1);
    ck_assert_int_eq(fix_fetch(f, "g", "t", 0, true), 2);
    fix_free(f);
}
END_TEST

START_TEST(a_successor_in_a_consumer_group_gets_the_last_commit)
{
    struct fix *f = fix_new_undelayed();
    struct fix_consumer c[] = {{.f = f, .id = "a", .topics = {"t"}},
                               {.f = f, .id = "b", .topics = {"t"}}};
    fix_topics(f, &(struct fix_topic){"t", 1, 1}, 1);
    fix_settle_consumers(c, 2);
    ck_assert_uint_eq(c[0].owned_count, 1);
    commit_twice(f, (struct fix_who){.member = "a", .generation = c[0].epoch});
    c[0].epoch = -1;
    fix_beat_send(&c[0]);
    size_t beat = fix_beat_send(&c[1]);
    await(f, beat);
    fix_beat_answer(&c[1], beat);
    ck_assert_uint_eq(c[1].owned_count, 1);
    ck_assert_int_eq(fix_fetch(f, "g", "t", 0, true), 2);
    fix_free(f);
}
END_TEST

int main(void)
{
    TCase *tc = tcase_create("handover");
    tcase_add_test(tc, the_first_rebalance_writes_no_removal);
    tcase_add_test(tc, no_removal_is_written_while_kafka_may_load_it);
    tcase_add_loop_test(tc, the_next_coordinator_does_not_wait_for_a_removed_member, 0, 2);
    tcase_add_loop_test(tc, nor_for_one_whose_removal_ends_the_join_phase, 0, 2);
    tcase_add_test(tc, nor_for_one_that_may_not_know_its_id);
    tcase_add_test(tc, one_removal_is_in_flight);
    tcase_add_test(tc, a_deferred_removal_ends_with_the_join_phase);
    tcase_add_test(tc, a_static_member_restarts_without_a_rebalance);
    tcase_add_test(tc, the_initial_delay_counts_from_the_load);
    tcase_add_loop_test(tc, a_classic_successor_gets_the_last_commit, 0, 2);
    tcase_add_test(tc, a_successor_in_a_consumer_group_gets_the_last_commit);
    return fix_run(tc);
}
