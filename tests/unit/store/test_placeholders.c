/* What a consumer reads of a log with placeholders: every small log, and a long run of them. */
#include "store/log/placeholders.h"

#include <limits.h>

#include "proto/kafka/batch.h"
#include "store/store.h"
#include "store/log/view.h"
#include "tests/sim/fs/sim_fs.h"
#include "tests/unit/unit.h"

enum { BATCHES = 6, RECORD_BATCH_BYTES = WIRE_BATCH_HEADER + WIRE_RECORD_MIN };

struct world {
    struct sim_disk *disk;
    struct store_files *files;
    struct store_log *log;
};

static void open_log(struct world *w)
{
    struct store_error why = {""};
    struct store_log_options options = {
        .files = w->files, .dir = "/t-0", .config = STORE_LOG_CONFIG_DEFAULT};
    ck_assert_msg(store_log_open(&options, &w->log, &why) == ERR_NONE, "%s", why.text);
}

static struct world begin(void)
{
    struct world w = {.disk = sim_disk_new_standalone(1)};
    w.files = store_files_new(sim_disk_store(w.disk), 16);
    open_log(&w);
    return w;
}

static void end(struct world *w)
{
    store_log_abandon(w->log);
    store_files_free(w->files);
    sim_disk_free(w->disk);
}

/* Each batch has one offset. */
static void put_in_epoch(struct world *w, int32_t offset, bool is_empty, int32_t epoch)
{
    struct buf bytes = {0};
    struct wire_builder_options options = {WIRE_BUILDER_DEFAULTS, .base_offset = offset};
    struct wire_builder b;
    options.leader_epoch = epoch;
    wire_builder_init(&b, &options, &bytes);
    if (!is_empty) {
        wire_builder_add(&b, &(struct wire_record){0});
    }
    wire_builder_set_last_offset(&b, offset);
    struct slice batch = wire_builder_finish(&b);
    ck_assert_int_eq(store_log_append(w->log, &batch, 1, 0), ERR_NONE);
    buf_fini(&bytes);
}

static void put(struct world *w, int32_t offset, bool is_empty)
{
    put_in_epoch(w, offset, is_empty, offset);
}

struct reading {
    struct store_read_query query;
    bool needs_record;
    bool is_gapless;
    struct store_span span;
};

static void find(void *arg, struct store_log *log)
{
    struct reading *r = arg;
    enum err e = r->is_gapless ? store_log_avoid_fillers(log, r->needs_record, &r->query)
                               : store_log_avoid_placeholders(log, r->needs_record, &r->query);
    ck_assert_int_eq(e, ERR_NONE);
    ck_assert_int_eq(store_log_find_span(log, &r->query, false, &r->span), ERR_NONE);
}

/* As a broker's threads do it: one segment after the other. */
static struct store_span find_on_views(struct store_log *log, struct reading wanted)
{
    for (;;) {
        struct reading r = wanted;
        struct store_view *view = store_log_view(log, wanted.query.offset, 1);
        store_view_run(view, find, &r);
        wanted.query.offset = store_view_end(view);
        store_view_free(view);
        if (r.span.length > 0 || wanted.query.offset >= wanted.query.end_offset) {
            return r.span;
        }
    }
}

/* `empty` has a bit for each batch, and the second segment begins at `split`. */
static void check_read(struct world *w, unsigned empty, int64_t split, struct reading r)
{
    int64_t first = r.query.offset;
    while (first < BATCHES - 1 && (empty >> first & 1) != 0) {
        first++;
    }
    int64_t limit = first < split ? split : BATCHES;
    int64_t next = first;
    while (next < limit && (empty >> next & 1) == 0) {
        next++;
    }
    bool keeps_tail = next == first || (r.needs_record && limit == BATCHES &&
                                        empty >> next == (1U << (BATCHES - next)) - 1);
    int64_t length =
        (next - first) * RECORD_BATCH_BYTES + (keeps_tail ? (limit - next) * WIRE_BATCH_HEADER : 0);
    struct store_span on_views = find_on_views(w->log, r);
    ck_assert_int_eq(on_views.base_offset, first);
    ck_assert_int_eq(on_views.length, length);
    find(&r, w->log);
    ck_assert_int_eq(r.span.base_offset, first);
    ck_assert_int_eq(r.span.length, length);
}

START_TEST(a_piece_has_the_next_records_or_the_last_batch)
{
    for (unsigned i = 0; i < BATCHES << BATCHES; i++) {
        unsigned empty = i / BATCHES;
        int32_t split = (int32_t)(1 + i % BATCHES);
        struct world w = begin();
        for (int32_t offset = 0; offset < BATCHES; offset++) {
            put(&w, offset, (empty >> offset & 1) != 0);
            if (offset + 1 == split) {
                ck_assert_int_eq(store_log_roll(w.log, 0), ERR_NONE);
            }
        }
        for (int k = 0; k < 2 * BATCHES; k++) {
            struct reading r = {.query = {k / 2, BATCHES, 1 << 20, true}, .needs_record = k % 2};
            check_read(&w, empty, split, r);
        }
        end(&w);
    }
}
END_TEST

START_TEST(a_long_run_is_left_to_a_thread)
{
    enum { RUN = 500 };
    struct world w = begin();
    for (int32_t offset = 0; offset <= RUN; offset++) {
        put(&w, offset, offset < RUN);
    }
    struct reading r = {.query = {0, RUN + 1, 1 << 20, true}};
    ck_assert_int_eq(find_on_views(w.log, r).base_offset, RUN);
    store_log_nowait_begin(w.log);
    ck_assert_int_eq(store_log_avoid_placeholders(w.log, false, &r.query), ERR_WOULD_BLOCK);
    (void)store_log_nowait_end(w.log);
    end(&w);
}
END_TEST

