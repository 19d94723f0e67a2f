/* A load: an idempotent producer with acks=all and several batches in flight.
 *
 * Batches of a partition are sent in order. When one of them is not answered well, nothing more is
 * sent until all that is in flight has been answered or given up; then the batches are sent again
 * from the first, with the sequence numbers that they have: the broker knows those it has. */
#include "tests/sim/cluster/check/ledger.h"
#include "tests/sim/cluster/check/progress.h"
#include "tests/sim/cluster/library.h"

#include "base/list.h"
#include "base/mem.h"
#include "proto/kafka/batch.h"

enum {
    IN_FLIGHT_MAX = 5, /* of one partition, as the broker remembers five batches */
    QUEUE_MAX = 10,
    PARTITIONS_MAX = 16,
    BATCH_RECORDS_MAX = 64,
    PRODUCE_TIMEOUT_MS = 3000,
    BACKOFF_MS = 100,
    LARGE_HALVINGS = 4,
    VERSION_MIN = 8, /* X-FORGOTTEN-PRODUCER: below it, an unknown client may overtake itself */
    VERSION_BY_ID = 13,
    BATCH_EPOCH_AT = 51,
    BATCH_SEQUENCE_AT = 53,
};

struct batch {
    struct list link; /* in partition->batches, in order */
    struct partition *partition;
    struct net_call *call; /* NULL: not in flight */
    int64_t first_value;
    int32_t count;
    int32_t sequence;
    int64_t number;       /* of the batch, in its partition */
    struct buf bytes;     /* the same each time that it is sent */
    bool failed;          /* an attempt has */
    int32_t sent_to;      /* the broker of the last attempt */
    int32_t leader_epoch; /* of that broker, as the client knew it */
    bool overtakes; /* that attempt was made while an earlier batch was in flight to another */
};

struct partition {
    struct producer *producer;
    int32_t index;
    int log; /* in the ledger */
    struct list batches;
    int queued;
    int in_flight;
    bool draining; /* one failed: no more until nothing is in flight */
    bool written;  /* a batch was acknowledged, ever */
    int16_t epoch;
    int32_t next_sequence;
    int64_t next_number;
    int64_t last_value;  /* that was sent in this epoch; −1: none */
    int64_t acked_value; /* the last one of the batches that are done with; −1: none */
    bool rewound;        /* the leader may have stored an old batch again, and go on from there */
    bool timed_out;      /* a batch since the last drain has, perhaps before it was sent */
    bool abandoned;      /* an attempt of this epoch got no response, and may still arrive */
    struct net_timer retry;
};

struct producer {
    struct sim_worker worker;
    struct sim_library *library;
    bool renumbers; /* it sends nothing until all batches in flight have come back */
    const char *topic;
    int16_t version;
    struct uuid topic_id;
    int64_t producer_id; /* −1: not known yet */
    bool last;           /* the write after the faults */
    struct partition partitions[PARTITIONS_MAX];
    int partition_count;
};

static void send_more(struct partition *p);
static void retry(void *arg);

/* ---- life ---- */

static void start(struct sim_worker *w)
{
    struct producer *p = (struct producer *)w;
    p->topic = sim_load_str(w->load, "topic", "a");
    p->version = (int16_t)prng_range(&w->client->prng, VERSION_MIN, VERSION_BY_ID);
    p->library = sim_library_new(w);
    p->producer_id = -1;
    p->last = sim_load_int(w->load, "last", 0) == 1;
    net_timer_set(&w->timer, sim_load_draw_ms(w, "every", "20ms..200ms"));
}

static void free_batch(struct batch *b)
{
    if (b->call != NULL) {
        net_call_cancel(b->call);
    }
    b->partition->queued--;
    list_remove(&b->link);
    buf_fini(&b->bytes);
    mem_free(b);
}

static struct sim_ledger *ledger_of(const struct partition *p)
{
    return p->producer->worker.client->world->ledger;
}

static enum check_standing standing_of(const struct partition *p)
{
    const struct producer *producer = p->producer;
    return sim_check_standing(producer->worker.client->world->checks, producer->topic_id, p->index);
}

/* X-OPERATOR, X-DELETED */
static bool is_left_alone(const struct partition *p)
{
    return standing_of(p) == CHECK_ABANDONED;
}

