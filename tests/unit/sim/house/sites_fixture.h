/* Two clusters of three controllers and three brokers on one simulated network, their faults, and a
 * client that waits for each response. Each test has a process of its own. */
#ifndef TESTS_UNIT_SIM_HOUSE_SITES_FIXTURE_H
#define TESTS_UNIT_SIM_HOUSE_SITES_FIXTURE_H

#include "tests/lib/house.h"

#include <inttypes.h>
#include <stdio.h>

enum site { PRIMARY, STANDBY, SITES };
enum fault { KILL, POWER_CUT, SHUTDOWN, FAULTS };
enum { CONTROLLERS = 3, BROKERS = 3, NODES = CONTROLLERS + BROKERS };
enum { SESSION_MS = 3000, CALL_MS = 3000, POLL_MS = 50, DEADLINE_MS = 60000, DISTANCE_US = 5000 };

#define WALL_MS INT64_C(1767225600000) /* when the world begins */

static struct house sites[SITES];

static struct {
    uint64_t seed;
    int64_t jumped_ms; /* of all wall clocks */
    struct net_client *clients[SITES][BROKERS];
    struct net_kept *kept;
    const void *response; /* valid until the next call */
    enum err error;
    bool is_calling;
    void (*after_event)(void); /* or NULL */
} world;

/* The node that strike() has hit, until it runs again. */
static struct outage {
    struct house_node *node;
    bool has_stopped;
    int64_t until_ms;
} outage;

static inline int64_t now_ms(void)
{
    return sim_net_now_us(sites[PRIMARY].net) / 1000 + world.jumped_ms;
}

