/* A load: a transactional producer. Each transaction writes to some partitions and is committed or
 * aborted; readers of committed records must see all of it or nothing (G-ATOMIC).
 *
 * Until a transaction is asked to commit, the ledger has its values as refused: nobody may read
 * them. A commit without a response must in the end have happened everywhere or nowhere. */
#include "tests/sim/cluster/txn.h"

#include "base/grow.h"
#include "base/mem.h"
#include "broker/group/group.h"

enum { INIT_VERSION = 4, ADD_VERSION = 3, CHECK_OFFSETS_EVERY = 4, DELAYED_PERCENT = 4 };

/* The versions of the two protocols. */
static const struct {
    int16_t produce;
    int16_t end;
} versions[] = {{9, 1}, {12, 5}};

static bool draw_percent(struct txn_client *t, const char *option, int64_t otherwise)
{
    return prng_chance(&t->worker.client->prng,
                       (uint64_t)sim_load_int(t->worker.load, option, otherwise), 100);
}

/* ---- producer ids ---- */

/* When the newest producer with this transactional id asked for its epoch. */
static int64_t newest_init_us(const struct txn_client *t)
{
    int64_t newest_us = 0;
    LIST_EACH(at, &txn_world(t)->loads)
    {
        const struct sim_load *load = LIST_ENTRY(at, struct sim_load, link);
        const struct txn_history *h = load->memory;
        if (load->kind == t->worker.load->kind && h != NULL &&
            strcmp(sim_load_str(load, "id", ""), t->id) == 0) {
            newest_us = max_i64(newest_us, h->newest_init_us);
        }
    }
    return newest_us;
}

static void begin_epoch(struct txn_client *t, int64_t producer_id, int16_t epoch)
{
    t->producer_id = producer_id;
    t->epoch = epoch;
    t->needs_epoch = false;
    memset(t->sequences, 0, sizeof t->sequences);
    memset(t->is_reused, 0, sizeof t->is_reused);
}

static void on_init(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)raw;
    struct txn_client *t = arg;
    const struct wire_init_producer_id_response *r = response;
    t->history->inits_unanswered -= e == ERR_NONE;
    t->history->init_answered_us = sim_now_us(txn_world(t));
    if (!txn_is_good(t, e == ERR_NONE ? (enum err)r->error_code : e)) {
        return;
    }
    begin_epoch(t, r->producer_id, r->producer_epoch);
    t->inited_us = sim_now_us(txn_world(t));
    t->history->newest_init_us = t->sent_us;
    if (!t->history->offsets_asked) {
        txn_settle_offsets(t, false);
    }
    txn_go_on(t, t->history->offsets_asked ? TXN_FETCH_OFFSETS : TXN_REST, 0);
}

static void init(struct txn_client *t)
{
    struct wire_init_producer_id_request request;
    wire_init(wire_request(WIRE_API_INIT_PRODUCER_ID), &request);
    request.transactional_id = slice_str(t->id);
    request.transaction_timeout_ms = TXN_TIMEOUT_MS;
    t->history->inits_unanswered +=
        txn_ask(t, TXN_OF_TRANSACTION,
                &(struct sim_ask){WIRE_API_INIT_PRODUCER_ID, INIT_VERSION, &request, on_init, t});
}

/* ---- beginning ---- */

/* The first partition from this one on, in a circle, that is not given up; −1: there is none. */
static int32_t kept_partition(const struct txn_client *t, int32_t from)
{
    const struct metadata_topic *topic = sim_client_topic_committed(t->worker.client, t->topic);
    int32_t count =
        topic == NULL ? 1 : (int32_t)min_i64(topic->partition_count, TXN_PARTITIONS_MAX);
    for (int32_t i = 0; i < count; i++) {
        if (!txn_is_lost(t, (from + i) % count)) {
            return (from + i) % count;
        }
    }
    return -1;
}

