/* A log opens on a disk without a free block, so that it can be trimmed. */
#include "tests/lib/log_bench.h"
#include "tests/unit/unit.h"

enum { RECORDS = 30, BATCHES = 5, SPAN = RECORDS * BATCHES, END = 3 * SPAN };

#define TIME_INDEX LOG_BENCH_DIR "/00000000000000000000.timeindex"

static uint64_t size_of(const struct log_bench *b, const char *path)
{
    struct store_stat stat;
    ck_assert_int_eq(store_fs_stat(b->fs, path, &stat), ERR_NONE);
    return stat.size;
}

START_TEST(the_recovery_point_waits_for_indexes_that_lack_space)
{
    struct log_bench b;
    log_bench_init(&b, 1);
    b.options.config.flush_messages = 1;
    ck_assert_int_eq(log_bench_open(&b, true), ERR_NONE);
    for (int i = 0; i < 3 * BATCHES; i++) {
        ck_assert(i % BATCHES != 0 || store_log_roll(b.log, 1000) == ERR_NONE);
        ck_assert_int_eq(log_bench_append(&b, RECORDS, 1, 1000 + i), ERR_NONE);
    }
    uint64_t index_bytes = size_of(&b, TIME_INDEX);
    ck_assert_int_eq(store_log_flush(b.log), ERR_NONE);
    store_log_abandon(b.log);
    b.log = NULL;
    ck_assert_int_eq(store_fs_unlink(b.fs, TIME_INDEX), ERR_NONE);
    ck_assert_int_eq(store_fs_sync_dir(b.fs, LOG_BENCH_DIR), ERR_NONE);
    sim_disk_set_free(b.disk, 0);

    ck_assert_int_eq(log_bench_open(&b, false), ERR_NONE);
    ck_assert_int_eq(store_log_end_offset(b.log), END);
    ck_assert_int_eq(store_log_flush(b.log), ERR_NO_SPACE);
    ck_assert_int_eq(store_log_recovery_point(b.log), 0);

    sim_disk_heal(b.disk);
    ck_assert_int_eq(store_log_flush(b.log), ERR_NONE);
    ck_assert_int_eq(store_log_recovery_point(b.log), END);
    ck_assert_uint_eq(size_of(&b, TIME_INDEX), index_bytes);
    log_bench_fini(&b);
}
END_TEST

START_TEST(a_file_is_written_again_without_space_only_if_it_is_unchanged)
{
    struct log_bench b;
    log_bench_init(&b, 1);
    ck_assert_int_eq(store_fs_write_file(b.fs, "/data/state", slice_str("old"), true), ERR_NONE);
    sim_disk_set_free(b.disk, 0);
    ck_assert_int_eq(store_fs_write_file(b.fs, "/data/state", slice_str("new"), true),
                     ERR_NO_SPACE);
    ck_assert_int_eq(store_fs_write_file(b.fs, "/data/state", slice_str("old"), true), ERR_NONE);
    log_bench_fini(&b);
}
END_TEST

UNIT_MAIN("full_disk", the_recovery_point_waits_for_indexes_that_lack_space,
          a_file_is_written_again_without_space_only_if_it_is_unchanged)
