/* See waiting.h. */
#include "controller/waiting.h"

#include "base/mem.h"
#include "controller/api/api.h"
#include "controller/config.h"
#include "controller/peer_probe.h"
#include "controller/stored_copy.h"
#include "daemon/daemon.h"
#include "daemon/format/format_state.h"
#include "daemon/front/front.h"
#include "daemon/migration.h"
#include "daemon/http/pages.h"

#define CLUSTER_SETTING "craft.migration.cluster.id"

enum {
    CHECK_MS = 1000,         /* `craft migrate copy` formats the directory from outside */
    CHECKS_PER_PROBE = 60,   /* for a quorum that runs without this controller */
    PROBE_REQUESTS_MAX = 64, /* that wait for one probe; further ones are retried */
};

struct controller_waiting {
    struct controller_server_options options;
    void (*formatted)(void *arg);
    struct controller_config config;
    struct stored_copy copy;
    int lock;
    struct daemon_front front;
    struct daemon_pages *pages;
    struct net_timer check;
    int64_t checks;
    const struct net_security *security;
    struct peer_probe *probe;
    struct net_request *probe_requests[PROBE_REQUESTS_MAX];
    size_t probe_request_count;
};

static bool is_formatted(const struct controller_waiting *w)
{
    struct arena arena = {0};
    bool is_found =
        store_fs_exists(w->options.fs, arena_printf(&arena, "%s/" STORE_META_FILE, w->config.dir));
    arena_fini(&arena);
    return is_found;
}

static void respond(const struct controller_waiting *w, struct net_request *req, enum err e,
                    struct slice text)
{
    struct wire_migrate_response response;
    wire_init(&wire_msg_migrate_response, &response);
    response.error_code = err_wire(e);
    response.error_message = text.len > 0 ? text : SLICE_NULL;
    response.node_id = w->config.node_id;
    response.stage = METADATA_STAGE_WAITING;
    net_reply(req, &response);
}

/* ---- the other voters ---- */

static void end_probe(struct controller_waiting *w, const struct peer_probe_result *result)
{
    enum err e = result->is_refused ? ERR_INVALID_REQUEST : ERR_NETWORK_EXCEPTION;
    while (w->probe_request_count > 0) {
        respond(w, w->probe_requests[--w->probe_request_count],
                result->problem.len > 0 ? e : ERR_NONE, result->problem);
    }
    peer_probe_free(w->probe);
    w->probe = NULL;
}

static void on_probed(void *arg, const struct peer_probe_result *result)
{
    struct controller_waiting *w = arg;
    if (result->running_id >= 0) {
        log_warn(w->options.log, "controller", "the quorum runs without this controller",
                 "voter=%" PRId32
                 " hint=\"if it missed the cutover, run `craft migrate run` again on one machine. "
                 "If it has lost its disk, no copy will come: see docs/operators/nodes.md\"",
                 result->running_id);
    }
    end_probe(w, result);
}

static void maybe_probe(struct controller_waiting *w)
{
    if (w->probe == NULL) {
        w->probe = peer_probe_new(&(struct peer_probe_options){.loop = w->options.loop,
                                                               .config = &w->config,
                                                               .security = w->security,
                                                               .cluster_id = w->copy.cluster_id,
                                                               .done = on_probed,
                                                               .arg = w});
    }
}

static void on_check(void *arg)
{
    struct controller_waiting *w = arg;
    if (is_formatted(w)) {
        w->formatted(w->options.arg);
        return;
    }
    if (w->checks++ % CHECKS_PER_PROBE == 0) {
        maybe_probe(w);
    }
    net_timer_set(&w->check, CHECK_MS);
}

/* ---- requests ---- */

static enum err act(struct controller_waiting *w, const struct wire_migrate_request *request,
                    struct buf *why)
{
    if (slice_cmp(request->cluster_id, w->copy.cluster_id) != 0) {
        buf_printf(why, "it waits for cluster %.*s (" CLUSTER_SETTING ")",
                   SLICE_ARG(w->copy.cluster_id));
        return ERR_INCONSISTENT_CLUSTER_ID;
    }
    switch (request->action) {
    case DAEMON_MIGRATE_DESCRIBE:
    case DAEMON_MIGRATE_RESET:
        return ERR_NONE;
    case DAEMON_MIGRATE_PROBE:
        if (request->size != w->config.voter_count) {
            buf_put_str(why, "it has other controller.quorum.voters");
            return ERR_INVALID_REQUEST;
        }
        return w->probe_request_count < PROBE_REQUESTS_MAX ? ERR_NONE : ERR_REQUEST_TIMED_OUT;
    case DAEMON_MIGRATE_STORE:
        return controller_copy_store(&w->copy, request, why);
    case DAEMON_MIGRATE_START:
        TRY(is_formatted(w) ? ERR_NONE : controller_copy_format(&w->copy, request->attempt, why));
        net_timer_set(&w->check, 0);
        return ERR_NONE;
    default:
        return ERR_NOT_CONTROLLER;
    }
}

static enum err authorize(const struct controller_waiting *w, const struct net_request *req,
                          struct buf *why)
{
    struct acl_client client = {slice_str(net_conn_principal(req->conn)),
                                slice_str(net_conn_peer_host(req->conn))};
    struct acl_question question = {METADATA_OPERATION_CLUSTER_ACTION, METADATA_RESOURCE_CLUSTER,
                                    slice_str(METADATA_CLUSTER_NAME)};
    struct acl_authorizer *authorizer = w->front.door.guard.authorizer;
    if (authorizer == NULL || acl_may(authorizer, NULL, &client, &question)) {
        return ERR_NONE;
    }
    buf_printf(why, "%s is not in super.users", net_conn_principal(req->conn));
    return ERR_CLUSTER_AUTHORIZATION_FAILED;
}

