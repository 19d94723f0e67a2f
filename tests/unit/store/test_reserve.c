/* An ordinary segment preallocates nothing, and what an older release left is freed. */
#include <check.h>
#include <stdlib.h>

#include "tests/lib/log_bench.h"

enum { MB = 1000000, SEGMENT = 64 * MB, ROOM_MAX = 4 << 20 };

/* The file system of the bench, with room that can be set aside. */
static struct {
    struct store_fs_ops ops;
    struct store_fs fs;
    enum err (*truncate)(void *state, int fd, uint64_t size);
    int fd;      /* that has the room */
    uint64_t to; /* where it ends */
    int calls;
} disk;

static enum err reserve(void *state, int fd, uint64_t from, uint64_t bytes)
{
    ck_assert_ptr_eq(state, disk.fs.state);
    disk.calls++;
    disk.fd = fd;
    disk.to = from + bytes;
    return ERR_NONE;
}

static enum err cut(void *state, int fd, uint64_t size)
{
    disk.to = fd == disk.fd ? size : disk.to;
    return disk.truncate(state, fd, size);
}

static void start(struct log_bench *b)
{
    log_bench_init(b, 1);
    disk.ops = *b->fs->ops;
    disk.ops.reserve = reserve;
    disk.truncate = disk.ops.truncate;
    disk.ops.truncate = cut;
    disk.fs = *b->fs;
    disk.fs.ops = &disk.ops;
    disk.fd = -1;
    disk.to = 0;
    disk.calls = 0;
    store_files_free(b->files);
    b->files = store_files_new(&disk.fs, 4);
    b->options.files = b->files;
    b->options.config = STORE_LOG_CONFIG_DEFAULT;
    b->options.config.segment_bytes = SEGMENT;
    ck_assert_int_eq(log_bench_open(b, true), ERR_NONE);
}

/* About a megabyte. */
static void append(struct log_bench *b)
{
    struct buf bytes = {0};
    struct batch_spec spec = {store_log_end_offset(b->log), 100, 1, 1000, MB / 100};
    batch_put(&bytes, &spec);
    struct slice part = buf_slice(&bytes);
    ck_assert_int_eq(store_log_append(b->log, &part, 1, 1000), ERR_NONE);
    buf_fini(&bytes);
}

START_TEST(appends_preallocate_nothing)
{
    struct log_bench b;
    start(&b);
    while (store_log_size(b.log) < 20 * MB) {
        append(&b);
    }
    ck_assert_int_eq(disk.calls, 0);
    log_bench_fini(&b);
}
END_TEST

START_TEST(what_a_killed_process_set_aside_is_given_back)
{
    struct log_bench b;
    start(&b);
    while (store_log_size(b.log) < 20 * MB) {
        append(&b);
    }
    uint64_t size = store_log_size(b.log);
    b.fs = &disk.fs;
    log_bench_crash(&b, SIM_DISK_KILL, 0);
    ck_assert_int_eq(log_bench_open(&b, false), ERR_NONE);
    struct store_read read;
    ck_assert_int_eq(store_log_read(b.log, &(struct store_read_query){0, 100, 1, true}, &read),
                     ERR_NONE);
    disk.fd = store_file_fd(read.file);
    disk.to = size + ROOM_MAX;
    ck_assert_int_eq(store_log_roll(b.log, 1000), ERR_NONE);
    ck_assert_uint_eq(disk.to, size);
    store_read_done(&read);
    log_bench_fini(&b);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("reserve");
    TCase *tc = tcase_create("reserve");
    tcase_add_test(tc, appends_preallocate_nothing);
    tcase_add_test(tc, what_a_killed_process_set_aside_is_given_back);
    suite_add_tcase(suite, tc);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
