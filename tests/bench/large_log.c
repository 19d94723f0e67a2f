/* A log of 100 GB is opened, searched, cut by retention and compacted in bounded time and memory.
 *
 *     build/opt/tests/large_log [GB [DIR]]     100 GB in /tmp
 *
 * Segments are sparse files of 1 GiB: of each batch of 8 MB the disk holds the first page, and the
 * rest of its value are zeros that nobody wrote. All that is read is read and checked as usual.
 * Exit status 1: a bound was not kept. With CRAFT_SIZE=small the log has ten segments of 64 MB, and
 * only the bounds on memory are judged. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#include "base/mem.h"
#include "store/store.h"
#include "tests/bench/size.h"

enum {
    PAGE = 4096,
    PATH_BYTES = 4096,
    VALUE_BYTES = 8 << 20,
    SEARCHES = 1000,
    RESIDENT_MIB_MAX = 256,
    HOUR_MS = 3600000
};

static int segment_batches = 127;
static bool missed;

static double seconds(void)
{
    struct timespec now;
    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &now);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

static void must(bool good, const char *what)
{
    if (!good) {
        perror(what);
        exit(EXIT_FAILURE);
    }
}

static void judge(const char *what, double value, double limit, const char *unit)
{
    bool ok = value <= limit || (bench_is_small() && strcmp(unit, "s") == 0);
    printf("%-44s %10.3f %s (at most %.0f)%s\n", what, value, unit, limit, ok ? "" : "  MISSED");
    fflush(stdout);
    missed = missed || !ok;
}

/* ---- making it ---- */

static struct slice make_batch(struct buf *out)
{
    struct wire_builder builder;
    struct wire_builder_options options = {WIRE_BUILDER_DEFAULTS};
    uint8_t *value = mem_zalloc(VALUE_BYTES, 1);
    options.leader_epoch = 1;
    wire_builder_init(&builder, &options, out);
    wire_builder_add(&builder, &(struct wire_record){.timestamp = 0,
                                                     .key = slice_str("key"),
                                                     .value = slice_of(value, VALUE_BYTES)});
    mem_free(value);
    return wire_builder_finish(&builder);
}

/* Its records are an hour younger than those of the one before. */
static void make_segment(const char *dir, int number, struct slice batch)
{
    char path[PATH_BYTES + 32];
    uint8_t *bytes = (uint8_t *)(uintptr_t)batch.data;
    int64_t base = (int64_t)number * segment_batches;
    snprintf(path, sizeof path, "%s/%020lld.log", dir, (long long)base);
    int fd = open(path, O_CREAT | O_WRONLY | O_CLOEXEC, 0600);
    must(fd >= 0, path);
    wire_batch_stamp_max_timestamp(bytes, (int64_t)number * HOUR_MS);
    for (int i = 0; i < segment_batches; i++) {
        wire_batch_stamp(bytes, base + i, 1);
        must(pwrite(fd, bytes, PAGE, (off_t)((size_t)i * batch.len)) == PAGE, path);
    }
    must(ftruncate(fd, (off_t)((size_t)segment_batches * batch.len)) == 0, path);
    close(fd);
}

/* ---- using it ---- */

static struct store_log *open_log(struct store_files *files, const char *dir, int64_t end)
{
    struct store_log *log;
    struct store_error why = {""};
    struct store_log_options options = {.files = files,
                                        .dir = dir,
                                        .config = STORE_LOG_CONFIG_DEFAULT,
                                        .recovery_point = end,
                                        .clean = true,
                                        .now_ms = 1000};
    double began = seconds();
    enum err e = store_log_open(&options, &log, &why);
    must(e == ERR_NONE, why.text);
    judge("opened, CPU", seconds() - began, 1, "s");
    must(store_log_end_offset(log) == end, "the end");
    return log;
}

