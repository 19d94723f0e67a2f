/* The thread of a process. */
#include "jepsen/client/workload.h"

#include <time.h>

enum {
    NS_PER_MS = 1000000,
    PATIENCE_MAX_MS = 100,
    CRASH_EVERY_S = 30,
    RETRY_MS = 100,
    START_S = 1
};
static const int64_t ns_per_s = 1000000000;

void process_write(struct process *process, enum op_type type, const char *f)
{
    struct event event = {
        .process = process->number,
        .type = type,
        .f = f,
        .value = process->value.len == 0 ? SLICE_NULL : buf_slice(&process->value),
        .more = buf_slice(&process->more),
    };
    history_write(&process->program->history, &process->line, &event);
    buf_reset(&process->value);
    buf_reset(&process->more);
}

static void renew(struct process *process)
{
    process->workload->close(process);
    process->number += process->program->options->process_step;
    process->workload->open(process);
}

void process_crash(struct process *process)
{
    process_write(process, OP_INVOKE, "crash");
    process_write(process, OP_INFO, "crash");
    renew(process);
}

void process_probe(struct process *process, const char *what, const char *name, bool passed)
{
    const enum op_type types[] = {OP_INVOKE, passed ? OP_OK : OP_FAIL};
    for (size_t i = 0; i < ARRAY_LEN(types); i++) {
        buf_printf(&process->value, "[:%s \"%s\"]", what, name);
        process_write(process, types[i], "probe");
    }
}

/* The mean time between two operations of this process. */
static int64_t interval_ns(const struct process *process)
{
    const struct options *options = process->program->options;
    return options->rate == 0 ? 0 : options->concurrency * ns_per_s / options->rate;
}

int process_patience_ms(const struct process *process)
{
    int64_t ms = interval_ns(process) / NS_PER_MS;
    return (int)max_i64(1, min_i64(ms, PATIENCE_MAX_MS));
}

void process_sleep_until(int64_t ns)
{
    struct timespec until = {ns / ns_per_s, ns % ns_per_s};
    while (clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &until, NULL) != 0) {
    }
}

bool process_may_retry(const struct process *process)
{
    process_sleep_until(clock_ns() + (int64_t)RETRY_MS * NS_PER_MS);
    return clock_ns() < process->program->final_ns;
}

static void work(struct process *process)
{
    struct program *program = process->program;
    int64_t interval = interval_ns(process);
    int64_t next = clock_ns();
    int64_t crash_ns = next + prng_range(&process->random, 1, 2 * CRASH_EVERY_S * ns_per_s);
    while (next < program->end_ns) {
        process->busy_since_ns = 0;
        process_sleep_until(next);
        process->busy_since_ns = clock_ns();
        if (program->options->crash_clients && next > crash_ns) {
            crash_ns = next + prng_range(&process->random, 1, 2 * CRASH_EVERY_S * ns_per_s);
            process_crash(process);
        } else if (!process->workload->step(process)) {
            renew(process);
        }
        /* Who was held up does not make up for it. */
        next += interval == 0 ? 0 : prng_range(&process->random, 0, 2 * interval);
        next = max_i64(next, clock_ns() - ns_per_s / 10);
    }
    process->busy_since_ns = 0;
}

static void wait_for_final(struct program *program)
{
    pthread_mutex_lock(&program->lock);
    while (!program->final) {
        pthread_cond_wait(&program->changed, &program->lock);
    }
    pthread_mutex_unlock(&program->lock);
}

void process_fini(struct process *process)
{
    buf_fini(&process->ids);
    buf_fini(&process->line);
    buf_fini(&process->value);
    buf_fini(&process->more);
}

void *process_run(void *arg)
{
    struct process *process = arg;
    struct program *program = process->program;
    /* The first clients wait while the cluster creates its internal topics. That is no fault. */
    process->busy_since_ns = clock_ns() + START_S * ns_per_s;
    process->workload->open(process);
    work(process);
    wait_for_final(program);
    process->finishing = true;
    if (process->workload->final != NULL) {
        program->unread[process->index] = !process->workload->final(process);
    }
    process->workload->close(process);
    process_fini(process);
    return NULL;
}
