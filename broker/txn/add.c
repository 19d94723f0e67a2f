/* Partitions join a transaction, or are asked for. */
#include "broker/txn/private.h"

static bool has_all(const struct txn *t, const struct txn_request *rq)
{
    for (size_t i = 0; i < rq->partitions_count; i++) {
        if (!txn_partitions_has(&t->data.partitions, &rq->partitions[i])) {
            return false;
        }
    }
    return true;
}

/* A change on its way is told before anything about producer and epoch, as it may be the one that
 * the client was told of and that is not seen yet. */
static enum err check(const struct txn_shard *shard, const struct txn_request *rq, struct txn **out)
{
    TRY(txn_shard_error(shard));
    struct txn *t = txn_find(shard, rq->id);
    if (t == NULL) {
        return ERR_INVALID_PRODUCER_ID_MAPPING;
    }
    TRY(txn_note_connection(shard, t, rq));
    if (txn_is_busy(t)) {
        return ERR_CONCURRENT_TRANSACTIONS;
    }
    if (t->data.producer_id != rq->producer_id) {
        return txn_other_producer_error(t, rq);
    }
    *out = t;
    return t->data.producer_epoch != rq->producer_epoch ? ERR_PRODUCER_FENCED : ERR_NONE;
}

bool txn_shard_add_is_early(const struct txn_shard *shard, const struct txn_request *rq)
{
    const struct txn *t = txn_shard_error(shard) == ERR_NONE ? txn_find(shard, rq->id) : NULL;
    return t != NULL && txn_is_busy(t) && t->data.producer_id == rq->producer_id &&
           t->data.producer_epoch == rq->producer_epoch;
}

static void add(struct step *s, struct txn *t, const struct txn_request *rq)
{
    struct txn_change *c = txn_change_new(s, t, TXN_STATE_ONGOING);
    if (t->data.state == TXN_STATE_ONGOING) {
        txn_partitions_copy(&c->next.partitions, &t->data.partitions);
    } else {
        c->next.start_ms = s->now.wall_ms;
    }
    for (size_t i = 0; i < rq->partitions_count; i++) {
        txn_partitions_add(&c->next.partitions, &rq->partitions[i]);
    }
    c->next.v2 = rq->v2;
    txn_change_submit(s, c, rq, ERR_NONE);
}

void txn_shard_add(struct txn_shard *shard, const struct txn_request *rq, struct txn_time now,
                   struct txn_effects *out)
{
    struct step s = {shard, now, out};
    struct txn *t = NULL;
    enum err error = check(shard, rq, &t);
    if (error != ERR_NONE) {
        txn_refuse(&s, rq, error);
    } else if (t->data.state == TXN_STATE_ONGOING && has_all(t, rq)) {
        txn_reply_identity(&s, rq, &t->data);
    } else {
        add(&s, t, rq);
    }
}

/* What is on its way does not matter here (KAFKA-14904): the answer is about partitions that were
 * added, and the asker holds its own against a marker that comes before its write. */
enum err txn_shard_ask(const struct txn_shard *shard, const struct txn_request *rq, enum err *each)
{
    TRY(txn_shard_error(shard));
    const struct txn *t = txn_find(shard, rq->id);
    if (t == NULL || t->data.producer_id != rq->producer_id) {
        return t == NULL ? ERR_INVALID_PRODUCER_ID_MAPPING : txn_other_producer_error(t, rq);
    }
    if (t->data.producer_epoch != rq->producer_epoch) {
        return ERR_PRODUCER_FENCED;
    }
    if (t->data.state == TXN_STATE_PREPARE_COMMIT || t->data.state == TXN_STATE_PREPARE_ABORT) {
        return ERR_CONCURRENT_TRANSACTIONS;
    }
    for (size_t i = 0; i < rq->partitions_count; i++) {
        each[i] = txn_partitions_has(&t->data.partitions, &rq->partitions[i])
                      ? ERR_NONE
                      : ERR_TRANSACTION_ABORTABLE;
    }
    return ERR_NONE;
}
