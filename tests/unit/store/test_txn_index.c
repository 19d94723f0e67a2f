/* The index of aborted transactions: what it finds, and how little it reads. */
#include "base/prng.h"
#include "tests/lib/log_bench.h"
#include "tests/unit/unit.h"

#define INDEX_PATH LOG_BENCH_DIR "/00000000000000000000.txnindex"

enum { ENTRY_BYTES = 34, MANY = 20000 };

static void collect(void *arg, const struct store_aborted_txn *txn)
{
    buf_put(arg, txn, sizeof *txn);
}

static size_t count_aborted(struct log_bench *b, int64_t from, int64_t to)
{
    struct buf found = {0};
    ck_assert_int_eq(store_log_aborted(b->log, from, to, collect, &found), ERR_NONE);
    size_t count = found.len / sizeof(struct store_aborted_txn);
    buf_fini(&found);
    return count;
}

/* The index does not depend on the records, so one batch is enough. */
static void extend_to(struct log_bench *b, int64_t end)
{
    struct buf bytes = {0};
    batch_put(&bytes, &(struct batch_spec){end - 1, 1, 0, 1000, 1});
    struct slice part = buf_slice(&bytes);
    ck_assert_int_eq(store_log_append(b->log, &part, 1, 1000), ERR_NONE);
    buf_fini(&bytes);
}

static void open_with(struct log_bench *b, int64_t end)
{
    log_bench_init(b, 1);
    ck_assert_int_eq(log_bench_open(b, true), ERR_NONE);
    extend_to(b, end);
}

static void add(struct log_bench *b, struct store_aborted_txn txn)
{
    ASSERT(store_log_add_aborted(b->log, &txn) == ERR_NONE);
}

/* The n-th of transactions that follow each other: a record and a marker. */
static struct store_aborted_txn short_txn(int64_t n)
{
    return (struct store_aborted_txn){7, 2 * n, 2 * n + 1, 2 * n + 2};
}

static void damage_entry(struct log_bench *b, uint64_t n)
{
    int fd = -1;
    ck_assert_int_eq(store_fs_open(b->fs, INDEX_PATH, STORE_OPEN_WRITE, &fd), ERR_NONE);
    ck_assert_int_eq(store_fs_pwrite(b->fs, fd, slice_str("??"), n * ENTRY_BYTES), ERR_NONE);
    store_fs_close(b->fs, fd);
}

START_TEST(a_damaged_entry_fails_the_reads_that_may_need_it)
{
    struct log_bench b;
    struct buf found = {0};
    open_with(&b, 2000);
    for (int64_t n = 0; n < 1000; n++) {
        add(&b, short_txn(n));
    }
    log_bench_close(&b);
    ck_assert_int_eq(log_bench_open(&b, true), ERR_NONE);
    damage_entry(&b, 999);
    ck_assert_uint_eq(count_aborted(&b, 0, 10), 5);
    ck_assert_int_eq(store_log_aborted(b.log, 1998, 2000, collect, &found), ERR_CORRUPT);
    buf_fini(&found);
    log_bench_fini(&b);
}
END_TEST

START_TEST(an_append_reads_nothing)
{
    struct log_bench b;
    open_with(&b, 2000);
    add(&b, short_txn(0));
    log_bench_close(&b);
    ck_assert_int_eq(log_bench_open(&b, true), ERR_NONE);
    uint64_t reads = sim_disk_calls(b.disk, SIM_OP_READ);
    for (int64_t n = 0; n < 1000; n++) {
        add(&b, short_txn(n));
    }
    ck_assert_uint_eq(sim_disk_calls(b.disk, SIM_OP_READ), reads);
    ck_assert_uint_eq(count_aborted(&b, 0, 2000), 1000);
    log_bench_fini(&b);
}
END_TEST

/* One transaction is open from the first offset to the last, so no entry says that the search may
 * stop. The damage shows that no read covers the whole file. */
