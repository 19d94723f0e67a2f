/* Dropping the empty batches of a log that is not open: every small log, power cuts, and damage. */
#include "store/cleaning/empty_batches.h"

#include "store/store.h"
#include "tests/sim/fs/sim_fs.h"
#include "tests/unit/unit.h"

/* Three segments of two batches, and an empty one. A set of batches has a bit for each offset. */
enum { END = 6, ALL = (1 << END) - 1, LAST_SEGMENT = 3 << 4 };

#define DIR "/t-0"
#define FIRST DIR "/00000000000000000000.log"

static struct store_log *open_log(struct store_files *files, int64_t recovery_point,
                                  int64_t cleaned_to)
{
    struct store_log *log;
    struct store_error why = {""};
    struct store_log_options options = {.files = files,
                                        .dir = DIR,
                                        .config = STORE_LOG_CONFIG_DEFAULT,
                                        .recovery_point = recovery_point,
                                        .cleaned_to = cleaned_to};
    options.config.index_interval_bytes = 1;
    ck_assert_msg(store_log_open(&options, &log, &why) == ERR_NONE, "%s", why.text);
    return log;
}

static struct sim_disk *disk_with(unsigned empty, uint64_t seed)
{
    struct sim_disk *disk = sim_disk_new_standalone(seed);
    struct store_files *files = store_files_new(sim_disk_store(disk), 16);
    struct store_log *log = open_log(files, 0, 0);
    for (int32_t offset = 0; offset < END; offset++) {
        struct buf bytes = {0};
        struct wire_builder_options options = {WIRE_BUILDER_DEFAULTS, .base_offset = offset};
        struct wire_builder b;
        options.leader_epoch = offset;
        if ((empty >> offset & 1) != 0) {
            wire_filler_build(offset, offset + 1, offset, &bytes);
        } else {
            wire_builder_init(&b, &options, &bytes);
            wire_builder_add(&b, &(struct wire_record){0});
            (void)wire_builder_finish(&b);
        }
        struct slice batch = buf_slice(&bytes);
        ck_assert_int_eq(store_log_append(log, &batch, 1, 0), ERR_NONE);
        ck_assert_int_eq(offset % 2 == 1 ? store_log_roll(log, 0) : ERR_NONE, ERR_NONE);
        buf_fini(&bytes);
    }
    ck_assert_int_eq(store_log_close(log), ERR_NONE);
    store_files_free(files);
    return disk;
}

static bool note(void *found, const struct store_batch *batch)
{
    *(unsigned *)found |= 1U << batch->base_offset;
    return true;
}

static unsigned batches_after_recovery(struct sim_disk *disk, int64_t recovery_point)
{
    unsigned found = 0;
    struct store_files *files = store_files_new(sim_disk_store(disk), 16);
    struct store_log *log = open_log(files, recovery_point, END);
    ck_assert_int_eq(store_log_scan(log, 0, note, &found), ERR_NONE);
    ck_assert_int_eq(store_log_end_offset(log), END);
    ck_assert_uint_eq(store_log_damage(log, 0).count, 0);
    ck_assert_int_eq(store_log_close(log), ERR_NONE);
    store_files_free(files);
    return found;
}

static enum err drop(struct sim_disk *disk, int64_t end)
{
    return store_dir_drop_empty_batches(sim_disk_store(disk), DIR, end);
}

/* The first segment ends behind its empty batch, or has a wrong checksum there. */
START_TEST(a_damaged_segment_stays_as_it_is)
{
    for (int is_short = 0; is_short < 2; is_short++) {
        struct sim_disk *disk = disk_with(1, 1);
        const struct store_fs *fs = sim_disk_store(disk);
        struct buf bytes = {0};
        struct store_stat after;
        ck_assert_int_eq(store_fs_read_file(fs, FIRST, 4096, &bytes), ERR_NONE);
        bytes.data[bytes.len - 1] ^= 1;
        bytes.len = is_short ? WIRE_BATCH_HEADER : bytes.len;
        ck_assert_int_eq(store_fs_write_file(fs, FIRST, buf_slice(&bytes), true), ERR_NONE);
        ck_assert_int_eq(drop(disk, END), ERR_NONE);
        ck_assert_int_eq(store_fs_stat(fs, FIRST, &after), ERR_NONE);
        ck_assert_uint_eq(after.size, bytes.len);
        buf_fini(&bytes);
        sim_disk_free(disk);
    }
}
END_TEST

START_TEST(only_empty_batches_below_the_limit_go)
{
    for (unsigned empty = 0; empty <= ALL; empty++) {
        struct sim_disk *disk = disk_with(empty, 1);
        ck_assert_int_eq(drop(disk, 3), ERR_NONE);
        ck_assert_uint_eq(batches_after_recovery(disk, END), ALL & ~(empty & 3));
        ck_assert_int_eq(drop(disk, END), ERR_NONE);
        ck_assert_uint_eq(batches_after_recovery(disk, 0), (ALL & ~empty) | LAST_SEGMENT);
        ck_assert_int_eq(drop(disk, INT64_MAX), ERR_NONE);
        ck_assert_uint_eq(batches_after_recovery(disk, 0), ALL & ~empty);
        sim_disk_free(disk);
    }
}
END_TEST

START_TEST(a_power_cut_at_any_step_costs_no_record)
{
    enum { EMPTY = 0xe, STEPS = 24, SEEDS = 8 };
    int interrupted = 0;
    for (uint32_t run = 0; run < STEPS * SEEDS; run++) {
        struct sim_disk *disk = disk_with(EMPTY, run + 1);
        sim_disk_halt_after(disk, run % STEPS + 1, NULL, NULL);
        interrupted += drop(disk, END) != ERR_NONE;
        sim_disk_crash(disk, SIM_DISK_POWER);
        ck_assert_uint_eq(batches_after_recovery(disk, END) | EMPTY, ALL);
        ck_assert_int_eq(drop(disk, END), ERR_NONE);
        ck_assert_uint_eq(batches_after_recovery(disk, END), ALL & ~EMPTY);
        sim_disk_free(disk);
    }
    ck_assert_int_gt(interrupted, 0);
    ck_assert_int_lt(interrupted, STEPS * SEEDS);
}
END_TEST

START_TEST(a_full_disk_costs_no_record)
{
    struct sim_disk *disk = disk_with(2, 1);
    sim_disk_set_rule(disk, SIM_OP_WRITE, 0, ERR_NO_SPACE, 1);
    ck_assert_int_eq(drop(disk, END), ERR_NO_SPACE);
    ck_assert_uint_eq(batches_after_recovery(disk, END), ALL);
    ck_assert_int_eq(drop(disk, END), ERR_NONE);
    ck_assert_uint_eq(batches_after_recovery(disk, END), ALL & ~2);
    sim_disk_free(disk);
}
END_TEST

UNIT_MAIN("empty batches", a_damaged_segment_stays_as_it_is, a_full_disk_costs_no_record,
          only_empty_batches_below_the_limit_go, a_power_cut_at_any_step_costs_no_record)
