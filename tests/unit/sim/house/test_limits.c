/* The limits on connections and requests of docs/developers/architecture.md, on the listener of
 * each role. Real servers run on one simulated machine, so that timeouts take no time. */
#include <errno.h>

#include "broker/combined/server.h"
#include "controller/waiting.h"
#include "daemon/format/format.h"
#include "net/os/socket.h"
#include "tests/lib/house.h"

enum { KIB = 1 << 10, MIB = 1 << 20, BROKER = 9092, CONTROLLER = 9093, SECOND_LISTENER = 100 };

static const struct role {
    const char *name;
    const char *roles;
    int port;
    bool waits;
} roles[] = {
    {"broker", "broker", BROKER, false},
    {"controller", "controller", CONTROLLER, false},
    {"combined broker", "broker,controller", BROKER, false},
    {"combined controller", "broker,controller", CONTROLLER, false},
    {"waiting controller", "controller", CONTROLLER, true},
};

/* Each test has a process of its own. */
static struct {
    const struct role *role;
    struct sim_net *net;
    struct sim_host *host;
    struct sim_fs *fs;
    struct sim_disk *disk;
    struct net_loop *loop;
    struct log log;
    struct buf warnings;
    struct buf frame;
    struct settings *settings[2];
    struct controller_server *controller;
    struct controller_waiting *waiting;
    struct combined_server *broker;
} t;

#define EXPECT(condition) ck_assert_msg(condition, "%s: %s", t.role->name, #condition)

static void run_ms(int64_t ms)
{
    int64_t end_us = sim_net_now_us(t.net) + ms * 1000;
    while (sim_net_now_us(t.net) < end_us) {
        net_loop_step(t.loop, (int)min_i64(ms, 10));
    }
}

/* ---- servers ---- */

static void on_log(void *arg, enum log_level level, const char *line)
{
    (void)level;
    buf_put_str(arg, line);
}

static enum err read_file(void *arg, const struct sim_read *read, size_t *got)
{
    (void)arg;
    return sim_fs_read(t.fs, read->fd, store_room(read->to, read->len), (uint64_t)read->pos, got);
}

static void spend(void *arg, int64_t us, bool syncs)
{
    (void)arg;
    (void)syncs;
    sim_spend(us);
}

static struct settings *configure(int id, const char *process_roles, const char *more)
{
    struct settings *settings = t.settings[id - 1] = settings_new();
    struct buf text = {0};
    buf_printf(&text, "node.id=%d\nprocess.roles=%s\nlog.dirs=/data%d\nlisteners=%s%s\n", id,
               process_roles, id,
               strstr(process_roles, "broker") != NULL ? "B://node:9092,B2://node:9192," : "",
               strstr(process_roles, "controller") != NULL ? "C://node:9093,C2://node:9193" : "");
    buf_printf(&text, "controller.quorum.voters=%d@node:9093\n",
               strcmp(t.role->roles, "broker") == 0 ? 2 : 1);
    buf_put_str(&text,
                "controller.listener.names=C,C2\n"
                "listener.security.protocol.map=B:PLAINTEXT,B2:PLAINTEXT,C:PLAINTEXT,C2:PLAINTEXT\n"
                "socket.receive.buffer.bytes=16384\n"
                "craft.disk.reserve.bytes=0\n");
    buf_put_str(&text, t.role->waits ? "craft.migration.cluster.id=" HOUSE_CLUSTER_ID "\n" : "");
    buf_put_str(&text, more);
    enum err e = settings_parse(settings, buf_slice(&text), "test", &t.warnings);
    struct daemon_format_options format = {.fs = sim_disk_store(t.disk),
                                           .settings = settings,
                                           .cluster_id = slice_str(HOUSE_CLUSTER_ID)};
    e = e != ERR_NONE || t.role->waits ? e : daemon_format(&format, &t.warnings);
    ck_assert_msg(e == ERR_NONE, "%.*s", SLICE_ARG(buf_slice(&t.warnings)));
    buf_fini(&text);
    return settings;
}

