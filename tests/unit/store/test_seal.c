/* Seals form a chain, which shows segments that were removed with their seals or copied in. */
#include <check.h>
#include <stdlib.h>

#include "store/segment/damage.h"
#include "store/log/prefix.h"
#include "store/segment/seal.h"
#include "tests/lib/log_bench.h"

/* Three segments of two batches. */
enum { RECORDS = 5, SPAN = 2 * RECORDS, ACTIVE = 2 * SPAN, END = 3 * SPAN };

static struct log_bench b;
static uint32_t segment_bytes;
static char path[STORE_PATH_MAX];

static void setup(void)
{
    log_bench_init(&b, 1);
    ck_assert_int_eq(log_bench_open(&b, true), ERR_NONE);
    for (int offset = 0; offset < END; offset += RECORDS) {
        ck_assert(offset % SPAN != 0 || store_log_roll(b.log, 1000) == ERR_NONE);
        ck_assert_int_eq(log_bench_append(&b, RECORDS, 1, 1000), ERR_NONE);
    }
    segment_bytes = b.log->segments->size;
    log_bench_close(&b);
    b.options.recovery_point = END;
    b.options.cleaned_to = ACTIVE;
}

static void teardown(void)
{
    log_bench_fini(&b);
}

static const char *seal_of(int64_t base, uint32_t size, int64_t end)
{
    seal_path(path, LOG_BENCH_DIR, base, &(struct seal){.size = size, .end = end});
    return path;
}

static void remove_middle_seal(void)
{
    ck_assert_int_eq(store_fs_unlink(b.fs, seal_of(SPAN, segment_bytes, ACTIVE)), ERR_NONE);
}

static void remove_segment(int64_t base)
{
    static const char *const suffixes[] = {".log", ".index", ".timeindex"};
    for (size_t i = 0; i < ARRAY_LEN(suffixes); i++) {
        store_segment_path(path, LOG_BENCH_DIR, base, suffixes[i]);
        ck_assert_int_eq(store_fs_unlink(b.fs, path), ERR_NONE);
    }
}

/* At two starts. ACTIVE: nothing is missing. */
static void assert_lacks_from(int64_t from, bool clean)
{
    for (int start = 0; start < 2; start++) {
        ck_assert_int_eq(log_bench_open(&b, clean), ERR_NONE);
        struct store_damaged_segment damaged = store_log_damage(b.log, 0);
        ck_assert_uint_eq(damaged.count, from < ACTIVE);
        ck_assert(from == ACTIVE || (damaged.ranges->from == from && damaged.ranges->to == ACTIVE));
        ck_assert_int_eq(store_log_end_offset(b.log), END);
        log_bench_close(&b);
    }
}

START_TEST(a_segment_that_is_removed_with_its_seal_is_a_damaged_range)
{
    remove_segment(SPAN);
    remove_middle_seal();
    assert_lacks_from(SPAN, _i == 1);
}
END_TEST

START_TEST(an_only_replica_gives_up_a_segment_that_is_removed_with_its_seal)
{
    remove_segment(SPAN);
    remove_middle_seal();
    b.options.only_replica = true;
    assert_lacks_from(ACTIVE, true);
}
END_TEST

/* Compaction had merged both. In the old image the second one was still being written. */
START_TEST(old_segments_that_are_copied_over_a_merged_one_show_what_they_lack)
{
    int fd = -1;
    remove_middle_seal();
    ck_assert_int_eq(store_fs_create(b.fs, seal_of(0, 1, ACTIVE)), ERR_NONE);
    store_segment_path(path, LOG_BENCH_DIR, SPAN, ".log");
    ck_assert_int_eq(store_fs_open(b.fs, path, STORE_OPEN_WRITE, &fd), ERR_NONE);
    ck_assert_int_eq(store_fs_truncate(b.fs, fd, segment_bytes / 2), ERR_NONE);
    store_fs_close(b.fs, fd);
    assert_lacks_from(SPAN + RECORDS, true);
}
END_TEST

START_TEST(what_release_0_3_0_has_compacted_after_a_downgrade_is_no_loss)
{
    remove_segment(SPAN);
    ck_assert_int_eq(store_fs_create(b.fs, seal_of(0, segment_bytes, 0)), ERR_NONE);
    assert_lacks_from(ACTIVE, true);
    ck_assert(store_fs_exists(b.fs, seal_of(0, segment_bytes, ACTIVE)));
}
END_TEST

START_TEST(without_compaction_a_removed_segment_shows_even_if_all_seals_are_gone)
{
    remove_segment(SPAN);
    remove_middle_seal();
    ck_assert_int_eq(store_fs_unlink(b.fs, seal_of(0, segment_bytes, SPAN)), ERR_NONE);
    b.options.gapless = true;
    assert_lacks_from(SPAN, true);
}
END_TEST

START_TEST(a_missing_beginning_stays_a_damaged_range_once_it_is_marked)
{
    remove_segment(0);
    ck_assert_int_eq(store_fs_unlink(b.fs, seal_of(0, segment_bytes, SPAN)), ERR_NONE);
    ck_assert_int_eq(log_bench_open(&b, true), ERR_NONE);
    ck_assert_int_eq(store_log_start_offset(b.log), SPAN);
    ck_assert_int_eq(store_log_prepend_missing(b.log, RECORDS), ERR_NONE);
    for (int start = 0; start < 3; start++) {
        struct store_damaged_segment damaged = store_log_damage(b.log, 0);
        ck_assert_uint_eq(damaged.count, 1);
        ck_assert_int_eq(damaged.ranges->from, RECORDS);
        ck_assert_int_eq(damaged.ranges->to, SPAN);
        ck_assert_int_eq(store_log_start_offset(b.log), RECORDS);
        ck_assert_int_eq(store_log_end_offset(b.log), END);
        log_bench_close(&b);
        ck_assert_int_eq(log_bench_open(&b, start == 0), ERR_NONE);
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("seal");
    TCase *tc = tcase_create("chain");
    tcase_add_checked_fixture(tc, setup, teardown);
    tcase_add_loop_test(tc, a_segment_that_is_removed_with_its_seal_is_a_damaged_range, 0, 2);
    tcase_add_test(tc, an_only_replica_gives_up_a_segment_that_is_removed_with_its_seal);
    tcase_add_test(tc, old_segments_that_are_copied_over_a_merged_one_show_what_they_lack);
    tcase_add_test(tc, what_release_0_3_0_has_compacted_after_a_downgrade_is_no_loss);
    tcase_add_test(tc, without_compaction_a_removed_segment_shows_even_if_all_seals_are_gone);
    tcase_add_test(tc, a_missing_beginning_stays_a_damaged_range_once_it_is_marked);
    suite_add_tcase(suite, tc);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
