/* Giving up damaged offsets: every range of a segment with interleaved transactions. */
#include <check.h>

#include "proto/kafka/aborted.h"
#include "tests/lib/log_bench.h"
#include "tests/lib/txn_batches.h"
#include "tests/unit/unit.h"

#define SEGMENT LOG_BENCH_DIR "/00000000000000000000"

/* A letter and a producer for each offset: data, abort, commit. Producer 4 never finishes. */
static const char script[] = "D1 D2 A1 D1 D3 C2 D4 C1 D2 D1 A3 D3 C1 A2 C3 D1 A1 D2 C2 ";

enum { END = (sizeof script - 1) / 3, ROLL = 13, NEW_EPOCH = 5, PRODUCERS = 5, OPEN = 4 };

struct fixture {
    struct log_bench b;
    struct buf good;
    size_t positions[END + 1];
};

static int producer_at(int64_t offset)
{
    return script[3 * offset + 1] - '0';
}

/* The first marker of its producer from `offset` on; 0: none. */
static char ending_of(const char *kinds, const int *producers, int64_t offset)
{
    for (int64_t i = offset; i < END; i++) {
        if (producers[i] == producers[offset] && kinds[i] != 'D') {
            return kinds[i];
        }
    }
    return 0;
}

static void set_up(struct fixture *f)
{
    int64_t first[PRODUCERS] = {-1, -1, -1, -1, -1};
    *f = (struct fixture){0};
    log_bench_init(&f->b, 1);
    f->b.options.config.segment_bytes = 1 << 20;
    ck_assert_int_eq(log_bench_open(&f->b, true), ERR_NONE);
    for (int64_t i = 0; i < END; i++) {
        char kind = script[3 * i];
        int id = producer_at(i);
        enum txn_batch_kind ending = kind == 'A' ? TXN_BATCH_ABORT : TXN_BATCH_COMMIT;
        txn_batch_put(&f->good, (struct txn_batch){kind == 'D' ? TXN_BATCH_DATA : ending, i, id, 0,
                                                   1 + (i >= NEW_EPOCH), 1000});
        f->positions[i + 1] = f->good.len;
        struct slice bytes =
            slice_of(f->good.data + f->positions[i], f->good.len - f->positions[i]);
        ck_assert(i != ROLL || store_log_roll(f->b.log, 1000) == ERR_NONE);
        ck_assert_int_eq(store_log_append(f->b.log, &bytes, 1, 1000), ERR_NONE);
        struct store_aborted_txn txn = {id, first[id], i, 0};
        ck_assert(kind != 'A' || store_log_add_aborted(f->b.log, &txn) == ERR_NONE);
        first[id] = kind != 'D' ? -1 : first[id] < 0 ? i : first[id];
    }
    ck_assert_int_eq(store_log_flush(f->b.log), ERR_NONE);
}

static void tear_down(struct fixture *f)
{
    buf_fini(&f->good);
    log_bench_fini(&f->b);
}

static uint32_t verify(struct fixture *f)
{
    struct store_verify *v = store_verify_new(f->b.log, 0, true);
    store_verify_run(v, UINT64_MAX);
    ck_assert_int_eq(store_log_verified(f->b.log, v), ERR_NONE);
    store_verify_free(v);
    return store_log_damage(f->b.log, 0).count;
}

static void damage(struct fixture *f, int64_t from, int64_t to)
{
    int fd = -1;
    ck_assert_int_eq(store_fs_open(f->b.fs, SEGMENT ".log", STORE_OPEN_WRITE, &fd), ERR_NONE);
    for (int64_t i = from; i < to; i++) {
        ck_assert_int_eq(store_fs_pwrite(f->b.fs, fd, slice_str("x"), f->positions[i + 1] - 1),
                         ERR_NONE);
    }
    store_fs_close(f->b.fs, fd);
    ck_assert_int_eq(verify(f), 1);
}