/* The node under test has id 1. A plain broker has controller 2 beside it. */
static enum err start(const char *more)
{
    struct controller_server_options controller = {.loop = t.loop,
                                                   .fs = sim_disk_store(t.disk),
                                                   .settings = configure(1, t.role->roles, more),
                                                   .log = &t.log};
    struct broker_server_options broker = {
        .loop = t.loop, .fs = controller.fs, .settings = controller.settings, .log = &t.log};
    if (t.role->waits) {
        return controller_waiting_new(&controller, NULL, &t.waiting, &t.warnings);
    }
    if (strcmp(t.role->roles, "broker") == 0) {
        controller.settings = configure(2, "controller", "");
    }
    if (strchr(t.role->roles, ',') == NULL) {
        TRY(controller_server_new(&controller, &t.controller, &t.warnings));
        controller_server_start(t.controller);
    }
    if (strstr(t.role->roles, "broker") != NULL) {
        TRY(combined_server_new(&broker, &t.broker, &t.warnings));
        combined_server_start(t.broker);
    }
    run_ms(5000);
    return ERR_NONE;
}

/* ---- clients ---- */

static int dial(int port)
{
    struct address_list found;
    ck_assert_ptr_null(os_resolve("node", port, false, &found));
    int fd = os_dial(&found.items[0], (struct os_buffer_sizes){.send_bytes = 16 * KIB});
    run_ms(10);
    return fd;
}

/* Of a flexible version, with `padding` bytes in a tagged field. Valid until the next call. */
static struct slice frame_of(int16_t api, int16_t version, const void *request, size_t padding)
{
    struct buf *out = &t.frame;
    buf_reset(out);
    buf_put_i32(out, 0);
    EXPECT(wire_header_encode(&(struct wire_header){api, version, 1, slice_str("test")}, out) ==
           ERR_NONE);
    out->data[out->len - 1] = 1;
    buf_put_u8(out, 99);
    buf_put_uvarint(out, (uint32_t)padding);
    memset(buf_extend(out, padding), 0, padding);
    EXPECT(wire_encode(wire_request(api), version, request, out) == ERR_NONE);
    buf_patch_i32(out, 0, (int32_t)out->len - 4);
    return buf_slice(out);
}

static struct slice client_request(size_t padding)
{
    struct wire_api_versions_request request;
    wire_init(&wire_msg_api_versions_request, &request);
    request.client_software_name = request.client_software_version = slice_str("1");
    return frame_of(WIRE_API_API_VERSIONS, 3, &request, padding);
}

static struct slice node_request(size_t padding)
{
    struct wire_fetch_request request;
    wire_init(&wire_msg_fetch_request, &request);
    request.replica_id = 1;
    return frame_of(WIRE_API_FETCH, 12, &request, padding);
}

/* Returns how much was sent before the server stopped reading. */
static size_t offer(int fd, struct slice bytes)
{
    size_t sent = 0;
    for (int idle_ms = 0; sent < bytes.len && idle_ms < 30; idle_ms++) {
        ssize_t n =
            os_send(fd, &(struct iovec){(void *)(bytes.data + sent), bytes.len - sent}, 1, false);
        if (n > 0) {
            sent += (size_t)n;
            idle_ms = 0;
        } else {
            run_ms(1);
        }
    }
    return sent;
}

static bool is_served(int fd, struct slice request)
{
    uint8_t response[8 * KIB];
    (void)offer(fd, request);
    run_ms(30);
    return os_recv(fd, &(struct iovec){response, sizeof response}, 1) > 0;
}

static bool is_closed(int fd)
{
    uint8_t byte;
    ssize_t n = os_recv(fd, &(struct iovec){&byte, 1}, 1);
    return n == 0 || (n < 0 && errno != EAGAIN);
}

static bool has_logged(const char *text)
{
    return t.warnings.len > 0 &&
           memmem(t.warnings.data, t.warnings.len, text, strlen(text)) != NULL;
}

/* Leaves a request unfinished on each of `count` connections. Returns the bytes sent. */
static size_t fill_pool(int count, size_t bytes, bool as_nodes)
{
    int fds[64];
    size_t sent = 0;
    for (int i = 0; i < count; i++) {
        fds[i] = dial(t.role->port);
        EXPECT(!as_nodes || is_served(fds[i], node_request(0)));
    }
    for (int i = 0; i < count; i++) {
        sent += offer(fds[i], slice_of(client_request(bytes).data, bytes));
    }
    return sent;
}

