/* Large files are freed in steps, unless somebody can still read them. */
#include "store/fs/shrink.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "tests/unit/unit.h"

enum { BYTES = (1 << 30) + 1 }; /* a hole */

/* Removes a new file that is open with `flags`, and returns the size that it is left with. */
static off_t size_after_removal(int flags, bool has_link, bool *is_ext4)
{
    char path[] = "/tmp/craft-shrink-XXXXXX";
    char other[sizeof path + 1];
    int fd = mkstemp(path);
    ck_assert_int_eq(ftruncate(fd, BYTES), 0);
    close(fd);
    snprintf(other, sizeof other, "%s2", path);
    ck_assert(!has_link || link(path, other) == 0);
    fd = open(path, flags);
    ck_assert_int_eq(store_fs_unlink_in_steps(store_fs_posix(), path), ERR_NONE);
    ck_assert_int_eq(store_fs_unlink_in_steps(store_fs_posix(), path), ERR_NOT_FOUND);
    ck_assert(!has_link || unlink(other) == 0);
    struct stat st;
    struct statfs type;
    ck_assert(fstat(fd, &st) == 0 && fstatfs(fd, &type) == 0);
    close(fd);
    *is_ext4 = type.f_type == EXT4_SUPER_MAGIC;
    return st.st_size;
}

/* O_PATH does not open the file itself. */
START_TEST(only_a_file_that_nobody_can_read_is_shortened)
{
    bool is_ext4 = false;
    ck_assert_int_eq(size_after_removal(O_RDONLY, false, &is_ext4), BYTES);
    ck_assert_int_eq(size_after_removal(O_WRONLY, false, &is_ext4), BYTES);
    ck_assert_int_eq(size_after_removal(O_PATH, true, &is_ext4), BYTES);
    off_t size = size_after_removal(O_PATH, false, &is_ext4);
    ck_assert_int_eq(size < BYTES, is_ext4);
}
END_TEST

UNIT_MAIN("shrink", only_a_file_that_nobody_can_read_is_shortened)
