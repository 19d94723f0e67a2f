/* Both roles of a process, in order; see server.h. */
#include "broker/combined/server.h"

#include "base/mem.h"
#include "controller/server.h"
#include "metadata/metadata.h"
#include "net/net.h"

enum { LINGER_MS = 5000, LOOK_AGAIN_MS = 10 };

struct combined_server {
    struct broker_server_options options;
    struct daemon_own_controller own;
    struct controller_server *controller; /* NULL: this is a broker and nothing else */
    struct broker_server *broker;         /* NULL: it has left */
    struct net_timer linger;              /* the controller stays for the others */
    int64_t linger_until_ms;
    void (*stopped)(void *arg);
    void *stopped_arg;
};

static void stop_controller(void *arg);

static bool is_controller(const struct settings *settings)
{
    struct arena arena = {0};
    char **roles = settings_list(settings, "process.roles", &arena);
    bool both =
        metadata_names_contain(roles, "broker") && metadata_names_contain(roles, "controller");
    arena_fini(&arena);
    return both;
}

static enum err make_controller(struct combined_server *server, struct buf *why)
{
    const struct broker_server_options *given = &server->options;
    struct controller_server_options options = {.loop = given->loop,
                                                .fs = given->fs,
                                                .objects = given->objects,
                                                .settings = given->settings,
                                                .log = given->log,
                                                .seed = ~given->seed,
                                                .beside_broker = true,
                                                .failed = given->failed,
                                                .arg = given->arg};
    TRY(controller_server_new(&options, &server->controller, why));
    server->own = controller_server_own(server->controller);
    server->options.own_controller = &server->own;
    return ERR_NONE;
}

enum err combined_server_new(const struct broker_server_options *options,
                             struct combined_server **out, struct buf *why)
{
    struct combined_server *server = MEM_NEW(struct combined_server);
    server->options = *options;
    net_timer_init(&server->linger, options->loop, stop_controller, server);
    enum err e = is_controller(options->settings) ? make_controller(server, why) : ERR_NONE;
    if (e == ERR_NONE) {
        e = broker_server_new(&server->options, &server->broker, why);
    }
    if (e != ERR_NONE) {
        combined_server_free(server);
        server = NULL;
    }
    *out = server;
    return e;
}

void combined_server_start(struct combined_server *server)
{
    broker_server_start(server->broker);
    if (server->controller != NULL) {
        controller_server_start(server->controller);
    }
}

/* Brokers that are about to leave need a quorum that lets them go. When all nodes of a small site
 * are stopped at once, its controllers would be gone before that. */
static bool others_leave(const struct combined_server *server)
{
    struct metadata_iter it = metadata_brokers(controller_server_image(server->controller));
    for (const struct metadata_broker *broker; (broker = metadata_broker_next(&it)) != NULL;) {
        if (broker->in_controlled_shutdown && !broker->fenced) {
            return true;
        }
    }
    return false;
}

static void stop_controller(void *arg)
{
    struct combined_server *server = arg;
    if (others_leave(server) && net_now_ms(server->options.loop) < server->linger_until_ms) {
        net_timer_set(&server->linger, LOOK_AGAIN_MS);
    } else {
        controller_server_stop(server->controller, server->stopped, server->stopped_arg);
    }
}

/* The controller goes on for a while: nothing of it must reach a broker whose logs are closed. */
static void free_broker(void *arg)
{
    struct combined_server *server = arg;
    broker_server_free(server->broker);
    server->broker = NULL;
    server->linger_until_ms = net_now_ms(server->options.loop) + LINGER_MS;
    stop_controller(server);
}

static void on_broker_stopped(void *arg)
{
    struct combined_server *server = arg;
    if (server->controller == NULL) {
        server->stopped(server->stopped_arg);
    } else {
        net_defer(server->options.loop, free_broker, server);
    }
}

void combined_server_stop(struct combined_server *server, void (*done)(void *arg), void *arg)
{
    server->stopped = done;
    server->stopped_arg = arg;
    broker_server_stop(server->broker, on_broker_stopped, server);
}

void combined_server_free(struct combined_server *server)
{
    if (server != NULL) {
        net_undefer(server->options.loop, free_broker, server);
        net_timer_stop(&server->linger);
        broker_server_free(server->broker);
        controller_server_free(server->controller);
        mem_free(server);
    }
}

struct broker_server *combined_server_broker(const struct combined_server *server)
{
    return server->broker;
}

struct controller_server *combined_server_controller(const struct combined_server *server)
{
    return server->controller;
}