START_TEST(a_fetch_reads_only_the_blocks_that_concern_it)
{
    struct log_bench b;
    const int64_t end = 2 * (int64_t)MANY + 10;
    open_with(&b, end);
    for (int64_t n = 1; n < MANY; n++) {
        struct store_aborted_txn txn = short_txn(n);
        txn.last_stable_offset = 0;
        add(&b, txn);
    }
    add(&b, (struct store_aborted_txn){8, 0, end - 5, end - 4});
    damage_entry(&b, 0);
    damage_entry(&b, MANY * 3 / 4);
    uint64_t reads = sim_disk_calls(b.disk, SIM_OP_READ);
    ck_assert_uint_eq(count_aborted(&b, MANY, MANY + 10), 6);
    ck_assert_uint_le(sim_disk_calls(b.disk, SIM_OP_READ), reads + 3);
    reads = sim_disk_calls(b.disk, SIM_OP_READ);
    ck_assert_uint_eq(count_aborted(&b, end - 4, end), 0);
    ck_assert_uint_eq(sim_disk_calls(b.disk, SIM_OP_READ), reads);
    log_bench_fini(&b);
}
END_TEST

/* A segment of 1 GiB can hold seven million. */
START_TEST(an_index_of_two_million_entries_is_sound)
{
    const int64_t count = 2000000;
    struct log_bench b;
    struct buf file = {0};
    open_with(&b, 2 * count + 2);
    log_bench_close(&b);
    uint8_t *entry = buf_extend(&file, (size_t)count * ENTRY_BYTES);
    memset(entry, 0, file.len);
    for (int64_t n = count - 1000; n < count; n++) {
        struct store_aborted_txn txn = short_txn(n);
        store_u64(entry + n * ENTRY_BYTES + 10, (uint64_t)txn.first_offset);
        store_u64(entry + n * ENTRY_BYTES + 18, (uint64_t)txn.last_offset);
        store_u64(entry + n * ENTRY_BYTES + 26, (uint64_t)txn.last_stable_offset);
    }
    ck_assert_int_eq(store_fs_write_file(b.fs, INDEX_PATH, buf_slice(&file), false), ERR_NONE);
    buf_fini(&file);
    ck_assert_int_eq(log_bench_open(&b, true), ERR_NONE);
    add(&b, short_txn(count));
    ck_assert_uint_eq(count_aborted(&b, 2 * count - 10, 2 * count + 2), 6);
    log_bench_fini(&b);
}
END_TEST

/* ---- against a model ---- */

struct model {
    struct log_bench bench;
    struct prng prng;
    struct buf txns; /* struct store_aborted_txn */
};

static int64_t draw(struct model *m, int64_t below)
{
    return (int64_t)prng_below(&m->prng, (uint64_t)below);
}

/* A run of markers. Some transactions reach far back, but none below the stable offset. */
static void add_run(struct model *m)
{
    int64_t begin = store_log_end_offset(m->bench.log);
    int64_t end = begin + 2 + draw(m, 900);
    extend_to(&m->bench, end);
    for (int64_t marker = begin + 1; marker < end; marker += 1 + draw(m, 3)) {
        int64_t stable = marker - marker % 1000;
        int64_t back = draw(m, 200) == 0 ? draw(m, 1000) : draw(m, 5);
        struct store_aborted_txn txn = {marker, max_i64(stable, marker - back), marker, stable};
        add(&m->bench, txn);
        collect(&m->txns, &txn);
    }
}

static void expected(const struct model *m, int64_t from, int64_t to, struct buf *out)
{
    const struct store_aborted_txn *txns = (const void *)m->txns.data;
    for (size_t i = 0; i < m->txns.len / sizeof *txns; i++) {
        if (txns[i].last_offset >= from && txns[i].first_offset < to) {
            collect(out, &txns[i]);
        }
    }
}

