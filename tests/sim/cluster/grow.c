/* A load: adds partitions to a topic that other loads use. */
#include "tests/sim/cluster/check/check.h"
#include "tests/sim/cluster/check/commits.h"
#include "tests/sim/cluster/load.h"

enum { PAUSE_MS = 200, VERSION = 2, TIMEOUT_MS = 5000 };

static const struct metadata_topic *topic_of(const struct sim_worker *w)
{
    return metadata_topic_by_name(sim_checks_image(w->client->world->checks),
                                  slice_str(sim_load_str(w->load, "topic", "a")));
}

static bool is_idle(const struct sim_worker *w)
{
    const struct metadata_topic *topic = topic_of(w);
    return topic != NULL && topic->partition_count >= sim_load_int(w->load, "partitions", 2);
}

static void on_response(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)e;
    (void)response;
    (void)raw;
    struct sim_worker *w = arg;
    w->call = NULL;
    net_timer_set(&w->timer, PAUSE_MS);
}

static void tick(void *arg)
{
    struct sim_worker *w = arg;
    const struct metadata_topic *known = topic_of(w);
    if (known == NULL) {
        net_timer_set(&w->timer, PAUSE_MS);
    }
    if (known == NULL || is_idle(w)) {
        return;
    }
    struct wire_create_partitions_request_topics topic = {
        .name = known->name,
        .count = (int32_t)sim_load_int(w->load, "partitions", 2),
        .assignments_count = -1};
    struct wire_create_partitions_request request = {
        .topics = &topic, .topics_count = 1, .timeout_ms = TIMEOUT_MS};
    sim_commits_topic_grows(w->client->world->commits, known);
    w->call = sim_client_ask(
        sim_client_any(w->client),
        &(struct sim_ask){WIRE_API_CREATE_PARTITIONS, VERSION, &request, on_response, w});
}

static void start(struct sim_worker *w)
{
    net_timer_set(&w->timer, 0);
}

static const char *const options[] = {"topic", "partitions", NULL};

const struct sim_load_kind sim_load_grow = {
    .name = "grow",
    .options = options,
    .size = sizeof(struct sim_worker),
    .start = start,
    .tick = tick,
    .is_idle = is_idle,
};