/* A partition that has lost records gets only retries, and the last write (G-WRITABLE). */
static bool takes_new_batches(const struct partition *p)
{
    return standing_of(p) == CHECK_KEPT || (standing_of(p) == CHECK_LOST && p->producer->last);
}

/* Nobody will know what became of them (X-UNKNOWN). */
static void drop_batches(struct partition *p)
{
    LIST_EACH(at, &p->batches)
    {
        free_batch(LIST_ENTRY(at, struct batch, link));
    }
    p->in_flight = 0;
    p->draining = false;
}

static void fini(struct sim_worker *w)
{
    struct producer *p = (struct producer *)w;
    for (int i = 0; i < p->partition_count; i++) {
        net_timer_stop(&p->partitions[i].retry);
        drop_batches(&p->partitions[i]);
    }
    sim_library_free(p->library);
}

static bool is_idle(const struct sim_worker *w)
{
    const struct producer *p = (const struct producer *)w;
    for (int i = 0; i < p->partition_count; i++) {
        const struct partition *part = &p->partitions[i];
        bool owes = part->queued > 0 || (p->last && !part->written);
        if (owes && !is_left_alone(part)) {
            return false;
        }
    }
    const struct metadata_topic *topic = sim_client_topic_committed(w->client, p->topic);
    return !p->last || topic == NULL ||
           p->partition_count >= min_i64(topic->partition_count, PARTITIONS_MAX);
}

/* ---- who and where ---- */

static void on_producer_id(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)raw;
    struct producer *p = arg;
    const struct wire_init_producer_id_response *r = response;
    p->worker.call = NULL;
    if (e == ERR_NONE && r->error_code == 0) {
        p->producer_id = r->producer_id;
        sim_net_trace(p->worker.client->world->net, "producer id %" PRId64, p->producer_id);
    }
}

static void ask_producer_id(struct producer *p)
{
    struct wire_init_producer_id_request request;
    wire_init(&wire_msg_init_producer_id_request, &request);
    request.transactional_id = SLICE_NULL;
    request.transaction_timeout_ms = 60000;
    p->worker.call = sim_client_ask(
        sim_client_any(p->worker.client),
        &(struct sim_ask){WIRE_API_INIT_PRODUCER_ID, 4, &request, on_producer_id, p});
}

/* Partitions may grow. A topic of another id is another topic: this one is gone. */
static bool learn_topic(struct producer *p)
{
    struct sim_client *c = p->worker.client;
    const struct wire_metadata_response_topics *t = sim_client_topic(c, p->topic);
    const struct metadata_topic *now = sim_client_topic_committed(c, p->topic);
    if (t == NULL || t->error_code != 0 ||
        (p->last && (now == NULL || !uuid_eq(now->id, t->topic_id)))) {
        sim_client_refresh(c);
        return p->partition_count > 0;
    }
    if (p->partition_count == 0) {
        p->topic_id = t->topic_id;
    }
    if (!uuid_eq(p->topic_id, t->topic_id)) {
        return false;
    }
    while (p->partition_count < t->partitions_count && p->partition_count < PARTITIONS_MAX) {
        struct partition *part = &p->partitions[p->partition_count];
        *part = (struct partition){
            .producer = p, .index = p->partition_count++, .last_value = -1, .acked_value = -1};
        part->log = sim_ledger_log(c->world->ledger, p->topic_id, p->topic, part->index);
        list_init(&part->batches);
        net_timer_init(&part->retry, c->loop, retry, part);
    }
    return true;
}

/* ---- batches ---- */

static enum wire_compression draw_codec(struct producer *p)
{
    enum wire_compression codec;
    return wire_compression_parse(slice_str(sim_load_str(p->worker.load, "codec", "none")), &codec)
               ? codec
               : (enum wire_compression)prng_range(&p->worker.client->prng, WIRE_COMPRESSION_NONE,
                                                   WIRE_COMPRESSION_ZSTD);
}

/* How many records the next batch has, and how large they are. */
static int32_t draw_shape(struct producer *p, size_t *size)
{
    struct prng *prng = &p->worker.client->prng;
    int64_t large = sim_load_int(p->worker.load, "large", 0);
    if (large > 0) {
        int64_t top = large >> prng_below(prng, LARGE_HALVINGS);
        *size = (size_t)prng_range(prng, top / 2, top);
        sim_tally(p->worker.client->world->report, "load large records", 1);
        return 1;
    }
    *size = (size_t)sim_load_int(p->worker.load, "size", SIM_VALUE_MIN);
    int64_t count_max = sim_load_int(p->worker.load, "batch", 4);
    return (int32_t)prng_range(prng, 1, min_i64(max_i64(count_max, 1), BATCH_RECORDS_MAX));
}

