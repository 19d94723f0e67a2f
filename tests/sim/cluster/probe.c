/* A load that measures the cluster without a client's timeouts (check/progress.h).
 *
 * For each partition it writes a record with acks=all and reads it back, again and again. It takes
 * the leader from the committed metadata, which no real client can, and abandons a request when
 * that changes. It also keeps sending to former leaders, as a client with stale metadata does. */
#include "proto/kafka/batch.h"
#include "tests/sim/cluster/check/ledger.h"
#include "tests/sim/cluster/check/progress.h"
#include "tests/sim/cluster/load.h"

enum {
    PARTITIONS_MAX = 8,
    TICK_MS = 250,
    ROUND_MS = 1000,
    PRODUCE_VERSION = 9,
    FETCH_VERSION = 11,
    METADATA_VERSION = 12,
    PRODUCE_TIMEOUT_MS = 3000,
    PRODUCER_ID_FIRST = 1 << 30, /* no controller gets that far */
};

/* A connection with at most one request, so that no partition waits behind another. */
struct channel {
    const struct sim_machine *broker;
    struct net_client *net;
    struct net_call *call;
};

struct partition {
    struct sim_client *client;
    const char *topic;
    struct uuid topic_id;
    int32_t index;
    int log; /* in the ledger */
    int64_t producer_id;
    int32_t sequence;
    struct channel leader;
    struct channel deposed;
    size_t deposed_requests;

    /* Of the round: */
    bool is_open;
    int64_t begun_us;
    struct buf batch;
    int64_t value;
    int64_t offset; /* −1: not acknowledged yet */
};

struct probe {
    struct sim_worker worker;
    struct partition partitions[PARTITIONS_MAX];
    int32_t count;
    struct net_client *idle[SIM_MACHINES_MAX]; /* by broker id; connected only once */
    int64_t idle_since_us;
};

/* NULL closes it. */
static void connect_to(struct partition *p, struct channel *c, const struct sim_machine *broker)
{
    if (c->broker == broker) {
        return;
    }
    if (c->call != NULL) {
        net_call_cancel(c->call);
    }
    net_client_free(c->net);
    *c = (struct channel){.broker = broker};
    c->net = broker == NULL ? NULL : sim_client_dial(p->client, broker->node_id);
}

/* Returns the value of its one record. */
static int64_t build_batch(struct partition *p, bool is_idempotent, struct buf *out)
{
    struct wire_builder builder;
    struct wire_builder_options options = {WIRE_BUILDER_DEFAULTS};
    if (is_idempotent) {
        options.producer_id = p->producer_id;
        options.producer_epoch = 0;
        options.base_sequence = p->sequence++;
    }
    struct sim_record record = sim_ledger_send(p->client->world->ledger, p->log, -1);
    record.size = SIM_VALUE_MIN;
    record.timestamp = net_wall_ms(p->client->loop);
    wire_builder_init(&builder, &options, out);
    sim_record_add(&builder, &record);
    wire_builder_finish(&builder);
    return record.value;
}

static void produce(struct partition *p, struct channel *c, const struct buf *batch, int16_t acks,
                    net_call_done *done)
{
    struct wire_produce_request_topic_data_partition_data data = {p->index, buf_slice(batch)};
    struct wire_produce_request_topic_data topic = {
        .name = slice_str(p->topic), .partition_data = &data, .partition_data_count = 1};
    struct wire_produce_request request;
    wire_init(&wire_msg_produce_request, &request);
    request.acks = acks;
    request.timeout_ms = PRODUCE_TIMEOUT_MS;
    request.topic_data = &topic;
    request.topic_data_count = 1;
    c->call = sim_client_ask(
        c->net, &(struct sim_ask){WIRE_API_PRODUCE, PRODUCE_VERSION, &request, done, p});
}

/* ---- the leader: G-PROGRESS ---- */

static void on_fetched(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)raw;
    struct partition *p = arg;
    struct sim_world *world = p->client->world;
    const struct wire_fetch_response *r = response;
    p->leader.call = NULL;
    if (e != ERR_NONE || r->responses_count == 0 ||
        r->responses[0].partitions[0].records.len == 0) {
        return;
    }
    int64_t took_ms = (sim_now_us(world) - p->begun_us) / SIM_MS;
    if (took_ms > ROUND_MS) {
        sim_net_trace(world->net, "progress: %s-%d stalled for %" PRId64 " ms", p->topic, p->index,
                      took_ms);
    }
    sim_progress_check_probe(world, p->topic_id, p->index, p->begun_us);
    p->is_open = false;
}

