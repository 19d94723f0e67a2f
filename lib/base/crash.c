/* The handler of fatal signals. It must not allocate: the heap may be corrupt or locked. */
#include "base/crash.h"

#include <execinfo.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

#include "base/log.h"
#include "base/mem.h"

enum {
    FRAMES_MAX = 64,
    STACK_BYTES = 64 << 10,
    /* A report that blocks, as on a full pipe, must not keep a broken node alive. */
    REPORT_TIMEOUT_S = 2,
};

static const struct {
    int number;
    char name[8];
} fatal_signals[] = {{SIGABRT, "SIGABRT"}, {SIGBUS, "SIGBUS"},   {SIGFPE, "SIGFPE"},
                     {SIGILL, "SIGILL"},   {SIGSEGV, "SIGSEGV"}, {SIGTRAP, "SIGTRAP"}};

static struct {
    const char *version;
    void *volatile main_stack; /* keeps it reachable for leak checkers */
    atomic_int signal;         /* the first fatal one; 0: none yet */
} crash;

static void unblock(int number)
{
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, number);
    pthread_sigmask(SIG_UNBLOCK, &set, NULL);
}

static void die(int unused)
{
    (void)unused;
    int number = crash.signal;
    sigaction(number, &(struct sigaction){.sa_handler = SIG_DFL}, NULL);
    unblock(number);
    raise(number);
    _exit(128 + number); /* the first process of a container ignores its own signals */
}

static void print_report(int number, const siginfo_t *info)
{
    size_t row = 0;
    while (fatal_signals[row].number != number) {
        row++;
    }
    char thread[16] = "";
    prctl(PR_GET_NAME, thread);
    char origin[32] = "";
    if (info->si_code > 0) {
        snprintf(origin, sizeof origin, " address=%#" PRIxPTR, (uintptr_t)info->si_addr);
    } else if (info->si_pid != getpid()) {
        snprintf(origin, sizeof origin, " sender_pid=%d", (int)info->si_pid);
    }
    char line[256];
    snprintf(line, sizeof line, "ERROR crash: fatal signal signal=%s%s thread=%s version=\"%s\"",
             fatal_signals[row].name, origin, thread, crash.version);
    log_to_stderr(NULL, LOG_ERROR, line);
    void *frames[FRAMES_MAX];
    backtrace_symbols_fd(frames, backtrace(frames, FRAMES_MAX), STDERR_FILENO);
}

static void on_fatal_signal(int number, siginfo_t *info, void *context)
{
    (void)context;
    if (!atomic_compare_exchange_strong(&crash.signal, &(int){0}, number)) {
        for (;;) {
            pause(); /* another thread is reporting, and will end the process */
        }
    }
    sigaction(SIGALRM, &(struct sigaction){.sa_handler = die}, NULL);
    unblock(SIGALRM);
    alarm(REPORT_TIMEOUT_S);
    print_report(number, info);
    die(number);
}

void crash_report_install(const char *version)
{
    crash.version = version;
    crash.main_stack = crash_thread_begin();
    /* The unwinder and the time functions allocate when they are first used. */
    backtrace(&(void *){NULL}, 1);
    tzset();
    struct sigaction action = {.sa_sigaction = on_fatal_signal,
                               .sa_flags = SA_SIGINFO | SA_ONSTACK};
    sigfillset(&action.sa_mask);
    for (size_t i = 0; i < ARRAY_LEN(fatal_signals); i++) {
        struct sigaction old;
        if (sigaction(fatal_signals[i].number, NULL, &old) == 0 && old.sa_handler == SIG_DFL) {
            sigaction(fatal_signals[i].number, &action, NULL);
        }
    }
}

void *crash_thread_begin(void)
{
    for (size_t i = 0; i < ARRAY_LEN(fatal_signals); i++) {
        unblock(fatal_signals[i].number);
    }
    stack_t old;
    if (sigaltstack(NULL, &old) != 0 || (old.ss_flags & SS_DISABLE) == 0) {
        return NULL; /* a sanitizer has set one */
    }
    void *stack = mem_alloc(STACK_BYTES);
    sigaltstack(&(stack_t){.ss_sp = stack, .ss_size = STACK_BYTES}, NULL);
    return stack;
}

void crash_thread_end(void *stack)
{
    if (stack != NULL) {
        sigaltstack(&(stack_t){.ss_flags = SS_DISABLE}, NULL);
        mem_free(stack);
    }
}