static void add_batch(struct partition *p)
{
    struct producer *producer = p->producer;
    struct batch *b = MEM_NEW(struct batch);
    size_t size;
    b->partition = p;
    b->count = draw_shape(producer, &size);
    b->sequence = p->next_sequence;
    p->next_sequence += b->count;
    b->number = p->next_number++;

    struct wire_builder builder;
    struct wire_builder_options options = {WIRE_BUILDER_DEFAULTS};
    options.producer_id = producer->producer_id;
    options.producer_epoch = p->epoch;
    options.base_sequence = b->sequence;
    options.compression = draw_codec(producer);
    wire_builder_init(&builder, &options, &b->bytes);
    bool timestamps = sim_load_int(producer->worker.load, "timestamps", 1) == 1;
    for (int32_t i = 0; i < b->count; i++) {
        struct sim_record record = sim_ledger_send(ledger_of(p), p->log, p->last_value);
        record.size = size;
        record.timestamp = timestamps ? net_wall_ms(producer->worker.client->loop) : -1;
        sim_record_add(&builder, &record);
        p->last_value = record.value;
    }
    wire_builder_finish(&builder);
    b->first_value = p->last_value - b->count + 1;
    list_add_tail(&p->batches, &b->link);
    p->queued++;
}

static bool is_first(const struct batch *b)
{
    return b->partition->batches.next == &b->link;
}

/* The producer reports the batches before this one as delivered, without offsets. */
static void ack_implicitly(struct batch *b)
{
    struct partition *p = b->partition;
    while (!is_first(b)) {
        struct batch *first = LIST_ENTRY(p->batches.next, struct batch, link);
        ASSERT(first->call == NULL);
        for (int32_t i = 0; i < first->count; i++) {
            sim_ledger_settle(ledger_of(p), first->first_value + i, SIM_FATE_ACKED);
        }
        free_batch(first);
    }
}

static void batch_acked(struct batch *b, int64_t base_offset)
{
    struct partition *p = b->partition;
    p->written = true;
    sim_progress_note_client(p->producer->worker.client->world, "produce", p->producer->topic,
                             p->index);
    if (b->failed && standing_of(p) == CHECK_LOST) {
        sim_tally(p->producer->worker.client->world->report, "load retries after a loss", 1);
    }
    p->rewound =
        b->failed && (p->rewound || sim_ledger_may_be_forgotten(ledger_of(p), b->first_value));
    if (sim_library_has(p->producer->library, SIM_HABIT_ACKS_IMPLICITLY)) {
        ack_implicitly(b);
    }
    if (is_first(b)) {
        p->acked_value = b->first_value + b->count - 1;
    }
    for (int32_t i = 0; i < b->count; i++) {
        sim_ledger_stored(ledger_of(p), b->first_value + i, base_offset < 0 ? -1 : base_offset + i);
        sim_ledger_settle(ledger_of(p), b->first_value + i, SIM_FATE_ACKED);
    }
    free_batch(b);
}

/* The first batch that is not acknowledged must be the next one for the leader (G-ORDER). It may
 * not be if the leader had forgotten the producer (X-FORGOTTEN-PRODUCER), and has stored a retry or
 * an abandoned attempt of an earlier batch again, or if it is itself a forgotten batch's retry. */
static bool may_be_out_of_order(const struct batch *b)
{
    const struct partition *p = b->partition;
    return p->rewound || (b->failed && sim_ledger_may_be_forgotten(ledger_of(p), b->first_value)) ||
           (p->abandoned && p->acked_value >= 0 &&
            sim_ledger_may_be_forgotten(ledger_of(p), p->acked_value));
}

static bool may_follow_lost_batch(const struct batch *b)
{
    const struct partition *p = b->partition;
    struct sim_machine *leader = sim_machine_of_node(p->producer->worker.client->world, b->sent_to);
    const struct check_partition *known = sim_ledger_partition(ledger_of(p), p->log);
    struct sim_next_batch next = {p->producer->producer_id, p->epoch, b->sequence, b->leader_epoch};
    return sim_check_may_lack_predecessor(leader, known, &next) ||
           sim_check_knows_by_old_batch(leader, known, next.producer_id);
}

