/* Who holds the lock of a log directory, on a local file system and on an imitation of NFS. */
#include "cli/commands/migrate/handover.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <sys/wait.h>
#include <unistd.h>

#include "store/store.h"
#include "tests/unit/unit.h"

static bool is_nfs;

int fstatfs(int fildes, struct statfs *buf)
{
    (void)fildes;
    *buf = (struct statfs){.f_type = is_nfs ? NFS_SUPER_MAGIC : EXT4_SUPER_MAGIC};
    return 0;
}

/* NFS makes it a record lock that the open file owns. */
int flock(int fd, int operation)
{
    struct flock record = {.l_type = (operation & LOCK_EX) != 0 ? F_WRLCK : F_RDLCK};
    return is_nfs ? fcntl(fd, F_OFD_SETLK, &record) : (int)syscall(SYS_flock, fd, operation);
}

static bool lock_as(enum handover_holder who, const char *path, int *fd)
{
    if (who == HANDOVER_CRAFT) {
        return store_fs_lock(store_fs_posix(), path, fd) == ERR_NONE;
    }
    *fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, S_IRUSR | S_IWUSR);
    return fcntl(*fd, F_SETLK, &(struct flock){.l_type = F_WRLCK}) == 0;
}

static void expect_known_and_alone(enum handover_holder who)
{
    char dir[] = "/tmp/craft-handover-XXXXXX";
    char *dirs[] = {mkdtemp(dir), NULL};
    char path[sizeof dir + sizeof STORE_LOCK_FILE];
    int fd = -1;
    int status = -1;
    (void)snprintf(path, sizeof path, "%s/" STORE_LOCK_FILE, dir);
    ck_assert(lock_as(who, path, &fd));
    pid_t other = fork();
    if (other == 0) {
        _exit(handover_holder(dirs) != who || lock_as(HANDOVER_KAFKA, path, &fd) ||
              lock_as(HANDOVER_CRAFT, path, &fd));
    }
    ck_assert_int_eq(waitpid(other, &status, 0), other);
    ck_assert_int_eq(status, 0);
    close(fd);
    ck_assert_int_eq(handover_holder(dirs), HANDOVER_NOBODY);
    unlink(path);
    rmdir(dir);
}

START_TEST(the_holder_is_known_and_keeps_others_out)
{
    for (int i = 0; i < 2; i++) {
        is_nfs = i == 1;
        expect_known_and_alone(HANDOVER_KAFKA);
        expect_known_and_alone(HANDOVER_CRAFT);
    }
}
END_TEST

UNIT_MAIN("handover", the_holder_is_known_and_keeps_others_out)
