/* The cluster of tests/lib/house.h. */
#include "tests/lib/house.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"
#include "base/uuid.h"
#include "daemon/format/format.h"
#include "objects/directory.h"

static bool is_verbose(void)
{
    return getenv("CRAFT_TRACE") != NULL;
}

static void print_line(void *arg, const char *line)
{
    (void)arg;
    puts(line);
}

static enum err read_file(void *arg, const struct sim_read *read, size_t *got)
{
    struct house *w = arg;
    return sim_fs_read(w->fs, read->fd, store_room(read->to, read->len), (uint64_t)read->pos, got);
}

static void spend(void *arg, int64_t us, bool syncs)
{
    (void)syncs;
    const struct house *w = arg;
    sim_spend(max_i64(us, w->disk_hangs_until_us - sim_net_now_us(w->net)));
}

static void on_call(void *arg, const struct sim_disk *disk, enum sim_op op, const char *path)
{
    const struct house *w = arg;
    (void)disk;
    (void)path;
    if (op == SIM_OP_MKDIR && w->mkdir_us > 0) {
        sim_spend(w->mkdir_us);
    }
}

static void on_log(void *arg, enum log_level level, const char *line)
{
    (void)level;
    struct house_node *node = arg;
    sim_net_trace(node->world->net, "%s", line);
}

static void on_failed(void *arg, const char *what)
{
    struct house_node *node = arg;
    node->failed = true;
    sim_net_trace(node->world->net, "failed: %s", what);
}

/* ---- nodes ---- */

static const char *prefix_of(const struct house *w)
{
    return w->is_second ? "x" : "";
}

static void put_settings(const struct house_node *node, int number, struct buf *out)
{
    const struct house *w = node->world;
    bool is_broker = number >= w->controllers;
    buf_printf(out, "process.roles=%s\nnode.id=%d\nlog.dirs=/data\n",
               is_broker ? "broker" : "controller",
               is_broker ? number - w->controllers + 1 : 3001 + number);
    buf_printf(out, "listeners=%s://%s:%d\n", is_broker ? "PLAINTEXT" : "CONTROLLER",
               sim_host_name(node->host), is_broker ? HOUSE_BROKER_PORT : HOUSE_CONTROLLER_PORT);
    buf_put_str(out, "craft.disk.reserve.bytes=1048576\ncraft.journal.bytes=1048576\n");
    if (is_broker) {
        buf_printf(out, "replica.lag.time.max.ms=%d\n", HOUSE_LAG_MS_MAX);
    }
    buf_put_str(out, "controller.listener.names=CONTROLLER\ncontroller.quorum.voters=");
    for (int i = 0; i < w->controllers; i++) {
        buf_printf(out, "%s%d@%sc%d:%d", i == 0 ? "" : ",", 3001 + i, prefix_of(w), i + 1,
                   HOUSE_CONTROLLER_PORT);
    }
    buf_put_str(out, "\n");
}

static void house_node_init(struct house *w, int number, const char *settings)
{
    const char *cluster_id = w->is_second ? HOUSE_SECOND_CLUSTER_ID : HOUSE_CLUSTER_ID;
    struct house_node *node = &w->nodes[number];
    char name[16];
    bool is_broker = number >= w->controllers;
    snprintf(name, sizeof name, "%s%c%d", prefix_of(w), is_broker ? 'b' : 'c',
             is_broker ? number - w->controllers + 1 : number + 1);
    node->world = w;
    node->host = sim_host_new(w->net, &(struct sim_host_options){.name = name});
    node->disk = sim_disk_new(w->fs, (uint64_t)number);
    node->log = (struct log){is_verbose() ? LOG_DEBUG : LOG_INFO, on_log, node};
    node->settings = settings_new();
    struct buf text = {0};
    struct buf why = {0};
    put_settings(node, number, &text);
    buf_put_str(&text, settings == NULL ? "" : settings);
    enum err e = settings_parse(node->settings, buf_slice(&text), name, &why);
    ck_assert_msg(e == ERR_NONE, "%.*s", SLICE_ARG(buf_slice(&why)));
    sim_host_enter(node->host);
    e = daemon_format(&(struct daemon_format_options){.fs = sim_disk_store(node->disk),
                                                      .settings = node->settings,
                                                      .cluster_id = slice_str(cluster_id)},
                      &why);
    sim_host_leave();
    ck_assert_msg(e == ERR_NONE, "%.*s", SLICE_ARG(buf_slice(&why)));
    buf_fini(&text);
    buf_fini(&why);
}

void house_node_start(struct house_node *node, bool is_broker)
{
    struct buf why = {0};
    sim_host_enter(node->host);
    node->loop = net_loop_new(&(struct net_loop_options){.log = &node->log});
    struct objects_backend directory;
    const struct objects_backend *objects = NULL;
    if (node->world->store != NULL) {
        struct objects_options options = {.loop = node->loop,
                                          .log = &node->log,
                                          .settings = node->settings,
                                          .fs = node->world->store};
        directory = objects_directory_new(&options, HOUSE_STORE, "");
        objects = &directory;
    }
    enum err e;
    if (is_broker) {
        e = broker_server_new(&(struct broker_server_options){.loop = node->loop,
                                                              .offload = &node->offload,
                                                              .objects = objects,
                                                              .fs = sim_disk_store(node->disk),
                                                              .settings = node->settings,
                                                              .log = &node->log,
                                                              .seed = uuid_random().lo,
                                                              .failed = on_failed,
                                                              .arg = node},
                              &node->broker, &why);
    } else {
        e = controller_server_new(
            &(struct controller_server_options){.loop = node->loop,
                                                .objects = objects,
                                                .fs = sim_disk_store(node->disk),
                                                .settings = node->settings,
                                                .log = &node->log,
                                                .seed = uuid_random().lo,
                                                .failed = on_failed,
                                                .arg = node},
            &node->controller, &why);
    }
    ck_assert_msg(e == ERR_NONE, "%.*s", SLICE_ARG(buf_slice(&why)));
    if (is_broker) {
        broker_server_start(node->broker);
    } else {
        controller_server_start(node->controller);
    }
    sim_host_leave();
    buf_fini(&why);
}