/* The first search in a segment makes its index anew. */
static void search(struct store_log *log, int segments)
{
    double began = seconds();
    for (int i = 0; i < SEARCHES; i++) {
        struct store_batch batch;
        struct store_read read;
        bool found;
        int64_t number = (int64_t)i * 7919 % segments;
        must(store_log_find_timestamp(log, number * HOUR_MS, &batch, &read, &found) == ERR_NONE &&
                 found && batch.base_offset == number * segment_batches,
             "search by time");
        store_read_done(&read);
    }
    judge("1,000 offsets listed by time, CPU", seconds() - began, 10, "s");
}

static void retain(struct store_log *log, int segments)
{
    struct store_retention retention = {.ms = -1,
                                        .high_watermark = store_log_end_offset(log),
                                        .bytes = (int64_t)(store_log_size(log) / 2)};
    uint32_t removed = 0;
    double began = seconds();
    must(store_log_retain(log, &retention, &removed) == ERR_NONE, "retention");
    store_trash_empty(store_log_take_trash(log));
    judge("half of it removed by size, CPU", seconds() - began, 1, "s");
    must(removed == (uint32_t)segments / 2, "half of the segments");
}

static void compact(struct store_log *log)
{
    struct clean_wishes wishes = {
        .cleaned_to = -1, .last_stable_offset = store_log_end_offset(log), .max_lag_ms = INT64_MAX};
    struct store_clean_options options = {.high_watermark = store_log_end_offset(log),
                                          .map_bytes = 128 << 20,
                                          .map_load = 0.9,
                                          .buffer_bytes = 512 << 10};
    must(store_log_clean_range(log, &wishes, &options.range) == ERR_NONE, "range");
    double gb = (double)options.range.dirty_bytes / 1e9;
    double began = seconds();
    struct store_cleaning *c = store_cleaning_new(log, &options);
    while (store_cleaning_state(c) == STORE_CLEANING_WORKS) {
        store_cleaning_run(c, 8 << 20);
        if (store_cleaning_state(c) == STORE_CLEANING_SWAPS) {
            store_cleaning_swap(c, log);
            store_trash_empty(store_log_take_trash(log));
        }
    }
    must(store_cleaning_error(c) == ERR_NONE, "compaction");
    store_cleaning_free(c);
    judge("compacted, CPU for each GB", (seconds() - began) / gb, 5, "s");
    /* One record of the key, and the active segment. */
    must(store_log_size(log) <= (uint64_t)(segment_batches + 1) * (VALUE_BYTES + PAGE), "its size");
}

int main(int argc, char **argv)
{
    int segments = bench_is_small() ? 10 : 100;
    segments = argc > 1 ? (int)strtol(argv[1], NULL, 10) : segments;
    segment_batches = bench_is_small() ? 8 : segment_batches;
    char dir[PATH_BYTES];
    struct buf bytes = {0};
    snprintf(dir, sizeof dir, "%s/craft-large-log-%d", argc > 2 ? argv[2] : "/tmp", getpid());
    must(store_fs_mkdir(store_fs_posix(), dir) == ERR_NONE, dir);
    struct slice batch = make_batch(&bytes);
    for (int i = 0; i < segments; i++) {
        make_segment(dir, i, batch);
    }
    buf_fini(&bytes);
    struct store_files *files = store_files_new(store_fs_posix(), 64);
    struct store_log *log = open_log(files, dir, (int64_t)segments * segment_batches);
    printf("%.1f GB in %u segments\n", (double)store_log_size(log) / 1e9,
           store_log_segment_count(log));
    judge("memory of the log", (double)store_log_memory(log) / 1024, 1024, "KiB");
    search(log, segments);
    retain(log, segments);
    compact(log);
    struct rusage usage;
    getrusage(RUSAGE_SELF, &usage);
    judge("most memory of the process", (double)usage.ru_maxrss / 1024, RESIDENT_MIB_MAX, "MiB");
    store_log_abandon(log);
    store_files_free(files);
    must(store_fs_remove_tree(store_fs_posix(), dir) == ERR_NONE, dir);
    return missed ? EXIT_FAILURE : EXIT_SUCCESS;
}
