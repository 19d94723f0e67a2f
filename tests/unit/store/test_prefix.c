/* A log whose oldest records are elsewhere: restarts and prepended segments, across power cuts. */
#include <check.h>

#include "base/mem.h"
#include "store/log/prefix.h"
#include "tests/lib/log_bench.h"
#include "tests/unit/unit.h"

enum { SEEDS = 8, RECORDS = 3, END = 90, CHANGES = SIM_OP_ALL & ~(SIM_OP_READ | SIM_OP_LIST) };

static const struct store_epoch epochs[] = {{1, 0}, {4, 30}, {6, 60}};
static const struct store_producer_entry producer = {.producer_id = 42, .txn_first_offset = 27};
static const struct store_prefix prefix = {END, epochs, ARRAY_LEN(epochs), &producer, 1};

static void open_new(struct log_bench *b, uint64_t seed)
{
    log_bench_init(b, seed);
    b->options.config.segment_bytes = 1000;
    b->options.keeps_epochs = true;
    ck_assert_int_eq(log_bench_open(b, true), ERR_NONE);
}

static void fill_to(struct log_bench *b, int64_t end, int32_t epoch)
{
    while (store_log_end_offset(b->log) < end) {
        int64_t timestamp = 1000 + store_log_end_offset(b->log);
        ck_assert_int_eq(log_bench_append(b, RECORDS, epoch, timestamp), ERR_NONE);
    }
}

static void fill_lineage(struct log_bench *b)
{
    fill_to(b, 30, 1);
    fill_to(b, 60, 4);
    fill_to(b, END, 6);
    ck_assert_int_eq(store_log_flush(b->log), ERR_NONE);
}

static void check_epochs(const struct store_log *log)
{
    ck_assert_int_eq(store_log_epoch_at(log, 29), 1);
    ck_assert_int_eq(store_log_epoch_at(log, 30), 4);
    ck_assert_int_eq(store_log_epoch_at(log, END - 1), 6);
}

/* Its only producer, or −1 without a snapshot at that offset. */
static int64_t producer_at(const struct log_bench *b, int64_t offset)
{
    struct store_producer_entry *entries;
    size_t count;
    if (store_snapshot_read(b->fs, LOG_BENCH_DIR, offset, &entries, &count) != ERR_NONE) {
        return -1;
    }
    ck_assert_uint_eq(count, 1);
    int64_t id = entries[0].producer_id;
    mem_free(entries);
    return id;
}

/* ---- epochs ---- */

START_TEST(epochs_outlive_their_segments_as_far_as_asked)
{
    struct log_bench b;
    open_new(&b, 1);
    fill_lineage(&b);
    ck_assert_int_eq(store_log_set_start(b.log, 75), ERR_NONE);
    ck_assert_int_eq(store_log_flush(b.log), ERR_NONE);
    log_bench_crash(&b, SIM_DISK_LOSE, END);
    ck_assert_int_eq(log_bench_open(&b, false), ERR_NONE);
    check_epochs(b.log);
    store_log_keep_epochs(b.log, 40);
    ck_assert_int_eq(store_log_epoch_at(b.log, 29), -1);
    ck_assert_int_eq(store_log_epoch_at(b.log, 40), 4);
    log_bench_fini(&b);
}
END_TEST

/* Else epoch 1 would seem to last until the log's start. */
START_TEST(old_epochs_are_dropped_if_the_file_may_lack_some)
{
    struct log_bench b;
    open_new(&b, 1);
    fill_to(&b, 30, 1);
    ck_assert_int_eq(store_log_flush(b.log), ERR_NONE);
    fill_to(&b, 60, 4);
    ck_assert_int_eq(store_log_roll(b.log, 0), ERR_NONE);
    fill_to(&b, END, 6);
    ck_assert_int_eq(store_log_set_start(b.log, 60), ERR_NONE);
    log_bench_crash(&b, SIM_DISK_KILL, 30);
    ck_assert_int_eq(log_bench_open(&b, false), ERR_NONE);
    ck_assert_int_eq(store_log_epoch_at(b.log, 59), -1);
    ck_assert_int_eq(store_log_epoch_at(b.log, 60), 6);
    log_bench_fini(&b);
}
END_TEST

