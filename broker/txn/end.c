/* How transactions end: by EndTxn of either protocol, or by the coordinator itself. */
#include "broker/txn/private.h"

/* In place of an error: the transaction ends now. */
enum { ENDS = -1 };

/* EndTxn of the first protocol, by state: abort, commit. The epoch is the same as ever, so a
 * repeated request is told from another one by what became of the transaction. */
static const int FIRST[TXN_STATES][2] = {
    [TXN_STATE_EMPTY] = {ERR_INVALID_TXN_STATE, ERR_INVALID_TXN_STATE},
    [TXN_STATE_ONGOING] = {ENDS, ENDS},
    [TXN_STATE_COMPLETE_COMMIT] = {ERR_INVALID_TXN_STATE, ERR_NONE},
    [TXN_STATE_COMPLETE_ABORT] = {ERR_NONE, ERR_INVALID_TXN_STATE},
};

/* Of the second: abort, commit; each with the present epoch, and with the one before it, which only
 * a repeated request has. Nothing at all may be aborted, too, as the client does not know whether
 * its writes have arrived. A commit that comes after a timeout is fenced (KAFKA-20785). */
static const int SECOND[TXN_STATES][2][2] = {
    [TXN_STATE_EMPTY] = {{ENDS, ERR_PRODUCER_FENCED}, {ERR_INVALID_TXN_STATE, ERR_PRODUCER_FENCED}},
    [TXN_STATE_ONGOING] = {{ENDS, ERR_PRODUCER_FENCED}, {ENDS, ERR_PRODUCER_FENCED}},
    [TXN_STATE_COMPLETE_COMMIT] = {{ENDS, ERR_INVALID_TXN_STATE},
                                   {ERR_INVALID_TXN_STATE, ERR_NONE}},
    [TXN_STATE_COMPLETE_ABORT] = {{ENDS, ERR_NONE}, {ERR_INVALID_TXN_STATE, ERR_PRODUCER_FENCED}},
};

/* The epoch of what ends is closed: late writes of it meet a newer one. When there is none left,
 * the producer goes on with another id. */
static enum err close_epoch(struct step *s, struct txn_data *next)
{
    if (next->producer_epoch >= TXN_EPOCH_EXHAUSTED) {
        next->next_id = s->shard->config.new_id(s->shard->config.new_id_arg);
        next->producer_epoch = TXN_EPOCH_LAST;
        return next->next_id < 0 ? ERR_COORDINATOR_LOAD_IN_PROGRESS : ERR_NONE;
    }
    next->producer_epoch++;
    return ERR_NONE;
}

/* How a transaction is to end. */
struct ending {
    const struct txn_request *rq; /* NULL: nobody waits */
    enum txn_state state;
    bool raises_epoch;
    bool v2;
    enum err answer;
};

static enum err end(struct step *s, struct txn *t, const struct ending *how)
{
    struct txn_change *c = txn_change_new(s, t, how->state);
    enum err error = how->raises_epoch ? close_epoch(s, &c->next) : ERR_NONE;
    if (error != ERR_NONE) {
        txn_change_drop(c);
        return error;
    }
    if (how->raises_epoch) {
        c->next.last_epoch = how->v2 ? t->data.producer_epoch : -1;
    }
    c->next.v2 = how->v2;
    if (t->data.state == TXN_STATE_ONGOING) {
        txn_partitions_copy(&c->next.partitions, &t->data.partitions);
    } else {
        c->next.start_ms = s->now.wall_ms;
    }
    txn_change_submit(s, c, how->rq, how->answer);
    return ERR_NONE;
}

enum err txn_abort(struct step *s, struct txn *t, const struct txn_request *rq)
{
    struct ending how = {.rq = rq,
                         .state = TXN_STATE_PREPARE_ABORT,
                         .raises_epoch = true,
                         .v2 = s->shard->config.level >= 2,
                         .answer = ERR_CONCURRENT_TRANSACTIONS};
    return end(s, t, &how);
}

/* ---- EndTxn ---- */

/* A repeated request of the second protocol names the epoch before the present one, which may have
 * been the last of another producer id. */
static bool is_repeated(const struct txn_data *known, const struct txn_request *rq)
{
    bool next_epoch =
        rq->producer_id == known->producer_id && rq->producer_epoch == known->producer_epoch - 1;
    bool next_id = rq->producer_id == known->previous_id && known->producer_epoch == 0 &&
                   rq->producer_epoch == TXN_EPOCH_EXHAUSTED;
    return known->v2 && (next_epoch || next_id);
}

static int decide_first(const struct txn_shard *shard, struct txn *t, const struct txn_request *rq)
{
    TRY(txn_note_connection(shard, t, rq));
    if (t->data.producer_id != rq->producer_id) {
        return txn_other_producer_error(t, rq);
    }
    if (t->data.producer_epoch != rq->producer_epoch) {
        return ERR_PRODUCER_FENCED;
    }
    if (txn_is_busy(t)) {
        return ERR_CONCURRENT_TRANSACTIONS;
    }
    /* An abort cancels the retry of AddPartitionsToTxn, so the transaction may not have begun here.
     * Other clients may mean the transaction that was committed, and must learn of that. */
    bool aborts_nothing =
        !rq->commit && rq->origin.finishes_commits && t->data.state != TXN_STATE_ONGOING;
    return aborts_nothing ? ERR_NONE : FIRST[t->data.state][rq->commit];
}

static int decide_second(const struct txn *t, const struct txn_request *rq)
{
    if (txn_is_busy(t)) {
        return ERR_CONCURRENT_TRANSACTIONS;
    }
    bool repeated = is_repeated(&t->data, rq);
    if (t->data.producer_id != rq->producer_id && !repeated) {
        return txn_other_producer_error(t, rq);
    }
    if (t->data.producer_epoch != rq->producer_epoch && !repeated) {
        return ERR_PRODUCER_FENCED;
    }
    return SECOND[t->data.state][rq->commit][repeated];
}

void txn_shard_end(struct txn_shard *shard, const struct txn_request *rq, struct txn_time now,
                   struct txn_effects *out)
{
    struct step s = {shard, now, out};
    enum err error = txn_shard_error(shard);
    struct txn *t = error == ERR_NONE ? txn_find(shard, rq->id) : NULL;
    if (t == NULL) {
        txn_refuse(&s, rq, error == ERR_NONE ? ERR_INVALID_PRODUCER_ID_MAPPING : error);
        return;
    }
    int outcome = rq->v2 ? decide_second(t, rq) : decide_first(shard, t, rq);
    if (outcome == ENDS) {
        struct ending how = {.rq = rq,
                             .state =
                                 rq->commit ? TXN_STATE_PREPARE_COMMIT : TXN_STATE_PREPARE_ABORT,
                             .raises_epoch = rq->v2,
                             .v2 = rq->v2,
                             .answer = ERR_NONE};
        error = end(&s, t, &how);
    } else if (outcome == ERR_NONE) {
        txn_reply_identity(&s, rq, &t->data);
    } else {
        error = (enum err)outcome;
    }
    if (error != ERR_NONE) {
        txn_refuse(&s, rq, error);
    }
}
