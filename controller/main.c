/* craft-controller: a voter of the metadata quorum. */
#include "base/version.h"
#include "commit.h"
#include "controller/server.h"
#include "daemon/daemon.h"
#include "metadata/metadata.h"

/* A process that is both is a broker with a controller beside it. */
static bool is_broker(const struct settings *settings)
{
    struct arena arena = {0};
    bool is = metadata_names_contain(settings_list(settings, "process.roles", &arena), "broker");
    arena_fini(&arena);
    return is;
}

static enum err new_server(const struct daemon_context *context, void **server, struct buf *why)
{
    if (is_broker(context->settings)) {
        buf_printf(why,
                   "process.roles=%s: run craft-broker with these settings, which is a broker and "
                   "a controller if they say so; craft-controller is a controller only",
                   settings_str(context->settings, "process.roles"));
        return ERR_CONFIG;
    }
    struct controller_server_options options = {.loop = context->loop,
                                                .fs = context->fs,
                                                .settings = context->settings,
                                                .log = context->log,
                                                .seed = context->seed,
                                                .failed = context->failed,
                                                .ready = context->ready,
                                                .arg = context->arg};
    struct controller_server *made = NULL;
    enum err e = controller_server_new(&options, &made, why);
    *server = made;
    return e;
}

static void start(void *server)
{
    controller_server_start(server);
}

static void stop(void *server, void (*done)(void *arg), void *arg)
{
    controller_server_stop(server, done, arg);
}

static void free_server(void *server)
{
    controller_server_free(server);
}

int main(int argc, char **argv)
{
    static const struct daemon_program program = {
        .name = "craft-controller",
        .version = CRAFT_VERSION_TEXT,
        .summary = "Runs a controller: a voter of the quorum that keeps the metadata of a cluster.",
        .new_server = new_server,
        .start = start,
        .stop = stop,
        .free_server = free_server};
    return daemon_main(&program, argc, argv);
}
