/* Threads for the loops of sockets. */
#include "net/crew.h"

#include "base/mem.h"
#include "net/loop_struct.h"

/* Less is read and checked in the time that handing it over takes. */
enum { BULK_FROM_BYTES = 64 << 10 };

int net_crew_size(int count)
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
        .count = net_crew_size(count) - count, .cores = count, .from_bytes = BULK_FROM_BYTES};
    crew->loops = mem_zalloc((size_t)net_crew_size(crew->count), sizeof *crew->loops);
    crew->bulk.loops = crew->loops + count;
    crew->jobs = mem_zalloc((size_t)net_crew_size(crew->count), sizeof *crew->jobs);
    for (int i = 0; i < net_crew_size(crew->count); i++) {
        crew->loops[i] = net_loop_new(options);
    }
    return crew;
}

void net_crew_start(struct net_crew *crew)
{
    if (crew->count == 0) {
        return;
    }
    crew->threads = os_threads_new(crew->loops[0]->poll, "network", net_crew_size(crew->count));
    for (int i = 0; i < net_crew_size(crew->count); i++) {
        crew->jobs[i] = (struct os_job){.fn = run, .arg = crew->loops[i]};
        crew->loops[i]->has_thread = true;
        int error = os_threads_run(crew->threads, &crew->jobs[i]);
        ASSERT(error == 0); /* a loop that nobody runs would hold connections for ever */
    }
}

void net_crew_free(struct net_crew *crew)
{
    if (crew == NULL) {
        return;
    }
    for (int i = 0; i < net_crew_size(crew->count); i++) {
        net_loop_stop(crew->loops[i]);
    }
    os_threads_free(crew->threads);
    for (int i = 0; i < net_crew_size(crew->count); i++) {
        net_loop_free(crew->loops[i]);
    }
    mem_free(crew->jobs);
    mem_free(crew->loops);
    mem_free(crew);
}
