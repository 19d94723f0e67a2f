/* Threads of work queues: each does one job after the other, at a simulated time. */
#include "base/mem.h"
#include "tests/sim/net/private.h"

enum { HUNG_US = 1000 * 1000 };

struct thread {
    struct os_threads *threads;
    struct sim_event event; /* its job is to be done, or it is free again */
    struct os_job *job;     /* NULL: none */
    bool busy;
    int number;
};

struct os_threads {
    struct sim_host *host;
    struct os_job *first;
    struct os_job **last;
    int count;
    bool are_for_lookups;
    /* A loop sees a job's result before its time is over, so a hang shows only in the jobs behind
     * it. Flushes have threads to spare; one that hangs holds up the later ones all the same. */
    bool are_for_flushes;
    bool make_durable; /* those, and the journal's */
    int64_t own_hung_until_us;
    int64_t *hung_until_us; /* the two queues for a directory's flushes share it */
    struct thread *all;
};

static struct os_job *take_job(struct os_threads *threads)
{
    struct os_job *job = threads->first;
    if (job != NULL) {
        threads->first = job->next;
        if (threads->first == NULL) {
            threads->last = &threads->first;
        }
    }
    return job;
}

/* The free threads take jobs. */
static void hand_out(struct os_threads *threads)
{
    struct sim_host *host = threads->host;
    struct sim_net *net = host->net;
    for (int i = 0; i < threads->count && threads->first != NULL && host->up; i++) {
        struct thread *thread = &threads->all[i];
        if (!thread->busy) {
            thread->busy = true;
            thread->job = take_job(threads);
            int64_t takes_us = sim_delay_draw(&net->prng, &host->work) +
                               (threads->are_for_lookups ? host->dns_delay_us : 0) +
                               (threads->make_durable ? host->flush_delay_us : 0);
            int64_t from_us = max_i64(sim_net_now_us(net), *threads->hung_until_us);
            sim_event_set(net, &thread->event, from_us + takes_us);
        }
    }
}

/* The job is done at the end of its time. What it takes itself comes on top of that: the thread is
 * free later. */
static void on_job(struct sim_event *event)
{
    struct thread *thread = container_of(event, struct thread, event);
    struct os_threads *threads = thread->threads;
    struct sim_net *net = threads->host->net;
    struct os_job *job = thread->job;
    thread->job = NULL;
    if (job != NULL) {
        sim_note(net, threads->host, SIM_NOTE_JOB, thread->number, 0);
        net->stats.jobs++;
        job->fn(job->arg);
        if (threads->are_for_flushes && net->spent_us >= HUNG_US) {
            *threads->hung_until_us = max_i64(*threads->hung_until_us, sim_net_now_us(net));
        }
        if (net->spent_us > 0) {
            sim_event_set(net, &thread->event, sim_net_now_us(net));
            return;
        }
    }
    thread->busy = false;
    hand_out(threads);
}

struct os_threads *os_threads_new(struct os_poll *poll, const char *name, int count)
{
    (void)poll;
    ASSERT(count > 0);
    struct os_threads *threads = MEM_NEW(struct os_threads);
    threads->host = sim_here();
    threads->last = &threads->first;
    threads->count = count;
    threads->are_for_lookups = strcmp(name, "lookup") == 0;
    threads->are_for_flushes = strcmp(name, "craft-flush") == 0 || strcmp(name, "craft-sync") == 0;
    threads->make_durable = threads->are_for_flushes || strcmp(name, "craft-journal") == 0;
    threads->hung_until_us = &threads->own_hung_until_us;
    if (strcmp(name, "craft-flush") == 0) {
        threads->host->unpaired_flushes = threads;
    } else if (strcmp(name, "craft-sync") == 0) {
        ASSERT(threads->host->unpaired_flushes != NULL);
        threads->hung_until_us = threads->host->unpaired_flushes->hung_until_us;
        threads->host->unpaired_flushes = NULL;
    }
    threads->all = mem_zalloc((size_t)count, sizeof(struct thread));
    for (int i = 0; i < count; i++) {
        struct thread *thread = &threads->all[i];
        thread->threads = threads;
        thread->number = i;
        sim_event_init(&thread->event, threads->host, on_job);
    }
    return threads;
}

bool os_threads_run(struct os_threads *threads, struct os_job *job, int *refused)
{
    *refused = 0;
    job->next = NULL;
    *threads->last = job;
    threads->last = &job->next;
    hand_out(threads);
    return true;
}

void os_threads_free(struct os_threads *threads)
{
    if (threads == NULL) {
        return;
    }
    /* Who frees them waits for them. */
    for (int i = 0; i < threads->count; i++) {
        struct thread *thread = &threads->all[i];
        sim_event_stop(threads->host->net, &thread->event);
        if (thread->job != NULL) {
            thread->job->fn(thread->job->arg);
        }
    }
    struct os_job *job;
    while ((job = take_job(threads)) != NULL) {
        job->fn(job->arg);
    }
    mem_free(threads->all);
    mem_free(threads);
}