void house_node_free(struct house_node *node)
{
    sim_host_enter(node->host);
    broker_server_free(node->broker);
    controller_server_free(node->controller);
    net_loop_free(node->loop);
    sim_host_leave();
    node->broker = NULL;
    node->controller = NULL;
    node->loop = NULL;
}

void house_node_crash(struct house_node *node, enum sim_crash how)
{
    sim_disk_halt(node->disk);
    sim_host_crash(node->host, how);
    house_node_free(node);
    sim_disk_crash(node->disk, how == SIM_CRASH_KILL ? SIM_DISK_KILL : SIM_DISK_POWER);
}

/* ---- the world ---- */

void house_init(struct house *w, uint64_t seed, int controllers, int brokers)
{
    house_init_with(
        w, &(struct house_options){.seed = seed, .controllers = controllers, .brokers = brokers});
}

void house_init_with(struct house *w, const struct house_options *options)
{
    *w = (struct house){.is_second = options->beside != NULL,
                        .store = options->store,
                        .controllers = options->controllers,
                        .count = options->controllers + options->brokers};
    if (options->beside != NULL) {
        w->net = options->beside->net;
        w->fs = options->beside->fs;
    } else {
        w->net = sim_net_new(&(struct sim_net_options){
            .seed = options->seed,
            .files = {.read = read_file, .arg = w},
            .trace = is_verbose() ? print_line : NULL,
        });
        w->fs = sim_fs_new(&(struct sim_fs_options){.spend = spend, .calling = on_call, .arg = w});
    }
    for (int i = 0; i < w->count; i++) {
        house_node_init(w, i, options->settings);
    }
    for (int i = 0; i < w->count; i++) {
        house_node_start(&w->nodes[i], i >= w->controllers);
    }
    w->client_host = sim_host_new(
        w->net, &(struct sim_host_options){.name = w->is_second ? "xclient" : "client"});
    sim_host_enter(w->client_host);
    w->client_loop = net_loop_new(NULL);
    w->client = net_client_new(w->client_loop,
                               &(struct net_client_options){.host = w->is_second ? "xb1" : "b1",
                                                            .port = HOUSE_BROKER_PORT});
    sim_host_leave();
}

uint64_t house_fini(struct house *w)
{
    uint64_t hash = sim_net_hash(w->net);
    sim_host_enter(w->client_host);
    net_client_free(w->client);
    net_loop_free(w->client_loop);
    sim_host_leave();
    for (int i = 0; i < w->count; i++) {
        ck_assert(!w->nodes[i].failed);
        house_node_free(&w->nodes[i]);
        sim_disk_free(w->nodes[i].disk);
        settings_free(w->nodes[i].settings);
    }
    if (!w->is_second) {
        sim_net_free(w->net);
        sim_fs_free(w->fs);
    }
    return hash;
}

void house_run_for(struct house *w, int64_t us)
{
    sim_net_run_until(w->net, sim_net_now_us(w->net) + us);
}

struct house_node *house_active(struct house *w)
{
    for (int i = 0; i < w->controllers; i++) {
        struct controller_server *c = w->nodes[i].controller;
        if (c != NULL && controller_server_is_active(c)) {
            return &w->nodes[i];
        }
    }
    return NULL;
}

bool house_all_unfenced(struct house *w)
{
    struct house_node *node = house_active(w);
    for (int id = 1; node != NULL && id <= w->count - w->controllers; id++) {
        const struct metadata_broker *b =
            metadata_broker(controller_server_image(node->controller), id);
        if (b == NULL || b->fenced) {
            return false;
        }
    }
    return node != NULL;
}

struct call {
    struct house *w;
    int16_t api;
    enum err error;
};

static void on_response(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)raw;
    struct call *call = arg;
    struct slice message;
    ck_assert_int_eq(e, ERR_NONE);
    call->error = wire_error(wire_response(call->api), response, true, &message);
    call->w->answered = true;
}

enum err house_call(struct house *w, int16_t api, int16_t version, const void *request)
{
    struct call call = {.w = w, .api = api};
    w->answered = false;
    sim_host_enter(w->client_host);
    net_call(w->client, &(struct net_call_args){.api = api,
                                                .version = version,
                                                .request = request,
                                                .timeout_ms = HOUSE_CALL_MS,
                                                .done = on_response,
                                                .arg = &call});
    sim_host_leave();
    HOUSE_UNTIL(w, 10, w->answered);
    return call.error;
}

void house_create(struct house *w, struct wire_create_topics_request_topics *topic)
{
    struct wire_create_topics_request request = {
        .topics = topic, .topics_count = 1, .timeout_ms = HOUSE_CALL_MS};
    ck_assert_int_eq(house_call(w, WIRE_API_CREATE_TOPICS, 7, &request), ERR_NONE);
}

void house_create_topic(struct house *w, const char *name, int32_t partitions, int16_t replicas)
{
    house_create(w, &(struct wire_create_topics_request_topics){.name = slice_str(name),
                                                                .num_partitions = partitions,
                                                                .replication_factor = replicas});
}