static void serve_migrate(struct controller_waiting *w, struct net_request *req)
{
    const struct wire_migrate_request *request = req->body;
    struct buf why = {0};
    enum err e = authorize(w, req, &why);
    e = e == ERR_NONE ? act(w, request, &why) : e;
    if (why.len > 0) {
        log_warn(w->options.log, "controller", "migration request refused",
                 "action=%d reason=\"%.*s\"", request->action, SLICE_ARG(buf_slice(&why)));
    }
    if (e == ERR_NONE && request->action == DAEMON_MIGRATE_PROBE) {
        w->probe_requests[w->probe_request_count++] = req;
        maybe_probe(w);
    } else {
        respond(w, req, e, buf_slice(&why));
    }
    buf_fini(&why);
}

static void handle(void *arg, struct net_request *req)
{
    struct wire_api_versions_response versions;
    if (req->header.api_key == WIRE_API_MIGRATE) {
        serve_migrate(arg, req);
    } else if (req->header.api_key == WIRE_API_API_VERSIONS) {
        net_request_api_versions(req, ERR_NONE, &versions);
        net_reply(req, &versions);
    } else {
        net_request_close(req); /* to peers and brokers it is down */
    }
}

/* ---- setting up ---- */

/* A denial by the front end would be a response, and to other nodes this one must seem down. */
static bool handler_authorizes(int16_t api)
{
    (void)api;
    return true;
}

/* It advertises all APIs, because peers tell craft from Apache Kafka by them. */
static enum err open_listeners(struct controller_waiting *w, struct buf *why)
{
    const struct settings *settings = w->options.settings;
    struct net_api apis[WIRE_API_SLOTS];
    int count = controller_api_fill(apis);
    for (int i = 0; i < count; i++) {
        apis[i].handle = handle;
    }
    struct daemon_front_options options = {
        .loop = w->options.loop,
        .settings = settings,
        .server = {.log = w->options.log, .apis = apis, .api_count = count, .arg = w},
        .door = {.on_controller = true, .elsewhere = handler_authorizes}};
    TRY(daemon_front_init(&w->front, &options, why));
    return daemon_front_listen(&w->front, settings, w->config.listeners, w->config.listener_count,
                               why);
}

static const char *unready(void *arg)
{
    (void)arg;
    return "waiting for the copy";
}

static enum err open_pages(struct controller_waiting *w, struct buf *why)
{
    struct daemon_pages_options options = {.loop = w->options.loop,
                                           .log = w->options.log,
                                           .settings = w->options.settings,
                                           .secure = w->front.secure,
                                           .node_id = w->config.node_id,
                                           .source = {.not_serving = unready, .unready = unready}};
    return daemon_pages_wanted(options.settings) ? daemon_pages_new(&options, &w->pages, why)
                                                 : ERR_NONE;
}

static enum err open_all(struct controller_waiting *w, struct buf *why)
{
    const struct controller_server_options *options = &w->options;
    struct store_error problem = {""};
    TRY(controller_config_read(&w->config, options->settings, why));
    if (w->config.voter_count == 0 || w->config.voters[0].id < 0) {
        buf_put_str(why, CLUSTER_SETTING " needs controller.quorum.voters");
        return ERR_CONFIG;
    }
    w->copy = (struct stored_copy){.fs = options->fs,
                                   .settings = options->settings,
                                   .supported = &w->config.supported,
                                   .dir = w->config.dir,
                                   .cluster_id =
                                       slice_str(settings_str(options->settings, CLUSTER_SETTING))};
    TRY(daemon_format_make_dir(options->fs, w->config.dir, why));
    enum err e = store_lock(options->fs, w->config.dir, &w->lock, &problem);
    buf_put_str(why, problem.text);
    TRY(e);
    TRY(open_listeners(w, why));
    TRY(daemon_secure_client(w->front.secure, w->config.listeners[0].name, &w->security, why));
    return open_pages(w, why);
}

bool controller_waiting_is_due(const struct controller_server_options *options)
{
    struct arena arena = {0};
    const char *dir = daemon_metadata_dir(options->settings, &arena);
    const char *cluster_id = settings_str(options->settings, CLUSTER_SETTING);
    bool is_due = cluster_id != NULL && cluster_id[0] != '\0' && dir != NULL &&
                  format_state_is_unused(options->fs, dir);
    arena_fini(&arena);
    return is_due;
}

enum err controller_waiting_new(const struct controller_server_options *options,
                                void (*formatted)(void *arg), struct controller_waiting **out,
                                struct buf *why)
{
    struct controller_waiting *w = MEM_NEW(struct controller_waiting);
    w->options = *options;
    w->formatted = formatted;
    w->lock = -1;
    net_timer_init(&w->check, options->loop, on_check, w);
    enum err e = open_all(w, why);
    if (e != ERR_NONE) {
        controller_waiting_free(w);
        return e;
    }
    log_info(options->log, "controller", "waiting for the copy", "cluster=%.*s port=%d",
             SLICE_ARG(w->copy.cluster_id), net_listener_port(w->front.listeners[0]));
    net_timer_set(&w->check, CHECK_MS);
    *out = w;
    return ERR_NONE;
}

void controller_waiting_free(struct controller_waiting *waiting)
{
    if (waiting == NULL) {
        return;
    }
    net_timer_stop(&waiting->check);
    end_probe(waiting, &(struct peer_probe_result){.problem = slice_str("it has stopped waiting")});
    daemon_pages_free(waiting->pages);
    daemon_front_fini(&waiting->front);
    if (waiting->lock >= 0) {
        store_fs_close(waiting->options.fs, waiting->lock);
    }
    controller_copy_fini(&waiting->copy);
    controller_config_fini(&waiting->config);
    mem_free(waiting);
}