/* As clients do after an error in the sequence (KIP-360). */
static void bump_epoch(struct partition *p)
{
    sim_tally(p->producer->worker.client->world->report, "load producer epochs bumped", 1);
    drop_batches(p);
    p->epoch++;
    p->next_sequence = 0;
    p->last_value = -1;
    p->acked_value = -1;
    p->rewound = false;
    p->abandoned = false;
}

static void renumber_batch(struct batch *b)
{
    struct partition *p = b->partition;
    b->sequence = p->next_sequence;
    p->next_sequence += b->count;
    b->bytes.data[BATCH_EPOCH_AT] = (uint8_t)(p->epoch >> 8);
    b->bytes.data[BATCH_EPOCH_AT + 1] = (uint8_t)p->epoch;
    buf_patch_i32(&b->bytes, BATCH_SEQUENCE_AT, b->sequence);
    wire_batch_stamp_producer(b->bytes.data, p->producer->producer_id); /* for the CRC */
}

/* A batch that is stored but not acknowledged is now stored again, which fails the run. */
static void renumber_when_drained(struct producer *producer)
{
    for (int i = 0; i < producer->partition_count; i++) {
        if (producer->partitions[i].in_flight > 0) {
            return;
        }
    }
    producer->renumbers = false;
    sim_tally(producer->worker.client->world->report, "load producers renumbered", 1);
    for (int i = 0; i < producer->partition_count; i++) {
        struct partition *p = &producer->partitions[i];
        p->epoch++;
        p->next_sequence = 0;
        LIST_EACH(at, &p->batches)
        {
            renumber_batch(LIST_ENTRY(at, struct batch, link));
        }
        net_timer_set(&p->retry, BACKOFF_MS);
    }
}

static void batch_refused(struct batch *b, enum err e)
{
    struct partition *p = b->partition;
    bool out_of_order = e == ERR_OUT_OF_ORDER_SEQUENCE_NUMBER;
    if (err_class(e) == ERR_CLASS_RETRY || (out_of_order && (!is_first(b) || b->overtakes))) {
        b->failed = true;
        /* X-NEW-EPOCH: no broker can hide the gap that a batch leaves if it times out unsent. */
        p->timed_out |= e == ERR_TIMED_OUT;
        p->producer->renumbers |= out_of_order && !p->timed_out &&
                                  sim_library_has(p->producer->library, SIM_HABIT_RENUMBERS);
        for (int32_t i = 0; i < b->count; i++) {
            sim_ledger_retried(ledger_of(p), b->first_value + i);
        }
    } else if (out_of_order && (may_be_out_of_order(b) || may_follow_lost_batch(b))) {
        bump_epoch(p);
    } else if (!is_left_alone(p)) {
        sim_fail(p->producer->worker.client->world,
                 "ProducerState: a batch that is due was refused",
                 "%s-%d producer %" PRId64 " sequence %d: %s", p->producer->topic, p->index,
                 p->producer->producer_id, b->sequence, err_name(e));
    }
}

static void on_produced(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)raw;
    struct batch *b = arg;
    struct partition *p = b->partition;
    const struct wire_produce_response *r = response;
    int64_t offset = -1;
    b->call = NULL;
    p->in_flight--;
    p->abandoned |= e != ERR_NONE;
    if (e == ERR_NONE) {
        const struct wire_produce_response_responses_partition_responses *answer =
            &r->responses[0].partition_responses[0];
        e = (enum err)answer->error_code;
        offset = answer->base_offset;
    }
    log_debug(&p->producer->worker.client->machine->log, "produce", "answered",
              "partition=%s-%d sequence=%d count=%d error=%s offset=%" PRId64, p->producer->topic,
              p->index, b->sequence, b->count, err_name(e), offset);
    if (e == ERR_NONE) {
        batch_acked(b, offset);
    } else {
        batch_refused(b, e);
        p->draining = true;
        sim_client_refresh(p->producer->worker.client);
    }
    if (p->in_flight == 0 && p->draining) {
        p->draining = false;
        p->timed_out = false;
        net_timer_set(&p->retry, BACKOFF_MS);
    } else {
        send_more(p);
    }
}

