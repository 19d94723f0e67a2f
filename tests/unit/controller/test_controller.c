/* Decide, append, answer at commit: the controller over a log in memory. */
#include "base/mem.h"
#include "controller/batches.h"
#include "tests/unit/controller/fake_log.h"

START_TEST(a_standby_refuses_and_replays)
{
    struct fake_log log;
    struct settings *settings;
    struct op o = {.feature = "f", .level = 3, .records = 1};
    set_up(&log, &settings);
    submit(log.controller, &o);
    ck_assert_int_eq(o.calls, 1);
    ck_assert_int_eq(o.result, ERR_NOT_CONTROLLER);
    struct buf value = {0};
    struct metadata_record record = {.type = METADATA_RECORD_FEATURE_LEVEL,
                                     .feature_level = {slice_str("f"), 9}};
    metadata_record_encode(&record, &value);
    struct slice values = buf_slice(&value);
    controller_on_commit(
        log.controller,
        &(struct node_batch){
            .base_offset = 0, .last_offset = 0, .epoch = 1, .record_values = &values, .count = 1});
    ck_assert_int_eq(LEVEL(controller_committed(log.controller)), 9);
    values = slice_str("garbage");
    controller_on_commit(
        log.controller,
        &(struct node_batch){
            .base_offset = 1, .last_offset = 1, .epoch = 1, .record_values = &values, .count = 1});
    ck_assert_int_eq(log.failed, 1);
    values = buf_slice(&value); /* what comes after is not applied to half a state */
    controller_on_commit(
        log.controller,
        &(struct node_batch){
            .base_offset = 2, .last_offset = 2, .epoch = 1, .record_values = &values, .count = 1});
    ck_assert_int_eq(metadata_image_offset(controller_committed(log.controller)), 0);
    ck_assert_int_eq(log.failed, 1);
    controller_on_claim(log.controller, 2, 3);
    ck_assert(!controller_is_active(log.controller));
    buf_fini(&value);
    tear_down(&log, settings);
}
END_TEST

START_TEST(an_empty_log_begins_with_feature_levels)
{
    struct fake_log log;
    struct settings *settings;
    set_up(&log, &settings);
    activate(&log);
    ck_assert_int_eq(log.activated, 1);
    ck_assert_int_gt(
        metadata_feature_level(controller_committed(log.controller), slice_str("metadata.version")),
        0);
    /* Not a second time. */
    controller_on_resign(log.controller, 1);
    ck_assert_int_eq(log.deactivated, 1);
    int batches = log.batch_count;
    activate(&log);
    ck_assert_int_eq(log.batch_count, batches);
    tear_down(&log, settings);
}
END_TEST

START_TEST(bootstrap_records_come_from_the_snapshot)
{
    struct fake_log log;
    struct settings *settings;
    set_up(&log, &settings);
    struct buf value = {0};
    struct metadata_record record = {.type = METADATA_RECORD_FEATURE_LEVEL,
                                     .feature_level = {slice_str("metadata.version"), 17}};
    metadata_record_encode(&record, &value);
    struct slice values = buf_slice(&value);
    controller_on_snapshot(log.controller,
                           &(struct node_batch){.record_values = &values, .count = 1});
    buf_fini(&value);
    activate(&log);
    ck_assert_int_eq(
        metadata_feature_level(controller_committed(log.controller), slice_str("metadata.version")),
        17);
    tear_down(&log, settings);
}
END_TEST

START_TEST(an_unsupported_bootstrap_level_is_not_finalized)
{
    struct fake_log log;
    struct settings *settings;
    set_up(&log, &settings);
    struct buf value = {0};
    struct metadata_record record = {.type = METADATA_RECORD_FEATURE_LEVEL,
                                     .feature_level = {slice_str("metadata.version"), 999}};
    metadata_record_encode(&record, &value);
    struct slice values = buf_slice(&value);
    controller_on_snapshot(log.controller,
                           &(struct node_batch){.record_values = &values, .count = 1});
    buf_fini(&value);
    controller_on_claim(log.controller, 1, 0);
    ck_assert_int_eq(log.failed, 1);
    ck_assert_int_eq(log.batch_count, 0);
    tear_down(&log, settings);
}
END_TEST

