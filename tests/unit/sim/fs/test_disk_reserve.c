/* The disk reserve of store/, on a simulated disk that fills up. */
#include "tests/sim/fs/sim_fs.h"
#include "store/fs/disk_reserve.h"
#include "tests/unit/unit.h"

enum { MIB = 1 << 20, RESERVE_BYTES = MIB, OTHER_BYTES = 16 * MIB, WRITE_BYTES = 64 << 10 };

static const char *const dirs[] = {"/data", NULL};
static const uint8_t zeroes[WRITE_BYTES];
static struct sim_fs *world;
static struct sim_disk *disk;
static struct store_fs fs;
static struct store_disk_state state;
static int fd;
static uint64_t written;

static enum err write_more(enum store_reserve_use use)
{
    struct slice bytes = slice_of(zeroes, sizeof zeroes);
    enum err e = store_fs_pwrite_bulk(&fs, fd, (struct store_bulk){&bytes, 1, use}, written);
    written += e == ERR_NONE ? bytes.len : 0;
    return e;
}

static uint64_t reserve_bytes(void)
{
    struct store_stat file;
    ck_assert_int_eq(store_fs_stat(&fs, "/data/" STORE_DISK_RESERVE_FILE, &file), ERR_NONE);
    return file.size;
}

static bool is_full(void)
{
    ck_assert_int_eq(store_disk_check(&fs, "/data", &state), ERR_NONE);
    return state.full;
}

/* A directory without a reserve, on a disk of which the reserve is a small part. */
static void start(void)
{
    world = sim_fs_new(&(struct sim_fs_options){0});
    disk = sim_disk_new(world, 1);
    fs = *sim_disk_store(disk);
    fs.reserve_dirs = dirs;
    fs.reserve_bytes = RESERVE_BYTES;
    state = (struct store_disk_state){0};
    ck_assert_int_eq(store_fs_mkdir(&fs, "/data"), ERR_NONE);
    ck_assert_int_eq(store_fs_open(&fs, "/data/f", STORE_OPEN_WRITE | STORE_OPEN_CREATE, &fd),
                     ERR_NONE);
    for (written = 0; written < OTHER_BYTES;) {
        ck_assert_int_eq(write_more(STORE_RESERVE_NONE), ERR_NONE);
    }
}

static void stop(void)
{
    store_fs_close(&fs, fd);
    sim_disk_free(disk);
    sim_fs_free(world);
}

static void write_until_refused(enum store_reserve_use use)
{
    for (int i = 0; write_more(use) == ERR_NONE; i++) {
        ck_assert_int_le(i, RESERVE_BYTES / WRITE_BYTES);
    }
}

START_TEST(each_write_uses_no_more_than_its_share)
{
    start();
    ck_assert(!is_full());
    sim_disk_set_free(disk, 0);
    ck_assert_int_eq(write_more(STORE_RESERVE_NONE), ERR_NO_SPACE);
    ck_assert_uint_eq(reserve_bytes(), RESERVE_BYTES);
    ck_assert_int_eq(store_fs_write_file(&fs, "/data/small", slice_str("x"), true), ERR_NONE);
    ck_assert_uint_gt(reserve_bytes(), RESERVE_BYTES / 2);
    ck_assert(is_full() && state.spare);
    write_until_refused(STORE_RESERVE_HALF);
    ck_assert_uint_eq(reserve_bytes(), RESERVE_BYTES / 2);
    ck_assert(is_full() && !state.spare);
    write_until_refused(STORE_RESERVE_ALL);
    ck_assert_uint_eq(reserve_bytes(), 0);
    ck_assert_uint_ge(written, OTHER_BYTES + RESERVE_BYTES - WRITE_BYTES);
    stop();
}
END_TEST

START_TEST(a_disk_with_free_space_keeps_its_reserve)
{
    start();
    ck_assert(!is_full());
    ck_assert(!store_disk_reserve_release(&fs, STORE_RESERVE_ALL));
    fs.reserve_bytes = RESERVE_BYTES / 4;
    ck_assert(!is_full());
    ck_assert_uint_eq(reserve_bytes(), RESERVE_BYTES / 4);
    stop();
}
END_TEST

START_TEST(it_is_full_until_the_reserve_and_the_failed_write_fit)
{
    start();
    sim_disk_set_free(disk, RESERVE_BYTES);
    ck_assert(is_full());
    state.wanted_bytes = (uint64_t)8 * MIB;
    sim_disk_set_free(disk, (uint64_t)8 * MIB);
    ck_assert(is_full());
    sim_disk_set_free(disk, (uint64_t)12 * MIB);
    ck_assert(!is_full());
    ck_assert_uint_eq(reserve_bytes(), RESERVE_BYTES);
    ck_assert(!store_fs_exists(&fs, "/data/" STORE_DISK_RESERVE_FILE ".probe"));
    stop();
}
END_TEST

START_TEST(a_disk_that_makes_no_files_stays_full_whatever_is_free)
{
    start();
    ck_assert(!is_full());
    state.full = true;
    struct sim_rule no_inodes = {.ops = SIM_OP_OPEN, .times = 1, .error = ERR_NO_SPACE};
    ck_assert(sim_disk_fail(disk, &no_inodes));
    ck_assert(is_full());
    ck_assert(!is_full());
    stop();
}
END_TEST

static enum err no_size(void *fs_state, const char *path, struct store_space *out)
{
    (void)fs_state;
    (void)path;
    *out = (struct store_space){0};
    return ERR_NONE;
}

START_TEST(a_file_system_that_reports_no_size_is_full_only_while_writes_fail)
{
    start();
    struct store_fs_ops ops = *fs.ops;
    ops.space = no_size;
    fs.ops = &ops;
    ck_assert(!is_full());
    sim_disk_set_free(disk, 0);
    state.full = true;
    ck_assert(is_full());
    sim_disk_set_free(disk, OTHER_BYTES);
    ck_assert(!is_full());
    stop();
}
END_TEST

static enum err all_sparse(void *fs_state, const char *path, struct store_stat *out)
{
    enum err e = sim_disk_store(disk)->ops->stat(fs_state, path, out);
    out->is_sparse = true;
    return e;
}

START_TEST(a_sparse_reserve_gets_its_blocks)
{
    start();
    struct store_fs_ops ops = *fs.ops;
    ops.stat = all_sparse;
    fs.ops = &ops;
    int copy;
    ck_assert_int_eq(store_fs_open(&fs, "/data/" STORE_DISK_RESERVE_FILE,
                                   STORE_OPEN_WRITE | STORE_OPEN_CREATE, &copy),
                     ERR_NONE);
    ck_assert_int_eq(store_fs_truncate(&fs, copy, RESERVE_BYTES), ERR_NONE);
    store_fs_close(&fs, copy);
    ck_assert(!is_full());
    sim_disk_set_free(disk, 0);
    ck_assert(is_full());
    ck_assert_uint_eq(reserve_bytes(), RESERVE_BYTES);
    ck_assert_int_eq(write_more(STORE_RESERVE_ALL), ERR_NONE);
    stop();
}
END_TEST

UNIT_MAIN("disk_reserve", a_sparse_reserve_gets_its_blocks,
          a_file_system_that_reports_no_size_is_full_only_while_writes_fail,
          each_write_uses_no_more_than_its_share, a_disk_with_free_space_keeps_its_reserve,
          it_is_full_until_the_reserve_and_the_failed_write_fit,
          a_disk_that_makes_no_files_stays_full_whatever_is_free)
