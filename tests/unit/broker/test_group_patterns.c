/* Subscription patterns while their scans are under way. test_group_migrate.c has the failover. */
#include "tests/unit/broker/test_group_consumer_fixture.h"
#include "tests/unit/unit.h"

static const struct fix_topic LOGS[] = {
    {"logs-a", 2, 2}, {"logs-b", 3, 2}, {"t", 1, 6}, {"logs-c", 4, 1}};

/* The shard has the first three of LOGS, and scans wait for the test. */
static struct fix *start_with_held_scans(void)
{
    struct fix *f = fix_new_undelayed();
    f->config.guarded = true;
    f->holds_scans = true;
    fix_failover(f);
    fix_topics(f, LOGS, 3);
    return f;
}

static void expect_owned(struct fix_consumer *c, size_t count)
{
    ck_assert_int_eq(fix_beat(c), 0);
    ck_assert_uint_eq(c->owned_count, count);
}

static struct fix_consumer join_by_scan(struct fix *f)
{
    struct fix_consumer c = {.f = f, .id = "a", .regex = "logs-.*"};
    ck_assert_int_eq(fix_beat(&c), ERR_COORDINATOR_LOAD_IN_PROGRESS);
    ck_assert_int_eq(fix_scan_all(f), 3);
    expect_owned(&c, 4);
    return c;
}

START_TEST(an_expression_is_matched_once_for_each_name)
{
    struct fix *f = start_with_held_scans();
    struct fix_consumer c = join_by_scan(f);
    fix_topics(f, LOGS, 4);
    expect_owned(&c, 4);
    ck_assert_int_eq(fix_scan_all(f), 1);
    expect_owned(&c, 5);
    /* A name comes back with another id while the scan for its deletion is under way. */
    fix_topics(f, LOGS + 1, 3);
    expect_owned(&c, 3);
    fix_topics(f, (struct fix_topic[]){{"logs-a", 9, 7}, LOGS[1], LOGS[2], LOGS[3]}, 4);
    ck_assert_int_eq(fix_scan_all(f), 2);
    expect_owned(&c, 10);
    fix_free(f);
}
END_TEST

START_TEST(a_revoked_acl_applies_during_a_scan)
{
    struct fix *f = start_with_held_scans();
    struct fix_consumer c = join_by_scan(f);
    fix_topics(f, LOGS, 4);
    expect_owned(&c, 4);
    f->hidden = "logs-a";
    group_shard_set_image(f->shard, f->patterns.image, true);
    expect_owned(&c, 2);
    ck_assert_ptr_nonnull(f->scan);
    fix_free(f);
}
END_TEST

START_TEST(a_costly_name_fails_only_a_client_that_may_know_of_it)
{
    static const char costly[] = "prod.eu-west-1.tenant-0001.payments.events.v1";
    struct fix *f = start_with_held_scans();
    struct fix_consumer c = {.f = f, .id = "a", .regex = "(.+)+\\1|logs-.*"};
    fix_topics(f, (struct fix_topic[]){LOGS[0], {costly, 3, 1}, LOGS[3]}, 3);
    while (fix_beat(&c) == ERR_COORDINATOR_LOAD_IN_PROGRESS) {
        fix_scan_name(f);
    }
    ck_assert_int_eq(c.error, ERR_INVALID_REGULAR_EXPRESSION);
    ck_assert_msg(fix_scan_all(f) > 0, "the refusal waited for the end of the scan");
    f->hidden = costly;
    expect_owned(&c, 3);
    f->hidden = NULL;
    ck_assert_int_eq(fix_beat(&c), ERR_INVALID_REGULAR_EXPRESSION);
    fix_free(f);
}
END_TEST

START_TEST(an_expression_that_nobody_needs_ends_its_scan)
{
    struct fix *f = start_with_held_scans();
    struct fix_consumer c = join_by_scan(f);
    struct fix_consumer other = {.f = f, .id = "b", .regex = "t"};
    for (int i = 0; i < 3; i++) {
        ck_assert_int_eq(fix_beat(&other), ERR_COORDINATOR_LOAD_IN_PROGRESS);
        group_patterns_sweep(&f->patterns);
        ck_assert_uint_eq(f->patterns.by_text.count, 2);
    }
    ck_assert_int_eq(fix_depart(&c, -1), 0);
    group_patterns_sweep(&f->patterns);
    ck_assert_uint_eq(f->patterns.by_text.count, 0);
    ck_assert_int_eq(fix_scan_all(f), 1);
    fix_free(f);
}
END_TEST

UNIT_MAIN("group_patterns", an_expression_is_matched_once_for_each_name,
          a_revoked_acl_applies_during_a_scan,
          a_costly_name_fails_only_a_client_that_may_know_of_it,
          an_expression_that_nobody_needs_ends_its_scan)
