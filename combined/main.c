/* craft-broker: one broker as a process, with a controller beside it if the settings want one. */
#include "base/mem.h"
#include "base/system.h"
#include "combined/server.h"
#include "daemon/daemon.h"
#include "metadata/metadata.h"
#include "net/net.h"

/* Recycled buffers that all loops together keep, and that one of them may have in any case. */
enum { POOLS_BYTES = 64 << 20, POOL_BYTES_MIN = 8 << 20 };

struct node {
    struct net_crew *crew; /* for the sockets of clients */
    struct combined_server *server;
};

static struct net_crew *new_crew(const struct daemon_context *context)
{
    int count = settings_int_or(context->settings, "num.network.threads", system_cores());
    struct net_loop_options options = {
        .log = context->log,
        .pool_bytes_max =
            max_size(POOLS_BYTES / (size_t)(net_crew_size(count) + 1), POOL_BYTES_MIN)};
    struct net_crew *crew = net_crew_new(&options, count);
    net_crew_start(crew);
    return crew;
}

static void free_server(void *arg)
{
    struct node *node = arg;
    combined_server_free(node->server);
    net_crew_free(node->crew);
    mem_free(node);
}

static enum err new_server(const struct daemon_context *context, void **server, struct buf *why)
{
    struct node *node = MEM_NEW(struct node);
    node->crew = new_crew(context);
    struct broker_server_options options = {.loop = context->loop,
                                            .socket_loops = node->crew->loops,
                                            .socket_loop_count = node->crew->count,
                                            .bulk = &node->crew->bulk,
                                            .fs = context->fs,
                                            .settings = context->settings,
                                            .log = context->log,
                                            .seed = context->seed,
                                            .failed = context->failed,
                                            .ready = context->ready,
                                            .arg = context->arg};
    enum err e = combined_server_new(&options, &node->server, why);
    if (e != ERR_NONE) {
        free_server(node);
        node = NULL;
    }
    *server = node;
    return e;
}

static void start(void *node)
{
    combined_server_start(((struct node *)node)->server);
}

static void stop(void *node, void (*done)(void *arg), void *arg)
{
    combined_server_stop(((struct node *)node)->server, done, arg);
}

int main(int argc, char **argv)
{
    static const struct daemon_program program = {
        .name = "craft-broker",
        .summary = "Runs a broker: it stores partitions and serves clients. With\n"
                   "process.roles=broker,controller it is a controller, too.",
        .new_server = new_server,
        .start = start,
        .stop = stop,
        .free_server = free_server};
    return daemon_main(&program, argc, argv);
}
