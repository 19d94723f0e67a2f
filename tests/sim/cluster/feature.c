/* A load: the level of a feature is raised, as an operator does it (KIP-584): again and again,
 * until the answer is that it is done. It may have been done before. With `flips-until`, it
 * is lowered and raised in turn until that time. */
#include "base/mem.h"
#include "tests/sim/cluster/load.h"

enum { VERSION = 1, TIMEOUT_MS = 5000, UPGRADE = 1, SAFE_DOWNGRADE = 2 };

struct raiser {
    struct sim_worker worker;
    bool *done; /* of all processes */
    bool lowers;
    bool flips; /* the request in flight is not the last */
};

static void rest(struct raiser *x)
{
    net_timer_set(&x->worker.timer, sim_load_draw_ms(&x->worker, "every", "20ms..200ms"));
}

static void on_raised(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)raw;
    struct raiser *x = arg;
    const struct wire_update_features_response *r = response;
    x->worker.call = NULL;
    *x->done = !x->flips && e == ERR_NONE && r->error_code == 0 && r->results_count == 1 &&
               r->results[0].error_code == 0;
    if (*x->done) {
        sim_tally(x->worker.client->world->report, "load features raised", 1);
    } else {
        rest(x);
    }
}

static void tick(void *arg)
{
    struct raiser *x = arg;
    const struct sim_load *load = x->worker.load;
    struct wire_update_features_request_feature_updates update;
    struct wire_update_features_request request;
    if (*x->done) {
        return;
    }
    wire_init(&wire_msg_update_features_request_feature_updates, &update);
    update.feature = slice_str(sim_load_str(load, "name", ""));
    update.max_version_level = (int16_t)sim_load_int(load, "level", 1);
    x->flips = sim_now_us(x->worker.client->world) < sim_load_int(load, "flips-until", 0) * 1000;
    x->lowers = x->flips && !x->lowers;
    update.max_version_level = x->lowers ? 0 : update.max_version_level;
    update.upgrade_type = x->lowers ? SAFE_DOWNGRADE : UPGRADE;
    wire_init(&wire_msg_update_features_request, &request);
    request.feature_updates = &update;
    request.feature_updates_count = 1;
    request.timeout_ms = TIMEOUT_MS;
    x->worker.call = sim_client_ask(
        sim_client_any(x->worker.client),
        &(struct sim_ask){WIRE_API_UPDATE_FEATURES, VERSION, &request, on_raised, x});
}

/* ---- life ---- */

static void start(struct sim_worker *w)
{
    struct raiser *x = (struct raiser *)w;
    if (w->load->memory == NULL) {
        w->load->memory = MEM_NEW(bool);
    }
    x->done = w->load->memory;
    rest(x);
}

static void check(const struct sim_load *load, const struct metadata_image *image)
{
    const char *name = sim_load_str(load, "name", "");
    const bool *done = load->memory;
    int64_t level = sim_load_int(load, "level", 1);
    if (done == NULL || !*done || metadata_feature_level(image, slice_str(name)) < level) {
        sim_fail(load->machine->world, "FeatureStays: a level was not raised, or is not there",
                 "%s", name);
    }
}

static const char *const options[] = {"name", "level", "every", "flips-until", NULL};

const struct sim_load_kind sim_load_feature = {
    .name = "feature",
    .options = options,
    .size = sizeof(struct raiser),
    .start = start,
    .tick = tick,
    .check = check,
};
