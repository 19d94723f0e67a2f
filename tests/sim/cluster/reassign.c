/* A load: replicas move (KIP-455), and some moves are called off. In the end none may be under way.
 */
#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"
#include "tests/sim/cluster/check/check.h"
#include "tests/sim/cluster/load.h"

enum { ALTER_VERSION = 0, LIST_VERSION = 0, TIMEOUT_MS = 5000, CANCEL_PERCENT = 15 };

struct mover {
    struct sim_worker worker;
    bool has_moved;
    bool none_left; /* as the controller said last, when all was quiet */
};

static void rest(struct mover *m)
{
    net_timer_set(&m->worker.timer, sim_load_draw_ms(&m->worker, "every", "500ms..5s"));
}

struct net_call *sim_ask_reassignment(struct net_client *to, const struct sim_reassignment *r,
                                      net_call_done *done, void *arg)
{
    struct wire_alter_partition_reassignments_request_topics_partitions partition = {
        r->partition, (int32_t *)r->replicas, r->count};
    struct wire_alter_partition_reassignments_request_topics topic = {slice_str(r->topic),
                                                                      &partition, 1};
    struct wire_alter_partition_reassignments_request request;
    wire_init(&wire_msg_alter_partition_reassignments_request, &request);
    request.timeout_ms = TIMEOUT_MS;
    request.topics = &topic;
    request.topics_count = 1;
    return sim_client_ask(to, &(struct sim_ask){WIRE_API_ALTER_PARTITION_REASSIGNMENTS,
                                                ALTER_VERSION, &request, done, arg});
}

/* ---- moves ---- */

static void on_asked(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)raw;
    struct mover *m = arg;
    const struct wire_alter_partition_reassignments_response *r = response;
    m->worker.call = NULL;
    if (e == ERR_NONE && r->error_code == 0 && r->responses_count == 1 &&
        r->responses[0].partitions[0].error_code == 0) {
        m->has_moved = true;
        sim_tally(m->worker.client->world->report, "load reassignments", 1);
    }
    rest(m);
}

/* The first `count` of all brokers, in a random order. */
static void draw_replicas(struct mover *m, int32_t *replicas, int32_t count)
{
    const struct wire_metadata_response *all = m->worker.client->metadata;
    int32_t ids[SIM_MACHINES_MAX];
    int32_t left = all->brokers_count < SIM_MACHINES_MAX ? all->brokers_count : SIM_MACHINES_MAX;
    for (int32_t i = 0; i < left; i++) {
        ids[i] = all->brokers[i].node_id;
    }
    for (int32_t i = 0; i < count; i++) {
        uint64_t at = prng_below(&m->worker.client->prng, (uint64_t)left);
        replicas[i] = ids[at];
        ids[at] = ids[--left];
    }
}

/* The one that the load names, or any. */
static const struct wire_metadata_response_topics *draw_topic(struct mover *m)
{
    const struct wire_metadata_response *all = m->worker.client->metadata;
    const char *name = sim_load_str(m->worker.load, "topic", "");
    for (int32_t i = 0; i < all->topics_count; i++) {
        if (slice_eq_str(all->topics[i].name, name)) {
            return &all->topics[i];
        }
    }
    return &all->topics[prng_below(&m->worker.client->prng, (uint64_t)all->topics_count)];
}

static void move(struct mover *m)
{
    struct sim_client *c = m->worker.client;
    const struct wire_metadata_response *all = c->metadata;
    int32_t replicas[SIM_MACHINES_MAX];
    char name[SIM_TOPIC_MAX];
    const char *to = sim_load_str(m->worker.load, "to", NULL);
    if (all == NULL || all->topics_count == 0 || (to != NULL && m->has_moved)) {
        rest(m);
        return;
    }
    const struct wire_metadata_response_topics *t = draw_topic(m);
    if (t->error_code != 0 || t->partitions_count == 0) {
        rest(m);
        return;
    }
    const struct wire_metadata_response_topics_partitions *p =
        &t->partitions[prng_below(&c->prng, (uint64_t)t->partitions_count)];
    bool cancel = to == NULL && prng_chance(&c->prng, CANCEL_PERCENT, 100);
    int32_t count = p->replica_nodes_count;
    if (to == NULL && (count == 0 || count > all->brokers_count)) {
        rest(m); /* with fewer, the only one that is left could lose its power next */
        return;
    }
    if (to == NULL) {
        draw_replicas(m, replicas, count);
    }
    for (count = to == NULL ? count : 0; to != NULL && *to != '\0'; count++) {
        char *end = NULL;
        replicas[count] = (int32_t)strtol(to, &end, 10);
        to = end + (*end == ',');
    }
    snprintf(name, sizeof name, "%.*s", SLICE_ARG(t->name));
    m->worker.call = sim_ask_reassignment(
        sim_client_any(c),
        &(struct sim_reassignment){name, p->partition_index, replicas, cancel ? -1 : count},
        on_asked, m);
}

/* ---- the end ---- */

/* X-OPERATOR: a move waits with its partition. */
static bool has_moves(struct sim_world *world,
                      const struct wire_list_partition_reassignments_response *r)
{
    for (int32_t t = 0; t < r->topics_count; t++) {
        const struct metadata_topic *topic =
            metadata_topic_by_name(sim_checks_image(world->checks), r->topics[t].name);
        for (int32_t i = 0; topic != NULL && i < r->topics[t].partitions_count; i++) {
            int32_t index = r->topics[t].partitions[i].partition_index;
            if (sim_check_standing(world->checks, topic->id, index) != CHECK_ABANDONED) {
                return true;
            }
        }
    }
    return false;
}

static void on_listed(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)raw;
    struct mover *m = arg;
    const struct wire_list_partition_reassignments_response *r = response;
    m->worker.call = NULL;
    if (e == ERR_NONE && r->error_code == 0) { /* else a broker cannot ask the controller now */
        m->none_left = !has_moves(m->worker.client->world, r);
    }
    rest(m);
}

static void list(struct mover *m)
{
    struct wire_list_partition_reassignments_request request;
    wire_init(&wire_msg_list_partition_reassignments_request, &request);
    request.timeout_ms = TIMEOUT_MS;
    request.topics_count = -1; /* all */
    m->worker.call = sim_client_ask(sim_client_any(m->worker.client),
                                    &(struct sim_ask){WIRE_API_LIST_PARTITION_REASSIGNMENTS,
                                                      LIST_VERSION, &request, on_listed, m});
}

static void tick(void *arg)
{
    struct mover *m = arg;
    if (m->worker.client->world->quiet) {
        list(m);
    } else {
        move(m);
    }
}

/* ---- life ---- */

static void start(struct sim_worker *w)
{
    rest((struct mover *)w);
}

static bool is_idle(const struct sim_worker *w)
{
    return ((const struct mover *)w)->none_left;
}

static const char *const options[] = {"topic", "to", "every", NULL};

const struct sim_load_kind sim_load_reassign = {
    .name = "reassign",
    .options = options,
    .size = sizeof(struct mover),
    .start = start,
    .tick = tick,
    .is_idle = is_idle,
};
