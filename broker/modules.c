/* The table of a broker's modules; see modules.h. */
#include "broker/modules.h"

#include "broker/api/api.h"
#include "broker/cleaner/cleaner.h"
#include "broker/clients/listening.h"
#include "broker/clients/read_replica.h"
#include "broker/clients/sessions.h"
#include "broker/clients/telemetry.h"
#include "broker/clock.h"
#include "broker/console/console.h"
#include "broker/coordinator/group_ids.h"
#include "broker/coordinator/groups.h"
#include "broker/coordinator/share_ask.h"
#include "broker/coordinator/share_states.h"
#include "broker/coordinator/txn_ask.h"
#include "broker/coordinator/txns.h"
#include "broker/dispatch.h"
#include "broker/dynamic.h"
#include "broker/fetcher/fetcher.h"
#include "broker/health/health.h"
#include "broker/link/assign.h"
#include "broker/link/channel.h"
#include "broker/link/forward.h"
#include "broker/link/isr.h"
#include "broker/link/lifecycle.h"
#include "broker/link/peers.h"
#include "broker/link/producer_ids.h"
#include "broker/link/reachability.h"
#include "broker/link/successors.h"
#include "broker/metrics/metrics.h"
#include "broker/observer.h"
#include "broker/publish.h"
#include "broker/queues/queues.h"
#include "broker/repair/repair.h"
#include "broker/replica/ingest/codecs.h"
#include "broker/replica/logdir/aside.h"
#include "broker/replica/logdir/dirs.h"
#include "broker/replica/logdir/synced.h"
#include "broker/replica/replicas.h"
#include "broker/tiered/tiered.h"
#include "broker/zookeeper/zookeeper.h"
#include "daemon/daemon.h"
#include "daemon/own_controller.h"
#include "daemon/http/pages.h"
#include "health/probes.h"
#include "broker/mirroring/mirroring.h"
#include "base/search.h"

#define REFUSE(why, e, ...) (buf_printf(why, __VA_ARGS__), (e))

static struct broker_server *server_of(struct broker *broker)
{
    return container_of(broker, struct broker_server, broker);
}

/* ---- before the cluster id is known ---- */

static enum err read_identity(struct broker *broker, struct buf *why)
{
    struct broker_server *server = server_of(broker);
    const struct settings *settings = broker->settings;
    char **roles = settings_list(settings, "process.roles", &server->arena);
    if (roles[0] != NULL && !metadata_names_contain(roles, "broker")) {
        return REFUSE(why, ERR_CONFIG,
                      "process.roles=%s: craft-broker runs brokers; set process.roles=broker, and "
                      "run craft-controller for the controller",
                      settings_str(settings, "process.roles"));
    }
    bool has_node_id = settings_is_set(settings, "node.id");
    broker->id = settings_int(settings, has_node_id ? "node.id" : "broker.id");
    if (broker->id < 0) {
        return REFUSE(why, ERR_CONFIG, "node.id is not set: give each node a number of its own");
    }
    return metadata_supported_read(&broker->supported, settings, why);
}

static enum err read_settings(struct broker *broker, struct buf *why)
{
    TRY(read_identity(broker, why));
    TRY(broker_listening_read(broker, why));
    broker_dynamic_set_rates(broker);
    broker_read_replica_init(broker);
    return broker_telemetry_check(broker->settings, why);
}

static void free_settings(struct broker *broker)
{
    broker_listening_free(broker);
    settings_free(broker->dynamic);
}

static void free_zookeeper(struct broker *broker)
{
    broker_zookeeper_free(broker->zookeeper);
}

static const struct metadata_image *newest_image(void *arg)
{
    return ((struct broker *)arg)->image;
}

/* The first image that a broker publishes has its own registration. */
static const struct metadata_image *image_with_acls(void *arg)
{
    const struct broker *broker = arg;
    return broker->image == NULL || metadata_image_offset(broker->image) < 0 ? NULL : broker->image;
}

/* A subscription by expression has the topics that its member may describe. */
static void on_acl_groups_reloaded(void *arg)
{
    struct broker *broker = arg;
    if (broker->groups != NULL) {
        broker_groups_publish(broker->groups, true);
    }
}

