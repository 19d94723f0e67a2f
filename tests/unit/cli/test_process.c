/* When a process of a local cluster has gone. */
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/commands/cluster/local.h"
#include "tests/unit/unit.h"

enum { LOOKS = 1000, PAUSE_MS = 10 };

static void *wait_for_a_disk(void *unused)
{
    pause();
    return unused;
}

/* A process whose first thread has ended, as after a kill while another one waits for a disk. */
static pid_t start_half_dead(void)
{
    pid_t pid = fork();
    ck_assert_int_ge(pid, 0);
    if (pid == 0) {
        pthread_t thread;
        if (pthread_create(&thread, NULL, wait_for_a_disk, NULL) != 0) {
            _exit(1);
        }
        pthread_exit(NULL);
    }
    return pid;
}

static char state_of(pid_t pid)
{
    char path[32];
    char state = '?';
    snprintf(path, sizeof path, "/proc/%d/stat", (int)pid);
    FILE *file = fopen(path, "r");
    ck_assert_ptr_nonnull(file);
    ck_assert_int_eq(fscanf(file, "%*d (%*[^)]) %c", &state), 1);
    fclose(file);
    return state;
}

START_TEST(a_process_has_gone_with_its_last_thread)
{
    struct local_process process;
    pid_t pid = start_half_dead();
    for (int i = 0; i < LOOKS && state_of(pid) != 'Z'; i++) {
        local_pause(PAUSE_MS);
    }
    ck_assert_int_eq(state_of(pid), 'Z');
    ck_assert(local_look(pid, &process));
    ck_assert(!local_wait_gone(&pid, 1, 0));
    ck_assert_int_eq(kill(pid, SIGKILL), 0);
    ck_assert(local_wait_gone(&pid, 1, LOOKS * PAUSE_MS / 1000)); /* though nobody has reaped it */
    ck_assert_int_eq(waitpid(pid, NULL, 0), pid);
}
END_TEST

UNIT_MAIN("process", a_process_has_gone_with_its_last_thread)