/* ---- restarting ---- */

/* The old log is of a lost branch, and has a snapshot at the very offset; perhaps a segment, too.
 */
static bool restart_and_crash(uint64_t seed, uint32_t calls)
{
    static const struct store_producer_entry lost = {.producer_id = 13};
    struct log_bench b;
    open_new(&b, seed);
    fill_to(&b, END - (seed % 2 == 0 ? 0 : RECORDS), 2);
    ck_assert_int_eq(store_log_roll(b.log, 0), ERR_NONE);
    ck_assert_int_eq(store_snapshot_write(b.fs, LOG_BENCH_DIR, END, &lost, 1), ERR_NONE);
    ck_assert_int_eq(store_snapshot_sync(b.fs, LOG_BENCH_DIR, END), ERR_NONE);
    fill_to(&b, END + 9, 2);
    ck_assert_int_eq(store_log_flush(b.log), ERR_NONE);
    sim_disk_set_rule(b.disk, CHANGES, calls, ERR_IO, SIM_FOR_EVER);
    bool done = store_log_restart(b.log, &prefix) == ERR_NONE;
    log_bench_crash(&b, seed == 1 ? SIM_DISK_KILL : SIM_DISK_POWER, done ? END : END + 9);
    b.options.log_start_offset = 0;
    ck_assert_int_eq(log_bench_open(&b, false), ERR_NONE);
    bool is_new = store_log_start_offset(b.log) == END;
    ck_assert(is_new || store_log_start_offset(b.log) == 0);
    if (done || (is_new && producer_at(&b, END) >= 0)) {
        ck_assert(is_new);
        ck_assert_int_eq(store_log_end_offset(b.log), END);
        ck_assert_int_eq(producer_at(&b, END), producer.producer_id);
        check_epochs(b.log);
    }
    if (!is_new) { /* a beginning of the old log, without a hole */
        ck_assert_int_eq(store_log_size(b.log) > 0 ? store_log_latest_epoch(b.log) : 2, 2);
        ck_assert(store_log_end_offset(b.log) != END || store_log_active_base(b.log) < END);
    }
    log_bench_fini(&b);
    return done;
}

START_TEST(a_restart_that_is_interrupted_never_looks_complete)
{
    uint32_t calls = 0;
    while (!restart_and_crash((uint64_t)_i, calls)) {
        calls++;
    }
    ck_assert_uint_gt(calls, 10);
}
END_TEST

/* ---- prepending ---- */

static const struct store_aborted_txn aborted[] = {
    {.producer_id = 7, .first_offset = 3, .last_offset = 29, .last_stable_offset = 27},
    {.producer_id = 42, .first_offset = 27, .last_offset = 44, .last_stable_offset = 45}};

struct recall {
    struct log_bench b;
    struct buf all;  /* the batches from offset 0 on */
    struct buf rest; /* from offset 30 on */
};

/* The log begins at 60. */
static void recall_init(struct recall *r, uint64_t seed)
{
    *r = (struct recall){0};
    open_new(&r->b, seed);
    fill_to(&r->b, 30, 1);
    fill_to(&r->b, 60, 4);
    ck_assert_int_eq(store_log_roll(r->b.log, 0), ERR_NONE);
    fill_to(&r->b, END, 6);
    log_bench_read_all(&r->b, 0, &r->all);
    log_bench_read_all(&r->b, 30, &r->rest);
    ck_assert_int_eq(store_log_set_start(r->b.log, 60), ERR_NONE);
    store_log_keep_epochs(r->b.log, INT64_MAX);
    store_log_keep_epochs(r->b.log, 0);
    ck_assert(!store_log_prepend_epoch(r->b.log, 6, 60));
    ck_assert(store_log_prepend_epoch(r->b.log, 4, 30));
    ck_assert(store_log_prepend_epoch(r->b.log, 1, 0));
    ck_assert(!store_log_is_synced(r->b.log, 60));
    ck_assert_int_eq(store_log_flush(r->b.log), ERR_NONE);
    ck_assert(store_log_is_synced(r->b.log, END));
}

