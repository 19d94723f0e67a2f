/* Finds and aborts hanging transactions; see txn_hanging.h. */
#include "broker/coordinator/txn_hanging.h"

#include "base/grow.h"
#include "base/mem.h"
#include "broker/clock.h"
#include "broker/coordinator/groups.h"
#include "broker/coordinator/txns.h"
#include "broker/link/peers.h"
#include "broker/replica/log/append.h"
#include "broker/replica/log/damage.h"
#include "broker/replica/replicas.h"
#include "proto/kafka/mirror.h"
#include "proto/kafka/wire.h"

enum { QUERY_VERSION = 5, QUERY_TIMEOUT_MS = 10000 };

#define ENTRY struct wire_add_partitions_to_txn_request_transactions
#define RESULT struct wire_add_partitions_to_txn_response_results_by_transaction

/* An open transaction, as it was before the first query of the round. */
struct suspect {
    struct uuid topic_id;
    struct txn_partition partition;
    int32_t leader_epoch;
    int64_t producer_id;
    int64_t last_offset;
};

struct txn_hanging {
    struct broker *broker;
    struct broker_peers *peers; /* its own, because a response waits for replication */
    struct net_timer timer;
    int64_t interval_ms;
    /* The current round. */
    struct arena arena;
    struct suspect *suspects; /* that no shard has claimed so far */
    int32_t count;
    int32_t shard; /* being queried */
};

static int64_t last_offset_of(const struct producer *p)
{
    return p->batches_count == 0 ? p->txn->first_offset
                                 : p->batches[p->batches_count - 1].last_offset;
}

/* ---- aborting ---- */

/* Frees itself when the marker is replicated or has failed. */
struct abort {
    struct replica_append append;
    struct replica_ack ack;
    struct replica_marker marker;
    struct broker *broker;
    int32_t offsets_partition; /* of __consumer_offsets; -1: of another topic */
};

static void on_acked(struct replica_ack *ack, enum err e)
{
    struct abort *a = container_of(ack, struct abort, ack);
    if (e == ERR_NONE || e == ERR_NOT_ENOUGH_REPLICAS_AFTER_APPEND) {
        struct group_shard *shard = broker_groups_shard_of(a->broker->groups, a->offsets_partition);
        if (shard != NULL) {
            group_shard_end_transaction(shard, a->marker.producer_id, false);
        }
    }
    mem_free(a);
}

static void on_appended(struct replica_append *append, struct replica *r, enum err e)
{
    struct abort *a = container_of(append, struct abort, append);
    if (e == ERR_NONE) {
        log_warn(a->broker->log, "txns", "hanging transaction aborted",
                 "partition=%s-%d producer=%" PRId64 " epoch=%d marker_offset=%" PRId64, r->topic,
                 r->index, a->marker.producer_id, a->marker.producer_epoch, append->base_offset);
    }
    if (e != ERR_NONE || replica_wait_acked(r, &a->ack, append->required_offset, &e)) {
        on_acked(&a->ack, e);
    }
}

/* In protocol 2 the next write would begin the transaction again, and a commit would succeed
 * without the aborted part. A higher epoch makes the producer abort instead. In protocol 1 that is
 * fatal, so the epoch stays if the sequence numbers show that it has had an earlier transaction. */
static int16_t closing_epoch(const struct producer *p)
{
    if (p->batches_count == 0 || p->epoch == INT16_MAX) {
        return p->epoch;
    }
    const struct producer_batch *last = &p->batches[p->batches_count - 1];
    bool had_earlier = last->last_sequence > last->last_offset - p->txn->first_offset;
    return (int16_t)(had_earlier ? p->epoch : p->epoch + 1);
}

