/* What a server is made of. Private to net/. */
#ifndef NET_SERVER_SERVER_STRUCT_H
#define NET_SERVER_SERVER_STRUCT_H

#include "net/server/registry.h"
#include "net/stream/stream_struct.h"

/* Shared by the loops, hence the atomics; nothing else changes after net_server_new(). */
struct net_server {
    struct net_server_options options;             /* defaults filled in */
    const struct net_api *by_slot[WIRE_API_SLOTS]; /* wire_api_slot() */
    struct stream_counters counters;
    struct registry *registry;
    _Atomic int64_t connections;
    _Atomic int64_t connections_total;
    _Atomic int64_t requests;
    _Atomic int64_t closed_malformed;
    _Atomic int64_t closed_idle;
    _Atomic int64_t closed_stalled;
    _Atomic int64_t closed_handshakes;
    /* Of the listening loop: net_server_shortage(). */
    const char *limit;
    int64_t limited_until_ms;
    int64_t starved_until_ms;
};

static inline int server_offload_count(const struct net_server *server)
{
    return server->options.offload == NULL ? 0 : server->options.offload->count;
}

#endif
