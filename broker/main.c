/* craft-broker: one broker as a process, with a controller beside it if the settings want one. */
#include "base/version.h"
#include "commit.h"
#include "base/mem.h"
#include "base/system.h"
#include "broker/combined/server.h"
#include "daemon/daemon.h"
#include "metadata/metadata.h"
#include "net/net.h"

struct node {
    struct net_threads *threads;
    struct combined_server *server;
};

static enum err start_threads(const struct daemon_context *context, struct net_threads **out,
                              struct buf *why)
{
    int cores = system_cores();
    int count =
        settings_int_or(context->settings, "num.network.threads", net_threads_default_count(cores));
    struct net_threads *threads =
        net_threads_new(&(struct net_loop_options){.log = context->log}, count);
    log_info(context->log, "net", "network threads", "count=%d cores=%d", count, cores);
    int refused = net_threads_start(threads);
    if (refused != 0) {
        buf_printf(why,
                   "cannot start %d network threads: %s; lower num.network.threads or raise the "
                   "limit of processes (ulimit -u, pids.max)",
                   count, strerror(refused));
        net_threads_free(threads);
        return ERR_CONFIG;
    }
    *out = threads;
    return ERR_NONE;
}

static void free_server(void *arg)
{
    struct node *node = arg;
    combined_server_free(node->server);
    net_threads_free(node->threads);
    mem_free(node);
}

static enum err new_server(const struct daemon_context *context, void **server, struct buf *why)
{
    struct net_threads *threads = NULL;
    *server = NULL;
    TRY(start_threads(context, &threads, why));
    struct node *node = MEM_NEW(struct node);
    node->threads = threads;
    struct broker_server_options options = {.loop = context->loop,
                                            .socket_loops = node->threads->loops,
                                            .socket_loop_count = node->threads->count,
                                            .offload = &node->threads->offload,
                                            .fs = context->fs,
                                            .settings = context->settings,
                                            .log = context->log,
                                            .seed = context->seed,
                                            .failed = context->failed,
                                            .ready = context->ready,
                                            .starting = context->starting,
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
        .version = CRAFT_VERSION_TEXT,
        .summary = "Runs a broker: it stores partitions and serves clients. With\n"
                   "process.roles=broker,controller it is a controller, too.",
        .new_server = new_server,
        .start = start,
        .stop = stop,
        .free_server = free_server};
    return daemon_main(&program, argc, argv);
}
