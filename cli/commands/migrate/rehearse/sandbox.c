/* See sandbox.h. */
#include "cli/commands/migrate/rehearse/sandbox.h"

#include <errno.h>
#include <fcntl.h>
#include <net/if.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/frame/programs.h"
#include "store/store.h"

enum { SIGNAL_EXIT_BASE = 128, EXEC_FAILED = 127 };

/* Like fork(); the child is killed when this process exits. */
static pid_t fork_bound(struct cli *cli)
{
    pid_t parent = getpid();
    (void)fflush(NULL);
    pid_t child = fork();
    if (child < 0) {
        cli_fail(cli, "cannot start a process: %s", strerror(errno));
    }
    if (child == 0 && (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || getppid() != parent)) {
        _exit(CLI_FAILED);
    }
    return child;
}

/* ---- the supervisor ---- */

/* A signal that is ignored, as under nohup, stays so. */
static sigset_t awaited_signals(void)
{
    static const int numbers[] = {SIGHUP, SIGINT, SIGQUIT, SIGTERM};
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, SIGCHLD);
    for (size_t i = 0; i < ARRAY_LEN(numbers); i++) {
        struct sigaction action;
        if (sigaction(numbers[i], NULL, &action) == 0 && action.sa_handler != SIG_IGN) {
            sigaddset(&set, numbers[i]);
        }
    }
    return set;
}

/* Returns the exit code when the child and all its descendants are gone. */
static int supervise(pid_t child, const sigset_t *signals)
{
    int status = 0;
    int number;
    do {
        number = sigwaitinfo(signals, NULL);
    } while (number < 0 || (number == SIGCHLD && waitpid(child, &status, WNOHANG) == 0));
    if (number != SIGCHLD) {
        (void)kill(child, SIGKILL);
    }
    while (wait(NULL) > 0) {
    }
    return number != SIGCHLD   ? SIGNAL_EXIT_BASE + number
           : WIFEXITED(status) ? WEXITSTATUS(status)
                               : SIGNAL_EXIT_BASE + WTERMSIG(status);
}

const char *sandbox_enter(struct cli *cli, const char *parent, bool is_kept)
{
    sigset_t signals = awaited_signals();
    sigset_t before;
    (void)sigaction(SIGCHLD, &(struct sigaction){.sa_handler = SIG_DFL}, NULL);
    (void)sigprocmask(SIG_BLOCK, &signals, &before);
    (void)prctl(PR_SET_CHILD_SUBREAPER, 1);
    char *dir = arena_printf(&cli->arena, "%s/craft-rehearsal-XXXXXX", parent);
    if (mkdtemp(dir) == NULL) {
        cli_fail(cli, "cannot create a directory in %s: %s. Name another with --scratch", parent,
                 strerror(errno));
    }
    cli->temporary = dir; /* in case the fork fails */
    pid_t child = fork_bound(cli);
    cli->temporary = NULL;
    if (child == 0) {
        (void)sigprocmask(SIG_SETMASK, &before, NULL);
        return dir;
    }
    int code = supervise(child, &signals);
    if (is_kept) {
        cli_say(cli, "the scratch directory is kept: %s", dir);
    } else if (store_fs_remove_tree(store_fs_posix(), dir) != ERR_NONE) {
        cli_fail(cli, "cannot remove %s: %s", dir, strerror(errno));
    }
    exit(code);
}

/* ---- the network ---- */

static bool write_proc(const char *path, const char *text)
{
    int fd = open(path, O_WRONLY | O_CLOEXEC);
    if (fd < 0) {
        return false;
    }
    bool is_written = write(fd, text, strlen(text)) >= 0;
    return close(fd) == 0 && is_written;
}

/* Without privileges, a network namespace needs a user namespace. The ids stay the same in it. */
static bool enter_user_namespace(struct arena *arena)
{
    const char *user = arena_printf(arena, "%u %u 1", geteuid(), geteuid());
    const char *group = arena_printf(arena, "%u %u 1", getegid(), getegid());
    return unshare(CLONE_NEWUSER | CLONE_NEWNET) == 0 && write_proc("/proc/self/uid_map", user) &&
           write_proc("/proc/self/setgroups", "deny") && write_proc("/proc/self/gid_map", group);
}

static bool enter_network_namespace(struct arena *arena)
{
    if (unshare(CLONE_NEWNET) != 0 && !enter_user_namespace(arena)) {
        return false;
    }
    struct ifreq loopback = {.ifr_name = "lo", .ifr_flags = IFF_UP};
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0) {
        return false;
    }
    bool is_up = ioctl(fd, SIOCSIFFLAGS, &loopback) == 0;
    return close(fd) == 0 && is_up;
}

/* A child tries first: some systems allow the namespace, and then nothing in it. */
bool sandbox_leave_network(struct cli *cli)
{
    int status;
    pid_t probe = fork_bound(cli);
    if (probe == 0) {
        _exit(enter_network_namespace(&cli->arena) ? CLI_OK : CLI_FAILED);
    }
    if (waitpid(probe, &status, 0) != probe || status != 0) {
        return false;
    }
    if (!enter_network_namespace(&cli->arena)) {
        cli_fail(cli, "cannot enter a network namespace: %s", strerror(errno));
    }
    return true;
}

/* ---- programs ---- */

/* KAFKA_OPTS and the like name files and servers of the real cluster, so they are not passed on. */
pid_t sandbox_run(struct cli *cli, const char *program, const char *config, const char *log)
{
    const char *dir = cli_programs(cli);
    const char *path = arena_printf(&cli->arena, "%s/%s", dir == NULL ? "." : dir, program);
    const char *libraries = getenv("LD_LIBRARY_PATH");
    char *environment[] = {
        libraries == NULL ? NULL : arena_printf(&cli->arena, "LD_LIBRARY_PATH=%s", libraries),
        NULL};
    if (access(path, X_OK) != 0) {
        cli_fail(cli, "cannot run %s: %s", path, strerror(errno));
    }
    int fd = open(log, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, S_IRUSR | S_IWUSR);
    if (fd < 0) {
        cli_fail(cli, "cannot write %s: %s. Name another directory with --scratch", log,
                 strerror(errno));
    }
    pid_t child = fork_bound(cli);
    if (child == 0) {
        if (dup2(fd, STDOUT_FILENO) >= 0 && dup2(fd, STDERR_FILENO) >= 0) {
            (void)execle(path, path, "--config", config, (char *)NULL, environment);
        }
        _exit(EXEC_FAILED);
    }
    (void)close(fd);
    return child;
}