/* Unlike ck_assert(), it makes no system call if it holds. tests/sim/mutants.py reads the line. */
#define EXPECT(condition, format, ...) \
    do { \
        if (!(condition)) { \
            printf("seed %" PRIu64 ": at %.3f s: " format "\n", world.seed, \
                   (double)now_ms() / 1000, ##__VA_ARGS__); \
            fflush(stdout); \
            ck_abort_msg("%s", #condition); \
        } \
    } while (0)

#define UNTIL(condition) \
    for (int64_t deadline_ms = now_ms() + DEADLINE_MS; !(condition); run_ms(POLL_MS)) { \
        EXPECT(now_ms() < deadline_ms, "never: %s", #condition); \
    }

static inline uint64_t number_from(const char *variable, uint64_t otherwise)
{
    const char *text = getenv(variable);
    return text == NULL ? otherwise : strtoull(text, NULL, 10);
}

static inline enum site other(enum site site)
{
    return site == PRIMARY ? STANDBY : PRIMARY;
}

static inline struct house_node *broker(enum site site, int32_t id)
{
    return &sites[site].nodes[CONTROLLERS + id - 1];
}

/* The newest that is committed. */
static inline const struct metadata_image *image_of(enum site site)
{
    const struct metadata_image *newest = NULL;
    for (int i = 0; i < CONTROLLERS; i++) {
        const struct controller_server *c = sites[site].nodes[i].controller;
        if (c != NULL && (newest == NULL || metadata_image_offset(controller_server_image(c)) >
                                                metadata_image_offset(newest))) {
            newest = controller_server_image(c);
        }
    }
    return newest;
}

/* ---- faults ---- */

static inline void crash(struct house_node *node, enum sim_crash how)
{
    EXPECT(!node->failed, "%s has given up", sim_host_name(node->host));
    house_node_crash(node, how);
    node->failed = false; /* it may have called its halted disk while it was freed */
}

static inline void start(struct house_node *node)
{
    if (!sim_host_is_up(node->host)) {
        sim_host_boot(node->host);
    }
    house_node_start(node, node >= &node->world->nodes[CONTROLLERS]);
}

static inline void restart_brokers(enum site site)
{
    for (int32_t id = 1; id <= BROKERS; id++) {
        crash(broker(site, id), SIM_CRASH_KILL);
        start(broker(site, id));
    }
}

static inline void on_stopped(void *arg)
{
    (void)arg;
    outage.has_stopped = true;
}

/* A shutdown hands over all that the node leads. */
static inline void strike(struct house_node *node, enum fault fault, int64_t down_ms)
{
    outage = (struct outage){.node = node, .until_ms = now_ms() + down_ms};
    if (fault != SHUTDOWN) {
        crash(node, fault == KILL ? SIM_CRASH_KILL : SIM_CRASH_POWER);
        return;
    }
    sim_host_enter(node->host);
    if (node->broker != NULL) {
        broker_server_stop(node->broker, on_stopped, NULL);
    } else {
        controller_server_stop(node->controller, on_stopped, NULL);
    }
    sim_host_leave();
}

/* Between a node and the first `count` nodes of a site, whose controllers come first. */
static inline void set_cut(const struct house_node *node, enum site site, int count, bool is_cut)
{
    for (const struct house_node *peer = sites[site].nodes; peer < sites[site].nodes + count;
         peer++) {
        sim_net_link(sites[site].net, node->host, peer->host)->cut = is_cut && peer != node;
        sim_net_link(sites[site].net, peer->host, node->host)->cut = is_cut && peer != node;
    }
}

static inline void set_sites_cut(bool is_cut)
{
    for (int32_t id = 1; id <= BROKERS; id++) {
        set_cut(broker(STANDBY, id), PRIMARY, NODES, is_cut);
    }
}

static inline void set_free_space(enum site site, uint64_t bytes)
{
    for (int32_t id = 1; id <= BROKERS; id++) {
        sim_disk_set_free(broker(site, id)->disk, bytes);
    }
}

/* ---- time ---- */

static inline void run_event(void)
{
    EXPECT(sim_net_step(sites[PRIMARY].net), "nothing happens any more");
    if (outage.has_stopped) {
        outage.has_stopped = false;
        house_node_free(outage.node);
    }
    if (outage.node != NULL && outage.node->loop == NULL && now_ms() >= outage.until_ms) {
        start(outage.node);
        outage.node = NULL;
    }
    if (world.after_event != NULL) {
        world.after_event();
    }
}

static inline void run_ms(int64_t ms)
{
    for (int64_t end_ms = now_ms() + ms; now_ms() < end_ms;) {
        run_event();
    }
}

/* Hours that cost no events. */
static inline void jump_wall_clocks(int64_t ms)
{
    for (int i = 0; i < SITES * NODES; i++) {
        sim_host_jump_wall(sites[i / NODES].nodes[i % NODES].host, ms);
    }
    world.jumped_ms += ms;
}

/* ---- the client ---- */

static inline void on_response(void *arg, enum err e, const void *response,
                               struct net_response *raw)
{
    (void)arg;
    world.is_calling = false;
    world.error = e;
    world.response = response;
    world.kept = e == ERR_NONE ? net_response_take(raw) : NULL;
}

static inline enum err call_one(enum site site, int32_t id, struct net_call_args args)
{
    args.timeout_ms = args.api == WIRE_API_PROBE_MIRROR ? DEADLINE_MS / 3 : CALL_MS;
    args.done = on_response;
    sim_host_enter(sites[site].client_host);
    net_kept_free(world.kept);
    world.is_calling = true;
    net_call(world.clients[site][id - 1], &args);
    sim_host_leave();
    while (world.is_calling) {
        run_event();
    }
    struct slice message = slice_str("");
    enum err e = world.error != ERR_NONE
                     ? world.error
                     : wire_error(wire_response(args.api), world.response, true, &message);
    sim_net_trace(sites[site].net, "%s to %s: %s %.*s", wire_api(args.api)->name,
                  sim_host_name(broker(site, id)->host), err_name(e), SLICE_ARG(message));
    return e;
}

/* Tries each broker that serves. Returns ERR_NONE, ERR_POLICY_VIOLATION, or else the last error. */
static inline enum err call_each(enum site site, struct net_call_args args)
{
    enum err e = ERR_CLOSED;
    for (int32_t id = 1; id <= BROKERS && e != ERR_NONE && e != ERR_POLICY_VIOLATION; id++) {
        if (broker(site, id)->broker == NULL ||
            !broker_server_is_serving(broker(site, id)->broker)) {
            continue;
        }
        e = call_one(site, id, args);
    }
    return e;
}

/* Repeats a request until it succeeds. NULL: it is refused with POLICY_VIOLATION. */
static inline const void *try_call(enum site site, int16_t api, int16_t version,
                                   const void *request)
{
    for (int64_t deadline_ms = now_ms() + DEADLINE_MS;; run_ms(POLL_MS)) {
        enum err e = call_each(
            site, (struct net_call_args){.api = api, .version = version, .request = request});
        if (e == ERR_NONE || e == ERR_POLICY_VIOLATION) {
            return e == ERR_NONE ? world.response : NULL;
        }
        EXPECT(now_ms() < deadline_ms, "%s never succeeds (%s)", wire_api(api)->name, err_name(e));
    }
}

static inline const void *call(enum site site, int16_t api, int16_t version, const void *request)
{
    const void *response = try_call(site, api, version, request);
    EXPECT(response != NULL, "%s is refused", wire_api(api)->name);
    return response;
}

/* ---- life ---- */

static inline void sites_init(void)
{
    static const char settings[] = "broker.session.timeout.ms=3000\n"
                                   "broker.heartbeat.interval.ms=500\n"
                                   "min.insync.replicas=2\n"
                                   "log.initial.task.delay.ms=0\n"
                                   "log.retention.check.interval.ms=5000\n"
                                   "offsets.topic.num.partitions=2\n"
                                   "transaction.state.log.num.partitions=1\n"
                                   "share.coordinator.state.topic.num.partitions=1\n"
                                   "log.cleaner.backoff.ms=1000\n"
                                   "log.cleaner.io.buffer.size=16384\n"
                                   "log.cleaner.min.cleanable.ratio=0.01\n";
    world.seed = number_from("CRAFT_SEED", 1);
    for (enum site site = PRIMARY; site < SITES; site++) {
        house_init_with(&sites[site], &(struct house_options){
                                          .seed = world.seed,
                                          .controllers = CONTROLLERS,
                                          .brokers = BROKERS,
                                          .settings = settings,
                                          .beside = site == PRIMARY ? NULL : &sites[PRIMARY]});
        sim_host_enter(sites[site].client_host);
        for (int32_t id = 1; id <= BROKERS; id++) {
            struct net_client_options options = {.host = sim_host_name(broker(site, id)->host),
                                                 .port = HOUSE_BROKER_PORT};
            world.clients[site][id - 1] = net_client_new(sites[site].client_loop, &options);
        }
        sim_host_leave();
    }
    for (int i = 0; i < BROKERS * BROKERS; i++) {
        const struct sim_host *a = broker(PRIMARY, i / BROKERS + 1)->host;
        const struct sim_host *b = broker(STANDBY, i % BROKERS + 1)->host;
        struct sim_delay delay = {.min_us = DISTANCE_US, .max_us = 2 * DISTANCE_US};
        sim_net_link(sites[PRIMARY].net, a, b)->delay = delay;
        sim_net_link(sites[PRIMARY].net, b, a)->delay = delay;
    }
    UNTIL(house_all_unfenced(&sites[PRIMARY]) && house_all_unfenced(&sites[STANDBY]))
}

static inline void sites_fini(void)
{
    net_kept_free(world.kept);
    for (int site = STANDBY; site >= PRIMARY; site--) {
        sim_host_enter(sites[site].client_host);
        for (int i = 0; i < BROKERS; i++) {
            net_client_free(world.clients[site][i]);
        }
        sim_host_leave();
        house_fini(&sites[site]);
    }
}

#endif
