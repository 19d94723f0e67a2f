/* Listening sockets: bind, limits, the end. Whom they accept: accept.c. */
#include "base/mem.h"
#include "net/server/accept.h"
#include "net/server/bind.h"
#include "net/server/conn_struct.h"
#include "net/server/evict.h"
#include "net/server/families.h"
#include "net/server/server_struct.h"
#include "net/stream/stream.h"

enum { BACKLOG = 128, IDLE_MS = 600 * 1000 };

int net_listener_port(const struct net_listener *listener)
{
    return listener->port;
}

const char *net_listener_families(const struct net_listener *listener)
{
    struct address at = {0};
    (void)os_socket_local(listener->fd, &at);
    struct address_text host = address_host(&at);
    return strcmp(host.text, "::") == 0     ? "IPv4,IPv6"
           : strchr(host.text, ':') != NULL ? "IPv6"
                                            : "IPv4";
}

struct net_listener_stats net_listener_stats(struct net_listener *listener)
{
    pthread_mutex_lock(&listener->registry->lock);
    struct net_listener_stats stats = {listener->conn_limits.open, listener->conn_limits.opened};
    pthread_mutex_unlock(&listener->registry->lock);
    return stats;
}

int64_t net_listener_failures(const struct net_listener *listener, enum net_auth_failure kind)
{
    return listener->failures[kind];
}

/* ---- binding ---- */

static void fill_branches(struct net_listener *listener)
{
    const struct net_server_options *o = &listener->server->options;
    int clients = listener->client_branches = o->loop_count == 0 ? 1 : o->loop_count;
    listener->branch_count = clients + 1 + server_offload_count(listener->server);
    listener->branches = mem_zalloc((size_t)listener->branch_count, sizeof(struct listener_branch));
    for (int i = 0; i < listener->branch_count; i++) {
        struct listener_branch *branch = &listener->branches[i];
        branch->listener = listener;
        branch->loop = i < o->loop_count ? o->loops[i]
                       : i <= clients    ? listener->loop
                                         : o->offload->loops[i - clients - 1];
        branch->of_nodes = i >= clients;
        branch->limits = branch->of_nodes ? &listener->node_limits : &listener->limits;
        list_init(&branch->newcomers);
        list_init(&branch->conns);
    }
}

static void fill_limits(struct net_listener *listener)
{
    const struct net_server_options *o = &listener->server->options;
    listener->limits = (struct stream_limits){
        .frame_bytes_max = o->request_bytes_max,
        .budget = o->budget,
        .idle_ms = listener->options.idle_ms == 0 ? IDLE_MS : listener->options.idle_ms,
        .frame_timeout_ms = o->frame_timeout_ms,
        .stall_timeout_ms = o->stall_timeout_ms,
        .counters = &listener->server->counters,
    };
    listener->node_limits = listener->limits;
    listener->node_limits.budget = o->node_budget;
    listener->login_limits = listener->limits;
    if (listener->options.login != NULL) {
        listener->login_limits.frame_bytes_max = listener->options.login->frame_bytes_max;
    }
}

static void join_server(struct net_listener *listener)
{
    struct registry *registry = listener->registry = registry_ref(listener->server->registry);
    ASSERT(registry->main_loop == NULL || registry->main_loop == listener->loop);
    registry->main_loop = listener->loop;
    pthread_mutex_lock(&registry->lock);
    list_add_tail(&registry->listeners, &listener->link);
    pthread_mutex_unlock(&registry->lock);
}

static void leave_server(struct net_listener *listener)
{
    pthread_mutex_lock(&listener->registry->lock);
    list_remove(&listener->link);
    list_remove(&listener->waiting);
    pthread_mutex_unlock(&listener->registry->lock);
}

enum err net_listen(struct net_loop *loop, const struct net_listener_options *options,
                    struct net_listener **out, struct net_error *why)
{
    *out = NULL;
    const char *host = options->host;
    int port = options->port;
    int fd = -1;
    struct conn_limits conn_limits = {0};
    enum err e = conn_limits_set(&conn_limits, &options->limits, why);
    if (e == ERR_NONE) {
        e = bind_port(host, &port, options->backlog > 0 ? options->backlog : BACKLOG, &fd, why);
    }
    if (e != ERR_NONE) {
        conn_limits_fini(&conn_limits);
        return e;
    }
    struct net_listener *listener = MEM_NEW(struct net_listener);
    listener->loop = loop;
    listener->name = mem_strdup(options->name == NULL ? "" : options->name);
    listener->server = options->server;
    listener->options = *options;
    listener->conn_limits = conn_limits;
    listener->fd = fd;
    listener->port = port;
    listener->refs = 1;
    pthread_mutex_init(&listener->lock, NULL);
    fill_branches(listener);
    fill_limits(listener);
    /* These were the caller's. */
    listener->options.host = NULL;
    listener->options.name = NULL;
    listener->options.limits.per_ip_overrides = NULL;
    net_timer_init(&listener->retry, loop, accept_again, listener);
    os_watch_init(&listener->acceptable, loop->poll, accept_ready, listener);
    held_init(&listener->held);
    list_init(&listener->waiting);
    join_server(listener);
    registry_maybe_resolve(listener->registry, listener);
    if (!options->paused) {
        net_listener_open(listener);
    }
    *out = listener;
    return ERR_NONE;
}

