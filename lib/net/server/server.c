/* A server: its table of APIs, its counters, and its orderly end. */
#include "net/server/server.h"

#include "base/mem.h"
#include "net/server/conn_struct.h"
#include "net/server/server_struct.h"
#include "net/server/request.h"
#include "net/stream/budget.h"

enum {
    REQUEST_BYTES_MAX = 100 << 20,
    IN_FLIGHT_MAX = 8,
    OUTPUT_BYTES_MAX = 4 << 20,
    FRAME_TIMEOUT_MS = 30 * 1000,
    STALL_TIMEOUT_MS = 30 * 1000
};

struct net_server *net_server_new(const struct net_server_options *options)
{
    struct net_server *server = MEM_NEW(struct net_server);
    server->options = *options;
    server->registry = registry_new();
    struct net_server_options *o = &server->options;
    o->request_bytes_max = o->request_bytes_max > 0 ? o->request_bytes_max : REQUEST_BYTES_MAX;
    o->in_flight_max = o->in_flight_max > 0 ? o->in_flight_max : IN_FLIGHT_MAX;
    o->output_bytes_max = o->output_bytes_max > 0 ? o->output_bytes_max : OUTPUT_BYTES_MAX;
    o->frame_timeout_ms = o->frame_timeout_ms > 0 ? o->frame_timeout_ms : FRAME_TIMEOUT_MS;
    o->stall_timeout_ms = o->stall_timeout_ms > 0 ? o->stall_timeout_ms : STALL_TIMEOUT_MS;
    for (int i = 0; i < o->api_count; i++) {
        const struct net_api *api = &o->apis[i];
        const struct wire_api_info *info = wire_api(api->key);
        ASSERT(info != NULL);
        ASSERT(api->min_version >= info->version_min);
        ASSERT(api->max_version <= info->version_max);
        const struct net_api **slot = &server->by_slot[wire_api_slot(api->key)];
        ASSERT(*slot == NULL);
        *slot = api;
    }
    return server;
}

static void barrier(void *registry)
{
    registry_notify(registry, true);
    registry_unref(registry);
}

static struct net_loop *remote_loop(const struct net_server_options *o, int i)
{
    return i < o->loop_count ? o->loops[i] : o->offload->loops[i - o->loop_count];
}

/* Sockets on other loops may still be about to end, and tasks for them on their way. Their threads
 * go on by themselves; loops without one, as simulations have them, are stepped here. */
static void wait_for_others(struct net_server *server)
{
    struct registry *registry = server->registry;
    const struct net_server_options *o = &server->options;
    int count = o->loop_count + server_offload_count(server);
    bool threads = true;
    LIST_EACH(node, &registry->conns)
    {
        slots_give_up(LIST_ENTRY(node, struct net_conn, registered));
    }
    for (int i = 0; i < count; i++) {
        registry_add_remote(registry);
        loop_post_duty(remote_loop(o, i), barrier, registry_ref(registry));
        threads = threads && remote_loop(o, i)->has_thread;
    }
    do {
        for (int i = 0; i < count && !threads; i++) {
            net_loop_step(remote_loop(o, i), 0);
        }
        mailbox_run(&registry->main_loop->mailbox);
        while (mailbox_run_next(&registry->main_loop->mailbox)) {
        }
        conns_release(registry);
    } while (registry_has_remote(registry, threads));
    mailbox_run(&registry->main_loop->mailbox); /* files of the last responses */
}

void net_server_free(struct net_server *server)
{
    if (server == NULL) {
        return;
    }
    ASSERT(list_empty(&server->registry->listeners));
    if (server->options.loop_count > 0 && server->registry->main_loop != NULL) {
        wait_for_others(server);
    }
    registry_unref(server->registry);
    mem_free(server);
}

struct net_server_stats net_server_stats(const struct net_server *server)
{
    return (struct net_server_stats){
        .connections = server->connections,
        .connections_total = server->connections_total,
        .requests = server->requests,
        .bytes_in = server->counters.bytes_in,
        .bytes_out = server->counters.bytes_out,
        .closed_malformed = server->closed_malformed,
        .closed_idle = server->closed_idle,
        .closed_stalled = server->closed_stalled,
    };
}

struct net_handshakes net_server_handshakes(const struct net_server *server)
{
    return (struct net_handshakes){server->counters.handshakes_waiting, server->closed_handshakes};
}

struct net_server_pool net_server_pool(const struct net_server *server, int64_t now_ms)
{
    return budget_state(server->options.budget, now_ms);
}

struct net_server_loops net_server_loops(const struct net_server *server)
{
    struct net_server_loops all = {.count = server->options.loop_count};
    for (int i = 0; i < all.count; i++) {
        all.busy_us += server->options.loops[i]->busy_us;
    }
    return all;
}
