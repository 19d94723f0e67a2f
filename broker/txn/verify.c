/* The invariants, as code, and the state as text. */
#include "broker/txn/private.h"

#include <stdlib.h>

static void verify_txn(const struct txn_shard *shard, const struct txn *t)
{
    const struct txn_data *data = &t->data;
    bool active = shard->phase == TXN_PHASE_ACTIVE;
    bool decided =
        data->state == TXN_STATE_PREPARE_COMMIT || data->state == TXN_STATE_PREPARE_ABORT;
    ASSERT(txn_find(shard, t->id) == t);
    ASSERT(data->producer_epoch >= -1);
    ASSERT(data->producer_epoch < 0 || data->producer_id >= 0);
    /* One that was never written lives as long as its first record is on its way. */
    ASSERT(!active || data->producer_epoch >= 0 || t->change != NULL);
    ASSERT(data->partitions.count == 0 || decided || data->state == TXN_STATE_ONGOING);
    ASSERT(data->next_id < 0 || decided);
    ASSERT(!active || !list_empty(&t->in_open) == (data->state == TXN_STATE_ONGOING));
    ASSERT(!active || !list_empty(&t->in_decided) == decided);
    ASSERT(!data->is_behind || decided);
    /* Somebody always looks after what is decided: markers, its last record, or the next try. */
    ASSERT(!active || !decided || t->marker_id != 0 || t->change != NULL ||
           !list_empty(&t->in_unfinished));
    ASSERT(t->marker_id == 0 || (data->partitions.count > 0 && t->change == NULL));
    ASSERT(t->marker_id == 0 || map_get(&shard->marking, MAP_KEY(t->marker_id)) == t);
    for (size_t i = 1; i < data->partitions.count; i++) {
        const struct txn_partition *p = &data->partitions.at[i - 1];
        int topics = slice_cmp(p[0].topic, p[1].topic);
        ASSERT(topics < 0 || (topics == 0 && p[0].index < p[1].index));
    }
}

void txn_shard_verify(const struct txn_shard *shard)
{
    size_t at = 0;
    size_t marking = 0;
    size_t changing = 0;
    for (const struct txn *t; (t = map_next(&shard->txns, &at)) != NULL;) {
        verify_txn(shard, t);
        marking += t->marker_id != 0;
        changing += t->change != NULL;
    }
    ASSERT(marking == shard->marking.count);
    LIST_EACH(node, &shard->changes)
    {
        const struct txn_change *c = LIST_ENTRY(node, struct txn_change, node);
        ASSERT(c->txn == NULL || c->txn->change == c);
        changing -= c->txn != NULL ? 1 : c->forgotten_count;
    }
    ASSERT(changing == 0);
}

static int compare_ids(const void *a, const void *b)
{
    const struct txn *const *left = a;
    const struct txn *const *right = b;
    return slice_cmp((*left)->id, (*right)->id);
}

static void dump_txn(const struct txn *t, struct buf *out)
{
    const struct txn_data *d = &t->data;
    buf_printf(out, "%.*s %s%s producer=%" PRId64 "/%d previous=%" PRId64 " next=%" PRId64,
               SLICE_ARG(t->id), txn_state_name(d->state), d->v2 ? " v2" : "", d->producer_id,
               d->producer_epoch, d->previous_id, d->next_id);
    buf_printf(out, " timeout=%d start=%" PRId64 " update=%" PRId64, d->timeout_ms, d->start_ms,
               d->update_ms);
    /* Which markers are still missing is not in the log. */
    for (size_t i = 0; d->state == TXN_STATE_ONGOING && i < d->partitions.count; i++) {
        buf_printf(out, " %.*s-%d", SLICE_ARG(d->partitions.at[i].topic),
                   d->partitions.at[i].index);
    }
    buf_put_str(out, "\n");
}

void txn_shard_dump(const struct txn_shard *shard, struct buf *out)
{
    const struct txn **sorted = mem_zalloc(shard->txns.count + 1, sizeof *sorted);
    size_t count = 0;
    size_t at = 0;
    for (const struct txn *t; (t = map_next(&shard->txns, &at)) != NULL;) {
        if (t->data.producer_epoch >= 0) {
            sorted[count++] = t;
        }
    }
    qsort(sorted, count, sizeof *sorted, compare_ids);
    for (size_t i = 0; i < count; i++) {
        dump_txn(sorted[i], out);
    }
    mem_free(sorted);
}