static void truncate_end(struct model *m)
{
    int64_t offset = max_i64(0, store_log_end_offset(m->bench.log) - draw(m, 700));
    const struct store_aborted_txn *txns = (const void *)m->txns.data;
    ck_assert_int_eq(store_log_truncate_to(m->bench.log, offset), ERR_NONE);
    ck_assert_int_eq(store_log_sync_truncation(m->bench.log), ERR_NONE);
    while (m->txns.len > 0 && txns[m->txns.len / sizeof *txns - 1].last_offset >= offset) {
        m->txns.len -= sizeof *txns;
    }
}

static void check_range(struct model *m)
{
    struct buf want = {0};
    struct buf got = {0};
    int64_t from = draw(m, store_log_end_offset(m->bench.log) + 1);
    int64_t to = from + 1 + draw(m, 600);
    expected(m, from, to, &want);
    ck_assert_int_eq(store_log_aborted(m->bench.log, from, to, collect, &got), ERR_NONE);
    ck_assert_uint_eq(got.len, want.len);
    ck_assert(want.len == 0 || slice_eq(buf_slice(&got), buf_slice(&want)));
    buf_fini(&want);
    buf_fini(&got);
}

/* Piece by piece, each read up to `step` offsets further, gives all entries once. */
static void check_pieces(struct log_bench *b, int64_t step, struct slice want)
{
    struct buf got = {0};
    for (int64_t at = 0; at < store_log_end_offset(b->log);) {
        struct store_aborted_piece piece;
        ck_assert_int_eq(store_log_aborted_piece(b->log, at, &piece), ERR_NONE);
        at = min_i64(piece.to, piece.from + step);
        ck_assert_int_eq(store_aborted_piece_read(&piece, at, &got), ERR_NONE);
        store_aborted_piece_done(&piece);
    }
    ck_assert(slice_eq(buf_slice(&got), want));
    buf_fini(&got);
}

START_TEST(it_agrees_with_a_list_through_rolls_truncations_and_restarts)
{
    for (uint64_t seed = 1; seed <= 5; seed++) {
        struct model m = {0};
        prng_init(&m.prng, seed);
        open_with(&m.bench, 1);
        for (int round = 0; round < 40; round++) {
            add_run(&m);
            int64_t event = draw(&m, 6);
            if (event == 0) {
                ck_assert_int_eq(store_log_roll(m.bench.log, 1000), ERR_NONE);
            } else if (event == 1) {
                truncate_end(&m);
            } else if (event == 2) {
                log_bench_close(&m.bench);
                ck_assert_int_eq(log_bench_open(&m.bench, true), ERR_NONE);
            }
            for (int i = 0; i < 5; i++) {
                check_range(&m);
            }
        }
        check_pieces(&m.bench, 777, buf_slice(&m.txns));
        buf_fini(&m.txns);
        log_bench_fini(&m.bench);
    }
}
END_TEST

START_TEST(a_large_index_is_copied_in_bounded_pieces)
{
    const int64_t count = 40000;
    struct log_bench b;
    struct buf want = {0};
    struct store_aborted_piece piece;
    open_with(&b, 2 * count);
    for (int64_t n = 0; n < count; n++) {
        struct store_aborted_txn txn = short_txn(n);
        add(&b, txn);
        collect(&want, &txn);
    }
    ck_assert_int_eq(store_log_aborted_piece(b.log, 0, &piece), ERR_NONE);
    ck_assert_int_lt(piece.to, 2 * count);
    store_aborted_piece_done(&piece);
    check_pieces(&b, 2 * count, buf_slice(&want));
    buf_fini(&want);
    log_bench_fini(&b);
}
END_TEST

int main(void)
{
    const TTest *const tests[] = {a_damaged_entry_fails_the_reads_that_may_need_it,
                                  an_append_reads_nothing,
                                  a_fetch_reads_only_the_blocks_that_concern_it,
                                  an_index_of_two_million_entries_is_sound,
                                  it_agrees_with_a_list_through_rolls_truncations_and_restarts,
                                  a_large_index_is_copied_in_bounded_pieces};
    TCase *tc = tcase_create("txn index");
    tcase_set_timeout(tc, 120);
    unit_add(tc, tests, ARRAY_LEN(tests), 0);
    return unit_run(suite_create("txn index"), tc);
}