START_TEST(answers_come_at_commit_and_in_order)
{
    struct fake_log log;
    struct settings *settings;
    struct op a = {.feature = "f", .level = 1, .records = 1};
    struct op reads = {0};
    struct op b = {.feature = "f", .level = 2, .records = 1};
    struct op idle = {0};
    set_up(&log, &settings);
    activate(&log);
    submit(log.controller, &a);
    submit(log.controller, &reads);
    submit(log.controller, &b);
    ck_assert_int_eq(a.calls + reads.calls + b.calls, 0);
    ck_assert_msg(b.seen == 1 && reads.seen == 1, "decisions see what is not committed");
    ck_assert_int_eq(LEVEL(controller_latest(log.controller)), 2);
    ck_assert_int_eq(LEVEL(controller_committed(log.controller)), 0);
    commit_one(&log);
    ck_assert_int_eq(a.calls, 1);
    ck_assert_msg(reads.calls == 1, "what it saw is committed now");
    ck_assert_int_eq(b.calls, 0);
    ck_assert_int_eq(LEVEL(controller_committed(log.controller)), 1);
    commit_one(&log);
    ck_assert_int_eq(b.calls, 1);
    ck_assert_int_eq(b.result, ERR_NONE);
    submit(log.controller, &idle);
    ck_assert_msg(idle.calls == 1, "nothing is pending");
    tear_down(&log, settings);
}
END_TEST

START_TEST(resigning_fails_what_is_parked_and_forgets_it)
{
    struct fake_log log;
    struct settings *settings;
    struct op a = {.feature = "f", .level = 1, .records = 1};
    struct op b = {.feature = "f", .level = 2, .records = 1};
    set_up(&log, &settings);
    activate(&log);
    submit(log.controller, &a);
    commit_one(&log);
    submit(log.controller, &b);
    controller_on_resign(log.controller, 99);
    ck_assert_int_eq(b.calls, 0);
    controller_on_resign(log.controller, 1);
    ck_assert_int_eq(b.calls, 1);
    ck_assert_int_eq(b.result, ERR_NOT_CONTROLLER);
    ck_assert_ptr_null(controller_latest(log.controller));
    ck_assert_int_eq(LEVEL(controller_committed(log.controller)), 1);
    /* It survived after all: the log says so. */
    commit_one(&log);
    ck_assert_int_eq(LEVEL(controller_committed(log.controller)), 2);
    ck_assert_int_eq(b.calls, 1);
    tear_down(&log, settings);
}
END_TEST

START_TEST(what_cannot_be_replayed_is_never_written)
{
    struct fake_log log;
    struct settings *settings;
    struct op bad = {.records = 1};
    struct op good = {.feature = "f", .level = 1, .records = 1};
    set_up(&log, &settings);
    activate(&log);
    int batches = log.batch_count;
    submit(log.controller, &bad);
    ck_assert_int_eq(bad.result, ERR_UNKNOWN_SERVER_ERROR);
    ck_assert_int_eq(log.batch_count, batches);
    submit(log.controller, &good);
    commit_one(&log);
    ck_assert_int_eq(good.result, ERR_NONE);
    tear_down(&log, settings);
}
END_TEST

