/* Reading without waiting, and on views: the same results, and none from a log that has changed. */
#include "store/log/view.h"
#include "tests/lib/log_bench.h"
#include "tests/unit/unit.h"

enum { BATCHES = 600, RECORDS = 3 /* in each */, END = BATCHES * RECORDS };

#define FIRST_INDEX LOG_BENCH_DIR "/00000000000000000000.index"

/* Several segments, of which only the last has its indexes loaded. */
static void start(struct log_bench *b)
{
    log_bench_init(b, 1);
    ck_assert_int_eq(log_bench_open(b, true), ERR_NONE);
    for (int i = 0; i < BATCHES; i++) {
        ASSERT(log_bench_append(b, RECORDS, 1, 1000 + i) == ERR_NONE);
    }
    log_bench_close(b);
    ck_assert_int_eq(log_bench_open(b, true), ERR_NONE);
    ck_assert_uint_gt(store_log_segment_count(b->log), 4);
}

struct finding {
    struct store_read_query query;
    struct store_span span;
    enum err result;
};

static void find(void *arg, struct store_log *copy)
{
    struct finding *f = arg;
    f->result = store_log_find_span(copy, &f->query, true, &f->span);
}

static struct store_view *run_view(struct log_bench *b, struct finding *f)
{
    struct store_view *view = store_log_view(b->log, f->query.offset, 1);
    store_view_run(view, find, f);
    return view;
}

static enum err read_nowait(struct log_bench *b, int64_t offset)
{
    struct store_read read;
    store_log_nowait_begin(b->log);
    enum err e = store_log_read(b->log, &(struct store_read_query){offset, END, 1, true}, &read);
    (void)store_log_nowait_end(b->log);
    store_read_done(&read);
    return e;
}

START_TEST(nothing_is_opened_or_loaded_without_waiting)
{
    struct log_bench b;
    start(&b);
    uint64_t calls = sim_disk_calls(b.disk, SIM_OP_ALL);
    ck_assert_int_eq(read_nowait(&b, 100), ERR_WOULD_BLOCK);
    struct finding f = {.query = {100, END, 1, true}};
    struct store_view *view = store_log_view(b.log, 100, 1);
    ck_assert_uint_eq(sim_disk_calls(b.disk, SIM_OP_ALL), calls);
    store_view_run(view, find, &f);

    struct store_read read;
    calls = sim_disk_calls(b.disk, SIM_OP_READ);
    ck_assert(store_log_view_done(b.log, view));
    ck_assert_int_eq(store_log_read_span(b.log, &f.span, &f.query, &read), ERR_NONE);
    ck_assert_uint_eq(sim_disk_calls(b.disk, SIM_OP_READ), calls);
    store_read_done(&read);
    ck_assert_int_eq(read_nowait(&b, 130), ERR_NONE);
    store_view_free(view);
    log_bench_fini(&b);
}
END_TEST

static void compare(struct log_bench *b, const struct store_read_query *query, uint32_t asked_bytes)
{
    struct finding f = {.query = *query};
    f.query.max_bytes = asked_bytes;
    struct store_view *view = run_view(b, &f);
    struct store_read got;
    struct store_read want;
    int64_t bound = 0;
    ASSERT(store_log_view_done(b->log, view) && f.result == ERR_NONE);
    ASSERT(store_log_read_span(b->log, &f.span, query, &got) == ERR_NONE);
    ASSERT(store_log_read(b->log, query, &want) == ERR_NONE);
    ck_assert(got.file == want.file && got.position == want.position && got.length == want.length &&
              got.base_offset == want.base_offset);
    ASSERT(want.length == 0 || store_log_read_bound(b->log, &want, &bound) == ERR_NONE);
    ck_assert_int_ge(f.span.bound, bound);
    store_read_done(&got);
    store_read_done(&want);
    store_view_free(view);
}

