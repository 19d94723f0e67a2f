/* Processes of nodes, as /proc shows them. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "base/system.h"
#include "base/text.h"
#include "cli/commands/cluster/local.h"
#include "cli/frame/programs.h"
#include "cli/frame/spawn.h"
#include "store/store.h"

enum { LOG_END_BYTES = 64 << 10, LOOK_AGAIN_MS = 20 };

/* ---- /proc ---- */

static struct slice proc_of(struct arena *arena, pid_t pid, const char *name)
{
    return cli_read_proc(arena, arena_printf(arena, "/proc/%d/%s", (int)pid, name));
}

pid_t local_pid(const struct local *l, const struct local_node *node)
{
    struct arena *arena = &l->cli->arena;
    int64_t pid;
    struct slice text = cli_read_proc(arena, local_path(l, node, ".pid"));
    struct slice word;
    if (!text_signed(text_strip(text, "\n"), &pid) || pid <= 0 || pid > INT32_MAX) {
        return 0;
    }
    const char *config = local_path(l, node, ".properties");
    text = proc_of(arena, (pid_t)pid, "cmdline");
    while (text_item(&text, '\0', &word)) {
        if (slice_eq_str(word, config)) {
            return (pid_t)pid;
        }
    }
    return 0;
}

/* The fields of "stat" behind the name, which may hold blanks: state is the first. */
static bool stat_fields(struct arena *arena, pid_t pid, struct slice *out)
{
    struct slice text = proc_of(arena, pid, "stat");
    const uint8_t *end = text.len == 0 ? NULL : memrchr(text.data, ')', text.len);
    if (end == NULL || end + 2 > text.data + text.len) {
        return false;
    }
    *out = slice_of(end + 2, text.len - (size_t)(end + 2 - text.data));
    return true;
}

bool local_look(pid_t pid, struct local_process *out)
{
    enum { STATE = 0, USER_TICKS = 11, SYSTEM_TICKS = 12, THREADS = 17, RESIDENT_PAGES = 21 };
    struct arena arena = {0};
    struct slice rest;
    struct slice field;
    bool is_there = stat_fields(&arena, pid, &rest);
    bool is_dead = false;
    *out = (struct local_process){0};
    for (int i = 0; is_there && i <= RESIDENT_PAGES && text_item(&rest, ' ', &field); i++) {
        int64_t value = 0;
        if (i == STATE) {
            is_dead = slice_eq_str(field, "Z") || slice_eq_str(field, "X");
            out->is_paused = slice_eq_str(field, "T");
        } else if (i == THREADS && is_dead) {
            /* A thread that waits for a disk keeps the ports and the files of a killed process. */
            is_there = text_signed(field, &value) && value > 1;
        } else if (text_signed(field, &value)) {
            out->cpu_ms +=
                i == USER_TICKS || i == SYSTEM_TICKS ? value * 1000 / sysconf(_SC_CLK_TCK) : 0;
            out->resident_bytes = i == RESIDENT_PAGES ? value * sysconf(_SC_PAGESIZE) : 0;
        }
    }
    arena_fini(&arena);
    return is_there;
}

bool local_is_listening(int port)
{
    static const char *const tables[] = {"/proc/net/tcp", "/proc/net/tcp6"};
    struct arena arena = {0};
    bool found = false;
    for (size_t i = 0; i < ARRAY_LEN(tables) && !found; i++) {
        struct slice text = cli_read_proc(&arena, tables[i]);
        struct slice line;
        while (!found && text_item(&text, '\n', &line)) {
            /* "0: 0100007F:2384 00000000:0000 0A …", 0A: it listens. */
            unsigned local;
            unsigned state;
            const char *copy = arena_str(&arena, line);
            found = sscanf(copy, " %*d: %*[0-9A-F]:%x %*[0-9A-F]:0000 %x", &local, &state) == 2 &&
                    local == (unsigned)port && state == 0x0A;
        }
    }
    arena_fini(&arena);
    return found;
}

/* ---- starting, ending ---- */

pid_t local_run(const struct local *l, const struct local_node *node, const char **argv)
{
    const char *program = arena_printf(&l->cli->arena, "%s/%s", l->bin, argv[0]);
    const char *log = local_path(l, node, ".log");
    struct cli_spawn_options options = {
        .program = program, .argv = argv, .output = log, .errors = log};
    pid_t pid = 0;
    int e = cli_spawn(&options, &pid);
    errno = e;
    return e == 0 ? pid : 0;
}

void local_pause(int ms)
{
    struct timespec pause = {ms / 1000, ms % 1000 * 1000000L};
    nanosleep(&pause, NULL);
}

static bool any_is_there(const pid_t *pids, int count)
{
    struct local_process process;
    for (int i = 0; i < count; i++) {
        if (local_look(pids[i], &process)) {
            return true;
        }
    }
    return false;
}

bool local_wait_gone(const pid_t *pids, int count, int seconds)
{
    int64_t deadline_ms = system_now_ms() + seconds * 1000LL;
    while (any_is_there(pids, count)) {
        if (system_now_ms() >= deadline_ms) {
            return false;
        }
        local_pause(LOOK_AGAIN_MS);
    }
    return true;
}

/* ---- what it said ---- */

void local_put_log_end(const struct local *l, const struct local_node *node, int lines,
                       const char *indent, struct buf *out)
{
    char *bytes = arena_alloc(&l->cli->arena, LOG_END_BYTES);
    const char *path = local_path(l, node, ".log");
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    off_t end = fd < 0 ? 0 : lseek(fd, 0, SEEK_END);
    off_t from = end > LOG_END_BYTES ? end - LOG_END_BYTES : 0;
    ssize_t got = fd < 0 ? 0 : pread(fd, bytes, LOG_END_BYTES, from);
    if (fd >= 0) {
        close(fd);
    }
    struct slice text = slice_of(bytes, got > 0 ? (size_t)got : 0);
    text.len -= text.len > 0 && text.data[text.len - 1] == '\n';
    size_t begin = text.len;
    for (int left = lines; begin > 0; begin--) {
        if (text.data[begin - 1] == '\n' && --left == 0) {
            break;
        }
    }
    text = slice_of(text.data + begin, text.len - begin);
    struct slice line;
    while (text.len > 0 && text_item(&text, '\n', &line)) {
        buf_printf(out, "%s%.*s\n", indent, SLICE_ARG(line));
    }
}