/* Whichever way the cluster writes its records: some cannot even be encoded for its level. */
START_TEST(what_needs_a_higher_level_is_never_written)
{
    enum { LEVEL_WITHOUT = METADATA_LEVEL_4_0_IV1 - 1 };
    static const int32_t nodes[] = {1};
    const struct metadata_record records[] = {
        {.type = METADATA_RECORD_PARTITION_CHANGE,
         .partition_change = {.topic_id = {1, 2}, .has_elr = true, .elr = {nodes, 1}}},
        {.type = METADATA_RECORD_PARTITION,
         .partition = {.topic_id = {1, 2}, .replicas = {nodes, 1}, .elr = {nodes, 1}}},
        {.type = METADATA_RECORD_BROKER_REGISTRATION_CHANGE,
         .broker_registration_change = {.broker_id = 1, .has_cordoned_log_dirs = true}},
    };
    for (size_t i = 0; i < 2 * ARRAY_LEN(records); i++) {
        struct fake_log log;
        struct settings *settings;
        struct buf value = {0};
        struct op op = {.records = 1, .record = &records[i / 2]};
        const struct metadata_format format = {i % 2 == 1, LEVEL_WITHOUT};
        struct metadata_record version = {
            .type = METADATA_RECORD_FEATURE_LEVEL,
            .feature_level = {slice_str("metadata.version"), LEVEL_WITHOUT}};
        set_up(&log, &settings);
        ck_assert_int_eq(metadata_format_encode(&format, &version, &value), ERR_NONE);
        struct slice values = buf_slice(&value);
        controller_on_snapshot(log.controller,
                               &(struct node_batch){.record_values = &values, .count = 1});
        activate(&log);
        int batches = log.batch_count;
        submit(log.controller, &op);
        ck_assert_int_eq(op.result, ERR_UNKNOWN_SERVER_ERROR);
        ck_assert_int_eq(log.batch_count, batches);
        buf_fini(&value);
        tear_down(&log, settings);
    }
}
END_TEST

START_TEST(a_full_log_refuses_and_changes_nothing)
{
    struct fake_log log;
    struct settings *settings;
    struct op a = {.feature = "f", .level = 1, .records = 1};
    set_up(&log, &settings);
    activate(&log);
    log.next_append = ERR_BUSY;
    submit(log.controller, &a);
    ck_assert_int_eq(a.result, ERR_BUSY);
    ck_assert_int_eq(LEVEL(controller_latest(log.controller)), 0);
    ck_assert_int_eq(log.resigned, 0);
    tear_down(&log, settings);
}
END_TEST

START_TEST(large_operations_are_cut_where_they_may_be)
{
    struct fake_log log;
    struct settings *settings;
    struct op loose = {.feature = "f", .records = BATCH_RECORDS_MAX + 5};
    struct op tight = {.feature = "f", .records = BATCH_RECORDS_MAX + 5, .joined = true};
    struct op huge = {.records = 9, .value_bytes = 1 << 20, .joined = true};
    set_up(&log, &settings);
    activate(&log);
    int batches = log.batch_count;
    submit(log.controller, &loose);
    ck_assert_int_eq(log.batch_count, batches + 2);
    ck_assert_int_eq(log.batches[batches].count, BATCH_RECORDS_MAX);
    submit(log.controller, &tight);
    ck_assert_int_eq(log.batch_count, batches + 3);
    submit(log.controller, &huge);
    ck_assert_int_eq(huge.result, ERR_POLICY_VIOLATION);
    huge = (struct op){.records = 9, .value_bytes = 1 << 20};
    submit(log.controller, &huge);
    ck_assert_int_eq(log.batch_count, batches + 5);
    tear_down(&log, settings);
    ck_assert_int_eq(huge.result, ERR_NOT_CONTROLLER);
}
END_TEST

/* The cause of the first record of that batch; every batch has one. */
static struct metadata_cause cause_of_batch(const struct fake_log *log, int batch,
                                            struct arena *arena)
{
    const struct fake_batch *b = &log->batches[batch];
    struct metadata_cause cause;
    bool got;
    ck_assert_int_eq(metadata_cause_find(slice_of(b->bytes.data, b->ends[0]), arena, &cause, &got),
                     ERR_NONE);
    ck_assert(got);
    return cause;
}