START_TEST(a_view_finds_what_the_log_finds)
{
    struct log_bench b;
    start(&b);
    for (int64_t offset = 0; offset <= END; offset += 7) {
        int64_t end = min_i64(offset + offset % 400, END);
        uint32_t bytes = (uint32_t)(offset % 5 * 150);
        compare(&b, &(struct store_read_query){offset, end, bytes, offset % 2 == 0},
                bytes + (uint32_t)(offset % 3 * 1000));
    }
    log_bench_fini(&b);
}
END_TEST

START_TEST(a_missing_index_is_rebuilt_by_the_view_and_written_by_the_log)
{
    struct log_bench b;
    start(&b);
    ck_assert_int_eq(store_fs_unlink(b.fs, FIRST_INDEX), ERR_NONE);
    struct finding f = {.query = {100, END, 1, true}};
    struct store_view *view = run_view(&b, &f);
    struct store_view *second = run_view(&b, &f);
    ck_assert_int_eq(f.result, ERR_NONE);
    ck_assert_int_eq(f.span.base_offset, 99);
    ck_assert(!store_fs_exists(b.fs, FIRST_INDEX));
    uint64_t reads = sim_disk_calls(b.disk, SIM_OP_READ);
    ck_assert(store_log_view_done(b.log, view));
    ck_assert_uint_eq(sim_disk_calls(b.disk, SIM_OP_READ), reads);
    ck_assert(store_view_is_current(view, b.log));
    ck_assert(!store_log_view_done(b.log, second));
    store_view_free(view);
    store_view_free(second);

    ck_assert_int_eq(store_log_flush(b.log), ERR_NONE);
    log_bench_crash(&b, SIM_DISK_LOSE, END);
    struct store_stat index;
    ck_assert_int_eq(store_fs_stat(b.fs, FIRST_INDEX, &index), ERR_NONE);
    ck_assert_uint_gt(index.size, 0);
    log_bench_fini(&b);
}
END_TEST

enum change { APPEND, TRUNCATE, DELETE_RECORDS, RENAME, REOPEN, CHANGES };

static enum err make_change(struct log_bench *b, enum change change)
{
    if (change == REOPEN) {
        log_bench_close(b);
    }
    return change == APPEND           ? log_bench_append(b, 1, 1, 5000)
           : change == TRUNCATE       ? store_log_truncate_to(b->log, 50)
           : change == DELETE_RECORDS ? store_log_set_start(b->log, END / 2)
           : change == RENAME         ? store_log_rename(b->log, "/data/other-0")
                                      : log_bench_open(b, true);
}

START_TEST(only_appends_leave_a_view_current)
{
    for (enum change change = APPEND; change < CHANGES; change++) {
        struct log_bench b;
        start(&b);
        struct finding f = {.query = {100, END, 1, true}};
        struct store_view *view = store_log_view(b.log, 100, 1);
        ck_assert_int_eq(make_change(&b, change), ERR_NONE);
        store_view_run(view, find, &f);
        ck_assert_int_eq(store_log_view_done(b.log, view), change == APPEND);
        store_view_free(view);
        log_bench_fini(&b);
    }
}
END_TEST

#define FIRST_LOG LOG_BENCH_DIR "/00000000000000000000.log"

static void flip_bit(struct log_bench *b, uint64_t position)
{
    int fd = -1;
    uint8_t byte = 0;
    size_t got = 0;
    ASSERT(store_fs_open(b->fs, FIRST_LOG, STORE_OPEN_WRITE, &fd) == ERR_NONE);
    ASSERT(store_fs_pread(b->fs, fd, store_room(&byte, 1), position, &got) == ERR_NONE);
    byte ^= 0x10;
    ASSERT(b->fs->ops->pwritev(b->fs->state, fd, &(struct slice){&byte, 1}, 1, position) ==
           ERR_NONE);
    store_fs_close(b->fs, fd);
}

static struct store_span span_of(struct log_bench *b, int64_t offset, uint32_t max_bytes)
{
    struct finding f = {.query = {offset, END, max_bytes, true}};
    find(&f, b->log);
    return f.result == ERR_NONE && store_log_verify_span(b->log, &f.span) == ERR_NONE
               ? f.span
               : (struct store_span){0};
}