static bool owes_a_commit(const struct txn_client *t)
{
    return txn_world(t)->phase == SIM_PHASE_WRITE && t->committed_in != SIM_PHASE_WRITE &&
           kept_partition(t, 0) >= 0;
}

static void rest(struct txn_client *t)
{
    struct sim_client *c = t->worker.client;
    const struct wire_metadata_response_topics *topic = sim_client_topic(c, t->topic);
    if ((c->world->quiet && !owes_a_commit(t)) || topic == NULL || topic->error_code != 0 ||
        kept_partition(t, 0) < 0) {
        txn_go_on(t, TXN_REST, TXN_PAUSE_MS);
        return;
    }
    t->write_count = (int)prng_range(&c->prng, 1, TXN_WRITES_MAX);
    for (int i = 0; i < t->write_count; i++) {
        int64_t count = min_i64(topic->partitions_count, TXN_PARTITIONS_MAX);
        int32_t partition = kept_partition(t, (int32_t)prng_below(&c->prng, (uint64_t)count));
        int log = sim_ledger_log(c->world->ledger, topic->topic_id, t->topic, partition);
        t->writes[i] = (struct txn_write){.record = sim_ledger_send(c->world->ledger, log, -1),
                                          .partition = partition};
        t->writes[i].record.timestamp = net_wall_ms(c->loop);
        sim_ledger_in_transaction(c->world->ledger, t->writes[i].record.value, t->id);
        sim_ledger_settle(c->world->ledger, t->writes[i].record.value, SIM_FATE_REFUSED);
    }
    t->begun_us = sim_now_us(c->world);
    t->commit = c->world->quiet || !prng_chance(&c->prng, 1, 4);
    t->has_offsets = draw_percent(t, "offsets", 0) && !txn_is_lost(t, 0) && !txn_is_group_lost(t);
    t->asked = false;
    txn_go_on(t, t->v2 ? TXN_WRITE : TXN_ADD, 0);
}

/* Is it the first write to its partition that is still to be made? */
static bool is_due(const struct txn_client *t, int at)
{
    for (int i = 0; i < at; i++) {
        if (!t->writes[i].stored && t->writes[i].partition == t->writes[at].partition) {
            return false;
        }
    }
    return !t->writes[at].stored;
}

static void on_added(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)raw;
    const struct wire_add_partitions_to_txn_response *r = response;
    int32_t count =
        e == ERR_NONE ? r->results_by_topic_v3_and_below[0].results_by_partition_count : 0;
    for (int32_t i = 0; i < count && (e == ERR_NONE || e == ERR_OPERATION_NOT_ATTEMPTED); i++) {
        e = (enum err)r->results_by_topic_v3_and_below[0]
                .results_by_partition[i]
                .partition_error_code;
    }
    if (txn_is_good(arg, e)) {
        txn_go_on(arg, TXN_WRITE, 0);
    }
}

static void add(struct txn_client *t)
{
    int32_t partitions[TXN_WRITES_MAX];
    struct wire_txn_topic topic = {slice_str(t->topic), partitions, 0};
    for (int i = 0; i < t->write_count; i++) {
        if (is_due(t, i)) {
            partitions[topic.partitions_count++] = t->writes[i].partition;
        }
    }
    struct wire_add_partitions_to_txn_request request;
    wire_init(wire_request(WIRE_API_ADD_PARTITIONS_TO_TXN), &request);
    request.v3_and_below_transactional_id = slice_str(t->id);
    request.v3_and_below_producer_id = t->producer_id;
    request.v3_and_below_producer_epoch = t->epoch;
    request.v3_and_below_topics = &topic;
    request.v3_and_below_topics_count = 1;
    txn_ask(t, TXN_OF_TRANSACTION,
            &(struct sim_ask){WIRE_API_ADD_PARTITIONS_TO_TXN, ADD_VERSION, &request, on_added, t});
}

/* ---- writes ---- */