static void fetch(struct partition *p)
{
    struct wire_fetch_request_topics_partitions wanted;
    wire_init(&wire_msg_fetch_request_topics_partitions, &wanted);
    wanted.partition = p->index;
    wanted.fetch_offset = p->offset;
    wanted.partition_max_bytes = (int32_t)p->batch.len;
    struct wire_fetch_request_topics topic = {
        .topic = slice_str(p->topic), .partitions = &wanted, .partitions_count = 1};
    struct wire_fetch_request request;
    wire_init(&wire_msg_fetch_request, &request);
    request.topics = &topic;
    request.topics_count = 1;
    p->leader.call = sim_client_ask(
        p->leader.net, &(struct sim_ask){WIRE_API_FETCH, FETCH_VERSION, &request, on_fetched, p});
}

static void on_produced(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)raw;
    struct partition *p = arg;
    const struct wire_produce_response *r = response;
    p->leader.call = NULL;
    if (e == ERR_NONE && r->responses[0].partition_responses[0].error_code == 0) {
        p->offset = r->responses[0].partition_responses[0].base_offset;
        sim_ledger_stored(p->client->world->ledger, p->value, p->offset);
        sim_ledger_settle(p->client->world->ledger, p->value, SIM_FATE_ACKED);
        fetch(p);
    }
}

static void probe_leader(struct partition *p, int32_t leader_id)
{
    struct sim_world *world = p->client->world;
    const struct sim_machine *leader = sim_machine_of_node(world, leader_id);
    if (p->is_open) {
        sim_progress_check_probe(world, p->topic_id, p->index, p->begun_us);
    } else if (sim_now_us(world) - p->begun_us >= ROUND_MS * SIM_MS) {
        p->is_open = true;
        p->begun_us = sim_now_us(world);
        p->offset = -1;
        p->batch.len = 0;
        p->value = build_batch(p, true, &p->batch);
    }
    connect_to(p, &p->leader, leader != NULL && !leader->misaddressed ? leader : NULL);
    if (!p->is_open || p->leader.net == NULL || p->leader.call != NULL) {
        return;
    }
    if (p->offset < 0) {
        produce(p, &p->leader, &p->batch, -1, on_produced);
    } else {
        fetch(p);
    }
}

/* ---- former leaders: G-DEPOSED ---- */

/* `wrong` NULL: the response was right, or there was none. */
static void judge_deposed(struct partition *p, const char *wrong)
{
    p->deposed.call = NULL;
    sim_tally(p->client->world->report, "progress requests to deposed leaders", 1);
    if (wrong != NULL && sim_progress_is_deposed(p->deposed.broker, p->topic_id, p->index)) {
        sim_fail(p->client->world, "DeposedLeaderRefuses: it still acts as the leader",
                 "%s, %s-%d: %s", p->deposed.broker->name, p->topic, p->index, wrong);
    }
}

static void on_refused(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)raw;
    const struct wire_produce_response *r = response;
    enum err code = e == ERR_NONE ? (enum err)r->responses[0].partition_responses[0].error_code : e;
    judge_deposed(arg, code == ERR_NONE                     ? "it acknowledges a record"
                       : err_class(code) != ERR_CLASS_RETRY ? err_name(code)
                                                            : NULL);
}

static void send_acks1(struct partition *p)
{
    struct buf batch = {0};
    build_batch(p, false, &batch);
    produce(p, &p->deposed, &batch, 1, on_refused);
    buf_fini(&batch);
}

/* Its log lacks the batches before this one, which would be a fatal error for the producer. */
static void send_retry(struct partition *p)
{
    produce(p, &p->deposed, &p->batch, -1, on_refused);
}

static void on_metadata(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)raw;
    struct partition *p = arg;
    const struct wire_metadata_response *r = response;
    bool names_itself = e == ERR_NONE && p->index < r->topics[0].partitions_count &&
                        r->topics[0].partitions[p->index].leader_id == p->deposed.broker->node_id;
    judge_deposed(p, names_itself ? "it names itself in Metadata" : NULL);
}

static void send_metadata(struct partition *p)
{
    struct wire_metadata_request_topics topic = {.name = slice_str(p->topic)};
    struct wire_metadata_request request = {.topics = &topic, .topics_count = 1};
    p->deposed.call =
        sim_client_ask(p->deposed.net, &(struct sim_ask){WIRE_API_METADATA, METADATA_VERSION,
                                                         &request, on_metadata, p});
}