/* Readers take the whole batches of a span, by their lengths. */
START_TEST(a_verified_span_has_no_damaged_batch)
{
    enum { BATCH = 5, LENGTH_AT = 8, MAGIC_AT = 16 };
    struct log_bench b;
    start(&b);
    struct store_span good = span_of(&b, BATCH * RECORDS, 1);
    uint32_t end = good.position + good.length;
    for (uint32_t at = 0; at < good.length; at++) {
        if (at >= LENGTH_AT && at < MAGIC_AT) {
            continue; /* a wrong length is a part of a batch, and no reader depends on the epoch */
        }
        flip_bit(&b, good.position + at);
        ck_assert_uint_eq(span_of(&b, 0, end).length, good.position);
        ck_assert_uint_eq(span_of(&b, 0, 2 * end).length, good.position);
        flip_bit(&b, good.position + at);
        ck_assert_uint_eq(span_of(&b, 0, end + 1).length, end + 1);
    }
    flip_bit(&b, end - 1);
    ck_assert_uint_eq(span_of(&b, BATCH * RECORDS, 2 * end).length, 0);
    log_bench_fini(&b);
}
END_TEST

static bool is_always_cached(void *state, int fd, uint64_t offset, size_t len)
{
    (void)state, (void)fd, (void)offset, (void)len;
    return true;
}

/* One fetch reads a closed segment, and then at the log's end. */
START_TEST(an_empty_read_makes_nothing_trusted)
{
    enum { SEGMENT_BYTES = 40 << 10 }; /* smaller spans are always checked */
    struct log_bench b;
    log_bench_init(&b, 1);
    struct store_fs_ops ops = *b.fs->ops;
    struct store_fs cached = *b.fs;
    ops.is_cached = is_always_cached;
    cached.ops = &ops;
    b.options.files = store_files_new(&cached, 16);
    b.options.config.segment_bytes = SEGMENT_BYTES;
    ck_assert_int_eq(log_bench_open(&b, true), ERR_NONE);
    while (store_log_segment_count(b.log) < 2) {
        ASSERT(log_bench_append(&b, RECORDS, 1, 1000) == ERR_NONE);
    }
    int64_t second = store_log_active_base(b.log);
    while (store_log_segment_count(b.log) < 3) {
        ASSERT(log_bench_append(&b, RECORDS, 1, 1000) == ERR_NONE);
    }
    int64_t end = store_log_end_offset(b.log);
    log_bench_close(&b);
    ck_assert_int_eq(log_bench_open(&b, true), ERR_NONE);
    uint32_t batch_bytes = span_of(&b, 0, 1).length;
    flip_bit(&b, 2 * batch_bytes - 1);

    const int64_t offsets[] = {second, end, 0};
    struct store_read reads[3];
    for (int i = 0; i < 3; i++) {
        struct store_read_query query = {offsets[i], end, SEGMENT_BYTES, true};
        ASSERT(store_log_read_verified(b.log, &query, false, &reads[i]) == ERR_NONE);
    }
    ck_assert_uint_eq(reads[2].length, batch_bytes);
    for (int i = 0; i < 3; i++) {
        store_read_done(&reads[i]);
    }
    log_bench_close(&b);
    store_files_free(b.options.files);
    log_bench_fini(&b);
}
END_TEST

int main(void)
{
    TCase *tc = tcase_create("view");
    tcase_set_timeout(tc, 60);
    tcase_add_test(tc, nothing_is_opened_or_loaded_without_waiting);
    tcase_add_test(tc, a_view_finds_what_the_log_finds);
    tcase_add_test(tc, a_missing_index_is_rebuilt_by_the_view_and_written_by_the_log);
    tcase_add_test(tc, only_appends_leave_a_view_current);
    tcase_add_test(tc, a_verified_span_has_no_damaged_batch);
    tcase_add_test(tc, an_empty_read_makes_nothing_trusted);
    return unit_run(suite_create("view"), tc);
}
