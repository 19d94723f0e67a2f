/* The threads that serve sockets beside the main loop. Each runs a loop of its own.
 *
 * Network threads have the sockets of clients, for their whole life.
 *
 * Replication threads send and receive the large responses between nodes, and never serve a client.
 * Small ones are left to the main loop. Under load the responses grow, so their size alone decides
 * (server/migration.c, client/handoff.h). Both simpler rules were measured with `make bench`. With
 * followers' sockets always on these threads, the wake-ups nearly double the CPU time and latency
 * of a single acks=all record. With them always on the main loop, that loop gets another 15 % of
 * the broker's CPU time under small batches.
 *
 *     threads = net_threads_new(&loop_options, count);
 *     net_threads_start(threads);
 *     … net_server_options.loops = threads->loops, .loop_count = threads->count,
 *                         .offload = &threads->offload …
 *     net_server_free(server);
 *     net_threads_free(threads);
 */
#ifndef NET_THREADS_H
#define NET_THREADS_H

#include "net/loop/loop.h"

struct os_job;
struct os_threads;

/* The replication threads. Used on the main loop. */
struct net_offload {
    struct net_loop **loops;
    int count;         /* 0: the main loop sends and receives everything */
    size_t from_bytes; /* the smallest response that they take */
    int next;
};

/* `offload` may be NULL. */
static inline bool net_offload_takes(const struct net_offload *offload, size_t bytes)
{
    return offload != NULL && offload->count > 0 && bytes >= offload->from_bytes;
}

/* An index of `loops`, round robin. */
static inline int net_offload_next(struct net_offload *offload)
{
    offload->next = (offload->next + 1) % offload->count;
    return offload->next;
}

struct net_threads {
    struct net_loop **loops; /* of the network threads */
    int count;
    struct net_offload offload; /* one replication thread for two network threads */
    struct os_threads *pool;    /* NULL: not started */
    struct os_job *jobs;
    struct os_threads *cold_readers; /* of stream/warm.h, for all loops */
};

/* The default of num.network.threads for a process with so many cores: at most 8. */
int net_threads_default_count(int cores);

/* For `count` network threads. With one or none there are no threads at all: the main loop has
 * every socket. `options` may be NULL. The loops share its pool_bytes_max, the limit of TLS
 * handshakes and the threads for cold reads, so that none of these grows with `count`. */
struct net_threads *net_threads_new(const struct net_loop_options *options, int count);

/* Starts the threads. A caller that does not start them must step their loops itself, as
 * simulations do. Returns 0, or the errno with which the system refused a thread; then `threads`
 * can only be freed. */
int net_threads_start(struct net_threads *threads);

/* After the servers and clients that use them. NULL is allowed. */
void net_threads_free(struct net_threads *threads);

#endif
