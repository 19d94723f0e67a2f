/* A load: a transactional producer. Each transaction writes to some partitions and is committed or
 * aborted; readers of committed records must see all of it or nothing.
 *
 * Of an aborted transaction the ledger says that its values were refused: who reads one breaks an
 * invariant. What became of a commit without an answer nobody knows; at the end it must have
 * happened everywhere or nowhere. */
#include <stdio.h>

#include "base/mem.h"
#include "tests/sim/cluster/check/ledger.h"
#include "tests/sim/cluster/load.h"
#include "proto/kafka/batch.h"

enum {
    PAUSE_MS = 100,
    TIMEOUT_MS = 8000, /* of a transaction */
    WRITES_MAX = 4,
    PARTITIONS_MAX = 16,
    FIND_VERSION = 3,
    INIT_VERSION = 4,
    KEY_TYPE_TRANSACTION = 1,
};

enum step { STEP_FIND, STEP_INIT, STEP_REST, STEP_ADD, STEP_WRITE, STEP_END };

/* The versions of the two protocols. */
static const struct {
    int16_t produce;
    int16_t end;
} versions[] = {{9, 1}, {12, 5}};

/* A transaction that was asked to commit, for the end of the run. */
struct past {
    int64_t values[WRITES_MAX];
    int count;
};

struct history {
    int count;
    int room;
    struct past items[];
};

struct txn_client {
    struct sim_worker worker;
    const char *topic;
    char id[32];
    bool v2;
    enum step step;
    int32_t coordinator;
    int64_t producer_id;
    int16_t epoch;
    int32_t sequences[PARTITIONS_MAX];
    /* The transaction that is open. */
    struct past now;
    int64_t offsets[WRITES_MAX];
    int32_t partitions[WRITES_MAX];
    int writes;
    int64_t time_ms; /* of the record that is being written */
    bool commit;
    bool asked;
    /* An EndTxn that comes again when the next transaction runs. */
    struct net_timer late;
    struct net_call *late_call;
    struct wire_end_txn_request late_request;
};

static void go_on(struct txn_client *t, enum step step, int64_t delay_ms)
{
    t->step = step;
    net_timer_set(&t->worker.timer, delay_ms);
}

static struct sim_ledger *ledger_of(const struct txn_client *t)
{
    return t->worker.client->world->ledger;
}

/* ---- the end of a transaction, one way or another ---- */

static void remember(struct txn_client *t)
{
    struct history *h = t->worker.load->memory;
    if (h == NULL || h->count == h->room) {
        int count = h == NULL ? 0 : h->count;
        int room = 2 * count + 64;
        h = mem_realloc(h, sizeof *h + (size_t)room * sizeof h->items[0]);
        h->count = count;
        h->room = room;
        t->worker.load->memory = h;
    }
    h->items[h->count++] = t->now;
}

static void refuse_all(struct txn_client *t)
{
    for (int i = 0; i < t->now.count; i++) {
        sim_ledger_refused(ledger_of(t), t->now.values[i]);
    }
}

/* The producer was fenced, or does not know where it is: it begins anew, which aborts what it left
 * open. */
static void begin_again(struct txn_client *t, enum err why)
{
    sim_net_trace(t->worker.client->world->net, "%s begins again: %s", t->id, err_name(why));
    if (t->step > STEP_REST && !t->asked) {
        refuse_all(t);
    }
    t->now.count = 0;
    go_on(t, STEP_FIND, PAUSE_MS);
}

static bool is_passing(enum err e)
{
    return e == ERR_CLOSED || e == ERR_TIMED_OUT || err_class(e) == ERR_CLASS_RETRY;
}

/* True: there is an answer to go on with. */
static bool is_good(struct txn_client *t, enum err e)
{
    t->worker.call = NULL;
    if (e == ERR_NONE) {
        return true;
    }
    if (is_passing(e)) {
        sim_net_trace(t->worker.client->world->net, "%s tries again: %s, step %d", t->id,
                      err_name(e), t->step);
        sim_client_refresh(t->worker.client);
        t->coordinator = -1;
        go_on(t, t->step, PAUSE_MS);
    } else {
        begin_again(t, e);
    }
    return false;
}

