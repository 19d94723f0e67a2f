/* See environment.h. */
#include "cli/commands/run/environment.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/system.h"
#include "store/store.h"

noreturn void run_refuse(struct cli *cli)
{
    cli_say(cli, "%.*s", SLICE_ARG(buf_slice(&cli->why)));
    cli_end(cli, CLI_USAGE);
}

static bool exists(void *cli, const char *path)
{
    (void)cli;
    /* A dangling link or a file that cannot be seen is reported when it is read. To take it for
     * absent would start the node without the security settings in it. */
    struct stat st;
    return lstat(path, &st) == 0 || (errno != ENOENT && errno != ENOTDIR);
}

static enum err read_file(void *cli, const char *path, struct slice *out, struct buf *why)
{
    enum err e = cli_read_file(cli, path, out);
    if (e != ERR_NONE) {
        struct store_error problem = {""};
        (void)store_fail_errno(&problem, e, "read", path);
        buf_put_str(why, problem.text);
    }
    return e;
}

static const char *host_name(void *arg)
{
    struct cli *cli = arg;
    char *name = arena_alloc(&cli->arena, SYSTEM_HOST_BYTES);
    system_host_name(name);
    return name;
}

/* A file of /proc has no size, which cli_read_file() needs. */
static struct slice read_mounts(struct cli *cli)
{
    FILE *file = fopen("/proc/self/mountinfo", "re");
    if (file == NULL) {
        return slice_str("");
    }
    struct buf text = {0};
    for (char chunk[BUFSIZ]; fgets(chunk, sizeof chunk, file) != NULL;) {
        buf_put_str(&text, chunk);
    }
    (void)fclose(file);
    return arena_take(&cli->arena, &text);
}

void run_environment_read(struct cli *cli, struct run_plan *plan)
{
    struct run_container container = {.environment = (const char *const *)environ,
                                      .arg = cli,
                                      .exists = exists,
                                      .read = read_file,
                                      .host_name = host_name,
                                      .mounts = read_mounts(cli)};
    if (run_plan_make(&container, &cli->arena, plan, &cli->why) != ERR_NONE) {
        run_refuse(cli);
    }
}

void run_environment_write(struct cli *cli, const struct run_plan *plan, int fd, const char *path)
{
    struct buf text = {0};
    run_plan_write(plan, false, &text);
    if (fd < 0 || dprintf(fd, "%.*s", SLICE_ARG(buf_slice(&text))) != (int)text.len) {
        cli_fail(cli, "cannot write %s: %s", path, strerror(errno));
    }
    buf_fini(&text);
}

/* memfd_create() came with Linux 3.17 and glibc 2.27. */
static int open_file_in_memory(void)
{
    int fd = (int)syscall(SYS_memfd_create, "server.properties", 0);
    if (fd >= 0 || errno != ENOSYS) {
        return fd;
    }
    char path[] = "/dev/shm/craft-XXXXXX";
    fd = mkstemp(path);
    if (fd >= 0) {
        (void)unlink(path);
    }
    return fd;
}

const char *run_environment_file(struct cli *cli, const struct run_plan *plan)
{
    int fd = open_file_in_memory();
    run_environment_write(cli, plan, fd, "the settings");
    return arena_printf(&cli->arena, "/proc/self/fd/%d", fd);
}
