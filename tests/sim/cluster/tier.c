/* A load: switches tiered storage on for a topic, and then perhaps from one mode to another. */
#include "tests/sim/cluster/load.h"

enum { VERSION = 1, CONFIG_TOPIC = 2, CONFIG_SET = 0, PAUSE_MS = 200 };

static const struct mode {
    const char *name;
    bool enable;
    bool copy_disable;
    bool recall;
    bool delete_on_disable;
} modes[] = {
    {"on", .enable = true},
    {"frozen", .enable = true, .copy_disable = true},
    {"again", .enable = true, .recall = true}, /* on, with the flag of a finished recall */
    {"recall", .recall = true},
    {"discard", .delete_on_disable = true},
};

struct tierer {
    struct sim_worker worker;
    const struct mode *mode;
    bool is_set; /* its only mode */
    bool lifts;  /* the last request ends the copy lag */
};

static bool has_lag(const struct tierer *t)
{
    return strcmp(sim_load_str(t->worker.load, "lag", "0"), "0") != 0;
}

/* Every other time it is on again. */
static void choose_mode(struct tierer *t)
{
    const struct mode *next = &modes[prng_below(&t->worker.client->prng, ARRAY_LEN(modes))];
    bool is_allowed = strstr(sim_load_str(t->worker.load, "modes", ""), next->name) != NULL;
    t->mode = is_allowed && (t->mode == modes || prng_chance(&t->worker.client->prng, 1, 4))
                  ? next
                  : modes;
}

static void on_altered(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)raw;
    struct tierer *t = arg;
    const struct wire_incremental_alter_configs_response *r = response;
    bool has_modes = sim_load_str(t->worker.load, "modes", NULL) != NULL;
    t->worker.call = NULL;
    e = e == ERR_NONE ? (enum err)r->responses[0].error_code : e;
    if (e == ERR_INVALID_CONFIG) {
        sim_fail(t->worker.client->world, "Scenario: the settings of a tiered topic are refused",
                 "%.*s", SLICE_ARG(r->responses[0].error_message));
    } else if (e != ERR_NONE) {
        net_timer_set(&t->worker.timer, PAUSE_MS);
    } else if (t->lifts || (!has_modes && !has_lag(t))) {
        return;
    } else if (has_modes) {
        choose_mode(t);
        net_timer_set(&t->worker.timer, sim_load_draw_ms(&t->worker, "every", "1s..8s"));
    } else {
        t->is_set = true;
        net_timer_set(&t->worker.timer, PAUSE_MS);
    }
}

static const char *text_of(bool value)
{
    return value ? "true" : "false";
}

/* G-TIER-COPY: the lag holds a record back for longer if it is stamped in its leader's future. */
static bool may_be_stamped_ahead(const struct sim_world *world)
{
    enum { AHEAD_MAX_MS = 5000 }; /* so much fits in the time that a run has to converge */
    uint32_t brokers = sim_clocks_of(world, SIM_BROKER);
    uint32_t stampers = brokers | sim_clocks_of(world, SIM_CLIENT);
    return sim_readings_since(world, stampers, 0).latest_ms >
           sim_readings_since(world, brokers, sim_now_us(world)).earliest_ms + AHEAD_MAX_MS;
}

static void tick(void *arg)
{
    struct tierer *t = arg;
    const struct sim_load *load = t->worker.load;
    const struct mode *mode = t->mode;
    const struct sim_world *world = t->worker.client->world;
    t->lifts = world->quiet && has_lag(t) && may_be_stamped_ahead(world);
    const char *const pairs[][2] = {
        {"remote.copy.lag.ms", t->lifts ? "0" : sim_load_str(load, "lag", "0")},
        {"remote.storage.enable", text_of(mode->enable)},
        {"remote.log.copy.disable", text_of(mode->copy_disable)},
        {"craft.remote.recall", text_of(mode->recall)},
        {"remote.log.delete.on.disable", text_of(mode->delete_on_disable)},
        {"local.retention.ms", mode->copy_disable ? "-2" : sim_load_str(load, "local", "500")},
        {"segment.ms", sim_load_str(load, "segment", "500")},
    };
    struct wire_incremental_alter_configs_request_resources_configs configs[ARRAY_LEN(pairs)];
    if (world->quiet && !t->lifts) {
        return;
    }
    if (t->is_set && !t->lifts) {
        net_timer_set(&t->worker.timer, PAUSE_MS);
        return;
    }
    for (size_t i = 0; i < ARRAY_LEN(pairs); i++) {
        configs[i] = (struct wire_incremental_alter_configs_request_resources_configs){
            slice_str(pairs[i][0]), CONFIG_SET, slice_str(pairs[i][1])};
    }
    struct wire_incremental_alter_configs_request_resources resource = {
        CONFIG_TOPIC, slice_str(sim_load_str(load, "topic", "a")), configs,
        t->lifts ? 1 : (int32_t)ARRAY_LEN(configs)};
    struct wire_incremental_alter_configs_request request;
    wire_init(&wire_msg_incremental_alter_configs_request, &request);
    request.resources = &resource;
    request.resources_count = 1;
    t->worker.call = sim_client_ask(
        sim_client_any(t->worker.client),
        &(struct sim_ask){WIRE_API_INCREMENTAL_ALTER_CONFIGS, VERSION, &request, on_altered, t});
}

static void start(struct sim_worker *w)
{
    struct tierer *t = (struct tierer *)w;
    t->mode = modes;
    for (size_t i = 0; i < ARRAY_LEN(modes); i++) {
        t->mode =
            strcmp(modes[i].name, sim_load_str(w->load, "first", "")) == 0 ? &modes[i] : t->mode;
    }
    net_timer_set(&w->timer, 0);
}

static const char *const options[] = {"topic", "local", "segment", "lag",
                                      "first", "modes", "every",   NULL};

const struct sim_load_kind sim_load_tier = {
    .name = "tier",
    .options = options,
    .size = sizeof(struct tierer),
    .start = start,
    .tick = tick,
};
