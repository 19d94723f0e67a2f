/* A log of many segments, each with one batch of one record, on the real file system. */
#include "store/store.h"
#include "tests/bench/growth/growth.h"
#include "tests/lib/batches.h"

enum { SEGMENTS = 100000, OPERATIONS = 100, OPEN_FILES_MAX = 512 };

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

static struct many many_open(uint32_t segments)
{
    struct many m = {.files = store_files_new(store_fs_posix(), OPEN_FILES_MAX)};
    struct store_log_options options = {
        .files = m.files, .dir = "./topic-0", .config = STORE_LOG_CONFIG_DEFAULT};
    ck_assert_int_eq(store_log_open(&options, &m.log, NULL), ERR_NONE);
    for (uint32_t i = 0; i < segments; i++) {
        ASSERT(append_segment(m.log) == ERR_NONE);
    }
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

const struct growth_case growth_segments[] = {
    {"segments/read", SEGMENTS, GROWTH_FLAT, read_old},
    {0},
};