static void recall_fini(struct recall *r)
{
    buf_fini(&r->all);
    buf_fini(&r->rest);
    log_bench_fini(&r->b);
}

/* Both sources overlap the log. */
static enum err write_segment(struct recall *r, struct store_prepend *prepend, int64_t base)
{
    struct store_prepend_source source = {.base_offset = base,
                                          .batches = buf_slice(base == 0 ? &r->all : &r->rest),
                                          .aborted = aborted,
                                          .aborted_count = ARRAY_LEN(aborted),
                                          .producers = &producer,
                                          .producer_count = base > 0};
    return store_prepend_write(prepend, &source);
}

static enum err prepend_segment(struct recall *r, int64_t base)
{
    struct store_prepend *prepend = store_prepend_new(r->b.log);
    enum err e = write_segment(r, prepend, base);
    if (e == ERR_NONE) {
        e = store_prepend_commit(prepend, r->b.log);
    }
    if (e != ERR_NONE) {
        store_prepend_discard(prepend);
    }
    store_prepend_free(prepend);
    store_log_lower_start(r->b.log, 0);
    return e;
}

static void count_aborted(void *arg, const struct store_aborted_txn *txn)
{
    (void)txn;
    ++*(int *)arg;
}

/* From its start on the log is what it was, with its indexes. */
static void check_recalled(struct recall *r)
{
    int64_t start = store_log_start_offset(r->b.log);
    struct buf bytes = {0};
    struct store_batch batch;
    struct store_read read;
    bool found = false;
    int count = 0;
    log_bench_read_all(&r->b, start, &bytes);
    ck_assert_uint_eq(bytes.len * END, r->all.len * (size_t)(END - start));
    ck_assert_mem_eq(bytes.data, r->all.data + r->all.len - bytes.len, bytes.len);
    buf_fini(&bytes);
    check_epochs(r->b.log);
    ck_assert_int_eq(store_log_aborted(r->b.log, start, END, count_aborted, &count), ERR_NONE);
    ck_assert_int_eq(count, (60 - start) / 30);
    ck_assert_int_eq(store_log_find_timestamp(r->b.log, 1012, &batch, &read, &found), ERR_NONE);
    ck_assert(found);
    ck_assert_int_eq(batch.base_offset, max_i64(start, 12));
    store_read_done(&read);
    ck_assert_uint_eq(store_log_recovery(r->b.log)->segments_deleted, 0);
}

static bool prepend_and_crash(uint64_t seed, uint32_t calls)
{
    struct recall r;
    recall_init(&r, seed);
    sim_disk_set_rule(r.b.disk, CHANGES, calls, ERR_IO, SIM_FOR_EVER);
    bool done = prepend_segment(&r, 30) == ERR_NONE && prepend_segment(&r, 0) == ERR_NONE &&
                store_log_flush(r.b.log) == ERR_NONE;
    log_bench_crash(&r.b, seed == 1 ? SIM_DISK_KILL : SIM_DISK_POWER, END);
    r.b.options.log_start_offset = 0;
    ck_assert_int_eq(log_bench_open(&r.b, false), ERR_NONE);
    ck_assert(!done || store_log_start_offset(r.b.log) == 0);
    check_recalled(&r);
    recall_fini(&r);
    return done;
}

START_TEST(a_prepended_segment_is_there_whole_or_not_at_all)
{
    uint32_t calls = 0;
    while (!prepend_and_crash((uint64_t)_i, calls)) {
        calls++;
    }
    ck_assert_uint_gt(calls, 30);
}
END_TEST

START_TEST(a_source_that_begins_inside_a_batch_brings_that_batch)
{
    struct recall r;
    recall_init(&r, 1);
    ck_assert_int_eq(prepend_segment(&r, 31), ERR_NONE);
    ck_assert_int_eq(store_log_start_offset(r.b.log), 30);
    check_recalled(&r);
    recall_fini(&r);
}
END_TEST

static void count_temporary(void *arg, const char *name)
{
    *(int *)arg += strstr(name, ".cleaned") != NULL || strstr(name, ".swap") != NULL;
}