/* ---- the limits ---- */

static void request_size(void)
{
    int fd = dial(t.role->port);
    EXPECT(is_served(fd, client_request(99000)));
    EXPECT(!is_served(fd, client_request(100000)) && has_logged("frame larger than the limit"));
}

static void time_to_receive(void)
{
    int fd = dial(t.role->port);
    (void)offer(fd, slice_of(client_request(0).data, 10));
    run_ms(29000);
    EXPECT(!is_closed(fd));
    run_ms(2000);
    EXPECT(is_closed(fd));
}

static void decoded_size(void)
{
    struct arena arena = {0};
    struct wire_describe_configs_request request = {.resources_count = 800000};
    request.resources = wire_new_array(&wire_msg_describe_configs_request_resources, &arena,
                                       request.resources_count);
    EXPECT(!is_served(dial(t.role->port), frame_of(WIRE_API_DESCRIBE_CONFIGS, 4, &request, 0)));
    EXPECT(has_logged("arrays too large"));
    arena_fini(&arena);
}

/* Counts the requests that are read whole. */
static int offer_many(struct slice request, int most)
{
    int fd = dial(t.role->port);
    int count = 0;
    while (count < most && offer(fd, request) == request.len) {
        count++;
    }
    return count;
}

static void requests_in_flight(void)
{
    struct wire_incremental_alter_configs_request_resources_configs change = {
        .name = slice_str("log.retention.ms"), .value = slice_str("1000")};
    struct wire_incremental_alter_configs_request_resources defaults = {
        .resource_type = METADATA_CONFIG_BROKER,
        .resource_name = slice_str(""),
        .configs = &change,
        .configs_count = 1};
    struct wire_incremental_alter_configs_request request = {.resources = &defaults,
                                                             .resources_count = 1};
    /* Delays the commit. A slow sync would not: a busy loop sees a simulated job's result early. */
    sim_host_set_work(
        t.host, (struct sim_delay){.min_us = 2 * HOUSE_SECOND_US, .max_us = 2 * HOUSE_SECOND_US});
    EXPECT(offer_many(frame_of(WIRE_API_INCREMENTAL_ALTER_CONFIGS, 1, &request, 256 * KIB), 20) ==
           8);
}

static void unsent_responses(void)
{
    EXPECT(offer_many(client_request(0), 30000) < 30000); /* a response has over 300 bytes */
    run_ms(25000);
    EXPECT(!has_logged("stalled"));
    run_ms(6000);
    EXPECT(has_logged("stalled"));
}

/* Three quarters of the pool, one request beyond it, and the sockets' buffers. */
static void client_pool(void)
{
    EXPECT(fill_pool(10, MIB, false) < 3 * MIB);
}

static void node_pool(void)
{
    EXPECT(fill_pool(10, MIB, true) < 3 * MIB);
    EXPECT(is_served(dial(t.role->port), client_request(200 * KIB)));
}

static void nodes_beside_a_full_pool(void)
{
    int node = dial(t.role->port);
    EXPECT(is_served(node, node_request(0)));
    (void)fill_pool(20, 60 * KIB, false);
    EXPECT(!is_served(dial(t.role->port), client_request(10 * KIB)));
    EXPECT(is_served(node, node_request(200 * KIB)));
    node = dial(t.role->port); /* as after an election */
    EXPECT(is_served(node, client_request(0)) && is_served(node, node_request(0)));
    EXPECT(is_served(node, node_request(200 * KIB)));
}

static void reserve_beside_writes(void)
{
    struct wire_produce_request produce = {.acks = 1};
    for (int i = 0; i < 20; i++) {
        struct slice frame = frame_of(WIRE_API_PRODUCE, 9, &produce, 60 * KIB);
        (void)offer(dial(t.role->port), slice_of(frame.data, frame.len - 1));
    }
    EXPECT(!is_served(dial(t.role->port), frame_of(WIRE_API_PRODUCE, 9, &produce, 10 * KIB)));
    EXPECT(is_served(dial(t.role->port), client_request(80 * KIB)));
    EXPECT(is_served(dial(t.role->port), node_request(80 * KIB)));
    EXPECT(!is_served(dial(t.role->port), client_request(MIB / 8)));
}