static enum err open_front(struct broker *broker, struct buf *why)
{
    struct broker_server *server = server_of(broker);
    char **controllers =
        settings_list(broker->settings, "controller.listener.names", &server->arena);
    struct daemon_front_options options = {
        .loop = broker->loop,
        .settings = broker->settings,
        .server = {.log = broker->log,
                   .apis = broker_apis,
                   .api_count = broker_apis_count,
                   .arg = broker,
                   .prepare = broker_prepare,
                   .loops = server->options.socket_loops,
                   .loop_count = server->options.socket_loop_count,
                   .offload = broker->offload},
        .door = {.elsewhere = broker_api_is_forwarded, .image = newest_image},
        .users = newest_image,
        .acl_groups_reloaded = on_acl_groups_reloaded,
        .acl_groups = {image_with_acls, daemon_metadata_dir(broker->settings, &server->arena)}};
    broker->codecs = server->options.socket_loop_count > 0 ? broker_codecs_new() : NULL;
    broker->front = &server->front;
    broker->door = &server->front.door;
    broker->guard = &broker->door->guard;
    broker_zookeeper_add_apis(broker->zookeeper, &options.server, &server->arena);
    TRY(daemon_front_init(broker->front, &options, why));
    if (server->options.own_controller != NULL) {
        broker->door->times = server->options.own_controller->times;
    }
    TRY(daemon_secure_client(broker->front->secure, broker->inter_broker_listener,
                             &broker->to_brokers, why));
    return daemon_secure_client(broker->front->secure,
                                controllers[0] == NULL ? "CONTROLLER" : controllers[0],
                                &broker->to_controllers, why);
}

static void free_front(struct broker *broker)
{
    struct broker_server *server = server_of(broker);
    daemon_front_fini(&server->front);
    broker_codecs_free(broker->codecs);
    store_files_free(server->files);
}

static enum err open_dirs(struct broker *broker, struct buf *why)
{
    struct broker_server *server = server_of(broker);
    const struct settings *settings = broker->settings;
    char **dirs = settings_list(settings, "log.dirs", &server->arena);
    if (dirs[0] == NULL) {
        dirs = settings_list(settings, "log.dir", &server->arena);
    }
    if (dirs[0] == NULL) {
        return REFUSE(why, ERR_CONFIG, "log.dirs is not set: name the directories for the data");
    }
    const char *metadata_dir = settings_str(settings, "metadata.log.dir");
    size_t count = strings_count(dirs);
    const char **all = ARENA_ARRAY(&server->arena, count + 2, const char *);
    memcpy(all, dirs, count * sizeof *all);
    all[count] = metadata_dir;
    daemon_space_use_reserves(&server->fs, settings, all);
    server->metadata_fs = server->fs;
    server->metadata_fs.may_wait = server->options.fs->may_wait;
    server->metadata_fs.arg = server->options.fs->arg;
    server->options.fs = &server->metadata_fs;
    TRY(broker_dirs_open(broker, dirs, metadata_dir, why));
    TRY(broker_dirs_check_cordoned(broker, broker->settings, why));
    broker_dirs_cordon(broker);
    return ERR_NONE;
}

/* `craft cluster start` takes a bound port for a process that has started and handles signals. So
 * the ports are bound after everything that is slow or may fail, unless that waits for the id. */
static enum err bind_if_id_is_missing(struct broker *broker, struct buf *why)
{
    return broker->cluster_id.len > 0 ? ERR_NONE : broker_listening_bind(broker, why);
}

static const char *unready_without_id(void *arg)
{
    (void)arg;
    return health_broker_unready(&(struct health_own_broker){0});
}

static const char *not_serving_without_id(void *arg)
{
    (void)arg;
    return health_broker_not_serving(&(struct health_own_broker){0});
}

static void gather_process(void *metrics, struct metrics_page *page)
{
    daemon_metrics_process(metrics, page);
}

