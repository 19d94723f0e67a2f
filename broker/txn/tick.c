/* What time brings: transactions that nobody ended, ids that nobody used. */
#include "broker/txn/private.h"

enum {
    LOOKED_AT_MAX = 10000,         /* ids in one tick, so that none takes long */
    TOMBSTONES_MAX = 1000,         /* in one batch … */
    TOMBSTONES_BYTES_MAX = 500000, /* … which must be well below max.message.bytes */
    TOMBSTONE_BYTES = 32           /* around the id */
};

static void abort_timed_out(struct step *s)
{
    LIST_EACH(node, &s->shard->open)
    {
        struct txn *t = LIST_ENTRY(node, struct txn, in_open);
        if (!txn_is_busy(t) && t->open_since_ms + t->data.timeout_ms < s->now.mono_ms) {
            log_info(s->shard->log, "txn", "transaction timed out",
                     "id=%.*s producer=%" PRId64 " epoch=%d timeout_ms=%d", SLICE_ARG(t->id),
                     t->data.producer_id, t->data.producer_epoch, t->data.timeout_ms);
            enum err error = txn_abort(s, t, NULL);
            if (error != ERR_NONE) {
                return; /* no producer ids: the next look finds it again */
            }
        }
    }
}

static bool is_expired(const struct step *s, const struct txn *t)
{
    return !txn_is_busy(t) && t->data.state != TXN_STATE_ONGOING &&
           t->data.update_ms <=
               s->now.wall_ms - s->now.wall_error_ms - s->shard->config.expiration_ms;
}

/* True: all ids have been looked at. */
static bool forget_expired(struct step *s)
{
    struct txn *expired[TOMBSTONES_MAX];
    size_t count = 0;
    size_t bytes = 0;
    struct txn *t = NULL;
    for (int i = 0; i < LOOKED_AT_MAX && count < TOMBSTONES_MAX && bytes < TOMBSTONES_BYTES_MAX;
         i++) {
        t = map_next(&s->shard->txns, &s->shard->expiry_at);
        if (t == NULL) {
            break;
        }
        if (is_expired(s, t)) {
            expired[count++] = t;
            bytes += t->id.len + TOMBSTONE_BYTES;
        }
    }
    if (count > 0) {
        txn_change_forget(s, expired, count);
    }
    return t == NULL;
}

void txn_shard_tick(struct txn_shard *shard, struct txn_time now, struct txn_effects *out)
{
    struct step s = {shard, now, out};
    if (shard->phase != TXN_PHASE_ACTIVE) {
        return;
    }
    txn_complete_unfinished(&s);
    if (shard->timeouts_due_ms <= now.mono_ms) {
        abort_timed_out(&s);
        shard->timeouts_due_ms = now.mono_ms + shard->config.timeout_interval_ms;
    }
    if (shard->expiry_due_ms <= now.mono_ms && forget_expired(&s)) {
        shard->expiry_at = 0;
        shard->expiry_due_ms = now.mono_ms + shard->config.expiry_interval_ms;
    }
}

int64_t txn_shard_deadline(const struct txn_shard *shard)
{
    int64_t due = INT64_MAX;
    if (shard->phase != TXN_PHASE_ACTIVE) {
        return due;
    }
    if (!list_empty(&shard->unfinished)) {
        due = shard->unfinished_due_ms;
    }
    if (!list_empty(&shard->open)) {
        due = min_i64(due, shard->timeouts_due_ms);
    }
    return shard->txns.count > 0 ? min_i64(due, shard->expiry_due_ms) : due;
}
