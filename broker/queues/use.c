/* What a session does with a share partition: attach, wait, acquire, acknowledge, leave. */
#include "broker/queues/private.h"
#include "broker/replica/log/damage.h"

void queue_use_init(struct queue_use *use)
{
    list_init(&use->in_uses);
    list_init(&use->in_waiting);
}

void queue_use_fini(struct queue_use *use)
{
    struct queue_partition *p = use->partition;
    list_remove(&use->in_uses);
    list_remove(&use->in_waiting);
    if (p != NULL) {
        queue_partition_configure(p);
        share_window_release(&p->window, use->owner);
        p->stale = p->stale || list_empty(&p->uses);
        p->unchecked = p->unchecked || p->stale;
        queue_partition_kick(p);
    }
}

bool queue_use_has_locks(const struct queue_use *use)
{
    return use->partition != NULL && share_window_has_locks_of(&use->partition->window, use->owner);
}

void queue_use_wait(struct queue_use *use)
{
    if (use->partition != NULL && list_empty(&use->in_waiting)) {
        list_add_tail(&use->partition->waiting, &use->in_waiting);
    }
}

void queue_use_stop_waiting(struct queue_use *use)
{
    list_remove(&use->in_waiting);
}

enum err queue_use_attach(struct broker_queues *queues, struct queue_use *use)
{
    struct replica *r = NULL;
    if (use->partition != NULL) {
        return queue_partition_leader(use->partition, &r);
    }
    enum err dropped = use->dropped;
    use->dropped = ERR_NONE;
    TRY(queue_leader(queues->broker, &use->key, &r));
    TRY(dropped);
    struct queue_partition *p = queue_partition_find(queues, &use->key);
    p = p != NULL ? p : queue_partition_new(queues, &use->key, r);
    use->partition = p;
    use->awaits_check = true;
    p->unchecked = true;
    list_remove(&use->in_waiting); /* of the one that is being dropped */
    list_add_tail(&p->uses, &use->in_uses);
    queue_partition_kick(p);
    return queue_partition_leader(p, &r);
}

/* ---- fetching ---- */

static void on_cold_read(void *arg)
{
    struct queue_partition *p = arg;
    p->wake_all = true;
    queue_partition_kick(p);
}

/* Completes the demand, and finds the offsets that it may take. False: there are none. */
static bool plan_read(struct queue_use *use, struct replica *r, struct share_demand *demand,
                      struct queue_headers_query *out)
{
    struct queue_partition *p = use->partition;
    use->awaits_check = use->awaits_check && p->unchecked;
    if (!queue_partition_serves(p) || use->awaits_check) {
        return false;
    }
    queue_partition_configure(p);
    share_window_retain(&p->window, r->part.log_start_offset);
    demand->end_offset = queue_partition_end(p, r);
    demand->now_ms = queue_now_ms(p);
    demand->bytes_max = (uint32_t)min_i64(demand->bytes_max, QUEUE_READ_BYTES_MAX);
    *out =
        (struct queue_headers_query){.piece = {.end_offset = demand->end_offset, .min_one = true},
                                     .with_aborted = p->read_committed};
    bool has_any = share_window_plan(&p->window, demand, &out->piece.offset, &out->last_offset);
    /* A retried record may lie anywhere on the disk: no more than its batch is read and checked. */
    out->piece.max_bytes = out->piece.offset == out->last_offset ? 0 : demand->bytes_max;
    return has_any;
}

/* `*out` has the batches that the demand may take, or is NULL; the caller frees it. */
static enum err read_headers(struct queue_use *use, struct replica *r, struct share_demand *demand,
                             struct queue_headers **out)
{
    struct queue_partition *p = use->partition;
    struct queue_headers_query query;
    *out = NULL;
    if (!plan_read(use, r, demand, &query)) {
        return ERR_NONE;
    }
    query.verifies = true;
    p->cold = p->cold != NULL ? p->cold : queue_headers_new(r->broker->loop, on_cold_read, p);
    enum err e = queue_headers_read(r, p->cold, &query);
    if (e == ERR_WOULD_BLOCK) {
        return p->cold->remote ? ERR_NONE
                               : e; /* the store must not keep a request beyond its time */
    }
    *out = p->cold;
    p->cold = NULL;
    r->traffic->counts.failed_fetches += e != ERR_NONE;
    return e == ERR_NONE ? e : replica_read_failed(r, query.piece.offset, e);
}

static bool was_aborted(const struct store_batch *batch, const struct buf *aborted)
{
    const struct store_aborted_txn *txns = (const void *)aborted->data;
    int kind = batch->attributes & (WIRE_BATCH_TRANSACTIONAL | WIRE_BATCH_CONTROL);
    for (size_t i = 0; kind == WIRE_BATCH_TRANSACTIONAL && i < aborted->len / sizeof *txns; i++) {
        if (txns[i].producer_id == batch->producer_id &&
            txns[i].first_offset <= batch->base_offset &&
            batch->base_offset < txns[i].last_offset) {
            return true;
        }
    }
    return false;
}

/* The header of a message in format 0 or 1 does not say where it begins, so it is taken to follow
 * the one before; consumers acknowledge what is not there as gaps. */
static void describe(const struct queue_headers *headers, struct buf *out)
{
    const struct store_batch *batches = (const void *)headers->batches.data;
    buf_reset(out);
    for (size_t i = 0; i < headers->batches.len / sizeof *batches; i++) {
        const struct store_batch *b = &batches[i];
        bool is_legacy = b->magic < WIRE_BATCH_MAGIC;
        struct share_batch batch = {
            .first = is_legacy ? 0 : b->base_offset,
            .last = b->last_offset,
            .bytes = b->size,
            .skip = !is_legacy && (b->record_count == 0 || was_aborted(b, &headers->aborted))};
        buf_put(out, &batch, sizeof batch);
    }
}