START_TEST(every_batch_says_why_it_was_written)
{
    struct fake_log log;
    struct settings *settings;
    struct arena arena = {0};
    struct op a = {.feature = "f", .records = BATCH_RECORDS_MAX + 5, .reason = "because"};
    a.op.cause = metadata_cause_of(METADATA_EVENT_REQUEST, -1);
    a.op.cause.client_id = slice_str("someone");
    set_up(&log, &settings);
    activate(&log);
    ck_assert_int_eq(cause_of_batch(&log, 0, &arena).event, METADATA_EVENT_TAKEOVER);
    int first = log.batch_count;
    submit(log.controller, &a);
    ck_assert_int_eq(log.batch_count, first + 2);
    for (int i = first; i < log.batch_count; i++) {
        struct metadata_cause cause = cause_of_batch(&log, i, &arena);
        ck_assert(slice_eq_str(cause.client_id, "someone"));
        ck_assert(slice_eq_str(cause.reason, "because"));
        ck_assert_int_eq(cause.controller, 3000);
        const struct fake_batch *b = &log.batches[i];
        struct metadata_cause second;
        bool got;
        enum err e = metadata_cause_find(
            slice_of(b->bytes.data + b->ends[0], b->ends[1] - b->ends[0]), &arena, &second, &got);
        ck_assert_int_eq(e, ERR_NONE);
        ck_assert_msg(!got, "once a batch is enough");
    }
    arena_fini(&arena);
    tear_down(&log, settings);
}
END_TEST

START_TEST(answers_without_records_are_confirmed)
{
    struct fake_log log;
    struct settings *settings;
    struct op writes = {.feature = "f", .level = 1, .records = 1};
    struct op reads = {0};
    set_up(&log, &settings);
    activate(&log);
    log.hold_reads = true;
    submit(log.controller, &reads);
    ck_assert_int_eq(reads.calls, 0);
    end_read(&log, ERR_NONE);
    ck_assert_int_eq(reads.calls, 1);
    ck_assert_int_eq(reads.result, ERR_NONE);

    reads = (struct op){0}; /* it was replaced, and has not heard of it */
    submit(log.controller, &reads);
    end_read(&log, ERR_NOT_CONTROLLER);
    ck_assert_int_eq(reads.result, ERR_NOT_CONTROLLER);

    /* What it saw must be committed, too, whichever comes first. */
    for (int order = 0; order < 2; order++) {
        writes = (struct op){.feature = "f", .level = 2 + (int16_t)order, .records = 1};
        reads = (struct op){0};
        submit(log.controller, &writes);
        submit(log.controller, &reads);
        ck_assert_int_eq(reads.seen, 2 + order);
        if (order == 0) {
            end_read(&log, ERR_NONE);
            ck_assert_int_eq(reads.calls, 0);
            commit_one(&log);
        } else {
            commit_one(&log);
            ck_assert_int_eq(reads.calls, 0);
            end_read(&log, ERR_NONE);
        }
        ck_assert_int_eq(reads.calls, 1);
    }

    reads = (struct op){.op.unconfirmed = true};
    submit(log.controller, &reads);
    ck_assert_int_eq(reads.calls, 1);

    reads = (struct op){0};
    submit(log.controller, &reads);
    controller_on_resign(log.controller, 1);
    ck_assert_int_eq(reads.calls, 0); /* the log will say so */
    end_read(&log, ERR_NOT_CONTROLLER);
    ck_assert_int_eq(reads.calls, 1);
    tear_down(&log, settings);
}
END_TEST

START_TEST(half_an_operation_ends_the_leadership)
{
    struct fake_log log;
    struct settings *settings;
    struct op a = {.feature = "f", .records = BATCH_RECORDS_MAX + 5};
    set_up(&log, &settings);
    activate(&log);
    log.next_append = ERR_BUSY;
    log.appends_until_error = 1;
    submit(log.controller, &a);
    ck_assert_int_eq(a.result, ERR_NOT_CONTROLLER);
    ck_assert_int_eq(log.resigned, 1);
    ck_assert(!controller_is_active(log.controller));
    tear_down(&log, settings);
}
END_TEST