/* ---- the coordinator ---- */

static void on_found(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)raw;
    struct txn_client *t = arg;
    const struct wire_find_coordinator_response *r = response;
    t->worker.call = NULL;
    if (e == ERR_NONE && r->error_code == 0) {
        t->coordinator = r->node_id;
    }
    go_on(t, t->step, e == ERR_NONE && r->error_code == 0 ? 0 : PAUSE_MS);
}

/* NULL: it is being looked for, and the step is made again. */
static struct net_client *coordinator(struct txn_client *t)
{
    struct net_client *to =
        t->coordinator < 0 ? NULL : sim_client_node(t->worker.client, t->coordinator);
    if (to != NULL) {
        return to;
    }
    struct wire_find_coordinator_request request;
    wire_init(wire_request(WIRE_API_FIND_COORDINATOR), &request);
    request.key = slice_str(t->id);
    request.key_type = KEY_TYPE_TRANSACTION;
    t->worker.call = sim_client_ask(
        sim_client_any(t->worker.client),
        &(struct sim_ask){WIRE_API_FIND_COORDINATOR, FIND_VERSION, &request, on_found, t});
    return NULL;
}

static void find(struct txn_client *t)
{
    t->coordinator = -1;
    go_on(t, STEP_INIT, 0);
}

static void on_init(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)raw;
    struct txn_client *t = arg;
    const struct wire_init_producer_id_response *r = response;
    if (is_good(t, e == ERR_NONE ? (enum err)r->error_code : e)) {
        t->producer_id = r->producer_id;
        t->epoch = r->producer_epoch;
        memset(t->sequences, 0, sizeof t->sequences);
        go_on(t, STEP_REST, 0);
    }
}

static void init(struct txn_client *t)
{
    struct net_client *to = coordinator(t);
    if (to == NULL) {
        return;
    }
    struct wire_init_producer_id_request request;
    wire_init(wire_request(WIRE_API_INIT_PRODUCER_ID), &request);
    request.transactional_id = slice_str(t->id);
    request.transaction_timeout_ms = TIMEOUT_MS;
    t->worker.call = sim_client_ask(
        to, &(struct sim_ask){WIRE_API_INIT_PRODUCER_ID, INIT_VERSION, &request, on_init, t});
}

/* ---- writes ---- */

static void next_write(struct txn_client *t)
{
    struct sim_client *c = t->worker.client;
    const struct wire_metadata_response_topics *topic = sim_client_topic(c, t->topic);
    if (t->now.count == t->writes || topic == NULL || topic->error_code != 0) {
        go_on(t, STEP_END, 0);
        return;
    }
    int32_t count = (int32_t)min_i64(topic->partitions_count, PARTITIONS_MAX);
    int32_t partition = (int32_t)prng_below(&c->prng, (uint64_t)count);
    int log = sim_ledger_log(ledger_of(t), topic->topic_id, t->topic, partition);
    t->partitions[t->now.count] = partition;
    t->time_ms = net_wall_ms(c->loop);
    t->now.values[t->now.count++] = sim_ledger_send(ledger_of(t), log);
    go_on(t, t->v2 ? STEP_WRITE : STEP_ADD, 0);
}

static void rest(struct txn_client *t)
{
    struct sim_client *c = t->worker.client;
    const struct wire_metadata_response_topics *topic = sim_client_topic(c, t->topic);
    if (c->world->quiet || topic == NULL || topic->error_code != 0) {
        go_on(t, STEP_REST, PAUSE_MS);
        return;
    }
    t->now.count = 0;
    t->writes = (int)prng_range(&c->prng, 1, WRITES_MAX);
    t->commit = !prng_chance(&c->prng, 1, 4);
    t->asked = false;
    next_write(t);
}

static void on_added(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)raw;
    struct txn_client *t = arg;
    const struct wire_add_partitions_to_txn_response *r = response;
    if (is_good(t, e != ERR_NONE ? e
                                 : (enum err)r->results_by_topic_v3_and_below[0]
                                       .results_by_partition[0]
                                       .partition_error_code)) {
        go_on(t, STEP_WRITE, 0);
    }
}

