/* A load: a producer with acks=1 and without idempotence. It sends one record at a time, once. */
#include "broker/partition/partition.h"
#include "proto/kafka/batch.h"
#include "tests/sim/cluster/check/ledger.h"
#include "tests/sim/cluster/load.h"

enum { VERSION = 9, TIMEOUT_MS = 3000 };

struct sender {
    struct sim_worker worker;
    const char *topic;
    /* Of the record in flight: */
    struct uuid topic_id;
    int32_t index;
    int64_t value;
    const struct sim_machine *leader;
    int32_t epoch; /* in which that broker led when the record was sent */
};

/* −1: the broker does not take itself for the leader. */
static int32_t leader_epoch(const struct sender *s)
{
    struct broker_server_partition view;
    bool leads = s->leader->broker != NULL &&
                 broker_server_partition_find(s->leader->broker, s->topic_id, s->index, &view) &&
                 view.state->state.leader == s->leader->node_id;
    return leads ? view.state->state.leader_epoch : -1;
}

static void rest(struct sender *s)
{
    net_timer_set(&s->worker.timer, sim_load_draw_ms(&s->worker, "every", "20ms..200ms"));
}

static void on_produced(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)raw;
    struct sender *s = arg;
    struct sim_world *world = s->worker.client->world;
    const struct wire_produce_response *r = response;
    s->worker.call = NULL;
    if (e != ERR_NONE || r->responses[0].partition_responses[0].error_code != 0) {
        sim_client_refresh(s->worker.client);
    } else if (s->epoch >= 0 && leader_epoch(s) == s->epoch) {
        sim_ledger_stored_by_leader(world->ledger, s->value,
                                    r->responses[0].partition_responses[0].base_offset, s->epoch);
    }
    rest(s);
}

static void send_record(struct sender *s, const struct sim_leader *leader)
{
    struct sim_client *c = s->worker.client;
    int log = sim_ledger_log(c->world->ledger, s->topic_id, s->topic, s->index);
    struct sim_record record = sim_ledger_send(c->world->ledger, log, -1);
    record.size = SIM_VALUE_MIN;
    record.timestamp = net_wall_ms(c->loop);
    s->value = record.value;
    s->leader = sim_machine_of_node(c->world, leader->id);
    s->epoch = leader_epoch(s);

    struct buf bytes = {0};
    struct wire_builder builder;
    const struct wire_builder_options options = {WIRE_BUILDER_DEFAULTS};
    wire_builder_init(&builder, &options, &bytes);
    sim_record_add(&builder, &record);
    struct wire_produce_request_topic_data_partition_data data = {s->index,
                                                                  wire_builder_finish(&builder)};
    struct wire_produce_request_topic_data topic = {
        .name = slice_str(s->topic), .partition_data = &data, .partition_data_count = 1};
    struct wire_produce_request request;
    wire_init(&wire_msg_produce_request, &request);
    request.acks = 1;
    request.timeout_ms = TIMEOUT_MS;
    request.topic_data = &topic;
    request.topic_data_count = 1;
    s->worker.call = sim_client_ask(
        leader->net, &(struct sim_ask){WIRE_API_PRODUCE, VERSION, &request, on_produced, s});
    buf_fini(&bytes);
}

static void tick(void *arg)
{
    struct sender *s = arg;
    struct sim_client *c = s->worker.client;
    const struct wire_metadata_response_topics *t = sim_client_topic(c, s->topic);
    struct sim_leader leader;
    if (c->world->quiet ||
        sim_now_us(c->world) / SIM_MS > sim_load_int(s->worker.load, "until", INT64_MAX)) {
        return;
    }
    if (t != NULL && t->error_code == 0 && t->partitions_count > 0) {
        s->topic_id = t->topic_id;
        s->index = (int32_t)prng_below(&c->prng, (uint64_t)t->partitions_count);
        if (sim_client_leader(c, s->topic, s->index, &leader)) {
            send_record(s, &leader);
            return;
        }
    }
    sim_client_refresh(c);
    rest(s);
}

static void start(struct sim_worker *w)
{
    struct sender *s = (struct sender *)w;
    s->topic = sim_load_str(w->load, "topic", "a");
    rest(s);
}

static const char *const options[] = {"topic", "every", "until", NULL};

const struct sim_load_kind sim_load_acks1 = {
    .name = "acks1",
    .options = options,
    .size = sizeof(struct sender),
    .start = start,
    .tick = tick,
};
