/* Verifying a segment, reading around its damage, and repairing it from another log. */
#include <check.h>

#include "store/log/served.h"
#include "tests/lib/log_bench.h"
#include "tests/unit/unit.h"

#define SEGMENT LOG_BENCH_DIR "/00000000000000000000.log"

enum { BATCHES = 8, RECORDS = 4, END = BATCHES * RECORDS, BIG = 1 << 30 };

struct fixture {
    struct log_bench b;
    struct buf good; /* the closed segment as it was written, and one more batch */
    size_t size;     /* of a batch */
};

static void set_up(struct fixture *f)
{
    *f = (struct fixture){0};
    log_bench_init(&f->b, 1);
    f->b.options.config.segment_bytes = BIG;
    ck_assert_int_eq(log_bench_open(&f->b, true), ERR_NONE);
    for (int i = 0; i < BATCHES; i++) {
        ck_assert_int_eq(log_bench_append(&f->b, RECORDS, 1, 1000), ERR_NONE);
    }
    ck_assert_int_eq(store_log_roll(f->b.log, 1000), ERR_NONE);
    ck_assert_int_eq(log_bench_append(&f->b, RECORDS, 1, 1000), ERR_NONE);
    ck_assert_int_eq(store_log_flush(f->b.log), ERR_NONE);
    log_bench_read_all(&f->b, 0, &f->good);
    f->size = f->good.len / (BATCHES + 1);
}

static void tear_down(struct fixture *f)
{
    buf_fini(&f->good);
    log_bench_fini(&f->b);
}

static void flip(struct fixture *f, size_t bit)
{
    int fd = -1;
    uint8_t byte = f->good.data[bit / 8] ^ (uint8_t)(1u << bit % 8);
    ck_assert_int_eq(store_fs_open(f->b.fs, SEGMENT, STORE_OPEN_WRITE, &fd), ERR_NONE);
    ck_assert_int_eq(store_fs_pwrite(f->b.fs, fd, slice_of(&byte, 1), bit / 8), ERR_NONE);
    store_fs_close(f->b.fs, fd);
}

static struct store_damaged_segment verify(struct fixture *f)
{
    struct store_verify *v = store_verify_new(f->b.log, 0, true);
    while (!store_verify_is_done(v)) {
        store_verify_run(v, 1);
    }
    ck_assert_int_eq(store_log_verified(f->b.log, v), ERR_NONE);
    store_verify_free(v);
    return store_log_damage(f->b.log, 0);
}

/* Exactly these offsets are damaged, and every other one is served with intact bytes only. */
static void expect_damage(struct fixture *f, int64_t from, int64_t to)
{
    struct store_damaged_segment found = verify(f);
    ck_assert(found.count == 1 && found.ranges[0].from == from && found.ranges[0].to == to);
    for (int64_t offset = 0; offset <= END; offset += RECORDS) {
        struct store_read read;
        enum err e =
            store_log_read(f->b.log, &(struct store_read_query){offset, BIG, BIG, true}, &read);
        int64_t until = offset < from ? from : max_i64(END, offset + RECORDS);
        ck_assert(offset >= from && offset < to
                      ? e == ERR_CORRUPT
                      : read.base_offset == offset &&
                            read.length == (size_t)(until - offset) / RECORDS * f->size);
        store_read_done(&read);
    }
}

/* The peer has `peer` for the first fetch, and `later` for the others. */
static enum err repair(struct fixture *f, struct store_repair_options options, struct slice peer,
                       struct slice later)
{
    struct store_repair *r = store_repair_new(f->b.log, &options);
    for (enum store_repair_state state; (state = store_repair_state(r)) < STORE_REPAIR_DONE;) {
        if (state == STORE_REPAIR_WORKS) {
            store_repair_run(r);
        } else if (state == STORE_REPAIR_SWAPS) {
            store_repair_swap(r, f->b.log);
        } else {
            while ((int64_t)load_u64(peer.data) < store_repair_wanted(r)) {
                peer = slice_of(peer.data + f->size, peer.len - f->size);
            }
            store_repair_give(r, &(struct store_fetched){.batches = peer, .high_watermark = BIG});
            peer = later;
        }
    }
    enum err e = store_repair_error(r);
    ck_assert_int_eq(store_repair_discard(r), ERR_NONE);
    store_repair_free(r);
    store_trash_empty(store_log_take_trash(f->b.log));
    return e;
}

static void expect_log(struct fixture *f, struct slice wanted)
{
    struct buf all = {0};
    log_bench_read_all(&f->b, 0, &all);
    ck_assert(slice_eq(buf_slice(&all), wanted) && store_log_damage(f->b.log, 0).count == 0);
    buf_fini(&all);
}

static const struct store_repair_options DENSE = {.is_dense = true};

static void expect_repair(struct fixture *f)
{
    ck_assert_int_eq(repair(f, DENSE, buf_slice(&f->good), buf_slice(&f->good)), ERR_NONE);
    expect_log(f, buf_slice(&f->good));
}

