/* What retention.ms and retention.bytes delete of a hosted partition, and what they leave. */
#include <stdio.h>

#include "broker/clock.h"
#include "broker/replica/log/flush.h"
#include "broker/replica/log/trim.h"
#include "proto/kafka/cluster_time.h"
#include "tests/unit/broker/test_replica_fixture.h"
#include "tests/unit/unit.h"

enum { SEGMENTS = 3, RECORDS = 3 /* in each */ };

static void set(struct replica_fixture *f, const char *pair)
{
    struct buf message = {0};
    ck_assert_int_eq(settings_set_pair(f->settings, pair, &message), ERR_NONE);
    buf_fini(&message);
}

static void roll(struct replica_fixture *f)
{
    ck_assert_int_eq(store_log_roll(f->r->log, net_wall_ms(f->broker.loop)), ERR_NONE);
}

/* A follower whose leader says that everything is committed. The records are from 1970. */
static void follow(struct replica_fixture *f, const char *setting)
{
    fixture_start(f, FIXTURE_OTHER, setting);
    for (int i = 0; i < SEGMENTS; i++) {
        fixture_replicate(f, (int64_t)i * RECORDS, RECORDS, 0);
        fixture_settle(f);
        if (i + 1 < SEGMENTS) {
            roll(f);
        }
    }
    ck_assert_uint_eq(store_log_segment_count(f->r->log), SEGMENTS);
    ck_assert_int_eq(f->r->part.high_watermark, SEGMENTS * RECORDS);
}

static void assert_start(const struct replica_fixture *f, int64_t offset)
{
    ck_assert_int_eq(store_log_start_offset(f->r->log), offset);
    ck_assert_int_eq(f->r->part.log_start_offset, offset);
    ck_assert_int_eq(store_log_end_offset(f->r->log), SEGMENTS * RECORDS);
}

/* The active segment goes as well: the log is empty then, and goes on where it was. */
START_TEST(what_is_too_old_goes)
{
    struct replica_fixture f;
    follow(&f, NULL);
    fixture_take_over(&f);
    replica_retain(f.r);
    wait_for_writes(f.r);
    assert_start(&f, SEGMENTS * RECORDS);
    replica_retain(f.r);
    wait_for_writes(f.r);
    assert_start(&f, SEGMENTS * RECORDS);
    int64_t offset;
    ck_assert_int_eq(fixture_produce(&f, SEGMENTS * RECORDS, RECORDS, &offset), ERR_NONE);
    ck_assert_int_eq(f.r->part.log_end_offset, (SEGMENTS + 1) * RECORDS);
    fixture_stop(&f);
}
END_TEST

START_TEST(neither_a_follower_nor_a_leader_in_doubt_applies_retention)
{
    struct replica_fixture f;
    follow(&f, "log.retention.bytes=1");
    replica_retain(f.r);
    assert_start(&f, 0);
    fixture_take_over(&f);
    f.broker.session_until_ms = net_now_ms(f.broker.loop);
    replica_retain(f.r);
    assert_start(&f, 0);
    fixture_stop(&f);
}
END_TEST

/* The controllers of Apache Kafka and of releases before 0.3.0 offer no time. */
START_TEST(retention_by_time_waits_until_the_controller_offers_a_time_or_none)
{
    struct replica_fixture f;
    follow(&f, NULL);
    fixture_take_over(&f);
    f.broker.clock = broker_clock_new(&f.broker);
    broker_clock_note(&f.broker, (struct wire_cluster_time){.median_ms = WIRE_TIME_PENDING});
    replica_retain(f.r);
    assert_start(&f, 0);
    broker_clock_note(&f.broker, (struct wire_cluster_time){.median_ms = WIRE_TIME_NONE});
    replica_retain(f.r);
    wait_for_writes(f.r);
    assert_start(&f, SEGMENTS * RECORDS);
    fixture_stop(&f);
    broker_clock_free(f.broker.clock);
}
END_TEST