/* A peer has `batch` at `kept` and nothing else. */
static void accept_loss_with(struct fixture *f, int64_t kept, struct slice batch)
{
    struct store_aborted_txn open = {.producer_id = OPEN, .first_offset = 6};
    struct store_repair_options options = {.scope = STORE_REPAIR_LOSS,
                                           .open_txns = slice_of(&open, sizeof open)};
    struct store_repair *r = store_repair_new(f->b.log, &options);
    for (enum store_repair_state state; (state = store_repair_state(r)) < STORE_REPAIR_DONE;) {
        if (state == STORE_REPAIR_WORKS) {
            store_repair_run(r);
        } else if (state == STORE_REPAIR_SWAPS) {
            store_repair_swap(r, f->b.log);
        } else if (store_repair_wanted(r) == kept) {
            store_repair_give(r, &(struct store_fetched){.batches = batch, .high_watermark = END});
        } else {
            store_repair_give_up(r, store_repair_wanted(r) < kept ? kept : INT64_MAX);
        }
    }
    ck_assert_int_eq(store_repair_error(r), ERR_NONE);
    ck_assert_int_eq(store_repair_discard(r), ERR_NONE);
    store_repair_free(r);
    store_trash_empty(store_log_take_trash(f->b.log));
    ck_assert_int_eq(verify(f), 0);
}

/* The peer's batch is the one that was written there; -1: it has none. */
static void accept_loss(struct fixture *f, int64_t kept)
{
    struct slice batch = kept < 0 ? SLICE_NULL
                                  : slice_of(f->good.data + f->positions[kept],
                                             f->positions[kept + 1] - f->positions[kept]);
    accept_loss_with(f, kept, batch);
}

/* What the log has at each offset; the producer of a filler is 0. */
struct contents {
    char kinds[END];
    int producers[END];
    bool is_listed[END]; /* as aborted */
};

static void note_listed(void *arg, const struct store_aborted_txn *txn)
{
    struct contents *c = arg;
    ck_assert(c->kinds[txn->last_offset] == 'A');
    for (int64_t i = txn->first_offset; i < txn->last_offset; i++) {
        c->is_listed[i] |= c->producers[i] == txn->producer_id;
    }
}

static struct contents read_contents(struct fixture *f)
{
    struct contents c = {0};
    struct buf all = {0};
    struct wire_batch batch;
    int64_t next = 0;
    bool got = false;
    log_bench_read_all(&f->b, 0, &all);
    struct wire_batches it = wire_batches_of(buf_slice(&all));
    while (wire_batch_next(&it, &batch, &got) == ERR_NONE && got) {
        bool is_marker = (batch.attributes & WIRE_BATCH_CONTROL) != 0;
        bool aborts = false;
        ck_assert(!is_marker || wire_marker_aborts(&batch, &aborts) == ERR_NONE);
        ck_assert_int_eq(batch.base_offset, next);
        c.kinds[next] = (char)(!is_marker ? 'D' : aborts ? 'A' : 'C');
        c.producers[next] = (int)max_i64(batch.producer_id, 0);
        ck_assert_int_eq(batch.leader_epoch, 1 + (next >= NEW_EPOCH));
        next = wire_batch_last_offset(&batch) + 1;
        ck_assert_int_eq(batch.leader_epoch, 1 + (next > NEW_EPOCH));
    }
    ck_assert_int_eq(next, END);
    ck_assert_int_eq(store_log_aborted(f->b.log, 0, END, note_listed, &c), ERR_NONE);
    buf_fini(&all);
    return c;
}

/* The markers count for a replica that copies the log, and the index for this one. */
static void expect_endings(struct fixture *f, int64_t from, int64_t to, bool may_abort)
{
    struct contents before = {0};
    struct contents after = read_contents(f);
    for (int64_t i = 0; i < END; i++) {
        before.kinds[i] = script[3 * i];
        before.producers[i] = producer_at(i);
    }
    for (int64_t i = 0; i < END; i++) {
        ck_assert((i >= from && i < to) || after.producers[i] == before.producers[i]);
        if (after.kinds[i] != 'D' || after.producers[i] == 0) {
            continue;
        }
        char was = ending_of(before.kinds, before.producers, i);
        char is = ending_of(after.kinds, after.producers, i);
        ck_assert_msg((is == was || (may_abort && was == 'C' && is == 'A')) &&
                          after.is_listed[i] == (is == 'A'),
                      "lost [%d, %d), offset %d", (int)from, (int)to, (int)i);
    }
}

