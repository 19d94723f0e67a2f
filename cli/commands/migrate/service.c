/* See service.h. */
#include "cli/commands/migrate/service.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

/* The child gets a session of its own and default signals, so that a broker that it launches
 * outlives this command and its terminal. Returns 0 or an errno. */
static int spawn(const char *const *argv, bool is_quiet, pid_t *pid)
{
    posix_spawnattr_t attributes;
    posix_spawn_file_actions_t files;
    sigset_t all;
    sigfillset(&all);
    posix_spawnattr_init(&attributes);
    posix_spawnattr_setsigdefault(&attributes, &all);
    posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSID | POSIX_SPAWN_SETSIGDEF);
    posix_spawn_file_actions_init(&files);
    posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
    if (is_quiet) {
        posix_spawn_file_actions_addopen(&files, STDOUT_FILENO, "/dev/null", O_WRONLY, 0);
    }
    int error = posix_spawnp(pid, argv[0], &files, &attributes, (char *const *)argv, environ);
    posix_spawn_file_actions_destroy(&files);
    posix_spawnattr_destroy(&attributes);
    return error;
}

static enum err run(struct cli *cli, const char *const *argv, bool is_quiet, const char *shown)
{
    pid_t pid;
    int status = 0;
    int error = spawn(argv, is_quiet, &pid);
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
    if (verb != SERVICE_START && verb != SERVICE_STOP) {
        return ERR_NONE;
    }
    const char *command = verb == SERVICE_START ? service->start : service->stop;
    return run(cli, (const char *const[]){"/bin/sh", "-c", command, NULL}, false, command);
}
