/* The log: what an idle one costs, leader epochs, aborted transactions. */
#include "store/log/log.h"

#include <check.h>
#include <signal.h>
#include <stdlib.h>

#include "tests/lib/log_bench.h"

enum { FAR = 1 << 30 };

static void open_new(struct log_bench *b)
{
    log_bench_init(b, 1);
    ck_assert_int_eq(log_bench_open(b, true), ERR_NONE);
}

static void fill(struct log_bench *b, int count)
{
    for (int i = 0; i < count; i++) {
        ck_assert_int_eq(log_bench_append(b, 3, 1, 1000 + i), ERR_NONE);
    }
}

/* ---- another name ---- */

START_TEST(a_renamed_log_goes_on)
{
    struct log_bench b;
    struct buf before = {0};
    struct buf after = {0};
    log_bench_init(&b, 1);
    b.options.config.segment_bytes = 1000;
    ck_assert_int_eq(log_bench_open(&b, true), ERR_NONE);
    fill(&b, 50);
    log_bench_read_all(&b, 0, &before);
    ck_assert_int_eq(store_log_rename(b.log, "/nowhere/other-0"), ERR_NOT_FOUND);
    ck_assert_str_eq(store_log_dir(b.log), LOG_BENCH_DIR);
    ck_assert_int_eq(store_log_rename(b.log, "/data/other-0"), ERR_NONE);
    ck_assert_str_eq(store_log_dir(b.log), "/data/other-0");
    ck_assert(!store_fs_exists(b.fs, LOG_BENCH_DIR));
    log_bench_read_all(&b, 0, &after);
    ck_assert(slice_eq(buf_slice(&before), buf_slice(&after)));
    fill(&b, 50);
    /* The new name is durable with the next flush. */
    ck_assert_int_eq(store_log_flush(b.log), ERR_NONE);
    int64_t end = store_log_end_offset(b.log);
    b.options.dir = "/data/other-0";
    log_bench_crash(&b, SIM_DISK_LOSE, end);
    ck_assert_int_eq(log_bench_open(&b, false), ERR_NONE);
    ck_assert_int_eq(store_log_end_offset(b.log), end);
    buf_fini(&before);
    buf_fini(&after);
    log_bench_fini(&b);
}
END_TEST

START_TEST(names_are_durable_without_the_records)
{
    struct log_bench b;
    struct store_flush flush;
    open_new(&b);
    fill(&b, 10);
    uint64_t syncs = sim_disk_calls(b.disk, SIM_OP_SYNC);
    ck_assert_int_eq(store_log_flush_names_begin(b.log, &flush), ERR_NONE);
    fill(&b, 10);
    store_flush_run(&flush);
    ck_assert_int_eq(store_log_flush_done(b.log, &flush), ERR_NONE);
    ck_assert_uint_eq(sim_disk_calls(b.disk, SIM_OP_SYNC), syncs);
    ck_assert_int_eq(store_log_recovery_point(b.log), 0);
    log_bench_crash(&b, SIM_DISK_LOSE, 0);
    ck_assert(store_fs_exists(b.fs, LOG_BENCH_DIR));
    ck_assert_int_eq(log_bench_open(&b, false), ERR_NONE);
    ck_assert_int_eq(store_log_end_offset(b.log), 0);
    /* A flush of the records is as good as ever. */
    fill(&b, 10);
    ck_assert_int_eq(store_log_flush(b.log), ERR_NONE);
    int64_t end = store_log_end_offset(b.log);
    log_bench_crash(&b, SIM_DISK_LOSE, end);
    ck_assert_int_eq(log_bench_open(&b, false), ERR_NONE);
    ck_assert_int_eq(store_log_end_offset(b.log), end);
    log_bench_fini(&b);
}
END_TEST

/* ---- what idle costs ---- */

START_TEST(descriptors_stay_below_the_cap)
{
    struct log_bench b;
    log_bench_init(&b, 1);
    b.options.config.segment_bytes = 1000;
    ck_assert_int_eq(log_bench_open(&b, true), ERR_NONE);
    fill(&b, 100);
    ck_assert_uint_le(store_files_open_count(b.files), 4);
    ck_assert_uint_eq(sim_disk_open_count(b.disk), store_files_open_count(b.files));
    log_bench_fini(&b);
}
END_TEST

