/* Runs code that must end its process, and collects what it says. */
#ifndef TESTS_LIB_DYING_H
#define TESTS_LIB_DYING_H

#include <check.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/buf.h"

/* Calls `fn` in a child, and appends its standard error to `said`. Returns its wait status. */
static inline int dying_run(void (*fn)(void), struct buf *said)
{
    int ends[2];
    ck_assert_int_eq(pipe(ends), 0);
    pid_t child = fork();
    if (child == 0) {
        setrlimit(RLIMIT_CORE, &(struct rlimit){0});
        dup2(ends[1], STDERR_FILENO);
        fn();
        _exit(0);
    }
    close(ends[1]);
    for (ssize_t n; (n = read(ends[0], buf_room(said, 4096), 4096)) > 0;) {
        said->len += (size_t)n;
    }
    close(ends[0]);
    int status;
    ck_assert_int_eq(waitpid(child, &status, 0), child);
    return status;
}

#endif
