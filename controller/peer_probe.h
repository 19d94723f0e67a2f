/* A waiting controller checks that it could form a quorum: it sends a request to each other voter,
 * at the address and with the credentials that Raft will use. The request needs the permission that
 * Raft's requests need. On the main loop. */
#ifndef CONTROLLER_PEER_PROBE_H
#define CONTROLLER_PEER_PROBE_H

#include "controller/config.h"
#include "net/net.h"

struct peer_probe;

struct peer_probe_result {
    struct slice problem; /* a sentence; empty: all voters have accepted the request */
    bool is_refused;      /* a voter has responded with that problem */
    int32_t running_id;   /* a voter that has a log and is not rolling back, or -1 */
};

/* Everything is borrowed until the probe is freed. */
struct peer_probe_options {
    struct net_loop *loop;
    const struct controller_config *config;
    const struct net_security *security;
    struct slice cluster_id;
    /* Called once, from a timer. It may free the probe, and with it the result. */
    void (*done)(void *arg, const struct peer_probe_result *result);
    void *arg;
};

struct peer_probe *peer_probe_new(const struct peer_probe_options *options);
void peer_probe_free(struct peer_probe *probe); /* cancels it; NULL is allowed */

#endif