void net_listener_open(struct net_listener *listener)
{
    ASSERT(listener->fd >= 0);
    if (!listener->acceptable.on) {
        os_watch_start(&listener->acceptable, listener->fd, OS_READ);
    }
}

/* Of a listener, or of all. */
static enum err set_limits(struct registry *registry, struct conn_limits *conn_limits,
                           const struct net_connection_limits *limits, struct net_error *why)
{
    pthread_mutex_lock(&registry->lock);
    enum err e = conn_limits_set(conn_limits, limits, why);
    listeners_resume_waiting(registry);
    pthread_mutex_unlock(&registry->lock);
    return e;
}

enum err net_listener_set_limits(struct net_listener *listener,
                                 const struct net_connection_limits *limits, struct net_error *why)
{
    enum err e = set_limits(listener->registry, &listener->conn_limits, limits, why);
    registry_maybe_resolve(listener->registry, listener);
    evict_over_limit(listener);
    return e;
}

/* Before the first listener there is no loop to hold up. */
static enum err set_first_limits(struct conn_limits *conn_limits,
                                 const struct net_connection_limits *limits, struct net_error *why)
{
    const char *text = limits->per_ip_overrides == NULL ? "" : limits->per_ip_overrides;
    struct conn_limits_overrides found = conn_limits_look_up(text);
    if (found.lacks_names && why != NULL) {
        *why = found.why;
    }
    enum err e =
        found.lacks_names ? ERR_NETWORK_EXCEPTION : conn_limits_set(conn_limits, limits, why);
    if (e == ERR_NONE) {
        conn_limits_looked_up(conn_limits, text, &found);
    } else {
        conn_limits_overrides_fini(&found);
    }
    return e;
}

enum err net_server_set_limits(struct net_server *server,
                               const struct net_connection_limits *limits, struct net_error *why)
{
    struct registry *registry = server->registry;
    if (registry->main_loop == NULL) {
        return set_first_limits(&registry->conn_limits, limits, why);
    }
    enum err e = set_limits(registry, &registry->conn_limits, limits, why);
    registry_maybe_resolve(registry, NULL);
    return e;
}

/* ---- the end ---- */

/* Stops accepting; open connections live on. */
static void stop_accepting(struct net_listener *listener)
{
    if (listener->fd < 0) {
        return;
    }
    net_timer_stop(&listener->retry);
    os_watch_stop(&listener->acceptable);
    os_close(listener->fd);
    listener->fd = -1;
    held_fini(&listener->held);
    leave_server(listener);
}

/* On the loop of the branch, with a reference. */
static void close_branch(void *arg)
{
    struct listener_branch *branch = arg;
    struct list *lists[] = {&branch->newcomers, &branch->conns};
    for (size_t i = 0; i < ARRAY_LEN(lists); i++) {
        while (!list_empty(lists[i])) {
            struct net_conn *conn = LIST_ENTRY(lists[i]->next, struct net_conn, link);
            stream_close(&conn->stream, STREAM_END_US, "closed by us");
        }
    }
    listener_unref(branch->listener);
}

/* Sockets on other loops follow, but nothing of them reaches a handler any more. */
static void close_main_sides(struct net_listener *listener)
{
    LIST_EACH(node, &listener->registry->conns)
    {
        struct net_conn *conn = LIST_ENTRY(node, struct net_conn, registered);
        bool is_remote = conn->branch->loop != listener->loop || conn->migration != NULL;
        if (conn->branch->listener == listener && is_remote) {
            net_conn_close(conn);
        }
    }
}

void net_listener_close_clients(struct net_listener *listener)
{
    LIST_EACH(node, &listener->registry->conns)
    {
        struct net_conn *conn = LIST_ENTRY(node, struct net_conn, registered);
        if (conn->branch->listener == listener && !conn->is_node) {
            net_conn_finish(conn);
        }
    }
}

void net_listener_free(struct net_listener *listener)
{
    if (listener == NULL) {
        return;
    }
    stop_accepting(listener);
    close_main_sides(listener);
    pthread_mutex_lock(&listener->lock);
    listener->closed = true;
    pthread_mutex_unlock(&listener->lock);
    for (int i = 0; i < listener->branch_count; i++) {
        struct listener_branch *branch = &listener->branches[i];
        listener_ref(listener);
        if (branch->loop == listener->loop) {
            close_branch(branch);
        } else {
            loop_post_duty(branch->loop, close_branch, branch);
        }
    }
    listener_unref(listener);
}
