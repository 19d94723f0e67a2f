/* A load: fetches what committed pointers cover, at random offsets and in the end all of it. Unlike
 * other readers it goes on when a partition may have lost records (G-TIER-DURABLE). */
#include "proto/kafka/batch.h"
#include "tests/sim/cluster/check/check.h"
#include "tests/sim/cluster/load.h"

enum { VERSION = 12, PARTITIONS_MAX = 16, WAIT_MS = 500, BYTES_MAX = 4096 };

struct auditor {
    struct sim_worker worker;
    const char *topic;
    int64_t read_to[PARTITIONS_MAX]; /* in the last reads */
    /* Of the fetch in flight: */
    struct uuid topic_id;
    int32_t index;
    int64_t offset;
    int32_t broker;
};

static struct sim_world *world_of(const struct auditor *a)
{
    return a->worker.client->world;
}

static void bad(const struct auditor *a, const char *invariant, int64_t offset)
{
    sim_fail(world_of(a), invariant, "%s-%d at offset %" PRId64 " from broker %d", a->topic,
             a->index, offset, a->broker);
}

/* The pointer if the partition has a remote part and is served (X-OPERATOR), else NULL. */
static const struct metadata_remote *remote_part(const struct auditor *a, struct uuid topic_id,
                                                 int32_t index)
{
    struct sim_checks *checks = world_of(a)->checks;
    const struct metadata_remote *p = metadata_remote(sim_checks_image(checks), topic_id, index);
    bool is_served = sim_check_standing(checks, topic_id, index) != CHECK_ABANDONED;
    return p != NULL && metadata_remote_has_records(p) && is_served ? p : NULL;
}

/* Returns the offset behind the batches. */
static int64_t read_batches(const struct auditor *a, struct slice records)
{
    const struct check_partition *p =
        check_partition_find(world_of(a)->checks, a->topic_id, a->index);
    struct wire_batches it = wire_batches_of(records);
    struct wire_batch batch;
    int64_t next = a->offset;
    bool got;
    while (wire_batch_next(&it, &batch, &got) == ERR_NONE && got) {
        bool is_intact = wire_batch_check_crc(&batch) == ERR_NONE;
        if (!is_intact && sim_is_log_damaged(sim_machine_of_node(world_of(a), a->broker),
                                             slice_str(a->topic), a->index)) {
            break; /* X-DAMAGE */
        }
        if (!is_intact || batch.base_offset > next || !sim_check_fits_remote(p, &batch)) {
            bad(a, "RemoteIsServed: a fetch returns other records than were copied", next);
        }
        next = wire_batch_last_offset(&batch) + 1;
    }
    return next;
}

static void on_fetched(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)raw;
    struct auditor *a = arg;
    struct sim_world *world = world_of(a);
    const struct wire_fetch_response *r = response;
    const struct metadata_remote *remote = remote_part(a, a->topic_id, a->index);
    a->worker.call = NULL;
    net_timer_set(&a->worker.timer, sim_load_draw_ms(&a->worker, "every", "50ms..300ms"));
    if (e != ERR_NONE || r->responses_count == 0 || remote == NULL) {
        return;
    }
    const struct wire_fetch_response_responses_partitions *p = &r->responses[0].partitions[0];
    if (p->error_code == err_wire(ERR_OFFSET_OUT_OF_RANGE) && a->offset >= remote->start_offset) {
        bad(a, "RemoteIsServed: a copied offset is out of range", a->offset);
    }
    int64_t next = read_batches(a, p->records);
    if (next > a->offset) {
        bool is_lost = sim_check_standing(world->checks, a->topic_id, a->index) != CHECK_KEPT;
        sim_tally(world->report, is_lost ? "load audits after a loss" : "load audits", 1);
    }
    if (next > a->offset && world->phase == SIM_PHASE_READ) {
        a->read_to[a->index] = next;
        net_timer_set(&a->worker.timer, 0);
    }
}

static void fetch(struct auditor *a, const struct metadata_partition *state)
{
    struct net_client *broker = sim_client_node(a->worker.client, state->leader);
    if (broker == NULL) {
        return;
    }
    struct wire_fetch_request_topics_partitions partition;
    wire_init(&wire_msg_fetch_request_topics_partitions, &partition);
    partition.partition = a->index;
    partition.current_leader_epoch = state->leader_epoch;
    partition.fetch_offset = a->offset;
    partition.partition_max_bytes = BYTES_MAX;
    struct wire_fetch_request_topics topic = {
        .topic = slice_str(a->topic), .partitions = &partition, .partitions_count = 1};
    struct wire_fetch_request request;
    wire_init(&wire_msg_fetch_request, &request);
    request.max_wait_ms = WAIT_MS;
    request.min_bytes = 1;
    request.max_bytes = BYTES_MAX;
    request.session_epoch = -1;
    request.topics = &topic;
    request.topics_count = 1;
    a->broker = state->leader;
    a->worker.call =
        sim_client_ask(broker, &(struct sim_ask){WIRE_API_FETCH, VERSION, &request, on_fetched, a});
}

/* The first partition with remote records that the last reads lack; −1: there is none. */
static int32_t find_unread(const struct auditor *a, const struct metadata_topic *topic)
{
    for (int32_t i = 0; topic != NULL && i < topic->partition_count && i < PARTITIONS_MAX; i++) {
        const struct metadata_remote *remote = remote_part(a, topic->id, i);
        if (remote != NULL && a->read_to[i] < remote->end_offset) {
            return i;
        }
    }
    return -1;
}

static void tick(void *arg)
{
    struct auditor *a = arg;
    struct prng *prng = &a->worker.client->prng;
    const struct metadata_topic *topic = sim_client_topic_committed(a->worker.client, a->topic);
    bool is_last = world_of(a)->phase == SIM_PHASE_READ;
    if (topic != NULL) {
        a->topic_id = topic->id;
        a->index = is_last ? find_unread(a, topic)
                           : (int32_t)prng_below(prng, (uint64_t)topic->partition_count);
    }
    const struct metadata_remote *remote = remote_part(a, a->topic_id, a->index);
    if (topic != NULL && remote != NULL && metadata_partition(topic, a->index)->leader >= 0) {
        a->offset = is_last ? max_i64(remote->start_offset, a->read_to[a->index])
                            : prng_range(prng, remote->start_offset, remote->end_offset - 1);
        fetch(a, metadata_partition(topic, a->index));
    }
    if (a->worker.call == NULL) {
        net_timer_set(&a->worker.timer, WAIT_MS);
    }
}

static void start(struct sim_worker *w)
{
    ((struct auditor *)w)->topic = sim_load_str(w->load, "topic", "a");
    net_timer_set(&w->timer, WAIT_MS);
}

static bool is_idle(const struct sim_worker *w)
{
    const struct auditor *a = (const struct auditor *)w;
    return world_of(a)->phase != SIM_PHASE_READ ||
           find_unread(a, sim_client_topic_committed(w->client, a->topic)) < 0;
}

static const char *const options[] = {"topic", "every", NULL};

const struct sim_load_kind sim_load_audit = {
    .name = "audit",
    .options = options,
    .size = sizeof(struct auditor),
    .start = start,
    .tick = tick,
    .is_idle = is_idle,
};
