/* When the real file system uses syncfs(). The test defines the system's side. */
#include <linux/magic.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/utsname.h>
#include <sys/vfs.h>
#include <time.h>
#include <unistd.h>

#include "store/log/bulk_sync.h"
#include "tests/unit/unit.h"

static const struct row {
    const char *release;
    long type;
    int syncfs_result;
    int fsync_result;
    bool hangs;
    enum err expected;
    bool lacks_device; /* as 9p does */
} rows[] = {
    {"4.18.0-553.el8", XFS_SUPER_MAGIC, 0, 0, false, ERR_UNSUPPORTED, false},
    {"5.4.0", EXT4_SUPER_MAGIC, 0, 0, false, ERR_UNSUPPORTED, false},
    {"5.16.20", XFS_SUPER_MAGIC, 0, 0, false, ERR_UNSUPPORTED, false},
    {"6.1.0", OVERLAYFS_SUPER_MAGIC, 0, 0, false, ERR_UNSUPPORTED, false},
    {"6.1.0", EXT4_SUPER_MAGIC, 0, 0, false, ERR_UNSUPPORTED, true},
    {"6.1.0", EXT4_SUPER_MAGIC, -1, 0, false, ERR_IO, false},
    {"6.1.0", EXT4_SUPER_MAGIC, 0, -1, false, ERR_IO, false},
    {"6.1.0", EXT4_SUPER_MAGIC, 0, 0, true, ERR_WOULD_BLOCK, false},
    {"5.17.0", XFS_SUPER_MAGIC, 0, 0, false, ERR_NONE, false},
    {"10.0.0", EXT4_SUPER_MAGIC, 0, 0, false, ERR_NONE, false},
};
static const struct row *row = rows;

int uname(struct utsname *name)
{
    (void)snprintf(name->release, sizeof name->release, "%s", row->release);
    return 0;
}

int fstatfs(int fildes, struct statfs *buf)
{
    (void)fildes;
    buf->f_type = row->type;
    return 0;
}

int fstat(int fd, struct stat *buf)
{
    (void)fd;
    *buf = (struct stat){.st_dev = makedev(row->lacks_device ? 0 : 8, 41)};
    return 0;
}

/* The timeout of a call that hangs passes at once. */
int nanosleep(const struct timespec *requested_time, struct timespec *remaining)
{
    return row->hangs ? 0 : clock_nanosleep(CLOCK_MONOTONIC, 0, requested_time, remaining);
}

int syncfs(int fd)
{
    (void)fd;
    return row->hangs ? pause() : row->syncfs_result;
}

int fsync(int fd)
{
    (void)fd;
    return row->fsync_result;
}

START_TEST(only_a_reliable_and_timely_call_counts)
{
    row = &rows[_i];
    ck_assert_int_eq(store_bulk_sync(store_fs_posix(), 0, UINT64_MAX), row->expected);
}
END_TEST

int main(void)
{
    TCase *tc = tcase_create("syncfs");
    tcase_add_loop_test(tc, only_a_reliable_and_timely_call_counts, 0, ARRAY_LEN(rows));
    return unit_run(suite_create("syncfs"), tc);
}