static void check_no_leftovers(const struct log_bench *b)
{
    int count = 0;
    ck_assert_int_eq(store_fs_list(b->fs, LOG_BENCH_DIR, count_temporary, &count), ERR_NONE);
    ck_assert_int_eq(count, 0);
}

START_TEST(a_full_disk_leaves_the_log_as_it_was)
{
    struct recall r;
    recall_init(&r, 1);
    for (uint32_t calls = 0; store_log_start_offset(r.b.log) == 60; calls++) {
        sim_disk_set_rule(r.b.disk, SIM_OP_WRITE, calls, ERR_NO_SPACE, SIM_FOR_EVER);
        enum err e = prepend_segment(&r, 30);
        ck_assert_int_eq(e, sim_disk_struck(r.b.disk) ? ERR_NO_SPACE : ERR_NONE);
        sim_disk_heal(r.b.disk);
        check_no_leftovers(&r.b);
        check_recalled(&r);
    }
    ck_assert_int_eq(producer_at(&r.b, 30), producer.producer_id);
    recall_fini(&r);
}
END_TEST

START_TEST(a_segment_is_not_prepended_to_a_log_that_has_restarted)
{
    struct recall r;
    recall_init(&r, 1);
    struct store_prepend *prepend = store_prepend_new(r.b.log);
    ck_assert_int_eq(write_segment(&r, prepend, 30), ERR_NONE);
    ck_assert_int_eq(store_log_restart(r.b.log, &prefix), ERR_NONE);
    ck_assert_int_eq(store_prepend_commit(prepend, r.b.log), ERR_NOT_FOUND);
    store_prepend_discard(prepend);
    store_prepend_free(prepend);
    check_no_leftovers(&r.b);
    ck_assert_int_eq(store_log_base_offset(r.b.log), END);
    recall_fini(&r);
}
END_TEST

/* Compaction leaves such ranges. */
START_TEST(offsets_too_far_apart_become_two_segments)
{
    struct recall r;
    recall_init(&r, 1);
    struct store_prefix far = {.end_offset = (int64_t)INT32_MAX + 200};
    ck_assert_int_eq(store_log_restart(r.b.log, &far), ERR_NONE);
    ck_assert_int_eq(prepend_segment(&r, 0), ERR_NONE);
    ck_assert_int_eq(store_log_start_offset(r.b.log), 200);
    ck_assert_int_eq(prepend_segment(&r, 0), ERR_NONE);
    struct store_read_query query = {.end_offset = END, .max_bytes = 1 << 20};
    struct store_read read;
    ck_assert_int_eq(store_log_read(r.b.log, &query, &read), ERR_NONE);
    ck_assert_uint_eq(read.length, r.all.len);
    store_read_done(&read);
    recall_fini(&r);
}
END_TEST

/* ---- a first segment with base 0 whose batches begin at 30 ---- */

static void begin_above_base(struct recall *r, uint64_t seed)
{
    recall_init(r, seed);
    log_bench_fini(&r->b);
    log_bench_init(&r->b, seed);
    r->b.options.keeps_epochs = true;
    ck_assert_int_eq(log_bench_open(&r->b, true), ERR_NONE);
    struct slice batches = buf_slice(&r->rest);
    ck_assert_int_eq(store_log_append(r->b.log, &batches, 1, 0), ERR_NONE);
    ck_assert_int_eq(store_log_add_aborted(r->b.log, &aborted[1]), ERR_NONE);
    ck_assert(store_log_prepend_epoch(r->b.log, 1, 0));
    ck_assert_int_eq(store_log_roll(r->b.log, 0), ERR_NONE);
    ck_assert_int_eq(store_log_flush(r->b.log), ERR_NONE);
    log_bench_crash(&r->b, SIM_DISK_KILL, END);
}