START_TEST(an_idle_log_is_small_and_closes_without_a_write)
{
    struct log_bench b;
    open_new(&b);
    fill(&b, 10);
    log_bench_close(&b);
    ck_assert_int_eq(log_bench_open(&b, true), ERR_NONE);
    ck_assert_uint_le(store_log_memory(b.log), 2048);
    store_log_assign_epoch(b.log, 7);
    uint64_t writes = sim_disk_calls(b.disk, SIM_OP_WRITE);
    uint64_t syncs = sim_disk_calls(b.disk, SIM_OP_SYNC) + sim_disk_calls(b.disk, SIM_OP_SYNC_DIR);
    log_bench_close(&b);
    ck_assert_uint_eq(sim_disk_calls(b.disk, SIM_OP_WRITE), writes);
    ck_assert_uint_eq(sim_disk_calls(b.disk, SIM_OP_SYNC) + sim_disk_calls(b.disk, SIM_OP_SYNC_DIR),
                      syncs);
    log_bench_fini(&b);
}
END_TEST

START_TEST(tailing_reads_do_not_touch_the_disk)
{
    struct log_bench b;
    struct store_read read;
    open_new(&b);
    fill(&b, 20);
    uint64_t reads = sim_disk_calls(b.disk, SIM_OP_READ);
    for (int64_t offset = 30; offset < 60; offset++) {
        struct store_read_query query = {offset, 57, FAR, true};
        ck_assert_int_eq(store_log_read(b.log, &query, &read), ERR_NONE);
        ck_assert_int_eq(read.base_offset, offset >= 57 ? offset : offset / 3 * 3);
        store_read_done(&read);
    }
    ck_assert_uint_eq(sim_disk_calls(b.disk, SIM_OP_READ), reads);
    log_bench_fini(&b);
}
END_TEST

/* Without a descriptor for a moment a log is as it was, or is cut when it is asked once more. */
START_TEST(a_cut_without_descriptors_is_made_later)
{
    for (uint32_t after = 0; after < 12; after++) {
        for (int whole = 0; whole < 2; whole++) {
            struct log_bench b;
            log_bench_init(&b, 1);
            b.options.config.segment_bytes = 1000;
            ck_assert_int_eq(log_bench_open(&b, true), ERR_NONE);
            fill(&b, 50);
            sim_disk_set_rule(b.disk, SIM_OP_OPEN | SIM_OP_LIST, after, ERR_BUSY, 100);
            enum err e =
                whole ? store_log_truncate_fully(b.log, 70) : store_log_truncate_to(b.log, 70);
            sim_disk_heal(b.disk);
            ck_assert(e == ERR_NONE || e == ERR_BUSY);
            ck_assert(!store_log_is_offline(b.log));
            ck_assert_int_eq(whole ? store_log_truncate_fully(b.log, 70)
                                   : store_log_truncate_to(b.log, 70),
                             ERR_NONE);
            ck_assert_int_eq(store_log_end_offset(b.log), whole ? 70 : 69);
            ck_assert_int_eq(store_log_sync_truncation(b.log), ERR_NONE);
            ck_assert_int_eq(log_bench_append(&b, 3, 2, 2000), ERR_NONE);
            int64_t end = store_log_end_offset(b.log);
            log_bench_close(&b);
            ck_assert_int_eq(log_bench_open(&b, true), ERR_NONE);
            ck_assert_int_eq(store_log_end_offset(b.log), end);
            ck_assert_int_eq(store_log_latest_epoch(b.log), 2);
            log_bench_fini(&b);
        }
    }
}
END_TEST

/* ---- leader epochs ---- */

static void check_epoch_end(struct log_bench *b, int32_t asked, int32_t epoch, int64_t end)
{
    struct store_epoch_end got = store_log_epoch_end(b->log, asked);
    ck_assert_int_eq(got.epoch, epoch);
    ck_assert_int_eq(got.end_offset, end);
}

START_TEST(epoch_ends_follow_kip_101)
{
    struct log_bench b;
    open_new(&b);
    check_epoch_end(&b, 0, -1, -1);
    ck_assert_int_eq(log_bench_append(&b, 5, 2, 1), ERR_NONE);
    ck_assert_int_eq(log_bench_append(&b, 5, 4, 1), ERR_NONE);
    store_log_assign_epoch(b.log, 6);
    for (int round = 0; round < 2; round++) {
        check_epoch_end(&b, 1, 1, 0);
        check_epoch_end(&b, 2, 2, 5);
        check_epoch_end(&b, 3, 2, 5);
        check_epoch_end(&b, 4, 4, 10);
        check_epoch_end(&b, 5, round == 0 ? 4 : -1, round == 0 ? 10 : -1);
        check_epoch_end(&b, 6, round == 0 ? 6 : -1, round == 0 ? 10 : -1);
        check_epoch_end(&b, 7, -1, -1);
        /* An epoch without a batch is not worth remembering. */
        log_bench_close(&b);
        ck_assert_int_eq(log_bench_open(&b, true), ERR_NONE);
    }
    ck_assert_int_eq(store_log_epoch_at(b.log, 4), 2);
    ck_assert_int_eq(store_log_epoch_at(b.log, 5), 4);
    ck_assert_int_eq(store_log_truncate_to(b.log, 7), ERR_NONE);
    ck_assert_int_eq(store_log_end_offset(b.log), 5);
    ck_assert_int_eq(store_log_latest_epoch(b.log), 2);
    log_bench_fini(&b);
}
END_TEST

