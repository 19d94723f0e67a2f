/* Loops for the sockets of a server, each with a thread of its own.
 *
 *     crew = net_crew_new(&loop_options, count);
 *     net_crew_start(crew);
 *     … net_server_options.loops = crew->loops, .loop_count = crew->count, .bulk = &crew->bulk …
 *     net_server_free(server);
 *     net_crew_free(crew);
 */
#ifndef NET_SERVER_CREW_H
#define NET_SERVER_CREW_H

#include "net/server/bulk.h"

struct os_job;
struct os_threads;

struct net_crew {
    struct net_loop **loops;
    int count;
    struct net_bulk bulk;       /* half as many more */
    struct os_threads *threads; /* NULL: none */
    struct os_job *jobs;
    struct os_threads *cold_readers; /* of net/stream/warm.h, for all loops */
};

/* How many threads a process with so many cores has unless it is told otherwise: at most 8. */
int net_crew_default_count(int cores);

/* For `count` threads. A single one, or none, has no loop here: the loop of the server has the
 * sockets, too. `options` may be NULL. The loops share its pool_bytes_max, the bound on TLS
 * handshakes and the threads for cold reads, so that none of these grows with `count`. */
struct net_crew *net_crew_new(const struct net_loop_options *options, int count);

/* Starts the threads. Without it whoever drives the loop of the server drives these, too, as
 * simulations do. Returns 0, or the errno with which the system refused a thread; then the crew
 * can only be freed. */
int net_crew_start(struct net_crew *crew);

/* After the servers that use it. NULL is allowed. */
void net_crew_free(struct net_crew *crew);

#endif