/* Each request at once when a leader is deposed, and then one now and then. */
static void probe_deposed(struct partition *p)
{
    static void (*const requests[])(struct partition *) = {send_acks1, send_retry, send_metadata};
    struct sim_world *world = p->client->world;
    const struct sim_machine *deposed = NULL;
    for (int i = 0; i < world->count && deposed == NULL; i++) {
        if (sim_progress_is_deposed(&world->machines[i], p->topic_id, p->index)) {
            deposed = &world->machines[i];
        }
    }
    p->deposed_requests = deposed == p->deposed.broker ? p->deposed_requests : 0;
    connect_to(p, &p->deposed, deposed);
    if (deposed != NULL && p->deposed.call == NULL &&
        (p->deposed_requests < ARRAY_LEN(requests) ||
         prng_chance(&p->client->prng, TICK_MS, ROUND_MS))) {
        requests[p->deposed_requests++ % ARRAY_LEN(requests)](p);
    }
}

/* ---- the worker ---- */

static void add_partitions(struct probe *probe, const char *name,
                           const struct metadata_topic *topic)
{
    struct sim_client *client = probe->worker.client;
    ASSERT(topic->partition_count <= PARTITIONS_MAX);
    for (; probe->count < topic->partition_count; probe->count++) {
        probe->partitions[probe->count] = (struct partition){
            .client = client,
            .topic = name,
            .topic_id = topic->id,
            .index = probe->count,
            .log = sim_ledger_log(client->world->ledger, topic->id, name, probe->count),
            .producer_id = PRODUCER_ID_FIRST + probe->worker.load->number};
    }
}

static void ignore_response(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)arg;
    (void)e;
    (void)response;
    (void)raw;
}

static void watch_idle_connections(struct probe *probe)
{
    struct sim_client *client = probe->worker.client;
    for (int32_t id = 1; id <= client->world->scenario->brokers; id++) {
        if (probe->idle[id] == NULL) {
            probe->idle[id] = sim_client_dial(client, id);
            probe->idle_since_us = sim_now_us(client->world);
            struct wire_api_versions_request request = {0}; /* as every client begins */
            sim_client_ask(probe->idle[id], &(struct sim_ask){WIRE_API_API_VERSIONS, 0, &request,
                                                              ignore_response, NULL});
        } else if (net_client_is_open(probe->idle[id])) {
            sim_progress_check_connection(sim_machine_of_node(client->world, id), client->machine,
                                          probe->idle_since_us);
        }
    }
}

static void tick(void *arg)
{
    struct probe *probe = arg;
    const char *name = sim_load_str(probe->worker.load, "topic", "a");
    const struct metadata_topic *topic = sim_client_topic_committed(probe->worker.client, name);
    net_timer_set(&probe->worker.timer, TICK_MS);
    if (topic == NULL || probe->worker.client->world->quiet) {
        return;
    }
    add_partitions(probe, name, topic);
    watch_idle_connections(probe);
    for (int32_t i = 0; i < probe->count; i++) {
        probe_leader(&probe->partitions[i], metadata_partition(topic, i)->leader);
        probe_deposed(&probe->partitions[i]);
    }
}

static void start(struct sim_worker *w)
{
    net_timer_set(&w->timer, 0);
}

static bool is_idle(const struct sim_worker *w)
{
    const struct probe *probe = (const struct probe *)w;
    for (int32_t i = 0; i < probe->count; i++) {
        if (probe->partitions[i].leader.call != NULL || probe->partitions[i].deposed.call != NULL) {
            return false;
        }
    }
    return true;
}

static void fini(struct sim_worker *w)
{
    struct probe *probe = (struct probe *)w;
    for (int32_t i = 0; i < probe->count; i++) {
        struct partition *p = &probe->partitions[i];
        connect_to(p, &p->leader, NULL);
        connect_to(p, &p->deposed, NULL);
        buf_fini(&p->batch);
    }
    for (size_t i = 0; i < ARRAY_LEN(probe->idle); i++) {
        net_client_free(probe->idle[i]);
    }
}

static const char *const options[] = {"topic", NULL};

const struct sim_load_kind sim_load_probe = {
    .name = "probe",
    .options = options,
    .size = sizeof(struct probe),
    .start = start,
    .tick = tick,
    .is_idle = is_idle,
    .fini = fini,
};