static enum err open_http(struct broker *broker, struct buf *why)
{
    struct broker_server *server = server_of(broker);
    daemon_metrics_init(&server->process_metrics, broker->loop);
    struct daemon_pages_options options = {.loop = broker->loop,
                                           .log = broker->log,
                                           .settings = broker->settings,
                                           .secure = broker->front->secure,
                                           .groups_file = broker->front->groups_file,
                                           .node_id = broker->id,
                                           .source = {.gather = gather_process,
                                                      .arg = &server->process_metrics,
                                                      .unready = unready_without_id,
                                                      .not_serving = not_serving_without_id}};
    return daemon_pages_wanted(broker->settings) ? daemon_pages_new(&options, &server->pages, why)
                                                 : ERR_NONE;
}

static void close_http(struct broker *broker)
{
    struct broker_server *server = server_of(broker);
    daemon_pages_free(server->pages);
    server->pages = NULL;
}

/* ---- a member of the cluster ---- */

static void start_publisher(struct broker *broker)
{
    broker->publisher = broker_publisher_new(broker);
}

static void free_publisher(struct broker *broker)
{
    broker_publisher_free(broker->publisher);
}

static void start_links(struct broker *broker)
{
    broker->clock = broker_clock_new(broker);
    broker->channel = broker_channel_new(broker);
    broker->lifecycle = broker_lifecycle_new(broker);
    broker->producer_ids = broker_producer_ids_new(broker);
    broker->forward = broker_forward_new(broker);
    broker->assign = broker_assign_new(broker);
}

static void free_links(struct broker *broker)
{
    broker_assign_free(broker->assign);
    broker_forward_free(broker->forward);
    broker_producer_ids_free(broker->producer_ids);
    broker_lifecycle_free(broker->lifecycle);
    broker_channel_free(broker->channel);
    broker_clock_free(broker->clock);
}

static enum err open_metadata_log(struct broker *broker, struct buf *why)
{
    struct broker_server *server = server_of(broker);
    return broker_observer_new(broker, &server->options, &server->observer, why);
}

static void free_metadata_log(struct broker *broker)
{
    broker_observer_free(server_of(broker)->observer);
}

static enum err open_replicas(struct broker *broker, struct buf *why)
{
    broker_replicas_start(broker);
    broker_synced_logs_start(broker);
    server_of(broker)->files = store_files_share(broker_replicas_files(broker));
    return broker_dirs_suffice(broker)
               ? ERR_NONE
               : REFUSE(why, ERR_IO, "log.dirs cannot be used; the lines before say why");
}

static void free_replicas(struct broker *broker)
{
    broker_replicas_free(broker);
    broker_dirs_failures_stop(broker);
}

static enum err open_tiered(struct broker *broker, struct buf *why)
{
    return broker_tiered_start(broker, server_of(broker)->options.objects, why);
}

static void start_coordinators(struct broker *broker)
{
    broker->peers = broker_peers_new(broker, "transactions");
    broker->share_asks = broker_share_asks_new(broker);
    broker->share_states = broker_share_states_new(broker);
    broker->txn_asks = broker_txn_asks_new(broker);
    broker->txns = broker_txns_new(broker);
    broker->groups = broker_groups_new(broker);
    broker->door->resolve_names = broker_group_ids_resolve;
}

static void free_coordinators(struct broker *broker)
{
    broker->door->resolve_names = NULL;
    broker_groups_free(broker->groups);
    broker_txns_free(broker->txns);
    broker_txn_asks_free(broker->txn_asks);
    broker_share_states_free(broker->share_states);
    broker_share_asks_free(broker->share_asks);
    broker_peers_free(broker->peers);
}

static void close_connections(struct broker *broker)
{
    broker_aside_stop(broker); /* it responds to the requests that wait for it */
    broker_listening_close(broker);
    daemon_queries_stop(&broker->front->queries);
}

static void start_sessions(struct broker *broker)
{
    const struct broker_server_options *options = &server_of(broker)->options;
    broker->queues = broker_queues_new(broker);
    broker_queues_observe(broker->queues, options->acquired, options->arg);
    broker->sessions = broker_sessions_new(broker);
}

static void free_sessions(struct broker *broker)
{
    broker_sessions_free(broker->sessions); /* responds to parked fetches */
    broker_queues_free(broker->queues);
}

static enum err try_change(void *arg, const struct daemon_trial *trial, struct buf *why)
{
    const struct broker_server *server = server_of(arg);
    return broker_dynamic_try(arg, server->options.own_controller, trial, why);
}