/* The first listener of a broker is the inter-broker one, which never waits. */
static void connections(void)
{
    int served = 0;
    while (served < 20 && is_served(dial(t.role->port + SECOND_LISTENER), client_request(0))) {
        served++;
    }
    EXPECT(served >= 5 && served <= 10); /* the node's own connections count, too */
}

static void idle_time(void)
{
    int fd = dial(t.role->port);
    run_ms(9000);
    EXPECT(!is_closed(fd));
    run_ms(2000);
    EXPECT(is_closed(fd));
}

static void backlog(void)
{
    struct address peer;
    int connected = 0;
    while (connected < 400 && os_socket_peer(dial(t.role->port + SECOND_LISTENER), &peer)) {
        connected++;
    }
    EXPECT(connected > 300 && connected <= 310);
}

static void tls_handshakes(void)
{
    int fds[1001];
    for (size_t i = 0; i < ARRAY_LEN(fds); i++) {
        EXPECT(i == 0 || !is_closed(fds[0]));
        fds[i] = dial(t.role->port + SECOND_LISTENER);
        (void)offer(fds[i], slice_str("\x16\x03\x01"));
    }
    run_ms(30);
    EXPECT(is_closed(fds[0]) && !is_closed(fds[1]));
}

#define SMALL_POOL "queued.max.request.bytes=1048576"

static const struct limit {
    void (*check)(void);
    const char *settings;
    bool needs_quorum; /* a waiting controller parks no request, and serves no node */
} limits[] = {
    {request_size, "socket.request.max.bytes=100000", false},
    {time_to_receive, "", false},
    {decoded_size, "", false},
    {requests_in_flight, "", true},
    {unsent_responses, "", false},
    {client_pool, SMALL_POOL, false},
    {node_pool, SMALL_POOL, true},
    {nodes_beside_a_full_pool, SMALL_POOL, true},
    {reserve_beside_writes, SMALL_POOL, true},
    {connections, "max.connections=10", false},
    {connections, "max.connections.per.ip=10", false},
    {connections, "max.connections.per.ip.overrides=localhost:10", false},
    {connections, "max.connection.creation.rate=6", false},
    {idle_time, "connections.max.idle.ms=10000", false},
    {backlog, "max.connections=10\nsocket.listen.backlog.size=300", false},
    {tls_handshakes,
     "listener.security.protocol.map=B:PLAINTEXT,B2:SSL,C:PLAINTEXT,C2:SSL\n"
     "ssl.keystore.location=tests/unit/security/stores/node.pem",
     false},
};

START_TEST(the_role_keeps_the_limit)
{
    const struct limit *limit = &limits[(size_t)_i / ARRAY_LEN(roles)];
    t.role = &roles[(size_t)_i % ARRAY_LEN(roles)];
    t.net = sim_net_new(&(struct sim_net_options){.seed = 1, .files = {.read = read_file}});
    t.fs = sim_fs_new(&(struct sim_fs_options){.spend = spend});
    t.disk = sim_disk_new(t.fs, 1);
    sim_disk_set_sync_time(t.disk, 100);
    t.log = (struct log){LOG_WARN, on_log, &t.warnings};
    t.host = sim_host_new(t.net, &(struct sim_host_options){.name = "node"});
    sim_host_enter(t.host);
    t.loop = net_loop_new(NULL);
    enum err e = start(limit->settings);
    ck_assert_msg(e == ERR_NONE, "%.*s", SLICE_ARG(buf_slice(&t.warnings)));
    limit->check();
    combined_server_free(t.broker);
    controller_server_free(t.controller);
    controller_waiting_free(t.waiting);
    net_loop_free(t.loop);
}
END_TEST

int main(void)
{
    TCase *tc = tcase_create("limits");
    for (size_t i = 0; i < ARRAY_LEN(limits) * ARRAY_LEN(roles); i++) {
        if (!limits[i / ARRAY_LEN(roles)].needs_quorum || !roles[i % ARRAY_LEN(roles)].waits) {
            tcase_add_loop_test(tc, the_role_keeps_the_limit, (int)i, (int)i + 1);
        }
    }
    return unit_run(suite_create("limits"), tc);
}