/* Who led an epoch without a write follows a leader that has more of the epoch before. */
START_TEST(an_epoch_led_without_a_write_leaves_no_trace)
{
    struct log_bench b;
    open_new(&b);
    ck_assert_int_eq(log_bench_append(&b, 50, 3, 1), ERR_NONE);
    ck_assert_int_eq(log_bench_append(&b, 50, 4, 1), ERR_NONE);
    store_log_assign_epoch(b.log, 5);
    check_epoch_end(&b, 5, 5, 100);
    ck_assert_int_eq(log_bench_append(&b, 10, 4, 1), ERR_NONE);
    for (int round = 0; round < 2; round++) {
        check_epoch_end(&b, 3, 3, 50);
        check_epoch_end(&b, 4, 4, 110);
        check_epoch_end(&b, 5, -1, -1);
        ck_assert_int_eq(store_log_epoch_at(b.log, 50), 4);
        ck_assert_int_eq(store_log_epoch_at(b.log, 49), 3);
        log_bench_crash(&b, SIM_DISK_KILL, 0);
        ck_assert_int_eq(log_bench_open(&b, false), ERR_NONE);
    }
    log_bench_fini(&b);
}
END_TEST

/* The epoch file is written for other reasons, too, while an epoch is led without a write. */
START_TEST(an_epoch_without_a_batch_is_not_in_the_file)
{
    struct log_bench b;
    open_new(&b);
    ck_assert_int_eq(log_bench_append(&b, 10, 3, 1), ERR_NONE);
    ck_assert_int_eq(log_bench_append(&b, 10, 4, 1), ERR_NONE);
    store_log_assign_epoch(b.log, 5);
    ck_assert_int_eq(store_log_set_start(b.log, 15), ERR_NONE);
    ck_assert_int_eq(store_log_flush(b.log), ERR_NONE);
    ck_assert_uint_eq(store_log_epoch_count(b.log), 1);
    struct buf file = {0};
    ck_assert_int_eq(store_fs_read_file(b.fs, LOG_BENCH_DIR "/leader-epoch-checkpoint", 100, &file),
                     ERR_NONE);
    ck_assert(slice_eq_str(buf_slice(&file), "0\n1\n4 15\n"));
    buf_fini(&file);
    log_bench_fini(&b);
}
END_TEST

/* A leader takes back what it has just written, and still leads. */
START_TEST(a_leader_that_takes_back_its_first_batch_leads_on)
{
    struct log_bench b;
    open_new(&b);
    ck_assert_int_eq(log_bench_append(&b, 10, 3, 1), ERR_NONE);
    store_log_assign_epoch(b.log, 5);
    ck_assert_int_eq(log_bench_append(&b, 10, 5, 1), ERR_NONE);
    ck_assert_int_eq(store_log_truncate_to(b.log, 10), ERR_NONE);
    check_epoch_end(&b, 3, 3, 10);
    check_epoch_end(&b, 5, 5, 10);
    /* As a follower it may have to cut more. */
    ck_assert_int_eq(store_log_truncate_to(b.log, 0), ERR_NONE);
    check_epoch_end(&b, 5, -1, -1);
    log_bench_fini(&b);
}
END_TEST

/* After a restart a broker may lead an epoch that it has written in before. */
START_TEST(an_epoch_that_is_led_again_begins_where_it_began)
{
    struct log_bench b;
    open_new(&b);
    ck_assert_int_eq(log_bench_append(&b, 10, 3, 1), ERR_NONE);
    ck_assert_int_eq(log_bench_append(&b, 10, 4, 1), ERR_NONE);
    store_log_assign_epoch(b.log, 4);
    check_epoch_end(&b, 3, 3, 10);
    check_epoch_end(&b, 4, 4, 20);
    ck_assert_int_eq(log_bench_append(&b, 10, 5, 1), ERR_NONE);
    check_epoch_end(&b, 3, 3, 10);
    check_epoch_end(&b, 4, 4, 20);
    log_bench_fini(&b);
}
END_TEST

/* ---- aborted transactions ---- */

