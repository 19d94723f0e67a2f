/* A crash is reported from any thread, and the process still ends by its signal. */
#include "base/crash.h"

#include <fcntl.h>

#include "net/os/os.h"
#include "tests/lib/dying.h"
#include "tests/unit/unit.h"

static void install(void)
{
    /* In place of a sanitizer's handler. */
    sigaction(SIGSEGV, &(struct sigaction){.sa_handler = SIG_DFL}, NULL);
    crash_report_install("1.2.3");
}

static void expect(void (*fn)(void), int number, const char *text)
{
    struct buf said = {0};
    int status = dying_run(fn, &said);
    ck_assert(WIFSIGNALED(status));
    ck_assert_int_eq(WTERMSIG(status), number);
    if (text != NULL) {
        unit_says(&said, text);
        unit_says(&said, "test_crash(+0x");
    }
    buf_fini(&said);
}

static void fail_an_assertion(void)
{
    install();
    UNREACHABLE();
}

START_TEST(a_failed_assertion_has_a_stack)
{
    expect(fail_an_assertion, SIGABRT, "fatal signal signal=SIGABRT thread=");
}
END_TEST

static void recurse(void *arg)
{
    char frame[512] = "";
    void (*volatile next)(void *) = recurse;
    next(frame);
    *(volatile char *)arg = frame[0];
}

static void overflow_a_worker(void)
{
    install();
    int refused;
    struct os_job job = {.fn = recurse, .arg = &refused};
    ASSERT(os_threads_run(os_threads_new(NULL, "worker", 1), &job, &refused));
    pause();
}

START_TEST(a_worker_that_overflows_its_stack_is_named)
{
    expect(overflow_a_worker, SIGSEGV, " thread=worker version=\"1.2.3\"\n");
}
END_TEST

/* The room that is left takes qemu-user's line about the signal, but not the report's first. */
static void abort_with_a_full_pipe(void)
{
    enum { ROOM = 64 };
    int ends[2];
    ASSERT(pipe(ends) == 0);
    int room = fcntl(ends[1], F_SETPIPE_SZ, 1);
    ASSERT(room > ROOM);
    for (; room > ROOM; room--) {
        ASSERT(write(ends[1], "", 1) == 1);
    }
    dup2(ends[1], STDERR_FILENO);
    install();
    abort();
}

START_TEST(a_report_that_blocks_does_not_keep_the_process)
{
    expect(abort_with_a_full_pipe, SIGABRT, NULL);
}
END_TEST

UNIT_MAIN("crash", a_failed_assertion_has_a_stack, a_worker_that_overflows_its_stack_is_named,
          a_report_that_blocks_does_not_keep_the_process)
