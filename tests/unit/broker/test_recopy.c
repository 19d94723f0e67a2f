/* When a follower of a compacted partition drops its log to copy it again. */
#include <stdio.h>

#include "tests/lib/txn_batches.h"
#include "tests/unit/broker/test_replica_fixture.h"
#include "tests/unit/unit.h"

enum { FORMER_LEADER = 99, LEADER_HW = 10 };

static void replicate(struct replica_fixture *f, int64_t offset, bool is_damaged)
{
    struct buf bytes = {0};
    struct wire_fetch_response_responses_partitions response;
    txn_batch_put(&bytes,
                  (struct txn_batch){TXN_BATCH_IDEMPOTENT, offset, offset, 0, FIXTURE_EPOCH, 1});
    wire_init(&wire_msg_fetch_response_responses_partitions, &response);
    response.records = buf_slice(&bytes);
    response.high_watermark = LEADER_HW;
    response.log_start_offset = 0;
    response.is_damaged = is_damaged;
    fixture_answer(f, &response);
    fixture_settle(f);
    buf_fini(&bytes);
}

START_TEST(an_unfinished_copy_starts_over_unless_the_new_leader_is_damaged)
{
    for (int is_damaged = 0; is_damaged < 2; is_damaged++) {
        struct replica_fixture f;
        fixture_start(&f, FIXTURE_OTHER, "log.cleanup.policy=compact");
        replicate(&f, 0, false);
        f.r->copied_from = FORMER_LEADER;
        replicate(&f, 1, is_damaged);
        ck_assert_int_eq(store_log_end_offset(f.r->log), is_damaged ? 1 : 0);
        fixture_stop(&f);
    }
}
END_TEST

static bool has_set_aside(const struct replica_fixture *f)
{
    char path[512];
    snprintf(path, sizeof path, "%s/%020d.log.truncated", store_log_dir(f->r->log), 0);
    return store_fs_exists(f->r->broker->fs, path);
}

/* The leader may have damage that it has not found yet. */
START_TEST(the_old_records_stay_until_the_new_copy_has_them)
{
    struct replica_fixture f;
    fixture_start(&f, FIXTURE_OTHER, "log.cleanup.policy=compact");
    replicate(&f, 0, false);
    replicate(&f, 1, false);
    f.r->copied_from = FORMER_LEADER;
    replicate(&f, 2, false);
    ck_assert(store_log_end_offset(f.r->log) == 0 && has_set_aside(&f));
    replicate(&f, 0, false);
    ck_assert(has_set_aside(&f));
    replicate(&f, 1, false);
    FIXTURE_UNTIL(&f, !has_set_aside(&f));
    ck_assert(store_log_end_offset(f.r->log) == 2 && !has_set_aside(&f));
    fixture_stop(&f);
}
END_TEST

UNIT_MAIN("recopy", an_unfinished_copy_starts_over_unless_the_new_leader_is_damaged,
          the_old_records_stay_until_the_new_copy_has_them)