START_TEST(a_peer_without_the_range_changes_nothing)
{
    struct fixture f;
    set_up(&f);
    flip(&f, f.size * 8 - 1);
    expect_damage(&f, 0, RECORDS);
    struct slice rest = slice_of(f.good.data + f.size, f.good.len - f.size);
    ck_assert_int_eq(repair(&f, DENSE, rest, rest), ERR_CORRUPT_MESSAGE);
    f.good.data[f.size - 1] ^= 1;
    ck_assert_int_eq(repair(&f, DENSE, buf_slice(&f.good), rest), ERR_CORRUPT_MESSAGE);
    expect_damage(&f, 0, RECORDS);
    tear_down(&f);
}
END_TEST

START_TEST(a_log_that_is_compacted_differently_is_replaced_by_one_stable_copy)
{
    struct fixture f;
    set_up(&f);
    flip(&f, 2 * f.size * 8 - 1);
    expect_damage(&f, RECORDS, 2L * RECORDS);
    struct slice compacted = slice_of(f.good.data + 3 * f.size, f.good.len - 3 * f.size);
    struct store_repair_options options = {.end = END};
    ck_assert_int_eq(repair(&f, options, compacted, compacted), ERR_UNSUPPORTED);
    options.scope = STORE_REPAIR_PREFIX;
    ck_assert_int_eq(repair(&f, options, buf_slice(&f.good), compacted), ERR_CORRUPT_MESSAGE);
    ck_assert_int_eq(repair(&f, options, compacted, compacted), ERR_NONE);
    expect_log(&f, compacted);
    tear_down(&f);
}
END_TEST

START_TEST(any_flipped_bit_of_a_header_costs_one_batch_until_the_repair)
{
    static const int64_t batches[] = {0, 3, BATCHES - 1};
    struct fixture f;
    set_up(&f);
    for (size_t i = 0; i < ARRAY_LEN(batches); i++) {
        for (size_t bit = 0; bit < (size_t)WIRE_BATCH_HEADER * 8; bit++) {
            flip(&f, (size_t)batches[i] * f.size * 8 + bit);
            expect_damage(&f, batches[i] * RECORDS, (batches[i] + 1) * RECORDS);
            expect_repair(&f);
        }
    }
    tear_down(&f);
}
END_TEST

START_TEST(a_served_piece_fails_its_check_for_what_its_reader_would_reject)
{
    /* In a header: the lowest bits of base offset, length and leader epoch, the magic, the CRC. */
    static const size_t bytes[] = {7, 11, 15, 16, 20, WIRE_BATCH_HEADER};
    struct fixture f;
    struct store_read read;
    set_up(&f);
    struct store_read_query query = {RECORDS, END, (uint32_t)(7 * f.size / 2), true};
    ck_assert_int_eq(store_log_read(f.b.log, &query, &read), ERR_NONE);
    struct store_served served = store_log_served(f.b.log, &read, RECORDS);
    ck_assert_int_eq(store_served_check(&served), ERR_NONE);
    for (size_t batch = 0; batch <= 2; batch++) {
        for (size_t i = 0; i < ARRAY_LEN(bytes); i++) {
            size_t at = batch * f.size + bytes[i];
            bool is_served = batch > 0;
            flip(&f, at * 8);
            enum err e = store_served_check(&served);
            ck_assert_msg((e != ERR_NONE) == is_served, "batch %zu, byte %zu", batch, bytes[i]);
            f.good.data[at] ^= 1;
            flip(&f, at * 8);
            f.good.data[at] ^= 1;
        }
    }
    store_read_done(&served.read);
    store_read_done(&read);
    tear_down(&f);
}
END_TEST

START_TEST(a_shortened_or_missing_file_is_repaired)
{
    struct fixture f;
    set_up(&f);
    for (size_t len = 0; len < BATCHES * f.size; len += f.size / 2) {
        log_bench_close(&f.b);
        ck_assert_int_eq(store_fs_write_file(f.b.fs, SEGMENT, slice_of(f.good.data, len), true),
                         ERR_NONE);
        ck_assert_int_eq(log_bench_open(&f.b, true), ERR_NONE);
        expect_damage(&f, (int64_t)(len / f.size) * RECORDS, END);
        expect_repair(&f);
    }
    ck_assert_int_eq(store_fs_unlink(f.b.fs, SEGMENT), ERR_NONE);
    expect_damage(&f, 0, END);
    expect_repair(&f);
    tear_down(&f);
}
END_TEST

START_TEST(a_truncation_into_damage_keeps_what_is_below_it_known)
{
    struct fixture f;
    set_up(&f);
    flip(&f, 2 * f.size * 8 - 1);
    flip(&f, 3 * f.size * 8 - 1);
    expect_damage(&f, RECORDS, 3L * RECORDS);
    ck_assert_int_eq(store_log_truncate_to(f.b.log, 2L * RECORDS), ERR_NONE);
    ck_assert_int_eq(store_log_damage(f.b.log, 0).ranges[0].to, 2L * RECORDS);
    ck_assert_int_eq(store_log_truncate_to(f.b.log, RECORDS), ERR_NONE);
    expect_log(&f, slice_of(f.good.data, f.size));
    tear_down(&f);
}
END_TEST

UNIT_MAIN("repair", a_peer_without_the_range_changes_nothing,
          a_log_that_is_compacted_differently_is_replaced_by_one_stable_copy,
          any_flipped_bit_of_a_header_costs_one_batch_until_the_repair,
          a_served_piece_fails_its_check_for_what_its_reader_would_reject,
          a_shortened_or_missing_file_is_repaired,
          a_truncation_into_damage_keeps_what_is_below_it_known)
