/* The program's own path; see programs.h. */
#include "cli/frame/programs.h"

#include <limits.h>
#include <unistd.h>

const char *cli_programs(struct cli *cli)
{
    char path[PATH_MAX];
    ssize_t len = readlink("/proc/self/exe", path, sizeof path);
    while (len > 0 && path[len - 1] != '/') {
        len--;
    }
    return len <= 1 ? NULL : arena_str(&cli->arena, slice_of(path, (size_t)len - 1));
}