START_TEST(every_transaction_ends_as_before_whatever_range_is_lost)
{
    for (int64_t from = 0; from < ROLL; from++) {
        for (int64_t to = from + 1; to <= ROLL; to++) {
            struct fixture f;
            set_up(&f);
            damage(&f, from, to);
            accept_loss(&f, -1);
            expect_endings(&f, from, to, false);
            ck_assert(store_fs_exists(f.b.fs, SEGMENT ".log.truncated"));
            tear_down(&f);
        }
    }
}
END_TEST

START_TEST(what_a_peer_has_of_the_range_is_kept)
{
    for (int64_t kept = 2; kept < 10; kept++) {
        struct fixture f;
        set_up(&f);
        damage(&f, 2, 10);
        accept_loss(&f, kept);
        expect_endings(&f, 2, 10, false);
        ck_assert_int_eq(read_contents(&f).producers[kept], producer_at(kept));
        tear_down(&f);
    }
}
END_TEST

/* The peer has lost more than this replica, so its filler reaches over intact records. */
START_TEST(the_filler_of_a_peer_replaces_only_the_damaged_offsets)
{
    struct fixture f;
    struct buf filler = {0};
    set_up(&f);
    damage(&f, 8, 9);
    wire_filler_build(8, 10, 2, &filler);
    accept_loss_with(&f, 8, buf_slice(&filler));
    expect_endings(&f, 8, 9, false);
    ck_assert_int_eq(read_contents(&f).producers[8], 0);
    buf_fini(&filler);
    tear_down(&f);
}
END_TEST

START_TEST(without_its_index_an_aborted_transaction_stays_aborted)
{
    for (int64_t from = 0; from + 3 <= ROLL; from++) {
        struct fixture f;
        set_up(&f);
        damage(&f, from, from + 3);
        ck_assert_int_eq(store_fs_unlink(f.b.fs, SEGMENT ".txnindex"), ERR_NONE);
        accept_loss(&f, -1);
        expect_endings(&f, from, from + 3, true);
        tear_down(&f);
    }
}
END_TEST

static int64_t start_after_retention(struct fixture *f, int64_t now_ms)
{
    struct store_retention retention = {
        .bytes = -1, .ms = 5000, .high_watermark = ROLL, .now_ms = now_ms};
    ck_assert_int_eq(store_log_retain(f->b.log, &retention, NULL), ERR_NONE);
    return store_log_start_offset(f->b.log);
}

START_TEST(a_missing_segment_expires_with_the_next_one_also_once_it_is_given_up)
{
    for (int is_given_up = 0; is_given_up < 2; is_given_up++) {
        struct fixture f;
        set_up(&f);
        log_bench_close(&f.b);
        ck_assert_int_eq(store_fs_unlink(f.b.fs, SEGMENT ".log"), ERR_NONE);
        ck_assert_int_eq(store_fs_unlink(f.b.fs, SEGMENT ".index"), ERR_NONE);
        ck_assert_int_eq(store_fs_unlink(f.b.fs, SEGMENT ".timeindex"), ERR_NONE);
        sim_disk_set_time(f.b.disk, 6000);
        ck_assert_int_eq(log_bench_open(&f.b, true), ERR_NONE);
        ck_assert_int_eq(verify(&f), 1);
        if (is_given_up) {
            accept_loss(&f, -1);
        }
        ck_assert_int_eq(start_after_retention(&f, 6000), 0);
        ck_assert_int_eq(start_after_retention(&f, 6001), ROLL);
        tear_down(&f);
    }
}
END_TEST

UNIT_MAIN("loss", every_transaction_ends_as_before_whatever_range_is_lost,
          what_a_peer_has_of_the_range_is_kept,
          the_filler_of_a_peer_replaces_only_the_damaged_offsets,
          without_its_index_an_aborted_transaction_stays_aborted,
          a_missing_segment_expires_with_the_next_one_also_once_it_is_given_up)