static bool rename_and_crash(uint64_t seed, uint32_t calls)
{
    struct recall r;
    begin_above_base(&r, seed);
    r.b.options.log_start_offset = 34;
    sim_disk_set_rule(r.b.disk, CHANGES, calls, ERR_IO, SIM_FOR_EVER);
    bool done = log_bench_open(&r.b, false) == ERR_NONE;
    store_log_abandon(r.b.log);
    r.b.log = NULL;
    sim_disk_crash(r.b.disk, seed == 1 ? SIM_DISK_KILL : SIM_DISK_POWER);
    ck_assert_int_eq(log_bench_open(&r.b, false), ERR_NONE);
    ck_assert_int_eq(store_log_base_offset(r.b.log), 30);
    ck_assert_uint_eq(store_log_damage(r.b.log, 0).count, 0);
    ck_assert_int_eq(prepend_segment(&r, 0), ERR_NONE);
    check_recalled(&r);
    recall_fini(&r);
    return done;
}

START_TEST(opening_names_the_first_segment_after_its_first_batch)
{
    uint32_t calls = 0;
    while (!rename_and_crash((uint64_t)_i, calls)) {
        calls++;
    }
    ck_assert_uint_gt(calls, 5);
}
END_TEST

/* Compaction leaves such segments too. */
START_TEST(renaming_the_first_segment_does_not_raise_the_log_start)
{
    struct recall r;
    begin_above_base(&r, 1);
    r.b.options.log_start_offset = _i;
    ck_assert_int_eq(log_bench_open(&r.b, false), ERR_NONE);
    ck_assert_int_eq(store_log_start_offset(r.b.log), _i);
    ck_assert_int_eq(store_log_base_offset(r.b.log), _i);
    recall_fini(&r);
}
END_TEST

START_TEST(a_missing_segment_that_cannot_be_created_leaves_the_log_as_it_was)
{
    int failures = 0;
    for (uint32_t after = 0;; after++) {
        struct log_bench b;
        open_new(&b, 1);
        ck_assert_int_eq(store_log_truncate_fully(b.log, 30), ERR_NONE);
        fill_to(&b, 36, 1);
        sim_disk_set_rule(b.disk, SIM_OP_OPEN, after, ERR_BUSY, 1);
        enum err e = store_log_prepend_missing(b.log, 0);
        sim_disk_heal(b.disk);
        ck_assert_uint_eq(store_log_segment_count(b.log), e == ERR_NONE ? 2 : 1);
        ck_assert_int_eq(store_log_start_offset(b.log), e == ERR_NONE ? 0 : 30);
        log_bench_close(&b);
        ck_assert_int_eq(log_bench_open(&b, true), ERR_NONE);
        ck_assert_uint_eq(store_log_segment_count(b.log), e == ERR_NONE ? 2 : 1);
        ck_assert_int_eq(store_log_end_offset(b.log), 36);
        log_bench_fini(&b);
        if (e == ERR_NONE) {
            break;
        }
        failures++;
    }
    ck_assert_int_ge(failures, 2); /* the seal and the segment */
}
END_TEST

int main(void)
{
    const TTest *const tests[] = {old_epochs_are_dropped_if_the_file_may_lack_some,
                                  a_full_disk_leaves_the_log_as_it_was,
                                  a_segment_is_not_prepended_to_a_log_that_has_restarted,
                                  epochs_outlive_their_segments_as_far_as_asked,
                                  offsets_too_far_apart_become_two_segments,
                                  a_source_that_begins_inside_a_batch_brings_that_batch};
    TCase *tc = tcase_create("prefix");
    tcase_set_timeout(tc, 120);
    unit_add(tc, tests, ARRAY_LEN(tests), 0);
    tcase_add_test(tc, a_missing_segment_that_cannot_be_created_leaves_the_log_as_it_was);
    tcase_add_loop_test(tc, a_restart_that_is_interrupted_never_looks_complete, 1, SEEDS + 1);
    tcase_add_loop_test(tc, a_prepended_segment_is_there_whole_or_not_at_all, 1, SEEDS + 1);
    tcase_add_loop_test(tc, opening_names_the_first_segment_after_its_first_batch, 1, SEEDS + 1);
    tcase_add_loop_test(tc, renaming_the_first_segment_does_not_raise_the_log_start, 0, 2);
    return unit_run(suite_create("prefix"), tc);
}