/* The level of the quorum is raised behind the records, and the answer waits for its commit. */
START_TEST(the_quorum_raises_its_own_level)
{
    struct fake_log log;
    struct settings *settings;
    struct op alone = {.kraft_version = 1};
    struct op both = {.feature = "f", .level = 1, .records = 1, .kraft_version = 1};
    struct op fails = {.feature = "f", .level = 2, .records = 1, .kraft_version = 1};
    set_up(&log, &settings);
    activate(&log);
    submit(log.controller, &alone);
    commit_control(&log);
    ck_assert_int_eq(alone.calls, 0); /* of two records */
    commit_control(&log);
    ck_assert_int_eq(alone.calls, 1);
    ck_assert_int_eq(alone.result, ERR_NONE);
    submit(log.controller, &both);
    commit_one(&log);
    ck_assert_int_eq(both.calls, 0);
    commit_control(&log);
    commit_control(&log);
    ck_assert_int_eq(both.calls, 1);
    ck_assert_int_eq(LEVEL(controller_committed(log.controller)), 1);
    log.next_raise = ERR_NOT_CONTROLLER;
    submit(log.controller, &fails);
    ck_assert_int_eq(fails.result, ERR_NOT_CONTROLLER);
    ck_assert_int_eq(log.resigned, 1);
    tear_down(&log, settings);
}
END_TEST

/* What only asks has seen records that stand before those of the quorum. */
START_TEST(questions_wait_while_the_quorum_raises_its_level)
{
    struct fake_log log;
    struct settings *settings;
    struct op writes = {.feature = "f", .level = 3, .records = 1};
    struct op raises = {.kraft_version = 1};
    struct op asks = {0};
    set_up(&log, &settings);
    activate(&log);
    submit(log.controller, &writes);
    submit(log.controller, &raises);
    submit(log.controller, &asks);
    commit_one(&log);
    ck_assert_int_eq(writes.calls, 1);
    ck_assert_int_eq(raises.calls + asks.calls, 0);
    commit_control(&log);
    commit_control(&log);
    ck_assert_int_eq(raises.calls, 1);
    ck_assert_int_eq(asks.calls, 1);
    ck_assert_int_eq(asks.result, ERR_NONE);
    tear_down(&log, settings);
}
END_TEST

/* Whoever hears that the level is raised must not hear it before that is committed. */
START_TEST(questions_wait_for_the_level_alone)
{
    struct fake_log log;
    struct settings *settings;
    struct op raises = {.kraft_version = 1};
    struct op asks = {0};
    set_up(&log, &settings);
    activate(&log);
    submit(log.controller, &raises);
    submit(log.controller, &asks);
    ck_assert_int_eq(raises.calls + asks.calls, 0);
    controller_on_resign(log.controller, 1);
    ck_assert_int_eq(raises.result, ERR_NOT_CONTROLLER);
    ck_assert_int_eq(asks.calls, 1);
    ck_assert_int_eq(asks.result, ERR_NOT_CONTROLLER);
    tear_down(&log, settings);
}
END_TEST

UNIT_MAIN("controller", a_standby_refuses_and_replays, an_empty_log_begins_with_feature_levels,
          bootstrap_records_come_from_the_snapshot, an_unsupported_bootstrap_level_is_not_finalized,
          answers_come_at_commit_and_in_order, resigning_fails_what_is_parked_and_forgets_it,
          what_cannot_be_replayed_is_never_written, what_needs_a_higher_level_is_never_written,
          a_full_log_refuses_and_changes_nothing, large_operations_are_cut_where_they_may_be,
          every_batch_says_why_it_was_written, answers_without_records_are_confirmed,
          half_an_operation_ends_the_leadership, the_quorum_raises_its_own_level,
          questions_wait_while_the_quorum_raises_its_level, questions_wait_for_the_level_alone)