static bool was_paused(const struct txn_client *t, int32_t broker)
{
    const struct sim_machine *m = sim_machine_of_node(txn_world(t), broker);
    return m == NULL || m->paused || m->resumed_us >= t->sent_us;
}

/* G-INDEPENDENT, where a scenario has one replica of this topic and of the coordinators' logs. */
static void check_time(const struct txn_client *t)
{
    struct sim_world *world = txn_world(t);
    int64_t within_us;
    int64_t took_us = sim_now_us(world) - t->sent_us;
    if (!sim_parse_time(sim_load_str(t->worker.load, "within", ""), &within_us) ||
        took_us <= within_us) {
        return;
    }
    const struct metadata_topic *states =
        metadata_topic_by_name(sim_checks_image(world->checks), slice_str("__transaction_state"));
    int32_t index = group_partition_for(slice_str(t->id), states->partition_count);
    if (!was_paused(t, t->leader) && !was_paused(t, metadata_partition(states, index)->leader)) {
        sim_fail(world, "Independence: a write waits for a broker that it does not need",
                 "%s at broker %d: %" PRId64 " ms", t->id, t->leader, took_us / SIM_MS);
    }
}

static void note_in_log(struct txn_client *t, int32_t partition, int64_t offset, bool is_seen)
{
    for (struct txn_write *w = t->writes; w < t->writes + t->write_count; w++) {
        if (w->partition == partition && w->is_in_request) {
            sim_ledger_stored(txn_world(t)->ledger, w->record.value, offset);
            w->stored = is_seen;
            t->sequences[partition] += is_seen;
            t->is_reused[partition] &= !is_seen;
        }
    }
}

/* Does the producer miss that a part of this response is a success? */
static bool misses_successes(const struct txn_client *t, const struct wire_produce_response *r)
{
    for (int32_t i = 0; i < r->responses[0].partition_responses_count; i++) {
        if (r->responses[0].partition_responses[i].error_code != 0) {
            return sim_library_has(t->library, SIM_HABIT_REBUILDS_REQUESTS);
        }
    }
    return false;
}

/* G-TXN-ERROR: a leader may refuse a sequence that an aborted transaction has used, but only if the
 * library recovers from that. */
static bool may_refuse_reuse(const struct txn_client *t, int32_t partition)
{
    return t->is_reused[partition] && sim_library_has(t->library, SIM_HABIT_RAISES_EPOCH);
}

/* X-FORGOTTEN-PRODUCER: in protocol 2 a replica refuses a transaction whose beginning it lacks. The
 * leader that stored the beginning remembers it. */
static bool may_have_lost_beginning(const struct txn_client *t, int32_t partition)
{
    for (int i = 0; t->v2 && i < t->write_count; i++) {
        if (t->writes[i].partition == partition && t->writes[i].stored) {
            const struct metadata_topic *topic =
                sim_client_topic_committed(t->worker.client, t->topic);
            return topic != NULL &&
                   metadata_partition(topic, partition)->leader_epoch > t->writes[i].leader_epoch &&
                   sim_ledger_is_deleted_or_expired(txn_world(t)->ledger,
                                                    t->writes[i].record.value);
        }
    }
    return false;
}

static void on_written(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)raw;
    struct txn_client *t = arg;
    const struct wire_produce_response *r = response;
    int32_t count = e == ERR_NONE ? r->responses[0].partition_responses_count : 0;
    bool is_lost = e == ERR_NONE && sim_library_loses_response(t->library, t->leader);
    bool is_seen = e == ERR_NONE && !is_lost && !misses_successes(t, r);
    bool starts_over = false;
    check_time(t);
    for (int i = 0; i < t->write_count; i++) {
        t->writes[i].unanswered |= t->writes[i].is_in_request && e != ERR_NONE;
    }
    for (int32_t i = 0; i < count; i++) {
        const struct wire_produce_response_responses_partition_responses *p =
            &r->responses[0].partition_responses[i];
        if (p->error_code == 0) {
            note_in_log(t, p->index, p->base_offset, is_seen);
        } else if (e == ERR_NONE || err_class(e) == ERR_CLASS_RETRY) {
            e = (enum err)p->error_code;
            bool may_be_gap = e == ERR_OUT_OF_ORDER_SEQUENCE_NUMBER || e == ERR_UNKNOWN_PRODUCER_ID;
            starts_over = (may_be_gap && may_have_lost_beginning(t, p->index)) ||
                          (e == ERR_UNKNOWN_PRODUCER_ID && may_refuse_reuse(t, p->index));
        }
    }
    if (starts_over) {
        t->worker.call = NULL;
        txn_go_on(t, TXN_INIT, TXN_PAUSE_MS);
    } else if (txn_is_good(t, is_lost && e == ERR_NONE ? ERR_CLOSED : e)) {
        txn_go_on(t, TXN_WRITE, 0);
    }
}

