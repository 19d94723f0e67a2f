/* See threads.h. */
#include "net/threads.h"

#include "base/mem.h"
#include "net/stream/tls.h"
#include "net/stream/warm.h"

/* A smaller response is sent, or read and checked, in about the time that a hand-off takes. */
enum { OFFLOAD_FROM_BYTES = 32 << 10 };

/* With more, the main loop is the limit. */
enum { DEFAULT_COUNT_MAX = 8 };

int net_threads_default_count(int cores)
{
    return (int)min_i64(cores, DEFAULT_COUNT_MAX);
}

/* With those of the replication threads. */
static int loops_for(int count)
{
    return count <= 1 ? 0 : count + count / 2;
}

static void run(void *arg)
{
    net_loop_run(arg);
}

struct net_threads *net_threads_new(const struct net_loop_options *options, int count)
{
    struct net_threads *threads = MEM_NEW(struct net_threads);
    if (count <= 1) {
        return threads;
    }
    threads->count = count;
    threads->offload =
        (struct net_offload){.count = loops_for(count) - count, .from_bytes = OFFLOAD_FROM_BYTES};
    threads->loops = mem_zalloc((size_t)loops_for(threads->count), sizeof *threads->loops);
    threads->offload.loops = threads->loops + count;
    threads->jobs = mem_zalloc((size_t)loops_for(threads->count), sizeof *threads->jobs);
    struct net_loop_options each = options == NULL ? (struct net_loop_options){0} : *options;
    size_t pools = each.pool_bytes_max > 0 ? each.pool_bytes_max : POOL_BYTES_MAX;
    each.pool_bytes_max = max_size(pools / (size_t)loops_for(count), 1);
    for (int i = 0; i < loops_for(count); i++) {
        struct net_loop *loop = threads->loops[i] = net_loop_new(&each);
        if (i == 0) {
            threads->cold_readers = os_threads_new(loop->poll, "cold-read", WARM_THREADS);
        }
        loop->warm_queue = work_queue_sharing(loop, "cold-read", threads->cold_readers);
        loop->shaking_max = (int)max_i64(TLS_SHAKING_MAX / count, 1);
    }
    return threads;
}

int net_threads_start(struct net_threads *threads)
{
    if (threads->count == 0) {
        return 0;
    }
    int refused = 0;
    threads->pool = os_threads_new(threads->loops[0]->poll, "network", loops_for(threads->count));
    for (int i = 0; i < loops_for(threads->count) && refused == 0; i++) {
        threads->jobs[i] = (struct os_job){.fn = run, .arg = threads->loops[i]};
        threads->loops[i]->has_thread = true;
        (void)os_threads_run(threads->pool, &threads->jobs[i], &refused);
    }
    return refused;
}

void net_threads_free(struct net_threads *threads)
{
    if (threads == NULL) {
        return;
    }
    for (int i = 0; i < loops_for(threads->count); i++) {
        net_loop_stop(threads->loops[i]);
    }
    os_threads_free(threads->pool);
    os_threads_free(threads->cold_readers);
    for (int i = 0; i < loops_for(threads->count); i++) {
        net_loop_free(threads->loops[i]);
    }
    mem_free(threads->jobs);
    mem_free(threads->loops);
    mem_free(threads);
}
