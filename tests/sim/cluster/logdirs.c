/* A load: replicas move between the log directories of their broker (KIP-113). A move to where the
 * replica is cancels the one under way. In the end no broker may have a future log. */
#include "tests/sim/cluster/load.h"

enum { ALTER_VERSION = 2, DESCRIBE_VERSION = 4, DIRS_MAX = 3, PARTITIONS_MAX = 64, AGAIN_MS = 500 };

struct mover {
    struct sim_worker worker;
    int32_t settled; /* brokers 1 to this one have said that nothing moves any more */
};

static void rest(struct mover *m)
{
    net_timer_set(&m->worker.timer, sim_load_draw_ms(&m->worker, "every", "200ms..2s"));
}

/* ---- moves ---- */

static void on_asked(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)raw;
    struct mover *m = arg;
    const struct wire_alter_replica_log_dirs_response *r = response;
    m->worker.call = NULL;
    if (e == ERR_NONE && r->results[0].partitions[0].error_code == 0) {
        sim_tally(m->worker.client->world->report, "load log directory moves", 1);
    }
    rest(m);
}

static const struct wire_metadata_response_topics *any_topic(struct sim_client *c)
{
    return c->metadata == NULL || c->metadata->topics_count == 0
               ? NULL
               : &c->metadata->topics[prng_below(&c->prng, (uint64_t)c->metadata->topics_count)];
}

static void move(struct mover *m)
{
    static const char *const paths[DIRS_MAX] = {"/data", "/data-2", "/data-3"};
    struct sim_client *c = m->worker.client;
    const char *whole_topic = sim_load_str(m->worker.load, "topic", NULL);
    const struct wire_metadata_response_topics *t =
        whole_topic != NULL ? sim_client_topic(c, whole_topic) : any_topic(c);
    if (t == NULL || t->partitions_count == 0) {
        rest(m);
        return;
    }
    int32_t first = (int32_t)prng_below(&c->prng, (uint64_t)t->partitions_count);
    int32_t count = whole_topic != NULL ? t->partitions_count : 1;
    int32_t indexes[PARTITIONS_MAX];
    ASSERT(count <= PARTITIONS_MAX);
    for (int32_t i = 0; i < count; i++) {
        indexes[i] = (first + i) % t->partitions_count;
    }
    struct wire_alter_replica_log_dirs_request_dirs_topics topic = {t->name, indexes, count};
    struct wire_alter_replica_log_dirs_request_dirs dir = {
        slice_str(paths[prng_below(&c->prng, DIRS_MAX)]), &topic, 1};
    struct wire_alter_replica_log_dirs_request request = {&dir, 1};
    m->worker.call =
        sim_client_ask(sim_client_any(c), &(struct sim_ask){WIRE_API_ALTER_REPLICA_LOG_DIRS,
                                                            ALTER_VERSION, &request, on_asked, m});
}

/* ---- the end ---- */

static bool has_future(const struct wire_describe_log_dirs_response_results *dir)
{
    for (int32_t t = 0; t < dir->topics_count; t++) {
        for (int32_t i = 0; i < dir->topics[t].partitions_count; i++) {
            if (dir->topics[t].partitions[i].is_future_key) {
                return true;
            }
        }
    }
    return false;
}

static void on_described(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)raw;
    struct mover *m = arg;
    const struct wire_describe_log_dirs_response *r = response;
    bool settled = e == ERR_NONE && r->error_code == 0;
    for (int32_t i = 0; settled && i < r->results_count; i++) {
        settled = !has_future(&r->results[i]);
    }
    m->worker.call = NULL;
    m->settled += settled;
    net_timer_set(&m->worker.timer, settled ? 0 : AGAIN_MS);
}

static bool is_idle(const struct sim_worker *w)
{
    return ((const struct mover *)w)->settled == w->client->world->scenario->brokers;
}

static void describe(struct mover *m)
{
    struct net_client *broker = sim_client_node(m->worker.client, m->settled + 1);
    struct wire_describe_log_dirs_request request = {.topics_count = -1};
    if (broker == NULL) {
        rest(m);
        return;
    }
    m->worker.call =
        sim_client_ask(broker, &(struct sim_ask){WIRE_API_DESCRIBE_LOG_DIRS, DESCRIBE_VERSION,
                                                 &request, on_described, m});
}

/* ---- life ---- */

static void tick(void *arg)
{
    struct mover *m = arg;
    if (!m->worker.client->world->quiet) {
        move(m);
    } else if (!is_idle(&m->worker)) {
        describe(m);
    }
}

static void start(struct sim_worker *w)
{
    rest((struct mover *)w);
}

static const char *const options[] = {"topic", "every", NULL};

const struct sim_load_kind sim_load_logdirs = {
    .name = "logdirs",
    .options = options,
    .size = sizeof(struct mover),
    .start = start,
    .tick = tick,
    .is_idle = is_idle,
};
