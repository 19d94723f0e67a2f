/* See programs.h. */
#include "cli/frame/programs.h"

#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

enum { PROC_BYTES_MAX = 1 << 20 };

const char *cli_programs(struct cli *cli)
{
    char path[PATH_MAX];
    ssize_t len = readlink("/proc/self/exe", path, sizeof path);
    while (len > 0 && path[len - 1] != '/') {
        len--;
    }
    return len <= 1 ? NULL : arena_str(&cli->arena, slice_of(path, (size_t)len - 1));
}

const char *cli_user_directory(struct cli *cli, const char *variable, const char *in_home)
{
    const char *base = getenv(variable);
    const char *home = getenv("HOME");
    if (base != NULL && base[0] == '/') {
        return arena_printf(&cli->arena, "%s/craft", base);
    }
    return home != NULL && home[0] == '/' ? arena_printf(&cli->arena, "%s/%s/craft", home, in_home)
                                          : NULL;
}

struct slice cli_read_proc(struct arena *arena, const char *path)
{
    struct buf text = {0};
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t got = fd < 0 ? -1 : 1;
    while (got > 0 && text.len < PROC_BYTES_MAX) {
        uint8_t *room = buf_room(&text, 4096);
        got = read(fd, room, 4096);
        text.len += got > 0 ? (size_t)got : 0;
    }
    if (fd >= 0) {
        close(fd);
    }
    return arena_take(arena, &text);
}