static void add(struct txn_client *t)
{
    struct net_client *to = coordinator(t);
    if (to == NULL) {
        return;
    }
    struct wire_add_partitions_to_txn_request_v3_and_below_topics topic = {
        slice_str(t->topic), &t->partitions[t->now.count - 1], 1};
    struct wire_add_partitions_to_txn_request request;
    wire_init(wire_request(WIRE_API_ADD_PARTITIONS_TO_TXN), &request);
    request.v3_and_below_transactional_id = slice_str(t->id);
    request.v3_and_below_producer_id = t->producer_id;
    request.v3_and_below_producer_epoch = t->epoch;
    request.v3_and_below_topics = &topic;
    request.v3_and_below_topics_count = 1;
    t->worker.call = sim_client_ask(
        to, &(struct sim_ask){WIRE_API_ADD_PARTITIONS_TO_TXN, 3, &request, on_added, t});
}

static void on_written(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)raw;
    struct txn_client *t = arg;
    const struct wire_produce_response *r = response;
    int last = t->now.count - 1;
    const struct wire_produce_response_responses_partition_responses *answer =
        e == ERR_NONE ? &r->responses[0].partition_responses[0] : NULL;
    if (is_good(t, e == ERR_NONE ? (enum err)answer->error_code : e)) {
        t->offsets[last] = answer->base_offset;
        t->sequences[t->partitions[last]]++;
        next_write(t);
    }
}

static void encode(const struct txn_client *t, struct buf *out)
{
    int last = t->now.count - 1;
    struct buf value = {0};
    struct wire_builder builder;
    struct wire_builder_options options = {WIRE_BUILDER_DEFAULTS,
                                           .attributes = WIRE_BATCH_TRANSACTIONAL};
    options.producer_id = t->producer_id;
    options.producer_epoch = t->epoch;
    options.base_sequence = t->sequences[t->partitions[last]];
    wire_builder_init(&builder, &options, out);
    sim_value_encode(t->now.values[last], SIM_VALUE_MIN, &value);
    wire_builder_add(&builder,
                     &(struct wire_record){.timestamp = t->time_ms, .value = buf_slice(&value)});
    wire_builder_finish(&builder);
    buf_fini(&value);
}

static void write_record(struct txn_client *t)
{
    struct sim_leader leader;
    int32_t partition = t->partitions[t->now.count - 1];
    if (!sim_client_leader(t->worker.client, t->topic, partition, &leader)) {
        go_on(t, STEP_WRITE, PAUSE_MS);
        return;
    }
    struct buf records = {0};
    encode(t, &records);
    struct wire_produce_request_topic_data_partition_data data = {partition, buf_slice(&records)};
    struct wire_produce_request_topic_data topic = {
        .name = slice_str(t->topic), .partition_data = &data, .partition_data_count = 1};
    struct wire_produce_request request;
    wire_init(wire_request(WIRE_API_PRODUCE), &request);
    request.transactional_id = slice_str(t->id);
    request.acks = -1;
    request.timeout_ms = SIM_CALL_MS / 2;
    request.topic_data = &topic;
    request.topic_data_count = 1;
    t->worker.call =
        sim_client_ask(leader.net, &(struct sim_ask){WIRE_API_PRODUCE, versions[t->v2].produce,
                                                     &request, on_written, t});
    buf_fini(&records);
}

/* ---- the end ---- */

static void on_late(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)e;
    (void)response;
    (void)raw;
    ((struct txn_client *)arg)->late_call = NULL;
}

static void send_late(void *arg)
{
    struct txn_client *t = arg;
    struct net_client *to =
        t->coordinator < 0 ? NULL : sim_client_node(t->worker.client, t->coordinator);
    if (to != NULL && t->late_call == NULL) {
        sim_tally(t->worker.client->world->report, "load txn ended again late", 1);
        t->late_call = sim_client_ask(
            to, &(struct sim_ask){WIRE_API_END_TXN, versions[1].end, &t->late_request, on_late, t});
    }
}

