/* A closed log of three segments with one aborted transaction, and ways to damage it. */
#ifndef TESTS_UNIT_STORE_SALVAGE_FIXTURE_H
#define TESTS_UNIT_STORE_SALVAGE_FIXTURE_H

#include <check.h>
#include <stdlib.h>

#include "store/segment/damage.h"
#include "store/fs/files_private.h"
#include "store/segment/seal.h"
#include "tests/lib/log_bench.h"

/* Three segments. A batch is larger than two sectors. */
enum { RECORDS = 30, BATCHES = 5, SPAN = RECORDS * BATCHES, ACTIVE = 2 * SPAN, END = 3 * SPAN };
enum { BIG = 1 << 20, OFFSET_AT = 5, LENGTH_AT = 9, EPOCH_AT = 13, BODY_AT = 100, ZEROES = -1 };

static struct log_bench b;
static size_t batch_bytes;
static struct buf file;
static char path[STORE_PATH_MAX];

static inline const char *path_of(int64_t base, const char *suffix)
{
    store_segment_path(path, LOG_BENCH_DIR, base, suffix);
    return path;
}

static inline void setup(void)
{
    log_bench_init(&b, 1);
    ck_assert_int_eq(log_bench_open(&b, true), ERR_NONE);
    for (int i = 0; i < 3 * BATCHES; i++) {
        ck_assert(i % BATCHES != 0 || store_log_roll(b.log, 1000) == ERR_NONE);
        ck_assert_int_eq(log_bench_append(&b, RECORDS, 1, 1000 + i), ERR_NONE);
    }
    struct store_aborted_txn txn = {7, ACTIVE, ACTIVE + RECORDS, ACTIVE + RECORDS + 1};
    ck_assert_int_eq(store_log_add_aborted(b.log, &txn), ERR_NONE);
    batch_bytes = store_log_size(b.log) / BATCHES / 3;
    log_bench_close(&b);
}

static inline void teardown(void)
{
    buf_fini(&file);
    log_bench_fini(&b);
}

static inline void load(int64_t base)
{
    buf_reset(&file);
    ck_assert_int_eq(store_fs_read_file(b.fs, path_of(base, ".log"), BIG, &file), ERR_NONE);
}

static inline void save(int64_t base)
{
    ck_assert_int_eq(store_fs_write_file(b.fs, path_of(base, ".log"), buf_slice(&file), true),
                     ERR_NONE);
}

static inline void remove_file(int64_t base, const char *suffix)
{
    ck_assert_int_eq(store_fs_unlink(b.fs, path_of(base, suffix)), ERR_NONE);
}

/* Flips a bit of byte `at` in the batch at `offset`, or makes all of it ZEROES. */
static inline void spoil(int64_t offset, int at)
{
    load(offset - offset % SPAN);
    uint8_t *batch = file.data + (size_t)(offset % SPAN / RECORDS) * batch_bytes;
    if (at == ZEROES) {
        memset(batch, 0, batch_bytes);
    } else {
        batch[at] ^= 0x10;
    }
    save(offset - offset % SPAN);
}

/* One byte, in place. */
static inline void overwrite(int64_t base, const char *suffix, uint64_t at)
{
    int fd = -1;
    ck_assert_int_eq(store_fs_open(b.fs, path_of(base, suffix), STORE_OPEN_WRITE, &fd), ERR_NONE);
    ck_assert_int_eq(store_fs_pwrite(b.fs, fd, slice_str("?"), at), ERR_NONE);
    store_fs_close(b.fs, fd);
}

static inline void open_log(bool clean)
{
    ck_assert_msg(log_bench_open(&b, clean) == ERR_NONE, "%s", b.why.text);
}

static inline enum err read_at(int64_t offset)
{
    struct store_read read;
    TRY(store_log_read(b.log, &(struct store_read_query){offset, INT64_MAX, BIG, true}, &read));
    ck_assert_uint_gt(read.length, 0);
    ck_assert_int_eq(read.base_offset, offset);
    store_read_done(&read);
    return ERR_NONE;
}

static inline void assert_lacks_only(int64_t from, int64_t to)
{
    struct store_damaged_segment damaged = store_log_damage(b.log, 0);
    ck_assert_int_eq(store_log_end_offset(b.log), END);
    ck_assert_int_eq(store_log_latest_epoch(b.log), 1);
    ck_assert_uint_eq(damaged.count, from < to);
    ck_assert(from == to || (damaged.ranges->from == from && damaged.ranges->to == to));
    for (int64_t offset = 0; offset < END; offset += RECORDS) {
        ck_assert_int_eq(read_at(offset), offset >= from && offset < to ? ERR_CORRUPT : ERR_NONE);
    }
    ck_assert_int_eq(store_log_flush(b.log), ERR_NONE);
}

static inline void count_txn(void *arg, const struct store_aborted_txn *txn)
{
    *(int *)arg += txn->producer_id == 7;
}

static inline int aborted_count(int64_t from, int64_t to)
{
    int count = 0;
    ck_assert_int_eq(store_log_aborted(b.log, from, to, count_txn, &count), ERR_NONE);
    return count;
}

static inline void verify(int64_t offset)
{
    struct store_verify *v = store_verify_new(b.log, offset, true);
    (void)store_verify_run(v, UINT64_MAX);
    ck_assert_int_eq(store_log_verified(b.log, v), ERR_NONE);
    store_verify_free(v);
}

#endif