/* A batch that came after the queries may belong to a transaction that a coordinator knows. */
static void maybe_abort(struct broker *broker, const struct suspect *s)
{
    struct replica *r = broker_replica(broker, s->topic_id, s->partition.index);
    if (r == NULL || !replica_is_online(r) ||
        replica_check_leader(r, s->leader_epoch) != ERR_NONE) {
        return;
    }
    const struct producer *p = producers_find(&r->producers, s->producer_id);
    if (p == NULL || p->txn == NULL || last_offset_of(p) != s->last_offset ||
        replica_has_append_queued(r, p->id)) {
        return;
    }
    int32_t offsets_partition = slice_eq_str(s->partition.topic, OFFSETS_TOPIC) ? r->index : -1;
    const struct group_shard *shard = broker_groups_shard_of(broker->groups, offsets_partition);
    if (offsets_partition >= 0 && (shard == NULL || !group_shard_is_active(shard))) {
        return; /* it would see the marker before the offsets */
    }
    struct abort *a = MEM_NEW(struct abort);
    *a = (struct abort){
        .append = {.kind = REPLICA_APPEND_MARKER,
                   .acks = -1,
                   .done = on_appended,
                   .marker = &a->marker},
        .ack.done = on_acked,
        .marker = {.producer_id = p->id,
                   .producer_epoch = closing_epoch(p),
                   .coordinator_epoch = p->coordinator_epoch < 0 ? 0 : p->coordinator_epoch},
        .broker = broker,
        .offsets_partition = offsets_partition};
    if (replica_append(r, &a->append) != ERR_NONE) {
        mem_free(a);
    }
}

/* ---- querying the shards ---- */

static void continue_round(struct txn_hanging *h);

static enum err error_of(const RESULT *result)
{
    return result->topic_results_count == 1 &&
                   result->topic_results->results_by_partition_count == 1
               ? (enum err)result->topic_results->results_by_partition->partition_error_code
               : ERR_MALFORMED;
}

static void on_response(void *arg, enum err e, const void *body, struct net_response *raw)
{
    (void)raw;
    struct txn_hanging *h = arg;
    const struct wire_add_partitions_to_txn_response *response = body;
    bool is_confirmed = e == ERR_NONE && response->results_by_transaction_count == h->count + 1 &&
                        error_of(&response->results_by_transaction[0]) == ERR_NONE;
    int32_t kept = 0;
    for (int32_t i = 0; is_confirmed && i < h->count; i++) {
        if (error_of(&response->results_by_transaction[i + 1]) == ERR_UNKNOWN_PRODUCER_ID) {
            h->suspects[kept++] = h->suspects[i];
        }
    }
    h->count = kept;
    h->shard++;
    continue_round(h);
}

static ENTRY entry_of(int64_t producer_id, struct txn_partition *partition, struct arena *arena)
{
    ENTRY entry = {.transactional_id = slice_str(""),
                   .producer_id = producer_id,
                   .verify_only = true,
                   .topics_count = 1};
    entry.topics = wire_new(&wire_msg_add_partitions_to_txn_request_transactions_topics, arena);
    entry.topics->name = partition->topic;
    entry.topics->partitions = &partition->index;
    entry.topics->partitions_count = 1;
    return entry;
}

/* False: it was not sent. */
static bool send_query(struct txn_hanging *h, int32_t coordinator)
{
    struct arena arena = {0};
    struct txn_partition shard = {slice_str(TXN_TOPIC), h->shard};
    struct wire_add_partitions_to_txn_request *request =
        wire_new(wire_request(WIRE_API_ADD_PARTITIONS_TO_TXN), &arena);
    request->transactions = ARENA_ARRAY(&arena, (size_t)h->count + 1, ENTRY);
    request->transactions_count = h->count + 1;
    request->transactions[0] = entry_of(-1, &shard, &arena);
    for (int32_t i = 0; i < h->count; i++) {
        struct suspect *s = &h->suspects[i];
        request->transactions[i + 1] = entry_of(s->producer_id, &s->partition, &arena);
    }
    struct net_call_args args = {.api = WIRE_API_ADD_PARTITIONS_TO_TXN,
                                 .version = QUERY_VERSION,
                                 .request = request,
                                 .timeout_ms = QUERY_TIMEOUT_MS,
                                 .done = on_response,
                                 .arg = h};
    bool is_sent = broker_peers_call(h->peers, coordinator, &args) != NULL;
    arena_fini(&arena);
    return is_sent;
}

