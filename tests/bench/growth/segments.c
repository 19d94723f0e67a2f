/* A log of many segments, each with one batch of one record, on the real file system. */
#include "store/store.h"
#include "store/log/view.h"
#include "tests/bench/growth/growth.h"
#include "tests/lib/batches.h"

enum { SEGMENTS = 100000, OPERATIONS = 100, BATCH = 64, OPEN_FILES_MAX = 512 };

struct many {
    struct store_files *files;
    struct store_log *log;
};

/* The record at offset n has the timestamp n. */
static enum err append_segment(struct store_log *log)
{
    struct buf bytes = {0};
    int64_t offset = store_log_end_offset(log);
    batch_put(&bytes, &(struct batch_spec){offset, 1, 0, offset, 40});
    struct slice part = buf_slice(&bytes);
    enum err e = store_log_append(log, &part, 1, offset);
    buf_fini(&bytes);
    return e == ERR_NONE ? store_log_roll(log, offset) : e;
}

/* A measured flush leaves out the syncs, which a thread makes. */
static void flush(struct store_log *log, bool syncs)
{
    struct store_flush pending;
    ASSERT(store_log_flush_begin(log, &pending) == ERR_NONE);
    if (syncs) {
        store_flush_run(&pending);
    }
    ASSERT(store_log_flush_done(log, &pending) == ERR_NONE);
}

/* Unsynced segments would take more mappings than valgrind has. */
static struct many many_open(uint32_t segments)
{
    struct many m = {.files = store_files_new(store_fs_posix(), OPEN_FILES_MAX)};
    struct store_log_options options = {
        .files = m.files, .dir = "./topic-0", .config = STORE_LOG_CONFIG_DEFAULT};
    ck_assert_int_eq(store_log_open(&options, &m.log, NULL), ERR_NONE);
    for (uint32_t i = 0; i < segments; i++) {
        ASSERT(append_segment(m.log) == ERR_NONE);
        if (i % BATCH == 0) {
            flush(m.log, true); /* a flush holds all its files open */
        }
    }
    flush(m.log, true);
    return m;
}

static void many_close(struct many *m)
{
    store_log_abandon(m->log);
    store_files_free(m->files);
}

static void read_old(uint32_t size)
{
    struct many m = many_open(size);
    growth_begin();
    for (int64_t i = 0; i < OPERATIONS; i++) {
        struct store_read_query query = {i * (size / OPERATIONS), size, 1 << 20, true};
        struct store_read read;
        ASSERT(store_log_read(m.log, &query, &read) == ERR_NONE);
        ASSERT(read.length > 0);
        store_read_done(&read);
    }
    growth_end();
    many_close(&m);
}

static void find_span(void *span, struct store_log *copy)
{
    struct store_read_query query = {store_log_start_offset(copy), INT64_MAX, 1 << 20, true};
    ASSERT(store_log_find_span(copy, &query, true, span) == ERR_NONE);
}

/* What is left to the main loop when a thread finds the position. */
static void read_cold(uint32_t size)
{
    struct many m = many_open(size);
    for (int64_t i = 0; i < OPERATIONS; i++) {
        struct store_read_query query = {i * (size / OPERATIONS), size, 1 << 20, true};
        struct store_read read;
        struct store_span span;
        growth_begin();
        struct store_view *view = store_log_view(m.log, query.offset, 1);
        growth_end();
        store_view_run(view, find_span, &span);
        growth_begin();
        ASSERT(store_log_view_done(m.log, view));
        ASSERT(store_log_read_span(m.log, &span, &query, &read) == ERR_NONE && read.length > 0);
        store_read_done(&read);
        store_view_free(view);
        growth_end();
    }
    many_close(&m);
}

/* A search by time passes the segments in memory; a thread does the rest. */
static void choose_by_time(uint32_t size)
{
    struct many m = many_open(size);
    growth_begin();
    ASSERT(store_log_skip_older(m.log, 0, store_log_known_timestamp(m.log)) == size - 1);
    growth_end();
    many_close(&m);
}

/* A log of constant length: a new segment, a flush, and the oldest segment expires. */
static void roll_flush_expire(uint32_t size)
{
    struct many m = many_open(size);
    growth_begin();
    for (int64_t i = 0; i < OPERATIONS; i++) {
        struct store_retention retention = {
            .bytes = -1, .ms = 0, .high_watermark = INT64_MAX, .now_ms = i + 1};
        uint32_t removed = 0;
        ASSERT(append_segment(m.log) == ERR_NONE);
        flush(m.log, false);
        ASSERT(store_log_retain(m.log, &retention, &removed) == ERR_NONE && removed == 1);
    }
    growth_end();
    many_close(&m);
}

/* One step of DeleteRecords for the whole log, as a broker configures it. */
static void delete_step(uint32_t size)
{
    struct many m = many_open(size);
    struct store_log_config config = STORE_LOG_CONFIG_DEFAULT;
    config.removals_max = BATCH;
    store_log_configure(m.log, &config);
    growth_begin();
    ASSERT(store_log_set_start(m.log, size) == ERR_NONE);
    ASSERT(store_log_trim(m.log) == ERR_NONE);
    growth_end();
    many_close(&m);
}

static void check_cleanable(uint32_t size)
{
    struct many m = many_open(size);
    struct clean_wishes wishes = {
        .cleaned_to = -1, .last_stable_offset = size, .max_lag_ms = INT64_MAX};
    struct clean_range range;
    growth_begin();
    ASSERT(store_log_clean_range(m.log, &wishes, &range) == ERR_NONE);
    growth_end();
    many_close(&m);
}

const struct growth_case growth_segments[] = {
    {"segments/read", SEGMENTS, GROWTH_FLAT, read_old},
    {"segments/read-cold", SEGMENTS, GROWTH_FLAT, read_cold},
    {"segments/roll-flush-expire", SEGMENTS, GROWTH_FLAT, roll_flush_expire},
    {"segments/delete-step", SEGMENTS, GROWTH_FLAT, delete_step},
    {"segments/choose-by-time", SEGMENTS, GROWTH_LINEAR, choose_by_time},
    {"segments/check-cleanable", SEGMENTS, GROWTH_LINEAR, check_cleanable},
    {0},
};
