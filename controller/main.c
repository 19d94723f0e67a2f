/* craft-controller: a voter of the metadata quorum. */
#include "base/mem.h"
#include "base/version.h"
#include "commit.h"
#include "controller/server.h"
#include "controller/stored_copy.h"
#include "controller/waiting.h"
#include "daemon/daemon.h"
#include "metadata/metadata.h"
#include "net/net.h"
#include "daemon/format/format_state.h"
#include "migrate/rolling_format.h"

/* A process that is both is a broker with a controller beside it. */
static bool is_broker(const struct settings *settings)
{
    struct arena arena = {0};
    bool is = metadata_names_contain(settings_list(settings, "process.roles", &arena), "broker");
    arena_fini(&arena);
    return is;
}

/* Either it waits for the copy of a migration, or it serves. */
struct process {
    struct daemon_context context;
    struct controller_server_options options;
    struct controller_waiting *waiting;
    struct controller_server *server;
    struct net_timer reset;
    char *attempt; /* that was rolled back */
    bool is_stopping;
};

static void on_failed(void *arg, const char *what)
{
    const struct process *p = arg;
    p->context.failed(p->context.arg, what);
}

static void on_formatted(void *arg);

static bool begins_rolling(const struct controller_server_options *options)
{
    struct arena arena = {0};
    const char *dir = daemon_metadata_dir(options->settings, &arena);
    bool begins = settings_bool(options->settings, "craft.migration.rolling") && dir != NULL &&
                  format_state_is_unused(options->fs, dir);
    arena_fini(&arena);
    return begins;
}

static enum err open_stage(struct process *p, struct buf *why)
{
    if (begins_rolling(&p->options)) {
        TRY(migrate_rolling_format(p->options.fs, p->options.settings, why));
    }
    return controller_waiting_is_due(&p->options)
               ? controller_waiting_new(&p->options, on_formatted, &p->waiting, why)
               : controller_server_new(&p->options, &p->server, why);
}

static void close_stage(struct process *p)
{
    controller_waiting_free(p->waiting);
    controller_server_free(p->server);
    p->waiting = NULL;
    p->server = NULL;
}

static void start(void *arg)
{
    struct process *p = arg;
    if (p->server != NULL) {
        controller_server_start(p->server);
    }
    p->context.ready(p->context.arg);
    /* Waiting for a leader would block a script that starts the voters one after the other. */
    p->context.starting(p->context.arg, NULL);
}

/* `retired` is the attempt whose log is moved away in between, or NULL. */
static void change_stage(struct process *p, const char *retired)
{
    struct arena arena = {0};
    struct buf why = {0};
    const char *dir = daemon_metadata_dir(p->options.settings, &arena);
    close_stage(p);
    if ((retired == NULL ||
         controller_copy_retire(p->options.fs, dir, retired, &why) == ERR_NONE) &&
        open_stage(p, &why) == ERR_NONE) {
        start(p);
    } else {
        on_failed(p, arena_str(&arena, buf_slice(&why)));
    }
    buf_fini(&why);
    arena_fini(&arena);
}

static void on_formatted(void *arg)
{
    change_stage(arg, NULL);
}

static void on_reset_due(void *arg)
{
    struct process *p = arg;
    if (!p->is_stopping) {
        change_stage(p, p->attempt);
    }
}

static void on_reset(void *arg, struct slice attempt)
{
    struct process *p = arg;
    mem_free(p->attempt);
    p->attempt = slice_dup_str(attempt);
    net_timer_set(&p->reset, 0);
}

static void free_server(void *arg)
{
    struct process *p = arg;
    net_timer_stop(&p->reset);
    close_stage(p);
    mem_free(p->attempt);
    mem_free(p);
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
    struct process *p = MEM_NEW(struct process);
    p->context = *context;
    p->options = (struct controller_server_options){.loop = context->loop,
                                                    .fs = context->fs,
                                                    .settings = context->settings,
                                                    .log = context->log,
                                                    .seed = context->seed,
                                                    .failed = on_failed,
                                                    .reset = on_reset,
                                                    .arg = p};
    net_timer_init(&p->reset, context->loop, on_reset_due, p);
    enum err e = open_stage(p, why);
    if (e != ERR_NONE) {
        free_server(p);
        return e;
    }
    *server = p;
    return ERR_NONE;
}

static void stop(void *server, void (*done)(void *arg), void *arg)
{
    struct process *p = server;
    p->is_stopping = true;
    if (p->server != NULL) {
        controller_server_stop(p->server, done, arg);
    } else {
        done(arg);
    }
}

int main(int argc, char **argv)
{
    static const struct daemon_program program = {
        .name = "craft-controller",
        .version = CRAFT_VERSION_TEXT,
        .summary = "Runs a controller: a voter of the quorum that keeps the metadata of a cluster.",
        .is_controller = true,
        .new_server = new_server,
        .start = start,
        .stop = stop,
        .free_server = free_server};
    return daemon_main(&program, argc, argv);
}
