/* A load: changes a setting of a topic or of the cluster, again and again. */
#include "tests/sim/cluster/load.h"

enum { VERSION = 1, CONFIG_SET = 0 };

static void rest(struct sim_worker *w)
{
    net_timer_set(&w->timer, sim_load_draw_ms(w, "every", "500ms..4s"));
}

static bool waits_for_healing(const struct sim_worker *w)
{
    return sim_load_int(w->load, "healed", 0) != 0;
}

static void on_altered(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)raw;
    struct sim_worker *w = arg;
    const struct wire_incremental_alter_configs_response *r = response;
    w->call = NULL;
    if (e == ERR_NONE && r->responses[0].error_code == ERR_INVALID_CONFIG) {
        sim_fail(w->client->world, "Scenario: a setting is refused", "%.*s",
                 SLICE_ARG(r->responses[0].error_message));
    }
    bool is_changed = e == ERR_NONE && r->responses[0].error_code == ERR_NONE;
    sim_tally(w->client->world->report, "load settings changed", is_changed);
    if (!is_changed || !waits_for_healing(w)) {
        rest(w);
    }
}

/* One of A|B|…, each as likely as the others. */
static struct slice choose(struct prng *prng, const char *values)
{
    struct slice chosen = slice_str("");
    for (uint64_t count = 1; *values != '\0'; count++) {
        size_t len = strcspn(values, "|");
        chosen = prng_chance(prng, 1, count) ? slice_of(values, len) : chosen;
        values += len + (values[len] == '|' ? 1 : 0);
    }
    return chosen;
}

static void tick(void *arg)
{
    struct sim_worker *w = arg;
    const struct sim_world *world = w->client->world;
    if (waits_for_healing(w) && !world->quiet) {
        rest(w);
        return;
    }
    if ((world->quiet && !waits_for_healing(w)) ||
        sim_now_us(world) / SIM_MS > sim_load_int(w->load, "until", INT64_MAX)) {
        return;
    }
    const char *topic = sim_load_str(w->load, "topic", "");
    struct wire_incremental_alter_configs_request_resources_configs config = {
        slice_str(sim_load_str(w->load, "name", "")), CONFIG_SET,
        choose(&w->client->prng, sim_load_str(w->load, "values", ""))};
    struct wire_incremental_alter_configs_request_resources resource = {
        *topic == '\0' ? METADATA_CONFIG_BROKER : METADATA_CONFIG_TOPIC, slice_str(topic), &config,
        1};
    struct wire_incremental_alter_configs_request request;
    wire_init(&wire_msg_incremental_alter_configs_request, &request);
    request.resources = &resource;
    request.resources_count = 1;
    w->call = sim_client_ask(
        sim_client_any(w->client),
        &(struct sim_ask){WIRE_API_INCREMENTAL_ALTER_CONFIGS, VERSION, &request, on_altered, w});
}

static const char *const options[] = {"topic", "name", "values", "every", "until", "healed", NULL};

const struct sim_load_kind sim_load_config = {
    .name = "config",
    .options = options,
    .size = sizeof(struct sim_worker),
    .start = rest,
    .tick = tick,
};
