/* The thread of a stand-in. */
#include "jepsen/client/stand_in.h"

#include "jepsen/client/queue_draw.h"

enum {
    FIRST_NUMBER = 2000000, /* above those of processes and of share consumers */
    TICK_MS = 100,
    HELD_UP_MS = 1200, /* without any fault, librdkafka may take a second to find a new topic */
    /* A producer that is idle for longer could miss a fault, and get its errors when no fault
     * explains them any more (AFTERMATH_S in jepsen/refusals.py). */
    IDLE_MAX_MS = 5000,
    NEW_PRODUCERS_MAX = 2,
};
static const int64_t ns_per_ms = 1000000;

void stand_in_init(struct process *process, struct program *program,
                   const struct workload *workload, int index)
{
    ASSERT(index < ACTIVE_KEYS);
    const struct options *options = program->options;
    *process = (struct process){
        .program = program,
        .workload = workload,
        .index = index,
        .number = FIRST_NUMBER + options->first_process * ACTIVE_KEYS + index,
        .is_stand_in = true,
    };
    prng_init(&process->random,
              (uint64_t)(options->seed * options->process_step + process->number));
}

static int64_t count_held_up(const struct program *program)
{
    int64_t count = 0;
    int64_t now_ns = clock_ns();
    for (int64_t i = 0; i < program->options->concurrency; i++) {
        int64_t since_ns = program->processes[i].busy_since_ns;
        count += since_ns != 0 && now_ns - since_ns >= HELD_UP_MS * ns_per_ms;
    }
    return count;
}

/* Draws whether to send in this tick. Every second operation of a process is a send. */
static bool is_due(struct process *process)
{
    const struct options *options = process->program->options;
    int64_t held_up = count_held_up(process->program);
    int64_t range = options->concurrency * process->workload->stand_ins * 2 * (1000 / TICK_MS);
    return held_up > 0 && (options->rate == 0 ||
                           prng_range(&process->random, 1, range) <= held_up * options->rate);
}

static void retire(struct process *process)
{
    if (process->clients != NULL) {
        process->workload->close(process);
        process->number += process->program->options->process_step * ACTIVE_KEYS;
    }
}

/* Returns false if the producer must be replaced. */
static bool send_one(struct process *process)
{
    if (process->clients == NULL) {
        process->workload->open(process);
    }
    struct queue *queue = process->clients;
    int key = keys_active(&process->program->keys, process->index);
    queue->steps[0] = queue_draw_send(process, key);
    queue->count = 1;
    return queue_operate(process);
}

void *stand_in_run(void *arg)
{
    struct process *process = arg;
    int64_t used_ns = 0;
    bool has_failed = false;
    while (clock_ns() < process->program->end_ns) {
        if (clock_ns() - used_ns > IDLE_MAX_MS * ns_per_ms) {
            retire(process);
        }
        if (is_due(process)) {
            _Atomic int *new_producers = &process->program->new_producers[has_failed];
            bool is_new = process->clients == NULL;
            if (!is_new || ++*new_producers <= NEW_PRODUCERS_MAX) {
                used_ns = clock_ns();
                has_failed = !send_one(process);
            }
            if (has_failed) {
                retire(process);
            }
            *new_producers -= is_new;
        }
        process_sleep_until(clock_ns() + TICK_MS * ns_per_ms);
    }
    retire(process);
    process_fini(process);
    return NULL;
}