static void on_ended(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)raw;
    struct txn_client *t = arg;
    const struct wire_end_txn_response *r = response;
    if (!is_good(t, e == ERR_NONE ? (enum err)r->error_code : e)) {
        return;
    }
    for (int i = 0; t->commit && i < t->now.count; i++) {
        sim_ledger_acked(ledger_of(t), t->now.values[i], t->offsets[i]);
    }
    sim_tally(t->worker.client->world->report,
              t->commit ? "load txn committed" : "load txn aborted", 1);
    t->now.count = 0;
    if (t->v2) {
        t->producer_id = r->producer_id;
        t->epoch = r->producer_epoch;
        memset(t->sequences, 0, sizeof t->sequences);
    }
    go_on(t, STEP_REST, sim_load_draw_ms(&t->worker, "every", "20ms..500ms"));
}

static void end(struct txn_client *t)
{
    struct net_client *to = coordinator(t);
    if (to == NULL) {
        return;
    }
    struct wire_end_txn_request request = {.transactional_id = slice_str(t->id),
                                           .producer_id = t->producer_id,
                                           .producer_epoch = t->epoch,
                                           .committed = t->commit};
    if (!t->asked && t->commit) {
        remember(t);
    } else if (!t->asked) {
        refuse_all(t);
    }
    t->asked = true;
    if (t->v2 && !net_timer_is_set(&t->late) &&
        prng_chance(&t->worker.client->prng, (uint64_t)sim_load_int(t->worker.load, "late", 10),
                    100)) {
        t->late_request = request;
        net_timer_set(&t->late, prng_range(&t->worker.client->prng, 10, 10000));
    }
    t->worker.call = sim_client_ask(
        to, &(struct sim_ask){WIRE_API_END_TXN, versions[t->v2].end, &request, on_ended, t});
}

/* ---- life ---- */

static void run_step(void *arg)
{
    static void (*const steps[])(struct txn_client *) = {
        [STEP_FIND] = find, [STEP_INIT] = init,          [STEP_REST] = rest,
        [STEP_ADD] = add,   [STEP_WRITE] = write_record, [STEP_END] = end,
    };
    struct txn_client *t = arg;
    steps[t->step](t);
}

static void start(struct sim_worker *w)
{
    struct txn_client *t = (struct txn_client *)w;
    t->topic = sim_load_str(w->load, "topic", "a");
    t->v2 = sim_load_int(w->load, "protocol", prng_range(&w->client->prng, 1, 2)) == 2;
    snprintf(t->id, sizeof t->id, "txn-%d", w->load->number);
    net_timer_init(&t->late, w->client->loop, send_late, t);
    go_on(t, STEP_FIND, 0);
}

static bool is_idle(const struct sim_worker *w)
{
    const struct txn_client *t = (const struct txn_client *)w;
    return t->step == STEP_REST && !net_timer_is_set(&t->late);
}

static void fini(struct sim_worker *w)
{
    struct txn_client *t = (struct txn_client *)w;
    net_timer_stop(&t->late);
    if (t->late_call != NULL) {
        net_call_cancel(t->late_call);
    }
}

static void check(const struct sim_load *load, const struct metadata_image *image)
{
    (void)image;
    const struct history *h = load->memory;
    const struct sim_world *world = load->machine->world;
    for (int i = 0; h != NULL && i < h->count; i++) {
        int read = 0;
        for (int k = 0; k < h->items[i].count; k++) {
            read += sim_ledger_was_read(world->ledger, h->items[i].values[k]);
        }
        if (read != 0 && read != h->items[i].count) {
            sim_fail(load->machine->world, "Atomicity: a part of a transaction is there",
                     "value %" PRId64 ": %d of %d", h->items[i].values[0], read, h->items[i].count);
        }
    }
}

static const char *const options[] = {"topic", "every", "protocol", "late", NULL};

const struct sim_load_kind sim_load_txn = {
    .name = "txn",
    .writes = SIM_WRITES_TXNS,
    .options = options,
    .size = sizeof(struct txn_client),
    .start = start,
    .tick = run_step,
    .is_idle = is_idle,
    .fini = fini,
    .check = check,
};