START_TEST(what_is_too_much_goes)
{
    struct replica_fixture f;
    follow(&f, "log.retention.ms=-1");
    fixture_take_over(&f);
    replica_retain(f.r);
    wait_for_writes(f.r);
    assert_start(&f, 0);
    /* One byte less than all is not a whole segment too much. */
    char pair[64];
    uint64_t size = store_log_size(f.r->log);
    snprintf(pair, sizeof pair, "log.retention.bytes=%" PRIu64, size - 1);
    set(&f, pair);
    replica_retain(f.r);
    wait_for_writes(f.r);
    assert_start(&f, 0);
    snprintf(pair, sizeof pair, "log.retention.bytes=%" PRIu64, size - size / SEGMENTS);
    set(&f, pair);
    replica_retain(f.r);
    wait_for_writes(f.r);
    assert_start(&f, RECORDS);
    fixture_stop(&f);
}
END_TEST

/* Both replicas are in sync and the other one has nothing yet. */
START_TEST(what_is_not_committed_stays)
{
    struct replica_fixture f;
    int64_t offset;
    fixture_start(&f, FIXTURE_ME, NULL);
    ck_assert_int_eq(fixture_produce(&f, 0, RECORDS, &offset), ERR_NONE);
    roll(&f);
    replica_retain(f.r);
    wait_for_writes(f.r);
    ck_assert_int_eq(store_log_start_offset(f.r->log), 0);
    fixture_stop(&f);
}
END_TEST

START_TEST(compacted_topics_keep_their_keys)
{
    struct replica_fixture f;
    follow(&f, "log.cleanup.policy=compact");
    fixture_take_over(&f);
    replica_retain(f.r);
    wait_for_writes(f.r);
    assert_start(&f, 0);
    /* KAFKA-7400: what is below the start of the log goes all the same. */
    ck_assert_int_eq(replica_follow_start(f.r, RECORDS + 1), ERR_NONE);
    ck_assert_uint_eq(store_log_segment_count(f.r->log), SEGMENTS - 1);
    fixture_stop(&f);
}
END_TEST

/* A follower frees its active segment once the leader has deleted all of its records. */
START_TEST(the_broker_looks_again_and_again)
{
    struct replica_fixture f;
    fixture_start(&f, FIXTURE_OTHER, "log.retention.check.interval.ms=1");
    replicas_retention_stop(&f.broker);
    set(&f, "log.initial.task.delay.ms=0");
    replicas_retention_start(&f.broker);
    for (int64_t end = 0; end < SEGMENTS * RECORDS; end += RECORDS) {
        fixture_replicate(&f, end, RECORDS, end + RECORDS);
        FIXTURE_UNTIL(&f, store_log_size(f.r->log) == 0);
        ck_assert_int_eq(store_log_base_offset(f.r->log), end + RECORDS);
    }
    fixture_stop(&f);
}
END_TEST

enum { MANY = 2 * REPLICA_REMOVALS_MAX + 10 };

static void follow_many(struct replica_fixture *f, const char *setting)
{
    fixture_start(f, FIXTURE_OTHER, setting);
    for (int i = 0; i < MANY; i++) {
        fixture_replicate(f, i, 1, 0);
        ck_assert_int_eq(store_log_roll(f->r->log, 0), ERR_NONE);
        fixture_settle(f);
    }
}

/* The check interval is five minutes: the rest must not wait for it. */
static void assert_removed_in_steps(struct replica_fixture *f)
{
    uint32_t count = MANY + 1;
    int64_t deadline_ms = net_now_ms(f->broker.loop) + 20000;
    while (count > 1) {
        ck_assert_uint_le(count - store_log_segment_count(f->r->log), REPLICA_REMOVALS_MAX);
        ck_assert_int_lt(net_now_ms(f->broker.loop), deadline_ms);
        count = store_log_segment_count(f->r->log);
        net_loop_step(f->broker.loop, 10);
    }
    ck_assert_int_eq(f->r->part.log_start_offset, MANY);
}