/* The piece skips no record, stays in the segment of `offset`, and has no run of empty batches. */
static void check_gapless_read(struct world *w, unsigned empty, int64_t split, int64_t offset)
{
    struct reading r = {.query = {offset, BATCHES, 1 << 20, true}, .is_gapless = true};
    struct store_span on_views = find_on_views(w->log, r);
    find(&r, w->log);
    ck_assert_int_eq(on_views.base_offset, r.span.base_offset);
    ck_assert_int_eq(on_views.length, r.span.length);
    ck_assert_int_gt(r.span.length, 0);
    ck_assert_int_ge(r.span.base_offset, offset);
    ck_assert_int_eq(r.span.base_offset < split, offset < split);
    for (; offset < r.span.base_offset; offset++) {
        ck_assert((empty >> offset & 1) != 0);
    }
    int count = 0;
    for (int64_t left = r.span.length; left > 0; offset++) {
        bool is_empty = (empty >> offset & 1) != 0;
        left -= is_empty ? WIRE_BATCH_HEADER : RECORD_BATCH_BYTES;
        count = is_empty ? count + 1 : 0;
        ck_assert_int_le(count, 1);
    }
}

/* Only the first batch of a lost range may lie inside an epoch. */
START_TEST(a_lost_range_shows_no_two_empty_batches_in_a_row)
{
    for (unsigned i = 0; i < 2 * BATCHES << BATCHES; i++) {
        unsigned empty = i / 2 / BATCHES;
        int32_t split = (int32_t)(1 + i / 2 % BATCHES);
        unsigned epoch_starts = i % 2 == 0 ? UINT_MAX : empty & empty << 1;
        struct world w = begin();
        for (int32_t offset = 0, epoch = 0; offset < BATCHES; offset++) {
            epoch += (int32_t)(epoch_starts >> offset & 1);
            put_in_epoch(&w, offset, (empty >> offset & 1) != 0, epoch);
            if (offset + 1 == split) {
                ck_assert_int_eq(store_log_roll(w.log, 0), ERR_NONE);
            }
        }
        for (int64_t offset = 0; offset < BATCHES; offset++) {
            check_gapless_read(&w, empty, split, offset);
        }
        end(&w);
    }
}
END_TEST

static void verify(void *arg, struct store_log *log)
{
    struct reading *r = arg;
    ck_assert_int_eq(store_log_find_span(log, &r->query, false, &r->span), ERR_NONE);
    ck_assert_int_eq(store_log_verify_span(log, &r->span), ERR_NONE);
}

/* Where the broker learns of the empty batches. */
enum source { APPEND, VERIFICATION, VERIFICATION_ON_VIEW, SOURCES };

static struct store_read read_from(struct world *w, int64_t offset, enum source source)
{
    struct reading r = {.query = {offset, BATCHES, 1 << 20, true}};
    struct store_read piece;
    if (source != VERIFICATION_ON_VIEW) {
        ck_assert_int_eq(store_log_read_verified(w->log, &r.query, true, &piece), ERR_NONE);
        return piece;
    }
    struct store_view *view = store_log_view(w->log, offset, 1);
    store_view_run(view, verify, &r);
    ck_assert(store_log_view_done(w->log, view));
    store_view_free(view);
    ck_assert_int_eq(store_log_read_span(w->log, &r.span, &r.query, &piece), ERR_NONE);
    return piece;
}

static void check_cut(struct world *w, unsigned empty, int64_t offset, enum source source)
{
    uint32_t length = 0;
    int64_t run = offset;
    for (; run < BATCHES && (run == offset || (empty >> run & 3) != 3); run++) {
        length += (empty >> run & 1) != 0 ? WIRE_BATCH_HEADER : RECORD_BATCH_BYTES;
    }
    struct store_read piece = read_from(w, offset, source);
    ck_assert(!store_log_avoid_empty(w->log, STORE_EMPTY_MARKER, &piece));
    ck_assert_int_eq(store_log_avoid_empty(w->log, STORE_EMPTY_RUN, &piece), run < BATCHES);
    ck_assert_uint_eq(piece.length, length);
    store_read_done(&piece);
}

/* One leader epoch has all batches, so none is a placeholder. They replace other ones. */
START_TEST(only_a_run_of_empty_batches_ends_a_piece)
{
    for (unsigned i = 0; i < SOURCES << BATCHES; i++) {
        unsigned empty = i / SOURCES;
        enum source source = i % SOURCES;
        struct world w = begin();
        for (int32_t offset = 0; offset < BATCHES; offset++) {
            put_in_epoch(&w, offset, offset == 0 ? (empty & 1) != 0 : true, 0);
        }
        ck_assert_int_eq(store_log_truncate_to(w.log, 1), ERR_NONE);
        ck_assert_int_eq(store_log_sync_truncation(w.log), ERR_NONE);
        for (int32_t offset = 1; offset < BATCHES; offset++) {
            put_in_epoch(&w, offset, (empty >> offset & 1) != 0, 0);
        }
        if (source != APPEND) {
            store_log_abandon(w.log);
            open_log(&w);
        }
        for (int k = 0; k < 2 * BATCHES; k++) { /* backwards, and then what is known */
            check_cut(&w, empty, BATCHES - 1 - k % BATCHES, source);
        }
        end(&w);
    }
}
END_TEST

UNIT_MAIN("placeholders", only_a_run_of_empty_batches_ends_a_piece,
          a_piece_has_the_next_records_or_the_last_batch,
          a_lost_range_shows_no_two_empty_batches_in_a_row, a_long_run_is_left_to_a_thread)