static struct slice encode(const struct txn_client *t, const struct txn_write *w, struct buf *out)
{
    struct wire_builder builder;
    struct wire_builder_options options = {WIRE_BUILDER_DEFAULTS,
                                           .attributes = WIRE_BATCH_TRANSACTIONAL};
    options.producer_id = t->producer_id;
    options.producer_epoch = t->epoch;
    options.base_sequence = t->sequences[w->partition];
    wire_builder_init(&builder, &options, out);
    sim_record_add(&builder, &w->record);
    return wire_builder_finish(&builder);
}

/* One request with all that is due at this broker. */
static void write_to(struct txn_client *t, const struct sim_leader *leader)
{
    struct buf batches[TXN_WRITES_MAX] = {{0}};
    struct wire_produce_request_topic_data_partition_data data[TXN_WRITES_MAX];
    struct wire_produce_request_topic_data topic = {.name = slice_str(t->topic),
                                                    .partition_data = data};
    for (int i = 0; i < t->write_count; i++) {
        struct txn_write *w = &t->writes[i];
        struct sim_leader its;
        w->is_in_request = is_due(t, i) &&
                           sim_client_leader(t->worker.client, t->topic, w->partition, &its) &&
                           its.id == leader->id;
        if (w->is_in_request) {
            if (sim_library_has(t->library, SIM_HABIT_REBUILDS_REQUESTS)) {
                w->record.timestamp = net_wall_ms(t->worker.client->loop);
            }
            w->may_be_in_log = true;
            w->leader_epoch = its.epoch;
            data[topic.partition_data_count++] =
                (struct wire_produce_request_topic_data_partition_data){w->partition,
                                                                        encode(t, w, &batches[i])};
        }
    }
    struct wire_produce_request request;
    wire_init(wire_request(WIRE_API_PRODUCE), &request);
    request.transactional_id = slice_str(t->id);
    request.acks = -1;
    request.timeout_ms = SIM_CALL_MS / 2;
    request.topic_data = &topic;
    request.topic_data_count = 1;
    t->leader = leader->id;
    t->sent_us = sim_now_us(txn_world(t));
    t->worker.call = sim_library_ask(
        t->library, leader->id, leader->net,
        &(struct sim_ask){WIRE_API_PRODUCE, versions[t->v2].produce, &request, on_written, t});
    for (int i = 0; i < t->write_count; i++) {
        buf_fini(&batches[i]);
    }
}

static void write_records(struct txn_client *t)
{
    struct sim_leader leader;
    int next = 0;
    while (next < t->write_count && t->writes[next].stored) {
        next++;
    }
    if (txn_writes_to_lost(t)) {
        txn_go_on(t, TXN_INIT, 0);
    } else if (next == t->write_count) {
        txn_go_on(t,
                  !t->has_offsets ? TXN_END
                  : t->v2         ? TXN_COMMIT_OFFSETS
                                  : TXN_ADD_OFFSETS,
                  sim_load_draw_ms(&t->worker, "open", "1ms"));
    } else if (sim_client_leader(t->worker.client, t->topic, t->writes[next].partition, &leader)) {
        write_to(t, &leader);
    } else {
        txn_go_on(t, TXN_WRITE, TXN_PAUSE_MS);
    }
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
    int32_t coordinator = t->coordinators[TXN_OF_TRANSACTION];
    struct net_client *to = coordinator < 0 ? NULL : sim_client_node(t->worker.client, coordinator);
    if (to != NULL && t->late_call == NULL) {
        sim_tally(txn_world(t)->report, "load txn ended again late", 1);
        t->late_call = sim_client_ask(
            to, &(struct sim_ask){WIRE_API_END_TXN, versions[1].end, &t->late_request, on_late, t});
    }
}