START_TEST(many_expired_segments_go_a_few_at_a_time)
{
    struct replica_fixture f;
    follow_many(&f, NULL);
    fixture_take_over(&f);
    replica_retain(f.r);
    wait_for_writes(f.r);
    assert_removed_in_steps(&f);
    fixture_stop(&f);
}
END_TEST

START_TEST(the_log_start_moves_at_once_and_its_segments_follow)
{
    struct replica_fixture f;
    follow_many(&f, "log.retention.ms=-1");
    ck_assert_int_eq(replica_follow_start(f.r, MANY), ERR_NONE);
    ck_assert_int_eq(f.r->part.log_start_offset, MANY);
    assert_removed_in_steps(&f);
    fixture_stop(&f);
}
END_TEST

START_TEST(a_very_long_flush_interval_does_not_postpone_an_earlier_flush)
{
    struct replica_fixture f;
    follow(&f, NULL);
    replica_flush_soon(f.r, 0);
    int64_t due_ms = net_timer_due_ms(&f.r->flush.timer);
    replica_flush_soon(f.r, INT64_MAX - 1);
    ck_assert_int_eq(net_timer_due_ms(&f.r->flush.timer), due_ms);
    fixture_stop(&f);
}
END_TEST

START_TEST(closed_segments_go_though_there_is_no_space_for_a_new_one)
{
    struct replica_fixture f;
    follow(&f, NULL);
    fixture_take_over(&f);
    sim_disk_set_rule(f.disk, SIM_OP_WRITE | SIM_OP_OPEN | SIM_OP_RENAME, 0, ERR_NO_SPACE,
                      SIM_FOR_EVER);
    replica_retain(f.r);
    wait_for_writes(f.r);
    assert_start(&f, (SEGMENTS - 1) * RECORDS);
    ck_assert(!store_fs_exists(f.broker.fs, "/data/t-0/00000000000000000000.log"));
    ck_assert(replica_is_online(f.r));
    sim_disk_heal(f.disk);
    replica_retain(f.r);
    wait_for_writes(f.r);
    assert_start(&f, SEGMENTS * RECORDS);
    fixture_stop(&f);
}
END_TEST

START_TEST(a_trim_ends_at_the_high_watermark_and_needs_the_delete_policy)
{
    enum { COMMITTED = SEGMENTS * RECORDS };
    struct replica_fixture f;
    int64_t offset;
    follow(&f, "log.retention.ms=-1");
    fixture_take_over(&f);
    ck_assert_int_eq(fixture_produce(&f, COMMITTED, RECORDS, &offset), ERR_NONE);
    fixture_settle(&f);
    offset = COMMITTED + 1;
    ck_assert_int_eq(replica_trim(f.r, &offset), ERR_OFFSET_OUT_OF_RANGE);
    f.r->config.delete = false;
    offset = REPLICA_TRIM_TO_HIGH_WATERMARK;
    ck_assert_int_eq(replica_trim(f.r, &offset), ERR_POLICY_VIOLATION);
    ck_assert_int_eq(store_log_start_offset(f.r->log), 0);
    f.r->config.delete = true;
    ck_assert_int_eq(replica_trim(f.r, &offset), ERR_NONE);
    ck_assert_int_eq(offset, COMMITTED);
    ck_assert_int_eq(store_log_start_offset(f.r->log), COMMITTED);
    ck_assert_int_eq(store_log_end_offset(f.r->log), COMMITTED + RECORDS);
    fixture_stop(&f);
}
END_TEST

UNIT_MAIN("retention", what_is_too_old_goes,
          neither_a_follower_nor_a_leader_in_doubt_applies_retention,
          retention_by_time_waits_until_the_controller_offers_a_time_or_none, what_is_too_much_goes,
          what_is_not_committed_stays, compacted_topics_keep_their_keys,
          the_broker_looks_again_and_again, many_expired_segments_go_a_few_at_a_time,
          the_log_start_moves_at_once_and_its_segments_follow,
          a_very_long_flush_interval_does_not_postpone_an_earlier_flush,
          closed_segments_go_though_there_is_no_space_for_a_new_one,
          a_trim_ends_at_the_high_watermark_and_needs_the_delete_policy)