static void retry(void *arg)
{
    send_more(arg);
}

static void send_batch(struct partition *p, struct batch *b, const struct sim_leader *leader)
{
    struct producer *producer = p->producer;
    struct wire_produce_request_topic_data_partition_data data = {p->index, buf_slice(&b->bytes)};
    struct wire_produce_request_topic_data topic = {.partition_data = &data,
                                                    .partition_data_count = 1};
    if (producer->version < VERSION_BY_ID) {
        topic.name = slice_str(producer->topic);
    } else {
        topic.topic_id = producer->topic_id;
    }
    struct wire_produce_request request;
    wire_init(&wire_msg_produce_request, &request);
    request.acks = -1;
    request.timeout_ms = PRODUCE_TIMEOUT_MS;
    request.topic_data = &topic;
    request.topic_data_count = 1;
    const struct batch *before = is_first(b) ? NULL : LIST_ENTRY(b->link.prev, struct batch, link);
    b->overtakes = before != NULL && (before->sent_to != leader->id || before->overtakes);
    b->sent_to = leader->id;
    b->leader_epoch = leader->epoch;
    p->in_flight++;
    log_debug(&producer->worker.client->machine->log, "produce", "sent",
              "partition=%s-%d sequence=%d count=%d to=%d", producer->topic, p->index, b->sequence,
              b->count, leader->id);
    b->call = sim_library_ask(
        producer->library, leader->id, leader->net,
        &(struct sim_ask){WIRE_API_PRODUCE, producer->version, &request, on_produced, b});
}

static void send_more(struct partition *p)
{
    struct sim_leader leader;
    if (is_left_alone(p)) {
        drop_batches(p);
    }
    if (p->producer->renumbers) {
        renumber_when_drained(p->producer);
        net_timer_set(&p->retry, BACKOFF_MS);
    }
    if (p->draining || net_timer_is_set(&p->retry) || p->queued == 0) {
        return;
    }
    if (!sim_client_leader(p->producer->worker.client, p->producer->topic, p->index, &leader)) {
        net_timer_set(&p->retry, BACKOFF_MS);
        return;
    }
    /* The broker knows the last five batches: behind the first that may have to be sent again,
     * there are never more, acknowledged ones included. */
    const struct batch *first = LIST_ENTRY(p->batches.next, struct batch, link);
    if (p->in_flight > 0 && first->sent_to != leader.id &&
        sim_library_has(p->producer->library, SIM_HABIT_DRAINS)) {
        return;
    }
    LIST_EACH(at, &p->batches)
    {
        struct batch *b = LIST_ENTRY(at, struct batch, link);
        if (b->number >= first->number + IN_FLIGHT_MAX) {
            return;
        }
        if (b->call == NULL) {
            send_batch(p, b, &leader);
        }
    }
}

static void produce(struct partition *p)
{
    if (p->queued < QUEUE_MAX && takes_new_batches(p)) {
        add_batch(p);
        send_more(p);
    }
}

static void tick(void *arg)
{
    struct producer *p = arg;
    struct sim_client *c = p->worker.client;
    bool known = learn_topic(p);
    if (p->producer_id < 0 && p->worker.call == NULL) {
        ask_producer_id(p);
    }
    bool ready = known && p->partition_count > 0 && p->producer_id >= 0;
    for (int i = 0; ready && p->last && i < p->partition_count; i++) {
        if (!p->partitions[i].written && p->partitions[i].queued == 0) {
            produce(&p->partitions[i]);
        }
    }
    bool has_ended =
        sim_now_us(c->world) / SIM_MS > sim_load_int(p->worker.load, "until", INT64_MAX);
    if (ready && !c->world->quiet && !has_ended) {
        produce(&p->partitions[prng_below(&c->prng, (uint64_t)p->partition_count)]);
    }
    net_timer_set(&p->worker.timer, sim_load_draw_ms(&p->worker, "every", "20ms..200ms"));
}

static const char *const options[] = {"topic",      "every", "batch", "size",    "large", "codec",
                                      "timestamps", "last",  "until", "library", NULL};

const struct sim_load_kind sim_load_produce = {
    .name = "produce",
    .options = options,
    .size = sizeof(struct producer),
    .start = start,
    .tick = tick,
    .is_idle = is_idle,
    .fini = fini,
};