static void sum_aborted(void *arg, const struct store_aborted_txn *txn)
{
    *(int64_t *)arg += txn->producer_id;
}

static int64_t aborted(struct log_bench *b, int64_t from, int64_t to)
{
    int64_t sum = 0;
    ck_assert_int_eq(store_log_aborted(b->log, from, to, sum_aborted, &sum), ERR_NONE);
    return sum;
}

/* Everything that makes the caller wait for the disk. */
static uint64_t waits(const struct log_bench *b)
{
    return sim_disk_calls(b->disk, SIM_OP_SYNC) + sim_disk_calls(b->disk, SIM_OP_SYNC_DIR) +
           sim_disk_calls(b->disk, SIM_OP_RENAME);
}

START_TEST(only_a_flush_waits_for_the_disk)
{
    struct log_bench b;
    struct store_flush flush;
    open_new(&b);
    uint64_t before = waits(&b);
    ck_assert_int_eq(log_bench_append(&b, 5, 2, 1), ERR_NONE);
    ck_assert_int_eq(log_bench_append(&b, 5, 4, 1), ERR_NONE);
    ck_assert_int_eq(store_log_truncate_to(b.log, 5), ERR_NONE);
    ck_assert_uint_eq(waits(&b), before);
    ck_assert_int_eq(store_log_sync_truncation(b.log), ERR_NONE);
    before = waits(&b);
    ck_assert_int_eq(log_bench_append(&b, 5, 5, 1), ERR_NONE);
    ck_assert_int_eq(store_log_truncate_fully(b.log, 100), ERR_NONE);
    ck_assert_int_eq(log_bench_append(&b, 5, 6, 1), ERR_NONE);
    ck_assert_int_eq(store_log_flush_begin(b.log, &flush), ERR_NONE);
    ck_assert_uint_eq(waits(&b), before);
    store_flush_run(&flush);
    ck_assert_uint_gt(waits(&b), before);
    ck_assert_int_eq(store_log_flush_done(b.log, &flush), ERR_NONE);
    ck_assert_int_eq(store_log_recovery_point(b.log), 105);
    log_bench_crash(&b, SIM_DISK_LOSE, 105);
    ck_assert_int_eq(log_bench_open(&b, false), ERR_NONE);
    check_epoch_end(&b, 6, 6, 105);
    ck_assert_uint_eq(store_log_epoch_count(b.log), 1);
    log_bench_fini(&b);
}
END_TEST

START_TEST(without_room_for_the_epochs_a_flush_is_tried_again)
{
    struct log_bench b;
    struct store_flush flush;
    open_new(&b);
    fill(&b, 3);
    ck_assert_int_eq(store_log_flush_begin(b.log, &flush), ERR_NONE);
    sim_disk_set_rule(b.disk, SIM_OP_WRITE, 0, ERR_NO_SPACE, 1);
    store_flush_run(&flush);
    ck_assert(sim_disk_struck(b.disk));
    ck_assert_int_eq(store_log_flush_done(b.log, &flush), ERR_NO_SPACE);
    ck_assert_int_eq(store_log_recovery_point(b.log), 0);
    int64_t end = store_log_end_offset(b.log);
    ck_assert_int_eq(store_log_flush(b.log), ERR_NONE);
    log_bench_crash(&b, SIM_DISK_LOSE, end);
    ck_assert_int_eq(log_bench_open(&b, false), ERR_NONE);
    ck_assert_int_eq(store_log_end_offset(b.log), end);
    ck_assert_uint_eq(store_log_epoch_count(b.log), 1);
    log_bench_fini(&b);
}
END_TEST

/* A checkpoint of the journal and a flush of the log itself overlap like this. */
START_TEST(a_flush_does_not_rely_on_epochs_that_an_earlier_one_failed_to_write)
{
    struct log_bench b;
    struct store_flush first;
    struct store_flush second;
    open_new(&b);
    fill(&b, 1);
    ck_assert_int_eq(store_log_flush(b.log), ERR_NONE);
    ck_assert_int_eq(log_bench_append(&b, 3, 2, 1000), ERR_NONE);
    ck_assert_int_eq(store_log_flush_begin(b.log, &first), ERR_NONE);
    ck_assert_int_eq(store_log_roll(b.log, 1000), ERR_NONE);
    ck_assert_int_eq(log_bench_append(&b, 3, 2, 1000), ERR_NONE);
    ck_assert_int_eq(store_log_flush_begin(b.log, &second), ERR_NONE);
    sim_disk_set_rule(b.disk, SIM_OP_WRITE, 0, ERR_NO_SPACE, 1);
    store_flush_run(&first);
    store_flush_run(&second);
    ck_assert_int_eq(store_log_flush_done(b.log, &first), ERR_NO_SPACE);
    ck_assert_int_eq(store_log_flush_done(b.log, &second), ERR_NONE);
    ck_assert_int_eq(store_log_durable_offset(b.log), 9);
    log_bench_crash(&b, SIM_DISK_LOSE, store_log_recovery_point(b.log));
    ck_assert_int_eq(log_bench_open(&b, false), ERR_NONE);
    check_epoch_end(&b, 1, 1, 3);
    log_bench_fini(&b);
}
END_TEST

