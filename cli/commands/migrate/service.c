/* See service.h. */
#include "cli/commands/migrate/service.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/frame/spawn.h"

static enum err run(struct cli *cli, const char *const *argv, bool is_quiet, const char *shown)
{
    pid_t pid;
    int status = 0;
    struct cli_spawn_options options = {
        .program = argv[0], .argv = argv, .output = is_quiet ? "/dev/null" : NULL};
    int error = cli_spawn(&options, &pid);
    while (error == 0 && waitpid(pid, &status, 0) < 0) {
        error = errno == EINTR ? 0 : errno;
    }
    if (error != 0) {
        buf_printf(&cli->why, "`%s` cannot be run: %s", shown, strerror(error));
    } else if (WIFSIGNALED(status)) {
        buf_printf(&cli->why, "`%s` was killed by signal %d", shown, WTERMSIG(status));
    } else if (WEXITSTATUS(status) != 0) {
        buf_printf(&cli->why, "`%s` failed with status %d", shown, WEXITSTATUS(status));
    }
    return error == 0 && status == 0 ? ERR_NONE : ERR_IO;
}

enum err service_do(struct cli *cli, const struct service *service, enum service_verb verb)
{
    static const char *const verbs[] = {[SERVICE_CHECK] = "cat",
                                        [SERVICE_START] = "start",
                                        [SERVICE_STOP] = "stop",
                                        [SERVICE_ENABLE] = "enable",
                                        [SERVICE_DISABLE] = "disable"};
    if (service->unit != NULL) {
        /* craft's unit counts as started only when it serves, which takes the decision. */
        const char *const argv[] = {"systemctl", verbs[verb],
                                    verb == SERVICE_START ? "--no-block" : "--quiet", service->unit,
                                    NULL};
        return run(cli, argv, true,
                   arena_printf(&cli->arena, "systemctl %s %s", verbs[verb], service->unit));
    }
    if (verb == SERVICE_ENABLE || verb == SERVICE_DISABLE) {
        cli_say(cli, "what starts at boot is unchanged: %s the service of --start-%s yourself",
                verbs[verb], service->name);
    }
    if (verb != SERVICE_START && verb != SERVICE_STOP) {
        return ERR_NONE;
    }
    const char *command = verb == SERVICE_START ? service->start : service->stop;
    return run(cli, (const char *const[]){"/bin/sh", "-c", command, NULL}, false, command);
}

struct slice service_query(struct cli *cli, const char *verb, const char *unit)
{
    int ends[2];
    pid_t pid;
    int status = -1;
    struct buf out = {0};
    if (pipe2(ends, O_CLOEXEC) != 0) {
        return SLICE_NULL;
    }
    struct cli_spawn_options options = {
        .program = "systemctl",
        .argv = (const char *const[]){"systemctl", verb, unit, NULL},
        .output = arena_printf(&cli->arena, "/proc/self/fd/%d", ends[1]),
        .errors = "/dev/null"};
    int error = cli_spawn(&options, &pid);
    (void)close(ends[1]);
    for (ssize_t n;
         (n = TEMP_FAILURE_RETRY(read(ends[0], buf_room(&out, PIPE_BUF), PIPE_BUF))) > 0;) {
        out.len += (size_t)n;
    }
    (void)close(ends[0]);
    if (error == 0) {
        (void)TEMP_FAILURE_RETRY(waitpid(pid, &status, 0));
    }
    struct slice text = status == 0 ? arena_dup(&cli->arena, buf_slice(&out)) : SLICE_NULL;
    buf_fini(&out);
    return text;
}
