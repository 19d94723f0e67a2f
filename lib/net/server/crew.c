/* Threads for the loops of sockets. */
#include "net/server/crew.h"

#include "base/mem.h"
#include "net/stream/tls.h"
#include "net/stream/warm.h"

/* Less is read and checked in the time that handing it over takes. */
enum { BULK_FROM_BYTES = 64 << 10 };

/* With more, the main loop is the limit. */
enum { DEFAULT_COUNT_MAX = 8 };

int net_crew_default_count(int cores)
{
    return (int)min_i64(cores, DEFAULT_COUNT_MAX);
}

/* How many loops that makes, those for bulk included. */
static int loops_for(int count)
{
    return count <= 1 ? 0 : count + count / 2;
}

static void run(void *arg)
{
    net_loop_run(arg);
}

struct net_crew *net_crew_new(const struct net_loop_options *options, int count)
{
    struct net_crew *crew = MEM_NEW(struct net_crew);
    if (count <= 1) {
        return crew;
    }
    crew->count = count;
    crew->bulk = (struct net_bulk){
        .count = loops_for(count) - count, .cores = count, .from_bytes = BULK_FROM_BYTES};
    crew->loops = mem_zalloc((size_t)loops_for(crew->count), sizeof *crew->loops);
    crew->bulk.loops = crew->loops + count;
    crew->jobs = mem_zalloc((size_t)loops_for(crew->count), sizeof *crew->jobs);
    struct net_loop_options each = options == NULL ? (struct net_loop_options){0} : *options;
    size_t pools = each.pool_bytes_max > 0 ? each.pool_bytes_max : POOL_BYTES_MAX;
    each.pool_bytes_max = max_size(pools / (size_t)loops_for(count), 1);
    for (int i = 0; i < loops_for(count); i++) {
        struct net_loop *loop = crew->loops[i] = net_loop_new(&each);
        if (i == 0) {
            crew->cold_readers = os_threads_new(loop->poll, "cold-read", WARM_THREADS);
        }
        loop->warm_queue = work_queue_sharing(loop, "cold-read", crew->cold_readers);
        loop->shaking_max = (int)max_i64(TLS_SHAKING_MAX / count, 1);
    }
    return crew;
}

int net_crew_start(struct net_crew *crew)
{
    if (crew->count == 0) {
        return 0;
    }
    int refused = 0;
    crew->threads = os_threads_new(crew->loops[0]->poll, "network", loops_for(crew->count));
    for (int i = 0; i < loops_for(crew->count) && refused == 0; i++) {
        crew->jobs[i] = (struct os_job){.fn = run, .arg = crew->loops[i]};
        crew->loops[i]->has_thread = true;
        (void)os_threads_run(crew->threads, &crew->jobs[i], &refused);
    }
    return refused;
}

void net_crew_free(struct net_crew *crew)
{
    if (crew == NULL) {
        return;
    }
    for (int i = 0; i < loops_for(crew->count); i++) {
        net_loop_stop(crew->loops[i]);
    }
    os_threads_free(crew->threads);
    os_threads_free(crew->cold_readers);
    for (int i = 0; i < loops_for(crew->count); i++) {
        net_loop_free(crew->loops[i]);
    }
    mem_free(crew->jobs);
    mem_free(crew->loops);
    mem_free(crew);
}
