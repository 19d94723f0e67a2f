/* Offsets in transactions. The producer commits an offset of its topic's first partition, for a
 * group without members, and reads it back between transactions. If it does not know how its last
 * transaction ended, the offset tells; the records must then agree (G-ATOMIC). */
#include "tests/sim/cluster/check/commits.h"
#include "tests/sim/cluster/txn.h"

enum { ADD_VERSION = 3, COMMIT_VERSION = 3, COMMIT_VERSION_V2 = 5, FETCH_VERSION = 7 };

static struct sim_owner owner_of(const struct txn_client *t)
{
    struct sim_world *world = txn_world(t);
    const struct metadata_topic *topic = sim_client_topic_committed(t->worker.client, t->topic);
    return (struct sim_owner){
        .group = t->id, .log = sim_ledger_log(world->ledger, topic->id, t->topic, 0), .member = ""};
}

void txn_settle_offsets(struct txn_client *t, bool committed)
{
    struct txn_history *h = t->history;
    if (h->offsets >= 0) {
        sim_commits_answered(txn_world(t)->commits, h->offsets,
                             committed ? ERR_NONE : ERR_TRANSACTION_ABORTABLE);
        sim_tally(txn_world(t)->report, "load txn with offsets", 1);
    }
    h->offsets = -1;
    h->offsets_asked = false;
}

/* ---- committing ---- */

static void on_added(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)raw;
    const struct wire_add_offsets_to_txn_response *r = response;
    if (txn_is_good(arg, e == ERR_NONE ? (enum err)r->error_code : e)) {
        txn_go_on(arg, TXN_COMMIT_OFFSETS, 0);
    }
}

void txn_add_offsets(struct txn_client *t)
{
    struct wire_add_offsets_to_txn_request request = {.transactional_id = slice_str(t->id),
                                                      .producer_id = t->producer_id,
                                                      .producer_epoch = t->epoch,
                                                      .group_id = slice_str(t->id)};
    txn_ask(t, TXN_OF_TRANSACTION,
            &(struct sim_ask){WIRE_API_ADD_OFFSETS_TO_TXN, ADD_VERSION, &request, on_added, t});
}

static void on_committed(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)raw;
    struct txn_client *t = arg;
    const struct wire_txn_offset_commit_response *r = response;
    if (txn_is_good(t, e == ERR_NONE ? (enum err)r->topics[0].partitions[0].error_code : e)) {
        /* A library pauses, so that its late requests can meet a coordinator that has moved. */
        txn_go_on(t, TXN_END, t->library == NULL ? 0 : sim_load_draw_ms(&t->worker, "open", "1ms"));
    }
}

void txn_commit_offsets(struct txn_client *t)
{
    int64_t offset = t->writes[0].record.value;
    if (txn_is_group_lost(t)) {
        txn_go_on(t, TXN_INIT, 0);
        return;
    }
    if (t->history->offsets < 0) {
        struct sim_owner owner = owner_of(t);
        struct sim_commit_id id = sim_commits_send(txn_world(t)->commits, &owner, offset);
        t->history->offsets = id.number;
        t->offsets_metadata = id.metadata;
    }
    struct wire_txn_offset_commit_request_topics_partitions partition = {
        .committed_offset = offset,
        .committed_leader_epoch = -1,
        .committed_metadata = t->offsets_metadata};
    struct wire_txn_offset_commit_request_topics topic = {
        .name = slice_str(t->topic), .partitions = &partition, .partitions_count = 1};
    struct wire_txn_offset_commit_request request;
    wire_init(wire_request(WIRE_API_TXN_OFFSET_COMMIT), &request);
    request.transactional_id = slice_str(t->id);
    request.group_id = slice_str(t->id);
    request.producer_id = t->producer_id;
    request.producer_epoch = t->epoch;
    request.topics = &topic;
    request.topics_count = 1;
    txn_ask(t, TXN_OF_GROUP,
            &(struct sim_ask){WIRE_API_TXN_OFFSET_COMMIT,
                              t->v2 ? COMMIT_VERSION_V2 : COMMIT_VERSION, &request, on_committed,
                              t});
}

/* ---- reading back ---- */

static void resolve(struct txn_client *t, bool committed)
{
    const struct txn_values *values = &t->history->asked[t->history->count - 1];
    for (int i = 0; i < values->count; i++) {
        sim_ledger_settle(txn_world(t)->ledger, values->at[i],
                          committed ? SIM_FATE_ACKED : SIM_FATE_REFUSED);
    }
    txn_settle_offsets(t, committed);
}

static void on_fetched(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)raw;
    struct txn_client *t = arg;
    const struct wire_offset_fetch_response *r = response;
    e = e == ERR_NONE ? (enum err)r->error_code : e;
    if (!txn_is_good(t, e == ERR_NONE ? (enum err)r->topics[0].partitions[0].error_code : e)) {
        return;
    }
    const struct wire_offset_fetch_response_topics_partitions *p = &r->topics[0].partitions[0];
    struct sim_owner owner = owner_of(t);
    int64_t number =
        sim_commits_fetched(txn_world(t)->commits, &owner,
                            &(struct sim_fetched){t->floor, p->committed_offset, p->metadata});
    if (t->history->offsets_asked && !txn_is_group_lost(t)) {
        resolve(t, number == t->history->offsets);
    }
    txn_go_on(t, TXN_REST, 0);
}

void txn_fetch_offsets(struct txn_client *t)
{
    struct sim_commits *commits = txn_world(t)->commits;
    int32_t index = 0;
    struct wire_offset_fetch_request_topics topic = {
        .name = slice_str(t->topic), .partition_indexes = &index, .partition_indexes_count = 1};
    struct wire_offset_fetch_request request;
    wire_init(wire_request(WIRE_API_OFFSET_FETCH), &request);
    request.group_id = slice_str(t->id);
    request.topics = &topic;
    request.topics_count = 1;
    request.require_stable = true;
    if (txn_is_group_lost(t)) { /* nothing tells how the last transaction ended */
        txn_go_on(t, TXN_REST, 0);
        return;
    }
    if (sim_commits_is_outdated(commits, t->id, t->coordinators[TXN_OF_GROUP])) {
        t->coordinators[TXN_OF_GROUP] = -1; /* its response would decide nothing */
        txn_go_on(t, TXN_FETCH_OFFSETS, TXN_PAUSE_MS);
        return;
    }
    struct sim_owner owner = owner_of(t);
    t->floor = sim_commits_floor(commits, &owner, t->coordinators[TXN_OF_GROUP]);
    txn_ask(t, TXN_OF_GROUP,
            &(struct sim_ask){WIRE_API_OFFSET_FETCH, FETCH_VERSION, &request, on_fetched, t});
}