static void on_ended(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)raw;
    struct txn_client *t = arg;
    struct sim_world *world = txn_world(t);
    const struct wire_end_txn_response *r = response;
    if (!txn_is_good(t, e == ERR_NONE ? (enum err)r->error_code : e)) {
        return;
    }
    if (t->commit && t->fenced) {
        sim_fail(world, "ZombieCommit: a fenced producer has committed", "%s epoch %d", t->id,
                 t->epoch);
    }
    for (int i = 0; t->commit && i < t->write_count; i++) {
        sim_ledger_settle(world->ledger, t->writes[i].record.value, SIM_FATE_ACKED);
    }
    txn_settle_offsets(t, t->commit);
    t->committed_in = t->commit ? world->phase : t->committed_in;
    sim_tally(world->report, t->commit ? "load txn committed" : "load txn aborted", 1);
    if (t->v2) {
        begin_epoch(t, r->producer_id, r->producer_epoch);
    } else {
        sim_tally(world->report, "load txn ended in protocol 1", 1);
    }
    bool checks = t->has_offsets && (world->quiet || t->library != NULL ||
                                     prng_chance(&t->worker.client->prng, 1, CHECK_OFFSETS_EVERY));
    txn_go_on(t,
              t->needs_epoch ? TXN_INIT
              : checks       ? TXN_FETCH_OFFSETS
                             : TXN_REST,
              sim_load_draw_ms(&t->worker, "every", "20ms..500ms"));
}

static void note_commit_asked(struct txn_client *t)
{
    struct txn_history *h = t->history;
    h->asked = GROW(&txn_world(t)->arena, h->asked, h->count);
    struct txn_values *values = &h->asked[h->count++];
    values->count = t->write_count;
    values->offsets_metadata = t->has_offsets ? t->offsets_metadata : SLICE_NULL;
    for (int i = 0; i < t->write_count; i++) {
        values->at[i] = t->writes[i].record.value;
        sim_ledger_settle(txn_world(t)->ledger, values->at[i], SIM_FATE_UNKNOWN);
    }
    h->offsets_asked = t->has_offsets;
    t->fenced = newest_init_us(t) > t->inited_us; /* G-TXN-FENCE */
}

static void end(struct txn_client *t)
{
    struct wire_end_txn_request request = {.transactional_id = slice_str(t->id),
                                           .producer_id = t->producer_id,
                                           .producer_epoch = t->epoch,
                                           .committed = t->commit};
    if (!txn_ask(t, TXN_OF_TRANSACTION,
                 &(struct sim_ask){WIRE_API_END_TXN, versions[t->v2].end, &request, on_ended, t})) {
        return;
    }
    if (!t->asked && t->commit) {
        note_commit_asked(t);
    }
    t->asked = true;
    if (t->v2 && !txn_world(t)->quiet && !net_timer_is_set(&t->late) &&
        draw_percent(t, "late", 10)) {
        t->late_request = request;
        net_timer_set(&t->late, prng_range(&t->worker.client->prng, 10, 10000));
    }
}

/* ---- life ---- */