static void continue_round(struct txn_hanging *h)
{
    const struct metadata_topic *log =
        h->count == 0 ? NULL : metadata_topic_by_name(h->broker->image, slice_str(TXN_TOPIC));
    if (log != NULL && h->shard >= log->partition_count) {
        for (int32_t i = 0; i < h->count; i++) {
            maybe_abort(h->broker, &h->suspects[i]);
        }
    } else if (log != NULL && send_query(h, metadata_partition(log, h->shard)->leader)) {
        return;
    }
    net_timer_set(&h->timer, h->interval_ms);
}

/* ---- finding suspects ---- */

/* The controller records no loss for a single replica. */
static bool may_have_lost_records(const struct metadata_topic *topic)
{
    for (int32_t i = 0; i < topic->partition_count; i++) {
        const struct metadata_partition *p = metadata_partition(topic, i);
        if (metadata_partition_unpack(p).loss != METADATA_LOSS_NONE ||
            (metadata_replicas(p).count == 1 && p->leader_epoch > 0)) {
            return true;
        }
    }
    return false;
}

/* A mirrored transaction has its coordinator in the source cluster. */
static void add_suspects(struct txn_hanging *h, const struct replica *r, int64_t idle_before_ms)
{
    for (const struct producer *p = NULL; (p = producers_next_open(&r->producers, p)) != NULL;) {
        bool is_inherited = p->txn->first_offset < r->part.epoch_start_offset;
        if ((is_inherited || p->last_used_ms < idle_before_ms) &&
            !wire_producer_is_mirrored(p->id)) {
            h->suspects = GROW(&h->arena, h->suspects, h->count);
            h->suspects[h->count++] =
                (struct suspect){.topic_id = r->topic_id,
                                 .partition = {arena_dup(&h->arena, slice_str(r->topic)), r->index},
                                 .leader_epoch = r->part.state.leader_epoch,
                                 .producer_id = p->id,
                                 .last_offset = last_offset_of(p)};
        }
    }
}

/* Only an election loses records. So a transaction is suspect if it is older than this leadership,
 * or if it is idle and the transaction log has had such an election. */
static void begin_round(void *arg)
{
    struct txn_hanging *h = arg;
    arena_reset(&h->arena);
    h->suspects = NULL;
    h->count = 0;
    h->shard = 0;
    const struct metadata_topic *log =
        metadata_topic_by_name(h->broker->image, slice_str(TXN_TOPIC));
    int64_t idle_before_ms = log != NULL && may_have_lost_records(log)
                                 ? broker_clock_latest_ms(h->broker) - h->interval_ms
                                 : INT64_MIN;
    size_t at = 0;
    for (const struct replica *r;
         log != NULL && (r = broker_replicas_next(h->broker, &at)) != NULL;) {
        /* A repair may bring a marker back. */
        if (replica_is_online(r) && replica_check_leader(r, -1) == ERR_NONE &&
            !replica_is_damaged(r)) {
            add_suspects(h, r, idle_before_ms);
        }
    }
    continue_round(h);
}

struct txn_hanging *txn_hanging_new(struct broker *broker, int64_t interval_ms)
{
    struct txn_hanging *h = MEM_NEW(struct txn_hanging);
    h->broker = broker;
    h->peers = broker_peers_new(broker, "txn-hanging");
    h->interval_ms = interval_ms;
    net_timer_init(&h->timer, broker->loop, begin_round, h);
    net_timer_set(&h->timer, interval_ms);
    return h;
}

void txn_hanging_free(struct txn_hanging *hanging)
{
    broker_peers_free(hanging->peers); /* ends the round, which sets the timer */
    net_timer_stop(&hanging->timer);
    arena_fini(&hanging->arena);
    mem_free(hanging);
}