static struct daemon_alter_route route_change(void *arg, int32_t node_id, bool forwarded)
{
    (void)forwarded;
    return broker_dynamic_route(arg, node_id);
}

static void start_alterer(struct broker *broker)
{
    struct broker_server *server = server_of(broker);
    server->alterer = (struct daemon_alterer){.loop = broker->loop,
                                              .log = server->options.log,
                                              .node_id = broker->id,
                                              .given = broker->given,
                                              .to_controllers = broker->to_controllers,
                                              .insists = true,
                                              .image = newest_image,
                                              .route = route_change,
                                              .try_here = try_change,
                                              .arg = broker};
    daemon_alterer_init(&server->alterer);
    broker->alterer = &server->alterer;
}

static void free_alterer(struct broker *broker)
{
    daemon_alterer_fini(broker->alterer);
}

static void start_monitoring(struct broker *broker)
{
    struct broker_server *server = server_of(broker);
    const struct daemon_own_controller *controller = server->options.own_controller;
    broker->health = broker_health_new(broker, controller);
    if (server->pages == NULL) {
        return;
    }
    server->metrics = broker_metrics_new(broker, controller, server->process_metrics.started_s);
    broker->telemetry = broker_telemetry_new(broker);
    broker->console = broker_console_new(broker, broker_metrics_log_ends(server->metrics));
    struct daemon_pages_source source = {.gather = broker_metrics_gather,
                                         .arg = server->metrics,
                                         .unready = broker_health_unready,
                                         .not_serving = broker_health_not_serving,
                                         .server = broker->health,
                                         .monitor = broker_health_monitor(broker->health),
                                         .node = broker->node,
                                         .more = broker_console_pages(broker->console)};
    daemon_pages_set_source(server->pages, &source);
}

static void stop_monitoring(struct broker *broker)
{
    broker_health_stop(broker->health);
}

/* The health monitor responds to the requests that wait for it, so the HTTP server outlives it. */
static void free_monitoring(struct broker *broker)
{
    broker_health_free(broker->health);
    close_http(broker);
    broker_console_free(broker->console);
    broker->console = NULL;
    broker_metrics_free(server_of(broker)->metrics);
    broker_telemetry_free(broker->telemetry);
    broker->telemetry = NULL;
}

/* ---- serving ---- */

static void start_reachability(struct broker *broker)
{
    broker_reachability_start(broker, (struct broker_reachability_options){broker_fetchers_progress,
                                                                           broker_fetchers_redial});
}

static void open_listeners(struct broker *broker)
{
    const struct broker_server_options *options = &server_of(broker)->options;
    broker_listening_open(broker);
    broker_health_start(broker->health, options->starting, options->arg);
}

/* ---- the table ---- */

/* Any function may be NULL. A row that has no start ends what an earlier row has begun, at a point
 * where the modules that it uses are still there. */
struct module {
    enum broker_phase phase;
    const char *name;
    enum err (*open)(struct broker *broker, struct buf *why); /* a start that can fail */
    void (*start)(struct broker *broker);
    void (*stop)(struct broker *broker);
    void (*free)(struct broker *broker); /* also after `open` has failed, and without `stop` */
};