static void run_step(void *arg)
{
    static void (*const steps[])(struct txn_client *) = {
        [TXN_INIT] = init,
        [TXN_FETCH_OFFSETS] = txn_fetch_offsets,
        [TXN_REST] = rest,
        [TXN_ADD] = add,
        [TXN_WRITE] = write_records,
        [TXN_ADD_OFFSETS] = txn_add_offsets,
        [TXN_COMMIT_OFFSETS] = txn_commit_offsets,
        [TXN_END] = end,
    };
    struct txn_client *t = arg;
    if (!txn_is_id_lost(t)) {
        steps[t->step](t);
    }
}

static void start(struct sim_worker *w)
{
    struct txn_client *t = (struct txn_client *)w;
    if (w->load->memory == NULL) {
        t->history = MEM_NEW(struct txn_history);
        t->history->offsets = -1;
        w->load->memory = t->history;
    }
    t->history = w->load->memory;
    t->topic = sim_load_str(w->load, "topic", "a");
    t->library = sim_library_new(w);
    sim_library_delay(t->library, sim_load_int(w->load, "delayed", DELAYED_PERCENT));
    t->v2 = sim_load_int(w->load, "protocol", prng_range(&w->client->prng, 1, 2)) == 2 &&
            !sim_library_has(t->library, SIM_HABIT_PROTOCOL_1);
    t->id =
        sim_load_str(w->load, "id", arena_printf(&txn_world(t)->arena, "txn-%d", w->load->number));
    t->coordinators[TXN_OF_GROUP] = -1;
    t->coordinators[TXN_OF_TRANSACTION] = -1;
    net_timer_init(&t->late, w->client->loop, send_late, t);
    txn_go_on(t, TXN_INIT, 0);
}

/* X-OPERATOR: a transaction cannot end while one of its partitions waits for a leader. */
static bool awaits_operator(const struct txn_client *t)
{
    const struct metadata_topic *topic = sim_client_topic_committed(t->worker.client, t->topic);
    if (t->blocked && sim_check_group_standing(txn_world(t)->checks, t->id) == CHECK_ABANDONED) {
        return true;
    }
    for (int32_t i = 0; t->blocked && topic != NULL && i < topic->partition_count; i++) {
        if (metadata_partition(topic, i)->leader < 0 &&
            sim_check_standing(txn_world(t)->checks, topic->id, i) == CHECK_ABANDONED) {
            return true;
        }
    }
    return false;
}

static bool is_idle(const struct sim_worker *w)
{
    const struct txn_client *t = (const struct txn_client *)w;
    return (t->step == TXN_REST && !owes_a_commit(t)) || awaits_operator(t) || txn_is_id_lost(t);
}

static void fini(struct sim_worker *w)
{
    struct txn_client *t = (struct txn_client *)w;
    net_timer_stop(&t->late);
    if (t->late_call != NULL) {
        net_call_cancel(t->late_call);
    }
    sim_library_free(t->library);
}

static void check(const struct sim_load *load, const struct metadata_image *image)
{
    (void)image;
    const struct txn_history *h = load->memory;
    struct sim_world *world = load->machine->world;
    for (int i = 0; h != NULL && i < h->count; i++) {
        int counts[SIM_REMOVED + 1] = {0};
        for (int k = 0; k < h->asked[i].count; k++) {
            counts[sim_ledger_presence(world->ledger, h->asked[i].at[k])]++;
        }
        if (counts[SIM_PRESENT] > 0 && counts[SIM_ABSENT] > 0) {
            sim_fail(world, "Atomicity: a part of a transaction is there",
                     "value %" PRId64 ": %d of %d", h->asked[i].at[0], counts[SIM_PRESENT],
                     h->asked[i].count);
        }
    }
}

static const char *const options[] = {"topic",  "every", "protocol", "late",    "offsets", "id",
                                      "within", "open",  "library",  "delayed", "gaps",    NULL};

const struct sim_load_kind sim_load_txn = {
    .name = "txn",
    .transactional = true,
    .options = options,
    .size = sizeof(struct txn_client),
    .start = start,
    .tick = run_step,
    .is_idle = is_idle,
    .fini = fini,
    .check = check,
};