/* Takes the piece, trimmed to the batches that have acquired records. */
static struct store_read take_piece(struct queue_headers *headers,
                                    const struct share_acquired *acquired)
{
    const struct store_batch *batches = (const void *)headers->batches.data;
    const struct store_batch *last = &batches[acquired->last_batch];
    struct store_read piece = headers->piece;
    headers->piece = (struct store_read){0};
    piece.position = batches[acquired->first_batch].position;
    piece.length = last->position + last->size - (uint32_t)piece.position;
    return piece;
}

void broker_queues_observe(struct broker_queues *queues, queue_acquired_fn *acquired, void *arg)
{
    queues->acquired = acquired;
    queues->acquired_arg = arg;
}

static void notify_observer(const struct queue_partition *p, const struct buf *ranges, size_t from)
{
    const struct broker_queues *queues = p->queues;
    for (size_t at = from; queues->acquired != NULL && at < ranges->len;
         at += sizeof(struct share_range)) {
        queues->acquired(queues->acquired_arg, &p->key, (const void *)(ranges->data + at));
    }
}

enum err queue_use_acquire(struct queue_use *use, struct share_demand demand,
                           struct queue_records *out)
{
    struct queue_partition *p = use->partition;
    struct buf *batches = &p->queues->scratch;
    struct replica *r = NULL;
    struct queue_headers *headers = NULL;
    TRY(queue_partition_leader(p, &r));
    demand.owner = use->owner;
    enum err e = read_headers(use, r, &demand, &headers);
    if (e == ERR_NONE && headers != NULL) {
        size_t ranges_at = out->acquired.ranges->len;
        describe(headers, batches);
        share_window_acquire(&p->window, &demand, (const void *)batches->data,
                             batches->len / sizeof(struct share_batch), &out->acquired);
        notify_observer(p, out->acquired.ranges, ranges_at);
    }
    if (headers != NULL && out->acquired.records > 0) {
        out->piece = take_piece(headers, &out->acquired);
        p->deliveries += out->acquired.records;
        p->queues->totals.deliveries += out->acquired.records;
        r->traffic->counts.bytes_out += out->piece.length;
        tiered_piece_sent(r, &out->piece);
    }
    if (out->acquired.records > 0 || (p->window.queued && !p->window.writing && !p->reading &&
                                      queue_now_ms(p) >= p->ask_after_ms)) {
        queue_partition_kick(p);
    }
    queue_headers_free(headers);
    return e;
}

/* Reads only behind the last count, as the newest batches are found in memory. */
static int64_t count_bytes(struct queue_count *count, struct store_log *log, int64_t from,
                           int64_t to)
{
    if (count->from != from || count->to > to) {
        *count = (struct queue_count){from, from, 0};
    }
    struct store_read_query query = {count->to, to, QUEUE_READ_BYTES_MAX, true};
    struct store_read read;
    store_log_nowait_begin(log);
    enum err e = store_log_read(log, &query, &read);
    (void)store_log_nowait_end(log);
    store_read_done(&read);
    count->to = to;
    count->bytes += e == ERR_NONE ? read.length : QUEUE_READ_BYTES_MAX;
    return count->bytes;
}

int64_t queue_use_ready_bytes(struct queue_use *use, struct share_demand demand)
{
    struct replica *r = NULL;
    struct queue_headers_query query;
    if (queue_partition_leader(use->partition, &r) != ERR_NONE ||
        !plan_read(use, r, &demand, &query)) {
        return 0;
    }
    int64_t from = query.piece.offset;
    int64_t to = demand.end_offset;
    bool is_complete =
        query.last_offset - from + 1 >= demand.records_max || replica_is_remote(r, from) ||
        store_log_segments_behind(r->log, from) > store_log_segments_behind(r->log, to - 1);
    return is_complete ? QUEUE_READ_BYTES_MAX
                       : count_bytes(&use->partition->counted, r->log, from, to);
}

/* ---- acknowledging ---- */

static enum err apply_acks(struct queue_partition *p, struct share_acks *acks,
                           struct share_acked *out)
{
    struct replica *r = NULL;
    if (p == NULL || !queue_partition_serves(p)) {
        out->why = "The share partition is not loaded, so the member has no locks in it.";
        return ERR_UNKNOWN_TOPIC_OR_PARTITION;
    }
    TRY(queue_partition_leader(p, &r));
    queue_partition_configure(p);
    acks->now_ms = queue_now_ms(p);
    TRY(share_window_acknowledge(&p->window, acks, out));
    for (int type = 0; type < SHARE_ACK_TYPES; type++) {
        p->queues->totals.acknowledged[type] += out->records[type];
    }
    return ERR_NONE;
}

bool queue_acknowledge(struct broker_queues *queues, const struct share_key *key,
                       struct share_acks acks, struct queue_ack *ack)
{
    struct replica *r = NULL;
    struct share_acked acked = {0};
    struct queue_partition *p = queue_partition_find(queues, key);
    ack->error = queue_leader(queues->broker, key, &r);
    ack->error = ack->error == ERR_NONE ? apply_acks(p, &acks, &acked) : ack->error;
    ack->why = acked.why;
    if (!acked.needs_write) {
        return false;
    }
    list_add_tail(&p->acks_queued, &ack->node);
    queue_partition_kick(p);
    return true;
}