START_TEST(aborted_transactions_are_found_and_truncated)
{
    struct log_bench b;
    open_new(&b);
    fill(&b, 20);
    struct store_aborted_txn one = {1, 3, 10, 11};
    struct store_aborted_txn two = {100, 12, 20, 30};
    ck_assert_int_eq(store_log_add_aborted(b.log, &one), ERR_NONE);
    ck_assert_int_eq(store_log_add_aborted(b.log, &two), ERR_NONE);
    ck_assert_int_eq(store_log_add_aborted(b.log, &one), ERR_NONE);
    ck_assert_int_eq(aborted(&b, 0, 60), 101);
    ck_assert_int_eq(aborted(&b, 0, 12), 1);
    ck_assert_int_eq(aborted(&b, 11, 60), 100);
    ck_assert_int_eq(aborted(&b, 21, 60), 0);
    log_bench_close(&b);
    ck_assert_int_eq(log_bench_open(&b, true), ERR_NONE);
    ck_assert_int_eq(aborted(&b, 0, 60), 101);
    ck_assert_int_eq(store_log_truncate_to(b.log, 18), ERR_NONE);
    ck_assert_int_eq(aborted(&b, 0, 60), 1);
    log_bench_fini(&b);
}
END_TEST

/* The process has no descriptor left but those of files that nobody is reading. */
START_TEST(an_aborted_transaction_is_noted_without_a_free_descriptor)
{
    struct log_bench b;
    open_new(&b);
    fill(&b, 20);
    struct store_aborted_txn txn = {1, 3, 10, 11};
    sim_disk_set_rule(b.disk, SIM_OP_OPEN, 0, ERR_BUSY, 1);
    ck_assert_int_eq(store_log_add_aborted(b.log, &txn), ERR_NONE);
    ck_assert(sim_disk_struck(b.disk));
    ck_assert_int_eq(aborted(&b, 0, 60), 1);
    log_bench_fini(&b);
}
END_TEST

START_TEST(an_append_after_an_unsynced_truncation_is_a_bug)
{
    struct log_bench b;
    open_new(&b);
    ck_assert_int_eq(log_bench_append(&b, 5, 1, 1), ERR_NONE);
    ck_assert_int_eq(log_bench_append(&b, 5, 1, 1), ERR_NONE);
    ck_assert_int_eq(store_log_truncate_to(b.log, 5), ERR_NONE);
    ck_assert_int_eq(log_bench_append(&b, 5, 1, 1), ERR_NONE);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("log state");
    TCase *tc = tcase_create("log state");
    tcase_add_test(tc, a_renamed_log_goes_on);
    tcase_add_test(tc, names_are_durable_without_the_records);
    tcase_add_test(tc, descriptors_stay_below_the_cap);
    tcase_add_test(tc, an_idle_log_is_small_and_closes_without_a_write);
    tcase_add_test(tc, tailing_reads_do_not_touch_the_disk);
    tcase_add_test(tc, a_cut_without_descriptors_is_made_later);
    tcase_add_test(tc, epoch_ends_follow_kip_101);
    tcase_add_test(tc, only_a_flush_waits_for_the_disk);
    tcase_add_test(tc, without_room_for_the_epochs_a_flush_is_tried_again);
    tcase_add_test(tc, a_flush_does_not_rely_on_epochs_that_an_earlier_one_failed_to_write);
    tcase_add_test(tc, an_epoch_led_without_a_write_leaves_no_trace);
    tcase_add_test(tc, an_epoch_without_a_batch_is_not_in_the_file);
    tcase_add_test(tc, a_leader_that_takes_back_its_first_batch_leads_on);
    tcase_add_test(tc, an_epoch_that_is_led_again_begins_where_it_began);
    tcase_add_test(tc, aborted_transactions_are_found_and_truncated);
    tcase_add_test(tc, an_aborted_transaction_is_noted_without_a_free_descriptor);
    tcase_add_test_raise_signal(tc, an_append_after_an_unsynced_truncation_is_a_bug, SIGABRT);
    suite_add_tcase(suite, tc);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