static const struct module modules[] = {
    {BROKER_PHASE_LOCAL, "settings", .open = read_settings, .free = free_settings},
    {BROKER_PHASE_LOCAL, "ZooKeeper client", .open = broker_zookeeper_new, .free = free_zookeeper},
    {BROKER_PHASE_LOCAL, "front end", .open = open_front, .free = free_front},
    {BROKER_PHASE_LOCAL, "directories", .open = open_dirs, .free = broker_dirs_free},
    {BROKER_PHASE_LOCAL, "ports", .open = bind_if_id_is_missing, .stop = broker_listening_close,
     .free = broker_listening_close},
    {BROKER_PHASE_LOCAL, "HTTP server", .open = open_http, .free = close_http},

    {BROKER_PHASE_MEMBER, "publisher", .start = start_publisher, .free = free_publisher},
    {BROKER_PHASE_MEMBER, "links", .start = start_links, .free = free_links},
    {BROKER_PHASE_MEMBER, "metadata log", .open = open_metadata_log, .free = free_metadata_log},
    {BROKER_PHASE_MEMBER, "replicas", .open = open_replicas, .stop = broker_replicas_close,
     .free = free_replicas},
    {BROKER_PHASE_MEMBER, "tiered storage", .open = open_tiered, .stop = broker_tiered_leave,
     .free = broker_tiered_stop},
    {BROKER_PHASE_MEMBER, "repairs", .start = broker_repairs_start, .stop = broker_repairs_stop,
     .free = broker_repairs_stop},
    {BROKER_PHASE_MEMBER, "cleaner", .start = broker_cleaner_start, .stop = broker_cleaner_stop,
     .free = broker_cleaner_stop},
    {BROKER_PHASE_MEMBER, "ISR changes", .start = broker_isr_start, .free = broker_isr_free},
    {BROKER_PHASE_MEMBER, "fetchers", .start = broker_fetchers_start, .free = broker_fetchers_free},
    {BROKER_PHASE_MEMBER, "coordinators", .start = start_coordinators, .free = free_coordinators},
    /* Closed before the logs are synced, so that clients look for the new leaders meanwhile. */
    {BROKER_PHASE_MEMBER, "connections", .open = broker_listening_bind, .stop = close_connections,
     .free = close_connections},
    {BROKER_PHASE_MEMBER, "sessions", .start = start_sessions, .free = free_sessions},
    {BROKER_PHASE_MEMBER, "disk space", .start = broker_dirs_watch_space,
     .free = broker_dirs_unwatch_space},
    {BROKER_PHASE_MEMBER, "ZooKeeper session", .free = free_zookeeper},
    {BROKER_PHASE_MEMBER, "dynamic settings", .start = start_alterer, .free = free_alterer},
    {BROKER_PHASE_MEMBER, "monitoring", .start = start_monitoring, .stop = stop_monitoring,
     .free = free_monitoring},

    {BROKER_PHASE_SERVING, "reachability", .start = start_reachability,
     .stop = broker_reachability_stop, .free = broker_reachability_stop},
    {BROKER_PHASE_SERVING, "successors", .start = broker_successors_start,
     .stop = broker_successors_stop, .free = broker_successors_stop},
    {BROKER_PHASE_SERVING, "mirrors", .start = broker_mirrors_start, .stop = broker_mirrors_stop,
     .free = broker_mirrors_stop},
    {BROKER_PHASE_SERVING, "listeners", .start = open_listeners},
};

static enum err start_row(struct broker_server *server, const struct module *row, struct buf *why)
{
    const struct broker_server_options *options = &server->options;
    enum err e =
        options->before_module == NULL ? ERR_NONE : options->before_module(options->arg, row->name);
    if (e != ERR_NONE) {
        return REFUSE(why, e, "module %s was not started", row->name);
    }
    server->started++;
    if (row->open != NULL) {
        TRY(row->open(&server->broker, why));
    } else if (row->start != NULL) {
        row->start(&server->broker);
    }
    server->running++;
    return ERR_NONE;
}

static void stop_down_to(struct broker_server *server, size_t count)
{
    while (server->running > count) {
        const struct module *row = &modules[--server->running];
        if (row->stop != NULL) {
            row->stop(&server->broker);
        }
    }
}

static void free_down_to(struct broker_server *server, size_t count)
{
    while (server->started > count) {
        const struct module *row = &modules[--server->started];
        if (row->free != NULL) {
            row->free(&server->broker);
        }
    }
}

enum err broker_modules_start(struct broker_server *server, enum broker_phase phase,
                              struct buf *why)
{
    size_t first = server->started;
    ASSERT(phase == server->phase + 1);
    ASSERT(server->running == first);
    for (size_t i = first; i < ARRAY_LEN(modules) && modules[i].phase == phase; i++) {
        enum err e = start_row(server, &modules[i], why);
        if (e != ERR_NONE) {
            stop_down_to(server, first);
            free_down_to(server, first);
            return e;
        }
    }
    server->phase = phase;
    return ERR_NONE;
}

void broker_modules_stop(struct broker_server *server)
{
    stop_down_to(server, 0);
}

void broker_modules_free(struct broker_server *server)
{
    free_down_to(server, 0);
}
